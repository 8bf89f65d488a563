//! Creates a topic: the topic file lists it as unfinished, its partitions are created and synced,
//! it enters the catalogue, and the shards open it. After a crash, startup creates what is missing.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use ringlog_kafka::stored::is_internal_topic;

use super::alter::log_weaker_acks;
use super::{ChangeOutcome, FinishedChange, ReplyTo, Topics, check_name, window};
use crate::errors::ErrorCode;
use crate::format::identity::render_uuid;
use crate::io::Io;
use crate::server::context::Context;
use crate::server::error::{AdminResult, invalid_config, storage_error};
use crate::server::topic_config::{EffectiveSettings, stored_override};
use crate::server::topic_file::{StoredTopic, random_id, topic_id};
use crate::shard::catalogue::TopicEntry;
use crate::shard::internal::InternalError;
use crate::shard::mailbox::InternalTopic;
use crate::types::Handle;

/// A validated topic that is ready to be created.
pub(crate) struct TopicPlan {
    pub topic: StoredTopic,
    pub settings: EffectiveSettings,
    /// The data directory of each partition.
    dirs: Vec<usize>,
}

/// A request that waits for the shards to open new partitions.
pub(super) struct PendingCreate {
    reply_to: ReplyTo,
    name: String,
    unopened: HashSet<Handle>,
    error: Option<String>,
    notices: Vec<String>,
}

impl Topics {
    pub fn plan<I>(
        &self,
        cx: &Context<I>,
        name: &str,
        partitions: u32,
        overrides: &[(&str, &str)],
    ) -> AdminResult<TopicPlan> {
        check_name(name)?;
        if self.catalogue().topic(name).is_some() || self.is_deleting(name) {
            return Err((ErrorCode::TopicAlreadyExists, format!("topic {name:?} exists already")));
        }
        // Groups and transactions must work even on a server that has reached `--partitions-max`.
        if !is_internal_topic(name) || partitions != 1 {
            self.check_partition_limit(cx, partitions)?;
        }
        let dirs = choose_dirs(cx, partitions)?;
        let mut configs = BTreeMap::new();
        for (key, value) in overrides {
            let stored = stored_override(key, value, None).map_err(invalid_config)?;
            configs.insert(key.to_string(), stored);
        }
        let settings = self.defaults.resolve(&configs).map_err(invalid_config)?;
        let topic = StoredTopic {
            name: name.to_owned(),
            id: render_uuid(random_id()),
            partitions,
            making: true,
            dirs: self.file().numbers_of(dirs.iter().filter_map(|&at| cx.dirs.number(at))),
            configs,
            unflushed_bytes: window::of(&settings.settings, cx.config.frame_bytes_max),
            shows_durable: settings.settings.log.flush.promises_durable(),
        };
        Ok(TopicPlan { topic, settings, dirs })
    }

    /// Checks the limit on partitions, and chooses a data directory for each new one.
    pub fn plan_partitions<I>(&self, cx: &Context<I>, count: u32) -> AdminResult<Vec<usize>> {
        self.check_partition_limit(cx, count)?;
        choose_dirs(cx, count)
    }

    fn check_partition_limit<I>(&self, cx: &Context<I>, count: u32) -> AdminResult {
        let left = cx.config.partitions_max.saturating_sub(self.catalogue().partitions());
        if (1..=left).contains(&(count as usize)) {
            return Ok(());
        }
        let why =
            format!("{count} partitions: this server takes 1 to {left} more (--partitions-max)");
        Err((ErrorCode::InvalidPartitions, why))
    }

    /// Creates a topic durably, or rolls it back. [`Topics::on_opened`] ends the request.
    pub fn create<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        reply_to: ReplyTo,
        plan: TopicPlan,
    ) -> AdminResult {
        let TopicPlan { topic, settings, dirs } = plan;
        let (name, id) = (topic.name.as_str(), topic_id(&topic.id));
        self.store.begin_create(&mut cx.disk, &topic).map_err(storage_error)?;
        let may_syncfs = cx.config.storage.flushes_together();
        let created = cx.dirs.create_topic(&mut cx.disk.blocking(), (name, &dirs), id, may_syncfs);
        if let Err((at, error)) = created {
            let why = format!("creating {name:?}: {error}");
            self.store.abort_create(&mut cx.disk, name);
            self.delete_dirs(cx, name, id.into_bytes(), 0);
            self.on_dir_errors(cx, [(at, error)]);
            return Err(storage_error(why));
        }
        self.store.finish_create(&mut cx.disk, name);
        log_weaker_acks(&topic, self.defaults.settings().log.flush, settings.settings.log.flush);
        self.open_new(cx, reply_to, &topic, None, settings.notices);
        Ok(())
    }

    /// Publishes a new topic, or the partitions added to an `existing` one, and has them opened.
    pub(super) fn open_new<I>(
        &mut self,
        cx: &Context<I>,
        reply_to: ReplyTo,
        topic: &StoredTopic,
        existing: Option<&TopicEntry>,
        notices: Vec<String>,
    ) {
        let first_new = Some(existing.map_or(0, |entry| entry.partitions.len() as u32));
        let (mut entry, orders) =
            self.table.assign(cx, self.store.file(), &self.defaults, topic, first_new);
        let (name, unopened) = (topic.name.clone(), entry.partitions.iter().map(|p| p.handle));
        let unopened = unopened.collect();
        self.creating.push(PendingCreate { reply_to, name, unopened, error: None, notices });
        if let Some(existing) = existing {
            let partitions = [&existing.partitions[..], &entry.partitions].concat();
            entry = TopicEntry { partitions, ..existing.clone() };
        }
        self.publish(cx, self.catalogue().with(Arc::new(entry)), orders);
    }

    /// Records a shard's result for a partition. Returns the request that this ends, if any.
    pub fn on_opened(&mut self, handle: Handle, error: Option<String>) -> Option<FinishedChange> {
        if let Some(why) = &error {
            self.table.set_offline(handle, why.clone());
        }
        let at = self.creating.iter_mut().position(|one| one.unopened.remove(&handle))?;
        let pending = &mut self.creating[at];
        pending.error = pending.error.take().or(error);
        if !pending.unopened.is_empty() {
            return None;
        }
        let PendingCreate { reply_to, name, error, notices, .. } = self.creating.remove(at);
        let result = match (error, self.catalogue().topic(&name).cloned()) {
            (None, Some(entry)) => Ok(ChangeOutcome::Created { entry, notices }),
            (Some(why), _) => Err(storage_error(why)),
            (None, None) => {
                let why = format!("topic {name:?} was deleted while it was being created");
                Err((ErrorCode::UnknownTopicOrPartition, why))
            }
        };
        Some(FinishedChange { reply_to, result })
    }

    /// Creates an internal topic, or adds the settings that it lacks. The shards get their orders
    /// before the caller gets the result, so they are ready for its first append.
    pub fn prepare_internal<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        topic: InternalTopic,
    ) -> Result<Arc<TopicEntry>, InternalError> {
        let Some(entry) = self.catalogue().topic(topic.name).cloned() else {
            let plan = self.plan(cx, topic.name, 1, topic.settings);
            let created = plan.and_then(|plan| self.create(cx, ReplyTo::Nobody, plan));
            let entry = created.and_then(|()| self.get(topic.name));
            return entry.map_err(|(_, why)| InternalError::storage(why));
        };
        // A client may have created the topic, or an older version adopted it without them.
        let own = self.file().find(topic.name).map(|topic| &topic.configs);
        let missing =
            topic.settings.iter().filter(|(key, _)| own.is_none_or(|own| !own.contains_key(*key)));
        let changes: Vec<_> = missing.map(|(key, value)| (*key, Some(*value))).collect();
        if !changes.is_empty()
            && let Err((_, why)) = self.alter(cx, topic.name, &changes)
        {
            tracing::warn!("topic {} keeps its current settings: {why}", topic.name);
        }
        Ok(entry)
    }
}

fn choose_dirs<I>(cx: &Context<I>, count: u32) -> AdminResult<Vec<usize>> {
    cx.dirs.choose(count).ok_or_else(|| storage_error("every data directory is offline"))
}
