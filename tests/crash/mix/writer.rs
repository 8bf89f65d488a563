//! Producers of one partition, in both protocols. They pipeline, break their own connections, and
//! if they are idempotent send again what has no ack. The ledger gets what they take for an ack.

use std::collections::VecDeque;
use std::rc::Rc;

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::sim::Prng;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, RecordsRange};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::error::{Detail, ErrorBody};
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse};
use ringlog_wire::protocol::offsets::FlushRequest;
use ringlog_wire::protocol::produce::{ProduceResponse, request_head};
use ringlog_wire::types::{AckLevel, Handle, Micros};

use super::ledger::{Life, Promise};
use super::{KEYS, LOGS, PLAIN, Scene};
use crate::settings::process::REFUSALS;
use crate::support::kafka::{frame, produced};
use crate::support::simulated::Response;
use crate::transactions::client::{Client, is_retriable, until};

const COMPRESSED: [Codec; 4] = [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

const PRODUCE_VERSION: i16 = 11;
/// The number of batches that Kafka's clients keep in flight.
const KAFKA_DEPTH_MAX: u64 = 5;
const NATIVE_RETRIABLE: [ErrorCode; 4] =
    [ErrorCode::StaleHandle, ErrorCode::NotOwner, ErrorCode::ShuttingDown, ErrorCode::Overloaded];

/// How a producer behaves.
#[derive(Copy, Clone, Debug)]
pub struct Habits {
    pub log: usize,
    pub is_native: bool,
    /// Otherwise it sends no batch twice.
    pub is_idempotent: bool,
    pub batches: u64,
    pub depth: u64,
    pub records_max: u64,
    pub padding_max: u64,
    pub pause_us_max: u64,
}

impl Habits {
    /// A Kafka producer that sends three batches, each right after the ack of the one before.
    pub fn one_at_a_time(log: usize) -> Habits {
        Habits {
            log,
            is_native: false,
            is_idempotent: true,
            batches: 3,
            depth: 1,
            records_max: 3,
            padding_max: 80,
            pause_us_max: 0,
        }
    }
}

struct Unacked {
    /// The batch's number in the ledger.
    batch: usize,
    sequence: i32,
    records: i32,
    bytes: Vec<u8>,
    /// The log's sequence is past it. It is acked once a later ack or a flush shows its level.
    is_held: bool,
}

enum Answer {
    Acked(Promise),
    /// With the sequence that the log expects, if it says so.
    OutOfOrder(Option<i32>),
    Failed,
    Refused,
}

struct Writer {
    scene: Rc<Scene>,
    client: Client,
    prng: Prng,
    habits: Habits,
    shard: usize,
    id: i64,
    epoch: i16,
    sequence: i32,
    unacked: VecDeque<Unacked>,
    /// The newest batch of this epoch that is acked.
    last_acked: Option<usize>,
    life: Life,
    /// These two belong to the native connection.
    handle: Option<Handle>,
    is_confirmed: bool,
}

pub async fn run_writer(scene: Rc<Scene>, mut prng: Prng, mut habits: Habits) {
    let request = InitProducerIdRequest::default();
    let given = Client::new(&scene.network).call(0, 4, request, |it| it.error_code).await.unwrap();
    scene.ledger().producer_id_given(given.producer_id);
    let client = if habits.is_native { Client::native } else { Client::new }(&scene.network);
    habits.depth = if habits.is_native { habits.depth } else { habits.depth.min(KAFKA_DEPTH_MAX) };
    let mut writer = Writer {
        scene: Rc::clone(&scene),
        client,
        prng: Prng::new(prng.draw()),
        habits,
        shard: scene.network.leader(LOGS[habits.log]),
        id: given.producer_id,
        epoch: given.producer_epoch,
        sequence: 0,
        unacked: VecDeque::new(),
        last_acked: None,
        life: Life::default(),
        handle: None,
        is_confirmed: false,
    };
    let (gate, mut pass) = (&scene.writer_gate, None);
    while writer.habits.batches > 0 || !writer.unacked.is_empty() {
        if pass.is_none() {
            pass = Some(until(|| (!gate.is_closed.get()).then(|| Rc::clone(&gate.unacked))).await);
        }
        if writer.round().await.is_none() {
            writer.disconnect();
            scene.network.back_off().await;
        }
        pass.take_if(|_| writer.unacked.is_empty());
        scene.network.sleep(Micros(prng.below(habits.pause_us_max))).await;
    }
}

impl Writer {
    fn disconnect(&mut self) {
        self.client.disconnect(self.shard);
        let leader = self.scene.network.leader(LOGS[self.habits.log]);
        self.scene.count_if(std::mem::replace(&mut self.shard, leader) != leader, "new leaders");
        (self.handle, self.is_confirmed) = (None, false);
        self.unacked.iter_mut().for_each(|unacked| unacked.is_held = false);
        self.unacked.retain(|_| self.habits.is_idempotent);
    }

    /// Sends batches and takes their answers. Returns `None` if it needs a new connection.
    async fn round(&mut self) -> Option<()> {
        let life = self.scene.ledger().life(self.habits.log);
        if std::mem::replace(&mut self.life, life) != life {
            self.disconnect();
        }
        if self.habits.is_native && self.handle.is_none() {
            self.handle = Some(self.look_up().await?);
        }
        while self.habits.batches > 0 && (self.unacked.len() as u64) < self.habits.depth {
            self.add_batch();
        }
        // The client library sends one batch at a time until the log is known to know its id.
        let first = self.unacked.iter().take_while(|unacked| unacked.is_held).count();
        let may_pipeline = self.is_confirmed || !self.habits.is_native;
        let end = if may_pipeline { self.unacked.len() } else { self.unacked.len().min(first + 1) };
        for at in first..end {
            let frame = self.frame(at);
            self.client.send(self.shard, &frame).await;
        }
        if end - first > 1 && self.prng.below(4) == 0 {
            self.scene.network.sleep(Micros(self.prng.below(3000))).await;
            self.scene.count("broken connections");
            return None;
        }
        let (is_all_sent, mut failure) = (end == self.unacked.len(), None);
        for _ in first..end {
            let response = self.client.receive(self.shard).await?;
            // The answers behind a failure follow from it.
            failure = failure.or_else(|| self.take(self.parse(&response)));
        }
        if (is_all_sent || failure.is_some()) && self.unacked.front().is_some_and(|it| it.is_held) {
            let flush = FlushRequest { handle: self.handle? };
            self.client.call_native(self.shard, &flush).await?.ok()?;
            self.release_held(true);
        }
        failure.map_or(Some(()), |failure| self.recover(failure))
    }

    async fn look_up(&mut self) -> Option<Handle> {
        let (topic, index) = LOGS[self.habits.log];
        let request = MetadataRequest::Names(vec![topic]);
        let body = self.client.call_native(self.shard, &request).await?.ok()?;
        let topics = MetadataResponse::parse(&body).unwrap().topics;
        topics[0].partitions.get(index as usize).map(|partition| partition.handle)
    }

    fn add_batch(&mut self) {
        let Habits { log, records_max, padding_max, .. } = self.habits;
        let (prng, mut ledger) = (&mut self.prng, self.scene.ledger());
        let keys: Vec<u8> =
            (0..=prng.below(records_max)).map(|_| KEYS + prng.below(8) as u8).collect();
        let batch = ledger.new_batch(log, keys.clone(), prng.below(padding_max) as usize);
        let (mut builder, time_ms) = (BatchBuilder::new(), self.scene.network.world.wall_ms());
        if self.habits.is_idempotent {
            builder.producer(self.id, self.epoch, self.sequence);
        }
        for (index, key) in keys.iter().enumerate() {
            builder.append(Some(&[*key]), Some(&ledger.value(batch, index)), &[], time_ms);
        }
        let (sequence, records) = (self.sequence, keys.len() as i32);
        let codec = COMPRESSED.get(prng.below(16) as usize).copied().unwrap_or(Codec::None);
        let bytes = builder.finish(codec, None).unwrap().to_vec();
        self.unacked.push_back(Unacked { batch, sequence, records, bytes, is_held: false });
        (self.sequence, self.habits.batches) = (sequence + records, self.habits.batches - 1);
    }

    fn frame(&mut self, at: usize) -> Vec<u8> {
        let bytes = &self.unacked[at].bytes;
        if let Some(handle) = self.handle {
            let levels = [AckLevel::Policy, AckLevel::Policy, AckLevel::Durable, AckLevel::Written];
            let level = levels[self.prng.below(4) as usize];
            return [&request_head(handle, level, 0, bytes.len())[..], bytes].concat();
        }
        let ((name, index), records) =
            (LOGS[self.habits.log], RecordsRange { at: 0, len: bytes.len() });
        let partition_data = vec![PartitionProduceData { index, records }];
        let topic = TopicProduceData { name: name.into(), partition_data, ..Default::default() };
        let request = ProduceRequest { acks: -1, topic_data: vec![topic], ..Default::default() };
        frame(PRODUCE_VERSION, request, bytes)
    }

    fn parse(&self, frame: &[u8]) -> Answer {
        // Only "plain" always has a flush policy that acks durably.
        let is_durable = PLAIN.contains(&self.habits.log) || self.scene.has_remote_acks;
        let (error, next) = if self.habits.is_native {
            let Response { error, body, .. } = Response::parse(frame);
            if error == 0 {
                let ProduceResponse { base, level_met, .. } = Message::parse(&body).unwrap();
                let (is_durable, base) = (level_met == AckLevel::Durable, Some(base.get()));
                return Answer::Acked(Promise { is_durable, base });
            }
            match ErrorBody::parse(error, &body).unwrap().detail {
                Detail::Sequence { epoch, next } if epoch == self.epoch => (error, Some(next)),
                _ => (error, None),
            }
        } else {
            match produced(PRODUCE_VERSION, frame)[0] {
                (0, base) => return Answer::Acked(Promise { is_durable, base: Some(base) }),
                (error, _) => (error, None),
            }
        };
        match ErrorCode::from_code(error) {
            Some(ErrorCode::DuplicateSequenceNumber) => {
                Answer::Acked(Promise { is_durable, base: None })
            }
            Some(ErrorCode::OutOfOrderSequenceNumber) => Answer::OutOfOrder(next),
            Some(code) if REFUSALS.contains(&code) && LOGS[self.habits.log].0 == "t" => {
                Answer::Refused
            }
            Some(ErrorCode::PolicyViolation)
                if self.scene.network.history.borrow().may_refuse_producers =>
            {
                self.scene.count("refused producers");
                Answer::Refused
            }
            Some(code) if NATIVE_RETRIABLE.contains(&code) => Answer::Failed,
            _ if is_retriable(Code(error)) => Answer::Failed,
            code => panic!("an append to {:?} fails with {code:?}", LOGS[self.habits.log]),
        }
    }

    /// Takes the answer to the oldest batch in flight, and returns it if it is a failure.
    fn take(&mut self, answer: Answer) -> Option<Answer> {
        let unacked = self.unacked.iter_mut().find(|unacked| !unacked.is_held).unwrap();
        match answer {
            Answer::Acked(promise) => {
                self.release_held(promise.is_durable);
                self.ack_oldest(promise);
            }
            Answer::OutOfOrder(Some(next)) if next >= unacked.sequence + unacked.records => {
                unacked.is_held = true;
            }
            failure => return Some(failure),
        }
        self.is_confirmed = true;
        None
    }

    fn release_held(&mut self, is_durable: bool) {
        while self.unacked.front().is_some_and(|unacked| unacked.is_held) {
            self.ack_oldest(Promise { is_durable, base: None });
            self.scene.count("forgotten duplicates");
        }
    }

    fn ack_oldest(&mut self, promise: Promise) {
        let batch = self.unacked.pop_front().unwrap().batch;
        self.scene.ledger().acked(batch, self.life, promise);
        self.scene.count_if(promise.is_durable, "durable acks");
        self.last_acked = Some(batch);
    }

    /// Sends the oldest batch again after its failure, or gives all up and starts a new epoch.
    fn recover(&mut self, failure: Answer) -> Option<()> {
        match failure {
            Answer::Failed => {
                self.scene.count("failed appends");
                return None;
            }
            Answer::OutOfOrder(Some(_)) => {
                self.last_acked.inspect(|batch| self.scene.ledger().sequence_lacks(*batch));
            }
            _ => {}
        }
        self.unacked.clear();
        (self.epoch, self.sequence, self.last_acked) = (self.epoch + 1, 0, None);
        self.is_confirmed = false;
        Some(())
    }
}
