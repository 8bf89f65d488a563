//! The data directories: which are online, which holds each partition, and where new partitions go.
//! A storage error takes only the partitions of its own directory offline.
//!
//! A directory is identified by its index in `--data-dir` order, called `at`.

mod arrival_name;
mod arrivals;
mod checkpoint_rows;
mod creation;
mod describe;
mod journal_replay;
mod loaded_dir;
mod moves;
mod open_dirs;
pub(super) mod privacy;
pub(crate) mod relocation;
mod removal;
pub(crate) mod repair;
pub(super) mod reserve;
mod topic_list;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::{Path, PathBuf};

use uuid::Uuid;

use super::topic_file::{StoredTopic, TopicFile};
use crate::io::blocking::BlockingFs;
use crate::io::process::lock::DirLock;
use crate::io::{Errno, Io};
use crate::log::datadir::{DataDirError, io};
use crate::policy::place::{PartitionCounts, with_space};
use crate::types::Offset;

pub(super) use creation::{CreationSyncs, NewPartition, syncfs_pays};
pub(super) use journal_replay::{ReplayThreads, ReplayedJournal};
pub(crate) use loaded_dir::{CheckpointRow, FoundPartition, LoadedDir, LogStart};
pub(super) use removal::Removals;
pub(crate) use topic_list::read_stopped_topics;

pub type DirResult<T = ()> = Result<T, DataDirError>;
/// An I/O error and the directory in which it occurred.
pub type DirFailure = (usize, DataDirError);
/// A topic name and a partition index.
pub type PartitionName<'a> = (&'a str, u32);
/// Partitions on disk that must not be served, each with the reason.
pub(super) type Unservable = HashMap<(String, u32), String>;

#[derive(Debug)]
pub struct Dir {
    pub path: PathBuf,
    /// The directory's number in the topic file; `None` if it failed before its first use.
    number: Option<u16>,
    /// `None` if the directory was unreadable at startup.
    loaded: Option<LoadedDir>,
    failed: Option<String>,
    partition_count: usize,
    lock: Option<DirLock>,
}

impl Dir {
    /// The reason why the directory is offline.
    pub fn failure(&self) -> Option<&str> {
        self.failed.as_deref()
    }

    /// The number of partitions in this directory.
    pub fn partitions(&self) -> usize {
        self.partition_count
    }

    pub fn id(&self) -> Option<Uuid> {
        self.loaded.as_ref().map(LoadedDir::id)
    }

    fn online_mut(&mut self) -> Option<&mut LoadedDir> {
        self.loaded.as_mut().filter(|_| self.failed.is_none())
    }
}

#[derive(Debug)]
pub struct DataDirs {
    dirs: Vec<Dir>,
    cluster_id: String,
    node_id: i32,
    /// Maps topic and partition index to a directory.
    placement: HashMap<String, BTreeMap<u32, usize>>,
    /// The partitions that were moved since the last run, each with its old directory's number.
    moves: HashMap<(String, u32), u16>,
    /// Those whose old directory is not online, each with the reason why it is not served.
    stranded: HashMap<(String, u32), (usize, String)>,
    /// The latest error that took a directory offline after it was opened.
    last_failure: Option<String>,
}

impl DataDirs {
    pub fn dirs(&self) -> &[Dir] {
        &self.dirs
    }

    /// The directory that holds the topic file.
    pub fn first(&self) -> &Path {
        &self.dirs[0].path
    }

    /// The first directory, and the others that are online.
    pub(super) fn online_paths(&self) -> Vec<&Path> {
        let online = self.dirs.iter().enumerate().filter(|(at, _)| *at == 0 || self.is_online(*at));
        online.map(|(_, dir)| dir.path.as_path()).collect()
    }

    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    pub fn node_id(&self) -> i32 {
        self.node_id
    }

    /// The partitions that startup found in online directories, each with its directory.
    pub fn found(&self) -> impl Iterator<Item = (usize, &FoundPartition)> {
        let online = (0..self.dirs.len()).filter_map(|at| Some((at, self.online(at)?)));
        online.flat_map(|(at, dir)| dir.partitions().iter().map(move |found| (at, found)))
    }

    pub fn is_online(&self, at: usize) -> bool {
        self.online(at).is_some()
    }

    pub(super) fn online(&self, at: usize) -> Option<&LoadedDir> {
        self.loaded(at).filter(|_| self.dirs[at].failed.is_none())
    }

    /// Returns true if every directory that was ever used is online.
    pub(super) fn are_all_online(&self, file: &TopicFile) -> bool {
        file.directories.iter().all(|dir| self.online_by_number(dir.number).is_some())
    }

    /// Returns the online directory of a partition, or the reason why it cannot be opened.
    pub(super) fn locate(
        &self,
        file: &TopicFile,
        topic: &StoredTopic,
        index: u32,
    ) -> Result<&LoadedDir, String> {
        let missing = || self.why_missing(file, topic, index);
        let at = self.place(&topic.name, index).ok_or_else(missing)?;
        self.online(at).ok_or_else(|| {
            let why = self.dirs[at].failure().unwrap_or("it was not read");
            format!("its data directory {} is offline: {why}", self.dirs[at].path.display())
        })
    }

    /// The directory that holds a partition, online or not.
    pub fn place(&self, topic: &str, index: u32) -> Option<usize> {
        self.placement.get(topic)?.get(&index).copied()
    }

    /// The state of a directory; `None` if it was unreadable at startup.
    pub fn loaded(&self, at: usize) -> Option<&LoadedDir> {
        self.dirs[at].loaded.as_ref()
    }

    /// The number of a directory in the topic file.
    pub fn number(&self, at: usize) -> Option<u16> {
        self.dirs[at].number
    }

    /// The directory with this number in the topic file, if it is online.
    pub fn online_by_number(&self, number: u16) -> Option<usize> {
        self.dirs.iter().position(|dir| dir.number == Some(number) && dir.failed.is_none())
    }

    /// Explains why a partition is in no directory, and what to do.
    pub fn why_missing(&self, file: &TopicFile, topic: &StoredTopic, index: u32) -> String {
        if let Some((_, why)) = self.stranded.get(&(topic.name.clone(), index)) {
            return why.clone();
        }
        let Some(known) = file.place_of(topic, index) else {
            let why = "it is in no data directory. If another broker or disk has it, copy its \
                       directory here and restart. If it is lost, see `ringlog dirs remove --help`";
            return why.to_string();
        };
        let path = known.path.display();
        match self.dirs.iter().find(|dir| dir.number == Some(known.number)) {
            Some(Dir { failed: Some(why), .. }) => {
                format!("its data directory {path} is offline: {why}")
            }
            Some(dir) => format!(
                "it was in {0}, which no longer holds it: restore its directory and restart, or \
                 give it up with `ringlog dirs remove {0}`",
                dir.path.display()
            ),
            None => format!(
                "its data directory {path} is not named by --data-dir: add it, or give it up with \
                 `ringlog dirs remove {path}`"
            ),
        }
    }

    /// Chooses directories for the new partitions of several topics, each given with their number.
    /// It passes over those that are nearly full, and returns `None` if all are offline.
    pub(super) fn choose<'a>(
        &self,
        topics: impl Iterator<Item = (&'a str, usize)>,
        free_bytes: impl Fn(usize) -> Option<u64>,
    ) -> Option<Vec<usize>> {
        if self.all_failed() {
            return None;
        }
        let online = (0..self.dirs.len()).filter(|at| self.is_online(*at));
        let online = with_space(online.map(|at| (at, free_bytes(at))).collect());
        let counts = online.iter().map(|at| self.dirs[*at].partition_count);
        let mut counts = PartitionCounts::from(Vec::from_iter(counts));
        let chosen = topics.flat_map(|(topic, count)| {
            let existing = self.placement.get(topic).into_iter().flat_map(BTreeMap::values);
            let existing = existing.filter_map(|at| online.binary_search(at).ok());
            counts.place_by_total(existing, count)
        });
        Some(chosen.map(|position| online[position]).collect())
    }

    /// Durably creates a partition's directory and files.
    pub fn create<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        at: usize,
        partition: PartitionName<'_>,
        id: Uuid,
    ) -> DirResult {
        let (topic, index) = partition;
        let created = self.writable(at)?.create(fs, topic, index, id);
        // A failed creation may leave files, which the caller must be able to delete.
        if !matches!(created, Err(DataDirError::Exists { .. })) {
            self.record_placement(topic, index, at);
        }
        created
    }

    /// Durably creates all partitions of a topic in the given directories. `together` allows one
    /// `syncfs` instead of an `fsync` per file.
    pub fn create_topic<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        topic_and_dirs: (&str, &[usize]),
        id: Uuid,
        together: bool,
    ) -> Result<(), DirFailure> {
        let (topic, places) = topic_and_dirs;
        let new = |(index, &at)| NewPartition { topic, topic_id: id, index, at };
        let syncs = if together { CreationSyncs::Shared } else { CreationSyncs::Separate };
        self.create_all(fs, &Vec::from_iter((0..).zip(places).map(new)), syncs)
    }

    fn writable(&mut self, at: usize) -> DirResult<&mut LoadedDir> {
        let offline = io("using", &self.dirs[at].path)(Errno::EIO);
        self.dirs[at].online_mut().ok_or(offline)
    }

    fn record_placement(&mut self, topic: &str, index: u32, at: usize) {
        let previous = self.placement.entry(topic.to_owned()).or_default().insert(index, at);
        self.dirs[at].partition_count += usize::from(previous.is_none());
    }

    /// Durably renames the partitions of these topics to `*-delete` in all online directories.
    /// Returns the new paths, each with its topic, and the errors.
    pub(super) fn delete<'t, I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        topics: &[&'t str],
    ) -> (Vec<(&'t str, PathBuf)>, Vec<DirFailure>) {
        let mut by_dir = vec![Vec::new(); self.dirs.len()];
        for &topic in topics {
            for (index, at) in self.placement.remove(topic).unwrap_or_default() {
                by_dir[at].push((topic, index));
            }
        }
        let names: HashSet<&str> = topics.iter().copied().collect();
        for ((topic, index), (at, _)) in self.stranded.extract_if(|key, _| names.contains(&*key.0))
        {
            by_dir[at].extend(names.get(&*topic).map(|topic| (*topic, index)));
        }
        let (mut gone, mut failed) = (Vec::new(), Vec::new());
        for (at, (dir, partitions)) in self.dirs.iter_mut().zip(by_dir).enumerate() {
            dir.partition_count -= partitions.len();
            let Some(loaded) = dir.online_mut() else { continue };
            // A directory also has rows of partitions that are missing from it.
            if !loaded.retain_rows(|name, _| !names.contains(name)) && partitions.is_empty() {
                continue;
            }
            match loaded.delete(fs, &partitions) {
                Ok(mut paths) => gone.append(&mut paths),
                Err(error) => failed.push((at, error)),
            }
        }
        (gone, failed)
    }

    /// Writes `partition.metadata` for a partition that lacks it.
    pub fn write_topic_id<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        at: usize,
        partition: PartitionName<'_>,
        id: Uuid,
    ) -> DirResult {
        self.loaded(at).map_or(Ok(()), |dir| dir.write_topic_id(fs, partition.0, partition.1, id))
    }

    /// Writes the checkpoint files of every online directory.
    pub fn write_checkpoints<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        points: Vec<CheckpointRow>,
    ) -> Vec<DirFailure> {
        let by_dir = self.by_dir(&points, |row| (&row.topic, row.index));
        self.each_online(|at, loaded| loaded.write_checkpoints(fs, &by_dir[at]))
    }

    /// Checkpoints the log start offsets of these partitions.
    pub fn write_log_starts<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        starts: &[LogStart],
    ) -> Vec<DirFailure> {
        let by_dir = self.by_dir(starts, |row| (&row.topic, row.index));
        self.each_online(|at, loaded| {
            if by_dir[at].is_empty() { Ok(()) } else { loaded.write_log_starts(fs, &by_dir[at]) }
        })
    }

    /// Records the end offsets of a journal replay.
    fn record_replayed<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        ends: &[(String, u32, Offset)],
    ) -> DirResult {
        let by_dir = self.by_dir(ends, |(topic, index, _)| (topic, *index));
        let failed = self.each_online(|at, loaded| loaded.record_replayed(fs, &by_dir[at]));
        failed.into_iter().next().map_or(Ok(()), |(_, error)| Err(error))
    }

    /// Notes the offset up to which a partition is compacted. [`DataDirs::write_changed`] or the
    /// next checkpoint writes it.
    pub(super) fn note_clean_to(&mut self, (topic, index): PartitionName<'_>, clean_to: Offset) {
        let dir = self.place(topic, index).and_then(|at| self.dirs[at].online_mut());
        dir.into_iter().for_each(|dir| dir.set_clean_to(topic, index, clean_to));
    }

    /// Rewrites the checkpoint files whose rows have changed.
    pub(super) fn write_changed<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Vec<DirFailure> {
        self.each_online(|_, loaded| loaded.write_changed(fs))
    }

    /// Writes the clean-shutdown marker of each directory that `is_clean` and has no journal files
    /// left. This must be the last write of a shutdown.
    pub fn write_clean_markers<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        is_clean: impl Fn(usize) -> bool,
    ) -> Vec<DirFailure> {
        self.each_online(|at, loaded| {
            let has_no_journal = journal_replay::remove_if_empty(fs, loaded.path())?;
            if has_no_journal && is_clean(at) { loaded.write_clean_marker(fs) } else { Ok(()) }
        })
    }

    /// Groups per-partition rows by the directory that holds the partition.
    fn by_dir<T: Clone>(&self, rows: &[T], name: fn(&T) -> PartitionName<'_>) -> Vec<Vec<T>> {
        let mut by_dir = vec![Vec::new(); self.dirs.len()];
        for row in rows {
            let (topic, index) = name(row);
            self.place(topic, index).into_iter().for_each(|at| by_dir[at].push(row.clone()));
        }
        by_dir
    }

    fn each_online(
        &mut self,
        mut act: impl FnMut(usize, &mut LoadedDir) -> DirResult,
    ) -> Vec<DirFailure> {
        let mut failed = Vec::new();
        for (at, dir) in self.dirs.iter_mut().enumerate() {
            if let Some(loaded) = dir.online_mut()
                && let Err(error) = act(at, loaded)
            {
                failed.push((at, error));
            }
        }
        failed
    }

    /// Tests that a directory is still writable.
    pub fn test_write<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, at: usize) -> DirResult {
        self.dirs[at].online_mut().map_or(Ok(()), |dir| dir.test_write(fs))
    }

    /// Takes a directory offline until the next restart.
    pub fn fail(&mut self, at: usize, why: String) {
        tracing::error!("data directory {} is offline: {why}", self.dirs[at].path.display());
        self.dirs[at].failed = Some(why);
    }

    /// Logs an I/O error. A storage error also takes the directory offline, and then the reason to
    /// give for its partitions is returned. `ENOSPC`, `EMFILE` and `ENOMEM` may pass.
    pub(super) fn on_error(&mut self, at: usize, error: &DataDirError) -> Option<String> {
        if !error.is_storage_failure() {
            tracing::error!("{error}");
        } else if self.dirs[at].failed.is_none() {
            let why = format!("{error}; fix it and restart the server");
            let path = self.dirs[at].path.display();
            self.last_failure = Some(format!("its data directory {path} failed: {why}"));
            self.fail(at, why);
            return self.last_failure.clone();
        }
        None
    }

    /// Returns the error that took the last directory offline, once none is left.
    pub(super) fn fatal_failure(&self) -> Option<&str> {
        self.last_failure.as_deref().filter(|_| self.all_failed())
    }

    pub(super) fn refill_reserves<I: Io>(&self, fs: &mut BlockingFs<'_, I>) {
        for dir in (0..self.dirs.len()).filter_map(|at| self.online(at)) {
            if let Err(errno) = reserve::refill(fs, dir.path()) {
                tracing::debug!("{}: cannot reserve space: {errno}", dir.path().display());
            }
        }
    }

    pub fn all_failed(&self) -> bool {
        self.dirs.iter().all(|dir| dir.failed.is_some())
    }

    /// Takes the directories of deleted partitions found at startup, for the caller to remove.
    pub fn take_leftovers(&mut self) -> Vec<PathBuf> {
        let online = self.dirs.iter_mut().filter_map(Dir::online_mut);
        online.flat_map(LoadedDir::take_leftovers).collect()
    }
}
