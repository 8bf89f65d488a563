//! Remembers the rejected first batches of producers that have no state in the log.
//!
//! Such a producer may start with any sequence. If its first batch is rejected, for example on a
//! full disk, and its second one is stored, the retry of the first looks like an old duplicate and
//! is lost. So later batches are rejected until the first one is resent. This is kept in memory
//! only: a restart closes all connections, and producers then resend in order.

use std::collections::VecDeque;

use crate::format::batch::{BatchHeader, parse_header};
use crate::log::batches::BatchSummary;
use crate::types::Micros;

/// The maximum number of entries per partition. The oldest one is evicted first.
const PRODUCERS_MAX: usize = 256;

/// The batch with which a producer has to start.
#[derive(Copy, Clone, Debug)]
pub(crate) struct FirstBatch {
    pub producer_id: i64,
    pub epoch: i16,
    pub base_sequence: i32,
    /// Later batches may overtake it from this time on.
    pub awaited_until: Micros,
}

impl FirstBatch {
    pub fn new(producer_id: i64, epoch: i16, base_sequence: i32) -> FirstBatch {
        FirstBatch { producer_id, epoch, base_sequence, awaited_until: Micros::NEVER }
    }

    /// Returns `None` unless `bytes` begin with the header of an idempotent producer's batch.
    pub fn of(bytes: &[u8]) -> Option<FirstBatch> {
        let header = parse_header(bytes).ok().filter(BatchHeader::has_producer)?;
        Some(FirstBatch::new(header.producer_id, header.producer_epoch, header.base_sequence))
    }

    /// Returns true if a batch of the same producer comes later. Sequences wrap around at 2^31.
    pub(super) fn precedes(&self, epoch: i16, base_sequence: i32) -> bool {
        let ahead = base_sequence.wrapping_sub(self.base_sequence) & i32::MAX;
        epoch == self.epoch && (1..=i32::MAX / 2).contains(&ahead)
    }
}

#[derive(Debug, Default)]
pub(super) struct RejectedFirstBatches(VecDeque<FirstBatch>);

impl RejectedFirstBatches {
    /// Notes a rejected batch, unless an earlier one of its producer is known.
    pub fn insert(&mut self, batch: FirstBatch) {
        let known = self.find(batch.producer_id);
        if known.is_some_and(|known| known.precedes(batch.epoch, batch.base_sequence)) {
            return;
        }
        self.remove(batch.producer_id);
        if self.0.len() == PRODUCERS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(batch);
    }

    pub fn remove(&mut self, producer_id: i64) {
        self.0.retain(|known| known.producer_id != producer_id);
    }

    #[inline]
    pub fn expire(&mut self, now: Micros) {
        if !self.0.is_empty() {
            self.0.retain(|known| now < known.awaited_until);
        }
    }

    /// Returns the base sequence of a rejected batch that has to be stored before this one.
    pub fn overtaken_by(&self, batch: &BatchSummary) -> Option<i32> {
        let known = self.find(batch.producer_id)?;
        known.precedes(batch.producer_epoch, batch.base_sequence).then_some(known.base_sequence)
    }

    fn find(&self, producer_id: i64) -> Option<&FirstBatch> {
        self.0.iter().find(|known| known.producer_id == producer_id)
    }
}
