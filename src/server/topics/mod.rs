//! The topics of a running server. `Topics` has one file per operation, and none responds before
//! its change is durable.
//!
//! | File                                           | Job                                         |
//! |------------------------------------------------|---------------------------------------------|
//! | `create`, `add_partitions`, `alter`, `delete`  | the operations, and their crash safety      |
//! | `queue`, `opening`                             | new partitions before and after the disk    |
//! | `store`                                        | makes changes of the topic file durable     |
//! | `partitions`                                   | the catalogue, handles, offline partitions  |
//! | `leaders`, `reassign`                          | the shards at a start, and pending moves    |
//! | `groups_link`                                  | tells the group coordinator about topics    |
//! | `startup`, `adoption`                          | reconcile the topic file with the disks     |
//! | `window`                                       | the bound on unflushed bytes, for recovery  |

mod add_partitions;
mod adoption;
mod alter;
mod create;
mod delete;
mod groups_link;
mod leaders;
mod opening;
mod partitions;
mod queue;
mod reassign;
mod startup;
mod store;
pub(super) mod window;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use uuid::Uuid;

use super::context::Context;
use super::dirs::{DataDirs, DirFailure};
use super::error::{AdminResult, ControlError};
use super::topic_config::{EffectiveSettings, Inheritance, TopicDefaults};
use crate::errors::ErrorCode;
use crate::format::identity::render_uuid;
use crate::format::name::check_topic;
use crate::io::Io;
use crate::messages::upload::InventoryTopic;
use crate::messages::{Caller, ReturnAddress, ToCompact, ToShard};
use crate::metadata::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use crate::types::{Handle, Offset};
use delete::PendingDelete;
use leaders::NewLeader;
use opening::Opening;
use partitions::{OpenOrders, PartitionTable};
use queue::AdditionQueue;
use store::TopicStore;

pub(crate) use super::topic_config::remembered::INCOMPLETE;
pub use super::topic_file::{Deleted, Directory, FILE_BYTES_MAX, FILE_NAME, NOWHERE};
pub use super::topic_file::{StoredTopic, TopicFile};
pub(super) use alter::AlterPlan;
pub(super) use groups_link::GroupsLink;
pub(super) use reassign::PartitionMove;

/// The request that waits for the shards to open or close a topic's partitions.
#[derive(Copy, Clone)]
pub(super) enum ReplyTo {
    Native(ReturnAddress),
    /// `item` is the topic's index in the response.
    Kafka {
        caller: Caller,
        item: usize,
    },
    /// The server created the topic for itself.
    Nobody,
}

pub(super) struct FinishedChange {
    pub reply_to: ReplyTo,
    pub result: AdminResult<ChangeOutcome>,
}

pub(super) enum ChangeOutcome {
    Created { entry: Arc<TopicEntry>, notices: Vec<String> },
    Deleted,
}

pub(super) struct Topics {
    defaults: TopicDefaults,
    inheritance: Inheritance,
    store: TopicStore,
    table: PartitionTable,
    /// The shards that the start has chosen, until it opens the partitions.
    leaders: Vec<Vec<NewLeader>>,
    groups: GroupsLink,
    queue: AdditionQueue,
    opening: Vec<Opening>,
    deleting: Vec<PendingDelete>,
    finished: Vec<FinishedChange>,
    is_stopping: bool,
}

impl Topics {
    /// Reconciles the topic file with the data directories, and replays their journals.
    pub fn recover<I: Io>(cx: &mut Context<I>, mut file: TopicFile) -> Result<Self, ControlError> {
        let defaults = startup::topic_defaults(&cx.config)?;
        if !defaults.settings().log.tiering.has_store {
            startup::check_nothing_evicted(cx)?;
        }
        let were_listed = !file.topics.is_empty();
        let mut unservable = startup::reconcile(cx, &mut file, &defaults)?;
        let inheritance = startup::remember_defaults(&mut cx.config, &mut file, &defaults);
        let leaders = leaders::choose(cx, &file, were_listed);
        let mut store = TopicStore::open(&mut cx.disk, &cx.dirs.online_paths(), file)?;
        startup::replay_journals(cx, &mut store, &mut unservable)?;
        let (queue, opening, deleting, finished, is_stopping) = Default::default();
        let table = PartitionTable::new(unservable, cx.shards.len());
        let groups = GroupsLink::new(cx.config.clone(), cx.shards.clone());
        Ok(Topics {
            defaults,
            inheritance,
            store,
            table,
            leaders,
            groups,
            queue,
            opening,
            deleting,
            finished,
            is_stopping,
        })
    }

    /// Builds the catalogue and sends every partition to its shard for recovery.
    pub fn open_all<I>(&mut self, cx: &Context<I>) {
        let (file, mut orders) = (self.store.file(), OpenOrders::new());
        let entries =
            file.topics.iter().zip(std::mem::take(&mut self.leaders)).map(|(topic, leaders)| {
                let (entry, mut more) =
                    self.table.assign(cx, file, &self.defaults, topic, None, leaders);
                orders.append(&mut more);
                Arc::new(entry)
            });
        let catalogue = Catalogue::new(entries.collect());
        self.publish(cx, catalogue);
        orders.into_iter().for_each(|(shard, order)| cx.send(shard, order));
    }

    /// Called when all partitions are recovered and none has taken an append yet. Returns true if
    /// the coordinator is now loading stored transactions.
    pub fn on_recovered<I: Io>(&mut self, cx: &mut Context<I>) -> bool {
        let last_leaders = self.table.take_last_leaders();
        leaders::record(cx, &mut self.store, self.table.catalogue(), &last_leaders);
        window::reset_all(cx, &mut self.store, self.table.catalogue(), &self.defaults);
        self.groups.resume_deletions(self.file(), cx.dirs.are_all_online(self.file()));
        self.groups.resume_transactions()
    }

    /// Replaces the catalogue of all threads but the shards.
    fn set_catalogue<I>(&mut self, cx: &Context<I>, catalogue: Catalogue) {
        self.table.set_catalogue(catalogue);
        self.groups.topics_changed(self.catalogue());
        let inventory = cx.config.remote().map(|_| self.inventory(cx)).unwrap_or_default();
        cx.published.set_topics(Arc::clone(self.catalogue()), self.file().generation, inventory);
    }

    /// Replaces the catalogue on all threads. The shards come last: a client that knows of a topic
    /// may commit offsets for it, and the next tick must name the topic of each record.
    fn publish<I>(&mut self, cx: &Context<I>, catalogue: Catalogue) {
        self.set_catalogue(cx, catalogue);
        cx.broadcast(|| ToShard::Catalogue(Arc::clone(self.catalogue())));
    }

    /// Call this before the shards are told to stop. No more partitions are created.
    pub fn stop<I>(&mut self, cx: &Context<I>) {
        self.is_stopping = true;
        self.publish_opening(cx);
    }

    /// Folds the change log into the topic file.
    pub fn checkpoint<I: Io>(&mut self, cx: &mut Context<I>) {
        self.store.checkpoint(&mut cx.disk);
    }

    /// Makes the next checkpoint the last: it leaves a topic file without a change log.
    pub fn close(&mut self) {
        self.store.close();
    }

    /// Logs I/O errors of data directories, and takes the partitions of failed ones offline.
    pub fn on_dir_errors<I>(
        &mut self,
        cx: &mut Context<I>,
        errors: impl IntoIterator<Item = DirFailure>,
    ) {
        for (at, error) in errors {
            if let Some(why) = cx.dirs.on_error(at, &error) {
                self.store.leave_out(&cx.dirs.dirs()[at].path);
                self.publish_opening(cx);
                self.table.take_dir_offline(cx, at, &why);
            }
        }
    }

    pub fn groups(&self) -> &GroupsLink {
        &self.groups
    }

    pub fn catalogue(&self) -> &Arc<Catalogue> {
        self.table.catalogue()
    }

    /// All partitions, each with its topic's name.
    pub fn partitions(&self) -> impl Iterator<Item = (&str, &PartitionEntry)> {
        partitions::all(self.catalogue())
    }

    /// The topic name and index of a partition.
    pub fn name_of(&self, handle: Handle) -> Option<(&str, u32)> {
        let topic = self.catalogue().topic_of(handle)?;
        topic
            .partitions
            .iter()
            .find(|one| one.handle == handle)
            .map(|one| (&*topic.name, one.index))
    }

    pub fn state_of(&self, partition: &PartitionEntry) -> String {
        self.table.state_of(partition)
    }

    pub fn get(&self, name: &str) -> AdminResult<Arc<TopicEntry>> {
        check_name(name)?;
        self.catalogue().topic(name).cloned().ok_or_else(|| {
            let why = format!("no topic {name:?}; `ringlog topic list` lists all topics");
            (ErrorCode::UnknownTopicOrPartition, why)
        })
    }

    pub fn file(&self) -> &TopicFile {
        self.store.file()
    }

    /// The settings of a new topic without overrides.
    pub fn default_settings(&self) -> EffectiveSettings {
        let mut configs = BTreeMap::new();
        self.inheritance.begin(&self.defaults, "", &mut configs);
        self.defaults.resolve_lenient(&configs)
    }

    pub fn settings(&self, name: &str) -> EffectiveSettings {
        let Some(topic) = self.file().find(name) else { return self.default_settings() };
        let mut settings = self.defaults.resolve_lenient(&topic.configs);
        settings.notices.extend(adoption::pause_notice(self.file(), topic));
        settings
    }

    /// All topics, as the root in the object store describes them. Those that have not changed keep
    /// their published descriptions.
    fn inventory<I>(&self, cx: &Context<I>) -> Vec<Arc<InventoryTopic>> {
        let published = cx.published.inventory_topics();
        let known: HashMap<_, _> =
            published.iter().map(|it| (Arc::as_ptr(&it.entry), it)).collect();
        let describe = |entry: &Arc<TopicEntry>| {
            let effective = self.defaults.resolve_lenient(&entry.configs.iter().cloned().collect());
            let (mut settings, name, dirs) = (effective.to_restore(), &entry.name, &cx.dirs);
            // A restore must not confirm a policy that was only inferred.
            if self.file().compaction_paused.contains(&render_uuid(Uuid::from_bytes(entry.id))) {
                settings.insert(adoption::CLEANUP_POLICY.to_owned(), String::new());
            }
            let dir = |index| Some(dirs.online(dirs.place(name, index)?)?.log_dir(name, index));
            let dirs = entry.partitions.iter().map(|one| dir(one.index)).collect();
            let mode = effective.settings.log.tiering.mode;
            Arc::new(InventoryTopic { entry: Arc::clone(entry), settings, mode, dirs })
        };
        let topics = self.catalogue().topics().iter();
        topics
            .map(|it| known.get(&Arc::as_ptr(it)).map_or_else(|| describe(it), |it| Arc::clone(it)))
            .collect()
    }

    /// The partitions that the log cleaner may compact.
    pub fn compacted_logs(&self, dirs: &DataDirs) -> Vec<ToCompact> {
        let (file, mut logs) = (self.file(), Vec::new());
        for StoredTopic { name, id, configs, .. } in &file.topics {
            if !self.defaults.compacts(configs) || file.compaction_paused.contains(id) {
                continue;
            }
            let Some(entry) = self.catalogue().topic(name) else { continue };
            let settings = self.defaults.resolve_lenient(configs).settings;
            for &PartitionEntry { index, handle, shard, .. } in &entry.partitions {
                let Some(dir) = dirs.place(name, index).and_then(|at| dirs.online(at)) else {
                    continue;
                };
                logs.push(ToCompact {
                    handle,
                    shard,
                    name: format!("{name}-{index}"),
                    dir: dir.log_dir(name, index),
                    settings: settings.clone(),
                    clean_to: dir.clean_to(name, index).map(Offset::get),
                });
            }
        }
        logs
    }
}

fn check_name(name: &str) -> AdminResult {
    check_topic(name).map_err(|e| (ErrorCode::InvalidTopicException, e.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Topics {
        /// Changes the topic file and rewrites it. Returns true on success.
        pub fn edit_file<I: Io>(
            &mut self,
            cx: &mut Context<I>,
            edit: impl FnOnce(&mut TopicFile),
        ) -> bool {
            self.store.update(&mut cx.disk, edit).is_ok()
        }
    }
}
