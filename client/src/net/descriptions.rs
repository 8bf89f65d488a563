//! Owned forms of the responses to admin requests.

use ringlog_wire::protocol::stats::StatsResponse;
use ringlog_wire::protocol::topics::{AlterResponse, ConfigEntry, ConfigSource, DescribeResponse};
use ringlog_wire::types::{Handle, ShardId};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    pub key: String,
    pub value: String,
    pub source: ConfigSource,
    pub default: String,
}

/// A topic's config after a change, and the server's notices about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Altered {
    pub configs: Vec<Config>,
    pub notices: Vec<String>,
}

/// The state of a partition. Unknown offsets are -1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionDescription {
    pub index: u32,
    pub handle: Handle,
    pub shard: ShardId,
    pub start: i64,
    pub high_watermark: i64,
    pub staged: i64,
    pub written: i64,
    pub durable: i64,
    pub leader_epoch: i32,
    pub bytes: u64,
    pub segments: u32,
    pub state: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicDescription {
    pub name: String,
    pub id: [u8; 16],
    pub configs: Vec<Config>,
    pub partitions: Vec<PartitionDescription>,
    /// The server's notices about the config.
    pub notices: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistogramExport {
    pub name: String,
    pub unit: String,
    /// The histogram in HdrHistogram's compressed V2 format.
    pub data: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stats {
    pub uptime_ms: u64,
    pub shards: u16,
    pub counters: Vec<(String, u64)>,
    pub histograms: Vec<HistogramExport>,
}

impl TopicDescription {
    pub(crate) fn read(described: &DescribeResponse<'_>) -> TopicDescription {
        let partitions = described.partitions.iter().map(|partition| PartitionDescription {
            index: partition.index,
            handle: partition.handle,
            shard: partition.shard,
            start: partition.start,
            high_watermark: partition.high_watermark,
            staged: partition.staged,
            written: partition.written,
            durable: partition.durable,
            leader_epoch: partition.leader_epoch,
            bytes: partition.bytes,
            segments: partition.segments,
            state: partition.state.to_owned(),
        });
        TopicDescription {
            name: described.name.to_owned(),
            id: described.id,
            configs: owned(&described.configs),
            partitions: partitions.collect(),
            notices: owned_notices(&described.notices),
        }
    }
}

impl Altered {
    pub(crate) fn read(altered: &AlterResponse<'_>) -> Altered {
        let notices = owned_notices(&altered.notices);
        Altered { configs: owned(&altered.configs), notices }
    }
}

impl Stats {
    pub(crate) fn read(stats: &StatsResponse<'_>) -> Stats {
        let counters = stats.counters.iter().map(|one| (one.name.to_owned(), one.value));
        let histograms = stats.histograms.iter().map(|one| HistogramExport {
            name: one.name.to_owned(),
            unit: one.unit.to_owned(),
            data: one.data.to_vec(),
        });
        Stats {
            uptime_ms: stats.uptime_ms,
            shards: stats.shards,
            counters: counters.collect(),
            histograms: histograms.collect(),
        }
    }
}

fn owned(entries: &[ConfigEntry<'_>]) -> Vec<Config> {
    let config = |entry: &ConfigEntry<'_>| Config {
        key: entry.key.to_owned(),
        value: entry.value.to_owned(),
        source: entry.source,
        default: entry.default.to_owned(),
    };
    entries.iter().map(config).collect()
}

pub(crate) fn owned_notices(notices: &[&str]) -> Vec<String> {
    notices.iter().map(|notice| (*notice).to_owned()).collect()
}
