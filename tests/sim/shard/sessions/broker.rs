//! A simulated shard whose topics change. [`Broker`] plays the control thread and the cleaner.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{SyncSender, sync_channel};

use ringlog_engine::compaction::filter::FilterRules;
use ringlog_engine::compaction::{self, CompactionJob, Error, NewSegment, OldSegment, PassHost};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::index::IndexLimits;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::SimIo;
use ringlog_engine::log::Visibility;
use ringlog_engine::messages::{
    CompactionOrder, PartitionSpec, ToControl, ToDispatcher, ToShard, TopicSettings,
};
use ringlog_engine::metadata::catalogue;
use ringlog_engine::metadata::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use ringlog_kafka::messages::*;
use ringlog_kafka::{RecordsRange, TopicId};
use ringlog_wire::types::{Handle, Micros, Offset, ShardId};

use crate::shard::harness::{DATA_DIR, Setup, SimShard, Wire};
use crate::support::kafka::frame;

/// A partition as a client names it.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    pub topic: &'static str,
    pub id: TopicId,
    pub index: i32,
}

pub struct Broker {
    pub served: SimShard,
    pub settings: TopicSettings,
    topics: Vec<(&'static str, TopicEntry)>,
    handles_used: u32,
    /// The connection for appends and deletions, whose responses nobody reads.
    writer: Wire,
    unanswered: usize,
}

impl Broker {
    pub fn new(seed: u64, setup: Setup) -> Broker {
        let mut served = SimShard::create(seed, &Setup { kafka: true, partitions: 0, ..setup });
        let (writer, settings) = (served.connect(), TopicSettings::default());
        Broker { served, settings, topics: Vec::new(), handles_used: 0, writer, unanswered: 0 }
    }

    /// Creates a topic or adds partitions to it, and returns the new ones.
    pub fn add_partitions(&mut self, topic: &'static str, count: usize) -> Vec<Key> {
        let keys = (0..count).map(|_| self.open(topic, None)).collect();
        self.publish();
        keys
    }

    /// Adds a partition that has these batches already.
    pub fn add_partition_with(&mut self, topic: &'static str, batches: Vec<u8>) -> Key {
        let key = self.open(topic, Some(batches));
        self.publish();
        key
    }

    fn open(&mut self, topic: &'static str, batches: Option<Vec<u8>>) -> Key {
        self.handles_used += 1;
        let handle = catalogue::handle(self.handles_used, 1);
        if !self.topics.iter().any(|(name, _)| *name == topic) {
            let id = u128::from(self.handles_used).to_be_bytes();
            let entry = TopicEntry { name: topic.into(), id, ..Default::default() };
            self.topics.push((topic, entry));
        }
        let (_, entry) = self.topics.iter_mut().find(|(name, _)| *name == topic).unwrap();
        let (index, gauges) = (entry.partitions.len() as u32, Arc::default());
        let dir = dir_of(handle, topic, index as i32);
        let mut io = self.served.world.engine();
        let blocking = &mut BlockingFs::new(&mut io, Pool::new(1 << 20));
        blocking.create_dir(dir.parent().unwrap()).unwrap();
        ringlog_engine::log::create(blocking, &dir, uuid::Uuid::from_bytes(entry.id), 0).unwrap();
        if let Some(batches) = batches {
            self.served.world.write_file_durably(dir.join(file_name(0, FileKind::Log)), batches);
        }
        self.served.mail.send(ToShard::Open(
            Box::new(PartitionSpec {
                handle,
                dir,
                topic: topic.into(),
                index,
                settings: self.settings.clone(),
                clean: false,
                unflushed_max: None,
                shown: Visibility::Written,
                recovery_point: None,
                log_start: None,
                last_leader: None,
                first_new_producer: 0,
                gauges: Arc::clone(&gauges),
            }),
            None,
        ));
        entry.partitions.push(PartitionEntry { index, handle, shard: ShardId(0), gauges });
        self.served.turns(2);
        Key { topic, id: entry.id, index: index as i32 }
    }

    fn publish(&mut self) {
        let topics = self.topics.iter().map(|(_, entry)| Arc::new(entry.clone())).collect();
        self.served.mail.send(ToShard::Catalogue(Arc::new(Catalogue::new(topics))));
        self.served.turns(2);
    }

    pub fn delete_topic(&mut self, topic: &str) {
        let Some(at) = self.topics.iter().position(|(name, _)| *name == topic) else { return };
        let (_, entry) = self.topics.remove(at);
        self.publish();
        entry.partitions.iter().for_each(|one| self.served.mail.send(ToShard::Drop(one.handle)));
    }

    /// All partitions that exist.
    pub fn keys(&self) -> Vec<Key> {
        let of_topic = |&(topic, ref entry): &(_, TopicEntry)| {
            let id = entry.id;
            (0..entry.partitions.len() as i32).map(move |index| Key { topic, id, index })
        };
        self.topics.iter().flat_map(of_topic).collect()
    }

    pub fn partition(&self, key: Key) -> &PartitionEntry {
        let (_, entry) = self.topics.iter().find(|(_, entry)| entry.id == key.id).unwrap();
        &entry.partitions[key.index as usize]
    }

    pub fn take_offline(&mut self, key: Key) {
        let handle = self.partition(key).handle;
        self.served.mail.send(ToShard::Offline { handle, why: "its disk failed".into() });
    }

    /// Gives a partition the broker's present settings.
    pub fn alter(&mut self, key: Key) {
        let settings = Box::new(self.settings.clone());
        self.served.mail.send(ToShard::Alter(self.partition(key).handle, settings));
    }

    /// Sends a batch of one record with a value of this length, and does not wait for the ack.
    pub fn send(&mut self, key: Key, value_len: usize) {
        let mut builder = BatchBuilder::new();
        builder.append(Some(&[value_len as u8 % 2]), Some(&vec![b'v'; value_len]), &[], 1_000);
        let batch = builder.finish(Codec::None, None).unwrap();
        let records = RecordsRange { at: 0, len: batch.len() };
        let partition_data = vec![PartitionProduceData { index: key.index, records }];
        let topic = TopicProduceData { topic_id: key.id, partition_data, ..Default::default() };
        let request = ProduceRequest { acks: 1, topic_data: vec![topic], ..Default::default() };
        self.writer.raw(&frame(13, request, batch));
        self.unanswered += 1;
    }

    pub fn append(&mut self, key: Key, value_len: usize) {
        self.send(key, value_len);
        self.settle();
    }

    pub fn delete_records(&mut self, key: Key, offset: i64) {
        let partitions = vec![DeleteRecordsPartition { partition_index: key.index, offset }];
        let topics = vec![DeleteRecordsTopic { name: key.topic.into(), partitions }];
        self.writer.raw(&frame(2, DeleteRecordsRequest { topics, timeout_ms: 1_000 }, &[]));
        self.unanswered += 1;
    }

    /// Lets time pass, then runs a few event-loop iterations.
    pub fn step(&mut self, time: Micros) {
        self.served.world.advance(time);
        self.served.turns(2);
        while self.writer.poll_frame().is_some() {
            self.unanswered -= 1;
        }
        for message in std::mem::take(&mut self.served.heard) {
            let ToDispatcher::Control(ToControl::SaveStart { handle, .. }) = message else {
                continue;
            };
            let mut all = self.topics.iter().flat_map(|(_, entry)| &entry.partitions);
            let start = all.find(|one| one.handle == handle).map(|one| one.gauges.now().start);
            self.served.mail.send(ToShard::StartSaved(handle, start.and_then(Offset::new)));
        }
    }

    /// Runs until all appends and deletions are answered, and nothing was written for longer than
    /// any flush interval of these tests.
    pub fn settle(&mut self) {
        let mut quiet = 0;
        while quiet < 4 {
            let before = self.served.world.ops();
            self.step(Micros(2_000));
            let is_quiet = self.unanswered == 0 && self.served.world.ops() == before;
            quiet = if is_quiet { quiet + 1 } else { 0 };
        }
    }

    /// Compacts the closed segments of a partition. Returns the number of records removed.
    pub fn compact(&mut self, key: Key) -> u64 {
        let handle = self.partition(key).handle;
        let dir = dir_of(handle, key.topic, key.index);
        let mut io = self.served.world.engine();
        let blocking = &mut BlockingFs::new(&mut io, Pool::new(16 << 20));
        let mut cleaner = Cleaner { served: &mut self.served, handle, dir: &dir };
        let look = |to| CompactionOrder::Look { wants_producers: false, to };
        let log = cleaner.ask(look).or_else(|| cleaner.ask(look));
        let Some(log) = log.map(|log| log.closed).filter(|log| !log.is_unsound) else { return 0 };
        if log.segments.is_empty() || log.ends.last_stable < log.ends.growing {
            return 0;
        }
        let segments = log.segments.iter().map(|one| OldSegment {
            base: one.base,
            len: one.bytes,
            index_len: 0,
            time_index_len: 0,
        });
        let job = CompactionJob {
            dir: &dir,
            segments: &segments.collect::<Vec<_>>(),
            first_dirty: log.ends.start,
            rules: FilterRules {
                now_ms: 2_000,
                trusted_ms: 2_000,
                delete_retention_ms: 0,
                end: log.ends.growing,
            },
            producers: &HashMap::new(),
            segment_bytes: 1 << 20,
            index_limits: IndexLimits { interval_bytes: 4096, index_bytes_max: 1 << 20 },
            memory: 1 << 20,
            is_dry: false,
            asked: None,
        };
        compaction::run(blocking, &job, compaction::PassBudget::UNLIMITED, &mut cleaner)
            .map_or(0, |done| done.records.removed())
    }
}

/// Each partition has a data directory of its own, so that a topic's name can be used again.
fn dir_of(handle: Handle, topic: &str, index: i32) -> PathBuf {
    Path::new(DATA_DIR).join(format!("{:x}/{topic}-{index}", handle.0))
}

struct Cleaner<'a> {
    served: &'a mut SimShard,
    handle: Handle,
    dir: &'a Path,
}

impl Cleaner<'_> {
    fn order(&mut self, order: CompactionOrder) {
        self.served.mail.send(ToShard::Compact(self.handle, Box::new(order)));
        self.served.turns(2);
    }

    fn ask<T>(&mut self, order: impl FnOnce(SyncSender<T>) -> CompactionOrder) -> Option<T> {
        let (to, answer) = sync_channel(1);
        self.order(order(to));
        answer.try_recv().ok()
    }
}

impl PassHost<SimIo> for Cleaner<'_> {
    fn moved(&mut self, _: &mut BlockingFs<'_, SimIo>, _: u64) -> Result<(), Error> {
        Ok(())
    }

    fn exchange(
        &mut self,
        blocking: &mut BlockingFs<'_, SimIo>,
        old: &[OldSegment],
        new: &[NewSegment],
    ) -> Result<(), Error> {
        if self.ask(|to| CompactionOrder::Hold { old: old.to_vec(), to }) != Some(true) {
            return compaction::roll_back(blocking, self.dir).and(Err(Error::Changed));
        }
        compaction::commit(blocking, self.dir, new).unwrap();
        let exchange = |to| CompactionOrder::Exchange { old: old.to_vec(), new: new.to_vec(), to };
        assert_eq!(self.ask(exchange), Some(true));
        compaction::finish_swap(blocking, self.dir, old, new).unwrap();
        self.order(CompactionOrder::Release { are_named: true });
        Ok(())
    }
}
