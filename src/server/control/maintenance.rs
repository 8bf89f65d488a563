//! The background work of the control thread: writing checkpoints, removing deleted files, and
//! taking a data directory offline when it fails. Requests are answered in `requests`.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use super::{Control, Phase};
use crate::io::Io;
use crate::io::blocking::Blocking;
use crate::log::datadir::DataDirError;
use crate::server::dirs::loaded_dir::{CheckpointRow, LogStart};
use crate::server::dirs::reserve;
use crate::shard::catalogue::{PartitionEntry, STATE_NOT_OPEN};
use crate::shard::mailbox::{FromShard, MAILBOX_MESSAGES_MAX, ToCompact, ToShard};
use crate::types::{Handle, Micros, Offset};

/// Time for which a disk counts as full after an append found no space. While appends wait for
/// space, the shards report it every second.
const FULL_FOR: Micros = Micros(3_000_000);

impl<I: Io> Control<I> {
    /// Writes the recovery points to disk. After a crash, the scan of each log begins there and not
    /// at its start. Returns false if the process lacked descriptors or memory, and the caller
    /// should try again soon.
    pub fn checkpoint(&mut self) -> bool {
        let catalogue = Arc::clone(&self.catalogue);
        let mut points = Vec::new();
        for topic in catalogue.topics() {
            for partition in &topic.partitions {
                let marks = partition.marks.now();
                if marks.state == STATE_NOT_OPEN {
                    // Nothing is known of a partition that is not open, so its rows in the files
                    // stay.
                    continue;
                }
                let offset = |raw| Offset::new(raw).unwrap_or(Offset::ZERO);
                points.push(CheckpointRow {
                    topic: topic.name.clone(),
                    index: partition.index,
                    recovery_point: offset(marks.recovery_point),
                    log_start: offset(marks.start),
                    first_base: offset(marks.first_base),
                    high_watermark: offset(marks.high_watermark),
                });
            }
        }
        let mut blocking = Blocking::patient(&mut self.io, self.pool.clone());
        let failed = self.data_dirs.write_checkpoints(&mut blocking, points);
        let is_written = !failed.iter().any(|(_, error)| error.is_of_process());
        self.storage_failed(failed);
        if self.topics_changed
            && let Err(error) = self.save_topics()
        {
            tracing::error!("{error}; trying again at the next checkpoint");
        }
        self.keep_reserves();
        is_written
    }

    /// Keeps a reserve of space in each directory. While appends wait for space this does nothing,
    /// because whatever becomes free is for them.
    pub(crate) fn keep_reserves(&mut self) {
        if self.io.now() < self.full_until {
            return;
        }
        let online = |at: &usize| self.data_dirs.is_online(*at);
        for at in (0..self.data_dirs.dirs().len()).filter(online).collect::<Vec<_>>() {
            let dir = self.data_dirs.dirs()[at].path.clone();
            if let Err(errno) = reserve::keep(&mut self.blocking(), &dir) {
                tracing::debug!("{}: cannot reserve space: {errno}", dir.display());
            }
        }
    }

    /// Appends of a shard find no space, so deleted files are removed at once instead of after
    /// their delay.
    pub(crate) fn lacks_space(&mut self) {
        self.full_until = self.io.now().plus(FULL_FOR);
        self.removals.hurry();
        self.shards.iter().for_each(|shard| shard.send(ToShard::RemoveNow));
    }

    /// Handles all messages that have arrived. One write then covers all the log starts that they
    /// ask for.
    pub fn handle_all(&mut self, first: FromShard, more: impl Iterator<Item = FromShard>) {
        self.handle(first);
        more.take(MAILBOX_MESSAGES_MAX).for_each(|message| self.handle(message));
        self.save_starts();
    }

    /// Writes all log starts that shards asked for in one go, and tells the shards. Only then is a
    /// deletion of records acked, because a restart would remember it.
    fn save_starts(&mut self) {
        let asked = std::mem::take(&mut self.starts_asked);
        if asked.is_empty() {
            return;
        }
        let catalogue = Arc::clone(&self.catalogue);
        let mut starts = HashMap::new();
        let wanted: HashSet<Handle> = asked.iter().map(|(_, handle)| *handle).collect();
        for topic in catalogue.topics() {
            for one in topic.partitions.iter().filter(|one| wanted.contains(&one.handle)) {
                let offset = Offset::new(one.marks.now().start).unwrap_or(Offset::ZERO);
                let (topic, index) = (topic.name.clone(), one.index);
                starts.insert(one.handle, LogStart { topic, index, offset });
            }
        }
        let rows: Vec<LogStart> = starts.values().cloned().collect();
        let mut blocking = Blocking::patient(&mut self.io, self.pool.clone()).with_reserve();
        let failed = self.data_dirs.write_log_starts(&mut blocking, &rows);
        for (shard, handle) in asked {
            let saved = starts.get(&handle).filter(|start| {
                let at = self.data_dirs.place(&start.topic, start.index);
                let is_online = |at: &usize| self.data_dirs.is_online(*at);
                at.filter(is_online).is_some_and(|at| failed.iter().all(|(dir, _)| *dir != at))
            });
            self.send(shard, ToShard::StartSaved(handle, saved.map(|start| start.offset)));
        }
        self.storage_failed(failed);
    }

    /// The partitions that compaction looks after.
    pub(crate) fn to_compact(&self) -> Vec<ToCompact> {
        let mut found = Vec::new();
        let is_usual = self.defaults.settings().log.compacted;
        for topic in &self.topics.topics {
            let policy = topic.configs.get("cleanup.policy");
            if !policy.map_or(is_usual, |policy| policy.contains("compact"))
                || self.topics.compaction_paused.contains(&topic.id)
            {
                continue;
            }
            let Some(entry) = self.catalogue.topic(&topic.name) else { continue };
            let settings = self.defaults.resolve_lenient(&topic.configs).settings;
            for PartitionEntry { index, handle, shard, .. } in &entry.partitions {
                let place = self.data_dirs.place(&topic.name, *index);
                let loaded = place.filter(|at| self.data_dirs.is_online(*at));
                let Some(loaded) = loaded.and_then(|at| self.data_dirs.loaded(at)) else {
                    continue;
                };
                found.push(ToCompact {
                    handle: *handle,
                    shard: *shard,
                    name: format!("{}-{index}", topic.name),
                    dir: loaded.log_dir(&topic.name, *index),
                    settings: settings.clone(),
                    clean_to: loaded.clean_to(&topic.name, *index).map(Offset::get),
                });
            }
        }
        found
    }

    /// Notes how far a log was compacted. If that is lost, the next pass reads more than it must.
    pub(crate) fn compacted(&mut self, handle: Handle, clean_to: i64) {
        let catalogue = Arc::clone(&self.catalogue);
        let found = catalogue.topics().iter().find_map(|topic| {
            let partition = topic.partitions.iter().find(|one| one.handle == handle)?;
            Some((topic.name.as_str(), partition.index))
        });
        let Some((partition, clean_to)) = found.zip(Offset::new(clean_to)) else { return };
        let mut blocking = Blocking::patient(&mut self.io, self.pool.clone());
        if let Err(failed) = self.data_dirs.write_clean_to(&mut blocking, partition, clean_to) {
            self.storage_failed(vec![failed]);
        }
    }

    /// The time at which a file that is deleted now is to be removed.
    pub(crate) fn removal_time(&self, delay_ms: i64) -> Micros {
        let delay_ms = if self.io.now() < self.full_until { 0 } else { delay_ms };
        self.io.now().plus(Micros::from_ms(u64::try_from(delay_ms).unwrap_or(0)))
    }

    /// Time until the next removal is due, or `None` if nothing waits to be removed.
    pub fn removal_due(&self) -> Option<Duration> {
        if self.phase != Phase::Serving {
            return None;
        }
        match self.removals.due() {
            Micros::NEVER => None,
            due => Some(Duration::from_micros(due.since(self.io.now()).0)),
        }
    }

    /// Removes one deleted file, if one is due.
    pub fn remove_some(&mut self) {
        let mut blocking = Blocking::patient(&mut self.io, self.pool.clone());
        self.removals.step(&mut blocking);
    }

    /// Handles errors of operations on directories. An error of the storage takes its directory
    /// offline. A full disk, or a lack of descriptors or memory, may pass, so it is only logged.
    pub(crate) fn storage_failed(&mut self, failed: Vec<(usize, DataDirError)>) {
        for (at, error) in failed {
            match error.is_of_storage() {
                true => self.take_offline(at, &error.to_string()),
                false => tracing::error!("{error}"),
            }
        }
    }

    /// A partition can no longer write. This tests its data directory: if that fails, too, all
    /// partitions in it go offline at once, and not one after the other.
    pub(crate) fn poisoned(&mut self, handle: Handle) {
        let catalogue = Arc::clone(&self.catalogue);
        let place = catalogue.topics().iter().find_map(|topic| {
            let partition = topic.partitions.iter().find(|one| one.handle == handle)?;
            self.data_dirs.place(&topic.name, partition.index)
        });
        let Some(at) = place else { return };
        let mut blocking = Blocking::patient(&mut self.io, self.pool.clone());
        if let Err(error) = self.data_dirs.test_write(&mut blocking, at) {
            self.storage_failed(vec![(at, error)]);
        }
    }

    fn take_offline(&mut self, at: usize, why: &str) {
        if self.data_dirs.dirs()[at].failure().is_some() {
            return;
        }
        let why = format!("{why}; fix it and restart the server");
        self.data_dirs.fail(at, why.clone());
        let why = format!(
            "its data directory {} failed: {why}",
            self.data_dirs.dirs()[at].path.display()
        );
        let catalogue = Arc::clone(&self.catalogue);
        for topic in catalogue.topics() {
            for partition in &topic.partitions {
                if self.data_dirs.place(&topic.name, partition.index) == Some(at) {
                    let handle = partition.handle;
                    self.offline.insert(handle, why.clone());
                    let order = ToShard::Offline { handle, why: why.as_str().into() };
                    self.send(partition.shard, order);
                }
            }
        }
        if self.data_dirs.all_failed() && self.failed.is_none() {
            tracing::error!("no data directory is left: stopping");
            self.failed = Some(format!("no data directory is left: {why}"));
            self.stop();
        }
    }

    /// Writes the clean markers, as the last write of a stop. A directory gets none if one of its
    /// partitions did not close cleanly, because that partition needs a recovery.
    pub(crate) fn write_clean_markers(&mut self) {
        let clean: HashSet<Handle> =
            self.closed.iter().filter(|one| one.clean).map(|one| one.handle).collect();
        let mut unclean = vec![0; self.data_dirs.dirs().len()];
        for topic in self.catalogue.topics() {
            for partition in &topic.partitions {
                if let Some(at) = self.data_dirs.place(&topic.name, partition.index)
                    && !clean.contains(&partition.handle)
                {
                    unclean[at] += 1;
                }
            }
        }
        for (dir, unclean) in self.data_dirs.dirs().iter().zip(&unclean) {
            if *unclean > 0 {
                tracing::warn!(
                    "{}: {unclean} partitions did not close cleanly, so the next start will \
                     recover the partitions in this directory",
                    dir.path.display()
                );
            }
        }
        let mut blocking = Blocking::patient(&mut self.io, self.pool.clone());
        let failed = self.data_dirs.write_clean_markers(&mut blocking, |at| unclean[at] == 0);
        for (_, error) in failed {
            tracing::error!("clean marker: {error}");
        }
    }
}
