//! The coordinator thread's loop: takes requests from the mailbox, runs rounds of the groups and
//! the transactions together, and sends the responses.

use std::collections::HashSet;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::SharedUpdates;
use super::budget::{Budget, ROUND_BYTES};
use super::coordinator::Coordinator;
use super::round::{MonotonicMs, Round, RoundResult, not_stored};
use crate::errors::ErrorCode;
use crate::messages::groups_mailbox::{GroupsInbox, QueuedCall};
use crate::messages::internal::{InternalError, InternalRequest};
use crate::messages::{
    CallReply, InternalTopic, MAILBOX_MESSAGES_MAX, ReturnAddress, ShardBox, ToControl,
};
use crate::metadata::catalogue::Catalogue;
use crate::metadata::rights::Rights;
use crate::metrics::reports::LagReport;
use crate::protocol::produce::BATCHES_AT;
use crate::server::config::ServerConfig;
use crate::server::state_store::{Mailboxes, ServerLink, Simulation};
use crate::server::state_store::{StateStore, StoreLimits, StoreTransport};
use crate::server::topic_config::INTERNAL_TOPIC_SETTINGS;
use crate::server::transactions::{OffsetsDecision, PendingCall, TransactionCoordinator};

pub(super) const TOPIC: InternalTopic =
    InternalTopic { name: OFFSETS_TOPIC, settings: INTERNAL_TOPIC_SETTINGS };
const STATE_TOPIC: InternalTopic = InternalTopic { name: TRANSACTIONS_TOPIC, ..TOPIC };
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
    transactions: TransactionCoordinator,
    /// A request that was received but not served yet.
    next: Option<QueuedCall>,
    lapsed_at: Option<MonotonicMs>,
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

fn serve_transactional(
    call: PendingCall,
    transactions: &mut TransactionCoordinator,
    groups: &mut Coordinator,
    catalogue: &Arc<Catalogue>,
    round: &mut Round<'_>,
) {
    if let Some(commit) = transactions.serve(call, catalogue, |name| groups.offsets_partition(name))
    {
        groups.take(commit, catalogue, round);
    }
}

fn end_transactions(groups: &mut Coordinator, all: impl IntoIterator<Item = OffsetsDecision>) {
    for OffsetsDecision { producer_id, partition, commit } in all {
        groups.end_transaction(producer_id, partition, commit);
    }
}

impl Worker {
    pub fn new(parts: WorkerParts, simulation: Option<Rc<dyn Simulation>>) -> Worker {
        let WorkerParts { config, inbox, updates, mailboxes } = parts;
        let link = Rc::new(ServerLink::new(mailboxes, config.clock.clone(), simulation));
        let catalogue = updates.catalogue();
        let offsets_store = open_store(&config, &link, TOPIC, &catalogue);
        let groups = new_groups(&config, &offsets_store);
        let state_store = open_store(&config, &link, STATE_TOPIC, &catalogue);
        let transactions = TransactionCoordinator::new(&config, Rc::clone(&link), state_store);
        Worker {
            config,
            inbox,
            updates,
            link,
            groups,
            offsets_store,
            transactions,
            next: None,
            lapsed_at: None,
        }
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
        self.offsets_store.follow_settings(&catalogue);
        self.transactions.follow_settings(&catalogue);
        let has_prepared = self.transactions.load(&catalogue);
        let has_groups = self.groups.load(&self.offsets_store, &catalogue, &|| self.link.clocks());
        if has_prepared || has_groups {
            end_transactions(&mut self.groups, self.transactions.open_decisions());
        }
        self.run_round();
        self.report_lag();
        self.link.shards().iter().for_each(ShardBox::wake_if_waiting);
        let updates = self.updates.lock();
        if self.next.is_some() || !updates.deleted.is_empty() || !updates.lag_requests.is_empty() {
            return 0;
        }
        let (now, groups_at) = (self.link.clocks().now, self.groups.next_deadline());
        let due_at = self.transactions.next_deadline(now).map_or(groups_at, |at| at.min(groups_at));
        (due_at - now).max(0)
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
        if !self.transactions.is_current(catalogue) {
            tracing::warn!(
                "a client has created or deleted topic {TRANSACTIONS_TOPIC}: all transactional ids \
                 are forgotten, and their open transactions hang. `ringlog groups --transactions` \
                 shows them, and `kafka-transactions.sh abort` ends them"
            );
            let store = open_store(&self.config, &self.link, STATE_TOPIC, catalogue);
            self.transactions.replace_store(store);
        }
    }

    fn run_round(&mut self) {
        let (groups, transactions) = (&mut self.groups, &mut self.transactions);
        let clocks = self.link.clocks();
        let mut round = Round::new(clocks, &mut self.offsets_store);
        groups.finish_load(&mut round);
        let mut pending = transactions.begin_round(clocks);
        if self.inbox.take_lapse() {
            transactions.suspend_timeouts();
            self.lapsed_at = Some(clocks.now);
        }
        round.lapsed_at = self.lapsed_at;
        for _ in 0..MAILBOX_MESSAGES_MAX {
            // Reading the catalogue after the request makes it at least as new as the client's
            // view.
            self.next = self.next.take().or_else(|| self.inbox.try_recv());
            let (catalogue, deleted) = self.updates.take();
            groups.delete_topics(deleted, &mut round);
            for call in pending.drain(..) {
                serve_transactional(call, transactions, groups, &catalogue, &mut round);
            }
            if !round.store().is_current(&catalogue) || !transactions.is_current(&catalogue) {
                break;
            }
            match self.next.take() {
                None => break,
                Some(queued) if queued.call.caller.head.api.is_about_groups() => {
                    groups.take(queued, &catalogue, &mut round);
                }
                Some(queued) => {
                    let call = transactions.admit(queued);
                    serve_transactional(call, transactions, groups, &catalogue, &mut round);
                }
            }
            if round.is_full() || transactions.round_bytes() >= ROUND_BYTES {
                break;
            }
        }
        // Expiry comes second, so that heartbeats queued during a slow flush still count.
        groups.expire(&self.updates.catalogue(), &mut round);
        transactions.start_sync();
        self.updates.lock().has_open_transactions = transactions.has_open();
        let RoundResult { replies, failures, .. } = groups.finish_round(round);
        for (partition, failure) in failures {
            let error = not_stored(&failure);
            for caller in groups.fail_partition(partition, failure) {
                caller.fail(self.link.shards(), error.code, &error.why);
            }
        }
        let ended = transactions.finish_round(&self.updates.catalogue());
        end_transactions(groups, ended.decisions);
        let commits = replies.iter().filter(|one| one.awaits_copy).map(|one| one.to);
        let held = commits.chain(ended.awaiting_copy.iter().map(|it| it.address())).collect();
        let replies = replies.into_iter().map(|one| (one.to, one.result.map(CallReply::Frame)));
        let others = ended.replies.into_iter().map(|(caller, result)| (caller.address(), result));
        self.send(replies.chain(others), &held);
        let purged = self.groups.take_purged_topics();
        if !purged.is_empty() {
            self.link.tell_control(ToControl::OffsetsDeleted(purged));
        }
    }

    /// One report serves all waiting requests that have all rights.
    fn report_lag(&self) {
        let (groups, clocks) = (&self.groups, self.link.clocks());
        let waiting = std::mem::take(&mut self.updates.lock().lag_requests);
        let (shards, mut whole) = (self.link.shards(), None);
        for recipient in waiting {
            let report = |rights| groups.lag(&self.updates.catalogue(), rights, clocks.now);
            match recipient.limits().map(report) {
                Some(limited) => recipient.respond(shards, &limited),
                None => {
                    let all = || LagReport {
                        transactions: self.transactions.report(clocks),
                        ..groups.lag(&self.updates.catalogue(), &Rights::All, clocks.now)
                    };
                    recipient.respond(shards, whole.get_or_insert_with(all));
                }
            }
        }
    }

    /// The shards hold the replies to the `held` requests until the bucket has the round.
    fn send(
        &self,
        replies: impl Iterator<Item = (ReturnAddress, Result<CallReply, InternalError>)>,
        held: &HashSet<ReturnAddress>,
    ) {
        let (shards, mut awaited) = (self.link.shards(), Vec::new());
        for (caller, result) in replies {
            match result {
                Ok(reply) if held.contains(&caller) => {
                    awaited.push((
                        caller.shard,
                        InternalRequest::RespondWhenCopied { to: caller.waiter, reply },
                    ));
                }
                Ok(reply) if reply.heap_bytes() > SMALL_RESPONSE_BYTES => {
                    awaited.push((
                        caller.shard,
                        InternalRequest::Respond { to: caller.waiter, reply },
                    ));
                }
                Ok(reply) => caller.reply(shards, reply),
                Err(error) => caller.fail(shards, error.code, &error.why),
            }
        }
        self.link.exchange(awaited);
    }
}
