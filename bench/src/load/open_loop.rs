//! The open-loop producer: records are due at a given rate, whatever the server does.
//!
//! Latency runs from the time a record was due until its ack, so a server stall shows in every
//! record that was due meanwhile. This avoids coordinated omission.
//!
//! One thread serves all connections. It sleeps until shortly before the next record is due, then
//! spins. Sleeping longer would add wake-up latency to every record. Never sleeping is no better:
//! many hypervisors deschedule a core that is always busy, for milliseconds at a time.

use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};

use super::connection::{AckReader, ProduceConnection};
use super::frames::ProduceEndpoint;
use super::on_core;
use super::result::LoadResult;
use super::threads::ThreadShare;
use crate::dice::Dice;
use crate::machine::device::TestDevice;
use crate::machine::meter::MachineSnapshot;
use crate::metrics::histogram::Latencies;
use crate::metrics::series::LatencySeries;
use crate::sys::{self, EdgePoller};

/// Time to wait for acks at the end. A record still unacked then counts with its wait so far.
const DRAIN_MAX: Duration = Duration::from_secs(2);
/// Minimum warm-up of a new connection, which excludes the server's lazy setup from the latencies.
pub const WARM_UP_MIN: Duration = Duration::from_millis(200);

/// The longest sleep. The end of a trial and a stop signal are noticed only between sleeps.
const SLEEP_MAX: Duration = Duration::from_millis(10);
/// The expected wake-up latency, by which each sleep is shortened.
const WAKE_UP_LATENCY: Duration = Duration::from_micros(60);

/// Sleeps until a socket is ready, or until shortly before something is due.
pub fn sleep_until(due: Instant, epoll: &mut EdgePoller, ready: &mut Vec<usize>) -> io::Result<()> {
    let rest = due.saturating_duration_since(Instant::now() + WAKE_UP_LATENCY);
    epoll.wait(rest.min(SLEEP_MAX), ready)
}

/// The arrival process of the records.
#[derive(Copy, Clone, Debug, PartialEq)]
pub enum Arrivals {
    /// Evenly spaced.
    Constant,
    /// A Poisson process with this seed.
    Poisson(u64),
}

#[derive(Clone, Debug)]
pub struct OpenLoopPlan {
    pub connections: usize,
    /// The sum over all connections of all threads.
    pub records_per_second: f64,
    pub arrivals: Arrivals,
    pub cpu: Option<usize>,
    pub share: ThreadShare,
}

pub struct OpenLoopResult {
    pub load: LoadResult,
    /// Time from when a frame's last record was due until the frame was given to the socket.
    pub lag: Latencies,
    /// Records that were due but unacked when the time was up.
    pub behind: u64,
    pub warm_up: Latencies,
}

impl OpenLoopResult {
    pub fn merged(mut self, other: OpenLoopResult) -> OpenLoopResult {
        self.lag.merge(&other.lag);
        self.warm_up.merge(&other.warm_up);
        OpenLoopResult {
            load: self.load.merged(other.load),
            behind: self.behind + other.behind,
            ..self
        }
    }
}

/// When the first and the last record of a frame are due. The others lie evenly in between.
type Due = (Instant, Instant);

struct Schedule {
    start: Instant,
    /// Mean time between records.
    gap_ns: f64,
    rng: Option<Dice>,
    records_each: u64,
    /// When the first and the last record of the next frame are due, in nanoseconds since `start`.
    next: (f64, f64),
    /// Frames go to the load's connections round-robin. Every thread draws the same times, and
    /// skips the frames of the other threads.
    share: ThreadShare,
    connections: usize,
    drawn: usize,
}

impl Schedule {
    fn new(start: Instant, plan: &OpenLoopPlan, records_each: u64) -> Schedule {
        let rng = match plan.arrivals {
            Arrivals::Constant => None,
            Arrivals::Poisson(seed) => Some(Dice::new(seed)),
        };
        let gap_ns = 1e9 / plan.records_per_second;
        let (share, connections, next) = (plan.share, plan.connections, (0.0, 0.0));
        let mut schedule =
            Schedule { start, gap_ns, rng, records_each, next, share, connections, drawn: 0 };
        schedule.draw();
        schedule
    }

    fn gap(&mut self) -> f64 {
        const STEPS: i64 = 1 << 53;
        match &mut self.rng {
            None => self.gap_ns,
            Some(rng) => -((rng.below(STEPS) + 1) as f64 / STEPS as f64).ln() * self.gap_ns,
        }
    }

    /// Draws the times of this thread's next frame.
    fn draw(&mut self) {
        loop {
            let first = self.next.1 + self.gap();
            let last = (1..self.records_each).fold(first, |at, _| at + self.gap());
            let connection = self.drawn % self.connections;
            (self.next, self.drawn) = ((first, last), self.drawn + 1);
            if connection % self.share.threads == self.share.thread {
                return;
            }
        }
    }

    fn at(&self, ns: f64) -> Instant {
        self.start + Duration::from_nanos(ns as u64)
    }

    /// The moment when the last record of the next frame is due, so that the frame can be sent.
    fn next_due(&self) -> Instant {
        self.at(self.next.1)
    }

    /// Takes the next frame from the schedule, if its last record is due.
    fn due(&mut self, now: Instant) -> Option<Due> {
        let due = (self.at(self.next.0), self.next_due());
        (due.1 <= now).then(|| {
            self.draw();
            due
        })
    }
}

struct Conn {
    lane: ProduceConnection,
    heard: u64,
    /// Unacked frames, oldest first.
    waiting: VecDeque<Due>,
    acks: AckReader,
}

/// Connections that stay open from one trial to the next.
pub struct OpenLoopClient {
    plan: OpenLoopPlan,
    conns: Vec<Conn>,
    epoll: EdgePoller,
    latencies: LatencySeries,
    /// Latencies of the warm-up before the next trial.
    warm_up: Latencies,
    lag: Latencies,
    records_each: u64,
    acked: u64,
    bytes: u64,
}

impl OpenLoopClient {
    pub fn connect(
        mut plan: OpenLoopPlan,
        endpoints: &[ProduceEndpoint],
    ) -> io::Result<OpenLoopClient> {
        plan.connections = plan.connections.max(endpoints.len());
        let epoll = EdgePoller::new(plan.connections)?;
        let conn = |lane: ProduceConnection| {
            let acks = AckReader::of(lane.frames.protocol);
            Conn { lane, heard: 0, waiting: VecDeque::new(), acks }
        };
        let lanes = ProduceConnection::open_all(endpoints, plan.connections, plan.share, &epoll)?;
        let records_each = lanes.first().map_or(1, |lane| lane.frames.records_each);
        let conns = lanes.into_iter().map(conn).collect();
        Ok(OpenLoopClient {
            plan,
            conns,
            epoll,
            latencies: LatencySeries::over(Duration::ZERO),
            warm_up: Latencies::default(),
            lag: Latencies::default(),
            records_each,
            acked: 0,
            bytes: 0,
        })
    }

    /// Sends at the plan's rate for `time`, without counting that for the next trial.
    pub fn warm_up(&mut self, time: Duration) -> io::Result<()> {
        on_core(self.plan.cpu, || {
            self.latencies = LatencySeries::over(time);
            self.phase(time)?;
            self.warm_up = self.latencies.whole();
            Ok(())
        })
    }

    /// Sends at the plan's rate for `time`.
    pub fn run_trial(&mut self, device: &TestDevice, time: Duration) -> io::Result<OpenLoopResult> {
        on_core(self.plan.cpu, || self.pace(device, time))
    }

    /// The endpoint of each connection, and its acks since it was opened.
    pub fn acks_by_endpoint(&self) -> impl Iterator<Item = (usize, u64)> {
        self.conns.iter().map(|conn| (conn.lane.endpoint, conn.heard))
    }

    /// True if acks of an earlier trial are outstanding. They would distort the next trial.
    pub fn is_stuck(&self) -> bool {
        self.conns.iter().any(|conn| !conn.waiting.is_empty())
    }

    fn pace(&mut self, device: &TestDevice, time: Duration) -> io::Result<OpenLoopResult> {
        self.lag = Latencies::default();
        (self.acked, self.bytes) = (0, 0);
        let begin = MachineSnapshot::take(device);
        self.latencies = LatencySeries::over(time);
        let cpu = sys::thread_cpu();
        let behind = self.phase(time)?;
        let client_cpu = (sys::thread_cpu() - cpu).as_secs_f64();
        let load = LoadResult {
            begin,
            end: MachineSnapshot::take(device),
            requests: self.acked,
            bytes: self.bytes,
            records: self.acked * self.records_each,
            latencies: std::mem::replace(&mut self.latencies, LatencySeries::over(Duration::ZERO)),
            client_cpu,
        };
        let (lag, warm_up) = (std::mem::take(&mut self.lag), std::mem::take(&mut self.warm_up));
        Ok(OpenLoopResult { load, lag, behind, warm_up })
    }

    /// Sends on schedule for `time`, then waits for the acks. Returns the number of records that
    /// were unacked when the time was up.
    fn phase(&mut self, time: Duration) -> io::Result<u64> {
        let start = Instant::now();
        let mut schedule = Schedule::new(start, &self.plan, self.records_each);
        let mut behind = None;
        let (mut ready, mut number) = (Vec::with_capacity(self.conns.len()), 0);
        loop {
            let now = Instant::now();
            while let Some(due) = schedule.due(now.min(start + time)) {
                self.lag.record(now - due.1);
                let index = number % self.conns.len();
                number += 1;
                let conn = &mut self.conns[index];
                conn.waiting.push_back(due);
                conn.lane.begin(1);
                conn.lane.push()?;
            }
            sleep_until(schedule.next_due(), &mut self.epoll, &mut ready)?;
            for &token in &ready {
                self.conns[token].lane.push()?;
                self.receive(token)?;
            }
            if now < start + time && !sys::stopped() {
                continue;
            }
            let waiting = self.conns.iter().map(|conn| conn.waiting.len() as u64).sum::<u64>();
            let behind = *behind.get_or_insert(waiting * self.records_each);
            if waiting == 0 || now > start + time + DRAIN_MAX || sys::stopped() {
                self.count_unanswered(now);
                return Ok(behind);
            }
        }
    }

    /// Counts unacked records with their wait so far. Omitting them would hide the slowest ones.
    fn count_unanswered(&mut self, now: Instant) {
        let records = self.records_each;
        for (first, last) in self.conns.iter().flat_map(|conn| &conn.waiting) {
            let gap = (*last - *first) / (records - 1).max(1) as u32;
            for record in 0..records as u32 {
                self.latencies.record(now, now.saturating_duration_since(*first + gap * record));
            }
        }
    }

    /// Drains the socket, as edge-triggered epoll requires.
    fn receive(&mut self, token: usize) -> io::Result<()> {
        let Conn { lane, heard, waiting, acks } = &mut self.conns[token];
        let records = self.records_each;
        loop {
            let emptied = acks.read(&mut lane.stream, |now, _| {
                let Some((first, last)) = waiting.pop_front() else {
                    return Err(io::Error::other("an ack without a request"));
                };
                let gap = (last - first) / (records - 1).max(1) as u32;
                for record in 0..records as u32 {
                    let due = first + gap * record;
                    self.latencies.record(now, now.saturating_duration_since(due));
                }
                self.bytes += lane.frames.payload(lane.first + *heard);
                *heard += 1;
                self.acked += 1;
                Ok(())
            })?;
            if emptied {
                return Ok(());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::frames::ProduceFrames;
    use crate::load::wire::{ANY_HANDLE, bare_ack};
    use crate::load::{Concurrency, batches, closed_loop};
    use std::io::{Read, Write};
    use std::net::TcpListener;
    use std::sync::Arc;

    /// Acks each frame at once, but pauses before it acks frame `after`. Returns how long the pause
    /// really was.
    fn stalling(listener: &TcpListener, frame_len: usize, after: u64, pause: Duration) -> Duration {
        let (mut stream, _) = listener.accept().unwrap();
        let (mut frame, mut stalled) = (vec![0; frame_len], Duration::ZERO);
        for number in 0.. {
            if stream.read_exact(&mut frame).is_err() {
                return stalled;
            }
            if number == after {
                let began = Instant::now();
                std::thread::sleep(pause);
                stalled = began.elapsed();
            }
            stream.write_all(&bare_ack(&frame)).unwrap();
        }
        unreachable!("the client ends it")
    }

    /// In an open loop, every record that was due during a server stall has a predictable latency.
    /// In a closed loop the stall delays only the few requests in flight.
    #[test]
    fn a_stall_shows_in_an_open_loop_and_hides_in_a_closed_one() {
        const PER_SECOND: f64 = 10_000.0;
        let dir = tempfile::tempdir().unwrap();
        let device = TestDevice::open(dir.path()).unwrap();
        let frames = Arc::new(ProduceFrames::new(&[ANY_HANDLE], &batches::of_one_record(100)));
        let (listener, pause) = (TcpListener::bind("127.0.0.1:0").unwrap(), 200);
        let seconds = Duration::from_secs(2);
        let endpoints =
            [ProduceEndpoint { addr: listener.local_addr().unwrap(), frames: frames.clone() }];
        let server = || stalling(&listener, frames.frame_len, 10_000, Duration::from_millis(pause));
        let (stalled, paced) = std::thread::scope(|scope| {
            let server = scope.spawn(server);
            let (records_per_second, arrivals) = (PER_SECOND, Arrivals::Constant);
            let plan = OpenLoopPlan {
                connections: 1,
                records_per_second,
                arrivals,
                cpu: None,
                share: ThreadShare::ALL,
            };
            let mut client = OpenLoopClient::connect(plan, &endpoints).unwrap();
            client.warm_up(WARM_UP_MIN).unwrap();
            let paced = client.run_trial(&device, seconds).unwrap();
            assert!(!client.is_stuck());
            drop(client);
            (server.join().unwrap(), paced)
        });
        let latency = paced.load.latencies.whole().summary();
        // The slowest hundredth of all records waited at least this long.
        let expected = stalled.as_secs_f64() - 0.01 * latency.n as f64 / PER_SECOND;
        let p99 = latency.p99_us.unwrap() / 1e6;
        assert!((p99 / expected - 1.0).abs() < 0.15, "p99 {p99} s, by arithmetic {expected} s");
        assert!(latency.max_us.unwrap() / 1e6 >= 0.95 * stalled.as_secs_f64());
        let closed = std::thread::scope(|scope| {
            let server = scope.spawn(server);
            let shape = Concurrency { connections: 1, window: 4 };
            let mut client =
                closed_loop::ClosedLoopClient::connect(shape, None, &endpoints).unwrap();
            let load = client.run_trial(&device, seconds, u64::MAX).unwrap();
            drop(client);
            server.join().unwrap();
            load.latencies.whole().summary()
        });
        assert!(closed.p99_us.unwrap() / 1e6 < expected / 4.0, "{closed:?}");
    }

    #[test]
    fn arrivals_have_the_rate_asked_for_and_repeat_with_their_seed() {
        let frames = ProduceFrames::new(&[ANY_HANDLE], &batches::build(8192));
        let start = Instant::now();
        let dues = |arrivals| {
            let (records_per_second, connections) = (70_000.0, 1);
            let plan = OpenLoopPlan {
                connections,
                records_per_second,
                arrivals,
                cpu: None,
                share: ThreadShare::ALL,
            };
            let mut schedule = Schedule::new(start, &plan, frames.records_each);
            let later = start + Duration::from_secs(1);
            std::iter::from_fn(|| schedule.due(later)).collect::<Vec<Due>>()
        };
        let each = frames.records_each as usize;
        assert_eq!(dues(Arrivals::Constant).len(), 70_000 / each);
        let by_chance = dues(Arrivals::Poisson(7));
        assert!((by_chance.len() * each).abs_diff(70_000) < 2_000, "{}", by_chance.len());
        assert_eq!(by_chance, dues(Arrivals::Poisson(7)));
        assert!(by_chance.windows(2).all(|pair| pair[0].1 <= pair[1].0));
    }
}
