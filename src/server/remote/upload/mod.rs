//! The upload thread. It copies logs to the store; no shard ever waits for it.
//!
//! Each partition cycles through the phases in `tracked`. Three kinds of task share one runtime:
//!
//! | Task      | Job                                                                           |
//! |-----------|-------------------------------------------------------------------------------|
//! | `survey`  | polls the logs once a tick, and starts jobs                                   |
//! | `job`     | uploads what `plan` finds missing, through `transfer` and `scan`              |
//! | `commits` | commits the jobs' manifests, saves them (`saved`), and lets the shards evict  |

mod commits;
mod divergence;
mod job;
mod link;
mod plan;
mod rewritten;
mod saved;
mod scan;
mod shared;
mod survey;
mod tracked;
mod transfer;

use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::sync::{Semaphore, oneshot};
use tokio::task::{LocalSet, spawn_local};

use super::commit::Committer;
use super::host::{sleep, timeout};
use super::status::{RemoteMonitor, RemoteState, RemoteStatus};
use super::store::Store;
use crate::io::process::affinity;
use crate::server::config::remote::RemoteConfig;
use crate::shard::mailbox::{FromShard, ShardBox};
use crate::shard::upload::Inventory;
use commits::CommitLoop;
use link::{UploadLink, UploadMailboxes};
use shared::UploadContext;
use tracked::CopyPhase;
use transfer::Transfers;

const TICK_MAX: Duration = Duration::from_secs(1);
const JOBS_MAX: usize = 16;
/// File descriptors for the jobs' files and connections, the commits, and the tokio runtime.
pub(in crate::server) const DESCRIPTORS_MAX: u64 = 6 * JOBS_MAX as u64 + 32;
/// A shutdown waits this long for the last uploads and their commit.
const LAST_COMMIT_TIMEOUT: Duration = Duration::from_secs(3);
const LAST_COMMIT_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A shutdown then waits this long for blocking work, such as a name lookup.
const BLOCKING_TIMEOUT: Duration = Duration::from_millis(500);

pub(in crate::server) struct UploadParams<'a> {
    pub config: RemoteConfig,
    /// The data directory with the state of the commits.
    pub first_dir: &'a Path,
    /// The number of concurrent multipart uploads.
    pub large_max: usize,
    pub monitor: RemoteMonitor,
    pub control: SyncSender<FromShard>,
    pub shards: Vec<ShardBox>,
}

/// Dropping this stops the thread without a last commit.
pub(in crate::server) struct Uploader {
    stop: Option<oneshot::Sender<Inventory>>,
    thread: Option<JoinHandle<()>>,
}

impl Uploader {
    /// Makes no request to the store. It must be called before the shards serve, because a server
    /// that was fenced in an earlier run must not ack a single append.
    pub fn start(params: UploadParams<'_>) -> Result<Uploader, String> {
        let store = Store::open(&params.config.location, Arc::clone(params.monitor.counters()));
        let (work, stop) = UploadThread::new(params, store.map_err(|error| error.to_string())?)?;
        let failed = |error| format!("starting the upload thread: {error}");
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.thread_name("upload-disk").enable_all().build().map_err(failed)?;
        let body = move || {
            affinity::lower_priority();
            LocalSet::new().block_on(&runtime, work.run());
            runtime.shutdown_timeout(BLOCKING_TIMEOUT);
        };
        let thread =
            std::thread::Builder::new().name("upload".into()).spawn(body).map_err(failed)?;
        Ok(Uploader { stop: Some(stop), thread: Some(thread) })
    }

    /// Copies the rest of the logs, which the shards have closed, and stops the thread.
    pub fn finish(mut self, last: Inventory) {
        // The send fails only if the thread has panicked.
        let _ = self.stop.take().map(|stop| stop.send(last));
    }
}

impl Drop for Uploader {
    fn drop(&mut self) {
        drop(self.stop.take());
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            tracing::error!("the upload thread panicked");
        }
    }
}

/// The settings, store and channels that are moved into the upload thread when it starts.
pub(super) struct UploadThread {
    config: RemoteConfig,
    large_max: usize,
    monitor: RemoteMonitor,
    store: Store,
    committer: Committer,
    mailboxes: UploadMailboxes,
    health: RemoteStatus,
    stopped: oneshot::Receiver<Inventory>,
}

impl UploadThread {
    /// Also returns the channel that ends [`UploadThread::run`], with the last inventory.
    pub fn new(
        params: UploadParams<'_>,
        store: Store,
    ) -> Result<(UploadThread, oneshot::Sender<Inventory>), String> {
        let UploadParams { config, first_dir, large_max, monitor, control, shards } = params;
        let committer = Committer::open(store.clone(), first_dir).map_err(|e| e.to_string())?;
        let mailboxes = UploadMailboxes::attach(control, shards);
        let mut health = RemoteStatus::default();
        if let Some(why) = committer.fenced() {
            tracing::error!("{why}");
            mailboxes.fence();
            (health.state, health.error) = (RemoteState::Fenced, why.to_owned());
        }
        let (stop, stopped) = oneshot::channel();
        let thread = UploadThread {
            config,
            large_max,
            monitor,
            store,
            committer,
            mailboxes,
            health,
            stopped,
        };
        Ok((thread, stop))
    }

    pub async fn run(self) {
        let cx = UploadContext {
            url: self.store.url().to_owned(),
            interval: self.config.interval,
            tick: TICK_MAX.min(self.config.interval / 4),
            lag_max: self.config.lag_max,
            link: UploadLink::new(self.mailboxes),
            transfers: Transfers::new(self.store, self.large_max, self.config.rate),
            jobs: Semaphore::new(JOBS_MAX),
            monitor: self.monitor,
            topics: RefCell::default(),
            health: RefCell::new(self.health),
        };
        run(Rc::new(cx), self.committer, self.stopped).await;
    }
}

async fn run(cx: Rc<UploadContext>, committer: Committer, stopped: oneshot::Receiver<Inventory>) {
    let surveys = spawn_local(survey::run(Rc::clone(&cx)));
    let commits = spawn_local(commit_until_closed(Rc::clone(&cx), committer));
    let Ok(last) = stopped.await else { return };
    surveys.abort();
    cx.link.close();
    cx.update(last);
    let is_up = matches!(cx.health.borrow().state, RemoteState::Ok | RemoteState::Starting);
    if is_up {
        let _late = timeout(LAST_COMMIT_TIMEOUT, commits).await;
    }
    cx.publish();
    let pending = cx.monitor.status().pending_bytes();
    if pending > 0 {
        tracing::warn!("stopping with {pending} bytes that are not copied to {} yet", cx.url);
    }
}

/// A commit is never cancelled, except by the end of the thread.
async fn commit_until_closed(cx: Rc<UploadContext>, committer: Committer) {
    let mut commits = CommitLoop::new(Rc::clone(&cx), committer);
    while !cx.link.is_closed() {
        let pause = commits.step().await;
        cx.link.while_open(sleep(pause)).await;
    }
    cx.partitions().iter().for_each(|partition| partition.progress.borrow_mut().retry_at = None);
    loop {
        commits.step().await;
        survey::survey(&cx, true).await;
        let is_busy = cx.partitions().iter().any(|partition| {
            matches!(partition.progress.borrow().phase, CopyPhase::Uploading | CopyPhase::Staged(_))
        });
        if !is_busy || !cx.may_upload() {
            return;
        }
        sleep(LAST_COMMIT_POLL_INTERVAL).await;
    }
}
