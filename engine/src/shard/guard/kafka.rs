//! The right that each Kafka request needs, as on a broker.

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::is_internal_topic;
use ringlog_kafka::{Code, ParsedRequest, Request, Response};

use super::access::access_failure;
use crate::access::Operation::{
    Alter, ClusterAction, Delete, Describe, DescribeConfigs, Read, Write,
};
use crate::access::Resource;
use crate::metadata::rights::Rights;

/// Returns `None` if the right is granted, and otherwise makes a response with the error.
macro_rules! unless {
    ($denied:expr, $response:ident $(, $field:ident: $value:expr)*) => {
        $response { error_code: $denied?.into(), $($field: $value,)* ..Default::default() }
            .into()
    };
}

/// The response to a request that is refused as a whole.
pub(in crate::shard) fn refusal(rights: &Rights, received: &ParsedRequest) -> Option<Response> {
    let request = &received.request;
    let group = |operation, name| rights.check(operation, Resource::Group(name)).err();
    Some(match request {
        Request::JoinGroup(r) => {
            unless!(group(Read, &r.group_id), JoinGroupResponse, protocol_name: Some("".into()))
        }
        Request::SyncGroup(r) => unless!(group(Read, &r.group_id), SyncGroupResponse),
        Request::Heartbeat(r) => unless!(group(Read, &r.group_id), HeartbeatResponse),
        Request::LeaveGroup(r) => unless!(group(Read, &r.group_id), LeaveGroupResponse),
        // These two also need Read on each topic.
        Request::OffsetCommit(r) => commit_refused(r, group(Read, &r.group_id)?.into()).into(),
        Request::OffsetDelete(r) => unless!(group(Delete, &r.group_id), OffsetDeleteResponse),
        Request::InitProducerId(r) => {
            let denied = rights.check_init_producer(r.transactional_id.as_deref()).err();
            unless!(denied, InitProducerIdResponse, producer_epoch: -1)
        }
        Request::AddPartitionsToTxn(_)
        | Request::AddOffsetsToTxn(_)
        | Request::TxnOffsetCommit(_)
        | Request::EndTxn(_)
        | Request::WriteTxnMarkers(_) => transaction_refused(rights, received)?,
        Request::ElectLeaders(_)
        | Request::ListPartitionReassignments(_)
        | Request::DescribeLogDirs(_)
        | Request::ListConfigResources(_)
        | Request::DescribeClientQuotas(_)
        | Request::DescribeAcls(_)
        | Request::DescribeUserScramCredentials(_)
        | Request::CreateAcls(_)
        | Request::DeleteAcls(_)
        | Request::AlterUserScramCredentials(_) => cluster_refused(rights, request)?,
        // Their handlers check each item that the request names, or that the response lists.
        Request::Produce(_) // Write, on topic and transactional id
        | Request::Fetch(_) // Read
        | Request::DescribeProducers(_) // Read
        | Request::ListOffsets(_) // Describe
        | Request::OffsetForLeaderEpoch(_) // Describe
        | Request::Metadata(_) // Describe; Create for auto-creation
        | Request::DescribeTopicPartitions(_) // Describe
        | Request::FindCoordinator(_) // Describe
        | Request::OffsetFetch(_) // Describe, on group and topic
        | Request::DescribeGroups(_) // Describe
        | Request::ListGroups(_) // Describe
        | Request::ConsumerGroupHeartbeat(_) // Read on the group, Describe on its topics
        | Request::ConsumerGroupDescribe(_) // Describe, on group and topic
        | Request::DescribeQuorum(_) // Describe, on the cluster
        | Request::AlterPartitionReassignments(_) // Alter, on the cluster
        | Request::AlterReplicaLogDirs(_) // Alter, on the cluster
        | Request::DescribeTransactions(_) // Describe, on id and topic
        | Request::ListTransactions(_) // Describe
        | Request::CreateTopics(_) // Create, on topic or cluster
        | Request::CreatePartitions(_) // Alter
        | Request::DeleteTopics(_) // Delete
        | Request::DeleteRecords(_) // Delete
        | Request::DeleteGroups(_) // Delete
        | Request::DescribeConfigs(_) // DescribeConfigs
        | Request::AlterConfigs(_) // AlterConfigs
        | Request::IncrementalAlterConfigs(_) => return None, // AlterConfigs
        // These need no right.
        Request::ApiVersions(_) | Request::DescribeCluster(_) => return None,
        Request::SaslHandshake(_) | Request::SaslAuthenticate(_) => return None,
        // Every client is refused.
        Request::ShareGroupHeartbeat(_) => return None,
    })
}

fn cluster_refused(rights: &Rights, request: &Request) -> Option<Response> {
    let cluster = |operation| rights.check(operation, Resource::Cluster).err();
    Some(match request {
        Request::ElectLeaders(r) => election_refused(r, cluster(Alter)?.into()).into(),
        Request::ListPartitionReassignments(_) => {
            unless!(cluster(Describe), ListPartitionReassignmentsResponse)
        }
        Request::DescribeLogDirs(_) => unless!(cluster(Describe), DescribeLogDirsResponse),
        Request::ListConfigResources(_) => {
            unless!(cluster(DescribeConfigs), ListConfigResourcesResponse)
        }
        Request::DescribeClientQuotas(_) => {
            unless!(cluster(DescribeConfigs), DescribeClientQuotasResponse)
        }
        Request::DescribeAcls(_) | Request::DescribeUserScramCredentials(_) => {
            let denied = cluster(Describe)?;
            access_failure(request, denied.into(), denied.to_string())
        }
        Request::CreateAcls(_) | Request::DeleteAcls(_) | Request::AlterUserScramCredentials(_) => {
            let denied = cluster(Alter)?;
            access_failure(request, denied.into(), denied.to_string())
        }
        _ => unreachable!("the request needs no right on the cluster"),
    })
}

fn transaction_refused(rights: &Rights, received: &ParsedRequest) -> Option<Response> {
    let id = |name| rights.check(Write, Resource::TransactionalId(name)).err();
    let group = |name| rights.check(Read, Resource::Group(name)).err();
    Some(match &received.request {
        // These versions are for brokers.
        Request::AddPartitionsToTxn(_) if received.head.version >= 4 => {
            unless!(
                rights.check(ClusterAction, Resource::Cluster).err(),
                AddPartitionsToTxnResponse
            )
        }
        Request::AddPartitionsToTxn(r) => addition_refused(rights, r)?.into(),
        Request::AddOffsetsToTxn(r) => {
            unless!(id(&r.transactional_id).or_else(|| group(&r.group_id)), AddOffsetsToTxnResponse)
        }
        // This one also needs Read on each topic.
        Request::TxnOffsetCommit(r) => {
            let denied = id(&r.transactional_id).or_else(|| group(&r.group_id))?;
            txn_commit_refused(r, denied.into()).into()
        }
        Request::EndTxn(r) => unless!(id(&r.transactional_id), EndTxnResponse),
        Request::WriteTxnMarkers(r) => markers_refused(rights, r)?.into(),
        _ => unreachable!("the request changes no transaction"),
    })
}

pub fn commit_refused(request: &OffsetCommitRequest, error_code: Code) -> OffsetCommitResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|one| OffsetCommitResponsePartition {
            partition_index: one.partition_index,
            error_code,
        });
        let (name, topic_id) = (topic.name.clone(), topic.topic_id);
        OffsetCommitResponseTopic { name, topic_id, partitions: partitions.collect() }
    });
    OffsetCommitResponse { throttle_time_ms: 0, topics: topics.collect() }
}

pub fn txn_commit_refused(
    request: &TxnOffsetCommitRequest,
    error_code: Code,
) -> TxnOffsetCommitResponse {
    let topics = request.topics.iter().map(|topic| {
        let indexes = topic.partitions.iter().map(|one| one.partition_index);
        let partitions =
            indexes.map(|partition_index| TxnPartitionResult { partition_index, error_code });
        let (name, topic_id) = (topic.name.clone(), topic.topic_id);
        TxnOffsetCommitResponseTopic { name, topic_id, partitions: partitions.collect() }
    });
    TxnOffsetCommitResponse { throttle_time_ms: 0, topics: topics.collect() }
}

/// A producer's partitions are added all or none, and those of internal topics never.
fn addition_refused(
    rights: &Rights,
    request: &AddPartitionsToTxnRequest,
) -> Option<AddPartitionsToTxnResponse> {
    let (id, topics) = (&request.v3_and_below_transactional_id, &request.v3_and_below_topics);
    let on_id = rights.check(Write, Resource::TransactionalId(id)).map_err(Code::from);
    let on_topic = |topic: &AddPartitionsToTxnTopic| {
        on_id?;
        if is_internal_topic(&topic.name) {
            return Err(Code::TOPIC_AUTHORIZATION_FAILED);
        }
        Ok(rights.check_topic(Write, &topic.name)?)
    };
    let verdicts: Vec<_> = topics.iter().map(on_topic).collect();
    let is_refused = on_id.is_err() || verdicts.iter().any(Result::is_err);
    let results = topics.iter().zip(verdicts).map(|(topic, verdict)| {
        topic.results(|_| verdict.err().unwrap_or(Code::OPERATION_NOT_ATTEMPTED))
    });
    is_refused.then(|| AddPartitionsToTxnResponse {
        results_by_topic_v3_and_below: results.collect(),
        ..Default::default()
    })
}

/// Operators have Alter on the cluster, and brokers have ClusterAction.
fn markers_refused(
    rights: &Rights,
    request: &WriteTxnMarkersRequest,
) -> Option<WriteTxnMarkersResponse> {
    if rights.allows(ClusterAction, Resource::Cluster) {
        return None;
    }
    let denied = rights.check(Alter, Resource::Cluster).err()?;
    Some(request.response(|_, _, _| denied.into()))
}

fn election_refused(request: &ElectLeadersRequest, error_code: Code) -> ElectLeadersResponse {
    let refused =
        |&partition_id| ElectedPartition { partition_id, error_code, error_message: None };
    let results = request.topic_partitions.iter().flatten().map(|asked| ReplicaElectionResult {
        topic: asked.topic.clone(),
        partition_result: asked.partitions.iter().map(refused).collect(),
    });
    let replica_election_results = results.collect();
    ElectLeadersResponse { throttle_time_ms: 0, error_code, replica_election_results }
}
