//! Takes from the bucket what `ringlog repair` needs: copies of damaged bytes, and the files that
//! stand for evicted segments. It writes nothing to the bucket.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::host::host;
use super::reader::{BucketView, read_records};
use super::restore::failed;
use super::store::{Store, StoreError};
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{
    DOCUMENT_BYTES_MAX, Document, Manifest, PartitionPrefix, SAVED_MANIFEST_FILE, SavedManifest,
};
use crate::log::repair::DamagedSegment;
use crate::server::dirs::repair::{PartitionRepair, Repair};

/// Offers each damaged range its copy. Returns the small files that were restored at once.
pub(crate) async fn take_copies(
    store: &Store,
    repair: &mut Repair,
) -> Result<Vec<PathBuf>, StoreError> {
    let (mut view, mut restored) = (BucketView::default(), Vec::new());
    view.refresh(store).await?;
    for PartitionRepair { topic, index, topic_id, log, segments, .. } in &mut repair.partitions {
        let Some(id) = topic_id else { continue };
        let prefix = PartitionPrefix::new(topic, *id, *index);
        if let Some(manifest) = view.manifest(&prefix)? {
            restored.extend(restore_evicted(store, &prefix, manifest, &log.dir).await?);
        }
        for segment in segments {
            for at in 0..segment.ranges.len() {
                if segment.ranges[at].is_corrected {
                    continue;
                }
                let copy = read_copy(store, &view, &prefix, segment, at).await?;
                segment.ranges[at].offer_copy(&copy);
            }
        }
    }
    Ok(restored)
}

/// Returns as much as the bucket has of the bytes of one range, from its start.
async fn read_copy(
    store: &Store,
    view: &BucketView,
    prefix: &PartitionPrefix,
    segment: &DamagedSegment,
    range: usize,
) -> Result<Vec<u8>, StoreError> {
    let (base, damage) = (segment.base.get(), segment.ranges[range].damage);
    let wanted = damage.pos..if damage.is_cut_short() { u64::MAX } else { damage.end_pos };
    let is_short = segment.ranges.last().is_some_and(|last| last.damage.is_cut_short());
    let mut rows = view.manifest(prefix)?.into_iter().flat_map(|manifest| &manifest.segments);
    // With another size, it is a copy from before or after a compaction.
    if let Some(row) = rows.find(|row| {
        row.base == base && (segment.len == row.bytes || is_short && segment.len < row.bytes)
    }) {
        let bytes = wanted.start..wanted.end.min(row.bytes);
        return Ok(store.get_range(&row.key(prefix, FileKind::Log), bytes).await?.to_vec());
    }
    let mut tail = view.head.journal.tails.get(prefix).into_iter().flat_map(|tail| &tail.segments);
    let Some(tail) = tail.find(|tail| tail.base == base) else { return Ok(Vec::new()) };
    let ticks = BTreeMap::from([(prefix.clone(), BTreeMap::from([(base, tail.ticks_from(0))]))]);
    let mut copy = Vec::new();
    let read = read_records(store, &view.ticks, &ticks, |read| {
        let read = read.map_err(|fault| fault.error)?;
        let (Range { start, end }, next) =
            (read.extent.in_segment(), wanted.start + copy.len() as u64);
        if (start..end).contains(&next) && next < wanted.end {
            copy.extend(
                &read.bytes[(next - start) as usize..(end.min(wanted.end) - start) as usize],
            );
        }
        Ok(())
    });
    read.await.map(|()| copy)
}

/// Restores a damaged saved manifest, and the transaction indexes of the evicted segments.
async fn restore_evicted(
    store: &Store,
    prefix: &PartitionPrefix,
    manifest: &Manifest,
    dir: &Path,
) -> Result<Vec<PathBuf>, StoreError> {
    let (mut files, path) = (Vec::new(), dir.join(SAVED_MANIFEST_FILE));
    let load = |path: &Path| host().load(path, DOCUMENT_BYTES_MAX);
    if !load(&path)
        .is_ok_and(|saved| saved.is_none_or(|bytes| SavedManifest::parse(&bytes).is_ok()))
    {
        files.push((path, SavedManifest::new(store.url(), manifest).render()));
    }
    for row in manifest.segments.iter().filter(|row| row.aborted > 0) {
        let path = dir.join(file_name(row.base, FileKind::TxnIndex));
        if host().modified_ms(&dir.join(file_name(row.base, FileKind::Log))).is_err() {
            let copy = store.get(&row.key(prefix, FileKind::TxnIndex)).await?.to_vec();
            files.extend(
                (load(&path).ok().flatten().as_ref() != Some(&copy)).then_some((path, copy)),
            );
        }
    }
    let save = |(path, bytes): (PathBuf, Vec<u8>)| {
        let saved = host().save(&path, &bytes).map_err(std::io::Error::other);
        saved.map_err(failed("writing", &path)).map(|()| path.clone())
    };
    files.into_iter().map(save).collect()
}
