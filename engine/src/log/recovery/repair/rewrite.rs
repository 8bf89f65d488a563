//! Replaces a damaged segment. The new file is written as `.log.cleaned`, which a start removes,
//! and one rename commits it. The side files are durable before that, and the indexes are absent
//! across it, so a crash leaves the old or the new segment, and at worst a scan for the next start.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use super::{
    DamagedRange, DamagedSegment, StoppedLog, TransactionLosses, filler, transaction_losses,
};
use crate::format::checkpoint::EpochCache;
use crate::format::cut_name::CutReason;
use crate::format::damage::{self as damage_file, DamageRow, Provisional};
use crate::format::index::IndexBuilder;
use crate::format::marker::Marker;
use crate::format::name::{FileKind, FileState, SegmentFile};
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::{NewFile, UnreadableBlocks};
use crate::io::{Errno, Io};
use crate::log::Damage;
use crate::log::recovery::cursor::FileCursor;
use crate::log::recovery::cut::{self, CutPoint};
use crate::log::recovery::inspect::{DamageScan, ScanItem};
use crate::log::recovery::order::OffsetBounds;
use crate::log::recovery::{
    OpenError, damage, epochs, listing, path_of, remote, remove_file, with_file,
};

const INDEXES: [FileKind; 2] = [FileKind::OffsetIndex, FileKind::TimeIndex];

/// Gives up the lost ranges of these segments, and restores the others. Returns the side files of
/// each.
pub fn rewrite_segments<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segments: &[&DamagedSegment],
) -> Result<Vec<Vec<PathBuf>>, OpenError> {
    if segments.is_empty() {
        return Ok(Vec::new());
    }
    let (dir, epochs) = (&log.dir, epochs::read(fs, &log.dir, 0)?.unwrap_or_default());
    // The bucket's copy may have the same damage.
    remote::note_rewritten(fs, dir, &Vec::from_iter(segments.iter().map(|one| one.base)))?;
    let journaled = Vec::from_iter(segments.iter().copied().filter(|one| one.is_journaled));
    update_list(fs, dir, &journaled)?;
    let losses = transaction_losses(fs, log, segments.iter().copied())?;
    let side_files =
        segments.iter().zip(losses).map(|(one, losses)| rewrite(fs, log, one, &losses, &epochs));
    let side_files = side_files.collect::<Result<_, _>>()?;
    update_list(fs, dir, segments).map(|()| side_files)
}

fn rewrite<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segment: &DamagedSegment,
    losses: &TransactionLosses,
    stored_epochs: &EpochCache,
) -> Result<Vec<PathBuf>, OpenError> {
    let (dir, base) = (&log.dir, segment.base);
    let path = path_of(dir, base, FileKind::Log);
    let new = SegmentFile { offset: base.get(), kind: FileKind::Log, state: FileState::Cleaned };
    let new = dir.join(new.to_string());
    write_log(fs, log, segment, &losses.markers, stored_epochs, &new)
        .map_err(OpenError::io("writing", &new))?;
    let indexes = build_indexes(fs, log, segment, &new).map_err(OpenError::io("checking", &new))?;
    let side_files = set_aside(fs, dir, segment).map_err(OpenError::io("setting aside", &path))?;
    begin_epoch_if_needed(fs, dir, segment, stored_epochs)?;
    // A start must derive the transactions again, with the markers that the file has then.
    if let Some(range) = segment.ranges.first().filter(|_| !losses.given_up.is_empty()) {
        let until = range.damage.next.get();
        let guess = dir.join(Provisional { until, undecided: until }.file_name());
        if fs.stat(&guess).is_err() {
            NewFile::write(fs, &guess, |_, _| Ok(())).map_err(OpenError::io("creating", guess))?;
        }
    }

    let index_paths = INDEXES.map(|kind| path_of(dir, base, kind));
    // A new index would tell recovery that the segments before it were flushed.
    let had_indexes = index_paths.iter().any(|path| fs.stat(path).is_ok());
    // The indexes may be the only trace of missing records. A start rebuilds them if they stay.
    if !segment.ranges.iter().any(|range| range.damage.pos == range.damage.end_pos) {
        index_paths.iter().try_for_each(|path| remove_file(fs, path))?;
    }
    fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))?;
    fs.rename(&new, &path).map_err(OpenError::io("renaming", &new))?;
    fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))?;
    for (path, bytes) in index_paths.iter().zip(indexes).filter(|_| had_indexes) {
        fs.replace_file(path, &bytes).map_err(OpenError::io("writing", path))?;
    }
    Ok(side_files)
}

fn write_log<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segment: &DamagedSegment,
    markers: &BTreeMap<i64, Marker>,
    epochs: &EpochCache,
    new: &Path,
) -> Result<(), Errno> {
    let replacement = |range: &DamagedRange| {
        let lost = range.lost().filter(|_| !segment.is_journaled).unwrap_or_default();
        [range.copy.clone(), filler::batches(lost, markers, epochs.entries(), range.timestamp)]
            .concat()
    };
    let old = path_of(&log.dir, segment.base, FileKind::Log);
    NewFile::write(fs, new, |fs, into| {
        with_file(fs, &old, |fs, file| {
            let (mut pos, mut unreadable) = (0, UnreadableBlocks::default());
            for range in &segment.ranges {
                unreadable.copy(fs, file, pos..range.damage.pos, into)?;
                into.append(fs, &replacement(range))?;
                let copy_end = range.damage.pos + range.copy.len() as u64;
                pos = if segment.is_journaled { copy_end } else { range.damage.end_pos };
            }
            unreadable.copy(fs, file, pos.min(segment.kept_len)..segment.kept_len, into)
        })?;
        // Retention goes by this time too.
        let modified_ms = fs.stat(&old)?.modified_ms;
        fs.io.set_modified(new, modified_ms)
    })
}

/// Reads the new file back, and returns its indexes. Fails if it has damage that the survey has not
/// seen, because a further sector has become unreadable since.
fn build_indexes<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segment: &DamagedSegment,
    new: &Path,
) -> Result<[Vec<u8>; 2], Errno> {
    let end = segment.ranges.iter().map(|range| range.copy_end).fold(segment.end, Ord::max);
    let order = OffsetBounds { base: segment.base, next_base: segment.next_base, flushed: end };
    let is_known = |found: Damage| {
        let mut known = segment.ranges.iter().filter(|_| segment.is_journaled);
        known.any(|range| range.damage.pos <= found.pos && found.end_pos <= range.damage.end_pos)
    };
    with_file(fs, new, |fs, file| {
        let mut scan = DamageScan::new(&log.dir, FileCursor::new(file, fs.len(file)?), order);
        let mut builder = IndexBuilder::new(segment.base.get(), log.limits);
        let (mut offsets, mut times) = (Vec::new(), Vec::new());
        while let Some(item) = scan.next(fs)? {
            let entries = match item {
                ScanItem::Batch { pos, header } => {
                    builder.on_batch(pos, header.last_offset(), header.max_timestamp)
                }
                ScanItem::Damage(found) if is_known(found) => None,
                ScanItem::Damage(_) => return Err(Errno::EIO),
            };
            if let Some((entry, time)) = entries {
                offsets.extend(entry.encode());
                times.extend(time.into_iter().flat_map(|time| time.encode()));
            }
        }
        times.extend(builder.close().into_iter().flat_map(|time| time.encode()));
        Ok([offsets, times])
    })
}

/// Saves the damaged bytes. Unreadable ones cannot be copied, so the whole old file gets a second
/// name then, which also keeps its bad sectors from being used again.
fn set_aside<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    segment: &DamagedSegment,
) -> Result<Vec<PathBuf>, Errno> {
    let (base, old) = (segment.base, path_of(dir, segment.base, FileKind::Log));
    if segment.ranges.iter().any(|range| range.damage.is_unreadable()) {
        let side =
            cut::side_path(fs, dir, CutPoint { base, pos: 0, reason: CutReason::Unreadable })?;
        return fs.io.link(&old, &side).map(|()| vec![side]);
    }
    let save = |range: &DamagedRange| {
        let Damage { pos, end_pos, reason, .. } = range.damage;
        let side = cut::side_path(fs, dir, CutPoint { base, pos, reason })?;
        with_file(fs, &old, |fs, file| cut::copy(fs, file, pos, end_pos, &side)).map(|()| side)
    };
    segment.ranges.iter().filter(|it| it.damage.pos < it.damage.end_pos).map(save).collect()
}

/// Begins a leader epoch if the log may use lost offsets again, so that consumers notice.
fn begin_epoch_if_needed<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    segment: &DamagedSegment,
    stored: &EpochCache,
) -> Result<(), OpenError> {
    let lost =
        segment.ranges.iter().filter(|range| range.is_open_ended).find_map(DamagedRange::lost);
    // Without the file, the start raises the epoch itself.
    let Some((lost, latest)) = lost.zip(stored.latest()) else { return Ok(()) };
    let mut cache = stored.clone();
    cache.truncate_end(lost.end);
    cache.assign(latest.epoch.saturating_add(1), lost.end);
    epochs::write(fs, dir, &cache)
}

/// Replaces the rows and reports of these segments. Damage that stays is listed, or recovery would
/// take it for a torn tail and cut all that follows.
fn update_list<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    segments: &[&DamagedSegment],
) -> Result<(), OpenError> {
    if segments.is_empty() {
        return Ok(());
    }
    let bases: HashSet<i64> = segments.iter().map(|segment| segment.base.get()).collect();
    let (mut rows, path) =
        (damage::read(fs, dir)?.unwrap_or_default(), dir.join(damage_file::FILE_NAME));
    rows.retain(|row| !bases.contains(&row.base));
    for segment in segments.iter().filter(|segment| segment.is_journaled) {
        rows.extend(segment.ranges.iter().filter_map(|range| {
            let (lost, pos) = (range.lost()?, range.damage.pos + range.copy.len() as u64);
            let (base, end_pos) = (segment.base.get(), range.damage.end_pos.max(pos));
            let reason = if pos == end_pos { CutReason::Missing } else { CutReason::Checksum };
            Some(DamageRow { base, pos, end_pos, first: lost.start, next: lost.end, reason })
        }));
    }
    rows.sort_by_key(|row| (row.base, row.pos));
    if rows.is_empty() {
        remove_file(fs, &path)?;
    } else {
        let text = damage_file::render(&rows);
        fs.replace_file(&path, text.as_bytes()).map_err(OpenError::io("writing", path))?;
    }
    let reports = listing::side_files(fs, dir)?.suspects.into_iter();
    let mut reports = reports.filter(|one| bases.contains(&one.base));
    reports.try_for_each(|one| remove_file(fs, &dir.join(one.file_name())))?;
    fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))
}
