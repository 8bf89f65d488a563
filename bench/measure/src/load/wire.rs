//! The requests and responses of the load's clients. The minimal servers in `ceiling` speak
//! ringlog's protocol too, so that the same client measures both.

use std::io::{self, Read, Write};

use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::{BODY_AT, Message, Request, encode_request};
use ringlog_wire::protocol::fetch::{
    FRAME_HEAD, FetchPart, FetchRequest, FetchResponse, Isolation, PART_HEAD, PartData, PartHead,
    Parts, frame_head, part_head,
};
use ringlog_wire::protocol::hello::{HelloRequest, HelloResponse};
use ringlog_wire::protocol::produce::{
    BATCHES_AT, ProduceResponse, RESPONSE_FRAME, response_frame,
};
use ringlog_wire::types::{AckLevel, Handle, Offset};

use super::credentials::UserLogin;

/// Bytes before the body, in requests and in responses.
pub const HEAD_LEN: usize = BODY_AT;
pub const BATCH_AT: usize = BATCHES_AT;
const CORRELATION: std::ops::Range<usize> = 8..12;

/// The payload bytes that one fetch asks for.
pub const FETCH_BYTES: usize = 1 << 20;
/// The largest response that a client accepts. It exceeds a full fetch with its headers.
pub const RESPONSE_LEN_MAX: usize = 2 * FETCH_BYTES;
/// The longest time that the server may park a fetch while it has no new records.
const FETCH_WAIT_MS: u32 = 1000;

/// The first partition of a minimal server. The handles of its other partitions follow.
pub const ANY_HANDLE: Handle = Handle(1);

/// The partition that a produce frame for a minimal server goes to, counted from 0.
pub fn partition(frame: &[u8]) -> usize {
    let mut raw = [0; 4];
    raw.copy_from_slice(&frame[HEAD_LEN..HEAD_LEN + 4]);
    (u32::from_be_bytes(raw) - ANY_HANDLE.0) as usize
}

/// The correlation id of a frame, which must have a complete header.
pub fn correlation(frame: &[u8]) -> u32 {
    let mut raw = [0; 4];
    raw.copy_from_slice(&frame[CORRELATION]);
    u32::from_be_bytes(raw)
}

/// A minimal server's answer to a produce request.
pub fn bare_ack(request: &[u8]) -> [u8; RESPONSE_FRAME] {
    let response = ProduceResponse {
        base: Offset::ZERO,
        append_time: -1,
        level_met: AckLevel::Written,
        log_start: Offset::ZERO,
    };
    response_frame(correlation(request), &response)
}

/// Length in bytes of the fetch request that a `FetchCursor` sends to ringlog.
pub const FETCH_LEN: usize = HEAD_LEN + 4 + 4 + 4 + 1 + 1 + 2 + 20;
/// Bytes of a fetch response before its payload.
pub const FETCHED_HEAD_LEN: usize = FRAME_HEAD + PART_HEAD;

/// The header of a minimal server's fetch response, for `len` bytes of payload.
pub fn bare_fetched(request: &[u8], len: usize) -> [u8; FETCHED_HEAD_LEN] {
    let part = PartHead {
        handle: ANY_HANDLE,
        error: 0,
        start: 0,
        high_watermark: i64::MAX,
        len: u32::try_from(len).expect("a fetch is far below 4 GiB"),
    };
    let mut head = [0; FETCHED_HEAD_LEN];
    head[..FRAME_HEAD].copy_from_slice(&frame_head(correlation(request), 1, PART_HEAD + len));
    head[FRAME_HEAD..].copy_from_slice(&part_head(&part));
    head
}

/// Appends a request to `out` that fetches up to `bytes` bytes in all. `parts` has the handle and
/// the offset of each partition.
pub fn fetch_request(
    parts: impl IntoIterator<Item = (u32, i64)>,
    bytes: usize,
    correlation: u32,
    out: &mut Vec<u8>,
) {
    let max_bytes = bytes.min(FETCH_BYTES) as u32;
    let part = |(id, offset)| FetchPart { handle: Handle(id), offset, last_epoch: -1, max_bytes };
    let parts: Vec<FetchPart> = parts.into_iter().map(part).collect();
    let request = FetchRequest {
        max_bytes: u32::try_from(bytes).expect("a fetch is far below 4 GiB"),
        min_bytes: 1,
        max_wait_ms: FETCH_WAIT_MS,
        isolation: Isolation::ReadUncommitted,
        may_defer: false,
        parts: Parts::List(&parts),
    };
    encode_request(&request, correlation, out).expect("a topic's partitions fit a frame");
}

/// A partition in a fetch response of either protocol.
pub struct FetchedPart<'a> {
    /// ringlog's handle, or Kafka's index.
    pub id: u32,
    pub log_start: i64,
    pub batches: &'a [u8],
}

/// The correlation id of a whole fetch response, and its partitions.
pub fn fetched(frame: &[u8]) -> io::Result<(u32, Vec<FetchedPart<'_>>)> {
    let correlation = answered(frame)?;
    let response = FetchResponse::parse(&frame[HEAD_LEN..]).map_err(io::Error::other)?;
    let parts = response.parts.into_iter().map(|PartData { head, bytes }| match head.error {
        0 => Ok(FetchedPart { id: head.handle.0, log_start: head.start, batches: bytes }),
        1 => Err(io::Error::other(
            "the consumers fell behind by more than retention keeps (--space)",
        )),
        code => Err(io::Error::other(format!("fetch: {}", describe_error(code)))),
    });
    Ok((correlation, parts.collect::<io::Result<_>>()?))
}

/// The correlation id in a response's header, or the error in it.
pub fn answered(frame: &[u8]) -> io::Result<u32> {
    let head: &[u8; HEAD_LEN] = frame.first_chunk().ok_or(io::ErrorKind::UnexpectedEof)?;
    match i16::from_be_bytes([head[6], head[7]]) {
        0 => Ok(correlation(head)),
        code => Err(io::Error::other(format!("the server answered: {}", describe_error(code)))),
    }
}

/// Total length of the response whose first bytes are `bytes`; `None` while there are too few. An
/// error code in it is returned as an error, and so is a length that no response can have.
pub fn response_len(bytes: &[u8]) -> io::Result<Option<usize>> {
    if bytes.len() < HEAD_LEN {
        return Ok(None);
    }
    let length = u32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]) as usize;
    let total = length.saturating_add(4);
    if !(HEAD_LEN..=RESPONSE_LEN_MAX).contains(&total) {
        return Err(io::Error::other(format!("a response of {total} bytes")));
    }
    answered(bytes).map(|_| Some(total))
}

/// Sends a request on a blocking stream. `take` picks from the answer what the caller needs.
pub fn call<'a, R: Request<'a>, T>(
    stream: &mut (impl Read + Write),
    request: &R,
    take: impl for<'r> FnOnce(R::Response<'r>) -> T,
) -> io::Result<T> {
    let mut frame = Vec::new();
    encode_request(request, 1, &mut frame).map_err(io::Error::other)?;
    stream.write_all(&frame)?;
    let mut head = [0; HEAD_LEN];
    stream.read_exact(&mut head).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => io::Error::other("the server has not responded in time"),
        _ => error,
    })?;
    let len = response_len(&head)?.unwrap_or(HEAD_LEN);
    let mut body = vec![0; len - HEAD_LEN];
    stream.read_exact(&mut body)?;
    Message::parse(&body).map(take).map_err(io::Error::other)
}

pub fn log_in(stream: &mut (impl Read + Write), login: &UserLogin) -> io::Result<()> {
    let token = format!("{}:{}", login.user, login.password);
    let hello = HelloRequest { client: "ringlog-bench", token: Some(&token) };
    call(stream, &hello, |_: HelloResponse<'_>| ())
}

pub fn describe_error(code: i16) -> String {
    match ErrorCode::from_code(code) {
        Some(known) => format!("{} ({})", known.name(), known.message()),
        None => format!("error {code}, which this version does not know"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_and_absurd_lengths_are_refused() {
        let mut ack = bare_ack(&[0; HEAD_LEN]);
        assert_eq!(response_len(&ack[..11]).unwrap(), None);
        ack[7] = 3;
        assert!(response_len(&ack).unwrap_err().to_string().contains("UNKNOWN_TOPIC"));
        let mut long = bare_ack(&[0; HEAD_LEN]);
        long[0] = 0xff;
        assert!(response_len(&long).is_err());
        let mut short = bare_ack(&[0; HEAD_LEN]);
        short[..4].copy_from_slice(&3u32.to_be_bytes());
        assert!(response_len(&short).is_err());
    }
}
