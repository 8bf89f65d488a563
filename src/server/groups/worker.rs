//! The coordinator thread's loop: takes requests from the mailbox, runs rounds, and sends the
//! responses. Only this file reads a clock.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use ringlog_kafka::stored::OFFSETS_TOPIC;

use super::budget::Budget;
use super::coordinator::Coordinator;
use super::round::{Clocks, Reply, Round, RoundResult, not_stored};
use super::{DeletedTopic, SharedUpdates};
use crate::errors::ErrorCode;
use crate::protocol::produce::BATCHES_AT;
use crate::server::config::{KafkaConfig, ServerConfig};
use crate::server::state_store::{Mailboxes, StateStore, StoreLimits, StoreTransport};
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

pub(super) struct Worker {
    config: KafkaConfig,
    budget: Budget,
    limits: StoreLimits,
    inbox: GroupsInbox,
    updates: SharedUpdates,
    mailboxes: Mailboxes,
    started: Instant,
    /// A request that was received but not served yet.
    next: Option<QueuedCall>,
}

impl Worker {
    pub fn new(
        config: &ServerConfig,
        budget: Budget,
        inbox: GroupsInbox,
        updates: SharedUpdates,
        mailboxes: Mailboxes,
    ) -> Worker {
        // The unflushed window assumes that no append is larger than a client's frame.
        let append_bytes_max = BATCH_BYTES_MAX.min(config.frame_bytes_max - BATCHES_AT);
        let limits = StoreLimits { append_bytes_max, load_bytes_max: budget.load_bytes_max() };
        let (config, started) = (config.kafka.clone(), Instant::now());
        Worker { config, budget, limits, inbox, updates, mailboxes, started, next: None }
    }

    fn clocks(&self) -> Clocks {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Clocks { now: self.started.elapsed().as_millis() as i64, wall: wall.as_millis() as i64 }
    }

    fn catalogue(&self) -> Arc<Catalogue> {
        Arc::clone(&self.updates.lock().catalogue)
    }

    /// Serves until shutdown. Reloads all groups if a client deletes or creates the topic.
    pub fn run(mut self) {
        loop {
            let transport = Rc::new(self.mailboxes.clone());
            let mut store = StateStore::new(transport, TOPIC, self.limits, &self.catalogue());
            let mut groups = Coordinator::new(&self.config, self.budget, store.partitions());
            while store.is_current(&self.catalogue()) {
                groups.load(&store, &self.catalogue(), &|| self.clocks());
                self.run_round(&mut groups, &mut store);
                self.report_lag(&groups);
                if self.next.is_none() && !self.wait_for_request(&groups) {
                    return;
                }
            }
            let why = format!("a client has created or deleted topic {OFFSETS_TOPIC}");
            tracing::warn!("{why}: the consumer groups are loaded again");
            for caller in groups.waiting() {
                caller.fail(&self.mailboxes.shards, ErrorCode::KafkaStorageError, &why);
            }
            self.updates.lock().deleted.extend(groups.into_deleted_topics());
        }
    }

    /// Waits for a request, a wake-up or the next deadline. Returns false on shutdown.
    fn wait_for_request(&mut self, groups: &Coordinator) -> bool {
        let updates = self.updates.lock();
        let has_work = !updates.deleted.is_empty() || !updates.lag_requests.is_empty();
        drop(updates);
        let wait_ms = if has_work { 0 } else { groups.next_deadline() - self.clocks().now };
        match self.inbox.recv_timeout(Duration::from_millis(wait_ms.max(0) as u64)) {
            Err(RecvTimeoutError::Disconnected) => return false,
            received => self.next = received.ok().flatten(),
        }
        true
    }

    fn run_round(&mut self, groups: &mut Coordinator, store: &mut StateStore) {
        let mut round = Round::new(self.clocks(), store);
        for _ in 0..MAILBOX_MESSAGES_MAX {
            // Reading the catalogue after the request makes it at least as new as the client's
            // view.
            self.next = self.next.take().or_else(|| self.inbox.try_recv());
            let (catalogue, deleted) = self.take_updates();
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
                caller.fail(&self.mailboxes.shards, error.code, &error.why);
            }
        }
        self.send(replies);
        let purged = groups.take_purged_topics();
        if !purged.is_empty() {
            self.mailboxes.tell_control(ControlRequest::OffsetsDeleted(purged));
        }
    }

    /// One report serves all waiting requests that have all rights.
    fn report_lag(&self, groups: &Coordinator) {
        let waiting = std::mem::take(&mut self.updates.lock().lag_requests);
        let (shards, mut whole) = (&self.mailboxes.shards, None);
        for recipient in waiting {
            let report = |rights| groups.lag(&self.catalogue(), rights);
            match recipient.limits().map(report) {
                Some(limited) => recipient.respond(shards, &limited),
                None => {
                    let all = || groups.lag(&self.catalogue(), &Rights::All);
                    recipient.respond(shards, whole.get_or_insert_with(all));
                }
            }
        }
    }

    fn take_updates(&self) -> (Arc<Catalogue>, Vec<DeletedTopic>) {
        let mut updates = self.updates.lock();
        (Arc::clone(&updates.catalogue), std::mem::take(&mut updates.deleted))
    }

    fn send(&self, replies: Vec<Reply>) {
        let (shards, mut large) = (&self.mailboxes.shards, Vec::new());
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
        self.mailboxes.exchange(large);
    }
}
