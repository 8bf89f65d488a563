//! Aggregates the trials of each case: pooled latencies, medians, and comparisons.
//!
//! A few host stalls can decide a p99, and they hit the cases at random. So latencies exclude the
//! records that a stall delayed, and the report states how many stalls there were.

use std::borrow::Borrow;

use super::Turn;
use super::figure::Figure;
use crate::figures::histogram::Latencies;
use crate::figures::row::Row;
use crate::stats::median;
use crate::stats::ratio::{Compared, compare};
use crate::stats::tail::{Within, compare_p99, within};
use crate::work::task::Case;

#[derive(Copy, Clone)]
pub struct Evidence<'t>(pub &'t [Turn]);

impl<'t> Evidence<'t> {
    /// The valid trials of a case, oldest first.
    pub fn turns(self, case: &Case) -> Vec<&'t Turn> {
        self.0.iter().filter(|turn| turn.case == *case && turn.row.is_valid()).collect()
    }

    pub fn median(self, case: &Case, figure: impl Fn(&Row) -> Option<f64>) -> Option<f64> {
        let turns = self.turns(case);
        median(&mut turns.iter().filter_map(|turn| figure(&turn.row)).collect::<Vec<_>>())
    }

    /// The pooled latencies of all trials, without host stalls. Percentiles are never averaged.
    pub fn latencies(self, case: &Case) -> Latencies {
        merged(self.turns(case).iter().filter_map(|turn| turn.row.running()))
    }

    /// The pooled latencies, including host stalls.
    pub fn latencies_with_stops(self, case: &Case) -> Latencies {
        merged(self.turns(case).iter().filter_map(|turn| turn.row.histogram.as_ref()))
    }

    /// True if the server kept up with the requested rate in most trials.
    pub fn kept_up(self, case: &Case) -> bool {
        let turns = self.turns(case);
        turns.iter().filter(|turn| turn.kept_up()).count() * 2 > turns.len()
    }

    /// The rows of both cases, from each block in which both were measured.
    fn blocks(self, case: &Case, against: &Case) -> Vec<(&'t Row, &'t Row)> {
        let others = self.turns(against);
        let partner = |turn: &&'t Turn| {
            let other = others.iter().find(|other| other.row.pass == turn.row.pass)?;
            Some((&turn.row, &other.row))
        };
        self.turns(case).iter().filter_map(partner).collect()
    }

    /// Compares `case` with `against` block by block. [`compare`] explains `rivals`, `is_last` and
    /// `None`.
    pub fn compare(
        self,
        (case, against): (&Case, &Case),
        figure: Figure,
        rivals: usize,
        is_last: bool,
    ) -> Option<Compared> {
        if figure == Figure::P99 {
            if !is_last {
                return None;
            }
            let blocks = self.blocks(case, against);
            let tail = |row: &Row| row.running().as_ref().map(Latencies::tail);
            let tails = blocks.iter().filter_map(|(one, other)| tail(one).zip(tail(other)));
            return Some(compare_p99(&tails.collect::<Vec<_>>(), rivals));
        }
        compare(&self.ratios(case, against, figure), rivals, is_last)
    }

    /// Ratios of the two cases, one from each block in which both have the metric.
    pub fn ratios(self, case: &Case, against: &Case, figure: Figure) -> Vec<f64> {
        let ratio = |(one, other): (&Row, &Row)| Some(figure.of(one)? / figure.of(other)?);
        self.blocks(case, against).into_iter().filter_map(ratio).collect()
    }

    /// Tests whether a case's p99 is within `ms` milliseconds. Returns `None` while more blocks
    /// could decide it.
    pub fn within(self, case: &Case, ms: f64, is_last: bool) -> Option<Within> {
        let turns = self.turns(case);
        let latencies = turns.iter().filter_map(|turn| turn.row.running());
        let slower: Vec<f64> = latencies.map(|latencies| latencies.slower_than(ms)).collect();
        within(&slower, turns.iter().map(|turn| turn.row.latency.n).sum(), is_last)
    }
}

fn merged(all: impl Iterator<Item = impl Borrow<Latencies>>) -> Latencies {
    let mut sum = Latencies::default();
    all.for_each(|latencies| sum.merge(latencies.borrow()));
    sum
}
