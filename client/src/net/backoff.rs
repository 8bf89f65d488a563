//! Capped exponential backoff with jitter.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

/// A retry delay that doubles from `first` up to `cap`, with jitter.
#[derive(Clone, Debug)]
pub struct Backoff {
    pub first: Duration,
    pub cap: Duration,
    /// Attempts before giving up. The first one is made at once.
    pub attempts_max: u32,
}

impl Default for Backoff {
    /// Ten attempts over 5 to 9 seconds, enough for a server restart.
    fn default() -> Backoff {
        Backoff { first: Duration::from_millis(50), cap: Duration::from_secs(2), attempts_max: 10 }
    }
}

impl Backoff {
    /// The delay before an attempt, counted from 0. `None` if no attempt is left.
    pub fn delay(&self, attempt: u32) -> Option<Duration> {
        self.delay_with(attempt, random())
    }

    /// Like [`Self::delay`], with a given jitter: 0 gives half the delay, `u32::MAX` all of it.
    pub fn delay_with(&self, attempt: u32, random: u32) -> Option<Duration> {
        if attempt >= self.attempts_max {
            return None;
        }
        let Some(doublings) = attempt.checked_sub(1) else { return Some(Duration::ZERO) };
        let factor = 1u32.checked_shl(doublings).unwrap_or(u32::MAX);
        let full = self.first.saturating_mul(factor).min(self.cap);
        Some(full / 2 + (full / 2).mul_f64(f64::from(random) / f64::from(u32::MAX)))
    }
}

/// Each `RandomState` has its own keys, which saves a dependency on a random number crate.
fn random() -> u32 {
    (RandomState::new().hash_one(0u8) >> 32) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_to_the_cap_and_end() {
        let backoff = Backoff::default();
        assert_eq!(backoff.delay_with(0, u32::MAX), Some(Duration::ZERO));
        for attempt in 1..backoff.attempts_max {
            let least = backoff.delay_with(attempt, 0).unwrap();
            let most = backoff.delay_with(attempt, u32::MAX).unwrap();
            let full = (backoff.first * 2u32.pow(attempt - 1)).min(backoff.cap);
            assert_eq!((least, most), (full / 2, full), "attempt {attempt}");
            let drawn = backoff.delay(attempt).unwrap();
            assert!((least..=most).contains(&drawn));
        }
        assert_eq!(backoff.delay_with(backoff.attempts_max, 0), None);
        let long = Backoff { attempts_max: u32::MAX, ..backoff };
        assert_eq!(long.delay_with(4_000_000_000, u32::MAX), Some(long.cap));
    }
}
