//! Maps each transactional id to its partition of `__transaction_state`, and tracks the partitions
//! that are not in memory. An id in one of those is refused: it must never look like a new id.

use std::collections::BTreeMap;

use ringlog_kafka::Code;
use ringlog_kafka::stored::{TRANSACTIONS_TOPIC, partition_of};

use super::table::TransactionTable;
use crate::errors::ErrorCode;
use crate::server::state_store::MonotonicMs;
use crate::shard::internal::InternalError;

/// The default of Kafka's `transaction.state.log.num.partitions`.
const BROKER_PARTITIONS: usize = 50;
/// The minimum interval between reloads of failed partitions.
const RELOAD_EVERY_MS: i64 = 1000;
/// A load blocks the thread, so the pause after it is at least this many times its duration.
const RELOAD_PAUSE_FACTOR: i64 = 10;

#[derive(Default)]
struct Unloaded {
    /// Another load cannot help.
    is_final: bool,
    /// The partition was in memory before an append failed.
    was_loaded: bool,
}

pub(super) struct StatePlacement {
    /// The topic's local partition count, and the count that ids are hashed over.
    partitions: usize,
    hash_partitions: usize,
    unloaded: BTreeMap<usize, Unloaded>,
    /// The last failure that was logged for each partition.
    logged: BTreeMap<usize, String>,
    /// `None` until the first load.
    reload_at: Option<MonotonicMs>,
}

impl StatePlacement {
    pub fn new(partitions: usize) -> StatePlacement {
        let unloaded = (0..partitions).map(|partition| (partition, Unloaded::default())).collect();
        let (hash_partitions, logged) = (partitions, BTreeMap::new());
        StatePlacement { partitions, hash_partitions, unloaded, logged, reload_at: None }
    }

    /// The partition for an id that is not in the table.
    pub fn locate(&self, id: &str) -> Result<usize, Code> {
        let partition = partition_of(id, self.hash_partitions);
        let is_served = partition < self.partitions && !self.unloaded.contains_key(&partition);
        if is_served { Ok(partition) } else { Err(Code::COORDINATOR_NOT_AVAILABLE) }
    }

    /// True if every stored id is in the table.
    pub fn is_complete(&self) -> bool {
        self.unloaded.is_empty() && self.hash_partitions == self.partitions
    }

    /// True if ids that this server has coordinated are missing from the table.
    pub fn is_reloading(&self) -> bool {
        self.unloaded.values().any(|unloaded| unloaded.was_loaded)
    }

    /// When the next load is due, if any is.
    pub fn load_at(&self) -> Option<MonotonicMs> {
        self.to_load().next().map(|_| self.reload_at.unwrap_or(0))
    }

    pub fn to_load(&self) -> impl Iterator<Item = usize> {
        self.unloaded.iter().filter(|(_, one)| !one.is_final).map(|(partition, _)| *partition)
    }

    /// Schedules the next load. The first reload is not delayed.
    pub fn on_load_finished(&mut self, began: MonotonicMs, now: MonotonicMs) {
        let pause_ms = RELOAD_EVERY_MS.max(RELOAD_PAUSE_FACTOR * (now - began));
        self.reload_at = Some(if self.reload_at.is_some() { now + pause_ms } else { now });
    }

    pub fn set_loaded(&mut self, partition: usize) {
        self.unloaded.remove(&partition);
    }

    /// The caller removes the partition's ids from the table.
    pub fn set_failed(&mut self, partition: usize, InternalError { code, why }: &InternalError) {
        if *code != ErrorCode::ShuttingDown && self.logged.get(&partition) != Some(why) {
            let is_too_large = *code == ErrorCode::MessageTooLarge;
            let advice = if is_too_large { ": give the server more memory" } else { "" };
            tracing::error!(
                "{TRANSACTIONS_TOPIC}-{partition}: its transactions are not served: {why}{advice}"
            );
            self.logged.insert(partition, why.clone());
        }
        let loaded = Unloaded { is_final: false, was_loaded: true };
        self.unloaded.entry(partition).or_insert(loaded).is_final =
            matches!(code, ErrorCode::MessageTooLarge | ErrorCode::ShuttingDown);
    }

    /// A broker's directory may lack the topic's last partitions, and does not record their count.
    /// Takes a broker's default if only that hashes every loaded id to its partition.
    pub fn infer_partitions(&mut self, table: &TransactionTable) {
        let explains =
            |count| table.iter().all(|(id, one)| partition_of(id, count) == one.state_partition);
        if self.hash_partitions < BROKER_PARTITIONS
            && !explains(self.hash_partitions)
            && explains(BROKER_PARTITIONS)
        {
            tracing::error!(
                "{TRANSACTIONS_TOPIC} has {} partitions here, but its ids are spread over \
                 {BROKER_PARTITIONS}: those of the other partitions are not served until their \
                 directories are added",
                self.partitions
            );
            self.hash_partitions = BROKER_PARTITIONS;
        }
    }
}
