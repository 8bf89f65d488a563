//! Kafka's admin requests: topics, configs, producer ids and log directories. They are translated
//! to the same operations that the native protocol uses.

mod configs;
mod topics;

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, Request, Response};

use super::control::Control;
use super::control::requests::Refused;
use super::dirs::describe::space;
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::policy::place::shard_of;
use crate::shard::kafka::Call;
use crate::shard::kafka::named::code;
use crate::types::ShardId;

pub(super) use topic_file::Job;

/// The error code and message for one item of a request.
struct ItemError(Code, String);

impl From<Refused> for ItemError {
    fn from((error, why): Refused) -> ItemError {
        ItemError(code(error), why)
    }
}

/// Converts a result to the fields `error_code` and `error_message`.
fn error_fields<T>(result: &Result<T, ItemError>) -> (Code, Option<String>) {
    result
        .as_ref()
        .err()
        .map_or((Code::NONE, None), |ItemError(code, why)| (*code, Some(why.clone())))
}

/// Yields each distinct item of a request, with an error if it is listed more than once.
fn distinct<'r, T, K: Hash + Eq>(
    items: &'r [T],
    key: fn(&'r T) -> K,
) -> impl Iterator<Item = (&'r T, Result<(), ItemError>)> {
    let mut times: HashMap<K, usize> = HashMap::new();
    items.iter().for_each(|item| *times.entry(key(item)).or_default() += 1);
    items.iter().filter_map(move |item| match times.remove(&key(item))? {
        1 => Some((item, Ok(()))),
        _ => {
            Some((item, Err(ItemError(Code::INVALID_REQUEST, "the request lists it twice".into()))))
        }
    })
}

impl<I: Io> Control<I> {
    pub(super) fn kafka_request(&mut self, call: Box<Call>) {
        let caller = call.caller;
        if caller.head.api.is_about_groups() {
            if let Err(why) = self.pass_to_groups(call) {
                caller.fail(&self.shards, ErrorCode::Overloaded, &why);
            }
            return;
        }
        let cluster = call.cluster.expect("the native protocol carries only group requests");
        let response: Response = match call.request {
            Request::Metadata(request) => {
                return self.create_for_metadata(caller, cluster, request);
            }
            Request::CreateTopics(request) => return self.create_topics(caller, &cluster, request),
            Request::CreatePartitions(request) => {
                return self.grow_topics(caller, &cluster, request);
            }
            Request::DeleteTopics(request) => return self.delete_topics(caller, request),
            Request::DescribeConfigs(request) => self.describe_configs(&cluster, request).into(),
            Request::ListConfigResources(request) => {
                self.list_resources(&cluster, &request.resource_types, caller.head.version).into()
            }
            Request::AlterConfigs(request) => self.replace_configs(request).into(),
            Request::IncrementalAlterConfigs(request) => self.change_configs(request).into(),
            Request::InitProducerId(request) => self.producer_id(&request).into(),
            Request::DescribeLogDirs(request) => self.dirs_of(caller.shard, &request).into(),
            _ => unreachable!("shards answer {:?}", caller.head.api),
        };
        caller.respond(&self.shards, &response);
    }

    /// Only the first requests come this way, until the shards know the groups' thread.
    fn pass_to_groups(&mut self, call: Box<Call>) -> Result<(), String> {
        let sent = self.groups()?.mailbox().try_send(call);
        sent.map_err(|_| "the group coordinator is busy: try again".into())
    }

    /// Without transactions, a broker allocates a new id even to a producer that has one.
    fn producer_id(&mut self, request: &InitProducerIdRequest) -> InitProducerIdResponse {
        let given = match request.transactional_id {
            Some(_) => Err(Code::UNSUPPORTED_VERSION),
            None => self.new_producer().map_err(|(error, _)| code(error)),
        };
        InitProducerIdResponse {
            throttle_time_ms: 0,
            error_code: Code::of(given),
            producer_id: given.map_or(-1, |given| given.producer_id),
            producer_epoch: given.map_or(-1, |given| given.epoch),
        }
    }

    /// Kafka's tools add up the responses of all brokers, so each shard reports only its
    /// partitions.
    fn dirs_of(&self, shard: ShardId, request: &DescribeLogDirsRequest) -> DescribeLogDirsResponse {
        let mut asked: HashMap<&str, HashSet<i32>> = HashMap::new();
        for topic in request.topics.iter().flatten() {
            asked.entry(&topic.topic).or_default().extend(&topic.partitions);
        }
        let is_wanted = |topic: &str, index: u32| {
            let is_asked = asked.get(topic).is_some_and(|all| all.contains(&(index as i32)));
            (is_asked || request.topics.is_none())
                && shard_of(topic, index, self.shards.len() as u16) == shard
        };
        let results = self.data_dirs.dirs().iter().zip(self.held_by_dir(&[])).map(|(dir, held)| {
            let topics = held.into_iter().map(|(name, all)| {
                let wanted = all.into_iter().filter(|one| is_wanted(name, one.index));
                let partitions = wanted.map(|one| DescribeLogDirsPartition {
                    partition_index: one.index as i32,
                    partition_size: one.bytes as i64,
                    ..Default::default()
                });
                DescribeLogDirsTopic { name: name.to_owned(), partitions: partitions.collect() }
            });
            let (total_bytes, usable_bytes) = space(&dir.path);
            DescribeLogDirsResult {
                error_code: dir.failure().map_or(Code::NONE, |_| Code::KAFKA_STORAGE_ERROR),
                log_dir: super::topic_file::absolute(&dir.path).display().to_string(),
                topics: topics.filter(|topic| !topic.partitions.is_empty()).collect(),
                total_bytes,
                usable_bytes,
                is_cordoned: false,
            }
        });
        DescribeLogDirsResponse { results: results.collect(), ..Default::default() }
    }
}
