//! Kafka's Produce: splits the frame into the batches of its partitions, without a copy, and
//! appends each separately. An error affects only its partition.

use std::collections::VecDeque;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::is_internal_topic;

use super::{Origin, push_ready};
use crate::access::Operation::Write;
use crate::access::Resource;
use crate::errors::ErrorCode;
use crate::format::batch::{Codec, parse_header};
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::shard::brokers::named::{ANY_EPOCH, Named, code};
use crate::shard::connections::kafka::Staging;
use crate::shard::connections::verification::TransactionClaim;
use crate::shard::coordinator::forward::LIGHT_BYTES_MAX;
use crate::shard::histograms::RefusedFor;
use crate::shard::ids::ConnId;
use crate::shard::produce::count_refused;
use crate::shard::produce::request::{ClientAppend, NEEDS_ACK, append};
use crate::shard::response::Response;
use crate::shard::response::gather::Gather;
use crate::shard::{Parts, ShardRefs};
use crate::types::AckLevel;

/// Resolves the partitions, and queues the unfinished response on the connection.
/// `is_last` is false for all but the last part of a streamed request.
pub(super) fn split<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    origin: Origin<'_>,
    request: ProduceRequest,
    mut frame: Slice,
    is_last: bool,
) -> Staging {
    let partitions = request.topic_data.iter().map(|topic| topic.partition_data.len()).sum();
    refs.connections.charge_appends(origin.conn, partitions);
    let (mut left, mut open) = (VecDeque::new(), Vec::new());
    let mut response = ProduceResponse::default();
    let (mut cut_to, mut other_bytes) = (0, frame.len());
    let claim = request.transactional_id.and_then(|id| claim(origin, id));
    for TopicProduceData { name, topic_id, partition_data } in request.topic_data {
        let topic = Named::authorized(origin.rights, Write, refs.cx.catalogue, &name, topic_id);
        let mut partition_responses = Vec::with_capacity(partition_data.len());
        for PartitionProduceData { index, records } in partition_data {
            drop(frame.split_to(records.at - cut_to));
            // A batch that is too large to be buffered has been discarded.
            let batch = frame.split_to(records.len.min(frame.len()));
            (cut_to, other_bytes) = (records.range().end, other_bytes - batch.len());
            let mut one = PartitionProduceResponse { index, base_offset: -1, ..Default::default() };
            let fault = if batch.len() < records.len {
                Some(too_large(records.len, refs.connections.limits().kafka_buffered_bytes_max))
            } else {
                fault(topic, &batch, request.acks, origin.head.version, claim.is_some())
                    .map(|(code, why)| (code, why.to_owned()))
            };
            match (topic.led_by(refs.cx.config.id, index, ANY_EPOCH), fault) {
                (Ok(handle), None) => {
                    open.push((response.responses.len(), partition_responses.len()));
                    left.push_back((handle, Some(batch)));
                }
                (Ok(_), Some((code, why))) => {
                    count_refused(&mut refs.cx, RefusedFor::Invalid);
                    (one.error_code, one.error_message) = (code, Some(why));
                }
                (Err(code), _) => {
                    count_refused(&mut refs.cx, reason(code));
                    if code != Code::TOPIC_AUTHORIZATION_FAILED {
                        let name = topic.0.map_or(&*name, |topic| &topic.name);
                        refs.partitions.early_batches().note(name, index, &batch);
                    }
                    let nodes = &mut response.node_endpoints;
                    one.current_leader = origin.cluster.leader(topic.partition(index), code, nodes);
                    one.error_code = code;
                }
            }
            partition_responses.push(one);
        }
        response.responses.push(TopicProduceResponse { name, topic_id, partition_responses });
    }
    let is_silent = request.acks == 0;
    let mut gather = Gather::new(origin.head, response.into(), open);
    (gather.is_silent, gather.is_continued) = (is_silent, !is_last);
    push_ready(refs, origin.conn, Response::Gather(gather));
    // With one replica, acks=1 and acks=all are the same in Kafka, too.
    let level = if is_silent { AckLevel::None } else { AckLevel::Policy };
    Staging { level, left, is_heavy: other_bytes > LIGHT_BYTES_MAX, claim }
}

/// Continues with the batch that was blocked.
pub(super) fn resume<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    parts: &mut Parts<'_>,
    conn: ConnId,
    mut staging: Staging,
    batch: Slice,
) -> bool {
    staging.left[0].1 = Some(batch);
    stage_all(refs, parts, conn, staging)
}

/// Stages the batches in order. Returns false if one has to wait.
pub(super) fn stage_all<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    parts: &mut Parts<'_>,
    conn: ConnId,
    mut staging: Staging,
) -> bool {
    while let Some((handle, batch)) = staging.left.pop_front() {
        let batch = batch.expect("a batch that waited was given back");
        let (level, claim) = (staging.level, staging.claim.as_deref());
        let request = ClientAppend { conn, header: None, handle, level, claim };
        let later = staging.left.iter().filter_map(|(to, batch)| Some((*to, batch.as_deref()?)));
        if !append(refs, parts, request, batch, later) {
            staging.left.push_front((handle, None));
            if let Some(kafka) = refs.connections.kafka(conn) {
                kafka.suspend(staging);
            }
            return false;
        }
    }
    if staging.is_heavy {
        refs.connections.pause_until_drained(conn);
    }
    true
}

/// Returns `None` if the client may not use this transactional id.
#[inline(never)]
fn claim(origin: Origin<'_>, transactional_id: String) -> Option<Box<TransactionClaim>> {
    origin.rights.check(Write, Resource::TransactionalId(&transactional_id)).ok()?;
    let verify_only = origin.head.version < 12;
    Some(Box::new(TransactionClaim { transactional_id, verify_only }))
        .filter(|claim| !claim.transactional_id.is_empty())
}

/// The reason, for the metrics, why a partition could not be resolved.
fn reason(error: Code) -> RefusedFor {
    let is_denied = error == Code::TOPIC_AUTHORIZATION_FAILED;
    if is_denied { RefusedFor::Invalid } else { RefusedFor::Elsewhere }
}

fn too_large(len: usize, max: usize) -> (Code, String) {
    let why = format!(
        "the batch has {len} bytes, and the server buffers at most {max}: send smaller batches, or \
         raise its memory limit or --frame-max"
    );
    (code(ErrorCode::MessageTooLarge), why)
}

/// Checks the rules that Kafka has beyond those of every append.
fn fault(
    topic: Named<'_>,
    batch: &[u8],
    acks: i16,
    version: i16,
    has_claim: bool,
) -> Option<(Code, &'static str)> {
    let header = parse_header(batch).ok();
    if !(-1..=1).contains(&acks) {
        Some((Code::INVALID_REQUIRED_ACKS, "acks must be 0, 1 or all"))
    } else if topic.0.is_ok_and(|topic| is_internal_topic(&topic.name)) {
        Some((Code::INVALID_TOPIC_EXCEPTION, "only the server writes to this topic"))
    } else if batch.is_empty() || header.is_some_and(|header| header.total_len() < batch.len()) {
        Some((Code::INVALID_RECORD, "send exactly one batch for a partition"))
    } else if version < 7 && header.is_some_and(|header| header.codec() == Some(Codec::Zstd)) {
        Some((Code::UNSUPPORTED_COMPRESSION_TYPE, "zstd needs version 7 of Produce"))
    } else if header.is_none_or(|header| !header.is_transactional()) {
        None
    } else if !has_claim {
        let why = "a transactional batch needs a transactional id that its client has Write on";
        Some((Code::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, why))
    } else {
        (acks == 0).then_some((Code::INVALID_REQUIRED_ACKS, NEEDS_ACK))
    }
}
