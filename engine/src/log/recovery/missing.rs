//! Detects records whose `.log` was deleted or shortened, by what its indexes and the damage list
//! still say. An empty file takes the place of a deleted one, so both are a *missing tail*.

use std::collections::BTreeSet;
use std::path::Path;

use super::cursor::FileCursor;
use super::listing::{DirListing, LogFiles};
use super::{INDEX_BYTES_MAX, OpenError, damage, path_of, with_file};
use crate::format::damage::DamageRow;
use crate::format::index;
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::NewFile;
use crate::io::{Errno, Io};
use crate::types::{Offset, WallMs};

/// The base offsets of the segments that have index entries or listed damage, but no `.log`.
pub(super) fn traces<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    listing: &DirListing,
    rows: &[DamageRow],
) -> Result<BTreeSet<Offset>, OpenError> {
    let mut bases = BTreeSet::from_iter(rows.iter().filter_map(|row| Offset::new(row.base)));
    listing.logs.iter().for_each(|log| _ = bases.remove(&log.base));
    for &(base, kind) in listing.orphans.iter().filter(|(_, kind)| *kind != FileKind::TxnIndex) {
        let path = path_of(dir, base, kind);
        if fs.stat(&path).map_err(OpenError::io("looking at", &path))?.len > 0 {
            bases.insert(base);
        }
    }
    Ok(bases)
}

/// Creates an empty `.log` for each of these `traces` that is a missing segment: it precedes a
/// segment, and follows the end of another or else `front`. An interrupted deletion or compaction
/// leaves the other traces.
pub(super) fn add_empty_files<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    listing: &mut DirListing,
    rows: &[DamageRow],
    traces: &BTreeSet<Offset>,
    front: Option<Offset>,
) -> Result<(), OpenError> {
    let mut added = Vec::new();
    for &base in traces.range(..listing.logs.last().map_or(Offset::ZERO, |log| log.base)) {
        let end = match listing.logs[..listing.logs.partition_point(|log| log.base < base)].last() {
            Some(log) => {
                let end = end_of(fs, dir, log, damage::rows_of(rows, log.base));
                Some(end.map_err(OpenError::io("reading", path_of(dir, log.base, FileKind::Log)))?)
            }
            None => front,
        };
        if end.is_some_and(|end| end <= base) {
            let path = path_of(dir, base, FileKind::Log);
            NewFile::write(fs, &path, |_, _| Ok(())).map_err(OpenError::io("creating", path))?;
            let (has_index, has_time_index) = (false, false);
            added.push(LogFiles {
                base,
                len: 0,
                modified_ms: fs.io.wall_ms(),
                has_index,
                has_time_index,
            });
        }
    }
    listing.orphans.retain(|(base, _)| added.binary_search_by_key(base, |log| log.base).is_err());
    listing.logs.append(&mut added);
    listing.logs.sort_by_key(|log| log.base);
    Ok(())
}

/// The last of a segment's batches, and the base offset of the next segment.
#[derive(Copy, Clone, Debug)]
pub(super) struct SegmentEnd {
    pub end: Offset,
    pub max_timestamp: WallMs,
    pub next_base: Offset,
    /// The checksum of its `.txnindex` was saved for a longer file.
    pub was_longer: bool,
}

/// Returns the offset up to which records are missing behind a segment's batches, if any are.
///
/// Compaction leaves such a gap too, but then no index entry names it. An index has no checksum, so
/// both fields of the entry must lie behind the batches. Kafka preallocates it with zeros.
pub(super) fn tail<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    rows: &[DamageRow],
    SegmentEnd { end, max_timestamp, next_base, was_longer }: SegmentEnd,
) -> Option<Offset> {
    if end >= next_base {
        return None;
    }
    let is_beyond = |row: &DamageRow| row.end_pos > log.len || row.pos >= log.len;
    if rows.last().is_some_and(|row| is_beyond(row) && row.next > end.get()) {
        return Some(next_base);
    }
    let is_lost = |relative: u32| {
        log.base.checked_add(relative.into()).is_some_and(|at| (end..next_base).contains(&at))
    };
    let [offsets, times] = [FileKind::OffsetIndex, FileKind::TimeIndex].map(|kind| {
        fs.read_file(&path_of(dir, log.base, kind), INDEX_BYTES_MAX)
            .ok()
            .flatten()
            .unwrap_or_default()
    });
    let is_named = index::offset_entries(&offsets)
        .any(|it| is_lost(it.relative_offset) && u64::from(it.pos) >= log.len.max(1))
        || index::time_entries(&times)
            .any(|it| is_lost(it.relative_offset) && it.timestamp > max_timestamp.max(0));
    (is_named || was_longer).then_some(next_base)
}

/// Finds a segment's end offset by walking the headers from its last index entry, around damage.
fn end_of<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    damage: &[DamageRow],
) -> Result<Offset, Errno> {
    let entries = fs.read_file(&path_of(dir, log.base, FileKind::OffsetIndex), INDEX_BYTES_MAX)?;
    let entries = entries.unwrap_or_default();
    let last = index::offset_entries(&entries).map(|entry| u64::from(entry.pos)).next_back();
    let mut pos = last.filter(|pos| *pos < log.len).unwrap_or(0);
    with_file(fs, &path_of(dir, log.base, FileKind::Log), |fs, file| {
        let (mut cursor, mut end) = (FileCursor::new(file, log.len), log.base);
        loop {
            if let Some(known) = damage.iter().find(|one| (one.pos..one.end_pos).contains(&pos)) {
                (pos, end) =
                    (known.end_pos, Offset::new(known.next).map_or(end, |next| next.max(end)));
                continue;
            }
            let Ok(header) = cursor.header(fs, pos)? else { return Ok(end) };
            end = Offset::new(header.next_offset()).unwrap_or(end).max(end);
            pos += header.total_len() as u64;
        }
    })
}
