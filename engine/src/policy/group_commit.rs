//! The adaptive group commit delay: holds a flush back for the producers that the last flush acked.
//!
//! Synchronous producers send again as soon as they get their acks. A flush that started at once
//! would miss those appends, so each ack would take two flushes. A short delay lets one flush cover
//! all producers. That pays off if a flush takes much longer than the producers' round trip.
//! Pipelining producers do not return sooner, so the delay backs off when it fails.

use crate::types::Micros;

/// The delay is at most the mean flush latency divided by this.
const DELAY_DIVISOR: u64 = 2;
/// The cap on the first flush latency, which has no mean to be capped by.
const FIRST_SAMPLE_MAX: Micros = Micros(50_000);
/// A delay has succeeded if this percentage of the acked producers has appended again.
const SUCCESS_PERCENT: u64 = 75;
/// Number of undelayed flushes after a failed delay. A failure doubles it; a success only halves
/// it, because it may have been chance.
const BACKOFF: std::ops::RangeInclusive<u32> = 2..=64;

/// The state of the group commit delay for one log or journal.
#[derive(Debug)]
pub struct GroupCommitDelay {
    appends: u64,
    /// Start time of the flush in flight.
    flush_began: Option<Micros>,
    /// Moving average of the flush latency.
    flush_time: Micros,
    /// The acks of the last flush, until the next flush starts.
    answered: Option<AckedProducers>,
    /// Remaining undelayed flushes.
    undelayed: u32,
    backoff: u32,
}

#[derive(Copy, Clone, Debug)]
struct AckedProducers {
    acks: u64,
    /// The value of `appends` at which all acked producers have appended again.
    back_at: u64,
    /// The time of the acks, until [`GroupCommitDelay::note_iteration`] has seen them leave.
    unsent_since: Option<Micros>,
    /// The end of the delay.
    until: Micros,
    /// True if a flush was delayed for these producers.
    was_delayed: bool,
}

impl Default for GroupCommitDelay {
    fn default() -> GroupCommitDelay {
        GroupCommitDelay {
            appends: 0,
            flush_began: None,
            flush_time: Micros(0),
            answered: None,
            undelayed: 0,
            backoff: *BACKOFF.start(),
        }
    }
}

impl GroupCommitDelay {
    #[inline]
    pub fn appended(&mut self) {
        self.appends += 1;
    }

    pub fn flush_begins(&mut self, now: Micros) {
        (self.flush_began, self.answered) = (Some(now), None);
    }

    /// Records the end of a flush that releases `acks` acks.
    pub fn answered(&mut self, acks: u64, now: Micros) {
        if let Some(began) = self.flush_began.take() {
            let took = now.since(began).0;
            // The sample is capped, so that one stalled flush does not cause long delays.
            self.flush_time = Micros(match self.flush_time.0 {
                0 => took.min(FIRST_SAMPLE_MAX.0),
                mean => (3 * mean + took.min(2 * mean)).div_ceil(4),
            });
        }
        let until = now.plus(Micros(self.flush_time.0 / DELAY_DIVISOR));
        let (back_at, unsent_since) = (self.appends + acks, Some(now));
        self.answered =
            Some(AckedProducers { acks, back_at, unsent_since, until, was_delayed: false });
    }

    /// Starts the delay again in the first event-loop iteration after the acks, when they have been
    /// sent: on a fast drive, the sends alone use it up. If they took longer than a flush, the
    /// flush had better overlap with the next requests.
    #[inline]
    pub(crate) fn note_iteration(&mut self, now: Micros) {
        if let Some(answered) = &mut self.answered
            && let Some(since) = answered.unsent_since.take_if(|since| now > *since)
            && now.since(since) <= self.flush_time
        {
            answered.until = answered.until.plus(now.since(since));
        }
    }

    /// Called when a flush is due. Returns the time until which to delay it, or `None` to start it
    /// now. `is_written` is true if all staged appends are written, so the flush would cover them.
    pub fn wait_until(&mut self, is_written: bool, now: Micros) -> Option<Micros> {
        let answered = self.answered.as_mut()?;
        let AckedProducers { acks, back_at, until, was_delayed, .. } = *answered;
        let missing = back_at.saturating_sub(self.appends);
        if self.undelayed == 0 && (missing > 0 || !is_written) && now < until {
            answered.was_delayed |= missing > 0;
            return Some(until);
        }
        self.answered = None;
        if !was_delayed {
            self.undelayed = self.undelayed.saturating_sub(1);
        } else if (acks - missing) * 100 >= acks * SUCCESS_PERCENT {
            self.backoff = (self.backoff / 2).max(*BACKOFF.start());
        } else {
            self.undelayed = self.backoff;
            self.backoff = (self.backoff * 2).min(*BACKOFF.end());
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FLUSH_US: u64 = 1000;

    /// Simulates 16 producers for 2,000 flushes. Each appends `back_us` after its ack or, with
    /// `every`, at fixed intervals. Returns the appends per flush and the mean ack latency.
    fn serve(back_us: u64, every: Option<u64>) -> (f64, f64) {
        let mut delay = GroupCommitDelay::default();
        let mut next: Vec<u64> = (0..16).map(|at| 1 + at * 61).collect();
        let (mut waiting, mut flushing) = (Vec::new(), Vec::new());
        let (mut flush_ends, mut flushes, mut acks, mut waited) = (None, 0, 0, 0);
        let mut now = 0;
        while flushes < 2000 {
            now += 1;
            for (producer, at) in next.iter_mut().enumerate().filter(|(_, at)| **at == now) {
                delay.appended();
                waiting.push((producer, now));
                *at = every.map_or(u64::MAX, |every| now + every);
            }
            if flush_ends == Some(now) {
                flush_ends = None;
                delay.answered(flushing.len() as u64, Micros(now));
                for (producer, since) in flushing.drain(..) {
                    (acks, waited) = (acks + 1, waited + now - since);
                    if every.is_none() {
                        next[producer] = now + back_us + 5 * producer as u64;
                    }
                }
            }
            let is_due = flush_ends.is_none() && !waiting.is_empty();
            if is_due && delay.wait_until(true, Micros(now)).is_none() {
                delay.flush_begins(Micros(now));
                flushing.append(&mut waiting);
                (flush_ends, flushes) = (Some(now + FLUSH_US), flushes + 1);
            }
        }
        (acks as f64 / 2000.0, waited as f64 / acks as f64)
    }

    #[test]
    fn a_stalled_first_flush_does_not_hold_the_next_one_back() {
        let (mut delay, stall) = (GroupCommitDelay::default(), Micros(60_000_000));
        delay.flush_begins(Micros(0));
        delay.answered(2, stall);
        delay.appended();
        assert!(delay.wait_until(true, stall).unwrap() <= stall.plus(FIRST_SAMPLE_MAX));
    }

    #[test]
    fn producers_that_come_back_soon_share_each_flush() {
        let (acks, wait) = serve(100, None);
        assert!(acks > 15.5 && wait < 1200.0, "{acks} acks a flush, after {wait} us");
    }

    #[test]
    fn the_delay_counts_from_the_sending_of_the_acks_unless_that_outlasts_a_flush() {
        for (sending_us, until_us) in [(700, 700 + 500), (FLUSH_US + 1, 500)] {
            let (mut delay, acked) = (GroupCommitDelay::default(), Micros(FLUSH_US));
            delay.flush_begins(Micros(0));
            delay.answered(16, acked);
            for us in [0, sending_us, sending_us + 100] {
                delay.note_iteration(acked.plus(Micros(us)));
            }
            assert_eq!(delay.wait_until(true, acked), Some(acked.plus(Micros(until_us))));
        }
    }

    /// Single appends come slowly, and every third one happens to arrive during a flush.
    #[test]
    fn appends_that_come_by_chance_are_seldom_held_back() {
        let (mut delay, mut held_back) = (GroupCommitDelay::default(), 0);
        for flush in 0..3000 {
            let ends = Micros((3 * flush + 1) * FLUSH_US);
            delay.flush_begins(Micros(ends.0 - FLUSH_US));
            delay.answered(1, ends);
            match flush % 3 {
                0 => held_back += u32::from(delay.wait_until(true, ends).is_some()),
                _ => delay.appended(),
            }
            assert_eq!(delay.wait_until(true, ends.plus(Micros(FLUSH_US))), None);
        }
        assert!(held_back < 60, "{held_back} of 3000");
    }

    #[test]
    fn a_stall_of_the_disk_is_not_followed_by_a_long_wait() {
        let (mut delay, mut now) = (GroupCommitDelay::default(), Micros(0));
        for took in [FLUSH_US, 500 * FLUSH_US] {
            delay.flush_begins(now);
            now = now.plus(Micros(took));
            delay.answered(1, now);
        }
        assert!(delay.wait_until(true, now).unwrap().since(now) < Micros(FLUSH_US));
    }

    #[test]
    fn the_delay_backs_off_if_producers_do_not_return() {
        // Late producers fill the next flush.
        let (acks, wait) = serve(900, None);
        assert!(acks > 7.5 && wait < 1600.0, "{acks} acks a flush, after {wait} us");
        // An append waits for half a flush on average, then for its own.
        let (_, wait) = serve(0, Some(2017));
        assert!(wait < 1560.0, "after {wait} us");
    }
}
