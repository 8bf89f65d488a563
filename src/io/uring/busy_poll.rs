//! Adaptive busy polling: decides when to spin on the completion queue instead of sleeping.
//!
//! Waking a thread takes a few microseconds, or tens in a virtual machine, and a producer with one
//! request in flight pays that on every request. So the engine spins briefly if completions have
//! been arriving singly and in quick succession.

use crate::types::Micros;

/// Maximum duration of a spin.
pub(super) const LOOK_MAX: Micros = Micros(50);

/// A larger gap between two clock readings in a spin means that the thread was preempted.
pub(super) const GAP_MAX: Micros = Micros(15);

/// More completions between two sleeps mean several busy connections, which gain from batching.
const ONE_BY_ONE_MAX: usize = 3;

/// Consecutive short sleeps required before a spin: initially, and at most after backoff.
const SHORT_SLEEPS: std::ops::RangeInclusive<u32> = 16..=256;

/// The result of a spin.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Look {
    Found,
    Nothing,
    Displaced,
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
    pub fn is_worth_it(&mut self) -> bool {
        let one_by_one = std::mem::take(&mut self.collected) <= ONE_BY_ONE_MAX;
        if !one_by_one {
            self.short_sleeps = 0;
        }
        self.is_on && self.short_sleeps >= self.needed
    }

    pub fn slept(&mut self, time: Micros) {
        self.short_sleeps = if time <= LOOK_MAX { self.short_sleeps.saturating_add(1) } else { 0 };
    }

    pub fn looked(&mut self, look: Look) {
        match look {
            Look::Found => self.needed = *SHORT_SLEEPS.start(),
            Look::Nothing => self.short_sleeps = 0,
            Look::Displaced => {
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
    fn wait(poll: &mut BusyPoll, waits: u32, time: u64, completions: usize, look: Look) -> u32 {
        let mut looks = 0;
        for _ in 0..waits {
            poll.collected(completions);
            if poll.is_worth_it() {
                looks += 1;
                poll.looked(look);
                if look == Look::Found {
                    continue;
                }
            }
            poll.slept(Micros(time));
        }
        looks
    }

    #[test]
    fn only_a_lone_quick_peer_is_looked_out_for() {
        let mut poll = BusyPoll::off();
        assert_eq!(wait(&mut poll, 1000, 20, 2, Look::Found), 0, "it is off");
        let mut poll = BusyPoll::off();
        poll.turn_on();
        assert_eq!(wait(&mut poll, 1000, 200, 2, Look::Nothing), 0, "requests come slowly");
        assert_eq!(wait(&mut poll, 1000, 20, 30, Look::Found), 0, "many connections are busy");
        assert!(wait(&mut poll, 1000, 20, 2, Look::Found) > 980);
    }

    #[test]
    fn failed_look_outs_are_rare() {
        let mut poll = BusyPoll::off();
        poll.turn_on();
        assert!(wait(&mut poll, 10_000, 40, 2, Look::Nothing) < 10_000 / 15);
        assert!(wait(&mut poll, 100_000, 40, 2, Look::Displaced) < 100_000 / 250);
        assert!(wait(&mut poll, 10_000, 20, 2, Look::Found) > 5_000, "it tries again");
    }
}
