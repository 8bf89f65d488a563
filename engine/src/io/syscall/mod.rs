//! The engine on epoll and plain system calls: the fallback where io_uring is unavailable, and the
//! baseline that io_uring is benchmarked against.
//!
//! A socket op is tried at once, and retried on readiness after EAGAIN. Buffered writes and cached
//! reads run on the calling thread. Calls that may block run on worker threads.
//!
//! Callers keep at most one receive and one send in flight per socket. Accepts may queue up.

mod epoll;
mod reads;
mod sockets;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use super::buffers::Window;
use super::driver::{
    CallOutput, FdKind, FileCall, FileTable, Inflight, PipePool, ResidencyCheck, Timers, Wake,
    Workers, WriteIovecs, residency,
};
use super::op::{
    Completion, Errno, FileId, IoCounters, Op, Outcome, QueueFull, Tag, Token, Wait, Waker,
};
use super::sys;
use super::{Io, OTHER_OPS_MIN};
use crate::types::{Micros, WallMs};
use epoll::Epoll;
use sockets::Readiness;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct SyscallOptions {
    /// Maximum number of ops in flight, including completions that were not reaped yet.
    pub ops_max: usize,
    /// Maximum number of worker threads. With 0, `submit` runs blocking calls inline.
    pub workers_max: usize,
    /// Maximum number of splice pipes, two descriptors each. Beyond it, splices use sendfile(2).
    pub pipes_max: usize,
}

impl Default for SyscallOptions {
    fn default() -> Self {
        SyscallOptions { ops_max: 4096, workers_max: 4, pipes_max: 8 }
    }
}

impl SyscallOptions {
    /// Options for `sockets` connections that each have a receive and a send pending.
    pub fn for_sockets(sockets: usize) -> Self {
        let ops = sockets.saturating_mul(2).saturating_add(OTHER_OPS_MIN);
        let least = SyscallOptions::default();
        SyscallOptions { ops_max: ops.max(least.ops_max), ..least }
    }

    /// Options that run everything on the calling thread.
    pub fn inline() -> Self {
        SyscallOptions { workers_max: 0, ..SyscallOptions::default() }
    }
}

/// The token of an op that completed during `submit`. It matches no op.
const COMPLETED: Token = Token(u64::MAX);

struct Pending {
    op: Op,
    tag: Tag,
    waiting_on: WaitingOn,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum WaitingOn {
    Reader(FileId),
    Writer(FileId),
    Timer,
    Worker,
}

pub struct SyscallIo {
    /// Declared first so that it is dropped first: the workers use descriptors of `files`.
    workers: Workers,
    files: FileTable,
    sockets: Vec<Readiness>,
    pending: Inflight<Pending>,
    parked: usize,
    ready: VecDeque<Completion>,
    timers: Timers,
    epoll: Epoll,
    wake: Arc<Wake>,
    iovecs: Vec<libc::iovec>,
    /// The list is as long as the most writes that have waited for workers at one time.
    spare_iovecs: Vec<WriteIovecs>,
    counters: IoCounters,
    ops_max: usize,
    pipes: PipePool,
    residency: ResidencyCheck,
}

impl SyscallIo {
    /// Restricts the worker threads to `cpus`, unless that is empty.
    pub fn confine_workers(&mut self, cpus: &[usize]) {
        self.workers.confine(cpus);
    }

    pub fn new(options: SyscallOptions) -> Result<SyscallIo, Errno> {
        let wake = Wake::new(true)?;
        let epoll = Epoll::new()?;
        epoll.watch_wake(wake.fd())?;
        Ok(SyscallIo {
            workers: Workers::new(options.workers_max, Arc::clone(&wake)),
            files: FileTable::new(),
            sockets: Vec::new(),
            pending: Inflight::new(options.ops_max),
            parked: 0,
            ready: VecDeque::with_capacity(options.ops_max.min(1024)),
            timers: Timers::default(),
            epoll,
            wake,
            iovecs: Vec::with_capacity(sys::IOV_MAX),
            spare_iovecs: Vec::new(),
            counters: IoCounters::default(),
            ops_max: options.ops_max,
            pipes: PipePool::new(options.pipes_max),
            residency: ResidencyCheck::new(),
        })
    }

    fn finish(&mut self, op: Op, tag: Tag, result: Result<Outcome, Errno>) {
        self.ready.push_back(Completion { tag, op, result });
    }

    fn complete_now(&mut self, op: Op, tag: Tag, result: Result<Outcome, Errno>) -> Token {
        self.finish(op, tag, result);
        COMPLETED
    }

    /// Closes a descriptor, and returns true if a worker does it. The last close of a deleted file
    /// frees its blocks, which can be slow.
    fn close_fd(&mut self, token: Token, fd: OwnedFd, kind: FdKind) -> bool {
        if kind.is_socket() || self.workers.are_inline() {
            self.counters.calls += 1;
            drop(fd);
            return false;
        }
        self.punt(token, FileCall::Close(fd));
        true
    }

    fn punt(&mut self, token: Token, call: FileCall) {
        self.counters.punted += 1;
        self.workers.submit(token, call);
    }

    fn start_close(&mut self, file: FileId, op: Op, tag: Tag) -> Token {
        match self.files.close(file) {
            Ok(Some((fd, kind))) => {
                let token = self.pending.insert(Pending { op, tag, waiting_on: WaitingOn::Worker });
                if !self.close_fd(token, fd, kind) {
                    let pending = self.pending.remove(token).expect("inserted above");
                    self.finish(pending.op, tag, Ok(Outcome::Nothing));
                }
                token
            }
            Ok(None) => self.complete_now(op, tag, Ok(Outcome::Nothing)),
            Err(errno) => self.complete_now(op, tag, Err(errno)),
        }
    }

    fn start_write(&mut self, op: Op, tag: Tag) -> Token {
        let Op::Write { file, pos, bufs, .. } = &op else { unreachable!("only writes") };
        self.counters.calls += 1;
        let fd = self.files.fd(*file);
        let written = fd.and_then(|fd| sys::write_at(fd, bufs, *pos, &mut self.iovecs));
        self.complete_now(op, tag, written.map(Outcome::Bytes))
    }

    fn start_call(&mut self, op: Op, tag: Tag) -> Token {
        let call = match FileCall::of(&op, &self.files, &mut self.spare_iovecs) {
            Ok(call) => call,
            Err(errno) => return self.complete_now(op, tag, Err(errno)),
        };
        if self.workers.are_inline() || !call.may_block() {
            self.counters.calls += 1;
            let result = call.run();
            self.finish_call(op, tag, result);
            return COMPLETED;
        }
        if let Some(file) = op.file() {
            self.files.hold(file);
        }
        let token = self.pending.insert(Pending { op, tag, waiting_on: WaitingOn::Worker });
        self.punt(token, call);
        token
    }

    fn finish_call(&mut self, mut op: Op, tag: Tag, result: Result<CallOutput, Errno>) {
        let result = result.map(|output| match output {
            CallOutput::Ready(outcome) => outcome,
            CallOutput::Opened(fd) => Outcome::File(self.files.insert(fd, FdKind::opened_by(&op))),
            CallOutput::Read(n) => {
                reads::window_of(&mut op).grow(n as usize);
                Outcome::Bytes(n)
            }
            CallOutput::Written(n, iovecs) => {
                self.spare_iovecs.push(iovecs);
                Outcome::Bytes(n)
            }
        });
        self.finish(op, tag, result);
    }

    fn cancel(&mut self, token: Token) -> Result<Outcome, Errno> {
        let waiting_on =
            self.pending.get(token).map(|pending| pending.waiting_on).ok_or(Errno::ENOENT)?;
        match waiting_on {
            WaitingOn::Reader(file) => {
                self.sockets[file.slot as usize].readers.retain(|reader| *reader != token);
                self.end_parked(token, Err(Errno::ECANCELED));
            }
            WaitingOn::Writer(file) => {
                self.sockets[file.slot as usize].writer = None;
                self.end_parked(token, Err(Errno::ECANCELED));
            }
            WaitingOn::Timer => {
                let Pending { op, tag, .. } = self.pending.remove(token).expect("found above");
                self.finish(op, tag, Err(Errno::ECANCELED));
                let pending = &self.pending;
                self.timers.cancelled(|token| pending.get(token).is_some());
            }
            WaitingOn::Worker => {
                if self.workers.cancel(token) {
                    self.end_call(token, Err(Errno::ECANCELED));
                }
            }
        }
        Ok(Outcome::Nothing)
    }

    /// Completes an op whose call has returned or was cancelled. Deferred closes (`release`) have
    /// no op.
    fn end_call(&mut self, token: Token, result: Result<CallOutput, Errno>) {
        let Some(Pending { op, tag, .. }) = self.pending.remove(token) else { return };
        if let Some(file) = op.file() {
            self.release(file);
        }
        self.finish_call(op, tag, result);
    }

    fn collect(&mut self) {
        while let Some((token, result)) = self.workers.collect() {
            self.end_call(token, result);
        }
        if self.timers.is_empty() {
            return;
        }
        let now = sys::now();
        while let Some(token) = self.timers.pop_due(now) {
            if let Some(Pending { op, tag, .. }) = self.pending.remove(token) {
                self.finish(op, tag, Ok(Outcome::Nothing));
            }
        }
    }

    /// Sleeps once, until `deadline` at most. Returns true if a wake-up ended the sleep.
    fn sleep(&mut self, deadline: Option<Micros>) -> Result<bool, Errno> {
        if !self.wake.may_sleep() {
            self.poll(Some(Duration::ZERO))?;
            return Ok(true);
        }
        let until = [deadline, self.timers.next()].into_iter().flatten().min();
        let timeout = until.map(|at| sys::until(at, sys::now()));
        let polled = self.poll(timeout);
        let woken = self.wake.awake();
        polled.map(|by_event| by_event || woken)
    }
}

impl super::KernelEngine for SyscallIo {}

impl Io for SyscallIo {
    fn submit(&mut self, op: Op, tag: Tag) -> Result<Token, QueueFull> {
        if self.in_flight() >= self.ops_max {
            self.counters.refused += 1;
            return Err(QueueFull { op });
        }
        self.counters.submitted += 1;
        Ok(match op {
            Op::Recv { socket, .. } => self.start_reader(socket, op, tag),
            Op::Accept { listener } => self.start_reader(listener, op, tag),
            Op::Send { socket, .. }
            | Op::SendZc { socket, .. }
            | Op::Sendfile { socket, .. }
            | Op::Splice { socket, .. } => self.start_writer(socket, op, tag),
            Op::Read { .. } | Op::ReadOnce { .. } => self.start_read(op, tag),
            Op::Write { file, how, ref bufs, .. }
                if !self.files.is_buffered_write(file, how) && !bufs.is_empty() =>
            {
                self.start_call(op, tag)
            }
            Op::Write { .. } => self.start_write(op, tag),
            Op::Shutdown { socket } => {
                self.counters.calls += 1;
                let result = self.files.fd(socket).and_then(sys::shutdown);
                self.complete_now(op, tag, result.map(|()| Outcome::Nothing))
            }
            Op::Close { file } => self.start_close(file, op, tag),
            Op::Timeout { at } => {
                let token = self.pending.insert(Pending { op, tag, waiting_on: WaitingOn::Timer });
                self.timers.add(at, token);
                token
            }
            Op::Cancel { token } => {
                let result = self.cancel(token);
                self.complete_now(op, tag, result)
            }
            _ => self.start_call(op, tag),
        })
    }

    fn reap(&mut self, wait: Wait, done: &mut Vec<Completion>) -> Result<(), Errno> {
        let deadline = wait.deadline();
        self.collect();
        loop {
            if wait == Wait::No || !self.ready.is_empty() {
                if self.parked > 0 {
                    self.poll(Some(Duration::ZERO))?;
                }
                self.collect();
                break;
            }
            let woken = self.sleep(deadline)?;
            self.collect();
            if woken || !self.ready.is_empty() || deadline.is_some_and(|at| sys::now() >= at) {
                break;
            }
        }
        done.extend(self.ready.drain(..));
        Ok(())
    }

    fn in_flight(&self) -> usize {
        self.pending.len() + self.ready.len()
    }

    fn now(&self) -> Micros {
        sys::now()
    }

    fn wall_ms(&self) -> WallMs {
        sys::wall_ms()
    }

    fn is_resident(&mut self, file: FileId, pos: u64, len: u32) -> bool {
        self.counters.calls += 1;
        self.files.fd(file).is_ok_and(|fd| self.residency.is_resident(fd, pos, u64::from(len)))
    }

    fn drop_cached_range(&mut self, file: FileId, range: std::ops::Range<u64>) -> bool {
        self.workers.drop_cached_range(&self.files, file, range)
    }

    fn read_cached(&mut self, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool {
        self.counters.calls += 1;
        residency::read(&self.files, file, pos, max, into)
    }

    fn thread_time(&self) -> Micros {
        sys::thread_time()
    }

    fn listen(&mut self, addr: SocketAddr) -> Result<(FileId, SocketAddr), Errno> {
        let (listener, bound) = sys::listen(addr, true)?;
        Ok((self.add_socket(listener, FdKind::Listener)?, bound))
    }

    fn waker(&self) -> Waker {
        self.wake.waker()
    }

    fn counters(&self) -> IoCounters {
        IoCounters { splices_without_pipe: self.pipes.misses(), ..self.counters }
    }

    fn socket_fd(&self, socket: FileId) -> Option<std::os::fd::RawFd> {
        self.files.fd(socket).ok()
    }

    fn sockets_max(&self) -> usize {
        self.ops_max.saturating_sub(OTHER_OPS_MIN) / 2
    }

    fn name(&self) -> &'static str {
        "syscall"
    }
}
