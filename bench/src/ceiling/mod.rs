//! Measures the limits of this machine. Each loop does only what a server has to do for a row, and
//! nothing else.
//!
//! A loop uses the same sizes, depth and file layout as the server's row that it is compared with:
//! unaligned batches that share the last block of a write, and files that grow as the server's do.
//! Where stated, it writes into a pre-written file instead.

pub mod append;
pub mod compact;
pub mod direct;
pub mod fetch;
pub mod flush;
pub mod loopback;
pub mod produce;
pub mod store;
pub mod tokio;

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::load::on_core;
use crate::machine::device::Device;
use crate::machine::placement::Placement;
use crate::sys;

/// Settings that all loops need.
#[derive(Copy, Clone)]
pub struct Bench<'a> {
    pub device: &'a Device,
    pub seconds: Duration,
    pub bytes_max: u64,
    /// Size of the pre-written file. After its end, writing starts again at its beginning.
    pub prewritten_bytes: u64,
    pub placement: &'a Placement,
    /// The first CPUs of the placement, for loops and loads that have one thread.
    pub server_cpu: Option<usize>,
    pub client_cpu: Option<usize>,
}

impl Bench<'_> {
    /// Path of a file in the run's folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.device.dir().join(name)
    }

    /// Path of the pre-written file, which all rows share.
    pub fn prewritten_path(&self) -> PathBuf {
        self.path("prewritten")
    }

    /// Opens the pre-written file. The first row that needs it also writes it.
    pub fn prewritten(&self) -> io::Result<File> {
        prewritten(&self.prewritten_path(), self.prewritten_bytes)
    }
}

/// True while a loop that began at `start` and has moved `bytes` bytes may go on.
fn goes_on(bench: &Bench<'_>, start: Instant, bytes: u64) -> bool {
    bytes < bench.bytes_max && start.elapsed() < bench.seconds && !sys::stopped()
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

/// Opens a file with at least `len` bytes of zeros that were written and synced, like a segment
/// whose zeros were written ahead.
fn prewritten(path: &Path, len: u64) -> io::Result<File> {
    const STEP: usize = 1 << 20;
    let file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    let zeros = vec![0; STEP];
    let mut pos = file.metadata()?.len() / STEP as u64 * STEP as u64;
    while pos < len && !sys::stopped() {
        file.write_all_at(&zeros, pos)?;
        pos += STEP as u64;
    }
    file.sync_all()?;
    Ok(file)
}

/// Creates an empty file; an error if it exists.
fn fresh(path: &Path) -> io::Result<File> {
    File::options().read(true).write(true).create_new(true).open(path)
}
