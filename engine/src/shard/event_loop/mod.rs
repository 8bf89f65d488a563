//! A shard's I/O engine and clock: submits labelled operations and reaps their completions.
//!
//! The clock is read once per event-loop iteration. The shard sleeps in the kernel between
//! iterations, unless a part has called [`EventLoop::stay_awake`].

pub(super) mod ids;
pub(super) mod label;
pub(super) mod stalls;

mod disk_requests;

use std::collections::VecDeque;

use crate::io::blocking::BlockingFs;
use crate::io::buffers::{Pool, Window};
use crate::io::{Completion, Errno, FileId, Io, Op, Tag, Wait, WriteHow, tcp_info};
use crate::metrics::counters::Counters;
use crate::types::{Micros, WallMs};
use disk_requests::DiskRequests;
use label::Label;
use stalls::{Activity, StallDetector};

/// After an iteration of this length, the kernel is asked how long each request has waited.
const LONG_ITERATION: Micros = Micros(10_000);

/// The two parts of the time from the start of one iteration to that of the next.
#[derive(Copy, Clone)]
pub(super) struct IterationTimes {
    pub busy: Micros,
    pub idle: Micros,
}

/// The syncs that were submitted, by system call. Those of [`EventLoop::run_blocking`] are missing.
#[derive(Default)]
struct SubmittedSyncs {
    fdatasync: u64,
    rwf_dsync: u64,
    syncfs: u64,
    fsync: u64,
}

pub(super) struct EventLoop<I: Io> {
    io: I,
    /// Operations that did not fit the submission queue, in order.
    backlog: VecDeque<(Op, Tag)>,
    /// Completions that are reaped and not yet dispatched. The allocation is reused.
    done: Vec<Completion>,
    now: Micros,
    wall: WallMs,
    has_work: bool,
    /// A buffer allocation failed in this iteration.
    pool_exhausted: bool,
    syncs: SubmittedSyncs,
    /// `None` until the first roll call of a lease.
    disk_requests: Option<DiskRequests>,
    stalls: StallDetector,
    /// The start and the end of the last run of long iterations.
    last_stall: Option<(Micros, Micros)>,
}

impl<I: Io> EventLoop<I> {
    pub fn new(io: I) -> EventLoop<I> {
        EventLoop {
            now: io.now(),
            wall: io.wall_ms(),
            io,
            backlog: VecDeque::new(),
            done: Vec::new(),
            has_work: false,
            pool_exhausted: false,
            syncs: SubmittedSyncs::default(),
            disk_requests: None,
            stalls: StallDetector::default(),
            last_stall: None,
        }
    }

    /// The monotonic time at which this iteration began.
    #[inline]
    pub fn now(&self) -> Micros {
        self.now
    }

    /// The wall-clock time at which this iteration began.
    #[inline]
    pub fn wall(&self) -> WallMs {
        self.wall
    }

    /// The engine, for queries. Operations go through [`EventLoop::submit`].
    pub fn io(&self) -> &I {
        &self.io
    }

    /// Submits an operation, or keeps it for the next iteration if the submission queue is full.
    pub fn submit(&mut self, op: Op, label: Label) {
        match op {
            Op::Fdatasync { .. } => self.syncs.fdatasync += 1,
            Op::Write { how: WriteHow::Durable, .. } => self.syncs.rwf_dsync += 1,
            Op::SyncFs { .. } => self.syncs.syncfs += 1,
            Op::SyncDir { .. } => self.syncs.fsync += 1,
            _ => {}
        }
        let tag = label.to_tag();
        let tag = self.disk_requests.as_mut().map_or(tag, |it| it.on_submit(&op, tag));
        if !self.backlog.is_empty() {
            self.backlog.push_back((op, tag));
            return;
        }
        if let Err(refused) = self.io.submit(op, tag) {
            self.backlog.push_back((refused.op, tag));
        }
    }

    /// Fills in the counters of syncs, and those of the engine.
    pub fn report(&self, counters: &mut Counters) {
        counters.syncs_fdatasync = self.syncs.fdatasync;
        counters.syncs_rwf_dsync = self.syncs.rwf_dsync;
        counters.syncs_syncfs = self.syncs.syncfs;
        counters.syncs_fsync = self.syncs.fsync;
        counters.sleeps = self.io.sleeps();
        let io = self.io.counters();
        counters.io_submitted = io.submitted;
        counters.io_enters = io.enters;
        counters.io_calls = io.calls;
        counters.io_punted = io.punted;
        counters.io_by_reference = io.by_reference;
        counters.io_splices_without_pipe = io.splices_without_pipe;
        counters.io_cq_overflows = io.cq_overflows;
        counters.io_refused = io.refused;
    }

    fn submit_backlog(&mut self) {
        while let Some((op, tag)) = self.backlog.pop_front() {
            if let Err(refused) = self.io.submit(op, tag) {
                self.backlog.push_front((refused.op, tag));
                break;
            }
        }
    }

    /// Begins an iteration: submits what is queued, waits for a completion or the end of `wait`,
    /// and reads the clock. Returns the times of the last iteration.
    pub fn reap(&mut self, wait: Wait) -> Result<IterationTimes, Errno> {
        self.submit_backlog();
        self.io.do_postponed()?;
        self.has_work = false;
        // A busy iteration reads the clock once; one that sleeps can afford a second read.
        let asleep_since = (!matches!(wait, Wait::No)).then(|| self.io.now());
        self.io.reap(wait, &mut self.done)?;
        if let Some(requests) = &mut self.disk_requests {
            self.done.iter_mut().for_each(|done| requests.on_completion(done));
        }
        let began = std::mem::replace(&mut self.now, self.io.now());
        self.wall = self.io.wall_ms();
        let ended = asleep_since.unwrap_or(self.now);
        let busy = ended.since(began);
        if busy >= LONG_ITERATION {
            let earlier = self.last_stall.filter(|(_, end)| began.since(*end) < LONG_ITERATION);
            self.last_stall = Some((earlier.map_or(began, |(start, _)| start), ended));
        }
        Ok(IterationTimes { busy, idle: self.now.since(ended) })
    }

    /// The time at which the bytes of a receive that has just completed reached their socket.
    #[inline]
    pub fn arrival(&self, socket: FileId) -> Micros {
        match self.last_stall {
            Some((start, end)) if self.now.since(end) < LONG_ITERATION => {
                let silence = self.io.socket_fd(socket).and_then(tcp_info::silence);
                silence.map_or(self.now, |silence| self.now.since(silence.received).max(start))
            }
            _ => self.now,
        }
    }

    /// Times a step that has just ended, for the stall detector.
    #[inline(never)]
    pub fn end_step(&mut self, activity: Activity) {
        self.stalls.end_step(activity, self.now, self.io.now());
    }

    /// Returns true if the disk has completed all that was submitted before this roll call.
    pub fn has_disk_answered(&mut self, roll_call: u64) -> bool {
        self.disk_requests.get_or_insert_default().are_done_before(roll_call)
    }

    pub fn stalls(&mut self) -> &mut StallDetector {
        &mut self.stalls
    }

    pub fn has_completions(&self) -> bool {
        !self.done.is_empty()
    }

    /// Takes the reaped completions. Return the vector with [`EventLoop::reuse`].
    pub fn take_done(&mut self) -> Vec<Completion> {
        std::mem::take(&mut self.done)
    }

    pub fn reuse(&mut self, done: Vec<Completion>) {
        assert!(done.is_empty() && self.done.is_empty(), "a completion would be lost");
        self.done = done;
    }

    /// Keeps the next iteration from sleeping, for work that no completion will trigger.
    pub fn stay_awake(&mut self) {
        self.has_work = true;
    }

    pub fn has_work(&self) -> bool {
        self.has_work
    }

    pub fn note_pool_exhausted(&mut self) {
        self.pool_exhausted = true;
    }

    /// Returns true if a buffer allocation has failed since the last call.
    pub fn take_pool_exhausted(&mut self) -> bool {
        std::mem::take(&mut self.pool_exhausted)
    }

    pub fn has_no_backlog(&self) -> bool {
        self.backlog.is_empty()
    }

    /// Returns true while operations are in flight.
    pub fn is_busy(&self) -> bool {
        self.io.in_flight() > 0
    }

    /// Returns true if the whole range is in the page cache. Never blocks.
    pub fn is_resident(&mut self, file: FileId, pos: u64, len: u32) -> bool {
        self.io.is_resident(file, pos, len)
    }

    /// Returns true if an open file has lost its last name. Never blocks.
    pub fn is_unlinked(&self, file: FileId) -> bool {
        self.io.is_unlinked(file)
    }

    /// Has the range dropped from the page cache soon, or returns false. Never blocks.
    pub fn drop_cached_range(&mut self, file: FileId, range: std::ops::Range<u64>) -> bool {
        self.io.drop_cached_range(file, range)
    }

    /// Reads the range synchronously if all of it is in the page cache; else reads nothing.
    pub fn read_cached(&mut self, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool {
        self.io.read_cached(file, pos, max, into)
    }

    /// Runs blocking file work, such as opening a log. The next iteration does not sleep: the wait
    /// may have reaped other completions, or consumed the wake-up of a message.
    pub fn run_blocking<R>(
        &mut self,
        pool: &Pool,
        work: impl FnOnce(&mut BlockingFs<'_, I>) -> R,
    ) -> R {
        let mut blocking = BlockingFs::new(&mut self.io, pool.clone());
        let result = work(&mut blocking);
        let of_others = std::mem::take(&mut blocking.foreign);
        self.done.extend(of_others);
        self.has_work = true;
        result
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;
    use crate::io::Outcome;
    use crate::io::syscall::{SyscallIo, SyscallOptions};

    #[test]
    fn a_request_that_came_during_a_stall_counts_from_its_arrival() {
        let mut io = SyscallIo::new(SyscallOptions::inline()).unwrap();
        let (listener, address) = io.listen(([127, 0, 0, 1], 0).into()).unwrap();
        let mut client = std::net::TcpStream::connect(address).unwrap();
        let accepted = BlockingFs::new(&mut io, Pool::new(1 << 20)).run(Op::Accept { listener });
        let Ok((Outcome::Accepted { socket, .. }, _)) = accepted else { panic!("{accepted:?}") };
        let mut events = EventLoop::new(io);
        client.write_all(b"request").unwrap();
        std::thread::sleep(std::time::Duration::from_millis(200));
        events.reap(Wait::No).unwrap();
        assert!(events.now().since(events.arrival(socket)) >= Micros(100_000));
    }
}
