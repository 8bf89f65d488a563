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
    /// The records' bytes per second, with their write-back.
    Throughput,
    /// Stored bytes per second until the last ack, which may be faster than the drive.
    AckRate,
    /// The server's CPU time per byte of the records.
    Cpu,
    /// Time that a lagging consumer needs to catch up.
    CatchingUp,
    /// Time from a start after kill -9 to the first ack.
    FirstAck,
    /// Time from a fetch at a new offset until its reply.
    FirstRecord,
}

/// A trial with fewer records has no usable p50.
const P50_RECORDS_MIN: u64 = 20;

impl Metric {
    pub fn of(self, row: &TrialRow) -> Option<f64> {
        let value = match self {
            // The median of few samples is good enough for one block of many.
            Self::P50 => row.latency.p50_us.or_else(|| {
                let latencies =
                    row.without_stalls().filter(|all| all.summary().n >= P50_RECORDS_MIN)?;
                Some(latencies.percentile_ms(0.5) * 1e3)
            }),
            Self::P99 => row.latency.p99_us,
            Self::Throughput => Some(row.throughput()),
            Self::AckRate => Some(row.rate()),
            Self::Cpu => row.cpu_s_per_gb.server.map(|seconds| seconds / row.record_share()),
            Self::CatchingUp => row.caught_up_s,
            Self::FirstAck => row.restart.map(|restart| restart.first_produce_ms),
            Self::FirstRecord => row.first_record_ms,
        };
        value.filter(|value| *value > 0.0)
    }

    /// The name of the metric in JSON and in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::P50 => "p50",
            Self::P99 => "p99",
            Self::Throughput => "throughput",
            Self::AckRate => "ack rate",
            Self::Cpu => "CPU a GB",
            Self::CatchingUp => "time to catch up",
            Self::FirstAck => "time to the first ack",
            Self::FirstRecord => "time to the first record",
        }
    }

    pub fn less_is_better(self) -> bool {
        !matches!(self, Self::Throughput | Self::AckRate)
    }

    /// The level of the confidence interval on which a comparison by this metric rests.
    pub fn confidence(self, certainty: Certainty) -> f64 {
        match (self, certainty) {
            (Self::P99, Certainty::Sure) => tail::CONFIDENCE,
            _ => certainty.confidence(),
        }
    }

    /// The metrics by which cases with this workload are compared, the most important one first.
    pub fn of_workload(workload: &Workload) -> Vec<Self> {
        match workload {
            Workload::Produce(produce) if produce.load.rate.is_some() => {
                vec![Self::P50, Self::P99, Self::Cpu]
            }
            Workload::Produce(_) | Workload::Fetch(_) => vec![Self::Throughput, Self::Cpu],
            Workload::Endtoend(row) if row.behind.is_some() => vec![Self::CatchingUp],
            Workload::Endtoend(_) => vec![Self::P50, Self::P99],
            Workload::Restart(_) => vec![Self::FirstAck],
            Workload::Ceiling(_) | Workload::Remote(_) => vec![Self::Throughput],
        }
    }
}
