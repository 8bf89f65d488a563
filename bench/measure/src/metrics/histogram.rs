//! Latency histograms (HdrHistogram). All have the same range and precision, so that any two can be
//! merged.

use std::borrow::Borrow;
use std::io;
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hdrhistogram::serialization::interval_log::{IntervalLogWriterBuilder, Tag};
use hdrhistogram::serialization::{Deserializer, Serializer, V2DeflateSerializer};
use serde::{Deserialize, Serialize};

use crate::stats::tail::TailCounts;

/// A percentile is reported only with this many samples beyond it; otherwise it is noise.
pub const SAMPLES_BEYOND_MIN: u64 = 100;
/// One hour. No load waits that long for an ack.
const LATENCY_NS_MAX: u64 = 3_600_000_000_000;

/// A histogram of latencies in nanoseconds, with three significant digits. It is serialized in
/// HdrHistogram's own compressed form, as base64.
#[derive(Clone, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Latencies(hdrhistogram::Histogram<u64>);

impl From<Latencies> for String {
    fn from(Latencies(inner): Latencies) -> String {
        let mut bytes = Vec::new();
        let written = V2DeflateSerializer::new().serialize(&inner, &mut bytes);
        written.expect("memory takes all bytes");
        STANDARD.encode(bytes)
    }
}

impl TryFrom<String> for Latencies {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let bytes = STANDARD.decode(text).map_err(|error| error.to_string())?;
        let inner: hdrhistogram::Histogram<u64> =
            Deserializer::new().deserialize(&mut &bytes[..]).map_err(|error| error.to_string())?;
        // `merge` needs equal bounds, so the values are copied into a histogram with ours.
        let mut latencies = Self::default();
        latencies.0.add(&inner).map_err(|error| error.to_string())?;
        Ok(latencies)
    }
}

impl std::fmt::Debug for Latencies {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.summary().fmt(f)
    }
}

impl Default for Latencies {
    fn default() -> Self {
        let inner = hdrhistogram::Histogram::new_with_bounds(1, LATENCY_NS_MAX, 3);
        Self(inner.expect("constant bounds that the library accepts"))
    }
}

impl Latencies {
    pub fn record(&mut self, took: Duration) {
        let ns = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        self.0.saturating_record(ns);
    }

    pub fn merge(&mut self, other: &Self) {
        self.0.add(&other.0).expect("all histograms have the same bounds");
    }

    pub fn merged(all: impl IntoIterator<Item = impl Borrow<Self>>) -> Self {
        let mut sum = Self::default();
        all.into_iter().for_each(|latencies| sum.merge(latencies.borrow()));
        sum
    }

    /// A percentile in milliseconds, even if there are only a few samples.
    pub fn percentile_ms(&self, quantile: f64) -> f64 {
        self.0.value_at_quantile(quantile) as f64 / 1e6
    }

    /// Subtracts `others`, which must be a subset of these latencies.
    pub fn without(&self, others: &Self) -> Self {
        let mut rest = self.clone();
        match rest.0.subtract(&others.0) {
            Ok(()) => rest,
            Err(_) => self.clone(),
        }
    }

    /// Reads the histogram of one of the server's stages, which counts microseconds.
    pub fn from_server(data: &[u8]) -> Option<Self> {
        let theirs: hdrhistogram::Histogram<u64> =
            Deserializer::new().deserialize(&mut &*data).ok()?;
        let mut latencies = Self::default();
        for at in theirs.iter_recorded() {
            let ns = at.value_iterated_to().saturating_mul(1000);
            latencies.0.saturating_record_n(ns, at.count_at_value());
        }
        Some(latencies)
    }

    pub fn sum_s(&self) -> f64 {
        self.0.mean() * self.0.len() as f64 / 1e9
    }

    /// The fraction of records that took longer than `ms` milliseconds.
    pub fn slower_than(&self, ms: f64) -> f64 {
        let within = self.0.count_between(0, (ms * 1e6) as u64);
        1.0 - within as f64 / self.0.len().max(1) as f64
    }

    /// The counts from which the p99 of two loads are compared.
    pub fn tail(&self) -> TailCounts {
        let counted = self.0.iter_recorded();
        TailCounts::of(counted.map(|at| (at.value_iterated_to() as f64 / 1e3, at.count_at_value())))
    }

    /// Points (n, ms) of a percentile curve: one record in n took longer than ms milliseconds. The
    /// curve ends where too few samples are left.
    pub fn curve(&self) -> Vec<(f64, f64)> {
        let steps = (1..=48).map(|step| 10f64.powf(f64::from(step) / 8.0));
        let point = |one_in| Some((one_in, self.percentile_us(1.0 - 1.0 / one_in)? / 1e3));
        steps.filter_map(point).collect()
    }

    /// Each percentile of HdrHistogram's usual steps, with its latency in milliseconds.
    pub fn percentiles(&self) -> impl Iterator<Item = (f64, f64)> {
        let steps = self.0.iter_quantiles(100);
        steps.map(|at| (at.percentile(), at.value_iterated_to() as f64 / 1e6))
    }

    pub fn summary(&self) -> LatencyPercentiles {
        let n = self.0.len();
        LatencyPercentiles {
            n,
            p50_us: self.percentile_us(0.5),
            p99_us: self.percentile_us(0.99),
            p999_us: self.percentile_us(0.999),
            max_us: (n > 0).then(|| self.0.max() as f64 / 1e3),
        }
    }

    /// `None` if too few samples lie beyond the quantile.
    pub fn percentile_us(&self, quantile: f64) -> Option<f64> {
        enough_beyond(self.0.len(), quantile)
            .then(|| self.0.value_at_quantile(quantile) as f64 / 1e3)
    }
}

/// The latencies of a trial, as one interval of an HdrHistogram log.
pub struct LogInterval {
    /// The row's name. The log format allows no spaces or commas in it.
    pub tag: String,
    /// Time from the start of the log to the start of this interval.
    pub start: Duration,
    pub length: Duration,
    /// [`Latencies`] in their compressed form.
    pub latencies: String,
}

/// Writes a log that any HdrHistogram reader understands; values are in nanoseconds.
pub fn write_log(
    out: &mut impl io::Write,
    began: SystemTime,
    intervals: &[LogInterval],
) -> io::Result<()> {
    let mut serializer = V2DeflateSerializer::new();
    let mut builder = IntervalLogWriterBuilder::new();
    builder.add_comment("ringlog-bench; latencies in nanoseconds").with_start_time(began);
    let mut log = builder.with_max_value_divisor(1e6).begin_log_with(out, &mut serializer)?;
    for LogInterval { tag, start, length, latencies } in intervals {
        let latencies = Latencies::try_from(latencies.clone()).map_err(io::Error::other)?;
        log.write_histogram(&latencies.0, *start, *length, Tag::new(tag))
            .map_err(|error| io::Error::other(format!("{tag}: {error:?}")))?;
    }
    Ok(())
}

/// True if `n` samples leave at least [`SAMPLES_BEYOND_MIN`] beyond the quantile.
pub fn enough_beyond(n: u64, quantile: f64) -> bool {
    // The slack is needed because 1 - 0.999 is not exactly 0.001 in binary.
    n as f64 * (1.0 - quantile) > SAMPLES_BEYOND_MIN as f64 - 1e-6
}

/// The percentiles of a trial. Each is `None` if there were too few samples for it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LatencyPercentiles {
    pub n: u64,
    pub p50_us: Option<f64>,
    pub p99_us: Option<f64>,
    pub p999_us: Option<f64>,
    pub max_us: Option<f64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(values_us: impl Iterator<Item = u64>) -> Latencies {
        let mut all = Latencies::default();
        values_us.for_each(|us| all.record(Duration::from_micros(us)));
        all
    }

    fn near(got: Option<f64>, want: f64) -> bool {
        got.is_some_and(|got| (got / want - 1.0).abs() < 0.002)
    }

    #[test]
    fn percentiles_of_known_data() {
        let all = of(1..=100_000).summary();
        assert_eq!(all.n, 100_000);
        assert!(near(all.p50_us, 50_000.0), "{all:?}");
        assert!(near(all.p99_us, 99_000.0), "{all:?}");
        assert!(near(all.p999_us, 99_900.0), "{all:?}");
        assert!(near(all.max_us, 100_000.0), "{all:?}");
    }

    #[test]
    fn a_percentile_needs_a_hundred_samples_beyond_it() {
        assert_eq!(of(1..=199).summary().p50_us, None);
        assert!(of(1..=200).summary().p50_us.is_some());
        assert_eq!(of(1..=9_999).summary().p99_us, None);
        assert!(of(1..=10_000).summary().p99_us.is_some());
        assert_eq!(of(1..=99_999).summary().p999_us, None);
        assert!(of(1..=100_000).summary().p999_us.is_some());
    }

    #[test]
    fn the_maximum_is_always_told_and_absent_without_samples() {
        assert!(near(of(7..=7).summary().max_us, 7.0));
        assert_eq!(Latencies::default().summary(), LatencyPercentiles::default());
    }

    #[test]
    fn a_log_holds_what_the_table_tells() {
        use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};
        let (start, length) = (Duration::from_secs(3), Duration::from_secs(2));
        let of_row = |tag: &str, own: Latencies| LogInterval {
            tag: tag.into(),
            start,
            length,
            latencies: own.into(),
        };
        let intervals = [of_row("a@1", of(1..=20_000)), of_row("b@1", of(5..=50_000))];
        let mut log = Vec::new();
        write_log(&mut log, SystemTime::now(), &intervals).unwrap();
        let read = IntervalLogIterator::new(&log).filter_map(|entry| match entry.unwrap() {
            LogEntry::Interval(interval) => Some(interval),
            _ => None,
        });
        for (read, written) in read.zip(&intervals) {
            assert_eq!(read.tag().map(|tag| tag.as_str()), Some(written.tag.as_str()));
            let again = Latencies::try_from(read.encoded_histogram().to_string()).unwrap();
            assert_eq!(
                again.summary(),
                Latencies::try_from(written.latencies.clone()).unwrap().summary()
            );
        }
    }

    #[test]
    fn merging_is_recording_into_one() {
        let mut left = of(1..=500);
        left.merge(&of(501..=1000));
        assert_eq!(left.summary(), of(1..=1000).summary());
    }
}
