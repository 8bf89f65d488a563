//! The committed offsets of one group. `members` decides whether a client may commit.
//!
//! An offset belongs to a topic name and id. It is hidden while another topic has that name, and
//! deleted only on request, by retention, or with its topic. A topic that is merely absent, because
//! another disk or broker has it, keeps its offsets.

use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};
use std::ops::{Bound, Range};
use std::rc::Rc;

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{OffsetKey, StoredOffset};
use ringlog_kafka::{Code, TopicId};

use super::DeletedTopic;
use super::budget::{ResponseBudget, TooLarge, btree_entry_bytes};
use super::round::Round;
use crate::access::Operation::{Describe, Read};
use crate::shard::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use crate::shard::groups_mailbox::allocated;
use crate::shard::guard::Rights;
use crate::shard::kafka::named::{ANY_EPOCH, NO_ID, Named, epoch, is_open};
use crate::types::WallMs;

/// Kafka's `offset.metadata.max.bytes`.
const METADATA_BYTES_MAX: usize = 4096;
/// Heap overhead per topic of a group, beyond its name and offsets.
const TOPIC_BYTES: usize = 2 * size_of::<usize>() + btree_entry_bytes(2 * size_of::<Rc<str>>());

/// Pairs of a topic name and a group that has offsets for it.
#[derive(Default)]
pub(super) struct TopicIndex(BTreeSet<(Rc<str>, Rc<str>)>);

impl TopicIndex {
    pub fn next_group(&self, topic: &Rc<str>, previous: Option<Rc<str>>) -> Option<Rc<str>> {
        let from = match previous {
            Some(group) => Bound::Excluded((Rc::clone(topic), group)),
            None => Bound::Included((Rc::clone(topic), Rc::from(""))),
        };
        let (found, group) = self.0.range((from, Bound::Unbounded)).next()?;
        (found == topic).then(|| Rc::clone(group))
    }
}

/// One committed offset. Without metadata or an expiry time it takes 40 bytes.
struct Offset {
    partition: i32,
    /// The leader epoch that the client sent.
    leader_epoch: i32,
    /// The partition's leader epoch at commit time, until the offset is checked for truncation.
    log_epoch: i32,
    /// False if there is only a pending offset.
    is_committed: bool,
    /// A broker's open transaction has a later offset. That offset is hidden, but it keeps this
    /// entry from expiring, because the tombstone would delete both.
    has_pending: bool,
    offset: i64,
    committed_at: WallMs,
    extra: Option<Box<Extra>>,
}

struct Extra {
    metadata: Box<str>,
    /// The expiry time that the commit requested.
    expires_at: Option<WallMs>,
}

impl Offset {
    fn new(partition: i32, stored: &StoredOffset, log_epoch: Option<i32>) -> Offset {
        let expires_at = (stored.expire_timestamp != -1).then_some(stored.expire_timestamp);
        let extra = (expires_at.is_some() || !stored.metadata.is_empty())
            .then(|| Box::new(Extra { metadata: stored.metadata.as_str().into(), expires_at }));
        Offset {
            partition,
            leader_epoch: stored.leader_epoch,
            log_epoch: log_epoch.unwrap_or(ANY_EPOCH),
            is_committed: true,
            has_pending: false,
            offset: stored.offset,
            committed_at: stored.commit_timestamp,
            extra,
        }
    }

    fn metadata(&self) -> &str {
        self.extra.as_ref().map_or("", |extra| &extra.metadata)
    }

    fn extra_bytes(&self) -> usize {
        let bytes = allocated(size_of::<Extra>()) + allocated(self.metadata().len());
        if self.extra.is_some() { bytes } else { 0 }
    }
}

struct TopicOffsets {
    name: Rc<str>,
    /// Brokers before Kafka 4.1 stored no id.
    id: TopicId,
    /// Sorted by partition.
    offsets: VecDeque<Offset>,
    extra_bytes: usize,
}

impl TopicOffsets {
    fn find(&self, partition: i32) -> Result<usize, usize> {
        self.offsets.binary_search_by_key(&partition, |offset| offset.partition)
    }

    fn belongs_to(&self, id: TopicId) -> bool {
        self.id == NO_ID || self.id == id
    }

    fn bytes(&self) -> usize {
        let offsets = allocated(self.offsets.capacity() * size_of::<Offset>());
        TOPIC_BYTES + allocated(self.name.len()) + offsets + self.extra_bytes
    }

    fn insert(&mut self, offset: Offset) {
        self.extra_bytes += offset.extra_bytes();
        match self.find(offset.partition) {
            Ok(at) => {
                self.extra_bytes -= std::mem::replace(&mut self.offsets[at], offset).extra_bytes()
            }
            Err(at) => {
                if self.offsets.len() == self.offsets.capacity() {
                    self.offsets.reserve_exact(1 + self.offsets.len() / 8);
                }
                self.offsets.insert(at, offset);
            }
        }
    }

    fn remove(&mut self, partition: i32) {
        let removed = self.find(partition).ok().and_then(|at| self.offsets.remove(at));
        self.extra_bytes -= removed.map_or(0, |offset| offset.extra_bytes());
        if self.offsets.len() < self.offsets.capacity() / 2 {
            self.offsets.shrink_to_fit();
        }
    }
}

#[derive(Copy, Clone)]
pub(super) struct CommitRules<'a> {
    pub catalogue: &'a Catalogue,
    pub rights: &'a Rights,
    /// An error here applies to all partitions.
    pub allowed: Result<(), Code>,
    /// The memory that the commit may add. An offset that does not grow always fits.
    pub available_bytes: usize,
}

#[derive(Copy, Clone)]
pub(super) struct Expiry<'a> {
    pub retention_ms: i64,
    /// Retention counts from the commit or from this time, whichever is later.
    pub not_before: WallMs,
    /// Offsets of these topics do not expire.
    pub subscribed: &'a HashSet<String>,
}

pub(super) struct Offsets {
    group: Rc<str>,
    /// Sorted by name. Among topics that share a name, at most one has a given partition.
    topics: Vec<TopicOffsets>,
    bytes: usize,
}

impl Offsets {
    pub fn new(group: &Rc<str>) -> Offsets {
        Offsets { group: Rc::clone(group), topics: Vec::new(), bytes: 0 }
    }

    pub fn bytes(&self) -> usize {
        self.bytes + allocated(self.topics.capacity() * size_of::<TopicOffsets>())
    }

    pub fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    pub fn has_topic(&self, name: &str) -> bool {
        !self.named(name).is_empty()
    }

    fn named(&self, name: &str) -> Range<usize> {
        let first = self.topics.partition_point(|topic| *topic.name < *name);
        first..first + self.topics[first..].iter().take_while(|topic| *topic.name == *name).count()
    }

    /// Returns the index of the topic and the index of the offset in it.
    fn find(&self, name: &str, partition: i32) -> Option<(usize, usize)> {
        self.named(name).find_map(|at| Some((at, self.topics[at].find(partition).ok()?)))
    }

    /// Changes one topic, and removes it if that leaves it empty.
    fn update(&mut self, at: usize, index: &mut TopicIndex, work: impl FnOnce(&mut TopicOffsets)) {
        let topic = &mut self.topics[at];
        self.bytes -= topic.bytes();
        work(topic);
        if !topic.offsets.is_empty() {
            return self.bytes += topic.bytes();
        }
        let name = self.topics.remove(at).name;
        if self.topics.len() < self.topics.capacity() / 2 {
            self.topics.shrink_to_fit();
        }
        if !self.has_topic(&name) {
            index.0.remove(&(name, Rc::clone(&self.group)));
        }
    }

    fn insert(&mut self, name: &str, id: TopicId, offset: Offset, index: &mut TopicIndex) {
        if self.find(name, offset.partition).is_some_and(|(at, _)| self.topics[at].id != id) {
            self.remove(name, offset.partition, index);
        }
        let named = self.named(name);
        let at = named.clone().find(|at| self.topics[*at].id == id).unwrap_or_else(|| {
            let shared = self.topics[named.clone()].first().map(|topic| Rc::clone(&topic.name));
            let name = shared.unwrap_or_else(|| name.into());
            index.0.insert((Rc::clone(&name), Rc::clone(&self.group)));
            let topic = TopicOffsets { name, id, offsets: VecDeque::new(), extra_bytes: 0 };
            self.bytes += topic.bytes();
            if self.topics.len() == self.topics.capacity() {
                self.topics.reserve_exact(1 + self.topics.len() / 8);
            }
            self.topics.insert(named.end, topic);
            named.end
        });
        self.update(at, index, |topic| topic.insert(offset));
    }

    /// Removes an offset from memory only. Returns false if there was none.
    pub fn remove(&mut self, name: &str, partition: i32, index: &mut TopicIndex) -> bool {
        let found = self.find(name, partition);
        found.inspect(|(at, _)| self.update(*at, index, |topic| topic.remove(partition))).is_some()
    }

    /// Removes all offsets from memory only.
    pub fn clear(&mut self, index: &mut TopicIndex) {
        for topic in std::mem::take(&mut self.topics) {
            index.0.remove(&(topic.name, Rc::clone(&self.group)));
        }
        self.bytes = 0;
    }

    /// Applies a loaded offset.
    pub fn replay(
        &mut self,
        key: &OffsetKey,
        stored: &StoredOffset,
        log_epoch: Option<i32>,
        index: &mut TopicIndex,
    ) {
        let offset = Offset::new(key.partition, stored, log_epoch);
        self.insert(&key.topic, stored.topic_id, offset, index);
    }

    /// Applies a loaded offset of an open transaction.
    pub fn replay_pending(&mut self, key: &OffsetKey, topic_id: TopicId, index: &mut TopicIndex) {
        if let Some((topic, at)) = self.find(&key.topic, key.partition) {
            return self.topics[topic].offsets[at].has_pending = true;
        }
        let none = Offset::new(key.partition, &StoredOffset::default(), None);
        let offset = Offset { is_committed: false, has_pending: true, ..none };
        self.insert(&key.topic, topic_id, offset, index);
    }

    /// Lowers offsets beyond a crash truncation to the end of their commit's leader epoch.
    /// Otherwise the group would skip the records that reuse the lost offsets. An offset for which
    /// `epoch_end` has no answer yet is left for the next call. Returns how many were lowered.
    pub fn follow_truncation(
        &mut self,
        catalogue: &Catalogue,
        epoch_end: &mut impl FnMut(&PartitionEntry, i32) -> Option<i64>,
    ) -> u64 {
        let mut lowered = 0;
        for topic in &mut self.topics {
            let entry = catalogue.topic(&topic.name).filter(|entry| topic.belongs_to(entry.id));
            let Some(entry) = entry.map(|entry| Named(Ok(entry))) else { continue };
            for offset in topic.offsets.iter_mut().filter(|offset| offset.log_epoch >= 0) {
                let Ok(partition) = entry.partition(offset.partition) else { continue };
                if offset.log_epoch < epoch(partition)
                    && let Some(end) = epoch_end(partition, offset.log_epoch)
                {
                    offset.log_epoch = ANY_EPOCH;
                    if end < offset.offset {
                        (offset.offset, offset.leader_epoch) = (end, ANY_EPOCH);
                        lowered += 1;
                    }
                }
            }
        }
        lowered
    }

    pub fn commit(
        &mut self,
        request: OffsetCommitRequest,
        rules: CommitRules<'_>,
        index: &mut TopicIndex,
        round: &mut Round<'_>,
    ) -> OffsetCommitResponse {
        let bytes_max = self.bytes() + rules.available_bytes;
        let (wall, retention_ms) = (round.wall, request.retention_time_ms);
        let expire_timestamp =
            if retention_ms < 0 { -1 } else { wall.saturating_add(retention_ms) };
        // If a request lists a partition twice, only the last offset is stored.
        let mut taken = BTreeMap::new();
        let mut take = |name: &str, topic_id, one: OffsetCommitRequestPartition| {
            let topic = Named::authorized(rules.rights, Read, rules.catalogue, name, topic_id);
            let partition = topic.partition(one.partition_index)?;
            let topic = rules.allowed.and(topic.0)?;
            let stored = StoredOffset {
                offset: one.committed_offset,
                leader_epoch: one.committed_leader_epoch,
                metadata: one.committed_metadata.unwrap_or_default(),
                commit_timestamp: wall,
                expire_timestamp,
                topic_id: topic.id,
            };
            if stored.metadata.len() > METADATA_BYTES_MAX {
                return Err(Code::OFFSET_METADATA_TOO_LARGE);
            }
            // An offset beyond the log end was never read, so no truncation affects it.
            let is_in_log = is_open(partition) && stored.offset <= partition.marks.now().staged;
            let log_epoch = is_in_log.then(|| epoch(partition));
            let offset = Offset::new(one.partition_index, &stored, log_epoch);
            let growth = self.growth(&topic.name, &offset);
            if growth > 0 && self.bytes() + growth > bytes_max {
                return Err(Code::INVALID_COMMIT_OFFSET_SIZE);
            }
            self.insert(&topic.name, topic.id, offset, index);
            taken.insert((topic.name.as_str(), one.partition_index), (stored, log_epoch));
            Ok(())
        };
        let topics = request.topics.into_iter().map(|topic| {
            let OffsetCommitRequestTopic { name, topic_id, partitions } = topic;
            let partitions = partitions.into_iter().map(|one| OffsetCommitResponsePartition {
                partition_index: one.partition_index,
                error_code: Code::of(take(&name, topic_id, one)),
            });
            OffsetCommitResponseTopic { partitions: partitions.collect(), name, topic_id }
        });
        let response = OffsetCommitResponse { throttle_time_ms: 0, topics: topics.collect() };
        for ((topic, partition), (stored, log_epoch)) in taken {
            round.write_offset(key(&self.group, topic, partition), stored, log_epoch);
        }
        response
    }

    /// The heap bytes that this offset adds.
    fn growth(&self, name: &str, offset: &Offset) -> usize {
        match self.find(name, offset.partition) {
            Some((topic, at)) => {
                offset.extra_bytes().saturating_sub(self.topics[topic].offsets[at].extra_bytes())
            }
            None => size_of::<Offset>() + offset.extra_bytes(),
        }
    }

    /// The offset visible to clients. `current_id` is the id of the topic that now has this name.
    fn visible(&self, name: &str, current_id: Option<TopicId>, partition: i32) -> Option<&Offset> {
        let (topic, at) = self.find(name, partition)?;
        let (topic, offset) = (&self.topics[topic], &self.topics[topic].offsets[at]);
        (offset.is_committed && current_id.is_none_or(|id| topic.belongs_to(id))).then_some(offset)
    }

    /// A partition without an offset gets -1.
    pub fn fetch(
        &self,
        asked: Vec<OffsetFetchRequestTopic>,
        catalogue: &Catalogue,
        rights: &Rights,
        budget: &mut ResponseBudget,
    ) -> Result<Vec<OffsetFetchResponseTopic>, TooLarge> {
        let (mut topics, mut seen) = (Vec::new(), HashSet::new());
        for OffsetFetchRequestTopic { name, topic_id, partition_indexes } in asked {
            budget.charge(size_of::<OffsetFetchResponseTopic>() + name.len())?;
            let topic = Named::authorized(rights, Describe, catalogue, &name, topic_id).0;
            // A topic that is merely absent keeps its offsets.
            let error = topic.err().filter(|code| *code != Code::UNKNOWN_TOPIC_OR_PARTITION);
            let error_code = error.unwrap_or(Code::NONE);
            let (known_as, id) = topic.map_or((&name, None), |topic| (&topic.name, Some(topic.id)));
            let mut partitions = Vec::new();
            for partition in partition_indexes {
                let found = self.visible(known_as, id, partition).filter(|_| error.is_none());
                if found.is_none_or(|offset| seen.insert(std::ptr::from_ref(offset))) {
                    partitions.push(fetched(partition, found, error_code, budget)?);
                }
            }
            let topic_id = id.unwrap_or(topic_id);
            topics.push(OffsetFetchResponseTopic { name, topic_id, partitions });
        }
        Ok(topics)
    }

    /// Unknown topics are returned without an id.
    pub fn fetch_all(
        &self,
        catalogue: &Catalogue,
        budget: &mut ResponseBudget,
    ) -> Result<Vec<OffsetFetchResponseTopic>, TooLarge> {
        let mut topics = Vec::new();
        for named in self.topics.chunk_by(|a, b| a.name == b.name) {
            let name = &*named[0].name;
            let id = catalogue.topic(name).map(|topic| topic.id);
            let current = named.iter().filter(|topic| id.is_none_or(|id| topic.belongs_to(id)));
            let mut partitions = Vec::new();
            for offset in current.flat_map(|topic| &topic.offsets).filter(|one| one.is_committed) {
                partitions.push(fetched(offset.partition, Some(offset), Code::NONE, budget)?);
            }
            if !partitions.is_empty() {
                budget.charge(size_of::<OffsetFetchResponseTopic>() + allocated(name.len()))?;
                partitions.sort_unstable_by_key(|one| one.partition_index);
                partitions.shrink_to_fit();
                let (name, topic_id) = (name.to_owned(), id.unwrap_or(NO_ID));
                topics.push(OffsetFetchResponseTopic { name, topic_id, partitions });
            }
        }
        Ok(topics)
    }

    /// The visible offsets of each topic that exists, as pairs of partition and offset.
    pub fn committed<'a>(
        &'a self,
        catalogue: &'a Catalogue,
    ) -> impl Iterator<Item = (&'a TopicEntry, impl Iterator<Item = (i32, i64)>)> {
        self.topics.chunk_by(|a, b| a.name == b.name).filter_map(|named| {
            let entry = &**catalogue.topic(&named[0].name)?;
            let current = named.iter().filter(|topic| topic.belongs_to(entry.id));
            let visible = current.flat_map(|topic| &topic.offsets).filter(|one| one.is_committed);
            Some((entry, visible.map(|one| (one.partition, one.offset))))
        })
    }

    pub fn delete(
        &mut self,
        name: &str,
        partition: i32,
        index: &mut TopicIndex,
        round: &mut Round<'_>,
    ) {
        if self.remove(name, partition, index) {
            round.delete_offset(key(&self.group, name, partition));
        }
    }

    pub fn delete_all(&mut self, index: &mut TopicIndex, round: &mut Round<'_>) {
        self.delete_if(0..self.topics.len(), |_, _| true, index, round);
    }

    /// Offsets of a later topic with the same name stay, because each is stored with its topic id.
    pub fn delete_topic(
        &mut self,
        deleted: &DeletedTopic,
        index: &mut TopicIndex,
        round: &mut Round<'_>,
    ) {
        let named = self.named(&deleted.name);
        self.delete_if(named, |topic, _| topic.belongs_to(deleted.id), index, round);
    }

    pub fn expire(&mut self, expiry: Expiry<'_>, index: &mut TopicIndex, round: &mut Round<'_>) {
        let wall = round.wall;
        let has_expired = |topic: &TopicOffsets, offset: &Offset| {
            let usual =
                offset.committed_at.max(expiry.not_before).saturating_add(expiry.retention_ms);
            let asked = offset.extra.as_ref().and_then(|extra| extra.expires_at);
            asked.unwrap_or(usual) < wall
                && !offset.has_pending
                && !expiry.subscribed.contains(&*topic.name)
        };
        self.delete_if(0..self.topics.len(), has_expired, index, round);
    }

    fn delete_if(
        &mut self,
        topics: Range<usize>,
        is_gone: impl Fn(&TopicOffsets, &Offset) -> bool,
        index: &mut TopicIndex,
        round: &mut Round<'_>,
    ) {
        for at in topics.rev() {
            let topic = &self.topics[at];
            let gone = topic.offsets.iter().filter(|offset| is_gone(topic, offset));
            let gone: Vec<i32> = gone.map(|offset| offset.partition).collect();
            for partition in &gone {
                round.delete_offset(key(&self.group, &topic.name, *partition));
            }
            self.update(at, index, |topic| {
                gone.iter().for_each(|partition| topic.remove(*partition))
            });
        }
    }
}

fn key(group: &str, topic: &str, partition: i32) -> OffsetKey {
    OffsetKey { group: group.to_owned(), topic: topic.to_owned(), partition }
}

fn fetched(
    partition_index: i32,
    offset: Option<&Offset>,
    error_code: Code,
    budget: &mut ResponseBudget,
) -> Result<OffsetFetchResponsePartition, TooLarge> {
    let metadata = offset.map_or("", Offset::metadata);
    budget.charge(size_of::<OffsetFetchResponsePartition>() + allocated(metadata.len()))?;
    Ok(OffsetFetchResponsePartition {
        partition_index,
        committed_offset: offset.map_or(-1, |one| one.offset),
        committed_leader_epoch: offset.map_or(-1, |one| one.leader_epoch),
        metadata: Some(metadata.to_owned()),
        error_code,
    })
}
