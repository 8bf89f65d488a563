//! The burst delay: holds the commit of an idle journal back for the rest of a burst.
//!
//! Producers with a linger or a common timer send at nearly the same moment. A commit that began
//! with the first append would make the others wait for two commits. The delay is used only while
//! recent bursts have shown that it pays, so appends that come singly or at random seldom wait.

use crate::types::Micros;

/// The averages are over about this many bursts, and count in this fraction of an append.
const BURSTS: u64 = 8;
const UNIT: u64 = 256;
/// The delay needs nearly two followers in each burst. Random appends seldom keep that up, unless
/// they are so frequent that the journal is hardly ever idle.
const FOLLOWERS_MIN: u64 = UNIT * 7 / 4;
/// To save a commit, the delay may add this part of a flush latency to the mean latency.
const SLACK_PART: u64 = 8;

/// The appends within a flush latency of one that found the journal idle.
#[derive(Copy, Clone, Debug, Default)]
struct Burst {
    began: Micros,
    flush_time: Micros,
    /// The appends of the first event-loop iteration, which a commit would cover without a delay.
    first: u64,
    followers: u64,
}

#[derive(Debug, Default)]
pub(crate) struct BurstDelay {
    last: Burst,
    /// Moving averages of a burst's followers, and of all its appends.
    followers: u64,
    appends: u64,
}

impl BurstDelay {
    /// Begins a burst. `flush_time` is the mean flush latency.
    pub fn begin(&mut self, flush_time: Micros, now: Micros) {
        let Burst { first, followers, .. } = self.last;
        let average = |mean: u64, appends: u64| {
            // One large burst must not delay many small ones.
            ((BURSTS - 1) * mean + (appends * UNIT).min(2 * mean + 2 * UNIT)) / BURSTS
        };
        self.followers = average(self.followers, followers);
        self.appends = average(self.appends, first + followers);
        self.last = Burst { began: now, flush_time, first: 0, followers: 0 };
    }

    #[inline]
    pub fn appended(&mut self, appends: u64, now: Micros) {
        if now == self.last.began {
            self.last.first += appends;
        } else if now.since(self.last.began) <= self.last.flush_time {
            self.last.followers += appends;
        }
    }

    /// Returns the time until which to delay a commit, or `None` to start it now.
    ///
    /// Every append waits for the delay, and each follower is spared one flush. So the delay breaks
    /// even at the followers' share of a flush latency. It ends early once the burst is complete.
    pub fn wait_until(&self, now: Micros) -> Option<Micros> {
        let Burst { began, flush_time: Micros(flush_us), first, followers } = self.last;
        let pays = self.followers >= FOLLOWERS_MIN.max(first * UNIT / 2);
        if !pays || (first + followers) * UNIT >= self.appends {
            return None;
        }
        let break_even_us = flush_us * self.followers / (first * UNIT + self.followers);
        let until = began.plus(Micros(flush_us.min(break_even_us + flush_us / SLACK_PART)));
        (now < until).then_some(until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::sim::Prng;

    const FLUSH_TIME: Micros = Micros(1000);

    /// Runs 1,000 bursts, each a list of times and their appends. Returns the mean delay.
    fn mean_delay_us(mut burst: impl FnMut() -> Vec<(u64, u64)>) -> u64 {
        let (mut delay, mut total) = (BurstDelay::default(), 0);
        for began in (1..=1000).map(|number| Micros(number * 10_000)) {
            delay.begin(FLUSH_TIME, began);
            let mut committed = began;
            for (us, appends) in burst() {
                let now = began.plus(Micros(us));
                delay.appended(appends, now);
                if now <= committed {
                    committed = delay.wait_until(now).unwrap_or(now);
                }
            }
            total += committed.since(began).0;
        }
        total / 1000
    }

    #[test]
    fn a_commit_waits_for_the_last_append_of_a_burst_and_no_longer() {
        let delay = mean_delay_us(|| vec![(0, 1), (50, 1), (100, 1), (150, 1)]);
        assert!((145..=150).contains(&delay), "{delay}");
        let delay = mean_delay_us(|| vec![(0, 5), (250, 5), (500, 5), (750, 5)]);
        assert!((735..=750).contains(&delay), "most of a flush latency: {delay}");
    }

    #[test]
    fn a_commit_waits_little_longer_than_its_followers_would() {
        let delay = mean_delay_us(|| vec![(0, 20), (900, 12)]);
        assert!((475..=500).contains(&delay), "{delay}");
    }

    #[test]
    fn a_commit_does_not_wait_where_that_would_not_pay() {
        let mut rng = Prng::new(1);
        assert_eq!(mean_delay_us(|| vec![(0, 1 + rng.below(20))]), 0, "one request of any size");
        assert_eq!(mean_delay_us(|| vec![(0, 20), (100, 2)]), 0, "a few followers");
        assert_eq!(mean_delay_us(|| vec![(0, 1), (1100, 5)]), 0, "late followers");
        // A random append comes in each flush latency, on average.
        let at_random = mean_delay_us(|| {
            let times = (0..FLUSH_TIME.0).filter(|us| *us == 0 || rng.below(FLUSH_TIME.0) == 0);
            times.map(|us| (us, 1)).collect()
        });
        assert!(at_random < FLUSH_TIME.0 / 100, "{at_random}");
    }
}
