//! An owner and a standby, each on a simulated machine of its own, meet one kind of trouble after
//! the other. The `mix` checks what a failover keeps; this checks *when* one happens:
//!
//! - A fit owner that can reach the store is never replaced.
//! - An unfit one is replaced within twice `--standby-after`.
//! - A replaced owner acks no request that was sent after the takeover.
//! - No remote ack is lost, and other acks only from shortly before the trouble on. The
//!   replaced owner keeps those.
//!
//! `RINGLOG_SEED=n` runs one seed, and `RINGLOG_SEEDS=n` runs n of them.

mod machine;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use ringlog::format::batch::scan;
use ringlog::format::record::records;
use ringlog::internals::simulation::SimulatedBucket;
use ringlog::io::Errno;
use ringlog::io::sim::{Faults, Prng};
use ringlog::protocol::api::Message;
use ringlog::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog::protocol::topics::{AlterRequest, CreateRequest};
use ringlog::shard::mailbox::FromShard;
use ringlog::types::Micros;
use tracing::{Level, info};

use crate::support::log_capture::capture;
use crate::support::seeds::seeds;
use crate::support::simulated::{Connection, DATA_DIR, Patience, REMOTE_INTERVAL, Server};
use machine::{Append, Machine};

const STANDBY_AFTER_FLAG: &str = "400ms";
const STANDBY_AFTER_MS: u64 = 400;
/// The first has `remote.acks`. The second has a copy, and that setting is switched for it.
const TOPICS: [&str; 2] = ["remote", "local"];
const STEP: Micros = Micros(1000);
const APPEND_EVERY_MS: u64 = 25;
/// A record reaches the bucket within two intervals. A tick's steps take one more here.
const COPY_LAG_MAX: Micros = Micros(3 * REMOTE_INTERVAL.0);
/// Every record's key begins with these bytes, so that it can be found in any file.
const ID_MARK: [u8; 4] = *b"\xd1key";
const TROUBLES_PER_SEED: usize = 12;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Outcome {
    Stays,
    IsReplaced,
    /// It is replaced without any loss.
    HandsOver,
}

/// The function begins the trouble, and returns the milliseconds after which it is repaired.
type Trouble = (&'static str, Outcome, fn(&mut Pair) -> u64);

const TROUBLES: [Trouble; 15] = [
    ("a burst on a slow line", Outcome::Stays, Pair::burst),
    ("a short pause", Outcome::Stays, |it| it.pause(it.owner, 0..STANDBY_AFTER_MS / 2)),
    ("a paused standby", Outcome::Stays, |it| it.pause(1 - it.owner, 0..3 * STANDBY_AFTER_MS)),
    ("a quick restart", Outcome::Stays, |it| it.kill(it.owner, 0..STANDBY_AFTER_MS / 4)),
    ("a restarted standby", Outcome::Stays, |it| it.kill(1 - it.owner, 0..STANDBY_AFTER_MS)),
    ("a slow disk", Outcome::Stays, |it| {
        it.machines[it.owner].has_slow_disk = true;
        2 * STANDBY_AFTER_MS
    }),
    ("an outage of the store", Outcome::Stays, |it| {
        it.machines.iter().for_each(|machine| machine.line.set_losses(1000));
        it.prng.below(3 * STANDBY_AFTER_MS)
    }),
    ("a store that refuses writes", Outcome::Stays, |it| {
        it.machines.iter().for_each(|machine| machine.line.refuse_writes(true));
        it.prng.below(3 * STANDBY_AFTER_MS)
    }),
    ("a power cut", Outcome::IsReplaced, |it| {
        it.machines[it.owner].world.power_cut();
        it.kill(it.owner, LONG_MS)
    }),
    ("a long pause", Outcome::IsReplaced, |it| it.pause(it.owner, LONG_MS)),
    ("a cut line", Outcome::IsReplaced, |it| {
        it.machines[it.owner].line.set_losses(1000);
        LONG_MS.start
    }),
    ("a crash loop", Outcome::IsReplaced, |it| {
        it.machines[it.owner].crashes_until = it.now.plus(Micros::from_ms(LONG_MS.start));
        LONG_MS.start
    }),
    ("a dead disk", Outcome::IsReplaced, |it| {
        let path = format!("/{}-0/", TOPICS[it.prng.below(2) as usize]);
        let fail = |faults: &mut Faults, nth| faults.fail_fdatasync(&path, nth, Errno::EIO);
        it.machines[it.owner].world.faults(|faults| (1..20).for_each(|nth| fail(faults, nth)));
        0
    }),
    ("a hung shard", Outcome::IsReplaced, |it| {
        let shard = it.prng.below(2) as usize;
        it.server().hang_shard(shard);
        it.has_hung_shard = true;
        0
    }),
    ("a clean stop", Outcome::HandsOver, |it| {
        it.server().control.handle(FromShard::StopAsked);
        it.has_stopped = true;
        0
    }),
];
const LONG_MS: Range<u64> = 2 * STANDBY_AFTER_MS..3 * STANDBY_AFTER_MS;

#[derive(Debug)]
struct Ack {
    append: Append,
    received_at: Micros,
    is_remote: bool,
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
    next_id: u64,
    acks: Vec<Ack>,
    /// The second topic has had `remote.acks` since this time.
    switched_on_at: Micros,
    /// A record without `remote.acks` may be lost if it was in flight in one of these times.
    losses: Vec<Range<Micros>>,
    has_hung_shard: bool,
    /// An operator has stopped the owner, so its supervisor leaves it alone.
    has_stopped: bool,
}

impl Pair {
    fn new(seed: u64) -> Pair {
        let (bucket, mut prng) = (SimulatedBucket::default(), Prng::new(seed));
        let mut machines = [(); 2].map(|()| Machine::new(&bucket, &mut prng));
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
            next_id: u64::from(u32::from_be_bytes(ID_MARK)) << 32,
            acks: Vec::new(),
            switched_on_at: Micros::NEVER,
            losses: Vec::new(),
            has_hung_shard: false,
            has_stopped: false,
        };
        pair.run_until("the first start", |it| it.machines[0].serving().is_some());
        for (name, key) in TOPICS.into_iter().zip(["remote.acks", "remote.storage.enable"]) {
            let configs = vec![(key, "true"), ("retention.ms", "-1"), ("segment.bytes", "100000")];
            let request = CreateRequest { name, partitions: 1, configs };
            pair.server().call_control(&request).unwrap().ok().unwrap();
        }
        pair
    }

    fn server(&mut self) -> &mut Server {
        self.machines[self.owner].serving().expect("the owner serves")
    }

    fn draw_ms(&mut self, range: Range<u64>) -> (u64, Micros) {
        let ms = range.start + self.prng.below(range.end - range.start);
        (ms, self.now.plus(Micros::from_ms(ms)))
    }

    fn pause(&mut self, machine: usize, ms: Range<u64>) -> u64 {
        let (ms, until) = self.draw_ms(ms);
        self.machines[machine].paused_until = until;
        ms
    }

    fn kill(&mut self, machine: usize, ms: Range<u64>) -> u64 {
        let (ms, until) = self.draw_ms(ms);
        self.machines[machine].kill(until);
        ms
    }

    /// One tick takes longer than twice `--standby-after`.
    fn burst(&mut self) -> u64 {
        self.machines[self.owner].line.slow_uploads(20_000);
        self.append(1, 48 << 10);
        3 * STANDBY_AFTER_MS
    }

    fn append(&mut self, topic: usize, bytes: usize) {
        for machine in &mut self.machines {
            self.next_id += 1;
            machine.append(Append { topic, id: self.next_id, sent_at: self.now }, bytes);
        }
    }

    fn step(&mut self) {
        self.now = self.now.plus(STEP);
        if (self.now.0 / 1000).is_multiple_of(APPEND_EVERY_MS) {
            (0..TOPICS.len()).for_each(|topic| self.append(topic, 10));
        }
        for at in 0..2 {
            let was_standby = self.machines[at].is_standby();
            for ack in self.machines[at].step(self.now) {
                let is_late = at != self.owner && ack.sent_at > self.taken_over_at;
                assert!(!is_late, "a replaced owner has acked {ack:?}");
                let is_remote = ack.topic == 0 || ack.sent_at > self.switched_on_at;
                self.acks.push(Ack { append: ack, received_at: self.now, is_remote });
            }
            if self.has_stopped && at == self.owner && self.machines[at].is_standby() {
                self.machines[at].kill(Micros::NEVER);
            } else if was_standby && !self.machines[at].is_standby() {
                self.note_takeover(at);
            }
        }
    }

    fn note_takeover(&mut self, machine: usize) {
        let root = String::from_utf8(self.bucket.object("prefix/root").unwrap().to_vec()).unwrap();
        let epoch = root.split_once("\"leader_epoch\":").unwrap().1.split(',').next().unwrap();
        if std::mem::replace(&mut self.leader_epoch, epoch.into()) != epoch {
            info!("machine {machine} has taken over at {:?}", self.now);
            (self.owner, self.taken_over_at, self.has_stopped) = (machine, self.now, false);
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

    /// Waits until the bucket has all records, and the other machine follows it.
    fn settle(&mut self) {
        self.run_until("the return of the standby", |it| it.machines[1 - it.owner].is_standby());
        for _ in 0..3 {
            let since = self.now;
            self.run_until("the wait for a remote ack", |it| {
                let mut recent = it.acks.iter().rev().take(8);
                recent.any(|ack| ack.append.topic == 0 && ack.append.sent_at > since)
            });
        }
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
            machine.world.set_wall_ms(1_700_000_000_000 + self.prng.below(100_000) as i64);
        }
        if self.prng.below(3) == 0 {
            let is_on = self.prng.below(3) == 0;
            self.switch_remote_acks(is_on);
        }
        let (began, former) = (self.now, self.owner);
        let repaired_at = began.plus(Micros::from_ms(begin(self)));
        if outcome != Outcome::Stays {
            self.run_until(name, |it| it.owner != former);
            let took = self.now.since(began);
            assert!(took <= Micros::from_ms(2 * STANDBY_AFTER_MS), "{name}: it took {took:?}");
        }
        if outcome == Outcome::IsReplaced {
            self.losses.push(began.since(COPY_LAG_MAX)..self.now.plus(STEP));
        }
        self.run_for(repaired_at.since(self.now));
        if std::mem::take(&mut self.has_hung_shard) || outcome == Outcome::HandsOver {
            self.machines[former].kill(self.now);
        }
        for machine in &mut self.machines {
            machine.has_slow_disk = false;
            machine.world.faults(|faults| *faults = Faults::default());
            machine.line.set_losses(0);
            machine.line.slow_uploads(0);
            machine.line.refuse_writes(false);
        }
        let taken_over_at = self.taken_over_at;
        self.settle();
        assert_eq!(self.taken_over_at, taken_over_at, "{name}: a fit owner is replaced");
        assert_eq!(taken_over_at <= began, outcome == Outcome::Stays, "{name}");
    }

    fn check_acks(&mut self) {
        let stored = TOPICS.map(|topic| read_ids(self.server(), topic));
        let kept = self.fenced_ids();
        for ack in self.acks.iter().filter(|it| !stored[it.append.topic].contains(&it.append.id)) {
            let is_in_flight = |time: &Range<Micros>| {
                ack.append.sent_at < time.end && ack.received_at >= time.start
            };
            assert!(!ack.is_remote && self.losses.iter().any(is_in_flight), "{ack:?} is lost");
            assert!(kept.contains(&ack.append.id), "{ack:?} cannot be salvaged");
        }
    }

    /// The records in the directories that replaced owners have set aside.
    fn fenced_ids(&self) -> BTreeSet<u64> {
        let mut ids = BTreeSet::new();
        for Machine { world, .. } in &self.machines {
            let list = |dir: &Path| Vec::from_iter(world.list(dir).iter().map(|it| dir.join(it)));
            let mut fenced = list(Path::new(DATA_DIR));
            fenced.retain(|it| it.to_string_lossy().contains("ringlog-fenced."));
            let dirs =
                fenced.iter().flat_map(|it| ["local-0", "ringlog-journal"].map(|d| it.join(d)));
            for bytes in dirs.flat_map(|it| list(&it)).filter_map(|it| world.read_file(it)) {
                let keys = bytes.array_windows().filter(|it| it.starts_with(&ID_MARK));
                ids.extend(keys.map(|key| u64::from_be_bytes(*key)));
            }
        }
        ids
    }
}

fn read_ids(server: &mut Server, topic: &str) -> BTreeSet<u64> {
    let partition = server.partition(topic, 0).unwrap().clone();
    let listener = server.listeners[usize::from(partition.shard.0)].native;
    let mut connection = Connection::open(&server.world, listener);
    let (mut ids, mut offset, mut patience) = (BTreeSet::new(), 0, Patience::default());
    loop {
        let (handle, max_bytes) = (partition.handle, 1 << 20);
        let parts = [FetchPart { handle, offset, last_epoch: -1, max_bytes }];
        let (isolation, parts) = (Isolation::ReadUncommitted, Parts::List(&parts));
        connection.send_request(&FetchRequest {
            max_bytes,
            min_bytes: 0,
            max_wait_ms: 0,
            isolation,
            parts,
        });
        let body = loop {
            patience.wait(&server.world);
            server.step().unwrap();
            if let Some(response) = connection.next_response() {
                break response.ok().unwrap();
            }
        };
        let part = FetchResponse::parse(&body).unwrap().parts[0];
        assert_eq!(part.head.error, 0, "{}", String::from_utf8_lossy(part.bytes));
        for batch in scan(part.bytes) {
            let record = records(batch.payload(), &batch.header).next().unwrap().unwrap();
            ids.insert(u64::from_be_bytes(record.key.unwrap().try_into().unwrap()));
            offset = batch.header.next_offset();
        }
        if offset >= part.head.high_watermark {
            return ids;
        }
    }
}

#[test]
fn an_owner_is_replaced_exactly_when_it_is_unfit_and_acks_nothing_afterwards() {
    let (seeds, mut counts) = (seeds(0..10), BTreeMap::<_, u64>::new());
    for seed in seeds.clone() {
        let run = AssertUnwindSafe(|| {
            let mut pair = Pair::new(seed);
            pair.settle();
            for _ in 0..TROUBLES_PER_SEED {
                let trouble @ (name, outcome, _) =
                    TROUBLES[pair.prng.below(TROUBLES.len() as u64) as usize];
                pair.meet(trouble);
                *counts.entry(name).or_default() += 1;
                *counts.entry("failovers").or_default() += u64::from(outcome != Outcome::Stays);
            }
            pair.check_acks();
        });
        let (done, lines) = capture(Level::INFO, || catch_unwind(run));
        assert!(done.is_ok(), "seed {seed} fails, after this log:\n{}", lines.join("\n"));
    }
    println!("{counts:#?}");
    assert!(counts.len() > TROUBLES.len() || seeds.count() < 10, "these runs test little");
}
