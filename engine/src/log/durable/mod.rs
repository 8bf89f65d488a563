//! Makes appends durable, and tracks the durable offset and the high watermark.
//!
//! An append is durable when three things hold: an `fdatasync` submitted after its write, an
//! `RWF_DSYNC` write or a journal commit covers it; its segment's directory entry is synced; and
//! all older segments are complete. `policy::flush` decides when to flush, and `flush.rs` submits.

mod flush;
pub(super) mod marks;
pub(super) mod progress;

use super::acks::LogPoint;
use super::segments::Segments;
use super::write::{StagedAppend, WrittenAppends};
use crate::policy::FlushPolicy;
use crate::policy::group_commit::GroupCommitDelay;
use crate::types::{Micros, Offset};
use marks::{Mark, Watermarks};

/// A flush policy that is being replaced. The stricter of the two applies until everything staged
/// under the old one is durable.
#[derive(Copy, Clone, Debug)]
struct OldPolicy {
    policy: FlushPolicy,
    until: Offset,
}

/// The gathered bytes whose write-back starts once they are written.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum WriteBack {
    None,
    /// More appends may follow before the flush, which would write the last page again.
    WholePages,
    All,
}

#[derive(Debug)]
pub(super) struct Durable {
    marks: Watermarks,
    /// The durable offset, with its byte position.
    durable_point: LogPoint,
    /// Records before this offset are flushed in their segments.
    flushed: Offset,
    /// Records before this offset were handed to the journal, or flushed before any were.
    journaled: Offset,
    /// Records before this offset do not wait for the journal: the flush policy applies to them.
    in_place_until: Offset,
    /// The shard has chosen the moment to flush the records before this offset.
    gathered_until: Offset,
    gathered_write_back: WriteBack,
    /// The journal waits until the records before this offset are flushed.
    checkpoint_until: Offset,
    /// The records before this offset are flushed once they are written, although no ack waits.
    write_back_until: Offset,
    old_policy: Option<OldPolicy>,
    /// Only [`Durable::reveal`] advances the high watermark.
    is_high_held: bool,
    /// The number of flushes submitted since the log was opened.
    flushes: u64,
    /// Delays a group commit for the producers that the previous one has acked.
    commit_delay: GroupCommitDelay,
}

impl Durable {
    /// Creates the state of a log that is durable up to `end`.
    pub fn new(end: LogPoint) -> Durable {
        Durable {
            marks: Watermarks::all_at(end.end),
            durable_point: end,
            flushed: end.end,
            journaled: end.end,
            in_place_until: end.end,
            gathered_until: end.end,
            gathered_write_back: WriteBack::None,
            checkpoint_until: end.end,
            write_back_until: end.end,
            old_policy: None,
            is_high_held: false,
            flushes: 0,
            commit_delay: GroupCommitDelay::default(),
        }
    }

    #[inline]
    pub fn staged(&self) -> Offset {
        self.marks.staged()
    }

    #[inline]
    pub fn written(&self) -> Offset {
        self.marks.written()
    }

    #[inline]
    pub fn durable(&self) -> Offset {
        self.marks.durable()
    }

    #[inline]
    pub fn high(&self) -> Offset {
        self.marks.high()
    }

    #[inline]
    pub fn durable_point(&self) -> LogPoint {
        self.durable_point
    }

    #[inline]
    pub fn flushed(&self) -> Offset {
        self.flushed
    }

    pub fn flush_in_place(&mut self) {
        (self.in_place_until, self.gathered_write_back) = (self.marks.staged(), WriteBack::None);
    }

    /// Like [`Durable::flush_in_place`], for the records before `end` and without a delay.
    pub fn flush_gathered(&mut self, end: Offset) {
        (self.in_place_until, self.gathered_until) = (self.in_place_until.max(end), end);
        self.gathered_write_back = WriteBack::None;
    }

    pub fn write_back_gathered(&mut self, write_back: WriteBack) {
        self.gathered_write_back = write_back;
    }

    /// Returns true if a commit in place is to come, which will write the last page.
    pub fn spares_last_page(&self) -> bool {
        self.gathered_write_back == WriteBack::WholePages && !self.awaits_flush_in_place()
    }

    pub fn is_flushing_gathered(&self) -> bool {
        self.flushed < self.gathered_until
    }

    #[inline]
    pub fn awaits_flush_in_place(&self) -> bool {
        self.flushed < self.in_place_until
    }

    pub fn write_back(&mut self) {
        self.write_back_until = self.marks.staged();
    }

    pub fn awaits_write_back(&self) -> bool {
        self.marks.durable() < self.write_back_until
    }

    pub fn checkpoint(&mut self) {
        self.checkpoint_until = self.journaled;
    }

    pub fn is_checkpointing(&self) -> bool {
        self.flushed < self.checkpoint_until
    }

    #[inline]
    pub fn is_changing_policy(&self) -> bool {
        self.old_policy.is_some()
    }

    /// Notes that the journal has taken the active segment's appends up to `last`.
    pub fn begin_commit(&mut self, segments: &mut Segments, last: &StagedAppend) {
        let segment = segments.active_mut();
        if last.end > segment.progress().kept() {
            segment.index_written(last.index.clone());
        }
        segment.progress_mut().begin_commit(last.end);
        self.journaled = last.end.end;
    }

    /// Notes that the journal entry up to `end` is durable. A flush may have overtaken it, and
    /// retention may then have removed its segment.
    pub fn note_committed(&mut self, segments: &mut Segments, number: u32, end: Mark) {
        if let Some(segment) = segments.get_mut(number) {
            segment.progress_mut().end_commit(end);
        }
    }

    pub fn has_unflushed(&self) -> bool {
        self.marks.durable() < self.marks.written()
    }

    pub fn flushes(&self) -> u64 {
        self.flushes
    }

    /// The policy in force: `configured`, unless it is replacing one that promises durability.
    pub fn policy(&self, configured: FlushPolicy) -> FlushPolicy {
        match self.old_policy {
            Some(old) if old.policy.promises_durable() => old.policy,
            _ => configured,
        }
    }

    /// Starts a change of policy. The promise of `old` holds for everything staged so far.
    pub fn replace_policy(&mut self, old: FlushPolicy) {
        self.old_policy = Some(OldPolicy { policy: old, until: self.marks.staged() });
    }

    /// Notes that the active segment is staged up to `end`.
    #[inline]
    pub fn note_staged(&mut self, segments: &mut Segments, end: Mark) {
        segments.active_mut().progress_mut().stage(end);
        self.marks.stage(end.end);
        self.commit_delay.appended();
    }

    /// Notes that a flush has released this many acks.
    pub fn note_acked(&mut self, acks: u64, now: Micros) {
        self.commit_delay.answered(acks, now);
    }

    pub fn note_written(&mut self, segments: &mut Segments, finished: WrittenAppends, now: Micros) {
        let WrittenAppends { segment, end, index, durable } = finished;
        let segment = segments.get_mut(segment).expect("in flight, so live");
        if end > segment.progress().kept() {
            segment.index_written(index);
        }
        segment.progress_mut().write(end, durable, now);
        self.marks.advance_written(end.end);
    }

    /// Advances the durable offset over the segments, in order, and then the high watermark as far
    /// as the policies allow. Returns the durable point.
    pub fn advance(&mut self, segments: &mut Segments, configured: FlushPolicy) -> LogPoint {
        for segment in segments.live().take_while(|segment| segment.file().is_name_durable()) {
            let progress = segment.progress();
            self.flushed = self.flushed.max(progress.flushed().end);
            if progress.durable().end >= self.durable_point.end {
                self.durable_point = segment.point(progress.durable());
            }
            if !segment.is_complete() {
                break;
            }
        }
        self.marks.advance_written(self.durable_point.end);
        self.marks.advance_durable(self.durable_point.end);
        // End the old policy first, or readers of an idle log would wait for the next append.
        if self.old_policy.is_some_and(|old| self.marks.durable() >= old.until) {
            self.old_policy = None;
        }
        // If a policy promises durability, readers must not see records that a crash could lose.
        let durable_only =
            configured.promises_durable() || self.policy(configured).promises_durable();
        if !self.is_high_held {
            advance_visible(segments, durable_only);
            self.marks.advance_high(durable_only);
        }
        self.durable_point
    }

    pub fn hold_high(&mut self, is_held: bool) {
        self.is_high_held = is_held;
    }

    /// Lets readers see the durable records before `until`, whose segments may be sealed by now.
    pub fn reveal(&mut self, segments: &mut Segments, until: Mark) {
        for number in segments.floor(self.marks.high())..=segments.floor(until.end) {
            let segment = segments.get_mut(number).expect("it lies between two segments");
            if segment.base() < until.end {
                let durable = segment.progress().durable();
                segment.progress_mut().advance_visible(if durable.end <= until.end {
                    durable
                } else {
                    until
                });
            }
        }
        self.marks.raise_high(until.end);
    }

    /// Rolls back the offsets that are neither written nor journaled. Returns the new end offset.
    pub fn roll_back(&mut self) -> Offset {
        self.marks.roll_back(self.journaled);
        self.write_back_until = self.write_back_until.min(self.marks.staged());
        self.gathered_until = self.gathered_until.min(self.marks.staged());
        self.flush_in_place();
        self.marks.staged()
    }

    /// Like [`Durable::roll_back`], for the segment that is active again.
    pub fn roll_back_active(&mut self, segments: &mut Segments) {
        segments.active_mut().progress_mut().roll_back();
    }

    /// Notes that a rollback has truncated and synced the active segment's file.
    pub fn rolled_back(&mut self, segments: &mut Segments) {
        segments.active_mut().progress_mut().rolled_back();
    }
}

/// Advances each segment's visible position to its durable or its written end.
fn advance_visible(segments: &mut Segments, durable_only: bool) {
    let mut is_reachable = true;
    for (_, segment) in segments.live_mut() {
        is_reachable &= segment.file().is_name_durable();
        if durable_only && !is_reachable {
            break;
        }
        let (written, durable) = (segment.progress().written(), segment.progress().durable());
        let to = if durable_only { durable } else { written.max(durable) };
        segment.progress_mut().advance_visible(to);
        is_reachable &= segment.is_complete();
    }
}
