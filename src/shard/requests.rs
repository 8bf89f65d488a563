//! Each request goes to the part that takes it. The requests that need no part of their own are
//! answered here: hello, metadata, flush, delete records, roll and the end of an epoch.
//!
//! Requests about topics and the server's figures go to the control thread, whose answer comes as
//! mail: the shard never waits for it.

use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;

use super::catalogue::{STATE_NOT_OPEN, TopicEntry};
use super::connections::connection::{ConnId, State};
use super::fetch::request::FetchSpec;
use super::mailbox::FromShard;
use super::produce::ProduceOutcome;
use super::response::{Answer, Refused};
use super::{Shard, kafka};
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::log::{DeleteRefusal, Refusal};
use crate::protocol::aborted::AbortedRequest;
use crate::protocol::api::{Api, BODY_AT, Message, RequestHeader};
use crate::protocol::cursor::WireError;
use crate::protocol::epochs::{EpochEndRequest, EpochEndResponse};
use crate::protocol::error::Detail;
use crate::protocol::fetch::FetchRequest;
use crate::protocol::frame::{Frame, PREFIX};
use crate::protocol::hello::{HelloRequest, HelloResponse, Limits, ShardAddress, features};
use crate::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta, TopicMeta};
use crate::protocol::offsets::{
    DeleteRecordsRequest, FlushRequest, ListOffsetsRequest, RollRequest, RollResponse,
};
use crate::types::Handle;

/// The random number by which clients know that two shards belong to the same process.
static RUN_ID: LazyLock<u64> =
    LazyLock::new(|| RandomState::new().hash_one(0u8) & features::RUN_ID);

impl<I: Io> Shard<I> {
    /// Every connection with unread bytes gets a share of the turn.
    pub(super) fn take_requests(&mut self) {
        for _ in 0..self.connections.to_read() {
            let Some(id) = self.connections.next_to_read() else { break };
            self.take_requests_of(id);
        }
        let (refs, parts) = &mut self.split();
        parts.produce.time_staged(&mut refs.cx);
    }

    fn take_requests_of(&mut self, id: ConnId) {
        let is_kafka = self.connections.kafka(id).is_some();
        for taken in 0.. {
            let (refs, parts) = &mut self.split();
            let Some(frame) = refs.connections.next_request(&mut refs.cx, id, taken) else {
                return;
            };
            let goes_on = match is_kafka {
                true => kafka::take(refs, parts, id, frame),
                false => self.take_request(id, frame),
            };
            if !goes_on {
                return;
            }
        }
    }

    /// One whole request frame. False: nothing more is read from this connection for now.
    fn take_request(&mut self, id: ConnId, frame: Slice) -> bool {
        let (refs, parts) = &mut self.split();
        let split = RequestHeader::split(&Frame { content: &frame[PREFIX..] });
        let Ok((header, body)) = split else {
            refs.connections.close(&mut refs.cx, id);
            return false;
        };
        match header.admit(body.len()) {
            Ok(Api::Produce) => return self.produce(id, &header, frame),
            Ok(Api::Groups) => return parts.forwarder.take_wrapped(refs, id, &header, frame),
            Ok(api) => self.take_other(id, api, &header, &frame[BODY_AT..]),
            Err(refusal) => {
                let mut frame = Vec::new();
                refusal.encode(&mut frame);
                self.answer(id, &header, Answer::Frame(frame));
                if refusal.close {
                    let (refs, _) = &mut self.split();
                    refs.connections.send(&mut refs.cx, id);
                    refs.connections.close_because(&mut refs.cx, id, &refusal.message);
                    return false;
                }
            }
        }
        true
    }

    fn produce(&mut self, id: ConnId, header: &RequestHeader, frame: Slice) -> bool {
        let waiter = self.connections.next_waiter(id);
        let (refs, parts) = &mut self.split();
        match parts.produce.take(&mut refs.cx, refs.partitions, waiter, frame) {
            ProduceOutcome::Staged { append_time } => {
                self.expect(id, header, State::Produce { append_time });
            }
            ProduceOutcome::Answered(answer) => self.answer(id, header, answer),
            ProduceOutcome::Refused(refused) => self.refuse(id, header, &refused),
            ProduceOutcome::Keyless(keyless) => self.refuse(id, header, &keyless.0),
            ProduceOutcome::Backpressure(frame) => {
                refs.connections.pause_reading(&mut refs.cx, id, frame);
                return false;
            }
        }
        true
    }

    fn take_other(&mut self, id: ConnId, api: Api, header: &RequestHeader, body: &[u8]) {
        let handled = match api {
            Api::Hello => self.hello(id, header, body),
            Api::Metadata => self.metadata(id, header, body),
            Api::Fetch => self.fetch(id, header, body),
            Api::ListOffsets => self.list_offsets(id, header, body),
            Api::Aborted => self.aborted(id, header, body),
            Api::Flush => self.flush(id, header, body),
            Api::DeleteRecords => self.delete_records(id, header, body),
            Api::Roll => self.roll(id, header, body),
            Api::EpochEnd => self.epoch_end(id, header, body),
            _ => {
                self.forward(id, header, body);
                Ok(())
            }
        };
        if let Err(error) = handled {
            let message = format!("{}: {error}", api.name());
            self.refuse(id, header, &(ErrorCode::InvalidRequest, message, Detail::None));
        }
    }

    fn hello(&mut self, id: ConnId, header: &RequestHeader, body: &[u8]) -> Result<(), WireError> {
        HelloRequest::parse(body)?;
        let hello = &self.config.hello;
        let response = HelloResponse {
            server: &hello.server,
            features: features::DELETE_RECORDS
                | features::IDEMPOTENCE
                | features::ABORTED_TRANSACTIONS
                | features::GROUPS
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
            shards: hello
                .shards
                .iter()
                .map(|(host, port)| ShardAddress { host, port: *port })
                .collect(),
        };
        let answer = Answer::of(Api::Hello, header.correlation, &response);
        self.answer(id, header, answer);
        Ok(())
    }

    fn metadata(
        &mut self,
        id: ConnId,
        header: &RequestHeader,
        body: &[u8],
    ) -> Result<(), WireError> {
        let request = MetadataRequest::parse(body)?;
        let catalogue = &self.catalogue;
        let topics = match &request {
            MetadataRequest::All => catalogue.topics().iter().map(|topic| known(topic)).collect(),
            MetadataRequest::Names(names) => names
                .iter()
                .map(|name| catalogue.topic(name).map_or_else(|| unknown(name), |t| known(t)))
                .collect(),
        };
        let hello = &self.config.hello;
        let response =
            MetadataResponse { cluster_id: &hello.cluster_id, server_id: hello.node_id, topics };
        let answer = Answer::of(Api::Metadata, header.correlation, &response);
        self.answer(id, header, answer);
        Ok(())
    }

    fn fetch(&mut self, id: ConnId, header: &RequestHeader, body: &[u8]) -> Result<(), WireError> {
        let spec = FetchSpec::of(&FetchRequest::parse(body)?, self.config.fetch_bytes_max);
        self.metrics.count(|sum| sum.fetch_requests += 1);
        self.expect(id, header, State::FetchQueued(Box::new(spec)));
        // It begins at once if no request before it is unanswered.
        let (refs, parts) = &mut self.split();
        parts.fetches.start_next(refs, id);
        Ok(())
    }

    fn list_offsets(
        &mut self,
        id: ConnId,
        header: &RequestHeader,
        body: &[u8],
    ) -> Result<(), WireError> {
        let request = ListOffsetsRequest::parse(body)?;
        let sequence = self.expect(id, header, State::Control);
        let (refs, parts) = &mut self.split();
        parts.fetches.start_search(refs, (id, sequence), header.correlation, &request);
        Ok(())
    }

    fn aborted(
        &mut self,
        id: ConnId,
        header: &RequestHeader,
        body: &[u8],
    ) -> Result<(), WireError> {
        let request = AbortedRequest::parse(body)?;
        let sequence = self.expect(id, header, State::Control);
        let (refs, parts) = &mut self.split();
        parts.fetches.start_aborted(refs, (id, sequence), header.correlation, &request);
        Ok(())
    }

    fn flush(&mut self, id: ConnId, header: &RequestHeader, body: &[u8]) -> Result<(), WireError> {
        let request = FlushRequest::parse(body)?;
        let (now, waiter) = (self.events.now(), self.connections.next_waiter(id));
        match self.partitions.with(request.handle, |partition| partition.log().flush(waiter, now)) {
            Some(()) => _ = self.expect(id, header, State::Flush),
            None => self.refuse_not_here(id, header, request.handle),
        }
        Ok(())
    }

    fn delete_records(
        &mut self,
        id: ConnId,
        header: &RequestHeader,
        body: &[u8],
    ) -> Result<(), WireError> {
        let request = DeleteRecordsRequest::parse(body)?;
        let (now, waiter) = (self.events.now(), self.connections.next_waiter(id));
        let asked = self.partitions.with(request.handle, |partition| {
            partition.log().delete_records(request.before, waiter, now)
        });
        match asked {
            Some(Ok(())) => _ = self.expect(id, header, State::DeleteRecords),
            Some(Err(refusal)) => self.refuse(id, header, &why_not_deleted(&refusal)),
            None => self.refuse_not_here(id, header, request.handle),
        }
        Ok(())
    }

    fn roll(&mut self, id: ConnId, header: &RequestHeader, body: &[u8]) -> Result<(), WireError> {
        let request = RollRequest::parse(body)?;
        let wall = self.events.wall();
        match self.partitions.with(request.handle, |partition| partition.log().roll(wall)) {
            Some(Ok(base)) => {
                let answer = Answer::of(Api::Roll, header.correlation, &RollResponse { base });
                self.answer(id, header, answer);
            }
            Some(Err(refusal)) => {
                let code = match refusal {
                    Refusal::Closing => ErrorCode::ShuttingDown,
                    _ => ErrorCode::KafkaStorageError,
                };
                let message = format!("no roll: {refusal}");
                self.refuse(id, header, &(code, message, Detail::None));
            }
            None => self.refuse_not_here(id, header, request.handle),
        }
        Ok(())
    }

    fn epoch_end(
        &mut self,
        id: ConnId,
        header: &RequestHeader,
        body: &[u8],
    ) -> Result<(), WireError> {
        let EpochEndRequest { handle, epoch } = EpochEndRequest::parse(body)?;
        match self.partitions.with(handle, |open| open.log().end_offset_for_epoch(epoch)) {
            Some(found) => {
                let (epoch, end) = found.map_or((-1, -1), |(epoch, end)| (epoch, end.get()));
                let response = EpochEndResponse { epoch, end };
                let answer = Answer::of(Api::EpochEnd, header.correlation, &response);
                self.answer(id, header, answer);
            }
            None => self.refuse_not_here(id, header, handle),
        }
        Ok(())
    }

    fn forward(&mut self, id: ConnId, header: &RequestHeader, body: &[u8]) {
        if !self.control.has_room() {
            let message = "the control thread is busy: try again".to_string();
            self.refuse(id, header, &(ErrorCode::Overloaded, message, Detail::None));
            return;
        }
        let sequence = self.expect(id, header, State::Control);
        self.control.send(FromShard::Request {
            shard: self.config.id,
            waiter: id.waiter(sequence),
            api: header.api,
            body: body.to_vec(),
        });
    }

    fn refuse_not_here(&mut self, id: ConnId, header: &RequestHeader, handle: Handle) {
        let refused = self.partitions.not_open_error(handle, &self.catalogue, self.config.id);
        self.refuse(id, header, &refused);
    }

    fn refuse(&mut self, id: ConnId, header: &RequestHeader, refused: &Refused) {
        let answer = Answer::refusal(header.api, header.correlation, refused);
        self.answer(id, header, answer);
    }

    /// Answers a request that is not in its connection's line yet. The answer leaves in its turn.
    fn answer(&mut self, id: ConnId, header: &RequestHeader, answer: Answer) {
        self.connections.answer_new(id, header, self.events.now(), answer);
    }

    fn expect(&mut self, id: ConnId, header: &RequestHeader, state: State) -> u32 {
        self.connections.expect(id, header, self.events.now(), state)
    }
}

pub(super) fn why_not_deleted(refusal: &DeleteRefusal) -> Refused {
    let (code, detail) = match refusal {
        DeleteRefusal::Policy => (ErrorCode::PolicyViolation, Detail::None),
        DeleteRefusal::OutOfRange { start, high_watermark, .. } => {
            let (start, high_watermark) = (start.get(), high_watermark.get());
            (ErrorCode::OffsetOutOfRange, Detail::Range { start, high_watermark })
        }
        DeleteRefusal::ReadOnly => (ErrorCode::KafkaStorageError, Detail::None),
        DeleteRefusal::Closing => (ErrorCode::ShuttingDown, Detail::None),
    };
    (code, refusal.to_string(), detail)
}

fn known(topic: &TopicEntry) -> TopicMeta<'_> {
    let partitions = topic
        .partitions
        .iter()
        .map(|partition| {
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
        })
        .collect();
    TopicMeta { name: &topic.name, id: topic.id, error: ErrorCode::None.code(), partitions }
}

fn unknown(name: &str) -> TopicMeta<'_> {
    let error = match crate::format::name::check_topic(name) {
        Ok(()) => ErrorCode::UnknownTopicOrPartition,
        Err(_) => ErrorCode::InvalidTopicException,
    };
    TopicMeta { name, id: [0; 16], error: error.code(), partitions: Vec::new() }
}
