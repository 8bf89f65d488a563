//! Damaged byte ranges. They are reported and never truncated, and readers still get the records
//! around them. Recovery, lookups and the inspections of `suspects.rs` find them.

use std::ops::Range;

use crate::format::batch::BatchHeader;
use crate::format::cut_name::CutReason;
use crate::format::damage::DamageRow;
use crate::format::marker::MARKER_LEN;
use crate::types::Offset;

/// A damaged byte range. It is empty if it stands for records that are missing at a file's end.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub pos: u64,
    /// The position at which valid batches resume.
    pub end_pos: u64,
    /// The first lost offset.
    pub first: Offset,
    /// The first offset after the lost ones.
    pub next: Offset,
    pub reason: CutReason,
}

impl Damage {
    /// Returns true if the drive has failed to read these bytes. That may pass.
    pub fn is_unreadable(&self) -> bool {
        self.reason == CutReason::Unreadable
    }

    /// Returns true if the file ends within the range, so that it may have had more bytes.
    pub fn is_cut_short(&self) -> bool {
        matches!(self.reason, CutReason::Missing | CutReason::Short)
    }

    /// Returns false if the range had no transaction marker. `header` is what it begins with now.
    pub(super) fn may_hide_marker(&self, header: Option<&BatchHeader>) -> bool {
        let offsets = self.next.since(self.first);
        let counts = header.map(|it| [it.next_offset() - it.base_offset, it.records_count.into()]);
        let is_one_batch = offsets == 1 || counts.is_some_and(|counts| counts.contains(&offsets));
        let has_other_size = self.end_pos - self.pos != MARKER_LEN as u64 && !self.is_cut_short();
        // A marker would need damage in two fields to look like this.
        let is_record = |it: &BatchHeader| {
            let is_like_marker = it.is_transactional() && it.base_sequence == -1;
            offsets == 1 && it.records_count == 1 && !it.is_control() && !is_like_marker
        };
        offsets > 0 && !(is_one_batch && has_other_size) && !header.is_some_and(is_record)
    }

    pub(super) fn overlaps(&self, bytes: &Range<u64>) -> bool {
        self.pos < bytes.end && bytes.start < self.end_pos
    }
}

/// The known damage of one segment.
#[derive(Debug)]
pub(super) struct SegmentDamage {
    /// The damaged ranges, ordered by position.
    ranges: Vec<Damage>,
    /// The index has misled a lookup, and that was logged.
    is_index_corrupt: bool,
}

impl SegmentDamage {
    pub fn new(ranges: Vec<Damage>) -> SegmentDamage {
        SegmentDamage { ranges, is_index_corrupt: false }
    }

    pub fn ranges(&self) -> &[Damage] {
        &self.ranges
    }

    /// The records that are missing behind the end of the file.
    pub fn missing_tail(&self) -> Option<Damage> {
        self.ranges.last().copied().filter(|damage| damage.pos == damage.end_pos)
    }

    /// The damaged range that holds the byte at `pos`.
    pub fn at(&self, pos: u64) -> Option<Damage> {
        let at = self.ranges.partition_point(|damage| damage.end_pos <= pos);
        self.ranges.get(at).filter(|damage| damage.pos <= pos).copied()
    }

    /// The start of the first damaged range after `pos`, or `end` if that is closer.
    pub fn next_or(&self, pos: u64, end: u64) -> u64 {
        let next = self.ranges.get(self.ranges.partition_point(|damage| damage.pos <= pos));
        next.map_or(end, |next| next.pos.min(end))
    }

    /// Adds a range. Returns false if it overlaps a known one.
    pub fn insert(&mut self, damage: Damage) -> bool {
        let at = self.ranges.partition_point(|known| known.end_pos <= damage.pos);
        let is_new = self.ranges.get(at).is_none_or(|known| known.pos >= damage.end_pos);
        if is_new {
            self.ranges.insert(at, damage);
        }
        is_new
    }

    /// Takes the result of an inspection of `bytes`. Unreadable ranges in them are replaced.
    /// Corrupt ones stay until a restart, because the producers' state may have been built without
    /// them. A range with any unreadable part counts as unreadable, so that it is inspected again.
    pub fn replace(&mut self, bytes: &Range<u64>, found: &[Damage]) {
        let is_inside = |old: &Damage| bytes.start <= old.pos && old.end_pos <= bytes.end;
        self.ranges.retain(|old| !(old.is_unreadable() && is_inside(old)));
        for mut new in found.iter().copied() {
            let bytes = new.pos..new.end_pos;
            for old in self.ranges.extract_if(.., |old| old.overlaps(&bytes)) {
                (new.pos, new.first) = (new.pos, new.first).min((old.pos, old.first));
                (new.end_pos, new.next) = (new.end_pos, new.next).max((old.end_pos, old.next));
                new.reason = if new.is_unreadable() { new.reason } else { old.reason };
            }
            self.insert(new);
        }
    }

    /// Marks the index as corrupt. Returns false if it already was.
    pub fn mark_index_corrupt(&mut self) -> bool {
        !std::mem::replace(&mut self.is_index_corrupt, true)
    }

    /// Notes that the index was rebuilt.
    pub fn note_index_rebuilt(&mut self) {
        self.is_index_corrupt = false;
    }
}

/// Builds the rows of the damage list from each segment's base offset and damage.
pub(super) fn rows<'s>(segments: impl Iterator<Item = (Offset, &'s [Damage])>) -> Vec<DamageRow> {
    segments.flat_map(|(base, all)| all.iter().map(move |damage| row(base, damage))).collect()
}

fn row(base: Offset, damage: &Damage) -> DamageRow {
    DamageRow {
        base: base.get(),
        pos: damage.pos,
        end_pos: damage.end_pos,
        first: damage.first.get(),
        next: damage.next.get(),
        reason: damage.reason,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_error_that_passes_beside_a_corrupt_batch_costs_only_that_batch() {
        let range = |bytes: Range<u64>, reason| {
            let offset = |pos| Offset::new(pos as i64 / 100).unwrap();
            let (first, next) = (offset(bytes.start), offset(bytes.end));
            Damage { pos: bytes.start, end_pos: bytes.end, first, next, reason }
        };
        let corrupt = range(300..400, CutReason::Checksum);
        let mut known = SegmentDamage::new(vec![corrupt]);
        known.replace(&(0..900), &[range(0..900, CutReason::Unreadable)]);
        known.replace(&(0..900), &[corrupt]);
        assert_eq!(known.ranges(), [corrupt]);
    }
}
