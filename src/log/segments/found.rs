//! A segment as recovery finds it, before it is part of a log.

use super::index::SegmentIndex;
use super::segment::Phase;
use crate::io::FileId;
use crate::log::durable::marks::Mark;
use crate::log::lookup::damage::Damage;
use crate::types::{Offset, WallMs};

/// The initial state of a segment, from recovery, compaction or a roll. Its records are flushed.
#[derive(Debug)]
pub(in crate::log) struct FoundSegment {
    pub base: Offset,
    pub end: Mark,
    pub phase: Phase,
    pub index: SegmentIndex,
    /// The index files match `index`.
    pub index_stored: bool,
    /// The maximum timestamp was verified against the batches, and not only read from the index.
    pub is_newest_certain: bool,
    pub first_timestamp: Option<WallMs>,
    pub found_at: WallMs,
    /// The `.log` file, if it is still open.
    pub file: Option<FileId>,
    /// The file does not exist yet, and the log must create it.
    pub is_file_missing: bool,
    pub damage: Vec<Damage>,
    /// The number of entries in the `.txnindex` file.
    pub aborted: u64,
    /// Those entries, while the file has a temporary name.
    pub aborted_rows: Option<Vec<u8>>,
    /// The offset range of a missing segment between this one and the next.
    pub lost_behind: Option<(Offset, Offset)>,
    /// The producer snapshot at the segment's end, if it is still to be written.
    pub snapshot: Option<Vec<u8>>,
}

impl FoundSegment {
    /// Describes a sealed segment whose file is closed.
    pub fn sealed(base: Offset, end: Mark, index: SegmentIndex, found_at: WallMs) -> FoundSegment {
        FoundSegment {
            base,
            end,
            phase: Phase::Sealed,
            index,
            index_stored: false,
            is_newest_certain: true,
            first_timestamp: None,
            found_at,
            file: None,
            is_file_missing: false,
            damage: Vec::new(),
            aborted: 0,
            aborted_rows: None,
            lost_behind: None,
            snapshot: None,
        }
    }
}
