//! Defines the random actions on a running server. A new feature adds a row to [`ACTIONS`].

use std::rc::Rc;

use ringlog_engine::io::sim::Prng;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use ringlog_wire::types::Micros;
use tracing::info;

use super::audit::audit;
use super::writer::{Habits, run_writer};
use super::{
    COMPACT_EAGERLY, KEPT, KEYS, LOGS, PLAIN, Scene, Simulation, defaults, disk, expiry, pressure,
    reassignments, remote_acks, standbys, topic_batches, wear,
};
use crate::settings::values::{Change, TIERED, random_changes, random_tiering_changes};
use crate::support::kafka::frame;
use crate::support::simulated::Server;
use crate::transactions::PARTITIONS;
use crate::transactions::client::{Client, Network, Role, alteration, until};
use crate::transactions::consumer::Consumer;
use crate::transactions::producer::{LONG_TIMEOUT, NewBatch, Producer, Protocol, SHORT_TIMEOUT};

/// An action must not wait: it spawns a task for what takes time.
type Action = fn(&mut Simulation, &mut Server);

/// Each action with its weight.
const ACTIONS: &[(u64, Action)] = &[
    (5, |it, _| it.world.advance(Micros::from_ms(it.prng.below(1200)))),
    (2, |_, server| _ = server.control.checkpoint()),
    (8, start_writer),
    (3, start_crowd),
    (1, kill_producers),
    (2, |it, _| restart_consumers(it)),
    (2, |it, _| start_audit(it)),
    (3, alter_t),
    (2, alter_internal_topic),
    (1, alter_plain),
    (3, remote_acks::switch),
    (3, remote_acks::stall_a_copy),
    (3, |it, _| it.spawn_alone(Role::Janitor, delete_records)),
    (1, recreate_plain),
    (5, topic_batches::start),
    (4, |it, _| it.spawn_alone(Role::Mover, reassignments::move_one)),
    (5, expiry::start_writer),
    (3, expiry::jump_while_running),
    (2, plan_fault),
    (2, fill_disk),
    (3, wear::spoil_for_a_while),
    (1, wear::kill_dir),
    (1, |it, _| it.spawn_alone(Role::SlowDisk, disk::slow_down)),
    (4, pressure::hold_buffers),
    (8, pressure::switch_routes),
    (2, disturb_store),
    (2, disturb_standby),
    (6, defaults::accept_losses),
    (1, |it, _| standbys::run_alone(&it.scene, it.prng.below(200))),
];

const PRODUCERS: usize = 3;
const WRITERS_MAX: usize = 6;
/// The flush policies of "plain". They all ack durably.
const DURABLE_POLICIES: [&str; 5] = ["group", "group", "group:300us", "each", "dsync"];

/// Keeps the transactional producers at their number, and starts one random action.
pub fn act(it: &mut Simulation, server: &mut Server) {
    if it.tasks.count(Role::Producer) < PRODUCERS {
        let id = it.first_id + it.prng.below(PRODUCERS as u64 + 2) as usize;
        let (network, prng) = (Rc::clone(&it.scene.network), Prng::new(it.prng.draw()));
        it.tasks.spawn(Role::Producer, run_producer(network, id, prng));
    }
    it.scene.placement.borrow_mut().seen.check(server);
    let index = it.prng.below(2) as usize;
    count_open_transaction(it, server, index);
    let weighted = ACTIONS.iter().flat_map(|(weight, action)| (0..*weight).map(move |_| action));
    let at = it.prng.below(weighted.clone().count() as u64) as usize;
    weighted.clone().nth(at).unwrap()(it, server);
}

/// Notes what an open transaction in a partition of "t" meets.
fn count_open_transaction(it: &Simulation, server: &mut Server, index: usize) {
    let offsets = server.on_log("t", index, |log| {
        [log.log_start(), log.local_start(), log.last_stable(), log.high_watermark()]
    });
    let [start, local_start, stable, high] = offsets.unwrap_or_default();
    let first = it.scene.network.history.borrow().first_open(index);
    let is_cut = stable == start && first.is_some_and(|first| first < start.get());
    it.scene.count_if(is_cut && stable < high, "log starts in a transaction");
    it.scene.count_if(stable < local_start, "evictions in a transaction");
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

fn kill_producers(it: &mut Simulation, _: &mut Server) {
    if it.prng.below(3) == 0 {
        it.tasks.kill(Role::Producer);
        it.first_id += 1;
    }
}

pub fn restart_consumers(it: &mut Simulation) {
    it.tasks.kill(Role::Consumer);
    for partition in 0..PARTITIONS.len() {
        let max_bytes = it.pick(&[400, 1500, 1 << 20]);
        let consumer = Consumer::new(&it.scene.network, partition, max_bytes);
        it.tasks.spawn(Role::Consumer, consumer.follow());
    }
}

pub fn start_audit(it: &mut Simulation) {
    let log = it.prng.below(LOGS.len() as u64) as usize;
    if it.tasks.count(Role::Auditor) < LOGS.len() {
        it.tasks.spawn(Role::Auditor, audit(Rc::clone(&it.scene), log));
    }
}

fn start_writer(it: &mut Simulation, _: &mut Server) {
    let habits = Habits {
        log: it.prng.below(LOGS.len() as u64) as usize,
        is_native: it.prng.coin(),
        is_idempotent: it.prng.below(5) > 0,
        batches: 1 + it.prng.below(16),
        depth: 1 + it.prng.below(8),
        records_max: 3,
        padding_max: 80,
        pause_us_max: it.pick(&[0, 5000, 500_000]),
    };
    if it.tasks.count(Role::Writer) < WRITERS_MAX {
        it.spawn(Role::Writer, |scene, prng| run_writer(scene, prng, habits));
    }
}

/// More producers pipeline deeply than a log keeps long windows for. They usually congest the disk,
/// and may fill it.
fn start_crowd(it: &mut Simulation, _: &mut Server) {
    if it.crowds_left == 0 || it.tasks.count(Role::Crowd) > 0 {
        return;
    }
    it.crowds_left -= 1;
    it.scene.count("crowds");
    let log = it.pick(&PLAIN);
    for _ in 0..70 + it.prng.below(10) {
        let depth = 7 + it.prng.below(6);
        let habits = Habits {
            log,
            is_native: it.prng.below(8) > 0,
            is_idempotent: true,
            batches: 1 + depth,
            depth,
            records_max: 1,
            padding_max: 0,
            pause_us_max: 0,
        };
        it.spawn(Role::Crowd, |scene, prng| run_writer(scene, prng, habits));
    }
    if it.prng.below(4) > 0 {
        it.spawn_alone(Role::SlowDisk, disk::slow_down);
    }
    if it.has_full_disks && it.prng.below(4) > 0 {
        it.spawn_alone(Role::FullDisk, |scene, prng| disk::fill(scene, prng, 30_000));
    }
}

/// Sends the request once, and ignores its response: it may be refused, or lost in a crash.
fn alter(it: &Simulation, topic: &str, changes: &[Change]) {
    info!("{topic} is altered: {changes:?}");
    let mut client = Client::new(&it.scene.network);
    let request = frame(1, alteration(topic, changes), &[]);
    let network = Rc::clone(&it.scene.network);
    let releases = u64::from(changes.iter().any(|(name, _)| *name == "remote.acks"));
    network.history.borrow_mut().releases_sent += releases;
    it.tasks.spawn(Role::Admin, async move {
        client.send(0, &request).await;
        client.receive(0).await;
        network.history.borrow_mut().releases_ended += releases;
    });
}

fn alter_t(it: &mut Simulation, server: &mut Server) {
    let choose = if it.bucket.is_some() { random_tiering_changes } else { random_changes };
    let mut changes = choose(&mut it.prng);
    changes.retain(|(name, _)| *name != "remote.acks" || !it.scene.has_remote_acks);
    let is_open = server.on_log("t", 0, |log| log.last_stable() < log.high_watermark());
    it.scene.count_if(is_open == Some(true), "alterations in a transaction");
    alter(it, "t", &changes);
}

fn alter_internal_topic(it: &mut Simulation, _: &mut Server) {
    let policy = ("flush.policy", Some(it.pick(&["os", "group", "each"])));
    let topic = it.pick(&[OFFSETS_TOPIC, TRANSACTIONS_TOPIC]);
    alter(it, topic, &[&COMPACT_EAGERLY[..], &[policy]].concat());
}

/// Settings under which "plain" keeps all its records.
pub fn plain_settings(it: &mut Simulation) -> Vec<Change> {
    let codec = it.pick(&["uncompressed", "gzip", "snappy", "lz4", "zstd"]);
    let mut settings = vec![
        ("compression.type", (it.prng.below(4) == 0).then_some(codec)),
        ("flush.policy", Some(it.pick(&DURABLE_POLICIES))),
        ("index.interval.bytes", Some(it.pick(&["0", "300", "4096"]))),
        ("retention.ms", Some("-1")),
        ("segment.bytes", Some(it.pick(&["1024", "4000", "100000"]))),
    ];
    // A topic without a copy may lose everything in a failover, which tests little.
    let odds = if it.scene.is_plain_asynchronous { 6 } else { 2 };
    if it.scene.is_plain_asynchronous
        && it.scene.defaults.are_used
        && it.scene.defaults.is_first_start.get()
    {
        settings.push(defaults::PAUSED);
    } else if it.bucket.is_some() && it.prng.below(odds) > 0 {
        settings.extend(TIERED);
    } else if it.bucket.is_some() && !it.scene.acks_remotely("plain") {
        settings.push(it.pick(&[("remote.storage.enable", Some("false")), defaults::PAUSED]));
    }
    settings
}

fn alter_plain(it: &mut Simulation, _: &mut Server) {
    let mut changes = plain_settings(it);
    // The ledger knows of no copy that ends.
    if !changes.contains(&TIERED[0]) {
        changes.retain(|(name, _)| !name.starts_with("remote."));
    } else {
        it.scene.defaults.forget_plain();
    }
    alter(it, "plain", &changes);
}

/// Creates a topic, with those of the settings that have values.
pub async fn create(scene: &Scene, name: &str, partitions: i32, settings: &[Change]) {
    let set = settings.iter().filter_map(|(name, value)| Some((*name, (*value)?)));
    let remote_acks = match scene.acks_remotely(name) {
        true => (!scene.defaults.give_remote_acks(name)).then_some("true"),
        false => scene.has_remote_acks.then_some("false"),
    };
    let set = set.chain(remote_acks.map(|value| ("remote.acks", value)));
    // A batch may be in flight while the clock jumps back.
    let set = set.chain([("message.timestamp.after.max.ms", "9223372036854775807")]);
    Client::new(&scene.network).create_topic(name, partitions, &set.collect::<Vec<_>>()).await;
}

/// Tells the ledger of a topic that [`create`] has made, and that a tick has.
pub fn note_created(scene: &Scene, name: &str, settings: &[Change]) {
    let is_copied = settings.contains(&("remote.storage.enable", Some("true")));
    let is_first = scene.defaults.is_first_start.get();
    // A later creation may meet an alteration that is still on its way.
    scene
        .defaults
        .is_plain_paused
        .update(|is| is || is_first && settings.contains(&defaults::PAUSED));
    scene.ledger().created(name, is_copied, scene.acks_remotely(name));
}

/// A change of the topics outlasts the machine once a later request has waited for the bucket.
pub async fn await_tick(scene: &Scene) {
    if scene.has_remote_acks {
        delete_before(scene, KEPT, 0).await.unwrap();
    }
}

fn recreate_plain(it: &mut Simulation, _: &mut Server) {
    if it.prng.coin() {
        return;
    }
    let settings = plain_settings(it);
    it.spawn_alone(Role::Janitor, async move |scene: Rc<Scene>, _| {
        let mut client = Client::new(&scene.network);
        scene.ledger().next_life();
        scene.defaults.forget_plain();
        let request =
            DeleteTopicsRequest { topic_names: vec!["plain".into()], ..Default::default() };
        let error_of = |response: &DeleteTopicsResponse| match response.responses[0].error_code {
            // An attempt before a crash has succeeded.
            Code::UNKNOWN_TOPIC_OR_PARTITION => Code::NONE,
            code => code,
        };
        let (failovers, mut seen) = (|| scene.network.history.borrow().failovers, None);
        while seen.replace(failovers()) != Some(failovers()) {
            client.call(0, 5, request.clone(), error_of).await.unwrap();
            scene.ledger().plain_deleted();
            create(&scene, "plain", PLAIN.len() as i32, &settings).await;
            await_tick(&scene).await;
        }
        scene.ledger().next_life();
        note_created(&scene, "plain", &settings);
        scene.count("re-created topics");
    });
}

async fn delete_records(scene: Rc<Scene>, mut prng: Prng) {
    let log = [0, 1, PLAIN[0], PLAIN[0], PLAIN[1], PLAIN[1]][prng.below(6) as usize];
    let (name, partition_index) = LOGS[log];
    let of_transactions = (log < 2).then(|| scene.network.history.borrow().acked_end(log));
    let end = scene.ledger().durable_end(log).max(of_transactions.unwrap_or(0));
    // An offset at random would seldom lie in an open transaction.
    let first_open = of_transactions.and_then(|_| scene.network.history.borrow().first_open(log));
    let offset = first_open.map_or(prng.below(1 + end as u64) as i64, |first| first + 1);
    info!("{name}-{partition_index} is deleted up to {offset}");
    scene.ledger().deletion_sent(log, offset);
    if delete_before(&scene, log, offset).await.is_ok() {
        scene.ledger().deletion_acked(log, offset);
        scene.count_if(offset > 0, "deletions of records");
    }
}

async fn delete_before(scene: &Scene, log: usize, offset: i64) -> Result<(), Code> {
    let (name, partition_index) = LOGS[log];
    let partitions = vec![DeleteRecordsPartition { partition_index, offset }];
    let topics = vec![DeleteRecordsTopic { name: name.into(), partitions }];
    let request = DeleteRecordsRequest { topics, timeout_ms: 1000 };
    let error_of = |response: &DeleteRecordsResponse| response.topics[0].partitions[0].error_code;
    let mut client = Client::new(&scene.network);
    client.call_leader((name, partition_index), 2, request, error_of).await.map(drop)
}

fn plan_fault(it: &mut Simulation, _: &mut Server) {
    if it.has_io_errors {
        let is_flush = disk::plan_fault(&it.world, &mut it.prng);
        it.scene.may_fail_a_flush.update(|is_planned| is_planned || is_flush);
        it.scene.count("I/O errors");
    }
}

/// Keeps all logs flushing, and stops the machine at an ack. The next syncfs or write of a page
/// would make up for a syncfs that has missed it, so a crash at a random time shows too little.
pub fn crash_after_syncfs(it: &mut Simulation) {
    let has_io_errors = it.has_io_errors;
    for log in 0..LOGS.len() {
        let habits = Habits { batches: 6, ..Habits::one_at_a_time(log) };
        it.spawn(Role::Writer, |scene, prng| run_writer(scene, prng, habits));
    }
    it.spawn(Role::PowerCut, async move |scene: Rc<Scene>, mut prng| {
        let ends = || PLAIN.map(|log| scene.ledger().durable_end(log));
        for ack in 0..2 + prng.below(4) {
            let before = ends();
            until(|| (ends() != before).then_some(())).await;
            // From the first ack on, a syncfs probably has records to lose.
            if ack == 0 && has_io_errors {
                scene.network.world.faults(|faults| disk::fail_syncfs(faults, 1));
                scene.may_fail_a_flush.set(true);
            }
        }
        scene.count("crashes aimed at a syncfs");
        scene.network.world.cut_after(0);
    });
}

fn fill_disk(it: &mut Simulation, _: &mut Server) {
    if it.has_full_disks {
        it.spawn_alone(Role::FullDisk, |scene, prng| disk::fill(scene, prng, 2000));
    }
}

fn disturb_store(it: &mut Simulation, _: &mut Server) {
    let per_mille = it.pick(&[0, 0, 0, 30, 300]);
    let us_per_kib = it.pick(&[0, 0, 0, 5000]);
    let state = it.pick(&["", "", "", "full buckets", "silent stores"]);
    if let Some(bucket) = &it.bucket {
        bucket.set_full(state == "full buckets");
        bucket.set_silent(state == "silent stores");
        it.scene.count_if(!state.is_empty(), state);
        bucket.set_losses(per_mille);
        bucket.slow_uploads(us_per_kib);
        it.scene.count_if(us_per_kib > 0, "slow lines");
    }
}

pub fn repair_store(it: &Simulation) {
    if let Some(bucket) = &it.bucket {
        bucket.set_full(false);
        bucket.set_silent(false);
        bucket.set_losses(0);
        bucket.slow_uploads(0);
    }
}

fn disturb_standby(it: &mut Simulation, _: &mut Server) {
    it.scene.standbys.borrow_mut().iter_mut().for_each(|all| all.disturb(it.world.now()));
}
