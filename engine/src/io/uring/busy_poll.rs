//! Adaptive busy polling: decides when to spin on the completion queue instead of sleeping.
//!
//! Waking a thread takes a few microseconds, or tens in a virtual machine, and a producer with one
//! request in flight pays that on every request. So the engine spins briefly if completions have
//! been arriving singly and in quick succession.

use crate::types::Micros;

/// Maximum duration of a spin.
pub(super) const SPIN_MAX: Micros = Micros(50);

/// A larger gap between two clock readings in a spin means that the thread was preempted.
pub(super) const GAP_MAX: Micros = Micros(15);

/// More completions between two sleeps mean several busy connections, which gain from batching.
const ONE_BY_ONE_MAX: usize = 3;

/// Consecutive short sleeps required before a spin: initially, and at most after backoff.
const SHORT_SLEEPS: std::ops::RangeInclusive<u32> = 16..=256;

/// The result of a spin.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Spin {
    Found,
    TimedOut,
    Preempted,
}

#[derive(Debug)]
pub(super) struct BusyPoll {
    is_on: bool,
    /// Completions since the last sleep or spin.
    collected: usize,
    short_sleeps: u32,
    /// Short sleeps required before the next spin.
    needed: u32,
}

impl BusyPoll {
    pub fn off() -> BusyPoll {
        BusyPoll { is_on: false, collected: 0, short_sleeps: 0, needed: *SHORT_SLEEPS.start() }
    }

    pub fn turn_on(&mut self) {
        self.is_on = true;
    }

    pub fn is_on(&self) -> bool {
        self.is_on
    }

    #[inline]
    pub fn collected(&mut self, completions: usize) {
        self.collected += completions;
    }

    /// Called when the thread is idle. True if a spin is likely to find a completion.
    pub fn should_spin(&mut self) -> bool {
        let one_by_one = std::mem::take(&mut self.collected) <= ONE_BY_ONE_MAX;
        if !one_by_one {
            self.short_sleeps = 0;
        }
        self.is_on && self.short_sleeps >= self.needed
    }

    pub fn record_sleep(&mut self, time: Micros) {
        self.short_sleeps = if time <= SPIN_MAX { self.short_sleeps.saturating_add(1) } else { 0 };
    }

    pub fn record_spin(&mut self, result: Spin) {
        match result {
            Spin::Found => self.needed = *SHORT_SLEEPS.start(),
            Spin::TimedOut => self.short_sleeps = 0,
            Spin::Preempted => {
                self.short_sleeps = 0;
                self.needed = (self.needed * 2).min(*SHORT_SLEEPS.end());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates `waits` waits of `time` each, and returns the number of spins.
    fn wait(poll: &mut BusyPoll, waits: u32, time: u64, completions: usize, result: Spin) -> u32 {
        let mut spins = 0;
        for _ in 0..waits {
            poll.collected(completions);
            if poll.should_spin() {
                spins += 1;
                poll.record_spin(result);
                if result == Spin::Found {
                    continue;
                }
            }
            poll.record_sleep(Micros(time));
        }
        spins
    }

    #[test]
    fn spins_only_for_a_single_fast_peer() {
        let mut poll = BusyPoll::off();
        assert_eq!(wait(&mut poll, 1000, 20, 2, Spin::Found), 0, "it is off");
        let mut poll = BusyPoll::off();
        poll.turn_on();
        assert_eq!(wait(&mut poll, 1000, 200, 2, Spin::TimedOut), 0, "requests come slowly");
        assert_eq!(wait(&mut poll, 1000, 20, 30, Spin::Found), 0, "many connections are busy");
        assert!(wait(&mut poll, 1000, 20, 2, Spin::Found) > 980);
    }

    #[test]
    fn failed_spins_back_off() {
        let mut poll = BusyPoll::off();
        poll.turn_on();
        assert!(wait(&mut poll, 10_000, 40, 2, Spin::TimedOut) < 10_000 / 15);
        assert!(wait(&mut poll, 100_000, 40, 2, Spin::Preempted) < 100_000 / 250);
        assert!(wait(&mut poll, 10_000, 20, 2, Spin::Found) > 5_000, "it tries again");
    }
}
