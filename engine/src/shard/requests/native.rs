//! Dispatches the native requests. The small ones are handled here: hello, metadata, flush, delete
//! records, roll and epoch end.
//!
//! Requests about topics and metrics are forwarded to the control thread. Its response arrives in
//! the mailbox, so the shard never blocks.

use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;

use super::Handlers;
use super::kafka;
use crate::access::Operation::Describe;
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::log::{AppendError, Partition};
use crate::messages::{ReturnAddress, ToDispatcher};
use crate::metadata::catalogue::{STATE_NOT_OPEN, TopicEntry};
use crate::metadata::rights::Rights;
use crate::metrics::counters::RefusedFor;
use crate::protocol::aborted::AbortedRequest;
use crate::protocol::api::{Api, BODY_AT, RequestHeader};
use crate::protocol::epochs::{EpochEndRequest, EpochEndResponse};
use crate::protocol::fetch::FetchRequest;
use crate::protocol::frame::{Frame, PREFIX};
use crate::protocol::hello::{HelloRequest, HelloResponse, Limits, ShardAddress, features};
use crate::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta, TopicMeta};
use crate::protocol::offsets::{
    DeleteRecordsRequest, FlushRequest, ListOffsetsRequest, RollRequest, RollResponse,
};
use crate::request_error::{RequestError, parse};
use crate::shard::connections::queue::RequestState;
use crate::shard::connections::queued_fetch::QueuedFetch;
use crate::shard::context::Context;
use crate::shard::coordinator::native;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::event_loop::stalls::Activity;
use crate::shard::fetch::search::Search;
use crate::shard::guard;
use crate::shard::produce::count_refused;
use crate::shard::produce::request::parse_native_append;
use crate::shard::refs::ShardRefs;
use crate::shard::response::Response;
use crate::shard::work::{Continuation, cost};
use crate::types::Handle;

/// The random number by which clients know that two shards belong to the same process.
static RUN_ID: LazyLock<u64> =
    LazyLock::new(|| RandomState::new().hash_one(0u8) & features::RUN_ID);

/// Handles one native frame. Returns false if its connection is paused or closed. Inlined, the
/// setup of all its branches would be hoisted out of the caller's loop, and always be paid.
#[inline(never)]
pub(super) fn handle_native<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    handlers: &mut Handlers,
    id: ConnId,
    frame: Slice,
) -> bool {
    let split = RequestHeader::split(&Frame { content: &frame[PREFIX..] });
    let Ok((header, body)) = split else {
        refs.connections.close(&mut refs.cx, id);
        return false;
    };
    let (admitted, rights) = (header.admit(body.len()), refs.rights(id));
    if let Ok(api) = admitted
        && !rights.is_unrestricted()
        && let Err(error) = guard::native::check(&rights, refs.cx.catalogue, api, body)
    {
        if api == Api::Produce {
            count_refused(&mut refs.cx, RefusedFor::Invalid);
        }
        respond(refs, id, header, error.into());
        return true;
    }
    match admitted {
        Ok(Api::Produce) => {
            return parse_native_append(
                refs,
                &mut handlers.produce,
                &mut handlers.forwarder,
                id,
                header,
                frame,
            );
        }
        Ok(Api::Groups) => {
            return kafka::wrapped::handle(refs, &mut handlers.forwarder, id, header, frame);
        }
        Ok(api @ (Api::InitProducer | Api::EndTransaction)) => {
            return handle_producer(refs, handlers, id, header, api, frame, rights);
        }
        Ok(Api::Metadata) => return handle_metadata(refs, id, header, frame, &rights),
        Ok(api) => {
            if let Err(error) =
                handle_api(refs, handlers, id, header, api, &frame[BODY_AT..], rights)
            {
                respond(refs, id, header, error.into());
            }
            refs.cx.events.end_step(Activity::Native(id, api));
        }
        Err(refusal) => {
            let error = RequestError::new(refusal.code, &refusal.message);
            respond(refs, id, header, error.with_detail(refusal.detail).into());
            if refusal.close {
                if !refs.connections.withholds_responses() {
                    refs.connections.send(&mut refs.cx, id);
                }
                refs.connections.close_because(&mut refs.cx, id, &refusal.message);
                return false;
            }
        }
    }
    true
}

/// Handles "init producer" and "end transaction". Returns false under backpressure.
fn handle_producer<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    handlers: &mut Handlers,
    id: ConnId,
    header: RequestHeader,
    api: Api,
    frame: Slice,
    rights: Rights,
) -> bool {
    let handled = match native::request(api, &frame[BODY_AT..]) {
        Ok(Some(request)) => {
            return handlers.forwarder.forward_translated(refs, id, header, request, frame);
        }
        Ok(None) => handle_api(refs, handlers, id, header, api, &frame[BODY_AT..], rights),
        Err(error) => Err(error),
    };
    if let Err(error) = handled {
        respond(refs, id, header, error.into());
    }
    true
}

/// Queues a request, with or without its response. After an error nothing is queued.
fn handle_api<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    handlers: &mut Handlers,
    id: ConnId,
    header: RequestHeader,
    api: Api,
    body: &[u8],
    rights: Rights,
) -> Result<(), RequestError> {
    let (now, waiter) = (refs.cx.events.now(), refs.connections.next_waiter(id));
    match api {
        Api::Hello => {
            let HelloRequest { token, .. } = parse(api, body)?;
            if token.is_some() && !rights.is_unrestricted() {
                let why = "a login must be the first request of its connection";
                return Err(RequestError::new(ErrorCode::IllegalSaslState, why));
            }
            let response = hello(refs, handlers.fetches.reads_remote());
            respond(refs, id, header, response);
        }
        Api::Fetch => {
            let request: FetchRequest<'_> = parse(api, body)?;
            let bytes_max = refs.cx.config.fetch_bytes_max;
            let fetch = QueuedFetch::native(&request, header.correlation, bytes_max);
            handlers.fetches.queue(refs, id, Some(header), fetch);
        }
        Api::ListOffsets => {
            let request: ListOffsetsRequest = parse(api, body)?;
            let queued = refs.connections.push(id, Some(header), RequestState::Deferred);
            handlers.fetches.start_search(refs, Search::offset(queued, &request));
        }
        Api::Aborted => {
            let request: AbortedRequest = parse(api, body)?;
            let queued = refs.connections.push(id, Some(header), RequestState::Deferred);
            handlers.fetches.start_search(refs, Search::aborted(queued, &request));
        }
        Api::Flush => {
            let FlushRequest { handle } = parse(api, body)?;
            with_log(refs, handle, |log| log.flush(waiter, now))?;
            refs.connections.push(id, Some(header), RequestState::Flush);
        }
        Api::DeleteRecords => {
            let DeleteRecordsRequest { handle, before } = parse(api, body)?;
            with_log(refs, handle, |log| log.delete_records(before, waiter, now))??;
            refs.connections.push(id, Some(header), RequestState::DeleteRecords);
        }
        Api::Roll => {
            let (RollRequest { handle }, wall) = (parse(api, body)?, refs.cx.events.wall());
            let base = with_log(refs, handle, |log| log.roll(wall))?.map_err(roll_error)?;
            respond(refs, id, header, Response::native(&RollResponse { base }));
        }
        Api::EpochEnd => {
            let EpochEndRequest { handle, epoch } = parse(api, body)?;
            let found = with_log(refs, handle, |log| log.end_offset_for_epoch(epoch))?;
            let (epoch, end) = found.map_or((-1, -1), |(epoch, end)| (epoch, end.get()));
            respond(refs, id, header, Response::native(&EpochEndResponse { epoch, end }));
        }
        _ if !refs.cx.control.has_room() => return Err(control_is_busy()),
        _ => {
            refs.connections.push(id, Some(header), RequestState::Deferred);
            let (from, body) = (ReturnAddress { shard: refs.cx.config.id, waiter }, body.to_vec());
            refs.cx.control.send(ToDispatcher::Native { from, api: header.api, body, rights });
        }
    }
    Ok(())
}

fn hello<I: Io>(refs: &ShardRefs<'_, I>, reads_remote: bool) -> Response {
    let hello = &refs.cx.config.hello;
    let shards = hello.shards.iter().map(|(host, port)| ShardAddress { host, port: *port });
    Response::native(&HelloResponse {
        server: &hello.server,
        features: features::DELETE_RECORDS
            | features::IDEMPOTENCE
            | features::ABORTED_TRANSACTIONS
            | features::GROUPS
            | features::TRANSACTIONS
            | if reads_remote { features::REMOTE_READS } else { 0 }
            | if refs.partitions.lease().is_some() { features::FAILOVER } else { 0 }
            | if refs.cx.config.volatile_dirs.is_empty() { 0 } else { features::VOLATILE }
            | *RUN_ID,
        limits: Limits {
            frame_bytes_max: refs.cx.config.frame_bytes_max,
            in_flight_max: refs.cx.config.in_flight_max as u32,
            fetch_bytes_max: refs.cx.config.fetch_bytes_max as u32,
        },
        engine: &hello.engine,
        flush_policy: &hello.flush_policy,
        policy_level: hello.policy_level,
        promise: &hello.promise,
        shard: refs.cx.config.id,
        shards: shards.collect(),
    })
}

/// Returns false if the response has to wait for memory or for the budget.
#[inline(never)]
fn handle_metadata<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    id: ConnId,
    header: RequestHeader,
    frame: Slice,
    rights: &Rights,
) -> bool {
    let request = parse(Api::Metadata, &frame[BODY_AT..]);
    let rows = match &request {
        Ok(MetadataRequest::All) => refs.cx.catalogue.partitions(),
        Ok(MetadataRequest::Names(names)) => refs.cx.catalogue.partitions_of(names.iter().copied()),
        Err(_) => 0,
    };
    if refs.connections.lacks_memory_for(&mut refs.cx, rows, &frame) {
        refs.connections.pause_reading(&mut refs.cx, id, frame);
        return false;
    }
    if !refs.cx.work.spend(rows as u64 * cost::NATIVE_METADATA_ROW, Continuation::Requests(id)) {
        refs.connections.suspend_frame(id, frame);
        return false;
    }
    let response = request.map_or_else(Response::from, |it| metadata(&refs.cx, &it, rights));
    respond(refs, id, header, response);
    refs.cx.events.end_step(Activity::Native(id, Api::Metadata));
    true
}

fn metadata<I: Io>(
    cx: &Context<'_, I>,
    request: &MetadataRequest<'_>,
    rights: &Rights,
) -> Response {
    let catalogue = cx.catalogue;
    let find = |name| match (rights.check_topic(Describe, name), catalogue.topic(name)) {
        (Err(denied), _) => missing(name, denied.code()),
        (_, Some(topic)) => known(topic),
        (_, None) => unknown(name),
    };
    let topics = match request {
        MetadataRequest::All => rights.topics(catalogue).map(|topic| known(topic)).collect(),
        MetadataRequest::Names(names) => names.iter().copied().map(find).collect(),
    };
    let (cluster_id, server_id) = (&cx.config.hello.cluster_id, cx.config.hello.node_id);
    Response::native(&MetadataResponse { cluster_id, server_id, topics })
}

fn with_log<I: Io, R>(
    refs: &mut ShardRefs<'_, I>,
    handle: Handle,
    work: impl FnOnce(&mut Partition) -> R,
) -> Result<R, RequestError> {
    let result = refs.partitions.with(handle, |open| work(open.log_mut()));
    result.ok_or_else(|| refs.partitions.not_open_error(&refs.cx, handle))
}

/// Queues a request together with its response.
fn respond<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    id: ConnId,
    header: RequestHeader,
    response: Response,
) {
    let request = refs.connections.push(id, Some(header), RequestState::Deferred);
    refs.connections.respond(request, response);
}

fn control_is_busy() -> RequestError {
    RequestError::new(ErrorCode::Overloaded, "the control thread is busy: try again")
}

fn roll_error(refusal: AppendError) -> RequestError {
    let code = match refusal {
        AppendError::Closing => ErrorCode::ShuttingDown,
        _ => ErrorCode::KafkaStorageError,
    };
    RequestError::new(code, format!("the segment was not rolled: {refusal}"))
}

fn known(topic: &TopicEntry) -> TopicMeta<'_> {
    let partitions = topic.partitions.iter().map(|partition| {
        let gauges = partition.gauges.now();
        PartitionMeta {
            index: partition.index,
            handle: partition.handle,
            shard: partition.shard,
            start: gauges.start,
            high_watermark: gauges.high_watermark,
            error: match gauges.state {
                STATE_NOT_OPEN => ErrorCode::KafkaStorageError.code(),
                _ => ErrorCode::None.code(),
            },
        }
    });
    let error = ErrorCode::None.code();
    TopicMeta { name: &topic.name, id: topic.id, error, partitions: partitions.collect() }
}

fn unknown(name: &str) -> TopicMeta<'_> {
    let error = match crate::format::name::check_topic(name) {
        Ok(()) => ErrorCode::UnknownTopicOrPartition,
        Err(_) => ErrorCode::InvalidTopicException,
    };
    missing(name, error)
}

fn missing(name: &str, error: ErrorCode) -> TopicMeta<'_> {
    TopicMeta { name, id: [0; 16], error: error.code(), partitions: Vec::new() }
}
