//! Detects compaction of uploaded segments where their offsets and sizes do not show it.
//!
//! A compaction pass rewrites each segment that it covers, even if it removes nothing. So a file
//! whose modification time is unchanged since its upload has not been compacted.

use super::plan::{is_copy_of, sealed_at};
use super::scan::{LogRange, ScannedRange};
use super::shared::UploadContext;
use super::tracked::Identity;
use super::transfer::on_disk;
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{Manifest, RemoteSegment};
use crate::log::LocalSegment;
use crate::messages::upload::LogView;
use crate::server::remote::extents::{chunk_table, is_damage};
use crate::server::remote::host::{host, if_found};
use crate::server::remote::store::StoreError;

/// Returns the base offsets of the segments that a pass or a repair has changed without changing
/// their size. Such a copy may hold a value whose tombstone, or a record whose abort marker, is
/// gone from later segments. The other rows get their files' new times, so each file is read once.
pub(super) async fn stale_copies(
    cx: &UploadContext,
    id: &Identity,
    view: &LogView,
    copy: &mut Manifest,
) -> Result<Vec<i64>, StoreError> {
    let (log, mut stale) = (&view.state, Vec::new());
    if log.is_swapping {
        return Ok(stale);
    }
    for row in &mut copy.segments {
        let Some(local) = sealed_at(log, row.base).filter(|it| is_copy_of(row, it)) else {
            continue;
        };
        let may_be_repaired = row.is_damaged && local.damage.is_empty();
        if !may_be_repaired
            && (!id.may_be_compacted(view, row.base) || is_untouched(id, row).await?)
        {
            continue;
        }
        let copied = match chunk_table(cx.transfers.store(), &id.prefix, row).await {
            Err(error) if is_damage(&error) => None,
            table => Some(table?.rows),
        };
        match scan(cx, id, view, local).await? {
            Some(found) if Some(&found.rows) == copied.as_ref() => {
                row.modified_ms = found.modified_ms
            }
            _ => stale.push(row.base),
        }
    }
    Ok(stale)
}

/// Returns the base offset of a copied segment that is gone although no pass has merged it into its
/// predecessor.
pub(super) async fn first_lost(
    id: &Identity,
    view: &LogView,
    copy: &Manifest,
) -> Result<Option<i64>, StoreError> {
    for row in &copy.segments {
        let has_grown = |local: &LocalSegment| local.end > row.end && local.bytes == row.bytes;
        if sealed_at(&view.state, row.base).is_some_and(has_grown) && is_untouched(id, row).await? {
            return Ok(Some(row.end));
        }
    }
    Ok(None)
}

/// Returns true if a sealed segment starts at `base`, and has its batches as they were appended.
pub(super) async fn is_uncompacted(
    cx: &UploadContext,
    id: &Identity,
    view: &LogView,
    base: i64,
) -> Result<bool, StoreError> {
    let Some(local) = sealed_at(&view.state, base) else { return Ok(false) };
    Ok(scan(cx, id, view, local).await?.is_some_and(|found| found.is_uncompacted))
}

async fn is_untouched(id: &Identity, row: &RemoteSegment) -> Result<bool, StoreError> {
    let path = id.dir.join(file_name(row.base, FileKind::Log));
    Ok(on_disk(path, |path| if_found(host().modified_ms(path))).await? == Some(row.modified_ms))
}

async fn scan(
    cx: &UploadContext,
    id: &Identity,
    view: &LogView,
    &LocalSegment { base, end, bytes, .. }: &LocalSegment,
) -> Result<Option<ScannedRange>, StoreError> {
    let path = id.dir.join(file_name(base, FileKind::Log));
    cx.transfers.checksums(LogRange::of(view, path, 0..bytes, base..end)).await
}
