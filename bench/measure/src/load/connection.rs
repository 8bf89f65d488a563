//! A producer's connection, which sends prebuilt frames in order and reads their acks. The closed
//! loop decides when a frame may be sent.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Instant;

use super::channel::Channel;
use super::frames::{ProduceEndpoint, ProduceFrames};
use super::result::LoadTally;
use super::threads::ThreadShare;
use crate::metrics::series::LatencySeries;
use crate::sys::EdgePoller;

pub(super) struct ProduceConnection {
    /// Its outbox is unused, because the frames are sent without a copy.
    channel: Channel,
    pub frames: Arc<ProduceFrames>,
    pub endpoint: usize,
    /// Number of its first frame. It differs between connections, to spread the load over the
    /// partitions.
    first: u64,
    /// Number of frames released for sending.
    released: u64,
    /// Bytes written to the socket.
    sent: u64,
    /// Number of frames acked since the connection was opened.
    pub acked: u64,
    /// The send times of the unacked frames, oldest first. Acks come in the same order.
    pub unacked: VecDeque<Instant>,
}

impl ProduceConnection {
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
            let channel = Channel::connect(*addr, frames.protocol)?;
            epoll.add(&channel.stream, token)?;
            let first = number as u64 * frames.count() / connections as u64;
            let (frames, unacked) = (frames.clone(), VecDeque::new());
            Ok(Self { channel, frames, endpoint, first, released: 0, sent: 0, acked: 0, unacked })
        };
        share.of(connections).enumerate().map(open).collect()
    }

    pub fn release(&mut self, count: usize, time: Instant) {
        self.released += count as u64;
        self.unacked.extend(std::iter::repeat_n(time, count));
    }

    /// Drains the socket, as edge-triggered epoll requires, and counts each ack. `on_ack` gets its
    /// arrival and its frame's time, and records the latency.
    pub fn read_acks(
        &mut self,
        tally: &mut LoadTally,
        mut on_ack: impl FnMut(&mut LatencySeries, Instant, Instant),
    ) -> io::Result<()> {
        self.channel.is_readable = true;
        while self.channel.is_readable {
            let mut now = None;
            self.channel.receive(usize::MAX, |ack| {
                let correlation = u64::from(self.frames.protocol.acked(ack)?);
                let want = (self.first + self.acked) % self.frames.count();
                let stray = || io::Error::other(format!("ack {correlation} in place of {want}"));
                let time = self.unacked.pop_front().filter(|_| correlation == want);
                let time = time.ok_or_else(stray)?;
                self.acked += 1;
                tally.add_request(self.frames.records_each, self.frames.payload(want));
                on_ack(&mut tally.latencies, *now.get_or_insert_with(Instant::now), time);
                Ok(())
            })?;
        }
        Ok(())
    }

    /// Sends the released frames. Returns false if the socket is full.
    pub fn push(&mut self) -> io::Result<bool> {
        let frames = &self.frames;
        let (from, to) = (frames.start(self.first), frames.start(self.first + self.released));
        while from + self.sent < to {
            let at = from + self.sent;
            match self.channel.stream.write(frames.slice(at, to - at)) {
                Ok(n) => self.sent += n as u64,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }
}
