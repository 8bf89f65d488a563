//! Replaces old segments with new ones by renames. After a crash at any step, recovery by ringlog
//! or by a Kafka broker finds either the complete old log or the complete new one.
//!
//! ```text
//! .cleaned   being written; invalidates all new segments at or after its offset
//! .swap      complete; the commit point
//! no suffix  the old segments are deleted
//! ```

use std::collections::BTreeSet;
use std::path::Path;

use super::OldSegment;
use super::error::Error;
use super::output::{NewSegment, path_of};
use crate::format::name::{FileKind, FileState, SegmentFile};
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};

/// The files of a new segment, in rename order.
const FILES: [FileKind; 4] =
    [FileKind::Log, FileKind::OffsetIndex, FileKind::TimeIndex, FileKind::TxnIndex];

fn sync<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<(), Error> {
    fs.sync_dir(dir).map_err(Error::io("syncing", dir))
}

fn rename<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    new: &NewSegment,
    from: FileState,
    to: FileState,
) -> Result<(), Error> {
    for kind in FILES {
        if kind == FileKind::TxnIndex && new.txn_index.is_empty() {
            continue;
        }
        let from = path_of(dir, new.base, kind, from);
        fs.rename(&from, &path_of(dir, new.base, kind, to))
            .map_err(Error::io("renaming", &from))?;
    }
    Ok(())
}

/// Renames the new segments from `.cleaned` to `.swap`: last to first, with a directory fsync after
/// each, so that none takes effect before all are committed.
pub fn commit<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    new: &[NewSegment],
) -> Result<(), Error> {
    for one in new.iter().rev() {
        rename(fs, dir, one, FileState::Cleaned, FileState::Swap)?;
        sync(fs, dir)?;
    }
    Ok(())
}

/// Deletes the old segments and renames the `.swap` files to their final names.
pub fn finish_swap<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    old: &[OldSegment],
    new: &[NewSegment],
) -> Result<(), Error> {
    let begins = |offset: i64| new.iter().any(|one| one.base == offset);
    for one in old {
        // The `.log` is deleted last: orphaned indexes would look like a lost segment.
        for kind in FileKind::ALL.into_iter().rev() {
            // The producer snapshot at the base offset of a new segment stays valid.
            if kind != FileKind::Snapshot || !begins(one.base) {
                remove(fs, dir, SegmentFile::live(one.base, kind))?;
            }
        }
    }
    // Sync the unlinks first, or a power cut could leave old segments beside the new ones.
    sync(fs, dir)?;
    for one in new {
        rename(fs, dir, one, FileState::Swap, FileState::Live)?;
    }
    sync(fs, dir)
}

fn remove<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path, file: SegmentFile) -> Result<(), Error> {
    let path = dir.join(file.to_string());
    match fs.unlink(&path) {
        Ok(()) | Err(Errno::ENOENT) => Ok(()),
        Err(errno) => Err(Error::io("removing", &path)(errno)),
    }
}

/// Deletes the `.cleaned` and `.swap` files of an interrupted pass, leaving the old log. Files
/// without a matching `.log` stay: they belong to an index that the server is rebuilding.
pub fn roll_back<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<(), Error> {
    let entries = fs.list(dir).map_err(Error::io("listing", dir))?;
    let files = entries.iter().filter_map(|entry| SegmentFile::parse(&entry.name));
    let is_new = |file: &SegmentFile| matches!(file.state, FileState::Cleaned | FileState::Swap);
    let new: Vec<SegmentFile> = files.filter(is_new).collect();
    let logs = new.iter().filter(|file| file.kind == FileKind::Log);
    let begun: BTreeSet<i64> = logs.map(|log| log.offset).collect();
    let Some(first) = begun.first().copied() else { return Ok(()) };
    let swap = SegmentFile { offset: first, kind: FileKind::Log, state: FileState::Swap };
    if new.contains(&swap) {
        // Revert the commit before deleting anything: that invalidates all new segments.
        let back = SegmentFile { state: FileState::Cleaned, ..swap };
        let (from, to) = (dir.join(swap.to_string()), dir.join(back.to_string()));
        fs.rename(&from, &to).map_err(Error::io("renaming", &from))?;
        sync(fs, dir)?;
    }
    let mut rest: Vec<SegmentFile> = new.into_iter().filter(|one| *one != swap).collect();
    rest.retain(|file| begun.contains(&file.offset));
    rest.push(SegmentFile { state: FileState::Cleaned, ..swap });
    // The first `.log` is deleted last, because it keeps the others invalid.
    rest.sort_unstable_by_key(|file| std::cmp::Reverse((file.offset, file.kind)));
    rest.dedup();
    for file in rest {
        if file.offset == first && file.kind == FileKind::Log {
            sync(fs, dir)?;
        }
        remove(fs, dir, file)?;
    }
    sync(fs, dir)
}
