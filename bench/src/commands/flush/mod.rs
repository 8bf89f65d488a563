//! The command `flush` finds the flush policy for a load, a p99 limit and an accepted loss on a
//! power cut.
//!
//! [`cases`] lists the trials, and [`search`] adds each policy's highest rate within the limit.
//! [`results`] aggregates the trials, and [`advice`] chooses a policy. [`sentences`], [`table`] and
//! [`charts`] show the results and the advice; they never see a trial.

mod advice;
mod cases;
mod charts;
mod latency;
mod policy;
mod results;
mod search;
mod sentences;
mod table;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::process::ExitCode;
use std::rc::Rc;

use clap::Args;
use serde_json::{Value, json};

use super::bucket::BucketArgs;
use super::flags::{CommonArgs, LimitArgs, TimeArgs};
use super::{CommandOutput, Experiment, RunResults, run_experiment, schedule};
use crate::harness::workload::ConnectionArgs;
use crate::load::bucket::BenchPrefix;
use crate::load::records::RecordSpec;
use crate::report::RunReport;
use crate::server::target::Loss;
use crate::units::{parse_ms, parse_rate};
use advice::{Advice, advise};
use policy::Policy;
use results::FlushResults;
use search::RateSearch;

const LIMITS_NOT_MET: u8 = 3;
const BUDGET_S: f64 = 90.0;

#[derive(Args, Clone, Debug)]
pub struct FlushArgs {
    /// Records per second in your load
    #[arg(long, default_value_t = 10_000.0, value_parser = parse_rate)]
    pub rate: f64,
    /// The longest p99 that you accept, from the moment a record is due until its ack
    #[arg(long, default_value = "10ms", value_parser = parse_ms, value_name = "TIME")]
    pub p99: f64,
    /// The loss of acked records in a power cut that you accept
    #[arg(long, value_enum, default_value_t = Loss::None)]
    pub max_loss: Loss,
    #[command(flatten)]
    pub records: RecordSpec,
    #[command(flatten)]
    pub shape: ConnectionArgs,
    /// Number of partitions of the topic
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub partitions: u32,
    /// A name for a policy, and the server's flags for it; give this flag once for each policy
    /// [default: group with the journal and with fdatasync, each, dsync, interval:10ms, os]
    #[arg(long = "arm", value_name = "NAME=FLAGS")]
    pub arms: Vec<Policy>,
    /// Another load to measure at the same rate, such as "--record 100 --batch 10" or
    /// "--connections 64 --partitions 100"; give this flag once for each load
    #[arg(long, value_name = "FLAGS", allow_hyphen_values = true)]
    pub also: Vec<String>,
    /// More rates to measure, in records per second, instead of a search for the highest rate
    /// within --p99
    #[arg(long, value_name = "RATE", value_delimiter = ',', value_parser = parse_rate)]
    pub rates: Vec<f64>,
    /// Send records at random times, not evenly spaced
    #[arg(long)]
    pub poisson: bool,
    /// Exit with code 3 if no policy meets the limits
    #[arg(long)]
    pub check: bool,
    #[command(flatten)]
    bucket: BucketArgs,
    #[arg(skip)]
    remote: Option<RemotePolicy>,
    #[command(flatten)]
    pub time: TimeArgs,
    #[command(flatten)]
    pub limits: LimitArgs,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The policy of `--remote`, with the user's prefix and with the run's temporary one.
#[derive(Clone, Debug)]
struct RemotePolicy {
    advised: Policy,
    measured: Policy,
}

pub fn main(flags: &FlushArgs) -> Result<ExitCode, String> {
    let Some(bucket) = flags.bucket.checked()? else { return run(flags) };
    let prefix =
        BenchPrefix::open(&bucket).map_err(|error| format!("--remote {}: {error}", bucket.url))?;
    note!("prefix     {}, removed at the end", prefix.url());
    let remote =
        RemotePolicy { advised: Policy::remote(&bucket), measured: Policy::remote(&prefix.spec) };
    let ended = run(&FlushArgs { remote: Some(remote), ..flags.clone() });
    prefix.remove();
    ended
}

pub(super) fn define(flags: &FlushArgs) -> Result<Experiment, String> {
    Ok(Experiment {
        name: "flush".into(),
        question: "Which flush policy should I use on this disk, for this load?".into(),
        plan: cases::plan(flags)?,
        schedule: schedule(&flags.time.or_budget(BUDGET_S), &flags.common),
        rate: Some(flags.rate),
        shows_stalls: true,
        ..Experiment::default()
    })
}

fn run(flags: &FlushArgs) -> Result<ExitCode, String> {
    if flags.max_loss == Loss::Remote && flags.remote.is_none() {
        return Err(
            "--max-loss remote needs an object store: add --remote s3://BUCKET/PREFIX".into()
        );
    }
    let searches = Rc::new(RefCell::new(Vec::new()));
    let mut experiment = define(flags)?;
    if flags.rates.is_empty() {
        let (flags, searches) = (flags.clone(), Rc::clone(&searches));
        experiment.search = Some(Box::new(move |trials, plan, _| {
            searches.replace(search::run(&flags, trials, plan));
            // The advice needs only the user's rate, so nothing else may overrun the budget.
            plan.cases
                .iter_mut()
                .for_each(|it| it.is_optional = it.case.workload.rate() != Some(flags.rate));
        }));
    }
    let mut meets_limits = false;
    run_experiment(experiment, &flags.common, &flags.limits, |run| {
        let searches: &[RateSearch] = &searches.borrow();
        let results = FlushResults::new(flags, run.trial_set(), searches);
        let advice = advise(&results);
        meets_limits = advice.recommended().is_some();
        let report = build(flags, &results, advice);
        let details = json!({
            "plan": plan(flags, run),
            "search": run.searched.iter().map(search::trial_json).collect::<Vec<_>>(),
            "answer": details(&report, &results, advice),
        });
        CommandOutput { report, details, ..CommandOutput::default() }
    })?;
    Ok(if flags.check && !meets_limits { LIMITS_NOT_MET.into() } else { ExitCode::SUCCESS })
}

fn build(flags: &FlushArgs, results: &FlushResults, advice: Advice<'_>) -> RunReport {
    RunReport {
        asked: format!("{} {}", sentences::question(flags), table::legend(results)),
        sentences: sentences::all(flags, results, advice),
        table: table::table(results, advice),
        notes: sentences::write_paths(results),
        next: sentences::command(advice).into_iter().collect(),
        charts: charts::all(flags, results, advice),
        method: sentences::method(flags),
        ..RunReport::default()
    }
}

/// The JSON field `details.plan`.
fn plan(flags: &FlushArgs, run: &RunResults<'_>) -> Value {
    let arms: Vec<usize> = (0..cases::policies(flags).len()).collect();
    let mut rates = cases::other_rates(flags);
    rates.push(flags.rate);
    rates.sort_by(f64::total_cmp);
    let rounds = run.trials.iter().map(|trial| trial.row.block).max().unwrap_or(0);
    json!({
        "arms": arms, "rates": rates, "rounds": rounds, "seconds": cases::trial_seconds(flags),
        "aside_seconds": 0.0, "left_out": [], "partitions": flags.partitions,
    })
}

/// The JSON field `details.answer`. Its `policy` is `group` for either flush method, and `flags`
/// names the method.
fn details(report: &RunReport, results: &FlushResults, advice: Advice<'_>) -> Value {
    let text = report.sentences.iter().map(|it| format!("{}: {}", it.lead, it.text));
    let recommended = advice.recommended().map(|candidate| &candidate.policy);
    let nearest = advice.subject().filter(|_| recommended.is_none());
    json!({
        "policy": recommended.map(|policy| &policy.name),
        "flags": recommended.map(|policy| &policy.flags),
        "meets_limits": recommended.is_some(),
        "nearest": nearest.map(|candidate| candidate.policy.row_name()),
        "text": text.collect::<Vec<_>>().join(" "),
        "candidates": results.candidates.iter().map(|it| it.json()).collect::<Vec<_>>(),
    })
}
