//! Interleaved trials: the cases run in many short trials instead of few long ones, in random order
//! within each block, until all tests are decided or the time is used up.

pub mod engine;
pub mod evidence;
pub mod figure;
pub mod search;

use serde::{Deserialize, Serialize};

use crate::figures::row::Row;
use crate::work::task::Case;
use figure::Figure;

/// The fraction of the due records that may be unacked at the end of a trial. More means that the
/// queue grows.
const BEHIND_SHARE_MAX: f64 = 0.02;
/// With slow acks, the records due within this multiple of the p50 may be unacked. A server that
/// keeps up has about one p50 of records in flight; with a growing queue it has two by the end.
const BEHIND_P50_MAX: f64 = 1.5;
/// The cap on that allowance, as a fraction of the due records. A latency that would excuse more is
/// itself a sign of overload.
const OVERLOAD_SHARE: f64 = 0.2;

/// A case and the metrics of one of its trials.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Turn {
    pub case: Case,
    pub row: Row,
}

impl Turn {
    /// True if the server kept up with the offered rate.
    pub fn kept_up(&self) -> bool {
        let Some(open) = &self.row.open else { return true };
        let p50_s = Figure::P50.of(&self.row).unwrap_or_default() / 1e6;
        let slow = (p50_s * BEHIND_P50_MAX).min(self.row.seconds * OVERLOAD_SHARE);
        let seconds = (self.row.seconds * BEHIND_SHARE_MAX).max(slow);
        (open.behind as f64) < open.offered * seconds
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::figures::histogram::{Latencies, Summary};
    use crate::figures::row::{Arm, Label, Measured, OpenLoop, Work};
    use crate::machine::meter::{Idle, Window};
    use crate::work::task::Task;

    /// A trial of a second at 10,000 records per second, all with this latency.
    fn turn(latency_ms: u64, behind: u64) -> Turn {
        let mut latencies = Latencies::default();
        (0..10_000).for_each(|_| latencies.record(Duration::from_millis(latency_ms)));
        let accepted = Window { wall: Duration::from_secs(1), ..Window::default() };
        let (lag, warm_up) = (Summary::default(), Summary::default());
        let open = Some(OpenLoop { offered: 10_000.0, behind, lag, warm_up });
        let measured = Measured { latencies, accepted, open, ..Measured::default() };
        let label = Label {
            name: "a".into(),
            arm: Arm::Server,
            work: Work::Served,
            pass: 1,
            setup: String::new(),
            exposure: None,
        };
        let task = Task::parse(["produce".to_string()]).expect("a task");
        let case = Case { name: "a".into(), against: None, task };
        Turn { case, row: Row::new(label, measured, &Idle::default()) }
    }

    #[test]
    fn slow_acks_at_a_steady_rate_keep_up_and_a_growing_queue_does_not() {
        assert!(turn(50, 500).kept_up(), "these 500 records are on their way as at any moment");
        assert!(!turn(50, 1000).kept_up());
        assert!(!turn(900, 7000).kept_up(), "a third was taken, and all of it late");
        assert!(turn(1, 150).kept_up() && !turn(1, 250).kept_up());
    }
}
