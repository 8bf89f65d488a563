//! The preallocated space after a segment's records: zero-filled, or reserved with `fallocate`. The
//! unused part is truncated when the segment rolls or the log closes.
//!
//! The zeros need not be durable, because unwritten space also reads as zeros.

use std::ops::Range;

use super::BLOCK;
use crate::policy::prealloc::WINDOW_BYTES_MIN;

/// One `fallocate` reserves this many windows, up to `RESERVE_BYTES_MAX`. A window is the space
/// that `policy::prealloc` wants ahead of the records.
const RESERVE_WINDOWS: u64 = 4;
const RESERVE_BYTES_MAX: u64 = 64 << 20;

/// The state of a segment's file after its records. By default the file ends with them.
#[derive(Debug, Default)]
pub(in crate::log) struct PreparedRoom {
    /// The file is written up to this position, with zeros after the records.
    ready: u64,
    /// The start of the range that is being preallocated.
    flying: Option<u64>,
    /// The file has allocated blocks, written or not, up to this position.
    reserved: u64,
    /// The position and length of zeros in the page cache whose write-back has not started.
    unsent: Option<(u64, u64)>,
    /// An upper bound of the file's size.
    len_max: u64,
    /// The truncation to the end of the records is in flight.
    is_being_cut: bool,
}

impl PreparedRoom {
    /// Notes that the segment starts with a file of `len` zeros.
    pub(super) fn begin_with(&mut self, len: u64) {
        *self = PreparedRoom { ready: len, reserved: len, len_max: len, ..PreparedRoom::default() };
    }

    /// The position that writes must not pass while a range is being preallocated.
    pub fn stop(&self) -> u64 {
        self.flying.unwrap_or(u64::MAX)
    }

    /// Returns true if a write up to `end` does not extend the file.
    pub fn holds(&self, end: u64) -> bool {
        end <= self.ready.max(self.reserved)
    }

    /// Returns true if the file is written, with records or zeros, up to `end`.
    pub fn has_zeros(&self, end: u64) -> bool {
        end <= self.ready
    }

    /// Notes that `O_DIRECT` writes pad the file from `end` to the next block boundary.
    pub fn note_blocks(&mut self, end: u64) {
        self.len_max = self.len_max.max(end.next_multiple_of(BLOCK));
    }

    /// Returns true if no preallocation or truncation is in flight.
    pub fn is_idle(&self) -> bool {
        let PreparedRoom { flying, is_being_cut, ready: _, reserved: _, unsent: _, len_max: _ } =
            self;
        flying.is_none() && !is_being_cut
    }

    /// Resets the state after the file was truncated to its records, or removed.
    pub fn clear(&mut self) {
        *self = PreparedRoom::default();
    }

    /// Returns true if the file may be longer than its records, which end at `end`.
    pub fn is_longer(&self, end: u64) -> bool {
        self.len_max > end || !self.is_idle()
    }

    /// The next range to zero-fill, if the staged records end at `end` and the file at `most`.
    pub(super) fn next_zeros(
        &self,
        end: u64,
        window: u64,
        most: u64,
        step_max: u64,
    ) -> Option<Range<u64>> {
        let from = self.ready.max(end.next_multiple_of(BLOCK));
        if window == 0 || from - end >= window / 2 {
            return None;
        }
        let len = (window / 2).max(WINDOW_BYTES_MIN).min(step_max);
        let to = (from + len).min(most) / BLOCK * BLOCK;
        (to > from).then_some(from..to)
    }

    /// The next range to `fallocate`, so that the file has blocks from `end` up to `until`.
    pub(super) fn next_blocks(
        &self,
        end: u64,
        until: u64,
        window: u64,
        most: u64,
    ) -> Option<Range<u64>> {
        let from = self.reserved.max(end.next_multiple_of(BLOCK));
        if window == 0 || until.min(most / BLOCK * BLOCK) <= from {
            return None;
        }
        let len = (RESERVE_WINDOWS * window).min(RESERVE_BYTES_MAX).max(until - from);
        Some(from..(from + len).min(most) / BLOCK * BLOCK)
    }

    pub(super) fn begin(&mut self, range: &Range<u64>) {
        self.flying = Some(range.start);
        self.len_max = self.len_max.max(range.end);
    }

    /// Ends the preallocation in flight, successful or not.
    pub(super) fn end(&mut self) {
        self.flying = None;
    }

    pub(super) fn note_allocated(&mut self, end: u64) {
        self.reserved = end;
    }

    pub(super) fn note_zeroed(&mut self, pos: u64, len: u64, is_direct: bool) {
        self.ready = self.ready.max(pos + len);
        self.unsent = (!is_direct).then_some((pos, len));
    }

    pub(super) fn take_dirty(&mut self) -> Option<(u64, u64)> {
        self.unsent.take()
    }

    pub(super) fn set_truncating(&mut self, is_in_flight: bool) {
        self.is_being_cut = is_in_flight;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_follow_on_behind_the_records_and_end_with_the_segment() {
        let mut room = PreparedRoom::default();
        let (window, most, step) = (1 << 20, 700_000, 1 << 20);
        assert_eq!(room.next_zeros(5000, window, most, step), Some(8192..532_480));
        room.ready = 532_480;
        assert_eq!(room.next_zeros(5000, window, most, step), None, "enough for now");
        // The records have overtaken the zeros, which continue after them.
        assert_eq!(room.next_zeros(600_000, window, most, step), Some(602_112..696_320));
        room.ready = 696_320;
        assert_eq!(room.next_zeros(650_000, window, most, step), None, "the segment ends");
    }

    #[test]
    fn blocks_are_reserved_seldom_and_up_to_the_segments_end() {
        let (mut room, window, most) = (PreparedRoom::default(), 1 << 20, (9 << 20) + 5);
        assert_eq!(room.next_blocks(5000, 0, window, most), None, "nobody wants them");
        assert_eq!(room.next_blocks(5000, 5000, 0, most), None, "idle");
        let first = room.next_blocks(5000, 1 << 19, window, most).unwrap();
        assert_eq!(first, 8192..8192 + (4 << 20));
        room.begin(&first);
        assert_eq!((room.stop(), room.is_longer(4 << 20)), (8192, true));
        room.reserved = first.end;
        assert_eq!(room.next_blocks(5000, first.end, window, most), None, "enough for now");
        let last = room.next_blocks(8 << 20, 9 << 20, window, most);
        assert_eq!(last, Some(8 << 20..9 << 20));
    }
}
