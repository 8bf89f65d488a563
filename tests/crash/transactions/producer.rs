//! A transactional producer that behaves as Kafka's: it pipelines its batches, and repeats a
//! request after a lost connection or a retriable error. Any other error fails the test, unless the
//! producer was fenced, its transaction has timed out, a failover or a switch of `remote.acks` has
//! aborted it, or a topic's settings or a full table of producers refuse its batch.

use std::cell::RefMut;
use std::rc::Rc;

use ringlog_engine::format::batch::{Attributes, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, RecordsRange};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::types::Micros;

use super::client::{Client, Network, first_error, is_retriable};
use super::consumer::{group_name, read_stable_offsets};
use super::history::{History, Inits, Outcome, Record};
use super::{PARTITIONS, SHARDS, coordinator_of};
use crate::settings::process::REFUSALS;
use crate::support::kafka::{frame, response};

pub const SHORT_TIMEOUT: Micros = Micros(1_000_000);
pub const LONG_TIMEOUT: Micros = Micros(600_000_000);

/// The errors for a transaction of which a failover has lost a part, or might.
pub const OUTDATED: [Code; 4] = [
    Code::UNKNOWN_PRODUCER_ID,
    Code::OUT_OF_ORDER_SEQUENCE_NUMBER,
    Code::TRANSACTION_ABORTABLE,
    Code::ILLEGAL_GENERATION,
];

/// Kafka's `transaction.version`. Under version 2, Produce and TxnOffsetCommit add their partitions
/// themselves, and EndTxn raises the epoch.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Protocol {
    V1,
    V2,
}

/// The partition of a batch, the key of each of its records, and their padding in bytes.
#[derive(Clone, Debug)]
pub struct NewBatch {
    pub partition: usize,
    pub keys: Vec<u8>,
    pub padding: usize,
}

struct Batch {
    partition: usize,
    records: Vec<Record>,
    bytes: Vec<u8>,
}

pub struct Producer {
    client: Client,
    id: usize,
    protocol: Protocol,
    timeout: Micros,
    producer_id: i64,
    epoch: i16,
    sequences: [i32; PARTITIONS.len()],
    /// The id's requests after this producer's last one, if no other producer's overlapped it.
    inits: Inits,
    pub transaction: usize,
    began: Micros,
    /// The number of failovers before its last InitProducerId.
    failovers: u64,
    /// [`History::releases_ended`] at that time.
    releases_ended: u64,
}

impl Producer {
    /// Returns once all earlier producers of this id are fenced.
    pub async fn start(
        network: &Rc<Network>,
        id: usize,
        protocol: Protocol,
        timeout: Micros,
    ) -> Producer {
        let (client, began) = (Client::new(network), network.world.now());
        let (sequences, inits, transaction) = Default::default();
        let mut producer = Producer {
            client,
            id,
            protocol,
            timeout,
            producer_id: -1,
            epoch: -1,
            sequences,
            inits,
            transaction,
            began,
            failovers: 0,
            releases_ended: 0,
        };
        producer.init().await;
        producer
    }

    fn history(&self) -> RefMut<'_, History> {
        self.client.network.history.borrow_mut()
    }

    fn name(&self) -> String {
        format!("producer-{}", self.id)
    }

    fn coordinator(&self) -> usize {
        coordinator_of(&self.name())
    }

    fn version(&self, v1: i16, v2: i16) -> i16 {
        if self.protocol == Protocol::V1 { v1 } else { v2 }
    }

    /// Gets a new epoch, which aborts an open transaction. If its own epoch is refused, it starts
    /// afresh, as a restarted program does.
    pub async fn init(&mut self) {
        self.failovers = self.client.network.history.borrow().failovers;
        self.releases_ended = self.client.network.history.borrow().releases_ended;
        let before = *self.history().inits.entry(self.id).or_default();
        self.inits = Inits { sent: before.sent + 1, answered: before.sent + 1 };
        self.history().inits.insert(self.id, Inits { sent: before.sent + 1, ..before });
        let response = loop {
            let request = InitProducerIdRequest {
                transactional_id: Some(self.name()),
                transaction_timeout_ms: (self.timeout.0 / 1000) as i32,
                producer_id: self.producer_id,
                producer_epoch: self.epoch,
            };
            match self.client.call(self.coordinator(), 5, request, |it| it.error_code).await {
                Ok(response) => break response,
                Err(code) => assert!(self.epoch >= 0 && is_fencing(code), "InitProducerId: {code}"),
            }
            (self.producer_id, self.epoch) = (-1, -1);
        };
        self.history().inits.get_mut(&self.id).unwrap().answered += 1;
        if before.answered < before.sent {
            self.inits = Inits::default();
        }
        self.adopt(response.producer_id, response.producer_epoch);
    }

    fn adopt(&mut self, producer_id: i64, epoch: i16) {
        (self.producer_id, self.epoch, self.sequences) = (producer_id, epoch, Default::default());
    }

    fn may_be_fenced(&self) -> bool {
        self.history().inits[&self.id] != self.inits
    }

    /// Checks that there is a reason for this error.
    fn justify(&self, request: &str, code: Code) -> Code {
        // The coordinator counts whole milliseconds.
        let is_late = self.client.network.world.now().0 + 1000 >= self.began.0 + self.timeout.0;
        let is_refusal = REFUSALS.map(ErrorCode::code).contains(&code.0);
        // After a failover, or an abort by a switch of remote.acks, a new producer id fences.
        let has_new_ids = self.history().failovers > 0 || self.history().releases_sent > 0;
        let has_old_id = code == Code::INVALID_PRODUCER_ID_MAPPING && has_new_ids;
        if OUTDATED.contains(&code) && self.history().releases_sent > self.releases_ended {
            self.history().released += 1;
        } else if (is_fencing(code) || has_old_id) && self.may_be_fenced() {
            self.history().fenced += 1;
        } else if is_fencing(code) && is_late {
            self.history().timeouts += 1;
        } else if !OUTDATED.contains(&code) || self.history().failovers == self.failovers {
            let (number, history) = (self.transaction, self.history());
            let is_table_full =
                code.0 == ErrorCode::PolicyViolation.code() && history.may_refuse_producers;
            let is_justified = is_refusal && history.may_remove || is_table_full;
            assert!(is_justified, "{request} of transaction {number}: {code}; {history:?}");
        }
        code
    }

    pub fn begin(&mut self) {
        let number = self.history().begin(self.id);
        (self.transaction, self.began) = (number, self.client.network.world.now());
    }

    /// Returns when all batches are acked, or after an error.
    pub async fn write(&mut self, batches: &[NewBatch]) -> Result<(), Code> {
        if self.protocol == Protocol::V1 {
            self.add_partitions(batches).await?;
        }
        let mut unacked: Vec<Batch> = batches.iter().map(|batch| self.encode(batch)).collect();
        loop {
            let error = self.produce(&mut unacked).await;
            // A damaged batch may have had the sequence number that this one continues.
            let mut damaged = self.history().lost_batches.clone();
            damaged.extend(self.client.network.damaged.get());
            let is_beside_damage =
                unacked.iter().any(|it| damaged.contains(&PARTITIONS[it.partition]));
            if error.0 == ErrorCode::OutOfOrderSequenceNumber.code() && is_beside_damage {
                return Err(error);
            } else if error != Code::NONE {
                return Err(self.justify("Produce", error));
            }
            if unacked.is_empty() {
                return Ok(());
            }
            self.client.network.back_off().await;
        }
    }

    async fn add_partitions(&mut self, batches: &[NewBatch]) -> Result<(), Code> {
        let topics = ["t", "kept"].map(|name| {
            let is_used = |at: &usize| batches.iter().any(|batch| batch.partition == *at);
            let used = (0..PARTITIONS.len()).filter(is_used).map(|at| PARTITIONS[at]);
            let partitions = used.filter(|one| one.0 == name).map(|one| one.1).collect();
            AddPartitionsToTxnTopic { name: name.into(), partitions }
        });
        let topics = topics.into_iter().filter(|topic| !topic.partitions.is_empty());
        let request = AddPartitionsToTxnRequest {
            transactions: Vec::new(),
            v3_and_below_transactional_id: self.name(),
            v3_and_below_producer_id: self.producer_id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: topics.collect(),
        };
        let error_of = |response: &AddPartitionsToTxnResponse| {
            let topics = response.results_by_topic_v3_and_below.iter();
            let results = topics.flat_map(|topic| &topic.results_by_partition);
            first_error(results.map(|one| one.partition_error_code))
        };
        let added = self.client.call(self.coordinator(), 3, request, error_of).await;
        added.map(drop).map_err(|code| self.justify("AddPartitionsToTxn", code))
    }

    fn encode(&mut self, batch: &NewBatch) -> Batch {
        let (partition, mut builder) = (batch.partition, BatchBuilder::new());
        builder.attributes(Attributes(0).with_transactional(true));
        builder.producer(self.producer_id, self.epoch, self.sequences[partition]);
        self.sequences[partition] += batch.keys.len() as i32;
        let new_record = |key: &u8| self.history().new_record(self.transaction, *key);
        let records: Vec<Record> = batch.keys.iter().map(new_record).collect();
        for record in &records {
            let mut value =
                [record.transaction as u32, record.serial].map(u32::to_be_bytes).concat();
            value.resize(value.len() + batch.padding, b'v');
            builder.append(
                Some(&[record.key]),
                Some(&value),
                &[],
                self.client.network.world.wall_ms(),
            );
        }
        // Under a small budget, a marker or a deletion can overtake a compressed batch's
        // validation.
        let codec = if self.sequences[partition] % 5 == 0 { Codec::Snappy } else { Codec::None };
        Batch { partition, records, bytes: builder.finish(codec, None).unwrap().to_vec() }
    }

    /// Sends all batches at once, and removes those that are acked. Returns the first error that is
    /// not retriable.
    async fn produce(&mut self, batches: &mut Vec<Batch>) -> Code {
        let (version, requests) =
            (self.version(11, 12), requests_for(batches, &self.client.network));
        for (shard, members) in &requests {
            let frame = self.produce_frame(version, members.iter().map(|at| &batches[*at]));
            self.client.send(*shard, &frame).await;
        }
        // The later errors of a partition follow from its first one.
        let mut errors = [Code::NONE; PARTITIONS.len()];
        for (shard, members) in requests {
            let Some(frame) = self.client.receive(shard).await else { continue };
            let topics = response::<ProduceRequest>(version, &frame).responses;
            for at in members {
                let Batch { partition, records, .. } = &mut batches[at];
                let (name, index) = PARTITIONS[*partition];
                let named = topics.iter().filter(|one| one.name == name);
                let mut answers = named.flat_map(|topic| &topic.partition_responses);
                let answer = answers.find(|one| one.index == index).unwrap();
                if answer.error_code == Code::NONE {
                    let records = std::mem::take(records);
                    self.history().records_acked(*partition, answer.base_offset, &records);
                } else if answer.error_code.0 == ErrorCode::DuplicateSequenceNumber.code() {
                    self.history().unplaced[*partition].append(records);
                } else if errors[*partition] == Code::NONE {
                    errors[*partition] = answer.error_code;
                }
            }
        }
        batches.retain(|batch| !batch.records.is_empty());
        first_error(errors.into_iter().filter(|code| !is_retriable(*code)))
    }

    fn produce_frame<'a>(&self, version: i16, batches: impl Iterator<Item = &'a Batch>) -> Vec<u8> {
        let mut bytes = Vec::new();
        let topics = batches.map(|batch| {
            let (name, index) = PARTITIONS[batch.partition];
            let records = RecordsRange { at: bytes.len(), len: batch.bytes.len() };
            bytes.extend_from_slice(&batch.bytes);
            let partition_data = vec![PartitionProduceData { index, records }];
            TopicProduceData { name: name.into(), partition_data, ..Default::default() }
        });
        let (transactional_id, topic_data) = (Some(self.name()), topics.collect());
        let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 30_000, topic_data };
        frame(version, request, &bytes)
    }

    /// Reads the group's offsets, and then commits the transaction's number as the new ones.
    pub async fn send_offsets(&mut self) -> Result<(), Code> {
        read_stable_offsets(&mut self.client, self.id).await;
        let (transactional_id, group_id) = (self.name(), group_name(self.id));
        let (producer_id, producer_epoch) = (self.producer_id, self.epoch);
        if self.protocol == Protocol::V1 {
            let (transactional_id, group_id) = (transactional_id.clone(), group_id.clone());
            let request =
                AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id };
            let added = self.client.call(self.coordinator(), 3, request, |it| it.error_code).await;
            added.map_err(|code| self.justify("AddOffsetsToTxn", code))?;
        }
        let partitions = [0, 1].map(|partition_index| TxnOffsetCommitRequestPartition {
            partition_index,
            committed_offset: self.transaction as i64,
            committed_metadata: Some(self.transaction.to_string()),
            ..Default::default()
        });
        let (name, partitions, shard) = ("t".into(), partitions.into(), coordinator_of(&group_id));
        let request = TxnOffsetCommitRequest {
            transactional_id,
            group_id,
            producer_id,
            producer_epoch,
            topics: vec![TxnOffsetCommitRequestTopic { name, partitions, ..Default::default() }],
            ..Default::default()
        };
        let error_of = |response: &TxnOffsetCommitResponse| {
            first_error(response.topics[0].partitions.iter().map(|one| one.error_code))
        };
        let stored = self.client.call(shard, self.version(3, 5), request, error_of).await;
        stored.map_err(|code| self.justify("TxnOffsetCommit", code))?;
        self.history().offsets_acked(self.transaction);
        Ok(())
    }

    pub async fn commit(&mut self) -> Result<(), Code> {
        self.history().commit_sent(self.transaction);
        let ended = self.end(true).await;
        if ended.is_ok() {
            self.history().observe(self.transaction, Outcome::Committed, "its commit was answered");
        } else if !self.may_be_fenced() {
            // A fenced producer cannot learn whether an earlier attempt has succeeded.
            self.history().observe(self.transaction, Outcome::Aborted, "its commit was refused");
        }
        ended
    }

    pub async fn abort(&mut self) -> Result<(), Code> {
        self.end(false).await?;
        self.history().observe(self.transaction, Outcome::Aborted, "its abort was answered");
        Ok(())
    }

    async fn end(&mut self, committed: bool) -> Result<(), Code> {
        let (transactional_id, producer_id, producer_epoch) =
            (self.name(), self.producer_id, self.epoch);
        let request = EndTxnRequest { transactional_id, producer_id, producer_epoch, committed };
        let (shard, version) = (self.coordinator(), self.version(3, 5));
        let ended = self.client.call(shard, version, request, |it| it.error_code).await;
        let response = ended.map_err(|code| self.justify("EndTxn", code))?;
        if self.protocol == Protocol::V2 {
            self.adopt(response.producer_id, response.producer_epoch);
        }
        Ok(())
    }
}

fn is_fencing(code: Code) -> bool {
    matches!(code, Code::PRODUCER_FENCED | Code::INVALID_PRODUCER_EPOCH)
}

/// Groups batches, by their positions, into requests for each shard. A request has at most one
/// batch of a partition.
fn requests_for(batches: &[Batch], network: &Network) -> Vec<(usize, Vec<usize>)> {
    let mut requests: [Vec<Vec<usize>>; SHARDS] = Default::default();
    let mut counts = [0; PARTITIONS.len()];
    for (at, Batch { partition, .. }) in batches.iter().enumerate() {
        let of_shard = &mut requests[network.leader(PARTITIONS[*partition])];
        counts[*partition] += 1;
        of_shard.resize(of_shard.len().max(counts[*partition]), Vec::new());
        of_shard[counts[*partition] - 1].push(at);
    }
    let of_shard = |(shard, all): (usize, Vec<_>)| all.into_iter().map(move |one| (shard, one));
    requests.into_iter().enumerate().flat_map(of_shard).collect()
}
