//! Schedules the flushes of one drive's logs: one fdatasync(2) each, or one syncfs(2) for all.
//!
//! Only a few are in flight at once. The kernel's workers run them in order, so a small producer's
//! flush would otherwise wait behind all others.
//!
//! ```text
//! few flushes         -> fdatasync each
//! many                -> fdatasync each, and measure the time per flush
//! many, and measured  -> drain those in flight, then one syncfs for all that are queued
//! syncfs was slower   -> fdatasync each, with exponential backoff before the next syncfs
//! bandwidth-limited   -> the drive's `SharedSync`, without a measurement
//! ```
//!
//! The flushes of the policies `each` and `dsync` are never a part of a syncfs.
//!
//! A successful syncfs(2) does not always prove that every log is durable. Linux reports a
//! write-back error once to each open file (`errseq_t`; for a whole file system since 5.8), and
//! never to a file that is opened after another one had the report. So two rules hold:
//!
//! - Every syncfs uses one file that this shard opened before its logs and uses for nothing else,
//!   so that file is told of every error since then.
//! - After a failed syncfs, any file may have lost bytes, even one without a pending flush, and a
//!   later syncfs would not report it. So each log file needs one fdatasync(2), which reports that
//!   file's errors, before a syncfs counts for it again.

use std::collections::VecDeque;

use super::flush_queue::{Client, FlushQueue, LogOp};
use super::shared_commit::{SharedCommit, file_of};
use crate::io::{Errno, FileId, Io, Op};
use crate::metrics::MetricsRecorder;
use crate::shard::event_loop::EventLoop;
use crate::shard::event_loop::label::Label;
use crate::types::Micros;

/// From this many concurrent flushes on, a syncfs may pay off: all kernel workers are busy, and
/// each commit of the file system's journal serves fewer of them.
const SYNCFS_FLUSHES_MIN: usize = 64;
/// The number of flushes over which their mean time is measured.
const SAMPLE_FLUSHES: u32 = 64;
/// Most fdatasync calls in flight. Each takes one of the kernel's workers.
const FDATASYNCS_MAX: usize = 12;
/// The same while the drive's bandwidth is the limit. Concurrent calls share their cache flushes.
const SHARED_FDATASYNCS_MAX: usize = 48;
/// Most other operations of logs in flight, if the shard has several drives. On an overloaded drive
/// any of them may take a worker.
const OTHER_OPS_MAX: usize = 64;
/// The workers of each drive that flushes leave to its journal and to fetches.
const SPARE_WORKERS: usize = 4;
/// Most fdatasync calls beside a syncfs, for clients with few flushes. More would slow it down.
const BESIDE_SYNCFS: usize = 4;
/// After this many syncfs calls, the time of an fdatasync is measured again.
const REMEASURE_EVERY: u32 = 1024;
/// The cap on saved time that may offset later losses.
const GAIN_US_MAX: i64 = 50_000;
/// The first and the longest backoff after a syncfs that was slower than separate flushes.
const SYNCFS_BACKOFF: [Micros; 2] = [Micros(50_000), Micros(10_000_000)];

/// The number of workers with which no drive of a shard can take those of another. They start when
/// they are needed.
pub fn workers_for_drives(drives: usize) -> usize {
    let of_one = SHARED_FDATASYNCS_MAX + SPARE_WORKERS;
    if drives > 1 { drives * (of_one + OTHER_OPS_MAX) } else { of_one }
}

/// The operations of logs other than flushes. They keep their order.
#[derive(Debug, Default)]
struct OtherOps {
    in_flight: usize,
    queued: VecDeque<LogOp>,
}

/// The way in which many logs are flushed at once while their drive's bandwidth is the limit.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum SharedSync {
    /// See `shared_commit`. On ext4, a syncfs would write the blocks of its journal a second time.
    #[default]
    Fdatasyncs,
    Syncfs,
}

/// The method for the flushes that are queued now.
enum Method {
    Fdatasync,
    Syncfs,
    /// Only the flushes of clients with few of them are submitted.
    Wait,
}

#[derive(Debug, Default)]
pub(super) struct Flushes {
    drive: u16,
    /// The file for syncfs(2). Without one, only fdatasync(2) is used.
    syncfs_file: Option<FileId>,
    /// A simulation's replacement for [`SYNCFS_FLUSHES_MIN`].
    lowered_min: Option<usize>,
    queued: FlushQueue,
    /// `None` if the drive has all workers to itself.
    others: Option<OtherOps>,
    /// The flushes that the syncfs in flight covers, and the time of its submission.
    in_syncfs: Vec<LogOp>,
    syncfs_since: Micros,
    shared_commit: SharedCommit,
    suspects: Suspects,
    /// The number of fdatasync calls in flight.
    in_flight: usize,
    /// The start of the current measurement, and the flushes completed since.
    busy: Option<(Micros, u32)>,
    /// The measured time per flush; 0 while unknown.
    each_ns: u64,
    /// No syncfs is used before this time. `backoff` is the length of the next such pause.
    no_syncfs_until: Micros,
    backoff: Micros,
    /// The number of syncfs calls that paid off.
    won: u32,
    /// The time saved by all syncfs calls. It is cumulative because one call may pay for the writes
    /// of logs that only the next one covers.
    gained_us: i64,
}

/// The files that may have lost bytes in a failed syncfs(2): all without an fdatasync since.
#[derive(Debug, Default)]
struct Suspects {
    has_failed: bool,
    /// By slot, the generation of the file that has had an fdatasync since the last failure.
    cleared: Vec<Option<u32>>,
}

impl Suspects {
    fn syncfs_failed(&mut self) {
        self.has_failed = true;
        self.cleared.clear();
    }

    fn has(&self, file: FileId) -> bool {
        let cleared = self.cleared.get(file.slot as usize).copied().flatten();
        self.has_failed && cleared != Some(file.generation)
    }

    /// Records that the file's fdatasync is submitted. If that fails, its log is poisoned.
    fn clear(&mut self, file: FileId) {
        if !self.has_failed {
            return;
        }
        let slot = file.slot as usize;
        if self.cleared.len() <= slot {
            self.cleared.resize(slot + 1, None);
        }
        self.cleared[slot] = Some(file.generation);
    }
}

impl Flushes {
    /// The flushes of one of a shard's `drives`.
    pub fn new(drive: u16, drives: usize, syncfs_file: Option<FileId>) -> Flushes {
        let others = (drives > 1).then(OtherOps::default);
        Flushes { drive, syncfs_file, others, ..Flushes::default() }
    }

    /// Call this for a log that is on another file system. The file stays open, unused.
    pub fn forbid_syncfs(&mut self) {
        self.syncfs_file = None;
    }

    #[cfg(feature = "unstable-internals")]
    pub fn lower_syncfs_min(&mut self, flushes: usize) {
        self.lowered_min = Some(flushes);
    }

    fn syncfs_min(&self) -> usize {
        self.lowered_min.unwrap_or(SYNCFS_FLUSHES_MIN)
    }

    /// A lowered minimum lowers this too, or no flush would ever wait for the next syncfs.
    fn beside_syncfs(&self) -> usize {
        BESIDE_SYNCFS.min(self.syncfs_min() - 1)
    }

    /// Counts a completed fdatasync.
    fn ended(&mut self, now: Micros) {
        self.in_flight -= 1;
        let (wanted, syncfs_min) = (self.wanted(), self.syncfs_min());
        let Some((since, count)) = &mut self.busy else { return };
        *count += 1;
        if wanted < syncfs_min / 2 {
            self.busy = None;
        } else if *count == SAMPLE_FLUSHES.min(syncfs_min as u32) {
            self.each_ns = (now.since(*since).0 * 1000 / u64::from(*count)).max(1);
            self.busy = Some((now, 0));
        }
    }

    /// The number of flushes that are in flight as an fdatasync, or queued and may share a syncfs.
    fn wanted(&self) -> usize {
        self.in_flight + self.queued.shareable()
    }

    fn method(&self, shared: Option<SharedSync>, now: Micros) -> Method {
        let many = self.wanted() >= self.syncfs_min()
            && self.queued.shareable() > 0
            && self.syncfs_file.is_some();
        if !self.in_syncfs.is_empty() {
            return Method::Wait;
        }
        let may_share = self.queued.shareable() > 1 && self.syncfs_file.is_some();
        if shared == Some(SharedSync::Syncfs) && may_share {
            Method::Syncfs
        } else if shared.is_some() || !many || self.each_ns == 0 || now < self.no_syncfs_until {
            Method::Fdatasync
        } else if self.in_flight > self.beside_syncfs() {
            Method::Wait
        } else {
            Method::Syncfs
        }
    }

    /// Decides whether the last syncfs, which covered `count` flushes, paid off.
    fn compare_with_single_flushes(&mut self, count: usize, now: Micros) {
        let took = now.since(self.syncfs_since);
        self.gained_us += (self.each_ns * count as u64 / 1000) as i64 - took.0 as i64;
        self.gained_us = self.gained_us.min(GAIN_US_MAX);
        if self.gained_us < 0 {
            return self.back_off(now);
        }
        let [first, _] = SYNCFS_BACKOFF;
        self.backoff = first;
        self.won += 1;
        if self.won.is_multiple_of(REMEASURE_EVERY) {
            self.no_syncfs_until = now.plus(first);
        }
    }

    fn back_off(&mut self, now: Micros) {
        let [first, most] = SYNCFS_BACKOFF;
        self.gained_us = 0;
        self.no_syncfs_until = now.plus(self.backoff);
        self.backoff = Micros(2 * self.backoff.0).clamp(first, most);
    }

    /// Submits an operation of a log. A flush is queued for `client` until all logs are planned.
    pub fn submit<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        op: LogOp,
        client: impl FnOnce() -> Client,
    ) {
        match op.op {
            Op::Fdatasync { file } if self.suspects.has(file) => self.submit_fdatasync(events, op),
            Op::Fdatasync { .. } => self.queued.push(client(), op),
            _ => match &mut self.others {
                Some(others) if others.in_flight >= OTHER_OPS_MAX || !others.queued.is_empty() => {
                    others.queued.push_back(op)
                }
                others => {
                    others.iter_mut().for_each(|others| others.in_flight += 1);
                    op.submit(events);
                }
            },
        }
    }

    pub fn count_ended(&mut self, op: &Op, now: Micros) {
        if let Op::Fdatasync { file } = *op {
            self.shared_commit.flush_ended(file);
            self.ended(now);
        } else if let Some(others) = &mut self.others {
            others.in_flight -= 1;
        }
    }

    /// Submits queued flushes, up to the limit in flight. `shared` is set while the drive's
    /// bandwidth is the limit.
    pub fn submit_queued<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        shared: Option<SharedSync>,
        metrics: &mut MetricsRecorder,
    ) {
        while let Some(others) = self.others.as_mut().filter(|it| it.in_flight < OTHER_OPS_MAX)
            && let Some(op) = others.queued.pop_front()
        {
            others.in_flight += 1;
            op.submit(events);
        }
        let has_many = self.queued.shareable() > 1 && self.shared_commit.is_idle();
        if shared == Some(SharedSync::Fdatasyncs) && has_many {
            self.shared_commit.begin(&mut self.queued);
        }
        if !self.shared_commit.is_idle() {
            self.submit_shared_commit(events);
        }
        if self.queued.is_empty() {
            return;
        }
        if self.wanted() >= self.syncfs_min() && self.busy.is_none() {
            self.busy = Some((events.now(), 0));
        }
        let (method, at_once) = match self.method(shared, events.now()) {
            Method::Syncfs => {
                self.submit_syncfs(events, metrics);
                // One syncfs after the other must not starve the flushes that are left.
                (Method::Wait, BESIDE_SYNCFS)
            }
            Method::Wait => (Method::Wait, self.beside_syncfs()),
            Method::Fdatasync => (Method::Fdatasync, FDATASYNCS_MAX),
        };
        while self.in_flight < at_once {
            let next = match method {
                Method::Wait => self.queued.pop_of_few(BESIDE_SYNCFS),
                _ => self.queued.pop(),
            };
            let Some(flush) = next else { break };
            self.submit_fdatasync(events, flush);
        }
    }

    fn submit_shared_commit<I: Io>(&mut self, events: &mut EventLoop<I>) {
        let at_once = SHARED_FDATASYNCS_MAX - FDATASYNCS_MAX;
        while let Some(op) = self.shared_commit.next_write_back(at_once) {
            events.submit(op, Label::WriteBack(self.drive));
        }
        while self.in_flight < SHARED_FDATASYNCS_MAX
            && let Some(flush) = self.shared_commit.next_flush()
        {
            self.submit_fdatasync(events, flush);
        }
    }

    pub fn lead_with(&mut self, file: FileId) {
        self.shared_commit.lead_with(file);
    }

    pub fn write_back_started(&mut self) {
        self.shared_commit.write_back_started();
    }

    fn submit_fdatasync<I: Io>(&mut self, events: &mut EventLoop<I>, flush: LogOp) {
        self.suspects.clear(file_of(&flush));
        self.in_flight += 1;
        flush.submit(events);
    }

    fn submit_syncfs<I: Io>(&mut self, events: &mut EventLoop<I>, metrics: &mut MetricsRecorder) {
        let file = self.syncfs_file.expect("flushes are gathered only where there is one");
        self.queued.take_shareable(&mut self.in_syncfs);
        self.syncfs_since = events.now();
        metrics.count(|sum| sum.flushes_together += self.in_syncfs.len() as u64);
        events.submit(Op::SyncFs { file }, Label::SyncFs(self.drive));
    }

    /// Handles the completion of a syncfs, and passes on the flushes that it has completed.
    pub fn synced<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        error: Option<Errno>,
        deliver: impl FnMut(LogOp),
    ) {
        if let Some(errno) = error {
            tracing::warn!("syncfs failed: {errno}; falling back to one fdatasync per log");
            self.back_off(events.now());
            self.suspects.syncfs_failed();
            let mut failed = std::mem::take(&mut self.in_syncfs);
            failed.extend(std::iter::from_fn(|| self.queued.pop()));
            failed.into_iter().for_each(|flush| self.submit_fdatasync(events, flush));
        } else {
            self.compare_with_single_flushes(self.in_syncfs.len(), events.now());
        }
        if !self.queued.is_empty() {
            events.stay_awake();
        }
        self.in_syncfs.drain(..).for_each(deliver);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_failed_syncfs_each_file_is_suspect_until_its_own_flush() {
        let file = |slot, generation| FileId { slot, generation };
        let mut suspects = Suspects::default();
        suspects.clear(file(1, 0));
        assert!(!suspects.has(file(7, 0)), "nothing has failed");
        for _ in 0..2 {
            suspects.syncfs_failed();
            assert!(suspects.has(file(7, 0)) && suspects.has(file(1, 0)));
            suspects.clear(file(7, 0));
            assert!(!suspects.has(file(7, 0)) && suspects.has(file(1, 0)));
            assert!(suspects.has(file(7, 1)), "another file in the same slot");
        }
    }
}
