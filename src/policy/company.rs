//! Decides whether a flush waits for the producers that the last one has answered.
//!
//! Producers that wait for their acks send again as soon as these arrive. A flush that began at
//! once would cover only those who were not answered, and the others would wait for the one after
//! it: each ack would take two flushes. If the flush waits a moment, it covers them all. That pays
//! if a flush takes much longer than the producers need to send again. Producers that don't wait
//! for acks come no sooner for it, so the wait is given up where it fails.

use crate::types::Micros;

/// A flush waits at most for this part of the time that flushes take.
const WAIT_PART: u64 = 2;
/// The wait has succeeded if this share of the producers came back, in percent.
const ENOUGH: u64 = 75;
/// Number of flushes that begin at once after a failed wait. Each further one doubles it, and a
/// wait that succeeds halves it: that may have been chance.
const PAUSE: std::ops::RangeInclusive<u32> = 2..=64;

/// The last flush of one log, and the producers that it answered.
#[derive(Debug)]
pub struct Company {
    /// Appends since the log was opened.
    appends: u64,
    /// The flush under way began at this time.
    flush_began: Option<Micros>,
    /// Mean time of the last flushes.
    flush_time: Micros,
    /// The producers that the last flush has answered, unless the next one has begun.
    answered: Option<Answered>,
    /// Flushes that still begin at once.
    paused: u32,
    pause: u32,
}

#[derive(Copy, Clone, Debug)]
struct Answered {
    acks: u64,
    /// With this number of appends, all of them are back.
    back_at: u64,
    /// The flush waits no longer than until this time.
    until: Micros,
    /// True if a flush was held back for them.
    was_awaited: bool,
}

impl Default for Company {
    fn default() -> Company {
        Company {
            appends: 0,
            flush_began: None,
            flush_time: Micros(0),
            answered: None,
            paused: 0,
            pause: *PAUSE.start(),
        }
    }
}

impl Company {
    #[inline]
    pub fn appended(&mut self) {
        self.appends += 1;
    }

    pub fn flush_begins(&mut self, now: Micros) {
        (self.flush_began, self.answered) = (Some(now), None);
    }

    /// A flush has ended, and this many producers get their acks now.
    pub fn answered(&mut self, acks: u64, now: Micros) {
        if let Some(began) = self.flush_began.take() {
            let took = now.since(began).0;
            // A single flush that stood still must not make the next ones wait long.
            self.flush_time = Micros(match self.flush_time.0 {
                0 => took,
                mean => (3 * mean + took.min(2 * mean)).div_ceil(4),
            });
        }
        let until = now.plus(Micros(self.flush_time.0 / WAIT_PART));
        self.answered =
            Some(Answered { acks, back_at: self.appends + acks, until, was_awaited: false });
    }

    /// A flush is due. Gives the time until which it should wait for more appends; `None` if it
    /// should begin now. `is_written`: it would cover everything that was appended.
    pub fn wait_until(&mut self, is_written: bool, now: Micros) -> Option<Micros> {
        let answered = self.answered.as_mut()?;
        let Answered { acks, back_at, until, was_awaited } = *answered;
        let missing = back_at.saturating_sub(self.appends);
        if self.paused == 0 && (missing > 0 || !is_written) && now < until {
            answered.was_awaited |= missing > 0;
            return Some(until);
        }
        self.answered = None;
        if !was_awaited {
            self.paused = self.paused.saturating_sub(1);
        } else if (acks - missing) * 100 >= acks * ENOUGH {
            self.pause = (self.pause / 2).max(*PAUSE.start());
        } else {
            self.paused = self.pause;
            self.pause = (self.pause * 2).min(*PAUSE.end());
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FLUSH_US: u64 = 1000;

    /// Serves 16 producers for 2,000 flushes. Each appends `back_us` after its ack or, with
    /// `every`, at fixed times. Gives the appends a flush, and the mean time from an append to its
    /// ack.
    fn serve(back_us: u64, every: Option<u64>) -> (f64, f64) {
        let mut company = Company::default();
        let mut next: Vec<u64> = (0..16).map(|at| 1 + at * 61).collect();
        let (mut waiting, mut flushing) = (Vec::new(), Vec::new());
        let (mut flush_ends, mut flushes, mut acks, mut waited) = (None, 0, 0, 0);
        let mut now = 0;
        while flushes < 2000 {
            now += 1;
            for (producer, at) in next.iter_mut().enumerate().filter(|(_, at)| **at == now) {
                company.appended();
                waiting.push((producer, now));
                *at = every.map_or(u64::MAX, |every| now + every);
            }
            if flush_ends == Some(now) {
                flush_ends = None;
                company.answered(flushing.len() as u64, Micros(now));
                for (producer, since) in flushing.drain(..) {
                    (acks, waited) = (acks + 1, waited + now - since);
                    if every.is_none() {
                        next[producer] = now + back_us + 5 * producer as u64;
                    }
                }
            }
            let is_due = flush_ends.is_none() && !waiting.is_empty();
            if is_due && company.wait_until(true, Micros(now)).is_none() {
                company.flush_begins(Micros(now));
                flushing.append(&mut waiting);
                (flush_ends, flushes) = (Some(now + FLUSH_US), flushes + 1);
            }
        }
        (acks as f64 / 2000.0, waited as f64 / acks as f64)
    }

    #[test]
    fn producers_that_come_back_soon_share_each_flush() {
        let (acks, wait) = serve(100, None);
        assert!(acks > 15.5 && wait < 1200.0, "{acks} acks a flush, after {wait} us");
    }

    /// Single appends come slowly, and every third one happens to arrive during a flush.
    #[test]
    fn appends_that_come_by_chance_are_seldom_held_back() {
        let (mut company, mut held_back) = (Company::default(), 0);
        for flush in 0..3000 {
            let ends = Micros((3 * flush + 1) * FLUSH_US);
            company.flush_begins(Micros(ends.0 - FLUSH_US));
            company.answered(1, ends);
            match flush % 3 {
                0 => held_back += u32::from(company.wait_until(true, ends).is_some()),
                _ => company.appended(),
            }
            assert_eq!(company.wait_until(true, ends.plus(Micros(FLUSH_US))), None);
        }
        assert!(held_back < 60, "{held_back} of 3000");
    }

    #[test]
    fn a_stall_of_the_disk_is_not_followed_by_a_long_wait() {
        let (mut company, mut now) = (Company::default(), Micros(0));
        for took in [FLUSH_US, 500 * FLUSH_US] {
            company.flush_begins(now);
            now = now.plus(Micros(took));
            company.answered(1, now);
        }
        assert!(company.wait_until(true, now).unwrap().since(now) < Micros(FLUSH_US));
    }

    #[test]
    fn nobody_waits_for_producers_that_do_not_come_back() {
        // Those who come late fill the next flush.
        let (acks, wait) = serve(900, None);
        assert!(acks > 7.5 && wait < 1600.0, "{acks} acks a flush, after {wait} us");
        // An append waits for half a flush on average, then for its own.
        let (_, wait) = serve(0, Some(2017));
        assert!(wait < 1560.0, "after {wait} us");
    }
}
