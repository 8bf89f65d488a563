//! The metrics of topics: sums of what the shards publish for each partition, so that a scrape
//! costs the shards nothing for them.

use std::cmp::Reverse;

use prometheus_client::encoding::DescriptorEncoder;

use super::family::{counters, gauge, gauges};
use crate::metadata::catalogue::{Catalogue, TopicEntry};

/// Only this many topics have series, the largest ones.
const TOPICS_MAX: usize = 1000;

/// The offsets are floats, as in Prometheus, because their sums may exceed 64 bits.
#[derive(Default)]
struct TopicSums<'a> {
    name: &'a str,
    partitions: usize,
    size_bytes: u64,
    start: f64,
    end: f64,
    records_in: u64,
    bytes_in: u64,
    bytes_out: u64,
}

impl TopicSums<'_> {
    fn of(topic: &TopicEntry) -> TopicSums<'_> {
        let partitions = topic.partitions.len();
        let mut sums = TopicSums { name: &topic.name, partitions, ..TopicSums::default() };
        for gauges in topic.partitions.iter().map(|partition| partition.gauges.now()) {
            sums.size_bytes += gauges.bytes as u64;
            sums.start += gauges.start as f64;
            sums.end += gauges.high_watermark as f64;
            sums.records_in += gauges.records_in as u64;
            sums.bytes_in += gauges.bytes_in as u64;
            sums.bytes_out += gauges.bytes_out as u64;
        }
        sums
    }
}

/// A metric's name, its help text, and its value for a topic.
type TopicMetric<V> = (&'static str, &'static str, fn(&TopicSums<'_>) -> V);

const GAUGES: [TopicMetric<f64>; 4] = [
    ("topic_partitions", "Partitions of the topic.", |sums| sums.partitions as f64),
    ("topic_size_bytes", "Size of the topic's .log files.", |sums| sums.size_bytes as f64),
    ("topic_start_offset", "Sum of the partitions' log start offsets.", |sums| sums.start),
    ("topic_end_offset", "Sum of the partitions' high watermarks.", |sums| sums.end),
];

const COUNTERS: [TopicMetric<u64>; 3] = [
    ("topic_appended_records", "Records appended to the topic.", |sums| sums.records_in),
    ("topic_appended_bytes", "Bytes of batches appended to the topic.", |sums| sums.bytes_in),
    ("topic_fetched_bytes", "Bytes of batches fetched from the topic.", |sums| sums.bytes_out),
];

pub(super) fn encode(encoder: &mut DescriptorEncoder<'_>, all: &Catalogue) -> std::fmt::Result {
    let mut topics: Vec<_> = all.topics().iter().map(|topic| TopicSums::of(topic)).collect();
    let omitted = topics.len().saturating_sub(TOPICS_MAX);
    gauge(encoder, "topics", "Topics, internal ones included.", topics.len() as u64)?;
    let help = format!("Topics without series: only the {TOPICS_MAX} largest have them.");
    gauge(encoder, "topics_omitted", &help, omitted as u64)?;
    if omitted > 0 {
        topics.select_nth_unstable_by_key(TOPICS_MAX, |sums| (Reverse(sums.size_bytes), sums.name));
        topics.truncate(TOPICS_MAX);
    }
    topics.sort_unstable_by_key(|sums| sums.name);
    for (name, help, value) in GAUGES {
        gauges(encoder, name, help, topics.iter().map(|one| ([("topic", one.name)], value(one))))?;
    }
    for (name, help, value) in COUNTERS {
        let samples = topics.iter().map(|one| ([("topic", one.name)], value(one)));
        counters(encoder, name, help, samples)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::{Duration, SystemTime};

    use super::*;
    use crate::metadata::catalogue::GaugeValues;
    use crate::metadata::catalogue::PartitionEntry;
    use crate::metadata::catalogue::handle;
    use crate::metrics::reports::Scrape;
    use crate::server::metrics::prometheus;
    use crate::types::ShardId;

    #[test]
    fn only_the_largest_topics_have_series_and_the_rest_are_counted() {
        let topic = |number: u32| {
            let (handle, gauges) = (handle(number, 1), Arc::default());
            let partition = PartitionEntry { index: 0, handle, shard: ShardId(0), gauges };
            partition
                .gauges
                .publish(GaugeValues { bytes: number.into(), ..GaugeValues::default() });
            let (name, id) = (format!("t{number}"), u128::from(number).to_be_bytes());
            Arc::new(TopicEntry { name, id, partitions: vec![partition], ..Default::default() })
        };
        let catalogue = Arc::new(Catalogue::new((0..1007).map(topic).collect()));
        let metrics = Scrape { catalogue, ..Scrape::default() };
        let page = prometheus::text(metrics, None, Duration::ZERO, None, None, SystemTime::now());
        assert_eq!(page.matches("{topic=").count(), 7000);
        assert!(page.contains("\nringlog_topics_omitted 7\n"));
        assert!(page.contains(r#"{topic="t7"}"#) && !page.contains(r#"{topic="t6"}"#));
    }
}
