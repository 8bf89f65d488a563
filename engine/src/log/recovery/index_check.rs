//! Cross-checks a segment's indexes against the end of its `.log`.
//!
//! Recovery cannot scan thousands of sealed segments. It reads only the batch headers after the
//! last entry of each index, which exposes an index that is zeroed, truncated, swapped or stale.
//! Corruption in the middle of an index is found when a lookup loads it (`lookup::reader`).

use super::Fault;
use super::cursor::FileCursor;
use super::listing::LogFiles;
use crate::format::batch::BatchHeader;
use crate::format::damage::DamageRow;
use crate::format::index::{self, COLUMN_MAX, IndexBuilder, IndexLimits, OffsetEntry, TimeEntry};
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::producers::transactions::last_plain_offset;
use crate::types::{Offset, WallMs};

/// If the newest record is this close to the segment's end, all headers after it are read.
const NEAR_BYTES: u64 = 1 << 20;
/// A valid offset index leaves at most this many trailing bytes without an entry. A Kafka follower
/// appends up to 10 MiB at once, with a single entry.
const GAP_BYTES_MAX: u64 = 16 << 20;

/// A mismatch between an index and its `.log`.
#[derive(Debug, thiserror::Error)]
pub(super) enum IndexMismatch {
    #[error("after its last entries, at position {pos}: {fault}")]
    Log { pos: u64, fault: Fault },
    #[error("the last entry of the offset index has the wrong position for offset {0}")]
    NoSuchBatch(i64),
    #[error("the last entry of the time index has the wrong timestamp for offset {offset}")]
    WrongTimestamp { offset: i64 },
    #[error("the time index has no entry for the records at the end")]
    StaleTimeIndex,
    #[error("the offset index has no entry for much of the log")]
    Sparse,
}

/// The last entries of a segment's two index files, already validated on their own.
#[derive(Copy, Clone, Debug)]
pub(super) struct IndexEnds<'a> {
    /// The last entries of the offset index, or all of them.
    pub offset: &'a [u8],
    pub newest: Option<TimeEntry>,
    /// The number of entries in the offset index and in the time index.
    pub counts: (usize, usize),
    pub limits: IndexLimits,
}

impl IndexEnds<'_> {
    fn last(&self) -> Option<OffsetEntry> {
        index::offset_entries(self.offset).next_back()
    }

    /// Returns true if either index has reached its capacity.
    fn is_full(&self) -> bool {
        let (offset, time) = self.counts;
        offset >= self.limits.offset_capacity() || time >= self.limits.time_capacity()
    }

    /// The position from which a scan reaches the newest record's batch, if its entry was loaded.
    pub fn pos_of_newest(&self) -> Option<u64> {
        let relative = self.newest?.relative_offset;
        index::floor_offset(self.offset, relative).map(|entry| u64::from(entry.pos))
    }
}

/// Reads the batch headers of a segment.
#[derive(Debug)]
pub(super) struct HeaderReader<'a> {
    pub cursor: FileCursor,
    pub log: &'a LogFiles,
    pub next_base: Option<Offset>,
    /// The known damaged ranges, which are skipped.
    pub damage: &'a [DamageRow],
}

/// The facts that a successful cross-check has gathered.
#[derive(Copy, Clone, Debug)]
pub(super) struct IndexCheck {
    /// All batches that could be newer than the last time entry were read, so the maximum timestamp
    /// is verified.
    pub is_max_timestamp_verified: bool,
    /// The greatest leader epoch of the batches that were read.
    pub epoch: i32,
    /// One of those batches is from an idempotent producer.
    pub has_producer: bool,
    /// The last offset of those batches that is outside of transactions.
    pub last_plain: Option<i64>,
}

/// The index entries that no header has confirmed yet, and a summary of the headers so far.
struct Unconfirmed {
    base: i64,
    /// The position and offset of the last offset-index entry. The offset is in the batch at that
    /// position, or in a later batch of the same append.
    indexed: (Option<u64>, Option<i64>),
    newest: Option<TimeEntry>,
    /// The offset after the last batch.
    next: i64,
    /// The position of the last batch.
    last_pos: u64,
    greatest: WallMs,
    epoch: i32,
    has_producer: bool,
    last_plain: Option<i64>,
}

impl HeaderReader<'_> {
    /// Compares the indexes with the `.log`, and reports the batches' timestamps to `builder`.
    pub fn compare<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        ends: &IndexEnds<'_>,
        builder: &mut IndexBuilder,
    ) -> Result<Result<IndexCheck, IndexMismatch>, Errno> {
        let last_pos = ends.last().map_or(0, |entry| u64::from(entry.pos));
        let newest_pos = ends.pos_of_newest().unwrap_or(0).min(last_pos);
        let is_near = self.log.len.saturating_sub(newest_pos) <= NEAR_BYTES;
        let mut pending = Unconfirmed::new(self.log.base.get(), ends);
        if !is_near && let Some(newest) = pending.newest {
            let until = pending.offset(newest.relative_offset);
            if let Err(mismatch) = self.walk(fs, newest_pos, Some(until), &mut pending, builder)? {
                return Ok(Err(mismatch));
            }
            pending = Unconfirmed { newest: None, ..Unconfirmed::new(self.log.base.get(), ends) };
        }
        let from = if is_near { newest_pos } else { last_pos };
        let walked = self.walk(fs, from, None, &mut pending, builder)?;
        let Unconfirmed { epoch, has_producer, last_plain, .. } = pending;
        let check =
            IndexCheck { is_max_timestamp_verified: is_near, epoch, has_producer, last_plain };
        Ok(walked.and_then(|()| pending.finish(ends, is_near)).map(|()| check))
    }

    /// Reads the headers from `pos` to the end of the file, or to the batch that holds `until`.
    fn walk<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        pos: u64,
        until: Option<i64>,
        pending: &mut Unconfirmed,
        builder: &mut IndexBuilder,
    ) -> Result<Result<(), IndexMismatch>, Errno> {
        let mut pos = pos;
        while pos < self.log.len && until.is_none_or(|until| pending.next <= until) {
            let is_here = |row: &&DamageRow| (row.pos..row.end_pos).contains(&pos);
            if let Some(row) = self.damage.iter().find(is_here) {
                pending.pass_damage(row);
                pos = row.end_pos;
                continue;
            }
            let header = match self.cursor.header(fs, pos)? {
                Ok(header) => header,
                Err(fault) => return Ok(Err(IndexMismatch::Log { pos, fault })),
            };
            if let Err(fault) = self.follows(&header, pending.next) {
                return Ok(Err(IndexMismatch::Log { pos, fault }));
            }
            if let Err(mismatch) = pending.take(pos, &header) {
                return Ok(Err(mismatch));
            }
            builder.on_stored(header.last_offset(), header.max_timestamp);
            pos += header.total_len() as u64;
        }
        Ok(Ok(()))
    }

    fn follows(&self, header: &BatchHeader, expected: i64) -> Result<(), Fault> {
        let (base, found) = (self.log.base, header.base_offset);
        // A legacy header has no base offset.
        let first = if header.is_legacy() { header.last_offset() } else { found };
        if first < expected {
            let expected = Offset::new(expected).unwrap_or(base);
            return Err(Fault::OffsetBack { expected, found });
        }
        match self.next_base {
            Some(next) if header.next_offset() > next.get() => {
                Err(Fault::OffsetRange { base, found: header.last_offset() })
            }
            _ => Ok(()),
        }
    }
}

impl Unconfirmed {
    fn new(base: i64, ends: &IndexEnds<'_>) -> Unconfirmed {
        let last = ends.last();
        let named = last.map(|entry| base.saturating_add(i64::from(entry.relative_offset)));
        Unconfirmed {
            base,
            indexed: (last.map(|entry| u64::from(entry.pos)), named),
            // An entry whose offset was clamped does not identify a batch.
            newest: ends.newest.filter(|entry| entry.relative_offset < COLUMN_MAX),
            next: base,
            last_pos: 0,
            greatest: -1,
            epoch: -1,
            has_producer: false,
            last_plain: None,
        }
    }

    fn offset(&self, relative: u32) -> i64 {
        self.base.saturating_add(i64::from(relative))
    }

    fn take(&mut self, pos: u64, header: &BatchHeader) -> Result<(), IndexMismatch> {
        let last = header.last_offset();
        let (begins, ends) = &mut self.indexed;
        begins.take_if(|begins| *begins == pos);
        // One entry may cover several batches of one append: it has the position of the first, and
        // an offset in the last.
        let is_inside = |offset| header.is_legacy() || header.base_offset <= offset;
        if let Some(named) = ends.take_if(|named| *named <= last)
            && (begins.is_some() || !is_inside(named))
        {
            return Err(IndexMismatch::NoSuchBatch(named));
        }
        let offset = self.newest.map(|newest| self.offset(newest.relative_offset));
        if let Some(offset) = offset.filter(|offset| *offset <= last) {
            let timestamp = self.newest.take().map(|newest| newest.timestamp);
            if !is_inside(offset) || timestamp != Some(header.max_timestamp) {
                return Err(IndexMismatch::WrongTimestamp { offset });
            }
        }
        self.next = header.next_offset();
        self.last_pos = pos;
        self.greatest = self.greatest.max(header.max_timestamp);
        self.epoch = self.epoch.max(header.leader_epoch);
        self.has_producer |= header.has_producer();
        self.last_plain = last_plain_offset(header).or(self.last_plain);
        Ok(())
    }

    /// Drops the entries that point into damage, because they cannot be checked.
    fn pass_damage(&mut self, row: &DamageRow) {
        self.next = self.next.max(row.next);
        let (begins, ends) = &mut self.indexed;
        begins.take_if(|begins| *begins < row.end_pos);
        ends.take_if(|named| *named < row.next);
        let base = self.base;
        self.newest.take_if(|newest| base + i64::from(newest.relative_offset) < row.next);
    }

    /// Fails if an entry is still unconfirmed after the last header, or an index is incomplete.
    fn finish(&self, ends: &IndexEnds<'_>, is_near: bool) -> Result<(), IndexMismatch> {
        if let Some(named) = self.indexed.1 {
            return Err(IndexMismatch::NoSuchBatch(named));
        }
        if let Some(newest) = self.newest {
            return Err(IndexMismatch::WrongTimestamp {
                offset: self.offset(newest.relative_offset),
            });
        }
        // If the newest record is near the end, all later headers were read, so the time index may
        // lag.
        let listed = ends.newest.map_or(-1, |newest| newest.timestamp);
        if self.greatest > listed && (!is_near || ends.newest.is_none()) {
            return Err(IndexMismatch::StaleTimeIndex);
        }
        if self.is_sparse(ends) { Err(IndexMismatch::Sparse) } else { Ok(()) }
    }

    /// Returns true if the offset index is empty or leaves a long tail unindexed, and a rebuild
    /// with the current settings would add entries.
    fn is_sparse(&self, ends: &IndexEnds<'_>) -> bool {
        // Offsets beyond the 31-bit relative range cannot be indexed.
        let can_be_named = index::relative_offset(self.base, self.next - 1).is_some();
        let interval = u64::from(ends.limits.interval_bytes);
        let gap = match ends.last() {
            Some(last) => {
                self.last_pos.saturating_sub(u64::from(last.pos)) > GAP_BYTES_MAX.max(interval)
            }
            None => self.last_pos > interval,
        };
        gap && can_be_named && !ends.is_full()
    }
}
