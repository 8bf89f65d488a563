//! Compares index entries with their log, as `kafka-dump-log` does.

use std::fs::File;
use std::io;
use std::path::Path;

use super::index_file::floor;
use super::source::{self, ReadAt, read_full};
use crate::format::batch::{BatchHeader, HEADER_LEN};
use crate::format::index::{OffsetEntry, TimeEntry};
use crate::format::name::{FileKind, SegmentFile};
use crate::format::stored;

/// Checks the entries of one index against its segment's `.log` and offset index.
#[derive(Debug)]
pub struct IndexChecker {
    log: File,
    index: Option<File>,
    base_offset: i64,
    /// The offset and resulting position of the last search, where a later one can resume.
    found: (i64, u64),
}

/// The difference between a time index entry and the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TimeMismatch {
    /// The greatest timestamp of the batch is not the entry's, but `log`.
    Timestamp { log: i64 },
    /// No batch ends at the entry's offset. The next batch end is `log`, or -1 if there is none.
    Offset { log: i64 },
}

impl IndexChecker {
    /// Opens the files beside the index file at `path`. Returns `None` if there is no log.
    pub fn open(path: &Path, file: SegmentFile) -> Option<IndexChecker> {
        let sibling =
            |kind| source::open(path.with_file_name(SegmentFile { kind, ..file }.to_string()));
        let log = sibling(FileKind::Log).ok()?;
        let index = sibling(FileKind::OffsetIndex).ok();
        Some(IndexChecker { log, index, base_offset: file.offset, found: (i64::MIN, 0) })
    }

    /// Returns the last offset of the batch at the entry's position, if it differs from the
    /// entry's.
    pub fn offset_mismatch(&self, entry: OffsetEntry) -> io::Result<Option<i64>> {
        let offset = self.base_offset.saturating_add(i64::from(entry.relative_offset));
        let last =
            header_at(&self.log, u64::from(entry.pos))?.map_or(-1, |header| header.last_offset());
        Ok((last != offset).then_some(last))
    }

    pub fn time_mismatch(&mut self, entry: TimeEntry) -> io::Result<Option<TimeMismatch>> {
        let offset = self.base_offset.saturating_add(i64::from(entry.relative_offset));
        let mut pos = self.begin(offset, entry)?;
        while let Some(header) = header_at(&self.log, pos)? {
            if header.last_offset() < offset {
                pos += header.total_len() as u64;
                continue;
            }
            self.found = (offset, pos);
            let (log, max) = (header.last_offset(), header.max_timestamp);
            if log != offset {
                return Ok(Some(TimeMismatch::Offset { log }));
            }
            return Ok((max != entry.timestamp).then_some(TimeMismatch::Timestamp { log: max }));
        }
        Ok(Some(TimeMismatch::Offset { log: -1 }))
    }

    fn begin(&self, offset: i64, entry: TimeEntry) -> io::Result<u64> {
        let before = if self.found.0 <= offset { self.found.1 } else { 0 };
        let Some(index) = &self.index else { return Ok(before) };
        let at_or_below = |e: &OffsetEntry| e.relative_offset <= entry.relative_offset;
        let from = floor(index, at_or_below)?.entry.map_or(0, |entry| u64::from(entry.pos));
        Ok(before.max(from))
    }
}

/// Reads the batch header at a position. Returns `None` if no batch begins there.
pub fn header_at(log: &impl ReadAt, pos: u64) -> io::Result<Option<BatchHeader>> {
    let mut head = [0; HEADER_LEN];
    let read = read_full(log, &mut head, pos)?;
    Ok(stored::parse_header(&head[..read]).ok())
}
