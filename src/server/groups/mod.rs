//! Consumer groups, by Kafka's classic protocol. One thread serves all of them. It starts with the
//! first request about a group, or when a topic is deleted in which groups may have offsets.
//!
//! The thread works in rounds: it takes the requests that wait, appends the records that they
//! caused to `__consumer_offsets`, and sends the responses when those are durable. So no client
//! ever learns of an offset that a power cut could take.
//!
//! | File             | Its part                                                         |
//! |------------------|------------------------------------------------------------------|
//! | `worker.rs`      | the thread's loop: mailbox, clocks, responses                    |
//! | `round.rs`       | the records and responses of one round                           |
//! | `coordinator.rs` | gives each request to its group, and expires members and offsets |
//! | `queries.rs`     | answers OffsetFetch, DescribeGroups and ListGroups               |
//! | `table.rs`       | all groups, indexed by name, deadline and topic                  |
//! | `members.rs`     | the members of one group, and its rebalances                     |
//! | `member.rs`      | one of them, with its requests that wait                         |
//! | `offsets.rs`     | the committed offsets of one group                               |
//! | `placement.rs`   | the partition of each group, and which groups are unavailable    |
//! | `loader.rs`      | rebuilds the groups from their records                           |
//! | `budget.rs`      | divides the thread's memory                                      |

mod budget;
mod coordinator;
mod loader;
mod member;
mod members;
mod offsets;
mod placement;
mod queries;
mod round;
mod table;
#[cfg(test)]
mod tests;
mod worker;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ringlog_kafka::TopicId;

use super::config::Config;
use super::state_store::Mailboxes;
use crate::shard::catalogue::Catalogue;
use crate::shard::groups_mailbox::GroupsMailbox;
use budget::Budget;
use worker::Worker;

/// A topic whose offsets are to be deleted.
#[derive(Clone, Debug)]
pub(super) struct DeletedTopic {
    pub name: String,
    pub id: TopicId,
}

/// Changes of topics that the thread has not seen yet. They are not sent as mail: the control
/// thread must never wait for this thread, which may itself be waiting for its topic to be created.
struct TopicUpdates {
    catalogue: Arc<Catalogue>,
    deleted: Vec<DeletedTopic>,
}

#[derive(Clone)]
struct SharedUpdates(Arc<Mutex<TopicUpdates>>);

impl SharedUpdates {
    fn lock(&self) -> MutexGuard<'_, TopicUpdates> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The control thread's end of the thread. That ends when nobody has its mailbox any more.
pub struct Groups {
    mailbox: GroupsMailbox,
    updates: SharedUpdates,
}

impl Groups {
    /// The offsets in the `deleted` topics are deleted before any request is served.
    pub(super) fn start(
        config: &Config,
        mailboxes: Mailboxes,
        catalogue: Arc<Catalogue>,
        deleted: Vec<DeletedTopic>,
    ) -> std::io::Result<Groups> {
        let budget = Budget::new(config.memory.groups_bytes);
        let (mailbox, inbox) = GroupsMailbox::new(budget.queue_bytes());
        let updates = SharedUpdates(Arc::new(Mutex::new(TopicUpdates { catalogue, deleted })));
        let worker = Worker::new(config, budget, inbox, updates.clone(), mailboxes);
        std::thread::Builder::new().name("groups".into()).spawn(move || worker.run())?;
        Ok(Groups { mailbox, updates })
    }

    pub fn mailbox(&self) -> &GroupsMailbox {
        &self.mailbox
    }

    pub fn topics_changed(&self, catalogue: &Arc<Catalogue>) {
        self.updates.lock().catalogue = Arc::clone(catalogue);
    }

    /// Call this after [`Groups::topics_changed`], so that no commit in the topic can follow.
    pub(super) fn topic_deleted(&self, topic: DeletedTopic) {
        self.updates.lock().deleted.push(topic);
        self.mailbox.wake();
    }
}
