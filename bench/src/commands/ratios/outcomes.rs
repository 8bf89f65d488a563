//! Pairs the rows of each block, and decides whether their ratio meets its target.

use serde::Serialize;

use super::checks::{Baseline, RatioCheck, RatioTarget};
use crate::metrics::row::{RowKind, TrialRow};
use crate::output::summary::ConfidenceInterval;
use crate::report::ratio::noun;
use crate::stats::median;
use crate::stats::ratio::{interval_95, mean};
use crate::trials::metric::Metric;

/// With fewer blocks than this, a result is only a screening.
const BLOCKS_MIN: usize = 5;
/// The share by which an interval may miss its target.
const SLACK: f64 = 0.05;
/// A minimal loop is not a true ceiling if a row beats it by more than this fraction.
const ABOVE_BOUND_MAX: f64 = 0.05;

/// The values of a row and of its baseline in one block, and their ratio.
#[derive(Copy, Clone, Debug, PartialEq, Serialize)]
pub struct BlockRatio {
    pub round: u32,
    #[serde(rename = "figure")]
    pub value: f64,
    pub bound: f64,
    pub ratio: f64,
}

#[derive(Clone, Debug, Serialize)]
pub struct RatioOutcome {
    pub name: &'static str,
    /// The metric of which the ratios are taken: "throughput".
    pub metric: &'static str,
    pub work: &'static str,
    pub row: &'static str,
    pub against: &'static str,
    /// The name of the baseline row, and the fraction of its value that counts.
    pub bound_by: Option<(&'static str, f64)>,
    pub pairs: Vec<BlockRatio>,
    /// The geometric mean of the ratios.
    pub median: Option<f64>,
    /// Half the distance between the lowest and the highest ratio, as a share of their middle.
    pub spread: Option<f64>,
    /// The 95 % confidence interval.
    pub interval: Option<ConfidenceInterval>,
    /// The target, such as `>=0.95`. The interval may miss it by [`SLACK`].
    pub target: Option<String>,
    pub verdict: TargetVerdict,
    /// True if there were fewer than [`BLOCKS_MIN`] blocks.
    pub screening: bool,
    /// True if the row beats the minimal loop that should be its ceiling, so the verdict says
    /// little.
    pub above_bound: bool,
    /// The reason why there are no pairs, if there are none.
    pub why: Option<String>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum TargetVerdict {
    Reached,
    NotReached,
    /// The interval contains the target, or there are too few pairs for an interval.
    NotResolved,
    /// There is no target, or it does not apply on this machine.
    NotAsked,
}

impl RatioOutcome {
    /// The verdict as text. If the interval contains the target, the mean ratio decides what is
    /// likely.
    pub fn words(&self) -> String {
        let verdict = match (self.verdict, self.median) {
            (_, None) => return "not measured".to_string(),
            (TargetVerdict::NotAsked, _) => "",
            _ if self.meets(0.0) => "reached",
            _ if self.is_met() => "within 5 %",
            _ => "missed",
        };
        let likely = if self.verdict == TargetVerdict::NotResolved { "likely " } else { "" };
        let beats = if self.above_bound { ", beats its baseline" } else { "" };
        format!("{likely}{verdict}{beats}").trim_start_matches(", ").to_string()
    }

    /// True if the ratio meets its target, or misses it by no more than the slack.
    pub fn is_met(&self) -> bool {
        self.meets(SLACK)
    }

    pub fn target_ratio(&self) -> Option<f64> {
        self.target.as_deref()?.trim_start_matches(['>', '<', '=']).parse().ok()
    }

    fn meets(&self, slack: f64) -> bool {
        let is_minimum = self.target.as_deref().is_some_and(|target| target.starts_with('>'));
        self.median.zip(self.target_ratio()).is_some_and(|(ratio, target)| {
            if is_minimum {
                ratio >= target * (1.0 - slack)
            } else {
                ratio <= target * (1.0 + slack)
            }
        })
    }
}

/// A trial with fewer records has no p99, since fewer than ten would be slower.
const P99_RECORDS_MIN: u64 = 1000;

/// Computes a ratio and its verdict. Rows of the same block are paired.
pub fn outcome(check: &RatioCheck, rows: &[&TrialRow]) -> RatioOutcome {
    let usable = |name: &str| -> Vec<&TrialRow> {
        rows.iter().copied().filter(|row| row.is_valid() && is_called(row, name)).collect()
    };
    let own = usable(check.row);
    let bound_by = choose(&check.against, &usable);
    let bounds = bound_by.map_or_else(Vec::new, |(name, _)| usable(name));
    let share = bound_by.map_or(1.0, |(_, share)| share);
    let mut pairs = Vec::new();
    for row in &own {
        let Some(bound) = bounds.iter().find(|bound| bound.block == row.block) else { continue };
        let Some((value, bound_value)) = values(check, row, bound) else { continue };
        let bound = bound_value * share;
        if value > 0.0 && bound > 0.0 {
            pairs.push(BlockRatio { round: row.block, value, bound, ratio: value / bound });
        }
    }
    let ratios: Vec<f64> = pairs.iter().map(|pair| pair.ratio).collect();
    let range = interval_95(&ratios);
    let interval =
        range.map(|at| ConfidenceInterval { low: at.low, high: at.high, confidence: 0.95 });
    let logs: Vec<f64> = ratios.iter().map(|ratio| ratio.ln()).collect();
    let middle = (!logs.is_empty()).then(|| mean(&logs).exp());
    let minimal = bounds.iter().any(|bound| bound.arm == RowKind::Ceiling);
    let above = |ratio: f64| match check.metric {
        // `ratio` is relative to a fraction of the baseline; the product is relative to all of it.
        Metric::Throughput => ratio * share > 1.0 + ABOVE_BOUND_MAX,
        _ => ratio < 1.0 - ABOVE_BOUND_MAX,
    };
    let asks_for_a_number = matches!(check.against, Baseline::Records(..));
    let allowed = !pairs.is_empty() || !asks_for_a_number;
    let target = check.target.filter(|_| allowed || own.is_empty() || bounds.is_empty());
    RatioOutcome {
        name: check.name,
        metric: noun(check.metric),
        work: check.work,
        row: check.row,
        against: check.against_what,
        bound_by,
        median: middle,
        spread: spread(&ratios),
        interval,
        target: check.target.map(|target| match target {
            RatioTarget::AtLeast(share) => format!(">={share:.2}"),
            RatioTarget::AtMost(share) => format!("<={share:.2}"),
        }),
        verdict: verdict(interval, target),
        screening: pairs.len() < BLOCKS_MIN,
        above_bound: minimal && !asks_for_a_number && middle.is_some_and(above),
        why: pairs.is_empty().then(|| why_none(check, &own, &bounds)),
        pairs,
    }
}

/// True if the row has this name, ignoring the rate that open-loop rows append to it.
fn is_called(row: &TrialRow, name: &str) -> bool {
    row.name
        .strip_prefix(name)
        .is_some_and(|rest| rest.trim().parse::<f64>().is_ok() || rest.is_empty())
}

/// The target is reached if the whole interval lies on its right side, less the slack. It is missed
/// if the whole interval lies on the wrong side.
fn verdict(interval: Option<ConfidenceInterval>, target: Option<RatioTarget>) -> TargetVerdict {
    let Some(target) = target else { return TargetVerdict::NotAsked };
    let Some(ConfidenceInterval { low, high, .. }) = interval else {
        return TargetVerdict::NotResolved;
    };
    let (reached, missed) = match target {
        RatioTarget::AtLeast(share) => {
            let least = share * (1.0 - SLACK);
            (low >= least, high < least)
        }
        RatioTarget::AtMost(share) => {
            let most = share * (1.0 + SLACK);
            (high <= most, low > most)
        }
    };
    match (reached, missed) {
        (true, _) => TargetVerdict::Reached,
        (_, true) => TargetVerdict::NotReached,
        _ => TargetVerdict::NotResolved,
    }
}

fn spread(ratios: &[f64]) -> Option<f64> {
    let low = ratios.iter().copied().reduce(f64::min)?;
    let high = ratios.iter().copied().reduce(f64::max)?;
    (ratios.len() >= 2 && low + high > 0.0).then(|| (high - low) / (high + low))
}

/// Chooses the baseline row and its fraction. Among several candidates the medians of the run
/// decide, once for all blocks, because the best row of a single block is only the luckiest.
fn choose<'r>(
    against: &Baseline,
    usable: &dyn Fn(&str) -> Vec<&'r TrialRow>,
) -> Option<(&'static str, f64)> {
    let rate =
        |name: &str| median(&mut usable(name).iter().map(|row| row.rate()).collect::<Vec<_>>());
    match *against {
        Baseline::Writes(name) | Baseline::Records(_, name) => Some((name, 1.0)),
        // All of them must have been measured, because a missing one could be the best.
        Baseline::Best(ref names) => {
            let rates: Option<Vec<_>> =
                names.iter().map(|&name| Some((rate(name)?, name))).collect();
            rates?.into_iter().max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, name)| (name, 1.0))
        }
        Baseline::Lowest(ref shares) => {
            let rates: Option<Vec<_>> = shares
                .iter()
                .map(|&(share, name)| Some((rate(name)? * share, name, share)))
                .collect();
            let lowest = rates?.into_iter().min_by(|a, b| a.0.total_cmp(&b.0));
            lowest.map(|(_, name, share)| (name, share))
        }
    }
}

/// The values of the row and of its baseline, before the fraction is applied.
fn values(check: &RatioCheck, row: &TrialRow, bound: &TrialRow) -> Option<(f64, f64)> {
    let acks = row.accepted.records_per_s;
    let allowed = || {
        let writes = bound.requests as f64 / bound.seconds.max(1e-9);
        Some(writes * row.served?.records_per_write()?)
    };
    match check.against {
        Baseline::Writes(_) => Some((acks, allowed()?)),
        Baseline::Records(asked, _) => (allowed()? >= asked).then_some((acks, asked)),
        Baseline::Best(_) | Baseline::Lowest(_) => {
            let of = |row: &TrialRow| match check.metric {
                Metric::P50 => row.latency.p50_us,
                // A short trial has few slow records, so the ratio is averaged over many trials.
                Metric::P99 => {
                    let latencies = row.without_stalls()?;
                    (latencies.summary().n >= P99_RECORDS_MIN)
                        .then(|| latencies.percentile_ms(0.99))
                }
                other => other.of(row),
            };
            Some((of(row)?, of(bound)?))
        }
    }
}

fn why_none(check: &RatioCheck, own: &[&TrialRow], bounds: &[&TrialRow]) -> String {
    match (own.is_empty(), bounds.is_empty()) {
        (true, _) => format!("'{}' was not measured", check.row),
        (_, true) => format!("not measured: {}", check.against.names().join(", ")),
        _ if matches!(check.against, Baseline::Records(..)) => {
            "the device does not allow it".to_string()
        }
        _ => "no block has both values: too few samples".to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::ratios::checks::TARGETS;
    use crate::machine::meter::{IdleBaseline, MachineUsage};
    use crate::metrics::row::{RawMetrics, RowLabel, ServerCounters};
    use std::time::Duration;

    fn row(name: &str, block: u32, mb: u64) -> TrialRow {
        let is_loop = ["min", "device"].iter().any(|start| name.starts_with(start));
        let arm = if is_loop { RowKind::Ceiling } else { RowKind::Server };
        let label = RowLabel::sample(name, arm, block);
        let accepted = MachineUsage { wall: Duration::from_secs(4), ..MachineUsage::default() };
        let (bytes, records) = (mb * 4_000_000, mb * 4000);
        let served =
            Some(ServerCounters { records, writes: records / 10, ..ServerCounters::default() });
        let measured = RawMetrics {
            bytes,
            records,
            requests: records,
            accepted,
            served,
            ..RawMetrics::default()
        };
        TrialRow::new(label, measured, &IdleBaseline::default())
    }

    fn ask(work: &str, against: &str, rows: &[TrialRow]) -> RatioOutcome {
        let is_it = |q: &&RatioCheck| q.work == work && q.against_what.contains(against);
        outcome(TARGETS.check.iter().find(is_it).unwrap(), &rows.iter().collect::<Vec<_>>())
    }

    #[test]
    fn rows_of_one_block_are_paired_and_failed_ones_left_out() {
        let mut rows: Vec<TrialRow> = (1..=6)
            .flat_map(|block| [row("os", block, 140 + u64::from(block)), row("min os", block, 100)])
            .collect();
        rows[0].invalid.push("failed".into()); // os, block 1
        let outcome = ask("os", "loop", &rows);
        let blocks: Vec<u32> = outcome.pairs.iter().map(|pair| pair.round).collect();
        assert_eq!(blocks, [2, 3, 4, 5, 6]);
        assert!((outcome.median.unwrap() - 1.44).abs() < 0.001, "{outcome:?}");
        assert_eq!((outcome.verdict, outcome.screening), (TargetVerdict::Reached, false));
        assert_eq!(
            outcome.words(),
            "reached, beats its baseline",
            "1.4 of the least that it must do"
        );
        let few = ask("os", "loop", &rows[..4]);
        assert_eq!(
            (few.verdict, few.words().as_str()),
            (TargetVerdict::NotResolved, "likely reached, beats its baseline")
        );
    }

    #[test]
    fn a_ratio_on_the_wrong_side_of_its_target_is_not_called_reached() {
        let block = |block| [row("os", block, 97), row("min os", block, 100)];
        let near = ask("os", "loop", &(1..=5).flat_map(block).collect::<Vec<_>>());
        assert_eq!((near.verdict, near.words().as_str()), (TargetVerdict::Reached, "within 5 %"));
    }

    #[test]
    fn the_medians_of_the_run_choose_the_bound() {
        let mut rows = Vec::new();
        for block in 1..=5 {
            let lucky = if block == 3 { 900 } else { 100 };
            let rates = [
                ("durable", 100),
                ("os", 100),
                ("device durable", 200),
                ("hot", 150),
                ("min hot send", lucky),
                ("min hot sendfile", 150),
                ("min hot splice", 120),
            ];
            rows.extend(rates.map(|(name, mb)| row(name, block, mb)));
        }
        let durable = ask("durable", "lower", &rows);
        assert_eq!(durable.bound_by, Some(("os", 0.8)));
        assert_eq!(durable.verdict, TargetVerdict::Reached);
        assert!(!durable.above_bound, "another row of the server is no ceiling");
        let hot = ask("hot", "best", &rows);
        assert_eq!(hot.bound_by, Some(("min hot sendfile", 1.0)));
        assert!(!hot.above_bound);
        rows.retain(|row| row.name != "min hot splice");
        let hot = ask("hot", "best", &rows);
        assert_eq!(hot.verdict, TargetVerdict::NotResolved);
        assert!(hot.why.unwrap().contains("splice"));
    }

    #[test]
    fn device_writes_count_with_the_records_that_the_servers_writes_had() {
        // 40,000 acks per second in writes of 10 records; the device does 8,000 such writes per
        // second.
        let of = |small, device| -> Vec<TrialRow> {
            let block = |block| [row("small", block, small), row("device small", block, device)];
            (1..=5).flat_map(block).collect()
        };
        let rows = of(40, 8);
        let device = ask("small", "device", &rows);
        assert!((device.median.unwrap() - 0.5).abs() < 0.001, "{device:?}");
        assert_eq!((device.target, device.verdict), (None, TargetVerdict::NotAsked));
        let acks = ask("small", "100,000", &rows);
        assert_eq!(acks.verdict, TargetVerdict::NotAsked);
        assert!(acks.why.unwrap().contains("does not allow"));
        let acks = ask("small", "100,000", &of(120, 12));
        assert_eq!(acks.verdict, TargetVerdict::Reached);
        assert!(!acks.above_bound, "a number that is asked for is no ceiling");
    }
}
