//! A consumer's state in one partition, and the decoding of its fetched batches.

use std::ops::Range;

use bytes::Bytes;

use super::decoded::{Decoded, owned};
use crate::core::batches::Decoder;
use crate::core::error::Cause;
use crate::core::reading::LogCursor;
use crate::record::Position;
use ringlog_wire::format::record::Record;
use ringlog_wire::format::stored;
use ringlog_wire::protocol::fetch::{PartData, PartHead};
use ringlog_wire::types::{Handle, ShardId};

/// A copy of one partition's undecoded batches from a fetch response.
pub(super) struct Fetched {
    pub(super) head: PartHead,
    pub(super) bytes: Bytes,
}

pub(super) struct PartitionReader {
    pub(super) cursor: LogCursor,
    /// The offset at which to stop: the log's end when the consumer was opened.
    pub(super) end: Option<i64>,
    /// Leader epoch of the last record before `end`; -1 if there was none.
    epoch: i32,
    /// The log has not been truncated below the position: a fetch from here has succeeded, or
    /// nothing was read before.
    is_confirmed: bool,
    /// `None` if the partition's owner must be looked up.
    pub(super) owner: Option<(ShardId, Handle)>,
    /// A fetch lists its partitions by rising rank, and the server fills it in that order.
    pub(super) rank: u64,
    /// The position after the response that is about to be visited, where a prefetch starts.
    pub(super) ahead: Option<(i64, i32)>,
    /// The corrupt offsets that were skipped.
    pub(super) skipped: Vec<Range<i64>>,
}

impl PartitionReader {
    pub(super) fn new(cursor: LogCursor, end: Option<i64>) -> PartitionReader {
        let epoch = cursor.epoch();
        let is_confirmed = epoch < 0 && end.is_none_or(|end| cursor.position() <= end);
        let (owner, rank, ahead, skipped) = Default::default();
        PartitionReader { cursor, end, epoch, is_confirmed, owner, rank, ahead, skipped }
    }

    /// The offset and leader epoch for the next fetch; `None` if the partition is finished.
    pub(super) fn next_fetch(&self) -> Option<(i64, i32)> {
        let (offset, epoch) = self.ahead.unwrap_or((self.cursor.position(), self.cursor.epoch()));
        let is_over = self.is_confirmed && self.end.is_some_and(|end| offset >= end);
        (!is_over).then_some((offset, epoch))
    }

    pub(super) fn is_over(&self) -> bool {
        self.is_confirmed && self.end.is_some_and(|end| self.cursor.position() >= end)
    }

    pub(super) fn position(&self) -> Position {
        let (partition, offset) = (self.cursor.partition(), self.cursor.position());
        match self.end {
            // Records past the end may have been decoded, but were not delivered.
            Some(end) if offset > end => Position { partition, offset: end, epoch: self.epoch },
            _ => Position { partition, offset, epoch: self.cursor.epoch() },
        }
    }

    /// True if the log has records to read, but the response filled up before a whole batch.
    pub(super) fn is_starved(&self, part: &PartData<'_>) -> bool {
        part.head.error == 0
            && self.cursor.position() < part.head.high_watermark
            && stored::scan(part.bytes).next().is_none()
    }

    /// Validates the partition's part of a response. Returns true if its records can be decoded.
    /// Only the first part of a response is guaranteed a whole batch.
    pub(super) fn accept(&mut self, part: &PartData<'_>, is_first: bool) -> Result<bool, Cause> {
        if part.head.error != 0 {
            self.skipped.push(self.cursor.refused(part)?);
            return Ok(false);
        }
        self.is_confirmed = true;
        if is_first {
            self.cursor.check_progress(part, self.end)?;
        }
        self.cursor.can_deliver(part)
    }

    /// Decodes batches up to and including the first compressed one. Returns the rest.
    pub(super) fn decode(
        &mut self,
        decoder: &mut Decoder,
        fetched: &Fetched,
        into: &mut Decoded,
    ) -> Result<Option<Fetched>, Cause> {
        let mut part = PartData { head: fetched.head, bytes: &fetched.bytes };
        let partition = self.cursor.partition();
        let has_more = self.step(decoder, &mut part, |record, epoch| {
            into.push(owned(record, partition, &fetched.bytes), epoch);
        })?;
        Ok(has_more
            .then(|| Fetched { head: part.head, bytes: fetched.bytes.slice_ref(part.bytes) }))
    }

    /// Passes records to `visit` without copying them, until it returns false.
    pub(super) fn visit(
        &mut self,
        decoder: &mut Decoder,
        mut part: PartData<'_>,
        visit: &mut impl FnMut(u32, &Record<'_>, i32) -> bool,
    ) -> Result<(), Cause> {
        let partition = self.cursor.partition();
        let (mut consumed, mut is_stopped) = ((self.cursor.position(), self.cursor.epoch()), false);
        loop {
            let has_more = self.step(decoder, &mut part, |record, epoch| {
                is_stopped = is_stopped || !visit(partition, record, epoch);
                if !is_stopped {
                    consumed = (record.offset + 1, epoch);
                }
            });
            if is_stopped {
                self.cursor.seek(consumed.0, consumed.1);
                return Ok(());
            }
            if !has_more? {
                return Ok(());
            }
        }
    }

    /// Decodes the records before `end`, up to and including the first compressed batch. Returns
    /// true if `part` has more.
    fn step(
        &mut self,
        decoder: &mut Decoder,
        part: &mut PartData<'_>,
        mut visit: impl FnMut(&Record<'_>, i32),
    ) -> Result<bool, Cause> {
        let (end, last_epoch) = (self.end.unwrap_or(i64::MAX), &mut self.epoch);
        let skipped = self.cursor.hand_out(decoder, part, &mut |record, epoch| {
            if record.offset < end {
                *last_epoch = epoch;
                visit(record, epoch);
            }
        })?;
        let position = self.cursor.position();
        if position >= part.head.high_watermark && position < end && self.end.is_some() {
            self.end = Some(position); // the log was truncated, for example by a crash
        }
        self.skipped.extend(skipped);
        Ok(!part.bytes.is_empty() && !self.is_over())
    }
}
