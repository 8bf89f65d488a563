//! The commands that measure one load, or a sweep of it, as a question whose rows are its variants.

use std::process::ExitCode;

use clap::Args;

use super::flags::ExperimentArgs;
use super::question::{output, plan};
use super::sweep::Sweep;
use super::{Experiment, run_experiment, schedule};
use crate::harness::workload::{Case, Workload};

/// The seconds of a single load, and of each trial of a sweep.
const SINGLE_S: f64 = 10.0;
const SWEEP_S: f64 = 1.0;

#[derive(Args)]
#[command(mut_arg("seconds", super::flags::as_duration))]
pub struct LoadArgs<T: Args> {
    #[command(flatten)]
    pub workload: T,
    #[command(flatten)]
    pub set: ExperimentArgs,
}

/// Each variant of a sweep is compared with the first one that has its rate.
pub fn run_single<T: Args>(
    name: &str,
    flags: &LoadArgs<T>,
    sweep: &Sweep,
    workload: fn(T) -> Workload,
) -> Result<ExitCode, String> {
    let mut cases: Vec<Case> = Vec::new();
    for (variant, own) in sweep.each::<LoadArgs<T>>() {
        let case = variant.case(sweep.row_name(name), workload(own.workload));
        let first = cases.iter().find(|it| it.workload.rate() == case.workload.rate());
        cases.push(Case { against: first.map(|it| it.name.clone()), ..case });
    }
    run_cases(name, "", cases, &flags.set, sweep.is_single().then_some(SINGLE_S))
}

/// Measures cases in interleaved trials. With `once_s`, each has one of that length by default.
pub fn run_cases(
    name: &str,
    question: &str,
    cases: Vec<Case>,
    set: &ExperimentArgs,
    once_s: Option<f64>,
) -> Result<ExitCode, String> {
    let mut time = set.time.clone();
    time.rounds = time.rounds.or(once_s.filter(|_| time.budget.is_none()).map(|_| 1));
    let experiment = Experiment {
        name: name.into(),
        question: question.into(),
        plan: plan(cases, set.limits.span(time.seconds.or(once_s).unwrap_or(SWEEP_S))),
        schedule: schedule(&time, &set.common),
        avoids_page_reports: once_s.is_none(),
        ..Experiment::default()
    };
    run_experiment(experiment, &set.common, &set.limits, output)
}
