//! Requests other than appends: flush, roll, delete, reconfigure, free resources, and lookups.

use super::{Common, Partition};
use crate::io::FileId;
use crate::io::buffers::SharedSlice;
use crate::log::acks::Waiter;
use crate::log::config::LogConfig;
use crate::log::context::CloseState;
use crate::log::error::{AckError, AppendError};
use crate::log::lookup::by_offset::FileRange;
use crate::log::lookup::{LogOffsets, LogRef};
use crate::log::producers::rejected::FirstBatch;
use crate::log::retention::DeleteRecordsError;
use crate::policy::FlushPolicy;
use crate::types::{AckLevel, Micros, Offset, WallMs};

impl Partition {
    /// Flushes everything staged so far, and acks `waiter` once it is durable.
    pub fn flush(&mut self, waiter: Waiter, now: Micros) {
        self.flush_in_place();
        self.wait(AckLevel::Durable, waiter, self.durable.staged(), now);
        if self.health.is_poisoned() {
            self.acks.fail_all(AckError::Poisoned, now);
        } else {
            self.advance_watermarks(now);
        }
        self.common.wake.soon();
    }

    /// Flushes the staged records without an ack. A linger would delay this too.
    pub(crate) fn write_back(&mut self) {
        self.flush_in_place();
        self.durable.write_back();
        self.common.wake.soon();
    }

    pub(crate) fn awaits_write_back(&self) -> bool {
        self.durable.awaits_write_back()
    }

    /// Replaces the flush policy. Staged records are flushed first, and the ack signals that only
    /// the new policy applies.
    pub fn set_policy(&mut self, policy: FlushPolicy, waiter: Waiter, now: Micros) {
        if policy != self.common.config.flush {
            self.durable.replace_policy(self.policy());
            self.common.config.flush = policy;
            self.set_journal(self.journal);
        }
        self.flush(waiter, now);
    }

    /// Replaces all settings but the flush policy, for which there is [`Partition::set_policy`].
    pub fn set_config(&mut self, config: LogConfig) {
        self.common.config = LogConfig { flush: self.common.config.flush, ..config };
        self.drop_remote_if_disabled();
    }

    /// Rolls the active segment unless it is empty. Returns the active segment's base offset.
    pub fn roll(&mut self, wall: WallMs) -> Result<Offset, AppendError> {
        self.check_accepts_appends()?;
        if self.segments.active().progress().staged().pos > 0 {
            self.begin_segment(wall);
            self.common.wake.soon();
        }
        Ok(self.segments.active().base())
    }

    /// Requests a retention pass, which the following plans run.
    pub fn retain(&mut self, wall: WallMs) {
        if self.common.closing == CloseState::Open {
            self.retention.begin(&mut self.segments, wall);
            self.common.wake.soon();
        }
    }

    /// Advances the log start offset to `before`, or to the high watermark for -1. The ack carries
    /// the new offset once it is checkpointed. The next retention pass deletes the segments.
    pub fn delete_records(
        &mut self,
        before: i64,
        waiter: Waiter,
        now: Micros,
    ) -> Result<(), DeleteRecordsError> {
        // An empty `cleanup.policy` allows this request: it is the only way to delete then.
        if self.common.config.compacted && !self.common.config.deletes {
            return Err(DeleteRecordsError::Policy);
        }
        if self.health.is_read_only() {
            return Err(DeleteRecordsError::ReadOnly);
        }
        if self.common.closing != CloseState::Open {
            return Err(DeleteRecordsError::Closing);
        }
        let high = self.durable.high();
        self.retention.delete_before(before, high, waiter, &mut self.acks, now)?;
        self.common.wake.soon();
        Ok(())
    }

    /// The log start offset that the caller should checkpoint now, if a request waits for that.
    /// Report the result with [`Partition::start_saved`].
    pub fn start_to_save(&mut self, now: Micros) -> Option<Offset> {
        self.retention.start_to_save(now, &mut self.common.wake)
    }

    /// Reports the log start offset that was checkpointed, or `None` if the write failed.
    pub fn start_saved(&mut self, saved: Option<Offset>, now: Micros) {
        self.retention.start_saved(saved, &mut self.acks, now);
        self.common.wake.soon();
    }

    /// Unlinks the files of deleted segments without waiting for `file.delete.delay.ms`, to free
    /// space. Returns true if there were any.
    pub fn remove_now(&mut self) -> bool {
        let hurries = self.files.remove_now();
        if hurries {
            self.common.wake.soon();
        }
        hurries
    }

    /// While space is low, the log preallocates nothing, and returns what it has.
    pub(crate) fn set_space_low(&mut self, is_low: bool) {
        if self.prealloc.set_space_low(is_low, self.segments.active()) {
            self.common.wake.soon();
        }
    }

    /// Closes the files of sealed segments, except the `keep` most recently used ones.
    pub fn close_sealed(&mut self, keep: usize) {
        let wake = &mut self.common.wake;
        self.files.close_least_used(&mut self.segments, keep, None, wake);
    }

    /// Closes all files if the log is idle and flushed, and returns whether it did. The next append
    /// or lookup reopens what it needs.
    pub fn close_idle(&mut self) -> bool {
        let is_idle = self.in_flight == 0
            && self.common.closing == CloseState::Open
            && self.write.is_idle()
            && self.seal.is_idle()
            && self.health.allows_io()
            && !self.health.is_poisoned()
            && self.segments.live().all(|segment| segment.space().is_idle())
            && self.segments.live().all(|segment| segment.progress().is_flushed());
        if is_idle {
            self.files.close_all_durable(&mut self.segments, &mut self.common.wake);
        }
        is_idle
    }

    /// Evicts the indexes of sealed segments. Lookups reload them from their files.
    pub(crate) fn drop_sealed_indexes(&mut self) {
        self.segments.trim_indexes(0, self.segments.active_number());
    }

    /// The memory used by the active segment's indexes, which only a roll can free.
    pub(crate) fn active_index_bytes(&self) -> usize {
        self.segments.active().index_bytes()
    }

    pub(crate) fn knows_producer(&self, producer_id: i64) -> bool {
        self.producers.knows(producer_id)
    }

    /// Notes a batch that was refused before it reached the log. Its producer may send it again.
    pub(crate) fn note_refused(&mut self, batch: FirstBatch) {
        self.producers.note_rejected_batch(batch);
    }

    /// Takes over what the same log knew of refused batches before it was reopened.
    pub(crate) fn inherit_refusals(&mut self, closed: &mut Partition) {
        self.producers.inherit_rejected(&mut closed.producers);
    }

    /// Expires producers early if they have not written for `silence_ms`.
    pub(crate) fn forget_silent_producers(&mut self, now: Micros, silence_ms: i64) {
        self.producers.forget_silent(now, silence_ms);
    }

    /// Drops this log's bytes from the block cache, and the block that is kept for the next append.
    pub fn drop_kept_bytes(&mut self) {
        self.write.drop_kept_bytes();
        for file in self.segments.iter().filter_map(|segment| segment.file().held()) {
            self.common.pool.cache().forget_before(file.cache_key(), u64::MAX);
        }
    }

    /// Notes that a consumer waits for records, so the block cache should keep them.
    pub(crate) fn note_reader(&mut self) {
        self.lookup.note_reader();
    }

    /// The bytes of a range, if the block cache has all of them.
    pub fn in_memory(&self, range: &FileRange) -> Option<Vec<SharedSlice>> {
        self.common.pool.cache().read(range.file.cache_key(), range.pos..range.pos + range.len)
    }

    /// The position up to which the file of a range is written, unless the log has dropped it.
    pub(crate) fn written_pos(&self, range: &FileRange) -> Option<u64> {
        let segment = self.segments.get(self.segments.floor(range.segment))?;
        (segment.file().held() == Some(&range.file)).then(|| segment.progress().written().pos)
    }

    /// Reports an unexpected end of file at `pos`: another process has truncated the segment. If it
    /// is not sealed, the next plan poisons the log. Returns the error message.
    pub fn file_ended(&mut self, base: Offset, pos: u64) -> String {
        self.log_ref().file_ended(base, pos)
    }

    /// Like [`Partition::file_ended`], for the open file of an unsealed segment.
    pub fn open_file_ended(&mut self, file: FileId, pos: u64) -> Option<String> {
        let base = self.segments.live().find(|one| one.open_file() == Some(file))?.base();
        Some(self.file_ended(base, pos))
    }

    /// Borrows the parts that a lookup uses.
    pub(in crate::log) fn log_ref(&mut self) -> LogRef<'_> {
        let ends = LogOffsets {
            start: self.retention.start(),
            local_start: self.local_start(),
            high: self.durable.high(),
            staged: self.durable.staged(),
        };
        let Common { dir, config, pool, wake, .. } = &mut self.common;
        LogRef {
            segments: &mut self.segments,
            files: &mut self.files,
            reindexer: &mut self.reindexer,
            lookup: &mut self.lookup,
            transactions: self.producers.transactions(),
            tail: &self.tail,
            pool,
            ends,
            hides_unflushed: config.direct && self.health.is_poisoned(),
            dir,
            config,
            wake,
        }
    }
}
