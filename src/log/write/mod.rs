//! Turns staged appends into writes, and tracks which appends are written.
//!
//! Buffered writes use the appends' own buffers, and coalesce neighbours into one vectored write.
//! For `O_DIRECT`, appends are first copied into aligned `blocks`, and a write may end inside an
//! append. Writes may complete out of order: an append counts as written once every write up to its
//! end has completed.

mod blocks;

use std::collections::VecDeque;

use super::error::Trouble;
use crate::io::buffers::{DIRECT_BLOCK, Group, Pool, Shared};
use crate::io::{Errno, FileId, Op, Outcome, WriteHow};
use crate::log::durable::marks::Mark;
use crate::log::op_sink::{OpSink, Task};
use crate::log::segments::Segments;
use crate::log::segments::index::IndexPoint;
use crate::log::turn::Turn;
use crate::log::write::blocks::{BlockWrite, Blocks, Bounds};
use crate::policy::FlushPolicy;
use crate::policy::flush::writes_durably;
use crate::policy::group::{GroupLimits, may_write, takes};
use crate::types::Offset;

/// The maximum number of consecutive retries of a write that makes no progress.
const STALLS_MAX: u8 = 16;

/// With this many concurrent appends, another one is expected soon.
const CROWD: usize = 4;

/// An append with its place in the log.
#[derive(Clone, Debug)]
pub(super) struct StagedAppend {
    pub bytes: Shared,
    pub segment: u32,
    pub pos: u64,
    pub end: Mark,
    /// The state of the segment's index after this append.
    pub index: IndexPoint,
}

#[derive(Copy, Clone, Debug)]
struct WriteRules {
    policy: FlushPolicy,
    limits: GroupLimits,
    how: WriteHow,
    /// See `LogConfig::grows_durably`.
    grows_durably: bool,
}

#[derive(Debug)]
enum FlightState {
    Flying,
    /// A short write, whose remaining bytes must be resubmitted.
    Resume(Group),
    Finished,
    /// The write is incomplete, so nothing after it counts as written.
    Failed,
}

/// One write, from its first submission until its appends count as written.
#[derive(Debug)]
struct Flight {
    number: u32,
    segment: u32,
    /// The position of the next byte to write.
    pos: u64,
    /// The end of the log's bytes. An `O_DIRECT` write continues to the end of the block.
    reach: u64,
    has_tail: bool,
    how: WriteHow,
    state: FlightState,
    /// The number of consecutive submissions without progress.
    stalls: u8,
}

/// The end of an append, or of the last append in a buffered write.
#[derive(Debug)]
struct Ended {
    segment: u32,
    end: Mark,
    index: IndexPoint,
}

impl Ended {
    fn is_within(&self, segment: u32, reach: u64) -> bool {
        (self.segment, self.end.pos) <= (segment, reach)
    }
}

/// Reports that the appends up to `end` are written.
#[derive(Debug)]
pub(super) struct Finished {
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
    /// The aligned copies for `O_DIRECT`, or `None` for buffered writes.
    blocks: Option<Blocks>,
    /// The ends of the appends that are not written yet.
    ends: VecDeque<Ended>,
    /// The number of leading `ends` that submitted writes cover.
    ends_submitted: usize,
    /// The recent peak of concurrent appends, halved with each write. It predicts a burst from the
    /// first appends that follow a large group of acks.
    recently_waiting: usize,
    flights: VecDeque<Flight>,
    /// A write without `RWF_DSYNC` has completed since appends were last reported as written.
    is_plain: bool,
    next_number: u32,
    /// Empty groups, kept to reuse their allocations.
    empty_groups: Vec<Group>,
    /// The block in which the next `O_DIRECT` write starts is being read.
    is_reading_block: bool,
    /// The number of writes submitted since the log was opened.
    writes: u64,
}

impl Writer {
    pub fn buffered() -> Writer {
        Writer::default()
    }

    /// Creates an `O_DIRECT` writer that caches up to `kept_bytes_max` recent bytes for readers.
    pub fn direct(kept_bytes_max: usize) -> Writer {
        Writer { blocks: Some(Blocks::new(kept_bytes_max)), ..Writer::default() }
    }

    pub fn stage(&mut self, append: StagedAppend) {
        self.staged.push_back(append);
    }

    /// Returns true if all appends are written.
    pub fn is_idle(&self) -> bool {
        self.staged.is_empty() && self.flights.is_empty() && self.ends.is_empty()
    }

    /// Returns true if no write is in flight.
    pub fn is_drained(&self) -> bool {
        !self.flights.iter().any(|flight| matches!(flight.state, FlightState::Flying))
    }

    pub fn writes(&self) -> u64 {
        self.writes
    }

    /// Submits the writes that are due. If there are new ones, returns the offset that they reach.
    pub fn plan(
        &mut self,
        segments: &Segments,
        has_unflushed: bool,
        turn: &mut Turn<'_>,
    ) -> Option<Offset> {
        let (policy, config) = (turn.policy, turn.config);
        let is_durable = writes_durably(policy, config.flush_method);
        let how = if is_durable { WriteHow::Durable } else { WriteHow::Plain };
        let rules = WriteRules {
            policy,
            limits: config.group_limits(),
            how,
            grows_durably: config.grows_durably,
        };
        let before = turn.out.len();
        self.plan_resumes(segments, turn.out);
        let mut end = None;
        let writes_max = config.writes_in_flight_max;
        while may_write(policy, self.flights.len(), writes_max, has_unflushed) {
            let reached = match self.blocks {
                Some(_) => self.plan_blocks(&rules, segments, turn.pool, turn.out),
                None => self.plan_group(&rules, segments, turn.out),
            };
            let Some(reached) = reached else { break };
            end = Some(reached);
        }
        self.writes += (turn.out.len() - before) as u64;
        self.read_first_block(segments, turn);
        end
    }

    /// Reads the partial block in which a reopened log ends, if an `O_DIRECT` write must extend it.
    fn read_first_block(&mut self, segments: &Segments, turn: &mut Turn<'_>) {
        let next = self.blocks.as_ref().and_then(|blocks| blocks.next_segment());
        let Some((number, Some(pos))) = next else { return };
        let file = segments.get(number).and_then(|segment| segment.open_file());
        let Some(file) = file.filter(|_| !self.is_reading_block) else { return };
        let into = turn.pool.window_past_bound(DIRECT_BLOCK);
        let op = Op::Read { file, pos, max: DIRECT_BLOCK as u32, into };
        turn.out.push(Task::FirstBlock(number), op);
        self.is_reading_block = true;
    }

    pub fn first_block_read(
        &mut self,
        segments: &Segments,
        id: u32,
        op: Op,
        result: Result<Outcome, Errno>,
    ) -> Result<(), Trouble> {
        let Op::Read { pos, into, .. } = op else { unreachable!("a block is read") };
        self.is_reading_block = false;
        let segment = segments.numbers().find(|number| Task::is(id, *number));
        let (Some(segment), Some(blocks)) = (segment, &mut self.blocks) else { return Ok(()) };
        match result {
            Ok(_) if blocks.fill_gap(segment, into.bytes()) => Ok(()),
            // The file is shorter than the log: another process has truncated it.
            Ok(_) => Err(Trouble::Lost { segment, pos, errno: Errno::EIO }),
            Err(errno) if errno.is_transient() || errno.is_of_process() => Ok(()),
            Err(errno) => Err(Trouble::Lost { segment, pos, errno }),
        }
    }

    /// Resubmits the rest of short writes.
    fn plan_resumes(&mut self, segments: &Segments, out: &mut OpSink) {
        for flight in &mut self.flights {
            if !matches!(flight.state, FlightState::Resume(_)) {
                continue;
            }
            let segment = segments.get(flight.segment).expect("a flight's segment is live");
            let file = segment.open_file().expect("a flight's file is open");
            let state = std::mem::replace(&mut flight.state, FlightState::Flying);
            let FlightState::Resume(bufs) = state else { unreachable!("checked above") };
            let (pos, how) = (flight.pos, flight.how);
            out.push(Task::Write(flight.number), Op::Write { file, pos, bufs, how });
        }
    }

    /// Submits one buffered write, and returns the offset that it reaches. Returns `None` if nothing
    /// is staged, the file is not open yet, or the range is being preallocated.
    fn plan_group(
        &mut self,
        rules: &WriteRules,
        segments: &Segments,
        out: &mut OpSink,
    ) -> Option<Offset> {
        let first = self.staged.front()?;
        let (number, pos) = (first.segment, first.pos);
        let segment = segments.get(number).expect("a staged segment is live");
        let (file, stop) = (segment.open_file()?, segment.room().stop());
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
        self.ends.push_back(Ended { segment: number, end, index });
        self.ends_submitted += 1;
        let leaving = BlockWrite { segment: number, pos, bufs, reach: end.pos, has_tail: false };
        self.submit(leaving, file, rules.how, out);
        Some(end.end)
    }

    /// Like [`Writer::plan_group`], for one `O_DIRECT` write.
    fn plan_blocks(
        &mut self,
        rules: &WriteRules,
        segments: &Segments,
        pool: &Pool,
        out: &mut OpSink,
    ) -> Option<Offset> {
        let blocks = self.blocks.as_mut().expect("the caller looked");
        let alone = rules.policy == FlushPolicy::Each;
        while !(alone && blocks.has_unsent())
            && let Some(next) = self.staged.pop_front()
        {
            blocks.stage(pool, next.segment, next.pos, &next.bytes);
            self.ends.push_back(Ended { segment: next.segment, end: next.end, index: next.index });
        }
        let (number, gap) = blocks.next_segment()?;
        let segment = segments.get(number).expect("a staged segment is live");
        let file = segment.open_file().filter(|_| gap.is_none())?;
        let bounds = Bounds {
            in_flight: self.flights.len(),
            // Producers that were just acked will append again.
            crowded: self.ends.len().max(self.recently_waiting) >= CROWD,
            stop: segment.room().stop(),
            whole: alone,
        };
        let leaving = blocks.next(pool, &bounds, &mut self.empty_groups)?;
        self.recently_waiting = self.ends.len().min(4 * CROWD).max(self.recently_waiting / 2);
        let reach = leaving.reach;
        let how = match rules.how {
            WriteHow::Durable if !rules.grows_durably && !segment.room().holds(reach) => {
                WriteHow::Plain
            }
            how => how,
        };
        self.submit(leaving, file, how, out);
        while self.ends.get(self.ends_submitted).is_some_and(|next| next.is_within(number, reach)) {
            self.ends_submitted += 1;
        }
        let covered = self.ends_submitted.checked_sub(1).and_then(|last| self.ends.get(last));
        Some(covered.map_or(Offset::ZERO, |last| last.end.end))
    }

    fn submit(&mut self, leaving: BlockWrite, file: FileId, how: WriteHow, out: &mut OpSink) {
        let BlockWrite { segment, pos, bufs, reach, has_tail } = leaving;
        let flight = Flight {
            number: self.next_number,
            segment,
            pos,
            reach,
            has_tail,
            how,
            state: FlightState::Flying,
            stalls: 0,
        };
        self.next_number = self.next_number.wrapping_add(1);
        out.push(Task::Write(flight.number), Op::Write { file, pos, bufs, how });
        self.flights.push_back(flight);
    }

    /// Handles the completion of a write. A short write resumes where it stopped. A write without
    /// progress is retried a few times, and then fails.
    pub fn done(&mut self, id: u32, op: Op, result: Result<Outcome, Errno>) -> Result<(), Trouble> {
        let Op::Write { mut bufs, .. } = op else { unreachable!("a write's op is a write") };
        let flight = self.flights.iter_mut().find(|flight| Task::is(id, flight.number));
        let flight = flight.expect("a completion belongs to a flight");
        assert!(matches!(flight.state, FlightState::Flying), "one completion a submit");
        let mut failed = |errno| {
            flight.state = FlightState::Failed;
            Err(Trouble::of(errno, flight.segment, flight.pos))
        };
        match result {
            Ok(Outcome::Bytes(0)) => return failed(Errno::EIO),
            Ok(Outcome::Bytes(n)) => {
                // A short `O_DIRECT` write resumes at a block boundary.
                let partly = if self.blocks.is_some() { n as usize % DIRECT_BLOCK } else { 0 };
                let done = n as usize - partly;
                if done == 0 && flight.stalls == STALLS_MAX {
                    return failed(Errno::EIO);
                }
                flight.pos += done as u64;
                flight.stalls = if done == 0 { flight.stalls + 1 } else { 0 };
                bufs.advance(done);
            }
            Ok(other) => unreachable!("a write gave {other:?}"),
            Err(errno) if errno.is_transient() && flight.stalls < STALLS_MAX => flight.stalls += 1,
            Err(errno) => return failed(errno),
        }
        if !bufs.is_empty() {
            flight.state = FlightState::Resume(bufs);
            return Ok(());
        }
        assert!(flight.pos >= flight.reach, "a finished write ends where it should");
        flight.state = FlightState::Finished;
        if let Some(blocks) = self.blocks.as_mut().filter(|_| flight.has_tail) {
            blocks.tail_landed(flight.segment);
        }
        bufs.clear();
        self.empty_groups.push(bufs);
        Ok(())
    }

    /// Returns the next appends that are now written, in offset order.
    pub fn next_finished(&mut self) -> Option<Finished> {
        while matches!(self.flights.front()?.state, FlightState::Finished) {
            let flight = self.flights.pop_front().expect("looked at above");
            let (number, reach) = (flight.segment, flight.reach);
            let is_in = |ended: &mut Ended| ended.is_within(number, reach);
            let mut last = None;
            self.is_plain |= flight.how != WriteHow::Durable;
            while let Some(ended) = self.ends.pop_front_if(is_in) {
                self.ends_submitted -= 1;
                last = Some(ended);
            }
            if let Some(Ended { segment, end, index }) = last {
                let durable = !std::mem::take(&mut self.is_plain);
                return Some(Finished { segment, end, index, durable });
            }
        }
        None
    }

    /// Drops all staged appends, and all writes that are not in flight.
    pub fn take_back(&mut self) {
        self.staged.clear();
        self.ends.clear();
        self.ends_submitted = 0;
        if let Some(blocks) = &mut self.blocks {
            blocks.clear();
        }
        self.flights.retain(|flight| matches!(flight.state, FlightState::Flying));
    }

    /// The bytes of a range, if the `O_DIRECT` buffers still hold all of them.
    pub fn read(&self, pool: &Pool, segment: u32, pos: u64, len: u64) -> Option<Vec<Shared>> {
        self.blocks.as_ref()?.read(pool, segment, pos, len)
    }

    /// Frees the blocks that are cached for readers and for the next append.
    pub fn drop_kept_bytes(&mut self) {
        if let Some(blocks) = &mut self.blocks {
            blocks.forget();
        }
    }
}
