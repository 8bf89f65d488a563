//! Verifies one partition directory: file names, segments, snapshots and checkpointed offsets.

use std::io;
use std::path::{Path, PathBuf};

use super::segment::{self, Place};
use super::{Totals, batches, text};
use crate::format::checkpoint::EpochCache;
use crate::format::damage;
use crate::format::identity::parse_partition_metadata;
use crate::format::name::{FileKind, SegmentFile, deleted_name};
use crate::format::snapshot;
use crate::tools::findings::{Finding, Kind, Watch};
use crate::tools::partition::{
    Around, Checkpoints, EPOCHS, Listing, METADATA, SegmentFiles, read_small,
};

pub(super) fn check(
    dir: &Path,
    checkpoints_around: &mut Checkpoints,
    watch: &mut dyn Watch,
    totals: &mut Totals,
) -> io::Result<()> {
    let listing = Listing::read(dir)?;
    let around = Around::read(dir, checkpoints_around);
    names(&listing, watch);
    listing.metadata_snapshots.iter().for_each(|path| batches(path, watch));
    metadata(dir, watch);
    text(&dir.join(damage::FILE_NAME), Kind::DamageList, watch, |bytes| {
        damage::parse(bytes).map(drop).map_err(|error| error.to_string())
    });
    let bases: Vec<i64> = listing.segments.keys().copied().collect();
    let mut epochs = Epochs::read(&listing, &around, watch);
    let mut expected = bases.first().copied().unwrap_or(0);
    for (i, base) in bases.iter().enumerate() {
        let Some(files) = listing.segments.get(base) else { continue };
        if files.log_bytes.is_none() {
            orphans(&listing, *base, watch);
            continue;
        }
        totals.segments += 1;
        let place = Place {
            files,
            is_closed: is_closed(&listing, &around, *base),
            next_base: bases.get(i + 1).copied(),
            around: &around,
            expected,
        };
        match segment::check(&listing, &place, &mut epochs, watch, totals) {
            Ok(end) => expected = end,
            Err(error) => {
                let path = listing.path(*base, FileKind::Log);
                watch.finding(Finding::new(Kind::Unreadable, path, error));
            }
        }
    }
    epochs.finish(watch);
    snapshots(&listing, expected, watch);
    checkpoints(&listing, &around, expected, watch);
    Ok(())
}

/// Returns true if a segment must be sealed or cleanly closed. Sealing follows the roll with a
/// delay, so after a crash only the recovery point or a later segment's index proves it.
fn is_closed(listing: &Listing, around: &Around, base: i64) -> bool {
    if around.clean == Some(true) {
        return true;
    }
    let later = || listing.segments.range(base..).skip(1).map(|(_, files)| files);
    let Some(next) = later().find(|files| files.log_bytes.is_some()) else { return false };
    around.clean.is_none()
        || around.recovery_point >= Some(next.base_offset)
        || later().any(|files| files.others.contains_key(&FileKind::OffsetIndex))
}

fn names(listing: &Listing, watch: &mut dyn Watch) {
    for path in &listing.foreign {
        let fault = "a partition has no file of this name";
        watch.finding(Finding::new(Kind::Foreign, path, fault));
    }
    for path in &listing.swaps {
        let fault = "a compaction was interrupted while it swapped its files in";
        watch.finding(Finding::new(Kind::Unfinished, path, fault));
    }
    for path in &listing.cleaned {
        watch.note(path, "being written, or left over; the next start removes it".to_owned());
    }
    for cut in &listing.cuts {
        let text = format!("{} bytes that recovery cut; see `ringlog cuts list`", cut.bytes);
        watch.note(&cut.path, text);
    }
    for (path, _) in &listing.deleted {
        let is_prepared = path.ends_with(deleted_name(i64::MAX, FileKind::Log));
        let text = match is_prepared {
            true => "preallocated for the next segment",
            false => "deleted; its space will soon be free",
        };
        watch.note(path, text.to_owned());
    }
}

fn metadata(dir: &Path, watch: &mut dyn Watch) {
    let path = dir.join(METADATA);
    if !path.exists() {
        watch.finding(Finding::new(Kind::Metadata, path, "it is missing"));
        return;
    }
    text(&path, Kind::Metadata, watch, |bytes| {
        parse_partition_metadata(bytes).map(drop).map_err(|error| error.to_string())
    });
}

/// Reports indexes without a `.log`. If they have entries and lie between other segments, a segment
/// was lost. Otherwise a deletion was interrupted.
fn orphans(listing: &Listing, base: i64, watch: &mut dyn Watch) {
    let Some(files) = listing.segments.get(&base) else { return };
    let with_log = |(base, files): (&i64, &SegmentFiles)| files.log_bytes.map(|_| *base);
    let before = listing.segments.range(..base).find_map(with_log);
    let next = listing.segments.range(base..).find_map(with_log);
    let is_index = |kind: &FileKind| matches!(kind, FileKind::OffsetIndex | FileKind::TimeIndex);
    let has_entries = files.others.iter().any(|(kind, bytes)| is_index(kind) && *bytes > 0);
    if let (Some(_), Some(next), true) = (before, next, has_entries) {
        let path = listing.path(base, FileKind::Log);
        let fault = "it is missing, but its index is there";
        watch.finding(Finding::new(Kind::Damage, path, fault).offsets(base, Some(next)));
        return;
    }
    let deleted = listing.dir.join(deleted_name(base, FileKind::Log));
    let is_being_deleted = listing.deleted.iter().any(|(path, _)| *path == deleted);
    for kind in files.others.keys() {
        let path = listing.path(base, *kind);
        if is_being_deleted {
            watch.note(&path, "its segment is being deleted".to_owned());
        } else {
            watch.finding(Finding::new(Kind::Orphan, path, "its .log is missing"));
        }
    }
}

fn snapshots(listing: &Listing, end: i64, watch: &mut dyn Watch) {
    for offset in listing.snapshots.keys() {
        let path = listing.dir.join(SegmentFile::live(*offset, FileKind::Snapshot).to_string());
        text(&path, Kind::Snapshot, watch, |bytes| {
            snapshot::parse(bytes).map_err(|error| error.to_string())?;
            match *offset > end {
                true => Err(format!("its offset {offset} is after the log's end {end}")),
                false => Ok(()),
            }
        });
    }
}

/// Checks that the log reaches its checkpointed offsets. If not, flushed or visible records are
/// lost.
fn checkpoints(listing: &Listing, around: &Around, end: i64, watch: &mut dyn Watch) {
    let root = listing.dir.parent().unwrap_or(&listing.dir);
    let [recovery, replication, log_start, _] = crate::tools::partition::CHECKPOINTS;
    for (file, offset) in [
        (recovery, around.recovery_point),
        (replication, around.high_watermark),
        (log_start, around.log_start),
    ] {
        if let Some(offset) = offset.filter(|offset| *offset > end) {
            let dir = listing.dir.display();
            let fault = format!("says offset {offset} for {dir}, but the log ends at {end}");
            watch.finding(Finding::new(Kind::LogEnd, root.join(file), fault));
        }
    }
}

/// Compares the leader-epoch checkpoint with the batches.
pub(super) struct Epochs {
    path: PathBuf,
    /// `None` if the file cannot be read, which was reported before.
    cache: Option<EpochCache>,
    /// Leader epoch of the previous batch. Only changes are looked up.
    last: Option<i32>,
    /// The file may lack epochs from before this offset. `None` if the log start is not known.
    log_start: Option<i64>,
    first_fault: Option<(String, i64)>,
}

impl Epochs {
    fn read(listing: &Listing, around: &Around, watch: &mut dyn Watch) -> Epochs {
        let path = listing.dir.join(EPOCHS);
        let read = read_small(&path).map_err(|error| error.to_string()).and_then(|bytes| {
            EpochCache::parse(&bytes.unwrap_or_default()).map_err(|error| error.to_string())
        });
        if let Err(fault) = &read {
            watch.finding(Finding::new(Kind::Epochs, &path, fault));
        }
        // The checkpoint of log start offsets is up to date only after a clean stop. It never has
        // a row for KRaft's metadata log, which starts at one of its snapshots.
        let is_known = around.clean == Some(true) && listing.metadata_snapshots.is_empty();
        let log_start = is_known.then(|| around.log_start.unwrap_or(0));
        Epochs { path, cache: read.ok(), last: None, log_start, first_fault: None }
    }

    pub fn see(&mut self, epoch: i32, offset: i64) {
        if epoch < 0 || self.last == Some(epoch) || self.first_fault.is_some() {
            return;
        }
        let Some(cache) = &self.cache else { return };
        let oldest = cache.entries().first().map(|entry| entry.start_offset);
        if offset < self.log_start.or(oldest).unwrap_or(offset) {
            return;
        }
        self.last = Some(epoch);
        let begun = cache.entries().iter().rfind(|entry| entry.start_offset <= offset);
        let said = match begun {
            Some(entry) if entry.epoch == epoch => return,
            Some(entry) => format!("epoch {}", entry.epoch),
            None => "no epoch".to_owned(),
        };
        let fault = format!("{said} at offset {offset}, where the log has epoch {epoch}");
        self.first_fault = Some((fault, offset));
    }

    fn finish(self, watch: &mut dyn Watch) {
        if let Some((fault, offset)) = self.first_fault {
            watch.finding(Finding::new(Kind::Epochs, self.path, fault).offsets(offset, None));
        }
    }
}
