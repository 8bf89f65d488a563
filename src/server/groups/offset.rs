//! A group's state for one partition: its committed offset, and the *pending* offsets that open
//! transactions have written after it.
//!
//! All of them have one key in `__consumer_offsets`. As in compaction, the record that stands later
//! in the log wins, whenever its transaction ends. So a plain commit or a tombstone drops all
//! pending offsets, and a transaction's commit drops those before its own.

use std::cell::Cell;
use std::rc::Rc;

use ringlog_kafka::TopicId;
use ringlog_kafka::stored::StoredOffset;

use super::budget::btree_entry_bytes;
use super::round::MonotonicMs;
use crate::messages::groups_mailbox::allocated;
use crate::metadata::catalogue::PartitionEntry;
use crate::metadata::named::{ANY_EPOCH, NO_ID, epoch};
use crate::types::WallMs;

/// A pending offset's entry in the index: its producer id, group, topic and partition.
pub(super) type PendingKey = (i64, Rc<str>, Rc<str>, i32);

/// Without metadata, an expiry time or pending offsets it takes 40 bytes.
pub(super) struct Offset {
    pub partition: i32,
    /// The leader epoch that the client sent.
    pub leader_epoch: i32,
    /// The partition's leader epoch at commit time, until the offset is checked for truncation.
    log_epoch: i32,
    /// False if there are only pending offsets.
    pub is_committed: bool,
    stall: StallStart,
    pub offset: i64,
    committed_at: WallMs,
    extra: Option<Box<Extra>>,
}

/// The second of the first lag report that saw records waiting at an offset, or 0. It takes only
/// the padding of an [`Offset`], so it wraps after 194 days.
#[derive(Clone, Default)]
struct StallStart(Cell<[u8; 3]>);

const _: () = assert!(size_of::<Offset>() <= 40);

#[derive(Default)]
struct Extra {
    metadata: Box<str>,
    /// The expiry time that the commit requested.
    expires_at: Option<WallMs>,
    /// In log order, at most one for each producer.
    pending: Box<[PendingOffset]>,
}

pub(super) struct PendingOffset {
    pub producer_id: i64,
    pub topic_id: TopicId,
    /// This offset has no pending offsets of its own.
    pub offset: Offset,
}

impl PendingOffset {
    /// The most heap bytes that this adds to its partition's [`Offset`].
    pub fn bytes(&self) -> usize {
        let own = allocated(size_of::<PendingOffset>()) + self.offset.extra_bytes();
        own + allocated(size_of::<Extra>()) + btree_entry_bytes(size_of::<PendingKey>())
    }
}

/// Whether an offset that was stored with topic id `stored` is one of the topic `id`. Brokers
/// before Kafka 4.1 stored no id.
pub(super) fn is_same_topic(stored: TopicId, id: TopicId) -> bool {
    stored == NO_ID || stored == id
}

impl Offset {
    pub fn new(partition: i32, stored: &StoredOffset, log_epoch: Option<i32>) -> Offset {
        let expires_at = (stored.expire_timestamp != -1).then_some(stored.expire_timestamp);
        let extra = (expires_at.is_some() || !stored.metadata.is_empty()).then(|| {
            let metadata = stored.metadata.as_str().into();
            Box::new(Extra { metadata, expires_at, ..Extra::default() })
        });
        Offset {
            partition,
            leader_epoch: stored.leader_epoch,
            log_epoch: log_epoch.unwrap_or(ANY_EPOCH),
            is_committed: true,
            stall: StallStart::default(),
            offset: stored.offset,
            committed_at: stored.commit_timestamp,
            extra,
        }
    }

    /// The entry of a partition that is about to get its first offset, in a transaction.
    pub fn uncommitted(partition: i32) -> Offset {
        Offset { is_committed: false, ..Offset::new(partition, &StoredOffset::default(), None) }
    }

    /// Notes whether records wait at this offset. Returns for how many seconds they have.
    pub fn stall_seconds(&self, has_records: bool, now: MonotonicMs) -> u32 {
        const PERIOD: u32 = (1 << 24) - 1;
        let now = 1 + (now / 1000).rem_euclid(PERIOD.into()) as u32;
        let [low, middle, high] = self.stall.0.take();
        if !has_records {
            return 0;
        }
        let known = u32::from_le_bytes([low, middle, high, 0]);
        let start = if known == 0 { now } else { known };
        let [low, middle, high, _] = start.to_le_bytes();
        self.stall.0.set([low, middle, high]);
        (now + PERIOD - start) % PERIOD
    }

    /// Continues the stall of the offset that this one replaces: a stuck consumer may keep
    /// committing the same offset.
    pub fn inherit_stall(&mut self, replaced: &Offset) {
        if self.offset == replaced.offset {
            self.stall = replaced.stall.clone();
        }
    }

    pub fn metadata(&self) -> &str {
        self.extra.as_ref().map_or("", |extra| &extra.metadata)
    }

    pub fn pending(&self) -> &[PendingOffset] {
        self.extra.as_ref().map_or(&[], |extra| &extra.pending)
    }

    /// Returns the pending offsets that it had.
    pub fn replace_pending(&mut self, pending: Vec<PendingOffset>) -> Vec<PendingOffset> {
        let old = &mut self.extra.get_or_insert_default().pending;
        let old = std::mem::replace(old, pending.into());
        if self.extra_bytes() == 0 && self.pending().is_empty() {
            self.extra = None;
        }
        old.into()
    }

    /// The heap size of the metadata and the expiry time.
    pub fn extra_bytes(&self) -> usize {
        let is_used = |extra: &&Extra| extra.expires_at.is_some() || !extra.metadata.is_empty();
        let bytes = |extra: &Extra| allocated(size_of::<Extra>()) + allocated(extra.metadata.len());
        self.extra.as_deref().filter(is_used).map_or(0, bytes)
    }

    pub fn heap_bytes(&self) -> usize {
        self.extra_bytes() + self.pending().iter().map(PendingOffset::bytes).sum::<usize>()
    }

    /// Retention counts from the commit or from `not_before`, whichever is later. An offset does
    /// not expire while others are pending, because its tombstone would delete them too.
    pub fn has_expired(&self, retention_ms: i64, not_before: WallMs, wall: WallMs) -> bool {
        let usual = self.committed_at.max(not_before).saturating_add(retention_ms);
        let asked = self.extra.as_ref().and_then(|extra| extra.expires_at);
        asked.unwrap_or(usual) < wall && self.pending().is_empty()
    }

    /// Lowers the offsets of the topic `id` that lie beyond a crash truncation to the end of their
    /// commit's leader epoch. Otherwise the group would skip the records that reuse the lost
    /// offsets. An offset for which `epoch_end` has no answer yet is left for the next call.
    /// Returns how many were lowered.
    pub fn follow_truncation(
        &mut self,
        stored_id: TopicId,
        id: TopicId,
        partition: &PartitionEntry,
        epoch_end: &mut impl FnMut(&PartitionEntry, i32) -> Option<i64>,
    ) -> u64 {
        let mut lowered = 0;
        for pending in self.extra.iter_mut().flat_map(|extra| &mut extra.pending) {
            lowered += pending.offset.follow_truncation(pending.topic_id, id, partition, epoch_end);
        }
        if is_same_topic(stored_id, id)
            && (0..epoch(partition)).contains(&self.log_epoch)
            && let Some(end) = epoch_end(partition, self.log_epoch)
        {
            self.log_epoch = ANY_EPOCH;
            if end < self.offset {
                (self.offset, self.leader_epoch) = (end, ANY_EPOCH);
                lowered += 1;
            }
        }
        lowered
    }
}
