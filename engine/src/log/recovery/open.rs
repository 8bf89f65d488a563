//! The steps of recovery, in order. Recovery is idempotent: after a crash between any two steps,
//! the next run yields the same log.

mod cuts;
mod losses;

use std::collections::VecDeque;
use std::path::Path;

use super::cursor::FileCursor;
use super::epochs::SeenEpochs;
use super::gaps::GapEvidence;
use super::index_check::IndexCheck;
use super::listing::{DirListing, LogFiles};
use super::load::ScanReason;
use super::order::OffsetBounds;
use super::remote::SavedRemote;
use super::scan::{ScanInput, ScanResult, scan};
use super::snapshots::Replay;
use super::{DamagedFile, Fault, LastLeader, OpenError, OpenParams, OpenReport, Visibility};
use super::{aborted, damage, epochs, listing, load, path_of, remove_file};
use crate::format::checkpoint::{EpochCache, EpochStart};
use crate::format::damage::{DamageRow, Suspect};
use crate::format::index;
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::unreadable::UnreadableBlocks;
use crate::io::{FileId, Io};
use crate::log::partition::Recovered;
use crate::log::segments::Segments;
use crate::log::segments::segment::{Phase, SegmentInit};
use crate::types::{Offset, WallMs};

/// The state in which recovery leaves the active segment's file.
#[derive(PartialEq)]
pub(super) enum ActiveFile {
    StaysOpen,
    IsClosed,
}

pub(super) fn recover<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    params: &OpenParams,
    active_file: ActiveFile,
) -> Result<(Recovered, OpenReport), OpenError> {
    let (started, wall) = (fs.io.now(), fs.io.wall_ms());
    let (mut listing, config) = (listing::find(fs, dir)?, &params.config);
    let (remote, params) = SavedRemote::load(fs, dir, params, &mut listing)?;
    let mut recovery = Recovery {
        aborted: aborted::AbortedCheck::load(fs, dir)?,
        fs,
        dir,
        report: OpenReport::default(),
        wall,
        segments: VecDeque::new(),
        epochs: SeenEpochs::default(),
        guessed_from: None,
        epoch_trusted: -1,
        has_producers: false,
        needs_new_epoch: !params.clean && params.visibility == Visibility::Written,
        leader: params.last_leader,
        next_base: None,
        keep_closed: false,
        side_file_bytes: 0,
        damage: None,
        suspects: std::mem::take(&mut listing.suspects),
        flushed: Offset::ZERO,
        gaps: GapEvidence::new(&listing, &params),
        producers: Replay::new(&mut listing, wall, started, config),
        below: Vec::new(),
        scanned: false,
        remote,
        params,
    };
    let recovered = recovery.run(listing, active_file);
    let recovered = recovered.inspect_err(|error| damage::report_unreadable(recovery.fs, error))?;
    let mut report = recovery.report;
    report.segments = recovered.segments.len();
    report.took = fs.io.now().since(started);
    report.log(dir);
    Ok((recovered, report))
}

struct Recovery<'b, 'a, I: Io> {
    fs: &'b mut BlockingFs<'a, I>,
    dir: &'b Path,
    params: OpenParams,
    report: OpenReport,
    wall: WallMs,
    /// The segments recovered so far, in order.
    segments: VecDeque<SegmentInit>,
    /// The leader epochs of the scanned batches.
    epochs: SeenEpochs,
    /// The stored producer state is a guess from this offset on, and is derived again.
    guessed_from: Option<i64>,
    /// The greatest leader epoch at the ends of the segments that were not scanned.
    epoch_trusted: i32,
    /// Idempotent producers wrote to segments that were not scanned.
    has_producers: bool,
    /// Readers may have seen records that are lost, and whose offsets will be reused. A new leader
    /// epoch lets them detect the truncation.
    needs_new_epoch: bool,
    leader: Option<LastLeader>,
    /// The base offset of the segment after the current one.
    next_base: Option<Offset>,
    /// The last segment is damaged, so appends must go to a new one.
    keep_closed: bool,
    gaps: GapEvidence,
    aborted: aborted::AbortedCheck,
    producers: Replay,
    /// The segments that end at or before the log start offset. They are deleted unchecked.
    below: Vec<LogFiles>,
    /// The total size of the side files.
    side_file_bytes: u64,
    /// The stored damage list, or `None` if it is corrupt.
    damage: Option<Vec<DamageRow>>,
    suspects: Vec<Suspect>,
    /// Invalid bytes below this offset are damage. It is the recovery point, or later if the damage
    /// list proves that more was flushed.
    flushed: Offset,
    scanned: bool,
    remote: SavedRemote,
}

impl<I: Io> Recovery<'_, '_, I> {
    fn run(
        &mut self,
        mut listing: DirListing,
        active_file: ActiveFile,
    ) -> Result<Recovered, OpenError> {
        self.damage = damage::read(self.fs, self.dir)?;
        self.cut_stray_files(&mut listing)?;
        self.below = self.take_below_start(&mut listing);
        self.replace_missing_files(&mut listing)?;
        self.side_file_bytes = listing.side_file_bytes;
        self.report.log_bytes = listing.logs.iter().map(|log| log.len).sum();
        let stored = epochs::read(self.fs, self.dir, self.report.log_bytes)?;
        let point = self.params.recovery_point.unwrap_or(Offset::ZERO);
        let listed = self.damage.as_deref().unwrap_or_default();
        self.flushed = damage::flushed(listed, &listing.logs).map_or(point, |end| end.max(point));
        let known = stored.as_ref().filter(|_| self.damage.is_some());
        let scan_from = match (known, self.params.clean) {
            (None, _) => 0,
            (Some(_), true) => listing.logs.len(),
            (Some(_), false) => listing.logs.partition_point(|log| log.base <= point).max(1) - 1,
        };
        let scan_from = self.end_guesses(&listing.logs)?.map_or(scan_from, |at| at.min(scan_from));
        for at in 0..listing.logs.len() {
            let next = listing.logs.get(at + 1).map(|log| log.base);
            self.next_base = next;
            let continues = match next {
                Some(next) if at < scan_from => self.load_sealed(&listing, at, next)?,
                None if at < scan_from => self.load_active(&listing.logs[at])?,
                _ => self.repair(&listing.logs[at], &listing.logs[at + 1..], self.flushed)?,
            };
            if !continues {
                break;
            }
        }
        self.restart_if_before_start()?;
        self.note_shrunk(point);
        self.remote.check_end(self.dir, self.end())?;
        self.ensure_active_segment()?;
        self.cut_empty_front(&listing.logs)?;
        self.restore_producers()?;
        self.list_replayed_damage();
        self.drop_below_start()?;
        self.finish(stored, active_file)
    }

    /// Corrects the checkpoint's `cache` by the batches. Returns the epochs that those have.
    fn compare_epochs(
        &mut self,
        cache: &mut EpochCache,
        is_stored: bool,
        end: Offset,
    ) -> Result<Vec<EpochStart>, OpenError> {
        let mut all = vec![std::mem::take(&mut self.epochs)];
        if let Some(latest) = cache.latest().filter(|_| is_stored) {
            if self.epoch_trusted > latest.epoch {
                all.push(epochs::find_newer(self.fs, self.dir, &self.segments, latest)?);
            } else if (0..latest.epoch).contains(&self.epoch_trusted.max(all[0].latest())) {
                epochs::extend_older(self.fs, self.dir, &self.segments, cache, end)?;
            }
            // The server stores an epoch before its first batch, and the topic file agrees.
            if self.leader.is_some_and(|leader| leader.epoch == latest.epoch) {
                all.iter_mut().for_each(SeenEpochs::distrust_single);
            }
        }
        let mut starts = Vec::from_iter(all.into_iter().flat_map(SeenEpochs::into_starts));
        starts.sort_unstable_by_key(|start| (start.epoch, start.start_offset));
        Ok(starts)
    }

    /// Returns `None` if the disk is full, which makes the log read-only until the next recovery.
    fn unless_full<T>(&mut self, result: Result<T, OpenError>) -> Result<Option<T>, OpenError> {
        match result {
            Err(error) if error.is_no_space() => {
                self.report.read_only = true;
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    fn end(&self) -> Option<Offset> {
        self.segments.back().map(|segment| segment.end.end)
    }

    /// Takes the segments below the log start offset out of the list. They need not be valid or
    /// contiguous, because a power failure may have undone only some of their deletions.
    fn take_below_start(&mut self, listing: &mut DirListing) -> Vec<LogFiles> {
        let start = self.params.log_start.unwrap_or(Offset::ZERO);
        let ended = listing.logs.iter().skip(1).take_while(|next| next.base <= start).count();
        if let Some(first) = listing.logs.get(ended).filter(|first| first.base <= start) {
            self.producers.note_deleted(first.base, &listing.logs[..ended]);
        }
        listing.logs.drain(..ended).collect()
    }

    fn drop_below_start(&mut self) -> Result<(), OpenError> {
        for log in std::mem::take(&mut self.below) {
            let path = path_of(self.dir, log.base, FileKind::Log);
            tracing::info!(path = %path.display(), "removed: before the log start");
            // Snapshots may still be needed: `drop_stray` decides that.
            for kind in FileKind::ALL.into_iter().filter(|kind| *kind != FileKind::Snapshot) {
                remove_file(self.fs, &path_of(self.dir, log.base, kind))?;
            }
        }
        Ok(())
    }

    /// Loads a sealed segment below the recovery point. It is only scanned if an index is invalid.
    fn load_sealed(
        &mut self,
        listing: &DirListing,
        at: usize,
        next: Offset,
    ) -> Result<bool, OpenError> {
        let log = &listing.logs[at];
        self.close_last()?;
        let (aborted, rows) = (self.aborted.read(self.fs, self.dir, log)?, self.damage_of(log));
        let (params, suspects) = (&self.params, &mut self.suspects);
        let loaded = load::sealed(self.fs, self.dir, log, next, params, &rows, suspects);
        let path = path_of(self.dir, log.base, FileKind::OffsetIndex);
        match (loaded.map_err(OpenError::io("reading", &path))?, aborted) {
            (Ok((mut segment, check)), Some(aborted)) => {
                segment.note_aborted(&aborted);
                if let Some(damage) = self.recheck_damage(log, next)? {
                    segment.damage = damage;
                    self.note_checked(check);
                    self.push(segment);
                    return Ok(true);
                }
            }
            (Ok(_), None) => {}
            (Err(why), _)
                if why.is_only_sparse()
                    || (listing.was_compacting && matches!(why, ScanReason::Missing)) =>
            {
                tracing::info!(path = %path.display(), %why, "indexes rebuilt");
            }
            (Err(why), _) => tracing::warn!(path = %path.display(), %why, "indexes rebuilt"),
        }
        self.report.rebuilt += 1;
        self.repair(log, &[], self.flushed.max(next)).map(|_| true)
    }

    fn note_checked(&mut self, check: IndexCheck) {
        self.epoch_trusted = self.epoch_trusted.max(check.epoch);
        self.has_producers |= check.has_producer;
    }

    fn damage_of(&self, log: &LogFiles) -> Vec<DamageRow> {
        damage::rows_of(self.damage.as_deref().unwrap_or_default(), log.base).to_vec()
    }

    /// Loads the last segment after a clean shutdown, or scans it if it looks wrong.
    fn load_active(&mut self, log: &LogFiles) -> Result<bool, OpenError> {
        let aborted = self.aborted.read(self.fs, self.dir, log)?;
        let path = path_of(self.dir, log.base, FileKind::Log);
        self.close_last()?;
        let file = self.open_log(&path)?;
        let mut cursor = FileCursor::tolerant(file, log.len, UnreadableBlocks::default());
        let rows = self.damage_of(log);
        let loaded = load::active(self.fs, self.dir, log, &mut cursor, &rows, &self.params);
        let loaded = loaded.map_err(OpenError::io("reading", &path))?;
        // The scan finds out what the lost records mean for transactions.
        let loaded = loaded
            .and_then(|it| if it.end.end < self.flushed { Err(ScanReason::Tail) } else { Ok(it) });
        let is_only_sparse =
            aborted.is_some() && loaded.as_ref().is_err_and(ScanReason::is_only_sparse);
        let damage = match &loaded {
            Ok(active) if aborted.is_some() => Some(self.recheck_damage(log, active.end.end)?),
            _ => None,
        };
        let is_expected = is_only_sparse || damage == Some(None);
        let (Ok(active), Some(aborted), Some(Some(damage))) = (loaded, aborted, damage) else {
            self.fs.close(file).map_err(OpenError::io("closing", &path))?;
            if !is_expected {
                tracing::error!(path = %path.display(), "invalid after a clean shutdown: scanning");
                // With a recovery point, `note_shrunk` finds out whether records are lost.
                self.needs_new_epoch |= self.params.recovery_point.is_none();
            }
            return self.repair(log, &[], self.flushed);
        };
        self.report.scanned_bytes += cursor.covered();
        let mut segment = SegmentInit::sealed(log.base, active.end, active.index, self.wall);
        segment.first_timestamp = active.first_timestamp;
        segment.index_stored = true;
        segment.keep_aborted(&aborted);
        segment.is_max_timestamp_verified = active.check.is_max_timestamp_verified;
        self.note_checked(active.check);
        segment.file = Some(file);
        segment.damage = damage;
        self.push(segment);
        Ok(true)
    }

    /// Closes the file of the last segment so far. A log may have more segments than the process
    /// has descriptors.
    fn close_last(&mut self) -> Result<(), OpenError> {
        let Some(last) = self.segments.back_mut() else { return Ok(()) };
        if let Some(file) = last.file.take() {
            let path = path_of(self.dir, last.base, FileKind::Log);
            self.fs.close(file).map_err(OpenError::io("closing", path))?;
        }
        Ok(())
    }

    /// Drops the active segment from the page cache, where readers would find stale bytes after
    /// `O_DIRECT` writes, and closes it. The log reopens it with `O_DIRECT`.
    fn drop_active_from_cache(&mut self) -> Result<(), OpenError> {
        let Some(last) = self.segments.back() else { return Ok(()) };
        if let Some(file) = last.file {
            let path = path_of(self.dir, last.base, FileKind::Log);
            self.fs.drop_cache(file).map_err(OpenError::io("dropping the cache of", path))?;
        }
        self.close_last()
    }

    fn open_log(&mut self, path: &Path) -> Result<FileId, OpenError> {
        let how = OpenHow { write: true, ..OpenHow::default() };
        self.fs.open(path, how).map_err(OpenError::io("opening", path))
    }

    /// Scans a segment, cuts its torn tail and syncs it. Returns false if the log ends here.
    fn repair(
        &mut self,
        log: &LogFiles,
        later: &[LogFiles],
        flushed: Offset,
    ) -> Result<bool, OpenError> {
        if let Some(fault) = self.check_contiguous(log, flushed)? {
            self.cut_segments(later, Fault::Behind)?;
            self.cut_segments(std::slice::from_ref(log), fault)?;
            return Ok(false);
        }
        self.scanned = true;
        self.producers.replay_to(self.fs, self.dir, &self.segments, log.base)?;
        self.producers.ensure_base_snapshot(self.fs, self.dir, log.base)?;
        let path = path_of(self.dir, log.base, FileKind::Log);
        self.close_last()?;
        let file = self.open_log(&path)?;
        let order = OffsetBounds { base: log.base, next_base: self.next_base, flushed };
        let (cursor, mut scanned) = self.scan(log, file, &path, order)?;
        // A torn tail in a sealed segment loses only that tail, and not the later segments.
        let ends_log = scanned.torn.is_some() && !order.is_sealed();
        if ends_log {
            self.cut_segments(later, Fault::Behind)?;
        }
        if scanned.has_unused_space && !self.report.read_only {
            self.report.ready_bytes += cursor.len - scanned.end.pos;
            let cut = self.fs.truncate(file, scanned.end.pos);
            cut.map_err(OpenError::io("truncating", &path))?;
        }
        if let Some(fault) = scanned.torn {
            self.cut_tail(log.base, &cursor, scanned.end, fault)?;
        }
        // Blocks that read as zeros may complete a valid batch, which fetches must then read too.
        self.fs.rewrite_lost(file, scanned.end.pos).map_err(OpenError::io("writing", &path))?;
        // Makes the truncation durable, and any scanned bytes that were only in the page cache.
        self.fs.fdatasync(file).map_err(OpenError::io("flushing", &path))?;
        self.restore_transactions(log, &mut scanned, ends_log)?;
        self.push_scanned(log, file, &path, scanned);
        Ok(!ends_log)
    }

    /// Returns the reason why a segment cannot follow the previous one, if any. A gap after all
    /// that was flushed or sealed means that the previous segment lost its tail.
    fn check_contiguous(
        &mut self,
        log: &LogFiles,
        flushed: Offset,
    ) -> Result<Option<Fault>, OpenError> {
        let Some(end) = self.end() else { return Ok(None) };
        if log.base < end {
            return Ok(Some(Fault::OffsetBack { expected: end, found: log.base.get() }));
        }
        let is_lost_tail = log.base > end.max(flushed)
            && !self.gaps.allows_gap_before(self.fs, self.dir, log.base)?;
        Ok(is_lost_tail.then_some(Fault::Gap { end }))
    }

    fn scan(
        &mut self,
        log: &LogFiles,
        file: FileId,
        path: &Path,
        order: OffsetBounds,
    ) -> Result<(FileCursor, ScanResult), OpenError> {
        // After a failed `fdatasync`, the page cache may hold bytes that the disk lacks, so the
        // scan must bypass it. `POSIX_FADV_DONTNEED` only drops clean pages, hence the sync first.
        self.fs.fdatasync(file).map_err(OpenError::io("flushing", path))?;
        self.fs.drop_cache(file).map_err(OpenError::io("dropping the cache of", path))?;
        let mut cursor = FileCursor::tolerant(file, log.len, UnreadableBlocks::default());
        let known = ScanInput { order, damage: self.damage_of(log), dir: self.dir.into() };
        let scanned =
            scan(self.fs, &mut cursor, &known, &self.params, &mut self.producers, &mut self.epochs);
        if let Some(pos) = cursor.first_unreadable(0..log.len) {
            tracing::error!(path = %path.display(), pos, "the drive cannot read this block");
        }
        let scanned = scanned?;
        self.report.scanned_bytes += cursor.covered();
        let last = scanned.end.end.get() - 1;
        if last > log.base.get() && index::relative_offset(log.base.get(), last).is_none() {
            let path = path.display();
            tracing::warn!(%path, last, "offsets beyond the index's range: served unindexed");
        }
        Ok((cursor, scanned))
    }

    fn push_scanned(&mut self, log: &LogFiles, file: FileId, path: &Path, scanned: ScanResult) {
        let mut segment = SegmentInit::sealed(log.base, scanned.end, scanned.index, self.wall);
        segment.keep_aborted(&scanned.aborted);
        segment.first_timestamp = scanned.first_timestamp;
        segment.file = Some(file);
        // The rebuilt indexes are in memory only. Sealing the segment writes them.
        segment.phase = Phase::Rolled;
        self.producers.skip_to(scanned.end.end);
        segment.snapshot = Some(self.producers.state.snapshot());
        for (damage, fault) in scanned.damage {
            segment.damage.push(damage);
            self.report.damage.push(DamagedFile { path: path.to_path_buf(), damage, fault });
        }
        self.push(segment);
        self.keep_closed = scanned.keep_closed;
    }

    fn push(&mut self, segment: SegmentInit) {
        self.keep_closed = false;
        self.segments.push_back(segment);
    }

    /// Makes the last segment the active one, or creates a new one if it is damaged or closed.
    fn ensure_active_segment(&mut self) -> Result<(), OpenError> {
        if !self.keep_closed
            && let Some(last) = self.segments.back_mut()
            && last.file.is_some()
        {
            last.phase = Phase::Active;
            last.snapshot = None;
            return Ok(());
        }
        let start = self.params.log_start.unwrap_or(Offset::ZERO).max(self.remote.end());
        // An empty last segment is reopened. Otherwise the new one starts after it, with a greater
        // base offset even if all its records are damaged: two segments cannot share a name.
        let reused = self.segments.pop_back_if(|last| !self.keep_closed && last.end.pos == 0);
        let after = |last: &SegmentInit| last.end.end.max(last.base.next());
        let base = match &reused {
            Some(empty) => empty.base,
            None => self.segments.back().map_or(start, after),
        };
        self.close_last()?;
        let path = path_of(self.dir, base, FileKind::Log);
        let exclusive = reused.is_none();
        let how = OpenHow { write: true, create: true, exclusive, ..OpenHow::default() };
        let mut segment = SegmentInit::empty(base, &self.params.config, self.wall);
        if !self.report.read_only {
            let created = self.fs.open(&path, how).map_err(OpenError::io("creating", path));
            segment.file = self.unless_full(created)?;
            segment.is_file_missing = segment.file.is_none();
        }
        self.push(segment);
        Ok(())
    }

    /// Replays the producer state to the log's end, and writes the snapshots that Kafka would.
    fn restore_producers(&mut self) -> Result<(), OpenError> {
        let end = self.end().unwrap_or(Offset::ZERO);
        let (fs, dir) = (&mut *self.fs, self.dir);
        let keeps_none = !self.producers.has_snapshots() && !self.has_producers;
        if !self.scanned && self.params.clean && keeps_none {
            // After a clean shutdown without snapshots, there is no producer state to replay.
            self.producers.skip_to(end);
            for segment in self.segments.range(self.segments.len().saturating_sub(2)..) {
                self.producers.write(fs, dir, segment.base)?;
            }
        }
        self.producers.replay_to(fs, dir, &self.segments, end)?;
        self.producers.drop_stray(fs, dir, &self.segments, end)?;
        if !self.report.read_only {
            self.producers.write(fs, dir, end)?;
        }
        Ok(())
    }

    /// Writes the leader epochs and the damage list, and syncs the directory. After that, the
    /// recovered log is durable.
    fn finish(
        &mut self,
        stored: Option<EpochCache>,
        active_file: ActiveFile,
    ) -> Result<Recovered, OpenError> {
        let first = self.segments.front().map_or(Offset::ZERO, |segment| segment.base);
        let end = self.end().unwrap_or(first);
        let first = self.remote.first_base(self.params.log_start, first);
        let log_start = self.params.log_start.unwrap_or(first).clamp(first, end);
        let mut before = self.remote.with_older_epochs(stored.as_ref());
        let seen = self.compare_epochs(&mut before, stored.is_some(), end)?;
        let before = epochs::restore_front(self.fs, self.dir, &self.segments, before, log_start)?;
        let latest = before.latest().map(|latest| latest.epoch);
        let (cache, epoch) =
            epochs::reconcile(before, &seen, log_start..end, self.needs_new_epoch, self.leader);
        if !self.report.read_only && stored.as_ref() != Some(&cache) {
            let written = epochs::write(self.fs, self.dir, &cache);
            self.unless_full(written)?;
        }
        if !self.report.read_only {
            self.note_repaired_segments()?;
            let found = self.segments.iter().map(|segment| (segment.base, &segment.damage[..]));
            let written = damage::write(self.fs, self.dir, self.damage.as_deref(), found);
            if self.unless_full(written)?.is_some() {
                let mut reports = self.suspects.iter().map(|one| self.dir.join(one.file_name()));
                reports.try_for_each(|path| remove_file(self.fs, &path))?;
            }
        }
        if self.needs_new_epoch && latest.is_some_and(|latest| epoch > latest) {
            self.report.epoch_rose = Some(epoch);
        }
        self.fs.sync_dir(self.dir).map_err(OpenError::io("syncing", self.dir))?;
        self.keep_guesses(log_start)?;
        if self.params.config.direct {
            self.drop_active_from_cache()?;
        } else if active_file == ActiveFile::IsClosed {
            self.close_last()?;
        }
        Ok(Recovered {
            dir: self.dir.to_path_buf(),
            config: self.params.config.clone(),
            segments: Segments::new(std::mem::take(&mut self.segments)),
            log_start,
            recovery_point: self.params.recovery_point,
            leader_epoch: epoch,
            epochs: cache,
            manifest: self.remote.take(),
            read_only: self.report.read_only,
            snapshot: self.producers.newest(),
            checksums_crc: self.aborted.checksums_crc(),
            producers: std::mem::take(&mut self.producers.state),
        })
    }
}
