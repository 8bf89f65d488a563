//! The bytes of a segment that must be checked before they are served: those that this process has
//! not written, and those that it reads from the drive again.

use std::ops::Range;

/// Beyond this many ranges, the two closest are joined. That only costs a second check.
const RANGES_MAX: usize = 128;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct UncheckedRange {
    pub pos: u64,
    pub end_pos: u64,
    /// The offset after the previous batch, if that is known to end at `pos`.
    pub next: Option<i64>,
}

#[derive(Debug, Default)]
pub(super) struct UncheckedBytes {
    /// They are in order, and do not touch.
    ranges: Vec<UncheckedRange>,
    /// An inspection has accepted batches that a check had refused, so the checkpoint may be wrong.
    ignores_epochs: bool,
}

impl UncheckedBytes {
    /// The state of a segment with this base offset, whose file has `len` bytes already.
    pub fn new(base: i64, len: u64) -> UncheckedBytes {
        let all = (len > 0).then_some(UncheckedRange { pos: 0, end_pos: len, next: Some(base) });
        UncheckedBytes { ranges: all.into_iter().collect(), ignores_epochs: false }
    }

    /// The first range that has some of these bytes.
    #[inline]
    pub fn first_in(&self, bytes: Range<u64>) -> Option<UncheckedRange> {
        let at = self.ranges.partition_point(|range| range.end_pos <= bytes.start);
        self.ranges.get(at).filter(|range| range.pos < bytes.end && !bytes.is_empty()).copied()
    }

    pub fn add(&mut self, Range { start: pos, end: end_pos }: Range<u64>) {
        if pos >= end_pos {
            return;
        }
        let first = self.ranges.partition_point(|range| range.end_pos < pos);
        let after = self.ranges.partition_point(|range| range.pos <= end_pos);
        let touched = &self.ranges[first..after];
        let end_pos = touched.last().map_or(end_pos, |last| last.end_pos.max(end_pos));
        let start = touched.first().filter(|range| range.pos <= pos);
        let (pos, next) = start.map_or((pos, None), |range| (range.pos, range.next));
        self.replace(first..after, [Some(UncheckedRange { pos, end_pos, next }), None]);
    }

    /// Removes batches that have passed a check. `next` is the offset after them.
    pub fn remove(&mut self, bytes: Range<u64>, next: Option<i64>) {
        if self.first_in(bytes.clone()).is_none() {
            return;
        }
        let first = self.ranges.partition_point(|range| range.end_pos <= bytes.start);
        let after = self.ranges.partition_point(|range| range.pos < bytes.end);
        let front = UncheckedRange { end_pos: bytes.start, ..self.ranges[first] };
        let back = UncheckedRange { pos: bytes.end, next, ..self.ranges[after - 1] };
        self.replace(first..after, [front, back].map(|it| (it.pos < it.end_pos).then_some(it)));
    }

    fn replace(&mut self, old: Range<usize>, new: [Option<UncheckedRange>; 2]) {
        self.ranges.splice(old, new.into_iter().flatten());
        if self.ranges.len() > RANGES_MAX {
            let distance = |at: &usize| self.ranges[*at].pos - self.ranges[at - 1].end_pos;
            let at = (1..self.ranges.len()).min_by_key(distance).expect("there are many");
            self.ranges[at - 1].end_pos = self.ranges.remove(at).end_pos;
        }
    }

    pub fn ignores_epochs(&self) -> bool {
        self.ignores_epochs
    }

    pub fn ignore_epochs(&mut self) {
        self.ignores_epochs = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::sim::Prng;

    #[test]
    fn no_byte_counts_as_checked_that_was_added_after_its_check() {
        for len_max in [3, 200] {
            let (mut prng, mut model) = (Prng::new(len_max), [true; 2000]);
            let mut unchecked = UncheckedBytes::new(0, 2000);
            let mut is_exact = true;
            for _ in 0..3000 {
                let pos = prng.below(1800);
                let (bytes, is_added) = (pos..pos + prng.below(len_max), prng.below(3) == 0);
                model[pos as usize..bytes.end as usize].fill(is_added);
                if is_added {
                    unchecked.add(bytes);
                } else {
                    unchecked.remove(bytes.clone(), Some(bytes.end as i64));
                }
                is_exact &= unchecked.ranges.len() < RANGES_MAX;
                for pos in (pos..2000).step_by(7) {
                    let found = unchecked.first_in(pos..pos + 1);
                    assert!(found.is_some() == model[pos as usize] || found.is_some() && !is_exact);
                    assert!(found.is_none_or(|it| it.next.is_none_or(|at| at as u64 == it.pos)));
                }
                assert!(unchecked.ranges.len() <= RANGES_MAX);
            }
            assert_eq!(is_exact, len_max > 3);
        }
    }
}
