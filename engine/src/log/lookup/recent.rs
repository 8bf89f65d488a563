//! Caches the positions of the newest batches, so that a tail fetch finds its bytes without a read.

use std::collections::VecDeque;

use crate::io::prefetch::prefetch_back;
use crate::types::{Micros, Offset};

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::log) struct RecentBatch {
    pub base: Offset,
    pub last: Offset,
    pub segment: u32,
    pub pos: u64,
    pub len: u32,
    pub appended_at: Micros,
}

#[derive(Debug)]
pub(in crate::log) struct RecentBatches {
    batches: VecDeque<RecentBatch>,
    batches_max: usize,
}

impl RecentBatches {
    pub fn new(batches_max: usize) -> RecentBatches {
        RecentBatches { batches: VecDeque::new(), batches_max }
    }

    #[inline]
    pub fn prefetch(&self) {
        prefetch_back(&self.batches);
    }

    pub fn push(&mut self, batch: RecentBatch) {
        if self.batches_max == 0 {
            return;
        }
        if self.batches.len() == self.batches_max {
            self.batches.pop_front();
        }
        self.batches.push_back(batch);
    }

    /// The batch that holds `offset`, or the next one after a gap. `None` if it is not cached.
    pub fn find(&self, offset: Offset) -> Option<RecentBatch> {
        if self.batches.front().is_none_or(|first| offset < first.base) {
            return None;
        }
        // A consumer that keeps up asks for the last batch, and a search would miss the cache.
        if let Some(last) = self.batches.back().filter(|it| (it.base..=it.last).contains(&offset)) {
            return Some(*last);
        }
        let at = self.batches.partition_point(|batch| batch.last < offset);
        self.batches.get(at).copied()
    }

    /// Evicts the batches that start before `start`.
    pub fn forget_before(&mut self, start: Offset) {
        while self.batches.pop_front_if(|batch| batch.base < start).is_some() {}
    }

    /// Evicts the batches that start at or after `end`.
    pub fn truncate(&mut self, end: Offset) {
        let keep = self.batches.partition_point(|batch| batch.base < end);
        self.batches.truncate(keep);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offset(raw: i64) -> Offset {
        Offset::new(raw).unwrap()
    }

    fn tail() -> RecentBatches {
        let mut tail = RecentBatches::new(3);
        for (base, last) in [(0, 4), (5, 5), (6, 9), (20, 22)] {
            let (base, last) = (offset(base), offset(last));
            tail.push(RecentBatch {
                appended_at: Micros(0),
                base,
                last,
                segment: 0,
                pos: base.get() as u64,
                len: 1,
            });
        }
        tail
    }

    #[test]
    fn finds_the_batch_that_holds_an_offset_or_follows_a_gap() {
        let tail = tail();
        let base = |at| tail.find(offset(at)).map(|batch| batch.base.get());
        assert_eq!(
            [4, 5, 8, 9, 10, 22, 23].map(base).to_vec(),
            vec![None, Some(5), Some(6), Some(6), Some(20), Some(20), None]
        );
    }

    #[test]
    fn truncation_forgets_whole_batches() {
        let mut tail = tail();
        tail.truncate(offset(6));
        assert!(tail.find(offset(6)).is_none());
        assert!(tail.find(offset(5)).is_some());
    }
}
