//! Adds partitions to a topic: creates their directories in index order, then updates the topic
//! file. Startup adopts partitions that the file does not list, so after a crash the topic has a
//! gapless prefix of the new ones.

use std::sync::Arc;

use ringlog_kafka::stored::is_internal_topic;

use super::{ReplyTo, Topics};
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::server::context::Context;
use crate::server::error::{AdminResult, invalid_request, storage_error};
use crate::server::topic_file::topic_id;
use crate::shard::catalogue::TopicEntry;

impl Topics {
    /// Checks that a topic can grow to `total` partitions. Returns it with the data directory of
    /// each new partition.
    pub fn plan_growth<I>(
        &self,
        cx: &Context<I>,
        name: &str,
        total: u32,
    ) -> AdminResult<(Arc<TopicEntry>, Vec<usize>)> {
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
        Ok((entry, self.plan_partitions(cx, total - has)?))
    }

    /// `entry` and `dirs` come from [`Topics::plan_growth`].
    pub fn add_partitions<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        reply_to: ReplyTo,
        entry: &TopicEntry,
        dirs: &[usize],
    ) -> AdminResult {
        let mut topic = self.file().topics[self.file().position(&entry.name)].clone();
        let (name, id) = (entry.name.as_str(), topic_id(&topic.id));
        for (index, &at) in (topic.partitions..).zip(dirs) {
            // Reuse the directory of a failed attempt: a partition in two would abort startup.
            let at = cx.dirs.place(name, index).unwrap_or(at);
            let created = cx.dirs.create(&mut cx.disk.blocking(), at, (name, index), id);
            if let Err(error) = created {
                let why = format!("creating partition {index} of {name:?}: {error}");
                self.on_dir_errors(cx, [(at, error)]);
                return Err(storage_error(why));
            }
            topic.partitions += 1;
            topic.dirs.extend(self.file().numbers_of(cx.dirs.number(at).into_iter()));
        }
        self.store.grow(&mut cx.disk, &topic).map_err(storage_error)?;
        self.open_new(cx, reply_to, &topic, Some(entry), Vec::new());
        Ok(())
    }
}
