//! `ringlog dump --offsets-decoder`: the records of `__consumer_offsets` as the JSON that
//! `kafka-dump-log` prints. As there, a field appears only in the versions that store it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use ringlog_kafka::consumer::{Assignment, PROTOCOL_TYPE};
use ringlog_kafka::messages::TopicPartitions;
use ringlog_kafka::stored::{
    GroupRecord, StoredGroup, StoredMember, StoredOffset, StoredSubscription, VALUE_VERSION,
};
use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::format::identity::render_uuid;
use crate::format::record::Record;

/// The last version of the consumer protocol. Later ones are printed as base64.
const CONSUMER_VERSION: i16 = 3;

#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum DecodedRecord {
    /// A tombstone has no value.
    Known {
        key: Node,
        value: Option<Node>,
    },
    Skipped {
        error: String,
    },
}

/// A JSON value whose objects keep the order of their fields, unlike [`Value`].
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Node {
    Leaf(Value),
    List(Vec<Node>),
    #[serde(serialize_with = "in_order")]
    Object(Vec<(&'static str, Node)>),
}

fn in_order<S: Serializer>(fields: &[(&str, Node)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(fields.iter().map(|(name, node)| (name, node)))
}

fn leaf(value: impl Into<Value>) -> Option<Node> {
    Some(Node::Leaf(value.into()))
}

/// An object of the fields that are present.
fn object<const N: usize>(fields: [(&'static str, Option<Node>); N]) -> Node {
    Node::Object(fields.into_iter().filter_map(|(name, node)| Some((name, node?))).collect())
}

fn base64(bytes: Option<&[u8]>) -> Option<Node> {
    leaf(bytes.map(|bytes| BASE64.encode(bytes)))
}

/// The type of a key, or the version of a value.
fn prefix(bytes: &[u8]) -> Option<i16> {
    bytes.first_chunk().copied().map(i16::from_be_bytes)
}

impl DecodedRecord {
    pub(super) fn of(record: &Record<'_>) -> DecodedRecord {
        let offset = record.offset;
        decode(record).unwrap_or_else(|why| DecodedRecord::Skipped {
            error: format!("Error at offset {offset}, skipping. {why}"),
        })
    }

    /// The end of the record's line in a text dump.
    pub(super) fn text(&self) -> String {
        // This can't fail: all field names are strings.
        let json = |node| serde_json::to_string(node).unwrap_or_default();
        match self {
            DecodedRecord::Known { key, value } => {
                let payload = value.as_ref().map_or("<DELETE>".to_owned(), json);
                format!(" key: {} payload: {payload}", json(key))
            }
            DecodedRecord::Skipped { error } => format!(" key: {error}"),
        }
    }
}

fn decode(record: &Record<'_>) -> Result<DecodedRecord, String> {
    let key = record.key.unwrap_or_default();
    let kind = prefix(key).ok_or("Could not read version from key's buffer.")?;
    let parsed = GroupRecord::parse(key, record.value).transpose();
    let Some(parsed) = parsed else {
        let error = format!("Unknown record type {kind} at offset {}, skipping.", record.offset);
        return Ok(DecodedRecord::Skipped { error });
    };
    let version = record.value.and_then(prefix).unwrap_or(0);
    if !(0..=VALUE_VERSION).contains(&version) {
        return Err(format!("Found an unknown record version {version} for {kind} type"));
    }
    let (key, value) = match parsed.map_err(|why| format!("Could not read the record: {why}."))? {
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
    let tagged = |tag, number: i16, data| object([(tag, leaf(number.to_string())), ("data", data)]);
    Ok(DecodedRecord::Known {
        key: tagged("type", kind, Some(key)),
        value: value.map(|value| tagged("version", version, Some(value))),
    })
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
