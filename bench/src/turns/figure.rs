//! The metrics by which trials are compared.

use serde::{Deserialize, Serialize};

use crate::figures::row::Row;
use crate::stats::ratio::Certainty;
use crate::stats::tail;
use crate::work::task::Task;

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Figure {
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

impl Figure {
    pub fn of(self, row: &Row) -> Option<f64> {
        let figure = match self {
            // The median of few samples is good enough for one block of many.
            Figure::P50 => row.latency.p50_us.or_else(|| {
                let latencies = row.running().filter(|all| all.summary().n >= P50_RECORDS_MIN)?;
                Some(latencies.percentile_ms(0.5) * 1e3)
            }),
            Figure::P99 => row.latency.p99_us,
            Figure::Throughput => Some(row.accepted.bytes_per_s),
            Figure::Cpu => row.cpu_s_per_gb.server,
            Figure::CatchingUp => row.caught_up_s,
            Figure::FirstAck => row.restart.map(|restart| restart.first_produce_ms),
        };
        figure.filter(|figure| *figure > 0.0)
    }

    /// The name of the metric in JSON and in tables.
    pub fn name(self) -> &'static str {
        match self {
            Figure::P50 => "p50",
            Figure::P99 => "p99",
            Figure::Throughput => "throughput",
            Figure::Cpu => "CPU a GB",
            Figure::CatchingUp => "time to catch up",
            Figure::FirstAck => "time to the first ack",
        }
    }

    pub fn less_is_better(self) -> bool {
        self != Figure::Throughput
    }

    /// The level of the confidence interval on which a comparison by this metric rests.
    pub fn confidence(self, certainty: Certainty) -> f64 {
        match (self, certainty) {
            (Figure::P99, Certainty::Sure) => tail::CONFIDENCE,
            _ => certainty.confidence(),
        }
    }

    /// The metrics by which cases with this workload are compared, the most important one first.
    pub fn of_task(task: &Task) -> Vec<Figure> {
        match task {
            Task::Produce(produce) if produce.rate.is_some() => {
                vec![Figure::P50, Figure::P99, Figure::Cpu]
            }
            Task::Produce(_) | Task::Fetch(_) => vec![Figure::Throughput, Figure::Cpu],
            Task::Endtoend(row) if row.behind.is_some() => vec![Figure::CatchingUp],
            Task::Endtoend(_) => vec![Figure::P50, Figure::P99],
            Task::Restart(_) => vec![Figure::FirstAck],
            Task::Ceiling(_) => vec![Figure::Throughput],
        }
    }
}
