//! Sums up what all shards give one drive, and asks `policy::bandwidth` about each window of that.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use crate::io::drive_budget::DriveBudget;
use crate::policy::bandwidth::{BandwidthRule, DriveWindow, Transfers, WINDOW};
use crate::types::Micros;

#[derive(Debug, Default)]
pub struct DriveMeter {
    is_bandwidth_limited: AtomicBool,
    window_began_us: AtomicU64,
    transfers: [AtomicU64; Transfers::COUNTS],
    /// No shard waits for this lock: one that finds it taken leaves the window to its holder.
    judge: Mutex<Judge>,
}

#[derive(Debug, Default)]
struct Judge {
    rule: BandwidthRule,
    behind_sum: Micros,
    /// A simulation has taken the decision over.
    is_overruled: bool,
}

impl DriveMeter {
    #[inline]
    pub fn is_bandwidth_limited(&self) -> bool {
        self.is_bandwidth_limited.load(Relaxed)
    }

    /// Replaces the rule's decisions, so that a simulation can change the route at any moment.
    #[cfg(feature = "unstable-internals")]
    pub fn overrule(&self, is_bandwidth_limited: bool) {
        self.judge.lock().expect("the rule does not panic").is_overruled = true;
        self.is_bandwidth_limited.store(is_bandwidth_limited, Relaxed);
    }

    pub(super) fn add(&self, transfers: &Transfers) {
        for (sum, part) in self.transfers.iter().zip(transfers.counts()) {
            if part > 0 {
                sum.fetch_add(part, Relaxed);
            }
        }
    }

    /// Call this when a timed append has become durable.
    pub(super) fn end_window_if_due(&self, budget: &DriveBudget, now: Micros) {
        let length = now.since(Micros(self.window_began_us.load(Relaxed)));
        let Some(Ok(mut judge)) = (length >= WINDOW).then(|| self.judge.try_lock()) else { return };
        self.window_began_us.store(now.0, Relaxed);
        let transfers =
            Transfers::from_counts(self.transfers.each_ref().map(|it| it.swap(0, Relaxed)));
        let (behind_sum, spare_bytes) = (budget.lag().behind_sum(), budget.take_spare_bytes());
        let behind = behind_sum.since(std::mem::replace(&mut judge.behind_sum, behind_sum));
        let window = DriveWindow { length, behind, spare_bytes, transfers };
        let is_limited = judge.rule.judge(window, now);
        tracing::trace!(is_limited, ?window, "a drive's window has ended");
        if !judge.is_overruled && self.is_bandwidth_limited.swap(is_limited, Relaxed) != is_limited
        {
            tracing::debug!(
                is_bandwidth_limited = is_limited,
                ?window,
                "a drive changes its route"
            );
        }
    }
}
