//! Dispatches requests: Kafka's to `kafka/`, native ones to the part that handles them. The small
//! native requests are handled here: hello, metadata, flush, delete records, roll and epoch end.
//!
//! Requests about topics and metrics are forwarded to the control thread. Its response arrives in
//! the mailbox, so the shard never blocks.

use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;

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
use crate::protocol::fetch::DeferrableFetch;
use crate::protocol::frame::{Frame, PREFIX};
use crate::protocol::hello::{HelloRequest, HelloResponse, Limits, ShardAddress, features};
use crate::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta, TopicMeta};
use crate::protocol::offsets::{
    DeleteRecordsRequest, FlushRequest, ListOffsetsRequest, RollRequest, RollResponse,
};
use crate::request_error::{RequestError, parse};
use crate::shard::connections::queue::RequestState;
use crate::shard::connections::queued_fetch::QueuedFetch;
use crate::shard::coordinator::native;
use crate::shard::event_loop::ids::{ConnId, RequestId};
use crate::shard::event_loop::stalls::Activity;
use crate::shard::fetch::search::Search;
use crate::shard::produce::count_refused;
use crate::shard::produce::request::append_native;
use crate::shard::response::Response;
use crate::shard::work::{Continuation, cost};
use crate::shard::{Shard, guard};
use crate::types::Handle;

/// The random number by which clients know that two shards belong to the same process.
static RUN_ID: LazyLock<u64> =
    LazyLock::new(|| RandomState::new().hash_one(0u8) & features::RUN_ID);

impl<I: Io> Shard<I> {
    /// Gives each connection with requests a light turn, and then resumes suspended work.
    pub(in crate::shard) fn handle_requests(&mut self) {
        self.work.begin_requests();
        for _ in 0..self.connections.to_read() {
            if !self.work.begin_turn() {
                break;
            }
            let Some(id) = self.connections.next_to_read() else { break };
            self.handle_requests_of(id);
        }
        if self.offload.has_jobs() {
            self.resume_offloaded();
        }
        if let Some(end) = self.work.open_backlog() {
            while let Some(next) = self.work.next_of_backlog(end) {
                self.metrics.count(|sum| sum.backlog_turns += 1);
                self.resume(next);
            }
        }
        let (refs, parts) = &mut self.split();
        parts.produce.time_staged(&mut refs.cx);
    }

    #[inline(never)]
    fn resume_offloaded(&mut self) {
        let Some(finished) = self.offload.next_finished(self.produce.codecs()) else { return };
        // The next job may have finished too, with the same wake-up.
        self.events.stay_awake();
        while let Some(next) = self.offload.next_waiting() {
            self.resume(next);
        }
        self.resume(finished);
    }

    #[inline(never)]
    fn resume(&mut self, suspended: Continuation) {
        let (refs, parts) = &mut self.split();
        match suspended {
            Continuation::Requests(id) => {
                refs.connections.resume_requests(id);
                return self.handle_requests_of(id);
            }
            Continuation::Send(id) => refs.connections.resume_send(&mut refs.cx, id),
            Continuation::Task(_, id) => parts.fetches.resume(refs, id),
        }
        self.events.end_step(Activity::Reads(suspended.conn()));
    }

    #[inline(always)]
    fn handle_requests_of(&mut self, id: ConnId) {
        let is_kafka = self.connections.kafka(id).is_some();
        loop {
            let (refs, _) = &mut self.split();
            let Some(frame) = refs.connections.next_request(&mut refs.cx, id) else { break };
            let may_continue = if is_kafka {
                let (refs, parts) = &mut self.split();
                kafka::handle(refs, parts, id, frame)
            } else {
                self.handle_native(id, frame)
            };
            if !may_continue {
                break;
            }
        }
        // The other requests have timed themselves.
        if self.work.has_exceeded_turn() {
            self.events.end_step(Activity::Appends(id));
        }
    }

    /// Handles one native frame. Returns false if its connection is paused or closed. Inlined, the
    /// setup of all its branches would be hoisted out of the caller's loop, and always be paid.
    #[inline(never)]
    fn handle_native(&mut self, id: ConnId, frame: Slice) -> bool {
        let split = RequestHeader::split(&Frame { content: &frame[PREFIX..] });
        let Ok((header, body)) = split else {
            let (refs, _) = &mut self.split();
            refs.connections.close(&mut refs.cx, id);
            return false;
        };
        let (admitted, rights) = (header.admit(body.len()), self.split().0.rights(id));
        if let Ok(api) = admitted
            && !rights.is_unrestricted()
            && let Err(error) = guard::native::check(&rights, &self.catalogue, api, body)
        {
            if api == Api::Produce {
                count_refused(&mut self.split().0.cx, RefusedFor::Invalid);
            }
            self.respond(id, header, error.into());
            return true;
        }
        match admitted {
            Ok(Api::Produce) => {
                let (refs, parts) = &mut self.split();
                return append_native(refs, parts, id, header, frame);
            }
            Ok(Api::Groups) => {
                let (refs, parts) = &mut self.split();
                return kafka::wrapped::handle(refs, parts.forwarder, id, header, frame);
            }
            Ok(api @ (Api::InitProducer | Api::EndTransaction)) => {
                return self.handle_producer(id, header, api, frame, rights);
            }
            Ok(Api::Metadata) => return self.handle_metadata(id, header, frame, &rights),
            Ok(api) => {
                if let Err(error) = self.handle_api(id, header, api, &frame[BODY_AT..], rights) {
                    self.respond(id, header, error.into());
                }
                self.events.end_step(Activity::Native(id, api));
            }
            Err(refusal) => {
                let error = RequestError::new(refusal.code, &refusal.message);
                self.respond(id, header, error.with_detail(refusal.detail).into());
                if refusal.close {
                    let (refs, _) = &mut self.split();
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
    fn handle_producer(
        &mut self,
        id: ConnId,
        header: RequestHeader,
        api: Api,
        frame: Slice,
        rights: Rights,
    ) -> bool {
        let handled = match native::request(api, &frame[BODY_AT..]) {
            Ok(Some(request)) => {
                let (refs, parts) = &mut self.split();
                return parts.forwarder.forward_translated(refs, id, header, request, frame);
            }
            Ok(None) => self.handle_api(id, header, api, &frame[BODY_AT..], rights),
            Err(error) => Err(error),
        };
        if let Err(error) = handled {
            self.respond(id, header, error.into());
        }
        true
    }

    /// Queues a request, with or without its response. After an error nothing is queued.
    fn handle_api(
        &mut self,
        id: ConnId,
        header: RequestHeader,
        api: Api,
        body: &[u8],
        rights: Rights,
    ) -> Result<(), RequestError> {
        let (now, waiter) = (self.events.now(), self.connections.next_waiter(id));
        match api {
            Api::Hello => {
                let HelloRequest { token, .. } = parse(api, body)?;
                if token.is_some() && !rights.is_unrestricted() {
                    let why = "a login must be the first request of its connection";
                    return Err(RequestError::new(ErrorCode::IllegalSaslState, why));
                }
                self.respond(id, header, self.hello());
            }
            Api::Fetch => {
                let request: DeferrableFetch<'_> = parse(api, body)?;
                let bytes_max = self.config.fetch_bytes_max;
                let fetch = QueuedFetch::native(&request, header.correlation, bytes_max);
                let (refs, parts) = &mut self.split();
                parts.fetches.queue(refs, id, Some(header), fetch);
            }
            Api::ListOffsets => {
                let request: ListOffsetsRequest = parse(api, body)?;
                let queued = self.push(id, header, RequestState::Deferred);
                self.start_search(Search::offset(queued, &request));
            }
            Api::Aborted => {
                let request: AbortedRequest = parse(api, body)?;
                let queued = self.push(id, header, RequestState::Deferred);
                self.start_search(Search::aborted(queued, &request));
            }
            Api::Flush => {
                let FlushRequest { handle } = parse(api, body)?;
                self.with_log(handle, |log| log.flush(waiter, now))?;
                self.push(id, header, RequestState::Flush);
            }
            Api::DeleteRecords => {
                let DeleteRecordsRequest { handle, before } = parse(api, body)?;
                self.with_log(handle, |log| log.delete_records(before, waiter, now))??;
                self.push(id, header, RequestState::DeleteRecords);
            }
            Api::Roll => {
                let (RollRequest { handle }, wall) = (parse(api, body)?, self.events.wall());
                let base = self.with_log(handle, |log| log.roll(wall))?.map_err(roll_error)?;
                self.respond(id, header, Response::native(&RollResponse { base }));
            }
            Api::EpochEnd => {
                let EpochEndRequest { handle, epoch } = parse(api, body)?;
                let found = self.with_log(handle, |log| log.end_offset_for_epoch(epoch))?;
                let (epoch, end) = found.map_or((-1, -1), |(epoch, end)| (epoch, end.get()));
                self.respond(id, header, Response::native(&EpochEndResponse { epoch, end }));
            }
            _ if !self.control.has_room() => return Err(control_is_busy()),
            _ => {
                self.push(id, header, RequestState::Deferred);
                let (from, body) = (ReturnAddress { shard: self.config.id, waiter }, body.to_vec());
                self.control.send(ToDispatcher::Native { from, api: header.api, body, rights });
            }
        }
        Ok(())
    }

    fn hello(&self) -> Response {
        let hello = &self.config.hello;
        let shards = hello.shards.iter().map(|(host, port)| ShardAddress { host, port: *port });
        Response::native(&HelloResponse {
            server: &hello.server,
            features: features::DELETE_RECORDS
                | features::IDEMPOTENCE
                | features::ABORTED_TRANSACTIONS
                | features::GROUPS
                | features::TRANSACTIONS
                | if self.fetches.reads_remote() { features::REMOTE_READS } else { 0 }
                | if self.partitions.lease().is_some() { features::FAILOVER } else { 0 }
                | *RUN_ID,
            limits: Limits {
                frame_bytes_max: self.config.frame_bytes_max,
                in_flight_max: self.config.in_flight_max as u32,
                fetch_bytes_max: self.config.fetch_bytes_max as u32,
            },
            engine: &hello.engine,
            flush_policy: &hello.flush_policy,
            policy_level: hello.policy_level,
            promise: &hello.promise,
            shard: self.config.id,
            shards: shards.collect(),
        })
    }

    /// Returns false if the response has to wait for memory or for the budget.
    #[inline(never)]
    fn handle_metadata(
        &mut self,
        id: ConnId,
        header: RequestHeader,
        frame: Slice,
        rights: &Rights,
    ) -> bool {
        let request = parse(Api::Metadata, &frame[BODY_AT..]);
        let rows = match &request {
            Ok(MetadataRequest::All) => self.catalogue.partitions(),
            Ok(MetadataRequest::Names(names)) => {
                self.catalogue.partitions_of(names.iter().copied())
            }
            Err(_) => 0,
        };
        let (refs, _) = &mut self.split();
        if refs.connections.lacks_memory_for(&mut refs.cx, rows, &frame) {
            refs.connections.pause_reading(&mut refs.cx, id, frame);
            return false;
        }
        if !self.work.spend(rows as u64 * cost::NATIVE_METADATA_ROW, Continuation::Requests(id)) {
            self.connections.suspend_frame(id, frame);
            return false;
        }
        self.respond(
            id,
            header,
            request.map_or_else(Response::from, |it| self.metadata(&it, rights)),
        );
        self.events.end_step(Activity::Native(id, Api::Metadata));
        true
    }

    fn metadata(&self, request: &MetadataRequest<'_>, rights: &Rights) -> Response {
        let catalogue = &self.catalogue;
        let find = |name| match (rights.check_topic(Describe, name), catalogue.topic(name)) {
            (Err(denied), _) => missing(name, denied.code()),
            (_, Some(topic)) => known(topic),
            (_, None) => unknown(name),
        };
        let topics = match request {
            MetadataRequest::All => rights.topics(catalogue).map(|topic| known(topic)).collect(),
            MetadataRequest::Names(names) => names.iter().copied().map(find).collect(),
        };
        let (cluster_id, server_id) = (&self.config.hello.cluster_id, self.config.hello.node_id);
        Response::native(&MetadataResponse { cluster_id, server_id, topics })
    }

    fn start_search(&mut self, search: Search) {
        let (refs, parts) = &mut self.split();
        parts.fetches.start_search(refs, search);
    }

    fn with_log<R>(
        &mut self,
        handle: Handle,
        work: impl FnOnce(&mut Partition) -> R,
    ) -> Result<R, RequestError> {
        let (refs, _) = &mut self.split();
        let result = refs.partitions.with(handle, |open| work(open.log_mut()));
        result.ok_or_else(|| refs.partitions.not_open_error(&refs.cx, handle))
    }

    /// Queues a request together with its response.
    fn respond(&mut self, id: ConnId, header: RequestHeader, response: Response) {
        let request = self.push(id, header, RequestState::Deferred);
        self.connections.respond(request, response);
    }

    fn push(&mut self, id: ConnId, header: RequestHeader, state: RequestState) -> RequestId {
        self.connections.push(id, Some(header), state)
    }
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
        let marks = partition.marks.now();
        PartitionMeta {
            index: partition.index,
            handle: partition.handle,
            shard: partition.shard,
            start: marks.start,
            high_watermark: marks.high_watermark,
            error: match marks.state {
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
