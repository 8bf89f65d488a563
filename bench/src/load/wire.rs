//! The requests and responses of the load's clients. The minimal servers in `ceiling` speak
//! ringlog's protocol too, so that the same client measures both.

use std::io;

use ringlog::errors::ErrorCode;
use ringlog::format::batch;
use ringlog::protocol::api::{BODY_AT, Message, encode_request};
use ringlog::protocol::fetch::{
    FRAME_HEAD, FetchPart, FetchRequest, FetchResponse, Isolation, PART_HEAD, PartHead, Parts,
    frame_head, part_head,
};
use ringlog::protocol::produce::{
    BATCHES_AT, ProduceResponse, RESPONSE_FRAME, request_head, response_frame,
};
use ringlog::types::{AckLevel, Handle, Offset};

use super::batches::Batches;
use super::kafka;

/// Bytes before the body, in requests and in responses.
pub const HEAD_LEN: usize = BODY_AT;
/// Position of the batches in a produce frame.
pub const BATCH_AT: usize = BATCHES_AT;
const CORRELATION: std::ops::Range<usize> = 8..12;

/// The payload bytes that one fetch asks for.
pub const FETCH_BYTES: usize = 1 << 20;
/// The largest response that a client accepts. It exceeds a full fetch with its headers.
pub const RESPONSE_LEN_MAX: usize = 2 * FETCH_BYTES;
/// The longest time that the server may park a fetch while it has no new records.
const FETCH_WAIT_MS: u32 = 1000;

/// Prebuilt produce requests, contiguous in one buffer (`tape`). A client sends slices of it
/// cyclically, without copying. A frame's number is its correlation id.
pub struct Frames {
    tape: Vec<u8>,
    /// Position of each frame on the tape, and the end of the last one.
    starts: Vec<u64>,
    /// Bytes of record batches in each frame.
    payloads: Vec<u64>,
    /// Length of the longest frame in bytes. All are equal if the records are.
    pub frame_len: usize,
    pub records_each: u64,
    /// Mean size of a frame's batches in bytes.
    pub bytes_each: usize,
    /// Mean size of a frame's batches before compression.
    pub plain_each: usize,
    /// Number of partitions that the frames go to. With keyed frames, it is at most the number of
    /// frames.
    pub partitions: usize,
    pub dialect: Dialect,
}

impl Frames {
    /// Frames for ringlog, which go to the partitions of `handles` round-robin.
    pub fn new(handles: &[Handle], batches: &Batches) -> Frames {
        Frames::build(Dialect::Ringlog, handles.len(), batches, |number, batch| {
            let handle = handles[number as usize % handles.len()];
            [&request_head(handle, AckLevel::Policy, number, batch.len())[..], batch].concat()
        })
    }

    /// `frame` returns a whole request, given its number and its batch. The number of frames is a
    /// multiple of `partitions`, so that each partition gets as many.
    pub fn build(
        dialect: Dialect,
        partitions: usize,
        batches: &Batches,
        frame: impl Fn(u32, &[u8]) -> Vec<u8>,
    ) -> Frames {
        let count = batches.all.len().div_ceil(partitions) * partitions;
        let mut frames = Frames {
            tape: Vec::with_capacity(count * (batches.bytes_each + 64)),
            starts: vec![0],
            payloads: Vec::with_capacity(count),
            frame_len: 0,
            records_each: batches.records_each,
            bytes_each: batches.bytes_each,
            plain_each: batches.plain_each,
            partitions,
            dialect,
        };
        for (number, batch) in (0..count as u32).zip(batches.all.iter().cycle()) {
            let frame = frame(number, batch);
            frames.payloads.push(batch.len() as u64);
            frames.frame_len = frames.frame_len.max(frame.len());
            frames.tape.extend(frame);
            frames.starts.push(frames.tape.len() as u64);
        }
        frames
    }

    /// Number of distinct frames. Higher frame numbers repeat them.
    pub fn count(&self) -> u64 {
        self.starts.len() as u64 - 1
    }

    /// Position of frame `number` in the cyclic stream of frames.
    pub fn start(&self, number: u64) -> u64 {
        let rounds = number / self.count() * self.tape.len() as u64;
        rounds + self.starts[(number % self.count()) as usize]
    }

    /// Size of the batches in frame `number`, in bytes.
    pub fn payload(&self, number: u64) -> u64 {
        self.payloads[(number % self.count()) as usize]
    }

    /// Up to `len` bytes at `pos` of the cyclic stream; fewer where the buffer wraps around.
    pub fn stretch(&self, pos: u64, len: u64) -> &[u8] {
        let at = (pos % self.tape.len() as u64) as usize;
        let rest = &self.tape[at..];
        &rest[..rest.len().min(usize::try_from(len).unwrap_or(usize::MAX))]
    }
}

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum Dialect {
    #[default]
    Ringlog,
    Kafka,
}

impl Dialect {
    /// Total length of the response whose first bytes are `bytes`; `None` while too few are there.
    pub fn response_len(self, bytes: &[u8]) -> io::Result<Option<usize>> {
        match self {
            Dialect::Ringlog => response_len(bytes),
            Dialect::Kafka => kafka::response_len(bytes),
        }
    }

    /// The correlation id of the request that a whole ack answers. Kafka has its error code in the
    /// body, so it is checked here; ringlog's is checked by `response_len`.
    pub fn acked(self, ack: &[u8]) -> io::Result<u32> {
        match self {
            Dialect::Ringlog => Ok(correlation(ack)),
            Dialect::Kafka => kafka::acked(ack),
        }
    }
}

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

/// Length in bytes of the fetch request that [`Cursor`] sends to ringlog.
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

/// Appends a request to `out` that fetches up to `bytes` bytes from an offset of a partition.
pub fn fetch_request(
    (handle, offset): (Handle, i64),
    bytes: usize,
    correlation: u32,
    out: &mut Vec<u8>,
) {
    let max_bytes = u32::try_from(bytes).expect("a fetch is far below 4 GiB");
    let parts = [FetchPart { handle, offset, last_epoch: -1, max_bytes }];
    let request = FetchRequest {
        max_bytes,
        min_bytes: 1,
        max_wait_ms: FETCH_WAIT_MS,
        isolation: Isolation::ReadUncommitted,
        parts: Parts::List(&parts),
    };
    encode_request(&request, correlation, out).expect("one part always fits a frame");
}

/// The partition to read, as its server names it.
#[derive(Clone, Debug)]
pub enum Log {
    Ringlog(Handle),
    Kafka { topic: String, partition: i32 },
}

/// A position in a log that is read by fetches. It moves past each whole batch that arrives.
#[derive(Clone)]
pub struct Cursor {
    log: Log,
    next: i64,
    /// The offsets to read, repeatedly. `None` for a minimal server, which ignores offsets.
    range: Option<std::ops::Range<i64>>,
}

impl Cursor {
    /// Reads the offsets in `range`, and starts again after the last one.
    pub fn over(log: Log, range: std::ops::Range<i64>) -> Cursor {
        Cursor { log, next: range.start, range: Some(range) }
    }

    /// Accepts whatever a minimal server sends.
    pub fn anything() -> Cursor {
        Cursor { log: Log::Ringlog(ANY_HANDLE), next: 0, range: None }
    }

    /// The offset that the next request asks for.
    pub fn next(&self) -> i64 {
        self.next
    }

    /// The next request, as a whole frame.
    pub fn request(&self, correlation: u32) -> Vec<u8> {
        let handle = match &self.log {
            Log::Ringlog(handle) => *handle,
            Log::Kafka { topic, partition } => {
                return kafka::fetch(topic, *partition, self.next, correlation);
            }
        };
        let mut frame = Vec::with_capacity(FETCH_LEN);
        fetch_request((handle, self.next), FETCH_BYTES, correlation, &mut frame);
        frame
    }

    pub fn dialect(&self) -> Dialect {
        match self.log {
            Log::Ringlog(_) => Dialect::Ringlog,
            Log::Kafka { .. } => Dialect::Kafka,
        }
    }

    /// Consumes the response to request `asked`: advances past its complete batches, and returns
    /// their size in bytes. A truncated last batch does not count, because it is fetched again.
    pub fn response(&mut self, response: &[u8], asked: u32) -> io::Result<usize> {
        let (answered, bytes) = match self.log {
            Log::Ringlog(_) => (correlation(response), fetched(&response[HEAD_LEN..])?),
            Log::Kafka { .. } => kafka::fetched(response)?,
        };
        if answered != asked {
            return Err(io::Error::other("a response to another request"));
        }
        let Some(range) = &self.range else { return Ok(bytes.len()) };
        let mut batches = batch::scan(bytes);
        for found in batches.by_ref() {
            if found.header.next_offset() <= self.next {
                return Err(io::Error::other("the server sent a batch from before the offset"));
            }
            self.next = found.header.next_offset();
        }
        if self.next >= range.end {
            self.next = range.start;
        }
        Ok(batches.pos())
    }
}

/// The batches in the body of a fetch response, which must have exactly one part.
fn fetched(body: &[u8]) -> io::Result<&[u8]> {
    let response = FetchResponse::parse(body).map_err(io::Error::other)?;
    match response.parts.as_slice() {
        [part] if part.head.error == 0 => Ok(part.bytes),
        [part] => Err(io::Error::other(format!("fetch: {}", error_words(part.head.error)))),
        parts => Err(io::Error::other(format!("{} parts for one", parts.len()))),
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
    match i16::from_be_bytes([bytes[6], bytes[7]]) {
        0 => Ok(Some(total)),
        code => Err(io::Error::other(format!("the server answered: {}", error_words(code)))),
    }
}

/// Name and meaning of an error code that a server sent.
pub fn error_words(code: i16) -> String {
    match ErrorCode::from_code(code) {
        Some(known) => format!("{} ({})", known.name(), known.message()),
        None => format!("error {code}, which this version does not know"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::batches;
    use ringlog::format::batch::assign;
    use ringlog::protocol::fetch::PartData;

    #[test]
    fn frames_and_acks_agree_on_length_and_correlation() {
        let frames = Frames::new(&[ANY_HANDLE], &batches::build(1024));
        let len = frames.frame_len as u64;
        let frame = frames.stretch(77 * len, len);
        assert_eq!(response_len(frame).unwrap(), Some(frame.len()));
        assert_eq!(frame.len(), BATCH_AT + frames.bytes_each);
        batch::verify(&frame[BATCH_AT..]).unwrap();
        let ack = bare_ack(frame);
        assert_eq!(correlation(&ack), 77);
        assert_eq!(response_len(&ack).unwrap(), Some(ack.len()));
    }

    #[test]
    fn frames_go_to_all_partitions_in_turn_and_come_again() {
        let handles: Vec<Handle> = (1..=1000).map(Handle).collect();
        let frames = Frames::new(&handles, &batches::build(1024));
        assert_eq!((frames.count(), frames.partitions), (1000, 1000));
        let len = frames.frame_len as u64;
        for number in [0, 1, 999, 1000, 2500] {
            let frame = frames.stretch(number * len, len);
            assert_eq!(u64::from(correlation(frame)), number % 1000);
            assert_eq!(partition(frame) as u64, number % 1000);
        }
        // The last frame ends the tape, so a stretch ends there too.
        assert_eq!(frames.stretch(999 * len + 5, 2 * len).len() as u64, len - 5);
    }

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

    /// Batches with their offsets set, as a log holds them.
    fn log_of(count: i64) -> (Vec<u8>, usize) {
        let batches = batches::build(4096);
        let mut log = Vec::new();
        for index in 0..count {
            let mut batch = batches.all[index as usize].clone();
            assign(&mut batch, index * batches.records_each as i64, 0).unwrap();
            log.extend_from_slice(&batch);
        }
        (log, batches.bytes_each)
    }

    fn response(bytes: &[u8]) -> Vec<u8> {
        let head = PartHead { handle: ANY_HANDLE, error: 0, start: 0, high_watermark: 9, len: 0 };
        let mut out = vec![0; HEAD_LEN];
        FetchResponse { parts: vec![PartData { head, bytes }] }.encode(&mut out).unwrap();
        out
    }

    #[test]
    fn a_cursor_counts_whole_batches_and_begins_again_at_the_end() {
        let (log, each) = log_of(3);
        let mut cursor = Cursor::over(Log::Ringlog(ANY_HANDLE), 0..9);
        assert_eq!(cursor.request(5).len(), FETCH_LEN);
        // The third batch is cut off. Two count as payload, and the cursor stays at the third.
        assert_eq!(cursor.response(&response(&log[..log.len() - 1]), 0).unwrap(), 2 * each);
        assert_eq!(cursor.next, 6);
        assert_eq!(cursor.response(&response(&log[2 * each..]), 0).unwrap(), each);
        assert_eq!(cursor.next, 0);
    }

    #[test]
    fn a_cursor_refuses_what_was_already_read() {
        let (log, _) = log_of(2);
        let mut cursor = Cursor::over(Log::Ringlog(ANY_HANDLE), 6..9);
        assert!(cursor.response(&response(&log), 0).is_err());
    }

    #[test]
    fn a_bare_fetch_response_parses_as_the_servers_would() {
        let mut frame = bare_fetched(&Cursor::anything().request(41), 3).to_vec();
        frame.extend_from_slice(b"abc");
        assert_eq!(correlation(&frame), 41);
        assert_eq!(response_len(&frame).unwrap(), Some(frame.len()));
        assert_eq!(Cursor::anything().response(&frame, 41).unwrap(), 3);
    }
}
