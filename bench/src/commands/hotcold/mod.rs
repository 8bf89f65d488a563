//! The command `hotcold` measures what a cold read costs, which other work it slows down, and how
//! long catching up takes. Cold records come from the disk, hot ones from the page cache, and
//! with `--remote` a third kind from an object store.
//!
//! If time and space allow, the cold log is larger than the memory. Readers at rising lags then
//! find where the page cache ends, and no cold trial needs an eviction.

mod lag;
mod remote;
mod replay;
mod report;

use std::process::ExitCode;
use std::time::Duration;

use clap::Args;

use super::bucket::BucketArgs;
use super::flags::ExperimentArgs;
use super::sizing::Hardware;
use super::sweep::Sweep;
use super::{CommandOutput, Experiment, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{
    Case, ConnectionArgs, EndToEndWorkload, Load, Workload, with_default_rate,
};
use crate::load::bucket::BucketSpec;
use crate::metrics::row::TrialRow;
use crate::report::data::Estimate;
use crate::server::target::ServerSpec;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::search::{SEARCH_BLOCK, Search};
use crate::units::{parse_log, parse_ms};
use report::HotColdResults;

pub const QUESTION: &str = "How fast may a consumer replay old records, and what does that cost?";
/// The default of `--p99` in milliseconds.
const P99_MS: f64 = 10.0;

const DONTCACHE: Option<&str> = Some("--cold-reads=dontcache");
/// Each row's name, workload and server flags. [`Rows::cases`] fills in the words in capitals. The
/// cold readers have no rate limit: one that leaves the disk idle for half of the time delays half
/// of the live records, and their p50 then jumps between the two halves.
const ROWS: [(&str, &str, Option<&str>); 9] = [
    ("hot", "FETCH HOT", None),
    ("cold", "FETCH COLD --cold", None),
    ("cold, dontcache", "FETCH ONCE --cold", DONTCACHE),
    ("live", "LIVE", None),
    ("live, hot reader", "LIVE HOT --beside hot-reader", None),
    ("live, cold reader", "LIVE COLD --beside cold-reader", None),
    ("live, dontcache", "LIVE ONCE --beside cold-reader", DONTCACHE),
    ("behind, hot", "LIVE BEHIND", None),
    ("behind, cold", "LIVE BEHIND --cold", None),
];
/// The trials for the cold reader's pace, and for a row that is in no open comparison.
const PACE_TRIALS: u32 = 3;
const TRIALS_MIN: u32 = 6;
const BUDGET_S: f64 = 300.0;
/// A server writes and reads small or compressed batches about so many times more slowly than its
/// drive does, because it checks each of them.
const SLOW_BATCHES: u64 = 10;
const SMALL_BATCH_BYTES: f64 = 4096.0;
const TRIAL_S: f64 = 2.0;
/// `--remote` more than doubles the rows, so longer trials would leave too few blocks for a ratio.
const REMOTE_TRIAL_S: f64 = 1.0;
/// The default backlog with `--remote`. It is uploaded, so it does not grow with the drive's speed.
const REMOTE_BACKLOG_BYTES: u64 = 256 << 20;

#[derive(Args)]
#[command(mut_arg("rate", with_default_rate))]
pub struct HotColdArgs {
    /// The longest p99 that you accept for the live producers beside a replay [default: 10ms]
    #[arg(long, value_parser = parse_ms, value_name = "TIME")]
    p99: Option<f64>,
    /// Exit with code 3 if no replay that catches up keeps that p99
    #[arg(long)]
    check: bool,
    /// Size of the log, which each trial then reads whole; a consumer that catches up has missed
    /// half of it [default: more than the memory, if time and space allow]
    #[arg(long, value_parser = parse_log, value_name = "BYTES")]
    log: Option<u64>,
    /// Number of consumers that share the partitions; also the default of --partitions [default: 1]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    readers: Option<u32>,
    /// Flags for the ringlog server that is started, such as "--io direct"
    #[arg(long, allow_hyphen_values = true)]
    flags: Option<String>,
    #[command(flatten)]
    load: Load,
    #[command(flatten)]
    bucket: BucketArgs,
    #[command(flatten)]
    set: ExperimentArgs,
}

impl HotColdArgs {
    pub fn of(load: &Load, set: &ExperimentArgs) -> Self {
        let (p99, check, log, readers, flags, bucket) = Default::default();
        Self {
            p99,
            check,
            log,
            readers,
            flags,
            load: load.or_default_rate(),
            bucket,
            set: set.clone(),
        }
    }
}

#[derive(Clone)]
pub(super) struct Rows {
    bucket: Option<BucketSpec>,
    readers: u32,
    /// The live records. The old ones are of the same kind.
    load: Load,
    limit_ms: f64,
    /// The size of all logs, unless they follow from the hardware.
    log: Option<u64>,
    flags: Option<String>,
    span: TrialSpan,
    /// The time of the run; `None` if its rounds decide that.
    budget_s: Option<f64>,
}

impl Rows {
    pub(super) fn new(reads: &HotColdArgs) -> Result<Self, String> {
        let (set, load, limit_ms) = (&reads.set, reads.load.clone(), reads.p99.unwrap_or(P99_MS));
        let (readers, bucket) = (reads.readers.unwrap_or(1), reads.bucket.checked()?);
        let partitions = load.partitions;
        if readers > partitions {
            return Err(format!(
                "--readers {readers}: each needs a partition, so raise --partitions"
            ));
        }
        if bucket.is_some() && partitions > 1 {
            return Err("--remote compares one reader of one partition: give --partitions 1".into());
        }
        if bucket.is_some() && reads.flags.is_some() {
            return Err("--remote starts its own servers: leave out --flags".into());
        }
        let log = reads.log.or(set.common.smoke.then_some(8 << 20));
        let trial_s = if bucket.is_some() { REMOTE_TRIAL_S } else { TRIAL_S };
        let span = set.limits.span(set.time.seconds.unwrap_or(trial_s));
        let budget_s = set.time.or_budget(BUDGET_S).budget;
        Ok(Self {
            bucket,
            readers,
            load,
            limit_ms,
            log,
            flags: reads.flags.clone(),
            span,
            budget_s,
        })
    }

    /// `pace` is the cold reader's measured speed in bytes per second. The hot reader beside the
    /// live consumer is held to it, and a backlog takes more than a second at it.
    fn cases(&self, hardware: Hardware, pace: Option<u64>) -> Vec<Case> {
        let (readers, hardware) = (self.readers, self.at_own_speed(hardware));
        let usual = self.log.unwrap_or(hardware.cold_log(readers));
        let [large, cold] = self.logs_by_lag(hardware).unwrap_or([usual; 2]);
        let most = if self.bucket.is_some() { REMOTE_BACKLOG_BYTES } else { hardware.memory };
        let read = pace.map_or(cold, |pace| cold.min((pace / 4 * 5) >> 20 << 20));
        let behind = self.log.map_or(most.min(read), |log| log / 2).max(1 << 20);
        let log =
            |usual| self.log.map_or(format!("--timed --log {usual}"), |it| format!("--log {it}"));
        let paced = pace.map_or(String::new(), |pace| format!(" --pace {pace}"));
        let parts = [
            ("FETCH", "fetch".into()),
            ("LIVE", format!("endtoend --readers {readers}")),
            ("HOT", log(hardware.hot_log(readers))),
            ("COLD", log(large)),
            ("ONCE", log(cold)),
            (
                "BEHIND",
                format!("--log {} --behind {behind}", self.log.unwrap_or(behind.max(8 << 20))),
            ),
            ("hot-reader", format!("hot-reader{paced}")),
        ];
        let mut cases = Vec::from(ROWS.map(|(name, words, own)| {
            let flags: Vec<&str> = self.flags.as_deref().into_iter().chain(own).collect();
            let flags = (!flags.is_empty()).then(|| format!("--flags={}", flags.join(" ")));
            let words = parts.iter().fold(words.into(), |all: String, it| all.replace(it.0, &it.1));
            let mut case = Case::parse(name, &words, flags);
            match &mut case.workload {
                Workload::Fetch(fetch) => {
                    // The readers take the place of the producers, whose batches the log keeps.
                    let own = Load::closed(
                        self.load.log_batch(),
                        ConnectionArgs { connections: readers, ..self.load.shape },
                    );
                    (fetch.load, fetch.as_group) =
                        (Load { partitions: self.load.partitions, is_batched: true, ..own }, true);
                }
                Workload::Endtoend(live) => live.load = self.load.clone(),
                _ => {}
            }
            case
        }));
        let mut more = Vec::new();
        let model = |name| cases.iter().find(|it| it.name == name).map(|it| &it.workload);
        if let (Some(bucket), Some(Workload::Fetch(hot)), Some(Workload::Endtoend(live))) =
            (&self.bucket, model("hot"), model("live, cold reader"))
        {
            more = remote::cases(bucket, hot, live, behind);
        }
        if let (Some(pace), Some(Workload::Endtoend(cold))) = (pace, model("live, cold reader")) {
            more.extend(replay::SHARES.map(|share| {
                let pace = Some(((pace as f64 * share) as u64).max(1));
                let row = EndToEndWorkload { pace, timed: true, ..cold.clone() };
                Case::new(replay::row_name(share), Workload::Endtoend(row))
            }));
        }
        cases.extend(more);
        cases
    }

    /// The hardware with the speeds that it may have for the batches of this load.
    fn at_own_speed(&self, hardware: Hardware) -> Hardware {
        let batch = self.load.log_batch();
        let is_small = f64::from(batch.batch) * batch.mean_bytes() < SMALL_BATCH_BYTES;
        if !is_small && batch.codec == "none" {
            return hardware;
        }
        let threads = self.readers.min(self.load.partitions);
        let write_rate = hardware
            .write_rate
            .min(Hardware { write_rate: u64::MAX, ..hardware }.fill_rate(threads) / SLOW_BATCHES);
        Hardware { write_rate, read_rate: hardware.read_rate / SLOW_BATCHES, ..hardware }
    }

    /// The sizes of a log beyond the memory and of the other cold ones, if the run can write them.
    fn logs_by_lag(&self, hardware: Hardware) -> Option<[u64; 2]> {
        let is_direct =
            self.flags.as_ref().is_some_and(|it| ServerSpec::with_flags(it).is_direct());
        let budget_s =
            self.budget_s.filter(|_| self.log.is_none() && self.bucket.is_none() && !is_direct)?;
        lag::logs(hardware, self.readers, self.load.partitions, budget_s)
    }

    /// Runs the trials that come before the interleaved ones, and plans those.
    fn search(&self, search: &mut Search<'_>, plan: &mut TrialPlan, hardware: Hardware) {
        let Some(cold) = plan.case("live, cold reader").map(|it| it.workload.clone()) else {
            return;
        };
        let mut lags = Vec::new();
        if self.logs_by_lag(self.at_own_speed(hardware)).is_some()
            && search.testbed().limits.log_bytes.is_none()
        {
            search.show_progress(Duration::from_secs_f64(self.budget_s.unwrap_or(BUDGET_S)));
            // These two write their logs first, which would otherwise displace the large one.
            for case in ["cold, dontcache", "hot"].into_iter().filter_map(|name| plan.case(name)) {
                search.hold(case, SEARCH_BLOCK, &self.span);
            }
            // The kernel would keep their pages, which were read often. A failure only lowers the
            // lag.
            search.testbed().device.evict_pages().ok();
            lags = lag::measure(search, &cold, &self.span);
        }
        // The hot reader is the control, so it must be as fast as the cold one. That one's speed
        // can vary tenfold among trials, so every cold reader so far counts.
        let pace_in = |trial| {
            let case = Case::new(format!("pace {trial}"), cold.clone());
            let row =
                search.hold(&case, SEARCH_BLOCK, &self.span).filter(|it| it.row.is_valid())?.row;
            beside_mb_per_s(&row)
        };
        let speeds = (0..PACE_TRIALS).filter_map(pace_in).chain(lag::cold_speeds(&lags));
        let pace = Estimate::median(speeds).map(|it| (it.value * 1e6) as u64);
        *plan = self.plan(hardware, pace.filter(|pace| *pace > 0));
    }

    fn plan(&self, hardware: Hardware, pace: Option<u64>) -> TrialPlan {
        // A backlog is cold only by an eviction, which disturbs the trials after it.
        let planned = |case: Case| PlannedCase {
            is_late: case.name.starts_with("behind"),
            ..PlannedCase::new(case, self.span, TRIALS_MIN)
        };
        let cases = self.cases(hardware, pace).into_iter().map(planned).collect();
        let mut plan = TrialPlan::new(cases, Vec::new());
        plan.compare("cold", "hot", Metric::Throughput);
        plan.compare("live, cold reader", "live", Metric::P99);
        plan.compare("behind, cold", "behind, hot", Metric::CatchingUp);
        plan.compare("live, cold reader", "live", Metric::P50);
        plan.compare("live, cold reader", "live, hot reader", Metric::P50);
        remote::COMPARISONS.iter().for_each(|it| plan.compare(it.row, it.baseline, it.metric));
        // These two get no sentence, because evicting a log can stall the next trial's p99.
        plan.compare("live, remote reader", "live, tiered", Metric::P99);
        plan.compare("live, uploads", "live, tiered", Metric::P99);
        plan
    }
}

/// The speed of the reader beside the live records.
fn beside_mb_per_s(row: &TrialRow) -> Option<f64> {
    Some(row.beside_bytes? as f64 / 1e6 / row.seconds)
}

pub fn main(flags: &HotColdArgs, sweep: &Sweep) -> Result<ExitCode, String> {
    sweep.only(|_| false, "sweep it with `endtoend --beside cold-reader`")?;
    let rows = Rows::new(flags)?;
    run_experiment(define(flags, &rows), &flags.set.common, &flags.set.limits, |run| {
        let results = HotColdResults::new(run, &rows);
        let (report, details, missed) = (results.build(), results.details(), results.missed());
        CommandOutput { report, details, missed, ..CommandOutput::default() }
    })
}

pub(super) fn define(HotColdArgs { set, check, .. }: &HotColdArgs, rows: &Rows) -> Experiment {
    let [sized, paced] = [rows.clone(), rows.clone()];
    Experiment {
        name: "hotcold".into(),
        question: QUESTION.into(),
        guess: "Hot reads cost one copy, cold ones are bound by the disk; a live consumer hardly \
                notices a cold reader beside it."
            .into(),
        plan: rows.plan(Hardware::default(), None),
        replan: Some(Box::new(move |hardware| sized.plan(hardware, None))),
        search: Some(Box::new(move |search, plan, hardware| paced.search(search, plan, hardware))),
        schedule: schedule(&set.time.or_budget(BUDGET_S), &set.common),
        shows_stalls: true,
        is_checked: *check,
        avoids_page_reports: true,
        ..Experiment::default()
    }
}
