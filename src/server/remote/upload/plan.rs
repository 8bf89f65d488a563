//! Compares a log with its committed manifest, and decides what to keep and what to upload.
//!
//! A manifest is the evicted segments followed by a mirror of the sealed ones. Each that is
//! committed is a prefix of the log as it was at one moment.

use super::tracked::{Identity, explain};
use crate::format::remote::{Manifest, RemoteSegment, TailPiece};
use crate::log::{CopyState, LocalSegment};
use crate::messages::upload::LogView;

/// One job uploads at most this much, so that a backlog is committed and evicted in steps.
const JOB_BYTES_MAX: u64 = 256 << 20;
const JOB_SEGMENTS_MAX: usize = 64;

pub(super) struct UploadPlan<'a> {
    /// The part of the committed manifest that stays.
    pub kept: Manifest,
    pub segments: Vec<&'a LocalSegment>,
    /// The uploads replace committed segments, so either all of them are committed or none: a mix
    /// of old and compacted segments could lose a tombstone and keep its value.
    pub is_rewrite: bool,
}

/// The base offset of the first segment on the disk.
pub(super) fn first_local(log: &CopyState) -> i64 {
    log.sealed.first().unwrap_or(&log.tail).base
}

pub(super) fn is_evicted(row: &RemoteSegment, log: &CopyState) -> bool {
    row.base.max(log.log_start) < first_local(log)
}

/// Drops what lies before the log start offset. A segment's pieces stay or go together.
pub(super) fn trimmed(mut manifest: Manifest, log_start: i64) -> Manifest {
    manifest.log_start = manifest.log_start.max(log_start);
    manifest.segments.retain(|segment| segment.end > log_start);
    if manifest.tail.last().is_some_and(|last| last.end <= log_start) {
        manifest.tail.clear();
    }
    manifest
}

/// Returns `None` while the log is still flushing or sealing what the manifest has. Fails if the
/// log has lost records, whose only copy the bucket then holds. `stale` has the base offsets of
/// the segments that have changed although their offsets and sizes have not.
pub(super) fn plan<'a>(
    id: &Identity,
    committed: &Manifest,
    view: &'a LogView,
    stale: &[i64],
) -> Result<Option<UploadPlan<'a>>, String> {
    let log = &view.state;
    let mut kept = trimmed(committed.clone(), log.log_start);
    // Recovery begins a new leader epoch where it cuts a log, and the offsets are used again.
    let last_epoch = committed.epochs.last().map_or(-1, |last| last.epoch);
    let new_epoch = log.epochs.iter().find(|one| one.epoch > last_epoch);
    let (valid_end, end) = (new_epoch.map_or(log.staged_end, |one| one.start_offset), kept.end());
    if valid_end < end && end > log.log_start {
        let lost = format!("the log was cut at offset {valid_end}, but its copy ends at {end}");
        return Err(explain(lost));
    }
    let copied_end = kept.tail.last().map(|piece| piece.end).or(kept.segments_end()).unwrap_or(0);
    if log.tail.end < copied_end || kept.segments_end().is_some_and(|end| end > log.tail.base) {
        return Ok(None);
    }
    let stays = |row: &RemoteSegment| {
        let is_copy = sealed_at(log, row.base).is_some_and(|local| is_copy_of(row, local));
        is_evicted(row, log) || (is_copy && !stale.contains(&row.base))
    };
    // Only the cleaner may change an intact segment, and it leaves a damaged log alone.
    let is_repaired = |row: &RemoteSegment| row.is_damaged && stale.contains(&row.base);
    let changed = kept.segments.iter().filter(|row| !stays(row) && !is_repaired(row));
    let mut changed = changed.map(|row| row.base);
    if let Some(base) = changed.find(|base| log.has_damage || !id.may_be_compacted(view, *base)) {
        return Err(explain(format!("the local segment {base} or the next has lost records")));
    }
    // A rebuilt `.txnindex` lacks the transactions whose records are gone. Readers of an evicted
    // segment take the number of entries and their checksum from its row, so it is uploaded again.
    let is_reindexed = |row: &RemoteSegment| {
        sealed_at(log, row.base).is_some_and(|local| {
            let has_other_crc = row.aborted_crc != 0
                && local.aborted_crc != 0
                && local.aborted_crc != row.aborted_crc;
            local.aborted != u64::from(row.aborted) || has_other_crc
        })
    };
    let is_missing = |row: &RemoteSegment| {
        id.missing.borrow().contains(&row.upload) && sealed_at(log, row.base).is_some()
    };
    let rows_before = kept.segments.len();
    kept.segments.retain(|row| stays(row) && !is_reindexed(row) && !is_missing(row));
    let is_rewrite = kept.segments.len() < rows_before;
    let fits = |last: &TailPiece| {
        last.segment_base == log.tail.base && last.position + last.bytes <= log.tail.bytes
    };
    if !kept.tail.last().is_some_and(fits) {
        kept.tail.clear();
    }
    let is_kept = |base| kept.segments.binary_search_by_key(&base, |row| row.base).is_ok();
    let mut segments: Vec<_> = log.sealed.iter().filter(|one| !is_kept(one.base)).collect();
    // A compacted segment may end inside one that the journal has.
    let is_whole =
        is_rewrite || segments.first().is_some_and(|it| id.may_be_compacted(view, it.base));
    let count = if is_whole { segments.len() } else { fitting_one_job(&segments) };
    segments.truncate(count);
    Ok(Some(UploadPlan { kept, segments, is_rewrite }))
}

pub(super) fn sealed_at(log: &CopyState, base: i64) -> Option<&LocalSegment> {
    log.sealed.get(log.sealed.binary_search_by_key(&base, |segment| segment.base).ok()?)
}

pub(super) fn is_copy_of(row: &RemoteSegment, segment: &LocalSegment) -> bool {
    (row.base, row.end, row.bytes) == (segment.base, segment.end, segment.bytes)
}

fn fitting_one_job(segments: &[&LocalSegment]) -> usize {
    let mut bytes = 0;
    let fits = |segment: &&&LocalSegment| {
        bytes += segment.bytes;
        bytes - segment.bytes < JOB_BYTES_MAX
    };
    segments.iter().take(JOB_SEGMENTS_MAX).take_while(fits).count()
}
