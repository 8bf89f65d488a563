//! Finds a partition's open transactions for `explore`: those of its newest valid producer
//! snapshot, changed by the batches after it.

use std::collections::BTreeMap;
use std::io;

use serde::Serialize;

use super::partition::{Listing, read_small};
use super::walk::{Item, Walk};
use super::{lookup, source};
use crate::format::batch::BatchHeader;
use crate::format::name::FileKind;
use crate::format::snapshot::{self, ProducerEntry};

#[derive(Clone, Debug, Serialize)]
pub(crate) struct OpenTransactionSummary {
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub first_offset: i64,
    /// The timestamp of its last batch.
    pub last_timestamp: i64,
}

/// Returns the transactions, oldest first, or `None` if that would read more than `bytes_max`.
pub(crate) fn open_transactions(
    listing: &Listing,
    log_end: i64,
    bytes_max: u64,
) -> io::Result<Option<Vec<OpenTransactionSummary>>> {
    let (from, producers) = newest_snapshot(listing, log_end);
    let open = producers.iter().filter(|one| one.current_txn_first_offset >= 0).map(|one| {
        let ProducerEntry { producer_id, producer_epoch, timestamp, .. } = *one;
        let (first_offset, last_timestamp) = (one.current_txn_first_offset, timestamp);
        (
            producer_id,
            OpenTransactionSummary { producer_id, producer_epoch, first_offset, last_timestamp },
        )
    });
    let mut open: BTreeMap<i64, OpenTransactionSummary> = open.collect();
    let from = from.max(listing.log_bases().first().copied().unwrap_or(0));
    if let Some(hit) = lookup::by_offset(listing, from)?.found {
        let mut left_bytes = bytes_max;
        for base in listing.log_bases().into_iter().filter(|base| *base >= hit.segment) {
            let pos = if base == hit.segment { hit.position } else { 0 };
            let log = source::open(listing.path(base, FileKind::Log))?;
            let mut walk = Walk::part(log, pos, pos.saturating_add(left_bytes))?;
            let mut is_preallocated = false;
            while let Some(item) = walk.next_item()? {
                match item {
                    Item::Batch(batch) if batch.fault.is_none() => apply(&mut open, &batch.header),
                    Item::Batch(_) => {}
                    Item::Bad(range) => is_preallocated = range.zeros,
                }
            }
            if walk.is_at_limit() && !is_preallocated {
                return Ok(None);
            }
            left_bytes = left_bytes.saturating_sub(walk.pos() - pos);
        }
    }
    let mut open: Vec<_> = open.into_values().collect();
    open.sort_unstable_by_key(|one| one.first_offset);
    Ok(Some(open))
}

/// Returns the snapshot's offset and its producers; without one, the log is read from its start.
fn newest_snapshot(listing: &Listing, log_end: i64) -> (i64, Vec<ProducerEntry>) {
    let valid = listing.snapshots.range(..=log_end).rev().find_map(|(&offset, _)| {
        let bytes = read_small(&listing.path(offset, FileKind::Snapshot)).ok()??;
        Some((offset, snapshot::parse(&bytes).ok()?))
    });
    valid.unwrap_or_default()
}

fn apply(open: &mut BTreeMap<i64, OpenTransactionSummary>, header: &BatchHeader) {
    let BatchHeader { producer_id, producer_epoch, max_timestamp: last_timestamp, .. } = *header;
    if header.is_control() {
        open.remove(&producer_id);
    } else if header.is_transactional() {
        let first_offset =
            open.get(&producer_id).map_or(header.base_offset, |one| one.first_offset);
        open.insert(
            producer_id,
            OpenTransactionSummary { producer_id, producer_epoch, first_offset, last_timestamp },
        );
    }
}
