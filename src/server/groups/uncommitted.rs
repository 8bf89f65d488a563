//! Stalls in the partitions that a group subscribes to and has no committed offset for.
//!
//! The coordinator does not know where a member starts in such a partition, and one that starts at
//! the end has nothing to commit until a record arrives. So a stall begins only with a record that
//! is appended after a lag report has first seen the subscription.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::Relaxed;

use super::membership::Membership;
use super::offsets::Offsets;
use super::round::MonotonicMs;
use crate::metadata::catalogue::{Catalogue, PartitionEntry};
use crate::types::Handle;

/// One group's partitions without a committed offset as of the last report, sorted by handle.
#[derive(Default)]
pub(super) struct Uncommitted(Cell<Box<[PartitionWatch]>>);

#[derive(Copy, Clone)]
struct PartitionWatch {
    handle: Handle,
    /// The high watermark at the first report.
    first_end: i64,
    stalled_since: Option<MonotonicMs>,
}

/// The state of one report's pass over all groups.
pub(super) struct UncommittedScan<'a> {
    catalogue: &'a Catalogue,
    now: MonotonicMs,
    /// The number of partitions that may still be watched.
    watches_left: usize,
    /// The pairs of group and topic that did not fit.
    omitted: usize,
}

impl<'a> UncommittedScan<'a> {
    /// The watches of all groups take at most `bytes_max`.
    pub fn new(catalogue: &'a Catalogue, bytes_max: usize, now: MonotonicMs) -> Self {
        // A group's list has an allocation of its own, which may double the cost of one watch.
        let watches_left = bytes_max / (2 * size_of::<PartitionWatch>());
        UncommittedScan { catalogue, now, watches_left, omitted: 0 }
    }

    pub fn omitted(&self) -> usize {
        self.omitted
    }

    /// Updates a group's watches. Returns the longest stall of each topic that has any, in seconds.
    pub fn stalls(
        &mut self,
        uncommitted: &Uncommitted,
        members: &Membership,
        offsets: &Offsets,
    ) -> BTreeMap<&'a str, u32> {
        let (catalogue, before) = (self.catalogue, uncommitted.0.take());
        let subscribed = members.topics(catalogue, |name| catalogue.topic(name).is_some());
        let subscribed: BTreeSet<String> = subscribed.into_iter().flatten().collect();
        let committed = offsets.committed(catalogue).map(|(topic, all)| (&topic.name, all));
        let mut committed: BTreeMap<_, _> =
            committed.filter(|(name, _)| subscribed.contains(*name)).collect();
        let (mut watches, mut stalls) = (Vec::new(), BTreeMap::new());
        for topic in subscribed.iter().filter_map(|name| catalogue.topic(name)) {
            let known = committed.remove(&topic.name).into_iter().flatten();
            let known: BTreeSet<i32> =
                known.filter(|one| one.offset >= 0).map(|one| one.partition).collect();
            let missing = topic.partitions.len().saturating_sub(known.len());
            let Some(left) = self.watches_left.checked_sub(missing) else {
                self.omitted += 1;
                continue;
            };
            self.watches_left = left;
            for (index, partition) in (0..).zip(&topic.partitions) {
                if known.contains(&index) || !partition.gauges.is_open() {
                    continue;
                }
                let watch = PartitionWatch::next(&before, partition, self.now);
                // Scrapes are whole seconds apart, so without rounding their jitter would show.
                let seconds =
                    watch.stalled_since.map_or(0, |since| (self.now - since + 500) / 1000);
                let longest: &mut u32 = stalls.entry(&*topic.name).or_default();
                *longest = (*longest).max(seconds as u32);
                watches.push(watch);
            }
        }
        watches.sort_unstable_by_key(|watch| watch.handle.0);
        uncommitted.0.set(watches.into());
        stalls
    }
}

impl PartitionWatch {
    /// Continues the partition's watch in `before`, or begins one.
    fn next(before: &[PartitionWatch], partition: &PartitionEntry, now: MonotonicMs) -> Self {
        let (handle, gauges) = (partition.handle, &partition.gauges);
        let found = before.binary_search_by_key(&handle.0, |watch| watch.handle.0);
        let known = found.ok().map(|at| before[at]);
        // A truncation may have lowered the end.
        let end = gauges.high_watermark.load(Relaxed);
        let first_end = known.map_or(end, |watch| watch.first_end.min(end));
        let next = first_end.max(gauges.start.load(Relaxed));
        let has_records = next < gauges.scraped_committed_end.load(Relaxed);
        let since = known.and_then(|watch| watch.stalled_since).unwrap_or(now);
        PartitionWatch { handle, first_end, stalled_since: has_records.then_some(since) }
    }
}
