//! The metrics of one trial: throughput, latency, CPU cost and the bottleneck. Field and variant
//! names are part of the JSON format.
//!
//! A noisy row gets flags and stays valid. A row is invalid only if it says nothing about the
//! server, for example because the server failed or the client could not send in time.

use serde::{Deserialize, Serialize};

use super::histogram::{Latencies, LatencyPercentiles};
use super::series::LatencySeries;
use super::slices::{CounterSample, TimeSlice, by_rolls, slices};
use super::timeline::Timeline;
use super::write_back::{sustained_seconds, usual_drain_s};
use super::write_path::WritePathCounts;
use crate::machine::meter::{IdleBaseline, MachineSnapshot, MachineUsage};
use crate::machine::placement::{Placement, distinct};
use crate::machine::schedstat::ServerTime;
use crate::machine::stalls::Stalls;

/// A core or the device is the bottleneck from this utilization on.
pub const SATURATED: f64 = 0.85;
/// CPU time from clock ticks of 10 ms is reported only from this many seconds on.
const TICKED_CPU_MIN: f64 = 0.25;
pub const GB: f64 = 1e9;
/// A load outruns the drive if that can write back less than this share of its rate.
const SUSTAINED_SHARE_MIN: f64 = 0.92;

/// Distinguishes a server's rows from the ceilings that they are compared with.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RowKind {
    Ceiling,
    Server,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bottleneck {
    Device,
    /// The core of a loop without a socket, which mostly copies memory.
    MemoryCopy,
    ServerCpu,
    ClientCpu,
    /// A core at one end of a loopback connection: the network stack is the limit.
    Network,
    /// Nothing was saturated: throughput is the requests in flight divided by their latency.
    Window,
    /// The device's counters cannot be read, and no core was saturated.
    Unknown,
}

/// The path of a trial's bytes. It decides which [`Bottleneck`] a saturated core means.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DataPath {
    /// One thread and the file, no socket.
    File,
    /// Two threads and a socket, no file.
    Socket,
    /// A client, a server and a file.
    Served,
}

#[derive(Copy, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Throughput {
    pub bytes_per_s: f64,
    pub records_per_s: f64,
}

impl Throughput {
    pub fn of(bytes: u64, records: u64, seconds: f64) -> Self {
        let seconds = seconds.max(1e-9);
        Self { bytes_per_s: bytes as f64 / seconds, records_per_s: records as f64 / seconds }
    }
}

/// CPU seconds per 10^9 payload bytes.
#[derive(Copy, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CpuPerGb {
    /// The server process or loop, including its io_uring workers.
    pub server: Option<f64>,
    /// The whole machine until write-back ends, minus the client and the idle baseline. Unlike
    /// `server`, this includes the kernel's write-back threads.
    pub machine: Option<f64>,
    /// The load's threads.
    #[serde(default)]
    pub client: Option<f64>,
}

/// The utilization of each resource; 1.0 is all the time of its CPUs or of the device.
#[derive(Copy, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Utilization {
    pub server_core: Option<f64>,
    pub client_core: Option<f64>,
    pub device_time: Option<f64>,
    /// The share of the time in which the busiest shard ran or waited for its CPU.
    #[serde(default)]
    pub busiest_shard: f64,
    /// The same for the load's threads.
    #[serde(default)]
    pub busiest_client: f64,
}

/// A row's throughput relative to its ceiling's in the same block.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CeilingShare {
    pub name: String,
    pub percent: f64,
}

/// The change of the server's counters during a trial.
#[derive(Copy, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ServerCounters {
    pub records: u64,
    /// Bytes of the appended batches, as they are stored.
    #[serde(default)]
    pub bytes: u64,
    pub writes: u64,
    /// Flushes of logs, even if they shared a `syncfs`, and journal commits.
    pub flushes: u64,
    #[serde(default)]
    pub write_path: Option<WritePathCounts>,
    #[serde(default)]
    pub journal_commits: u64,
    pub segments_rolled: u64,
}

/// System calls of the server's shards, as the server counts them.
#[derive(Copy, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SyscallCounts {
    /// Calls that submit operations or wait for them: io_uring_enter, epoll_wait.
    pub enters: u64,
    /// Calls that perform one operation each, such as read or write.
    pub others: u64,
    /// Times that a shard's thread slept and had to be woken.
    #[serde(default)]
    pub sleeps: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct OpenLoopMetrics {
    /// Records that were due per second.
    pub offered: f64,
    /// Records that were due and had no ack when the time was up.
    pub behind: u64,
    /// Records by which the queue has grown for good; `None` if the trial was too short to tell.
    #[serde(default)]
    pub growth: Option<u64>,
    /// The client's lag: the time from when records were due until it sent them.
    pub lag: LatencyPercentiles,
    /// Latencies of the warm-up, which are excluded from the row.
    pub warm_up: LatencyPercentiles,
}

/// Recovery times after SIGKILL.
#[derive(Copy, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RestartTimes {
    pub first_produce_ms: f64,
    pub first_fetch_ms: f64,
    /// Bytes that the server had read by the time it served both requests.
    pub read_bytes: u64,
}

/// The raw measurements of one trial. [`TrialRow`] documents the fields that both have.
#[derive(Default)]
pub struct RawMetrics {
    pub bytes: u64,
    pub records: u64,
    pub requests: u64,
    pub latencies: Latencies,
    /// Latencies over time, for loads that keep them.
    pub series: Option<LatencySeries>,
    pub samples: Vec<CounterSample>,
    pub open: Option<OpenLoopMetrics>,
    pub exposed_bytes: Option<[u64; 2]>,
    pub flushes: Option<Latencies>,
    pub sync_wait: Option<Latencies>,
    pub publish: Option<Latencies>,
    pub caught_up_s: Option<f64>,
    pub beside_bytes: Option<u64>,
    pub first_record_ms: Option<f64>,
    pub logins_per_s: Option<f64>,
    pub downloaded: Option<u64>,
    pub restart: Option<RestartTimes>,
    pub timeline: Option<Timeline>,
    pub began: Option<MachineSnapshot>,
    /// From the start to the last ack or byte.
    pub accepted: MachineUsage,
    /// From the start until write-back ended, if acks do not wait for the device.
    pub drained: Option<MachineUsage>,
    /// CPU seconds of the server process or loop, until write-back ended.
    pub server_cpu: Option<f64>,
    pub client_cpu: f64,
    /// Seconds for which each shard, and the busiest load thread, ran or waited for a CPU.
    pub shard_seconds: Vec<f64>,
    pub busiest_client: f64,
    pub placement: Option<Placement>,
    pub requests_by_shard: Vec<u64>,
    pub engine: String,
    pub server: String,
    pub extents: Option<u32>,
    pub served: Option<ServerCounters>,
    pub calls: Option<SyscallCounts>,
    pub flags: Vec<String>,
    pub invalid_reason: Option<String>,
}

impl RawMetrics {
    /// Sets the server's CPU time from two readings.
    pub fn charge(&mut self, before: ServerTime, after: ServerTime) {
        // A process that has ended reports no time at all.
        let spent = after.process.zip(before.process).map(|(after, before)| after - before);
        self.server_cpu = spent.filter(|spent| *spent >= 0.0);
        let shards = after.shards.into_iter().zip(before.shards);
        self.shard_seconds = shards.map(|(now, then)| now.since(then, 1.0).runnable()).collect();
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TrialRow {
    pub name: String,
    pub arm: RowKind,
    pub work: DataPath,
    /// Number of the trial's block, from 1 on.
    #[serde(rename = "pass")]
    pub block: u32,
    pub engine: String,
    /// The server's self-description: its version and its write method.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub server: String,
    /// The load and the server, in words.
    pub setup: String,
    /// Time from the start to the last ack or byte.
    pub seconds: f64,
    /// Bytes of the batches that were acked, fetched or written, as they are stored.
    pub bytes: u64,
    pub records: u64,
    /// The bytes of those records' keys and values, before compression.
    #[serde(default)]
    pub record_bytes: u64,
    pub requests: u64,
    /// The acked appends of each shard or broker that has a partition of the topic.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests_by_shard: Vec<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Placement>,
    /// Rate until the last ack or byte.
    pub accepted: Throughput,
    /// Rate until write-back ended, if acks do not wait for the device.
    pub drained: Option<Throughput>,
    /// Rate at which the drive keeps up with the write-back too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sustained: Option<Throughput>,
    /// Time from the last ack until write-back ended.
    pub drain_seconds: Option<f64>,
    pub latency: LatencyPercentiles,
    pub ceiling: Option<CeilingShare>,
    pub cpu_s_per_gb: CpuPerGb,
    pub shares: Utilization,
    pub bound: Bottleneck,
    /// Bytes written to the device, by all programs.
    pub device_written: Option<u64>,
    /// Bytes read from the device, by all programs.
    pub device_read: Option<u64>,
    pub device_flushes: Option<u64>,
    /// Device bytes per payload byte until write-back ended.
    pub write_amplification: Option<f64>,
    /// Describes the acked data that a power cut could lose.
    pub exposure: Option<String>,
    /// Extents of the file that was written or read, as a measure of fragmentation.
    pub file_extents: Option<u32>,
    pub served: Option<ServerCounters>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calls: Option<SyscallCounts>,
    /// Median latency of a small write and fdatasync right before this block. A change between
    /// blocks shows that the disk's speed changed.
    pub sentinel_us: f64,
    /// CPU steal time, in percent of all time.
    pub steal_percent: Option<f64>,
    /// Pressure stall information (`some avg10`) for the CPU, in percent.
    pub cpu_pressure: Option<f64>,
    /// The same for I/O.
    pub io_pressure: Option<f64>,
    /// User CPU time of other programs during the row, in cores.
    pub others_core: Option<f64>,
    /// Bytes that other programs wrote to storage during the row.
    #[serde(default)]
    pub others_written: u64,
    /// Reports of free pages to the hypervisor during the row, each of which may stall the drive.
    #[serde(default)]
    pub page_reports: u64,
    /// Bytes that programs evicted by `memory.reclaim` during the row and its preparation.
    #[serde(default)]
    pub reclaimed: u64,
    /// The time at which the trial began, in UTC.
    #[serde(default)]
    pub began: String,
    /// Host stalls, as when a hypervisor deschedules the virtual CPUs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stalls: Option<Stalls>,
    /// Latencies of the records in flight during a host stall. They are also in `histogram`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped: Option<Latencies>,
    /// The time from each append's completed write until its ack was released.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flush_latency: Option<LatencyPercentiles>,
    /// The time that each append of an open loop waited in the server for a sync.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sync_wait: Option<Latencies>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub open: Option<OpenLoopMetrics>,
    /// Acked bytes that a power cut could have lost: the trial's median and maximum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exposed_bytes: Option<[u64; 2]>,
    /// The latencies until the acks, in a row whose own ones end at a consumer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub publish: Option<Latencies>,
    /// Time that a lagging consumer needed to catch up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caught_up_s: Option<f64>,
    /// Bytes that a background load moved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub beside_bytes: Option<u64>,
    /// Logins that were completed beside the load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logins_per_s: Option<f64>,
    /// Median time from a fetch at a new offset until its reply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_record_ms: Option<f64>,
    /// Bytes that the server downloaded from the object store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub downloaded: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<RestartTimes>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub slices: Vec<TimeSlice>,
    /// Latencies while a segment was rolled, and at all other times.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_rolls: Option<[LatencyPercentiles; 2]>,
    /// All latencies, for curves and for merging with those of other runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub histogram: Option<Latencies>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeline: Option<Timeline>,
    pub flags: Vec<String>,
    /// Reasons why the trial is invalid; empty if it is valid. Noise is not such a reason.
    pub invalid: Vec<String>,
}

/// Properties of a row that are known before it runs.
#[derive(Clone, Debug)]
pub struct RowLabel {
    pub name: String,
    pub arm: RowKind,
    pub work: DataPath,
    pub block: u32,
    pub setup: String,
    pub exposure: Option<String>,
}

impl RowLabel {
    /// A label for tests.
    pub fn sample(name: &str, arm: RowKind, block: u32) -> Self {
        let (name, setup) = (name.to_string(), String::new());
        Self { name, arm, work: DataPath::Served, block, setup, exposure: None }
    }
}

impl RawMetrics {
    fn why_invalid(&self) -> Option<String> {
        let nothing = (self.bytes == 0).then(|| "nothing was transferred".to_string());
        self.invalid_reason.clone().or(nothing)
    }

    fn per_byte(&self, bytes: u64) -> Option<f64> {
        (self.bytes > 0).then(|| bytes as f64 / self.bytes as f64)
    }
}

impl TrialRow {
    pub fn new(label: RowLabel, measured: RawMetrics, idle: &IdleBaseline) -> Self {
        let (seconds, drained) = (measured.accepted.wall.as_secs_f64(), measured.drained);
        let (whole, shares) = (drained.unwrap_or(measured.accepted), shares(&measured, seconds));
        let (series, written) = (measured.series.as_ref(), whole.disk.map(|it| it.written_bytes));
        let slices = series.map_or(Vec::new(), |series| slices(series, &measured.samples));
        let rate = |seconds| Throughput::of(measured.bytes, measured.records, seconds);
        let paid = |all| rate(sustained_seconds(measured.bytes, &measured.accepted, &all));
        Self {
            name: label.name,
            arm: label.arm,
            work: label.work,
            block: label.block,
            engine: measured.engine.clone(),
            server: measured.server.clone(),
            setup: label.setup,
            seconds,
            bytes: measured.bytes,
            records: measured.records,
            record_bytes: measured.bytes,
            requests: measured.requests,
            requests_by_shard: measured.requests_by_shard.clone(),
            placement: measured.placement.clone(),
            accepted: rate(seconds),
            drained: drained.map(|window| rate(window.wall.as_secs_f64())),
            sustained: drained.map(paid),
            drain_seconds: drained.map(|window| window.wall.as_secs_f64() - seconds),
            latency: measured.latencies.summary(),
            ceiling: None,
            cpu_s_per_gb: cpu_per_gb(&measured, &whole, idle),
            shares,
            bound: bound(label.work, &shares),
            device_written: written,
            device_read: whole.disk.map(|disk| disk.read_bytes),
            device_flushes: whole.disk.map(|disk| disk.flushes),
            write_amplification: written.and_then(|written| measured.per_byte(written)),
            exposure: label.exposure,
            file_extents: measured.extents,
            served: measured.served,
            calls: measured.calls,
            sentinel_us: 0.0,
            steal_percent: whole.cpu.map(|cpu| cpu.steal_percent()),
            cpu_pressure: None,
            io_pressure: None,
            others_core: None,
            others_written: 0,
            page_reports: 0,
            reclaimed: 0,
            began: String::new(),
            stalls: None,
            stopped: None,
            flush_latency: flush_latency(&measured),
            sync_wait: measured.sync_wait.clone(),
            open: measured.open.clone(),
            exposed_bytes: measured.exposed_bytes,
            publish: measured.publish.clone(),
            caught_up_s: measured.caught_up_s,
            beside_bytes: measured.beside_bytes,
            logins_per_s: measured.logins_per_s,
            first_record_ms: measured.first_record_ms,
            downloaded: measured.downloaded,
            restart: measured.restart,
            by_rolls: series.and_then(|series| by_rolls(series, &slices)),
            slices,
            histogram: series.map(|_| measured.latencies.clone()),
            timeline: measured.timeline.clone(),
            flags: measured.flags.iter().cloned().chain(memory_flag(&measured)).collect(),
            invalid: measured.why_invalid().into_iter().collect(),
        }
    }

    /// An invalid row for a trial that could not be measured at all.
    pub fn left_out(label: RowLabel, reason: String) -> Self {
        let nothing = RawMetrics {
            engine: "-".into(),
            invalid_reason: Some(reason),
            ..RawMetrics::default()
        };
        Self { bound: Bottleneck::Unknown, ..Self::new(label, nothing, &IdleBaseline::default()) }
    }

    pub fn is_valid(&self) -> bool {
        self.invalid.is_empty()
    }

    /// True if other programs wrote more than a tenth of what the device did.
    pub fn has_other_writers(&self) -> bool {
        self.device_written.is_some_and(|all| self.others_written > (all / 10).max(1 << 20))
    }

    /// Stored bytes per second until the last ack.
    pub fn rate(&self) -> f64 {
        self.accepted.bytes_per_s
    }

    /// The rate of the acks, or the lower one at which the drive keeps up with their write-back.
    /// The `syncfs` after a short trial does not lower a fixed rate that the drive has kept.
    pub fn sustained(&self) -> Throughput {
        self.sustained
            .filter(|_| self.open.is_none() || self.outruns_drive())
            .unwrap_or(self.accepted)
    }

    /// The sustained bytes per second of the records themselves, before compression.
    pub fn throughput(&self) -> f64 {
        self.sustained().bytes_per_s * self.record_share()
    }

    /// The bytes of the records for each stored byte. Rows of earlier versions lack them.
    pub fn record_share(&self) -> f64 {
        if self.record_bytes > 0 { self.record_bytes as f64 / self.bytes as f64 } else { 1.0 }
    }

    /// True if the acks were clearly faster than the drive, so that the page cache took the rest.
    pub fn outruns_drive(&self) -> bool {
        self.drain_seconds > Some(usual_drain_s(self.timeline.as_ref()))
            && self.sustained.is_some_and(|it| it.bytes_per_s < self.rate() * SUSTAINED_SHARE_MIN)
    }

    pub fn flag(&mut self, flag: impl Into<String>) {
        let flag = flag.into();
        if !self.flags.contains(&flag) {
            self.flags.push(flag);
        }
    }

    /// The latencies without those of records that a host stall delayed.
    pub fn without_stalls(&self) -> Option<Latencies> {
        let all = self.histogram.as_ref()?;
        Some(self.stopped.as_ref().map_or_else(|| all.clone(), |stopped| all.without(stopped)))
    }

    /// True if the end of the trial was clearly slower than its best part.
    pub fn is_slowing_down(&self) -> bool {
        self.flags.iter().any(|flag| flag.starts_with("slowed down"))
    }

    /// Sets this row's share of `ceiling`, if both are valid and of the same block.
    pub fn compare(&mut self, ceiling: &Self) {
        let usable = self.is_valid() && ceiling.is_valid() && ceiling.rate() > 0.0;
        if !usable || ceiling.block != self.block {
            return;
        }
        let percent = 100.0 * self.rate() / ceiling.rate();
        if percent > 100.0 {
            self.flag("above its ceiling, so the ceiling loop shows no limit here");
        }
        self.ceiling = Some(CeilingShare { name: ceiling.name.clone(), percent });
    }
}

/// Flags a buffered trial as having measured memory, if less than half of its bytes had reached the
/// device by the last ack.
fn memory_flag(measured: &RawMetrics) -> Option<String> {
    measured.drained.filter(|_| measured.bytes > 0)?;
    match measured.accepted.disk {
        Some(disk) => (disk.written_bytes * 2 < measured.bytes).then(|| "into memory".into()),
        None => Some("unknown how much reached a device".into()),
    }
}

/// A trial in which the server made no flush has no flush latency.
fn flush_latency(measured: &RawMetrics) -> Option<LatencyPercentiles> {
    let has_flushed = measured.served.is_some_and(|served| served.flushes > 0);
    measured.flushes.as_ref().filter(|_| has_flushed).map(Latencies::summary)
}

fn shares(measured: &RawMetrics, seconds: f64) -> Utilization {
    let seconds = seconds.max(1e-9);
    // The server's CPU time includes write-back after the last ack, but that part is small.
    let Placement { shards, clients, .. } = measured.placement.clone().unwrap_or_default();
    let busy = Some(measured.requests_by_shard.len()).filter(|shards| *shards > 0);
    let time_of = |cpus: &[usize]| seconds * distinct(cpus.iter().copied()).max(1) as f64;
    let server_time = time_of(&shards).min(busy.map_or(f64::MAX, |busy| busy as f64 * seconds));
    let busiest_shard = measured.shard_seconds.iter().copied().fold(0.0, f64::max);
    Utilization {
        server_core: measured.server_cpu.map(|cpu| cpu / server_time),
        client_core: (measured.client_cpu > 0.0).then(|| measured.client_cpu / time_of(&clients)),
        device_time: measured.accepted.disk.map(|disk| disk.busy_ms as f64 / 1e3 / seconds),
        busiest_shard: (busiest_shard / seconds).min(1.0),
        busiest_client: measured.busiest_client / seconds,
    }
}

fn bound(work: DataPath, shares: &Utilization) -> Bottleneck {
    let server = shares.server_core.unwrap_or(0.0).max(shares.busiest_shard);
    let client = shares.client_core.unwrap_or(0.0).max(shares.busiest_client);
    let device = shares.device_time.unwrap_or(0.0);
    let cores_full = server >= SATURATED || client >= SATURATED;
    match work {
        // Saturated cores come first, because background work can also keep a device busy. A file
        // loop with an idle core can only be waiting for the device, whatever its counters say.
        DataPath::File if server >= SATURATED => Bottleneck::MemoryCopy,
        DataPath::File if shares.device_time.is_some() => Bottleneck::Device,
        DataPath::Socket if cores_full => Bottleneck::Network,
        DataPath::Served if client >= SATURATED && client > server => Bottleneck::ClientCpu,
        DataPath::Served if server >= SATURATED => Bottleneck::ServerCpu,
        _ if device >= SATURATED => Bottleneck::Device,
        DataPath::Socket => Bottleneck::Window,
        _ if shares.device_time.is_none() => Bottleneck::Unknown,
        _ => Bottleneck::Window,
    }
}

/// Omits values that rest on too few clock ticks.
fn cpu_per_gb(measured: &RawMetrics, whole: &MachineUsage, idle: &IdleBaseline) -> CpuPerGb {
    if measured.bytes == 0 {
        return CpuPerGb::default();
    }
    let gb = measured.bytes as f64 / GB;
    let machine = whole
        .cpu
        .zip(idle.busy)
        .map(|(cpu, idle)| cpu.busy - measured.client_cpu - idle * whole.wall.as_secs_f64())
        .filter(|own| *own >= TICKED_CPU_MIN)
        .map(|own| own / gb);
    let client = (measured.client_cpu > 0.0).then(|| measured.client_cpu / gb);
    CpuPerGb { server: measured.server_cpu.map(|cpu| cpu / gb), machine, client }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::device::DiskCounters;
    use crate::machine::meter::CpuTimes;
    use crate::metrics::timeline::Period;
    use std::time::Duration;

    fn measured(bytes: u64, seconds: f64) -> RawMetrics {
        let wall = Duration::from_secs_f64(seconds);
        let cpu = CpuTimes { busy: 1.5 * seconds, user: 0.5, idle: 0.5 * seconds, steal: 0.0 };
        let disk = DiskCounters { written_bytes: bytes, ..DiskCounters::default() };
        RawMetrics {
            bytes,
            records: bytes / 1000,
            requests: bytes / 1000,
            accepted: MachineUsage { wall, cpu: Some(cpu), disk: Some(disk) },
            server_cpu: Some(0.5 * seconds),
            client_cpu: 0.25 * seconds,
            engine: "syscall".into(),
            ..RawMetrics::default()
        }
    }

    fn row(bytes: u64) -> TrialRow {
        TrialRow::new(
            RowLabel::sample("x", RowKind::Server, 1),
            measured(bytes, 2.0),
            &IdleBaseline::default(),
        )
    }

    #[test]
    fn the_wait_for_repeated_records_after_a_short_soak_is_not_blamed_on_the_drive() {
        let outruns = |records: u64, drain_seconds: f64| {
            let mut interval = Period::default();
            interval.read.records = records;
            let timeline = Some(Timeline { intervals: vec![interval], ..Timeline::default() });
            let (sustained, drain_seconds) = (Some(Throughput::default()), Some(drain_seconds));
            TrialRow { timeline, sustained, drain_seconds, ..row(1000) }.outruns_drive()
        };
        assert_eq!([outruns(1, 0.3), outruns(1, 0.5), outruns(0, 0.3)], [false, true, true]);
    }

    #[test]
    fn rates_cpu_and_amplification_of_known_numbers() {
        let idle = IdleBaseline { busy: Some(0.25) };
        let row = TrialRow::new(
            RowLabel::sample("x", RowKind::Server, 1),
            measured(4_000_000_000, 2.0),
            &idle,
        );
        assert_eq!(row.accepted, Throughput { bytes_per_s: 2e9, records_per_s: 2e6 });
        // Server: 1.0 s for 4 GB. Machine: 3.0 s busy - 0.5 s client - 0.5 s idle.
        let client = Some(0.125);
        assert_eq!(row.cpu_s_per_gb, CpuPerGb { server: Some(0.25), machine: Some(0.5), client });
        assert_eq!(row.write_amplification, Some(1.0));
        assert!(row.is_valid());
        // Without an idle baseline there is nothing to subtract, so there is no value.
        let blind = IdleBaseline { busy: None };
        let row = TrialRow::new(
            RowLabel::sample("x", RowKind::Server, 1),
            measured(4_000_000_000, 2.0),
            &blind,
        );
        assert_eq!(row.cpu_s_per_gb, CpuPerGb { server: Some(0.25), machine: None, client });
    }

    #[test]
    fn cpu_time_of_the_machine_is_not_told_from_a_few_ticks() {
        let short = measured(4_000_000_000, 0.1);
        let per_gb = cpu_per_gb(&short, &short.accepted, &IdleBaseline { busy: Some(0.0) });
        assert_eq!((per_gb.server, per_gb.machine), (Some(0.0125), None));
    }

    #[test]
    fn ratio_is_taken_within_a_pass_between_valid_rows_only() {
        let mut half = row(1_000_000);
        let whole = TrialRow::new(
            RowLabel::sample("c", RowKind::Ceiling, 1),
            measured(2_000_000, 2.0),
            &IdleBaseline::default(),
        );
        half.compare(&whole);
        assert_eq!(half.ceiling, Some(CeilingShare { name: "c".into(), percent: 50.0 }));

        let mut other_pass = row(1_000_000);
        let pass_2 = RowLabel::sample("c", RowKind::Ceiling, 2);
        other_pass.compare(&TrialRow::new(
            pass_2,
            measured(2_000_000, 2.0),
            &IdleBaseline::default(),
        ));
        assert_eq!(other_pass.ceiling, None);

        let mut against_invalid = row(1_000_000);
        let bad = TrialRow { invalid: vec!["moved".into()], ..whole.clone() };
        against_invalid.compare(&bad);
        assert_eq!(against_invalid.ceiling, None);

        let mut invalid = TrialRow { invalid: vec!["moved".into()], ..row(1_000_000) };
        invalid.compare(&whole);
        assert_eq!(invalid.ceiling, None);
    }

    #[test]
    fn above_its_ceiling_is_flagged() {
        let mut more = row(3_000_000);
        more.compare(&row(2_000_000));
        assert_eq!(more.ceiling.as_ref().unwrap().percent, 150.0);
        assert!(more.flags[0].contains("above its ceiling"));
    }

    #[test]
    fn less_than_half_on_the_device_is_memory() {
        let with = |on_device: u64, drained: bool| {
            let mut measured = measured(1_000_000, 2.0);
            let disk = DiskCounters { written_bytes: on_device, ..DiskCounters::default() };
            measured.accepted.disk = Some(disk);
            measured.drained = drained.then_some(measured.accepted);
            TrialRow::new(
                RowLabel::sample("x", RowKind::Server, 1),
                measured,
                &IdleBaseline::default(),
            )
            .flags
        };
        assert_eq!(with(499_999, true), vec!["into memory"]);
        assert!(with(500_000, true).is_empty());
        assert!(with(0, false).is_empty());
    }

    #[test]
    fn what_is_full_bounds_the_row() {
        let of = |server: f64, client: f64, device: f64| Utilization {
            server_core: Some(server),
            client_core: Some(client),
            device_time: Some(device),
            ..Utilization::default()
        };
        let one_hot = Utilization { busiest_shard: 0.99, ..of(0.03, 0.1, 0.99) };
        assert_eq!(bound(DataPath::Served, &one_hot), Bottleneck::ServerCpu);
        assert_eq!(bound(DataPath::Served, &of(0.95, 0.5, 0.99)), Bottleneck::ServerCpu);
        assert_eq!(bound(DataPath::Served, &of(0.9, 0.95, 0.0)), Bottleneck::ClientCpu);
        assert_eq!(bound(DataPath::Served, &of(0.3, 0.3, 0.9)), Bottleneck::Device);
        assert_eq!(bound(DataPath::Served, &of(0.3, 0.3, 0.3)), Bottleneck::Window);
        assert_eq!(bound(DataPath::File, &of(0.99, 0.0, 0.1)), Bottleneck::MemoryCopy);
        assert_eq!(bound(DataPath::File, &of(0.3, 0.0, 0.7)), Bottleneck::Device);
        assert_eq!(bound(DataPath::Socket, &of(0.99, 0.9, 0.0)), Bottleneck::Network);
        let blind = Utilization { device_time: None, ..of(0.3, 0.3, 0.0) };
        assert_eq!(bound(DataPath::Served, &blind), Bottleneck::Unknown);
    }

    #[test]
    fn a_row_left_out_keeps_its_reason_and_no_rate() {
        let row = TrialRow::left_out(RowLabel::sample("x", RowKind::Server, 1), "no server".into());
        assert_eq!(row.invalid, vec!["no server"]);
        assert_eq!(row.rate(), 0.0);
    }
}
