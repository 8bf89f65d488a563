//! The client's side of a fetch session: it sends only what has changed, and remembers what it was
//! told.

use std::collections::BTreeMap;

use ringlog_engine::format::batch::scan;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_wire::types::Micros;

use super::broker::{Broker, Key};
use crate::shard::harness::Wire;
use crate::support::kafka::{frame, response};

/// The newest version that names topics, and the newest one of all.
pub const BY_NAME: i16 = 12;
pub const BY_ID: i16 = 18;

/// A response, with its partitions in order.
#[derive(Debug)]
pub struct Reply {
    pub error: Code,
    pub session_id: i32,
    pub partitions: Vec<Fetched>,
    pub frame_len: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetched {
    pub key: Key,
    /// The position of the records in the frame is cleared.
    pub status: FetchedPartition,
    pub records: Vec<u8>,
}

impl Reply {
    pub fn indexes(&self) -> Vec<i32> {
        self.partitions.iter().map(|one| one.key.index).collect()
    }

    pub fn with_records(&self) -> Vec<i32> {
        let with_records = self.partitions.iter().filter(|one| !one.records.is_empty());
        with_records.map(|one| one.key.index).collect()
    }

    pub fn errors(&self) -> Vec<(i32, Code)> {
        self.partitions.iter().map(|one| (one.key.index, one.status.error_code)).collect()
    }
}

pub struct Consumer {
    pub wire: Wire,
    pub version: i16,
    /// The limits and the session of the next request.
    pub template: FetchRequest,
    /// The consumer's partitions and their fetch offsets.
    pub positions: BTreeMap<Key, FetchPartition>,
    /// The same as the session has it.
    pub sent: BTreeMap<Key, FetchPartition>,
}

impl Consumer {
    pub fn new(broker: &mut Broker, version: i16, keys: &[Key]) -> Consumer {
        let template = FetchRequest { session_epoch: 0, min_bytes: 1, ..Default::default() };
        let (wire, positions, sent) = (broker.served.connect(), BTreeMap::new(), BTreeMap::new());
        let mut consumer = Consumer { wire, version, template, positions, sent };
        keys.iter().for_each(|key| _ = consumer.assign(*key));
        consumer
    }

    /// Creates a consumer and its session, and reads all records.
    pub fn caught_up(broker: &mut Broker, version: i16, keys: &[Key]) -> Consumer {
        let mut consumer = Consumer::new(broker, version, keys);
        while !consumer.fetch(broker).partitions.is_empty() {}
        consumer
    }

    /// Adds a partition if it is new, and returns its position.
    pub fn assign(&mut self, key: Key) -> &mut FetchPartition {
        let key = if self.version > BY_NAME { key } else { Key { id: [0; 16], ..key } };
        self.positions.entry(key).or_insert(FetchPartition {
            partition: key.index,
            partition_max_bytes: 1 << 20,
            ..Default::default()
        })
    }

    pub fn unassign(&mut self, key: Key) {
        self.positions.remove(&key);
        self.positions.remove(&Key { id: [0; 16], ..key });
    }

    pub fn send(&mut self) {
        let mut request = self.template.clone();
        if request.session_epoch == 0 || request.session_epoch == -1 {
            self.sent.clear();
        }
        let changed = self.positions.iter().filter(|(key, one)| self.sent.get(key) != Some(one));
        for (key, position) in changed {
            let (topic, topic_id) = (key.topic.to_owned(), key.id);
            match request.topics.last_mut() {
                Some(last) if last.topic == topic && last.topic_id == topic_id => {
                    last.partitions.push(position.clone());
                }
                _ => {
                    let partitions = vec![position.clone()];
                    request.topics.push(FetchTopic { topic, topic_id, partitions });
                }
            }
        }
        for key in self.sent.keys().filter(|key| !self.positions.contains_key(key)) {
            let (topic, topic_id, partitions) = (key.topic.into(), key.id, vec![key.index]);
            request.forgotten_topics_data.push(ForgottenTopic { topic, topic_id, partitions });
        }
        self.sent = self.positions.clone();
        self.template.session_epoch += i32::from(self.template.session_epoch > 0);
        self.wire.raw(&frame(self.version, request, &[]));
    }

    /// Takes the response if it has arrived, without moving any position.
    pub fn poll(&mut self) -> Option<Reply> {
        let frame = self.wire.poll_frame()?;
        let response = response::<FetchRequest>(self.version, &frame);
        let FetchResponse { error_code: error, session_id, .. } = response;
        if self.template.session_epoch == 0 && session_id != 0 {
            (self.template.session_id, self.template.session_epoch) = (session_id, 1);
        }
        let mut partitions = Vec::new();
        for topic in response.responses {
            let is_topic = |key: &&Key| match self.version > BY_NAME {
                true => key.id == topic.topic_id,
                false => key.topic == topic.topic,
            };
            let first = *self.sent.keys().find(is_topic).expect("a topic that was asked for");
            for mut status in topic.partitions {
                let key = Key { index: status.partition_index, ..first };
                assert!(self.sent.contains_key(&key), "{key:?} was not asked for");
                let records = frame[std::mem::take(&mut status.records).range()].to_vec();
                partitions.push(Fetched { key, status, records });
            }
        }
        Some(Reply { error, session_id, partitions, frame_len: frame.len() })
    }

    /// Moves the positions behind the records of a response.
    pub fn consume(&mut self, reply: &Reply) {
        for one in &reply.partitions {
            if let Some(last) = scan(&one.records).last()
                && let Some(position) = self.positions.get_mut(&one.key)
            {
                position.fetch_offset = last.header.next_offset();
            }
        }
    }

    /// Waits up to 100 ms for the response.
    pub fn wait(&mut self, broker: &mut Broker) -> Option<Reply> {
        (0..100).find_map(|_| {
            broker.step(Micros(1_000));
            self.poll()
        })
    }

    /// Waits for the response and consumes it.
    pub fn receive(&mut self, broker: &mut Broker) -> Reply {
        let reply = self.wait(broker).expect("the fetch hangs");
        self.consume(&reply);
        reply
    }

    pub fn fetch(&mut self, broker: &mut Broker) -> Reply {
        self.send();
        self.receive(broker)
    }

    /// Sends a fetch that finds too little, and so waits for up to a minute.
    pub fn park(&mut self, broker: &mut Broker) {
        let before = std::mem::replace(&mut self.template.max_wait_ms, 60_000);
        self.send();
        self.template.max_wait_ms = before;
        assert!(self.wait(broker).is_none(), "the fetch did not wait");
    }
}
