//! Commits the staged manifests, saves them, tells the shards, and only then deletes what the
//! commit dropped.

use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::stream::iter;

use super::divergence::{self, Continuity};
use super::plan::first_local;
use super::shared::{UploadContext, state_of};
use super::tracked::{CopyPhase, Tracked, backoff, conflict};
use crate::format::remote::{Manifest, SAVED_MANIFEST_FILE, SavedManifest};
use crate::policy::tiering::TieringMode;
use crate::server::remote::commit::{CommitError, Committer};
use crate::server::remote::host::now;
use crate::server::remote::status::RemoteState;
use crate::server::remote::store::StoreError;
use crate::shard::upload::{LogOrder, LogView};

const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
/// The number of manifests that are saved at once.
const SAVES_MAX: usize = 8;

pub(super) struct CommitLoop {
    cx: Rc<UploadContext>,
    committer: Committer,
    /// The revision of the topics in the last commit.
    revision: u64,
    /// The time at which even an idle server commits, to notice a new owner.
    heartbeat_at: Instant,
    sweep_at: Instant,
    failures: u32,
    /// The shards refuse appends until a restart, so the prefix is not claimed if it becomes free.
    is_occupied: bool,
}

impl CommitLoop {
    pub fn new(cx: Rc<UploadContext>, committer: Committer) -> CommitLoop {
        let (heartbeat_at, sweep_at) = (now(), now() + cx.interval);
        CommitLoop {
            cx,
            committer,
            revision: 0,
            heartbeat_at,
            sweep_at,
            failures: 0,
            is_occupied: false,
        }
    }

    /// Commits if there is a reason to. Returns the pause before the next call.
    pub async fn step(&mut self) -> Duration {
        if self.is_occupied || self.cx.health.borrow().state == RemoteState::Fenced {
            return self.cx.interval;
        }
        let (state, error) = match self.try_step().await {
            Ok(()) => {
                self.failures = 0;
                return self.cx.tick;
            }
            Err(CommitError::Store(error)) => (state_of(&error), error.to_string()),
            Err(error @ CommitError::Refused(_)) => (RemoteState::Failed, error.to_string()),
            Err(CommitError::Occupied(why)) => {
                self.cx.link.fence();
                self.is_occupied = true;
                (RemoteState::Failed, why)
            }
            Err(error @ CommitError::Fenced(_)) => {
                self.cx.link.fence();
                (RemoteState::Fenced, error.to_string())
            }
        };
        self.report(state, error);
        self.failures = self.failures.saturating_add(1);
        backoff(self.cx.tick, self.failures - 1)
    }

    async fn try_step(&mut self) -> Result<(), CommitError> {
        self.commit().await?;
        if !self.cx.may_upload() || !self.settle_all().await {
            return Ok(());
        }
        let mut cleaned = self.committer.delete_dropped().await;
        if cleaned.is_ok() && self.is_sweep_due() {
            self.sweep_at = now() + SWEEP_INTERVAL;
            cleaned = self.committer.sweep(|| self.cx.uncommitted()).await.map(drop);
        }
        // A store that refuses only deletions must not stop the uploads.
        if let Err(CommitError::Store(error)) = cleaned {
            tracing::warn!("unused objects stay in {} for now: {error}", self.cx.url);
            return Ok(());
        }
        cleaned
    }

    async fn commit(&mut self) -> Result<(), CommitError> {
        let cx = Rc::clone(&self.cx);
        let staged = cx.partitions().into_iter().filter_map(|partition| {
            let CopyPhase::Staged(manifest) = partition.progress.borrow().phase.clone() else {
                return None;
            };
            Some((partition, manifest))
        });
        let mut staged: Vec<_> = staged.collect();
        // The inventory comes second, so that it covers the producer ids in the staged records.
        if !cx.refresh().await {
            return Ok(());
        }
        let is_due = now() >= self.heartbeat_at && !cx.link.is_closed();
        let has_news = !staged.is_empty() || cx.topics.borrow().revision != self.revision;
        if !is_due && !has_news && cx.may_upload() {
            return Ok(());
        }
        self.committer.sync().await?;
        let (revision, mut root) = {
            let known = cx.topics.borrow();
            staged.retain(|(partition, _)| known.partitions.contains_key(&partition.id.prefix));
            (known.revision, known.root.clone())
        };
        root.interval_ms = cx.interval.as_millis() as u64;
        let mut changed = Vec::new();
        for (Tracked { id, .. }, manifest) in staged.iter().map(|(one, new)| (&**one, new)) {
            match manifest {
                Some(manifest) => changed.push((id.prefix.clone(), Arc::clone(manifest))),
                None => (root.topics.iter_mut().filter(|topic| topic.name == id.topic.name))
                    .for_each(|topic| topic.partitions[id.entry.index as usize] = None),
            }
        }
        let began = now();
        self.committer.commit(root, changed).await?;
        (self.revision, self.heartbeat_at) =
            (revision, began + cx.interval.saturating_sub(cx.tick));
        for (partition, _) in staged {
            let mut progress = partition.progress.borrow_mut();
            progress.phase = CopyPhase::Unsettled;
            progress.uploads.clear();
        }
        cx.health.borrow_mut().commits += 1;
        self.report(RemoteState::Ok, String::new());
        Ok(())
    }

    /// Returns true if no saved manifest of an open log names what the last commit dropped.
    async fn settle_all(&self) -> bool {
        let mut unsettled = self.cx.partitions();
        unsettled.retain(|one| matches!(one.progress.borrow().phase, CopyPhase::Unsettled));
        let settling = iter(&unsettled).map(|partition| async move {
            let committed = self.committer.manifest(&partition.id.prefix).cloned();
            let settled = settle(&self.cx, partition, committed).await;
            settled.map_err(|error| partition.fail(error, self.cx.tick)).is_ok()
        });
        let settled: Vec<bool> = settling.buffer_unordered(SAVES_MAX).collect().await;
        !settled.contains(&false)
    }

    /// A halted log may rely on objects that the root does not name.
    fn is_sweep_due(&self) -> bool {
        let is_halted =
            |one: &Rc<Tracked>| matches!(one.progress.borrow().phase, CopyPhase::Halted);
        now() >= self.sweep_at
            && !self.cx.link.is_closed()
            && !self.cx.partitions().iter().any(is_halted)
    }

    fn report(&self, state: RemoteState, error: String) {
        let (mut health, url) = (self.cx.health.borrow_mut(), &self.cx.url);
        match state {
            _ if state == health.state && !self.is_occupied => {}
            RemoteState::Ok => tracing::info!("copying to {url}"),
            RemoteState::Fenced | RemoteState::Failed => tracing::error!("{error}"),
            _ => tracing::warn!("nothing is copied for now: {error}"),
        }
        (health.state, health.error) = (state, error);
        drop(health);
        self.cx.publish();
    }
}

/// Saves a partition's committed manifest and sends it to the shard.
async fn settle(
    cx: &UploadContext,
    partition: &Tracked,
    committed: Option<Arc<Manifest>>,
) -> Result<(), StoreError> {
    let (id, was_settled) = (&partition.id, partition.progress.borrow().was_settled);
    let before = partition.progress.borrow().committed.clone();
    if was_settled {
        // A change of the tail alone is not worth two flushes: only a restore reads the pieces.
        if before.as_ref().map(|it| &it.segments) != committed.as_ref().map(|it| &it.segments) {
            id.save(&cx.url, committed.as_deref()).await?;
        }
    } else {
        // A partition that is offline keeps its copy as it is.
        let Some(view) = cx.link.view(&id.entry).await else { return Ok(()) };
        if let Err(why) = check_first(&view, committed.as_deref()) {
            if let Some(copy) = committed.as_ref().filter(|_| !view.has_had_manifest) {
                let (saved, false_start) =
                    (SavedManifest::new(&cx.url, copy), Some(view.state.log_start));
                id.replace_saved(Some(SavedManifest { false_start, ..saved })).await?;
            }
            partition.progress.borrow_mut().phase = CopyPhase::Halted;
            return Err(conflict(why));
        }
        if let Some(copy) = committed.as_ref().filter(|_| view.state.mode != TieringMode::Delete) {
            match divergence::check(cx, id, &view, copy).await? {
                Continuity::Continues => {}
                Continuity::Unknown => return Ok(()),
                Continuity::Diverges(why) => {
                    partition.progress.borrow_mut().phase = CopyPhase::Halted;
                    return Err(conflict(why));
                }
                Continuity::Replaced(rest) => {
                    tracing::warn!("{}: the log replaces its copy", id.dir.display());
                    partition.progress.borrow_mut().phase = CopyPhase::Staged(Some(Arc::new(rest)));
                    return Ok(());
                }
            }
        }
        if view.manifest != committed {
            id.save(&cx.url, committed.as_deref()).await?;
        }
    }
    if let Some(manifest) = &committed {
        cx.link.order(&id.entry, LogOrder::Committed(Arc::clone(manifest)));
    }
    partition.succeed();
    let mut progress = partition.progress.borrow_mut();
    (progress.phase, progress.committed, progress.was_settled) = (CopyPhase::Idle, committed, true);
    Ok(())
}

/// Checks, once a run, that the log and the root agree on the evicted segments. Otherwise the next
/// commit would drop their only copy.
fn check_first(view: &LogView, committed: Option<&Manifest>) -> Result<(), String> {
    let (log, first_local) = (&view.state, first_local(&view.state));
    let end = committed.map_or(0, Manifest::end);
    if log.log_start < log.local_start && end < first_local {
        return Err(format!(
            "the records before offset {first_local} are evicted, but the root does not have them: \
             was this partition's directory moved here from another server?"
        ));
    }
    let first = committed.and_then(|copy| copy.segments.first());
    let is_lost = !view.has_had_manifest && log.mode != TieringMode::Delete;
    if is_lost && first.is_some_and(|first| first.end <= log.log_start) {
        return Err(format!(
            "{SAVED_MANIFEST_FILE} was missing, and is restored from the bucket: restart the \
             server to serve the records before offset {}",
            log.log_start
        ));
    }
    let segments_end = committed.and_then(Manifest::segments_end).unwrap_or(0);
    if is_lost && log.staged_end < segments_end {
        return Err(format!(
            "the log ends at offset {}, but its copy at {segments_end}: stop the server and move \
             the partition's .log files away, to continue from the copy",
            log.staged_end
        ));
    }
    Ok(())
}
