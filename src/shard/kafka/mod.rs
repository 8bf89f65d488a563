//! Kafka's requests. Those about partitions become the same appends, fetches and searches as
//! requests of ringlog's own protocol, and the results are put into Kafka's words. All others are
//! passed on, to the control thread or to the thread of the groups.
//!
//! | File               | Its part                                                        |
//! |--------------------|-----------------------------------------------------------------|
//! | `cluster.rs`       | shows each shard as a broker, and tells where partitions are    |
//! | `named.rs`         | finds the partition that a request names                        |
//! | `produce.rs`       | appends                                                         |
//! | `fetch.rs`         | fetches, and the bytes that stand around their records          |
//! | `session.rs`       | one fetch session: its partitions, and which of them changed    |
//! | `session_cache.rs` | all fetch sessions: ids, epochs and eviction                    |
//! | `offsets.rs`       | the small requests about partitions: offsets, epochs, deletions |
//! | `gather.rs`        | makes one response of the answers for several partitions        |
//! | `forward.rs`       | passes requests on to other threads                             |
//!
//! Unlike those of the own protocol, these requests take a few small allocations each, for their
//! names and lists. Record batches are not copied.

pub mod cluster;
pub mod named;

pub(super) mod fetch;
pub(super) mod gather;
pub(super) mod session;
pub(super) mod session_cache;

mod forward;
mod offsets;
mod produce;

use std::sync::Arc;

use ringlog_kafka::{ApiKey, Head, Received, Request, Response, Unserved};

use super::Parts;
use super::connections::connection::{ConnId, State};
use super::context::ShardRefs;
use super::response::Answer;
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::protocol::api::{Api, RequestHeader, VERSION};
use cluster::Cluster;
use gather::Gather;
use produce::Staging;

pub(super) use forward::Forwarder;
pub use forward::{Call, Caller};

/// A request with more bytes than this, records not counted, is answered before the next one of its
/// connection is read. Decoded, it may be many times as large.
const LIGHT_BYTES_MAX: usize = 4 << 10;

/// The state that only the connections of Kafka clients have.
#[derive(Debug)]
pub(super) struct KafkaProtocol {
    /// The brokers, under the host name that this client is told.
    cluster: Arc<Cluster>,
    /// A produce request of which some partitions still wait for room.
    staging: Option<Staging>,
    /// The response that the next answers in the connection's line belong to.
    gather: Option<Box<Gather>>,
}

impl KafkaProtocol {
    pub fn new(cluster: Arc<Cluster>) -> Box<KafkaProtocol> {
        Box::new(KafkaProtocol { cluster, staging: None, gather: None })
    }
}

/// A request that is being taken: its connection, and what its response needs.
#[derive(Copy, Clone)]
struct Origin<'a> {
    conn: ConnId,
    head: Head,
    cluster: &'a Arc<Cluster>,
}

/// Takes a frame of a Kafka connection. False: nothing more is read from it for now.
pub(super) fn take<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    parts: &mut Parts<'_>,
    conn: ConnId,
    frame: Slice,
) -> bool {
    let Some(peer) = refs.connections.kafka(conn) else { return false };
    if let Some(staging) = peer.staging.take() {
        return staging.resume(refs, parts.produce, conn, frame);
    }
    let cluster = Arc::clone(&peer.cluster);
    if let Some(step) = refs.connections.take_produce_step(conn) {
        return Staging::of_part(refs, conn, &cluster, step, frame).stage_all(
            refs,
            parts.produce,
            conn,
        );
    }
    let received = match Received::read_bounded(&frame, refs.connections.limits().kafka_items_max) {
        Ok(received) => received,
        Err(unserved) => return refuse(refs, conn, &unserved),
    };
    let origin = Origin { conn, head: received.head, cluster: &cluster };
    let is_heavy = frame.len() > LIGHT_BYTES_MAX;
    match received.request {
        Request::Produce(request) => {
            return Staging::new(refs, origin, request, frame).stage_all(refs, parts.produce, conn);
        }
        Request::Fetch(request) => fetch::start(refs, parts.fetches, origin, request),
        Request::ListOffsets(request) => offsets::list(refs, parts.fetches, origin, request),
        Request::DeleteRecords(request) => offsets::delete_records(refs, origin, request),
        Request::OffsetForLeaderEpoch(request) => offsets::epoch_ends(refs, origin, request),
        Request::DescribeProducers(request) => offsets::producers(refs, origin, request),
        _ => match cluster.answer(refs.cx.catalogue, refs.cx.config.id, &received) {
            Some(response) => respond(refs, conn, received.head, response),
            None => return parts.forwarder.forward(refs, conn, &NO_HEADER, received, frame),
        },
    }
    if is_heavy {
        refs.connections.pause_until_answered(conn);
    }
    true
}

/// A request that cannot be read has no response that its client could read, so the connection is
/// closed, as a broker closes it. Only ApiVersions has one, which names the versions to try.
fn refuse<I: Io>(refs: &mut ShardRefs<'_, I>, conn: ConnId, unserved: &Unserved) -> bool {
    if let Unserved::Version { head: head @ Head { api: ApiKey::ApiVersions, .. }, .. } = unserved {
        respond(refs, conn, Head { version: 0, ..*head }, cluster::unknown_version());
        return true;
    }
    refs.cx.metrics.count(|sum| sum.frames_refused += 1);
    let why = match unserved {
        // The hello of the own protocol reads as version 0 of Produce.
        Unserved::Version { client_id, .. } if client_id.starts_with("ringlog") => {
            format!("client {client_id:?} speaks ringlog's protocol: use the port of --listen")
        }
        _ => unserved.to_string(),
    };
    refs.connections.close_because(&mut refs.cx, conn, &why);
    false
}

/// The header of the entries in a Kafka connection's line. It never reaches the client.
const NO_HEADER: RequestHeader =
    RequestHeader { api: Api::Hello.to_wire(), version: VERSION, flags: 0, correlation: 0 };

/// Adds an entry to the connection's line, and gives the number by which it is answered.
fn expect<I: Io>(refs: &mut ShardRefs<'_, I>, conn: ConnId, state: State) -> u32 {
    refs.connections.expect(conn, &NO_HEADER, refs.cx.events.now(), state)
}

fn answer<I: Io>(refs: &mut ShardRefs<'_, I>, conn: ConnId, answer: Answer) {
    refs.connections.answer_new(conn, &NO_HEADER, refs.cx.events.now(), answer);
}

fn respond<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    conn: ConnId,
    head: Head,
    response: impl Into<Response>,
) {
    answer(refs, conn, Answer::Frame(head.respond(&response.into()).bytes));
}
