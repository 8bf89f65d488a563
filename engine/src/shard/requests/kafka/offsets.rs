//! Kafka's small requests about partitions: ListOffsets, DeleteRecords and OffsetForLeaderEpoch.

use std::collections::HashSet;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::{Origin, push, respond};
use crate::access::Operation::{Delete, Describe};
use crate::io::Io;
use crate::log::Partition;
use crate::metadata::named::{ANY_EPOCH, NO_ID, Named, code, only_once};
use crate::protocol::offsets as native;
use crate::request_error::RequestError;
use crate::shard::connections::queue::RequestState;
use crate::shard::connections::queued_fetch::isolation;
use crate::shard::fetch::Fetches;
use crate::shard::fetch::search::Search;
use crate::shard::refs::ShardRefs;
use crate::shard::response::Response;
use crate::shard::response::gather::Gather;
use crate::types::Handle;

/// Asks for the first offset that is not in remote storage yet. The native protocol lacks this.
const EARLIEST_PENDING_UPLOAD: i64 = -6;

fn with_log<I: Io, R>(
    refs: &mut ShardRefs<'_, I>,
    found: Result<Handle, Code>,
    work: impl FnOnce(&mut Partition) -> R,
) -> Result<R, Code> {
    refs.partitions.with(found?, |open| work(open.log_mut())).ok_or(Code::KAFKA_STORAGE_ERROR)
}

pub(super) fn list<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    fetches: &mut Fetches,
    Origin { conn, head, rights }: Origin<'_>,
    request: ListOffsetsRequest,
) {
    let first = push(refs, conn, RequestState::Deferred);
    let isolation = isolation(request.isolation_level);
    let (mut topics, mut open, mut seen) = (Vec::new(), Vec::new(), HashSet::new());
    for asked in request.topics {
        let topic = Named::authorized(rights, Describe, refs.cx.catalogue, &asked.name, NO_ID);
        let mut partitions = Vec::new();
        for ListOffsetsPartition { partition_index, current_leader_epoch, timestamp } in
            asked.partitions
        {
            let found = topic.led_by(refs.cx.config.id, partition_index, current_leader_epoch);
            let mut found = only_once(found, &mut seen);
            if !fetches.can_start_search() {
                found = found.and(Err(Code::REQUEST_TIMED_OUT));
            }
            if let Ok(handle) = found {
                open.push((topics.len(), partitions.len()));
                let query = native::ListOffsetsRequest { handle, timestamp, isolation };
                let queued = push(refs, conn, RequestState::Deferred);
                let search = match timestamp {
                    EARLIEST_PENDING_UPLOAD => Search::pending_upload(queued, handle),
                    _ => Search::offset(queued, &query),
                };
                fetches.start_search(refs, search);
            }
            let (error_code, unknown) = (Code::of(found), Default::default());
            partitions.push(ListOffsetsPartitionResponse {
                partition_index,
                error_code,
                ..unknown
            });
        }
        topics.push(ListOffsetsTopicResponse { name: asked.name, partitions });
    }
    let response = ListOffsetsResponse { throttle_time_ms: 0, topics };
    refs.connections.respond(first, Response::Gather(Gather::new(head, response.into(), open)));
}

pub(super) fn delete_records<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    Origin { conn, head, rights }: Origin<'_>,
    request: DeleteRecordsRequest,
) {
    let (first, now) = (push(refs, conn, RequestState::Deferred), refs.cx.events.now());
    let (mut topics, mut open, mut seen) = (Vec::new(), Vec::new(), HashSet::new());
    for asked in request.topics {
        let topic = Named::authorized(rights, Delete, refs.cx.catalogue, &asked.name, NO_ID);
        let mut partitions = Vec::new();
        for DeleteRecordsPartition { partition_index, offset } in asked.partitions {
            let found = topic.led_by(refs.cx.config.id, partition_index, ANY_EPOCH);
            let waiter = refs.connections.next_waiter(conn);
            let begun = with_log(refs, only_once(found, &mut seen), |log| {
                let begun = log.delete_records(offset, waiter, now);
                begun.map_err(|why| code(RequestError::from(why).code))
            });
            let error_code = Code::of(begun.flatten());
            if error_code == Code::NONE {
                open.push((topics.len(), partitions.len()));
                push(refs, conn, RequestState::DeleteRecords);
            }
            partitions.push(DeleteRecordsPartitionResult {
                partition_index,
                low_watermark: -1,
                error_code,
            });
        }
        topics.push(DeleteRecordsTopicResult { name: asked.name, partitions });
    }
    let response = DeleteRecordsResponse { throttle_time_ms: 0, topics };
    refs.connections.respond(first, Response::Gather(Gather::new(head, response.into(), open)));
}

pub(super) fn epoch_ends<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    Origin { conn, head, rights }: Origin<'_>,
    request: OffsetForLeaderEpochRequest,
) {
    let mut topics = Vec::new();
    for asked in request.topics {
        let topic = Named::authorized(rights, Describe, refs.cx.catalogue, &asked.topic, NO_ID);
        let ends = asked.partitions.into_iter().map(|one| {
            let found = topic.led_by(refs.cx.config.id, one.partition, one.current_leader_epoch);
            let end = with_log(refs, found, |log| log.end_offset_for_epoch(one.leader_epoch));
            let (leader_epoch, end_offset) = match end {
                Ok(Some((epoch, end))) => (epoch, end.get()),
                _ => (-1, -1),
            };
            let (error_code, partition) = (Code::of(end), one.partition);
            EpochEndOffset { error_code, partition, leader_epoch, end_offset }
        });
        topics.push(OffsetForLeaderTopicResult { topic: asked.topic, partitions: ends.collect() });
    }
    respond(refs, conn, head, OffsetForLeaderEpochResponse { throttle_time_ms: 0, topics }.into());
}
