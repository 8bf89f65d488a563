//! DeleteRecords: each request advances the log start offset, and is acked once that offset is
//! durable in the log-start checkpoint. The server writes the checkpoint.

use std::collections::VecDeque;

use super::Retention;
use crate::log::acks::{AckTimes, Acks, LogAck, Waiter};
use crate::log::context::Wakeup;
use crate::log::error::AckError;
use crate::types::{AckLevel, Micros, Offset};

/// The retry delay after a failed checkpoint.
const CHECKPOINT_RETRY_US: u64 = 1_000_000;

/// The reason why a DeleteRecords request was rejected.
#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeleteRecordsError {
    #[error("cleanup.policy lacks `delete`: the topic's records can only be compacted")]
    Policy,
    #[error("offset {before} is outside {start}..={high_watermark}")]
    OutOfRange { before: i64, start: Offset, high_watermark: Offset },
    #[error("the partition is read-only until its disk has space and its recovery completes")]
    ReadOnly,
    #[error("the partition is closing")]
    Closing,
}

/// The requests that wait for the log-start checkpoint.
#[derive(Debug, Default)]
pub(super) struct PendingDeletes {
    /// The checkpointed log start offset.
    saved: Offset,
    /// The log start offset that retention wants checkpointed before it deletes files.
    wanted: Offset,
    is_under_way: bool,
    not_before: Micros,
    /// Each waiter with the log start offset after its request.
    waiters: VecDeque<(Waiter, Offset)>,
}

impl PendingDeletes {
    pub fn new(start: Offset) -> PendingDeletes {
        PendingDeletes { saved: start, ..PendingDeletes::default() }
    }

    pub fn saved(&self) -> Offset {
        self.saved
    }

    pub fn want(&mut self, start: Offset) {
        self.wanted = start;
    }

    /// Limits `until` to the offset before which files may be deleted now.
    pub fn deletable(&self, until: Offset) -> Offset {
        if self.wanted > self.saved { until.min(self.saved) } else { until }
    }

    fn release(&mut self, acks: &mut Acks, now: Micros) {
        let saved = self.saved;
        while let Some((waiter, start)) = self.waiters.pop_front_if(|w| w.1 <= saved) {
            acks.answer(ack(waiter, start, Ok(()), now));
        }
    }
}

fn ack(waiter: Waiter, start: Offset, result: Result<(), AckError>, now: Micros) -> LogAck {
    let stamps = AckTimes { settled: now, ..AckTimes::default() };
    LogAck { waiter, base_offset: start, level: AckLevel::Durable, result, stamps }
}

impl Retention {
    /// Advances the log start offset to `before`, or to the high watermark `high` for -1.
    pub fn delete_before(
        &mut self,
        before: i64,
        high: Offset,
        waiter: Waiter,
        acks: &mut Acks,
        now: Micros,
    ) -> Result<(), DeleteRecordsError> {
        let to = match before {
            -1 => Some(high),
            before => Offset::new(before).filter(|to| *to <= high),
        };
        let out_of_range =
            DeleteRecordsError::OutOfRange { before, start: self.start, high_watermark: high };
        self.move_start(to.ok_or(out_of_range)?, high);
        self.saving.waiters.push_back((waiter, self.start));
        self.saving.release(acks, now);
        Ok(())
    }

    /// The log start offset to checkpoint, if one is needed and none is in progress.
    pub fn start_to_save(&mut self, now: Micros, wake: &mut Wakeup) -> Option<Offset> {
        let is_needed = !self.saving.waiters.is_empty() || self.saving.wanted > self.saving.saved;
        if !is_needed || self.saving.is_under_way {
            return None;
        }
        if now < self.saving.not_before {
            wake.at(self.saving.not_before);
            return None;
        }
        self.saving.is_under_way = true;
        Some(self.start)
    }

    /// Handles the offset that was checkpointed, or `None` if the write failed.
    pub fn start_saved(&mut self, saved: Option<Offset>, acks: &mut Acks, now: Micros) {
        self.saving.is_under_way = false;
        match saved {
            Some(saved) => {
                assert!(saved <= self.start, "the checkpoint is ahead of the log start");
                self.saving.saved = self.saving.saved.max(saved);
                self.saving.release(acks, now);
            }
            None => {
                // Retention continues without it, because it may free the space that is missing.
                self.saving.wanted = Offset::ZERO;
                self.saving.not_before = now.plus(Micros(CHECKPOINT_RETRY_US));
                self.fail_waiters(AckError::StartNotSaved, acks, now);
            }
        }
    }

    pub fn fail_waiters(&mut self, error: AckError, acks: &mut Acks, now: Micros) {
        for (waiter, start) in std::mem::take(&mut self.saving.waiters) {
            acks.answer(ack(waiter, start, Err(error), now));
        }
    }
}
