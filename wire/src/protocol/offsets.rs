//! List offsets (api 8), init producer (9), flush (10), delete records (11) and roll (15).

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::fetch::Isolation;
use super::field::Field;
use crate::types::{Handle, Offset, WallMs};

/// Kafka's sentinel values of [`ListOffsetsRequest::timestamp`].
pub mod special {
    /// The high watermark or, with read committed, the last stable offset.
    pub const LATEST: i64 = -1;
    /// The log start offset.
    pub const EARLIEST: i64 = -2;
    /// The first record with the greatest timestamp.
    pub const MAX_TIMESTAMP: i64 = -3;
    /// The first local offset. Without tiered storage this is the log start offset.
    pub const EARLIEST_LOCAL: i64 = -4;
    /// The last offset in remote storage: -1 if there is none.
    pub const LATEST_TIERED: i64 = -5;
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ListOffsetsRequest {
    pub handle: Handle,
    /// A time in ms since 1970, or a value of [`special`].
    pub timestamp: i64,
    /// With read committed, records from the last stable offset on are not found.
    pub isolation: Isolation,
}

/// The first record whose timestamp is not before the requested time. If there is none, offset and
/// timestamp are -1.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ListOffsetsResponse {
    pub offset: i64,
    /// Timestamp of the record in ms since 1970. It is -1 if the request was for the latest or the
    /// earliest offset.
    pub timestamp: WallMs,
    /// Leader epoch of the record, or -1 if there is none. It is the log's current epoch for the
    /// latest offset, and the oldest known one for the earliest.
    pub leader_epoch: i32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitProducerRequest<'a> {
    pub transactional_id: Option<&'a str>,
    pub timeout_ms: u32,
    /// An existing producer id whose epoch is to be bumped. -1 here and in `epoch` requests a new
    /// id.
    pub producer_id: i64,
    pub epoch: i16,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct InitProducerResponse {
    pub producer_id: i64,
    pub epoch: i16,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct FlushRequest {
    pub handle: Handle,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct FlushResponse {
    /// All records below this offset are durable, including all written before the request arrived.
    pub durable: Offset,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct DeleteRecordsRequest {
    pub handle: Handle,
    /// The new log start offset. -1 means the high watermark.
    pub before: i64,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct DeleteRecordsResponse {
    pub start: Offset,
}

/// Rolls the active segment.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RollRequest {
    pub handle: Handle,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RollResponse {
    /// Base offset of the active segment. It is a new segment, unless the old one was empty.
    pub base: Offset,
}

impl<'a> Message<'a> for ListOffsetsRequest {
    message!("list offsets request" {
        handle: "handle",
        timestamp: "timestamp",
        isolation: "isolation",
    });
}

impl<'a> Request<'a> for ListOffsetsRequest {
    const API: Api = Api::ListOffsets;
    type Response<'r> = ListOffsetsResponse;
}

impl<'a> Message<'a> for ListOffsetsResponse {
    message!("list offsets response" {
        offset: "offset",
        timestamp: "timestamp",
        leader_epoch: "leader epoch",
    });
}

impl<'a> Message<'a> for InitProducerRequest<'a> {
    message!("init producer request" {
        transactional_id: "transactional id",
        timeout_ms: "timeout ms",
        producer_id: "producer id",
        epoch: "producer epoch",
    });
}

impl<'a> Request<'a> for InitProducerRequest<'a> {
    const API: Api = Api::InitProducer;
    type Response<'r> = InitProducerResponse;
}

impl<'a> Message<'a> for InitProducerResponse {
    message!("init producer response" { producer_id: "producer id", epoch: "producer epoch" });
}

impl<'a> Message<'a> for FlushRequest {
    message!("flush request" { handle: "handle" });
}

impl<'a> Request<'a> for FlushRequest {
    const API: Api = Api::Flush;
    type Response<'r> = FlushResponse;
}

impl<'a> Message<'a> for FlushResponse {
    message!("flush response" { durable: "durable offset" });
}

impl<'a> Message<'a> for DeleteRecordsRequest {
    message!("delete records request" { handle: "handle", before: "before offset" });
}

impl<'a> Request<'a> for DeleteRecordsRequest {
    const API: Api = Api::DeleteRecords;
    type Response<'r> = DeleteRecordsResponse;
}

impl<'a> Message<'a> for DeleteRecordsResponse {
    message!("delete records response" { start: "log start" });
}

impl<'a> Message<'a> for RollRequest {
    message!("roll request" { handle: "handle" });
}

impl<'a> Request<'a> for RollRequest {
    const API: Api = Api::Roll;
    type Response<'r> = RollResponse;
}

impl<'a> Message<'a> for RollResponse {
    message!("roll response" { base: "base offset" });
}
