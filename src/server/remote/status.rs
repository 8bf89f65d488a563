//! The state of tiered storage, which the upload thread publishes for Stats requests and metrics.

use std::cmp::Reverse;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::host::now;
use super::role::{Role, StandbyStatus};
use super::store::StoreCounters;
use crate::access::{Operation, Resource};
use crate::protocol::stats::{CopiedPartition, PARTITIONS_MAX, RemoteResponse};
use crate::shard::catalogue::TopicEntry;
use crate::shard::guard::Rights;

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

#[derive(Debug, Default)]
pub(crate) struct RemoteStatus {
    pub state: RemoteState,
    pub error: String,
    pub commits: u64,
    pub partitions: Vec<PartitionStatus>,
}

#[derive(Debug)]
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
}

impl RemoteMonitor {
    pub fn new(url: &str) -> RemoteMonitor {
        RemoteMonitor {
            url: url.into(),
            status: Arc::default(),
            counters: Arc::default(),
            role: Arc::default(),
        }
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    pub fn status(&self) -> Arc<RemoteStatus> {
        Arc::clone(&self.status.lock().unwrap_or_else(PoisonError::into_inner))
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

impl std::fmt::Debug for RemoteMonitor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.status().fmt(f)
    }
}
