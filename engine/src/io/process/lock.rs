//! Locks a data directory through its `.lock` file, against other servers and Kafka brokers.
//!
//! Kafka unlinks the file when it stops. ringlog does not, because that is racy: a process that has
//! already opened the old file and one that creates a new file could both get a lock. If a broker
//! unlinks the file while ringlog is locking it, ringlog locks the new file.
//!
//! Kafka takes a POSIX record lock, ringlog an open file description (OFD) lock. That conflicts
//! with Kafka's lock and, unlike a POSIX lock, also with a second lock in the same process.
//!
//! ringlog locks the file in two parts. The *process lock* on its first byte ends with the process.
//! The *I/O lock* on the rest is also held by each ring, which the kernel frees only after its last
//! operation. A killed process does not wait for its ring's O_DIRECT writes, and one that landed
//! after the next start's recovery would destroy acked records.

use std::fs::{File, OpenOptions};
use std::os::fd::AsRawFd;
use std::os::linux::fs::MetadataExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::io::op::Errno;
use crate::io::sys::errno_of;

pub const LOCK_FILE: &str = ".lock";

/// Retries of a held lock. A killed server keeps its files until all its threads have exited.
const RETRIES: u32 = 5;
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The byte ranges of the two locks. A length of 0 means "to the end of the file".
#[derive(Copy, Clone)]
struct LockRange {
    start: i64,
    len: i64,
}

const PROCESS_LOCK: LockRange = LockRange { start: 0, len: 1 };
const IO_LOCK: LockRange = LockRange { start: 1, len: 0 };

/// The behaviour on a file system without file locks.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum WithoutLocks {
    Refuse,
    /// Continue unlocked. The operator ensures that only one server runs.
    Proceed,
}

#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum LockError {
    #[error("{} is in use by {}", dir.display(), holder_text(*holder))]
    Held { dir: PathBuf, holder: Option<u32> },
    #[error(
        "{}: its file system has no file locks ({errno}), so nothing would stop a second server; \
         choose another directory, or serve with --allow-unlocked if no other server uses it",
        dir.display()
    )]
    Unsupported { dir: PathBuf, errno: Errno },
    #[error("{}: {errno}", path.display())]
    Failed { path: PathBuf, errno: Errno },
}

fn holder_text(holder: Option<u32>) -> String {
    match holder {
        Some(pid) => format!("process {pid}"),
        None => "another process".to_string(),
    }
}

/// Holds the lock until this is dropped or the process ends.
#[derive(Debug)]
pub struct DirLock {
    file: File,
    /// The open file description with the I/O lock. `None` on a file system without locks.
    io_lock: Option<Arc<File>>,
}

impl DirLock {
    /// Fails if a process has the directory. If only a dead one's I/O is left, waits for its end.
    pub fn acquire(dir: &Path, without_locks: WithoutLocks) -> Result<DirLock, LockError> {
        DirLock::acquire_with(dir, without_locks, || std::thread::sleep(RETRY_PAUSE))
    }

    /// Calls `pause` before each retry.
    fn acquire_with(
        dir: &Path,
        without_locks: WithoutLocks,
        mut pause: impl FnMut(),
    ) -> Result<DirLock, LockError> {
        let path = dir.join(LOCK_FILE);
        let failed = |errno| LockError::Failed { path: path.clone(), errno };
        loop {
            let (file, io_lock) = (open(&path).map_err(failed)?, open(&path).map_err(failed)?);
            match lock_with_retries(&file, PROCESS_LOCK, &mut pause) {
                // A stopping broker has unlinked the file, so this lock excludes nobody: reopen.
                Ok(()) if !is_linked(&file, &path) || !is_linked(&io_lock, &path) => {}
                Ok(()) => {
                    await_io_lock(&io_lock, dir, &mut pause).map_err(failed)?;
                    return Ok(DirLock { file, io_lock: Some(Arc::new(io_lock)) });
                }
                Err(Errno::EAGAIN | Errno::EACCES) => {
                    let holder = holder_of(&file);
                    return Err(LockError::Held { dir: dir.to_path_buf(), holder });
                }
                Err(errno) if is_unsupported(errno) => {
                    return match without_locks {
                        WithoutLocks::Proceed => Ok(DirLock { file, io_lock: None }),
                        WithoutLocks::Refuse => {
                            Err(LockError::Unsupported { dir: dir.to_path_buf(), errno })
                        }
                    };
                }
                Err(errno) => return Err(failed(errno)),
            }
        }
    }

    /// The file that each ring must hold which writes to the directory.
    pub fn io_lock(&self) -> Option<Arc<File>> {
        self.io_lock.clone()
    }

    /// The open lock file.
    pub fn file(&self) -> &File {
        &self.file
    }
}

fn open(path: &Path) -> Result<File, Errno> {
    let mut options = OpenOptions::new();
    options.read(true).write(true).create(true).truncate(false).open(path).map_err(errno_of)
}

/// Takes the I/O lock. The caller has the process lock, so only a dead process can have this one.
fn await_io_lock(file: &File, dir: &Path, pause: impl FnMut()) -> Result<(), Errno> {
    match lock_with_retries(file, IO_LOCK, pause) {
        Err(Errno::EAGAIN | Errno::EACCES) => tracing::warn!(
            "{}: waiting until the kernel has completed the I/O of a killed server, which could \
             overwrite recovered records. If this lasts, a drive hangs: see the kernel's log",
            dir.display()
        ),
        result => return result,
    }
    loop {
        match set_lock(file, IO_LOCK, libc::F_OFD_SETLKW) {
            Err(Errno::EINTR) => {}
            result => return result,
        }
    }
}

/// True if a ringlog process holds the lock of `dir`.
pub fn is_held_by_ringlog(dir: &Path) -> bool {
    let mut options = OpenOptions::new();
    let opened = options.read(true).custom_flags(libc::O_NONBLOCK).open(dir.join(LOCK_FILE));
    // An OFD lock has no pid.
    opened.is_ok_and(|file| pid_of_lock(&file) == Some(-1))
}

/// True if `path` still refers to the open file.
fn is_linked(file: &File, path: &Path) -> bool {
    let (Ok(open), Ok(named)) = (file.metadata(), std::fs::metadata(path)) else { return false };
    (open.st_dev(), open.st_ino()) == (named.st_dev(), named.st_ino())
}

fn is_unsupported(errno: Errno) -> bool {
    matches!(errno, Errno(libc::ENOLCK | libc::ENOSYS | libc::EOPNOTSUPP) | Errno::EINVAL)
}

fn lock_with_retries(file: &File, range: LockRange, mut pause: impl FnMut()) -> Result<(), Errno> {
    let mut tries = 0;
    loop {
        match set_lock(file, range, libc::F_OFD_SETLK) {
            Err(Errno::EAGAIN | Errno::EACCES) if tries < RETRIES => {
                tries += 1;
                pause();
            }
            Err(Errno::EINTR) => {}
            result => return result,
        }
    }
}

fn exclusive_lock(range: LockRange) -> libc::flock {
    libc::flock {
        l_type: libc::F_WRLCK as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: range.start,
        l_len: range.len,
        l_pid: 0,
    }
}

fn set_lock(file: &File, range: LockRange, command: libc::c_int) -> Result<(), Errno> {
    let lock = exclusive_lock(range);
    // SAFETY: `lock` is a local of the type the command reads.
    match unsafe { libc::fcntl(file.as_raw_fd(), command, &lock) } {
        0 => Ok(()),
        _ => Err(Errno::last()),
    }
}

/// The `l_pid` of the process lock, if another holds it.
fn pid_of_lock(file: &File) -> Option<libc::pid_t> {
    let mut lock = exclusive_lock(PROCESS_LOCK);
    // SAFETY: `lock` is a local of the type the command reads and fills.
    let result = unsafe { libc::fcntl(file.as_raw_fd(), libc::F_OFD_GETLK, &mut lock) };
    (result == 0 && lock.l_type != libc::F_UNLCK as libc::c_short).then_some(lock.l_pid)
}

/// Finds the pid that holds the lock. F_OFD_GETLK reports it for a POSIX lock; an OFD lock shows
/// only in its owner's fdinfo, so all processes are searched.
fn holder_of(file: &File) -> Option<u32> {
    if let Some(pid @ 1..) = pid_of_lock(file) {
        return u32::try_from(pid).ok();
    }
    let inode = file.metadata().ok()?.st_ino();
    let processes = std::fs::read_dir("/proc").ok()?.flatten();
    processes
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .find(|pid| holds_lock_on(*pid, inode))
}

/// Searches a process's fdinfo for `lock: 1: OFDLCK ADVISORY WRITE -1 fe:00:<inode> 0 0`.
fn holds_lock_on(pid: u32, inode: u64) -> bool {
    let infos = std::fs::read_dir(format!("/proc/{pid}/fdinfo")).into_iter().flatten().flatten();
    let ours = format!(":{inode} ");
    infos
        .filter_map(|info| std::fs::read_to_string(info.path()).ok())
        .any(|text| text.lines().any(|l| l.starts_with("lock:") && l.contains(&ours)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_server_is_refused_and_told_where_and_by_whom() {
        let dir = tempfile::tempdir().unwrap();
        let first = DirLock::acquire(dir.path(), WithoutLocks::Refuse).unwrap();
        assert!(first.io_lock().is_some());
        let error = DirLock::acquire(dir.path(), WithoutLocks::Proceed).unwrap_err();
        let pid = std::process::id();
        assert_eq!(error, LockError::Held { dir: dir.path().to_path_buf(), holder: Some(pid) });
        let text = error.to_string();
        assert!(text.contains(&dir.path().display().to_string()), "{text}");
        assert!(text.contains(&format!("process {pid}")), "{text}");
        drop(first);
        DirLock::acquire(dir.path(), WithoutLocks::Refuse).unwrap();
    }

    #[test]
    fn a_posix_lock_such_as_kafkas_conflicts_both_ways() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(LOCK_FILE);
        let kafka = File::create(&path).unwrap();
        let posix = exclusive_lock(LockRange { start: 0, len: 0 });
        // SAFETY: `posix` is a local of the type the command reads.
        assert_eq!(unsafe { libc::fcntl(kafka.as_raw_fd(), libc::F_SETLK, &posix) }, 0);
        let error = DirLock::acquire(dir.path(), WithoutLocks::Refuse).unwrap_err();
        let holder = Some(std::process::id());
        assert_eq!(error, LockError::Held { dir: dir.path().to_path_buf(), holder });
        drop(kafka);
        let _ours = DirLock::acquire(dir.path(), WithoutLocks::Refuse).unwrap();
        let kafka = OpenOptions::new().write(true).open(&path).unwrap();
        // SAFETY: as above.
        assert_eq!(unsafe { libc::fcntl(kafka.as_raw_fd(), libc::F_SETLK, &posix) }, -1);
    }

    #[test]
    fn a_lock_that_is_released_between_retries_is_taken() {
        let dir = tempfile::tempdir().unwrap();
        let mut dying = Some(DirLock::acquire(dir.path(), WithoutLocks::Refuse).unwrap());
        let pause = || {
            dying = None;
            std::thread::sleep(RETRY_PAUSE);
        };
        DirLock::acquire_with(dir.path(), WithoutLocks::Refuse, pause).unwrap();
    }

    #[test]
    fn a_lock_file_unlinked_by_a_broker_is_recreated_and_locked() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(LOCK_FILE);
        let mut broker = Some(DirLock::acquire(dir.path(), WithoutLocks::Refuse).unwrap());
        let pause = || {
            if let Some(_lock) = broker.take() {
                std::fs::remove_file(&path).unwrap();
            }
            std::thread::sleep(RETRY_PAUSE);
        };
        let ours = DirLock::acquire_with(dir.path(), WithoutLocks::Refuse, pause).unwrap();
        assert!(is_linked(ours.file(), &path), "the lock is on the file that others will open");
        DirLock::acquire(dir.path(), WithoutLocks::Refuse).unwrap_err();
    }

    #[test]
    fn missing_locks_are_told_apart_from_a_holder() {
        for errno in [libc::ENOLCK, libc::EOPNOTSUPP, libc::EINVAL] {
            assert!(is_unsupported(Errno(errno)));
            assert!(!is_unsupported(Errno::EAGAIN));
        }
        let dir = PathBuf::from("/data");
        let text = LockError::Unsupported { dir, errno: Errno(libc::ENOLCK) }.to_string();
        assert!(text.contains("/data") && text.contains("--allow-unlocked"), "{text}");
    }
}
