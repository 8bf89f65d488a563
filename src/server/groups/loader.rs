//! Rebuilds the groups from `__consumer_offsets`, within the memory budget.
//!
//! A group is loaded completely or not at all. Requests for a group that does not fit are rejected;
//! its records stay on disk for a restart with more memory.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use ringlog_kafka::stored::{GroupRecord, OFFSETS_TOPIC, OffsetKey, StoredGroup, StoredOffset};
use ringlog_kafka::stored_consumers::ConsumerGroupRecord;

use super::budget::{ADVICE, Budget};
use super::classic::Members;
use super::index::OffsetIndex;
use super::offset::{Offset, PendingOffset};
use super::placement::{NameFilter, Placement};
use super::round::{Clocks, LOG_EPOCH_HEADER, TOPIC_ID_HEADER};
use super::table::{Group, GroupTable};
use crate::messages::internal::{InternalReply, InternalRequest, PartitionEpoch};
use crate::metadata::catalogue::{Catalogue, PartitionEntry};
use crate::server::state_store::{LoadedRecord, RecordKind, StateStore};
use crate::types::ShardId;

/// The maximum number of passes over the topic to load groups that did not fit at first.
const PASSES_MAX: usize = 16;
const EPOCH_QUERIES_MAX: usize = 8192;
const MEMBER_BYTES_MIN: usize = 512;
/// The least heap bytes that an element of a consumer group's record takes once it is loaded.
const ITEM_BYTES_MIN: usize = 24;

pub(super) struct Loader<'a> {
    pub table: &'a mut GroupTable,
    pub placement: &'a mut Placement,
    pub store: &'a StateStore,
    pub budget: Budget,
    pub clocks: &'a dyn Fn() -> Clocks,
}

/// Record counts of one partition's load.
#[derive(Default)]
struct LoadCounts {
    records: u64,
    malformed: u64,
}

impl Loader<'_> {
    /// Returns true if at least one partition could be read.
    pub fn load(&mut self, partitions: &[usize], catalogue: &Catalogue) -> bool {
        if !self.pass(partitions, None) {
            return false;
        }
        // Groups that were deleted later in the log may have displaced others.
        for _ in 1..PASSES_MAX {
            if self.placement.oversized.is_empty()
                || self.table.bytes() >= self.budget.state_bytes()
            {
                break;
            }
            let wanted = std::mem::take(&mut self.placement.oversized);
            self.pass(&self.placement.partitions.loaded(), Some(&wanted));
            if self.placement.oversized.len() >= wanted.len() {
                break;
            }
        }
        self.evict_for_rebalances();
        let keys = || self.table.iter().map(|(name, group)| (&name[..], group.partition));
        self.placement.partitions.infer_partitions(keys);
        self.follow_truncations(catalogue);
        true
    }

    /// Reads the partitions once, for the `wanted` groups or for all that are not in memory.
    fn pass(&mut self, partitions: &[usize], wanted: Option<&NameFilter>) -> bool {
        let (store, mut has_loaded) = (self.store, false);
        for &partition in partitions {
            let mut counts = LoadCounts::default();
            match store
                .load(partition, &mut |record| self.apply(partition, wanted, record, &mut counts))
            {
                Ok(damaged) => {
                    has_loaded = true;
                    self.placement.partitions.set_loaded(partition);
                    if wanted.is_none() {
                        log_findings(partition, damaged + counts.malformed);
                    }
                }
                Err(error) => {
                    self.placement.partitions.set_failed(partition, &error);
                    if counts.records > 0 || wanted.is_some() {
                        self.table.forget(partition);
                    }
                }
            }
        }
        if has_loaded {
            let now = (self.clocks)().now;
            self.table.update_all(|group, _| {
                if std::mem::take(&mut group.is_loading) {
                    group.members.classic.resume(now);
                }
            });
        }
        has_loaded
    }

    fn apply(
        &mut self,
        partition: usize,
        wanted: Option<&NameFilter>,
        record: LoadedRecord<'_>,
        counts: &mut LoadCounts,
    ) {
        counts.records += 1;
        match record.kind {
            RecordKind::Plain | RecordKind::Transactional { .. } => {}
            RecordKind::Marker { producer_id, commit } => {
                // Groups that an earlier pass has loaded have seen this marker, and later offsets.
                let is_covered = |group: &Group| group.is_loading && group.partition == partition;
                return self.table.end_transaction(producer_id, commit, is_covered);
            }
            RecordKind::Damage => return,
        }
        let Ok(parsed) = self.parse(&record) else { return counts.malformed += 1 };
        let Some(parsed) = parsed else {
            return self.apply_consumers(partition, wanted, &record, counts);
        };
        // Nothing but offsets is ever written in a transaction.
        if record.kind != RecordKind::Plain && !matches!(parsed, GroupRecord::Offset(_, Some(_))) {
            return counts.malformed += 1;
        }
        let name: Rc<str> = match &parsed {
            GroupRecord::Offset(OffsetKey { group, .. }, _) | GroupRecord::Group(group, _) => {
                group.as_str().into()
            }
        };
        let (budget, clocks) = (self.budget, self.clocks);
        self.update(&name, partition, wanted, |group, index| match parsed {
            GroupRecord::Offset(key, offset) => replay_offset(group, &key, offset, record, index),
            GroupRecord::Group(_, stored) => {
                group.members.classic =
                    Members::from_stored(group.members.group(), stored.unwrap_or_default());
                if group.members.classic.bytes() > budget.members_bytes_max() {
                    group.members.classic.expel_all(clocks().wall);
                }
            }
        });
    }

    fn apply_consumers(
        &mut self,
        partition: usize,
        wanted: Option<&NameFilter>,
        record: &LoadedRecord<'_>,
        counts: &mut LoadCounts,
    ) {
        let items_max = self.budget.members_bytes_max() / ITEM_BYTES_MIN;
        match ConsumerGroupRecord::parse(record.key, record.value, items_max) {
            Ok(None) => {}
            Ok(Some((name, parsed))) if record.kind == RecordKind::Plain => {
                self.update(&name, partition, wanted, |group, _| {
                    group.members.replay(parsed, record.value.is_none());
                });
            }
            _ => counts.malformed += 1,
        }
    }

    /// Runs `replay` on a group that this pass loads, and evicts the group if memory runs out.
    fn update(
        &mut self,
        name: &str,
        partition: usize,
        wanted: Option<&NameFilter>,
        replay: impl FnOnce(&mut Group, &mut OffsetIndex),
    ) {
        let is_wanted = match self.table.get(name) {
            Some(group) => group.is_loading,
            None => {
                wanted.is_none_or(|wanted| wanted.contains(name))
                    && !self.placement.oversized.contains(name)
            }
        };
        if !is_wanted {
            return;
        }
        self.table.update(name, partition, |group, index| {
            (group.partition, group.is_loading) = (partition, true);
            replay(group, index);
        });
        if self.table.bytes() > self.budget.state_bytes_max() {
            self.evict(name);
        }
    }

    /// A group whose members do not fit is loaded without them, and they must rejoin.
    fn parse(
        &self,
        record: &LoadedRecord<'_>,
    ) -> Result<Option<GroupRecord>, ringlog_kafka::Malformed> {
        let members_max = self.budget.members_bytes_max() / MEMBER_BYTES_MIN;
        GroupRecord::parse_within(record.key, record.value, members_max).or_else(|malformed| {
            match GroupRecord::parse(record.key, None)? {
                Some(GroupRecord::Group(name, _))
                    if record.value.is_some_and(|v| v.len() > members_max) =>
                {
                    let protocol_type = ringlog_kafka::consumer::PROTOCOL_TYPE.into();
                    let current_state_timestamp = (self.clocks)().wall;
                    let empty = StoredGroup {
                        protocol_type,
                        current_state_timestamp,
                        ..Default::default()
                    };
                    Ok(Some(GroupRecord::Group(name, Some(empty))))
                }
                _ => Err(malformed),
            }
        })
    }

    fn evict(&mut self, name: &str) {
        self.table.update(name, 0, Group::clear);
        self.placement.oversized.insert(name);
    }

    /// Evicts groups until the remaining ones have the memory to rebalance.
    fn evict_for_rebalances(&mut self) {
        if self.placement.oversized.is_empty() {
            return;
        }
        while self.table.bytes() > self.budget.state_bytes() {
            let last = self
                .table
                .iter()
                .rev()
                .find(|(_, group)| group.members.classic.waiting().next().is_none());
            let Some(name) = last.map(|(name, _)| Rc::clone(name)) else { break };
            self.evict(&name);
        }
        tracing::error!(
            "{OFFSETS_TOPIC} holds more than fits into the {} MiB for offsets and members: \
             about {} consumer groups are not served, and their offsets stay stored; {ADVICE}, \
             then restart it",
            self.budget.state_bytes() >> 20,
            self.placement.oversized.len()
        );
    }

    /// Lowers committed offsets that lie beyond a log truncation. Leader epochs change only when a
    /// log opens, so once per load suffices. Nothing is written: a reload gives the same result.
    pub fn follow_truncations(&mut self, catalogue: &Catalogue) {
        let (mut ends, mut lowered) = (HashMap::new(), 0);
        loop {
            let mut unknown = HashMap::new();
            let mut epoch_end = |partition: &PartitionEntry, epoch| {
                let query = PartitionEpoch { handle: partition.handle, epoch };
                let end = ends.get(&query).copied();
                if end.is_none() && unknown.len() < EPOCH_QUERIES_MAX {
                    unknown.insert(query, partition.shard);
                }
                end
            };
            self.table.update_all(|group, _| {
                lowered += group.offsets.follow_truncation(catalogue, &mut epoch_end);
            });
            if unknown.is_empty() {
                break;
            }
            ends = self.epoch_ends(unknown);
        }
        if lowered > 0 {
            tracing::warn!(
                "{lowered} committed offsets pointed past records lost in a crash: their groups \
                 resume at the first lost offset"
            );
        }
    }

    /// An unknown end offset becomes `i64::MAX`, which lowers nothing.
    fn epoch_ends(
        &self,
        queries: HashMap<PartitionEpoch, ShardId>,
    ) -> HashMap<PartitionEpoch, i64> {
        let mut by_shard: BTreeMap<u16, Vec<PartitionEpoch>> = BTreeMap::new();
        for (query, shard) in queries {
            by_shard.entry(shard.0).or_default().push(query);
        }
        let requests = by_shard
            .iter()
            .map(|(shard, all)| (ShardId(*shard), InternalRequest::EpochEnds(all.clone())));
        let results = self.store.transport().exchange(requests.collect());
        let mut ends = HashMap::new();
        for (queries, result) in by_shard.into_values().zip(results) {
            let found =
                if let Ok(InternalReply::EpochEnds(found)) = result { found } else { Vec::new() };
            let found = found.into_iter().chain(std::iter::repeat(None));
            ends.extend(queries.into_iter().zip(found.map(|end| end.unwrap_or(i64::MAX))));
        }
        ends
    }
}

fn replay_offset(
    group: &mut Group,
    key: &OffsetKey,
    offset: Option<StoredOffset>,
    record: LoadedRecord<'_>,
    index: &mut OffsetIndex,
) {
    let Some(mut stored) = offset else {
        group.offsets.remove(&key.topic, key.partition, index);
        return;
    };
    let mut log_epoch = None;
    for header in record.headers.into_iter().flatten() {
        let value = header.value.unwrap_or_default();
        match header.key {
            LOG_EPOCH_HEADER => log_epoch = value.try_into().ok().map(i32::from_be_bytes),
            TOPIC_ID_HEADER => stored.topic_id = value.try_into().unwrap_or(stored.topic_id),
            _ => {}
        }
    }
    let (topic_id, offset) = (stored.topic_id, Offset::new(key.partition, &stored, log_epoch));
    if let RecordKind::Transactional { producer_id } = record.kind {
        group.offsets.add_pending(
            &key.topic,
            PendingOffset { producer_id, topic_id, offset },
            index,
        );
    } else {
        group.offsets.insert(&key.topic, topic_id, offset, index);
    }
}

fn log_findings(partition: usize, unreadable: u64) {
    if unreadable > 0 {
        tracing::error!(
            "{OFFSETS_TOPIC}-{partition}: {unreadable} batches or records are damaged or unknown, \
             so some groups may resume at older offsets; run `ringlog verify` for details"
        );
    }
}
