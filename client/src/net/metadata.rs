//! The client's metadata cache: each partition's handle and owning shard.

use std::collections::BTreeMap;

use ringlog_wire::protocol::metadata::{MetadataResponse, PartitionMeta};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    pub id: [u8; 16],
    /// The topic's error code, or 0.
    pub error: i16,
    /// The partitions, in index order.
    pub partitions: Vec<PartitionMeta>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    topics: BTreeMap<String, Topic>,
}

impl Metadata {
    /// Updates the topics in a response, and removes those that the server does not know.
    pub fn update(&mut self, response: &MetadataResponse<'_>) {
        for topic in &response.topics {
            if topic.error != 0 && topic.partitions.is_empty() {
                self.topics.remove(topic.name);
                continue;
            }
            let mut partitions = topic.partitions.clone();
            partitions.sort_by_key(|partition| partition.index);
            let known = Topic { id: topic.id, error: topic.error, partitions };
            self.topics.insert(topic.name.to_owned(), known);
        }
    }

    /// Replaces the cache by a response that lists all topics.
    pub fn replace(&mut self, response: &MetadataResponse<'_>) {
        self.topics.clear();
        self.update(response);
    }

    pub fn forget(&mut self, topic: &str) {
        self.topics.remove(topic);
    }

    pub fn topic(&self, name: &str) -> Option<&Topic> {
        self.topics.get(name)
    }

    pub fn partition(&self, name: &str, index: u32) -> Option<PartitionMeta> {
        let partitions = &self.topics.get(name)?.partitions;
        let at = partitions.binary_search_by_key(&index, |partition| partition.index).ok()?;
        partitions.get(at).copied()
    }

    /// The known topics, in name order.
    pub fn topics(&self) -> impl Iterator<Item = (&str, &Topic)> {
        self.topics.iter().map(|(name, topic)| (name.as_str(), topic))
    }
}
