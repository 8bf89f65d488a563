//! Lets Kafka's producers continue on a server that has taken over from a lost one.

use std::ops::Range;

use super::rejected::FirstBatch;
use super::state::{BatchEntry, ProducerState, WINDOW_MIN};
use super::{Producers, ms};
use crate::format::remote::DeletedBatch;
use crate::format::sequence::sequence_sub;
use crate::format::snapshot::ProducerEntry;
use crate::types::Micros;

impl Producers {
    /// Notes that acked batches from the offset `end` on may have been lost with their server.
    pub fn expect_gaps(&mut self, end: i64) {
        let is_silent = |it: &ProducerState| it.txn_first_offset < 0 && !it.has_batch_from(end);
        self.takeover_offset = end;
        self.unheard =
            self.known.iter().filter(|(_, it)| is_silent(it)).map(|(id, _)| *id).collect();
    }

    /// Requires a new grant of each transaction that has begun before the offset `end`, or may
    /// begin.
    pub fn verify_again(&mut self, end: i64) {
        self.takeover_offset = end;
        self.transactions.revoke_all();
    }

    /// Adds those of the batches that directly precede their producer's window, so that the ack of
    /// a retry has its offset. Each producer's are newest first.
    pub fn extend_windows(&mut self, earlier: &[ProducerEntry]) {
        for entry in earlier {
            let known = self.known.get_mut(&entry.producer_id);
            let Some(known) = known.filter(|it| it.epoch == entry.producer_epoch) else { continue };
            let precedes = |first: &BatchEntry| {
                entry.last_sequence == sequence_sub(first.first_sequence(), 1)
                    && entry.last_offset < first.first_offset()
            };
            if known.window.len() < WINDOW_MIN && known.window.front().is_some_and(precedes) {
                let ProducerEntry { last_sequence, offset_delta, last_offset, timestamp, .. } =
                    *entry;
                known.window.push_front(BatchEntry {
                    last_sequence,
                    offset_delta,
                    last_offset,
                    timestamp,
                });
            }
        }
    }

    /// Forgets a producer whose first batch since then shows such a loss, so that it may continue
    /// with any sequence. librdkafka does not recover from OUT_OF_ORDER_SEQUENCE_NUMBER.
    pub fn allow_gap(
        &mut self,
        FirstBatch { producer_id: id, epoch, base_sequence, .. }: FirstBatch,
    ) -> bool {
        let has_gap = |known: &ProducerState| {
            let next = if epoch > known.epoch { 0 } else { known.next_sequence() };
            known.txn_first_offset < 0
                && FirstBatch::new(id, epoch.max(known.epoch), next).precedes(epoch, base_sequence)
        };
        self.unheard.remove(&id)
            && self.known.get(&id).is_some_and(has_gap)
            && self.staged.iter().all(|unwritten| unwritten.producer_id != id)
            && self.known.remove(&id).is_some()
    }

    /// The last batch before `kept` of each producer that has none in it, unless the producer has
    /// been silent for `silence_ms`.
    pub fn deleted_batches(
        &self,
        kept: Range<i64>,
        now: Micros,
        silence_ms: i64,
    ) -> Vec<DeletedBatch> {
        let recent = self.known.iter().filter(|(_, known)| !known.is_idle(ms(now), silence_ms));
        let last_batches =
            recent.filter_map(|(&producer_id, ProducerState { epoch, window, .. })| {
                let &BatchEntry { last_sequence, offset_delta, last_offset, timestamp } =
                    window.iter().rfind(|batch| batch.last_offset < kept.end)?;
                Some(DeletedBatch {
                    producer_id,
                    epoch: *epoch,
                    last_sequence,
                    last_offset,
                    offset_delta,
                    timestamp,
                })
            });
        last_batches.filter(|batch| batch.last_offset < kept.start).collect()
    }

    /// Returns true if a producer's window begins before `offset`.
    pub fn has_window_before(&self, producer_id: i64, offset: i64) -> bool {
        let oldest = self.known.get(&producer_id).and_then(|known| known.window.front());
        oldest.is_some_and(|batch| batch.last_offset < offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::batches::BatchSummary;
    use crate::types::Offset;

    fn batch(producer_id: i64, base_sequence: i32) -> BatchSummary {
        BatchSummary {
            len: 100,
            records: 1,
            last_offset_delta: 0,
            max_timestamp: 0,
            producer_id,
            producer_epoch: 0,
            base_sequence,
            transactional: true,
        }
    }

    /// On a server, this state lasts only until the coordinator has written its abort marker.
    #[test]
    fn the_coordinator_answers_for_a_transaction_that_a_takeover_has_cut() {
        let mut producers = Producers::new();
        producers.stage(&batch(7, 0), Offset::ZERO, Micros(0));
        assert!(!producers.needs_grant(&batch(7, 5)));
        producers.expect_gaps(1);
        producers.stage(&batch(8, 0), Offset::ZERO.next(), Micros(0));
        assert!(producers.needs_grant(&batch(7, 5)));
        assert!(!producers.needs_grant(&batch(8, 1)));
    }
}
