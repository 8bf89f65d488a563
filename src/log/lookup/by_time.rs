//! Finds a record by time: the first one, in the order of offsets, that is not older than a
//! timestamp.
//!
//! The greatest timestamp of each segment leads to a segment, and the time index to a position.
//! From there on headers are read, and at last the records of one batch. Damaged bytes never
//! answer, and a batch is unpacked only up to a bound.
//!
//! The newest record of a segment may be deleted while others of it are not. Then nothing in memory
//! says which of those is the newest, and the headers of the rest of the segment are read first.

use super::Readable;
use super::walk::{BatchWalk, Lost, SegmentBounds};
use crate::format::batch::{BatchError, BatchHeader};
use crate::format::cut_name::CutReason;
use crate::format::stored;
use crate::format::unpack::{UnpackError, Unpacker};
use crate::io::{Errno, FileId};
use crate::log::lookup::by_offset::{SCAN_BYTES, Scanned, scan_headers, short_of};
use crate::log::lookup::damage::Damage;
use crate::log::lookup::reader::{Access, Reader, Step};
use crate::log::lookup::view::View;
use crate::log::partition::Partition;
use crate::log::segments::segment::Segment;
use crate::types::{Offset, WallMs};

/// A batch may expand to this many bytes while a record of it is looked for. Only a window of them
/// is held.
const DECODED_BYTES_MAX: u64 = 64 << 20;

/// The question of a lookup by time.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum When {
    /// The first record with this timestamp or a later one.
    AtOrAfter(WallMs),
    /// The first of the records with the greatest timestamp.
    Max,
}

/// A record found by its time.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Timed {
    pub offset: Offset,
    pub timestamp: WallMs,
    /// Leader epoch of its batch; -1 if the batch has none.
    pub leader_epoch: i32,
}

/// Tells whether readers may see something of a segment. Right after a roll they may not, and the
/// segment may not even have a file yet.
fn has_visible_records(segment: &Segment) -> bool {
    segment.progress().visible().pos > 0
}

/// Knowledge about the newest record of the first segment.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Newest {
    /// The segment itself says which record is its newest.
    Listed,
    /// The segment's records from the log's start on are being read: their greatest timestamp so
    /// far, and whether the first batch that holds one is still to come.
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
    /// A batch is being collected.
    Batch(u32, FileId, u64, usize),
}

/// Finds a record by time; driven by whoever can read and open files.
#[derive(Debug)]
pub struct TimeLookup {
    when: When,
    view: View,
    target: WallMs,
    /// Records before this offset are deleted.
    start: Offset,
    newest: Newest,
    state: State,
    /// The edition of the segments that `state` speaks of.
    edition: u32,
    reader: Reader,
    walk: BatchWalk,
    /// The time index says that the batch with this offset has this time. `None` once that batch
    /// was met.
    listed: Option<(WallMs, Offset)>,
    is_misled: bool,
    batch: Vec<u8>,
    unpacker: Unpacker,
}

impl TimeLookup {
    /// Finds nothing beyond what a reader with this view may see.
    pub fn new(when: When, view: View) -> TimeLookup {
        TimeLookup {
            when,
            view,
            target: 0,
            start: Offset::ZERO,
            newest: Newest::Listed,
            state: State::Start,
            edition: 0,
            reader: Reader::default(),
            walk: BatchWalk::default(),
            listed: None,
            is_misled: false,
            batch: Vec::new(),
            unpacker: Unpacker::new(DECODED_BYTES_MAX),
        }
    }

    /// Takes the result of the open that the last step asked for.
    pub fn opened(&mut self, partition: &mut Partition, result: Result<FileId, Errno>) {
        let State::Segment(number) = self.state else { unreachable!("no open was asked for") };
        self.reader.opened(&mut partition.readable(), (number, self.edition), result);
    }

    /// Goes on with the lookup; `bytes` are the result of the last step's read.
    pub fn step(&mut self, partition: &mut Partition, bytes: Option<&[u8]>) -> Step<Option<Timed>> {
        let bytes = self.reader.cut(bytes);
        let log = &mut partition.readable();
        let mut step = self.go_on(log, bytes);
        while let Some(bytes) = self.reader.read_unwritten(log, &mut step) {
            step = self.go_on(log, Some(&bytes));
        }
        self.reader.ask(step)
    }

    fn go_on(&mut self, log: &mut Readable<'_>, bytes: Option<&[u8]>) -> Step<Option<Timed>> {
        let mut bytes = bytes;
        loop {
            match self.state {
                State::Segment(number) | State::Scan(number, ..) | State::Batch(number, ..)
                    if !log.segments.still_has(number, self.edition) =>
                {
                    // Retention or compaction has removed the segment meanwhile.
                    (self.state, self.reader, bytes) = (State::Start, Reader::default(), None);
                    self.batch.clear();
                }
                State::Start => {
                    let Some(first) = self.choose(log) else { return Step::Ready(None) };
                    self.edition = log.segments.edition();
                    self.state = State::Segment(first);
                }
                State::Segment(number) => match self.reader.step(log, number, bytes.take()) {
                    Access::Read { file, pos, max } => return Step::Read { file, pos, max },
                    Access::Open(path, how) => return Step::Open { path, how },
                    Access::Failed { path, errno } => return Step::Failed { path, errno },
                    Access::Ready(file) => {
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
                    let path = || log.log_path(log.segment(number).base());
                    match bytes.take() {
                        Some([]) => return Step::Failed { path: path(), errno: Errno::EIO },
                        Some(more) => self.batch.extend_from_slice(more),
                        None => {}
                    }
                    if self.batch.len() < len {
                        let at = pos + self.batch.len() as u64;
                        let max = u32::try_from(len - self.batch.len()).expect("an i32 at most");
                        return Step::Read { file, pos: at, max };
                    }
                    self.batch.truncate(len);
                    if let Some(found) = self.search(log, number, pos) {
                        return Step::Ready(found);
                    }
                    self.batch.clear();
                    self.state = State::Scan(number, file, pos + len as u64);
                }
            }
        }
    }

    /// The first segment that can hold an answer, and the timestamp to look for.
    fn choose(&mut self, log: &Readable<'_>) -> Option<u32> {
        self.start = log.ends.start;
        self.newest = Newest::Listed;
        let first = log.segments.floor(self.start);
        if let When::AtOrAfter(target) = self.when {
            self.target = target;
            return self.next_with(log, first);
        }
        let segment = log.segments.get(first)?;
        if segment.base() < self.start && segment.index().max_timestamp().1 < self.start.get() {
            return Some(self.read_newest(first));
        }
        self.choose_newest(log, first, segment.index().max_timestamp().0)
    }

    /// The newest record of the first segment may be deleted: what is left of it is read.
    fn read_newest(&mut self, first: u32) -> u32 {
        self.newest = Newest::Reading { so_far: -1, is_first: true };
        self.target = -1;
        first
    }

    /// Makes the greatest timestamp of the log the one to look for. In the first segment that is
    /// `of_first`.
    fn choose_newest(&mut self, log: &Readable<'_>, first: u32, of_first: i64) -> Option<u32> {
        let behind = (first + 1..=log.segments.active_number())
            .filter_map(|number| log.segments.get(number))
            .filter(|segment| has_visible_records(segment))
            .map(|segment| segment.index().max_timestamp().0)
            .max();
        self.target = behind.unwrap_or(-1).max(of_first);
        (self.target >= 0).then(|| self.next_with(log, first)).flatten()
    }

    /// There is nothing in this segment. Gives the next one to look into.
    fn next_segment(&mut self, log: &Readable<'_>, number: u32) -> Option<u32> {
        if let Newest::Reading { so_far, .. } = self.newest {
            self.newest = Newest::Read;
            return self.choose_newest(log, number, so_far);
        }
        let next = self.next_with(log, number + 1);
        let first = log.segments.floor(self.start);
        let in_first = log.segments.get(first).is_some_and(|s| s.base() < self.start);
        let lost = self.when == When::Max && self.newest == Newest::Listed && in_first;
        next.or_else(|| lost.then(|| self.read_newest(first)))
    }

    fn next_with(&self, log: &Readable<'_>, from: u32) -> Option<u32> {
        (from..=log.segments.active_number()).find(|number| {
            let segment = log.segments.get(*number).filter(|segment| has_visible_records(segment));
            segment.is_some_and(|segment| segment.index().max_timestamp().0 >= self.target)
        })
    }

    /// Nothing before this position can be the answer, if the segment's indexes are true.
    fn begin(&mut self, log: &Readable<'_>, number: u32) -> u64 {
        let segment = log.segment(number);
        let timed = segment.index().time_floor(segment.base(), self.target);
        let from = timed.map_or(segment.base(), |(_, offset)| offset).max(self.start);
        let pos = segment.index().floor(segment.base(), from).unwrap_or(0);
        self.walk.begin(segment, pos, from);
        self.listed = timed.filter(|(_, offset)| *offset >= self.start);
        pos
    }

    /// The time index names a batch that has another time: the segment is read from its start.
    fn begin_again(&mut self, log: &mut Readable<'_>, number: u32, file: FileId) {
        log.doubt_index(number);
        let segment = log.segment(number);
        self.walk.begin(segment, 0, segment.base());
        self.state = State::Scan(number, file, 0);
    }

    fn scan(
        &mut self,
        log: &mut Readable<'_>,
        number: u32,
        file: FileId,
        pos: u64,
        bytes: Option<&[u8]>,
    ) -> Option<Step<Option<Timed>>> {
        let segment = log.segment(number);
        let end = segment.progress().visible().pos;
        if let Some(damage) = segment.damage().at(pos) {
            self.walk.pass(Some(damage.next));
            self.listed = None;
            self.state = State::Scan(number, file, damage.end_pos);
            return None;
        }
        if pos >= end {
            match self.next_segment(log, number) {
                Some(next) => self.state = State::Segment(next),
                None => return Some(Step::Ready(None)),
            }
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
            if self.walk.found_again(log, number, pos, bytes).is_none() {
                self.lose_way(log, number, file, pos);
            }
            return None;
        }
        let stop = segment.damage().next_or(pos, end);
        let scanned = self.scan_window(bytes, pos, log.bounds_of(number, stop));
        if std::mem::take(&mut self.is_misled) {
            self.begin_again(log, number, file);
            return None;
        }
        match scanned {
            Scanned::Found(pos, header) => {
                self.state = State::Batch(number, file, pos, header.total_len());
            }
            Scanned::More(at) if at > pos => self.state = State::Scan(number, file, at),
            Scanned::More(at) | Scanned::Bad(at) => self.lose_way(log, number, file, at),
        }
        None
    }

    fn scan_window(&mut self, bytes: &[u8], pos: u64, bounds: SegmentBounds) -> Scanned {
        let (start, target) = (self.start.get(), self.target);
        let (newest, listed, is_misled) = (&mut self.newest, &mut self.listed, &mut self.is_misled);
        scan_headers(bytes, pos, bounds, &mut self.walk, |h| match newest {
            _ if contradicts(listed, h) => {
                *is_misled = true;
                true
            }
            _ if h.last_offset() < start => false,
            // The batch may begin before the log's start: its records tell.
            Newest::Reading { is_first, .. } if *is_first => std::mem::take(is_first),
            Newest::Reading { so_far, .. } => {
                *so_far = h.max_timestamp.max(*so_far);
                false
            }
            Newest::Listed | Newest::Read => h.max_timestamp >= target,
        })
    }

    /// No batch begins at `pos`: the search goes on behind what is lost.
    fn lose_way(&mut self, log: &mut Readable<'_>, number: u32, file: FileId, pos: u64) {
        self.listed = None;
        let behind = match self.walk.lost_at(log, number, pos) {
            Lost::LookAt(pos) => pos,
            Lost::Is(damage) => damage.end_pos,
        };
        self.state = State::Scan(number, file, behind);
    }

    /// The record in the collected batch, which lies at `pos`: `None` to look further, `Some(None)`
    /// when it lies past what readers may see.
    fn search(&mut self, log: &mut Readable<'_>, number: u32, pos: u64) -> Option<Option<Timed>> {
        match self.first_of_batch() {
            Ok(found) => {
                let found = found?;
                Some((found.offset < log.end_for(self.view)).then_some(found))
            }
            Err(error) => {
                let (dir, target) = (log.dir.display(), self.target);
                tracing::warn!(%dir, pos, target, %error, "unreadable batch: looking behind it");
                if matches!(error, Unreadable::Batch(_)) {
                    self.note_damage(log, number, pos);
                }
                None
            }
        }
    }

    /// The collected batch is not what was written.
    fn note_damage(&self, log: &mut Readable<'_>, number: u32, pos: u64) {
        let Ok(header) = stored::parse_header(&self.batch) else { return };
        let (first, next) = (Offset::new(header.base_offset), Offset::new(header.next_offset()));
        if let (Some(first), Some(next)) = (first, next) {
            let (end_pos, reason) = (pos + self.batch.len() as u64, CutReason::Checksum);
            log.damage_met(number, Damage { pos, end_pos, first, next, reason });
        }
    }

    /// The first record from the start on that is not older than the target. While the newest is
    /// looked for: none, but all are seen.
    fn first_of_batch(&mut self) -> Result<Option<Timed>, Unreadable> {
        let header = stored::verify(&self.batch).map_err(Unreadable::Batch)?;
        let opened = self.unpacker.open_bytes(&self.batch, &header);
        let mut records = opened.map_err(Unreadable::Records)?;
        while let Some(unpacked) = records.next() {
            let record = unpacked.map_err(Unreadable::Records)?.record;
            if record.offset < self.start.get() || record.timestamp < self.target {
                continue;
            }
            if let Newest::Reading { so_far, .. } = &mut self.newest {
                *so_far = record.timestamp.max(*so_far);
                continue;
            }
            let (timestamp, leader_epoch) = (record.timestamp, header.leader_epoch);
            let offset = Offset::new(record.offset);
            return Ok(offset.map(|offset| Timed { offset, timestamp, leader_epoch }));
        }
        Ok(None)
    }
}

/// Says whether this is the batch that the time index names, and it has another time. `listed` is
/// what the index says until that batch was met.
fn contradicts(listed: &mut Option<(WallMs, Offset)>, header: &BatchHeader) -> bool {
    let is_met = |(_, offset): &mut (WallMs, Offset)| offset.get() <= header.last_offset();
    let Some((timestamp, offset)) = listed.take_if(is_met) else { return false };
    !header.is_legacy() && (header.base_offset > offset.get() || header.max_timestamp != timestamp)
}

/// The reason why a batch cannot answer.
#[derive(Debug, thiserror::Error)]
enum Unreadable {
    /// The batch is not what was written.
    #[error("{0}")]
    Batch(BatchError),
    /// The batch is what was written, and still nobody can read it.
    #[error("{0}")]
    Records(UnpackError),
}
