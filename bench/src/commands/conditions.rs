//! Adds the conditions of a run to its report: the cores that it used, a drive that changed or fell
//! behind, and the limits that cut it short.

use super::RunResults;
use crate::harness::testbed::Testbed;
use crate::harness::workload::{Case, Workload};
use crate::machine::placement::Placement;
use crate::metrics::row::TrialRow;
use crate::report::RunReport;
use crate::report::data::Estimate;
use crate::report::noise::noise_warnings;
use crate::sys;
use crate::text::{counted, duration, rounded, size};
use crate::trials::scheduler::TrialPlan;
use crate::trials::{Trial, can_continue};

/// A trial that its limit cuts to less than this, and than a tenth of its time, is no result.
const MEANINGFUL_S: f64 = 0.1;
/// The drive has changed if its bandwidth, or its sync time, differs by more than this factor.
const SPEED_CHANGED: f64 = 1.5;
const SYNC_CHANGED: f64 = 2.5;
const LIMITS: &str = "--max-write or the free space";

fn is_cut(trial: &Trial, trial_bytes: u64) -> bool {
    trial.case.workload.is_closed_append() && trial.row.bytes >= trial_bytes
}

fn is_too_short(row: &TrialRow, planned_s: f64) -> bool {
    row.seconds < (planned_s / 10.0).min(MEANINGFUL_S)
}

/// Invalidates the trials of a question that had too few bytes to mean anything.
pub fn refuse_short(trials: &mut [Trial], plan: &TrialPlan, trial_bytes: u64) {
    for trial in trials.iter_mut().filter(|it| is_cut(it, trial_bytes) && plan.cases.len() > 1) {
        let planned = plan.cases.iter().find(|planned| planned.case == trial.case);
        if is_too_short(&trial.row, planned.map_or(0.0, |it| it.span.seconds)) {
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
        _ if run.experiment.is_stepped => {
            sys::is_halted().then(|| format!("The run ended early: {LIMITS} was used up."))?
        }
        [only] if only.case.workload.mixed().is_some() => return None,
        [only] => {
            let wanted = duration(only.span.seconds);
            format!("The run ended early, after {} of {wanted}: {LIMITS} was used up.", seconds?)
        }
        _ if sys::is_halted() => format!("The run ended early: {LIMITS} was used up."),
        _ => format!("{LIMITS} cut trials to as little as {}.", seconds?),
    })
}

/// Says that the drive's own bandwidth or sync time has changed from one measurement to another.
fn drive_changed(run: &RunResults<'_>) -> Option<String> {
    let alone = run.searched.iter().chain(run.trials).filter(
        |trial| matches!(&trial.case.workload, Workload::Ceiling(it) if it.shows_write_bandwidth()),
    );
    let speeds = alone.filter(|it| it.row.is_valid()).map(|it| it.row.rate() / 1e6);
    let is_local = |it: &&Trial| it.case.workload.target().is_none_or(|it| it.is_managed());
    let syncs = run.trials.iter().filter(is_local).map(|it| it.row.sentinel_us / 1e3);
    let part = |all: Option<Estimate>, factor: f64, what: &str, unit: &str| {
        let all = all.filter(|all| all.high > all.low * factor)?;
        Some(format!("{what} {}-{} {unit}", rounded(all.low), rounded(all.high)))
    };
    let parts = [
        part(Estimate::median(speeds), SPEED_CHANGED, "it wrote", "MB/s"),
        part(Estimate::median(syncs.filter(|ms| *ms > 0.0)), SYNC_CHANGED, "a sync took", "ms"),
    ];
    let parts = parts.into_iter().flatten().reduce(|one, other| format!("{one}, {other}"))?;
    Some(format!("The drive changed in the run: {parts}."))
}

/// Names the row that has outrun the drive most, because its rate cannot last.
fn outran_drive(run: &RunResults<'_>) -> Option<String> {
    let trials = run.trial_set();
    let rates = |case: &Case| {
        (!trials.keeps_drive_pace(case)).then_some(())?;
        let acked = trials.median(case, |row| Some(row.rate() / 1e6))?;
        Some((
            case.title(),
            acked,
            trials.median(case, |row| Some(row.sustained().bytes_per_s / 1e6))?,
        ))
    };
    let cases = run.experiment.plan.cases.iter().filter(|_| !run.experiment.pays_write_back);
    let all = cases.filter_map(|planned| rates(&planned.case));
    let (name, acked, sustained) = all.max_by(|a, b| (a.1 / a.2).total_cmp(&(b.1 / b.2)))?;
    Some(format!(
        "'{name}' was acked from the page cache at {} MB/s, but the drive sustains only {} MB/s.",
        rounded(acked),
        rounded(sustained)
    ))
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
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let is_unfinished = sys::is_interrupted() && can_continue(run.trials);
    let warnings = [
        is_unfinished.then(|| "The run was interrupted, so this answer is provisional.".into()),
        noise_warnings(run.trials, cores, testbed.env.no_disk(), run.experiment.shows_stalls),
        drive_changed(run),
        outran_drive(run),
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
