//! Typed responses. The part that handles a request does not know the client's protocol: the
//! connection's `Protocol` encodes the response once, when it is sent.

pub(super) mod gather;
pub(super) mod produce;
pub(super) mod refusals;

use crate::errors::ErrorCode;
use crate::io::buffers::SharedSlice;
use crate::io::send_path::SendPath;
use crate::log::FileRange;
use crate::protocol::api::{BODY_AT, Message};
use crate::protocol::offsets::{DeleteRecordsResponse, ListOffsetsResponse};
use crate::protocol::produce::ProduceResponse;
use crate::request_error::RequestError;
use crate::types::{Handle, Micros};
use gather::Gather;
use produce::ProduceReply;

#[derive(Debug)]
pub(super) enum Response {
    /// An append met its ack level at `acked_at`.
    Produced {
        response: ProduceResponse,
        acked_at: Micros,
    },
    Offset(ListOffsetsResponse),
    Deleted(DeleteRecordsResponse),
    Error(Box<RequestError>),
    /// The response to a request that only one protocol has: a native body, or a Kafka frame.
    Bytes(Vec<u8>),
    /// The frame of a fetch that began at `began`. It is encoded already, because its records are
    /// read in place. `send_zc` asks for zero-copy sends of the pieces in memory.
    Fetched {
        pieces: Vec<Piece>,
        began: Micros,
        send_zc: bool,
    },
    /// An unfinished Kafka response, which the next responses in the queue complete.
    Gather(Box<Gather>),
    /// The same for Produce.
    ProduceReply(Box<ProduceReply>),
}

impl Response {
    /// Encodes the body of a native response.
    pub fn native<'a>(message: &impl Message<'a>) -> Response {
        let mut body = Vec::new();
        if let Err(error) = message.encode(&mut body) {
            let why = format!("the response cannot be encoded: {error}");
            return RequestError::new(ErrorCode::UnknownServerError, why).into();
        }
        Response::Bytes(body)
    }

    /// The bytes outside the buffer pool that count against the limits on unsent responses.
    #[inline]
    pub fn heap_bytes(&self) -> usize {
        match self {
            Response::Bytes(bytes) => BODY_AT + bytes.len(),
            Response::Error(error) => BODY_AT + error.message.len(),
            _ => 0,
        }
    }
}

impl From<RequestError> for Response {
    fn from(error: RequestError) -> Response {
        Response::Error(Box::new(error))
    }
}

/// The result of encoding one response.
pub(super) enum Encoding {
    /// A frame was written.
    Frame,
    /// A frame was written, for appends that met their ack level at this time.
    Ack(Micros),
    /// There is nothing to send, or not yet.
    Nothing,
    /// The protocol can report this error only by closing the connection.
    Close(String),
}

/// A part of a frame.
#[derive(Debug)]
pub(super) enum Piece {
    Bytes(SharedSlice),
    /// Records that this path sends straight from the page cache.
    File(FilePart, SendPath),
    /// Records on the drive with this number that are copied bit by bit, as the socket takes them.
    Unread(FilePart, u16),
}

/// The records of one partition in a response, while they are still in their file.
#[derive(Debug)]
pub(super) struct FilePart {
    pub range: FileRange,
    pub handle: Handle,
    /// The leading bytes of `range` that are sent or copied.
    pub taken_bytes: u32,
    /// A time at which the page cache had the records.
    pub cached_at: Option<Micros>,
    pub is_reloaded: bool,
}

impl FilePart {
    /// Pages that were cached this recently are taken to be there still.
    const CACHED_FOR: Micros = Micros(10_000);

    pub fn new(range: FileRange, handle: Handle, cached_at: Micros) -> FilePart {
        FilePart { range, handle, taken_bytes: 0, cached_at: Some(cached_at), is_reloaded: false }
    }

    pub fn was_just_cached(&self, now: Micros) -> bool {
        self.cached_at.is_some_and(|at| now.since(at) < FilePart::CACHED_FOR)
    }

    /// The position of the bytes that are left.
    pub fn pos(&self) -> u64 {
        self.range.pos + u64::from(self.taken_bytes)
    }

    pub fn len(&self) -> u32 {
        self.range.len as u32 - self.taken_bytes
    }
}

impl Piece {
    pub fn len(&self) -> usize {
        match self {
            Piece::Bytes(slice) => slice.len(),
            Piece::File(part, _) | Piece::Unread(part, _) => part.len() as usize,
        }
    }
}
