//! Aggregates the trials of each policy: everything that the advice and the report rest on.

use serde_json::{Value, json};

use super::latency::{Percentile, keeps_up};
use super::policy::Policy;
use super::search::{Cutoff, RateSearch};
use super::{FlushArgs, cases};
use crate::metrics::histogram::Latencies;
use crate::metrics::row::TrialRow;
use crate::metrics::write_path::WritePathCounts;
use crate::stats::ratio::Certainty;
use crate::stats::tail::{LimitCheck, within};
use crate::trials::Trial;
use crate::trials::trial_set::TrialSet;

/// A confirmed rate counts as the highest one if the limit broke within this factor above it.
const BRACKET_MAX: f64 = 2.0;
/// A single trial has no confidence interval, so its p99 is in doubt within this factor.
const NEAR_LIMIT: f64 = 2.0;

#[derive(Clone, Debug, Default)]
pub struct FlushResults {
    pub candidates: Vec<PolicyResult>,
    pub unmeasured: Vec<Unmeasured>,
}

/// A policy without a valid trial at the user's rate.
#[derive(Clone, Debug)]
pub struct Unmeasured {
    pub policy: Policy,
    pub reason: String,
    pub is_safe: bool,
}

/// The results of a policy, at the user's rate unless a field says otherwise.
#[derive(Clone, Debug)]
pub struct PolicyResult {
    pub policy: Policy,
    pub trials: usize,
    pub p50: Percentile,
    pub p99: Percentile,
    /// The share of records over the limit.
    pub within: LimitCheck,
    /// Whether more trials could put the p99 on the other side of the limit.
    pub is_near_limit: bool,
    pub keeps_up: bool,
    /// Whether a power cut loses no more than the user accepts.
    pub is_safe: bool,
    pub max_rate: MaxRate,
    /// The closed-loop throughput in records per second, at any latency.
    pub peak_rate: Option<f64>,
    pub syncs_per_s: Option<f64>,
    /// The sums over all trials.
    pub write_path: Option<WritePathCounts>,
    pub sync_wait_p99_ms: Option<f64>,
    pub write_amplification: Option<f64>,
    /// The most records that were seen written and not yet durable, where acks don't wait for that.
    pub exposure: Option<LossWindow>,
    /// The server's CPU seconds for 10^9 bytes: the median, and each block's number with its value.
    pub cpu_s_per_gb: Option<f64>,
    pub cpu_by_block: Vec<(u32, f64)>,
    /// The measured latencies as [`Latencies::curve`] gives them.
    pub percentiles: Vec<(f64, f64)>,
    /// All rates of the interleaved trials, ascending.
    pub by_rate: Vec<RateResult>,
}

#[derive(Copy, Clone, Debug, PartialEq)]
pub struct LossWindow {
    pub records: f64,
    /// The time in which so many records are due.
    pub ms: f64,
}

#[derive(Copy, Clone, Debug, PartialEq)]
pub struct RateResult {
    pub rate: f64,
    pub p99: Percentile,
    pub keeps_up: bool,
}

/// The highest rate that kept the p99 limit in the interleaved trials.
#[derive(Copy, Clone, Debug, PartialEq)]
pub struct MaxRate {
    pub rate: Option<f64>,
    /// The lowest rate above it that broke the limit.
    pub broke_at: Option<f64>,
    /// With a cutoff, the rate is only a lower bound, and a missing rate is unknown.
    pub cutoff: Option<Cutoff>,
}

impl MaxRate {
    /// Without a search, only the rates that the user named are known.
    pub fn new(flags: &FlushArgs, by_rate: &[RateResult], search: Option<&RateSearch>) -> Self {
        let passes = |it: &&RateResult| it.keeps_up && it.p99.measured_ms <= flags.p99;
        let failures = || by_rate.iter().filter(|it| !passes(it)).map(|it| it.rate);
        // The user's rate has the most trials, so a higher one that passed did so by chance.
        let ceiling = failures().find(|rate| *rate == flags.rate).unwrap_or(f64::MAX);
        let rate = by_rate.iter().filter(passes).map(|it| it.rate).rfind(|rate| *rate < ceiling);
        let broke_at = failures()
            .chain(search.and_then(|search| search.failed))
            .filter(|failed| *failed > rate.unwrap_or(0.0))
            .reduce(f64::min);
        let is_measured = |rate: &f64| by_rate.iter().any(|it| it.rate == *rate);
        let cutoff = match (rate.zip(broke_at), search) {
            (Some((low, high)), _) if high <= low * BRACKET_MAX => None,
            (_, None) => Some(Cutoff::NotSearched),
            (_, Some(search)) if search.passed <= rate && search.cutoff.is_some() => search.cutoff,
            (None, Some(search)) if rate.is_none() && search.passed.is_none() => None,
            (_, Some(search)) if !search.to_confirm.iter().all(is_measured) => {
                Some(search.cutoff.unwrap_or(Cutoff::InvalidTrial))
            }
            _ => Some(Cutoff::Unconfirmed),
        };
        Self { rate, broke_at, cutoff }
    }
}

impl FlushResults {
    /// `searches` is empty, or has one search for each policy.
    pub fn new(flags: &FlushArgs, trial_set: TrialSet<'_>, searches: &[RateSearch]) -> Self {
        let mut results = Self::default();
        for (index, policy) in cases::policies(flags).into_iter().enumerate() {
            let case = cases::at_rate(flags, &policy, flags.rate);
            if trial_set.valid(&case).iter().any(|trial| trial.row.latency.n > 0) {
                results.candidates.push(candidate(flags, trial_set, policy, searches.get(index)));
                continue;
            }
            let own = trial_set.0.iter().filter(|trial| trial.case == case);
            let reason = own.flat_map(|trial| trial.row.invalid.first()).next().cloned();
            let reason = reason.unwrap_or("the run ended before its first trial".into());
            let is_safe = policy.loss() <= flags.max_loss;
            results.unmeasured.push(Unmeasured { policy, reason, is_safe });
        }
        results
    }

    /// True if a policy that is safe enough has no result, so that it might meet the limits.
    pub fn lacks_safe_policy(&self) -> bool {
        self.unmeasured.iter().any(|it| it.is_safe)
    }

    /// The verdict if no policy with a result meets the limits.
    pub fn refusal(&self) -> &'static str {
        if self.lacks_safe_policy() {
            "No measured policy meets the limits"
        } else {
            "No policy meets the limits"
        }
    }
}

fn candidate(
    flags: &FlushArgs,
    trial_set: TrialSet<'_>,
    policy: Policy,
    search: Option<&RateSearch>,
) -> PolicyResult {
    let case = cases::at_rate(flags, &policy, flags.rate);
    let trials = trial_set.valid(&case);
    let rows = || trials.iter().map(|trial| &trial.row);
    let p99 = Percentile::new(trial_set, &case, 0.99);
    let within = within_limit(&trials, p99, flags.p99);
    let is_near_limit = match within.range {
        Some(_) => within.certainty == Certainty::TooClose,
        None => (1.0 / NEAR_LIMIT..NEAR_LIMIT).contains(&(p99.measured_ms / flags.p99)),
    };
    let by_rate = by_rate(flags, trial_set, &policy, search);
    let syncs_per_s =
        trial_set.median(&case, |row| Some(row.served?.write_path?.syncs() as f64 / row.seconds));
    let mut waits = Latencies::default();
    rows().filter_map(|row| row.sync_wait.as_ref()).for_each(|wait| waits.merge(wait));
    let has_waits = waits.summary().n > 0 && policy.setting() != "os";
    let closed_loop = cases::closed_loop(flags, &policy);
    PolicyResult {
        trials: trials.len(),
        p50: Percentile::new(trial_set, &case, 0.5),
        p99,
        within,
        is_near_limit,
        keeps_up: keeps_up(&trials),
        is_safe: policy.loss() <= flags.max_loss,
        max_rate: MaxRate::new(flags, &by_rate, search),
        peak_rate: trial_set.median(&closed_loop, |row| Some(row.accepted.records_per_s)),
        syncs_per_s,
        write_path: trial_set.write_path(&case),
        sync_wait_p99_ms: has_waits.then(|| waits.percentile_ms(0.99)),
        write_amplification: trial_set
            .median(&case, |row| row.write_amplification.filter(|_| !row.has_other_writers())),
        exposure: (rows().filter_map(exposed_records).reduce(f64::max))
            .map(|records| LossWindow { records, ms: records / flags.rate * 1e3 }),
        cpu_s_per_gb: trial_set.median(&case, |row| row.cpu_s_per_gb.server),
        cpu_by_block: rows()
            .filter_map(|row| Some((row.block, row.cpu_s_per_gb.server?)))
            .collect(),
        percentiles: trial_set.latencies_with_stalls(&case).curve(),
        by_rate,
        policy,
    }
}

fn exposed_records(row: &TrialRow) -> Option<f64> {
    let [_, bytes_max] = row.exposed_bytes?;
    Some(bytes_max as f64 * row.records as f64 / row.bytes.max(1) as f64)
}

fn within_limit(trials: &[&Trial], p99: Percentile, limit_ms: f64) -> LimitCheck {
    let latencies = trials.iter().filter_map(|trial| trial.row.histogram.as_ref());
    let latencies: Vec<&Latencies> = latencies.filter(|it| it.summary().n > 0).collect();
    let slower: Vec<f64> = latencies.iter().map(|it| it.slower_than(limit_ms)).collect();
    let records = latencies.iter().map(|it| it.summary().n).sum();
    // The p99 in the table decides. The mean of the trials' shares can differ from it by a hair.
    let holds = p99.measured_ms <= limit_ms;
    match within(&slower, records, true) {
        Some(within) => LimitCheck { holds, ..within },
        None => LimitCheck { slower: 0.0, range: None, holds, certainty: Certainty::TooClose },
    }
}

fn by_rate(
    flags: &FlushArgs,
    trial_set: TrialSet<'_>,
    policy: &Policy,
    search: Option<&RateSearch>,
) -> Vec<RateResult> {
    let mut rates = cases::other_rates(flags);
    rates.push(flags.rate);
    rates.extend(search.iter().flat_map(|search| &search.to_confirm));
    rates.sort_by(f64::total_cmp);
    rates.dedup();
    let result = |rate: f64| {
        let case = cases::at_rate(flags, policy, rate);
        let (p99, keeps_up) =
            (Percentile::new(trial_set, &case, 0.99), keeps_up(&trial_set.valid(&case)));
        (p99.measured_ms > 0.0).then_some(RateResult { rate, p99, keeps_up })
    };
    rates.into_iter().filter_map(result).collect()
}

impl PolicyResult {
    /// Returns true if the policy keeps up with the user's rate, within the p99 limit.
    pub fn is_fast(&self) -> bool {
        self.keeps_up && self.within.holds
    }

    /// True if a safe policy's trials leave open on which side of the limit its p99 lies.
    pub fn is_doubtful(&self) -> bool {
        self.is_safe && self.keeps_up && self.is_near_limit
    }

    pub fn meets_limits(&self) -> bool {
        self.is_fast() && self.is_safe
    }

    /// An element of `details.answer.candidates`, where `p50_ms` and `p99_ms` leave out host
    /// stalls.
    pub fn json(&self) -> Value {
        json!({
            "arm": self.policy.row_name(),
            "label": self.policy.label(),
            "flags": self.policy.flags,
            "loss": self.policy.loss(),
            "rounds": self.trials,
            "p50_ms": self.p50.without_stalls_ms,
            "p50_with_stops_ms": self.p50.measured_ms,
            "p99_ms": self.p99.without_stalls_ms,
            "p99_with_stops_ms": self.p99.measured_ms,
            "p99_judged_ms": self.p99.measured_ms,
            "cpu_s_per_gb": self.cpu_s_per_gb,
            "device_bytes": self.write_amplification,
            "most": self.peak_rate,
            "max_rate": self.max_rate.rate,
            "max_rate_cutoff": self.max_rate.cutoff,
            "syncs_per_s": self.syncs_per_s,
            "write_path": self.write_path,
            "sync_wait_p99_ms": self.sync_wait_p99_ms,
            "exposed_records": self.exposure.map(|exposure| exposure.records),
            "is_fast": self.is_fast(),
            "is_safe": self.is_safe,
            "within": self.within,
        })
    }
}
