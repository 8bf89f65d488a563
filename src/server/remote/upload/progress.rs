//! The state machine of one partition's copy. It does no I/O and reads no clock: the upload
//! thread's tasks do the work, and report each event here.
//!
//! ```text
//!           on_settled      begin_job            end_job
//! Unsettled ---------> Idle --------> Uploading --------> Staged        any --halt--> Halted
//!     ^                 ^-- end_job ----'                   |
//!     '---------------------- on_committed -----------------'
//!
//!           on_checked          join          on_cut_begun
//! Unchecked ---------> Outside -----> Joining -----------> Inside
//!     |                 ^  ^----------- leave_cut ---------' ^
//!     '-----------------|------ on_checked ------------------'
//!      on_tail_dropped  '-- Dropping <-- the copy is given up or replaced
//! ```
//!
//! The first line upholds invariant 13: a shard gets a manifest only after its commit, and the
//! uploads of a manifest stay protected until then. The second upholds invariant 15: a log enters
//! the cut only when one begins, and no manifest is committed that lies ahead of the last cut.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::format::remote::{LogTail, Manifest, UploadId};
use crate::server::remote::store::StoreError;

#[derive(Clone, Debug, Default)]
enum CopyPhase {
    /// The committed manifest is yet to be saved and sent to the shard.
    #[default]
    Unsettled,
    Idle,
    Uploading,
    /// The uploads are done, and this manifest awaits its commit. `None` drops the copy.
    Staged {
        manifest: Option<Arc<Manifest>>,
        /// The manifest would be ahead of the cut until the journal has reached this offset.
        needs_end: i64,
    },
    /// The disk and the bucket disagree. Neither is changed until a restart.
    Halted,
}

/// A log's place in the remote journal.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Membership {
    /// The log has not been compared with its copy yet.
    #[default]
    Unchecked,
    /// It is not copied, or is catching up by its sealed segments.
    Outside,
    /// The next cut will include it.
    Joining,
    Inside,
    /// The next tick gives its tail up. Until then, its manifest must stay.
    Dropping,
}

/// One round of catching up.
#[derive(Copy, Clone, Debug)]
pub(super) struct CatchUpGoal {
    /// The offset that the sealed segments are to reach.
    pub end: i64,
    pub backlog_bytes: u64,
}

pub(super) enum JobOutcome {
    /// There is nothing to commit, so the job's uploads are garbage.
    Nothing,
    Uploaded {
        manifest: Arc<Manifest>,
        needs_end: i64,
    },
    /// Tiering is off, and the saved manifest no longer names the copy.
    GivenUp,
    /// A save has failed, so it is unknown which manifest the file has.
    Unsaved,
}

/// The facts that decide whether a staged manifest may be committed.
#[derive(Copy, Clone)]
pub(super) struct CommitFacts<'a> {
    /// The log's part of the journal.
    pub tail: Option<&'a LogTail>,
    /// A tick or an earlier root has named the partition.
    pub is_announced: bool,
    pub staged_end: i64,
    /// The log start offset, if the log is open and has `remote.acks`.
    pub acked_start: Option<i64>,
}

#[derive(Clone, Default)]
pub(super) struct CopyProgress {
    phase: CopyPhase,
    membership: Membership,
    committed: Option<Arc<Manifest>>,
    /// The shard has had a committed manifest of this run, or there was none.
    was_settled: bool,
    /// The ids of this cycle's uploads, which the sweep must not delete.
    uploads: Vec<UploadId>,
    goal: Option<CatchUpGoal>,
    /// The end of the copy as the shard knows it.
    told_end: Option<i64>,
    /// The number of the cleaner's swaps that a job has compared with the copy.
    checked_swaps: Option<u64>,
    error: Option<StoreError>,
    failures: u32,
    retry_at: Option<Instant>,
}

/// The cycle from an upload to its commit.
impl CopyProgress {
    pub fn is_unsettled(&self) -> bool {
        matches!(self.phase, CopyPhase::Unsettled)
    }

    pub fn is_idle(&self) -> bool {
        matches!(self.phase, CopyPhase::Idle)
    }

    pub fn is_staged(&self) -> bool {
        matches!(self.phase, CopyPhase::Staged { .. })
    }

    pub fn is_halted(&self) -> bool {
        matches!(self.phase, CopyPhase::Halted)
    }

    /// The manifest by which the shard may evict.
    pub fn committed(&self) -> Option<&Arc<Manifest>> {
        self.committed.as_ref()
    }

    pub fn was_settled(&self) -> bool {
        self.was_settled
    }

    pub fn uncommitted_uploads(&self) -> &[UploadId] {
        &self.uploads
    }

    pub fn checked_swaps(&self) -> Option<u64> {
        self.checked_swaps
    }

    /// The root's manifest is saved. Returns true if the shard may have it.
    pub fn on_settled(&mut self, committed: Option<Arc<Manifest>>) -> bool {
        if !self.is_unsettled() {
            return false;
        }
        (self.phase, self.committed, self.was_settled) = (CopyPhase::Idle, committed, true);
        self.on_success();
        true
    }

    pub fn begin_job(&mut self) {
        assert!(self.is_idle(), "a partition has one job at a time");
        self.phase = CopyPhase::Uploading;
    }

    /// Protects an upload, before its first object is written.
    pub fn on_upload_begun(&mut self, id: UploadId) {
        self.uploads.push(id);
    }

    pub fn on_swaps_checked(&mut self, swaps: u64) {
        self.checked_swaps = Some(swaps);
    }

    pub fn end_job(&mut self, outcome: JobOutcome, now: Instant) {
        if self.is_halted() {
            return;
        }
        let retry_at = self.retry_at.take();
        self.phase = match outcome {
            JobOutcome::Nothing => {
                self.uploads.clear();
                self.retry_at = retry_at.or(Some(now));
                CopyPhase::Idle
            }
            JobOutcome::Uploaded { manifest, needs_end } => {
                CopyPhase::Staged { manifest: Some(manifest), needs_end }
            }
            JobOutcome::GivenUp => {
                self.membership = Membership::Dropping;
                CopyPhase::Staged { manifest: None, needs_end: 0 }
            }
            JobOutcome::Unsaved => {
                self.was_settled = false;
                CopyPhase::Unsettled
            }
        };
    }

    /// The log replaces its copy, of which only `rest` stays.
    pub fn on_replaced(&mut self, rest: Manifest) {
        if self.is_unsettled() {
            (self.membership, self.uploads) = (Membership::Dropping, rest.uploads().collect());
            self.phase = CopyPhase::Staged { manifest: Some(Arc::new(rest)), needs_end: 0 };
        }
    }

    /// Returns the staged manifest, unless it would be ahead of the last cut.
    pub fn ready_manifest(&self, facts: CommitFacts<'_>) -> Option<Option<Arc<Manifest>>> {
        let CopyPhase::Staged { manifest, needs_end } = &self.phase else { return None };
        let in_cut = facts.tail.filter(|tail| tail.is_in_cut);
        // A failed write may have rolled the log back.
        let needs_end = facts.staged_end.min(*needs_end);
        // The tick with the log start offset has the producers of the segments that are dropped.
        let starts = manifest.as_ref().zip(facts.acked_start);
        let needs_start = starts.map_or(0, |(new, start)| new.log_start.min(start));
        let is_ready = match self.membership {
            Membership::Inside => {
                in_cut.is_some_and(|tail| tail.end >= needs_end && tail.log_start >= needs_start)
            }
            Membership::Outside => in_cut.is_none() && facts.is_announced,
            _ => false,
        };
        is_ready.then(|| manifest.clone())
    }

    /// The root names the manifest that was ready.
    pub fn on_committed(&mut self) {
        if self.is_staged() {
            self.phase = CopyPhase::Unsettled;
        }
        self.uploads.clear();
    }

    pub fn halt(&mut self) {
        self.phase = CopyPhase::Halted;
        self.leave_cut();
    }
}

/// The log's place in the remote journal.
impl CopyProgress {
    pub fn membership(&self) -> Membership {
        self.membership
    }

    /// Returns true if no cut can be taken until the log with this tail has been checked.
    pub fn blocks_ticks(&self, tail: Option<&LogTail>) -> bool {
        self.membership == Membership::Unchecked && tail.is_some_and(|it| it.is_in_cut)
    }

    /// The log continues its copy, or is too new to have one.
    pub fn on_checked(&mut self, is_in_cut: bool) {
        if self.membership == Membership::Unchecked {
            self.membership = if is_in_cut { Membership::Inside } else { Membership::Outside };
        }
    }

    pub fn goal(&self) -> Option<CatchUpGoal> {
        self.goal
    }

    pub fn set_goal(&mut self, goal: Option<CatchUpGoal>) {
        self.goal = goal;
    }

    /// No job runs, so the copied segments cannot overtake the cut that is taken next.
    pub fn may_join(&self) -> bool {
        self.membership == Membership::Outside && self.is_idle()
    }

    pub fn join(&mut self) {
        assert!(self.may_join(), "a log joins between its jobs");
        (self.membership, self.goal) = (Membership::Joining, None);
    }

    /// A log that joins from now on may have copied segments that lie beyond this cut.
    pub fn on_cut_begun(&mut self) {
        if self.membership == Membership::Joining {
            self.membership = Membership::Inside;
        }
    }

    pub fn leave_cut(&mut self) {
        if self.membership != Membership::Dropping {
            self.membership = Membership::Outside;
        }
    }

    /// The journal has no tail of the log.
    pub fn on_tail_dropped(&mut self) {
        self.membership = Membership::Outside;
    }

    /// Returns true if the last tick has all that was durable when its cut began.
    pub fn is_in_last_cut(&self, tail: Option<&LogTail>) -> bool {
        self.membership == Membership::Inside && tail.is_some_and(|tail| tail.is_in_cut)
    }

    /// Returns true if the shard is to be told of this tail, which releases remote acks.
    pub fn tell_end(&mut self, tail: Option<&LogTail>) -> bool {
        let end = tail.map(|it| it.end);
        (tail.is_none() || self.is_in_last_cut(tail))
            && std::mem::replace(&mut self.told_end, end) != end
    }
}

/// Failures, and the pauses after them.
impl CopyProgress {
    pub fn error(&self) -> Option<&StoreError> {
        self.error.as_ref()
    }

    pub fn failures(&self) -> u32 {
        self.failures
    }

    pub fn retry_at(&self) -> Option<Instant> {
        self.retry_at
    }

    pub fn on_failure(&mut self, error: StoreError, now: Instant, pause: Duration) {
        self.retry_at = Some(now + backoff(pause, self.failures));
        (self.error, self.failures) = (Some(error), self.failures.saturating_add(1));
    }

    pub fn on_success(&mut self) {
        (self.error, self.failures, self.retry_at) = (None, 0, None);
    }

    pub fn end_pause(&mut self) {
        self.retry_at = None;
    }
}

/// The pause after a failure that follows `failures` others: from `least` up to sixteen times that.
pub(super) fn backoff(least: Duration, failures: u32) -> Duration {
    least * (1 << failures.min(4))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::remote::RemoteSegment;

    /// A log and its bucket. Each record is a segment, and each event is a step of one task.
    #[derive(Clone, Default)]
    struct Model {
        progress: CopyProgress,
        log_end: i64,
        root: Option<Arc<Manifest>>,
        tail: Option<LogTail>,
        /// The uploads that the sweep has not deleted.
        objects: Vec<UploadId>,
        /// The manifest that the running job has uploaded.
        job: Option<Manifest>,
        /// The log's end when the cut began whose tick is yet to be written.
        cut: Option<(i64, Membership)>,
        shard_end: i64,
    }

    /// Each returns `None` where its task would not act.
    const EVENTS: [fn(&mut Model) -> Option<()>; 11] = [
        |it| (it.log_end < 2).then(|| it.log_end += 1),
        Model::settle,
        Model::upload,
        |it| {
            let manifest = Arc::new(it.job.take()?);
            it.end_job(JobOutcome::Uploaded { needs_end: manifest.end(), manifest })
        },
        |it| it.job.take().and_then(|_| it.end_job(JobOutcome::Nothing)),
        |it| it.job.take().and_then(|_| it.end_job(JobOutcome::GivenUp)),
        Model::commit,
        |it| it.progress.may_join().then(|| it.progress.join()),
        Model::begin_cut,
        Model::write_tick,
        |it| (!it.progress.is_halted()).then(|| it.progress.halt()),
    ];

    impl Model {
        fn settle(&mut self) -> Option<()> {
            self.progress.is_unsettled().then(|| self.progress.on_checked(false))?;
            self.progress.on_settled(self.root.clone()).then_some(())
        }

        fn upload(&mut self) -> Option<()> {
            let mut manifest =
                self.progress.committed().map_or_else(Manifest::default, |it| (**it).clone());
            let (base, end, upload) = (manifest.end(), self.log_end, UploadId::random());
            (self.progress.is_idle() && base < end).then(|| self.progress.begin_job())?;
            self.progress.on_upload_begun(upload);
            self.objects.push(upload);
            manifest.segments.push(RemoteSegment { base, end, upload, ..Default::default() });
            self.job = Some(manifest);
            Some(())
        }

        fn end_job(&mut self, outcome: JobOutcome) -> Option<()> {
            self.progress.end_job(outcome, Instant::now());
            Some(())
        }

        fn commit(&mut self) -> Option<()> {
            let (tail, staged_end) = (self.tail.as_ref(), self.log_end);
            let facts = CommitFacts { tail, is_announced: true, staged_end, acked_start: None };
            self.root = self.progress.ready_manifest(facts)?;
            self.progress.on_committed();
            Some(())
        }

        fn begin_cut(&mut self) -> Option<()> {
            self.cut.is_none().then(|| self.progress.on_cut_begun())?;
            self.cut = Some((self.log_end, self.progress.membership()));
            Some(())
        }

        fn write_tick(&mut self) -> Option<()> {
            match self.cut.take()? {
                (end, Membership::Inside) => {
                    self.tail = Some(LogTail { is_in_cut: true, end, ..LogTail::default() });
                }
                (_, Membership::Dropping) => {
                    self.tail = None;
                    self.progress.on_tail_dropped();
                }
                _ => self.tail.iter_mut().for_each(|tail| tail.is_in_cut = false),
            }
            if self.progress.tell_end(self.tail.as_ref()) {
                self.shard_end = self.tail.as_ref().map_or(0, |tail| tail.end);
                assert!(self.tail.as_ref().is_none_or(|tail| tail.is_in_cut), "a stale remote ack");
            }
            Some(())
        }

        /// Sweeps, as may happen at any time, and checks both invariants.
        fn check(&mut self) {
            let named = Vec::from_iter(self.root.iter().flat_map(|root| root.uploads()));
            let protected = self.progress.uncommitted_uploads();
            self.objects.retain(|id| named.contains(id) || protected.contains(id));
            assert!(named.iter().all(|id| self.objects.contains(id)), "a named object is deleted");
            if self.progress.is_idle() {
                assert_eq!(
                    self.progress.committed(),
                    self.root.as_ref(),
                    "eviction without a root"
                );
            }
            let root_end = self.root.as_ref().map_or(0, |root| root.end());
            let cut_end = self.tail.as_ref().filter(|tail| tail.is_in_cut).map(|tail| tail.end);
            assert!(cut_end.is_none_or(|end| root_end <= end), "the root is ahead of the cut");
        }

        /// Returns the number of sequences that have changed the root of a log in the cut.
        fn explore(&self, events_left: u32) -> u64 {
            let after = |event: fn(&mut Model) -> Option<()>| {
                let mut next = self.clone();
                event(&mut next)?;
                next.check();
                assert!(next.progress.is_halted() || !self.progress.is_halted());
                let is_counted = next.root != self.root && next.shard_end > 0;
                Some(u64::from(is_counted) + next.explore(events_left - 1))
            };
            EVENTS.into_iter().filter(|_| events_left > 0).filter_map(after).sum()
        }
    }

    #[test]
    fn no_order_of_events_loses_an_upload_or_commits_ahead_of_the_cut() {
        assert!(Model::default().explore(11) > 100);
    }
}
