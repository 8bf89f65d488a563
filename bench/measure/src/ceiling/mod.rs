//! Measures the ceilings of this machine, with minimal loops that do only the work that no server
//! can avoid.
//!
//! A loop uses the same sizes, queue depth and file layout as the server that it is compared with:
//! unaligned batches that share blocks, and growing files unless it says pre-written.

pub mod append;
pub mod compact;
pub mod direct;
pub mod fetch;
pub mod loopback;
pub mod paced;
pub mod produce;
pub mod store;
pub mod tokio;

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::load::threads::on_core;
use crate::machine::device::TestDevice;
use crate::machine::meter::MachineUsage;
use crate::machine::placement::Placement;
use crate::metrics::row::RawMetrics;
use crate::sys;

/// The device, the limits and the CPUs of one trial.
#[derive(Copy, Clone)]
pub struct TrialContext<'a> {
    pub device: &'a TestDevice,
    pub seconds: Duration,
    pub bytes_max: u64,
    /// Size of the pre-written file. Writes wrap around at its end.
    pub prewritten_bytes: u64,
    pub placement: &'a Placement,
    /// The first CPUs of the placement, for loops and loads that have one thread.
    pub server_cpu: Option<usize>,
    pub client_cpu: Option<usize>,
    /// The number of a job among several, which decides its directory and its files.
    pub job: usize,
}

impl TrialContext<'_> {
    pub fn path(&self, name: &str) -> PathBuf {
        let dir = &self.device.dirs[self.job % self.device.dirs.len()];
        dir.join(if self.job == 0 { name.into() } else { format!("{name}-{}", self.job) })
    }

    /// One job for each shard's CPU. They take turns on the directories, or all use `only_dir`.
    pub fn jobs(&self, only_dir: Option<usize>) -> Vec<Self> {
        let bytes_max = self.bytes_max / self.placement.shards.len() as u64;
        let job = |(at, &cpu)| Self {
            job: only_dir.map_or(at, |dir| dir + at * self.device.dirs.len()),
            server_cpu: Some(cpu),
            bytes_max,
            prewritten_bytes: self.prewritten_bytes.min(bytes_max.max(1 << 20)),
            ..*self
        };
        self.placement.shards.iter().enumerate().map(job).collect()
    }

    pub fn prewritten_path(&self) -> PathBuf {
        self.path("prewritten")
    }

    /// Opens the pre-written file that all trials share, and writes it on first use.
    pub fn prewritten(&self) -> io::Result<File> {
        prewritten(&self.prewritten_path(), self.prewritten_bytes)
    }

    /// Syncs the file system. Returns the machine's usage from the trial's start until then.
    pub fn write_back(&self, measured: &RawMetrics) -> io::Result<Option<MachineUsage>> {
        self.device.syncfs()?;
        Ok(measured.began.map(|began| began.until_now(self.device)))
    }
}

/// True while a loop that began at `start` and has transferred `bytes` is within its limits.
fn may_continue(ctx: &TrialContext<'_>, start: Instant, bytes: u64) -> bool {
    bytes < ctx.bytes_max && start.elapsed() < ctx.seconds && !sys::stopped()
}

/// Runs `body` in a thread pinned to `cpu`. Returns its result, and its CPU time in seconds.
fn pinned<T: Send>(
    cpu: Option<usize>,
    body: impl FnOnce() -> io::Result<T> + Send,
) -> io::Result<(T, f64)> {
    on_core(cpu, || {
        let before = sys::thread_cpu();
        let result = body()?;
        Ok((result, (sys::thread_cpu() - before).as_secs_f64()))
    })
}

/// Opens a file with at least `len` synced bytes. They are random, because a device may read zeros
/// faster.
fn prewritten(path: &Path, len: u64) -> io::Result<File> {
    const STEP: usize = 1 << 20;
    let file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    let bytes = sys::random_buf(STEP);
    let mut pos = file.metadata()?.len() / STEP as u64 * STEP as u64;
    while pos < len && !sys::stopped() {
        file.write_all_at(&bytes, pos)?;
        pos += STEP as u64;
    }
    file.sync_all()?;
    Ok(file)
}

fn create_new(path: &Path) -> io::Result<File> {
    File::options().read(true).write(true).create_new(true).open(path)
}
