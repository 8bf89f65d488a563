//! Notices that the kernel holds up a drive's writes, so that they leave the shard's thread.
//!
//! A write normally only copies, and is cheapest on that thread. But it sleeps while dirty pages
//! are throttled or ext4's journal waits for the drive, and ext4 cannot be asked to fail instead.

use crate::types::Micros;

/// A write is slow if none has completed for this long.
const SLOW: Micros = Micros(8_000);
/// It takes this many slow writes, each soon after the last, because one may be a host stall.
const STREAK_MIN: u8 = 3;
const STREAK_GAP_MAX: Micros = Micros(500_000);
/// Writes stay on workers for this long after the last of them.
const ON_WORKERS_FOR: Micros = Micros(5_000_000);

#[derive(Debug, Default)]
pub(super) struct SlowWrites {
    in_flight: u32,
    progress_at: Micros,
    streak: u8,
    slow_at: Micros,
    on_workers_until: Micros,
}

impl SlowWrites {
    #[inline]
    pub fn begin(&mut self, now: Micros) {
        if self.in_flight == 0 {
            self.progress_at = now;
        }
        self.in_flight += 1;
    }

    #[inline]
    pub fn end(&mut self, now: Micros) {
        let began = std::mem::replace(&mut self.progress_at, now);
        self.in_flight -= 1;
        if now.since(began) >= SLOW {
            let is_soon = began.since(self.slow_at) <= STREAK_GAP_MAX;
            self.streak = if is_soon { self.streak.saturating_add(1) } else { 1 };
            self.slow_at = now;
            if self.streak >= STREAK_MIN {
                self.on_workers_until = now.plus(ON_WORKERS_FOR);
            }
        }
    }

    #[inline]
    pub fn need_workers(&self, now: Micros) -> bool {
        now < self.on_workers_until
    }
}
