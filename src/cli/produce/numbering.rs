//! Maps a producer's record numbers to line numbers. Each line is one record, except blank lines
//! that were skipped.

use std::collections::VecDeque;

#[derive(Default)]
pub(super) struct LineNumbers {
    /// A record and its line, from which on both count alike; in ascending order.
    anchors: VecDeque<(u64, u64)>,
}

impl LineNumbers {
    /// Starts over, for a producer whose record 0 is `line`.
    pub(super) fn start_at(&mut self, line: u64) {
        self.anchors = [(0, line)].into();
    }

    /// Notes that `line`, which follows all lines so far, makes no record.
    pub(super) fn skip(&mut self, line: u64) {
        let Some(&(record, from)) = self.anchors.back() else { return };
        if line == from {
            self.anchors.pop_back();
        }
        self.anchors.push_back((record + (line - from), line + 1));
    }

    /// The line of a record that is not forgotten.
    pub(super) fn line_of(&self, record: u64) -> u64 {
        let after = self.anchors.partition_point(|(first, _)| *first <= record);
        let anchor = self.anchors.get(after.saturating_sub(1));
        anchor.map_or(0, |(first, line)| line + record.saturating_sub(*first))
    }

    /// Forgets the records before this one, which bounds the memory by the records in flight.
    pub(super) fn forget_before(&mut self, record: u64) {
        while self.anchors.get(1).is_some_and(|(first, _)| *first <= record) {
            self.anchors.pop_front();
        }
    }
}
