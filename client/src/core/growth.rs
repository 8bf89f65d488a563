//! Decides when a producer or consumer asks whether its topic has got more partitions. The server
//! does not announce them.

use std::time::{Duration, Instant};

use ringlog_wire::protocol::metadata::{MetadataResponse, PartitionMeta};

/// Time between two metadata requests of a running producer or consumer.
pub const METADATA_MAX_AGE: Duration = Duration::from_secs(3);

/// The number of a topic's partitions, and the age of that knowledge.
pub(crate) struct PartitionCount {
    topic_id: [u8; 16],
    count: usize,
    asked_at: Instant,
}

impl PartitionCount {
    pub(crate) fn new(topic_id: [u8; 16], count: usize, now: Instant) -> PartitionCount {
        PartitionCount { topic_id, count, asked_at: now }
    }

    /// The time until the next metadata request is due.
    pub(crate) fn due_in(&self, now: Instant) -> Duration {
        METADATA_MAX_AGE.saturating_sub(now.saturating_duration_since(self.asked_at))
    }

    pub(crate) fn note_request(&mut self, now: Instant) {
        self.asked_at = now;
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
