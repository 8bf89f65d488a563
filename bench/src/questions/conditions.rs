//! Adds the conditions of a run to its report: the cores that it used, and the limits that cut it
//! short.

use super::Survey;
use crate::answer::Answer;
use crate::machine::env::Env;
use crate::machine::placement::Placement;
use crate::sys;
use crate::text::counted;
use crate::turns::Turn;
use crate::turns::engine::Question;
use crate::work::task::Task;

/// The logs that are written for reading may take this share of `--max-write`.
const LOGS_SHARE: f64 = 0.6;
const MIB: u64 = 1 << 20;

/// The sizes of the logs that a run writes before it reads them.
#[derive(Copy, Clone, Debug)]
pub struct Logs {
    /// Larger logs are cut to this size.
    pub bytes_max: u64,
    pub total_bytes: u64,
    is_cut: bool,
}

/// Finds the largest size of a log with which all fit into their share of `write_bytes_max`.
pub fn fit_logs(question: &Question, write_bytes_max: u64) -> Logs {
    let mut logs = Vec::new();
    for mut task in question.entrants.iter().map(|entrant| entrant.case.task.clone()) {
        let Some(&mut bytes) = task.log_bytes_mut() else { continue };
        // Workloads share a log if these properties are equal.
        let own = match &task {
            Task::Fetch(fetch) => format!("{:?}", fetch.replies.as_ref().map(|one| &one.batch)),
            Task::Endtoend(live) if live.behind.is_some() => "appended".to_string(),
            Task::Restart(_) => "restart".to_string(),
            _ => "None".to_string(),
        };
        let log = (bytes, task.target().map(|target| target.server()), task.partitions(), own);
        if !logs.contains(&log) {
            logs.push(log);
        }
    }
    let total = |bytes_max: u64| logs.iter().map(|log| log.0.min(bytes_max)).sum::<u64>();
    let share = (write_bytes_max as f64 * LOGS_SHARE) as u64;
    let is_cut = total(u64::MAX) > share;
    let bytes_max = match is_cut {
        true => (share / logs.len() as u64 / MIB).max(1) * MIB,
        false => u64::MAX,
    };
    Logs { bytes_max, total_bytes: total(bytes_max), is_cut }
}

pub fn add(answer: &mut Answer, env: &mut Env, survey: &Survey<'_>, logs: Logs) {
    let served = survey.turns.iter().filter(|turn| turn.case.task.target().is_some());
    let placed: Vec<(&Turn, &Placement)> =
        served.filter_map(|turn| Some((turn, turn.row.placement.as_ref()?))).collect();
    let size = |placement: &Placement| placement.shards.len() + placement.clients.len();
    let largest = placed.iter().map(|(_, placement)| *placement).max_by_key(|one| size(one));
    if let Some(largest) = largest {
        let is_only = placed.iter().all(|(_, placement)| *placement == largest);
        let up_to = if is_only { "" } else { "up to " };
        let cores = format!("{up_to}{}", largest.text());
        answer.asked = format!("{} Cores: {cores}.", answer.asked).trim_start().to_string();
        env.facts.insert("cores".into(), cores);
    }
    let shared = largest.and_then(|placement| placement.oversubscription.as_ref());
    let idle = placed.iter().find(|(turn, placement)| {
        let is_spread = matches!(turn.case.task, Task::Produce(_) | Task::Fetch(_));
        is_spread && turn.case.task.partitions() < placement.shards.len()
    });
    let warnings = [
        answer.disturbed.take(),
        shared.map(|why| format!("Oversubscribed: {why}.")),
        idle.map(|(turn, placement)| {
            let partitions = counted(turn.case.task.partitions(), "partition");
            format!("{} shards have only {partitions}, so some are idle.", placement.shards.len())
        }),
        logs.is_cut.then(|| format!("--max-write cut the logs to {} MiB.", logs.bytes_max / MIB)),
        sys::is_halted().then(|| "The run ended early, at --max-write.".to_string()),
    ];
    let warnings: Vec<String> = warnings.into_iter().flatten().collect();
    answer.disturbed = (!warnings.is_empty()).then(|| warnings.join(" "));
}
