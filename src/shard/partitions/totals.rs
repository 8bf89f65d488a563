//! The totals of all logs' counters, maintained incrementally: a refresh visits the partitions that
//! have changed, a slice of them in each event-loop iteration. A deleted partition keeps its
//! counters in the totals, but not its gauges.

use std::collections::VecDeque;
use std::sync::atomic::Ordering::Relaxed;

use super::Partitions;
use crate::log::{LogCounters, Partition};
use crate::shard::counters::ShardCounters;

/// The most partitions that one step of a refresh visits. Each costs several cache misses.
const REFRESH_SLICE: usize = 32;

/// A refresh of the totals in progress. It covers the changes before its start, so it ends even if
/// partitions change faster than it visits them.
#[derive(Copy, Clone, Debug)]
pub(crate) struct TotalsRefresh {
    /// The value of `Totals::visited` at which the refresh is finished.
    until: u64,
}

/// One partition's contribution to the totals.
#[derive(Copy, Clone, Debug, Default)]
pub(super) struct PartitionTotals {
    log: LogCounters,
    now: Gauges,
}

#[derive(Copy, Clone, Debug, Default)]
struct Gauges {
    unflushed_bytes: u64,
    records_unwritten: u64,
    records_unflushed: u64,
    files_open: u64,
    damaged_ranges: u64,
    producers_known: u64,
    index_bytes: usize,
}

#[derive(Debug, Default)]
pub(super) struct Totals {
    counters: ShardCounters,
    index_bytes: usize,
    /// The slots whose share is stale, oldest first and without duplicates.
    changed: VecDeque<u32>,
    /// The number of slots ever taken from `changed`.
    visited: u64,
}

impl PartitionTotals {
    fn of(partition: &Partition) -> PartitionTotals {
        let (staged, written) = (partition.staged_end().get(), partition.written_end().get());
        let now = Gauges {
            unflushed_bytes: partition.unflushed_bytes(),
            records_unwritten: (staged - written) as u64,
            records_unflushed: (written - partition.durable_end().get()) as u64,
            files_open: partition.open_files() as u64,
            damaged_ranges: partition.damage().0,
            producers_known: partition.producers_known() as u64,
            index_bytes: partition.index_bytes(),
        };
        PartitionTotals { log: partition.counters(), now }
    }

    fn counters(&self) -> ShardCounters {
        let PartitionTotals { log, now } = self;
        ShardCounters {
            batches: log.batches,
            writes: log.writes,
            flushes: log.flushes,
            flush_waiters: log.acks,
            segments_rolled: log.rolls,
            segments_ready: log.segments_ready,
            segments_recycled: log.segments_recycled,
            segments_deleted: log.segments_deleted,
            bytes_deleted: log.bytes_deleted,
            segments_from_the_future: log.segments_from_the_future,
            duplicates: log.duplicates,
            out_of_order: log.out_of_order,
            producers_expired: log.producers_expired,
            unflushed_bytes: now.unflushed_bytes,
            records_unwritten: now.records_unwritten,
            records_unflushed: now.records_unflushed,
            files_open: now.files_open,
            damaged_ranges: now.damaged_ranges,
            producers_known: now.producers_known,
            ..ShardCounters::default()
        }
    }
}

impl Totals {
    /// Reserves capacity for this many slots, so that marking one as changed never allocates.
    pub fn reserve(&mut self, slots: usize) {
        self.changed.reserve(slots.saturating_sub(self.changed.len()));
    }

    /// Memory of all indexes, as of the last refresh.
    pub fn index_bytes(&self) -> usize {
        self.index_bytes
    }

    fn replace(&mut self, old: &PartitionTotals, new: &PartitionTotals) {
        self.index_bytes = self.index_bytes - old.now.index_bytes + new.now.index_bytes;
        self.counters.replace(&old.counters(), &new.counters());
    }
}

impl Partitions {
    /// Marks a partition's share as stale.
    pub(super) fn mark_changed(&mut self, slot: u32) {
        if let Some(partition) = self.get(slot)
            && !std::mem::replace(&mut partition.is_changed, true)
        {
            self.totals.changed.push_back(slot);
        }
    }

    pub fn begin_refresh(&self) -> TotalsRefresh {
        TotalsRefresh { until: self.totals.visited + self.totals.changed.len() as u64 }
    }

    /// Updates one slice of the stale shares. Returns true if the refresh is finished.
    pub fn step_refresh(&mut self, refresh: TotalsRefresh) -> bool {
        for _ in 0..REFRESH_SLICE {
            if self.totals.visited >= refresh.until {
                break;
            }
            let Some(slot) = self.totals.changed.pop_front() else { return true };
            self.totals.visited += 1;
            let Some(partition) = self.get(slot) else { continue };
            partition.is_changed = false;
            partition.marks.scraped_last_stable.store(partition.log.last_stable().get(), Relaxed);
            partition.marks.scraped_committed_end.store(partition.log.committed_end(), Relaxed);
            let new = PartitionTotals::of(&partition.log);
            let old = std::mem::replace(&mut partition.share, new);
            self.totals.replace(&old, &new);
        }
        self.totals.visited >= refresh.until
    }

    /// The totals as of the last refresh.
    pub fn totals(&self) -> ShardCounters {
        let mut counters = self.totals.counters;
        self.journals.add_gauges(&mut counters);
        counters
    }

    /// Removes a closing partition's gauges from the totals, and keeps its counters.
    pub(super) fn retire_counts(&mut self, slot: u32) {
        let Some(partition) = self.get(slot) else { return };
        partition.is_changed = false;
        let left = PartitionTotals { log: partition.log.counters(), now: Gauges::default() };
        let old = std::mem::take(&mut partition.share);
        self.totals.replace(&old, &left);
        self.totals.changed.retain(|one| *one != slot);
    }
}
