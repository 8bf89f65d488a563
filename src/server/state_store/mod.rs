//! A key-value store in a compacted internal topic. The caller keeps the state in memory, logs each
//! change with [`StateStore::put`], and acknowledges it only after [`StateStore::sync`]. After a
//! restart or a partition failure, [`StateStore::load`] replays the log.
//!
//! Partitions fail independently, and records are opaque to the store. `transport` reaches the
//! shards and the control thread; `replay` reads a partition; `placement` knows which are loaded.

mod placement;
mod replay;
#[cfg(test)]
pub(super) mod simulated;
mod transport;

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use crate::errors::ErrorCode;
use crate::format::batch::{Attributes, Codec, HEADER_LEN};
use crate::format::builder::{BatchBuilder, NewHeader};
use crate::messages::InternalTopic;
use crate::messages::internal::{InternalError, InternalRequest};
use crate::metadata::catalogue::{Catalogue, TopicEntry};
use crate::types::WallMs;
use transport::PendingResults;

pub(crate) use placement::StatePlacement;
pub(crate) use replay::{LoadedRecord, RecordKind};
pub(crate) use transport::{
    Clocks, Mailboxes, MonotonicMs, ServerLink, Simulation, StoreTransport,
};

/// Buffered records are appended at this size, which bounds the memory of a large change.
pub(crate) const BUFFER_BYTES: usize = 256 << 10;

#[derive(Copy, Clone, Debug)]
pub(crate) struct StoreLimits {
    pub append_bytes_max: usize,
    /// Limits a loaded batch, and its decompressed records. Exceeding it fails the load with
    /// `MessageTooLarge`.
    pub load_bytes_max: usize,
}

#[derive(Copy, Clone)]
pub(crate) struct NewRecord<'a> {
    pub key: &'a [u8],
    /// `None` is a tombstone.
    pub value: Option<&'a [u8]>,
    pub headers: &'a [NewHeader<'a>],
    pub timestamp: WallMs,
}

/// A partition's records for its next append. Each run of records of one transaction, or of none,
/// is one batch.
#[derive(Default)]
struct BufferedRecords {
    finished: Vec<u8>,
    last: BatchBuilder,
    /// The producer id and epoch of `last`, if it is transactional.
    producer: Option<(i64, i16)>,
}

impl BufferedRecords {
    fn len(&self) -> usize {
        self.finished.len() + self.last.plain_len()
    }

    fn push(&mut self, producer: Option<(i64, i16)>, record: NewRecord<'_>) {
        if producer != self.producer {
            self.finish_batch();
            self.producer = producer;
            if let Some((id, epoch)) = producer {
                // A valid batch with a producer id has a sequence, though the log ignores this one.
                self.last.producer(id, epoch, 0);
                self.last.attributes(Attributes(0).with_transactional(true));
            }
        }
        self.last.append(Some(record.key), record.value, record.headers, record.timestamp);
    }

    fn finish_batch(&mut self) {
        if !self.last.is_empty() {
            let batch = self.last.finish(Codec::None, None).expect("only compression fails");
            self.finished.extend_from_slice(batch);
            self.last.reset();
        }
    }
}

pub(crate) struct StateStore {
    transport: Rc<dyn StoreTransport>,
    spec: InternalTopic,
    limits: StoreLimits,
    /// Records that together exceed this go into separate appends.
    split_bytes: usize,
    /// `None` until the first append, if the topic did not exist.
    topic: Option<Arc<TopicEntry>>,
    /// The topic exists and has its settings.
    is_prepared: bool,
    /// Buffered records by partition.
    batches: BTreeMap<usize, BufferedRecords>,
    buffered_bytes: usize,
    /// The partitions that have an append in flight, and its results.
    in_flight: Option<(Vec<usize>, PendingResults)>,
    /// Partitions that failed since the last sync. Their records are dropped until the next one.
    failures: BTreeMap<usize, InternalError>,
}

impl StateStore {
    pub fn new(
        transport: Rc<dyn StoreTransport>,
        spec: InternalTopic,
        limits: StoreLimits,
        catalogue: &Catalogue,
    ) -> StateStore {
        let topic = catalogue.topic(spec.name).cloned();
        let has_settings = |it: &Arc<TopicEntry>| spec.settings.iter().all(|s| it.has_config(s.0));
        StateStore {
            transport,
            spec,
            limits,
            split_bytes: limits.append_bytes_max,
            is_prepared: topic.as_ref().is_some_and(has_settings),
            topic,
            batches: BTreeMap::new(),
            buffered_bytes: 0,
            in_flight: None,
            failures: BTreeMap::new(),
        }
    }

    pub fn transport(&self) -> &dyn StoreTransport {
        &*self.transport
    }

    /// A new topic gets one partition, so that one group commit covers all changes.
    pub fn partitions(&self) -> usize {
        self.topic.as_ref().map_or(1, |topic| topic.partitions.len())
    }

    /// Returns false if a client created or deleted the topic, which invalidates the state.
    pub fn is_current(&self, catalogue: &Catalogue) -> bool {
        let identity = |topic: &Arc<TopicEntry>| (topic.id, topic.partitions.len());
        match (catalogue.topic(self.spec.name), &self.topic) {
            (Some(created), None) => is_new(created),
            (found, known) => found.map(identity) == known.as_ref().map(identity),
        }
    }

    /// Keeps batches within limits that an operator has lowered. Otherwise a change with many
    /// records, such as a group's new assignment, would fail at every attempt.
    pub fn follow_settings(&mut self, catalogue: &Catalogue) {
        let settings = catalogue.topic(self.spec.name).into_iter().flat_map(|topic| &topic.configs);
        let limits =
            settings.filter(|(name, _)| name == "max.message.bytes" || name == "segment.bytes");
        let limits = limits.filter_map(|(_, value)| value.parse().ok());
        self.split_bytes = limits.fold(self.limits.append_bytes_max, usize::min);
    }

    /// Replays a partition into `apply`, in log order. Returns the number of corrupt ranges
    /// that were skipped.
    pub fn load(
        &self,
        partition: usize,
        apply: &mut dyn FnMut(LoadedRecord<'_>),
    ) -> Result<u64, InternalError> {
        let Some(topic) = &self.topic else { return Ok(0) };
        let partition = &topic.partitions[partition];
        replay::replay(self.transport(), partition, self.limits.load_bytes_max, apply)
    }

    pub fn fits(&self, record: NewRecord<'_>) -> bool {
        HEADER_LEN + len_max(record) <= self.limits.append_bytes_max
    }

    /// The bytes of key and value that fit into an append, for a record without headers.
    pub fn record_bytes_max(&self) -> usize {
        let empty = NewRecord { key: &[], value: None, headers: &[], timestamp: 0 };
        self.limits.append_bytes_max - HEADER_LEN - len_max(empty)
    }

    /// Buffers a record. May block on I/O, but only [`StateStore::sync`] reports errors.
    pub fn put(&mut self, partition: usize, record: NewRecord<'_>) {
        self.buffer(partition, None, record);
    }

    /// Like [`StateStore::put`], for a record that counts only if a marker commits it.
    pub fn put_in_transaction(
        &mut self,
        partition: usize,
        producer_id: i64,
        epoch: i16,
        record: NewRecord<'_>,
    ) {
        self.buffer(partition, Some((producer_id, epoch)), record);
    }

    fn buffer(&mut self, partition: usize, producer: Option<(i64, i16)>, record: NewRecord<'_>) {
        let buffered = self.batches.get(&partition);
        let starts_batch = buffered.is_some_and(|buffered| buffered.producer != producer);
        let len = len_max(record) + if starts_batch { HEADER_LEN } else { 0 };
        let append_len = buffered.map_or(0, BufferedRecords::len) + len;
        if append_len > self.split_bytes || self.buffered_bytes >= BUFFER_BYTES {
            self.start_sync();
            self.await_appends();
        }
        if !self.failures.contains_key(&partition) {
            self.batches.entry(partition).or_default().push(producer, record);
            self.buffered_bytes += len;
        }
    }

    /// Waits until all records are durable, and returns the partitions that failed. A failed
    /// partition holds a prefix of its records, possibly empty.
    pub fn sync(&mut self) -> BTreeMap<usize, InternalError> {
        self.start_sync();
        self.await_appends();
        std::mem::take(&mut self.failures)
    }

    /// Sends the buffered records without waiting, so that several stores can share a flush. At
    /// most one append per partition is in flight, so none can overtake a failed one.
    pub fn start_sync(&mut self) {
        self.await_appends();
        let mut batches = std::mem::take(&mut self.batches);
        batches.retain(|partition, _| !self.failures.contains_key(partition));
        self.buffered_bytes = 0;
        if batches.is_empty() {
            return;
        }
        let indexes: Vec<usize> = batches.keys().copied().collect();
        let topic = match self.prepare() {
            Ok(topic) => topic,
            Err(error) => {
                return self.failures.extend(indexes.iter().map(|at| (*at, error.clone())));
            }
        };
        let requests = batches.into_iter().map(|(index, mut records)| {
            records.finish_batch();
            let (partition, batch) = (&topic.partitions[index], records.finished);
            (partition.shard, InternalRequest::Append { handle: partition.handle, batch })
        });
        self.in_flight = Some((indexes, self.transport.submit(requests.collect())));
    }

    fn await_appends(&mut self) {
        let Some((indexes, results)) = self.in_flight.take() else { return };
        for (index, result) in indexes.into_iter().zip(results) {
            let Err(error) = result else { continue };
            // Except during shutdown, a later append may succeed.
            let is_final = error.code == ErrorCode::ShuttingDown;
            let error = if is_final { error } else { InternalError::storage(error.why) };
            self.failures.insert(index, error);
        }
    }

    fn prepare(&mut self) -> Result<Arc<TopicEntry>, InternalError> {
        if !self.is_prepared {
            let topic = self.transport.prepare(self.spec)?;
            let is_expected = match &self.topic {
                Some(known) => known.id == topic.id,
                None => is_new(&topic),
            };
            if !is_expected {
                return Err(InternalError::storage("a client has created or deleted the topic"));
            }
            self.topic.get_or_insert(topic);
            self.is_prepared = true;
        }
        Ok(self.topic.clone().expect("a prepared topic exists"))
    }
}

/// Returns true if a topic is as the store's first append would create it, whoever has.
fn is_new(topic: &TopicEntry) -> bool {
    matches!(&topic.partitions[..], [only] if only.gauges.now().staged == 0)
}

fn len_max(record: NewRecord<'_>) -> usize {
    BatchBuilder::record_len_max(Some(record.key), record.value, record.headers)
}

#[cfg(test)]
mod tests {
    use super::simulated::SimulatedServer;
    use super::*;
    use crate::io::sim::World;
    use crate::log::LogConfig;

    const TOPIC: InternalTopic = InternalTopic { name: "__state", settings: &[] };
    const LIMITS: StoreLimits = StoreLimits { append_bytes_max: 1 << 20, load_bytes_max: 1 << 20 };

    fn open(server: &Rc<SimulatedServer>, limits: StoreLimits) -> StateStore {
        StateStore::new(
            Rc::clone(server) as Rc<dyn StoreTransport>,
            TOPIC,
            limits,
            &server.catalogue,
        )
    }

    fn put(store: &mut StateStore, partition: usize, key: &[u8], value: &[u8]) {
        store.put(partition, NewRecord { key, value: Some(value), headers: &[], timestamp: 1 });
    }

    /// The records of a partition as `key=value`.
    fn loaded(store: &StateStore, partition: usize) -> Result<Vec<String>, InternalError> {
        let mut all = Vec::new();
        store.load(partition, &mut |record| {
            let text = |bytes| String::from_utf8_lossy(bytes).trim_end().to_owned();
            all.push(format!("{}={}", text(record.key), text(record.value.unwrap_or(b""))));
        })?;
        Ok(all)
    }

    #[test]
    fn what_was_synced_survives_a_power_cut_at_any_moment_under_any_policy() {
        let mut lost_unsynced = 0;
        for seed in (0..120).step_by(2) {
            let world = World::new(seed);
            let flush = ["os", "group", "interval:10ms"][seed as usize % 3].parse().unwrap();
            let direct = seed % 4 == 0;
            let log = LogConfig { flush, direct, segment_bytes: 300_000, ..LogConfig::default() };
            let server = SimulatedServer::create(&world, &[(TOPIC.name, 2)], &log);
            let mut store = open(&server, LIMITS);
            world.cut_after(seed);
            let (mut written, mut synced) = ([vec![], vec![]], [0, 0]);
            for round in 0..12 {
                // Some rounds exceed the buffer, and together they fill several segments.
                for number in 0..if round % 4 == 3 { 80 } else { 3 } {
                    let key = format!("{round}.{number}");
                    put(&mut store, number % 2, key.as_bytes(), &[b' '; 4000]);
                    written[number % 2].push(key + "=");
                }
                if !store.sync().is_empty() {
                    break;
                }
                synced = [written[0].len(), written[1].len()];
            }
            drop((store, server));
            world.power_cut();
            let store = open(&SimulatedServer::start(&world, &[(TOPIC.name, 2)], &log), LIMITS);
            world.faults(|faults| {
                (faults.short_read_per_mille, faults.eintr_per_mille) =
                    (if direct { 0 } else { 200 }, 100);
            });
            for partition in 0..2 {
                let found = loaded(&store, partition).unwrap();
                assert!(found.len() >= synced[partition], "seed {seed}: synced records are lost");
                assert!(written[partition].starts_with(&found), "seed {seed}: {found:?}");
                lost_unsynced += usize::from(found.len() < written[partition].len());
            }
        }
        assert!(lost_unsynced > 10, "the cuts hit only {lost_unsynced} appends");
    }

    #[test]
    fn an_append_waits_while_its_partition_has_too_much_unflushed_data() {
        let log = LogConfig { unsettled_bytes_max: 10_000, ..LogConfig::default() };
        let server = SimulatedServer::create(&World::new(5), &[(TOPIC.name, 1)], &log);
        let partition = &server.catalogue.topic(TOPIC.name).unwrap().partitions[0];
        let appends = [b"a", b"b", b"c"].map(|key| {
            let mut batch = BatchBuilder::new();
            batch.append(Some(key), Some(&[b' '; 9000]), &[], 1);
            let batch = batch.finish(Codec::None, None).unwrap().to_vec();
            (partition.shard, InternalRequest::Append { handle: partition.handle, batch })
        });
        assert!(server.exchange(appends.into()).iter().all(Result::is_ok));
        assert_eq!(loaded(&open(&server, LIMITS), 0).unwrap(), ["a=", "b=", "c="]);
    }

    #[test]
    fn a_full_disk_fails_a_sync_and_a_load_then_shows_what_the_log_has() {
        let world = World::new(6);
        let server = SimulatedServer::create(&world, &[(TOPIC.name, 1)], &LogConfig::default());
        let mut store = open(&server, LIMITS);
        put(&mut store, 0, b"kept", b"v");
        assert!(store.sync().is_empty());
        world.faults(|faults| faults.space_bytes = Some(0));
        put(&mut store, 0, b"lost", &[b' '; 200_000]);
        assert!(store.sync()[&0].why.contains("no space"));
        assert_eq!(loaded(&store, 0).unwrap(), ["kept=v"]);
    }

    #[test]
    fn an_offline_partition_fails_alone() {
        let server =
            SimulatedServer::create(&World::new(1), &[(TOPIC.name, 2)], &LogConfig::default());
        let mut store = open(&server, LIMITS);
        server.take_offline(TOPIC.name, 0);
        (0..2).for_each(|partition| put(&mut store, partition, b"k", b"v"));
        assert_eq!(store.sync().into_keys().collect::<Vec<_>>(), [0]);
        assert_eq!(loaded(&store, 0).unwrap_err().code, ErrorCode::KafkaStorageError);
        assert_eq!(loaded(&store, 1).unwrap(), ["k=v"]);
    }

    #[test]
    fn a_stopping_shard_refuses_requests_instead_of_leaving_them_unanswered() {
        let server =
            SimulatedServer::create(&World::new(2), &[(TOPIC.name, 1)], &LogConfig::default());
        let mut store = open(&server, LIMITS);
        server.stop();
        put(&mut store, 0, b"k", b"v");
        assert_eq!(store.sync()[&0].code, ErrorCode::ShuttingDown);
    }

    #[test]
    fn a_batch_beyond_the_memory_limit_fails_the_load_instead_of_being_skipped() {
        for codec in [Codec::None, Codec::Zstd] {
            let server =
                SimulatedServer::create(&World::new(3), &[(TOPIC.name, 1)], &LogConfig::default());
            let mut batch = BatchBuilder::new();
            batch.append(Some(b"k"), Some(&[b' '; 200_000]), &[], 1);
            server.append(TOPIC.name, 0, batch.finish(codec, None).unwrap());
            let small = open(&server, StoreLimits { load_bytes_max: 100_000, ..LIMITS });
            assert_eq!(loaded(&small, 0).unwrap_err().code, ErrorCode::MessageTooLarge);
            assert_eq!(loaded(&open(&server, LIMITS), 0).unwrap(), ["k="]);
        }
    }
}
