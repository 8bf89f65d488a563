//! A log is deterministic: the same appends, lookups and completions yield the same I/O operations.
//!
//! So two versions of the code can be compared by those operations. `RINGLOG_DIGESTS=1` prints one
//! digest per seed, which a pure refactoring leaves unchanged (`cargo test --test sim
//! log::operations -- --nocapture`).

use std::collections::{BTreeSet, HashSet};
use std::fmt::Debug;

use crate::support::{Driver, batch, offset, sequenced, world};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::sim::{FaultEffect, On, Prng, World};
use ringlog_engine::io::{Errno, Io, Op, Tag};
use ringlog_engine::log::{LogConfig, LogCounters, OpSink, PartitionState, TimeQuery, Waiter};
use ringlog_engine::policy::flush::FlushMethod;
use ringlog_engine::policy::prealloc::Prealloc;
use ringlog_wire::types::{AckLevel, Micros, Offset};

const SEEDS: u64 = 240;
const STEPS: u32 = 160;
/// The process has too many files open.
const EMFILE: i32 = 24;

/// An FNV-1a hash of a log's operations and results.
struct Digest(u64);

impl Digest {
    fn bytes(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    fn add(&mut self, what: &impl Debug) {
        self.bytes(format!("{what:?}").as_bytes());
    }

    fn op(&mut self, op: &Op) {
        self.add(op);
        if let Op::Write { bufs, .. } = op {
            bufs.remaining().for_each(|bytes| self.bytes(bytes));
        }
    }
}

struct Run {
    driver: Driver,
    digest: Digest,
    sink: OpSink,
    sequence: i32,
    /// The waiters without an ack.
    waiting: HashSet<Waiter>,
}

impl Run {
    /// Submits the planned operations, and delivers the completions so far.
    fn turn(&mut self, pause: u64) {
        for _ in 0..8 {
            let now = self.driver.io.now();
            if !self.driver.log.has_work() && self.driver.log.next_deadline() > now {
                break;
            }
            self.driver.log.plan(now, &mut self.sink);
            for (tag, op) in self.sink.drain() {
                self.digest.op(&op);
                self.driver.io.submit(op, Tag(u64::from(tag.0))).expect("room in the queue");
            }
        }
        self.driver.poll().expect("the world goes on");
        for ack in self.driver.acks.drain(..) {
            self.digest.add(&ack);
            self.waiting.remove(&ack.waiter);
        }
        self.driver.world.advance(Micros(pause));
    }

    fn append(&mut self, prng: &mut Prng) {
        let value = vec![
            b'a' + prng.below(26) as u8;
            1 + prng.below(self.driver.log.config().segment_bytes / 4) as usize
        ];
        let time = 1000 + prng.below(5000) as i64;
        let mut bytes = match prng.below(4) {
            0 => {
                // Now and then a repeat or a gap.
                self.sequence += [1, 1, 1, 0, 2][prng.below(5) as usize];
                sequenced(5, 0, self.sequence, &[&value], time)
            }
            _ => batch(&[&value], Codec::None, time),
        };
        if prng.below(4) == 0 {
            bytes.extend(batch(&[&value, b"more"], Codec::None, time));
        }
        let levels = [AckLevel::Policy, AckLevel::Written, AckLevel::Durable, AckLevel::None];
        let level = levels[prng.below(4) as usize];
        let appended = self.driver.append(&bytes, level);
        self.digest.add(&appended);
        if let Ok((waiter, _)) = appended
            && level != AckLevel::None
        {
            self.waiting.insert(waiter);
        }
    }

    fn look(&mut self, prng: &mut Prng) {
        let (start, end) = (self.driver.log.log_start(), self.driver.log.staged_end());
        let at = start.get() + prng.below(1 + end.since(start) as u64) as i64;
        let found = self.driver.locate(offset(at), 2000).expect("the world goes on");
        self.digest.add(&found);
        // A segment that just began has no file before its first write.
        let log = &self.driver.log;
        let is_poisoned = matches!(log.state(), PartitionState::Poisoned { .. });
        if is_poisoned || log.written_end() < log.staged_end() {
            return;
        }
        let when = TimeQuery::AtOrAfter(1000 + prng.below(5000) as i64);
        let timed = self.driver.by_time(when).expect("the world goes on");
        self.digest.add(&timed);
    }

    /// Retention, deleted records, rolls, another policy, files that are closed.
    fn alter(&mut self, prng: &mut Prng, config: &LogConfig) {
        let (now, wall) = (self.driver.io.now(), self.driver.io.wall_ms());
        let waiter = self.driver.waiter();
        let log = &mut self.driver.log;
        match prng.below(10) {
            0 => self.digest.add(&log.roll(wall)),
            6..=9 => {
                let retention_bytes = [0, 6000, 14_000][prng.below(3) as usize];
                log.set_config(LogConfig { retention_bytes, ..config.clone() });
                log.retain(wall);
            }
            1 => {
                let high = log.high_watermark().since(Offset::ZERO) as u64;
                let before = prng.below(1 + high) as i64;
                self.digest.add(&log.delete_records(before, waiter, now));
                if let Some(start) = log.start_to_save(now) {
                    log.start_saved((prng.below(4) > 0).then_some(start), now);
                }
            }
            2 => {
                log.set_policy(some_policy(prng), waiter, now);
                self.waiting.insert(waiter);
            }
            3 => {
                log.flush(waiter, now);
                self.waiting.insert(waiter);
            }
            4 => self.digest.add(&log.close_idle()),
            _ => log.close_sealed(prng.below(3) as usize),
        }
    }

    fn step(&mut self, prng: &mut Prng, config: &LogConfig) {
        match prng.below(12) {
            0..5 => self.append(prng),
            5 => self.look(prng),
            6..8 => self.alter(prng, config),
            8 => self.turn(600_000),
            _ => (0..1 + prng.below(4)).for_each(|_| self.turn(50)),
        }
    }

    /// Runs until the log is idle: nothing is staged, and no waiter is left.
    fn rest(&mut self, seed: u64) {
        let is_quiet = |driver: &Driver| !driver.log.has_work() && driver.io.in_flight() == 0;
        for turn in 0..2000 {
            self.turn(10_000);
            // A periodically retried step may have just finished.
            if turn > 300 && is_quiet(&self.driver) {
                break;
            }
        }
        let log = &self.driver.log;
        assert!(is_quiet(&self.driver), "seed {seed}: never quiet: {log:?}");
        assert_eq!(log.staged_end(), log.written_end(), "seed {seed}: asleep with work left");
        assert!(self.waiting.is_empty(), "seed {seed}: {:?} wait for ever", self.waiting);
    }

    /// Closes the log cleanly, and adds its observable state to the digest.
    fn close(mut self) -> (u64, LogCounters) {
        let now = self.driver.io.now();
        self.driver.log.close(now);
        for _ in 0..20_000 {
            if self.driver.log.is_closed() {
                break;
            }
            self.turn(500);
        }
        let log = &self.driver.log;
        assert!(log.is_closed(), "{log:?} does not close");
        self.digest.add(&(log.counters(), log.state(), log.closed_clean(), log.recovery_point()));
        self.digest.add(&(log.log_start(), log.high_watermark(), log.durable_end()));
        self.digest.add(&(log.size_bytes(), log.segment_count(), log.open_files()));
        (self.digest.0, log.counters())
    }
}

fn some_policy(prng: &mut Prng) -> ringlog_engine::policy::FlushPolicy {
    let policies =
        ["os", "each", "group", "group:300us", "dsync", "bytes:2000", "records:5", "interval:2ms"];
    policies[prng.below(policies.len() as u64) as usize].parse().expect("a policy")
}

fn some_config(prng: &mut Prng) -> LogConfig {
    let direct = prng.coin();
    let ways = [
        Prealloc::None,
        Prealloc::Fallocate,
        Prealloc::Zero,
        Prealloc::Recycle,
        Prealloc::Recycle,
        Prealloc::Auto { worth_below: 2000 },
    ];
    LogConfig {
        segment_bytes: if direct || prng.coin() { 12_288 } else { 2500 },
        flush: some_policy(prng),
        flush_method: if prng.coin() { FlushMethod::Dsync } else { FlushMethod::Fdatasync },
        direct,
        prealloc: ways[prng.below(6) as usize],
        index_interval_bytes: 500,
        writes_in_flight_max: 1 + prng.below(4) as usize,
        group_bytes_max: 4000,
        tail_bytes_max: 9000,
        tail_batches_max: prng.below(9) as usize,
        sealed_files_max: 2,
        index_cache_bytes_max: 100,
        file_delete_delay_ms: 0,
        ..LogConfig::default()
    }
}

/// Plans a fault occasionally: an operation that fails, or a disk that gets full.
fn trouble(world: &World, prng: &mut Prng) {
    let nth = 2 + prng.below(20) as u32;
    let errno = [Errno::EIO, Errno::EINTR, Errno(EMFILE), Errno::ENOSPC][prng.below(4) as usize];
    let on = [On::Write, On::Fdatasync, On::Open, On::Truncate][prng.below(4) as usize];
    let space = prng.below(60_000);
    match prng.below(4) {
        0 => world.faults(|faults| faults.plan(on, ".log", nth, FaultEffect::Fail(errno))),
        1 => world.faults(|faults| faults.space_bytes = Some(space)),
        _ => {}
    }
}

fn digest(seed: u64) -> (u64, LogCounters) {
    let mut prng = Prng::new(seed);
    let world = world(seed);
    let config = some_config(&mut prng);
    let driver = Driver::fresh(&world, config.clone());
    trouble(&world, &mut prng);
    let (digest, sink) = (Digest(0xcbf2_9ce4_8422_2325), OpSink::new());
    let mut run = Run { driver, digest, sink, sequence: -1, waiting: HashSet::new() };
    for step in 0..STEPS {
        if step == STEPS / 2 {
            world.faults(|faults| faults.space_bytes = None);
        }
        run.step(&mut prng, &config);
    }
    run.rest(seed);
    run.close()
}

#[test]
fn the_same_input_gives_the_same_operations() {
    let prints = std::env::var_os("RINGLOG_DIGESTS").is_some();
    let mut different = BTreeSet::new();
    let mut seen = [0; 6];
    for seed in 0..SEEDS {
        let (first, counters) = digest(seed);
        if prints {
            println!("{seed} {first:016x}");
        }
        if seed % 8 == 0 {
            assert_eq!(first, digest(seed).0, "seed {seed}");
        }
        different.insert(first);
        let LogCounters { rolls, segments_ready, segments_recycled, .. } = counters;
        let LogCounters { segments_deleted, duplicates, refused, .. } = counters;
        let counted =
            [rolls, segments_ready, segments_recycled, segments_deleted, duplicates, refused];
        seen.iter_mut().zip(counted).for_each(|(all, one)| *all += one);
    }
    assert_eq!(different.len() as u64, SEEDS, "the digests tell logs apart");
    assert!(seen.iter().all(|count| *count > 0), "some paths are never taken: {seen:?}");
    println!("rolls, files ready and recycled, deleted segments, repeats, refusals: {seen:?}");
}
