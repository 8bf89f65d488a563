//! The work of a fetch follows the partitions that have changed. It is counted in lookups, reads
//! and bytes, which do not depend on the machine.

use super::broker_with;
use super::consumer::{BY_ID, Consumer};

const PARTITIONS: usize = 200;

#[test]
fn following_one_busy_partition_costs_the_same_among_few_and_many_idle_ones() {
    let cost = |partitions| {
        let (mut broker, keys) = broker_with(partitions);
        let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
        let (before, mut bytes) = (broker.served.counters().fetch_lookups, 0);
        for _ in 0..10 {
            consumer.park(&mut broker);
            broker.append(keys[1], 10);
            bytes += consumer.receive(&mut broker).frame_len;
        }
        (broker.served.counters().fetch_lookups - before, bytes)
    };
    assert_eq!(cost(PARTITIONS), cost(2));
}

#[test]
fn an_append_below_min_bytes_costs_a_waiting_fetch_one_lookup() {
    let (mut broker, keys) = broker_with(PARTITIONS);
    let consumers = [0, -1].map(|epoch| {
        let mut consumer = Consumer::new(&mut broker, BY_ID, &keys);
        (consumer.template.session_epoch, consumer.template.min_bytes) = (epoch, 1 << 20);
        consumer.park(&mut broker);
        consumer
    });
    let before = broker.served.counters().fetch_lookups;
    keys[..50].iter().for_each(|key| broker.append(*key, 10));
    assert_eq!(broker.served.counters().fetch_lookups - before, 50 * consumers.len() as u64);
}

#[test]
fn a_lagging_session_examines_only_the_partitions_that_a_response_has_room_for() {
    let (mut broker, keys) = broker_with(PARTITIONS);
    keys.iter().for_each(|key| broker.send(*key, 1_000));
    broker.settle();
    let mut consumer = Consumer::new(&mut broker, BY_ID, &keys);
    consumer.template.max_bytes = 4_500;
    let mut served = consumer.fetch(&mut broker).with_records();
    while served.len() < PARTITIONS {
        let before = broker.served.counters().fetch_lookups;
        served.extend(consumer.fetch(&mut broker).with_records());
        assert!(broker.served.counters().fetch_lookups - before < 30);
    }
    assert!(served.into_iter().eq(0..PARTITIONS as i32));
}

#[test]
fn a_full_response_reads_nothing_of_the_partitions_that_it_has_no_room_for() {
    let (mut broker, _) = broker_with(0);
    broker.settings.log.tail_batches_max = 0;
    let keys = broker.add_partitions("t", PARTITIONS);
    keys.iter().for_each(|key| broker.send(*key, 1_000));
    broker.settle();
    broker.served.world.faults(|faults| faults.is_resident = false);
    let mut consumer = Consumer::new(&mut broker, BY_ID, &keys);
    (consumer.template.session_epoch, consumer.template.max_bytes) = (-1, 4_500);
    let before = broker.served.world.ops();
    assert_eq!(consumer.fetch(&mut broker).with_records(), [0, 1, 2, 3]);
    assert!(broker.served.world.ops() - before < 40);
}
