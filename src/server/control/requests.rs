//! Answers control requests: creating, deleting, describing and altering topics. No change is
//! answered before it would survive a power cut.
//!
//! Creating a topic: it is written into the topic file as unfinished, its directories and files are
//! created and synced, it enters the catalogue, and the shards open it. After a crash the next
//! start creates what is missing.
//!
//! Deleting a topic: the topic file lists its id as deleted, it leaves the catalogue, the shards
//! close it, and its directories are renamed. After a crash the next start renames the directories
//! that have this id. The renamed directories are removed later.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use ringlog_kafka::stored::OFFSETS_TOPIC;
use uuid::Uuid;

use super::{Awaited, Control, Requester, Waiting, legal, topic_id};
use crate::errors::ErrorCode;
use crate::format::identity::render_uuid;
use crate::io::Io;
use crate::io::blocking::Blocking;
use crate::protocol::api::{Api, Message};
use crate::protocol::topics::{
    AlterRequest, AlterResponse, ConfigEntry, CreateRequest, CreateResponse, DeleteRequest,
    DeleteResponse, DescribeRequest, DescribeResponse, Notices, PartitionInfo, Placed,
};
use crate::server::dirs::loaded_dir::random_id;
use crate::server::topic_config::{
    EffectiveSettings, SettingRow, TopicDefaults, canonical, known_name,
};
use crate::server::topic_file::{Deleted, StoredTopic};
use crate::server::topics::adoption;
use crate::server::topics::window;
use crate::shard::catalogue::{Catalogue, PartitionEntry, STATE_NAMES, TopicEntry, handle_index};
use crate::shard::mailbox::ToShard;
use crate::types::{Handle, ShardId};

pub(crate) type Refused = (ErrorCode, String);

pub(crate) fn invalid(why: impl std::fmt::Display) -> Refused {
    (ErrorCode::InvalidRequest, why.to_string())
}

fn wrong(why: String) -> Refused {
    (ErrorCode::InvalidConfig, why)
}

pub(crate) fn body<'a, M: Message<'a>>(message: &M) -> Result<Vec<u8>, Refused> {
    let mut bytes = Vec::new();
    message
        .encode(&mut bytes)
        .map_err(|e| (ErrorCode::UnknownServerError, format!("the response is too long: {e}")))?;
    Ok(bytes)
}

/// A topic that was checked and can be created.
pub(crate) struct Planned {
    pub topic: StoredTopic,
    pub resolved: EffectiveSettings,
    /// The data directory of each partition.
    places: Vec<usize>,
}

impl<I: Io> Control<I> {
    pub(crate) fn request(&mut self, requester: Requester, api: u8, bytes: &[u8]) {
        let done = match Api::from_wire(api) {
            Some(Api::CreateTopic) => self.create(requester, bytes),
            Some(Api::DeleteTopic) => self.delete(requester, bytes),
            Some(Api::DescribeTopic) => self.describe(bytes).map(Some),
            Some(Api::AlterTopic) => self.alter(bytes).map(Some),
            Some(Api::InitProducer) => self.init_producer(bytes).map(Some),
            Some(Api::LogDirs) => self.log_dirs(bytes).map(Some),
            Some(Api::Stats) => self.stats_asked(requester, bytes),
            _ => Err(invalid(format!("api {api} is not a control request"))),
        };
        match done {
            Ok(Some(body)) => self.answer(requester, ErrorCode::None, body),
            Ok(None) => {}
            Err((code, why)) => self.refuse(requester, code, why),
        }
    }

    fn create(&mut self, requester: Requester, bytes: &[u8]) -> Result<Option<Vec<u8>>, Refused> {
        let request = CreateRequest::parse(bytes).map_err(invalid)?;
        let planned = self.plan_topic(request.name, request.partitions, &request.configs)?;
        self.create_topic(Awaited::Own(requester), planned).map(|()| None)
    }

    pub(crate) fn plan_topic(
        &self,
        name: &str,
        partitions: u32,
        given: &[(&str, &str)],
    ) -> Result<Planned, Refused> {
        let name = name.to_string();
        legal(&name)?;
        let exists = self.catalogue.topic(&name).is_some()
            || self
                .waiting
                .iter()
                .any(|w| matches!(w, Waiting::Delete { entry, .. } if entry.name == name));
        if exists {
            return Err((ErrorCode::TopicAlreadyExists, format!("topic {name:?} exists already")));
        }
        // Groups must work on a server that has all the partitions that it may have.
        let is_exempt = name == OFFSETS_TOPIC && partitions == 1;
        let places = if is_exempt { self.choose_places(1) } else { self.places_for(partitions) }?;
        let mut configs = BTreeMap::new();
        for (key, value) in given {
            let value = canonical(key, value).map_err(wrong)?;
            configs.insert(key.to_string(), value);
        }
        let resolved = self.defaults.resolve(&configs).map_err(wrong)?;
        let settings = &resolved.settings;
        let topic = StoredTopic {
            name,
            id: render_uuid(random_id()),
            partitions,
            making: true,
            dirs: self.topics.numbers_of(places.iter().filter_map(|&at| self.data_dirs.number(at))),
            configs,
            unflushed_bytes: window::of(settings, self.config.frame_bytes_max),
            shows_durable: settings.log.flush.promises_durable(),
        };
        Ok(Planned { topic, resolved, places })
    }

    /// Chooses the data directories for this many new partitions, if the server may have them.
    pub(crate) fn places_for(&self, partitions: u32) -> Result<Vec<usize>, Refused> {
        let room = self.config.partitions_max.saturating_sub(self.catalogue.partitions());
        if partitions == 0 || partitions as usize > room {
            let why = format!(
                "{partitions} partitions: this server takes 1 to {room} more (--partitions-max)"
            );
            return Err((ErrorCode::InvalidPartitions, why));
        }
        self.choose_places(partitions)
    }

    fn choose_places(&self, partitions: u32) -> Result<Vec<usize>, Refused> {
        self.data_dirs.choose(partitions).ok_or_else(|| {
            (ErrorCode::KafkaStorageError, "every data directory is offline".to_string())
        })
    }

    pub(crate) fn create_topic(
        &mut self,
        requester: Awaited,
        planned: Planned,
    ) -> Result<(), Refused> {
        self.make_topic(planned.topic.clone(), &planned.places)?;
        let (entry, orders) = self.entry(&planned.topic, 0, true);
        let left = entry.partitions.iter().map(|p| p.handle).collect();
        self.open_new((requester, left, planned.resolved.notices), entry, orders);
        Ok(())
    }

    /// Puts a new or grown topic into the catalogue, and has the shards open its new partitions.
    /// The request is answered when all that are `left` are open.
    pub(crate) fn open_new(
        &mut self,
        (requester, left, notices): (Awaited, HashSet<Handle>, Vec<String>),
        entry: Arc<TopicEntry>,
        orders: Vec<(ShardId, ToShard)>,
    ) {
        let name = entry.name.clone();
        self.catalogue = Arc::new(self.catalogue.with(entry));
        self.waiting.push(Waiting::Create { requester, name, left, failed: None, notices });
        self.broadcast_catalogue();
        for (shard, order) in orders {
            self.send(shard, order);
        }
    }

    /// Writes a topic and all its partitions to the disk. If that fails, it deletes what exists of
    /// them.
    fn make_topic(&mut self, topic: StoredTopic, places: &[usize]) -> Result<(), Refused> {
        let (name, id) = (topic.name.clone(), topic_id(&topic.id));
        self.topics.topics.push(topic);
        if let Err(error) = self.save_topic(&name) {
            self.topics.topics.pop();
            return Err((ErrorCode::KafkaStorageError, error.to_string()));
        }
        let together = self.config.storage.flushes_together();
        let mut b = Blocking::patient(&mut self.io, self.pool.clone());
        if let Err((at, error)) = self.data_dirs.create_topic(&mut b, (&name, places), id, together)
        {
            let why = format!("creating {name:?}: {error}");
            self.unmake_topic(&name);
            self.storage_failed(vec![(at, error)]);
            return Err((ErrorCode::KafkaStorageError, why));
        }
        if let Some(made) = self.topics.topics.last_mut() {
            made.making = false;
        }
        if let Err(error) = self.save_topic(&name) {
            tracing::warn!("{error}; {name:?} is created, and the next checkpoint records it");
        }
        Ok(())
    }

    /// Deletes what exists of a topic whose creation failed.
    fn unmake_topic(&mut self, name: &str) {
        let Some(topic) = self.topics.topics.pop() else { return };
        let id = topic.id.clone();
        self.topics.deleted.push(Deleted { name: topic.name, id: topic.id });
        if let Err(error) = self.save_topic(name) {
            tracing::error!(
                "{error}; if the server restarts before this is written, topic {name:?} may come \
                 back"
            );
        }
        self.set_aside(name, &id, 0);
    }

    /// Renames a topic's directories and plans their removal. The topic file forgets the deletion
    /// when no directory can hold anything of the topic any more, and no group an offset in it.
    fn set_aside(&mut self, name: &str, id: &str, delay_ms: i64) {
        let mut b = Blocking::patient(&mut self.io, self.pool.clone()).with_reserve();
        let (gone, failed) = self.data_dirs.delete(&mut b, name);
        let due = self.removal_time(delay_ms);
        for path in gone {
            self.removals.add(path, due);
        }
        if failed.is_empty() && self.all_in_sight() {
            self.dirs_deleted(topic_id(id).into_bytes());
        }
        self.topics_changed = true;
        self.storage_failed(failed);
    }

    /// A shard has opened a partition, or failed to. If a creation waited only for this, it is
    /// answered.
    pub(crate) fn created(&mut self, handle: Handle, error: Option<String>) {
        let at = self
            .waiting
            .iter()
            .position(|w| matches!(w, Waiting::Create { left, .. } if left.contains(&handle)));
        let Some(at) = at else { return };
        let Waiting::Create { requester, name, left, failed, notices } = &mut self.waiting[at]
        else {
            return;
        };
        left.remove(&handle);
        *failed = failed.take().or(error);
        if !left.is_empty() {
            return;
        }
        let (requester, name, failed) = (*requester, name.clone(), failed.take());
        let notices = std::mem::take(notices);
        self.waiting.remove(at);
        let result = match (failed, self.catalogue.topic(&name)) {
            (None, Some(entry)) => {
                let placed = |p: &crate::shard::catalogue::PartitionEntry| Placed {
                    handle: p.handle,
                    shard: p.shard,
                };
                let partitions = entry.partitions.iter().map(placed).collect();
                let notices = notices.iter().map(String::as_str).collect();
                body(&CreateResponse { id: entry.id, partitions, notices })
            }
            (Some(why), _) => Err((ErrorCode::KafkaStorageError, why)),
            (None, None) => {
                let why = format!("topic {name:?} was deleted while it was being created");
                Err((ErrorCode::UnknownTopicOrPartition, why))
            }
        };
        self.conclude(requester, result);
    }

    fn delete(&mut self, requester: Requester, bytes: &[u8]) -> Result<Option<Vec<u8>>, Refused> {
        let request = DeleteRequest::parse(bytes).map_err(invalid)?;
        self.delete_topic(Awaited::Own(requester), request.name).map(|()| None)
    }

    pub(crate) fn delete_topic(&mut self, requester: Awaited, name: &str) -> Result<(), Refused> {
        let entry = self.known(name)?;
        let delay_ms = self.delete_delay_ms(name);
        let at = self.topics.position(name);
        let topic = self.topics.topics.remove(at);
        self.topics.deleted.push(Deleted { name: topic.name.clone(), id: topic.id.clone() });
        self.topics.generation = self.topics.generation.wrapping_add(1);
        if let Err(error) = self.save_topic_with_reserve(name) {
            self.topics.generation = self.topics.generation.wrapping_sub(1);
            self.topics.deleted.pop();
            self.topics.topics.insert(at, topic);
            return Err((ErrorCode::KafkaStorageError, error.to_string()));
        }
        let entries =
            self.catalogue.topics().iter().filter(|t| t.name != entry.name).cloned().collect();
        self.catalogue = Arc::new(Catalogue::new(entries));
        self.broadcast_catalogue();
        self.delete_offsets_in(&entry.name, entry.id);
        let left = entry.partitions.iter().map(|p| p.handle).collect();
        for partition in &entry.partitions {
            self.send(partition.shard, ToShard::Drop(partition.handle));
        }
        self.waiting.push(Waiting::Delete { requester, entry, left, delay_ms });
        Ok(())
    }

    fn delete_delay_ms(&self, name: &str) -> i64 {
        self.resolved(name).settings.log.file_delete_delay_ms
    }

    /// A shard has closed a partition. When all partitions of a deleted topic are closed, their
    /// directories are renamed. The topic file still lists the deletion, so a directory that fails
    /// now is cleared when it is back.
    pub(crate) fn dropped(&mut self, handle: Handle) {
        let at = self
            .waiting
            .iter()
            .position(|w| matches!(w, Waiting::Delete { left, .. } if left.contains(&handle)));
        let Some(at) = at else { return };
        let Waiting::Delete { requester, entry, left, delay_ms } = &mut self.waiting[at] else {
            return;
        };
        left.remove(&handle);
        if !left.is_empty() {
            return;
        }
        let (requester, entry, delay_ms) = (*requester, Arc::clone(entry), *delay_ms);
        self.waiting.remove(at);
        for partition in &entry.partitions {
            self.free.push(handle_index(partition.handle) as u32);
            self.offline.remove(&partition.handle);
            self.unfit.remove(&(entry.name.clone(), partition.index));
        }
        let id = render_uuid(Uuid::from_bytes(entry.id));
        self.set_aside(&entry.name, &id, delay_ms);
        self.conclude(requester, body(&DeleteResponse));
    }

    pub(crate) fn known(&self, name: &str) -> Result<Arc<TopicEntry>, Refused> {
        legal(name)?;
        self.catalogue.topic(name).cloned().ok_or_else(|| {
            let why = format!("no topic {name:?}; `ringlog topic list` lists all topics");
            (ErrorCode::UnknownTopicOrPartition, why)
        })
    }

    /// A topic's settings in force, with notices about invalid ones.
    pub(crate) fn resolved(&self, name: &str) -> EffectiveSettings {
        let Some(topic) = self.topics.find(name) else {
            return in_force(&self.defaults, &BTreeMap::new());
        };
        let mut resolved = in_force(&self.defaults, &topic.configs);
        resolved.notices.extend(adoption::pause_notice(&self.topics, topic));
        resolved
    }

    fn describe(&mut self, bytes: &[u8]) -> Result<Vec<u8>, Refused> {
        let request = DescribeRequest::parse(bytes).map_err(invalid)?;
        let entry = self.known(request.name)?;
        let resolved = self.resolved(&entry.name);
        let states: Vec<String> = entry.partitions.iter().map(|one| self.state(one)).collect();
        let partitions = entry
            .partitions
            .iter()
            .zip(&states)
            .map(|(partition, state)| {
                let marks = partition.marks.now();
                PartitionInfo {
                    index: partition.index,
                    handle: partition.handle,
                    shard: partition.shard,
                    start: marks.start,
                    high_watermark: marks.high_watermark,
                    staged: marks.staged,
                    written: marks.written,
                    durable: marks.durable,
                    leader_epoch: marks.epoch as i32,
                    bytes: marks.bytes as u64,
                    segments: marks.segments as u32,
                    state,
                }
            })
            .collect();
        let (configs, notices) = config_entries(&resolved);
        body(&DescribeResponse { name: &entry.name, id: entry.id, configs, partitions, notices })
    }

    /// The state of a partition in words, or the reason why it is offline.
    fn state(&self, partition: &PartitionEntry) -> String {
        if let Some(why) = self.offline.get(&partition.handle) {
            return why.clone();
        }
        let marks = partition.marks.now();
        let state = STATE_NAMES.get(marks.state as usize).copied().unwrap_or("unknown");
        match (marks.damaged, marks.damaged_from) {
            (0, _) => state.to_string(),
            (ranges, from) => format!("{state}; damaged: {ranges}, first at offset {from}"),
        }
    }

    fn alter(&mut self, bytes: &[u8]) -> Result<Vec<u8>, Refused> {
        let request = AlterRequest::parse(bytes).map_err(invalid)?;
        let entry = self.known(request.name)?;
        let resolved = self.alter_topic(&entry, &request.changes, false)?;
        let (configs, notices) = config_entries(&resolved);
        body(&AlterResponse { configs, notices })
    }

    /// Gives the settings that are in force after these changes, or that would be.
    pub(crate) fn alter_topic(
        &mut self,
        entry: &TopicEntry,
        changes: &[(&str, Option<&str>)],
        validate_only: bool,
    ) -> Result<EffectiveSettings, Refused> {
        let at = self.topics.position(&entry.name);
        let topic = &mut self.topics.topics[at];
        let before = topic.clone();
        let altered = changed(&self.defaults, &topic.configs, changes).map_err(wrong)?;
        let resolved = in_force(&self.defaults, &altered);
        if validate_only {
            return Ok(resolved);
        }
        // Recovery relies on this window, so it must be on disk before any shard uses the new
        // policy.
        let window = window::of(&resolved.settings, self.config.frame_bytes_max);
        topic.unflushed_bytes = window::larger(topic.unflushed_bytes, window);
        topic.shows_durable &= resolved.settings.log.flush.promises_durable();
        topic.configs = altered;
        let sets_policy = changes.iter().any(|(key, _)| *key == adoption::POLICY);
        let resumes = sets_policy && self.topics.compaction_paused.remove(&before.id);
        if let Err(error) = self.save_topic_with_reserve(&entry.name) {
            self.topics.compaction_paused.extend(resumes.then(|| before.id.clone()));
            self.topics.topics[at] = before;
            return Err((ErrorCode::KafkaStorageError, error.to_string()));
        }
        for partition in &entry.partitions {
            let settings = Box::new(resolved.settings.clone());
            self.send(partition.shard, ToShard::Alter(partition.handle, settings));
        }
        Ok(resolved)
    }
}

/// The settings of a topic after these changes.
fn changed(
    defaults: &TopicDefaults,
    before: &BTreeMap<String, String>,
    changes: &[(&str, Option<&str>)],
) -> Result<BTreeMap<String, String>, String> {
    let mut after = before.clone();
    for (key, value) in changes {
        match value {
            Some(value) => after.insert(key.to_string(), canonical(key, value)?),
            None if before.contains_key(*key) => after.remove(*key),
            // There is nothing to remove, but a mistyped name must still be refused.
            None => known_name(key).map(|()| None)?,
        };
    }
    match defaults.resolve(&after) {
        // If the old settings contradicted each other, because somebody edited the file, that must
        // not prevent a change.
        Err(why) if defaults.resolve(before).is_ok() => Err(why),
        _ => Ok(after),
    }
}

/// The settings that result from these overrides, without the invalid ones.
fn in_force(defaults: &TopicDefaults, overrides: &BTreeMap<String, String>) -> EffectiveSettings {
    defaults.resolve(overrides).unwrap_or_else(|_| defaults.resolve_lenient(overrides))
}

fn config_entries(resolved: &EffectiveSettings) -> (Vec<ConfigEntry<'_>>, Notices<'_>) {
    let rows = resolved.rows.iter();
    let configs = rows.map(|SettingRow { name, value, source, default }| ConfigEntry {
        key: name,
        value,
        source: *source,
        default,
    });
    (configs.collect(), resolved.notices.iter().map(String::as_str).collect())
}
