//! [`Partition`] owns the parts of one log and calls them in order.
//!
//! [`Partition::plan`] collects each part's next operations, [`Partition::on_done`] routes each
//! completion to the part that issued it, and `Partition::advance_watermarks` advances the
//! watermarks and releases acks. The parts make the decisions.

mod accessors;
mod append;
mod checked;
mod close;
mod compacted;
mod inspected;
mod journaled;
mod requests;
mod rollback;
mod tiered;
mod transactions;

pub use accessors::LogCounters;
pub use append::Staged;
pub(crate) use checked::{CheckNeed, LoadCheck};
pub use compacted::ClosedSegments;
pub(crate) use journaled::RouteCounts;
pub use tiered::{CopiedEnd, SegmentPrefix, TAKEOVER_EPOCHS};
pub use tiered::{CopyState, LocalSegment};

use std::path::PathBuf;

use super::acks::{Acks, LogAck};
use super::config::LogConfig;
use super::context::{CloseState, Context, Wakeup};
use super::durable::Durable;
use super::files::Files;
use super::health::Health;
use super::journal_tail::{JournalMode, JournalTail};
use super::lookup::Lookup;
use super::op_sink::{LocalTag, OpSink, Task};
use super::prealloc::Preallocation;
use super::producers::Producers;
use super::remote::RemoteTier;
use super::retention::Retention;
use super::seal::{Reindexer, Sealer};
use super::segments::Segments;
use super::swap_gate::SwapGate;
use super::write::{WriteConditions, Writer};
use crate::format::checkpoint::EpochCache;
use crate::format::remote::Manifest;
use crate::io::buffers::Pool;
use crate::io::{Errno, Op, Outcome, WriteHow};
use crate::policy::FlushPolicy;
use crate::policy::prealloc::{Prealloc, PreallocLoad};
use crate::policy::route::Route;
use crate::types::{Micros, Offset};

/// State shared by the parts of a log: directory, config, buffer pool, wake-up time.
struct Common {
    dir: PathBuf,
    config: LogConfig,
    pool: Pool,
    closing: CloseState,
    wake: Wakeup,
}

impl Common {
    fn context<'a>(
        &'a mut self,
        now: Micros,
        policy: FlushPolicy,
        prealloc: Prealloc,
        is_idle: bool,
        out: &'a mut OpSink,
    ) -> Context<'a> {
        let Common { dir, config, pool, closing, wake } = self;
        Context { now, dir, config, policy, prealloc, closing: *closing, is_idle, pool, out, wake }
    }
}

/// A partition's log. The fields are in the order in which an append passes the parts.
pub struct Partition {
    common: Common,
    leader_epoch: i32,
    /// The base offset of the segment that was active when the log was opened.
    active_at_open: Offset,
    /// The recovery point never falls below this offset, which an earlier run has checkpointed.
    recovery_point_min: Offset,
    segments: Segments,
    producers: Producers,
    /// The drive has no time for zero-fill.
    is_bandwidth_limited: bool,
    /// `None` unless `small_route` waits for a commit of the shard.
    journal: Option<JournalMode>,
    small_route: Route,
    tail: JournalTail,
    write: Writer,
    durable: Durable,
    acks: Acks,
    files: Files,
    prealloc: Preallocation,
    seal: Sealer,
    reindexer: Reindexer,
    retention: Retention,
    remote: RemoteTier,
    lookup: Lookup,
    health: Health,
    /// The counters of appends. The parts keep all others.
    counters: LogCounters,
    routes: RouteCounts,
    /// The number of operations in flight.
    in_flight: usize,
    swap_gate: SwapGate,
}

/// The result of recovery, from which [`Partition::recovered`] builds a partition.
pub(super) struct Recovered {
    pub dir: PathBuf,
    pub config: LogConfig,
    pub segments: Segments,
    pub log_start: Offset,
    /// The checkpointed recovery point.
    pub recovery_point: Option<Offset>,
    pub leader_epoch: i32,
    pub epochs: EpochCache,
    pub manifest: Option<Manifest>,
    pub read_only: bool,
    pub producers: Producers,
    /// The offset of the newest producer snapshot on disk.
    pub snapshot: Offset,
    /// The CRC of the file with the `.txnindex` checksums. `None` if the log has no transactions.
    pub checksums_crc: Option<u32>,
}

impl Partition {
    /// Builds a partition from a recovered log, all of whose records are durable.
    pub(super) fn recovered(found: Recovered, pool: Pool) -> Partition {
        let Recovered { dir, config, mut segments, log_start, epochs, producers, .. } = found;
        segments.draw_jitter(&dir, &config);
        let active = segments.active();
        let end = active.point(active.progress().written());
        assert!(log_start <= end.end, "log start {log_start} past its end {}", end.end);
        // A log that ends before its recovery point has lost records, and will reuse their offsets.
        let point = found.recovery_point.filter(|point| *point <= end.end);
        let mut partition = Partition {
            recovery_point_min: point.min(Offset::new(end.end.get() - 1)).unwrap_or(Offset::ZERO),
            leader_epoch: found.leader_epoch,
            active_at_open: active.base(),
            is_bandwidth_limited: false,
            journal: None,
            small_route: Route::InPlace,
            tail: JournalTail::new(end.end),
            write: if config.direct { Writer::direct() } else { Writer::buffered() },
            durable: Durable::new(end),
            acks: Acks::new(end),
            files: Files::new(&segments),
            prealloc: Preallocation::default(),
            seal: Sealer::new(found.snapshot, found.checksums_crc),
            reindexer: Reindexer::default(),
            retention: Retention::new(log_start, epochs, found.read_only),
            remote: RemoteTier::recovered(found.manifest, log_start, segments.first_base()),
            lookup: Lookup::new(&segments, config.tail_batches_max),
            health: Health::new(found.read_only),
            counters: LogCounters::default(),
            routes: RouteCounts::default(),
            in_flight: 0,
            swap_gate: SwapGate::default(),
            segments,
            producers,
            common: Common { dir, config, pool, closing: CloseState::Open, wake: Wakeup::new() },
        };
        partition.drop_remote_if_disabled();
        partition
    }

    /// Pushes the operations that are due to `out`. Call this once per event-loop iteration while
    /// [`Partition::has_work`], and at [`Partition::next_deadline`].
    pub fn plan(&mut self, now: Micros, out: &mut OpSink) {
        let before = out.len();
        self.common.wake.reset();
        self.poison_on_early_eof(now);
        if self.health.is_writable() && self.health.is_draining() && self.has_drained() {
            self.roll_back(now);
        }
        self.plan_tail();
        let (policy, is_idle) = (self.policy(), self.write.is_idle() && !self.tail.has_deferred());
        let method = self.prealloc_method(policy);
        let cx = &mut self.common.context(now, policy, method, is_idle, out);
        let Partition { segments, producers, write, durable, acks, .. } = self;
        let Partition { files, prealloc, retention, remote, health, .. } = self;
        files.close_retired(cx);
        if health.is_writable() {
            health.plan(cx);
            prealloc.plan_next_file(segments, files, health.is_open(), cx);
        }
        // Retention also runs on a read-only log, because it may free the missing space.
        let may_change_closed = self.swap_gate.is_idle();
        if !health.is_poisoned() && may_change_closed {
            let mut decision = retention.decide(segments, remote, durable.high(), cx);
            if let Some(decision) = &mut decision
                && self.lookup.suspects().any_from(Offset::default())
            {
                decision.evict_nothing();
            }
            if let Some(wall) = decision.and_then(|decision| decision.roll_time(segments))
                && health.check_accepts_appends().is_ok()
            {
                let (end, snapshot) = (durable.staged(), producers.snapshot());
                segments.roll(end, snapshot, cx.dir, cx.config, wall);
                cx.wake.soon();
            }
            retention.plan(segments, files, remote, decision, durable.high(), cx);
            producers.transactions_mut().note_log_start(retention.start());
        }
        if health.is_writable() {
            self.lookup.plan(segments, cx);
        }
        if health.is_writable() && health.allows_io() {
            files.plan(segments, prealloc, cx);
            let state = WriteConditions {
                has_unflushed: durable.has_unflushed(),
                is_gathered: !durable.awaits_flush_in_place(),
                spares_tail: durable.spares_last_page(),
                has_readers: self.lookup.has_readers(),
            };
            if let Some(end) = write.plan_writes(segments, state, cx) {
                acks.submitted(end, now);
            }
            // After the writes, so that zeros don't precede the records in the device queue. Before
            // the flushes, so that one `fdatasync` covers both the records and a truncation.
            prealloc.plan(segments, cx);
            durable.plan_flushes(segments, acks.wanted(), prealloc.rate(), cx);
            if let Some(mode) = self.journal.filter(|_| !cx.config.direct) {
                durable.plan_write_back(segments, mode, cx);
            }
            self.seal.plan(segments, producers, cx);
            if may_change_closed {
                self.reindexer.plan(segments, cx);
            }
        }
        if cx.config.tiering.copies() || remote.has_any_copy() {
            remote.note_staged(retention.start(), durable.staged(), now);
        }
        producers.expire(cx);
        self.plan_close(now, out);
        self.in_flight += out.len() - before;
    }

    /// Zero-fill preallocation speeds up small flushes, so `auto` omits it if the journal replaces
    /// those.
    fn prealloc_method(&self, policy: FlushPolicy) -> Prealloc {
        let (config, is_bandwidth_limited) = (&self.common.config, self.is_bandwidth_limited);
        let is_journaled = self.journal.is_some();
        let flush_bytes = if is_journaled { u64::MAX } else { self.prealloc.flush_bytes() };
        let load = PreallocLoad { direct: config.direct, flush_bytes, is_bandwidth_limited };
        config.prealloc.under(policy, load)
    }

    /// Returns true if [`Partition::plan`] should be called without waiting for the deadline.
    pub fn has_work(&self) -> bool {
        self.common.wake.is_soon()
    }

    /// The time of the next timer-driven plan, or [`Micros::NEVER`].
    pub fn next_deadline(&self) -> Micros {
        self.common.wake.deadline()
    }

    /// Handles the completion of one of this partition's operations.
    pub fn on_done(&mut self, tag: LocalTag, op: Op, result: Result<Outcome, Errno>, now: Micros) {
        assert!(self.in_flight > 0, "a completion without an op");
        self.in_flight -= 1;
        self.common.wake.soon();
        let Common { dir, config, wake, .. } = &mut self.common;
        let Partition { segments, write, durable, files, prealloc, retention, .. } = self;
        let done = match Task::of(tag) {
            Task::Create(id) => files.on_opened(segments, id, result, config, wake),
            Task::SyncDir(id) => files.on_dir_synced(segments, id, result, now),
            Task::Write(id) => {
                if let Op::Write { bufs, how: WriteHow::Durable, .. } = &op {
                    prealloc.rate().note_flush(bufs.len() as u64);
                }
                write.on_written(id, op, result)
            }
            Task::FirstBlock(id) => write.on_first_block_read(segments, id, op, result),
            Task::Flush(id) => durable.on_flushed(segments, id, result, retention.start(), dir),
            Task::Preallocate(id) => prealloc.on_preallocated(segments, id, &op, result, dir, now),
            Task::Truncate(id) => prealloc.on_truncated(segments, id, &op, result, now),
            other => {
                self.on_background_done(other, op, result, now);
                Ok(())
            }
        };
        if let Err(failure) = done {
            self.on_failure(failure, now);
        }
        if !self.health.is_poisoned() {
            self.advance_watermarks(now);
        }
    }

    /// Handles the completion of an operation that no append waits for.
    fn on_background_done(
        &mut self,
        task: Task,
        op: Op,
        result: Result<Outcome, Errno>,
        now: Micros,
    ) {
        let Common { dir, config, wake, .. } = &mut self.common;
        let Partition { segments, files, retention, .. } = self;
        match task {
            Task::NextFile => {
                self.prealloc.on_next_file_step(files, result, config.direct, now, wake);
            }
            Task::Reindex => self.reindexer.on_step(segments, files, op, result, dir, wake),
            Task::Seal => {
                if self.seal.on_step(segments, result, dir, now).is_some() {
                    self.after_seal();
                }
            }
            Task::Rollback => self.on_rollback_step(op, result, now),
            Task::Close => {
                if let (Err(errno), Op::Close { file }) = (result, op) {
                    let dir = dir.display();
                    tracing::warn!(%dir, ?file, %errno, "closing a file failed");
                }
            }
            Task::WriteBack => {}
            Task::Stat => retention.on_stat(segments, result, dir),
            Task::Epochs => retention.on_epochs_step(result),
            Task::DamageList => self.lookup.damage().on_step(result),
            Task::Remove => files.on_removal_step(&op, &result, config, now),
            other => unreachable!("{other:?} is on the append path"),
        }
    }

    /// Applies the limits on open files and cached indexes to a newly sealed segment.
    fn after_seal(&mut self) {
        let Common { config, wake, .. } = &mut self.common;
        let Partition { segments, files, .. } = self;
        let spared = segments.active_number();
        segments.trim_indexes(config.index_cache_bytes_max, spared);
        files.enforce_open_limit(segments, spared, config, wake);
    }

    /// Advances the written and durable offsets and the high watermark, and releases acks.
    fn advance_watermarks(&mut self, now: Micros) {
        while let Some(finished) = self.write.next_finished() {
            self.producers.written(finished.end.end);
            self.tail.note_written(finished.end.end);
            self.durable.note_written(&mut self.segments, finished, now);
            self.health.on_written(&self.common.dir);
        }
        // Read before `Durable::advance`, which may end the policy that the waiters were promised.
        let policy = self.policy();
        let durable = self.durable.advance(&mut self.segments, self.common.config.flush);
        self.producers.transactions_mut().advance(self.durable.high());
        self.acks.release(self.durable.written(), durable, policy, now);
        self.tail.trim(self.durable.flushed());
        let acks = self.acks.take_durable_acks();
        if acks > 0 {
            self.durable.note_acked(acks, now);
        }
    }

    /// The flush policy in force. During a change of policy, this is the stricter one.
    pub fn policy(&self) -> FlushPolicy {
        self.durable.policy(self.common.config.flush)
    }

    /// Moves the released acks to `out`. Acks of one level are in offset order.
    pub fn drain_acks(&mut self, out: &mut Vec<LogAck>) {
        self.acks.drain(out);
    }
}

impl std::fmt::Debug for Partition {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (dir, state) = (self.common.dir.display(), self.health.state());
        write!(f, "Partition({dir}, {:?}, {state:?})", self.durable)
    }
}
