//! One group commit of the coordinator: writes the requests' records, and holds the responses back
//! until the records are durable.
//!
//! The records have Kafka's format. ringlog's additions are record headers, which brokers ignore.

use std::collections::BTreeMap;

use ringlog_kafka::stored::{GroupRecord, OffsetKey, StoredGroup, StoredOffset};
use ringlog_kafka::stored_consumers::ConsumerGroupRecord;
use ringlog_kafka::{Response, TopicId};

use super::budget::{ADVICE, ROUND_BYTES};
use crate::errors::ErrorCode;
use crate::format::builder::NewHeader;
use crate::messages::internal::InternalError;
use crate::messages::{Caller, ReturnAddress};
use crate::server::state_store::{NewRecord, StateStore};
use crate::throttle::log_seldom;
use crate::types::WallMs;

pub(super) use crate::server::state_store::{Clocks, MonotonicMs};

/// The partition's leader epoch at commit time, as a big-endian `i32`.
pub(super) const LOG_EPOCH_HEADER: &[u8] = b"epoch";
/// The topic id, for the offset record version that has no such field.
pub(super) const TOPIC_ID_HEADER: &[u8] = b"topic";

/// The producer whose transaction a record belongs to.
#[derive(Copy, Clone, Debug)]
pub(super) struct TransactionalProducer {
    pub id: i64,
    pub epoch: i16,
}

pub(super) struct Reply {
    pub to: ReturnAddress,
    pub result: Result<Vec<u8>, InternalError>,
    pub awaits_copy: bool,
    /// The partition whose flush the reply depends on; `None` means all.
    partition: Option<usize>,
}

/// A member of the consumer protocol whose tombstones a round has written.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Removal {
    pub partition: usize,
    pub group: String,
    pub member: String,
}

pub(super) struct RoundResult {
    pub replies: Vec<Reply>,
    pub removals: Vec<Removal>,
    pub failures: BTreeMap<usize, InternalError>,
}

pub(super) struct Round<'a> {
    pub now: MonotonicMs,
    pub wall: WallMs,
    /// The time by which offsets expire.
    pub trusted: WallMs,
    /// The last time at which the server was seen without its lease.
    pub lapsed_at: Option<MonotonicMs>,
    store: &'a mut StateStore,
    /// The partition of the current group.
    partition: Option<usize>,
    replies: Vec<Reply>,
    removals: Vec<Removal>,
    bytes: usize,
    /// The next response concerns a topic with `remote.acks`.
    awaits_copy: bool,
}

impl<'a> Round<'a> {
    pub fn new(Clocks { now, wall, trusted }: Clocks, store: &'a mut StateStore) -> Round<'a> {
        Round {
            now,
            lapsed_at: None,
            wall,
            trusted,
            store,
            partition: None,
            replies: Vec::new(),
            removals: Vec::new(),
            bytes: 0,
            awaits_copy: false,
        }
    }

    pub fn store(&self) -> &StateStore {
        self.store
    }

    pub fn is_full(&self) -> bool {
        self.bytes >= ROUND_BYTES
    }

    /// Sets the partition of the following records and responses; `None` means several.
    pub fn select(&mut self, partition: Option<usize>) {
        self.partition = partition;
    }

    /// Makes the next response wait until the bucket has the round's records.
    pub fn await_copy(&mut self) {
        self.awaits_copy = true;
    }

    pub fn respond(&mut self, caller: Caller, response: impl Into<Response>) {
        let (to, mut frame) = (caller.address(), caller.head.respond(&response.into()).bytes);
        frame.shrink_to_fit();
        self.bytes += size_of::<Reply>() + frame.len();
        let awaits_copy = std::mem::take(&mut self.awaits_copy);
        self.replies.push(Reply { to, result: Ok(frame), awaits_copy, partition: self.partition });
    }

    /// Fails a request; see [`Caller::fail`].
    pub fn fail(&mut self, to: ReturnAddress, code: ErrorCode, why: String) {
        self.bytes += size_of::<Reply>() + why.len();
        let result = Err(InternalError { code, why });
        self.replies.push(Reply { to, result, awaits_copy: false, partition: self.partition });
    }

    pub fn refuse_for_size(&mut self, caller: Caller, work_bytes: usize) {
        let api = caller.head.api;
        let why = format!(
            "{api:?} is refused: the request or its response needs more than the {} KiB that the \
             consumer groups have left; name fewer groups or partitions in it, or {ADVICE}",
            work_bytes >> 10
        );
        log_seldom!(warn, "{why}");
        self.fail(caller.address(), ErrorCode::InvalidRequest, why);
    }

    pub fn write_offset(
        &mut self,
        key: OffsetKey,
        offset: StoredOffset,
        log_epoch: Option<i32>,
        producer: Option<TransactionalProducer>,
    ) {
        let epoch = log_epoch.map(i32::to_be_bytes);
        let topic_id: Option<TopicId> = (offset.expire_timestamp != -1).then_some(offset.topic_id);
        let epoch = epoch.as_ref().map(|epoch| (LOG_EPOCH_HEADER, Some(&epoch[..])));
        let topic_id = topic_id.as_ref().map(|id| (TOPIC_ID_HEADER, Some(&id[..])));
        let headers: Vec<NewHeader<'_>> = epoch.into_iter().chain(topic_id).collect();
        let record = GroupRecord::Offset(key, Some(offset));
        self.put(&record.key(), record.value().as_deref(), &headers, producer);
    }

    pub fn delete_offset(&mut self, key: OffsetKey) {
        self.put(&GroupRecord::Offset(key, None).key(), None, &[], None);
    }

    /// `None` writes a tombstone. A group too large for one batch is stored without its members,
    /// which must rejoin after a restart.
    pub fn write_group(&mut self, name: &str, group: Option<StoredGroup>) {
        let record = GroupRecord::Group(name.to_owned(), group);
        let (key, mut value) = (record.key(), record.value());
        let whole = NewRecord { key: &key, value: value.as_deref(), headers: &[], timestamp: 0 };
        if let GroupRecord::Group(name, Some(group)) = record
            && !self.store.fits(whole)
        {
            let group = StoredGroup { members: Vec::new(), leader: None, protocol: None, ..group };
            value = GroupRecord::Group(name, Some(group)).value();
        }
        self.put(&key, value.as_deref(), &[], None);
    }

    pub fn write_consumers(&mut self, group: &str, record: &ConsumerGroupRecord) {
        let (key, value) = record.encode(group);
        if let (ConsumerGroupRecord::Member(id, None), Some(partition)) = (record, self.partition) {
            self.removals.push(Removal { partition, group: group.into(), member: id.clone() });
        }
        self.put(&key, value.as_deref(), &[], None);
    }

    fn put(
        &mut self,
        key: &[u8],
        value: Option<&[u8]>,
        headers: &[NewHeader<'_>],
        producer: Option<TransactionalProducer>,
    ) {
        self.bytes += key.len() + value.map_or(0, <[u8]>::len);
        let partition = self.partition.expect("records belong to a group");
        let record = NewRecord { key, value, headers, timestamp: self.wall };
        match producer {
            Some(TransactionalProducer { id, epoch }) => {
                self.store.put_in_transaction(partition, id, epoch, record);
            }
            None => self.store.put(partition, record),
        }
    }

    /// Waits until the records are durable. A response that depends on a failed partition is
    /// replaced by the error.
    pub fn finish(self) -> RoundResult {
        let (failures, mut replies) = (self.store.sync(), self.replies);
        for reply in &mut replies {
            let failure = match reply.partition {
                Some(partition) => failures.get(&partition),
                None => failures.values().next(),
            };
            if let Some(failure) = failure {
                reply.result = Err(not_stored(failure));
            }
        }
        RoundResult { replies, removals: self.removals, failures }
    }
}

/// The error for a client whose group's partition has just failed.
pub(super) fn not_stored(failure: &InternalError) -> InternalError {
    InternalError::storage(format!("the group's state could not be stored: {}", failure.why))
}
