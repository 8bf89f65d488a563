//! The watermarks of a log: staged >= written >= durable, and the high watermark <= written.
//!
//! A record that only the journal has also counts as written here. A watermark that moves back or
//! overtakes another one is a bug, and panics.

use crate::types::Offset;

/// A batch boundary in a segment, as an offset and a file position.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::log) struct Mark {
    pub end: Offset,
    pub pos: u64,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct Watermarks {
    staged: Offset,
    written: Offset,
    durable: Offset,
    high: Offset,
}

impl Watermarks {
    pub fn all_at(end: Offset) -> Watermarks {
        Watermarks { staged: end, written: end, durable: end, high: end }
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

    /// Moves the staged offset back to the written one, but not below `kept`.
    pub fn roll_back(&mut self, kept: Offset) {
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

    pub fn raise_high(&mut self, to: Offset) {
        self.high = self.high.max(to.min(self.durable));
    }

    /// Advances the high watermark. It never moves back, even if the flush policy changes.
    pub fn advance_high(&mut self, durable_only: bool) {
        let to = if durable_only { self.durable } else { self.written };
        self.high = self.high.max(to);
        assert!(self.high <= self.written, "readers ahead of the log");
    }
}
