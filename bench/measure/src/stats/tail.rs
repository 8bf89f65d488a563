//! Tests for tail latency: whether a p99 is within a limit, and which of two cases has the lower
//! one.
//!
//! The p99 of single seconds varies widely, and bad seconds come in bursts. So percentiles are
//! never averaged: the records of all trials are pooled. The confidence comes from batches of
//! consecutive blocks, because single records are far from independent.

use ringlog_engine::io::sim::Prng;
use serde::{Deserialize, Serialize};

use super::ratio::{
    BlockComparison, Certainty, EFFECT_MIN, ValueRange, excludes_equal, mean, t_quantile,
};

/// The share of records that may be slower than a p99.
pub const SLOW: f64 = 0.01;
/// Number of consecutive blocks that count as one independent sample.
const BATCH_BLOCKS: usize = 4;
/// Number of limits for which a [`TailCounts`] counts the slower records.
const LIMITS: usize = 300;
/// The lowest of these limits, in microseconds.
const LOWEST_LIMIT_US: f64 = 10.0;
/// Each limit is higher than the one before by this factor.
const STEP: f64 = 1.05;
const RESAMPLES: usize = 1000;
const SEED: u64 = 0x7461_696c;
/// The confidence level of a significant difference between two p99.
pub const CONFIDENCE: f64 = 0.95;
/// If none of n records was slow, the 99 % upper bound for their fraction is 4.6 / n.
const NONE_SEEN: f64 = 4.6;

/// A trial's latencies, reduced to counts above logarithmically spaced thresholds.
#[derive(Clone, Debug, PartialEq)]
pub struct TailCounts {
    records: u64,
    /// Number of records slower than each limit.
    above: Vec<u64>,
}

impl TailCounts {
    /// `counts` gives latencies in microseconds, each with the number of records that took so long.
    pub fn of(counts: impl Iterator<Item = (f64, u64)>) -> Self {
        let mut tail = Self::empty();
        for (us, count) in counts {
            tail.records += count;
            let slower_than = ((us / LOWEST_LIMIT_US).ln() / STEP.ln()).ceil().max(0.0) as usize;
            tail.above.iter_mut().take(slower_than).for_each(|above| *above += count);
        }
        tail
    }

    fn empty() -> Self {
        Self { records: 0, above: vec![0; LIMITS] }
    }

    fn add(&mut self, other: &Self) {
        self.records += other.records;
        // The counts fall with the limit, so only zeros follow a zero.
        let counts = other.above.iter().take_while(|count| **count > 0);
        self.above.iter_mut().zip(counts).for_each(|(sum, more)| *sum += more);
    }

    /// The p99, interpolated between the two limits around it on a logarithmic scale.
    fn p99_us(&self) -> f64 {
        let share = |at: usize| self.above[at] as f64 / self.records.max(1) as f64;
        let Some(at) = (0..LIMITS).find(|at| share(*at) <= SLOW) else { return limit_us(LIMITS) };
        let before = if at == 0 { 1.0 } else { share(at - 1) };
        let part = (before - SLOW) / (before - share(at)).max(1e-12);
        limit_us(at) * STEP.powf(part.clamp(0.0, 1.0) - 1.0)
    }
}

fn limit_us(at: usize) -> f64 {
    LOWEST_LIMIT_US * STEP.powi(at as i32)
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LimitCheck {
    /// The fraction of records over the limit.
    pub slower: f64,
    /// The confidence interval of that fraction; `None` with a single block.
    pub range: Option<ValueRange>,
    pub holds: bool,
    /// `Sure`, `Likely` or `TooClose`.
    pub certainty: Certainty,
}

/// Tests whether a p99 is within a limit. `slower` has each block's fraction of records over the
/// limit, and `records` is their total. Returns `None` while more blocks could still decide it.
/// Each call risks a false result, so call this at most twice: halfway, and with `is_last`.
pub fn within(slower: &[f64], records: u64, is_last: bool) -> Option<LimitCheck> {
    let share = mean(slower);
    let unseen = NONE_SEEN / records.max(1) as f64;
    let result = |certainty, half: Option<f64>| {
        let range = half.map(|half| ValueRange {
            low: (share - half).max(0.0),
            high: (share + half + unseen).min(1.0),
        });
        LimitCheck { slower: share, range, holds: share <= SLOW, certainty }
    };
    let Some((error, freedom)) = error(slower) else {
        return is_last.then(|| result(Certainty::TooClose, None));
    };
    let is_clear = |half: f64| share + half + unseen < SLOW || share - half > SLOW;
    let sure = t_quantile(0.99, freedom) * error;
    if is_clear(sure) {
        return Some(result(Certainty::Sure, Some(sure)));
    }
    let likely = t_quantile(0.8, freedom) * error;
    is_last.then(|| {
        if is_clear(likely) {
            result(Certainty::Likely, Some(likely))
        } else {
            result(Certainty::TooClose, Some(likely))
        }
    })
}

/// The standard error of the mean and its degrees of freedom, by overlapping batch means, or from
/// single blocks if there are too few.
fn error(numbers: &[f64]) -> Option<(f64, f64)> {
    let (count, middle) = (numbers.len(), mean(numbers));
    let n = count as f64;
    if count < 2 {
        return None;
    }
    let scatter = |part: f64| (part - middle).powi(2);
    if count < BATCH_BLOCKS + 2 {
        let sum: f64 = numbers.iter().map(|number| scatter(*number)).sum();
        return Some(((sum / (n - 1.0) / n).sqrt(), n - 1.0));
    }
    let length = BATCH_BLOCKS as f64;
    let sum: f64 = numbers.windows(BATCH_BLOCKS).map(|stretch| scatter(mean(stretch))).sum();
    let squared = length / ((n - length + 1.0) * (n - length)) * sum;
    Some((squared.sqrt(), (1.5 * (n / length - 1.0)).max(2.0)))
}

/// Compares the p99 of two cases by a block bootstrap. `comparisons` is as in
/// [`super::ratio::compare`]. A p99 varies so much that 95 % confidence counts as significant here.
/// Each call risks a false result, so call this only at the end of the run.
pub fn compare_p99(blocks: &[(TailCounts, TailCounts)], comparisons: usize) -> BlockComparison {
    let ratio = |chosen: &mut dyn Iterator<Item = usize>| {
        let mut both = (TailCounts::empty(), TailCounts::empty());
        for at in chosen {
            both.0.add(&blocks[at].0);
            both.1.add(&blocks[at].1);
        }
        both.0.p99_us() / both.1.p99_us()
    };
    let count = blocks.len();
    let found = |times, certainty, range| BlockComparison {
        times,
        range,
        certainty,
        blocks: count,
        neighbours: 0.0,
    };
    if count < BATCH_BLOCKS + 1 {
        let times = if count == 0 { 1.0 } else { ratio(&mut (0..count)) };
        return found(times, Certainty::TooClose, None);
    }
    let times = ratio(&mut (0..count));
    let mut rng = Prng::new(SEED);
    // Resamples runs of blocks, because noise comes in bursts, and keeps the two cases of a block
    // paired.
    let mut draw = || {
        let stretches = count.div_ceil(BATCH_BLOCKS);
        let starts: Vec<usize> = (0..stretches).map(|_| rng.below(count as u64) as usize).collect();
        let all = starts
            .iter()
            .flat_map(|start| (0..BATCH_BLOCKS).map(move |next| (start + next) % count));
        ratio(&mut all.take(count)).ln()
    };
    let logs: Vec<f64> = (0..RESAMPLES).map(|_| draw()).collect();
    let middle = mean(&logs);
    let scatter =
        (logs.iter().map(|log| (log - middle).powi(2)).sum::<f64>() / RESAMPLES as f64).sqrt();
    let freedom = (count as f64 / BATCH_BLOCKS as f64 - 1.0).max(2.0);
    let range = |level: f64| {
        let half = t_quantile((1.0 + level) / 2.0, freedom) * scatter;
        ValueRange { low: times * (-half).exp(), high: times * half.exp() }
    };
    let wrong = (1.0 - CONFIDENCE) / comparisons.max(1) as f64;
    let (sure, likely) = (range(1.0 - wrong), range(0.8));
    if excludes_equal(sure) && times.ln().abs() >= EFFECT_MIN.ln_1p() {
        return found(times, Certainty::Sure, Some(sure));
    }
    if excludes_equal(likely) {
        found(times, Certainty::Likely, Some(likely))
    } else {
        found(times, Certainty::TooClose, Some(sure))
    }
}
