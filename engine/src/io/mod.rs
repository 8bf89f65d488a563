//! The kernel interface: callers submit an [`Op`] to an engine and reap a [`Completion`].
//!
//! The engines are [`uring`] (io_uring), [`syscall`] (epoll and plain system calls) and [`sim`] (a
//! deterministic simulator). All `unsafe` code of the crate is in this module. It knows nothing of
//! Kafka's format, the protocols or flush policies.
//!
//! All engines keep one contract, checked by the same tests:
//! - The engine owns an op's buffers from `submit` until the completion, which returns the op. If
//!   the network stack still references the memory then, the engine keeps it alive.
//! - A rejected submit returns the op and has no effect.
//! - Each accepted op completes exactly once, also after `Cancel`.
//! - A short transfer is a result, not an error: the submitter continues from there.
//! - Ops in flight together may run and complete in any order. To order two ops, submit the second
//!   after the first has completed.
#![allow(unsafe_code)]

pub mod append_lag;
pub mod background;
pub mod blocking;
pub mod buffers;
#[cfg(test)]
mod confined;
pub mod drive_budget;
mod driver;
pub mod engine;
pub mod host;
mod host_calls;
pub mod op;
pub(crate) mod prefetch;
pub mod probe;
pub mod process;
pub mod send_path;
pub mod sim;
mod sys;
pub mod syscall;
pub(crate) mod tcp_info;
pub mod unreadable;
pub mod uring;

use std::net::SocketAddr;
use std::ops::Range;

use crate::types::{Micros, WallMs};
use buffers::Window;
pub use host_calls::{HostCalls, KernelEngine};
use op::{IoCounters, Waker};
pub use sys::{boot_time, now, page_bytes, thread_time};

pub use op::{Completion, Errno, FileId, Op, Outcome, QueueFull, Tag, Token, Wait, WriteHow};

/// Queue slots reserved for file ops, accepts and cancels. See [`Io::sockets_max`].
const OTHER_OPS_MIN: usize = 64;

/// An I/O engine. Each thread has its own.
pub trait Io: HostCalls {
    /// Queues `op`, or returns it if the queue is full. The kernel may not see the op until the
    /// next `reap`, which submits the whole batch with one system call.
    fn submit(&mut self, op: Op, tag: Tag) -> Result<Token, QueueFull>;

    /// Runs the ops deferred to this thread, such as buffered writes. `reap` does so too; call this
    /// first to keep their time out of the measured wait. Fails only if the engine is broken.
    fn do_postponed(&mut self) -> Result<(), Errno> {
        Ok(())
    }

    /// Submits the queued ops, waits as `wait` allows, and appends all completions to `done`. Fails
    /// only if the engine is broken; the errors of ops are in their completions.
    fn reap(&mut self, wait: Wait, done: &mut Vec<Completion>) -> Result<(), Errno>;

    /// Number of ops that were accepted and not reaped yet.
    fn in_flight(&self) -> usize;

    /// Reads the monotonic clock.
    fn now(&self) -> Micros;

    /// Reads the wall clock.
    fn wall_ms(&self) -> WallMs;

    /// True if the whole range is in the page cache. Never blocks.
    fn is_resident(&mut self, file: FileId, pos: u64, len: u32) -> bool;

    /// Has the range dropped from the page cache soon. It is only advice, so it has no completion.
    /// Returns false if the caller should ask again later.
    fn drop_cached_range(&mut self, file: FileId, range: Range<u64>) -> bool;

    /// Reads `max` bytes synchronously if all are in the page cache. Otherwise reads nothing and
    /// returns false; the caller then submits an [`Op::Read`].
    fn read_cached(&mut self, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool;

    /// CPU time of the calling thread.
    fn thread_time(&self) -> Micros;

    /// The unit of the page cache, in which a buffered read fails and a write is written back.
    fn page_bytes(&self) -> u64 {
        sys::page_bytes()
    }

    /// Opens a listening TCP socket and returns its bound address. Not for the hot path.
    fn listen(&mut self, addr: SocketAddr) -> Result<(FileId, SocketAddr), Errno>;

    /// The descriptor of a socket or file. `None` in the simulator.
    fn socket_fd(&self, socket: FileId) -> Option<std::os::fd::RawFd>;

    /// The local address of a connected socket, if known. Not for the hot path.
    fn own_address(&self, socket: FileId) -> Option<SocketAddr> {
        sys::own_address(self.socket_fd(socket)?)
    }

    /// Fixes the send and receive buffers of a listener's future connections at `bytes` each.
    fn restrict_socket_buffers(&self, listener: FileId, bytes: usize) {
        if let Some(listener) = self.socket_fd(listener) {
            sys::restrict_socket_buffers(listener, bytes);
        }
    }

    /// Enlarges the buffers of one such connection to `bytes` each. Not for the hot path.
    fn enlarge_socket_buffers(&self, socket: FileId, bytes: usize) {
        if let Some(socket) = self.socket_fd(socket) {
            sys::enlarge_socket_buffers(socket, bytes);
        }
    }

    /// Sends a few last bytes at once, if the socket's buffer has space. Not for the hot path.
    fn send_before_close(&self, socket: FileId, bytes: &[u8]) {
        if let Some(socket) = self.socket_fd(socket) {
            sys::try_send(socket, bytes);
        }
    }

    fn waker(&self) -> Waker;

    fn counters(&self) -> IoCounters;

    /// Maximum number of open sockets. Each may have a receive and a send pending indefinitely, so
    /// with more sockets, idle peers could fill the queue and starve file ops.
    fn sockets_max(&self) -> usize {
        usize::MAX
    }

    /// The first extent of a file that ends after `from` and awaits delayed allocation: the disk
    /// has none of its bytes. Not for the hot path.
    fn delayed_extent(&self, file: FileId, from: u64) -> Option<Range<u64>> {
        sys::delayed_extent(self.socket_fd(file)?, from)
    }

    /// True if an open file has lost its last name (fstat(2)). Never blocks.
    fn is_unlinked(&self, file: FileId) -> bool {
        self.socket_fd(file).is_some_and(sys::is_unlinked)
    }

    /// Turns the kernel's read-ahead off for an open file (`POSIX_FADV_RANDOM`). It reads into
    /// large folios, and one bad sector makes a whole folio unreadable.
    fn advise_random(&self, file: FileId) {
        // A refusal only widens the range that fails.
        let _ = self.socket_fd(file).map(|fd| sys::advise(fd, 0, 0, libc::POSIX_FADV_RANDOM));
    }

    /// The engine's name: `uring`, `syscall` or `sim`.
    fn name(&self) -> &'static str;
}
