//! Asks the partitions for their open transactions. One that the coordinator does not know hangs.

use std::collections::{BTreeMap, BTreeSet};

use ringlog_client::blocking::Client;
use ringlog_kafka::messages::{DescribeProducersRequest, ProducersRequestTopic};
use ringlog_kafka::{ApiKey, RequestHead, Response};

use crate::cli::Failure;
use crate::cli::connection::failed;
use crate::protocol::groups::GroupsFrame;
use crate::types::ShardId;

const HEAD: RequestHead =
    RequestHead { api: ApiKey::DescribeProducers, version: 0, correlation: 0 };
/// This many partitions go into one request, so that its response stays small.
const PARTITIONS_PER_REQUEST: usize = 16;

/// A transaction as one of its partitions has it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PartitionTransaction {
    pub topic: String,
    pub partition: i32,
    pub start_offset: i64,
    pub producer_id: i64,
    pub producer_epoch: i16,
}

/// The open transactions of all partitions that the client may read.
pub(super) fn open_in_partitions(
    client: &Client,
) -> Result<BTreeSet<PartitionTransaction>, Failure> {
    let mut open = BTreeSet::new();
    for (name, topic) in client.list_topics().map_err(failed)? {
        let mut by_shard: BTreeMap<u16, Vec<i32>> = BTreeMap::new();
        for partition in topic.partitions.iter().filter(|one| one.error == 0) {
            by_shard.entry(partition.shard.0).or_default().push(partition.index as i32);
        }
        for (shard, partitions) in by_shard {
            for chunk in partitions.chunks(PARTITIONS_PER_REQUEST) {
                let asked =
                    ProducersRequestTopic { name: name.clone(), partition_indexes: chunk.into() };
                open.extend(open_in(client, ShardId(shard), asked)?);
            }
        }
    }
    Ok(open)
}

fn open_in(
    client: &Client,
    shard: ShardId,
    asked: ProducersRequestTopic,
) -> Result<Vec<PartitionTransaction>, Failure> {
    let topic = asked.name.clone();
    let request = HEAD.request("ringlog", &DescribeProducersRequest { topics: vec![asked] }.into());
    let body = client.call(shard, &GroupsFrame(&request.bytes)).map_err(failed)?;
    let Response::DescribeProducers(response) = HEAD.read_response(&body)? else {
        unreachable!("it was read as this API's");
    };
    let mut open = Vec::new();
    for partition in response.topics.into_iter().flat_map(|one| one.partitions) {
        let producers = partition.active_producers.iter();
        let producers = producers.filter(|one| one.current_txn_start_offset >= 0);
        open.extend(producers.map(|one| PartitionTransaction {
            topic: topic.clone(),
            partition: partition.partition_index,
            start_offset: one.current_txn_start_offset,
            producer_id: one.producer_id,
            producer_epoch: one.producer_epoch as i16,
        }));
    }
    Ok(open)
}
