//! Typed responses. The part that handles a request does not know the client's protocol: the
//! connection's `Protocol` encodes the response once, when it is sent.

pub(super) mod gather;
pub(super) mod produce;
pub(super) mod refusals;

use crate::errors::ErrorCode;
use crate::io::buffers::SharedSlice;
use crate::log::SharedFile;
use crate::protocol::api::{BODY_AT, Message};
use crate::protocol::offsets::{DeleteRecordsResponse, ListOffsetsResponse};
use crate::protocol::produce::ProduceResponse;
use crate::request_error::RequestError;
use crate::types::Micros;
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

/// A part of a frame: bytes in memory, or a file range for sendfile(2) or splice(2).
#[derive(Debug)]
pub(super) enum Piece {
    Bytes(SharedSlice),
    File {
        file: SharedFile,
        pos: u64,
        len: u32,
        by_splice: bool,
    },
    /// A file range that is copied bit by bit, as the socket takes it.
    Unread(UnreadRange),
}

#[derive(Debug)]
pub(super) struct UnreadRange {
    pub file: SharedFile,
    pub pos: u64,
    pub len: u32,
    pub drive: u16,
}

impl Piece {
    pub fn len(&self) -> usize {
        match self {
            Piece::Bytes(slice) => slice.len(),
            Piece::File { len, .. } | Piece::Unread(UnreadRange { len, .. }) => *len as usize,
        }
    }
}
