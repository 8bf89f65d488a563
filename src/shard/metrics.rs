//! A shard's counters and latency histograms. The control thread asks for snapshots of them.

use super::histograms::{Counters, Stage, Stages};
use crate::types::Micros;

#[derive(Default)]
pub(super) struct ShardMetrics {
    counters: Counters,
    stages: Stages,
}

impl ShardMetrics {
    /// Updates the counters: `metrics.count(|sum| sum.requests += 1)`.
    #[inline]
    pub fn count(&mut self, add: impl FnOnce(&mut Counters)) {
        add(&mut self.counters);
    }

    /// Records how long a stage of one request took.
    #[inline]
    pub fn record_latency(&mut self, stage: Stage, took: Micros) {
        self.stages.record(stage, took);
    }

    /// Records the same latency for several requests.
    pub fn record_latency_n(&mut self, stage: Stage, took: Micros, requests: u64) {
        self.stages.record_n(stage, took, requests);
    }

    /// Bytes of record batches appended and fetched.
    pub fn bytes_moved(&self) -> u64 {
        self.counters.bytes_in + self.counters.fetch_bytes
    }

    pub fn counters(&self) -> Counters {
        self.counters
    }

    /// Swaps the histograms for `empty` ones. Copying their megabyte would stall clients.
    pub fn swap_stages(&mut self, empty: Stages) -> Stages {
        std::mem::replace(&mut self.stages, empty)
    }
}
