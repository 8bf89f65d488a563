//! Decides which shard owns a partition.

use crate::types::ShardId;

/// The share of its time from which a shard counts as saturated, in percent.
pub const SATURATED_PERCENT_MIN: u64 = 90;

/// The number of partitions on each shard. A start places all topics anew, in the order of their
/// creation, so nothing is stored.
#[derive(Debug)]
pub struct ShardLoads(Vec<usize>);

impl ShardLoads {
    pub fn new(shards: usize) -> ShardLoads {
        ShardLoads(vec![0; shards])
    }

    /// Places `count` more partitions of a topic whose others are on the shards `existing`. Each
    /// goes to a shard with the fewest of this topic, and among those with the fewest of all.
    pub fn place(&mut self, existing: impl Iterator<Item = ShardId>, count: u32) -> Vec<ShardId> {
        let mut own = vec![0; self.0.len()];
        existing.for_each(|shard| own[usize::from(shard.0)] += 1);
        let next = |_| {
            let shard = (0..own.len()).min_by_key(|at| (own[*at], self.0[*at]));
            let shard = shard.expect("a server has at least one shard");
            own[shard] += 1;
            self.0[shard] += 1;
            ShardId(shard as u16)
        };
        (0..count).map(next).collect()
    }

    pub fn release(&mut self, shard: ShardId) {
        self.0[usize::from(shard.0)] -= 1;
    }
}

/// A shard that follows from a name alone, such as a group's coordinator. Up to version 0.4.0 this
/// also placed the partitions; now only the metadata says where one is.
pub fn shard_of(topic: &str, partition: u32, shards: u16) -> ShardId {
    assert!(shards > 0, "a server has at least one shard");
    let shift = (fnv1a(topic.as_bytes()) + u64::from(partition)) % u64::from(shards);
    ShardId(u16::try_from(shift).expect("below a u16"))
}

/// FNV-1a folded to 32 bits, so that adding the partition cannot overflow.
fn fnv1a(bytes: &[u8]) -> u64 {
    let hash = bytes.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    (hash ^ (hash >> 32)) & 0xffff_ffff
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_any_creations_the_shards_differ_by_one_partition_and_each_topic_is_spread() {
        for shards in [1, 2, 7, 16] {
            let (mut loads, mut seed) = (ShardLoads::new(shards), 1_u32);
            for _ in 0..300 {
                seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                let count = 1 + (seed >> 16) % (2 * shards as u32);
                let mut placed = loads.place(std::iter::empty(), count);
                placed.sort_unstable_by_key(|shard| shard.0);
                placed.dedup();
                assert_eq!(placed.len(), shards.min(count as usize));
                assert!(loads.0.iter().max().unwrap() - loads.0.iter().min().unwrap() <= 1);
            }
        }
    }

    #[test]
    fn new_partitions_fill_the_gaps_of_deleted_ones_and_of_their_own_topic() {
        let mut loads = ShardLoads::new(3);
        loads.place(std::iter::empty(), 6);
        (0..2).for_each(|_| loads.release(ShardId(1)));
        assert_eq!(loads.place(std::iter::empty(), 1), [ShardId(1)]);
        assert_eq!(loads.place([ShardId(1)].into_iter(), 3), [0, 2, 1].map(ShardId));
    }

    #[test]
    fn partitions_of_a_topic_spread_evenly() {
        for shards in [1, 2, 3, 16] {
            let mut counts = vec![0; usize::from(shards)];
            for partition in 0..u32::from(shards) * 5 {
                counts[usize::from(shard_of("orders", partition, shards).0)] += 1;
            }
            assert!(counts.iter().all(|count| *count == 5), "{counts:?}");
        }
    }

    #[test]
    fn a_name_has_the_same_shard_in_every_version() {
        assert_eq!(shard_of("orders", 0, 7), shard_of("orders", 7, 7));
        assert_eq!((0..4).map(|p| shard_of("t", p, 4).0).collect::<Vec<_>>(), FIXED);
    }

    const FIXED: [u16; 4] = [3, 0, 1, 2];
}
