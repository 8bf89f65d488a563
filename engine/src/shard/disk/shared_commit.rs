//! Orders the fdatasync(2) calls of many files so that they share one commit of ext4's journal.
//!
//! ```text
//! start the write-back of all files but one -> flush that one -> flush all others at once
//! ```
//! The first flush commits the journal when its own data is written, and that was queued last. So
//! the others mostly find their metadata committed, and need only a cache flush, which they share.
//! Each file still gets its own flush, so only the speed depends on any of this.

use super::flush_queue::{FlushQueue, LogOp};
use crate::io::{FileId, Op};

/// A log's part in a commit in place.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::shard) enum InPlaceRole {
    #[default]
    None,
    /// Its write-back starts as soon as it is written.
    Member,
    /// Its write-back has not started, so it is the one to flush first.
    Leader,
}

#[derive(Debug, Default)]
pub(super) struct SharedCommit {
    leader: Option<FileId>,
    /// The flushes that are not submitted yet, in reverse order.
    flushes: Vec<LogOp>,
    /// The write-backs that are submitted, and those of them that have ended.
    started: usize,
    ended: usize,
    step: Step,
}

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
enum Step {
    #[default]
    WriteBack,
    FirstFlush(FileId),
    OtherFlushes,
}

pub(super) fn file_of(flush: &LogOp) -> FileId {
    let Op::Fdatasync { file } = flush.op else { unreachable!("{flush:?} is no flush") };
    file
}

impl SharedCommit {
    pub fn is_idle(&self) -> bool {
        self.flushes.is_empty()
    }

    pub fn lead_with(&mut self, file: FileId) {
        self.leader = Some(file);
    }

    /// Begins a commit with the queued flushes that may share one.
    pub fn begin(&mut self, queue: &mut FlushQueue) {
        (self.started, self.ended, self.step) = (0, 0, Step::WriteBack);
        queue.take_shareable(&mut self.flushes);
        self.flushes.reverse();
        let leader = self.leader.take();
        if let Some(at) = self.flushes.iter().position(|flush| Some(file_of(flush)) == leader) {
            self.flushes[at..].rotate_left(1);
        }
    }

    /// The next write-back to submit, if fewer than `at_once` are in flight.
    pub fn next_write_back(&mut self, at_once: usize) -> Option<Op> {
        let is_due = self.step == Step::WriteBack && self.started - self.ended < at_once;
        let (_, others) = self.flushes.split_last().filter(|_| is_due)?;
        let file = file_of(others.get(self.started)?);
        self.started += 1;
        Some(Op::SyncRange { file, pos: 0, len: 0 })
    }

    /// Counts a write-back. Its file's flush reports any error.
    pub fn write_back_started(&mut self) {
        self.ended += 1;
    }

    pub fn next_flush(&mut self) -> Option<LogOp> {
        match self.step {
            Step::WriteBack if self.ended + 1 == self.flushes.len() => {
                self.flushes.pop().inspect(|first| self.step = Step::FirstFlush(file_of(first)))
            }
            Step::OtherFlushes => self.flushes.pop(),
            _ => None,
        }
    }

    pub fn flush_ended(&mut self, file: FileId) {
        if self.step == Step::FirstFlush(file) {
            self.step = Step::OtherFlushes;
        }
    }
}
