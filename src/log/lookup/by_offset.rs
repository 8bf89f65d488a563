//! Resolves a fetch offset to a byte range in a segment's file.
//!
//! The positions of the newest batches are cached. For older ones, the sparse index yields a
//! position at or before the batch, and a few headers are scanned from there.

use std::path::PathBuf;

use super::Readable;
use super::walk::{BatchWalk, Lost, SegmentBounds};
use crate::format::batch::{BatchError, BatchHeader, HEADER_LEN};
use crate::format::stored;
use crate::io::{Errno, FileId};
use crate::log::damage::Damage;
use crate::log::files::held::HeldFile;
use crate::log::lookup::reader::{Access, Reader, Step};
use crate::log::lookup::view::View;
use crate::log::partition::Partition;
use crate::types::Offset;

/// The size of one read of a header scan, which covers an index interval.
pub(super) const SCAN_BYTES: u32 = 8 << 10;

/// Consecutive batches in a file. The first is complete, and the last may be partial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileRange {
    /// Keeps the file open. If it uses `O_DIRECT`, it must be read in whole blocks.
    pub file: HeldFile,
    pub pos: u64,
    pub len: u64,
    pub first_batch_len: u32,
    /// The range ends at the reader's limit, so an immediate second fetch would find nothing.
    pub at_end: bool,
    /// The base offset of the segment.
    pub segment: Offset,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Located {
    Range(FileRange),
    /// There is nothing to read yet: the offset is between the reader's limit and the log end.
    AtEnd,
    /// The first batch exceeds `bytes_max`, and `min_one` is not set.
    NoRoom,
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
pub(super) enum Scanned {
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
) -> Scanned {
    let mut at = pos;
    while at < bounds.end_pos {
        let Ok(skip) = usize::try_from(at - pos) else { break };
        let Some(rest) = bytes.get(skip..) else { break };
        match stored::parse_header(rest) {
            Ok(header) if !walk.fits(&header, at, bounds) => return Scanned::Bad(at),
            Ok(header) if wanted(&header) => return Scanned::Found(at, header),
            Ok(header) => {
                walk.pass(Offset::new(header.next_offset()));
                at += header.total_len() as u64;
            }
            Err(BatchError::NeedMore { .. }) => break,
            Err(_) => return Scanned::Bad(at),
        }
    }
    Scanned::More(at)
}

/// The minimum number of bytes that a scan needs, if `left` remain in the segment. A legacy message
/// may be shorter than a batch header.
pub(super) fn short_of(left: u64) -> usize {
    usize::try_from(left).unwrap_or(usize::MAX).min(HEADER_LEN)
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
    edition: u32,
    reader: Reader,
    walk: BatchWalk,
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
            edition: 0,
            reader: Reader::default(),
            walk: BatchWalk::default(),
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
        self.reader.opened(&mut partition.readable(), number, self.edition, result);
    }

    /// Advances the lookup. `bytes` is the result of the read that the last step requested.
    pub fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Located> {
        let bytes = self.reader.cut(bytes);
        let log = &mut partition.readable();
        let mut step = self.go_on(log, bytes);
        while let Some(bytes) = self.reader.read_unwritten(log, &mut step) {
            step = self.go_on(log, Some(&bytes));
        }
        self.reader.ask(step)
    }

    fn go_on(&mut self, log: &mut Readable<'_>, bytes: Option<&[u8]>) -> Step<Located> {
        let mut bytes = bytes;
        loop {
            match self.state {
                State::Segment(number) | State::Scan(number, ..)
                    if !log.segments.still_has(number, self.edition) =>
                {
                    // Retention or compaction has removed the segment meanwhile.
                    (self.state, self.reader, bytes) = (State::Start, Reader::default(), None);
                }
                State::Start => match log.range_check(self.wanted, self.view) {
                    Some(answer) => return Step::Ready(answer),
                    None => {
                        if let Some(gone) = log.in_lost_segment(self.wanted) {
                            return Step::Ready(gone);
                        }
                        self.offset = log.bound_to_find(self.view).unwrap_or(self.wanted);
                        self.edition = log.segments.edition();
                        self.state = State::Segment(log.segments.floor(self.offset));
                    }
                },
                State::Segment(number) => {
                    if let Some(found) = self.in_tail(log) {
                        return found;
                    }
                    match self.reader.step(log, number, bytes.take()) {
                        Access::Read { file, pos, max } => return Step::Read { file, pos, max },
                        Access::Open(path, how) => return Step::Open { path, how },
                        Access::Failed { path, errno } => return Step::Failed { path, errno },
                        Access::Ready(file) => {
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

    /// Finds one of the newest batches without a read.
    fn in_tail(&self, log: &Readable<'_>) -> Option<Step<Located>> {
        let found = log.lookup.recent.find(self.offset).filter(|_| self.offset == self.wanted)?;
        let segment = log.segments.get(found.segment)?;
        let file = segment.file().held().filter(|_| segment.damage().ranges().is_empty())?.clone();
        Some(self.range(log, found.segment, file, found.pos, found.len))
    }

    /// Scans one window of headers. Returns `None` if only the state has changed.
    fn scan(
        &mut self,
        log: &mut Readable<'_>,
        number: u32,
        file: FileId,
        pos: u64,
        bytes: Option<&[u8]>,
    ) -> Option<Step<Located>> {
        let segment = log.segment(number);
        let end = segment.progress().visible().pos;
        if let Some(damage) = segment.damage().at(pos) {
            return self.pass_damage(log, number, file, damage);
        }
        if pos >= end {
            if number == log.segments.active_number() {
                return Some(Step::Ready(Located::AtEnd));
            }
            self.state = State::Segment(number + 1);
            return None;
        }
        let Some(bytes) = bytes else {
            let max = u32::try_from(end - pos).unwrap_or(u32::MAX).min(SCAN_BYTES);
            return Some(Step::Read { file, pos, max });
        };
        if bytes.is_empty() {
            let base = segment.base();
            let (path, why) = (log.log_path(base), log.file_ended(base, pos));
            tracing::error!("lookup: {why}");
            return Some(Step::Failed { path, errno: Errno::EIO });
        }
        if bytes.len() < short_of(end - pos) {
            return None; // a short read: once more
        }
        if self.walk.is_lost() {
            return self.find_again(log, number, file, pos, bytes);
        }
        let stop = segment.damage().next_or(pos, end);
        let wanted = self.offset.get();
        let bounds = log.bounds_of(number, stop);
        match scan_headers(bytes, pos, bounds, &mut self.walk, |h| h.last_offset() >= wanted) {
            Scanned::Found(pos, _) if self.offset != self.wanted => {
                self.found_bound(log, number, pos)
            }
            Scanned::Found(pos, header) => {
                let len = u32::try_from(header.total_len()).expect("a length is an i32");
                Some(self.range(log, number, self.reader.held(), pos, len))
            }
            Scanned::More(at) if at > pos => {
                self.state = State::Scan(number, file, at);
                None
            }
            Scanned::More(at) | Scanned::Bad(at) => self.lose_way(log, number, file, at),
        }
    }

    /// Handles an invalid header at `pos`: resumes at an indexed batch to delimit the damage.
    fn lose_way(
        &mut self,
        log: &mut Readable<'_>,
        number: u32,
        file: FileId,
        pos: u64,
    ) -> Option<Step<Located>> {
        match self.walk.lost_at(log, number, pos) {
            Lost::LookAt(pos) => {
                self.state = State::Scan(number, file, pos);
                None
            }
            Lost::Is(damage) => self.pass_damage(log, number, file, damage),
        }
    }

    fn find_again(
        &mut self,
        log: &mut Readable<'_>,
        number: u32,
        file: FileId,
        pos: u64,
        bytes: &[u8],
    ) -> Option<Step<Located>> {
        match self.walk.found_again(log, number, pos, bytes) {
            Some(damage) => self.pass_damage(log, number, file, damage),
            None => self.lose_way(log, number, file, pos),
        }
    }

    /// Skips a damaged range, or reports it if it holds the wanted offset.
    fn pass_damage(
        &mut self,
        log: &mut Readable<'_>,
        number: u32,
        file: FileId,
        damage: Damage,
    ) -> Option<Step<Located>> {
        if self.offset >= damage.next {
            self.walk.pass(Some(damage.next));
            self.state = State::Scan(number, file, damage.end_pos);
            return None;
        }
        if self.offset != self.wanted {
            return self.found_bound(log, number, damage.pos);
        }
        let segment = log.segment(number);
        Some(self.corrupt(log, segment.base(), &damage))
    }

    /// Caches the position of the last stable offset, and restarts for the wanted offset.
    fn found_bound<T>(&mut self, log: &mut Readable<'_>, number: u32, pos: u64) -> Option<T> {
        log.bound_found(self.offset, number, pos);
        self.state = State::Start;
        None
    }

    fn corrupt(&self, log: &Readable<'_>, base: Offset, damage: &Damage) -> Step<Located> {
        Step::Ready(Located::Corrupt {
            path: log.log_path(base),
            pos: damage.pos,
            first: damage.first,
            next: damage.next,
        })
    }

    fn range(
        &self,
        log: &Readable<'_>,
        number: u32,
        file: HeldFile,
        pos: u64,
        first: u32,
    ) -> Step<Located> {
        let segment = log.segment(number);
        let end = log.bound_in(self.view, number).unwrap_or(u64::MAX);
        let end = end.min(segment.progress().visible().pos);
        let stop = segment.damage().next_or(pos, end);
        if pos >= stop {
            return Step::Ready(Located::AtEnd);
        }
        let mut len = (stop - pos).min(u64::from(self.bytes_max));
        if self.min_one {
            len = len.max(u64::from(first)).min(stop - pos);
        }
        if len < u64::from(first) {
            return Step::Ready(Located::NoRoom);
        }
        Step::Ready(Located::Range(FileRange {
            file,
            pos,
            len,
            first_batch_len: first,
            at_end: pos + len == end
                && (end < segment.progress().visible().pos
                    || !log.segments.shows_more_behind(number)),
            segment: segment.base(),
        }))
    }
}

impl Readable<'_> {
    /// Returns the result for an offset that is out of range or not readable yet.
    fn range_check(&self, offset: Offset, view: View) -> Option<Located> {
        let (start, end) = (self.ends.start, self.ends.staged);
        if offset < start || offset > end {
            return Some(Located::OutOfRange { start, end });
        }
        (offset >= self.end_for(view)).then_some(Located::AtEnd)
    }

    /// Returns the result for an offset in a segment whose file is missing.
    fn in_lost_segment(&self, offset: Offset) -> Option<Located> {
        let before = self.segments.get(self.segments.floor(offset))?;
        let lost = before.damage().lost_behind();
        let (first, next) = lost.filter(|(first, next)| (*first..*next).contains(&offset))?;
        Some(Located::Corrupt { path: self.log_path(first), pos: 0, first, next })
    }
}
