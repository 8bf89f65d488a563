//! Reads a bucket without writing to it: the root, its manifests, the later `ticks`, and their
//! `records`. The owner may commit and delete meanwhile.

mod records;
mod ticks;

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::{StreamExt, TryStreamExt, stream};

use super::extents::is_damage;
use super::store::{Store, StoreError};
use crate::format::remote::{BucketState, Manifest, PartitionPrefix, ROOT_KEY, Root, UploadId};

pub(super) use records::{ExtentBytes, ObjectFault, WantedTicks, read_records, wanted_objects};
pub(super) use ticks::{JournalObject, READ_AHEAD, TickReader, read_object};

/// How often the root is read again because its owner has deleted what it named.
const ROOT_READS_MAX: usize = 8;
/// The first tick of a start waits for all manifests.
const MANIFEST_GETS: usize = 48;

#[derive(Clone)]
pub(crate) struct StoredManifest {
    pub upload: UploadId,
    /// An error means that the object is missing or corrupt.
    pub manifest: Result<Arc<Manifest>, StoreError>,
}

pub(super) type Manifests = BTreeMap<PartitionPrefix, StoredManifest>;

/// Returns the manifests that `root` names. It downloads those that none of `known` has.
pub(super) async fn read_manifests(
    store: &Store,
    root: &Root,
    known: &[&Manifests],
) -> Result<Manifests, StoreError> {
    let (mut manifests, mut gets) = (Manifests::new(), Vec::new());
    for (prefix, upload) in root.manifests() {
        let mut candidates = known.iter().filter_map(|known| known.get(&prefix));
        if let Some(found) = candidates.find(|it| it.upload == upload && it.manifest.is_ok()) {
            manifests.insert(prefix, found.clone());
            continue;
        }
        gets.push(async move {
            match store.get_document(&prefix.manifest(upload)).await.map(Arc::new) {
                Err(error) if !is_damage(&error) => Err(error),
                manifest => Ok((prefix, StoredManifest { upload, manifest })),
            }
        });
    }
    manifests
        .extend(stream::iter(gets).buffer_unordered(MANIFEST_GETS).try_collect::<Vec<_>>().await?);
    Ok(manifests)
}

/// What a reader has seen of a bucket.
#[derive(Default)]
pub(crate) struct BucketView {
    /// The root as it is stored.
    pub checkpoint: BucketState,
    /// The same after the ticks that were read.
    pub head: BucketState,
    pub manifests: Manifests,
    pub ticks: TickReader,
}

impl BucketView {
    /// Reads the root and all later ticks.
    pub async fn refresh(&mut self, store: &Store) -> Result<(), StoreError> {
        for attempt in 0..ROOT_READS_MAX {
            let checkpoint: BucketState = store.get_document(ROOT_KEY).await?;
            if attempt > 0 && checkpoint == self.checkpoint {
                break;
            }
            if checkpoint != self.checkpoint || self.is_damaged() {
                self.restart_at(store, checkpoint).await?;
            }
            self.ticks.advance(store, &mut self.head, READ_AHEAD).await?;
            if !self.is_damaged() {
                break;
            }
        }
        Ok(())
    }

    /// Reads the root without the later ticks, which a busy owner may write faster than they are
    /// read from afar. Only a root without topics needs them.
    pub async fn refresh_root(&mut self, store: &Store) -> Result<(), StoreError> {
        let checkpoint: BucketState = store.get_document(ROOT_KEY).await?;
        if checkpoint.root.cluster_id.is_empty() {
            return self.refresh(store).await;
        }
        if checkpoint != self.checkpoint || self.is_damaged() {
            self.restart_at(store, checkpoint).await?;
        }
        Ok(())
    }

    async fn restart_at(&mut self, store: &Store, root: BucketState) -> Result<(), StoreError> {
        self.manifests = read_manifests(store, &root.root, &[&self.manifests]).await?;
        (self.head, self.checkpoint) = (root.clone(), root);
        self.ticks.restart();
        Ok(())
    }

    /// The id of the root and the next sequence number. Every commit and tick changes this.
    pub fn position(&self) -> (UploadId, u64) {
        (self.checkpoint.root.commit, self.head.journal.next)
    }

    pub fn manifest(&self, prefix: &PartitionPrefix) -> Result<Option<&Arc<Manifest>>, StoreError> {
        self.manifests.get(prefix).map(|it| it.manifest.as_ref().map_err(Clone::clone)).transpose()
    }

    fn is_damaged(&self) -> bool {
        self.ticks.damage().is_some() || self.manifests.values().any(|it| it.manifest.is_err())
    }
}
