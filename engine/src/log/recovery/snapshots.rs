//! Restores the producer state: loads the newest valid snapshot, and replays the batches after it.
//!
//! Snapshots can always be rebuilt from the log, so a full disk is not an error here.

use std::collections::VecDeque;
use std::ops::Range;
use std::path::Path;

use super::cursor::FileCursor;
use super::inspect::{DamageScan, ScanItem};
use super::listing::{DirListing, LogFiles};
use super::order::OffsetBounds;
use super::provisional::Guesses;
use super::read_derived;
use super::{MARKER_BYTES_MAX, OpenError, STATE_BYTES_MAX, path_of, remove_file, with_file};
use crate::clock::RESTART_MS;
use crate::format::batch::{BatchHeader, RECORDS};
use crate::format::damage::Provisional;
use crate::format::marker::Marker;
use crate::format::name::FileKind;
use crate::format::remote::EARLIER_BATCHES_FILE;
use crate::format::snapshot;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::producers::Producers;
use crate::log::producers::transactions::last_plain_offset;
use crate::log::segments::segment::SegmentInit;
use crate::log::{Damage, LogConfig};
use crate::types::{Micros, Offset, WallMs};

#[derive(Debug)]
pub(super) struct Replay {
    pub state: Producers,
    /// The state includes everything before this offset.
    end: i64,
    /// The offsets of the snapshots on disk, in order.
    snapshots: Vec<i64>,
    /// The base offsets of the last two segments, where a replay writes snapshots, as in Kafka.
    bases: [i64; 2],
    /// The base offset and modification time of each segment, in order.
    written: Vec<(i64, WallMs)>,
    /// The offset of the last snapshot that was loaded, or 0.
    loaded: i64,
    /// The base offset of the first segment that stays, if all records before it are deleted.
    deleted_to: Offset,
    /// The base offset and size of each segment before that one whose file is still there.
    deleted: Vec<(Offset, u64)>,
    /// The time against which the snapshots' producers expire.
    wall: WallMs,
    now: Micros,
    expiration_ms: i64,
    /// The directory may come from a takeover, and its segments may be evicted.
    has_store: bool,
    pub guesses: Guesses,
    /// The damage that the state has crossed since the last snapshot, and before that.
    crossed: Vec<Provisional>,
    bridged: Vec<Provisional>,
    /// The damage in segments that were replayed, each range with its segment's base offset.
    pub found_damage: Vec<(Offset, Damage)>,
}

impl Replay {
    pub fn new(listing: &mut DirListing, wall: WallMs, now: Micros, config: &LogConfig) -> Replay {
        let mut snapshots = std::mem::take(&mut listing.snapshots);
        snapshots.sort_unstable();
        let mut bases = [0; 2];
        for (mark, log) in bases.iter_mut().zip(listing.logs.iter().rev()) {
            *mark = log.base.get();
        }
        let written = listing.logs.iter().map(|log| (log.base.get(), log.modified_ms)).collect();
        // The clock takes the beginning of a jump for a downtime. Producers may have been retrying.
        let trusted = config.clock.trusted(now, wall);
        Replay {
            state: Producers::new(),
            end: 0,
            snapshots,
            bases,
            written,
            loaded: 0,
            deleted_to: Offset::ZERO,
            deleted: Vec::new(),
            wall: if trusted < wall { trusted.saturating_sub(RESTART_MS) } else { wall },
            now,
            expiration_ms: config.producer_expiration_ms,
            has_store: config.tiering.has_store,
            guesses: Guesses::new(std::mem::take(&mut listing.guesses)),
            crossed: Vec::new(),
            bridged: Vec::new(),
            found_damage: Vec::new(),
        }
    }

    /// Notes that the log's records before `offset` are deleted, and the segments that are left of
    /// them.
    pub fn note_deleted(&mut self, offset: Offset, segments: &[LogFiles]) {
        self.deleted_to = offset;
        self.deleted = segments.iter().map(|log| (log.base, log.len)).collect();
    }

    pub fn has_snapshots(&self) -> bool {
        !self.snapshots.is_empty()
    }

    /// The offset of the newest snapshot, or 0, where there never is one.
    pub fn newest(&self) -> Offset {
        self.snapshots.last().and_then(|at| Offset::new(*at)).unwrap_or_default()
    }

    /// Clears the state for a log that restarts at `start`.
    pub fn start_over(&mut self, start: Offset) {
        self.state = Producers::new();
        self.end = start.get();
    }

    /// Advances the state to `to`, where `segments` end: loads the newest snapshot up to there, and
    /// replays the rest.
    pub fn replay_to<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        segments: &VecDeque<SegmentInit>,
        to: Offset,
    ) -> Result<(), OpenError> {
        if self.end < to.get() {
            self.advance(fs, dir, segments, to)?;
        }
        // A snapshot does not tell where the records end that are outside of transactions.
        let checked = segments.iter().rev().find_map(|segment| segment.index.last_plain());
        self.state.transactions_mut().note_plain(checked);
        Ok(())
    }

    fn advance<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        segments: &VecDeque<SegmentInit>,
        to: Offset,
    ) -> Result<(), OpenError> {
        self.load(fs, dir, to)?;
        if self.end < self.deleted_to.get() {
            self.replay_deleted(fs, dir)?;
        }
        if self.end == 0 {
            // The first segments may be evicted, or deleted since the last checkpoint.
            self.skip_missing(segments.front().map_or(to, |first| first.base));
        }
        for segment in segments {
            if self.end >= segment.end.end.get() {
                continue;
            }
            self.ensure_base_snapshot(fs, dir, segment.base)?;
            let (_, damage) =
                self.replay(fs, dir, segment.base..segment.end.end, segment.end.pos)?;
            self.found_damage.extend(damage.into_iter().map(|damage| (segment.base, damage)));
            if let Some(missing) = segment.damage.last().filter(|it| it.pos == it.end_pos) {
                self.cross_damage(missing, None);
            }
            self.end_segment(false);
            self.skip_to(segment.end.end);
            if self.bases.contains(&self.end) {
                self.write(fs, dir, segment.end.end)?;
            }
        }
        self.skip_to(to);
        Ok(())
    }

    /// Replays the segments below the log start offset. That offset can pass a segment before it is
    /// sealed, and so before a snapshot has its producers' sequences.
    fn replay_deleted<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
    ) -> Result<(), OpenError> {
        let deleted = std::mem::take(&mut self.deleted);
        for (at, &(base, len)) in deleted.iter().enumerate() {
            let next = deleted.get(at + 1).map_or(self.deleted_to, |(next, _)| *next);
            if self.end < next.get() {
                self.skip_missing(base);
                match self.replay(fs, dir, base..next, len) {
                    Ok((end, _)) => self.skip_to(end.min(next)),
                    // Deleted records must not keep the partition offline.
                    Err(error @ OpenError::Io { errno: Errno::EIO, .. }) => {
                        tracing::warn!("{error}; its records are deleted, so it is skipped");
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        self.skip_missing(self.deleted_to);
        // A transaction's marker may be damaged. One that continues is opened again by its next
        // batch.
        self.state.end_transactions_except(&[]);
        self.crossed.clear();
        // These segments are removed now, and the next recovery may scan from where they end.
        if deleted.is_empty() { Ok(()) } else { self.store(fs, dir, self.deleted_to) }
    }

    /// Forgets all producers if batches before `to` are missing. An unknown producer may continue
    /// with any sequence, but one with an outdated sequence would be refused for ever.
    fn skip_missing(&mut self, to: Offset) {
        if self.end < to.get() {
            self.state.forget_all();
            self.end = to.get();
        }
    }

    /// Notes that the state includes everything before `to`.
    pub fn skip_to(&mut self, to: Offset) {
        self.end = self.end.max(to.get());
    }

    /// Continues behind damage, which begins with `header` now. The transactions whose marker it
    /// may hide end there, so that none of them gets the outcome of its producer's next one.
    pub fn cross_damage(&mut self, damage: &Damage, header: Option<&BatchHeader>) {
        let until = damage.next.get();
        if until <= self.end.max(damage.first.get()) {
            return;
        }
        let oldest = self.state.transactions().open().next().map(|txn| txn.first_offset);
        let undecided = oldest.filter(|_| damage.may_hide_marker(header));
        if undecided.is_some() {
            self.state.end_transactions_except(&[]);
        }
        self.crossed.push(Provisional { until, undecided: undecided.unwrap_or(until) });
        self.end = until - 1;
    }

    /// Replaces a state that has missed batches by a snapshot up to `at`, if there is one.
    pub fn bridge<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        at: Offset,
    ) -> Result<(), OpenError> {
        if !self.crossed.is_empty() || self.state.lacks_batches() {
            let before = self.loaded;
            self.load(fs, dir, at)?;
            if self.loaded != before {
                self.bridged.append(&mut self.crossed);
            }
        }
        Ok(())
    }

    /// Turns a segment's damage into guesses, unless a snapshot has bridged it and the stored
    /// `.txnindex` `has_all_aborts` up to there.
    pub fn end_segment(&mut self, has_all_aborts: bool) {
        let bridged = self.bridged.drain(..).filter(|_| !has_all_aborts);
        let mut all = Vec::from_iter(bridged.chain(self.crossed.drain(..)));
        // One guess a segment is enough, because a remedy replaces the whole file.
        let undecided =
            all.iter().filter(|it| it.undecided < it.until).map(|it| it.undecided).min();
        let last = all
            .pop()
            .map(|last| Provisional { undecided: undecided.unwrap_or(last.until), ..last });
        self.guesses.add(last);
    }

    /// Removes all that was guessed from the offset `from` on.
    pub fn discard_from<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        from: i64,
    ) -> Result<(), OpenError> {
        self.guesses.retain(|guess| guess.until < from);
        let kept = self.snapshots.partition_point(|at| *at < from);
        (kept..self.snapshots.len()).rev().try_for_each(|at| self.remove(fs, dir, at))?;
        fs.sync_dir(dir).map_err(OpenError::io("syncing", dir))
    }

    /// Corrects the state after the scan of a segment that ends at `at`. An older snapshot may name
    /// a transaction whose marker compaction has removed since, and which would never end.
    pub fn end_compacted_transactions<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        at: Offset,
    ) -> Result<(), OpenError> {
        if self.state.open_transactions().next().is_none() {
            return Ok(());
        }
        let path = path_of(dir, at, FileKind::Snapshot);
        let bytes = read_derived(fs, &path)?;
        if let Some(Ok(entries)) = bytes.map(|bytes| snapshot::parse(&bytes)) {
            self.state.end_transactions_except(&entries);
        }
        Ok(())
    }

    /// Loads the newest valid snapshot up to `to`, if it is ahead of the state. Corrupt snapshots
    /// are removed, as in Kafka.
    fn load<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        to: Offset,
    ) -> Result<(), OpenError> {
        let candidates = self.snapshots.partition_point(|at| *at <= to.get());
        for at in (0..candidates).rev() {
            let from = self.snapshots[at];
            if from <= self.end {
                break;
            }
            let base = Offset::new(from).unwrap_or_default();
            let path = path_of(dir, base, FileKind::Snapshot);
            let bytes = read_derived(fs, &path)?;
            match snapshot::parse_all(&bytes.unwrap_or_default()) {
                Ok(all) => {
                    let entries = snapshot::without_earlier(&all);
                    let written_ms = |offset| written_ms(&self.written, offset, self.has_store);
                    let (wall, now, expiration_ms) = (self.wall, self.now, self.expiration_ms);
                    self.state =
                        Producers::from_snapshot(&entries, written_ms, wall, now, expiration_ms);
                    self.state.extend_windows(&all);
                    self.state.note_snapshot_end(from);
                    (self.end, self.loaded) = (from, from);
                    self.load_earlier_batches(fs, dir);
                    return Ok(());
                }
                Err(error) => {
                    let path = path.display();
                    tracing::warn!(%path, %error, "corrupt snapshot removed: replaying the log");
                    self.remove(fs, dir, at)?;
                }
            }
        }
        Ok(())
    }

    /// A restore of 0.5.0 wrote this file. Without it, only the offsets in the acks of some retries
    /// are missing.
    fn load_earlier_batches<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, dir: &Path) {
        if self.has_store
            && self.state.len() > 0
            && let Ok(Some(bytes)) = fs.read_file(&dir.join(EARLIER_BATCHES_FILE), STATE_BYTES_MAX)
        {
            self.state.extend_windows(&snapshot::parse_all(&bytes).unwrap_or_default());
        }
    }

    fn remove<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        at: usize,
    ) -> Result<(), OpenError> {
        let base = Offset::new(self.snapshots.remove(at)).unwrap_or_default();
        remove_file(fs, &path_of(dir, base, FileKind::Snapshot))
    }

    /// Replays a segment that needs no scan. Returns the offset after its last batch, and its
    /// damage.
    fn replay<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        offsets: Range<Offset>,
        len: u64,
    ) -> Result<(Offset, Vec<Damage>), OpenError> {
        let (base, end) = (offsets.start, offsets.end);
        let path = path_of(dir, base, FileKind::Log);
        let replayed = with_file(fs, &path, |fs, file| {
            let order = OffsetBounds { base, next_base: Some(end), flushed: end };
            let mut scan = DamageScan::new(dir, FileCursor::new(file, len), order);
            let (mut last_end, mut found) = (base, Vec::new());
            // Preallocated zeros may follow the last batch.
            while scan.at.end != end
                && let Some(item) = scan.next(fs)?
            {
                match item {
                    ScanItem::Batch { pos, header } => {
                        self.take(fs, &mut scan.cursor, pos, &header)?;
                        last_end = scan.at.end;
                    }
                    ScanItem::Damage(damage) => {
                        self.cross_damage(&damage, scan.cursor.claimed(fs, damage.pos)?.as_ref());
                        found.push(damage);
                    }
                }
            }
            Ok((last_end, found))
        });
        replayed.map_err(OpenError::io("reading", &path))
    }

    /// Applies the valid batch at `pos`.
    pub fn take<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
        header: &BatchHeader,
    ) -> Result<(), Errno> {
        self.state.transactions_mut().note_plain(last_plain_offset(header));
        if header.base_offset < self.end || !header.has_producer() {
            return Ok(());
        }
        let len = header.total_len();
        if !header.is_control() || len > MARKER_BYTES_MAX {
            if header.is_transactional() && !header.is_control() {
                self.state.transactions_mut().note_batch(header.producer_id, header.last_offset());
            }
            self.state.replay(header, &[], self.now);
            return Ok(());
        }
        let bytes = cursor.bytes(fs, pos, len)?;
        let payload = bytes.get(RECORDS..len).unwrap_or_default();
        if Marker::decode(header, payload).is_some_and(|(marker, _)| marker.commit) {
            let txn = self.state.transaction_of(header.producer_id);
            self.state.transactions_mut().note_commit(txn);
        }
        self.state.replay(header, payload, self.now);
        Ok(())
    }

    /// Removes the snapshots that are after `end` or not at a segment's base offset. The newest one
    /// stays if it is in the last segment, where a clean shutdown writes one. Unlike in Kafka, that
    /// of the first segment stays too: a scan of that segment needs the deleted batches' sequences.
    pub fn drop_stray<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        segments: &VecDeque<SegmentInit>,
        end: Offset,
    ) -> Result<(), OpenError> {
        let last_base = segments.back().map_or(Offset::ZERO, |segment| segment.base);
        let within = self.snapshots.iter().filter(|at| **at <= end.get());
        let spared = within.max().copied().filter(|at| *at >= last_base.get());
        for at in (0..self.snapshots.len()).rev() {
            let offset = self.snapshots[at];
            let begins =
                segments.binary_search_by_key(&offset, |segment| segment.base.get()).is_ok();
            if offset > end.get() || (!begins && Some(offset) != spared) {
                self.remove(fs, dir, at)?;
            }
        }
        Ok(())
    }

    /// Writes a snapshot at `at`, unless a later or an identical one exists.
    pub fn write<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        at: Offset,
    ) -> Result<(), OpenError> {
        if at < self.newest() || at == Offset::ZERO || self.loaded == at.get() {
            return Ok(());
        }
        self.store(fs, dir, at)
    }

    /// Call this before a segment is read. Damage in it may lead to a guess, whose remedy derives
    /// the state again from `base`. The earlier segments may be evicted by then.
    pub fn ensure_base_snapshot<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        base: Offset,
    ) -> Result<(), OpenError> {
        let is_known = self.end == base.get() && !self.state.lacks_batches();
        let is_missing = base > Offset::ZERO && self.snapshots.binary_search(&base.get()).is_err();
        if self.has_store && is_known && is_missing { self.store(fs, dir, base) } else { Ok(()) }
    }

    fn store<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        at: Offset,
    ) -> Result<(), OpenError> {
        let (path, bytes) = (path_of(dir, at, FileKind::Snapshot), self.state.snapshot());
        let found = self.snapshots.binary_search(&at.get());
        if found.is_ok() && holds(fs, &path, &bytes)? {
            return Ok(());
        }
        let written = self.guesses.store(fs, dir);
        match written
            .and_then(|()| fs.replace_file(&path, &bytes).map_err(OpenError::io("writing", &path)))
        {
            Ok(()) => {
                if let Err(position) = found {
                    self.snapshots.insert(position, at.get());
                }
            }
            Err(error) if error.is_no_space() => tracing::warn!(%error, "snapshot not written"),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

/// The modification time of the segment that holds `offset`, or -1. A segment that is only in the
/// bucket was written no later than the first local one, which stands in for it.
fn written_ms(written: &[(i64, WallMs)], offset: i64, has_store: bool) -> WallMs {
    let at = written.partition_point(|(base, _)| *base <= offset).max(has_store.into());
    at.checked_sub(1).and_then(|at| written.get(at)).map_or(-1, |(_, modified_ms)| *modified_ms)
}

/// Returns true if the snapshot at `path` has the same entries as `bytes`, in any order.
fn holds<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path, bytes: &[u8]) -> Result<bool, OpenError> {
    let there = read_derived(fs, path)?;
    let sorted = |bytes: &[u8]| {
        let mut entries = snapshot::parse(bytes).ok()?;
        entries.sort_unstable_by_key(|entry| entry.producer_id);
        Some(entries)
    };
    Ok(sorted(&there.unwrap_or_default()).is_some_and(|there| Some(there) == sorted(bytes)))
}
