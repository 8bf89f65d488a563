//! The closed-loop producer: many connections in one pinned thread, each with a fixed number of
//! requests in flight. Latency runs from send to ack, so it suffers from coordinated omission; use
//! a fixed rate to measure latencies.
//!
//! The client must cost less than the server. It therefore sends several small frames per system
//! call, and reads all available acks at once.

use std::io;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use super::connection::ProduceConnection;
use super::frames::ProduceEndpoint;
use super::result::{LoadResult, LoadTally, Stopwatch};
use super::threads::{ThreadShare, on_core};
use super::{Concurrency, POLL_INTERVAL, SILENCE_MAX};
use crate::machine::device::TestDevice;
use crate::sys::{self, EdgePoller};

/// Frames that are sent together share one send time. This limit on their bytes keeps it accurate.
const COALESCE_BYTES: usize = 64 << 10;

/// Connections that stay open from one trial to the next.
pub struct ClosedLoopClient {
    window: usize,
    cpu: Option<usize>,
    conns: Vec<ProduceConnection>,
    epoll: EdgePoller,
}

/// The bytes that all threads of a trial may still send. The last request may exceed them.
pub struct ByteBudget(AtomicI64);

impl ByteBudget {
    pub fn of(bytes: u64) -> Self {
        Self(AtomicI64::new(i64::try_from(bytes).unwrap_or(i64::MAX).max(1)))
    }
}

/// A period of sending, which ends when its time or its byte budget is used up.
struct Phase<'a> {
    start: Instant,
    seconds: Duration,
    budget: &'a ByteBudget,
    window: usize,
}

impl Phase<'_> {
    fn may_send(&self, now: Instant) -> bool {
        self.budget.0.load(Ordering::Relaxed) > 0
            && now.duration_since(self.start) < self.seconds
            && !sys::stopped()
    }

    /// Grants up to `wanted` requests of `bytes_each` that may be sent now.
    fn grant(&self, wanted: usize, bytes_each: usize, now: Instant) -> usize {
        if !self.may_send(now) {
            return 0;
        }
        let left = self.budget.0.fetch_sub((wanted * bytes_each) as i64, Ordering::Relaxed);
        wanted.min((left.max(0) as usize).div_ceil(bytes_each))
    }

    /// Sends on one connection until its window or its socket is full, or the phase is over.
    fn send(&self, conn: &mut ProduceConnection) -> io::Result<()> {
        let coalesced = (COALESCE_BYTES / conn.frames.frame_len).max(1);
        while conn.push()? && conn.unacked.len() < self.window {
            let (now, free) = (Instant::now(), self.window - conn.unacked.len());
            match self.grant(free.min(coalesced), conn.frames.bytes_each, now) {
                0 => break,
                count => conn.release(count, now),
            }
        }
        Ok(())
    }
}

impl ClosedLoopClient {
    /// Opens the connections, and sends one request per connection or partition, whichever are
    /// more, so that the server's lazy setup is not measured.
    pub fn connect(
        shape: Concurrency,
        cpu: Option<usize>,
        endpoints: &[ProduceEndpoint],
    ) -> io::Result<Self> {
        Self::connect_share(shape, ThreadShare::ALL, cpu, endpoints)
    }

    /// Like [`ClosedLoopClient::connect`], for one of several threads.
    pub fn connect_share(
        shape: Concurrency,
        share: ThreadShare,
        cpu: Option<usize>,
        endpoints: &[ProduceEndpoint],
    ) -> io::Result<Self> {
        let epoll = EdgePoller::new(shape.connections.max(endpoints.len()))?;
        let conns = ProduceConnection::open_all(endpoints, shape.connections, share, &epoll)?;
        let partitions: usize = endpoints.iter().map(|endpoint| endpoint.frames.partitions).sum();
        let warm_up = conns.len().max(partitions.div_ceil(share.threads));
        let warm_up = ByteBudget::of((warm_up * conns[0].frames.bytes_each) as u64);
        let mut client = Self { window: shape.window, cpu, conns, epoll };
        on_core(cpu, || {
            client.pump(SILENCE_MAX, &warm_up, 1, &mut LoadTally::over(Duration::ZERO))
        })?;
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
        on_core(self.cpu, || {
            let (mut tally, watch) = (LoadTally::over(time), Stopwatch::start(device));
            self.pump(time, bytes, self.window, &mut tally)?;
            Ok(watch.stop(tally))
        })
    }

    /// The endpoint of each connection, and its acks since it was opened.
    pub fn acks_by_endpoint(&self) -> impl Iterator<Item = (usize, u64)> {
        self.conns.iter().map(|conn| (conn.endpoint, conn.acked))
    }

    /// Keeps `window` requests in flight on each connection until a limit is reached, then waits
    /// for the missing acks.
    fn pump(
        &mut self,
        seconds: Duration,
        budget: &ByteBudget,
        window: usize,
        tally: &mut LoadTally,
    ) -> io::Result<()> {
        let phase = Phase { start: Instant::now(), seconds, budget, window };
        let mut last_ack = phase.start;
        let mut ready: Vec<usize> = (0..self.conns.len()).collect();
        loop {
            for &token in &ready {
                self.conns[token].read_acks(tally, |latencies, now, sent| {
                    last_ack = now;
                    latencies.record(now, now - sent);
                })?;
                phase.send(&mut self.conns[token])?;
            }
            if !phase.may_send(Instant::now())
                && self.conns.iter().all(|conn| conn.unacked.is_empty())
            {
                return Ok(());
            }
            if last_ack.elapsed() > SILENCE_MAX {
                return Err(io::Error::other(format!("no ack for {SILENCE_MAX:?}")));
            }
            self.epoll.wait(POLL_INTERVAL, &mut ready)?;
        }
    }
}
