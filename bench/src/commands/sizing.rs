//! Sizes a run by time. Its logs and its limits follow from the measured speed of its drives.

use super::Experiment;
use crate::harness::testbed::{RunLimits, Testbed, TrialSpan};
use crate::harness::workload::{Case, Workload};
use crate::machine::memory::available_bytes;
use crate::machine::placement::{SHARDS_MAX, default_shards};
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::search::{SIZING, Search};

const SIZING_S: f64 = 0.4;
/// The flags of the ceiling that shows the drives' write bandwidth.
pub const LARGE_WRITES: &str =
    "--of append-dsync --record 65536 --batch 16 --connections 1 --window 16";
/// The default of `--max-write` is at least this.
const WRITES_USUAL: u64 = 16 << 30;
/// The same with `--rounds`, which may take much longer.
pub const WRITES_IN_ROUNDS: u64 = 64 << 30;
/// The default of `--max-write` lets a run write at full speed for at most this long.
pub const FULL_SPEED_MAX_S: f64 = 3600.0;
/// Most blocks that are expected in a run with a budget.
const BLOCKS_EXPECTED: f64 = 12.0;
/// The logs that are written for reading may take this share of `--max-write` and of the space,
/// or less if closed loops need bytes too.
const LOGS_SHARE: f64 = 0.6;
const LOGS_SHARE_BESIDE_APPENDS: f64 = 0.25;
/// Without closed loops, the logs may take this share of the space.
pub const LOGS_SHARE_ALONE: f64 = 0.9;
/// The bytes per second that a shard usually moves, and that no thread exceeds.
const SHARD_RATE: u64 = 1_000_000_000;
const THREAD_RATE_MAX: u64 = 8_000_000_000;
const JOBS_PER_DRIVE: u32 = 4;
const JOB_FILE_BYTES: u64 = 256 << 20;
const LOG_BYTES_MIN: u64 = 256 << 20;
const MIB: u64 = 1 << 20;

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Hardware {
    /// Bytes per second of all drives together; 0 if they were not measured.
    pub write_rate: u64,
    pub read_rate: u64,
    pub cpus: u32,
    /// The most shards that a server gets.
    pub shards: u32,
    pub dirs: u32,
    pub drives: u32,
    /// The bytes that the run may use on the drives, and in the page cache.
    pub space: u64,
    pub memory: u64,
    pub is_smoke: bool,
}

impl Hardware {
    pub fn of(testbed: &Testbed, shards: Option<u32>, is_smoke: bool) -> Self {
        let (topology, device) = (&testbed.topology, &testbed.device);
        Self {
            cpus: topology.quota.unwrap_or(topology.cpus.len()) as u32,
            shards: shards.unwrap_or(default_shards(topology) as u32),
            dirs: device.dirs.len() as u32,
            drives: device.drives.len() as u32,
            space: testbed.space,
            memory: available_bytes().map_or(u64::MAX, |bytes| bytes / 2),
            is_smoke,
            ..Self::default()
        }
    }

    /// Measures the drives, unless the run cannot reach its write limit or need not know them.
    pub fn measure(&mut self, search: &mut Search<'_>, experiment: &Experiment, is_limited: bool) {
        let own = experiment.plan.cases.iter().map(|planned| &planned.case.workload);
        let mut own = own.filter(|it| it.target().is_none_or(|target| target.is_managed()));
        let most = (u64::from(self.shards) * THREAD_RATE_MAX) as f64 * writing_s(experiment) / 2.0;
        let is_needed = own.any(|it| match it.mixed() {
            Some(_) => it.rate().is_none(),
            None => it.is_closed_append() && most > usual_writes(experiment) as f64,
        });
        let is_sized = experiment.replan.is_some() || experiment.is_stepped;
        if self.is_smoke || (is_limited || !is_needed) && !is_sized {
            return;
        }
        let bytes_max = search.testbed().bytes_left().min(self.space) / 16;
        let (span, jobs) = (TrialSpan { seconds: SIZING_S, bytes_max, warm_up: 0.0 }, self.jobs());
        let log = (JOB_FILE_BYTES * u64::from(jobs)).min(bytes_max).max(16 * MIB);
        let mut rate = |words: &str| {
            let case = Case::parse(SIZING, &format!("ceiling --threads {jobs} {words}"), None);
            search.trial(&case, &span).map_or(0, |trial| trial.row.rate() as u64)
        };
        self.write_rate = rate(LARGE_WRITES);
        self.read_rate = rate(&format!("--of read --depth 16 --log {log}"));
    }

    /// How often the drives may store each byte. A volume of several drives may be a mirror.
    pub fn copies(self) -> f64 {
        if self.drives > self.dirs { 2.0 } else { 1.0 }
    }

    /// The jobs of a ceiling over all drives. Each directory has equally many.
    pub fn jobs(self) -> u32 {
        let (dirs, most) = (self.dirs.max(1), self.cpus.min(SHARDS_MAX as u32));
        ((JOBS_PER_DRIVE * self.drives.max(1)).min(most) / dirs).max(1) * dirs
    }

    /// The bytes of the files of so many jobs.
    pub fn job_files(self, jobs: u32) -> u64 {
        u64::from(jobs) * if self.is_smoke { 4 * MIB } else { JOB_FILE_BYTES }
    }

    /// The shards that usually suffice for this many bytes per second.
    pub fn shards_for(self, rate: u64) -> u32 {
        (rate.div_ceil(SHARD_RATE).next_power_of_two() as u32).min(self.shards).max(1)
    }

    /// The bytes per second at which so many threads usually write a log.
    pub fn fill_rate(self, threads: u32) -> u64 {
        self.write_rate.min(u64::from(threads.min(self.shards).max(1)) * SHARD_RATE)
    }

    /// A log that so many threads need more than a second to read from the drives.
    pub fn cold_log(self, threads: u32) -> u64 {
        let rate = self.read_rate.min(u64::from(threads) * THREAD_RATE_MAX);
        if self.is_smoke { 8 * MIB } else { (rate / 5 * 6).max(LOG_BYTES_MIN) / MIB * MIB }
    }

    /// A log that is larger than the CPU caches of so many shards.
    pub fn hot_log(self, shards: u32) -> u64 {
        let bytes = (u64::from(shards) * 64 * MIB).min(self.memory).max(LOG_BYTES_MIN);
        if self.is_smoke { 8 * MIB } else { bytes }
    }
}

fn usual_writes(experiment: &Experiment) -> u64 {
    let is_long = experiment.schedule.budget.is_none() && experiment.schedule.blocks > 1;
    experiment.usual_writes.max(if is_long { WRITES_IN_ROUNDS } else { WRITES_USUAL })
}

fn block_s(plan: &TrialPlan) -> f64 {
    plan.cases.iter().map(|planned| planned.span.seconds).sum()
}

/// The seconds for which a run may write at the measured speed. A budget has pauses. A run without
/// one gets twice its time, because a drive may be faster than it was.
fn writing_s(Experiment { plan, schedule, .. }: &Experiment) -> f64 {
    let timed_s = || 2.0 * (block_s(plan) * f64::from(schedule.blocks)).min(FULL_SPEED_MAX_S);
    schedule.budget.map_or_else(timed_s, |budget| budget.as_secs_f64().min(FULL_SPEED_MAX_S))
}

/// Fits an experiment's plan to the hardware, and returns its limits. `asked` is `--max-write`.
pub fn fit(experiment: &mut Experiment, hardware: Hardware, asked: Option<u64>) -> RunLimits {
    if let Some(replan) = &experiment.replan {
        experiment.plan = replan(hardware);
    }
    let (plan, Hardware { write_rate, space, .. }) = (&experiment.plan, hardware);
    let needed = (write_rate as f64 * writing_s(experiment) * hardware.copies()) as u64;
    // A closed loop ends at its share of the space, but nothing ends an open one.
    let open = plan.cases.iter().filter(|planned| planned.case.workload.rate().is_some());
    let open_s = open.map(|planned| planned.span.seconds).fold(0.0, f64::max);
    // Retention bounds the space of a mixed load. The records of short trials can be deleted.
    let is_mixed = plan.cases.iter().any(|planned| planned.case.workload.mixed().is_some());
    let is_short = write_rate > 0 && write_rate as f64 * open_s <= (space / 2) as f64;
    let is_deleted = is_short && plan.cases.len() > 1 || experiment.is_stepped;
    let logs = log_sizes(plan);
    let total = |bytes_max: u64| logs.iter().map(|log| bytes_max.min(*log)).sum::<u64>();
    let for_logs = (total(needed) as f64 / LOGS_SHARE_BESIDE_APPENDS) as u64;
    let writes = asked.unwrap_or(usual_writes(experiment).max(needed).max(for_logs));
    let writes = if is_mixed || is_deleted { writes } else { writes.min(space) };
    let appends = plan.cases.iter().any(|planned| planned.case.workload.is_closed_append());
    let (of_writes, of_space) = match appends {
        true => (LOGS_SHARE_BESIDE_APPENDS, LOGS_SHARE),
        false => (LOGS_SHARE, LOGS_SHARE_ALONE),
    };
    let share = (writes as f64 * of_writes).min(space as f64 * of_space) as u64;
    // Small logs stay whole, and each step shares out what they leave.
    let raise = |cut: u64, _: &u64| {
        cut + (share - total(cut)) / logs.iter().filter(|log| **log > cut).count().max(1) as u64
    };
    let log_bytes =
        (total(u64::MAX) > share).then(|| (logs.iter().fold(0, raise) / MIB).max(1) * MIB);
    RunLimits {
        writes,
        trial_bytes: if is_deleted { space / 4 } else { u64::MAX },
        trial_bytes_min: if plan.cases.len() > 1 { write_rate / 5 } else { 0 },
        log_bytes,
        logs_total: total(log_bytes.unwrap_or(u64::MAX)),
        is_ample: needed > 0 && writes >= needed,
    }
}

/// The size of each log that the plan writes for reading.
fn log_sizes(plan: &TrialPlan) -> Vec<u64> {
    let mut logs = Vec::new();
    for mut workload in plan.cases.iter().map(|planned| planned.case.workload.clone()) {
        let Some(&mut bytes) = workload.log_bytes_mut() else { continue };
        // Workloads share a log if these properties are equal.
        let own = match &workload {
            Workload::Endtoend(live) if live.behind.is_some() => "appended".to_string(),
            Workload::Restart(_) => "restart".to_string(),
            Workload::Remote(remote) => format!("remote {}", remote.load.appends_to_log()),
            _ => format!("{:?}", workload.load().log_batch()),
        };
        let log =
            (bytes, workload.target().map(|target| target.server()), workload.partitions(), own);
        if !logs.contains(&log) {
            logs.push(log);
        }
    }
    logs.into_iter().map(|log| log.0).collect()
}

/// The bytes that each closed-loop trial may append, of the `left` ones. With an ample limit that
/// only restrains bursts into the page cache, and otherwise all trials must fit.
pub fn trial_share(experiment: &Experiment, limits: RunLimits, left: u64) -> u64 {
    let (plan, schedule) = (&experiment.plan, experiment.schedule);
    let blocks = match schedule.budget {
        Some(_) if schedule.is_sweep => 1,
        Some(budget) => (budget.as_secs_f64() / block_s(plan)).clamp(1.0, BLOCKS_EXPECTED) as u64,
        None => schedule.blocks.into(),
    };
    let most = |planned: &PlannedCase| {
        let blocks = blocks.max(planned.trials_required.min(schedule.blocks).into());
        if plan.asks_about(&planned.case) { blocks } else { blocks.min(planned.trials_min.into()) }
    };
    let closed = plan.cases.iter().filter(|planned| planned.case.workload.is_closed_append());
    let trials = closed.clone().map(most).sum::<u64>().max(1);
    // Half of a scarce limit may go to zero-fill preallocation.
    let parts = if limits.is_ample { trials.min(8) } else { 2 * trials };
    // One block of meaningful trials is worth more than many that are not.
    let least = limits.trial_bytes_min.min(left / closed.count().max(1) as u64);
    (left / parts).max(least).clamp(1, limits.trial_bytes.max(1))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::cli::{BenchCli, Command};
    use crate::commands::{compare, flush, hotcold, quick, run, soak, workloads};

    fn define(line: &str) -> Result<Experiment, String> {
        match BenchCli::parse_from(["bench"].into_iter().chain(line.split(' '))).command {
            Command::Quick(flags) => quick::define(&flags),
            Command::Flush(flags) => Ok(flush::define(&flags)),
            Command::Hotcold(flags) => Ok(hotcold::define(&flags, &hotcold::Rows::new(&flags)?)),
            Command::Compare(flags) => Ok(compare::define(&flags, &flags.both()?)),
            Command::Run(flags) => {
                let file = run::file::ExperimentFile::open(&flags.experiment.unwrap(), &[])?;
                Ok(run::define(&file, &flags.flags.set))
            }
            Command::Soak(flags) => {
                let long = soak::long_run(&flags, 1)?;
                let case = Case::new("soak", Workload::Produce(long.workload.clone()));
                Ok(workloads::define(&[(case, long)], &flags.load.set))
            }
            _ => Err("no question".into()),
        }
    }

    fn machines() -> impl Iterator<Item = Hardware> {
        let drives = [(1, 300_000_000), (1, 7_000_000_000), (4, 28_000_000_000)];
        drives.into_iter().flat_map(|(drives, rate)| {
            [2, 16, 128].map(|cpus| Hardware {
                write_rate: rate,
                read_rate: rate,
                cpus,
                shards: cpus.div_ceil(4),
                dirs: drives,
                drives,
                space: u64::from(drives) * (300 << 30),
                memory: u64::from(cpus) << 31,
                is_smoke: false,
            })
        })
    }

    #[test]
    fn each_question_has_trials_and_cold_logs_of_a_second_on_any_machine() {
        let lines = "quick,quick --json,flush,hotcold,compare a:1 b:2,run tls,run transactions";
        for line in lines.split(',') {
            for hardware in machines() {
                let mut experiment = define(line).unwrap();
                let limits = fit(&mut experiment, hardware, None);
                let share =
                    trial_share(&experiment, limits, limits.writes / 10 * 9 - limits.logs_total);
                assert!(limits.is_ample && limits.log_bytes.is_none(), "{line}: {hardware:?}");
                for PlannedCase { case, span, .. } in &experiment.plan.cases {
                    let what = format!("{line}, {}: {hardware:?}", case.name);
                    let bytes = span.bytes_max.min(share);
                    assert!(span.seconds >= 1.0 && bytes >= hardware.write_rate, "{what}");
                    // A hot log is read again and again, but a backlog must fit into memory.
                    let (cold, readers, most) = match &case.workload {
                        Workload::Fetch(it) if it.cold => {
                            (it.log, it.load.shape.connections, u64::MAX)
                        }
                        Workload::Endtoend(it) if it.cold => match it.behind {
                            Some(behind) => (behind, 1, hardware.memory),
                            None => (it.log, 1, u64::MAX),
                        },
                        _ => continue,
                    };
                    // Each reader needs a CPU, and the drives set the pace of many.
                    let rate = u64::from(readers.min(hardware.cpus / 2)) * THREAD_RATE_MAX;
                    assert!(cold >= hardware.read_rate.min(rate).min(most), "{what}");
                }
            }
        }
    }

    #[test]
    fn a_soak_reaches_its_end_on_any_machine() {
        for (line, seconds) in [("soak", 900), ("soak --batch 250 --duration 30m", 1800)] {
            for (hardware, copies) in machines().flat_map(|it| [(it, 1), (it, 2)]) {
                let mirrored = Hardware { drives: hardware.drives * copies, ..hardware };
                let limits = fit(&mut define(line).unwrap(), mirrored, None);
                let written = hardware.write_rate * seconds * u64::from(copies);
                assert!(limits.writes / 10 * 9 > written, "{mirrored:?}");
            }
        }
    }

    #[test]
    fn the_users_limit_binds_and_a_long_trial_fits_the_space() {
        let hardware = machines().last().unwrap();
        let limits = fit(&mut define("hotcold").unwrap(), hardware, Some(1 << 30));
        assert!(limits.writes == 1 << 30 && limits.logs_total < 1 << 30, "{limits:?}");
        let limits = fit(&mut define("hotcold --seconds 600").unwrap(), hardware, None);
        assert_eq!(limits.writes, hardware.space);
        // The steps of `flush` have retention, so they may write more than the space.
        let limits = fit(&mut define("flush --seconds 600").unwrap(), hardware, None);
        assert!(limits.trial_bytes < hardware.space, "{limits:?}");
        // A small and fast drive is written many times over.
        let limits =
            fit(&mut define("quick").unwrap(), Hardware { space: 8 << 30, ..hardware }, None);
        assert!(limits.is_ample && limits.logs_total + limits.trial_bytes < 8 << 30, "{limits:?}");
    }
}
