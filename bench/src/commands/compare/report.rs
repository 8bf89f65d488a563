//! The report of `compare`: sentences, a table and charts.

use super::{CompareArgs, Contender};
use crate::commands::values::{
    INCONCLUSIVE_LEGEND, METHOD, RowPair, TOO_FEW_FOR_P99, bars, cell, is_overloaded,
    latency_chart, load_text, missing, value,
};
use crate::commands::{CommandOutput, RunResults};
use crate::harness::workload::Case;
use crate::report::ratio::{Comparison, Ratio, noun};
use crate::report::{Chart, LineChart, ReportTable, RunReport, Sentence, TableColumn, TableRow};
use crate::stats::ratio::Certainty;
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;

/// The metrics by which the sides are compared, the most important one first.
const METRICS: [Metric; 4] = [Metric::P50, Metric::Throughput, Metric::Cpu, Metric::P99];

struct Loads {
    name: String,
    paced: Case,
    peak: Case,
}

impl Loads {
    /// The load under which a metric is measured.
    fn of(&self, metric: Metric) -> &Case {
        if metric == Metric::Throughput { &self.peak } else { &self.paced }
    }
}

/// Compares one side with the other. The verdict rests on the first metric with a significant
/// difference, or else on the first metric. A merely likely difference does not count: even between
/// equal servers, one of several metrics often shows one.
fn compare(side: &Loads, other: &Loads, trials: TrialSet<'_>) -> Option<Comparison> {
    let ratio = |metric| {
        RowPair { row: side.of(metric), baseline: other.of(metric), comparisons: 1 }
            .ratio(trials, metric)
    };
    let mut ratios: Vec<Ratio> = METRICS.into_iter().filter_map(ratio).collect();
    ratios.sort_by_key(|ratio| ratio.certainty() != Certainty::Sure);
    Comparison::of(ratios)
}

pub fn build(flags: &CompareArgs, sides: &[Contender; 2], run: &RunResults<'_>) -> CommandOutput {
    let trials = run.trial_set();
    let sides = sides.each_ref().map(|side| Loads {
        name: side.name.clone(),
        paced: flags.case(side, flags.load.rate),
        peak: flags.case(side, None),
    });
    // The better side is the subject of the sentences.
    let second = compare(&sides[1], &sides[0], trials);
    let missed = regression(second.as_ref(), &sides, trials);
    let best = usize::from(second.is_some_and(|it| it.primary.is_better()));
    let comparison = compare(&sides[best], &sides[1 - best], trials);
    let mut sentences = match &comparison {
        Some(comparison) => verdict(comparison, [&sides[best], &sides[1 - best]], run.seconds),
        None => vec![Sentence::new("Nothing to compare", "no metric was measured on both sides.")],
    };
    for side in sides.iter().filter(|side| is_overloaded(trials, &side.paced)) {
        let lead = format!("'{}' does not keep up with the rate", side.name);
        sentences.push(Sentence::new(lead, "its latencies show a queue."));
    }
    sentences.extend(missing(trials, sides.iter().flat_map(|side| [&side.paced, &side.peak])));
    let mut table = table(&sides, trials);
    if let Some(comparison) = comparison.filter(|it| it.primary.certainty() == Certainty::Sure) {
        let entry = &mut table.entries[best];
        entry.is_best = !comparison.is_trade_off();
        entry.remark = comparison.shown().into_iter().map(direction).collect::<Vec<_>>().join(", ");
    }
    let peaks = sides.each_ref().map(|side| (side.name.clone(), &side.peak));
    let peaks = bars(trials, Metric::Throughput, &peaks).map(Chart::Bars);
    let curves = curves(flags, [&sides[best], &sides[1 - best]], trials);
    let lacks_p99 = sides.iter().any(|it| value(trials, &it.paced, Metric::P99).is_none());
    let report = RunReport {
        asked: format!(
            "{} The peak is that of a closed loop, with its write-back. {}",
            load_text(&flags.load, &trials.valid(&sides[0].paced)),
            if lacks_p99 { TOO_FEW_FOR_P99 } else { "" }
        )
        .trim_end()
        .into(),
        sentences,
        table,
        next: vec![Sentence::new(
            "How small a difference shows on this machine",
            "ringlog-bench selfcheck",
        )],
        charts: [Chart::Curves(curves)].into_iter().chain(peaks).collect(),
        method: vec![METHOD.into()],
        ..RunReport::default()
    };
    CommandOutput { report, missed, ..CommandOutput::default() }
}

/// Says how the second side is worse than the first. `comparison` has its ratios to that one.
fn regression(
    comparison: Option<&Comparison>,
    [one, other]: &[Loads; 2],
    trials: TrialSet<'_>,
) -> Option<String> {
    let (row, baseline) = (format!("'{}'", other.name), format!("'{}'", one.name));
    // This comes first: with too few trials for a ratio, one stall also looks like an overload.
    if let Some(why) = comparison.and_then(|it| it.regression(&row, &baseline)) {
        return Some(why);
    }
    if is_overloaded(trials, &other.paced) {
        return Some(format!("{row} does not keep up with the rate"));
    }
    comparison.is_none().then(|| "nothing was compared".into())
}

/// The headline, the metrics that it leaves out, and the confidence interval of its first ratio.
fn verdict(comparison: &Comparison, [side, other]: [&Loads; 2], seconds: f64) -> Vec<Sentence> {
    let headline = comparison.headline(&format!("'{}'", side.name), &format!("'{}'", other.name));
    let mut all =
        vec![Sentence::new(headline, ""), comparison.primary.confidence_sentence(seconds)];
    let shown = comparison.shown();
    let rest = comparison.secondary.iter().filter(|ratio| !shown.contains(ratio));
    let rest: Vec<String> = rest.map(Ratio::mark).collect();
    if !rest.is_empty() {
        let text = rest.join(", ");
        let legend = if text.contains('?') { INCONCLUSIVE_LEGEND } else { "" };
        all.push(Sentence::new(
            "Other metrics",
            format!("{text}. {legend}").replace("?.", "?").trim_end(),
        ));
    }
    all
}

/// "lower p50", "higher throughput".
fn direction(ratio: &Ratio) -> String {
    let direction = if ratio.times() > 1.0 { "higher" } else { "lower" };
    let caveat = if ratio.is_conclusive() { "" } else { "?" };
    format!("{direction} {}{caveat}", noun(ratio.metric).trim_end_matches(" latency"))
}

fn table(sides: &[Loads; 2], trials: TrialSet<'_>) -> ReportTable {
    let entry = |side: &Loads| {
        let values = [
            value(trials, &side.paced, Metric::P50),
            value(trials, &side.paced, Metric::P99),
            trials.median(&side.peak, |row| Some(row.sustained().records_per_s)),
            value(trials, &side.paced, Metric::Cpu),
        ];
        TableRow::new(side.name.clone(), values.map(cell).to_vec())
    };
    let cpu = TableColumn { title: "CPU, s/GB".into(), is_minor: true };
    ReportTable {
        title: "Both sides under the same loads".into(),
        of: "side".into(),
        columns: vec![
            TableColumn::new("p50, ms"),
            TableColumn::new("p99, ms"),
            TableColumn::new("peak records/s"),
            cpu,
        ],
        entries: sides.iter().map(entry).collect(),
    }
}

fn curves(flags: &CompareArgs, sides: [&Loads; 2], trials: TrialSet<'_>) -> LineChart {
    let cases = sides.map(|side| (side.name.clone(), &side.paced));
    LineChart {
        note: format!("Load: {}.", flags.load.describe()),
        up: "milliseconds until the ack".into(),
        ..latency_chart(trials, "Latency until the ack, by percentile", cases)
    }
}
