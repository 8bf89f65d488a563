//! The admin requests that all client APIs share.

use std::time::{Duration, SystemTime};

use super::Net;
use super::descriptions::{Altered, Stats, TopicDescription, owned_notices};
use super::session::Session;
use crate::core::error::Cause;
use crate::record::{Start, to_ms};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::protocol::metadata::PartitionMeta;
use ringlog_wire::protocol::offsets::{
    DeleteRecordsRequest, DeleteRecordsResponse, FlushRequest, FlushResponse, ListOffsetsRequest,
    ListOffsetsResponse, special,
};
use ringlog_wire::protocol::stats::{StatsRequest, flags};
use ringlog_wire::protocol::topics::{
    AlterRequest, CreateRequest, CreateResponse, DeleteRequest, DescribeRequest,
};

/// Extra timeout per partition of a new topic, whose files the server creates and syncs.
const CREATE_TIMEOUT_PER_PARTITION: Duration = Duration::from_millis(50);

/// An offset that the server has to look up.
#[derive(Copy, Clone, Debug)]
pub enum OffsetSpec {
    Earliest,
    Latest,
    /// The first record at or after this time, or else the log's end.
    Time(SystemTime),
}

impl OffsetSpec {
    /// Returns the offset if `start` names one, and otherwise the lookup to make.
    pub fn of(start: &Start, partition: u32) -> Result<i64, OffsetSpec> {
        match start {
            Start::Earliest => Err(OffsetSpec::Earliest),
            Start::Latest => Err(OffsetSpec::Latest),
            Start::Time(time) => Err(OffsetSpec::Time(*time)),
            Start::Offset(offset) => Ok(*offset),
            Start::Positions(positions) => {
                let known = positions.iter().find(|position| position.partition == partition);
                known.map(|position| position.offset).ok_or(OffsetSpec::Earliest)
            }
        }
    }
}

impl<N: Net> Session<N> {
    fn timeout(&self) -> Duration {
        self.settings().options.request_timeout
    }

    /// Creates a topic. Returns the server's notices about its config.
    pub async fn create_topic(
        &mut self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<Vec<String>, Cause> {
        self.forget(name);
        let request = CreateRequest { name, partitions, configs: configs.to_vec() };
        let timeout = self.timeout() + CREATE_TIMEOUT_PER_PARTITION * partitions;
        let created: CreateResponse<'_> = self.command(&request, timeout).await?.response()?;
        Ok(owned_notices(&created.notices))
    }

    /// Creates a topic unless it exists.
    pub async fn ensure_topic(
        &mut self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<(), Cause> {
        if self.topic(name).await?.is_some() {
            return Ok(());
        }
        match self.create_topic(name, partitions, configs).await {
            // Another client created the topic in the meantime.
            Err(error) if error.server_code() == Some(ErrorCode::TopicAlreadyExists) => Ok(()),
            created => created.map(drop),
        }
    }

    pub async fn delete_topic(&mut self, name: &str) -> Result<(), Cause> {
        self.forget(name);
        self.command(&DeleteRequest { name }, self.timeout()).await.map(drop)
    }

    pub async fn alter_topic(
        &mut self,
        name: &str,
        changes: &[(&str, Option<&str>)],
    ) -> Result<Altered, Cause> {
        let request = AlterRequest { name, changes: changes.to_vec() };
        Ok(Altered::read(&self.command(&request, self.timeout()).await?.response()?))
    }

    pub async fn describe_topic(&mut self, name: &str) -> Result<TopicDescription, Cause> {
        Ok(TopicDescription::read(&self.query(&DescribeRequest { name }).await?.response()?))
    }

    /// The names and partition counts of all topics, in name order.
    pub async fn topic_names(&mut self) -> Result<Vec<(String, u32)>, Cause> {
        let topics = self.refresh(None).await?.topics();
        Ok(topics.map(|(name, topic)| (name.to_owned(), topic.partitions.len() as u32)).collect())
    }

    pub async fn stats(&mut self) -> Result<Stats, Cause> {
        let flags = flags::COUNTERS | flags::HISTOGRAMS;
        let request = StatsRequest { flags, partitions_max: None };
        Ok(Stats::read(&self.query(&request).await?.response()?))
    }

    pub async fn find(
        &mut self,
        topic: &str,
        partition: u32,
        find: OffsetSpec,
    ) -> Result<i64, Cause> {
        self.find_for(Isolation::ReadUncommitted, topic, partition, find).await
    }

    /// Like [`Self::find`], with an isolation level.
    pub async fn find_for(
        &mut self,
        isolation: Isolation,
        topic: &str,
        partition: u32,
        find: OffsetSpec,
    ) -> Result<i64, Cause> {
        let timestamp = match find {
            OffsetSpec::Earliest => special::EARLIEST,
            OffsetSpec::Latest => special::LATEST,
            // Negative timestamps are sentinels, and no record is older than 1970.
            OffsetSpec::Time(time) => to_ms(time).max(0),
        };
        match self.list_offsets(topic, partition, timestamp, isolation).await?.offset {
            -1 => Ok(self.list_offsets(topic, partition, special::LATEST, isolation).await?.offset),
            offset => Ok(offset),
        }
    }

    pub async fn list_offsets(
        &mut self,
        topic: &str,
        partition: u32,
        timestamp: i64,
        isolation: Isolation,
    ) -> Result<ListOffsetsResponse, Cause> {
        let request = |handle| ListOffsetsRequest { handle, timestamp, isolation };
        self.call_owner(topic, partition, true, |owner| request(owner.handle)).await?.response()
    }

    pub async fn flush(&mut self, topic: &str, partition: u32) -> Result<i64, Cause> {
        let request = |owner: PartitionMeta| FlushRequest { handle: owner.handle };
        let link = self.call_owner(topic, partition, true, request).await?;
        Ok(link.response::<FlushResponse>()?.durable.get())
    }

    /// Deletes all records before an offset. Returns the new log start offset.
    pub async fn delete_records(
        &mut self,
        topic: &str,
        partition: u32,
        before: i64,
    ) -> Result<i64, Cause> {
        // A retry with -1 (the high watermark) could delete records appended after the first try.
        let repeatable = before >= 0;
        let request = |owner: PartitionMeta| DeleteRecordsRequest { handle: owner.handle, before };
        let link = self.call_owner(topic, partition, repeatable, request).await?;
        Ok(link.response::<DeleteRecordsResponse>()?.start.get())
    }
}
