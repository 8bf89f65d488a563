//! Repeats the trials that free page reporting has disturbed. It follows the memory that earlier
//! trials have freed, and each report stalls the disk for some tens of milliseconds.

use std::time::Duration;

use crate::metrics::row::TrialRow;
use crate::sys;

const REPEATS_MAX: u32 = 3;
/// The kernel reports every two seconds, until it has reported all free pages.
const QUIET_TIME: Duration = Duration::from_millis(2500);
/// Reports can continue for minutes, so a trial waits for their end before its attempts take
/// longer than this.
const ATTEMPTS_S_MAX: f64 = 6.0;

/// What a trial is repeated on.
pub trait TrialHost {
    fn attempt(&mut self) -> TrialRow;
    /// Sleeps for so long, and returns true if free pages were reported meanwhile.
    fn has_reports_within(&mut self, time: Duration) -> bool;
}

#[derive(Copy, Clone, Debug, Default)]
pub struct Repeats {
    /// The time for which the run may still wait for reports to end.
    pub wait_left: Duration,
    /// The time of the waits and of the discarded attempts so far.
    pub lost: Duration,
}

impl Repeats {
    /// Returns the first undisturbed attempt at a trial of so many seconds, or else the last one.
    pub fn run(&mut self, host: &mut impl TrialHost, seconds: f64) -> TrialRow {
        let mut repeats = 0;
        loop {
            if f64::from(repeats + 1) * seconds > ATTEMPTS_S_MAX {
                self.wait(host);
            }
            let mut row = host.attempt();
            if repeats > 0 {
                row.flag("repeated, because free page reporting had stalled the disk");
            }
            if repeats == REPEATS_MAX || !row.is_valid() || !is_disturbed(&row) || sys::stopped() {
                return row;
            }
            self.lost += Duration::from_secs_f64(row.seconds);
            repeats += 1;
        }
    }

    fn wait(&mut self, host: &mut impl TrialHost) {
        while self.wait_left >= QUIET_TIME && !sys::stopped() {
            self.wait_left -= QUIET_TIME;
            self.lost += QUIET_TIME;
            if !host.has_reports_within(QUIET_TIME) {
                break;
            }
        }
    }
}

/// True if the reports may have decided the p99. One stall of 50 ms in 5 s is a hundredth of the
/// time.
fn is_disturbed(row: &TrialRow) -> bool {
    row.page_reports as f64 >= (row.seconds / 5.0).max(2.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::meter::{IdleBaseline, MachineUsage};
    use crate::metrics::row::{RawMetrics, RowKind, RowLabel};

    /// A host that reports free pages in each second until `quiet_from_s`.
    struct ReportingHost {
        now_s: f64,
        quiet_from_s: f64,
        trial_s: f64,
    }

    impl ReportingHost {
        fn pass(&mut self, seconds: f64) -> u64 {
            let reporting_s = (self.quiet_from_s - self.now_s).clamp(0.0, seconds);
            self.now_s += seconds;
            reporting_s.ceil() as u64
        }
    }

    impl TrialHost for ReportingHost {
        fn attempt(&mut self) -> TrialRow {
            let wall = Duration::from_secs_f64(self.trial_s);
            let accepted = MachineUsage { wall, ..MachineUsage::default() };
            let measured = RawMetrics { bytes: 1, records: 1, accepted, ..RawMetrics::default() };
            let label = RowLabel::sample("step", RowKind::Server, 1);
            let row = TrialRow::new(label, measured, &IdleBaseline::default());
            TrialRow { page_reports: self.pass(self.trial_s), ..row }
        }

        fn has_reports_within(&mut self, time: Duration) -> bool {
            self.pass(time.as_secs_f64()) > 0
        }
    }

    /// The reports in the trial that counts, and the seconds that were lost before it.
    fn run(trial_s: f64, quiet_from_s: f64) -> (u64, f64) {
        let mut host = ReportingHost { now_s: 0.0, quiet_from_s, trial_s };
        let mut repeats = Repeats { wait_left: Duration::from_secs(60), ..Repeats::default() };
        let row = repeats.run(&mut host, trial_s);
        assert_eq!(repeats.lost.as_secs_f64(), host.now_s - trial_s);
        (row.page_reports, host.now_s - trial_s)
    }

    #[test]
    fn reports_that_outlast_the_repeats_do_not_become_a_latency() {
        assert_eq!(run(2.5, 0.0), (0, 0.0));
        assert_eq!(run(2.5, 2.5), (0, 2.5));
        assert_eq!(run(2.5, 30.0), (0, 32.5));
    }

    #[test]
    fn a_long_trial_waits_instead_of_being_repeated() {
        assert_eq!(run(50.0, 30.0), (0, 32.5));
    }

    #[test]
    fn reports_in_a_part_of_a_long_trial_do_not_become_its_p99() {
        let mut host = ReportingHost { now_s: 0.0, quiet_from_s: 18.0, trial_s: 50.0 };
        assert_eq!(Repeats::default().run(&mut host, 50.0).page_reports, 0);
    }

    #[test]
    fn reports_that_never_end_cost_a_bounded_time() {
        assert_eq!(run(2.5, f64::INFINITY), (3, 67.5));
    }
}
