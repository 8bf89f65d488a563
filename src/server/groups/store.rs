//! Reads and writes `__consumer_offsets`, the compacted topic that holds the groups.
//!
//! It does so as a client of its own server. These records then take the way of all others, with
//! the same flushes, recovery and compaction, and the shards need no second way into their logs.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use ringlog_kafka::stored::{OFFSETS_TOPIC, Stored, StoredGroup};

use super::Topics;
use crate::client::{Connection, Options};
use crate::format::batch::{Codec, Found};
use crate::format::builder::BatchBuilder;
use crate::format::stored::scan;
use crate::format::unpack::Unpacker;
use crate::protocol::api::Request;
use crate::protocol::error::{Detail, ErrorBody};
use crate::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use crate::protocol::produce::ProduceRequest;
use crate::protocol::topics::{AlterRequest, CreateRequest};
use crate::server::DECOMPRESSED_BYTES_MAX;
use crate::shard::catalogue::{PartitionEntry, TopicEntry};
use crate::types::{AckLevel, ShardId, WallMs};

/// The topic's own settings, so that the server's defaults for other topics do not apply. Segments
/// are small because the active one is never compacted, and every start reads it.
const SETTINGS: [(&str, &str); 5] = [
    ("cleanup.policy", "compact"),
    ("flush.policy", "group"),
    ("max.message.bytes", "1048588"),
    ("message.timestamp.type", "LogAppendTime"),
    ("segment.bytes", "16777216"),
];
const BATCH_BYTES_MAX: usize = 1 << 20;
/// Bytes that a batch with one record has beside the key and the value, at most.
const BATCH_OVERHEAD: usize = 128;
const FETCH_BYTES: u32 = 1 << 20;
/// The key of the record by which a broker commits a transaction.
const COMMIT_MARKER: [u8; 4] = [0, 0, 0, 1];

pub struct Store<'a> {
    addresses: &'a [SocketAddr],
    topics: Topics,
    /// `None` until the first record is appended, if the server had no such topic.
    topic: Option<Arc<TopicEntry>>,
    connections: HashMap<u16, Connection>,
    /// The topic is known to exist and to be compacted.
    is_prepared: bool,
}

impl<'a> Store<'a> {
    pub fn new(addresses: &'a [SocketAddr], topics: Topics) -> Store<'a> {
        let topic = topics.now().topic(OFFSETS_TOPIC).cloned();
        Store { addresses, topics, topic, connections: HashMap::new(), is_prepared: false }
    }

    /// Gives all records of the topic to `replay`, those of one group in their order.
    pub fn read(&mut self, replay: &mut dyn FnMut(Stored)) -> Result<(), String> {
        let Some(topic) = self.topic.clone() else { return Ok(()) };
        for partition in &topic.partitions {
            let unpacker = Unpacker::new(DECOMPRESSED_BYTES_MAX);
            let mut reading = Reading { unpacker, open: HashMap::new(), unreadable: 0 };
            let mut offset = partition.marks.now().start;
            while let Some(next) = self.read_from(partition, offset, &mut reading, replay)? {
                offset = next;
            }
            if reading.unreadable > 0 {
                tracing::error!(
                    "{OFFSETS_TOPIC}-{}: {} places are damaged or are no records of groups, so \
                     some groups may go on at older offsets; `ringlog verify` says more",
                    partition.index,
                    reading.unreadable
                );
            }
        }
        Ok(())
    }

    /// Reads one fetch, and gives the offset behind it. `None`: the log ends here.
    fn read_from(
        &mut self,
        partition: &PartitionEntry,
        offset: i64,
        reading: &mut Reading,
        replay: &mut dyn FnMut(Stored),
    ) -> Result<Option<i64>, String> {
        let (handle, max_bytes) = (partition.handle, FETCH_BYTES);
        let parts = Parts::List(&[FetchPart { handle, offset, last_epoch: -1, max_bytes }]);
        let isolation = Isolation::ReadUncommitted;
        let request = FetchRequest { max_bytes, min_bytes: 0, max_wait_ms: 0, isolation, parts };
        let response = self.call(partition.shard, &request)?.response::<FetchResponse>();
        let part = response.map_err(|error| error.to_string())?.parts[0];
        if part.head.error != 0 {
            let error = ErrorBody::parse(part.head.error, part.bytes).map_err(|e| e.to_string())?;
            let Detail::Damage { next, .. } = error.detail else {
                return Err(error.message.into());
            };
            reading.unreadable += 1;
            return Ok(Some(next.max(offset + 1)));
        }
        let mut next = offset + 1;
        for batch in scan(part.bytes) {
            if !batch.crc_ok() {
                // Its offsets cannot be trusted either, so they do not move the next fetch.
                reading.unreadable += 1;
                continue;
            }
            reading.batch(&batch, replay);
            next = next.max(batch.header.next_offset());
        }
        Ok((!part.bytes.is_empty() && next < part.head.high_watermark).then_some(next))
    }

    /// Appends records, and returns when they are on the disk.
    pub fn append(&mut self, records: Vec<Stored>, now: WallMs) -> Result<(), String> {
        let id = self.topics.now().topic(OFFSETS_TOPIC).map(|topic| topic.id);
        if id != self.topic.as_ref().map(|topic| topic.id) {
            return Err("it was deleted or created by a client, and is read again".into());
        }
        if records.is_empty() {
            return Ok(());
        }
        let topic = self.prepared()?;
        let mut batches: BTreeMap<usize, BatchBuilder> = BTreeMap::new();
        for record in records {
            let at = record.partition(topic.partitions.len());
            let (partition, batch) = (&topic.partitions[at], batches.entry(at).or_default());
            let room = self.connection(partition.shard)?.batches_bytes_max().min(BATCH_BYTES_MAX);
            let (key, value) = fitted(record, room - BATCH_OVERHEAD);
            let len = BatchBuilder::record_len_max(Some(&key), value.as_deref(), &[]);
            if !batch.is_empty() && batch.plain_len() + len > room {
                self.produce(partition, batch)?;
            }
            batch.append(Some(&key), value.as_deref(), &[], now);
        }
        batches.iter_mut().try_for_each(|(at, batch)| self.produce(&topic.partitions[*at], batch))
    }

    fn produce(&mut self, to: &PartitionEntry, batch: &mut BatchBuilder) -> Result<(), String> {
        let batches = batch.finish(Codec::None, None).map_err(|error| error.to_string())?;
        self.call(
            to.shard,
            &ProduceRequest { handle: to.handle, ack: AckLevel::Durable, batches },
        )?;
        batch.reset();
        Ok(())
    }

    /// Creates the topic. One that a broker has left gets its settings, which it came without.
    fn prepared(&mut self) -> Result<Arc<TopicEntry>, String> {
        let name = OFFSETS_TOPIC;
        let has_settings =
            |topic: &TopicEntry| topic.configs.iter().any(|one| one.0 == SETTINGS[0].0);
        match &self.topic {
            Some(topic) if self.is_prepared || has_settings(topic) => return Ok(Arc::clone(topic)),
            Some(_) => {
                let changes = SETTINGS.map(|(key, value)| (key, Some(value))).into();
                self.call(ShardId(0), &AlterRequest { name, changes })?
            }
            None => {
                let configs = SETTINGS.into();
                self.call(ShardId(0), &CreateRequest { name, partitions: 1, configs })?
            }
        };
        (self.topic, self.is_prepared) = (self.topics.now().topic(name).cloned(), true);
        self.topic.clone().ok_or_else(|| "it was deleted while it was being created".into())
    }

    fn call<'r>(&mut self, to: ShardId, request: &impl Request<'r>) -> Result<&Connection, String> {
        let connection = self.connection(to)?;
        connection.call(request).map_err(|error| error.to_string())?;
        Ok(connection)
    }

    fn connection(&mut self, shard: ShardId) -> Result<&mut Connection, String> {
        let vacant = match self.connections.entry(shard.0) {
            Entry::Occupied(open) => return Ok(open.into_mut()),
            Entry::Vacant(vacant) => vacant,
        };
        let mut address = self.addresses[usize::from(shard.0)];
        if address.ip().is_unspecified() {
            let (v4, v6) = (Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into());
            address.set_ip(if address.is_ipv4() { v4 } else { v6 });
        }
        let options = Options { client_name: "ringlog groups".into(), ..Options::default() };
        let opened = Connection::open(&address.to_string(), &options);
        Ok(vacant.insert(opened.map_err(|error| error.to_string())?))
    }
}

/// The key and the value of a record. A group that is too large for a batch is stored without its
/// members, who then have to join again after a restart.
fn fitted(record: Stored, bytes_max: usize) -> (Vec<u8>, Option<Vec<u8>>) {
    let (key, value) = (record.key(), record.value());
    let is_too_large = key.len() + value.as_ref().map_or(0, Vec::len) > bytes_max;
    match record {
        Stored::Group(name, Some(group)) if is_too_large => {
            let group = StoredGroup { members: Vec::new(), leader: None, protocol: None, ..group };
            (key, Stored::Group(name, Some(group)).value())
        }
        _ => (key, value),
    }
}

/// The state of reading one partition.
struct Reading {
    unpacker: Unpacker,
    /// Offsets that a broker's transactions wrote and have not committed yet, by producer.
    open: HashMap<i64, Vec<Stored>>,
    unreadable: u64,
}

impl Reading {
    fn batch(&mut self, batch: &Found<'_>, replay: &mut dyn FnMut(Stored)) {
        let header = &batch.header;
        let Ok(mut records) = self.unpacker.open(batch) else { return self.unreadable += 1 };
        while let Some(unpacked) = records.next() {
            let Ok(unpacked) = unpacked else { return self.unreadable += 1 };
            let (key, value) = (unpacked.record.key.unwrap_or_default(), unpacked.record.value);
            if header.is_control() {
                let ended = self.open.remove(&header.producer_id).filter(|_| key == COMMIT_MARKER);
                ended.into_iter().flatten().for_each(&mut *replay);
                continue;
            }
            match Stored::parse(key, value) {
                Ok(Some(record)) if header.is_transactional() => {
                    self.open.entry(header.producer_id).or_default().push(record);
                }
                Ok(record) => record.into_iter().for_each(&mut *replay),
                Err(_) => self.unreadable += 1,
            }
        }
    }
}
