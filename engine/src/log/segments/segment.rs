//! One segment: the state that all parts share, and a struct for each part that keeps its own
//! per-segment state. Any part may read those structs, but only the owner changes them.

use std::ops::Range;

use super::index::{IndexPoint, SegmentIndex};
use crate::format::batch_check::CheckScope;
use crate::format::checksum::crc32c;
use crate::format::txn_index::{self, AbortedTxn, TXN_ENTRY_LEN};
use crate::io::FileId;
use crate::log::acks::LogPoint;
use crate::log::config::LogConfig;
use crate::log::damage::{Damage, SegmentDamage};
use crate::log::durable::marks::Mark;
use crate::log::durable::progress::Progress;
use crate::log::files::log_file::LogFile;
use crate::log::prealloc::space::PreallocSpace;
use crate::log::retention::age::FileAge;
use crate::log::unchecked::UncheckedBytes;
use crate::policy::roll::RollState;
use crate::types::{Offset, WallMs};

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::log) enum Phase {
    /// The segment takes appends.
    Active,
    /// The segment takes no more appends. Its last writes, flush and indexes may be in progress.
    Rolled,
    /// The records, indexes and directory entries are durable.
    Sealed,
}

/// The initial state of a segment, from recovery, compaction or a roll. Its records are flushed.
#[derive(Debug)]
pub(in crate::log) struct SegmentInit {
    pub base: Offset,
    pub end: Mark,
    pub phase: Phase,
    pub index: SegmentIndex,
    /// The index files match `index`.
    pub index_stored: bool,
    /// The maximum timestamp was verified against the batches, and not only read from the index.
    pub is_max_timestamp_verified: bool,
    pub first_timestamp: Option<WallMs>,
    pub created: WallMs,
    /// The `.log` file, if it is still open.
    pub file: Option<FileId>,
    /// The file does not exist yet, and the log must create it.
    pub is_file_missing: bool,
    pub damage: Vec<Damage>,
    /// The number of entries in the `.txnindex` file.
    pub aborted: u64,
    /// Those entries, unless the segment is sealed and the file has its final name.
    pub aborted_rows: Option<Vec<u8>>,
    /// Their checksum, if `aborted_rows` is `None`.
    pub aborted_crc: u32,
    /// The producer snapshot at the segment's end, if it is still to be written.
    pub snapshot: Option<Vec<u8>>,
}

impl SegmentInit {
    /// Describes an empty active segment, whose file does not exist yet.
    pub fn empty(base: Offset, config: &LogConfig, now: WallMs) -> SegmentInit {
        let (end, index) = (Mark { end: base, pos: 0 }, SegmentIndex::empty(base, config));
        let sealed = SegmentInit::sealed(base, end, index, now);
        SegmentInit { phase: Phase::Active, is_file_missing: true, ..sealed }
    }

    /// Sets the aborted transactions of a segment that is not sealed.
    pub fn keep_aborted(&mut self, aborted: &[AbortedTxn]) {
        self.aborted = aborted.len() as u64;
        self.aborted_rows = Some(txn_index::render(aborted));
    }

    /// Notes the aborted transactions of a sealed segment, which stay in its file.
    pub fn note_aborted(&mut self, aborted: &[AbortedTxn]) {
        (self.aborted, self.aborted_crc) = (aborted.len() as u64, txn_index::checksum(aborted));
    }

    /// Describes a sealed segment whose file is closed.
    pub fn sealed(base: Offset, end: Mark, index: SegmentIndex, created: WallMs) -> SegmentInit {
        SegmentInit {
            base,
            end,
            phase: Phase::Sealed,
            index,
            index_stored: false,
            is_max_timestamp_verified: true,
            first_timestamp: None,
            created,
            file: None,
            is_file_missing: false,
            damage: Vec::new(),
            aborted: 0,
            aborted_rows: None,
            aborted_crc: 0,
            snapshot: None,
        }
    }
}

#[derive(Debug)]
pub(in crate::log) struct Segment {
    base: Offset,
    phase: Phase,
    /// The size of the earlier segments, including those deleted since the log was opened.
    bytes_before: u64,
    /// The time at which this process created or opened the segment.
    created: WallMs,
    /// Keeps the partitions of a topic from rolling at the same time.
    jitter_ms: i64,
    first_timestamp: Option<WallMs>,
    index: SegmentIndex,
    /// The index files match `index`.
    index_stored: bool,
    /// The index state after the last append that is written or journaled.
    index_written: IndexPoint,
    /// The maximum timestamp was verified against the batches, so retention may rely on it.
    is_max_timestamp_verified: bool,
    /// The producer snapshot at the segment's end, from the roll until the segment is sealed.
    snapshot: Option<Vec<u8>>,
    progress: Progress,
    file: LogFile,
    space: PreallocSpace,
    damage: SegmentDamage,
    unchecked: UncheckedBytes,
    age: FileAge,
    /// The number of transactions that the segment's markers abort, staged ones included.
    aborted: u64,
    /// Their `.txnindex` entries, until the segment is sealed and the file has its final name.
    aborted_rows: Option<Vec<u8>>,
    /// The checksum of those entries, once they are only in the file.
    aborted_crc: u32,
}

impl Segment {
    pub(super) fn new(init: SegmentInit, bytes_before: u64) -> Segment {
        Segment {
            base: init.base,
            phase: init.phase,
            bytes_before,
            created: init.created,
            jitter_ms: 0,
            first_timestamp: init.first_timestamp,
            index_written: init.index.point(),
            index: init.index,
            index_stored: init.index_stored,
            is_max_timestamp_verified: init.is_max_timestamp_verified,
            snapshot: init.snapshot,
            progress: Progress::on_disk(init.end),
            file: LogFile::new(init.file, init.is_file_missing),
            space: PreallocSpace::default(),
            damage: SegmentDamage::new(init.damage),
            unchecked: UncheckedBytes::new(init.base.get(), init.end.pos),
            age: FileAge::default(),
            aborted: init.aborted,
            aborted_rows: init.aborted_rows,
            aborted_crc: init.aborted_crc,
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
    pub fn space(&self) -> &PreallocSpace {
        &self.space
    }

    #[inline]
    pub fn space_mut(&mut self) -> &mut PreallocSpace {
        &mut self.space
    }

    pub fn damage(&self) -> &SegmentDamage {
        &self.damage
    }

    pub fn damage_mut(&mut self) -> &mut SegmentDamage {
        &mut self.damage
    }

    #[inline]
    pub fn unchecked(&self) -> &UncheckedBytes {
        &self.unchecked
    }

    pub fn unchecked_mut(&mut self) -> &mut UncheckedBytes {
        &mut self.unchecked
    }

    /// The damage that takes all of the segment, whose file may then be missing.
    #[inline]
    pub fn whole_damage(&self) -> Option<Damage> {
        let is_whole = |it: &Damage| it.pos == 0 && it.end_pos >= self.progress.staged().pos;
        self.damage.ranges().first().copied().filter(is_whole)
    }

    /// The scope of a check of `bytes`. Unflushed bytes stay out of it if they can, because a
    /// failed flush may have lost them.
    pub fn check_scope(&self, bytes: Range<u64>) -> CheckScope {
        let (flushed, written) = (self.progress.flushed(), self.progress.written());
        let Mark { end, pos } = if bytes.end <= flushed.pos { flushed } else { written };
        let end_pos = self.damage.next_or(bytes.start, pos);
        let end = self.damage.at(end_pos).map_or(end, |damage| damage.first).get();
        CheckScope { bytes, next: None, end_pos, end, epochs: Vec::new() }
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

    /// Converts a position in this segment to one in the log.
    #[inline]
    pub fn point(&self, at: Mark) -> LogPoint {
        LogPoint { end: at.end, bytes: self.bytes_before + at.pos }
    }

    pub fn aborted(&self) -> u64 {
        self.aborted
    }

    pub fn aborted_rows(&self) -> Option<&[u8]> {
        self.aborted_rows.as_deref()
    }

    /// The checksum that the segment's `.txnindex` must have.
    pub fn aborted_crc(&self) -> u32 {
        self.aborted_rows().map_or(self.aborted_crc, crc32c)
    }

    /// The number of aborted transactions whose markers are before `end`, which must not be below
    /// the high watermark.
    pub fn aborted_before(&self, end: Offset) -> u64 {
        let Some(rows) = &self.aborted_rows else { return self.aborted };
        let is_before =
            |row: &_| AbortedTxn::decode(row).is_ok_and(|txn| txn.last_offset < end.get());
        rows.as_chunks::<TXN_ENTRY_LEN>().0.partition_point(is_before) as u64
    }

    /// Adds the entry of an abort marker that is being staged.
    pub fn add_aborted(&mut self, txn: AbortedTxn) {
        self.aborted_rows.get_or_insert_default().extend(txn.encode());
        self.aborted += 1;
    }

    /// The memory used by the indexes, that of aborted transactions included.
    pub fn index_bytes(&self) -> usize {
        self.index.held_bytes() + self.aborted_rows.as_ref().map_or(0, Vec::capacity)
    }

    /// Notes that the segment's files have their final names.
    pub fn note_final_names(&mut self) {
        self.aborted_crc = self.aborted_crc();
        self.aborted_rows = None;
    }

    pub fn is_max_timestamp_verified(&self) -> bool {
        self.is_max_timestamp_verified
    }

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

    /// Returns true if the segment is rolled and its `.log` is final and flushed.
    pub fn is_complete(&self) -> bool {
        self.phase != Phase::Active && self.is_fully_flushed()
    }

    /// Returns true if all staged bytes are flushed and no preallocated space follows them.
    pub fn is_fully_flushed(&self) -> bool {
        self.progress.is_flushed() && !self.space.is_longer(self.progress.staged().pos)
    }

    /// Returns true if no operation in flight changes the file. The pattern lists every field, so
    /// that a new one cannot be overlooked.
    pub fn is_idle(&self) -> bool {
        let Segment {
            progress,
            file,
            space,
            damage: _,
            unchecked: _,
            age: _,
            aborted: _,
            aborted_rows: _,
            aborted_crc: _,
            index: _,
            index_stored: _,
            index_written: _,
            is_max_timestamp_verified: _,
            snapshot: _,
            base: _,
            phase: _,
            bytes_before: _,
            created: _,
            jitter_ms: _,
            first_timestamp: _,
        } = self;
        progress.is_idle() && file.is_idle() && space.is_idle()
    }

    /// Returns true if the segment is final and written, but its file is longer than its records.
    /// `is_ending` is true if the log is closing, which also ends the active segment.
    pub fn needs_truncation(&self, is_ending: bool) -> bool {
        let has_ended = self.phase == Phase::Rolled || (self.phase == Phase::Active && is_ending);
        let is_written = self.progress.written() == self.progress.staged();
        has_ended && is_written && self.space.is_longer(self.progress.staged().pos)
    }

    /// Indexes a batch that was staged at `pos`.
    #[inline]
    pub fn place(&mut self, pos: u64, last: Offset, max_timestamp: WallMs) {
        self.index_stored = false;
        self.index.on_batch(pos, last, max_timestamp);
        if pos == 0 && max_timestamp >= 0 {
            self.first_timestamp = Some(max_timestamp);
        }
    }

    /// Saves the index state after an append that can no longer be rolled back.
    #[inline]
    pub fn index_written(&mut self, point: IndexPoint) {
        self.index_written = point;
    }

    pub(super) fn roll(&mut self, snapshot: Vec<u8>) {
        self.phase = Phase::Rolled;
        self.snapshot = Some(snapshot);
    }

    pub(super) fn seal(&mut self) {
        self.phase = Phase::Sealed;
        self.snapshot = None;
        self.note_final_names();
    }

    /// Makes the segment active again, and drops the index entries of rolled-back appends.
    pub(super) fn roll_back(&mut self) {
        self.phase = Phase::Active;
        self.snapshot = None;
        self.index.restore(&self.index_written);
        self.aborted = self.aborted_before(self.progress.kept().end);
        if let Some(rows) = &mut self.aborted_rows {
            rows.truncate(self.aborted as usize * TXN_ENTRY_LEN);
        }
        if self.progress.kept().pos == 0 {
            self.first_timestamp = None;
        }
    }

    pub fn close_index(&mut self) {
        self.index.close();
    }

    pub fn keep_entries(&mut self, offset: Vec<u8>, time: Vec<u8>) {
        self.index.keep_entries(offset, time);
    }

    pub(super) fn drop_entries(&mut self) {
        self.index.drop_entries();
    }

    /// Installs an index that was rebuilt from the batches and written to its files.
    pub fn replace_index(&mut self, index: SegmentIndex) {
        self.index = index;
        self.is_max_timestamp_verified = true;
    }
}
