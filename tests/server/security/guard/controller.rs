//! The rights that reassignments and the description of the quorum need.

use ringlog_wire::protocol::groups::GroupsFrame;

use super::*;
use crate::support::kafka::{frame, reassignment, response};

#[test]
fn a_move_needs_alter_on_the_cluster_in_both_protocols_and_the_quorum_needs_describe() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    guarded.create("t");
    let (mut kafka, mut wrapping) = (guarded.kafka("alice"), guarded.native("alice"));
    let frame = frame(0, reassignment(("t", 0), Some(&[99])), &[]);
    let decode =
        |it: &[u8]| response::<ringlog_kafka::messages::AlterPartitionReassignmentsRequest>(0, it);
    for (right, may_describe, code) in [
        (right(ALL, TOPIC, "t"), false, Code::CLUSTER_AUTHORIZATION_FAILED),
        (on_cluster(DESCRIBE), true, Code::CLUSTER_AUTHORIZATION_FAILED),
        (on_cluster(ALTER), true, Code::INVALID_REPLICA_ASSIGNMENT),
    ] {
        guarded.set_rights(&[right]);
        let wrapped = wrapping.call(&native(&GroupsFrame(&frame))).unwrap().split_off(BODY_AT);
        for response in [kafka.call(&frame).unwrap(), wrapped] {
            assert_eq!(decode(&response).responses[0].partitions[0].error_code, code);
        }
        let quorum = kafka.ask(2, DescribeQuorumRequest::default());
        assert_eq!(quorum.error_code != Code::CLUSTER_AUTHORIZATION_FAILED, may_describe);
    }
}
