//! The preallocated space after a segment's records: zero-filled, or reserved with `fallocate`. The
//! unused part is truncated when the segment rolls or the log closes.
//!
//! The zeros need not be durable, because unwritten space also reads as zeros.

use std::ops::Range;
use std::path::Path;

use super::{BLOCK, Preallocation};
use crate::io::{Errno, Op, Outcome, WriteHow};
use crate::log::health::{SHORTAGE_RETRY_US, Shortage};
use crate::log::op_sink::Task;
use crate::log::segments::Segments;
use crate::log::turn::{Trouble, Turn};
use crate::policy::prealloc::{Prealloc, WINDOW_BYTES_MIN, window_bytes};
use crate::throttle::log_seldom;
use crate::types::Micros;

/// The maximum size of one `O_DIRECT` zero-fill. It delays the next append in the device queue, and
/// changes the file's metadata once, which the next flush waits for.
const STEP_BYTES: u64 = 512 << 10;
/// Buffered steps are smaller, because the next flush also waits for the zeros themselves.
const BUFFERED_STEP_BYTES: u64 = 256 << 10;
/// One `fallocate` reserves this many windows, up to `RESERVE_BYTES_MAX`. A window is the space
/// that `policy::prealloc` wants ahead of the records.
const RESERVE_WINDOWS: u64 = 4;
const RESERVE_BYTES_MAX: u64 = 64 << 20;

/// The state of a segment's file after its records.
#[derive(Debug)]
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
    /// Creates the state of a file that ends with its records.
    pub fn none() -> PreparedRoom {
        PreparedRoom {
            ready: 0,
            flying: None,
            reserved: 0,
            unsent: None,
            len_max: 0,
            is_being_cut: false,
        }
    }

    /// Notes that the segment starts with a file of `len` zeros.
    pub(super) fn begin_with(&mut self, len: u64) {
        *self = PreparedRoom { ready: len, reserved: len, len_max: len, ..PreparedRoom::none() };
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
        *self = PreparedRoom::none();
    }

    /// Returns true if the file may be longer than its records, which end at `end`.
    pub fn is_longer(&self, end: u64) -> bool {
        self.len_max > end || !self.is_idle()
    }

    /// The next range to zero-fill, if the staged records end at `end` and the file at `most`.
    fn next_zeros(&self, end: u64, window: u64, most: u64, step_max: u64) -> Option<Range<u64>> {
        let from = self.ready.max(end.next_multiple_of(BLOCK));
        if window == 0 || from - end >= window / 2 {
            return None;
        }
        let len = (window / 2).max(WINDOW_BYTES_MIN).min(step_max);
        let to = (from + len).min(most) / BLOCK * BLOCK;
        (to > from).then_some(from..to)
    }

    /// The next range to `fallocate`, so that the file has blocks from `end` up to `until`.
    fn next_blocks(&self, end: u64, until: u64, window: u64, most: u64) -> Option<Range<u64>> {
        let from = self.reserved.max(end.next_multiple_of(BLOCK));
        if window == 0 || until.min(most / BLOCK * BLOCK) <= from {
            return None;
        }
        let len = (RESERVE_WINDOWS * window).min(RESERVE_BYTES_MAX).max(until - from);
        Some(from..(from + len).min(most) / BLOCK * BLOCK)
    }

    fn begin(&mut self, range: &Range<u64>) {
        self.flying = Some(range.start);
        self.len_max = self.len_max.max(range.end);
    }
}

impl Preallocation {
    /// Preallocates in the active segment, and truncates the unused space of finished segments.
    pub fn plan(&mut self, segments: &mut Segments, turn: &mut Turn<'_>) {
        self.plan_room(segments, turn);
        plan_cuts(segments, turn);
    }

    fn plan_room(&mut self, segments: &mut Segments, turn: &mut Turn<'_>) {
        let method = turn.prealloc;
        if method == Prealloc::None || turn.is_closing() || turn.now < self.paused {
            return;
        }
        let window = window_bytes(self.rate.per_second(turn.now));
        let (number, most) = (segments.active_number(), turn.config.segment_bytes);
        let segment = segments.active_mut();
        let Some(file) = segment.open_file().filter(|_| segment.room().is_idle()) else { return };
        let (end, direct) = (segment.progress().staged().pos, segment.file().is_direct());
        let room = segment.room_mut();
        if let Some((pos, len)) = room.unsent.take() {
            turn.out.push(Task::WriteBack, Op::SyncRange { file, pos, len });
        }
        let step_max = if direct { STEP_BYTES } else { BUFFERED_STEP_BYTES };
        let zeros = match method {
            Prealloc::Fallocate => None,
            _ => room.next_zeros(end, window, most, step_max),
        };
        // An extending `O_DIRECT` write blocks all other writes to the file, while writes to
        // allocated blocks run concurrently. So `fallocate` precedes the zero-fill.
        let until = match &zeros {
            _ if self.reserves_nothing => 0,
            None if method == Prealloc::Fallocate => end + window / 2,
            Some(zeros) if direct => zeros.end,
            _ => 0,
        };
        let (range, op) = match (room.next_blocks(end, until, window, most), zeros) {
            (Some(range), _) => {
                let (pos, len) = (range.start, range.end - range.start);
                (range, Op::Allocate { file, pos, len })
            }
            (None, Some(range)) => {
                let (pos, bufs) = (range.start, turn.pool.zeros_of(range.end - range.start));
                (range, Op::Write { file, pos, bufs, how: WriteHow::Ahead })
            }
            (None, None) => return,
        };
        room.begin(&range);
        turn.out.push(Task::Room(number), op);
    }

    /// Handles the completion of a zero-fill or `fallocate`.
    pub fn prepared(
        &mut self,
        segments: &mut Segments,
        id: u32,
        op: &Op,
        result: Result<Outcome, Errno>,
        (dir, now): (&Path, Micros),
    ) -> Result<(), Trouble> {
        let (number, segment) = segments.live_by_id(id);
        let direct = segment.file().is_direct();
        let room = segment.room_mut();
        room.flying = None;
        match (op, result) {
            (Op::Allocate { pos, len, .. }, Ok(_)) => room.reserved = pos + len,
            (Op::Write { pos, .. }, Ok(Outcome::Bytes(n))) if u64::from(n) >= BLOCK => {
                let landed = u64::from(n) / BLOCK * BLOCK;
                room.ready = room.ready.max(pos + landed);
                room.unsent = (!direct).then_some((*pos, landed));
            }
            (_, Err(errno)) if errno.is_transient() => {}
            (_, Ok(_)) => self.paused = now.plus(Micros(SHORTAGE_RETRY_US)),
            // The records may still fit. If not, their own write reports the shortage.
            (_, Err(errno)) if Shortage::of(errno).is_some() => {
                self.paused = now.plus(Micros(SHORTAGE_RETRY_US));
            }
            (Op::Allocate { .. }, Err(errno)) => {
                log_seldom!(warn, dir = %dir.display(), %errno, "fallocate failed and is disabled");
                self.reserves_nothing = true;
            }
            (Op::Write { pos, .. }, Err(errno)) => {
                return Err(Trouble::Lost { segment: number, pos: *pos, errno });
            }
            (other, _) => unreachable!("{other:?} is not a preallocation"),
        }
        Ok(())
    }

    pub fn cut(
        &mut self,
        segments: &mut Segments,
        id: u32,
        result: Result<Outcome, Errno>,
    ) -> Result<(), Trouble> {
        let (number, segment) = segments.live_by_id(id);
        segment.room_mut().is_being_cut = false;
        match result {
            Ok(_) => {
                segment.room_mut().clear();
                segment.progress_mut().length_changed();
                Ok(())
            }
            Err(errno) if errno.is_transient() || errno.is_of_process() => Ok(()),
            Err(errno) => {
                let pos = segment.progress().staged().pos;
                Err(Trouble::Lost { segment: number, pos, errno })
            }
        }
    }
}

/// Truncates files to their records, after a roll and at shutdown.
fn plan_cuts(segments: &mut Segments, turn: &mut Turn<'_>) {
    for (number, segment) in segments.live_mut() {
        let Some(file) = segment.open_file() else { continue };
        if segment.is_to_be_cut(turn.is_ending()) && segment.room().is_idle() {
            segment.room_mut().is_being_cut = true;
            let len = segment.progress().staged().pos;
            turn.out.push(Task::Cut(number), Op::Truncate { file, len });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_follow_on_behind_the_records_and_end_with_the_segment() {
        let mut room = PreparedRoom::none();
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
        let (mut room, window, most) = (PreparedRoom::none(), 1 << 20, (9 << 20) + 5);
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
