//! Finds the first record, in offset order, whose timestamp is at or after a target.
//!
//! The segments' maximum timestamps select a segment, and its time index a position. From there the
//! lookup scans headers, and finally has `record_search.rs` decode one batch. It skips damage.
//!
//! If the first segment's newest record is before the log start offset, nothing in memory tells
//! which remaining record is the newest. A search for the maximum then scans that segment first.

use std::ops::Range;

use super::LogRef;
use super::record_search::{
    DECODED_BYTES_MIN, RecordSearch, SearchResult, TimeMatch, UnreadableBatch,
};
use super::walk::{BatchWalk, HeaderScan, SCAN_BYTES, SegmentBounds, overlaps_next, scan_headers};
use crate::format::batch::BatchHeader;
use crate::format::stored;
use crate::io::{Errno, FileId};
use crate::log::lookup::isolation::View;
use crate::log::lookup::reader::{LookupStep, Reader};
use crate::log::partition::Partition;
use crate::log::segments::segment::Segment;
use crate::throttle::log_seldom;
use crate::types::{Offset, WallMs};

/// The target of a lookup by time.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum TimeQuery {
    /// The first record with this timestamp or a later one.
    AtOrAfter(WallMs),
    /// The first record with the maximum timestamp.
    Max,
}

pub(crate) enum TimeProgress {
    Finished(Option<TimeMatch>),
    /// The caller runs this, and passes the result to [`TimeLookup::searched`].
    Search(RecordSearch),
}

type TimeStep = LookupStep<TimeProgress>;

/// Right after a roll, a segment has no visible records and may not even have a file.
fn has_visible_records(segment: &Segment) -> bool {
    segment.progress().visible().pos > 0 && segment.whole_damage().is_none()
}

/// The source of the first segment's maximum timestamp.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Newest {
    /// The time index.
    Listed,
    /// A scan from the log start offset, with the maximum so far. `is_first` is true until the scan
    /// reaches the batch that holds that offset.
    Reading {
        so_far: WallMs,
        is_first: bool,
    },
    Read,
}

#[derive(Debug)]
enum State {
    Start,
    Segment(u32),
    Scan(u32, FileId, u64),
    /// The batch with this position and length is being read.
    Batch(u32, FileId, u64, usize),
}

/// Finds a record by time. The caller performs the I/O.
#[derive(Debug)]
pub struct TimeLookup {
    query: TimeQuery,
    view: View,
    target: WallMs,
    /// The log start offset.
    start: Offset,
    newest: Newest,
    state: State,
    /// The generation in which the segment number in `state` is valid.
    generation: u32,
    reader: Reader,
    walk: BatchWalk,
    /// The time-index entry at which the scan started, until its batch has confirmed it.
    listed: Option<(WallMs, Offset)>,
    is_misled: bool,
    batch: Vec<u8>,
    /// The result of the search in that batch.
    searched: Option<SearchResult>,
}

impl TimeLookup {
    /// Creates a lookup among the records that are visible at this isolation level.
    pub fn new(query: TimeQuery, view: View) -> TimeLookup {
        TimeLookup {
            query,
            view,
            target: 0,
            start: Offset::ZERO,
            newest: Newest::Listed,
            state: State::Start,
            generation: 0,
            reader: Reader::default(),
            walk: BatchWalk::default(),
            listed: None,
            is_misled: false,
            batch: Vec::new(),
            searched: None,
        }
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
    pub fn step(
        &mut self,
        partition: &mut Partition,
        mut bytes: Option<&[u8]>,
    ) -> LookupStep<Option<TimeMatch>> {
        loop {
            match self.step_to_batch(partition, bytes.take()).ready() {
                Ok(TimeProgress::Search(search)) => self.searched(search.run(DECODED_BYTES_MIN)),
                Ok(TimeProgress::Finished(found)) => return LookupStep::Ready(found),
                Err(step) => return step,
            }
        }
    }

    pub(crate) fn searched(&mut self, result: SearchResult) {
        self.searched = Some(result);
    }

    /// Like [`TimeLookup::step`], but leaves the decoding of a batch to the caller.
    pub(crate) fn step_to_batch(
        &mut self,
        partition: &mut Partition,
        bytes: Option<&[u8]>,
    ) -> TimeStep {
        let bytes = self.reader.trim_read(bytes);
        let log = &mut partition.log_ref();
        let mut step = self.advance(log, bytes);
        while let Some(bytes) = self.reader.read_from_memory(log, &mut step) {
            step = self.advance(log, Some(&bytes));
        }
        self.reader.align_read(step)
    }

    fn advance(&mut self, log: &mut LogRef<'_>, mut bytes: Option<&[u8]>) -> TimeStep {
        loop {
            match self.state {
                State::Segment(number) | State::Scan(number, ..) | State::Batch(number, ..)
                    if !log.segments.still_has(number, self.generation) =>
                {
                    // Retention or compaction has removed the segment meanwhile.
                    (self.state, self.reader, bytes) = (State::Start, Reader::default(), None);
                    (self.batch, self.searched) = (Vec::new(), None);
                }
                State::Start => {
                    let Some(first) = self.choose(log) else {
                        return LookupStep::Ready(TimeProgress::Finished(None));
                    };
                    self.generation = log.segments.generation();
                    self.state = State::Segment(first);
                }
                State::Segment(number) => match self.reader.step(log, number, bytes.take()).ready()
                {
                    Err(step) => return step,
                    Ok(file) => {
                        let pos = self.begin(log, number);
                        self.state = State::Scan(number, file, pos);
                    }
                },
                State::Scan(number, file, pos) => {
                    if let Some(step) = self.scan(log, number, file, pos, bytes.take()) {
                        return step;
                    }
                }
                State::Batch(number, file, pos, len) => {
                    let batch = pos..pos + len as u64;
                    let Some(result) = self.searched.take() else {
                        return self.read_batch(log, (number, file), batch, bytes);
                    };
                    if let Some(found) = self.judge(log, number, pos, result) {
                        return LookupStep::Ready(TimeProgress::Finished(found));
                    }
                    self.state = State::Scan(number, file, batch.end);
                }
            }
        }
    }

    /// Reads a batch and the base offset after it, which may show that its own is damaged.
    fn read_batch(
        &mut self,
        log: &mut LogRef<'_>,
        (number, file): (u32, FileId),
        batch: Range<u64>,
        bytes: Option<&[u8]>,
    ) -> TimeStep {
        let segment = log.segment(number);
        if bytes.is_some_and(<[u8]>::is_empty) {
            return LookupStep::Failed { path: log.log_path(segment.base()), errno: Errno::EIO };
        }
        self.batch.extend_from_slice(bytes.unwrap_or_default());
        let stop = segment.damage().next_or(batch.start, segment.progress().visible().pos);
        let end = (batch.end + size_of::<i64>() as u64).min(stop.max(batch.end));
        let pos = batch.start + self.batch.len() as u64;
        if pos < end {
            return LookupStep::Read { file, pos, max: (end - pos) as u32 };
        }
        if stored::parse_header(&self.batch).is_ok_and(|it| overlaps_next(&it, &self.batch)) {
            return log.fail_on(number, batch.start..end);
        }
        self.batch.truncate((batch.end - batch.start) as usize);
        LookupStep::Ready(TimeProgress::Search(RecordSearch {
            bytes: std::mem::take(&mut self.batch),
            is_span: false,
            start: self.start,
            target: self.target,
            wants_max: matches!(self.newest, Newest::Reading { .. }),
        }))
    }

    /// Sets the target timestamp, and returns the first segment that can hold a match.
    fn choose(&mut self, log: &LogRef<'_>) -> Option<u32> {
        self.start = log.ends.start;
        self.newest = Newest::Listed;
        let first = log.segments.floor(self.start);
        if let TimeQuery::AtOrAfter(target) = self.query {
            self.target = target;
            return self.next_with(log, first);
        }
        let segment = log.segments.get(first)?;
        if segment.base() < self.start && segment.index().max_timestamp().1 < self.start.get() {
            return Some(self.read_newest(first));
        }
        self.choose_newest(log, first, segment.index().max_timestamp().0)
    }

    /// Starts a scan for the maximum timestamp among the first segment's remaining records.
    fn read_newest(&mut self, first: u32) -> u32 {
        self.newest = Newest::Reading { so_far: -1, is_first: true };
        self.target = -1;
        first
    }

    /// Targets the log's maximum timestamp, given that of the first segment.
    fn choose_newest(&mut self, log: &LogRef<'_>, first: u32, of_first: i64) -> Option<u32> {
        let after = (first + 1..=log.segments.active_number())
            .filter_map(|number| log.segments.get(number))
            .filter(|segment| has_visible_records(segment))
            .map(|segment| segment.index().max_timestamp().0)
            .max();
        self.target = after.unwrap_or(-1).max(of_first);
        (self.target >= 0).then(|| self.next_with(log, first)).flatten()
    }

    /// Returns the next segment to search after `number` had no match.
    fn next_segment(&mut self, log: &LogRef<'_>, number: u32) -> Option<u32> {
        if let Newest::Reading { so_far, .. } = self.newest {
            self.newest = Newest::Read;
            return self.choose_newest(log, number, so_far);
        }
        let next = self.next_with(log, number + 1);
        let first = log.segments.floor(self.start);
        let in_first = log.segments.get(first).is_some_and(|s| s.base() < self.start);
        let lost = self.query == TimeQuery::Max && self.newest == Newest::Listed && in_first;
        next.or_else(|| lost.then(|| self.read_newest(first)))
    }

    fn next_with(&self, log: &LogRef<'_>, from: u32) -> Option<u32> {
        (from..=log.segments.active_number()).find(|number| {
            let segment = log.segments.get(*number).filter(|segment| has_visible_records(segment));
            segment.is_some_and(|segment| segment.index().max_timestamp().0 >= self.target)
        })
    }

    /// Starts the scan of a segment, and returns the position that its indexes suggest.
    fn begin(&mut self, log: &LogRef<'_>, number: u32) -> u64 {
        let segment = log.segment(number);
        let timed = segment.index().time_floor(segment.base(), self.target);
        let from = timed.map_or(segment.base(), |(_, offset)| offset).max(self.start);
        let pos = segment.index().floor(segment.base(), from).unwrap_or(0);
        self.walk.begin(segment, pos, from);
        self.listed = timed.filter(|(_, offset)| *offset >= self.start);
        pos
    }

    /// Rescans the segment from its start, because a batch contradicts the time index.
    fn begin_again(&mut self, log: &mut LogRef<'_>, number: u32, file: FileId) {
        log.mark_index_corrupt(number);
        let segment = log.segment(number);
        self.walk.begin(segment, 0, segment.base());
        self.state = State::Scan(number, file, 0);
    }

    fn scan(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        file: FileId,
        pos: u64,
        bytes: Option<&[u8]>,
    ) -> Option<TimeStep> {
        let segment = log.segment(number);
        let end = segment.progress().visible().pos;
        if let Some(damage) = segment.damage().at(pos) {
            self.walk.pass_damage(damage);
            self.listed = None;
            self.state = State::Scan(number, file, damage.end_pos);
            return None;
        }
        if pos >= end {
            match self.next_segment(log, number) {
                Some(next) => self.state = State::Segment(next),
                None => return Some(LookupStep::Ready(TimeProgress::Finished(None))),
            }
            return None;
        }
        let bytes = match self.walk.window(log, (number, file), pos..pos + SCAN_BYTES, bytes) {
            Ok(bytes) => bytes,
            Err(step) => return Some(step),
        };
        let stop = log.segment(number).damage().next_or(pos, end);
        let scanned = self.scan_window(bytes, pos, log.bounds_of(number, stop));
        if std::mem::take(&mut self.is_misled) {
            self.begin_again(log, number, file);
            return None;
        }
        match scanned {
            HeaderScan::Found(pos, header) => {
                // If the batch has no match, the next one must not count as the walk's first.
                self.walk.pass(Offset::new(header.base_offset));
                self.state = State::Batch(number, file, pos, header.total_len());
            }
            HeaderScan::More(at) if at > pos => self.state = State::Scan(number, file, at),
            HeaderScan::More(at) | HeaderScan::Bad(at) => {
                self.listed = None;
                let back = self.walk.on_bad_header(log, number, at);
                return back.map(|pos| self.state = State::Scan(number, file, pos)).err();
            }
        }
        None
    }

    fn scan_window(&mut self, bytes: &[u8], pos: u64, bounds: SegmentBounds) -> HeaderScan {
        let (start, target) = (self.start.get(), self.target);
        let (newest, listed, is_misled) = (&mut self.newest, &mut self.listed, &mut self.is_misled);
        scan_headers(bytes, pos, bounds, &mut self.walk, |h| match newest {
            _ if contradicts(listed, h) => {
                *is_misled = true;
                true
            }
            _ if h.last_offset() < start => false,
            // The batch may straddle the log start offset, so its records must be decoded.
            Newest::Reading { is_first, .. } if *is_first => std::mem::take(is_first),
            Newest::Reading { so_far, .. } => {
                *so_far = h.max_timestamp.max(*so_far);
                false
            }
            Newest::Listed | Newest::Read => h.max_timestamp >= target,
        })
    }

    /// Takes the result for the batch at `pos`. Returns `None` to continue, and `Some(None)` if
    /// the match is not visible to the reader.
    fn judge(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        pos: u64,
        result: SearchResult,
    ) -> Option<Option<TimeMatch>> {
        match result {
            Ok(found) => {
                let found = found?;
                if let Newest::Reading { so_far, .. } = &mut self.newest {
                    *so_far = found.timestamp.max(*so_far);
                    return None;
                }
                Some((found.offset < log.end_for(self.view)).then_some(found))
            }
            Err(error) => {
                let (dir, target) = (log.dir.display(), self.target);
                log_seldom!(warn, %dir, pos, target, %error, "skipping an unreadable batch");
                if matches!(error, UnreadableBatch::Damaged(_)) {
                    log.check_failed(log.segment(number).base(), pos..pos + 1);
                }
                None
            }
        }
    }
}

/// Returns true if this batch should confirm the time-index entry `listed`, and does not.
fn contradicts(listed: &mut Option<(WallMs, Offset)>, header: &BatchHeader) -> bool {
    let is_met = |(_, offset): &mut (WallMs, Offset)| offset.get() <= header.last_offset();
    let Some((timestamp, offset)) = listed.take_if(is_met) else { return false };
    !header.is_legacy() && (header.base_offset > offset.get() || header.max_timestamp != timestamp)
}
