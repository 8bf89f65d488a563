//! The part of the target `kafka` that needs a coordinator. A whole server on the simulated machine
//! has an ongoing transaction, and gets one request. Whatever that is, it is answered or its
//! connection is closed, and a new producer can then end the transaction: none hangs.

use ringlog_engine::io::sim::World;
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiKey, Code, RequestHead};

use super::kafka_frames::{fetch, frame, produce_as, produced, transactional_batch};
use super::server::Server;

const ID: &str = "id";
const PRODUCER_ID: i64 = ringlog::server::producer_ids::FIRST;

fn init() -> InitProducerIdRequest {
    let (transactional_id, transaction_timeout_ms) = (Some(ID.into()), 60_000);
    InitProducerIdRequest { transactional_id, transaction_timeout_ms, ..Default::default() }
}

fn produce(version: i16, partition: i32, sequence: i32) -> Vec<u8> {
    let batch = transactional_batch(PRODUCER_ID, 0, sequence, b"a");
    produce_as(Some(ID), version, -1, &[(partition, &batch)])
}

pub fn run(head: RequestHead, input: &[u8]) {
    let mut server = Server::start(&World::new(0)).expect("a new data directory");
    let (name, num_partitions, replication_factor) = ("t".into(), 2, 1);
    let topic = CreatableTopic { name, num_partitions, replication_factor, ..Default::default() };
    server.ask(7, CreateTopicsRequest { topics: vec![topic], ..Default::default() });
    assert_eq!(server.ask(5, init()).producer_id, PRODUCER_ID);
    let (answer, _) = server.call(&produce(12, 0, 0), 5000);
    assert_eq!(produced(12, &answer.expect("a response")), [(0, 0)]);

    // With acks=0, a Produce has no response.
    let is_produce = head.api == ApiKey::Produce;
    match server.call(input, if is_produce { 200 } else { 5000 }) {
        (Some(answer), _) => drop(head.read_response(&answer).expect("a response to this request")),
        (None, wire) => assert!(is_produce || wire.socket.at_end(), "the request hangs"),
    }

    assert_eq!(server.ask(5, init()).error_code, Code::NONE);
    for one in &server.ask(12, fetch(&[(0, 0), (1, 0)])).responses[0].partitions {
        assert_eq!(one.last_stable_offset, one.high_watermark, "a transaction hangs");
    }
}

/// Requests that fit the ongoing transaction, in the old and in the new protocol.
pub fn seeds() -> Vec<Vec<u8>> {
    let (id, producer_id, producer_epoch) = (|| ID.to_owned(), PRODUCER_ID, 0);
    let add = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: id(),
        v3_and_below_producer_id: producer_id,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: "t".into(),
            partitions: vec![1],
        }],
        ..Default::default()
    };
    let (transactional_id, group_id) = (id(), "g".to_owned());
    let group = AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id };
    let (name, partitions) = ("t".into(), vec![Default::default()]);
    let offsets = TxnOffsetCommitRequest {
        transactional_id: id(),
        group_id: "g".into(),
        producer_id,
        topics: vec![TxnOffsetCommitRequestTopic { name, topic_id: [0; 16], partitions }],
        ..Default::default()
    };
    let end =
        EndTxnRequest { transactional_id: id(), producer_id, producer_epoch, committed: true };
    let topics = vec![WritableTxnMarkerTopic { name: "t".into(), partition_indexes: vec![0] }];
    let markers = vec![WritableTxnMarker { producer_id, topics, ..Default::default() }];
    let pattern = Some("i.*".into());
    vec![
        produce(9, 0, 1),
        produce(9, 1, 0),
        produce(12, 1, 0),
        frame(5, InitProducerIdRequest { producer_id, producer_epoch, ..init() }, &[]),
        frame(0, add, &[]),
        frame(0, group, &[]),
        frame(5, offsets, &[]),
        frame(1, end.clone(), &[]),
        frame(5, end, &[]),
        frame(1, WriteTxnMarkersRequest { markers }, &[]),
        frame(0, DescribeTransactionsRequest { transactional_ids: vec![id()] }, &[]),
        frame(
            2,
            ListTransactionsRequest { transactional_id_pattern: pattern, ..Default::default() },
            &[],
        ),
    ]
}
