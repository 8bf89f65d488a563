//! The part of the target `kafka` for the consumer protocol. A whole server on the simulated
//! machine has a group in a rebalance, and gets one request. It answers that, and the members
//! afterwards.

use ringlog_engine::io::sim::World;
use ringlog_kafka::RequestHead;
use ringlog_kafka::messages::*;

use super::kafka_frames::frame;
use super::server::Server;

/// A full heartbeat of a static member that owns nothing.
pub fn heartbeat(group: &str, member: &str, member_epoch: i32) -> Vec<u8> {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: member.into(),
        member_epoch,
        instance_id: Some(member.into()),
        rebalance_timeout_ms: 1000,
        subscribed_topic_regex: Some("t.*".into()),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    frame(1, request, &[])
}

/// Lets two members join a group.
pub fn join(server: &mut Server, group: &str) {
    for member in ["a", "b"] {
        server.call(&heartbeat(group, member, 0), 5000).0.expect("a response");
    }
}

pub fn run(head: RequestHead, input: &[u8]) {
    let mut server = Server::start(&World::new(0)).expect("a new data directory");
    let (name, num_partitions, replication_factor) = ("t".into(), 2, 1);
    let topic = CreatableTopic { name, num_partitions, replication_factor, ..Default::default() };
    server.ask(7, CreateTopicsRequest { topics: vec![topic], ..Default::default() });
    join(&mut server, "g");
    match server.call(input, 5000) {
        (Some(answer), _) => drop(head.read_response(&answer).expect("a response to this request")),
        (None, wire) => assert!(wire.socket.at_end(), "the request hangs"),
    }
    join(&mut server, "g");
}

pub fn seeds() -> impl Iterator<Item = Vec<u8>> {
    [-2, -1, 0, 2].into_iter().map(|epoch| heartbeat("g", "a", epoch))
}
