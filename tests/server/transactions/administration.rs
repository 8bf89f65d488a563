//! The requests of `kafka-transactions.sh`.

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::TRANSACTIONS_TOPIC;
use ringlog_wire::errors::ErrorCode;

use super::Protocol::New;
use super::stored::restarted_with;
use super::{Transactor, describe, read_committed, stable_offset};
use crate::kafka::Served;
use crate::support::wait::wait_until;

#[test]
fn each_id_is_listed_by_one_shard_if_it_passes_all_filters() {
    let served = Served::new(&[]);
    let [mut a, b, _] = ["job-a", "job-b", "my-job-c"].map(|id| Transactor::new(&served, id, New));
    a.write(&served, 2, "open");
    let list = |change: &dyn Fn(&mut ListTransactionsRequest)| {
        let mut request = ListTransactionsRequest::default();
        change(&mut request);
        let all = (0..2)
            .flat_map(|shard| served.connect(shard).ask(2, request.clone()).transaction_states);
        let mut ids: Vec<String> = all.map(|one| one.transactional_id).collect();
        ids.sort();
        ids
    };
    assert_eq!(list(&|_| {}), ["job-a", "job-b", "my-job-c"]);
    assert_eq!(list(&|r| r.state_filters = vec!["Ongoing".into()]), ["job-a"]);
    assert_eq!(list(&|r| r.state_filters = vec!["Unheard".into()]), [""; 0]);
    assert_eq!(list(&|r| r.producer_id_filters = vec![b.producer_id]), ["job-b"]);
    for pattern in ["job-.", r"\Qjob\E[\w-.]+"] {
        let listed = list(&|r| r.transactional_id_pattern = Some(pattern.into()));
        assert_eq!(listed, ["job-a", "job-b"]);
    }
    assert!(!list(&|r| r.duration_filter = 86_400_000).contains(&a.id));
    for pattern in ["a)|(b", "(a{1000}){1000}", r"\pL+"] {
        let transactional_id_pattern = Some(pattern.into());
        let request = ListTransactionsRequest { transactional_id_pattern, ..Default::default() };
        assert_eq!(served.connect(0).ask(2, request).error_code, Code::INVALID_REGULAR_EXPRESSION);
    }
    let found = describe(&served, "job-a");
    assert_eq!((found.producer_id, found.transaction_timeout_ms), (a.producer_id, 600_000));
    assert_eq!(found.topics, [TopicPartitions { topic: "t".into(), partitions: vec![2] }]);
}

pub fn write_marker(served: &Served, producer: &Transactor, topic: &str, commit: bool) -> Code {
    let marker = WritableTxnMarker {
        producer_id: producer.producer_id,
        producer_epoch: producer.epoch,
        transaction_result: commit,
        topics: vec![WritableTxnMarkerTopic { name: topic.into(), partition_indexes: vec![0] }],
        ..Default::default()
    };
    let response = served.connect(0).ask(1, WriteTxnMarkersRequest { markers: vec![marker] });
    response.markers[0].topics[0].partitions[0].error_code
}

#[test]
fn an_operator_can_only_abort_and_only_what_the_coordinator_does_not_know() {
    let served = Served::new(&[]);
    let mut producer = Transactor::new(&served, "p", New);
    producer.write(&served, 0, "hanging");
    assert_eq!(producer.commit_offset(&served, "g", 1), Code::NONE);
    assert_eq!(write_marker(&served, &producer, "t", false), Code::CONCURRENT_TRANSACTIONS);
    let served = restarted_with(served, &[]);
    assert_eq!(write_marker(&served, &producer, "t", true), Code::INVALID_REQUEST);
    assert_eq!(write_marker(&served, &producer, "none", false), Code::UNKNOWN_TOPIC_OR_PARTITION);
    assert_eq!(read_committed(&served, 0), (vec![], true));
    assert_eq!(stable_offset(&served, "g"), Err(Code::UNSTABLE_OFFSET_COMMIT));
    for topic in ["t", "__consumer_offsets"] {
        assert_eq!(write_marker(&served, &producer, topic, false), Code::NONE);
    }
    assert_eq!(read_committed(&served, 0), (vec![], false));
    assert_eq!(stable_offset(&served, "g"), Ok(-1));
}

#[test]
fn the_state_of_transactions_is_not_deleted_while_one_is_open() {
    let served = Served::new(&[]);
    let mut producer = Transactor::new(&served, "p", New);
    producer.write(&served, 0, "open");
    let delete = |served: &Served| served.server.client().delete_topic(TRANSACTIONS_TOPIC);
    assert_eq!(delete(&served).unwrap_err().server_code(), Some(ErrorCode::PolicyViolation));
    let served = served.killed_and_restarted();
    assert_eq!(delete(&served).unwrap_err().server_code(), Some(ErrorCode::PolicyViolation));
    assert_eq!(producer.end(&served, true), Code::NONE);
    wait_until("the topic is deleted", || delete(&served).is_ok());
    assert_eq!(read_committed(&served, 0), (vec!["open".into()], false));
}
