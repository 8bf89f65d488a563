//! Judges the trials of a case: their latency with and without host stalls, and their backlog.

use crate::harness::workload::Case;
use crate::server::target::Loss;
use crate::trials::Trial;
use crate::trials::trial_set::TrialSet;

/// Host stalls matter if leaving them out changes a latency by more than this share.
const STALL_SHARE_MIN: f64 = 0.2;

/// The share of a trial's records that may lack an ack at its end without proving an overload.
const BACKLOG_SHARE_MAX: f64 = 0.1;

/// With remote acks, the records of about this many seconds always wait for a tick and its PUT.
const REMOTE_BACKLOG_S: f64 = 0.15;

/// A percentile of all trials together.
#[derive(Copy, Clone, Debug, PartialEq)]
pub struct Percentile {
    pub measured_ms: f64,
    pub without_stalls_ms: f64,
}

impl Percentile {
    pub fn new(trial_set: TrialSet<'_>, case: &Case, quantile: f64) -> Self {
        let measured_ms = trial_set.latencies_with_stalls(case).percentile_ms(quantile);
        let rest = trial_set.latencies(case);
        // A stall may have covered all records of a short trial.
        let without_stalls_ms =
            if rest.summary().n > 0 { rest.percentile_ms(quantile) } else { measured_ms };
        Self { measured_ms, without_stalls_ms }
    }

    pub fn stalls_matter(self) -> bool {
        self.without_stalls_ms < self.measured_ms * (1.0 - STALL_SHARE_MIN)
    }
}

/// Returns true if the server kept up in most trials. One slow sync at the end of a short trial
/// leaves a small backlog too, so that is left to the p99 limit.
pub fn keeps_up(trials: &[&Trial]) -> bool {
    let has_small_backlog = |Trial { case, row }: &Trial| {
        let is_remote = case.workload.target().is_some_and(|it| it.loss() == Loss::Remote);
        let seconds =
            row.seconds * BACKLOG_SHARE_MAX + if is_remote { REMOTE_BACKLOG_S } else { 0.0 };
        row.open.as_ref().is_some_and(|it| (it.behind as f64) < it.offered * seconds)
    };
    let good = trials.iter().filter(|trial| trial.kept_up() || has_small_backlog(trial));
    good.count() * 2 > trials.len()
}
