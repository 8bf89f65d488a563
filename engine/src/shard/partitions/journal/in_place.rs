//! Group commit across partitions without the journal, for a drive whose bandwidth is the limit.
//!
//! ```text
//! gather the appends -> write each log's in one piece -> flush all logs at once -> ack
//! ```
//! Each log flushes its own segment, as on any route, and `Disk` lets the flushes that it gets
//! together share their cost. This file only chooses the moments, so no ack's safety depends on it.

use super::{Slots, linked};
use crate::policy::route::GATHERED_WRITE_BACK_BYTES;
use crate::types::{Micros, Offset};

/// Beside its records, a commit costs a drive about this many bytes for each log, and for itself: a
/// partial block, the file system's metadata, and cache flushes.
const LOG_COST_BYTES: u64 = 16 << 10;
const COMMIT_COST_BYTES: u64 = 64 << 10;
/// A delay has succeeded when all but one part in this many of the acked bytes are back.
const MISSING_PART: u64 = 16;

#[derive(Debug, Default)]
pub(super) struct InPlaceCommitter {
    /// The index of the journal in its shard.
    journal: usize,
    /// The slots of the logs with gathered appends.
    waiting: Vec<u32>,
    /// The logs of the commit in flight, each with the end of its appends.
    in_flight: Vec<(u32, Offset)>,
    /// This many of them, from the front, have finished the current step.
    finished: usize,
    is_flushing: bool,
    began: Micros,
    commit_bytes: u64,
    /// The next commit waits until this time for the producers that the last one has acked, unless
    /// they have sent `expected_bytes` before. Otherwise they would take turns with the others, and
    /// each commit would be half as large.
    delayed_until: Micros,
    expected_bytes: u64,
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
        self.expected_bytes = self.expected_bytes.saturating_sub(bytes);
    }

    #[inline]
    pub fn is_idle(&self) -> bool {
        self.in_flight.is_empty() && self.waiting.is_empty()
    }

    pub fn next_deadline(&self) -> Micros {
        let is_delayed = self.in_flight.is_empty() && !self.waiting.is_empty();
        if is_delayed { self.delayed_until } else { Micros::NEVER }
    }

    /// Takes the steps that are due. The slots of the logs that got work are added to `changed`.
    /// Returns the number of commits that have ended.
    pub fn plan(&mut self, slots: &mut Slots, changed: &mut Vec<u32>, now: Micros) -> u64 {
        let mut commits = 0;
        loop {
            if self.in_flight.is_empty() {
                let is_delayed = self.expected_bytes > 0 && now < self.delayed_until;
                if self.waiting.is_empty() || is_delayed {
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

    fn begin(&mut self, slots: &mut Slots, changed: &mut Vec<u32>, now: Micros) {
        (self.began, self.commit_bytes, self.finished, self.is_flushing) = (now, 0, 0, false);
        for slot in self.waiting.drain(..) {
            let Some((log, link)) = linked(slots, slot, self.journal) else { continue };
            if std::mem::take(&mut link.is_gathering) && log.gathered_bytes() > 0 {
                self.commit_bytes += log.gathered_bytes();
                link.is_committing_in_place = true;
                log.write_deferred();
                self.in_flight.push((slot, log.staged_end()));
                changed.push(slot);
            }
        }
    }

    fn has_finished_step(&mut self, slots: &mut Slots) -> bool {
        while let Some(&(slot, end)) = self.in_flight.get(self.finished) {
            if let Some((log, link)) = linked(slots, slot, self.journal)
                && link.is_committing_in_place
            {
                let is_busy =
                    if self.is_flushing { log.is_flushing_gathered() } else { log.is_writing(end) };
                if is_busy {
                    return false;
                }
                link.is_committing_in_place = !self.is_flushing;
            }
            // The first acks leave now, and their producers may return before the commit ends.
            if self.is_flushing && self.finished == 0 {
                self.expected_bytes = self.commit_bytes - self.commit_bytes / MISSING_PART;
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

    /// A delay may leave the drive idle for as long as the fixed costs that it saves. Logs with
    /// enough bytes for an early write-back keep it busy, and so may wait longer.
    fn end(&mut self, now: Micros) {
        let logs = self.in_flight.len() as u64;
        let cost = COMMIT_COST_BYTES + LOG_COST_BYTES * logs;
        let took = now.since(self.began).0;
        let keeps_busy = self.commit_bytes >= logs * GATHERED_WRITE_BACK_BYTES;
        let saved = took * cost / (cost + self.commit_bytes);
        let delay = if keeps_busy { took / 2 } else { saved.min(took / 2) };
        self.delayed_until = now.plus(Micros(delay));
        self.in_flight.clear();
    }
}
