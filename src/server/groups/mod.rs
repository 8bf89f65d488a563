//! The group coordinator, for both of Kafka's protocols. One thread serves all consumer groups and
//! all transactions. It starts with the first request for either, with the server if
//! transactions are stored, or when a topic that may have offsets is deleted.
//!
//! The thread uses group commit: each round takes the queued requests, appends their records to
//! `__consumer_offsets`, and responds once those are durable. No client ever sees an offset that a
//! power cut could lose.
//!
//! | File             | Job                                                         |
//! |------------------|-------------------------------------------------------------|
//! | `worker.rs`      | the thread's loop: mailbox, clocks, responses               |
//! | `round.rs`       | the records and responses of one round                      |
//! | `coordinator.rs` | dispatches requests; expires members and offsets            |
//! | `queries.rs`     | OffsetFetch, and the descriptions of groups                 |
//! | `lag.rs`         | consumer lag, for monitoring                                |
//! | `uncommitted.rs` | stalls in partitions that have no committed offset          |
//! | `table.rs`       | all groups, indexed by name and deadline                    |
//! | `index.rs`       | the groups by topic, and by producer of pending offsets     |
//! | `membership.rs`  | one group's members, and its conversion between protocols   |
//! | `classic/`       | rebalances under the classic protocol                       |
//! | `consumer/`      | assignments under the consumer protocol (KIP-848)           |
//! | `removals.rs`    | members whose removal a failed flush has left in doubt      |
//! | `deletion.rs`    | OffsetDelete, DeleteGroups and offset retention             |
//! | `commit.rs`      | OffsetCommit and TxnOffsetCommit                            |
//! | `offsets.rs`     | one group's offsets                                         |
//! | `offset.rs`      | one partition's committed offset and its pending ones       |
//! | `placement.rs`   | each group's partition, and which groups are unavailable    |
//! | `loader.rs`      | rebuilds the groups from their records                      |
//! | `budget.rs`      | divides the thread's memory                                 |

mod budget;
mod classic;
mod commit;
mod consumer;
mod coordinator;
mod deletion;
mod index;
mod lag;
mod loader;
mod membership;
mod offset;
mod offsets;
mod placement;
mod queries;
mod removals;
mod round;
mod table;
#[cfg(test)]
mod tests;
mod uncommitted;
mod worker;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ringlog_kafka::TopicId;
use ringlog_kafka::stored::TRANSACTIONS_TOPIC;

use super::config::ServerConfig;
use super::state_store::Mailboxes;
use crate::messages::groups_mailbox::GroupsMailbox;
use crate::metadata::catalogue::Catalogue;
use budget::Budget;

pub(super) use lag::LagRecipient;
pub(super) use worker::{Worker, WorkerParts};

/// The most requests that wait for a report of the lag.
const LAG_REQUESTS_MAX: usize = 64;

/// A topic whose offsets are to be deleted.
#[derive(Clone, Debug)]
pub(crate) struct DeletedTopic {
    pub name: String,
    pub id: TopicId,
}

/// Topic changes that the coordinator has not seen yet. They bypass its mailbox because the control
/// thread must never block on the coordinator, which may be waiting for its topic to be created.
struct TopicUpdates {
    catalogue: Arc<Catalogue>,
    deleted: Vec<DeletedTopic>,
    /// Requests for the lag, which the control thread passes on in the same way.
    lag_requests: Vec<LagRecipient>,
    /// The coordinator's news for the control thread: a transaction is open, or may be in records
    /// that are not loaded yet.
    has_open_transactions: bool,
}

#[derive(Clone)]
struct SharedUpdates(Arc<Mutex<TopicUpdates>>);

impl SharedUpdates {
    fn lock(&self) -> MutexGuard<'_, TopicUpdates> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn catalogue(&self) -> Arc<Catalogue> {
        Arc::clone(&self.lock().catalogue)
    }

    /// Returns the catalogue, and the topics that were deleted since the last call.
    fn take(&self) -> (Arc<Catalogue>, Vec<DeletedTopic>) {
        let mut updates = self.lock();
        (Arc::clone(&updates.catalogue), std::mem::take(&mut updates.deleted))
    }
}

/// A handle to the coordinator thread, which exits when all its mailbox senders are dropped.
pub(crate) struct CoordinatorHandle {
    mailbox: GroupsMailbox,
    updates: SharedUpdates,
}

impl CoordinatorHandle {
    /// Starts the thread. The offsets of `deleted` topics are purged before any request is served.
    pub(super) fn start(
        config: &ServerConfig,
        mailboxes: Mailboxes,
        catalogue: Arc<Catalogue>,
        deleted: Vec<DeletedTopic>,
    ) -> std::io::Result<CoordinatorHandle> {
        let (handle, parts) = CoordinatorHandle::new(config, mailboxes, catalogue, deleted);
        let run = move || Worker::new(parts, None).run();
        std::thread::Builder::new().name("groups".into()).spawn(run)?;
        Ok(handle)
    }

    /// Like [`CoordinatorHandle::start`], but the caller runs the [`Worker`].
    pub(super) fn new(
        config: &ServerConfig,
        mailboxes: Mailboxes,
        catalogue: Arc<Catalogue>,
        deleted: Vec<DeletedTopic>,
    ) -> (CoordinatorHandle, WorkerParts) {
        let budget = Budget::new(config.memory.groups_bytes);
        let (mailbox, inbox) = GroupsMailbox::new(budget.queue_bytes());
        let stored = catalogue.topic(TRANSACTIONS_TOPIC).map_or(&[][..], |one| &one.partitions);
        let has_open_transactions = stored.iter().any(|one| one.gauges.now().staged > 0);
        let updates =
            TopicUpdates { catalogue, deleted, lag_requests: Vec::new(), has_open_transactions };
        let updates = SharedUpdates(Arc::new(Mutex::new(updates)));
        let parts = WorkerParts::new(config, inbox, updates.clone(), mailboxes);
        (CoordinatorHandle { mailbox, updates }, parts)
    }

    pub fn mailbox(&self) -> &GroupsMailbox {
        &self.mailbox
    }

    pub fn topics_changed(&self, catalogue: &Arc<Catalogue>) {
        self.updates.lock().catalogue = Arc::clone(catalogue);
    }

    /// Returns true from before a transaction's first grant until its markers are durable.
    pub(super) fn has_open_transactions(&self) -> bool {
        self.updates.lock().has_open_transactions
    }

    /// Has the thread report the lag after its round. Gives the request back if too many wait.
    pub(super) fn request_lag(&self, recipient: LagRecipient) -> Result<(), LagRecipient> {
        let waiting = &mut self.updates.lock().lag_requests;
        if waiting.len() == LAG_REQUESTS_MAX {
            return Err(recipient);
        }
        waiting.push(recipient);
        self.mailbox.wake();
        Ok(())
    }

    /// Call this after [`Self::topics_changed`], so that no commit for the topic can follow.
    pub(super) fn topic_deleted(&self, topic: DeletedTopic) {
        self.updates.lock().deleted.push(topic);
        self.mailbox.wake();
    }
}
