//! Says beforehand what a long run will do, runs it, and builds its report.

use super::long_run::LongRun;
use super::{LongArgs, charts, result_file, verdict};
use crate::commands::flags::{CommonArgs, LimitArgs, TimeArgs};
use crate::commands::values::missing;
use crate::commands::{CommandOutput, Experiment, RunResults, run_experiment, schedule};
use crate::harness::workload::{Case, Workload};
use crate::load::mixed::commits::COMMIT_INTERVAL;
use crate::output::print;
use crate::report::{RunReport, Sentence};
use crate::text::push_wrapped;
use crate::trials::Trial;
use crate::trials::scheduler::{PlannedCase, TrialPlan};

/// The default of `--max-write` is at least 1 TB, well under a percent of an SSD's endurance.
const WRITES_USUAL: u64 = 1_000_000_000_000;
/// The default allows a fixed rate this much write amplification.
const AMPLIFICATION_MAX: f64 = 4.0;

pub fn define(long: &LongRun, limits: &LimitArgs, common: &CommonArgs) -> Experiment {
    let case = Case::new(&long.name, Workload::Produce(long.workload.clone()));
    let planned = PlannedCase::new(case, limits.span(long.seconds), 1);
    // A server that was running already is limited only if its load has no end of its own.
    let share = if long.workload.target.is_managed() { long.full_speed_share() } else { 1.0 };
    let needed = long.planned_bytes().unwrap_or(0) as f64 * AMPLIFICATION_MAX * share;
    Experiment {
        name: long.name.clone(),
        question: "Is this load sustained, with producers and consumers together?".into(),
        plan: TrialPlan::new(vec![planned], Vec::new()),
        schedule: schedule(&TimeArgs { rounds: Some(long.rounds), ..TimeArgs::default() }, common),
        pays_write_back: true,
        shows_stalls: true,
        usual_writes: WRITES_USUAL.max(needed as u64),
        ..Experiment::default()
    }
}

pub fn execute(
    long: &LongRun,
    flags: &LongArgs,
    limits: &LimitArgs,
    common: &CommonArgs,
) -> Result<(), String> {
    if flags.p99.is_some() && long.workload.rate.is_none() {
        return Err("--p99 needs a --rate: a closed loop has the latency of a full queue".into());
    }
    let (experiment, mut plan) = (define(long, limits, common), String::new());
    push_wrapped(&mut plan, &long.describe(), "");
    push_wrapped(&mut plan, &long.forecast(limits.max_write, experiment.usual_writes), "");
    if flags.dry_run {
        return print(&plan);
    }
    note!("{}", plan.trim_end());
    let mut failure = None;
    run_experiment(experiment, common, limits, |run| {
        failure = run.trials.iter().find_map(|trial| trial.row.timeline.as_ref()?.failure.clone());
        output(long, flags.p99, run)
    })?;
    failure.map_or(Ok(()), |why| Err(format!("the run failed: {why}")))
}

fn output(long: &LongRun, p99_max_ms: Option<f64>, run: &RunResults<'_>) -> CommandOutput {
    let judged = run.trials.iter().filter_map(|Trial { row, .. }| {
        let timeline = row.timeline.as_ref()?;
        Some((row, timeline, verdict::sentences(long, p99_max_ms, row, timeline)))
    });
    let worst = judged.min_by_key(|(row, _, sentences)| {
        (row.is_valid(), sentences[0].lead == verdict::SUSTAINED, row.rate() as u64)
    });
    let Some((row, timeline, mut sentences)) = worst else {
        let cases = run.experiment.plan.cases.iter().map(|planned| &planned.case);
        let report =
            RunReport { sentences: missing(run.trial_set(), cases), ..RunReport::default() };
        return CommandOutput { report, ..CommandOutput::default() };
    };
    if run.trials.len() > 1 {
        let lead = format!("This is the worst of {} rounds", run.trials.len());
        sentences.push(Sentence::new(lead, "--json has all."));
    }
    let closed = if long.workload.rate.is_some() {
        ""
    } else {
        " This is a closed loop, so latencies are those of a full queue."
    };
    let table = charts::table(timeline);
    let has_dash = table.entries.iter().flat_map(|it| &it.cells).any(|it| it.text.contains('-'));
    let dash =
        if has_dash { "; a dash has too few records, or consumers with a backlog" } else { "" };
    let report = RunReport {
        asked: format!(
            "{} Latencies are p50 / p99 / p99.9, host stalls included{dash}.{closed}",
            long.describe()
        ),
        sentences,
        table,
        charts: charts::all(timeline, long.workload.rate.is_none()),
        data: verdict::data(long, row, timeline),
        method: vec![format!(
            "A latency runs from the moment a record was due until its ack (publish), or until \
                 a consumer has it (end to end). Consumers have fixed partitions, and each \
                 subscription commits its offsets every {} s. The server: {}.",
            COMMIT_INTERVAL.as_secs(),
            long.workload.target.describe().trim()
        )],
        ..RunReport::default()
    };
    let files = vec![(result_file::NAME, result_file::build(long, timeline))];
    CommandOutput { report, files, ..CommandOutput::default() }
}
