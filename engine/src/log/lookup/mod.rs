//! Resolves an offset or a timestamp to a segment, a position and a length.
//!
//! A lookup never blocks: it returns the read or open that it needs, and the caller resumes it with
//! the result. Start with `by_offset.rs` for a fetch, and `by_time.rs` for ListOffsets.

pub(super) mod aborted;
pub(super) mod by_offset;
pub(super) mod by_time;
pub(super) mod committed;
pub(super) mod damage;
pub(super) mod isolation;
pub(super) mod reader;
pub(super) mod recent;
pub(super) mod record_search;
pub(super) mod suspects;
mod walk;

use std::path::{Path, PathBuf};

use super::config::LogConfig;
use super::context::Wakeup;
use super::files::Files;
use super::journal_tail::JournalTail;
use super::producers::transactions::{BatchPosition, UnstableTransactions};
use super::seal::Reindexer;
use super::segments::Segments;
use super::segments::segment::Segment;
use crate::format::name::{FileKind, file_name};
use crate::io::Errno;
use crate::io::buffers::Pool;
use crate::log::context::Context;
use crate::log::lookup::suspects::Suspects;
use crate::types::Offset;
use damage::DamageList;
use isolation::View;
use reader::LookupStep;
use recent::{RecentBatch, RecentBatches};

/// The state that a log keeps for its lookups.
#[derive(Debug)]
pub(super) struct Lookup {
    recent: RecentBatches,
    /// A last stable offset whose position a lookup had to search for.
    stable: Option<(Offset, BatchPosition)>,
    damage: DamageList,
    suspects: Suspects,
    /// A consumer has read or awaited records since the log was opened.
    has_readers: bool,
}

impl Lookup {
    pub fn new(segments: &Segments, batches_max: usize) -> Lookup {
        Lookup {
            recent: RecentBatches::new(batches_max),
            stable: None,
            has_readers: false,
            damage: DamageList::new(segments),
            suspects: Suspects::new(),
        }
    }

    #[inline]
    pub fn prefetch(&self) {
        self.recent.prefetch();
    }

    #[inline]
    pub fn appended(&mut self, batch: RecentBatch) {
        self.recent.push(batch);
    }

    /// The position of the batch that holds `offset`, if it is cached.
    pub fn find_recent(&self, offset: Offset) -> Option<RecentBatch> {
        self.recent.find(offset)
    }

    /// Evicts the batches at or after `end`, which were rolled back.
    pub fn roll_back(&mut self, end: Offset) {
        self.recent.truncate(end);
    }

    /// Evicts the batches before `start`.
    pub fn forget_before(&mut self, start: Offset) {
        self.recent.forget_before(start);
        self.stable.take_if(|(offset, _)| *offset < start);
    }

    pub fn damage(&mut self) -> &mut DamageList {
        &mut self.damage
    }

    #[inline]
    pub fn suspects(&self) -> &Suspects {
        &self.suspects
    }

    pub fn suspects_mut(&mut self) -> &mut Suspects {
        &mut self.suspects
    }

    /// Stores the damage list if it has changed, and retries unreadable ranges when that is due.
    pub fn plan(&mut self, segments: &Segments, cx: &mut Context<'_>) {
        self.damage.plan(segments, cx);
        if self.has_damage() {
            self.suspects.plan(segments, self.damage.segments(), cx);
        }
    }

    pub fn note_reader(&mut self) {
        self.has_readers = true;
    }

    pub fn has_readers(&self) -> bool {
        self.has_readers
    }

    /// The base offsets of the segments in which damage was found, in order. Some may be deleted.
    pub fn damaged(&self) -> &[Offset] {
        self.damage.segments()
    }

    pub fn has_damage(&self) -> bool {
        !self.damage.is_empty()
    }
}

/// A log's offsets at one step of a lookup.
#[derive(Copy, Clone, Debug)]
pub(super) struct LogOffsets {
    pub start: Offset,
    /// The records from `start` up to this offset are only in the object store.
    pub local_start: Offset,
    pub high: Offset,
    pub staged: Offset,
}

/// The parts of a log that a lookup borrows.
pub(super) struct LogRef<'a> {
    pub segments: &'a mut Segments,
    pub files: &'a mut Files,
    pub reindexer: &'a mut Reindexer,
    pub lookup: &'a mut Lookup,
    pub transactions: &'a UnstableTransactions,
    pub tail: &'a JournalTail,
    pub pool: &'a Pool,
    pub ends: LogOffsets,
    /// The log is poisoned and uses `O_DIRECT`. The device may have dropped the writes that no
    /// flush has covered, and no page cache has them, so they are not served.
    pub hides_unflushed: bool,
    pub dir: &'a Path,
    pub config: &'a LogConfig,
    pub wake: &'a mut Wakeup,
}

impl LogRef<'_> {
    fn segment(&self, number: u32) -> &Segment {
        self.segments.get(number).expect("a lookup's segment is there")
    }

    fn log_path(&self, base: Offset) -> PathBuf {
        self.dir.join(file_name(base.get(), FileKind::Log))
    }

    /// Limits a read of the non-empty range `pos..end` of a segment to the bytes that are served.
    /// Returns its new end, or the failure if none of them is.
    #[inline]
    fn readable_end<T>(&self, number: u32, pos: u64, end: u64) -> Result<u64, LookupStep<T>> {
        if !self.hides_unflushed {
            return Ok(end);
        }
        let segment = self.segment(number);
        match segment.progress().flushed().pos {
            flushed if pos < flushed => Ok(end.min(flushed)),
            _ => Err(LookupStep::Failed { path: self.log_path(segment.base()), errno: Errno::EIO }),
        }
    }

    /// The offset up to which a reader with this isolation level may fetch.
    fn end_for(&self, view: View) -> Offset {
        view.end(self.transactions, self.ends.start, self.ends.high)
    }
}
