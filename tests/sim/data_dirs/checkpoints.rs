//! A checkpoint row changes only to what its open log says. Without its log start offset, deleted
//! records would be served again; without its recovery point, damage would be cut as a torn tail.

use ringlog::io::Io;
use ringlog::io::blocking::BlockingFs;
use ringlog::io::buffers::Pool;
use ringlog::io::sim::World;
use ringlog::log::datadir::Checkpoint;
use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::Control;
use ringlog::server::dirs::DataDirs;
use ringlog::shard::mailbox::{FromShard, ShardBox, ToShard};
use ringlog::types::ShardId;

use super::harness::{Server, paths};

const AB: [&str; 2] = ["/a", "/b"];
const ROW: &str = "0\n1\nt 1 7\n";

/// `t-0` is in /a and `t-1` in /b, where every checkpoint has offset 7 for it.
fn checkpointed() -> World {
    let world = World::new(1);
    let mut server = Server::start(&world, &AB).unwrap();
    server.create("t", 2, &[]).unwrap();
    server.stop(&[]);
    world.kill();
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
    let mut b = BlockingFs::new(&mut io, Pool::new(16 << 20));
    let (dirs, topics) = DataDirs::open(&mut b, &paths(&AB), &mut |_| Ok(None)).unwrap();
    let flags = Flags { data_dir: Some(paths(&AB)), ..Flags::default() };
    let config = ServerConfig::resolve(flags, &[0]).unwrap();
    // This shard never gets to its partitions.
    let (shard, (mailbox, inbox)) = (ShardId(0), ShardBox::new(world.engine().waker()));
    let mut control = Control::new(io, config, dirs, topics, vec![mailbox]).unwrap();
    control.open_all();
    assert!(control.checkpoint());
    assert_eq!(rows_in(&world, "/b"), [ROW; 4], "after a periodic checkpoint");

    let mut requests = inbox.try_iter().filter_map(|order| match order {
        ToShard::Open(spec) => Some(FromShard::SaveStart { shard, handle: spec.handle }),
        _ => None,
    });
    control.handle_all(requests.next().unwrap(), requests);
    assert_eq!(rows_in(&world, "/b"), [ROW; 4], "after a checkpoint of log start offsets");

    control.handle(FromShard::StopAsked);
    control.handle(FromShard::Stopped { shard, closed: Vec::new() });
    assert_eq!(rows_in(&world, "/b"), [ROW; 4], "after a stop in the middle of the start");
}
