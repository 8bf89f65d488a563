//! A long run over time: what its clients and the machine did in each interval and each phase.
//! Field and variant names are part of the JSON format.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::histogram::{Latencies, enough_beyond};
use super::series::LatencySeries;
use crate::machine::device::SmartReading;
use crate::machine::schedstat::ThreadTime;

/// The reason for an early end that is a verdict itself.
pub const BACKLOG_GREW: &str = "the backlog grew while the consumers read it";
/// Consumers read on for this long after the last record, in case it comes twice.
pub const AFTERMATH: Duration = Duration::from_millis(200);
/// The fewest intervals that make a trend.
pub const TREND: usize = 3;
/// The quantiles of a [`LatencySpread`]. They are those of the OpenMessaging Benchmark.
pub const QUANTILES: [f64; 7] = [0.5, 0.75, 0.95, 0.99, 0.999, 0.9999, 1.0];

#[derive(Copy, Clone, Debug, Default, Serialize, Deserialize)]
pub struct RecordCounts {
    pub requests: u64,
    pub records: u64,
    /// Bytes of record batches.
    pub bytes: u64,
}

impl RecordCounts {
    pub fn add(&mut self, records: u64, bytes: u64) {
        self.merge(Self { requests: 1, records, bytes });
    }

    fn merge(&mut self, Self { requests, records, bytes }: Self) {
        self.requests += requests;
        self.records += records;
        self.bytes += bytes;
    }
}

/// The latencies as the OpenMessaging Benchmark divides them, at the moment at which a record
/// enters its producer's buffer. `delay` is the time until then, and the other two begin there.
#[derive(Copy, Clone, Debug, Default, Serialize, Deserialize)]
pub struct SplitLatencies<T> {
    pub delay: T,
    pub publish: T,
    pub end_to_end: T,
}

impl SplitLatencies<Latencies> {
    pub fn spreads(&self) -> SplitLatencies<LatencySpread> {
        let [delay, publish, end_to_end] =
            [&self.delay, &self.publish, &self.end_to_end].map(LatencySpread::of);
        SplitLatencies { delay, publish, end_to_end }
    }

    fn merge(&mut self, other: &Self) {
        self.delay.merge(&other.delay);
        self.publish.merge(&other.publish);
        self.end_to_end.merge(&other.end_to_end);
    }
}

/// A tally holds the record counts and latencies of a mixed load over one span of time.
#[derive(Default)]
pub struct MixedTally {
    pub acked: RecordCounts,
    pub read: RecordCounts,
    pub publish: Latencies,
    pub end_to_end: Latencies,
    /// The same latencies in time slices, if they were asked for.
    pub slices: Option<LatencySeries>,
    /// How much later than it could a producer sent each request.
    pub delay: Latencies,
    pub split: SplitLatencies<Latencies>,
    /// CPU time of all load threads, and the seconds of the busiest one.
    pub load_cpu: Duration,
    pub busiest: ThreadTime,
    /// True if a fetch showed that the start of a log was deleted.
    pub has_deleted: bool,
}

impl MixedTally {
    pub fn new(sliced_over: Option<Duration>) -> Self {
        Self { slices: sliced_over.map(LatencySeries::over), ..Self::default() }
    }

    /// The latencies until the acks, of a flow without consumers.
    pub fn acks(&self) -> Latencies {
        self.slices.as_ref().map_or_else(|| self.publish.clone(), LatencySeries::whole)
    }

    /// `now` and `due` are in nanoseconds since `start`.
    pub fn record_end_to_end(&mut self, start: Instant, now: u64, due: u64) {
        let took = Duration::from_nanos(now.saturating_sub(due));
        self.end_to_end.record(took);
        if let Some(slices) = &mut self.slices {
            slices.record(start + Duration::from_nanos(now), took);
        }
    }

    /// Adds the tally of a later time.
    pub fn add(&mut self, later: &Self) {
        self.acked.merge(later.acked);
        self.read.merge(later.read);
        self.publish.merge(&later.publish);
        self.end_to_end.merge(&later.end_to_end);
        self.slices.iter_mut().zip(&later.slices).for_each(|(own, later)| own.merge(later));
        self.delay.merge(&later.delay);
        self.split.merge(&later.split);
        self.load_cpu += later.load_cpu;
        self.busiest.ran += later.busiest.ran;
        self.busiest.waited += later.busiest.waited;
        self.has_deleted |= later.has_deleted;
    }

    /// Adds another thread's tally of the same time.
    pub fn add_thread(&mut self, other: &Self) {
        let is_busier = other.busiest.runnable() > self.busiest.runnable();
        let busiest = if is_busier { other.busiest } else { self.busiest };
        self.add(other);
        self.busiest = busiest;
    }
}

#[derive(Copy, Clone, Debug, Default, Serialize, Deserialize)]
pub struct LatencySpread {
    pub n: u64,
    pub mean_ms: f64,
    /// The latency at each of [`QUANTILES`], however few samples there are.
    pub quantiles_ms: [f64; 7],
}

impl LatencySpread {
    pub fn of(latencies: &Latencies) -> Self {
        let n = latencies.summary().n;
        let quantiles_ms = QUANTILES.map(|quantile| latencies.percentile_ms(quantile));
        Self { n, mean_ms: latencies.sum_s() * 1e3 / n.max(1) as f64, quantiles_ms }
    }

    /// The latency at one of [`QUANTILES`], if there are enough samples for it.
    pub fn at(&self, quantile: f64) -> Option<f64> {
        let is_known = self.n > 0 && (quantile == 1.0 || enough_beyond(self.n, quantile));
        is_known.then(|| self.measured(quantile))
    }

    /// The latency at one of [`QUANTILES`], however few samples there are.
    pub fn measured(&self, quantile: f64) -> f64 {
        let at = QUANTILES.iter().position(|other| *other == quantile);
        self.quantiles_ms[at.expect("only the recorded quantiles are asked for")]
    }
}

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunPhase {
    #[default]
    WarmUp,
    Tailing,
    BacklogBuilds,
    /// The backlog is dropped from the page cache, which disturbs the server.
    Eviction,
    BacklogDrains,
}

impl RunPhase {
    pub fn name(self) -> &'static str {
        match self {
            Self::WarmUp => "warm-up",
            Self::Tailing => "tailing",
            Self::BacklogBuilds => "backlog builds",
            Self::Eviction => "eviction",
            Self::BacklogDrains => "backlog drains",
        }
    }
}

/// The metrics of an interval or a phase. Counts are for the period, and gauges for its end.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Period {
    pub phase: RunPhase,
    pub from_s: f64,
    pub seconds: f64,
    pub acked: RecordCounts,
    pub read: RecordCounts,
    /// Records that are due and have no ack.
    pub behind: u64,
    /// Acked records that are unread, summed over the subscriptions.
    pub backlog: u64,
    pub publish: LatencySpread,
    pub end_to_end: LatencySpread,
    pub delay: LatencySpread,
    /// Only windows have these.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub split: Option<SplitLatencies<LatencySpread>>,
    pub has_deleted: bool,
    /// The device's counters include other programs.
    pub device_written: u64,
    pub device_read: u64,
    pub device_flushes: u64,
    /// The share of the time in which the device had requests.
    pub device_busy: f64,
    /// The mean time of a write, with its wait in the queue.
    pub device_write_ms: f64,
    /// Bytes that the server's process read from storage, if it can be seen from here.
    pub server_read: Option<u64>,
    /// Bytes that other programs wrote, and the one that wrote most.
    pub others_written: u64,
    pub other_writer: Option<String>,
    /// The same for reads.
    pub others_read: u64,
    pub other_reader: Option<String>,
    /// CPU use, in cores.
    pub server_cores: Option<f64>,
    pub load_cores: f64,
    pub busiest_load_thread: f64,
    /// The share of the time in which that thread waited for a CPU.
    pub load_waited: f64,
    pub shards: Vec<ThreadTime>,
    /// Shares of all CPUs' time: not idle, and withheld by the hypervisor.
    pub machine_busy: f64,
    pub steal: f64,
    /// Resident memory, in bytes.
    pub server_memory: Option<u64>,
    pub load_memory: Option<u64>,
    /// Bytes by which the file system's free space has shrunk since the start.
    pub space: u64,
}

impl Period {
    pub fn until_s(&self) -> f64 {
        self.from_s + self.seconds
    }

    pub fn mb_per_s(&self, bytes: u64) -> f64 {
        bytes as f64 / 1e6 / self.seconds.max(1e-9)
    }
}

/// The mean of a value over time.
pub fn mean(periods: &[Period], of: impl Fn(&Period) -> f64) -> f64 {
    let seconds: f64 = periods.iter().map(|it| it.seconds).sum();
    periods.iter().map(|it| of(it) * it.seconds).sum::<f64>() / seconds.max(1e-9)
}

pub fn mb_per_s(periods: &[Period]) -> f64 {
    mean(periods, |it| it.mb_per_s(it.acked.bytes))
}

/// The latencies of one of [`Timeline::intervals`]. They are compressed, because a run may have
/// thousands.
#[derive(Clone, Debug)]
pub struct IntervalHistograms {
    pub interval: usize,
    pub publish: String,
    pub end_to_end: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Timeline {
    pub intervals: Vec<Period>,
    /// The histograms of the intervals after the warm-up, which only `latencies.hlog` keeps.
    #[serde(skip)]
    pub histograms: Vec<IntervalHistograms>,
    /// Periods of ten seconds after the warm-up, as the OpenMessaging Benchmark has them.
    pub windows: Vec<Period>,
    pub phases: Vec<Period>,
    /// Latencies after the warm-up. Those until the ack are in the row.
    pub end_to_end: Latencies,
    pub delay: Latencies,
    #[serde(default)]
    pub split: SplitLatencies<Latencies>,
    /// The start and the end of each host stall, in seconds.
    pub stalls: Vec<(f64, f64)>,
    /// The acked records, if every subscription has read each of them once and in order.
    pub checked: Option<u64>,
    /// Bytes per second that the drives wrote alone after the run, at the depth of its load.
    #[serde(default)]
    pub drives_alone: Option<f64>,
    /// The error that ended the run.
    pub failure: Option<String>,
    /// The limit that ended the run before its time.
    pub ended_early: Option<String>,
    /// The SMART logs at the start and at the end: the warmest drive's degrees Celsius, and the
    /// bytes written to all.
    pub smart: Option<[SmartReading; 2]>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub smart_by_drive: BTreeMap<String, [SmartReading; 2]>,
}
