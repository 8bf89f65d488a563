//! The state of idempotent producers: epochs, open transactions, and a window of recent batches to
//! detect duplicates.
//!
//! As in Kafka, a window holds five batches. A limited number of producers with deeper pipelines
//! get up to [`PRODUCER_WINDOW_MAX`]; a second-chance queue picks the one that shrinks back to
//! five. Changes made by staged batches can be rolled back until they are written. Their undo
//! records remember each such batch, whatever its producer's window holds.

pub(super) mod check;
pub(super) mod rejected;
mod state;
mod takeover;
pub(super) mod transactions;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem::{replace, take};
use std::ops::Bound::{Excluded, Unbounded};

use crate::compaction::filter::LastBatch;
use crate::format::batch::{BatchHeader, NO_SEQUENCE};
use crate::format::marker::Marker;
use crate::format::sequence::sequence_add;
use crate::format::snapshot::{ProducerEntry, render_with_earlier};
use crate::format::txn_index::AbortedTxn;
use crate::log::batches::BatchSummary;
use crate::log::context::Context;
use crate::types::{Micros, Offset, WallMs};
use rejected::{FirstBatch, RejectedFirstBatches};
use state::{BatchEntry, ProducerState, WINDOW_MIN};
use transactions::{TxnStart, UnstableTransactions};

/// The number of recent batches among which duplicates of a deeply pipelined producer are detected.
pub const PRODUCER_WINDOW_MAX: usize = 64;
/// The maximum number of producers per partition with a window larger than [`WINDOW_MIN`].
const DEEP_MAX: usize = 32;
/// The number of producers that one step of the expiry examines.
const EXPIRY_STEP: usize = 512;

/// The undo record of a staged batch. `epoch` and `timestamp` are the previous values.
#[derive(Debug)]
struct UndoRecord {
    producer_id: i64,
    first_offset: i64,
    epoch: i16,
    timestamp: WallMs,
    previous: Previous,
}

#[derive(Debug)]
enum Previous {
    Unknown,
    /// The producer had the same epoch. The window may lose its last batch before the rollback.
    SameEpoch {
        last: Option<BatchEntry>,
    },
    /// The producer had an older epoch, with this window.
    OlderEpoch {
        window: VecDeque<BatchEntry>,
    },
    /// The batch is a marker.
    BeforeMarker {
        /// `None` if the producer was unknown.
        state: Option<Box<MarkerUndo>>,
    },
}

/// The rest of what a marker overwrites.
#[derive(Debug)]
struct MarkerUndo {
    coordinator_epoch: i32,
    txn_first_offset: i64,
    /// The window, if the marker has raised the epoch.
    window: Option<VecDeque<BatchEntry>>,
}

#[derive(Debug, Default)]
pub(in crate::log) struct Producers {
    known: BTreeMap<i64, ProducerState>,
    /// The undo records of the batches that are not written yet, in offset order.
    staged: VecDeque<UndoRecord>,
    rejected: RejectedFirstBatches,
    /// A replay has passed batches that neither a snapshot nor a segment has.
    lacks_batches: bool,
    /// The producers that have sent nothing since a takeover.
    unheard: BTreeSet<i64>,
    /// A transaction that began before this offset may have lost batches in that takeover, or have
    /// been open when `remote.acks` was turned off.
    takeover_offset: i64,
    transactions: UnstableTransactions,
    /// The eviction queue of producers with large windows. It may hold stale ids.
    deep: VecDeque<i64>,
    /// The greatest producer id seen. New ids are allocated above it.
    greatest: i64,
    /// The last producer that the current expiry round has examined.
    expiring: Option<i64>,
    /// The time of the next expiry step.
    expire_at: Micros,
    /// The number of producers that have expired since the log was opened.
    expired: u64,
}

fn ms(now: Micros) -> i64 {
    i64::try_from(now.0 / 1000).unwrap_or(i64::MAX)
}

impl Producers {
    pub fn new() -> Producers {
        Producers { greatest: -1, ..Producers::default() }
    }

    /// Loads a snapshot, without expired producers. Snapshots hold record timestamps, which are old
    /// if a producer imports an archive. So the modification time of the segment with a producer's
    /// last batch also counts as activity; `written_ms` maps an offset to it.
    pub fn from_snapshot(
        entries: &[ProducerEntry],
        written_ms: impl Fn(i64) -> WallMs,
        wall: WallMs,
        now: Micros,
        expiration_ms: i64,
    ) -> Producers {
        let mut producers = Producers::new();
        for entry in entries {
            if producers.knows(entry.producer_id) {
                continue;
            }
            producers.greatest = producers.greatest.max(entry.producer_id);
            let last_active = entry.timestamp.max(written_ms(entry.last_offset));
            let age_ms = wall.saturating_sub(last_active).max(0);
            let mut known = ProducerState::new(ms(now).saturating_sub(age_ms));
            known.epoch = entry.producer_epoch;
            known.coordinator_epoch = entry.coordinator_epoch;
            known.timestamp = entry.timestamp;
            known.txn_first_offset = entry.current_txn_first_offset;
            if entry.last_offset >= 0 {
                known.window.push_back(BatchEntry {
                    last_sequence: entry.last_sequence,
                    offset_delta: entry.offset_delta,
                    last_offset: entry.last_offset,
                    timestamp: entry.timestamp,
                });
            }
            if let Some(txn) = known.transaction(entry.producer_id) {
                producers.transactions.begin(txn);
            }
            if !known.is_idle(ms(now), expiration_ms) {
                producers.known.insert(entry.producer_id, known);
            }
        }
        producers
    }

    /// Notes that the snapshot is as of `end`. It does not tell where its markers are.
    pub fn note_snapshot_end(&mut self, end: i64) {
        if self.known.values().any(|it| it.coordinator_epoch >= 0 || it.txn_first_offset >= 0) {
            self.transactions.note_activity(end - 1);
        }
    }

    pub fn len(&self) -> usize {
        self.known.len()
    }

    /// The last batch of each producer. Compaction must leave it in the log.
    pub fn last_batches(&self) -> impl Iterator<Item = (i64, LastBatch)> + '_ {
        self.known.iter().map(|(id, known)| {
            let offset = known.window.back().map(|batch| batch.last_offset);
            (*id, LastBatch { offset, epoch: known.epoch })
        })
    }

    pub fn greatest_id(&self) -> i64 {
        self.greatest
    }

    /// Records a staged batch whose last offset is `last`.
    pub fn stage(&mut self, summary: &BatchSummary, last: Offset, now: Micros) {
        if summary.producer_id < 0 {
            return;
        }
        let offset_delta = i32::try_from(summary.last_offset_delta).unwrap_or(i32::MAX);
        let last_sequence = match summary.base_sequence {
            NO_SEQUENCE => NO_SEQUENCE,
            base => sequence_add(base, offset_delta),
        };
        let (last_offset, timestamp) = (last.get(), summary.max_timestamp);
        let batch = BatchEntry { last_sequence, offset_delta, last_offset, timestamp };
        let change = self.push(summary.producer_id, summary.producer_epoch, batch, ms(now));
        self.staged.push_back(change);
        if summary.transactional {
            self.begin_transaction(summary.producer_id, batch.first_offset());
        }
    }

    /// Notes a transactional batch, which begins a transaction unless one is open.
    #[inline(never)]
    fn begin_transaction(&mut self, producer_id: i64, first_offset: i64) {
        self.transactions.note_activity(first_offset);
        let Some(known) = self.known.get_mut(&producer_id) else { return };
        if known.txn_first_offset < 0 && first_offset >= 0 {
            known.txn_first_offset = first_offset;
            self.transactions.begin(TxnStart { first_offset, producer_id });
        }
    }

    /// Records a marker that is staged at `offset`.
    pub fn stage_marker(
        &mut self,
        marker: Marker,
        coordinator_epoch: i32,
        offset: Offset,
        timestamp: WallMs,
        now: Micros,
    ) {
        if let Some(txn) = self.transaction_of(marker.producer_id) {
            self.transactions.end(txn, offset);
        }
        let change = self.push_marker(marker, coordinator_epoch, offset.get(), timestamp, now);
        self.staged.push_back(change);
    }

    /// Applies a marker, which counts as activity and clears the window of an older epoch.
    fn push_marker(
        &mut self,
        Marker { producer_id, epoch, .. }: Marker,
        coordinator_epoch: i32,
        offset: i64,
        timestamp: WallMs,
        now: Micros,
    ) -> UndoRecord {
        self.transactions.note_activity(offset);
        self.greatest = self.greatest.max(producer_id);
        let was_known = self.knows(producer_id);
        let known = self.known.entry(producer_id).or_insert_with(|| ProducerState::new(ms(now)));
        known.active_ms = ms(now);
        let undo = MarkerUndo {
            coordinator_epoch: replace(&mut known.coordinator_epoch, coordinator_epoch),
            txn_first_offset: replace(&mut known.txn_first_offset, -1),
            window: (known.epoch != epoch).then(|| take(&mut known.window)),
        };
        UndoRecord {
            producer_id,
            first_offset: offset,
            epoch: replace(&mut known.epoch, epoch),
            timestamp: replace(&mut known.timestamp, timestamp),
            previous: Previous::BeforeMarker { state: was_known.then(|| Box::new(undo)) },
        }
    }

    #[inline(always)]
    fn push(
        &mut self,
        producer_id: i64,
        epoch: i16,
        batch: BatchEntry,
        active_ms: i64,
    ) -> UndoRecord {
        self.greatest = self.greatest.max(producer_id);
        let entry = self.known.entry(producer_id);
        let is_new = matches!(entry, Entry::Vacant(_));
        let known = entry.or_insert_with(|| ProducerState::new(active_ms));
        let before = (known.epoch, known.timestamp);
        (known.epoch, known.timestamp) = (epoch, batch.timestamp);
        (known.active_ms, known.wrote, known.rejected_epoch) = (active_ms, true, -1);
        let previous = if is_new {
            Previous::Unknown
        } else if before.0 != epoch {
            Previous::OlderEpoch { window: take(&mut known.window) }
        } else {
            if known.window.len() >= PRODUCER_WINDOW_MAX {
                known.window.pop_front();
            }
            Previous::SameEpoch { last: known.window.back().copied() }
        };
        let goes_deep = !known.deep && known.window.len() >= WINDOW_MIN;
        known.deep |= goes_deep;
        known.window.push_back(batch);
        if goes_deep {
            self.note_deep(producer_id);
        }
        let first_offset = batch.first_offset();
        UndoRecord { producer_id, first_offset, epoch: before.0, timestamp: before.1, previous }
    }

    /// Registers a producer with a large window. If there are too many, shrinks the window of one
    /// that has not written recently.
    fn note_deep(&mut self, producer_id: i64) {
        self.deep.push_back(producer_id);
        while self.deep.len() > DEEP_MAX {
            let Some(id) = self.deep.pop_front() else { return };
            match self.known.get_mut(&id).filter(|known| known.deep) {
                Some(known) if known.wrote => {
                    known.wrote = false;
                    self.deep.push_back(id);
                }
                Some(known) => known.shrink_window(),
                None => {}
            }
        }
    }

    /// Drops the undo records before `written`, which can no longer be rolled back.
    #[inline]
    pub fn written(&mut self, written: Offset) {
        let is_written = |change: &mut UndoRecord| change.first_offset < written.get();
        while let Some(change) = self.staged.pop_front_if(is_written) {
            if matches!(change.previous, Previous::Unknown) {
                self.rejected.remove(change.producer_id);
            }
        }
    }

    /// Notes a batch that the log has rejected before its sequences were checked.
    pub fn note_rejected(&mut self, summary: &BatchSummary) {
        let BatchSummary { producer_id, producer_epoch: epoch, base_sequence, .. } = *summary;
        self.note_rejected_batch(FirstBatch::new(producer_id, epoch, base_sequence));
    }

    pub fn note_rejected_batch(&mut self, batch: FirstBatch) {
        self.unheard.remove(&batch.producer_id);
        match self.known.get_mut(&batch.producer_id) {
            Some(known) if known.due_sequence(batch.epoch) == Some(batch.base_sequence) => {
                known.rejected_epoch = known.rejected_epoch.max(batch.epoch);
            }
            None if batch.producer_id >= 0 => self.rejected.insert(batch),
            _ => {}
        }
    }

    pub fn inherit_rejected(&mut self, earlier: &mut Producers) {
        self.rejected = take(&mut earlier.rejected);
    }

    /// Rolls back all unwritten batches. Their producers must resend them before any later batch.
    pub fn roll_back(&mut self) {
        while let Some(change) = self.staged.pop_back() {
            let producer_id = change.producer_id;
            if matches!(change.previous, Previous::Unknown)
                && let Some(known) = self.known.get(&producer_id)
                && let Some(first) = known.window.front()
            {
                let (epoch, base_sequence) = (known.epoch, first.first_sequence());
                self.rejected.insert(FirstBatch::new(producer_id, epoch, base_sequence));
            } else if !matches!(change.previous, Previous::BeforeMarker { .. })
                && let Some(known) = self.known.get_mut(&producer_id)
            {
                known.rejected_epoch = known.rejected_epoch.max(known.epoch);
            }
            self.undo(change);
        }
    }

    /// Rolls back all but the first `keep` unwritten batches.
    fn unstage(&mut self, keep: usize) {
        while self.staged.len() > keep {
            let Some(change) = self.staged.pop_back() else { return };
            self.undo(change);
        }
    }

    fn undo(&mut self, change: UndoRecord) {
        let UndoRecord { producer_id, previous, .. } = change;
        // A producer that has expired meanwhile stays expired.
        let Some(known) = self.known.get_mut(&producer_id) else { return };
        (known.epoch, known.timestamp) = (change.epoch, change.timestamp);
        if !matches!(previous, Previous::BeforeMarker { .. }) {
            known.window.pop_back();
        }
        if let Some(txn) = known.transaction(producer_id)
            && txn.first_offset == change.first_offset
        {
            known.txn_first_offset = -1;
            self.transactions.remove(txn);
        }
        match previous {
            Previous::Unknown | Previous::BeforeMarker { state: None } => {
                self.known.remove(&producer_id);
                return;
            }
            Previous::SameEpoch { last } if known.window.is_empty() => known.window.extend(last),
            Previous::SameEpoch { .. } => {}
            Previous::OlderEpoch { window } => known.window = window,
            Previous::BeforeMarker { state: Some(before) } => {
                known.coordinator_epoch = before.coordinator_epoch;
                known.txn_first_offset = before.txn_first_offset;
                known.window = before.window.unwrap_or_else(|| take(&mut known.window));
                if known.txn_first_offset >= 0 {
                    self.transactions.reopen_last();
                }
            }
        }
        if !known.deep {
            known.shrink_window();
        }
    }

    /// Applies a batch found in the log. `payload` is only needed for control batches.
    pub fn replay(&mut self, header: &BatchHeader, payload: &[u8], now: Micros) {
        if let Some((marker, coordinator_epoch)) = Marker::decode(header, payload) {
            if let Some(txn) = self.transaction_of(marker.producer_id) {
                self.transactions.remove(txn);
            }
            let (offset, timestamp) = (header.last_offset(), header.max_timestamp);
            let change = self.push_marker(marker, coordinator_epoch, offset, timestamp, now);
            // A marker has no sequence, so its producer would have to begin at 0 again.
            if self.lacks_batches
                && matches!(change.previous, Previous::BeforeMarker { state: None })
            {
                self.known.remove(&marker.producer_id);
            }
        }
        if !header.has_producer() || header.is_control() {
            return;
        }
        let batch = BatchEntry {
            last_sequence: header.last_sequence(),
            offset_delta: header.last_offset_delta,
            last_offset: header.last_offset(),
            timestamp: header.max_timestamp,
        };
        self.push(header.producer_id, header.producer_epoch, batch, ms(now));
        if header.is_transactional() {
            self.begin_transaction(header.producer_id, batch.first_offset());
        }
    }

    /// Forgets every producer, but not which ids are taken.
    pub fn forget_all(&mut self) {
        *self = Producers { greatest: self.greatest, lacks_batches: true, ..Producers::new() };
    }

    pub fn lacks_batches(&self) -> bool {
        self.lacks_batches
    }

    /// Ends the transactions that a snapshot of the same offset does not have as open.
    pub fn end_transactions_except(&mut self, entries: &[ProducerEntry]) {
        let open = entries.iter().filter(|entry| entry.current_txn_first_offset >= 0);
        let open: BTreeSet<i64> = open.map(|entry| entry.producer_id).collect();
        let ended = self.transactions.open().filter(|txn| !open.contains(&txn.producer_id));
        for txn in ended.collect::<Vec<_>>() {
            self.transactions.remove(txn);
            self.known.entry(txn.producer_id).and_modify(|known| known.txn_first_offset = -1);
        }
    }

    /// Expires idle producers periodically, a bounded number per plan.
    pub fn expire(&mut self, cx: &mut Context<'_>) {
        if self.known.is_empty() || cx.is_closing() {
            return;
        }
        if cx.now >= self.expire_at {
            let is_over = self.expire_some(cx.now, cx.config.producer_expiration_ms);
            let pause_ms = if is_over { cx.config.producer_check_interval_ms } else { 0 };
            self.expire_at = cx.now.plus(Micros::from_ms(pause_ms));
        }
        cx.wake.at(self.expire_at);
    }

    pub fn knows(&self, producer_id: i64) -> bool {
        self.known.contains_key(&producer_id)
    }

    /// Runs a whole expiry round at once, for a shard that is short of memory.
    pub fn forget_silent(&mut self, now: Micros, silence_ms: i64) {
        self.expiring = None;
        while !self.expire_some(now, silence_ms) {}
    }

    pub fn expired(&self) -> u64 {
        self.expired
    }

    /// Runs one step of an expiry round: removes producers that have been idle for `expiration_ms`
    /// and have neither an open transaction nor an unwritten batch. Returns true at the end of the
    /// round.
    fn expire_some(&mut self, now: Micros, expiration_ms: i64) -> bool {
        let from = self.expiring.map_or(Unbounded, Excluded);
        let mut silent = [0; EXPIRY_STEP];
        let (mut count, mut last, mut seen) = (0, None, 0);
        let unwritten = self.staged.front().map_or(i64::MAX, |change| change.first_offset);
        for (id, known) in self.known.range((from, Unbounded)).take(EXPIRY_STEP) {
            if known.is_idle(ms(now), expiration_ms)
                && !known.has_batch_from(unwritten)
                && !self.transactions.is_ending(*id)
            {
                silent[count] = *id;
                count += 1;
            }
            (last, seen) = (Some(*id), seen + 1);
        }
        for &id in &silent[..count] {
            // Without its state, the producer's later batches could overtake a rejected one.
            if let Some(known) = self.known.remove(&id)
                && let Some(sequence) = known.due_sequence(known.rejected_epoch)
            {
                self.rejected.insert(FirstBatch::new(id, known.rejected_epoch, sequence));
            }
        }
        let is_over = seen < EXPIRY_STEP;
        self.expiring = if is_over { None } else { last };
        self.expired += count as u64;
        is_over
    }

    #[inline]
    pub fn transactions(&self) -> &UnstableTransactions {
        &self.transactions
    }

    #[inline]
    pub fn transactions_mut(&mut self) -> &mut UnstableTransactions {
        &mut self.transactions
    }

    /// A producer's open transaction.
    pub fn transaction_of(&self, producer_id: i64) -> Option<TxnStart> {
        self.known.get(&producer_id)?.transaction(producer_id)
    }

    pub fn open_transactions(&self) -> impl Iterator<Item = ProducerEntry> + '_ {
        let ids = self.transactions.open().map(|txn| txn.producer_id);
        ids.filter_map(|id| Some(self.known.get(&id)?.entry(id)))
    }

    /// The coordinator epoch of a producer's last marker, or -1.
    pub fn coordinator_epoch(&self, producer_id: i64) -> i32 {
        self.known.get(&producer_id).map_or(-1, |known| known.coordinator_epoch)
    }

    /// The `.txnindex` entry of a marker at `offset` that is not applied yet, if it aborts records
    /// in this log.
    pub fn aborted_by(&self, marker: Marker, offset: i64) -> Option<AbortedTxn> {
        let txn = self.transaction_of(marker.producer_id).filter(|_| !marker.commit)?;
        let other = self.transactions.open().find(|other| *other != txn);
        Some(AbortedTxn {
            producer_id: txn.producer_id,
            first_offset: txn.first_offset,
            last_offset: offset,
            last_stable_offset: other.map_or(offset.saturating_add(1), |txn| txn.first_offset),
        })
    }

    /// Encodes the state, including staged batches, as a `.snapshot` file.
    pub fn snapshot(&self) -> Vec<u8> {
        render_with_earlier(&self.entries(), |id| self.known[&id].earlier_entries(id))
    }

    pub fn entries(&self) -> Vec<ProducerEntry> {
        self.known.iter().map(|(id, known)| known.entry(*id)).collect()
    }
}
