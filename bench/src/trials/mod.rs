//! Interleaved trials: the cases run in many short trials instead of few long ones, in random order
//! within each block, until all tests are decided or the time is used up.

pub mod metric;
pub mod scheduler;
pub mod search;
pub mod trial_set;

use serde::{Deserialize, Serialize};

use crate::harness::workload::Case;
use crate::metrics::row::TrialRow;
use metric::Metric;

/// The fraction of the due records that may be unacked at the end of a trial. More means that the
/// queue grows.
const BEHIND_SHARE_MAX: f64 = 0.02;
/// With slow acks, the records due within this multiple of the p50 may be unacked. A server that
/// keeps up has about one p50 of records in flight; with a growing queue it has two by the end.
const BEHIND_P50_MAX: f64 = 1.5;
/// The cap on that allowance, as a fraction of the due records. A latency that would excuse more is
/// itself a sign of overload.
const OVERLOAD_SHARE: f64 = 0.2;

/// A longer queue is still no overload if it has grown by at most this fraction of the due records.
const GROWTH_SHARE_MAX: f64 = BEHIND_SHARE_MAX / 4.0;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Trial {
    pub case: Case,
    pub row: TrialRow,
}

impl Trial {
    /// True for a soak or a workload, which has its verdict even if it ends early.
    pub fn is_long_run(&self) -> bool {
        self.row.timeline.is_some() && self.case.workload.mixed().is_some_and(|it| !it.is_step)
    }

    pub fn kept_up(&self) -> bool {
        let Some(open) = &self.row.open else { return true };
        let p50_s = Metric::P50.of(&self.row).unwrap_or_default() / 1e6;
        // The row's time includes the wait for the last acks, which grows with an overload.
        let offered_s = self.row.seconds.min(self.row.records as f64 / open.offered);
        let slow = (p50_s * BEHIND_P50_MAX).min(offered_s * OVERLOAD_SHARE);
        let seconds = (offered_s * BEHIND_SHARE_MAX).max(slow);
        let is_short = (open.behind as f64) < open.offered * seconds;
        let growth_max = open.offered * offered_s * GROWTH_SHARE_MAX + 1.0;
        let is_steady = open.growth.is_some_and(|records| records as f64 <= growth_max);
        (is_short || is_steady) && !self.row.outruns_drive()
    }
}

/// True if a later run can continue these trials after an interruption, so that they are no result
/// yet.
pub fn can_continue(trials: &[Trial]) -> bool {
    !trials.iter().any(Trial::is_long_run)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::harness::workload::Workload;
    use crate::machine::meter::{IdleBaseline, MachineUsage};
    use crate::metrics::histogram::{Latencies, LatencyPercentiles};
    use crate::metrics::row::{OpenLoopMetrics, RawMetrics, RowKind, RowLabel};

    /// A trial of a second at 10,000 records per second, all with this latency.
    fn trial(latency_ms: u64, behind: u64) -> Trial {
        let mut latencies = Latencies::default();
        (0..10_000).for_each(|_| latencies.record(Duration::from_millis(latency_ms)));
        let accepted = MachineUsage { wall: Duration::from_secs(1), ..MachineUsage::default() };
        let (lag, warm_up) = (LatencyPercentiles::default(), LatencyPercentiles::default());
        let open = Some(OpenLoopMetrics { offered: 10_000.0, behind, growth: None, lag, warm_up });
        let measured =
            RawMetrics { records: 10_000, latencies, accepted, open, ..RawMetrics::default() };
        let label = RowLabel::sample("a", RowKind::Server, 1);
        let workload = Workload::parse(["produce".to_string()]).expect("a task");
        let case = Case::new("a", workload);
        Trial { case, row: TrialRow::new(label, measured, &IdleBaseline::default()) }
    }

    #[test]
    fn slow_acks_at_a_steady_rate_keep_up_and_a_growing_queue_does_not() {
        assert!(trial(50, 500).kept_up(), "these 500 records are on their way as at any moment");
        assert!(!trial(50, 1000).kept_up());
        assert!(!trial(900, 7000).kept_up(), "a third was taken, and all of it late");
        let mut drained_long = trial(900, 4100);
        drained_long.row.seconds = 3.0;
        assert!(!drained_long.kept_up(), "the time to drain is no allowance");
        let grown = |records| {
            let mut slow = trial(125, 2400);
            slow.row.open.as_mut().unwrap().growth = Some(records);
            slow.kept_up()
        };
        assert!(grown(20) && !grown(600), "a commit every 250 ms leaves a long queue at times");
        assert!(trial(1, 150).kept_up() && !trial(1, 250).kept_up());
    }
}
