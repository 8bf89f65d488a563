//! The state of one transactional id, its transitions, and its record.
//!
//! ```text
//! Empty -> Ongoing -> PrepareCommit -> CompleteCommit -> Ongoing ...
//!                  `> PrepareAbort  -> CompleteAbort  -> Ongoing ...
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ringlog_kafka::Code;
use ringlog_kafka::messages::TopicPartitions;
use ringlog_kafka::stored::TransactionStatus::{self, *};
use ringlog_kafka::stored::{OFFSETS_TOPIC, StoredTransaction};

use crate::metadata::catalogue::Catalogue;
use crate::server::state_store::{Clocks, MonotonicMs};
use crate::types::WallMs;

/// The last epoch that a producer gets. The one above it is kept for fencing that producer.
const EPOCH_MAX: i16 = i16::MAX - 1;
/// The `transaction.version` under which the end of a transaction raises the epoch (KIP-890).
const VERSION_2: i16 = 2;

// Upper bounds of the heap bytes of an id with its index entries, of a topic in a transaction, and
// of a partition with its queued marker.
const ID_BYTES: usize = 768;
const TOPIC_BYTES: usize = 640;
const PARTITION_BYTES: usize = 192;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct ProducerEpoch {
    pub id: i64,
    pub epoch: i16,
}

impl ProducerEpoch {
    /// True if the producer needs a new id instead of its next epoch.
    pub fn is_exhausted(self) -> bool {
        self.epoch >= EPOCH_MAX
    }

    pub fn is_usable(self) -> bool {
        self.epoch <= EPOCH_MAX
    }

    pub fn raised(self) -> ProducerEpoch {
        ProducerEpoch { epoch: self.epoch.saturating_add(1), ..self }
    }
}

/// The effect of a transaction's end on the producer's epoch.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum EpochChange {
    /// The old protocol keeps it.
    Keep,
    /// The producer continues with the next epoch, or with `next_id` if it has none left.
    Raise { next_id: Option<i64> },
    /// The producer is shut out.
    Fence,
}

/// The owner of a request's producer id and epoch.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Claim {
    Current,
    /// The producer has not learnt of its last epoch change, and may be repeating a request.
    Predecessor,
}

#[derive(Clone, Debug)]
pub(super) struct Transaction {
    /// The id's partition of `__transaction_state`.
    pub state_partition: usize,
    /// While the transaction is prepared, this is what its markers carry.
    pub producer: ProducerEpoch,
    /// The same producer's previous id and epoch, until it begins its next transaction.
    pub predecessor: Option<ProducerEpoch>,
    /// The producer ids before and after an epoch overflow.
    previous_id: Option<i64>,
    next_id: Option<i64>,
    pub status: TransactionStatus,
    pub timeout_ms: i32,
    version: i16,
    pub partitions: BTreeMap<Rc<str>, BTreeSet<i32>>,
    pub started_at: WallMs,
    pub updated_at: WallMs,
    /// When an ongoing transaction began or was loaded, or when a finished id became idle.
    pub since: MonotonicMs,
    /// The markers of a prepared transaction that are not durable yet.
    pub markers_left: usize,
    /// A server that is lost may have acked later steps. The producer must get a new id before it
    /// continues, or it could commit a transaction of which a part is missing.
    pub is_outdated: bool,
    /// Its producer commits offsets of a topic with `remote.acks`. This is not logged.
    pub has_remote_offsets: bool,
    /// Only a refused abort makes its outdated producer ask for a new id. This is not logged.
    pub refuses_abort: bool,
    /// Its topics that have had `remote.acks` while it was open. This is not logged.
    pub remote_topics: Vec<Rc<str>>,
}

impl Transaction {
    /// The state after InitProducerId.
    pub fn new(
        state_partition: usize,
        producer: ProducerEpoch,
        timeout_ms: i32,
        clocks: Clocks,
    ) -> Transaction {
        Transaction {
            state_partition,
            producer,
            predecessor: None,
            previous_id: None,
            next_id: None,
            status: Empty,
            timeout_ms,
            version: 0,
            partitions: BTreeMap::new(),
            started_at: -1,
            updated_at: clocks.wall,
            since: clocks.now,
            markers_left: 0,
            is_outdated: false,
            has_remote_offsets: false,
            refuses_abort: false,
            remote_topics: Vec::new(),
        }
    }

    /// Returns `None` for a state that no coordinator writes. An ongoing transaction gets its whole
    /// timeout again, so that an outage aborts nothing.
    pub fn from_stored(
        state_partition: usize,
        stored: StoredTransaction,
        clocks: Clocks,
    ) -> Option<Transaction> {
        let producer = ProducerEpoch { id: stored.producer_id, epoch: stored.producer_epoch };
        let status = TransactionStatus::from_id(stored.status)?;
        if producer.id < 0 || producer.epoch < 0 || matches!(status, Dead | PrepareEpochFence) {
            return None;
        }
        let other_id = |id: i64| (id >= 0 && id != producer.id).then_some(id);
        let mut loaded = Transaction {
            previous_id: other_id(stored.previous_producer_id),
            status,
            version: stored.client_transaction_version,
            started_at: stored.start_timestamp,
            updated_at: stored.last_update_timestamp,
            ..Transaction::new(state_partition, producer, stored.timeout_ms, clocks)
        };
        if loaded.is_prepared() {
            loaded.next_id = other_id(stored.next_producer_id);
        }
        if loaded.is_finished() {
            loaded.since -= clocks.trusted.saturating_sub(loaded.updated_at).clamp(0, i64::MAX / 2);
        } else {
            for TopicPartitions { topic, partitions } in stored.partitions.unwrap_or_default() {
                loaded.partitions.entry(topic.into()).or_default().extend(partitions);
            }
        }
        if loaded.decision().is_some() && loaded.version >= VERSION_2 {
            loaded.predecessor = match producer.epoch {
                0 => loaded.previous_id.map(|id| ProducerEpoch { id, epoch: EPOCH_MAX }),
                epoch => Some(ProducerEpoch { epoch: epoch - 1, ..producer }),
            };
        }
        Some(loaded)
    }

    pub fn to_stored(&self) -> StoredTransaction {
        let topics = self.partitions.iter().map(|(topic, indexes)| TopicPartitions {
            topic: topic.to_string(),
            partitions: indexes.iter().copied().collect(),
        });
        StoredTransaction {
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            timeout_ms: self.timeout_ms,
            status: self.status as i8,
            partitions: (self.status != Empty).then(|| topics.collect()),
            last_update_timestamp: self.updated_at,
            start_timestamp: self.started_at,
            previous_producer_id: self.previous_id.unwrap_or(-1),
            next_producer_id: self.next_id.unwrap_or(-1),
            client_transaction_version: self.version,
            ..StoredTransaction::default()
        }
    }

    /// True if the outcome is decided, but some markers may be missing.
    pub fn is_prepared(&self) -> bool {
        matches!(self.status, PrepareCommit | PrepareAbort)
    }

    /// True if the id has no open transaction.
    pub fn is_finished(&self) -> bool {
        self.status != Ongoing && !self.is_prepared()
    }

    /// Whether the last transaction commits, once that is decided.
    pub fn decision(&self) -> Option<bool> {
        match self.status {
            PrepareCommit | CompleteCommit => Some(true),
            PrepareAbort | CompleteAbort => Some(false),
            _ => None,
        }
    }

    /// The producer id and epoch of the ongoing transaction, or else of the next one.
    pub fn current(&self) -> ProducerEpoch {
        self.next_id.map_or(self.producer, |id| ProducerEpoch { id, epoch: 0 })
    }

    pub fn producer_ids(&self) -> impl Iterator<Item = i64> + use<> {
        [Some(self.producer.id), self.previous_id, self.next_id].into_iter().flatten()
    }

    pub fn identify(&self, claimed: ProducerEpoch) -> Result<Claim, Code> {
        if claimed == self.current() && claimed.is_usable() {
            Ok(Claim::Current)
        } else if Some(claimed) == self.predecessor {
            Ok(Claim::Predecessor)
        } else if self.producer_ids().any(|id| id == claimed.id) {
            Err(Code::PRODUCER_FENCED)
        } else {
            Err(Code::INVALID_PRODUCER_ID_MAPPING)
        }
    }

    /// True if the state is outdated, and the lost server may have known this producer as its own.
    pub fn is_outdated_for(&self, claimed: ProducerEpoch) -> bool {
        let oldest = self.predecessor.unwrap_or(self.producer);
        self.is_outdated && (claimed.id, claimed.epoch) >= (oldest.id, oldest.epoch)
    }

    pub fn contains(&self, topic: &str, index: i32) -> bool {
        self.partitions.get(topic).is_some_and(|indexes| indexes.contains(&index))
    }

    /// For each of the transaction's topics, other than that of the offsets, whether it has
    /// `remote.acks`.
    pub fn remote_acks<'a>(&'a self, catalogue: &'a Catalogue) -> impl Iterator<Item = bool> + 'a {
        let names = self.partitions.keys().filter(|name| &name[..] != OFFSETS_TOPIC);
        names.map(|name| catalogue.topic(name).is_some_and(|topic| topic.has_remote_acks()))
    }

    /// True if no step of the transaction is acked before the bucket has it.
    pub fn is_all_remote(&self, catalogue: &Catalogue) -> bool {
        self.remote_acks(catalogue).min() == Some(true)
    }

    /// Its topics that have `remote.acks` now.
    pub fn find_remote_topics(&self, catalogue: &Catalogue) -> Vec<Rc<str>> {
        let names = self.partitions.keys().filter(|name| &name[..] != OFFSETS_TOPIC);
        let is_remote =
            |name: &&Rc<str>| catalogue.topic(name).is_some_and(|it| it.has_remote_acks());
        names.filter(is_remote).cloned().collect()
    }

    /// True if `remote.acks` was turned off for one of its topics.
    pub fn is_released(&self, catalogue: &Catalogue) -> bool {
        let mut topics = self.remote_topics.iter().filter_map(|name| catalogue.topic(name));
        topics.any(|topic| !topic.has_remote_acks())
    }

    pub fn partition_count(&self) -> usize {
        self.partitions.values().map(BTreeSet::len).sum()
    }

    /// The transaction's partitions of `__consumer_offsets`.
    pub fn offsets_partitions(&self) -> impl Iterator<Item = usize> {
        let indexes = self.partitions.get(OFFSETS_TOPIC).into_iter().flatten();
        indexes.filter_map(|index| usize::try_from(*index).ok())
    }

    pub fn heap_bytes(&self, id: &str) -> usize {
        let names: usize = self.partitions.keys().map(|name| TOPIC_BYTES + name.len()).sum();
        ID_BYTES + id.len() + names + PARTITION_BYTES * self.partition_count()
    }

    /// An upper bound of the record's key and value, in this state and in those that follow it.
    pub fn record_bytes(&self, id: &str) -> usize {
        let names: usize = self.partitions.keys().map(|name| name.len() + 8).sum();
        128 + id.len() + names + 4 * self.partition_count()
    }

    /// Begins a transaction, unless one is ongoing, and adds the partitions to it.
    pub fn add(&mut self, partitions: &[(&str, i32)], is_version_2: bool, clocks: Clocks) {
        if self.status != Ongoing {
            (self.status, self.predecessor) = (Ongoing, None);
            (self.started_at, self.since) = (clocks.wall, clocks.now);
        }
        self.version = if is_version_2 { VERSION_2 } else { 0 };
        self.updated_at = clocks.wall;
        for &(topic, index) in partitions {
            match self.partitions.get_mut(topic) {
                Some(indexes) => drop(indexes.insert(index)),
                None => drop(self.partitions.insert(topic.into(), [index].into())),
            }
        }
    }

    /// Decides the outcome. A fence is stored as the old protocol's, so that after a restart too
    /// the fenced producer is not taken for a predecessor.
    pub fn prepare(&mut self, commit: bool, change: EpochChange, clocks: Clocks) {
        if self.status != Ongoing {
            self.started_at = clocks.wall;
        }
        self.status = if commit { PrepareCommit } else { PrepareAbort };
        (self.version, self.predecessor, self.updated_at) = (0, None, clocks.wall);
        if let EpochChange::Raise { next_id } = change {
            (self.version, self.predecessor) = (VERSION_2, Some(self.producer));
            self.next_id = next_id;
        }
        if change != EpochChange::Keep {
            self.producer = self.producer.raised();
        }
    }

    /// Finishes a prepared transaction whose markers are all durable.
    pub fn complete(&mut self, clocks: Clocks) {
        self.status = if self.status == PrepareCommit { CompleteCommit } else { CompleteAbort };
        if let Some(id) = self.next_id.take() {
            self.previous_id = Some(self.producer.id);
            self.producer = ProducerEpoch { id, epoch: 0 };
        }
        self.partitions.clear();
        (self.updated_at, self.since) = (clocks.wall, clocks.now);
    }
}
