//! Reads many objects in parallel and checks their CRC-32C, for `restore` and `verify`.

use std::ops::Range;

use bytes::Bytes;
use futures_util::{StreamExt, stream};

use super::store::{Store, StoreError, StoreErrorKind};
use crate::format::checksum::Crc32c;
use crate::format::name::FileKind;
use crate::format::remote::{ChunkTable, PartitionPrefix, RemoteSegment, TailPiece};

/// The number of requests in flight.
pub(super) const PARALLEL_GETS: usize = 32;
/// The most bytes of one ranged GET. A chunk is a little over 4 MiB, and usually takes one.
const GET_BYTES_MAX: u64 = 6 << 20;

/// An object, or a range of one, with the checksum that the bucket's metadata has for it.
pub(super) struct Extent {
    pub key: String,
    /// `None` stands for a whole object of unknown size.
    pub range: Option<Range<u64>>,
    pub crc: Option<u32>,
}

/// A part of an [`Extent`], which starts at `position` of the object.
pub(super) struct ExtentPart {
    pub position: u64,
    pub bytes: Bytes,
}

impl Extent {
    pub fn whole(key: String) -> Extent {
        Extent { key, range: None, crc: None }
    }

    pub fn of_piece(prefix: &PartitionPrefix, piece: &TailPiece) -> Extent {
        Extent { key: piece.key(prefix), range: Some(0..piece.bytes), crc: Some(piece.crc) }
    }

    /// The chunks of a segment's `.log`.
    pub fn of_chunks(key: &str, table: &ChunkTable) -> impl Iterator<Item = Extent> {
        let rows = table.rows.iter().enumerate();
        rows.map(|(at, row)| Extent { key: key.into(), range: table.range(at), crc: Some(row.crc) })
    }

    /// The ranges in which the extent is requested.
    fn gets(&self) -> Vec<Option<Range<u64>>> {
        let Some(Range { start, end }) = self.range else { return vec![None] };
        let starts = (start..end).step_by(GET_BYTES_MAX as usize);
        starts.map(|from| Some(from..end.min(from + GET_BYTES_MAX))).collect()
    }

    fn wrong_crc(&self) -> StoreError {
        let Range { start, end } = self.range.clone().unwrap_or_default();
        invalid(format!("{}: bytes {start} to {end} have a wrong CRC-32C", self.key))
    }
}

/// Reads the extents, and passes their parts to `visit` in order, each with its extent's index. A
/// wrong checksum is passed as an error after the extent's last part.
pub(super) async fn read_extents<E>(
    store: &Store,
    extents: &[Extent],
    mut visit: impl FnMut(usize, Result<ExtentPart, StoreError>) -> Result<(), E>,
) -> Result<(), E> {
    let gets = extents.iter().enumerate().flat_map(|(at, extent)| {
        extent.gets().into_iter().map(move |range| async move {
            let bytes = match range.clone() {
                Some(range) => store.get_range(&extent.key, range).await,
                None => store.get(&extent.key).await,
            };
            (at, range.unwrap_or_default(), bytes)
        })
    });
    let mut results = stream::iter(gets).buffered(PARALLEL_GETS);
    // The checksum of the current extent so far, or `None` after one of its parts has failed.
    let mut running: Option<Crc32c> = None;
    while let Some((at, range, bytes)) = results.next().await {
        let extent = &extents[at];
        let whole = extent.range.clone().unwrap_or_default();
        if range.start == whole.start {
            running = Some(Crc32c::new());
        }
        match (&bytes, &mut running) {
            (Ok(bytes), Some(crc)) => crc.update(bytes),
            _ => running = None,
        }
        visit(at, bytes.map(|bytes| ExtentPart { position: range.start, bytes }))?;
        let found = running.filter(|_| range.end == whole.end).map(Crc32c::value);
        if found.zip(extent.crc).is_some_and(|(found, expected)| found != expected) {
            visit(at, Err(extent.wrong_crc()))?;
        }
    }
    Ok(())
}

/// Downloads a segment's chunk table, and checks that it covers the segment.
pub(super) async fn chunk_table(
    store: &Store,
    prefix: &PartitionPrefix,
    segment: &RemoteSegment,
) -> Result<ChunkTable, StoreError> {
    let key = prefix.chunks(segment.upload);
    let table: ChunkTable = store.get_document(&key).await?;
    if table.bytes != segment.bytes {
        let (log, covered, bytes) =
            (segment.key(prefix, FileKind::Log), table.bytes, segment.bytes);
        return Err(invalid(format!("{key} covers {covered} bytes, but {log} has {bytes}")));
    }
    Ok(table)
}

/// Returns true if the error is about an object, and not about reaching the store.
pub(super) fn is_damage(error: &StoreError) -> bool {
    matches!(error.kind, StoreErrorKind::NotFound | StoreErrorKind::Invalid)
}

fn invalid(message: String) -> StoreError {
    StoreError::new(StoreErrorKind::Invalid, message)
}
