//! The results of an experiment file: each row's metrics, and its comparison with its baseline.

use std::collections::BTreeMap;

use crate::answer::ratio::Comparison;
use crate::figures::row::Row;
use crate::output::verbose::cases;
use crate::questions::Survey;
use crate::questions::metrics::{Pair, is_overloaded};
use crate::turns::evidence::Evidence;
use crate::turns::figure::Figure;
use crate::work::task::Case;

/// A trial shows whether a server becomes slower only if it lasts at least this many seconds.
const SLOWS_WITHIN_S: f64 = 5.0;

/// A description of each row for readers who do not know the file, by the row's name.
pub type Descriptions = BTreeMap<String, String>;

pub struct RowResult<'s> {
    pub case: &'s Case,
    /// The row's description, or else its name in quotes.
    pub label: String,
    /// The index of the row with which it is compared.
    pub baseline: Option<usize>,
    /// `None` if one of the two rows was not measured, or did not keep up with its rate.
    pub comparison: Option<Comparison>,
    pub is_overloaded: bool,
    /// True if the throughput fell during a long trial.
    pub is_slowing_down: bool,
}

impl RowResult<'_> {
    /// The metric by which the row is judged.
    pub fn metric(&self) -> Figure {
        Figure::of_task(&self.case.task).first().copied().unwrap_or(Figure::Throughput)
    }
}

/// All rows in the order of the plan, then any other cases that have trials, as in `report`.
pub fn results<'s>(survey: &Survey<'s>, descriptions: &Descriptions) -> Vec<RowResult<'s>> {
    let (ask, trials) = (&survey.definition.ask, survey.evidence());
    let mut all: Vec<&Case> = Vec::new();
    for case in ask.entrants.iter().map(|entrant| &entrant.case).chain(cases(survey.turns)) {
        if !all.contains(&case) {
            all.push(case);
        }
    }
    let result = |case: &&'s Case| {
        let pair =
            ask.pairs.iter().find(|(row, ..)| row == *case).map(|(row, baseline, metric)| Pair {
                row,
                baseline,
                rivals: ask.rivals(row, baseline, *metric),
            });
        // A short trial slows down and recovers by chance.
        let slows = |row: &Row| row.seconds >= SLOWS_WITHIN_S && row.is_slowing_down();
        let has_namesakes = all.iter().filter(|other| other.name == case.name).count() > 1;
        let label = match (descriptions.get(&case.name), case.task.rate()) {
            (Some(text), Some(rate)) if has_namesakes => format!("{text} at {rate}/s"),
            (Some(text), _) => text.clone(),
            (None, _) => format!("'{}'", case.title()),
        };
        RowResult {
            case,
            label,
            baseline: pair.and_then(|pair| all.iter().position(|other| *other == pair.baseline)),
            comparison: pair.and_then(|pair| compare(pair, trials)),
            is_overloaded: is_overloaded(trials, case),
            is_slowing_down: trials.turns(case).iter().any(|trial| slows(&trial.row)),
        }
    };
    all.iter().map(result).collect()
}

/// Compares two rows by the metrics of their workload, and by the latencies, which the table shows
/// for every workload.
fn compare(pair: Pair<'_>, trials: Evidence<'_>) -> Option<Comparison> {
    if is_overloaded(trials, pair.row) || is_overloaded(trials, pair.baseline) {
        return None;
    }
    let mut metrics = Figure::of_task(&pair.row.task);
    for latency in [Figure::P50, Figure::P99] {
        if !metrics.contains(&latency) {
            metrics.push(latency);
        }
    }
    Comparison::of(metrics.into_iter().filter_map(|metric| pair.ratio(trials, metric)))
}
