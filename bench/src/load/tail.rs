//! Measures end-to-end latency: records are produced at a fixed rate, and a tailing consumer
//! fetches them. Latency runs from the time a record was due until the consumer has it. A
//! background load may read old records or produce at full speed, or the consumer may start with a
//! lag.
//!
//! One thread does all of this, because three threads on the client's one core would measure the
//! kernel's scheduler. It polls the live sockets between small steps of the background load, and
//! sleeps like the open-loop producer when idle.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant};

use super::connection::AckReader;
use super::fetch::{FetchConnection, FetchCursor};
use super::frames::{ProduceEndpoint, ProduceFrames};
use super::on_core;
use super::open_loop::sleep_until;
use super::result::LoadResult;
use crate::machine::device::TestDevice;
use crate::machine::meter::MachineSnapshot;
use crate::metrics::histogram::Latencies;
use crate::metrics::series::LatencySeries;
use crate::sys::{self, EdgePoller};

/// Maximum bytes per step of the background load. A step takes a few microseconds.
const STEP_BYTES: usize = 32 << 10;
/// The first records are excluded from the latencies, as a warm-up.
const WARM_UP_RECORDS: u64 = 100;
/// Time to wait for records at the end. A missing one then counts with its wait so far, because
/// omitting it would hide the slowest ones.
const DRAIN_MAX: Duration = Duration::from_secs(2);
/// A consumer has caught up when its newest record was due less than this time ago.
const CAUGHT_UP_LAG: Duration = Duration::from_millis(10);

pub struct TailPlan<'a> {
    pub to: SocketAddr,
    /// The position where the live consumer starts.
    pub live: FetchCursor,
    /// The offset of the first live record.
    pub first: i64,
    pub frames: &'a ProduceFrames,
    /// Live records to produce per second.
    pub per_second: f64,
    pub seconds: Duration,
    /// The limit for a trial whose consumer has not caught up after `seconds`.
    pub seconds_max: Duration,
    pub beside: BackgroundPlan<'a>,
    /// The background load's limit in bytes per second, if it has one.
    pub pace: Option<u64>,
    pub cpu: Option<usize>,
}

/// The background load.
pub enum BackgroundPlan<'a> {
    Nothing,
    /// A consumer reads from this position. The trial ends once it has read this many bytes.
    Consumer(SocketAddr, FetchCursor, u64),
    /// A producer keeps `window` requests in flight, starting with frame `first`.
    Producer {
        endpoint: &'a ProduceEndpoint,
        window: u64,
        first: u64,
    },
}

pub struct TailResult {
    /// Load and latencies of the live records alone.
    pub load: LoadResult,
    /// Time from when live records were due until they were sent.
    pub lag: Latencies,
    /// Bytes that the background load fetched or got acked.
    pub beside_bytes: u64,
    /// Time that a lagging consumer needed to catch up.
    pub caught_up: Option<Duration>,
}

pub fn run(plan: TailPlan<'_>, device: &TestDevice) -> io::Result<TailResult> {
    on_core(plan.cpu, || follow(plan, device))
}

fn follow(plan: TailPlan<'_>, device: &TestDevice) -> io::Result<TailResult> {
    let mut consumer = Consumer::connect(&plan)?;
    let mut other = Background::connect(plan.beside, RateLimit::of(plan.pace))?;
    let begin = MachineSnapshot::take(device);
    consumer.latencies = LatencySeries::over(plan.seconds);
    let cpu = sys::thread_cpu();
    let mut producer = Producer::connect(plan.to, plan.frames, plan.per_second)?;
    consumer.reader.send_request()?;
    let (mut epoll, mut ready) = (EdgePoller::new(3)?, Vec::new());
    let sockets = [Some(&producer.stream), Some(&consumer.reader.stream), other.stream()];
    for (token, socket) in sockets.into_iter().flatten().enumerate() {
        epoll.add(socket.as_raw_fd(), token)?;
    }
    let has_time =
        |is_behind| begin.at.elapsed() < if is_behind { plan.seconds_max } else { plan.seconds };
    while !sys::stopped() && !other.is_done() && has_time(consumer.is_behind) {
        producer.step()?;
        let has_moved = consumer.step(&producer)?;
        if !other.step()? && !has_moved {
            sleep_until(producer.next_due(), &mut epoll, &mut ready)?;
        }
    }
    let client_cpu = (sys::thread_cpu() - cpu).as_secs_f64();
    let end = MachineSnapshot::take(device);
    consumer.drain(&mut producer, (&mut epoll, &mut ready))?;
    let Consumer { bytes, requests, records, latencies, caught_up, .. } = consumer;
    let load = LoadResult { begin, end, requests, bytes, records, latencies, client_cpu };
    Ok(TailResult { load, lag: producer.lag, beside_bytes: other.bytes(), caught_up })
}

/// The live consumer. It always has a fetch in flight, so it gets each record as soon as the server
/// can send it.
struct Consumer {
    reader: FetchConnection,
    /// The offset of the first live record.
    first: i64,
    began: Instant,
    is_behind: bool,
    caught_up: Option<Duration>,
    latencies: LatencySeries,
    requests: u64,
    bytes: u64,
    records: u64,
}

impl Consumer {
    fn connect(plan: &TailPlan<'_>) -> io::Result<Consumer> {
        let reader = FetchConnection::connect(plan.to, plan.live.clone())?;
        reader.stream.set_nonblocking(true)?;
        Ok(Consumer {
            is_behind: reader.cursor.next() < plan.first,
            reader,
            first: plan.first,
            began: Instant::now(),
            caught_up: None,
            latencies: LatencySeries::over(plan.seconds),
            requests: 0,
            bytes: 0,
            records: 0,
        })
    }

    /// Reads once, and sends the next fetch after a complete response. Returns true if bytes
    /// arrived.
    fn step(&mut self, producer: &Producer<'_>) -> io::Result<bool> {
        let from = self.reader.cursor.next();
        let (has_moved, whole) = unless_empty(self.reader.read(usize::MAX))?;
        let Some(payload) = whole else { return Ok(has_moved) };
        let (now, to) = (Instant::now(), self.reader.cursor.next());
        self.requests += 1;
        self.bytes += payload as u64;
        self.records += (to - from) as u64;
        let live = |offset: i64| u64::try_from(offset - self.first).ok();
        if let Some(newest) = live(to - 1).filter(|_| self.is_behind)
            && now.saturating_duration_since(producer.due(newest)) < CAUGHT_UP_LAG
        {
            self.is_behind = false;
            self.caught_up = Some(now - self.began);
        }
        // Records have no latency while the consumer catches up; only `caught_up` counts.
        for record in (from..to).filter_map(live).filter(|_| !self.is_behind) {
            if record >= WARM_UP_RECORDS {
                self.latencies.record(now, now.saturating_duration_since(producer.due(record)));
            }
        }
        self.reader.send_request()?;
        Ok(has_moved)
    }

    /// Waits for the records that were sent but not yet fetched.
    fn drain(
        &mut self,
        producer: &mut Producer<'_>,
        (epoll, ready): (&mut EdgePoller, &mut Vec<usize>),
    ) -> io::Result<()> {
        let sent = producer.released * producer.frames.records_each;
        let (end, until) = (self.first + sent as i64, Instant::now() + DRAIN_MAX);
        while self.reader.cursor.next() < end && Instant::now() < until && !sys::stopped() {
            producer.send()?;
            if !self.step(producer)? {
                sleep_until(until, epoll, ready)?;
            }
        }
        let (now, first) = (Instant::now(), self.reader.cursor.next().max(self.first));
        let missing = (first..end).map(|offset| (offset - self.first) as u64);
        for record in missing.filter(|record| *record >= WARM_UP_RECORDS && !self.is_behind) {
            self.latencies.record(now, now.saturating_duration_since(producer.due(record)));
        }
        Ok(())
    }
}

/// Returns whether a read transferred any bytes, and its result. `WouldBlock` is not an error.
fn unless_empty<T>(read: io::Result<Option<T>>) -> io::Result<(bool, Option<T>)> {
    match read {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok((false, None)),
        other => other.map(|whole| (true, whole)),
    }
}

/// The live producer. It sends records when they are due, however late the acks are.
struct Producer<'a> {
    stream: TcpStream,
    frames: &'a ProduceFrames,
    acks: AckReader,
    start: Instant,
    /// Nanoseconds between two records.
    every: f64,
    /// Number of frames that were due so far.
    released: u64,
    sent_bytes: u64,
    lag: Latencies,
}

impl<'a> Producer<'a> {
    fn connect(
        to: SocketAddr,
        frames: &'a ProduceFrames,
        per_second: f64,
    ) -> io::Result<Producer<'a>> {
        let stream = sys::connect(to)?;
        stream.set_nonblocking(true)?;
        Ok(Producer {
            stream,
            frames,
            acks: AckReader::of(frames.protocol),
            start: Instant::now(),
            every: 1e9 / per_second,
            released: 0,
            sent_bytes: 0,
            lag: Latencies::default(),
        })
    }

    /// The moment when record `number` is due.
    fn due(&self, number: u64) -> Instant {
        self.start + Duration::from_nanos((self.every * number as f64) as u64)
    }

    /// The moment when the last record of the next frame is due, so that the frame can be sent.
    fn next_due(&self) -> Instant {
        self.due((self.released + 1) * self.frames.records_each - 1)
    }

    fn step(&mut self) -> io::Result<()> {
        let now = Instant::now();
        while self.next_due() <= now {
            self.lag.record(now - self.next_due());
            self.released += 1;
        }
        self.send()
    }

    /// Sends what is due, and reads acks.
    fn send(&mut self) -> io::Result<()> {
        let end = self.frames.start(self.released);
        if self.sent_bytes == end {
            return self.acks.read(&mut self.stream, |_, _| Ok(())).map(|_| ());
        }
        match self.stream.write(self.frames.slice(self.sent_bytes, end - self.sent_bytes)) {
            Ok(n) => self.sent_bytes += n as u64,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

/// The background load's rate limit: a start time and bytes per second. Without a limit it may
/// saturate the machine, and the trial would show only that.
#[derive(Copy, Clone)]
struct RateLimit(Instant, Option<u64>);

impl RateLimit {
    fn of(per_second: Option<u64>) -> RateLimit {
        RateLimit(Instant::now(), per_second)
    }

    fn allows(self, bytes: u64) -> bool {
        let RateLimit(since, per_second) = self;
        per_second.is_none_or(|most| bytes as f64 <= most as f64 * since.elapsed().as_secs_f64())
    }
}

enum Background<'a> {
    Nothing,
    Consumer {
        reader: Box<FetchConnection>,
        bytes: u64,
        bytes_max: u64,
        pace: RateLimit,
        is_waiting: bool,
    },
    Producer(Flood<'a>),
}

impl<'a> Background<'a> {
    fn connect(what: BackgroundPlan<'a>, pace: RateLimit) -> io::Result<Background<'a>> {
        Ok(match what {
            BackgroundPlan::Nothing => Background::Nothing,
            BackgroundPlan::Consumer(to, cursor, bytes_max) => {
                let reader = Box::new(FetchConnection::connect(to, cursor)?);
                reader.stream.set_nonblocking(true)?;
                Background::Consumer { reader, bytes: 0, bytes_max, pace, is_waiting: false }
            }
            BackgroundPlan::Producer { endpoint, window, first } => {
                let frames = &*endpoint.frames;
                let stream = sys::connect(endpoint.addr)?;
                stream.set_nonblocking(true)?;
                let acks = AckReader::of(frames.protocol);
                Background::Producer(Flood {
                    stream,
                    frames,
                    window,
                    acks,
                    first,
                    acked: 0,
                    sent_bytes: 0,
                    pace,
                })
            }
        })
    }

    fn is_done(&self) -> bool {
        matches!(self, Background::Consumer { bytes, bytes_max, .. } if bytes >= bytes_max)
    }

    fn bytes(&self) -> u64 {
        match self {
            Background::Nothing => 0,
            Background::Consumer { bytes, .. } => *bytes,
            Background::Producer(flood) => flood.acked * flood.frames.bytes_each as u64,
        }
    }

    fn stream(&self) -> Option<&TcpStream> {
        match self {
            Background::Nothing => None,
            Background::Consumer { reader, .. } => Some(&reader.stream),
            Background::Producer(flood) => Some(&flood.stream),
        }
    }

    /// Transfers some bytes, unless the rate limit forbids it. Returns true if it did.
    fn step(&mut self) -> io::Result<bool> {
        match self {
            Background::Nothing => Ok(false),
            Background::Consumer { reader, bytes, pace, is_waiting, .. } => {
                if !*is_waiting {
                    if !pace.allows(*bytes) {
                        return Ok(false);
                    }
                    reader.send_request()?;
                    *is_waiting = true;
                }
                let (has_moved, whole) = unless_empty(reader.read(STEP_BYTES))?;
                if let Some(payload) = whole {
                    *bytes += payload as u64;
                    *is_waiting = false;
                }
                Ok(has_moved)
            }
            Background::Producer(flood) => flood.step(),
        }
    }
}

/// A producer that keeps as many requests in flight as its window and rate limit allow.
struct Flood<'a> {
    stream: TcpStream,
    frames: &'a ProduceFrames,
    window: u64,
    acks: AckReader,
    first: u64,
    acked: u64,
    sent_bytes: u64,
    pace: RateLimit,
}

impl Flood<'_> {
    fn step(&mut self) -> io::Result<bool> {
        let acked = &mut self.acked;
        self.acks.read(&mut self.stream, |_, _| {
            *acked += 1;
            Ok(())
        })?;
        let at = self.frames.start(self.first) + self.sent_bytes;
        let left = self.frames.start(self.first + self.acked + self.window) - at;
        if left == 0 || !self.pace.allows(self.sent_bytes) {
            return Ok(false);
        }
        match self.stream.write(self.frames.slice(at, left.min(STEP_BYTES as u64))) {
            Ok(n) => self.sent_bytes += n as u64,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::batches;
    use crate::load::wire::{ANY_HANDLE, bare_ack, correlation};
    use ringlog::types::Handle;
    use std::io::Read;
    use std::net::TcpListener;
    use std::sync::Arc;

    #[test]
    fn records_leave_when_they_are_due_and_lateness_is_reported() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let frames = ProduceFrames::new(&[ANY_HANDLE], &batches::of_one_record(100));
        let mut producer =
            Producer::connect(listener.local_addr().unwrap(), &frames, 1000.0).unwrap();
        let (mut server, _) = listener.accept().unwrap();
        assert_eq!(producer.due(500), producer.start + Duration::from_millis(500));
        // Ten records are overdue. All are sent, and the first one is the latest.
        producer.start -= Duration::from_micros(9500);
        let began = Instant::now();
        producer.step().unwrap();
        assert!(producer.released >= 10 && producer.sent_bytes > 0);
        let lag = producer.lag.summary();
        assert_eq!(lag.n, producer.released);
        assert!(lag.max_us.unwrap() >= 9400.0 || began.elapsed() > Duration::from_millis(9));
        let mut first = vec![0; frames.frame_len];
        server.read_exact(&mut first).unwrap();
        assert_eq!(first, frames.slice(0, first.len() as u64));
    }

    /// Connects a background producer that starts with frame 7 and keeps two requests in flight.
    /// Returns the correlation ids of the frames before and after their acks.
    fn frames_of_another(pace: Option<u64>) -> (Vec<u32>, Vec<u32>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let handles: Vec<Handle> = (1..=10).map(Handle).collect();
        let frames = Arc::new(ProduceFrames::new(&handles, &batches::of_one_record(100)));
        let endpoint = ProduceEndpoint { addr: listener.local_addr().unwrap(), frames };
        let what = BackgroundPlan::Producer { endpoint: &endpoint, window: 2, first: 7 };
        let mut other = Background::connect(what, RateLimit::of(pace)).unwrap();
        let (mut server, _) = listener.accept().unwrap();
        server.set_read_timeout(Some(Duration::from_millis(100))).unwrap();
        let mut frame = vec![0; endpoint.frames.frame_len];
        let mut take = |other: &mut Background<'_>, answers: bool| {
            for _ in 0..3 {
                other.step().unwrap();
            }
            let mut taken = Vec::new();
            while server.read_exact(&mut frame).is_ok() {
                taken.push(correlation(&frame));
                if answers {
                    server.write_all(&bare_ack(&frame)).unwrap();
                }
            }
            taken
        };
        let before = take(&mut other, true);
        let after = take(&mut other, false);
        assert_eq!(other.bytes(), 2 * endpoint.frames.bytes_each as u64);
        (before, after)
    }

    #[test]
    fn another_producer_goes_on_where_it_ended_and_keeps_its_window_and_pace() {
        assert_eq!(frames_of_another(None), (vec![7, 8], vec![9, 10]));
        assert_eq!(frames_of_another(Some(1)), (vec![7, 8], vec![]));
    }
}
