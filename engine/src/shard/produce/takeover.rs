//! The answers that keep Kafka's idempotent producers correct and alive across a takeover.

use crate::log::{AppendError, FirstBatch};
use crate::shard::partitions::OpenPartition;
use crate::throttle::log_seldom;

/// Looks at a batch for a copied topic, before it is validated. Returns it if the log must learn of
/// its refusal: a later batch that overtook it would make it look like a forgotten duplicate.
#[inline(never)]
pub(super) fn preview(partition: &mut OpenPartition, batches: &[u8]) -> Option<FirstBatch> {
    let batch = FirstBatch::of(batches)?;
    if partition.log_mut().allow_sequence_gap(batch) {
        log_seldom!(
            warn,
            "producer {} continues after records that the takeover has lost",
            batch.producer_id
        );
    }
    partition.has_remote_acks().then_some(batch)
}

/// Returns true if a refused batch is a retry of one that the log has stored and forgotten.
///
/// Of the batches that are deleted, and of those in a snapshot of 0.5.0, a new owner knows only a
/// producer's last one. But with `remote.acks` a takeover usually leaves several unacked. After
/// OUT_OF_ORDER_SEQUENCE_NUMBER, Kafka's clients would send them again under a new epoch.
#[cold]
pub(super) fn is_forgotten_duplicate(
    partition: &OpenPartition,
    why: &AppendError,
    records: u64,
) -> bool {
    let &AppendError::OutOfOrder { producer_id, first, next, is_current: true, .. } = why else {
        return false;
    };
    // Sequences wrap at 2^31, so after a gap the distance lies in the upper half.
    let distance = (next.wrapping_sub(first) & i32::MAX) as u64;
    partition.log().has_recovered_window(producer_id)
        && (records..i32::MAX as u64 / 2).contains(&distance)
}
