//! Requests about topics and the server.

use std::time::{Duration, SystemTime};

use super::Net;
use super::descriptions::{Altered, Stats, TopicDescription, owned_notices};
use super::session::Session;
use crate::core::error::Error;
use crate::record::Start;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::protocol::offsets::{
    DeleteRecordsRequest, DeleteRecordsResponse, FlushRequest, FlushResponse, ListOffsetsRequest,
    ListOffsetsResponse, special,
};
use ringlog_wire::protocol::stats::{StatsRequest, flags};
use ringlog_wire::protocol::topics::{
    AlterRequest, CreateRequest, CreateResponse, DeleteRequest, DescribeRequest,
};

/// Time that is added to the request's time-out for each partition of a new topic. The server
/// creates a directory and files for each, and flushes them.
pub(crate) const CREATE_PARTITION_MAX: Duration = Duration::from_millis(50);

/// The place to look for an offset.
#[derive(Copy, Clone, Debug)]
pub enum Find {
    Earliest,
    Latest,
    /// The first record with this time or a later one. If there is none, the log's end.
    Time(SystemTime),
}

impl Find {
    /// The question for the server, or the offset if `start` names it.
    pub fn of(start: &Start, partition: u32) -> Result<i64, Find> {
        match start {
            Start::Earliest => Err(Find::Earliest),
            Start::Latest => Err(Find::Latest),
            Start::Time(time) => Err(Find::Time(*time)),
            Start::Offset(offset) => Ok(*offset),
            Start::Positions(positions) => {
                let known = positions.iter().find(|position| position.partition == partition);
                known.map(|position| position.offset).ok_or(Find::Earliest)
            }
        }
    }
}

impl<N: Net> Session<N> {
    fn patience(&self) -> Duration {
        self.settings().options.request_timeout
    }

    /// Creates a topic. Returns hints for the user about its settings.
    pub async fn create_topic(
        &mut self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<Vec<String>, Error> {
        self.forget(name);
        let request = CreateRequest { name, partitions, configs: configs.to_vec() };
        let within = self.patience() + CREATE_PARTITION_MAX * partitions;
        self.order(&request, within, |link| {
            let created: CreateResponse<'_> = link.response()?;
            Ok(owned_notices(&created.notices))
        })
        .await
    }

    /// Creates a topic if there is none with this name.
    pub async fn ensure_topic(
        &mut self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<(), Error> {
        if self.topic(name).await?.is_some() {
            return Ok(());
        }
        match self.create_topic(name, partitions, configs).await {
            // Somebody else was faster.
            Err(error) if error.server_code() == Some(ErrorCode::TopicAlreadyExists) => Ok(()),
            created => created.map(drop),
        }
    }

    pub async fn delete_topic(&mut self, name: &str) -> Result<(), Error> {
        self.forget(name);
        self.order(&DeleteRequest { name }, self.patience(), |_| Ok(())).await
    }

    pub async fn alter_topic(
        &mut self,
        name: &str,
        changes: &[(&str, Option<&str>)],
    ) -> Result<Altered, Error> {
        let request = AlterRequest { name, changes: changes.to_vec() };
        let within = self.patience();
        self.order(&request, within, |link| Ok(Altered::read(&link.response()?))).await
    }

    pub async fn describe_topic(&mut self, name: &str) -> Result<TopicDescription, Error> {
        let request = DescribeRequest { name };
        self.ask_any(&request, |link| Ok(TopicDescription::read(&link.response()?))).await
    }

    /// The names of all topics, in order, with the number of their partitions.
    pub async fn topic_names(&mut self) -> Result<Vec<(String, u32)>, Error> {
        let topics = self.topics().await?.topics();
        Ok(topics.map(|(name, topic)| (name.to_owned(), topic.partitions.len() as u32)).collect())
    }

    pub async fn stats(&mut self) -> Result<Stats, Error> {
        let flags = flags::COUNTERS | flags::HISTOGRAMS;
        let request = StatsRequest { flags, partitions_max: None };
        self.ask_any(&request, |link| Ok(Stats::read(&link.response()?))).await
    }

    pub async fn find(&mut self, topic: &str, partition: u32, find: Find) -> Result<i64, Error> {
        self.find_for(Isolation::ReadUncommitted, topic, partition, find).await
    }

    /// Like [`Self::find`], as far as a reader with this isolation may read.
    pub async fn find_for(
        &mut self,
        isolation: Isolation,
        topic: &str,
        partition: u32,
        find: Find,
    ) -> Result<i64, Error> {
        let timestamp = match find {
            Find::Earliest => special::EARLIEST,
            Find::Latest => special::LATEST,
            // Negative numbers have special meanings, and no record is older than 1970.
            Find::Time(time) => to_ms(time).max(0),
        };
        match self.list_offsets(topic, partition, timestamp, isolation).await? {
            -1 => self.list_offsets(topic, partition, special::LATEST, isolation).await,
            offset => Ok(offset),
        }
    }

    async fn list_offsets(
        &mut self,
        topic: &str,
        partition: u32,
        timestamp: i64,
        isolation: Isolation,
    ) -> Result<i64, Error> {
        let request = |handle| ListOffsetsRequest { handle, timestamp, isolation };
        self.ask_owner(topic, partition, request, |link| {
            Ok(link.response::<ListOffsetsResponse>()?.offset)
        })
        .await
    }

    pub async fn flush(&mut self, topic: &str, partition: u32) -> Result<i64, Error> {
        let request = |handle| FlushRequest { handle };
        self.ask_owner(topic, partition, request, |link| {
            Ok(link.response::<FlushResponse>()?.durable.get())
        })
        .await
    }

    /// Deletes all records before an offset. Returns the offset at which the log starts now.
    pub async fn delete_records(
        &mut self,
        topic: &str,
        partition: u32,
        before: i64,
    ) -> Result<i64, Error> {
        let request = |handle| DeleteRecordsRequest { handle, before };
        self.ask_owner(topic, partition, request, |link| {
            Ok(link.response::<DeleteRecordsResponse>()?.start.get())
        })
        .await
    }
}

/// Milliseconds since 1970, as in Kafka's records.
pub fn to_ms(time: SystemTime) -> i64 {
    match time.duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => i64::try_from(since.as_millis()).unwrap_or(i64::MAX),
        Err(before) => i64::try_from(before.duration().as_millis()).map_or(i64::MIN, |ms| -ms),
    }
}
