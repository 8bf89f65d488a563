//! The records of `__consumer_offsets` and `__transaction_state`, in a Kafka broker's format, so
//! that either server can take over the other's groups and transactions.

use crate::api::NEVER;
use crate::field::{Field, Reader, read_versioned, versioned};
use crate::messages::TopicPartitions;
use crate::{ITEMS_MAX, Malformed, TopicId};

/// The compacted topic of [`GroupRecord`]s.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The compacted topic of [`TransactionRecord`]s.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// Returns true for a topic that the server manages, and keeps its own state in.
pub fn is_internal_topic(name: &str) -> bool {
    name == OFFSETS_TOPIC || name == TRANSACTIONS_TOPIC
}

/// A key's version prefix gives its kind. Old brokers wrote 0 for offset keys.
const OFFSET_KEY: u8 = 1;
const GROUP_KEY: u8 = 2;
/// Both kinds of values are flexible from this version on. Offsets are written in it.
pub const VALUE_VERSION: i16 = 4;
/// A broker writes groups in this version, so lag monitors such as Burrow decode no later one.
const GROUP_VERSION: i16 = 3;
/// Only this version has an expiry time, so a broker uses it for offsets that have one.
const EXPIRING_OFFSET_VERSION: i16 = 1;
/// A transaction's value is flexible from this version on, and is written in it.
pub const TRANSACTION_VERSION: i16 = 1;

table! {
    OffsetKey {
        group: String,
        topic: String,
        partition: i32,
    }
    StoredOffset {
        offset: i64,
        leader_epoch: i32 [3..] = -1,
        metadata: String,
        commit_timestamp: i64,
        expire_timestamp: i64 [1..=1] = -1,
        topic_id: TopicId [4.., tag 0],
    }
    StoredGroup {
        protocol_type: String,
        generation: i32,
        protocol: Option<String>,
        leader: Option<String>,
        current_state_timestamp: i64 [2..] = -1,
        members: Vec<StoredMember>,
    }
    StoredMember {
        member_id: String,
        group_instance_id: Option<String> [3..],
        client_id: String,
        client_host: String,
        rebalance_timeout: i32 [1..] = -1,
        session_timeout: i32,
        subscription: Vec<u8>,
        assignment: Vec<u8>,
    }
    /// A consumer's [`StoredMember::subscription`] with the fields of all versions. A coordinator
    /// needs only those of [`Subscription`](crate::consumer::Subscription).
    StoredSubscription {
        topics: Vec<String>,
        user_data: Option<Vec<u8>>,
        owned_partitions: Vec<TopicPartitions> [1..],
        generation_id: i32 [2..] = -1,
        rack_id: Option<String> [3..],
    }
    /// The whole state of a transactional id. `status` is the id of a [`TransactionStatus`].
    StoredTransaction {
        producer_id: i64,
        producer_epoch: i16,
        timeout_ms: i32,
        status: i8,
        partitions: Option<Vec<TopicPartitions>>,
        last_update_timestamp: i64,
        start_timestamp: i64,
        previous_producer_id: i64 [1.., tag 0] = -1,
        next_producer_id: i64 [1.., tag 1] = -1,
        client_transaction_version: i16 [1.., tag 2],
        next_producer_epoch: i16 [1.., tag 3] = -1,
    }
}

impl StoredSubscription {
    pub fn parse(bytes: &[u8]) -> Result<StoredSubscription, Malformed> {
        read_versioned(bytes, NEVER)
    }
}

/// One record. `None` is a tombstone: the offset or the group was deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupRecord {
    Offset(OffsetKey, Option<StoredOffset>),
    Group(String, Option<StoredGroup>),
}

impl GroupRecord {
    /// Returns `None` for records of group types that ringlog does not support.
    pub fn parse(key: &[u8], value: Option<&[u8]>) -> Result<Option<GroupRecord>, Malformed> {
        GroupRecord::parse_within(key, value, ITEMS_MAX)
    }

    /// Like [`GroupRecord::parse`], but a group with more than `members_max` members is an error.
    pub fn parse_within(
        key: &[u8],
        value: Option<&[u8]>,
        members_max: usize,
    ) -> Result<Option<GroupRecord>, Malformed> {
        Ok(match key {
            [0, 0 | OFFSET_KEY, ..] => {
                let value = value.map(|value| read_versioned(value, VALUE_VERSION));
                Some(GroupRecord::Offset(read_versioned(key, NEVER)?, value.transpose()?))
            }
            [0, GROUP_KEY, ..] => {
                let value = value.map(|value| {
                    let mut from = Reader::new(value, members_max);
                    let version = from.field("version")?;
                    from.set_version(version, version >= VALUE_VERSION);
                    StoredGroup::read(&mut from)
                });
                Some(GroupRecord::Group(read_versioned(key, NEVER)?, value.transpose()?))
            }
            _ => None,
        })
    }

    pub fn key(&self) -> Vec<u8> {
        match self {
            GroupRecord::Offset(key, _) => versioned(OFFSET_KEY.into(), false, key),
            GroupRecord::Group(group, _) => versioned(GROUP_KEY.into(), false, group),
        }
    }

    pub fn value(&self) -> Option<Vec<u8>> {
        match self {
            GroupRecord::Offset(_, Some(value)) if value.expire_timestamp != -1 => {
                Some(versioned(EXPIRING_OFFSET_VERSION, false, value))
            }
            GroupRecord::Offset(_, value) => Some(versioned(VALUE_VERSION, true, value.as_ref()?)),
            GroupRecord::Group(_, value) => Some(versioned(GROUP_VERSION, false, value.as_ref()?)),
        }
    }

    /// The partition of the topic that holds this record.
    pub fn partition(&self, partitions: usize) -> usize {
        let (GroupRecord::Offset(OffsetKey { group, .. }, _) | GroupRecord::Group(group, _)) = self;
        partition_of(group, partitions)
    }
}

/// The state of a transactional id. The discriminant is its id in a record.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum TransactionStatus {
    Empty,
    Ongoing,
    PrepareCommit,
    PrepareAbort,
    CompleteCommit,
    CompleteAbort,
    /// A broker has this state and the next one only in memory.
    Dead,
    PrepareEpochFence,
}

impl TransactionStatus {
    pub const ALL: [TransactionStatus; 8] = [
        Self::Empty,
        Self::Ongoing,
        Self::PrepareCommit,
        Self::PrepareAbort,
        Self::CompleteCommit,
        Self::CompleteAbort,
        Self::Dead,
        Self::PrepareEpochFence,
    ];

    pub fn from_id(id: i8) -> Option<TransactionStatus> {
        Self::ALL.into_iter().find(|status| *status as i8 == id)
    }

    /// The name in Kafka's responses and tools.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::PrepareCommit => "PrepareCommit",
            Self::PrepareAbort => "PrepareAbort",
            Self::CompleteCommit => "CompleteCommit",
            Self::CompleteAbort => "CompleteAbort",
            Self::Dead => "Dead",
            Self::PrepareEpochFence => "PrepareEpochFence",
        }
    }
}

/// One record of `__transaction_state`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionRecord {
    /// The transactional id.
    pub id: String,
    /// `None` is a tombstone: the id has expired.
    pub value: Option<StoredTransaction>,
}

impl TransactionRecord {
    /// Returns `None` for a key of an unknown version.
    pub fn parse(key: &[u8], value: Option<&[u8]>) -> Result<Option<Self>, Malformed> {
        let [0, 0, ..] = key else { return Ok(None) };
        let value = value.map(|value| read_versioned(value, TRANSACTION_VERSION));
        Ok(Some(TransactionRecord { id: read_versioned(key, NEVER)?, value: value.transpose()? }))
    }

    pub fn key(&self) -> Vec<u8> {
        versioned(0, false, &self.id)
    }

    pub fn value(&self) -> Option<Vec<u8>> {
        Some(versioned(TRANSACTION_VERSION, true, self.value.as_ref()?))
    }
}

/// The partition for a group id or a transactional id: by Java's `hashCode`, as in a broker.
pub fn partition_of(id: &str, partitions: usize) -> usize {
    let step = |hash: i32, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit));
    let hash = id.encode_utf16().fold(0, step);
    hash.checked_abs().unwrap_or(0) as usize % partitions.max(1)
}
