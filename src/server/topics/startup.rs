//! The start of the control thread: compares the topic file with the partitions in the data
//! directories, then sends every partition to its shard.
//!
//! Creations that a crash interrupted are completed here, and partitions that a Kafka broker wrote
//! are adopted. The directories themselves were read in `assembly`.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use ringlog_kafka::stored::OFFSETS_TOPIC;
use uuid::Uuid;

use super::adoption;
use crate::format::identity::render_uuid;
use crate::io::blocking::Blocking;
use crate::io::{Errno, Io};
use crate::log::Shown;
use crate::log::datadir::DataDirError;
use crate::policy::place::shard_of;
use crate::server::control::{Control, ControlError, Phase, path_error, topic_id};
use crate::server::dirs::SYNCFS_PARTITIONS_MIN;
use crate::server::dirs::loaded_dir::{FoundPartition, LoadedDir, random_id};
use crate::server::topic_file::{self, Directory, NOWHERE, StoredTopic};
use crate::shard::catalogue::{
    self, Catalogue, HANDLE_INDEX_BITS, MarksNow, PartitionEntry, STATE_NOT_OPEN, TopicEntry,
};
use crate::shard::mailbox::{PartitionSpec, Settings, ToShard};
use crate::types::ShardId;

/// Number of partitions that handles can tell apart.
const PARTITIONS_MAX: u64 = 1 << HANDLE_INDEX_BITS;

/// Creating a large topic takes minutes on a slow disk, so one line is logged for this many
/// partitions.
const MAKING_TOLD_EVERY: u32 = 1_000;

impl<I: Io> Control<I> {
    fn topic_file(&self) -> PathBuf {
        self.data_dirs.first().join(topic_file::FILE_NAME)
    }

    /// Rewrites the whole topic file.
    pub(crate) fn save_topics(&mut self) -> Result<(), ControlError> {
        self.rewrite_topics(false).map_err(|errno| path_error(&self.topic_file(), errno))
    }

    /// Makes a change of one topic durable.
    pub(crate) fn save_topic(&mut self, name: &str) -> Result<(), ControlError> {
        self.write_topic(name, false)
    }

    /// Like [`Self::save_topic`], but on a full disk it uses the space that `reserve` holds.
    pub(crate) fn save_topic_with_reserve(&mut self, name: &str) -> Result<(), ControlError> {
        self.write_topic(name, true)
    }

    fn write_topic(&mut self, name: &str, uses_reserve: bool) -> Result<(), ControlError> {
        self.topics_changed = true;
        let mut b = Blocking::patient(&mut self.io, self.pool.clone());
        if self.topic_writer.append(&mut b, self.data_dirs.first(), &self.topics, name) {
            return Ok(());
        }
        self.rewrite_topics(uses_reserve).map_err(|errno| path_error(&self.topic_file(), errno))
    }

    fn rewrite_topics(&mut self, uses_reserve: bool) -> Result<(), Errno> {
        let b = Blocking::patient(&mut self.io, self.pool.clone());
        let mut b = if uses_reserve { b.with_reserve() } else { b };
        let (dir, is_final) = (self.data_dirs.first(), self.phase == Phase::Ended);
        let written = self.topic_writer.rewrite(&mut b, dir, &mut self.topics, is_final);
        self.topics_changed = written.is_err();
        written
    }

    /// Makes the topic file and the directories agree, and writes the file.
    pub(crate) fn settle_topics(&mut self) -> Result<(), ControlError> {
        self.adopt();
        let total: u64 = self.topics.topics.iter().map(|t| u64::from(t.partitions)).sum();
        if total > PARTITIONS_MAX {
            let why = format!("{total} partitions; this server can have {PARTITIONS_MAX}");
            return Err(path_error(&self.topic_file(), why));
        }
        let ids: HashSet<&String> = self.topics.topics.iter().map(|topic| &topic.id).collect();
        self.topics.compaction_paused.retain(|id| ids.contains(id));
        self.make_missing();
        self.note_places();
        // If every known directory is online, nothing of a deleted topic can be left, except for
        // the offsets of groups: see `internal_topics`.
        if self.all_in_sight() && self.topics.find(OFFSETS_TOPIC).is_none() {
            self.topics.deleted.clear();
        }
        let due = self.removal_time(self.defaults.settings().log.file_delete_delay_ms);
        for path in self.data_dirs.take_leftovers() {
            self.removals.add(path, due);
        }
        self.topics.generation = self.topics.generation.wrapping_add(1);
        let path = self.topic_file();
        match self.rewrite_topics(false) {
            // A full disk must not stop the start, because the records can be read without this
            // file. The next change of a topic writes it. If the server restarts before that, the
            // same topics get the same handles again.
            Err(errno) if errno.is_no_space() => {
                tracing::error!("{}: {errno}; starting without writing it", path.display());
                Ok(())
            }
            saved => saved.map_err(|errno| path_error(&path, errno)),
        }
    }

    /// Adds a topic for partitions that the topic file does not know, and writes the topic's id
    /// into partitions that have none. A partition with another topic's id is not served.
    fn adopt(&mut self) {
        let found: Vec<(usize, FoundPartition)> =
            self.data_dirs.found().map(|(at, found)| (at, found.clone())).collect();
        let compacted = self.compacted_before();
        let names = self.topics.topics.iter().enumerate();
        let mut by_name: HashMap<String, usize> =
            names.map(|(at, topic)| (topic.name.clone(), at)).collect();
        for (at, FoundPartition { topic: name, index, topic_id: own, .. }) in found {
            let place = *by_name.entry(name.clone()).or_insert_with(|| {
                let id = own.clone().ok().flatten().unwrap_or_else(random_id);
                adoption::adopt(&mut self.topics, &name, id, compacted.contains(&name));
                self.topics.topics.len() - 1
            });
            let topic = &mut self.topics.topics[place];
            topic.partitions = topic.partitions.max(index.saturating_add(1));
            let id = topic_id(&topic.id);
            match own {
                Ok(Some(own)) if own == id => {}
                Ok(Some(own)) => {
                    let why = format!(
                        "its partition.metadata has topic id {}, but the topic has {}. It belongs \
                         to another topic of this name: move its directory away",
                        render_uuid(own),
                        topic.id
                    );
                    self.unfit.insert((name, index), why);
                }
                Err(why) => {
                    self.unfit.insert((name, index), why);
                }
                Ok(None) => {
                    let mut b = Blocking::patient(&mut self.io, self.pool.clone());
                    if let Err(error) =
                        self.data_dirs.write_topic_id(&mut b, at, (&name, index), id)
                    {
                        self.storage_failed(vec![(at, error)]);
                    }
                }
            }
        }
    }

    /// The topics that `cleaner-offset-checkpoint` names. It is empty if the server's default is to
    /// compact, because adopted topics then follow that default.
    fn compacted_before(&self) -> HashSet<String> {
        if self.defaults.settings().log.compacted {
            return HashSet::new();
        }
        let is_named = |(at, one): &(usize, &FoundPartition)| {
            self.data_dirs
                .loaded(*at)
                .is_some_and(|loaded| loaded.clean_to(&one.topic, one.index).is_some())
        };
        self.data_dirs.found().filter(is_named).map(|(_, one)| one.topic.clone()).collect()
    }

    /// Completes the creation of topics that a crash interrupted.
    fn make_missing(&mut self) {
        for at in 0..self.topics.topics.len() {
            let topic = &self.topics.topics[at];
            if !topic.making {
                continue;
            }
            let (name, id, partitions) =
                (topic.name.clone(), topic_id(&topic.id), topic.partitions);
            if self.make_at_once(at) {
                self.topics.topics[at].making = false;
                continue;
            }
            let mut whole = true;
            for index in 0..partitions {
                if index % MAKING_TOLD_EVERY == 0 {
                    tracing::info!(
                        "finishing the creation of topic {name}, which a crash interrupted: \
                         partition {index} of {partitions}"
                    );
                }
                let made = match self.place_to_make(at, index) {
                    Some(dir) => self.make_partition(dir, &name, index, id),
                    None => false,
                };
                whole &= made;
            }
            self.topics.topics[at].making = !whole;
        }
    }

    /// The directory that holds a partition, or in which it is to be created. `at` is the index of
    /// the topic in the topic file.
    fn place_to_make(&self, at: usize, index: u32) -> Option<usize> {
        let topic = &self.topics.topics[at];
        self.data_dirs.place(&topic.name, index).or_else(|| {
            let number = self.topics.place_of(topic, index)?.number;
            self.data_dirs.online_by_number(number)
        })
    }

    /// Creates all partitions of a large topic together. Returns false if that is not possible, for
    /// example because one of them exists already.
    fn make_at_once(&mut self, at: usize) -> bool {
        let topic = &self.topics.topics[at];
        let (name, id) = (topic.name.clone(), topic_id(&topic.id));
        let places = (0..topic.partitions).map(|index| self.place_to_make(at, index));
        let Some(places) = places.collect::<Option<Vec<usize>>>() else { return false };
        if !self.config.storage.flushes_together() || places.len() < SYNCFS_PARTITIONS_MIN {
            return false;
        }
        let mut b = Blocking::patient(&mut self.io, self.pool.clone());
        self.data_dirs.create_topic(&mut b, (&name, &places), id, true).is_ok()
    }

    /// Creates a partition. Returns true if it exists afterwards.
    fn make_partition(&mut self, dir: usize, name: &str, index: u32, id: Uuid) -> bool {
        let mut b = Blocking::patient(&mut self.io, self.pool.clone());
        match self.data_dirs.create(&mut b, dir, (name, index), id) {
            Ok(()) | Err(DataDirError::Exists { .. }) => true,
            Err(error) => {
                self.storage_failed(vec![(dir, error)]);
                false
            }
        }
    }

    /// Notes the directory of every partition in the topic file, unless the only directory has held
    /// all partitions of a topic.
    fn note_places(&mut self) {
        let Some(first) = self.topics.directories.first().map(|dir| dir.number) else { return };
        let is_only = self.topics.directories.len() == 1;
        for topic in &mut self.topics.topics {
            let was_alone = topic.dirs.is_empty();
            let known = std::mem::take(&mut topic.dirs);
            let number = |index: u32| {
                let place = self.data_dirs.place(&topic.name, index);
                let here = place.and_then(|at| self.data_dirs.number(at));
                let before = known.get(index as usize).copied();
                here.or(before).unwrap_or(if was_alone { first } else { NOWHERE })
            };
            topic.dirs = (0..topic.partitions).map(number).collect();
            if is_only && topic.dirs.iter().all(|number| *number == first) {
                topic.dirs.clear();
            }
        }
    }

    /// Returns true if every directory that was ever used is online.
    pub(crate) fn all_in_sight(&self) -> bool {
        let in_sight = |dir: &Directory| self.data_dirs.online_by_number(dir.number).is_some();
        self.topics.directories.iter().all(in_sight)
    }

    /// Sends every partition to its shard. The server begins to serve when all shards have
    /// answered.
    pub fn open_all(&mut self) {
        let topics = self.topics.topics.clone();
        let mut entries = Vec::new();
        let mut orders = Vec::new();
        for topic in &topics {
            let (entry, mut new) = self.entry(topic, 0, false);
            entries.push(entry);
            orders.append(&mut new);
        }
        self.catalogue = Arc::new(Catalogue::new(entries));
        self.broadcast_catalogue();
        for (shard, order) in orders {
            self.send(shard, order);
        }
        self.phase = Phase::Opening { shards_left: self.shards.len() };
        for shard in &self.shards {
            shard.send(ToShard::OpenedAll);
        }
    }

    /// The settings in force for a topic. Invalid ones are logged and left out.
    pub(crate) fn settings_of(&self, topic: &StoredTopic) -> Settings {
        let resolved = self.defaults.resolve(&topic.configs).unwrap_or_else(|why| {
            let name = &topic.name;
            tracing::error!("topic {name:?}: {why}; serving it with its other settings");
            self.defaults.resolve_lenient(&topic.configs)
        });
        // Whoever chose these settings got the notices in the response.
        for notice in &resolved.notices {
            tracing::debug!("topic {:?}: {notice}", topic.name);
        }
        if let Some(notice) = adoption::pause_notice(&self.topics, topic) {
            tracing::warn!("topic {:?}: {notice}", topic.name);
        }
        resolved.settings
    }

    /// Creates a topic's catalogue entry with new handles, and the messages to its shards. It
    /// has the partitions from `first` on. If `is_new`, they need no recovery.
    pub(crate) fn entry(
        &mut self,
        topic: &StoredTopic,
        first: u32,
        is_new: bool,
    ) -> (Arc<TopicEntry>, Vec<(ShardId, ToShard)>) {
        let settings = self.settings_of(topic);
        let mut partitions = Vec::new();
        let mut orders = Vec::new();
        for index in first..topic.partitions {
            let at = self.free.pop().unwrap_or_else(|| {
                self.next_index += 1;
                self.next_index - 1
            });
            let handle = catalogue::handle(at, self.topics.generation);
            let shard = shard_of(&topic.name, index, self.shards.len() as u16);
            let entry = PartitionEntry { index, handle, shard, marks: Arc::default() };
            orders.push((shard, self.order(topic, &entry, &settings, is_new)));
            partitions.push(entry);
        }
        let entry = TopicEntry {
            name: topic.name.clone(),
            id: topic_id(&topic.id).into_bytes(),
            configs: topic.configs.iter().map(|(k, v)| (k.clone(), v.clone())).collect(),
            partitions,
        };
        (Arc::new(entry), orders)
    }

    /// The message that tells a shard to open this partition, or why it stays offline.
    fn order(
        &mut self,
        topic: &StoredTopic,
        entry: &PartitionEntry,
        settings: &Settings,
        is_new: bool,
    ) -> ToShard {
        let PartitionEntry { index, handle, marks, .. } = entry;
        match self.open_spec(topic, *index) {
            Ok((dir, loaded)) => ToShard::Open(Box::new(PartitionSpec {
                handle: *handle,
                dir,
                topic: topic.name.clone(),
                index: *index,
                settings: settings.clone(),
                clean: is_new || loaded.was_clean(),
                unflushed_max: topic.unflushed_bytes,
                shown: match topic.shows_durable {
                    true => Shown::Durable,
                    false => Shown::Written,
                },
                recovery_point: loaded.recovery_point(&topic.name, *index),
                log_start: loaded.log_start(&topic.name, *index),
                marks: Arc::clone(marks),
            })),
            Err(why) => {
                tracing::error!("{}-{index} stays offline: {why}", topic.name);
                marks.publish(MarksNow { state: STATE_NOT_OPEN, ..MarksNow::default() });
                self.offline.insert(*handle, why.clone());
                ToShard::Offline { handle: *handle, why: why.into() }
            }
        }
    }

    /// The directory in which a partition is opened. The error says why it cannot be opened.
    fn open_spec(&self, topic: &StoredTopic, index: u32) -> Result<(PathBuf, &LoadedDir), String> {
        if let Some(why) = self.unfit.get(&(topic.name.clone(), index)) {
            return Err(why.clone());
        }
        let missing = || self.data_dirs.why_missing(&self.topics, topic, index);
        let at = self.data_dirs.place(&topic.name, index).ok_or_else(missing)?;
        let dir = &self.data_dirs.dirs()[at];
        match (dir.failure(), self.data_dirs.loaded(at)) {
            (None, Some(loaded)) => Ok((loaded.log_dir(&topic.name, index), loaded)),
            (why, _) => {
                let why = why.unwrap_or("it was not read");
                Err(format!("its data directory {} is offline: {why}", dir.path.display()))
            }
        }
    }
}
