//! A member of a classic consumer group meets an outage of the store.

use ringlog::types::Micros;
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiRequest, Code};

use super::{Pair, TOPICS};
use crate::support::kafka::{frame, response};
use crate::support::simulated::Connection;
use crate::transactions::coordinator_of;

const GROUP: &str = "readers";
const SESSION_MS: u64 = 6000;
const VERSION: i16 = 3;

fn call<R: ApiRequest>(pair: &mut Pair, request: R) -> R::Response {
    let server = pair.server();
    let listener = server.listeners[coordinator_of(GROUP)].kafka.unwrap();
    let (mut connection, mut reply) = (Connection::open(&server.world, listener), None);
    connection.send(&frame(VERSION, request, &[]));
    pair.run_until("a group's request", |_| {
        reply = connection.next_frame();
        reply.is_some()
    });
    response::<R>(VERSION, &reply.unwrap())
}

/// Lets a new member be silent for a third of its session, and then commit. Returns the answer to a
/// heartbeat after the end of that session.
fn heartbeat_after_late_commit(has_outage: bool) -> Code {
    let pair = &mut Pair::new(0);
    pair.settle();
    let group_id = || GROUP.to_owned();
    let join = JoinGroupRequest {
        group_id: group_id(),
        session_timeout_ms: SESSION_MS as i32,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "any".into(), metadata: Vec::new() }],
        ..Default::default()
    };
    let JoinGroupResponse { generation_id, member_id, .. } = call(pair, join);
    let sync = SyncGroupRequest {
        group_id: group_id(),
        generation_id,
        member_id: member_id.clone(),
        ..Default::default()
    };
    assert_eq!(call(pair, sync).error_code, Code::NONE);
    pair.machines.iter().for_each(|machine| machine.line.set_silent(has_outage));
    pair.run_for(Micros::from_ms(SESSION_MS / 3));
    pair.machines.iter().for_each(|machine| machine.line.set_silent(false));
    pair.await_remote_ack();
    let (name, partitions) = (TOPICS[1].into(), vec![OffsetCommitRequestPartition::default()]);
    let commit = OffsetCommitRequest {
        group_id: group_id(),
        generation_id_or_member_epoch: generation_id,
        member_id: member_id.clone(),
        topics: vec![OffsetCommitRequestTopic { name, partitions, ..Default::default() }],
        ..Default::default()
    };
    assert_eq!(call(pair, commit).topics[0].partitions[0].error_code, Code::NONE);
    pair.run_for(Micros::from_ms(SESSION_MS * 3 / 4));
    let heartbeat =
        HeartbeatRequest { group_id: group_id(), generation_id, member_id, ..Default::default() };
    call(pair, heartbeat).error_code
}

#[test]
fn a_commit_that_is_retried_after_an_outage_keeps_no_abandoned_member_in_its_group() {
    assert_eq!(heartbeat_after_late_commit(false), Code::NONE);
    assert_eq!(heartbeat_after_late_commit(true), Code::UNKNOWN_MEMBER_ID);
}
