//! Create, delete, describe and alter topic (apis 2 to 5), and add partitions (api 18). The server
//! validates names and configs.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::field::Field;
use crate::types::{Handle, ShardId};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateRequest<'a> {
    pub name: &'a str,
    pub partitions: u32,
    pub configs: Vec<(&'a str, &'a str)>,
}

/// A new partition. Its index is its position in the list.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Placed {
    pub handle: Handle,
    pub shard: ShardId,
}

nested!(Placed { handle: "handle", shard: "shard" });

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateResponse<'a> {
    pub id: [u8; 16],
    pub partitions: Vec<Placed>,
    pub notices: Notices<'a>,
}

/// Warnings about a topic's config, one sentence each, such as a key that has no effect.
pub type Notices<'a> = Vec<&'a str>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeleteRequest<'a> {
    pub name: &'a str,
}

/// The response has an empty body.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct DeleteResponse;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribeRequest<'a> {
    pub name: &'a str,
}

/// The origin of a config value. Topic overrides server, which overrides the default.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum ConfigSource {
    Default,
    Server,
    Topic,
}

fixed! {
    ConfigSource: 1, ConfigSource::read, |source| [source.to_wire()];
}

impl ConfigSource {
    const ALL: [ConfigSource; 3] =
        [ConfigSource::Default, ConfigSource::Server, ConfigSource::Topic];

    pub const fn to_wire(self) -> u8 {
        self as u8
    }

    pub fn from_wire(raw: u8) -> Option<ConfigSource> {
        ConfigSource::ALL.get(usize::from(raw)).copied()
    }

    fn read(reader: &mut Reader<'_>, field: &'static str) -> Result<ConfigSource, WireError> {
        let raw = reader.u8(field)?;
        ConfigSource::from_wire(raw).ok_or(WireError::Value { field, got: u64::from(raw) })
    }

    pub const fn name(self) -> &'static str {
        match self {
            ConfigSource::Default => "default",
            ConfigSource::Server => "server",
            ConfigSource::Topic => "topic",
        }
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry<'a> {
    pub key: &'a str,
    pub value: &'a str,
    pub source: ConfigSource,
    /// The value that the setting has if neither topic nor server sets it.
    pub default: &'a str,
}

nested!(ConfigEntry<'a> {
    key: "config key",
    value: "config value",
    source: "config source",
    default: "config default",
});

/// The names for the state of a partition that is not offline.
pub const STATE_NAMES: [&str; 6] =
    ["open", "read-only", "no space", "poisoned", "closed", "not open"];

/// A partition with its offsets and its state. An offset is -1 if it is not known.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct PartitionInfo<'a> {
    pub index: u32,
    pub handle: Handle,
    pub shard: ShardId,
    /// The log start offset.
    pub start: i64,
    /// End offset of the records that consumers can read.
    pub high_watermark: i64,
    /// End offset of the accepted records, written or not.
    pub staged: i64,
    /// End offset of the written records, which may be only in the page cache.
    pub written: i64,
    /// End offset of the durable records.
    pub durable: i64,
    pub leader_epoch: i32,
    /// Size of the partition's `.log` files, in bytes.
    pub bytes: u64,
    pub segments: u32,
    /// One of [`STATE_NAMES`], followed by "; damaged: .." if parts of the log are damaged. If the
    /// partition is offline, this is the reason.
    pub state: &'a str,
}

nested!(PartitionInfo<'a> {
    index: "partition index",
    handle: "handle",
    shard: "shard",
    start: "log start",
    high_watermark: "high watermark",
    staged: "staged",
    written: "written",
    durable: "durable",
    leader_epoch: "leader epoch",
    bytes: "bytes",
    segments: "segments",
    state: "state",
});

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribeResponse<'a> {
    pub name: &'a str,
    pub id: [u8; 16],
    pub configs: Vec<ConfigEntry<'a>>,
    pub partitions: Vec<PartitionInfo<'a>>,
    pub notices: Notices<'a>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterRequest<'a> {
    pub name: &'a str,
    /// Config keys and their new values. `None` removes the topic's override.
    pub changes: Vec<(&'a str, Option<&'a str>)>,
}

/// The topic's settings after the change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterResponse<'a> {
    pub configs: Vec<ConfigEntry<'a>>,
    pub notices: Notices<'a>,
}

/// The response is a [`CreateResponse`] that lists all partitions of the topic.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct AddPartitionsRequest<'a> {
    pub name: &'a str,
    /// The new total, so that a repeated request adds nothing.
    pub partitions: u32,
}

impl<'a> Message<'a> for AddPartitionsRequest<'a> {
    message!("add partitions request" { name: "topic name", partitions: "partitions" });
}

impl<'a> Request<'a> for AddPartitionsRequest<'a> {
    const API: Api = Api::AddPartitions;
    type Response<'r> = CreateResponse<'r>;
}

impl<'a> Message<'a> for CreateRequest<'a> {
    message!("create request" { name: "topic name", partitions: "partitions", configs: "configs" });
}

impl<'a> Request<'a> for CreateRequest<'a> {
    const API: Api = Api::CreateTopic;
    type Response<'r> = CreateResponse<'r>;
}

impl<'a> Message<'a> for CreateResponse<'a> {
    message!("create response" { id: "topic id", partitions: "partitions", notices: "notices" });
}

impl<'a> Message<'a> for DeleteRequest<'a> {
    message!("delete request" { name: "topic name" });
}

impl<'a> Request<'a> for DeleteRequest<'a> {
    const API: Api = Api::DeleteTopic;
    type Response<'r> = DeleteResponse;
}

impl<'a> Message<'a> for DeleteResponse {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        Reader::new(body).end("delete response").map(|()| DeleteResponse)
    }

    fn encode(&self, _out: &mut Vec<u8>) -> Result<(), WireError> {
        Ok(())
    }
}

impl<'a> Message<'a> for DescribeRequest<'a> {
    message!("describe request" { name: "topic name" });
}

impl<'a> Request<'a> for DescribeRequest<'a> {
    const API: Api = Api::DescribeTopic;
    type Response<'r> = DescribeResponse<'r>;
}

impl<'a> Message<'a> for DescribeResponse<'a> {
    message!("describe response" {
        name: "topic name",
        id: "topic id",
        configs: "configs",
        partitions: "partitions",
        notices: "notices",
    });
}

impl<'a> Message<'a> for AlterRequest<'a> {
    message!("alter request" { name: "topic name", changes: "changes" });
}

impl<'a> Request<'a> for AlterRequest<'a> {
    const API: Api = Api::AlterTopic;
    type Response<'r> = AlterResponse<'r>;
}

impl<'a> Message<'a> for AlterResponse<'a> {
    message!("alter response" { configs: "configs", notices: "notices" });
}
