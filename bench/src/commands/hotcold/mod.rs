//! The command `hotcold` measures what a cold read costs, which other work it slows down, and how
//! long catching up takes. Cold records come from the disk, hot ones from the page cache, and
//! with `--remote` a third kind from an object store.
//!
//! If time and space allow, the cold log is larger than the memory. Readers at rising lags then
//! find where the page cache ends, and no cold trial needs an eviction.

mod lag;
mod remote;
mod report;

use std::time::Duration;

use clap::Args;

use super::bucket::BucketArgs;
use super::flags::ExperimentArgs;
use super::sizing::Hardware;
use super::{CommandOutput, Experiment, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, Workload};
use crate::load::bucket::BucketSpec;
use crate::metrics::row::TrialRow;
use crate::report::data::Estimate;
use crate::server::target::ServerSpec;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::search::{SEARCH_BLOCK, Search};
use crate::units::parse_log;
use report::HotColdResults;

pub const QUESTION: &str = "What does a cold read cost, what else does it slow down, and how long \
                            does catching up take?";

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
const TRIAL_S: f64 = 2.0;
/// `--remote` more than doubles the rows, so longer trials would leave too few blocks for a ratio.
const REMOTE_TRIAL_S: f64 = 1.0;
/// The default backlog with `--remote`. It is uploaded, so it does not grow with the drive's speed.
const REMOTE_BACKLOG_BYTES: u64 = 256 << 20;

#[derive(Args)]
pub struct HotColdArgs {
    #[command(flatten)]
    pub reads: ReadArgs,
    #[command(flatten)]
    pub set: ExperimentArgs,
}

#[derive(Args, Default)]
pub struct ReadArgs {
    /// Size of the log, which each trial then reads whole; a consumer that catches up has missed
    /// half of it [default: more than the memory, if time and space allow]
    #[arg(long, value_parser = parse_log, value_name = "BYTES")]
    log: Option<u64>,
    /// Number of consumers that share the partitions [default: 1]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    readers: Option<u32>,
    /// Number of partitions of each topic [default: one for each reader, or for each --dir]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    partitions: Option<u32>,
    /// Flags for the ringlog server that is started, such as "--io direct"
    #[arg(long, allow_hyphen_values = true)]
    flags: Option<String>,
    #[command(flatten)]
    bucket: BucketArgs,
}

#[derive(Clone)]
pub(super) struct Rows {
    bucket: Option<BucketSpec>,
    readers: u32,
    partitions: u32,
    /// The size of all logs, unless they follow from the hardware.
    log: Option<u64>,
    flags: Option<String>,
    span: TrialSpan,
    /// The time of the run; `None` if its rounds decide that.
    budget_s: Option<f64>,
}

impl Rows {
    pub(super) fn new(set: &ExperimentArgs, reads: &ReadArgs) -> Result<Self, String> {
        let (readers, bucket) = (reads.readers.unwrap_or(1), reads.bucket.checked()?);
        let dirs = if bucket.is_some() { 1 } else { set.common.dir.len() as u32 };
        let partitions = reads.partitions.unwrap_or(readers.max(dirs));
        if readers > partitions {
            return Err(format!(
                "--readers {readers}: each needs a partition, so raise --partitions"
            ));
        }
        if bucket.is_some() && partitions > 1 {
            return Err(
                "--remote compares one reader of one partition: leave out the others".into()
            );
        }
        if bucket.is_some() && reads.flags.is_some() {
            return Err("--remote starts its own servers: leave out --flags".into());
        }
        let log = reads.log.or(set.common.smoke.then_some(8 << 20));
        let trial_s = if bucket.is_some() { REMOTE_TRIAL_S } else { TRIAL_S };
        let span = set.limits.span(set.time.seconds.unwrap_or(trial_s));
        let budget_s = set.time.or_budget(BUDGET_S).budget;
        Ok(Self { bucket, readers, partitions, log, flags: reads.flags.clone(), span, budget_s })
    }

    /// `pace` is the cold reader's measured speed in bytes per second. The hot reader beside the
    /// live consumer is held to it, and a backlog takes more than a second at it.
    fn cases(&self, hardware: Hardware, pace: Option<u64>) -> Vec<Case> {
        let Self { readers, partitions, .. } = *self;
        let usual = self.log.unwrap_or(hardware.cold_log(readers));
        let [large, cold] = self.logs_by_lag(hardware).unwrap_or([usual; 2]);
        let most = if self.bucket.is_some() { REMOTE_BACKLOG_BYTES } else { hardware.memory };
        let read = pace.map_or(cold, |pace| cold.min((pace / 4 * 5) >> 20 << 20));
        let behind = self.log.map_or(most.min(read), |log| log / 2).max(1 << 20);
        let log =
            |usual| self.log.map_or(format!("--timed --log {usual}"), |it| format!("--log {it}"));
        let live = format!("--rate 10000 --batch 10 --readers {readers} --partitions {partitions}");
        let pace = pace.map_or(String::new(), |pace| format!(" --pace {pace}"));
        let parts = [
            ("FETCH", format!("fetch --connections {readers}")),
            ("LIVE", format!("endtoend {live}")),
            ("HOT", log(hardware.hot_log(readers))),
            ("COLD", log(large)),
            ("ONCE", log(cold)),
            (
                "BEHIND",
                format!("--log {} --behind {behind}", self.log.unwrap_or(behind.max(8 << 20))),
            ),
            ("hot-reader", format!("hot-reader{pace}")),
        ];
        let mut cases = Vec::from(ROWS.map(|(name, words, own)| {
            let flags: Vec<&str> = self.flags.as_deref().into_iter().chain(own).collect();
            let flags = (!flags.is_empty()).then(|| format!("--flags={}", flags.join(" ")));
            let words = parts.iter().fold(words.into(), |all: String, it| all.replace(it.0, &it.1));
            let mut case = Case::parse(name, &words, flags);
            if let Workload::Fetch(fetch) = &mut case.workload {
                (fetch.partitions, fetch.as_group) = (partitions, true);
            }
            case
        }));
        let model = |name| cases.iter().find(|it| it.name == name).map(|it| &it.workload);
        if let (Some(bucket), Some(Workload::Fetch(hot)), Some(Workload::Endtoend(live))) =
            (&self.bucket, model("hot"), model("live, cold reader"))
        {
            cases.extend(remote::cases(bucket, hot, live, behind));
        }
        cases
    }

    /// The sizes of a log beyond the memory and of the other cold ones, if the run can write them.
    fn logs_by_lag(&self, hardware: Hardware) -> Option<[u64; 2]> {
        let is_direct =
            self.flags.as_ref().is_some_and(|it| ServerSpec::with_flags(it).is_direct());
        let budget_s =
            self.budget_s.filter(|_| self.log.is_none() && self.bucket.is_none() && !is_direct)?;
        lag::logs(hardware, self.readers, self.partitions, budget_s)
    }

    /// Runs the trials that come before the interleaved ones, and plans those.
    fn search(&self, search: &mut Search<'_>, plan: &mut TrialPlan, hardware: Hardware) {
        let Some(cold) = plan.case("live, cold reader").map(|it| it.workload.clone()) else {
            return;
        };
        let mut lags = Vec::new();
        if self.logs_by_lag(hardware).is_some() && search.testbed().limits.log_bytes.is_none() {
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

pub fn main(set: &ExperimentArgs, reads: &ReadArgs) -> Result<(), String> {
    let rows = Rows::new(set, reads)?;
    run_experiment(define(set, &rows), &set.common, &set.limits, |run| {
        let results = HotColdResults::new(run, &rows);
        CommandOutput {
            report: results.build(),
            details: results.details(),
            ..CommandOutput::default()
        }
    })
}

pub(super) fn define(set: &ExperimentArgs, rows: &Rows) -> Experiment {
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
        avoids_page_reports: true,
        ..Experiment::default()
    }
}
