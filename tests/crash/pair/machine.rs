//! One machine of a pair, with its own disk, clock and line to the bucket. A supervisor restarts
//! its server, which begins as a standby, and a native producer appends to it whenever it serves.

use std::collections::VecDeque;
use std::rc::Rc;

use ringlog::internals::simulation::{SimulatedBucket, SimulatedStandby};
use ringlog::server::control::Phase;
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::sim::{Faults, Prng, World};
use ringlog_wire::protocol::produce::request_head;
use ringlog_wire::types::{AckLevel, Handle, Micros};
use tracing::info;

use super::{DIRS, NATIVE_TOPICS, STANDBY_AFTER_FLAG, TOPICS};
use crate::support::simulated::{Connection, Options, Server};

/// The supervisor's pause before a restart.
const RESTART_PAUSE: Micros = Micros(30_000);
/// One simulated step can have twenty blocking flushes, which must not add up to a takeover.
const SLOW_FDATASYNC_US: u64 = 10_000;
/// Blocking I/O stops all simulated threads, although a real lease thread would run. So a slow disk
/// is fast for this long afterwards, or a series of blocking flushes would be a long pause.
const CATCH_UP: Micros = Micros(50_000);
const APPENDS_IN_FLIGHT_MAX: usize = 64;

#[derive(Copy, Clone, Debug)]
pub struct Append {
    /// The index in [`TOPICS`].
    pub topic: usize,
    pub id: u64,
    pub sent_at: Micros,
}

/// The producer's connection for one topic.
struct Link {
    connection: Connection,
    handle: Handle,
    in_flight: VecDeque<Append>,
}

enum Process {
    Down { until: Micros },
    Standby(Box<SimulatedStandby>),
    Server(Box<Server>),
}

pub struct Machine {
    pub world: World,
    pub line: SimulatedBucket,
    /// Its monotonic clock begins here, and advances this much in 1,000 units of true time.
    clock: (Micros, u64),
    process: Process,
    links: Vec<Link>,
    /// The number of its processes that have ended.
    pub exits: u64,
    /// All threads stand still until this true time. Its sockets still take requests.
    pub paused_until: Micros,
    /// Until this true time, each server dies while it opens its partitions.
    pub crashes_until: Micros,
    pub has_slow_disk: bool,
    /// The last true time at which blocking I/O has held it up.
    busy_at: Micros,
}

impl Machine {
    pub fn new(bucket: &SimulatedBucket, prng: &mut Prng) -> Machine {
        let world = World::new(prng.draw());
        DIRS.into_iter().for_each(|dir| world.make_dir_durably(dir));
        Machine {
            world,
            line: bucket.over_another_line(),
            clock: (Micros(prng.below(1 << 36)), 980 + prng.below(41)),
            process: Process::Down { until: Micros(0) },
            links: Vec::new(),
            exits: 0,
            paused_until: Micros(0),
            crashes_until: Micros(0),
            has_slow_disk: false,
            busy_at: Micros(0),
        }
    }

    fn options(&self) -> Options {
        let (bucket, standby_after) = (Some(self.line.clone()), Some(STANDBY_AFTER_FLAG));
        let (dirs, clients) = (DIRS.map(Into::into).into(), Some(Rc::new(|_: &_, _: &_| ()) as _));
        Options { shards: 2, dirs, clients, bucket, standby_after, ..Options::default() }
    }

    pub fn start_server(&mut self) {
        self.process = Process::Server(Server::spawn(&self.world, &self.options()).unwrap().into());
    }

    /// Returns the server if it has opened its partitions, and is not stopping.
    pub fn serving(&mut self) -> Option<&mut Server> {
        let Process::Server(server) = &mut self.process else { return None };
        (server.control.phase() == Phase::Serving).then_some(server)
    }

    pub fn is_standby(&self) -> bool {
        matches!(self.process, Process::Standby(_))
    }

    /// Kills the process. The supervisor starts another at the true time `until`.
    pub fn kill(&mut self, until: Micros) {
        self.world.kill();
        self.world.faults(|faults| faults.forget_plans());
        self.process = Process::Down { until };
        self.links.clear();
        self.exits += 1;
    }

    /// Sends a record, if the server serves.
    pub fn append(&mut self, append: Append, bytes: usize) {
        if self.links.is_empty() || self.links.iter().any(|link| link.connection.is_lost()) {
            self.links = self.connect().unwrap_or_default();
        }
        let link = self.links.get_mut(append.topic);
        let Some(link) = link.filter(|it| it.in_flight.len() < APPENDS_IN_FLIGHT_MAX) else {
            return;
        };
        let mut builder = BatchBuilder::new();
        builder.append(Some(&append.id.to_be_bytes()), Some(&vec![0; bytes]), &[], 1);
        let batch = builder.finish(Codec::None, None).unwrap();
        let head = request_head(link.handle, AckLevel::Durable, 0, batch.len());
        link.connection.send(&[&head, batch].concat());
        link.in_flight.push_back(append);
    }

    fn connect(&mut self) -> Option<Vec<Link>> {
        let server = self.serving()?;
        let link = |topic| {
            let partition = server.partition(topic, 0)?;
            let listener = server.listeners[usize::from(partition.shard.0)].native;
            let connection = Connection::open(&server.world, listener);
            Some(Link { connection, handle: partition.handle, in_flight: VecDeque::new() })
        };
        TOPICS[..NATIVE_TOPICS].iter().copied().map(link).collect()
    }

    /// Lets the process run until the true time `now`, and returns the appends that it has acked.
    pub fn step(&mut self, now: Micros) -> Vec<Append> {
        let own_time = self.clock.0.plus(Micros(now.0 * self.clock.1 / 1000));
        // Blocking I/O takes a machine's clock ahead of the true time.
        let is_busy = self.world.now() > own_time;
        self.busy_at = if is_busy { now } else { self.busy_at };
        if self.has_slow_disk {
            let is_slow = now.since(self.busy_at) > CATCH_UP;
            let us = if is_slow { SLOW_FDATASYNC_US } else { Faults::default().fdatasync_us };
            self.world.faults(|faults| faults.fdatasync_us = us);
        }
        self.world.advance(own_time.since(self.world.now()));
        let has_ended = !is_busy && now >= self.paused_until && self.run_process(now);
        let mut acked = Vec::new();
        for link in &mut self.links {
            while let Some(response) = link.connection.next_response() {
                acked.extend(link.in_flight.pop_front().filter(|_| response.error == 0));
            }
        }
        if has_ended {
            info!("a server has ended");
            self.kill(now.plus(RESTART_PAUSE));
        }
        acked
    }

    /// Returns true if the process has ended.
    fn run_process(&mut self, now: Micros) -> bool {
        match &mut self.process {
            Process::Down { until } if now >= *until => {
                let standby =
                    SimulatedStandby::start(&self.world, &self.line, &self.options().config());
                self.process = Process::Standby(standby.into());
            }
            Process::Down { .. } => {}
            Process::Standby(standby) => match standby.step() {
                Some(Ok(())) => self.start_server(),
                // `syncfs` reports a write of the former owner that has failed.
                Some(Err(why)) => {
                    assert!(why.starts_with("moving") && why.contains("Input/output"), "{why}");
                    return true;
                }
                None => {}
            },
            Process::Server(_) if now < self.crashes_until => return true,
            Process::Server(server) => {
                server.step().unwrap();
                return server.has_ended();
            }
        }
        false
    }
}
