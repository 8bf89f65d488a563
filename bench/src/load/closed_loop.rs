//! The closed-loop producer: many connections in one pinned thread, each with a fixed number of
//! requests in flight. Latency runs from send to ack, so it suffers from coordinated omission; use
//! `open_loop` to measure latencies.
//!
//! The client must cost less than the server. It therefore sends several small frames per system
//! call, and reads all available acks at once.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use super::connection::{AckReader, ProduceConnection};
use super::frames::ProduceEndpoint;
use super::result::LoadResult;
use super::threads::ThreadShare;
use super::{Concurrency, on_core};
use crate::machine::device::TestDevice;
use crate::machine::meter::MachineSnapshot;
use crate::metrics::series::LatencySeries;
use crate::sys::{self, EdgePoller};

/// The longest wait for a socket, after which a loop checks its deadline.
pub const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A server that sends no ack for this long counts as hung.
const SILENCE_MAX: Duration = Duration::from_secs(10);
/// Frames that are sent together share one send time. This limit on their bytes keeps it accurate.
const COALESCE_BYTES: usize = 64 << 10;

struct Conn {
    lane: ProduceConnection,
    acked: u64,
    /// Send times of unacked requests, oldest first. Acks come in the same order.
    sent_at: VecDeque<Instant>,
    acks: AckReader,
}

/// Connections that stay open from one trial to the next.
pub struct ClosedLoopClient {
    shape: Concurrency,
    cpu: Option<usize>,
    conns: Vec<Conn>,
    epoll: EdgePoller,
    latencies: LatencySeries,
    acked: u64,
    bytes: u64,
    last_ack: Instant,
}

/// The bytes that all threads of a trial may still send. The last request may exceed them.
pub struct ByteBudget(AtomicI64);

impl ByteBudget {
    pub fn of(bytes: u64) -> ByteBudget {
        ByteBudget(AtomicI64::new(i64::try_from(bytes).unwrap_or(i64::MAX).max(1)))
    }
}

/// A period of sending, which ends when its time or its byte budget is used up.
struct Phase<'a> {
    start: Instant,
    seconds: Duration,
    allowance: &'a ByteBudget,
    window: usize,
}

impl Phase<'_> {
    fn may_send(&self, now: Instant) -> bool {
        self.allowance.0.load(Ordering::Relaxed) > 0
            && now.duration_since(self.start) < self.seconds
            && !sys::stopped()
    }

    /// Grants up to `wanted` requests of `bytes_each` that may be sent now.
    fn grant(&self, wanted: usize, bytes_each: usize, now: Instant) -> usize {
        if !self.may_send(now) {
            return 0;
        }
        let left = self.allowance.0.fetch_sub((wanted * bytes_each) as i64, Ordering::Relaxed);
        wanted.min((left.max(0) as usize).div_ceil(bytes_each))
    }
}

impl ClosedLoopClient {
    /// Opens the connections, and sends one request per connection or partition, whichever are
    /// more, so that the server's lazy setup is not measured.
    pub fn connect(
        shape: Concurrency,
        cpu: Option<usize>,
        endpoints: &[ProduceEndpoint],
    ) -> io::Result<ClosedLoopClient> {
        ClosedLoopClient::connect_share(shape, ThreadShare::ALL, cpu, endpoints)
    }

    /// Like [`ClosedLoopClient::connect`], for one of several threads.
    pub fn connect_share(
        shape: Concurrency,
        share: ThreadShare,
        cpu: Option<usize>,
        endpoints: &[ProduceEndpoint],
    ) -> io::Result<ClosedLoopClient> {
        let epoll = EdgePoller::new(shape.connections.max(endpoints.len()))?;
        let conn = |lane: ProduceConnection| {
            let acks = AckReader::of(lane.frames.protocol);
            Conn { lane, acked: 0, sent_at: VecDeque::with_capacity(shape.window), acks }
        };
        let lanes = ProduceConnection::open_all(endpoints, shape.connections, share, &epoll)?;
        let partitions: usize = endpoints.iter().map(|endpoint| endpoint.frames.partitions).sum();
        let first_uses = lanes.len().max(partitions.div_ceil(share.threads));
        let first_uses = ByteBudget::of((first_uses * lanes[0].frames.bytes_each) as u64);
        let conns = lanes.into_iter().map(conn).collect();
        let (latencies, last_ack) = (LatencySeries::over(Duration::ZERO), Instant::now());
        let mut client =
            ClosedLoopClient { shape, cpu, conns, epoll, latencies, acked: 0, bytes: 0, last_ack };
        on_core(cpu, || client.pump(SILENCE_MAX, &first_uses, 1))?;
        Ok(client)
    }

    /// Sends at peak throughput until the time or the bytes are used up.
    pub fn run_trial(
        &mut self,
        device: &TestDevice,
        time: Duration,
        bytes_max: u64,
    ) -> io::Result<LoadResult> {
        self.run_within(device, time, &ByteBudget::of(bytes_max))
    }

    /// Sends at peak throughput until the time or the byte budget, which all threads share, is used
    /// up.
    pub fn run_within(
        &mut self,
        device: &TestDevice,
        time: Duration,
        bytes: &ByteBudget,
    ) -> io::Result<LoadResult> {
        on_core(self.cpu, || self.load(device, time, bytes))
    }

    /// The endpoint of each connection, and its acks since it was opened.
    pub fn acks_by_endpoint(&self) -> impl Iterator<Item = (usize, u64)> {
        self.conns.iter().map(|conn| (conn.lane.endpoint, conn.acked))
    }

    fn load(
        &mut self,
        device: &TestDevice,
        time: Duration,
        bytes: &ByteBudget,
    ) -> io::Result<LoadResult> {
        self.latencies = LatencySeries::over(time);
        (self.acked, self.bytes) = (0, 0);
        let begin = MachineSnapshot::take(device);
        let cpu = sys::thread_cpu();
        let records_each = self.conns[0].lane.frames.records_each;
        self.pump(time, bytes, self.shape.window)?;
        let client_cpu = (sys::thread_cpu() - cpu).as_secs_f64();
        Ok(LoadResult {
            begin,
            end: MachineSnapshot::take(device),
            requests: self.acked,
            bytes: self.bytes,
            records: self.acked * records_each,
            latencies: std::mem::replace(&mut self.latencies, LatencySeries::over(Duration::ZERO)),
            client_cpu,
        })
    }

    /// Keeps `window` requests in flight on each connection until a limit is reached, then waits
    /// for the missing acks.
    fn pump(&mut self, seconds: Duration, allowance: &ByteBudget, window: usize) -> io::Result<()> {
        let phase = Phase { start: Instant::now(), seconds, allowance, window };
        self.last_ack = phase.start;
        let mut ready: Vec<usize> = (0..self.conns.len()).collect();
        loop {
            for &token in &ready {
                self.take_acks(token)?;
                self.send(token, &phase)?;
            }
            // The phase ends when every released frame is acked.
            let rests = |conn: &Conn| conn.sent_at.is_empty();
            if !phase.may_send(Instant::now()) && self.conns.iter().all(rests) {
                return Ok(());
            }
            if self.last_ack.elapsed() > SILENCE_MAX {
                return Err(io::Error::other(format!("no ack for {SILENCE_MAX:?}")));
            }
            self.epoll.wait(POLL_INTERVAL, &mut ready)?;
        }
    }

    /// Sends on one connection until its window or its socket is full, or the phase is over.
    fn send(&mut self, token: usize, phase: &Phase<'_>) -> io::Result<()> {
        let conn = &mut self.conns[token];
        let together = (COALESCE_BYTES / conn.lane.frames.frame_len).max(1);
        while conn.lane.push()? {
            let space = phase.window.saturating_sub(conn.sent_at.len());
            if space == 0 {
                return Ok(());
            }
            let now = Instant::now();
            let count = phase.grant(space.min(together), conn.lane.frames.bytes_each, now);
            if count == 0 {
                return Ok(());
            }
            conn.lane.begin(count as u64);
            conn.sent_at.extend(std::iter::repeat_n(now, count));
        }
        Ok(())
    }

    /// Drains the socket, as edge-triggered epoll requires.
    fn take_acks(&mut self, token: usize) -> io::Result<()> {
        let Conn { lane, acked, sent_at, acks } = &mut self.conns[token];
        let (first, frames) = (lane.first, &lane.frames);
        let before = *acked;
        loop {
            let emptied = acks.read(&mut lane.stream, |now, correlation| {
                let want = (first + *acked) % frames.count();
                let Some(sent) = sent_at.pop_front().filter(|_| u64::from(correlation) == want)
                else {
                    return Err(io::Error::other(format!("ack {correlation} in place of {want}")));
                };
                *acked += 1;
                self.bytes += frames.payload(want);
                self.last_ack = now;
                self.latencies.record(now, now.duration_since(sent));
                Ok(())
            })?;
            if emptied {
                self.acked += *acked - before;
                return Ok(());
            }
        }
    }
}
