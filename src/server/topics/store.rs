//! The topic file in memory, and its durable changes. A change goes to the change log, or rewrites
//! the file if that fails. If both fail, the change is rolled back in memory.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use ringlog_kafka::TopicId;

use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::server::context::Disk;
use crate::server::error::{ControlError, path_error};
use crate::server::topic_file::change_log::TopicWriter;
use crate::server::topic_file::{Deleted, FILE_NAME, StoredTopic, TopicFile, topic_id};

/// On `ENOSPC`, changes that can free space use the reserve files (`dirs::reserve`).
#[derive(Copy, Clone, PartialEq)]
enum IfFull {
    Fail,
    UseReserve,
}

type Saved = Result<(), ControlError>;

pub(super) struct TopicStore {
    dir: PathBuf,
    file: TopicFile,
    writer: TopicWriter,
    /// The file on disk lacks changes, so the next checkpoint rewrites it.
    is_dirty: bool,
    is_closed: bool,
    /// This grows with every change, whether or not it is rolled back.
    revision: u64,
}

impl TopicStore {
    /// Begins a new generation of partition handles, and rewrites the file.
    pub fn open<I: Io>(
        disk: &mut Disk<I>,
        dir: &Path,
        mut file: TopicFile,
    ) -> Result<Self, ControlError> {
        file.generation = file.generation.wrapping_add(1);
        let (dir, writer) = (dir.to_path_buf(), TopicWriter::default());
        let mut store =
            TopicStore { dir, file, writer, is_dirty: true, is_closed: false, revision: 1 };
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

    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Adds a topic whose partitions do not exist yet.
    pub fn begin_create<I: Io>(&mut self, disk: &mut Disk<I>, topic: &StoredTopic) -> Saved {
        self.file.topics.push(topic.clone());
        self.commit(disk, &topic.name, IfFull::Fail).inspect_err(|_| drop(self.file.topics.pop()))
    }

    /// Marks the topic of `begin_create` as complete.
    pub fn finish_create<I: Io>(&mut self, disk: &mut Disk<I>, name: &str) {
        if let Some(topic) = self.file.topics.last_mut() {
            topic.making = false;
        }
        if let Err(error) = self.commit(disk, name, IfFull::Fail) {
            tracing::warn!("{error}; {name:?} is created, and the next checkpoint records it");
        }
    }

    /// Marks the topic of `begin_create` as deleted.
    pub fn abort_create<I: Io>(&mut self, disk: &mut Disk<I>, name: &str) {
        let Some(topic) = self.file.topics.pop() else { return };
        self.file.deleted.push(Deleted { name: topic.name, id: topic.id });
        if let Err(error) = self.commit(disk, name, IfFull::Fail) {
            tracing::error!(
                "{error}; if the server restarts before this is written, topic {name:?} may come \
                 back"
            );
        }
    }

    /// Replaces a topic that has gained partitions.
    pub fn grow<I: Io>(&mut self, disk: &mut Disk<I>, topic: &StoredTopic) -> Saved {
        self.replace(disk, topic, IfFull::Fail)
    }

    /// Replaces a topic whose settings have changed.
    pub fn alter<I: Io>(
        &mut self,
        disk: &mut Disk<I>,
        topic: &StoredTopic,
        resumes_compaction: bool,
    ) -> Saved {
        let was_paused = resumes_compaction && self.file.compaction_paused.remove(&topic.id);
        self.replace(disk, topic, IfFull::UseReserve).inspect_err(|_| {
            self.file.compaction_paused.extend(was_paused.then(|| topic.id.clone()));
        })
    }

    fn replace<I: Io>(
        &mut self,
        disk: &mut Disk<I>,
        topic: &StoredTopic,
        if_full: IfFull,
    ) -> Saved {
        let at = self.file.position(&topic.name);
        let before = std::mem::replace(&mut self.file.topics[at], topic.clone());
        self.commit(disk, &topic.name, if_full).inspect_err(|_| self.file.topics[at] = before)
    }

    /// Moves a topic to the list of deletions, and begins a new generation of handles.
    pub fn delete<I: Io>(&mut self, disk: &mut Disk<I>, name: &str) -> Saved {
        let at = self.file.position(name);
        let topic = self.file.topics.remove(at);
        self.file.deleted.push(Deleted { name: topic.name.clone(), id: topic.id.clone() });
        self.file.generation = self.file.generation.wrapping_add(1);
        self.commit(disk, name, IfFull::UseReserve).inspect_err(|_| {
            self.file.generation = self.file.generation.wrapping_sub(1);
            self.file.deleted.pop();
            self.file.topics.insert(at, topic);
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
        self.revision += 1;
        self.rewrite(disk.blocking()).map_err(|errno| self.error(errno))
    }

    pub fn checkpoint<I: Io>(&mut self, disk: &mut Disk<I>) {
        if self.is_dirty
            && let Err(errno) = self.rewrite(disk.blocking())
        {
            tracing::error!("{}; trying again at the next checkpoint", self.error(errno));
        }
    }

    pub fn close(&mut self) {
        (self.is_dirty, self.is_closed) = (true, true);
    }

    /// Makes the current state of one topic name durable.
    fn commit<I: Io>(&mut self, disk: &mut Disk<I>, name: &str, if_full: IfFull) -> Saved {
        self.is_dirty = true;
        self.revision += 1;
        if self.writer.append(&mut disk.blocking(), &self.dir, &self.file, name) {
            return Ok(());
        }
        let b = disk.blocking();
        let b = if if_full == IfFull::UseReserve { b.with_reserve() } else { b };
        self.rewrite(b).map_err(|errno| self.error(errno))
    }

    fn rewrite<I: Io>(&mut self, mut b: BlockingFs<'_, I>) -> Result<(), Errno> {
        let written = self.writer.rewrite(&mut b, &self.dir, &mut self.file, self.is_closed);
        self.is_dirty = written.is_err();
        written
    }

    fn error(&self, errno: Errno) -> ControlError {
        path_error(&self.dir.join(FILE_NAME), errno)
    }
}
