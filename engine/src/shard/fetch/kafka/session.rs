//! One incremental fetch session (KIP-227): the partitions that a consumer reads, its fetch offset
//! in each, and the log offsets that it was last sent.
//!
//! A fetch examines only the *pending* partitions. A partition stops being pending when the client
//! has its current offsets, no records are left to read, and a watcher is registered with the log.
//! The watcher, or a request that names the partition, makes it pending again.

use std::collections::BTreeMap;
use std::rc::Rc;

use ringlog_kafka::messages::{FetchPartition, FetchRequest};
use ringlog_kafka::{Code, TopicId};

use crate::log::View;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::named::Named;
use crate::protocol::fetch::FetchPart;
use crate::shard::fetch::part::Observation;
use crate::shard::partitions::Partitions;
use crate::shard::partitions::watchers::{LogOffsets, Watch, Watcher};
use crate::types::{Handle, ShardId};

/// Upper estimates of heap memory: for an empty session, for a topic without its name, and for a
/// partition's share of the maps and of its log's watchers.
const SESSION_BYTES: usize = 1024;
const TOPIC_BYTES: usize = 256;
const INDEX_BYTES: usize = 112;
const SLOT_BYTES: usize = size_of::<Option<CachedPartition>>();

/// A topic as a request names it. One of the two fields is empty, depending on the version.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TopicKey {
    pub name: String,
    pub id: TopicId,
}

/// The fields of a [`FetchPartition`] that matter without replicas.
#[derive(Copy, Clone, Debug)]
pub(super) struct PartitionRequest {
    pub index: i32,
    pub fetch_offset: i64,
    current_leader_epoch: i32,
    last_fetched_epoch: i32,
    max_bytes: u32,
}

impl From<&FetchPartition> for PartitionRequest {
    fn from(asked: &FetchPartition) -> PartitionRequest {
        PartitionRequest {
            index: asked.partition,
            fetch_offset: asked.fetch_offset,
            current_leader_epoch: asked.current_leader_epoch,
            last_fetched_epoch: asked.last_fetched_epoch,
            max_bytes: asked.partition_max_bytes.max(0) as u32,
        }
    }
}

impl PartitionRequest {
    pub fn resolve(self, topic: Named<'_>, shard: ShardId) -> Result<FetchPart, Code> {
        Ok(FetchPart {
            handle: topic.led_by(shard, self.index, self.current_leader_epoch)?,
            offset: self.fetch_offset,
            last_epoch: self.last_fetched_epoch,
            max_bytes: self.max_bytes,
        })
    }
}

#[derive(Debug)]
pub(super) struct CachedPartition {
    pub topic: Rc<TopicKey>,
    pub request: PartitionRequest,
    /// The offsets in the last response that had this partition; unknown after an error.
    pub sent: LogOffsets,
    /// Partitions are served in ascending order of this number. One that gets records moves to the
    /// back, so that `max_bytes` starves none (KIP-74).
    pub rank: u64,
    /// The log that has a watcher for this partition.
    watched: Option<Handle>,
}

#[derive(Debug, Default)]
pub(in crate::shard) struct Session {
    id: i32,
    view: View,
    slots: Vec<Option<CachedPartition>>,
    free: Vec<u32>,
    /// The slot of each partition, by topic and index.
    topics: BTreeMap<Rc<TopicKey>, BTreeMap<i32, u32>>,
    topic_bytes: usize,
    /// The slots of the partitions that have changed or have records left, by rank.
    pending: BTreeMap<u64, u32>,
    /// Those of `pending` that have changed. They are examined even when the response is full.
    changed: BTreeMap<u64, u32>,
    last_rank: u64,
}

impl Session {
    pub(super) fn new(id: i32, request: &FetchRequest) -> Session {
        Session { id, slots: Vec::with_capacity(partition_count(request)), ..Session::default() }
    }

    /// At least the [`Session::bytes`] of a session that this full fetch creates.
    pub(super) fn bytes_for(request: &FetchRequest) -> usize {
        let topics: usize = request.topics.iter().map(|one| TOPIC_BYTES + one.topic.len()).sum();
        SESSION_BYTES + topics + partition_count(request) * (SLOT_BYTES + INDEX_BYTES)
    }

    pub(super) fn bytes(&self) -> usize {
        let slots = self.slots.capacity() * SLOT_BYTES + self.slots.len() * INDEX_BYTES;
        SESSION_BYTES + self.topic_bytes + slots
    }

    pub(super) fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    /// Adds or updates the partitions that a request names, then removes those that it forgets.
    pub(super) fn apply(&mut self, request: FetchRequest, view: View, partitions: &mut Partitions) {
        if std::mem::replace(&mut self.view, view) != view {
            (0..self.slots.len() as u32).for_each(|slot| self.mark_changed(slot));
        }
        for asked in request.topics.into_iter().filter(|one| !one.partitions.is_empty()) {
            let topic = self.add_topic(TopicKey { name: asked.topic, id: asked.topic_id });
            for partition in &asked.partitions {
                self.update(&topic, partition.into());
            }
        }
        for forgotten in request.forgotten_topics_data {
            let topic = TopicKey { name: forgotten.topic, id: forgotten.topic_id };
            for index in forgotten.partitions {
                self.forget(&topic, index, partitions);
            }
        }
    }

    fn add_topic(&mut self, topic: TopicKey) -> Rc<TopicKey> {
        if let Some((known, _)) = self.topics.get_key_value(&topic) {
            return Rc::clone(known);
        }
        self.topic_bytes += TOPIC_BYTES + topic.name.len();
        let topic = Rc::new(topic);
        self.topics.insert(Rc::clone(&topic), BTreeMap::new());
        topic
    }

    fn update(&mut self, topic: &Rc<TopicKey>, request: PartitionRequest) {
        let indexes = self.topics.get_mut(topic).expect("the topic was added first");
        let slot = *indexes.entry(request.index).or_insert_with(|| {
            self.free.pop().unwrap_or_else(|| {
                self.slots.push(None);
                self.slots.len() as u32 - 1
            })
        });
        let cached = self.slots[slot as usize].get_or_insert_with(|| {
            self.last_rank += 1;
            let (topic, rank) = (Rc::clone(topic), self.last_rank);
            CachedPartition { topic, request, sent: LogOffsets::UNKNOWN, rank, watched: None }
        });
        cached.request = request;
        self.mark_changed(slot);
    }

    fn forget(&mut self, topic: &TopicKey, index: i32, partitions: &mut Partitions) {
        let Some(indexes) = self.topics.get_mut(topic) else { return };
        let Some(slot) = indexes.remove(&index) else { return };
        if indexes.is_empty() {
            self.topics.remove(topic);
            self.topic_bytes -= TOPIC_BYTES + topic.name.len();
        }
        self.release(slot, partitions);
        self.free.push(slot);
    }

    fn release(&mut self, slot: u32, partitions: &mut Partitions) {
        let Some(cached) = self.slots[slot as usize].take() else { return };
        self.pending.remove(&cached.rank);
        self.changed.remove(&cached.rank);
        if let Some(handle) = cached.watched {
            partitions.unwatch(handle, Watcher::Session { id: self.id, slot });
        }
    }

    /// Removes the session's watchers from the logs.
    pub(super) fn close(mut self, partitions: &mut Partitions) {
        (0..self.slots.len() as u32).for_each(|slot| self.release(slot, partitions));
    }

    /// The part to look up for the partition in `slot`, unless that has an error.
    pub fn part(&self, slot: u32, catalogue: &Catalogue, shard: ShardId) -> Option<FetchPart> {
        let cached = self.partition(slot)?;
        let topic = Named::find(catalogue, &cached.topic.name, cached.topic.id);
        cached.request.resolve(topic, shard).ok()
    }

    fn partition(&self, slot: u32) -> Option<&CachedPartition> {
        self.slots.get(slot as usize)?.as_ref()
    }

    fn partition_mut(&mut self, slot: u32) -> Option<&mut CachedPartition> {
        self.slots.get_mut(slot as usize)?.as_mut()
    }

    /// The next partition to examine behind `rank`, and its slot. A full response skips those that
    /// have nothing but records to report.
    pub(super) fn next_pending(&self, rank: u64, is_full: bool) -> Option<(u32, &CachedPartition)> {
        let candidates = if is_full { &self.changed } else { &self.pending };
        let (_, &slot) = candidates.range(rank + 1..).next()?;
        Some((slot, self.partition(slot).expect("a forgotten partition is not pending")))
    }

    fn mark_changed(&mut self, slot: u32) {
        if let Some(&CachedPartition { rank, .. }) = self.partition(slot) {
            self.pending.insert(rank, slot);
            self.changed.insert(rank, slot);
        }
    }

    /// Records that the watcher of a partition has fired.
    pub(super) fn notify(&mut self, slot: u32) {
        if let Some(cached) = self.partition_mut(slot) {
            cached.watched = None;
        }
        self.mark_changed(slot);
    }

    /// Forces a partition into the next response: the client must learn when its error is over.
    pub(super) fn invalidate(&mut self, slot: u32) {
        if let Some(cached) = self.partition_mut(slot) {
            cached.sent = LogOffsets::UNKNOWN;
        }
        self.mark_changed(slot);
    }

    /// Makes sure that the session is notified of every change since an observation. Returns false
    /// if it has missed one. `is_running` is passed on to [`Partitions::watch`].
    pub(crate) fn watch(
        &mut self,
        Observation { slot, handle, offsets, .. }: Observation,
        partitions: &mut Partitions,
        is_running: impl Fn(u32) -> bool,
    ) -> bool {
        let watcher = Watcher::Session { id: self.id, slot };
        let Some(cached) = self.partition_mut(slot) else { return true };
        let is_watched = cached.watched == Some(handle)
            || partitions.watch(Watch { handle, offsets, watcher }, is_running);
        if is_watched {
            cached.watched = Some(handle);
        }
        is_watched
    }

    /// Records that a response has told the client of an observation.
    pub(crate) fn commit(
        &mut self,
        observation: Observation,
        partitions: &mut Partitions,
        is_running: impl Fn(u32) -> bool,
    ) {
        let Observation { slot, offsets, has_records, .. } = observation;
        let is_watched = self.watch(observation, partitions, is_running);
        let Some(cached) = &mut self.slots[slot as usize] else { return };
        self.pending.remove(&cached.rank);
        self.changed.remove(&cached.rank);
        cached.sent = offsets;
        if has_records {
            self.last_rank += 1;
            cached.rank = self.last_rank;
        }
        // An offset above the high watermark goes out of range without a notification if a failed
        // write is rolled back.
        let offset = cached.request.fetch_offset;
        if !is_watched || offsets == LogOffsets::UNKNOWN || offset > offsets.high_watermark {
            self.mark_changed(slot);
        } else if offset < offsets.end(self.view) {
            self.pending.insert(cached.rank, slot);
        }
    }
}

fn partition_count(request: &FetchRequest) -> usize {
    request.topics.iter().map(|topic| topic.partitions.len()).sum()
}
