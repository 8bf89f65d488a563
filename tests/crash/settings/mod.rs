//! A model test of topic settings that change at any time: between appends, in the middle of a pass
//! of the cleaner, and just before a restart, a kill or a power cut.
//!
//! The control thread, a shard and the cleaner are the real ones, on the simulated machine
//! (`process`). `model` says which records must still be there, and `values` has the settings to
//! choose from. `tiering` adds an object store. `RINGLOG_SEED=n` replays one seed, and
//! `RINGLOG_SEEDS=n` runs n of them.

mod model;
mod ordering;
pub mod process;
mod tiering;
pub mod values;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::time::Duration;

use ringlog::internals::simulation::SimulatedBucket;
use ringlog::tools::findings::{Finding, FindingKind, Reporter};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::{BatchBuilder, NewHeader};
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::io::sim::{Prng, World};
use ringlog_wire::types::{AckLevel, Micros};

use crate::support::log_capture::warnings;
use crate::support::seeds::env_number;
use crate::support::simulated::{Crashed, DATA_DIR};
use model::{Model, Record};
use process::{LOG_DIR, Process};

/// Processes that one seed starts and stops.
const PROCESSES: usize = 8;
/// Random actions of one process.
const ACTIONS_MAX: u64 = 60;
/// Different keys. There are few, so that most records get outdated.
const KEYS: u64 = 6;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Stop {
    Clean,
    Kill,
    PowerCut,
}

/// Counts of the situations that the test exists for.
#[derive(Debug, Default)]
struct Coverage {
    alterations_in_a_pass: u32,
    crashes_in_a_pass: u32,
    /// Starts of a log with offset gaps whose topic is not compacted any more.
    starts_once_compacted: u32,
    starts_with_evicted: u32,
    alterations_with_evicted: u32,
}

struct Simulation<'a> {
    world: World,
    prng: Prng,
    model: Model,
    bucket: Option<SimulatedBucket>,
    coverage: &'a mut Coverage,
}

impl Simulation<'_> {
    fn new(seed: u64, has_store: bool, coverage: &mut Coverage) -> Simulation<'_> {
        let (world, prng) = (World::new(seed), Prng::new(seed ^ 0x5e77));
        let (model, bucket) = (Model::default(), has_store.then(SimulatedBucket::default));
        Process::create_topic(&world, bucket.clone());
        Simulation { world, prng, model, bucket, coverage }
    }

    /// Starts a process on the files that are there, and checks what it serves.
    fn start(&mut self, last_stop: Stop) -> Process {
        let (process, lines) = warnings(|| Process::start_with(&self.world, self.bucket.clone()));
        let mut process = process.expect("no crash is planned");
        let is_expected = |line: &&String| {
            let is_repair = line.contains(" cut ") || line.contains("finished a compaction");
            // A power cut may take all unflushed records, also those below the log start offset.
            let is_emptied = last_stop == Stop::PowerCut && line.contains("ended before its start");
            line.contains("topic \"t\": ") || is_emptied || (is_repair && last_stop != Stop::Clean)
        };
        let alarms: Vec<_> = lines.iter().filter(|line| !is_expected(line)).collect();
        assert!(alarms.is_empty(), "false alarms after {last_stop:?}: {alarms:#?}");
        process.note_evictions(&mut self.model);
        self.model.set_settings(process.settings(), self.now_ms());
        let read = process.read_all(&mut self.model).unwrap();
        self.model.recover(&read, last_stop == Stop::PowerCut);
        self.model.check(&read, self.now_ms());
        let has_gaps = (read.records.len() as i64) < read.end - read.start;
        self.coverage.starts_once_compacted += u32::from(has_gaps && !self.model.is_compacted());
        self.coverage.starts_with_evicted += u32::from(has_evicted(&mut process));
        process
    }

    fn now_ms(&self) -> i64 {
        self.world.wall_ms()
    }

    /// Does random work, and then stops the process in a random way.
    fn run(&mut self, mut process: Process) -> Stop {
        let stop = [Stop::Clean, Stop::Kill, Stop::PowerCut][self.prng.below(3) as usize];
        let actions = 1 + self.prng.below(ACTIONS_MAX);
        let crash_at = (stop != Stop::Clean).then(|| self.prng.below(actions));
        for action in 0..actions {
            let mut is_cleaners_turn = self.prng.below(6) == 0;
            if crash_at == Some(action) {
                self.world.cut_after(self.prng.below(80));
                is_cleaners_turn = self.prng.below(3) > 0;
            }
            let done = if is_cleaners_turn {
                self.run_cleaner(&mut process)
            } else {
                self.act(&mut process)
            };
            if done.is_err() {
                break;
            }
        }
        if stop == Stop::Clean {
            process.stop(&mut self.model);
        }
        if stop == Stop::PowerCut {
            self.world.power_cut();
        } else {
            self.world.kill();
            verify(&self.world, stop);
        }
        stop
    }

    /// Performs one random client action, or advances the clock.
    fn act(&mut self, process: &mut Process) -> Result<(), Crashed> {
        if self.bucket.is_some() && self.prng.below(2) == 0 {
            (0..=self.prng.below(2)).try_for_each(|_| self.upload(process))?;
        }
        let model = &mut self.model;
        match self.prng.below(24) {
            0..=3 => self.alter(process),
            4 | 5 => process.roll(model),
            6..=8 => process.sleep(model, Micros(1000 * self.prng.below(300))),
            9 if self.prng.below(3) == 0 => process.checkpoint(model),
            10 if self.prng.below(4) == 0 => {
                let before = self.prng.below(1 + model.end() as u64);
                process.delete_records(model, before as i64)
            }
            11 => {
                process.drain(model)?;
                let read = process.read_all(model)?;
                self.model.check(&read, self.now_ms());
                Ok(())
            }
            _ => (0..=self.prng.below(4)).try_for_each(|_| self.append(process)),
        }
    }

    fn alter(&mut self, process: &mut Process) -> Result<(), Crashed> {
        let choose = if self.bucket.is_some() {
            values::random_tiering_changes
        } else {
            values::random_changes
        };
        self.coverage.alterations_with_evicted += u32::from(has_evicted(process));
        process.alter(&mut self.model, &choose(&mut self.prng))
    }

    /// Gives the uploader the time of a survey.
    fn upload(&mut self, process: &mut Process) -> Result<(), Crashed> {
        process.sleep(&mut self.model, Micros::from_ms(5))
    }

    fn append(&mut self, process: &mut Process) -> Result<(), Crashed> {
        let (time_ms, prng) = (self.now_ms(), &mut self.prng);
        let (mut builder, mut records) = (BatchBuilder::new(), Vec::new());
        for _ in 0..=prng.below(4) {
            let key = (prng.below(20) > 0).then(|| prng.below(KEYS) as u8);
            let value = (prng.below(6) > 0).then(|| vec![b'v'; prng.below(120) as usize]);
            let id = self.model.next_id();
            let header: NewHeader<'_> = (b"id", Some(&id.to_be_bytes()));
            builder.append(
                key.as_ref().map(std::slice::from_ref),
                value.as_deref(),
                &[header],
                time_ms,
            );
            records.push(Record { id, key, value_len: value.map(|value| value.len()), time_ms });
        }
        let codec = [Codec::None, Codec::None, Codec::Lz4, Codec::Snappy][prng.below(4) as usize];
        let level = if prng.below(8) == 0 { AckLevel::Durable } else { AckLevel::Policy };
        process.append(&mut self.model, builder.finish(codec, None).unwrap(), level, records)
    }

    /// Runs one round of the cleaner. Whenever it waits or has copied a batch, the other threads
    /// run, and occasionally a client acts.
    fn run_cleaner(&mut self, process: &mut Process) -> Result<(), Crashed> {
        let cleaner = process.server.cleaner();
        self.model.begin_round(self.now_ms());
        let mut was_copying = false;
        let mut others = |pause: Duration| {
            let is_copying = process.has_new_segments();
            let mut done = process.sleep(&mut self.model, Micros(pause.as_micros() as u64));
            if done.is_ok() && is_copying && self.prng.below(25) == 0 {
                self.coverage.alterations_in_a_pass += 1;
                done = self.alter(process);
            } else if done.is_ok() && self.prng.below(12) == 0 {
                done = self.act(process);
            }
            was_copying = is_copying;
            done.is_err()
        };
        let (_, lines) = warnings(|| cleaner(&mut others));
        if self.world.stopped() {
            self.coverage.crashes_in_a_pass += u32::from(was_copying);
            return Err(Crashed);
        }
        let failures: Vec<_> = lines.iter().filter(|line| line.contains("not compacted")).collect();
        assert!(failures.is_empty(), "{failures:#?}");
        process.sleep(&mut self.model, Micros(0))
    }
}

fn has_evicted(process: &mut Process) -> bool {
    process.with_log(|log| !log.remote_segments().is_empty())
}

#[derive(Default)]
struct Findings(Vec<Finding>);

impl Reporter for Findings {
    fn finding(&mut self, finding: Finding) {
        self.0.push(finding);
    }

    fn note(&mut self, _: &Path, _: String) {}

    fn progress(&mut self, _: u64) {}
}

/// Runs `ringlog verify` on a copy of the data directory. After a kill it may report only the
/// interrupted write or segment swap.
fn verify(world: &World, stop: Stop) {
    fn copy(world: &World, from: &Path, to: &Path) {
        for name in world.list(from) {
            match world.read_file(from.join(&name)) {
                Some(bytes) => std::fs::write(to.join(&name), bytes).unwrap(),
                None => {
                    std::fs::create_dir(to.join(&name)).unwrap();
                    copy(world, &from.join(&name), &to.join(&name));
                }
            }
        }
    }
    let (dir, mut findings) = (tempfile::tempdir().unwrap(), Findings::default());
    copy(world, Path::new(DATA_DIR), dir.path());
    ringlog::tools::verify::run(dir.path(), &mut findings).unwrap();
    if stop == Stop::Kill {
        if findings.0.iter().any(|finding| {
            matches!(finding.kind, FindingKind::Unfinished | FindingKind::Unreplayed)
        }) {
            return;
        }
        findings.0.retain(|finding| finding.kind != FindingKind::TornTail);
    }
    let files = world.list(Path::new(DATA_DIR).join("t-0"));
    assert!(findings.0.is_empty(), "false alarms after {stop:?}: {:?} in {files:?}", findings.0);
}

fn simulate(seed: u64, has_store: bool, coverage: &mut Coverage) {
    let mut simulation = Simulation::new(seed, has_store, coverage);
    let mut stop = Stop::Clean;
    for _ in 0..PROCESSES {
        let process = simulation.start(stop);
        stop = simulation.run(process);
    }
    simulation.start(stop);
}

/// Simulates `seeds` seeds, or those that the environment names. Returns their number and their
/// coverage, unless it names a single one.
fn sweep(has_store: bool, seeds: u64) -> Option<(u64, Coverage)> {
    let mut coverage = Coverage::default();
    let (first, count) = match (env_number("RINGLOG_SEED"), env_number("RINGLOG_SEEDS")) {
        (Some(seed), None) => {
            simulate(seed, has_store, &mut coverage);
            return None;
        }
        (first, count) => (first.unwrap_or(0), count.unwrap_or(seeds)),
    };
    let fails = |seed: &u64| {
        catch_unwind(AssertUnwindSafe(|| simulate(*seed, has_store, &mut coverage))).is_err()
    };
    let failed: Vec<u64> = (first..first + count).filter(fails).collect();
    assert_eq!(failed, [0; 0], "these seeds fail");
    println!("{coverage:?}");
    Some((count, coverage))
}

#[test]
fn no_change_of_settings_loses_a_record_that_had_to_stay() {
    let Some((count, coverage)) = sweep(false, 40) else { return };
    let Coverage { alterations_in_a_pass, crashes_in_a_pass, starts_once_compacted, .. } = coverage;
    let rarest = alterations_in_a_pass.min(crashes_in_a_pass).min(starts_once_compacted);
    assert!(u64::from(rarest) >= count / 8, "these runs test little");
}

/// The process is killed after each step of a pass, until that is between the removal of an old
/// segment's indexes and that of its log.
#[test]
fn a_half_removed_segment_of_an_interrupted_pass_raises_no_alarm() {
    let coverage = &mut Coverage::default();
    for steps in 1.. {
        let mut simulation = Simulation::new(0, false, coverage);
        let (mut process, world) = (simulation.start(Stop::Clean), simulation.world.clone());
        (0..3).for_each(|_| simulation.append(&mut process).unwrap());
        process.roll(&mut simulation.model).unwrap();
        // The segment is sealed, and its journal file retired.
        (0..3).for_each(|_| process.sleep(&mut simulation.model, Micros::from_ms(200)).unwrap());
        simulation.model.begin_round(world.wall_ms());
        world.cut_after(steps);
        process.server.cleaner()(&mut |_| process.sleep(&mut simulation.model, Micros(0)).is_err());
        assert!(world.stopped(), "no step leaves a log without its indexes");
        world.kill();
        let has = |kind| world.list(LOG_DIR).contains(&file_name(0, kind));
        let is_half_removed = has(FileKind::Log) && !has(FileKind::OffsetIndex);
        simulation.start(Stop::Kill);
        if is_half_removed {
            break;
        }
    }
}

#[test]
fn the_model_test_alters_every_topic_setting() {
    let world = World::new(0);
    Process::create_topic(&world, None);
    let mut process = Process::start(&world).unwrap();
    let names: Vec<String> = process.settings().into_keys().collect();
    let altered: Vec<&str> = values::VALUES.iter().map(|(name, _)| *name).collect();
    assert_eq!(names, altered, "a new setting needs values, and perhaps a rule in the model");
    for (name, values) in values::VALUES {
        for value in *values {
            assert!(process.try_alter(&[(name, Some(value))]), "{name}={value} is refused");
            assert!(process.try_alter(&[(name, None)]));
        }
    }
}
