//! The command `hotcold` measures what a cold read costs, which other work it slows down, and how
//! long catching up takes. Cold records come from the disk, hot ones from the page cache, and
//! with `--remote` a third kind from an object store.

mod remote;
mod report;

use clap::Args;

use super::flags::ExperimentArgs;
use super::{CommandOutput, Experiment, run_experiment, schedule};
use crate::harness::workload::{Case, Workload};
use crate::load::bucket::BucketSpec;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use remote::BucketArgs;
use report::HotColdResults;

pub const QUESTION: &str = "What does a cold read cost, what else does it slow down, and how long \
                            does catching up take?";

/// Each row's name and workload. The background reader is rate-limited, like one that processes its
/// records, so it does not saturate the machine. `LOG` and `BEHIND` stand for the sizes in
/// [`Rows`].
const ROWS: [(&str, &str); 8] = [
    ("hot", "fetch --log LOG --connections 1"),
    ("cold", "fetch --cold --log LOG --connections 1"),
    ("cold, dontcache", "fetch --cold --log LOG --connections 1 --flags=--cold-reads=dontcache"),
    ("live", "endtoend --rate 10000 --batch 10"),
    (
        "live, cold reader",
        "endtoend --rate 10000 --batch 10 --beside cold-reader --pace 400MiB --log LOG",
    ),
    (
        "live, dontcache",
        "endtoend --rate 10000 --batch 10 --beside cold-reader --pace 400MiB --log LOG \
         --flags=--cold-reads=dontcache",
    ),
    ("behind, hot", "endtoend --rate 10000 --batch 10 --behind BEHIND --log LOG"),
    ("behind, cold", "endtoend --rate 10000 --batch 10 --behind BEHIND --log LOG --cold"),
];
/// Number of trials for a row that is in no open comparison.
const FEW: u32 = 3;
/// The default budget with `--remote`, which more than doubles the rows.
const REMOTE_BUDGET_S: f64 = 120.0;

#[derive(Args)]
pub struct HotColdArgs {
    #[command(flatten)]
    pub bucket: BucketArgs,
    #[command(flatten)]
    pub set: ExperimentArgs,
}

struct Rows {
    cases: Vec<Case>,
    has_remote: bool,
    log_mib: u64,
    /// The consumer's lag when it begins to catch up.
    behind_mib: u64,
}

impl Rows {
    fn new(smoke: bool, bucket: Option<&BucketSpec>) -> Self {
        let (log_mib, behind_mib) = if smoke { (8, 4) } else { (512, 256) };
        let cases = ROWS.map(|(name, words)| {
            let words = words.replace("LOG", &format!("{log_mib}MiB"));
            let words = words.replace("BEHIND", &format!("{behind_mib}MiB"));
            let workload = Workload::parse(words.split_whitespace().map(String::from));
            Case::new(name, workload.expect("rows of our own"))
        });
        let mut rows =
            Self { cases: cases.into(), has_remote: bucket.is_some(), log_mib, behind_mib };
        let models = (&rows.of("hot").workload, &rows.of("live, cold reader").workload);
        if let (Some(bucket), (Workload::Fetch(hot), Workload::Endtoend(live))) = (bucket, models) {
            let more = remote::cases(bucket, hot, live, behind_mib << 20);
            rows.cases.extend(more);
        }
        rows
    }

    fn of(&self, name: &str) -> &Case {
        let found = self.cases.iter().find(|case| case.name == name);
        found.expect("rows are asked for by names of our own")
    }
}

pub fn main(set: &ExperimentArgs, bucket: &BucketArgs) -> Result<(), String> {
    let rows = Rows::new(set.common.smoke, bucket.checked()?.as_ref());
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
    let planned = |case: &Case| PlannedCase::new(case.clone(), span, FEW);
    let pair = |case: &str, against: &str, metric| {
        (rows.of(case).clone(), rows.of(against).clone(), metric)
    };
    let mut pairs = vec![
        pair("cold", "hot", Metric::Throughput),
        pair("live, cold reader", "live", Metric::P99),
        pair("behind, cold", "behind, hot", Metric::CatchingUp),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_can_be_measured_and_found() {
        for smoke in [false, true] {
            let rows = Rows::new(smoke, None);
            assert!(ROWS.iter().all(|(name, _)| rows.of(name).name == *name));
        }
    }
}
