//! The command `hotcold` measures what a cold read costs, which other work it slows down, and how
//! long catching up takes. Cold records come from the disk, hot ones from the page cache, and
//! with `--remote` a third kind from an object store.

mod remote;
mod report;

use clap::Args;

use super::bucket::BucketArgs;
use super::flags::ExperimentArgs;
use super::sizing::Hardware;
use super::{CommandOutput, Experiment, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, Workload};
use crate::load::bucket::BucketSpec;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::units::parse_log;
use report::HotColdResults;

pub const QUESTION: &str = "What does a cold read cost, what else does it slow down, and how long \
                            does catching up take?";

/// The background readers have no rate limit. One that leaves the disk idle for half of the time
/// delays half of the live records, and their p50 then jumps between the two halves.
const BESIDE: &str = "LIVE COLD --beside cold-reader";
const DONTCACHE: Option<&str> = Some("--cold-reads=dontcache");
/// Each row's name, workload and server flags. [`Rows::cases`] fills in the words in capitals.
const ROWS: [(&str, &str, Option<&str>); 9] = [
    ("hot", "FETCH HOT", None),
    ("cold", "FETCH COLD --cold", None),
    ("cold, dontcache", "FETCH COLD --cold", DONTCACHE),
    ("live", "LIVE", None),
    ("live, hot reader", "LIVE HOT --beside hot-reader", None),
    ("live, cold reader", BESIDE, None),
    ("live, dontcache", BESIDE, DONTCACHE),
    ("behind, hot", "LIVE BEHIND", None),
    ("behind, cold", "LIVE BEHIND --cold", None),
];
/// Number of trials for the cold reader's pace, and for a row that is in no open comparison.
const TRIALS_MIN: u32 = 3;
/// The default budgets. `--remote` more than doubles the rows.
const BUDGET_S: f64 = 90.0;
const REMOTE_BUDGET_S: f64 = 300.0;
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
    /// half of it [default: more than a second of cold reading for both]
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
        let span = set.limits.span(set.time.seconds.unwrap_or(1.0));
        Ok(Self { bucket, readers, partitions, log, flags: reads.flags.clone(), span })
    }

    /// `pace` is the cold reader's measured speed in bytes per second. The hot reader beside the
    /// live consumer is held to it, and a backlog takes more than a second at it.
    fn cases(&self, hardware: Hardware, pace: Option<u64>) -> Vec<Case> {
        let Self { readers, partitions, .. } = *self;
        let cold = self.log.unwrap_or(hardware.cold_log(readers));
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
            ("COLD", log(cold)),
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

    fn plan(&self, hardware: Hardware, pace: Option<u64>) -> TrialPlan {
        let planned = |case| PlannedCase::new(case, self.span, TRIALS_MIN);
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

pub fn main(set: &ExperimentArgs, reads: &ReadArgs) -> Result<(), String> {
    let rows = Rows::new(set, reads)?;
    run_experiment(define(set, &rows), &set.common, &set.limits, |run| {
        let report = HotColdResults { run, trials: run.trial_set(), rows: &rows }.build();
        CommandOutput { report, ..CommandOutput::default() }
    })
}

pub(super) fn define(set: &ExperimentArgs, rows: &Rows) -> Experiment {
    let budget_s = if rows.bucket.is_some() { REMOTE_BUDGET_S } else { BUDGET_S };
    let [sized, paced] = [rows.clone(), rows.clone()];
    Experiment {
        name: "hotcold".into(),
        question: QUESTION.into(),
        guess: "Hot reads cost one copy, cold ones are bound by the disk; a live consumer hardly \
                notices a cold reader beside it."
            .into(),
        plan: rows.plan(Hardware::default(), None),
        replan: Some(Box::new(move |hardware| sized.plan(hardware, None))),
        // The hot reader is the control, so it must be as fast as the cold one. A disturbance can
        // only slow a trial down, so the best one counts.
        search: Some(Box::new(move |search, plan, hardware| {
            let mut pace_in = |trial| {
                let cold = plan.case("live, cold reader")?.workload.clone();
                let row = search.trial(&Case::new(format!("pace {trial}"), cold), &paced.span)?.row;
                Some((row.beside_bytes? as f64 / row.seconds) as u64)
            };
            let pace = (0..TRIALS_MIN).filter_map(&mut pace_in).max();
            *plan = paced.plan(hardware, pace.filter(|pace| *pace > 0));
        })),
        schedule: schedule(&set.time.or_budget(budget_s), &set.common),
        ..Experiment::default()
    }
}
