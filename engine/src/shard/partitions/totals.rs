//! The totals of all logs' counters, maintained incrementally: a refresh visits the partitions that
//! have changed, a slice of them in each event-loop iteration. A deleted partition keeps its
//! counters in the totals, but not its gauges.

use std::collections::VecDeque;

use super::Slots;
use crate::log::{LogCounters, Partition, RouteCounts};
use crate::metrics::counters::Counters;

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
struct PartitionTotals {
    log: LogCounters,
    routes: RouteCounts,
    now: Gauges,
}

#[derive(Copy, Clone, Debug, Default)]
struct Gauges {
    unflushed_bytes: u64,
    records_unwritten: u64,
    records_unflushed: u64,
    files_open: u64,
    damaged_ranges: u64,
    is_uncleanable: bool,
    producers_known: u64,
    index_bytes: usize,
}

#[derive(Copy, Clone, Debug, Default)]
struct SlotTotals {
    share: PartitionTotals,
    is_changed: bool,
}

#[derive(Debug, Default)]
pub(super) struct Totals {
    slots: Vec<SlotTotals>,
    counters: Counters,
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
            is_uncleanable: partition.is_uncleanable(),
            producers_known: partition.producers_known() as u64,
            index_bytes: partition.index_bytes(),
        };
        PartitionTotals { log: partition.counters(), routes: partition.route_counts(), now }
    }

    fn counters(&self) -> Counters {
        let PartitionTotals { log, routes, now } = self;
        Counters {
            appends_in_place: routes.in_place(log.appends),
            appends_dsync: routes.dsync,
            appends_write_through: routes.write_through,
            appends_write_behind: routes.write_behind,
            appends_gathered: routes.gathered,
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
            uncleanable_partitions: now.is_uncleanable.into(),
            producers_known: now.producers_known,
            ..Counters::default()
        }
    }
}

impl Totals {
    /// Prepares a slot, and reserves capacity so that marking it as changed never allocates.
    pub fn add(&mut self, slot: u32) {
        self.slots.resize(self.slots.len().max(slot as usize + 1), SlotTotals::default());
        self.changed.reserve(self.slots.len() - self.changed.len());
    }

    /// Marks a partition's share as stale.
    pub fn mark_changed(&mut self, slot: u32) {
        if !std::mem::replace(&mut self.slots[slot as usize].is_changed, true) {
            self.changed.push_back(slot);
        }
    }

    pub fn begin_refresh(&self) -> TotalsRefresh {
        TotalsRefresh { until: self.visited + self.changed.len() as u64 }
    }

    /// Updates one slice of the stale shares. Returns true if the refresh is finished.
    pub fn step_refresh(&mut self, refresh: TotalsRefresh, partitions: &Slots) -> bool {
        for _ in 0..REFRESH_SLICE {
            if self.visited >= refresh.until {
                break;
            }
            let Some(slot) = self.changed.pop_front() else { return true };
            self.visited += 1;
            let known = &mut self.slots[slot as usize];
            known.is_changed = false;
            let Some(partition) = &partitions[slot as usize] else { continue };
            partition.publish_for_metrics();
            let new = PartitionTotals::of(partition.log());
            let old = std::mem::replace(&mut known.share, new);
            self.replace(&old, &new);
        }
        self.visited >= refresh.until
    }

    /// Removes a closed log's gauges from the totals, and keeps its counters.
    pub fn retire(&mut self, slot: u32, log: &Partition) {
        let old = std::mem::take(&mut self.slots[slot as usize]).share;
        self.replace(
            &old,
            &PartitionTotals {
                log: log.counters(),
                routes: log.route_counts(),
                now: Gauges::default(),
            },
        );
        self.changed.retain(|one| *one != slot);
    }

    /// The totals as of the last refresh.
    pub fn counters(&self) -> &Counters {
        &self.counters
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
