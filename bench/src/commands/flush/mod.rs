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
use super::sweep::{self, Setting, Sweep};
use super::{CommandOutput, Experiment, run_experiment, schedule};
use crate::harness::workload::{Load, with_default_rate};
use crate::load::bucket::BenchPrefix;
use crate::report::RunReport;
use crate::server::target::Loss;
use crate::trials::Trial;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::search::SIZING;
use crate::units::{parse_ms, parse_rate};
use advice::{Advice, advise};
use cases::PolicyLoad;
use policy::{Alternative, Policy};
use results::FlushResults;
use trials::{RowTrials, Steps};

const BUDGET_S: f64 = 300.0;

#[derive(Args, Clone, Debug)]
#[command(mut_arg("rate", with_default_rate))]
pub struct FlushArgs {
    /// The longest p99 that you accept, from the moment a record is due until its ack
    #[arg(long, default_value = "10ms", value_parser = parse_ms, value_name = "TIME")]
    pub p99: f64,
    /// The loss of acked records in a power cut that you accept
    #[arg(long, value_enum, default_value_t = Loss::None)]
    pub max_loss: Loss,
    #[command(flatten)]
    pub load: Load,
    /// A name for a policy, and the server's flags for it; give this flag once for each policy
    /// [default: group as it is, with direct I/O and with its other flush method; each; dsync with
    /// direct I/O; interval:10ms; os]
    #[arg(long = "arm", value_name = "NAME=FLAGS")]
    pub arms: Vec<Policy>,
    /// A change of the load that you would accept, such as "--codec lz4 --linger 5ms"; give this
    /// flag once for each. The further values of a list in a flag of the load are such changes too
    #[arg(long, value_name = "FLAGS", allow_hyphen_values = true)]
    pub also: Vec<String>,
    /// The rates of the steps beside --rate, in records per second [default: four round ones, up to
    /// the highest peak]
    #[arg(long, value_name = "RATE", value_delimiter = ',', value_parser = parse_rate)]
    pub rates: Vec<f64>,
    #[arg(skip)]
    alternatives: Vec<Alternative>,
    /// The flags that tell the load from the alternatives of a list.
    #[arg(skip)]
    own_flags: String,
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

impl FlushArgs {
    pub fn rate(&self) -> f64 {
        self.load.rate.expect("the flag has a default")
    }

    /// Adds the loads of `--also`, and all variants of a list but the first.
    fn with_alternatives(&self, sweep: &Sweep) -> Result<Self, String> {
        sweep.only(Load::has_flag, "give each server an --arm")?;
        let listed = sweep.each::<Self>().skip(1);
        let mut alternatives = Vec::from_iter(
            listed.map(|(it, own)| Alternative { flags: it.flags(), load: own.load }),
        );
        let (first, _) = &sweep.variants[0];
        // These three may have other defaults here than in a load by itself.
        let own = [
            ("rate", self.rate()),
            ("partitions", self.load.partitions.into()),
            ("connections", self.load.shape.connections.into()),
        ];
        let own = sweep::overridden(
            own.map(|(name, value)| Setting::new(name, value)).into(),
            &first.settings,
        );
        for flags in &self.also {
            let names = flags.split([' ', '=']).filter_map(|word| word.strip_prefix("--"));
            let replaced = Vec::from_iter(names.map(|name| Setting::new(name, false)));
            let mut kept = sweep::overridden(own.clone(), &replaced);
            kept.retain(|it| Load::has_flag(&it.name));
            let words = Vec::from_iter(
                sweep::expand(&kept)?[0].words().chain(flags.split_whitespace().map(String::from)),
            );
            let load = Load::parse(words)
                .and_then(|it| it.rate.map(|_| it).ok_or("it needs a fixed rate".into()));
            let load = load.map_err(|why| format!("--also \"{flags}\": {why}"))?;
            alternatives.push(Alternative { flags: flags.clone(), load });
        }
        Ok(Self { alternatives, own_flags: first.flags(), ..self.clone() })
    }
}

pub fn main(flags: &FlushArgs, sweep: &Sweep) -> Result<ExitCode, String> {
    let flags = &flags.with_alternatives(sweep)?;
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

pub(super) fn define(flags: &FlushArgs) -> Experiment {
    let (mut plan, span) = (TrialPlan::default(), flags.limits.span(steps::round_s(flags)));
    for policy in cases::policies(flags).iter().filter(|it| it.alternative.is_none()) {
        plan.cases.push(PlannedCase::new(PolicyLoad::new(flags, policy).at(None), span, 1));
    }
    Experiment {
        name: "flush".into(),
        question: "Which flush policy should I use on this disk, for this load?".into(),
        plan,
        schedule: schedule(&flags.time.or_budget(BUDGET_S), &flags.common),
        rate: flags.load.rate,
        shows_stalls: true,
        avoids_page_reports: true,
        is_stepped: true,
        pays_write_back: true,
        is_checked: flags.check,
        ..Experiment::default()
    }
}

/// The cases that the advice rests on: each policy at the user's rate.
fn measured_plan(flags: &FlushArgs, steps: &Steps) -> TrialPlan {
    let planned = |(policy, own): (&Policy, &RowTrials)| {
        let rate = Some(policy.rate(flags));
        let tried = own.steps.iter().find(|it| it.case.workload.rate() == rate);
        let untried = || PolicyLoad::new(flags, policy).at(rate);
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
    let mut experiment = define(flags);
    let steps = Rc::new(OnceCell::new());
    let (own, measured, seed) = (flags.clone(), Rc::clone(&steps), experiment.schedule.seed);
    experiment.search = Some(Box::new(move |trials, plan, hardware| {
        *plan =
            measured_plan(&own, measured.get_or_init(|| steps::run(&own, trials, hardware, seed)));
    }));
    run_experiment(experiment, &flags.common, &flags.limits, |run| {
        let steps = steps.get().expect("the steps come first");
        let results = FlushResults::new(flags, steps);
        let advice = advise(&results);
        let missed = advice.recommended().is_none().then(|| results.refusal().to_lowercase());
        let report = build(flags, &results, steps, advice);
        let bursts = run.searched.iter().filter(|trial| trial.case.name != SIZING);
        let details = json!({
            "plan": plan(flags, steps),
            "search": bursts.map(burst_json).collect::<Vec<_>>(),
            "answer": details(flags, &report, &results, advice),
        });
        CommandOutput { report, details, missed, ..CommandOutput::default() }
    })
}

fn build(
    flags: &FlushArgs,
    results: &FlushResults,
    steps: &Steps,
    advice: Advice<'_>,
) -> RunReport {
    let data = results.data(flags);
    RunReport {
        asked: sentences::question(flags, steps, advice),
        sentences: sentences::all(flags, results, steps, advice),
        table: table::table(flags, results, &data, advice),
        notes: sentences::notes(flags, results, steps, advice),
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
        "aside_seconds": 0.0, "left_out": [], "partitions": flags.load.partitions,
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

/// The JSON field `details.answer`. Its `policy` is `group` for each variant of that, which
/// `flags` tells apart.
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
        "load_flags": recommended.map(|policy| policy.load_flags(flags)),
        "meets_limits": recommended.is_some(),
        "nearest": nearest.map(|candidate| candidate.policy.label()),
        "text": text.collect::<Vec<_>>().join(" "),
        "candidates": results.candidates.iter().map(|it| it.json(flags)).collect::<Vec<_>>(),
    })
}
