//! Adds the conditions of a run to its report: the cores that it used, and the limits that cut it
//! short.

use super::RunResults;
use crate::harness::testbed::Testbed;
use crate::harness::workload::Workload;
use crate::machine::placement::Placement;
use crate::report::RunReport;
use crate::sys;
use crate::text::{counted, duration, size};
use crate::trials::Trial;
use crate::trials::scheduler::TrialPlan;

/// A trial that its limit cuts to less than this, and than a tenth of its time, is no result.
const MEANINGFUL_S: f64 = 0.1;
const LIMITS: &str = "--max-write or the free space";

fn is_cut(trial: &Trial, trial_bytes: u64) -> bool {
    trial.case.workload.is_closed_append() && trial.row.bytes >= trial_bytes
}

/// Invalidates the trials of a question that had too few bytes to mean anything.
pub fn refuse_short(trials: &mut [Trial], plan: &TrialPlan, trial_bytes: u64) {
    for trial in trials.iter_mut().filter(|it| is_cut(it, trial_bytes) && plan.cases.len() > 1) {
        let planned = plan.cases.iter().find(|planned| planned.case == trial.case);
        if trial.row.seconds < planned.map_or(0.0, |it| it.span.seconds / 10.0).min(MEANINGFUL_S) {
            let bytes = size(trial_bytes);
            let why = format!("{LIMITS} leaves only {bytes} for a trial; allow more");
            trial.row.invalid.push(why);
        }
    }
}

/// Says that `--max-write` has ended the run or its trials. A long run has that in its headline.
fn ended_early(run: &RunResults<'_>, trial_bytes: u64) -> Option<String> {
    let cut = run.trials.iter().filter(|it| is_cut(it, trial_bytes) || sys::is_halted());
    let seconds = cut.map(|trial| trial.row.seconds).reduce(f64::min).map(duration);
    Some(match &run.experiment.plan.cases[..] {
        [only] if only.case.workload.mixed().is_some() => return None,
        [only] => {
            let wanted = duration(only.span.seconds);
            format!("The run ended early, after {} of {wanted}: {LIMITS} was used up.", seconds?)
        }
        _ if sys::is_halted() => format!("The run ended early: {LIMITS} was used up."),
        _ => format!("{LIMITS} cut trials to as little as {}.", seconds?),
    })
}

pub fn add(report: &mut RunReport, testbed: &mut Testbed, run: &RunResults<'_>, trial_bytes: u64) {
    let served = run.trials.iter().filter(|trial| trial.case.workload.target().is_some());
    let placed: Vec<(&Trial, &Placement)> =
        served.filter_map(|trial| Some((trial, trial.row.placement.as_ref()?))).collect();
    let threads = |placement: &Placement| placement.shards.len() + placement.clients.len();
    let largest = placed.iter().map(|(_, placement)| *placement).max_by_key(|one| threads(one));
    if let Some(largest) = largest {
        let is_only = placed.iter().all(|(_, placement)| *placement == largest);
        let up_to = if is_only { "" } else { "up to " };
        let cores = format!("{up_to}{}", largest.text());
        report.asked = format!("{} Cores: {cores}.", report.asked).trim_start().to_string();
        testbed.env.facts.insert("cores".into(), cores);
    }
    let shared = largest.and_then(|placement| placement.oversubscription.as_ref());
    let idle = placed.iter().find(|(trial, placement)| {
        let is_spread = matches!(trial.case.workload, Workload::Produce(_) | Workload::Fetch(_));
        is_spread && trial.case.workload.partitions() < placement.shards.len()
    });
    let widest = run.trials.iter().map(|trial| trial.case.workload.partitions()).max();
    let dirs = testbed.device.dirs.len();
    let warnings = [
        report.disturbed.take(),
        shared.map(|why| format!("Oversubscribed: {why}.")),
        idle.map(|(trial, placement)| {
            let partitions = counted(trial.case.workload.partitions(), "partition");
            format!("{} shards have only {partitions}, so some are idle.", placement.shards.len())
        }),
        widest.filter(|widest| *widest < dirs).map(|widest| {
            format!("This load uses only {widest} of the {dirs} directories at a time.")
        }),
        (run.log_bytes_max).map(|it| format!("{LIMITS} cut the logs to {} MiB.", it >> 20)),
        ended_early(run, trial_bytes),
    ];
    let warnings: Vec<String> = warnings.into_iter().flatten().collect();
    report.disturbed = (!warnings.is_empty()).then(|| warnings.join(" "));
}
