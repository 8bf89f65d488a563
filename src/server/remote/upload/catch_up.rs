//! Decides when a log joins the remote journal, and when its segment must leave it.
//!
//! A tick has all that its logs have gained. So a log with a backlog first catches up by sealed
//! segments, which delay no other log, and joins at a segment's start.

use std::time::Duration;

use super::progress::{CatchUpGoal, Membership};
use super::shared::UploadContext;
use super::tracked::Tracked;
use crate::format::checksum::crc32c;
use crate::format::remote::LogTail;
use crate::messages::upload::{LogOrder, LogView};
use crate::policy::tiering::TieringMode;
use crate::server::remote::host::host;

/// A log joins with a backlog up to this size, or once catching up no longer halves it.
const BACKLOG_BYTES_MAX: u64 = 4 << 20;
/// A segment rolls after one to two times this long in the journal, so that its ticks can be
/// deleted. The time differs between logs, which spreads their uploads.
const TAIL_AGE: Duration = Duration::from_secs(3600);

pub(super) fn step(cx: &UploadContext, partition: &Tracked, view: &LogView) {
    if partition.id.mode(view.state.mode) != TieringMode::Copy || partition.is_halted() {
        partition.progress.borrow_mut().set_goal(None);
        return;
    }
    let head = cx.head.borrow();
    let tail = head.journal.tails.get(&partition.id.prefix);
    let roll_before = match partition.membership() {
        Membership::Inside => tail.and_then(|tail| aged_end(partition, tail)),
        Membership::Outside => approach(cx, partition, view, tail),
        _ => None,
    };
    if let Some(end) = roll_before.filter(|end| *end > view.state.tail.base) {
        cx.link.order(&partition.id.entry, LogOrder::RollBefore(end));
    }
}

/// The end of the tail's last segment, if that has been in the journal for too long.
fn aged_end(partition: &Tracked, tail: &LogTail) -> Option<i64> {
    let (last, least_ms) = (tail.segments.last()?, TAIL_AGE.as_millis() as i64);
    let over_ms = host().wall_ms().saturating_sub(last.since_ms).saturating_sub(least_ms);
    let jitter_ms = || i64::from(crc32c(partition.id.prefix.to_string().as_bytes())) % least_ms;
    (over_ms >= 0 && over_ms >= jitter_ms()).then_some(last.end)
}

/// Lets the log join, or returns the offset up to which sealed segments must come first.
fn approach(
    cx: &UploadContext,
    partition: &Tracked,
    view: &LogView,
    tail: Option<&LogTail>,
) -> Option<i64> {
    let (log, progress) = (&view.state, &mut *partition.progress.borrow_mut());
    if !progress.may_join() || log.is_swapping {
        return None;
    }
    let (committed, last_goal) = (progress.committed(), progress.goal());
    let copied_end = committed.and_then(|it| it.segments_end()).unwrap_or(0).max(log.log_start);
    if let Some(goal) = last_goal.filter(|goal| copied_end < goal.end.min(log.staged_end)) {
        return Some(goal.end);
    }
    let sealed = log.sealed.iter().filter(|segment| segment.end > copied_end);
    let backlog_bytes =
        sealed.clone().map(|segment| segment.bytes).sum::<u64>() + log.unsealed_bytes;
    let is_large = backlog_bytes > BACKLOG_BYTES_MAX
        && last_goal.is_none_or(|goal| backlog_bytes < goal.backlog_bytes / 2);
    let ends_in_segment = committed.is_some_and(|it| !it.tail.is_empty())
        || tail.is_some_and(|it| !it.segments.is_empty() || it.end > log.tail.base);
    // Segments from before the first goal may be compacted or damaged, which their upload handles.
    let has_old_segments = last_goal.is_none() && sealed.count() > 0;
    if !is_large && !ends_in_segment && !has_old_segments {
        progress.join();
        cx.link.signal().request_tick();
        return None;
    }
    // The active segment may commit a transaction whose records have replaced others.
    let rolls = is_large || ends_in_segment || log.is_compacted;
    let end = if rolls { log.staged_end } else { log.tail.base };
    progress.set_goal(Some(CatchUpGoal { end, backlog_bytes }));
    Some(end)
}
