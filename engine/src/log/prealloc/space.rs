//! The preallocated space after a segment's records: zero-filled, or reserved with `fallocate`. The
//! unused part is truncated when the segment rolls, the log closes or the disk is nearly full.
//!
//! The zeros need not be durable, because unwritten space also reads as zeros.

use std::ops::Range;

use super::BLOCK;
use crate::policy::prealloc::WINDOW_BYTES_MIN;

/// One `fallocate` reserves this many windows, within `RESERVE_BYTES`. A window is the space
/// that `policy::prealloc` wants ahead of the records.
const RESERVE_WINDOWS: u64 = 4;
const RESERVE_BYTES: Range<u64> = 2 << 20..64 << 20;
/// That minimum shrinks to this multiple of a segment's size, or thousands of nearly empty logs
/// would fill the disk.
const RESERVE_GROWTH: u64 = 16;

/// The state of a segment's file after its records. By default the file ends with them.
#[derive(Debug, Default)]
pub(in crate::log) struct PreallocSpace {
    /// The file is written up to this position, with zeros after the records.
    zeroed: u64,
    /// The start of the range that is being preallocated.
    in_flight: Option<u64>,
    /// The file has allocated blocks, written or not, up to this position.
    allocated: u64,
    /// The position and length of zeros in the page cache whose write-back has not started.
    dirty: Option<(u64, u64)>,
    /// An upper bound of the file's size.
    len_max: u64,
    /// The truncation to the end of the records is in flight.
    is_truncating: bool,
}

impl PreallocSpace {
    /// Notes that the segment starts with a file of `len` zeros. The padding of its staged records
    /// may end beyond them.
    pub(super) fn begin_with(&mut self, len: u64) {
        let len_max = self.len_max.max(len);
        *self = PreallocSpace { zeroed: len, allocated: len, len_max, ..PreallocSpace::default() };
    }

    /// The position that writes must not pass while the file is preallocated or truncated.
    pub fn write_limit(&self) -> u64 {
        if self.is_truncating { 0 } else { self.in_flight.unwrap_or(u64::MAX) }
    }

    /// Returns true if a write up to `end` does not extend the file.
    pub fn holds(&self, end: u64) -> bool {
        end <= self.zeroed.max(self.allocated)
    }

    /// Returns true if the file is written, with records or zeros, up to `end`.
    pub fn has_zeros(&self, end: u64) -> bool {
        end <= self.zeroed
    }

    /// Notes that `O_DIRECT` writes pad the file from `end` to the next block boundary.
    pub fn note_blocks(&mut self, end: u64) {
        self.len_max = self.len_max.max(end.next_multiple_of(BLOCK));
    }

    /// Returns true if no preallocation or truncation is in flight.
    pub fn is_idle(&self) -> bool {
        let PreallocSpace {
            in_flight,
            is_truncating,
            zeroed: _,
            allocated: _,
            dirty: _,
            len_max: _,
        } = self;
        in_flight.is_none() && !is_truncating
    }

    /// Resets the state after the file was truncated to its records, or removed.
    pub fn clear(&mut self) {
        *self = PreallocSpace::default();
    }

    /// Returns true if the file may be longer than its records, which end at `end`.
    pub fn is_longer(&self, end: u64) -> bool {
        self.len_max > end || !self.is_idle()
    }

    /// The next range to zero-fill, if the staged records end at `end` and the file at `size_max`.
    pub(super) fn next_zeros(
        &self,
        end: u64,
        window: u64,
        size_max: u64,
        step_max: u64,
    ) -> Option<Range<u64>> {
        let from = self.zeroed.max(end.next_multiple_of(BLOCK));
        if window == 0 || from >= wanted_end(end, window) {
            return None;
        }
        let len = (window / 2).max(WINDOW_BYTES_MIN).min(step_max);
        let to = (from + len).min(size_max) / BLOCK * BLOCK;
        (to > from).then_some(from..to)
    }

    /// The next range to `fallocate`, so that the file has blocks from `end` up to `until`.
    pub(super) fn next_blocks(
        &self,
        end: u64,
        until: u64,
        window: u64,
        size_max: u64,
    ) -> Option<Range<u64>> {
        let from = self.allocated.max(end.next_multiple_of(BLOCK));
        if window == 0 || until.min(size_max / BLOCK * BLOCK) <= from {
            return None;
        }
        let len_min = RESERVE_BYTES.start.min(RESERVE_GROWTH * from);
        let len = (RESERVE_WINDOWS * window).clamp(len_min, RESERVE_BYTES.end).max(until - from);
        Some(from..(from + len).min(size_max) / BLOCK * BLOCK)
    }

    pub(super) fn begin(&mut self, range: &Range<u64>) {
        self.in_flight = Some(range.start);
        self.len_max = self.len_max.max(range.end);
    }

    /// Ends the preallocation in flight, successful or not.
    pub(super) fn end(&mut self) {
        self.in_flight = None;
    }

    pub(super) fn note_allocated(&mut self, end: u64) {
        self.allocated = end;
    }

    pub(super) fn note_zeroed(&mut self, pos: u64, len: u64, is_direct: bool) {
        self.zeroed = self.zeroed.max(pos + len);
        self.dirty = (!is_direct).then_some((pos, len));
    }

    pub(super) fn take_dirty(&mut self) -> Option<(u64, u64)> {
        self.dirty.take()
    }

    pub(super) fn set_truncating(&mut self, is_in_flight: bool) {
        self.is_truncating = is_in_flight;
    }
}

/// The position up to which a segment that ends at `end` should have space. More is preallocated
/// once less than half of the `window` is left.
pub(super) fn wanted_end(end: u64, window: u64) -> u64 {
    end + window / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeros_follow_the_records_and_end_with_the_segment() {
        let mut space = PreallocSpace::default();
        let (window, size_max, step) = (1 << 20, 700_000, 1 << 20);
        assert_eq!(space.next_zeros(5000, window, size_max, step), Some(8192..532_480));
        space.zeroed = 532_480;
        assert_eq!(space.next_zeros(5000, window, size_max, step), None, "enough for now");
        // The records have overtaken the zeros, which continue after them.
        assert_eq!(space.next_zeros(600_000, window, size_max, step), Some(602_112..696_320));
        space.zeroed = 696_320;
        assert_eq!(space.next_zeros(650_000, window, size_max, step), None, "the segment ends");
    }

    #[test]
    fn a_nearly_empty_log_reserves_little_of_the_disk() {
        let reserved = |end| {
            let space = PreallocSpace::default();
            let range = space.next_blocks(end, end + 8192, WINDOW_BYTES_MIN, 1 << 30).unwrap();
            range.end - range.start
        };
        assert_eq!([1000, 200_000].map(reserved), [256 << 10, 2 << 20]);
    }

    #[test]
    fn blocks_are_reserved_seldom_and_up_to_the_segments_end() {
        let (mut space, window, size_max) = (PreallocSpace::default(), 1 << 20, (9 << 20) + 5);
        assert_eq!(space.next_blocks(5000, 0, window, size_max), None, "nobody wants them");
        assert_eq!(space.next_blocks(5000, 5000, 0, size_max), None, "idle");
        let first = space.next_blocks(5000, 1 << 19, window, size_max).unwrap();
        assert_eq!(first, 8192..8192 + (4 << 20));
        space.begin(&first);
        assert_eq!((space.write_limit(), space.is_longer(4 << 20)), (8192, true));
        space.allocated = first.end;
        assert_eq!(space.next_blocks(5000, first.end, window, size_max), None, "enough for now");
        let last = space.next_blocks(8 << 20, 9 << 20, window, size_max);
        assert_eq!(last, Some(8 << 20..9 << 20));
    }
}
