//! Measures end-to-end latency: records are produced at a fixed rate, and a tailing consumer
//! fetches them. Latency runs from the time a record was due until the consumer has it. A
//! background load may read old records or produce at full speed, or the consumer may start with a
//! lag.
//!
//! One thread does all of this, because three threads on the client's one core would measure the
//! kernel's scheduler. It polls the live sockets between small steps of the background load, and
//! sleeps like the open-loop producer when idle.

use std::io::{self, Write};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use super::address::ServerAddr;
use super::connection::AckReader;
use super::fetch::{FetchConnection, FetchCursor};
use super::frames::{ProduceEndpoint, ProduceFrames};
use super::open_loop::sleep_until;
use super::result::{LoadResult, LoadTally, Stopwatch};
use super::stream::ServerStream;
use super::threads::on_core;
use crate::machine::device::TestDevice;
use crate::metrics::histogram::Latencies;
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
    pub to: ServerAddr,
    pub live: FetchCursor,
    /// The offset of the first live record.
    pub first: i64,
    pub frames: &'a ProduceFrames,
    pub per_second: f64,
    pub seconds: Duration,
    /// The limit for a trial whose consumer has not caught up after `seconds`.
    pub seconds_max: Duration,
    pub beside: BackgroundPlan<'a>,
    /// The background load's limit in bytes per second, if it has one.
    pub pace: Option<u64>,
    pub cpu: Option<usize>,
}

pub enum BackgroundPlan<'a> {
    Nothing,
    /// A consumer reads from this position. The trial ends once it has read this many bytes.
    Consumer(ServerAddr, FetchCursor, u64),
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
    let mut background = Background::connect(plan.beside, RateLimit::of(plan.pace))?;
    let (mut tally, watch) = (LoadTally::over(plan.seconds), Stopwatch::start(device));
    let mut producer = Producer::connect(plan.to, plan.frames, plan.per_second)?;
    consumer.reader.send_request()?;
    let (mut epoll, mut ready) = (EdgePoller::new(3)?, Vec::new());
    let sockets =
        [Some(&producer.socket.stream), Some(&consumer.reader.stream), background.stream()];
    for (token, socket) in sockets.into_iter().flatten().enumerate() {
        epoll.add(socket.as_fd(), token)?;
    }
    let start = watch.begin.at;
    let has_time =
        |is_behind| start.elapsed() < if is_behind { plan.seconds_max } else { plan.seconds };
    while !sys::stopped() && !background.is_done() && has_time(consumer.is_behind) {
        producer.step()?;
        let has_moved = consumer.step(&producer, &mut tally)?;
        if !background.step()? && !has_moved {
            sleep_until(producer.next_due(), &mut epoll, &mut ready)?;
        }
    }
    let mut load = watch.stop(tally);
    consumer.drain(&mut producer, &mut epoll, &mut load.tally)?;
    Ok(TailResult {
        load,
        lag: producer.lag,
        beside_bytes: background.bytes(),
        caught_up: consumer.caught_up,
    })
}

/// The live consumer. It always has a fetch in flight, so it gets each record as soon as the server
/// can send it.
struct Consumer {
    reader: FetchConnection,
    first: i64,
    began: Instant,
    is_behind: bool,
    caught_up: Option<Duration>,
}

impl Consumer {
    fn connect(plan: &TailPlan<'_>) -> io::Result<Self> {
        let mut reader = FetchConnection::connect(plan.to, plan.live.clone())?;
        reader.stream.set_nonblocking()?;
        Ok(Self {
            is_behind: reader.cursor.next() < plan.first,
            reader,
            first: plan.first,
            began: Instant::now(),
            caught_up: None,
        })
    }

    /// Reads once, and sends the next fetch after a complete response. Returns true if bytes
    /// arrived.
    fn step(&mut self, producer: &Producer<'_>, tally: &mut LoadTally) -> io::Result<bool> {
        let from = self.reader.cursor.next();
        let (has_moved, whole) = unless_empty(self.reader.read(usize::MAX))?;
        let Some(payload) = whole else { return Ok(has_moved) };
        let (now, to) = (Instant::now(), self.reader.cursor.next());
        tally.add_request((to - from) as u64, payload as u64);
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
                tally.latencies.record(now, now.saturating_duration_since(producer.due(record)));
            }
        }
        self.reader.send_request()?;
        Ok(has_moved)
    }

    /// Waits for the records that were sent but not yet fetched.
    fn drain(
        &mut self,
        producer: &mut Producer<'_>,
        epoll: &mut EdgePoller,
        tally: &mut LoadTally,
    ) -> io::Result<()> {
        let mut ready = Vec::new();
        let sent = producer.released * producer.socket.frames.records_each;
        let (end, until) = (self.first + sent as i64, Instant::now() + DRAIN_MAX);
        while self.reader.cursor.next() < end && Instant::now() < until && !sys::stopped() {
            producer.send()?;
            if !self.step(producer, tally)? {
                sleep_until(until, epoll, &mut ready)?;
            }
        }
        let (now, first) = (Instant::now(), self.reader.cursor.next().max(self.first));
        let missing = (first..end).map(|offset| (offset - self.first) as u64);
        for record in missing.filter(|record| *record >= WARM_UP_RECORDS && !self.is_behind) {
            tally.latencies.record(now, now.saturating_duration_since(producer.due(record)));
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

/// A non-blocking socket that sends the cyclic stream of frames, with one write per step.
struct FrameSocket<'a> {
    stream: ServerStream,
    frames: &'a ProduceFrames,
    acks: AckReader,
    /// The position of the next byte to send.
    pos: u64,
    acked: u64,
}

impl<'a> FrameSocket<'a> {
    fn connect(to: ServerAddr, frames: &'a ProduceFrames, first: u64) -> io::Result<Self> {
        let mut stream = ServerStream::connect(to, frames.protocol)?;
        let acks = AckReader::of(frames.protocol);
        stream.set_nonblocking()?;
        Ok(Self { stream, frames, acks, pos: frames.start(first), acked: 0 })
    }

    /// Writes once, at most `len` bytes. Returns false if the socket is full.
    fn write(&mut self, len: u64) -> io::Result<bool> {
        match self.stream.write(self.frames.slice(self.pos, len)) {
            Ok(n) => self.pos += n as u64,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    fn read_acks(&mut self) -> io::Result<bool> {
        self.acks.read(&mut self.stream, |_, _| {
            self.acked += 1;
            Ok(())
        })
    }
}

/// The live producer. It sends records when they are due, however late the acks are.
struct Producer<'a> {
    socket: FrameSocket<'a>,
    start: Instant,
    /// Nanoseconds between two records.
    every: f64,
    /// Number of frames that were due so far.
    released: u64,
    lag: Latencies,
}

impl<'a> Producer<'a> {
    fn connect(to: ServerAddr, frames: &'a ProduceFrames, per_second: f64) -> io::Result<Self> {
        let (socket, lag) = (FrameSocket::connect(to, frames, 0)?, Latencies::default());
        Ok(Self { socket, start: Instant::now(), every: 1e9 / per_second, released: 0, lag })
    }

    fn due(&self, number: u64) -> Instant {
        self.start + Duration::from_nanos((self.every * number as f64) as u64)
    }

    /// The moment when the last record of the next frame is due, so that the frame can be sent.
    fn next_due(&self) -> Instant {
        self.due((self.released + 1) * self.socket.frames.records_each - 1)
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
        match self.socket.frames.start(self.released) - self.socket.pos {
            0 => self.socket.read_acks().map(drop),
            left => self.socket.write(left).map(drop),
        }
    }
}

/// The background load's rate limit: a start time and bytes per second. Without a limit it may
/// saturate the machine, and the trial would show only that.
#[derive(Copy, Clone)]
struct RateLimit(Instant, Option<u64>);

impl RateLimit {
    fn of(per_second: Option<u64>) -> Self {
        Self(Instant::now(), per_second)
    }

    fn allows(self, bytes: u64) -> bool {
        let Self(since, per_second) = self;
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
    fn connect(what: BackgroundPlan<'a>, pace: RateLimit) -> io::Result<Self> {
        Ok(match what {
            BackgroundPlan::Nothing => Background::Nothing,
            BackgroundPlan::Consumer(to, cursor, bytes_max) => {
                let mut reader = Box::new(FetchConnection::connect(to, cursor)?);
                reader.stream.set_nonblocking()?;
                Background::Consumer { reader, bytes: 0, bytes_max, pace, is_waiting: false }
            }
            BackgroundPlan::Producer { endpoint, window, first } => {
                let socket = FrameSocket::connect(endpoint.addr, &endpoint.frames, first)?;
                Background::Producer(Flood { socket, window, first, pace })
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
            Background::Producer(flood) => {
                flood.socket.acked * flood.socket.frames.bytes_each as u64
            }
        }
    }

    fn stream(&self) -> Option<&ServerStream> {
        match self {
            Background::Nothing => None,
            Background::Consumer { reader, .. } => Some(&reader.stream),
            Background::Producer(flood) => Some(&flood.socket.stream),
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
    socket: FrameSocket<'a>,
    window: u64,
    first: u64,
    pace: RateLimit,
}

impl Flood<'_> {
    fn step(&mut self) -> io::Result<bool> {
        self.socket.read_acks()?;
        let FrameSocket { frames, pos, acked, .. } = self.socket;
        let left = frames.start(self.first + acked + self.window) - pos;
        let may_send = left > 0 && self.pace.allows(pos - frames.start(self.first));
        Ok(may_send && self.socket.write(left.min(STEP_BYTES as u64))?)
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
            Producer::connect(listener.local_addr().unwrap().into(), &frames, 1000.0).unwrap();
        let (mut server, _) = listener.accept().unwrap();
        assert_eq!(producer.due(500), producer.start + Duration::from_millis(500));
        // Ten records are overdue. All are sent, and the first one is the latest.
        producer.start -= Duration::from_micros(9500);
        let began = Instant::now();
        producer.step().unwrap();
        assert!(producer.released >= 10 && producer.socket.pos > 0);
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
        let endpoint = ProduceEndpoint { addr: listener.local_addr().unwrap().into(), frames };
        let what = BackgroundPlan::Producer { endpoint: &endpoint, window: 2, first: 7 };
        let mut background = Background::connect(what, RateLimit::of(pace)).unwrap();
        let (mut server, _) = listener.accept().unwrap();
        server.set_read_timeout(Some(Duration::from_millis(100))).unwrap();
        let mut frame = vec![0; endpoint.frames.frame_len];
        let mut take = |background: &mut Background<'_>, answers: bool| {
            for _ in 0..3 {
                background.step().unwrap();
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
        let before = take(&mut background, true);
        let after = take(&mut background, false);
        assert_eq!(background.bytes(), 2 * endpoint.frames.bytes_each as u64);
        (before, after)
    }

    #[test]
    fn another_producer_goes_on_where_it_ended_and_keeps_its_window_and_pace() {
        assert_eq!(frames_of_another(None), (vec![7, 8], vec![9, 10]));
        assert_eq!(frames_of_another(Some(1)), (vec![7, 8], vec![]));
    }
}
