//! One partition's uploads for one commit: from a view of its log to a staged manifest.

use std::rc::Rc;
use std::sync::Arc;

use super::plan::{UploadPlan, first_local, plan, trimmed};
use super::progress::{JobOutcome, Membership};
use super::rewritten;
use super::shared::UploadContext;
use super::tracked::{Tracked, conflict, explain};
use super::transfer::UploadRoute;
use crate::format::damage::Suspect;
use crate::format::remote::{Document, Manifest, UploadId};
use crate::log::Damage;
use crate::messages::upload::{LogOrder, LogView};
use crate::policy::tiering::TieringMode;
use crate::server::remote::host::now;
use crate::server::remote::store::{StoreError, StoreErrorKind};

/// Starts a job if the partition is idle and has work. A rewrite waits until `are_rewrites_due`,
/// once an interval, so that a compaction pass can end first.
pub(super) fn start_if_due(
    cx: &Rc<UploadContext>,
    partition: &Rc<Tracked>,
    are_rewrites_due: bool,
) {
    let mut progress = partition.progress.borrow_mut();
    let is_waiting = progress.retry_at().is_some_and(|at| cx.link.is_closed() || now() < at);
    if is_waiting || !progress.is_idle() {
        return;
    }
    let (Some(view), committed) = (partition.view.borrow().clone(), progress.committed().cloned())
    else {
        return;
    };
    let (log, none) = (&view.state, Manifest::default());
    // The ticks carry the log start offset too, so their logs need a manifest only to drop a
    // segment.
    let is_trimmed = committed.as_ref().is_some_and(|copy| match progress.membership() {
        Membership::Inside => copy.segments.first().is_some_and(|first| first.end <= log.log_start),
        _ => copy.log_start < log.log_start,
    });
    // A log forgets its manifest when it is reopened, or when tiering is switched off and on.
    if let Some(copy) = &committed
        && log.mode != TieringMode::Delete
        && !view.manifest.as_ref().is_some_and(|known| Arc::ptr_eq(known, copy))
    {
        cx.link.order(&partition.id.entry, LogOrder::Committed(Arc::clone(copy)));
    }
    let mut is_rewrite = false;
    let has_work = match partition.id.mode(log.mode) {
        TieringMode::Keep => is_trimmed,
        TieringMode::Delete => committed.is_some(),
        TieringMode::Copy => {
            let copy = committed.as_deref().unwrap_or(&none);
            let planned = plan(&partition.id, copy, &view, &[]);
            let ready = planned.as_ref().ok().and_then(Option::as_ref);
            is_rewrite = ready.is_some_and(|plan| plan.is_rewrite);
            let has_segments = ready.is_some_and(|plan| !plan.segments.is_empty());
            let may_be_stale = progress.checked_swaps() != Some(view.swaps)
                && copy.segments.iter().any(|row| view.swaps > 0 || row.is_damaged);
            (are_rewrites_due && (is_rewrite || may_be_stale))
                || planned.is_err()
                || (!is_rewrite && (has_segments || is_trimmed))
        }
    };
    if has_work {
        progress.begin_job();
        tokio::task::spawn_local(run(Rc::clone(cx), Rc::clone(partition), is_rewrite));
    } else {
        progress.on_success();
    }
}

/// Stages a manifest without the expired segments, while nothing may be uploaded. In a full bucket,
/// only their deletion makes room for the next tick.
pub(super) fn stage_expiry(cx: &UploadContext, partition: &Tracked) {
    let (mut progress, view) = (partition.progress.borrow_mut(), partition.view.borrow());
    let Some((copy, view)) = progress.committed().cloned().zip(view.as_ref()) else { return };
    let tail_end = cx.head.borrow().journal.tails.get(&partition.id.prefix).map(|tail| tail.end);
    let log_start = view.state.log_start.min(tail_end.unwrap_or(copy.end()));
    if progress.is_idle() && copy.segments.first().is_some_and(|first| first.end <= log_start) {
        let manifest = Arc::new(trimmed(Manifest::clone(&copy), log_start));
        progress.begin_job();
        progress.end_job(JobOutcome::Uploaded { manifest, needs_end: 0 }, now());
        cx.wake_commits.notify_one();
    }
}

/// An append-only job that meets a segment swap is discarded. The rewrite that follows pins the
/// segments, so that the copy advances however often the cleaner runs.
async fn run(cx: Rc<UploadContext>, partition: Rc<Tracked>, pins: bool) {
    let _permit = cx.jobs.acquire().await;
    let job = UploadJob { cx: &cx, partition: &partition };
    let mut staged = Ok(JobOutcome::Nothing);
    if cx.may_upload() {
        pins.then(|| job.order(LogOrder::Pin(true)));
        staged = job.stage().await;
        pins.then(|| job.order(LogOrder::Pin(false)));
    }
    let outcome = staged.unwrap_or_else(|error| {
        partition.fail(error, cx.poll);
        JobOutcome::Nothing
    });
    partition.progress.borrow_mut().end_job(outcome, now());
    if !partition.is_halted() {
        cx.wake_commits.notify_one();
    }
}

struct UploadJob<'a> {
    cx: &'a UploadContext,
    partition: &'a Tracked,
}

impl UploadJob<'_> {
    async fn stage(&self) -> Result<JobOutcome, StoreError> {
        let Some(view) = self.view().await else { return Ok(JobOutcome::Nothing) };
        let committed = self.partition.committed();
        let manifest = match (self.partition.id.mode(view.state.mode), &committed) {
            (TieringMode::Copy, _) => {
                self.copy(committed.as_deref().cloned().unwrap_or_default(), &view).await?
            }
            (_, None) => None,
            (TieringMode::Keep, Some(copy)) => {
                Some(trimmed(Manifest::clone(copy), view.state.log_start))
            }
            (TieringMode::Delete, Some(_)) => return Ok(self.forget(&view).await),
        };
        let Some(manifest) = manifest.filter(|new| committed.as_deref() != Some(new)) else {
            return Ok(JobOutcome::Nothing);
        };
        manifest
            .validate()
            .map_err(|why| conflict(format!("the log and its copy differ: {why}")))?;
        // After a crash, a first commit that is not saved yet must not look like a lost file.
        if committed.is_none() {
            self.partition.id.save(&self.cx.url, Some(&Manifest::default())).await?;
        }
        // The cleaner has acted on all markers in the log, so the cut must have them too.
        let is_compacted = self.partition.id.may_be_compacted(&view, view.state.log_start);
        if is_compacted && view.state.tail.end < view.state.staged_end {
            self.order(LogOrder::Flush);
        }
        let needs_end =
            if is_compacted { view.state.staged_end } else { manifest.segments_end().unwrap_or(0) };
        Ok(JobOutcome::Uploaded { manifest: Arc::new(manifest), needs_end })
    }

    /// Switches tiering off. The log has let go of the copy, and so must its saved manifest before
    /// the commit does. Otherwise a restart could rely on objects that are deleted.
    async fn forget(&self, view: &LogView) -> JobOutcome {
        let empty = Manifest { log_start: view.state.log_start, ..Manifest::default() };
        let Err(error) = self.partition.id.save(&self.cx.url, Some(&empty)).await else {
            return JobOutcome::GivenUp;
        };
        self.partition.fail(error, self.cx.poll);
        JobOutcome::Unsaved
    }

    async fn copy(
        &self,
        mut committed: Manifest,
        view: &LogView,
    ) -> Result<Option<Manifest>, StoreError> {
        let stale =
            rewritten::stale_copies(self.cx, &self.partition.id, view, &mut committed).await?;
        let plan = plan(&self.partition.id, &committed, view, &stale).map_err(conflict)?;
        let Some(plan) = plan.filter(|_| !view.state.is_swapping) else { return Ok(None) };
        let (mut manifest, mut damage) = (plan.kept.clone(), Vec::new());
        let uploaded = self.upload(&plan, view, &mut manifest, &mut damage).await;
        // The files may have changed while they were read: the cleaner replaces them, and those
        // that retention deletes are reused for new segments.
        let after = self.view().await.filter(|after| after.swaps == view.swaps);
        let Some(after) = after else { return Ok(None) };
        // Damage must not replace the ticks or the segments that have those records intact.
        let tail_end =
            self.cx.head.borrow().journal.tails.get(&self.partition.id.prefix).map(|it| it.end);
        let copied = first_local(&after.state).max(committed.log_start)
            ..committed.end().max(tail_end.unwrap_or(0));
        if let Some(offset) = damage.iter().find(|offset| copied.contains(offset)) {
            // Each retry would upload the segment in vain.
            self.cx.halt(self.partition);
            return Err(conflict(explain(format!("the log is damaged at offset {offset}"))));
        }
        if let Err(error) = uploaded {
            let oldest = plan.segments.first().map_or(view.state.tail.base, |first| first.base);
            if plan.is_rewrite
                || self.partition.id.may_be_compacted(view, oldest)
                || manifest.segments.len() == plan.kept.segments.len()
            {
                let is_expired = first_local(&after.state) > oldest;
                return if is_expired { Ok(None) } else { Err(error) };
            }
        }
        if first_local(&after.state) > view.state.tail.base {
            manifest.tail.clear();
        }
        manifest.segments.sort_by_key(|segment| segment.base);
        let mut manifest = trimmed(manifest, after.state.log_start);
        let (end, epochs) = (manifest.end(), view.state.epochs.iter());
        manifest.epochs = epochs.filter(|one| one.start_offset <= end).copied().collect();
        self.partition.progress.borrow_mut().on_swaps_checked(view.swaps);
        Ok(Some(manifest))
    }

    /// Adds each upload to `manifest` as it completes, and its first damaged offset to `damage`.
    async fn upload(
        &self,
        plan: &UploadPlan<'_>,
        view: &LogView,
        manifest: &mut Manifest,
        damage: &mut Vec<i64>,
    ) -> Result<(), StoreError> {
        let (id, transfers) = (&self.partition.id, &self.cx.transfers);
        let route = UploadRoute { dir: &id.dir, prefix: &id.prefix, view };
        for segment in &plan.segments {
            // A copy can tell neither that records are missing, nor that its aborts are a guess.
            let is_undecided = view.state.undecided_until.is_some_and(|until| until <= segment.end);
            if is_undecided || segment.damage.iter().any(Damage::is_cut_short) {
                let (dir, base) = (id.dir.display(), segment.base);
                let message = format!(
                    "{dir}: segment {base} awaits a repair: stop the server, and copy the damaged \
                     file back or run `ringlog repair {dir}`"
                );
                return Err(StoreError { kind: StoreErrorKind::Local, message });
            }
            let (row, damaged) = transfers.segment(route, segment, self.new_id()).await?;
            manifest.segments.push(row);
            if let Some((offset, pos)) = damaged {
                // The shard must know of it before the commit lets it evict the segment.
                self.cx
                    .link
                    .suspect(&id.entry, Suspect { base: segment.base, bytes: pos..pos + 1 });
                damage.push(offset);
            }
        }
        Ok(())
    }

    fn new_id(&self) -> UploadId {
        let id = UploadId::random();
        self.partition.progress.borrow_mut().on_upload_begun(id);
        id
    }

    async fn view(&self) -> Option<Rc<LogView>> {
        self.cx.link.view(&self.partition.id.entry).await
    }

    fn order(&self, order: LogOrder) {
        self.cx.link.order(&self.partition.id.entry, order);
    }
}
