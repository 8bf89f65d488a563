//! Maps each group to its partition of `__consumer_offsets`, and tracks unavailable groups: those
//! in a missing or failed partition, and those that did not fit into memory. An unavailable group
//! is rejected; it must never look like a new group without offsets.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

use ringlog_kafka::Code;
use ringlog_kafka::stored::{OFFSETS_TOPIC, partition_of};

use super::budget::ADVICE;
use super::table::GroupTable;
use crate::errors::ErrorCode;
use crate::shard::internal::InternalError;

/// Kafka's retriable error for an unavailable group.
pub(super) const COORDINATOR_NOT_AVAILABLE: Code = Code(15);
/// The default of Kafka's `offsets.topic.num.partitions`, and the highest value that is inferred.
const BROKER_PARTITIONS: usize = 50;
const BROKER_PARTITIONS_MAX: usize = 1024;
const FILTER_BITS: usize = 1 << 21;

/// A 256 KiB Bloom filter of group names, with one hash function.
#[derive(Default)]
pub(super) struct NameFilter(Vec<u64>);

impl NameFilter {
    /// Returns a name's word index and bit mask.
    fn bit(name: &str) -> (usize, u64) {
        let mut hasher = DefaultHasher::new();
        hasher.write(name.as_bytes());
        let bit = hasher.finish() as usize % FILTER_BITS;
        (bit / 64, 1 << (bit % 64))
    }

    pub fn insert(&mut self, name: &str) {
        let (word, mask) = NameFilter::bit(name);
        self.0.resize(FILTER_BITS / 64, 0);
        self.0[word] |= mask;
    }

    pub fn contains(&self, name: &str) -> bool {
        !self.is_empty() && {
            let (word, mask) = NameFilter::bit(name);
            self.0[word] & mask != 0
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A lower bound of the number of names.
    pub fn len(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }
}

pub(super) struct Placement {
    /// The topic's local partition count, and the count that group names are hashed over.
    partitions: usize,
    hash_partitions: usize,
    /// Partitions that are not loaded, each with its error; `None` before the first attempt.
    unloaded: BTreeMap<usize, Option<InternalError>>,
    /// The last failure that was logged for each partition.
    logged: BTreeMap<usize, String>,
    /// Stored groups that did not fit into memory. A group that is in the table is complete.
    pub oversized: NameFilter,
}

impl Placement {
    pub fn new(partitions: usize) -> Placement {
        Placement {
            partitions,
            hash_partitions: partitions,
            unloaded: (0..partitions).map(|partition| (partition, None)).collect(),
            logged: BTreeMap::new(),
            oversized: NameFilter::default(),
        }
    }

    /// The partition of a group, or the reason why the group cannot be served.
    pub fn locate(&self, name: &str, table: &GroupTable) -> Result<usize, String> {
        if let Some(group) = table.get(name) {
            return Ok(group.partition);
        }
        let partition = partition_of(name, self.hash_partitions);
        let why = match self.unloaded.get(&partition) {
            Some(error) => error.as_ref().map_or("it is not loaded yet".into(), explained),
            None if partition >= self.partitions => "it is in no data directory".into(),
            None if self.oversized.contains(name) => {
                return Err(format!("the group is stored, but does not fit into memory: {ADVICE}"));
            }
            None => return Ok(partition),
        };
        Err(format!("the group is in {OFFSETS_TOPIC}-{partition}: {why}"))
    }

    /// True if every stored group is in the table.
    pub fn is_complete(&self) -> bool {
        self.unloaded.is_empty()
            && self.oversized.is_empty()
            && self.hash_partitions == self.partitions
    }

    pub fn loaded(&self) -> Vec<usize> {
        (0..self.partitions).filter(|partition| !self.unloaded.contains_key(partition)).collect()
    }

    /// The unloaded partitions, except those for which a retry cannot help.
    pub fn to_load(&self) -> Vec<usize> {
        let is_final = |error: &InternalError| {
            matches!(error.code, ErrorCode::MessageTooLarge | ErrorCode::ShuttingDown)
        };
        let due = self.unloaded.iter().filter(|(_, error)| !error.as_ref().is_some_and(is_final));
        due.map(|(partition, _)| *partition).collect()
    }

    pub fn set_loaded(&mut self, partition: usize) {
        self.unloaded.remove(&partition);
    }

    /// The caller removes the partition's groups from the table.
    pub fn set_failed(&mut self, partition: usize, error: InternalError) {
        if error.code != ErrorCode::ShuttingDown && self.logged.get(&partition) != Some(&error.why)
        {
            let why = explained(&error);
            tracing::error!(
                "{OFFSETS_TOPIC}-{partition}: its consumer groups are not served: {why}"
            );
            self.logged.insert(partition, error.why.clone());
        }
        self.unloaded.insert(partition, Some(error));
    }

    /// A broker's directory may lack the topic's last partitions, and does not record their count.
    /// This finds a count that hashes every loaded group to its partition. A few misplaced groups
    /// fit some count by chance, so unusual counts are tried only if other partitions are missing.
    pub fn infer_partitions(&mut self, table: &GroupTable) {
        let explains = |count: &usize| {
            *count >= self.partitions
                && table.iter().all(|(name, group)| partition_of(name, *count) == group.partition)
        };
        let likely = [self.hash_partitions, BROKER_PARTITIONS].into_iter();
        let unusual =
            (self.partitions..=BROKER_PARTITIONS_MAX).filter(|_| !self.unloaded.is_empty());
        let found = likely.chain(unusual).find(explains);
        if let Some(count) = found.filter(|count| *count != self.hash_partitions) {
            tracing::error!(
                "{OFFSETS_TOPIC} has {} partitions here, but its groups are spread over {count}: \
                 those of the other partitions are not served until their directories are added",
                self.partitions
            );
            self.hash_partitions = count;
        }
    }
}

fn explained(error: &InternalError) -> String {
    match error.code {
        ErrorCode::MessageTooLarge => format!("{}: give the server more memory", error.why),
        _ => error.why.clone(),
    }
}
