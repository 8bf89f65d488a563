//! Checks for the machine's features that tests need, and the one way to skip a test.
//!
//! Each `has_*` function calls [`skip`] before it returns false. They ask the kernel and never
//! ringlog, so that a bug cannot turn off its own test. Other crates include this file by its path.

#![allow(dead_code, reason = "each test binary uses its part of this")]
#![allow(unsafe_code, reason = "std has no wrappers for these system calls")]

use std::fmt::Display;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::process::Command;

use tempfile::{NamedTempFile, TempDir};

/// Reports that the running test, or a part of it, is left out for lack of `need`. With
/// `RINGLOG_NO_SKIPS=1` the test fails instead, unless `RINGLOG_MAY_SKIP=a,b` lists the need.
pub fn skip(need: &str, reason: impl Display) {
    let variable = |name| std::env::var(name).unwrap_or_default();
    let is_listed = variable("RINGLOG_MAY_SKIP").split(',').any(|it| it.trim() == need);
    assert!(
        is_listed || variable("RINGLOG_NO_SKIPS") != "1",
        "needs {need}: {reason}. RINGLOG_NO_SKIPS=1 forbids a skip: provide {need}, or add it to \
         RINGLOG_MAY_SKIP"
    );
    let thread = std::thread::current();
    let line = format!("SKIPPED {}: needs {need}: {reason}\n", thread.name().unwrap_or("a test"));
    // libtest captures `eprintln!`, but not a write to the handle.
    io::stderr().write_all(line.as_bytes()).unwrap();
}

/// Returns `is_met`, and calls [`skip`] if that is false.
pub fn has(need: &str, is_met: bool, reason: &str) -> bool {
    if !is_met {
        skip(need, reason);
    }
    is_met
}

/// Like [`has`], for the result of a system call that has just returned.
fn has_call(need: &str, call: &str, result: libc::c_long) -> bool {
    let error = io::Error::last_os_error();
    has(need, result >= 0, &format!("{call}: {error}"))
}

/// True if this process may create a ring with the flags of Linux 6.1.
pub fn has_io_uring() -> bool {
    const SINGLE_ISSUER: u32 = 1 << 12;
    const DEFER_TASKRUN: u32 = 1 << 13;
    let mut params = [0_u32; 30];
    params[2] = SINGLE_ISSUER | DEFER_TASKRUN;
    // SAFETY: `params` is a local with the size of `io_uring_params`.
    let ring = unsafe { libc::syscall(libc::SYS_io_uring_setup, 1, &raw mut params) };
    if ring >= 0 {
        // SAFETY: nothing else owns the new descriptor.
        unsafe { libc::close(ring as i32) };
    }
    has_call("io_uring", "io_uring_setup", ring)
}

pub fn has_cachestat(file: &File) -> bool {
    const SYS_CACHESTAT: libc::c_long = 451;
    let (fd, range, mut stat) = (file.as_raw_fd(), [0_u64; 2], [0_u64; 5]);
    // SAFETY: both arrays are locals with the sizes of the call's structs.
    let result = unsafe { libc::syscall(SYS_CACHESTAT, fd, &raw const range, &raw mut stat, 0) };
    has_call("cachestat", "cachestat", result)
}

pub fn has_dontcache(dir: &Path) -> bool {
    let (file, mut byte) = (tempfile::tempfile_in(dir).unwrap(), 0_u8);
    let into = libc::iovec { iov_base: (&raw mut byte).cast(), iov_len: 1 };
    // SAFETY: `into` and the byte that it points to are locals.
    let read = unsafe { libc::preadv2(file.as_raw_fd(), &into, 1, 0, libc::RWF_DONTCACHE) };
    has_call("dontcache", "preadv2 with RWF_DONTCACHE", read as libc::c_long)
}

/// A tmpfs has `O_DIRECT` only from Linux 6.6, so there the need has a name of its own.
pub fn has_direct_io(dir: &Path) -> bool {
    #[repr(align(4096))]
    struct Block([u8; 4096]);
    let (path, block) = (NamedTempFile::new_in(dir).unwrap(), Block([0; 4096]));
    let file = File::options().write(true).custom_flags(libc::O_DIRECT).open(&path);
    let written = file.and_then(|mut file| file.write_all(&block.0));
    let need = if file_system(dir) == "tmpfs" { "tmpfs_direct_io" } else { "direct_io" };
    written.map_err(|error| skip(need, format!("a write with O_DIRECT: {error}"))).is_ok()
}

/// True if the files in `dir` can be evicted from the page cache.
pub fn has_eviction(dir: &Path) -> bool {
    has("eviction", file_system(dir) != "tmpfs", "a tmpfs keeps its pages")
}

/// True if a child can mount a tmpfs in namespaces of its own.
pub fn has_mounts() -> bool {
    let (dir, mut command) = (tempfile::tempdir().unwrap(), Command::new("unshare"));
    command.args(["-rm", "mount", "-t", "tmpfs", "none"]).arg(dir.path());
    has("mounts", command.output().is_ok_and(|it| it.status.success()), "`unshare -rm mount` fails")
}

/// True if script(1) is there to give a command a terminal.
pub fn has_script() -> bool {
    let is_installed = Command::new("script").arg("--version").output().is_ok();
    has("script", is_installed, "script(1) is not installed")
}

pub fn has_two_cores() -> bool {
    has("two_cores", std::thread::available_parallelism().unwrap().get() > 1, "there is only one")
}

/// A directory on a tmpfs. Calls [`skip`] if there is none.
pub fn tmpfs_dir() -> Option<TempDir> {
    tempfile::tempdir_in("/dev/shm").map_err(|error| skip("tmpfs", error)).ok()
}

/// The type of the file system of `dir`, by statfs(2).
pub fn file_system(dir: &Path) -> &'static str {
    let dir = File::open(dir).unwrap();
    // SAFETY: `statfs` holds only integers, and is a local that the call fills.
    let stat = unsafe {
        let mut stat: libc::statfs = std::mem::zeroed();
        assert_eq!(libc::fstatfs(dir.as_raw_fd(), &raw mut stat), 0);
        stat
    };
    match stat.f_type {
        0xef53 => "ext4",
        0x5846_5342 => "xfs",
        0x0102_1994 => "tmpfs",
        _ => "another file system",
    }
}

/// True if FIEMAP says that the block at `pos` awaits delayed allocation.
pub fn is_delayed(file: &File, pos: u64) -> bool {
    const FS_IOC_FIEMAP: u32 = 0xc020_660b;
    const EXTENT_DELALLOC: u32 = 4;
    /// `struct fiemap` with one extent, whose flags are its word 10.
    #[repr(C)]
    #[derive(Default)]
    struct Fiemap {
        range: [u64; 2],
        flags: u32,
        mapped: u32,
        count: u32,
        reserved: u32,
        extent: [u32; 14],
    }
    let mut map = Fiemap { range: [pos, 1], count: 1, ..Fiemap::default() };
    // SAFETY: `map` is a local with room for the one extent that it asks for.
    let result = unsafe { libc::ioctl(file.as_raw_fd(), FS_IOC_FIEMAP as _, &raw mut map) };
    result == 0 && map.extent[10] & EXTENT_DELALLOC != 0
}
