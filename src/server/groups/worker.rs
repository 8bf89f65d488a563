//! The coordinator thread's loop: takes requests from the mailbox, runs rounds, and sends the
//! responses.

use std::rc::Rc;
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use ringlog_kafka::stored::OFFSETS_TOPIC;

use super::SharedUpdates;
use super::budget::Budget;
use super::coordinator::Coordinator;
use super::round::{Reply, Round, RoundResult, not_stored};
use crate::errors::ErrorCode;
use crate::protocol::produce::BATCHES_AT;
use crate::server::config::ServerConfig;
use crate::server::state_store::{Mailboxes, ServerLink, Simulation};
use crate::server::state_store::{StateStore, StoreLimits, StoreTransport};
use crate::shard::catalogue::Catalogue;
use crate::shard::groups_mailbox::{GroupsInbox, QueuedCall};
use crate::shard::guard::Rights;
use crate::shard::internal::InternalRequest;
use crate::shard::mailbox::{ControlRequest, InternalTopic, MAILBOX_MESSAGES_MAX, ToShard};

/// These settings override the server's defaults. Segments are small because the active one is
/// never compacted, and every startup reads it.
pub(super) const TOPIC: InternalTopic = InternalTopic {
    name: OFFSETS_TOPIC,
    settings: &[
        ("cleanup.policy", "compact"),
        ("flush.policy", "group"),
        ("max.message.bytes", "1048588"),
        ("message.timestamp.type", "LogAppendTime"),
        ("segment.bytes", "16777216"),
    ],
};
const BATCH_BYTES_MAX: usize = 1 << 20;
/// For larger responses the thread waits until the shard has taken them, as backpressure.
const SMALL_RESPONSE_BYTES: usize = 4 << 10;

/// The parts of a [`Worker`] that its thread is started with.
pub(crate) struct WorkerParts {
    config: ServerConfig,
    inbox: GroupsInbox,
    updates: SharedUpdates,
    mailboxes: Mailboxes,
}

impl WorkerParts {
    pub(super) fn new(
        config: &ServerConfig,
        inbox: GroupsInbox,
        updates: SharedUpdates,
        mailboxes: Mailboxes,
    ) -> WorkerParts {
        WorkerParts { config: config.clone(), inbox, updates, mailboxes }
    }
}

pub(crate) struct Worker {
    config: ServerConfig,
    inbox: GroupsInbox,
    updates: SharedUpdates,
    link: Rc<ServerLink>,
    groups: Coordinator,
    offsets_store: StateStore,
    /// A request that was received but not served yet.
    next: Option<QueuedCall>,
}

fn open_store(
    config: &ServerConfig,
    link: &Rc<ServerLink>,
    topic: InternalTopic,
    catalogue: &Catalogue,
) -> StateStore {
    let limits = StoreLimits {
        // The unflushed window assumes that no append is larger than a client's frame.
        append_bytes_max: BATCH_BYTES_MAX.min(config.frame_bytes_max - BATCHES_AT),
        load_bytes_max: Budget::new(config.memory.groups_bytes).load_bytes_max(),
    };
    StateStore::new(Rc::clone(link) as _, topic, limits, catalogue)
}

fn new_groups(config: &ServerConfig, store: &StateStore) -> Coordinator {
    Coordinator::new(&config.kafka, Budget::new(config.memory.groups_bytes), store.partitions())
}

impl Worker {
    pub fn new(parts: WorkerParts, simulation: Option<Rc<dyn Simulation>>) -> Worker {
        let WorkerParts { config, inbox, updates, mailboxes } = parts;
        let link = Rc::new(ServerLink::new(mailboxes, simulation));
        let catalogue = updates.catalogue();
        let offsets_store = open_store(&config, &link, TOPIC, &catalogue);
        let groups = new_groups(&config, &offsets_store);
        Worker { config, inbox, updates, link, groups, offsets_store, next: None }
    }

    /// Serves until shutdown.
    pub(super) fn run(mut self) {
        loop {
            let wait_ms = self.step();
            if self.next.is_none() {
                match self.inbox.recv_timeout(Duration::from_millis(wait_ms as u64)) {
                    Err(RecvTimeoutError::Disconnected) => return,
                    received => self.next = received.ok().flatten(),
                }
            }
        }
    }

    /// Runs one round. Returns the milliseconds until the next one is due, unless a request comes.
    pub fn step(&mut self) -> i64 {
        let catalogue = self.updates.catalogue();
        self.follow_replaced_topics(&catalogue);
        self.groups.load(&self.offsets_store, &catalogue, &|| self.link.clocks());
        self.run_round();
        self.report_lag();
        let updates = self.updates.lock();
        if self.next.is_some() || !updates.deleted.is_empty() || !updates.lag_requests.is_empty() {
            return 0;
        }
        (self.groups.next_deadline() - self.link.clocks().now).max(0)
    }

    /// Starts over with a topic that a client has deleted or created.
    fn follow_replaced_topics(&mut self, catalogue: &Catalogue) {
        if !self.offsets_store.is_current(catalogue) {
            let why = format!("a client has created or deleted topic {OFFSETS_TOPIC}");
            tracing::warn!("{why}: the consumer groups are loaded again");
            self.offsets_store = open_store(&self.config, &self.link, TOPIC, catalogue);
            let groups = new_groups(&self.config, &self.offsets_store);
            let old = std::mem::replace(&mut self.groups, groups);
            for caller in old.waiting() {
                caller.fail(self.link.shards(), ErrorCode::KafkaStorageError, &why);
            }
            self.updates.lock().deleted.extend(old.into_deleted_topics());
        }
    }

    fn run_round(&mut self) {
        let groups = &mut self.groups;
        let mut round = Round::new(self.link.clocks(), &mut self.offsets_store);
        for _ in 0..MAILBOX_MESSAGES_MAX {
            // Reading the catalogue after the request makes it at least as new as the client's
            // view.
            self.next = self.next.take().or_else(|| self.inbox.try_recv());
            let (catalogue, deleted) = self.updates.take();
            groups.delete_topics(deleted, &mut round);
            if !round.store().is_current(&catalogue) {
                break;
            }
            let Some(call) = self.next.take() else { break };
            groups.take(call, &catalogue, &mut round);
            if round.is_full() {
                break;
            }
        }
        // Expiry comes second, so that heartbeats queued during a slow flush still count.
        groups.expire(&mut round);
        let RoundResult { replies, failures } = round.finish();
        for (partition, failure) in failures {
            let error = not_stored(&failure);
            for caller in groups.fail_partition(partition, failure) {
                caller.fail(self.link.shards(), error.code, &error.why);
            }
        }
        self.send(replies);
        let purged = self.groups.take_purged_topics();
        if !purged.is_empty() {
            self.link.tell_control(ControlRequest::OffsetsDeleted(purged));
        }
    }

    /// One report serves all waiting requests that have all rights.
    fn report_lag(&self) {
        let groups = &self.groups;
        let waiting = std::mem::take(&mut self.updates.lock().lag_requests);
        let (shards, mut whole) = (self.link.shards(), None);
        for recipient in waiting {
            let report = |rights| groups.lag(&self.updates.catalogue(), rights);
            match recipient.limits().map(report) {
                Some(limited) => recipient.respond(shards, &limited),
                None => {
                    let all = || groups.lag(&self.updates.catalogue(), &Rights::All);
                    recipient.respond(shards, whole.get_or_insert_with(all));
                }
            }
        }
    }

    fn send(&self, replies: Vec<Reply>) {
        let (shards, mut large) = (self.link.shards(), Vec::new());
        for Reply { caller, result, .. } in replies {
            let to = caller.waiter;
            match result {
                Ok(frame) if frame.len() > SMALL_RESPONSE_BYTES => {
                    large.push((caller.shard, InternalRequest::Respond { to, frame }));
                }
                Ok(body) => {
                    let reply = ToShard::Reply { to, error: ErrorCode::None, body };
                    shards[usize::from(caller.shard.0)].send(reply);
                }
                Err(error) => caller.fail(shards, error.code, &error.why),
            }
        }
        self.link.exchange(large);
    }
}
