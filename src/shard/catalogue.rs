//! The list of all topics, which every shard has. Such a list never changes: each change of a topic
//! makes a new list, and all shards get that.
//!
//! Only the [`Marks`] in it change. Each partition has some: its shard publishes the partition's
//! offsets there, and any thread may read them.

use std::collections::HashMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, OnceLock};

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

macro_rules! marks {
    ($($(#[doc = $doc:literal])* $name:ident),+ $(,)?) => {
        /// A partition's offsets as its owner last published them, read by any thread. Each of them
        /// is at most one turn old. They may be from different turns.
        #[derive(Debug, Default)]
        pub struct Marks { $($(#[doc = $doc])* pub $name: AtomicI64,)+ }

        /// A copy of [`Marks`].
        #[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
        pub struct MarksNow { $($(#[doc = $doc])* pub $name: i64,)+ }

        impl Marks {
            pub fn now(&self) -> MarksNow {
                MarksNow { $($name: self.$name.load(Ordering::Relaxed),)+ }
            }

            pub fn publish(&self, now: MarksNow) {
                $(self.$name.store(now.$name, Ordering::Relaxed);)+
            }
        }
    };
}

marks! {
    /// First offset a reader may ask for.
    start,
    /// Base offset of the first segment.
    first_base,
    /// End of the records that a consumer may read.
    high_watermark,
    /// End of the records that have offsets.
    staged,
    /// End of the records that were written to the file.
    written,
    /// End of the records that were flushed to the disk.
    durable,
    /// Leader epoch of new batches.
    epoch,
    /// Bytes of all `.log` files.
    bytes,
    segments,
    /// A scan after a crash starts here: everything below is flushed and complete.
    recovery_point,
    /// Number of ranges known to be damaged on the disk, and the first offset in the first one.
    damaged,
    damaged_from,
    /// Bytes of record batches that came in and went out since the server's start, and how busy
    /// that makes the partition: see `traffic`.
    bytes_in,
    bytes_out,
    heat,
    heated_at,
    /// 0 open, 1 read-only, 2 no space, 3 poisoned, 4 closed, 5 not open.
    state,
}

/// [`Marks`]'s `state` of a partition whose write or flush failed.
pub const STATE_POISONED: i64 = 3;
/// [`Marks`]'s `state` of a partition that no shard has open.
pub const STATE_NOT_OPEN: i64 = 5;

pub use crate::protocol::topics::STATE_NAMES;

#[derive(Clone, Debug)]
pub struct PartitionEntry {
    pub index: u32,
    pub handle: Handle,
    pub shard: ShardId,
    pub marks: Arc<Marks>,
}

#[derive(Clone, Debug)]
pub struct TopicEntry {
    pub name: String,
    pub id: [u8; 16],
    /// Overrides as given, name then value.
    pub configs: Vec<(String, String)>,
    pub partitions: Vec<PartitionEntry>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    /// No such partition, or not any more.
    Stale,
    Shard(ShardId),
}

/// All topics at one moment.
#[derive(Clone, Debug, Default)]
pub struct Catalogue {
    topics: Vec<Arc<TopicEntry>>,
    by_name: HashMap<String, usize>,
    /// Only Kafka's clients name topics by their ids, so this is made when one of them does.
    by_id: OnceLock<HashMap<[u8; 16], usize>>,
    /// By handle index.
    owners: Vec<Option<(Handle, ShardId)>>,
}

impl Catalogue {
    pub fn new(topics: Vec<Arc<TopicEntry>>) -> Catalogue {
        let by_name = topics.iter().enumerate().map(|(at, t)| (t.name.clone(), at)).collect();
        let mut owners = Vec::new();
        for partition in topics.iter().flat_map(|topic| &topic.partitions) {
            let at = handle_index(partition.handle);
            if owners.len() <= at {
                owners.resize(at + 1, None);
            }
            owners[at] = Some((partition.handle, partition.shard));
        }
        Catalogue { topics, by_name, by_id: OnceLock::new(), owners }
    }

    pub fn topics(&self) -> &[Arc<TopicEntry>] {
        &self.topics
    }

    pub fn topic(&self, name: &str) -> Option<&Arc<TopicEntry>> {
        self.by_name.get(name).map(|&at| &self.topics[at])
    }

    pub fn topic_by_id(&self, id: [u8; 16]) -> Option<&Arc<TopicEntry>> {
        let index = || self.topics.iter().enumerate().map(|(at, topic)| (topic.id, at)).collect();
        self.by_id.get_or_init(index).get(&id).map(|&at| &self.topics[at])
    }

    pub fn owner(&self, handle: Handle) -> Owner {
        match self.owners.get(handle_index(handle)).copied().flatten() {
            Some((current, shard)) if current == handle => Owner::Shard(shard),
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
                marks: Arc::default(),
            };
            let (name, id, configs) = ("t".to_string(), [0; 16], Vec::new());
            Arc::new(TopicEntry { name, id, configs, partitions: vec![partition] })
        };
        let before = Catalogue::new(vec![entry(3)]);
        let after = Catalogue::new(vec![entry(4)]);
        assert_eq!(before.owner(handle(7, 3)), Owner::Shard(ShardId(1)));
        assert_eq!(after.owner(handle(7, 3)), Owner::Stale);
        assert_eq!(after.owner(handle(8, 0)), Owner::Stale);
    }
}
