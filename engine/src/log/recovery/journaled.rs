//! Checks that a segment still is the one for which journal entries were written.
//!
//! After a crash, a segment has the journal's bytes or zeros. It has other records only if the log
//! was opened without that journal and has moved on, by appends, a roll or compaction. A replay
//! would then destroy those records.

use std::path::{Path, PathBuf};

use super::cursor::FileCursor;
use super::cut::{self, CutPoint};
use super::{resync, with_file};
use crate::format::cut_name::CutReason;
use crate::format::name::{FileKind, FileState, SegmentFile, file_name};
use crate::format::stored;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, FileId, Io};
use crate::types::Offset;

/// The part of one segment that the journal's entries cover.
#[derive(Clone, Copy, Debug)]
pub struct JournaledRange {
    /// The segment's base offset.
    pub base: i64,
    /// The position of the first entry.
    pub pos: u64,
    /// The end offset of the last entry.
    pub end: i64,
    /// The position after the last entry.
    pub end_pos: u64,
}

impl JournaledRange {
    /// Returns true if the files in `dir` leave no place for the entries.
    pub fn is_displaced<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
    ) -> Result<bool, Errno> {
        let names = fs.list(dir)?;
        let files = names.iter().filter_map(|entry| SegmentFile::parse(&entry.name));
        let (logs, derived): (Vec<_>, Vec<_>) = files
            .filter(|file| file.state == FileState::Live)
            .partition(|file| file.kind == FileKind::Log);
        if logs.iter().any(|log| self.base < log.offset && log.offset < self.end) {
            return Ok(true);
        }
        if logs.iter().all(|log| log.offset > self.base) {
            // Retention has deleted the segment.
            return Ok(false);
        }
        // An index or a snapshot behind the entries proves that their offsets were flushed. If the
        // segment lacks some of them all the same, compaction has shortened or merged it.
        if derived.iter().all(|file| file.offset < self.end) {
            return Ok(false);
        }
        match fs.stat(&dir.join(file_name(self.base, FileKind::Log))) {
            Err(Errno::ENOENT) => {
                let index = SegmentFile::live(self.base, FileKind::OffsetIndex);
                Ok(!derived.contains(&index))
            }
            stat => Ok(stat?.len < self.end_pos),
        }
    }

    /// Finds an unused name for a side file that takes the entries instead of the segment.
    pub fn side_path<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
    ) -> Result<PathBuf, Errno> {
        let base = Offset::new(self.base).unwrap_or(Offset::ZERO);
        cut::side_path(fs, dir, CutPoint { base, pos: self.pos, reason: CutReason::Order })
    }
}

/// Returns true if writing `batches` at `pos` would destroy another valid batch in a segment.
pub fn overwrites_other_batch<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    pos: u64,
    batches: &[u8],
) -> Result<bool, Errno> {
    let found = with_file(fs, path, |fs, file| {
        let mut stored = vec![0; batches.len()];
        let len = fs.read_at(file, pos, &mut stored)?;
        let is_as_after_crash = batches.starts_with(&stored[..len])
            || stored.iter().zip(batches).all(|(stored, own)| stored == own || *stored == 0);
        Ok(!is_as_after_crash && has_other_batch(fs, file, pos, batches)?)
    });
    match found {
        // The replay repairs a missing file or an unreadable block.
        Err(Errno::ENOENT | Errno::EIO) => Ok(false),
        found => found,
    }
}

/// Tells other records from corruption. The walk starts at the front, because a batch may straddle
/// `from`.
fn has_other_batch<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    file: FileId,
    from: u64,
    batches: &[u8],
) -> Result<bool, Errno> {
    let mut cursor = FileCursor::new(file, fs.len(file)?);
    let (mut pos, to) = (0, cursor.len.min(from + batches.len() as u64));
    while pos < to {
        let Ok(header) = cursor.verify(fs, pos)? else {
            cursor.find_used(fs, pos)?;
            let Some((next, _)) = resync::next_batch(fs, &mut cursor, pos, Offset::ZERO)? else {
                break;
            };
            pos = next;
            continue;
        };
        let own = pos.checked_sub(from).and_then(|skip| batches.get(skip as usize..));
        let is_same = own
            .and_then(|own| stored::parse_header(own).ok())
            .is_some_and(|own| (own.crc, own.total_len()) == (header.crc, header.total_len()));
        pos += header.total_len() as u64;
        if pos > from && !is_same {
            return Ok(true);
        }
    }
    Ok(false)
}
