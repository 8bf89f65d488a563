//! Maps each key to its partition of an internal topic, and tracks the partitions that are not in
//! memory. A key in one of those is refused: it must never look like a new group or transactional
//! id.

use std::collections::BTreeMap;

use ringlog_kafka::stored::partition_of;

use super::MonotonicMs;
use crate::errors::ErrorCode;
use crate::messages::internal::InternalError;

/// Kafka's default partition count for both internal topics, and the highest one that is inferred.
const BROKER_PARTITIONS: usize = 50;
const BROKER_PARTITIONS_MAX: usize = 1024;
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
    /// `None` before the first attempt.
    why: Option<String>,
}

pub(crate) struct StatePlacement {
    topic: &'static str,
    /// Log messages call the topic's contents by this plural, such as "consumer groups".
    contents: &'static str,
    /// The topic's local partition count, and the count that keys are hashed over.
    partitions: usize,
    hash_partitions: usize,
    unloaded: BTreeMap<usize, Unloaded>,
    /// The last failure that was logged for each partition.
    logged: BTreeMap<usize, String>,
    /// `None` until the first load.
    reload_at: Option<MonotonicMs>,
}

impl StatePlacement {
    pub fn new(topic: &'static str, contents: &'static str, partitions: usize) -> StatePlacement {
        StatePlacement {
            topic,
            contents,
            partitions,
            hash_partitions: partitions,
            unloaded: (0..partitions).map(|partition| (partition, Unloaded::default())).collect(),
            logged: BTreeMap::new(),
            reload_at: None,
        }
    }

    /// The partition for a key that is not in memory. An error names it, and says why it is not
    /// served.
    pub fn locate(&self, key: &str) -> Result<usize, String> {
        let partition = partition_of(key, self.hash_partitions);
        let why = match self.unloaded.get(&partition) {
            Some(unloaded) => unloaded.why.as_deref().unwrap_or("it is not loaded yet"),
            None if partition >= self.partitions => "it is in no data directory",
            None => return Ok(partition),
        };
        Err(format!("{}-{partition}: {why}", self.topic))
    }

    /// True if every partition is in memory.
    pub fn is_complete(&self) -> bool {
        self.unloaded.is_empty() && self.hash_partitions == self.partitions
    }

    /// True if keys that this server has served are no longer in memory.
    pub fn is_reloading(&self) -> bool {
        self.unloaded.values().any(|unloaded| unloaded.was_loaded)
    }

    pub fn loaded(&self) -> Vec<usize> {
        (0..self.partitions).filter(|partition| !self.unloaded.contains_key(partition)).collect()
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

    /// The caller removes the partition's keys from memory.
    pub fn set_failed(&mut self, partition: usize, InternalError { code, why }: &InternalError) {
        let is_too_large = *code == ErrorCode::MessageTooLarge;
        let advice = if is_too_large { ": give the server more memory" } else { "" };
        let (topic, contents, why) = (self.topic, self.contents, format!("{why}{advice}"));
        if *code != ErrorCode::ShuttingDown && self.logged.get(&partition) != Some(&why) {
            tracing::error!("{topic}-{partition}: its {contents} are not served: {why}");
            self.logged.insert(partition, why.clone());
        }
        let is_final = is_too_large || *code == ErrorCode::ShuttingDown;
        let was_loaded = self.unloaded.get(&partition).is_none_or(|known| known.was_loaded);
        self.unloaded.insert(partition, Unloaded { is_final, was_loaded, why: Some(why) });
    }

    /// A broker's directory may lack the topic's last partitions, and does not record their count.
    /// This finds a count that hashes all loaded `keys` to their partitions. A few misplaced keys
    /// fit some count by chance, so unusual counts are tried only if other partitions are missing.
    pub fn infer_partitions<'a, K>(&mut self, keys: impl Fn() -> K)
    where
        K: Iterator<Item = (&'a str, usize)>,
    {
        let explains = |count: &usize| {
            *count >= self.partitions
                && keys().all(|(key, partition)| partition_of(key, *count) == partition)
        };
        let likely = [self.hash_partitions, BROKER_PARTITIONS].into_iter();
        let unusual =
            (self.partitions..=BROKER_PARTITIONS_MAX).filter(|_| !self.unloaded.is_empty());
        let found = likely.chain(unusual).find(explains);
        if let Some(count) = found.filter(|count| *count != self.hash_partitions) {
            let StatePlacement { topic, contents, partitions, .. } = self;
            tracing::error!(
                "{topic} has {partitions} partitions here, but its {contents} are spread over \
                 {count}: those of the other partitions are not served until their directories \
                 are added"
            );
            self.hash_partitions = count;
        }
    }
}
