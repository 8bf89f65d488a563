//! The steps of recovery that deal with damaged and missing records: they compare the files with
//! what should exist, and see to it that nothing derived across damage outlives it.

use super::Recovery;
use crate::format::cut_name::CutReason;
use crate::format::name::FileKind;
use crate::io::Io;
use crate::log::damage::{Damage, SegmentDamage};
use crate::log::recovery::listing::{DirListing, LogFiles};
use crate::log::recovery::missing::{self, SegmentEnd};
use crate::log::recovery::scan::ScanResult;
use crate::log::recovery::{
    DamagedFile, Fault, OpenError, aborted, damage, path_of, remote, remove_file,
};
use crate::types::Offset;

impl<I: Io> Recovery<'_, '_, I> {
    /// Gives each missing segment an empty file, and removes the other files without a `.log`.
    pub(super) fn replace_missing_files(
        &mut self,
        listing: &mut DirListing,
    ) -> Result<(), OpenError> {
        let rows = self.damage.as_deref().unwrap_or_default();
        let mut traces = missing::traces(self.fs, self.dir, listing, rows)?;
        // The cleaner of a broker or an older version does not say how far it has come.
        if !self.params.config.compacted {
            let is_absent =
                |base: &Offset| listing.logs.binary_search_by_key(base, |it| it.base).is_err();
            traces.extend(self.aborted.bases().filter(is_absent));
        }
        let log_start = self.params.log_start.unwrap_or_default();
        let (start, first) =
            (log_start.max(self.remote.end()), listing.logs.first().map(|it| it.base));
        // Eviction takes only the oldest segments.
        traces.retain(|base| *base >= first.map_or(start, |first| first.clamp(log_start, start)));
        // After a crash, traces before the first segment may be left by retention. Otherwise the
        // log starts later, unless the bucket has older records.
        let front = (self.params.clean && start > log_start).then_some(start);
        missing::add_empty_files(self.fs, self.dir, listing, rows, &traces, front)?;
        let is_indexed = |base: &&Offset| listing.orphans.iter().any(|(other, _)| other == *base);
        if let Some(first) = listing.logs.first().filter(|_| self.params.clean) {
            let oldest = traces.range(..first.base).find(is_indexed);
            self.report.lost_front = oldest.map(|oldest| *oldest..first.base);
        }
        let mut orphans =
            listing.orphans.iter().map(|(base, kind)| path_of(self.dir, *base, *kind));
        orphans.try_for_each(|path| remove_file(self.fs, &path))
    }

    fn inspect(&mut self, log: &LogFiles, end: Offset) -> Result<Vec<Damage>, OpenError> {
        let rows = self.damage_of(log);
        let found = damage::recheck(self.fs, self.dir, log, end, &rows, &self.suspects);
        found.map_err(OpenError::io("reading", path_of(self.dir, log.base, FileKind::Log)))
    }

    /// Inspects the listed and the suspect bytes of a segment that ends at `end`. Returns `None` if
    /// the file has changed since: its indexes may be of the damaged one, so it needs a scan.
    pub(super) fn recheck_damage(
        &mut self,
        log: &LogFiles,
        end: Offset,
    ) -> Result<Option<Vec<Damage>>, OpenError> {
        let found = self.inspect(log, end)?;
        if !self
            .damage_of(log)
            .iter()
            .all(|row| row.end_pos <= log.len && damage::is_found(row, &found))
        {
            return Ok(None);
        }
        found.iter().for_each(|damage| self.report_damage(log.base, *damage));
        Ok(Some(found))
    }

    fn report_damage(&mut self, base: Offset, damage: Damage) {
        let (path, fault) =
            (path_of(self.dir, base, FileKind::Log), Fault::Recorded(damage.reason));
        self.report.damage.push(DamagedFile { path, damage, fault });
    }

    /// Discards the guesses whose damage is gone. Returns the first segment that needs a scan then.
    pub(super) fn end_guesses(&mut self, logs: &[LogFiles]) -> Result<Option<usize>, OpenError> {
        for guess in self.producers.guesses.current().to_vec() {
            let above = logs.partition_point(|log| log.base.get() < guess.until);
            let Some(at) = above.checked_sub(1) else { continue };
            let (log, until) = (&logs[at], Offset::new(guess.until).unwrap_or_default());
            let found = self
                .inspect(log, logs.get(above).map_or(until.max(self.flushed), |next| next.base))?;
            let rows = self.damage_of(log);
            let is_unchanged = rows.iter().all(|row| damage::is_found(row, &found));
            if !is_unchanged || !found.iter().any(|damage| damage.next == until) {
                let dir = self.dir.display();
                tracing::info!(%dir, from = %log.base, "deriving the producer state again");
                self.guessed_from = Some(log.base.get());
                self.producers.discard_from(self.fs, self.dir, guess.until)?;
                return Ok(Some(at));
            }
        }
        Ok(None)
    }

    /// Completes the scan of a segment by its missing records, and writes its `.txnindex`.
    pub(super) fn restore_transactions(
        &mut self,
        log: &LogFiles,
        scanned: &mut ScanResult,
        ends_log: bool,
    ) -> Result<(), OpenError> {
        self.producers.bridge(self.fs, self.dir, scanned.end.end)?;
        let (end, max_timestamp) = (scanned.end.end, scanned.max_timestamp);
        let next_base = self.next_base.filter(|_| !ends_log);
        let missing_to = match next_base {
            Some(next_base) => {
                let was_longer = !self.params.config.compacted && self.aborted.was_longer(log);
                let last = SegmentEnd { end, max_timestamp, next_base, was_longer };
                let rows = self.damage_of(log);
                missing::tail(self.fs, self.dir, log, &rows, last)
            }
            // A shortened log uses its offsets again, unless they may have had a marker.
            None => Some(self.flushed).filter(|flushed| {
                end < *flushed && self.producers.state.open_transactions().next().is_some()
            }),
        };
        if let Some(next) = missing_to {
            scanned.skip(scanned.end.pos, next, Fault::Missing);
            self.producers.cross_damage(&scanned.damage.last().expect("it was just added").0, None);
            self.producers.bridge(self.fs, self.dir, next)?;
        }
        let is_guessed = self.guessed_from.is_some_and(|from| from <= log.base.get());
        let is_whole = self.aborted.combine(self.fs, self.dir, log, scanned, is_guessed)?;
        // Whole segments may be missing at the end of a log, and their aborts with them.
        self.producers.end_segment(is_whole && (next_base.is_some() || missing_to.is_none()));
        let stored = self.producers.guesses.store(self.fs, self.dir);
        if self.unless_full(stored)?.is_some() && !self.report.read_only {
            let written = aborted::write(self.fs, self.dir, log.base, &scanned.aborted);
            self.unless_full(written)?;
        }
        match next_base.filter(|_| scanned.damage.is_empty() && scanned.torn.is_none()) {
            Some(next) => self.producers.end_compacted_transactions(self.fs, self.dir, next),
            None => Ok(()),
        }
    }

    /// Detects a log that ends before its recovery point. A new epoch tells readers of the loss,
    /// even after a clean shutdown.
    pub(super) fn note_shrunk(&mut self, point: Offset) {
        let start = self.params.log_start.unwrap_or_default().max(self.remote.end());
        let end = self.end().unwrap_or(start);
        if end < point {
            self.report.shrunk = Some((end, point));
            self.needs_new_epoch = true;
        }
    }

    /// Lists the damage that the replay of the producer state has met in segments without a scan.
    pub(super) fn list_replayed_damage(&mut self) {
        for (base, damage) in std::mem::take(&mut self.producers.found_damage) {
            let Ok(at) = self.segments.binary_search_by_key(&base, |segment| segment.base) else {
                continue;
            };
            let mut known = SegmentDamage::new(std::mem::take(&mut self.segments[at].damage));
            if known.insert(damage) {
                self.report_damage(base, damage);
            }
            self.segments[at].damage = known.ranges().to_vec();
        }
    }

    /// Has the segments uploaded again whose listed damage is gone. Their copies may have it too.
    pub(super) fn note_repaired_segments(&mut self) -> Result<(), OpenError> {
        let mut bases = Vec::new();
        for segment in &self.segments {
            let rows = damage::rows_of(self.damage.as_deref().unwrap_or_default(), segment.base);
            for row in rows.iter().filter(|row| !damage::is_found(row, &segment.damage)) {
                let dir = self.dir.display();
                tracing::info!(%dir, base = row.base, pos = row.pos, "damage is repaired");
                bases.extend((row.reason != CutReason::Unreadable).then_some(segment.base));
            }
        }
        bases.dedup();
        let noted = remote::note_rewritten(self.fs, self.dir, &bases);
        self.unless_full(noted).map(drop)
    }

    /// Ends the guesses that nothing depends on any more. The others hold committed readers back.
    pub(super) fn keep_guesses(&mut self, log_start: Offset) -> Result<(), OpenError> {
        let stored = self.producers.guesses.store(self.fs, self.dir);
        if self.unless_full(stored)?.is_some() && !self.report.read_only {
            self.producers.guesses.remove_ended(self.fs, self.dir, log_start)?;
        }
        if let Some(offsets) = self.producers.guesses.undecided() {
            self.report.undecided = Some(offsets.start);
            self.producers.state.transactions_mut().hold_back(offsets);
        }
        Ok(())
    }
}
