//! Preallocates disk space, as `--prealloc` says: in the active segment, and for the next one.
//!
//! An append into already written blocks changes no metadata, so its `fdatasync` is faster. An
//! append only waits for preallocation if its own range is being prepared; if preallocation fails,
//! appends extend the file themselves. `policy::prealloc` chooses the method and the amount.
//! On a nearly full disk, nothing is preallocated, and what was is returned.

mod next_file;
pub(super) mod rate;
pub(super) mod space;

use std::path::{Path, PathBuf};

use super::context::Context;
use super::error::{Failure, SHORTAGE_RETRY_US, Shortage};
use super::op_sink::Task;
use super::segments::Segments;
use super::segments::segment::Segment;
use crate::io::buffers::DIRECT_BLOCK;
use crate::io::{Errno, Op, Outcome, WriteHow};
use crate::policy::prealloc::{Prealloc, window_bytes};
use crate::throttle::log_seldom;
use crate::types::Micros;
use next_file::NextSegmentFile;
use rate::Rate;
use space::wanted_end;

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
    /// The disk is nearly full.
    is_space_low: bool,
    /// The segment whose preallocated space is being returned for that reason.
    releasing: Option<u32>,
    /// The file system does not support `fallocate`.
    lacks_fallocate: bool,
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
    pub fn take_next_file(&mut self, segment: &mut Segment) -> Option<PathBuf> {
        let file = self.next_file.take()?;
        self.ready += 1;
        self.recycled += u64::from(file.is_recycled);
        segment.space_mut().begin_with(file.len);
        Some(file.path)
    }

    /// The number of segments that got a preallocated file, and how many of those were recycled.
    pub fn counters(&self) -> (u64, u64) {
        (self.ready, self.recycled)
    }

    /// Returns true if the log has space to return now.
    pub fn set_space_low(&mut self, is_low: bool, active: &Segment) -> bool {
        self.is_space_low = is_low;
        is_low && (active.space().is_longer(used_bytes(active)) || self.next_file.exists())
    }

    /// Returns true if the next segment's file is open.
    pub fn has_open_file(&self) -> bool {
        self.next_file.is_open()
    }

    /// Returns true if the active segment has all the space ahead that `method` wants.
    #[inline]
    pub fn is_ahead(&self, method: Prealloc, active: &Segment, now: Micros) -> bool {
        if method == Prealloc::None {
            return true;
        }
        let window = window_bytes(self.rate.per_second(now));
        let until = wanted_end(active.progress().staged().pos, window);
        match method {
            _ if window == 0 => true,
            Prealloc::Fallocate => active.space().holds(until),
            _ => active.space().has_zeros(until),
        }
    }

    /// Preallocates in the active segment, and truncates the unused space of finished segments.
    pub fn plan(&mut self, segments: &mut Segments, cx: &mut Context<'_>) {
        if !self.is_space_low {
            self.plan_space(segments, cx);
        } else if cx.now >= self.paused && plan_release(segments, cx) {
            self.releasing = Some(segments.active_number());
        }
        plan_truncations(segments, cx);
    }

    fn plan_space(&mut self, segments: &mut Segments, cx: &mut Context<'_>) {
        let method = cx.prealloc;
        if method == Prealloc::None || cx.is_closing() || cx.now < self.paused {
            return;
        }
        let window = window_bytes(self.rate.per_second(cx.now));
        let (number, size_max) = (segments.active_number(), cx.config.segment_bytes);
        let segment = segments.active_mut();
        let Some(file) = segment.open_file().filter(|_| segment.space().is_idle()) else { return };
        let (end, direct) = (segment.progress().staged().pos, segment.file().is_direct());
        let space = segment.space_mut();
        if let Some((pos, len)) = space.take_dirty() {
            cx.out.push(Task::WriteBack, Op::SyncRange { file, pos, len });
        }
        let step_max = if direct { STEP_BYTES } else { BUFFERED_STEP_BYTES };
        let zeros = match method {
            Prealloc::Fallocate => None,
            _ => space.next_zeros(end, window, size_max, step_max),
        };
        // An extending `O_DIRECT` write blocks all other writes to the file, while writes to
        // allocated blocks run concurrently. So `fallocate` precedes the zero-fill.
        let until = match &zeros {
            _ if self.lacks_fallocate => 0,
            None if method == Prealloc::Fallocate => wanted_end(end, window),
            Some(zeros) if direct => zeros.end,
            _ => 0,
        };
        let (range, op) = match (space.next_blocks(end, until, window, size_max), zeros) {
            (Some(range), _) => {
                let (pos, len) = (range.start, range.end - range.start);
                (range, Op::Allocate { file, pos, len })
            }
            (None, Some(range)) => {
                let (pos, bufs) = (range.start, cx.pool.zeros_of(range.end - range.start));
                cx.out.transfers.zero_bytes += range.end - range.start;
                (range, Op::Write { file, pos, bufs, how: WriteHow::Ahead })
            }
            (None, None) => return,
        };
        space.begin(&range);
        cx.out.push(Task::Preallocate(number), op);
    }

    /// Handles the completion of a zero-fill or `fallocate`.
    pub fn on_preallocated(
        &mut self,
        segments: &mut Segments,
        id: u32,
        op: &Op,
        result: Result<Outcome, Errno>,
        dir: &Path,
        now: Micros,
    ) -> Result<(), Failure> {
        let (number, segment) = segments.live_by_id(id);
        let direct = segment.file().is_direct();
        let space = segment.space_mut();
        space.end();
        match (op, result) {
            (Op::Allocate { pos, len, .. }, Ok(_)) => space.note_allocated(pos + len),
            (Op::Write { pos, .. }, Ok(Outcome::Bytes(n))) if u64::from(n) >= BLOCK => {
                space.note_zeroed(*pos, u64::from(n) / BLOCK * BLOCK, direct);
            }
            (_, Err(errno)) if errno.is_transient() => {}
            (_, Ok(_)) => self.paused = now.plus(Micros(SHORTAGE_RETRY_US)),
            // The records may still fit. If not, their own write reports the shortage.
            (_, Err(errno)) if Shortage::of(errno).is_some() => {
                self.paused = now.plus(Micros(SHORTAGE_RETRY_US));
            }
            (Op::Allocate { .. }, Err(errno)) => {
                log_seldom!(warn, dir = %dir.display(), %errno, "fallocate failed and is disabled");
                self.lacks_fallocate = true;
            }
            (Op::Write { pos, .. }, Err(errno)) => {
                return Err(Failure::Fatal { segment: number, pos: *pos, errno });
            }
            (other, _) => unreachable!("{other:?} is not a preallocation"),
        }
        Ok(())
    }

    pub fn on_truncated(
        &mut self,
        segments: &mut Segments,
        id: u32,
        op: &Op,
        result: Result<Outcome, Errno>,
        now: Micros,
    ) -> Result<(), Failure> {
        let &Op::Truncate { len, .. } = op else { unreachable!("{op:?} is not a truncation") };
        let (number, segment) = segments.live_by_id(id);
        segment.space_mut().set_truncating(false);
        let is_release = self.releasing.take_if(|releasing| *releasing == number).is_some();
        match result {
            Ok(_) => {
                segment.space_mut().clear();
                // A release keeps the padding, and more appends may have been staged since.
                let end = segment.progress().staged().pos;
                if len != end && segment.file().is_direct() {
                    segment.space_mut().note_blocks(end);
                }
                segment.progress_mut().note_truncated();
                Ok(())
            }
            Err(errno) if errno.is_transient() || errno.is_resource_limit() => Ok(()),
            // A truncation may need space itself. The records do not depend on this one.
            Err(errno) if is_release && Shortage::of(errno).is_some() => {
                self.paused = now.plus(Micros(SHORTAGE_RETRY_US));
                Ok(())
            }
            Err(errno) => {
                let pos = segment.progress().staged().pos;
                Err(Failure::Fatal { segment: number, pos, errno })
            }
        }
    }
}

/// The length of a file without preallocated space. `O_DIRECT` writes pad its last block.
fn used_bytes(segment: &Segment) -> u64 {
    let end = segment.progress().staged().pos;
    if segment.file().is_direct() { end.next_multiple_of(BLOCK) } else { end }
}

/// Truncates the active segment's preallocated space, at a moment when all appends are written.
/// Returns true if it has begun.
fn plan_release(segments: &mut Segments, cx: &mut Context<'_>) -> bool {
    let (number, segment) = (segments.active_number(), segments.active_mut());
    let (len, progress) = (used_bytes(segment), segment.progress());
    let is_due = cx.is_idle && !cx.is_closing() && progress.written() == progress.staged();
    if let Some(file) = segment.open_file()
        && is_due
        && segment.space().is_idle()
        && segment.space().is_longer(len)
    {
        segment.space_mut().set_truncating(true);
        cx.out.push(Task::Truncate(number), Op::Truncate { file, len });
        return true;
    }
    false
}

/// Truncates files to their records, after a roll and at shutdown.
fn plan_truncations(segments: &mut Segments, cx: &mut Context<'_>) {
    for (number, segment) in segments.live_mut() {
        let Some(file) = segment.open_file() else { continue };
        if segment.needs_truncation(cx.is_ending()) && segment.space().is_idle() {
            segment.space_mut().set_truncating(true);
            let len = segment.progress().staged().pos;
            cx.out.push(Task::Truncate(number), Op::Truncate { file, len });
        }
    }
}
