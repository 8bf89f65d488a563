//! Distinguishes the offset gaps that compaction leaves from those that a power failure leaves.
//!
//! A gap between two segments has one of two causes. Compaction removed the last records of the
//! first one: the log continues after the gap. Or the first one lost its unflushed tail: nothing
//! after the gap was durable, and keeping it would hide the loss from idempotent producers.
//!
//! `cleanup.policy` cannot tell which, because it may have changed since the bytes were written.
//! The files can: compaction takes only sealed segments, and a segment gets its indexes and its
//! producer snapshot only after it and all segments before it were flushed.

use std::path::Path;

use super::cursor::FileCursor;
use super::listing::{DirListing, LogFiles};
use super::{OpenError, OpenParams, Visibility, path_of, with_file};
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::types::Offset;

/// The evidence in a partition's directory about the origin of its offset gaps.
#[derive(Debug)]
pub(super) struct GapEvidence {
    /// The greatest offset that names an index or a snapshot. All segments before it are complete.
    sealed_to: Option<i64>,
    /// The segments, if there is no index or snapshot: their batches are the only evidence then.
    bare_logs: Vec<LogFiles>,
    /// True once it is known that compaction has worked on `bare_logs`.
    is_compacted: bool,
}

impl GapEvidence {
    pub fn new(listing: &DirListing, params: &OpenParams) -> GapEvidence {
        let indexed = listing.logs.iter().rfind(|log| log.is_indexed()).map(|log| log.base.get());
        let sealed_to = indexed.max(listing.snapshots.iter().copied().max());
        // The policy only replaces the evidence for loose segment files, of which no server has
        // recorded anything, and only in favour of keeping records.
        let is_unrecorded = sealed_to.is_none()
            && params.recovery_point.is_none()
            && params.unflushed_max.is_none()
            && params.visibility == Visibility::Written;
        GapEvidence {
            sealed_to,
            bare_logs: if sealed_to.is_none() { listing.logs.clone() } else { Vec::new() },
            is_compacted: is_unrecorded && params.config.compacted,
        }
    }

    /// Returns true if a gap before the segment at `base` is not a lost tail.
    pub fn allows_gap_before<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        base: Offset,
    ) -> Result<bool, OpenError> {
        Ok(self.sealed_to >= Some(base.get()) || self.shows_compaction(fs, dir)?)
    }

    /// Returns true if an empty first segment belongs to the log. Compaction leaves one to keep the
    /// log start offset where lagging consumers expect it.
    pub fn allows_empty<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        first: &LogFiles,
    ) -> Result<bool, OpenError> {
        Ok(first.is_indexed() || self.shows_compaction(fs, dir)?)
    }

    /// Searches a log without indexes and snapshots for traces of compaction, once.
    fn shows_compaction<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
    ) -> Result<bool, OpenError> {
        for log in std::mem::take(&mut self.bare_logs) {
            let path = path_of(dir, log.base, FileKind::Log);
            self.is_compacted = self.is_compacted
                || has_inner_gap(fs, &path, &log).map_err(OpenError::io("reading", &path))?;
        }
        Ok(self.is_compacted)
    }
}

/// Returns true if offsets are missing before or inside one of a segment's valid batches. Appends
/// never skip an offset.
fn has_inner_gap<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    log: &LogFiles,
) -> Result<bool, Errno> {
    let found = with_file(fs, path, |fs, file| {
        let mut cursor = FileCursor::new(file, log.len);
        let (mut pos, mut next) = (0, log.base.get());
        while let Ok(header) = cursor.verify(fs, pos)? {
            // A legacy message has only its last offset.
            let is_thinned = header.records_count <= header.last_offset_delta;
            if !header.is_legacy() && (header.base_offset > next || is_thinned) {
                return Ok(true);
            }
            (pos, next) = (pos + header.total_len() as u64, header.next_offset());
        }
        Ok(false)
    });
    // Recovery may have removed the file meanwhile.
    if found == Err(Errno::ENOENT) { Ok(false) } else { found }
}
