//! Persists the damage list, so that readers learn of damage in segments that recovery skips.

use std::path::Path;

use super::cursor::FileCursor;
use super::listing::LogFiles;
use super::resync::{first_offset, next_batch};
use super::{OpenError, path_of, remove_file, with_file};
use crate::format::batch::BatchHeader;
use crate::format::damage::{self, DamageRow, FILE_NAME};
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, FileId, Io};
use crate::log::damage::{Damage, rows};
use crate::types::Offset;

const BYTES_MAX: usize = 16 << 20;
/// The number of valid batches that are tried as the end of a recorded range.
const CANDIDATES_MAX: usize = 16;

/// Reads the list. Returns `None` if it is corrupt, which forces a scan of all segments.
pub(super) fn read<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
) -> Result<Option<Vec<DamageRow>>, OpenError> {
    let path = dir.join(FILE_NAME);
    let bytes = b.read_file(&path, BYTES_MAX).map_err(OpenError::io("reading", &path))?;
    Ok(match damage::parse(&bytes.unwrap_or_default()) {
        Ok(rows) => Some(rows),
        Err(error) => {
            tracing::warn!(path = %path.display(), %error, "corrupt damage list: scanning the log");
            None
        }
    })
}

/// Makes the file match the segments. A log without damage has no such file.
pub(super) fn write<'s, I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    stored: Option<&[DamageRow]>,
    segments: impl Iterator<Item = (Offset, &'s [Damage])>,
) -> Result<(), OpenError> {
    let rows = rows(segments);
    let path = dir.join(FILE_NAME);
    match stored {
        Some(stored) if stored == rows => Ok(()),
        _ if rows.is_empty() => remove_file(b, &path),
        _ => b
            .replace_file(&path, damage::render(&rows).as_bytes())
            .map_err(OpenError::io("writing", &path)),
    }
}

/// The end offset of the last listed range that fits its segment. Everything before a range was
/// flushed when it was listed, even if the recovery point has been lost since.
pub(super) fn flushed(rows: &[DamageRow], logs: &[LogFiles]) -> Option<Offset> {
    let fits = |row: &&DamageRow| {
        let log = logs.iter().find(|log| log.base.get() == row.base);
        log.is_some_and(|log| row.end_pos <= log.len) && row.next - row.base <= i64::from(i32::MAX)
    };
    rows.iter().filter(fits).filter_map(|row| Offset::new(row.next)).max()
}

/// Rechecks the recorded damage of a segment that is not scanned. A range is dropped if it does not
/// fit the file, or is valid again because the file was restored. A range that a reader has found
/// extends to the next index entry; the bytewise search here may shorten it.
pub(super) fn recheck_damage<I: Io>(
    b: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    rows: &[DamageRow],
) -> Result<Vec<Damage>, Errno> {
    let mut found = Vec::new();
    for row in rows.iter().filter(|row| row.base == log.base.get() && row.end_pos <= log.len) {
        let (Some(first), Some(next)) = (Offset::new(row.first), Offset::new(row.next)) else {
            continue;
        };
        let path = path_of(dir, log.base, FileKind::Log);
        match with_file(b, &path, |b, file| recheck_range(b, file, log.len, row, first, next))? {
            Some(damage) => found.push(damage),
            None => {
                let dir = dir.display();
                tracing::info!(%dir, base = row.base, pos = row.pos, "damage is repaired");
            }
        }
    }
    Ok(found)
}

/// Returns the part of a recorded range that is still damaged.
fn recheck_range<I: Io>(
    b: &mut BlockingFs<'_, I>,
    file: FileId,
    len: u64,
    row: &DamageRow,
    first: Offset,
    next: Offset,
) -> Result<Option<Damage>, Errno> {
    let (pos, end_pos, reason) = (row.pos, row.end_pos, row.reason);
    let listed = Damage { pos, end_pos, first, next, reason };
    // The checksum does not cover the base offset.
    let fits =
        |header: &BatchHeader| header.base_offset >= row.first && header.next_offset() <= row.next;
    if FileCursor::new(file, len).verify(b, pos)?.is_ok_and(|header| fits(&header)) {
        return Ok(None);
    }
    let mut cursor = FileCursor::new(file, end_pos);
    let mut from = pos;
    for _ in 0..CANDIDATES_MAX {
        let Some((at, header)) = next_batch(b, &mut cursor, from, first)? else { break };
        if fits(&header) && is_contiguous(b, &mut cursor, at)? {
            let next = first_offset(b, &mut cursor, at, &header, first)?.min(next);
            return Ok(Some(Damage { end_pos: at, next, ..listed }));
        }
        from = at;
    }
    Ok(Some(listed))
}

/// Returns true if batches are contiguous from `pos` to the end of the range. If not, the batch at
/// `pos` is only the payload of some record.
fn is_contiguous<I: Io>(
    b: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
) -> Result<bool, Errno> {
    let mut at = pos;
    while at < cursor.len {
        let Ok(header) = cursor.header(b, at)? else { return Ok(false) };
        at += header.total_len() as u64;
    }
    Ok(true)
}
