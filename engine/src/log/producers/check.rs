//! The idempotence check: an append is new, a duplicate, or out of order. The rules and their order
//! are Kafka's. A transactional batch is verified after the tests for a duplicate and an old epoch,
//! and before that of its sequence.
//!
//! An append is atomic: either all its batches are new, or all duplicate consecutive batches in the
//! log. A mixture is rejected like a sequence gap, because a retry resends exactly the same
//! batches.

use super::state::{BatchEntry, ProducerState};
use super::{Previous, Producers};
use crate::log::batches::{AppendBatches, BatchSummary};
use crate::log::error::AppendError;
use crate::types::{Micros, Offset, WallMs};

/// The batches in the log that an append duplicates.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::log) struct Duplicate {
    pub base: Offset,
    pub last: Offset,
    /// The timestamp of the first batch.
    pub timestamp: WallMs,
    pub batches: u64,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum BatchCheck {
    New,
    Duplicate { base: Offset, last: Offset, timestamp: WallMs },
}

impl Producers {
    /// Returns the batches that the append duplicates, or `None` if it is new. `base` is the offset
    /// that it would get. The state is left unchanged.
    #[inline]
    pub fn check(
        &mut self,
        batches: &AppendBatches,
        base: Offset,
        now: Micros,
    ) -> Result<Option<Duplicate>, AppendError> {
        let checked = batches.summaries();
        if checked.iter().all(|summary| summary.producer_id < 0) {
            return Ok(None);
        }
        self.rejected.expire(now);
        let before = self.staged.len();
        let found = check_all(self, batches, base, now);
        self.unstage(before);
        if let Err(AppendError::Transaction { open: false, .. }) = found {
            checked.iter().for_each(|summary| self.note_rejected(summary));
        }
        found
    }

    /// Returns true if a batch would be refused for lack of a grant.
    pub fn needs_grant(&self, summary: &BatchSummary) -> bool {
        let checked = check_one(self, summary, false);
        matches!(checked, Err(AppendError::Transaction { open: false, .. }))
    }

    /// Fails if the log has seen a newer epoch of this producer.
    pub fn check_epoch(&self, producer_id: i64, producer_epoch: i16) -> Result<(), AppendError> {
        match self.known.get(&producer_id).map(|known| known.epoch) {
            Some(current) if producer_epoch < current => {
                Err(AppendError::StaleEpoch { producer_id, producer_epoch, current })
            }
            _ => Ok(()),
        }
    }
}

/// Checks the batches in order. If there are several, each is staged temporarily, so that the
/// next one is checked against it.
#[inline(always)]
fn check_all(
    producers: &mut Producers,
    batches: &AppendBatches,
    base: Offset,
    now: Micros,
) -> Result<Option<Duplicate>, AppendError> {
    let mut original: Option<Duplicate> = None;
    let (mut next, several) = (base, batches.summaries().len() > 1);
    for (at, summary) in batches.summaries().iter().enumerate() {
        let starts_at_0 = next == Offset::ZERO && summary.producer_id >= batches.first_new_producer;
        match (check_one(producers, summary, starts_at_0)?, &mut original) {
            (BatchCheck::New, None) => {
                let last = next.checked_add(i64::from(summary.last_offset_delta));
                let last = last.ok_or(AppendError::OffsetsExhausted)?;
                if several {
                    producers.stage(summary, last, now);
                }
                next = last.next();
            }
            (BatchCheck::Duplicate { base, last, timestamp }, None) if at == 0 => {
                original = Some(Duplicate { base, last, timestamp, batches: 1 });
            }
            (BatchCheck::Duplicate { base, last, .. }, Some(first))
                if base == first.last.next() =>
            {
                first.last = last;
                first.batches += 1;
            }
            _ => return Err(AppendError::MixedRepeats),
        }
    }
    Ok(original)
}

/// Checks one batch. With `starts_at_0`, its producer cannot have written here before.
#[inline(always)]
fn check_one(
    producers: &Producers,
    summary: &BatchSummary,
    starts_at_0: bool,
) -> Result<BatchCheck, AppendError> {
    let BatchSummary { producer_id, producer_epoch, base_sequence: first, .. } = *summary;
    if producer_id < 0 {
        return Ok(BatchCheck::New);
    }
    let known = producers.known.get(&producer_id);
    if let Some(known) = known.filter(|known| known.epoch == producer_epoch) {
        // A batch that continues the sequence is no duplicate: the sequence cannot wrap around
        // within the window.
        if first != known.next_sequence()
            && let Some(repeats) = find(producers, known, summary)
        {
            return Ok(repeats);
        }
    }
    if summary.transactional {
        verify(producers, summary)?;
    }
    let Some(known) = known.filter(|known| known.epoch >= 0) else {
        return check_unknown(producers, summary, starts_at_0);
    };
    let Some(next) = known.due_sequence(producer_epoch) else {
        return Err(AppendError::StaleEpoch { producer_id, producer_epoch, current: known.epoch });
    };
    let is_current = producer_epoch == known.epoch;
    if first != next {
        return Err(out_of_order(summary, next, is_current));
    }
    // A new epoch must not adopt the records of an older one's transaction. The coordinator ends a
    // transaction before it raises the epoch, so it has lost this one, and parts may be missing.
    if known.txn_first_offset >= 0 && !(summary.transactional && is_current) {
        return Err(AppendError::Transaction { producer_id, open: true });
    }
    Ok(BatchCheck::New)
}

/// Checks that a transactional batch continues an open transaction, or has a grant to begin one.
/// One from before a takeover needs a grant too: the coordinator's refusal makes its producer
/// abort, whereas a sequence gap would be fatal for librdkafka.
#[inline(never)]
fn verify(producers: &Producers, summary: &BatchSummary) -> Result<(), AppendError> {
    let BatchSummary { producer_id, producer_epoch, .. } = *summary;
    producers.check_epoch(producer_id, producer_epoch)?;
    let is_open = |known: &ProducerState| known.txn_first_offset >= producers.takeover_offset;
    let known = producers.known.get(&producer_id).filter(|known| known.epoch == producer_epoch);
    if known.is_some_and(is_open) || producers.transactions.is_granted(producer_id, producer_epoch)
    {
        return Ok(());
    }
    Err(AppendError::Transaction { producer_id, open: false })
}

/// Checks a batch whose producer has no state in the log.
///
/// The state may have expired, so any sequence is accepted, as in Kafka, unless the batch is known
/// to have overtaken an earlier one: if its producer starts at 0 and the sequence is another
/// (KAFKA-15591), or if the earlier batch was rejected here.
fn check_unknown(
    producers: &Producers,
    summary: &BatchSummary,
    starts_at_0: bool,
) -> Result<BatchCheck, AppendError> {
    let due = if starts_at_0 { Some(0) } else { producers.rejected.overtaken_by(summary) };
    match due.filter(|next| *next != summary.base_sequence) {
        Some(next) => Err(out_of_order(summary, next, false)),
        None => Ok(BatchCheck::New),
    }
}

fn out_of_order(summary: &BatchSummary, next: i32, is_current: bool) -> AppendError {
    let BatchSummary { producer_id, producer_epoch, base_sequence: first, .. } = *summary;
    AppendError::OutOfOrder { producer_id, producer_epoch, first, next, is_current }
}

/// Finds the producer's batch that has exactly the same sequences.
///
/// A client takes a duplicate that the log has forgotten for stored. So a batch that can still be
/// rolled back is always found: if the window has lost it, its successor's undo record has it.
#[inline(never)]
fn find(
    producers: &Producers,
    known: &ProducerState,
    summary: &BatchSummary,
) -> Option<BatchCheck> {
    let delta = i32::try_from(summary.last_offset_delta).ok()?;
    let is_it = |batch: &&BatchEntry| {
        batch.offset_delta == delta && batch.first_sequence() == summary.base_sequence
    };
    let own = producers.staged.iter().rev().filter(|one| one.producer_id == summary.producer_id);
    let unwritten = own.take_while(|one| one.epoch == known.epoch).filter_map(|one| {
        let Previous::SameEpoch { last } = &one.previous else { return None };
        last.as_ref()
    });
    let batch = known.window.iter().rev().chain(unwritten).find(is_it)?;
    Some(BatchCheck::Duplicate {
        base: Offset::new(batch.first_offset())?,
        last: Offset::new(batch.last_offset)?,
        timestamp: batch.timestamp,
    })
}
