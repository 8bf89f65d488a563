//! A checkpoint row changes only to what its open log says. Without its log start offset, deleted
//! records would be served again; without its recovery point, damage would be cut as a torn tail.

use std::path::Path;

use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::Control;
use ringlog::server::dirs::DataDirs;
use ringlog_engine::io::Io;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::datadir::Checkpoint;
use ringlog_engine::messages::{PartitionSpec, ShardBox, ToControl, ToShard};
use ringlog_wire::types::ShardId;

use super::harness::{Server, paths, with};
use super::returning::{AB, mv, run_and_stop};
use crate::support::offset;

const ROW: &str = "0\n1\nt 1 7\n";

/// `t-0` is in /a and `t-1` in /b, where every checkpoint has offset 7 for it.
fn checkpointed() -> World {
    let world = World::new(1);
    run_and_stop(&world, |server| drop(server.create("t", 2, &[]).unwrap()));
    for which in Checkpoint::ALL {
        world.write_file_durably(format!("/b/{}", which.file_name()), ROW);
    }
    world
}

fn rows_in(world: &World, dir: &str) -> [String; 4] {
    let read = |which: Checkpoint| world.durable_file(format!("{dir}/{}", which.file_name()));
    Checkpoint::ALL.map(|which| String::from_utf8(read(which).unwrap()).unwrap())
}

#[test]
fn a_partition_that_awaits_its_recovery_keeps_its_rows() {
    let world = checkpointed();
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(16 << 20));
    let (dirs, topics) = DataDirs::open(&mut fs, &paths(&AB), &mut |_| Ok(None)).unwrap();
    let flags = Flags { data_dir: Some(paths(&AB)), ..Flags::default() };
    let config = ServerConfig::resolve(flags, &[0]).unwrap();
    // This shard never gets to its partitions.
    let (shard, (mailbox, inbox)) = (ShardId(0), ShardBox::new(world.engine().waker()));
    let mut control = Control::new(io, config, dirs, topics, vec![mailbox]).unwrap();
    control.open_all();
    assert!(control.checkpoint());
    assert_eq!(rows_in(&world, "/b"), [ROW; 4], "after a periodic checkpoint");

    let mut requests = inbox.try_iter().filter_map(|order| match order {
        ToShard::Open(spec, _) => Some(ToControl::SaveStart { shard, handle: spec.handle }.into()),
        _ => None,
    });
    control.handle_all(requests.next().unwrap(), requests);
    assert_eq!(rows_in(&world, "/b"), [ROW; 4], "after a checkpoint of log start offsets");

    control.handle(ToControl::StopAsked);
    control.handle(ToControl::Stopped(Vec::new()));
    assert_eq!(rows_in(&world, "/b"), [ROW; 4], "after a stop in the middle of the start");
}

/// Starts a server, kills it, and returns what it has told the shard about `t-1`.
fn opened_with(world: &World, dirs: &[&str]) -> PartitionSpec {
    let server = Server::start(world, dirs).unwrap();
    let spec = server.specs[&server.handle("t", 1).0].clone();
    drop(server);
    world.power_cut();
    spec
}

fn has_offsets_7(spec: &PartitionSpec) -> bool {
    (spec.log_start, spec.recovery_point) == (Some(offset(7)), Some(offset(7)))
}

#[test]
fn a_partition_that_is_missing_for_a_while_keeps_its_rows_and_is_recovered() {
    let world = checkpointed();
    mv(&world, "/b/t-1", "/t-1");
    run_and_stop(&world, |server| assert!(server.why_offline("t", 1).is_some()));
    assert_eq!(rows_in(&world, "/b"), [ROW; 4]);
    mv(&world, "/t-1", "/b/t-1");
    let spec = opened_with(&world, &AB);
    assert!(has_offsets_7(&spec) && !spec.clean, "{spec:?}");
}

#[test]
fn the_rows_of_a_missing_partition_go_with_its_topic() {
    let world = checkpointed();
    mv(&world, "/b/t-1", "/t-1");
    run_and_stop(&world, |server| {
        server.delete("t").unwrap();
        assert_eq!(rows_in(&world, "/b"), ["0\n0\n"; 4]);
    });
}

#[test]
fn a_moved_partition_takes_its_rows_along() {
    for was_clean in [true, false] {
        let world = checkpointed();
        if !was_clean {
            with(&world, |fs| fs.unlink(Path::new("/b/.kafka_cleanshutdown")).unwrap());
        }
        mv(&world, "/b/t-1", "/a/t-1");
        let spec = opened_with(&world, &AB);
        assert!(has_offsets_7(&spec) && spec.clean == was_clean, "{spec:?}");
        assert!(has_offsets_7(&opened_with(&world, &AB)), "after a crash");
        assert_eq!(rows_in(&world, "/b"), ["0\n0\n"; 4]);
    }
}

#[test]
fn a_partition_that_was_moved_out_of_an_absent_directory_serves_no_deleted_record() {
    let world = checkpointed();
    mv(&world, "/b/t-1", "/a/t-1");
    let server = Server::start(&world, &["/a"]).unwrap();
    let why = server.why_offline("t", 1).unwrap();
    assert!(why.contains("/a/t-1 was moved from /b"), "{why}");
    server.stop(&[]);
    world.kill();
    assert!(has_offsets_7(&opened_with(&world, &AB)), "the advice works");
}

#[test]
fn a_partition_that_awaits_its_old_directory_goes_with_its_topic() {
    let world = checkpointed();
    mv(&world, "/b/t-1", "/a/t-1");
    let mut server = Server::start(&world, &["/a"]).unwrap();
    server.delete("t").unwrap();
    assert!(!world.list("/a").contains(&"t-1".to_owned()));
}
