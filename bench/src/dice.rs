//! Makes random choices (splitmix64). The same seed always gives the same choices.

pub struct Dice(u64);

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice(seed)
    }

    /// A random number in `0..bound`, or 0 if that range is empty.
    pub fn below(&mut self, bound: i64) -> i64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound.max(1).cast_unsigned()).cast_signed()
    }

    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last as i64 + 1) as usize);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_lie_inside_and_repeat_with_their_seed() {
        let draw = |seed| {
            let mut rng = Dice::new(seed);
            (0..1000).map(|_| rng.below(77)).collect::<Vec<_>>()
        };
        assert!(draw(1).iter().all(|at| (0..77).contains(at)));
        assert_eq!(draw(1), draw(1));
        assert_ne!(draw(1), draw(2));
    }

    #[test]
    fn a_shuffle_keeps_all_and_reaches_every_order() {
        let mut seen = std::collections::HashSet::new();
        for seed in 0..200 {
            let mut items = [1, 2, 3];
            Dice::new(seed).shuffle(&mut items);
            seen.insert(items);
        }
        assert_eq!(seen.len(), 6);
    }
}
