//! A directory that follows a bucket. Each update downloads only what it lacks.
//!
//! What it has is known only in memory, and nothing in it counts before the restore has finished.
//! So an update may fail at any request and be repeated, but a new process starts from nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::downloads;
use super::error::{DamagePolicy, failed};
use super::layout::{TopicLayout, is_log_file};
use super::replica_log::ReplicaLog;
use crate::format::name::{PartitionDir, dir_name, is_of_system};
use crate::format::remote::{LogTail, Manifest, PartitionPrefix};
use crate::log::datadir::UNFINISHED_MARKER;
use crate::server::remote::extents::is_damage;
use crate::server::remote::host::{LocalDir, host};
use crate::server::remote::reader::{BucketView, WantedTicks, read_records};
use crate::server::remote::store::{Store, StoreError, StoreErrorKind};

/// A log's new bytes are indexed once there are this many.
const UNINDEXED_BYTES_MAX: u64 = 256 << 10;
/// The file system is synced after this many bytes, so that little is left for a takeover.
const UNSYNCED_BYTES_MAX: u64 = 64 << 20;

pub(crate) struct Replica {
    dir: PathBuf,
    /// `syncfs` only reports write-back errors that occur after its descriptor was opened.
    handle: Box<dyn LocalDir>,
    logs: BTreeMap<PartitionPrefix, ReplicaLog>,
    /// With this, the other logs are left out.
    only: Option<BTreeSet<PartitionPrefix>>,
    downloaded_bytes: u64,
    synced_bytes: u64,
}

impl Replica {
    /// Marks the directory, so that no server starts on it, and removes what an earlier replica has
    /// downloaded. The caller has its lock, and has checked that it holds nothing else.
    pub fn begin(dir: &Path) -> Result<Replica, StoreError> {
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
        Ok(Replica {
            dir: dir.into(),
            handle,
            logs: BTreeMap::new(),
            only: None,
            downloaded_bytes: 0,
            synced_bytes: 0,
        })
    }

    pub(super) fn only(self, logs: BTreeSet<PartitionPrefix>) -> Replica {
        Replica { only: Some(logs), ..self }
    }

    pub(super) fn find(&mut self, prefix: &PartitionPrefix) -> Option<&mut ReplicaLog> {
        self.logs.get_mut(prefix)
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    pub fn downloaded_bytes(&self) -> u64 {
        self.downloaded_bytes
    }

    pub(super) fn log(&mut self, prefix: &PartitionPrefix) -> &mut ReplicaLog {
        self.logs.get_mut(prefix).expect("an update has added all logs")
    }

    /// Brings the directory to the view's head. After an error of the kind `Local`, the replica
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
        self.handle.sync_fs().map_err(failed("syncing", &self.dir))
    }

    /// Lets a server start on the directory.
    pub fn finish(mut self) -> Result<(), StoreError> {
        self.sync()?;
        let removed = self.handle.unlink(UNFINISHED_MARKER).and_then(|()| self.handle.sync());
        removed.map_err(failed("removing", &self.dir.join(UNFINISHED_MARKER)))
    }

    pub(super) fn aim_at(&mut self, view: &BucketView) -> Result<(), StoreError> {
        let mut wanted = BTreeMap::new();
        for topic in &view.head.root.topics {
            let layout = TopicLayout::of(topic, &view.head);
            for (index, upload) in (0..).zip(&topic.partitions) {
                wanted.insert(topic.prefix(index), (topic, index, layout, *upload));
            }
        }
        wanted.retain(|prefix, _| self.only.as_ref().is_none_or(|only| only.contains(prefix)));
        // A deleted topic goes first, because a new one may have its name.
        let mut deleted = self.logs.extract_if(.., |prefix, _| !wanted.contains_key(prefix));
        deleted.try_for_each(|(_, log)| log.remove())?;
        let (no_manifest, no_tail) = (Manifest::default(), LogTail::default());
        for (prefix, (topic, index, layout, upload)) in wanted {
            if !self.logs.contains_key(&prefix) {
                let log = ReplicaLog::create(self.dir.join(dir_name(&topic.name, index as i32)))?;
                self.logs.insert(prefix.clone(), log);
            }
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
