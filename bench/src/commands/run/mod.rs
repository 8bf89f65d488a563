//! The command `run` runs a workload or a question, built in or from a file.

pub mod file;
mod targets;

use std::process::ExitCode;

use clap::Args;

use super::flags::{ExperimentArgs, TimeArgs, as_duration};
use super::question::{describe, plan};
use super::shapes::{self, LoadKind, ShapeFilter};
use super::sweep::{Setting, Sweep};
use super::workloads::{self, WorkloadArgs};
use super::{Experiment, hotcold, run_experiment, schedule};
use crate::harness::workload::Load;
use crate::output;
use crate::server::instance::ServerUnderTest;
use crate::server::target::ServerSpec;
use crate::text::push_wrapped;
use file::{BUILT_IN, ExperimentFile, FOR_USERS};

#[derive(Args, Clone, Debug)]
#[command(mut_arg("seconds", as_duration))]
pub struct RunArgs {
    /// A built-in workload or question, a workload file (.yaml), or a question file (.toml)
    #[arg(required_unless_present = "list")]
    pub experiment: Option<String>,
    /// List the built-in workloads and questions
    #[arg(long)]
    pub list: bool,
    /// Measure only these loads of 'shapes'; --connections and --record narrow it too
    #[arg(long, value_enum, value_delimiter = ',', value_name = "LOAD")]
    only: Vec<LoadKind>,
    #[command(flatten)]
    pub flags: WorkloadArgs,
}

/// The questions for ringlog's development are only named, unless the list is verbose.
fn list(is_verbose: bool) -> Result<(), String> {
    let mut all: Vec<_> = workloads::BUILT_IN.map(|it| (it.0, it.1.to_string())).into();
    all.extend([("hotcold", hotcold::QUESTION.into()), ("shapes", shapes::QUESTION.into())]);
    let (shown, named) = BUILT_IN.split_at(if is_verbose { BUILT_IN.len() } else { FOR_USERS });
    for (name, _) in shown {
        all.push((name, ExperimentFile::open(name, &[])?.question));
    }
    let mut text: String =
        all.iter().map(|(name, about)| format!("{name:<12} {about}\n")).collect();
    if !named.is_empty() {
        let names = Vec::from_iter(named.iter().map(|it| it.0)).join(", ");
        push_wrapped(
            &mut text,
            &format!("--verbose adds those for ringlog's development: {names}."),
            "",
        );
    }
    output::print(&text)
}

pub fn main(args: &RunArgs, sweep: &Sweep) -> Result<ExitCode, String> {
    let (name, run) = (args.experiment.as_deref().unwrap_or_default(), &args.flags);
    if args.list {
        return list(run.set.common.verbose).map(|()| ExitCode::SUCCESS);
    }
    if !args.only.is_empty() && name != "shapes" {
        return Err("--only chooses a part of 'shapes'".into());
    }
    if workloads::is_workload(name) {
        return workloads::main(name, run, sweep);
    }
    // A variable of the environment may have set `pid`.
    let own_server = ServerSpec { pid: run.target.pid, ..ServerSpec::default() };
    let is_running =
        name == "neighbours" && !run.target.is_managed() && run.target.topic_config.is_empty();
    if run.target != own_server && !is_running {
        return Err(format!(
            "the rows of {name} name their own servers: leave out flags such as --flags and --kafka"
        ));
    }
    let has_rows = !["shapes", "hotcold"].contains(&name);
    if let Some(flag) = run.long.unfit_flag(has_rows) {
        return Err(format!(
            "{name} takes no --{flag}: that is for tailing, fan-out, backlog or a FILE.yaml"
        ));
    }
    match name {
        "shapes" => shapes::main(&run.set, &ShapeFilter::new(&args.only, &sweep.given)?),
        "hotcold" if run.load.rate.is_none() && sweep.given.iter().any(|it| it.name == "rate") => {
            Err("--rate: hotcold needs a fixed rate".into())
        }
        "hotcold" => hotcold::main(&hotcold::HotColdArgs::of(&run.load, &run.set), sweep),
        _ => from_file(name, run, sweep, is_running.then_some(&run.target)),
    }
}

fn from_file(
    name: &str,
    run: &WorkloadArgs,
    sweep: &Sweep,
    running: Option<&ServerSpec>,
) -> Result<ExitCode, String> {
    let given: Vec<Setting> = sweep
        .given
        .iter()
        .filter(|it| Load::has_flag(&it.name) || it.is_run_flag())
        .cloned()
        .collect();
    let (mut file, set) = (ExperimentFile::open(name, &given)?, &run.set);
    if run.long.dry_run {
        let mut text = String::new();
        push_wrapped(&mut text, &file.question, "");
        for case in &file.cases {
            let server = case.workload.target().map_or("no server".into(), ServerSpec::describe);
            let line = format!("'{}': {}; {server}", case.title(), case.workload.describe());
            push_wrapped(&mut text, line.trim_end_matches([' ', ';']), "  ");
        }
        return output::print(&text).map(|()| ExitCode::SUCCESS);
    }
    if let Some(running) = running {
        let setting =
            ServerUnderTest::start(running, &[], None).and_then(|it| it.durable_setting());
        let topic_config = vec![setting.map_err(|error| error.to_string())?.into()];
        for target in file.cases.iter_mut().filter_map(|case| case.workload.target_mut()) {
            *target = ServerSpec { topic_config: topic_config.clone(), ..running.clone() };
        }
    }
    let (skips_unsupported, is_checked) = (running.is_some(), run.long.check);
    let experiment = Experiment { skips_unsupported, is_checked, ..define(&file, set) };
    run_experiment(experiment, &set.common, &set.limits, |run| match &file.ratios[..] {
        [] => describe(run, &file.descriptions),
        ratios => targets::output(ratios, &file.legend, run),
    })
}

pub(super) fn define(file: &ExperimentFile, set: &ExperimentArgs) -> Experiment {
    let ExperimentFile { name, question, guess, mut cases, .. } = file.clone();
    cases.iter_mut().filter(|_| set.common.smoke).for_each(|case| case.workload.shrink());
    let rounds = set.time.rounds.or(file.rounds.filter(|_| set.time.budget.is_none()));
    let mut time = TimeArgs { rounds, ..set.time.clone() };
    let mut plan = plan(cases, set.limits.span(time.seconds.unwrap_or(file.seconds)));
    if !file.ratios.is_empty() {
        targets::compare(&file.ratios, &mut plan);
        time = time.or_budget(targets::BUDGET_S);
    }
    let schedule = schedule(&time, &set.common);
    let avoids_page_reports = true;
    Experiment { name, question, guess, plan, schedule, avoids_page_reports, ..Default::default() }
}
