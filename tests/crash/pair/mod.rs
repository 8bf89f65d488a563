//! An owner and a standby, each on a simulated machine of its own, meet one kind of trouble after
//! the other. The `mix` checks what a failover keeps; this checks *when* one happens:
//!
//! - A fit owner is never replaced if it can reach the store, or if the standby cannot either. It
//!   does not even exit.
//! - An unfit one is replaced within twice `--standby-after`.
//! - A replaced owner acks no request that was sent after the takeover.
//! - No remote ack is lost, and other acks only from shortly before the trouble on. The
//!   replaced owner keeps those.
//! - No idempotent or transactional producer fails, and none of their records is stored twice.
//!
//! `RINGLOG_SEED=n` runs one seed, and `RINGLOG_SEEDS=n` runs n of them.

mod audit;
mod coordinators;
mod machine;
mod producer;
mod troubles;

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use ringlog::internals::simulation::SimulatedBucket;
use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, Faults, On, Prng};
use ringlog_wire::protocol::topics::{AddPartitionsRequest, AlterRequest, CreateRequest};
use ringlog_wire::types::Micros;
use tracing::{Level, info};

use crate::support::log_capture::capture;
use crate::support::seeds::seeds;
use crate::support::simulated::{DATA_DIR, REMOTE_INTERVAL, Server};
use machine::{Append, Machine};
use producer::Producer;
use troubles::{Outcome, TROUBLES, Trouble};

const DIRS: [&str; 2] = [DATA_DIR, "/second"];
const STANDBY_AFTER_FLAG: &str = "400ms";
const STANDBY_AFTER_MS: u64 = 400;
/// The first and the last have the defaults, so `remote.acks`. That is switched for the second.
const TOPICS: [&str; 4] = ["remote", "local", "copied", "ledger"];
const HAS_REMOTE_ACKS: [bool; 4] = [true, false, false, true];
/// The native producer writes to this many of them, and each of Kafka's producers to these.
const NATIVE_TOPICS: usize = 2;
const KAFKA_TOPICS: [&[usize]; 3] = [&[0], &[2], &[0, 3]];
const STEP: Micros = Micros(1000);
const APPEND_EVERY_MS: u64 = 25;
/// A record reaches the bucket within two intervals. A tick's steps take one more here.
const COPY_LAG_MAX: Micros = Micros(3 * REMOTE_INTERVAL.0);
/// Every record's key begins with these bytes, so that it can be found in any file.
const ID_MARK: [u8; 4] = *b"\xd1key";
/// The wall clocks jump around this time, but not so far that a transactional id expires.
const WALL_MS: i64 = 1_700_000_000_000;
const TROUBLES_PER_SEED: usize = 12;

#[derive(Debug)]
struct Ack {
    append: Append,
    received_at: Micros,
    is_remote: bool,
    offset: Option<i64>,
}

struct Pair {
    /// The true time, which no machine knows.
    now: Micros,
    prng: Prng,
    bucket: SimulatedBucket,
    machines: [Machine; 2],
    /// The machine that has taken over last, the time of that, and the leader epoch since.
    owner: usize,
    taken_over_at: Micros,
    leader_epoch: String,
    producers: [Producer; 3],
    /// The machine to which the proxy sends those, and its number of exits.
    route: (usize, u64),
    next_id: u64,
    acks: Vec<Ack>,
    /// The second topic has had `remote.acks` since this time.
    switched_on_at: Micros,
    /// A record without `remote.acks` may be lost if it was in flight in one of these times.
    losses: Vec<Range<Micros>>,
    trouble_began_at: Micros,
    has_hung_thread: bool,
    /// An operator has stopped the owner, so its supervisor leaves it alone.
    has_stopped: bool,
}

impl Pair {
    fn new(seed: u64) -> Pair {
        let (bucket, mut prng) = (SimulatedBucket::default(), Prng::new(seed));
        let mut machines = [(); 2].map(|()| Machine::new(&bucket, &mut prng));
        machines.iter().for_each(|machine| machine.world.set_wall_ms(WALL_MS));
        machines[0].step(Micros(0));
        machines[0].kill(Micros::NEVER);
        machines[0].start_server();
        let mut pair = Pair {
            now: Micros(0),
            prng,
            bucket,
            machines,
            owner: 0,
            taken_over_at: Micros(0),
            leader_epoch: "0".into(),
            producers: KAFKA_TOPICS.map(Producer::new),
            route: (0, 0),
            next_id: u64::from(u32::from_be_bytes(ID_MARK)) << 32,
            acks: Vec::new(),
            switched_on_at: Micros::NEVER,
            losses: Vec::new(),
            trouble_began_at: Micros(0),
            has_hung_thread: false,
            has_stopped: false,
        };
        pair.run_until("the first start", |it| it.machines[0].serving().is_some());
        for (name, has_remote_acks) in TOPICS.into_iter().zip(HAS_REMOTE_ACKS) {
            let mut configs = vec![("retention.ms", "-1"), ("segment.bytes", "100000")];
            configs.extend((!has_remote_acks).then_some(("remote.acks", "false")));
            let request = CreateRequest { name, partitions: 1, configs };
            pair.server().call_control(&request).unwrap().ok().unwrap();
        }
        pair
    }

    fn server(&mut self) -> &mut Server {
        self.machines[self.owner].serving().expect("the owner serves")
    }

    fn transactor(&mut self) -> &mut Producer {
        &mut self.producers[2]
    }

    fn append(&mut self, topic: usize, bytes: usize) {
        for machine in &mut self.machines {
            self.next_id += 1;
            machine.append(Append { topic, id: self.next_id, sent_at: self.now }, bytes);
        }
    }

    fn step(&mut self) {
        self.now = self.now.plus(STEP);
        let are_appends_due = (self.now.0 / 1000).is_multiple_of(APPEND_EVERY_MS);
        if are_appends_due {
            (0..NATIVE_TOPICS).for_each(|topic| self.append(topic, 10));
        }
        self.step_producers(are_appends_due);
        for at in 0..2 {
            let was_standby = self.machines[at].is_standby();
            for ack in self.machines[at].step(self.now) {
                let is_late = at != self.owner && ack.sent_at > self.taken_over_at;
                assert!(!is_late, "a replaced owner has acked {ack:?}");
                let is_remote = ack.topic == 0 || ack.sent_at > self.switched_on_at;
                self.acks.push(Ack { append: ack, received_at: self.now, is_remote, offset: None });
            }
            if self.has_stopped && at == self.owner && self.machines[at].is_standby() {
                self.machines[at].kill(Micros::NEVER);
            } else if was_standby && !self.machines[at].is_standby() {
                self.note_takeover(at);
            }
        }
    }

    fn step_producers(&mut self, are_appends_due: bool) {
        let route = (self.owner, self.machines[self.owner].exits);
        if std::mem::replace(&mut self.route, route) != route {
            self.producers.iter_mut().for_each(Producer::disconnect);
        }
        let Some(server) = self.machines[self.owner].serving() else { return };
        for producer in &mut self.producers {
            if are_appends_due {
                self.next_id += 1;
                producer.advance(server, self.next_id, self.now);
            }
            for (append, offset) in producer.exchange(server, self.now) {
                let (is_remote, offset) = (HAS_REMOTE_ACKS[append.topic], Some(offset));
                self.acks.push(Ack { append, received_at: self.now, is_remote, offset });
            }
        }
    }

    fn note_takeover(&mut self, machine: usize) {
        let root = String::from_utf8(self.bucket.object("prefix/root").unwrap().to_vec()).unwrap();
        let epoch = root.split_once("\"leader_epoch\":").unwrap().1.split(',').next().unwrap();
        if std::mem::replace(&mut self.leader_epoch, epoch.into()) != epoch {
            info!("machine {machine} has taken over at {:?}", self.now);
            (self.owner, self.taken_over_at, self.has_stopped) = (machine, self.now, false);
            self.transactor().has_met_takeover = true;
            // The bucket may not have had the switch.
            self.switched_on_at = Micros::NEVER;
        }
    }

    fn run_until(&mut self, what: &str, mut is_done: impl FnMut(&mut Pair) -> bool) {
        let deadline = self.now.plus(Micros::from_ms(30 * STANDBY_AFTER_MS));
        while !is_done(self) {
            assert!(self.now < deadline, "{what} never ends");
            self.step();
        }
    }

    fn run_for(&mut self, time: Micros) {
        let until = self.now.plus(time);
        self.run_until("a wait", |it| it.now >= until);
    }

    fn await_remote_ack(&mut self) {
        let since = self.now;
        self.run_until("the wait for a remote ack", |it| {
            let mut recent = it.acks.iter().rev().take(16);
            recent.any(|ack| ack.append.topic == 0 && ack.append.sent_at > since)
        });
    }

    /// Waits until the bucket has all records, and the other machine follows it.
    fn settle(&mut self) {
        self.run_until("the return of the standby", |it| it.machines[1 - it.owner].is_standby());
        (0..3).for_each(|_| self.await_remote_ack());
        // The next trouble meets the renewals and the polls at any point.
        let pause = Micros::from_ms(self.prng.below(STANDBY_AFTER_MS / 4));
        self.run_for(pause);
    }

    fn switch_remote_acks(&mut self, is_on: bool) {
        info!(is_on, "remote.acks is switched");
        let changes = vec![("remote.acks", Some(if is_on { "true" } else { "false" }))];
        let request = AlterRequest { name: TOPICS[1], changes };
        self.server().call_control(&request).unwrap().ok().unwrap();
        self.switched_on_at = if is_on { self.now } else { Micros::NEVER };
        let pause = Micros::from_ms(self.prng.below(2 * APPEND_EVERY_MS));
        self.run_for(pause);
    }

    fn meet(&mut self, (name, outcome, begin): Trouble) {
        info!("{name} at {:?}, while machine {} is the owner", self.now, self.owner);
        // No decision may depend on the wall clocks.
        for machine in &self.machines {
            machine.world.set_wall_ms(WALL_MS + self.prng.below(100_000) as i64);
        }
        if self.prng.below(3) == 0 {
            let is_on = self.prng.below(3) == 0;
            self.switch_remote_acks(is_on);
        }
        self.trouble_began_at = self.now;
        let (former, ms) = (self.owner, begin(self));
        let (began, exits) = (self.trouble_began_at, self.machines[former].exits);
        let repaired_at = began.plus(Micros::from_ms(ms));
        if outcome != Outcome::Stays {
            self.run_until(name, |it| it.owner != former);
            let took = self.now.since(began);
            assert!(took <= Micros::from_ms(2 * STANDBY_AFTER_MS), "{name}: it took {took:?}");
        }
        if outcome == Outcome::IsReplaced {
            self.losses.push(began.since(COPY_LAG_MAX)..self.now.plus(STEP));
        }
        self.run_for(repaired_at.since(self.now));
        if std::mem::take(&mut self.has_hung_thread) || outcome == Outcome::HandsOver {
            self.machines[former].kill(self.now);
        }
        for machine in &mut self.machines {
            machine.has_slow_disk = false;
            machine.world.faults(|faults| *faults = Faults::default());
            machine.line.set_losses(0);
            machine.line.slow_uploads(0);
            machine.line.refuse_writes(false);
            machine.line.set_full(false);
            machine.line.set_silent(false);
        }
        self.transactor().is_paused = false;
        let taken_over_at = self.taken_over_at;
        self.settle();
        assert_eq!(self.taken_over_at, taken_over_at, "{name}: a fit owner is replaced");
        assert_eq!(taken_over_at <= began, outcome == Outcome::Stays, "{name}");
        let has_exited = self.machines[former].exits > exits;
        assert!(outcome != Outcome::Stays || !has_exited, "{name}: the owner has exited");
    }
}

#[test]
fn an_owner_is_replaced_exactly_when_it_is_unfit_and_acks_nothing_afterwards() {
    let (seeds, mut counts) = (seeds(0..10), BTreeMap::<_, u64>::new());
    for seed in seeds.clone() {
        let run = AssertUnwindSafe(|| {
            let mut pair = Pair::new(seed);
            pair.settle();
            for round in 0..TROUBLES_PER_SEED {
                // Each seed also has its turn of the list, so that a few seeds meet all kinds.
                let turn = (seed as usize * TROUBLES_PER_SEED + round) / 2;
                let at = if round % 2 == 0 { turn } else { pair.prng.below(1 << 16) as usize };
                let trouble @ (name, outcome, _) = TROUBLES[at % TROUBLES.len()];
                pair.meet(trouble);
                *counts.entry(name).or_default() += 1;
                *counts.entry("failovers").or_default() += u64::from(outcome != Outcome::Stays);
            }
            pair.audit();
        });
        let (done, lines) = capture(Level::INFO, || catch_unwind(run));
        assert!(done.is_ok(), "seed {seed} fails, after this log:\n{}", lines.join("\n"));
    }
    println!("{counts:#?}");
    assert!(counts.len() > TROUBLES.len() || seeds.count() < 10, "these runs test little");
}

#[test]
fn an_owner_keeps_serving_while_a_full_store_refuses_even_its_lease() {
    let mut pair = Pair::new(0);
    pair.settle();
    pair.machines.iter().for_each(|machine| machine.line.set_full(true));
    for _ in 0..5 * STANDBY_AFTER_MS / APPEND_EVERY_MS {
        pair.run_for(Micros::from_ms(APPEND_EVERY_MS));
        let last = pair.acks.iter().rfind(|ack| ack.append.topic == 1).unwrap();
        assert!(pair.now.since(last.received_at) < Micros::from_ms(2 * APPEND_EVERY_MS));
    }
}

#[test]
fn a_partition_that_a_takeover_has_lost_is_added_again_with_a_newer_epoch() {
    let add = |server: &mut Server| {
        let request = AddPartitionsRequest { name: "copied", partitions: 2 };
        server.call_control(&request).unwrap().ok().unwrap();
        server.partition("copied", 1).unwrap().gauges.if_open().unwrap().epoch
    };
    let mut pair = Pair::new(0);
    pair.settle();
    pair.machines[0].line.set_silent(true);
    let lost = add(pair.server());
    pair.machines[0].kill(Micros::NEVER);
    pair.run_until("the takeover", |it| it.machines[1].serving().is_some());
    let server = pair.machines[1].serving().unwrap();
    assert!(server.partition("copied", 1).is_none());
    assert!(add(server) > lost);
}

#[test]
fn read_errors_that_pass_after_a_start_take_no_log_with_remote_acks_out_of_the_ticks() {
    let mut pair = Pair::new(0);
    pair.settle();
    pair.machines[1].kill(Micros::NEVER);
    pair.machines[0].kill(pair.now);
    pair.run_until("the restart", |it| it.machines[0].serving().is_some());
    pair.machines[0].world.faults(|faults| {
        (0..6).for_each(|_| faults.plan(On::Open, "/remote-0/0", 1, FaultEffect::Fail(Errno::EIO)));
    });
    pair.await_remote_ack();
}

#[test]
fn remote_acks_soon_continue_after_an_outage_that_has_outlasted_a_requests_deadline() {
    let mut pair = Pair::new(0);
    pair.settle();
    pair.machines[1].kill(Micros::NEVER);
    pair.machines[0].line.set_silent(true);
    (0..4).for_each(|_| pair.run_for(Micros::from_ms(8000)));
    pair.machines[0].line.set_silent(false);
    pair.await_remote_ack();
}
