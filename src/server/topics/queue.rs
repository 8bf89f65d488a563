//! The new topics and partitions that wait for their disk work, in the order of their requests.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use super::ReplyTo;
use crate::metadata::catalogue::TopicEntry;
use crate::server::topic_file::StoredTopic;
use crate::types::ShardId;

/// A step takes topics until it has this many new partitions. They share its syncs, and between two
/// steps the control thread serves the other threads.
const STEP_PARTITIONS: usize = 128;

/// A validated request for a new topic, or for more partitions.
#[derive(Clone)]
pub(super) struct Addition {
    pub reply_to: ReplyTo,
    /// The topic as it will be, but without the directories of the new partitions.
    pub topic: StoredTopic,
    /// `None` for a new topic.
    pub existing: Option<Arc<TopicEntry>>,
    /// The shard of each new partition. If the client has named none, it is empty until its step.
    pub shards: Vec<ShardId>,
    pub notices: Vec<String>,
}

impl Addition {
    pub fn new_indexes(&self) -> std::ops::Range<u32> {
        let first = self.existing.as_ref().map_or(0, |entry| entry.partitions.len());
        first as u32..self.topic.partitions
    }
}

#[derive(Default)]
pub(super) struct AdditionQueue {
    additions: VecDeque<Addition>,
    names: HashSet<String>,
    partitions: usize,
}

impl AdditionQueue {
    pub fn is_empty(&self) -> bool {
        self.additions.is_empty()
    }

    pub fn has(&self, name: &str) -> bool {
        self.names.contains(name)
    }

    /// The number of new partitions.
    pub fn partitions(&self) -> usize {
        self.partitions
    }

    pub fn push(&mut self, addition: Addition) {
        self.names.insert(addition.topic.name.clone());
        self.partitions += addition.new_indexes().len();
        self.additions.push_back(addition);
    }

    fn remove(&mut self, at: usize) -> Option<Addition> {
        let addition = self.additions.remove(at)?;
        self.names.remove(&addition.topic.name);
        self.partitions -= addition.new_indexes().len();
        Some(addition)
    }

    pub fn take(&mut self, name: &str) -> Option<Addition> {
        self.remove(self.additions.iter().position(|addition| addition.topic.name == name)?)
    }

    /// Takes the additions of the next step. They are all new topics, or all existing ones.
    pub fn take_step(&mut self) -> Vec<Addition> {
        let is_new = |queue: &Self| queue.additions.front().map(|next| next.existing.is_none());
        let (kind, before, mut step) = (is_new(self), self.partitions, Vec::new());
        while before - self.partitions < STEP_PARTITIONS
            && is_new(self) == kind
            && let Some(addition) = self.remove(0)
        {
            step.push(addition);
        }
        step
    }
}
