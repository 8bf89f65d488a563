//! Detects partitions added to a topic. The server does not announce them, so producers and
//! consumers poll the topic's metadata.

use std::time::Duration;

use ringlog_wire::protocol::metadata::{MetadataResponse, PartitionMeta};

/// The metadata polling interval of a running producer or consumer.
pub const METADATA_MAX_AGE: Duration = Duration::from_secs(3);

/// The partition count that a client has seen.
pub(crate) struct PartitionCount {
    topic_id: [u8; 16],
    count: usize,
}

impl PartitionCount {
    pub(crate) fn new(topic_id: [u8; 16], count: usize) -> PartitionCount {
        PartitionCount { topic_id, count }
    }

    /// Returns the new partitions in a response, ignoring a recreated topic of the same name.
    pub(crate) fn added_in(&mut self, response: &MetadataResponse<'_>) -> Vec<PartitionMeta> {
        let topic = response.topics.iter().find(|topic| topic.id == self.topic_id);
        topic.map_or_else(Vec::new, |topic| self.added_among(&topic.partitions))
    }

    /// Returns the new partitions among `all`, in index order.
    pub(crate) fn added_among(&mut self, all: &[PartitionMeta]) -> Vec<PartitionMeta> {
        let mut added = all.to_vec();
        added.retain(|owner| owner.index as usize >= self.count);
        added.sort_by_key(|owner| owner.index);
        // Callers index vectors by partition, so there must be no gap.
        let in_order =
            added.iter().zip(self.count..).take_while(|(one, at)| one.index as usize == *at);
        added.truncate(in_order.count());
        self.count += added.len();
        added
    }
}
