//! Verifies one partition directory: file names, segments, snapshots and checkpointed offsets.

use std::collections::{HashMap, HashSet};
use std::io;
use std::num::NonZeroU64;
use std::ops::Range;
use std::path::Path;

use super::epochs::Epochs;
use super::segment::{self, SegmentContext};
use super::{META, Totals, batches, parses, remote, text};
use crate::format::damage;
use crate::format::identity::{MetaProperties, parse_partition_metadata};
use crate::format::name::{FileKind, deleted_name};
use crate::format::remote::COMPACTED_FILE;
use crate::format::snapshot;
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::partition::{
    CheckpointedState, Checkpoints, Listing, METADATA, SegmentFiles, read_small, real_path,
};

pub(super) fn check(
    dir: &Path,
    cache: &mut Checkpoints,
    rate: Option<NonZeroU64>,
    reporter: &mut dyn Reporter,
    totals: &mut Totals,
) -> io::Result<()> {
    let listing = Listing::read(dir)?;
    let state = CheckpointedState::read(dir, cache);
    names(&listing, reporter);
    listing.metadata_snapshots.iter().for_each(|path| batches(path, reporter));
    metadata(dir, reporter);
    parses(&dir.join(damage::FILE_NAME), FindingKind::DamageList, reporter, damage::parse);
    let bases: Vec<i64> = listing.segments.keys().copied().collect();
    let mut epochs = Epochs::read(&listing, &state, reporter);
    let mut expected = bases.first().copied().unwrap_or(0);
    let (mut open, mut gaps, mut is_dense) = (HashSet::new(), Vec::new(), true);
    let listed = read_small(&dir.join(damage::FILE_NAME)).ok().flatten().unwrap_or_default();
    let rows = damage::parse(&listed).unwrap_or_default().into_iter();
    let last_rows: HashMap<_, _> = rows.map(|row| (row.base, row)).collect();
    for (i, base) in bases.iter().enumerate() {
        let Some(files) = listing.segments.get(base) else { continue };
        if files.log_bytes.is_none() {
            orphans(&listing, &state, *base, reporter);
            is_dense = false;
            continue;
        }
        gaps.extend((expected < *base).then_some(expected..*base));
        let records_before = totals.records;
        totals.segments += 1;
        let context = SegmentContext {
            files,
            is_closed: is_closed(&listing, &state, *base),
            next_base: bases.get(i + 1).copied(),
            state: &state,
            last_listed: last_rows.get(base),
            expected,
            rate,
        };
        match segment::check(&listing, &context, &mut epochs, &mut open, reporter, totals) {
            Ok(end) => expected = end,
            Err(error) => {
                let path = listing.path(*base, FileKind::Log);
                reporter.finding(Finding::new(FindingKind::Unreadable, path, error));
            }
        }
        is_dense &=
            u64::try_from(expected.saturating_sub(*base)) == Ok(totals.records - records_before);
    }
    // Another program's compaction mostly leaves a checkpoint, or gaps inside segments too.
    let is_compacted = state.compacted_to.is_some() || dir.join(COMPACTED_FILE).exists();
    if is_dense && state.clean == Some(true) && !is_compacted {
        let is_kept = |gap: &&Range<i64>| {
            state.log_start < Some(gap.end) && state.recovery_point >= Some(gap.end)
        };
        gaps.iter()
            .filter(is_kept)
            .for_each(|gap| missing_segment(&listing, gap.clone(), reporter));
    }
    epochs.finish(reporter);
    snapshots(&listing, expected, reporter);
    checkpoints(&listing, &state, expected, reporter);
    remote::check(&listing, &state, expected, reporter);
    Ok(())
}

/// Returns true if a segment must be sealed or cleanly closed. Sealing follows the roll with a
/// delay, so after a crash only the recovery point or a later segment's index proves it.
fn is_closed(listing: &Listing, state: &CheckpointedState, base: i64) -> bool {
    if state.clean == Some(true) {
        return true;
    }
    let later = || listing.segments.range(base..).skip(1).map(|(_, files)| files);
    let Some(next) = later().find(|files| files.log_bytes.is_some()) else { return false };
    state.clean.is_none()
        || state.recovery_point >= Some(next.base_offset)
        || later().any(|files| files.others.contains_key(&FileKind::OffsetIndex))
}

fn names(listing: &Listing, reporter: &mut dyn Reporter) {
    for path in &listing.foreign {
        let fault = "a partition has no file of this name";
        reporter.finding(Finding::new(FindingKind::Foreign, path, fault));
    }
    for path in &listing.swaps {
        let fault = "a compaction was interrupted while it swapped its files in";
        reporter.finding(Finding::new(FindingKind::Unfinished, path, fault));
    }
    for guess in listing.guesses.iter().filter(|guess| guess.undecided < guess.until) {
        let text = format!(
            "damage may hide the end of a transaction, so read_committed consumers wait at \
             offset {} until it is repaired",
            guess.undecided
        );
        reporter.note(&listing.dir.join(guess.file_name()), text);
    }
    for path in &listing.cleaned {
        reporter.note(path, "being written, or left over; the next start removes it".to_owned());
    }
    for cut in &listing.cuts {
        let text = format!(
            "{} bytes that recovery cut or a repair set aside; see `ringlog cuts list`",
            cut.bytes
        );
        reporter.note(&cut.path, text);
    }
    for (path, _) in &listing.deleted {
        let is_prepared = path.ends_with(deleted_name(i64::MAX, FileKind::Log));
        let text = if is_prepared {
            "preallocated for the next segment"
        } else {
            "deleted; its space will soon be free"
        };
        reporter.note(path, text.to_owned());
    }
}

fn metadata(dir: &Path, reporter: &mut dyn Reporter) {
    let path = dir.join(METADATA);
    // Brokers before 2.8 wrote no such file, and their `meta.properties` has version 0.
    let meta = || {
        MetaProperties::parse(&read_small(&real_path(dir).ok()?.with_file_name(META)).ok()??).ok()
    };
    if !path.exists() && meta().is_none_or(|meta| meta.version > 0) {
        return reporter.finding(Finding::new(FindingKind::Metadata, path, "it is missing"));
    }
    parses(&path, FindingKind::Metadata, reporter, parse_partition_metadata);
}

fn missing_segment(listing: &Listing, offsets: Range<i64>, reporter: &mut dyn Reporter) {
    let path = listing.path(offsets.start, FileKind::Log);
    let finding = Finding::new(FindingKind::MissingSegment, path, "no file has these offsets");
    reporter.finding(finding.offsets(offsets.start, Some(offsets.end)));
}

/// Reports indexes without a `.log`. If they have entries, a segment was lost, unless a crash may
/// have interrupted its deletion.
fn orphans(listing: &Listing, state: &CheckpointedState, base: i64, reporter: &mut dyn Reporter) {
    let Some(files) = listing.segments.get(&base) else { return };
    let with_log = |(base, files): (&i64, &SegmentFiles)| files.log_bytes.map(|_| *base);
    let before = listing.segments.range(..base).find_map(with_log);
    let next = listing.segments.range(base..).find_map(with_log);
    let is_index = |kind: &FileKind| matches!(kind, FileKind::OffsetIndex | FileKind::TimeIndex);
    let has_entries = files.others.iter().any(|(kind, bytes)| is_index(kind) && *bytes > 0);
    if let (Some(_), Some(next), true) = (before, next, has_entries) {
        let path = listing.path(base, FileKind::Log);
        let fault = "it is missing, but its index is there";
        reporter.finding(
            Finding::new(FindingKind::Damage, path, fault).at(0).offsets(base, Some(next)),
        );
        return;
    }
    let deleted = listing.dir.join(deleted_name(base, FileKind::Log));
    let is_being_deleted = listing.deleted.iter().any(|(path, _)| *path == deleted);
    let is_kept =
        state.clean == Some(true) && state.log_start <= Some(base) && listing.remote.is_none();
    if let Some(next) = next.filter(|_| has_entries && is_kept && !is_being_deleted) {
        return missing_segment(listing, base..next, reporter);
    }
    for kind in files.others.keys() {
        let path = listing.path(base, *kind);
        if is_being_deleted {
            reporter.note(&path, "its segment is being deleted".to_owned());
        } else {
            reporter.finding(Finding::new(FindingKind::Orphan, path, "its .log is missing"));
        }
    }
}

fn snapshots(listing: &Listing, end: i64, reporter: &mut dyn Reporter) {
    for offset in listing.snapshots.keys() {
        let path = listing.path(*offset, FileKind::Snapshot);
        text(&path, FindingKind::Snapshot, reporter, |bytes| {
            snapshot::parse(bytes).map_err(|error| error.to_string())?;
            if *offset > end {
                return Err(format!("its offset {offset} is after the log's end {end}"));
            }
            Ok(())
        });
    }
}

/// Checks that the log reaches its checkpointed offsets. If not, flushed or visible records are
/// lost.
fn checkpoints(
    listing: &Listing,
    state: &CheckpointedState,
    end: i64,
    reporter: &mut dyn Reporter,
) {
    let root = listing.dir.parent().unwrap_or(&listing.dir);
    let [recovery, replication, log_start, _] = crate::tools::partition::CHECKPOINTS;
    for (file, offset) in [
        (recovery, state.recovery_point),
        (replication, state.high_watermark),
        (log_start, state.log_start),
    ] {
        if let Some(offset) = offset.filter(|offset| *offset > end) {
            let dir = listing.dir.display();
            let fault = format!("says offset {offset} for {dir}, but the log ends at {end}");
            reporter.finding(Finding::new(FindingKind::LogEnd, root.join(file), fault));
        }
    }
}
