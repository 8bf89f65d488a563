//! Deletes segment files: renames them to `.job` at once and unlinks them later, one operation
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
enum RemovalStep {
    Rename,
    /// The directory's `fsync` after the rename of a `.log`.
    Sync,
    Unlink,
}

/// The progress of one segment's deletion.
#[derive(Debug)]
struct Deletion {
    base: Offset,
    /// The index of the next file in `FileKind::ALL`.
    next: usize,
    /// The kinds of files that existed and were renamed.
    renamed: [bool; FileKind::ALL.len()],
    unlink_at: Micros,
    /// The segment is evicted, and committed reads still need its `.txnindex`.
    keeps_txn_index: bool,
}

#[derive(Debug, Default)]
pub(in crate::log) struct Removal {
    renaming: VecDeque<Deletion>,
    unlinking: VecDeque<Deletion>,
    in_flight: Option<RemovalStep>,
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
        self.renaming.front().map(|job| job.base)
    }

    pub fn push(&mut self, base: Offset, keeps_txn_index: bool) {
        let renamed = [false; FileKind::ALL.len()];
        let unlink_at = Micros::NEVER;
        self.renaming.push_back(Deletion { base, next: 0, renamed, unlink_at, keeps_txn_index });
    }

    /// Hands over the next file that is due for unlinking, if it is a `.log`.
    pub fn take_log(&mut self, now: Micros) -> Option<Offset> {
        let job = self.unlinking.front_mut().filter(|job| now >= job.unlink_at)?;
        if self.in_flight.is_some() || self.unsynced || FileKind::ALL[job.next] != FileKind::Log {
            return None;
        }
        job.next += 1;
        let base = job.base;
        self.skip_missing();
        Some(base)
    }

    /// Makes all unlinks due now. Returns true if there are any.
    pub fn expedite(&mut self) -> bool {
        self.unlinking.iter_mut().for_each(|job| job.unlink_at = Micros(0));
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
        let (step, op) = match (self.renaming.front(), self.unlinking.front()) {
            _ if self.unsynced => (RemovalStep::Sync, Op::SyncDir { path: dir.to_path_buf() }),
            (Some(job), _) if !self.halted => {
                let (from, to) = paths(dir, job);
                (RemovalStep::Rename, Op::Rename { from, to })
            }
            (_, Some(job)) if now >= job.unlink_at => {
                (RemovalStep::Unlink, Op::Unlink { path: paths(dir, job).1 })
            }
            (_, Some(job)) => return job.unlink_at,
            (_, None) => return Micros::NEVER,
        };
        self.in_flight = Some(step);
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
        let step = self.in_flight.take().expect("a completion without an op");
        let failed = result.as_ref().err().filter(|errno| **errno != Errno::ENOENT);
        if failed.is_some_and(|errno| errno.is_resource_limit()) {
            self.not_before = now.plus(Micros(SHORTAGE_RETRY_US));
            return;
        }
        if let Some(errno) = failed {
            tracing::warn!(?op, %errno, "deletion failed: the file stays until the next start");
        }
        match step {
            RemovalStep::Sync => {
                self.unsynced = false;
                self.halted |= failed.is_some();
            }
            RemovalStep::Rename => {
                let job = self.renaming.front_mut().expect("a rename is of the first");
                job.renamed[job.next] = result.is_ok();
                if FileKind::ALL[job.next] == FileKind::Log {
                    self.unsynced = result.is_ok();
                    self.halted |= failed.is_some();
                }
                job.next += 1;
                if job.keeps_txn_index && FileKind::ALL.get(job.next) == Some(&FileKind::TxnIndex) {
                    job.next += 1;
                }
                if job.next == FileKind::ALL.len() {
                    let job = self.renaming.pop_front().expect("looked at above");
                    let unlink_at = now.plus(delay);
                    self.unlinking.push_back(Deletion { next: 0, unlink_at, ..job });
                }
            }
            RemovalStep::Unlink => {
                self.unlinking.front_mut().expect("an unlink is of the first").next += 1;
            }
        }
        self.skip_missing();
    }

    fn skip_missing(&mut self) {
        while let Some(job) = self.unlinking.front_mut() {
            match job.renamed.get(job.next) {
                Some(true) => return,
                Some(false) => job.next += 1,
                None => drop(self.unlinking.pop_front()),
            }
        }
    }
}

fn paths(dir: &Path, job: &Deletion) -> (PathBuf, PathBuf) {
    let (base, kind) = (job.base.get(), FileKind::ALL[job.next]);
    (dir.join(file_name(base, kind)), dir.join(deleted_name(base, kind)))
}
