//! The admin requests of [`Client`]: topics, configs, offsets, flushes and metrics.

use super::cluster::Client;
use super::connection::Connection;
use super::error::Error;
use super::metadata::Topic;
use crate::net::blocking::block_on;
pub use crate::net::descriptions::{
    Altered, Config, HistogramExport, PartitionDescription, Stats, TopicDescription,
};
use ringlog_wire::protocol::epochs::{EpochEndRequest, EpochEndResponse};
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::protocol::offsets::{
    FlushRequest, FlushResponse, ListOffsetsResponse, RollRequest, RollResponse,
};
use ringlog_wire::protocol::stats::{self, StatsRequest, StatsResponse};
use ringlog_wire::types::{Offset, ShardId, WallMs};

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
    /// Creates a topic. Returns its id and the server's notices about its config.
    pub fn create_topic(
        &mut self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<([u8; 16], Vec<String>), Error> {
        block_on(self.session().create_topic(name, partitions, configs))
    }

    pub fn delete_topic(&mut self, name: &str) -> Result<(), Error> {
        block_on(self.session().delete_topic(name))
    }

    /// All topics, in name order.
    pub fn list_topics(&mut self) -> Result<Vec<(String, Topic)>, Error> {
        let metadata = self.refresh(None)?;
        Ok(metadata.topics().map(|(name, topic)| (name.to_owned(), topic.clone())).collect())
    }

    pub fn describe_topic(&mut self, name: &str) -> Result<TopicDescription, Error> {
        block_on(self.session().describe_topic(name))
    }

    /// Changes a topic's config. `None` resets a key to the server's default.
    pub fn alter_topic(
        &mut self,
        name: &str,
        changes: &[(&str, Option<&str>)],
    ) -> Result<Altered, Error> {
        block_on(self.session().alter_topic(name, changes))
    }

    /// Returns the offset and timestamp of the first record at or after `timestamp`, or -1 for each
    /// if there is none. `timestamp` is in ms since 1970, or one of
    /// [`special`](ringlog_wire::protocol::offsets::special).
    pub fn list_offsets(
        &mut self,
        topic: &str,
        partition: u32,
        timestamp: i64,
    ) -> Result<(i64, WallMs), Error> {
        let found = self.find_offset(topic, partition, timestamp, Isolation::ReadUncommitted)?;
        Ok((found.offset, found.timestamp))
    }

    /// Like [`Self::list_offsets`], with an isolation level. The result also has the leader epoch.
    pub fn find_offset(
        &mut self,
        topic: &str,
        partition: u32,
        timestamp: i64,
        isolation: Isolation,
    ) -> Result<ListOffsetsResponse, Error> {
        block_on(self.session().list_offsets(topic, partition, timestamp, isolation))
    }

    /// Returns the greatest leader epoch in the log that is at most `epoch`, and its end offset.
    /// `None` if `epoch` is newer than any in the log.
    pub fn end_offset_for_epoch(
        &mut self,
        topic: &str,
        partition: u32,
        epoch: i32,
    ) -> Result<Option<(i32, i64)>, Error> {
        let connection = self.call_owner(topic, partition, true, |owner| EpochEndRequest {
            handle: owner.handle,
            epoch,
        })?;
        let found: EpochEndResponse = connection.response()?;
        Ok((found.end >= 0).then_some((found.epoch, found.end)))
    }

    /// Makes all written records of a partition durable. Returns the durable end offset.
    pub fn flush(&mut self, topic: &str, partition: u32) -> Result<Offset, Error> {
        let connection =
            self.call_owner(topic, partition, true, |owner| FlushRequest { handle: owner.handle })?;
        Ok(connection.response::<FlushResponse>()?.durable)
    }

    /// Deletes the records below the offset `before`; -1 means the high watermark. Returns the new
    /// log start offset.
    pub fn delete_records(
        &mut self,
        topic: &str,
        partition: u32,
        before: i64,
    ) -> Result<Offset, Error> {
        block_on(self.session().delete_records(topic, partition, before))
    }

    /// Rolls the active segment, unless it is empty. Returns the active segment's base offset.
    pub fn roll(&mut self, topic: &str, partition: u32) -> Result<Offset, Error> {
        let connection =
            self.call_owner(topic, partition, true, |owner| RollRequest { handle: owner.handle })?;
        Ok(connection.response::<RollResponse>()?.base)
    }

    /// The server's counters and histograms, merged over all shards, as selected by
    /// [`flags`](ringlog_wire::protocol::stats::flags).
    pub fn stats(&mut self, flags: u32) -> Result<Stats, Error> {
        Ok(Stats::read(&self.query(&StatsRequest { flags, partitions_max: None })?))
    }

    /// Like [`Self::stats`], for one shard.
    pub fn stats_of(&mut self, shard: ShardId, flags: u32) -> Result<Stats, Error> {
        let flags = flags | stats::flags::THIS_SHARD;
        let request = StatsRequest { flags, partitions_max: None };
        match self.call(shard, &request).map(owned_stats) {
            // The pooled connection may have been dead. The retry opens a new one.
            Err(error) if error.is_disconnect() => owned_stats(self.call(shard, &request)?),
            told => told?,
        }
    }

    /// Up to `partitions_max` of the busiest partitions, capped by the server at
    /// [`PARTITIONS_MAX`](stats::PARTITIONS_MAX).
    pub fn busiest(&mut self, partitions_max: u16) -> Result<BusiestPartitions, Error> {
        let request = StatsRequest { flags: 0, partitions_max: Some(partitions_max) };
        let stats: StatsResponse<'_> = self.query(&request)?;
        let Some(busiest) = stats.busiest else { return Ok(BusiestPartitions::default()) };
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
        Ok(BusiestPartitions { of: busiest.of, partitions: partitions.collect() })
    }
}

fn owned_stats(connection: &Connection) -> Result<Stats, Error> {
    Ok(Stats::read(&connection.response()?))
}
