//! The question `transactions`: what they cost a producer on the client library.

use super::targets::{CostQuestion, CostRatio};
use crate::commands::flags::ExperimentArgs;
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, Workload};
use crate::load::transactions::TransactionLoad;
use crate::trials::metric::Metric;

pub const QUESTION: &str = "What do transactions cost?";

const TRIAL_SECONDS: f64 = 0.25;
const COMMIT_INTERVAL_MS: u64 = 100;
/// A trial at peak throughput spans five commits, unless it reaches the byte limit first.
const PEAK_SECONDS: f64 = 0.5;
const TRIAL_BYTES: u64 = 512 << 20;

/// A case with transactions, and its baseline: the same load without them.
fn pair(name: &str, flags: &str, interval_ms: Option<u64>) -> Result<[Case; 2], String> {
    let words = format!("produce --by library-tokio --connections 1 {flags}");
    let words = words.split(' ').chain(["--flags=--flush group"]).map(String::from);
    let plain = Workload::parse(words)?;
    Ok([(true, "transactional"), (false, "idempotent")].map(|(commits, kind)| {
        let mut workload = plain.clone();
        if let Workload::Produce(produce) = &mut workload {
            produce.transactions = Some(TransactionLoad { commits, interval_ms });
        }
        Case::new(format!("{name}, {kind}"), workload)
    }))
}

fn ratios(is_smoke: bool) -> Result<Vec<CostRatio>, String> {
    let (partitions, producers) = if is_smoke { (4, 4) } else { (100, 64) };
    let lone = pair("one record", "--record 100", None)?;
    let wide = pair("many partitions", &format!("--record 100 --partitions {partitions}"), None)?;
    let peak = pair("peak", "--record 1024", Some(COMMIT_INTERVAL_MS))?;
    let many = pair("many producers", &format!("--record 100 --connections {producers}"), None)?;
    let wide_to_lone = [wide[0].clone(), lone[1].clone()];
    let ratio = |name, [case, baseline]: [Case; 2], metric, target| CostRatio {
        name,
        case,
        baseline,
        metric,
        target,
    };
    Ok(vec![
        ratio("a transaction of one record", lone, Metric::P50, Some(5.0)),
        ratio("100 partitions, against one append", wide_to_lone, Metric::P50, None),
        ratio("100 partitions, against 100 appends", wide, Metric::P50, None),
        ratio("a commit every 100 ms", peak, Metric::Throughput, Some(0.9)),
        ratio("64 producers", many, Metric::Throughput, None),
    ])
}

pub fn main(set: &ExperimentArgs) -> Result<(), String> {
    let comparison = "Producers that commit are compared with idempotent ones that wait for \
                      durable acks, under the flush policy `group`.";
    let ratios = ratios(set.common.smoke)?;
    CostQuestion { name: "transactions", question: QUESTION, comparison, ratios }.run(set, |it| {
        let seconds = if it.metric == Metric::Throughput { PEAK_SECONDS } else { TRIAL_SECONDS };
        TrialSpan { bytes_max: TRIAL_BYTES, ..set.limits.span(set.time.seconds.unwrap_or(seconds)) }
    })
}
