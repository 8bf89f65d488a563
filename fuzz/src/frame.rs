//! Fuzz test of the wire protocol. A message that can be parsed must have the same bytes when it is
//! encoded again.

use ringlog_wire::protocol::aborted::{AbortedRequest, AbortedResponse};
use ringlog_wire::protocol::api::{RequestHeader, ResponseHeader};
use ringlog_wire::protocol::fetch::{FetchRequest, FetchResponse};
use ringlog_wire::protocol::frame::{self, Scan, scan_request, scan_response};
use ringlog_wire::protocol::hello::{HelloRequest, HelloResponse};
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse};
use ringlog_wire::protocol::offsets::{
    DeleteRecordsRequest, DeleteRecordsResponse, FlushRequest, FlushResponse, InitProducerRequest,
    InitProducerResponse, ListOffsetsRequest, ListOffsetsResponse,
};
use ringlog_wire::protocol::produce::{ProduceRequest, ProduceResponse};
use ringlog_wire::protocol::stats::{StatsRequest, StatsResponse};
use ringlog_wire::protocol::topics::{
    AlterRequest, AlterResponse, CreateRequest, CreateResponse, DeleteRequest, DeleteResponse,
    DescribeRequest, DescribeResponse,
};
use ringlog_wire::protocol::transactions::EndTransactionRequest;
use ringlog_wire::protocol::{Message, WireError};

const FRAME_BYTES_MAX: u32 = 1 << 16;

/// Reads the bytes as a stream of frames, first as a server does and then as a client does. Each
/// body is parsed as every kind of message.
pub fn run(stream: &[u8]) {
    let _ = each_frame(
        stream,
        |received| scan_request(received, FRAME_BYTES_MAX),
        |frame| {
            let Ok((header, body)) = RequestHeader::split(frame) else { return };
            if let Err(refusal) = header.admit(body.len()) {
                refusal.encode(&mut Vec::new());
            }
            requests(body);
        },
    );
    let _ = each_frame(
        stream,
        |received| scan_response(received, FRAME_BYTES_MAX),
        |frame| {
            if let Ok((_, body)) = ResponseHeader::split(frame) {
                responses(body);
            }
        },
    );
}

/// Calls `act` for each complete frame at the start of the stream.
fn each_frame<'a>(
    mut rest: &'a [u8],
    scan: impl Fn(&'a [u8]) -> Result<Scan<'a>, frame::FrameError>,
    act: impl Fn(&frame::Frame<'a>),
) -> Result<(), frame::FrameError> {
    loop {
        match scan(rest)? {
            Scan::Frame(frame) => {
                act(&frame);
                rest = &rest[frame.wire_len()..];
            }
            Scan::NeedMore(missing) => {
                assert!(missing > 0, "a whole frame is not found");
                return Ok(());
            }
        }
    }
}

fn requests(body: &[u8]) {
    same::<HelloRequest<'_>>(body);
    same::<MetadataRequest<'_>>(body);
    same::<CreateRequest<'_>>(body);
    same::<DeleteRequest<'_>>(body);
    same::<DescribeRequest<'_>>(body);
    same::<AlterRequest<'_>>(body);
    same::<ProduceRequest<'_>>(body);
    same::<FetchRequest<'_>>(body);
    same::<ListOffsetsRequest>(body);
    same::<InitProducerRequest<'_>>(body);
    same::<FlushRequest>(body);
    same::<DeleteRecordsRequest>(body);
    same::<StatsRequest>(body);
    same::<AbortedRequest>(body);
    // Its last byte is a flag, and any value but 0 is written back as 1.
    match body.last() {
        Some(2..) => _ = EndTransactionRequest::parse(body),
        _ => same::<EndTransactionRequest<'_>>(body),
    }
}

fn responses(body: &[u8]) {
    same::<HelloResponse<'_>>(body);
    same::<MetadataResponse<'_>>(body);
    same::<CreateResponse>(body);
    same::<DeleteResponse>(body);
    same::<DescribeResponse<'_>>(body);
    same::<AlterResponse<'_>>(body);
    same::<ProduceResponse>(body);
    same::<FetchResponse<'_>>(body);
    same::<ListOffsetsResponse>(body);
    same::<InitProducerResponse>(body);
    same::<FlushResponse>(body);
    same::<DeleteRecordsResponse>(body);
    same::<StatsResponse<'_>>(body);
    same::<AbortedResponse>(body);
}

/// Parses the body as a message of type `M`. If that succeeds, encoding must give the same bytes.
fn same<'a, M: Message<'a>>(body: &'a [u8]) {
    let Ok(message) = M::parse(body) else { return };
    let written = encoded(&message).expect("what was parsed can be written");
    assert_eq!(written, body, "parsed and written, it is another message");
}

fn encoded<'a, M: Message<'a>>(message: &M) -> Result<Vec<u8>, WireError> {
    let mut out = Vec::new();
    message.encode(&mut out)?;
    Ok(out)
}
