//! Detects missing `.log` files by their orphaned indexes between other segments.
//!
//! An interrupted deletion or compaction can also leave such an index. The end offset of the
//! preceding segment tells the two cases apart.

use std::path::Path;

use super::cursor::FileCursor;
use super::listing::{DirListing, LogFiles};
use super::{INDEX_BYTES_MAX, OpenError, path_of, remove_file, with_file};
use crate::format::index;
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::damage::Damage;
use crate::types::Offset;

/// Removes orphaned indexes, but keeps and returns the non-empty ones between two segments.
pub(super) fn orphaned_indexes<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    listing: &DirListing,
) -> Result<Vec<(Offset, FileKind)>, OpenError> {
    let first = listing.logs.first().map_or(Offset::ZERO, |log| log.base);
    let last = listing.logs.last().map_or(Offset::ZERO, |log| log.base);
    let mut orphans = Vec::new();
    for (base, kind) in &listing.orphans {
        let path = path_of(dir, *base, *kind);
        let is_index = matches!(kind, FileKind::OffsetIndex | FileKind::TimeIndex);
        let is_between = is_index && first < *base && *base < last;
        if is_between && fs.stat(&path).map_err(OpenError::io("looking at", &path))?.len > 0 {
            orphans.push((*base, *kind));
        } else {
            fs.unlink(&path).map_err(OpenError::io("removing", path))?;
        }
    }
    Ok(orphans)
}

/// Returns the offset range of a missing segment after `log`, if any. An orphaned index whose base
/// offset is inside `log` is a leftover, and is removed.
pub(super) fn missing_after<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    damage: &[Damage],
    next: Offset,
    orphans: &[(Offset, FileKind)],
) -> Result<Option<(Offset, Offset)>, OpenError> {
    let mut between = orphans.iter().filter(|(base, _)| (log.base..next).contains(base));
    let Some((base, _)) = between.clone().min() else { return Ok(None) };
    let path = path_of(dir, log.base, FileKind::Log);
    if end_of(fs, dir, log, damage).map_err(OpenError::io("reading", path))? <= *base {
        return Ok(Some((*base, next)));
    }
    between.try_for_each(|(base, kind)| remove_file(fs, &path_of(dir, *base, *kind)))?;
    Ok(None)
}

/// Finds a segment's end offset by walking the headers from its last index entry, around damage.
fn end_of<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    damage: &[Damage],
) -> Result<Offset, Errno> {
    let entries = fs.read_file(&path_of(dir, log.base, FileKind::OffsetIndex), INDEX_BYTES_MAX)?;
    let entries = entries.unwrap_or_default();
    let last = index::offset_entries(&entries).map(|entry| u64::from(entry.pos)).next_back();
    let mut pos = last.filter(|pos| *pos < log.len).unwrap_or(0);
    with_file(fs, &path_of(dir, log.base, FileKind::Log), |fs, file| {
        let (mut cursor, mut end) = (FileCursor::new(file, log.len), log.base);
        loop {
            if let Some(known) = damage.iter().find(|one| (one.pos..one.end_pos).contains(&pos)) {
                (pos, end) = (known.end_pos, known.next.max(end));
                continue;
            }
            let Ok(header) = cursor.header(fs, pos)? else { return Ok(end) };
            end = Offset::new(header.next_offset()).unwrap_or(end).max(end);
            pos += header.total_len() as u64;
        }
    })
}
