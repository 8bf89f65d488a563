//! The records of `__consumer_offsets` for groups with the consumer protocol (KIP-848), in a Kafka
//! broker's format. Their offsets are [`GroupRecord`](crate::stored::GroupRecord)s.

use crate::field::{Field, Reader, Writer, versioned};
use crate::messages::{ConsumerAssignment, JoinGroupRequestProtocol};
use crate::{Malformed, TopicId};

table! {
    StoredGroupEpoch {
        epoch: i32,
        metadata_hash: i64 [0.., tag 0],
    }
    /// A broker takes a member for a classic one unless `classic` is written as null.
    StoredConsumer {
        instance_id: Option<String>,
        rack_id: Option<String>,
        client_id: String,
        client_host: String,
        subscribed_topic_names: Vec<String>,
        subscribed_topic_regex: Option<String>,
        rebalance_timeout_ms: i32 = -1,
        server_assignor: Option<String>,
        classic: Option<StoredClassicConsumer> [0.., tag 0] = Some(Default::default()),
    }
    StoredClassicConsumer {
        session_timeout_ms: i32,
        supported_protocols: Vec<JoinGroupRequestProtocol>,
    }
    StoredTargetEpoch {
        assignment_epoch: i32,
        assignment_timestamp: i64 [0.., tag 0],
    }
    /// `state` is 0 for a stable member, 1 while it revokes partitions, and 2 while it awaits some.
    StoredAssignment {
        member_epoch: i32,
        previous_member_epoch: i32,
        state: i8,
        assigned_partitions: Vec<StoredAssignedTopic>,
        partitions_pending_revocation: Vec<StoredAssignedTopic>,
    }
    StoredAssignedTopic {
        topic_id: TopicId,
        partitions: Vec<i32>,
        assignment_epochs: Option<Vec<i32>> [0.., tag 0] = Some(Vec::new()),
    }
    StoredSubscribedTopics {
        topics: Vec<StoredSubscribedTopic>,
    }
    StoredSubscribedTopic {
        topic_id: TopicId,
        topic_name: String,
        num_partitions: i32,
        partition_metadata: Vec<StoredRacks>,
    }
    StoredRacks {
        partition: i32,
        racks: Vec<String>,
    }
    StoredMatches {
        topics: Vec<String>,
        version: i64,
        timestamp: i64,
    }
}

nullable!(StoredClassicConsumer, 0);

/// One record, without the name of its group. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConsumerGroupRecord {
    Epoch(Option<StoredGroupEpoch>),
    /// A cache that brokers before Kafka 4.1 wrote.
    Topics(Option<StoredSubscribedTopics>),
    /// The string is the member id, as in `Target` and `Assignment`.
    Member(String, Option<StoredConsumer>),
    TargetEpoch(Option<StoredTargetEpoch>),
    Target(String, Option<ConsumerAssignment>),
    Assignment(String, Option<StoredAssignment>),
    /// A broker's cache of the topics that match a pattern.
    Matches(String, Option<StoredMatches>),
}

impl ConsumerGroupRecord {
    /// Returns the group's name and the record, or `None` for a record of another type. A value
    /// whose lists have more than `items_max` elements is an error.
    pub fn parse(
        key: &[u8],
        value: Option<&[u8]>,
        items_max: usize,
    ) -> Result<Option<(String, ConsumerGroupRecord)>, Malformed> {
        let mut key = Reader::new(key, 0);
        let Ok(kind @ (3..=8 | 16)) = key.field::<i16>("type") else { return Ok(None) };
        let group = key.field("group_id")?;
        let value = value.map(|bytes| Reader::new(bytes, items_max));
        let record = match kind {
            3 => Self::Epoch(read(value)?),
            4 => Self::Topics(read(value)?),
            5 => Self::Member(key.field("member_id")?, read(value)?),
            6 => Self::TargetEpoch(read(value)?),
            7 => Self::Target(key.field("member_id")?, read(value)?),
            8 => Self::Assignment(key.field("member_id")?, read(value)?),
            _ => Self::Matches(key.field("regular_expression")?, read(value)?),
        };
        Ok(Some((group, record)))
    }

    /// Returns the key and the value.
    pub fn encode(&self, group: &str) -> (Vec<u8>, Option<Vec<u8>>) {
        let (kind, name, value): (i16, _, _) = match self {
            Self::Epoch(value) => (3, None, write(value)),
            Self::Topics(value) => (4, None, write(value)),
            Self::Member(id, value) => (5, Some(id), write(value)),
            Self::TargetEpoch(value) => (6, None, write(value)),
            Self::Target(id, value) => (7, Some(id), write(value)),
            Self::Assignment(id, value) => (8, Some(id), write(value)),
            Self::Matches(pattern, value) => (16, Some(pattern), write(value)),
        };
        let mut key = Writer::default();
        kind.write(&mut key);
        group.to_owned().write(&mut key);
        name.into_iter().for_each(|name| name.write(&mut key));
        (key.finish().bytes, value)
    }
}

fn read<T: Field>(value: Option<Reader<'_>>) -> Result<Option<T>, Malformed> {
    let Some(mut from) = value else { return Ok(None) };
    if from.field::<i16>("version")? != 0 {
        return Err(from.fault("is unknown"));
    }
    from.set_version(0, true);
    T::read(&mut from).map(Some)
}

fn write(value: &Option<impl Field>) -> Option<Vec<u8>> {
    Some(versioned(0, true, value.as_ref()?))
}
