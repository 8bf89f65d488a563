//! The topic file in memory, and its durable changes. A change goes to the change log, or rewrites
//! the file if that fails. If both fail, the change is rolled back in memory.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use ringlog_kafka::TopicId;

use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::server::context::Disk;
use crate::server::dirs::reserve;
use crate::server::error::{ControlError, path_error};
use crate::server::topic_file::change_log::TopicWriter;
use crate::server::topic_file::placement::{Placements, TopicPlacement};
use crate::server::topic_file::{Deleted, FILE_NAME, StoredTopic, TopicFile, topic_id};

/// On `ENOSPC`, changes that can free space use the reserve files (`dirs::reserve`).
#[derive(Copy, Clone, PartialEq)]
enum IfFull {
    Fail,
    UseReserve,
    /// The change is for another directory, which has space.
    UseSpareReserve,
}

type Saved = Result<(), ControlError>;

pub(super) struct TopicStore {
    /// The directory of the file, and then the others that get a copy.
    dirs: Vec<PathBuf>,
    file: TopicFile,
    writer: TopicWriter,
    /// The file on disk lacks changes, so the next checkpoint rewrites it.
    is_dirty: bool,
    is_closed: bool,
}

impl TopicStore {
    /// Begins a new generation of partition handles, and rewrites the file.
    pub fn open<I: Io>(
        disk: &mut Disk<I>,
        dirs: &[&Path],
        mut file: TopicFile,
    ) -> Result<Self, ControlError> {
        file.generation = file.generation.wrapping_add(1);
        let (dirs, writer) = (dirs.iter().map(PathBuf::from).collect(), TopicWriter::default());
        let mut store = TopicStore { dirs, file, writer, is_dirty: true, is_closed: false };
        match store.rewrite(disk.blocking()) {
            // A full disk must not abort startup: records can still be read, and the next change
            // writes the file. A restart before that reuses the handles, for the same topics.
            Err(errno) if errno.is_no_space() => {
                tracing::error!("{}; starting without writing it", store.error(errno));
            }
            written => written.map_err(|errno| store.error(errno))?,
        }
        Ok(store)
    }

    pub fn file(&self) -> &TopicFile {
        &self.file
    }

    /// Sets the shards of a topic that is about to be created or to grow, which stores them.
    pub fn prepare_placement(&mut self, id: &str, placement: TopicPlacement) {
        self.file.placements.insert(id.to_owned(), placement);
    }

    /// Replaces the placements of some topics.
    pub fn reassign<I: Io>(&mut self, disk: &mut Disk<I>, placements: Placements) -> Saved {
        let topics = self.file.topics.iter().filter(|topic| placements.contains_key(&topic.id));
        let topics: Vec<StoredTopic> = topics.cloned().collect();
        let exchange =
            |(id, new): (String, _)| Some((id.clone(), self.file.placements.insert(id, new)?));
        let before: Placements = placements.into_iter().filter_map(exchange).collect();
        self.commit(disk, &topics, IfFull::Fail)
            .inspect_err(|_| self.file.placements.extend(before))
    }

    /// Replaces all placements, and rewrites the file if that changes it. A full disk keeps a log
    /// from storing its new epoch, so moves use the reserve. On an error they stay in memory.
    pub fn set_placements<I: Io>(
        &mut self,
        disk: &mut Disk<I>,
        placements: Placements,
        has_moves: bool,
    ) -> Saved {
        if std::mem::replace(&mut self.file.placements, placements) == self.file.placements {
            return Ok(());
        }
        let fs = if has_moves { disk.blocking().with_reserve() } else { disk.blocking() };
        self.rewrite(fs).map_err(|errno| self.error(errno))
    }

    /// Adds topics whose partitions do not exist yet.
    pub fn begin_create<I: Io>(&mut self, disk: &mut Disk<I>, topics: &[StoredTopic]) -> Saved {
        let before = self.file.topics.len();
        self.file.topics.extend_from_slice(topics);
        self.commit(disk, topics, self.if_full_for(topics))
            .inspect_err(|_| self.file.topics.truncate(before))
    }

    /// Marks each topic of `begin_create` as complete, or else as deleted.
    pub fn end_create<I: Io>(&mut self, disk: &mut Disk<I>, are_complete: &[bool]) {
        let begun = self.file.topics.split_off(self.file.topics.len() - are_complete.len());
        for (topic, is_complete) in begun.iter().cloned().zip(are_complete) {
            if *is_complete {
                self.file.topics.push(StoredTopic { making: false, ..topic });
            } else {
                self.file.deleted.push(Deleted { name: topic.name, id: topic.id });
            }
        }
        let Err(error) = self.commit(disk, &begun, self.if_full_for(&begun)) else { return };
        match begun.iter().zip(are_complete).find(|(_, is_complete)| !**is_complete) {
            None => tracing::warn!("{error}; the next checkpoint records the new topics"),
            Some((StoredTopic { name, .. }, _)) => tracing::error!(
                "{error}; if the server restarts before this is written, topic {name:?} may come \
                 back"
            ),
        }
    }

    /// Replaces topics that have gained partitions.
    pub fn grow<I: Io>(&mut self, disk: &mut Disk<I>, topics: &[StoredTopic]) -> Saved {
        self.replace(disk, topics, self.if_full_for(topics))
    }

    /// A full first directory must not prevent partitions in the others.
    fn if_full_for(&self, topics: &[StoredTopic]) -> IfFull {
        let first = self.file.directory_at(&self.dirs[0]).map(|dir| dir.number);
        let is_elsewhere =
            |topic: &StoredTopic| topic.dirs.last().is_some_and(|it| Some(*it) != first);
        if topics.iter().all(is_elsewhere) { IfFull::UseSpareReserve } else { IfFull::Fail }
    }

    /// Replaces topics whose settings have changed. Those with the ids `resumed` may be compacted.
    pub fn alter<I: Io>(
        &mut self,
        disk: &mut Disk<I>,
        topics: &[StoredTopic],
        mut resumed: Vec<String>,
    ) -> Saved {
        resumed.retain(|id| self.file.compaction_paused.remove(id));
        let saved = self.replace(disk, topics, IfFull::UseReserve);
        saved.inspect_err(|_| self.file.compaction_paused.extend(resumed))
    }

    fn replace<I: Io>(
        &mut self,
        disk: &mut Disk<I>,
        topics: &[StoredTopic],
        if_full: IfFull,
    ) -> Saved {
        let before = self.exchange(topics);
        self.commit(disk, topics, if_full).inspect_err(|_| drop(self.exchange(&before)))
    }

    /// Returns the topics that had these names.
    fn exchange(&mut self, topics: &[StoredTopic]) -> Vec<StoredTopic> {
        let by_name: HashMap<&str, _> = topics.iter().map(|topic| (&*topic.name, topic)).collect();
        let exchange = |topic: &mut StoredTopic| {
            by_name.get(&*topic.name).map(|new| std::mem::replace(topic, (*new).clone()))
        };
        self.file.topics.iter_mut().filter_map(exchange).collect()
    }

    /// Moves topics to the list of deletions, and begins a new generation of handles.
    pub fn delete<I: Io>(&mut self, disk: &mut Disk<I>, names: &HashSet<&str>) -> Saved {
        let TopicFile { topics, deleted, generation, .. } = &mut self.file;
        let is_named = |topic: &StoredTopic| names.contains(&*topic.name);
        let positions: Vec<usize> = (0..topics.len()).filter(|at| is_named(&topics[*at])).collect();
        let gone: Vec<StoredTopic> = topics.extract_if(.., |topic| is_named(topic)).collect();
        deleted.extend(gone.iter().map(|it| Deleted { name: it.name.clone(), id: it.id.clone() }));
        *generation = generation.wrapping_add(1);
        let saved = self.commit(disk, &gone, IfFull::UseReserve);
        saved.inspect_err(|_| {
            let TopicFile { topics, deleted, generation, .. } = &mut self.file;
            *generation = generation.wrapping_sub(1);
            deleted.truncate(deleted.len() - gone.len());
            positions.into_iter().zip(gone).for_each(|(at, topic)| topics.insert(at, topic));
        })
    }

    /// Drops finished deletions. The next checkpoint makes that durable.
    pub fn forget_deleted(&mut self, ids: &HashSet<TopicId>) {
        self.file.deleted.retain(|one| !ids.contains(topic_id(&one.id).as_bytes()));
        self.is_dirty = true;
    }

    /// Applies any change and rewrites the file. On an error the change stays in memory.
    pub fn update<I: Io>(
        &mut self,
        disk: &mut Disk<I>,
        edit: impl FnOnce(&mut TopicFile),
    ) -> Saved {
        edit(&mut self.file);
        self.rewrite(disk.blocking()).map_err(|errno| self.error(errno))
    }

    pub fn checkpoint<I: Io>(&mut self, disk: &mut Disk<I>) {
        if self.is_dirty
            && let Err(errno) = self.rewrite(disk.blocking())
        {
            tracing::error!("{}; trying again at the next checkpoint", self.error(errno));
        }
    }

    /// Stops copying the file to a directory that has failed.
    pub fn leave_out(&mut self, failed: &Path) {
        let others = self.dirs.split_off(1).into_iter();
        self.dirs.extend(others.filter(|dir| dir != failed));
    }

    pub fn close(&mut self) {
        (self.is_dirty, self.is_closed) = (true, true);
    }

    /// Makes the current state of these topics' names durable, with one sync for all.
    fn commit<I: Io>(
        &mut self,
        disk: &mut Disk<I>,
        topics: &[StoredTopic],
        if_full: IfFull,
    ) -> Saved {
        self.is_dirty = true;
        let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        if self.writer.append(&mut disk.blocking(), &self.dirs[0], &self.file, &names) {
            return Ok(());
        }
        let written = match if_full {
            IfFull::Fail => self.rewrite(disk.blocking()),
            IfFull::UseReserve => self.rewrite(disk.blocking().with_reserve()),
            IfFull::UseSpareReserve => {
                let written = self.rewrite(disk.blocking().with_spare_reserve());
                // The rewrite has freed as much as it has taken, and appends must not get that.
                let _ = reserve::refill(&mut disk.blocking(), &self.dirs[0]);
                written
            }
        };
        written.map_err(|errno| self.error(errno))
    }

    fn rewrite<I: Io>(&mut self, mut fs: BlockingFs<'_, I>) -> Result<(), Errno> {
        let dirs = Vec::from_iter(self.dirs.iter().map(PathBuf::as_path));
        let written = self.writer.rewrite(&mut fs, &dirs, &mut self.file, self.is_closed);
        self.is_dirty = written.is_err() || self.writer.copies() < dirs.len();
        written
    }

    fn error(&self, errno: Errno) -> ControlError {
        path_error(&self.dirs[0].join(FILE_NAME), errno)
    }
}
