//! Finds the loads that an experiment compares, by single trials before the interleaved ones.
//!
//! Each trial's load may depend on the results before it, as in a search for a peak. The best of
//! several noisy trials is too high, so these results only choose loads: a report shows the
//! trials that follow. Those are interleaved ones, or the steps of a rising load
//! ([`Search::hold`]).

use std::io;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use super::Trial;
use super::scheduler::timed_bar;
use crate::harness::testbed::{Testbed, TrialSpan};
use crate::harness::workload::Case;
use crate::sys;

/// The block number of a search's trials. Interleaved blocks count from 1.
pub const SEARCH_BLOCK: u32 = 0;
/// The name of the trials that measure the drives before a run.
pub const SIZING: &str = "sizing";
/// The share of the budget after which a search gets no more trials.
const SEARCH_SHARE: f64 = 0.45;

pub struct Search<'a> {
    testbed: &'a mut Testbed,
    began: Instant,
    deadline: Option<Instant>,
    bar: ProgressBar,
    /// The trials so far, with those of an interrupted run that this one continues.
    trials: Vec<Trial>,
    keep: &'a mut dyn FnMut(&Trial) -> io::Result<()>,
    kept: io::Result<()>,
}

impl<'a> Search<'a> {
    pub fn new(
        testbed: &'a mut Testbed,
        began: Instant,
        budget: Option<Duration>,
        trials: Vec<Trial>,
        keep: &'a mut dyn FnMut(&Trial) -> io::Result<()>,
    ) -> Self {
        let deadline = budget.map(|budget| began + budget.mul_f64(SEARCH_SHARE));
        Self { testbed, began, deadline, bar: ProgressBar::hidden(), trials, keep, kept: Ok(()) }
    }

    /// Measures a case once; a second call returns the same trial. Returns `None` if the trial is
    /// invalid, or if the search has used up its share of the time.
    pub fn trial(&mut self, case: &Case, span: &TrialSpan) -> Option<Trial> {
        let trial = if self.is_over() {
            self.known(case, SEARCH_BLOCK)
        } else {
            self.hold(case, SEARCH_BLOCK, span)
        };
        trial.filter(|trial| trial.row.is_valid())
    }

    /// Measures a case for a block, whatever the time, unless a run that this one continues has
    /// done so. Returns `None` if the run was stopped before.
    pub fn hold(&mut self, case: &Case, block: u32, span: &TrialSpan) -> Option<Trial> {
        let known = self.known(case, block);
        if known.is_some() || self.kept.is_err() || sys::stopped() {
            return known;
        }
        self.bar.set_message(case.title());
        let trial = Trial { case: case.clone(), row: self.testbed.run_trial(case, block, span) };
        self.testbed.close(case);
        self.bar.set_position(self.bar.elapsed().as_millis() as u64);
        if !sys::stopped() {
            self.kept = (self.keep)(&trial);
        }
        self.trials.push(trial.clone());
        Some(trial)
    }

    /// Shows the time that has passed of `expected`, and the case that runs.
    pub fn show_progress(&mut self, expected: Duration) {
        self.bar = timed_bar(expected, self.began);
    }

    pub fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    fn known(&self, case: &Case, block: u32) -> Option<Trial> {
        self.trials.iter().find(|it| it.case == *case && it.row.block == block).cloned()
    }

    pub fn testbed(&mut self) -> &mut Testbed {
        self.testbed
    }

    pub fn is_over(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
            || self.kept.is_err()
            || sys::stopped()
    }

    pub fn into_trials(self) -> io::Result<Vec<Trial>> {
        self.bar.finish_and_clear();
        self.kept.map(|()| self.trials)
    }
}
