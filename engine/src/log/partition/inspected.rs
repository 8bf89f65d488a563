//! Lets another thread inspect the suspect bytes of an open log, and takes its findings into the
//! damage list. An inspection blocks, and a worn drive may take seconds for each bad sector.

use std::ops::Range;

use super::Partition;
use crate::format::damage::Suspect;
use crate::io::{Errno, FileId};
use crate::log::lookup::damage::log_new_damage;
use crate::log::lookup::suspects::SuspectBytes;
use crate::log::recovery::inspect::{Findings, Inspection};
use crate::log::{Damage, FileRange};
use crate::throttle::log_seldom;
use crate::types::{Offset, WallMs};

impl Partition {
    /// Takes another thread's report of damage.
    pub fn suspect(&mut self, Suspect { base, bytes }: Suspect) {
        if let Some(base) = Offset::new(base) {
            self.lookup.suspects_mut().add(base, bytes);
            self.common.wake.soon();
        }
    }

    /// Reports that a read of the segment at `base` has failed with `EIO`.
    pub(crate) fn read_failed(&mut self, base: Offset, bytes: Range<u64>) {
        self.log_ref().read_failed(base, bytes);
    }

    /// The base offset of the segment that has this open file.
    pub(crate) fn segment_of(&self, file: FileId) -> Option<Offset> {
        Some(self.segments.iter().find(|one| one.open_file() == Some(file))?.base())
    }

    /// Returns true if a reader at `offset` could meet damage that is not listed yet.
    #[inline]
    pub(crate) fn is_suspect_from(&self, offset: i64) -> bool {
        let suspects = self.lookup.suspects();
        let base = || self.segment_base_of(Offset::new(offset).unwrap_or_default());
        !suspects.is_empty() && suspects.any_from(base())
    }

    /// Returns true if the damage that begins at this offset is a read error.
    pub(crate) fn is_unreadable_at(&self, first: Offset) -> bool {
        let segment = self.segments.get(self.segments.floor(first));
        let mut ranges = segment.iter().flat_map(|one| one.damage().ranges());
        ranges.any(|damage| damage.first == first && damage.is_unreadable())
    }

    /// Returns true if the log's read errors have outlasted several retries. A poisoned log makes
    /// none, and needs a restart anyway.
    pub(crate) fn are_read_errors_lasting(&self) -> bool {
        let are_lasting = self.lookup.suspects().are_errors_lasting() || !self.health.is_writable();
        are_lasting && !self.health.is_poisoned()
    }

    /// The position of the first damage after `range`, where read-ahead must end.
    pub(crate) fn damage_after(&self, range: &FileRange) -> u64 {
        let segment = self.segments.by_base(range.segment).filter(|_| self.lookup.has_damage());
        segment.map_or(u64::MAX, |(_, one)| one.damage().next_or(range.pos, u64::MAX))
    }

    /// Returns the inspection that is due. Its result must go to [`Partition::inspected`].
    #[inline]
    pub fn next_inspection(&mut self, wall: WallMs) -> Option<Inspection> {
        let suspect = self.lookup.suspects().next()?.clone();
        self.begin_inspection(suspect, wall)
    }

    #[cold]
    fn begin_inspection(&mut self, suspect: SuspectBytes, wall: WallMs) -> Option<Inspection> {
        let SuspectBytes { base, mut bytes, is_retry, .. } = suspect;
        if self.swap_gate.is_running() {
            return None;
        }
        // Only flushed bytes are listed, and a roll flushes them. It also spares the next recovery
        // this segment, and appends its bad sectors.
        if base == self.segments.active().base() && !is_retry {
            _ = self.roll(wall);
        }
        // After a failed flush or swap, the files may not have what the log has.
        let is_reliable = !self.health.is_poisoned() && self.swap_gate.is_idle();
        let Some((_, segment)) = self.segments.by_base(base).filter(|_| is_reliable) else {
            self.lookup.suspects_mut().end();
            self.common.wake.soon();
            return None;
        };
        let (flushed, is_rolled) =
            (segment.progress().flushed(), base < self.segments.active().base());
        if is_rolled && !segment.progress().is_flushed() && self.health.is_healthy() {
            return None;
        }
        for known in segment.damage().ranges() {
            if known.overlaps(&bytes) {
                bytes = bytes.start.min(known.pos)..bytes.end.max(known.end_pos);
            }
        }
        let index = segment.index().entries().map(|(offsets, _)| offsets.to_vec());
        let dir = self.common.dir.clone();
        self.lookup.suspects_mut().begin();
        Some(Inspection { dir, base, end: flushed.end, end_pos: flushed.pos, bytes, index })
    }

    /// Takes the result of the running inspection. No swap has begun since that did.
    pub fn inspected(&mut self, base: Offset, result: Result<Findings, Errno>) {
        // A log that was reopened gets the result of its predecessor's inspection.
        if !self.lookup.suspects().is_running() {
            return;
        }
        self.common.wake.soon();
        let Some(suspect) = self.lookup.suspects_mut().end().filter(|one| one.base == base) else {
            return;
        };
        let Some((number, _)) = self.segments.by_base(base) else { return };
        let (segment, dir) =
            (self.segments.get_mut(number).expect("it was just found"), &self.common.dir);
        let Findings { bytes, damage } = match result {
            Ok(findings) => findings,
            Err(errno) => {
                let dir = dir.display();
                return log_seldom!(error, %dir, %base, %errno, "inspecting a segment has failed");
            }
        };
        let before = segment.damage().ranges().to_vec();
        segment.damage_mut().replace(&bytes, &damage);
        let after = segment.damage().ranges();
        for new in after.iter().filter(|new| !before.contains(new)) {
            log_new_damage(dir, base, *new);
            self.lookup.suspects_mut().retry_soon();
        }
        let is_gone = |old: &&Damage| !after.iter().any(|it| it.overlaps(&(old.pos..old.end_pos)));
        for Damage { first, next, .. } in before.iter().filter(is_gone) {
            let dir = dir.display();
            tracing::warn!(%dir, %first, %next, "these offsets are readable and served again");
        }
        if after != before {
            self.lookup.damage().note_change(segment);
        }
        if suspect.is_invalid && damage.is_empty() {
            self.acquit(number, base);
        }
    }

    /// The drive has valid batches where a reader has refused some. The inspection has dropped the
    /// page cache, and the other two witnesses must not speak against them again.
    fn acquit(&mut self, number: u32, base: Offset) {
        let dir = self.common.dir.display();
        log_seldom!(
            warn, %dir, %base,
            "the refused batches are valid on the drive: a cache, the index or the leader epochs \
             were wrong"
        );
        self.segments
            .get_mut(number)
            .expect("it was just inspected")
            .unchecked_mut()
            .ignore_epochs();
        self.reindexer.enqueue(&self.segments, number, &mut self.common.wake);
    }
}
