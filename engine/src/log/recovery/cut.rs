//! Cuts invalid bytes out of a log durably, and saves them in side files.
//!
//! Later segments are renamed first, newest first, with a directory sync after each. Then the torn
//! tail is copied, the copy and the directory are synced, and only then the `.log` is truncated.
//! After a crash in between, the next recovery finds the same torn tail again.

use std::path::{Path, PathBuf};

use super::{OpenError, path_of, remove_file};
use crate::format::cut_name::{CutFile, CutReason};
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::{NewFile, UnreadableBlocks};
use crate::io::{Errno, FileId, Io};
use crate::types::Offset;

/// The limit on side files for one position. More would mean that a cut repeats endlessly.
const SIDE_FILES_MAX: u32 = 100;

/// The segment and position at which a cut starts, and its reason.
#[derive(Clone, Copy, Debug)]
pub(super) struct CutPoint {
    pub base: Offset,
    pub pos: u64,
    pub reason: CutReason,
}

/// Finds an unused name for a side file. Kafka does not take it for a segment.
pub(super) fn side_path<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    at: CutPoint,
) -> Result<PathBuf, Errno> {
    let CutPoint { base, pos, reason } = at;
    for number in 0..SIDE_FILES_MAX {
        let name = CutFile { base_offset: base.get(), pos, reason, number };
        let path = dir.join(name.to_string());
        match fs.stat(&path) {
            Err(Errno::ENOENT) => return Ok(path),
            Err(errno) => return Err(errno),
            Ok(_) => {}
        }
    }
    Err(Errno::EEXIST)
}

/// Renames a whole `.log` to a side file, removes its indexes and syncs the directory.
pub(super) fn cut_segment<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    base: Offset,
    reason: CutReason,
) -> Result<PathBuf, OpenError> {
    let log = path_of(dir, base, FileKind::Log);
    let side = side_path(fs, dir, CutPoint { base, pos: 0, reason })
        .map_err(OpenError::io("setting aside", &log))?;
    fs.rename(&log, &side).map_err(OpenError::io("setting aside", &log))?;
    for kind in [FileKind::OffsetIndex, FileKind::TimeIndex, FileKind::TxnIndex] {
        remove_file(fs, &path_of(dir, base, kind))?;
    }
    fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))?;
    Ok(side)
}

/// Copies the bytes from `at` to `len` into a synced side file, then truncates the `.log`. The
/// caller syncs the `.log`. If there is no space for the copy, nothing changes.
pub(super) fn cut_tail<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    at: CutPoint,
    file: FileId,
    len: u64,
) -> Result<PathBuf, OpenError> {
    let log = path_of(dir, at.base, FileKind::Log);
    let side = side_path(fs, dir, at).map_err(OpenError::io("setting aside", &log))?;
    copy(fs, file, at.pos, len, &side).map_err(OpenError::io("writing", &side))?;
    fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))?;
    fs.truncate(file, at.pos).map_err(OpenError::io("truncating", log))?;
    Ok(side)
}

pub(super) fn copy<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    from: FileId,
    pos: u64,
    len: u64,
    side: &Path,
) -> Result<(), Errno> {
    NewFile::write(fs, side, |fs, into| UnreadableBlocks::default().copy(fs, from, pos..len, into))
}
