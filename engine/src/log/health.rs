//! Tracks whether a log accepts appends, and resumes them after a resource shortage.
//!
//! When a write or an open fails for lack of space, descriptors or memory, the log waits for its
//! operations in flight, rolls the unwritten appends back and rejects new ones until a retry is
//! due. Any other I/O error poisons the log: it rejects appends until a restart.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use super::context::Context;
use super::error::{AckError, AppendError, SHORTAGE_RETRY_US, Shortage};
use super::op_sink::Task;
use crate::io::{Errno, Op, Outcome};
use crate::throttle::log_seldom;
use crate::types::Micros;

/// The delay before appends are retried on a full disk.
const RETRY_US: u64 = 1_000_000;

/// The state of a partition, which determines whether it accepts appends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartitionState {
    Open,
    /// Recovery could not finish its repairs, so the log only serves reads.
    ReadOnly,
    /// The disk is full. Appends are rejected until there is space again.
    NoSpace,
    /// A write or flush failed at this position. Appends are rejected until a restart.
    Poisoned {
        path: PathBuf,
        pos: u64,
        errno: Errno,
    },
}

/// The progress of a log's recovery from a shortage.
#[derive(Debug)]
enum Phase {
    /// No resource is short.
    Normal,
    /// Waits for the operations in flight, and submits no new ones.
    Draining,
    /// Runs the rollback's operations, one at a time.
    RollingBack {
        steps: VecDeque<Op>,
        in_flight: bool,
        /// The retry time of a step that found no descriptor or memory.
        not_before: Micros,
    },
    /// Rejects appends until this time.
    Backoff { until: Micros },
    /// Accepts appends again. The first write that completes proves that there is space.
    Probing,
}

/// The state of a rollback after one of its steps.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum RollbackStatus {
    Pending,
    /// The active segment's file is truncated to its written records, and synced.
    Done,
    Failed(Errno),
}

#[derive(Debug)]
pub(super) struct Health {
    state: PartitionState,
    phase: Phase,
    /// The most recent shortage.
    shortage: Shortage,
}

impl Health {
    pub fn new(read_only: bool) -> Health {
        Health {
            state: if read_only { PartitionState::ReadOnly } else { PartitionState::Open },
            phase: Phase::Normal,
            shortage: Shortage::Space,
        }
    }

    pub fn state(&self) -> &PartitionState {
        &self.state
    }

    pub fn is_open(&self) -> bool {
        self.state == PartitionState::Open
    }

    /// Returns true if the log is open and not recovering from a shortage.
    #[inline]
    pub fn is_healthy(&self) -> bool {
        matches!((&self.state, &self.phase), (PartitionState::Open, Phase::Normal))
    }

    pub fn is_read_only(&self) -> bool {
        self.state == PartitionState::ReadOnly
    }

    pub fn is_poisoned(&self) -> bool {
        matches!(self.state, PartitionState::Poisoned { .. })
    }

    /// Returns true if the log may change its files: it is neither read-only nor poisoned.
    pub fn is_writable(&self) -> bool {
        matches!(self.state, PartitionState::Open | PartitionState::NoSpace)
    }

    /// Returns true if writes and flushes may be submitted: no rollback or backoff is in progress.
    pub fn allows_io(&self) -> bool {
        matches!(self.phase, Phase::Normal | Phase::Probing)
    }

    pub fn check_accepts_appends(&self) -> Result<(), AppendError> {
        match self.state {
            PartitionState::Poisoned { .. } => Err(AppendError::Poisoned),
            PartitionState::ReadOnly => Err(AppendError::ReadOnly),
            _ if !self.allows_io() => Err(self.shortage.append_error()),
            PartitionState::Open | PartitionState::NoSpace => Ok(()),
        }
    }

    /// Rejects appends until a restart, because the file's contents are unknown.
    pub fn poison(&mut self, path: PathBuf, pos: u64, errno: Errno) {
        self.state = PartitionState::Poisoned { path, pos, errno };
    }

    /// Stops new I/O after a shortage. The rollback follows when nothing is in flight.
    pub fn begin_shortage(&mut self, shortage: Shortage, dir: &Path) {
        if self.is_poisoned() || self.is_draining() {
            return;
        }
        let dir = dir.display();
        self.shortage = shortage;
        match shortage {
            Shortage::Descriptors => log_seldom!(error, %dir, "appends fail: raise `ulimit -n`"),
            Shortage::Memory => log_seldom!(error, %dir, "appends fail: out of kernel memory"),
            Shortage::Space if self.state == PartitionState::NoSpace => {}
            Shortage::Space => {
                tracing::error!(%dir, "no space: appends are refused");
                self.state = PartitionState::NoSpace;
            }
        }
        self.phase = Phase::Draining;
    }

    pub fn is_draining(&self) -> bool {
        matches!(self.phase, Phase::Draining)
    }

    /// The error for the appends that are rolled back.
    pub fn ack_error(&self) -> AckError {
        self.shortage.ack_error()
    }

    /// Starts a rollback that consists of these operations.
    pub fn begin_rollback(&mut self, steps: VecDeque<Op>, now: Micros) {
        self.phase = if steps.is_empty() {
            self.after_rollback(now)
        } else {
            Phase::RollingBack { steps, in_flight: false, not_before: Micros(0) }
        };
    }

    /// Only a full disk needs a backoff: descriptors and memory are freed all the time.
    fn after_rollback(&self, now: Micros) -> Phase {
        match (self.shortage, &self.state) {
            (Shortage::Space, _) => Phase::Backoff { until: now.plus(Micros(RETRY_US)) },
            (_, PartitionState::NoSpace) => Phase::Probing,
            (_, _) => Phase::Normal,
        }
    }

    /// Submits the next rollback step, or ends the backoff when it is due.
    pub fn plan(&mut self, cx: &mut Context<'_>) {
        match &mut self.phase {
            Phase::RollingBack { in_flight: false, not_before, .. } if cx.now < *not_before => {
                cx.wake.at(*not_before);
            }
            Phase::RollingBack { steps, in_flight: in_flight @ false, .. } => {
                if let Some(op) = steps.pop_front() {
                    cx.out.push(Task::Rollback, op);
                    *in_flight = true;
                }
            }
            Phase::Backoff { until } if cx.now >= *until => self.phase = Phase::Probing,
            Phase::Backoff { until } => cx.wake.at(*until),
            _ => {}
        }
    }

    /// Handles the completion of a rollback step. A failed `fdatasync` is never retried.
    pub fn on_step(
        &mut self,
        op: Op,
        result: Result<Outcome, Errno>,
        now: Micros,
    ) -> RollbackStatus {
        let Phase::RollingBack { steps, in_flight, not_before } = &mut self.phase else {
            unreachable!("a completion belongs to a step")
        };
        *in_flight = false;
        let is_flush = matches!(op, Op::Fdatasync { .. });
        match result {
            Err(errno) if errno.is_resource_limit() && !is_flush => {
                steps.push_front(op);
                *not_before = now.plus(Micros(SHORTAGE_RETRY_US));
                RollbackStatus::Pending
            }
            // Only an unlink returns ENOENT, and then there is nothing to remove.
            Err(errno) if errno != Errno::ENOENT => RollbackStatus::Failed(errno),
            _ if !steps.is_empty() => RollbackStatus::Pending,
            _ => {
                self.phase = self.after_rollback(now);
                RollbackStatus::Done
            }
        }
    }

    /// Backs off, so that the log does not retry its journaled appends in a busy loop.
    pub fn back_off(&mut self, now: Micros) {
        if self.allows_io() {
            self.phase = Phase::Backoff { until: now.plus(Micros(SHORTAGE_RETRY_US)) };
        }
    }

    /// Ends the backoff early, for a log that is closing.
    pub fn end_backoff(&mut self) {
        if let Phase::Backoff { .. } = self.phase {
            self.phase = Phase::Probing;
        }
    }

    /// Notes a completed write, which ends a shortage if it was the probe.
    pub fn on_written(&mut self, dir: &Path) {
        if matches!(self.phase, Phase::Probing) {
            self.phase = Phase::Normal;
            self.state = PartitionState::Open;
            tracing::info!(dir = %dir.display(), "space is available: appends resume");
        }
    }
}
