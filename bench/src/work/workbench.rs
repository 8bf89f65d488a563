//! The testbed of a run: its device, its cores, and the fixtures of its cases.

use std::io;
use std::path::Path;
use std::time::Duration;

use super::measure::{Shared, Stand, label};
use super::task::{Case, Produce, Task};
use super::threads::{Threads, pin_shards};
use super::write_limit::WriteLimit;
use crate::ceiling::Bench;
use crate::figures::row::{Measured, Row};
use crate::figures::slices::course;
use crate::machine::device::Device;
use crate::machine::env::{Cores, Env};
use crate::machine::meter::{self, Idle, Others};
use crate::machine::pages::Pages;
use crate::machine::placement::{Demand, Placement, place};
use crate::machine::stalls::{Stalls, Stop, Watch};
use crate::machine::topology::Topology;
use crate::served::Servers;
use crate::sys;
use crate::text::counted;

/// Size of the file for loops that overwrite pre-written blocks.
const PREWRITTEN_BYTES: u64 = 256 << 20;

/// A topic with this many partitions takes long to create and to remove, so cases that differ only
/// in their rate share one.
pub const MANY_PARTITIONS: u32 = 16;

/// The limits of a trial.
#[derive(Copy, Clone, Debug, PartialEq)]
pub struct Span {
    pub seconds: f64,
    /// A closed loop ends after this many bytes, even if there is time left.
    pub bytes_max: u64,
    /// Seconds for which an open loop runs before its first trial counts.
    pub warm_up: f64,
}

pub struct Settings {
    /// Seed for Poisson arrivals.
    pub seed: u64,
    /// Maximum bytes that a trial puts into the page cache.
    pub fill_bytes: u64,
    /// Flags for each server that is started, unless its own flags say otherwise.
    pub server_flags: Vec<(&'static str, &'static str)>,
    pub threads: Threads,
    pub write_bytes_max: u64,
    /// Maximum size of a backlog.
    pub log_bytes_max: u64,
}

pub struct Workbench {
    pub device: Device,
    pub topology: Topology,
    threads: Threads,
    write_limit: WriteLimit,
    log_bytes_max: u64,
    pub env: Env,
    pub cores: Cores,
    pub idle: Idle,
    shared: Shared,
    stands: Vec<(Case, Stand)>,
    pages: Pages,
    watch: Watch,
    /// Seed for Poisson arrivals.
    seed: u64,
    /// The disk's sync latency right before the current block.
    flush_us: f64,
    /// Cases with a failed trial, and the reason. A case that this machine does not support is not
    /// a failure.
    failed: Vec<(Case, String)>,
}

impl Workbench {
    pub fn open(dir: &Path, settings: Settings) -> Result<Workbench, String> {
        let Settings { seed, fill_bytes, server_flags, threads, .. } = settings;
        let device = Device::open(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let allowed = sys::allowed_cpus().map_err(|error| error.to_string())?;
        // An NVMe namespace and a virtio disk differ in how far their PCI function is from them.
        let node = ["device/numa_node", "device/device/numa_node", "device/../numa_node"];
        let node = node.iter().find_map(|name| device.disk_fact(name)?.parse().ok());
        let topology = Topology::read(&allowed, node);
        let first = place(&topology, &Demand { shards: 1, clients: 1, ..Demand::default() });
        let watched = [first.shards, first.clients].concat();
        let cores = Cores::choose(&watched);
        let ring = sys::ring_available().map_err(|error| error.to_string());
        let env = Env::collect(&device, cores, ring);
        let servers = Servers::new(device.dir().to_path_buf(), cores.server, server_flags);
        let shared = Shared::new(servers);
        Ok(Workbench {
            write_limit: WriteLimit::new(settings.write_bytes_max, &device),
            log_bytes_max: settings.log_bytes_max,
            device,
            topology,
            threads,
            env,
            cores,
            idle: Idle::default(),
            shared,
            stands: Vec::new(),
            pages: Pages::new(fill_bytes),
            watch: Watch::over(&watched),
            seed,
            flush_us: 0.0,
            failed: Vec::new(),
        })
    }

    /// Reserves memory, then measures the idle baseline, before the first trial.
    pub fn observe_idle(&mut self, time: Duration) {
        self.pages.hold();
        self.idle = Idle::observe(&self.device, time);
    }

    /// Such as "ext4 on vda, Linux 6.18, 16 cores (32 CPUs)".
    pub fn summary(&self) -> String {
        let fact = |name| self.env.facts.get(name).map_or("", String::as_str);
        let (cores, cpus) = (self.topology.cores(), self.topology.cpus.len());
        let on = self.device.disk.as_ref().map_or(String::new(), |disk| format!(" on {disk}"));
        let kernel = fact("kernel").split('-').next().unwrap_or_default();
        let smt = if cpus > cores { format!(" ({cpus} CPUs)") } else { String::new() };
        let quota = self.topology.quota.map_or(String::new(), |cpus| format!(", quota {cpus}"));
        format!(
            "{}{on}, Linux {kernel}, {}{smt}{quota}",
            fact("file system"),
            counted(cores, "core")
        )
    }

    /// Bytes that the run may still write.
    pub fn bytes_left(&self) -> u64 {
        self.write_limit.left(&self.device)
    }

    /// The workload as it is run: with its shards pinned, and its log within the write limit.
    fn fitted(&self, case: &Case) -> (Case, Placement) {
        let (mut case, placement) = (case.clone(), self.threads.place(&case.task, &self.topology));
        pin_shards(&mut case.task, &placement);
        if let Some(log) = case.task.log_bytes_mut() {
            *log = self.log_bytes_max.min(*log);
        }
        (case, placement)
    }

    /// Measures the disk's current sync latency.
    pub fn begin_block(&mut self) -> io::Result<()> {
        self.flush_us = self.device.flush_us()?;
        Ok(())
    }

    /// Runs one trial of a case. If the trial fails, the row holds the reason.
    pub fn turn(&mut self, case: &Case, block: u32, span: &Span) -> Row {
        let (fitted, placement) = self.fitted(case);
        self.close_other_rates(&fitted);
        let label = label(&fitted, block);
        let mut row = match self.measure(&fitted, &placement, span) {
            Ok((measured, others, stops)) => {
                let stopped = measured.series.as_ref().map(|series| series.during(&stops));
                let mut row = Row::new(label, measured, &self.idle);
                row.others_core = others;
                row.stalls = Some(Stalls::of(&stops));
                if matches!(case.task, Task::Produce(_)) {
                    row.flags.extend(course(&row.slices));
                }
                row.stopped = stopped.filter(|latencies| latencies.summary().n > 0);
                row
            }
            Err(error) => {
                // The open connections may be the cause, so the next trial starts with new ones.
                self.stands.retain(|(other, _)| *other != fitted);
                if self.shared.forget_dead() {
                    self.stands.clear();
                }
                if error.kind() != io::ErrorKind::Unsupported && !sys::is_halted() {
                    self.failed.push((case.clone(), error.to_string()));
                }
                Row::left_out(label, error.to_string())
            }
        };
        row.sentinel_us = self.flush_us;
        row.cpu_pressure = meter::pressure_some("cpu");
        row.io_pressure = meter::pressure_some("io");
        let appends = matches!(case.task, Task::Produce(_)) || case.task.is_closed_append();
        match (sys::is_interrupted(), sys::is_halted()) {
            (true, _) => row.invalid.push("cut short by a signal".to_string()),
            (_, true) if appends => row.flag("ended early by --max-write"),
            (_, true) => row.invalid.push("cut short by --max-write".to_string()),
            _ => {}
        }
        if appends && case.task.target().is_none_or(|target| target.is_ours()) {
            self.write_limit.count_payload(row.bytes);
        }
        self.shared.learn(&case.name, &row);
        row
    }

    /// Frees the topic that the same case has at another rate, if it has many partitions.
    fn close_other_rates(&mut self, case: &Case) {
        let without_rate = |case: &Case| match &case.task {
            Task::Produce(it) if it.partitions >= MANY_PARTITIONS => {
                Some((case.name.clone(), Produce { rate: None, ..it.clone() }))
            }
            _ => None,
        };
        let Some(own) = without_rate(case) else { return };
        let mut others = self.stands.iter().map(|(other, _)| other).filter(|other| *other != case);
        if let Some(other) = others.find(|it| without_rate(it).as_ref() == Some(&own)).cloned() {
            self.close(&other);
        }
    }

    /// Closes the connections of a case. Its next trial opens new ones.
    pub fn close(&mut self, case: &Case) {
        let (case, _) = self.fitted(case);
        if let Some(at) = self.stands.iter().position(|(other, _)| *other == case) {
            let (case, stand) = self.stands.swap_remove(at);
            self.shared.take_back(&case.task, stand);
        }
    }

    fn measure(
        &mut self,
        case: &Case,
        placement: &Placement,
        span: &Span,
    ) -> io::Result<(Measured, Option<f64>, Vec<Stop>)> {
        let bytes_max = span.bytes_max.min(self.bytes_left());
        let bench = Bench {
            device: &self.device,
            seconds: Duration::from_secs_f64(span.seconds),
            bytes_max,
            prewritten_bytes: PREWRITTEN_BYTES.min(bytes_max.max(1 << 20)),
            placement,
            server_cpu: placement.shards.first().copied().or(self.cores.server),
            client_cpu: placement.clients.first().copied(),
        };
        let (limit, device) = (&self.write_limit, &self.device);
        let at = match self.stands.iter().position(|(other, _)| other == case) {
            Some(at) => at,
            None => {
                let how = (Duration::from_secs_f64(span.warm_up), self.seed);
                let stand = limit.enforce(device, || self.shared.open(&bench, &case.task, how))?;
                self.stands.push((case.clone(), stand));
                self.stands.len() - 1
            }
        };
        let is_filling = fills_the_cache(&case.task);
        if is_filling {
            self.pages.let_go();
        }
        let others = self.shared.pids().map(Others::watch);
        self.watch.take();
        let measured = limit.enforce(device, || self.shared.turn(&bench, &mut self.stands[at].1));
        let seen = (others.and_then(|others| others.share()), self.watch.take());
        if is_filling {
            // Evicts the trial's pages and reserves them again, for the next buffered trial.
            self.device.forget_pages()?;
            self.pages.hold();
        }
        Ok((Measured { placement: Some(placement.clone()), ..measured? }, seen.0, seen.1))
    }

    pub fn failures(&self) -> &[(Case, String)] {
        &self.failed
    }

    pub fn end(&mut self) -> io::Result<()> {
        self.stands.clear();
        self.shared.end()
    }
}

/// True if a trial of the workload writes as much as it can through the page cache.
fn fills_the_cache(task: &Task) -> bool {
    task.is_closed_append() && !task.target().is_some_and(|target| target.is_direct())
}
