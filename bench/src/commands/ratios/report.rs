//! The report of `ratios`: sentences, a table and a chart.

use super::checks::TARGETS;
use super::outcomes::{RatioOutcome, TargetVerdict};
use crate::commands::RunResults;
use crate::commands::values::missing;
use crate::report::{
    Bar, BarChart, Chart, ReportTable, RunReport, Sentence, TableCell, TableColumn, TableRow,
};

const METHOD: &str = "A ratio is ringlog's value divided by its baseline's, as the geometric mean \
                      of the ratios within each block. A target is reached if all of the 95 % \
                      confidence interval lies on its right side, give or take 5 %. 'Likely' \
                      means that the interval does not decide it. A baseline is a minimal program \
                      or another setting of ringlog, not a limit of the hardware.";

pub fn build(outcomes: &[RatioOutcome], run: &RunResults<'_>) -> RunReport {
    let mut sentences = sentences(outcomes);
    let cases = run.experiment.plan.cases.iter().map(|planned| &planned.case);
    let absent = missing(run.trial_set(), cases);
    // A ratio can also be missing although its rows were measured.
    let reason = |outcome: &RatioOutcome| {
        let why = outcome
            .why
            .as_ref()
            .filter(|why| absent.is_empty() || !why.contains("not measured"))?;
        Some(Sentence::new(format!("'{}' has no ratio", outcome.name), format!("{why}.")))
    };
    sentences.extend(outcomes.iter().filter_map(reason));
    sentences.extend(absent);
    let works = TARGETS.works.iter().filter(|(work, _)| outcomes.iter().any(|it| it.work == *work));
    let works: Vec<String> = works.map(|(work, text)| format!("'{work}': {text}.")).collect();
    RunReport {
        asked: "Each ratio is ringlog's value to a baseline's; --list describes both.".into(),
        sentences,
        table: table(outcomes),
        charts: chart(outcomes).into_iter().collect(),
        method: vec![format!("The kinds of work. {}", works.join(" ")), METHOD.into()],
        ..RunReport::default()
    }
}

fn sentences(outcomes: &[RatioOutcome]) -> Vec<Sentence> {
    let is_judged =
        |it: &&RatioOutcome| it.verdict != TargetVerdict::NotAsked && it.median.is_some();
    let judged: Vec<&RatioOutcome> = outcomes.iter().filter(is_judged).collect();
    if judged.is_empty() {
        return vec![Sentence::new("No ratio with a target was measured", "")];
    }
    let met = judged.iter().filter(|outcome| outcome.is_met()).count();
    let open =
        judged.iter().filter(|outcome| outcome.verdict == TargetVerdict::NotResolved).count();
    let lead = format!(
        "Beside minimal programs and other baselines, ringlog reaches {met} of {} targets, give or \
         take 5 %",
        judged.len()
    );
    let mut all = vec![Sentence::new(
        lead,
        format!("{open} of these {} verdicts are inconclusive.", judged.len()),
    )];
    // The row that is farthest from its target is named, because improving it pays most.
    let distance = |outcome: &RatioOutcome| {
        outcome
            .median
            .zip(outcome.target_ratio())
            .map_or(0.0, |(ratio, target)| (ratio / target).ln().abs())
    };
    let missed = judged.iter().filter(|outcome| !outcome.is_met());
    let worst = missed.max_by(|one, other| distance(one).total_cmp(&distance(other)));
    all.extend(worst.map(|it| {
        let text = format!(
            "{} of its baseline ({}); the target is {}.",
            phrase(it),
            it.against,
            target(it)
        );
        Sentence::new(format!("Farthest from its target is '{}'", it.name), text)
    }));
    all
}

/// "0.63x the throughput".
fn phrase(outcome: &RatioOutcome) -> String {
    outcome.median.map_or("-".into(), |ratio| format!("{ratio:.2}x the {}", outcome.metric))
}

fn target(outcome: &RatioOutcome) -> String {
    outcome.target.as_ref().map_or("-".into(), |target| format!("{target}x"))
}

fn table(outcomes: &[RatioOutcome]) -> ReportTable {
    let entry = |outcome: &RatioOutcome| {
        let interval = outcome.interval.map(|at| format!("{:.2}-{:.2}x", at.low, at.high));

        let cells = vec![
            TableCell::new(outcome.against),
            TableCell {
                text: phrase(outcome),
                fails: outcome.verdict == TargetVerdict::NotReached,
            },
            TableCell::new(interval.unwrap_or("-".into())),
            TableCell::new(target(outcome)),
        ];
        TableRow { name: outcome.name.into(), cells, remark: outcome.words(), is_best: false }
    };
    let columns =
        [("baseline", true), ("ratio", false), ("95 % interval", true), ("target", false)];
    ReportTable {
        title: "Ratios and their targets".into(),
        of: "row".into(),
        columns: columns
            .map(|(title, is_minor)| TableColumn { title: title.into(), is_minor })
            .to_vec(),
        entries: outcomes.iter().map(entry).collect(),
    }
}

fn chart(outcomes: &[RatioOutcome]) -> Option<Chart> {
    let bar = |outcome: &RatioOutcome| {
        let name = format!("{} ({})", outcome.name, outcome.against);
        Some(Bar { name, value: outcome.median?, text: phrase(outcome), ..Bar::default() })
    };
    let mut bars: Vec<Bar> = outcomes.iter().filter_map(bar).collect();
    if bars.is_empty() {
        return None;
    }
    let (name, text) = ("each baseline".to_string(), "1.00x".to_string());
    bars.insert(0, Bar { name, value: 1.0, text, is_bound: true, ..Bar::default() });
    Some(Chart::Bars(BarChart {
        title: "ringlog as a multiple of each baseline".into(),
        note: "Higher is better for throughput, lower for latency and CPU time.".into(),
        of: "row".into(),
        unit: "ratio to the baseline".into(),
        bars,
    }))
}
