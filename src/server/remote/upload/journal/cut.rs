//! Takes a consistent cut, and compares each log's part of it with its tail in the bucket.

use std::rc::Rc;
use std::time::Instant;

use ringlog_kafka::stored::{TRANSACTIONS_TOPIC, is_internal_topic};

use super::TickError;
use crate::format::checkpoint::EpochStart;
use crate::format::remote::{CutStatus, LogTail, TailChange, TickExtent};
use crate::messages::upload::{CopiedOffsets, LogCut};
use crate::policy::tiering::TieringMode;
use crate::server::remote::store::{StoreError, StoreErrorKind};
use crate::server::remote::upload::exclusion::{blocks_ticks, may_stall};
use crate::server::remote::upload::progress::Membership;
use crate::server::remote::upload::shared::UploadContext;
use crate::server::remote::upload::tracked::{Tracked, conflict, explain};

/// A log's change, whose extents have no place in an object and no checksum yet.
pub(super) struct Draft {
    pub partition: Rc<Tracked>,
    pub change: TailChange,
    pub has_unwritten: bool,
    pub is_direct: bool,
    /// The end of the copy and the log's leader epochs, which the new batches must agree with.
    pub copied_end: i64,
    pub epochs: Vec<EpochStart>,
}

/// A log that the tick may change.
struct Candidate {
    partition: Rc<Tracked>,
    membership: Membership,
    copied: CopiedOffsets,
    /// The last tick has the log in its cut, and this one need not drop it.
    is_in_cut: bool,
}

impl Candidate {
    fn topic(&self) -> &str {
        &self.partition.id.topic.name
    }

    /// Returns true if the log may have durable records that this tick cannot get.
    fn is_stuck(&self, cx: &UploadContext, cut: Option<&LogCut>, now: Instant) -> bool {
        let (log, gauges) = (&self.partition, &self.partition.id.entry.gauges);
        let is_complete =
            self.membership == Membership::Inside && gauges.now().durable <= self.copied.end;
        match cut {
            _ if log.is_halted() || self.membership == Membership::Unchecked => true,
            None => gauges.if_open().is_none() && !is_complete,
            Some(cut) => {
                log.read_failure.borrow().as_ref().is_some_and(|failure| !failure.is_retry_due(now))
                    || cut.has_unwritten && cut.last.end > self.copied.end && cx.link.is_closed()
            }
        }
    }

    /// Returns true if the bucket would learn of a step of a transaction from this log.
    fn advances_transactions(&self, cut: Option<&LogCut>) -> bool {
        // A log that joins brings the segments with which it has caught up.
        let known_end = if self.is_in_cut { self.copied.end } else { 0 };
        self.membership == Membership::Inside
            && cut.is_some_and(|cut| {
                self.topic() == TRANSACTIONS_TOPIC || cut.transactional_end > known_end
            })
    }
}

#[derive(Copy, Clone)]
pub(super) enum CutPart {
    All,
    /// Only the log start offsets advance, and no record is added.
    Expiries,
}

pub(super) struct Cut {
    /// The logs that have changed.
    pub drafts: Vec<Draft>,
    /// False while a coordinator's log stalls. No transaction then advances in any log.
    pub has_transactions: bool,
}

pub(super) async fn take(
    cx: &UploadContext,
    part: CutPart,
    now: Instant,
) -> Result<Cut, TickError> {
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
    let logs = Vec::from_iter(candidates.into_iter().zip(cuts));
    let stalls = |log: &Candidate, cut: &Option<LogCut>| {
        log.is_in_cut && log.is_stuck(cx, cut.as_ref(), now) && may_stall(cx, &log.partition.id)
    };
    let has_transactions =
        !logs.iter().any(|(log, cut)| is_internal_topic(log.topic()) && stalls(log, cut));
    let mut drafts = Vec::new();
    for (log, cut) in logs {
        let is_held = !has_transactions && log.advances_transactions(cut.as_ref());
        let keeps_end = matches!(part, CutPart::Expiries)
            || stalls(&log, &cut)
            || is_held && log.is_in_cut && may_stall(cx, &log.partition.id);
        drafts.extend(match keeps_end {
            true => cut.and_then(|cut| expiry(cx, log, cut)),
            false => draft(cx, log, cut, is_held)?,
        });
    }
    Ok(Cut { drafts, has_transactions })
}

fn candidate(cx: &UploadContext, partition: Rc<Tracked>) -> Result<Option<Candidate>, TickError> {
    cx.include_if_new(&partition);
    if blocks_ticks(cx, &partition) {
        return Err(TickError::Outdated);
    }
    let (head, mut progress) = (cx.head.borrow(), partition.progress.borrow_mut());
    let tail = head.journal.tails.get(&partition.id.prefix);
    let is_in_cut =
        tail.is_some_and(|it| it.is_in_cut) && progress.membership() != Membership::Dropping;
    match (progress.membership(), tail) {
        (Membership::Unchecked, _) if !is_in_cut => return Ok(None),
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
    Ok(is_wanted.then_some(Candidate { partition, membership, copied, is_in_cut }))
}

/// A log that `is_held` leaves the cut.
fn draft(
    cx: &UploadContext,
    candidate: Candidate,
    cut: Option<LogCut>,
    is_held: bool,
) -> Result<Option<Draft>, TickError> {
    let Candidate { partition, membership, copied: CopiedOffsets { end: copied_end, .. }, .. } =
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
                    return Err(TickError::Outdated);
                }
                TieringMode::Copy if is_inside && !is_held => {
                    extend(&mut change, tail, copied_end, cut)
                }
                _ => {}
            }
        }
        _ => {}
    }
    if is_inside && change.status != CutStatus::Included {
        partition.progress.borrow_mut().leave_cut();
    }
    let (has_unwritten, is_direct, epochs) =
        cut.map(|cut| (cut.has_unwritten, cut.is_direct, cut.epochs)).unwrap_or_default();
    // No shard is left to supply those bytes, so another attempt would fail too.
    if has_unwritten && !change.extents.is_empty() && cx.link.is_closed() {
        let why = format!(
            "{} has records that are only in the local journal until the next start, so the bucket \
             stays at its last consistent cut",
            id.dir.display()
        );
        return Err(StoreError::new(StoreErrorKind::Local, why).into());
    }
    let draft = Draft { partition, change, has_unwritten, is_direct, copied_end, epochs };
    Ok((!tail.includes(&draft.change)).then_some(draft))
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
        copied_end: tail.end,
        epochs: Vec::new(),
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
