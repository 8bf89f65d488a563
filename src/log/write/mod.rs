//! Turns staged appends into writes, and says which appends are written.
//!
//! Buffered writes take the bytes of the appends themselves, and several neighbours leave as one
//! vectored write. For direct writes (O_DIRECT), appends are first copied into aligned `blocks`,
//! and a write may end inside an append. Either way an append counts as written once every write up
//! to its end has landed: a write that overtook an older one waits for it.

mod blocks;
mod first_block;

use std::collections::VecDeque;

use crate::io::buffers::{DIRECT_BLOCK, Group, Pool, Shared};
use crate::io::{Errno, FileId, Op, Outcome, WriteHow};
use crate::log::durable::marks::Mark;
use crate::log::op_sink::{OpSink, Task};
use crate::log::segments::Segments;
use crate::log::segments::index::IndexPoint;
use crate::log::turn::{Trouble, Turn};
use crate::log::write::blocks::{BlockWrite, Blocks, Bounds};
use crate::policy::FlushPolicy;
use crate::policy::flush::writes_durably;
use crate::policy::group::{GroupLimits, may_write, takes};
use crate::types::Offset;

/// A write that made no progress is tried again at most this often in a row.
const STALLS_MAX: u8 = 16;

/// When this many appends wait at once, the next one is expected soon.
const CROWD: usize = 4;

/// One append with its place.
#[derive(Clone, Debug)]
pub(super) struct StagedAppend {
    pub bytes: Shared,
    pub segment: u32,
    pub pos: u64,
    /// Behind its last record and byte.
    pub end: Mark,
    /// The segment's index as it is behind this append.
    pub index: IndexPoint,
}

/// The rules for the next write.
#[derive(Copy, Clone, Debug)]
struct WriteRules {
    policy: FlushPolicy,
    limits: GroupLimits,
    how: WriteHow,
    /// A durable direct write may make its file longer. It may not with ext4 before Linux 6.7,
    /// which could leave the new length behind.
    grows_durably: bool,
}

#[derive(Debug)]
enum FlightState {
    Flying,
    /// To be submitted again from where it stopped.
    Resume(Group),
    Finished,
    /// It has ended without writing all of its bytes, so nothing behind it counts as written.
    Failed,
}

/// One write, from its first submission until its appends are counted.
#[derive(Debug)]
struct Flight {
    number: u32,
    segment: u32,
    /// The position of the next byte.
    pos: u64,
    /// The log's bytes in it end here; a direct write goes on to its block's end.
    reach: u64,
    has_tail: bool,
    how: WriteHow,
    state: FlightState,
    /// Submissions in a row that made no progress.
    stalls: u8,
}

/// The end of an append, or of the last of those that left in one buffered write.
#[derive(Debug)]
struct Ended {
    segment: u32,
    end: Mark,
    index: IndexPoint,
}

impl Ended {
    /// All of it lies before `reach` in that segment.
    fn is_within(&self, segment: u32, reach: u64) -> bool {
        (self.segment, self.end.pos) <= (segment, reach)
    }
}

/// Appends that are written now, up to `end`.
#[derive(Debug)]
pub(super) struct Finished {
    pub segment: u32,
    pub end: Mark,
    pub index: IndexPoint,
    /// All their writes were durable ones: no flush is needed for them.
    pub durable: bool,
}

/// Holds appends from the moment they are staged until they are written.
#[derive(Debug, Default)]
pub(super) struct Writer {
    staged: VecDeque<StagedAppend>,
    /// The aligned copies that direct writes need; `None` for writes through the page cache.
    blocks: Option<Blocks>,
    /// Ends of appends that are not finished yet.
    ends: VecDeque<Ended>,
    /// This many of `ends`, from the front, are under writes that were submitted.
    ends_submitted: usize,
    /// The number of appends that waited when writes left lately. It is halved with each write, so
    /// that the first appends after an answer to many are still taken for the beginning of a crowd.
    recently_waiting: usize,
    flights: VecDeque<Flight>,
    /// Since appends were last counted as written, a write has finished that was not durable by
    /// itself.
    is_plain: bool,
    next_number: u32,
    /// Empty groups with their capacity, to be filled again.
    empty_groups: Vec<Group>,
    /// The block that the next direct write begins in is being read.
    is_reading_block: bool,
    /// Writes submitted since the log was opened.
    writes: u64,
}

impl Writer {
    /// For writes through the page cache.
    pub fn buffered() -> Writer {
        Writer::default()
    }

    /// For direct writes. At most `kept_bytes_max` of the newest bytes stay in memory for readers.
    pub fn direct(kept_bytes_max: usize) -> Writer {
        Writer { blocks: Some(Blocks::new(kept_bytes_max)), ..Writer::default() }
    }

    /// Takes an append: it leaves with one of the next turns.
    pub fn stage(&mut self, append: StagedAppend) {
        self.staged.push_back(append);
    }

    /// No append is staged, and no write is under way.
    pub fn is_idle(&self) -> bool {
        self.staged.is_empty() && self.flights.is_empty() && self.ends.is_empty()
    }

    /// No write is in the kernel's hands.
    pub fn is_drained(&self) -> bool {
        !self.flights.iter().any(|flight| matches!(flight.state, FlightState::Flying))
    }

    pub fn writes(&self) -> u64 {
        self.writes
    }

    /// Submits what may leave now, and says how far submitted writes reach if any left.
    /// `has_unflushed`: something is written and not on the disk yet.
    pub fn plan(
        &mut self,
        segments: &Segments,
        has_unflushed: bool,
        turn: &mut Turn<'_>,
    ) -> Option<Offset> {
        let (policy, config) = (turn.policy, turn.config);
        let rules = WriteRules {
            policy,
            limits: config.group_limits(),
            how: match writes_durably(policy, config.flush_method) {
                true => WriteHow::Durable,
                false => WriteHow::Plain,
            },
            grows_durably: config.grows_durably,
        };
        let before = turn.out.len();
        self.plan_resumes(segments, turn.out);
        let mut end = None;
        let writes_max = config.writes_in_flight_max;
        while may_write(policy, self.flights.len(), writes_max, has_unflushed)
            && let Some(reached) = self.plan_write(&rules, segments, turn.pool, turn.out)
        {
            end = Some(reached);
        }
        self.writes += (turn.out.len() - before) as u64;
        self.read_first_block(segments, turn);
        end
    }

    /// Submits again what stopped short.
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

    /// Submits one write of what may leave together, and says how far submitted writes reach now.
    /// `None` when nothing can leave: nothing is staged, or the segment's file is not open yet, or
    /// zeros are being written just there.
    fn plan_write(
        &mut self,
        rules: &WriteRules,
        segments: &Segments,
        pool: &Pool,
        out: &mut OpSink,
    ) -> Option<Offset> {
        match self.blocks {
            Some(_) => self.plan_blocks(rules, segments, pool, out),
            None => self.plan_group(rules, segments, out),
        }
    }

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
            // Producers that were just answered will append again.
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

    /// Takes the completion of a write. A short write goes on where it stopped. One that made no
    /// progress is tried again a few times, and then counts as failed.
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
                // A direct write that stopped inside a block begins again with it.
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

    /// The next appends, in the order of the log, that are written now. A write that finished
    /// before an older one waits for it.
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

    /// Forgets everything that is not in the kernel's hands: staged appends, and writes that
    /// landed.
    pub fn take_back(&mut self) {
        self.staged.clear();
        self.ends.clear();
        self.ends_submitted = 0;
        if let Some(blocks) = &mut self.blocks {
            blocks.clear();
        }
        self.flights.retain(|flight| matches!(flight.state, FlightState::Flying));
    }

    /// The bytes of a range of this segment, if all of them are still in memory.
    pub fn read(&self, pool: &Pool, segment: u32, pos: u64, len: u64) -> Option<Vec<Shared>> {
        self.blocks.as_ref()?.read(pool, segment, pos, len)
    }

    /// Gives back the memory that direct I/O keeps for readers and for the next append.
    pub fn drop_kept_bytes(&mut self) {
        if let Some(blocks) = &mut self.blocks {
            blocks.forget();
        }
    }
}
