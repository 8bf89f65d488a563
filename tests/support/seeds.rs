//! The environment variables that lengthen a randomised test, or replay one of its seeds.

use std::ops::Range;

pub fn env_number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().expect(name))
}

/// `RINGLOG_SEEDS` seeds from `RINGLOG_SEED` on, or the `usual` ones if neither is set.
pub fn seeds(usual: Range<u64>) -> Range<u64> {
    match (env_number("RINGLOG_SEED"), env_number("RINGLOG_SEEDS")) {
        (None, None) => usual,
        (first, count) => first.unwrap_or(0)..first.unwrap_or(0) + count.unwrap_or(1),
    }
}
