//! Walks the batch headers of a segment, and delimits the damage if it meets an invalid one.

use super::Readable;
use crate::format::batch::BatchHeader;
use crate::format::cut_name::CutReason;
use crate::format::stored;
use crate::log::damage::Damage;
use crate::log::segments::segment::Segment;
use crate::types::Offset;

/// The offsets and bytes that a segment's batches must stay within. A batch's checksum covers
/// neither its base offset nor its length, and a corrupt index may point anywhere.
#[derive(Copy, Clone, Debug)]
pub(super) struct SegmentBounds {
    base: Offset,
    /// The exclusive upper bound of the segment's offsets.
    limit: Offset,
    pub end_pos: u64,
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
}

impl BatchWalk {
    /// Starts at `pos`, where the index claims a batch with a base offset of at most `promised`.
    pub fn begin(&mut self, segment: &Segment, pos: u64, promised: Offset) {
        let next = (pos == 0).then_some(segment.base());
        *self = BatchWalk { next, promised: Some(promised), ..BatchWalk::default() };
    }

    /// Returns true if this header is plausible at `pos`. Legacy headers have no base offset.
    pub fn fits(&self, header: &BatchHeader, pos: u64, bounds: SegmentBounds) -> bool {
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

    pub fn is_lost(&self) -> bool {
        self.bad.is_some()
    }

    /// Handles an invalid header at `pos`. The walk first backs up to learn the expected offset,
    /// and then skips to the next indexed batch that is visible.
    pub fn lost_at(&mut self, log: &mut Readable<'_>, number: u32, pos: u64) -> Lost {
        let segment = log.segment(number);
        if self.next.is_none() {
            // Two entries that point at no batch mean that the index is corrupt.
            let doubted = self.went_back;
            let back = if doubted { 0 } else { segment.index().indexed_before(pos) };
            self.begin(segment, back, self.promised.unwrap_or(segment.base()));
            self.went_back = true;
            if doubted {
                log.doubt_index(number);
            }
            return Lost::LookAt(back);
        }
        self.bad.get_or_insert(pos);
        let end = segment.progress().visible().pos;
        match segment.index().next_indexed(pos).filter(|next| *next < end) {
            Some(next) => Lost::LookAt(next),
            None => {
                let behind = log.segments.next_base(number);
                let next = behind.unwrap_or(log.ends.high);
                Lost::Is(self.lost_until(log, number, end, next))
            }
        }
    }

    /// Returns the damaged range before `pos`, if `bytes`, read there, start with a valid header.
    pub fn found_again(
        &mut self,
        log: &mut Readable<'_>,
        number: u32,
        pos: u64,
        bytes: &[u8],
    ) -> Option<Damage> {
        let header = stored::parse_header(bytes).ok()?;
        let end_pos = log.segments.get(number)?.progress().visible().pos;
        if !self.fits(&header, pos, log.bounds_of(number, end_pos)) {
            return None;
        }
        let next = Offset::new(header.base_offset)?;
        Some(self.lost_until(log, number, pos, next))
    }

    fn lost_until(
        &mut self,
        log: &mut Readable<'_>,
        number: u32,
        end_pos: u64,
        next: Offset,
    ) -> Damage {
        let pos = self.bad.take().expect("the walk is inside damage");
        let first = self.next.map_or(next, |first| first.min(next));
        self.next = Some(next);
        let damage = Damage { pos, end_pos, first, next, reason: CutReason::Header };
        log.damage_met(number, damage);
        damage
    }
}

/// The outcome of an invalid header.
#[derive(Debug)]
pub(super) enum Lost {
    /// The extent of the damage is still unknown, and the walk continues at this position.
    LookAt(u64),
    /// Valid batches resume after this range.
    Is(Damage),
}

impl Readable<'_> {
    pub(super) fn bounds_of(&self, number: u32, end_pos: u64) -> SegmentBounds {
        let base = self.segments.get(number).map_or(Offset::ZERO, Segment::base);
        let limit = self.segments.next_base(number).unwrap_or(self.ends.staged);
        SegmentBounds { base, limit, end_pos }
    }
}
