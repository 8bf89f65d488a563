//! The loads under which each policy is measured.
//!
//! Policies are topics of one server wherever their flags allow it. A policy that loses too much
//! gets only the trials that fill its row in the table, and the time goes to the others.

use super::Flush;
use super::policy::Policy;
use crate::load::library::Sender;
use crate::questions::MOST;
use crate::served::subject::Target;
use crate::turns::engine::{Entrant, Question};
use crate::work::task::{Case, Produce, Restart, Task};
use crate::work::workbench::{MANY_PARTITIONS, Span};

/// The number of trials for a case about which nothing is left to decide.
pub const FEW_TRIALS: u32 = 2;
/// With a budget of at least this many seconds, or with a number of rounds, the run also measures
/// other rates and restarts.
const LONG_S: f64 = 150.0;
/// The number of trials that fill a segment. Some segments must roll within a run, because that is
/// part of a policy's latencies.
const SEGMENT_TRIALS: f64 = 2.5;
const SEGMENT_BYTES_MIN: f64 = 4.0 * 1048576.0;
/// The length of a closed-loop trial, as a share of a trial at the user's rate.
const PEAK_TRIAL_SHARE: f64 = 0.25;

pub fn policies(flags: &Flush) -> Vec<Policy> {
    if flags.arms.is_empty() { Policy::built_in(flags.partitions) } else { flags.arms.clone() }
}

pub fn trial_seconds(flags: &Flush) -> f64 {
    flags.time.seconds.unwrap_or(1.0)
}

/// Returns true if there is time to measure more than the experiment needs.
pub fn is_long(flags: &Flush) -> bool {
    flags.time.budget.map_or(flags.time.rounds.is_some(), |budget| budget >= LONG_S)
}

/// The rates of `--rates`. Without that flag, a long run takes four around the user's rate.
pub fn other_rates(flags: &Flush) -> Vec<f64> {
    let mut rates = flags.rates.clone();
    if rates.is_empty() && is_long(flags) {
        rates.extend([0.25, 2.5, 10.0, 40.0].map(|factor| flags.rate * factor));
    }
    rates.retain(|rate| *rate != flags.rate && (1.0..=1e8).contains(rate));
    rates.sort_by(f64::total_cmp);
    rates.dedup();
    rates
}

/// The cases that are known before the search.
pub fn question(flags: &Flush) -> Result<Question, String> {
    let span = span(flags, 1.0);
    let entrant = |case, span, least| Entrant { case, span, least, field: 0 };
    let mut question = Question::default();
    for policy in &policies(flags) {
        let case = at_rate(flags, policy, flags.rate);
        if policy.loss() <= flags.max_loss {
            question.limits.push((case.clone(), flags.p99));
        }
        let entrants = &mut question.entrants;
        entrants.push(entrant(case, span, FEW_TRIALS));
        entrants.push(entrant(closed_loop(flags, policy), closed_loop_span(flags), 1));
        for rate in other_rates(flags) {
            entrants.push(entrant(at_rate(flags, policy, rate), span, FEW_TRIALS));
        }
        for load in &flags.also {
            entrants.push(entrant(other_load(flags, policy, load)?, span, FEW_TRIALS));
        }
        if is_long(flags) {
            entrants.push(entrant(restart(policy), span, 1));
        }
    }
    Ok(question)
}

/// An open-loop trial that takes `share` of the time of a trial at the user's rate.
pub fn span(flags: &Flush, share: f64) -> Span {
    let seconds = trial_seconds(flags) * share;
    Span { seconds, bytes_max: u64::MAX, warm_up: flags.limits.warm_up }
}

pub fn closed_loop_span(flags: &Flush) -> Span {
    Span { seconds: trial_seconds(flags) * PEAK_TRIAL_SHARE, ..MOST }
}

/// The user's load as a closed loop, at peak throughput.
pub fn closed_loop(flags: &Flush, policy: &Policy) -> Case {
    produce(flags, policy, None, Vec::new())
}

/// The user's load at `rate` records per second. Segments are small only at the rates that the user
/// named: at the rates of the search they would roll many times a second. With many partitions,
/// even small ones would not fill, and one topic serves all rates.
pub fn at_rate(flags: &Flush, policy: &Policy, rate: f64) -> Case {
    let is_named = rate == flags.rate || other_rates(flags).contains(&rate);
    let mut topic_config = Vec::new();
    if is_named && flags.partitions < MANY_PARTITIONS && !policy.flags.contains("--segment-bytes") {
        let bytes = flags.rate * flags.records.sizes().mean() * trial_seconds(flags);
        let segment_bytes = (bytes * SEGMENT_TRIALS).max(SEGMENT_BYTES_MIN) as u64;
        topic_config.push(format!("segment.bytes={segment_bytes}"));
    }
    produce(flags, policy, Some(rate), topic_config)
}

fn produce(flags: &Flush, policy: &Policy, rate: Option<f64>, topic_config: Vec<String>) -> Case {
    let task = Task::Produce(Produce {
        records: flags.records.clone(),
        target: Target { flags: policy.flags.clone(), topic_config, ..Target::default() },
        rate,
        poisson: flags.poisson,
        by: Sender::Frames,
        shape: flags.shape,
        partitions: flags.partitions,
    });
    Case { name: policy.row_name(), against: None, task }
}

/// A load of `--also`, whose flags replace those of the user's load.
fn other_load(flags: &Flush, policy: &Policy, load: &str) -> Result<Case, String> {
    let base = at_rate(flags, policy, flags.rate);
    let task = base.task.with(load).map_err(|why| format!("--also \"{load}\": {why}"))?;
    Ok(Case { name: format!("{} {load}", base.name), against: None, task })
}

fn restart(policy: &Policy) -> Case {
    let target = Target { flags: policy.flags.clone(), ..Target::default() };
    let task = Task::Restart(Restart { target, log: 256 << 20 });
    Case { name: policy.row_name(), against: None, task }
}
