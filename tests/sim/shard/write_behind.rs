//! When the journal holds small appends back from their segments, and what clients see meanwhile.

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_engine::shard::JournalConfig;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::FetchResponse;
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse};
use ringlog_wire::types::AckLevel;

use super::harness::{Setup, SimShard, Wire, batch};
use super::{SEED, ask, part};

const PARTITIONS: usize = 4;
/// The records of each partition when [`journaling`] returns.
const FIRST: i64 = 20;

/// A shard whose journal has its files, and a connection to it.
fn journaling() -> (SimShard, Wire) {
    journaling_under("group")
}

fn journaling_under(policy: &str) -> (SimShard, Wire) {
    let journal = Some(JournalConfig { file_bytes: 64 << 20, ..Default::default() });
    let setup = Setup { journal, partitions: PARTITIONS as u32, ..Setup::default() }.flush(policy);
    let mut server = SimShard::create(SEED, &setup);
    let mut wire = server.connect();
    for handle in server.handles.repeat(FIRST as usize) {
        server.produce(&mut wire, handle, &batch(&[b"first"]));
    }
    server.run_us(50_000);
    (server, wire)
}

#[test]
fn frequent_commits_of_one_append_share_their_writes_and_are_read_from_memory() {
    let (mut server, mut wire) = journaling();
    let (mut consumer, before) = (server.connect(), server.counters());
    for offset in FIRST..FIRST + 25 {
        for (index, handle) in server.handles.clone().into_iter().enumerate() {
            consumer.send(&ask(&[part(handle, offset, 1 << 20)], 1 << 20, 1, 5000));
            server.turns(2);
            server.produce(&mut wire, handle, &batch(&[b"later"]));
            server.run_us(200);
            let fetched = consumer.poll().expect("the commit ends the long poll");
            assert!(
                FetchResponse::parse(&fetched.body).is_ok() && fetched.body.ends_with(b"later\0")
            );
            let metadata = server.call(&mut wire, &MetadataRequest::All);
            let topics = MetadataResponse::parse(&metadata.body).unwrap().topics;
            assert_eq!(topics[0].partitions[index].high_watermark, offset + 1);
        }
        // The first appends after a pause are written at once, and read from their segments.
        if offset == FIRST + 1 {
            let fail = FaultEffect::Fail(Errno::EIO);
            server.world.faults(|faults| faults.plan(On::Read, ".log", 1, fail));
        }
    }
    let busy = server.counters();
    assert_eq!(busy.journal_commits - before.journal_commits, 100);
    assert!(busy.writes - before.writes <= 2 * PARTITIONS as u64, "{busy:?}");
    server.run_us(20_000);
    assert_eq!(server.counters().writes - busy.writes, PARTITIONS as u64, "a pause ends the wait");
}

#[test]
fn small_appends_that_await_their_write_do_not_hold_large_receive_buffers() {
    let (mut server, mut wire) = journaling();
    for handle in server.handles.repeat(100) {
        server.produce(&mut wire, handle, &batch(&[b"frequent"]));
    }
    let before = server.counters();
    for handle in server.handles.repeat(20) {
        wire.produce(handle, AckLevel::Policy, &[0; 100_000]);
        assert!(!server.response(&mut wire).header.is_ok());
        server.produce(&mut wire, handle, &batch(&[b"small"]));
        assert!(server.pool.in_use() < 2 << 20, "{} bytes", server.pool.in_use());
    }
    let writes = server.counters().writes - before.writes;
    assert!(writes <= 2 * PARTITIONS as u64, "write-behind has ended: {writes} writes");
}

#[test]
fn a_rare_append_is_in_its_segment_before_its_ack() {
    let (mut server, mut wire) = journaling();
    for (count, handle) in server.handles.repeat(3).into_iter().enumerate() {
        let before = server.counters();
        server.produce(&mut wire, handle, &batch(&[b"rare"]));
        let after = server.counters();
        // The first one still follows the frequent ones.
        assert!(count == 0 || after.writes == before.writes + 1, "{count}: {after:?}");
        assert_eq!(after.journal_commits, before.journal_commits + 1);
        server.run_us(20_000);
    }
}

#[test]
fn a_linger_gathers_the_appends_of_all_partitions_into_one_commit() {
    let (mut server, mut wire) = journaling_under("group:20ms");
    let before = server.counters().journal_commits;
    for handle in server.handles.clone() {
        wire.produce(handle, AckLevel::Policy, &batch(&[b"lingers"]));
        server.run_us(4900);
    }
    assert_eq!(server.counters().journal_commits, before, "the linger has not ended");
    server.run_us(600);
    assert_eq!(server.counters().journal_commits, before + 1);
    assert!((0..PARTITIONS).all(|_| server.response(&mut wire).header.is_ok()));
    assert_eq!(server.counters().journal_commits, before + 1);
}

#[test]
fn a_disk_that_fills_up_during_a_pause_refuses_the_next_append() {
    let (mut server, mut wire) = journaling();
    server.run_us(200_000);
    server.world.faults(|faults| faults.space_bytes = Some(0));
    wire.produce(server.handles[0], AckLevel::Policy, &batch(&[&[7; 5000]]));
    assert!(!server.response(&mut wire).header.is_ok());
}
