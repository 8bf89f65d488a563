//! CreateTopics, CreatePartitions, DeleteTopics, and auto-creation by Metadata. A request may list
//! many topics, and stays a [`Job`] until the shards have opened or closed all of them.

use std::collections::HashSet;
use std::sync::Arc;

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::is_internal_topic;
use ringlog_kafka::{Code, Response};

use super::configs::source_number;
use super::{Admin, ItemError, ItemResult, distinct, error_fields, invalid};
use crate::access::{Operation, Resource};
use crate::io::Io;
use crate::messages::Caller;
use crate::metadata::cluster::Cluster;
use crate::metadata::named::{NO_ID, Named, once_each};
use crate::metadata::rights::Rights;
use crate::server::context::Context;
use crate::server::error::AdminResult;
use crate::server::topic_config::{INTERNAL_TOPIC_SETTINGS, SettingRow};
use crate::server::topic_file::topic_id;
use crate::server::topics::{ChangeOutcome, ReplyTo, Topics};
use crate::throttle::LogThrottle;
use crate::types::ShardId;

/// The topic limit of CreateTopics, whose response lists all settings of each topic.
const CREATED_MAX: usize = 10_000;
/// The auto-creation limit of one Metadata request. The client retries for the rest.
const AUTO_CREATED_MAX: usize = 100;

#[derive(Default)]
pub(in crate::server) struct TopicJobs {
    jobs: Vec<Job>,
    auto_create_log: LogThrottle,
}

struct Job {
    caller: Caller,
    /// Topics that the shards are still opening or closing.
    left: usize,
    outcome: Outcome,
}

enum Outcome {
    Created(CreateTopicsResponse),
    Grown(CreatePartitionsResponse),
    Deleted(DeleteTopicsResponse),
    /// The response is built once the topics exist.
    Metadata(Arc<Cluster>, MetadataRequest, Rights),
}

impl Outcome {
    fn fail(&mut self, item: usize, error: ItemError) {
        let error = (error.0, Some(error.1));
        match self {
            Outcome::Created(all) => {
                (all.topics[item].error_code, all.topics[item].error_message) = error
            }
            Outcome::Grown(all) => {
                (all.results[item].error_code, all.results[item].error_message) = error
            }
            Outcome::Deleted(all) => {
                (all.responses[item].error_code, all.responses[item].error_message) = error;
            }
            Outcome::Metadata(..) => {} // the partition is shown without a leader
        }
    }
}

impl TopicJobs {
    /// Records the result for one topic of a request, and responds after the last.
    pub fn finish_item<I: Io>(
        &mut self,
        cx: &Context<I>,
        topics: &Topics,
        caller: Caller,
        item: usize,
        result: AdminResult<ChangeOutcome>,
    ) {
        let Some(at) = self.jobs.iter().position(|job| job.caller == caller) else { return };
        let mut job = self.jobs.swap_remove(at);
        match (result, &job.outcome) {
            (Ok(ChangeOutcome::Created { entry, .. }), Outcome::Metadata(..)) => {
                tracing::info!("created topic {}, which a Kafka client asked for", entry.name);
            }
            (Err((_, why)), Outcome::Metadata(..)) => self.log_not_created(cx, "a topic", &why),
            (Err(error), _) => job.outcome.fail(item, error.into()),
            (Ok(_), _) => {}
        }
        self.respond_or_wait(cx, topics, Job { left: job.left - 1, ..job });
    }

    fn respond_or_wait<I>(&mut self, cx: &Context<I>, topics: &Topics, job: Job) {
        let response: Response = match job.outcome {
            _ if job.left > 0 => return self.jobs.push(job),
            Outcome::Created(response) => response.into(),
            Outcome::Grown(response) => response.into(),
            Outcome::Deleted(response) => response.into(),
            Outcome::Metadata(cluster, request, rights) => {
                let version = job.caller.head.version;
                cluster.metadata(&rights, topics.catalogue(), &request, version).into()
            }
        };
        // The client's next request may go to any shard, which must know the new catalogue.
        job.caller.respond_when_applied(&cx.shards, &response);
    }

    /// A Metadata response has no field for the reason.
    fn log_not_created<I: Io>(&mut self, cx: &Context<I>, what: &str, why: &str) {
        if self.auto_create_log.allow(cx.disk.now()).is_some() {
            tracing::warn!("{what}, which a Kafka client asks for, is not created: {why}");
        }
    }

    fn start<I>(&mut self, admin: &Admin<'_, I>, left: usize, outcome: Outcome) {
        self.respond_or_wait(admin.cx, admin.topics, Job { caller: admin.caller, left, outcome });
    }

    pub(super) fn auto_create<I: Io>(
        &mut self,
        admin: &mut Admin<'_, I>,
        request: MetadataRequest,
    ) {
        let (catalogue, mut left) = (Arc::clone(admin.topics.catalogue()), 0);
        let (missing, rights) = (admin.cluster.to_create(&catalogue, &request), admin.rights);
        for name in missing.filter(|name| rights.may_auto_create(name)).take(AUTO_CREATED_MAX) {
            // Lag monitors ask for the internal topics before any group has made them.
            let (partitions, settings) = if is_internal_topic(name) {
                (1, INTERNAL_TOPIC_SETTINGS)
            } else {
                (admin.cx.config.kafka.partitions, &[][..])
            };
            match admin.topics.plan(admin.cx, name, partitions, settings) {
                Ok(plan) => {
                    admin.topics.create(admin.reply_to(0), plan);
                    left += 1;
                }
                Err((_, why)) => self.log_not_created(admin.cx, &format!("topic {name}"), &why),
            }
        }
        let outcome = Outcome::Metadata(Arc::clone(admin.cluster), request, rights.clone());
        self.start(admin, left, outcome);
    }

    pub(super) fn create<I: Io>(&mut self, admin: &mut Admin<'_, I>, request: CreateTopicsRequest) {
        let (mut response, mut left) = (CreateTopicsResponse::default(), 0);
        for (item, (asked, is_once)) in distinct(&request.topics, |one| &one.name).enumerate() {
            let reply_to = (!request.validate_only).then_some(admin.reply_to(item));
            let created = if request.topics.len() <= CREATED_MAX {
                is_once.and_then(|()| create_one(admin, asked, reply_to))
            } else {
                Err(invalid(&format!("name at most {CREATED_MAX} topics in a request")))
            };
            left += usize::from(created.is_ok() && reply_to.is_some());
            let (name, (error_code, error_message)) = (asked.name.clone(), error_fields(&created));
            let rest = created.unwrap_or_default();
            response.topics.push(CreatableTopicResult { name, error_code, error_message, ..rest });
        }
        self.start(admin, left, Outcome::Created(response));
    }

    pub(super) fn grow<I: Io>(
        &mut self,
        admin: &mut Admin<'_, I>,
        request: CreatePartitionsRequest,
    ) {
        let (mut response, mut left) = (CreatePartitionsResponse::default(), 0);
        for (item, (asked, is_once)) in distinct(&request.topics, |one| &one.name).enumerate() {
            let reply_to = (!request.validate_only).then_some(admin.reply_to(item));
            let grown = is_once.and_then(|()| grow_one(admin, asked, reply_to));
            left += usize::from(grown.is_ok() && reply_to.is_some());
            let (name, (error_code, error_message)) = (asked.name.clone(), error_fields(&grown));
            response.results.push(CreatePartitionsTopicResult { name, error_code, error_message });
        }
        self.start(admin, left, Outcome::Grown(response));
    }

    pub(super) fn delete<I: Io>(&mut self, admin: &mut Admin<'_, I>, request: DeleteTopicsRequest) {
        let by_name = request.topic_names.into_iter().map(|name| (Some(name), NO_ID));
        let asked = request.topics.into_iter().map(|one| (one.name, one.topic_id)).chain(by_name);
        let (mut responses, mut topics, mut ids) = (Vec::new(), Vec::new(), HashSet::new());
        for (item, (name, id)) in once_each(asked, Clone::clone).enumerate() {
            let catalogue = Arc::clone(admin.topics.catalogue());
            let (rights, asked) = (admin.rights, name.as_deref().unwrap_or_default());
            let found = Named::authorized(rights, Operation::Describe, &catalogue, asked, id).0;
            let deleted = found.map_err(not_found).and_then(|topic| {
                rights.check_topic(Operation::Delete, &topic.name)?;
                not_internal(&topic.name)?;
                let entry = admin.topics.plan_delete(&topic.name)?;
                if !ids.insert(entry.id) {
                    return Err(invalid("the request lists it by its name and by its id"));
                }
                topics.push((admin.reply_to(item), entry));
                Ok(())
            });
            let (error_code, error_message) = error_fields(&deleted);
            let (name, topic_id) = found.map_or((name, id), |t| (Some(t.name.clone()), t.id));
            responses.push(DeletableTopicResult { name, topic_id, error_code, error_message });
        }
        let outcome = Outcome::Deleted(DeleteTopicsResponse { responses, ..Default::default() });
        admin.topics.delete(admin.cx, topics);
        self.start(admin, ids.len(), outcome);
    }
}

/// Without `reply_to`, the request is only validated.
fn create_one<I: Io>(
    admin: &mut Admin<'_, I>,
    asked: &CreatableTopic,
    reply_to: Option<ReplyTo>,
) -> ItemResult<CreatableTopicResult> {
    admin.rights.check_create(&asked.name)?;
    not_internal(&asked.name)?;
    let partitions = partitions_of(admin, asked)?.unwrap_or(admin.cx.config.kafka.partitions);
    let mut assigned = Vec::from_iter(&asked.assignments);
    assigned.sort_by_key(|one| one.partition_index);
    let is_whole = (0..).zip(&assigned).all(|(index, one)| one.partition_index == index);
    let shards = shards_of(admin, assigned.iter().map(|one| &one.broker_ids[..]), is_whole)?;
    let mut configs = Vec::new();
    for CreatableTopicConfig { name, value } in &asked.configs {
        let missing = || ItemError(Code::INVALID_CONFIG, format!("{name:?} needs a value"));
        configs.push((name.as_str(), value.as_deref().ok_or_else(missing)?));
    }
    let mut plan = admin.topics.plan(admin.cx, &asked.name, partitions, &configs)?;
    plan.shards = shards;
    let setting = |row: &SettingRow| {
        let (value, source) = row.as_given();
        CreatableTopicConfigs {
            name: row.name.to_owned(),
            value: Some(value.to_owned()),
            config_source: source_number(source),
            ..Default::default()
        }
    };
    let topic_id = reply_to.map_or(NO_ID, |_| topic_id(&plan.topic.id).into_bytes());
    let mut result = CreatableTopicResult { topic_id, ..Default::default() };
    if admin.rights.allows(Operation::DescribeConfigs, Resource::Topic(&asked.name)) {
        (result.num_partitions, result.replication_factor) = (partitions as i32, 1);
        result.configs = Some(plan.settings.rows.iter().map(setting).collect());
    } else {
        result.topic_config_error_code = Code::TOPIC_AUTHORIZATION_FAILED;
    }
    if let Some(reply_to) = reply_to {
        admin.topics.create(reply_to, plan);
    }
    Ok(result)
}

fn grow_one<I: Io>(
    admin: &mut Admin<'_, I>,
    asked: &CreatePartitionsTopic,
    reply_to: Option<ReplyTo>,
) -> ItemResult {
    admin.rights.check_topic(Operation::Alter, &asked.name)?;
    let total = u32::try_from(asked.count).unwrap_or(0);
    let entry = admin.topics.plan_growth(admin.cx, &asked.name, total)?;
    let mut shards = Vec::new();
    if let Some(assigned) = &asked.assignments {
        let brokers = assigned.iter().map(|one| &one.broker_ids[..]);
        shards =
            shards_of(admin, brokers, entry.partitions.len() + assigned.len() == total as usize)?;
    }
    if let Some(reply_to) = reply_to {
        admin.topics.add_partitions(reply_to, entry, total, shards);
    }
    Ok(())
}

fn not_found(code: Code) -> ItemError {
    let is_denied = code == Code::TOPIC_AUTHORIZATION_FAILED;
    let why = if is_denied { "not authorized for the topic" } else { "there is no such topic" };
    ItemError(code, why.into())
}

fn not_internal(name: &str) -> ItemResult {
    let why = "this internal topic holds groups or transactions and is managed by the server";
    if is_internal_topic(name) { Err(invalid(why)) } else { Ok(()) }
}

/// Returns the requested partition count; `None` means the server's default.
fn partitions_of<I>(admin: &Admin<'_, I>, asked: &CreatableTopic) -> ItemResult<Option<u32>> {
    let factor = match asked.replication_factor {
        2.. if admin.cx.config.kafka.accepts_any_replication => 1,
        factor => factor,
    };
    match (&asked.assignments[..], asked.num_partitions, factor) {
        ([], -1, -1 | 1) => Ok(None),
        ([], count @ 1.., -1 | 1) => Ok(Some(count as u32)),
        ([], count, -1 | 1) => {
            Err(ItemError(Code::INVALID_PARTITIONS, format!("{count} partitions: give 1 or more")))
        }
        ([], _, factor) => {
            let why = format!(
                "replication factor {factor}: ringlog has no replication, and the brokers that it \
                 reports are the shards of one server; give 1, or start it with \
                 --kafka-any-replication"
            );
            Err(ItemError(Code::INVALID_REPLICATION_FACTOR, why))
        }
        (assigned, -1, -1) => Ok(Some(assigned.len() as u32)),
        _ => {
            Err(invalid("give either an assignment, or the partitions and the replication factor"))
        }
    }
}

/// Returns the shard of each partition in a replica assignment, which is that of its first broker.
fn shards_of<'a, I>(
    Admin { cx, cluster, .. }: &Admin<'_, I>,
    brokers: impl Iterator<Item = &'a [i32]>,
    is_whole: bool,
) -> ItemResult<Vec<ShardId>> {
    let shard = |ids: &[i32]| {
        let is_valid = (ids.len() == 1 || cx.config.kafka.accepts_any_replication)
            && ids.iter().all(|id| cluster.shard_of_node(*id).is_some());
        cluster.shard_of_node(*ids.first().filter(|_| is_valid)?)
    };
    brokers.map(shard).collect::<Option<_>>().filter(|_| is_whole).ok_or_else(|| {
        let nodes: Vec<i32> = cluster.nodes().map(|node| node.node_id).collect();
        let why = format!(
            "name one of the brokers {nodes:?} for each new partition, and only one, because \
             ringlog has no replication"
        );
        ItemError(Code::INVALID_REPLICA_ASSIGNMENT, why)
    })
}
