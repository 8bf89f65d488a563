//! Answers to requests, on their way from the part that made them to their connection.

use super::kafka::gather::Gather;
use crate::errors::ErrorCode;
use crate::io::buffers::Shared;
use crate::log::HeldFile;
use crate::protocol::api::{Api, Message, VERSION, encode_response};
use crate::protocol::error::{Detail, encode_error};
use crate::protocol::produce::ProduceResponse;
use crate::types::Micros;

/// Why a request is refused: the error, a sentence for people, and what a client can act on.
pub type Refused = (ErrorCode, String, Detail);

#[derive(Debug)]
pub enum Answer {
    /// The batches met their ack level at `settled`. Encoded when the answer's turn comes.
    Produce { response: ProduceResponse, settled: Micros },
    /// A whole response frame.
    Frame(Vec<u8>),
    /// The response frame of a fetch, which began at `began`. `zero_copy`: it is sent without a
    /// copy if it is large enough to gain by that.
    Pieces { pieces: Vec<Piece>, began: Micros, zero_copy: bool },
    /// An unfinished Kafka response, which the answers behind it in the line complete.
    Gather(Box<Gather>),
    /// A refusal for such a response, with the places of the records that lack a key.
    Keyless(Vec<i32>),
}

/// Part of a response frame: bytes in memory, or a range of a file.
#[derive(Debug)]
pub enum Piece {
    Bytes(Shared),
    File { file: HeldFile, pos: u64, len: u32, by_splice: bool },
}

impl Answer {
    pub fn of<'a, M: Message<'a>>(api: Api, correlation: u32, response: &M) -> Answer {
        let mut frame = Vec::new();
        if let Err(error) = encode_response(api, correlation, response, &mut frame) {
            let message = format!("the answer does not fit the protocol: {error}");
            let refused = (ErrorCode::UnknownServerError, message, Detail::None);
            return Answer::refusal(api.to_wire(), correlation, &refused);
        }
        Answer::Frame(frame)
    }

    /// `api` as it stands on the wire: the server may not know it.
    pub fn refusal(api: u8, correlation: u32, (code, message, detail): &Refused) -> Answer {
        let mut frame = Vec::new();
        encode_error(api, VERSION, *code, correlation, message, *detail, &mut frame);
        Answer::Frame(frame)
    }
}

impl Piece {
    pub fn len(&self) -> usize {
        match self {
            Piece::Bytes(slice) => slice.len(),
            Piece::File { len, .. } => *len as usize,
        }
    }
}
