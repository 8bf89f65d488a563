//! Counts and times what a client does in one trial.

use std::time::Duration;

use super::CLOSED_LOOP;
use crate::machine::device::TestDevice;
use crate::machine::meter::{MachineSnapshot, MachineUsage};
use crate::machine::schedstat::ThreadTime;
use crate::metrics::row::{OpenLoopMetrics, RawMetrics};
use crate::metrics::series::LatencySeries;
use crate::sys;

/// A trial is invalid if the client's median lag exceeds this fraction of the median latency,
/// because it then measured the client. The median ignores a few records that a host stall delayed.
const LATE_SHARE_MAX: f64 = 0.5;

pub struct LoadTally {
    pub requests: u64,
    pub records: u64,
    pub bytes: u64,
    pub latencies: LatencySeries,
}

impl LoadTally {
    /// This allocates the histograms, so call it before [`Stopwatch::start`].
    pub fn over(time: Duration) -> Self {
        Self { requests: 0, records: 0, bytes: 0, latencies: LatencySeries::over(time) }
    }

    pub fn add_request(&mut self, records: u64, bytes: u64) {
        self.requests += 1;
        self.records += records;
        self.bytes += bytes;
    }
}

/// Measures the machine and the calling thread's CPU time while a client runs.
pub struct Stopwatch<'a> {
    device: &'a TestDevice,
    pub begin: MachineSnapshot,
    cpu: Duration,
    waited: f64,
}

impl Stopwatch<'_> {
    pub fn start(device: &TestDevice) -> Stopwatch<'_> {
        let waited = ThreadTime::own().waited;
        Stopwatch { device, begin: MachineSnapshot::take(device), cpu: sys::thread_cpu(), waited }
    }

    pub fn stop(self, tally: LoadTally) -> LoadResult {
        let client_cpu = (sys::thread_cpu() - self.cpu).as_secs_f64();
        let end = MachineSnapshot::take(self.device);
        let busiest = client_cpu + ThreadTime::own().waited - self.waited;
        LoadResult { begin: self.begin, end, tally, client_cpu, busiest }
    }
}

pub struct LoadResult {
    pub begin: MachineSnapshot,
    pub end: MachineSnapshot,
    pub tally: LoadTally,
    pub client_cpu: f64,
    /// Seconds for which the busiest thread ran or waited for a CPU.
    pub busiest: f64,
}

impl LoadResult {
    /// Merges two threads' results, from the earlier start to the later end.
    pub fn merged(mut self, other: Self) -> Self {
        self.begin = std::cmp::min_by_key(self.begin, other.begin, |snapshot| snapshot.at);
        self.end = std::cmp::max_by_key(self.end, other.end, |snapshot| snapshot.at);
        self.tally.requests += other.tally.requests;
        self.tally.records += other.tally.records;
        self.tally.bytes += other.tally.bytes;
        self.tally.latencies.merge(&other.tally.latencies);
        self.client_cpu += other.client_cpu;
        self.busiest = self.busiest.max(other.busiest);
        self
    }

    pub fn sum(loads: Vec<Self>) -> Self {
        loads.into_iter().reduce(Self::merged).expect("a load has at least one thread")
    }

    /// The raw metrics of a closed loop.
    pub fn into_metrics(self) -> RawMetrics {
        RawMetrics {
            bytes: self.tally.bytes,
            records: self.tally.records,
            requests: self.tally.requests,
            latencies: self.tally.latencies.whole(),
            series: Some(self.tally.latencies),
            began: Some(self.begin),
            accepted: MachineUsage::between(&self.begin, &self.end),
            client_cpu: self.client_cpu,
            busiest_client: self.busiest,
            flags: vec![CLOSED_LOOP.into()],
            ..RawMetrics::default()
        }
    }

    /// The raw metrics of an open loop, which are invalid if its client lagged too much.
    pub fn into_open_loop_metrics(self, open: OpenLoopMetrics) -> RawMetrics {
        let measured = self.into_metrics();
        let medians = open.lag.p50_us.zip(measured.latencies.summary().p50_us);
        let invalid_reason =
            medians.filter(|(late, p50)| *late > p50 * LATE_SHARE_MAX).map(|(late, p50)| {
                format!("the client sent late: p50 {late:.0} us of a latency of {p50:.0} us")
            });
        RawMetrics { flags: vec!["open loop".into()], invalid_reason, open: Some(open), ..measured }
    }
}
