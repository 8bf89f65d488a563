//! The requests with which librdkafka returns to the coordinators, after an outage or a takeover.

use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiRequest, Code};
use ringlog_wire::types::Micros;

use super::{Pair, TOPICS};
use crate::support::kafka::{frame, response};
use crate::support::simulated::Connection;
use crate::transactions::coordinator_of;

/// This is also the transactional id.
const GROUP: &str = "readers";
const SESSION_MS: u64 = 6000;

fn call<R: ApiRequest>(pair: &mut Pair, version: i16, request: R) -> R::Response {
    let server = pair.server();
    let listener = server.listeners[coordinator_of(GROUP)].kafka.unwrap();
    let (mut connection, mut reply) = (Connection::open(&server.world, listener), None);
    connection.send(&frame(version, request, &[]));
    pair.run_until("a request", |_| {
        reply = connection.next_frame();
        reply.is_some()
    });
    response::<R>(version, &reply.unwrap())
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
    let JoinGroupResponse { generation_id, member_id, .. } = call(pair, 3, join);
    let sync = SyncGroupRequest {
        group_id: group_id(),
        generation_id,
        member_id: member_id.clone(),
        ..Default::default()
    };
    assert_eq!(call(pair, 3, sync).error_code, Code::NONE);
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
    assert_eq!(call(pair, 3, commit).topics[0].partitions[0].error_code, Code::NONE);
    pair.run_for(Micros::from_ms(SESSION_MS * 3 / 4));
    let heartbeat =
        HeartbeatRequest { group_id: group_id(), generation_id, member_id, ..Default::default() };
    call(pair, 3, heartbeat).error_code
}

#[test]
fn a_commit_that_is_retried_after_an_outage_keeps_no_abandoned_member_in_its_group() {
    assert_eq!(heartbeat_after_late_commit(false), Code::NONE);
    assert_eq!(heartbeat_after_late_commit(true), Code::UNKNOWN_MEMBER_ID);
}

/// librdkafka asks for a new id only if AddPartitionsToTxn or EndTxn fails, and sends EndTxn only
/// after a request that has succeeded.
#[test]
fn a_transaction_that_begins_with_offsets_makes_librdkafka_ask_for_a_new_id_after_a_takeover() {
    let pair = &mut Pair::new(0);
    pair.settle();
    let init = InitProducerIdRequest {
        transactional_id: Some(GROUP.into()),
        transaction_timeout_ms: 60_000,
        ..Default::default()
    };
    let InitProducerIdResponse { producer_id, producer_epoch, .. } = call(pair, 4, init.clone());
    pair.machines[0].kill(Micros::NEVER);
    pair.run_until("the takeover", |it| it.owner == 1 && it.machines[1].serving().is_some());
    let name = || GROUP.to_owned();
    let add = |producer_id, producer_epoch| AddOffsetsToTxnRequest {
        transactional_id: name(),
        group_id: name(),
        producer_id,
        producer_epoch,
    };
    let end = |producer_id, producer_epoch, committed| EndTxnRequest {
        transactional_id: name(),
        producer_id,
        producer_epoch,
        committed,
    };
    let refused = call(pair, 3, add(producer_id, producer_epoch));
    assert_eq!(refused.error_code, Code::UNKNOWN_PRODUCER_ID);
    assert_eq!(call(pair, 1, end(producer_id, producer_epoch, false)).error_code, Code::NONE);
    assert_eq!(call(pair, 0, add(producer_id, producer_epoch)).error_code, Code::NONE);
    for committed in [true, false] {
        let ended = call(pair, 1, end(producer_id, producer_epoch, committed));
        assert_eq!(ended.error_code, Code::UNKNOWN_PRODUCER_ID);
    }
    let new = call(pair, 4, InitProducerIdRequest { producer_id, producer_epoch, ..init });
    assert_eq!(call(pair, 0, add(new.producer_id, new.producer_epoch)).error_code, Code::NONE);
    let aborted = call(pair, 1, end(new.producer_id, new.producer_epoch, false));
    assert_eq!(aborted.error_code, Code::NONE);
}
