//! Tells a queue that grows from one that a slow or periodic commit only keeps long.
//!
//! The length at a trial's end cannot: under `group:250ms` it is anything up to a quarter of a
//! second's records. The shortest length within a stretch of time can, because it rises only in an
//! overload.

/// The queue is sampled in stretches of this many seconds, or of a hundredth of the time so far.
const STRETCH_S_MIN: f64 = 0.01;
/// The end of a trial is its last tenth, or at least this many seconds of its second half.
const END_S_MIN: f64 = 0.5;

/// The start of each stretch in seconds, and the fewest overdue records in it.
#[derive(Default)]
pub(super) struct QueueHistory(Vec<(f64, u64)>);

impl QueueHistory {
    pub fn add(&mut self, now_s: f64, records: u64) {
        match self.0.last_mut() {
            Some((from_s, least)) if now_s - *from_s < STRETCH_S_MIN.max(now_s / 100.0) => {
                *least = records.min(*least);
            }
            _ => self.0.push((now_s, records)),
        }
    }

    /// The records by which the shortest queue at the end exceeds that of the second quarter.
    pub fn growth(&self, from_s: f64, until_s: f64) -> Option<u64> {
        let seconds = until_s - from_s;
        let least = |from_s: f64, until_s: f64| {
            let own = self.0.iter().filter(|(at, _)| (from_s..until_s).contains(at));
            own.map(|(_, records)| *records).min()
        };
        let end_s = (seconds / 10.0).max(END_S_MIN.min(seconds / 2.0));
        let early = least(from_s + seconds / 4.0, from_s + seconds / 2.0).unwrap_or(0);
        Some(least(until_s - end_s, until_s)?.saturating_sub(early))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn growth(seconds: u32, queue: impl Fn(f64) -> f64) -> u64 {
        let mut history = QueueHistory::default();
        for at in (0..500 * seconds).map(|step| f64::from(step) / 500.0) {
            history.add(at, (1000.0 * queue(at)) as u64);
        }
        history.growth(0.0, seconds.into()).unwrap()
    }

    #[test]
    fn a_steady_latency_is_no_overload() {
        assert!(growth(1, |at| at % 0.25) <= 2 && growth(1, |at| at % 0.45) <= 2);
        assert_eq!(growth(1, |at| at.min(0.24)), 0);
    }

    #[test]
    fn a_queue_that_grows_shows_even_if_it_begins_late() {
        assert!((20..30).contains(&growth(1, |at| at / 10.0)));
        assert!(growth(10, |at| (at - 7.0).max(0.0) / 2.0) > 900);
    }
}
