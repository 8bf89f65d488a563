//! The state of a bucket after some tick. The root is a checkpoint of it, and the owner and all
//! readers get the later states by applying the same ticks.

use std::collections::{BTreeMap, HashSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::document::{Document, pairs};
use super::key::PartitionPrefix;
use super::manifest::{Manifest, validate_epochs};
use super::producers::DeletedBatches;
use super::root::Root;
use super::tick::{
    AccessCopy, CutStatus, NextPlacement, NodeState, TailChange, Tick, TickCatalogue,
    TopicOverrides,
};
use crate::clock::ClockHistory;
use crate::format::checkpoint::EpochStart;

/// No server writes this many ticks, and counting on from here cannot overflow.
const SEQUENCE_MAX: u64 = 1 << 62;

/// A segment records its first pauses of at least this many ticks as gaps, so that a quiet log
/// neither keeps the ticks of busy ones in the bucket, nor makes a restore read them.
const GAP_TICKS_MIN: u64 = 16;
const GAPS_MAX: usize = 8;

/// Version 2 of the root. Version 1 is a [`Root`] alone, and reads as one with an empty journal.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct BucketState {
    #[serde(flatten)]
    pub root: Root,
    #[serde(default)]
    pub journal: JournalState,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct JournalState {
    /// The sequence number of the first object that this state does not include.
    pub next: u64,
    /// False until the first tick, so also in a bucket of version 1.
    pub has_ticks: bool,
    /// The last object is the last tick of a clean stop.
    pub has_ended: bool,
    /// A new owner has written this root, and is about to write its fence.
    pub is_claimed: bool,
    /// The leader epoch that the last takeover has given to all logs.
    pub leader_epoch: i32,
    /// The leader epoch of the owner that it has replaced, unless it was allowed to skip damage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_epoch: Option<i32>,
    /// The owner's clock at the last tick, by which its successor tells a wrong one of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<ClockHistory>,
    /// The logs of which that takeover has found only a part, with the offset at which it ends.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub partly_taken: BTreeMap<PartitionPrefix, i64>,
    pub node: NodeState,
    pub access: Option<AccessCopy>,
    #[serde(default)]
    pub overrides: TopicOverrides,
    #[serde(default)]
    pub placement: NextPlacement,
    pub tails: BTreeMap<PartitionPrefix, LogTail>,
}

/// The journal's part of a log's copy: the segments after those of its manifest.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct LogTail {
    pub is_in_cut: bool,
    pub log_start: i64,
    pub end: i64,
    pub epochs: Vec<EpochStart>,
    pub segments: Vec<TailSegment>,
    /// Only a log with `remote.acks` keeps these up to date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted: Option<DeletedBatches>,
    /// The end at the last takeover, if the log was in the cut then. The replaced owner may remove
    /// its records before that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_at: Option<i64>,
}

/// The first bytes of a segment, which are spread over ticks.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct TailSegment {
    pub base: i64,
    pub end: i64,
    pub bytes: u64,
    /// All its extents are in these ticks.
    pub ticks: Range<u64>,
    /// None of its extents is in these parts of that range. They are in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Range<u64>>,
    /// The time of the first tick.
    pub since_ms: i64,
    /// The position and the CRC-32C of its last extent, which a restarted owner compares.
    pub last_position: u64,
    pub last_crc: u32,
}

impl BucketState {
    /// Fails unless the tick is the next one, and its extents continue the tails.
    pub fn check(&self, tick: &Tick) -> Result<(), String> {
        self.tails_after(tick).map(drop)
    }

    fn tails_after(&self, tick: &Tick) -> Result<Vec<LogTail>, String> {
        if tick.sequence != self.journal.next {
            return Err(format!("it is tick {}, not {}", tick.sequence, self.journal.next));
        }
        let changed = tick.logs.iter().map(|change| {
            let mut tail = self.journal.tails.get(&change.log).cloned().unwrap_or_default();
            tail.apply(change, tick).map_err(|why| format!("{}: {why}", change.log))?;
            Ok(tail)
        });
        changed.collect()
    }

    /// Applies the next tick, or changes nothing if it fails the check.
    pub fn apply(&mut self, tick: &Tick) -> Result<(), String> {
        for (tail, change) in self.tails_after(tick)?.into_iter().zip(&tick.logs) {
            let tails = &mut self.journal.tails;
            match change.status {
                CutStatus::Dropped => tails.remove(&change.log),
                _ => tails.insert(change.log.clone(), tail),
            };
        }
        if let Some(catalogue) = &tick.catalogue {
            self.set_catalogue(catalogue.clone());
        }
        let BucketState { root, journal } = self;
        root.committed_ms = root.committed_ms.max(tick.time_ms);
        root.next_producer_id = root.next_producer_id.max(tick.next_producer_id);
        root.interval_ms = tick.interval_ms;
        journal.clock.clone_from(&tick.clock);
        (journal.next, journal.has_ticks, journal.has_ended) =
            (journal.next + 1, true, tick.is_last);
        Ok(())
    }

    /// What is known of the owner's clock.
    pub fn clock(&self) -> ClockHistory {
        self.journal.clock.clone().unwrap_or(ClockHistory::at(self.root.committed_ms))
    }

    /// Returns true if the owner has stopped cleanly, and nobody has begun to take its place.
    pub fn is_handed_over(&self) -> bool {
        self.journal.has_ended && !self.journal.is_claimed
    }

    /// Passes a fence, or an object that cannot be used.
    pub fn skip(&mut self) {
        (self.journal.next, self.journal.has_ended) = (self.journal.next + 1, false);
    }

    fn set_catalogue(
        &mut self,
        TickCatalogue { cluster_id, node, mut topics, access, overrides, placement }: TickCatalogue,
    ) {
        let (manifests, mut logs) = (BTreeMap::from_iter(self.root.manifests()), HashSet::new());
        for topic in &mut topics {
            let prefixes: Vec<_> =
                (0..topic.partitions.len() as u32).map(|it| topic.prefix(it)).collect();
            for (prefix, manifest) in prefixes.into_iter().zip(&mut topic.partitions) {
                *manifest = manifests.get(&prefix).copied();
                logs.insert(prefix);
            }
        }
        (self.journal.node, self.journal.overrides) = (node, overrides);
        self.journal.placement = placement;
        self.journal.tails.retain(|prefix, _| logs.contains(prefix));
        (self.root.cluster_id, self.root.topics, self.journal.access) =
            (cluster_id, topics, access);
    }
}

impl JournalState {
    /// Drops the segments that a log's new manifest has.
    pub fn trim(&mut self, log: &PartitionPrefix, manifest: &Manifest) {
        if let (Some(tail), Some(end)) = (self.tails.get_mut(log), manifest.segments_end()) {
            tail.segments.retain(|segment| segment.end > end);
        }
    }

    /// The ticks before `next` that a restore reads. A segment that may still grow also needs those
    /// after its last one, unless they are sure to become a gap.
    pub fn needed_ticks(&self) -> Vec<Range<u64>> {
        let segments = self.tails.values().flat_map(|tail| &tail.segments);
        let growing =
            self.tails.values().filter(|it| it.is_in_cut).filter_map(|it| it.segments.last());
        let pauses =
            growing.filter(|it| !it.is_gap_until(self.next)).map(|it| it.ticks.end..self.next);
        merged(segments.flat_map(|it| it.ticks_from(0)).chain(pauses).collect())
    }
}

/// Returns the union of the ranges, as disjoint ones in order.
pub fn merged(mut ranges: Vec<Range<u64>>) -> Vec<Range<u64>> {
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, last| {
        let overlaps = next.start <= last.end;
        if overlaps {
            last.end = last.end.max(next.end);
        }
        overlaps
    });
    ranges
}

impl LogTail {
    pub fn bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.bytes).sum()
    }

    pub fn deleted_before(&self) -> i64 {
        self.deleted.as_ref().map_or(0, |deleted| deleted.before)
    }

    /// Returns true if the change would leave the tail as it is.
    pub fn includes(&self, change: &TailChange) -> bool {
        let status = if self.is_in_cut { CutStatus::Included } else { CutStatus::Excluded };
        (change.status, change.log_start, change.end) == (status, self.log_start, self.end)
            && change.epochs.is_empty()
            && change.extents.is_empty()
            && change.deleted.is_none()
            && !self.segments.iter().any(|segment| segment.is_deleted_by(change))
    }

    fn apply(&mut self, change: &TailChange, tick: &Tick) -> Result<(), String> {
        for extent in &change.extents {
            let mut segment =
                self.segments.pop_if(|last| last.base == extent.segment).unwrap_or(TailSegment {
                    base: extent.segment,
                    ticks: tick.sequence..tick.sequence,
                    since_ms: tick.time_ms,
                    ..TailSegment::default()
                });
            if segment.bytes != extent.position {
                return Err(format!("segment {} continues at the wrong byte", segment.base));
            }
            (segment.end, segment.bytes) = (extent.end, extent.in_segment().end);
            (segment.last_position, segment.last_crc) = (extent.position, extent.crc);
            if segment.is_gap_until(tick.sequence) {
                segment.gaps.push(segment.ticks.end..tick.sequence);
            }
            segment.ticks.end = tick.sequence + 1;
            self.segments.push(segment);
        }
        self.segments.retain(|segment| !segment.is_deleted_by(change));
        (self.log_start, self.end) = (change.log_start, change.end);
        self.is_in_cut = change.status == CutStatus::Included;
        if !change.epochs.is_empty() {
            self.epochs.clone_from(&change.epochs);
        }
        if change.deleted.is_some() {
            self.deleted.clone_from(&change.deleted);
        }
        self.validate(tick.sequence + 1)
    }

    fn validate(&self, next: u64) -> Result<(), String> {
        let is_valid = |it: &TailSegment| {
            (0..it.end).contains(&it.base)
                && it.end <= self.end
                && [it.last_position, it.bytes, u32::MAX.into()].is_sorted()
                && [it.ticks.start, it.ticks.end, next].is_sorted()
                && it.bounds().is_sorted()
        };
        let is_ordered = pairs(&self.segments).all(|(a, b)| a.end <= b.base);
        if self.log_start < 0 || self.end < 0 || !is_ordered || !self.segments.iter().all(is_valid)
        {
            return Err("its tail has impossible offsets or sizes".into());
        }
        validate_epochs(&self.epochs)
    }
}

impl TailSegment {
    /// The ticks from `first` on that may have its extents.
    pub fn ticks_from(&self, first: u64) -> Vec<Range<u64>> {
        let bounds: Vec<u64> = self.bounds().collect();
        let runs = bounds.as_chunks().0.iter().map(|[start, end]| first.max(*start)..*end);
        runs.filter(|run| !run.is_empty()).collect()
    }

    /// The start and the end of each run of ticks between the gaps.
    fn bounds(&self) -> impl Iterator<Item = u64> {
        let gaps = self.gaps.iter().flat_map(|gap| [gap.start, gap.end]);
        [self.ticks.start].into_iter().chain(gaps).chain([self.ticks.end])
    }

    fn is_gap_until(&self, sequence: u64) -> bool {
        self.gaps.len() < GAPS_MAX && sequence >= self.ticks.end + GAP_TICKS_MIN
    }

    /// A segment that may still grow stays whole, so that no byte is uploaded again.
    fn is_deleted_by(&self, change: &TailChange) -> bool {
        self.end <= change.log_start && self.base < change.active
    }
}

impl Document for BucketState {
    const KIND: &'static str = Root::KIND;
    const VERSION: u32 = 2;

    fn validate(&self) -> Result<(), String> {
        let JournalState { next, leader_epoch, tails, .. } = &self.journal;
        if *next > SEQUENCE_MAX || *leader_epoch < 0 {
            return Err("the journal's sequence number or leader epoch is impossible".into());
        }
        for (log, tail) in tails {
            tail.validate(*next).map_err(|why| format!("{log}: {why}"))?;
        }
        self.root.validate()
    }
}
