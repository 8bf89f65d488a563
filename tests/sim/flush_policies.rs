//! Each flush policy and method makes the syncs that its name says, and the server reports those
//! that its engine got.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;

use ringlog::server::config::{Flags, FlushMethodFlag, IoFlag, PreallocFlag};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::sim::World;
use ringlog_engine::io::{Op, WriteHow};
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::produce::request_head;
use ringlog_wire::protocol::stats::{StatsRequest, StatsResponse, flags};
use ringlog_wire::protocol::topics::CreateRequest;
use ringlog_wire::types::{AckLevel, Micros};

use crate::support::simulated::{Connection, Options, Patience, Server, on_ext4};

const POLICIES: [&str; 9] = [
    "group",
    "group:50us",
    "each",
    "dsync",
    "interval:10ms",
    "bytes:100",
    "records:2",
    "records:2,interval:10ms",
    "os",
];
const CALLS: [&str; 4] = ["fdatasync", "rwf_dsync", "syncfs", "fsync"];
const ROUTES: [&str; 4] = ["in_place", "dsync", "write_through", "write_behind"];
/// The appends to each topic, which go to its partitions in turn.
const APPENDS: u64 = 400;

/// The server's counts for one load.
#[derive(Debug)]
struct Counted {
    /// In the order of [`CALLS`].
    syncs: [u64; 4],
    /// In the order of [`ROUTES`].
    routes: [u64; 4],
}

/// Lets the server become idle, and reads its counters.
fn counters(server: &mut Server) -> BTreeMap<String, u64> {
    let mut ops = None;
    while ops.replace(server.world.ops()) != Some(server.world.ops()) {
        (0..40).for_each(|_| server.step().unwrap());
    }
    let request = StatsRequest { flags: flags::COUNTERS, partitions_max: None };
    let body = server.call_control(&request).unwrap().ok().unwrap();
    let counters = StatsResponse::parse(&body).unwrap().counters;
    counters.iter().map(|it| (it.name.into(), it.value)).collect()
}

fn append(server: &mut Server, topics: &[String], partitions: usize, appends: usize) {
    let mut builder = BatchBuilder::new();
    builder.append(None, Some(b"value"), &[], server.world.wall_ms());
    let batch = builder.finish(Codec::None, None).unwrap();
    let mut connection = Connection::open(&server.world, server.listeners[0].native);
    for (topic, at) in (0..appends).flat_map(|at| topics.iter().map(move |topic| (topic, at))) {
        let handle = server.partition(topic, at % partitions).unwrap().handle;
        connection.send(&request_head(handle, AckLevel::Policy, 0, batch.len()));
        connection.send(batch);
    }
    let (mut patience, mut acks) = (Patience::default(), 0);
    while acks < appends * topics.len() {
        patience.wait(&server.world);
        server.step().unwrap();
        while let Some(response) = connection.next_response() {
            response.ok().expect("an ack");
            acks += 1;
        }
    }
}

/// Loads a topic of each policy, and holds the reported syncs against the engine's operations.
fn load(flags: Flags, policies: &[&str], partitions: usize) -> Counted {
    let (world, storage) =
        (World::new(1), on_ext4(Flags { prealloc: Some(PreallocFlag::None), ..flags }));
    let options = Options {
        storage,
        journal: storage.journal(),
        tries_syncfs: storage.shares_syncs(),
        step: Micros(500),
        ..Options::default()
    };
    let server = &mut Server::start(&world, &options).unwrap();
    let topics = Vec::from_iter((0..policies.len()).map(|at| format!("t{at}")));
    for (name, policy) in topics.iter().zip(policies) {
        let (partitions, configs) = (partitions as u32, vec![("flush.policy", *policy)]);
        server.call_control(&CreateRequest { name, partitions, configs }).unwrap().ok().unwrap();
    }
    // The journal creates its files at the first appends.
    append(server, &topics, partitions, 4);
    let (before, submitted) = (counters(server), Rc::new(<[Cell<u64>; 4]>::default()));
    let seen = Rc::clone(&submitted);
    world.observe_ops(move |op| {
        let call = match op {
            Op::Fdatasync { .. } => 0,
            Op::Write { how: WriteHow::Durable, .. } => 1,
            Op::SyncFs { .. } => 2,
            Op::SyncDir { .. } => 3,
            _ => return,
        };
        seen[call].update(|count| count + 1);
    });
    append(server, &topics, partitions, APPENDS as usize);
    let after = counters(server);
    let added = |name: String| after[&name] - before[&name];
    let counted = Counted {
        syncs: CALLS.map(|call| added(format!("syncs_{call}"))),
        routes: ROUTES.map(|route| added(format!("appends_{route}"))),
    };
    println!("{policies:?} on {partitions} partitions: {counted:?}");
    assert_eq!(counted.syncs, submitted.each_ref().map(Cell::get));
    assert_eq!(counted.routes.iter().sum::<u64>(), APPENDS * policies.len() as u64);
    counted
}

fn check_policies(method: FlushMethodFlag, io: IoFlag) {
    use FlushMethodFlag::*;
    for (policy, partitions) in POLICIES.into_iter().flat_map(|it| [(it, 1), (it, 200)]) {
        let flags = Flags { flush_method: Some(method), io: Some(io), ..Flags::default() };
        let Counted { syncs, routes } = load(flags, &[policy], partitions);
        let ([fdatasync, rwf_dsync, syncfs, _], [in_place, dsync, ..]) = (syncs, routes);
        match (policy, method, partitions) {
            ("os", ..) => assert_eq!((syncs, in_place), ([0; 4], APPENDS)),
            ("each", Dsync, _) => assert_eq!((syncs, dsync), ([0, APPENDS, 0, 0], APPENDS)),
            ("each", ..) => assert_eq!((syncs, in_place), ([APPENDS, 0, 0, 0], APPENDS)),
            ("dsync", ..) | ("group", Dsync, _) => {
                assert_eq!((fdatasync, syncfs, dsync), (0, 0, APPENDS));
                assert!(rwf_dsync >= partitions as u64);
            }
            ("group" | "group:50us", Journal, _) | ("group" | "group:50us", Auto, 200) => {
                assert_eq!((in_place, dsync), (0, 0));
                assert!(rwf_dsync > 0 && syncs.iter().sum::<u64>() < APPENDS / 4);
            }
            _ => {
                assert!(fdatasync > 0 && (rwf_dsync, in_place) == (0, APPENDS));
                assert_eq!(syncfs > 0, partitions == 200 && matches!(method, Auto | Journal));
            }
        }
    }
}

#[test]
fn the_default_method_makes_and_reports_the_syncs_of_each_policy() {
    check_policies(FlushMethodFlag::Auto, IoFlag::Buffered);
}

#[test]
fn direct_io_makes_and_reports_the_syncs_of_each_policy() {
    check_policies(FlushMethodFlag::Auto, IoFlag::Direct);
}

#[test]
fn the_method_journal_makes_and_reports_the_syncs_of_each_policy() {
    check_policies(FlushMethodFlag::Journal, IoFlag::Buffered);
}

#[test]
fn the_method_fdatasync_makes_and_reports_the_syncs_of_each_policy() {
    check_policies(FlushMethodFlag::Fdatasync, IoFlag::Buffered);
}

#[test]
fn the_method_dsync_makes_and_reports_the_syncs_of_each_policy() {
    check_policies(FlushMethodFlag::Dsync, IoFlag::Buffered);
}

#[test]
fn each_keeps_its_own_flushes_beside_a_topic_that_shares_a_syncfs() {
    let [fdatasync, _, syncfs, _] = load(Flags::default(), &["each", "records:2"], 200).syncs;
    assert!(fdatasync >= APPENDS && syncfs > 0);
}
