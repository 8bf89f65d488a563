//! Tests of a session's responses: their contents, their timing and their errors.

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_engine::messages::ToShard;
use ringlog_engine::metadata::catalogue::STATE_NAMES;
use ringlog_kafka::{ApiKey, Code};
use ringlog_wire::types::Micros;

use super::consumer::{BY_ID, BY_NAME, Consumer};
use super::{Broker, Key, broker_with};
use crate::support::written::log_with_transactions;

#[test]
fn an_incremental_response_has_only_the_partitions_that_changed() {
    for version in ApiKey::Fetch.versions().filter(|version| *version >= 7) {
        let (mut broker, keys) = broker_with(4);
        let mut consumer = Consumer::new(&mut broker, version, &keys);
        let full = consumer.fetch(&mut broker);
        assert!(full.session_id != 0 && full.indexes() == [0, 1, 2, 3], "{full:?}");
        assert!(consumer.fetch(&mut broker).partitions.is_empty());
        broker.append(keys[2], 10);
        let reply = consumer.fetch(&mut broker);
        assert_eq!((reply.indexes(), reply.with_records()), (vec![2], vec![2]));
        assert_eq!(reply.session_id, full.session_id);
        assert!(consumer.fetch(&mut broker).partitions.is_empty());
        broker.delete_records(keys[2], 1);
        broker.settle();
        let reply = consumer.fetch(&mut broker);
        assert_eq!((reply.indexes(), reply.partitions[0].status.log_start_offset), (vec![2], 1));
    }
}

#[test]
fn records_come_again_until_the_consumer_moves_its_offset() {
    let (mut broker, keys) = broker_with(2);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
    broker.append(keys[1], 10);
    for _ in 0..3 {
        consumer.send();
        assert_eq!(consumer.wait(&mut broker).unwrap().with_records(), [1]);
    }
}

#[test]
fn a_forgotten_partition_is_left_out_until_it_is_added_again() {
    for version in [BY_NAME, BY_ID] {
        let (mut broker, keys) = broker_with(2);
        let mut consumer = Consumer::caught_up(&mut broker, version, &keys);
        consumer.unassign(keys[0]);
        consumer.park(&mut broker);
        broker.append(keys[0], 10);
        assert!(consumer.wait(&mut broker).is_none());
        broker.append(keys[1], 10);
        assert_eq!(consumer.receive(&mut broker).indexes(), [1]);
        consumer.assign(keys[0]);
        assert_eq!(consumer.fetch(&mut broker).with_records(), [0]);
        consumer.positions.clear();
        assert_eq!(consumer.fetch(&mut broker).session_id, 0, "an empty session is closed");
        assert_eq!(broker.served.counters().fetch_sessions, 0);
    }
}

#[test]
fn a_wrong_id_epoch_or_version_is_refused_and_leaves_the_session_alone() {
    let (mut broker, keys) = broker_with(1);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
    let (id, epoch) = (consumer.template.session_id, consumer.template.session_epoch);
    for (id, epoch, version, error) in [
        (id ^ 1, epoch, BY_ID, Code::FETCH_SESSION_ID_NOT_FOUND),
        (0, epoch, BY_ID, Code::FETCH_SESSION_ID_NOT_FOUND),
        (id, epoch - 1, BY_ID, Code::INVALID_FETCH_SESSION_EPOCH),
        (id, epoch + 1, BY_ID, Code::INVALID_FETCH_SESSION_EPOCH),
        (id, -2, BY_ID, Code::INVALID_FETCH_SESSION_EPOCH),
        (id, epoch, BY_NAME, Code::FETCH_SESSION_TOPIC_ID_ERROR),
    ] {
        let mut other = Consumer::new(&mut broker, version, &keys);
        (other.template.session_id, other.template.session_epoch) = (id, epoch);
        let reply = other.fetch(&mut broker);
        assert_eq!((reply.error, reply.session_id, reply.indexes()), (error, 0, vec![]));
    }
    assert_eq!(consumer.fetch(&mut broker).error, Code::NONE);
}

#[test]
fn a_full_fetch_closes_the_session_that_it_names() {
    for (epoch, sessions_left) in [(-1, 0), (0, 1)] {
        let (mut broker, keys) = broker_with(2);
        let mut old = Consumer::caught_up(&mut broker, BY_ID, &keys);
        old.park(&mut broker);
        let mut new = Consumer::new(&mut broker, BY_ID, &keys);
        (new.template.session_id, new.template.session_epoch) = (old.template.session_id, epoch);
        let reply = new.fetch(&mut broker);
        assert_eq!((reply.indexes(), reply.session_id != 0), (vec![0, 1], epoch == 0));
        assert_eq!(old.receive(&mut broker).error, Code::FETCH_SESSION_ID_NOT_FOUND);
        assert_eq!(old.fetch(&mut broker).error, Code::FETCH_SESSION_ID_NOT_FOUND);
        assert_eq!(broker.served.counters().fetch_sessions, sessions_left);
    }
}

#[test]
fn a_session_continues_on_another_connection_and_misses_nothing() {
    for is_closed in [true, false] {
        let (mut broker, keys) = broker_with(2);
        let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
        consumer.template.min_bytes = 1_000;
        consumer.park(&mut broker);
        broker.append(keys[0], 10);
        let mut old = Consumer::new(&mut broker, BY_ID, &[]);
        std::mem::swap(&mut old.wire, &mut consumer.wire);
        if is_closed {
            old.wire.socket.close();
        }
        broker.append(keys[1], 10);
        assert_eq!(consumer.fetch(&mut broker).with_records(), [0, 1]);
        if !is_closed {
            assert_eq!(old.receive(&mut broker).error, Code::INVALID_FETCH_SESSION_EPOCH);
        }
    }
}

#[test]
fn pipelined_requests_reach_the_session_in_order() {
    let (mut broker, keys) = broker_with(2);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
    consumer.park(&mut broker);
    consumer.unassign(keys[0]);
    consumer.send();
    broker.append(keys[0], 10);
    consumer.sent.insert(keys[0], Default::default());
    assert_eq!(consumer.receive(&mut broker).with_records(), [0]);
    let second = consumer.receive(&mut broker);
    assert_eq!((second.error, second.indexes()), (Code::NONE, vec![]));
}

#[test]
fn a_fetch_waits_for_min_bytes_of_all_partitions_together_or_for_max_wait() {
    for epoch in [0, -1] {
        let (mut broker, keys) = broker_with(4);
        let mut consumer = Consumer::new(&mut broker, BY_ID, &keys);
        (consumer.template.session_epoch, consumer.template.min_bytes) = (epoch, 4_000);
        consumer.fetch(&mut broker);
        broker.append(keys[0], 1_000);
        consumer.park(&mut broker);
        for key in [keys[1], keys[1], keys[3]] {
            assert!(consumer.poll().is_none());
            broker.append(key, 1_000);
        }
        assert_eq!(consumer.receive(&mut broker).with_records(), [0, 1, 3]);
        consumer.park(&mut broker);
        broker.append(keys[2], 10);
        broker.step(Micros(59_000_000));
        assert!(consumer.wait(&mut broker).is_none());
        broker.step(Micros(1_000_000));
        assert_eq!(consumer.receive(&mut broker).with_records(), [2]);
    }
}

#[test]
fn records_that_arrive_while_a_later_partition_is_read_from_disk_end_the_wait() {
    for epoch in [0, -1] {
        let (mut broker, _) = broker_with(0);
        broker.settings.log.tail_batches_max = 0;
        let keys = broker.add_partitions("t", 2);
        broker.append(keys[1], 10);
        broker.served.world.faults(|faults| {
            faults.is_resident = false;
            faults.plan(On::Read, "t-1", 1, FaultEffect::DelayUs(170_000));
        });
        let mut consumer = Consumer::new(&mut broker, BY_ID, &keys);
        (consumer.template.session_epoch, consumer.template.min_bytes) = (epoch, 1_000);
        consumer.park(&mut broker);
        broker.append(keys[0], 1_000);
        assert!(consumer.poll().is_none(), "the read was not delayed");
        assert_eq!(consumer.receive(&mut broker).with_records(), [0, 1]);
    }
}

#[test]
fn partitions_take_turns_when_max_bytes_has_no_room_for_all() {
    let (mut broker, keys) = broker_with(5);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
    keys.iter().cycle().take(15).for_each(|key| broker.send(*key, 100));
    broker.settle();
    consumer.template.max_bytes = 1;
    let first = consumer.fetch(&mut broker);
    assert!(first.partitions.iter().map(|one| one.status.high_watermark).eq([3; 5]));
    let mut served = first.with_records();
    (1..15).for_each(|_| served.extend(consumer.fetch(&mut broker).indexes()));
    assert_eq!(served, [0, 1, 2, 3, 4].repeat(3));
}

#[test]
fn an_error_is_repeated_without_waiting_and_its_end_is_reported() {
    let (mut broker, keys) = broker_with(2);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
    consumer.assign(keys[1]).fetch_offset = 5;
    consumer.assign(Key { index: 2, ..keys[0] });
    consumer.template.max_wait_ms = 60_000;
    for _ in 0..2 {
        let errors = [(1, Code::OFFSET_OUT_OF_RANGE), (2, Code::UNKNOWN_TOPIC_OR_PARTITION)];
        assert_eq!(consumer.fetch(&mut broker).errors(), errors);
    }
    broker.add_partitions("t", 1);
    consumer.assign(keys[1]).fetch_offset = 0;
    consumer.template.max_wait_ms = 0;
    assert_eq!(consumer.fetch(&mut broker).errors(), [(1, Code::NONE), (2, Code::NONE)]);
}

#[test]
fn a_waiting_fetch_learns_that_its_topic_is_deleted_or_its_partition_offline() {
    for (version, gone, recreated) in [
        (BY_NAME, Code::UNKNOWN_TOPIC_OR_PARTITION, Code::NONE),
        (BY_ID, Code::UNKNOWN_TOPIC_ID, Code::UNKNOWN_TOPIC_ID),
    ] {
        let (mut broker, keys) = broker_with(2);
        let mut consumer = Consumer::caught_up(&mut broker, version, &keys);
        consumer.park(&mut broker);
        broker.take_offline(keys[1]);
        assert_eq!(consumer.receive(&mut broker).errors(), [(1, Code::NOT_LEADER_OR_FOLLOWER)]);
        consumer.unassign(keys[1]);
        consumer.park(&mut broker);
        broker.delete_topic("t");
        assert_eq!(consumer.receive(&mut broker).errors(), [(0, gone)]);
        let new = broker.add_partitions("t", 1)[0];
        assert_eq!(consumer.fetch(&mut broker).errors(), [(0, recreated)]);
        consumer.unassign(keys[0]);
        consumer.assign(new);
        consumer.park(&mut broker);
        broker.append(new, 10);
        assert_eq!(consumer.receive(&mut broker).with_records(), [0]);
    }
}

#[test]
fn a_read_committed_session_stops_at_the_last_stable_offset() {
    let (mut broker, _) = broker_with(0);
    let key = broker.add_partition_with("t", log_with_transactions());
    let mut consumer = Consumer::new(&mut broker, BY_ID, &[key]);
    consumer.template.isolation_level = 1;
    let status = consumer.fetch(&mut broker).partitions.remove(0).status;
    assert_eq!((status.last_stable_offset, status.aborted_transactions.unwrap().len()), (5, 1));
    broker.append(key, 10);
    let reply = consumer.fetch(&mut broker);
    assert_eq!((reply.with_records(), reply.partitions[0].status.high_watermark), (vec![], 9));
    assert!(consumer.fetch(&mut broker).partitions.is_empty());
    consumer.template.isolation_level = 0;
    assert_eq!(consumer.fetch(&mut broker).with_records(), [0]);
}

#[test]
fn a_diverging_epoch_is_reported_until_the_consumer_truncates() {
    let (mut broker, _) = broker_with(0);
    let key = broker.add_partition_with("t", log_with_transactions());
    broker.append(key, 10);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &[key]);
    consumer.assign(key).last_fetched_epoch = 0;
    for _ in 0..2 {
        assert_eq!(consumer.fetch(&mut broker).partitions[0].status.diverging_epoch.end_offset, 8);
    }
    consumer.assign(key).fetch_offset = 8;
    assert_eq!(consumer.fetch(&mut broker).with_records(), [0]);
}

#[test]
fn records_of_a_response_that_a_failed_read_emptied_come_with_the_next() {
    let (mut broker, keys) = broker_with(2);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
    keys.iter().for_each(|key| broker.append(*key, 10));
    broker.served.world.faults(|faults| {
        faults.is_resident = false;
        // After `EIO`, the fetch would try again by itself.
        faults.plan(On::Read, "t-1", 1, FaultEffect::Fail(Errno::EINVAL));
    });
    let reply = consumer.fetch(&mut broker);
    assert_eq!(reply.errors(), [(0, Code::NONE), (1, Code::KAFKA_STORAGE_ERROR)]);
    assert_eq!(consumer.fetch(&mut broker).with_records(), [0, 1]);
}

#[test]
fn a_waiting_fetch_follows_a_read_only_partition_that_is_opened_again() {
    let (mut broker, _) = broker_with(0);
    // The first write creates the log, and the second is that of recovery.
    let no_space = FaultEffect::Fail(Errno::ENOSPC);
    broker.served.world.faults(|faults| faults.plan(On::Write, "leader-epoch", 2, no_space));
    let key = broker.add_partition_with("t", log_with_transactions());
    let state = |broker: &Broker| STATE_NAMES[broker.partition(key).gauges.now().state as usize];
    assert_eq!(state(&broker), STATE_NAMES[1]);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &[key]);
    consumer.park(&mut broker);
    broker.step(Micros(10_000_000));
    assert!(consumer.wait(&mut broker).is_none());
    assert_eq!(state(&broker), STATE_NAMES[0]);
    broker.append(key, 10);
    assert_eq!(consumer.receive(&mut broker).with_records(), [0]);
}

#[test]
fn a_waiting_fetch_does_not_hold_up_a_stop() {
    let (mut broker, keys) = broker_with(2);
    let mut consumer = Consumer::caught_up(&mut broker, BY_ID, &keys);
    consumer.park(&mut broker);
    broker.served.mail.send(ToShard::Stop);
    assert!(consumer.wait(&mut broker).is_none());
    assert!(broker.served.shard.is_ended() && consumer.wire.socket.at_end());
}
