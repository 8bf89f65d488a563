//! A client's append, in either protocol: verifies its transaction, stages its batches, and queues
//! the result on its connection.

use super::appender::{Appender, Delay};
use super::{Append, Produce, ProduceOutcome, refuse};
use crate::errors::ErrorCode;
use crate::format::batch::{ATTRIBUTES, Attributes};
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::metrics::counters::RefusedFor;
use crate::protocol::api::{BODY_AT, Message, RequestHeader};
use crate::protocol::produce::{BATCHES_AT, ProduceRequest};
use crate::request_error::RequestError;
use crate::shard::connections::queue::RequestState;
use crate::shard::connections::verification::TransactionClaim;
use crate::shard::coordinator::forward::Forwarder;
use crate::shard::coordinator::verify::{PartitionBatches, Verification, verify};
use crate::shard::event_loop::ids::ConnId;
use crate::shard::refs::ShardRefs;
use crate::shard::work::Continuation;
use crate::types::{AckLevel, Handle};

pub(in crate::shard) const NEEDS_ACK: &str =
    "a transactional batch needs an ack, or its transaction could commit without it";

static NATIVE_CLAIM: TransactionClaim =
    TransactionClaim { transactional_id: String::new(), verify_only: false };

/// An append to one partition.
#[derive(Copy, Clone)]
pub(in crate::shard) struct ClientAppend<'a> {
    pub conn: ConnId,
    /// The header of a native request. Without one, the frame is a bare batch of a Kafka request.
    pub header: Option<RequestHeader>,
    pub handle: Handle,
    pub level: AckLevel,
    /// `None` if no batch is transactional.
    pub claim: Option<&'a TransactionClaim>,
}

/// Handles a native produce request. Returns false if its connection has to retry it.
#[inline]
pub(in crate::shard) fn parse_native_append<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    produce: &mut Produce,
    forwarder: &mut Forwarder,
    conn: ConnId,
    header: RequestHeader,
    frame: Slice,
) -> bool {
    let header = Some(header);
    let why = match ProduceRequest::parse(&frame[BODY_AT..]) {
        Ok(ProduceRequest { ack: AckLevel::None, batches, .. }) if is_transactional(batches) => {
            NEEDS_ACK.to_owned()
        }
        Ok(ProduceRequest { handle, ack: level, batches }) => {
            let claim = is_transactional(batches).then_some(&NATIVE_CLAIM);
            let request = ClientAppend { conn, header, handle, level, claim };
            return verify_and_stage(refs, produce, forwarder, request, frame, std::iter::empty());
        }
        Err(error) => error.to_string(),
    };
    let error = RequestError::new(ErrorCode::InvalidRequest, why);
    let outcome = refuse(&mut refs.cx, RefusedFor::Invalid, error);
    queue_outcome(refs, conn, header, outcome)
}

/// Verifies and stages in one step, so that no marker comes between the two. The `later` batches of
/// the request share a question to the coordinator. Returns false if the connection has to retry.
#[inline]
pub(in crate::shard) fn verify_and_stage<'a, I: Io>(
    refs: &mut ShardRefs<'_, I>,
    produce: &mut Produce,
    forwarder: &mut Forwarder,
    ClientAppend { conn, header, handle, level, claim }: ClientAppend<'_>,
    frame: Slice,
    later: impl Iterator<Item = (Handle, &'a [u8])>,
) -> bool {
    let (waiter, is_kafka) = (refs.connections.next_waiter(conn), header.is_none());
    let batches_at = if is_kafka { 0 } else { BATCHES_AT };
    let verification = claim.map_or(Verification::Passed, |claim| {
        let next = PartitionBatches { handle, bytes: &frame[batches_at..] };
        let later = later.map(|(handle, bytes)| PartitionBatches { handle, bytes });
        verify(refs, forwarder, conn, claim, next, later)
    });
    let outcome = match verification {
        Verification::Passed => {
            let append = Append { handle, level, waiter, batches_at, is_kafka };
            let later = Continuation::Requests(conn);
            let appender = refs.connections.admission(conn).map(|state| Appender { later, state });
            produce.stage_in_partition(&mut refs.cx, refs.partitions, append, appender, frame)
        }
        Verification::Refused(error) => refuse(&mut refs.cx, RefusedFor::Invalid, error),
        Verification::Pending => ProduceOutcome::Delayed(Delay::Backpressure, frame),
    };
    queue_outcome(refs, conn, header, outcome)
}

#[inline(always)]
fn queue_outcome<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    conn: ConnId,
    header: Option<RequestHeader>,
    outcome: ProduceOutcome,
) -> bool {
    match outcome {
        ProduceOutcome::Staged { append_time, is_volatile } => {
            refs.connections.push(conn, header, RequestState::Produce { append_time, is_volatile });
        }
        ProduceOutcome::ForgottenDuplicate => {
            refs.connections.push(conn, header, RequestState::ForgottenDuplicate);
        }
        ProduceOutcome::Finished(response) => {
            let request = refs.connections.push(conn, header, RequestState::Deferred);
            refs.connections.respond(request, response);
        }
        ProduceOutcome::Delayed(Delay::Suspended, frame) => {
            refs.connections.suspend_frame(conn, frame);
            return false;
        }
        ProduceOutcome::Delayed(Delay::Backpressure, frame) => {
            refs.connections.pause_reading(&mut refs.cx, conn, frame);
            return false;
        }
    }
    true
}

/// Tests the first batch, which need not be valid. All batches of an append must agree in this.
#[inline]
fn is_transactional(batches: &[u8]) -> bool {
    matches!(batches.get(ATTRIBUTES..ATTRIBUTES + 2),
        Some(&[high, low]) if Attributes(i16::from_be_bytes([high, low])).is_transactional())
}
