//! Preallocates disk space, as `--prealloc` says: in the active segment, and for the next one.
//!
//! An append into already written blocks changes no metadata, so its `fdatasync` is faster. An
//! append only waits for preallocation if its own range is being prepared; if preallocation fails,
//! appends extend the file themselves. `policy::prealloc` chooses the method and the amount.

mod next_file;
pub(super) mod rate;
pub(super) mod room;

use std::path::{Path, PathBuf};

use super::error::{SHORTAGE_RETRY_US, Shortage, Trouble};
use super::op_sink::Task;
use super::segments::Segments;
use super::segments::segment::Segment;
use super::turn::Turn;
use crate::io::buffers::DIRECT_BLOCK;
use crate::io::{Errno, Op, Outcome, WriteHow};
use crate::policy::prealloc::{Prealloc, window_bytes};
use crate::throttle::log_seldom;
use crate::types::Micros;
use next_file::NextSegmentFile;
use rate::Rate;

const BLOCK: u64 = DIRECT_BLOCK as u64;
/// The maximum size of one `O_DIRECT` zero-fill. It delays the next append in the device queue, and
/// changes the file's metadata once, which the next flush waits for.
const STEP_BYTES: u64 = 512 << 10;
/// Buffered steps are smaller, because the next flush also waits for the zeros themselves.
const BUFFERED_STEP_BYTES: u64 = 256 << 10;

#[derive(Debug, Default)]
pub(super) struct Preallocation {
    rate: Rate,
    next_file: NextSegmentFile,
    /// Preallocation backs off until this time after a failure.
    paused: Micros,
    /// The file system does not support `fallocate`.
    reserves_nothing: bool,
    /// The number of segments that got a preallocated file, and how many of those were recycled.
    ready: u64,
    recycled: u64,
}

impl Preallocation {
    #[inline]
    pub fn appended(&mut self, bytes: u64, now: Micros) {
        self.rate.add(bytes, now);
    }

    pub fn rate(&mut self) -> &mut Rate {
        &mut self.rate
    }

    /// The mean size of recent flushes and journal entries.
    #[inline]
    pub fn flush_bytes(&self) -> u64 {
        self.rate.flush_bytes()
    }

    /// Assigns the preallocated file to a new segment and returns its path, if one is ready.
    pub fn give_next(&mut self, segment: &mut Segment) -> Option<PathBuf> {
        let file = self.next_file.take()?;
        self.ready += 1;
        self.recycled += u64::from(file.is_recycled);
        segment.room_mut().begin_with(file.len);
        Some(file.path)
    }

    /// The number of segments that got a preallocated file, and how many of those were recycled.
    pub fn counters(&self) -> (u64, u64) {
        (self.ready, self.recycled)
    }

    /// Returns true if the next segment's file is open.
    pub fn has_open_file(&self) -> bool {
        self.next_file.is_open()
    }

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
        if let Some((pos, len)) = room.take_dirty() {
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
        dir: &Path,
        now: Micros,
    ) -> Result<(), Trouble> {
        let (number, segment) = segments.live_by_id(id);
        let direct = segment.file().is_direct();
        let room = segment.room_mut();
        room.end();
        match (op, result) {
            (Op::Allocate { pos, len, .. }, Ok(_)) => room.note_allocated(pos + len),
            (Op::Write { pos, .. }, Ok(Outcome::Bytes(n))) if u64::from(n) >= BLOCK => {
                room.note_zeroed(*pos, u64::from(n) / BLOCK * BLOCK, direct);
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
        segment.room_mut().set_truncating(false);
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
            segment.room_mut().set_truncating(true);
            let len = segment.progress().staged().pos;
            turn.out.push(Task::Cut(number), Op::Truncate { file, len });
        }
    }
}
