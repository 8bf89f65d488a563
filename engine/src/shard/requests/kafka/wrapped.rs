//! The native "groups" request, whose body is a Kafka request about groups, transactions, access or
//! the shards of partitions.

use ringlog_kafka::{ApiKey, ParsedRequest, Request};

use super::producers;
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::protocol::api::{BODY_AT, RequestHeader};
use crate::request_error::RequestError;
use crate::shard::connections::queue::RequestState;
use crate::shard::coordinator::forward::Forwarder;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::guard;
use crate::shard::refs::ShardRefs;
use crate::shard::response::Response;

/// Returns false under backpressure.
pub(in crate::shard) fn handle<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    forwarder: &mut Forwarder,
    conn: ConnId,
    header: RequestHeader,
    frame: Slice,
) -> bool {
    let items_max = refs.connections.limits().kafka_items_max;
    let invalid = |why| RequestError::new(ErrorCode::InvalidRequest, why).into();
    let response = match ParsedRequest::read_bounded(&frame[BODY_AT..], items_max) {
        Ok(ParsedRequest { head, request: Request::DescribeProducers(request), .. }) => {
            let rights = refs.rights(conn);
            let response = producers::describe(refs, &rights, request);
            Response::Bytes(head.respond(&response.into()).bytes)
        }
        Ok(received) if may_be_wrapped(received.head.api) => {
            let Some(refusal) = guard::kafka::refusal(&refs.rights(conn), &received) else {
                return forwarder.forward(refs, conn, Some(header), received, frame);
            };
            Response::Bytes(received.head.respond(&refusal).bytes)
        }
        Ok(received) => invalid(format!("groups: {:?} is not about a group", received.head.api)),
        Err(unserved) => invalid(format!("groups: {unserved}")),
    };
    let request = refs.connections.push(conn, Some(header), RequestState::Deferred);
    refs.connections.respond(request, response);
    true
}

fn may_be_wrapped(api: ApiKey) -> bool {
    api.is_about_groups() && !api.is_consumer_protocol()
        || api.is_about_transactions()
        || api.is_about_access()
        || matches!(api, ApiKey::CreateTopics | ApiKey::AlterPartitionReassignments)
}
