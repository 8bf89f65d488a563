//! Holds one producer's state in a log: its epoch, its open transaction, and its recent batches.

use std::collections::VecDeque;

use super::transactions::TxnStart;
use crate::format::batch::NO_SEQUENCE;
use crate::format::sequence::{sequence_add, sequence_sub};
use crate::format::snapshot::ProducerEntry;
use crate::types::WallMs;

/// The size of every producer's window, as in Kafka.
pub(super) const WINDOW_MIN: usize = 5;

/// A batch in a producer's window.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct BatchEntry {
    pub last_sequence: i32,
    /// The last offset minus the first one. The sequences differ by the same amount.
    pub offset_delta: i32,
    pub last_offset: i64,
    pub timestamp: WallMs,
}

impl BatchEntry {
    pub fn first_sequence(&self) -> i32 {
        sequence_sub(self.last_sequence, self.offset_delta)
    }

    pub fn first_offset(&self) -> i64 {
        self.last_offset.saturating_sub(i64::from(self.offset_delta))
    }
}

#[derive(Clone, Debug)]
pub(super) struct ProducerState {
    pub epoch: i16,
    pub coordinator_epoch: i32,
    /// The timestamp of the last batch or transaction marker.
    pub timestamp: WallMs,
    /// -1 if no transaction is open.
    pub txn_first_offset: i64,
    /// The recent batches, oldest first.
    pub window: VecDeque<BatchEntry>,
    /// The time of the last append, on the monotonic clock.
    pub active_ms: i64,
    /// The window may exceed [`WINDOW_MIN`], and the producer is listed in `Producers::deep`.
    pub deep: bool,
    /// The second-chance bit: the producer has written since the eviction last examined it.
    pub wrote: bool,
    /// The epoch of the producer's next batch if the log has rejected that, and otherwise -1.
    pub rejected_epoch: i16,
}

impl ProducerState {
    pub fn new(active_ms: i64) -> ProducerState {
        ProducerState {
            epoch: -1,
            coordinator_epoch: -1,
            timestamp: -1,
            txn_first_offset: -1,
            window: VecDeque::new(),
            active_ms,
            deep: false,
            wrote: false,
            rejected_epoch: -1,
        }
    }

    pub fn next_sequence(&self) -> i32 {
        let last = self.window.back().map_or(NO_SEQUENCE, |batch| batch.last_sequence);
        sequence_add(last, 1)
    }

    /// The sequence that a batch of this epoch must have, or `None` if the epoch is outdated.
    pub fn due_sequence(&self, epoch: i16) -> Option<i32> {
        let sequence = if epoch == self.epoch { self.next_sequence() } else { 0 };
        (epoch >= self.epoch.max(0)).then_some(sequence)
    }

    pub fn transaction(&self, producer_id: i64) -> Option<TxnStart> {
        let first_offset = self.txn_first_offset;
        (first_offset >= 0).then_some(TxnStart { first_offset, producer_id })
    }

    /// Returns true if the last batch is at or after this offset.
    pub fn has_batch_from(&self, offset: i64) -> bool {
        self.window.back().is_some_and(|batch| batch.last_offset >= offset)
    }

    pub fn is_idle(&self, now_ms: i64, expiration_ms: i64) -> bool {
        self.txn_first_offset < 0 && now_ms.saturating_sub(self.active_ms) >= expiration_ms
    }

    pub fn entry(&self, producer_id: i64) -> ProducerEntry {
        let last = self.window.back();
        ProducerEntry {
            producer_id,
            producer_epoch: self.epoch,
            last_sequence: last.map_or(NO_SEQUENCE, |batch| batch.last_sequence),
            last_offset: last.map_or(-1, |batch| batch.last_offset),
            offset_delta: last.map_or(0, |batch| batch.offset_delta),
            timestamp: self.timestamp,
            coordinator_epoch: self.coordinator_epoch,
            current_txn_first_offset: self.txn_first_offset,
        }
    }

    /// The batches before the last one, newest first.
    pub fn earlier_entries(&self, producer_id: i64) -> impl Iterator<Item = ProducerEntry> + '_ {
        let last = self.entry(producer_id);
        self.window.iter().rev().skip(1).map(move |batch| {
            let &BatchEntry { last_sequence, offset_delta, last_offset, timestamp } = batch;
            ProducerEntry { last_sequence, offset_delta, last_offset, timestamp, ..last }
        })
    }

    pub fn shrink_window(&mut self) {
        self.deep = false;
        let surplus = self.window.len().saturating_sub(WINDOW_MIN);
        self.window.drain(..surplus);
        self.window.shrink_to(WINDOW_MIN);
    }
}
