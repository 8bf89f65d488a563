//! Answers DescribeQuorum. The server is its own controller, so the quorum has one voter and no
//! observers. It has neither a metadata log nor a controller's listener, so it reports an empty log
//! and no endpoint.

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use crate::access::{Operation, Resource};
use crate::metadata::cluster::Cluster;
use crate::metadata::rights::Rights;
use crate::types::{ShardId, WallMs};

const METADATA_TOPIC: &str = "__cluster_metadata";

pub(super) fn describe(
    cluster: &Cluster,
    request: &DescribeQuorumRequest,
    rights: &Rights,
    now: WallMs,
) -> DescribeQuorumResponse {
    let refusal = |error_code, why| DescribeQuorumResponse {
        error_code,
        error_message: Some(why),
        ..Default::default()
    };
    if let Err(denied) = rights.check(Operation::Describe, Resource::Cluster) {
        return refusal(denied.into(), denied.to_string());
    }
    let is_metadata = |topic: &QuorumRequestTopic| {
        let indexes = topic.partitions.iter().map(|one| one.partition_index);
        topic.topic_name == METADATA_TOPIC && indexes.eq([0])
    };
    if !matches!(&request.topics[..], [only] if is_metadata(only)) {
        return refusal(Code::UNKNOWN_TOPIC_OR_PARTITION, format!("ask for {METADATA_TOPIC}-0"));
    }
    let leader_id = cluster.node_id(ShardId(0));
    let current_voters = vec![QuorumReplica {
        replica_id: leader_id,
        last_fetch_timestamp: now,
        last_caught_up_timestamp: now,
        ..Default::default()
    }];
    let partitions = vec![QuorumPartition { leader_id, current_voters, ..Default::default() }];
    DescribeQuorumResponse {
        topics: vec![QuorumTopic { topic_name: METADATA_TOPIC.into(), partitions }],
        nodes: vec![QuorumNode { node_id: leader_id, ..Default::default() }],
        ..Default::default()
    }
}
