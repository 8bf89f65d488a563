//! Kafka's requests that create, grow and delete topics. One request may name many topics. It is a
//! [`Job`] until the shards have done their part for all of them.

use std::sync::Arc;

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::OFFSETS_TOPIC;
use ringlog_kafka::{Code, Response};

use super::configs::source_number;
use super::{ItemError, distinct, error_fields};
use crate::io::Io;
use crate::server::control::requests::Refused;
use crate::server::control::{Awaited, Control, topic_id};
use crate::server::topic_config::SettingRow;
use crate::shard::kafka::Caller;
use crate::shard::kafka::cluster::Cluster;
use crate::shard::kafka::named::{NO_ID, Named, once_each};

/// The topic limit of CreateTopics, whose response lists all settings of each topic.
const CREATED_MAX: usize = 10_000;
/// The auto-creation limit of one Metadata request. The client retries for the rest, and the
/// control thread serves other requests in between.
const AUTO_CREATED_MAX: usize = 100;

pub struct Job {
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
    Metadata(Arc<Cluster>, MetadataRequest),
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

impl<I: Io> Control<I> {
    /// The shards have done their part for one topic of a request.
    pub(in crate::server) fn job_advanced(
        &mut self,
        caller: Caller,
        item: usize,
        refused: Option<Refused>,
    ) {
        let Some(at) = self.kafka_jobs.iter().position(|job| job.caller == caller) else { return };
        let Job { left, mut outcome, .. } = self.kafka_jobs.swap_remove(at);
        if let Some(refused) = refused {
            outcome.fail(item, refused.into());
        }
        self.respond_after(left - 1, caller, outcome);
    }

    fn respond_after(&mut self, left: usize, caller: Caller, outcome: Outcome) {
        let response: Response = match outcome {
            _ if left > 0 => return self.kafka_jobs.push(Job { caller, left, outcome }),
            Outcome::Created(response) => response.into(),
            Outcome::Grown(response) => response.into(),
            Outcome::Deleted(response) => response.into(),
            Outcome::Metadata(cluster, request) => {
                cluster.metadata(&self.catalogue, &request, caller.head.version).into()
            }
        };
        caller.respond(&self.shards, &response);
    }

    pub(super) fn create_for_metadata(
        &mut self,
        caller: Caller,
        cluster: Arc<Cluster>,
        request: MetadataRequest,
    ) {
        let (catalogue, mut begun) = (Arc::clone(&self.catalogue), 0);
        for name in cluster.to_create(&catalogue, &request).take(AUTO_CREATED_MAX) {
            let planned = self.plan_topic(name, self.config.kafka.partitions, &[]);
            match planned.and_then(|planned| self.create_topic(Awaited::Kafka(caller, 0), planned))
            {
                Ok(()) => {
                    begun += 1;
                    tracing::info!("created topic {name}, which a Kafka client asked for");
                }
                // A Metadata response has no field for the reason.
                Err((_, why)) if self.log_not_created.allow(self.io.now()).is_some() => {
                    tracing::warn!(
                        "topic {name}, which a Kafka client asks for, is not created: {why}"
                    );
                }
                Err(_) => {}
            }
        }
        self.respond_after(begun, caller, Outcome::Metadata(cluster, request));
    }

    pub(super) fn create_topics(
        &mut self,
        caller: Caller,
        cluster: &Cluster,
        request: CreateTopicsRequest,
    ) {
        let (mut response, mut begun) = (CreateTopicsResponse::default(), 0);
        for (item, (asked, is_once)) in distinct(&request.topics, |one| &one.name).enumerate() {
            let awaited = (!request.validate_only).then_some(Awaited::Kafka(caller, item));
            let created = match request.topics.len() {
                0..=CREATED_MAX => is_once.and_then(|()| self.create_one(cluster, asked, awaited)),
                _ => Err(invalid(&format!("name at most {CREATED_MAX} topics in a request"))),
            };
            begun += usize::from(created.is_ok() && awaited.is_some());
            let (name, (error_code, error_message)) = (asked.name.clone(), error_fields(&created));
            let told = created.unwrap_or_default();
            response.topics.push(CreatableTopicResult { name, error_code, error_message, ..told });
        }
        self.respond_after(begun, caller, Outcome::Created(response));
    }

    /// Without `awaited`, the request is only validated.
    fn create_one(
        &mut self,
        cluster: &Cluster,
        asked: &CreatableTopic,
        awaited: Option<Awaited>,
    ) -> Result<CreatableTopicResult, ItemError> {
        not_internal(&asked.name)?;
        let partitions = partitions_of(cluster, asked)?.unwrap_or(self.config.kafka.partitions);
        let mut configs = Vec::new();
        for CreatableTopicConfig { name, value } in &asked.configs {
            let missing = || ItemError(Code::INVALID_CONFIG, format!("{name:?} needs a value"));
            configs.push((name.as_str(), value.as_deref().ok_or_else(missing)?));
        }
        let planned = self.plan_topic(&asked.name, partitions, &configs)?;
        let setting = |row: &SettingRow| CreatableTopicConfigs {
            name: row.name.to_owned(),
            value: Some(row.value.clone()),
            config_source: source_number(row.source),
            ..Default::default()
        };
        let result = CreatableTopicResult {
            topic_id: awaited.map_or(NO_ID, |_| topic_id(&planned.topic.id).into_bytes()),
            num_partitions: partitions as i32,
            replication_factor: 1,
            configs: Some(planned.resolved.rows.iter().map(setting).collect()),
            ..Default::default()
        };
        awaited.map_or(Ok(()), |awaited| self.create_topic(awaited, planned))?;
        Ok(result)
    }

    pub(super) fn grow_topics(
        &mut self,
        caller: Caller,
        cluster: &Cluster,
        request: CreatePartitionsRequest,
    ) {
        let (mut response, mut begun) = (CreatePartitionsResponse::default(), 0);
        for (item, (asked, is_once)) in distinct(&request.topics, |one| &one.name).enumerate() {
            let awaited = (!request.validate_only).then_some(Awaited::Kafka(caller, item));
            let grown = is_once.and_then(|()| self.grow_one(cluster, asked, awaited));
            begun += usize::from(grown.is_ok() && awaited.is_some());
            let (name, (error_code, error_message)) = (asked.name.clone(), error_fields(&grown));
            response.results.push(CreatePartitionsTopicResult { name, error_code, error_message });
        }
        self.respond_after(begun, caller, Outcome::Grown(response));
    }

    fn grow_one(
        &mut self,
        cluster: &Cluster,
        asked: &CreatePartitionsTopic,
        awaited: Option<Awaited>,
    ) -> Result<(), ItemError> {
        not_internal(&asked.name)?;
        let entry = self.known(&asked.name)?;
        let has = entry.partitions.len() as i32;
        if asked.count <= has {
            let why = format!("topic {} has {has} partitions: give a greater number", entry.name);
            return Err(ItemError(Code::INVALID_PARTITIONS, why));
        }
        let more = (asked.count - has) as u32;
        if let Some(assigned) = &asked.assignments {
            let brokers = assigned.iter().map(|one| &one.broker_ids[..]);
            check_replicas(cluster, brokers, assigned.len() == more as usize)?;
        }
        let places = self.places_for(more)?;
        Ok(awaited.map_or(Ok(()), |awaited| self.add_partitions(awaited, &entry, &places))?)
    }

    pub(super) fn delete_topics(&mut self, caller: Caller, request: DeleteTopicsRequest) {
        let by_name = request.topic_names.into_iter().map(|name| (Some(name), NO_ID));
        let asked = request.topics.into_iter().map(|one| (one.name, one.topic_id)).chain(by_name);
        let (mut response, mut begun) = (DeleteTopicsResponse::default(), 0);
        for (item, (name, id)) in once_each(asked, Clone::clone).enumerate() {
            let catalogue = Arc::clone(&self.catalogue);
            let found = Named::find(&catalogue, name.as_deref().unwrap_or_default(), id).0;
            let known = found.map_err(|code| ItemError(code, "there is no such topic".into()));
            let deleted = known.and_then(|topic| {
                not_internal(&topic.name)?;
                Ok(self.delete_topic(Awaited::Kafka(caller, item), &topic.name)?)
            });
            begun += usize::from(deleted.is_ok());
            let (error_code, error_message) = error_fields(&deleted);
            let (name, topic_id) = found.map_or((name, id), |t| (Some(t.name.clone()), t.id));
            response.responses.push(DeletableTopicResult {
                name,
                topic_id,
                error_code,
                error_message,
            });
        }
        self.respond_after(begun, caller, Outcome::Deleted(response));
    }
}

fn invalid(why: &str) -> ItemError {
    ItemError(Code::INVALID_REQUEST, why.to_owned())
}

fn not_internal(name: &str) -> Result<(), ItemError> {
    let why = "this internal topic holds the consumer groups and is managed by the server";
    if name == OFFSETS_TOPIC { Err(invalid(why)) } else { Ok(()) }
}

/// Returns the requested partition count; `None` means the server's default.
fn partitions_of(cluster: &Cluster, asked: &CreatableTopic) -> Result<Option<u32>, ItemError> {
    match (&asked.assignments[..], asked.num_partitions, asked.replication_factor) {
        ([], -1, -1 | 1) => Ok(None),
        ([], count @ 1.., -1 | 1) => Ok(Some(count as u32)),
        ([], count, -1 | 1) => {
            Err(ItemError(Code::INVALID_PARTITIONS, format!("{count} partitions: give 1 or more")))
        }
        ([], _, factor) => {
            let why = format!(
                "replication factor {factor}: ringlog has no replication, and the brokers that it \
                 reports are the shards of one server; give 1"
            );
            Err(ItemError(Code::INVALID_REPLICATION_FACTOR, why))
        }
        (assigned, -1, -1) => {
            let mut indexes: Vec<i32> = assigned.iter().map(|one| one.partition_index).collect();
            indexes.sort_unstable();
            let is_whole = indexes.into_iter().eq(0..assigned.len() as i32);
            check_replicas(cluster, assigned.iter().map(|one| &one.broker_ids[..]), is_whole)?;
            Ok(Some(assigned.len() as u32))
        }
        _ => {
            Err(invalid("give either an assignment, or the partitions and the replication factor"))
        }
    }
}

/// Validates a replica assignment, which is then ignored: `policy::place` chooses the shard.
fn check_replicas<'a>(
    cluster: &Cluster,
    mut brokers: impl Iterator<Item = &'a [i32]>,
    is_whole: bool,
) -> Result<(), ItemError> {
    let nodes: Vec<i32> = cluster.nodes().map(|node| node.node_id).collect();
    if is_whole && brokers.all(|ids| matches!(ids, [only] if nodes.contains(only))) {
        return Ok(());
    }
    let why = format!("ringlog has no replication: name one of {nodes:?} for each new partition");
    Err(ItemError(Code::INVALID_REPLICA_ASSIGNMENT, why))
}
