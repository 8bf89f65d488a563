//! Turns staged appends into writes, and tracks which appends are written.
//!
//! Buffered writes use the appends' own buffers, and coalesce neighbours into one vectored write.
//! For `O_DIRECT`, `blocks` copies appends into aligned buffers, and a write may end inside an
//! append. Writes may complete out of order: an append counts as written once every write up to its
//! end has completed.

mod blocks;

use std::collections::VecDeque;

use super::error::Failure;
use crate::io::buffers::{BufList, DIRECT_BLOCK, Pool, SharedSlice, WriteTarget};
use crate::io::{Errno, FileId, Op, Outcome, WriteHow};
use crate::log::context::Context;
use crate::log::durable::marks::Mark;
use crate::log::op_sink::{OpSink, Task};
use crate::log::segments::Segments;
use crate::log::segments::index::IndexPoint;
use crate::log::write::blocks::{BlockWrite, Blocks, WriteLimits};
use crate::policy::FlushPolicy;
use crate::policy::group::{GroupLimits, may_write, takes};
use crate::policy::route::{Route, route};
use crate::types::Offset;

/// The maximum number of consecutive retries of a write that makes no progress.
const STALLS_MAX: u8 = 16;

/// With this many concurrent appends, another one is expected soon.
const BURST_APPENDS: usize = 4;

/// An append with its place in the log, or several that were joined.
#[derive(Clone, Debug)]
pub(super) struct StagedAppend {
    pub bytes: SharedSlice,
    pub segment: u32,
    pub pos: u64,
    pub end: Mark,
    /// The state of the segment's index after this append.
    pub index: IndexPoint,
}

impl StagedAppend {
    /// Takes in the `next` append, and returns true, if its bytes directly follow in memory and in
    /// the segment.
    #[inline]
    pub fn join(&mut self, next: &StagedAppend) -> bool {
        let is_joined = self.segment == next.segment
            && self.end.pos == next.pos
            && self.bytes.join(&next.bytes);
        if is_joined {
            (self.end, self.index) = (next.end, next.index.clone());
        }
        is_joined
    }
}

/// What the other parts of the log tell the writer.
#[derive(Copy, Clone, Debug)]
pub(super) struct WriteConditions {
    pub has_unflushed: bool,
    /// The journal has gathered the staged appends, so no more follow soon.
    pub is_gathered: bool,
    /// A partial last block waits for the appends that will fill it.
    pub spares_tail: bool,
    pub has_readers: bool,
}

#[derive(Copy, Clone, Debug)]
struct WriteRules {
    policy: FlushPolicy,
    limits: GroupLimits,
    how: WriteHow,
    /// See `LogConfig::grows_durably`.
    grows_durably: bool,
    state: WriteConditions,
    /// See `LogConfig::tail_bytes_max`.
    cached_bytes_max: u64,
}

#[derive(Debug)]
enum WriteState {
    InFlight,
    /// A short write, whose remaining bytes must be resubmitted.
    Resume(BufList),
    Finished,
    /// The write is incomplete, so nothing after it counts as written.
    Failed,
}

/// One write, from its first submission until its appends count as written.
#[derive(Debug)]
struct PendingWrite {
    number: u32,
    segment: u32,
    /// The position of the next byte to write.
    pos: u64,
    /// The end of the log's bytes. An `O_DIRECT` write continues to the end of the block.
    reach: u64,
    has_tail: bool,
    how: WriteHow,
    state: WriteState,
    /// The number of consecutive submissions without progress.
    stalls: u8,
}

/// The end of an append, or of the last append in a buffered write.
#[derive(Debug)]
struct AppendEnd {
    segment: u32,
    end: Mark,
    index: IndexPoint,
}

impl AppendEnd {
    fn is_within(&self, segment: u32, reach: u64) -> bool {
        (self.segment, self.end.pos) <= (segment, reach)
    }
}

/// Reports that the appends up to `end` are written.
#[derive(Debug)]
pub(super) struct WrittenAppends {
    pub segment: u32,
    pub end: Mark,
    pub index: IndexPoint,
    /// All their writes used `RWF_DSYNC`, so they need no `fdatasync`.
    pub durable: bool,
}

/// Holds appends from staging until they are written.
#[derive(Debug, Default)]
pub(super) struct Writer {
    staged: VecDeque<StagedAppend>,
    /// The appends that await an `O_DIRECT` write, or `None` for buffered writes.
    blocks: Option<Blocks>,
    /// The ends of the appends that are not written yet.
    ends: VecDeque<AppendEnd>,
    /// The number of leading `ends` that submitted writes cover.
    ends_submitted: usize,
    /// The recent peak of concurrent appends, halved with each write. It predicts a burst from the
    /// first appends that follow a large group of acks.
    recently_waiting: usize,
    pending: VecDeque<PendingWrite>,
    /// A write without `RWF_DSYNC` has completed since appends were last reported as written.
    needs_flush: bool,
    next_number: u32,
    /// Empty groups, kept to reuse their allocations.
    empty_groups: Vec<BufList>,
    /// The block in which the next `O_DIRECT` write starts is being read.
    is_reading_block: bool,
    /// The number of writes submitted since the log was opened.
    writes: u64,
}

impl Writer {
    pub fn buffered() -> Writer {
        Writer::default()
    }

    pub fn direct() -> Writer {
        Writer { blocks: Some(Blocks::default()), ..Writer::default() }
    }

    #[inline(always)]
    pub fn push(&mut self, append: StagedAppend) {
        self.staged.push_back(append);
    }

    /// Returns true if all appends are written.
    pub fn is_idle(&self) -> bool {
        self.staged.is_empty() && self.pending.is_empty() && self.ends.is_empty()
    }

    /// Returns true if no write is in flight.
    pub fn is_drained(&self) -> bool {
        !self.pending.iter().any(|write| matches!(write.state, WriteState::InFlight))
    }

    pub fn writes(&self) -> u64 {
        self.writes
    }

    /// Submits the writes that are due. If there are new ones, returns the offset that they reach.
    pub fn plan_writes(
        &mut self,
        segments: &Segments,
        state: WriteConditions,
        cx: &mut Context<'_>,
    ) -> Option<Offset> {
        if self.is_idle() {
            return None;
        }
        let (policy, config) = (cx.policy, cx.config);
        let is_durable = route(policy, config.flush_method, None) == Route::Dsync;
        let how = if is_durable { WriteHow::Durable } else { WriteHow::Plain };
        let rules = WriteRules {
            policy,
            limits: config.group_limits(),
            how,
            grows_durably: config.grows_durably,
            state,
            cached_bytes_max: config.tail_bytes_max as u64,
        };
        let before = cx.out.len();
        self.plan_resumes(segments, cx.out);
        let mut end = None;
        let writes_max = config.writes_in_flight_max;
        while may_write(policy, self.pending.len(), writes_max, state.has_unflushed) {
            let reached = match self.blocks {
                Some(_) => self.plan_direct(&rules, segments, cx.pool, cx.out),
                None => self.plan_buffered(&rules, segments, cx.out),
            };
            let Some(reached) = reached else { break };
            end = Some(reached);
        }
        self.writes += (cx.out.len() - before) as u64;
        self.read_first_block(segments, cx);
        end
    }

    /// Reads the partial block in which a reopened log ends, if an `O_DIRECT` write must extend it.
    fn read_first_block(&mut self, segments: &Segments, cx: &mut Context<'_>) {
        let next = self.blocks.as_ref().and_then(|blocks| blocks.next_segment());
        let Some((number, Some(pos))) = next else { return };
        let file = segments.get(number).and_then(|segment| segment.open_file());
        let Some(file) = file.filter(|_| !self.is_reading_block) else { return };
        let into = cx.pool.window_past_bound(DIRECT_BLOCK);
        let op = Op::Read { file, pos, max: DIRECT_BLOCK as u32, into };
        cx.out.push(Task::FirstBlock(number), op);
        self.is_reading_block = true;
    }

    pub fn on_first_block_read(
        &mut self,
        segments: &Segments,
        id: u32,
        op: Op,
        result: Result<Outcome, Errno>,
    ) -> Result<(), Failure> {
        let Op::Read { pos, into, .. } = op else { unreachable!("a block is read") };
        self.is_reading_block = false;
        let segment = segments.numbers().rfind(|number| Task::is(id, *number));
        let (Some(segment), Some(blocks)) = (segment, &mut self.blocks) else { return Ok(()) };
        match result {
            Ok(_) if blocks.fill_gap(segment, into.bytes()) => Ok(()),
            // The file is shorter than the log: another process has truncated it.
            Ok(_) => Err(Failure::Fatal { segment, pos, errno: Errno::EIO }),
            Err(errno) if errno.is_transient() || errno.is_resource_limit() => Ok(()),
            Err(errno) => Err(Failure::Fatal { segment, pos, errno }),
        }
    }

    /// Resubmits the rest of short writes.
    fn plan_resumes(&mut self, segments: &Segments, out: &mut OpSink) {
        for write in &mut self.pending {
            if !matches!(write.state, WriteState::Resume(_)) {
                continue;
            }
            let segment = segments.get(write.segment).expect("a write's segment is live");
            let file = segment.open_file().expect("a write's file is open");
            let state = std::mem::replace(&mut write.state, WriteState::InFlight);
            let WriteState::Resume(bufs) = state else { unreachable!("checked above") };
            let (pos, how) = (write.pos, write.how);
            out.push(Task::Write(write.number), Op::Write { file, pos, bufs, how });
        }
    }

    /// Submits one buffered write, and returns the offset that it reaches. Returns `None` if
    /// nothing is staged, the file is not open yet, or the range is being preallocated.
    fn plan_buffered(
        &mut self,
        rules: &WriteRules,
        segments: &Segments,
        out: &mut OpSink,
    ) -> Option<Offset> {
        let first = self.staged.front()?;
        let (number, pos) = (first.segment, first.pos);
        let segment = segments.get(number).expect("a staged segment is live");
        let (file, stop) = (segment.open_file()?, segment.space().write_limit());
        if first.end.pos > stop {
            return None;
        }
        let mut bufs = self.empty_groups.pop().unwrap_or_default();
        let mut last: Option<(Mark, IndexPoint)> = None;
        while let Some(next) = self.staged.front() {
            let (policy, limits) = (rules.policy, &rules.limits);
            let fits = takes(policy, limits, bufs.len(), bufs.slices(), next.bytes.len());
            if next.segment != number || !fits || next.end.pos > stop {
                break;
            }
            let next = self.staged.pop_front().expect("looked at above");
            bufs.push(next.bytes);
            last = Some((next.end, next.index));
        }
        let (end, index) = last.expect("the first append always fits");
        assert_eq!(pos + bufs.len() as u64, end.pos, "a group is contiguous");
        self.ends.push_back(AppendEnd { segment: number, end, index });
        self.ends_submitted += 1;
        let next = BlockWrite { segment: number, pos, bufs, reach: end.pos, has_tail: false };
        self.submit(next, file, rules.how, out);
        Some(end.end)
    }

    /// Like [`Writer::plan_buffered`], for one `O_DIRECT` write.
    fn plan_direct(
        &mut self,
        rules: &WriteRules,
        segments: &Segments,
        pool: &Pool,
        out: &mut OpSink,
    ) -> Option<Offset> {
        let blocks = self.blocks.as_mut().expect("the caller looked");
        let is_each = rules.policy.flushes_each_append();
        while !(is_each && blocks.has_unsent())
            && let Some(next) = self.staged.pop_front()
        {
            blocks.stage(next.segment, next.pos, next.bytes);
            self.ends.push_back(AppendEnd {
                segment: next.segment,
                end: next.end,
                index: next.index,
            });
        }
        let (number, gap) = blocks.next_segment()?;
        let segment = segments.get(number).expect("a staged segment is live");
        let file = segment.file().held().filter(|_| gap.is_none())?;
        let (key, file) = (file.cache_key(), file.id());
        let unwritten = |write: &PendingWrite| write.reach.saturating_sub(write.pos).max(1);
        let limits = WriteLimits {
            in_flight_bytes: self.pending.iter().map(unwritten).sum(),
            // Producers that were just acked will append again.
            expects_more: !rules.state.is_gathered
                && self.ends.len().max(self.recently_waiting) >= BURST_APPENDS,
            spares_tail: rules.state.spares_tail,
            stop: segment.space().write_limit(),
            whole: is_each,
        };
        let target = WriteTarget { file: key, has_readers: rules.state.has_readers };
        let next = blocks.next(pool, target, &limits, &mut self.empty_groups)?;
        pool.cache().forget_before(key, next.reach.saturating_sub(rules.cached_bytes_max));
        self.recently_waiting =
            self.ends.len().min(4 * BURST_APPENDS).max(self.recently_waiting / 2);
        let reach = next.reach;
        let how = match rules.how {
            WriteHow::Durable if !rules.grows_durably && !segment.space().holds(reach) => {
                WriteHow::Plain
            }
            how => how,
        };
        self.submit(next, file, how, out);
        while self.ends.get(self.ends_submitted).is_some_and(|next| next.is_within(number, reach)) {
            self.ends_submitted += 1;
        }
        let covered = self.ends_submitted.checked_sub(1).and_then(|last| self.ends.get(last));
        Some(covered.map_or(Offset::ZERO, |last| last.end.end))
    }

    fn submit(&mut self, next: BlockWrite, file: FileId, how: WriteHow, out: &mut OpSink) {
        let BlockWrite { segment, pos, bufs, reach, has_tail } = next;
        let write = PendingWrite {
            number: self.next_number,
            segment,
            pos,
            reach,
            has_tail,
            how,
            state: WriteState::InFlight,
            stalls: 0,
        };
        self.next_number = self.next_number.wrapping_add(1);
        if how == WriteHow::Durable {
            out.transfers.in_place_bytes += reach - pos;
            out.transfers.flushes += 1;
        }
        if how == WriteHow::Durable || self.blocks.is_some() {
            out.transfers.segment_bytes += reach - pos;
        }
        out.push(Task::Write(write.number), Op::Write { file, pos, bufs, how });
        self.pending.push_back(write);
    }

    /// Handles the completion of a write. A short write resumes where it stopped. A write without
    /// progress is retried a few times, and then fails.
    pub fn on_written(
        &mut self,
        id: u32,
        op: Op,
        result: Result<Outcome, Errno>,
    ) -> Result<(), Failure> {
        let Op::Write { mut bufs, .. } = op else { unreachable!("a write's op is a write") };
        let write = self.pending.iter_mut().find(|write| Task::is(id, write.number));
        let write = write.expect("a completion belongs to a write");
        assert!(matches!(write.state, WriteState::InFlight), "one completion a submit");
        let mut failed = |errno| {
            write.state = WriteState::Failed;
            Err(Failure::of(errno, write.segment, write.pos))
        };
        match result {
            Ok(Outcome::Bytes(0)) => return failed(Errno::EIO),
            Ok(Outcome::Bytes(n)) => {
                // A short `O_DIRECT` write resumes at a block boundary.
                let partly = if self.blocks.is_some() { n as usize % DIRECT_BLOCK } else { 0 };
                let advanced = n as usize - partly;
                // The file can grow only to the middle of a block, as under some `ulimit -f`.
                if advanced == 0 && write.stalls == STALLS_MAX {
                    return failed(Errno::EFBIG);
                }
                write.pos += advanced as u64;
                write.stalls = if advanced == 0 { write.stalls + 1 } else { 0 };
                bufs.advance(advanced);
            }
            Ok(other) => unreachable!("a write gave {other:?}"),
            Err(errno) if errno.is_transient() && write.stalls < STALLS_MAX => write.stalls += 1,
            Err(errno) => return failed(errno),
        }
        if !bufs.is_empty() {
            write.state = WriteState::Resume(bufs);
            return Ok(());
        }
        assert!(write.pos >= write.reach, "a finished write ends where it should");
        write.state = WriteState::Finished;
        if let Some(blocks) = self.blocks.as_mut().filter(|_| write.has_tail) {
            blocks.on_tail_written(write.segment);
        }
        bufs.clear();
        self.empty_groups.push(bufs);
        Ok(())
    }

    /// Returns the next appends that are now written, in offset order.
    pub fn next_finished(&mut self) -> Option<WrittenAppends> {
        while matches!(self.pending.front()?.state, WriteState::Finished) {
            let write = self.pending.pop_front().expect("looked at above");
            let (number, reach) = (write.segment, write.reach);
            let is_in = |ended: &mut AppendEnd| ended.is_within(number, reach);
            let mut last = None;
            self.needs_flush |= write.how != WriteHow::Durable;
            while let Some(ended) = self.ends.pop_front_if(is_in) {
                self.ends_submitted -= 1;
                last = Some(ended);
            }
            if let Some(AppendEnd { segment, end, index }) = last {
                let durable = !std::mem::take(&mut self.needs_flush);
                return Some(WrittenAppends { segment, end, index, durable });
            }
        }
        None
    }

    /// Drops all staged appends, and all writes that are not in flight.
    pub fn roll_back(&mut self) {
        self.staged.clear();
        self.ends.clear();
        self.ends_submitted = 0;
        if let Some(blocks) = &mut self.blocks {
            blocks.clear();
        }
        self.pending.retain(|write| matches!(write.state, WriteState::InFlight));
    }

    /// Frees the block that is kept for the next append.
    pub fn drop_kept_bytes(&mut self) {
        if let Some(blocks) = &mut self.blocks {
            blocks.shrink();
        }
    }
}
