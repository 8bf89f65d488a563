//! A producer's connection, which sends prebuilt frames in order and reads their acks. The open and
//! closed loops decide when a frame may be sent.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Instant;

use super::WireProtocol;
use super::frames::{ProduceEndpoint, ProduceFrames};
use super::result::LoadTally;
use super::stream::ServerStream;
use super::threads::ThreadShare;
use crate::metrics::series::LatencySeries;
use crate::sys::EdgePoller;

/// `T` is the time that the client keeps with each unacked frame.
pub(super) struct ProduceConnection<T> {
    stream: ServerStream,
    pub frames: Arc<ProduceFrames>,
    pub endpoint: usize,
    /// Number of its first frame. It differs between connections, to spread the load over the
    /// partitions.
    first: u64,
    /// Number of frames released for sending.
    released: u64,
    /// Bytes written to the socket.
    sent: u64,
    acks: AckReader,
    /// Number of frames acked since the connection was opened.
    pub acked: u64,
    /// The unacked frames, oldest first. Acks come in the same order.
    pub unacked: VecDeque<T>,
}

impl<T: Copy> ProduceConnection<T> {
    /// Opens one thread's share of a load's connections. They are spread over the endpoints, at
    /// least one for each. `epoll` reports a connection by its index in the result.
    pub fn open_all(
        endpoints: &[ProduceEndpoint],
        connections: usize,
        share: ThreadShare,
        epoll: &EdgePoller,
    ) -> io::Result<Vec<Self>> {
        let connections = connections.max(endpoints.len());
        let open = |(token, number): (usize, usize)| {
            let endpoint = number % endpoints.len();
            let ProduceEndpoint { addr, frames } = &endpoints[endpoint];
            let mut stream = ServerStream::connect(*addr, frames.protocol)?;
            stream.set_nonblocking()?;
            epoll.add(&stream, token)?;
            let first = number as u64 * frames.count() / connections as u64;
            let (frames, acks, unacked) =
                (frames.clone(), AckReader::of(frames.protocol), VecDeque::new());
            Ok(Self {
                stream,
                frames,
                endpoint,
                first,
                released: 0,
                sent: 0,
                acks,
                acked: 0,
                unacked,
            })
        };
        share.of(connections).enumerate().map(open).collect()
    }

    pub fn release(&mut self, count: usize, time: T) {
        self.released += count as u64;
        self.unacked.extend(std::iter::repeat_n(time, count));
    }

    /// Drains the socket, as edge-triggered epoll requires, and counts each ack. `on_ack` gets its
    /// arrival and its frame's time, and records the latency.
    pub fn read_acks(
        &mut self,
        tally: &mut LoadTally,
        mut on_ack: impl FnMut(&mut LatencySeries, Instant, T),
    ) -> io::Result<()> {
        let mut count = |now, correlation: u32| {
            let want = (self.first + self.acked) % self.frames.count();
            let time = self.unacked.pop_front().filter(|_| u64::from(correlation) == want);
            let time = time
                .ok_or_else(|| io::Error::other(format!("ack {correlation} in place of {want}")))?;
            self.acked += 1;
            tally.add_request(self.frames.records_each, self.frames.payload(want));
            on_ack(&mut tally.latencies, now, time);
            Ok(())
        };
        while !self.acks.read(&mut self.stream, &mut count)? {}
        Ok(())
    }

    /// Sends the released frames. Returns false if the socket is full.
    pub fn push(&mut self) -> io::Result<bool> {
        let frames = &self.frames;
        let (from, to) = (frames.start(self.first), frames.start(self.first + self.released));
        while from + self.sent < to {
            let at = from + self.sent;
            match self.stream.write(frames.slice(at, to - at)) {
                Ok(n) => self.sent += n as u64,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }
}

/// Initial size of the ack buffer. It grows for a Kafka ack that names many partitions.
const INBOX_BYTES: usize = 4096;

/// Reads produce responses from a socket, and buffers a partial one.
pub struct AckReader {
    protocol: WireProtocol,
    inbox: Vec<u8>,
    filled: usize,
}

impl AckReader {
    pub fn of(protocol: WireProtocol) -> Self {
        Self { protocol, inbox: vec![0; INBOX_BYTES], filled: 0 }
    }

    /// Reads once, and calls `on_ack` with the time and the correlation id of each complete ack.
    /// Returns true if the socket is drained.
    pub fn read(
        &mut self,
        stream: &mut ServerStream,
        mut on_ack: impl FnMut(Instant, u32) -> io::Result<()>,
    ) -> io::Result<bool> {
        if self.filled == self.inbox.len() {
            // `response_len` bounds the length of an ack, and with it this growth.
            self.inbox.resize(2 * self.filled, 0);
        }
        let space = self.inbox.len() - self.filled;
        let n = match stream.read(&mut self.inbox[self.filled..]) {
            Ok(0) => return Err(io::Error::other("the server closed the connection")),
            Ok(n) => n,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(true),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(false),
            Err(error) => return Err(error),
        };
        self.filled += n;
        let now = Instant::now();
        let mut pos = 0;
        while let Some(len) = self.protocol.response_len(&self.inbox[pos..self.filled])? {
            if pos + len > self.filled {
                break;
            }
            on_ack(now, self.protocol.acked(&self.inbox[pos..pos + len])?)?;
            pos += len;
        }
        self.inbox.copy_within(pos..self.filled, 0);
        self.filled -= pos;
        // A short read from a stream socket means that it is drained.
        Ok(n < space)
    }
}
