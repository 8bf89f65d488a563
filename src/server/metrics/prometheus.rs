//! Renders metrics in the Prometheus text format. The shard defines the counters.

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use crate::io::host::volume;
use crate::shard::catalogue::STATE_NAMES;
use crate::shard::histograms::{BUCKETS_US, Buckets, COUNTERS, CounterKind, STAGES};
use crate::shard::mailbox::MetricsSnapshot;

pub(super) fn text(metrics: MetricsSnapshot) -> String {
    let mut registry = Registry::with_prefix("ringlog");
    registry.register_collector(Box::new(Page(metrics)));
    let mut text = String::new();
    prometheus_client::encoding::prometheus_text::encode(&mut text, &registry)
        .expect("writing to memory does not fail");
    text
}

#[derive(Debug)]
struct Page(MetricsSnapshot);

impl Collector for Page {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        self.server(&mut encoder)?;
        self.states(&mut encoder)?;
        self.dirs(&mut encoder)?;
        self.counters(&mut encoder)?;
        self.latencies(&mut encoder)
    }
}

impl Page {
    fn server(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let help = "Version of the running server.";
        let mut build = encoder.encode_descriptor("build", help, None, MetricType::Info)?;
        build.encode_info(&[("version", env!("CARGO_PKG_VERSION"))])?;
        for (name, help, value) in [
            ("uptime_seconds", "Time since the server's start.", self.0.uptime.as_secs_f64()),
            ("partitions", "Partitions of all topics.", self.0.partitions as f64),
        ] {
            let gauge = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(value).encode(gauge)?;
        }
        Ok(())
    }

    fn states(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let help =
            "Partitions by state, as in ringlog topic describe. Any state but open is a fault.";
        let name = "partitions_by_state";
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for (state, partitions) in STATE_NAMES.iter().zip(self.0.states) {
            let labels = [("state", *state)];
            let one = family.encode_family(&labels)?;
            ConstGauge::new(partitions as u64).encode(one)?;
        }
        Ok(())
    }

    /// Skips `statvfs` for offline directories, because a dead disk may hang.
    fn dirs(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let dirs = self.0.dirs.iter().map(|(path, is_online)| {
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
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (path, is_online, space) in &dirs {
                if let Some(value) = value_of(*is_online, space.as_ref()) {
                    let labels = [("dir", path.as_str())];
                    let one = family.encode_family(&labels)?;
                    ConstGauge::new(value).encode(one)?;
                }
            }
        }
        Ok(())
    }

    fn counters(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let shards: Vec<_> = self.0.shards.iter().map(|(counters, _)| counters.named()).collect();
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

    fn latencies(&self, encoder: &mut DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let help = "Time that requests spent in each stage.";
        let (name, histogram) = ("stage_duration_seconds", MetricType::Histogram);
        let mut family = encoder.encode_descriptor(name, help, None, histogram)?;
        for (shard, (_, stages)) in self.0.shards.iter().enumerate() {
            let shard = shard.to_string();
            for (Buckets { count, sum_us, counts }, (_, stage)) in stages.iter().zip(STAGES) {
                let labels = [("shard", shard.as_str()), ("stage", stage)];
                let bounds = BUCKETS_US.iter().map(|us| *us as f64 / 1e6);
                let buckets: Vec<_> = bounds.zip(counts.iter().copied()).collect();
                let sum = *sum_us as f64 / 1e6;
                family
                    .encode_family(&labels)?
                    .encode_histogram::<NoLabelSet>(sum, *count, &buckets, None)?;
            }
        }
        Ok(())
    }
}

/// Renames a microsecond counter to seconds, Prometheus's base unit. The flag is true if it did.
fn in_seconds(name: &str) -> (String, bool) {
    let words = name.split('_').map(|word| if word == "us" { "seconds" } else { word });
    let renamed = words.collect::<Vec<_>>().join("_");
    let is_time = renamed != name;
    (renamed, is_time)
}
