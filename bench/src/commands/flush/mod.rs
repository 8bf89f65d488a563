//! The command `flush` finds the flush policy for a load, a p99 limit and an accepted loss on a
//! power cut.
//!
//! [`steps`] runs the loads of [`cases`] at rising rates. [`results`] aggregates the trials, and
//! [`advice`] chooses a policy. [`sentences`], [`table`] and [`charts`] show the results and the
//! advice; they never see a trial.

mod advice;
mod cases;
mod charts;
mod policy;
mod results;
mod sentences;
mod steps;
mod table;
#[cfg(test)]
mod tests;
mod trials;

use std::cell::OnceCell;
use std::process::ExitCode;
use std::rc::Rc;

use clap::Args;
use serde_json::{Value, json};

use super::bucket::BucketArgs;
use super::flags::{CommonArgs, LimitArgs, TimeArgs};
use super::{CommandOutput, Experiment, run_experiment, schedule};
use crate::harness::workload::ConnectionArgs;
use crate::load::bucket::BenchPrefix;
use crate::load::records::RecordSpec;
use crate::report::RunReport;
use crate::server::target::Loss;
use crate::trials::Trial;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::search::SIZING;
use crate::units::{parse_ms, parse_rate};
use advice::{Advice, advise};
use cases::PolicyLoad;
use policy::Policy;
use results::FlushResults;
use trials::{RowTrials, Steps};

const LIMITS_NOT_MET: u8 = 3;
const BUDGET_S: f64 = 300.0;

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
    /// The rates of the steps beside --rate, in records per second [default: four round ones, up to
    /// the highest peak]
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
    let (mut plan, span) = (TrialPlan::default(), flags.limits.span(steps::round_s(flags)));
    for policy in &cases::policies(flags) {
        let load = PolicyLoad::new(flags, policy);
        flags.also.iter().try_for_each(|more| load.also(more).map(drop))?;
        plan.cases.push(PlannedCase::new(load.at(None), span, 1));
    }
    Ok(Experiment {
        name: "flush".into(),
        question: "Which flush policy should I use on this disk, for this load?".into(),
        plan,
        schedule: schedule(&flags.time.or_budget(BUDGET_S), &flags.common),
        rate: Some(flags.rate),
        shows_stalls: true,
        avoids_page_reports: true,
        is_stepped: true,
        pays_write_back: true,
        ..Experiment::default()
    })
}

/// The cases that the advice rests on: each policy at the user's rate.
fn measured_plan(flags: &FlushArgs, steps: &Steps) -> TrialPlan {
    let planned = |(policy, own): (&Policy, &RowTrials)| {
        let tried = own.steps.iter().find(|it| it.case.workload.rate() == Some(flags.rate));
        let untried = || PolicyLoad::new(flags, policy).at(Some(flags.rate));
        let case = tried.map_or_else(untried, |trial| trial.case.clone());
        PlannedCase::new(case, flags.limits.span(steps.step_s), 1)
    };
    TrialPlan::new(
        cases::policies(flags).iter().zip(&steps.policies).map(planned).collect(),
        Vec::new(),
    )
}

fn run(flags: &FlushArgs) -> Result<ExitCode, String> {
    if flags.max_loss == Loss::Remote && flags.remote.is_none() {
        return Err(
            "--max-loss remote needs an object store: add --remote s3://BUCKET/PREFIX".into()
        );
    }
    let mut experiment = define(flags)?;
    let steps = Rc::new(OnceCell::new());
    let (own, measured, seed) = (flags.clone(), Rc::clone(&steps), experiment.schedule.seed);
    experiment.search = Some(Box::new(move |trials, plan, hardware| {
        *plan =
            measured_plan(&own, measured.get_or_init(|| steps::run(&own, trials, hardware, seed)));
    }));
    let mut meets_limits = false;
    run_experiment(experiment, &flags.common, &flags.limits, |run| {
        let steps = steps.get().expect("the steps come first");
        let results = FlushResults::new(flags, steps);
        let advice = advise(&results);
        meets_limits = advice.recommended().is_some();
        let report = build(flags, &results, steps, advice);
        let bursts = run.searched.iter().filter(|trial| trial.case.name != SIZING);
        let details = json!({
            "plan": plan(flags, steps),
            "search": bursts.map(burst_json).collect::<Vec<_>>(),
            "answer": details(flags, &report, &results, advice),
        });
        CommandOutput { report, details, ..CommandOutput::default() }
    })?;
    Ok(if flags.check && !meets_limits { LIMITS_NOT_MET.into() } else { ExitCode::SUCCESS })
}

fn build(
    flags: &FlushArgs,
    results: &FlushResults,
    steps: &Steps,
    advice: Advice<'_>,
) -> RunReport {
    let data = results.data(flags);
    RunReport {
        asked: sentences::question(flags),
        sentences: sentences::all(flags, results, steps, advice),
        table: table::table(flags, results, &data, advice),
        notes: sentences::notes(flags, results, steps),
        next: sentences::command(results, advice).into_iter().collect(),
        charts: charts::all(flags, results, &data, advice),
        method: sentences::method(flags, results, steps),
        data,
        ..RunReport::default()
    }
}

/// The JSON field `details.plan`.
fn plan(flags: &FlushArgs, steps: &Steps) -> Value {
    let arms: Vec<usize> = (0..steps.policies.len()).collect();
    let rounds = steps.policies.iter().map(|own| own.peaks.len()).max().unwrap_or(0);
    json!({
        "arms": arms, "rates": steps.rates, "rounds": rounds, "seconds": steps.step_s,
        "aside_seconds": 0.0, "left_out": [], "partitions": flags.partitions,
    })
}

/// An element of the JSON field `details.search`.
fn burst_json(trial @ Trial { case, row }: &Trial) -> Value {
    json!({
        "arm": case.name,
        "rate": case.workload.rate(),
        "records_per_s": row.accepted.records_per_s,
        "p99_judged_ms": row.histogram.as_ref().map_or(0.0, |all| all.percentile_ms(0.99)),
        "keeps_up": results::keeps_up(trial),
        "invalid": row.invalid,
    })
}

/// The JSON field `details.answer`. Its `policy` is `group` for either flush method, and `flags`
/// names the method.
fn details(
    flags: &FlushArgs,
    report: &RunReport,
    results: &FlushResults,
    advice: Advice<'_>,
) -> Value {
    let text = report.sentences.iter().map(crate::output::terminal::line);
    let recommended = advice.recommended().map(|candidate| &candidate.policy);
    let nearest = advice.subject().filter(|_| recommended.is_none());
    json!({
        "policy": recommended.map(|policy| &policy.name),
        "flags": recommended.map(|policy| &policy.flags),
        "meets_limits": recommended.is_some(),
        "nearest": nearest.map(|candidate| candidate.policy.row_name()),
        "text": text.collect::<Vec<_>>().join(" "),
        "candidates": results.candidates.iter().map(|it| it.json(flags)).collect::<Vec<_>>(),
    })
}
