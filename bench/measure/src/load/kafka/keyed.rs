//! Builds the payloads of a keyed load, as Kafka's Java producer would send them.
//!
//! A record belongs to the partition that murmur2 of its key selects. A request to a leader has
//! `--batch` records of that leader's partitions, in one batch for each partition. Every request
//! therefore has the same number of records, which the clients rely on when they count.

use std::collections::BTreeMap;
use std::io;

use ringlog_client::internals::partition_for_key;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_kafka::RecordsRange;
use ringlog_kafka::messages::PartitionProduceData;

use crate::load::address::ServerAddr;
use crate::load::batches::{BatchSet, distinct_bytes, now_ms};
use crate::load::records::RecordGenerator;

/// Each partition gets at least this many distinct records, so that chance leaves none out.
const RECORDS_PER_PARTITION: usize = 16;
/// Maximum bytes that those records may take, over all partitions.
const RECORDS_BYTES_MAX: usize = 256 << 20;
/// A leader counts as unreachable by keys if none of this many in a row belongs to it.
const KEYS_TRIED: usize = 1 << 20;

pub struct Requests {
    /// Each entry has all batches of one request, one after another.
    pub payloads: BatchSet,
    /// The partitions of each request, with the places of their batches in its payload.
    pub partition_data: Vec<Vec<PartitionProduceData>>,
}

pub(super) struct Splitter<'a> {
    batches: &'a BatchSet,
    leaders: &'a [ServerAddr],
    source: RecordGenerator<'a>,
    /// Number of records without a key so far. They go to the partitions round-robin.
    unkeyed: usize,
}

impl<'a> Splitter<'a> {
    /// The requests get the same kind of records as `batches`.
    pub fn new(batches: &'a BatchSet, leaders: &'a [ServerAddr]) -> io::Result<Self> {
        Ok(Self { batches, leaders, source: RecordGenerator::open(&batches.records)?, unkeyed: 0 })
    }

    pub fn requests(&mut self, leader: ServerAddr) -> io::Result<Requests> {
        let records = &self.batches.records;
        let (mut all, mut partition_data, mut plain) = (Vec::new(), Vec::new(), 0);
        for _ in 0..self.count(leader) {
            let (mut payload, mut data) = (Vec::new(), Vec::new());
            for (index, mut builder) in self.fill(leader)? {
                plain += builder.plain_len();
                let batch = builder.finish(records.codec(), None)?;
                let records = RecordsRange { at: payload.len(), len: batch.len() };
                payload.extend_from_slice(batch);
                data.push(PartitionProduceData { index, records });
            }
            all.push(payload);
            partition_data.push(data);
        }
        Ok(Requests { payloads: BatchSet::new(records, all, plain), partition_data })
    }

    /// Number of distinct requests to a leader: its share of the records, and at least one.
    fn count(&self, leader: ServerAddr) -> usize {
        let (batch, partitions) = (self.batches.records_each as usize, self.leaders.len());
        let record_bytes = self.batches.plain_each.div_ceil(batch);
        let each = RECORDS_PER_PARTITION.max(distinct_bytes(partitions) / record_bytes);
        let for_all_partitions = (partitions * each).min(RECORDS_BYTES_MAX / record_bytes);
        let records = for_all_partitions.max(self.batches.all.len() * batch);
        let own = self.leaders.iter().filter(|other| **other == leader).count();
        (records * own).div_ceil(partitions * batch)
    }

    /// Draws the records of one request, into a builder for each of their partitions.
    fn fill(&mut self, leader: ServerAddr) -> io::Result<BTreeMap<i32, BatchBuilder>> {
        let mut builders = BTreeMap::<i32, BatchBuilder>::new();
        let (mut key, mut value, now_ms) = (Vec::new(), Vec::new(), now_ms());
        for _ in 0..self.batches.records_each {
            let partition = self.draw_key(leader, &mut key)?;
            value.clear();
            self.source.value(&mut value);
            let key = (!key.is_empty()).then_some(&key[..]);
            builders.entry(partition).or_default().append(key, Some(&value), &[], now_ms);
        }
        Ok(builders)
    }

    /// Draws keys until one belongs to `leader`, and returns its partition.
    fn draw_key(&mut self, leader: ServerAddr, key: &mut Vec<u8>) -> io::Result<i32> {
        for _ in 0..KEYS_TRIED {
            key.clear();
            self.source.key(key);
            let partition = if key.is_empty() {
                self.unkeyed += 1;
                self.unkeyed % self.leaders.len()
            } else {
                partition_for_key(key, self.leaders.len() as u32) as usize
            };
            if self.leaders[partition] == leader {
                return Ok(partition as i32);
            }
        }
        Err(io::Error::other(format!(
            "no key belongs to a partition of the broker at {leader}: raise --key"
        )))
    }
}
