//! The catalogue of partitions that all threads share: assigns each its handle, and records
//! why a partition is offline.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::adoption;
use super::leaders::NewLeader;
use crate::io::Io;
use crate::log::{LastLeader, Visibility};
use crate::messages::{PartitionSpec, ToShard, TopicSettings};
use crate::metadata::catalogue;
use crate::metadata::catalogue::{Catalogue, PartitionEntry, STATE_NAMES, TopicEntry};
use crate::policy::place::PartitionCounts;
use crate::server::context::Context;
use crate::server::dirs::Unservable;
use crate::server::topic_config::remembered::incomplete_partitions;
use crate::server::topic_config::{EffectiveSettings, TopicDefaults};
use crate::server::topic_file::{StoredTopic, TopicFile, topic_id};
use crate::types::{Handle, ShardId};

/// Messages that tell shards to open partitions, or why those stay offline.
pub(super) type OpenOrders = Vec<(ShardId, ToShard)>;

pub(super) struct PartitionTable {
    catalogue: Arc<Catalogue>,
    /// Handle indexes of deleted partitions, for reuse.
    free_indexes: Vec<u32>,
    next_index: u32,
    loads: PartitionCounts,
    unservable: Unservable,
    offline: HashMap<Handle, String>,
    /// The partitions that stay closed until a person accepts the loss of their records.
    withheld: HashMap<Handle, Box<PartitionSpec>>,
    /// The leaders of the previous run, until the start has stored the new ones.
    last_leaders: HashMap<Handle, LastLeader>,
}

impl PartitionTable {
    pub fn new(unservable: Unservable, shards: usize) -> PartitionTable {
        let (catalogue, free_indexes, next_index, offline, last_leaders) = Default::default();
        let loads = PartitionCounts::new(shards);
        PartitionTable {
            catalogue,
            free_indexes,
            next_index,
            loads,
            unservable,
            offline,
            withheld: HashMap::new(),
            last_leaders,
        }
    }

    pub fn catalogue(&self) -> &Arc<Catalogue> {
        &self.catalogue
    }

    pub fn set_catalogue(&mut self, catalogue: Catalogue) {
        self.catalogue = Arc::new(catalogue);
    }

    /// The number of partitions on each shard.
    pub fn loads(&self) -> &PartitionCounts {
        &self.loads
    }

    /// Assigns handles and `leaders` to a topic's partitions: to all at startup, or to those that
    /// were just added to the `existing` ones, and need no recovery.
    pub fn assign<I>(
        &mut self,
        cx: &Context<I>,
        file: &TopicFile,
        defaults: &TopicDefaults,
        topic: &StoredTopic,
        existing: Option<&TopicEntry>,
        leaders: Vec<NewLeader>,
    ) -> (TopicEntry, OpenOrders) {
        let (name, effective) = (&topic.name, resolve_and_log(file, defaults, topic));
        let TopicEntry { mut partitions, moves, tiering, .. } =
            existing.cloned().unwrap_or_default();
        let (mut orders, incomplete) = (Vec::new(), incomplete_partitions(&topic.configs));
        for (index, NewLeader { shard, last }) in (partitions.len() as u32..).zip(leaders) {
            self.loads.add(shard.0.into());
            let handle = catalogue::handle(self.allocate_index(), file.generation);
            let entry = PartitionEntry { index, handle, shard, gauges: Arc::default() };
            self.last_leaders.extend(last.filter(|_| existing.is_none()).map(|it| (handle, it)));
            let unservable = self.unservable.get(&(name.clone(), index)).cloned();
            let order = match unservable.map_or_else(|| cx.dirs.locate(file, topic, index), Err) {
                Ok(dir) => ToShard::Open(
                    Box::new(PartitionSpec {
                        handle,
                        dir: dir.log_dir(name, index),
                        topic: name.clone(),
                        index,
                        settings: effective.settings.clone(),
                        clean: existing.is_some() || dir.was_clean(),
                        unflushed_max: topic.unflushed_bytes,
                        shown: if topic.shows_durable {
                            Visibility::Durable
                        } else {
                            Visibility::Written
                        },
                        recovery_point: dir.recovery_point(name, index),
                        log_start: dir.log_start(name, index),
                        last_leader: last,
                        first_new_producer: cx.producer_ids.next(),
                        gauges: Arc::clone(&entry.gauges),
                    }),
                    None,
                ),
                Err(why) => self.keep_offline(name, &entry, why),
            };
            let order = match order {
                ToShard::Open(spec, _) if incomplete.contains(&index) => {
                    self.withhold(&entry, spec)
                }
                order => order,
            };
            orders.push((shard, order));
            partitions.push(entry);
        }
        let id = topic_id(&topic.id).into_bytes();
        let configs = topic.configs.clone().into_iter().collect();
        let entry = TopicEntry { name: name.clone(), id, configs, partitions, moves, tiering };
        effective.publish(&entry);
        (entry, orders)
    }

    fn keep_offline(&mut self, topic: &str, entry: &PartitionEntry, why: String) -> ToShard {
        tracing::error!("{topic}-{} stays offline: {why}", entry.index);
        entry.gauges.set_offline();
        self.set_offline(entry.handle, why.clone());
        ToShard::Offline { handle: entry.handle, why: why.into() }
    }

    fn withhold(&mut self, entry: &PartitionEntry, spec: Box<PartitionSpec>) -> ToShard {
        let why = format!(
            "a takeover or a restore has found no complete copy of it, so acked records may be \
             missing. To serve it without them, run `ringlog topic alter {} --accept-loss`. The \
             former owner can then salvage them",
            spec.topic
        );
        entry.gauges.is_withheld.store(true, Ordering::Relaxed);
        let order = self.keep_offline(&spec.topic, entry, why);
        self.withheld.insert(entry.handle, spec);
        order
    }

    /// Opens those partitions of a topic whose loss a person has accepted.
    pub fn open_accepted<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        entry: &TopicEntry,
        topic: &StoredTopic,
        settings: &TopicSettings,
    ) {
        let incomplete = incomplete_partitions(&topic.configs);
        for partition in entry.partitions.iter().filter(|it| !incomplete.contains(&it.index)) {
            let Some(mut spec) = self.withheld.remove(&partition.handle) else { continue };
            tracing::info!("{}-{}: its loss is accepted", topic.name, partition.index);
            spec.settings = settings.clone();
            self.offline.remove(&partition.handle);
            partition.gauges.is_withheld.store(false, Ordering::Relaxed);
            // The shard serves clients, so it must not wait for the drive.
            let log = spec.recover(&mut cx.disk.blocking());
            cx.send(partition.shard, ToShard::Open(spec, Some(log.into())));
        }
    }

    pub fn take_last_leaders(&mut self) -> HashMap<Handle, LastLeader> {
        std::mem::take(&mut self.last_leaders)
    }

    fn allocate_index(&mut self) -> u32 {
        self.free_indexes.pop().unwrap_or_else(|| {
            self.next_index += 1;
            self.next_index - 1
        })
    }

    /// Frees the handles of a deleted topic whose partitions are closed.
    pub fn release(&mut self, topic: &TopicEntry) {
        for partition in &topic.partitions {
            self.free_indexes.push(catalogue::handle_index(partition.handle) as u32);
            self.loads.remove(partition.shard.0.into());
            self.offline.remove(&partition.handle);
            self.withheld.remove(&partition.handle);
            self.unservable.remove(&(topic.name.clone(), partition.index));
        }
    }

    pub fn set_offline(&mut self, handle: Handle, why: String) {
        self.offline.insert(handle, why);
    }

    pub fn take_dir_offline<I>(&mut self, cx: &Context<I>, at: usize, why: &str) {
        for (topic, &PartitionEntry { index, handle, shard, .. }) in all(&self.catalogue) {
            if cx.dirs.place(topic, index) == Some(at) {
                self.offline.insert(handle, why.to_owned());
                self.withheld.remove(&handle);
                cx.send(shard, ToShard::Offline { handle, why: why.into() });
            }
        }
    }

    /// The state of a partition as text, or the reason why it is offline.
    pub fn state_of(&self, partition: &PartitionEntry) -> String {
        if let Some(why) = self.offline.get(&partition.handle) {
            return why.clone();
        }
        let gauges = partition.gauges.now();
        let state = STATE_NAMES.get(gauges.state as usize).copied().unwrap_or("unknown");
        match (gauges.damaged, gauges.damaged_from) {
            (0, _) => state.to_string(),
            (ranges, from) => format!("{state}; damaged: {ranges}, first at offset {from}"),
        }
    }
}

pub(super) fn all(catalogue: &Catalogue) -> impl Iterator<Item = (&str, &PartitionEntry)> {
    let topics = catalogue.topics().iter();
    topics.flat_map(|topic| topic.partitions.iter().map(|one| (topic.name.as_str(), one)))
}

/// Returns a topic's effective settings. Invalid ones are logged and skipped.
fn resolve_and_log(
    file: &TopicFile,
    defaults: &TopicDefaults,
    topic: &StoredTopic,
) -> EffectiveSettings {
    let name = &topic.name;
    let resolved = defaults.resolve(&topic.configs).unwrap_or_else(|why| {
        tracing::error!("topic {name:?}: {why}; serving it with its other settings");
        defaults.resolve_lenient(&topic.configs)
    });
    // The client that chose these settings already got the notices in its response.
    resolved.notices.iter().for_each(|notice| tracing::debug!("topic {name:?}: {notice}"));
    if let Some(notice) = adoption::pause_notice(file, topic) {
        tracing::warn!("topic {name:?}: {notice}");
    }
    resolved
}
