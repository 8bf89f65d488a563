//! Renders metrics in the Prometheus text format. The shard defines the counters.

use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use super::family::{counters, gauge, gauges};
use super::process::ProcessMetrics;
use super::{groups, remote, topics, transactions};
use crate::io::host::volume;
use crate::metadata::catalogue::STATE_NAMES;
use crate::metrics::counters::{COUNTERS, CounterKind};
use crate::metrics::histograms::{BUCKETS_US, Buckets, STAGES};
use crate::metrics::reports::{LagReport, Scrape};
use crate::server::remote::RemoteMonitor;

/// Families of counters whose names differ in their last words, each as one metric with a label:
/// the prefix of the names, the metric, its label, and its help text.
const LABELLED: [(&str, &str, &str, &str); 4] = [
    ("appends_", "appends", "route", "Appends, by their route to the disk."),
    ("syncs_", "syncs", "call", "Syncs of the shard, by system call."),
    ("produce_refused_", "produce_errors", "reason", "Produce requests refused, by reason."),
    ("fetch_bytes_", "fetch_sent_bytes", "path", "Fetched bytes, by fetch path."),
];

/// Reads `/proc` and calls `statvfs`, so it may block.
pub(super) fn text(
    metrics: Scrape,
    lag: Option<LagReport>,
    stall: Duration,
    remote: Option<RemoteMonitor>,
    tls_expiry: Option<i64>,
    started: SystemTime,
) -> String {
    with_process(Page { metrics, lag, stall, remote, tls_expiry }, started)
}

pub(super) fn with_process(page: impl Collector, started: SystemTime) -> String {
    let mut registry = Registry::default();
    registry.sub_registry_with_prefix("ringlog").register_collector(Box::new(page));
    let process = Box::new(ProcessMetrics { started });
    registry.sub_registry_with_prefix("process").register_collector(process);
    let mut text = String::new();
    prometheus_client::encoding::prometheus_text::encode(&mut text, &registry)
        .expect("writing to memory does not fail");
    text
}

#[derive(Debug)]
struct Page {
    metrics: Scrape,
    lag: Option<LagReport>,
    /// The longest stall of a last stable offset.
    stall: Duration,
    remote: Option<RemoteMonitor>,
    tls_expiry: Option<i64>,
}

impl Collector for Page {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        self.server(&mut encoder)?;
        if let Some(expiry) = self.tls_expiry {
            let help = "Earliest expiry in the TLS certificate chain in use, in Unix time.";
            gauge(&mut encoder, "tls_certificate_expiry_seconds", help, expiry)?;
        }
        self.dirs(&mut encoder)?;
        self.counters(&mut encoder)?;
        self.labelled_counters(&mut encoder)?;
        self.latencies(&mut encoder)?;
        topics::encode(&mut encoder, &self.metrics.catalogue)?;
        self.remote.iter().try_for_each(|monitor| remote::encode(&mut encoder, monitor))?;
        let report = self.lag.as_ref().map(|lag| &lag.transactions);
        transactions::encode(&mut encoder, report, self.stall)?;
        groups::encode(&mut encoder, self.lag.as_ref())
    }
}

impl Page {
    fn server(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let help = "Version of the running server.";
        let mut build = encoder.encode_descriptor("build", help, None, MetricType::Info)?;
        build.encode_info(&[("version", env!("CARGO_PKG_VERSION"))])?;
        let uptime = self.metrics.uptime.as_secs_f64();
        gauge(encoder, "uptime_seconds", "Time since the server's start.", uptime)?;
        let mut states = [0; STATE_NAMES.len()];
        for partition in self.metrics.catalogue.topics().iter().flat_map(|it| &it.partitions) {
            states[partition.gauges.state.load(Relaxed) as usize] += 1;
        }
        gauge(
            encoder,
            "partitions",
            "Partitions of all topics.",
            states.iter().sum::<u64>() as f64,
        )?;
        let help = "Further shards that would have a core of their own.";
        gauge(encoder, "spare_cores", help, self.metrics.spare_cores as u64)?;
        let help =
            "Partitions by state, as in ringlog topic describe. Any state but open is a fault.";
        let states = STATE_NAMES.iter().zip(states);
        let states = states.map(|(state, count)| ([("state", *state)], count));
        gauges(encoder, "partitions_by_state", help, states)
    }

    /// Skips `statvfs` for offline directories, because a dead disk may hang.
    fn dirs(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let dirs = self.metrics.dirs.iter().map(|(path, is_online)| {
            let space = is_online.then(|| volume::space(path).ok()).flatten();
            (path.display().to_string(), u64::from(*is_online), space)
        });
        let dirs: Vec<(String, u64, Option<volume::Space>)> = dirs.collect();
        type Gauge = fn(u64, Option<&volume::Space>) -> Option<u64>;
        let metrics: [(&str, &str, Gauge); 3] = [
            ("data_dir_online", "1: in use; 0: offline, and the log says why.", |on, _| Some(on)),
            ("data_dir_usable_bytes", "Free bytes in the data directory.", |_, space| {
                space.map(|space| space.usable_bytes)
            }),
            ("data_dir_total_bytes", "Size of the file system.", |_, space| {
                space.map(|space| space.total_bytes)
            }),
        ];
        for (name, help, value_of) in metrics {
            let samples = dirs.iter().filter_map(|(path, is_online, space)| {
                Some(([("dir", path.as_str())], value_of(*is_online, space.as_ref())?))
            });
            gauges(encoder, name, help, samples)?;
        }
        Ok(())
    }

    fn counters(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let shards: Vec<_> = self.metrics.shards.iter().map(|it| it.counters.named()).collect();
        for (at, (name, kind, help)) in COUNTERS.iter().enumerate() {
            let metric_type = match kind {
                CounterKind::Total => MetricType::Counter,
                CounterKind::Now => MetricType::Gauge,
            };
            let (name, is_time) = in_seconds(name);
            let mut family = encoder.encode_descriptor(&name, help.trim(), None, metric_type)?;
            for (shard, named) in shards.iter().enumerate() {
                let labels = [("shard", shard as u64)];
                let one = family.encode_family(&labels)?;
                match (kind, named[at].1) {
                    (CounterKind::Total, us) if is_time => {
                        ConstCounter::new(us as f64 / 1e6).encode(one)?
                    }
                    (CounterKind::Total, value) => ConstCounter::new(value).encode(one)?,
                    (CounterKind::Now, value) => ConstGauge::new(value).encode(one)?,
                }
            }
        }
        Ok(())
    }

    fn labelled_counters(&self, encoder: &mut DescriptorEncoder<'_>) -> std::fmt::Result {
        for (prefix, name, label, help) in LABELLED {
            let mut samples = Vec::new();
            for (shard, scraped) in self.metrics.shards.iter().enumerate() {
                for (counter, value) in scraped.counters.named() {
                    // Cold bytes are not a fetch path: each is also counted for its path.
                    let Some(kind) = counter.strip_prefix(prefix).filter(|kind| *kind != "cold")
                    else {
                        continue;
                    };
                    let labels = [("shard", shard.to_string()), (label, kind.to_owned())];
                    samples.push((labels, value as f64));
                }
            }
            counters(encoder, name, help, samples)?;
        }
        Ok(())
    }

    fn latencies(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let help = "Time that requests spent in each stage.";
        let (name, histogram) = ("stage_duration_seconds", MetricType::Histogram);
        let mut family = encoder.encode_descriptor(name, help, None, histogram)?;
        for (shard, scraped) in self.metrics.shards.iter().enumerate() {
            let shard = shard.to_string();
            for (buckets, (_, stage)) in scraped.stages.iter().zip(STAGES) {
                let labels = [("shard", shard.as_str()), ("stage", stage)];
                encode_buckets(family.encode_family(&labels)?, buckets)?;
            }
        }
        let help = "Busy time of each iteration of the event loop, during which requests wait.";
        let mut family =
            encoder.encode_descriptor("iteration_duration_seconds", help, None, histogram)?;
        for (shard, scraped) in (0u64..).zip(&self.metrics.shards) {
            encode_buckets(family.encode_family(&[("shard", shard)])?, &scraped.iterations)?;
        }
        Ok(())
    }
}

fn encode_buckets(mut encoder: MetricEncoder<'_>, buckets: &Buckets) -> std::fmt::Result {
    let bounds = BUCKETS_US.iter().map(|us| *us as f64 / 1e6);
    let counts: Vec<_> = bounds.zip(buckets.counts).collect();
    let sum = buckets.sum_us as f64 / 1e6;
    encoder.encode_histogram::<NoLabelSet>(sum, buckets.count, &counts, None)
}

/// Renames a microsecond counter to seconds, Prometheus's base unit. The flag is true if it did.
fn in_seconds(name: &str) -> (String, bool) {
    let words = name.split('_').map(|word| if word == "us" { "seconds" } else { word });
    let renamed = words.collect::<Vec<_>>().join("_");
    let is_time = renamed != name;
    (renamed, is_time)
}
