//! Lists of partitions, which are always sorted, and their forms in messages and records.

use ringlog_kafka::TopicId;
use ringlog_kafka::messages::{ConsumerAssignment, TopicIdPartitions};
use ringlog_kafka::stored_consumers::StoredAssignedTopic;

#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PartitionId {
    pub topic: TopicId,
    pub index: i32,
}

/// A partition that a member holds, and the member epoch in which it got it.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Grant {
    pub partition: PartitionId,
    pub epoch: i32,
}

pub(super) fn find(grants: &[Grant], partition: PartitionId) -> Option<&Grant> {
    grants.binary_search_by_key(&partition, |one| one.partition).ok().map(|at| &grants[at])
}

/// The partitions of a message, in its order.
pub(super) fn listed(topics: &[TopicIdPartitions]) -> impl Iterator<Item = PartitionId> {
    topics.iter().flat_map(|one| {
        one.partitions.iter().map(|&index| PartitionId { topic: one.topic_id, index })
    })
}

pub(super) fn by_topic(sorted: &[PartitionId]) -> impl Iterator<Item = &[PartitionId]> {
    sorted.chunk_by(|a, b| a.topic == b.topic)
}

pub(super) fn to_assignment(sorted: &[PartitionId]) -> ConsumerAssignment {
    let topics = by_topic(sorted).map(|all| {
        let partitions = all.iter().map(|one| one.index).collect();
        TopicIdPartitions { topic_id: all[0].topic, partitions }
    });
    ConsumerAssignment { topic_partitions: topics.collect() }
}

pub(super) fn from_assignment(assignment: &ConsumerAssignment) -> Box<[PartitionId]> {
    let mut all: Vec<_> = listed(&assignment.topic_partitions).collect();
    all.sort_unstable();
    all.dedup();
    all.into()
}

pub(super) fn to_stored(grants: &[Grant]) -> Vec<StoredAssignedTopic> {
    let topics = grants.chunk_by(|a, b| a.partition.topic == b.partition.topic).map(|all| {
        StoredAssignedTopic {
            topic_id: all[0].partition.topic,
            partitions: all.iter().map(|one| one.partition.index).collect(),
            assignment_epochs: Some(all.iter().map(|one| one.epoch).collect()),
        }
    });
    topics.collect()
}

/// Older brokers stored no epochs, so the member's stands in for them.
pub(super) fn from_stored(topics: &[StoredAssignedTopic], member_epoch: i32) -> Vec<Grant> {
    let mut all = Vec::new();
    for topic in topics {
        let mut epochs = topic.assignment_epochs.iter().flatten().copied();
        all.extend(topic.partitions.iter().map(|&index| Grant {
            partition: PartitionId { topic: topic.topic_id, index },
            epoch: epochs.next().unwrap_or(member_epoch.max(0)),
        }));
    }
    all.sort_unstable();
    all.dedup_by_key(|one| one.partition);
    all.shrink_to_fit();
    all
}

/// An upper bound of these partitions' bytes in any record. A topic may be in two of its lists.
pub(super) fn stored_bytes_max(sorted: &[PartitionId]) -> usize {
    64 * by_topic(sorted).count() + 8 * sorted.len()
}
