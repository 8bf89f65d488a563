//! The testbed of a run: its device, its cores, and the fixtures of its cases.

use std::io;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use super::fixtures::{DISPOSABLE, Fixture, FixturePool, label};
use super::repeats::{Repeats, TrialHost};
use super::scratch_dir::usable_space;
use super::threads::{ThreadArgs, beside_running, observed, pin_shards};
use super::workload::{Case, EndToEndWorkload, ProduceWorkload, Workload};
use super::write_limit::WriteLimit;
use crate::ceiling::TrialContext;
use crate::machine::device::{TestDevice, free_bytes};
use crate::machine::env::{Cores, Env};
use crate::machine::memory::{page_reports, reclaimed_on_request};
use crate::machine::meter::{self, ForeignCpu, IdleBaseline};
use crate::machine::neighbours::Neighbours;
use crate::machine::page_reserve::PageReserve;
use crate::machine::placement::{Demand, Placement, place};
use crate::machine::stalls::{StallDetector, StallSpan, Stalls};
use crate::machine::topology::Topology;
use crate::metrics::row::{RawMetrics, TrialRow};
use crate::metrics::slices::steady_state_flags;
use crate::server::Servers;
use crate::sys;
use crate::text::{at_path, counted};

const PREWRITTEN_BYTES: u64 = 256 << 20;
const UNLINK_WAIT: Duration = Duration::from_millis(300);

/// A topic with this many partitions takes long to create and to remove, so cases that differ only
/// in their rate share one.
const MANY_PARTITIONS: u32 = 16;

#[derive(Copy, Clone, Debug, PartialEq)]
pub struct TrialSpan {
    pub seconds: f64,
    /// A closed loop ends after this many bytes, even if there is time left.
    pub bytes_max: u64,
    /// Seconds for which an open loop runs before its first trial counts.
    pub warm_up: f64,
}

#[derive(Copy, Clone, Debug)]
pub struct RunLimits {
    pub writes: u64,
    /// The most bytes of one trial. If it has such a limit, old records are deleted to make space.
    pub trial_bytes: u64,
    pub trial_bytes_min: u64,
    /// Larger logs are cut to this size. `None` if all of them fit.
    pub log_bytes: Option<u64>,
    pub logs_total: u64,
    /// True if `writes` covers what the drives can write in the run's time.
    pub is_ample: bool,
}

pub struct TestbedConfig {
    /// Maximum bytes that a trial puts into the page cache.
    pub fill_bytes: u64,
    /// Flags for each server that is started, unless its own flags say otherwise.
    pub server_flags: Vec<(&'static str, &'static str)>,
    /// The number of leading directories that all servers use.
    pub shared_dirs: usize,
    pub threads: ThreadArgs,
    pub limits: RunLimits,
    /// `None` if no trial is repeated.
    pub repeats: Option<Repeats>,
}

/// A trial can be disturbed by other programs' CPU use and writes, and by host stalls.
struct Noise {
    others_core: Option<f64>,
    others_written: u64,
    /// A server erases its journal 30 s after the commits, so in a short trial those are another's.
    erased_bytes: u64,
    page_reports: u64,
    stops: Vec<StallSpan>,
}

/// A trial that [`Repeats`] may attempt several times.
struct PendingTrial<'a> {
    testbed: &'a mut Testbed,
    case: &'a Case,
    block: u32,
    span: &'a TrialSpan,
}

impl TrialHost for PendingTrial<'_> {
    fn attempt(&mut self) -> TrialRow {
        self.testbed.attempt(self.case, self.block, self.span)
    }

    fn has_reports_within(&mut self, time: Duration) -> bool {
        let before = page_reports();
        std::thread::sleep(time);
        page_reports() > before
    }
}

pub struct Testbed {
    pub device: TestDevice,
    pub topology: Topology,
    threads: ThreadArgs,
    write_limit: WriteLimit,
    pub limits: RunLimits,
    repeats: Option<Repeats>,
    /// The space that the run could use at its start.
    pub space: u64,
    pub env: Env,
    pub cores: Cores,
    pub idle: IdleBaseline,
    pool: FixturePool,
    fixtures: Vec<(Case, Fixture)>,
    pages: PageReserve,
    watch: StallDetector,
    /// The disk's sync latency right before the current block.
    flush_us: f64,
    /// Cases with a failed trial, and the reason. A case that this machine does not support is not
    /// a failure.
    failed: Vec<(Case, String)>,
    unsupported: Vec<Case>,
}

impl Testbed {
    pub fn open(dirs: &[PathBuf], settings: TestbedConfig) -> Result<Self, String> {
        let TestbedConfig { fill_bytes, server_flags, shared_dirs, threads, .. } = settings;
        let device = TestDevice::open(dirs).map_err(at_path(&dirs[0]))?;
        let allowed = sys::allowed_cpus().map_err(|error| error.to_string())?;
        let topology = Topology::read(&allowed, &device.drives);
        let first = place(&topology, &Demand { shards: 1, clients: 1, ..Demand::default() });
        let watched = [first.shards, first.clients].concat();
        let cores = Cores::choose(&watched);
        let ring = sys::ring_available().map_err(|error| error.to_string());
        let env = Env::collect(&device, cores, ring);
        let servers = Servers::new(device.dirs.clone(), shared_dirs, cores.server, server_flags);
        let pool = FixturePool::new(servers);
        Ok(Self {
            write_limit: WriteLimit::new(settings.limits.writes, &device),
            limits: settings.limits,
            repeats: settings.repeats,
            space: usable_space(dirs),
            device,
            topology,
            threads,
            env,
            cores,
            idle: IdleBaseline::default(),
            pool,
            fixtures: Vec::new(),
            pages: PageReserve::new(fill_bytes),
            watch: StallDetector::over(&watched, cores.server),
            flush_us: 0.0,
            failed: Vec::new(),
            unsupported: Vec::new(),
        })
    }

    /// Reserves memory, then measures the idle baseline, before the first trial.
    pub fn observe_idle(&mut self, time: Duration) {
        self.pages.hold();
        self.idle = IdleBaseline::observe(&self.device, time);
    }

    /// Such as "ext4 on vda, Linux 6.18, 16 cores (32 CPUs)".
    pub fn summary(&self) -> String {
        let (cores, cpus) = (self.topology.cores(), self.topology.cpus.len());
        let on = self.device.name().map_or(String::new(), |disk| format!(" on {disk}"));
        let kernel = self.env.fact("kernel").split('-').next().unwrap_or_default();
        let smt = if cpus > cores { format!(" ({cpus} CPUs)") } else { String::new() };
        let quota = self.topology.quota.map_or(String::new(), |cpus| format!(", quota {cpus}"));
        format!(
            "{}{on}, Linux {kernel}, {}{smt}{quota}",
            self.env.file_system(),
            counted(cores, "core")
        )
    }

    /// Sets the limits that follow from the trials so far, which may have failed without harm.
    pub fn set_limits(&mut self, limits: RunLimits) {
        (self.limits, self.write_limit.limit) = (limits, limits.writes);
        self.failed.clear();
    }

    /// Deletes the records of earlier trials if the next one might not fit beside them.
    fn make_space(&mut self) -> io::Result<()> {
        let used = || self.write_limit.free_before.saturating_sub(free_bytes(&self.device.dirs));
        let Some(used_max) = self.space.checked_sub(self.limits.trial_bytes) else { return Ok(()) };
        if used() <= used_max {
            return Ok(());
        }
        let appends = |(case, _): &mut (Case, _)| matches!(case.workload, Workload::Produce(_));
        for (case, fixture) in self.fixtures.extract_if(.., appends) {
            self.pool.take_back(&case.workload, fixture);
        }
        self.pool.delete_free_topics()?;
        for file in self.device.dirs.iter().flat_map(std::fs::read_dir).flatten().flatten() {
            if file.file_name().to_string_lossy().starts_with(DISPOSABLE) {
                std::fs::remove_file(file.path())
                    .or_else(|_| std::fs::remove_dir_all(file.path()))?;
            }
        }
        // The servers unlink in the background, and the device then discards the blocks.
        let mut before = u64::MAX;
        while before > used() {
            before = used();
            std::thread::sleep(UNLINK_WAIT);
            self.device.syncfs()?;
        }
        Ok(())
    }

    pub fn bytes_left(&self) -> u64 {
        self.write_limit.left(&self.device)
    }

    /// The bytes that are left for trials once all logs are written.
    pub fn bytes_for_trials(&self) -> u64 {
        let unwritten = self.limits.logs_total.saturating_sub(self.pool.log_bytes());
        self.bytes_left().saturating_sub(unwritten)
    }

    /// Describes a case's load as it is run.
    pub fn load_of(&self, case: &Case) -> String {
        self.fitted(case).0.workload.describe()
    }

    /// The workload as it is run: with its shards pinned, and its log within the write limit.
    fn fitted(&self, case: &Case) -> (Case, Placement) {
        let (mut case, placement) =
            (case.clone(), self.threads.place(&case.workload, &self.topology));
        pin_shards(&mut case.workload, &placement);
        if let Some(log) = case.workload.log_bytes_mut() {
            *log = self.limits.log_bytes.unwrap_or(*log).min(*log);
        }
        if let Workload::Endtoend(EndToEndWorkload { behind: Some(behind), log, .. }) =
            &mut case.workload
        {
            *behind = (*log).min(*behind);
        }
        (case, placement)
    }

    /// Measures the disk's current sync latency.
    pub fn begin_block(&mut self) -> io::Result<()> {
        self.flush_us = self.device.flush_us()?;
        Ok(())
    }

    /// Runs one trial of a case. If the trial fails, the row holds the reason.
    pub fn run_trial(&mut self, case: &Case, block: u32, span: &TrialSpan) -> TrialRow {
        let may_repeat = case.workload.has_repeatable_latencies();
        let Some(mut repeats) = self.repeats.filter(|_| may_repeat) else {
            return self.attempt(case, block, span);
        };
        let row = repeats.run(&mut PendingTrial { testbed: self, case, block, span }, span.seconds);
        self.repeats = Some(repeats);
        row
    }

    /// The time that free page reporting has cost so far.
    pub fn time_lost(&self) -> Duration {
        self.repeats.map_or(Duration::ZERO, |repeats| repeats.lost)
    }

    fn attempt(&mut self, case: &Case, block: u32, span: &TrialSpan) -> TrialRow {
        let (fitted, placement) = self.fitted(case);
        self.close_other_rates(&fitted);
        let began = humantime::format_rfc3339_millis(SystemTime::now()).to_string();
        let reclaimed_before = reclaimed_on_request();
        let measured = self.measure(&fitted, &placement, span);
        let label = label(&fitted, block, self.pool.loss(&fitted.workload));
        let mut row = match measured {
            Ok((measured, noise)) => {
                let Noise { others_core, others_written, erased_bytes, page_reports, stops } =
                    noise;
                let stopped = measured.series.as_ref().map(|series| series.during(&stops));
                let mut row = TrialRow::new(label, measured, &self.idle);
                (row.others_core, row.others_written) = (others_core, others_written);
                if row.device_written.is_some_and(|all| erased_bytes > all / 10) {
                    row.write_amplification = None;
                }
                if case.workload.counts_own_records() {
                    let each = case.workload.load().records.mean_bytes();
                    row.record_bytes = (row.records as f64 * each) as u64;
                }
                (row.stalls, row.page_reports) = (Some(Stalls::of(&stops)), page_reports);
                if matches!(case.workload, Workload::Produce(_)) && row.timeline.is_none() {
                    row.flags.extend(steady_state_flags(&row.slices));
                }
                row.stopped = stopped.filter(|latencies| latencies.summary().n > 0);
                row
            }
            Err(error) => {
                // The open connections may be the cause, so the next trial starts with new ones.
                self.fixtures.retain(|(other, _)| *other != fitted);
                if self.pool.forget_dead() {
                    self.fixtures.clear();
                }
                if error.kind() == io::ErrorKind::Unsupported {
                    self.unsupported.push(case.clone());
                } else if !sys::is_halted() {
                    self.failed.push((case.clone(), error.to_string()));
                }
                TrialRow::left_out(label, error.to_string())
            }
        };
        (row.sentinel_us, row.began) = (self.flush_us, began);
        row.reclaimed = reclaimed_on_request().saturating_sub(reclaimed_before);
        row.cpu_pressure = meter::pressure_some("cpu");
        row.io_pressure = meter::pressure_some("io");
        let appends =
            matches!(case.workload, Workload::Produce(_)) || case.workload.is_closed_append();
        match (sys::is_interrupted(), sys::is_halted()) {
            (true, _) => row.invalid.push("cut short by a signal".to_string()),
            (_, true) if appends => row.flag("ended early by --max-write"),
            (_, true) => row.invalid.push("cut short by --max-write".to_string()),
            _ => {}
        }
        if appends && case.workload.target().is_none_or(|target| target.is_managed()) {
            self.write_limit.count_payload(row.bytes);
        }
        row
    }

    /// Frees the topic that the same case has at another rate, if it has many partitions.
    fn close_other_rates(&mut self, case: &Case) {
        let without_rate = |case: &Case| match &case.workload {
            Workload::Produce(it) if it.load.partitions >= MANY_PARTITIONS => {
                Some((case.name.clone(), ProduceWorkload { load: it.load.at(None), ..it.clone() }))
            }
            _ => None,
        };
        let Some(own) = without_rate(case) else { return };
        let mut others =
            self.fixtures.iter().map(|(other, _)| other).filter(|other| *other != case);
        if let Some(other) = others.find(|it| without_rate(it).as_ref() == Some(&own)).cloned() {
            self.close(&other);
        }
    }

    /// Closes the connections of a case. Its next trial opens new ones.
    pub fn close(&mut self, case: &Case) {
        let (case, _) = self.fitted(case);
        if let Some(at) = self.fixtures.iter().position(|(other, _)| *other == case) {
            let (case, fixture) = self.fixtures.swap_remove(at);
            self.pool.take_back(&case.workload, fixture);
        }
    }

    fn measure(
        &mut self,
        case: &Case,
        placement: &Placement,
        span: &TrialSpan,
    ) -> io::Result<(RawMetrics, Noise)> {
        self.make_space()?;
        let bytes_max = span.bytes_max.min(self.bytes_left()).min(self.limits.trial_bytes);
        let ctx = TrialContext {
            device: &self.device,
            seconds: Duration::from_secs_f64(span.seconds),
            bytes_max,
            prewritten_bytes: PREWRITTEN_BYTES.min(bytes_max.max(1 << 20)),
            placement,
            server_cpu: placement.shards.first().copied().or(self.cores.server),
            client_cpu: placement.clients.first().copied(),
            job: 0,
        };
        let (limit, device) = (&self.write_limit, &self.device);
        let at = match self.fixtures.iter().position(|(other, _)| other == case) {
            Some(at) => at,
            None => {
                let warm_up = Duration::from_secs_f64(span.warm_up);
                let fixture =
                    limit.enforce(device, || self.pool.open(&ctx, &case.workload, warm_up))?;
                self.fixtures.push((case.clone(), fixture));
                self.fixtures.len() - 1
            }
        };
        // The clients connect in their first trial, so they can still avoid a running server's
        // CPUs.
        let shard_cpus = self.pool.running_shard_cpus(&case.workload);
        let placement = &beside_running(placement, &shard_cpus, &self.topology);
        let ctx = TrialContext { placement, client_cpu: placement.clients.first().copied(), ..ctx };
        let is_filling = fills_the_cache(&case.workload);
        if is_filling {
            // A cold read fills more than is worth holding, so its pages are only touched.
            PageReserve::new(case.workload.cold_log_bytes().unwrap_or(0)).hold();
            self.pages.release();
        }
        // The tiered server, and perhaps the store, would count as other programs.
        let is_remote = matches!(case.workload, Workload::Remote(_));
        let pids = self.pool.pids().filter(|_| !is_remote);
        let writers = || pids.as_deref().map(Neighbours::read).unwrap_or_default().0;
        let is_short_append = matches!(case.workload, Workload::Produce(_))
            && case.workload.mixed().is_none_or(|load| load.is_step);
        let erased = |pool: &FixturePool| if is_short_append { pool.erased_bytes() } else { 0 };
        let erased_before = erased(&self.pool);
        let (writers_before, others) = (writers(), pids.clone().map(ForeignCpu::watch));
        self.watch.take();
        let reports_before = page_reports();
        let measured =
            limit.enforce(device, || self.pool.run_trial(&ctx, &mut self.fixtures[at].1));
        let noise = Noise {
            others_core: others.and_then(|others| others.share()),
            stops: self.watch.take(),
            page_reports: page_reports().saturating_sub(reports_before),
            others_written: writers().since(&writers_before, device).0,
            erased_bytes: erased(&self.pool).saturating_sub(erased_before),
        };
        if is_filling {
            // Evicts the trial's pages and reserves them again, for the next buffered trial.
            self.device.evict_pages()?;
            self.pages.hold();
        }
        let mut measured = measured?;
        measured.placement = Some(observed(placement, &shard_cpus, &measured));
        Ok((measured, noise))
    }

    pub fn failures(&self) -> &[(Case, String)] {
        &self.failed
    }

    /// Keeps a case from failing the run.
    pub fn excuse(&mut self, case: &Case) {
        self.failed.retain(|(other, _)| other != case);
        self.unsupported.push(case.clone());
    }

    pub fn supports(&self, case: &Case) -> bool {
        !self.unsupported.contains(case)
    }

    pub fn end(&mut self) -> io::Result<()> {
        self.fixtures.clear();
        self.pool.end()
    }
}

/// True if a trial of the workload writes as much as it can through the page cache.
fn fills_the_cache(workload: &Workload) -> bool {
    (workload.is_closed_append() || workload.cold_log_bytes().is_some())
        && !workload.target().is_some_and(|target| target.is_direct())
}
