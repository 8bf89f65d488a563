//! Idempotent producers meet a topic that has just been created, perhaps for the second time.

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::Served;
use crate::support::kafka::{produce, produced};
use crate::support::sequenced;
use crate::support::wait::wait_until;

const STORED: i16 = 0;
const UNKNOWN_TOPIC: i16 = 3;
const OUT_OF_ORDER: i16 = 45;

fn new_producer(served: &Served) -> i64 {
    let response = served.connect(0).ask(4, InitProducerIdRequest::default());
    assert_eq!(response.error_code, Code::NONE);
    response.producer_id
}

/// Sends one record to partition 0 of `t`, and returns the error of the shard that owns it.
fn send(served: &Served, producer_id: i64, sequence: i32) -> i16 {
    let frame = produce(12, -1, &[(0, &sequenced(producer_id, 0, sequence, &[b"x"], 1_000))]);
    let error = |shard| produced(12, &served.connect(shard).call(&frame).unwrap())[0].0;
    let errors = [0, 1].map(error);
    errors.into_iter().find(|error| *error != Code::NOT_LEADER_OR_FOLLOWER.0).expect("an owner")
}

fn delete(served: &Served) {
    served.server.client().delete_topic("t").unwrap();
}

fn create(served: &Served) {
    served.server.client().create_topic("t", 1, &[]).unwrap();
}

#[test]
fn a_producer_continues_its_sequence_in_a_recreated_topic() {
    let mut served = Served::new(&[]);
    let producer = new_producer(&served);
    assert_eq!(send(&served, producer, 0), STORED);
    for (sequence, restarts) in [(1, false), (2, true)] {
        delete(&served);
        create(&served);
        if restarts {
            served = served.killed_and_restarted();
        }
        assert_eq!(send(&served, producer, sequence), STORED);
    }
}

/// KAFKA-15591: if the second batch were stored, the retry of the first would never be.
#[test]
fn no_batch_overtakes_a_first_one_that_came_before_its_topic() {
    let served = Served::new(&[]);
    let producer = new_producer(&served);
    delete(&served);
    assert_eq!(send(&served, producer, 0), UNKNOWN_TOPIC);
    create(&served);
    let errors = [1, 0, 1].map(|sequence| send(&served, producer, sequence));
    assert_eq!(errors, [OUT_OF_ORDER, STORED, STORED]);
}

/// aiokafka does that.
#[test]
fn a_producer_may_give_up_a_batch_for_a_deleted_topic_and_that_batch_is_never_acked() {
    let served = Served::new(&[]);
    let producer = new_producer(&served);
    assert_eq!(send(&served, producer, 0), STORED);
    delete(&served);
    assert_eq!(send(&served, producer, 1), UNKNOWN_TOPIC);
    create(&served);
    assert_eq!([2, 1].map(|sequence| send(&served, producer, sequence)), [STORED, OUT_OF_ORDER]);
}

#[test]
fn a_first_batch_that_was_given_up_is_not_awaited_for_ever() {
    let served = Served::new(&[]);
    let producer = new_producer(&served);
    delete(&served);
    assert_eq!(send(&served, producer, 0), UNKNOWN_TOPIC);
    create(&served);
    wait_until("the next batch is stored", || send(&served, producer, 1) == STORED);
}

#[test]
fn a_producer_that_is_newer_than_an_empty_partition_starts_at_sequence_0() {
    let served = Served::new(&[]);
    let producer = new_producer(&served);
    let errors = [1, 0, 1].map(|sequence| send(&served, producer, sequence));
    assert_eq!(errors, [OUT_OF_ORDER, STORED, STORED]);
}
