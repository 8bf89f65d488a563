//! The ops that engines run, their results and their errors.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use super::buffers::{BufList, Window};
use crate::types::{Micros, WallMs};

/// Identifies an open file, socket or listener of one engine. The generation changes when the slot
/// is reused, so a stale id gets EBADF.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct FileId {
    pub slot: u32,
    pub generation: u32,
}

/// An opaque value of the submitter, returned in [`Completion`].
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct Tag(pub u64);

/// Identifies an accepted op for [`Op::Cancel`]. The token of a completed op matches no other op.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct Token(pub u64);

/// Options of [`Op::Open`]. There is no O_APPEND: Linux would ignore the position of each write.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub struct OpenHow {
    pub write: bool,
    /// Creates the file if it is missing.
    pub create: bool,
    /// With `create`: fails with EEXIST if the file exists.
    pub exclusive: bool,
    /// Truncates the file to length 0.
    pub truncate: bool,
    /// Opens with O_DIRECT, so positions, lengths and memory must be aligned to
    /// [`DIRECT_BLOCK`](super::buffers::DIRECT_BLOCK).
    pub direct: bool,
}

/// The kind of a write. With every kind, reads see the data once the write has completed.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub enum WriteHow {
    #[default]
    Plain,
    /// RWF_DSYNC: the data and its metadata are durable on completion. Earlier writes are not.
    Durable,
    /// A write that may wait for the drive, such as zero-fill. It never blocks the submitting
    /// thread.
    Ahead,
}

/// Looks at the bytes that an [`Op::ReadAhead`] has loaded, without a copy.
pub trait LoadVisitor: fmt::Debug + Send + Sync {
    /// Takes the bytes from the op's position on. Those that were lost meanwhile read as zeros.
    fn visit(&self, bytes: &[u8]);
}

/// One request to the kernel. It owns its buffers and is returned in [`Completion`]. An arrow below
/// names the [`Outcome`] of a success.
#[derive(Debug)]
pub enum Op {
    /// Accepts a connection -> `Accepted`. The socket is non-blocking and has TCP_NODELAY.
    Accept {
        listener: FileId,
    },
    /// Receives into the spare capacity of `into` -> `Bytes`; 0 means end of stream.
    Recv {
        socket: FileId,
        into: Window,
    },
    /// Sends the rest of `bufs` -> `Bytes`, possibly short. `more` sets MSG_MORE.
    Send {
        socket: FileId,
        bufs: BufList,
        more: bool,
    },
    /// Like `Send`, but zero-copy where the kernel supports it. The kernel references the memory
    /// until the peer has acknowledged it; the engine keeps it alive that long, up to a limit.
    SendZc {
        socket: FileId,
        bufs: BufList,
        more: bool,
    },
    /// Sends a file range with sendfile(2) -> `Bytes`, possibly short. Blocks the thread on a page
    /// cache miss, so check `Io::is_resident` first. That answer would not outlast a wait for a
    /// full socket, so after such a wait the op fails with EAGAIN, and reads nothing.
    Sendfile {
        socket: FileId,
        file: FileId,
        pos: u64,
        len: u32,
    },
    /// Like `Sendfile`, but with splice(2) through a pipe, and at most the pipe's capacity. The
    /// pipe holds the pages during a wait.
    Splice {
        socket: FileId,
        file: FileId,
        pos: u64,
        len: u32,
        /// Uses IORING_OP_SPLICE, which runs on a worker, if the engine has a ring.
        is_on_ring: bool,
    },
    /// shutdown(2) in both directions, which ends pending receives and sends -> `Nothing`
    Shutdown {
        socket: FileId,
    },
    /// Opens a file -> `File`
    Open {
        path: PathBuf,
        how: OpenHow,
    },
    /// Closes a file -> `Nothing`. It stays open for ops that are still in flight on it.
    Close {
        file: FileId,
    },
    /// Reads at most `max` bytes into `into` -> `Bytes`; short or 0 at end of file.
    Read {
        file: FileId,
        pos: u64,
        max: u32,
        into: Window,
    },
    /// Like `Read`, but with RWF_DONTCACHE (Linux 6.14) and without read-ahead, so that a scan does
    /// not pollute the page cache.
    ReadOnce {
        file: FileId,
        pos: u64,
        max: u32,
        into: Window,
    },
    /// Reads a range into the page cache -> `Nothing`. It is a hint: a success promises nothing.
    /// The `visitor` may then see the bytes, on the thread that has waited for them.
    ReadAhead {
        file: FileId,
        pos: u64,
        len: u32,
        visitor: Option<Arc<dyn LoadVisitor>>,
    },
    /// Writes the rest of `bufs` at `pos` -> `Bytes`, possibly short.
    Write {
        file: FileId,
        pos: u64,
        bufs: BufList,
        how: WriteHow,
    },
    /// fallocate(2) -> `Nothing`. Extends a shorter file; unwritten extents read as zeros.
    Allocate {
        file: FileId,
        pos: u64,
        len: u64,
    },
    /// fdatasync(2) -> `Nothing`. After an error, all unflushed data may be lost. Never retry: the
    /// kernel may have marked the pages clean, so a second call would succeed without writing them.
    Fdatasync {
        file: FileId,
    },
    /// syncfs(2): flushes all data and metadata of the file system that holds `file` -> `Nothing`.
    ///
    /// An error may stem from any file there. The kernel reports it once per open file, and perhaps
    /// never to a file opened later. So use one file for all calls, and open it before the writes.
    SyncFs {
        file: FileId,
    },
    /// Starts write-back of a range (sync_file_range(2)) -> `Nothing`. Makes nothing durable.
    /// A length of 0 reaches to the end of the file.
    SyncRange {
        file: FileId,
        pos: u64,
        len: u64,
    },
    /// Drops the file's clean pages from the page cache (POSIX_FADV_DONTNEED) -> `Nothing`
    DropCache {
        file: FileId,
    },
    /// Sets the file's length -> `Nothing`
    Truncate {
        file: FileId,
        len: u64,
    },
    /// The length of an open file -> `Len`
    Len {
        file: FileId,
    },
    /// fsync(2) of a directory: makes its creates, renames and unlinks durable -> `Nothing`
    SyncDir {
        path: PathBuf,
    },
    Rename {
        from: PathBuf,
        to: PathBuf,
    },
    Unlink {
        path: PathBuf,
    },
    /// Creates one directory (mkdir(2)) -> `Nothing`, or EEXIST if the name exists.
    CreateDir {
        path: PathBuf,
    },
    /// Removes an empty directory (rmdir(2)) -> `Nothing`
    RemoveDir {
        path: PathBuf,
    },
    /// Lists a directory, unordered and without `.` and `..` -> `Entries`
    List {
        path: PathBuf,
    },
    /// The length, type and modification time of a path -> `Stat`
    Stat {
        path: PathBuf,
    },
    /// Completes when the monotonic clock reaches `at` -> `Nothing`
    Timeout {
        at: Micros,
    },
    /// Tries to cancel an op -> `Nothing`, or ENOENT if it is not in flight. The target still
    /// completes exactly once: with its result or with ECANCELED.
    Cancel {
        token: Token,
    },
}

impl Op {
    /// The file or socket that the op holds open while it is in flight.
    pub(super) fn file(&self) -> Option<FileId> {
        match self {
            Op::Accept { listener } => Some(*listener),
            Op::Recv { socket, .. }
            | Op::Send { socket, .. }
            | Op::SendZc { socket, .. }
            | Op::Sendfile { socket, .. }
            | Op::Splice { socket, .. }
            | Op::Shutdown { socket } => Some(*socket),
            Op::Read { file, .. }
            | Op::ReadOnce { file, .. }
            | Op::ReadAhead { file, .. }
            | Op::Write { file, .. }
            | Op::Fdatasync { file }
            | Op::SyncFs { file }
            | Op::SyncRange { file, .. }
            | Op::DropCache { file }
            | Op::Allocate { file, .. }
            | Op::Truncate { file, .. }
            | Op::Len { file } => Some(*file),
            _ => None,
        }
    }

    /// The file that a sendfile or splice reads, which it also holds open.
    pub(super) fn source(&self) -> Option<FileId> {
        match self {
            Op::Sendfile { file, .. } | Op::Splice { file, .. } => Some(*file),
            _ => None,
        }
    }

    /// The result of an empty transfer, which needs no system call. `Ok(None)` for other ops.
    pub(super) fn trivial_result(&self) -> Result<Option<Outcome>, Errno> {
        match self {
            // A receive into an empty buffer would return 0, which means end of stream.
            Op::Recv { into, .. } if into.spare_len() == 0 => Err(Errno::EINVAL),
            Op::Send { bufs, .. } | Op::SendZc { bufs, .. } | Op::Write { bufs, .. }
                if bufs.is_empty() =>
            {
                Ok(Some(Outcome::Bytes(0)))
            }
            Op::Sendfile { len: 0, .. } | Op::Splice { len: 0, .. } => Ok(Some(Outcome::Bytes(0))),
            _ => Ok(None),
        }
    }
}

/// The result of an op that succeeded.
#[derive(Debug)]
pub enum Outcome {
    Nothing,
    Bytes(u32),
    Len(u64),
    File(FileId),
    Accepted {
        socket: FileId,
        peer: Option<SocketAddr>,
        /// True if the peer is on this machine.
        is_near: bool,
    },
    Entries(Vec<DirEntry>),
    Stat(Stat),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirEntry {
    /// The name of the entry. Bytes that are not UTF-8 are replaced by U+FFFD.
    pub name: String,
    /// False for a symbolic link, whatever it leads to.
    pub is_dir: bool,
    pub is_link: bool,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Stat {
    pub len: u64,
    pub is_dir: bool,
    pub modified_ms: WallMs,
}

/// A completed op, with its tag, its buffers and its result.
///
/// A receive or read has grown its window. A write or send has NOT advanced its buffers: the
/// submitter does that, and resubmits the rest of a short transfer.
#[derive(Debug)]
pub struct Completion {
    pub tag: Tag,
    pub op: Op,
    pub result: Result<Outcome, Errno>,
}

/// An op that was rejected because the engine's queue is full. Reap, then submit it again.
#[derive(Debug)]
pub struct QueueFull {
    pub op: Op,
}

/// A positive errno value.
#[derive(Copy, Clone, PartialEq, Eq, Hash)]
pub struct Errno(pub i32);

impl Errno {
    pub const EINTR: Errno = Errno(libc::EINTR);
    pub const EAGAIN: Errno = Errno(libc::EAGAIN);
    pub const EIO: Errno = Errno(libc::EIO);
    pub const EBADF: Errno = Errno(libc::EBADF);
    /// "Bad message": bytes were read, but are not valid.
    pub const EBADMSG: Errno = Errno(libc::EBADMSG);
    pub const ENOENT: Errno = Errno(libc::ENOENT);
    pub const EEXIST: Errno = Errno(libc::EEXIST);
    pub const ENOSPC: Errno = Errno(libc::ENOSPC);
    pub const EDQUOT: Errno = Errno(libc::EDQUOT);
    pub const ECANCELED: Errno = Errno(libc::ECANCELED);
    pub const EINVAL: Errno = Errno(libc::EINVAL);
    /// The file would exceed RLIMIT_FSIZE (`ulimit -f`) or the file system's limit.
    pub const EFBIG: Errno = Errno(libc::EFBIG);
    pub const EACCES: Errno = Errno(libc::EACCES);
    /// "No such device or address". [`Op::Open`] also returns it for a non-regular file.
    pub const ENXIO: Errno = Errno(libc::ENXIO);
    pub const ENOTDIR: Errno = Errno(libc::ENOTDIR);

    /// The error of this thread's last system call.
    pub fn last() -> Errno {
        Errno(std::io::Error::last_os_error().raw_os_error().unwrap_or(libc::EIO))
    }

    /// True for ENOSPC and EDQUOT. A partition survives such a write error: it rolls the append
    /// back and resumes when there is space.
    pub fn is_no_space(self) -> bool {
        self == Errno::ENOSPC || self == Errno::EDQUOT
    }

    /// True for EMFILE and ENFILE.
    pub fn is_no_descriptors(self) -> bool {
        self == Errno(libc::EMFILE) || self == Errno(libc::ENFILE)
    }

    /// True for EMFILE, ENFILE and ENOMEM: no data is lost, and the op can be retried later. This
    /// does not hold for a sync, whose pages may be lost after any error.
    pub fn is_resource_limit(self) -> bool {
        self.is_no_descriptors() || self == Errno(libc::ENOMEM)
    }

    /// True for EINTR and EAGAIN: the op can be resubmitted at once.
    pub fn is_transient(self) -> bool {
        self == Errno::EINTR || self == Errno::EAGAIN
    }
}

/// Converts the result field of a CQE, in which errors are negative.
pub fn check(res: i32) -> Result<u32, Errno> {
    u32::try_from(res).map_err(|_| Errno(res.checked_neg().unwrap_or(libc::EIO)))
}

impl fmt::Display for Errno {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Errno::ENXIO => f.write_str("not a regular file, or a device that is gone (ENXIO)"),
            Errno(libc::EMFILE) => f.write_str("too many open files (EMFILE): raise `ulimit -n`"),
            Errno(errno) => std::io::Error::from_raw_os_error(errno).fmt(f),
        }
    }
}

impl fmt::Debug for Errno {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Errno({}: {})", self.0, self)
    }
}

impl std::error::Error for Errno {}

impl From<Errno> for std::io::Error {
    fn from(errno: Errno) -> Self {
        std::io::Error::from_raw_os_error(errno.0)
    }
}

/// The longest that `Io::reap` may sleep while nothing completes.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// Does not sleep.
    No,
    /// Sleeps until a completion, a wake-up or this time.
    Until(Micros),
    /// Sleeps until a completion or a wake-up.
    Forever,
}

impl Wait {
    pub(super) fn deadline(self) -> Option<Micros> {
        if let Wait::Until(at) = self { Some(at) } else { None }
    }
}

/// Wakes a sleeping `Io::reap` from any thread. Wake-ups are never lost, but may be spurious.
#[derive(Clone)]
pub struct Waker(pub Arc<dyn Fn() + Send + Sync>);

impl Waker {
    pub fn wake(&self) {
        (self.0)();
    }
}

impl fmt::Debug for Waker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Waker")
    }
}

/// Counters of one engine since its start.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct IoCounters {
    /// Ops that the engine accepted.
    pub submitted: u64,
    /// System calls to submit or wait (io_uring_enter, epoll_wait).
    pub enters: u64,
    /// System calls made on the engine's thread for a single op.
    pub calls: u64,
    /// Ops known to need a worker thread, io-wq or the engine's own.
    pub punted: u64,
    /// Zero-copy sends submitted. The kernel may still have copied some.
    pub by_reference: u64,
    /// Splices that used sendfile(2), because no pipe was free.
    pub splices_without_pipe: u64,
    /// Overflows of the completion queue that the kernel reported.
    pub cq_overflows: u64,
    /// Ops refused because a queue was full.
    pub refused: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn negative_result_becomes_its_positive_errno() {
        assert_eq!(check(0), Ok(0));
        assert_eq!(check(4096), Ok(4096));
        assert_eq!(check(-28), Err(Errno(28)));
        assert_eq!(check(-5), Err(Errno(5)));
        assert_eq!(check(i32::MIN), Err(Errno(5)));
    }
}
