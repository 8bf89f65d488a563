//! Adds partitions to a topic.
//!
//! Their directories are created first, in the order of their numbers, and the topic file is
//! written afterwards. A start adopts partitions that the topic file does not know, so after a
//! crash the topic has some of the new ones, without a gap.

use std::sync::Arc;

use crate::errors::ErrorCode;
use crate::io::Io;
use crate::io::blocking::Blocking;
use crate::server::control::requests::Refused;
use crate::server::control::{Awaited, Control, topic_id};
use crate::shard::catalogue::TopicEntry;

impl<I: Io> Control<I> {
    /// `places` has the data directory of each new partition.
    pub(crate) fn add_partitions(
        &mut self,
        awaited: Awaited,
        entry: &TopicEntry,
        places: &[usize],
    ) -> Result<(), Refused> {
        let at = self.topics.position(&entry.name);
        let mut topic = self.topics.topics[at].clone();
        let (first, id) = (topic.partitions, topic_id(&topic.id));
        for (index, &place) in (first..).zip(places) {
            let mut b = Blocking::patient(&mut self.io, self.pool.clone());
            // An earlier attempt may have begun it. A partition in two places would stop a start.
            let place = self.data_dirs.place(&topic.name, index).unwrap_or(place);
            if let Err(error) = self.data_dirs.create(&mut b, place, (&topic.name, index), id) {
                let why = format!("creating partition {index} of {:?}: {error}", topic.name);
                self.storage_failed(vec![(place, error)]);
                return Err((ErrorCode::KafkaStorageError, why));
            }
            topic.partitions += 1;
            topic.dirs.extend(self.topics.numbers_of(self.data_dirs.number(place).into_iter()));
        }
        let before = std::mem::replace(&mut self.topics.topics[at], topic.clone());
        if let Err(error) = self.save_topic(&topic.name) {
            self.topics.topics[at] = before;
            return Err((ErrorCode::KafkaStorageError, error.to_string()));
        }
        let (added, orders) = self.entry(&topic, first, true);
        let left = added.partitions.iter().map(|partition| partition.handle).collect();
        let partitions = [&entry.partitions[..], &added.partitions].concat();
        let grown = Arc::new(TopicEntry { partitions, ..entry.clone() });
        self.open_new((awaited, left, Vec::new()), grown, orders);
        Ok(())
    }
}
