//! A transactional Produce request that is too large to be buffered whole.

use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, RecordsRange};

use super::Protocol::New;
use super::Transactor;
use crate::kafka::Served;
use crate::support::kafka::{frame, response, transactional_batch};

/// The request takes three parts, which end within its topics. The shard leads half of `t`.
#[test]
fn each_batch_of_a_streamed_request_gets_its_own_result() {
    let served = Served::new(&[]);
    let producer = Transactor::new(&served, "p", New);
    let mut peer = served.connect(0);
    let mut partitions = peer.ask(12, MetadataRequest::default()).topics;
    let partitions = partitions.remove(partitions.iter().position(is_t).unwrap()).partitions;
    let (mut bytes, mut topic_data, mut wanted) = (Vec::new(), Vec::new(), Vec::new());
    for (name, sequence) in [("t", 0), ("unknown", 0), ("t", 1), ("unknown", 0), ("t", 2)] {
        let value = vec![5; 900 << 10];
        let batch = transactional_batch(producer.producer_id, producer.epoch, sequence, &value);
        let partition_data = partitions.iter().map(|one| {
            let (code, offset) = match (name, one.leader_id) {
                ("t", 1) => (Code::NONE, sequence.into()),
                ("t", _) => (Code::NOT_LEADER_OR_FOLLOWER, -1),
                _ => (Code::UNKNOWN_TOPIC_OR_PARTITION, -1),
            };
            wanted.push((name, one.partition_index, code, offset));
            let records = RecordsRange { at: bytes.len(), len: batch.len() };
            bytes.extend(&batch);
            PartitionProduceData { index: one.partition_index, records }
        });
        let partition_data = partition_data.collect();
        topic_data.push(TopicProduceData { name: name.into(), topic_id: [0; 16], partition_data });
    }
    let transactional_id = Some(producer.id);
    let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 0, topic_data };
    let answer = peer.call(&frame(12, request, &bytes)).expect("a response");
    let topics = response::<ProduceRequest>(12, &answer).responses;
    let results = topics.iter().flat_map(|topic| {
        let partitions = topic.partition_responses.iter();
        partitions.map(|one| (&*topic.name, one.index, one.error_code, one.base_offset))
    });
    assert_eq!((topics.len(), results.collect::<Vec<_>>()), (5, wanted));
}

fn is_t(topic: &MetadataResponseTopic) -> bool {
    topic.name.as_deref() == Some("t")
}
