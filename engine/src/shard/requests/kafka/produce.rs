//! Kafka's Produce: splits the frame into the batches of its partitions, without a copy, and
//! appends each separately. An error affects only its partition.

use std::collections::VecDeque;

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::is_internal_topic;
use ringlog_kafka::{Code, FlatProduceRequest, RequestHead};

use super::push;
use crate::access::Operation::Write;
use crate::access::Resource;
use crate::errors::ErrorCode;
use crate::format::batch::{Codec, parse_header};
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::metadata::named::{ANY_EPOCH, Named, code};
use crate::metadata::rights::Rights;
use crate::metrics::counters::RefusedFor;
use crate::shard::connections::kafka::Staging;
use crate::shard::connections::queue::RequestState;
use crate::shard::connections::verification::TransactionClaim;
use crate::shard::coordinator::forward::LIGHT_BYTES_MAX;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::produce::count_refused;
use crate::shard::produce::request::{ClientAppend, NEEDS_ACK, verify_and_stage};
use crate::shard::refs::ShardRefs;
use crate::shard::requests::Handlers;
use crate::shard::response::Response;
use crate::types::{AckLevel, Handle};

/// The memory of a larger request is not kept for the next one.
const KEPT_BYTES_MAX: usize = 256 << 10;

/// The memory in which a shard takes Produce requests apart, one after the other.
#[derive(Default)]
pub(in crate::shard) struct ProduceSplitter {
    pub request: FlatProduceRequest,
    left: VecDeque<(Handle, Option<Slice>)>,
    claim: Option<Box<TransactionClaim>>,
}

impl ProduceSplitter {
    /// Returns `None` if the request has no transactional id, or one that its client may not use.
    fn claim(&mut self, rights: &Rights, version: i16) -> Option<Box<TransactionClaim>> {
        let id = Some(&self.request.transactional_id).filter(|id| !id.is_empty())?;
        rights.check(Write, Resource::TransactionalId(id)).ok()?;
        let mut claim = self.claim.take().unwrap_or_default();
        claim.transactional_id.clone_from(id);
        claim.verify_only = version < 12;
        Some(claim)
    }
}

/// The connection and the header of the request in the splitter.
#[derive(Copy, Clone)]
pub(super) struct ProduceOrigin<'a> {
    pub conn: ConnId,
    pub head: RequestHead,
    pub rights: &'a Rights,
    /// More parts of a streamed request follow.
    pub is_continued: bool,
}

/// Appends the batches of the request in the splitter. Returns false if one has to wait.
pub(super) fn handle_produce<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    handlers: &mut Handlers,
    origin: ProduceOrigin<'_>,
    frame: Slice,
) -> bool {
    let staging = split(refs, &mut handlers.splitter, origin, frame);
    if handlers.splitter.request.topics.heap_bytes() > KEPT_BYTES_MAX {
        handlers.splitter.request = FlatProduceRequest::default();
    }
    stage_all(refs, handlers, origin.conn, staging)
}

/// Resolves the partitions, and queues the unfinished response on the connection.
fn split<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    splitter: &mut ProduceSplitter,
    ProduceOrigin { conn, head, rights, is_continued }: ProduceOrigin<'_>,
    mut frame: Slice,
) -> Staging {
    let claim = splitter.claim(rights, head.version);
    let (request, mut left) = (&splitter.request, std::mem::take(&mut splitter.left));
    refs.connections.charge_appends(conn, request.topics.partitions().len());
    let mut reply = refs.connections.spare_replies().take(head, request);
    let (mut cut_to, mut other_bytes) = (0, frame.len());
    for (name, topic_id, partitions) in request.topics.iter() {
        let topic = Named::authorized(rights, Write, refs.cx.catalogue, name, topic_id);
        reply.response.topics.push_topic(name, topic_id);
        for &PartitionProduceData { index, records } in partitions {
            frame.skip(records.at - cut_to);
            // A batch that is too large to be buffered has been discarded.
            let batch = frame.split_to(records.len.min(frame.len()));
            (cut_to, other_bytes) = (records.range().end, other_bytes - batch.len());
            let mut one = PartitionProduceResponse { index, base_offset: -1, ..Default::default() };
            let fault = if batch.len() < records.len {
                Some(too_large(records.len, refs.connections.limits().kafka_buffered_bytes_max))
            } else {
                fault(topic, &batch, request.acks, head.version, claim.is_some())
                    .map(|(code, why)| (code, why.to_owned()))
            };
            match (topic.led_by(refs.cx.config.id, index, ANY_EPOCH), fault) {
                (Ok(handle), None) => left.push_back((handle, Some(batch))),
                (Ok(_), Some((code, why))) => {
                    count_refused(&mut refs.cx, RefusedFor::Invalid);
                    (one.error_code, one.error_message) = (code, Some(why));
                }
                (Err(code), _) => {
                    count_refused(&mut refs.cx, reason(code));
                    if code != Code::TOPIC_AUTHORIZATION_FAILED {
                        let name = topic.0.map_or(name, |topic| &topic.name);
                        refs.partitions.early_batches().note(name, index, &batch);
                    }
                    if let Some(cluster) = refs.connections.kafka(conn).map(|it| it.cluster()) {
                        let nodes = &mut reply.response.node_endpoints;
                        one.current_leader = cluster.leader(topic.partition(index), code, nodes);
                    }
                    one.error_code = code;
                }
            }
            reply.response.topics.push(one);
        }
    }
    (reply.awaited, reply.is_continued) = (left.len(), is_continued);
    // The result of its first partition schedules the send.
    push(refs, conn, RequestState::Ready(Response::ProduceReply(reply)));
    if left.is_empty() {
        refs.connections.schedule_send(conn);
    }
    // With one replica, acks=1 and acks=all are the same in Kafka, too.
    let level = if request.acks == 0 { AckLevel::None } else { AckLevel::Policy };
    Staging { level, left, is_heavy: other_bytes > LIGHT_BYTES_MAX, claim }
}

/// Continues with the batch that was blocked.
pub(super) fn resume<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    handlers: &mut Handlers,
    conn: ConnId,
    mut staging: Staging,
    batch: Slice,
) -> bool {
    staging.left[0].1 = Some(batch);
    stage_all(refs, handlers, conn, staging)
}

/// Stages the batches in order. Returns false if one has to wait.
fn stage_all<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    handlers: &mut Handlers,
    conn: ConnId,
    mut staging: Staging,
) -> bool {
    while let Some((handle, batch)) = staging.left.pop_front() {
        let batch = batch.expect("a batch that waited was given back");
        let (level, claim) = (staging.level, staging.claim.as_deref());
        let request = ClientAppend { conn, header: None, handle, level, claim };
        let later = staging.left.iter().filter_map(|(to, batch)| Some((*to, batch.as_deref()?)));
        if !verify_and_stage(
            refs,
            &mut handlers.produce,
            &mut handlers.forwarder,
            request,
            batch,
            later,
        ) {
            staging.left.push_front((handle, None));
            if let Some(kafka) = refs.connections.kafka(conn) {
                kafka.suspend(staging);
            }
            refs.connections.schedule_send(conn);
            return false;
        }
    }
    if staging.is_heavy {
        refs.connections.pause_until_drained(conn);
    }
    if staging.left.capacity() * size_of::<(Handle, Slice)>() <= KEPT_BYTES_MAX {
        handlers.splitter.left = staging.left;
    }
    if staging.claim.is_some() {
        handlers.splitter.claim = staging.claim;
    }
    true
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
