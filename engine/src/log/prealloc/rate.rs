//! Measures a log's append rate and mean flush size, which determine how much to preallocate.

use crate::types::Micros;

/// The minimum length of a measuring interval.
const COUNT_US: u64 = 50_000;
/// The rate resets after this much time without an append.
const FORGET_US: u64 = 1_000_000;
/// The mean flush size is a moving average over about this many flushes.
const FLUSHES: u64 = 8;

#[derive(Debug, Default)]
pub(in crate::log) struct Rate {
    since: Micros,
    /// The bytes appended in the current interval.
    bytes: u64,
    /// The rate from earlier intervals.
    per_second: u64,
    flush_bytes: u64,
}

impl Rate {
    pub fn add(&mut self, bytes: u64, now: Micros) {
        let took = now.since(self.since).0;
        if took >= FORGET_US {
            self.per_second = 0;
        }
        if took >= COUNT_US {
            let counted = self.counted(now);
            self.per_second = self.per_second.max(counted).min(4 * counted);
            (self.since, self.bytes) = (now, 0);
        }
        self.bytes += bytes;
    }

    /// Records the size of a flush, an `RWF_DSYNC` write or a journal entry.
    pub fn note_flush(&mut self, bytes: u64) {
        self.flush_bytes = (self.flush_bytes * (FLUSHES - 1) + bytes) / FLUSHES;
    }

    pub fn flush_bytes(&self) -> u64 {
        self.flush_bytes
    }

    /// The rate in the current interval.
    fn counted(&self, now: Micros) -> u64 {
        self.bytes * 1_000_000 / now.since(self.since).0.max(COUNT_US)
    }

    /// The append rate in bytes per second, or 0 for an idle log.
    pub fn per_second(&self, now: Micros) -> u64 {
        match now.since(self.since).0 {
            FORGET_US.. => 0,
            _ => self.per_second.max(self.counted(now)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_that_falls_silent_has_no_rate() {
        let mut rate = Rate::default();
        for ms in 0..200 {
            rate.add(1000, Micros(10_000_000 + ms * 1000));
        }
        let busy = rate.per_second(Micros(10_200_000));
        assert!((500_000..2_000_000).contains(&busy), "{busy}");
        assert_eq!(rate.per_second(Micros(12_000_000)), 0);
    }
}
