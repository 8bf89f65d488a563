//! Power cuts with the journal: at random steps of a load, of a stop and of the replay, with tiny
//! journals that wrap often. Rolls, retention, changed policies, deleted topics, failed writes and
//! flushes, another number of shards and another I/O mode come in between. Compaction meets the
//! journal in `settings`, `cases` has single situations, and `erasure` those of old commits.
//!
//! `RINGLOG_SEED=n` begins with seed n, and `RINGLOG_POWER_CUTS=n` runs until there were n cuts.

mod cases;
mod erasure;
mod server;
mod transactions;
mod uploads;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use ringlog::server::config::{Flags, IoFlag};
use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On, Prng, World};
use ringlog_engine::shard::JournalConfig;
use ringlog_wire::protocol::topics::{AlterRequest, DeleteRequest};
use ringlog_wire::types::{AckLevel, Micros};

use crate::support::log_capture::warnings;
use crate::support::seeds::{env_number, seeds};
use crate::support::simulated::{Crashed, Limits, Options, on_ext4};
use server::{Answer, JOURNAL_DIR, Server, tiny_journal};

/// Processes that one seed starts.
const PROCESSES: usize = 20;
const POLICIES: [&str; 8] =
    ["group", "group", "group", "group", "group:300us", "each", "dsync", "os"];

#[derive(Debug, Default)]
struct Coverage {
    power_cuts: u64,
    /// Power cuts that found journal files.
    with_journal: u64,
    with_direct_io: u64,
    /// Processes that have erased old commits.
    with_erasure: u64,
    in_a_start: u64,
    durable_acks: u64,
}

/// The acked records of each partition by offset, and whether each must survive a power cut.
type Acked = Vec<BTreeMap<i64, (u64, bool)>>;

struct Simulation<'a> {
    world: World,
    prng: Prng,
    partitions: u32,
    acked: Acked,
    /// Retention has been on, so the log start may have moved.
    has_retention: bool,
    /// This process has had a fault planned. Only then may a log be poisoned, and a fetch fail.
    has_fault: bool,
    next_id: u64,
    coverage: &'a mut Coverage,
}

impl Simulation<'_> {
    fn new(seed: u64, partitions: u32, coverage: &mut Coverage) -> Simulation<'_> {
        Simulation {
            world: World::new(seed),
            prng: Prng::new(seed ^ 0x10a1),
            partitions,
            acked: vec![BTreeMap::new(); partitions as usize],
            has_retention: false,
            has_fault: false,
            next_id: 0,
            coverage,
        }
    }

    fn below(&mut self, end: usize) -> usize {
        self.prng.below(end as u64) as usize
    }

    /// Runs one process until it crashes or has stopped.
    fn run(&mut self) {
        let is_start_cut = self.below(2) == 0;
        if is_start_cut {
            self.world.cut_after(self.prng.below(30));
        }
        let write_behind_logs = [0, 0, 2, usize::MAX][self.below(4)];
        let journal = JournalConfig {
            direct: self.below(4) > 0,
            sole_writer_after: (self.below(4) == 0).then(|| Micros(self.prng.below(3000))),
            // With the small value every commit is large, so checkpoints flush in groups.
            in_place_bytes: [2048, 2048, 768][self.below(3)],
            // With the small value, retired commits are erased between the appends.
            checkpoint_interval: [Micros::from_ms(100), Micros(400)][self.below(3) / 2],
            ..tiny_journal(write_behind_logs)
        };
        let shards = if self.partitions > 1 && self.below(4) == 0 { 2 } else { 1 };
        let is_direct = self.below(2) == 0;
        let options = Options {
            shards,
            journal: Some(journal),
            flushes_commits: self.below(3) == 0,
            storage: on_ext4(Flags { io: is_direct.then_some(IoFlag::Direct), ..Flags::default() }),
            // The small pool evicts from the block cache, and ends write-behind early.
            limits: Limits { pool_bytes: [64 << 20, 3 << 19][self.below(2)], ..Limits::default() },
            ..Options::default()
        };
        match Server::with(&self.world, &options) {
            Ok(mut server) => {
                let served = self.serve(&mut server, is_start_cut);
                self.note_answers(&mut server);
                self.coverage.with_erasure += u64::from(server.counters().journal_erased_bytes > 0);
                assert!(served.is_ok() || self.world.stopped());
            }
            Err(Crashed) => self.coverage.in_a_start += 1,
        }
        self.world.faults(|faults| faults.forget_plans());
        self.has_fault = false;
        if self.below(8) == 0 {
            return self.world.kill();
        }
        self.coverage.power_cuts += 1;
        self.coverage.with_direct_io += u64::from(is_direct);
        self.coverage.with_journal += u64::from(self.world.list(JOURNAL_DIR).len() > 1);
        self.world.power_cut();
        self.acked.iter_mut().for_each(|acked| acked.retain(|_, (_, is_durable)| *is_durable));
    }

    fn serve(&mut self, server: &mut Server, is_cut_planned: bool) -> Result<(), Crashed> {
        if server.partitions.is_empty() {
            assert!(self.acked.iter().all(BTreeMap::is_empty), "the topic is gone");
            self.has_retention = false;
            let segment_bytes = ["4000", "20000", "1000000"][self.below(3)];
            server.create(self.partitions, segment_bytes)?;
        }
        for partition in 0..server.partitions.len() {
            self.check(server, partition, 1 << 20)?;
        }
        // Most processes get their first journal file before the cut is planned.
        if self.below(6) > 0 {
            self.append(server)?;
            (0..14).try_for_each(|_| server.step())?;
        }
        if !is_cut_planned {
            self.world.cut_after(self.prng.below(60 + 4 * u64::from(self.partitions)));
        }
        while !server.partitions.is_empty() && self.below(40) > 0 {
            self.act(server)?;
        }
        server.stop()
    }

    fn act(&mut self, server: &mut Server) -> Result<(), Crashed> {
        match self.below(60) {
            0 => {
                let changes = vec![("flush.policy", Some(POLICIES[self.below(POLICIES.len())]))];
                server.call_control(&AlterRequest { name: "t", changes }).map(drop)
            }
            1 if self.below(4) == 0 => {
                self.has_retention = true;
                let changes = vec![("retention.bytes", Some("3000"))];
                server.call_control(&AlterRequest { name: "t", changes }).map(drop)
            }
            2 if self.below(6) == 0 => {
                server.drain()?;
                server.answers.clear();
                server.partitions.clear();
                self.acked.iter_mut().for_each(BTreeMap::clear);
                server.call_control(&DeleteRequest { name: "t" })?.expect("the topic is deleted");
                self.world.faults(|faults| faults.forget_plans());
                server.create(self.partitions, "4000")
            }
            3 | 4 => {
                self.plan_fault();
                Ok(())
            }
            5 | 6 => {
                self.world.advance(Micros::from_ms(self.prng.below(150)));
                server.step()
            }
            7 => {
                server.control.checkpoint();
                server.step()
            }
            8..=11 => {
                let partition = self.below(server.partitions.len());
                self.check(server, partition, 700)
            }
            _ => self.append(server),
        }
    }

    fn plan_fault(&mut self) {
        self.has_fault = true;
        let (kind, nth) = (self.below(6), 1 + self.below(4) as u32);
        self.world.faults(|faults| match kind {
            0 => faults.fail_fdatasync("0.log", nth, Errno::EIO),
            1 => faults.fail_write(".journal", nth, Errno::EIO),
            2 => faults.fail_write("0.log", nth, Errno::EIO),
            3 => faults.fail_write(".log", nth, Errno::ENOSPC),
            4 => {
                faults.fail_fdatasync(".journal", nth, [Errno::EIO, Errno::EINTR][nth as usize % 2])
            }
            _ => faults.script_writes(".journal", &[4096]),
        });
    }

    fn append(&mut self, server: &mut Server) -> Result<(), Crashed> {
        for _ in 0..=self.below(3 + self.partitions as usize / 4) {
            let partition = self.below(server.partitions.len());
            // A commit's checksum is derived from those of the longest batches.
            let len =
                if self.below(25) == 0 { [3500, 4500][self.below(2)] } else { self.below(150) };
            let level = if self.below(16) == 0 { AckLevel::Written } else { AckLevel::Policy };
            self.next_id += 1;
            server.append(partition, self.next_id, len, level);
        }
        (0..=self.below(4)).try_for_each(|_| server.step())
    }

    fn note_answers(&mut self, server: &mut Server) {
        for Answer { partition, id, ack } in server.answers.drain(..) {
            let Some((offset, level)) = ack else { continue };
            let is_durable = level == AckLevel::Durable;
            self.coverage.durable_acks += u64::from(is_durable);
            let before = self.acked[partition].insert(offset, (id, is_durable));
            assert!(before.is_none_or(|before| !before.1), "offset {offset} was given twice");
        }
    }

    /// Every durably acked record must be readable at its offset, and no record twice.
    fn check(
        &mut self,
        server: &mut Server,
        partition: usize,
        max_bytes: u32,
    ) -> Result<(), Crashed> {
        let read = server.read(partition, max_bytes)?.expect("the partition is online");
        self.note_answers(server);
        assert!(read.start == 0 || self.has_retention, "t-{partition} starts at {}", read.start);
        assert!(read.ids.is_sorted_by(|a, b| a < b), "t-{partition}: {read:?}");
        assert!(!read.has_failed || self.has_fault, "t-{partition}: {read:?}");
        let end = if read.has_failed { read.start + read.ids.len() as i64 } else { i64::MAX };
        for (offset, (id, is_durable)) in self.acked[partition].range(read.start..end) {
            let found = read.ids.get((offset - read.start) as usize);
            assert!(
                found == Some(id) || !is_durable,
                "t-{partition} lost offset {offset}: {read:?}"
            );
        }
        Ok(())
    }
}

fn simulate(seed: u64, coverage: &mut Coverage) {
    let partitions = if seed % 256 == 1 { 50 } else { [1, 3][(seed % 2) as usize] };
    let mut simulation = Simulation::new(seed, partitions, coverage);
    (0..PROCESSES).for_each(|_| simulation.run());
}

#[test]
fn no_power_cut_loses_or_doubles_a_record_that_the_journal_has_acked() {
    let (mut seed, mut coverage) = (env_number("RINGLOG_SEED").unwrap_or(0), Coverage::default());
    while coverage.power_cuts < env_number("RINGLOG_POWER_CUTS").unwrap_or(1200) {
        let result = catch_unwind(AssertUnwindSafe(|| simulate(seed, &mut coverage)));
        assert!(result.is_ok(), "seed {seed} fails, after {coverage:?}");
        seed += 1;
    }
    println!("{coverage:?}");
    let Coverage { power_cuts, with_journal, with_erasure, in_a_start, durable_acks, .. } =
        coverage;
    let is_varied = with_journal > power_cuts / 4 && in_a_start > power_cuts / 20;
    let is_varied = is_varied && with_erasure > power_cuts / 40;
    assert!(is_varied && durable_acks > power_cuts, "these runs test little");
}

/// The journal wraps several times. Then the power is cut, at once or after a failed syncfs.
/// `RINGLOG_SEEDS=n` runs n seeds.
#[test]
fn no_power_cut_loses_a_record_whose_checkpoint_has_shared_a_syncfs() {
    const PARTITIONS: usize = 120;
    let options = Options {
        journal: Some(JournalConfig { file_bytes: 64 << 10, files_max: 8, ..tiny_journal(0) }),
        tries_syncfs: true,
        storage: on_ext4(Flags { io: Some(IoFlag::Direct), ..Flags::default() }),
        ..Options::default()
    };
    for seed in seeds(0..4) {
        let mut coverage = Coverage::default();
        let mut simulation = Simulation::new(seed, PARTITIONS as u32, &mut coverage);
        let world = simulation.world.clone();
        let mut server = Server::with(&world, &options).unwrap();
        server.create(PARTITIONS as u32, "1000000").unwrap();
        let mut append = |id| {
            (0..PARTITIONS).for_each(|index| server.append(index, id, 100, AckLevel::Policy));
            server.drain().is_ok()
        };
        assert!((0..60).all(&mut append));
        if seed % 2 == 0 {
            world.cut_after(simulation.prng.below(600));
            assert!(!(60..1000).all(append), "the power is cut");
        } else {
            world.faults(|faults| faults.plan(On::SyncFs, "", 1, FaultEffect::Fail(Errno::EIO)));
            let (_, lines) = warnings(|| assert!((60..100).all(append)));
            assert!(lines.iter().any(|line| line.contains("syncfs failed")), "{seed}: {lines:?}");
        }
        simulation.note_answers(&mut server);
        world.power_cut();
        let mut server = Server::with(&world, &options).unwrap();
        (0..PARTITIONS).for_each(|index| simulation.check(&mut server, index, 1 << 20).unwrap());
        assert!(coverage.durable_acks >= 60 * PARTITIONS as u64);
    }
}

/// A kill between mkdir and the fsync of the parent must not leave a data directory that a later
/// power cut can lose.
#[test]
fn a_data_directory_is_durable_even_if_its_first_start_was_killed() {
    for seed in 0..20 {
        let world = World::new(seed);
        world.cut_after(1);
        assert!(Server::start(&world, 1, tiny_journal(0)).is_err());
        world.kill();
        let mut server = Server::start(&world, 1, tiny_journal(0)).unwrap();
        server.create(1, "4000").unwrap();
        world.power_cut();
        assert_eq!(Server::start(&world, 1, tiny_journal(0)).unwrap().partitions.len(), 1);
    }
}

/// A start must not remove directories for a deletion that is not durable yet.
#[test]
fn an_interrupted_deletion_leaves_the_topic_whole_or_gone() {
    for seed in 0..120 {
        let world = World::new(seed);
        let mut server = Server::start(&world, 1, tiny_journal(0)).unwrap();
        server.create(1, "4000").unwrap();
        world.cut_after(1);
        assert!(server.call_control(&DeleteRequest { name: "t" }).is_err());
        world.kill();
        world.cut_after(seed % 12);
        drop(Server::start(&world, 1, tiny_journal(0)));
        world.power_cut();
        let mut server = Server::start(&world, 1, tiny_journal(0)).unwrap();
        assert!(server.partitions.is_empty() || server.read(0, 100).unwrap().is_some(), "{seed}");
    }
}
