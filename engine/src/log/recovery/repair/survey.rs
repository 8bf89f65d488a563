//! Finds the damaged ranges of a stopped log. It changes nothing but the leftovers that a start
//! would remove too.

use std::collections::BTreeSet;

use super::transactions::EventLog;
use super::{DamagedRange, DamagedSegment, StoppedLog};
use crate::format::cut_name::CutReason;
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::UnreadableBlocks;
use crate::io::{Errno, Io};
use crate::log::Damage;
use crate::log::recovery::cursor::FileCursor;
use crate::log::recovery::inspect::{DamageScan, ScanItem};
use crate::log::recovery::listing::{self, DirListing, LogFiles};
use crate::log::recovery::order::OffsetBounds;
use crate::log::recovery::{OpenError, damage, path_of, with_file};
use crate::types::Offset;

/// Reads the segments in which damage is listed or suspected. If `reads_all` and those are intact,
/// it reads the others too.
pub fn survey<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    reads_all: bool,
) -> Result<Vec<DamagedSegment>, OpenError> {
    let listing = listing::find(fs, &log.dir)?;
    let rows = damage::read(fs, &log.dir)?.unwrap_or_default();
    let flushed = damage::flushed(&rows, &listing.logs).max(log.recovery_point).unwrap_or_default();
    let known = rows.iter().map(|row| row.base).chain(listing.suspects.iter().map(|one| one.base));
    let mut known: BTreeSet<i64> = known.chain(log.journaled.iter().copied()).collect();
    // The end of the segment before it tells a missing segment from a leftover index.
    let orphans = orphaned_bases(fs, log, &listing);
    let before = |base: &Offset| listing.logs.iter().rfind(|files| files.base < *base);
    known.extend(orphans.iter().filter_map(before).map(|files| files.base.get()));
    let mut found = Vec::new();
    for is_known in [true, false] {
        let numbered = listing.logs.iter().enumerate();
        for (at, files) in numbered.filter(|(_, it)| known.contains(&it.base.get()) == is_known) {
            let next = listing.logs.get(at + 1).map(|next| next.base);
            let missing = orphans.range(files.base..).next().filter(|base| Some(**base) < next);
            let order = OffsetBounds { base: files.base, next_base: next, flushed };
            let segment = scan_segment(fs, log, files, order)
                .map_err(OpenError::io("reading", path_of(&log.dir, files.base, FileKind::Log)))?;
            let missing = missing.filter(|base| segment.end <= **base).zip(next);
            found.extend((!segment.ranges.is_empty()).then_some(segment));
            found.extend(missing.map(|(base, next)| missing_segment(*base, next)));
        }
        if !reads_all || !found.is_empty() {
            break;
        }
    }
    Ok(found)
}

/// The base offsets of the indexes that have entries but no `.log`, between two segments.
fn orphaned_bases<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    listing: &DirListing,
) -> BTreeSet<Offset> {
    let bases = || listing.logs.iter().map(|files| files.base);
    let is_evidence = |(base, kind): &&(Offset, FileKind)| {
        matches!(kind, FileKind::OffsetIndex | FileKind::TimeIndex)
            && bases().any(|other| other < *base)
            && bases().any(|other| other > *base)
            && fs.stat(&path_of(&log.dir, *base, *kind)).is_ok_and(|stat| stat.len > 0)
    };
    listing.orphans.iter().filter(is_evidence).map(|(base, _)| *base).collect()
}

fn scan_segment<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    files: &LogFiles,
    order: OffsetBounds,
) -> Result<DamagedSegment, Errno> {
    with_file(fs, &path_of(&log.dir, files.base, FileKind::Log), |fs, file| {
        fs.drop_cache(file)?;
        let cursor = FileCursor::tolerant(file, files.len, UnreadableBlocks::default());
        let mut scan = DamageScan::new(&log.dir, cursor, order);
        let (mut ranges, mut events, mut timestamp) = (Vec::new(), EventLog::default(), -1);
        while let Some(item) = scan.next(fs)? {
            match item {
                ScanItem::Batch { pos, header } => {
                    events.read_batch(fs, &mut scan.cursor, pos, &header)?;
                    timestamp = header.max_timestamp;
                }
                ScanItem::Damage(damage) => {
                    events.note_damage();
                    let is_last = damage.end_pos == files.len && order.next_base.is_none();
                    let is_open_ended = is_last && !log.is_clean;
                    ranges.push(DamagedRange { is_open_ended, timestamp, ..without_copy(damage) });
                }
            }
        }
        // A torn tail is left to recovery, and preallocated zeros are dropped.
        let has_tail = scan.cursor.find_used(fs, scan.at.pos)? > scan.at.pos;
        let is_journaled = log.journaled.contains(&files.base.get());
        Ok(DamagedSegment {
            base: files.base,
            len: Some(files.len),
            ranges,
            is_journaled,
            end: scan.at.end,
            kept_len: if has_tail || is_journaled { files.len } else { scan.at.pos },
            next_base: order.next_base,
            events: events.into_events(),
        })
    })
}

fn missing_segment(base: Offset, next: Offset) -> DamagedSegment {
    let damage = Damage { pos: 0, end_pos: 0, first: base, next, reason: CutReason::Missing };
    DamagedSegment {
        base,
        len: None,
        ranges: vec![without_copy(damage)],
        is_journaled: false,
        end: next,
        kept_len: 0,
        next_base: Some(next),
        events: Vec::new(),
    }
}

fn without_copy(damage: Damage) -> DamagedRange {
    let (copy, copy_end) = (Vec::new(), damage.first);
    DamagedRange { damage, is_open_ended: false, copy, copy_end, timestamp: -1 }
}
