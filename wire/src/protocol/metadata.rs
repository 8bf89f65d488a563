//! Metadata (api 1), which lists a topic's partitions with their handles and owning shards.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicMeta<'a> {
    pub name: &'a str,
    /// The topic's UUID, or zeros if there is no such topic.
    pub id: [u8; 16],
    /// The error code, or 0. Every requested name gets an entry, even if the topic does not exist.
    pub error: i16,
    pub partitions: Vec<PartitionMeta>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetadataResponse<'a> {
    pub cluster_id: &'a str,
    pub server_id: i32,
    pub topics: Vec<TopicMeta<'a>>,
}

/// Length of a partition's entry, in bytes.
const PARTITION: usize = 4 + 4 + 2 + 8 + 8 + 2;
/// Length of the shortest topic's entry, in bytes: an empty name, id, error, and no partitions.
const TOPIC_MIN: usize = 2 + 16 + 2 + 4;

impl<'a> Message<'a> for MetadataRequest<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let request = match reader.bool("by name")? {
            false => MetadataRequest::All,
            true => MetadataRequest::Names(
                reader.list("topic names", 2, |reader| reader.string("topic name"))?,
            ),
        };
        reader.end("metadata request")?;
        Ok(request)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        match self {
            MetadataRequest::All => {
                writer.bool(false);
                Ok(())
            }
            MetadataRequest::Names(names) => {
                writer.bool(true);
                writer.list("topic names", names, |writer, name| writer.string("topic name", name))
            }
        }
    }
}

impl<'a> Request<'a> for MetadataRequest<'a> {
    const API: Api = Api::Metadata;
    type Response<'r> = MetadataResponse<'r>;
}

impl PartitionMeta {
    fn read(reader: &mut Reader<'_>) -> Result<PartitionMeta, WireError> {
        Ok(PartitionMeta {
            index: reader.u32("partition index")?,
            handle: Handle(reader.u32("handle")?),
            shard: ShardId(reader.u16("shard")?),
            start: reader.i64("log start")?,
            high_watermark: reader.i64("high watermark")?,
            error: reader.i16("partition error")?,
        })
    }

    fn write(&self, writer: &mut Writer<'_>) {
        writer.u32(self.index);
        writer.u32(self.handle.0);
        writer.u16(self.shard.0);
        writer.i64(self.start);
        writer.i64(self.high_watermark);
        writer.i16(self.error);
    }
}

impl<'a> Message<'a> for MetadataResponse<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let response = MetadataResponse {
            cluster_id: reader.string("cluster id")?,
            server_id: reader.i32("server id")?,
            topics: reader.list("topics", TOPIC_MIN, |reader| {
                Ok(TopicMeta {
                    name: reader.string("topic name")?,
                    id: reader.id("topic id")?,
                    error: reader.i16("topic error")?,
                    partitions: reader.list("partitions", PARTITION, PartitionMeta::read)?,
                })
            })?,
        };
        reader.end("metadata response")?;
        Ok(response)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.string("cluster id", self.cluster_id)?;
        writer.i32(self.server_id);
        writer.list("topics", &self.topics, |writer, topic| {
            writer.string("topic name", topic.name)?;
            writer.raw(&topic.id);
            writer.i16(topic.error);
            writer.list("partitions", &topic.partitions, |writer, partition| {
                partition.write(writer);
                Ok(())
            })
        })
    }
}
