//! Rebuilds producer state from a log's batches, for snapshots and the transaction index. No
//! producer expires here, because only a server knows the expiration time.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use super::partition::{Listing, read_small};
use super::source;
use super::walk::{Item, ScannedBatch, Walk};
use crate::format::batch::NO_SEQUENCE;
use crate::format::marker::Marker;
use crate::format::name::FileKind;
use crate::format::snapshot::{self, ProducerEntry, render};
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

    /// Encodes the state as a snapshot file.
    pub fn snapshot(&self) -> Vec<u8> {
        render(&self.entries.values().copied().collect::<Vec<_>>())
    }
}

/// The producers whose transactions are open at the end of the log in `dir`, by its newest snapshot
/// and the batches after it. A corrupt snapshot is an error of the kind `InvalidData`, unless
/// `skips_corrupt` is set.
pub(crate) fn open_transactions(dir: &Path, skips_corrupt: bool) -> io::Result<Vec<ProducerEntry>> {
    let listing = Listing::read(dir)?;
    let (mut producers, mut end) = (Producers::default(), 0);
    if let Some(offset) = listing.snapshots.keys().next_back() {
        let path = listing.path(*offset, FileKind::Snapshot);
        match snapshot::parse(&read_small(&path)?.unwrap_or_default()) {
            Ok(entries) => (producers, end) = (Producers::from_snapshot(entries), *offset),
            Err(_) if skips_corrupt => {}
            Err(why) => {
                let why = format!("the producer snapshot at offset {offset} is corrupt: {why}");
                return Err(io::Error::new(io::ErrorKind::InvalidData, why));
            }
        }
    }
    let bases = listing.log_bases();
    for base in &bases[bases.partition_point(|base| *base <= end).saturating_sub(1)..] {
        let mut walk = Walk::new(source::open(listing.path(*base, FileKind::Log))?)?;
        while let Some(item) = walk.next_item()? {
            if let Item::Batch(batch) = item
                && batch.fault.is_none()
                && batch.header.base_offset >= end
            {
                end = batch.header.next_offset();
                producers.apply(&batch);
            }
        }
    }
    Ok(producers.entries.into_values().filter(|it| it.current_txn_first_offset >= 0).collect())
}

/// Returns true if a batch is the marker that aborts a transaction.
pub(super) fn is_abort(batch: &ScannedBatch<'_>) -> bool {
    Marker::decode(&batch.header, batch.payload()).is_some_and(|(marker, _)| !marker.commit)
}
