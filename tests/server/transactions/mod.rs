//! Transactions in a real server, driven request by request through Kafka's protocol.

mod administration;
mod endings;
mod monitoring;
mod offsets;
mod stalls;
mod storage;
mod stored;
mod streamed;

use ringlog_engine::format::batch::{Attributes, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::stored::scan;
use ringlog_engine::format::unpack::Unpacker;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, RecordsRange};

use crate::kafka::{Peer, Served};
use crate::support::kafka::{fetch, fetched, frame, produced};
use crate::support::wait::wait_until;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// The producer adds its partitions, and keeps its epoch.
    Old,
    /// `transaction.version` 2.
    New,
}

/// A producer for the topic `t`. Each request has a connection of its own, so a copy of it can
/// stand for a delayed request, and it outlives a restart.
#[derive(Clone, Debug)]
pub struct Transactor {
    pub id: String,
    pub protocol: Protocol,
    pub producer_id: i64,
    pub epoch: i16,
    sequences: [i32; 4],
}

pub fn init_request(id: &str, transaction_timeout_ms: i32) -> InitProducerIdRequest {
    let transactional_id = Some(id.to_owned());
    InitProducerIdRequest { transactional_id, transaction_timeout_ms, ..Default::default() }
}

/// Sends a request about a partition to the shard that leads it.
fn at_leader<T>(served: &Served, mut ask: impl FnMut(&mut Peer) -> (Code, T)) -> (Code, T) {
    let mut answers = (0..2).map(|shard| ask(&mut served.connect(shard)));
    answers.find(|(code, _)| *code != Code::NOT_LEADER_OR_FOLLOWER).expect("a shard leads it")
}

impl Transactor {
    pub fn resumed(id: &str, protocol: Protocol, producer_id: i64, epoch: i16) -> Transactor {
        Transactor { id: id.into(), protocol, producer_id, epoch, sequences: [0; 4] }
    }

    pub fn new(served: &Served, id: &str, protocol: Protocol) -> Transactor {
        Transactor::with_timeout(served, id, protocol, 600_000)
    }

    pub fn with_timeout(served: &Served, id: &str, protocol: Protocol, ms: i32) -> Transactor {
        let mut response = InitProducerIdResponse::default();
        wait_until("the id's last transaction ends", || {
            response = served.connect(0).ask(5, init_request(id, ms));
            response.error_code != Code::CONCURRENT_TRANSACTIONS
        });
        assert_eq!(response.error_code, Code::NONE);
        Transactor::resumed(id, protocol, response.producer_id, response.producer_epoch)
    }

    /// Asks for the next epoch, as a producer does after an error.
    pub fn bump(&mut self, served: &Served) -> Code {
        let (producer_id, producer_epoch) = (self.producer_id, self.epoch);
        let request = InitProducerIdRequest {
            producer_id,
            producer_epoch,
            ..init_request(&self.id, 600_000)
        };
        let response = served.connect(0).ask(5, request);
        self.continue_as(response.error_code, response.producer_id, response.producer_epoch)
    }

    fn continue_as(&mut self, code: Code, producer_id: i64, epoch: i16) -> Code {
        if code == Code::NONE && epoch >= 0 {
            *self = Transactor::resumed(&self.id, self.protocol, producer_id, epoch);
        }
        code
    }

    pub fn add(&self, served: &Served, partitions: &[i32]) -> Vec<Code> {
        let topic = AddPartitionsToTxnTopic { name: "t".into(), partitions: partitions.into() };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.id.clone(),
            v3_and_below_producer_id: self.producer_id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: vec![topic],
            transactions: Vec::new(),
        };
        let topic = served.connect(0).ask(3, request).results_by_topic_v3_and_below.remove(0);
        topic.results_by_partition.iter().map(|one| one.partition_error_code).collect()
    }

    /// Sends one record, without adding its partition first.
    pub fn produce(&mut self, served: &Served, index: i32, value: &str) -> Code {
        let mut batch = BatchBuilder::new();
        batch.producer(self.producer_id, self.epoch, self.sequences[index as usize]);
        batch.attributes(Attributes(0).with_transactional(true));
        batch.append(None, Some(value.as_bytes()), &[], now_ms());
        let batch = batch.finish(Codec::None, None).unwrap();
        let records = RecordsRange { at: 0, len: batch.len() };
        let partition_data = vec![PartitionProduceData { index, records }];
        let topic_data =
            vec![TopicProduceData { name: "t".into(), topic_id: [0; 16], partition_data }];
        let transactional_id = Some(self.id.clone());
        let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 60_000, topic_data };
        let version = if self.protocol == Protocol::Old { 11 } else { 12 };
        let request = frame(version, request, batch);
        let (code, ()) = at_leader(served, |peer| {
            (Code(produced(version, &peer.call(&request).expect("a response"))[0].0), ())
        });
        self.sequences[index as usize] += i32::from(code == Code::NONE);
        code
    }

    /// Writes one record into the transaction.
    pub fn write(&mut self, served: &Served, index: i32, value: &str) {
        if self.protocol == Protocol::Old {
            assert_eq!(self.add(served, &[index]), [Code::NONE]);
        }
        assert_eq!(self.produce(served, index, value), Code::NONE);
    }

    /// Commits a group's offset in partition 0, as a part of the transaction.
    pub fn commit_offset(&self, served: &Served, group: &str, committed_offset: i64) -> Code {
        let (transactional_id, group_id) = (self.id.clone(), group.to_owned());
        let (producer_id, producer_epoch) = (self.producer_id, self.epoch);
        let add =
            AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id };
        if self.protocol == Protocol::Old {
            assert_eq!(served.connect(0).ask(3, add.clone()).error_code, Code::NONE);
        }
        let partitions =
            vec![TxnOffsetCommitRequestPartition { committed_offset, ..Default::default() }];
        let request = TxnOffsetCommitRequest {
            transactional_id: add.transactional_id,
            group_id: add.group_id,
            producer_id,
            producer_epoch,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: "t".into(),
                topic_id: [0; 16],
                partitions,
            }],
            ..Default::default()
        };
        let version = if self.protocol == Protocol::Old { 3 } else { 5 };
        served.connect(0).ask(version, request).topics[0].partitions[0].error_code
    }

    pub fn end_request(&self, committed: bool) -> EndTxnRequest {
        let (producer_id, producer_epoch) = (self.producer_id, self.epoch);
        EndTxnRequest { transactional_id: self.id.clone(), producer_id, producer_epoch, committed }
    }

    pub fn end(&mut self, served: &Served, commit: bool) -> Code {
        let version = if self.protocol == Protocol::Old { 4 } else { 5 };
        let response = served.connect(1).ask(version, self.end_request(commit));
        self.continue_as(response.error_code, response.producer_id, response.producer_epoch)
    }
}

pub fn now_ms() -> i64 {
    std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64
}

/// The batches of a partition of `t` up to its last stable offset, and the rest of the response.
pub fn fetch_committed(served: &Served, index: i32) -> (Vec<u8>, FetchedPartition) {
    let request = frame(12, FetchRequest { isolation_level: 1, ..fetch(&[(index, 0)]) }, &[]);
    let (code, found) = at_leader(served, |peer| {
        let found = fetched(12, &peer.call(&request).expect("a response")).remove(0);
        (found.1.error_code, found)
    });
    assert_eq!(code, Code::NONE);
    found
}

/// The committed values in a partition of `t`, and whether a transaction is open there.
pub fn read_committed(served: &Served, index: i32) -> (Vec<String>, bool) {
    let (bytes, partition) = fetch_committed(served, index);
    let (mut aborted, mut values) =
        (partition.aborted_transactions.unwrap_or_default(), Vec::new());
    let mut unpacker = Unpacker::new(1 << 20);
    for batch in scan(&bytes) {
        let covers = |one: &AbortedTransaction| {
            one.producer_id == batch.header.producer_id
                && one.first_offset <= batch.header.base_offset
        };
        if batch.header.is_control() {
            aborted.retain(|one| !covers(one));
        } else if !aborted.iter().any(covers) {
            let mut records = unpacker.open(&batch).unwrap();
            while let Some(unpacked) = records.next() {
                values.push(
                    String::from_utf8(unpacked.unwrap().record.value.unwrap().into()).unwrap(),
                );
            }
        }
    }
    (values, partition.last_stable_offset < partition.high_watermark)
}

/// The committed records of a partition of `t`, once no transaction is open in it.
pub fn settled(served: &Served, index: i32) -> Vec<String> {
    wait_until("the transactions end", || !read_committed(served, index).1);
    read_committed(served, index).0
}

/// A group's offset in partition 0 of `t`, for a consumer that requires stable offsets.
pub fn stable_offset(served: &Served, group: &str) -> Result<i64, Code> {
    let (name, partition_indexes) = ("t".into(), vec![0]);
    let topics = Some(vec![OffsetFetchRequestTopic { name, topic_id: [0; 16], partition_indexes }]);
    let (group_id, require_stable) = (group.into(), true);
    let request = OffsetFetchRequest { group_id, topics, require_stable, ..Default::default() };
    let found = served.connect(0).ask(7, request).topics.remove(0).partitions.remove(0);
    if found.error_code == Code::NONE { Ok(found.committed_offset) } else { Err(found.error_code) }
}

pub fn describe(served: &Served, id: &str) -> DescribedTransaction {
    let request = DescribeTransactionsRequest { transactional_ids: vec![id.into()] };
    served.connect(0).ask(0, request).transaction_states.remove(0)
}

pub fn await_state(served: &Served, id: &str, state: &str) {
    wait_until(state, || describe(served, id).transaction_state == state);
}
