//! The io_uring engine: ops become SQEs, and CQEs become [`Completion`]s.
//!
//! The engine owns each op and all memory that its SQE points to until the last CQE. It reuses a
//! file slot only when no SQE can refer to it. `order.rs` defines the order of submission.
//!
//! Ops without an opcode run as system calls, on a worker thread if they may block. Splices, and
//! buffered writes where io_uring would punt them to an io-wq worker, run on the engine's thread.

mod busy_poll;
mod close;
mod complete;
mod direct_writes;
mod entries;
mod order;
pub(super) mod ring;
mod send;
pub mod setup;
mod sizing;
mod wait;
mod worker_calls;

use std::collections::VecDeque;
use std::fs::File;
use std::net::SocketAddr;
use std::os::fd::{AsRawFd, OwnedFd};
use std::sync::Arc;
use std::time::Duration;

use io_uring::{opcode, squeue, types};

use super::Io;
use super::buffers::Window;
use super::driver::{
    FdKind, FileTable, Inflight, PipePool, ResidencyCheck, Timers, Wake, Workers, WriteIovecs,
    residency,
};
use super::op::{
    Completion, Errno, FileId, IoCounters, Op, Outcome, QueueFull, Tag, Token, Wait, Waker,
};
use super::sys;
use crate::types::{Micros, WallMs};
use busy_poll::BusyPoll;
use direct_writes::DirectWrites;
use entries::{Iovecs, OpState, SqeFile};
use ring::{Cqe, Ring};
use send::{HEADER_BYTES_MAX, Pins};
use setup::{RingSize, SetupError, SetupFlags};
use sizing::sockets_for_ops;

/// The mechanism for buffered writes.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum WritePath {
    /// An SQE. Best where the file system has non-blocking buffered writes (XFS, btrfs).
    Ring,
    /// pwritev2(2) on the engine's thread. On ext4 and others, io_uring punts each buffered write
    /// to an io-wq worker, which is 20 to 40 times slower.
    Direct,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct UringOptions {
    /// Requested length of the submission queue. RLIMIT_MEMLOCK may shorten it.
    pub entries: u32,
    /// Size of the fixed file table. Further files use plain descriptors.
    pub fixed_files_max: u32,
    /// Limits on this ring's io-wq workers: bounded (files) and unbounded (sockets). The first
    /// also limits the threads for blocking ops without an opcode, unless it is below 8.
    pub iowq_max: [u32; 2],
    pub write_path: WritePath,
    /// Keeps work out of io-wq that would let one drive hold up another: see `worker_calls`.
    pub has_several_drives: bool,
    /// Maximum bytes pinned by zero-copy sends. Beyond it, sends copy.
    pub pinned_bytes_max: usize,
    /// Maximum number of splice pipes, two descriptors each. Beyond it, splices use sendfile(2).
    pub pipes_max: usize,
}

impl Default for UringOptions {
    fn default() -> Self {
        UringOptions {
            entries: 1024,
            fixed_files_max: 16384,
            iowq_max: [8, 4],
            write_path: WritePath::Direct,
            has_several_drives: false,
            pinned_bytes_max: 64 << 20,
            pipes_max: 8,
        }
    }
}

/// Marks the user_data of the engine's internal SQEs. Tokens never have this bit.
const INTERNAL: u64 = 1 << 63;
const WAKE: u64 = INTERNAL | 1;
const CANCEL_ALL: u64 = INTERNAL | 2;

/// The tag of deferred closes, which are never reported to the submitter.
const DETACHED_TAG: Tag = Tag(0);

/// The token of an op that completed during `submit`. It matches no op.
const COMPLETED: Token = Token(u64::MAX);

/// CQ entries reserved for the engine's internal SQEs.
const INTERNAL_ENTRIES: u32 = 8;

/// Maximum retries after a transient error (spurious ENOMEM before Linux 6.14, EAGAIN from io-wq).
const TRIES_MAX: u8 = 16;

/// Timeout of each wait for CQEs while the engine is dropped.
const DRAIN_WAIT: Duration = Duration::from_millis(100);

struct Slot {
    op: Op,
    tag: Tag,
    state: OpState,
    cancelled: bool,
    /// True if no completion is owed to the submitter: for a deferred close, or for a zero-copy
    /// send that was completed and awaits its notification.
    detached: bool,
    /// Bytes of a zero-copy send whose notification is outstanding.
    pinned: Option<usize>,
    tries: u8,
}

impl Slot {
    fn new(op: Op, tag: Tag, state: OpState) -> Slot {
        Slot { op, tag, state, cancelled: false, detached: false, pinned: None, tries: 0 }
    }
}

pub struct UringIo {
    /// Declared first so that it is dropped before any memory that the kernel references.
    ring: Ring,
    /// Runs slow calls without an opcode. Dropped before the files it uses.
    workers: Workers,
    worker_calls: usize,
    spare_iovecs: Vec<WriteIovecs>,
    has_several_drives: bool,
    files: FileTable,
    /// Per slot of `files`, whether the file is registered as a fixed file.
    fixed: Vec<bool>,
    slots: Inflight<Slot>,
    /// Slots whose op is submitted or queued for submission.
    kernel_ops: usize,
    /// Slots that are `detached`.
    detached: usize,
    ready: Vec<Completion>,
    /// Receives, which are submitted last in each event-loop iteration.
    receives: VecDeque<squeue::Entry>,
    /// Buffered writes that this thread runs at the end of the iteration.
    writes: VecDeque<Token>,
    /// True if the previous `reap` postponed its receives and fetched no CQEs; the next one must.
    receives_postponed: bool,
    /// True if the SQE of a write awaits its submission.
    has_queued_writes: bool,
    direct_writes: DirectWrites,
    busy_poll: BusyPoll,
    timers: Timers,
    wake: Arc<Wake>,
    /// Receives the eventfd's counter. Boxed for a stable address.
    wake_count: Box<[u8; 8]>,
    wake_armed: bool,
    /// SQEs that found the submission queue full. They are submitted first next time.
    deferred: VecDeque<squeue::Entry>,
    vectors: Vec<Iovecs>,
    iovecs: Vec<libc::iovec>,
    completions: Vec<Cqe>,
    counters: IoCounters,
    write_path: WritePath,
    ops_max: usize,
    pins: Pins,
    has_send_zc: bool,
    has_poll_first: bool,
    pipes: PipePool,
    residency: ResidencyCheck,
}

impl UringIo {
    /// Creates an engine that only the calling thread may use.
    pub fn new(options: UringOptions) -> Result<UringIo, SetupError> {
        UringIo::with_size(options, RingSize::of(options.entries))
    }

    fn with_size(options: UringOptions, size: RingSize) -> Result<UringIo, SetupError> {
        let ring = Ring::new(size, options.fixed_files_max, options.iowq_max)?;
        // Each op in flight has one CQE to come, except zero-copy sends, which `is_full` counts
        // twice. So the completion queue cannot overflow.
        let ops_max = (ring.cq_entries() - INTERNAL_ENTRIES) as usize;
        let codes = [opcode::SendZc::CODE, opcode::SendMsgZc::CODE];
        let has_send_zc = codes.iter().all(|code| ring.supports(*code));
        // A flag cannot be probed. IORING_RECVSEND_POLL_FIRST came with this opcode, in Linux 5.19.
        let has_poll_first = ring.supports(opcode::Socket::CODE);
        // The eventfd is blocking: io_uring would fail a read of a non-blocking one at once.
        let wake = Wake::new(false).map_err(SetupError::Failed)?;
        let mut io = UringIo {
            ring,
            workers: Workers::new(options.iowq_max[0].max(8) as usize, Arc::clone(&wake)),
            worker_calls: 0,
            spare_iovecs: Vec::new(),
            has_several_drives: options.has_several_drives,
            files: FileTable::new(),
            fixed: Vec::new(),
            slots: Inflight::new(ops_max),
            kernel_ops: 0,
            detached: 0,
            ready: Vec::with_capacity(options.entries as usize),
            receives: VecDeque::with_capacity(options.entries as usize),
            writes: VecDeque::with_capacity(options.entries as usize),
            receives_postponed: false,
            has_queued_writes: false,
            direct_writes: DirectWrites::new(options.write_path == WritePath::Direct),
            busy_poll: BusyPoll::off(),
            timers: Timers::default(),
            wake,
            wake_count: Box::new([0; 8]),
            wake_armed: false,
            deferred: VecDeque::new(),
            vectors: Vec::new(),
            iovecs: Vec::with_capacity(sys::IOV_MAX),
            completions: Vec::with_capacity(ops_max),
            counters: IoCounters::default(),
            write_path: options.write_path,
            ops_max,
            pins: Pins::new(options.pinned_bytes_max, ops_max),
            has_send_zc,
            has_poll_first,
            pipes: PipePool::new(options.pipes_max),
            residency: ResidencyCheck::new(),
        };
        io.arm_wake();
        Ok(io)
    }

    /// Enables adaptive busy polling: the thread spins briefly before it sleeps if completions
    /// arrive singly and in quick succession. This trades CPU time for a lone client's latency.
    pub fn enable_busy_poll(&mut self) {
        self.busy_poll.turn_on();
    }

    /// Keeps these files, and so their locks, until the ring's last operation has ended, even if
    /// the process is killed. Call this once, before any file is opened.
    pub fn hold_locks(&mut self, locks: &[Arc<File>]) -> Result<(), Errno> {
        assert!(self.fixed.is_empty(), "a slot for a lock may be taken");
        let fds: Vec<_> = locks.iter().map(|file| file.as_raw_fd()).collect();
        if fds.is_empty() { Ok(()) } else { self.ring.hold_files(&fds) }
    }

    /// Restricts the kernel's and the engine's worker threads to `cpus`, unless that is empty.
    pub fn confine_workers(&mut self, cpus: &[usize]) {
        if !cpus.is_empty() {
            self.ring.confine_workers(cpus);
            self.workers.confine(cpus);
        }
    }

    /// The io_uring_setup flags that the kernel accepted.
    pub fn flags(&self) -> SetupFlags {
        self.ring.flags()
    }

    /// Actual length of the submission queue.
    pub fn entries(&self) -> u32 {
        self.ring.sq_entries()
    }

    fn arm_wake(&mut self) {
        let fd = types::Fd(self.wake.fd());
        let count = self.wake_count.as_mut_ptr();
        let entry = opcode::Read::new(fd, count, 8).build().user_data(WAKE);
        self.wake_armed = true;
        // `wake_count` outlives the read, because drop waits while `wake_armed` is set.
        self.push(entry);
    }

    /// Queues an SQE after any deferred ones. Its memory must be in `slots` or `wake_count`.
    fn push(&mut self, entry: squeue::Entry) {
        if !self.deferred.is_empty() || !self.push_now(&entry) {
            self.deferred.push_back(entry);
        }
    }

    /// Pushes an SQE to the submission queue, submitting first if the queue is full.
    fn push_now(&mut self, entry: &squeue::Entry) -> bool {
        // SAFETY: an SQE's memory outlives it. An op and its state enter `slots` before the SQE is
        // pushed and leave after the last CQE (in `end`, or `unpin` for zero-copy sends). Internal
        // SQEs point to `wake_count` or to nothing. `drop` waits for all CQEs before freeing these.
        let pushed = unsafe { self.ring.push(entry) };
        if pushed {
            return true;
        }
        self.counters.enters += 1;
        // On failure, the next reap fails too and reports the error.
        let _ = self.ring.enter(0, None);
        // SAFETY: as above. This is the same entry, which was not queued.
        unsafe { self.ring.push(entry) }
    }

    fn flush_deferred(&mut self) {
        while let Some(entry) = self.deferred.pop_front() {
            if !self.push_now(&entry) {
                self.deferred.push_front(entry);
                return;
            }
        }
    }

    fn finish(&mut self, op: Op, tag: Tag, result: Result<Outcome, Errno>) {
        self.ready.push(Completion { tag, op, result });
    }

    fn complete_now(&mut self, op: Op, tag: Tag, result: Result<Outcome, Errno>) -> Token {
        self.finish(op, tag, result);
        COMPLETED
    }

    fn add_file(&mut self, fd: OwnedFd, kind: FdKind) -> FileId {
        let raw = fd.as_raw_fd();
        let id = self.files.insert(fd, kind);
        let slot = id.slot as usize;
        if self.fixed.len() <= slot {
            self.fixed.resize(slot + 1, false);
        }
        assert!(!self.fixed[slot], "slot {slot} is free and fixed");
        self.fixed[slot] = self.ring.register_file(id.slot, raw);
        id
    }

    fn target(&self, file: FileId) -> SqeFile {
        if self.fixed[file.slot as usize] {
            SqeFile::Fixed(file.slot)
        } else {
            SqeFile::Fd(self.files.held_fd(file))
        }
    }

    /// Unregisters a fixed file after `FileTable` has released its descriptor.
    fn unregister(&mut self, slot: u32) {
        if std::mem::take(&mut self.fixed[slot as usize]) {
            self.ring.unregister_file(slot);
        }
    }

    /// Linux 6.1 would poll a file that is no socket too, and then fail with EAGAIN.
    fn polls_first(&self, op: &Op) -> bool {
        self.has_poll_first
            && entries::expects_wait(op)
            && op.file().is_some_and(|file| self.files.kind(file) == Ok(FdKind::Socket))
    }

    fn start_entry(&mut self, mut op: Op, tag: Tag) -> Token {
        let file = op.file();
        if let Some(file) = file {
            let checked = self.files.fd(file).and_then(|_| op.trivial_result());
            match checked {
                Ok(None) => self.files.hold(file),
                Ok(Some(outcome)) => return self.complete_now(op, tag, Ok(outcome)),
                Err(errno) => return self.complete_now(op, tag, Err(errno)),
            }
        }
        let mut state = match entries::prepare(&op, &mut self.vectors) {
            Ok(_) if self.polls_first(&op) => OpState::PollFirst,
            Ok(state) => state,
            Err(errno) => return self.complete_now(op, tag, Err(errno)),
        };
        let entry = match file {
            Some(file) => {
                entries::on_file(&mut op, &mut state, self.target(file), self.write_flags(file))
            }
            None => entries::on_path(&op, &mut state),
        };
        self.counters.punted += u64::from(entries::is_punted(&op));
        self.insert_and_push(op, tag, state, entry)
    }

    /// Gives an op a slot, which it keeps until `end`.
    fn insert(&mut self, op: Op, tag: Tag, state: OpState) -> Token {
        let token = self.slots.insert(Slot::new(op, tag, state));
        assert!(token.0 < INTERNAL, "tokens stay below our own user_data");
        self.kernel_ops += 1;
        token
    }

    fn insert_and_push(&mut self, op: Op, tag: Tag, state: OpState, entry: squeue::Entry) -> Token {
        let mut entry = entry;
        match op {
            Op::Write { file, ref bufs, .. } => {
                self.has_queued_writes = true;
                if self.files.is_held_direct(file) && self.direct_writes.begin(bufs.len()) {
                    entry = entry.flags(squeue::Flags::ASYNC);
                }
            }
            Op::Send { .. } | Op::SendZc { .. } => self.submit_writes(),
            _ => {}
        }
        let is_receive = matches!(op, Op::Recv { .. });
        let token = self.insert(op, tag, state);
        if is_receive {
            self.postpone_receive(entry.user_data(token.0));
        } else {
            self.push(entry.user_data(token.0));
        }
        token
    }

    /// Resubmits the SQE of an op that is still in its slot.
    fn resubmit(&mut self, token: Token) {
        let slot = self.slots.get(token).expect("resubmit of an op in flight");
        let target = slot.op.file().map(|file| (self.target(file), self.write_flags(file)));
        let slot = self.slots.get_mut(token).expect("found above");
        let entry = match target {
            Some((target, flags)) => entries::on_file(&mut slot.op, &mut slot.state, target, flags),
            None => entries::on_path(&slot.op, &mut slot.state),
        };
        self.push(entry.user_data(token.0));
    }

    fn cancel(&mut self, op: Op, tag: Tag, token: Token) -> Token {
        let Some(slot) = self.slots.get_mut(token) else {
            return self.complete_now(op, tag, Err(Errno::ENOENT));
        };
        slot.cancelled = true;
        if matches!(slot.op, Op::Timeout { .. }) {
            let timer = self.slots.remove(token).expect("found above");
            let slots = &self.slots;
            self.timers.cancelled(|token| slots.get(token).is_some());
            self.finish(timer.op, timer.tag, Err(Errno::ECANCELED));
            return self.complete_now(op, tag, Ok(Outcome::Nothing));
        }
        if matches!(slot.op, Op::Close { .. }) || matches!(slot.state, OpState::OnWorker) {
            // An interrupted close would leak the descriptor, and a call is not in the ring.
            return self.complete_now(op, tag, Ok(Outcome::Nothing));
        }
        // ASYNC_CANCEL finds only SQEs that were submitted before it.
        self.queue_receives();
        let entry = opcode::AsyncCancel::new(token.0).build();
        self.insert_and_push(op, tag, OpState::None, entry)
    }

    fn expire(&mut self) {
        if self.timers.is_empty() {
            return;
        }
        let now = sys::now();
        while let Some(token) = self.timers.pop_due(now) {
            if let Some(timer) = self.slots.remove(token) {
                self.finish(timer.op, timer.tag, Ok(Outcome::Nothing));
            }
        }
    }

    fn is_full(&self) -> bool {
        let in_kernel = self.slots.len() + self.pins.sends;
        self.in_flight() >= self.ops_max || in_kernel >= self.ops_max
    }
}

impl Drop for UringIo {
    fn drop(&mut self) {
        if self.quiesce().is_err() {
            // The ring is broken and the kernel may still write to this memory, so leak it.
            let slots = std::mem::replace(&mut self.slots, Inflight::new(1));
            std::mem::forget(slots);
            Box::leak(std::mem::take(&mut self.wake_count));
        }
        self.ring.unregister_files();
    }
}

impl super::KernelEngine for UringIo {}

impl Io for UringIo {
    fn submit(&mut self, op: Op, tag: Tag) -> Result<Token, QueueFull> {
        if self.is_full() {
            self.counters.refused += 1;
            return Err(QueueFull { op });
        }
        self.counters.submitted += 1;
        Ok(match op {
            Op::Send { more: true, ref bufs, .. } if bufs.len() <= HEADER_BYTES_MAX => {
                self.start_header(op, tag)
            }
            Op::SendZc { .. } => self.start_send_zc(op, tag),
            Op::Sendfile { .. } | Op::Splice { .. } => self.start_file_send(op, tag),
            Op::Write { file, how, .. } if self.writes_directly(file, how) => {
                self.postpone_write(file, op, tag)
            }
            Op::Shutdown { socket } => {
                self.counters.calls += 1;
                let result = self.files.fd(socket).and_then(sys::shutdown);
                self.complete_now(op, tag, result.map(|()| Outcome::Nothing))
            }
            Op::Close { file } => self.start_close(file, op, tag),
            Op::ReadOnce { file, .. } => self.start_read_once(file, op, tag),
            Op::Timeout { at } => {
                let token = self.slots.insert(Slot::new(op, tag, OpState::None));
                self.timers.add(at, token);
                token
            }
            Op::Cancel { token } => self.cancel(op, tag, token),
            _ => match entries::opcode_of(&op) {
                Some(code) if self.ring.supports(code) && !self.avoids_ring(&op) => {
                    self.start_entry(op, tag)
                }
                _ => self.start_call(op, tag),
            },
        })
    }

    fn do_postponed(&mut self) -> Result<(), Errno> {
        // A direct write may wait for the file system, which must not pass for idle time.
        if self.direct_writes.take_queued() || !self.writes.is_empty() {
            self.submit_without_receiving()?;
            self.do_writes();
        }
        Ok(())
    }

    fn reap(&mut self, wait: Wait, done: &mut Vec<Completion>) -> Result<(), Errno> {
        self.do_postponed()?;
        let deadline = wait.deadline();
        self.expire();
        loop {
            if wait == Wait::No || !self.ready.is_empty() {
                self.submit_soon()?;
                self.drain();
                self.expire();
                break;
            }
            let woken = self.sleep(deadline)?;
            self.drain();
            self.expire();
            if woken || !self.ready.is_empty() || deadline.is_some_and(|at| sys::now() >= at) {
                break;
            }
        }
        if done.is_empty() {
            std::mem::swap(done, &mut self.ready);
        } else {
            done.append(&mut self.ready);
        }
        Ok(())
    }

    fn in_flight(&self) -> usize {
        self.slots.len() - self.detached + self.ready.len()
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
        // The listener is blocking: kernels before 6.10 return EAGAIN for a non-blocking one.
        let (listener, bound) = sys::listen(addr, false)?;
        Ok((self.add_file(listener, FdKind::Listener), bound))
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
        sockets_for_ops(self.ops_max)
    }

    fn name(&self) -> &'static str {
        "uring"
    }
}
