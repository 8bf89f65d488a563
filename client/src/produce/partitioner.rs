//! Chooses the partition of each record.

use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use crate::core::partitioner::partition_for_key;

/// Maps a record's key to a partition.
pub trait Partitioner: Send + Sync {
    /// Returns a partition below `partitions`, the topic's partition count.
    fn partition(&self, key: &[u8], partitions: u32) -> u32;
}

/// Hashes keys to partitions. Keyless records stick to one partition for a batch, then move on
/// round-robin.
pub(crate) struct StickyPartitioner {
    /// `None` selects Kafka's default.
    partitioner: Option<Arc<dyn Partitioner>>,
    partitions: u32,
    /// The partitions that take keyless records, the current one first.
    rotation: VecDeque<u32>,
    /// Partitions taken out of the rotation after a storage error.
    excluded: Vec<u32>,
    /// Bytes sent to the current partition since it was chosen.
    bytes: usize,
}

impl StickyPartitioner {
    pub(crate) fn new(
        partitioner: Option<Arc<dyn Partitioner>>,
        partitions: u32,
        online: Vec<u32>,
    ) -> StickyPartitioner {
        // A random start spreads short-lived producers evenly.
        let start = RandomState::new().hash_one(0u8) as usize % online.len().max(1);
        let mut rotation = VecDeque::from(online);
        rotation.rotate_left(start);
        StickyPartitioner { partitioner, partitions, rotation, excluded: Vec::new(), bytes: 0 }
    }

    /// As in Kafka, a new partition count remaps most keys.
    pub(crate) fn add_partition(&mut self, is_online: bool) {
        if is_online {
            self.rotation.push_back(self.partitions);
        }
        self.partitions += 1;
    }

    pub(crate) fn by_key(&self, key: &[u8]) -> u32 {
        match &self.partitioner {
            Some(partitioner) => partitioner.partition(key, self.partitions),
            None => partition_for_key(key, self.partitions),
        }
    }

    /// The partition for a keyless record.
    pub(crate) fn current(&self) -> u32 {
        self.rotation.front().copied().unwrap_or(0)
    }

    /// Counts a record that went to [`Self::current`].
    pub(crate) fn count(&mut self, bytes: usize, batch_bytes: usize) {
        self.bytes += bytes;
        if self.bytes >= batch_bytes {
            self.rotate();
        }
    }

    pub(crate) fn rotate(&mut self) {
        self.bytes = 0;
        self.rotation.rotate_left(self.rotation.len().min(1));
    }

    /// Takes a partition out of the rotation, unless it is the last. Returns true if it did.
    pub(crate) fn exclude(&mut self, partition: u32) -> bool {
        let at = self.rotation.iter().position(|known| *known == partition);
        let removed =
            at.filter(|_| self.rotation.len() > 1).and_then(|at| self.rotation.remove(at));
        self.excluded.extend(removed);
        removed.is_some()
    }

    pub(crate) fn is_excluded(&self, partition: u32) -> bool {
        self.excluded.contains(&partition)
    }

    pub(crate) fn readmit_all(&mut self) {
        self.rotation.extend(self.excluded.drain(..));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_without_a_key_change_the_partition_only_after_a_batch() {
        let mut spread = StickyPartitioner::new(None, 9, vec![2, 5, 7]);
        let mut seen = [0; 9];
        for _ in 0..300 {
            let chosen = spread.current();
            for _ in 0..9 {
                assert_eq!(spread.current(), chosen);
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
