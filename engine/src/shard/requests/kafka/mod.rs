//! Handles Kafka's requests. Those about partitions become the same appends, fetches and searches
//! as native ones. Most others are forwarded to the control thread or the coordinator.
//!
//! | File                | Purpose                                                   |
//! |---------------------|-----------------------------------------------------------|
//! | `produce.rs`        | Produce                                                   |
//! | `offsets.rs`        | ListOffsets, DeleteRecords and other small requests       |
//! | `metadata.rs`       | the budget for responses that list partitions             |
//! | `producers.rs`      | DescribeProducers                                         |
//! | `quorum.rs`         | DescribeQuorum                                            |
//! | `wrapped.rs`        | Kafka's requests inside native ones                       |
//!
//! Produce allocates nothing, unless it is so large that it is streamed. The other requests
//! allocate their names and lists. Record batches are not copied.

pub(super) mod wrapped;

mod metadata;
mod offsets;
mod produce;
mod producers;
mod quorum;

use ringlog_kafka::messages::ShareGroupHeartbeatResponse;
use ringlog_kafka::{
    ApiKey, Code, ParsedRequest, Request, RequestHead, Response as KafkaResponse, UnservedRequest,
};

use super::Handlers;
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::metadata::cluster;
use crate::metadata::rights::Rights;
use crate::shard::connections::queue::RequestState;
use crate::shard::connections::queued_fetch::{KafkaFetch, QueuedFetch};
use crate::shard::coordinator::forward::LIGHT_BYTES_MAX;
use crate::shard::event_loop::ids::{ConnId, RequestId};
use crate::shard::event_loop::stalls::Activity;
use crate::shard::guard;
use crate::shard::refs::ShardRefs;
use crate::shard::response::Response;
use crate::throttle::log_seldom;
use metadata::Admission;
use produce::ProduceOrigin;

pub(super) use produce::ProduceSplitter;

/// The connection and the header of the request that is being handled.
#[derive(Copy, Clone)]
struct Origin<'a> {
    conn: ConnId,
    head: RequestHead,
    rights: &'a Rights,
}

/// Handles one frame of a Kafka connection. Returns false if that is paused or closed.
pub(super) fn handle_kafka<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    handlers: &mut Handlers,
    conn: ConnId,
    frame: Slice,
) -> bool {
    let rights = &refs.rights(conn);
    let Some(kafka) = refs.connections.kafka(conn) else { return false };
    if let Some(staging) = kafka.take_suspended() {
        return produce::resume(refs, handlers, conn, staging, frame);
    }
    let produce_from = |head, is_continued| ProduceOrigin { conn, head, rights, is_continued };
    if let Some(step) = kafka.take_produce_step() {
        let origin = produce_from(step.head, !step.is_last());
        handlers.splitter.request.set(step.request);
        return produce::handle_produce(refs, handlers, origin, frame);
    }
    let items_max = refs.connections.limits().kafka_items_max;
    if let Some(head) = handlers.splitter.request.read(&frame, items_max) {
        return produce::handle_produce(refs, handlers, produce_from(head, false), frame);
    }
    handle_parsed(refs, handlers, conn, frame, rights)
}

/// Handles a frame that is parsed into a [`Request`].
#[inline(never)]
fn handle_parsed<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    handlers: &mut Handlers,
    conn: ConnId,
    frame: Slice,
    rights: &Rights,
) -> bool {
    let Some(cluster) = refs.connections.kafka(conn).map(|it| it.cluster()) else { return false };
    let items_max = refs.connections.limits().kafka_items_max;
    let received = match ParsedRequest::read_bounded(&frame, items_max) {
        Ok(received) => received,
        Err(unserved) => return refuse(refs, conn, &unserved),
    };
    note_software(refs, conn, &received.request);
    let origin = Origin { conn, head: received.head, rights };
    let is_heavy = frame.len() > LIGHT_BYTES_MAX;
    match received.request {
        Request::Produce(request) => {
            handlers.splitter.request.set(request);
            let origin = ProduceOrigin { conn, head: origin.head, rights, is_continued: false };
            return produce::handle_produce(refs, handlers, origin, frame);
        }
        Request::Fetch(request) => {
            let fetch = KafkaFetch { head: received.head, cluster, request };
            let queued = QueuedFetch::kafka(fetch, refs.cx.config.fetch_bytes_max);
            handlers.fetches.queue(refs, conn, None, queued);
        }
        Request::ListOffsets(asked) => offsets::list(refs, &mut handlers.fetches, origin, asked),
        Request::DeleteRecords(request) => offsets::delete_records(refs, origin, request),
        Request::OffsetForLeaderEpoch(request) => offsets::epoch_ends(refs, origin, request),
        Request::DescribeProducers(request) => {
            let response = producers::describe(refs, rights, request);
            respond(refs, conn, origin.head, response.into());
        }
        Request::DescribeQuorum(request) => {
            let response = quorum::describe(&cluster, &request, rights, refs.cx.events.wall());
            respond(refs, conn, origin.head, response.into());
        }
        Request::ShareGroupHeartbeat(_) => refuse_share_consumer(refs, origin, &received.client_id),
        _ => match guard::kafka::refusal(rights, &received) {
            Some(refusal) => respond(refs, conn, received.head, refusal),
            None => match metadata::admit(refs, conn, &cluster, &received, &frame, rights) {
                Admission::Backpressure => {
                    refs.connections.pause_reading(&mut refs.cx, conn, frame);
                    return false;
                }
                Admission::Suspended => {
                    refs.connections.suspend_frame(conn, frame);
                    return false;
                }
                Admission::Encoded(response) => push_ready(refs, conn, Response::Bytes(response)),
                Admission::Admitted => {
                    match cluster.answer(refs.cx.catalogue, refs.cx.config.id, &received, rights) {
                        Some(response) => respond(refs, conn, received.head, response),
                        None => {
                            return handlers.forwarder.forward(refs, conn, None, received, frame);
                        }
                    }
                }
            },
        },
    }
    refs.cx.events.end_step(Activity::Kafka(conn, origin.head.api));
    if is_heavy {
        refs.connections.pause_until_drained(conn);
    }
    true
}

/// Remembers the client's library, which it names in ApiVersions.
fn note_software<I: Io>(refs: &mut ShardRefs<'_, I>, conn: ConnId, request: &Request) {
    if let Request::ApiVersions(request) = request
        && let Some(kafka) = refs.connections.kafka(conn)
    {
        kafka.set_software(&request.client_software_name);
    }
}

/// Responds like a broker whose share groups are disabled. If the API were not announced at all,
/// librdkafka would look for another coordinator for ever, without an error.
fn refuse_share_consumer<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    Origin { conn, head, .. }: Origin<'_>,
    client_id: &str,
) {
    let why = "ringlog has no share groups: use a consumer group";
    log_seldom!(warn, "client {client_id:?} at {} is refused: {why}", refs.connections.peer(conn));
    let response = ShareGroupHeartbeatResponse {
        error_code: Code::UNSUPPORTED_VERSION,
        error_message: Some(why.into()),
        ..Default::default()
    };
    respond(refs, conn, head, response.into());
}

/// Closes the connection of a request that cannot be parsed, as a Kafka broker does. Only
/// ApiVersions has a response for that, which names the versions to try.
fn refuse<I: Io>(refs: &mut ShardRefs<'_, I>, conn: ConnId, unserved: &UnservedRequest) -> bool {
    if let UnservedRequest::Version {
        head: head @ RequestHead { api: ApiKey::ApiVersions, .. },
        ..
    } = unserved
    {
        respond(refs, conn, RequestHead { version: 0, ..*head }, cluster::unknown_version().into());
        return true;
    }
    let why = match unserved {
        // A native hello parses as version 0 of Produce.
        UnservedRequest::Version { client_id, .. } if client_id.starts_with("ringlog") => {
            format!("client {client_id:?} speaks ringlog's protocol: use the port of --listen")
        }
        _ => unserved.to_string(),
    };
    refs.cx.metrics.count(|sum| sum.frames_refused += 1);
    refs.connections.close_because(&mut refs.cx, conn, &why);
    false
}

/// Adds an entry to the connection's request queue.
fn push<I: Io>(refs: &mut ShardRefs<'_, I>, conn: ConnId, state: RequestState) -> RequestId {
    refs.connections.push(conn, None, state)
}

/// Adds an entry that has its response already.
fn push_ready<I: Io>(refs: &mut ShardRefs<'_, I>, conn: ConnId, response: Response) {
    let request = push(refs, conn, RequestState::Deferred);
    refs.connections.respond(request, response);
}

fn respond<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    conn: ConnId,
    head: RequestHead,
    body: KafkaResponse,
) {
    push_ready(refs, conn, Response::Bytes(head.respond(&body).bytes));
}
