//! Paces the flushes that free the journal's files.
//!
//! Logs with unflushed entries are flushed round-robin, each once per interval. The clock advances
//! with time and with the journal's bytes: half of its capacity counts as one interval. Evenly
//! spread flushes delay few commits, where a burst would delay all of them.
//!
//! Between large commits each flush waits long for the device, and a few at a time fall behind the
//! journal. So direct logs, which have no dirty pages, are then flushed in groups that can share
//! one syncfs(2).

use std::collections::VecDeque;

use super::config::JournalConfig;
use crate::types::Micros;

/// The most logs that are being flushed, one by one and as a group.
const FLUSHES_MAX: usize = 8;
const GROUP_FLUSHES_MAX: usize = 256;

#[derive(Debug)]
pub(super) struct CheckpointPacer {
    interval_us: u64,
    bytes_per_interval: u64,
    /// The clock's lead over real time.
    lead_us: u64,
    /// The slots of the logs, oldest first, each with the clock's time when it joined.
    queue: VecDeque<(u32, u64)>,
    last_due_us: u64,
    /// A moving average of the commits' sizes, which begins with the first one.
    commit_bytes: u64,
    /// Logs are flushed in groups from this average on.
    grouped_from_bytes: u64,
}

impl CheckpointPacer {
    pub fn new(config: &JournalConfig, has_direct_logs: bool) -> CheckpointPacer {
        CheckpointPacer {
            interval_us: config.checkpoint_interval.0,
            bytes_per_interval: config.file_bytes * config.files_max as u64 / 2,
            lead_us: 0,
            queue: VecDeque::new(),
            last_due_us: 0,
            commit_bytes: 0,
            grouped_from_bytes: if has_direct_logs {
                config.large_commit_bytes()
            } else {
                u64::MAX
            },
        }
    }

    pub fn count_commit(&mut self, bytes: u64) {
        self.lead_us += bytes * self.interval_us / self.bytes_per_interval;
        let before = if self.commit_bytes == 0 { bytes } else { self.commit_bytes };
        self.commit_bytes = (7 * before + bytes) / 8;
    }

    fn is_grouped(&self) -> bool {
        self.commit_bytes >= self.grouped_from_bytes
    }

    /// The number of flushes that may begin while `flushing` have not ended.
    fn available(&self, flushing: usize) -> usize {
        match flushing {
            _ if !self.is_grouped() => FLUSHES_MAX.saturating_sub(flushing),
            0 => GROUP_FLUSHES_MAX,
            _ => 0,
        }
    }

    pub fn push(&mut self, slot: u32, now: Micros) {
        self.queue.push_back((slot, now.0 + self.lead_us));
    }

    /// The queue shrinks when its logs fall idle, which lengthens the pauses. So a log's wait has a
    /// bound of its own.
    fn due_us(&self) -> Option<u64> {
        let (_, joined) = *self.queue.front()?;
        if self.is_grouped() {
            return Some(joined + self.interval_us);
        }
        let in_turn = self.last_due_us.max(joined) + self.interval_us / self.queue.len() as u64;
        Some(in_turn.min(joined + self.interval_us * 5 / 4))
    }

    pub fn next_deadline(&self, flushing: usize) -> Micros {
        let due = self.due_us().filter(|_| self.available(flushing) > 0);
        due.map_or(Micros::NEVER, |due| Micros(due.saturating_sub(self.lead_us)))
    }

    /// Offers `begin` the logs whose time has come, or any if that `is_urgent`. It returns false
    /// for a log that needs no flush. `flushing` earlier flushes have not ended.
    pub fn begin_due(
        &mut self,
        now: Micros,
        mut is_urgent: bool,
        flushing: usize,
        mut begin: impl FnMut(u32) -> bool,
    ) {
        let (clock, mut available) = (now.0 + self.lead_us, self.available(flushing));
        while available > 0
            && let Some(due) = self.due_us()
            && let Some((slot, _)) = self.queue.pop_front_if(|_| is_urgent || due <= clock)
        {
            self.last_due_us = due.min(clock);
            available -= usize::from(begin(slot));
            // A group is due with its oldest log.
            is_urgent |= self.is_grouped();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The logs that begin a flush now.
    fn due(pacer: &mut CheckpointPacer, now: Micros, flushing: usize) -> Vec<u32> {
        let mut slots = Vec::new();
        pacer.begin_due(now, false, flushing, |slot| {
            slots.push(slot);
            true
        });
        slots
    }

    #[test]
    fn busy_logs_are_flushed_evenly_and_idle_ones_in_bounded_time() {
        let config = JournalConfig::default();
        let (mut pacer, interval) =
            (CheckpointPacer::new(&config, true), config.checkpoint_interval.0);
        (0..1000).for_each(|slot| pacer.push(slot, Micros(0)));
        for tenth in 1..=30 {
            let (now, mut flushes) = (Micros(tenth * interval / 10), 0);
            while let [slot] = due(&mut pacer, now, FLUSHES_MAX - 1)[..] {
                pacer.push(slot, now);
                flushes += 1;
            }
            assert_eq!(flushes, 100);
        }
        let end = Micros(3 * interval + interval * 5 / 4);
        assert_eq!((0..1000).flat_map(|_| due(&mut pacer, end, 0)).count(), 1000);
    }
}
