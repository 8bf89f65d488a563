//! Kafka's admin requests: topics, configs, reassignments and log directories. They are translated
//! to the same operations that the native protocol uses.

mod configs;
mod log_dirs;
mod reassignments;
mod topics;

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use ringlog_kafka::{ApiKey, Code, Request, Response};

use super::context::Context;
use super::error::AdminError;
use super::topics::{ReplyTo, Topics};
use crate::io::Io;
use crate::messages::{Call, Caller};
use crate::metadata::cluster::Cluster;
use crate::metadata::named::code;
use crate::metadata::rights::{Denied, Rights};

pub(super) use topics::TopicJobs;

/// The error code and message for one item of a request.
#[derive(Clone)]
pub(super) struct ItemError(pub Code, pub String);

impl From<AdminError> for ItemError {
    fn from(error: AdminError) -> ItemError {
        ItemError(code(error.0), error.1)
    }
}

impl From<Denied> for ItemError {
    fn from(denied: Denied) -> ItemError {
        ItemError(denied.into(), denied.to_string())
    }
}

pub(super) type ItemResult<T = ()> = Result<T, ItemError>;

pub(super) fn invalid(why: &str) -> ItemError {
    ItemError(Code::INVALID_REQUEST, why.to_owned())
}

/// Converts a result to the fields `error_code` and `error_message`.
pub(super) fn error_fields<T>(result: &ItemResult<T>) -> (Code, Option<String>) {
    result
        .as_ref()
        .err()
        .map_or((Code::NONE, None), |ItemError(code, why)| (*code, Some(why.clone())))
}

/// Yields each distinct item of a request, with an error if it is listed more than once.
pub(super) fn distinct<'r, T, K: Hash + Eq>(
    items: &'r [T],
    key: fn(&'r T) -> K,
) -> impl Iterator<Item = (&'r T, ItemResult)> {
    let mut times: HashMap<K, usize> = HashMap::new();
    items.iter().for_each(|item| *times.entry(key(item)).or_default() += 1);
    items.iter().filter_map(move |item| match times.remove(&key(item))? {
        1 => Some((item, Ok(()))),
        _ => Some((item, Err(invalid("the request lists it twice")))),
    })
}

/// A request in progress, and the parts that serve it.
struct Admin<'a, I> {
    cx: &'a mut Context<I>,
    topics: &'a mut Topics,
    caller: Caller,
    cluster: &'a Arc<Cluster>,
    rights: &'a Rights,
}

impl<I> Admin<'_, I> {
    fn reply_to(&self, item: usize) -> ReplyTo {
        ReplyTo::Kafka { caller: self.caller, item }
    }
}

/// The brokers as a client sees them. Inside a native request, a broker's id is its shard's number.
fn brokers<I>(of_listener: Option<Arc<Cluster>>, cx: &Context<I>) -> Arc<Cluster> {
    of_listener.unwrap_or_else(|| {
        let (id, ports) = (cx.dirs.cluster_id().to_owned(), vec![0; cx.shards.len()]);
        Arc::new(Cluster { id, first_node: 0, host: String::new(), ports, creates_topics: false })
    })
}

pub(super) fn handle<I: Io>(
    call: Box<Call>,
    rights: Rights,
    cx: &mut Context<I>,
    topics: &mut Topics,
    jobs: &mut TopicJobs,
) {
    let caller = call.caller;
    let cluster = &brokers(call.cluster, cx);
    let admin = &mut Admin { cx, topics, caller, cluster, rights: &rights };
    let response: Response = match call.request {
        Request::Metadata(request) => return jobs.auto_create(admin, request),
        Request::CreateTopics(request) => return jobs.create(admin, request),
        Request::CreatePartitions(request) => return jobs.grow(admin, request),
        Request::DeleteTopics(request) => return jobs.delete(admin, request),
        Request::DescribeConfigs(request) => configs::describe(admin, request).into(),
        Request::ListConfigResources(request) => {
            configs::list(admin, &request.resource_types).into()
        }
        Request::AlterConfigs(request) => configs::replace(admin, request).into(),
        Request::IncrementalAlterConfigs(request) => configs::update(admin, request).into(),
        Request::DescribeLogDirs(request) => log_dirs::describe(admin, &request).into(),
        Request::AlterReplicaLogDirs(request) => log_dirs::alter(admin, request).into(),
        Request::AlterPartitionReassignments(request) => {
            reassignments::alter(admin, request).into()
        }
        Request::ListPartitionReassignments(request) => reassignments::list(admin, &request).into(),
        _ => unreachable!("other threads answer {:?}", caller.head.api),
    };
    if matches!(caller.head.api, ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs) {
        return caller.respond_when_applied(&cx.shards, &response);
    }
    caller.respond(&cx.shards, &response);
}

/// Returns true if a request only creates topics, and none for which `is_taken` holds.
pub(super) fn only_creates(request: &Request, is_taken: impl Fn(&str) -> bool) -> bool {
    match request {
        Request::CreateTopics(request) => !request.topics.iter().any(|one| is_taken(&one.name)),
        Request::Metadata(request) => {
            !request.topics.iter().flatten().flat_map(|one| &one.name).any(|name| is_taken(name))
        }
        _ => false,
    }
}
