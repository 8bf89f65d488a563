//! The append path: admission, the idempotence check, offset assignment and staging.

use super::{Common, Partition};
use crate::format::batch;
use crate::io::buffers::Slice;
use crate::log::acks::{AckTimes, LogPoint, PendingAck, Waiter};
use crate::log::batches::{AppendBatches, BatchSummary, Summaries};
use crate::log::context::CloseState;
use crate::log::durable::marks::Mark;
use crate::log::error::AppendError;
use crate::log::lookup::recent::RecentBatch;
use crate::log::producers::Producers;
use crate::log::producers::check::Duplicate;
use crate::log::producers::transactions::{BatchPosition, TxnStart};
use crate::log::write::StagedAppend;
use crate::policy::ack::{AckCondition, answer};
use crate::policy::admit;
use crate::policy::roll::{COLUMN_MAX, Incoming, roll};
use crate::types::{AckLevel, Micros, Offset, WallMs};

/// The offsets assigned to an accepted append.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Staged {
    pub base_offset: Offset,
    pub last_offset: Offset,
    /// Set if the append is a duplicate of the batches at these offsets: the first one's timestamp.
    pub repeats: Option<WallMs>,
}

impl Partition {
    /// Assigns offsets and file positions to the batches; the next plan writes them. With the level
    /// `None` the return value is the only answer, otherwise a [`crate::log::LogAck`] follows.
    /// The ack of a transactional batch waits until it is durable, whatever the level and policy:
    /// otherwise its producer could commit a transaction of which a power cut has taken a part.
    pub fn append(
        &mut self,
        batches: AppendBatches,
        level: AckLevel,
        waiter: Waiter,
        now: Micros,
        wall: WallMs,
    ) -> Result<Staged, AppendError> {
        let last = self.admit(&batches, now).inspect_err(|_| {
            self.counters.refused += 1;
            batches.checked.iter().for_each(|summary| self.producers.note_rejected(summary));
        })?;
        let staged = self.durable.staged();
        match self.producers.check(&batches, staged, now) {
            Ok(None) => {}
            Ok(Some(original)) => {
                let is_transactional = batches.checked.iter().any(|one| one.transactional);
                let level = if is_transactional { transactional(level) } else { level };
                return Ok(self.append_duplicate(original, level, waiter, now));
            }
            Err(error) => {
                self.counters.refused += 1;
                let gap =
                    matches!(error, AppendError::OutOfOrder { .. } | AppendError::MixedRepeats);
                self.counters.out_of_order += u64::from(gap);
                return Err(error);
            }
        }
        self.roll_if_due(&batches, last, wall);
        Ok(self.append_new(batches.bytes, &batches.checked, last, level, waiter, now))
    }

    /// Appends batches that have passed all checks, and will end at the offset `last`. They come
    /// apart, because moving a whole [`AppendBatches`] costs a `memcpy`.
    #[inline(always)]
    pub(super) fn append_new(
        &mut self,
        bytes: Slice,
        summaries: &Summaries,
        last: Offset,
        mut level: AckLevel,
        waiter: Waiter,
        now: Micros,
    ) -> Staged {
        let base = self.durable.staged();
        self.stage_batches(bytes, summaries, last, now, |producers, summary, batch| {
            producers.stage(summary, batch.last, now);
            if summary.transactional {
                let (first_offset, producer_id) = (batch.base.get(), summary.producer_id);
                let position = BatchPosition { segment: batch.segment, pos: batch.pos };
                producers
                    .transactions_mut()
                    .place(TxnStart { first_offset, producer_id }, position);
                producers.transactions_mut().note_batch(producer_id, batch.last.get());
                level = transactional(level);
            } else {
                producers.transactions_mut().note_plain(Some(batch.last.get()));
            }
        });
        if level == AckLevel::Written {
            self.write_deferred();
        }
        self.wait(level, waiter, base, now);
        Staged { base_offset: base, last_offset: last, repeats: None }
    }

    /// Gives the batches their offsets and positions in the active segment, and stages them.
    /// `record` updates the producer state for each.
    #[inline(always)]
    pub(super) fn stage_batches(
        &mut self,
        mut bytes: Slice,
        summaries: &Summaries,
        last: Offset,
        now: Micros,
        mut record: impl FnMut(&mut Producers, &BatchSummary, RecentBatch),
    ) {
        let (number, base) = (self.segments.active_number(), self.durable.staged());
        let mut at = Mark { end: base, pos: self.segments.active().progress().staged().pos };
        let start = at.pos;
        let mut rest = &mut bytes[..];
        for summary in summaries.iter() {
            let (one, remaining) = rest.split_at_mut(summary.len as usize);
            batch::assign(one, at.end.get(), self.leader_epoch).expect("a whole header");
            let last = at.end.checked_add(i64::from(summary.last_offset_delta)).expect("admitted");
            self.segments.active_mut().place(at.pos, last, summary.max_timestamp);
            let (base, pos, len) = (at.end, at.pos, summary.len);
            let batch = RecentBatch { base, last, segment: number, pos, len, appended_at: now };
            record(&mut self.producers, summary, batch);
            self.lookup.appended(batch);
            at = Mark { end: last.next(), pos: at.pos + u64::from(summary.len) };
            self.counters.records += u64::from(summary.records);
            rest = remaining;
        }
        assert!(rest.is_empty() && at.end == last.next(), "summaries cover the append");
        self.counters.appends += 1;
        self.counters.batches += summaries.len() as u64;
        self.counters.bytes += bytes.len() as u64;
        self.prealloc.appended(bytes.len() as u64, now);
        let (bytes, index) = (bytes.into(), self.segments.active().index().point());
        self.queue_for_disk(
            StagedAppend { bytes, segment: number, pos: start, end: at, index },
            now,
        );
    }

    /// Handles a duplicate: nothing is written, and the ack waits for the original batches.
    fn append_duplicate(
        &mut self,
        original: Duplicate,
        level: AckLevel,
        waiter: Waiter,
        now: Micros,
    ) -> Staged {
        self.counters.duplicates += original.batches;
        let answer = answer(level, self.policy());
        if answer != AckCondition::Staged {
            let (base, until) = (original.base, self.point_of(original.last));
            // The original's write may already be in flight, or complete.
            let stamps = AckTimes { staged: now, submitted: now, ..AckTimes::default() };
            self.acks.wait_in_order(PendingAck { waiter, base, until, answer, stamps });
            self.advance_watermarks(now);
            self.common.wake.soon();
        }
        Staged {
            base_offset: original.base,
            last_offset: original.last,
            repeats: Some(original.timestamp),
        }
    }

    /// The point after the batch that ends with `last`. If the batch's position is no longer
    /// cached, the end of its segment serves as an upper bound.
    fn point_of(&self, last: Offset) -> LogPoint {
        let (number, pos) = match self.lookup.find_recent(last) {
            Some(batch) => (batch.segment, batch.pos + u64::from(batch.len)),
            None => (self.segments.floor(last), u64::MAX),
        };
        let end = last.next();
        let Some(segment) = self.segments.get(number) else { return LogPoint { end, bytes: 0 } };
        segment.point(Mark { end, pos: pos.min(segment.progress().staged().pos) })
    }

    #[inline(always)]
    pub(super) fn roll_if_due(&mut self, batches: &AppendBatches, last: Offset, wall: WallMs) {
        let active = self.segments.active();
        let incoming = Incoming {
            bytes: batches.len() as u64,
            max_timestamp: batches.max_timestamp(),
            last_offset: last.get(),
            now: wall,
        };
        let limits = self.common.config.roll_limits(active.jitter_ms());
        if roll(&active.roll_state(), &limits, &incoming).is_some() {
            self.begin_segment(wall);
        }
    }

    /// Rolls the active segment, with a snapshot of the producer state at its end.
    pub(super) fn begin_segment(&mut self, wall: WallMs) {
        let Common { dir, config, .. } = &self.common;
        let (base, snapshot) = (self.durable.staged(), self.producers.snapshot());
        self.segments.roll(base, snapshot, dir, config, wall);
    }

    /// Fails if the log accepts no appends at present.
    pub(super) fn check_accepts_appends(&self) -> Result<(), AppendError> {
        self.health.check_accepts_appends()?;
        match self.common.closing {
            CloseState::Open => Ok(()),
            _ => Err(AppendError::Closing),
        }
    }

    /// Checks the log's state and limits, and returns the last offset that the append would get.
    #[inline(always)]
    pub(super) fn admit(
        &self,
        batches: &AppendBatches,
        now: Micros,
    ) -> Result<Offset, AppendError> {
        self.check_accepts_appends()?;
        self.remote.check_accepts_appends()?;
        if self.remote.lag_max().is_some_and(|most| self.copy_lags_beyond(most, now)) {
            return Err(AppendError::RemoteLag);
        }
        let len_max = self.common.config.max_message_bytes;
        let long = batches.checked.iter().map(|s| s.len as usize).find(|len| *len > len_max);
        if let Some(len) = long {
            return Err(AppendError::TooLarge { len, len_max });
        }
        let (len, len_max) = (batches.len() as u64, self.common.config.segment_bytes);
        if len > len_max {
            return Err(AppendError::PastSegment { len, len_max });
        }
        let offsets = batches.offsets();
        if offsets > COLUMN_MAX as i64 {
            return Err(AppendError::TooManyOffsets { offsets });
        }
        if !self.can_accept(batches.len()) {
            return Err(AppendError::Backpressure);
        }
        self.last_offset_of(offsets)
    }

    /// The last offset of the next append, if it uses this many.
    #[inline]
    pub(super) fn last_offset_of(&self, offsets: i64) -> Result<Offset, AppendError> {
        let last = self.durable.staged().checked_add(offsets - 1);
        last.filter(|last| last.get() < i64::MAX).ok_or(AppendError::OffsetsExhausted)
    }

    /// Returns true if an append of this size stays within the backpressure limit.
    #[inline(always)]
    pub fn can_accept(&self, bytes: usize) -> bool {
        let (bytes, bytes_max) = (bytes as u64, self.common.config.unsettled_bytes_max);
        // Under no policy do durable bytes count, so the first test mostly spares the second.
        self.staged_point().bytes.saturating_add(bytes)
            <= self.durable.durable_point().bytes.saturating_add(bytes_max)
            || admit::fits(self.backlog_bytes(), bytes, bytes_max)
    }

    /// The staged bytes that are not durable yet.
    pub(crate) fn volatile_bytes(&self) -> u64 {
        self.staged_point().bytes.saturating_sub(self.durable.durable_point().bytes)
    }

    /// The staged bytes that have not reached the stage at which the flush policy acks.
    fn backlog_bytes(&self) -> u64 {
        self.staged_point().bytes.saturating_sub(match self.policy() {
            policy if policy.promises_durable() => self.durable.durable_point().bytes,
            _ => self.acks.acked_bytes_if_throttled().unwrap_or_else(|| self.written_bytes()),
        })
    }

    #[inline(always)]
    fn staged_point(&self) -> LogPoint {
        let active = self.segments.active();
        active.point(active.progress().staged())
    }

    #[inline(always)]
    fn queue_for_disk(&mut self, append: StagedAppend, now: Micros) {
        self.durable.note_staged(&mut self.segments, append.end);
        if self.common.config.direct {
            self.segments.active_mut().space_mut().note_blocks(append.end.pos);
        }
        self.take_route(append, now);
    }

    /// Queues a waiter for everything staged so far.
    #[inline]
    pub(super) fn wait(&mut self, level: AckLevel, waiter: Waiter, base: Offset, now: Micros) {
        let answer = answer(level, self.policy());
        if answer == AckCondition::Staged {
            return;
        }
        let until = self.staged_point();
        let stamps = AckTimes { staged: now, ..AckTimes::default() };
        self.acks.wait(PendingAck { waiter, base, until, answer, stamps });
    }
}

/// The ack level of a transactional batch for which a client has asked for `level`.
fn transactional(level: AckLevel) -> AckLevel {
    if level == AckLevel::None { level } else { AckLevel::Durable }
}
