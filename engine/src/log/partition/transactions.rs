//! The log's side of transactions: grants, markers, and the server's own transactional batches.
//!
//! A client's batch may only begin a transaction that the coordinator has granted. A marker revokes
//! the grant, so a late batch cannot begin one that nobody will end.

use super::{Partition, Staged};
use crate::format::batch::{TimestampType, scan, set_max_timestamp};
use crate::format::marker::Marker;
use crate::format::snapshot::ProducerEntry;
use crate::format::txn_index::{self, AbortedTxn};
use crate::log::acks::Waiter;
use crate::log::batches::{AppendBatches, BatchSummary};
use crate::log::error::AppendError;
use crate::log::segments::segment::Phase;
use crate::policy::roll::ABORTED_MAX;
use crate::types::{AckLevel, Micros, WallMs};

/// Markers may exceed the buffer pool's limit by this much, because the requests that fill the pool
/// may be waiting for them. Each marker takes the smallest buffer until it is written.
const POOL_RESERVE_BYTES: usize = 4 << 20;

impl Partition {
    /// Lets a producer begin a transaction at this epoch, until its next marker.
    pub fn grant(&mut self, producer_id: i64, epoch: i16) {
        self.producers.transactions_mut().grant(producer_id, epoch);
    }

    /// The producer id and epoch of the first batch that [`Partition::append`] would refuse for
    /// lack of a grant. The batches need not be validated yet.
    pub fn needs_grant(&self, batches: &[u8]) -> Option<(i64, i16)> {
        let mut summaries = scan(batches).filter_map(|found| BatchSummary::of(&found.header));
        let summary = summaries.find(|summary| self.producers.needs_grant(summary))?;
        Some((summary.producer_id, summary.producer_epoch))
    }

    /// Appends a marker, and acks it once it is durable. The producer need not have an open
    /// transaction, because a restarted coordinator repeats its markers. The limits on size,
    /// backlog and upload lag do not apply: a marker is small, and readers wait for it.
    pub fn append_marker(
        &mut self,
        marker: Marker,
        timestamp_type: TimestampType,
        waiter: Waiter,
        now: Micros,
        wall: WallMs,
    ) -> Result<Staged, AppendError> {
        self.producers.transactions_mut().revoke(marker.producer_id, marker.epoch);
        self.producers.check_epoch(marker.producer_id, marker.epoch)?;
        self.check_accepts_appends()?;
        let offset = self.last_offset_of(1)?;
        // A Kafka broker refuses a marker whose coordinator epoch is lower than the previous one.
        let coordinator_epoch = self.producers.coordinator_epoch(marker.producer_id).max(0);
        let pool = &self.common.pool;
        if pool.in_use() >= pool.bytes_max().saturating_add(POOL_RESERVE_BYTES) {
            self.write_deferred();
            return Err(AppendError::Backpressure);
        }
        let mut bytes = marker.encode(coordinator_epoch, wall);
        set_max_timestamp(&mut bytes, timestamp_type, wall).expect("a marker has a header");
        let bytes = pool.copied_past_bound(&bytes);
        let batch = AppendBatches::from_headers(bytes).expect("a marker is a valid batch");
        let aborted = self.producers.aborted_by(marker, offset.get());
        if aborted.is_some() && self.segments.active().aborted() >= ABORTED_MAX {
            self.begin_segment(wall);
        }
        self.roll_if_due(&batch, offset, wall);
        if let Some(aborted) = aborted {
            self.segments.active_mut().add_aborted(aborted);
        }
        let committed = self.producers.transaction_of(marker.producer_id).filter(|_| marker.commit);
        self.producers.transactions_mut().note_commit(committed);
        self.producers.stage_marker(marker, coordinator_epoch, offset, wall, now);
        self.stage_batches(batch.bytes, &batch.checked, offset, now, |_, _, _| {});
        self.wait(AckLevel::Durable, waiter, offset, now);
        Ok(Staged { base_offset: offset, last_offset: offset, repeats: None })
    }

    /// The offset after the last record that a reader of committed records is sure to get. Markers
    /// and aborted records may follow, and so may records of transactions that are not tracked:
    /// those before the last producer snapshot at the start, and some of interleaved ones.
    pub(crate) fn committed_end(&self) -> i64 {
        self.producers.transactions().committed_end().min(self.last_stable().get())
    }

    /// No transactional batch and no marker is at or after this offset.
    pub(crate) fn transactional_end(&self) -> i64 {
        self.producers.transactions().activity_end()
    }

    /// Ends a transaction without writing its marker, if the log does not know the producer, and
    /// returns whether it did. The marker would only add the producer to the log's memory. After a
    /// failed write, the file may hold batches of a producer that the log has forgotten.
    pub fn skip_marker(&mut self, marker: Marker) -> bool {
        self.producers.transactions_mut().revoke(marker.producer_id, marker.epoch);
        !self.producers.knows(marker.producer_id) && self.check_accepts_appends().is_ok()
    }

    /// Appends batches that the server has made, and acks them once they are durable. They need no
    /// grant, and their sequences are not checked.
    pub fn append_unverified(
        &mut self,
        batches: AppendBatches,
        waiter: Waiter,
        now: Micros,
        wall: WallMs,
    ) -> Result<Staged, AppendError> {
        let last = self.admit(&batches, now)?;
        for summary in batches.summaries().iter() {
            self.producers.check_epoch(summary.producer_id, summary.producer_epoch)?;
        }
        self.roll_if_due(&batches, last, wall);
        Ok(self.append_new(batches.bytes, &batches.checked, last, AckLevel::Durable, waiter, now))
    }

    /// The state of each producer with an open transaction, oldest transaction first.
    pub fn open_transactions(&self) -> impl Iterator<Item = ProducerEntry> + '_ {
        self.producers.open_transactions()
    }

    /// The aborted transactions that no `.txnindex` file lists yet, because their markers are in
    /// unsealed segments. Markers at or above the high watermark do not count.
    pub fn unsealed_aborted(&self) -> Vec<AbortedTxn> {
        let unsealed = self.segments.live().filter(|segment| segment.phase() != Phase::Sealed);
        let rows = unsealed.filter_map(|segment| segment.aborted_rows());
        let entries = rows.flat_map(txn_index::entries).flatten();
        entries.take_while(|entry| entry.last_offset < self.high_watermark().get()).collect()
    }
}
