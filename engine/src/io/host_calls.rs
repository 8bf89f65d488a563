//! The blocking calls that go to the machine itself, and not through an engine's queue.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use super::host::{cgroup, cpu, volume};
use super::op::Errno;
use super::sys::{self, errno_of};
use crate::types::{Micros, WallMs};

/// The part of [`Io`](super::Io) that is the same for all engines on a kernel. No method has a
/// default, so that the simulator cannot reach the real machine.
pub trait HostCalls {
    /// The time by `CLOCK_BOOTTIME`, which also counts a suspend.
    fn boot_time(&self) -> Micros;

    /// Voluntary context switches of the calling thread. Not for the hot path.
    fn sleeps(&self) -> u64;

    /// Free space that this process may use on the file system of `dir`, if known.
    fn usable_bytes(&self, dir: &Path) -> Option<u64>;

    /// Returns true if a `syncfs` in the parent of `dir` would miss it. Not for the hot path.
    fn is_mount_point(&self, dir: &Path) -> bool;

    /// The dirty page cache of the whole machine, which a `syncfs` may have to write; 0 if unknown.
    fn dirty_bytes(&self) -> u64;

    /// Calls link(2).
    fn link(&mut self, from: &Path, to: &Path) -> Result<(), Errno>;

    /// Sets the modification time of a file.
    fn set_modified(&mut self, path: &Path, ms: WallMs) -> Result<(), Errno>;

    /// Gives a file the mode 0600.
    fn make_private(&mut self, path: &Path) -> Result<(), Errno>;
}

/// Marks an engine whose [`HostCalls`] are real system calls.
pub trait KernelEngine {}

impl<E: KernelEngine> HostCalls for E {
    fn boot_time(&self) -> Micros {
        sys::boot_time()
    }

    fn sleeps(&self) -> u64 {
        cpu::thread_sleeps()
    }

    fn usable_bytes(&self, dir: &Path) -> Option<u64> {
        volume::space(dir).ok().map(|space| space.usable_bytes)
    }

    fn is_mount_point(&self, dir: &Path) -> bool {
        volume::is_mount_point(dir)
    }

    fn dirty_bytes(&self) -> u64 {
        cgroup::meminfo_bytes("Dirty").unwrap_or(0)
    }

    fn link(&mut self, from: &Path, to: &Path) -> Result<(), Errno> {
        std::fs::hard_link(from, to).map_err(errno_of)
    }

    fn set_modified(&mut self, path: &Path, ms: WallMs) -> Result<(), Errno> {
        let time = UNIX_EPOCH + Duration::from_millis(u64::try_from(ms).unwrap_or(0));
        std::fs::File::open(path).and_then(|file| file.set_modified(time)).map_err(errno_of)
    }

    fn make_private(&mut self, path: &Path) -> Result<(), Errno> {
        std::fs::set_permissions(path, PermissionsExt::from_mode(0o600)).map_err(errno_of)
    }
}
