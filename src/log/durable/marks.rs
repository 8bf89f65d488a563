//! The marks of a log: everything before them is staged, written, on the disk, or visible to
//! readers.
//!
//! Always staged >= written >= durable, and readers never see more than is written. Here a record
//! also counts as written if only the journal has it. A mark that would move back or overtake
//! another one stops the process: only a mistake of ours can cause that.

use crate::types::Offset;

/// A point in one segment: everything before the offset `end` lies before the byte `pos`.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::log) struct Mark {
    pub end: Offset,
    pub pos: u64,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct Marks {
    staged: Offset,
    written: Offset,
    durable: Offset,
    high: Offset,
}

impl Marks {
    /// For a log whose records up to `end` are all on the disk.
    pub fn all_at(end: Offset) -> Marks {
        Marks { staged: end, written: end, durable: end, high: end }
    }

    #[inline]
    pub fn staged(&self) -> Offset {
        self.staged
    }

    #[inline]
    pub fn written(&self) -> Offset {
        self.written
    }

    #[inline]
    pub fn durable(&self) -> Offset {
        self.durable
    }

    #[inline]
    pub fn high(&self) -> Offset {
        self.high
    }

    pub fn stage(&mut self, to: Offset) {
        assert!(to >= self.staged, "staged moved back: {to} < {}", self.staged);
        self.staged = to;
    }

    /// Forgets the offsets that are not written and lie behind `kept`.
    pub fn take_back(&mut self, kept: Offset) {
        self.staged = self.written.max(kept);
    }

    pub fn advance_written(&mut self, to: Offset) {
        assert!(to <= self.staged, "written ahead of staged: {to} > {}", self.staged);
        self.written = self.written.max(to);
    }

    pub fn advance_durable(&mut self, to: Offset) {
        assert!(to >= self.durable, "durable moved back: {to} < {}", self.durable);
        assert!(to <= self.written, "durable ahead of written: {to} > {}", self.written);
        self.durable = to;
    }

    /// Moves the high watermark up to what the policy shows. It never falls, whatever policy is
    /// set.
    pub fn show(&mut self, durable_only: bool) {
        let to = if durable_only { self.durable } else { self.written };
        self.high = self.high.max(to);
        assert!(self.high <= self.written, "readers ahead of the log");
    }
}
