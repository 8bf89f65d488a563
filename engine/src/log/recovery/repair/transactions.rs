//! Finds the transactions that a segment's lost ranges touch, and the markers that were in them.
//!
//! A lost marker costs more than its own offset: consumers would give its transaction the fate of
//! the producer's next one. The `.txnindex` has every abort. A transaction that has ended without a
//! marker or such an entry was committed, and the next abort or producer snapshot shows its end.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;

use super::{DamagedSegment, StoppedLog};
use crate::format::batch::{BatchHeader, RECORDS};
use crate::format::marker::Marker;
use crate::format::name::FileKind;
use crate::format::txn_index::{self, AbortedTxn};
use crate::format::{snapshot, stored};
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::recovery::cursor::FileCursor;
use crate::log::recovery::{INDEX_BYTES_MAX, MARKER_BYTES_MAX, path_of};
use crate::types::Offset;

/// A marker, or the first batch of a transaction that was read since the last damage.
#[derive(Copy, Clone, Debug)]
pub(super) struct TransactionEvent {
    offset: i64,
    producer_id: i64,
    epoch: i16,
    is_marker: bool,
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
        let is_marker = Marker::decode(header, bytes.get(RECORDS..).unwrap_or_default()).is_some();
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
                is_marker,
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
    /// Those of them whose transaction may have lost its marker too. It then gets the outcome of
    /// the producer's next one, or never ends.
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
    /// `None` if the `.txnindex` is unreadable or invalid, so that no commit can be inferred.
    aborted: Option<BTreeMap<i64, AbortedTxn>>,
    open: BTreeMap<i64, OpenTransaction>,
    losses: TransactionLosses,
}

pub fn transaction_losses<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segment: &DamagedSegment,
) -> TransactionLosses {
    let mut read =
        |base: Offset, kind| fs.read_file(&path_of(&log.dir, base, kind), INDEX_BYTES_MAX);
    let entries = read(segment.base, FileKind::TxnIndex).ok().filter(|_| segment.len.is_some());
    let by_offset = |entry: Result<AbortedTxn, _>| entry.ok().map(|txn| (txn.last_offset, txn));
    let aborted =
        entries.and_then(|it| txn_index::entries(&it.unwrap_or_default()).map(by_offset).collect());
    let mut open_at = |offset| {
        let entries = snapshot::parse(&read(offset, FileKind::Snapshot).ok()??).ok()?;
        let open = entries.iter().filter(|one| one.current_txn_first_offset >= 0).map(|one| {
            let (first_offset, epoch) = (one.current_txn_first_offset, one.producer_epoch);
            (one.producer_id, OpenTransaction { first_offset, epoch })
        });
        Some(BTreeMap::from_iter(open))
    };
    let open = open_at(segment.base).unwrap_or_default();
    let open_at_end = open_at(segment.next_base.unwrap_or(segment.end));
    let lost = segment.ranges.iter().filter_map(|range| range.lost()).collect();
    let mut analysis = Analysis { lost, aborted, open, losses: TransactionLosses::default() };
    let mut events = segment.events.clone();
    for range in &segment.ranges {
        let mut copied = EventLog::default();
        stored::scan(&range.copy).for_each(|batch| copied.note_batch(&batch.header, batch.bytes));
        events.extend(copied.events);
    }
    events.sort_by_key(|event| event.offset);
    analysis.run(&events, open_at_end.as_ref());
    analysis.losses
}

impl Analysis {
    fn run(
        &mut self,
        events: &[TransactionEvent],
        at_end: Option<&BTreeMap<i64, OpenTransaction>>,
    ) {
        self.losses.has_transactions = !events.is_empty() || !self.open.is_empty();
        let mut events = events.iter().peekable();
        for lost in self.lost.clone() {
            while let Some(event) = events.next_if(|event| event.offset < lost.start) {
                self.on_event(event);
            }
            self.on_loss(lost);
        }
        events.for_each(|event| self.on_event(event));
        // The index of an unsealed segment may lack aborts, so nothing tells the outcome.
        if at_end.is_none() || self.aborted.is_none() {
            let is_decided =
                |id: &&i64| self.losses.markers.values().any(|it| it.producer_id == **id);
            let undecided =
                Vec::from_iter(self.losses.producers.iter().filter(|id| !is_decided(id)));
            self.losses.undecided.extend(undecided);
        }
        let Some(at_end) = at_end.filter(|_| self.aborted.is_some()) else { return };
        for producer_id in self.open.clone().into_keys() {
            let next = at_end.get(&producer_id).map_or(i64::MAX, |it| it.first_offset);
            self.commit_before(producer_id, next);
        }
    }

    fn on_event(
        &mut self,
        &TransactionEvent { offset, producer_id, epoch, is_marker }: &TransactionEvent,
    ) {
        if !is_marker {
            self.open.entry(producer_id).or_insert(OpenTransaction { first_offset: offset, epoch });
            return;
        }
        if let Some(txn) = self.aborted.as_ref().and_then(|all| all.get(&offset)) {
            self.commit_before(producer_id, txn.first_offset);
        }
        self.open.remove(&producer_id);
    }

    fn on_loss(&mut self, lost: Range<i64>) {
        self.losses.producers.extend(self.open.keys());
        let aborted = self.aborted.iter().flat_map(|all| all.range(lost.clone()));
        let aborted = Vec::from_iter(aborted.map(|(_, txn)| *txn));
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

    /// Commits the producer's open transaction, if its next one begins at `next` and a lost range
    /// lies between them.
    fn commit_before(&mut self, producer_id: i64, next: i64) {
        let Some(&OpenTransaction { first_offset, epoch }) = self.open.get(&producer_id) else {
            return;
        };
        let is_between = |lost: &&Range<i64>| first_offset < lost.start && lost.start < next;
        let Some(lost) = self.lost.iter().rfind(is_between) else { return };
        match lost.clone().find(|offset| !self.losses.markers.contains_key(offset)) {
            Some(free) => {
                _ = self.losses.markers.insert(free, Marker { producer_id, epoch, commit: true })
            }
            None => _ = self.losses.undecided.insert(producer_id),
        }
    }
}
