//! A connection's wire protocol: it frames the requests and encodes the responses. The native
//! protocol is here, Kafka's in `kafka.rs`.

use super::decoded::Cost;
use super::encoder::Encoder;
use super::framing::{NextFrame, close_reason};
use super::kafka::KafkaProtocol;
use crate::io::buffers::Window;
use crate::protocol::api::{Api, RequestHeader, ResponseHeader, encode_response};
use crate::protocol::error::encode_error;
use crate::protocol::frame::{Scan, scan_request};
use crate::protocol::produce::response_frame;
use crate::shard::config::ShardLimits;
use crate::shard::response::{Encoding, Response};

#[derive(Debug)]
pub(super) enum Protocol {
    Native { frame_bytes_max: u32 },
    Kafka(Box<KafkaProtocol>),
}

impl Protocol {
    /// Looks for the next request in `window`. An error is the reason to close the connection.
    #[inline]
    pub fn next_frame(
        &mut self,
        window: &mut Window,
        limits: &ShardLimits,
    ) -> Result<NextFrame, String> {
        match self {
            Protocol::Native { frame_bytes_max } => next_native(window.bytes(), *frame_bytes_max),
            Protocol::Kafka(kafka) => kafka.next_frame(window, limits),
        }
    }

    /// Appends a response to `encoder`. Responses must be encoded in the order of their requests.
    #[inline]
    pub fn encode(
        &mut self,
        header: Option<RequestHeader>,
        response: Response,
        encoder: &mut Encoder,
    ) -> Encoding {
        match self {
            Protocol::Native { .. } => encode_native(
                header.expect("a native request has a header"),
                response,
                &mut encoder.bytes,
            ),
            Protocol::Kafka(kafka) => kafka.encode(response, encoder),
        }
    }

    /// Returns true while a request is arriving in several frames.
    pub fn is_streaming(&self) -> bool {
        matches!(self, Protocol::Kafka(kafka) if kafka.is_streaming())
    }

    /// Returns true if any request can be answered with an error. Kafka has no generic error frame.
    pub fn has_error_frame(&self) -> bool {
        matches!(self, Protocol::Native { .. })
    }
}

#[inline]
fn next_native(received: &[u8], bytes_max: u32) -> Result<NextFrame, String> {
    let frame = match scan_request(received, bytes_max).map_err(close_reason)? {
        Scan::NeedMore(missing) => return Ok(NextFrame::Incomplete(missing)),
        Scan::Frame(frame) => frame,
    };
    let len = frame.wire_len();
    let is = |api: Api| frame.content.first() == Some(&api.to_wire());
    let cost = if is(Api::Produce) {
        Cost::APPEND
    } else if is(Api::Fetch) {
        Cost::Read(Cost::decoded_bytes(len))
    } else if is(Api::Groups) {
        Cost::None
    } else {
        Cost::Write(Cost::decoded_bytes(len))
    };
    Ok(NextFrame::Complete { len, cost })
}

#[inline]
fn encode_native(header: RequestHeader, response: Response, out: &mut Vec<u8>) -> Encoding {
    const FITS: &str = "a response of fixed size fits a frame";
    let RequestHeader { api, version, correlation, .. } = header;
    match response {
        Response::Produced { response, acked_at } => {
            out.extend_from_slice(&response_frame(correlation, &response));
            return Encoding::Ack(acked_at);
        }
        Response::Offset(offset) => {
            encode_response(Api::ListOffsets, correlation, &offset, out).expect(FITS);
        }
        Response::Deleted(deleted) => {
            encode_response(Api::DeleteRecords, correlation, &deleted, out).expect(FITS);
        }
        Response::Error(error) => {
            encode_error(api, version, error.code, correlation, &error.message, error.detail, out);
        }
        Response::Bytes(body) => {
            let header = ResponseHeader { api, version, error: 0, correlation };
            out.extend_from_slice(&header.head(body.len()));
            out.extend_from_slice(&body);
        }
        other => unreachable!("the native protocol does not encode {other:?}"),
    }
    Encoding::Frame
}
