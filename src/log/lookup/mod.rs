//! Finds what a reader asks for: turns an offset or a time into a segment, a position and a length.
//!
//! A lookup never waits. If it needs bytes or an open file, it says so, and its caller comes back
//! with them. Start with `by_offset.rs` for a fetch, and with `by_time.rs` for a search by time.
//! `aborted.rs` finds transactions that were aborted.

pub(super) mod aborted;
pub(super) mod by_offset;
pub(super) mod by_time;
pub(super) mod committed;
pub(super) mod damage;
pub(super) mod reader;
pub(super) mod recent;
pub(super) mod view;
mod walk;

use std::path::{Path, PathBuf};

use super::config::LogConfig;
use super::files::Files;
use super::journal_tail::JournalTail;
use super::seal::Reindexer;
use super::segments::Segments;
use super::segments::segment::Segment;
use super::turn::Wake;
use crate::format::name::{FileKind, file_name};
use crate::types::Offset;
use damage::DamageList;
use recent::{RecentBatch, RecentBatches};
use view::{OpenTransactions, View};

/// Things that a log keeps for its lookups.
#[derive(Debug)]
pub(super) struct Lookup {
    recent: RecentBatches,
    transactions: OpenTransactions,
    damage: DamageList,
}

impl Lookup {
    /// `open_transaction`: the first offset of the oldest transaction that has not ended.
    pub fn new(
        segments: &Segments,
        batches_max: usize,
        open_transaction: Option<Offset>,
    ) -> Lookup {
        Lookup {
            recent: RecentBatches::new(batches_max),
            transactions: OpenTransactions::from(open_transaction),
            damage: DamageList::new(segments),
        }
    }

    /// A batch was staged.
    #[inline]
    pub fn appended(&mut self, batch: RecentBatch) {
        self.recent.push(batch);
    }

    /// The place of the batch that holds `offset`, if it is one of the newest.
    pub fn find_recent(&self, offset: Offset) -> Option<RecentBatch> {
        self.recent.find(offset)
    }

    /// Forgets batches that were never written: the log ends at `end`.
    pub fn take_back(&mut self, end: Offset) {
        self.recent.truncate(end);
    }

    /// Forgets where batches before `start` lie.
    pub fn forget_before(&mut self, start: Offset) {
        self.recent.forget_before(start);
    }

    /// Behind the last offset that a reader with this view may see, in a log that begins at `start`
    /// and has its high watermark at `high`.
    #[inline]
    pub fn end_for(&self, view: View, start: Offset, high: Offset) -> Offset {
        self.transactions.end_for(view, start, high)
    }

    /// The list of damage on the disk.
    pub fn damage(&mut self) -> &mut DamageList {
        &mut self.damage
    }

    /// Recovery or a reader found damage.
    pub fn has_damage(&self) -> bool {
        !self.damage.is_empty()
    }
}

/// The ends of a log, as a lookup sees them.
#[derive(Copy, Clone, Debug)]
pub(super) struct Ends {
    pub start: Offset,
    pub high: Offset,
    pub flushed: Offset,
    pub staged: Offset,
}

/// Everything that a lookup may use of a log.
pub(super) struct Readable<'a> {
    pub segments: &'a mut Segments,
    pub files: &'a mut Files,
    pub reindexer: &'a mut Reindexer,
    pub lookup: &'a mut Lookup,
    pub tail: &'a JournalTail,
    pub ends: Ends,
    pub dir: &'a Path,
    pub config: &'a LogConfig,
    pub wake: &'a mut Wake,
}

impl Readable<'_> {
    fn segment(&self, number: u32) -> &Segment {
        self.segments.get(number).expect("a lookup's segment is there")
    }

    fn log_path(&self, base: Offset) -> PathBuf {
        self.dir.join(file_name(base.get(), FileKind::Log))
    }

    /// The end of what a reader with this view may see: the offset behind its last record.
    fn end_for(&self, view: View) -> Offset {
        self.lookup.transactions.end_for(view, self.ends.start, self.ends.high)
    }
}
