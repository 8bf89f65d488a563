//! Paces the flushes that free the journal's files.
//!
//! Logs with unflushed entries are flushed round-robin, each once per interval. The clock advances
//! with time and with the journal's bytes: half of its capacity counts as one interval. Evenly
//! spread flushes delay few commits, where a burst would delay all of them.

use std::collections::VecDeque;

use super::JournalConfig;
use crate::types::Micros;

#[derive(Debug)]
pub(super) struct CheckpointPacer {
    interval_us: u64,
    bytes_per_interval: u64,
    /// The clock's lead over real time.
    lead_us: u64,
    /// The slots of the logs, oldest first, each with the clock's time when it joined.
    queue: VecDeque<(u32, u64)>,
    last_due_us: u64,
}

impl CheckpointPacer {
    pub fn new(config: &JournalConfig) -> CheckpointPacer {
        CheckpointPacer {
            interval_us: config.checkpoint_interval.0,
            bytes_per_interval: config.file_bytes * config.files_max as u64 / 2,
            lead_us: 0,
            queue: VecDeque::new(),
            last_due_us: 0,
        }
    }

    pub fn count_commit(&mut self, bytes: u64) {
        self.lead_us += bytes * self.interval_us / self.bytes_per_interval;
    }

    pub fn push(&mut self, slot: u32, now: Micros) {
        self.queue.push_back((slot, now.0 + self.lead_us));
    }

    /// The queue shrinks when its logs fall idle, which lengthens the pauses. So a log's wait has a
    /// bound of its own.
    fn due_us(&self) -> Option<u64> {
        let (_, joined) = *self.queue.front()?;
        let in_turn = self.last_due_us.max(joined) + self.interval_us / self.queue.len() as u64;
        Some(in_turn.min(joined + self.interval_us * 5 / 4))
    }

    pub fn next_deadline(&self) -> Micros {
        self.due_us().map_or(Micros::NEVER, |due| Micros(due.saturating_sub(self.lead_us)))
    }

    /// The next log to flush, if its time has come or if that `is_urgent`.
    pub fn pop(&mut self, now: Micros, is_urgent: bool) -> Option<u32> {
        let (due, clock) = (self.due_us()?, now.0 + self.lead_us);
        let (slot, _) = self.queue.pop_front_if(|_| is_urgent || due <= clock)?;
        self.last_due_us = due.min(clock);
        Some(slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_logs_are_flushed_evenly_and_idle_ones_in_bounded_time() {
        let config = JournalConfig::default();
        let (mut pacer, interval) = (CheckpointPacer::new(&config), config.checkpoint_interval.0);
        (0..1000).for_each(|slot| pacer.push(slot, Micros(0)));
        for tenth in 1..=30 {
            let (now, mut flushes) = (Micros(tenth * interval / 10), 0);
            while let Some(slot) = pacer.pop(now, false) {
                pacer.push(slot, now);
                flushes += 1;
            }
            assert_eq!(flushes, 100);
        }
        let end = Micros(3 * interval + interval * 5 / 4);
        assert_eq!(std::iter::from_fn(|| pacer.pop(end, false)).count(), 1000);
    }
}
