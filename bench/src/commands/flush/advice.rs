//! Chooses the policy to recommend, as a pure function of the results.

use super::results::{FlushResults, PolicyResult};
use crate::stats::ratio::compare;

/// A policy is preferred for its cost if it needs less than this share of the other's CPU time.
const CHEAPER: f64 = 2.0 / 3.0;

#[derive(Copy, Clone, Debug)]
pub enum Advice<'a> {
    /// This policy meets the limits.
    Use(&'a PolicyResult),
    /// No policy meets the limits, and this one is nearest.
    Nearest(&'a PolicyResult),
    /// No policy has a result, or none of those that are safe enough.
    NoResults,
}

impl<'a> Advice<'a> {
    pub fn recommended(self) -> Option<&'a PolicyResult> {
        match self {
            Advice::Use(candidate) => Some(candidate),
            Advice::Nearest(_) | Advice::NoResults => None,
        }
    }

    /// The policy that the report is about.
    pub fn subject(self) -> Option<&'a PolicyResult> {
        match self {
            Advice::Use(candidate) | Advice::Nearest(candidate) => Some(candidate),
            Advice::NoResults => None,
        }
    }

    pub fn recommends(self, candidate: &PolicyResult) -> bool {
        self.recommended().is_some_and(|own| own.policy == candidate.policy)
    }
}

/// Among the policies that meet the limits, the safest wins, then the server's default, then the
/// lowest p99. Another one wins only if it clearly needs a third less CPU time.
///
/// If none meets the limits, the nearest is the one with the lowest p99 among those that are safe
/// enough, or else among the safest. An overloaded policy's p99 includes its queue.
pub fn advise(results: &FlushResults) -> Advice<'_> {
    let by_p99 = |one: &PolicyResult, other: &PolicyResult| {
        one.p99.measured_ms.total_cmp(&other.p99.measured_ms)
    };
    let rank = |it: &PolicyResult| (it.policy.loss(), !it.policy.is_default());
    let eligible = results.candidates.iter().filter(|it| it.meets_limits());
    let first = eligible.clone().min_by(|a, b| rank(a).cmp(&rank(b)).then(by_p99(a, b)));
    if let Some(first) = first {
        return Advice::Use(
            eligible.fold(first, |best, other| if is_cheaper(other, best) { other } else { best }),
        );
    }
    if results.lacks_safe_policy() && !results.candidates.iter().any(|it| it.is_safe) {
        return Advice::NoResults;
    }
    let distance = |it: &PolicyResult| (!it.is_safe).then(|| it.policy.loss());
    let all = results.candidates.iter();
    let nearest = all.min_by(|a, b| distance(a).cmp(&distance(b)).then(by_p99(a, b)));
    nearest.map_or(Advice::NoResults, Advice::Nearest)
}

/// Compares the CPU time block by block.
fn is_cheaper(one: &PolicyResult, other: &PolicyResult) -> bool {
    let ratio = |(block, cpu): &(u32, f64)| {
        let (_, other_cpu) = other.cpu_by_block.iter().find(|(other, _)| other == block)?;
        (*cpu > 0.0 && *other_cpu > 0.0).then(|| cpu / other_cpu)
    };
    let ratios: Vec<f64> = one.cpu_by_block.iter().filter_map(ratio).collect();
    let range = compare(&ratios, 1, true).and_then(|compared| compared.range);
    range.is_some_and(|range| range.high < CHEAPER)
}
