//! The upload thread. It copies logs to the store; no shard ever waits for it.
//!
//! Each partition cycles through the phases in `progress`. These tasks share one runtime:
//!
//! | Task        | Job                                                                        |
//! |-------------|----------------------------------------------------------------------------|
//! | `journal`   | writes the new records of all logs, one tick after the other               |
//! | `survey`    | polls the logs, lets them `catch_up` with the journal, and starts jobs     |
//! | `job`       | uploads the sealed segments that `plan` finds, through `transfer`, `scan`  |
//! | `commits`   | commits the jobs' manifests in the root; after `settle`, shards may evict  |
//! | `deletions` | deletes the `garbage`                                                      |

mod catch_up;
mod commits;
mod deletions;
mod divergence;
mod drain;
mod exclusion;
mod garbage;
mod job;
mod journal;
mod link;
mod plan;
mod progress;
mod rewritten;
mod run_state;
mod saved;
mod scan;
mod settle;
mod shared;
mod survey;
mod tracked;
mod transfer;

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::sync::{Notify, Semaphore, oneshot};
use tokio::task::{LocalSet, spawn_local};

use super::commit::Committer;
use super::host::sleep;
use super::lease::{LeaseHolder, LeaseThread};
use super::standby::fenced::dirs_to_salvage;
use super::status::{RemoteMonitor, RemoteState};
use super::store::Store;
use crate::messages::lease::{Attendance, LeaseGate};
use crate::messages::upload::{CutSignal, Inventory};
use crate::messages::{ShardBox, ToDispatcher};
use crate::server::config::remote::RemoteConfig;
use crate::shard::DriveSetup;
use crate::types::Micros;
use link::{UploadLink, UploadMailboxes};
use run_state::{Health, RunState};
use shared::UploadContext;
use transfer::Transfers;

const POLL_MAX: Duration = Duration::from_secs(1);
const JOBS_MAX: usize = 16;
/// For each multipart upload that the memory allows, it allows this many objects of a tick.
const TICK_OBJECTS_PER_UPLOAD: usize = 3;
/// File descriptors for the jobs' files and connections, the ticks, the commits and the runtime.
pub(in crate::server) const DESCRIPTORS_MAX: u64 = 6 * JOBS_MAX as u64 + 64;
/// A shutdown waits this long for blocking work, such as a name lookup.
const BLOCKING_TIMEOUT: Duration = Duration::from_millis(500);

pub(in crate::server) struct UploadParams<'a> {
    pub config: RemoteConfig,
    /// The data directory with the state of the commits.
    pub first_dir: &'a Path,
    pub dirs: &'a [PathBuf],
    pub drives: &'a [DriveSetup],
    /// The number of concurrent multipart uploads.
    pub large_max: usize,
    pub monitor: RemoteMonitor,
    pub control: SyncSender<ToDispatcher>,
    pub shards: Vec<ShardBox>,
}

/// Dropping this stops the thread without a last commit.
pub(in crate::server) struct Uploader {
    stop: Option<oneshot::Sender<Inventory>>,
    thread: Option<JoinHandle<Result<(), String>>>,
    ticks: Arc<CutSignal>,
    /// The lease is renewed until the last tick is written.
    _lease: Option<LeaseThread>,
}

impl Uploader {
    /// Makes no request to the store. It must be called before the shards serve, because a server
    /// that was fenced in an earlier run must not ack a single append.
    pub fn start(params: UploadParams<'_>) -> Result<Uploader, String> {
        let open = || Store::open(&params.config.location, Arc::clone(params.monitor.counters()));
        let lease_store = params.config.standby_after.map(|_| open()).transpose();
        let stores = open().and_then(|store| Ok((store, lease_store?)));
        let (store, lease_store) = stores.map_err(|error| error.to_string())?;
        params.monitor.set_salvage_dirs(dirs_to_salvage(params.dirs));
        let first_dir = params.first_dir;
        let (mut work, stop) = UploadThread::new(params, store)?;
        let ticks = work.mailboxes.signal();
        let failed = |error| format!("starting the upload thread: {error}");
        let lease = work.take_lease_holder().zip(lease_store);
        let lease = lease.map(|(holder, store)| LeaseThread::start(holder, store, first_dir));
        let _lease = lease.transpose().map_err(failed)?;
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.thread_name("upload-disk").enable_all().build().map_err(failed)?;
        let body = move || {
            let drained = LocalSet::new().block_on(&runtime, work.run());
            runtime.shutdown_timeout(BLOCKING_TIMEOUT);
            drained
        };
        let thread =
            std::thread::Builder::new().name("upload".into()).spawn(body).map_err(failed)?;
        Ok(Uploader { stop: Some(stop), thread: Some(thread), ticks, _lease })
    }

    /// The signal by which other threads ask for a tick.
    pub fn ticks(&self) -> Arc<CutSignal> {
        Arc::clone(&self.ticks)
    }

    /// Copies the rest of the logs, which the shards have closed, and stops the thread.
    pub fn finish(mut self, last: Inventory) -> Result<(), String> {
        // The send fails only if the thread has panicked.
        let _ = self.stop.take().map(|stop| stop.send(last));
        let joined = self.thread.take().and_then(|thread| thread.join().ok());
        joined.unwrap_or_else(|| Err("the upload thread panicked".into()))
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
    drives: Vec<DriveSetup>,
    large_max: usize,
    monitor: RemoteMonitor,
    store: Store,
    committer: Committer,
    mailboxes: UploadMailboxes,
    first_dir: PathBuf,
    health: Health,
    lease_holder: Option<LeaseHolder>,
    gate: Option<Arc<LeaseGate>>,
    stopped: oneshot::Receiver<Inventory>,
}

impl UploadThread {
    /// Also returns the channel that ends [`UploadThread::run`], with the last inventory.
    pub fn new(
        params: UploadParams<'_>,
        store: Store,
    ) -> Result<(UploadThread, oneshot::Sender<Inventory>), String> {
        let UploadParams { config, first_dir, dirs, drives, large_max, monitor, control, shards } =
            params;
        let for_role = store.for_role(config.standby_after);
        let mut committer = Committer::open(for_role, first_dir).map_err(|e| e.to_string())?;
        committer.set_paired(config.is_standby);
        committer.copy_state_to(dirs);
        if dirs.iter().any(|dir| divergence::has_replace_request(dir)) {
            committer.allow_backup();
        }
        // The last append that a log accepts is acked a little later.
        let lag_max = config.lag_max.map(|most| most - poll_interval(&config));
        let lag_max = lag_max.map(|most| Micros(most.as_micros() as u64));
        let lease_holder = config.standby_after.map(|duration| LeaseHolder {
            duration,
            leader_epoch: committer.leader_epoch(),
            gate: monitor.begin_lease(shards.len()),
            shards: shards.clone(),
            control: control.clone(),
            monitor: monitor.clone(),
        });
        let gate = lease_holder.as_ref().map(|holder| Arc::clone(&holder.gate));
        let mailboxes = UploadMailboxes::attach(control, shards, lag_max, gate.as_ref());
        let mut health = Health::default();
        if let Some(why) = committer.fenced() {
            tracing::error!("{why}");
            mailboxes.fence();
            monitor.role().on_replaced();
            (health.state, health.error) = (RemoteState::Fenced, why.to_owned());
        }
        let (stop, stopped) = oneshot::channel();
        let thread = UploadThread {
            config,
            drives: drives.to_vec(),
            large_max,
            monitor,
            store,
            committer,
            mailboxes,
            first_dir: first_dir.into(),
            health,
            lease_holder,
            gate,
            stopped,
        };
        Ok((thread, stop))
    }

    /// Returns the work of the lease thread, with `--standby-after`.
    pub fn take_lease_holder(&mut self) -> Option<LeaseHolder> {
        self.lease_holder.take()
    }

    pub async fn run(self) -> Result<(), String> {
        let cx = UploadContext {
            url: self.store.url().to_owned(),
            interval: self.config.interval,
            poll: poll_interval(&self.config),
            link: UploadLink::new(self.mailboxes),
            transfers: Transfers::new(self.store, self.drives, self.large_max, self.config.rate),
            jobs: Semaphore::new(JOBS_MAX),
            monitor: self.monitor,
            topics: RefCell::default(),
            first_dir: self.first_dir,
            tick_objects_max: TICK_OBJECTS_PER_UPLOAD * self.large_max,
            head: RefCell::default(),
            state: RefCell::new(RunState::new(self.health)),
            wake_commits: Notify::new(),
            steps_down: self.config.is_standby,
            proofs: RefCell::default(),
            garbage: RefCell::default(),
        };
        let cx = Rc::new(cx);
        let _answers = self.gate.map(|gate| spawn_local(answer_roll_calls(Rc::clone(&cx), gate)));
        run(cx, self.committer, self.stopped).await
    }
}

/// Shows that this thread is not stuck in a system call. Between the end of the shards and the last
/// tick it waits for the control thread, which may be, so it does not answer then.
async fn answer_roll_calls(cx: Rc<UploadContext>, gate: Arc<LeaseGate>) {
    loop {
        gate.answer_for_uploads().await;
        while gate.attendance() == Attendance::Ended && !cx.link.is_closed() {
            sleep(cx.poll).await;
        }
    }
}

fn poll_interval(config: &RemoteConfig) -> Duration {
    POLL_MAX.min(config.interval / 4)
}

async fn run(
    cx: Rc<UploadContext>,
    committer: Committer,
    stopped: oneshot::Receiver<Inventory>,
) -> Result<(), String> {
    let background =
        [spawn_local(survey::run(Rc::clone(&cx))), spawn_local(deletions::run(Rc::clone(&cx)))];
    spawn_local(commits::run(Rc::clone(&cx), committer));
    let journal = spawn_local(journal::run(Rc::clone(&cx)));
    let Ok(last) = stopped.await else { return Ok(()) };
    background.iter().for_each(|task| task.abort());
    // Even a successor waits for the last tick, while it has only the lease.
    cx.link.close();
    cx.update(last);
    let drained = drain::run(&cx, || journal.is_finished()).await;
    if !cx.monitor.role().has_resigned() {
        return drained;
    }
    let loss = drained.err().map_or(String::new(), |error| format!("; {error}"));
    Err(format!(
        "another server has taken {} over{loss}. Start this server again: it becomes the standby",
        cx.url
    ))
}
