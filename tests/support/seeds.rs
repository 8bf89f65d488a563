//! The environment variables that lengthen a randomised test, or replay one of its seeds.

use std::ops::Range;

pub fn env_number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().expect(name))
}

/// The distance between the steps at which a long sweep crashes its workload. It is 1 if the
/// environment names seeds, as `scripts/crash_sweep.sh` does.
pub fn stride(usual: usize) -> usize {
    if seeds(0..0).is_empty() { usual } else { 1 }
}

/// `RINGLOG_SEEDS` seeds from `RINGLOG_SEED` on, or the `usual` ones if neither is set.
pub fn seeds(usual: Range<u64>) -> Range<u64> {
    match (env_number("RINGLOG_SEED"), env_number("RINGLOG_SEEDS")) {
        (None, None) => usual,
        (first, count) => first.unwrap_or(0)..first.unwrap_or(0) + count.unwrap_or(1),
    }
}
