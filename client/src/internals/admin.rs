//! The requests of a [`Client`] that the API does not offer.

use super::connection::Connection;
use crate::blocking::Client;
use crate::core::error::Cause;
use crate::error::{About, Result};
use crate::net::blocking::{BlockingNet, block_on};
use crate::net::descriptions::Stats;
use crate::net::metadata::Topic;
use ringlog_wire::protocol::Request;
use ringlog_wire::protocol::epochs::{EpochEndRequest, EpochEndResponse};
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::protocol::metadata::PartitionMeta;
use ringlog_wire::protocol::offsets::{RollRequest, RollResponse};
use ringlog_wire::protocol::stats::{StatsRequest, StatsResponse, flags};
use ringlog_wire::types::{ShardId, WallMs};

/// A partition's traffic since the server started, and its end offsets. Records from `durable` to
/// `staged` are not yet flushed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BusyPartition {
    pub topic: String,
    pub partition: u32,
    pub shard: ShardId,
    pub staged: i64,
    pub written: i64,
    pub durable: i64,
    pub bytes_in: u64,
    pub bytes_out: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BusiestPartitions {
    /// The server's total number of partitions.
    pub of: u32,
    /// The partitions, in descending order of recent traffic.
    pub partitions: Vec<BusyPartition>,
}

impl Client {
    /// Opens a dedicated connection to a shard, for pipelined or slow requests.
    pub fn open(&self, shard: ShardId) -> std::result::Result<Connection, Cause> {
        let mut fork = self.fork(BlockingNet);
        let link = block_on(fork.open(shard))?;
        // After a failover, the next call must not wait for the lost machine again.
        self.adopt_routes(fork);
        Ok(Connection::new(link))
    }

    /// Sends a request to a shard, without retries. Returns the body of the response.
    pub fn call<'a>(&self, shard: ShardId, request: &impl Request<'a>) -> Result<Vec<u8>> {
        self.run(About::Server, async |session| {
            Ok(session.call(shard, request).await?.machine().body().to_vec())
        })
    }

    /// A partition's handle and shard, from the metadata cache or else from the server.
    pub fn partition(&self, topic: &str, partition: u32) -> Result<PartitionMeta> {
        self.run(About::Topic(topic), async |session| session.partition(topic, partition).await)
    }

    /// Fresh metadata of a topic; `None` if it does not exist.
    pub fn topic_metadata(&self, name: &str) -> Result<Option<Topic>> {
        self.run(About::Topic(name), async |session| Ok(session.topic(name).await?.cloned()))
    }

    /// Fresh metadata of all topics, in name order.
    pub fn list_topics(&self) -> Result<Vec<(String, Topic)>> {
        self.run(About::Server, async |session| {
            let topics = session.refresh(None).await?.topics();
            Ok(topics.map(|(name, topic)| (name.to_owned(), topic.clone())).collect())
        })
    }

    /// Returns the offset and timestamp of the first record at or after `time`, or -1 for each if
    /// there is none. `time` is in ms since 1970, or one of
    /// [`special`](ringlog_wire::protocol::offsets::special).
    pub fn list_offsets(&self, topic: &str, partition: u32, time: i64) -> Result<(i64, WallMs)> {
        let found = self.run(About::Partition(topic, partition), async |session| {
            session.list_offsets(topic, partition, time, Isolation::ReadUncommitted).await
        })?;
        Ok((found.offset, found.timestamp))
    }

    /// Returns the greatest leader epoch in the log that is at most `epoch`, and its end offset.
    /// `None` if `epoch` is newer than any in the log.
    pub fn end_offset_for_epoch(
        &self,
        topic: &str,
        partition: u32,
        epoch: i32,
    ) -> Result<Option<(i32, i64)>> {
        let request = |owner: PartitionMeta| EpochEndRequest { handle: owner.handle, epoch };
        let found: EpochEndResponse = self
            .run(About::Partition(topic, partition), async |session| {
                session.call_owner(topic, partition, true, request).await?.response()
            })?;
        Ok((found.end >= 0).then_some((found.epoch, found.end)))
    }

    /// Rolls the active segment, unless it is empty. Returns the active segment's base offset.
    pub fn roll(&self, topic: &str, partition: u32) -> Result<i64> {
        let request = |owner: PartitionMeta| RollRequest { handle: owner.handle };
        let rolled: RollResponse = self
            .run(About::Partition(topic, partition), async |session| {
                session.call_owner(topic, partition, true, request).await?.response()
            })?;
        Ok(rolled.base.get())
    }

    /// Like [`Self::stats`], for one shard.
    pub fn stats_of(&self, shard: ShardId) -> Result<Stats> {
        let flags = flags::COUNTERS | flags::HISTOGRAMS | flags::THIS_SHARD;
        let request = StatsRequest { flags, partitions_max: None };
        self.run(About::Server, async |session| {
            let link = match session.call(shard, &request).await {
                // The pooled connection may have been dead. The retry opens a new one.
                Err(error) if error.is_disconnect() => session.call(shard, &request).await?,
                called => called?,
            };
            Ok(Stats::read(&link.response()?))
        })
    }

    /// Up to `partitions_max` of the busiest partitions, capped by the server at
    /// [`PARTITIONS_MAX`](ringlog_wire::protocol::stats::PARTITIONS_MAX).
    pub fn busiest(&self, partitions_max: u16) -> Result<BusiestPartitions> {
        let request = StatsRequest { flags: 0, partitions_max: Some(partitions_max) };
        self.run(About::Server, async |session| {
            Ok(BusiestPartitions::read(session.query(&request).await?.response()?))
        })
    }
}

impl BusiestPartitions {
    fn read(stats: StatsResponse<'_>) -> BusiestPartitions {
        let Some(busiest) = stats.busiest else { return BusiestPartitions::default() };
        let partitions = busiest.partitions.iter().map(|busy| BusyPartition {
            topic: busy.topic.to_owned(),
            partition: busy.partition,
            shard: busy.shard,
            staged: busy.staged,
            written: busy.written,
            durable: busy.durable,
            bytes_in: busy.bytes_in,
            bytes_out: busy.bytes_out,
        });
        BusiestPartitions { of: busiest.of, partitions: partitions.collect() }
    }
}
