//! Lists and removes the side files in which recovery saves the bytes that it truncates.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::drive_reader::DriveReader;
use super::partition::{ListedCut, Listing, partition_dirs};
use super::walk::{Item, Walk};
use crate::format::cut_name::CutReason;

/// A side file and a summary of its content.
#[derive(Clone, Debug)]
pub struct SideFile {
    pub path: PathBuf,
    /// Base offset of the segment from which the bytes were cut.
    pub segment: i64,
    /// Position in that segment's log at which the bytes began.
    pub pos: u64,
    pub bytes: u64,
    pub modified: Option<SystemTime>,
    /// The reason for the truncation.
    pub reason: CutReason,
    /// Number of valid batches in the file.
    pub batches: u64,
    /// The first offset of these batches, and the one after the last.
    pub offsets: Option<(i64, i64)>,
}

/// All side files of a data directory or of one partition, sorted by name.
pub fn list(dir: &Path) -> io::Result<Vec<SideFile>> {
    let mut found = Vec::new();
    for dir in partition_dirs(dir)? {
        for cut in Listing::read(&dir)?.cuts {
            found.push(summarise(cut)?);
        }
    }
    Ok(found)
}

fn summarise(cut: ListedCut) -> io::Result<SideFile> {
    let mut file = SideFile {
        segment: cut.origin.base_offset,
        pos: cut.origin.pos,
        bytes: cut.bytes,
        modified: cut.modified,
        reason: cut.origin.reason,
        batches: 0,
        offsets: None,
        path: cut.path,
    };
    let reader = DriveReader::open(&file.path, None)?;
    let mut walk = Walk::new(&reader)?;
    while let Some(item) = walk.next_item()? {
        let Item::Batch(batch) = item else { continue };
        if batch.fault.is_none() {
            let (first, next) = (batch.header.base_offset, batch.header.next_offset());
            let known = file.offsets.unwrap_or((first, next));
            file.batches += 1;
            file.offsets = Some((known.0.min(first), known.1.max(next)));
        }
    }
    Ok(file)
}

/// Removes these files and syncs their directories.
pub fn remove(files: &[SideFile]) -> io::Result<()> {
    let mut dirs: Vec<&Path> = Vec::new();
    for file in files {
        fs::remove_file(&file.path)?;
        dirs.extend(file.path.parent());
    }
    dirs.dedup();
    dirs.into_iter().try_for_each(|dir| File::open(dir)?.sync_all())
}
