//! DescribeLogDirs and AlterReplicaLogDirs. All shards share the data directories.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::Admin;
use crate::access::{Operation, Resource};
use crate::errors::ErrorCode;
use crate::metadata::named::{NO_ID, Named};
use crate::server::context::Context;
use crate::server::topic_file::absolute;

/// The names by which clients know the data directories.
fn paths<I>(cx: &Context<I>) -> Vec<String> {
    cx.dirs.dirs().iter().map(|dir| absolute(&dir.path).display().to_string()).collect()
}

/// Kafka's tools add up the responses of all brokers, so each shard reports only its partitions.
pub(super) fn describe<I>(
    admin: &Admin<'_, I>,
    request: &DescribeLogDirsRequest,
) -> DescribeLogDirsResponse {
    let (cx, shard) = (&*admin.cx, admin.caller.shard);
    let mut asked: HashMap<&str, HashSet<i32>> = HashMap::new();
    for topic in request.topics.iter().flatten() {
        asked.entry(&topic.topic).or_default().extend(&topic.partitions);
    }
    let is_wanted = |topic: &str, index: u32| {
        let is_asked = asked.get(topic).is_some_and(|all| all.contains(&(index as i32)));
        let entry = admin.topics.catalogue().topic(topic);
        let partition = entry.and_then(|entry| entry.partitions.get(index as usize));
        (is_asked || request.topics.is_none()) && partition.is_some_and(|one| one.shard == shard)
    };
    let paths = paths(cx);
    let visible = admin.rights.visible(admin.topics.catalogue());
    let results = cx.dirs.describe(&visible, &[], &paths).into_iter().map(|dir| {
        let topics = dir.topics.iter().map(|topic| {
            let wanted = topic.partitions.iter().filter(|one| is_wanted(topic.name, one.index));
            let partitions = wanted.map(|one| DescribeLogDirsPartition {
                partition_index: one.index as i32,
                partition_size: one.bytes as i64,
                ..Default::default()
            });
            DescribeLogDirsTopic { name: topic.name.to_owned(), partitions: partitions.collect() }
        });
        let is_online = dir.error == ErrorCode::None.code();
        DescribeLogDirsResult {
            error_code: if is_online { Code::NONE } else { Code::KAFKA_STORAGE_ERROR },
            log_dir: dir.path.to_owned(),
            topics: topics.filter(|topic| !topic.partitions.is_empty()).collect(),
            total_bytes: dir.total_bytes,
            usable_bytes: dir.usable_bytes,
            is_cordoned: false,
        }
    });
    DescribeLogDirsResponse { results: results.collect(), ..Default::default() }
}

/// Accepts only the directory that a partition is in, because a move to another one needs a stopped
/// server. The rollback file of `kafka-reassign-partitions.sh` names that directory.
pub(super) fn alter<I>(
    Admin { cx, topics, rights, .. }: &Admin<'_, I>,
    request: AlterReplicaLogDirsRequest,
) -> AlterReplicaLogDirsResponse {
    let (paths, mut results) = (paths(cx), Vec::new());
    let allowed = rights.check(Operation::Alter, Resource::Cluster).map_err(Code::from);
    for dir in request.dirs {
        let wanted = paths.iter().position(|path| Path::new(path) == Path::new(&dir.path));
        let wanted = allowed.and(wanted.ok_or(Code::LOG_DIR_NOT_FOUND));
        for topic in dir.topics {
            let check = |index| {
                let wanted = wanted?;
                let partition =
                    Named::find(topics.catalogue(), &topic.name, NO_ID).partition(index)?;
                match cx.dirs.place(&topic.name, partition.index) {
                    Some(at) if at == wanted => Ok(()),
                    Some(_) => Err(Code::POLICY_VIOLATION),
                    None => Err(Code::KAFKA_STORAGE_ERROR),
                }
            };
            let partitions = Vec::from_iter(topic.partitions.iter().map(|&partition_index| {
                let error_code = Code::of(check(partition_index));
                AlterReplicaLogDirPartitionResult { partition_index, error_code }
            }));
            results.push(AlterReplicaLogDirTopicResult { topic_name: topic.name, partitions });
        }
    }
    AlterReplicaLogDirsResponse { results, ..Default::default() }
}
