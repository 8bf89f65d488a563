//! With `O_DIRECT` the block cache stands in for the page cache: it serves the newest records,
//! reads ahead of lagging consumers, and gives its memory back.
//! The journal keeps up with many such logs.

use ringlog_engine::format::batch::scan;
use ringlog_engine::io::Errno;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::op::OpenHow;
use ringlog_engine::io::sim::{FaultEffect, On, Order, Prng};
use ringlog_engine::policy::prealloc::Prealloc;
use ringlog_engine::shard::JournalConfig;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::FetchResponse;
use ringlog_wire::types::{AckLevel, Handle};

use super::harness::{Response, Setup, SimShard, Wire, batch, partition_dir};
use super::{SEED, ask, part};

fn direct(partitions: u32) -> Setup {
    Setup { partitions, ..Setup::default() }.log(|log| {
        (log.direct, log.tail_bytes_max, log.writes_in_flight_max) = (true, usize::MAX, 16);
    })
}

fn value(partition: usize, offset: i64, len: usize) -> Vec<u8> {
    vec![(partition as i64 * 31 + offset) as u8; len]
}

/// A new process, with an empty cache, on logs of `records` batches each.
fn cold(setup: &Setup, records: i64, mut len: impl FnMut() -> usize) -> SimShard {
    let mut server = SimShard::create(SEED, setup);
    let mut wire = server.connect();
    for (index, handle) in server.handles.clone().into_iter().enumerate() {
        for offset in 0..records {
            server.produce(&mut wire, handle, &batch(&[&value(index, offset, len())]));
        }
    }
    let world = server.world.clone();
    world.kill();
    drop(server);
    SimShard::serve(world, setup, false)
}

/// A consumer of all partitions, which checks every batch that it gets.
struct Consumer {
    wire: Wire,
    next: Vec<(Handle, i64)>,
}

impl Consumer {
    fn new(server: &mut SimShard) -> Consumer {
        let next = server.handles.iter().map(|handle| (*handle, 0)).collect();
        Consumer { wire: server.connect(), next }
    }

    fn ask(&mut self, each_bytes: u32) {
        let parts = self.next.iter().map(|(handle, offset)| part(*handle, *offset, each_bytes));
        self.wire.send(&ask(&parts.collect::<Vec<_>>(), 8 << 20, 0, 0));
    }

    fn take(&mut self, response: &Response) {
        assert!(response.header.is_ok(), "{}", response.message());
        let parts = FetchResponse::parse(&response.body).unwrap().parts;
        for (index, (got, (_, next))) in parts.iter().zip(&mut self.next).enumerate() {
            assert_eq!(got.head.error, 0, "{}", String::from_utf8_lossy(got.bytes));
            for found in scan(got.bytes) {
                assert!(found.crc_ok() && found.header.base_offset == *next, "{index}: {next}");
                assert_eq!(found.bytes[found.bytes.len() - 2], value(index, *next, 1)[0]);
                *next += 1;
            }
        }
    }

    fn fetch(&mut self, server: &mut SimShard, each_bytes: u32) {
        self.ask(each_bytes);
        let response = server.response(&mut self.wire);
        self.take(&response);
    }

    fn has_reached(&self, end: i64) -> bool {
        self.next.iter().all(|(_, next)| *next == end)
    }
}

/// Appends a record to all partitions at once, and waits for the acks.
fn append_to_all(server: &mut SimShard, wire: &mut Wire, len: usize) {
    let (handles, batch) = (server.handles.clone(), batch(&[&value(0, 0, len)]));
    for handle in &handles {
        wire.produce(*handle, AckLevel::Policy, &batch);
    }
    assert!(handles.iter().all(|_| server.response(wire).header.is_ok()));
}

#[test]
fn a_heavy_load_does_not_wait_for_the_zeros_of_the_first_journal_file() {
    let rounds_until_a_commit = |len| {
        let journal = Some(JournalConfig { sole_writer_after: None, ..Default::default() });
        let mut server = SimShard::create(SEED, &Setup { journal, ..direct(50) });
        server.world.faults(|faults| faults.write_us = 2000);
        let mut wire = server.connect();
        let has_committed = |_: &u32| {
            append_to_all(&mut server, &mut wire, len);
            server.counters().journal_commits > 0
        };
        (1..200).find(has_committed).expect("a journal file is created")
    };
    let [light, medium, heavy] = [100, 7001, 30_000].map(rounds_until_a_commit);
    assert!(3 * heavy <= light.min(medium), "{light}, {medium}, {heavy}");
}

#[test]
fn a_log_that_gathers_appends_preallocates_before_their_write() {
    let journal = JournalConfig { write_behind_logs: 0, ..Default::default() };
    let setup = Setup { journal: Some(journal), ..direct(2) };
    let mut server = SimShard::create(SEED, &setup.log(|log| log.prealloc = Prealloc::Fallocate));
    let (mut wire, path) = (server.connect(), partition_dir(0).join("00000000000000000000.log"));
    for _ in 0..400 {
        append_to_all(&mut server, &mut wire, 8000);
        server.run_us(500);
        let appended = server.counters().bytes_in / 2;
        let len = server.world.read_file(&path).unwrap().len() as u64;
        assert!(appended < 16_000 || len >= appended + 16_000, "{len} for {appended} bytes");
    }
    let counters = server.counters();
    assert!(counters.journal_commits > 200 && counters.writes < 400, "{counters:?}");
}

#[test]
fn checkpoints_of_many_direct_logs_keep_up_with_large_commits() {
    let journal = JournalConfig {
        file_bytes: 1 << 20,
        files_max: 8,
        in_place_bytes: 4096,
        ..Default::default()
    };
    let mut server = SimShard::create(SEED, &Setup { journal: Some(journal), ..direct(500) });
    server.world.faults(|faults| faults.fdatasync_us = 2000);
    let mut wire = server.connect();
    let [warm, end] = [40, 30].map(|rounds| {
        (0..rounds).for_each(|_| append_to_all(&mut server, &mut wire, 1000));
        server.counters()
    });
    assert!(end.journal_bytes - warm.journal_bytes > 8 * journal.file_bytes, "{end:?}");
    assert_eq!(end.journal_fallbacks, warm.journal_fallbacks);
    assert!(end.flushes_together > warm.flushes_together);
}

#[test]
fn tailing_consumers_of_many_partitions_never_read_the_disk() {
    let journal = JournalConfig { write_behind_logs: 0, file_bytes: 1 << 20, ..Default::default() };
    for journal in [None, Some(journal)] {
        let mut server = SimShard::create(SEED, &Setup { journal, ..direct(100) });
        server
            .world
            .faults(|faults| faults.plan(On::Read, ".log", 1, FaultEffect::Fail(Errno::EIO)));
        let (mut wire, mut consumer) = (server.connect(), Consumer::new(&mut server));
        let parts: Vec<_> = server.handles.iter().map(|handle| part(*handle, 0, 1)).collect();
        server.call(&mut consumer.wire, &ask(&parts, 1, 1, 1));
        for offset in 0..12 {
            for (index, handle) in server.handles.clone().into_iter().enumerate() {
                server.produce(&mut wire, handle, &batch(&[&value(index, offset, 9000)]));
            }
            // Some records are fetched before their write, and some after it.
            if offset % 5 == 4 {
                server.run_us(1_100_000);
            }
            if offset % 3 != 1 {
                consumer.fetch(&mut server, 1 << 20);
                assert!(consumer.has_reached(offset + 1));
            }
        }
        assert_eq!(server.counters().journal_commits > 1000, journal.is_some());
    }
}

#[test]
fn a_lagging_consumer_of_many_partitions_waits_for_the_disk_only_at_first() {
    const READ_US: u64 = 20_000;
    let mut server = cold(&Setup { memory_bytes: 256 << 20, ..direct(20) }, 60, || 7000);
    let mut consumer = Consumer::new(&mut server);
    (0..2).for_each(|_| consumer.fetch(&mut server, 40_000));
    while !consumer.has_reached(60) {
        server.run_us(2 * READ_US);
        let slow = FaultEffect::DelayUs(READ_US);
        server.world.faults(|faults| faults.plan(On::Read, ".log", 1, slow));
        let asked = server.world.now();
        consumer.fetch(&mut server, 40_000);
        assert!(server.world.now().since(asked).0 < READ_US);
    }
    // A second consumer that is close behind shares these reads.
    let read = server.counters().fetch_bytes_cold;
    server.world.faults(|faults| {
        faults.forget_plans();
        faults.plan(On::Read, ".log", 1, FaultEffect::Fail(Errno::EIO));
    });
    let mut second = Consumer::new(&mut server);
    second.next.iter_mut().for_each(|(_, next)| *next = 50);
    second.fetch(&mut server, 1 << 20);
    assert!(second.has_reached(60));
    assert_eq!(server.counters().fetch_bytes_cold, read);
}

#[test]
fn the_counter_of_cold_bytes_has_each_byte_of_a_backlog_once() {
    let mut server = cold(&Setup { memory_bytes: 256 << 20, ..direct(3) }, 60, || 7000);
    let mut consumer = Consumer::new(&mut server);
    while !consumer.has_reached(60) {
        server.run_us(5000);
        consumer.fetch(&mut server, 40_000);
    }
    let stored = 3 * 60 * batch(&[&value(0, 0, 7000)]).len() as u64;
    assert_eq!(server.counters().fetch_bytes_cold, stored);
}

/// The logs are several times as large as the pool, and reads are short, interrupted and reordered.
#[test]
fn cold_consumers_all_finish_in_a_small_pool() {
    let mut prng = Prng::new(SEED);
    let setup = Setup { memory_bytes: 2 << 20, ..direct(4) }.log(|log| log.segment_bytes = 300_000);
    let mut server = cold(&setup, 40, || [1, 500, 4096, 30_000, 200_000][prng.below(5) as usize]);
    server.world.faults(|faults| {
        (faults.order, faults.eintr_per_mille) = (Order::Shuffled, 50);
        faults.plan(On::Read, ".log", 9, FaultEffect::Short(4096));
    });
    let mut consumers: Vec<_> = (0..12).map(|_| Consumer::new(&mut server)).collect();
    consumers.iter_mut().for_each(|consumer| consumer.ask(250_000));
    for step in 0.. {
        assert!(step < 100_000, "the consumers are stuck");
        server.run_us(50);
        consumers.retain_mut(|consumer| {
            let Some(response) = consumer.wire.poll() else { return true };
            consumer.take(&response);
            consumer.ask([1, 20_000, 250_000][prng.below(3) as usize]);
            !consumer.has_reached(40)
        });
        if consumers.is_empty() {
            break;
        }
    }
    let counters = server.counters();
    assert!(counters.backpressure > 0 && counters.stalled_closed == 0, "{counters:?}");
}

#[test]
fn a_failed_or_short_direct_read_fails_its_fetch_and_is_not_cached() {
    let mut server = cold(&direct(1), 20, || 50_000);
    let mut consumer = Consumer::new(&mut server);
    // The first read is the lookup's. `EIO` would start an inspection instead.
    server
        .world
        .faults(|faults| faults.plan(On::Read, ".log", 2, FaultEffect::Fail(Errno::EINVAL)));
    consumer.ask(200_000);
    assert!(server.response(&mut consumer.wire).message().contains("Invalid argument"));
    consumer.fetch(&mut server, 200_000);
    assert!(consumer.has_reached(3));

    let path = partition_dir(0).join("00000000000000000000.log");
    let mut io = server.world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
    let file = fs.open(&path, OpenHow { write: true, ..OpenHow::default() }).unwrap();
    fs.truncate(file, 860_000).unwrap();
    consumer.next[0].1 = 16;
    consumer.ask(200_000);
    let message = server.response(&mut consumer.wire).message();
    assert!(message.contains("860000"), "{message}");
}

/// Each load takes a whole chunk, however few bytes its partition has.
#[test]
fn a_response_of_many_tiny_cold_parts_is_split_to_fit_the_pool() {
    let mut server = cold(&Setup { memory_bytes: 2 << 20, ..direct(100) }, 1, || 10);
    let mut consumer = Consumer::new(&mut server);
    consumer.fetch(&mut server, 1 << 20);
    assert_eq!(consumer.next.iter().filter(|(_, next)| *next == 1).count(), 32);
    (0..3).for_each(|_| consumer.fetch(&mut server, 1 << 20));
    assert!(consumer.has_reached(1));
}

#[test]
fn a_fetch_whose_own_loads_exceed_the_pool_is_answered() {
    // A load of a little over 64 KiB takes 256 KiB, and the short record is copied.
    let mut lens = [100].into_iter().chain(std::iter::repeat(65_600));
    let setup = Setup { memory_bytes: 2 << 20, ..direct(12) };
    let mut server = cold(&setup, 1, || lens.next().unwrap());
    let mut consumer = Consumer::new(&mut server);
    consumer.fetch(&mut server, 1 << 20);
    assert!(consumer.has_reached(1));
}
