//! A replica is a set of data directories that follow a bucket. Each update downloads only what
//! they lack.
//!
//! The replica's progress is known only in memory, and its files do not count before the restore
//! has finished. So an update may fail at any request and be repeated, but a new process starts
//! from nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::downloads;
use super::error::{DamagePolicy, failed};
use super::layout::{TopicLayout, is_log_file};
use super::replica_log::ReplicaLog;
use crate::format::name::{PartitionDir, dir_name, is_of_system};
use crate::format::remote::{LogTail, Manifest, PartitionPrefix, RootTopic};
use crate::log::datadir::UNFINISHED_MARKER;
use crate::policy::place::{PartitionCounts, with_space};
use crate::server::remote::extents::is_damage;
use crate::server::remote::host::{LocalDir, host};
use crate::server::remote::reader::{BucketView, WantedTicks, read_records};
use crate::server::remote::store::{Store, StoreError, StoreErrorKind};

/// A log's new bytes are indexed once there are this many.
const UNINDEXED_BYTES_MAX: u64 = 256 << 10;
/// The file system is synced after this many bytes, so that little is left for a takeover.
const UNSYNCED_BYTES_MAX: u64 = 64 << 20;

struct ReplicaDir {
    path: PathBuf,
    /// `syncfs` only reports write-back errors that occur after its descriptor was opened.
    handle: Box<dyn LocalDir>,
    partitions: usize,
}

pub(crate) struct Replica {
    /// The first one gets the server's own files.
    dirs: Vec<ReplicaDir>,
    logs: BTreeMap<PartitionPrefix, ReplicaLog>,
    /// Each log's index in `dirs`.
    places: BTreeMap<PartitionPrefix, usize>,
    /// With this, the other logs are left out.
    only: Option<BTreeSet<PartitionPrefix>>,
    downloaded_bytes: u64,
    synced_bytes: u64,
}

impl ReplicaDir {
    /// Marks the directory, so that no server starts on it, and removes what an earlier replica has
    /// downloaded.
    fn begin(dir: &Path) -> Result<ReplicaDir, StoreError> {
        let (handle, marker) =
            (host().open_dir(dir).map_err(failed("opening", dir))?, dir.join(UNFINISHED_MARKER));
        handle
            .write(UNFINISHED_MARKER, &[])
            .and_then(|()| handle.sync())
            .map_err(failed("creating", &marker))?;
        for name in host().list(dir).map_err(failed("listing", dir))? {
            let path = dir.join(&name);
            if PartitionDir::parse(&name).is_ok() && !is_of_system(&name) {
                let files = host().list(&path).map_err(failed("listing", &path))?;
                if !files.iter().all(|file| is_log_file(file)) {
                    let why = format!(
                        "{} is named like a partition, but is none: move it away",
                        path.display()
                    );
                    return Err(StoreError::new(StoreErrorKind::Local, why));
                }
                host().remove_dir_all(&path).map_err(failed("removing", &path))?;
            }
        }
        Ok(ReplicaDir { path: dir.into(), handle, partitions: 0 })
    }
}

impl Replica {
    /// The caller has the directories' locks, and has checked that they hold nothing else. As in a
    /// server, one that fails is left out, unless it is the first.
    pub fn begin(paths: &[PathBuf]) -> Result<Replica, StoreError> {
        let mut dirs = Vec::new();
        for path in paths {
            match ReplicaDir::begin(path) {
                Ok(dir) => dirs.push(dir),
                Err(error) if dirs.is_empty() => return Err(error),
                Err(error) => tracing::error!("{error}, so that directory gets no partitions"),
            }
        }
        let (logs, places, only) = Default::default();
        Ok(Replica { dirs, logs, places, only, downloaded_bytes: 0, synced_bytes: 0 })
    }

    pub(super) fn only(self, logs: BTreeSet<PartitionPrefix>) -> Replica {
        Replica { only: Some(logs), ..self }
    }

    pub(super) fn find(&mut self, prefix: &PartitionPrefix) -> Option<&mut ReplicaLog> {
        self.logs.get_mut(prefix)
    }

    pub fn first_dir(&self) -> &Path {
        &self.dirs[0].path
    }

    pub(super) fn dirs(&self) -> impl Iterator<Item = &Path> {
        self.dirs.iter().map(|dir| dir.path.as_path())
    }

    /// The index of a log's directory in [`Replica::dirs`].
    pub(super) fn place_of(&self, prefix: &PartitionPrefix) -> usize {
        self.places[prefix]
    }

    pub fn downloaded_bytes(&self) -> u64 {
        self.downloaded_bytes
    }

    pub(super) fn log(&mut self, prefix: &PartitionPrefix) -> &mut ReplicaLog {
        self.logs.get_mut(prefix).expect("an update has added all logs")
    }

    /// Brings the directories to the view's head. After an error of the kind `Local`, the replica
    /// must not be used any more.
    pub async fn update(
        &mut self,
        store: &Store,
        view: &BucketView,
        damage: &mut DamagePolicy,
    ) -> Result<(), StoreError> {
        self.aim_at(view)?;
        let files: Vec<_> =
            self.logs.iter().flat_map(|(prefix, log)| log.missing_files(prefix)).collect();
        let (bytes, faults) = downloads::run(store, &files).await?;
        self.downloaded_bytes += bytes;
        // The other files count, or a standby might never outrun the owner's cleaner.
        let is_missing = |path: &Path| !damage.accepts && faults.iter().any(|it| it.0 == path);
        self.logs.values_mut().for_each(|log| log.note_downloaded(is_missing));
        faults.into_iter().try_for_each(|(_, error)| damage.on_error(error))?;
        self.download_tails(store, view, damage).await?;
        self.logs.values_mut().try_for_each(|log| log.index(UNINDEXED_BYTES_MAX, damage))?;
        if self.downloaded_bytes >= self.synced_bytes + UNSYNCED_BYTES_MAX {
            self.sync()?;
        }
        Ok(())
    }

    pub(super) fn sync(&mut self) -> Result<(), StoreError> {
        self.synced_bytes = self.downloaded_bytes;
        self.dirs.iter().try_for_each(|it| it.handle.sync_fs().map_err(failed("syncing", &it.path)))
    }

    /// Lets a server start on the directories. The first one keeps its marker for longest.
    pub fn finish(mut self) -> Result<(), StoreError> {
        self.sync()?;
        self.dirs.iter().rev().try_for_each(|ReplicaDir { path, handle, .. }| {
            let removed = handle.unlink(UNFINISHED_MARKER).and_then(|()| handle.sync());
            removed.map_err(failed("removing", &path.join(UNFINISHED_MARKER)))
        })
    }

    /// Creates the directories of a topic's new logs, where a server would put them.
    fn create_logs(&mut self, topic: &RootTopic) -> Result<(), StoreError> {
        let logs = (0..topic.partitions.len() as u32).map(|index| (index, topic.prefix(index)));
        let logs = logs.filter(|(_, log)| self.only.as_ref().is_none_or(|only| only.contains(log)));
        let (old, new): (Vec<_>, Vec<_>) = logs.partition(|(_, log)| self.logs.contains_key(log));
        if new.is_empty() {
            return Ok(());
        }
        let usable =
            with_space(self.dirs().map(|dir| host().usable_bytes(dir)).enumerate().collect());
        let counts = Vec::from_iter(usable.iter().map(|at| self.dirs[*at].partitions));
        let existing =
            old.iter().filter_map(|(_, log)| usable.binary_search(&self.places[log]).ok());
        let chosen = PartitionCounts::from(counts).place_by_total(existing, new.len());
        for ((index, prefix), at) in new.into_iter().zip(chosen.into_iter().map(|it| usable[it])) {
            let log =
                ReplicaLog::create(self.dirs[at].path.join(dir_name(&topic.name, index as i32)))?;
            self.dirs[at].partitions += 1;
            self.places.insert(prefix.clone(), at);
            self.logs.insert(prefix, log);
        }
        Ok(())
    }

    pub(super) fn aim_at(&mut self, view: &BucketView) -> Result<(), StoreError> {
        let mut wanted = BTreeMap::new();
        for topic in &view.head.root.topics {
            let layout = TopicLayout::of(topic, &view.head);
            for (index, upload) in (0..).zip(&topic.partitions) {
                wanted.insert(topic.prefix(index), (layout, *upload));
            }
        }
        wanted.retain(|prefix, _| self.only.as_ref().is_none_or(|only| only.contains(prefix)));
        // A deleted topic goes first, because a new one may have its name.
        for (prefix, log) in self.logs.extract_if(.., |prefix, _| !wanted.contains_key(prefix)) {
            self.places.remove(&prefix).into_iter().for_each(|at| self.dirs[at].partitions -= 1);
            log.remove()?;
        }
        if self.logs.len() < wanted.len() {
            view.head.root.topics.iter().try_for_each(|topic| self.create_logs(topic))?;
        }
        let (no_manifest, no_tail) = (Manifest::default(), LogTail::default());
        for (prefix, (layout, upload)) in wanted {
            let manifest = view.manifest(&prefix)?.map_or(&no_manifest, |it| it);
            let tail = view.head.journal.tails.get(&prefix).unwrap_or(&no_tail);
            self.log(&prefix).aim_at(layout, (upload, manifest), tail)?;
        }
        Ok(())
    }

    fn missing_ticks(&self) -> WantedTicks {
        let all = self.logs.iter().map(|(prefix, log)| (prefix, log.missing_ticks()));
        all.filter(|(_, ticks)| !ticks.is_empty())
            .map(|(prefix, ticks)| (prefix.clone(), ticks))
            .collect()
    }

    /// A damaged object counts only if bytes are missing in the end: it may have had none of these.
    async fn download_tails(
        &mut self,
        store: &Store,
        view: &BucketView,
        damage: &mut DamagePolicy,
    ) -> Result<(), StoreError> {
        let (wanted, mut faults) = (self.missing_ticks(), BTreeMap::new());
        read_records(store, &view.ticks, &wanted, |read| match read {
            Ok(extent) => {
                self.downloaded_bytes += extent.bytes.len() as u64;
                self.log(extent.log).write_extent(&extent)
            }
            Err(fault) if is_damage(&fault.error) => {
                faults.insert(fault.key, fault.error);
                Ok(())
            }
            Err(fault) => Err(fault.error),
        })
        .await?;
        let Some((log, _)) = self.missing_ticks().pop_first() else { return Ok(()) };
        if faults.is_empty() {
            let why = format!("the journal of {} lacks records of {log}", store.url());
            damage.on_error(StoreError::new(StoreErrorKind::Invalid, why))?;
        }
        faults.into_values().try_for_each(|error| damage.on_error(error))?;
        self.logs.values_mut().try_for_each(ReplicaLog::fill_gaps)
    }
}
