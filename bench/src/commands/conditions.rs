//! Adds the conditions of a run to its report: the cores that it used, and the limits that cut it
//! short.

use super::RunResults;
use crate::harness::testbed::Testbed;
use crate::harness::workload::Workload;
use crate::machine::placement::Placement;
use crate::report::RunReport;
use crate::sys;
use crate::text::{counted, duration};
use crate::trials::Trial;
use crate::trials::scheduler::TrialPlan;

/// The logs that are written for reading may take this share of `--max-write`.
const LOGS_SHARE: f64 = 0.6;
const MIB: u64 = 1 << 20;

#[derive(Copy, Clone, Debug)]
pub struct LogSizes {
    /// Larger logs are cut to this size.
    pub bytes_max: u64,
    pub total_bytes: u64,
    is_cut: bool,
}

/// Finds the largest size of a log with which all fit into their share of `write_bytes_max`.
pub fn fit_logs(plan: &TrialPlan, write_bytes_max: u64) -> LogSizes {
    let mut logs = Vec::new();
    for mut workload in plan.cases.iter().map(|planned| planned.case.workload.clone()) {
        let Some(&mut bytes) = workload.log_bytes_mut() else { continue };
        // Workloads share a log if these properties are equal.
        let own = match &workload {
            Workload::Fetch(fetch) => format!("{:?}", fetch.replies.as_ref().map(|one| &one.batch)),
            Workload::Endtoend(live) if live.behind.is_some() => "appended".to_string(),
            Workload::Restart(_) => "restart".to_string(),
            Workload::Remote(remote) => format!("remote {}", remote.load.appends_to_log()),
            _ => "None".to_string(),
        };
        let log =
            (bytes, workload.target().map(|target| target.server()), workload.partitions(), own);
        if !logs.contains(&log) {
            logs.push(log);
        }
    }
    let total = |bytes_max: u64| logs.iter().map(|log| log.0.min(bytes_max)).sum::<u64>();
    let share = (write_bytes_max as f64 * LOGS_SHARE) as u64;
    let is_cut = total(u64::MAX) > share;
    let bytes_max = if is_cut { (share / logs.len() as u64 / MIB).max(1) * MIB } else { u64::MAX };
    LogSizes { bytes_max, total_bytes: total(bytes_max), is_cut }
}

/// Says that `--max-write` has ended the run. A long run has that in its headline.
fn ended_early(run: &RunResults<'_>) -> Option<String> {
    let [only] = &run.experiment.plan.cases[..] else {
        return sys::is_halted().then(|| "The run ended early, at --max-write.".to_string());
    };
    let (workload, wanted) = (&only.case.workload, only.span.seconds);
    let rows = run.trials.iter().map(|trial| &trial.row);
    let seconds = rows.clone().map(|row| row.seconds).reduce(f64::min)?;
    let is_spent =
        workload.is_closed_append() && rows.clone().any(|row| row.bytes >= only.span.bytes_max);
    let text = format!(
        "The run ended early, at --max-write: after {} of {}.",
        duration(seconds),
        duration(wanted)
    );
    (workload.mixed().is_none() && (is_spent || sys::is_halted())).then_some(text)
}

pub fn add(report: &mut RunReport, testbed: &mut Testbed, run: &RunResults<'_>, logs: LogSizes) {
    let served = run.trials.iter().filter(|trial| trial.case.workload.target().is_some());
    let placed: Vec<(&Trial, &Placement)> =
        served.filter_map(|trial| Some((trial, trial.row.placement.as_ref()?))).collect();
    let size = |placement: &Placement| placement.shards.len() + placement.clients.len();
    let largest = placed.iter().map(|(_, placement)| *placement).max_by_key(|one| size(one));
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
        logs.is_cut.then(|| format!("--max-write cut the logs to {} MiB.", logs.bytes_max / MIB)),
        ended_early(run),
    ];
    let warnings: Vec<String> = warnings.into_iter().flatten().collect();
    report.disturbed = (!warnings.is_empty()).then(|| warnings.join(" "));
}
