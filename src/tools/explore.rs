//! Summarises a partition directory: segments, indexes, snapshots, leader epochs, checkpoints and
//! side files. It reads only the last batch headers, and leaves validation to `verify`.

use std::io;
use std::path::Path;

use serde::Serialize;

use super::cuts;
use super::index_check::header_at;
use super::index_file::{IndexEntry, floor};
use super::partition::{
    CheckpointedState, Checkpoints, Listing, SegmentFiles, base_name, read_epochs,
};
use super::source;
use crate::format::checkpoint::EpochStart;
use crate::format::index::{OffsetEntry, TimeEntry};
use crate::format::name::FileKind;
use crate::format::txn_index::TXN_ENTRY_LEN;

#[derive(Clone, Debug, Serialize)]
pub struct SegmentSummary {
    pub base_offset: i64,
    /// Length of the log, or `None` if it is missing.
    pub bytes: Option<u64>,
    /// Number of entries in use, or `None` if the file is missing.
    pub index_entries: Option<u64>,
    pub time_index_entries: Option<u64>,
    pub aborted_transactions: u64,
    /// Greatest timestamp in the time index, or `None` if it has no entry yet.
    pub max_timestamp: Option<i64>,
}

#[derive(Clone, Debug, Serialize)]
pub struct SnapshotSummary {
    pub offset: i64,
    pub bytes: u64,
}

#[derive(Clone, Debug, Serialize)]
pub struct Epoch {
    pub epoch: i32,
    pub start_offset: i64,
}

#[derive(Clone, Debug, Serialize)]
pub struct CutSummary {
    pub file: String,
    pub segment: i64,
    pub position: u64,
    pub bytes: u64,
    pub reason: String,
}

/// The segments of a tiered partition that are only in the object store.
#[derive(Clone, Debug, Serialize)]
pub struct EvictedSummary {
    pub url: String,
    /// The log start offset. The summary's own `log_start` is the first local offset.
    pub start: i64,
    pub end: i64,
    pub segments: usize,
    pub bytes: u64,
}

#[derive(Clone, Debug, Serialize)]
pub struct PartitionSummary {
    pub directory: String,
    /// Whether the clean-shutdown marker exists. `None` outside a data directory.
    pub clean: Option<bool>,
    pub log_start: i64,
    /// The offset after the last batch whose header can be read.
    pub log_end: i64,
    pub high_watermark: Option<i64>,
    pub recovery_point: Option<i64>,
    /// The offset up to which the log was compacted, if it was.
    pub compacted_to: Option<i64>,
    pub bytes: u64,
    pub index_bytes: u64,
    pub segments: Vec<SegmentSummary>,
    pub snapshots: Vec<SnapshotSummary>,
    pub epochs: Vec<Epoch>,
    /// The reason why the leader epochs cannot be read.
    pub epochs_error: Option<String>,
    pub cuts: Vec<CutSummary>,
    /// Names of files that were renamed and will soon be deleted.
    pub deleted: Vec<String>,
    pub foreign: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub evicted: Option<EvictedSummary>,
}

pub fn picture(dir: &Path, listing: &Listing) -> io::Result<PartitionSummary> {
    let state = CheckpointedState::read(dir, &mut Checkpoints::default());
    let segments: Vec<SegmentSummary> =
        listing.segments.values().map(|files| segment(listing, files)).collect::<Result<_, _>>()?;
    let others = listing.segments.values().flat_map(|files| files.others.values());
    let epochs = read_epochs(dir);
    let epoch = |&EpochStart { epoch, start_offset }: &EpochStart| Epoch { epoch, start_offset };
    let snapshots = listing.snapshots.iter();
    let first = listing.segments.keys().next().copied().unwrap_or(0);
    let cut_summary = |cut: cuts::SideFile| CutSummary {
        file: base_name(&cut.path),
        segment: cut.segment,
        position: cut.pos,
        bytes: cut.bytes,
        reason: cut.reason.to_string(),
    };
    Ok(PartitionSummary {
        directory: dir.display().to_string(),
        clean: state.clean,
        log_start: state.log_start.unwrap_or(first).max(first),
        log_end: log_end(listing)?,
        high_watermark: state.high_watermark,
        recovery_point: state.recovery_point,
        compacted_to: state.compacted_to,
        bytes: listing.log_bytes(),
        index_bytes: others.sum(),
        segments,
        snapshots: snapshots.map(|(&offset, &bytes)| SnapshotSummary { offset, bytes }).collect(),
        epochs: epochs.iter().flat_map(|cache| cache.entries()).map(epoch).collect(),
        epochs_error: epochs.err(),
        cuts: cuts::list(dir)?.into_iter().map(cut_summary).collect(),
        deleted: listing.deleted.iter().map(|(path, _)| base_name(path)).collect(),
        foreign: listing.foreign.iter().map(|path| base_name(path)).collect(),
        evicted: evicted(listing, state.log_start),
    })
}

fn evicted(listing: &Listing, log_start: Option<i64>) -> Option<EvictedSummary> {
    let (saved, rows) = (listing.remote.as_ref()?.as_ref().ok()?, listing.evicted(log_start));
    Some(EvictedSummary {
        url: saved.url.clone(),
        start: rows.first()?.base.max(saved.manifest.log_start).max(log_start.unwrap_or(0)),
        end: rows.last()?.end,
        segments: rows.len(),
        bytes: rows.iter().map(|row| row.bytes).sum(),
    })
}

fn segment(listing: &Listing, files: &SegmentFiles) -> io::Result<SegmentSummary> {
    let base = files.base_offset;
    let last_offset = last::<OffsetEntry>(listing, base, FileKind::OffsetIndex)?;
    let last_time = last::<TimeEntry>(listing, base, FileKind::TimeIndex)?;
    let txn_bytes = files.others.get(&FileKind::TxnIndex).copied().unwrap_or(0);
    Ok(SegmentSummary {
        base_offset: base,
        bytes: files.log_bytes,
        index_entries: last_offset.map(|(count, _)| count),
        time_index_entries: last_time.map(|(count, _)| count),
        aborted_transactions: txn_bytes / TXN_ENTRY_LEN as u64,
        max_timestamp: last_time.and_then(|(_, last)| last).map(|entry| entry.timestamp),
    })
}

/// Returns the number of used entries and the last one, or `None` if the file is missing.
fn last<E: IndexEntry>(
    listing: &Listing,
    base: i64,
    kind: FileKind,
) -> io::Result<Option<(u64, Option<E>)>> {
    let Some(file) = source::open_optional(listing.path(base, kind))? else { return Ok(None) };
    let found = floor(&file, |_: &E| true)?;
    let entry = found.entry.filter(|entry| !entry.is_blank());
    Ok(Some((entry.map_or(0, |_| found.number + 1), entry)))
}

/// Finds the log end offset by scanning batch headers from the last index entry.
fn log_end(listing: &Listing) -> io::Result<i64> {
    let Some(base) = listing.last_base() else { return Ok(0) };
    let log = source::open(listing.path(base, FileKind::Log))?;
    let indexed = last::<OffsetEntry>(listing, base, FileKind::OffsetIndex)?;
    let mut pos = indexed.and_then(|(_, last)| last).map_or(0, |entry| u64::from(entry.pos));
    let len = log.metadata()?.len();
    let mut end = base;
    while let Some(header) = header_at(&log, pos)? {
        let next = pos + header.total_len() as u64;
        if next > len || header.next_offset() <= end {
            break;
        }
        (pos, end) = (next, header.next_offset());
    }
    Ok(end)
}
