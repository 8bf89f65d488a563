//! Makes the batches with which a restored log continues.
//!
//! The logs in the cut are as a power cut could have left them, so the coordinator ends their
//! transactions. Any other copy ends at another moment: the coordinator's last decision about a
//! producer may concern the transaction before or after the one that is open there, and could
//! commit aborted records. So that one is aborted here.

use ringlog_kafka::stored::TransactionRecord;

use crate::format::batch::{self, Codec};
use crate::format::builder::BatchBuilder;
use crate::format::marker::Marker;
use crate::format::snapshot::ProducerEntry;
use crate::server::remote::host::host;
use crate::server::transactions::{PARTIAL_HEADER, TAKEOVER_ID};

pub(super) fn abort_marker(producer: &ProducerEntry) -> Vec<u8> {
    let epoch = producer.producer_epoch.saturating_add(1);
    let marker = Marker { producer_id: producer.producer_id, epoch, commit: false };
    marker.encode(producer.coordinator_epoch.max(0), host().wall_ms()).to_vec()
}

/// The record which tells the coordinator that the old server may have acked more than its log has.
pub(super) fn takeover_record(is_partial: bool) -> Vec<u8> {
    let (key, mut builder) =
        (TransactionRecord { id: TAKEOVER_ID.into(), value: None }.key(), BatchBuilder::new());
    builder.append(
        Some(&key),
        None,
        is_partial.then_some((PARTIAL_HEADER, None)).as_slice(),
        host().wall_ms(),
    );
    builder.finish(Codec::None, None).expect("one short record fits a batch").to_vec()
}

/// Joins batches of one record each into a segment that begins at `base`.
pub(super) fn segment_of(batches: Vec<Vec<u8>>, base: i64, leader_epoch: i32) -> Vec<u8> {
    let numbered = batches.into_iter().zip(base..i64::MAX).flat_map(|(mut bytes, offset)| {
        batch::assign(&mut bytes, offset, leader_epoch).expect("it is a whole batch");
        bytes
    });
    numbered.collect()
}
