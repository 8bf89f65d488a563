//! Downloads the files that are made of sealed segments or tail pieces.

use std::path::PathBuf;

use futures_util::{StreamExt, stream};

use super::error::failed;
use super::layout::FileSource;
use crate::format::name::FileKind;
use crate::format::remote::PartitionPrefix;
use crate::server::remote::extents::{Extent, PARALLEL_GETS, chunk_table, is_damage, read_extents};
use crate::server::remote::host::host;
use crate::server::remote::store::{Store, StoreError};

pub(super) struct FileDownload {
    pub log: PartitionPrefix,
    pub source: FileSource,
    pub path: PathBuf,
}

/// Returns the number of downloaded bytes, and the files whose objects are missing or corrupt.
pub(super) async fn run(
    store: &Store,
    files: &[FileDownload],
) -> Result<(u64, Vec<(PathBuf, StoreError)>), StoreError> {
    let mut faults = Vec::new();
    let mut note = |path: &PathBuf, error: StoreError| {
        faults.push((path.clone(), error.clone()));
        if is_damage(&error) { Ok(()) } else { Err(error) }
    };
    let (mut extents, mut destinations, mut bytes) = (Vec::new(), Vec::new(), 0);
    let plans = files.iter().map(|file| async move { (file, extents_of(store, file).await) });
    let mut plans = stream::iter(plans).buffer_unordered(PARALLEL_GETS);
    while let Some((file, (found, error))) = plans.next().await {
        error.map_or(Ok(()), |error| note(&file.path, error))?;
        host().write(&file.path, &[]).map_err(failed("creating", &file.path))?;
        for (extent, position) in found {
            extents.push(extent);
            destinations.push((&file.path, position));
        }
    }
    read_extents(store, &extents, |at, part| {
        let part = match part {
            Ok(part) => part,
            Err(error) => return note(destinations[at].0, error),
        };
        let (path, position) = destinations[at];
        bytes += part.bytes.len() as u64;
        host()
            .write_at(path, position + part.position, &part.bytes)
            .map_err(failed("writing", path))
    })
    .await?;
    for FileDownload { source, path, .. } in files {
        // Retention takes the modification time for the arrival of the records.
        if let FileSource::Segment(segment, FileKind::Log) = source {
            host()
                .set_modified(path, segment.modified_ms)
                .map_err(failed("setting the time of", path))?;
        }
    }
    Ok((bytes, faults))
}

/// Returns a file's extents, each with the position of its object in the file. With an error, they
/// lack their checksums.
async fn extents_of(
    store: &Store,
    FileDownload { log, source, .. }: &FileDownload,
) -> (Vec<(Extent, u64)>, Option<StoreError>) {
    match source {
        FileSource::Pieces(pieces) => {
            let placed = pieces
                .iter()
                .map(|it| (Extent::of_piece(log, it), it.position - pieces[0].position));
            (placed.collect(), None)
        }
        FileSource::Segment(segment, FileKind::Log) => {
            let key = segment.key(log, FileKind::Log);
            match chunk_table(store, log, segment).await {
                Ok(table) => (Extent::of_chunks(&key, &table).map(|it| (it, 0)).collect(), None),
                Err(error) => (
                    vec![(Extent { key, range: Some(0..segment.bytes), crc: None }, 0)],
                    Some(error),
                ),
            }
        }
        FileSource::Segment(segment, kind) => {
            (vec![(Extent::whole(segment.key(log, *kind)), 0)], None)
        }
    }
}
