//! Random appends, grants, markers, rolls, failed writes and crashes on one log, which must always
//! agree with the list of the batches that it has accepted.
//!
//! `RINGLOG_SEED=n` begins with seed n, and `RINGLOG_SEEDS=n` runs n of them.

use std::panic::{AssertUnwindSafe, catch_unwind};

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::{LogConfig, PartitionState, Waiter};
use ringlog_wire::types::{AckLevel, Micros};

use super::{committed, stored_aborts};
use crate::support::history::{Content, Entry, History};
use crate::support::seeds::env_number;
use crate::support::txn_load::TxnLoad;
use crate::support::{Driver, Stopped, offset, world};

const POLICIES: [&str; 9] = [
    "group",
    "group:300us",
    "each",
    "dsync",
    "os",
    "interval:2ms",
    "bytes:600",
    "records:5",
    "records:5,interval:2ms",
];
/// Processes that one seed starts.
const PROCESSES: usize = 5;

#[derive(Debug, Default)]
struct Coverage {
    commits: u64,
    aborts: u64,
    markers_rolled_back: u64,
    open_at_start: u64,
    clean_stops: u64,
}

struct Simulation<'a> {
    world: World,
    prng: Prng,
    config: LogConfig,
    load: TxnLoad,
    waiting: Vec<(Waiter, Entry)>,
    /// The records before this offset were acked as durable.
    durable: i64,
    coverage: &'a mut Coverage,
}

impl Simulation<'_> {
    fn below(&mut self, end: u64) -> u64 {
        self.prng.below(end)
    }

    /// Runs one process until it crashes or has stopped.
    fn run(&mut self) {
        if self.below(6) == 0 {
            self.world.cut_after(self.prng.below(40));
        }
        match Driver::start(&self.world, self.config.clone()) {
            Ok(driver) => drop(self.serve(driver)),
            Err(error) => assert!(self.world.stopped(), "{error}"),
        }
        self.world.faults(|faults| faults.forget_plans());
        if self.below(3) == 0 {
            self.world.kill()
        } else {
            self.world.power_cut()
        }
        self.waiting.clear();
    }

    fn serve(&mut self, mut driver: Driver) -> Result<(), Stopped> {
        let end = driver.log.staged_end().get();
        assert!(end >= self.durable, "acked up to {}, recovered up to {end}", self.durable);
        self.load.recovered(end);
        let mut found = Vec::new();
        while History(&found).end() < end {
            found.extend(Entry::decode_all(&driver.fetch(offset(History(&found).end()), 1 << 20)?));
        }
        assert_eq!(found, self.load.before(end).0);
        self.coverage.open_at_start += History(&found).open().len() as u64;
        self.check_readers(&mut driver)?;
        if self.below(2) == 0 {
            self.world.cut_after(self.prng.below(250));
        }
        for _ in 0..70 {
            self.act(&mut driver)?;
            self.check_state(&mut driver);
        }
        if self.below(2) == 0 {
            self.world.faults(|faults| faults.forget_plans());
            // An index write that has failed is only noticed when a full disk's pause has ended.
            driver.rest()?;
            self.world.advance(Micros::from_ms(2000));
            driver.rest()?;
            let end = driver.log.staged_end().get();
            driver.stop()?;
            assert_eq!(stored_aborts(&self.world), self.load.before(end).aborted());
            self.coverage.clean_stops += 1;
        }
        Ok(())
    }

    fn act(&mut self, driver: &mut Driver) -> Result<(), Stopped> {
        match self.below(60) {
            0 => drop(driver.log.roll(self.world.wall_ms())),
            1 => self.plan_fault(),
            2 => driver.checkpoint()?,
            3 | 4 => self.check_readers(driver)?,
            5..=40 => {
                let waiter = driver.waiter();
                let entry = self.load.offer(&mut driver.log, waiter);
                self.waiting.extend(entry.map(|entry| (waiter, entry)));
            }
            _ => {
                // A log that has run out of space tries again after a pause.
                let is_full = *driver.log.state() == PartitionState::NoSpace;
                for _ in 0..=self.below(6) {
                    driver.poll()?;
                    let pause_us = if is_full { 200_000 } else { self.below(400) };
                    self.world.advance(Micros(pause_us));
                }
            }
        }
        Ok(())
    }

    fn plan_fault(&mut self) {
        let (kind, nth) = (self.below(12), 1 + self.below(3) as u32);
        self.world.faults(|faults| match kind {
            0 => faults.fail_fdatasync(".log", nth, Errno::EIO),
            1 => faults.fail_write(".log", nth, Errno::EIO),
            2 | 3 => faults.fail_write(".txnindex", 1, Errno::ENOSPC),
            _ => faults.fail_write(".log", nth, Errno::ENOSPC),
        });
    }

    fn check_state(&mut self, driver: &mut Driver) {
        for ack in std::mem::take(&mut driver.acks) {
            let (_, entry) = *self.waiting.iter().find(|one| one.0 == ack.waiter).unwrap();
            if ack.result.is_err() {
                self.coverage.markers_rolled_back += u64::from(entry.is_marker());
            } else if ack.level == AckLevel::Durable {
                self.durable = self.durable.max(entry.end());
                self.coverage.commits += u64::from(entry.content == Content::Commit);
                self.coverage.aborts += u64::from(entry.content == Content::Abort);
            } else {
                assert!(!entry.is_transactional(), "acked before its flush: {entry:?}");
            }
        }
        self.load.check(&driver.log);
    }

    /// The log keeps working during the reads, so its last stable offset may move under them.
    fn check_readers(&mut self, driver: &mut Driver) -> Result<(), Stopped> {
        driver.submit();
        let got = committed(driver, [200, 700, 1 << 20][self.below(3) as usize])?;
        let visible = self.load.before(driver.log.high_watermark().get());
        assert_eq!(got, visible.committed());
        let listed = driver.aborted(offset(0))?.unwrap().transactions;
        let visible = self.load.before(driver.log.high_watermark().get());
        assert_eq!(listed, visible.aborted());
        Ok(())
    }
}

fn simulate(seed: u64, coverage: &mut Coverage) {
    let (world, mut prng) = (world(seed), Prng::new(seed ^ 0x7a11));
    let config = LogConfig {
        flush: POLICIES[seed as usize % POLICIES.len()].parse().unwrap(),
        direct: prng.below(4) == 0,
        segment_bytes: [700, 3000, 1 << 20][prng.below(3) as usize],
        index_interval_bytes: 300,
        group_bytes_max: 400,
        tail_batches_max: [0, 4, 64][prng.below(3) as usize],
        retention_ms: -1,
        ..LogConfig::default()
    };
    Driver::fresh(&world, config.clone()).stop().unwrap();
    world.kill();
    let (load, waiting) = (TxnLoad::new(&world, !seed), Vec::new());
    let mut simulation = Simulation { world, prng, config, load, waiting, durable: 0, coverage };
    (0..PROCESSES).for_each(|_| simulation.run());
}

#[test]
fn read_committed_equals_the_model_through_rolls_failed_writes_and_crashes() {
    let (first, mut coverage) = (env_number("RINGLOG_SEED").unwrap_or(0), Coverage::default());
    for seed in first..first + env_number("RINGLOG_SEEDS").unwrap_or(36) {
        let result = catch_unwind(AssertUnwindSafe(|| simulate(seed, &mut coverage)));
        assert!(result.is_ok(), "seed {seed} fails, after {coverage:?}");
    }
    println!("{coverage:?}");
    let Coverage { commits, aborts, markers_rolled_back, open_at_start, clean_stops } = coverage;
    let rarest = markers_rolled_back.min(open_at_start).min(clean_stops);
    assert!(commits.min(aborts) > 200 && rarest > 20, "these runs test little");
}
