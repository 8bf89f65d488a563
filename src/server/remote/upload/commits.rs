//! Commits the root: a checkpoint of the journal, with the staged manifests. It then settles those,
//! and only then hands over for deletion what the commit has dropped.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::iter;

use super::garbage::NeededTicks;
use super::progress::{CommitFacts, backoff};
use super::run_state::{Health, Revision};
use super::settle::settle;
use super::shared::UploadContext;
use super::tracked::Tracked;
use crate::format::remote::{BucketState, Manifest};
use crate::server::remote::commit::{CommitError, Committer, probe};
use crate::server::remote::host::{now, sleep, timeout};
use crate::server::remote::reader::TickReader;
use crate::server::remote::status::RemoteState;
use crate::server::remote::step_down::step_down;
use crate::server::remote::store::StoreErrorKind;

/// The root is committed after this many ticks, which bounds what a start reads.
const CHECKPOINT_TICKS: u64 = 32;
/// The number of manifests that are saved at once.
const SAVES_MAX: usize = 8;
/// The pause until the control thread is asked again, while the server starts.
const START_POLL_INTERVAL: Duration = Duration::from_millis(10);

struct CommitLoop {
    cx: Rc<UploadContext>,
    committer: Committer,
    has_fenced: bool,
    /// The revision of the topics in the last commit.
    revision: Option<Revision>,
    /// The keys of a sweep's listing, after which a commit has succeeded.
    listed: Vec<String>,
}

/// Returns only if the prefix turns out to be another server's, or the store unfit. A commit is
/// never cancelled, except by the end of the thread.
pub(super) async fn run(cx: Rc<UploadContext>, committer: Committer) {
    let mut commits = CommitLoop {
        cx: Rc::clone(&cx),
        committer,
        has_fenced: false,
        revision: None,
        listed: Vec::new(),
    };
    while !cx.refresh().await {
        sleep(START_POLL_INTERVAL.min(cx.poll)).await;
    }
    let mut failures = 0;
    while !cx.monitor.is_fenced() {
        let began = now();
        let pause = match commits.step().await {
            Ok(has_committed) => {
                failures = 0;
                let spacing = (began + cx.poll).saturating_duration_since(now());
                if has_committed { spacing } else { Duration::ZERO }
            }
            Err(error) => {
                let is_store_unfit = matches!(error, CommitError::Unfit(_));
                report(&cx, error);
                if is_store_unfit {
                    return cx.monitor.role().on_unfit_store();
                } else if cx.monitor.is_fenced() {
                    break;
                }
                failures += u32::from(failures < u32::MAX);
                backoff(cx.poll, failures - 1)
            }
        };
        cx.link.while_open(sleep(pause)).await;
        if pause.is_zero() || cx.link.is_closed() {
            timeout(cx.poll, cx.wake_commits.notified()).await;
        }
    }
    if cx.steps_down {
        step_down(&cx.monitor, cx.link.control()).await;
    }
}

fn report(cx: &UploadContext, error: CommitError) {
    let state = match &error {
        CommitError::Store(error) => Health::of(error).state,
        CommitError::Refused(_)
        | CommitError::Occupied(_)
        | CommitError::Vanished(_)
        | CommitError::Unfit(_) => RemoteState::Failed,
        CommitError::Fenced(_) => RemoteState::Fenced,
    };
    if matches!(error, CommitError::Vanished(_)) {
        cx.state.borrow_mut().on_root_vanished();
    }
    if matches!(error, CommitError::Occupied(_) | CommitError::Fenced(_)) {
        cx.monitor.role().on_replaced();
        // A client gives up after a refusal, but reconnects after a stop.
        if cx.steps_down {
            return;
        }
        cx.link.fence();
        // This error is final, so it is logged even if another one had the same state.
        cx.state.borrow_mut().on_commit_attempt(Health::default());
    }
    cx.report_commit(Health { state, error: error.to_string() });
}

impl CommitLoop {
    /// Commits if there is a reason to, and returns true then.
    async fn step(&mut self) -> Result<bool, CommitError> {
        let has_committed = if self.has_fenced {
            self.commit().await?
        } else {
            self.fence().await.map(|()| false)?
        };
        self.cx.report_commit(Health::OK);
        if self.settle_all().await {
            self.hand_over_garbage();
        }
        self.cx.monitor.role().on_journal_fenced();
        Ok(has_committed)
    }

    /// Takes the journal over from this directory's last run, whose PUTs may still be on their way.
    async fn fence(&mut self) -> Result<(), CommitError> {
        let synced = self.committer.sync().await;
        // The endpoint may lead to another store than in the last run, even one that matches other
        // ETags. A server that was replaced learns that first, because a probe takes seconds.
        match &synced {
            Err(CommitError::Store(error)) if error.kind != StoreErrorKind::Precondition => {}
            Ok(()) | Err(CommitError::Store(_)) => probe(self.committer.store()).await?,
            Err(_) => {}
        }
        synced?;
        self.check_cluster(self.committer.state())?;
        self.committer.claim().await?;
        let mut ticks = TickReader::default();
        let head = self.committer.fence(&mut ticks).await?;
        self.check_cluster(&head)?;
        if let Some(damage) = ticks.damage() {
            tracing::warn!("{}; the records from this tick on are uploaded again", damage.error);
        }
        self.committer.commit(head, Vec::new()).await?;
        self.cx.head.replace(self.committer.state().clone());
        self.has_fenced = true;
        Ok(())
    }

    /// Refuses to replace another cluster's topics.
    fn check_cluster(&self, state: &BucketState) -> Result<(), CommitError> {
        let (owner, own) = (&state.root.cluster_id, &self.cx.topics.borrow().catalogue.cluster_id);
        if owner.is_empty() || owner == own {
            return Ok(());
        }
        Err(CommitError::Refused(format!(
            "{} belongs to cluster {owner:?}, but the data directory to {own:?}; run `ringlog \
             remote restore` into an empty directory",
            self.cx.url
        )))
    }

    async fn commit(&mut self) -> Result<bool, CommitError> {
        let cx = Rc::clone(&self.cx);
        self.committer.sync().await?;
        let staged =
            cx.partitions().into_iter().filter_map(|one| Some((self.ready_manifest(&one)?, one)));
        let staged: Vec<_> = staged.collect();
        let (revision, proofs) = (cx.state.borrow().journaled(), cx.proofs.borrow().len());
        let has_listing = cx.garbage.borrow().listed.is_some();
        let is_due = cx.head.borrow().journal.next
            >= self.committer.state().journal.next + CHECKPOINT_TICKS
            || revision != self.revision
            || cx.state.borrow_mut().take_overdue_tick()
            || !cx.state.borrow().do_commits_succeed();
        if staged.is_empty() && proofs == 0 && !has_listing && !is_due {
            return Ok(false);
        }
        let changed =
            staged.iter().map(|(manifest, one)| (one.id.prefix.clone(), manifest.clone()));
        let head = cx.head.borrow().clone();
        self.committer.commit(head, changed.collect()).await?;
        self.revision = revision;
        for (manifest, partition) in staged {
            manifest.inspect(|it| cx.head.borrow_mut().journal.trim(&partition.id.prefix, it));
            partition.progress.borrow_mut().on_committed();
        }
        cx.proofs.borrow_mut().drain(..proofs).for_each(|proof| _ = proof.send(()));
        let mut garbage = cx.garbage.borrow_mut();
        garbage.needed = Some(NeededTicks::of(self.committer.state()));
        if let Some(listed) = garbage.listed.take_if(|_| has_listing) {
            self.listed = listed;
        }
        cx.state.borrow_mut().on_written();
        Ok(true)
    }

    /// Returns a partition's staged manifest, or asks for the tick that it has to wait for.
    fn ready_manifest(&self, partition: &Tracked) -> Option<Option<Arc<Manifest>>> {
        let (progress, head) = (partition.progress.borrow(), self.cx.head.borrow());
        if !progress.is_staged() {
            return None;
        }
        let gauges = &partition.id.entry.gauges;
        let acked = gauges.if_open().filter(|_| partition.id.topic.has_remote_acks());
        let ready = progress.ready_manifest(CommitFacts {
            tail: head.journal.tails.get(&partition.id.prefix),
            is_announced: self.cx.is_announced(&partition.id),
            staged_end: gauges.now().staged,
            acked_start: acked.map(|log| log.start),
        });
        if ready.is_none() {
            self.cx.link.signal().request_tick();
        }
        ready
    }

    /// Returns true if no saved manifest of an open log names what the last commit dropped.
    async fn settle_all(&self) -> bool {
        let mut unsettled = self.cx.partitions();
        unsettled.retain(|one| one.progress.borrow().is_unsettled());
        let settling = iter(&unsettled).map(|partition| async move {
            let settled =
                settle(&self.cx, partition, self.committer.manifest(&partition.id.prefix)).await;
            settled.map_err(|error| partition.fail(error, self.cx.poll)).is_ok()
        });
        let settled: Vec<bool> = settling.buffer_unordered(SAVES_MAX).collect().await;
        !settled.contains(&false)
    }

    fn hand_over_garbage(&mut self) {
        let (mut keys, listed) = (self.committer.take_dropped(), std::mem::take(&mut self.listed));
        // A halted log may rely on objects that the root does not name.
        let is_in_doubt = || {
            self.committer.has_lost_manifests()
                || self.cx.partitions().iter().any(|it| it.is_halted())
        };
        if !listed.is_empty() && !is_in_doubt() {
            keys.extend(listed);
        }
        if !keys.is_empty() {
            let mut live = self.committer.live_uploads();
            live.extend(self.cx.uncommitted());
            self.cx.garbage.borrow_mut().add(keys, &live);
        }
    }
}
