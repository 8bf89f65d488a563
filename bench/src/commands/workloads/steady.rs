//! Tells a drive's burst from its steady state, and finds the intervals in which a rate has fallen.

use std::ops::Range;

use crate::metrics::row::SATURATED;
use crate::metrics::slices::{WINDOWS, is_steady};
use crate::metrics::timeline::{Period, TREND, mb_per_s, mean};
use crate::report::Sentence;
use crate::report::data::{DataTable, Estimate, Quantity, Subject, THROUGHPUT};
use crate::text::{duration, precise};

/// A rate has fallen if it stays below this share of the rate before.
const SLOWED_DOWN: f64 = 0.8;
/// A slowdown counts if it lasts until the end, or for a tenth of the run within these seconds.
const SLOWDOWN_S: (f64, f64) = (10.0, 60.0);

const DRIVE_WRITES: Quantity = Quantity { metric: "drive's writes", unit: "MB/s" };
const LENGTH: Quantity = Quantity { metric: "length", unit: "GB" };

pub fn lasts(all: &[Period], range: &Range<usize>) -> bool {
    let seconds = |range: &Range<usize>| all[range.end - 1].until_s() - all[range.start].from_s;
    let least_s = || (seconds(&(0..all.len())) / 10.0).clamp(SLOWDOWN_S.0, SLOWDOWN_S.1);
    let is_long = || seconds(range) >= least_s();
    range.len() >= TREND && (range.end == all.len() || is_long())
}

/// The intervals in which the rate of `bytes` is most clearly below that of all before them, by
/// least squares.
pub fn slowed_down(all: &[Period], bytes: fn(&Period) -> u64) -> Option<Range<usize>> {
    let mut sums = vec![0.0];
    all.iter().for_each(|it| sums.push(sums[sums.len() - 1] + it.mb_per_s(bytes(it))));
    let ranges =
        (TREND..all.len()).flat_map(|start| (start + 1..=all.len()).map(move |end| start..end));
    let score = |range: Range<usize>| {
        let (before, len) = (range.start as f64, range.len() as f64);
        let (high, low) = (sums[range.start] / before, (sums[range.end] - sums[range.start]) / len);
        let first = sums[range.start + 1] - sums[range.start];
        // A dip in the last moments of a long run says nothing about the rest.
        let counts = low.max(first) < high * SLOWED_DOWN
            && (range.len() >= all.len() / 20 || len * all[0].seconds >= SLOWDOWN_S.1)
            && lasts(all, &range);
        counts.then(|| ((high - low).powi(2) * before * len / (before + len), range))
    };
    ranges.filter_map(score).max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, range)| range)
}

/// The end of a run, after its rate has fallen for good.
pub struct SteadyState<'a> {
    /// The intervals before the drive itself slowed down, if it did.
    burst: Option<&'a [Period]>,
    rest: &'a [Period],
    /// The appends' MB/s, with the range of five windows.
    appends: Estimate,
    has_settled: bool,
}

impl<'a> SteadyState<'a> {
    /// Returns `None` unless the appends are slow from the interval `slow.start` until the end.
    pub fn find(all: &'a [Period], slow: Option<Range<usize>>) -> Option<Self> {
        let start = slow.filter(|it| it.start > 0 && it.end == all.len())?.start;
        // The page cache may hide the drive's change for a while, so its own counter decides.
        let change = slowed_down(all, |it| it.device_written).filter(|it| {
            it.end == all.len() && mean(&all[it.clone()], |it| it.device_busy) >= SATURATED
        });
        let rest = &all[start.max(change.as_ref().map_or(0, |it| it.start))..];
        let window =
            |at| mb_per_s(&rest[rest.len() * at / WINDOWS..rest.len() * (at + 1) / WINDOWS]);
        let windows: Vec<f64> =
            (0..WINDOWS).filter(|_| rest.len() >= WINDOWS).map(window).collect();
        Some(Self {
            burst: change.map(|it| &all[..it.start]),
            rest,
            has_settled: is_steady(&windows),
            appends: Estimate::new(mb_per_s(rest), windows),
        })
    }

    pub fn sentence(&self) -> Sentence {
        let lasted = duration(self.rest.iter().map(|it| it.seconds).sum());
        let appends = self.appends.text(precise, "MB/s");
        let since = if self.has_settled {
            format!("appends were steady at {appends} for {lasted}.")
        } else {
            format!("appends had {appends} for {lasted}, but have not settled: raise --duration.")
        };
        let Some(burst) = self.burst else { return Sentence::new("After that", since) };
        let [before, after] = [burst, self.rest].map(|part| precise(drive_mb_per_s(part)));
        Sentence::new(
            format!("The drive slowed down after {} GB", precise(drive_gb(burst))),
            format!("it wrote {before} MB/s until then, and {after} since. Then {since}"),
        )
    }

    pub fn add_to(&self, data: &mut DataTable) {
        let (burst, steady) = (Subject::new("burst", None), Subject::new("steady state", None));
        data.add(&burst, THROUGHPUT, self.burst.map(mb_per_s));
        data.add(&burst, DRIVE_WRITES, self.burst.map(drive_mb_per_s));
        data.add(&burst, LENGTH, self.burst.map(drive_gb));
        data.add(&steady, THROUGHPUT, Some(self.appends));
        data.add(&steady, DRIVE_WRITES, Some(drive_mb_per_s(self.rest)));
    }
}

fn drive_mb_per_s(periods: &[Period]) -> f64 {
    mean(periods, |it| it.mb_per_s(it.device_written))
}

fn drive_gb(periods: &[Period]) -> f64 {
    periods.iter().map(|it| it.device_written).sum::<u64>() as f64 / 1e9
}
