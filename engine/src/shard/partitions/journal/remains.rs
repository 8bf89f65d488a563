//! Tracks the retired commits in a journal file, which may have records that are deleted by now.
//!
//! A file is filled from its start, so each use overwrites the one before, apart from a tail.

use std::ops::Range;

use crate::format::journal::BLOCK_BYTES;
use crate::types::Micros;

const BLOCK: u64 = BLOCK_BYTES as u64;

/// The commits from the header up to `end`. None of them is older than `since`.
#[derive(Copy, Clone, Debug)]
struct Commits {
    end: u64,
    since: Micros,
}

#[derive(Copy, Clone, Debug)]
pub(super) struct Remains {
    last_use: Commits,
    /// This includes the tails of earlier uses.
    all: Commits,
}

impl Remains {
    pub const NONE: Remains = {
        let none = Commits { end: BLOCK, since: Micros::NEVER };
        Remains { last_use: none, all: none }
    };

    /// Notes a use of the file, whose commits began at `since` and reach up to `end`.
    pub fn add_use(&mut self, end: u64, since: Micros) {
        self.last_use = Commits { end, since };
        if end >= self.all.end {
            self.all = self.last_use;
        }
    }

    pub fn is_empty(&self) -> bool {
        self.all.end == BLOCK
    }

    /// The time at which the oldest commit reaches this age.
    pub fn due_at(&self, age: Micros) -> Micros {
        if self.is_empty() { Micros::NEVER } else { self.all.since.plus(age) }
    }

    /// Returns the range to erase for the commits of this age, and counts it as erased. A recent
    /// last use is spared, because the next one is likely to overwrite it.
    pub fn take_due(&mut self, age: Micros, now: Micros) -> Option<Range<u64>> {
        let end = (now >= self.due_at(age)).then_some(self.all.end)?;
        self.all = self.last_use;
        if now >= self.due_at(age) {
            *self = Remains::NONE;
        }
        Some(self.all.end..end)
    }
}
