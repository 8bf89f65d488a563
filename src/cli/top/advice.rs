//! Says what would relieve a saturated shard.

use std::time::Duration;

use super::metrics::{PartitionMetrics, ShardMetrics};
use crate::policy::place::SATURATED_PERCENT_MIN;

/// From this share of a shard's bytes on, more shards would only move the partition elsewhere.
const HOT_SHARE_MIN: f64 = 0.8;
/// A shard that is busy for less than this share of its time has room for a busy partition.
const IDLE_BUSY_MAX: f64 = 0.5;
const SLOW_SAMPLE: Duration = Duration::from_secs(2);

/// Returns the advice for the busiest shard, if it is saturated. `partitions` has the busiest
/// first.
pub fn for_saturation(
    shards: &[ShardMetrics],
    partitions: &[PartitionMetrics],
    spare_cores: u64,
) -> Option<String> {
    let ShardMetrics { shard, flow, .. } =
        shards.iter().max_by(|a, b| a.flow.busy.total_cmp(&b.flow.busy))?;
    if flow.busy * 100.0 < SATURATED_PERCENT_MIN as f64 {
        return None;
    }
    let bytes = flow.bytes_in_per_second + flow.bytes_out_per_second;
    let busiest = partitions.iter().find(|partition| usize::from(partition.shard) == *shard);
    let hot = busiest.filter(|one| bytes > 0.0 && one.bytes_per_second() >= HOT_SHARE_MIN * bytes);
    let idlest = shards.iter().min_by(|a, b| a.flow.busy.total_cmp(&b.flow.busy));
    let idle = idlest.filter(|one| one.flow.busy < IDLE_BUSY_MAX);
    let movable = busiest.filter(|one| one.bytes_per_second() > 0.0);
    let remedy = match (hot, movable.zip(idle), spare_cores) {
        (Some(PartitionMetrics { topic, partition, .. }), ..) => {
            format!("{topic}-{partition} alone causes that: spread its load over more partitions")
        }
        (None, Some((PartitionMetrics { topic, partition, .. }, to)), _) => {
            format!(
                "run `ringlog topic move {topic} -p {partition} --shard {}`, and restart",
                to.shard
            )
        }
        (None, None, 0) => "no core is left for another shard".to_owned(),
        (None, None, cores) => format!("raise --shards: the machine has cores for {cores} more"),
    };
    Some(format!("shard {shard} is saturated; {remedy}"))
}

/// Shards report between their requests, so a backlog can end before its interval begins.
pub fn for_slow_sample(took: Duration) -> Option<String> {
    (took >= SLOW_SAMPLE).then(|| {
        let seconds = took.as_secs();
        format!("the server took {seconds} s to report: a shard was saturated or stalled meanwhile")
    })
}

#[cfg(test)]
mod tests {
    use super::super::metrics::IntervalRates;
    use super::*;

    fn advice(busy: [f64; 2], hottest_bytes: f64, spare_cores: u64) -> Option<String> {
        let shards = [(0, busy[0]), (1, busy[1])].map(|(shard, busy)| {
            let flow = IntervalRates { busy, bytes_in_per_second: 100.0, ..Default::default() };
            ShardMetrics { shard, flow, partitions: 5, latencies: Vec::new() }
        });
        let partitions = [(0, 100.0), (1, hottest_bytes)].map(|(shard, bytes)| PartitionMetrics {
            topic: "t".to_owned(),
            partition: shard.into(),
            shard,
            records_in_per_second: None,
            bytes_in_per_second: Some(bytes),
            bytes_out_per_second: None,
            records_unwritten: 0,
            records_unflushed: 0,
        });
        for_saturation(&shards, &partitions, spare_cores)
    }

    #[test]
    fn a_report_that_took_seconds_is_named_as_a_sign_of_saturation() {
        assert_eq!(for_slow_sample(Duration::from_millis(1900)), None);
        assert!(for_slow_sample(Duration::from_millis(3200)).unwrap().contains("took 3 s"));
    }

    #[test]
    fn more_shards_are_advised_only_where_they_would_help() {
        assert_eq!(advice([0.1, 0.85], 20.0, 6), None);
        for (other_busy, hottest_bytes, spare_cores, remedy) in [
            (0.1, 20.0, 6, "shard 1 is saturated; run `ringlog topic move t -p 1 --shard 0`"),
            (0.7, 20.0, 6, "raise --shards: the machine has cores for 6 more"),
            (0.7, 20.0, 0, "no core is left"),
            (0.1, 90.0, 6, "t-1 alone causes that"),
        ] {
            let advice = advice([other_busy, 0.95], hottest_bytes, spare_cores).unwrap();
            assert!(advice.contains(remedy), "{advice}");
        }
    }
}
