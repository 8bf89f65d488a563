//! Finds the partitions that were added to a topic. The server does not announce them, so running
//! producers and consumers ask for the topic's metadata again and again.

use std::time::Duration;

use ringlog_wire::protocol::metadata::{MetadataResponse, PartitionMeta};

/// Time between two metadata requests of a running producer or consumer.
pub const METADATA_MAX_AGE: Duration = Duration::from_secs(3);

/// The number of a topic's partitions that a client knows.
pub(crate) struct PartitionCount {
    topic_id: [u8; 16],
    count: usize,
}

impl PartitionCount {
    pub(crate) fn new(topic_id: [u8; 16], count: usize) -> PartitionCount {
        PartitionCount { topic_id, count }
    }

    /// Takes a response, and returns the partitions that are new in it. Those of another topic with
    /// the same name don't count.
    pub(crate) fn added_in(&mut self, response: &MetadataResponse<'_>) -> Vec<PartitionMeta> {
        let topic = response.topics.iter().find(|topic| topic.id == self.topic_id);
        topic.map_or_else(Vec::new, |topic| self.added_among(&topic.partitions))
    }

    /// Takes all partitions of the topic, and returns the new ones in index order.
    pub(crate) fn added_among(&mut self, all: &[PartitionMeta]) -> Vec<PartitionMeta> {
        let mut added = all.to_vec();
        added.retain(|owner| owner.index as usize >= self.count);
        added.sort_by_key(|owner| owner.index);
        // Indexes select entries of lists, so none may be skipped.
        let in_order =
            added.iter().zip(self.count..).take_while(|(one, at)| one.index as usize == *at);
        added.truncate(in_order.count());
        self.count += added.len();
        added
    }
}
