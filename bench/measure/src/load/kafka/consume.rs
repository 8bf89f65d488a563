//! A consumer's requests: fetches in an incremental session (KIP-227), and offset commits.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;

use ringlog_kafka::Code;
use ringlog_kafka::messages::{
    FetchPartition, FetchRequest, FetchTopic, OffsetCommitRequest, OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
};
use ringlog_wire::protocol::groups::GroupsFrame;

use super::cluster::{KafkaCluster, TIMEOUT, retry};
use super::error::BrokerError;
use super::{FETCH_WAIT_MS, decode, encode, exchange};
use crate::load::WireProtocol;
use crate::load::address::ServerAddr;
use crate::load::stream::ServerStream;
use crate::load::wire::{self, FETCH_BYTES, FetchedPart};

/// FETCH_SESSION_ID_NOT_FOUND and INVALID_FETCH_SESSION_EPOCH: the broker has evicted the session.
const SESSION_LOST: [Code; 2] = [Code(70), Code(71)];

/// The default asks the broker for a new session.
#[derive(Default)]
pub struct FetchSession {
    id: i32,
    epoch: i32,
}

impl FetchSession {
    /// True if a request needs only the partitions whose offsets have changed.
    pub fn is_open(&self) -> bool {
        self.id != 0
    }

    /// A request for up to `bytes` bytes. `parts` has the partitions with their offsets.
    pub fn fetch(
        &self,
        topic: &str,
        parts: impl Iterator<Item = (u32, i64)>,
        bytes: usize,
        correlation: u32,
    ) -> Vec<u8> {
        let part = |(partition, fetch_offset): (u32, i64)| FetchPartition {
            partition: partition.cast_signed(),
            fetch_offset,
            partition_max_bytes: FETCH_BYTES as i32,
            ..Default::default()
        };
        let partitions: Vec<_> = parts.map(part).collect();
        let topic = FetchTopic { topic: topic.into(), partitions, ..Default::default() };
        let request = FetchRequest {
            max_wait_ms: FETCH_WAIT_MS,
            min_bytes: 1,
            max_bytes: bytes as i32,
            session_id: self.id,
            session_epoch: self.epoch,
            topics: Vec::from_iter(Some(topic).filter(|topic| !topic.partitions.is_empty())),
            ..Default::default()
        };
        encode(request, correlation).bytes
    }

    /// A session that the broker does not keep, for a client that names its partition each time.
    pub fn none() -> Self {
        Self { id: 0, epoch: -1 }
    }

    /// Returns the correlation id of a response, and its partitions.
    pub fn fetched<'f>(&mut self, frame: &'f [u8]) -> io::Result<(u32, Vec<FetchedPart<'f>>)> {
        let (correlation, response) = decode::<FetchRequest>(frame)?;
        if SESSION_LOST.contains(&response.error_code) {
            *self = Self::default();
            return Ok((correlation, Vec::new()));
        }
        BrokerError::check(response.error_code, || "Fetch".into())?;
        self.id = response.session_id;
        self.epoch = if self.is_open() { self.epoch.checked_add(1).unwrap_or(1) } else { 0 };
        let mut parts = Vec::new();
        for topic in &response.responses {
            for part in &topic.partitions {
                let (id, log_start) = (part.partition_index.cast_unsigned(), part.log_start_offset);
                BrokerError::check(part.error_code, || format!("Fetch from {}-{id}", topic.topic))?;
                parts.push(FetchedPart { id, log_start, batches: &frame[part.records.range()] });
            }
        }
        Ok((correlation, parts))
    }
}

/// The coordinator of each group, and a connection to each coordinator.
#[derive(Default)]
pub struct GroupCoordinators {
    addrs: HashMap<String, ServerAddr>,
    streams: HashMap<SocketAddr, ServerStream>,
}

impl GroupCoordinators {
    /// Commits an offset for each partition of `topic`. ringlog's protocol tunnels the request.
    pub fn commit(
        &mut self,
        (bootstrap, protocol): (ServerAddr, WireProtocol),
        group_id: String,
        topic: &str,
        offsets: impl Iterator<Item = i64>,
    ) -> io::Result<()> {
        let partition = |(partition_index, committed_offset)| OffsetCommitRequestPartition {
            partition_index,
            committed_offset,
            ..Default::default()
        };
        let (name, partitions) = (topic.into(), (0..).zip(offsets).map(partition).collect());
        let topics = vec![OffsetCommitRequestTopic { name, partitions, ..Default::default() }];
        let request = OffsetCommitRequest { group_id, topics, ..Default::default() };
        retry(|| {
            let addr = match (self.addrs.remove(&request.group_id), protocol) {
                (None, WireProtocol::Kafka) => {
                    KafkaCluster { bootstrap }.coordinator(&request.group_id)?
                }
                (known, _) => known.unwrap_or(bootstrap),
            };
            let open = self.streams.remove(&addr.socket());
            let mut stream = open.map_or_else(|| ServerStream::connect(addr, protocol), Ok)?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            let response = match protocol {
                WireProtocol::Kafka => exchange(&mut stream, request.clone())?,
                WireProtocol::Ringlog => {
                    let frame = GroupsFrame(&encode(request.clone(), 0).bytes);
                    let take = |it: GroupsFrame<'_>| decode::<OffsetCommitRequest>(it.0);
                    wire::call(&mut stream, &frame, take)??.1
                }
            };
            for partition in response.topics.iter().flat_map(|topic| &topic.partitions) {
                BrokerError::check(partition.error_code, || format!("OffsetCommit for {topic}"))?;
            }
            self.streams.insert(addr.socket(), stream);
            self.addrs.insert(request.group_id.clone(), addr);
            Ok(())
        })
    }
}
