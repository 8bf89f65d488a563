//! Group commit: submits `fdatasync`, at most one at a time per file, and handles its completion.

use std::path::Path;

use super::progress::Progress;
use super::{Durable, WriteBack};
use crate::io::{Errno, Op, Outcome};
use crate::log::context::Context;
use crate::log::error::Failure;
use crate::log::journal_tail::JournalMode;
use crate::log::op_sink::Task;
use crate::log::prealloc::rate::Rate;
use crate::log::segments::Segments;
use crate::log::segments::segment::{Phase, Segment};
use crate::policy::flush::{FlushDecision, FlushPolicy, FlushState, decide};
use crate::throttle::log_seldom;
use crate::types::{Micros, Offset};

/// Larger flushes are never delayed. Their duration depends on their size, so sharing one saves
/// little, and the device would idle during the delay.
const DELAYED_BYTES_MAX: u64 = 512 << 10;
/// Write-back starts for about this many journaled bytes at a time. A checkpoint that found many
/// dirty megabytes would stall the journal's commits behind them.
const WRITE_BACK_BYTES: u64 = 256 << 10;

impl Durable {
    /// Submits the flushes that are due. `wanted` is the offset up to which acks await a flush.
    pub fn plan_flushes(
        &mut self,
        segments: &mut Segments,
        wanted: Option<Offset>,
        rate: &mut Rate,
        cx: &mut Context<'_>,
    ) {
        let is_asked = cx.is_closing() || self.old_policy.is_some();
        let is_group_without_linger = cx.policy.linger() == Some(Micros(0));
        let is_gathered = self.is_flushing_gathered();
        // A linger would hold up the other logs of the commit, and the next commit.
        let policy = if is_gathered { FlushPolicy::default() } else { cx.policy };
        let may_delay = is_group_without_linger
            && !(is_asked || is_gathered)
            && rate.flush_bytes() < DELAYED_BYTES_MAX;
        let is_in_place = is_asked || self.awaits_flush_in_place();
        let wanted = if self.awaits_write_back() && self.write_back_until <= self.written() {
            wanted.max(Some(self.write_back_until))
        } else {
            wanted
        };
        for (number, segment) in segments.live_mut() {
            let Some(file) = segment.open_file() else { continue };
            // Truncate first, so that one `fdatasync` covers both the records and the size.
            if segment.needs_truncation(cx.is_ending()) {
                continue;
            }
            let progress = segment.progress();
            let is_checkpoint =
                self.is_checkpointing() && progress.written().end >= self.checkpoint_until;
            let has_to_end = segment.phase() != Phase::Active || progress.is_size_unflushed();
            if !is_in_place && !is_checkpoint && !has_to_end {
                continue;
            }
            let is_due = is_asked || is_checkpoint || is_gathered;
            let state = flush_state(segment, is_due, wanted, cx.now);
            let is_written = segment.progress().written() == segment.progress().staged();
            match decide(policy, &state, cx.now) {
                FlushDecision::No => {}
                FlushDecision::At(time) => cx.wake.at(time),
                FlushDecision::Now => {
                    if may_delay
                        && is_in_place
                        && segment.phase() == Phase::Active
                        && let Some(time) = self.commit_delay.wait_until(is_written, cx.now)
                    {
                        cx.wake.at(time);
                        continue;
                    }
                    let progress = segment.progress();
                    if is_in_place && !is_gathered {
                        self.commit_delay.flush_begins(cx.now);
                        rate.note_flush(progress.volatile_bytes());
                    }
                    count_flush(progress, is_in_place, cx);
                    segment.progress_mut().begin_flush();
                    cx.out.push(Task::Flush(number), Op::Fdatasync { file });
                    self.flushes += 1;
                }
            }
        }
    }

    /// Starts write-back of the active segment's gathered bytes, or of enough journaled ones.
    pub fn plan_write_back(
        &mut self,
        segments: &mut Segments,
        mode: JournalMode,
        cx: &mut Context<'_>,
    ) {
        let (bytes_min, unit_bytes) = match self.gathered_write_back {
            WriteBack::All => (1, 1),
            WriteBack::WholePages => (1, mode.page_bytes.into()),
            WriteBack::None if self.flushed < self.journaled => {
                (mode.staggered(WRITE_BACK_BYTES), mode.page_bytes.into())
            }
            WriteBack::None => return,
        };
        let segment = segments.active_mut();
        let Some(file) = segment.open_file().filter(|_| !self.awaits_flush_in_place()) else {
            return;
        };
        if let Some(range) = segment.progress_mut().begin_write_back(bytes_min, unit_bytes) {
            let (pos, len) = (range.start, range.end - range.start);
            self.gathered_write_back = WriteBack::None;
            cx.out.transfers.segment_bytes += len;
            cx.out.push(Task::WriteBack, Op::SyncRange { file, pos, len });
        }
    }

    /// Handles the completion of an `fdatasync`. A failed one is never retried: the kernel may have
    /// marked the unwritten pages clean, so a second call would succeed without writing them.
    pub fn on_flushed(
        &mut self,
        segments: &mut Segments,
        id: u32,
        result: Result<Outcome, Errno>,
        log_start: Offset,
        dir: &Path,
    ) -> Result<(), Failure> {
        let (number, _) = segments.live_by_id(id);
        let is_deleted = segments.next_base(number).is_some_and(|next| next <= log_start);
        let (_, segment) = segments.live_by_id(id);
        let until = segment.progress_mut().end_flush();
        match result {
            Ok(_) => segment.progress_mut().note_flushed(until),
            // All of the segment's records are before the log start offset, so nothing is lost.
            Err(errno) if is_deleted => {
                log_seldom!(warn, dir = %dir.display(), %errno, "flush of deleted records failed");
                segment.progress_mut().skip_failed_flush(until);
            }
            Err(errno) => return Err(Failure::Fatal { segment: number, pos: until.pos, errno }),
        }
        Ok(())
    }
}

fn count_flush(progress: &Progress, is_in_place: bool, cx: &mut Context<'_>) {
    let transfers = &mut cx.out.transfers;
    if is_in_place {
        transfers.in_place_bytes += progress.volatile_bytes();
        transfers.flushes += 1;
    }
    if !cx.config.direct {
        transfers.segment_bytes += progress.dirty_bytes();
    }
}

fn flush_state(
    segment: &Segment,
    is_asked: bool,
    wanted: Option<Offset>,
    now: Micros,
) -> FlushState {
    let progress = segment.progress();
    let (staged, written, flushed) = (progress.staged(), progress.written(), progress.flushed());
    // A truncated file needs an immediate flush for its size, even without unflushed records.
    let is_truncated = progress.is_size_unflushed();
    let is_written_out = segment.phase() != Phase::Active && written == staged;
    let none_written = if is_truncated { Micros(0) } else { now };
    FlushState {
        unflushed_bytes: written.pos - flushed.pos + u64::from(is_truncated),
        unflushed_records: written.end.since(flushed.end) as u64,
        oldest_written: progress.oldest_unflushed().unwrap_or(none_written),
        asked: is_asked || is_written_out || is_truncated || wanted > Some(flushed.end),
        in_flight: !progress.is_idle(),
    }
}
