//! What requests do while their chunks are missing.

use ringlog_kafka::messages::FetchRequest;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::protocol::offsets::{ListOffsetsRequest, ListOffsetsResponse};

use super::tiered::{Layout, Tiered, deferrable, offsets, stored};
use crate::shard::harness::{Setup, Wire};
use crate::shard::{ask, part};
use crate::support::kafka::{fetch, fetched, frame, response};

const STORAGE_ERROR: i16 = 56;

#[test]
fn a_download_outlives_its_fetch_and_readers_share_it() {
    let mut tiered = Tiered::start(&Layout::plain());
    let parts = [part(tiered.tiered, 2, 1 << 20)];
    let (mut gone, mut other) = (tiered.server.connect(), tiered.server.connect());
    gone.send(&ask(&parts, 1 << 20, 1, 500));
    tiered.run_ms(0);
    tiered.deliver();
    gone.socket.reset();
    tiered.wire.send(&ask(&parts, 1 << 20, 1, 500));
    other.send(&ask(&parts, 1 << 20, 0, 0));
    tiered.run_ms(3000);
    assert!(tiered.wire.poll().is_none() && other.poll().is_none(), "they wait beyond max_wait");
    tiered.deliver();
    for wire in [&mut tiered.wire, &mut other] {
        assert_eq!(offsets(&wire.poll().unwrap()), [Ok(vec![2, 3])]);
    }
    assert_eq!(tiered.ordered, 2, "a table and a chunk");
}

#[test]
fn all_missing_chunks_are_requested_and_the_other_parts_do_not_wait() {
    let mut tiered = Tiered::start(&Layout::plain());
    let parts = [(tiered.tiered, 0), (tiered.tiered, 8), (tiered.twin, 39)];
    let parts = parts.map(|(handle, offset)| part(handle, offset, 1 << 20));
    tiered.wire.send(&deferrable(&parts));
    tiered.run_ms(0);
    assert_eq!(offsets(&tiered.wire.poll().unwrap()), [Ok(vec![]), Ok(vec![]), Ok(vec![39])]);
    assert_eq!(tiered.in_flight.len(), 2);

    // The fetch does not wait for its slowest part.
    tiered.in_flight.truncate(1);
    assert_eq!(offsets(&tiered.call(&deferrable(&parts[..2]))), [Ok(vec![0, 1]), Ok(vec![])]);
}

#[test]
fn a_parked_fetch_is_answered_when_another_part_gets_a_record() {
    let mut tiered = Tiered::start(&Layout::plain());
    let mut producer = tiered.server.connect();
    tiered
        .wire
        .send(&deferrable(&[part(tiered.tiered, 0, 1 << 20), part(tiered.live, 0, 1 << 20)]));
    tiered.run_ms(1000);
    tiered.server.produce(&mut producer, tiered.tiered, &stored(0, &[0]));
    tiered.run_ms(0);
    assert!(tiered.wire.poll().is_none());
    tiered.server.produce(&mut producer, tiered.live, &stored(0, &[0]));
    tiered.run_ms(0);
    assert_eq!(offsets(&tiered.wire.poll().unwrap()), [Ok(vec![]), Ok(vec![0])]);
}

#[test]
fn the_first_part_of_a_client_without_the_flag_is_never_empty() {
    let mut tiered = Tiered::start(&Layout::plain());
    let parts = [(tiered.tiered, 0), (tiered.twin, 39), (tiered.twin, 99)];
    tiered.wire.send(&ask(&parts.map(|(handle, at)| part(handle, at, 1 << 20)), 1 << 20, 1, 0));
    tiered.run_ms(1000);
    assert!(tiered.wire.poll().is_none());
    assert_eq!(offsets(&tiered.served(Wire::poll))[..2], [Ok(vec![0, 1]), Ok(vec![39])]);
}

#[test]
fn a_hung_store_fails_only_its_part_every_ten_seconds_and_never_as_out_of_range() {
    let mut tiered = Tiered::start(&Layout::plain());
    let parts = [part(tiered.tiered, 0, 1 << 20), part(tiered.live, 0, 1 << 20)];
    for _ in 0..2 {
        tiered.wire.send(&deferrable(&parts));
        tiered.run_ms(9_900);
        assert!(tiered.wire.poll().is_none(), "a retry waits again");
        tiered.run_ms(100);
        let found = offsets(&tiered.wire.poll().unwrap());
        let (code, message) = found[0].as_ref().unwrap_err();
        assert_eq!((*code, &found[1]), (ErrorCode::KafkaStorageError.code(), &Ok(vec![])));
        assert!(message.contains("/chunks") && message.contains("10 s"), "{message}");
    }
    assert_eq!(offsets(&tiered.call(&deferrable(&parts)))[0], Ok(vec![0, 1]));
    assert_eq!(tiered.ordered, 2);
}

#[test]
fn a_part_that_is_always_deferred_gets_its_error_too() {
    let mut tiered = Tiered::start(&Layout::plain());
    let parts = [part(tiered.tiered, 0, 1 << 20), part(tiered.twin, 39, 1 << 20)];
    let errors = (0..15).filter(|_| {
        tiered.wire.send(&deferrable(&parts));
        tiered.run_ms(1000);
        offsets(&tiered.wire.poll().unwrap())[0].is_err()
    });
    assert_eq!(errors.count(), 1);
}

#[test]
fn a_failed_download_is_repeated_and_only_lasting_damage_is_reported() {
    let mut tiered = Tiered::start(&Layout::plain());
    let parts = [part(tiered.tiered, 0, 1 << 20)];
    tiered.wire.send(&deferrable(&parts));
    tiered.run_ms(0);
    tiered.fail(true);
    assert!(tiered.in_flight.is_empty(), "the retry backs off");
    tiered.run_ms(300);
    tiered.deliver();
    assert!(tiered.wire.poll().is_none());
    tiered.fail(false);
    let (code, message) = offsets(&tiered.wire.poll().unwrap()).remove(0).unwrap_err();
    assert!(code == STORAGE_ERROR && message.contains("000.log: it is broken"), "{message}");
    tiered.run_ms(300);
    assert_eq!(offsets(&tiered.call(&deferrable(&parts))), [Ok(vec![0, 1])]);
}

#[test]
fn parked_lookups_by_time_delay_no_other_and_fail_after_ten_seconds() {
    let mut tiered = Tiered::start(&Layout::plain());
    let list =
        |handle| ListOffsetsRequest { handle, timestamp: 5, isolation: Isolation::default() };
    let (mut other, parked) = (tiered.server.connect(), 40);
    for _ in 0..parked {
        tiered.wire.send(&list(tiered.tiered));
    }
    tiered.run_ms(5);
    other.send(&list(tiered.twin));
    tiered.run_ms(5);
    tiered.run_ms(9_900);
    assert_eq!(ListOffsetsResponse::parse(&other.poll().unwrap().body).unwrap().offset, 5);
    assert!(tiered.wire.poll().is_none());
    tiered.run_ms(100);
    for _ in 0..parked {
        assert_eq!(tiered.wire.poll().unwrap().header.error, STORAGE_ERROR);
    }
}

#[test]
fn a_fetch_session_keeps_a_deferred_partition_pending() {
    let setup = Setup { kafka: true, ..Setup::default() };
    let mut tiered = Tiered::start(&Layout { setup, ..Layout::plain() });
    let full = FetchRequest { session_epoch: 0, ..fetch(&[(0, 0), (1, 39)]) };
    tiered.wire.raw(&frame(12, full, &[]));
    tiered.run_ms(0);
    let first = tiered.wire.poll_frame().unwrap();
    let lens: Vec<usize> = fetched(12, &first).iter().map(|(bytes, _)| bytes.len()).collect();
    assert_eq!(lens, [0, stored(39, &[39]).len()]);

    let session_id = response::<FetchRequest>(12, &first).session_id;
    let next = FetchRequest { session_id, session_epoch: 1, ..fetch(&[(1, 40)]) };
    tiered.wire.raw(&frame(12, next, &[]));
    tiered.run_ms(1000);
    let (bytes, partition) = fetched(12, &tiered.served(Wire::poll_frame)).remove(0);
    assert_eq!(partition.partition_index, 0);
    assert!(bytes == [stored(0, &[0]), stored(1, &[1])].concat());
}
