//! Takes a consistent cut, and compares each log's part of it with its tail in the bucket.

use std::rc::Rc;

use super::TickError;
use crate::format::remote::{CutStatus, LogTail, TailChange, TickExtent};
use crate::messages::upload::{CopiedOffsets, LogCut};
use crate::policy::tiering::TieringMode;
use crate::server::remote::store::{StoreError, StoreErrorKind};
use crate::server::remote::upload::exclusion::{allow_exclusion, unreadable_at_start};
use crate::server::remote::upload::progress::Membership;
use crate::server::remote::upload::shared::UploadContext;
use crate::server::remote::upload::tracked::{Tracked, conflict, explain};

/// A log's change, whose extents have no place in an object and no checksum yet.
pub(super) struct Draft {
    pub partition: Rc<Tracked>,
    pub change: TailChange,
    pub has_unwritten: bool,
    pub is_direct: bool,
}

/// A log that the tick may change.
struct Candidate {
    partition: Rc<Tracked>,
    membership: Membership,
    copied: CopiedOffsets,
}

#[derive(Copy, Clone)]
pub(super) enum CutPart {
    All,
    /// Only the log start offsets advance, and no record is added.
    Expiries,
}

/// Returns the logs that have changed.
pub(super) async fn take(cx: &UploadContext, part: CutPart) -> Result<Vec<Draft>, TickError> {
    let was_closed = cx.link.is_closed();
    cx.partitions().iter().for_each(|partition| partition.progress.borrow_mut().on_cut_begun());
    cx.link.signal().begin_cut();
    // The inventory comes second, so that it has the topics and producer ids of the cut's records.
    if !cx.refresh().await {
        return Err(TickError::Outdated);
    }
    let revision = cx.topics.borrow().revision;
    let mut candidates = Vec::new();
    for partition in cx.partitions() {
        candidates.extend(candidate(cx, partition)?);
    }
    let cuts = cx.link.cuts(candidates.iter().map(|it| (&it.partition.id.entry, it.copied))).await;
    if was_closed != cx.link.is_closed() || revision != cx.topics.borrow().revision {
        return Err(TickError::Outdated);
    }
    let mut drafts = Vec::new();
    for (candidate, cut) in candidates.into_iter().zip(cuts) {
        drafts.extend(match part {
            CutPart::All => draft(cx, candidate, cut)?,
            CutPart::Expiries => cut.and_then(|cut| expiry(cx, candidate, cut)),
        });
    }
    Ok(drafts)
}

fn candidate(cx: &UploadContext, partition: Rc<Tracked>) -> Result<Option<Candidate>, TickError> {
    cx.include_if_new(&partition);
    let (head, mut progress) = (cx.head.borrow(), partition.progress.borrow_mut());
    let tail = head.journal.tails.get(&partition.id.prefix);
    match (progress.membership(), tail) {
        _ if progress.blocks_ticks(tail) => {
            return Err(unreadable_at_start(&progress).map_or(TickError::Outdated, Into::into));
        }
        (Membership::Unchecked, _) => return Ok(None),
        (Membership::Dropping, None) => progress.on_tail_dropped(),
        _ => {}
    }
    let sealed_end = progress.committed().and_then(|manifest| manifest.segments_end());
    let is_inside = progress.membership() == Membership::Inside;
    let copied = CopiedOffsets {
        end: tail.map(|tail| tail.end).max(sealed_end).unwrap_or(0),
        deleted_before: is_inside.then(|| tail.map_or(0, LogTail::deleted_before)),
    };
    let (membership, partition) = (progress.membership(), Rc::clone(&partition));
    let is_wanted = is_inside || tail.is_some();
    Ok(is_wanted.then_some(Candidate { partition, membership, copied }))
}

fn draft(
    cx: &UploadContext,
    candidate: Candidate,
    cut: Option<LogCut>,
) -> Result<Option<Draft>, TickError> {
    let Candidate { partition, membership, copied: CopiedOffsets { end: copied_end, .. } } =
        candidate;
    let (head, none, id) = (cx.head.borrow(), LogTail::default(), &partition.id);
    let tail = head.journal.tails.get(&id.prefix).unwrap_or(&none);
    let mut change = TailChange {
        log: id.prefix.clone(),
        status: CutStatus::Excluded,
        log_start: tail.log_start,
        end: tail.end,
        active: 0,
        epochs: Vec::new(),
        extents: Vec::new(),
        deleted: None,
    };
    let is_inside = membership == Membership::Inside;
    match &cut {
        _ if membership == Membership::Dropping => change.status = CutStatus::Dropped,
        // The log is being deleted or closed.
        None if is_inside && id.entry.gauges.if_open().is_some() => {
            return Err(TickError::Outdated);
        }
        // An offline log that was copied to its end lacks nothing.
        None if is_inside && id.entry.gauges.now().durable <= copied_end => return Ok(None),
        None if tail.is_in_cut && id.entry.gauges.if_open().is_none() => allow_exclusion(cx, id)?,
        Some(cut) if !partition.is_halted() => {
            (change.log_start, change.active) =
                (tail.log_start.max(cut.log_start.min(cut.last.end)), cut.last.base);
            match id.mode(cut.mode) {
                TieringMode::Delete => change.status = CutStatus::Dropped,
                TieringMode::Copy if is_inside && cut.last.end < copied_end => {
                    let lost =
                        format!("the log ends at {}, but its copy at {copied_end}", cut.last.end);
                    cx.halt(&partition);
                    partition.fail(conflict(explain(lost)), cx.poll);
                }
                TieringMode::Copy if is_inside => extend(&mut change, tail, copied_end, cut),
                _ => {}
            }
        }
        _ => {}
    }
    if is_inside && change.status != CutStatus::Included {
        partition.progress.borrow_mut().leave_cut();
    }
    let (has_unwritten, is_direct) =
        cut.map_or((false, false), |cut| (cut.has_unwritten, cut.is_direct));
    // No shard is left to supply those bytes, so another attempt would fail too.
    if has_unwritten && !change.extents.is_empty() && cx.link.is_closed() {
        let why = format!(
            "{} has records that are only in the local journal until the next start, so the bucket \
             stays at its last consistent cut",
            id.dir.display()
        );
        return Err(StoreError::new(StoreErrorKind::Local, why).into());
    }
    Ok((!tail.includes(&change)).then_some(Draft { partition, change, has_unwritten, is_direct }))
}

/// Returns the change by which a tail drops its expired records, and keeps its end.
fn expiry(cx: &UploadContext, candidate: Candidate, cut: LogCut) -> Option<Draft> {
    let (Candidate { partition, membership, .. }, head) = (candidate, cx.head.borrow());
    let tail = head.journal.tails.get(&partition.id.prefix).filter(|tail| tail.is_in_cut)?;
    let log_start = cut.log_start.min(tail.end).max(tail.log_start);
    // A successor must not take a batch for stored that no tick has had.
    let is_ahead =
        cut.deleted.iter().flat_map(|it| &it.batches).any(|it| it.last_offset >= tail.end);
    if membership != Membership::Inside || is_ahead {
        return None;
    }
    let continued = cut.earlier.iter().find(|segment| segment.end > cut.log_start);
    let change = TailChange {
        log: partition.id.prefix.clone(),
        status: CutStatus::Included,
        log_start,
        end: tail.end,
        active: continued.unwrap_or(&cut.last).base,
        epochs: Vec::new(),
        extents: Vec::new(),
        deleted: cut.deleted.filter(|it| it.before > tail.deleted_before()),
    };
    let is_direct = cut.is_direct;
    (!tail.includes(&change)).then_some(Draft {
        partition,
        change,
        has_unwritten: false,
        is_direct,
    })
}

/// Adds the cut's new bytes. If the files do not continue the copy, the log stays excluded, and
/// catches up by its sealed segments.
fn extend(change: &mut TailChange, tail: &LogTail, copied_end: i64, cut: &LogCut) {
    if cut.compacted_to > copied_end.max(change.log_start) {
        return;
    }
    let undeleted = cut.earlier.iter().filter(|segment| segment.end > change.log_start);
    let mut extents = Vec::new();
    for segment in undeleted.chain([&cut.last]).filter(|it| it.end > copied_end && it.bytes > 0) {
        let position = match tail.segments.last().filter(|last| last.base == segment.base) {
            Some(last) if last.bytes < segment.bytes => last.bytes,
            None if segment.base >= copied_end => 0,
            _ => return,
        };
        let (end, bytes) = (segment.end, segment.bytes - position);
        extents.push(TickExtent {
            segment: segment.base,
            end,
            position,
            bytes,
            ..TickExtent::default()
        });
    }
    (change.status, change.end, change.extents) = (CutStatus::Included, cut.last.end, extents);
    change.deleted = cut.deleted.clone().filter(|it| it.before > tail.deleted_before());
    let epochs = cut.epochs.iter().filter(|epoch| epoch.start_offset <= cut.last.end);
    if !epochs.clone().eq(&tail.epochs) {
        change.epochs = epochs.copied().collect();
    }
}
