//! Partitions change their shards while the power fails or the disk is full.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;

use ringlog::server::control::Phase;
use ringlog::server::topics::{FILE_NAME, TopicFile};
use ringlog_engine::io::sim::World;
use ringlog_kafka::{Code, TopicId};
use ringlog_wire::protocol::topics::{CreateRequest, DeleteRequest};
use ringlog_wire::types::ShardId;

use crate::support::kafka::{frame, reassignment, response};
use crate::support::simulated::{Connection, Crashed, Options, Server};

/// The last shard of each partition, and the highest epoch, as clients may have seen them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SeenLeaders(BTreeMap<(TopicId, u32), (ShardId, i64)>);

impl SeenLeaders {
    /// Fails if a partition has moved without a new epoch. Returns the number that have moved.
    pub fn check(&mut self, server: &Server) -> u64 {
        let mut moved = 0;
        if server.world.stopped() || server.control.phase() != Phase::Serving {
            return moved;
        }
        for topic in server.catalogue.topics() {
            for partition in &topic.partitions {
                let Some(gauges) = partition.gauges.if_open() else { continue };
                let now = (partition.shard, gauges.epoch);
                let seen = self.0.entry((topic.id, partition.index)).or_insert(now);
                let name = (&topic.name, partition.index);
                assert!(seen.0 == now.0 || seen.1 < now.1, "{name:?}: {seen:?}, and then {now:?}");
                moved += u64::from(seen.0 != now.0);
                *seen = (now.0, now.1.max(seen.1));
            }
        }
        moved
    }
}

fn start(world: &World, shards: u16, dirs: &[&str]) -> Result<Server, Crashed> {
    let dirs = dirs.iter().map(|dir| Path::new(dir).into()).collect();
    let options = Options { shards, dirs, clients: Some(Rc::new(|_, _| ())), ..Options::default() };
    Server::start(world, &options)
}

const DIRS: &[&str] = &["/a", "/b"];

/// Leaves a running server of two shards, on which `t` has four partitions.
fn prepare(seed: u64) -> (World, Server, SeenLeaders) {
    let (world, mut seen) = (World::new(seed), SeenLeaders::default());
    let mut server = start(&world, 2, DIRS).unwrap();
    for (name, partitions) in [("gone", 1), ("t", 4)] {
        let request = CreateRequest { name, partitions, configs: Vec::new() };
        server.call_control(&request).unwrap().ok().unwrap();
    }
    server.call_control(&DeleteRequest { name: "gone" }).unwrap().ok().unwrap();
    seen.check(&server);
    (world, server, seen)
}

fn move_first_partition(server: &mut Server) -> Result<(), Crashed> {
    let other_broker = 2 - i32::from(server.partition("t", 0).unwrap().shard.0);
    let frame = frame(1, reassignment(("t", 0), Some(&[other_broker])), &[]);
    let decode =
        |it: &[u8]| response::<ringlog_kafka::messages::AlterPartitionReassignmentsRequest>(1, it);
    let mut connection = Connection::open(&server.world, server.listeners[0].kafka.unwrap());
    connection.send(&frame);
    loop {
        server.step()?;
        if let Some(frame) = connection.next_frame() {
            assert_eq!(decode(&frame).responses[0].partitions[0].error_code, Code::NONE);
            return Ok(());
        }
    }
}

/// Ends the process, and starts another. Returns the number of partitions that have moved.
fn restart(world: &World, seen: &mut SeenLeaders, shards: u16, dirs: &[&str]) -> u64 {
    world.power_cut();
    seen.check(&start(world, shards, dirs).unwrap())
}

#[test]
fn a_restart_changes_neither_a_shard_nor_an_epoch() {
    for is_stopped in [false, true] {
        let (world, mut server, mut seen) = prepare(0);
        if is_stopped {
            server.stop().unwrap();
        }
        let before = seen.clone();
        (0..2).for_each(|_| _ = restart(&world, &mut seen, 2, DIRS));
        assert_eq!(seen, before);
    }
}

#[test]
fn no_cut_in_a_start_gives_a_partition_two_leaders_in_one_epoch() {
    for (first, then) in [(1, 2), (4, 2), (4, 3), (2, 2)] {
        for step in 0.. {
            let (world, mut server, mut seen) = prepare(step);
            move_first_partition(&mut server).unwrap();
            world.kill();
            world.cut_after(step);
            let moved = start(&world, first, DIRS).map_or(0, |server| seen.check(&server));
            let is_last = !world.stopped();
            let moved = moved + restart(&world, &mut seen, then, DIRS);
            assert!(first != then || moved == 1, "step {step}: the acked move is lost");
            let settled = seen.clone();
            restart(&world, &mut seen, then, DIRS);
            assert_eq!(seen, settled, "step {step}");
            if is_last {
                assert!(step > 10 && moved > 0, "{step} {moved}");
                break;
            }
        }
    }
}

#[test]
fn a_move_on_a_full_disk_keeps_its_epoch_from_other_leaders() {
    let (world, mut server, mut seen) = prepare(1);
    server.stop().unwrap();
    world.faults(|faults| faults.space_bytes = Some(0));
    assert_eq!(restart(&world, &mut seen, 1, DIRS), 2);
    world.faults(|faults| faults.space_bytes = None);
    assert_eq!(restart(&world, &mut seen, 2, DIRS), 2);
}

#[test]
fn an_epoch_that_a_full_disk_did_not_take_is_remembered_while_its_partition_is_offline() {
    let (world, mut server, mut seen) = prepare(3);
    server.stop().unwrap();
    world.faults(|faults| faults.space_bytes = Some(0));
    restart(&world, &mut seen, 1, DIRS);
    world.faults(|faults| faults.space_bytes = None);
    restart(&world, &mut seen, 4, &DIRS[..1]);
    assert!(restart(&world, &mut seen, 4, DIRS) > 0);
}

#[test]
fn a_lost_or_edited_placement_moves_no_partition_within_its_epoch() {
    let lose = |_: &str| TopicFile::default().render();
    let edit = |text: &str| text.replace(r#""shards":[1"#, r#""shards":[0"#);
    for change in [lose, edit] {
        let (world, mut server, mut seen) = prepare(4);
        server.stop().unwrap();
        let path = Path::new(DIRS[0]).join(FILE_NAME);
        let text = String::from_utf8(world.read_file(&path).unwrap()).unwrap();
        world.write_file_durably(&path, change(&text));
        assert!(restart(&world, &mut seen, 2, DIRS) > 0);
    }
}

#[test]
fn a_partition_that_moves_while_it_is_offline_gets_a_new_epoch_later() {
    let (world, mut server, mut seen) = prepare(2);
    server.stop().unwrap();
    let online = restart(&world, &mut seen, 4, &DIRS[..1]);
    assert_eq!((online, restart(&world, &mut seen, 4, DIRS)), (1, 1));
}
