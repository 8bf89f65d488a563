//! Finds the damaged ranges of a stopped log. It changes only what a start would: it removes
//! leftovers, and gives a missing segment an empty file.

use std::collections::BTreeSet;

use super::transactions::EventLog;
use super::{DamagedRange, DamagedSegment, StoppedLog};
use crate::format::cut_name::CutReason;
use crate::format::damage::DamageRow;
use crate::format::name::FileKind;
use crate::format::stored;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::UnreadableBlocks;
use crate::io::{Errno, Io};
use crate::log::Damage;
use crate::log::recovery::correction::corrected;
use crate::log::recovery::cursor::FileCursor;
use crate::log::recovery::inspect::{DamageScan, ScanItem};
use crate::log::recovery::listing::{self, LogFiles};
use crate::log::recovery::missing::{self, SegmentEnd};
use crate::log::recovery::order::OffsetBounds;
use crate::log::recovery::{OpenError, damage, path_of, with_file};

/// A larger range is not tried as one batch.
const CORRECTED_BYTES_MAX: u64 = 64 << 20;

/// Reads the segments in which damage is listed or suspected, and the empty ones. If `reads_all`
/// and those are intact, it reads the others too.
pub fn survey<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    reads_all: bool,
) -> Result<Vec<DamagedSegment>, OpenError> {
    let mut listing = listing::find(fs, &log.dir)?;
    let rows = damage::read(fs, &log.dir)?.unwrap_or_default();
    let traces = missing::traces(fs, &log.dir, &listing, &rows)?;
    missing::add_empty_files(fs, &log.dir, &mut listing, &rows, &traces, None)?;
    let flushed = damage::flushed(&rows, &listing.logs).max(log.recovery_point).unwrap_or_default();
    let known = rows.iter().map(|row| row.base).chain(listing.suspects.iter().map(|one| one.base));
    let known: BTreeSet<i64> = known.chain(log.journaled.iter().copied()).collect();
    let is_known = |files: &LogFiles| files.len == 0 || known.contains(&files.base.get());
    let guessed_from = listing.guesses.iter().map(|guess| guess.until).min();
    let mut found = Vec::new();
    for wants_known in [true, false] {
        for (at, files) in
            listing.logs.iter().enumerate().filter(|(_, it)| is_known(it) == wants_known)
        {
            let next_base = listing.logs.get(at + 1).map(|next| next.base);
            let order = OffsetBounds { base: files.base, next_base, flushed };
            let mut segment =
                scan_segment(fs, log, files, order, damage::rows_of(&rows, files.base)).map_err(
                    OpenError::io("reading", path_of(&log.dir, files.base, FileKind::Log)),
                )?;
            segment.is_guessed = guessed_from.is_some_and(|from| from <= segment.end.get());
            found.extend((!segment.ranges.is_empty()).then_some(segment));
        }
        if !reads_all || !found.is_empty() {
            break;
        }
    }
    Ok(found)
}

fn scan_segment<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    files: &LogFiles,
    order: OffsetBounds,
    rows: &[DamageRow],
) -> Result<DamagedSegment, Errno> {
    with_file(fs, &path_of(&log.dir, files.base, FileKind::Log), |fs, file| {
        fs.drop_cache(file)?;
        let cursor = FileCursor::tolerant(file, files.len, UnreadableBlocks::default());
        let mut scan = DamageScan::new(&log.dir, cursor, order).with_epochs(fs, &log.dir);
        let (mut ranges, mut events) = (Vec::new(), EventLog::default());
        let (mut timestamp, mut max_timestamp) = (-1, -1);
        while let Some(item) = scan.next(fs)? {
            match item {
                ScanItem::Batch { pos, header } => {
                    events.read_batch(fs, &mut scan.cursor, pos, &header)?;
                    timestamp = header.max_timestamp;
                    max_timestamp = max_timestamp.max(timestamp);
                }
                ScanItem::Damage(damage) => {
                    events.note_damage();
                    let is_last = damage.end_pos == files.len && order.next_base.is_none();
                    let is_open_ended = is_last && !log.is_clean;
                    let range = DamagedRange { is_open_ended, ..without_copy(damage, timestamp) };
                    ranges.push(with_correction(fs, &mut scan, range)?);
                }
            }
        }
        // A torn tail is left to recovery, and preallocated zeros are dropped.
        let has_tail = scan.cursor.find_used(fs, scan.at.pos)? > scan.at.pos;
        let (mut end, pos) = (scan.at.end, scan.at.pos);
        if let Some(next_base) = order.next_base.filter(|_| pos == files.len)
            && let Some(next) = missing::tail(
                fs,
                &log.dir,
                files,
                rows,
                SegmentEnd { end, max_timestamp, next_base, was_longer: false },
            )
        {
            let missing =
                Damage { pos, end_pos: pos, first: end, next, reason: CutReason::Missing };
            ranges.push(without_copy(missing, timestamp));
            end = next;
        }
        let is_journaled = log.journaled.contains(&files.base.get());
        Ok(DamagedSegment {
            base: files.base,
            len: files.len,
            ranges,
            is_journaled,
            end,
            kept_len: if has_tail || is_journaled { files.len } else { pos },
            next_base: order.next_base,
            events: events.into_events(),
            is_guessed: false,
        })
    })
}

fn without_copy(damage: Damage, timestamp: i64) -> DamagedRange {
    let (copy, copy_end, header) = (Vec::new(), damage.first, None);
    DamagedRange {
        damage,
        is_open_ended: false,
        is_corrected: false,
        header,
        copy,
        copy_end,
        timestamp,
    }
}

/// Reads the damaged bytes, and gives the range their correction if there is one.
fn with_correction<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    scan: &mut DamageScan,
    mut range: DamagedRange,
) -> Result<DamagedRange, Errno> {
    let damage @ Damage { pos, end_pos, .. } = range.damage;
    if damage.is_unreadable() || end_pos - pos > CORRECTED_BYTES_MAX {
        return Ok(range);
    }
    let mut bytes = vec![0; (end_pos - pos) as usize];
    fs.read_at(scan.cursor.file, pos, &mut bytes)?;
    range.header = stored::parse_header(&bytes).ok();
    range.offer_copy(&corrected(bytes, &damage, scan.epochs.entries()).unwrap_or_default());
    range.is_corrected = !range.copy.is_empty();
    Ok(range)
}
