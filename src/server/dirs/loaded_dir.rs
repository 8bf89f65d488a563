//! One data directory: its id, checkpoint files, clean-shutdown marker and partition directories.
//! The file formats are in `log::datadir`.

use std::collections::HashSet;
use std::ops::Range;
use std::path::{Path, PathBuf};

use uuid::Uuid;

use super::arrival_name::Arrival;
use super::checkpoint_rows::{CheckpointRows, has_copy};
use super::{DirResult, PartitionName};
use crate::format::identity::{
    MetaProperties, parse_partition_metadata, render_partition_metadata,
};
use crate::format::name::{
    DirState, FileKind, SegmentFile, check_topic, is_of_system, marked_dir_name,
};
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::datadir::{
    Checkpoint, CheckpointOffsets, DataDir, DataDirError, META, PartitionPath, holds_log, io,
};
use crate::log::{METADATA_NAME, is_incomplete_dir};
use crate::server::copies;
use crate::server::topic_file::random_id;
use crate::types::Offset;

/// Size limit for reading `partition.metadata`.
const FILE_BYTES_MAX: usize = 1 << 20;

/// A partition directory found at startup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundPartition {
    pub topic: String,
    pub index: u32,
    /// The topic id in `partition.metadata`; `None` if that file is missing.
    pub topic_id: Result<Option<Uuid>, String>,
    /// A crash interrupted the partition's creation, so it never held records.
    is_unfinished: bool,
}

impl FoundPartition {
    fn name(&self) -> PartitionName<'_> {
        (&self.topic, self.index)
    }
    /// Returns true if startup removes the partition. `deleted` are the ids of deleted topics.
    pub(super) fn is_removable(&self, deleted: &HashSet<Uuid>) -> bool {
        match &self.topic_id {
            Ok(Some(id)) => deleted.contains(id),
            _ => self.is_unfinished,
        }
    }
}

/// A partition's offsets for the checkpoint files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckpointRow {
    pub topic: String,
    pub index: u32,
    pub recovery_point: Offset,
    pub log_start: Offset,
    /// Base offset of the first segment. The log start offset is checkpointed only if it is higher.
    pub first_base: Offset,
    pub high_watermark: Offset,
}

/// The log start offset of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogStart {
    pub topic: String,
    pub index: u32,
    pub offset: Offset,
}

/// The state that a data directory has recorded for one partition. The default is an empty record.
#[derive(Copy, Clone, Default)]
pub(super) struct PartitionRecord {
    /// Indexed like [`Checkpoint::ALL`].
    offsets: [Option<Offset>; 4],
    was_clean: bool,
}

impl PartitionRecord {
    /// The record of a log that has these offsets, all flushed, and needs a recovery.
    pub(super) fn of_restored(offsets: &Range<i64>) -> PartitionRecord {
        let (start, end) = (Offset::new(offsets.start), Offset::new(offsets.end));
        PartitionRecord { offsets: [end, start, None, None], was_clean: false }
    }
}

/// The in-memory state of a locked data directory.
#[derive(Debug)]
pub struct LoadedDir {
    dir: DataDir,
    id: Uuid,
    was_clean: bool,
    /// In the order of their names.
    partitions: Vec<FoundPartition>,
    /// Directories of deleted partitions that await removal.
    leftovers: Vec<PathBuf>,
    arrivals: Vec<Arrival>,
    /// Indexed like [`Checkpoint::ALL`].
    rows: [CheckpointRows; 4],
}

impl LoadedDir {
    /// Reads a locked directory without modifying it.
    pub fn read<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path, id: Uuid) -> DirResult<LoadedDir> {
        let dir = DataDir::new(path);
        let mut rows: [CheckpointRows; 4] = Default::default();
        let was_clean = dir.has_clean_marker(fs);
        for (rows, which) in rows.iter_mut().zip(Checkpoint::ALL) {
            *rows = CheckpointRows::read(fs, &dir, which, was_clean)?;
        }
        let (partitions, leftovers, arrivals) = Default::default();
        let mut loaded = LoadedDir { dir, id, was_clean, partitions, leftovers, arrivals, rows };
        loaded.find(fs)?;
        Ok(loaded)
    }

    /// Scans for live and deleted partitions. A broker's `-future` and `-stray` directories are
    /// ignored.
    fn find<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        let (logs, mut others) = self.dir.scan_all(fs)?;
        let ignore =
            |path: &Path, why| tracing::warn!("{} is kept and not served: {why}", path.display());
        for PartitionPath { topic, partition, path, state } in logs {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if is_of_system(&name) && !holds_log(fs, &path) {
                continue;
            }
            match state {
                DirState::Delete => self.leftovers.push(path),
                DirState::Future => match Arrival::parse(&path) {
                    Some(arrival) => self.arrivals.push(arrival),
                    None => ignore(&path, "a broker was moving a partition here"),
                },
                DirState::Stray => ignore(&path, "it was set aside as stray"),
                DirState::Current if check_topic(&topic).is_err() => {
                    tracing::warn!("{} is not served: its topic name is illegal", path.display());
                }
                DirState::Current => {
                    let topic_id = read_topic_id(fs, &path.join(METADATA_NAME));
                    let is_unfinished = topic_id == Ok(None) && !has_log(fs, &path)?;
                    // Unfinished partitions get removed, but a user's directory such as
                    // `photos-2024` also looks like one. Only a directory with nothing but our own
                    // initial files qualifies.
                    let is_begun = |fs| is_incomplete_dir(fs, &path).map_err(io("listing", &path));
                    if is_unfinished && !is_begun(fs)? {
                        others.push(path);
                        continue;
                    }
                    let index = partition as u32;
                    self.partitions.push(FoundPartition { topic, index, topic_id, is_unfinished });
                }
            }
        }
        self.partitions.sort_unstable_by(|one, other| one.name().cmp(&other.name()));
        if !others.is_empty() {
            let names: Vec<_> = others.iter().map(|path| path.display().to_string()).collect();
            tracing::warn!(
                "ignoring unknown directories: {}. A Kafka broker would not start \
                 while they are in its data directory",
                names.join(", ")
            );
        }
        Ok(())
    }

    /// Drops the checkpoint rows of all partitions but the wanted ones. Returns true if any went.
    pub(super) fn retain_rows(&mut self, is_wanted: impl Fn(&str, u32) -> bool) -> bool {
        let mut has_dropped = false;
        for rows in &mut self.rows {
            let before = rows.offsets.len();
            rows.offsets.retain(|(topic, index), _| is_wanted(topic, *index as u32));
            has_dropped |= rows.offsets.len() < before;
            rows.is_written &= rows.offsets.len() == before;
        }
        has_dropped
    }

    pub(super) fn drop_rows(&mut self, topic: &str, index: u32) {
        self.rows.iter_mut().for_each(|rows| rows.remove(&key(topic, index)));
    }

    /// Returns what this directory has recorded about a partition.
    pub(super) fn record_of(&self, topic: &str, index: u32) -> PartitionRecord {
        let offsets =
            self.rows.each_ref().map(|rows| rows.offsets.get(&key(topic, index)).copied());
        PartitionRecord { offsets, was_clean: self.was_clean }
    }

    /// Takes over the record of a partition that was moved here. No row is lowered: the partition
    /// may have been here before, and been served elsewhere without its rows.
    pub(super) fn take_over(&mut self, topic: &str, index: u32, record: PartitionRecord) {
        self.was_clean &= record.was_clean;
        for (rows, offset) in self.rows.iter_mut().zip(record.offsets) {
            let key = key(topic, index);
            if let Some(offset) = offset.max(rows.offsets.get(&key).copied()) {
                rows.set(key, offset);
            }
        }
    }

    /// Completes interrupted deletions, writes the checkpoint files that are missing or changed,
    /// and durably removes the clean-shutdown marker. This must precede the first append: a startup
    /// that finds the marker skips recovery.
    pub fn prepare<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        deleted: &HashSet<Uuid>,
    ) -> DirResult {
        let is_removable = |found: &FoundPartition| found.is_removable(deleted);
        let (gone, stay): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.partitions).into_iter().partition(is_removable);
        self.partitions = stay;
        for found in &gone {
            let aside = self.mark_deleted(fs, &found.topic, found.index)?;
            self.leftovers.extend(aside);
        }
        if !gone.is_empty() {
            self.dir.sync(fs)?;
        }
        // A full disk must not abort startup: existing records can still be read.
        let made = self.dir.make_checkpoints(fs).and_then(|()| self.write_changed(fs));
        self.ignore_enospc(made)?;
        for which in Checkpoint::ALL.into_iter().filter(|which| has_copy(*which)) {
            // A broker or an older version has left no copy. An error shows at the next write.
            if !self.rows(which).is_empty()
                || fs.stat(&copies::path_of(self.path(), which.file_name())).is_ok()
            {
                let _ = copies::refresh(fs, &[self.path()], which.file_name());
            }
        }
        self.was_clean &= self.dir.take_clean_marker(fs)?;
        Ok(())
    }

    fn ignore_enospc(&self, done: DirResult) -> DirResult {
        match done {
            Err(error) if error.is_no_space() => {
                tracing::error!("{error}; continuing without this write");
                Ok(())
            }
            done => done,
        }
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    pub fn id(&self) -> Uuid {
        self.id
    }

    pub fn log_dir(&self, topic: &str, index: u32) -> PathBuf {
        self.dir.log_dir(topic, index as i32)
    }

    pub fn partitions(&self) -> &[FoundPartition] {
        &self.partitions
    }

    /// Takes the directories of deleted partitions, for the caller to remove.
    pub fn take_leftovers(&mut self) -> Vec<PathBuf> {
        std::mem::take(&mut self.leftovers)
    }

    /// Returns true if it has this partition, unless that is unfinished or belongs to a topic with
    /// another id.
    pub(super) fn holds(&self, topic: &str, id: Uuid, index: u32) -> bool {
        let found = self.position(topic, index).map(|at| &self.partitions[at]);
        found
            .is_ok_and(|it| !it.is_unfinished && !matches!(it.topic_id, Ok(Some(own)) if own != id))
    }

    fn position(&self, topic: &str, index: u32) -> Result<usize, usize> {
        self.partitions.binary_search_by(|found| found.name().cmp(&(topic, index)))
    }

    pub(super) fn has_arrivals(&self) -> bool {
        !self.arrivals.is_empty()
    }

    pub(super) fn take_arrivals(&mut self) -> Vec<Arrival> {
        std::mem::take(&mut self.arrivals)
    }

    /// Gives a copy its final name as a partition of `topic`, or discards it. The caller syncs.
    pub(super) fn end_arrival<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        Arrival { topic_id, index, path }: Arrival,
        topic: Option<&str>,
    ) -> DirResult {
        if let Some(topic) = topic {
            // An earlier topic may have left its partition here, or a lost drive its link.
            let (position, old) = (self.position(topic, index), self.log_dir(topic, index));
            let name = marked_dir_name(topic, index as i32, random_id().as_u128(), DirState::Stray);
            match fs.rename(&old, &self.path().join(name)) {
                Err(Errno::ENOENT) => {}
                renamed => renamed.map_err(io("renaming", &old))?,
            }
            if let Ok(at) = position {
                self.partitions.remove(at);
            }
            fs.rename(&path, &self.log_dir(topic, index)).map_err(io("renaming", &path))?;
            let (topic, topic_id) = (topic.to_owned(), Ok(Some(topic_id)));
            let (Ok(at) | Err(at)) = position;
            self.partitions
                .insert(at, FoundPartition { topic, index, topic_id, is_unfinished: false });
        } else {
            self.leftovers.push(self.dir.set_aside(fs, "unmoved", index as i32, &path)?);
        }
        Ok(())
    }

    pub(super) fn sync<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        self.dir.sync(fs)
    }

    /// Returns true if the last shutdown was clean.
    pub fn was_clean(&self) -> bool {
        self.was_clean
    }

    fn rows(&self, which: Checkpoint) -> &CheckpointOffsets {
        &self.rows[which as usize].offsets
    }

    pub fn recovery_point(&self, topic: &str, index: u32) -> Option<Offset> {
        self.rows(Checkpoint::RecoveryPoint).get(&key(topic, index)).copied()
    }

    pub fn log_start(&self, topic: &str, index: u32) -> Option<Offset> {
        self.rows(Checkpoint::LogStart).get(&key(topic, index)).copied()
    }

    /// The offset up to which a partition is compacted.
    pub fn clean_to(&self, topic: &str, index: u32) -> Option<Offset> {
        self.rows(Checkpoint::Cleaner).get(&key(topic, index)).copied()
    }

    pub fn set_clean_to(&mut self, topic: &str, index: u32, clean_to: Offset) {
        self.rows[Checkpoint::Cleaner as usize].set(key(topic, index), clean_to);
    }

    /// Raises recovery points to the end offsets of a journal replay, so that recovery never
    /// mistakes a replayed record for a torn tail.
    pub(super) fn record_replayed<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        ends: &[(String, u32, Offset)],
    ) -> DirResult {
        for (topic, index, end) in ends {
            self.was_clean = false;
            // With `end` itself, recovery could start in the next segment and skip this one.
            let last = Offset::new(end.get() - 1).max(self.recovery_point(topic, *index));
            let rows = &mut self.rows[Checkpoint::RecoveryPoint as usize];
            last.into_iter().for_each(|last| rows.set(key(topic, *index), last));
        }
        let written = self.write_changed(fs);
        self.ignore_enospc(written)
    }

    /// Durably creates a partition's directory and files.
    pub fn create<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        topic: &str,
        index: u32,
        id: Uuid,
    ) -> DirResult {
        // CheckpointRows of a deleted topic with the same name must leave the disk first, or the
        // next startup would apply them to the new partition.
        self.write_changed(fs)?;
        Ok(crate::log::create(fs, &self.log_dir(topic, index), id, 0)?)
    }

    /// Makes a partition's directory and the names of its files durable.
    pub fn sync_partition<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        topic: &str,
        index: u32,
    ) -> DirResult {
        let dir = self.log_dir(topic, index);
        fs.sync_dir(&dir).map_err(io("syncing", &dir))?;
        self.dir.sync(fs)
    }

    /// Writes `partition.metadata` for a partition that lacks it, as a broker does.
    pub fn write_topic_id<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        topic: &str,
        index: u32,
        id: Uuid,
    ) -> DirResult {
        let path = self.log_dir(topic, index).join(METADATA_NAME);
        let text = render_partition_metadata(id);
        self.ignore_enospc(fs.replace_file(&path, text.as_bytes()).map_err(io("writing", &path)))
    }

    /// Renames a partition's directory to `*-delete`, without a sync, and drops its checkpoint
    /// rows. Returns the new path, or `None` if the directory does not exist.
    fn mark_deleted<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        topic: &str,
        index: u32,
    ) -> DirResult<Option<PathBuf>> {
        let from = self.log_dir(topic, index);
        let aside = match self.dir.set_aside(fs, topic, index as i32, &from) {
            Ok(to) => Some(to),
            Err(DataDirError::Io { errno: Errno::ENOENT, .. }) => None,
            Err(error) => return Err(error),
        };
        self.drop_rows(topic, index);
        Ok(aside)
    }

    /// Durably renames partition directories to `*-delete`, then rewrites the checkpoints so that a
    /// new topic of the same name finds no stale rows. Returns the paths to remove.
    pub fn delete<'t, I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        partitions: &[(&'t str, u32)],
    ) -> DirResult<Vec<(&'t str, PathBuf)>> {
        let mut gone = Vec::new();
        for &(topic, index) in partitions {
            gone.extend(self.mark_deleted(fs, topic, index)?.map(|path| (topic, path)));
        }
        self.dir.sync(fs)?;
        let written = self.write_changed(fs);
        self.ignore_enospc(written)?;
        Ok(gone)
    }

    /// Updates the rows of these partitions and rewrites the checkpoint files that changed.
    pub fn write_checkpoints<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        points: &[CheckpointRow],
    ) -> DirResult {
        let [recovery_points, log_starts, high_watermarks, _] = &mut self.rows;
        for point in points {
            let key = key(&point.topic, point.index);
            recovery_points.set(key.clone(), point.recovery_point);
            if point.log_start > point.first_base {
                log_starts.set(key.clone(), point.log_start)
            } else {
                log_starts.remove(&key)
            }
            high_watermarks.set(key, point.high_watermark);
        }
        self.write_changed(fs)
    }

    pub(super) fn write_changed<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        let mut all = self.rows.iter_mut().zip(Checkpoint::ALL);
        all.try_for_each(|(rows, which)| rows.write_if_changed(fs, &self.dir, which))
    }

    /// Writes the changed rows for a command. If they need a recovery, the next start makes one.
    pub(super) fn write_rows<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        self.write_changed(fs)?;
        if self.was_clean { Ok(()) } else { self.dir.take_clean_marker(fs).map(drop) }
    }

    /// Tests that the directory is writable by rewriting a checkpoint. `ENOSPC` is not an error.
    pub fn test_write<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        self.rows[Checkpoint::RecoveryPoint as usize].is_written = false;
        let written = self.write_changed(fs);
        self.ignore_enospc(written)
    }

    /// Updates log start offsets and rewrites their checkpoint file.
    pub fn write_log_starts<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        starts: &[LogStart],
    ) -> DirResult {
        let rows = &mut self.rows[Checkpoint::LogStart as usize];
        for start in starts {
            rows.set(key(&start.topic, start.index), start.offset);
        }
        rows.write_if_changed(fs, &self.dir, Checkpoint::LogStart)
    }

    /// Writes the clean-shutdown marker. This must be the last write: the next startup skips
    /// recovery.
    pub fn write_clean_marker<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        self.dir.write_clean_marker(fs)
    }
}

fn key(topic: &str, index: u32) -> (String, i32) {
    (topic.to_string(), index as i32)
}

/// Creates a directory and its missing parents, and syncs each new directory entry.
pub(super) fn create_dir_all<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> DirResult {
    let parent = match path.parent() {
        Some(parent) if parent.as_os_str().is_empty() => Path::new("."),
        Some(parent) => parent,
        None => Path::new("/"),
    };
    match fs.stat(path) {
        Ok(stat) if stat.is_dir => {
            // An earlier startup may have been killed before this sync. If the parent cannot be
            // opened, ringlog did not create the directory.
            let _ = fs.sync_dir(parent);
            return Ok(());
        }
        Ok(_) => return Err(io("using", path)(Errno::ENOTDIR)),
        Err(Errno::ENOENT) => {}
        Err(errno) => return Err(io("inspecting", path)(errno)),
    }
    create_dir_all(fs, parent)?;
    fs.create_dir(path).map_err(io("creating", path))?;
    fs.sync_dir(parent).map_err(io("syncing", parent))
}

/// Returns the directory id, after writing `meta.properties` if that is missing or incomplete.
pub(super) fn ensure_meta<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    found: Option<&MetaProperties>,
    cluster_id: &str,
    node_id: i32,
) -> DirResult<Uuid> {
    let id = found.and_then(|meta| meta.directory_id);
    let complete = found.is_some_and(|meta| meta.version == 1);
    if let (Some(id), true) = (id, complete) {
        return Ok(id);
    }
    let id = id.unwrap_or_else(random_id);
    let meta = MetaProperties {
        version: 1,
        node_id: Some(node_id),
        cluster_id: Some(cluster_id.to_string()),
        directory_id: Some(id),
    };
    DataDir::new(path).write_meta(fs, &meta, "written by ringlog")?;
    let _best_effort = copies::refresh(fs, &[path], META);
    Ok(id)
}

fn read_topic_id<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> Result<Option<Uuid>, String> {
    let invalid = |why: &dyn std::fmt::Display| {
        format!("{}: {why}; restore a valid copy, or remove it", path.display())
    };
    match fs.read_file(path, FILE_BYTES_MAX) {
        Ok(None) => Ok(None),
        // A power cut during creation left the file without its contents.
        Ok(Some(bytes)) if bytes.iter().all(|byte| *byte == 0) => Ok(None),
        Ok(Some(bytes)) => parse_partition_metadata(&bytes).map(Some).map_err(|e| invalid(&e)),
        Err(errno) => Err(invalid(&errno)),
    }
}

fn has_log<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> DirResult<bool> {
    let is_log = |name: &str| SegmentFile::parse(name).is_some_and(|f| f.kind == FileKind::Log);
    let entries = fs.list(dir).map_err(io("listing", dir))?;
    Ok(entries.iter().any(|entry| is_log(&entry.name)))
}
