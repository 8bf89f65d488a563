//! Checks, once a run, that a log continues its copy. A log that was cut, emptied or put back from
//! a backup uses offsets again, and with records of one size even its segments look the same. Its
//! uploads would replace the only copy of acked records, and its own records would be evicted.

use std::path::Path;

use super::plan::{first_local, is_evicted, plan};
use super::rewritten;
use super::scan::LogRange;
use super::shared::UploadContext;
use super::tracked::{Identity, REPLACE_FILE, explain};
use super::transfer::on_disk;
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{COMPACTED_FILE, LogTail, Manifest, TailPiece};
use crate::log::CopyState;
use crate::messages::upload::LogView;
use crate::server::remote::extents::{chunk_table, is_damage};
use crate::server::remote::host::{host, if_found};
use crate::server::remote::store::StoreError;

const OFFSET_BYTES_MAX: usize = 32;

pub(super) enum Continuity {
    Continues,
    /// The log has changed during the check.
    Unknown,
    /// The copy must stay as it is, for this reason.
    Diverges(String),
    /// The operator has given the copy up, or it has no records. This part of it stays.
    Replaced(Manifest),
}

pub(super) async fn check(
    cx: &UploadContext,
    id: &Identity,
    view: &LogView,
    committed: Option<&Manifest>,
    tail: Option<&LogTail>,
) -> Result<Continuity, StoreError> {
    let copy = &with_tail(committed.cloned().unwrap_or_default(), tail);
    let compacted_to = on_disk(id.dir.join(COMPACTED_FILE), |path| Ok(read_offset(path)));
    id.compacted_to.set(compacted_to.await?.unwrap_or(view.state.tail.base));
    let planned = plan(id, copy, view, &[]).map(drop);
    if take_replace_request(id).await? || (planned.is_err() && copy.uploads().next().is_none()) {
        return Ok(Continuity::Replaced(evicted_part(copy, &view.state)));
    }
    if let Err(why) = planned {
        return Ok(Continuity::Diverges(why));
    }
    let difference = match rewritten::first_lost(id, view, copy).await? {
        Some(base) => format!("the local segment {base} is missing"),
        None if ends_alike(cx, id, view, copy).await? => return Ok(Continuity::Continues),
        None => format!("the log and its copy differ before offset {}", copy.end()),
    };
    // Retention or the cleaner may have taken the file away while it was read.
    let files = |view: &LogView| (first_local(&view.state), view.swaps);
    if cx.link.view(&id.entry).await.is_none_or(|after| files(&after) != files(view)) {
        return Ok(Continuity::Unknown);
    }
    Ok(Continuity::Diverges(explain(difference)))
}

/// Decides about a log whose manifest the bucket has lost. Its saved one has the evicted segments.
pub(super) async fn check_lost(
    id: &Identity,
    view: &LogView,
    error: &StoreError,
) -> Result<Continuity, StoreError> {
    if !take_replace_request(id).await? {
        return Ok(Continuity::Diverges(format!(
            "{error}. Put the manifest back and restart the server; or, to upload the log again, \
             first create {REPLACE_FILE} in the partition's directory"
        )));
    }
    let saved = view.manifest.clone().unwrap_or_default();
    Ok(Continuity::Replaced(evicted_part(&saved, &view.state)))
}

/// Returns true if the operator wants a log of this data directory to replace its copy.
pub(super) fn has_replace_request(dir: &Path) -> bool {
    let names = host().list(dir).unwrap_or_default();
    names.iter().any(|name| host().modified_ms(&dir.join(name).join(REPLACE_FILE)).is_ok())
}

async fn take_replace_request(id: &Identity) -> Result<bool, StoreError> {
    Ok(on_disk(id.dir.join(REPLACE_FILE), |path| if_found(host().remove(path))).await?.is_some())
}

/// Adds the journal's last extent to a manifest, in the form of a tail piece.
fn with_tail(mut manifest: Manifest, tail: Option<&LogTail>) -> Manifest {
    let Some(tail) = tail.filter(|tail| tail.end > manifest.end()) else { return manifest };
    let piece = tail.segments.last().map(|last| TailPiece {
        segment_base: last.base,
        position: last.last_position,
        base: last.base,
        end: last.end,
        bytes: last.bytes - last.last_position,
        crc: last.last_crc,
        ..TailPiece::default()
    });
    manifest.tail.extend(piece);
    Manifest {
        log_start: manifest.log_start.max(tail.log_start),
        epochs: tail.epochs.clone(),
        ..manifest
    }
}

/// A missing file counts as 0. `None` is for a damaged one: any sealed segment may be compacted.
fn read_offset(path: &Path) -> Option<i64> {
    let bytes = host().load(path, OFFSET_BYTES_MAX).ok()?;
    bytes.map_or(Some(0), |bytes| String::from_utf8_lossy(&bytes).parse().ok())
}

fn evicted_part(copy: &Manifest, log: &CopyState) -> Manifest {
    let segments = copy.segments.iter().filter(|row| is_evicted(row, log)).copied().collect();
    let mut part = Manifest { log_start: log.log_start, segments, ..Manifest::default() };
    let end = part.end();
    part.epochs = log.epochs.iter().filter(|one| one.start_offset <= end).copied().collect();
    part
}

/// Compares the copy's last piece or chunk with the disk. A log that has used offsets again differs
/// from there on, so earlier bytes need no check.
async fn ends_alike(
    cx: &UploadContext,
    id: &Identity,
    view: &LogView,
    copy: &Manifest,
) -> Result<bool, StoreError> {
    let log = &view.state;
    let is_comparable = |base| copy.end() > log.log_start && base >= first_local(log);
    let (base, bytes, crc) = match (copy.tail.last(), copy.segments.last()) {
        (Some(piece), _) if is_comparable(piece.segment_base) => {
            (piece.segment_base, piece.position..piece.position + piece.bytes, piece.crc)
        }
        (None, Some(row)) if is_comparable(row.base) => {
            let table = match chunk_table(cx.transfers.store(), &id.prefix, row).await {
                Err(error) if is_damage(&error) => return Ok(false),
                table => table?,
            };
            // A damaged chunk may have been repaired since.
            let last = table.rows.iter().rposition(|chunk| !chunk.is_damaged);
            let Some((last, bytes)) = last.and_then(|at| Some((at, table.range(at)?))) else {
                return Ok(true);
            };
            (row.base, bytes, table.rows[last].crc)
        }
        _ => return Ok(true),
    };
    // An emptied directory has neither a saved manifest nor the cleaner's file, and the cleaner
    // leaves a log with evicted segments alone.
    let has_excuse = id.may_be_compacted(view, base)
        && base < log.tail.base
        && (view.manifest.is_some() || id.compacted_to.get() > 0)
        && log.local_start == log.log_start;
    if has_excuse && !rewritten::is_uncompacted(cx, id, view, base).await? {
        return Ok(true);
    }
    let path = id.dir.join(file_name(base, FileKind::Log));
    let range = LogRange::of(view, path, bytes, base..copy.end());
    Ok(cx.transfers.checksums(range).await?.is_some_and(|found| found.crc == crc))
}
