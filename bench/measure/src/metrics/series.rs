//! A trial's latencies in time slices, which show stalls that an overall percentile would hide.

use std::time::{Duration, Instant};

use super::histogram::Latencies;

/// Maximum number of slices. Each has its own histogram.
const SLICES: u32 = 60;
/// Shorter slices would show the scheduler more than the server.
const SLICE_MIN: Duration = Duration::from_millis(100);
/// Latencies of at least this are also kept individually, for [`LatencySeries::during`].
const SLOW: Duration = Duration::from_millis(2);
/// A host stall explains latencies up to this multiple of its length, because records queue behind
/// it.
const EXPLAINED: u32 = 4;
const SLOW_MAX: usize = 1_000_000;

pub struct LatencySeries {
    pub start: Instant,
    pub step: Duration,
    pub slices: Vec<Latencies>,
    /// Slow latencies: when each ended, and how long it took.
    slow: Vec<(Instant, Duration)>,
}

impl LatencySeries {
    /// A series for a trial that begins now and should last for `seconds`.
    pub fn over(seconds: Duration) -> Self {
        let step = (seconds / SLICES).max(SLICE_MIN);
        let count = (seconds.as_nanos() / step.as_nanos()).clamp(1, SLICES.into()) as usize;
        let slices = vec![Latencies::default(); count];
        Self { start: Instant::now(), step, slices, slow: Vec::new() }
    }

    /// The slice of a moment. The last one also takes whatever comes after it.
    pub fn slice_at(&mut self, at: Instant) -> &mut Latencies {
        let since = at.saturating_duration_since(self.start).as_nanos() as u64;
        let last = self.slices.len() - 1;
        &mut self.slices[((since / self.step.as_nanos() as u64) as usize).min(last)]
    }

    /// Adds a latency that ended at `now`.
    pub fn record(&mut self, now: Instant, took: Duration) {
        self.slice_at(now).record(took);
        if took >= SLOW && self.slow.len() < SLOW_MAX {
            self.slow.push((now, took));
        }
    }

    /// The slow latencies that one of the given host stalls explains.
    pub fn during(&self, times: &[(Instant, Instant)]) -> Latencies {
        let mut found = Latencies::default();
        for (ended, took) in &self.slow {
            let began = ended.checked_sub(*took).unwrap_or(*ended);
            let explains = |from: Instant, to: Instant| *took <= (to - from) * EXPLAINED;
            let overlaps = |from: Instant, to: Instant| began < to && from < *ended;
            if times.iter().any(|(from, to)| overlaps(*from, *to) && explains(*from, *to)) {
                found.record(*took);
            }
        }
        found
    }

    /// Adds the series of another thread, or of a later part of the same trial.
    pub fn merge(&mut self, other: &Self) {
        for (number, slice) in (0..).zip(&other.slices) {
            self.slice_at(other.start + other.step * number + other.step / 2).merge(slice);
        }
        self.slow.extend(&other.slow);
    }

    pub fn whole(&self) -> Latencies {
        Latencies::merged(&self.slices)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_moment_stands_in_its_slice_and_in_the_sum() {
        let mut series = LatencySeries::over(Duration::from_secs(3));
        assert_eq!((series.slices.len(), series.step), (30, SLICE_MIN));
        let at = |ms| series.start + Duration::from_millis(ms);
        let ends = [(at(10), 1), (at(1250), 900), (at(99_000), 2)];
        ends.iter().for_each(|(at, ms)| series.record(*at, Duration::from_millis(*ms)));
        let counts: Vec<u64> = series.slices.iter().map(|slice| slice.summary().n).collect();
        assert_eq!((counts[0], counts[12], counts[29]), (1, 1, 1));
        assert!(series.slices[12].summary().max_us.unwrap() >= 899_000.0);
        assert_eq!(series.whole().summary().n, 3);
        assert_eq!(LatencySeries::over(Duration::from_secs(600)).slices.len(), 60);
    }

    #[test]
    fn records_that_waited_for_the_machine_are_distinguished() {
        let mut series = LatencySeries::over(Duration::from_secs(1));
        let start = series.start;
        let at = |ms| start + Duration::from_millis(ms);
        let stops = [(at(25), at(40))];
        let ends = [(at(50), 30), (at(100), 20), (at(110), 1)];
        ends.iter().for_each(|(at, ms)| series.record(*at, Duration::from_millis(*ms)));
        let own = series.whole().without(&series.during(&stops)).summary();
        assert_eq!(own.n, 2);
        assert!(own.max_us.unwrap() < 21_000.0, "the one of 30 ms was the machine's doing");
        assert_eq!(series.during(&[]).summary().n, 0);
        series.record(at(500), Duration::from_millis(490));
        assert_eq!(series.during(&stops).summary().n, 1, "15 ms don't explain half a second");
    }
}
