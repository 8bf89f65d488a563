//! The state of the upload thread as a whole: how each task fares, and what this run has written.
//! It does no I/O and reads no clock.

use crate::server::remote::status::RemoteState;
use crate::server::remote::store::{StoreError, StoreErrorKind};

/// The result of a task's last attempt.
#[derive(Clone, Default)]
pub(super) struct Health {
    pub state: RemoteState,
    pub error: String,
}

impl Health {
    pub const OK: Health = Health { state: RemoteState::Ok, error: String::new() };

    pub fn of(error: &StoreError) -> Health {
        let state = match error.kind {
            StoreErrorKind::Unreachable | StoreErrorKind::Throttled => RemoteState::Unreachable,
            StoreErrorKind::Denied | StoreErrorKind::Full => RemoteState::Denied,
            _ => RemoteState::Failed,
        };
        Health { state, error: error.to_string() }
    }
}

/// The counts of the changes to the topics, and to the users and ACLs.
#[derive(Copy, Clone, Default, PartialEq, Eq)]
pub(super) struct Revision {
    /// Zero until the first inventory has come.
    pub topics: u64,
    pub access: u64,
}

pub(super) struct RunState {
    commits: Health,
    journal: Health,
    deletions: Health,
    /// No tick is written, because it would release remote acks that nothing can restore.
    has_lost_root: bool,
    /// The revision that the ticks of this run have written.
    journaled: Option<Revision>,
    /// The number of ticks and roots that this run has written.
    writes: u64,
    /// An overdue tick is still uploading. A commit of the root then shows that the server lives.
    is_tick_advancing: bool,
    /// The shutdown waits for no more segments.
    has_drained: bool,
}

impl RunState {
    pub fn new(commits: Health) -> RunState {
        RunState {
            commits,
            journal: Health::default(),
            deletions: Health::OK,
            has_lost_root: false,
            journaled: None,
            writes: 0,
            is_tick_advancing: false,
            has_drained: false,
        }
    }

    /// The state of the commits or, if they succeed, of the ticks.
    pub fn health(&self) -> &Health {
        if self.do_commits_succeed() { &self.journal } else { &self.commits }
    }

    pub fn deletion_health(&self) -> &Health {
        &self.deletions
    }

    pub fn do_commits_succeed(&self) -> bool {
        self.commits.state == RemoteState::Ok
    }

    /// No segment is uploaded while commits fail or the store is down. That saves disk reads.
    pub fn may_upload(&self) -> bool {
        let is_down = matches!(self.journal.state, RemoteState::Unreachable | RemoteState::Denied);
        self.do_commits_succeed() && !is_down
    }

    /// This and the next return true if the server's state has changed.
    pub fn on_commit_attempt(&mut self, health: Health) -> bool {
        let before = self.health().state;
        self.has_lost_root &= health.state != RemoteState::Ok;
        self.commits = health;
        self.health().state != before
    }

    pub fn on_tick_attempt(&mut self, health: Health) -> bool {
        let before = self.health().state;
        self.journal = health;
        self.health().state != before
    }

    pub fn on_root_vanished(&mut self) {
        self.has_lost_root = true;
    }

    pub fn has_lost_root(&self) -> bool {
        self.has_lost_root
    }

    pub fn on_deletion_attempt(&mut self, health: Health) {
        self.deletions = health;
    }

    pub fn journaled(&self) -> Option<Revision> {
        self.journaled
    }

    pub fn on_journaled(&mut self, revision: Revision) {
        self.journaled = Some(revision);
    }

    pub fn writes(&self) -> u64 {
        self.writes
    }

    /// A tick or a root is in the bucket.
    pub fn on_written(&mut self) {
        self.writes += 1;
    }

    /// A data object of a large tick is in the bucket.
    pub fn on_tick_object(&mut self, is_overdue: bool) {
        self.is_tick_advancing = is_overdue;
    }

    /// Returns true once if a commit has to stand in for an overdue tick.
    pub fn take_overdue_tick(&mut self) -> bool {
        std::mem::take(&mut self.is_tick_advancing)
    }

    pub fn has_drained(&self) -> bool {
        self.has_drained
    }

    pub fn on_drained(&mut self) {
        self.has_drained = true;
    }
}
