//! Says beforehand what a long run will do, runs it, and builds its report.

use std::process::ExitCode;

use clap::FromArgMatches;

use super::long_run::LongRun;
use super::{LongArgs, charts, result_file, verdict};
use crate::commands::flags::{ExperimentArgs, TimeArgs};
use crate::commands::sweep::{Sweep, Variant};
use crate::commands::values::{load_text, missing};
use crate::commands::{CommandOutput, Experiment, RunResults, question, run_experiment, schedule};
use crate::harness::workload::{Case, Workload};
use crate::load::mixed::commits::COMMIT_INTERVAL;
use crate::output::{print, terminal};
use crate::report::{RunReport, Sentence};
use crate::text::push_wrapped;
use crate::trials::Trial;
use crate::trials::scheduler::{PlannedCase, TrialPlan};

/// The default of `--max-write` is at least 1 TB, well under a percent of an SSD's endurance.
const WRITES_USUAL: u64 = 1_000_000_000_000;
/// The default allows a fixed rate this much write amplification.
const AMPLIFICATION_MAX: f64 = 4.0;

pub fn define(all: &[(Case, LongRun)], set: &ExperimentArgs) -> Experiment {
    let planned = |(case, long): &(Case, LongRun)| {
        PlannedCase::new(case.clone(), set.limits.span(long.seconds), 1)
    };
    let needed = |(_, long): &(Case, LongRun)| {
        // A server that was running already is limited only if its load has no end of its own.
        let share = if long.workload.target.is_managed() { long.full_speed_share() } else { 1.0 };
        long.planned_bytes().unwrap_or(0) as f64 * AMPLIFICATION_MAX * share
    };
    let (_, first) = &all[0];
    Experiment {
        name: first.name.clone(),
        question: "Is this load sustained, with producers and consumers together?".into(),
        plan: TrialPlan::new(all.iter().map(planned).collect(), Vec::new()),
        schedule: schedule(
            &TimeArgs { rounds: Some(first.rounds), ..TimeArgs::default() },
            &set.common,
        ),
        pays_write_back: true,
        shows_stalls: true,
        usual_writes: WRITES_USUAL.max(all.iter().map(needed).sum::<f64>() as u64),
        ..Experiment::default()
    }
}

/// Runs what `plan` makes of each variant's flags, one after the other.
pub fn execute<T: FromArgMatches>(
    sweep: &Sweep,
    flags: &LongArgs,
    set: &ExperimentArgs,
    plan: impl Fn(&Variant, &T) -> Result<LongRun, String>,
) -> Result<ExitCode, String> {
    if set.time.budget.is_some() {
        return Err("a soak or a workload has no --budget: use --duration".into());
    }
    let mut all = Vec::new();
    for (variant, own) in sweep.each() {
        let long = plan(variant, &own)?;
        if flags.p99.is_some() && long.workload.load.rate.is_none() {
            return Err(
                "--p99 needs a --rate: a closed loop has the latency of a full queue".into()
            );
        }
        all.push((
            variant.case(sweep.row_name(&long.name), Workload::Produce(long.workload.clone())),
            long,
        ));
    }
    let (experiment, mut text) =
        (Experiment { is_checked: flags.check, ..define(&all, set) }, String::new());
    for (_, long) in &all {
        push_wrapped(
            &mut text,
            &format!("{} {}", load_text(&long.workload.load, &[]), long.describe()),
            "",
        );
        push_wrapped(&mut text, &long.forecast(set.limits.max_write, experiment.usual_writes), "");
    }
    if flags.dry_run {
        return print(&text).map(|()| ExitCode::SUCCESS);
    }
    note!("{}", text.trim_end());
    let mut failure = None;
    let code = run_experiment(experiment, &set.common, &set.limits, |run| {
        failure = run.trials.iter().find_map(|trial| trial.row.timeline.as_ref()?.failure.clone());
        match &all[..] {
            [(case, long)] => output(case, long, flags.p99, run),
            _ => sweep_output(&all, flags.p99, run),
        }
    })?;
    failure.map_or(Ok(code), |why| Err(format!("the run failed: {why}")))
}

/// The table of a question, with each run's verdict.
fn sweep_output(
    all: &[(Case, LongRun)],
    p99_max_ms: Option<f64>,
    run: &RunResults<'_>,
) -> CommandOutput {
    let (mut report, mut missed) = (question::output(run).report, Vec::new());
    for ((case, long), entry) in all.iter().zip(&mut report.table.entries) {
        let own = output(case, long, p99_max_ms, run);
        entry.remark =
            own.report.sentences.first().map_or(String::new(), |it| it.lead.to_lowercase());
        missed.extend(own.missed.map(|_| format!("'{}'", case.title())));
    }
    let lead = format!("{} of {} loads are sustained", all.len() - missed.len(), all.len());
    let text =
        if missed.is_empty() { String::new() } else { format!("not {}.", missed.join(", ")) };
    report.sentences = vec![Sentence::new(lead, text)];
    let missed = (!missed.is_empty()).then(|| terminal::line(&report.sentences[0]));
    report.method = vec![format!("The loads ran one after the other. {}", all[0].1.describe())];
    CommandOutput { report, missed, ..CommandOutput::default() }
}

fn output(
    case: &Case,
    long: &LongRun,
    p99_max_ms: Option<f64>,
    run: &RunResults<'_>,
) -> CommandOutput {
    let own = run.trials.iter().filter(|trial| trial.case == *case);
    let judged = own.clone().filter_map(|Trial { row, .. }| {
        let timeline = row.timeline.as_ref()?;
        Some((row, timeline, verdict::sentences(long, p99_max_ms, row, timeline)))
    });
    let worst = judged.min_by_key(|(row, _, sentences)| {
        (row.is_valid(), sentences[0].lead == verdict::SUSTAINED, row.rate() as u64)
    });
    let Some((row, timeline, mut sentences)) = worst else {
        let report =
            RunReport { sentences: missing(run.trial_set(), [case]), ..RunReport::default() };
        return CommandOutput {
            report,
            missed: Some("nothing was measured".into()),
            ..CommandOutput::default()
        };
    };
    let missed = (sentences[0].lead != verdict::SUSTAINED).then(|| terminal::line(&sentences[0]));
    if own.clone().count() > 1 {
        let lead = format!("This is the worst of {} rounds", own.count());
        sentences.push(Sentence::new(lead, "--json has all."));
    }
    let closed = if long.workload.load.rate.is_some() {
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
            "{} {} The table has stored bytes, and p50 / p99 / p99.9 with host \
             stalls{dash}.{closed}",
            load_text(&long.workload.load, &run.trial_set().valid(case)),
            long.describe()
        ),
        sentences,
        table,
        charts: charts::all(timeline, long.workload.load.rate.is_none()),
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
    CommandOutput { report, files, missed, ..CommandOutput::default() }
}
