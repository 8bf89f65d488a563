//! The leader-epoch cache of an open log, and truncation detection for readers (KIP-320).
//!
//! Only recovery starts a new epoch, and checkpoints it before the first append. While the log is
//! open, the cache only loses the epochs that the log start offset has passed.

use super::Retention;
use crate::format::checkpoint::{EpochCache, EpochStart, epoch_at};
use crate::io::{Errno, Outcome};
use crate::log::context::Context;
use crate::log::files::replacement::FileReplacement;
use crate::log::op_sink::Task;
use crate::log::recovery::epochs::FILE_NAME;
use crate::throttle::log_seldom;
use crate::types::Offset;

/// The point up to which a reader's history matches the log.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct DivergingEpoch {
    pub epoch: i32,
    pub end: Offset,
    /// The reader's epoch is newer than any that this log has had.
    pub unknown: bool,
}

/// The leader-epoch checkpoint. It may lag, because recovery ignores epochs before the log start.
#[derive(Debug)]
pub(super) struct EpochsFile {
    /// A read-only log leaves the file as recovery found it.
    is_read_only: bool,
    is_outdated: bool,
    replacement: Option<FileReplacement>,
}

impl EpochsFile {
    pub fn new(is_read_only: bool) -> EpochsFile {
        EpochsFile { is_read_only, is_outdated: false, replacement: None }
    }

    pub fn outdated(&mut self) {
        self.is_outdated = true;
    }

    pub fn plan(&mut self, epochs: &EpochCache, cx: &mut Context<'_>) {
        if self.is_outdated && self.replacement.is_none() && !self.is_read_only {
            self.is_outdated = false;
            let path = cx.dir.join(FILE_NAME);
            let bytes = epochs.render().into_bytes();
            self.replacement = Some(FileReplacement::checkpoint(path, bytes));
        }
        self.advance(cx);
    }

    /// At shutdown, completes a replacement in progress but starts no new one.
    pub fn finish(&mut self, cx: &mut Context<'_>) {
        self.is_outdated = false;
        self.advance(cx);
    }

    fn advance(&mut self, cx: &mut Context<'_>) {
        if let Err(errno) = FileReplacement::drive(&mut self.replacement, Task::Epochs, cx) {
            log_seldom!(warn, dir = %cx.dir.display(), %errno, "leader epochs not written");
        }
    }
}

impl Retention {
    pub fn on_epochs_step(&mut self, result: Result<Outcome, Errno>) {
        let file = self.epochs_file.replacement.as_mut();
        file.expect("a completion belongs to a file").on_done(result);
    }

    pub fn epochs(&self) -> &[EpochStart] {
        self.epochs.entries()
    }

    /// The greatest known epoch up to `epoch`, and its end offset in a log that ends at `end`.
    /// Returns `None` if `epoch` is newer than all known ones.
    pub fn end_offset_for_epoch(&self, epoch: i32, end: Offset) -> Option<(i32, Offset)> {
        let (epoch, end) = self.epochs.end_offset_for(epoch, end.get())?;
        Some((epoch, Offset::new(end).expect("epochs begin at offsets")))
    }

    /// The epoch of the record at `offset`, or -1 if it is unknown.
    pub fn epoch_at(&self, offset: Offset) -> i32 {
        epoch_at(self.epochs(), offset.get()).unwrap_or(-1)
    }

    /// Detects whether a reader that has read up to `offset` in `last_epoch` has diverged from this
    /// log. Offsets before the log start cannot be compared.
    pub fn diverged(&self, offset: Offset, last_epoch: i32, end: Offset) -> Option<DivergingEpoch> {
        if last_epoch < 0 || offset < self.start {
            return None;
        }
        let Some((epoch, epoch_end)) = self.end_offset_for_epoch(last_epoch, end) else {
            let latest = self.epochs.latest().map_or(-1, |latest| latest.epoch);
            return Some(DivergingEpoch { epoch: latest, end: end.min(offset), unknown: true });
        };
        let end = epoch_end.max(self.start);
        (epoch < last_epoch || end < offset).then_some(DivergingEpoch {
            epoch,
            end: end.min(offset),
            unknown: false,
        })
    }
}
