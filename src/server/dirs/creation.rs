//! Creates the directories of many partitions at once. One by one, each takes nine syncs; together
//! they take two `syncfs` calls for each data directory.

use std::path::Path;

use uuid::Uuid;

use super::{DataDirs, DirFailure};
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{FileId, Io};
use crate::log::datadir::{DataDirError, META, io};
use crate::log::{CreateError, commit_identity, create_files, stage_identity};

/// For fewer partitions a `syncfs` does not pay.
const SYNCFS_PARTITIONS_MIN: usize = 8;
/// A `syncfs` also writes all other dirty pages. Writing this many takes about as long as the syncs
/// of one partition.
const DIRTY_BYTES_PER_PARTITION: u64 = 4 << 20;

#[derive(Copy, Clone, Debug)]
pub(crate) struct NewPartition<'a> {
    pub topic: &'a str,
    pub topic_id: Uuid,
    pub index: u32,
    /// Its data directory.
    pub at: usize,
}

/// The way in which new partitions become durable.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum CreationSyncs {
    Separate,
    /// A crash may keep any of the partitions.
    Shared,
    /// A crash keeps the first ones, without a gap. That costs one more sync for each.
    SharedInOrder,
}

/// Returns true if a `syncfs` is faster than the separate syncs of this many new partitions.
pub(crate) fn syncfs_pays(io: &impl Io, partitions: usize) -> bool {
    partitions >= SYNCFS_PARTITIONS_MIN
        && io.dirty_bytes() <= partitions as u64 * DIRTY_BYTES_PER_PARTITION
}

impl DataDirs {
    /// Durably creates these partitions, or completes their creation.
    pub(crate) fn create_all<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        partitions: &[NewPartition<'_>],
        syncs: CreationSyncs,
    ) -> Result<(), DirFailure> {
        if syncs != CreationSyncs::Separate && partitions.len() >= SYNCFS_PARTITIONS_MIN {
            let mut witnesses = Vec::new();
            let created = self.open_witnesses(fs, partitions, &mut witnesses).and_then(|()| {
                self.create_together(fs, partitions, &witnesses, syncs == CreationSyncs::Shared)
            });
            for witness in witnesses {
                // It was only opened for reading.
                let _ = fs.close(witness);
            }
            if created? {
                return Ok(());
            }
        }
        partitions.iter().try_for_each(|&NewPartition { topic, topic_id, index, at }| {
            self.create(fs, at, (topic, index), topic_id).map_err(|error| (at, error))
        })
    }

    /// Opens a file in each data directory that gets a partition, because `syncfs` reports only the
    /// write-back errors that occur after its descriptor was opened.
    fn open_witnesses<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        partitions: &[NewPartition<'_>],
        witnesses: &mut Vec<FileId>,
    ) -> Result<(), DirFailure> {
        for at in (0..self.dirs.len()).filter(|at| partitions.iter().any(|one| one.at == *at)) {
            let opened = self.writable(at).and_then(|dir| {
                dir.write_changed(fs)?;
                let path = dir.path().join(META);
                fs.open(&path, OpenHow::default()).map_err(io("opening", &path))
            });
            witnesses.push(opened.map_err(|error| (at, error))?);
        }
        Ok(())
    }

    /// Returns false if a `syncfs` would miss a partition, or has failed, which an unrelated file
    /// can cause.
    fn create_together<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        partitions: &[NewPartition<'_>],
        witnesses: &[FileId],
        is_unordered: bool,
    ) -> Result<bool, DirFailure> {
        let mut dirs = Vec::new();
        for &NewPartition { topic, topic_id, index, at } in partitions {
            let dir = self.writable(at).map_err(|error| (at, error))?.log_dir(topic, index);
            let staged = fs.with_deferred_syncs(|fs| {
                stage_identity(fs, &dir, topic_id, 0)?;
                if is_unordered { commit_identity(fs, &dir) } else { Ok(()) }
            });
            // A failed creation may leave files, which the caller must be able to delete.
            if !matches!(staged, Err(CreateError::Exists { .. })) {
                self.record_placement(topic, index, at);
            }
            staged.map_err(|error| (at, error.into()))?;
            if fs.io.is_mount_point(&dir) {
                return Ok(false);
            }
            dirs.push((at, dir));
        }
        let each = |fs: &mut BlockingFs<'_, I>, step: Step<I>| {
            let failure = |at, error| (at, DataDirError::from(error));
            dirs.iter().try_for_each(|(at, dir)| step(fs, dir).map_err(|error| failure(*at, error)))
        };
        if !sync_all(fs, witnesses) {
            return Ok(false);
        }
        if !is_unordered {
            each(fs, commit_identity)?;
        }
        fs.with_deferred_syncs(|fs| each(fs, create_files))?;
        Ok(sync_all(fs, witnesses))
    }
}

type Step<I> = fn(&mut BlockingFs<'_, I>, &Path) -> Result<(), CreateError>;

fn sync_all<I: Io>(fs: &mut BlockingFs<'_, I>, witnesses: &[FileId]) -> bool {
    let synced = witnesses.iter().try_for_each(|witness| fs.sync_fs(*witness));
    synced
        .inspect_err(|errno| tracing::warn!("syncfs: {errno}; syncing each new log separately"))
        .is_ok()
}
