//! Whole shards on the simulated machine: which answers requests get, in which order, and what a
//! slow or failing disk changes.

mod aborted;
mod bandwidth;
mod bounds;
mod busy_drive;
mod cut_off;
mod direct;
mod dropping;
mod fair;
mod fetching;
mod harness;
mod journal_growth;
mod kafka;
mod neighbours;
mod offloaded;
mod remote;
mod reserves;
mod sessions;
mod stopping;
mod storage;
mod stored;
mod transactions;
mod write_behind;

use crate::support::log_capture;
use harness::{Response, Setup, SimShard, Wire, batch};
use ringlog_engine::format::batch;
use ringlog_engine::io::buffers::Pool;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::error::{Detail, ErrorBody};
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog_wire::protocol::metadata::MetadataRequest;
use ringlog_wire::protocol::offsets::{
    FlushRequest, ListOffsetsRequest, ListOffsetsResponse, special,
};
use ringlog_wire::protocol::produce::ProduceResponse;
use ringlog_wire::types::{AckLevel, Handle, Micros};

const SEED: u64 = 11;

fn ask(parts: &[FetchPart], max_bytes: u32, min_bytes: u32, wait_ms: u32) -> FetchRequest<'_> {
    FetchRequest {
        max_bytes,
        min_bytes,
        max_wait_ms: wait_ms,
        isolation: Isolation::ReadUncommitted,
        may_defer: false,
        parts: Parts::List(parts),
    }
}

fn part(handle: Handle, offset: i64, max_bytes: u32) -> FetchPart {
    FetchPart { handle, offset, last_epoch: -1, max_bytes }
}

/// Length of each part of a fetch response, in bytes.
fn lens(response: &Response) -> Vec<usize> {
    let parsed = FetchResponse::parse(&response.body).expect("a fetch response");
    parsed.parts.iter().map(|part| part.bytes.len()).collect()
}

fn all_paths() -> [Setup; 6] {
    fetching::PATHS.map(|fetch_path| Setup { fetch_path, ..Setup::default() }.flush("group"))
}

/// As in Kafka, the first non-empty partition gives its whole first batch, even past every limit.
/// Otherwise a consumer with a small limit could never continue.
#[test]
fn the_first_batch_comes_whole_past_every_limit() {
    for setup in all_paths() {
        let setup = Setup { partitions: 3, ..setup };
        let mut server = SimShard::create(SEED, &setup);
        let mut wire = server.connect();
        let big = batch(&[&vec![7; 200 << 10]]);
        let handles = server.handles.clone();
        for &handle in &handles[1..] {
            server.produce(&mut wire, handle, &big);
            server.produce(&mut wire, handle, &batch(&[b"small"]));
        }
        let parts: Vec<_> = handles.iter().map(|&handle| part(handle, 0, 1)).collect();
        let response = server.call(&mut wire, &ask(&parts, 1, 1, 0));
        assert_eq!(lens(&response), [0, big.len(), 0]);
        let next = [part(handles[1], 1, 1 << 20)];
        let response = server.call(&mut wire, &ask(&next, 1 << 20, 1, 0));
        assert_eq!(lens(&response), [batch(&[b"small"]).len()]);
    }
}

/// A fetch at the end of the log waits as long as the client allows, and a new record wakes it at
/// once.
#[test]
fn a_fetch_at_the_end_waits_until_a_record_arrives() {
    for setup in all_paths() {
        let mut server = SimShard::create(SEED, &setup);
        let mut wire = server.connect();
        let handle = server.handles[0];
        let parts = [part(handle, 0, 1 << 20)];
        let began = server.world.now();
        let response = server.call(&mut wire, &ask(&parts, 1 << 20, 1, 500));
        assert_eq!(lens(&response), [0]);
        let waited = server.world.now().since(began);
        assert!((500_000..520_000).contains(&waited.0), "{waited:?}");

        let mut other = server.connect();
        wire.send(&ask(&parts, 1 << 20, 1, 60_000));
        server.run_us(2_000);
        assert!(wire.poll().is_none(), "nothing to read yet");
        server.produce(&mut other, handle, &batch(&[b"x"]));
        let began = server.world.now();
        let response = server.response(&mut wire);
        assert_eq!(lens(&response), [batch(&[b"x"]).len()]);
        assert!(server.world.now().since(began) < Micros(1_000));
    }
}

/// A consumer without new records asks at most three times a second. While its fetch waits, the
/// shard does next to no I/O.
#[test]
fn an_idle_consumer_asks_seldom_and_costs_next_to_nothing() {
    for setup in all_paths() {
        let mut server = SimShard::create(SEED, &setup);
        let mut wire = server.connect();
        let handle = server.handles[0];
        let (began, seconds) = (server.world.now(), 20);
        let before = server.counters();
        let mut asked = 0;
        while server.world.now().since(began) < Micros(seconds * 1_000_000) {
            let parts = [part(handle, 0, 1 << 20)];
            assert_eq!(lens(&server.call(&mut wire, &ask(&parts, 1 << 20, 1, 500))), [0]);
            asked += 1;
        }
        assert!((seconds..=3 * seconds).contains(&asked), "{asked} requests in {seconds} s");
        let after = server.counters();
        let ops = after.io_submitted - before.io_submitted;
        assert_eq!(after.fetch_requests - before.fetch_requests, asked);
        assert!(ops <= 10 * asked + 50, "{ops} ops for {asked} requests");
    }
}

/// If the partition's limit is below the minimum that the client wants, the minimum can never be
/// met. The fetch is answered at once instead of waiting.
#[test]
fn a_minimum_above_the_partition_limit_does_not_delay_answers() {
    for setup in all_paths() {
        let mut server = SimShard::create(SEED, &setup);
        let mut wire = server.connect();
        let handle = server.handles[0];
        let stored = batch(&[&[3; 30 << 10]]);
        for _ in 0..40 {
            server.produce(&mut wire, handle, &stored);
        }
        let (mut next, mut batches) = (0, 0);
        // From offset 38 on, less than the limit is left, so there a fetch would wait.
        while next < 38 {
            let parts = [part(handle, next, 64 << 10)];
            let began = server.world.now();
            let response = server.call(&mut wire, &ask(&parts, 8 << 20, 1 << 20, 60_000));
            assert!(server.world.now().since(began) < Micros(10_000), "nobody waits at {next}");
            let parsed = FetchResponse::parse(&response.body).unwrap();
            assert_eq!(parsed.parts[0].bytes.len(), 2 * stored.len(), "all that fit, each time");
            for found in batch::scan(parsed.parts[0].bytes) {
                assert_eq!(found.header.base_offset, next);
                (next, batches) = (found.header.next_offset(), batches + 1);
            }
        }
        assert_eq!(batches, 38);
    }
}

/// A fetch outside the log is refused with the valid range, in the response and in the server's
/// log. A fetch at the very end waits.
#[test]
fn fetches_outside_the_log_are_told_the_valid_range() {
    let mut server = SimShard::create(SEED, &Setup::default());
    let world = server.world.clone();
    world.kill();
    drop(server);
    let mut hundred = batch(&[b"v".as_slice(); 100]);
    batch::assign(&mut hundred, 100, 0).unwrap();
    let old = harness::partition_dir(0).join("00000000000000000000.log");
    ringlog_engine::io::blocking::BlockingFs::new(&mut world.engine(), Pool::new(1 << 20))
        .unlink(&old)
        .unwrap();
    world.write_file_durably(harness::partition_dir(0).join("00000000000000000100.log"), hundred);
    server = SimShard::serve(world, &Setup::default(), false);
    let mut wire = server.connect();
    let handle = server.handles[0];
    for offset in [99, 201, -1, i64::MAX] {
        let asked = [part(handle, offset, 100)];
        let (response, told) = log_capture::capture(tracing::Level::INFO, || {
            server.call(&mut wire, &ask(&asked, 100, 1, 0))
        });
        let parsed = FetchResponse::parse(&response.body).unwrap();
        let head = parsed.parts[0].head;
        assert_eq!(head.error, ErrorCode::OffsetOutOfRange.code());
        assert_eq!((head.start, head.high_watermark), (100, 200));
        let body = ErrorBody::parse(head.error, parsed.parts[0].bytes).unwrap();
        assert_eq!(body.detail, Detail::Range { start: 100, high_watermark: 200 });
        let lines = log_capture::with(&told, &format!("offset {offset} is outside 100..=200"));
        assert_eq!(lines.len(), usize::from(offset == 99), "a client must not flood the log");
        assert!(lines.iter().all(|line| line.contains("fetch of t-0 by ")), "{lines:?}");
    }
    let began = server.world.now();
    let response = server.call(&mut wire, &ask(&[part(handle, 200, 100)], 100, 1, 70));
    assert_eq!(FetchResponse::parse(&response.body).unwrap().parts[0].head.error, 0);
    assert!(server.world.now().since(began) >= Micros(70_000), "it waits");
}

/// While a flush stalls, the records that wait for it are neither acked nor readable.
#[test]
fn readers_do_not_see_what_a_crash_can_still_take() {
    for policy in ["each", "group", "group:50us"] {
        let mut server = SimShard::create(SEED, &Setup::default().flush(policy));
        let mut wire = server.connect();
        let handle = server.handles[0];
        server.produce(&mut wire, handle, &batch(&[b"before"]));
        server.world.faults(|faults| faults.stall_fdatasync(".log", 1, 2_000_000));
        let mut writer = server.connect();
        writer.produce(handle, AckLevel::Policy, &batch(&[b"stalled"]));
        server.run_us(500_000);
        assert!(writer.poll().is_none(), "{policy}: acked ahead of its flush");
        let response = server.call(&mut wire, &ask(&[part(handle, 1, 100)], 100, 1, 0));
        let parsed = FetchResponse::parse(&response.body).unwrap();
        assert_eq!((parsed.parts[0].head.error, parsed.parts[0].bytes.len()), (0, 0));
        assert_eq!(parsed.parts[0].head.high_watermark, 1, "{policy}");
        server.run_us(2_000_000);
        assert!(writer.poll().expect("the flush ended").header.is_ok());
    }
}

/// Under a policy that does not flush first, a counter shows how many acked bytes a crash could
/// lose.
#[test]
fn a_counter_shows_how_much_a_crash_could_take() {
    let mut server = SimShard::create(SEED, &Setup::default().flush("os"));
    let mut wire = server.connect();
    let handle = server.handles[0];
    assert_eq!(server.counters().unflushed_bytes, 0);
    let one = batch(&[b"acked and not flushed"]);
    server.produce(&mut wire, handle, &one);
    server.produce(&mut wire, handle, &one);
    assert_eq!(server.counters().unflushed_bytes, 2 * one.len() as u64);
    let response = server.call(&mut wire, &ask(&[part(handle, 0, 1000)], 1000, 1, 0));
    assert_eq!(lens(&response), [2 * one.len()], "readers see it");
    assert!(server.call(&mut wire, &FlushRequest { handle }).header.is_ok());
    assert_eq!(server.counters().unflushed_bytes, 0);
}

/// Counts the acks and flushes of 200 ms in which each of `clients` connections keeps one request
/// in flight and the device takes 5 ms for a flush. Also checks that the offsets on each connection
/// rise.
fn acks_and_flushes(clients: usize) -> (u64, u64) {
    let mut server = SimShard::create(SEED, &Setup::default().flush("group"));
    server.world.faults(|faults| faults.fdatasync_us = 5_000);
    let handle = server.handles[0];
    let mut wires: Vec<(Wire, i64)> = (0..clients).map(|_| (server.connect(), -1)).collect();
    let (began, before) = (server.world.now(), server.counters().flushes);
    let (mut acked, mut ends) = (0, Vec::new());
    for (wire, _) in &mut wires {
        wire.produce(handle, AckLevel::Policy, &batch(&[b"x"]));
    }
    while server.world.now().since(began) < Micros(200_000) {
        server.run_us(100);
        for (wire, last) in &mut wires {
            let Some(response) = wire.poll() else { continue };
            assert!(response.header.is_ok());
            let base = ProduceResponse::parse(&response.body).unwrap().base.get();
            assert!(base > *last, "{base} behind {last}");
            (*last, acked) = (base, acked + 1);
            ends.push(base);
            wire.produce(handle, AckLevel::Policy, &batch(&[b"x"]));
        }
    }
    ends.sort_unstable();
    assert_eq!(ends, (0..acked as i64).collect::<Vec<_>>(), "each offset once, none left out");
    (acked, server.counters().flushes - before)
}

/// Group commit: more clients get more acks from the same number of flushes.
#[test]
fn one_flush_serves_many_waiters() {
    let (alone, flushes_alone) = acks_and_flushes(1);
    let (few, _) = acks_and_flushes(8);
    let (many, flushes) = acks_and_flushes(60);
    // A request that arrives during a flush has to wait for the next one. So a flush serves at best
    // half of the clients.
    assert!(few > 2 * alone && many > 4 * few, "{alone}, {few}, {many} acks");
    assert!(flushes <= 2 * flushes_alone, "{flushes} flushes, {flushes_alone} for one client");
    assert!(many > 20 * flushes, "{many} acks by {flushes} flushes");
}

/// Responses come in the order of the requests. While a fetch waits, the produce after it is
/// carried out, and only its response is held back.
#[test]
fn responses_keep_the_order_of_requests_while_work_goes_on() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 2, ..Setup::default() });
    let mut wire = server.connect();
    let (first, second) = (server.handles[0], server.handles[1]);
    let fetch = wire.send(&ask(&[part(first, 0, 100)], 100, 1, 50));
    let produce = wire.produce(second, AckLevel::Policy, &batch(&[b"x"]));
    server.run_us(20_000);
    assert!(wire.poll().is_none(), "the fetch holds the line");
    let mut other = server.connect();
    let latest = ListOffsetsRequest {
        handle: second,
        timestamp: special::LATEST,
        isolation: Isolation::ReadUncommitted,
    };
    let response = server.call(&mut other, &latest);
    assert_eq!(ListOffsetsResponse::parse(&response.body).unwrap().offset, 1, "the work is done");
    assert_eq!(server.response(&mut wire).header.correlation, fetch);
    assert_eq!(server.response(&mut wire).header.correlation, produce);
}

/// Other protocols and absurd lengths close the connection at once and cost no memory. One line in
/// the log says why, however often it happens.
#[test]
fn foreign_protocols_and_absurd_lengths_are_closed_at_once() {
    let setup = Setup::default();
    let mut server = SimShard::create(SEED, &setup);
    let unknown_api = [0, 0, 0, 8, 99, 0, 0, 0, 0, 0, 0, 1];
    let over = (setup.frame_bytes_max + 1).to_be_bytes();
    let frames: [(&[u8], &str); 7] = [
        (&[0x16, 3, 1, 2, 0, 1, 0, 1], "TLS"),
        (b"GET / HTTP/1.1\r\n\r\n", "HTTP"),
        (&[0x7f, 0xff, 0xff, 0xff], "2147483647"),
        (&[0xff, 0xff, 0xff, 0xff], "4294967295"),
        (&[0, 0, 0, 0], "0"),
        (&over, "8388609"),
        (&unknown_api, "99"),
    ];
    for (frame, word) in frames {
        let send = |server: &mut SimShard| {
            let mut wire = server.connect();
            wire.raw(frame);
            server.run_us(2_000);
            while wire.poll().is_some() {}
            assert!(wire.socket.at_end(), "{frame:02x?} was not closed");
        };
        let ((), told) = log_capture::warnings(|| (0..20).for_each(|_| send(&mut server)));
        let lines = log_capture::with(&told, " closed: ");
        assert_eq!(lines.len(), 1, "{told:#?}");
        assert!(lines[0].contains(word), "{word}: {}", lines[0]);
        server.world.advance(Micros(11_000_000));
        let ((), told) = log_capture::warnings(|| send(&mut server));
        assert!(told[0].contains("19 more connections"), "{told:#?}");
        server.world.advance(Micros(11_000_000));
    }
    let mut wire = server.connect();
    let all = server.call(&mut wire, &MetadataRequest::All);
    assert!(all.header.is_ok(), "the server goes on");
}

/// A frame of exactly the allowed size is accepted. With one byte more, the connection is closed.
#[test]
fn a_frame_of_exactly_the_limit_is_accepted() {
    let setup = Setup { frame_bytes_max: 64 << 10, ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup);
    let mut wire = server.connect();
    let handle = server.handles[0];
    let overhead = batch(&[&[0; 60_000]]).len() - 60_000 + 16;
    let exact = batch(&[&vec![1; (64 << 10) - overhead]]);
    assert_eq!(exact.len() + 16, 64 << 10);
    let response = server.produce(&mut wire, handle, &exact);
    assert_eq!(response.base.get(), 0);
    let over = batch(&[&vec![1; (64 << 10) - overhead + 1]]);
    wire.produce(handle, AckLevel::Policy, &over);
    server.run_us(2_000);
    assert!(wire.socket.at_end());
}

/// Refused batches append nothing and leave the connection open.
#[test]
fn refused_batches_append_nothing() {
    let setup = Setup::default().log(|log| log.max_message_bytes = 1000);
    let mut server = SimShard::create(SEED, &setup);
    let mut wire = server.connect();
    let handle = server.handles[0];
    let mut flipped = batch(&[b"abc"]);
    *flipped.last_mut().unwrap() ^= 1;
    let mut rebased = batch(&[b"abc"]);
    batch::assign(&mut rebased, 5, -1).unwrap();
    let mut truncated = batch(&[b"abc"]);
    truncated.pop();
    // The first batch declares one record and contains two. In the second the records are in the
    // wrong order.
    let mut undeclared = batch(&[b"abc", b"def"]);
    undeclared[batch::RECORDS_COUNT..][..4].copy_from_slice(&1i32.to_be_bytes());
    undeclared[batch::LAST_OFFSET_DELTA..][..4].copy_from_slice(&0i32.to_be_bytes());
    batch::reseal(&mut undeclared).unwrap();
    let mut swapped = batch(&[b"abc", b"def"]);
    swapped[batch::HEADER_LEN + 3] = 2;
    batch::reseal(&mut swapped).unwrap();
    let cases: [(&[u8], ErrorCode); 7] = [
        (&undeclared, ErrorCode::InvalidRecord),
        (&swapped, ErrorCode::InvalidRecord),
        (&flipped, ErrorCode::CorruptMessage),
        (&rebased, ErrorCode::InvalidRecord),
        (&truncated, ErrorCode::InvalidRecord),
        (&batch(&[&[0; 2000]]), ErrorCode::MessageTooLarge),
        (&[], ErrorCode::InvalidRecord),
    ];
    for (bytes, code) in cases {
        wire.produce(handle, AckLevel::Policy, bytes);
        let response = server.response(&mut wire);
        assert_eq!(response.header.error, code.code(), "{}", response.message());
        assert!(!response.message().is_empty());
    }
    assert_eq!(server.produce(&mut wire, handle, &batch(&[b"abc"])).base.get(), 0);
}

/// A failed flush fails the requests that wait for it and all later appends to that partition.
/// Reads continue, and so do other partitions.
#[test]
fn a_failed_flush_stops_appends_to_its_partition_only() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 2, ..Setup::default() });
    let mut wire = server.connect();
    let (bad, good) = (server.handles[0], server.handles[1]);
    server.produce(&mut wire, bad, &batch(&[b"kept"]));
    server.world.faults(|faults| {
        faults.fail_fdatasync("t-0", 1, ringlog_engine::io::Errno::EIO);
    });
    for _ in 0..2 {
        wire.produce(bad, AckLevel::Policy, &batch(&[b"lost"]));
        let response = server.response(&mut wire);
        assert_eq!(response.header.error, ErrorCode::KafkaStorageError.code());
    }
    assert_eq!(server.produce(&mut wire, good, &batch(&[b"x"])).base.get(), 0);
    let response = server.call(&mut wire, &ask(&[part(bad, 0, 100)], 100, 1, 0));
    let parsed = FetchResponse::parse(&response.body).unwrap();
    assert_eq!((parsed.parts[0].head.error, parsed.parts[0].head.high_watermark), (0, 1));
}

/// A connection that sends faster than the disk writes gets backpressure. No request is refused or
/// lost.
#[test]
fn a_full_partition_slows_its_connection_down() {
    let setup = Setup::default().flush("group").log(|log| log.unsettled_bytes_max = 64 << 10);
    let mut server = SimShard::create(SEED, &setup);
    server.world.faults(|faults| faults.fdatasync_us = 2_000);
    let mut wire = server.connect();
    let handle = server.handles[0];
    let one = batch(&[&[9; 20 << 10]]);
    for _ in 0..50 {
        wire.produce(handle, AckLevel::Policy, &one);
    }
    for at in 0..50 {
        let response = server.response(&mut wire);
        assert!(response.header.is_ok(), "{at}: {}", response.message());
    }
}

/// Half-received frames that fill the memory must not wait for each other for ever.
#[test]
fn half_received_frames_that_fill_the_memory_do_not_lock_each_other_out() {
    let setup = Setup { memory_bytes: 2 << 20, ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup.log(|log| log.max_message_bytes = 8 << 20));
    let handle = server.handles[0];
    let big = batch(&[&vec![5; 900 << 10]]);
    let mut wires: Vec<Wire> = (0..6).map(|_| server.connect()).collect();
    for wire in &mut wires {
        wire.produce(handle, AckLevel::Policy, &big);
    }
    for (at, wire) in wires.iter_mut().enumerate() {
        let response = server.response(wire);
        assert!(response.header.is_ok(), "{at}: {}", response.message());
    }
    assert_eq!(server.counters().stalled_closed, 0, "nobody had to go");
}
