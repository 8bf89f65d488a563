//! Checks a batch's base offset, which no checksum covers, against its neighbours, and finds the
//! batch at which a scan may resume after damage.

use std::path::PathBuf;

use super::cursor::{FileCursor, WINDOW_BYTES};
use super::{Fault, INDEX_BYTES_MAX, resync};
use crate::format::batch::BatchHeader;
use crate::format::index;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::durable::marks::Mark;
use crate::types::Offset;

/// The number of batches examined after one whose base offset may be too high. Accepting such an
/// offset would cut all later batches as a torn tail.
const LOOKAHEAD_MAX: usize = 16;
/// The number of index entries that are tried after an invalid batch.
const HINTS_MAX: usize = 1024;

/// The offsets that a segment may hold.
#[derive(Clone, Copy, Debug)]
pub(super) struct OffsetBounds {
    pub base: Offset,
    pub next_base: Option<Offset>,
    /// Everything before this offset was once flushed.
    pub flushed: Offset,
}

impl OffsetBounds {
    /// Returns true if the whole segment was once flushed.
    pub fn is_sealed(&self) -> bool {
        self.next_base.is_some_and(|next| next <= self.flushed)
    }

    /// Verifies the batch at `pos`, where the offset `expected` is due. After damage, a gap in the
    /// offsets is less suspicious.
    pub fn verify<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
        expected: Offset,
        after_damage: bool,
    ) -> Result<Result<BatchHeader, Fault>, Errno> {
        let counted = cursor.verify(fs, pos)?.and_then(|header| self.counts(&header, expected));
        let Ok(header) = counted else { return Ok(counted) };
        Ok(match self.find_contradiction(fs, cursor, pos, &header, expected, after_damage)? {
            Some(next) => Err(Fault::OffsetAhead { last: header.last_offset(), next }),
            None => Ok(header),
        })
    }

    /// Returns the batch at `pos` if it is valid and may follow damage that starts at `next`.
    fn verify_after_damage<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
        next: Offset,
    ) -> Result<Option<BatchHeader>, Errno> {
        if pos >= cursor.len {
            return Ok(None);
        }
        Ok(self.verify(fs, cursor, pos, next, true)?.ok())
    }

    /// Checks that a batch does not start below `expected` and fits the index's 31-bit range. Old
    /// Kafka versions compacted segments beyond that range (KAFKA-6264). Such a batch is served
    /// without an index entry if it ends before the next segment.
    fn counts(&self, header: &BatchHeader, expected: Offset) -> Result<BatchHeader, Fault> {
        let base = self.base;
        if header.base_offset < expected.get() {
            return Err(Fault::OffsetBack { expected, found: header.base_offset });
        }
        // Blame the base offset and not the next segment's name, or that segment would be cut.
        if self.is_sealed() && self.next_base.is_some_and(|next| header.next_offset() > next.get())
        {
            return Err(Fault::OffsetRange { base, found: header.last_offset() });
        }
        match index::relative_offset(base.get(), header.last_offset()) {
            Some(_) => Ok(*header),
            None if self.next_base.is_some_and(|next| header.next_offset() <= next.get()) => {
                Ok(*header)
            }
            None => Err(Fault::OffsetRange { base, found: header.last_offset() }),
        }
    }

    /// Detects a base offset that is too high. Offset gaps are legal, so such a batch looks valid.
    /// Returns the base offset of a later valid batch that contradicts it.
    fn find_contradiction<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
        header: &BatchHeader,
        expected: Offset,
        after_damage: bool,
    ) -> Result<Option<i64>, Errno> {
        let end = header.next_offset();
        let is_past_flushed = end > self.flushed.get();
        if expected >= self.flushed || (header.base_offset == expected.get() && !is_past_flushed) {
            return Ok(None);
        }
        if self.next_base.is_none() && !after_damage && is_shifted(header, expected, self.flushed) {
            return Ok(Some(self.flushed.get()));
        }
        let mut at = pos + header.total_len() as u64;
        // After damage a gap is expected, and a lower offset may be payload inside a bad batch.
        let only_adjacent = after_damage && !is_past_flushed;
        for _ in 0..LOOKAHEAD_MAX {
            if at >= cursor.len {
                break;
            }
            let next = match cursor.header(fs, at)? {
                Ok(next) => next,
                Err(_) if only_adjacent => break,
                Err(_) => return find_lower_offset(fs, cursor, at, expected, end, is_past_flushed),
            };
            let goes_back = (expected.get()..end).contains(&next.base_offset);
            let may_follow = goes_back || index::relative_offset(end, next.base_offset).is_some();
            // A large batch with plausible offsets is not verified here, to avoid reading it twice.
            let is_read = next.total_len() <= WINDOW_BYTES || goes_back;
            let is_valid = may_follow && (!is_read || cursor.verify(fs, at)?.is_ok());
            if is_valid && goes_back {
                return Ok(Some(next.base_offset));
            } else if is_valid && !is_past_flushed {
                break;
            } else if !is_valid && !only_adjacent {
                return find_lower_offset(fs, cursor, at, expected, end, is_past_flushed);
            }
            at += next.total_len() as u64;
        }
        Ok(None)
    }
}

/// Returns true if a batch of the last segment starts after `expected`, and would end at the
/// recovery point if it started there. Its base offset is wrong then, even if no batch follows to
/// contradict it: a recovery point is the end of a batch, and that segment is never compacted.
pub(super) fn is_shifted(header: &BatchHeader, expected: Offset, recovery_point: Offset) -> bool {
    let count = header.next_offset() - header.base_offset;
    !header.is_legacy()
        && header.base_offset > expected.get()
        && expected.checked_add(count) == Some(recovery_point)
}

/// Continues [`OffsetBounds::find_contradiction`] after invalid bytes at `pos`: finds a batch that
/// starts in `expected..end`. Searches the rest of the file if `all`, or else up to the next valid
/// batch.
fn find_lower_offset<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    expected: Offset,
    end: i64,
    all: bool,
) -> Result<Option<i64>, Errno> {
    // Exclude the preallocated zeros, which would take long to search.
    cursor.find_used(fs, pos)?;
    let found = if all {
        resync::batch_between(fs, cursor, pos, expected.get()..end)?
    } else {
        resync::next_batch(fs, cursor, pos, expected)?
    };
    Ok(found.map(|(_, next)| next.base_offset).filter(|next| *next < end))
}

/// A segment's stored offset index. It may be stale, so its entries are only hints.
#[derive(Debug)]
pub(super) struct IndexHints {
    order: OffsetBounds,
    path: PathBuf,
    /// Loaded on first use, because most segments are intact.
    entries: Option<Vec<u8>>,
}

impl IndexHints {
    pub fn new(order: OffsetBounds, path: PathBuf) -> IndexHints {
        IndexHints { order, path, entries: None }
    }

    /// Uses these entries instead of the file's.
    pub fn with_entries(self, entries: Option<Vec<u8>>) -> IndexHints {
        IndexHints { entries, ..self }
    }

    fn entries<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> &[u8] {
        // An unreadable index yields no hints, and is rebuilt anyway.
        let read = || fs.read_file(&self.path, INDEX_BYTES_MAX).ok().flatten().unwrap_or_default();
        self.entries.get_or_insert_with(read)
    }

    /// Finds a valid batch before `pos` that matches its entry, or else the start of the segment.
    pub fn batch_before<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
    ) -> Result<Mark, Errno> {
        let base = self.order.base;
        let before = index::offset_entries(index::split_at_pos(self.entries(fs), pos).0).rev();
        for entry in before.take(HINTS_MAX).filter(|entry| u64::from(entry.pos) < pos) {
            let (pos, last) =
                (u64::from(entry.pos), base.checked_add(entry.relative_offset.into()));
            if let Ok(header) = cursor.verify(fs, pos)?
                && Offset::new(header.last_offset()) == last
                && let Some(end) = Offset::new(header.base_offset)
            {
                return Ok(Mark { end, pos });
            }
        }
        Ok(Mark { end: base, pos: 0 })
    }

    /// Finds the next valid batch after `pos` that does not contradict a later indexed one. Records
    /// may contain whole batches, for example a copy of another log, and resuming at one of those
    /// would lose all later batches with lower offsets.
    pub fn next_batch<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
        next: Offset,
    ) -> Result<Option<(u64, BatchHeader)>, Errno> {
        let order = self.order;
        let check = |fs: &mut BlockingFs<'_, I>, cursor: &mut FileCursor, pos: u64| {
            order.verify_after_damage(fs, cursor, pos, next)
        };
        if let Some(found) = resync::adjacent(fs, cursor, pos, check)? {
            return Ok(Some(found));
        }
        let indexed = self.next_indexed(fs, cursor, pos, next)?;
        let (end_pos, end) = match &indexed {
            Some((at, header)) => (*at, header.base_offset),
            None => (cursor.used_len(), i64::MAX),
        };
        let range = resync::SearchRange { bytes: pos + 1..end_pos, offsets: next.get()..end };
        Ok(resync::search(fs, cursor, &range, check)?.or(indexed))
    }

    /// The first indexed batch after `pos` that is valid and matches its entry.
    fn next_indexed<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
        next: Offset,
    ) -> Result<Option<(u64, BatchHeader)>, Errno> {
        let order = self.order;
        let after = index::offset_entries(index::split_at_pos(self.entries(fs), pos + 1).1);
        // The entries of a damaged index are not in order.
        for entry in after.take(HINTS_MAX).filter(|entry| u64::from(entry.pos) > pos) {
            let at = u64::from(entry.pos);
            let last = order.base.get().saturating_add(i64::from(entry.relative_offset));
            // Kafka may index several batches of one append with a single entry.
            let found = order.verify_after_damage(fs, cursor, at, next)?;
            if let Some(header) = found.filter(|header| header.last_offset() <= last) {
                return Ok(Some((at, header)));
            }
        }
        Ok(None)
    }
}
