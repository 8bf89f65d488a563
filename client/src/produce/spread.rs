//! Chooses the partitions of records.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use crate::core::partitioner::partition_for_key;

/// A rule that chooses the partition of a record by its key.
pub trait Partitioner: Send + Sync {
    /// The partition, counted from 0. `partitions` is the number of all the topic's partitions.
    fn partition(&self, key: &[u8], partitions: u32) -> u32;
}

/// Spreads records over the partitions of a topic. Those without a key stay with one partition
/// until it has got a whole batch, and then go to another one at random.
pub(crate) struct Spread {
    /// `None` stands for the rule of Kafka's Java client.
    partitioner: Option<Arc<dyn Partitioner>>,
    partitions: u32,
    /// The partitions that can be served. Records without a key go only to these.
    served: Vec<u32>,
    present: u32,
    /// Bytes that `present` has got since it was chosen.
    bytes: usize,
    dice: u64,
}

impl Spread {
    pub(crate) fn new(
        partitioner: Option<Arc<dyn Partitioner>>,
        partitions: u32,
        served: Vec<u32>,
    ) -> Spread {
        let dice = RandomState::new().hash_one(0u8) | 1;
        let mut spread = Spread { partitioner, partitions, served, present: 0, bytes: 0, dice };
        spread.go_on();
        spread
    }

    /// Counts one more partition. As in Kafka, this changes the partition of most keys.
    pub(crate) fn add_partition(&mut self, is_served: bool) {
        if is_served {
            self.served.push(self.partitions);
        }
        self.partitions += 1;
    }

    pub(crate) fn by_key(&self, key: &[u8]) -> u32 {
        match &self.partitioner {
            Some(partitioner) => partitioner.partition(key, self.partitions),
            None => partition_for_key(key, self.partitions),
        }
    }

    /// The partition for a record without a key.
    pub(crate) fn present(&self) -> u32 {
        self.present
    }

    /// Counts a record that went to [`Self::present`].
    pub(crate) fn count(&mut self, bytes: usize, batch_bytes: usize) {
        self.bytes += bytes;
        if self.bytes >= batch_bytes {
            self.go_on();
        }
    }

    fn go_on(&mut self) {
        self.bytes = 0;
        // xorshift: the numbers need not be good ones.
        self.dice ^= self.dice << 13;
        self.dice ^= self.dice >> 7;
        self.dice ^= self.dice << 17;
        let others: u64 = self.served.len() as u64;
        let chosen = self.dice.checked_rem(others).and_then(|at| self.served.get(at as usize));
        self.present = chosen.copied().unwrap_or(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_without_a_key_change_the_partition_only_after_a_batch() {
        let mut spread = Spread::new(None, 9, vec![2, 5, 7]);
        let mut seen = [0; 9];
        for _ in 0..300 {
            let chosen = spread.present();
            for _ in 0..9 {
                assert_eq!(spread.present(), chosen);
                spread.count(10, 100);
            }
            spread.count(10, 100);
            seen[chosen as usize] += 1;
        }
        assert!([2, 5, 7].iter().all(|at| seen[*at] > 50), "{seen:?}");
        assert_eq!(seen.iter().sum::<u32>(), 300);
        assert_eq!(seen[2] + seen[5] + seen[7], 300, "the others can't be served");
    }
}
