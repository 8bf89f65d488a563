//! Notices that a shard hardly sleeps while the machine has cores for more shards.

use crate::policy::place::SATURATED_PERCENT_MIN;
use crate::types::Micros;

const WINDOW: Micros = Micros(30_000_000);
/// After a report, the next window is this long.
const WINDOW_AFTER_REPORT: Micros = Micros(600_000_000);

pub(crate) struct SaturationWatch {
    spare_cores: usize,
    /// The start of the window, the shard's idle time until then, and the window's end.
    since: Micros,
    idle_us: u64,
    until: Micros,
}

impl SaturationWatch {
    const OFF: SaturationWatch =
        SaturationWatch { spare_cores: 0, since: Micros(0), idle_us: 0, until: Micros::NEVER };

    pub fn new(spare_cores: usize, now: Micros) -> SaturationWatch {
        match spare_cores {
            0 => SaturationWatch::OFF,
            _ => SaturationWatch { spare_cores, since: now, idle_us: 0, until: now.plus(WINDOW) },
        }
    }

    #[inline]
    pub fn is_due(&self, now: Micros) -> bool {
        now >= self.until
    }

    /// Ends the window. Returns the advice for a shard that was saturated in it, unless a single
    /// partition, which cannot be split, is all that it has.
    #[cold]
    pub fn check(&mut self, now: Micros, idle_us: u64, partitions: usize) -> Option<String> {
        let (window_us, asleep_us) = (now.since(self.since).0.max(1), idle_us - self.idle_us);
        let percent = 100 * window_us.saturating_sub(asleep_us) / window_us;
        let is_saturated = percent >= SATURATED_PERCENT_MIN && partitions > 1;
        let window = if is_saturated { WINDOW_AFTER_REPORT } else { WINDOW };
        (self.since, self.idle_us, self.until) = (now, idle_us, now.plus(window));
        is_saturated.then(|| {
            format!(
                "was busy for {percent} % of the last {} s. If several of its {partitions} \
                 partitions take that load, as `ringlog top` shows, raise --shards: the machine \
                 has cores for {} more",
                window_us / 1_000_000,
                self.spare_cores
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_saturated_shard_that_could_share_its_load_asks_for_more_shards() {
        assert!(!SaturationWatch::new(0, Micros(0)).is_due(Micros(u64::MAX - 1)));
        let mut watch = SaturationWatch::new(5, Micros(0));
        let mut check = |seconds: u64, idle_seconds: u64, partitions| {
            let now = Micros(seconds * 1_000_000);
            watch.is_due(now).then(|| watch.check(now, idle_seconds * 1_000_000, partitions))?
        };
        assert_eq!(check(30, 4, 9), None);
        assert_eq!(check(60, 4, 1), None);
        let advice = check(90, 5, 9).unwrap();
        assert!(advice.contains("96 %") && advice.contains("cores for 5 more"), "{advice}");
        assert_eq!(check(120, 5, 9), None, "it is not repeated at once");
    }
}
