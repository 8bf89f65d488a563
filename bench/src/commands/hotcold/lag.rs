//! Finds the lag from which a consumer reads from the disk, in a log that is larger than the
//! memory.

use serde::Serialize;

use crate::commands::sizing::{Hardware, LOGS_SHARE_ALONE};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, EndToEndWorkload, LAGS, Workload};
use crate::report::data::{DataTable, Estimate, Quantity, Subject, THROUGHPUT};
use crate::report::{AxisScale, Chart, ChartLine, LineChart, Sentence};
use crate::text::rounded;
use crate::trials::Trial;
use crate::trials::search::Search;

/// The size of the log, as a multiple of the available memory.
const BEYOND_MEMORY: f64 = 1.3;
/// The share of the budget that writing the log may take.
const FILL_SHARE: f64 = 0.5;
/// A reader is hot if less than this share of its bytes comes from the disk.
const HOT_SHARE: f64 = 0.05;
/// A reader with less than this share only met a gap in the cache, if the next one is hot.
const GAP_SHARE: f64 = 0.25;
/// A reader gets this many times a trial's length for its part of the log.
const TRIAL_LENGTHS: f64 = 2.0;

const ROW: &str = "by lag";
const FROM_DISK: Quantity = Quantity { metric: "from the disk", unit: "%" };
pub const PRODUCER_P50: Quantity = Quantity { metric: "producer's p50", unit: "ms" };
pub const PRODUCER_P99: Quantity = Quantity { metric: "producer's p99", unit: "ms" };

/// The bytes of the large log, and of each of the two other cold ones: that of `dontcache`, and the
/// backlog. These give up half of their size if the space is short. Returns `None` if the space or
/// the time does not suffice.
pub fn logs(hardware: Hardware, readers: u32, partitions: u32, budget_s: f64) -> Option<[u64; 2]> {
    let bytes = (2.0 * hardware.memory as f64 * BEYOND_MEMORY) as u64;
    let space = (hardware.space as f64 * LOGS_SHARE_ALONE) as u64;
    let usual = hardware.cold_log(readers);
    let other = usual.min(space.checked_sub(bytes)?.checked_sub(hardware.hot_log(readers))? / 2);
    let seconds = bytes as f64 / hardware.fill_rate(readers.min(partitions)) as f64;
    let fits = other >= usual / 2 && seconds <= budget_s * FILL_SHARE;
    fits.then(|| [bytes, other].map(|bytes| bytes >> 20 << 20))
}

/// Reads each part of the log once, beside live records. The newest part comes first, because a
/// cold reader displaces cached records. `model` is the row with a cold reader.
pub fn measure(search: &mut Search<'_>, model: &Workload, span: &TrialSpan) -> Vec<LagResult> {
    let Workload::Endtoend(model) = model else { return Vec::new() };
    let span = TrialSpan { seconds: span.seconds * TRIAL_LENGTHS, ..*span };
    let trial = |part| {
        let row = EndToEndWorkload { lag: Some(model.log / LAGS * part), ..model.clone() };
        search.hold(&Case::new(format!("lag {part} of {LAGS}"), Workload::Endtoend(row)), 1, &span)
    };
    results(&Vec::from_iter((1..=LAGS).filter_map(trial)))
}

/// A reader that began this many 10^9 bytes before the end of the log.
#[derive(Copy, Clone, Debug, Serialize)]
pub struct LagResult {
    lag_gb: f64,
    share_from_disk: f64,
    mb_per_s: f64,
    producer_p99_ms: f64,
    /// Other programs evicted this much by `memory.reclaim` during the trial and its preparation.
    reclaimed_gb: f64,
}

/// The results by ascending lag. A drive without counters has none.
pub fn results(trials: &[Trial]) -> Vec<LagResult> {
    let result = |Trial { case, row }: &Trial| {
        let Workload::Endtoend(EndToEndWorkload { lag: Some(lag), .. }) = case.workload else {
            return None;
        };
        let read = row.beside_bytes.filter(|bytes| *bytes > 0)? as f64;
        Some(LagResult {
            lag_gb: lag as f64 / 1e9,
            share_from_disk: (row.device_read? as f64 / read).min(1.0),
            mb_per_s: read / 1e6 / row.seconds,
            producer_p99_ms: row.publish.as_ref()?.percentile_ms(0.99),
            reclaimed_gb: row.reclaimed as f64 / 1e9,
        })
    };
    trials.iter().filter_map(result).collect()
}

/// The lag in 10^9 bytes up to which a consumer stays hot. It lies between the last hot reader and
/// the first other one. That one's share from the disk tells no more, because a cold reader
/// displaces the oldest cached records, which are those just ahead of it.
pub fn hot_until(all: &[LagResult]) -> Option<Estimate> {
    let is_hot = |at: usize| all.get(at).is_some_and(|it| it.share_from_disk < HOT_SHARE);
    // The kernel evicts some pages out of order, which is not yet the end of the cache.
    let is_gap = |at: usize| all[at].share_from_disk < GAP_SHARE && is_hot(at + 1);
    let at = (0..all.len()).find(|at| !is_hot(*at) && !is_gap(*at))?;
    let (low, high) = (at.checked_sub(1).map_or(0.0, |at| all[at].lag_gb), all[at].lag_gb);
    Some(Estimate { value: (low + high) / 2.0, low, high })
}

/// True if other programs have taken enough of the page cache to change [`hot_until`].
pub fn is_reclaimed(all: &[LagResult]) -> bool {
    let gb: f64 = all.iter().map(|it| it.reclaimed_gb).sum();
    hot_until(all).is_some_and(|lag| gb > (lag.high - lag.low) / 2.0)
}

/// States the hot lag, which `as_time` turns into a time of appends. After a reclaim it is a lower
/// bound, and its range ends at the available memory.
pub fn sentence(lag: Estimate, is_reclaimed: bool, as_time: impl Fn(f64) -> String) -> Sentence {
    let high = rounded(lag.high);
    if !is_reclaimed {
        let lead = format!("A consumer stays hot up to a lag of {}", lag.text(rounded, "GB"));
        return Sentence::new(lead, format!("that is {}.", as_time(lag.value)));
    }
    let why = format!("another program has emptied the page cache, which could hold {high} GB.");
    if lag.value > 0.0 {
        let (gb, time) = (rounded(lag.value), as_time(lag.value));
        Sentence::new(
            format!("A consumer stays hot up to a lag of at least {gb} GB, or {time}"),
            why,
        )
    } else {
        Sentence::new("The largest hot lag is unknown", why + " Stop that, and run again.")
    }
}

/// The MB/s of the readers that had nearly all their bytes from the disk.
pub fn cold_speeds(all: &[LagResult]) -> impl Iterator<Item = f64> {
    all.iter().filter(|it| it.share_from_disk > 1.0 - HOT_SHARE).map(|it| it.mb_per_s)
}

pub fn add_to(data: &mut DataTable, all: &[LagResult]) {
    for it in all {
        let subject = Subject { lag_gb: Some(it.lag_gb), ..Subject::new(ROW, None) };
        data.add(&subject, FROM_DISK, Some(100.0 * it.share_from_disk));
        data.add(&subject, THROUGHPUT, Some(it.mb_per_s));
        data.add(&subject, PRODUCER_P99, Some(it.producer_p99_ms));
    }
}

pub fn charts(data: &DataTable) -> Vec<Chart> {
    let chart = |(name, title, quantity): (&str, &str, Quantity)| {
        // On a linear axis, 0 itself would leave a gap in the line.
        let points =
            data.curve(ROW, quantity).into_iter().map(|(lag, value)| (lag, value.max(1e-6)));
        let line = ChartLine { has_dots: true, ..ChartLine::new("reader", points.collect()) };
        (!line.points.is_empty()).then(|| {
            Chart::Curves(LineChart {
                name: name.into(),
                title: title.into(),
                note: "Each dot is one reader, which read a tenth of the log from there on.".into(),
                spoken: format!("{title}."),
                up: format!("{}, {}", quantity.metric, quantity.unit),
                scale: AxisScale::Lag,
                is_linear: true,
                lines: vec![line],
                ..LineChart::default()
            })
        })
    };
    let all = [
        ("from-disk", "The share that a consumer reads from the disk, by its lag", FROM_DISK),
        ("producer", "A live producer's p99, by the lag of a consumer beside it", PRODUCER_P99),
    ];
    all.into_iter().filter_map(chart).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The range of the hot lag, for readers at 1, 2, ... GB with these shares from the disk.
    fn range(shares: &[f64]) -> Option<(f64, f64)> {
        let result = |(share, gb): (&f64, u8)| LagResult {
            lag_gb: gb.into(),
            share_from_disk: *share,
            mb_per_s: 1.0,
            producer_p99_ms: 1.0,
            reclaimed_gb: 0.0,
        };
        hot_until(&Vec::from_iter(shares.iter().zip(1..).map(result))).map(|it| (it.low, it.high))
    }

    #[test]
    fn a_few_pages_evicted_out_of_order_do_not_shorten_the_hot_lag() {
        assert_eq!(range(&[0.0, 0.08, 0.0, 1.0]), Some((3.0, 4.0)));
        assert_eq!(range(&[0.0, 0.08, 1.0, 1.0]), Some((1.0, 2.0)));
        assert_eq!(range(&[0.0, 0.9, 0.0, 1.0]), Some((1.0, 2.0)));
    }

    #[test]
    fn a_cache_that_another_program_emptied_gives_no_lag_of_zero() {
        let lead = |gb| sentence(Estimate::new(gb, Some(25.0)), true, |_| "1 min".into()).lead;
        assert_eq!(lead(9.5), "A consumer stays hot up to a lag of at least 9.5 GB, or 1 min");
        assert_eq!(lead(0.0), "The largest hot lag is unknown");
    }
}
