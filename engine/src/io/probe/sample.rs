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

/// Returns the median of the trials and whether they agree. `None` if there are no trials or the
/// median is implausible.
pub fn combine<T: ProbeSample>(trials: &[T]) -> Option<(T, bool)> {
    let first = trials.first()?;
    let all: Vec<Vec<u64>> = trials.iter().map(ProbeSample::figures).collect();
    let spreads = (0..first.figures().len()).map(|at| {
        let mut values: Vec<u64> = all.iter().map(|figures| figures[at]).collect();
        values.sort_unstable();
        spread(&values)
    });
    let (medians, agree): (Vec<u64>, Vec<bool>) = spreads.unzip();
    let together = first.with(&medians);
    together.is_possible().then(|| (together, agree.iter().all(|agree| *agree)))
}

/// Returns the median of sorted values, and whether their quartiles are within a factor of 1.5.
fn spread(sorted: &[u64]) -> (u64, bool) {
    let (low, high) = (sorted[sorted.len() / 4], sorted[sorted.len() - 1 - sorted.len() / 4]);
    (sorted[sorted.len() / 2], high.saturating_mul(2) <= low.saturating_mul(3))
}

pub(crate) fn median(all: &mut [u64]) -> u64 {
    all.sort_unstable();
    all[all.len() / 2]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::probe::growing::GrowthCosts;

    fn growth(grows_us: u64, zeros_us: u64) -> GrowthCosts {
        GrowthCosts { direct: false, grows_us, ready_us: 100, zeros_us }
    }

    #[test]
    fn the_median_ignores_one_disturbed_trial() {
        let trials = [growth(300, 900), growth(310, 1), growth(9000, 800), growth(290, 950)];
        let trials = [&trials[..], &[growth(305, 870)]].concat();
        assert_eq!(combine(&trials), Some((growth(305, 870), true)));
        let restless = [growth(300, 900), growth(700, 900), growth(2000, 900)];
        assert_eq!(combine(&restless).map(|found| found.1), Some(false));
    }

    #[test]
    fn implausible_values_give_no_result() {
        assert_eq!(combine(&[growth(300, 1); 5]), None, "a MiB in a microsecond");
        assert_eq!(combine(&[growth(0, 900); 5]), None);
        assert_eq!(combine::<GrowthCosts>(&[]), None);
    }
}
