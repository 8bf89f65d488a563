//! Searches for each policy's highest rate within the p99 limit.
//!
//! A closed-loop trial gives the first rate, so that few trials overload the server: those take
//! seconds to drain. Short open-loop trials then bisect. The policies take one step each in turn,
//! so that a deadline costs all of them precision and none its result. The rate that is found is
//! only a candidate, which the interleaved trials confirm.

use serde::Serialize;
use serde_json::{Value, json};

use super::latency::keeps_up;
use super::policy::Policy;
use super::{FlushArgs, cases};
use crate::harness::testbed::TrialSpan;
use crate::trials::Trial;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::search::Search;

/// The first rate, as a share of the closed-loop throughput.
const FIRST_SHARE: f64 = 0.7;
/// The factor of a step while every rate so far kept the limit.
const STEP_UP: f64 = 1.4;
/// The divisor of a step while every rate so far broke the limit.
const STEP_DOWN: f64 = 2.5;
/// A search ends when a rate that broke the limit is within this factor of one that kept it.
const PRECISION: f64 = 1.3;
/// The same for a policy that loses too much.
const COARSE_PRECISION: f64 = 1.7;
const STEPS_MAX: usize = 7;
/// Below this many requests per second, a short trial has too few samples.
const REQUESTS_PER_S_MIN: f64 = 200.0;
/// The length of a step of the search, as a share of a trial.
const SEARCH_TRIAL_SHARE: f64 = 0.3;
/// This share of the rate found is confirmed too, because one short trial may keep the limit by
/// chance.
const FALLBACK_SHARE: f64 = 0.6;
/// The share of `--max-write` for the search and its confirmation.
const WRITES_SHARE: f64 = 0.7;
/// A closed-loop throughput below this share of the user's rate rules a policy out.
const HOPELESS_SHARE: f64 = 0.5;

/// The reason why the highest rate is not known, or is known only as a lower bound.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cutoff {
    Time,
    Bytes,
    /// A trial failed, or the load generator could not send at its rate.
    InvalidTrial,
    /// The rates that the search found broke the limit in the interleaved trials.
    Unconfirmed,
    /// `--rates` replaced the search.
    NotSearched,
}

/// The state of one policy's search. All rates are in records per second.
#[derive(Clone, Debug, Default)]
pub struct RateSearch {
    /// The highest rate that kept the limit.
    pub passed: Option<f64>,
    /// The lowest rate that broke it.
    pub failed: Option<f64>,
    pub cutoff: Option<Cutoff>,
    /// The rates that the interleaved trials measure for this search.
    pub to_confirm: Vec<f64>,
    /// The lowest rate with an invalid trial.
    invalid: Option<f64>,
    peak: Option<f64>,
    /// The bytes that a record has cost on the device in the latest trial.
    device_bytes_per_record: f64,
    steps: usize,
    is_finished: bool,
}

#[derive(Copy, Clone, Debug)]
struct Bounds {
    rate_min: f64,
    /// The highest rate for which `--max-write` leaves enough bytes.
    rate_max: f64,
    precision: f64,
    steps_max: usize,
}

impl RateSearch {
    /// Returns the next rate to try, or ends the search.
    fn next_rate(&mut self, bounds: Bounds) -> Option<f64> {
        let upper = [self.failed, self.invalid].into_iter().flatten().reduce(f64::min);
        let by_upper = (upper != self.failed).then_some(Cutoff::InvalidTrial);
        let wanted = match (self.passed, upper) {
            (Some(low), Some(high)) if high <= low * bounds.precision => return self.end(by_upper),
            (Some(low), Some(high)) => (low * high).sqrt(),
            (Some(low), None) => low * STEP_UP,
            (None, Some(high)) if high <= bounds.rate_min => return self.end(by_upper),
            (None, Some(high)) => high / STEP_DOWN,
            (None, None) => self.peak.unwrap_or_default() * FIRST_SHARE,
        };
        let wanted = two_digits(wanted).max(bounds.rate_min);
        let rate = wanted.min(two_digits(bounds.rate_max));
        let lowest_useful = self.passed.map_or(bounds.rate_min, |low| low * STEP_UP.sqrt());
        if rate < wanted && rate < lowest_useful {
            return self.end(Some(Cutoff::Bytes));
        }
        if self.steps >= bounds.steps_max {
            return self.end(Some(Cutoff::Time));
        }
        self.steps += 1;
        Some(rate)
    }

    fn end(&mut self, cutoff: Option<Cutoff>) -> Option<f64> {
        (self.is_finished, self.cutoff) = (true, cutoff);
        None
    }

    fn record(&mut self, rate: f64, keeps_limit: bool) {
        if keeps_limit { self.passed = Some(rate) } else { self.failed = Some(rate) }
    }
}

/// Rounds down to two significant digits, so that the table shows the rate that was measured.
fn two_digits(rate: f64) -> f64 {
    let step = 10f64.powi(rate.max(10.0).log10().floor() as i32 - 1);
    (rate / step).floor() * step
}

/// Runs the searches, and adds the rates to confirm to `plan`. Returns one search for each
/// policy.
pub fn run(flags: &FlushArgs, trials: &mut Search<'_>, plan: &mut TrialPlan) -> Vec<RateSearch> {
    let policies = cases::policies(flags);
    let bytes_left = trials.testbed().bytes_left() as f64 * WRITES_SHARE;
    let searches = vec![RateSearch::default(); policies.len()];
    let mut searcher = Searcher { flags, searches, bytes_left };
    while searcher.searches.iter().any(|search| !search.is_finished) {
        for (index, policy) in policies.iter().enumerate() {
            if !searcher.searches[index].is_finished {
                searcher.step(trials, index, policy);
            }
        }
    }
    for (policy, search) in policies.iter().zip(&mut searcher.searches) {
        add_confirmation(flags, policy, search, plan);
    }
    searcher.searches
}

/// The searches of all policies, which share the bytes that may be written.
struct Searcher<'a> {
    flags: &'a FlushArgs,
    searches: Vec<RateSearch>,
    bytes_left: f64,
}

impl Searcher<'_> {
    fn step(&mut self, trials: &mut Search<'_>, index: usize, policy: &Policy) {
        let (flags, bounds) = (self.flags, self.bounds(index, policy));
        let search = &mut self.searches[index];
        let (case, span) = if search.peak.is_none() {
            let mut span = TrialSpan { warm_up: 0.0, ..cases::span(flags, SEARCH_TRIAL_SHARE) };
            let share = self.bytes_left / (cases::policies(flags).len() * STEPS_MAX) as f64;
            span.bytes_max = span.bytes_max.min(share as u64);
            (cases::closed_loop(flags, policy), span)
        } else if let Some(rate) = search.next_rate(bounds) {
            (cases::at_rate(flags, policy, rate), cases::span(flags, SEARCH_TRIAL_SHARE))
        } else {
            return;
        };
        let Some(trial) = trials.trial(&case, &span) else {
            match case.workload.rate() {
                _ if trials.is_over() => drop(search.end(Some(Cutoff::Time))),
                Some(rate) => search.invalid = Some(rate),
                None => drop(search.end(Some(Cutoff::InvalidTrial))),
            }
            return;
        };
        let row = &trial.row;
        let written = row.bytes as f64 * row.write_amplification.unwrap_or(1.0).max(1.0);
        search.device_bytes_per_record = written / row.records.max(1) as f64;
        self.bytes_left -= written * (1.0 + span.warm_up / span.seconds);
        match case.workload.rate() {
            Some(rate) => search.record(rate, keeps_up(&[&trial]) && p99_ms(&trial) <= flags.p99),
            None => search.peak = Some(row.accepted.records_per_s),
        }
    }

    /// Unfinished searches share equally what the confirmation of the finished ones leaves.
    fn bounds(&self, index: usize, policy: &Policy) -> Bounds {
        let flags = self.flags;
        let seconds = |share: f64, trials: u32| {
            let span = cases::span(flags, share);
            span.warm_up + span.seconds * f64::from(trials)
        };
        let confirm_s = seconds(1.0, confirmations(flags)) * (1.0 + FALLBACK_SHARE);
        let finished = self.searches.iter().filter(|search| search.is_finished);
        let sharers = self.searches.len() - finished.clone().count();
        let bytes_per_s = |it: &RateSearch| it.passed.unwrap_or(0.0) * it.device_bytes_per_record;
        let reserved = finished.map(bytes_per_s).sum::<f64>() * confirm_s;
        let share = (self.bytes_left - reserved).max(0.0) / sharers as f64;
        let record_bytes = self.searches[index].device_bytes_per_record.max(1.0);
        Bounds {
            rate_min: REQUESTS_PER_S_MIN * f64::from(flags.records.batch),
            rate_max: share / record_bytes / (seconds(SEARCH_TRIAL_SHARE, 1) + confirm_s),
            precision: if policy.loss() <= flags.max_loss { PRECISION } else { COARSE_PRECISION },
            steps_max: if flags.common.smoke { 1 } else { STEPS_MAX },
        }
    }
}

fn p99_ms(trial: &Trial) -> f64 {
    trial.row.histogram.as_ref().map_or(0.0, |latencies| latencies.percentile_ms(0.99))
}

/// An element of the JSON field `details.search`.
pub fn trial_json(trial: &Trial) -> Value {
    json!({
        "arm": trial.case.name,
        "rate": trial.case.workload.rate(),
        "records_per_s": trial.row.accepted.records_per_s,
        "p99_judged_ms": p99_ms(trial),
        "keeps_up": keeps_up(&[trial]),
        "invalid": trial.row.invalid,
    })
}

fn confirmations(flags: &FlushArgs) -> u32 {
    flags.time.rounds.unwrap_or(cases::FEW_TRIALS * if cases::is_long(flags) { 2 } else { 1 })
}

fn add_confirmation(
    flags: &FlushArgs,
    policy: &Policy,
    search: &mut RateSearch,
    plan: &mut TrialPlan,
) {
    if let Some(passed) = search.passed {
        let fallback = two_digits(passed * FALLBACK_SHARE);
        // The user's rate is measured anyway, and is the better fallback where it is higher.
        let needs_fallback = !(fallback..passed).contains(&flags.rate);
        search.to_confirm.push(passed);
        search.to_confirm.extend(needs_fallback.then_some(fallback));
    }
    for rate in &search.to_confirm {
        let case = cases::at_rate(flags, policy, *rate);
        if plan.cases.iter().all(|planned| planned.case != case) {
            // The less important rates leave time for more trials at the user's rate.
            let is_important = search.passed == Some(*rate) && policy.loss() <= flags.max_loss;
            let trials_min = confirmations(flags).div_ceil(if is_important { 1 } else { 2 });
            plan.cases.push(PlannedCase::new(case, cases::span(flags, 1.0), trials_min));
        }
    }
    // More trials of an overloaded policy would take the time that the others need.
    let is_below = |rate: Option<f64>| rate.is_some_and(|it| it < flags.rate * HOPELESS_SHARE);
    if is_below(search.peak) && is_below(search.failed) {
        let case = cases::at_rate(flags, policy, flags.rate);
        plan.limits.retain(|(other, _)| *other != case);
        let own = plan.cases.iter_mut().filter(|planned| planned.case == case);
        own.for_each(|planned| planned.trials_min = 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUNDS: Bounds =
        Bounds { rate_min: 200.0, rate_max: 1e8, precision: PRECISION, steps_max: STEPS_MAX };

    /// Searches a server that takes 150,000 records per second, and keeps the limit up to `knee`.
    fn search(knee: f64, bounds: Bounds) -> RateSearch {
        let mut search = RateSearch { peak: Some(150_000.0), ..RateSearch::default() };
        while let Some(rate) = search.next_rate(bounds) {
            assert!(rate <= bounds.rate_max, "{rate}");
            search.record(rate, rate <= knee);
        }
        search
    }

    #[test]
    fn the_search_finds_the_rate_of_the_limit_and_not_the_peak_throughput() {
        for knee in [5_000.0, 25_000.0, 120_000.0, 300_000.0] {
            let found = search(knee, BOUNDS);
            assert!((knee / PRECISION..=knee).contains(&found.passed.unwrap()), "{found:?}");
            assert_eq!(found.cutoff, None);
        }
    }

    #[test]
    fn a_search_that_ends_early_keeps_its_reason() {
        let capped = search(1e6, Bounds { rate_max: 50_000.0, ..BOUNDS });
        assert_eq!((capped.passed, capped.cutoff), (Some(50_000.0), Some(Cutoff::Bytes)));
        let no_bytes = search(1e6, Bounds { rate_max: 0.0, ..BOUNDS });
        assert_eq!((no_bytes.passed, no_bytes.cutoff), (None, Some(Cutoff::Bytes)));
        assert_eq!(search(1e6, Bounds { steps_max: 2, ..BOUNDS }).cutoff, Some(Cutoff::Time));
        let never = search(0.0, Bounds { steps_max: 20, ..BOUNDS });
        assert_eq!((never.passed, never.failed, never.cutoff), (None, Some(200.0), None));
    }
}
