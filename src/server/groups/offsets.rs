//! The committed offsets of one group. Whether a client may commit is decided in `members.rs`.

use std::collections::{BTreeMap, HashSet};

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{OffsetKey, Stored, StoredOffset};

use super::Round;
use crate::shard::catalogue::Catalogue;
use crate::shard::kafka::named::{NO_ID, Named};

/// Kafka's `offset.metadata.max.bytes`.
const METADATA_BYTES_MAX: usize = 4096;
/// Memory of an offset beside its texts, roughly.
const OFFSET_BYTES: usize = 192;

/// The name of a topic and the number of a partition.
type Place = (String, i32);

pub struct Offsets {
    group: String,
    committed: BTreeMap<Place, StoredOffset>,
    /// The memory that `committed` takes, roughly.
    bytes: usize,
}

impl Offsets {
    pub fn new(group: &str) -> Offsets {
        Offsets { group: group.to_owned(), committed: BTreeMap::new(), bytes: 0 }
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn is_empty(&self) -> bool {
        self.committed.is_empty()
    }

    /// Sets or removes an offset in memory only.
    pub fn replay(&mut self, place: Place, offset: Option<StoredOffset>) {
        let fixed = OFFSET_BYTES + place.0.len();
        let size =
            |one: &Option<StoredOffset>| one.as_ref().map_or(0, |o| fixed + o.metadata.len());
        self.bytes += size(&offset);
        self.bytes -= size(&match offset {
            Some(offset) => self.committed.insert(place, offset),
            None => self.committed.remove(&place),
        });
    }

    fn set(&mut self, place: Place, offset: Option<StoredOffset>, round: &mut Round) {
        let (topic, partition) = place.clone();
        let key = OffsetKey { group: self.group.clone(), topic, partition };
        round.records.push(Stored::Offset(key, offset.clone()));
        self.replay(place, offset);
    }

    /// `allowed` has the error for all partitions, if there is one. Without `has_room`, only
    /// commits that take no more memory are stored.
    pub fn commit(
        &mut self,
        topics: Vec<OffsetCommitRequestTopic>,
        (allowed, has_room): (Result<(), Code>, bool),
        catalogue: &Catalogue,
        round: &mut Round,
    ) -> OffsetCommitResponse {
        // If a request names a partition twice, the last offset counts, and only that is stored.
        let mut taken = BTreeMap::new();
        let mut take = |topic: Named<'_>, one: OffsetCommitRequestPartition| {
            let topic = topic.partition(one.partition_index).and(allowed).and(topic.0)?;
            let place = (topic.name.clone(), one.partition_index);
            let metadata = one.committed_metadata.unwrap_or_default();
            if metadata.len() > METADATA_BYTES_MAX {
                return Err(Code::OFFSET_METADATA_TOO_LARGE);
            }
            let before = self.committed.get(&place);
            if !has_room && before.is_none_or(|before| before.metadata.len() < metadata.len()) {
                return Err(Code::INVALID_COMMIT_OFFSET_SIZE);
            }
            let offset = StoredOffset {
                offset: one.committed_offset,
                leader_epoch: one.committed_leader_epoch,
                metadata,
                commit_timestamp: round.now,
                topic_id: topic.id,
                ..Default::default()
            };
            Ok(taken.insert(place, offset))
        };
        let topics =
            topics.into_iter().map(|OffsetCommitRequestTopic { name, topic_id, partitions }| {
                let topic = Named::find(catalogue, &name, topic_id);
                let partitions = partitions.into_iter().map(|one| OffsetCommitResponsePartition {
                    partition_index: one.partition_index,
                    error_code: Code::of(take(topic, one)),
                });
                OffsetCommitResponseTopic { name, topic_id, partitions: partitions.collect() }
            });
        let response = OffsetCommitResponse { throttle_time_ms: 0, topics: topics.collect() };
        taken.into_iter().for_each(|(place, offset)| self.set(place, Some(offset), round));
        response
    }

    /// `None` asks for all offsets. A partition without one has the offset -1.
    pub fn fetch(
        &self,
        asked: Option<Vec<OffsetFetchRequestTopic>>,
        catalogue: &Catalogue,
    ) -> Vec<OffsetFetchResponseTopic> {
        let mut told = HashSet::new();
        let tell = |OffsetFetchRequestTopic { name, topic_id, partition_indexes }| {
            let topic = Named::find(catalogue, &name, topic_id).0;
            let error_code = if topic_id == NO_ID { Code::NONE } else { Code::of(topic) };
            let partitions = partition_indexes.into_iter().filter_map(|partition_index| {
                let place = topic.ok().map(|topic| (topic.name.clone(), partition_index));
                let found = place.and_then(|place| self.committed.get_key_value(&place));
                let is_first = found.is_none_or(|(place, _)| told.insert(place));
                let found = found.map(|(_, offset)| offset);
                is_first.then(|| OffsetFetchResponsePartition {
                    partition_index,
                    committed_offset: found.map_or(-1, |one| one.offset),
                    committed_leader_epoch: found.map_or(-1, |one| one.leader_epoch),
                    metadata: Some(found.map(|one| one.metadata.clone()).unwrap_or_default()),
                    error_code,
                })
            });
            let topic_id = topic.map_or(topic_id, |topic| topic.id);
            OffsetFetchResponseTopic { name, topic_id, partitions: partitions.collect() }
        };
        asked.unwrap_or_else(|| self.places()).into_iter().map(tell).collect()
    }

    fn places(&self) -> Vec<OffsetFetchRequestTopic> {
        let places: Vec<&Place> = self.committed.keys().collect();
        let topics = places.chunk_by(|a, b| a.0 == b.0).map(|of_topic| OffsetFetchRequestTopic {
            name: of_topic[0].0.clone(),
            topic_id: NO_ID,
            partition_indexes: of_topic.iter().map(|place| place.1).collect(),
        });
        topics.collect()
    }

    /// Deletes offsets on request, but not those of topics that members still read.
    pub fn delete(
        &mut self,
        asked: OffsetDeleteRequestTopic,
        subscribed: &HashSet<String>,
        catalogue: &Catalogue,
        round: &mut Round,
    ) -> OffsetDeleteResponseTopic {
        let topic = Named::find(catalogue, &asked.name, NO_ID);
        let mut delete = |index| {
            topic.partition(index)?;
            if subscribed.contains(&asked.name) {
                return Err(Code::GROUP_SUBSCRIBED_TO_TOPIC);
            }
            let place = (asked.name.clone(), index);
            Ok(self.committed.contains_key(&place).then(|| self.set(place, None, round)))
        };
        let partitions = asked.partitions.iter().map(|one| OffsetDeleteResponsePartition {
            partition_index: one.partition_index,
            error_code: Code::of(delete(one.partition_index)),
        });
        OffsetDeleteResponseTopic { partitions: partitions.collect(), name: asked.name }
    }

    /// Deletes the offsets for which `is_gone` is true. It gets the name of the topic, too.
    pub fn delete_if(&mut self, is_gone: impl Fn(&str, &StoredOffset) -> bool, round: &mut Round) {
        let gone = self.committed.iter().filter(|(place, offset)| is_gone(&place.0, offset));
        for place in gone.map(|(place, _)| place.clone()).collect::<Vec<_>>() {
            self.set(place, None, round);
        }
    }
}
