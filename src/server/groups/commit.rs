//! OffsetCommit and TxnOffsetCommit: checks each offset, adds it to its group, and writes its
//! record. The transaction coordinator has verified a TxnOffsetCommit's producer before.

use std::collections::BTreeMap;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::StoredOffset;

use super::consumer::CommitFence;
use super::index::OffsetIndex;
use super::offset::{Offset, PendingOffset};
use super::offsets::Offsets;
use super::round::{Round, TransactionalProducer};
use crate::access::Operation::Read;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::named::{Named, epoch};
use crate::metadata::rights::Rights;

/// Kafka's `offset.metadata.max.bytes`.
const METADATA_BYTES_MAX: usize = 4096;

#[derive(Copy, Clone)]
pub(super) struct CommitRules<'a> {
    pub catalogue: &'a Catalogue,
    pub rights: &'a Rights,
    /// An error here applies to all partitions.
    pub allowed: Result<Option<CommitFence<'a>>, Code>,
    /// With a producer, the offsets are pending until its transaction ends.
    pub producer: Option<TransactionalProducer>,
    /// The memory that the commit may add for good. An offset that does not grow needs none.
    pub available_bytes: usize,
    /// The memory that it may add while its offsets are pending.
    pub pending_available_bytes: usize,
}

pub(super) fn commit(
    offsets: &mut Offsets,
    request: OffsetCommitRequest,
    rules: CommitRules<'_>,
    index: &mut OffsetIndex,
    round: &mut Round<'_>,
) -> OffsetCommitResponse {
    let bytes_max = offsets.bytes() + rules.available_bytes;
    let pending_bytes_max = offsets.bytes() + rules.pending_available_bytes;
    let (wall, retention_ms) = (round.wall, request.retention_time_ms);
    let expire_timestamp = if retention_ms < 0 { -1 } else { wall.saturating_add(retention_ms) };
    // If a request lists a partition twice, only the last offset is stored.
    let mut taken = BTreeMap::new();
    let fence = rules.allowed.ok().flatten();
    let deleted_indexes = fence.map(|it| it.deleted_indexes(rules.catalogue)).unwrap_or_default();
    let mut take = |name: &str, topic_id, one: OffsetCommitRequestPartition| {
        let topic = Named::authorized(rules.rights, Read, rules.catalogue, name, topic_id);
        // Clients track positions by topic name, so this one is from a deleted topic that the
        // member still holds. Storing it would skip records of the new topic. After an error the
        // Java client would retry in its revocation callback, and never get the new topic.
        if let Some((fence, topic)) = fence.zip(topic.0.ok())
            && deleted_indexes.contains(&one.partition_index)
            && !fence.holds_topic(topic.id)
        {
            return fence.check(topic.id, one.partition_index);
        }
        let partition = topic.partition(one.partition_index)?;
        let topic = rules.allowed.and(topic.0)?;
        fence.map_or(Ok(()), |fence| fence.check(topic.id, one.partition_index))?;
        let stored = StoredOffset {
            offset: one.committed_offset,
            leader_epoch: one.committed_leader_epoch,
            metadata: one.committed_metadata.unwrap_or_default(),
            commit_timestamp: wall,
            expire_timestamp,
            topic_id: topic.id,
        };
        if stored.metadata.len() > METADATA_BYTES_MAX {
            return Err(Code::OFFSET_METADATA_TOO_LARGE);
        }
        // An offset beyond the log end was never read, so no truncation affects it.
        let is_in_log =
            partition.gauges.is_open() && stored.offset <= partition.gauges.now().staged;
        let log_epoch = is_in_log.then(|| epoch(partition));
        let offset = Offset::new(one.partition_index, &stored, log_epoch);
        let growth = offsets.growth(&topic.name, &offset);
        if growth > 0 && offsets.bytes() + growth > bytes_max {
            return Err(Code::INVALID_COMMIT_OFFSET_SIZE);
        }
        if let Some(TransactionalProducer { id, .. }) = rules.producer {
            let pending = PendingOffset { producer_id: id, topic_id: topic.id, offset };
            if offsets.bytes() + pending.bytes() > pending_bytes_max {
                return Err(Code::INVALID_COMMIT_OFFSET_SIZE);
            }
            offsets.add_pending(&topic.name, pending, index);
        } else {
            offsets.insert(&topic.name, topic.id, offset, index);
        }
        if topic.has_remote_acks() && rules.producer.is_none() {
            round.await_copy();
        }
        taken.insert((topic.name.as_str(), one.partition_index), (stored, log_epoch));
        Ok(())
    };
    let topics = request.topics.into_iter().map(|topic| {
        let OffsetCommitRequestTopic { name, topic_id, partitions } = topic;
        let partitions = partitions.into_iter().map(|one| OffsetCommitResponsePartition {
            partition_index: one.partition_index,
            error_code: Code::of(take(&name, topic_id, one)),
        });
        OffsetCommitResponseTopic { partitions: partitions.collect(), name, topic_id }
    });
    let response = OffsetCommitResponse { throttle_time_ms: 0, topics: topics.collect() };
    for ((topic, partition), (stored, log_epoch)) in taken {
        round.write_offset(offsets.key(topic, partition), stored, log_epoch, rules.producer);
    }
    response
}

/// Splits a TxnOffsetCommit into its producer and the commit that it makes.
pub(super) fn split(
    request: TxnOffsetCommitRequest,
) -> (TransactionalProducer, OffsetCommitRequest) {
    let topics = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|one| OffsetCommitRequestPartition {
            partition_index: one.partition_index,
            committed_offset: one.committed_offset,
            committed_leader_epoch: one.committed_leader_epoch,
            committed_metadata: one.committed_metadata,
        });
        let (name, topic_id) = (topic.name, topic.topic_id);
        OffsetCommitRequestTopic { name, topic_id, partitions: partitions.collect() }
    });
    let commit = OffsetCommitRequest {
        group_id: request.group_id,
        generation_id_or_member_epoch: request.generation_id_or_member_epoch,
        member_id: request.member_id,
        group_instance_id: request.group_instance_id,
        retention_time_ms: -1,
        topics: topics.collect(),
    };
    (TransactionalProducer { id: request.producer_id, epoch: request.producer_epoch }, commit)
}

pub(super) fn transactional_response(response: OffsetCommitResponse) -> TxnOffsetCommitResponse {
    let topics = response.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|one| TxnPartitionResult {
            partition_index: one.partition_index,
            error_code: one.error_code,
        });
        let (name, topic_id) = (topic.name, topic.topic_id);
        TxnOffsetCommitResponseTopic { name, topic_id, partitions: partitions.collect() }
    });
    TxnOffsetCommitResponse { throttle_time_ms: 0, topics: topics.collect() }
}
