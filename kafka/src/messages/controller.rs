//! The requests that a Kafka cluster's controller answers: reassignments and its quorum.

use crate::{Code, TopicId};

table! {
    #[non_exhaustive]
    AlterPartitionReassignmentsRequest {
        timeout_ms: i32 = 60_000,
        allow_replication_factor_change: bool [1..] = true,
        topics: Vec<ReassignableTopic>,
    }
    #[non_exhaustive]
    ReassignableTopic {
        name: String,
        partitions: Vec<ReassignablePartition>,
    }
    #[non_exhaustive]
    ReassignablePartition {
        partition_index: i32,
        replicas: Option<Vec<i32>>,
    }
    #[non_exhaustive]
    AlterPartitionReassignmentsResponse {
        throttle_time_ms: i32,
        allow_replication_factor_change: bool [1..] = true,
        error_code: Code,
        error_message: Option<String>,
        responses: Vec<ReassignedTopic>,
    }
    #[non_exhaustive]
    ReassignedTopic {
        name: String,
        partitions: Vec<ReassignedPartition>,
    }
    #[non_exhaustive]
    ReassignedPartition {
        partition_index: i32,
        error_code: Code,
        error_message: Option<String>,
    }
    #[non_exhaustive]
    DescribeQuorumRequest {
        topics: Vec<QuorumRequestTopic>,
    }
    #[non_exhaustive]
    QuorumRequestTopic {
        topic_name: String,
        partitions: Vec<QuorumRequestPartition>,
    }
    #[non_exhaustive]
    QuorumRequestPartition {
        partition_index: i32,
    }
    #[non_exhaustive]
    DescribeQuorumResponse {
        error_code: Code,
        error_message: Option<String> [2..],
        topics: Vec<QuorumTopic>,
        nodes: Vec<QuorumNode> [2..],
    }
    #[non_exhaustive]
    QuorumTopic {
        topic_name: String,
        partitions: Vec<QuorumPartition>,
    }
    #[non_exhaustive]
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
    #[non_exhaustive]
    QuorumReplica {
        replica_id: i32,
        replica_directory_id: TopicId [2..],
        log_end_offset: i64,
        last_fetch_timestamp: i64 [1..] = -1,
        last_caught_up_timestamp: i64 [1..] = -1,
    }
    #[non_exhaustive]
    QuorumNode {
        node_id: i32,
        listeners: Vec<QuorumListener>,
    }
    #[non_exhaustive]
    QuorumListener {
        name: String,
        host: String,
        port: u16,
    }
}
