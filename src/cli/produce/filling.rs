//! The batches that `ringlog produce` is filling: at most one for each partition, with the time at
//! which it must be sent. [`super::feed`] decides which line goes into which batch.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::lane::Batch;

/// A batch that is being filled.
#[derive(Copy, Clone, Debug)]
struct Waiting {
    lane: usize,
    /// The latest time to send it.
    leaves: Instant,
}

pub struct Filling {
    linger: Duration,
    /// The batch of each lane, if it has one.
    batches: Vec<Option<Batch>>,
    /// The same batches by the number of their first line. Lines come in order, so the first entry
    /// is also the oldest batch.
    waiting: BTreeMap<u64, Waiting>,
}

impl Filling {
    pub fn new(lanes: usize, linger: Duration) -> Filling {
        let batches = (0..lanes).map(|_| None).collect();
        Filling { linger, batches, waiting: BTreeMap::new() }
    }

    /// The batch that is being filled for a lane, if there is one.
    pub fn batch(&mut self, lane: usize) -> Option<&mut Batch> {
        self.batches[lane].as_mut()
    }

    /// Begins to fill a batch for a lane. Its `first_line` must be set.
    pub fn begin(&mut self, lane: usize, batch: Batch) -> &mut Batch {
        let leaves = Instant::now() + self.linger;
        self.waiting.insert(batch.first_line, Waiting { lane, leaves });
        self.batches[lane].insert(batch)
    }

    /// Removes the batch of a lane, so that it can be sent.
    pub fn take(&mut self, lane: usize) -> Option<Batch> {
        let batch = self.batches[lane].take()?;
        self.waiting.remove(&batch.first_line);
        Some(batch)
    }

    /// The number of the first line that waits in any batch, and the lane of that batch.
    pub fn oldest(&self) -> Option<(u64, usize)> {
        self.waiting.first_key_value().map(|(line, waiting)| (*line, waiting.lane))
    }

    /// The time at which the next batch must be sent.
    pub fn next_leaves(&self) -> Option<Instant> {
        self.waiting.first_key_value().map(|(_, waiting)| waiting.leaves)
    }
}
