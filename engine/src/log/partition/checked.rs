//! Tells readers which bytes they must check before they serve them, and takes their results.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use super::Partition;
use crate::format::batch::HEADER_LEN;
use crate::format::batch_check::{BatchCheck, CheckScope};
use crate::format::stored;
use crate::io::FileId;
use crate::io::op::LoadVisitor;
use crate::log::FileRange;
use crate::log::segments::segment::Segment;
use crate::types::Offset;

/// After a miss, the kernel may read this much more into the page cache.
const KERNEL_READ_AHEAD_BYTES: u64 = 16 << 20;

pub(crate) enum CheckNeed {
    None,
    Check(Box<BatchCheck>),
    /// The log no longer has the range's segment, so the lookup must be repeated.
    Lookup,
}

/// The check of the indexed batches within a load, which runs on the thread that loads them.
#[derive(Debug)]
pub(crate) struct LoadCheck {
    segment: Offset,
    generation: Option<u32>,
    /// The distance of the first batch from the start of the load, and its offset in the index.
    first: (usize, i64),
    check: Mutex<BatchCheck>,
}

impl LoadVisitor for LoadCheck {
    fn visit(&self, bytes: &[u8]) {
        let (skip, last_offset) = self.first;
        let bytes = bytes.get(skip..).unwrap_or_default();
        if stored::parse_header(bytes).is_ok_and(|header| header.last_offset() == last_offset) {
            self.check.lock().expect("a check does not panic").feed(bytes);
        }
    }
}

impl Partition {
    fn segment_in(&self, base: Offset, generation: Option<u32>) -> Option<(u32, &Segment)> {
        self.segments.by_base(base).filter(|_| Some(self.segments.generation()) == generation)
    }

    fn check_in(&self, segment: &Segment, bytes: Range<u64>, next: Option<i64>) -> BatchCheck {
        let is_doubted = segment.unchecked().ignores_epochs();
        let epochs = if is_doubted { Vec::new() } else { self.retention.epochs().to_vec() };
        BatchCheck::new(CheckScope { next, epochs, ..segment.check_scope(bytes) })
    }

    /// The next check that a range needs. A batch starts at `from`, and all before it have passed.
    pub(crate) fn next_check(&self, range: &FileRange, from: u64) -> CheckNeed {
        let Some((_, segment)) = self.segment_in(range.segment, range.generation) else {
            return CheckNeed::Lookup;
        };
        let end = range.pos + range.len;
        let Some(found) = segment.unchecked().first_in(from..end) else { return CheckNeed::None };
        let next = found.next.filter(|_| found.pos >= from);
        let pos = if next.is_some() { found.pos } else { from };
        // Damage may have been listed since the lookup.
        if segment.damage().at(pos).is_some() || segment.damage().next_or(from, end) < end {
            return CheckNeed::Lookup;
        }
        CheckNeed::Check(Box::new(self.check_in(segment, pos..found.end_pos.min(end), next)))
    }

    /// The check of a range that is read from the drive again, even if its segment has been deleted
    /// or compacted since the lookup.
    pub(crate) fn begin_recheck(&mut self, range: &FileRange) -> Box<BatchCheck> {
        self.note_uncached(range.segment, range.pos..range.pos + range.len);
        match self.next_check(range, range.pos) {
            CheckNeed::Check(check) => check,
            _ => Box::new(range.check(self.retention.epochs().to_vec())),
        }
    }

    /// Takes a check of `range` that has ended. After a fault, the bytes become suspect.
    pub(crate) fn end_check(&mut self, range: &FileRange, check: &BatchCheck) {
        self.note_valid(range.segment, range.generation, check);
        if let Some(bytes) = check.fault() {
            self.common.pool.cache().forget_before(range.file.cache_key(), u64::MAX);
            self.log_ref().check_failed(range.segment, bytes);
        }
    }

    fn note_valid(&mut self, base: Offset, generation: Option<u32>, check: &BatchCheck) {
        let Some((number, _)) = self.segment_in(base, generation) else { return };
        let ((bytes, next), segment) = (check.valid(), self.segments.get_mut(number));
        segment.expect("it was just found").unchecked_mut().remove(bytes, next);
    }

    /// Notes that these bytes of the segment at `base` are about to be read from the drive.
    pub(crate) fn note_uncached(&mut self, base: Offset, bytes: Range<u64>) {
        let number = self.segments.floor(base);
        if let Some(segment) = self.segments.get_mut(number).filter(|one| one.base() == base) {
            let end = bytes.end.min(segment.progress().written().pos);
            segment.unchecked_mut().add(bytes.start..end);
        }
    }

    /// Notes that a buffered read at `pos` has missed the page cache.
    pub(crate) fn note_cache_miss(&mut self, file: FileId, pos: u64) {
        if let Some(base) = self.segment_of(file) {
            self.note_uncached(base, pos..pos + KERNEL_READ_AHEAD_BYTES);
        }
    }

    /// Notes a load of `bytes` from the file of `range`. Returns the check that can run with it.
    pub(crate) fn begin_load(
        &mut self,
        range: &FileRange,
        bytes: Range<u64>,
    ) -> Option<Arc<LoadCheck>> {
        self.note_uncached(range.segment, bytes.clone());
        let found = self.segment_in(range.segment, range.generation);
        let (_, segment) = found.filter(|_| !range.file.is_direct())?;
        let end = bytes.end.min(segment.progress().written().pos);
        let mut indexed =
            segment.index().entries_in(bytes.start..end.saturating_sub(HEADER_LEN as u64));
        let (first, last) = (indexed.next()?, indexed.next_back()?);
        let (pos, offset) =
            (u64::from(first.pos), range.segment.get() + i64::from(first.relative_offset));
        let check = Mutex::new(self.check_in(segment, pos..last.pos.into(), None));
        let (segment, generation) = (range.segment, range.generation);
        let first = ((pos - bytes.start) as usize, offset);
        Some(Arc::new(LoadCheck { segment, generation, first, check }))
    }

    /// Takes the check of a load that has ended. A reader that needs a faulty batch finds it again.
    pub(crate) fn end_load(&mut self, load: &LoadCheck) {
        let check = load.check.lock().expect("a check does not panic");
        self.note_valid(load.segment, load.generation, &check);
    }
}
