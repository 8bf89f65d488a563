//! Group commit across partitions without the journal, for a drive whose bandwidth is the limit.
//!
//! ```text
//! gather the appends -> write each log's in one piece -> flush all logs at once -> ack
//! ```
//! Each log flushes its own segment, as on any route, and `Disk` lets the flushes that it gets
//! together share their cost. This file only chooses the moments, so no ack's safety depends on it.
//!
//! A commit waits for the producers that the last one has acked. Otherwise they would take turns
//! with the others, and each commit would be half as large. But it leaves out the last of their
//! bytes, which keep the drive busy while the next acks are answered.

use super::{Slots, linked};
use crate::log::WriteBack;
use crate::shard::disk::InPlaceRole;
use crate::types::{Micros, Offset};

/// Beside its records, a commit costs a drive about this many bytes for each log, and for itself: a
/// partial block, the file system's metadata, and cache flushes.
const LOG_COST_BYTES: u64 = 16 << 10;
const COMMIT_COST_BYTES: u64 = 64 << 10;
/// A commit begins without one part in this many of the producers' bytes in flight.
const RESERVE_PART: u64 = 4;
/// It waits for nearly all if their bytes are less than this multiple of its cost.
const RESERVE_COSTS_MIN: u64 = 2;
const MISSING_PART: u64 = 16;
/// A stalled commit says nothing about the time that its producers need to send again.
const DELAY_MAX: Micros = Micros(300_000);
/// An early write-back costs its log a second write, so it is only this far ahead of the drive.
const EARLY_LEAD: Micros = Micros(2_000);

#[derive(Debug, Default)]
pub(super) struct InPlaceCommitter {
    /// The index of the journal in its shard.
    journal: usize,
    /// The slots of the logs with gathered appends, and their bytes.
    waiting: Vec<u32>,
    waiting_bytes: u64,
    /// The logs of the commit in flight, each with the end of its appends.
    in_flight: Vec<(u32, Offset)>,
    /// This many of them, from the front, have finished the current step.
    finished: usize,
    is_flushing: bool,
    began: Micros,
    commit_bytes: u64,
    /// The next commit begins at this time, or when `waiting_bytes` reaches `expected_bytes`.
    delayed_until: Micros,
    expected_bytes: u64,
    /// Until then, the first logs in `waiting` are written back, so that the drive has work.
    early_logs: usize,
    early_bytes: u64,
    /// The end and the duration of the last commit, whose pace that write-back keeps.
    ended: Micros,
    took: Micros,
    last_cost_bytes: u64,
}

impl InPlaceCommitter {
    pub fn new(journal: usize) -> InPlaceCommitter {
        InPlaceCommitter { journal, ..InPlaceCommitter::default() }
    }

    pub fn push(&mut self, slot: u32) {
        self.waiting.push(slot);
    }

    #[inline]
    pub fn note_gathered(&mut self, bytes: u64) {
        self.waiting_bytes += bytes;
    }

    #[inline]
    pub fn is_idle(&self) -> bool {
        self.in_flight.is_empty() && self.waiting.is_empty()
    }

    pub fn next_deadline(&self) -> Micros {
        let is_delayed = self.in_flight.is_empty() && !self.waiting.is_empty();
        if is_delayed { self.delayed_until.min(self.early_at()) } else { Micros::NEVER }
    }

    /// The time at which the next log is written back early.
    fn early_at(&self) -> Micros {
        if self.early_logs == self.waiting.len() || self.commit_bytes == 0 {
            return Micros::NEVER;
        }
        let busy = self.took.0 * self.early_bytes / (self.commit_bytes + self.last_cost_bytes);
        self.ended.plus(Micros(busy)).since(EARLY_LEAD)
    }

    /// Takes the steps that are due. The slots of the logs that got work are added to `changed`.
    /// Returns the number of commits that have ended.
    pub fn plan(&mut self, slots: &mut Slots, changed: &mut Vec<u32>, now: Micros) -> u64 {
        let mut commits = 0;
        loop {
            if self.in_flight.is_empty() {
                let is_delayed =
                    self.waiting_bytes < self.expected_bytes && now < self.delayed_until;
                if self.waiting.is_empty() || is_delayed {
                    self.write_back_early(slots, changed, now);
                    return commits;
                }
                self.begin(slots, changed, now);
            } else if !self.has_finished_step(slots) {
                return commits;
            } else if self.is_flushing {
                self.end(now);
                commits += 1;
            } else {
                self.flush(slots, changed);
            }
        }
    }

    fn write_back_early(&mut self, slots: &mut Slots, changed: &mut Vec<u32>, now: Micros) {
        while now >= self.early_at() {
            let slot = self.waiting[self.early_logs];
            self.early_logs += 1;
            // A log that has left this route would wait for a commit that never comes.
            if let Some((log, _)) = linked(slots, slot, self.journal)
                && log.gathered_bytes() > 0
            {
                self.early_bytes += log.gathered_bytes();
                log.write_gathered(WriteBack::WholePages);
                changed.push(slot);
            }
        }
    }

    fn begin(&mut self, slots: &mut Slots, changed: &mut Vec<u32>, now: Micros) {
        (self.began, self.commit_bytes, self.finished, self.is_flushing) = (now, 0, 0, false);
        (self.waiting_bytes, self.early_logs) = (0, 0);
        let last = self.waiting.last().copied();
        for slot in self.waiting.drain(..) {
            let Some((log, link)) = linked(slots, slot, self.journal) else { continue };
            if std::mem::take(&mut link.is_gathering) && log.gathered_bytes() > 0 {
                self.commit_bytes += log.gathered_bytes();
                let leads = Some(slot) == last;
                link.in_place_role = if leads { InPlaceRole::Leader } else { InPlaceRole::Member };
                log.write_gathered(if leads { WriteBack::None } else { WriteBack::All });
                self.in_flight.push((slot, log.staged_end()));
                changed.push(slot);
            }
        }
    }

    fn has_finished_step(&mut self, slots: &mut Slots) -> bool {
        while let Some(&(slot, end)) = self.in_flight.get(self.finished) {
            if let Some((log, link)) = linked(slots, slot, self.journal)
                && link.in_place_role != InPlaceRole::None
            {
                let is_busy =
                    if self.is_flushing { log.is_flushing_gathered() } else { log.is_writing(end) };
                if is_busy {
                    return false;
                }
                if self.is_flushing {
                    link.in_place_role = InPlaceRole::None;
                }
            }
            // The first acks leave now, and their producers may return before the commit ends.
            if self.is_flushing && self.finished == 0 {
                let all = self.commit_bytes + self.waiting_bytes;
                let has_reserve = all >= RESERVE_COSTS_MIN * self.cost_bytes();
                self.expected_bytes =
                    all - all / if has_reserve { RESERVE_PART } else { MISSING_PART };
            }
            self.finished += 1;
        }
        true
    }

    fn flush(&mut self, slots: &mut Slots, changed: &mut Vec<u32>) {
        (self.finished, self.is_flushing) = (0, true);
        for &(slot, _) in &self.in_flight {
            if let Some((log, link)) = linked(slots, slot, self.journal) {
                log.flush_gathered();
                link.gathered_bytes = log.gathered_bytes();
                changed.push(slot);
            }
        }
    }

    fn cost_bytes(&self) -> u64 {
        COMMIT_COST_BYTES + LOG_COST_BYTES * self.in_flight.len() as u64
    }

    /// A delay may last as long as the early write-back and the fixed costs that it saves.
    fn end(&mut self, now: Micros) {
        (self.ended, self.took, self.early_bytes) = (now, now.since(self.began), 0);
        self.last_cost_bytes = self.cost_bytes();
        let (cost, took) = (self.last_cost_bytes, self.took.0);
        let delay = took * (cost + self.commit_bytes / RESERVE_PART) / (cost + self.commit_bytes);
        self.delayed_until = now.plus(Micros(delay.min(took / 2)).min(DELAY_MAX));
        self.in_flight.clear();
    }
}
