//! A partition's traffic: bytes appended and fetched, and their exponentially decaying sum, the
//! *heat*. It ranks the busiest partitions of the last seconds without an earlier sample.

use std::sync::atomic::Ordering;

use super::catalogue::Gauges;
use crate::types::Micros;

/// The heat halves whenever the clock passes a multiple of this: 2^22 us, some four seconds.
const HALF_LIFE_BITS: u32 = 22;

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub bytes_in: u64,
    pub bytes_out: u64,
    /// The heat at the time `heated_at`.
    pub heat: u64,
    pub heated_at: Micros,
}

impl Traffic {
    pub fn came(&mut self, bytes: u64, now: Micros) {
        self.bytes_in += bytes;
        self.warm(bytes, now);
    }

    pub fn left(&mut self, bytes: u64, now: Micros) {
        self.bytes_out += bytes;
        self.warm(bytes, now);
    }

    fn warm(&mut self, bytes: u64, now: Micros) {
        self.heat = cooled(self.heat, self.heated_at, now).saturating_add(bytes);
        self.heated_at = now;
    }

    /// Publishes only the traffic, for a partition in which nothing else has changed.
    pub fn publish(&self, gauges: &Gauges) {
        gauges.bytes_in.store(self.bytes_in as i64, Ordering::Relaxed);
        gauges.bytes_out.store(self.bytes_out as i64, Ordering::Relaxed);
        gauges.heat.store(self.heat as i64, Ordering::Relaxed);
        gauges.heated_at.store(self.heated_at.0 as i64, Ordering::Relaxed);
    }
}

/// Decays `heat` from the time `then` to `now`.
pub fn cooled(heat: u64, then: Micros, now: Micros) -> u64 {
    let halvings = (now.0 >> HALF_LIFE_BITS).saturating_sub(then.0 >> HALF_LIFE_BITS);
    heat >> halvings.min(63)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_little_now_outweighs_much_a_minute_ago() {
        let minute = |n: u64| Micros(n * 60_000_000);
        let (mut old, mut new) = (Traffic::default(), Traffic::default());
        old.came(1 << 20, minute(1));
        new.left(1000, minute(2));
        let heat = |one: &Traffic, now| cooled(one.heat, one.heated_at, now);
        assert!(heat(&old, minute(1)) > heat(&new, minute(2)));
        assert!(heat(&old, minute(2)) < heat(&new, minute(2)));
        assert_eq!(heat(&old, minute(100)), 0);
        assert_eq!((old.bytes_in, old.bytes_out, new.bytes_out), (1 << 20, 0, 1000));
    }
}
