//! Finds the loads that an experiment compares, by single trials before the interleaved ones.
//!
//! Each trial's load may depend on the results before it, as in a search for a peak. The best of
//! several noisy trials is too high, so these results only choose loads: a report shows the
//! interleaved trials that follow.

use std::io;
use std::time::Instant;

use super::Trial;
use crate::harness::testbed::{Testbed, TrialSpan};
use crate::harness::workload::Case;
use crate::sys;

/// The block number of a search's trials. Interleaved blocks count from 1.
pub const SEARCH_BLOCK: u32 = 0;
/// The name of the trials that measure the drives before a run.
pub const SIZING: &str = "sizing";

pub struct Search<'a> {
    testbed: &'a mut Testbed,
    deadline: Option<Instant>,
    /// The trials so far, with those of an interrupted run that this one continues.
    trials: Vec<Trial>,
    keep: &'a mut dyn FnMut(&Trial) -> io::Result<()>,
    kept: io::Result<()>,
}

impl<'a> Search<'a> {
    pub fn new(
        testbed: &'a mut Testbed,
        deadline: Option<Instant>,
        trials: Vec<Trial>,
        keep: &'a mut dyn FnMut(&Trial) -> io::Result<()>,
    ) -> Self {
        Self { testbed, deadline, trials, keep, kept: Ok(()) }
    }

    /// Measures a case once; a second call returns the same trial. Returns `None` if the trial is
    /// invalid, or if the search has used up its share of the time.
    pub fn trial(&mut self, case: &Case, span: &TrialSpan) -> Option<Trial> {
        if let Some(known) = self.trials.iter().find(|trial| trial.case == *case) {
            return Some(known.clone()).filter(|trial| trial.row.is_valid());
        }
        if self.is_over() {
            return None;
        }
        let trial =
            Trial { case: case.clone(), row: self.testbed.run_trial(case, SEARCH_BLOCK, span) };
        self.testbed.close(case);
        if !sys::stopped() {
            self.kept = (self.keep)(&trial);
        }
        self.trials.push(trial.clone());
        Some(trial).filter(|trial| trial.row.is_valid())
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
        self.kept.map(|()| self.trials)
    }
}
