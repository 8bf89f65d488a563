//! Drives the [`OwnerLease`]. It has a thread and a connection of its own, so it waits for no
//! upload, no disk and not for the control thread.

use std::cell::Cell;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::thread::JoinHandle;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::{Either, pending, select};
use futures_util::stream::FuturesUnordered;
use tokio::sync::oneshot;

use super::owner::{LeaseStatus, LeaseTerms, OwnerLease, RollCall};
use super::{read, replace};
use crate::format::remote::{Lease, LeaseState};
use crate::messages::lease::{Attendance, LeaseGate};
use crate::messages::{ShardBox, ToDispatcher};
use crate::server::remote::commit::has_test_write;
use crate::server::remote::host::{host, sleep, timeout};
use crate::server::remote::socket::RoleSocket;
use crate::server::remote::status::RemoteMonitor;
use crate::server::remote::step_down::step_down;
use crate::server::remote::store::{ETag, Store, StoreError, StoreErrorKind};
use crate::throttle::log_seldom;
use crate::types::Micros;

/// An attempt is given up after the lease's duration, or after this time.
const ATTEMPT_TIME_MAX: Duration = Duration::from_secs(30);
/// A server that exits waits this long for the release of its lease.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(1);
const RELEASE_POLL_INTERVAL: Duration = Duration::from_millis(2);

pub(in crate::server::remote) struct LeaseHolder {
    pub duration: Duration,
    /// The leader epoch of the root that the server owns.
    pub leader_epoch: i32,
    pub gate: Arc<LeaseGate>,
    pub shards: Vec<ShardBox>,
    pub control: SyncSender<ToDispatcher>,
    pub monitor: RemoteMonitor,
}

/// Dropping this ends the renewals.
pub(in crate::server::remote) struct LeaseThread {
    end: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
    _socket: Option<RoleSocket>,
}

impl LeaseThread {
    /// The thread also answers `ringlog remote status` in `dir`, which works without a lease.
    pub fn start(holder: LeaseHolder, store: Store, dir: &Path) -> std::io::Result<LeaseThread> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let socket = runtime.block_on(async { RoleSocket::of_owner(dir, holder.monitor.clone()) });
        let _socket = socket.inspect_err(|why| tracing::warn!("{why}")).ok();
        let (end, ended) = oneshot::channel();
        let body = move || {
            runtime.block_on(holder.run(store, ended));
            runtime.shutdown_background();
        };
        let thread = std::thread::Builder::new().name("lease".into()).spawn(body)?;
        Ok(LeaseThread { end: Some(end), thread: Some(thread), _socket })
    }
}

impl Drop for LeaseThread {
    fn drop(&mut self) {
        drop(self.end.take());
        // The thread has already reported any panic, and the lease then ran out.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

enum AttemptOutcome {
    Written {
        sent_at: Micros,
        tag: ETag,
    },
    Successor,
    /// With `confirmed_at`, a read of that time has found the lease ours and unchallenged.
    Failed {
        error: StoreError,
        confirmed_at: Option<Micros>,
    },
}

impl LeaseHolder {
    /// Renews from the moment at which the shards serve, until the sender of `ended` is dropped.
    pub async fn run(self, store: Store, ended: oneshot::Receiver<()>) {
        let owes_release = Cell::new(false);
        let exit = async {
            let _is_dropped = ended.await;
            let release = async {
                while owes_release.get() {
                    sleep(RELEASE_POLL_INTERVAL).await;
                }
            };
            timeout(RELEASE_TIMEOUT, release).await;
        };
        select(pin!(self.renew(&store, &owes_release)), pin!(exit)).await;
    }

    async fn await_attendance(&self, is_enough: impl Fn(Attendance) -> bool) {
        while !is_enough(self.gate.attendance()) {
            self.gate.next_answer().await;
        }
    }

    /// Returns only if the server has been replaced.
    async fn renew(&self, store: &Store, owes_release: &Cell<bool>) {
        self.await_attendance(|it| it != Attendance::Incomplete).await;
        // A server that has never served must not look alive.
        if self.gate.attendance() == Attendance::Ended {
            return;
        }
        let mut lease = OwnerLease::new(self.duration, host().boot_time());
        // The tag is the version of our last write, unless another may have followed it.
        let (mut attempts, mut tag, mut shards) = (FuturesUnordered::new(), None, None);
        while !self.monitor.is_fenced() {
            let (now, attendance) = (host().boot_time(), self.gate.attendance());
            let has_just_ended = attendance == Attendance::Ended && shards != Some(attendance);
            if now >= lease.check_at() || has_just_ended || shards.is_none() {
                let call = self.call_roll();
                shards = Some(call.shards);
                if lease.on_check(call, now) {
                    attempts.clear();
                }
            }
            if let Some(terms) = lease.begin_attempt(now) {
                attempts.push(self.attempt_in_time(store, terms, tag.take()));
            }
            self.publish(&lease, now);
            owes_release.set(lease.owes_release());
            let news = async {
                let end = self.await_attendance(|it| it == Attendance::Ended && shards != Some(it));
                let next = async {
                    if attempts.is_empty() { pending().await } else { attempts.next().await }
                };
                match select(pin!(next), pin!(end)).await {
                    Either::Left((done, _)) => done,
                    Either::Right(_) => None,
                }
            };
            let wait = Duration::from_micros(lease.deadline(now).since(now).0);
            match timeout(wait, news).await.flatten() {
                None => {}
                Some((AttemptOutcome::Written { sent_at, tag: new }, _)) => {
                    attempts.clear();
                    tag = Some(new);
                    lease.on_written(sent_at);
                }
                Some((AttemptOutcome::Failed { error, confirmed_at }, began)) => {
                    log_seldom!(warn, "the lease is not renewed: {error}");
                    lease.on_failure(error.message, began);
                    confirmed_at.into_iter().for_each(|at| lease.on_confirmed(at));
                }
                Some((AttemptOutcome::Successor, _)) if shards == Some(Attendance::Ended) => return,
                Some((AttemptOutcome::Successor, _)) => break,
            }
        }
        owes_release.set(false);
        self.gate.set(Micros(0), true);
        self.shards.iter().for_each(ShardBox::wake);
        if self.gate.attendance() != Attendance::Ended {
            step_down(&self.monitor, &self.control).await;
        }
    }

    /// Reads the answers to the last roll call, and begins the next one if they are complete.
    fn call_roll(&self) -> RollCall {
        let (shards, is_copy_stuck) = (self.gate.attendance(), self.monitor.role().is_copy_stuck());
        let is_degraded = shards == Attendance::Fit && self.monitor.role().is_degraded();
        let shards = if is_degraded { Attendance::Degraded } else { shards };
        let is_complete = shards != Attendance::Incomplete && self.gate.has_upload_answer();
        if is_complete {
            self.gate.begin_roll_call();
            self.shards.iter().for_each(ShardBox::wake);
        }
        RollCall { shards, is_complete, is_copy_stuck }
    }

    /// Tells the shards until when they may serve, and the operator why they may not.
    fn publish(&self, lease: &OwnerLease, now: Micros) {
        let (status, mut role) = (lease.status(now), self.monitor.role());
        // The upload thread closes the gate after it has changed the role.
        let is_lapsed = matches!(status, LeaseStatus::Lapsed(_));
        let has_changed = !role.has_resigned() && self.gate.set(lease.valid_until(), is_lapsed);
        let (trouble, name) = (status.trouble(), status.name());
        let before = role.replace_lease_status(status);
        drop(role);
        if has_changed {
            self.shards.iter().for_each(ShardBox::wake);
        }
        match trouble {
            Some(trouble) if before.name() != name => tracing::error!("{trouble}"),
            None if before.trouble().is_some() => {
                tracing::info!("this server holds the lease again, and is fit to serve")
            }
            _ => {}
        }
    }

    /// Also returns the time at which the attempt began.
    async fn attempt_in_time(
        &self,
        store: &Store,
        terms: LeaseTerms,
        tag: Option<ETag>,
    ) -> (AttemptOutcome, Micros) {
        let (began, time) = (host().boot_time(), self.duration.min(ATTEMPT_TIME_MAX));
        let silence = || StoreError::new(StoreErrorKind::Unreachable, "the store does not answer");
        let outcome = timeout(time, self.attempt(store, terms, tag)).await.ok_or_else(silence);
        let failed = |error| AttemptOutcome::Failed { error, confirmed_at: None };
        (outcome.flatten().unwrap_or_else(failed), began)
    }

    async fn attempt(
        &self,
        store: &Store,
        LeaseTerms { state, duration }: LeaseTerms,
        mut tag: Option<ETag>,
    ) -> Result<AttemptOutcome, StoreError> {
        loop {
            let (read_at, is_read, mut found) = (host().boot_time(), tag.is_none(), None);
            if is_read {
                (found, tag) = read(store).await?.unzip();
            }
            if found.is_some_and(|it: Lease| it.excludes(self.leader_epoch)) {
                return Ok(AttemptOutcome::Successor);
            }
            let (sent_at, lease) =
                (host().boot_time(), Lease::new(state, self.leader_epoch, duration));
            let error = match replace(store, lease, tag.take().as_ref()).await {
                Ok(tag) => return Ok(AttemptOutcome::Written { sent_at, tag }),
                Err(error) if error.kind == StoreErrorKind::Precondition && !is_read => continue,
                Err(error) => error,
            };
            let is_ours = |it: &Lease| {
                it.state == LeaseState::Serving && it.leader_epoch == self.leader_epoch
            };
            let is_confirmed = match found.filter(|it| is_ours(it) && error.is_refusal()) {
                Some(own) => has_test_write(store, own.id).await.is_ok_and(|is_there| !is_there),
                None => false,
            };
            let confirmed_at = is_confirmed.then_some(read_at);
            return Ok(AttemptOutcome::Failed { error, confirmed_at });
        }
    }
}
