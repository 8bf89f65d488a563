//! "Describe log dirs" (api 14), which lists the data directories and their partitions.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::field::Field;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDirsRequest<'a> {
    /// Names of the topics whose partitions are listed. An empty list means all topics.
    pub topics: Vec<&'a str>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDirsResponse<'a> {
    /// The data directories in the order of the server's configuration.
    pub dirs: Vec<LogDir<'a>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDir<'a> {
    pub path: &'a str,
    /// The `directory.id` of its `meta.properties`, or zeros if that could not be read.
    pub id: [u8; 16],
    /// 0 if the directory is online, otherwise a Kafka error code.
    pub error: i16,
    /// The error message.
    pub why: &'a str,
    /// Size of the file system in bytes, or -1 if it is not known.
    pub total_bytes: i64,
    /// Available bytes of the file system, or -1 if unknown.
    pub usable_bytes: i64,
    pub topics: Vec<DirTopic<'a>>,
}

nested!(LogDir<'a> {
    path: "path",
    id: "directory id",
    error: "directory error",
    why: "why",
    total_bytes: "total bytes",
    usable_bytes: "usable bytes",
    topics: "topics",
});

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirTopic<'a> {
    pub name: &'a str,
    pub partitions: Vec<DirPartition>,
}

nested!(DirTopic<'a> { name: "topic name", partitions: "partitions" });

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct DirPartition {
    pub index: u32,
    /// Size of all `.log` files of the partition, in bytes.
    pub bytes: u64,
    /// The log end offset minus the high watermark, or -1 if the partition is offline.
    pub lag: i64,
}

nested!(DirPartition { index: "partition index", bytes: "bytes", lag: "lag" });

impl<'a> Message<'a> for LogDirsRequest<'a> {
    message!("log dirs request" { topics: "topics" });
}

impl<'a> Request<'a> for LogDirsRequest<'a> {
    const API: Api = Api::LogDirs;
    type Response<'r> = LogDirsResponse<'r>;
}

impl<'a> Message<'a> for LogDirsResponse<'a> {
    message!("log dirs response" { dirs: "directories" });
}
