//! Resolves a fetch offset to a byte range in a segment's file.
//!
//! The positions of the newest batches are cached. For older ones, the sparse index yields a
//! position at or before the batch, and a few headers are scanned from there.

use std::ops::Range;
use std::path::PathBuf;

use super::LogRef;
use super::walk::{BatchWalk, GapDoubt, HeaderScan, SCAN_BYTES, scan_headers};
use crate::format::batch_check::{BatchCheck, CheckScope};
use crate::format::checkpoint::EpochStart;
use crate::io::{Errno, FileId};
use crate::log::damage::Damage;
use crate::log::lookup::isolation::View;
use crate::log::lookup::reader::{LookupStep, Reader};
use crate::log::partition::Partition;
use crate::log::segments::segment::Segment;
use crate::log::shared_file::SharedFile;
use crate::types::{Micros, Offset};

/// The size of one read of the batch before a gap.
const CHECK_READ_BYTES: u64 = 128 << 10;

/// Consecutive batches in a file. The first is complete, and the last may be partial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileRange {
    /// Keeps the file open. If it uses `O_DIRECT`, it must be read in whole blocks.
    pub file: SharedFile,
    pub pos: u64,
    pub len: u64,
    pub first_batch_len: u32,
    /// The range ends at the reader's limit, so an immediate second fetch would find nothing.
    pub at_end: bool,
    /// The base offset of the segment.
    pub segment: Offset,
    /// The generation of the log's segments, which tells that one from its replacement. `None` if
    /// the file is a chunk of a remote segment.
    pub generation: Option<u32>,
    /// The bytes need no check, as long as they come from a cache.
    pub is_checked: bool,
    /// The time at which the first batch was appended, if it is one of the newest. Otherwise 0.
    pub appended_at: Micros,
    /// The end of a batch at or after the end of the range, and an offset that none before reaches.
    pub stop_pos: u64,
    pub stop_offset: i64,
}

impl FileRange {
    pub fn is_remote(&self) -> bool {
        self.generation.is_none()
    }

    /// A check of the whole range that needs only its file, which may outlive its segment or chunk.
    pub(crate) fn check(&self, epochs: Vec<EpochStart>) -> BatchCheck {
        let (bytes, end_pos, end) =
            (self.pos..self.pos + self.len, self.stop_pos, self.stop_offset);
        BatchCheck::new(CheckScope { bytes, next: None, end_pos, end, epochs })
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Located {
    Range(FileRange),
    /// There is nothing to read yet: the offset is between the reader's limit and the log end.
    AtEnd,
    /// The first batch exceeds `bytes_max`, and `min_one` is not set.
    NoRoom,
    /// The offset is outside the local segments. It may still be in an evicted one.
    OutOfRange {
        start: Offset,
        end: Offset,
    },
    /// The offsets `first..next` are damaged on disk. Later ones can be read.
    Corrupt {
        path: PathBuf,
        pos: u64,
        first: Offset,
        next: Offset,
    },
}

#[derive(Debug)]
enum State {
    Start,
    Segment(u32),
    /// The header scan is at this position.
    Scan(u32, FileId, u64),
}

/// Finds the bytes at an offset. The caller performs the I/O.
#[derive(Debug)]
pub struct OffsetLookup {
    /// The fetch offset.
    wanted: Offset,
    /// The offset being searched: first the last stable offset if that is needed, then `wanted`.
    offset: Offset,
    view: View,
    bytes_max: u32,
    min_one: bool,
    state: State,
    /// The generation in which the segment number in `state` is valid.
    generation: u32,
    reader: Reader,
    walk: BatchWalk,
    /// The check of the batch before a gap, which the scan waits for.
    check: Option<Box<BatchCheck>>,
}

impl OffsetLookup {
    /// Looks up at most `bytes_max` bytes, starting with the batch that holds `offset`. With
    /// `min_one`, that batch is returned even if it is larger.
    pub fn new(offset: Offset, bytes_max: u32, min_one: bool) -> OffsetLookup {
        OffsetLookup {
            wanted: offset,
            offset,
            view: View::Uncommitted,
            bytes_max,
            min_one,
            state: State::Start,
            generation: 0,
            reader: Reader::default(),
            walk: BatchWalk::default(),
            check: None,
        }
    }

    /// Sets the reader's isolation level.
    #[must_use]
    pub fn with_view(self, view: View) -> OffsetLookup {
        OffsetLookup { view, ..self }
    }

    /// Passes in the result of the open that the last step requested.
    pub fn opened(&mut self, partition: &mut Partition, result: Result<FileId, Errno>) {
        let State::Segment(number) = self.state else { unreachable!("no open was asked for") };
        self.reader.opened(&mut partition.log_ref(), number, self.generation, result);
    }

    /// Handles `EIO` from the read of `bytes`. Returns true if the lookup can continue.
    pub(crate) fn read_failed(&mut self, partition: &mut Partition, bytes: Range<u64>) -> bool {
        self.reader.read_failed(&mut partition.log_ref(), self.generation, bytes)
    }

    /// Advances the lookup. `bytes` is the result of the read that the last step requested.
    pub fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> LookupStep<Located> {
        let bytes = self.reader.trim_read(bytes);
        let log = &mut partition.log_ref();
        log.lookup.note_reader();
        let mut step = self.advance(log, bytes);
        while let Some(bytes) = self.reader.read_from_memory(log, &mut step) {
            step = self.advance(log, Some(&bytes));
        }
        self.reader.align_read(step)
    }

    fn advance(&mut self, log: &mut LogRef<'_>, mut bytes: Option<&[u8]>) -> LookupStep<Located> {
        loop {
            match self.state {
                State::Segment(number) | State::Scan(number, ..)
                    if self.is_outdated(log, number) =>
                {
                    (self.state, self.reader, bytes) = (State::Start, Reader::default(), None);
                    self.check = None;
                }
                State::Start => match log.range_check(self.wanted, self.view) {
                    Some(answer) => return LookupStep::Ready(answer),
                    None => {
                        self.offset = log.uncached_stable_offset(self.view).unwrap_or(self.wanted);
                        self.generation = log.segments.generation();
                        self.state = State::Segment(log.segments.floor(self.offset));
                    }
                },
                State::Segment(number) => {
                    if let Some(found) = self.in_tail(log) {
                        return found;
                    }
                    if let Some(damage) = log.segment(number).whole_damage() {
                        (self.reader, bytes) = (Reader::default(), None);
                        match self.meet_damage(log, number, damage) {
                            Some(step) => return step,
                            None => continue,
                        }
                    }
                    match self.reader.step(log, number, bytes.take()).ready() {
                        Err(step) => return step,
                        Ok(file) => {
                            let segment = log.segment(number);
                            let floor = segment.index().floor(segment.base(), self.offset);
                            let pos = floor.expect("a readable segment's index is in memory");
                            self.walk.begin(segment, pos, self.offset);
                            self.state = State::Scan(number, file, pos);
                        }
                    }
                }
                State::Scan(number, file, pos) => {
                    if let Some(step) = self.scan(log, number, file, pos, bytes.take()) {
                        return step;
                    }
                }
            }
        }
    }

    /// Returns true if retention or compaction has removed the segment since the last step, or if
    /// the last stable offset has moved to a batch whose position is unknown. That offset also
    /// follows the log start, past the records of open transactions.
    #[inline]
    fn is_outdated(&self, log: &LogRef<'_>, number: u32) -> bool {
        !log.segments.still_has(number, self.generation)
            || (self.view == View::Committed
                && (self.wanted < log.ends.local_start
                    || self.offset == self.wanted
                        && log.uncached_stable_offset(self.view).is_some()))
    }

    /// Finds one of the newest batches without a read.
    fn in_tail(&self, log: &LogRef<'_>) -> Option<LookupStep<Located>> {
        let found = log.lookup.recent.find(self.offset).filter(|_| self.offset == self.wanted)?;
        let segment = log.segments.get(found.segment)?;
        let file = segment.file().held().filter(|_| segment.damage().ranges().is_empty())?.clone();
        let mut step = self.range(log, found.segment, file, found.pos, found.len);
        if let LookupStep::Ready(Located::Range(range)) = &mut step {
            range.appended_at = found.appended_at;
        }
        Some(step)
    }

    /// Scans one window of headers. Returns `None` if only the state has changed.
    fn scan(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        file: FileId,
        pos: u64,
        bytes: Option<&[u8]>,
    ) -> Option<LookupStep<Located>> {
        if let Some(check) = self.check.take() {
            return self.continue_check(log, (number, file), check, bytes);
        }
        let segment = log.segment(number);
        let end = segment.progress().visible().pos;
        if let Some(damage) = segment.damage().at(pos) {
            if self.offset < damage.first && self.doubts_gap(log, number, file, pos) {
                return None;
            }
            if self.offset < damage.next {
                return self.meet_damage(log, number, damage);
            }
            self.walk.pass_damage(damage);
            self.state = State::Scan(number, file, damage.end_pos);
            return None;
        }
        if pos >= end {
            return self.leave_segment(log, number, file, pos);
        }
        let bytes = match self.walk.window(log, (number, file), pos..pos + SCAN_BYTES, bytes) {
            Ok(bytes) => bytes,
            Err(step) => return Some(step),
        };
        let stop = log.segment(number).damage().next_or(pos, end);
        let wanted = self.offset.get();
        let bounds = log.bounds_of(number, stop);
        match scan_headers(bytes, pos, bounds, &mut self.walk, |h| h.last_offset() >= wanted) {
            HeaderScan::Found(pos, header)
                if header.base_offset > wanted && self.doubts_gap(log, number, file, pos) =>
            {
                None
            }
            HeaderScan::Found(pos, _) if self.offset != self.wanted => {
                self.on_stable_position(log, number, pos)
            }
            HeaderScan::Found(pos, header) => {
                let len = u32::try_from(header.total_len()).expect("a length is an i32");
                Some(self.range(log, number, self.reader.held(), pos, len))
            }
            HeaderScan::More(at) if at > pos => {
                self.state = State::Scan(number, file, at);
                None
            }
            HeaderScan::More(at) | HeaderScan::Bad(at) => {
                let back = self.walk.on_bad_header(log, number, at);
                back.map(|pos| self.state = State::Scan(number, file, pos)).err()
            }
        }
    }

    /// Handles the end of a segment, at `pos`, whose batches lack the offset.
    fn leave_segment(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        file: FileId,
        pos: u64,
    ) -> Option<LookupStep<Located>> {
        if self.doubts_gap(log, number, file, pos) {
            return None;
        }
        if let Some(missing) = log.segment(number).damage().missing_tail() {
            return self.meet_damage(log, number, missing);
        }
        self.next_segment(log, number)
    }

    fn next_segment(&mut self, log: &LogRef<'_>, number: u32) -> Option<LookupStep<Located>> {
        if number == log.segments.active_number() {
            return Some(LookupStep::Ready(Located::AtEnd));
        }
        self.state = State::Segment(number + 1);
        None
    }

    /// Returns true if the scan has more to do before it may accept a gap that ends at `pos`.
    fn doubts_gap(&mut self, log: &LogRef<'_>, number: u32, file: FileId, pos: u64) -> bool {
        let segment = log.segment(number);
        let Some(doubt) = self.walk.doubt_gap(segment, pos) else { return false };
        self.state = match doubt {
            GapDoubt::WalkFrom(back) => State::Scan(number, file, back),
            GapDoubt::Check(bytes) => {
                self.check = Some(Box::new(BatchCheck::new(segment.check_scope(bytes))));
                State::Scan(number, file, pos)
            }
        };
        true
    }

    fn continue_check(
        &mut self,
        log: &mut LogRef<'_>,
        (number, file): (u32, FileId),
        mut check: Box<BatchCheck>,
        bytes: Option<&[u8]>,
    ) -> Option<LookupStep<Located>> {
        let Some(wanted) = check.wanted() else {
            return check.fault().map(|bytes| log.fail_on(number, bytes));
        };
        let wanted = wanted.start..wanted.end.min(wanted.start + CHECK_READ_BYTES);
        let step = self.walk.window(log, (number, file), wanted, bytes).map(|it| check.feed(it));
        self.check = Some(check);
        step.err()
    }

    /// Reports damage that holds or follows the offset. Any other must end its segment.
    fn meet_damage(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        damage: Damage,
    ) -> Option<LookupStep<Located>> {
        if self.offset >= damage.next {
            return self.next_segment(log, number);
        }
        if self.offset != self.wanted {
            return self.on_stable_position(log, number, damage.pos);
        }
        let Damage { pos, first, next, .. } = damage;
        let path = log.log_path(log.segment(number).base());
        Some(LookupStep::Ready(Located::Corrupt { path, pos, first, next }))
    }

    /// Caches the position of the last stable offset, and restarts for the wanted offset.
    fn on_stable_position<T>(&mut self, log: &mut LogRef<'_>, number: u32, pos: u64) -> Option<T> {
        log.cache_stable_position(self.offset, number, pos);
        self.state = State::Start;
        None
    }

    fn range(
        &self,
        log: &LogRef<'_>,
        number: u32,
        file: SharedFile,
        pos: u64,
        first: u32,
    ) -> LookupStep<Located> {
        let segment = log.segment(number);
        let end = log.stable_position_in(self.view, number).unwrap_or(u64::MAX);
        let end = end.min(segment.progress().visible().pos);
        let stop = segment.damage().next_or(pos, end);
        if pos >= stop {
            return LookupStep::Ready(Located::AtEnd);
        }
        let stop = match log.readable_end(number, pos, stop) {
            Ok(stop) => stop,
            Err(failed) => return failed,
        };
        let mut len = (stop - pos).min(u64::from(self.bytes_max));
        if self.min_one {
            len = len.max(u64::from(first)).min(stop - pos);
        }
        if len < u64::from(first) {
            return LookupStep::Ready(Located::NoRoom);
        }
        if len > u64::from(first) && pos + len < stop {
            len = without_cut_batch(segment, pos..pos + len, first) - pos;
        }
        LookupStep::Ready(Located::Range(FileRange {
            file,
            pos,
            len,
            first_batch_len: first,
            at_end: pos + len == end
                && (end < segment.progress().visible().pos
                    || !log.segments.has_visible_after(number)),
            segment: segment.base(),
            generation: Some(log.segments.generation()),
            is_checked: segment.unchecked().first_in(pos..pos + len).is_none(),
            appended_at: Micros(0),
            stop_pos: stop,
            stop_offset: segment.progress().visible().end.get(),
        }))
    }
}

/// The end of a range without its partial last batch, which the reader would drop and fetch again.
/// The index tells where large batches begin. Less than the first batch's length is given up.
fn without_cut_batch(segment: &Segment, bytes: Range<u64>, first_batch_len: u32) -> u64 {
    let first = u64::from(first_batch_len);
    let ends = (bytes.start + first).max(bytes.end - first + 1)..bytes.end + 1;
    let last = segment.index().entries_in(ends.clone()).next_back();
    last.map(|entry| entry.pos.into()).filter(|end| ends.contains(end)).unwrap_or(bytes.end)
}

impl LogRef<'_> {
    /// Returns the result for an offset that is out of range or not readable yet.
    fn range_check(&self, offset: Offset, view: View) -> Option<Located> {
        let (start, end) = (self.ends.local_start, self.ends.staged);
        if offset < start || offset > end {
            return Some(Located::OutOfRange { start, end });
        }
        (offset >= self.end_for(view)).then_some(Located::AtEnd)
    }
}
