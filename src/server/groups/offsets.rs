//! The committed and pending offsets of one group.
//!
//! An offset belongs to a topic name and id. It is hidden while another topic has that name, and
//! deleted only on request, by retention, or with its topic. A topic that is merely absent, because
//! another disk or broker has it, keeps its offsets.

use std::collections::{HashSet, VecDeque};
use std::ops::Range;
use std::rc::Rc;

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::OffsetKey;
use ringlog_kafka::{Code, TopicId};

use super::DeletedTopic;
use super::budget::{ResponseBudget, TooLarge, btree_entry_bytes};
use super::index::OffsetIndex;
use super::offset::{Offset, PendingOffset, is_same_topic};
use super::round::Round;
use crate::access::Operation::Describe;
use crate::messages::groups_mailbox::allocated;
use crate::metadata::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use crate::metadata::named::{NO_ID, Named};
use crate::metadata::rights::Rights;
use crate::types::WallMs;

/// Heap overhead per topic of a group, beyond its name and offsets.
const TOPIC_BYTES: usize = 2 * size_of::<usize>() + btree_entry_bytes(2 * size_of::<Rc<str>>());

struct TopicOffsets {
    name: Rc<str>,
    /// The topic id of the committed offsets. Each pending one has its own.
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
        is_same_topic(self.id, id)
    }

    fn bytes(&self) -> usize {
        let offsets = allocated(self.offsets.capacity() * size_of::<Offset>());
        TOPIC_BYTES + allocated(self.name.len()) + offsets + self.extra_bytes
    }

    /// Returns the offset that it replaces.
    fn insert(&mut self, offset: Offset) -> Option<Offset> {
        self.extra_bytes += offset.heap_bytes();
        match self.find(offset.partition) {
            Ok(at) => {
                let replaced = std::mem::replace(&mut self.offsets[at], offset);
                self.offsets[at].inherit_stall(&replaced);
                self.extra_bytes -= replaced.heap_bytes();
                Some(replaced)
            }
            Err(at) => {
                if self.offsets.len() == self.offsets.capacity() {
                    self.offsets.reserve_exact(1 + self.offsets.len() / 8);
                }
                self.offsets.insert(at, offset);
                None
            }
        }
    }

    fn remove(&mut self, partition: i32) -> Option<Offset> {
        let removed = self.offsets.remove(self.find(partition).ok()?)?;
        self.extra_bytes -= removed.heap_bytes();
        if self.offsets.len() < self.offsets.capacity() / 2 {
            self.offsets.shrink_to_fit();
        }
        Some(removed)
    }

    /// OffsetFetch's result for one of these offsets. `current_id` is the id of the topic that now
    /// has this name.
    fn visible<'a>(
        &self,
        offset: &'a Offset,
        current_id: Option<TopicId>,
        require_stable: bool,
    ) -> Result<Option<&'a Offset>, Code> {
        let is_current = |stored_id| current_id.is_none_or(|id| is_same_topic(stored_id, id));
        if require_stable && offset.pending().iter().any(|pending| is_current(pending.topic_id)) {
            return Err(Code::UNSTABLE_OFFSET_COMMIT);
        }
        Ok((offset.is_committed && is_current(self.id)).then_some(offset))
    }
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

    pub fn key(&self, topic: &str, partition: i32) -> OffsetKey {
        OffsetKey { group: self.group.to_string(), topic: topic.to_owned(), partition }
    }

    /// Changes one topic, and removes it if that leaves it empty. `work` returns the offset that it
    /// has dropped.
    fn update(
        &mut self,
        at: usize,
        index: &mut OffsetIndex,
        work: impl FnOnce(&mut TopicOffsets) -> Option<Offset>,
    ) {
        let topic = &mut self.topics[at];
        self.bytes -= topic.bytes();
        if let Some(dropped) = work(topic) {
            index.remove_pending(&self.group, &topic.name, dropped.pending());
        }
        if !topic.offsets.is_empty() {
            return self.bytes += topic.bytes();
        }
        let name = self.topics.remove(at).name;
        if self.topics.len() < self.topics.capacity() / 2 {
            self.topics.shrink_to_fit();
        }
        if !self.has_topic(&name) {
            index.remove_topic(&self.group, name);
        }
    }

    /// Sets a committed offset in memory, which supersedes the partition's pending ones.
    pub fn insert(&mut self, name: &str, id: TopicId, offset: Offset, index: &mut OffsetIndex) {
        if self.find(name, offset.partition).is_some_and(|(at, _)| self.topics[at].id != id) {
            self.remove(name, offset.partition, index);
        }
        let named = self.named(name);
        let at = named.clone().find(|at| self.topics[*at].id == id).unwrap_or_else(|| {
            let shared = self.topics[named.clone()].first().map(|topic| Rc::clone(&topic.name));
            let name = shared.unwrap_or_else(|| name.into());
            index.add_topic(&self.group, &name);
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

    /// Removes all offsets of a partition from memory only. Returns false if there was none.
    pub fn remove(&mut self, name: &str, partition: i32, index: &mut OffsetIndex) -> bool {
        let found = self.find(name, partition);
        found.inspect(|(at, _)| self.update(*at, index, |topic| topic.remove(partition))).is_some()
    }

    /// Removes all offsets from memory only.
    pub fn clear(&mut self, index: &mut OffsetIndex) {
        for topic in std::mem::take(&mut self.topics) {
            for offset in &topic.offsets {
                index.remove_pending(&self.group, &topic.name, offset.pending());
            }
            index.remove_topic(&self.group, topic.name);
        }
        self.bytes = 0;
    }

    /// Exchanges the pending offsets of an entry that exists. The caller maintains the index.
    fn replace_pending(
        &mut self,
        (topic, at): (usize, usize),
        pending: Vec<PendingOffset>,
    ) -> Vec<PendingOffset> {
        let topic = &mut self.topics[topic];
        let before = topic.offsets[at].heap_bytes();
        let old = topic.offsets[at].replace_pending(pending);
        let after = topic.offsets[at].heap_bytes();
        topic.extra_bytes = topic.extra_bytes + after - before;
        self.bytes = self.bytes + after - before;
        old
    }

    /// Adds a pending offset in memory. It replaces its producer's earlier one.
    pub fn add_pending(&mut self, name: &str, new: PendingOffset, index: &mut OffsetIndex) {
        let partition = new.offset.partition;
        if self.find(name, partition).is_none() {
            self.insert(name, new.topic_id, Offset::uncommitted(partition), index);
        }
        let place = self.find(name, partition).expect("it was inserted");
        index.add_pending(&self.group, &self.topics[place.0].name, &new);
        let mut pending = self.replace_pending(place, Vec::new());
        pending.retain(|other| other.producer_id != new.producer_id);
        pending.push(new);
        self.replace_pending(place, pending);
    }

    /// Commits or drops a producer's pending offsets in memory.
    pub fn end_transaction(&mut self, producer_id: i64, commit: bool, index: &mut OffsetIndex) {
        const INDEXED: &str = "the index lists exactly the pending offsets";
        while let Some((name, partition)) = index.first_pending(producer_id, &self.group) {
            let place = self.find(&name, partition).expect(INDEXED);
            let mut pending = self.replace_pending(place, Vec::new());
            let own = pending.iter().position(|one| one.producer_id == producer_id).expect(INDEXED);
            let ended = if commit { 0..=own } else { own..=own };
            index.remove_pending(&self.group, &name, &pending[ended.clone()]);
            let last = pending.drain(ended).next_back();
            if let Some(PendingOffset { topic_id, offset, .. }) = last.filter(|_| commit) {
                self.insert(&name, topic_id, offset, index);
            }
            let (topic, at) = self.find(&name, partition).expect(INDEXED);
            if !pending.is_empty() {
                self.replace_pending((topic, at), pending);
            } else if !self.topics[topic].offsets[at].is_committed {
                self.remove(&name, partition, index);
            }
        }
    }

    /// Applies [`Offset::follow_truncation`] to all offsets.
    pub fn follow_truncation(
        &mut self,
        catalogue: &Catalogue,
        epoch_end: &mut impl FnMut(&PartitionEntry, i32) -> Option<i64>,
    ) -> u64 {
        let mut lowered = 0;
        for topic in &mut self.topics {
            let Some(entry) = catalogue.topic(&topic.name) else { continue };
            for offset in &mut topic.offsets {
                let Ok(partition) = Named(Ok(entry)).partition(offset.partition) else { continue };
                lowered += offset.follow_truncation(topic.id, entry.id, partition, epoch_end);
            }
        }
        lowered
    }

    /// The heap bytes that this offset adds once it is committed.
    pub fn growth(&self, name: &str, offset: &Offset) -> usize {
        match self.find(name, offset.partition) {
            Some((topic, at)) => {
                offset.extra_bytes().saturating_sub(self.topics[topic].offsets[at].extra_bytes())
            }
            None => size_of::<Offset>() + offset.extra_bytes(),
        }
    }

    /// A partition without an offset gets -1.
    pub fn fetch(
        &self,
        asked: Vec<OffsetFetchRequestTopic>,
        require_stable: bool,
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
            let (known_as, id) = topic.map_or((&name, None), |topic| (&topic.name, Some(topic.id)));
            let mut partitions = Vec::new();
            for partition in partition_indexes {
                let place = self.find(known_as, partition).filter(|_| error.is_none());
                let found = place.map_or(error.map_or(Ok(None), Err), |(topic, at)| {
                    let topic = &self.topics[topic];
                    topic.visible(&topic.offsets[at], id, require_stable)
                });
                if found.ok().flatten().is_none_or(|one| seen.insert(std::ptr::from_ref(one))) {
                    partitions.push(fetched(partition, found, budget)?);
                }
            }
            let topic_id = id.unwrap_or(topic_id);
            topics.push(OffsetFetchResponseTopic { name, topic_id, partitions });
        }
        Ok(topics)
    }

    /// Unknown topics are returned without an id. With `require_stable`, a partition whose first
    /// offset is pending is listed too: a client must not conclude that it has none.
    pub fn fetch_all(
        &self,
        require_stable: bool,
        catalogue: &Catalogue,
        budget: &mut ResponseBudget,
    ) -> Result<Vec<OffsetFetchResponseTopic>, TooLarge> {
        let mut topics = Vec::new();
        for named in self.topics.chunk_by(|a, b| a.name == b.name) {
            let name = &*named[0].name;
            let id = catalogue.topic(name).map(|topic| topic.id);
            let mut partitions = Vec::new();
            for topic in named {
                for offset in &topic.offsets {
                    let found = topic.visible(offset, id, require_stable);
                    if !matches!(found, Ok(None)) {
                        partitions.push(fetched(offset.partition, found, budget)?);
                    }
                }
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
    ) -> impl Iterator<Item = (&'a TopicEntry, impl Iterator<Item = &'a Offset>)> {
        self.topics.chunk_by(|a, b| a.name == b.name).filter_map(|named| {
            let entry = &**catalogue.topic(&named[0].name)?;
            let current = named.iter().filter(|topic| topic.belongs_to(entry.id));
            let visible = current.flat_map(|topic| &topic.offsets).filter(|one| one.is_committed);
            Some((entry, visible))
        })
    }

    pub fn delete(
        &mut self,
        name: &str,
        partition: i32,
        index: &mut OffsetIndex,
        round: &mut Round<'_>,
    ) {
        if self.remove(name, partition, index) {
            round.delete_offset(self.key(name, partition));
        }
    }

    pub fn delete_all(&mut self, index: &mut OffsetIndex, round: &mut Round<'_>) {
        self.delete_if(0..self.topics.len(), |_, _| true, index, round);
    }

    /// Offsets of a later topic with the same name stay, because each is stored with its topic id.
    /// A tombstone deletes all offsets of its partition, so the newest one decides.
    pub fn delete_topic(
        &mut self,
        deleted: &DeletedTopic,
        index: &mut OffsetIndex,
        round: &mut Round<'_>,
    ) {
        let named = self.named(&deleted.name);
        let is_gone = |topic: &TopicOffsets, offset: &Offset| {
            is_same_topic(offset.pending().last().map_or(topic.id, |one| one.topic_id), deleted.id)
        };
        self.delete_if(named, is_gone, index, round);
    }

    pub fn expire(&mut self, expiry: Expiry<'_>, index: &mut OffsetIndex, round: &mut Round<'_>) {
        let wall = round.trusted;
        let has_expired = |topic: &TopicOffsets, offset: &Offset| {
            offset.has_expired(expiry.retention_ms, expiry.not_before, wall)
                && !expiry.subscribed.contains(&*topic.name)
        };
        self.delete_if(0..self.topics.len(), has_expired, index, round);
    }

    fn delete_if(
        &mut self,
        topics: Range<usize>,
        is_gone: impl Fn(&TopicOffsets, &Offset) -> bool,
        index: &mut OffsetIndex,
        round: &mut Round<'_>,
    ) {
        for at in topics.rev() {
            let topic = &self.topics[at];
            let gone = topic.offsets.iter().filter(|offset| is_gone(topic, offset));
            let gone: Vec<i32> = gone.map(|offset| offset.partition).collect();
            for partition in gone {
                round.delete_offset(self.key(&self.topics[at].name, partition));
                self.update(at, index, |topic| topic.remove(partition));
            }
        }
    }
}

fn fetched(
    partition_index: i32,
    found: Result<Option<&Offset>, Code>,
    budget: &mut ResponseBudget,
) -> Result<OffsetFetchResponsePartition, TooLarge> {
    let (offset, error_code) = (found.ok().flatten(), Code::of(found));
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
