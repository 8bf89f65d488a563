//! Tracks whether a log accepts appends, and resumes them after a resource shortage.
//!
//! When a write or an open fails for lack of space, descriptors or memory, the log waits for its
//! operations in flight, rolls the unwritten appends back and rejects new ones until a retry is
//! due. Any other I/O error poisons the log: it rejects appends until a restart.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use super::error::{AckError, Refusal, SHORTAGE_RETRY_US, Shortage};
use super::op_sink::Task;
use super::turn::Turn;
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
enum Recovery {
    Fine,
    /// Waits for the operations in flight, and submits no new ones.
    Draining,
    /// Runs the rollback's operations, one at a time.
    Undoing {
        steps: VecDeque<Op>,
        in_flight: bool,
        /// The retry time of a step that found no descriptor or memory.
        not_before: Micros,
    },
    /// Rejects appends until this time.
    Cooling {
        until: Micros,
    },
    /// Accepts appends again. The first write that completes proves that there is space.
    Trying,
}

/// The state of a rollback after one of its steps.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Undone {
    No,
    /// The active segment's file is truncated to its written records, and synced.
    Yes,
    Failed(Errno),
}

#[derive(Debug)]
pub(super) struct Health {
    state: PartitionState,
    recovery: Recovery,
    /// The most recent shortage.
    shortage: Shortage,
}

impl Health {
    pub fn new(read_only: bool) -> Health {
        Health {
            state: if read_only { PartitionState::ReadOnly } else { PartitionState::Open },
            recovery: Recovery::Fine,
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
    pub fn is_fine(&self) -> bool {
        matches!((&self.state, &self.recovery), (PartitionState::Open, Recovery::Fine))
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
    pub fn lets_work(&self) -> bool {
        matches!(self.recovery, Recovery::Fine | Recovery::Trying)
    }

    pub fn admits(&self) -> Result<(), Refusal> {
        match self.state {
            PartitionState::Poisoned { .. } => Err(Refusal::Poisoned),
            PartitionState::ReadOnly => Err(Refusal::ReadOnly),
            _ if !self.lets_work() => Err(self.shortage.refusal()),
            PartitionState::Open | PartitionState::NoSpace => Ok(()),
        }
    }

    /// Rejects appends until a restart, because the file's contents are unknown.
    pub fn poisoned(&mut self, path: PathBuf, pos: u64, errno: Errno) {
        self.state = PartitionState::Poisoned { path, pos, errno };
    }

    /// Stops new I/O after a shortage. [`Health::undo`] follows when nothing is in flight.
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
        self.recovery = Recovery::Draining;
    }

    pub fn is_draining(&self) -> bool {
        matches!(self.recovery, Recovery::Draining)
    }

    /// The error for the appends that are rolled back.
    pub fn ack_error(&self) -> AckError {
        self.shortage.ack_error()
    }

    /// Starts a rollback that consists of these operations.
    pub fn undo(&mut self, steps: VecDeque<Op>, now: Micros) {
        self.recovery = if steps.is_empty() {
            self.after_undo(now)
        } else {
            Recovery::Undoing { steps, in_flight: false, not_before: Micros(0) }
        };
    }

    /// Only a full disk needs a backoff: descriptors and memory are freed all the time.
    fn after_undo(&self, now: Micros) -> Recovery {
        match (self.shortage, &self.state) {
            (Shortage::Space, _) => Recovery::Cooling { until: now.plus(Micros(RETRY_US)) },
            (_, PartitionState::NoSpace) => Recovery::Trying,
            (_, _) => Recovery::Fine,
        }
    }

    /// Submits the next rollback step, or ends the backoff when it is due.
    pub fn plan(&mut self, turn: &mut Turn<'_>) {
        match &mut self.recovery {
            Recovery::Undoing { in_flight: false, not_before, .. } if turn.now < *not_before => {
                turn.wake.at(*not_before);
            }
            Recovery::Undoing { steps, in_flight: in_flight @ false, .. } => {
                if let Some(op) = steps.pop_front() {
                    turn.out.push(Task::TakeBack, op);
                    *in_flight = true;
                }
            }
            Recovery::Cooling { until } if turn.now >= *until => self.recovery = Recovery::Trying,
            Recovery::Cooling { until } => turn.wake.at(*until),
            _ => {}
        }
    }

    /// Handles the completion of a rollback step. A failed `fdatasync` is never retried.
    pub fn done(&mut self, op: Op, result: Result<Outcome, Errno>, now: Micros) -> Undone {
        let Recovery::Undoing { steps, in_flight, not_before } = &mut self.recovery else {
            unreachable!("a completion belongs to a step")
        };
        *in_flight = false;
        let is_flush = matches!(op, Op::Fdatasync { .. });
        match result {
            Err(errno) if errno.is_of_process() && !is_flush => {
                steps.push_front(op);
                *not_before = now.plus(Micros(SHORTAGE_RETRY_US));
                Undone::No
            }
            // Only an unlink returns ENOENT, and then there is nothing to remove.
            Err(errno) if errno != Errno::ENOENT => Undone::Failed(errno),
            _ if !steps.is_empty() => Undone::No,
            _ => {
                self.recovery = self.after_undo(now);
                Undone::Yes
            }
        }
    }

    /// Backs off, so that the log does not retry its journaled appends in a busy loop.
    pub fn pause(&mut self, now: Micros) {
        if self.lets_work() {
            self.recovery = Recovery::Cooling { until: now.plus(Micros(SHORTAGE_RETRY_US)) };
        }
    }

    /// Ends the backoff early, for a log that is closing.
    pub fn try_now(&mut self) {
        if let Recovery::Cooling { .. } = self.recovery {
            self.recovery = Recovery::Trying;
        }
    }

    /// Notes a completed write, which ends a shortage if it was the probe.
    pub fn write_landed(&mut self, dir: &Path) {
        if matches!(self.recovery, Recovery::Trying) {
            self.recovery = Recovery::Fine;
            self.state = PartitionState::Open;
            tracing::info!(dir = %dir.display(), "space is available: appends resume");
        }
    }
}
