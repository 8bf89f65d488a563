//! "Describe log dirs" (api 14), which lists the data directories and their partitions.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};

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

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirTopic<'a> {
    pub name: &'a str,
    pub partitions: Vec<DirPartition>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct DirPartition {
    pub index: u32,
    /// Size of all `.log` files of the partition, in bytes.
    pub bytes: u64,
    /// The log end offset minus the high watermark, or -1 if the partition is offline.
    pub lag: i64,
}

const NAME_MIN: usize = 2;
const DIR_MIN: usize = 2 + 16 + 2 + 2 + 8 + 8 + 4;
const TOPIC_MIN: usize = 2 + 4;
const PARTITION: usize = 4 + 8 + 8;

impl<'a> Message<'a> for LogDirsRequest<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let topics = reader.list("topics", NAME_MIN, |reader| reader.string("topic name"))?;
        reader.end("log dirs request")?;
        Ok(LogDirsRequest { topics })
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        Writer::new(out)
            .list("topics", &self.topics, |writer, name| writer.string("topic name", name))
    }
}

impl<'a> Request<'a> for LogDirsRequest<'a> {
    const API: Api = Api::LogDirs;
    type Response<'r> = LogDirsResponse<'r>;
}

impl<'a> Message<'a> for LogDirsResponse<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let dirs = reader.list("directories", DIR_MIN, LogDir::read)?;
        reader.end("log dirs response")?;
        Ok(LogDirsResponse { dirs })
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        Writer::new(out).list("directories", &self.dirs, |writer, dir| dir.write(writer))
    }
}

impl<'a> LogDir<'a> {
    fn read(reader: &mut Reader<'a>) -> Result<LogDir<'a>, WireError> {
        Ok(LogDir {
            path: reader.string("path")?,
            id: reader.id("directory id")?,
            error: reader.i16("directory error")?,
            why: reader.string("why")?,
            total_bytes: reader.i64("total bytes")?,
            usable_bytes: reader.i64("usable bytes")?,
            topics: reader.list("topics", TOPIC_MIN, |reader| {
                Ok(DirTopic {
                    name: reader.string("topic name")?,
                    partitions: reader.list("partitions", PARTITION, |reader| {
                        Ok(DirPartition {
                            index: reader.u32("partition index")?,
                            bytes: reader.u64("bytes")?,
                            lag: reader.i64("lag")?,
                        })
                    })?,
                })
            })?,
        })
    }

    fn write(&self, writer: &mut Writer<'_>) -> Result<(), WireError> {
        writer.string("path", self.path)?;
        writer.raw(&self.id);
        writer.i16(self.error);
        writer.string("why", self.why)?;
        writer.i64(self.total_bytes);
        writer.i64(self.usable_bytes);
        writer.list("topics", &self.topics, |writer, topic| {
            writer.string("topic name", topic.name)?;
            writer.list("partitions", &topic.partitions, |writer, partition| {
                writer.u32(partition.index);
                writer.u64(partition.bytes);
                writer.i64(partition.lag);
                Ok(())
            })
        })
    }
}
