//! Consumers that read as Kafka's do with `isolation.level=read_committed`, and tell the history
//! what they see.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ringlog_engine::format::batch::scan;
use ringlog_engine::format::unpack::Unpacker;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::OFFSETS_TOPIC;

use super::client::{Client, Network, first_error, is_retriable};
use super::history::Record;
use super::{PARTITIONS, SHARDS, coordinator_of};
use crate::support::kafka::{fetch, fetched, frame};

const FETCH_VERSION: i16 = 12;
/// The key of an abort marker's record.
const ABORT: [u8; 4] = [0; 4];

pub fn group_name(id: usize) -> String {
    format!("group-{id}")
}

pub struct Consumer {
    client: Client,
    partition: usize,
    position: i64,
    max_bytes: i32,
    unpacker: Unpacker,
}

pub fn committed_fetch((topic, index): (&str, i32), offset: i64, max_bytes: i32) -> FetchRequest {
    let mut request = FetchRequest { isolation_level: 1, max_bytes, ..fetch(&[(index, offset)]) };
    request.topics[0].topic = topic.into();
    request
}

impl Consumer {
    pub fn new(network: &Rc<Network>, partition: usize, max_bytes: i32) -> Consumer {
        let (client, unpacker) = (Client::new(network), Unpacker::new(1 << 20));
        Consumer { client, partition, position: 0, max_bytes, unpacker }
    }

    /// Follows the partition for ever, with long polls.
    pub async fn follow(mut self) {
        loop {
            self.poll(500).await;
        }
    }

    /// Fetches once, and returns the high watermark unless that fails. After a lost connection it
    /// reads the log again from its start, where all that it saw must still be.
    async fn poll(&mut self, max_wait_ms: i32) -> Option<i64> {
        let name = PARTITIONS[self.partition];
        let (shard, network) = (self.client.network.leader(name), Rc::clone(&self.client.network));
        let request = committed_fetch(name, self.position, self.max_bytes);
        let request = FetchRequest { max_wait_ms, min_bytes: 1, ..request };
        self.client.send(shard, &frame(FETCH_VERSION, request, &[])).await;
        let Some(response) = self.client.receive(shard).await else {
            self.position = 0;
            return None;
        };
        let (batches, head) = fetched(FETCH_VERSION, &response).remove(0);
        match head.error_code {
            Code::NONE => {
                self.consume(&batches, head.aborted_transactions.unwrap_or_default());
                return Some(head.high_watermark);
            }
            Code::OFFSET_OUT_OF_RANGE => {
                let start = log_start(&mut self.client, name).await;
                network.history.borrow().log_start_seen(self.partition, start);
                self.position = start;
            }
            code if network.is_refused_for_damage(name, code) => {}
            code => assert!(is_retriable(code), "a fetch of {name:?} fails with {code}"),
        }
        network.back_off().await;
        None
    }

    fn consume(&mut self, batches: &[u8], mut aborted: Vec<AbortedTransaction>) {
        let (mut aborting, mut read, from) = (BTreeSet::new(), BTreeMap::new(), self.position);
        for batch in scan(batches) {
            let header = batch.header;
            assert!(batch.crc_ok());
            let begun = aborted.extract_if(.., |one| one.first_offset <= header.last_offset());
            aborting.extend(begun.map(|one| one.producer_id));
            let mut records = self.unpacker.open(&batch).unwrap();
            while let Some(unpacked) = records.next() {
                let record = unpacked.unwrap().record;
                if header.is_control() {
                    if record.key == Some(&ABORT) {
                        aborting.remove(&header.producer_id);
                    }
                } else if header.is_transactional()
                    && !aborting.contains(&header.producer_id)
                    && record.offset >= from
                {
                    let (numbers, _) = record.value.unwrap().as_chunks();
                    let [transaction, serial] = [numbers[0], numbers[1]].map(u32::from_be_bytes);
                    let (transaction, key) = (transaction as usize, record.key.unwrap()[0]);
                    read.insert(record.offset, Record { transaction, serial, key });
                }
            }
            self.position = self.position.max(header.next_offset());
        }
        let history = &mut self.client.network.history.borrow_mut();
        history.fetched(self.partition, from..self.position, &read);
    }
}

pub async fn log_start(client: &mut Client, (name, partition_index): (&str, i32)) -> i64 {
    let earliest = ListOffsetsPartition { partition_index, timestamp: -2, ..Default::default() };
    let topics = vec![ListOffsetsTopic { name: name.into(), partitions: vec![earliest] }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    let error_of = |response: &ListOffsetsResponse| response.topics[0].partitions[0].error_code;
    let response = client.call_leader((name, partition_index), 7, request, error_of).await;
    response.unwrap().topics[0].partitions[0].offset
}

/// Reads the offsets of this transactional id's group, and waits while some are pending.
pub async fn read_stable_offsets(client: &mut Client, id: usize) {
    let (group_id, acked) = (group_name(id), client.network.history.borrow().with_offsets(id));
    let (shard, name, partition_indexes) = (coordinator_of(&group_id), "t".into(), vec![0, 1]);
    let topic = OffsetFetchRequestTopic { name, partition_indexes, ..Default::default() };
    let topics = Some(vec![topic]);
    let request =
        OffsetFetchRequest { group_id, topics, require_stable: true, ..Default::default() };
    let error_of = |response: &OffsetFetchResponse| {
        let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        first_error(partitions.map(|one| one.error_code).chain([response.error_code]))
    };
    let response = client.call(shard, 7, request, error_of).await.unwrap();
    // A failover lowers an offset that is past the end of its log, so then the metadata counts.
    let may_be_lowered = client.network.history.borrow().failovers > 0;
    let [first, second] = [0, 1].map(|at| {
        let found = &response.topics[0].partitions[at];
        let number = found.metadata.as_ref().and_then(|text| text.parse().ok());
        number.filter(|_| may_be_lowered).unwrap_or(found.committed_offset)
    });
    assert_eq!(first, second, "the offsets of group {id} are of different transactions");
    client.network.history.borrow_mut().stable_offset_seen(first, &acked);
}

/// Waits until no transaction is open anywhere, and then reads all records and offsets. It never
/// returns if a transaction hangs.
pub async fn read_everything(network: Rc<Network>) {
    let client = &mut Client::new(&network);
    for shard in 0..SHARDS {
        let state_filters = ["Ongoing", "PrepareCommit", "PrepareAbort"].map(String::from).into();
        let request = ListTransactionsRequest { state_filters, ..Default::default() };
        let error_of = |response: &ListTransactionsResponse| match response.transaction_states[..] {
            [] => response.error_code,
            _ => Code::CONCURRENT_TRANSACTIONS,
        };
        client.call(shard, 0, request, error_of).await.unwrap();
    }
    let error_of = |response: &FetchResponse| match &response.responses[0].partitions[0] {
        head if head.error_code == Code::UNKNOWN_TOPIC_OR_PARTITION => Code::NONE,
        head if head.last_stable_offset < head.high_watermark => Code::UNSTABLE_OFFSET_COMMIT,
        head => head.error_code,
    };
    let request = committed_fetch((OFFSETS_TOPIC, 0), 0, 1);
    client.call_leader((OFFSETS_TOPIC, 0), FETCH_VERSION, request, error_of).await.unwrap();
    // One after the other, logs of hundreds of segments would take so long as to pass for a hang.
    let read = async |(partition, name)| {
        let mut consumer = Consumer::new(&network, partition, 1 << 20);
        while consumer.poll(0).await != Some(consumer.position) {}
        let (end, acked) = (consumer.position, network.history.borrow().acked_end(partition));
        assert!(end >= acked, "{name:?} ends at {end}, and has acked up to {acked}");
    };
    futures_util::future::join_all(PARTITIONS.iter().enumerate().map(read)).await;
    let ids: Vec<usize> = network.history.borrow().inits.keys().copied().collect();
    for id in ids {
        read_stable_offsets(client, id).await;
    }
}
