//! Chooses the policy to recommend, as a pure function of the results.

use super::results::{FlushResults, PolicyResult};

/// Another policy ranks above the server's default only if its latency is below this share.
const CLEARLY_LOWER: f64 = 0.5;
/// An alternative replaces a load that meets the limits only if the drive then writes less than
/// this share.
const CLEARLY_LESS_WEAR: f64 = 0.75;
/// At most this many policies get a long run.
const HOLDS_MAX: usize = 2;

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

/// Orders the policies by their steps at the user's rate: those that are safe enough first, or else
/// the safest, then those that keep up, then by latency.
pub fn ranking(results: &FlushResults) -> Vec<&PolicyResult> {
    let latency = |it: &PolicyResult| {
        results.ranked_latency(it).value * if it.policy.is_default() { CLEARLY_LOWER } else { 1.0 }
    };
    let class = |it: &PolicyResult| ((!it.is_safe).then(|| it.policy.loss()), !it.steps.keeps_up);
    let mut all: Vec<&PolicyResult> = results.candidates.iter().collect();
    all.sort_by(|a, b| class(a).cmp(&class(b)).then(latency(a).total_cmp(&latency(b))));
    all
}

/// The policies whose steps promise to meet the limits: the safest first, then the server's
/// default, then by their rank. One good round is enough for the default, so that chance does not
/// replace it. Under the default, the load that wears the drive least comes first.
fn promising(results: &FlushResults) -> Vec<&PolicyResult> {
    let mut all = ranking(results);
    all.retain(|it| {
        let is_usual = it.policy.is_default() && it.policy.alternative.is_none();
        let p99_ms = if is_usual { it.steps.p99.low } else { it.steps.p99.high };
        it.is_safe && it.steps.keeps_up && p99_ms <= it.limit_ms
    });
    let wear = |it: &PolicyResult| match (it.policy.is_default(), &it.policy.alternative) {
        (false, _) => 0.0,
        (true, None) => it.wear.unwrap_or(0.0) * CLEARLY_LESS_WEAR,
        (true, Some(_)) => it.wear.unwrap_or(f64::MAX),
    };
    let class = |it: &PolicyResult| (it.policy.loss(), !it.policy.is_default());
    all.sort_by(|a, b| class(a).cmp(&class(b)).then(wear(a).total_cmp(&wear(b))));
    all
}

/// The index of the policy that needs a long run next. The nearest one gets it if none is
/// promising.
pub fn next_to_hold(results: &FlushResults) -> Option<usize> {
    let held = results.candidates.iter().filter(|it| it.was_held);
    if held.clone().any(PolicyResult::meets_limits) || held.clone().count() >= HOLDS_MAX {
        return None;
    }
    // The last long run goes to a policy that may lose more, if there is one, because it is
    // likelier to succeed than another of the kind that has failed.
    let mut waiting = promising(results);
    waiting.retain(|it| !it.was_held);
    waiting.sort_by_key(|it| held.clone().any(|failed| failed.policy.loss() == it.policy.loss()));
    let nearest = ranking(results).into_iter().next();
    let nearest = nearest.filter(|it| held.count() == 0 && it.is_safe && it.steps.keeps_up);
    waiting.first().copied().or(nearest).map(|it| it.index)
}

/// A policy is advised if it has met the limits in its long run. If the run has ended before any,
/// the steps decide.
pub fn advise(results: &FlushResults) -> Advice<'_> {
    let held: Vec<&PolicyResult> = results.candidates.iter().filter(|it| it.was_held).collect();
    let tested = if held.is_empty() { promising(results) } else { held };
    if let Some(best) = tested.into_iter().find(|it| it.meets_limits()) {
        return Advice::Use(best);
    }
    if results.lacks_safe_policy() && !results.candidates.iter().any(|it| it.is_safe) {
        return Advice::NoResults;
    }
    // A policy without a long run may look as if it met the limits.
    let nearest = ranking(results).into_iter().find(|it| !it.meets_limits());
    nearest.map_or(Advice::NoResults, Advice::Nearest)
}
