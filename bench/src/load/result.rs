//! The result of a client in one trial.

use super::CLOSED_LOOP;
use crate::machine::meter::{MachineSnapshot, MachineUsage};
use crate::metrics::row::RawMetrics;
use crate::metrics::series::LatencySeries;

/// The result of one trial of a client.
pub struct LoadResult {
    pub begin: MachineSnapshot,
    pub end: MachineSnapshot,
    pub requests: u64,
    pub bytes: u64,
    pub records: u64,
    pub latencies: LatencySeries,
    pub client_cpu: f64,
}

impl LoadResult {
    /// Merges two threads' results, from the earlier start to the later end.
    pub fn merged(mut self, other: LoadResult) -> LoadResult {
        self.latencies.merge(other.latencies);
        LoadResult {
            begin: if other.begin.at < self.begin.at { other.begin } else { self.begin },
            end: if other.end.at > self.end.at { other.end } else { self.end },
            requests: self.requests + other.requests,
            bytes: self.bytes + other.bytes,
            records: self.records + other.records,
            latencies: self.latencies,
            client_cpu: self.client_cpu + other.client_cpu,
        }
    }

    pub fn sum(loads: Vec<LoadResult>) -> LoadResult {
        loads.into_iter().reduce(LoadResult::merged).expect("a load has at least one thread")
    }
}

/// Converts a client's result into a trial's raw metrics.
pub fn from_load(load: LoadResult) -> RawMetrics {
    RawMetrics {
        bytes: load.bytes,
        records: load.records,
        requests: load.requests,
        latencies: load.latencies.whole(),
        series: Some(load.latencies),
        began: Some(load.begin),
        accepted: MachineUsage::between(&load.begin, &load.end),
        client_cpu: load.client_cpu,
        flags: vec![CLOSED_LOOP.into()],
        ..RawMetrics::default()
    }
}
