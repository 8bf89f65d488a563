//! A sequential test for the ratio of two cases.
//!
//! Both cases run in each block, so noise that affects a whole block cancels in their ratio. The
//! log-ratios get two confidence intervals: a t-interval, which needs few blocks on a quiet
//! machine, and a rank-based one, which is robust to outliers. No ratio is discarded. The tests in
//! `simulated` measure the error rates.

use serde::{Deserialize, Serialize};
use statrs::distribution::{ContinuousCDF, StudentsT};

/// The smallest relative difference that matters.
pub const EFFECT_MIN: f64 = 0.05;
/// A comparison may end early after this many blocks.
pub const BLOCKS_MIN: usize = 5;
/// The fewest ratios for which an interval is worth computing.
pub const RATIOS_MIN: usize = 3;
/// With fewer ratios, a difference is likely if every one of them is at least this large.
const LARGE: f64 = 1.5;
/// A comparison may end early if its interval's half-width is at most this. "5 to 260 % faster"
/// says too little while there is time for more blocks.
const NARROW: f64 = 0.1;
/// The significance level of one test. It is small because the test is repeated after every block.
const ALPHA: f64 = 0.005;
/// The level of the rank-based test, which is smaller because it is a second test on the same data.
const ALPHA_RANKS: f64 = ALPHA / 3.0;
/// The correction of the standard error for a lag-1 autocorrelation of 0.2: sqrt(1.2 / 0.8).
const AUTOCORRELATION_FACTOR: f64 = 1.22;

#[derive(Copy, Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ValueRange {
    pub low: f64,
    pub high: f64,
}

impl ValueRange {
    /// True for an interval of ratios that includes 1 and spans more than a factor of ten, or that
    /// spans more than a hundred.
    pub fn is_useless(self) -> bool {
        self.high > self.low * if self.low < 1.0 && 1.0 < self.high { 10.0 } else { 100.0 }
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Certainty {
    /// The difference is significant, and at least [`EFFECT_MIN`].
    Sure,
    /// Any difference is below [`EFFECT_MIN`].
    NoDifference,
    /// There is a difference, but only at 80 % confidence.
    Likely,
    /// The result is inconclusive.
    TooClose,
}

impl Certainty {
    /// The confidence level of such a comparison's interval.
    pub fn confidence(self) -> f64 {
        match self {
            Self::Sure => 1.0 - ALPHA,
            Self::Likely => 0.8,
            Self::NoDifference | Self::TooClose => 0.95,
        }
    }
}

/// The comparison of two cases by one metric, over their common blocks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlockComparison {
    /// The geometric mean of the ratios.
    pub times: f64,
    /// The interval on which the certainty rests, if there were enough ratios for one.
    pub range: Option<ValueRange>,
    pub certainty: Certainty,
    /// Number of ratios; there is one for each block.
    pub blocks: usize,
    /// The lag-1 autocorrelation of the blocks. If it is far above 0.2, the interval is too narrow.
    pub neighbours: f64,
}

/// Tests the ratios of two cases, one from each block. Returns `None` while more blocks could still
/// decide it, unless `is_last`. `comparisons` is the number of comparisons that a case is in, for
/// the Bonferroni correction.
pub fn compare(ratios: &[f64], comparisons: usize, is_last: bool) -> Option<BlockComparison> {
    let logs: Vec<f64> =
        ratios.iter().map(|ratio| ratio.ln()).filter(|log| log.is_finite()).collect();
    let mean = mean(&logs).exp();
    // Outliers may move the mean out of a rank-based interval. The interval's midpoint is then
    // reported.
    let middle = |range: Option<ValueRange>| match range {
        Some(ValueRange { low, high }) if !(low..=high).contains(&mean) => (low * high).sqrt(),
        _ => mean,
    };
    let found = |certainty, range| BlockComparison {
        times: middle(range),
        range,
        certainty,
        blocks: logs.len(),
        neighbours: neighbours(&logs),
    };
    let least = if is_last { RATIOS_MIN } else { BLOCKS_MIN };
    if logs.len() < least {
        return is_last.then(|| match large_in_all(ratios) {
            Some(range) => found(Certainty::Likely, Some(range)),
            None => found(Certainty::TooClose, None),
        });
    }
    let comparisons = comparisons.max(1) as f64;
    let matters = |range: &ValueRange| {
        excludes_equal(*range) && (range.low * range.high).sqrt().ln().abs() >= EFFECT_MIN.ln_1p()
    };
    let sure = Some(interval(&logs, 1.0 - ALPHA / comparisons)).filter(matters);
    let by_ranks = || rank_interval(&logs, 1.0 - ALPHA_RANKS / comparisons).filter(matters);
    if let Some(range) = sure.or_else(by_ranks) {
        return (is_last || is_narrow(range)).then(|| found(Certainty::Sure, Some(range)));
    }
    let usual = interval(&logs, 0.95);
    let is_small =
        |range: &ValueRange| range.low >= 1.0 - EFFECT_MIN && range.high <= 1.0 + EFFECT_MIN;
    let by_ranks = || rank_interval(&logs, 0.95).filter(is_small);
    if let Some(range) = Some(usual).filter(is_small).or_else(by_ranks) {
        return Some(found(Certainty::NoDifference, Some(range)));
    }
    let likely = Some(interval(&logs, 0.8)).filter(|range| excludes_equal(*range));
    let likely = likely.or_else(|| rank_interval(&logs, 0.9).filter(|at| excludes_equal(*at)));
    is_last.then(|| match likely {
        Some(range) => found(Certainty::Likely, Some(range)),
        None => found(Certainty::TooClose, Some(usual)),
    })
}

/// The 95 % confidence interval; `None` with fewer than three ratios.
pub fn interval_95(ratios: &[f64]) -> Option<ValueRange> {
    let logs: Vec<f64> = ratios.iter().map(|ratio| ratio.ln()).collect();
    (logs.len() >= RATIOS_MIN).then(|| interval(&logs, 0.95))
}

/// Two ratios are too few for an interval. But noise alone rarely gives a factor of [`LARGE`], so
/// their range is returned if both reach it.
fn large_in_all(ratios: &[f64]) -> Option<ValueRange> {
    let low = ratios.iter().copied().reduce(f64::min)?;
    let high = ratios.iter().copied().reduce(f64::max)?;
    let is_large = low >= LARGE || high <= 1.0 / LARGE;
    (is_large && ratios.len() > 1).then_some(ValueRange { low, high })
}

pub(super) fn excludes_equal(range: ValueRange) -> bool {
    range.low > 1.0 || range.high < 1.0
}

/// True if an interval is narrow, or at least narrow compared with the difference that it shows.
fn is_narrow(ValueRange { low, high }: ValueRange) -> bool {
    let (middle, half) = ((low * high).ln().abs() / 2.0, (high / low).ln() / 2.0);
    half <= NARROW.ln_1p().max(middle / 2.0)
}

pub fn mean(numbers: &[f64]) -> f64 {
    numbers.iter().sum::<f64>() / numbers.len().max(1) as f64
}

/// The t-interval for the ratio at confidence `level`. It assumes normal log-ratios.
fn interval(logs: &[f64], level: f64) -> ValueRange {
    let (n, middle) = (logs.len() as f64, mean(logs));
    let variance = logs.iter().map(|log| (log - middle).powi(2)).sum::<f64>() / (n - 1.0);
    let half =
        t_quantile((1.0 + level) / 2.0, n - 1.0) * (variance / n).sqrt() * AUTOCORRELATION_FACTOR;
    ValueRange { low: (middle - half).exp(), high: (middle + half).exp() }
}

/// The Hodges-Lehmann interval, from the means of all pairs of log-ratios. It is robust to
/// outliers. `None` if there are too few values for this level.
fn rank_interval(logs: &[f64], level: f64) -> Option<ValueRange> {
    let beyond = signed_rank(logs.len(), (1.0 - level) / 2.0)?;
    let pairs = logs.iter().enumerate();
    let mut means: Vec<f64> = pairs
        .flat_map(|(at, one)| logs[at..].iter().map(move |other| (one + other) / 2.0))
        .collect();
    means.sort_by(f64::total_cmp);
    let (low, high) = (means.get(beyond)?, means.get(means.len().checked_sub(beyond + 1)?)?);
    Some(ValueRange { low: low.exp(), high: high.exp() })
}

/// The critical value of Wilcoxon's signed-rank test at this one-sided level. `None` if `count` is
/// too small.
fn signed_rank(count: usize, probability: f64) -> Option<usize> {
    const COUNTED: usize = 60;
    if count > COUNTED {
        let n = count as f64;
        let (mean, variance) = (n * (n + 1.0) / 4.0, n * (n + 1.0) * (2.0 * n + 1.0) / 24.0);
        // The normal approximation. Student's t with a million degrees of freedom stands in for the
        // normal distribution.
        return Some(
            (mean - t_quantile(1.0 - probability, 1e6) * variance.sqrt()).max(0.0) as usize
        );
    }
    // Counts the subsets of ranks with each sum.
    let mut ways = vec![0.0; count * (count + 1) / 2 + 1];
    ways[0] = 1.0;
    for rank in 1..=count {
        for sum in (rank..ways.len()).rev() {
            ways[sum] += ways[sum - rank];
        }
    }
    let all = 2f64.powi(count as i32);
    let mut below = 0.0;
    let up_to = ways.iter().take_while(|ways| {
        below += **ways / all;
        below <= probability
    });
    up_to.count().checked_sub(1)
}

/// The quantile of Student's t with `freedom` degrees of freedom. `probability` must be above 0.5.
pub fn t_quantile(probability: f64, freedom: f64) -> f64 {
    StudentsT::new(0.0, 1.0, freedom).map_or(f64::INFINITY, |t| t.inverse_cdf(probability))
}

/// The lag-1 autocorrelation.
fn neighbours(numbers: &[f64]) -> f64 {
    let middle = mean(numbers);
    let whole: f64 = numbers.iter().map(|at| (at - middle).powi(2)).sum();
    let next: f64 = numbers.windows(2).map(|two| (two[0] - middle) * (two[1] - middle)).sum();
    if whole > 0.0 { next / whole } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_those_of_the_tables() {
        for (probability, freedom, value) in
            [(0.975, 9.0, 2.262), (0.995, 4.0, 4.604), (0.9, 2.0, 1.886)]
        {
            assert!(
                (t_quantile(probability, freedom) - value).abs() < 0.001,
                "{probability}, {freedom}"
            );
        }
        // From tables of Wilcoxon's signed-rank test, one-sided: 8 for n = 10, 52 for n = 20.
        assert_eq!((signed_rank(10, 0.025), signed_rank(20, 0.025)), (Some(8), Some(52)));
        assert_eq!(signed_rank(5, 0.025), None, "five numbers have no such interval");
    }

    #[test]
    fn one_wild_trial_does_not_hide_a_difference() {
        let mut ratios = vec![1.10, 1.12, 1.09, 1.11, 1.10, 1.13, 1.08, 1.10, 1.12, 1.11, 1.09];
        assert_eq!(compare(&ratios, 1, false).unwrap().certainty, Certainty::Sure);
        ratios[3] = 0.4;
        let found = compare(&ratios, 1, true).unwrap();
        assert_eq!(found.certainty, Certainty::Likely, "one wild turn among few weighs a lot");
        ratios.extend([1.1; 12]);
        assert_eq!(compare(&ratios, 1, false).unwrap().certainty, Certainty::Sure);
        ratios[3] = 0.05;
        let BlockComparison { times, range, .. } = compare(&ratios, 1, false).unwrap();
        let ValueRange { low, high } = range.unwrap();
        assert!(low <= times && times <= high, "{times} is told beside {low} to {high}");
    }

    #[test]
    fn a_large_difference_needs_few_trials_and_a_small_one_more() {
        assert_eq!(compare(&[30.0, 40.0], 1, true).unwrap().certainty, Certainty::Likely);
        assert_eq!(compare(&[40.0], 1, true).unwrap().certainty, Certainty::TooClose);
        assert_eq!(compare(&[1.1, 1.2], 1, true).unwrap().certainty, Certainty::TooClose);
        assert_eq!(compare(&[30.0, 40.0], 1, false), None, "there may be more to come");
        assert_eq!(compare(&[], 1, true).unwrap().certainty, Certainty::TooClose);
    }

    #[test]
    fn a_comparison_goes_on_until_it_can_say_by_how_much() {
        let mut ratios = vec![1.5, 2.6, 1.6, 2.8, 1.7, 2.5, 1.5, 2.4, 1.6, 2.7];
        assert_eq!(compare(&ratios, 1, false), None);
        let last = compare(&ratios, 1, true).unwrap();
        assert_eq!(last.certainty, Certainty::Sure, "{last:?}");
        ratios.extend_from_within(..);
        ratios.extend_from_within(..);
        assert_eq!(compare(&ratios, 1, false).unwrap().certainty, Certainty::Sure);
    }
}
