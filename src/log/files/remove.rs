//! Deletes segment files: renames them to `.deleted` at once and unlinks them later, one operation
//! at a time, so that appends never wait for a mass deletion.
//!
//! The directory is synced after the rename of each `.log`, before the next one is renamed, so a
//! power failure never leaves a hole in the log. The other files are meaningless without their log.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use crate::format::name::{FileKind, deleted_name, file_name};
use crate::io::{Errno, Op, Outcome};
use crate::log::error::SHORTAGE_RETRY_US;
use crate::log::op_sink::{OpSink, Task};
use crate::types::{Micros, Offset};

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Flight {
    Rename,
    /// The directory's `fsync` after the rename of a `.log`.
    Sync,
    Unlink,
}

/// The progress of one segment's deletion.
#[derive(Debug)]
struct Gone {
    base: Offset,
    /// The index of the next file in `FileKind::ALL`.
    next: usize,
    /// The kinds of files that existed and were renamed.
    renamed: [bool; FileKind::ALL.len()],
    unlink_at: Micros,
}

#[derive(Debug, Default)]
pub(in crate::log) struct Removal {
    renaming: VecDeque<Gone>,
    unlinking: VecDeque<Gone>,
    in_flight: Option<Flight>,
    /// A `.log` was renamed, and the directory is not synced yet.
    unsynced: bool,
    /// The rename or sync for a `.log` failed, so later segments must stay until a restart.
    halted: bool,
    /// The retry time of a step that found no descriptor or memory.
    not_before: Micros,
}

impl Removal {
    /// The base offset of the first segment whose `.log` may not be renamed yet.
    pub fn first_base(&self) -> Option<Offset> {
        self.renaming.front().map(|gone| gone.base)
    }

    pub fn push(&mut self, base: Offset) {
        let renamed = [false; FileKind::ALL.len()];
        self.renaming.push_back(Gone { base, next: 0, renamed, unlink_at: Micros::NEVER });
    }

    /// Hands over the next file that is due for unlinking, if it is a `.log`.
    pub fn take_log(&mut self, now: Micros) -> Option<Offset> {
        let gone = self.unlinking.front_mut().filter(|gone| now >= gone.unlink_at)?;
        if self.in_flight.is_some() || self.unsynced || FileKind::ALL[gone.next] != FileKind::Log {
            return None;
        }
        gone.next += 1;
        let base = gone.base;
        self.skip_missing();
        Some(base)
    }

    /// Makes all unlinks due now. Returns true if there are any.
    pub fn hurry(&mut self) -> bool {
        self.unlinking.iter_mut().for_each(|gone| gone.unlink_at = Micros(0));
        !self.unlinking.is_empty()
    }

    /// Submits the next operation, or returns the time at which one is due.
    pub fn plan(&mut self, dir: &Path, now: Micros, out: &mut OpSink) -> Micros {
        if self.in_flight.is_some() {
            return Micros::NEVER;
        }
        if now < self.not_before {
            return self.not_before;
        }
        let (flight, op) = match (self.renaming.front(), self.unlinking.front()) {
            _ if self.unsynced => (Flight::Sync, Op::SyncDir { path: dir.to_path_buf() }),
            (Some(gone), _) if !self.halted => {
                let (from, to) = paths(dir, gone);
                (Flight::Rename, Op::Rename { from, to })
            }
            (_, Some(gone)) if now >= gone.unlink_at => {
                (Flight::Unlink, Op::Unlink { path: paths(dir, gone).1 })
            }
            (_, Some(gone)) => return gone.unlink_at,
            (_, None) => return Micros::NEVER,
        };
        self.in_flight = Some(flight);
        out.push(Task::Remove, op);
        Micros::NEVER
    }

    /// Handles a completion. `delay` is the time between a file's rename and its unlink.
    pub fn on_done(
        &mut self,
        op: &Op,
        result: &Result<Outcome, Errno>,
        now: Micros,
        delay: Micros,
    ) {
        let flight = self.in_flight.take().expect("a completion without an op");
        let failed = result.as_ref().err().filter(|errno| **errno != Errno::ENOENT);
        if failed.is_some_and(|errno| errno.is_of_process()) {
            self.not_before = now.plus(Micros(SHORTAGE_RETRY_US));
            return;
        }
        if let Some(errno) = failed {
            tracing::warn!(?op, %errno, "deleting a segment's file failed: it stays until the next start");
        }
        match flight {
            Flight::Sync => {
                self.unsynced = false;
                self.halted |= failed.is_some();
            }
            Flight::Rename => {
                let gone = self.renaming.front_mut().expect("a rename is of the first");
                gone.renamed[gone.next] = result.is_ok();
                if FileKind::ALL[gone.next] == FileKind::Log {
                    self.unsynced = result.is_ok();
                    self.halted |= failed.is_some();
                }
                gone.next += 1;
                if gone.next == FileKind::ALL.len() {
                    let gone = self.renaming.pop_front().expect("looked at above");
                    let unlink_at = now.plus(delay);
                    self.unlinking.push_back(Gone { next: 0, unlink_at, ..gone });
                }
            }
            Flight::Unlink => {
                self.unlinking.front_mut().expect("an unlink is of the first").next += 1;
            }
        }
        self.skip_missing();
    }

    fn skip_missing(&mut self) {
        while let Some(gone) = self.unlinking.front_mut() {
            match gone.renamed.get(gone.next) {
                Some(true) => return,
                Some(false) => gone.next += 1,
                None => drop(self.unlinking.pop_front()),
            }
        }
    }
}

fn paths(dir: &Path, gone: &Gone) -> (PathBuf, PathBuf) {
    let (base, kind) = (gone.base.get(), FileKind::ALL[gone.next]);
    (dir.join(file_name(base, kind)), dir.join(deleted_name(base, kind)))
}
