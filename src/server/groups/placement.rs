//! Knows the partition of `__consumer_offsets` that holds each group, and the groups that cannot be
//! served: those of a partition that is missing or has failed, and those that did not fit into
//! memory. Such a group is refused. It must never look like a new group without offsets.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

use ringlog_kafka::Code;
use ringlog_kafka::stored::{OFFSETS_TOPIC, partition_of};

use super::budget::ADVICE;
use super::table::GroupTable;
use crate::errors::ErrorCode;
use crate::shard::internal::InternalError;

/// Kafka's error for a group that cannot be served now. Clients try again.
pub(super) const COORDINATOR_NOT_AVAILABLE: Code = Code(15);
/// Kafka's `offsets.topic.num.partitions`: its default, and the greatest that is looked for.
const BROKER_PARTITIONS: usize = 50;
const BROKER_PARTITIONS_MAX: usize = 1024;
const FILTER_BITS: usize = 1 << 21;

/// A set of names in 256 KiB, however many there are. It may claim a name that was not inserted.
#[derive(Default)]
pub(super) struct NameFilter(Vec<u64>);

impl NameFilter {
    /// The position of a name's word, and its bit there.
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

    /// The number of names, or somewhat less.
    pub fn len(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }
}

pub(super) struct Placement {
    /// The partitions of the topic here, and the number among which the groups are spread.
    partitions: usize,
    hash_partitions: usize,
    /// The partitions that are not loaded. `None` stands for one that was not tried yet.
    unloaded: BTreeMap<usize, Option<InternalError>>,
    /// The last failure that was logged for each partition.
    logged: BTreeMap<usize, String>,
    /// Groups that have records and did not fit into memory. Those in the table are complete.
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

    /// The partitions that are worth loading: neither more memory nor an end of a stop will come.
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

    /// A broker's directory may lack the topic's last partitions, and nothing in it says how many
    /// there are. Then this finds a number that puts every loaded group where it was found. A few
    /// misplaced groups fit some number by chance, so unusual ones count only beside other gaps.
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
