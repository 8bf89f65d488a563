//! A shard's metrics, from recording to the reports that other threads make of them.
//!
//! | File            | Purpose                                             |
//! |-----------------|-----------------------------------------------------|
//! | `counters.rs`   | the table of counters and gauges                    |
//! | `histograms.rs` | the latencies of each stage of a request            |
//! | `saturation.rs` | notices a shard that hardly sleeps                  |
//! | `reports.rs`    | what a scrape and a request for the lag get         |

pub mod counters;
pub mod histograms;
pub mod reports;

pub(crate) mod saturation;

use crate::types::Micros;
use counters::Counters;
use histograms::{Stage, Stages};

/// Records one shard's metrics. The dispatcher asks for snapshots of them.
#[derive(Default)]
pub(crate) struct MetricsRecorder {
    counters: Counters,
    stages: Stages,
}

impl MetricsRecorder {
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

    /// Swaps the histograms for the empty ones. Copying their megabyte would stall clients.
    pub fn swap_stages(&mut self, empty: Stages) -> Stages {
        std::mem::replace(&mut self.stages, empty)
    }
}
