//! Bounds the memory of a shard's logs that grows with their records: indexes and producer state.

use std::cmp::Reverse;

use super::Slots;
use super::scheduler::Scheduler;
use super::totals::{Totals, TotalsRefresh};
use crate::errors::ErrorCode;
use crate::format::batch::scan;
use crate::log::{FirstBatch, Partition};
use crate::metrics::MetricsRecorder;
use crate::request_error::RequestError;
use crate::shard::config::ShardLimits;
use crate::types::{Micros, WallMs};

/// The totals are checked as often as indexes that grow this fast would reach their bound.
const INDEX_BYTES_PER_US: usize = 400;
const CHECK_INTERVAL_MAX: Micros = Micros(1_000_000);

/// When the table of producers is full, one that was silent for this long is forgotten. Stock
/// clients give up on a batch after 5 minutes at most, so its retry cannot become a duplicate.
pub(super) const PRODUCER_SILENCE_MS: i64 = 10 * 60 * 1000;
/// A search for silent producers visits all of them, so it is not made at every check.
const SWEEP_INTERVAL: Micros = Micros(10_000_000);

#[derive(Debug, Default)]
pub(super) struct LogMemory {
    index_bytes_max: usize,
    producers_max: usize,
    is_full_of_producers: bool,
    has_been_full: bool,
    check_at: Micros,
    /// The refresh that a due check is waiting for.
    refresh: Option<TotalsRefresh>,
    sweep_at: Micros,
}

impl LogMemory {
    pub fn new(&ShardLimits { index_bytes_max, producers_max, .. }: &ShardLimits) -> LogMemory {
        LogMemory { index_bytes_max, producers_max, ..LogMemory::default() }
    }

    /// Refuses the batches of unknown producers, for a full producer table.
    pub fn refuse_new_producers(
        &self,
        log: &mut Partition,
        batches: &[u8],
    ) -> Result<(), RequestError> {
        let mut ids = scan(batches).map(|found| found.header.producer_id);
        if ids.all(|id| id < 0 || log.knows_producer(id)) {
            return Ok(());
        }
        let refused = scan(batches).filter_map(|found| FirstBatch::of(found.bytes));
        refused.for_each(|batch| log.note_refused(batch));
        let why = format!(
            "the server's memory holds {} idempotent producers for each shard, counted once for \
             each partition, and all have written in the last {} minutes: reuse producers, or \
             raise the server's memory limit",
            self.producers_max,
            PRODUCER_SILENCE_MS / 60_000
        );
        Err(RequestError::new(ErrorCode::PolicyViolation, why))
    }

    pub fn is_full_of_producers(&self) -> bool {
        self.is_full_of_producers
    }

    pub fn has_been_full(&self) -> bool {
        self.has_been_full
    }

    /// A full table is swept even on an idle shard, or the next new producer would be refused for
    /// those that have long been silent.
    pub fn next_deadline(&self) -> Micros {
        if self.is_full_of_producers { self.sweep_at.max(self.check_at) } else { Micros::NEVER }
    }

    /// True while a check needs more iterations.
    pub fn is_checking(&self) -> bool {
        self.refresh.is_some()
    }

    /// Checks the totals periodically, and frees memory if one is over its bound.
    pub fn check(
        &mut self,
        slots: &mut Slots,
        totals: &mut Totals,
        scheduler: &mut Scheduler,
        metrics: &mut MetricsRecorder,
        now: Micros,
        wall: WallMs,
    ) {
        if now < self.check_at {
            return;
        }
        let refresh = self.refresh.take().unwrap_or_else(|| totals.begin_refresh());
        if !totals.step_refresh(refresh, slots) {
            self.refresh = Some(refresh);
            return;
        }
        let interval = Micros((self.index_bytes_max / INDEX_BYTES_PER_US) as u64);
        self.check_at = now.plus(interval.min(CHECK_INTERVAL_MAX));
        let producers = totals.counters().producers_known as usize;
        self.is_full_of_producers = producers >= self.producers_max;
        self.has_been_full |= self.is_full_of_producers;
        if self.is_full_of_producers && now >= self.sweep_at {
            self.sweep_at = now.plus(SWEEP_INTERVAL);
            self.forget_silent_producers(slots, totals, now);
            let forgotten = (producers as u64).saturating_sub(totals.counters().producers_known);
            metrics.count(|sum| sum.producers_forgotten += forgotten);
        }
        if totals.index_bytes() > self.index_bytes_max {
            self.shrink_indexes(slots, totals, scheduler, metrics, wall);
        }
    }

    fn forget_silent_producers(&mut self, slots: &mut Slots, totals: &mut Totals, now: Micros) {
        for (slot, partition) in (0..).zip(&mut *slots) {
            let Some(partition) = partition else { continue };
            partition.log_mut().forget_silent_producers(now, PRODUCER_SILENCE_MS);
            totals.mark_changed(slot);
        }
        let refresh = totals.begin_refresh();
        while !totals.step_refresh(refresh, slots) {}
        let producers = totals.counters().producers_known as usize;
        self.is_full_of_producers = producers >= self.producers_max;
    }

    /// Drops the indexes of sealed segments, which a lookup can read from their files again. The
    /// index of an active segment has no file, so the largest are rolled, as Kafka rolls a segment
    /// whose index is full.
    fn shrink_indexes(
        &self,
        slots: &mut Slots,
        totals: &mut Totals,
        scheduler: &mut Scheduler,
        metrics: &mut MetricsRecorder,
        wall: WallMs,
    ) {
        let mut active = Vec::new();
        for (slot, partition) in (0..).zip(&mut *slots) {
            let Some(partition) = partition else { continue };
            partition.log_mut().drop_sealed_indexes();
            active.push((partition.log().active_index_bytes(), slot));
            totals.mark_changed(slot);
        }
        let mut total: usize = active.iter().map(|(bytes, _)| bytes).sum();
        if total <= self.index_bytes_max / 4 * 3 {
            return;
        }
        active.sort_unstable_by_key(|(bytes, _)| Reverse(*bytes));
        for (bytes, slot) in active {
            if total <= self.index_bytes_max / 2 {
                break;
            }
            total -= bytes;
            let Some(log) = slots[slot as usize].as_mut().map(|one| one.log_mut()) else {
                continue;
            };
            let rolls = log.counters().rolls;
            if log.roll(wall).is_ok() {
                metrics.count(|sum| sum.segments_rolled_for_memory += log.counters().rolls - rolls);
                scheduler.schedule(slot);
            }
        }
    }
}
