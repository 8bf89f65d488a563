//! The settings of a consumer, and the lookup of its start offsets.

use std::collections::BTreeMap;

use super::RecordQueue;
use super::partition::PartitionReader;
use super::task::{FetchTask, Subscription};
use crate::core::error::Cause;
use crate::core::growth::PartitionCount;
use crate::core::reading::{CursorOptions, LogCursor};
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::net::Net;
use crate::net::admin::OffsetSpec;
use crate::net::session::Session;
use crate::produce::no_topic;
use crate::record::Start;
use ringlog_wire::protocol::fetch::Isolation;

/// [`ConsumerBuilder`](crate::ConsumerBuilder) documents each setting.
#[derive(Clone)]
pub struct ConsumerConfig {
    pub start: Start,
    /// Per-partition overrides of `start`.
    pub starts: BTreeMap<u32, Start>,
    /// Per-partition offsets before which `stop_at_end` stops, unless the log ends earlier.
    pub ends: BTreeMap<u32, i64>,
    pub partitions: Option<Vec<u32>>,
    pub stop_at_end: bool,
    pub is_scan: bool,
    pub fetch_bytes: u32,
    pub skip_damage: bool,
    pub isolation: Isolation,
    pub group: Option<String>,
    pub auto_commit: bool,
}

impl Default for ConsumerConfig {
    fn default() -> ConsumerConfig {
        ConsumerConfig {
            start: Start::Earliest,
            starts: BTreeMap::new(),
            ends: BTreeMap::new(),
            partitions: None,
            stop_at_end: false,
            is_scan: false,
            fetch_bytes: 1 << 20,
            skip_damage: false,
            isolation: Isolation::default(),
            group: None,
            auto_commit: true,
        }
    }
}

/// Opens a consumer that fetches over connections of `net`.
pub async fn open<N: Net>(
    session: &mut Session<N>,
    net: N,
    topic: &str,
    config: &ConsumerConfig,
) -> Result<RecordQueue<N>> {
    let failed = |cause: Cause| Error::because(cause, Fate::NotAppended, About::Topic(topic));
    let Some(found) = session.topic(topic).await.map_err(failed)? else {
        return Err(no_topic(topic));
    };
    let (id, count) = (found.id, found.partitions.len());
    let mut partitions: Vec<u32> = match &config.partitions {
        Some(chosen) => chosen.clone(),
        None => found.partitions.iter().map(|partition| partition.index).collect(),
    };
    partitions.sort_unstable();
    partitions.dedup();
    if let Some(unknown) = partitions.iter().find(|partition| **partition as usize >= count) {
        let text =
            format!("topic {topic} has no partition {unknown}: it has {count}, counted from 0");
        return Err(Error::new(ErrorKind::NoSuchTopic, Some(*unknown), text));
    }
    let ConsumerConfig { isolation, skip_damage, is_scan, fetch_bytes, .. } = *config;
    let rules = CursorOptions { isolation, skip_damage };
    let mut readers = Vec::with_capacity(partitions.len());
    for partition in partitions {
        let about = About::Partition(topic, partition);
        let failed = |cause: Cause| Error::because(cause, Fate::NotAppended, about);
        let start = config.starts.get(&partition).unwrap_or(&config.start);
        let (offset, epoch) = match OffsetSpec::of(start, partition) {
            Ok(offset) => (offset, start.epoch(partition)),
            Err(find) => {
                (session.find_for(isolation, topic, partition, find).await.map_err(failed)?, -1)
            }
        };
        // The end is looked up last, so that concurrent appends cannot put `Latest` beyond it.
        let mut end = None;
        if config.stop_at_end {
            let found = session.find_for(isolation, topic, partition, OffsetSpec::Latest).await;
            let until = config.ends.get(&partition).map_or(i64::MAX, |until| offset.max(*until));
            end = Some(found.map_err(failed)?.min(until));
        }
        let mut cursor = LogCursor::new(topic, partition, offset, rules);
        cursor.seek(offset, epoch);
        readers.push(PartitionReader::new(cursor, end));
    }
    let follows_all = config.partitions.is_none() && !config.stop_at_end;
    let growth = follows_all.then(|| PartitionCount::new(id, count));
    let subscription =
        Subscription { topic: topic.to_owned(), topic_id: id, rules, growth, is_scan, fetch_bytes };
    Ok(RecordQueue::new(FetchTask::new(session.fork(net), subscription, readers)))
}
