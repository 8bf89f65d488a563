//! Measures the false-positive rate and the power of the tests, on simulated trials.
//!
//! `recorded.csv` has the median latencies of two equal topics with the flush policy `group`, in
//! microseconds, for 60 blocks of a second each. They come from a machine with two shared cores:
//! mostly quiet, with a few outliers.

use ringlog_engine::io::sim::Prng;

use super::ratio::{BlockComparison, Certainty, compare};
use super::tail::{TailCounts, compare_p99};

const RUNS: usize = 1000;
/// Blocks that fit into a minute, with two trials of a second each and some overhead.
const BLOCKS: usize = 20;
/// Recorded blocks are drawn in runs of this length, because noise comes in bursts.
const STRETCH: usize = 4;

/// Simulated log-ratios between two equal cases, one for each block.
enum Noise {
    /// The recorded ratios, with their logarithms multiplied by this factor.
    Recorded(Vec<f64>, f64),
    /// Normal with this standard deviation per trial, and an autocorrelation of 0.2.
    Normal(f64),
}

impl Noise {
    fn recorded(times: f64) -> Self {
        let ratio = |line: &str| {
            let (one, other) = line.split_once(',').unwrap();
            (one.parse::<f64>().unwrap() / other.parse::<f64>().unwrap()).ln()
        };
        Self::Recorded(include_str!("recorded.csv").lines().map(ratio).collect(), times)
    }

    fn blocks(&self, rng: &mut Prng) -> Vec<f64> {
        let mut all = Vec::new();
        match self {
            Self::Recorded(logs, times) => {
                while all.len() < BLOCKS {
                    let start = rng.below(logs.len() as u64) as usize;
                    let side = if rng.below(2) == 0 { *times } else { -times };
                    all.extend((start..start + STRETCH).map(|at| side * logs[at % logs.len()]));
                }
            }
            Self::Normal(deviation) => {
                let mut own = [0.0; 2];
                for _ in 0..BLOCKS {
                    own = own.map(|before| 0.2 * before + deviation * normal(rng));
                    all.push(own[0] - own[1]);
                }
            }
        }
        all.truncate(BLOCKS);
        all
    }
}

/// A random number from the normal distribution, as the sum of twelve uniform ones.
fn normal(rng: &mut Prng) -> f64 {
    (0..12).map(|_| rng.below(1 << 30) as f64 / f64::from(1 << 30)).sum::<f64>() - 6.0
}

/// The tail of a trial whose p99 is about `p99_ms` milliseconds.
fn tail(p99_ms: f64) -> TailCounts {
    let us = p99_ms * 1e3;
    TailCounts::of([(us / 10.0, 9_800), (us * 0.8, 120), (us * 1.2, 80)].into_iter())
}

/// The percentage of simulated runs that call two p99 different, when one of them is `times` as
/// long as the other. Single trials scatter as measured: the logarithm of their p99 has a deviation
/// of 0.65, and half of that remains in the next block.
fn share_of_p99(times: f64) -> f64 {
    const P99_RUNS: usize = 200;
    let mut rng = Prng::new(99);
    let mut run = || {
        let mut own = [0.0; 2];
        let mut blocks = Vec::new();
        for _ in 0..BLOCKS {
            own = own.map(|before| 0.5 * before + 0.56 * normal(&mut rng));
            blocks.push((tail(times * f64::exp(own[0])), tail(f64::exp(own[1]))));
        }
        compare_p99(&blocks, 1)
    };
    100.0 * (0..P99_RUNS).filter(|_| differs(&run())).count() as f64 / P99_RUNS as f64
}

/// The percentage of simulated runs whose result fulfils `is_it`, when one side is slower by the
/// share `slower`.
fn share(
    noise: &Noise,
    slower: f64,
    comparisons: usize,
    is_it: fn(&BlockComparison) -> bool,
) -> f64 {
    let mut rng = Prng::new(2026);
    let mut run = || {
        let logs = noise.blocks(&mut rng);
        let ratios: Vec<f64> = logs.iter().map(|log| log.exp() * (1.0 + slower)).collect();
        let look = |count: usize| compare(&ratios[..count], comparisons, count == BLOCKS);
        (1..=BLOCKS).find_map(look).expect("the last look always says something")
    };
    100.0 * (0..RUNS).filter(|_| is_it(&run())).count() as f64 / RUNS as f64
}

fn differs(found: &BlockComparison) -> bool {
    found.certainty == Certainty::Sure
}

fn is_found(found: &BlockComparison) -> bool {
    differs(found) && found.times > 1.0
}

#[test]
fn equal_things_are_seldom_called_different() {
    let noises = [
        Noise::recorded(1.0),
        Noise::recorded(3.0),
        Noise::Normal(0.03),
        Noise::Normal(0.06),
        Noise::Normal(0.09),
    ];
    let wrong = noises.each_ref().map(|noise| share(noise, 0.0, 1, differs));
    assert!(wrong.iter().all(|wrong| *wrong <= 5.0), "{wrong:?} of 100");
    let with_rivals = share(&noises[0], 0.0, 3, differs);
    assert!(with_rivals <= wrong[0], "{with_rivals} of 100 with three rivals");
}

#[test]
fn an_equal_p99_is_seldom_called_different() {
    let equal = share_of_p99(1.0);
    assert!(equal <= 10.0, "{equal} of 100 equal pairs are called different");
}

#[test]
fn a_far_longer_p99_is_found() {
    let longer = share_of_p99(4.0);
    assert!(longer >= 80.0, "{longer} of 100 find a p99 that is four times as long");
}

#[test]
fn a_tenth_slower_is_found_within_a_minute() {
    for noise in [Noise::recorded(1.0), Noise::Normal(0.03)] {
        let found = share(&noise, 0.1, 1, is_found);
        assert!(found >= 90.0, "{found} of 100");
    }
}

#[test]
fn equal_things_are_called_alike_and_a_wrong_winner_is_rare() {
    let alike = share(&Noise::Normal(0.03), 0.0, 1, |it| it.certainty == Certainty::NoDifference);
    assert!(alike >= 90.0, "{alike} of 100");
    let wrong = share(&Noise::recorded(3.0), 0.1, 1, |it| {
        matches!(it.certainty, Certainty::Sure | Certainty::Likely) && it.times < 1.0
    });
    assert!(wrong <= 10.0, "{wrong} of 100 name the slower one at three times the noise");
}
