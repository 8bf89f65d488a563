//! The command `run` runs a built-in experiment or one from a file. Single loads also run here, as
//! experiments with one row.

pub mod file;
mod rows;
mod sentences;
mod table;
mod targets;

use clap::Args;
use clap::builder::{PathBufValueParser, TypedValueParser};

use super::flags::{CommonArgs, ExperimentArgs, LimitArgs, TimeArgs};
use super::shapes::{self, ShapeFilter};
use super::values::{INCONCLUSIVE_LEGEND, METHOD};
use super::workloads::{self, WorkloadArgs};
use super::{CommandOutput, Experiment, RunResults, hotcold, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, Workload};
use crate::load::library::RECORDS_BYTES;
use crate::load::records::PayloadFile;
use crate::output;
use crate::report::RunReport;
use crate::server::instance::ServerUnderTest;
use crate::server::target::ServerSpec;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::units::parse_seconds;
use file::{BUILT_IN, ExperimentFile, baseline};
use rows::Descriptions;

/// Trials per case if nothing is compared.
const TRIALS: u32 = 5;

#[derive(Args, Clone, Debug)]
pub struct RunArgs {
    /// A built-in workload or question, a workload file (.yaml), or a question file (.toml)
    #[arg(required_unless_present = "list")]
    pub experiment: Option<String>,
    /// List the built-in workloads and questions
    #[arg(long)]
    pub list: bool,
    /// Use the lines of this file as the values that a question's rows append
    #[arg(long, value_name = "FILE")]
    #[arg(value_parser = PathBufValueParser::new().try_map(PayloadFile::read))]
    pub payload_file: Option<PayloadFile>,
    #[command(flatten)]
    pub workload: WorkloadArgs,
    #[command(flatten)]
    pub set: ExperimentArgs,
    #[command(flatten)]
    pub part: ShapeFilter,
}

#[derive(Args)]
pub struct LoadArgs<T: Args> {
    #[command(flatten)]
    pub workload: T,
    /// Seconds of load [default: 10; 900 for soak; 2 for ceiling]
    #[arg(long, value_parser = parse_seconds)]
    pub seconds: Option<f64>,
    /// Number of times to measure the load
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub rounds: u32,
    #[command(flatten)]
    pub limits: LimitArgs,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Those for users come first, and those for ringlog's development after them.
fn list() -> Result<(), String> {
    let mut all: Vec<_> = workloads::BUILT_IN.map(|it| (it.0, it.1.to_string())).into();
    for (name, _) in BUILT_IN {
        all.push((name, ExperimentFile::open(name)?.question));
    }
    all.extend([("hotcold", hotcold::QUESTION.into()), ("shapes", shapes::QUESTION.into())]);
    let text: String = all.iter().map(|(name, about)| format!("{name:<12} {about}\n")).collect();
    output::print(&text)
}

pub fn main(run: &RunArgs) -> Result<(), String> {
    let name = run.experiment.as_deref().unwrap_or_default();
    let running = run.workload.only_running_server().filter(|_| name == "neighbours");
    match name {
        _ if run.list => list(),
        "neighbours" if running.is_none() && !run.workload.is_unused() => {
            Err("of the flags for workloads, neighbours takes only --server or --kafka, with \
                 that server's TLS and login: leave out the others, such as --rate and --dry-run"
                .into())
        }
        _ if running.is_none() && !run.workload.is_unused() && !workloads::is_workload(name) => {
            Err(format!(
                "flags such as --rate, --codec and --kafka are for workloads: name tailing, \
                 fan-out, backlog or a FILE.yaml. To change the question {name}, write a FILE.toml"
            ))
        }
        _ if run.payload_file.is_some()
            && (workloads::is_workload(name) || ["shapes", "hotcold"].contains(&name)) =>
        {
            Err(format!("{name} takes no --payload-file: name codecs, or another question file"))
        }
        "shapes" => shapes::main(&run.set, &run.part),
        _ if !run.part.is_whole() => {
            Err("--only, --connections and --record choose a part of 'shapes'".into())
        }
        name if workloads::is_workload(name) => workloads::main(name, &run.workload, &run.set),
        "hotcold" => hotcold::main(&run.set, &Default::default()),
        name => from_file(name, run, running),
    }
}

fn from_file(name: &str, run: &RunArgs, running: Option<&ServerSpec>) -> Result<(), String> {
    let (mut file, set) = (ExperimentFile::open(name)?, &run.set);
    if let Some(lines) = &run.payload_file {
        let all: Vec<_> =
            file.cases.iter_mut().filter_map(|it| it.workload.records_mut()).collect();
        if all.is_empty() {
            return Err(format!("no row of {name} appends records: leave --payload-file out"));
        }
        for records in all {
            (records.payload_file, records.events) = (Some(lines.clone()), false);
        }
    }
    if let Some(running) = running {
        let setting =
            ServerUnderTest::start(running, &[], None).and_then(|it| it.durable_setting());
        let topic_config = vec![setting.map_err(|error| error.to_string())?.into()];
        for target in file.cases.iter_mut().filter_map(|case| case.workload.target_mut()) {
            *target = ServerSpec { topic_config: topic_config.clone(), ..running.clone() };
        }
    }
    let experiment = Experiment { skips_unsupported: running.is_some(), ..define(&file, set) };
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
    // A budget is better spent on many short trials than on few long ones.
    let usual = if time.budget.is_some() { file.seconds.min(1.0) } else { file.seconds };
    let mut plan = plan(cases, set.limits.span(time.seconds.unwrap_or(usual)));
    if !file.ratios.is_empty() {
        targets::compare(&file.ratios, &mut plan);
        time = time.or_budget(targets::BUDGET_S);
    }
    let schedule = schedule(&time, &set.common);
    let avoids_page_reports = true;
    Experiment { name, question, guess, plan, schedule, avoids_page_reports, ..Default::default() }
}

pub fn run_single<T: Args + Clone>(
    name: &str,
    flags: &LoadArgs<T>,
    workload: fn(T) -> Workload,
) -> Result<(), String> {
    let workload = workload(flags.workload.clone());
    run_cases(name, String::new(), vec![Case::new(name, workload)], flags)
}

/// Measures the cases of the command `name`, interleaved, each `--rounds` times.
pub fn run_cases<T: Args>(
    name: &str,
    question: String,
    cases: Vec<Case>,
    flags: &LoadArgs<T>,
) -> Result<(), String> {
    let seconds = flags.seconds.unwrap_or(match name {
        "ceiling" => 2.0,
        _ => 10.0,
    });
    let time = TimeArgs { rounds: Some(flags.rounds), ..TimeArgs::default() };
    let (plan, schedule) =
        (plan(cases, flags.limits.span(seconds)), schedule(&time, &flags.common));
    let experiment =
        Experiment { name: name.into(), question, plan, schedule, ..Experiment::default() };
    run_experiment(experiment, &flags.common, &flags.limits, output)
}

/// Builds the plan: each case with a baseline is compared with it by its workload's metrics.
fn plan(cases: Vec<Case>, span: TrialSpan) -> TrialPlan {
    let mut pairs = Vec::new();
    for case in &cases {
        // If the name has no row, the file was refused when it was read.
        if let Ok(Some(against)) = baseline(case, &cases) {
            let metrics = Metric::of_workload(&case.workload);
            pairs.extend(metrics.into_iter().map(|it| (case.clone(), against.clone(), it)));
        }
    }
    // Without comparisons, a case gets only its minimum of trials.
    let trials_min = if pairs.is_empty() { TRIALS } else { 2 };
    let cases = cases.into_iter().map(|case| PlannedCase::new(case, span, trials_min)).collect();
    TrialPlan::new(cases, pairs)
}

/// Builds the report for rows without descriptions.
pub fn output(run: &RunResults<'_>) -> CommandOutput {
    describe(run, &Descriptions::new())
}

fn describe(run: &RunResults<'_>, descriptions: &Descriptions) -> CommandOutput {
    let (trials, rows) = (run.trial_set(), rows::results(run, descriptions));
    let mut notes = vec![run.experiment.question.as_str()];
    if rows.iter().any(|row| row.comparison.is_some()) {
        notes.push("Ratios are to the baseline above a row.");
    }
    let table = table::table(&rows, trials);
    if table.entries.iter().any(|entry| entry.remark.contains('?')) {
        notes.push(INCONCLUSIVE_LEGEND);
    }
    if rows.iter().any(|row| matches!(row.case.workload, Workload::Ceiling(_))) {
        notes.push("A loop without requests counts each write as one record.");
    }
    if table::compares_codecs(&rows) {
        notes.push("CPU times in ns, and sizes in B, are for one record.");
    }
    let file = rows.iter().find_map(|row| match &row.case.workload {
        Workload::Produce(it) if it.records.codec != "none" => it.records.payload_file.as_ref(),
        _ => None,
    });
    let values = file.map(|file| match file.caveat(RECORDS_BYTES) {
        Some(caveat) => format!("The values are {}, but {caveat}.", file.label()),
        None => format!("The values are {}.", file.label()),
    });
    notes.extend(values.as_deref());
    let legend = descriptions.iter().filter(|(name, text)| name != text);
    let legend: Vec<_> = legend.map(|(name, text)| format!("'{name}': {text}.")).collect();
    let report = RunReport {
        asked: notes.join(" "),
        sentences: sentences::sentences(&rows, trials),
        table,
        charts: table::charts(&rows, trials),
        method: (!legend.is_empty())
            .then(|| format!("The rows. {}", legend.join(" ")))
            .into_iter()
            .chain([METHOD.into()])
            .collect(),
        ..RunReport::default()
    };
    CommandOutput { report, ..CommandOutput::default() }
}
