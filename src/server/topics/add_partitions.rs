//! Adds partitions to a topic: creates their directories in index order, then updates the topic
//! file. Startup adopts partitions that the file does not list, so after a crash the topic has a
//! gapless prefix of the new ones.

use super::{ReplyTo, Topics};
use crate::io::Io;
use crate::server::context::Context;
use crate::server::error::{AdminResult, storage_error};
use crate::server::topic_file::topic_id;
use crate::shard::catalogue::TopicEntry;

impl Topics {
    /// `dirs` comes from [`Topics::plan_partitions`].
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
