//! The sentences of an experiment file's report: its clearest comparisons, or else its results.

use super::rows::RowResult;
use crate::commands::values::{missing, undecided, value};
use crate::report::Sentence;
use crate::report::ratio::{Comparison, noun, unit};
use crate::text::precise;
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;

/// Maximum comparisons that get a sentence. The table has all of them.
const COMPARISONS_MAX: usize = 3;

pub fn sentences(rows: &[RowResult<'_>], trials: TrialSet<'_>) -> Vec<Sentence> {
    let compared: Vec<(&RowResult<'_>, &Comparison)> =
        rows.iter().filter_map(|row| Some((row, row.comparison.as_ref()?))).collect();
    let decided = compared.iter().filter_map(|(row, it)| Some((*row, it.conclusive()?)));
    let mut decided: Vec<_> = decided.collect();
    decided.sort_by(|one, other| weight(&other.1).total_cmp(&weight(&one.1)));
    let sentence = |(row, comparison): &(&RowResult<'_>, Comparison)| {
        let headline = comparison.headline(&row.label, &rows[row.baseline?].label);
        Some(Sentence::new(sentence_case(headline), comparison.evidence()))
    };
    let mut all: Vec<Sentence> =
        decided.iter().take(COMPARISONS_MAX).filter_map(sentence).collect();
    if compared.is_empty() {
        all = results(rows, trials);
    } else if decided.is_empty() {
        all.push(undecided());
    }
    let overloaded = rows.iter().filter(|row| row.is_overloaded);
    let overloaded: Vec<String> = overloaded.map(|row| format!("'{}'", row.case.title())).collect();
    if !overloaded.is_empty() {
        let text =
            format!("{}. Such latencies show how long the queue grew.", overloaded.join(", "));
        all.push(Sentence::new("The server did not keep up", text));
    }
    all.extend(missing(trials, rows.iter().map(|row| row.case)));
    let open = Some(compared.len() - decided.len()).filter(|open| *open > 0 && !decided.is_empty());
    let lead = open.map(|open| format!("Inconclusive: {open} of {} comparisons", compared.len()));
    all.extend(lead.map(|lead| Sentence::new(lead, "")));
    all
}

/// Capitalizes an article at the start of a sentence. Names such as "ringlog" keep their case.
fn sentence_case(mut text: String) -> String {
    if ["a ", "an ", "the "].iter().any(|article| text.starts_with(article)) {
        text[..1].make_ascii_uppercase();
    }
    text
}

/// The rank of a comparison: large differences come first.
fn weight(comparison: &Comparison) -> f64 {
    comparison.primary.times().ln().abs()
}

/// For rows that are not compared: one sentence for each metric by which some are judged.
fn results(rows: &[RowResult<'_>], trials: TrialSet<'_>) -> Vec<Sentence> {
    let sentence = |metric: Metric| {
        let own = rows.iter().filter(|row| row.metric() == metric);
        let mut own: Vec<_> =
            own.filter_map(|row| Some((value(trials, row.case, metric)?, row))).collect();
        own.sort_by(|one, other| one.0.total_cmp(&other.0));
        let (name, unit) = (noun(metric), unit(metric));
        let words = |(value, row): &(f64, &RowResult<'_>)| {
            format!("{} {unit} for {}", precise(*value), row.label)
        };
        Some(match &own[..] {
            [] => return None,
            [only] => {
                Sentence::new(format!("The {name} is {}", words(only)), details(only.1, trials))
            }
            [low, .., high] => {
                let (low, high) = (words(low), words(high));
                Sentence::new(format!("The {name} ranges from {low} to {high}"), "")
            }
        })
    };
    let metrics = [Metric::Throughput, Metric::P50, Metric::CatchingUp, Metric::FirstAck];
    let mut all: Vec<Sentence> = metrics.into_iter().filter_map(sentence).collect();
    if all.is_empty() && rows.iter().any(|row| !trials.valid(row.case).is_empty()) {
        let text = "a p50 needs 200 records, and a p99 10,000. Raise --seconds or --rate.";
        all.push(Sentence::new("There were too few records", text));
    }
    all
}

fn details(row: &RowResult<'_>, trials: TrialSet<'_>) -> String {
    let case = row.case;
    if let Some(ms) = trials.median(case, |row| Some(row.restart?.first_fetch_ms)) {
        return format!("the first fetch is answered after {} ms.", precise(ms));
    }
    let records = trials.median(case, |row| Some(row.sustained().records_per_s)).unwrap_or(0.0);
    let mut parts = vec![format!("{} records/s", precise(records))];
    for metric in [Metric::P50, Metric::P99].into_iter().filter(|it| *it != row.metric()) {
        let ms = value(trials, case, metric);
        parts.extend(ms.map(|ms| format!("{} {} ms", metric.name(), precise(ms))));
    }
    parts.extend(row.is_slowing_down.then(|| "and it slowed down meanwhile".to_string()));
    parts.join(", ") + "."
}
