//! Encodes Kafka requests for the topic `t`, and decodes their responses.

use ringlog_engine::format::batch::{Attributes, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiRequest, RecordsRange, RequestHead};

/// A request frame. `batches` has the bytes that the request's records point into.
pub fn frame<R: ApiRequest>(version: i16, request: R, batches: &[u8]) -> Vec<u8> {
    head::<R>(version).request("test", &request.into()).filled_from(batches)
}

pub fn response<R: ApiRequest>(version: i16, frame: &[u8]) -> R::Response {
    head::<R>(version).read_response(frame).unwrap().try_into().ok().unwrap()
}

/// Each API has its own correlation id, so that reordered responses are detected.
fn head<R: ApiRequest>(version: i16) -> RequestHead {
    RequestHead { api: R::API, version, correlation: 100 + R::API as i32 }
}

/// A frame that appends a batch to each of these partitions. The topic's id is that of the
/// simulated shards.
pub fn produce(version: i16, acks: i16, batches: &[(i32, &[u8])]) -> Vec<u8> {
    produce_as(None, version, acks, batches)
}

/// Like [`produce`], with a transactional id.
pub fn produce_as(id: Option<&str>, version: i16, acks: i16, batches: &[(i32, &[u8])]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let partitions = batches.iter().map(|(index, batch)| {
        let records = RecordsRange { at: bytes.len(), len: batch.len() };
        bytes.extend_from_slice(batch);
        PartitionProduceData { index: *index, records }
    });
    let partition_data = partitions.collect();
    let topic = TopicProduceData { name: "t".into(), topic_id: [7; 16], partition_data };
    let (transactional_id, topic_data) = (id.map(str::to_owned), vec![topic]);
    frame(version, ProduceRequest { transactional_id, acks, timeout_ms: 0, topic_data }, &bytes)
}

/// A transactional batch with one record.
pub fn transactional_batch(producer_id: i64, epoch: i16, sequence: i32, value: &[u8]) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    builder.producer(producer_id, epoch, sequence);
    builder.attributes(Attributes(0).with_transactional(true));
    builder.append(None, Some(value), &[], 1_000);
    builder.finish(Codec::None, None).unwrap().to_vec()
}

/// The error number and the base offset for each partition.
pub fn produced(version: i16, frame: &[u8]) -> Vec<(i16, i64)> {
    let partitions =
        response::<ProduceRequest>(version, frame).responses.remove(0).partition_responses;
    partitions.iter().map(|one| (one.error_code.0, one.base_offset)).collect()
}

/// A fetch of these partitions, each from its offset, that does not wait.
pub fn fetch(places: &[(i32, i64)]) -> FetchRequest {
    let partitions = places.iter().map(|&(partition, fetch_offset)| FetchPartition {
        partition,
        fetch_offset,
        partition_max_bytes: 8 << 20,
        ..Default::default()
    });
    let topic =
        FetchTopic { topic: "t".into(), topic_id: [7; 16], partitions: partitions.collect() };
    FetchRequest { topics: vec![topic], ..Default::default() }
}

/// Each partition of a response, with its batches.
pub fn fetched(version: i16, frame: &[u8]) -> Vec<(Vec<u8>, FetchedPartition)> {
    let partitions = response::<FetchRequest>(version, frame).responses.remove(0).partitions;
    partitions.into_iter().map(|one| (frame[one.records.range()].to_vec(), one)).collect()
}

/// A request that moves a partition to these brokers. `None` cancels its move.
pub fn reassignment(
    (topic, partition_index): (&str, i32),
    replicas: Option<&[i32]>,
) -> AlterPartitionReassignmentsRequest {
    let replicas = replicas.map(Vec::from);
    let partitions = vec![ReassignablePartition { partition_index, replicas }];
    let topics = vec![ReassignableTopic { name: topic.into(), partitions }];
    AlterPartitionReassignmentsRequest { topics, ..Default::default() }
}

pub fn placement_in(path: &str, (topic, index): (&str, i32)) -> AlterReplicaLogDirsRequest {
    let topics = vec![AlterReplicaLogDirTopic { name: topic.into(), partitions: vec![index] }];
    AlterReplicaLogDirsRequest { dirs: vec![AlterReplicaLogDir { path: path.into(), topics }] }
}
