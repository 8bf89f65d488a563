//! Persists the damage list, so that readers learn of damage in segments that recovery skips.

use std::path::Path;

use super::cursor::WINDOW_BYTES;
use super::inspect::{Findings, Inspection};
use super::listing::LogFiles;
use super::{OpenError, read_derived, remove_file};
use crate::format::damage::{self, DamageRow, FILE_NAME, Suspect};
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::NewFile;
use crate::io::{Errno, Io};
use crate::log::damage::{Damage, SegmentDamage, rows};
use crate::types::Offset;

/// Reads the list. Returns `None` if it is corrupt, which forces a scan of all segments.
pub(super) fn read<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
) -> Result<Option<Vec<DamageRow>>, OpenError> {
    let path = dir.join(FILE_NAME);
    let bytes = read_derived(fs, &path)?;
    Ok(match damage::parse(&bytes.unwrap_or_default()) {
        Ok(mut rows) => {
            rows.sort_by_key(|row| (row.base, row.pos));
            Some(rows)
        }
        Err(error) => {
            tracing::warn!(path = %path.display(), %error, "corrupt damage list: scanning the log");
            None
        }
    })
}

/// The rows of one segment.
pub(super) fn rows_of(rows: &[DamageRow], base: Offset) -> &[DamageRow] {
    let from = &rows[rows.partition_point(|row| row.base < base.get())..];
    &from[..from.partition_point(|row| row.base == base.get())]
}

/// Makes the file match the segments. A log without damage has no such file.
pub(super) fn write<'s, I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    stored: Option<&[DamageRow]>,
    segments: impl Iterator<Item = (Offset, &'s [Damage])>,
) -> Result<(), OpenError> {
    let rows = rows(segments);
    let path = dir.join(FILE_NAME);
    match stored {
        Some(stored) if stored == rows => Ok(()),
        _ if rows.is_empty() => remove_file(fs, &path),
        _ => fs
            .replace_file(&path, damage::render(&rows).as_bytes())
            .map_err(OpenError::io("writing", &path)),
    }
}

/// The end offset of the last listed range that fits its segment. Everything before a range was
/// flushed when it was listed, even if the recovery point has been lost since.
pub(super) fn flushed(rows: &[DamageRow], logs: &[LogFiles]) -> Option<Offset> {
    let fits = |row: &&DamageRow| {
        let log = logs.binary_search_by_key(&row.base, |log| log.base.get());
        log.is_ok_and(|at| row.end_pos <= logs[at].len)
            && row.next - row.base <= i64::from(i32::MAX)
    };
    rows.iter().filter(fits).filter_map(|row| Offset::new(row.next)).max()
}

/// Inspects the listed and the suspect ranges of a segment that is not scanned, and ends at `end`.
/// A listed range is valid again if the file was restored, or a read error has passed.
pub(super) fn recheck<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    end: Offset,
    rows: &[DamageRow],
    suspects: &[Suspect],
) -> Result<Vec<Damage>, Errno> {
    let (base, end_pos) = (log.base, log.len);
    let suspects = suspects.iter().filter(|one| one.base == base.get());
    let listed = rows.iter().map(|row| row.pos..row.end_pos).filter(|bytes| !bytes.is_empty());
    let mut wanted = Vec::from_iter(listed.chain(suspects.map(|one| one.bytes.clone())));
    wanted.sort_unstable_by_key(|bytes| bytes.start);
    // Each inspection reads the index, so ranges that are close share one.
    wanted.dedup_by(|next, last| {
        let is_near = next.start <= last.end + WINDOW_BYTES as u64;
        last.end = if is_near { last.end.max(next.end) } else { last.end };
        is_near
    });
    let mut all = SegmentDamage::new(Vec::new());
    for bytes in wanted {
        let inspection =
            Inspection { dir: dir.to_path_buf(), base, end, end_pos, bytes, index: None };
        let Findings { bytes, damage } = inspection.run(fs)?;
        all.replace(&bytes, &damage);
    }
    let is_missing =
        |row: &&DamageRow| (row.pos, row.end_pos) == (log.len, log.len) && row.next <= end.get();
    let missing = rows.last().filter(is_missing).and_then(|row| {
        let (first, next) = (Offset::new(row.first)?, Offset::new(row.next)?);
        Some(Damage { pos: row.pos, end_pos: row.end_pos, first, next, reason: row.reason })
    });
    Ok(all.ranges().iter().copied().chain(missing).collect())
}

/// Returns true if one of the `found` ranges has some of this row's bytes, or stands for its tail.
pub(super) fn is_found(row: &DamageRow, found: &[Damage]) -> bool {
    let after = found.partition_point(|damage| damage.end_pos <= row.pos && damage.pos < row.pos);
    found.get(after).is_some_and(|damage| damage.pos < row.end_pos || damage.pos == row.pos)
}

/// Leaves a report for `ringlog repair` if a recovery has failed to read a segment.
pub(super) fn report_unreadable<I: Io>(fs: &mut BlockingFs<'_, I>, error: &OpenError) {
    if let OpenError::Io { what: "reading", path, errno: Errno::EIO } = error
        && let Some(suspect) = Suspect::in_file(path, 0..1)
    {
        // A repair of this one partition finds the segment without the report too.
        let written = NewFile::write(fs, &path.with_file_name(suspect.file_name()), |_, _| Ok(()));
        let _ = written.and_then(|()| fs.sync_dir(path.parent().unwrap_or(path)));
    }
}
