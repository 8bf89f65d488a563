//! The part of `ringlog dump --offsets-decoder` for groups with the consumer protocol (KIP-848). As
//! in `kafka-dump-log`, a tagged field that has its default is omitted.

use ringlog_kafka::stored_consumers::{ConsumerGroupRecord as Record, *};
use ringlog_kafka::{ITEMS_MAX, TopicId};

use super::decoder::{DecodeFault, Node, RecordFields, base64, checked, leaf, object};
use crate::format::identity::render_uuid;

pub(super) fn decode(
    key: &[u8],
    value: Option<&[u8]>,
    version: i16,
) -> Result<RecordFields, DecodeFault> {
    let (group, record) = checked(Record::parse(key, value, ITEMS_MAX), version, 0)?;
    let (none, of_member) = (("", None), |id| ("memberId", leaf(id)));
    let (name, value) = match record {
        Record::Epoch(value) => (none, value.map(epoch)),
        Record::Topics(value) => {
            (none, value.map(|all| object([("topics", list(all.topics, topic))])))
        }
        Record::Member(id, value) => (of_member(id), value.map(member)),
        Record::TargetEpoch(value) => (none, value.map(target_epoch)),
        Record::Target(id, value) => (of_member(id), value.map(target)),
        Record::Assignment(id, value) => (of_member(id), value.map(assignment)),
        Record::Matches(pattern, value) => {
            (("regularExpression", leaf(pattern)), value.map(matches))
        }
    };
    Ok(RecordFields { key: object([("groupId", leaf(group)), name]), value })
}

fn list<T>(items: Vec<T>, node: impl Fn(T) -> Node) -> Option<Node> {
    Some(Node::List(items.into_iter().map(node).collect()))
}

fn topic_id(id: TopicId) -> (&'static str, Option<Node>) {
    ("topicId", leaf(render_uuid(uuid::Uuid::from_bytes(id))))
}

fn tagged(number: i64) -> Option<Node> {
    leaf(number).filter(|_| number != 0)
}

fn epoch(stored: StoredGroupEpoch) -> Node {
    object([("epoch", leaf(stored.epoch)), ("metadataHash", tagged(stored.metadata_hash))])
}

fn topic(stored: StoredSubscribedTopic) -> Node {
    let racks =
        |one: StoredRacks| object([("partition", leaf(one.partition)), ("racks", leaf(one.racks))]);
    object([
        topic_id(stored.topic_id),
        ("topicName", leaf(stored.topic_name)),
        ("numPartitions", leaf(stored.num_partitions)),
        ("partitionMetadata", list(stored.partition_metadata, racks)),
    ])
}

fn member(stored: StoredConsumer) -> Node {
    object([
        ("instanceId", leaf(stored.instance_id)),
        ("rackId", leaf(stored.rack_id)),
        ("clientId", leaf(stored.client_id)),
        ("clientHost", leaf(stored.client_host)),
        ("subscribedTopicNames", leaf(stored.subscribed_topic_names)),
        ("subscribedTopicRegex", leaf(stored.subscribed_topic_regex)),
        ("rebalanceTimeoutMs", leaf(stored.rebalance_timeout_ms)),
        ("serverAssignor", leaf(stored.server_assignor)),
        ("classicMemberMetadata", stored.classic.map_or(leaf(()), classic)),
    ])
}

fn classic(stored: StoredClassicConsumer) -> Option<Node> {
    if stored == StoredClassicConsumer::default() {
        return None;
    }
    let protocols = list(stored.supported_protocols, |one| {
        object([("name", leaf(one.name)), ("metadata", base64(Some(&one.metadata)))])
    });
    let timeout = leaf(stored.session_timeout_ms);
    Some(object([("sessionTimeoutMs", timeout), ("supportedProtocols", protocols)]))
}

fn target_epoch(stored: StoredTargetEpoch) -> Node {
    object([
        ("assignmentEpoch", leaf(stored.assignment_epoch)),
        ("assignmentTimestamp", tagged(stored.assignment_timestamp)),
    ])
}

fn target(stored: ringlog_kafka::messages::ConsumerAssignment) -> Node {
    let topics = list(stored.topic_partitions, |one| {
        object([topic_id(one.topic_id), ("partitions", leaf(one.partitions))])
    });
    object([("topicPartitions", topics)])
}

fn assignment(stored: StoredAssignment) -> Node {
    let topic = |one: StoredAssignedTopic| {
        let has_epochs = one.assignment_epochs != Some(Vec::new());
        object([
            topic_id(one.topic_id),
            ("partitions", leaf(one.partitions)),
            ("assignmentEpochs", leaf(one.assignment_epochs).filter(|_| has_epochs)),
        ])
    };
    object([
        ("memberEpoch", leaf(stored.member_epoch)),
        ("previousMemberEpoch", leaf(stored.previous_member_epoch)),
        ("state", leaf(stored.state)),
        ("assignedPartitions", list(stored.assigned_partitions, topic)),
        ("partitionsPendingRevocation", list(stored.partitions_pending_revocation, topic)),
    ])
}

fn matches(stored: StoredMatches) -> Node {
    object([
        ("topics", leaf(stored.topics)),
        ("version", leaf(stored.version)),
        ("timestamp", leaf(stored.timestamp)),
    ])
}
