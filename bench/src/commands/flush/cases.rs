//! The loads under which each policy is measured.
//!
//! Policies are topics of one server wherever their flags allow it. A policy that loses too much
//! gets only the trials that fill its row in the table, and the time goes to the others.

use super::FlushArgs;
use super::policy::Policy;
use crate::harness::testbed::{MANY_PARTITIONS, TrialSpan};
use crate::harness::workload::{Case, ProduceWorkload, RestartWorkload, Workload};
use crate::server::target::{Loss, ServerSpec};
use crate::trials::scheduler::{PlannedCase, TrialPlan};

/// The number of trials for a case about which nothing is left to decide.
pub const FEW_TRIALS: u32 = 2;
/// With a budget of at least this many seconds, or with a number of rounds, the run also measures
/// other rates and restarts.
const LONG_S: f64 = 150.0;
/// The number of trials that fill a segment. Some segments must roll within a run, because that is
/// part of a policy's latencies.
const SEGMENT_TRIALS: f64 = 2.5;
/// The upper bound is the server's default.
const SEGMENT_BYTES: (u64, u64) = (4 << 20, 1 << 30);

pub fn policies(flags: &FlushArgs) -> Vec<Policy> {
    let mut all =
        if flags.arms.is_empty() { Policy::built_in(flags.partitions) } else { flags.arms.clone() };
    all.extend(flags.remote.as_ref().map(|remote| remote.advised.clone()));
    all
}

pub fn trial_seconds(flags: &FlushArgs) -> f64 {
    flags.time.seconds.unwrap_or(1.0)
}

/// Returns true if there is time to measure more than the experiment needs.
pub fn is_long(flags: &FlushArgs) -> bool {
    flags.time.budget.map_or(flags.time.rounds.is_some(), |budget| budget >= LONG_S)
}

/// The rates of `--rates`. Without that flag, a long run takes four around the user's rate.
pub fn other_rates(flags: &FlushArgs) -> Vec<f64> {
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
pub fn plan(flags: &FlushArgs) -> Result<TrialPlan, String> {
    let span = span(flags, 1.0);

    let mut plan = TrialPlan::default();
    for policy in &policies(flags) {
        let case = at_rate(flags, policy, flags.rate);
        if policy.loss() <= flags.max_loss {
            plan.limits.push((case.clone(), flags.p99));
        }
        let cases = &mut plan.cases;
        cases.push(PlannedCase::new(case, span, FEW_TRIALS));
        cases.push(PlannedCase::new(closed_loop(flags, policy), span, 1));
        for rate in other_rates(flags) {
            cases.push(PlannedCase::new(at_rate(flags, policy, rate), span, FEW_TRIALS));
        }
        for load in &flags.also {
            cases.push(PlannedCase::new(other_load(flags, policy, load)?, span, FEW_TRIALS));
        }
        // A restart needs a second server, which cannot share the prefix.
        if is_long(flags) && policy.loss() != Loss::Remote {
            cases.push(PlannedCase::new(restart(policy), span, 1));
        }
    }
    Ok(plan)
}

/// A trial that takes `share` of the time of a trial at the user's rate.
pub fn span(flags: &FlushArgs, share: f64) -> TrialSpan {
    let seconds = trial_seconds(flags) * share;
    flags.limits.span(seconds)
}

/// The user's load as a closed loop, at peak throughput.
pub fn closed_loop(flags: &FlushArgs, policy: &Policy) -> Case {
    produce(flags, policy, None, Vec::new())
}

/// The user's load at `rate` records per second. Segments are small only at the rates that the user
/// named: at the rates of the search they would roll many times a second. With many partitions,
/// even small ones would not fill, and one topic serves all rates.
pub fn at_rate(flags: &FlushArgs, policy: &Policy, rate: f64) -> Case {
    let is_named = rate == flags.rate || other_rates(flags).contains(&rate);
    let mut topic_config = Vec::new();
    if is_named && flags.partitions < MANY_PARTITIONS && !policy.flags.contains("--segment-bytes") {
        let bytes = flags.rate * flags.records.sizes().mean() * trial_seconds(flags);
        let segment_bytes =
            ((bytes * SEGMENT_TRIALS) as u64).clamp(SEGMENT_BYTES.0, SEGMENT_BYTES.1);
        topic_config.push(format!("segment.bytes={segment_bytes}"));
    }
    produce(flags, policy, Some(rate), topic_config)
}

fn produce(
    flags: &FlushArgs,
    policy: &Policy,
    rate: Option<f64>,
    topic_config: Vec<String>,
) -> Case {
    let remote = flags.remote.as_ref().filter(|remote| remote.advised == *policy);
    let policy = remote.map_or(policy, |remote| &remote.measured);
    let target = ServerSpec { topic_config, ..ServerSpec::with_flags(&policy.flags) };
    let produce = ProduceWorkload::new(flags.records.clone(), target, rate, flags.shape);
    let (poisson, partitions) = (flags.poisson, flags.partitions);
    let workload = Workload::Produce(ProduceWorkload { poisson, partitions, ..produce });
    Case::new(policy.row_name(), workload)
}

/// A load of `--also`, whose flags replace those of the user's load.
fn other_load(flags: &FlushArgs, policy: &Policy, load: &str) -> Result<Case, String> {
    let base = at_rate(flags, policy, flags.rate);
    let workload = base.workload.with(load).map_err(|why| format!("--also \"{load}\": {why}"))?;
    Ok(Case::new(format!("{} {load}", base.name), workload))
}

fn restart(policy: &Policy) -> Case {
    let target = ServerSpec::with_flags(policy.flags.clone());
    let workload = Workload::Restart(RestartWorkload { target, log: 256 << 20 });
    Case::new(policy.row_name(), workload)
}
