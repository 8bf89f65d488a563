//! The cold-read budget: bounds the bytes that a shard reads from its disks at once. Without it,
//! lagging consumers would fill the device queue ahead of writes and flushes.

use std::collections::VecDeque;

/// Enough bytes in flight to saturate a fast device, few enough not to delay flushes for long.
const BYTES_MAX: u64 = 8 << 20;

/// The largest single cold read, so that fetches share the budget fairly.
pub(super) const STEP_BYTES: u32 = 1 << 20;

#[derive(Debug, Default)]
pub(super) struct DiskReadBudget {
    in_flight: u64,
    /// The queued fetches and the bytes that each needs; at most one per connection.
    waiting: VecDeque<(u32, u32)>,
}

impl DiskReadBudget {
    fn fits(&self, bytes: u32) -> bool {
        self.in_flight == 0 || self.in_flight + u64::from(bytes) <= BYTES_MAX
    }

    /// Takes `bytes` from the budget. If they do not fit, queues the fetch and returns false.
    pub fn take(&mut self, fetch: u32, bytes: u32) -> bool {
        let fits = self.fits(bytes);
        if fits {
            self.in_flight += u64::from(bytes);
        } else {
            self.waiting.push_back((fetch, bytes));
        }
        fits
    }

    /// Takes `bytes` from the budget if they fit and no fetch is queued.
    pub fn take_spare(&mut self, bytes: u32) -> bool {
        let fits = self.waiting.is_empty() && self.fits(bytes);
        self.in_flight += if fits { u64::from(bytes) } else { 0 };
        fits
    }

    pub fn release(&mut self, bytes: u32) {
        assert!(self.in_flight >= u64::from(bytes), "{bytes} of {} came back", self.in_flight);
        self.in_flight -= u64::from(bytes);
    }

    /// Dequeues the next fetch if its read fits the budget.
    pub fn next(&mut self) -> Option<u32> {
        let (_, bytes) = *self.waiting.front()?;
        if !self.fits(bytes) {
            return None;
        }
        self.waiting.pop_front().map(|(fetch, _)| fetch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_are_bounded_and_given_in_order() {
        let mut budget = DiskReadBudget::default();
        assert!(budget.take(0, 100 << 20), "one that is larger than all goes alone");
        assert!(!budget.take(1, 1));
        budget.release(100 << 20);
        let step = STEP_BYTES;
        for job in 2..10 {
            assert!(budget.take(job, step));
        }
        assert!(!budget.take(10, step) && !budget.take_spare(1));
        assert_eq!(budget.next(), None);
        budget.release(step);
        assert_eq!((budget.next(), budget.next()), (Some(1), Some(10)));
    }
}
