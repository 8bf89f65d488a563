//! The metrics by which trials are compared.

use serde::{Deserialize, Serialize};

use crate::harness::workload::Workload;
use crate::metrics::row::TrialRow;
use crate::stats::ratio::Certainty;
use crate::stats::tail;

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Metric {
    P50,
    P99,
    Throughput,
    /// The server's CPU time per byte.
    Cpu,
    /// Time that a lagging consumer needs to catch up.
    CatchingUp,
    /// Time from a start after kill -9 to the first ack.
    FirstAck,
}

/// A trial with fewer records has no usable p50.
const P50_RECORDS_MIN: u64 = 20;

impl Metric {
    pub fn of(self, row: &TrialRow) -> Option<f64> {
        let value = match self {
            // The median of few samples is good enough for one block of many.
            Metric::P50 => row.latency.p50_us.or_else(|| {
                let latencies =
                    row.without_stalls().filter(|all| all.summary().n >= P50_RECORDS_MIN)?;
                Some(latencies.percentile_ms(0.5) * 1e3)
            }),
            Metric::P99 => row.latency.p99_us,
            Metric::Throughput => Some(row.accepted.bytes_per_s),
            Metric::Cpu => row.cpu_s_per_gb.server,
            Metric::CatchingUp => row.caught_up_s,
            Metric::FirstAck => row.restart.map(|restart| restart.first_produce_ms),
        };
        value.filter(|value| *value > 0.0)
    }

    /// The name of the metric in JSON and in tables.
    pub fn name(self) -> &'static str {
        match self {
            Metric::P50 => "p50",
            Metric::P99 => "p99",
            Metric::Throughput => "throughput",
            Metric::Cpu => "CPU a GB",
            Metric::CatchingUp => "time to catch up",
            Metric::FirstAck => "time to the first ack",
        }
    }

    pub fn less_is_better(self) -> bool {
        self != Metric::Throughput
    }

    /// The level of the confidence interval on which a comparison by this metric rests.
    pub fn confidence(self, certainty: Certainty) -> f64 {
        match (self, certainty) {
            (Metric::P99, Certainty::Sure) => tail::CONFIDENCE,
            _ => certainty.confidence(),
        }
    }

    /// The metrics by which cases with this workload are compared, the most important one first.
    pub fn of_workload(workload: &Workload) -> Vec<Metric> {
        match workload {
            Workload::Produce(produce) if produce.rate.is_some() => {
                vec![Metric::P50, Metric::P99, Metric::Cpu]
            }
            Workload::Produce(_) | Workload::Fetch(_) => vec![Metric::Throughput, Metric::Cpu],
            Workload::Endtoend(row) if row.behind.is_some() => vec![Metric::CatchingUp],
            Workload::Endtoend(_) => vec![Metric::P50, Metric::P99],
            Workload::Restart(_) => vec![Metric::FirstAck],
            Workload::Ceiling(_) => vec![Metric::Throughput],
        }
    }
}
