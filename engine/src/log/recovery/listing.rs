//! Lists a partition directory, after cleaning up interrupted deletions and compactions.

use std::collections::HashSet;
use std::path::Path;

use super::{OpenError, remove_file, swap};
use crate::format::cut_name::{CutFile, CutReason};
use crate::format::damage::{Provisional, Suspect};
use crate::format::name::{FileKind, FileState, SegmentFile};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::types::{Offset, WallMs};

/// A `.log` file and its indexes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LogFiles {
    pub base: Offset,
    pub len: u64,
    pub modified_ms: WallMs,
    pub has_index: bool,
    pub has_time_index: bool,
}

impl LogFiles {
    /// Returns true if one of the segment's index files exists.
    pub fn is_indexed(&self) -> bool {
        self.has_index || self.has_time_index
    }
}

#[derive(Debug, Default)]
pub(super) struct DirListing {
    /// The segments, in offset order.
    pub logs: Vec<LogFiles>,
    /// The offsets of the producer snapshots.
    pub snapshots: Vec<i64>,
    /// Index files without a `.log`.
    pub orphans: Vec<(Offset, FileKind)>,
    /// The reports of damage that no server has taken yet.
    pub suspects: Vec<Suspect>,
    pub guesses: Vec<Provisional>,
    /// The total size of the side files of earlier recoveries.
    pub side_file_bytes: u64,
    /// An interrupted compaction was completed or undone. An old segment after the new one's last
    /// batch then remains, although its indexes may already be removed.
    pub was_compacting: bool,
}

fn list<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<Vec<SegmentFile>, OpenError> {
    let entries = fs.list(dir).map_err(OpenError::io("listing", dir))?;
    let files = entries.iter().filter(|entry| !entry.is_dir);
    Ok(files.filter_map(|entry| SegmentFile::parse(&entry.name)).collect())
}

/// Returns a listing with only the side files and the reports of damage.
pub(super) fn side_files<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
) -> Result<DirListing, OpenError> {
    let mut listing = DirListing::default();
    for entry in fs.list(dir).map_err(OpenError::io("listing", dir))? {
        listing.suspects.extend(Suspect::parse(&entry.name));
        listing.guesses.extend(Provisional::parse(&entry.name));
        // A repair keeps a whole unreadable segment, which would use up the limit for torn tails.
        if CutFile::parse(&entry.name).is_some_and(|cut| cut.reason != CutReason::Unreadable) {
            let path = dir.join(&entry.name);
            listing.side_file_bytes +=
                fs.stat(&path).map_err(OpenError::io("looking at", &path))?.len;
        }
    }
    Ok(listing)
}

/// Removes `.deleted` files, completes or undoes an interrupted compaction, and lists the rest.
pub(super) fn find<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<DirListing, OpenError> {
    let mut files = list(fs, dir)?;
    for file in files.iter().filter(|file| file.state == FileState::Deleted) {
        remove_file(fs, &dir.join(file.to_string()))?;
    }
    let was_compacting = swap::resolve(fs, dir, &files)?;
    if was_compacting {
        files = list(fs, dir)?;
    }
    files.retain(|file| file.state == FileState::Live);
    let mut listing = DirListing { was_compacting, ..side_files(fs, dir)? };
    let all: HashSet<_> = files.iter().map(|file| (file.offset, file.kind)).collect();
    let has = |base: i64, kind| all.contains(&(base, kind));
    for file in &files {
        let path = dir.join(file.to_string());
        let base = Offset::new(file.offset).unwrap_or(Offset::ZERO);
        match file.kind {
            FileKind::Log => {
                let stat = fs.stat(&path).map_err(OpenError::io("looking at", &path))?;
                listing.logs.push(LogFiles {
                    base,
                    len: stat.len,
                    modified_ms: stat.modified_ms,
                    has_index: has(file.offset, FileKind::OffsetIndex),
                    has_time_index: has(file.offset, FileKind::TimeIndex),
                });
            }
            FileKind::Snapshot => listing.snapshots.push(file.offset),
            _ if has(file.offset, FileKind::Log) => {}
            kind => listing.orphans.push((base, kind)),
        }
    }
    listing.logs.sort_by_key(|log| log.base);
    Ok(listing)
}
