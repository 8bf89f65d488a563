//! Walks the batch headers of a segment. An invalid one makes its bytes suspect.

use std::ops::Range;

use super::LogRef;
use super::reader::LookupStep;
use crate::format::batch::{BatchError, BatchHeader, HEADER_LEN};
use crate::format::stored;
use crate::io::{Errno, FileId};
use crate::log::damage::Damage;
use crate::log::segments::segment::Segment;
use crate::throttle::log_seldom;
use crate::types::Offset;

/// The size of one read of a header scan, which covers an index interval.
pub(super) const SCAN_BYTES: u64 = 8 << 10;

/// After this many reads in a row that end within a header, the file is taken to end there.
const SHORT_READS_MAX: u32 = 64;

/// The offsets and bytes that a segment's batches must stay within. A batch's checksum covers
/// neither its base offset nor its length, and a corrupt index may point anywhere.
#[derive(Copy, Clone, Debug)]
pub(super) struct SegmentBounds {
    base: Offset,
    /// The exclusive upper bound of the segment's offsets.
    limit: Offset,
    end_pos: u64,
}

#[derive(Debug, Default)]
pub(super) struct BatchWalk {
    /// The offset after the last batch that was passed, if any.
    next: Option<Offset>,
    /// The walk has restarted at an earlier index entry.
    went_back: bool,
    /// According to the index, the walk's first batch starts at or before this offset.
    promised: Option<Offset>,
    last: Option<PassedBatch>,
    short_reads: u32,
}

/// A batch that was passed by its header alone.
#[derive(Copy, Clone, Debug)]
struct PassedBatch {
    pos: u64,
    /// Its base offset was compared with the batch before it.
    is_placed: bool,
}

/// What a lookup has to do before it may skip offsets that seem to be missing.
pub(super) enum GapDoubt {
    /// The base offset of the last batch may be too low, so the walk restarts here.
    WalkFrom(u64),
    /// These bytes, the last batch, may hold more records than its header says.
    Check(Range<u64>),
}

impl BatchWalk {
    /// Starts at `pos`, where the index claims a batch with a base offset of at most `promised`.
    pub fn begin(&mut self, segment: &Segment, pos: u64, promised: Offset) {
        let next = (pos == 0).then_some(segment.base());
        *self = BatchWalk { next, promised: Some(promised), ..BatchWalk::default() };
    }

    /// Returns true if this header is plausible at `pos`. Legacy headers have no base offset.
    fn fits(&self, header: &BatchHeader, pos: u64, bounds: SegmentBounds) -> bool {
        let from = self.next.filter(|_| !header.is_legacy()).unwrap_or(bounds.base).get();
        // If the index is wrong, the wanted offset may lie before `pos`.
        let is_as_promised = self.next.is_some()
            || header.is_legacy()
            || self.promised.is_none_or(|promised| header.base_offset <= promised.get());
        is_as_promised
            && header.base_offset >= from
            && header.next_offset() <= bounds.limit.get()
            && pos.saturating_add(header.total_len() as u64) <= bounds.end_pos
    }

    /// Notes that all batches before `next` were passed.
    pub fn pass(&mut self, next: Option<Offset>) {
        self.next = self.next.max(next);
    }

    pub fn pass_damage(&mut self, damage: Damage) {
        self.pass(Some(damage.next));
        self.last = None;
    }

    /// Restarts at the index entry before `pos`. After a second time, that is the segment's start.
    fn go_back(&mut self, segment: &Segment, pos: u64) -> u64 {
        let entry = segment.index().entries_in(0..pos).next_back().filter(|_| !self.went_back);
        let back = entry.map_or(0, |entry| entry.pos.into());
        self.begin(segment, back, self.promised.unwrap_or(segment.base()));
        self.went_back = true;
        back
    }

    /// Handles an invalid header at `pos`. The walk's first one may be the fault of the index, so
    /// the walk returns an earlier position then. Otherwise the lookup fails until an inspection
    /// has delimited the damage.
    pub fn on_bad_header<T>(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        pos: u64,
    ) -> Result<u64, LookupStep<T>> {
        if self.next.is_some() {
            return Err(log.fail_on(number, self.last.map_or(pos, |last| last.pos)..pos + 1));
        }
        // Two entries that point at no batch mean that the index is corrupt.
        if self.went_back {
            log.mark_index_corrupt(number);
        }
        Ok(self.go_back(log.segment(number), pos))
    }

    /// Returns `bytes`, the result of a read of `wanted`, if they suffice for a header. Otherwise
    /// the error is the step for the caller.
    pub fn window<'b, T>(
        &mut self,
        log: &mut LogRef<'_>,
        (number, file): (u32, FileId),
        wanted: Range<u64>,
        bytes: Option<&'b [u8]>,
    ) -> Result<&'b [u8], LookupStep<T>> {
        let (segment, pos) = (log.segment(number), wanted.start);
        // A read that reached into the next damage would fail, if that is unreadable.
        let end = segment.damage().next_or(pos, segment.progress().visible().pos);
        let max = (log.readable_end(number, pos, end)?.min(wanted.end) - pos) as u32;
        let Some(bytes) = bytes else { return Err(LookupStep::Read { file, pos, max }) };
        // The last message may be a legacy one, which is shorter than a batch header.
        if bytes.len() >= HEADER_LEN.min(max as usize) {
            self.short_reads = 0;
            return Ok(bytes);
        }
        self.short_reads += 1;
        if !bytes.is_empty() && self.short_reads < SHORT_READS_MAX {
            return Err(LookupStep::Read { file, pos, max });
        }
        let base = segment.base();
        let why = log.file_ended(base, pos + bytes.len() as u64);
        log_seldom!(error, "lookup: {why}");
        Err(LookupStep::Failed { path: log.log_path(base), errno: Errno::EIO })
    }

    /// Handles a gap in the offsets at `pos`. Compaction leaves gaps, but so does a damaged header
    /// of the batch before.
    pub fn doubt_gap(&mut self, segment: &Segment, pos: u64) -> Option<GapDoubt> {
        let last = self.last.take()?;
        segment.unchecked().first_in(last.pos..pos)?;
        Some(if last.is_placed {
            GapDoubt::Check(last.pos..pos)
        } else {
            GapDoubt::WalkFrom(self.go_back(segment, last.pos))
        })
    }
}

#[derive(Debug)]
pub(super) enum HeaderScan {
    /// The position and header of the wanted batch.
    Found(u64, BatchHeader),
    /// The scan continues at this position.
    More(u64),
    Bad(u64),
}

/// Returns true if `bytes` reach the base offset that follows their first batch, and that is too
/// low. One of the two is damaged then.
pub(super) fn overlaps_next(header: &BatchHeader, bytes: &[u8]) -> bool {
    let following = bytes.get(header.total_len()..).and_then(<[u8]>::first_chunk);
    following.is_some_and(|base| i64::from_be_bytes(*base) < header.next_offset())
}

/// Scans the headers in `bytes`, read at `pos`, for the first one that `wanted` accepts.
pub(super) fn scan_headers(
    bytes: &[u8],
    pos: u64,
    bounds: SegmentBounds,
    walk: &mut BatchWalk,
    mut wanted: impl FnMut(&BatchHeader) -> bool,
) -> HeaderScan {
    let mut at = pos;
    while at < bounds.end_pos {
        let Ok(skip) = usize::try_from(at - pos) else { break };
        let Some(rest) = bytes.get(skip..) else { break };
        match stored::parse_header(rest) {
            Ok(header) if !walk.fits(&header, at, bounds) => return HeaderScan::Bad(at),
            Ok(header) if !overlaps_next(&header, rest) && wanted(&header) => {
                return HeaderScan::Found(at, header);
            }
            Ok(header) => {
                walk.last = Some(PassedBatch { pos: at, is_placed: walk.next.is_some() });
                walk.pass(Offset::new(header.next_offset()));
                at += header.total_len() as u64;
            }
            Err(BatchError::NeedMore { .. }) => break,
            Err(_) => return HeaderScan::Bad(at),
        }
    }
    HeaderScan::More(at)
}

impl LogRef<'_> {
    /// Makes invalid bytes suspect, and returns the failure of the lookup that has met them.
    pub(super) fn fail_on<T>(&mut self, number: u32, bytes: Range<u64>) -> LookupStep<T> {
        let base = self.segment(number).base();
        self.check_failed(base, bytes);
        LookupStep::Failed { path: self.log_path(base), errno: Errno::EBADMSG }
    }

    pub(super) fn bounds_of(&self, number: u32, end_pos: u64) -> SegmentBounds {
        let base = self.segments.get(number).map_or(Offset::ZERO, Segment::base);
        let limit = self.segments.next_base(number).unwrap_or(self.ends.staged);
        SegmentBounds { base, limit, end_pos }
    }
}
