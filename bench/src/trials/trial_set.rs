//! Aggregates the trials of each case: pooled latencies, medians, and comparisons.
//!
//! A few host stalls can decide a p99, and they hit the cases at random. So latencies exclude the
//! records that a stall delayed, and the report states how many stalls there were.

use super::Trial;
use super::metric::Metric;
use crate::harness::workload::Case;
use crate::metrics::histogram::Latencies;
use crate::metrics::row::TrialRow;
use crate::metrics::write_path::WritePathCounts;
use crate::stats::median;
use crate::stats::ratio::{BlockComparison, compare};
use crate::stats::tail::compare_p99;

#[derive(Copy, Clone)]
pub struct TrialSet<'t>(pub &'t [Trial]);

impl<'t> TrialSet<'t> {
    /// The valid trials of a case, oldest first.
    pub fn valid(self, case: &Case) -> Vec<&'t Trial> {
        self.0.iter().filter(|trial| trial.case == *case && trial.row.is_valid()).collect()
    }

    pub fn median(self, case: &Case, metric: impl Fn(&TrialRow) -> Option<f64>) -> Option<f64> {
        let trials = self.valid(case);
        median(&mut trials.iter().filter_map(|trial| metric(&trial.row)).collect::<Vec<_>>())
    }

    /// The pooled latencies of all trials, without host stalls. Percentiles are never averaged.
    pub fn latencies(self, case: &Case) -> Latencies {
        Latencies::merged(self.valid(case).iter().filter_map(|trial| trial.row.without_stalls()))
    }

    /// The routes and syncs that the server has counted in all valid trials of a case.
    pub fn write_path(self, case: &Case) -> Option<WritePathCounts> {
        WritePathCounts::sum(self.valid(case).iter().filter_map(|it| it.row.served?.write_path))
    }

    /// The pooled latencies, including host stalls.
    pub fn latencies_with_stalls(self, case: &Case) -> Latencies {
        Latencies::merged(self.valid(case).iter().filter_map(|trial| trial.row.histogram.as_ref()))
    }

    /// True if the server kept up with the requested rate in most trials.
    pub fn kept_up(self, case: &Case) -> bool {
        let trials = self.valid(case);
        trials.iter().filter(|trial| trial.kept_up()).count() * 2 > trials.len()
    }

    /// False if the acks were faster than the drive's write-back in most trials.
    pub fn keeps_drive_pace(self, case: &Case) -> bool {
        let trials = self.valid(case);
        trials.iter().filter(|trial| trial.row.outruns_drive()).count() * 2 <= trials.len()
    }

    /// The rows of both cases, from each block in which both were measured.
    fn blocks(self, case: &Case, against: &Case) -> Vec<(&'t TrialRow, &'t TrialRow)> {
        let others = self.valid(against);
        let partner = |trial: &&'t Trial| {
            let other = others.iter().find(|other| other.row.block == trial.row.block)?;
            Some((&trial.row, &other.row))
        };
        self.valid(case).iter().filter_map(partner).collect()
    }

    /// Compares `case` with `against` block by block. [`compare`] explains `comparisons`,
    /// `is_last` and `None`.
    pub fn compare(
        self,
        case: &Case,
        against: &Case,
        metric: Metric,
        comparisons: usize,
        is_last: bool,
    ) -> Option<BlockComparison> {
        if metric == Metric::P99 {
            if !is_last {
                return None;
            }
            let blocks = self.blocks(case, against);
            let tail = |row: &TrialRow| row.without_stalls().as_ref().map(Latencies::tail);
            let tails = blocks.iter().filter_map(|(one, other)| tail(one).zip(tail(other)));
            return Some(compare_p99(&tails.collect::<Vec<_>>(), comparisons));
        }
        compare(&self.ratios(case, against, metric), comparisons, is_last)
    }

    /// Ratios of the two cases, one from each block in which both have the metric.
    pub fn ratios(self, case: &Case, against: &Case, metric: Metric) -> Vec<f64> {
        let ratio =
            |(one, other): (&TrialRow, &TrialRow)| Some(metric.of(one)? / metric.of(other)?);
        self.blocks(case, against).into_iter().filter_map(ratio).collect()
    }
}
