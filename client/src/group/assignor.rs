//! Kafka's `range` assignor: each subscriber of a topic gets consecutive partitions of it.

use std::collections::{BTreeMap, BTreeSet};

use ringlog_kafka::consumer::{Assignment, Subscription};
use ringlog_kafka::messages::{
    JoinGroupResponseMember, SyncGroupRequestAssignment, TopicPartitions,
};

/// The default assignor of the Java client and librdkafka.
pub(super) const NAME: &str = "range";

/// Partition counts by topic.
pub(super) type PartitionCounts = BTreeMap<String, usize>;

/// A malformed subscription counts as empty, so that one member cannot stop the group.
pub(super) fn topics_of(member: &JoinGroupResponseMember) -> BTreeSet<String> {
    Subscription::parse(&member.metadata).unwrap_or_default().topics.into_iter().collect()
}

pub(super) fn assign(
    members: Vec<JoinGroupResponseMember>,
    counts: &PartitionCounts,
) -> Vec<SyncGroupRequestAssignment> {
    let mut subscribers: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (at, member) in members.iter().enumerate() {
        for topic in topics_of(member) {
            subscribers.entry(topic).or_default().push(at);
        }
    }
    let mut shares = vec![Assignment::default(); members.len()];
    for (topic, subscribers) in subscribers {
        let count = counts.get(&topic).copied().unwrap_or(0);
        let first_of = |nth: usize| (nth * count).div_ceil(subscribers.len()) as i32;
        for (nth, subscriber) in subscribers.iter().enumerate() {
            let partitions = (first_of(nth)..first_of(nth + 1)).collect();
            let share = TopicPartitions { topic: topic.clone(), partitions };
            shares[*subscriber].assigned_partitions.push(share);
        }
    }
    let assignments = members.into_iter().zip(shares).map(|(member, share)| {
        SyncGroupRequestAssignment { member_id: member.member_id, assignment: share.to_bytes() }
    });
    assignments.collect()
}
