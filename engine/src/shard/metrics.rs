//! A shard's counters and latency histograms. The control thread asks for snapshots of them.

use std::collections::VecDeque;

use super::counters::Counters;
use super::histograms::{Stage, Stages};
use super::partitions::TotalsRefresh;
use crate::types::Micros;

#[derive(Default)]
pub(super) struct ShardMetrics {
    counters: Counters,
    stages: Stages,
    /// Requested snapshots, oldest first: the refresh that each waits for, and its histograms.
    requested: VecDeque<(TotalsRefresh, Stages)>,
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

    #[inline]
    pub fn record_iteration(&mut self, busy: Micros) {
        self.stages.record_iteration(busy);
    }

    pub fn counters(&self) -> Counters {
        self.counters
    }

    pub fn request_snapshot(&mut self, refresh: TotalsRefresh, empty: Stages) {
        self.requested.push_back((refresh, empty));
    }

    /// The refresh that the oldest requested snapshot waits for.
    #[inline]
    pub fn awaited_refresh(&self) -> Option<TotalsRefresh> {
        self.requested.front().map(|(refresh, _)| *refresh)
    }

    /// Swaps the histograms for the empty ones of the oldest request. Copying their megabyte would
    /// stall clients.
    pub fn swap_stages(&mut self) -> Stages {
        let (_, empty) = self.requested.pop_front().expect("a snapshot was requested");
        std::mem::replace(&mut self.stages, empty)
    }
}
