//! A producer of Kafka's protocol behind the pair's proxy, idempotent or transactional. It keeps
//! five batches in flight. After a lost connection or a retriable error it sends all that is
//! unanswered again. After a takeover it may have to abort a transaction, and any other error fails
//! the test.

use std::collections::VecDeque;

use ringlog_engine::format::batch::{Attributes, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, RecordsRange};
use ringlog_wire::types::Micros;

use super::TOPICS;
use super::machine::Append;
use crate::support::kafka::{frame, response};
use crate::support::simulated::{Connection, Server};
use crate::transactions::client::is_retriable;
use crate::transactions::producer::OUTDATED;
use crate::transactions::{SHARDS, coordinator_of};

const IN_FLIGHT_MAX: usize = 5;
const BACKOFF: Micros = Micros(20_000);
const TRANSACTIONAL_ID: &str = "transactions";
const BATCHES_PER_TRANSACTION: usize = 4;
/// With these versions, Produce adds its partition to the transaction, and EndTxn raises the epoch.
const INIT_VERSION: i16 = 5;
const PRODUCE_VERSION: i16 = 12;
const END_VERSION: i16 = 5;

#[derive(Copy, Clone, Debug)]
enum Call {
    Init,
    Produce(Append),
    End { commits: bool },
}

#[derive(Clone, Debug)]
pub struct Transaction {
    pub records: Vec<Append>,
    pub is_committed: bool,
}

/// The requests for one shard, in order. The first `sent` of them are on the connection.
#[derive(Default)]
struct Queue {
    connection: Option<Connection>,
    calls: VecDeque<(Call, Vec<u8>)>,
    sent: usize,
}

#[derive(Default)]
pub struct Producer {
    /// The indexes in [`TOPICS`]. A producer with several writes to them in transactions.
    topics: &'static [usize],
    /// The producer id and the epoch.
    identity: Option<(i64, i16)>,
    sequences: [i32; TOPICS.len()],
    queues: [Queue; SHARDS],
    retry_at: Micros,
    open: Vec<Append>,
    pub is_paused: bool,
    /// The owner has changed since the last InitProducerId.
    pub has_met_takeover: bool,
    pub transactions: Vec<Transaction>,
}

impl Producer {
    pub fn new(topics: &'static [usize]) -> Producer {
        Producer { topics, ..Producer::default() }
    }

    fn transactional_id(&self) -> Option<String> {
        (self.topics.len() > 1).then(|| TRANSACTIONAL_ID.to_owned())
    }

    fn in_flight(&self) -> usize {
        self.queues.iter().map(|queue| queue.calls.len()).sum()
    }

    pub fn is_idle(&self) -> bool {
        self.in_flight() == 0 && self.open.is_empty()
    }

    pub fn disconnect(&mut self) {
        self.queues.iter_mut().for_each(|queue| (queue.connection, queue.sent) = (None, 0));
    }

    /// Queues the next request, if one is due. A record gets this id.
    pub fn advance(&mut self, server: &Server, id: u64, now: Micros) {
        let (transactional_id, is_drained) = (self.transactional_id(), self.in_flight() == 0);
        let to_coordinator = &mut self.queues[coordinator_of(TRANSACTIONAL_ID)].calls;
        match self.identity {
            _ if self.is_paused && self.open.is_empty() => {}
            None if is_drained => {
                let request = InitProducerIdRequest {
                    transactional_id,
                    transaction_timeout_ms: 600_000,
                    producer_id: -1,
                    producer_epoch: -1,
                };
                to_coordinator.push_back((Call::Init, frame(INIT_VERSION, request, &[])));
            }
            Some((producer_id, producer_epoch)) if self.open.len() == BATCHES_PER_TRANSACTION => {
                let (transactional_id, committed) =
                    (TRANSACTIONAL_ID.into(), !id.is_multiple_of(5));
                let request =
                    EndTxnRequest { transactional_id, producer_id, producer_epoch, committed };
                let call = (Call::End { commits: committed }, frame(END_VERSION, request, &[]));
                to_coordinator.extend(is_drained.then_some(call));
            }
            Some(identity) if self.in_flight() < IN_FLIGHT_MAX => {
                let topic = self.topics[self.open.len() % self.topics.len()];
                self.produce(server, identity, Append { topic, id, sent_at: now });
            }
            _ => {}
        }
    }

    fn produce(&mut self, server: &Server, (producer_id, epoch): (i64, i16), append: Append) {
        let name = TOPICS[append.topic];
        let Some(partition) = server.partition(name, 0) else { return };
        let (transactional_id, mut builder) = (self.transactional_id(), BatchBuilder::new());
        builder.attributes(Attributes(0).with_transactional(transactional_id.is_some()));
        builder.producer(producer_id, epoch, self.sequences[append.topic]);
        builder.append(Some(&append.id.to_be_bytes()), Some(b"value"), &[], 1);
        self.sequences[append.topic] += 1;
        self.open.extend(transactional_id.is_some().then_some(append));
        let batch = builder.finish(Codec::None, None).unwrap();
        let records = RecordsRange { at: 0, len: batch.len() };
        let partition_data = vec![PartitionProduceData { index: 0, records }];
        let topic_data =
            vec![TopicProduceData { name: name.into(), partition_data, ..Default::default() }];
        let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 30_000, topic_data };
        let call = (Call::Produce(append), frame(PRODUCE_VERSION, request, batch));
        self.queues[usize::from(partition.shard.0)].calls.push_back(call);
    }

    /// Sends what is queued. Returns the appends that were acked, each with its offset.
    pub fn exchange(&mut self, server: &Server, now: Micros) -> Vec<(Append, i64)> {
        let mut acked = Vec::new();
        for shard in 0..SHARDS {
            let Queue { connection, calls, sent } = &mut self.queues[shard];
            if calls.is_empty() || now < self.retry_at {
                continue;
            }
            let listener = server.listeners[shard].kafka.expect("it has clients");
            let connection =
                connection.get_or_insert_with(|| Connection::open(&server.world, listener));
            calls.range(*sent..).for_each(|(_, frame)| connection.send(frame));
            *sent = calls.len();
            let frames = Vec::from_iter(std::iter::from_fn(|| connection.next_frame()));
            let is_lost = connection.is_lost();
            if !frames.iter().all(|frame| self.on_response(shard, frame, &mut acked)) || is_lost {
                self.disconnect();
                self.retry_at = now.plus(BACKOFF);
            }
        }
        acked
    }

    /// Returns false if the connections are to be closed, and what is unanswered to be sent again.
    fn on_response(&mut self, shard: usize, frame: &[u8], acked: &mut Vec<(Append, i64)>) -> bool {
        let call = self.queues[shard].calls[0].0;
        let (code, identity) = match call {
            Call::Init => {
                let it = response::<InitProducerIdRequest>(INIT_VERSION, frame);
                (it.error_code, Some((it.producer_id, it.producer_epoch)))
            }
            Call::Produce(append) => {
                let topics = response::<ProduceRequest>(PRODUCE_VERSION, frame).responses;
                let it = &topics[0].partition_responses[0];
                acked.extend((it.error_code == Code::NONE).then_some((append, it.base_offset)));
                (it.error_code, self.identity)
            }
            Call::End { .. } => {
                let it = response::<EndTxnRequest>(END_VERSION, frame);
                (it.error_code, Some((it.producer_id, it.producer_epoch)))
            }
        };
        if is_retriable(code) {
            return false;
        } else if code != Code::NONE {
            let may_abort = self.has_met_takeover && self.transactional_id().is_some();
            assert!(may_abort && OUTDATED.contains(&code), "{call:?} has failed with {code}");
            self.queues.iter_mut().for_each(|queue| queue.calls.clear());
            self.identity = None;
            self.end_transaction(false);
            return false;
        }
        self.identity = identity;
        match call {
            Call::Init => self.has_met_takeover = false,
            Call::Produce(_) => {}
            Call::End { commits } => self.end_transaction(commits),
        }
        self.queues[shard].calls.pop_front();
        self.queues[shard].sent -= 1;
        true
    }

    fn end_transaction(&mut self, is_committed: bool) {
        self.sequences = Default::default();
        let records = std::mem::take(&mut self.open);
        self.transactions.push(Transaction { records, is_committed });
    }
}
