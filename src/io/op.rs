//! Defines the ops that engines carry out, their outcomes, and the trait [`Io`] that all engines
//! implement.

use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::buffers::{Group, Window};
use crate::types::{Micros, WallMs};

/// Names an open file, socket or listener of one engine. The generation changes whenever the slot
/// is reused, so an old id gets EBADF and never reaches the slot's next file.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct FileId {
    pub slot: u32,
    pub generation: u32,
}

/// A number that the submitter chooses. The engine does not read it and returns it in [`Done`].
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct Tag(pub u64);

/// Names an accepted op, for [`Op::Cancel`]. The token of a finished op is harmless: it matches no
/// other op.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct Token(pub u64);

/// Options of [`Op::Open`]. O_APPEND is never used, because Linux would then ignore the position of
/// each write.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub struct OpenHow {
    pub write: bool,
    /// Creates the file if it is missing.
    pub create: bool,
    /// With `create`: fails with EEXIST if the file exists.
    pub exclusive: bool,
    /// Cuts the file to length 0.
    pub truncate: bool,
    /// Opens with O_DIRECT, so positions, lengths and memory must be aligned to
    /// [`DIRECT_BLOCK`](super::buffers::DIRECT_BLOCK).
    pub direct: bool,
}

/// The kind of a write. With every kind, the bytes are in the file when the write completes.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub enum WriteHow {
    #[default]
    Plain,
    /// When the write completes, its bytes and all that is needed to find them again are on the
    /// disk (RWF_DSYNC). Earlier writes are not covered.
    Durable,
    /// Nobody waits for this write, so it never blocks the submitting thread.
    Ahead,
}

/// One request to the kernel. Its buffers travel inside and come back in [`Done`]. In the comments
/// below, the arrow names the [`Outcome`] of a success.
#[derive(Debug)]
pub enum Op {
    /// Takes a new connection -> [`Outcome::Accepted`]. The new socket is non-blocking and has
    /// TCP_NODELAY.
    Accept {
        listener: FileId,
    },
    /// Receives into the free room of `into` -> [`Outcome::Bytes`]; 0 means that the peer closed.
    Recv {
        socket: FileId,
        into: Window,
    },
    /// Sends what is left of `bufs` -> `Bytes`, possibly fewer than asked. `more` sets MSG_MORE,
    /// which says that more bytes follow at once.
    Send {
        socket: FileId,
        bufs: Group,
        more: bool,
    },
    /// Like `Send`, but as a zero-copy send where the kernel can do that. It then reads the memory
    /// until the peer has the bytes, which may be after the `Done`. The engine holds the memory
    /// until then, up to a limit.
    SendZc {
        socket: FileId,
        bufs: Group,
        more: bool,
    },
    /// Sends a range of a file with sendfile(2) -> `Bytes`, possibly fewer than asked. Waits while
    /// the socket is full. Use it only for ranges in the page cache (see [`Io::is_resident`]):
    /// for others, the call blocks until the disk has answered.
    Sendfile {
        socket: FileId,
        file: FileId,
        pos: u64,
        len: u32,
    },
    /// Like `Sendfile`, but through a pipe of the engine, and at most as much as the pipe holds.
    Splice {
        socket: FileId,
        file: FileId,
        pos: u64,
        len: u32,
    },
    /// Ends the connection in both directions (shutdown(2)), so pending receives and sends finish
    /// -> `Nothing`
    Shutdown {
        socket: FileId,
    },
    /// Opens a file -> [`Outcome::File`]
    Open {
        path: PathBuf,
        how: OpenHow,
    },
    /// Closes a file -> `Nothing`. It stays open for ops that are still in flight on it.
    Close {
        file: FileId,
    },
    /// Reads at most `max` bytes into the free room of `into` -> `Bytes`. A read that reaches the
    /// end of the file brings fewer bytes, and one that begins there brings 0.
    Read {
        file: FileId,
        pos: u64,
        max: u32,
        into: Window,
    },
    /// Like `Read`, for bytes that nobody else is expected to read soon. Where the kernel can do it
    /// (since 6.14), the pages that this read brings into the page cache are dropped again, and
    /// nothing is read ahead.
    ReadOnce {
        file: FileId,
        pos: u64,
        max: u32,
        into: Window,
    },
    /// Asks the kernel to start reading a range into the page cache -> `Nothing`. This is only a
    /// hint.
    ReadAhead {
        file: FileId,
        pos: u64,
        len: u32,
    },
    /// Writes what is left of `bufs` at `pos` -> `Bytes`, possibly fewer than asked.
    Write {
        file: FileId,
        pos: u64,
        bufs: Group,
        how: WriteHow,
    },
    /// Reserves disk blocks for the range (fallocate(2)) -> `Nothing`. A shorter file grows to the
    /// range's end. Space that was never written reads as zeros.
    Allocate {
        file: FileId,
        pos: u64,
        len: u64,
    },
    /// Flushes the file's data (fdatasync(2)) -> `Nothing`. After an error, everything not yet
    /// flushed may be lost. Never retry: the kernel may have marked the pages clean, and a second
    /// flush would then succeed without writing them.
    Fdatasync {
        file: FileId,
    },
    /// Flushes everything that is dirty on the file system that holds `file`, names included
    /// (syncfs(2)) -> `Nothing`.
    ///
    /// An error may come from any file there. The kernel reports it once to each open file, and
    /// perhaps never to a file that is opened later. So use one file for all calls, and open it
    /// before the writes that rely on it.
    SyncFs {
        file: FileId,
    },
    /// Asks the kernel to start writing a range back -> `Nothing`. This is only a hint and makes
    /// nothing durable.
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
    /// Asks for the length of an open file -> [`Outcome::Len`]
    Len {
        file: FileId,
    },
    /// Makes the names durable that were created, renamed or removed in this directory (fsync(2))
    /// -> `Nothing`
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
    /// Lists a directory, without `.` and `..` and in no particular order -> [`Outcome::Entries`]
    List {
        path: PathBuf,
    },
    /// Asks for the length, kind and modification time of a path -> [`Outcome::Stat`]
    Stat {
        path: PathBuf,
    },
    /// Completes when the monotonic clock reaches `at` -> `Nothing`, or ECANCELED if it was
    /// cancelled.
    Timeout {
        at: Micros,
    },
    /// Asks that an op end early -> `Nothing`, or ENOENT if it was not found. The op itself still
    /// completes exactly once: with its result, or with ECANCELED.
    Cancel {
        token: Token,
    },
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
    pub is_dir: bool,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Stat {
    pub len: u64,
    pub is_dir: bool,
    pub modified_ms: WallMs,
}

/// A finished op: the submitter's tag, the op with all its buffers, and its result.
///
/// After a receive or a read, the filled part of the window has grown. After a write or a send, the
/// group has NOT advanced: the submitter does that, and submits the rest if the transfer was short.
#[derive(Debug)]
pub struct Done {
    pub tag: Tag,
    pub op: Op,
    pub result: Result<Outcome, Errno>,
}

/// An op that the engine did not take, because its queue is full. Reap completions, then submit it
/// again.
#[derive(Debug)]
pub struct Refused {
    pub op: Op,
}

/// An error number of the kernel, always positive.
#[derive(Copy, Clone, PartialEq, Eq, Hash)]
pub struct Errno(pub i32);

impl Errno {
    pub const EINTR: Errno = Errno(libc::EINTR);
    pub const EAGAIN: Errno = Errno(libc::EAGAIN);
    pub const EIO: Errno = Errno(libc::EIO);
    pub const EBADF: Errno = Errno(libc::EBADF);
    pub const ENOENT: Errno = Errno(libc::ENOENT);
    pub const EEXIST: Errno = Errno(libc::EEXIST);
    pub const ENOSPC: Errno = Errno(libc::ENOSPC);
    pub const EDQUOT: Errno = Errno(libc::EDQUOT);
    pub const ECANCELED: Errno = Errno(libc::ECANCELED);
    pub const EINVAL: Errno = Errno(libc::EINVAL);
    /// The file would exceed a size limit: that of this process (`ulimit -f`) or that of the file
    /// system.
    pub const EFBIG: Errno = Errno(libc::EFBIG);
    pub const EACCES: Errno = Errno(libc::EACCES);
    /// The kernel's "no such device or address". [`Op::Open`] also returns it for a path that is
    /// not a regular file.
    pub const ENXIO: Errno = Errno(libc::ENXIO);
    pub const ENOTDIR: Errno = Errno(libc::ENOTDIR);

    /// The error of this thread's last system call.
    pub fn last() -> Errno {
        Errno(std::io::Error::last_os_error().raw_os_error().unwrap_or(libc::EIO))
    }

    /// True if the disk or a quota is full. A partition survives this error of a write: it takes
    /// the append back and goes on when there is space again.
    pub fn is_no_space(self) -> bool {
        self == Errno::ENOSPC || self == Errno::EDQUOT
    }

    /// True if this process or the whole system has too many open files. The disk is not at fault.
    pub fn is_no_descriptors(self) -> bool {
        self == Errno(libc::EMFILE) || self == Errno(libc::ENFILE)
    }

    /// True if a limit of this process or machine was reached (open files, memory). Nothing is lost
    /// and the op can be tried again later. Do not ask this about a flush: after any error, its
    /// pages may be lost.
    pub fn is_of_process(self) -> bool {
        self.is_no_descriptors() || self == Errno(libc::ENOMEM)
    }

    /// True if the same op can simply be submitted again.
    pub fn is_transient(self) -> bool {
        self == Errno::EINTR || self == Errno::EAGAIN
    }
}

/// Turns the result field of a completion into a count or an error. The kernel gives errors there
/// as negative numbers.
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

/// Says how long [`Io::reap`] may sleep while nothing completes.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// Does not sleep, and returns what has completed already.
    No,
    /// Sleeps until a completion, a wake-up or this time.
    Until(Micros),
    /// Sleeps until a completion or a wake-up.
    Forever,
}

/// Wakes a sleeping [`Io::reap`] from any thread. No wake-up is lost, but `reap` may also wake
/// without one.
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
    /// System calls that entered the kernel to submit or to wait (io_uring_enter, epoll_wait).
    pub enters: u64,
    /// System calls made for one op each: all those of the syscall engine, and those that the ring
    /// engine makes itself instead of using the ring.
    pub calls: u64,
    /// Ops that were known to need a worker thread: one of the kernel's for the ring engine, one of
    /// the engine's own for the syscall engine.
    pub punted: u64,
    /// Zero-copy sends that were submitted. The kernel may have copied some of them all the same.
    pub by_reference: u64,
    /// Overflows of the completion queue that the kernel reported.
    pub cq_overflows: u64,
    /// Ops refused because a queue was full.
    pub refused: u64,
}

/// Ops that are not waiting for a peer (files, an accept, cancels) and always find room beside
/// those that are. See [`Io::sockets_max`].
pub(super) const OTHER_OPS_MIN: usize = 64;

/// An engine, which carries ops out. Each thread has its own.
pub trait Io {
    /// Takes `op`, or gives it back when the queue is full. The kernel may see it only at the next
    /// `reap`, which submits all queued ops with one call.
    fn submit(&mut self, op: Op, tag: Tag) -> Result<Token, Refused>;

    /// Carries out the ops that the engine has kept for this thread, such as buffered writes.
    /// `reap` does that too. Call this first if their time must not count as a wait.
    ///
    /// # Errors
    /// Only when the engine itself is broken.
    fn do_postponed(&mut self) -> Result<(), Errno> {
        Ok(())
    }

    /// Submits what is queued, waits as `wait` says, and appends every finished op to `done`.
    ///
    /// # Errors
    /// Only when the engine itself is broken. Errors of ops come in [`Done`].
    fn reap(&mut self, wait: Wait, done: &mut Vec<Done>) -> Result<(), Errno>;

    /// Number of ops that were accepted and have not come back as [`Done`].
    fn in_flight(&self) -> usize;

    /// Reads the monotonic clock.
    fn now(&self) -> Micros;

    /// Reads the wall clock.
    fn wall_ms(&self) -> WallMs;

    /// True if the page cache holds the whole range, so that sending it from the file does not wait
    /// for the disk. This check does not wait either.
    fn is_resident(&mut self, file: FileId, pos: u64, len: u32) -> bool;

    /// Reads `max` bytes into the window at once, if the page cache has all of them. False means
    /// that nothing was read: an [`Op::Read`] then waits for the disk or reports the error.
    fn read_cached(&mut self, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool;

    /// Processor time that the calling thread has used.
    fn thread_time(&self) -> Micros;

    /// Number of times that the calling thread went to sleep, and had to be woken. Not for the hot
    /// path.
    fn sleeps(&self) -> u64 {
        0
    }

    /// Opens a listening TCP socket and returns its address. For port 0 the kernel chooses a free
    /// port. Not for the hot path.
    fn listen(&mut self, addr: SocketAddr) -> Result<(FileId, SocketAddr), Errno>;

    /// The descriptor of a socket, if the kernel has one for it.
    #[doc(hidden)]
    fn socket_fd(&self, _socket: FileId) -> Option<std::os::fd::RawFd> {
        None
    }

    /// The address on this machine that a socket's peer has connected to, if it is known. Not for
    /// the hot path.
    fn own_address(&self, socket: FileId) -> Option<SocketAddr> {
        super::sys::own_address(self.socket_fd(socket)?)
    }

    /// Gives the connections of a listener a send buffer and a receive buffer of `bytes` each,
    /// without autotuning.
    fn restrict_socket_buffers(&self, listener: FileId, bytes: usize) {
        if let Some(listener) = self.socket_fd(listener) {
            super::sys::restrict_socket_buffers(listener, bytes);
        }
    }

    /// Enlarges the buffers of one such connection to `bytes` each. Not for the hot path.
    fn enlarge_socket_buffers(&self, socket: FileId, bytes: usize) {
        if let Some(socket) = self.socket_fd(socket) {
            super::sys::enlarge_socket_buffers(socket, bytes);
        }
    }

    fn waker(&self) -> Waker;

    fn counters(&self) -> IoCounters;

    /// Largest number of sockets that may be open at once. Each of them may wait for its peer with
    /// one receive and one send, and ops on files must still find room. With more sockets, silent
    /// peers could fill the engine for ever.
    fn sockets_max(&self) -> usize {
        usize::MAX
    }

    /// Bytes that this process may still write on the file system of `dir`; `None` if that is not
    /// known.
    fn usable_bytes(&self, dir: &Path) -> Option<u64> {
        super::volume::space(dir).ok().map(|space| space.usable_bytes)
    }

    /// Short name of the engine for results: `uring`, `syscall` or `sim`.
    fn name(&self) -> &'static str;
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
