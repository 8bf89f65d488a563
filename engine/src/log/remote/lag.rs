//! Remembers when the records without a copy were staged. The log measures the lag itself, so that
//! it also grows while an upload hangs.

use std::collections::VecDeque;

use crate::types::{Micros, Offset};

/// The shortest time that one sample spans.
const SPAN_MIN_US: u64 = 50_000;
/// A sample spans this fraction of the lag, so an outage of a year takes about 300 samples.
const SPANS_PER_LAG: u64 = 16;

/// Each sample is an end offset, and the time of the first record after the previous sample.
#[derive(Debug, Default)]
pub(super) struct UncopiedTimes(VecDeque<(Offset, Micros)>);

impl UncopiedTimes {
    /// Notes that the records `first..staged` have no copy at the time `now`.
    pub fn note(&mut self, first: Offset, staged: Offset, now: Micros) {
        if first >= staged {
            return self.0.clear();
        }
        while self.0.pop_front_if(|(end, _)| *end <= first).is_some() {}
        let lag_us = self.0.front().map_or(0, |(_, time)| now.since(*time).0);
        let span_us = SPAN_MIN_US.max(lag_us / SPANS_PER_LAG);
        match self.0.back_mut() {
            Some((end, time)) if *end >= staged || now.since(*time).0 < span_us => {
                *end = staged.max(*end);
            }
            _ => self.0.push_back((staged, now)),
        }
    }

    /// The time at which the record at `offset` was staged, or slightly before.
    pub fn time_of(&self, offset: Offset) -> Option<Micros> {
        self.0.iter().find(|(end, _)| *end > offset).map(|(_, time)| *time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_outage_takes_little_memory_and_the_lag_is_never_understated() {
        let (mut times, at) = (UncopiedTimes::default(), |n: u64| Offset::new(n as i64).unwrap());
        for second in 0..100_000 {
            times.note(Offset::ZERO, at(second + 1), Micros::from_ms(second * 1000));
        }
        assert!(times.0.len() < 200, "{}", times.0.len());
        for second in [0, 7, 1000, 99_999] {
            let since = times.time_of(at(second)).unwrap().0 / 1_000_000;
            assert!((second - second / SPANS_PER_LAG..=second).contains(&since), "{second}");
        }
        times.note(at(100_000), at(100_000), Micros::from_ms(100_000_000));
        assert_eq!(times.time_of(Offset::ZERO), None);
    }
}
