//! Decides how far a log is known to be flushed.
//!
//! Recovery takes an index or a producer snapshot as proof that all earlier segments were flushed,
//! and then keeps an offset gap instead of ending the log there. A tool must not forge that proof.

use std::io;

use super::partition::{CheckpointedState, Checkpoints, Listing, SegmentFiles};
use super::source;
use super::walk::{Item, Walk};
use crate::format::name::FileKind;

/// Returns the greatest offset after which a new index or snapshot may be named; -1 allows none.
pub(super) fn derived_offset_max(listing: &Listing) -> io::Result<i64> {
    let state = CheckpointedState::read(&listing.dir, &mut Checkpoints::default());
    let is_indexed = |files: &&SegmentFiles| {
        let has = |kind| files.others.contains_key(&kind);
        files.log_bytes.is_some() && (has(FileKind::OffsetIndex) || has(FileKind::TimeIndex))
    };
    let indexed = listing.segments.values().rfind(is_indexed).map(|files| files.base_offset);
    let sealed_to = indexed.max(listing.snapshots.keys().next_back().copied());
    let proven = sealed_to.max(state.recovery_point).unwrap_or(-1);
    let is_complete = match (state.clean, state.recovery_point) {
        (Some(true), Some(_)) => true,
        (Some(false), _) => false,
        // No data directory knows this partition, so only its batches can tell of a crash.
        _ => !has_lost_tail(listing, proven, sealed_to.is_none())?,
    };
    Ok(match sealed_to {
        _ if is_complete => i64::MAX,
        // With its first index, a log would no longer be searched for traces of compaction.
        None if listing.last_base() > Some(proven) => -1,
        _ => proven,
    })
}

/// Returns true if recovery would end the log at a gap behind `proven`. A log that `is_bare` of
/// indexes and snapshots keeps its gaps if compaction has removed offsets inside a segment.
fn has_lost_tail(listing: &Listing, proven: i64, is_bare: bool) -> io::Result<bool> {
    let (bases, mut has_gap) = (listing.log_bases(), false);
    for (at, &base) in bases.iter().enumerate() {
        let unproven_next = bases.get(at + 1).copied().filter(|next| *next > proven);
        if unproven_next.is_none() && !is_bare {
            continue;
        }
        let mut walk = Walk::new(source::open(listing.path(base, FileKind::Log))?)?;
        let (mut end, mut is_intact) = (base, true);
        while let Some(item) = walk.next_item()? {
            let header = match item {
                Item::Batch(batch) if batch.fault.is_none() => batch.header,
                _ => {
                    is_intact = false;
                    continue;
                }
            };
            let is_thinned =
                header.base_offset > end || header.records_count <= header.last_offset_delta;
            if is_bare && is_intact && is_thinned && !header.is_legacy() {
                return Ok(false);
            }
            end = header.next_offset();
        }
        has_gap |= unproven_next.is_some_and(|next| end < next);
    }
    Ok(has_gap)
}
