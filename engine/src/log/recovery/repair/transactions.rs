//! Finds the transactions that a segment's lost ranges touch, and the markers that were in them.
//!
//! A lost marker costs more than its own offset: consumers would give its transaction the fate of
//! the producer's next one. The `.txnindex` has every abort. A transaction that has ended without a
//! marker or such an entry was committed, and the next abort or producer snapshot shows its end.
//! Where these files are missing or guessed, the outcome is unknown. The transaction is then given
//! up with the range: it is aborted, so that no aborted record can appear.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;

use super::{DamagedRange, DamagedSegment, StoppedLog};
use crate::format::batch::{BatchHeader, RECORDS};
use crate::format::marker::Marker;
use crate::format::name::FileKind;
use crate::format::txn_index::AbortedTxn;
use crate::format::{snapshot, stored};
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::recovery::aborted::{self, AbortedCheck};
use crate::log::recovery::cursor::FileCursor;
use crate::log::recovery::{MARKER_BYTES_MAX, OpenError, STATE_BYTES_MAX, path_of};

/// A marker, or the first batch of a transaction that was read since the last damage.
#[derive(Copy, Clone, Debug)]
pub(super) struct TransactionEvent {
    offset: i64,
    producer_id: i64,
    epoch: i16,
    /// The marker's outcome: true for a commit.
    commit: Option<bool>,
}

#[derive(Default)]
pub(super) struct EventLog {
    events: Vec<TransactionEvent>,
    begun: HashSet<i64>,
}

impl EventLog {
    pub fn read_batch<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
        header: &BatchHeader,
    ) -> Result<(), Errno> {
        let len =
            Some(header.total_len()).filter(|len| header.is_control() && *len <= MARKER_BYTES_MAX);
        let bytes = len.map(|len| cursor.bytes(fs, pos, len).map(|it| it.get(..len).unwrap_or(it)));
        self.note_batch(header, bytes.transpose()?.unwrap_or_default());
        Ok(())
    }

    fn note_batch(&mut self, header: &BatchHeader, bytes: &[u8]) {
        let (producer_id, epoch) = (header.producer_id, header.producer_epoch);
        let commit = Marker::decode(header, bytes.get(RECORDS..).unwrap_or_default())
            .map(|(marker, _)| marker.commit);
        let is_marker = commit.is_some();
        let has_records =
            header.is_transactional() && !header.is_control() && header.records_count > 0;
        if is_marker {
            self.begun.remove(&producer_id);
        }
        if is_marker || has_records && self.begun.insert(producer_id) {
            self.events.push(TransactionEvent {
                offset: header.base_offset,
                producer_id,
                epoch,
                commit,
            });
        }
    }

    pub fn note_damage(&mut self) {
        self.begun.clear();
    }

    pub fn into_events(self) -> Vec<TransactionEvent> {
        self.events
    }
}

/// The effects of one segment's lost ranges on transactions.
#[derive(Debug, Default)]
pub struct TransactionLosses {
    /// The lost markers that are written again, by offset.
    pub markers: BTreeMap<i64, Marker>,
    /// The producers whose transaction was open at a lost range, and may lack records.
    pub producers: BTreeSet<i64>,
    /// Those of them whose transaction is aborted, because its outcome is unknown.
    pub given_up: BTreeSet<i64>,
    /// Those for whose marker no lost offset is left. Their transaction gets the outcome of their
    /// next one, or never ends.
    pub undecided: BTreeSet<i64>,
    /// The segment has transactions, so one may lie wholly in a lost range.
    pub has_transactions: bool,
}

#[derive(Copy, Clone)]
struct OpenTransaction {
    first_offset: i64,
    epoch: i16,
}

struct Analysis {
    lost: Vec<Range<i64>>,
    /// The entries of the `.txnindex`, by the offsets of their markers.
    aborted: BTreeMap<i64, AbortedTxn>,
    /// The transactions that are open at the segment's end, if `aborted` has all up to there.
    at_end: Option<BTreeMap<i64, OpenTransaction>>,
    open: BTreeMap<i64, OpenTransaction>,
    losses: TransactionLosses,
}

/// Returns the effects in each of these segments.
pub fn transaction_losses<'s, I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segments: impl Iterator<Item = &'s DamagedSegment>,
) -> Result<Vec<TransactionLosses>, OpenError> {
    let check = AbortedCheck::load(fs, &log.dir)?;
    segments.map(|segment| losses_in(fs, log, segment, &check)).collect()
}

fn losses_in<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segment: &DamagedSegment,
    check: &AbortedCheck,
) -> Result<TransactionLosses, OpenError> {
    let stored = aborted::read(fs, &log.dir, segment.base)?;
    let stored = stored.filter(|entries| check.may_be_whole(segment.base, segment.len, entries));
    let mut open_at = |offset| {
        let path = path_of(&log.dir, offset, FileKind::Snapshot);
        let entries = snapshot::parse(&fs.read_file(&path, STATE_BYTES_MAX).ok()??).ok()?;
        let open = entries.iter().filter(|one| one.current_txn_first_offset >= 0).map(|one| {
            let (first_offset, epoch) = (one.current_txn_first_offset, one.producer_epoch);
            (one.producer_id, OpenTransaction { first_offset, epoch })
        });
        Some(BTreeMap::from_iter(open))
    };
    let at_end = open_at(segment.next_base.unwrap_or(segment.end));
    let mut analysis = Analysis {
        lost: segment.ranges.iter().filter_map(|range| range.lost()).collect(),
        at_end: at_end.filter(|_| stored.is_some() && !segment.is_guessed),
        aborted: stored.into_iter().flatten().map(|txn| (txn.last_offset, txn)).collect(),
        open: open_at(segment.base).unwrap_or_default(),
        losses: TransactionLosses::default(),
    };
    let mut events = segment.events.clone();
    for range in &segment.ranges {
        let mut copied = EventLog::default();
        stored::scan(&range.copy).for_each(|batch| copied.note_batch(&batch.header, batch.bytes));
        events.extend(copied.events);
    }
    events.sort_by_key(|event| event.offset);
    analysis.run(&events, &segment.ranges);
    Ok(analysis.losses)
}

impl Analysis {
    fn run(&mut self, events: &[TransactionEvent], ranges: &[DamagedRange]) {
        self.losses.has_transactions = !events.is_empty() || !self.open.is_empty();
        let mut events = events.iter().peekable();
        for (range, lost) in ranges.iter().filter_map(|range| Some((range, range.lost()?))) {
            while let Some(event) = events.next_if(|event| event.offset < lost.start) {
                self.on_event(event);
            }
            self.on_loss(lost.clone());
            let header = range.header.as_ref().filter(|_| range.copy.is_empty());
            if self.at_end.is_none() && range.damage.may_hide_marker(header) {
                self.give_up(lost, header);
            }
        }
        events.for_each(|event| self.on_event(event));
        for (producer_id, _) in self.open.clone() {
            let next = self.at_end.as_ref().and_then(|open| open.get(&producer_id));
            self.commit_before(producer_id, next.map_or(i64::MAX, |it| it.first_offset));
        }
    }

    fn on_event(
        &mut self,
        &TransactionEvent { offset, producer_id, epoch, commit }: &TransactionEvent,
    ) {
        let Some(commit) = commit else {
            self.open.entry(producer_id).or_insert(OpenTransaction { first_offset: offset, epoch });
            return;
        };
        // An abort without an entry ends a transaction that has no records here.
        if !commit {
            self.commit_before(
                producer_id,
                self.aborted.get(&offset).map_or(offset, |it| it.first_offset),
            );
        }
        self.open.remove(&producer_id);
    }

    fn on_loss(&mut self, lost: Range<i64>) {
        self.losses.producers.extend(self.open.keys());
        let aborted = Vec::from_iter(self.aborted.range(lost).map(|(_, txn)| *txn));
        // The aborts take their own offsets first, and inferred commits get the free ones.
        for &AbortedTxn { producer_id, last_offset, .. } in &aborted {
            let epoch = self.open.get(&producer_id).map_or(0, |open| open.epoch);
            self.losses.markers.insert(last_offset, Marker { producer_id, epoch, commit: false });
        }
        for AbortedTxn { producer_id, first_offset, .. } in aborted {
            self.commit_before(producer_id, first_offset);
            self.open.remove(&producer_id);
        }
    }

    /// Aborts the transactions whose marker may have been among the `lost` offsets. If that is one
    /// offset, its damaged `header` may still name the producer.
    fn give_up(&mut self, lost: Range<i64>, header: Option<&BatchHeader>) {
        let is_one = lost.end - lost.start == 1;
        if is_one && self.losses.markers.contains_key(&lost.start) {
            return;
        }
        let named =
            header.map(|it| it.producer_id).filter(|id| is_one && self.open.contains_key(id));
        let given_up = self.open.extract_if(.., |id, _| named.is_none_or(|named| named == *id));
        for (producer_id, OpenTransaction { epoch, .. }) in Vec::from_iter(given_up) {
            if self.write_marker(lost.clone(), Marker { producer_id, epoch, commit: false }) {
                self.losses.given_up.insert(producer_id);
            }
        }
    }

    /// Commits the producer's open transaction, if its next one begins at `next` and a lost range
    /// lies between them.
    fn commit_before(&mut self, producer_id: i64, next: i64) {
        let open = self.open.get(&producer_id).filter(|_| self.at_end.is_some());
        let Some(&OpenTransaction { first_offset, epoch }) = open else { return };
        let before = &self.lost[..self.lost.partition_point(|lost| lost.start < next)];
        let between = &before[before.partition_point(|lost| lost.start <= first_offset)..];
        let is_free = |lost: &&Range<i64>| {
            (lost.start..lost.end).any(|at| !self.losses.markers.contains_key(&at))
        };
        if let Some(lost) = between.iter().rfind(is_free).or(between.last()).cloned() {
            self.write_marker(lost, Marker { producer_id, epoch, commit: true });
        }
    }

    /// Returns false if none of the `lost` offsets is free.
    fn write_marker(&mut self, mut lost: Range<i64>, marker: Marker) -> bool {
        let free = lost.find(|offset| !self.losses.markers.contains_key(offset));
        match free {
            Some(offset) => _ = self.losses.markers.insert(offset, marker),
            None => _ = self.losses.undecided.insert(marker.producer_id),
        }
        free.is_some()
    }
}
