//! The state of tiered storage, which the upload thread publishes for Stats requests and metrics.

use std::cmp::Reverse;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use super::host::{host, now};
use super::lease::LeaseStatus;
use super::role::{Role, StandbyStatus};
use super::store::StoreCounters;
use crate::access::{Operation, Resource};
use crate::messages::lease::LeaseGate;
use crate::metadata::catalogue::TopicEntry;
use crate::metadata::rights::Rights;
use crate::protocol::stats::{CopiedPartition, PARTITIONS_MAX, RemoteResponse};
use crate::types::Micros;

/// A status that is overdue by more than this says that its thread hangs.
const OVERDUE_MAX: Duration = Duration::from_secs(10);

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum RemoteState {
    /// The first commit of this run has not ended yet.
    #[default]
    Starting,
    Ok,
    Unreachable,
    Denied,
    /// An operator must act: the error says how.
    Failed,
    Fenced,
}

impl RemoteState {
    pub const NAMES: [&str; 6] = ["starting", "ok", "unreachable", "denied", "failed", "fenced"];

    pub fn name(self) -> &'static str {
        RemoteState::NAMES[self as usize]
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RemoteStatus {
    pub state: RemoteState,
    pub error: String,
    pub commits: u64,
    pub partitions: Vec<PartitionStatus>,
    /// The time at which the next status is due.
    pub next_at: Option<Instant>,
}

#[derive(Clone, Debug)]
pub(crate) struct PartitionStatus {
    pub topic: Arc<TopicEntry>,
    pub error: String,
    /// The numbers. Its two texts are empty.
    pub row: CopiedPartition<'static>,
}

impl RemoteStatus {
    pub fn lag_ms(&self) -> u64 {
        self.partitions.iter().map(|one| one.row.lag_ms).max().unwrap_or(0)
    }

    pub fn pending_bytes(&self) -> u64 {
        self.partitions.iter().map(|one| one.row.pending_bytes).sum()
    }

    /// Lists the partitions of `topic`, or of all topics if it is empty, as far as the client may
    /// describe them.
    pub fn response<'a>(
        &'a self,
        url: &'a str,
        topic: &str,
        rights: &Rights,
    ) -> RemoteResponse<'a> {
        let is_visible = |p: &&PartitionStatus| {
            rights.allows(Operation::Describe, Resource::Topic(&p.topic.name))
        };
        let visible = self.partitions.iter().filter(is_visible);
        // The error may name an object, and so its topic.
        let shows_error = self.error.is_empty() || visible.clone().count() == self.partitions.len();
        let wanted = visible.filter(|p| topic.is_empty() || p.topic.name == topic);
        let rows =
            wanted.map(|p| CopiedPartition { topic: &p.topic.name, error: &p.error, ..p.row });
        let mut partitions: Vec<_> = rows.collect();
        let of = partitions.len() as u32;
        partitions.sort_by_key(|row| (row.error.is_empty(), Reverse(row.lag_ms)));
        partitions.truncate(usize::from(PARTITIONS_MAX));
        partitions.sort_by_key(|row| (row.topic, row.partition));
        let (lag_ms, pending_bytes) = (self.lag_ms(), self.pending_bytes());
        let error = if shows_error { &self.error } else { "the server's log has the error" };
        let state = self.state.name();
        RemoteResponse { url, state, error, lag_ms, pending_bytes, of, partitions }
    }
}

/// The role, the latest status and the store's counters, shared among threads.
#[derive(Clone)]
pub(crate) struct RemoteMonitor {
    url: Arc<str>,
    status: Arc<Mutex<Arc<RemoteStatus>>>,
    counters: Arc<StoreCounters>,
    role: Arc<Mutex<Role>>,
    /// This is set before the shards of a server with `--standby-after` serve.
    lease: Arc<OnceLock<Arc<LeaseGate>>>,
    /// The fenced directories that had acked records at the start.
    salvage_dirs: Arc<Mutex<Vec<PathBuf>>>,
}

impl RemoteMonitor {
    pub fn new(url: &str) -> RemoteMonitor {
        RemoteMonitor {
            url: url.into(),
            status: Arc::default(),
            counters: Arc::default(),
            role: Arc::default(),
            lease: Arc::default(),
            salvage_dirs: Arc::default(),
        }
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the last status, with the troubles that the upload thread cannot know or report.
    pub fn status(&self) -> Arc<RemoteStatus> {
        let mut status = Arc::clone(&self.status.lock().unwrap_or_else(PoisonError::into_inner));
        let overdue = status.next_at.map(|at| at.elapsed()).filter(|it| *it > OVERDUE_MAX);
        let stall = overdue.map(|time| {
            let rows = Arc::make_mut(&mut status).partitions.iter_mut();
            rows.for_each(|one| one.row.lag_ms += time.as_millis() as u64);
            let seconds = time.as_secs();
            format!("nothing was copied for {seconds} s, because a drive or a thread hangs")
        });
        // An unfit owner's own error says more.
        let lease_trouble =
            self.role().lease_status().trouble().filter(|_| status.error.is_empty());
        if let Some(error) = stall.or(lease_trouble) {
            let status = Arc::make_mut(&mut status);
            (status.state, status.error) = (RemoteState::Failed, error);
        }
        if let Some(advice) =
            salvage_advice(&self.salvage_dirs()).filter(|_| status.error.is_empty())
        {
            Arc::make_mut(&mut status).error = advice;
        }
        status
    }

    pub(super) fn set_salvage_dirs(&self, dirs: Vec<PathBuf>) {
        *self.salvage_dirs.lock().unwrap_or_else(PoisonError::into_inner) = dirs;
    }

    /// The fenced directories with acked records that the operator has not removed yet.
    pub fn salvage_dirs(&self) -> Vec<PathBuf> {
        let dirs = self.salvage_dirs.lock().unwrap_or_else(PoisonError::into_inner).clone();
        dirs.into_iter().filter(|dir| dir.exists()).collect()
    }

    /// Returns `None` without `--standby-after`.
    pub fn lease_status(&self) -> Option<LeaseStatus> {
        self.lease.get().map(|_| self.role().lease_status().clone())
    }

    pub fn publish(&self, status: RemoteStatus) {
        *self.status.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(status);
    }

    /// The lock is held for one call.
    pub(super) fn role(&self) -> MutexGuard<'_, Role> {
        self.role.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn is_fenced(&self) -> bool {
        self.role().is_fenced()
    }

    /// Returns the gate of the lease, which is closed at first.
    pub(super) fn begin_lease(&self, shards: usize) -> Arc<LeaseGate> {
        Arc::clone(self.lease.get_or_init(|| Arc::new(LeaseGate::new(shards))))
    }

    /// Ends the lease for the shards. Returns false if the server has resigned before.
    pub(super) fn resign(&self) -> bool {
        let is_first = self.role().resign();
        self.lease.get().inspect(|gate| _ = gate.set(Micros(0), true));
        is_first
    }

    /// Returns a sentence if the server's role keeps it from serving.
    pub fn why_unready(&self) -> Option<&'static str> {
        let has_no_lease =
            self.lease.get().is_some_and(|it| host().boot_time() >= it.valid_until());
        match &*self.role() {
            role if role.standby().is_some() => Some("the server is a standby\n"),
            role if role.is_fenced() => Some("the bucket belongs to another server\n"),
            role if role.has_unfit_store() => Some("the store has no safe conditional writes\n"),
            _ if has_no_lease => Some("the server has no lease on the bucket\n"),
            // The proxy's configuration looks for the first word.
            role => matches!(role.lease_status(), LeaseStatus::Unfit(_))
                .then_some("unfit: the server serves what it can, until a standby takes over\n"),
        }
    }

    /// Returns `None` unless the server is a standby at the moment.
    pub fn standby(&self) -> Option<StandbyStatus> {
        self.role().standby().cloned()
    }

    pub fn update_standby(&self, change: impl FnOnce(&mut StandbyStatus)) {
        self.role().update_standby(now(), change);
    }

    pub fn counters(&self) -> &Arc<StoreCounters> {
        &self.counters
    }
}

/// Returns `None` for no directories.
pub(crate) fn salvage_advice(dirs: &[PathBuf]) -> Option<String> {
    let shown = Vec::from_iter(dirs.iter().map(|dir| dir.display().to_string())).join(" ");
    (!dirs.is_empty()).then(|| {
        format!("Records that a failover has lost await salvage: ringlog remote salvage {shown}")
    })
}

impl std::fmt::Debug for RemoteMonitor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.status().fmt(f)
    }
}
