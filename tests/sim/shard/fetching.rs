//! Every send path gives the same replies, with a hot or a cold page cache. Slow disks and slow
//! readers delay no other client.

use ringlog_engine::io::send_path::SendPath;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_engine::shard::ColdReads;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::FetchResponse;
use ringlog_wire::protocol::offsets::DeleteRecordsRequest;
use ringlog_wire::types::{AckLevel, Micros};

use super::harness::{Setup, SimShard, Wire, batch, partition_dir};
use super::{SEED, ask, lens, part};

pub const PATHS: [Option<SendPath>; 6] = [
    None,
    Some(SendPath::Send),
    Some(SendPath::SendZc),
    Some(SendPath::Sendfile),
    Some(SendPath::Splice),
    Some(SendPath::RingSplice),
];

/// A shard with three partitions, each with batches from one byte to 200,000 bytes.
fn filled(setup: &Setup) -> (SimShard, Wire) {
    let mut server = SimShard::create(SEED, setup);
    let mut wire = server.connect();
    for handle in server.handles.clone() {
        for len in [1, 100, 30_000, 7, 200_000, 64 << 10, 3] {
            server.produce(&mut wire, handle, &batch(&[&vec![len as u8; len]]));
        }
    }
    (server, wire)
}

#[test]
fn every_path_gives_the_same_replies_hot_and_cold() {
    let mut expected: Option<Vec<Vec<u8>>> = None;
    for path in PATHS {
        for (is_resident, cold_reads) in
            [(true, ColdReads::Cached), (false, ColdReads::Cached), (false, ColdReads::Dontcache)]
        {
            let setup = Setup { partitions: 3, fetch_path: path, cold_reads, ..Setup::default() };
            let (mut server, mut wire) = filled(&setup);
            server.world.faults(|faults| {
                faults.is_resident = is_resident;
                faults.short_read_per_mille = 200;
                faults.eintr_per_mille = 50;
            });
            let [one, two, three] = server.handles[..] else { panic!("three partitions") };
            let mut bodies = Vec::new();
            for (offset, max) in [(0, 1 << 20), (2, 40_000), (4, 100), (7, 100)] {
                let parts = [part(two, offset, max), part(one, 6, 500), part(three, offset, max)];
                bodies.push(server.call(&mut wire, &ask(&parts, 1 << 20, 1, 0)).body);
            }
            let counters = server.counters();
            assert_eq!(counters.fetch_bytes_cold > 0, !is_resident, "{path:?}");
            let by_page = counters.fetch_bytes_sendfile
                + counters.fetch_bytes_splice
                + counters.fetch_bytes_ring_splice;
            let wants_pages = path.is_none_or(SendPath::uses_page_cache);
            assert_eq!(by_page > 0, wants_pages && is_resident, "{path:?}: only what is resident");
            let expected = expected.get_or_insert_with(|| bodies.clone());
            assert!(*expected == bodies, "{path:?}, resident: {is_resident}, {cold_reads:?}");
        }
    }
}

#[test]
fn small_fetches_in_line_share_a_send_and_do_not_wait_for_one_that_waits() {
    let (mut server, mut wire) = filled(&Setup::default());
    let handle = server.handles[0];
    // The simulated page cache always has the first batch. The lengths tell the replies apart.
    let parts: Vec<_> = (100..132).map(|max| [part(handle, 0, max)]).collect();
    let one_by_one = parts.iter().map(|parts| server.call(&mut wire, &ask(parts, 999, 1, 0)).body);
    let one_by_one: Vec<Vec<u8>> = one_by_one.collect();
    // A real send ends at once. Behind a slow one, replies would gather in any case.
    server.world.faults(|faults| faults.other_us = 0);
    let (before, began) = (server.counters().io_submitted, server.world.now());
    for parts in &parts {
        wire.send(&ask(parts, 999, 1, 0));
    }
    wire.send(&ask(&[part(handle, 7, 1)], 1, 1, 20_000));
    for expected in one_by_one {
        assert_eq!(server.response(&mut wire).body, expected);
    }
    assert!(server.world.now().since(began) < Micros(20_000), "they waited for the last fetch");
    let ops = server.counters().io_submitted - before;
    assert!(ops < parts.len() as u64 / 2, "{ops} operations for {} fetches", parts.len());
}

/// Each read of old records takes the disk a second. Clients that read the end of the log or write
/// notice nothing.
#[test]
fn cold_readers_wait_for_the_disk_and_nobody_else_does() {
    for path in PATHS {
        let setup = Setup { partitions: 2, fetch_path: path, ..Setup::default() };
        let (mut server, mut wire) = filled(&setup);
        let [old, live] = server.handles[..] else { panic!("two partitions") };
        let big = batch(&[&vec![9; 900 << 10]]);
        for _ in 0..4 {
            server.produce(&mut wire, old, &big);
        }
        server.world.faults(|faults| {
            faults.is_resident = false;
            (0..12).for_each(|_| faults.plan(On::Read, "t-0", 1, FaultEffect::DelayUs(1_000_000)));
        });
        // Twelve readers exceed the shard's cold-read budget, so some are queued.
        let mut cold: Vec<Wire> = (0..12).map(|_| server.connect()).collect();
        for reader in &mut cold {
            reader.send(&ask(&[part(old, 7, 4 << 20)], 4 << 20, 1, 0));
        }
        server.run_us(5_000);
        assert!(cold.iter_mut().all(|reader| reader.poll().is_none()), "the disk is slow");
        let began = server.world.now();
        let more = batch(&[b"more"]);
        server.produce(&mut wire, live, &more);
        if !path.is_some_and(SendPath::uses_page_cache) {
            // Sending from the page cache is left out here: this simulated machine says that no
            // file is cached.
            let tail = server.call(&mut wire, &ask(&[part(live, 7, 1 << 20)], 1 << 20, 1, 0));
            assert_eq!(lens(&tail), [more.len()]);
        }
        assert!(server.world.now().since(began) < Micros(5_000), "{path:?}: someone waited");
        // Half of the readers disconnect while served or queued. Their cold-read budget must be
        // released.
        cold.truncate(6);
        for reader in &mut cold {
            assert_eq!(lens(&server.response(reader)), [4 * big.len()], "{path:?}");
        }
    }
}

/// A segment is deleted while a slow reader is being sent its bytes. The reader still gets all of
/// them.
#[test]
fn a_reply_outlives_its_segment() {
    for path in PATHS {
        let setup = Setup { fetch_path: path, ..Setup::default() }.log(|log| {
            log.segment_bytes = 300_000;
            log.file_delete_delay_ms = 0;
        });
        let mut server = SimShard::create(SEED, &setup);
        let (mut wire, mut slow) = (server.connect(), server.connect());
        let handle = server.handles[0];
        for fill in 0..6 {
            server.produce(&mut wire, handle, &batch(&[&vec![fill; 140_000]]));
        }
        let asked = [part(handle, 0, 1 << 20)];
        let expected = server.call(&mut wire, &ask(&asked, 1 << 20, 1, 0)).body;
        slow.send(&ask(&asked, 1 << 20, 1, 0));
        server.run_us(5_000);
        wire.send(&DeleteRecordsRequest { handle, before: 5 });
        let first = "00000000000000000000.log";
        let is_there = |server: &SimShard| {
            server.world.list(partition_dir(0)).iter().any(|name| name == first)
        };
        for _ in 0..1_000 {
            if !is_there(&server) {
                break;
            }
            server.world.advance(Micros(100_000));
            server.turns(10);
        }
        assert!(!is_there(&server), "{path:?}: the segment stays");
        assert!(server.response(&mut slow).body == expected, "{path:?}");
    }
}

/// A consumer that resumed behind the high watermark would skip the records that get those offsets
/// after a power cut.
#[test]
fn an_offset_out_of_range_is_answered_with_the_high_watermark() {
    let mut server = SimShard::create(SEED, &Setup::default().flush("group"));
    let (mut producer, mut consumer) = (server.connect(), server.connect());
    let handle = server.handles[0];
    server.produce(&mut producer, handle, &batch(&[b"durable"]));
    server.world.faults(|faults| faults.stall_fdatasync(".log", 1, 5_000_000));
    producer.produce(handle, AckLevel::Written, &batch(&[b"written", b"written"]));
    assert!(server.response(&mut producer).header.is_ok());
    let response = server.call(&mut consumer, &ask(&[part(handle, 1000, 100)], 100, 0, 0));
    let part = FetchResponse::parse(&response.body).unwrap().parts[0];
    assert_eq!(
        (part.head.error, part.head.high_watermark),
        (ErrorCode::OffsetOutOfRange.code(), 1)
    );
}
