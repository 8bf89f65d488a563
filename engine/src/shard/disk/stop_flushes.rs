//! Replaces the flushes of a shutdown by a few syncfs(2) calls. A closing log syncs its records,
//! each of its index files and its directory, one after the other. So many logs take these steps
//! together: their flushes wait until none of them can go on, and one `syncfs` completes them all.
//!
//! Each data directory has a *witness*: a file that was opened before the logs and is used for
//! nothing else, so its `syncfs` reports every write-back error of the run. After an error, all
//! further flushes are separate, because only an `fdatasync` tells which file has lost bytes.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use super::flush_queue::LogOp;
use crate::io::{Errno, FileId, Io, Op};
use crate::shard::event_loop::EventLoop;
use crate::shard::event_loop::label::Label;
use crate::types::Micros;

/// Flushes wait at most this long for logs that are still working.
const GATHER_MAX: Micros = Micros(200_000);

pub(in crate::shard) fn is_flush(op: &Op) -> bool {
    matches!(op, Op::Fdatasync { .. } | Op::SyncDir { .. })
}

#[derive(Default)]
pub(in crate::shard) struct StopFlushes {
    witnesses: Vec<(PathBuf, FileId)>,
    flushes_min: usize,
    is_on: bool,
    /// The flushes for the next round, with their slots, their witnesses and the time of the first.
    held: Vec<LogOp>,
    slots: HashSet<u32>,
    wanted: Vec<FileId>,
    since: Micros,
    /// The flushes of the running round, and the number of its calls that have not completed.
    covered: Vec<LogOp>,
    calls_left: usize,
}

/// Flushes that are no longer held: either a `syncfs` has completed them, or they must still run.
#[derive(Default)]
pub(super) struct Released {
    pub durable: Vec<LogOp>,
    /// Each must be submitted by itself.
    pub separate: Vec<LogOp>,
}

impl StopFlushes {
    /// A `syncfs` of the `witnesses` replaces `flushes_min` or more flushes in their directories.
    pub fn new(witnesses: Vec<(PathBuf, FileId)>, flushes_min: usize) -> StopFlushes {
        StopFlushes { witnesses, flushes_min, ..StopFlushes::default() }
    }

    /// No further flush is held, because a log is beyond the reach of the witnesses.
    pub fn forbid(&mut self) {
        self.witnesses.clear();
    }

    /// Decides whether the shutdown of this many logs shares their flushes.
    pub fn begin(&mut self, logs: usize) {
        self.is_on = !self.witnesses.is_empty() && logs >= self.flushes_min;
    }

    pub fn is_on(&self) -> bool {
        self.is_on
    }

    /// The witness for an operation of the log in `dir`, if that is a flush to hold.
    #[inline]
    pub fn witness_for(&self, op: &Op, dir: &Path) -> Option<FileId> {
        if !self.is_on || !is_flush(op) {
            return None;
        }
        self.witnesses.iter().find(|(own, _)| Some(&**own) == dir.parent()).map(|(_, file)| *file)
    }

    pub fn hold(&mut self, flush: LogOp, witness: FileId, now: Micros) {
        if self.held.is_empty() {
            self.since = now;
        }
        if !self.wanted.contains(&witness) {
            self.wanted.push(witness);
        }
        self.slots.insert(flush.slot);
        self.held.push(flush);
    }

    #[inline]
    pub fn has_held(&self) -> bool {
        !self.held.is_empty()
    }

    /// Begins a round, unless one of the `working` logs may soon add a flush to it. Returns the
    /// flushes instead if they are too few for a round.
    pub fn submit<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        mut working: impl Iterator<Item = u32>,
    ) -> Vec<LogOp> {
        let may_wait = self.is_on && events.now() < self.since.plus(GATHER_MAX);
        if self.calls_left > 0 || may_wait && working.any(|slot| !self.slots.contains(&slot)) {
            return Vec::new();
        }
        let (flushes, wanted) = (std::mem::take(&mut self.held), std::mem::take(&mut self.wanted));
        self.slots.clear();
        if !self.is_on || flushes.len() < self.flushes_min {
            return flushes;
        }
        (self.covered, self.calls_left) = (flushes, wanted.len());
        wanted.into_iter().for_each(|file| events.submit(Op::SyncFs { file }, Label::StopSyncFs));
        Vec::new()
    }

    /// Handles the completion of a `syncfs`. The last one of a round releases its flushes.
    pub(super) fn synced(&mut self, error: Option<Errno>) -> Released {
        if let Some(errno) = error {
            tracing::warn!(
                "syncfs failed: {errno}; the stop continues with one fdatasync per file"
            );
            self.is_on = false;
        }
        self.calls_left -= 1;
        let mut released = Released::default();
        if self.calls_left == 0 {
            let flushes = if self.is_on { &mut released.durable } else { &mut released.separate };
            *flushes = std::mem::take(&mut self.covered);
        }
        released
    }
}
