//! One segment of a log: what all parts may know of it, and a struct for each part that keeps data
//! about every segment.
//!
//! Only its part can change the fields of such a struct, which is called a column. Whoever is lent
//! a segment may read all columns.

use super::found::FoundSegment;
use super::index::{IndexPoint, SegmentIndex};
use crate::io::FileId;
use crate::log::acks::LogPoint;
use crate::log::config::LogConfig;
use crate::log::durable::marks::Mark;
use crate::log::durable::progress::Progress;
use crate::log::files::LogFile;
use crate::log::lookup::damage::KnownDamage;
use crate::log::prealloc::room::PreparedRoom;
use crate::log::retention::FileAge;
use crate::policy::roll::RollState;
use crate::types::{Offset, WallMs};

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::log) enum Phase {
    /// It takes appends.
    Active,
    /// It takes no more appends; its last writes, its flush and its indexes may be under way.
    Rolled,
    /// All of it is on the disk, indexes and name included.
    Sealed,
}

#[derive(Debug)]
pub(in crate::log) struct Segment {
    base: Offset,
    phase: Phase,
    /// Bytes of the log before this segment, counted since the log was opened.
    bytes_before: u64,
    /// When this process created or opened the segment.
    created: WallMs,
    /// Drawn once, so that the logs of a topic do not all roll at the same time.
    jitter_ms: i64,
    first_timestamp: Option<WallMs>,
    index: SegmentIndex,
    /// The index files hold what the index in memory does.
    index_stored: bool,
    /// The index as it was behind the last append that is written or in the journal.
    index_written: IndexPoint,
    /// The greatest timestamp is known from the batches. If only the time index says so, that is no
    /// reason to delete anything.
    is_newest_certain: bool,
    /// The state of all producers as of the segment's end, once it takes no more appends.
    snapshot: Option<Vec<u8>>,
    progress: Progress,
    file: LogFile,
    room: PreparedRoom,
    damage: KnownDamage,
    age: FileAge,
    /// Entries in the file that lists aborted transactions. A broker wrote them: none are added
    /// while the log is open, because ringlog has no transactions.
    aborted: u64,
    /// Those entries, while the file does not have its name yet.
    aborted_rows: Option<Vec<u8>>,
}

impl Segment {
    /// A new segment, whose file is still to be created.
    pub(super) fn new(base: Offset, bytes_before: u64, config: &LogConfig, now: WallMs) -> Segment {
        let index = SegmentIndex::empty(base, config);
        let end = Mark { end: base, pos: 0 };
        let found = FoundSegment {
            phase: Phase::Active,
            is_file_missing: true,
            ..FoundSegment::sealed(base, end, index, now)
        };
        Segment::found(found, bytes_before)
    }

    pub(super) fn found(found: FoundSegment, bytes_before: u64) -> Segment {
        Segment {
            base: found.base,
            phase: found.phase,
            bytes_before,
            created: found.found_at,
            jitter_ms: 0,
            first_timestamp: found.first_timestamp,
            index_written: found.index.point(),
            index: found.index,
            index_stored: found.index_stored,
            is_newest_certain: found.is_newest_certain,
            snapshot: found.snapshot,
            progress: Progress::on_disk(found.end),
            file: LogFile::found(found.file, found.is_file_missing),
            room: PreparedRoom::none(),
            damage: KnownDamage::found(found.damage, found.lost_behind),
            age: FileAge::unknown(),
            aborted: found.aborted,
            aborted_rows: found.aborted_rows,
        }
    }

    #[inline]
    pub fn base(&self) -> Offset {
        self.base
    }

    #[inline]
    pub fn phase(&self) -> Phase {
        self.phase
    }

    #[inline]
    pub fn progress(&self) -> &Progress {
        &self.progress
    }

    #[inline]
    pub fn progress_mut(&mut self) -> &mut Progress {
        &mut self.progress
    }

    #[inline]
    pub fn file(&self) -> &LogFile {
        &self.file
    }

    #[inline]
    pub fn file_mut(&mut self) -> &mut LogFile {
        &mut self.file
    }

    #[inline]
    pub fn room(&self) -> &PreparedRoom {
        &self.room
    }

    #[inline]
    pub fn room_mut(&mut self) -> &mut PreparedRoom {
        &mut self.room
    }

    pub fn damage(&self) -> &KnownDamage {
        &self.damage
    }

    pub fn damage_mut(&mut self) -> &mut KnownDamage {
        &mut self.damage
    }

    pub fn age(&self) -> &FileAge {
        &self.age
    }

    pub fn age_mut(&mut self) -> &mut FileAge {
        &mut self.age
    }

    #[inline]
    pub fn index(&self) -> &SegmentIndex {
        &self.index
    }

    #[inline]
    pub fn open_file(&self) -> Option<FileId> {
        self.file.id()
    }

    /// The log's end when everything before `at` is in it.
    #[inline]
    pub fn point(&self, at: Mark) -> LogPoint {
        LogPoint { end: at.end, bytes: self.bytes_before + at.pos }
    }

    /// The number of aborted transactions that its `.txnindex` file lists.
    pub fn aborted(&self) -> u64 {
        self.aborted
    }

    /// The entries of that file, if they have to be taken from memory.
    pub fn aborted_rows(&self) -> Option<&[u8]> {
        self.aborted_rows.as_deref()
    }

    /// All its files have their names now.
    pub fn named(&mut self) {
        self.aborted_rows = None;
    }

    /// Its greatest timestamp is known from its batches.
    pub fn is_newest_certain(&self) -> bool {
        self.is_newest_certain
    }

    /// The index files on the disk hold all entries.
    pub fn is_index_stored(&self) -> bool {
        self.index_stored
    }

    pub fn snapshot(&self) -> Option<&Vec<u8>> {
        self.snapshot.as_ref()
    }

    pub fn jitter_ms(&self) -> i64 {
        self.jitter_ms
    }

    pub(super) fn set_jitter(&mut self, jitter_ms: i64) {
        self.jitter_ms = jitter_ms;
    }

    pub fn created(&self) -> WallMs {
        self.created
    }

    pub fn roll_state(&self) -> RollState {
        RollState {
            base: self.base.get(),
            size: self.progress.staged().pos,
            first_timestamp: self.first_timestamp,
            created: self.created,
            index_full: self.index.is_full(),
        }
    }

    /// All its bytes are on the disk, and there will be no more.
    pub fn is_complete(&self) -> bool {
        self.phase != Phase::Active && self.is_settled()
    }

    /// All staged bytes are on the disk, and the file holds nothing else.
    pub fn is_settled(&self) -> bool {
        self.progress.is_on_disk() && !self.room.is_longer(self.progress.staged().pos)
    }

    /// No operation is under way that changes its file. All columns are named here, so that a new
    /// one has to be thought of.
    pub fn is_idle(&self) -> bool {
        let Segment {
            progress,
            file,
            room,
            damage: _,
            age: _,
            aborted: _,
            aborted_rows: _,
            index: _,
            index_stored: _,
            index_written: _,
            is_newest_certain: _,
            snapshot: _,
            base: _,
            phase: _,
            bytes_before: _,
            created: _,
            jitter_ms: _,
            first_timestamp: _,
        } = self;
        progress.is_idle() && file.is_idle() && room.is_idle()
    }

    /// No more records come, and all are written: the file may be cut to them. `is_ending`: the log
    /// is being closed, so that also the active segment ends.
    pub fn is_to_be_cut(&self, is_ending: bool) -> bool {
        let has_ended = self.phase == Phase::Rolled || (self.phase == Phase::Active && is_ending);
        let is_written = self.progress.written() == self.progress.staged();
        has_ended && is_written && self.room.is_longer(self.progress.staged().pos)
    }

    /// A batch was placed at `pos`: it gets its index entry, if one is due.
    #[inline]
    pub fn place(&mut self, pos: u64, last: Offset, max_timestamp: WallMs) {
        self.index_stored = false;
        self.index.on_batch(pos, last, max_timestamp);
        if pos == 0 && max_timestamp >= 0 {
            self.first_timestamp = Some(max_timestamp);
        }
    }

    /// An append can no longer be taken back. Behind it, the index was like this.
    #[inline]
    pub fn index_written(&mut self, point: IndexPoint) {
        self.index_written = point;
    }

    /// Takes no more appends.
    pub(super) fn roll(&mut self, snapshot: Vec<u8>) {
        self.phase = Phase::Rolled;
        self.snapshot = Some(snapshot);
    }

    pub(super) fn seal(&mut self) {
        self.phase = Phase::Sealed;
        self.snapshot = None;
    }

    /// Forgets index entries of what was never written. It is the active segment again.
    pub(super) fn take_back(&mut self) {
        self.phase = Phase::Active;
        self.snapshot = None;
        self.index.restore(&self.index_written);
        if self.progress.kept().pos == 0 {
            self.first_timestamp = None;
        }
    }

    /// Ends the time index with the greatest timestamp.
    pub fn close_index(&mut self) {
        self.index.close();
    }

    /// Keeps index entries that were read from the disk.
    pub fn keep_entries(&mut self, offset: Vec<u8>, time: Vec<u8>) {
        self.index.keep_entries(offset, time);
    }

    pub(super) fn drop_entries(&mut self) {
        self.index.drop_entries();
    }

    /// Takes an index that was made anew from the batches, and is on the disk.
    pub fn replace_index(&mut self, index: SegmentIndex) {
        self.index = index;
        self.is_newest_certain = true;
    }
}
