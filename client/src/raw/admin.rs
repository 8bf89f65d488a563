//! The administration calls of [`Client`]: topics and their settings, offsets, flushes, statistics.

use super::cluster::Client;
use super::connection::Connection;
use super::error::Error;
use super::metadata::Topic;
use crate::net::admin::CREATE_PARTITION_MAX;
use crate::net::descriptions::owned_notices;
pub use crate::net::descriptions::{
    Altered, Config, HistogramExport, PartitionDescription, Stats, TopicDescription,
};
use ringlog_wire::protocol::epochs::{EpochEndRequest, EpochEndResponse};
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::protocol::offsets::{
    DeleteRecordsRequest, DeleteRecordsResponse, FlushRequest, FlushResponse, ListOffsetsRequest,
    ListOffsetsResponse, RollRequest, RollResponse,
};
use ringlog_wire::protocol::stats::{self, StatsRequest, StatsResponse};
use ringlog_wire::protocol::topics::{
    AlterRequest, AlterResponse, CreateRequest, CreateResponse,
    DeleteRequest, DescribeRequest, DescribeResponse,
};
use ringlog_wire::types::{Offset, ShardId, WallMs};

/// The bytes in and out of a partition since the server started, and its offsets: records from
/// `durable` to `staged` are not yet safe on the disk.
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
    /// Number of all partitions that the server has.
    pub of: u32,
    /// The busiest partition of the last seconds comes first.
    pub partitions: Vec<BusyPartition>,
}

impl Client {
    /// Creates a topic. Returns its id, and hints for the user about the settings.
    pub fn create_topic(
        &mut self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<([u8; 16], Vec<String>), Error> {
        let request = CreateRequest { name, partitions, configs: configs.to_vec() };
        let timeout = self.options().request_timeout + CREATE_PARTITION_MAX * partitions;
        let connection = self.call_any_within(&request, timeout)?;
        let made: CreateResponse<'_> = connection.response()?;
        let made = (made.id, owned_notices(&made.notices));
        self.forget(name);
        Ok(made)
    }

    pub fn delete_topic(&mut self, name: &str) -> Result<(), Error> {
        self.call_any(&DeleteRequest { name }, false)?;
        self.forget(name);
        Ok(())
    }

    /// All topics, in name order.
    pub fn list_topics(&mut self) -> Result<Vec<(String, Topic)>, Error> {
        let metadata = self.refresh(None)?;
        Ok(metadata.topics().map(|(name, topic)| (name.to_owned(), topic.clone())).collect())
    }

    pub fn describe_topic(&mut self, name: &str) -> Result<TopicDescription, Error> {
        let connection = self.call_any(&DescribeRequest { name }, true)?;
        let described: DescribeResponse<'_> = connection.response()?;
        Ok(TopicDescription::read(&described))
    }

    /// Changes settings of a topic; `None` resets one to the server's default.
    pub fn alter_topic(
        &mut self,
        name: &str,
        changes: &[(&str, Option<&str>)],
    ) -> Result<Altered, Error> {
        let request = AlterRequest { name, changes: changes.to_vec() };
        let connection = self.call_any(&request, false)?;
        let altered: AlterResponse<'_> = connection.response()?;
        Ok(Altered::read(&altered))
    }

    /// Finds the first record with this timestamp or a later one. `timestamp` is in milliseconds
    /// since 1970, or one of [`special`](ringlog_wire::protocol::offsets::special), for example the
    /// log's end. Returns the record's offset and timestamp; either is -1 if there is none.
    pub fn list_offsets(
        &mut self,
        topic: &str,
        partition: u32,
        timestamp: i64,
    ) -> Result<(i64, WallMs), Error> {
        let found = self.find_offset(topic, partition, timestamp, Isolation::ReadUncommitted)?;
        Ok((found.offset, found.timestamp))
    }

    /// Like [`Self::list_offsets`], for a consumer of the given isolation level. The result also
    /// has the leader epoch.
    pub fn find_offset(
        &mut self,
        topic: &str,
        partition: u32,
        timestamp: i64,
        isolation: Isolation,
    ) -> Result<ListOffsetsResponse, Error> {
        let connection = self.call_owner(topic, partition, true, |owner| ListOffsetsRequest {
            handle: owner.handle,
            timestamp,
            isolation,
        })?;
        connection.response()
    }

    /// Finds where the records of a leader epoch end. Returns the greatest known epoch that is not
    /// above `epoch`, and the offset after its last record. `None` if `epoch` is newer than all in
    /// the log.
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

    /// Makes all written records of a partition durable. Returns the offset after the last of them.
    pub fn flush(&mut self, topic: &str, partition: u32) -> Result<Offset, Error> {
        let connection =
            self.call_owner(topic, partition, true, |owner| FlushRequest { handle: owner.handle })?;
        Ok(connection.response::<FlushResponse>()?.durable)
    }

    /// Deletes all records before the offset `before`; with -1, all that consumers can read.
    /// Returns the offset at which the log starts now.
    pub fn delete_records(
        &mut self,
        topic: &str,
        partition: u32,
        before: i64,
    ) -> Result<Offset, Error> {
        // With -1 a second request could delete records that came after the first.
        let repeatable = before >= 0;
        let connection = self.call_owner(topic, partition, repeatable, |owner| {
            DeleteRecordsRequest { handle: owner.handle, before }
        })?;
        Ok(connection.response::<DeleteRecordsResponse>()?.start)
    }

    /// Begins a new segment, unless the active one is empty. Returns the base offset of the segment
    /// that is active now.
    pub fn roll(&mut self, topic: &str, partition: u32) -> Result<Offset, Error> {
        let connection =
            self.call_owner(topic, partition, true, |owner| RollRequest { handle: owner.handle })?;
        Ok(connection.response::<RollResponse>()?.base)
    }

    /// The server's counters, histograms, or both, merged over all shards. `flags` choose: see
    /// [`ringlog_wire::protocol::stats::flags`].
    pub fn stats(&mut self, flags: u32) -> Result<Stats, Error> {
        let connection = self.call_any(&StatsRequest { flags, partitions_max: None }, true)?;
        owned_stats(connection)
    }

    /// Like [`Self::stats`], for one shard.
    pub fn stats_of(&mut self, shard: ShardId, flags: u32) -> Result<Stats, Error> {
        let flags = flags | stats::flags::THIS_SHARD;
        let request = StatsRequest { flags, partitions_max: None };
        match self.call(shard, &request).map(owned_stats) {
            // The connection may have died since it was last used. The next call opens a new one.
            Err(error) if error.is_disconnect() => owned_stats(self.call(shard, &request)?),
            told => told?,
        }
    }

    /// The busiest partitions of all shards, at most `partitions_max`. The server never sends more
    /// than [`PARTITIONS_MAX`](stats::PARTITIONS_MAX).
    pub fn busiest(&mut self, partitions_max: u16) -> Result<BusiestPartitions, Error> {
        let request = StatsRequest { flags: 0, partitions_max: Some(partitions_max) };
        let connection = self.call_any(&request, true)?;
        let stats: StatsResponse<'_> = connection.response()?;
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
