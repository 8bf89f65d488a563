//! The open-loop producer: records are due at a given rate, whatever the server does.
//!
//! Latency runs from the time a record was due until its ack, so a server stall shows in every
//! record that was due meanwhile. This avoids coordinated omission.
//!
//! One thread serves all connections. It sleeps until shortly before the next record is due, then
//! spins. Sleeping longer would add wake-up latency to every record. Never sleeping is no better:
//! many hypervisors deschedule a core that is always busy, for milliseconds at a time.

use std::io;
use std::time::{Duration, Instant};

use ringlog_engine::io::sim::Prng;

use super::connection::ProduceConnection;
use super::frames::ProduceEndpoint;
use super::result::{LoadResult, LoadTally, Stopwatch};
use super::threads::{ThreadShare, on_core};
use crate::machine::device::TestDevice;
use crate::metrics::histogram::Latencies;
use crate::metrics::row::{OpenLoopMetrics, RawMetrics};
use crate::metrics::series::LatencySeries;
use crate::sys::{self, EdgePoller};

/// Time to wait for acks at the end. A record still unacked then counts with its wait so far.
const DRAIN_MAX: Duration = Duration::from_secs(2);
/// Minimum warm-up of a new connection, which excludes the server's lazy setup from the latencies.
pub const WARM_UP_MIN: Duration = Duration::from_millis(200);

/// The longest sleep. The end of a trial and a stop signal are noticed only between sleeps.
const SLEEP_MAX: Duration = Duration::from_millis(10);
/// The expected wake-up latency, by which each sleep is shortened.
pub const WAKE_UP_LATENCY: Duration = Duration::from_micros(60);

/// Sleeps until a socket is ready, or until shortly before something is due.
fn sleep_until(due: Instant, epoll: &mut EdgePoller, ready: &mut Vec<usize>) -> io::Result<()> {
    let rest = due.saturating_duration_since(Instant::now() + WAKE_UP_LATENCY);
    epoll.wait(rest.min(SLEEP_MAX), ready)
}

/// The time until the next arrival of a Poisson process.
pub fn poisson_gap(rng: &mut Prng, mean: f64) -> f64 {
    const STEPS: u64 = 1 << 53;
    -((rng.below(STEPS) + 1) as f64 / STEPS as f64).ln() * mean
}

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
    load: LoadResult,
    offered: f64,
    /// Time from when a frame's last record was due until the frame was given to the socket.
    lag: Latencies,
    /// Records that were due but unacked when the time was up.
    behind: u64,
    warm_up: Latencies,
}

impl OpenLoopResult {
    pub fn merged(mut self, other: Self) -> Self {
        self.lag.merge(&other.lag);
        self.warm_up.merge(&other.warm_up);
        Self { load: self.load.merged(other.load), behind: self.behind + other.behind, ..self }
    }

    pub fn into_metrics(self) -> RawMetrics {
        let Self { load, offered, behind, .. } = self;
        let (lag, warm_up) = (self.lag.summary(), self.warm_up.summary());
        let measured = load.into_open_loop_metrics(&lag);
        RawMetrics { open: Some(OpenLoopMetrics { offered, behind, lag, warm_up }), ..measured }
    }
}

/// When the first and the last record of a frame are due. The others lie evenly in between.
type Due = (Instant, Instant);

struct Schedule {
    start: Instant,
    gap_ns: f64,
    rng: Option<Prng>,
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
    fn new(start: Instant, plan: &OpenLoopPlan, records_each: u64) -> Self {
        let rng = match plan.arrivals {
            Arrivals::Constant => None,
            Arrivals::Poisson(seed) => Some(Prng::new(seed)),
        };
        let gap_ns = 1e9 / plan.records_per_second;
        let (share, connections, next) = (plan.share, plan.connections, (0.0, 0.0));
        let mut schedule =
            Self { start, gap_ns, rng, records_each, next, share, connections, drawn: 0 };
        schedule.draw();
        schedule
    }

    fn gap(&mut self) -> f64 {
        self.rng.as_mut().map_or(self.gap_ns, |rng| poisson_gap(rng, self.gap_ns))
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

/// Connections that stay open from one trial to the next.
pub struct OpenLoopClient {
    plan: OpenLoopPlan,
    conns: Vec<ProduceConnection<Due>>,
    epoll: EdgePoller,
    /// Latencies of the warm-up before the next trial.
    warm_up: Latencies,
}

impl OpenLoopClient {
    pub fn connect(mut plan: OpenLoopPlan, endpoints: &[ProduceEndpoint]) -> io::Result<Self> {
        plan.connections = plan.connections.max(endpoints.len());
        let epoll = EdgePoller::new(plan.connections)?;
        let conns = ProduceConnection::open_all(endpoints, plan.connections, plan.share, &epoll)?;
        Ok(Self { plan, conns, epoll, warm_up: Latencies::default() })
    }

    /// Sends at the plan's rate for `time`, without counting that for the next trial.
    pub fn warm_up(&mut self, time: Duration) -> io::Result<()> {
        on_core(self.plan.cpu, || {
            let mut tally = LoadTally::over(Duration::ZERO);
            self.send_for(time, &mut tally, &mut Latencies::default())?;
            self.warm_up = tally.latencies.whole();
            Ok(())
        })
    }

    pub fn run_trial(&mut self, device: &TestDevice, time: Duration) -> io::Result<OpenLoopResult> {
        on_core(self.plan.cpu, || {
            let (mut lag, warm_up) = (Latencies::default(), std::mem::take(&mut self.warm_up));
            let (mut tally, watch) = (LoadTally::over(time), Stopwatch::start(device));
            let behind = self.send_for(time, &mut tally, &mut lag)?;
            let offered = self.plan.records_per_second;
            Ok(OpenLoopResult { load: watch.stop(tally), offered, lag, behind, warm_up })
        })
    }

    /// The endpoint of each connection, and its acks since it was opened.
    pub fn acks_by_endpoint(&self) -> impl Iterator<Item = (usize, u64)> {
        self.conns.iter().map(|conn| (conn.endpoint, conn.acked))
    }

    /// True if acks of an earlier trial are outstanding. They would distort the next trial.
    pub fn is_stuck(&self) -> bool {
        self.conns.iter().any(|conn| !conn.unacked.is_empty())
    }

    /// Sends on schedule for `time`, then waits for the acks. Returns the number of records that
    /// were unacked when the time was up.
    fn send_for(
        &mut self,
        time: Duration,
        tally: &mut LoadTally,
        lag: &mut Latencies,
    ) -> io::Result<u64> {
        let records = self.conns.first().map_or(1, |conn| conn.frames.records_each);
        let record_frame = |latencies: &mut LatencySeries, now: Instant, (first, last): Due| {
            let gap = (last - first) / (records - 1).max(1) as u32;
            for record in 0..records as u32 {
                latencies.record(now, now.saturating_duration_since(first + gap * record));
            }
        };
        let start = Instant::now();
        let mut schedule = Schedule::new(start, &self.plan, records);
        let mut behind = None;
        let (mut ready, mut next) = (Vec::with_capacity(self.conns.len()), 0);
        loop {
            let now = Instant::now();
            while let Some(due) = schedule.due(now.min(start + time)) {
                lag.record(now - due.1);
                self.conns[next].release(1, due);
                self.conns[next].push()?;
                next = (next + 1) % self.conns.len();
            }
            sleep_until(schedule.next_due(), &mut self.epoll, &mut ready)?;
            for &token in &ready {
                self.conns[token].push()?;
                self.conns[token].read_acks(tally, record_frame)?;
            }
            if now < start + time && !sys::stopped() {
                continue;
            }
            let unacked = self.conns.iter().map(|conn| conn.unacked.len() as u64).sum::<u64>();
            let behind = *behind.get_or_insert(unacked * records);
            if unacked == 0 || now > start + time + DRAIN_MAX || sys::stopped() {
                // Omitting the unacked records would hide the slowest ones.
                for due in self.conns.iter().flat_map(|conn| &conn.unacked) {
                    record_frame(&mut tally.latencies, now, *due);
                }
                return Ok(behind);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::closed_loop::ClosedLoopClient;
    use crate::load::frames::ProduceFrames;
    use crate::load::wire::{ANY_HANDLE, bare_ack};
    use crate::load::{Concurrency, batches};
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
        // A busy machine adds delays of its own, which matter less beside a longer stall.
        let pauses = [200, 800, 2000, 2000, 2000].map(Duration::from_millis);
        let misfits: Vec<_> = pauses.into_iter().map_while(excess_latency).collect();
        assert!(misfits.len() < pauses.len(), "{misfits:#?}");
    }

    /// Describes latencies that are higher than the stall explains. Lower ones are a failure.
    fn excess_latency(pause: Duration) -> Option<String> {
        const PER_SECOND: f64 = 10_000.0;
        let dir = tempfile::tempdir().unwrap();
        let device = TestDevice::open(&[dir.path().into()]).unwrap();
        let frames = Arc::new(ProduceFrames::new(&[ANY_HANDLE], &batches::of_one_record(100)));
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let seconds = Duration::from_millis(1800) + pause;
        let endpoints = [ProduceEndpoint {
            addr: listener.local_addr().unwrap().into(),
            frames: frames.clone(),
        }];
        let server = || stalling(&listener, frames.frame_len, 10_000, pause);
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
        let latency = paced.load.tally.latencies.whole().summary();
        // The slowest hundredth of all records waited at least this long.
        let expected = stalled.as_secs_f64() - 0.01 * latency.n as f64 / PER_SECOND;
        let p99 = latency.p99_us.unwrap() / 1e6;
        assert!(p99 > 0.85 * expected, "p99 {p99} s, by arithmetic {expected} s");
        assert!(latency.max_us.unwrap() / 1e6 >= 0.95 * stalled.as_secs_f64());
        let closed = std::thread::scope(|scope| {
            let server = scope.spawn(server);
            let shape = Concurrency { connections: 1, window: 4 };
            let mut client = ClosedLoopClient::connect(shape, None, &endpoints).unwrap();
            let load = client.run_trial(&device, seconds, u64::MAX).unwrap();
            drop(client);
            server.join().unwrap();
            load.tally.latencies.whole().summary()
        });
        let fits = p99 < 1.15 * expected && closed.p99_us.unwrap() / 1e6 < expected / 4.0;
        (!fits).then(|| format!("p99 {p99} s, by arithmetic {expected} s; closed loop {closed:?}"))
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
