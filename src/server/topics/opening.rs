//! Has the shards open new partitions, a few at a time. A shard's responses to its clients pass
//! through the same mailbox, and must not wait behind thousands of orders.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use super::partitions::OpenOrders;
use super::{ChangeOutcome, FinishedChange, ReplyTo};
use crate::io::Io;
use crate::messages::{ShardBox, ToShard};
use crate::metadata::catalogue::TopicEntry;
use crate::server::context::Context;
use crate::server::error::storage_error;
use crate::types::{Handle, ShardId};

/// The most orders that a shard has in its mailbox.
const ORDERS_MAX: usize = 8;

/// A topic with its new partitions.
struct OpeningTopic {
    reply_to: ReplyTo,
    entry: Arc<TopicEntry>,
    notices: Vec<String>,
    error: Option<String>,
}

/// Topics that have become durable together.
pub(super) struct Opening {
    topics: Vec<OpeningTopic>,
    /// The orders that each shard has yet to get.
    unsent: Vec<VecDeque<ToShard>>,
    /// The shard of each partition that is not open yet, and the position of its topic.
    unopened: HashMap<Handle, (ShardId, usize)>,
    is_published: bool,
}

impl Opening {
    pub fn new(shards: usize) -> Opening {
        let unsent = (0..shards).map(|_| VecDeque::new()).collect();
        Opening { topics: Vec::new(), unsent, unopened: HashMap::new(), is_published: false }
    }

    /// Opens the new logs on this thread, so that no shard waits for a drive.
    pub fn add<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        reply_to: ReplyTo,
        (entry, orders): (TopicEntry, OpenOrders),
        notices: Vec<String>,
    ) {
        let mut error = None;
        for (shard, order) in orders {
            if let ToShard::Offline { why, .. } = &order {
                error = Some(why.to_string());
                cx.send(shard, order);
            } else if let ToShard::Open(spec, _) = order {
                // The log was just created durably, so its recovery needs no syncs.
                let log = cx.disk.without_retries().with_deferred_syncs(|fs| spec.recover(fs));
                self.unopened.insert(spec.handle, (shard, self.topics.len()));
                self.unsent[usize::from(shard.0)].push_back(ToShard::Open(spec, Some(log.into())));
            }
        }
        self.topics.push(OpeningTopic { reply_to, entry: Arc::new(entry), notices, error });
    }

    /// Sends the first orders. Each result then makes way for another.
    pub fn begin(&mut self, shards: &[ShardBox]) {
        self.send(shards, ORDERS_MAX);
    }

    fn send(&mut self, shards: &[ShardBox], orders_max: usize) {
        for (shard, unsent) in shards.iter().zip(&mut self.unsent) {
            unsent.drain(..orders_max.min(unsent.len())).for_each(|order| shard.send(order));
        }
    }

    pub fn on_opened(&mut self, shards: &[ShardBox], handle: Handle, error: Option<&String>) {
        let Some((shard, at)) = self.unopened.remove(&handle) else { return };
        let (shard, topic) = (usize::from(shard.0), &mut self.topics[at]);
        topic.error = topic.error.take().or_else(|| error.cloned());
        self.unsent[shard].pop_front().into_iter().for_each(|order| shards[shard].send(order));
    }

    pub fn is_done(&self) -> bool {
        self.unopened.is_empty()
    }

    /// The topics that the catalogue does not have in this form yet.
    pub fn unpublished(&self) -> impl Iterator<Item = &Arc<TopicEntry>> {
        self.topics.iter().filter(|_| !self.is_published).map(|topic| &topic.entry)
    }

    /// Sends all remaining orders, and returns the topics that the catalogue must now get.
    pub fn take_for_catalogue(&mut self, shards: &[ShardBox]) -> Vec<Arc<TopicEntry>> {
        self.send(shards, usize::MAX);
        let entries = self.unpublished().cloned().collect();
        self.is_published = true;
        entries
    }

    pub fn finish(self) -> impl Iterator<Item = FinishedChange> {
        self.topics.into_iter().map(|OpeningTopic { reply_to, entry, notices, error }| {
            let created = Ok(ChangeOutcome::Created { entry, notices });
            FinishedChange {
                reply_to,
                result: error.map_or(created, |why| Err(storage_error(why))),
            }
        })
    }
}
