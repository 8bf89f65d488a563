//! The results of an experiment file: each row's metrics, and its comparison with its baseline.

use std::collections::BTreeMap;

use crate::commands::RunResults;
use crate::commands::values::{RowPair, is_overloaded};
use crate::harness::workload::Case;
use crate::metrics::row::TrialRow;
use crate::output::verbose::cases;
use crate::report::ratio::Comparison;
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;

/// A trial shows whether a server becomes slower only if it lasts at least this many seconds.
const SLOWS_WITHIN_S: f64 = 5.0;

/// A description of each row for readers who do not know the file, by the row's name.
pub type Descriptions = BTreeMap<String, String>;

pub struct RowResult<'s> {
    pub case: &'s Case,
    /// The row's name, with its rate unless several rows all have the same.
    pub title: String,
    /// The row's description, or else its name in quotes.
    pub label: String,
    /// The index of the row with which it is compared.
    pub baseline: Option<usize>,
    /// `None` if one of the two rows was not measured, or did not keep up with its rate.
    pub comparison: Option<Comparison>,
    pub is_overloaded: bool,
    pub is_slowing_down: bool,
}

impl RowResult<'_> {
    pub fn metric(&self) -> Metric {
        Metric::of_workload(&self.case.workload).first().copied().unwrap_or(Metric::Throughput)
    }

    /// Says that the row has not kept its rate, or is conclusively worse than its baseline.
    pub fn regression(&self, all: &[Self]) -> Option<String> {
        if self.is_overloaded {
            return Some(format!("the server did not keep up with {}", self.label));
        }
        self.comparison.as_ref()?.regression(&self.label, &all[self.baseline?].label)
    }
}

/// All rows in the order of the plan, then any other cases that have trials, as in `report`.
pub fn results<'s>(run: &RunResults<'s>, descriptions: &Descriptions) -> Vec<RowResult<'s>> {
    let (plan, trials) = (&run.experiment.plan, run.trial_set());
    let mut all: Vec<&Case> = Vec::new();
    for case in plan.cases.iter().map(|planned| &planned.case).chain(cases(run.trials)) {
        if !all.contains(&case) {
            all.push(case);
        }
    }
    let has_one_rate =
        all.len() > 1 && all.iter().all(|case| case.workload.rate() == all[0].workload.rate());
    let result = |case: &&'s Case| {
        let pair =
            plan.pairs.iter().find(|(row, ..)| row == *case).map(|(row, baseline, metric)| {
                RowPair { row, baseline, comparisons: plan.comparisons(row, baseline, *metric) }
            });
        // A short trial slows down and recovers by chance.
        let slows = |row: &TrialRow| row.seconds >= SLOWS_WITHIN_S && row.is_slowing_down();
        let has_namesakes = all.iter().filter(|other| other.name == case.name).count() > 1;
        let title = if has_one_rate { case.name.clone() } else { case.title() };
        let label = match (descriptions.get(&case.name), case.workload.rate()) {
            (Some(text), Some(rate)) if has_namesakes => format!("{text} at {rate}/s"),
            (Some(text), _) => text.clone(),
            (None, _) => format!("'{title}'"),
        };
        RowResult {
            case,
            title,
            label,
            baseline: pair.and_then(|pair| all.iter().position(|other| *other == pair.baseline)),
            comparison: pair.and_then(|pair| compare(pair, trials)),
            is_overloaded: is_overloaded(trials, case),
            is_slowing_down: trials.valid(case).iter().any(|trial| slows(&trial.row)),
        }
    };
    all.iter().map(result).collect()
}

/// Compares two rows by the metrics of their workload, and by the latencies, which the table shows
/// for every workload.
fn compare(pair: RowPair<'_>, trials: TrialSet<'_>) -> Option<Comparison> {
    if is_overloaded(trials, pair.row) || is_overloaded(trials, pair.baseline) {
        return None;
    }
    let mut metrics = Metric::of_workload(&pair.row.workload);
    for latency in [Metric::P50, Metric::P99] {
        if !metrics.contains(&latency) {
            metrics.push(latency);
        }
    }
    Comparison::of(metrics.into_iter().filter_map(|metric| pair.ratio(trials, metric)))
}
