//! Formats ratios: "0.29x the throughput", "99.5 % confidence interval 0.25-0.33x".
//!
//! A ratio is the quotient of the two values in the table, so that a reader can check it. Its
//! confidence interval comes from the per-block ratios. If the two disagree, the text gives both.

use std::f64::consts::SQRT_2;

use super::Sentence;
use crate::stats::ratio::{BlockComparison, Certainty, EFFECT_MIN, RATIOS_MIN, ValueRange};
use crate::text::{factor, precise};
use crate::trials::metric::Metric;

/// A secondary metric that differs by this factor is shown even if its comparison is inconclusive.
/// A p99 can be ten times another one and still lack the trials for a confidence interval.
const NOTABLE: f64 = 1.2;
/// `--check` accepts ratios within these factors. Two processes of one build can differ by a tenth,
/// and their p99 by much more.
pub const TOLERANCE: f64 = 1.15;
pub const P99_TOLERANCE: f64 = 2.0;
const BUDGET_MAX_S: f64 = 7200.0;

pub const TOO_FEW_TO_CHECK: &str = "it needs three trials of each row, so raise --budget";
/// Stands in place of a confidence interval that is too wide to say anything.
pub const TOO_NOISY: &str =
    "too noisy for a confidence interval: use a quieter machine or a longer run";

/// One metric of a row, divided by the same metric of its baseline.
#[derive(Clone, Debug, PartialEq)]
pub struct Ratio {
    pub metric: Metric,
    /// The row's value, in the unit that [`unit()`] names.
    pub value: f64,
    pub baseline: f64,
    /// The comparison of the two rows block by block.
    pub blocks: BlockComparison,
}

/// The name of a metric in a sentence.
pub fn noun(metric: Metric) -> &'static str {
    match metric {
        Metric::P50 => "p50 latency",
        Metric::P99 => "p99 latency",
        Metric::Cpu => "CPU time",
        Metric::CatchingUp => "catch-up time",
        other => other.name(),
    }
}

pub fn unit(metric: Metric) -> &'static str {
    match metric {
        Metric::Throughput | Metric::AckRate => "MB/s",
        Metric::Cpu => "s/GB",
        Metric::CatchingUp => "s",
        Metric::P50 | Metric::P99 | Metric::FirstAck | Metric::FirstRecord => "ms",
    }
}

/// Formats an interval of ratios: "4.1-7.1x".
pub fn interval(ValueRange { low, high }: ValueRange) -> String {
    format!("{}-{}", factor(low).trim_end_matches('x'), factor(high))
}

/// The `--budget` option for a run that could decide a ratio, after `seconds` gave this interval.
/// Returns `None` if that run would be too long to recommend.
fn longer_run(times: f64, range: ValueRange, seconds: f64) -> Option<String> {
    // An interval half as wide takes four times as many blocks. The advice is always a run at
    // least twice as long.
    let needed = times.ln().abs().max(EFFECT_MIN);
    let wider = ((range.high / range.low).ln() / 2.0 / needed).max(SQRT_2);
    let more = Some(seconds * wider * wider).filter(|more| *more <= BUDGET_MAX_S)?;
    Some(format!("--budget {:.0}min", (more / 60.0).ceil().max(1.0)))
}

impl Ratio {
    pub fn times(&self) -> f64 {
        self.value / self.baseline
    }

    /// True if the row is better than its baseline: more throughput, or less of any other metric.
    pub fn is_better(&self) -> bool {
        (self.times() > 1.0) != self.metric.less_is_better()
    }

    /// The certainty of the blocks, unless they contradict the values in the table.
    pub fn certainty(&self) -> Certainty {
        let agrees = match self.blocks.certainty {
            Certainty::Sure | Certainty::Likely => {
                (self.times() > 1.0) == (self.blocks.times > 1.0)
            }
            Certainty::NoDifference => (self.times() - 1.0).abs() <= EFFECT_MIN,
            Certainty::TooClose => true,
        };
        if agrees { self.blocks.certainty } else { Certainty::TooClose }
    }

    /// True if the trials show either a difference or that there is none.
    pub fn is_conclusive(&self) -> bool {
        matches!(self.certainty(), Certainty::Sure | Certainty::NoDifference)
    }

    /// True if there are enough trials for a confidence interval.
    pub fn can_be_checked(&self) -> bool {
        self.blocks.blocks >= RATIOS_MIN
    }

    /// True if the row is conclusively worse, and by more than two runs of one build differ.
    fn is_regression(&self) -> bool {
        let tolerance = if self.metric == Metric::P99 { P99_TOLERANCE } else { TOLERANCE };
        self.certainty() == Certainty::Sure
            && !self.is_better()
            && self.times().ln().abs() >= tolerance.ln()
    }

    /// True if the difference is significant, or too large to omit.
    fn differs(&self) -> bool {
        // CPU time varies so much between short trials that only a significant difference counts.
        let is_large = self.metric != Metric::Cpu && self.times().ln().abs() >= NOTABLE.ln();
        is_large || self.certainty() == Certainty::Sure
    }

    /// "0.29x the throughput".
    pub fn phrase(&self) -> String {
        format!("{} the {}", factor(self.times()), noun(self.metric))
    }

    /// The short form for a table, in which a question mark means inconclusive: "1.5x the p99?".
    pub fn mark(&self) -> String {
        let caveat = if self.is_conclusive() { "" } else { "?" };
        format!("{}{caveat}", self.phrase().trim_end_matches(" latency"))
    }

    /// "330 against 1,140 MB/s (99.5 % confidence interval 0.25-0.33x)".
    pub fn evidence(&self) -> String {
        let (value, baseline) = (precise(self.value), precise(self.baseline));
        format!("{value} against {baseline} {} ({})", unit(self.metric), self.confidence())
    }

    /// "99.5 % confidence interval 0.25-0.33x", after the mean of the blocks if that differs from
    /// the ratio in the table.
    pub fn confidence(&self) -> String {
        let BlockComparison { times, range, certainty, blocks, .. } = self.blocks;
        let Some(range) = range else { return "too few trials for a confidence interval".into() };
        if range.is_useless() {
            return TOO_NOISY.into();
        }
        if blocks < RATIOS_MIN {
            return format!("{} in only {blocks} blocks", interval(range));
        }
        let percent = (self.metric.confidence(certainty) * 1000.0).round() / 10.0;
        let text = format!("{percent} % confidence interval {}", interval(range));
        let is_near = (times / self.times()).ln().abs() <= EFFECT_MIN.ln_1p();
        if is_near && (range.low..=range.high).contains(&self.times()) {
            text
        } else {
            format!("mean of the per-block ratios {}, {text}", factor(times))
        }
    }

    /// The sentence with the confidence interval. `seconds` is the time that the run took, from
    /// which it estimates a budget for a result that is inconclusive.
    pub fn confidence_sentence(&self, seconds: f64) -> Sentence {
        let advice = match self.blocks.range {
            _ if self.is_conclusive() => None,
            Some(range) => longer_run(self.blocks.times, range, seconds),
            None => Some("a longer --budget".to_string()),
        };
        let advice = advice.map_or(String::new(), |budget| format!("; try {budget}"));
        let lead = format!("Ratio of the {}", noun(self.metric));
        Sentence::new(lead, format!("{}{advice}.", self.confidence()))
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Comparison {
    pub primary: Ratio,
    pub secondary: Vec<Ratio>,
}

impl Comparison {
    /// Takes the first ratio as the primary one. Returns `None` if there is no ratio.
    pub fn of(ratios: impl IntoIterator<Item = Ratio>) -> Option<Self> {
        let mut ratios = ratios.into_iter();
        Some(Self { primary: ratios.next()?, secondary: ratios.collect() })
    }

    /// Says why the row fails `--check`. A check that could not have failed is no pass.
    pub fn regression(&self, row: &str, baseline: &str) -> Option<String> {
        let mut all = std::iter::once(&self.primary).chain(&self.secondary);
        match all.clone().find(|it| it.is_regression()) {
            Some(worse) => Some(format!("{row} has {} of {baseline}", worse.phrase())),
            None => (!all.any(Ratio::can_be_checked)).then(|| TOO_FEW_TO_CHECK.into()),
        }
    }

    /// The same without its inconclusive ratios; `None` if the primary one is among them.
    pub fn conclusive(&self) -> Option<Self> {
        let all = std::iter::once(&self.primary).chain(&self.secondary);
        Self::of(all.filter(|it| it.is_conclusive()).cloned())
            .filter(|it| it.primary == self.primary)
    }

    /// The secondary ratios that the primary one would hide: those that point the other way, and
    /// those that differ although the primary one does not.
    pub fn dissent(&self) -> Vec<&Ratio> {
        let is_clear = self.primary.differs();
        let dissents = |ratio: &&Ratio| {
            ratio.differs() && (!is_clear || ratio.is_better() != self.primary.is_better())
        };
        self.secondary.iter().filter(dissents).collect()
    }

    /// True if the row is better by one metric and worse by another.
    pub fn is_trade_off(&self) -> bool {
        self.dissent().iter().any(|ratio| ratio.is_better() != self.primary.is_better())
    }

    /// The primary ratio, and the secondary ones that must stand beside it.
    pub fn shown(&self) -> Vec<&Ratio> {
        std::iter::once(&self.primary).chain(self.dissent()).collect()
    }

    /// Joins the shown ratios: those that agree with the primary one, then "but" and the others.
    fn join(&self, words: fn(&Ratio) -> String) -> String {
        let side = |is_better: bool| {
            let ratios = self.shown().into_iter().filter(|ratio| ratio.is_better() == is_better);
            ratios.map(words).collect::<Vec<_>>().join(" and ")
        };
        let is_better = self.primary.is_better();
        match (side(is_better), side(!is_better)) {
            (agreeing, opposing) if opposing.is_empty() => agreeing,
            (agreeing, opposing) => format!("{agreeing} but {opposing}"),
        }
    }

    /// The short form for a table: "1.18x the p50 but 0.10x the p99?".
    pub fn mark(&self) -> String {
        self.join(Ratio::mark)
    }

    /// "{row} has 1.18x the p50 latency but 0.10x the p99 latency of {baseline}", and which of
    /// that is inconclusive.
    pub fn headline(&self, row: &str, baseline: &str) -> String {
        let shown = self.shown();
        let open = shown.iter().filter(|ratio| !ratio.is_conclusive());
        let open: Vec<&str> = open.map(|ratio| noun(ratio.metric)).collect();
        let caveat = match open.len() {
            0 => String::new(),
            count if count == shown.len() => " (inconclusive)".to_string(),
            _ => format!(" (inconclusive for {})", open.join(" and ")),
        };
        format!("{row} has {} of {baseline}{caveat}", self.join(Ratio::phrase))
    }

    /// The values and confidence intervals behind the headline.
    pub fn evidence(&self) -> String {
        let shown = self.shown();
        let words = |ratio: &&Ratio| match shown.len() {
            1 => ratio.evidence(),
            _ => format!("{} {}", noun(ratio.metric), ratio.evidence()),
        };
        shown.iter().map(words).collect::<Vec<_>>().join("; ") + "."
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A ratio whose blocks agree with its table, within a tenth to each side.
    fn ratio(metric: Metric, times: f64, certainty: Certainty) -> Ratio {
        let range = Some(ValueRange { low: times / 1.1, high: times * 1.1 });
        let blocks = BlockComparison { times, range, certainty, blocks: 9, neighbours: 0.0 };
        Ratio { metric, value: times * 100.0, baseline: 100.0, blocks }
    }

    #[test]
    fn a_ratio_names_its_metric_and_the_level_of_its_interval() {
        let slow = ratio(Metric::Throughput, 0.29, Certainty::Sure);
        assert_eq!(slow.phrase(), "0.29x the throughput");
        assert_eq!(
            slow.evidence(),
            "29.0 against 100 MB/s (99.5 % confidence interval 0.26-0.32x)"
        );
        let level = |metric, certainty| ratio(metric, 2.0, certainty).confidence();
        assert_eq!(level(Metric::P99, Certainty::Sure), "95 % confidence interval 1.8-2.2x");
        assert_eq!(level(Metric::P50, Certainty::Likely), "80 % confidence interval 1.8-2.2x");
    }

    #[test]
    fn less_latency_is_better_and_less_throughput_is_not() {
        assert!(ratio(Metric::P50, 0.5, Certainty::Sure).is_better());
        assert!(!ratio(Metric::Throughput, 0.5, Certainty::Sure).is_better());
    }

    #[test]
    fn a_mean_of_the_blocks_that_differs_from_the_table_is_named() {
        let apart = Ratio { value: 170.0, ..ratio(Metric::P50, 2.1, Certainty::Sure) };
        assert_eq!(apart.phrase(), "1.7x the p50 latency");
        assert!(apart.confidence().starts_with("mean of the per-block ratios 2.1x, 99.5 %"));
        assert!(apart.is_conclusive());
        assert!(!Ratio { value: 90.0, ..apart }.is_conclusive(), "they point opposite ways");
    }

    #[test]
    fn a_verdict_does_not_hide_a_metric_that_says_the_opposite() {
        let with_p99 = |times| {
            let p99 = ratio(Metric::P99, times, Certainty::TooClose);
            Comparison::of([ratio(Metric::P50, 1.21, Certainty::Sure), p99]).unwrap()
        };
        assert_eq!(with_p99(0.1).mark(), "1.21x the p50 but 0.10x the p99?");
        assert_eq!(
            with_p99(0.1).headline("A", "B"),
            "A has 1.21x the p50 latency but 0.10x the p99 latency of B (inconclusive for p99 \
             latency)"
        );
        for agreeing_or_small in [3.0, 0.95] {
            assert_eq!(with_p99(agreeing_or_small).mark(), "1.21x the p50");
        }
    }

    #[test]
    fn an_equal_p50_does_not_hide_a_far_higher_p99() {
        let p50 = ratio(Metric::P50, 1.01, Certainty::NoDifference);
        let both = Comparison::of([p50, ratio(Metric::P99, 30.0, Certainty::Likely)]).unwrap();
        assert_eq!(both.mark(), "1.01x the p50 and 30x the p99?");
    }

    #[test]
    fn an_inconclusive_ratio_says_how_long_to_run() {
        let mut close = ratio(Metric::Throughput, 0.99, Certainty::TooClose);
        let text = close.confidence_sentence(60.0).text;
        assert_eq!(text, "95 % confidence interval 0.90-1.09x; try --budget 4min.");
        close.blocks.range = None;
        assert!(close.confidence_sentence(60.0).text.contains("too few trials"));
    }
}
