//! The ack of an alteration comes only after every shard has applied it.

use std::rc::Rc;

use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::sim::World;
use ringlog_engine::messages::ToShard;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::topics::{AlterRequest, CreateRequest};

use crate::support::batch;
use crate::support::kafka::{frame, produce, produced};
use crate::support::simulated::{Connection, Options, Patience, Server};
use crate::transactions::client::alteration;

const SHARDS: u16 = 3;

fn await_frame(server: &mut Server, mut connection: Connection) -> Vec<u8> {
    let mut patience = Patience::default();
    loop {
        if let Some(frame) = connection.next_frame() {
            return frame;
        }
        patience.wait(&server.world);
        server.step().unwrap();
    }
}

fn call_kafka(server: &mut Server, shard: usize, request: &[u8]) -> Vec<u8> {
    let connection = Connection::open(&server.world, server.listeners[shard].kafka.unwrap());
    connection.send(request);
    await_frame(server, connection)
}

/// Lowers a limit through `admin_shard` while the partition's shard has a backlog of messages, and
/// returns the error of an append that exceeds the limit.
fn append_after_alteration(partition: usize, admin_shard: usize, is_kafka: bool) -> i16 {
    let world = World::new(0);
    let options =
        Options { shards: SHARDS, clients: Some(Rc::new(|_, _| ())), ..Options::default() };
    let server = &mut Server::start(&world, &options).unwrap();
    let create = CreateRequest { name: "t", partitions: SHARDS.into(), configs: Vec::new() };
    server.call_control(&create).unwrap();
    let shard = server.partition("t", partition).unwrap().shard;
    (0..1000).for_each(|_| server.tell_shard(shard, ToShard::RemoveNow));

    let changes = vec![("max.message.bytes", Some("500"))];
    if is_kafka {
        call_kafka(server, admin_shard, &frame(1, alteration("t", &changes), &[]));
    } else {
        let connection = Connection::open(&world, server.listeners[admin_shard].native);
        connection.send_request(&AlterRequest { name: "t", changes });
        await_frame(server, connection);
    }
    let batch = batch(&[&[0; 600]], Codec::None, world.wall_ms());
    let append = produce(9, -1, &[(partition as i32, &batch)]);
    produced(9, &call_kafka(server, shard.0.into(), &append))[0].0
}

#[test]
fn an_append_after_an_acked_alteration_meets_the_new_settings() {
    let too_large = ErrorCode::MessageTooLarge.code();
    for partition in 0..SHARDS.into() {
        for admin_shard in 0..SHARDS.into() {
            let errors =
                [false, true].map(|kafka| append_after_alteration(partition, admin_shard, kafka));
            assert_eq!(errors, [too_large; 2], "t-{partition}, shard {admin_shard}");
        }
    }
}
