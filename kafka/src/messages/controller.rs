//! The requests that a Kafka cluster's controller answers: reassignments and its quorum.

use crate::{Code, TopicId};

table! {
    AlterPartitionReassignmentsRequest {
        timeout_ms: i32 = 60_000,
        allow_replication_factor_change: bool [1..] = true,
        topics: Vec<ReassignableTopic>,
    }
    ReassignableTopic {
        name: String,
        partitions: Vec<ReassignablePartition>,
    }
    ReassignablePartition {
        partition_index: i32,
        replicas: Option<Vec<i32>>,
    }
    AlterPartitionReassignmentsResponse {
        throttle_time_ms: i32,
        allow_replication_factor_change: bool [1..] = true,
        error_code: Code,
        error_message: Option<String>,
        responses: Vec<ReassignedTopic>,
    }
    ReassignedTopic {
        name: String,
        partitions: Vec<ReassignedPartition>,
    }
    ReassignedPartition {
        partition_index: i32,
        error_code: Code,
        error_message: Option<String>,
    }
    DescribeQuorumRequest {
        topics: Vec<QuorumRequestTopic>,
    }
    QuorumRequestTopic {
        topic_name: String,
        partitions: Vec<QuorumRequestPartition>,
    }
    QuorumRequestPartition {
        partition_index: i32,
    }
    DescribeQuorumResponse {
        error_code: Code,
        error_message: Option<String> [2..],
        topics: Vec<QuorumTopic>,
        nodes: Vec<QuorumNode> [2..],
    }
    QuorumTopic {
        topic_name: String,
        partitions: Vec<QuorumPartition>,
    }
    QuorumPartition {
        partition_index: i32,
        error_code: Code,
        error_message: Option<String> [2..],
        leader_id: i32,
        leader_epoch: i32,
        high_watermark: i64,
        current_voters: Vec<QuorumReplica>,
        observers: Vec<QuorumReplica>,
    }
    QuorumReplica {
        replica_id: i32,
        replica_directory_id: TopicId [2..],
        log_end_offset: i64,
        last_fetch_timestamp: i64 [1..] = -1,
        last_caught_up_timestamp: i64 [1..] = -1,
    }
    QuorumNode {
        node_id: i32,
        listeners: Vec<QuorumListener>,
    }
    QuorumListener {
        name: String,
        host: String,
        port: u16,
    }
}
