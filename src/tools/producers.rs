//! Rebuilds producer state from a log's batches, for snapshots and the transaction index. No
//! producer expires here, because only a server knows the expiration time.

use std::collections::BTreeMap;

use super::walk::ScannedBatch;
use crate::format::batch::NO_SEQUENCE;
use crate::format::marker::Marker;
use crate::format::snapshot::{ProducerEntry, render};
use crate::format::txn_index::AbortedTxn;

#[derive(Debug, Default)]
pub(super) struct Producers {
    entries: BTreeMap<i64, ProducerEntry>,
}

impl Producers {
    pub fn from_snapshot(entries: Vec<ProducerEntry>) -> Producers {
        Producers { entries: entries.into_iter().map(|entry| (entry.producer_id, entry)).collect() }
    }

    /// Applies a batch. Returns the transaction index entry if it aborts a transaction.
    pub fn apply(&mut self, batch: &ScannedBatch<'_>) -> Option<AbortedTxn> {
        let header = &batch.header;
        if !header.has_producer() {
            return None;
        }
        if header.is_control() {
            return self.end(batch);
        }
        let entry = self.entry(header.producer_id);
        entry.producer_epoch = header.producer_epoch;
        entry.last_sequence = header.last_sequence();
        entry.last_offset = header.last_offset();
        entry.offset_delta = header.last_offset_delta;
        entry.timestamp = header.max_timestamp;
        if header.is_transactional() && entry.current_txn_first_offset < 0 {
            entry.current_txn_first_offset = header.base_offset;
        }
        None
    }

    fn end(&mut self, batch: &ScannedBatch<'_>) -> Option<AbortedTxn> {
        let header = &batch.header;
        let (marker, coordinator_epoch) = Marker::decode(header, batch.payload())?;
        let entry = self.entry(header.producer_id);
        if entry.producer_epoch != header.producer_epoch {
            (entry.last_sequence, entry.last_offset, entry.offset_delta) = (NO_SEQUENCE, -1, 0);
        }
        entry.producer_epoch = header.producer_epoch;
        entry.coordinator_epoch = coordinator_epoch;
        entry.timestamp = header.max_timestamp;
        let first_offset = std::mem::replace(&mut entry.current_txn_first_offset, -1);
        let last_offset = header.base_offset;
        let open = self.entries.values().map(|entry| entry.current_txn_first_offset);
        let last_stable_offset =
            open.filter(|first| *first >= 0).min().unwrap_or(last_offset.saturating_add(1));
        let producer_id = header.producer_id;
        (!marker.commit && first_offset >= 0).then_some(AbortedTxn {
            producer_id,
            first_offset,
            last_offset,
            last_stable_offset,
        })
    }

    fn entry(&mut self, producer_id: i64) -> &mut ProducerEntry {
        self.entries.entry(producer_id).or_insert(ProducerEntry {
            producer_id,
            producer_epoch: -1,
            last_sequence: NO_SEQUENCE,
            last_offset: -1,
            offset_delta: 0,
            timestamp: -1,
            coordinator_epoch: -1,
            current_txn_first_offset: -1,
        })
    }

    pub fn get(&self, producer_id: i64) -> Option<ProducerEntry> {
        self.entries.get(&producer_id).copied()
    }

    pub fn entries(&self) -> impl Iterator<Item = &ProducerEntry> {
        self.entries.values()
    }

    /// Encodes the state as a snapshot file.
    pub fn snapshot(&self) -> Vec<u8> {
        render(&self.entries.values().copied().collect::<Vec<_>>())
    }
}

/// Returns true if a batch is the marker that aborts a transaction.
pub(super) fn is_abort(batch: &ScannedBatch<'_>) -> bool {
    Marker::decode(&batch.header, batch.payload()).is_some_and(|(marker, _)| !marker.commit)
}
