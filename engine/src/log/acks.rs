//! Queues appends and flush requests until they reach their ack level.
//!
//! A waiter is `pending` until its write completes. Then it is acked, or waits for a flush
//! (`durable`), or waits until the flush policy's limit on acked but unflushed data allows its ack
//! (`bounded`). This module does no I/O: the partition reports its progress.

use std::collections::VecDeque;

use super::error::AckError;
use crate::deque::pop_front_if;
use crate::io::prefetch::{prefetch, prefetch_back};
use crate::policy::FlushPolicy;
use crate::policy::ack::{AckCondition, UnflushedAcks, within_bound};
use crate::types::{AckLevel, Micros, Offset};

/// An opaque token for a request. The log returns it unchanged in [`LogAck`].
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct Waiter(pub u64);

/// The time at which an append reached each stage.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub struct AckTimes {
    pub staged: Micros,
    /// The write was submitted.
    pub submitted: Micros,
    pub written: Micros,
    /// The ack was released.
    pub settled: Micros,
}

/// The result of a request that waited. Acks of one level are released in offset order.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct LogAck {
    pub waiter: Waiter,
    /// The first offset of the append, or the end offset that a flush request covers.
    pub base_offset: Offset,
    /// The level that was reached: written or durable.
    pub level: AckLevel,
    pub result: Result<(), AckError>,
    pub stamps: AckTimes,
}

/// A batch boundary in the log.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub(super) struct LogPoint {
    pub end: Offset,
    /// The byte position across all segments. It is only meaningful while the log is open.
    pub bytes: u64,
}

#[derive(Copy, Clone, Debug)]
pub(super) struct PendingAck {
    pub waiter: Waiter,
    pub base: Offset,
    /// The log must be written, or durable, up to this point.
    pub until: LogPoint,
    pub answer: AckCondition,
    pub stamps: AckTimes,
}

impl PendingAck {
    fn ack(&self, level: AckLevel, result: Result<(), AckError>, now: Micros) -> LogAck {
        let stamps = AckTimes { settled: now, ..self.stamps };
        LogAck { waiter: self.waiter, base_offset: self.base, level, result, stamps }
    }
}

/// The queues of waiters, each in offset order.
#[derive(Debug, Default)]
pub(super) struct Acks {
    pending: VecDeque<PendingAck>,
    /// The number of leading entries of `pending` whose write was submitted.
    submitted: usize,
    bounded: VecDeque<PendingAck>,
    durable: VecDeque<PendingAck>,
    /// The furthest point that was acked before it was durable.
    acked: LogPoint,
    durable_point: LogPoint,
    /// End offsets and times of acks whose records are not durable yet. Only kept if the flush
    /// policy has a time limit.
    ahead: VecDeque<(Offset, Micros)>,
    ready: Vec<LogAck>,
    released: u64,
    durable_acks: u64,
}

impl Acks {
    /// Creates empty queues for a log that is durable up to `end`.
    pub fn new(end: LogPoint) -> Acks {
        Acks { acked: end, durable_point: end, ..Acks::default() }
    }

    #[inline]
    pub fn prefetch(&self) {
        prefetch_back(&self.pending);
        prefetch(self.ready.as_ptr());
    }

    /// Queues a waiter for the newest staged append.
    pub fn wait(&mut self, waiting: PendingAck) {
        self.pending.push_back(waiting);
    }

    /// Queues a waiter for an append that was staged earlier, in offset order.
    pub fn wait_in_order(&mut self, waiting: PendingAck) {
        let at = insert(&mut self.pending, waiting);
        self.submitted += usize::from(at < self.submitted);
    }

    /// The offset up to which a flush is awaited. Appends that are not written yet don't count.
    pub fn wanted(&self) -> Option<Offset> {
        let durable = self.durable.back().map(|w| w.until.end);
        durable.max(self.bounded.back().map(|w| w.until.end))
    }

    /// The first waiter whose records are written and await a flush.
    pub fn first_flush_waiter(&self) -> Option<Waiter> {
        self.durable.front().or(self.bounded.front()).map(|first| first.waiter)
    }

    /// Records the submission time of the writes up to `end`.
    pub fn submitted(&mut self, end: Offset, now: Micros) {
        while let Some(waiting) = self.pending.get_mut(self.submitted) {
            if waiting.until.end > end {
                break;
            }
            waiting.stamps.submitted = now;
            self.submitted += 1;
        }
    }

    /// Releases the acks that are due, given how far the log is written and durable.
    pub fn release(
        &mut self,
        written: Offset,
        durable_point: LogPoint,
        policy: FlushPolicy,
        now: Micros,
    ) {
        self.release_written(written, durable_point.end, now);
        self.release_durable(durable_point, now);
        self.release_bounded(policy, now);
    }

    fn release_written(&mut self, written: Offset, durable: Offset, now: Micros) {
        while let Some(mut waiting) = pop_front_if(&mut self.pending, |w| w.until.end <= written) {
            self.submitted = self.submitted.saturating_sub(1);
            waiting.stamps.written = now;
            match waiting.answer {
                AckCondition::Staged | AckCondition::Written => {
                    self.ready.push(waiting.ack(AckLevel::Written, Ok(()), now));
                    self.released += 1;
                }
                AckCondition::Bounded => drop(insert(&mut self.bounded, waiting)),
                // With write-behind, a commit makes an append written and durable at once.
                AckCondition::Durable
                    if waiting.until.end <= durable && self.durable.is_empty() =>
                {
                    self.ack_durable(waiting, now);
                }
                AckCondition::Durable => drop(insert(&mut self.durable, waiting)),
            }
        }
    }

    #[inline]
    fn ack_durable(&mut self, waiting: PendingAck, now: Micros) {
        self.ready.push(waiting.ack(AckLevel::Durable, Ok(()), now));
        self.released += 1;
        self.durable_acks += 1;
    }

    fn release_durable(&mut self, durable_point: LogPoint, now: Micros) {
        self.durable_point = durable_point;
        while self.ahead.pop_front_if(|(end, _)| *end <= durable_point.end).is_some() {}
        while let Some(waiting) = self.durable.pop_front_if(|w| w.until.end <= durable_point.end) {
            self.ack_durable(waiting, now);
        }
        while let Some(waiting) = self.bounded.pop_front_if(|w| w.until.end <= durable_point.end) {
            self.ready.push(waiting.ack(AckLevel::Durable, Ok(()), now));
            self.released += 1;
        }
    }

    /// Releases acks ahead of the flush, as far as the policy's limits allow.
    fn release_bounded(&mut self, policy: FlushPolicy, now: Micros) {
        while let Some(first) = self.bounded.front() {
            let exposure = UnflushedAcks {
                bytes: first.until.bytes.saturating_sub(self.durable_point.bytes),
                records: first.until.end.since(self.durable_point.end).max(0) as u64,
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
            // This offset was acked before, and the earlier time counts.
            Some((last, _)) if *last >= end => {}
            Some((last, at)) if *at == now => *last = end,
            _ => self.ahead.push_back((end, now)),
        }
    }

    /// Fails the waiters for records after `end`, the log end offset after a rollback.
    pub fn fail_after(&mut self, end: Offset, error: AckError, now: Micros) {
        let kept = self.pending.partition_point(|waiting| waiting.until.end <= end);
        self.submitted = self.submitted.min(kept);
        for waiting in self.pending.drain(kept..) {
            let level = level_asked(waiting.answer);
            self.ready.push(waiting.ack(level, Err(error), now));
        }
    }

    pub fn fail_all(&mut self, error: AckError, now: Micros) {
        for waiting in
            self.durable.drain(..).chain(self.bounded.drain(..)).chain(self.pending.drain(..))
        {
            let level = level_asked(waiting.answer);
            self.ready.push(waiting.ack(level, Err(error), now));
        }
        self.submitted = 0;
    }

    /// Queues the ack of a request that is neither an append nor a flush.
    pub fn answer(&mut self, ack: LogAck) {
        self.ready.push(ack);
    }

    pub fn drain(&mut self, out: &mut Vec<LogAck>) {
        out.append(&mut self.ready);
    }

    /// The number of successful acks of appends and flush requests.
    pub fn released(&self) -> u64 {
        self.released
    }

    /// The number of durable acks that were released since the last call.
    pub fn take_durable_acks(&mut self) -> u64 {
        std::mem::take(&mut self.durable_acks)
    }

    /// The byte position up to which acks were released, if the policy is holding any back.
    pub fn acked_bytes_if_throttled(&self) -> Option<u64> {
        (!self.bounded.is_empty()).then(|| self.acked.bytes.max(self.durable_point.bytes))
    }
}

/// Inserts a waiter in offset order, nearly always at the back, and returns its index.
fn insert(queue: &mut VecDeque<PendingAck>, waiting: PendingAck) -> usize {
    if queue.back().is_none_or(|last| last.until.end <= waiting.until.end) {
        queue.push_back(waiting);
        return queue.len() - 1;
    }
    let at = queue.partition_point(|other| other.until.end <= waiting.until.end);
    queue.insert(at, waiting);
    at
}

fn level_asked(answer: AckCondition) -> AckLevel {
    match answer {
        AckCondition::Durable => AckLevel::Durable,
        AckCondition::Staged | AckCondition::Written | AckCondition::Bounded => AckLevel::Written,
    }
}
