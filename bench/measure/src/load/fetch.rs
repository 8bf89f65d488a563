//! The closed-loop fetch client, with one request in flight per connection. The latency of a fetch
//! runs from its request to its last byte.

use std::io::{self, Read, Write};
use std::time::{Duration, Instant};

use ringlog_engine::format::batch;
use ringlog_wire::types::Handle;

use super::address::ServerAddr;
use super::kafka::FetchSession;
use super::result::{LoadResult, LoadTally, Stopwatch};
use super::stream::ServerStream;
use super::threads::on_core;
use super::wire::{
    ANY_HANDLE, FETCH_BYTES, FETCH_LEN, FetchedPart, RESPONSE_LEN_MAX, fetch_request, fetched,
};
use super::{SILENCE_MAX, WireProtocol};
use crate::machine::device::TestDevice;
use crate::sys;

pub struct FetchPlan {
    /// The server of each cursor.
    pub to: Vec<ServerAddr>,
    pub seconds: Duration,
    /// The client stops once it has received this many payload bytes.
    pub bytes_max: u64,
    pub records_per_byte: f64,
    pub cpu: Option<usize>,
}

/// Runs the plan in a pinned thread, with one connection per cursor, read round-robin. With two or
/// more the server always has a request, so neither side sleeps.
pub fn run(
    plan: &FetchPlan,
    cursors: &[FetchCursor],
    device: &TestDevice,
) -> io::Result<LoadResult> {
    on_core(plan.cpu, || load(plan, cursors, device))
}

fn load(plan: &FetchPlan, cursors: &[FetchCursor], device: &TestDevice) -> io::Result<LoadResult> {
    let connect = |(cursor, to): (&FetchCursor, &ServerAddr)| {
        let reader = FetchConnection::connect(*to, cursor.clone())?;
        reader.stream.set_read_timeout(Some(SILENCE_MAX))?;
        Ok(reader)
    };
    let mut readers = cursors.iter().zip(&plan.to).map(connect).collect::<io::Result<Vec<_>>>()?;
    let (mut tally, watch) = (LoadTally::over(plan.seconds), Stopwatch::start(device));
    let start = watch.begin.at;
    let mut asked = vec![start; readers.len()];
    for (reader, asked) in readers.iter_mut().zip(&mut asked).skip(1) {
        *asked = Instant::now();
        reader.send_request()?;
    }
    let mut step = 0;
    while start.elapsed() < plan.seconds && tally.bytes < plan.bytes_max && !sys::stopped() {
        let (next, oldest) = (step % readers.len(), (step + 1) % readers.len());
        asked[next] = Instant::now();
        readers[next].send_request()?;
        let payload = readers[oldest].read_whole()?;
        let now = Instant::now();
        tally.latencies.record(now, now - asked[oldest]);
        if payload == 0 {
            return Err(io::Error::other("a fetch inside the log came back empty"));
        }
        tally.add_request(0, payload as u64);
        step += 1;
    }
    tally.records = (tally.bytes as f64 * plan.records_per_byte) as u64;
    let load = watch.stop(tally);
    // All connections but one still await a response. It must be read, or the server's send would
    // fail.
    let count = readers.len();
    for behind in 1..count {
        readers[(step + behind) % count].read_whole()?;
    }
    Ok(load)
}

pub struct FetchConnection {
    pub stream: ServerStream,
    pub cursor: FetchCursor,
    buf: Vec<u8>,
    asked: u32,
}

impl FetchConnection {
    pub fn connect(to: ServerAddr, cursor: FetchCursor) -> io::Result<Self> {
        let stream = ServerStream::connect(to, cursor.log.protocol())?;
        let buf = vec![0; RESPONSE_LEN_MAX];
        Ok(Self { stream, cursor, buf, asked: 0 })
    }

    /// Sends the next request. A write cannot block: one request is in flight at a time, and it is
    /// far smaller than the socket's buffer.
    pub fn send_request(&mut self) -> io::Result<()> {
        self.asked = self.asked.wrapping_add(1);
        self.stream.write_all(&self.cursor.request(self.asked))
    }

    /// Reads the whole response, however many reads that takes, and returns its payload bytes.
    pub fn read_whole(&mut self) -> io::Result<usize> {
        let (mut filled, mut want) = (0, None);
        // One request is in flight, so all bytes belong to this response.
        while want.is_none_or(|len| filled < len) {
            match self.stream.read(&mut self.buf[filled..want.unwrap_or(RESPONSE_LEN_MAX)]) {
                Ok(0) => return Err(io::Error::other("the server closed the connection")),
                Ok(n) => filled += n,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
            want = self.cursor.log.protocol().response_len(&self.buf[..filled])?;
        }
        if want != Some(filled) {
            return Err(io::Error::other("more bytes than one response"));
        }
        self.cursor.response(&self.buf[..filled], self.asked)
    }
}

/// The partition to read, as its server names it.
#[derive(Clone, Debug)]
pub enum PartitionRef {
    Ringlog(Handle),
    Kafka { topic: String, partition: i32 },
}

impl PartitionRef {
    /// The number by which requests name the partition.
    pub fn id(&self) -> u32 {
        match self {
            Self::Ringlog(handle) => handle.0,
            Self::Kafka { partition, .. } => partition.cast_unsigned(),
        }
    }

    pub fn protocol(&self) -> WireProtocol {
        match self {
            Self::Ringlog(_) => WireProtocol::Ringlog,
            Self::Kafka { .. } => WireProtocol::Kafka,
        }
    }
}

/// A position in a log that is read by fetches. It moves past each whole batch that arrives.
#[derive(Clone)]
pub struct FetchCursor {
    log: PartitionRef,
    next: i64,
    /// The offsets to read, repeatedly. `None` for a minimal server, which ignores offsets.
    range: Option<std::ops::Range<i64>>,
}

impl FetchCursor {
    /// Reads the offsets in `range`, and starts again after the last one.
    pub fn over(log: PartitionRef, range: std::ops::Range<i64>) -> Self {
        Self { log, next: range.start, range: Some(range) }
    }

    /// Accepts whatever a minimal server sends.
    pub fn anything() -> Self {
        Self { log: PartitionRef::Ringlog(ANY_HANDLE), next: 0, range: None }
    }

    pub fn request(&self, correlation: u32) -> Vec<u8> {
        let parts = [(self.log.id(), self.next)].into_iter();
        if let PartitionRef::Kafka { topic, .. } = &self.log {
            return FetchSession::none().fetch(topic, parts, FETCH_BYTES, correlation);
        }
        let mut frame = Vec::with_capacity(FETCH_LEN);
        fetch_request(parts, FETCH_BYTES, correlation, &mut frame);
        frame
    }

    /// Consumes the response to request `asked`: advances past its complete batches, and returns
    /// their size in bytes. A truncated last batch does not count, because it is fetched again.
    pub fn response(&mut self, response: &[u8], asked: u32) -> io::Result<usize> {
        let (answered, parts) = match self.log {
            PartitionRef::Ringlog(_) => fetched(response)?,
            PartitionRef::Kafka { .. } => FetchSession::none().fetched(response)?,
        };
        let (true, [FetchedPart { batches: bytes, .. }]) = (answered == asked, &parts[..]) else {
            return Err(io::Error::other("a response to another request"));
        };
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::batches;
    use crate::load::wire::{HEAD_LEN, bare_fetched, correlation, response_len};
    use ringlog_engine::format::batch::assign;
    use ringlog_wire::protocol::api::Message;
    use ringlog_wire::protocol::fetch::{FetchResponse, PartData, PartHead};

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
        Message::encode(&FetchResponse { parts: vec![PartData { head, bytes }] }, &mut out)
            .unwrap();
        out
    }

    #[test]
    fn a_cursor_counts_whole_batches_and_begins_again_at_the_end() {
        let (log, each) = log_of(3);
        let mut cursor = FetchCursor::over(PartitionRef::Ringlog(ANY_HANDLE), 0..9);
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
        let mut cursor = FetchCursor::over(PartitionRef::Ringlog(ANY_HANDLE), 6..9);
        assert!(cursor.response(&response(&log), 0).is_err());
    }

    #[test]
    fn a_bare_fetch_response_parses_as_the_servers_would() {
        let mut frame = bare_fetched(&FetchCursor::anything().request(41), 3).to_vec();
        frame.extend_from_slice(b"abc");
        assert_eq!(correlation(&frame), 41);
        assert_eq!(response_len(&frame).unwrap(), Some(frame.len()));
        assert_eq!(FetchCursor::anything().response(&frame, 41).unwrap(), 3);
    }
}
