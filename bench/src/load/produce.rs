//! The closed-loop producer: many connections in one pinned thread, each with a fixed number of
//! requests in flight. Latency runs from send to ack, so it suffers from coordinated omission; use
//! `open_loop` to measure latencies.
//!
//! The client must cost less than the server. It therefore sends several small frames per system
//! call, and reads all available acks at once.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::net::TcpStream;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use super::lane::{Door, Lane};
use super::threads::Share;
use super::wire::Dialect;
use super::{Shape, on_core};
use crate::figures::series::Series;
use crate::machine::device::Device;
use crate::machine::meter::Snapshot;
use crate::sys::{self, Epoll};

/// The longest wait for a socket, after which a loop checks its deadline.
pub const LOOK_AGAIN: Duration = Duration::from_millis(100);

/// A server that sends no ack for this long counts as hung.
const SILENCE_MAX: Duration = Duration::from_secs(10);
/// Initial size of the ack buffer. It grows for a Kafka ack that names many partitions.
const INBOX_BYTES: usize = 4096;
/// Frames that are sent together share one send time. This limit on their bytes keeps it accurate.
const TOGETHER_BYTES: usize = 64 << 10;

/// The result of one trial of a client.
pub struct Load {
    pub begin: Snapshot,
    pub end: Snapshot,
    pub requests: u64,
    pub bytes: u64,
    pub records: u64,
    pub latencies: Series,
    pub client_cpu: f64,
}

struct Conn {
    lane: Lane,
    acked: u64,
    /// Send times of unacked requests, oldest first. Acks come in the same order.
    sent_at: VecDeque<Instant>,
    acks: Acks,
}

/// Connections that stay open from one trial to the next.
pub struct Client {
    shape: Shape,
    cpu: Option<usize>,
    conns: Vec<Conn>,
    epoll: Epoll,
    latencies: Series,
    acked: u64,
    bytes: u64,
    last_ack: Instant,
}

/// The bytes that all threads of a trial may still send. The last request may exceed them.
pub struct Allowance(AtomicI64);

impl Allowance {
    pub fn of(bytes: u64) -> Allowance {
        Allowance(AtomicI64::new(i64::try_from(bytes).unwrap_or(i64::MAX).max(1)))
    }
}

/// A period of sending, which ends when its time or its byte budget is used up.
struct Phase<'a> {
    start: Instant,
    seconds: Duration,
    allowance: &'a Allowance,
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

impl Client {
    /// Opens the connections, and sends one request per connection or partition, whichever are
    /// more, so that the server's lazy setup is not measured.
    pub fn connect(shape: Shape, cpu: Option<usize>, doors: &[Door]) -> io::Result<Client> {
        Client::connect_share(shape, Share::ALL, cpu, doors)
    }

    /// Like [`Client::connect`], for one of several threads.
    pub fn connect_share(
        shape: Shape,
        share: Share,
        cpu: Option<usize>,
        doors: &[Door],
    ) -> io::Result<Client> {
        let epoll = Epoll::new(shape.connections.max(doors.len()))?;
        let conn = |lane: Lane| {
            let acks = Acks::of(lane.frames.dialect);
            Conn { lane, acked: 0, sent_at: VecDeque::with_capacity(shape.window), acks }
        };
        let lanes = Lane::open_all(doors, shape.connections, share, &epoll)?;
        let partitions: usize = doors.iter().map(|door| door.frames.partitions).sum();
        let first_uses = lanes.len().max(partitions.div_ceil(share.threads));
        let first_uses = Allowance::of((first_uses * lanes[0].frames.bytes_each) as u64);
        let conns = lanes.into_iter().map(conn).collect();
        let (latencies, last_ack) = (Series::over(Duration::ZERO), Instant::now());
        let mut client =
            Client { shape, cpu, conns, epoll, latencies, acked: 0, bytes: 0, last_ack };
        on_core(cpu, || client.pump(SILENCE_MAX, &first_uses, 1))?;
        Ok(client)
    }

    /// Sends at peak throughput until the time or the bytes are used up.
    pub fn turn(&mut self, device: &Device, time: Duration, bytes_max: u64) -> io::Result<Load> {
        self.trial(device, time, &Allowance::of(bytes_max))
    }

    /// Sends at peak throughput until the time or the byte budget, which all threads share, is used
    /// up.
    pub fn trial(
        &mut self,
        device: &Device,
        time: Duration,
        bytes: &Allowance,
    ) -> io::Result<Load> {
        on_core(self.cpu, || self.load(device, time, bytes))
    }

    /// The endpoint of each connection, and its acks since it was opened.
    pub fn acks_by_door(&self) -> impl Iterator<Item = (usize, u64)> {
        self.conns.iter().map(|conn| (conn.lane.door, conn.acked))
    }

    fn load(&mut self, device: &Device, time: Duration, bytes: &Allowance) -> io::Result<Load> {
        self.latencies = Series::over(time);
        (self.acked, self.bytes) = (0, 0);
        let begin = Snapshot::take(device);
        let cpu = sys::thread_cpu();
        let records_each = self.conns[0].lane.frames.records_each;
        self.pump(time, bytes, self.shape.window)?;
        let client_cpu = (sys::thread_cpu() - cpu).as_secs_f64();
        Ok(Load {
            begin,
            end: Snapshot::take(device),
            requests: self.acked,
            bytes: self.bytes,
            records: self.acked * records_each,
            latencies: std::mem::replace(&mut self.latencies, Series::over(Duration::ZERO)),
            client_cpu,
        })
    }

    /// Keeps `window` requests in flight on each connection until a limit is reached, then waits
    /// for the missing acks.
    fn pump(&mut self, seconds: Duration, allowance: &Allowance, window: usize) -> io::Result<()> {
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
            self.epoll.wait(LOOK_AGAIN, &mut ready)?;
        }
    }

    /// Sends on one connection until its window or its socket is full, or the phase is over.
    fn send(&mut self, token: usize, phase: &Phase<'_>) -> io::Result<()> {
        let conn = &mut self.conns[token];
        let together = (TOGETHER_BYTES / conn.lane.frames.frame_len).max(1);
        while conn.lane.push()? {
            let room = phase.window.saturating_sub(conn.sent_at.len());
            if room == 0 {
                return Ok(());
            }
            let now = Instant::now();
            let count = phase.grant(room.min(together), conn.lane.frames.bytes_each, now);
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

/// Reads produce responses from a socket, and buffers a partial one.
pub struct Acks {
    dialect: Dialect,
    inbox: Vec<u8>,
    filled: usize,
}

impl Acks {
    pub fn of(dialect: Dialect) -> Acks {
        Acks { dialect, inbox: vec![0; INBOX_BYTES], filled: 0 }
    }

    /// Reads once, and calls `heard` with the time and the correlation id of each complete ack.
    /// Returns true if the socket is drained.
    pub fn read(
        &mut self,
        stream: &mut TcpStream,
        mut heard: impl FnMut(Instant, u32) -> io::Result<()>,
    ) -> io::Result<bool> {
        if self.filled == self.inbox.len() {
            // `response_len` bounds the length of an ack, and with it this growth.
            self.inbox.resize(2 * self.filled, 0);
        }
        let room = self.inbox.len() - self.filled;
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
        while let Some(len) = self.dialect.response_len(&self.inbox[pos..self.filled])? {
            if pos + len > self.filled {
                break;
            }
            heard(now, self.dialect.acked(&self.inbox[pos..pos + len])?)?;
            pos += len;
        }
        self.inbox.copy_within(pos..self.filled, 0);
        self.filled -= pos;
        // A short read from a stream socket means that it is drained.
        Ok(n < room)
    }
}
