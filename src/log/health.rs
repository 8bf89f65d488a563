//! Decides whether a log takes appends, and lets them in again after a shortage.
//!
//! When a write or a new file finds no space, descriptor or memory, everything under way ends
//! first. Then what was staged and never written is taken back: files go back to what is written,
//! step by step. Appends are refused meanwhile, and tried again without anybody's help. Errors of
//! the disk itself are another matter: after those appends are refused until a restart.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use super::acks::AckError;
use super::op_sink::Task;
use super::partition::Refusal;
use super::turn::Turn;
use crate::io::{Errno, Op, Outcome};
use crate::throttle::log_seldom;
use crate::types::Micros;

/// After a disk was full, appends are tried again this much later.
const RETRY_US: u64 = 1_000_000;
/// After a lack of file descriptors or memory, the operation is tried again this much later.
pub(super) const SHORTAGE_RETRY_US: u64 = 500_000;

/// The state of a partition, which says what it can do now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartitionState {
    Open,
    /// Recovery could not finish: the log can only be read.
    ReadOnly,
    /// The disk is full: appends are refused, and taken again when there is space.
    NoSpace,
    /// This write or flush failed; appends are refused until a restart.
    Poisoned {
        path: PathBuf,
        pos: u64,
        errno: Errno,
    },
}

/// The thing that a write or an open did not get. It comes back, and then appends go on.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Shortage {
    /// The disk, a quota or the largest size of files is at its limit.
    Space,
    /// The process has too many files open.
    Descriptors,
    /// The kernel has no memory for the request.
    Memory,
}

impl Shortage {
    /// `None` for an error of the storage itself: then nobody knows what is on the disk.
    pub fn of(errno: Errno) -> Option<Shortage> {
        match errno {
            _ if errno.is_no_space() || errno == Errno::EFBIG => Some(Shortage::Space),
            _ if errno.is_no_descriptors() => Some(Shortage::Descriptors),
            _ if errno.is_of_process() => Some(Shortage::Memory),
            _ => None,
        }
    }

    pub fn refusal(self) -> Refusal {
        match self {
            Shortage::Space => Refusal::NoSpace,
            Shortage::Descriptors => Refusal::NoDescriptors,
            Shortage::Memory => Refusal::NoMemory,
        }
    }

    pub fn ack_error(self) -> AckError {
        match self {
            Shortage::Space => AckError::NoSpace,
            Shortage::Descriptors => AckError::NoDescriptors,
            Shortage::Memory => AckError::NoMemory,
        }
    }
}

/// The way of a log back from a shortage.
#[derive(Debug)]
enum Recovery {
    /// Nothing is short.
    Fine,
    /// Operations are still under way, and nothing new is submitted.
    Draining,
    /// Files go back to what is written, one operation at a time.
    Undoing {
        steps: VecDeque<Op>,
        in_flight: bool,
        /// The next step found no descriptor or memory, and waits until this time.
        not_before: Micros,
    },
    /// Appends are refused until this time; the first one after it is a trial.
    Cooling { until: Micros },
    /// Appends are taken again; the first write that finishes proves that there is space.
    Trying,
}

/// The result of a step that takes something back.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Undone {
    No,
    /// All steps are done: the active file is what is written, and on the disk.
    Yes,
    Failed(Errno),
}

/// Says whether appends are taken.
#[derive(Debug)]
pub(super) struct Health {
    state: PartitionState,
    recovery: Recovery,
    /// The last shortage.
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

    /// The log takes appends, and is not recovering from a shortage.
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

    /// The log may change its files: it is neither read-only nor poisoned.
    pub fn is_writable(&self) -> bool {
        matches!(self.state, PartitionState::Open | PartitionState::NoSpace)
    }

    /// Ordinary operations may be planned: nothing is being taken back.
    pub fn lets_work(&self) -> bool {
        matches!(self.recovery, Recovery::Fine | Recovery::Trying)
    }

    /// Refuses appends while the log cannot take them.
    pub fn admits(&self) -> Result<(), Refusal> {
        match self.state {
            PartitionState::Poisoned { .. } => Err(Refusal::Poisoned),
            PartitionState::ReadOnly => Err(Refusal::ReadOnly),
            _ if !self.lets_work() => Err(self.shortage.refusal()),
            PartitionState::Open | PartitionState::NoSpace => Ok(()),
        }
    }

    /// A write or flush failed, and nobody knows what of it is on the disk.
    pub fn poisoned(&mut self, path: PathBuf, pos: u64, errno: Errno) {
        self.state = PartitionState::Poisoned { path, pos, errno };
    }

    /// A write or a creation did not get what it needs: nothing new begins, and when all that is
    /// under way has ended, [`Health::undo`] follows.
    pub fn begin_shortage(&mut self, shortage: Shortage, dir: &Path) {
        if self.is_poisoned() || self.is_draining() {
            return;
        }
        let dir = dir.display();
        self.shortage = shortage;
        match shortage {
            Shortage::Descriptors => log_seldom!(error, %dir, "appends fail: raise `ulimit -n`"),
            Shortage::Memory => log_seldom!(error, %dir, "appends fail: the kernel has no memory"),
            Shortage::Space if self.state == PartitionState::NoSpace => {}
            Shortage::Space => {
                tracing::error!(%dir, "no space: appends are refused");
                self.state = PartitionState::NoSpace;
            }
        }
        self.recovery = Recovery::Draining;
    }

    /// After a shortage, operations that were under way are awaited.
    pub fn is_draining(&self) -> bool {
        matches!(self.recovery, Recovery::Draining)
    }

    /// The error for everybody whose append was never written.
    pub fn ack_error(&self) -> AckError {
        self.shortage.ack_error()
    }

    /// Carries out these steps, which take back what a shortage left half done.
    pub fn undo(&mut self, steps: VecDeque<Op>, now: Micros) {
        self.recovery = match steps.is_empty() {
            true => self.after_undo(now),
            false => Recovery::Undoing { steps, in_flight: false, not_before: Micros(0) },
        };
    }

    /// Space takes its time to come back; descriptors are closed all the time, memory is freed.
    fn after_undo(&self, now: Micros) -> Recovery {
        match (self.shortage, &self.state) {
            (Shortage::Space, _) => Recovery::Cooling { until: now.plus(Micros(RETRY_US)) },
            (_, PartitionState::NoSpace) => Recovery::Trying,
            (_, _) => Recovery::Fine,
        }
    }

    /// Submits the next step, or lets appends in again when their time has come.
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

    /// Takes the completion of a step.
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
            // Only an unlink gives ENOENT, and then there is nothing to take away.
            Err(errno) if errno != Errno::ENOENT => Undone::Failed(errno),
            _ if !steps.is_empty() => Undone::No,
            _ => {
                self.recovery = self.after_undo(now);
                Undone::Yes
            }
        }
    }

    /// Delays the next write, which would otherwise follow at once without any client.
    pub fn pause(&mut self, now: Micros) {
        if self.lets_work() {
            self.recovery = Recovery::Cooling { until: now.plus(Micros(SHORTAGE_RETRY_US)) };
        }
    }

    /// A log that is being closed does not wait for its next trial.
    pub fn try_now(&mut self) {
        if let Recovery::Cooling { .. } = self.recovery {
            self.recovery = Recovery::Trying;
        }
    }

    /// A write has landed: if appends were being tried, there is space again.
    pub fn write_landed(&mut self, dir: &Path) {
        if matches!(self.recovery, Recovery::Trying) {
            self.recovery = Recovery::Fine;
            self.state = PartitionState::Open;
            tracing::info!(dir = %dir.display(), "space again: appends go on");
        }
    }
}
