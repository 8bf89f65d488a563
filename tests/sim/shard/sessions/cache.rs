//! The bound on the memory of a shard's sessions.

use ringlog_kafka::Code;
use ringlog_wire::types::Micros;

use super::consumer::{BY_ID, Consumer};
use super::{Broker, Key, SEED, Setup};

const MEMORY_BYTES: usize = 4 << 20;

/// One real partition, and others that only take up session memory.
fn small_broker(keys: i32) -> (Broker, Vec<Key>) {
    let mut broker = Broker::new(SEED, Setup { memory_bytes: MEMORY_BYTES, ..Setup::default() });
    let first = broker.add_partitions("t", 1)[0];
    (broker, (0..keys).map(|index| Key { index, ..first }).collect())
}

#[test]
fn a_full_cache_evicts_only_idle_sessions_and_serves_others_with_full_fetches() {
    let (mut broker, keys) = small_broker(200);
    let mut waiting = Consumer::caught_up(&mut broker, BY_ID, &keys[..1]);
    waiting.park(&mut broker);
    let mut consumers = Vec::new();
    let mut late = loop {
        let mut consumer = Consumer::new(&mut broker, BY_ID, &keys);
        if consumer.fetch(&mut broker).session_id == 0 {
            break consumer;
        }
        consumers.push(consumer);
    };
    let counters = broker.served.counters();
    assert!(consumers.len() > 2 && counters.fetch_session_bytes <= MEMORY_BYTES as u64 / 16);
    assert_eq!((counters.fetch_sessions_refused, counters.fetch_sessions_evicted), (1, 0));
    assert_eq!(late.fetch(&mut broker).partitions.len(), keys.len());
    broker.step(Micros(30_000_000));
    consumers[0].fetch(&mut broker);
    assert_ne!(late.fetch(&mut broker).session_id, 0);
    let errors = [0, 1, 2].map(|at| consumers[at].fetch(&mut broker).error);
    assert_eq!(errors, [Code::NONE, Code::FETCH_SESSION_ID_NOT_FOUND, Code::NONE]);
    broker.append(keys[0], 10);
    assert_eq!(waiting.receive(&mut broker).with_records(), [0]);
}

#[test]
fn a_session_that_outgrows_the_cache_falls_back_to_full_fetches() {
    let (mut broker, keys) = small_broker(2_000);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys[..1]);
    keys.iter().for_each(|key| _ = consumer.assign(*key));
    assert_eq!(consumer.fetch(&mut broker).error, Code::FETCH_SESSION_ID_NOT_FOUND);
    consumer.template.session_epoch = 0;
    let reply = consumer.fetch(&mut broker);
    assert_eq!((reply.session_id, reply.partitions.len()), (0, keys.len()));
    assert_eq!(broker.served.counters().fetch_session_bytes, 0);
}

#[test]
fn the_session_of_a_connection_that_closed_while_it_waited_can_be_evicted() {
    let (mut broker, _) = small_broker(0);
    let keys = broker.add_partitions("u", 50);
    let has_session = |broker: &mut Broker| {
        let mut consumer = Consumer::new(broker, BY_ID, &keys);
        let has_session = consumer.fetch(broker).session_id != 0;
        consumer.park(broker);
        consumer.wire.socket.close();
        has_session
    };
    while has_session(&mut broker) {}
    broker.step(Micros(30_000_000));
    assert!(has_session(&mut broker));
}

#[test]
fn forgetting_and_adding_partitions_does_not_grow_a_session() {
    let (mut broker, keys) = small_broker(1);
    let other = broker.add_partitions("u", 1)[0];
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &[keys[0], other]);
    let before = broker.served.counters().fetch_session_bytes;
    for _ in 0..50 {
        consumer.unassign(other);
        consumer.fetch(&mut broker);
        consumer.assign(other);
        consumer.fetch(&mut broker);
    }
    assert_eq!(broker.served.counters().fetch_session_bytes, before);
}
