//! Completes an interrupted compaction or segment split if its new segments are complete, and
//! undoes it otherwise. A crash between any two steps leads to the same result.
//!
//! ```text
//! B.log.cleaned  incomplete, and discarded with every .swap at or above B: the renames to .swap
//!                go from the last segment to the first
//! B.log.swap     complete and synced: replaces every file in its offset range
//! ```

use std::path::Path;

use super::cursor::FileCursor;
use super::{Fault, OpenError, remove_file, with_file};
use crate::format::name::{FileKind, FileState, SegmentFile};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::UnreadableBlocks;

/// Resolves the `.cleaned` and `.swap` files. Returns true if the directory has changed.
pub(super) fn resolve<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    files: &[SegmentFile],
) -> Result<bool, OpenError> {
    let of = |state| files.iter().filter(move |file| file.state == state);
    // An index replacement also uses `.cleaned`, but has no new `.log` beside it.
    let has_log = |offset| {
        let is_new = |state| matches!(state, FileState::Cleaned | FileState::Swap);
        let mut logs = files.iter().filter(|file| file.kind == FileKind::Log && is_new(file.state));
        logs.any(|log| log.offset == offset)
    };
    let begun = of(FileState::Cleaned).map(|file| file.offset).filter(|offset| has_log(*offset));
    let unfinished = begun.min();
    let (undone, mut whole): (Vec<_>, Vec<_>) = of(FileState::Swap)
        .copied()
        .partition(|swap| unfinished.is_some_and(|from| swap.offset >= from));
    remove_all(fs, dir, undone.iter())?;
    remove_all(fs, dir, of(FileState::Cleaned))?;
    if !whole.is_empty() {
        finish(fs, dir, files, &mut whole)?;
    }
    Ok(of(FileState::Cleaned).next().is_some() || !whole.is_empty())
}

/// Removes files and syncs the directory at once: a file that reappeared after a crash would change
/// the meaning of the others.
fn remove_all<'f, I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    files: impl Iterator<Item = &'f SegmentFile>,
) -> Result<(), OpenError> {
    let mut removed = false;
    for file in files {
        remove_file(fs, &dir.join(file.to_string()))?;
        removed = true;
    }
    if removed {
        fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))?;
    }
    Ok(())
}

/// Verifies the new segments, removes the old ones, then renames the new ones into place.
fn finish<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    files: &[SegmentFile],
    swaps: &mut [SegmentFile],
) -> Result<(), OpenError> {
    let mut range: Option<(i64, i64)> = None;
    for swap in swaps.iter().filter(|swap| swap.kind == FileKind::Log) {
        let end = end_of(fs, &dir.join(swap.to_string()), swap.offset)?;
        let (low, high) = range.unwrap_or((swap.offset, end));
        range = Some((low.min(swap.offset), high.max(end)));
    }
    let replaced = |file: &&SegmentFile| {
        file.state == FileState::Live
            && range.is_some_and(|(low, high)| (low..high).contains(&file.offset))
    };
    remove_all(fs, dir, files.iter().filter(replaced))?;
    // Rename each `.log` first. A crash then leaves the swap's range unknown, so no old index may
    // remain beside it.
    swaps.sort_by_key(|swap| (swap.offset, swap.kind != FileKind::Log));
    for swap in swaps.iter() {
        let from = dir.join(swap.to_string());
        let to = dir.join(SegmentFile::live(swap.offset, swap.kind).to_string());
        fs.rename(&from, &to).map_err(OpenError::io("renaming", from))?;
    }
    fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))?;
    let (dir, segments) = (dir.display(), swaps.iter().filter(|s| s.kind == FileKind::Log).count());
    tracing::warn!(%dir, segments, ?range, "finished a compaction that was interrupted");
    Ok(())
}

/// The end offset of a new segment. All its batches must be valid, because the segments that it
/// replaces are about to be removed.
fn end_of<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path, base: i64) -> Result<i64, OpenError> {
    let read = with_file(fs, path, |fs, file| {
        let mut cursor = FileCursor::tolerant(file, fs.len(file)?, UnreadableBlocks::default());
        let (mut pos, mut next) = (0, base);
        while pos < cursor.len {
            let header = match cursor.verify(fs, pos)? {
                Ok(header) => header,
                Err(fault) => return Ok(Err((pos, fault))),
            };
            next = next.max(header.next_offset());
            pos += header.total_len() as u64;
        }
        Ok(Ok(next))
    });
    let invalid = |(pos, fault): (u64, Fault)| OpenError::Swap { path: path.into(), pos, fault };
    read.map_err(OpenError::io("reading", path))?.map_err(invalid)
}
