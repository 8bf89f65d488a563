//! Creates topics: the topic file lists them as unfinished, their partitions are created and
//! synced, the shards open them, and they enter the catalogue. After a crash, startup creates what
//! is missing.
//!
//! Requests only queue their topics. [`Topics::advance`] does the disk work in steps, each for many
//! topics, and begins a step when the partitions of the last one are open.

use std::collections::BTreeMap;
use std::sync::Arc;

use ringlog_kafka::stored::is_internal_topic;

use super::alter::log_weaker_acks;
use super::opening::Opening;
use super::queue::Addition;
use super::{FinishedChange, ReplyTo, Topics, check_name, leaders, window};
use crate::errors::ErrorCode;
use crate::format::identity::render_uuid;
use crate::io::Io;
use crate::messages::InternalTopic;
use crate::messages::internal::InternalError;
use crate::metadata::catalogue::TopicEntry;
use crate::server::context::Context;
use crate::server::dirs::{CreationSyncs, DirFailure, NewPartition, syncfs_pays};
use crate::server::error::{AdminError, AdminResult, invalid_config, storage_error};
use crate::server::topic_config::{EffectiveSettings, canonical, on_set};
use crate::server::topic_file::{StoredTopic, random_id, topic_id};
use crate::types::{Handle, ShardId};

/// A validated topic that is ready to be created.
pub(crate) struct TopicPlan {
    pub topic: StoredTopic,
    pub settings: EffectiveSettings,
    /// The shard of each partition, or none if the server is to choose.
    pub shards: Vec<ShardId>,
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
        if self.is_deleting(name) {
            let why = format!("topic {name:?} is being deleted: create it again in a moment");
            return Err((ErrorCode::TopicAlreadyExists, why));
        } else if self.catalogue().topic(name).is_some() || self.is_adding_to(name) {
            return Err((ErrorCode::TopicAlreadyExists, format!("topic {name:?} exists already")));
        }
        // Groups and transactions must work even on a server that has reached `--partitions-max`.
        if !is_internal_topic(name) || partitions != 1 {
            self.check_partition_limit(cx, partitions)?;
        }
        let mut configs = BTreeMap::new();
        for (key, value) in overrides {
            configs.insert(key.to_string(), canonical(key, value).map_err(invalid_config)?);
            on_set(&self.defaults, &mut configs, key);
        }
        self.inheritance.begin(&self.defaults, name, &mut configs);
        self.defaults.check_new(&configs).map_err(invalid_config)?;
        let settings = self.defaults.resolve(&configs).map_err(invalid_config)?;
        let topic = StoredTopic {
            name: name.to_owned(),
            id: render_uuid(random_id()),
            partitions,
            making: true,
            dirs: Vec::new(),
            configs,
            unflushed_bytes: window::of(&settings.settings, cx.config.frame_bytes_max),
            shows_durable: settings.settings.log.flush.promises_durable(),
        };
        Ok(TopicPlan { topic, settings, shards: Vec::new() })
    }

    pub(super) fn check_partition_limit<I>(&self, cx: &Context<I>, count: u32) -> AdminResult {
        let known =
            |entry: &TopicEntry| self.catalogue().topic(&entry.name).map(|it| &it.partitions);
        let added =
            |entry: &Arc<TopicEntry>| entry.partitions.len() - known(entry).map_or(0, Vec::len);
        let pending = self.queue.partitions() + self.unpublished().map(added).sum::<usize>();
        let left = cx.config.partitions_max.saturating_sub(self.catalogue().partitions() + pending);
        if (1..=left).contains(&(count as usize)) {
            return Ok(());
        }
        let why =
            format!("{count} partitions: this server takes 1 to {left} more (--partitions-max)");
        Err((ErrorCode::InvalidPartitions, why))
    }

    /// Queues a new topic. [`Topics::advance`] ends the request.
    pub fn create(&mut self, reply_to: ReplyTo, TopicPlan { topic, settings, shards }: TopicPlan) {
        log_weaker_acks(&topic, self.defaults.settings().log.flush, settings.settings.log.flush);
        let notices = settings.notices;
        self.queue.push(Addition { reply_to, topic, existing: None, shards, notices });
    }

    fn unpublished(&self) -> impl Iterator<Item = &Arc<TopicEntry>> {
        self.opening.iter().flat_map(Opening::unpublished)
    }

    /// Returns true while requests have topics or partitions that the catalogue lacks.
    pub fn is_adding(&self) -> bool {
        !self.queue.is_empty() || self.unpublished().next().is_some()
    }

    pub fn is_adding_to(&self, name: &str) -> bool {
        self.queue.has(name) || self.unpublished().any(|entry| entry.name == name)
    }

    /// Records a shard's result for a partition.
    pub fn on_opened<I>(&mut self, cx: &Context<I>, handle: Handle, error: Option<String>) {
        self.opening.iter_mut().for_each(|it| it.on_opened(&cx.shards, handle, error.as_ref()));
        error.into_iter().for_each(|why| self.table.set_offline(handle, why));
    }

    /// Publishes the topics that are open. Returns the requests that have ended; if there are none,
    /// it first does the next step.
    pub fn advance<I: Io>(&mut self, cx: &mut Context<I>) -> Vec<FinishedChange> {
        while self.finished.is_empty() {
            if let Some(at) = self.opening.iter().position(Opening::is_done) {
                let mut opening = self.opening.remove(at);
                self.add_to_catalogue(cx, opening.take_for_catalogue(&cx.shards));
                self.finished.extend(opening.finish());
            } else if !self.queue.is_empty() && (self.opening.is_empty() || self.is_stopping) {
                let step = self.queue.take_step();
                self.add(cx, step);
            } else {
                break;
            }
        }
        std::mem::take(&mut self.finished)
    }

    /// Sends the shards all their orders, and publishes the topics without waiting for the results.
    pub(super) fn publish_opening<I>(&mut self, cx: &Context<I>) {
        let entries = self.opening.iter_mut().flat_map(|it| it.take_for_catalogue(&cx.shards));
        let entries = entries.collect();
        self.add_to_catalogue(cx, entries);
    }

    fn add_to_catalogue<I>(&mut self, cx: &Context<I>, entries: Vec<Arc<TopicEntry>>) {
        if !entries.is_empty() {
            self.publish(cx, self.catalogue().with(entries));
        }
    }

    /// Does the disk work of one step, and has the shards open its partitions.
    fn add<I: Io>(&mut self, cx: &mut Context<I>, mut step: Vec<Addition>) {
        let (mut results, mut full) = (vec![Ok(()); step.len()], Vec::new());
        let mut pending = Vec::from_iter(0..step.len());
        // A directory may be full although its file system has space, as under a quota.
        while !pending.is_empty() {
            let mut attempt = Vec::from_iter(pending.iter().map(|at| step[*at].clone()));
            let full_before = full.len();
            let tried = self.try_adding(cx, &mut attempt, &mut full);
            let tried = tried.unwrap_or_else(|error| vec![Err(error); attempt.len()]);
            let may_retry = full.len() > full_before && full.len() < cx.dirs.online_paths().len();
            for (at, (addition, result)) in
                std::mem::take(&mut pending).into_iter().zip(attempt.into_iter().zip(tried))
            {
                if result.is_err() && may_retry && addition.existing.is_none() {
                    step[at].topic.id = render_uuid(random_id());
                    pending.push(at);
                } else {
                    (step[at], results[at]) = (addition, result);
                }
            }
        }
        let mut opening = Opening::new(cx.shards.len());
        for (Addition { reply_to, topic, existing, shards, notices }, result) in
            step.into_iter().zip(results)
        {
            if let Err(error) = result {
                self.finished.push(FinishedChange { reply_to, result: Err(error) });
                continue;
            }
            let (file, defaults) = (self.store.file(), &self.defaults);
            let existing = existing.unwrap_or_default();
            let leaders = leaders::of_added(file.placements.get(&topic.id), shards);
            let assigned = self.table.assign(cx, file, defaults, &topic, Some(&existing), leaders);
            opening.add(cx, reply_to, assigned, notices);
        }
        opening.begin(&cx.shards);
        self.opening.push(opening);
    }

    /// Creates the partitions outside the `full` directories, and adds those that turn out to be.
    fn try_adding<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        step: &mut [Addition],
        full: &mut Vec<usize>,
    ) -> AdminResult<Vec<AdminResult>> {
        let wanted = step.iter().map(|it| (it.topic.name.as_str(), it.new_indexes().len()));
        let (dirs, disk) = (&cx.dirs, cx.disk.blocking());
        let free = |at: usize| {
            if full.contains(&at) { Some(0) } else { disk.io.usable_bytes(&dirs.dirs()[at].path) }
        };
        let chosen = dirs.choose(wanted, free);
        match chosen {
            _ if self.is_stopping => {
                Err((ErrorCode::ShuttingDown, "the server is stopping".into()))
            }
            None => Err(storage_error("every data directory is offline")),
            Some(dirs) if step[0].existing.is_none() => self.create_durably(cx, step, &dirs, full),
            Some(dirs) => self.grow_durably(cx, step, &dirs),
        }
    }

    /// Creates each topic, or rolls it back. `dirs` has the data directory of each new partition.
    fn create_durably<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        step: &mut [Addition],
        dirs: &[usize],
        full: &mut Vec<usize>,
    ) -> AdminResult<Vec<AdminResult>> {
        let topics = self.place(cx, step, dirs);
        self.store.begin_create(&mut cx.disk, &topics).map_err(storage_error)?;
        let created = self.create_dirs(cx, step, dirs, CreationSyncs::Shared);
        self.store.end_create(&mut cx.disk, &Vec::from_iter(created.iter().map(Result::is_ok)));
        let failed = topics.iter().zip(&created).filter(|(_, created)| created.is_err());
        let failed = failed.map(|(topic, _)| (&*topic.name, topic_id(&topic.id).into_bytes(), 0));
        self.delete_dirs(cx, &Vec::from_iter(failed));
        let errors = created.iter().filter_map(|created| created.as_ref().err());
        full.extend(errors.filter(|(_, error)| error.is_no_space()).map(|(at, _)| *at));
        full.sort_unstable();
        full.dedup();
        Ok(self.report(cx, &topics, created))
    }

    /// Notes the directories of the new partitions in their topics, chooses their shards, and
    /// returns the topics.
    pub(super) fn place<I>(
        &mut self,
        cx: &Context<I>,
        step: &mut [Addition],
        mut dirs: &[usize],
    ) -> Vec<StoredTopic> {
        let (mut loads, shard_count) = (self.table.loads().clone(), cx.shards.len());
        // A shard has a journal in each directory that it uses, so it should use few of them.
        let divides =
            |n: &usize| [shard_count, cx.dirs.dirs().len()].iter().all(|it| it.is_multiple_of(*n));
        let classes = (1..=shard_count).rfind(divides).unwrap_or(1);
        let place = |addition: &mut Addition| {
            let (indexes, Addition { topic, shards, .. }) = (addition.new_indexes(), addition);
            let own = dirs.split_off(..indexes.len()).expect("each partition has a directory");
            topic
                .dirs
                .extend(self.file().numbers_of(own.iter().filter_map(|at| cx.dirs.number(*at))));
            let mut placement = self.file().placements.get(&topic.id).cloned().unwrap_or_default();
            // An attempt that has failed may have left more.
            placement.shards.truncate(indexes.start as usize);
            shards.iter().for_each(|shard| loads.add(shard.0.into()));
            if shards.is_empty() {
                let existing = placement.shards.iter().map(|shard| usize::from(*shard));
                let suits = |nth: usize, shard| shard % classes == own[nth] % classes;
                let chosen = loads.place(existing, own.len(), suits);
                shards.extend(chosen.into_iter().map(|shard| ShardId(shard as u16)));
            }
            placement.shards.extend(shards.iter().map(|shard| shard.0));
            placement.epochs.resize(placement.shards.len(), placement.first_epoch());
            (placement.node, placement.shard_count) = (cx.dirs.node_id(), shard_count as u16);
            self.store.prepare_placement(&topic.id, placement);
            topic.clone()
        };
        step.iter_mut().map(place).collect()
    }

    /// Creates the directories of a step, with the `shared` syncs where those pay. Returns the
    /// result for each topic.
    pub(super) fn create_dirs<I: Io>(
        &self,
        cx: &mut Context<I>,
        step: &[Addition],
        dirs: &[usize],
        shared: CreationSyncs,
    ) -> Vec<Result<(), DirFailure>> {
        let each = step.iter().flat_map(|it| it.new_indexes().map(move |index| (&it.topic, index)));
        let partitions = Vec::from_iter(each.zip(dirs).map(|((topic, index), &at)| NewPartition {
            topic: &topic.name,
            topic_id: topic_id(&topic.id),
            index,
            at,
        }));
        let fs = &mut cx.disk.blocking();
        // The dirty pages that the first `syncfs` writes are gone for the later steps too.
        let pays = syncfs_pays(fs.io, partitions.len() + self.queue.partitions());
        let is_shared = pays && cx.config.storage.shares_syncs();
        let syncs = if is_shared { shared } else { CreationSyncs::Separate };
        if is_shared && step.len() > 1 && cx.dirs.create_all(fs, &partitions, syncs).is_ok() {
            return step.iter().map(|_| Ok(())).collect();
        }
        let topics = partitions.chunk_by(|one, next| one.topic == next.topic);
        topics.map(|partitions| cx.dirs.create_all(fs, partitions, syncs)).collect()
    }

    /// Takes failed directories offline, and words each topic's error.
    pub(super) fn report<I>(
        &mut self,
        cx: &mut Context<I>,
        topics: &[StoredTopic],
        created: Vec<Result<(), DirFailure>>,
    ) -> Vec<AdminResult> {
        let mut fail = |name: &str, (at, error): DirFailure| -> AdminError {
            let why = format!("creating partitions of {name:?}: {error}");
            self.on_dir_errors(cx, [(at, error)]);
            storage_error(why)
        };
        let results = topics.iter().zip(created);
        results
            .map(|(topic, result)| result.map_err(|failure| fail(&topic.name, failure)))
            .collect()
    }

    /// Creates an internal topic ahead of the queue, or adds the settings that it lacks. The shards
    /// get their orders before the caller gets the result, so they are ready for its first append.
    pub fn prepare_internal<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        InternalTopic { name, settings }: InternalTopic,
    ) -> Result<Arc<TopicEntry>, InternalError> {
        let failed = |(_, why): AdminError| InternalError::storage(why);
        if self.catalogue().topic(name).is_none() {
            if !self.is_adding_to(name) {
                self.create(ReplyTo::Nobody, self.plan(cx, name, 1, settings).map_err(failed)?);
            }
            let finished = self.finished.len();
            if let Some(addition) = self.queue.take(name) {
                self.add(cx, vec![addition]);
            }
            if let Some(FinishedChange { result: Err(error), .. }) = self.finished.get(finished) {
                return Err(failed(error.clone()));
            }
            let has_it = |it: &&mut Opening| it.unpublished().any(|entry| entry.name == name);
            let opening = self.opening.iter_mut().find(has_it);
            let entries = opening.map(|it| it.take_for_catalogue(&cx.shards)).unwrap_or_default();
            self.add_to_catalogue(cx, entries);
        }
        let entry = self.get(name).map_err(failed)?;
        // A client may have created the topic, or an older version adopted it without them.
        let missing = settings.iter().filter(|(key, _)| !entry.has_config(key));
        let changes: Vec<_> = missing.map(|(key, value)| (*key, Some(*value))).collect();
        if !changes.is_empty()
            && let Err((_, why)) =
                self.plan_alter(name, &changes).and_then(|it| self.alter(cx, [it]))
        {
            tracing::warn!("topic {name} keeps its current settings: {why}");
        }
        Ok(entry)
    }
}
