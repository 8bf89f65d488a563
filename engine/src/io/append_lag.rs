//! Tells whether the durable appends of a drive keep up, from the time that they take.
//!
//! One append at a time is timed, by whichever shard is first. It is *late* if it takes much longer
//! than a flush does. The appends are *behind* while such a one waits, and for a moment afterwards,
//! because a producer that runs flat out needs that to send again.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use crate::types::Micros;

/// An append is late after this multiple of the unloaded latency, but not before `LATE_MIN`.
const LATE_FACTOR: u64 = 3;
pub(crate) const LATE_MIN: Micros = Micros(2_000);
/// After a late append, the appends stay behind for its latency divided by this, up to a limit.
const TURNAROUND_PART: u64 = 4;
const TURNAROUND_MAX: Micros = Micros(50_000);
/// An append during which the drive got fewer bytes shows the unloaded latency.
const UNLOADED_BYTES_MAX: u64 = 32 << 10;
/// Appends count as active for this long after the last one.
const ACTIVE_FOR: Micros = Micros(1_000_000);

const NONE: u64 = u64::MAX;

#[derive(Debug)]
pub struct AppendLag {
    waiting_since_us: AtomicU64,
    bytes_before: AtomicU64,
    /// Other work has had the drive since the last timed append, or this one is timed late.
    is_disturbed: AtomicBool,
    /// The bytes that the drive got while the last append waited.
    commit_bytes: AtomicU64,
    /// A low quantile, so that neither one lucky append nor a stall decides it.
    unloaded_us: AtomicU64,
    behind_until_us: AtomicU64,
    behind_sum_us: AtomicU64,
    active_until_us: AtomicU64,
}

impl Default for AppendLag {
    fn default() -> AppendLag {
        let (bytes_before, commit_bytes, unloaded_us) = Default::default();
        let (behind_until_us, behind_sum_us, active_until_us) = Default::default();
        AppendLag {
            waiting_since_us: NONE.into(),
            is_disturbed: false.into(),
            bytes_before,
            commit_bytes,
            unloaded_us,
            behind_until_us,
            behind_sum_us,
            active_until_us,
        }
    }
}

impl AppendLag {
    /// Begins to time an append, unless another one is being timed. `drive_bytes` counts all that
    /// the drive has been given.
    pub(super) fn begin(&self, since: Micros, drive_bytes: u64) -> bool {
        let is_first = self.waiting_since_us.compare_exchange(NONE, since.0, Relaxed, Relaxed);
        is_first.map(|_| self.bytes_before.store(drive_bytes, Relaxed)).is_ok()
    }

    /// Ends the timing of an append that is durable, or never will be. `is_shared` says that its
    /// commit was one for all logs of a shard.
    pub(super) fn end(&self, now: Micros, drive_bytes: u64, is_shared: bool) {
        let is_disturbed = self.is_disturbed.swap(false, Relaxed);
        let since = self.waiting_since_us.load(Relaxed);
        let (latency, unloaded) = (now.0.saturating_sub(since), self.unloaded_us.load(Relaxed));
        let bytes = drive_bytes.saturating_sub(self.bytes_before.load(Relaxed));
        if latency > self.late_after().0 {
            // A producer has few batches of one log in flight. It cannot make up for a wait by a
            // larger commit, and needs the time for further ones.
            let needs_time = !is_shared && bytes >= UNLOADED_BYTES_MAX;
            let turnaround = if needs_time { latency } else { latency / TURNAROUND_PART };
            let until = now.0 + turnaround.min(TURNAROUND_MAX.0);
            let counted_until = self.behind_until_us.fetch_max(until, Relaxed).max(since);
            self.behind_sum_us.fetch_add(until.saturating_sub(counted_until), Relaxed);
        }
        self.commit_bytes.store(bytes, Relaxed);
        if latency < unloaded {
            self.unloaded_us.store(unloaded - (unloaded - latency) / 4, Relaxed);
        } else if bytes < UNLOADED_BYTES_MAX && !is_disturbed {
            let step = (latency - unloaded).min(unloaded.max(LATE_MIN.0)) / 16;
            self.unloaded_us.store(unloaded + step, Relaxed);
        }
        self.active_until_us.store(now.plus(ACTIVE_FOR).0, Relaxed);
        self.waiting_since_us.store(NONE, Relaxed);
    }

    /// Keeps the timed append from counting as unloaded.
    pub fn note_disturbance(&self) {
        self.is_disturbed.store(true, Relaxed);
    }

    pub(super) fn commit_bytes(&self) -> u64 {
        self.commit_bytes.load(Relaxed)
    }

    pub fn late_after(&self) -> Micros {
        LATE_MIN.max(Micros(LATE_FACTOR * self.unloaded_us.load(Relaxed)))
    }

    #[inline]
    pub fn is_active(&self, now: Micros) -> bool {
        now.0 < self.active_until_us.load(Relaxed) || self.waiting_since_us.load(Relaxed) != NONE
    }

    pub fn is_behind(&self, now: Micros) -> bool {
        now.0 < self.behind_until_us.load(Relaxed)
            || now.0.saturating_sub(self.waiting_since_us.load(Relaxed)) > self.late_after().0
    }

    /// The time for which the appends have been behind, since the start.
    pub fn behind_sum(&self) -> Micros {
        Micros(self.behind_sum_us.load(Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bulk_producer_of_one_log_gets_as_much_time_as_it_has_waited() {
        let is_behind_after = |bytes: u64, is_shared: bool| {
            let lag = AppendLag::default();
            assert!(lag.begin(Micros(0), 0));
            lag.end(Micros::from_ms(10), bytes, is_shared);
            lag.is_behind(Micros::from_ms(19))
        };
        assert!(is_behind_after(80 << 10, false));
        assert!(!is_behind_after(80 << 10, true) && !is_behind_after(1 << 10, false));
    }
}
