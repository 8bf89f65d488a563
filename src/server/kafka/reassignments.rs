//! AlterPartitionReassignments and its listing. A partition has one replica, so a reassignment is a
//! move to another shard. It stays pending until the next start.

use std::collections::HashSet;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::{Admin, ItemError, ItemResult, error_fields};
use crate::access::{Operation, Resource};
use crate::io::Io;
use crate::metadata::cluster::Cluster;
use crate::server::topics::{PartitionMove, Topics};
use crate::types::ShardId;

pub(super) fn alter<I: Io>(
    Admin { cx, topics, cluster, rights, .. }: &mut Admin<'_, I>,
    request: AlterPartitionReassignmentsRequest,
) -> AlterPartitionReassignmentsResponse {
    let (mut moves, mut responses) = (Vec::new(), Vec::new());
    let allowed = rights.check(Operation::Alter, Resource::Cluster).map_err(ItemError::from);
    for topic in request.topics {
        let partitions = Vec::from_iter(topic.partitions.iter().map(|asked| {
            let planned = allowed.clone().and_then(|()| plan(topics, cluster, &topic.name, asked));
            let (error_code, error_message) = error_fields(&planned);
            moves.extend(planned);
            let partition_index = asked.partition_index;
            ReassignedPartition { partition_index, error_code, error_message }
        }));
        responses.push(ReassignedTopic { name: topic.name, partitions });
    }
    let stored = topics.reassign(cx, &moves).map_err(ItemError::from);
    let results = responses.iter_mut().flat_map(|topic| &mut topic.partitions);
    for result in results.filter(|one| one.error_code == Code::NONE) {
        (result.error_code, result.error_message) = error_fields(&stored);
    }
    let (error_code, error_message) = error_fields(&allowed);
    AlterPartitionReassignmentsResponse {
        allow_replication_factor_change: request.allow_replication_factor_change,
        error_code,
        error_message,
        responses,
        ..Default::default()
    }
}

/// The errors repeat no name, because a request may have many partitions under a long one.
fn plan(
    topics: &Topics,
    cluster: &Cluster,
    name: &str,
    asked: &ReassignablePartition,
) -> ItemResult<PartitionMove> {
    let unknown = |why: &str| ItemError(Code::UNKNOWN_TOPIC_OR_PARTITION, why.into());
    let topic = topics.catalogue().topic(name).ok_or_else(|| unknown("there is no such topic"))?;
    let index = asked.partition_index.cast_unsigned();
    let partition = topic.partitions.get(index as usize);
    let partition = partition.ok_or_else(|| unknown("the topic has no such partition"))?;
    let to = match asked.replicas.as_deref() {
        None if topic.moves.contains_key(&index) => partition.shard,
        None => {
            return Err(ItemError(Code::NO_REASSIGNMENT_IN_PROGRESS, "no move is pending".into()));
        }
        Some([only]) => cluster.shard_of_node(*only).ok_or_else(|| needs_one_broker(cluster))?,
        Some([]) => return Err(needs_one_broker(cluster)),
        Some(_) => {
            let why = "ringlog has no replication: set the replication factor to 1";
            return Err(ItemError(Code::INVALID_REPLICATION_FACTOR, why.into()));
        }
    };
    Ok(PartitionMove { topic: topic.clone(), index, to })
}

fn needs_one_broker(cluster: &Cluster) -> ItemError {
    let [first, last] = [0, cluster.ports.len() as u16 - 1].map(|at| cluster.node_id(ShardId(at)));
    ItemError(Code::INVALID_REPLICA_ASSIGNMENT, format!("name one of the ids {first} to {last}"))
}

/// As on a broker, the replicas of a pending move are its target and then its source.
pub(super) fn list<I>(
    Admin { topics, cluster, rights, .. }: &Admin<'_, I>,
    request: &ListPartitionReassignmentsRequest,
) -> ListPartitionReassignmentsResponse {
    let named =
        request.topics.iter().flatten().filter(|it| topics.catalogue().topic(&it.name).is_some());
    let named = named.flat_map(|it| it.partition_indexes.iter().map(|index| (&it.name, *index)));
    let named: HashSet<(&String, i32)> = named.collect();
    let all = rights.topics(topics.catalogue()).map(|topic| {
        let moves = topic.moves.iter().filter_map(|(index, to)| {
            let from = cluster.node_id(topic.partitions.get(*index as usize)?.shard);
            let (partition_index, to) = (index.cast_signed(), cluster.node_id(*to));
            let is_asked =
                request.topics.is_none() || named.contains(&(&topic.name, partition_index));
            is_asked.then(|| OngoingPartitionReassignment {
                partition_index,
                replicas: vec![to, from],
                adding_replicas: vec![to],
                removing_replicas: vec![from],
            })
        });
        OngoingTopicReassignment { name: topic.name.clone(), partitions: moves.collect() }
    });
    let topics = all.filter(|topic| !topic.partitions.is_empty()).collect();
    ListPartitionReassignmentsResponse { topics, ..Default::default() }
}
