//! Downloads the partitions of a lost drive for `ringlog dirs remove`. The server keeps its bucket,
//! so nothing is fenced or written there.

use super::error::{DamagePolicy, failed};
use super::layout::epochs;
use super::metadata::{write_active, write_epochs};
use super::replica::Replica;
use crate::format::identity::render_partition_metadata;
use crate::format::name::{DirState, dir_name, marked_dir_name};
use crate::format::random;
use crate::format::remote::{
    Document, LogTail, Manifest, PartitionPrefix, SAVED_MANIFEST_FILE, SavedManifest,
};
use crate::log::METADATA_NAME;
use crate::server::dirs::relocation::{DirMove, PartitionSource, Relocation};
use crate::server::remote::host::host;
use crate::server::remote::reader::BucketView;
use crate::server::remote::store::{Store, StoreError};

/// Gives the lost partitions that have a copy that as their source. Unless `downloads`, the sources
/// only have the offsets, and cannot be applied.
pub(crate) async fn find_copies(
    store: &Store,
    relocation: &mut Relocation,
    downloads: bool,
) -> Result<(), StoreError> {
    let mut view = BucketView::default();
    view.refresh(store).await?;
    // The relocation removes a directory of such a name, and so does a start.
    let name = marked_dir_name("download", 0, random::uuid().as_u128(), DirState::Delete);
    let dir = relocation.first().join(name);
    let prefix = |one: &DirMove| PartitionPrefix::new(&one.topic, one.topic_id, one.index);
    let has_copy = |it: &PartitionPrefix| {
        view.manifests.contains_key(it) || view.head.journal.tails.contains_key(it)
    };
    let lost = relocation.moves.iter().filter(|one| one.source == PartitionSource::Lost);
    let wanted = lost.map(prefix).filter(has_copy).collect();
    host().create_dir(&dir).map_err(failed("creating", &dir))?;
    let (mut replica, damage) =
        (Replica::begin(std::slice::from_ref(&dir))?.only(wanted), &mut DamagePolicy::default());
    if downloads {
        replica.update(store, &view, damage).await?
    } else {
        replica.aim_at(&view)?
    }
    for one in &mut relocation.moves {
        let prefix = prefix(one);
        let Some(log) = replica.find(&prefix) else { continue };
        if downloads {
            let (manifest, tail) = (view.manifest(&prefix)?, view.head.journal.tails.get(&prefix));
            let (no_manifest, no_tail) = (Manifest::default(), LogTail::default());
            let older = epochs(manifest.map_or(&no_manifest, |it| it), tail.unwrap_or(&no_tail));
            let epoch = older.last().map_or(0, |it| it.epoch.saturating_add(1));
            // The coordinator has not lost its state, so open transactions are left to it.
            log.seal(damage)?;
            write_active(log, Vec::new(), epoch)?;
            write_epochs(log, older, epoch)?;
            log.write(METADATA_NAME, render_partition_metadata(one.topic_id))?;
            if let Some(manifest) = manifest {
                log.write(SAVED_MANIFEST_FILE, SavedManifest::new(store.url(), manifest).render())?;
            }
        }
        one.source = PartitionSource::Restored(
            dir.join(dir_name(&one.topic, one.index as i32)),
            log.offsets(),
        );
    }
    if downloads { Ok(()) } else { host().remove_dir_all(&dir).map_err(failed("removing", &dir)) }
}
