//! Combines repeated short benchmarks into one result, for settings that are `auto`.
//!
//! Other load disturbs a benchmark, so it runs in several trials. The result is their median, and
//! their spread tells whether it is reliable.

use std::fmt;

/// The result of one trial of a benchmark, as a list of values.
pub trait ProbeSample: Copy + fmt::Display {
    fn figures(&self) -> Vec<u64>;

    /// A copy with other values, in the order of [`ProbeSample::figures`].
    fn with(&self, figures: &[u64]) -> Self;

    /// False for implausible values, which mean that the trials were too few or disturbed.
    fn is_possible(&self) -> bool;
}

pub(crate) fn median(all: &mut [u64]) -> u64 {
    all.sort_unstable();
    all[all.len() / 2]
}
