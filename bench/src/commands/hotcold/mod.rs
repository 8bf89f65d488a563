//! The command `hotcold` measures what a cold read costs, which other work it slows down, and how
//! long catching up takes. Cold records come from the disk, hot ones from the page cache, and
//! with `--remote` a third kind from an object store.

mod remote;
mod report;

use clap::Args;

use super::bucket::BucketArgs;
use super::flags::ExperimentArgs;
use super::{CommandOutput, Experiment, run_experiment, schedule};
use crate::harness::workload::{Case, FetchWorkload, Workload};
use crate::load::bucket::BucketSpec;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::units::parse_log;
use report::HotColdResults;

pub const QUESTION: &str = "What does a cold read cost, what else does it slow down, and how long \
                            does catching up take?";

/// The background readers have no rate limit. One that leaves the disk idle for half of the time
/// delays half of the live records, and their p50 then jumps between the two halves.
const BESIDE: &str = "LIVE --beside cold-reader";
const DONTCACHE: Option<&str> = Some("--cold-reads=dontcache");
/// Each row's name, workload and server flags. [`Rows::new`] fills in the words in capitals.
const ROWS: [(&str, &str, Option<&str>); 8] = [
    ("hot", "FETCH", None),
    ("cold", "FETCH --cold", None),
    ("cold, dontcache", "FETCH --cold", DONTCACHE),
    ("live", "LIVE", None),
    ("live, cold reader", BESIDE, None),
    ("live, dontcache", BESIDE, DONTCACHE),
    ("behind, hot", "LIVE BEHIND", None),
    ("behind, cold", "LIVE BEHIND --cold", None),
];
/// Number of trials for a row that is in no open comparison.
const FEW: u32 = 3;
/// A live row ends with its cold reader, so on a fast drive its p99 needs more trials.
const FEW_LIVE: u32 = 5;
/// The default budget with `--remote`, which more than doubles the rows.
const REMOTE_BUDGET_S: f64 = 120.0;

#[derive(Args)]
pub struct HotColdArgs {
    #[command(flatten)]
    pub reads: ReadArgs,
    #[command(flatten)]
    pub set: ExperimentArgs,
}

#[derive(Args, Default)]
pub struct ReadArgs {
    /// Size of the log that is read; a consumer that catches up has missed half of it [default:
    /// 512MiB]
    #[arg(long, value_parser = parse_log, value_name = "BYTES")]
    log: Option<u64>,
    /// Number of consumers that share the partitions [default: 1]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    readers: Option<u32>,
    /// Number of partitions of each topic [default: one for each reader]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    partitions: Option<u32>,
    /// Flags for the ringlog server that is started, such as "--io direct"
    #[arg(long, allow_hyphen_values = true)]
    flags: Option<String>,
    #[command(flatten)]
    bucket: BucketArgs,
}

struct Rows {
    cases: Vec<Case>,
    has_remote: bool,
    readers: u32,
    partitions: u32,
    /// The consumers' lag in bytes when they begin to catch up, unless the log is cut to less.
    behind: u64,
}

impl Rows {
    fn new(smoke: bool, reads: &ReadArgs, bucket: Option<&BucketSpec>) -> Self {
        let log = reads.log.unwrap_or(if smoke { 8 << 20 } else { 512 << 20 });
        let (readers, behind) = (reads.readers.unwrap_or(1), log / 2);
        let partitions = reads.partitions.unwrap_or(readers);
        let live = format!(
            "endtoend --rate 10000 --batch 10 --log {log} --readers {readers} \
             --partitions {partitions}"
        );
        let cases = ROWS.map(|(name, words, own)| {
            let flags: Vec<&str> = reads.flags.as_deref().into_iter().chain(own).collect();
            let flags = (!flags.is_empty()).then(|| format!("--flags={}", flags.join(" ")));
            let words =
                words.replace("FETCH", &format!("fetch --log {log} --connections {readers}"));
            let words =
                words.replace("LIVE", &live).replace("BEHIND", &format!("--behind {behind}"));
            let workload = Workload::parse(words.split_whitespace().map(String::from).chain(flags));
            Case::new(
                name,
                match workload.expect("rows of our own") {
                    Workload::Fetch(it) => {
                        Workload::Fetch(FetchWorkload { partitions, as_group: true, ..it })
                    }
                    other => other,
                },
            )
        });
        let has_remote = bucket.is_some();
        let mut rows = Self { cases: cases.into(), has_remote, readers, partitions, behind };
        let models = (&rows.of("hot").workload, &rows.of("live, cold reader").workload);
        if let (Some(bucket), (Workload::Fetch(hot), Workload::Endtoend(live))) = (bucket, models) {
            let more = remote::cases(bucket, hot, live, behind);
            rows.cases.extend(more);
        }
        rows
    }

    fn of(&self, name: &str) -> &Case {
        let found = self.cases.iter().find(|case| case.name == name);
        found.expect("rows are asked for by names of our own")
    }
}

pub fn main(set: &ExperimentArgs, reads: &ReadArgs) -> Result<(), String> {
    let readers = reads.readers.unwrap_or(1);
    let (partitions, bucket) = (reads.partitions.unwrap_or(readers), reads.bucket.checked()?);
    if readers > partitions {
        return Err(format!("--readers {readers}: each needs a partition, so raise --partitions"));
    }
    if bucket.is_some() && partitions > 1 {
        return Err("--remote compares one reader of one partition: leave out the others".into());
    }
    if bucket.is_some() && reads.flags.is_some() {
        return Err("--remote starts its own servers: leave out --flags".into());
    }
    let rows = Rows::new(set.common.smoke, reads, bucket.as_ref());
    let experiment = define(set, &rows);
    run_experiment(experiment, &set.common, &set.limits, |run| {
        let plan = &run.experiment.plan;
        let report = HotColdResults { trials: run.trial_set(), rows: &rows, plan }.build();
        CommandOutput { report, ..CommandOutput::default() }
    })
}

fn define(set: &ExperimentArgs, rows: &Rows) -> Experiment {
    let seconds = set.time.seconds.unwrap_or(0.7);
    let span = set.limits.span(seconds);
    let planned = |case: &Case| {
        let trials = if case.name == "live, dontcache" { FEW_LIVE } else { FEW };
        PlannedCase::new(case.clone(), span, trials)
    };
    let pair = |case: &str, against: &str, metric| {
        (rows.of(case).clone(), rows.of(against).clone(), metric)
    };
    let mut pairs = vec![
        pair("cold", "hot", Metric::Throughput),
        pair("live, cold reader", "live", Metric::P99),
        pair("behind, cold", "behind, hot", Metric::CatchingUp),
        pair("live, cold reader", "live", Metric::P50),
    ];
    let mut time = set.time.clone();
    if rows.has_remote {
        pairs.extend(remote::COMPARISONS.map(|it| pair(it.row, it.baseline, it.metric)));
        time.budget = time.budget.or(time.rounds.is_none().then_some(REMOTE_BUDGET_S));
    }
    Experiment {
        name: "hotcold".into(),
        question: QUESTION.into(),
        guess: "Hot reads cost one copy, cold ones are bound by the disk; a live consumer hardly \
                notices a cold reader beside it."
            .into(),
        plan: TrialPlan::new(rows.cases.iter().map(planned).collect(), pairs),
        schedule: schedule(&time, &set.common),
        ..Experiment::default()
    }
}
