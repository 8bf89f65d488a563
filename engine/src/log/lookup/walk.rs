//! Walks the batch headers of a segment, and delimits the damage if it meets an invalid one.

use super::LogRef;
use super::reader::LookupStep;
use crate::format::batch::{BatchError, BatchHeader, HEADER_LEN};
use crate::format::cut_name::CutReason;
use crate::format::stored;
use crate::io::{Errno, FileId};
use crate::log::damage::Damage;
use crate::log::segments::segment::Segment;
use crate::throttle::log_seldom;
use crate::types::Offset;

/// The size of one read of a header scan, which covers an index interval.
const SCAN_BYTES: u32 = 8 << 10;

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
    /// The start of a damaged range whose end is being searched.
    bad: Option<u64>,
    /// The walk has restarted at an earlier index entry.
    went_back: bool,
    /// According to the index, the walk's first batch starts at or before this offset.
    promised: Option<Offset>,
    /// The last batch that was passed, if it ended beyond the bytes that were read.
    unchecked: Option<UncheckedBatch>,
    /// The positions of the segment's indexed batches, once the lookup has met an invalid header.
    /// The shard may drop the index itself during any read, and damage would then seem to reach to
    /// the end of the segment.
    indexed: Option<Vec<u32>>,
}

/// A batch whose length nothing has confirmed.
#[derive(Copy, Clone, Debug)]
struct UncheckedBatch {
    pos: u64,
    end_pos: u64,
    base: Offset,
}

impl BatchWalk {
    /// Starts at `pos`, where the index claims a batch with a base offset of at most `promised`.
    pub fn begin(&mut self, segment: &Segment, pos: u64, promised: Offset) {
        let next = (pos == 0).then_some(segment.base());
        let indexed = self.indexed.take().map(|old| segment.index().positions().unwrap_or(old));
        *self = BatchWalk { next, promised: Some(promised), indexed, ..BatchWalk::default() };
    }

    fn indexed(&self) -> impl Iterator<Item = u64> {
        self.indexed.iter().flatten().map(|pos| u64::from(*pos))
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

    /// Returns true if the base offset that follows the first batch of `bytes` shows that batch to
    /// be damaged. A wrong length or offset would otherwise hide the intact batches behind it.
    fn is_contradicted(&self, header: &BatchHeader, bytes: &[u8]) -> bool {
        let Some((batch, rest)) = bytes.split_at_checked(header.total_len()) else { return false };
        let following = rest.first_chunk().map(|base| i64::from_be_bytes(*base));
        if following == Some(header.next_offset()) || rest.is_empty() || header.is_legacy() {
            return false;
        }
        // No checksum covers a base offset. If this batch overlaps the next one, its own offset is
        // the damaged one when its records exactly fill the range between its two neighbours.
        let count = header.next_offset() - header.base_offset;
        let is_shifted = following.is_some_and(|following| {
            let fills_gap = |next: Offset| following.checked_sub(count) == Some(next.get());
            following < header.next_offset() && self.next.is_none_or(fills_gap)
        });
        is_shifted || stored::verify(batch).is_err()
    }

    /// Notes that all batches before `next` were passed.
    pub fn pass(&mut self, next: Option<Offset>) {
        self.next = self.next.max(next);
    }

    /// Notes that a known damaged range was passed. It may be the one that was being delimited.
    pub fn pass_damage(&mut self, damage: Damage) {
        self.pass(Some(damage.next));
        self.bad.take_if(|bad| *bad >= damage.pos);
        self.unchecked = None;
    }

    pub fn is_in_damage(&self) -> bool {
        self.bad.is_some()
    }

    /// Handles an invalid header at `pos`, and returns the position to read next. The walk first
    /// backs up to learn the expected offset, and then delimits the damage with [`Self::resync`].
    /// Returns `None` if the lookup must start again, to load an index that was dropped.
    pub fn on_bad_header(&mut self, log: &mut LogRef<'_>, number: u32, pos: u64) -> Option<u64> {
        match log.segment(number).index().positions() {
            // The next call of `begin` fills the list.
            None if self.indexed.is_none() => {
                self.indexed = Some(Vec::new());
                return None;
            }
            None => {}
            positions => self.indexed = positions,
        }
        if self.next.is_some() {
            self.bad = Some(pos);
            self.unchecked.take_if(|batch| batch.end_pos != pos);
            return Some(self.unchecked.map_or(pos, |batch| batch.pos));
        }
        // Two entries that point at no batch mean that the index is corrupt.
        let (segment, doubted) = (log.segment(number), self.went_back);
        let back = self.indexed().take_while(|at| *at < pos && !doubted).last().unwrap_or(0);
        self.begin(segment, back, self.promised.unwrap_or(segment.base()));
        self.went_back = true;
        if doubted {
            log.mark_index_corrupt(number);
        }
        Some(back)
    }

    /// Searches for the end of the damage in `bytes`, read at `pos`: first among the batches before
    /// the next index entry, and then at each indexed batch that is visible.
    pub fn resync(&mut self, log: &mut LogRef<'_>, number: u32, pos: u64, bytes: &[u8]) -> Resync {
        let segment = log.segment(number);
        let end = segment.progress().visible().pos;
        let indexed = self.indexed().find(|at| *at > pos).filter(|next| *next < end);
        let interval = log.bounds_of(number, segment.damage().next_or(pos, indexed.unwrap_or(end)));
        // A wrong length is to blame if another batch starts within the bytes that it claims.
        if let Some(batch) = self.unchecked.take() {
            let chain = find_chain(bytes, pos, SegmentBounds { base: batch.base, ..interval });
            if chain.map_or(interval.end_pos, |(at, _)| at) >= batch.end_pos {
                return Resync::ContinueAt(batch.end_pos);
            }
            (self.bad, self.next) = (Some(pos), Some(batch.base));
        }
        let found = if self.bad == Some(pos) {
            let base = self.next.unwrap_or(interval.base);
            find_chain(bytes, pos, SegmentBounds { base, ..interval })
        } else {
            let header = stored::parse_header(bytes).ok();
            let header = header.filter(|header| self.fits(header, pos, log.bounds_of(number, end)));
            header.and_then(|header| Some((pos, Offset::new(header.base_offset)?)))
        };
        let known = segment.damage().at(interval.end_pos).map(|known| (known.pos, known.first));
        let (end_pos, next) = match (found.or(known), indexed) {
            (Some(found), _) => found,
            (None, Some(indexed)) => return Resync::ContinueAt(indexed),
            (None, None) => (end, log.segments.next_base(number).unwrap_or(log.ends.high)),
        };
        Resync::Damaged(self.end_damage(log, number, end_pos, next))
    }

    fn end_damage(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        end_pos: u64,
        next: Offset,
    ) -> Damage {
        let pos = self.bad.take().expect("the walk is inside damage");
        let first = self.next.map_or(next, |first| first.min(next));
        self.next = Some(next);
        let damage = Damage { pos, end_pos, first, next, reason: CutReason::Header };
        log.record_damage(number, damage);
        damage
    }
}

/// Searches `bytes`, read at `pos`, for the first later batch from which headers with ascending
/// offsets lead exactly to the end of `bounds`. A batch inside a record's value starts no such
/// chain. Returns the batch's position and base offset.
fn find_chain(bytes: &[u8], pos: u64, bounds: SegmentBounds) -> Option<(u64, Offset)> {
    let len = usize::try_from(bounds.end_pos - pos).ok()?;
    let header_at = |at: usize| stored::parse_header(bytes.get(at..)?).ok();
    (1..bytes.len().min(len)).find_map(|start| {
        let (mut at, mut next) = (start, bounds.base.get());
        while at < len {
            let header = header_at(at).filter(|it| !it.is_legacy() && it.base_offset >= next)?;
            (at, next) = (at + header.total_len(), header.next_offset());
        }
        let base = Offset::new(header_at(start)?.base_offset)?;
        (at == len && next <= bounds.limit.get()).then_some((pos + start as u64, base))
    })
}

/// The outcome of one step of the search for the end of a damaged range.
#[derive(Debug)]
pub(super) enum Resync {
    /// The extent of the damage is still unknown, and the walk continues at this position.
    ContinueAt(u64),
    /// Valid batches resume after this range.
    Damaged(Damage),
}

#[derive(Debug)]
pub(super) enum HeaderScan {
    /// The position and header of the wanted batch.
    Found(u64, BatchHeader),
    /// The scan continues at this position.
    More(u64),
    Bad(u64),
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
            Ok(header) if walk.is_contradicted(&header, rest) => return HeaderScan::Bad(at),
            Ok(header) if wanted(&header) => return HeaderScan::Found(at, header),
            Ok(header) => {
                let end_pos = at + header.total_len() as u64;
                let is_unchecked = header.total_len() >= rest.len() && !header.is_legacy();
                let base = Offset::new(header.base_offset).filter(|_| is_unchecked);
                walk.unchecked = base.map(|base| UncheckedBatch { pos: at, end_pos, base });
                walk.pass(Offset::new(header.next_offset()));
                at = end_pos;
            }
            Err(BatchError::NeedMore { .. }) => break,
            Err(_) => return HeaderScan::Bad(at),
        }
    }
    HeaderScan::More(at)
}

impl LogRef<'_> {
    /// Returns `bytes`, read at `pos`, if they suffice for a header scan. Otherwise the error is
    /// the step for the caller, or `None` to repeat a short read.
    pub(super) fn header_window<'b, T>(
        &mut self,
        number: u32,
        file: FileId,
        pos: u64,
        bytes: Option<&'b [u8]>,
    ) -> Result<&'b [u8], Option<LookupStep<T>>> {
        let segment = self.segment(number);
        // A read that reached into the next damage would fail, if that is unreadable.
        let end = segment.damage().next_or(pos, segment.progress().visible().pos);
        let end = self.readable_end(number, pos, end)?;
        let (base, left) = (segment.base(), end - pos);
        let max = u32::try_from(left).unwrap_or(u32::MAX).min(SCAN_BYTES);
        match bytes {
            None => Err(Some(LookupStep::Read { file, pos, max })),
            Some([]) => {
                let (path, why) = (self.log_path(base), self.file_ended(base, pos));
                log_seldom!(error, "lookup: {why}");
                Err(Some(LookupStep::Failed { path, errno: Errno::EIO }))
            }
            // The last message may be a legacy one, which is shorter than a batch header.
            Some(bytes) if bytes.len() < HEADER_LEN.min(max as usize) => Err(None),
            Some(bytes) => Ok(bytes),
        }
    }

    pub(super) fn bounds_of(&self, number: u32, end_pos: u64) -> SegmentBounds {
        let base = self.segments.get(number).map_or(Offset::ZERO, Segment::base);
        let limit = self.segments.next_base(number).unwrap_or(self.ends.staged);
        SegmentBounds { base, limit, end_pos }
    }
}
