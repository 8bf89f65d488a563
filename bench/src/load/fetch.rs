//! The closed-loop fetch client, with one request in flight per connection. The latency of a fetch
//! runs from its request to its last byte.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use super::on_core;
use super::produce::Load;
use super::wire::RESPONSE_LEN_MAX;
pub use super::wire::{Cursor, Log};
use crate::figures::series::Series;
use crate::machine::device::Device;
use crate::machine::meter::Snapshot;
use crate::sys;

/// A server that is silent for this long counts as hung.
const SILENCE_MAX: Duration = Duration::from_secs(10);

pub struct Plan {
    /// The server of each cursor.
    pub to: Vec<SocketAddr>,
    pub seconds: Duration,
    /// The client stops once it has received this many payload bytes.
    pub bytes_max: u64,
    pub records_per_byte: f64,
    pub cpu: Option<usize>,
}

/// Runs the plan in a pinned thread, with one connection per cursor, read round-robin. With two or
/// more the server always has a request, so neither side sleeps.
pub fn run(plan: &Plan, cursors: &[Cursor], device: &Device) -> io::Result<Load> {
    on_core(plan.cpu, || load(plan, cursors, device))
}

fn load(plan: &Plan, cursors: &[Cursor], device: &Device) -> io::Result<Load> {
    let connect = |(cursor, to): (&Cursor, &SocketAddr)| {
        let reader = Reader::connect(*to, cursor.clone())?;
        reader.stream.set_read_timeout(Some(SILENCE_MAX))?;
        Ok(reader)
    };
    let mut readers = cursors.iter().zip(&plan.to).map(connect).collect::<io::Result<Vec<_>>>()?;
    let (mut bytes, mut requests) = (0u64, 0u64);

    let begin = Snapshot::take(device);
    let mut latencies = Series::over(plan.seconds);
    let cpu = sys::thread_cpu();
    let mut asked = vec![begin.at; readers.len()];
    for (reader, asked) in readers.iter_mut().zip(&mut asked).skip(1) {
        *asked = Instant::now();
        reader.ask()?;
    }
    let mut turn = 0;
    while begin.at.elapsed() < plan.seconds && bytes < plan.bytes_max && !sys::stopped() {
        let (next, oldest) = (turn % readers.len(), (turn + 1) % readers.len());
        asked[next] = Instant::now();
        readers[next].ask()?;
        let payload = readers[oldest].read_whole()?;
        let now = Instant::now();
        latencies.record(now, now - asked[oldest]);
        if payload == 0 {
            return Err(io::Error::other("a fetch inside the log came back empty"));
        }
        bytes += payload as u64;
        requests += 1;
        turn += 1;
    }
    let client_cpu = (sys::thread_cpu() - cpu).as_secs_f64();
    let end = Snapshot::take(device);
    // All connections but one still await a response. It must be read, or the server's send would
    // fail.
    let count = readers.len();
    for behind in 1..count {
        readers[(turn + behind) % count].read_whole()?;
    }
    let records = (bytes as f64 * plan.records_per_byte) as u64;
    Ok(Load { begin, end, requests, bytes, records, latencies, client_cpu })
}

/// One connection that follows a [`Cursor`].
pub struct Reader {
    pub stream: TcpStream,
    pub cursor: Cursor,
    buf: Vec<u8>,
    filled: usize,
    /// Length of the response being received, once its header has arrived.
    want: Option<usize>,
    asked: u32,
}

impl Reader {
    pub fn connect(to: SocketAddr, cursor: Cursor) -> io::Result<Reader> {
        let stream = sys::connect(to)?;
        let buf = vec![0; RESPONSE_LEN_MAX];
        Ok(Reader { stream, cursor, buf, filled: 0, want: None, asked: 0 })
    }

    /// Sends the next request. A write cannot block: one request is in flight at a time, and it is
    /// far smaller than the socket's buffer.
    pub fn ask(&mut self) -> io::Result<()> {
        self.asked = self.asked.wrapping_add(1);
        self.stream.write_all(&self.cursor.request(self.asked))
    }

    /// Reads the whole response, however many reads that takes, and returns its payload bytes.
    pub fn read_whole(&mut self) -> io::Result<usize> {
        loop {
            if let Some(payload) = self.read(usize::MAX)? {
                return Ok(payload);
            }
        }
    }

    /// Reads at most `len` bytes once. Returns the payload bytes when that completes the response.
    pub fn read(&mut self, len: usize) -> io::Result<Option<usize>> {
        // One request is in flight, so all bytes belong to this response.
        let until = self.want.unwrap_or(RESPONSE_LEN_MAX).min(self.filled.saturating_add(len));
        match self.stream.read(&mut self.buf[self.filled..until]) {
            Ok(0) => return Err(io::Error::other("the server closed the connection")),
            Ok(n) => self.filled += n,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(None),
            Err(error) => return Err(error),
        }
        if self.want.is_none() {
            self.want = self.cursor.dialect().response_len(&self.buf[..self.filled])?;
        }
        match self.want {
            Some(len) if self.filled > len => {
                return Err(io::Error::other("more bytes than one response"));
            }
            Some(len) if self.filled == len => {}
            _ => return Ok(None),
        }
        let payload = self.cursor.response(&self.buf[..self.filled], self.asked)?;
        (self.filled, self.want) = (0, None);
        Ok(Some(payload))
    }
}
