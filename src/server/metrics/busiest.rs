//! Ranks partitions by recent traffic for `ringlog top`, from counters that the shards publish.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::metadata::catalogue::{Catalogue, GaugeValues};
use crate::metadata::traffic::cooled;
use crate::protocol::stats::{Busiest, Busy};
use crate::types::Micros;

/// Returns the `max` busiest partitions. Ties are broken by total bytes in and out, then by topic
/// and partition index.
pub(super) fn busiest(catalogue: &Catalogue, max: usize, now: Micros) -> Busiest<'_> {
    let mut best = BinaryHeap::with_capacity(max.saturating_add(1));
    let mut of = 0;
    for (topic_at, topic) in catalogue.topics().iter().enumerate() {
        for (at, partition) in topic.partitions.iter().enumerate() {
            of += 1;
            let gauges = partition.gauges.now();
            best.push(Reverse((heat(&gauges, now), moved(&gauges), Reverse((topic_at, at)))));
            if best.len() > max {
                best.pop();
            }
        }
    }
    let best = best.into_sorted_vec().into_iter();
    let partitions = best.map(|Reverse((_, _, Reverse((topic_at, at))))| {
        let topic = &catalogue.topics()[topic_at];
        let partition = &topic.partitions[at];
        let gauges = partition.gauges.now();
        Busy {
            topic: &topic.name,
            partition: partition.index,
            shard: partition.shard,
            staged: gauges.staged,
            written: gauges.written,
            durable: gauges.durable,
            bytes_in: gauges.bytes_in as u64,
            bytes_out: gauges.bytes_out as u64,
        }
    });
    Busiest { of, partitions: partitions.collect() }
}

fn heat(gauges: &GaugeValues, now: Micros) -> u64 {
    cooled(gauges.heat as u64, Micros(gauges.heated_at as u64), now)
}

fn moved(gauges: &GaugeValues) -> u64 {
    (gauges.bytes_in as u64).saturating_add(gauges.bytes_out as u64)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::metadata::catalogue::PartitionEntry;
    use crate::metadata::catalogue::TopicEntry;
    use crate::metadata::catalogue::handle;
    use crate::types::ShardId;

    #[test]
    fn the_hottest_come_first_and_no_more_than_asked() {
        const NOW: Micros = Micros(60_000_000);
        let partition = |index: u32| {
            let gauges = GaugeValues {
                // Partition 7 moved the most bytes, but a minute ago.
                heat: if index == 7 { 1 << 30 } else { i64::from(index % 10) },
                heated_at: if index == 7 { 0 } else { NOW.0 as i64 },
                bytes_in: i64::from(index),
                ..GaugeValues::default()
            };
            let entry = PartitionEntry {
                index,
                handle: handle(index, 1),
                shard: ShardId(0),
                gauges: Arc::default(),
            };
            entry.gauges.publish(gauges);
            entry
        };
        let topic = TopicEntry {
            name: "t".to_string(),
            id: [0; 16],
            partitions: (0..100).map(partition).collect(),
            ..Default::default()
        };
        let catalogue = Catalogue::new(vec![Arc::new(topic)]);
        let found = |max| {
            let busiest = busiest(&catalogue, max, NOW);
            assert_eq!(busiest.of, 100);
            busiest.partitions.iter().map(|busy| busy.partition).collect::<Vec<_>>()
        };
        assert_eq!(found(0), Vec::<u32>::new());
        assert_eq!(found(1), [7], "2^30 bytes of a minute ago are still 2^16");
        assert_eq!(found(4), [7, 99, 89, 79]);
        assert_eq!(found(500).len(), 100);
    }
}
