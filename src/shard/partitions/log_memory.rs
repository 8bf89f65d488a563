//! Bounds the memory of a shard's logs that grows with their records: indexes and producer state.

use std::cmp::Reverse;

use super::Partitions;
use super::totals::TotalsRefresh;
use crate::errors::ErrorCode;
use crate::format::batch::scan;

use crate::log::FirstBatch;
use crate::shard::ShardLimits;
use crate::shard::error::RequestError;
use crate::types::{Handle, Micros, WallMs};

/// The totals are checked as often as indexes that grow this fast would reach their bound.
const INDEX_BYTES_PER_US: usize = 400;
const CHECK_INTERVAL_MAX: Micros = Micros(1_000_000);

/// When the table of producers is full, one that was silent for this long is forgotten. Stock
/// clients give up on a batch after 5 minutes at most, so its retry cannot become a duplicate.
const PRODUCER_SILENCE_MS: i64 = 10 * 60 * 1000;
/// A search for silent producers visits all of them, so it is not made at every check.
const SWEEP_INTERVAL: Micros = Micros(10_000_000);

#[derive(Debug)]
pub(super) struct LogMemory {
    index_bytes_max: usize,
    producers_max: usize,
    is_full_of_producers: bool,
    check_at: Micros,
    /// The refresh that a due check is waiting for.
    refresh: Option<TotalsRefresh>,
    sweep_at: Micros,
}

impl Default for LogMemory {
    fn default() -> LogMemory {
        LogMemory {
            index_bytes_max: usize::MAX,
            producers_max: usize::MAX,
            is_full_of_producers: false,
            check_at: Micros::NEVER,
            refresh: None,
            sweep_at: Micros(0),
        }
    }
}

impl Partitions {
    pub fn set_limits(&mut self, limits: &ShardLimits) {
        self.memory.index_bytes_max = limits.index_bytes_max;
        self.memory.producers_max = limits.producers_max;
        self.memory.check_at = Micros(0);
    }

    /// Refuses the batches of unknown producers while the producer table is full.
    #[inline]
    pub fn admit_producers(&mut self, handle: Handle, batches: &[u8]) -> Result<(), RequestError> {
        if !self.memory.is_full_of_producers {
            return Ok(());
        }
        let Some(partition) = self.find(handle).and_then(|slot| self.get(slot)) else {
            return Ok(());
        };
        let mut ids = scan(batches).map(|found| found.header.producer_id);
        if ids.all(|id| id < 0 || partition.log.knows_producer(id)) {
            return Ok(());
        }
        let refused = scan(batches).filter_map(|found| FirstBatch::of(found.bytes));
        refused.for_each(|batch| partition.log.note_refused(batch));
        let why = format!(
            "the server's memory holds {} idempotent producers for each shard, counted once for \
             each partition, and all have written in the last {} minutes: reuse producers, or \
             raise the server's memory limit",
            self.memory.producers_max,
            PRODUCER_SILENCE_MS / 60_000
        );
        Err(RequestError::new(ErrorCode::PolicyViolation, why))
    }

    /// Returns true if the producer table is full, so that no marker may add to it.
    pub fn is_full_of_producers(&self) -> bool {
        self.memory.is_full_of_producers
    }

    /// True while a check needs more iterations.
    pub(super) fn is_checking_memory(&self) -> bool {
        self.memory.refresh.is_some()
    }

    /// Checks the totals periodically, and frees memory if one is over its bound.
    pub(super) fn bound_log_memory(&mut self, now: Micros, wall: WallMs) {
        if now < self.memory.check_at {
            return;
        }
        let refresh = self.memory.refresh.take().unwrap_or_else(|| self.begin_refresh());
        if !self.step_refresh(refresh) {
            self.memory.refresh = Some(refresh);
            return;
        }
        let interval = Micros((self.memory.index_bytes_max / INDEX_BYTES_PER_US) as u64);
        self.memory.check_at = now.plus(interval.min(CHECK_INTERVAL_MAX));
        let producers = self.totals().producers_known as usize;
        self.memory.is_full_of_producers = producers >= self.memory.producers_max;
        if self.memory.is_full_of_producers && now >= self.memory.sweep_at {
            self.memory.sweep_at = now.plus(SWEEP_INTERVAL);
            self.forget_silent_producers(now);
        }
        if self.totals.index_bytes() > self.memory.index_bytes_max {
            self.shrink_indexes(wall);
        }
    }

    fn forget_silent_producers(&mut self, now: Micros) {
        for slot in self.slots_in_use() {
            let Some(partition) = self.get(slot) else { continue };
            partition.log.forget_silent_producers(now, PRODUCER_SILENCE_MS);
            self.mark_changed(slot);
        }
        let refresh = self.begin_refresh();
        while !self.step_refresh(refresh) {}
        let producers = self.totals().producers_known as usize;
        self.memory.is_full_of_producers = producers >= self.memory.producers_max;
    }

    /// Drops the indexes of sealed segments, which a lookup can read from their files again. The
    /// index of an active segment has no file, so the largest are rolled, as Kafka rolls a segment
    /// whose index is full.
    fn shrink_indexes(&mut self, wall: WallMs) {
        let mut active = Vec::new();
        for slot in self.slots_in_use() {
            let Some(partition) = self.get(slot) else { continue };
            partition.log.drop_sealed_indexes();
            active.push((partition.log.active_index_bytes(), slot));
            self.mark_changed(slot);
        }
        let mut total: usize = active.iter().map(|(bytes, _)| bytes).sum();
        if total <= self.memory.index_bytes_max / 4 * 3 {
            return;
        }
        active.sort_unstable_by_key(|(bytes, _)| Reverse(*bytes));
        for (bytes, slot) in active {
            if total <= self.memory.index_bytes_max / 2 {
                break;
            }
            total -= bytes;
            if self.get(slot).is_some_and(|partition| partition.log.roll(wall).is_ok()) {
                self.schedule(slot);
            }
        }
    }
}
