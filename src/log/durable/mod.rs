//! Makes appends durable: this part says when a file is flushed, what a flush settles, and how far
//! readers may see.
//!
//! A new way to decide when to flush goes into `policy::flush`; `flush.rs` here asks it and submits
//! the flush. An append is durable when its segment is flushed beyond it or the journal has
//! committed it, the segment's name is on the disk, and all older segments are complete.

mod flush;
pub(super) mod marks;
pub(super) mod progress;

use super::acks::LogPoint;
use super::segments::Segments;
use super::write::{Finished, StagedAppend};
use crate::policy::FlushPolicy;
use crate::policy::company::Company;
use crate::types::{Micros, Offset};
use marks::{Mark, Marks};

/// A flush policy that is being replaced. The stricter of the two holds until everything staged
/// under the old one is on the disk.
#[derive(Copy, Clone, Debug)]
struct OldPolicy {
    policy: FlushPolicy,
    until: Offset,
}

#[derive(Debug)]
pub(super) struct Durable {
    marks: Marks,
    /// Everything before it is on the disk.
    settled: LogPoint,
    /// Records before this offset are flushed in their segments.
    flushed: Offset,
    /// Records before this offset were given to the journal, or flushed before any were.
    journaled: Offset,
    /// Records before this offset do not wait for the journal: the flush policy applies to them.
    in_place_until: Offset,
    /// The journal waits until the records before this offset are flushed.
    checkpoint_until: Offset,
    old_policy: Option<OldPolicy>,
    /// Flushes submitted since the log was opened.
    flushes: u64,
    /// Says whether a shared flush waits for producers that were just answered.
    company: Company,
}

impl Durable {
    /// For a log whose records before `end` are all on the disk.
    pub fn new(end: LogPoint) -> Durable {
        Durable {
            marks: Marks::all_at(end.end),
            settled: end,
            flushed: end.end,
            journaled: end.end,
            in_place_until: end.end,
            checkpoint_until: end.end,
            old_policy: None,
            flushes: 0,
            company: Company::default(),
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

    /// Readers see everything before it.
    #[inline]
    pub fn high(&self) -> Offset {
        self.marks.high()
    }

    /// Everything before this point is on the disk.
    #[inline]
    pub fn settled(&self) -> LogPoint {
        self.settled
    }

    #[inline]
    pub fn flushed(&self) -> Offset {
        self.flushed
    }

    pub fn flush_in_place(&mut self) {
        self.in_place_until = self.marks.staged();
    }

    #[inline]
    pub fn awaits_flush_in_place(&self) -> bool {
        self.flushed < self.in_place_until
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

    /// The journal has taken the appends up to `last`, which are in the active segment.
    pub fn begin_commit(&mut self, segments: &mut Segments, last: &StagedAppend) {
        let segment = segments.active_mut();
        if last.end > segment.progress().kept() {
            segment.index_written(last.index.clone());
        }
        segment.progress_mut().begin_commit(last.end);
        self.journaled = last.end.end;
    }

    /// The journal's entry that ends at `end` is durable. A flush may have overtaken it, and
    /// retention may then have removed its segment.
    pub fn committed(&mut self, segments: &mut Segments, number: u32, end: Mark) {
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

    /// The policy in force, where `configured` is the one that was set last: while an older one is
    /// being replaced, the one that promises more.
    pub fn policy(&self, configured: FlushPolicy) -> FlushPolicy {
        match self.old_policy {
            Some(old) if old.policy.promises_durable() => old.policy,
            _ => configured,
        }
    }

    /// Another policy was set in place of `old`, whose promise holds for all that is staged now.
    pub fn replace_policy(&mut self, old: FlushPolicy) {
        self.old_policy = Some(OldPolicy { policy: old, until: self.marks.staged() });
    }

    /// An append was staged in the active segment, up to `end`.
    #[inline]
    pub fn stage(&mut self, segments: &mut Segments, end: Mark) {
        segments.active_mut().progress_mut().stage(end);
        self.marks.stage(end.end);
        self.company.appended();
    }

    /// A flush has ended, and this many producers get their acks now.
    pub fn answered(&mut self, acks: u64, now: Micros) {
        self.company.answered(acks, now);
    }

    /// Appends are written.
    pub fn write(&mut self, segments: &mut Segments, finished: Finished, now: Micros) {
        let Finished { segment, end, index, durable } = finished;
        let segment = segments.get_mut(segment).expect("in flight, so live");
        if end > segment.progress().kept() {
            segment.index_written(index);
        }
        segment.progress_mut().write(end, durable, now);
        self.marks.advance_written(end.end);
    }

    /// Moves the log's end on the disk to what writes and flushes have settled, and lets readers
    /// see what the policies allow. Gives the point before which all is on the disk.
    pub fn settle(&mut self, segments: &mut Segments, configured: FlushPolicy) -> LogPoint {
        for segment in segments.live().take_while(|segment| segment.file().is_named()) {
            let progress = segment.progress();
            self.flushed = self.flushed.max(progress.flushed().end);
            if progress.durable().end >= self.settled.end {
                self.settled = segment.point(progress.durable());
            }
            if !segment.is_complete() {
                break;
            }
        }
        self.marks.advance_written(self.settled.end);
        self.marks.advance_durable(self.settled.end);
        // The old policy goes first. Else readers of an idle log would wait for the next append.
        if self.old_policy.is_some_and(|old| self.marks.durable() >= old.until) {
            self.old_policy = None;
        }
        // Nothing readable may vanish under the policy's own promise.
        let durable_only =
            configured.promises_durable() || self.policy(configured).promises_durable();
        show(segments, durable_only);
        self.marks.show(durable_only);
        self.settled
    }

    /// Forgets what is neither written nor in the journal. Returns the log's new end.
    pub fn take_back(&mut self) -> Offset {
        self.marks.take_back(self.journaled);
        self.flush_in_place();
        self.marks.staged()
    }

    /// As [`Durable::take_back`], for the segment that is active again.
    pub fn take_back_active(&mut self, segments: &mut Segments) {
        segments.active_mut().progress_mut().take_back();
    }

    /// After everything was taken back, the active segment's file was cut and flushed.
    pub fn taken_back(&mut self, segments: &mut Segments) {
        segments.active_mut().progress_mut().taken_back();
    }
}

/// Lets readers see what is on the disk, in order, or what is written; never less than before.
fn show(segments: &mut Segments, durable_only: bool) {
    let mut is_settled = true;
    for (_, segment) in segments.live_mut() {
        is_settled &= segment.file().is_named();
        let to = match durable_only {
            true if !is_settled => break,
            true => segment.progress().durable(),
            false => segment.progress().written().max(segment.progress().durable()),
        };
        segment.progress_mut().show(to);
        is_settled &= segment.is_complete();
    }
}
