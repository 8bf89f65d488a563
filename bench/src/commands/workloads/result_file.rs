//! Builds the result file of the OpenMessaging Benchmark (`TestResult`), for its chart scripts.

use serde_json::{Map, Value, json};

use super::long_run::LongRun;
use crate::metrics::histogram::Latencies;
use crate::metrics::timeline::{LatencySpread, Period, SplitLatencies, Timeline};

pub const NAME: &str = "openmessaging.json";
/// The names of the mean and of the quantiles of a [`LatencySpread`].
const SUFFIXES: [&str; 8] = ["Avg", "50pct", "75pct", "95pct", "99pct", "999pct", "9999pct", "Max"];

/// Picks one of the three latencies.
type Part = fn(SplitLatencies<LatencySpread>) -> LatencySpread;

pub fn build(run: &LongRun, timeline: &Timeline) -> Value {
    let (workload, load, windows) = (&run.workload, run.load(), &timeline.windows);
    let series = |of: &dyn Fn(&Period) -> Value| windows.iter().map(of).collect::<Value>();
    let mut result = json!({
        "workload": run.name,
        "driver": if workload.target.kafka.is_some() { "Kafka" } else { "ringlog" },
        "messageSize": workload.load.records.value_bytes() as u64,
        "topics": load.topics,
        "partitions": workload.load.partitions,
        "producersPerTopic": workload.load.shape.connections,
        "consumersPerTopic": load.consumers,
        "publishRate": series(&|it| json!(it.acked.records as f64 / it.seconds)),
        // A refused record ends the run, so no window has one.
        "publishErrorRate": series(&|_| json!(0.0)),
        "consumeRate": series(&|it| json!(it.read.records as f64 / it.seconds)),
        "backlog": series(&|it| json!(it.backlog)),
    });
    // Delays are in whole microseconds there, and the others in milliseconds.
    let mut add = |name: &str, whole: &Latencies, of: Part, is_us: bool| {
        let number = |ms: f64| if is_us { json!((ms * 1e3).round() as u64) } else { json!(ms) };
        let aggregated = format!("aggregated{}{}", name[..1].to_uppercase(), &name[1..]);
        for (at, suffix) in SUFFIXES.iter().enumerate() {
            let value = |it: LatencySpread| {
                number(at.checked_sub(1).map_or(it.mean_ms, |at| it.quantiles_ms[at]))
            };
            result[format!("{name}{suffix}")] =
                series(&|window| value(of(window.split.unwrap_or_default())));
            result[format!("{aggregated}{suffix}")] = value(LatencySpread::of(whole));
        }
        let quantiles =
            whole.percentiles().map(|(percent, ms)| (format!("{percent:?}"), number(ms)));
        result[format!("{aggregated}Quantiles")] = quantiles.collect::<Map<_, _>>().into();
    };
    add("publishLatency", &timeline.split.publish, |it| it.publish, false);
    add("publishDelayLatency", &timeline.split.delay, |it| it.delay, true);
    add("endToEndLatency", &timeline.split.end_to_end, |it| it.end_to_end, false);
    result
}
