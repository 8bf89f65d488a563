//! The immutable list of all topics. Each topic change builds a new list for all shards.
//!
//! Only the [`TieringFlags`] and the [`Gauges`] in it change. A partition's shard publishes its
//! offsets in the latter, for any thread to read.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use hashbrown::HashTable;

use crate::types::{Handle, ShardId};

/// Bits of a handle that index the catalogue; the rest is the generation.
pub const HANDLE_INDEX_BITS: u32 = 20;

pub fn handle(index: u32, generation: u32) -> Handle {
    assert!(index < 1 << HANDLE_INDEX_BITS, "partition index {index} beyond the handle space");
    Handle((generation << HANDLE_INDEX_BITS) | index)
}

pub fn handle_index(handle: Handle) -> usize {
    (handle.0 & ((1 << HANDLE_INDEX_BITS) - 1)) as usize
}

macro_rules! gauges {
    ($($(#[doc = $doc:literal])* $name:ident),+ $(,)?) => {
        /// A partition's offsets and gauges as its shard last published them. Each is at most one
        /// event-loop iteration old, except that an append through the journal may show only with
        /// its commit. They are not read atomically together.
        #[derive(Debug, Default)]
        pub struct Gauges {
            $($(#[doc = $doc])* pub $name: AtomicI64,)+
            /// The last stable offset as of the last scrape, so that appends do not pay for it.
            pub scraped_last_stable: AtomicI64,
            /// Likewise, the offset after the last committed record.
            pub scraped_committed_end: AtomicI64,
            /// The bucket has the records before this offset.
            pub copied: AtomicI64,
            /// The partition stays offline until a person accepts the loss of its records.
            pub is_withheld: AtomicBool,
            /// The fields hold an open log's values. Otherwise they are placeholders or stale.
            is_open: AtomicBool,
        }

        /// A snapshot of [`Gauges`].
        #[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
        pub struct GaugeValues { $($(#[doc = $doc])* pub $name: i64,)+ }

        impl Gauges {
            /// Returns the values for display. They are zeros until the log is recovered.
            pub fn now(&self) -> GaugeValues {
                GaugeValues { $($name: self.$name.load(Ordering::Relaxed),)+ }
            }

            pub fn publish(&self, now: GaugeValues) {
                $(self.$name.store(now.$name, Ordering::Relaxed);)+
                self.is_open.store(now.state != STATE_NOT_OPEN, Ordering::Release);
            }
        }
    };
}

gauges! {
    /// Log start offset.
    start,
    /// Records before this offset are only in the object store.
    local_start,
    /// Base offset of the first segment.
    first_base,
    /// High watermark: the end of the records that a consumer may read.
    high_watermark,
    /// End of the records that have offsets.
    staged,
    /// End of the records that were written to the file.
    written,
    /// End of the durable records.
    durable,
    /// Leader epoch of new batches.
    epoch,
    /// Bytes of all `.log` files.
    bytes,
    segments,
    /// Crash recovery scans from here: everything below is durable and complete.
    recovery_point,
    /// Number of ranges known to be damaged on the disk, and the first offset in the first one.
    damaged,
    damaged_from,
    /// Records appended since the server's start.
    records_in,
    /// Bytes appended and fetched since the server's start, and their decayed sum: see `traffic`.
    bytes_in,
    bytes_out,
    heat,
    heated_at,
    /// 0 open, 1 read-only, 2 no space, 3 poisoned, 4 closed, 5 not open.
    state,
}

impl Gauges {
    /// Returns false while the partition awaits its recovery, and once it is offline. After true,
    /// this thread sees at least the values with which the log was opened.
    pub fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Acquire)
    }

    /// Returns the values of an open log. Whatever is persisted must come from here.
    pub fn if_open(&self) -> Option<GaugeValues> {
        self.is_open().then(|| self.now())
    }

    /// Marks the partition as offline. Its offsets stay, so a concurrent reader sees no zeros.
    pub fn set_offline(&self) {
        self.publish(GaugeValues { state: STATE_NOT_OPEN, ..self.now() });
    }
}

/// The `state` in the [`Gauges`] of a partition whose write or flush failed.
pub const STATE_POISONED: i64 = 3;
/// The `state` in the [`Gauges`] of a partition that no shard has open.
pub const STATE_NOT_OPEN: i64 = 5;

pub use crate::protocol::topics::STATE_NAMES;

#[derive(Clone, Debug)]
pub struct PartitionEntry {
    pub index: u32,
    pub handle: Handle,
    pub shard: ShardId,
    pub gauges: Arc<Gauges>,
}

#[derive(Clone, Debug, Default)]
pub struct TopicEntry {
    pub name: String,
    pub id: [u8; 16],
    /// The topic's config overrides, as name and value.
    pub configs: Vec<(String, String)>,
    pub partitions: Vec<PartitionEntry>,
    /// The shards to which partitions move at the next start, by partition.
    pub moves: BTreeMap<u32, ShardId>,
    /// All versions of a topic's entry share this.
    pub tiering: Arc<TieringFlags>,
}

impl TopicEntry {
    /// The shard of each partition after the pending moves.
    pub fn next_shards(&self) -> Vec<u16> {
        let next = |one: &PartitionEntry| self.moves.get(&one.index).unwrap_or(&one.shard).0;
        self.partitions.iter().map(next).collect()
    }

    pub fn has_config(&self, name: &str) -> bool {
        self.configs.iter().any(|(key, _)| key == name)
    }

    pub(crate) fn is_copied(&self) -> bool {
        self.tiering.is_copied.load(Ordering::Relaxed)
    }

    pub fn has_remote_acks(&self) -> bool {
        self.tiering.has_remote_acks.load(Ordering::Relaxed)
    }

    /// Changes these two in all catalogues at once. The control thread calls this before it has the
    /// shards open or alter the topic's partitions.
    pub fn set_tiering(&self, is_copied: bool, has_remote_acks: bool) {
        self.tiering.has_remote_acks.store(has_remote_acks, Ordering::Relaxed);
        self.tiering.is_copied.store(is_copied, Ordering::Relaxed);
    }
}

/// The settings of a topic for which the coordinator and the uploader cannot wait until they get
/// the next catalogue.
#[derive(Debug, Default)]
pub struct TieringFlags {
    is_copied: AtomicBool,
    has_remote_acks: AtomicBool,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    /// The partition does not exist, or no longer does.
    Stale,
    Shard(ShardId),
}

/// All topics at one moment. The indexes hold only numbers, so a copy for one more topic is cheap.
#[derive(Clone, Debug, Default)]
pub struct Catalogue {
    topics: Vec<Arc<TopicEntry>>,
    hasher: RandomState,
    /// Positions in `topics`.
    by_name: HashTable<u32>,
    by_id: HashTable<u32>,
    /// Indexed by [`handle_index`]. The number is the position of the partition's topic.
    owners: Vec<Option<(Handle, ShardId, u32)>>,
    partitions: usize,
}

impl Catalogue {
    pub fn new(topics: Vec<Arc<TopicEntry>>) -> Catalogue {
        let mut catalogue = Catalogue::default();
        topics.into_iter().for_each(|topic| catalogue.insert(topic));
        catalogue
    }

    /// Returns a copy with these topics added or replaced.
    pub fn with(&self, topics: impl IntoIterator<Item = Arc<TopicEntry>>) -> Catalogue {
        let mut catalogue = self.clone();
        topics.into_iter().for_each(|topic| catalogue.insert(topic));
        catalogue
    }

    fn insert(&mut self, topic: Arc<TopicEntry>) {
        let known = self.position(&topic.name);
        let position = known.unwrap_or(self.topics.len()) as u32;
        for partition in &topic.partitions {
            let at = handle_index(partition.handle);
            if self.owners.len() <= at {
                self.owners.resize(at + 1, None);
            }
            let before = self.owners[at].replace((partition.handle, partition.shard, position));
            self.partitions += usize::from(before.is_none());
        }
        if let Some(at) = known {
            self.topics[at] = topic;
            return;
        }
        let Catalogue { topics, hasher, by_name, by_id, .. } = self;
        let at = topics.len() as u32;
        topics.push(topic);
        let name_hash = |at: &u32| hasher.hash_one(topics[*at as usize].name.as_str());
        by_name.insert_unique(name_hash(&at), at, name_hash);
        let id_hash = |at: &u32| hasher.hash_one(topics[*at as usize].id);
        by_id.insert_unique(id_hash(&at), at, id_hash);
    }

    fn position(&self, name: &str) -> Option<usize> {
        let has_name = |at: &u32| self.topics[*at as usize].name == name;
        self.by_name.find(self.hasher.hash_one(name), has_name).map(|at| *at as usize)
    }

    pub fn topics(&self) -> &[Arc<TopicEntry>] {
        &self.topics
    }

    /// The number of partitions of all topics.
    pub fn partitions(&self) -> usize {
        self.partitions
    }

    /// The number of partitions of these topics, at most that of all.
    pub(crate) fn partitions_of<'a>(&self, names: impl Iterator<Item = &'a str>) -> usize {
        let known = names.filter_map(|name| self.topic(name));
        known.map(|topic| topic.partitions.len()).sum::<usize>().min(self.partitions)
    }

    pub fn topic(&self, name: &str) -> Option<&Arc<TopicEntry>> {
        self.position(name).map(|at| &self.topics[at])
    }

    pub fn topic_by_id(&self, id: [u8; 16]) -> Option<&Arc<TopicEntry>> {
        let has_id = |at: &u32| self.topics[*at as usize].id == id;
        self.by_id.find(self.hasher.hash_one(id), has_id).map(|at| &self.topics[*at as usize])
    }

    /// The topic of a partition, unless the handle is stale.
    #[inline]
    pub fn topic_of(&self, handle: Handle) -> Option<&TopicEntry> {
        let (current, _, position) = (*self.owners.get(handle_index(handle))?)?;
        (current == handle).then(|| &*self.topics[position as usize])
    }

    pub fn owner(&self, handle: Handle) -> Owner {
        match self.owners.get(handle_index(handle)).copied().flatten() {
            Some((current, shard, _)) if current == handle => Owner::Shard(shard),
            _ => Owner::Stale,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deleted_topics_handle_is_stale_for_its_successor() {
        let entry = |generation| {
            let partition = PartitionEntry {
                index: 0,
                handle: handle(7, generation),
                shard: ShardId(1),
                gauges: Arc::default(),
            };
            let (name, id, configs) = ("t".to_string(), [0; 16], Vec::new());
            Arc::new(TopicEntry {
                name,
                id,
                configs,
                partitions: vec![partition],
                ..Default::default()
            })
        };
        let before = Catalogue::new(vec![entry(3)]);
        let after = Catalogue::new(vec![entry(4)]);
        assert_eq!(before.owner(handle(7, 3)), Owner::Shard(ShardId(1)));
        assert_eq!(after.owner(handle(7, 3)), Owner::Stale);
        assert_eq!(after.owner(handle(8, 0)), Owner::Stale);
    }
}
