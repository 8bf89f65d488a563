//! Computes rates, ratios and latencies between two samples. The field names are the stable schema
//! of `ringlog top --json`.

use hdrhistogram::Histogram;
use ringlog_client::internals::BusyPartition;
use serde::Serialize;

use super::lag::ConsumerLag;
use super::sample::{Sample, ShardSample};
use crate::cli::output::latency::LatencySummary;

/// A percentile needs this many samples above it: fewer than in `ringlog stats`, because an
/// interval is short.
pub const TAIL_SAMPLES_MIN: u64 = 10;

#[derive(Debug, Serialize)]
pub struct IntervalMetrics {
    pub server: String,
    pub uptime_ms: u64,
    pub interval_ms: u64,
    pub total: IntervalRates,
    pub latencies: Vec<LatencySummary>,
    pub shards: Vec<ShardMetrics>,
    /// The server's total partition count.
    pub partitions_known: u32,
    /// The busiest partitions.
    pub partitions: Vec<PartitionMetrics>,
    /// The lag at the end of the interval.
    pub consumer_lag: ConsumerLag,
    /// The remedy for a saturated shard, or a notice that the server was slow to report.
    pub advice: Option<String>,
}

/// The rates of an interval, and the backlog at its end.
#[derive(Clone, Debug, Default, Serialize)]
pub struct IntervalRates {
    pub records_in_per_second: f64,
    pub bytes_in_per_second: f64,
    pub produce_requests_per_second: f64,
    pub bytes_out_per_second: f64,
    /// The part of `bytes_out_per_second` that missed the page cache.
    pub bytes_out_cold_per_second: f64,
    pub fetch_requests_per_second: f64,
    pub flushes_per_second: f64,
    pub flush_waiters_per_second: f64,
    /// `None` if there was no flush.
    pub waiters_per_flush: Option<f64>,
    /// Counted when a compaction pass ends.
    pub compacted_bytes_per_second: f64,
    /// Fraction of time that the shard threads were not sleeping.
    pub busy: f64,
    pub records_unwritten: u64,
    pub records_unflushed: u64,
    pub unflushed_bytes: u64,
}

#[derive(Debug, Serialize)]
pub struct ShardMetrics {
    pub shard: usize,
    #[serde(flatten)]
    pub flow: IntervalRates,
    /// The number of its open partitions.
    pub partitions: u64,
    pub latencies: Vec<LatencySummary>,
}

/// The metrics of a partition. Rates are `None` if the earlier sample lacks the partition.
#[derive(Debug, Serialize)]
pub struct PartitionMetrics {
    pub topic: String,
    pub partition: u32,
    pub shard: u16,
    pub records_in_per_second: Option<f64>,
    pub bytes_in_per_second: Option<f64>,
    pub bytes_out_per_second: Option<f64>,
    pub records_unwritten: u64,
    pub records_unflushed: u64,
}

impl PartitionMetrics {
    pub fn bytes_per_second(&self) -> f64 {
        self.bytes_in_per_second.unwrap_or(0.0) + self.bytes_out_per_second.unwrap_or(0.0)
    }
}

impl IntervalMetrics {
    pub fn between(before: &Sample, now: &Sample) -> IntervalMetrics {
        let mut total = IntervalRates::default();
        let mut merged: Vec<(&str, &str, Histogram<u64>)> = Vec::new();
        let mut shards = Vec::new();
        for (at, shard) in now.shards.iter().enumerate() {
            // Counters restart from 0 with the server.
            let known = before.shards.get(at).filter(|known| known.uptime_ms <= shard.uptime_ms);
            let flow = IntervalRates::between(known, shard);
            total.add(&flow);
            let stages: Vec<_> = timed_between(known, shard).collect();
            let latencies = stages.iter().map(latency).collect();
            let partitions = shard.counter("partitions_open");
            shards.push(ShardMetrics { shard: at, flow, partitions, latencies });
            if merged.is_empty() {
                merged = stages;
                continue;
            }
            for ((.., sum), (.., more)) in merged.iter_mut().zip(&stages) {
                // This fails only for histograms with different bounds.
                let _ = sum.add(more);
            }
        }
        total.finish(now.shards.len());
        let (first, was) = (now.shards.first(), before.shards.first());
        let uptime_ms = first.map_or(0, |shard| shard.uptime_ms);
        IntervalMetrics {
            server: now.server.clone(),
            uptime_ms,
            interval_ms: first.map_or(0, |shard| interval_ms(was, shard)),
            total,
            latencies: merged.iter().map(latency).collect(),
            shards,
            partitions_known: now.busiest.of,
            partitions: partitions(before, now),
            advice: None,
            consumer_lag: ConsumerLag::default(),
        }
    }
}

/// The time between two samples; at least 1 ms, because it is a divisor.
fn interval_ms(before: Option<&ShardSample>, now: &ShardSample) -> u64 {
    let since = before.filter(|before| before.uptime_ms <= now.uptime_ms);
    (now.uptime_ms - since.map_or(0, |before| before.uptime_ms)).max(1)
}

impl IntervalRates {
    fn between(before: Option<&ShardSample>, now: &ShardSample) -> IntervalRates {
        let seconds = interval_ms(before, now) as f64 / 1000.0;
        let rate = |name| {
            let was = before.map_or(0, |before| before.counter(name));
            now.counter(name).saturating_sub(was) as f64 / seconds
        };
        let mut flow = IntervalRates {
            records_in_per_second: rate("records"),
            bytes_in_per_second: rate("bytes_in"),
            produce_requests_per_second: rate("produce_requests"),
            bytes_out_per_second: rate("fetch_bytes"),
            bytes_out_cold_per_second: rate("fetch_bytes_cold"),
            fetch_requests_per_second: rate("fetch_requests"),
            flushes_per_second: rate("flushes"),
            flush_waiters_per_second: rate("flush_waiters"),
            waiters_per_flush: None,
            compacted_bytes_per_second: rate("compaction_bytes_read"),
            busy: (1.0 - rate("idle_us") / 1e6).clamp(0.0, 1.0),
            records_unwritten: now.counter("records_unwritten"),
            records_unflushed: now.counter("records_unflushed"),
            unflushed_bytes: now.counter("unflushed_bytes"),
        };
        flow.finish(1);
        flow
    }

    fn add(&mut self, more: &IntervalRates) {
        self.records_in_per_second += more.records_in_per_second;
        self.bytes_in_per_second += more.bytes_in_per_second;
        self.produce_requests_per_second += more.produce_requests_per_second;
        self.bytes_out_per_second += more.bytes_out_per_second;
        self.bytes_out_cold_per_second += more.bytes_out_cold_per_second;
        self.fetch_requests_per_second += more.fetch_requests_per_second;
        self.flushes_per_second += more.flushes_per_second;
        self.flush_waiters_per_second += more.flush_waiters_per_second;
        self.compacted_bytes_per_second += more.compacted_bytes_per_second;
        self.busy += more.busy;
        self.records_unwritten += more.records_unwritten;
        self.records_unflushed += more.records_unflushed;
        self.unflushed_bytes += more.unflushed_bytes;
    }

    /// Computes the values that are not sums over the shards.
    fn finish(&mut self, shards: usize) {
        let flushes = self.flushes_per_second;
        self.waiters_per_flush = (flushes > 0.0).then(|| self.flush_waiters_per_second / flushes);
        self.busy /= shards.max(1) as f64;
    }
}

/// The latencies that each stage recorded since the earlier sample.
fn timed_between<'a>(
    before: Option<&'a ShardSample>,
    now: &'a ShardSample,
) -> impl Iterator<Item = (&'a str, &'a str, Histogram<u64>)> {
    now.stages.iter().map(move |(name, unit, all)| {
        let known = before.and_then(|before| before.stages.iter().find(|one| one.0 == *name));
        let mut since = all.clone();
        if let Some((.., known)) = known
            && since.subtract(known).is_err()
        {
            since.clone_from(all);
        }
        (name.as_str(), unit.as_str(), since)
    })
}

fn latency((name, unit, since): &(&str, &str, Histogram<u64>)) -> LatencySummary {
    LatencySummary::of(name, unit, since, TAIL_SAMPLES_MIN)
}

fn partitions(before: &Sample, now: &Sample) -> Vec<PartitionMetrics> {
    let (Some(was), Some(is)) = (before.shards.first(), now.shards.first()) else {
        return Vec::new();
    };
    let seconds = interval_ms(Some(was), is) as f64 / 1000.0;
    let is_restarted = was.uptime_ms > is.uptime_ms;
    // A partition missing from the earlier sample was either too idle to be listed, or new. If that
    // sample listed all partitions, it is new and its counters began at 0.
    let all_named = before.busiest.partitions.len() == before.busiest.of as usize;
    let mut found: Vec<_> = now
        .busiest
        .partitions
        .iter()
        .map(|busy| {
            let same = |one: &&BusyPartition| {
                (&one.topic, one.partition) == (&busy.topic, busy.partition)
                    && one.bytes_in <= busy.bytes_in
                    && one.staged <= busy.staged
            };
            let known = before.busiest.partitions.iter().find(same);
            let known = known.map(|one| (one.staged, one.bytes_in, one.bytes_out));
            let known = match known {
                _ if is_restarted => None,
                None if all_named => Some((0, 0, 0)),
                known => known,
            };
            let rate = |moved: u64| moved as f64 / seconds;
            PartitionMetrics {
                topic: busy.topic.clone(),
                partition: busy.partition,
                shard: busy.shard.0,
                records_in_per_second: known.map(|was| rate((busy.staged - was.0) as u64)),
                bytes_in_per_second: known.map(|was| rate(busy.bytes_in - was.1)),
                bytes_out_per_second: known.map(|was| rate(busy.bytes_out.saturating_sub(was.2))),
                records_unwritten: (busy.staged - busy.written).max(0) as u64,
                records_unflushed: (busy.written - busy.durable).max(0) as u64,
            }
        })
        .collect();
    // The server ranks partitions over its own window; rank them by this interval.
    found.sort_by(|a, b| b.bytes_per_second().total_cmp(&a.bytes_per_second()));
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::ShardId;
    use ringlog_client::internals::BusiestPartitions;

    /// A sample of one shard with `records` requests of `took_us` each, all to partition 0 of `of`.
    fn sample(uptime_ms: u64, records: u64, took_us: u64, of: u32) -> Sample {
        let mut histogram = Histogram::new_with_bounds(1, 1 << 20, 3).expect("bounds");
        histogram.record_n(took_us, records).expect("in bounds");
        let stages = vec![("produce.total".to_owned(), "us".to_owned(), histogram)];
        let counters = vec![("records".to_owned(), records)];
        let busy = BusyPartition {
            topic: "t".to_owned(),
            partition: 0,
            shard: ShardId(0),
            staged: records as i64,
            written: records as i64 - 3,
            durable: records as i64 - 10,
            bytes_in: records * 100,
            bytes_out: 0,
        };
        Sample {
            server: "s".to_owned(),
            shards: vec![ShardSample { uptime_ms, counters, stages }],
            busiest: BusiestPartitions { of, partitions: vec![busy] },
        }
    }

    #[test]
    fn rates_and_samples_are_those_of_the_interval() {
        let metrics = IntervalMetrics::between(&sample(1000, 500, 7, 1), &sample(3000, 900, 7, 1));
        assert_eq!((metrics.interval_ms, metrics.latencies[0].count), (2000, 400));
        assert_eq!(metrics.total.records_in_per_second, 200.0);
        let one = &metrics.partitions[0];
        assert_eq!(one.bytes_in_per_second, Some(20_000.0));
        assert_eq!((one.records_unwritten, one.records_unflushed), (3, 7));
    }

    #[test]
    fn a_restarted_server_counts_from_its_start() {
        let metrics = IntervalMetrics::between(&sample(9000, 500, 7, 1), &sample(500, 10, 9, 1));
        assert_eq!((metrics.interval_ms, metrics.latencies[0].count), (500, 10));
        assert_eq!(metrics.latencies[0].max, Some(9));
        assert_eq!(metrics.total.records_in_per_second, 20.0);
        assert_eq!(metrics.partitions[0].records_in_per_second, None);
    }

    /// A partition that the earlier sample lacks counts as new only if that sample listed all.
    #[test]
    fn a_partition_without_a_past_has_no_rate() {
        for (of, rate) in [(0, Some(900.0)), (5, None)] {
            let mut before = sample(1000, 500, 7, of);
            before.busiest.partitions.clear();
            let metrics = IntervalMetrics::between(&before, &sample(2000, 900, 7, 5));
            assert_eq!(metrics.partitions[0].records_in_per_second, rate, "{of}");
        }
    }
}
