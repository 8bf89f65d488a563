//! `ringlog dump --offsets-decoder`: the records of `__consumer_offsets` as the JSON that
//! `kafka-dump-log` prints. As there, a field appears only in the versions that store it.

use ringlog_kafka::consumer::{Assignment, PROTOCOL_TYPE};
use ringlog_kafka::messages::TopicPartitions;
use ringlog_kafka::stored::{
    GroupRecord, StoredGroup, StoredMember, StoredOffset, StoredSubscription, VALUE_VERSION,
};

use super::consumer_records;
use super::decoder::{DecodeFault, Node, RecordFields, base64, checked, leaf, object, prefix};
use crate::format::identity::render_uuid;

/// The last version of the consumer protocol. Later ones are printed as base64.
const CONSUMER_VERSION: i16 = 3;

pub(super) fn decode(
    key: &[u8],
    value: Option<&[u8]>,
    version: i16,
) -> Result<RecordFields, DecodeFault> {
    let parsed = GroupRecord::parse(key, value);
    if matches!(parsed, Ok(None)) {
        return consumer_records::decode(key, value, version);
    }
    let (key, value) = match checked(parsed, version, VALUE_VERSION)? {
        GroupRecord::Offset(key, value) => (
            object([
                ("group", leaf(key.group)),
                ("topic", leaf(key.topic)),
                ("partition", leaf(key.partition)),
            ]),
            value.map(|value| offset(value, version)),
        ),
        GroupRecord::Group(name, value) => {
            (object([("group", leaf(name))]), value.map(|value| group(value, version)))
        }
    };
    Ok(RecordFields { key, value })
}

fn offset(stored: StoredOffset, version: i16) -> Node {
    let topic_id = uuid::Uuid::from_bytes(stored.topic_id);
    object([
        ("offset", leaf(stored.offset)),
        ("leaderEpoch", leaf(stored.leader_epoch).filter(|_| version >= 3)),
        ("metadata", leaf(stored.metadata)),
        ("commitTimestamp", leaf(stored.commit_timestamp)),
        ("expireTimestamp", leaf(stored.expire_timestamp).filter(|_| version == 1)),
        ("topicId", leaf(render_uuid(topic_id)).filter(|_| !topic_id.is_nil())),
    ])
}

fn group(stored: StoredGroup, version: i16) -> Node {
    let is_consumer = stored.protocol_type == PROTOCOL_TYPE;
    let members = stored.members.into_iter().map(|one| member(one, version, is_consumer));
    object([
        ("protocolType", leaf(stored.protocol_type)),
        ("generation", leaf(stored.generation)),
        ("protocol", leaf(stored.protocol)),
        ("leader", leaf(stored.leader)),
        ("currentStateTimestamp", leaf(stored.current_state_timestamp).filter(|_| version >= 2)),
        ("members", Some(Node::List(members.collect()))),
    ])
}

fn member(stored: StoredMember, version: i16, is_consumer: bool) -> Node {
    let embedded = |bytes: &[u8], decode: fn(&[u8], i16) -> Option<Node>| {
        let known = prefix(bytes).filter(|one| is_consumer && (0..=CONSUMER_VERSION).contains(one));
        known.and_then(|version| decode(bytes, version)).or_else(|| base64(Some(bytes)))
    };
    object([
        ("memberId", leaf(stored.member_id)),
        ("groupInstanceId", leaf(stored.group_instance_id).filter(|_| version >= 3)),
        ("clientId", leaf(stored.client_id)),
        ("clientHost", leaf(stored.client_host)),
        ("rebalanceTimeout", leaf(stored.rebalance_timeout).filter(|_| version >= 1)),
        ("sessionTimeout", leaf(stored.session_timeout)),
        ("subscription", embedded(&stored.subscription, subscription)),
        ("assignment", embedded(&stored.assignment, assignment)),
    ])
}

fn subscription(bytes: &[u8], version: i16) -> Option<Node> {
    let stored = StoredSubscription::parse(bytes).ok()?;
    Some(object([
        ("topics", leaf(stored.topics)),
        ("userData", base64(stored.user_data.as_deref())),
        ("ownedPartitions", partitions(stored.owned_partitions).filter(|_| version >= 1)),
        ("generationId", leaf(stored.generation_id).filter(|_| version >= 2)),
        ("rackId", leaf(stored.rack_id).filter(|_| version >= 3)),
    ]))
}

/// All versions of an assignment have the same fields.
fn assignment(bytes: &[u8], _version: i16) -> Option<Node> {
    let stored = Assignment::parse(bytes).ok()?;
    Some(object([
        ("assignedPartitions", partitions(stored.assigned_partitions)),
        ("userData", base64(stored.user_data.as_deref())),
    ]))
}

fn partitions(topics: Vec<TopicPartitions>) -> Option<Node> {
    let topic = |one: TopicPartitions| {
        object([("topic", leaf(one.topic)), ("partitions", leaf(one.partitions))])
    };
    Some(Node::List(topics.into_iter().map(topic).collect()))
}
