//! Adds partitions to topics: creates their directories in index order, then updates the topic
//! file. Startup adopts partitions that the file does not list, so after a crash a topic has a
//! gapless prefix of the new ones. The rest is as for a new topic.

use std::sync::Arc;

use ringlog_kafka::stored::is_internal_topic;

use super::queue::Addition;
use super::{ReplyTo, Topics};
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::metadata::catalogue::TopicEntry;
use crate::server::context::Context;
use crate::server::dirs::CreationSyncs;
use crate::server::error::{AdminResult, invalid_request, storage_error};
use crate::server::topic_file::StoredTopic;
use crate::types::ShardId;

impl Topics {
    /// Checks that a topic can grow to `total` partitions, and returns it.
    pub fn plan_growth<I>(
        &self,
        cx: &Context<I>,
        name: &str,
        total: u32,
    ) -> AdminResult<Arc<TopicEntry>> {
        if is_internal_topic(name) {
            let why =
                "this internal topic holds groups or transactions and is managed by the server";
            return Err(invalid_request(why));
        }
        let entry = self.get(name)?;
        let has = entry.partitions.len() as u32;
        if total <= has {
            let why = format!("topic {name} has {has} partitions: give a greater number");
            return Err((ErrorCode::InvalidPartitions, why));
        }
        self.check_partition_limit(cx, total - has).map(|()| entry)
    }

    /// Queues the growth that [`Topics::plan_growth`] has allowed. [`Topics::advance`] ends the
    /// request. `shards` has one for each new partition, or none.
    pub fn add_partitions(
        &mut self,
        reply_to: ReplyTo,
        entry: Arc<TopicEntry>,
        total: u32,
        shards: Vec<ShardId>,
    ) {
        let stored = self.file().topics[self.file().position(&entry.name)].clone();
        let topic = StoredTopic { partitions: total, ..stored };
        self.queue.push(Addition {
            reply_to,
            topic,
            existing: Some(entry),
            shards,
            notices: Vec::new(),
        });
    }

    /// `chosen` has a data directory for each new partition.
    pub(super) fn grow_durably<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        step: &mut [Addition],
        chosen: &[usize],
    ) -> AdminResult<Vec<AdminResult>> {
        // Reuse the directory of a failed attempt: a partition in two would abort startup.
        let earlier = step.iter().flat_map(|addition| {
            addition.new_indexes().map(|index| cx.dirs.place(&addition.topic.name, index))
        });
        let dirs: Vec<usize> = earlier.zip(chosen).map(|(at, new)| at.unwrap_or(*new)).collect();
        let topics = self.place(cx, step, &dirs);
        let created = self.create_dirs(cx, step, &dirs, CreationSyncs::SharedInOrder);
        let results = self.report(cx, &topics, created);
        let grown = topics.into_iter().zip(&results).filter(|(_, result)| result.is_ok());
        let grown: Vec<StoredTopic> = grown.map(|(topic, _)| topic).collect();
        if !grown.is_empty() {
            self.store.grow(&mut cx.disk, &grown).map_err(storage_error)?;
        }
        Ok(results)
    }
}
