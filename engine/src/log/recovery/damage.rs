//! Persists the damage list, so that readers learn of damage in segments that recovery skips.

use std::path::Path;

use super::inspect::{Findings, Inspection};
use super::listing::LogFiles;
use super::{OpenError, read_derived, remove_file};
use crate::format::damage::{self, DamageRow, FILE_NAME, Suspect};
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::NewFile;
use crate::io::{Errno, Io};
use crate::log::damage::{Damage, SegmentDamage, rows};
use crate::types::Offset;

const BYTES_MAX: usize = 16 << 20;

/// Reads the list. Returns `None` if it is corrupt, which forces a scan of all segments.
pub(super) fn read<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
) -> Result<Option<Vec<DamageRow>>, OpenError> {
    let path = dir.join(FILE_NAME);
    let bytes = read_derived(fs, &path, BYTES_MAX)?;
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
        let log = logs.iter().find(|log| log.base.get() == row.base);
        log.is_some_and(|log| row.end_pos <= log.len) && row.next - row.base <= i64::from(i32::MAX)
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
    let listed = rows.iter().map(|row| row.pos..row.end_pos);
    let mut all = SegmentDamage::new(Vec::new(), None);
    for bytes in listed.chain(suspects.map(|one| one.bytes.clone())) {
        let inspection =
            Inspection { dir: dir.to_path_buf(), base, end, end_pos, bytes, index: None };
        let Findings { bytes, damage } = inspection.run(fs)?;
        all.replace(&bytes, &damage);
    }
    for row in rows {
        if !all.ranges().iter().any(|damage| damage.overlaps(&(row.pos..row.end_pos))) {
            let dir = dir.display();
            tracing::info!(%dir, base = row.base, pos = row.pos, "damage is repaired");
        }
    }
    Ok(all.ranges().to_vec())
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
