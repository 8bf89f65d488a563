//! Resolves the topics and partitions that Kafka requests name, with Kafka's error codes.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::hash::Hash;
use std::sync::atomic::Ordering::Relaxed;

use ringlog_kafka::{Code, TopicId};

use super::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use super::rights::Rights;
use crate::access::Operation;
use crate::errors::ErrorCode;
use crate::types::{Handle, ShardId};

/// The topic id in requests that name a topic by its name.
pub const NO_ID: TopicId = [0; 16];
/// The leader epoch in requests that name none.
pub const ANY_EPOCH: i32 = -1;

/// A topic that a request names, or the error for all its partitions.
#[derive(Copy, Clone)]
pub struct Named<'c>(pub Result<&'c TopicEntry, Code>);

impl<'c> Named<'c> {
    /// Finds a topic by id (newer request versions) or by name (older ones).
    pub fn find(catalogue: &'c Catalogue, name: &str, id: TopicId) -> Named<'c> {
        let found = match id {
            NO_ID => catalogue.topic(name).ok_or(Code::UNKNOWN_TOPIC_OR_PARTITION),
            id => catalogue.topic_by_id(id).ok_or(Code::UNKNOWN_TOPIC_ID),
        };
        Named(found.map(|topic| &**topic))
    }

    /// Like [`Named::find`], for a client. A forbidden name fails alike whether it exists or not.
    #[inline]
    pub fn authorized(
        rights: &Rights,
        operation: Operation,
        catalogue: &'c Catalogue,
        name: &str,
        id: TopicId,
    ) -> Named<'c> {
        let found = Named::find(catalogue, name, id).0;
        let allowed = match found {
            Ok(topic) => rights.check_entry(operation, topic),
            Err(_) if id == NO_ID => rights.check_topic(operation, name),
            Err(_) => Ok(()),
        };
        Named(allowed.map_err(Code::from).and(found))
    }

    pub fn partition(self, index: i32) -> Result<&'c PartitionEntry, Code> {
        let partitions = &self.0?.partitions;
        let found = usize::try_from(index).ok().and_then(|index| partitions.get(index));
        found.ok_or(Code::UNKNOWN_TOPIC_OR_PARTITION)
    }

    /// The handle of a partition that this shard leads. A client with an old leader epoch is
    /// fenced: only then does it check whether the log was truncated.
    pub fn led_by(self, shard: ShardId, index: i32, known_epoch: i32) -> Result<Handle, Code> {
        let partition = self.partition(index)?;
        if partition.shard != shard || !partition.gauges.is_open() {
            return Err(Code::NOT_LEADER_OR_FOLLOWER);
        }
        match known_epoch.cmp(&epoch(partition)) {
            Ordering::Less if known_epoch != ANY_EPOCH => Err(Code::FENCED_LEADER_EPOCH),
            Ordering::Greater => Err(Code::UNKNOWN_LEADER_EPOCH),
            _ => Ok(partition.handle),
        }
    }
}

/// The leader epoch. It is current only after `Gauges::is_open` has returned true.
pub fn epoch(partition: &PartitionEntry) -> i32 {
    partition.gauges.epoch.load(Relaxed) as i32
}

/// Kafka's code for an error. ringlog's own codes map to retriable Kafka errors.
pub fn code(error: ErrorCode) -> Code {
    match error {
        ErrorCode::NotOwner => Code::NOT_LEADER_OR_FOLLOWER,
        ErrorCode::StaleHandle => Code::UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode::ShuttingDown | ErrorCode::Overloaded => Code::REQUEST_TIMED_OUT,
        kafkas => Code(kafkas.code()),
    }
}

/// Drops items with a repeated key, so that repeating a name cannot inflate a response.
pub fn once_each<T, K: Hash + Eq>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> K,
) -> impl Iterator<Item = T> {
    let mut seen = HashSet::new();
    items.into_iter().filter(move |item| seen.insert(key(item)))
}

/// Refuses a partition that the request has named before, which bounds the work and the response by
/// the number of existing partitions.
pub(crate) fn only_once(
    found: Result<Handle, Code>,
    seen: &mut HashSet<Handle>,
) -> Result<Handle, Code> {
    if seen.insert(found?) { found } else { Err(Code::INVALID_REQUEST) }
}
