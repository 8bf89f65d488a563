//! Compares two things: is one of them faster, by how much, and how sure is that?
//!
//! Both are measured in turn, block by block. Whatever disturbs a whole block disturbs both, and
//! cancels out in their ratio. The logarithms of the ratios are judged in two ways. A t-interval
//! around their mean needs few blocks while the machine is calm. An interval from their ranks is
//! hardly widened by a few wild turns. No ratio is left out as an outlier. The tests in `simulated`
//! show how often the result is wrong.

use serde::{Deserialize, Serialize};
use statrs::distribution::{ContinuousCDF, StudentsT};

/// A difference below this share is too small to matter.
pub const MATTERS: f64 = 0.05;
/// A comparison may end early after this many blocks.
pub const BLOCKS_MIN: usize = 5;
/// The fewest ratios for which an interval is worth computing.
pub const RATIOS_MIN: usize = 3;
/// With fewer ratios, a difference is likely if every one of them is at least this large.
const LARGE: f64 = 1.5;
/// A comparison may end early if its interval is at most this wide, to each side. "5 to 260 %
/// faster" says too little while there is time for more blocks.
const NARROW: f64 = 0.1;
/// Probability that one check calls two equal things different. It is this small because there is a
/// check after every block.
const WRONG_AT_ONE_LOOK: f64 = 0.005;
/// The same for the interval from ranks. It is smaller still, because this is a second test in each
/// check.
const WRONG_BY_RANKS: f64 = WRONG_AT_ONE_LOOK / 3.0;
/// Neighbouring blocks are a little alike (their correlation is about 0.2). So the mean scatters
/// more than it would with independent blocks, by the square root of 1.2 / 0.8.
const ALIKE: f64 = 1.22;

/// An interval that holds a value, such as a ratio, where 1 means equal.
#[derive(Copy, Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Range {
    pub low: f64,
    pub high: f64,
}

/// The certainty of a comparison.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Certainty {
    /// The two differ, and by enough to matter.
    Sure,
    /// If there is a difference, it is below [`MATTERS`].
    NoDifference,
    /// One of them seems to be faster, but only with a confidence of 80 %.
    Likely,
    /// The measurements do not show which one is faster.
    TooClose,
}

impl Certainty {
    /// The probability with which the interval of such a comparison holds the true ratio.
    pub fn confidence(self) -> f64 {
        match self {
            Certainty::Sure => 1.0 - WRONG_AT_ONE_LOOK,
            Certainty::Likely => 0.8,
            Certainty::NoDifference | Certainty::TooClose => 0.95,
        }
    }
}

/// The comparison of two things by one figure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Compared {
    /// The geometric mean of the ratios.
    pub times: f64,
    /// The interval on which the certainty rests, if there were enough ratios for one.
    pub range: Option<Range>,
    pub certainty: Certainty,
    /// Number of ratios; there is one for each block.
    pub blocks: usize,
    /// Correlation of neighbouring blocks, from -1 to 1. If it is far above 0.2, the interval is
    /// too narrow.
    pub neighbours: f64,
}

/// Judges the ratios of two things, one from each block. Returns `None` while more blocks could
/// still decide it. `rivals` is the number of things that the same one is compared with. Each of
/// these comparisons may be wrong, so with more rivals each must be surer. `is_last` says that
/// there will be no more blocks.
pub fn compare(ratios: &[f64], rivals: usize, is_last: bool) -> Option<Compared> {
    let logs: Vec<f64> =
        ratios.iter().map(|ratio| ratio.ln()).filter(|log| log.is_finite()).collect();
    let mean = mean(&logs).exp();
    // A few wild turns may move the mean out of an interval from ranks. Then the middle of the
    // interval is reported instead.
    let middle = |range: Option<Range>| match range {
        Some(Range { low, high }) if !(low..=high).contains(&mean) => (low * high).sqrt(),
        _ => mean,
    };
    let found = |certainty, range| Compared {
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
    let rivals = rivals.max(1) as f64;
    let matters = |range: &Range| {
        excludes_equal(*range) && (range.low * range.high).sqrt().ln().abs() >= MATTERS.ln_1p()
    };
    let sure = Some(interval(&logs, 1.0 - WRONG_AT_ONE_LOOK / rivals)).filter(matters);
    let by_ranks = || rank_interval(&logs, 1.0 - WRONG_BY_RANKS / rivals).filter(matters);
    if let Some(range) = sure.or_else(by_ranks) {
        return (is_last || says_how_much(range)).then(|| found(Certainty::Sure, Some(range)));
    }
    let usual = interval(&logs, 0.95);
    let is_small = |range: &Range| range.low >= 1.0 - MATTERS && range.high <= 1.0 + MATTERS;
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

/// The interval that holds the true ratio with a probability of 95 %; `None` with fewer than three
/// ratios.
pub fn usual_range(ratios: &[f64]) -> Option<Range> {
    let logs: Vec<f64> = ratios.iter().map(|ratio| ratio.ln()).collect();
    (logs.len() >= RATIOS_MIN).then(|| interval(&logs, 0.95))
}

/// Two ratios are too few for an interval. But noise alone seldom makes one thing half as fast
/// again as an equal one, so the range of the ratios is returned if both are that large.
fn large_in_all(ratios: &[f64]) -> Option<Range> {
    let low = ratios.iter().copied().reduce(f64::min)?;
    let high = ratios.iter().copied().reduce(f64::max)?;
    let is_large = low >= LARGE || high <= 1.0 / LARGE;
    (is_large && ratios.len() > 1).then_some(Range { low, high })
}

fn excludes_equal(range: Range) -> bool {
    range.low > 1.0 || range.high < 1.0
}

/// True if an interval is narrow, or at least narrow compared with the difference that it shows.
fn says_how_much(Range { low, high }: Range) -> bool {
    let (middle, half) = ((low * high).ln().abs() / 2.0, (high / low).ln() / 2.0);
    half <= NARROW.ln_1p().max(middle / 2.0)
}

pub fn mean(numbers: &[f64]) -> f64 {
    numbers.iter().sum::<f64>() / numbers.len().max(1) as f64
}

/// The interval that holds the true ratio with probability `level`, if the logarithms are normally
/// distributed.
fn interval(logs: &[f64], level: f64) -> Range {
    let (n, middle) = (logs.len() as f64, mean(logs));
    let variance = logs.iter().map(|log| (log - middle).powi(2)).sum::<f64>() / (n - 1.0);
    let half = student((1.0 + level) / 2.0, n - 1.0) * (variance / n).sqrt() * ALIKE;
    Range { low: (middle - half).exp(), high: (middle + half).exp() }
}

/// The same interval, computed from the means of all pairs of logarithms (Hodges and Lehmann). Only
/// their ranks count, so a few wild values hardly change it. `None` if there are too few values for
/// this level.
fn rank_interval(logs: &[f64], level: f64) -> Option<Range> {
    let beyond = signed_rank(logs.len(), (1.0 - level) / 2.0)?;
    let pairs = logs.iter().enumerate();
    let mut means: Vec<f64> = pairs
        .flat_map(|(at, one)| logs[at..].iter().map(move |other| (one + other) / 2.0))
        .collect();
    means.sort_by(f64::total_cmp);
    let (low, high) = (means.get(beyond)?, means.get(means.len().checked_sub(beyond + 1)?)?);
    Some(Range { low: low.exp(), high: high.exp() })
}

/// The largest k for which the rank sum of Wilcoxon's signed-rank test is at most k with at most
/// this probability, if there is no difference. `None` if there are too few numbers.
fn signed_rank(count: usize, probability: f64) -> Option<usize> {
    const COUNTED: usize = 60;
    if count > COUNTED {
        let n = count as f64;
        let (mean, variance) = (n * (n + 1.0) / 4.0, n * (n + 1.0) * (2.0 * n + 1.0) / 24.0);
        // For so many numbers the sum is nearly normal, and so is Student's t with a million
        // degrees of freedom.
        return Some((mean - student(1.0 - probability, 1e6) * variance.sqrt()).max(0.0) as usize);
    }
    // Counts the ways to reach each sum, adding one rank after another.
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

/// The value that Student's t stays below with this probability, which must be above one half.
/// `freedom` is the number of degrees of freedom.
pub fn student(probability: f64, freedom: f64) -> f64 {
    StudentsT::new(0.0, 1.0, freedom).map_or(f64::INFINITY, |t| t.inverse_cdf(probability))
}

/// Correlation of each number with the next one.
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
                (student(probability, freedom) - value).abs() < 0.001,
                "{probability}, {freedom}"
            );
        }
        // From tables of Wilcoxon's signed-rank test, one-sided: 8 for n = 10, 52 for n = 20.
        assert_eq!((signed_rank(10, 0.025), signed_rank(20, 0.025)), (Some(8), Some(52)));
        assert_eq!(signed_rank(5, 0.025), None, "five numbers have no such interval");
    }

    #[test]
    fn one_wild_turn_does_not_hide_a_difference() {
        let mut ratios = vec![1.10, 1.12, 1.09, 1.11, 1.10, 1.13, 1.08, 1.10, 1.12, 1.11, 1.09];
        assert_eq!(compare(&ratios, 1, false).unwrap().certainty, Certainty::Sure);
        ratios[3] = 0.4;
        let found = compare(&ratios, 1, true).unwrap();
        assert_eq!(found.certainty, Certainty::Likely, "one wild turn among few weighs a lot");
        ratios.extend([1.1; 12]);
        assert_eq!(compare(&ratios, 1, false).unwrap().certainty, Certainty::Sure);
        ratios[3] = 0.05;
        let Compared { times, range, .. } = compare(&ratios, 1, false).unwrap();
        let Range { low, high } = range.unwrap();
        assert!(low <= times && times <= high, "{times} is told beside {low} to {high}");
    }

    #[test]
    fn a_large_difference_needs_few_turns_and_a_small_one_more() {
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
