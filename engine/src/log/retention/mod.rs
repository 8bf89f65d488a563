//! Owns the log start offset, and deletes segments by age and size.
//!
//! `policy::retention` chooses the segments. A retention pass advances the log start offset and
//! deletes the sealed segments before it. DeleteRecords only advances the offset, and leaves the
//! segments to the next pass or the next recovery.
//!
//! Evicted and local segments are judged as one list, without the object store. The same pass then
//! judges the local segments by the local retention, and evicts those that have a copy.

pub(super) mod age;
mod delete_records;
pub(super) mod epochs;
mod evict;

pub use delete_records::DeleteRecordsError;

use std::path::Path;

use super::context::Context;
use super::files::Files;
use super::op_sink::Task;
use super::remote::{RemoteTier, offset};
use super::segments::Segments;
use super::segments::segment::{Phase, Segment};
use crate::format::checkpoint::EpochCache;
use crate::format::name::{FileKind, file_name};
use crate::format::remote::RemoteSegment;
use crate::io::{Errno, Op, Outcome};
use crate::policy::retention::{
    ExpiredSegments as SegmentsToDelete, LogState, RetentionCandidate, RetentionDecision,
    RetentionLimits, is_future, judge as segments_to_delete,
};
use crate::throttle::log_seldom;
use crate::types::{Offset, WallMs};
use delete_records::PendingDeletes;
use epochs::EpochsFile;

/// The counters of deletions since the log was opened.
#[derive(Copy, Clone, Debug, Default)]
pub(super) struct Deleted {
    pub segments: u64,
    pub bytes: u64,
    /// Segments whose maximum timestamp was in the future when their age was checked.
    pub from_the_future: u64,
}

#[derive(Copy, Clone, Debug)]
pub(super) struct Decision {
    delete: SegmentsToDelete,
    /// The number of evicted segments, with which the judged list begins.
    evicted: usize,
    /// The number of local segments that are beyond the local retention.
    evict: usize,
    wall: WallMs,
}

impl Decision {
    /// Keeps all local segments that are only due for eviction, because one may be corrupt.
    pub fn evict_nothing(&mut self) {
        self.evict = 0;
    }

    /// Returns the wall-clock time for a roll, which is needed if all segments are to be deleted.
    pub fn roll_time(self, segments: &Segments) -> Option<WallMs> {
        (self.delete.count() == self.evicted + segments.len()).then_some(self.wall)
    }
}

#[derive(Debug)]
pub(super) struct Retention {
    /// The log start offset.
    start: Offset,
    epochs: EpochCache,
    epochs_file: EpochsFile,
    saving: PendingDeletes,
    /// The wall-clock time of the pending retention pass.
    pass: Option<WallMs>,
    /// The segment whose `stat` is in flight, and its size at the submission.
    asked: Option<(u32, u64)>,
    /// Segments that end at or before this offset are deleted once they are sealed.
    delete_until: Offset,
    deleted: Deleted,
    is_read_only: bool,
}

impl Retention {
    pub fn new(start: Offset, epochs: EpochCache, is_read_only: bool) -> Retention {
        Retention {
            start,
            epochs,
            epochs_file: EpochsFile::new(is_read_only),
            saving: PendingDeletes::new(start),
            pass: None,
            asked: None,
            delete_until: Offset::ZERO,
            deleted: Deleted::default(),
            is_read_only,
        }
    }

    #[inline]
    pub fn start(&self) -> Offset {
        self.start
    }

    pub fn deleted(&self) -> Deleted {
        self.deleted
    }

    /// Requests a retention pass, unless one is pending.
    pub fn begin(&mut self, segments: &mut Segments, wall: WallMs) {
        if self.pass.is_some() {
            return;
        }
        self.pass = Some(wall);
        for segment in segments.iter_mut() {
            let size = segment.progress().staged().pos;
            segment.age_mut().invalidate(size);
        }
    }

    /// Decides what the pending pass deletes and evicts. [`Retention::plan`] applies the decision.
    pub fn decide(
        &mut self,
        segments: &Segments,
        remote: &RemoteTier,
        high: Offset,
        cx: &mut Context<'_>,
    ) -> Option<Decision> {
        let wall = self.pass.filter(|_| self.asked.is_none() && !cx.is_closing())?;
        let limits = RetentionLimits {
            deletes: cx.config.deletes,
            retention_ms: cx.config.retention_ms,
            counts_from_arrival: cx.config.is_retention_built_in,
            retention_bytes: cx.config.retention_bytes,
        };
        let (clock, start) = (&cx.config.clock, self.start.get());
        let state = |limits: &RetentionLimits| LogState {
            start,
            high_watermark: high.get(),
            now: wall,
            trusted: clock.trusted(cx.now, wall),
            trusted_since_arrival: clock.trusted_for(limits.retention_ms, cx.now, wall),
        };
        let local_limits = cx.config.tiering.local_limits();
        let (log, local_log) = (state(&limits), state(&local_limits));
        let evicted = remote.evicted(self.start, segments.first_base());
        let delete = self.judge(evicted, segments, &limits, &log, cx)?;
        let mut evict = 0;
        if remote.may_evict(cx.config) {
            evict = self.judge(&[], segments, &local_limits, &local_log, cx)?.count();
            // The copy may have the same damage, and only a local segment is listed and repaired.
            let is_corrupt =
                |one: &Segment| one.damage().ranges().iter().any(|it| !it.is_unreadable());
            evict = segments.iter().take(evict).position(is_corrupt).unwrap_or(evict);
        }
        self.pass = None;
        Some(Decision { delete, evicted: evicted.len(), evict, wall })
    }

    /// Applies `limits` to `evicted` and the local segments. Returns `None` if it needs a `stat`.
    fn judge(
        &mut self,
        evicted: &[RemoteSegment],
        segments: &Segments,
        limits: &RetentionLimits,
        log: &LogState,
        cx: &mut Context<'_>,
    ) -> Option<SegmentsToDelete> {
        let candidate = |at: usize| {
            if let Some(row) = evicted.get(at) {
                let (newest, modified) = (row.max_timestamp, Some(row.modified_ms));
                return RetentionCandidate { end: row.end, size: row.bytes, newest, modified };
            }
            let number = segments.first_number() + (at - evicted.len()) as u32;
            let segment = segments.get(number).expect("fewer than there are");
            let staged = segment.progress().staged();
            let end = segments.next_base(number).unwrap_or(staged.end);
            let (newest, modified) = newest_and_modified(segment, log.now);
            RetentionCandidate { end: end.get(), size: staged.pos, newest, modified }
        };
        match segments_to_delete(evicted.len() + segments.len(), candidate, limits, log) {
            RetentionDecision::Doomed(expired) => Some(expired),
            RetentionDecision::AskAge(at) => {
                self.request_stat(segments, at - evicted.len(), log.now, cx);
                None
            }
        }
    }

    fn request_stat(&mut self, segments: &Segments, at: usize, wall: WallMs, cx: &mut Context<'_>) {
        let number = segments.first_number() + at as u32;
        let segment = segments.get(number).expect("a candidate is a segment");
        let (base, newest) = (segment.base(), segment.index().max_timestamp().0);
        let size = segment.progress().staged().pos;
        if is_future(newest, wall) && segment.age().modified(size, wall).is_none() {
            self.deleted.from_the_future += 1;
            tracing::warn!(
                dir = %cx.dir.display(), %base, newest,
                "the segment's maximum timestamp lies in the future: retention uses the file's \
                 modification time"
            );
        }
        self.asked = Some((number, size));
        let path = cx.dir.join(file_name(base.get(), FileKind::Log));
        cx.out.push(Task::Stat, Op::Stat { path });
    }

    /// Handles the completion of a segment's `stat`.
    pub fn on_stat(&mut self, segments: &mut Segments, result: Result<Outcome, Errno>, dir: &Path) {
        let (number, size) = self.asked.take().expect("a completion was asked for");
        match (result, segments.get_mut(number)) {
            (Ok(Outcome::Stat(stat)), Some(segment)) => {
                segment.age_mut().set(stat.modified_ms, size)
            }
            (Ok(_), _) => {}
            (Err(errno), _) => {
                log_seldom!(warn, dir = %dir.display(), %errno, "stat failed: retention skipped");
                self.pass = None;
            }
        }
    }

    /// Advances the log start offset as decided, and deletes the sealed segments before it.
    pub fn plan(
        &mut self,
        segments: &mut Segments,
        files: &mut Files,
        remote: &mut RemoteTier,
        decision: Option<Decision>,
        high: Offset,
        cx: &mut Context<'_>,
    ) {
        if cx.is_closing() {
            return self.epochs_file.finish(cx);
        }
        if let Some(decision) = decision {
            self.move_start_past(decision, segments, remote, high, cx);
        }
        let (first, until) = (segments.first_number(), self.saving.deletable(self.delete_until));
        self.delete_segments(segments, files, until, cx);
        if let Some(decision) = decision {
            evict::evict_before(first + decision.evict as u32, segments, files, remote, cx);
        }
        while let Some(base) = remote.pop_txn_index(self.saving.saved()) {
            files.remove_evicted(base);
        }
        files.plan_removal(cx);
        self.epochs_file.plan(&self.epochs, cx);
    }

    /// Advances the log start offset to the first segment that stays.
    fn move_start_past(
        &mut self,
        decision: Decision,
        segments: &Segments,
        remote: &RemoteTier,
        high: Offset,
        cx: &Context<'_>,
    ) {
        let evicted = remote.evicted(self.start, segments.first_base());
        // A log keeps at least one segment.
        let count = decision.delete.count().min(evicted.len() + segments.len() - 1);
        let is_tiered = remote.may_be_saved(cx.config);
        if count == 0 {
            return;
        }
        let local = || segments.iter().nth(count - evicted.len()).expect("one stays").base();
        self.delete_to(
            evicted.get(count).map_or_else(local, |row| offset(row.base)),
            high,
            is_tiered,
        );
        let SegmentsToDelete { by_start, by_size, by_age } = decision.delete;
        tracing::info!(
            dir = %cx.dir.display(), by_start, by_size, by_age, start = %self.start,
            "deleting segments"
        );
    }

    /// Advances the log start offset, and has the files before it deleted. A tiered log first
    /// checkpoints the offset: after a crash, its saved manifest would otherwise bring older
    /// segments back, with a hole where the deleted ones were.
    pub fn delete_to(&mut self, start: Offset, high: Offset, is_tiered: bool) {
        self.move_start(start, high);
        self.delete_until = self.delete_until.max(start);
        if is_tiered && !self.is_read_only {
            self.saving.want(self.start);
        }
    }

    /// The log start offset never moves back, and never passes the high watermark.
    pub fn move_start(&mut self, to: Offset, high: Offset) {
        self.start = self.start.max(to.min(high));
        let before = self.epochs.entries().first().copied();
        self.epochs.truncate_start(self.start.get());
        if self.epochs.entries().first().copied() != before {
            self.epochs_file.outdated();
        }
    }

    /// Deletes the segments that end at or before `until`, as far as they are sealed.
    fn delete_segments(
        &mut self,
        segments: &mut Segments,
        files: &mut Files,
        until: Offset,
        cx: &mut Context<'_>,
    ) {
        loop {
            let first = segments.first_number();
            let segment = segments.get(first).expect("there is a first one");
            let next = segments.next_base(first);
            let is_over = next.is_some_and(|next| next <= until);
            if segment.phase() != Phase::Sealed || !is_over {
                return;
            }
            let segment = files.remove_first(segments, cx.wake);
            self.deleted.segments += 1;
            self.deleted.bytes += segment.progress().staged().pos;
        }
    }
}

/// The maximum timestamp by which a segment's age is judged, and its file's modification time.
fn newest_and_modified(segment: &Segment, wall: WallMs) -> (WallMs, Option<WallMs>) {
    let size = segment.progress().staged().pos;
    // Records that only the journal has so far have not changed the file's time.
    let is_written = segment.progress().written().pos == size;
    let modified = if is_written { segment.age().modified(size, wall) } else { Some(wall) };
    let newest = segment.index().max_timestamp().0;
    if segment.is_max_timestamp_verified() {
        return (newest, modified);
    }
    // An unverified time index alone never deletes a segment: the file must be old, too. The value
    // -1 makes the policy request the modification time.
    (modified.map_or(-1, |modified| modified.max(newest)), modified)
}
