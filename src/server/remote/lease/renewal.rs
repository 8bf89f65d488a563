//! Renews the owner's lease. It has a thread and a connection of its own, so it waits for no
//! upload, no disk and not for the control thread.

use std::cell::Cell;
use std::pin::pin;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::thread::JoinHandle;
use std::time::Duration;

use futures_util::future::select;
use tokio::sync::oneshot;

use super::{RENEWALS, read, replace};
use crate::format::remote::{Lease, LeaseState};
use crate::server::remote::host::{host, sleep, timeout};
use crate::server::remote::role::Resignation;
use crate::server::remote::status::RemoteMonitor;
use crate::server::remote::step_down::step_down;
use crate::server::remote::store::{ETag, Store, StoreError, StoreErrorKind};
use crate::shard::lease::{Attendance, LeaseGate};
use crate::shard::mailbox::{FromShard, ShardBox};
use crate::throttle::log_seldom;
use crate::types::Micros;

/// The owner gives up this part (1/n) of each lease, because two clocks differ in their rates.
const DRIFT_PART: u64 = 16;
/// A shard hangs if it has not answered for this many whole periods between renewals. They are
/// counted and not timed, so that a pause of the whole process is no hang.
const SILENT_PERIODS_MAX: u32 = 2;
/// A failed renewal is repeated after this part (1/n) of the period, or sooner.
const RETRY_PART: u32 = 4;
const RETRY_MAX: Duration = Duration::from_secs(1);
/// A server that exits waits this long for the release of its lease.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(1);
const RELEASE_POLL_INTERVAL: Duration = Duration::from_millis(2);

pub(in crate::server::remote) struct LeaseHolder {
    pub duration: Duration,
    /// The leader epoch of the root that the server owns.
    pub leader_epoch: i32,
    pub gate: Arc<LeaseGate>,
    pub shards: Vec<ShardBox>,
    pub control: SyncSender<FromShard>,
    pub monitor: RemoteMonitor,
}

/// Dropping this ends the renewals.
pub(in crate::server::remote) struct LeaseThread {
    end: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl LeaseThread {
    pub fn start(holder: LeaseHolder, store: Store) -> std::io::Result<LeaseThread> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (end, ended) = oneshot::channel();
        let body = move || {
            runtime.block_on(holder.run(store, ended));
            runtime.shutdown_background();
        };
        let thread = std::thread::Builder::new().name("lease".into()).spawn(body)?;
        Ok(LeaseThread { end: Some(end), thread: Some(thread) })
    }
}

impl Drop for LeaseThread {
    fn drop(&mut self) {
        drop(self.end.take());
        // The thread has already reported any panic, and the lease then ran out.
        let _ = self.thread.take().map(JoinHandle::join);
    }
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
        let mut renewals = Renewals { holder: &self, store, tag: None, silent_periods: 0 };
        select(pin!(renewals.run(&owes_release)), pin!(exit)).await;
    }

    async fn await_attendance(&self, is_enough: impl Fn(Attendance) -> bool) {
        while !is_enough(self.gate.attendance()) {
            self.gate.next_answer().await;
        }
    }

    fn wake_shards(&self) {
        self.shards.iter().for_each(ShardBox::wake);
    }
}

struct Renewals<'a> {
    holder: &'a LeaseHolder,
    store: Store,
    /// The version of our last write. `None` while it is uncertain which lease the bucket has.
    tag: Option<ETag>,
    silent_periods: u32,
}

impl Renewals<'_> {
    async fn run(&mut self, owes_release: &Cell<bool>) {
        let LeaseHolder { duration, gate, control, monitor, .. } = self.holder;
        self.holder.await_attendance(|it| it != Attendance::Incomplete).await;
        // A server that has never served must not look alive.
        if gate.attendance() == Attendance::Ended {
            return;
        }
        let (period, mut ends_at) = (*duration / RENEWALS, after(host().boot_time(), *duration));
        while !monitor.is_fenced() {
            let began = host().boot_time();
            let state = self.take_roll_call(period).await;
            owes_release.set(true);
            let renewed = self.renew_in_time(state, period, &mut ends_at).await;
            let is_released = state == LeaseState::Released;
            owes_release.set(!is_released);
            let resignation = match renewed {
                Ok(false) if is_released => return,
                Ok(false) => Resignation::Replaced,
                Ok(true) if began >= ends_at && !is_released => Resignation::CopyStuck,
                Err(error) if began >= ends_at && !is_released => {
                    Resignation::CutOff(error.message)
                }
                _ => {
                    let spent = Duration::from_micros(host().boot_time().since(began).0);
                    let ended =
                        self.holder.await_attendance(|it| it == Attendance::Ended && !is_released);
                    timeout(period.saturating_sub(spent), ended).await;
                    continue;
                }
            };
            return step_down(monitor, control, resignation).await;
        }
    }

    /// Returns what the next lease is to say.
    async fn take_roll_call(&mut self, period: Duration) -> LeaseState {
        let LeaseHolder { gate, monitor, .. } = self.holder;
        if gate.attendance() == Attendance::Incomplete {
            self.silent_periods += 1;
        } else {
            self.silent_periods = 0;
            gate.begin_roll_call();
            self.holder.wake_shards();
            let answers = self.holder.await_attendance(|it| it != Attendance::Incomplete);
            timeout(RETRY_MAX.min(period / RETRY_PART), answers).await;
        }
        let why = match gate.attendance() {
            Attendance::Ended => return LeaseState::Released,
            Attendance::Degraded => "a copied partition is offline",
            Attendance::Incomplete if self.silent_periods >= SILENT_PERIODS_MAX => "a shard hangs",
            _ if monitor.role().is_copy_stuck() => "the logs cannot be read for their copy",
            _ => return LeaseState::Serving,
        };
        log_seldom!(error, "{why}, so this server asks a standby to take over");
        LeaseState::Unfit
    }

    /// Repeats a failed renewal for one period. An error means that the last attempt has failed.
    /// Returns false if a successor has the lease.
    async fn renew_in_time(
        &mut self,
        state: LeaseState,
        period: Duration,
        ends_at: &mut Micros,
    ) -> Result<bool, StoreError> {
        let until = after(host().boot_time(), period);
        loop {
            let began = host().boot_time();
            // A request that stalls must leave time for another.
            let patience = Duration::from_micros(ends_at.since(began).0).clamp(period, 2 * period);
            let error = match timeout(patience, self.renew(state, ends_at)).await {
                Some(Ok(is_ours)) => return Ok(is_ours),
                Some(Err(error)) => error,
                None => StoreError::new(StoreErrorKind::Unreachable, "the store does not answer"),
            };
            log_seldom!(warn, "the lease is not renewed: {error}");
            if host().boot_time() >= until {
                return Err(error);
            }
            sleep(RETRY_MAX.min(period / RETRY_PART)).await;
        }
    }

    async fn renew(&mut self, state: LeaseState, ends_at: &mut Micros) -> Result<bool, StoreError> {
        let LeaseHolder { leader_epoch, gate, monitor, .. } = self.holder;
        // A shorter lease lets a standby take over sooner.
        let duration = self.holder.duration / if state == LeaseState::Unfit { 2 } else { 1 };
        let (mut current, mut is_read) = (self.tag.take(), false);
        loop {
            if current.is_none() {
                let found = read(&self.store).await?;
                if found.as_ref().is_some_and(|(lease, _)| lease.excludes(*leader_epoch)) {
                    return Ok(false);
                }
                (current, is_read) = (found.map(|(_, tag)| tag), true);
            }
            let end = after(host().boot_time(), duration);
            gate.set_valid_until(gate.valid_until().min(end));
            let lease = Lease::new(state, *leader_epoch, duration);
            match replace(&self.store, lease, current.take().as_ref()).await {
                Err(error) if error.kind == StoreErrorKind::Precondition && !is_read => continue,
                written => self.tag = Some(written?),
            }
            // Acks would widen the loss of a failover for as long as no standby comes.
            if monitor.role().may_ack() {
                *ends_at = end;
                gate.set_valid_until(end);
                self.holder.wake_shards();
            }
            return Ok(true);
        }
    }
}

/// The end, for its holder, of a lease that is sent at `sent_at`.
fn after(sent_at: Micros, duration: Duration) -> Micros {
    let micros = duration.as_micros() as u64;
    sent_at.plus(Micros(micros - micros / DRIFT_PART))
}
