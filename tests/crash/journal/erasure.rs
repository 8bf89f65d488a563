//! Records leave the journal's files in a bounded time, and that endangers no later ones.

use std::collections::BTreeSet;

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::shard::JournalConfig;
use ringlog_wire::types::{AckLevel, Micros};

use super::server::{JOURNAL_DIR, Server, tiny_journal};
use crate::support::log_capture::warnings;
use crate::support::seeds::seeds;
use crate::support::simulated::files;

const PARTITIONS: usize = 3;
/// The key of a record is its number behind these bytes.
const MARK: [u8; 4] = *b"card";
/// The documented minute is six checkpoint intervals.
const BOUND_MS: u64 = 600;
const TICK_MS: u64 = 5;

struct Load {
    world: World,
    server: Server,
    /// The time of each round, in which every partition gets a record.
    rounds: Vec<Micros>,
}

impl Load {
    fn start(seed: u64, journal: JournalConfig) -> Load {
        let world = World::new(seed);
        let mut server = Server::start(&world, 1, journal).unwrap();
        server.create(PARTITIONS as u32, "1000000").unwrap();
        Load { world, server, rounds: Vec::new() }
    }

    /// Returns false if the power is cut.
    fn round(&mut self) -> bool {
        let id = u64::from(u32::from_be_bytes(MARK)) << 32 | self.rounds.len() as u64;
        self.rounds.push(self.world.now());
        (0..PARTITIONS).for_each(|index| self.server.append(index, id, 100, AckLevel::Policy));
        self.server.drain().is_ok()
    }

    fn idle(&mut self, ms: u64) {
        self.idle_until(self.world.now().plus(Micros::from_ms(ms)));
    }

    fn idle_until(&mut self, end: Micros) {
        while self.world.now() < end {
            self.world.advance(Micros::from_ms(1));
            (0..2).for_each(|_| self.server.step().unwrap());
        }
    }

    /// Fills the files, and waits until they are retired, but not erased yet.
    fn fill_and_retire(&mut self) {
        assert!((0..30).all(|_| self.round()));
        self.idle_until(self.rounds[0].plus(Micros::from_ms(290)));
        assert!(!self.journaled().is_empty() && self.server.counters().journal_erased_bytes == 0);
    }

    /// The rounds that have a record in a journal file.
    fn journaled(&self) -> BTreeSet<usize> {
        let (files, mut rounds) = (files(&self.world, JOURNAL_DIR.as_ref()), BTreeSet::new());
        let blocks = files.values().flat_map(|bytes| bytes.chunks(4096));
        // A commit begins a block, and has its first key within 200 bytes.
        for key in blocks.flat_map(|block| block[..200].windows(8)) {
            let number = key.strip_prefix(&MARK).map(|it| it.try_into().unwrap());
            rounds.extend(number.map(|it| u32::from_be_bytes(it) as usize));
        }
        rounds
    }

    fn assert_none_is_overdue(&self) {
        let oldest = self.journaled().first().map(|round| self.rounds[*round]);
        let age = oldest.map_or(Micros(0), |at| self.world.now().since(at));
        assert!(age <= Micros::from_ms(BOUND_MS), "a record is {age:?} old");
    }

    /// Cuts the power, and reads every acked record.
    fn assert_none_is_lost(self) {
        let Load { world, server, .. } = self;
        world.power_cut();
        let mut restarted = Server::start(&world, 1, journal(4)).unwrap();
        let logs = Vec::from_iter((0..PARTITIONS).map(|it| restarted.read(it, 1 << 20).unwrap()));
        for answer in &server.answers {
            let ids = &logs[answer.partition].as_ref().unwrap().ids;
            assert_eq!(ids.get(answer.ack.unwrap().0 as usize), Some(&answer.id));
        }
        assert_eq!(world.list(JOURNAL_DIR), [""; 0]);
    }
}

fn journal(files_max: usize) -> JournalConfig {
    JournalConfig { files_max, file_bytes: 64 << 10, ..tiny_journal(0) }
}

#[test]
fn an_idle_journal_has_no_record() {
    let mut load = Load::start(1, journal(4));
    assert!((0..60).all(|_| load.round()) && !load.journaled().is_empty());
    load.idle(BOUND_MS);
    assert_eq!(load.journaled(), BTreeSet::new());
    let erased_bytes = load.server.counters().journal_erased_bytes;
    load.idle(BOUND_MS);
    assert_eq!(load.server.counters().journal_erased_bytes, erased_bytes);
}

/// Light traffic reuses the files of a burst, but never reaches their ends.
#[test]
fn no_record_stays_for_longer_than_the_bound_whatever_traffic_follows() {
    for seed in seeds(0..6) {
        let mut prng = Prng::new(seed);
        let mut load = Load::start(seed, journal([2, 4, 16][seed as usize % 3]));
        for _ in 0..3 {
            assert!((0..prng.below(200)).all(|_| load.round()));
            let (pause_ms, end) = (TICK_MS << prng.below(6), Micros::from_ms(2 * BOUND_MS));
            let end = load.world.now().plus(end);
            while load.world.now() < end {
                assert!(load.round());
                load.idle(pause_ms);
                load.assert_none_is_overdue();
            }
        }
        assert!(load.server.counters().journal_erased_bytes > 0);
        load.assert_none_is_lost();
    }
}

/// With one file and no space for another, every checkpoint finds that file in use again.
#[test]
fn a_file_that_has_no_successor_is_erased_too() {
    let mut load = Load::start(1, JournalConfig { file_bytes: 16 << 20, ..journal(4) });
    assert!(load.round());
    load.world.faults(|faults| faults.space_bytes = Some(512 << 20));
    for _ in 0..2 * BOUND_MS / TICK_MS {
        assert!(load.round());
        load.idle(TICK_MS);
    }
    load.assert_none_is_overdue();
}

#[test]
fn a_busy_journal_overwrites_itself() {
    let mut load = Load::start(1, journal(16));
    // The burst leaves more files than the steady load needs.
    assert!((0..400).all(|_| load.round()));
    let mut run = |ms| {
        for _ in 0..ms / TICK_MS {
            assert!(load.round() && load.round());
            load.idle(TICK_MS);
        }
        load.server.counters()
    };
    let (before, after) = (run(2 * BOUND_MS), run(3 * BOUND_MS));
    let written = after.journal_bytes - before.journal_bytes;
    let erased = after.journal_erased_bytes - before.journal_erased_bytes;
    assert!(erased < written / 20, "{erased} bytes erased for {written} written");
    assert_eq!(after.journal_fallbacks, before.journal_fallbacks);
}

/// Appends resume at each moment around the erasure, whose slow writes they would overtake.
#[test]
fn no_power_cut_loses_a_record_that_follows_an_erasure() {
    for seed in seeds(0..100) {
        let (mut load, mut prng) = (Load::start(seed, journal(2)), Prng::new(seed));
        load.fill_and_retire();
        load.world.faults(|faults| faults.write_us = prng.below(4) * 1000);
        load.world.advance(Micros::from_ms(100));
        load.world.cut_after(prng.below(60));
        let _ =
            (0..prng.below(8)).all(|_| load.server.step().is_ok()) && (0..12).all(|_| load.round());
        load.assert_none_is_lost();
    }
}

#[test]
fn a_file_that_cannot_be_erased_is_removed() {
    let mut load = Load::start(1, journal(4));
    load.fill_and_retire();
    load.world.faults(|faults| faults.fail_write(".journal", 1, Errno::EIO));
    let (_, lines) = warnings(|| load.idle(BOUND_MS));
    assert!(lines.iter().any(|line| line.contains("has failed")), "{lines:?}");
    assert!(load.journaled().is_empty() && load.round());
    load.assert_none_is_lost();
}
