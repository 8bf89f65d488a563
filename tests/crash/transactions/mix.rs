//! Random transactions of several producers, which fence each other, time out and die, while the
//! settings change at random, the cleaner and retention run, segments are tiered, writes fail, and
//! the server is stopped, killed or loses the power. Only the topic "kept" never loses a record.
//!
//! `RINGLOG_SEED=n` runs one seed, and `RINGLOG_SEEDS=n` runs n of them.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use ringlog::format::batch::{Codec, scan};
use ringlog::format::builder::BatchBuilder;
use ringlog::format::remote::{ChunkRow, ChunkTable};
use ringlog::io::Errno;
use ringlog::io::sim::{Prng, World};
use ringlog::shard::downloads::{ChunkIndex, Download, DownloadLink, DownloadOrder, Downloaded};
use ringlog::types::Micros;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::client::{Client, Network, Role, Tasks, alteration, outwait};
use super::consumer::{Consumer, read_everything};
use super::history::{History, Outcome};
use super::producer::{LONG_TIMEOUT, NewBatch, Producer, Protocol, SHORT_TIMEOUT};
use super::{PARTITIONS, seeds, shard_of};
use crate::settings::tiering::Uploader;
use crate::settings::values::{Change, TIERED, random_changes, random_tiering_changes};
use crate::support::kafka::{frame, produce};
use crate::support::log_capture::warnings;
use crate::support::simulated::{Crashed, DATA_DIR, Options, Server, files, tiny_journal};

/// Processes that one seed starts and stops.
const PROCESSES: usize = 5;
/// Random actions of one process.
const ACTIONS_MAX: u64 = 30;
const PRODUCERS: usize = 3;
/// Different keys of transactional records. Other records have the next one.
const KEYS: u8 = 12;
const COMPACT_EAGERLY: [Change; 3] = [
    ("delete.retention.ms", Some("0")),
    ("min.cleanable.dirty.ratio", Some("0")),
    ("segment.bytes", Some("1024")),
];

/// Counts of the situations that the test exists for.
#[derive(Debug, Default)]
struct Coverage {
    commits: u64,
    aborts: u64,
    fenced: u64,
    timeouts: u64,
    faults: u64,
    power_cuts: u64,
    crashes_in_a_commit: u64,
    crashes_in_a_start: u64,
    alterations_in_a_transaction: u64,
    /// Transactions that ended while the cleaner was copying.
    ends_in_a_pass: u64,
    passes_of_internal_topics: u64,
    compacted_commits: u64,
    /// The log start offset, or the first local one, was beyond an open transaction's first record.
    starts_in_a_transaction: u64,
    evictions_in_a_transaction: u64,
    downloaded_markers: u64,
}

/// The object store of one partition of "t", and the downloads of its shard.
#[derive(Default)]
struct Tier {
    uploader: Uploader,
    orders: Option<UnboundedReceiver<DownloadOrder>>,
}

struct Simulation<'a> {
    network: Rc<Network>,
    world: World,
    tasks: Tasks,
    prng: Prng,
    /// Empty without a store.
    tiers: Vec<Tier>,
    /// Writes and flushes fail now and then.
    has_faults: bool,
    /// New producers take one of a few transactional ids, from this one on.
    first_id: usize,
    coverage: &'a mut Coverage,
}

async fn run_transaction(
    producer: &mut Producer,
    network: &Network,
    prng: &mut Prng,
) -> Result<(), Code> {
    producer.begin();
    for _ in 0..=prng.below(2) {
        let batches = (0..=prng.below(4)).map(|_| NewBatch {
            partition: prng.below(PARTITIONS.len() as u64) as usize,
            keys: (0..=prng.below(3)).map(|_| prng.below(KEYS.into()) as u8).collect(),
            padding: prng.below(80) as usize,
        });
        producer.write(&batches.collect::<Vec<_>>()).await?;
        if prng.below(6) == 0 {
            network.sleep(Micros::from_ms(prng.below(1500))).await;
        }
    }
    if prng.coin() {
        producer.send_offsets().await?;
    }
    if prng.below(3) > 0 { producer.commit().await } else { producer.abort().await }
}

async fn run_producer(network: Rc<Network>, id: usize, mut prng: Prng) {
    let protocol = if prng.coin() { Protocol::V1 } else { Protocol::V2 };
    let timeout = if prng.coin() { SHORT_TIMEOUT } else { LONG_TIMEOUT };
    let mut producer = Producer::start(&network, id, protocol, timeout).await;
    while prng.below(12) > 0 {
        if run_transaction(&mut producer, &network, &mut prng).await.is_err() {
            if prng.coin() {
                return;
            }
            producer.init().await;
        }
    }
}

/// Sends a request once, and ignores its response: it may be refused, or lost in a crash.
async fn send_once(mut client: Client, shard: usize, frame: Vec<u8>) {
    client.send(shard, &frame).await;
    client.receive(shard).await;
}

fn log_dir(topic: &str, index: usize) -> PathBuf {
    Path::new(DATA_DIR).join(format!("{topic}-{index}"))
}

impl Tier {
    /// Takes the download thread's place, with one chunk for each segment. Returns the number of
    /// markers in the chunks.
    fn download(&mut self, world: &World) -> u64 {
        let (store, mut markers) = (&self.uploader.store, 0);
        while let Some(order) = self.orders.as_mut().and_then(|orders| orders.try_recv().ok()) {
            let DownloadOrder::Get(download, reply) = order else { continue };
            let mut rows = store.committed.iter().flat_map(|manifest| &manifest.segments);
            let Some(row) = rows.find(|row| download.object().contains(&String::from(row.upload)))
            else {
                reply.send(Downloaded::Failed { why: "it is deleted".into(), is_transient: true });
                continue;
            };
            reply.send(match download {
                Download::Table { .. } => {
                    let (first_offset, max_timestamp) = (row.base, row.max_timestamp);
                    let (position, crc, is_damaged) = Default::default();
                    let chunk = ChunkRow { first_offset, position, max_timestamp, crc, is_damaged };
                    Downloaded::Table(ChunkTable { bytes: row.bytes, rows: vec![chunk] })
                }
                Download::Chunk { path, .. } => {
                    let chunk = store.read(&[*row]);
                    markers += scan(&chunk).filter(|it| it.header.is_control()).count() as u64;
                    world.write_file_durably(path, chunk.clone());
                    Downloaded::Chunk(ChunkIndex::build(&chunk).unwrap())
                }
            });
        }
        markers
    }
}

impl Simulation<'_> {
    fn start(&mut self) -> Result<Server, Crashed> {
        let logs = [Some(0), Some(0), Some(usize::MAX), None][self.prng.below(4) as usize];
        let options = Options {
            journal: logs.map(tiny_journal),
            has_store: !self.tiers.is_empty(),
            stalls_per_mille: self.prng.below(30) as u32,
            ..self.tasks.options(&self.network)
        };
        let mut server = Server::spawn_or_crash(&self.world, &options)?;
        for (index, tier) in (0..).zip(&mut self.tiers) {
            let dir = PathBuf::from(format!("/cache/{}", self.prng.draw()));
            self.world.make_dir_durably(&dir);
            let (orders, receiver) = unbounded_channel();
            let (disk_bytes_max, memory_bytes_max) = (1 << 30, 1 << 20);
            let link =
                DownloadLink { orders, dir, disk_bytes_max, memory_bytes_max, prefetches_max: 4 };
            server.shard(shard_of("t", index)).unwrap().use_downloads(link);
            tier.orders = Some(receiver);
            tier.uploader.restart();
        }
        server.recover()?;
        for index in 0..2 {
            let start = server.on_log("t", index, |log| log.log_start().get());
            self.network.history.borrow_mut().deleted_to[index] = start.unwrap_or(0);
        }
        Ok(server)
    }

    fn create_topics(&mut self) {
        let (mut server, mut admin) = (self.start().unwrap(), Client::new(&self.network));
        let first = if self.tiers.is_empty() {
            &[("cleanup.policy", Some("compact"))]
        } else {
            &TIERED[..]
        };
        self.tasks.spawn(Role::Admin, async move {
            let set = first.iter().chain(&COMPACT_EAGERLY);
            let configs: Vec<_> =
                set.filter_map(|(name, value)| Some((*name, (*value)?))).collect();
            admin.create_topic("t", 2, &configs).await;
            let kept = [("flush.policy", "os"), ("retention.ms", "-1"), ("segment.bytes", "4000")];
            admin.create_topic("kept", 1, &kept).await;
        });
        self.tasks.finish(&mut server, Role::Admin).unwrap();
        self.world.kill();
    }

    /// Runs one process until it crashes or has stopped.
    fn run(&mut self) {
        let is_start_cut = self.prng.below(6) == 0;
        if is_start_cut {
            self.world.cut_after(self.prng.below(60));
        }
        let mut server = self.start();
        match &mut server {
            Ok(server) => drop(self.serve(server, is_start_cut)),
            Err(Crashed) => self.coverage.crashes_in_a_start += 1,
        }
        self.world.faults(|faults| faults.forget_plans());
        let in_doubt = self.network.history.borrow().count(Outcome::InDoubt);
        self.coverage.crashes_in_a_commit += u64::from(self.world.stopped() && in_doubt > 0);
        if self.prng.below(4) == 0 {
            return self.world.kill();
        }
        self.coverage.power_cuts += 1;
        self.world.power_cut();
    }

    fn serve(&mut self, server: &mut Server, is_cut_planned: bool) -> Result<(), Crashed> {
        let actions = 1 + self.prng.below(ACTIONS_MAX);
        let crash_at = (!is_cut_planned).then(|| self.prng.below(actions + actions / 4));
        for action in 0..actions {
            if crash_at == Some(action) {
                self.world.cut_after(self.prng.below(80));
            }
            if self.prng.below(8) == 0 {
                self.run_cleaner(server)?;
            }
            self.act(server);
            (0..self.prng.below(24)).try_for_each(|_| self.step(server))?;
        }
        server.stop()
    }

    fn step(&mut self, server: &mut Server) -> Result<(), Crashed> {
        server.step()?;
        for (index, tier) in self.tiers.iter_mut().enumerate() {
            if self.prng.below(8) == 0 {
                self.coverage.downloaded_markers += tier.download(&self.world);
                let dir = log_dir("t", index);
                server
                    .on_log("t", index, |log| tier.uploader.advance(&self.world, &dir, log))
                    .transpose()?;
            }
        }
        Ok(())
    }

    fn send_once(&self, shard: usize, frame: Vec<u8>) {
        // A shard accepts only so many connections.
        if self.tasks.count(Role::Admin) < 8 {
            self.tasks.spawn(Role::Admin, send_once(Client::new(&self.network), shard, frame));
        }
    }

    fn alter(&self, topic: &str, changes: &[Change]) {
        self.send_once(0, frame(1, alteration(topic, changes), &[]));
    }

    /// Starts one random action of a client, or advances the clock.
    fn act(&mut self, server: &mut Server) {
        if self.tasks.count(Role::Producer) < PRODUCERS {
            let id = self.first_id + self.prng.below(PRODUCERS as u64 + 2) as usize;
            let prng = Prng::new(self.prng.draw());
            self.tasks.spawn(Role::Producer, run_producer(Rc::clone(&self.network), id, prng));
        }
        let index = self.prng.below(2) as usize;
        let is_open = self.count_open_transaction(server, index);
        match self.prng.below(32) {
            0..=2 => {
                let choose =
                    if self.tiers.is_empty() { random_changes } else { random_tiering_changes };
                let changes = choose(&mut self.prng);
                self.coverage.alterations_in_a_transaction += u64::from(is_open);
                self.alter("t", &changes);
            }
            3 | 4 => {
                let policy = ["os", "group", "each"][self.prng.below(3) as usize];
                let changes = [&COMPACT_EAGERLY[..], &[("flush.policy", Some(policy))]].concat();
                self.alter([OFFSETS_TOPIC, TRANSACTIONS_TOPIC][index], &changes);
            }
            5..=10 => self.world.advance(Micros::from_ms(self.prng.below(1200))),
            11 => drop(server.control.checkpoint()),
            12 if self.prng.below(3) == 0 => self.delete_records(index),
            13 if self.prng.below(3) == 0 => {
                self.tasks.kill(Role::Producer);
                self.first_id += 1;
            }
            14 | 15 => self.restart_consumers(),
            16..=22 => {
                let mut batch = BatchBuilder::new();
                batch.append(Some(&[KEYS]), Some(&[b'v'; 150]), &[], self.world.wall_ms());
                let batches = [(index as i32, batch.finish(Codec::None, None).unwrap())];
                self.send_once(shard_of("t", index as i32), produce(11, 1, &batches));
            }
            23..=25 if self.has_faults => self.plan_fault(),
            _ => {}
        }
    }

    /// Returns true if a partition of "t" has an open transaction, and notes what that meets.
    fn count_open_transaction(&mut self, server: &mut Server, index: usize) -> bool {
        let offsets = server.on_log("t", index, |log| {
            [log.log_start(), log.local_start(), log.last_stable(), log.high_watermark()]
        });
        let [start, local_start, stable, high] = offsets.unwrap_or_default();
        let first = self.network.history.borrow().first_open(index);
        let is_cut = stable == start && first.is_some_and(|first| first < start.get());
        self.coverage.starts_in_a_transaction += u64::from(is_cut && stable < high);
        self.coverage.evictions_in_a_transaction += u64::from(stable < local_start);
        stable < high
    }

    /// Fails one of the next writes or flushes of the journals or of a topic.
    fn plan_fault(&mut self) {
        let paths = [".journal", "/t-", "/kept-", OFFSETS_TOPIC, TRANSACTIONS_TOPIC];
        let path = paths[self.prng.below(paths.len() as u64) as usize];
        let (kind, nth) = (self.prng.below(4), 1 + self.prng.below(3) as u32);
        self.coverage.faults += 1;
        self.world.faults(|faults| match kind {
            0 => faults.fail_fdatasync(path, nth, Errno::EIO),
            1 => faults.fail_write(path, nth, Errno::EIO),
            _ => faults.fail_write(path, nth, Errno::ENOSPC),
        });
    }

    fn delete_records(&mut self, index: usize) {
        let end = self.network.history.borrow().acked_end(index);
        let (partition_index, offset) = (index as i32, self.prng.below(1 + end as u64) as i64);
        let partitions = vec![DeleteRecordsPartition { partition_index, offset }];
        let topics = vec![DeleteRecordsTopic { name: "t".into(), partitions }];
        let request = frame(2, DeleteRecordsRequest { topics, timeout_ms: 1000 }, &[]);
        self.send_once(shard_of("t", partition_index), request);
    }

    fn restart_consumers(&mut self) {
        self.tasks.kill(Role::Consumer);
        for partition in 0..PARTITIONS.len() {
            let max_bytes = [400, 1500, 1 << 20][self.prng.below(3) as usize];
            let consumer = Consumer::new(&self.network, partition, max_bytes);
            self.tasks.spawn(Role::Consumer, consumer.follow());
        }
    }

    fn ended_transactions(&self) -> u64 {
        let history = self.network.history.borrow();
        history.count(Outcome::Committed) + history.count(Outcome::Aborted)
    }

    /// Runs one round of the cleaner. Whenever it waits or has copied a batch, all others run.
    fn run_cleaner(&mut self, server: &mut Server) -> Result<(), Crashed> {
        let cleaner = server.cleaner();
        let (world, mut has_copied_internal) = (self.world.clone(), false);
        let is_copying = |topic, index| {
            world.list(log_dir(topic, index)).iter().any(|name| name.ends_with(".log.cleaned"))
        };
        let mut others = |pause: Duration| {
            if world.stopped() {
                return server.step().is_err();
            }
            world.advance(Micros(pause.as_micros() as u64));
            if self.prng.below(30) == 0 {
                self.act(server);
            }
            let (before, has_crashed) = (self.ended_transactions(), self.step(server).is_err());
            let has_ended = self.ended_transactions() > before;
            self.coverage.ends_in_a_pass +=
                u64::from(has_ended && (0..2).any(|at| is_copying("t", at)));
            has_copied_internal = has_copied_internal
                || [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].iter().any(|topic| is_copying(topic, 0));
            has_crashed
        };
        let (_, lines) = warnings(|| cleaner(&mut others));
        self.coverage.passes_of_internal_topics += u64::from(has_copied_internal);
        if world.stopped() {
            return Err(Crashed);
        }
        let failures: Vec<_> = lines.iter().filter(|line| line.contains("not compacted")).collect();
        assert!(failures.is_empty() || self.has_faults, "{failures:#?}");
        Ok(())
    }

    /// Lets all transactions time out, and reads what is left.
    fn check(&mut self) {
        self.tasks.kill(Role::Producer);
        self.tasks.kill(Role::Admin);
        let mut server = self.start().unwrap();
        self.tasks.spawn(Role::Admin, outwait(Rc::clone(&self.network), LONG_TIMEOUT));
        self.tasks.finish(&mut server, Role::Admin).unwrap();
        self.tasks.spawn(Role::Admin, read_everything(Rc::clone(&self.network)));
        let is_done = (0..20_000).any(|_| {
            self.step(&mut server).unwrap();
            self.tasks.count(Role::Admin) == 0
        });
        let history = self.network.history.borrow();
        assert!(is_done, "a transaction hangs: {history:?}");
        self.coverage.commits += history.count(Outcome::Committed);
        self.coverage.aborts += history.count(Outcome::Aborted);
        self.coverage.fenced += history.fenced;
        self.coverage.timeouts += history.timeouts;
        self.coverage.compacted_commits += history.compacted;
    }
}

fn simulate(seed: u64, has_store: bool, coverage: &mut Coverage) -> World {
    let network = Network::new(seed, History::with_removals());
    let mut simulation = Simulation {
        world: network.world.clone(),
        network,
        tasks: Tasks::default(),
        prng: Prng::new(seed ^ 0x7a11),
        tiers: if has_store { vec![Tier::default(), Tier::default()] } else { Vec::new() },
        has_faults: !has_store && seed % 2 == 1,
        first_id: 0,
        coverage,
    };
    simulation.create_topics();
    simulation.restart_consumers();
    (0..PROCESSES).for_each(|_| simulation.run());
    simulation.check();
    simulation.world
}

/// Simulates `count` seeds, or those that the environment names. `rarest` picks the count of the
/// situation that matters and happens least.
fn sweep(has_store: bool, count: u64, rarest: fn(&Coverage) -> u64) {
    let (seeds, mut coverage) = (seeds(count), Coverage::default());
    let fails = |seed: &u64| {
        catch_unwind(AssertUnwindSafe(|| simulate(*seed, has_store, &mut coverage))).is_err()
    };
    let failed: Vec<u64> = seeds.clone().filter(fails).collect();
    println!("{coverage:?}");
    assert_eq!(failed, [0; 0], "these seeds fail");
    let Coverage { fenced, timeouts, crashes_in_a_commit, alterations_in_a_transaction, .. } =
        coverage;
    let counts =
        [fenced, timeouts, crashes_in_a_commit, alterations_in_a_transaction, rarest(&coverage)];
    let count_min = (seeds.end - seeds.start) / 8;
    assert!(counts.iter().all(|count| *count >= count_min), "these runs test little");
}

#[test]
fn transactions_stay_atomic_under_compaction_retention_and_changing_settings() {
    sweep(false, 16, |it| {
        let passes = it.ends_in_a_pass.min(it.passes_of_internal_topics);
        passes.min(it.compacted_commits).min(it.starts_in_a_transaction)
    });
}

#[test]
fn transactions_stay_atomic_in_a_tiered_topic() {
    sweep(true, 10, |it| it.evictions_in_a_transaction.min(it.downloaded_markers));
}

#[test]
fn two_runs_of_a_seed_leave_identical_disks() {
    for (seed, has_store) in [(1, false), (2, true)] {
        let run = || files(&simulate(seed, has_store, &mut Coverage::default()), Path::new("/"));
        let (first, second) = (run(), run());
        assert!(first.keys().eq(second.keys()), "{:#?} {:#?}", first.keys(), second.keys());
        first.iter().for_each(|(path, bytes)| assert!(second[path] == *bytes, "{path:?} differs"));
    }
}
