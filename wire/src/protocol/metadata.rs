//! Metadata (api 1), which lists a topic's partitions with their handles and owning shards.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::field::Field;
use crate::types::{Handle, ShardId};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MetadataRequest<'a> {
    All,
    Names(Vec<&'a str>),
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct PartitionMeta {
    pub index: u32,
    pub handle: Handle,
    pub shard: ShardId,
    /// The log start offset, or -1 if another shard owns the partition.
    pub start: i64,
    /// The high watermark, or -1 if another shard owns the partition.
    pub high_watermark: i64,
    /// An error code if the partition is unavailable, for example after a disk failure; else 0.
    pub error: i16,
}

nested!(PartitionMeta {
    index: "partition index",
    handle: "handle",
    shard: "shard",
    start: "log start",
    high_watermark: "high watermark",
    error: "partition error",
});

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicMeta<'a> {
    pub name: &'a str,
    /// The topic's UUID, or zeros if there is no such topic.
    pub id: [u8; 16],
    /// The error code, or 0. Every requested name gets an entry, even if the topic does not exist.
    pub error: i16,
    pub partitions: Vec<PartitionMeta>,
}

nested!(TopicMeta<'a> {
    name: "topic name",
    id: "topic id",
    error: "topic error",
    partitions: "partitions",
});

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetadataResponse<'a> {
    pub cluster_id: &'a str,
    pub server_id: i32,
    pub topics: Vec<TopicMeta<'a>>,
}

impl<'a> Message<'a> for MetadataRequest<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let request = if reader.bool("by name")? {
            MetadataRequest::Names(Field::read(&mut reader, "topic names")?)
        } else {
            MetadataRequest::All
        };
        reader.end("metadata request")?;
        Ok(request)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.bool(matches!(self, MetadataRequest::Names(_)));
        match self {
            MetadataRequest::All => Ok(()),
            MetadataRequest::Names(names) => names.write(&mut writer, "topic names"),
        }
    }
}

impl<'a> Request<'a> for MetadataRequest<'a> {
    const API: Api = Api::Metadata;
    type Response<'r> = MetadataResponse<'r>;
}

impl<'a> Message<'a> for MetadataResponse<'a> {
    message!("metadata response" {
        cluster_id: "cluster id",
        server_id: "server id",
        topics: "topics",
    });
}
