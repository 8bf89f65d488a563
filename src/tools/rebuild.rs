//! Rebuilds indexes, transaction indexes and producer snapshots from the log, which is never
//! changed. The caller must hold the data directory's lock.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::drive_reader::is_read_error;
use super::findings::{Finding, FindingKind, Reporter};
use super::flushed::derived_offset_max;
use super::partition::{Listing, read_small};
use super::producers::{Producers, is_abort};
use super::source;
use super::verify;
use super::walk::{Item, Walk};
use crate::format::index::{IndexBuilder, IndexLimits};
use crate::format::name::{FileKind, SegmentFile};
use crate::format::snapshot;
use crate::format::txn_index::{self, AbortedTxn};

/// The choice of files to rebuild, and the limits of the indexes.
#[derive(Clone, Copy, Debug)]
pub struct RebuildOptions {
    pub limits: IndexLimits,
    /// Also rebuild valid files.
    pub all: bool,
    /// Write nothing, and only report what would change.
    pub dry_run: bool,
}

/// A file that was written or removed, or would be in a dry run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub path: PathBuf,
    /// Length before the change, or `None` if there was no file.
    pub bytes_before: Option<u64>,
    /// Length after the change, or `None` if the file is removed because nothing belongs in it.
    pub bytes: Option<u64>,
}

/// Collects the derived files that fail verification.
#[derive(Default)]
struct InvalidFiles {
    paths: BTreeSet<PathBuf>,
    /// The first `.log` with damaged or missing records.
    damaged: Option<PathBuf>,
}

impl Reporter for InvalidFiles {
    fn finding(&mut self, finding: Finding) {
        let derived = [
            FindingKind::Index,
            FindingKind::TimeIndex,
            FindingKind::TxnIndex,
            FindingKind::Snapshot,
        ];
        if derived.contains(&finding.kind) {
            self.paths.insert(finding.path);
        } else if matches!(finding.kind, FindingKind::Damage | FindingKind::Order) {
            self.damaged.get_or_insert(finding.path);
        }
    }

    fn note(&mut self, _: &Path, _: String) {}

    fn progress(&mut self, _: u64) {}
}

/// Rebuilds the derived files of one partition. Returns the changes, in the order of the files.
/// The files of segments that a crash may have left unflushed are left to recovery, with a note.
pub fn run(
    dir: &Path,
    options: &RebuildOptions,
    reporter: &mut dyn Reporter,
) -> io::Result<Vec<Change>> {
    let mut invalid = InvalidFiles::default();
    verify::partition(dir, &mut invalid)?;
    if invalid.paths.is_empty() && !options.all {
        return Ok(Vec::new());
    }
    let listing = Listing::read(dir)?;
    // What is derived across damage is a guess, and would replace what a repair needs.
    let damaged = invalid.damaged.and_then(|path| SegmentFile::parse(path.file_name()?.to_str()?));
    let (flushed_max, valid_max) =
        (derived_offset_max(&listing)?, damaged.map_or(i64::MAX, |it| it.offset - 1));
    let mut rebuild = Rebuild {
        producers: producers_before(&listing)?,
        listing: &listing,
        options,
        invalid: invalid.paths,
        offset_max: flushed_max.min(valid_max),
        has_skipped: false,
        changes: Vec::new(),
    };
    let mut end = None;
    for base in listing.log_bases() {
        rebuild.snapshot(base, end.is_some())?;
        let named = |error: io::Error| {
            let advice = if is_read_error(&error) { ": run `ringlog repair` first" } else { "" };
            io::Error::new(
                error.kind(),
                format!("{}: {error}{advice}", listing.path(base, FileKind::Log).display()),
            )
        };
        end = Some(rebuild.segment(base, reporter).map_err(named)?);
    }
    if let Some(end) = end {
        rebuild.snapshot(end, true)?;
        rebuild.drop_snapshots(end)?;
    }
    if rebuild.has_skipped {
        let note = if valid_max < flushed_max {
            "the files from a damaged segment on were not written: run `ringlog repair` first"
        } else {
            "files that would vouch for unflushed records were not written, because a \
             crash may have cut segments short. The server's next start rebuilds them"
        };
        reporter.note(dir, note.to_owned());
    }
    let changes = rebuild.changes;
    if !options.dry_run && !changes.is_empty() {
        File::open(dir)?.sync_all()?;
    }
    Ok(changes)
}

/// Loads the producer state at the first segment's base, where a transaction may be open.
fn producers_before(listing: &Listing) -> io::Result<Producers> {
    let first = listing.segments.keys().next().copied().unwrap_or(0);
    let path = listing.path(first, FileKind::Snapshot);
    let entries = read_derived(&path)?.and_then(|bytes| snapshot::parse(&bytes).ok());
    Ok(entries.map(Producers::from_snapshot).unwrap_or_default())
}

struct Rebuild<'a> {
    producers: Producers,
    listing: &'a Listing,
    options: &'a RebuildOptions,
    invalid: BTreeSet<PathBuf>,
    /// No file whose name has a greater offset is changed.
    offset_max: i64,
    has_skipped: bool,
    changes: Vec<Change>,
}

impl Rebuild<'_> {
    /// Rebuilds the indexes of a segment, and returns the offset at which it ends.
    fn segment(&mut self, base: i64, reporter: &mut dyn Reporter) -> io::Result<i64> {
        let mut builder = IndexBuilder::new(base, self.options.limits);
        let (mut offsets, mut times, mut aborted) = (Vec::new(), Vec::new(), Vec::new());
        let mut end = base;
        let stored = self.stored_aborted(base)?;
        let first_base = self.listing.segments.keys().next().copied().unwrap_or(base);
        let mut walk = Walk::new(source::open(self.listing.path(base, FileKind::Log))?)?;
        loop {
            let from = walk.pos();
            let Some(item) = walk.next_item()? else { break };
            if let Item::Batch(batch) = item
                && batch.fault.is_none()
                && batch.header.base_offset >= end
            {
                let header = &batch.header;
                end = header.next_offset();
                let (last, max) = (header.last_offset(), header.max_timestamp);
                if let Some((entry, time)) = builder.on_batch(batch.pos, last, max) {
                    offsets.extend(entry.encode());
                    times.extend(time.into_iter().flat_map(|time| time.encode()));
                }
                // Without a snapshot, only the old file knows of a transaction's evicted records.
                let older = stored.get(&last).copied().filter(|txn| {
                    (0..first_base).contains(&txn.first_offset)
                        && txn.producer_id == header.producer_id
                        && is_abort(&batch)
                });
                let found = self.producers.apply(&batch);
                let whole = found.filter(|txn| txn.first_offset < first_base);
                if let Some(txn) = whole.or(older).or(found) {
                    aborted.extend(txn.encode());
                }
            }
            reporter.progress(walk.pos() - from);
        }
        times.extend(builder.close().into_iter().flat_map(|time| time.encode()));
        self.put(base, FileKind::OffsetIndex, Some(offsets))?;
        self.put(base, FileKind::TimeIndex, Some(times))?;
        self.put(base, FileKind::TxnIndex, (!aborted.is_empty()).then_some(aborted))?;
        Ok(end)
    }

    /// The readable entries of a segment's `.txnindex`, by the offsets of their markers.
    fn stored_aborted(&self, base: i64) -> io::Result<BTreeMap<i64, AbortedTxn>> {
        let bytes = read_derived(&self.listing.path(base, FileKind::TxnIndex))?.unwrap_or_default();
        Ok(txn_index::entries(&bytes).flatten().map(|txn| (txn.last_offset, txn)).collect())
    }

    /// Rebuilds the snapshot at `offset`. Where the state is not `known`, as at the first segment's
    /// base, an invalid snapshot is removed.
    fn snapshot(&mut self, offset: i64, known: bool) -> io::Result<()> {
        if known && offset > 0 {
            self.put(offset, FileKind::Snapshot, Some(self.producers.snapshot()))?;
        } else if self.invalid.contains(&self.listing.path(offset, FileKind::Snapshot)) {
            self.put(offset, FileKind::Snapshot, None)?;
        }
        Ok(())
    }

    /// Removes broken snapshots at offsets that need none.
    fn drop_snapshots(&mut self, end: i64) -> io::Result<()> {
        for offset in self.listing.snapshots.keys() {
            let due = *offset == end || self.listing.segments.contains_key(offset);
            if !due && self.invalid.contains(&self.listing.path(*offset, FileKind::Snapshot)) {
                self.put(*offset, FileKind::Snapshot, None)?;
            }
        }
        Ok(())
    }

    /// Replaces a file, or removes it if `bytes` is `None`. Valid files stay unless `all` is set.
    fn put(&mut self, offset: i64, kind: FileKind, bytes: Option<Vec<u8>>) -> io::Result<()> {
        let path = self.listing.path(offset, kind);
        if !self.options.all && !self.invalid.contains(&path) {
            return Ok(());
        }
        let before = read_derived(&path)?;
        let bytes_before = fs::metadata(&path).ok().map(|found| found.len());
        if before == bytes && before.is_some() == bytes_before.is_some() {
            return Ok(());
        }
        if offset > self.offset_max {
            self.has_skipped = true;
            return Ok(());
        }
        if !self.options.dry_run {
            match &bytes {
                Some(bytes) => replace(&path, bytes)?,
                None => fs::remove_file(&path)?,
            }
        }
        let bytes = bytes.map(|bytes| bytes.len() as u64);
        self.changes.push(Change { path, bytes_before, bytes });
        Ok(())
    }
}

/// An unreadable file counts as missing, because it is about to be replaced.
fn read_derived(path: &Path) -> io::Result<Option<Vec<u8>>> {
    read_small(path).or_else(|error| if is_read_error(&error) { Ok(None) } else { Err(error) })
}

/// Replaces a file atomically. The caller syncs the directory.
fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(".tmp");
    let temporary = PathBuf::from(temporary);
    let mut file = File::create(&temporary)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&temporary, path)
}
