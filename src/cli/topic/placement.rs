//! `ringlog topic move` and `create --on-shards`, which choose the shards of partitions. They send
//! Kafka's requests inside native ones, where a broker's id is its shard's number.

use clap::Args;
use ringlog_client::blocking::Client;
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiKey, Code, RequestHead, Response};

use super::call_creating;
use crate::cli::Failure;
use crate::cli::connection::ServerArgs;
use crate::cli::output::print_line;
use crate::errors::ErrorCode;
use crate::protocol::groups::GroupsFrame;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog topic move events --partition 0 --shard 1
  ringlog topic move events --partition 0 --cancel

The move takes effect at the server's next start, and copies no records.
`ringlog topic describe` shows each partition's shard, and the pending moves.")]
pub(super) struct MoveArgs {
    name: String,
    /// The partition to move.
    #[arg(short, long, value_name = "N")]
    partition: u32,
    /// The shard that is to own it, counted from 0.
    #[arg(long, value_name = "N", required_unless_present = "cancel")]
    shard: Option<u16>,
    /// Cancel the partition's pending move.
    #[arg(long, conflicts_with = "shard")]
    cancel: bool,
    #[command(flatten)]
    server: ServerArgs,
}

pub(super) fn reassign(args: &MoveArgs) -> Result<(), Failure> {
    let MoveArgs { name, partition, shard, .. } = args;
    let client = args.server.connect()?;
    let partitions = vec![ReassignablePartition {
        partition_index: partition.cast_signed(),
        replicas: shard.map(|shard| vec![shard.into()]),
    }];
    let topics = vec![ReassignableTopic { name: name.clone(), partitions }];
    let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() }.into();
    let head = RequestHead { api: ApiKey::AlterPartitionReassignments, version: 0, correlation: 0 };
    let frame = call(&client, &head.request("ringlog", &request).bytes, shard.as_slice())?;
    if let Response::AlterPartitionReassignments(response) = head.read_response(&frame)? {
        for result in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            check(&format!("{name}-{partition}"), result.error_code, result.error_message)?;
        }
    }
    let current = client.partition(name, *partition).ok().map(|found| found.shard.0);
    print_line(&match shard.filter(|_| *shard != current) {
        Some(shard) => format!("{name}-{partition} moves to shard {shard} at the next start"),
        None => format!("{name}-{partition} stays on its shard"),
    })
}

/// Creates a topic with one partition on each of `shards`, and returns its id. Returns `None` if it
/// exists and `may_exist`.
pub(super) fn create(
    client: &Client,
    name: &str,
    shards: &[u16],
    configs: &[(&str, &str)],
    may_exist: bool,
) -> Result<Option<[u8; 16]>, Failure> {
    let assign = |(partition_index, shard): (i32, &u16)| CreatableReplicaAssignment {
        partition_index,
        broker_ids: vec![(*shard).into()],
    };
    let setting = |&(key, value): &(&str, &str)| CreatableTopicConfig {
        name: key.into(),
        value: Some(value.into()),
    };
    let topics = vec![CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..).zip(shards).map(assign).collect(),
        configs: configs.iter().map(setting).collect(),
    }];
    let request = CreateTopicsRequest { topics, ..Default::default() }.into();
    let head = RequestHead { api: ApiKey::CreateTopics, version: 7, correlation: 0 };
    let frame = call(client, &head.request("ringlog", &request).bytes, shards)?;
    let Response::CreateTopics(mut response) = head.read_response(&frame)? else {
        unreachable!("it was read as this API's")
    };
    let result = response.topics.pop().ok_or(Failure("the server's response is empty".into()))?;
    if may_exist && result.error_code.0 == ErrorCode::TopicAlreadyExists.code() {
        return Ok(None);
    }
    check(name, result.error_code, result.error_message).map(|()| Some(result.topic_id))
}

/// Sends a Kafka request that names these `shards`, and returns the response's frame.
fn call(client: &Client, frame: &[u8], shards: &[u16]) -> Result<Vec<u8>, Failure> {
    let count = client.info().shards.len();
    if let Some(shard) = shards.iter().find(|shard| usize::from(**shard) >= count) {
        return Err(Failure(format!("there is no shard {shard}: give a number below {count}")));
    }
    Ok(call_creating(client, &GroupsFrame(frame), shards.len() as u32)?.body().to_vec())
}

fn check(subject: &str, code: Code, why: Option<String>) -> Result<(), Failure> {
    if code == Code::NONE {
        return Ok(());
    }
    Err(Failure(format!("{subject}: {}", why.unwrap_or_else(|| code.to_string()))))
}
