//! Keeps everybody who waits for an append until it is written, or until it is on the disk.
//!
//! A waiter is `pending` until its write has completed. Then it is answered, or it waits for a
//! flush (`durable`), or until the flush policy's bound on records ahead of the disk has room
//! (`bounded`). Nothing here writes or flushes: the log says how far it has come.

use std::collections::VecDeque;

use crate::policy::FlushPolicy;
use crate::policy::ack::{Answer, Exposure, within_bound};
use crate::types::{AckLevel, Micros, Offset};

/// Names who waits, in the words of the shard; it comes back in [`Ack`] unread.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct Waiter(pub u64);

/// The times when an append passed each station.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub struct Stamps {
    pub staged: Micros,
    /// Its write was submitted.
    pub submitted: Micros,
    pub written: Micros,
    /// Its ack was released.
    pub settled: Micros,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AckError {
    /// A write or a flush failed: nothing more is accepted until a restart.
    #[error("the partition is poisoned by a failed write or flush")]
    Poisoned,
    /// The records were not written, and their offsets will be given to others.
    #[error("no space left: the disk, a quota or the size of files (ulimit -f) is at its limit")]
    NoSpace,
    /// The process has too many files open. The next append need not fail.
    #[error("too many open files: raise the limit (ulimit -n)")]
    NoDescriptors,
    #[error("the kernel has no memory for it: try again")]
    NoMemory,
    #[error("the partition was closed")]
    Closed,
    /// Records were deleted, but a restart may not know of that yet.
    #[error("the new log start could not be written down: delete once more")]
    StartNotSaved,
}

/// The answer to somebody who waited. Acks of one level leave in offset order.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Ack {
    pub waiter: Waiter,
    /// The first offset of the append; for a flush request, the offset that it covers.
    pub base_offset: Offset,
    /// The level that was reached: written or durable.
    pub level: AckLevel,
    pub result: Result<(), AckError>,
    pub stamps: Stamps,
}

/// A point between two batches of the log.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct LogPoint {
    pub end: Offset,
    /// Bytes before it, counted since the log was opened.
    pub bytes: u64,
}

#[derive(Copy, Clone, Debug)]
pub(super) struct Waiting {
    pub waiter: Waiter,
    pub base: Offset,
    /// Everything before this point has to be written, or on the disk.
    pub until: LogPoint,
    pub answer: Answer,
    pub stamps: Stamps,
}

impl Waiting {
    fn ack(&self, level: AckLevel, result: Result<(), AckError>, now: Micros) -> Ack {
        let stamps = Stamps { settled: now, ..self.stamps };
        Ack { waiter: self.waiter, base_offset: self.base, level, result, stamps }
    }
}

/// Everybody who waits, in the order of the log.
#[derive(Debug)]
pub(super) struct Acks {
    pending: VecDeque<Waiting>,
    /// This many of `pending`, from the front, have had their write submitted.
    submitted: usize,
    bounded: VecDeque<Waiting>,
    durable: VecDeque<Waiting>,
    /// The furthest point that was acked before it was on the disk.
    acked: LogPoint,
    /// Everything before this point is on the disk.
    settled: LogPoint,
    /// Ends and times of acks that left before their records were on the disk. Kept while the flush
    /// policy bounds that time.
    ahead: VecDeque<(Offset, Micros)>,
    ready: Vec<Ack>,
    released: u64,
    /// Durable acks since [`Acks::take_durable_acks`].
    durable_acks: u64,
}

impl Acks {
    /// For a log whose records before `end` are all on the disk.
    pub fn new(end: LogPoint) -> Acks {
        Acks {
            pending: VecDeque::new(),
            submitted: 0,
            bounded: VecDeque::new(),
            durable: VecDeque::new(),
            acked: end,
            settled: end,
            ahead: VecDeque::new(),
            ready: Vec::new(),
            released: 0,
            durable_acks: 0,
        }
    }

    /// Adds a waiter for everything staged so far.
    pub fn wait(&mut self, waiting: Waiting) {
        self.pending.push_back(waiting);
    }

    /// Adds a waiter for something that was staged earlier: it takes its place among the others.
    pub fn wait_among(&mut self, waiting: Waiting) {
        let at = insert(&mut self.pending, waiting);
        self.submitted += usize::from(at < self.submitted);
    }

    /// The offset up to which somebody waits for a flush. Appends whose write has not completed do
    /// not count yet.
    pub fn wanted(&self) -> Option<Offset> {
        let durable = self.durable.back().map(|w| w.until.end);
        durable.max(self.bounded.back().map(|w| w.until.end))
    }

    /// The first who waits for a flush of what is written.
    pub fn waits_for_flush(&self) -> Option<Waiter> {
        self.durable.front().or(self.bounded.front()).map(|first| first.waiter)
    }

    /// Writes up to `end` were submitted.
    pub fn submitted(&mut self, end: Offset, now: Micros) {
        while let Some(waiting) = self.pending.get_mut(self.submitted) {
            if waiting.until.end > end {
                break;
            }
            waiting.stamps.submitted = now;
            self.submitted += 1;
        }
    }

    /// Answers those for whom the log has come far enough: all before `written` is written, and all
    /// before `settled` is on the disk.
    pub fn release(
        &mut self,
        written: Offset,
        settled: LogPoint,
        policy: FlushPolicy,
        now: Micros,
    ) {
        self.release_written(written, now);
        self.release_durable(settled, now);
        self.release_bounded(policy, now);
    }

    fn release_written(&mut self, written: Offset, now: Micros) {
        while let Some(mut waiting) = self.pending.pop_front_if(|w| w.until.end <= written) {
            self.submitted = self.submitted.saturating_sub(1);
            waiting.stamps.written = now;
            match waiting.answer {
                Answer::Staged | Answer::Written => {
                    self.ready.push(waiting.ack(AckLevel::Written, Ok(()), now));
                    self.released += 1;
                }
                Answer::Bounded => drop(insert(&mut self.bounded, waiting)),
                Answer::Durable => drop(insert(&mut self.durable, waiting)),
            }
        }
    }

    fn release_durable(&mut self, settled: LogPoint, now: Micros) {
        self.settled = settled;
        while self.ahead.pop_front_if(|(end, _)| *end <= settled.end).is_some() {}
        while let Some(waiting) = self.durable.pop_front_if(|w| w.until.end <= settled.end) {
            self.ready.push(waiting.ack(AckLevel::Durable, Ok(()), now));
            self.released += 1;
            self.durable_acks += 1;
        }
        while let Some(waiting) = self.bounded.pop_front_if(|w| w.until.end <= settled.end) {
            self.ready.push(waiting.ack(AckLevel::Durable, Ok(()), now));
            self.released += 1;
        }
    }

    /// Answers as many as the policy lets be ahead of the disk.
    fn release_bounded(&mut self, policy: FlushPolicy, now: Micros) {
        while let Some(first) = self.bounded.front() {
            let exposure = Exposure {
                bytes: first.until.bytes.saturating_sub(self.settled.bytes),
                records: first.until.end.since(self.settled.end).max(0) as u64,
                oldest_ack: self.ahead.front().map_or(now, |(_, at)| *at),
            };
            if !within_bound(policy, &exposure, now) {
                break;
            }
            let waiting = self.bounded.pop_front().expect("looked at above");
            if waiting.until.end > self.acked.end {
                self.acked = waiting.until;
            }
            if policy.bounds_time() {
                self.note_ahead(waiting.until.end, now);
            }
            self.ready.push(waiting.ack(AckLevel::Written, Ok(()), now));
            self.released += 1;
        }
    }

    fn note_ahead(&mut self, end: Offset, now: Micros) {
        match self.ahead.back_mut() {
            // This end was acked before, so this ack is no further ahead.
            Some((last, _)) if *last >= end => {}
            Some((last, at)) if *at == now => *last = end,
            _ => self.ahead.push_back((end, now)),
        }
    }

    /// Refuses everybody who waits for records behind `end`, where the log ends now.
    pub fn refuse_behind(&mut self, end: Offset, error: AckError, now: Micros) {
        let kept = self.pending.partition_point(|waiting| waiting.until.end <= end);
        self.submitted = self.submitted.min(kept);
        for waiting in self.pending.drain(kept..) {
            let level = level_asked(waiting.answer);
            self.ready.push(waiting.ack(level, Err(error), now));
        }
    }

    /// Everybody who waits gets this error.
    pub fn refuse_all(&mut self, error: AckError, now: Micros) {
        for waiting in
            self.durable.drain(..).chain(self.bounded.drain(..)).chain(self.pending.drain(..))
        {
            let level = level_asked(waiting.answer);
            self.ready.push(waiting.ack(level, Err(error), now));
        }
        self.submitted = 0;
    }

    /// Adds an answer to something else than an append or a flush.
    pub fn answer(&mut self, ack: Ack) {
        self.ready.push(ack);
    }

    /// Moves the answers into `out`.
    pub fn drain(&mut self, out: &mut Vec<Ack>) {
        out.append(&mut self.ready);
    }

    pub fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// The number of appends and flush requests that were answered without an error.
    pub fn released(&self) -> u64 {
        self.released
    }

    /// The number of durable acks that were released since the last call.
    pub fn take_durable_acks(&mut self) -> u64 {
        std::mem::take(&mut self.durable_acks)
    }

    /// The bytes before the first ack that the policy holds back; `None` when it holds none back.
    pub fn held_back(&self) -> Option<u64> {
        (!self.bounded.is_empty()).then(|| self.acked.bytes.max(self.settled.bytes))
    }
}

/// Puts a waiter where its offset belongs, which is nearly always last, and says where that is.
fn insert(queue: &mut VecDeque<Waiting>, waiting: Waiting) -> usize {
    if queue.back().is_none_or(|last| last.until.end <= waiting.until.end) {
        queue.push_back(waiting);
        return queue.len() - 1;
    }
    let at = queue.partition_point(|other| other.until.end <= waiting.until.end);
    queue.insert(at, waiting);
    at
}

fn level_asked(answer: Answer) -> AckLevel {
    match answer {
        Answer::Durable => AckLevel::Durable,
        Answer::Staged | Answer::Written | Answer::Bounded => AckLevel::Written,
    }
}
