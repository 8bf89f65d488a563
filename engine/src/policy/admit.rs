//! Admission control by bytes. `log` and `shard` keep the totals.

/// True if `incoming` more bytes stay within `held_max`. An item always fits if nothing is held;
/// otherwise one larger than the limit would wait forever.
pub fn fits(held: u64, incoming: u64, held_max: u64) -> bool {
    held == 0 || held.saturating_add(incoming) <= held_max
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bound_holds_except_for_a_lone_item() {
        assert!(fits(0, 1000, 10));
        assert!(fits(4, 6, 10));
        assert!(!fits(4, 7, 10));
        assert!(!fits(1, u64::MAX, u64::MAX - 1));
    }
}
