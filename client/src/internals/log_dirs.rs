//! Describes the server's data directories: their disk space and their partitions.

use crate::blocking::Client;
use crate::error::{About, Result};
use ringlog_wire::protocol::log_dirs::{LogDirsRequest, LogDirsResponse};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDirDescription {
    pub path: String,
    pub id: [u8; 16],
    /// Why the directory is offline; `None` if it is online.
    pub offline: Option<String>,
    /// Size of the file system; `None` if unknown, as in `usable_bytes`.
    pub total_bytes: Option<u64>,
    pub usable_bytes: Option<u64>,
    pub partitions: Vec<HeldPartition>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeldPartition {
    pub topic: String,
    pub index: u32,
    pub bytes: u64,
    /// Records from the high watermark to the log's end; `None` if the partition is offline.
    pub lag: Option<u64>,
}

impl Client {
    /// Describes all data directories, with the partitions of `topics`, or of all topics if empty.
    pub fn describe_log_dirs(&self, topics: &[&str]) -> Result<Vec<LogDirDescription>> {
        let request = LogDirsRequest { topics: topics.to_vec() };
        self.run(About::Server, async |session| {
            Ok(read_dirs(&session.query(&request).await?.response()?))
        })
    }
}

fn read_dirs(described: &LogDirsResponse<'_>) -> Vec<LogDirDescription> {
    let known = |value: i64| u64::try_from(value).ok();
    let dirs = described.dirs.iter().map(|dir| LogDirDescription {
        path: dir.path.to_owned(),
        id: dir.id,
        offline: (dir.error != 0).then(|| dir.why.to_owned()),
        total_bytes: known(dir.total_bytes),
        usable_bytes: known(dir.usable_bytes),
        partitions: dir
            .topics
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(move |one| (topic.name, one)))
            .map(|(topic, one)| HeldPartition {
                topic: topic.to_owned(),
                index: one.index,
                bytes: one.bytes,
                lag: known(one.lag),
            })
            .collect(),
    });
    dirs.collect()
}
