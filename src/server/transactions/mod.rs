//! The transaction coordinator, for both of Kafka's protocols and the native one. It runs on the
//! groups' thread and in its rounds, so a transaction's offsets cannot race with its decision.
//!
//! Each step of a transaction starts when the one before it is durable:
//!
//! 1. The Ongoing record with the partitions. Then their shards get grants.
//! 2. The producer's records.
//! 3. The Prepare record, which is the decision. Then EndTxn is answered.
//! 4. The markers. No round waits for them; the id's next request does. With `remote.acks`, EndTxn
//!    is answered only now.
//! 5. The Complete record, which shares a flush with the next step 1. With `remote.acks`, it waits
//!    until the bucket has the markers.
//!
//! | File             | Job                                                      |
//! |------------------|----------------------------------------------------------|
//! | `requests.rs`    | the producers' requests and responses, by version        |
//! | `ledger.rs`      | the rules, and the records in `__transaction_state`      |
//! | `transaction.rs` | one id's state and transitions                           |
//! | `table.rs`       | all ids, indexed by name, producer id and deadline       |
//! | `markers.rs`     | sends markers, and repeats those that fail               |
//! | `endings.rs`     | holds EndTxn's response for the markers                  |
//! | `operator.rs`    | WriteTxnMarkers: aborts of unknown transactions          |
//! | `queries.rs`     | DescribeTransactions, ListTransactions, the metrics      |
//! | `loader.rs`      | rebuilds the ids from their records                      |

mod endings;
mod ledger;
mod loader;
mod markers;
mod operator;
mod queries;
mod requests;
mod table;
#[cfg(test)]
mod tests;
mod transaction;

use std::collections::BTreeMap;
use std::rc::Rc;

use ringlog_kafka::{Code, Request, Response};

use super::config::ServerConfig;
use super::state_store::{Clocks, MonotonicMs, ServerLink, StateStore};
use crate::messages::groups_mailbox::QueuedCall;
use crate::messages::internal::{InternalError, InternalRequest, PartitionGrant};
use crate::messages::{CallReply, Caller};
use crate::metadata::catalogue::Catalogue;
use crate::metrics::reports::TransactionReport;
use crate::types::ShardId;
use endings::Endings;
use ledger::{Ledger, SyncResult};
pub(super) use loader::{PARTIAL_HEADER, TAKEOVER_ID};
use markers::MarkerQueue;
use operator::OperatorAborts;
use requests::{Dependency, DueGrant, ProducerRequest, Served};

/// A request waits this long for the end of its id's last transaction. The error that it gets
/// instead makes clients back off.
const POSTPONE_MS: i64 = 1000;
const OPERATOR_ABORT_POLL_MS: i64 = 10;

/// The end of a producer's transaction in one partition of `__consumer_offsets`.
#[derive(Copy, Clone, Debug)]
pub(super) struct OffsetsDecision {
    pub producer_id: i64,
    pub partition: usize,
    pub commit: bool,
}

/// A request that was put off, or is served for the first time.
pub(super) struct PendingCall {
    queued: QueuedCall,
    until: MonotonicMs,
}

/// A request's response, or the error that stands in for it.
pub(super) type CallResult = (Caller, Result<CallReply, InternalError>);

/// The durable results of a round. The decisions are to be applied before the replies are sent.
#[derive(Default)]
pub(super) struct TransactionRound {
    pub decisions: Vec<OffsetsDecision>,
    pub replies: Vec<CallResult>,
    /// Their replies, from either coordinator, must wait for the bucket.
    pub awaiting_copy: Vec<Caller>,
}

pub(super) struct TransactionCoordinator {
    link: Rc<ServerLink>,
    ledger: Ledger,
    markers: MarkerQueue,
    endings: Endings,
    aborts: OperatorAborts,
    /// Requests that were put off, oldest first, and when some of them may get further.
    postponed: Vec<PendingCall>,
    retry_at: Option<MonotonicMs>,
    /// The round's grants and responses, which wait for its records to be durable.
    grants: Vec<DueGrant>,
    responses: Vec<(Caller, CallReply, Dependency)>,
    response_bytes: usize,
    awaiting_copy: Vec<Caller>,
}

impl TransactionCoordinator {
    pub fn new(config: &ServerConfig, link: Rc<ServerLink>, store: StateStore) -> Self {
        TransactionCoordinator {
            ledger: Ledger::new(config, Rc::clone(&link), store),
            link,
            markers: MarkerQueue::new(),
            endings: Endings::default(),
            aborts: OperatorAborts::new(),
            postponed: Vec::new(),
            retry_at: None,
            grants: Vec::new(),
            responses: Vec::new(),
            response_bytes: 0,
            awaiting_copy: Vec::new(),
        }
    }

    /// Returns false if a client has created or deleted `__transaction_state`.
    pub fn is_current(&self, catalogue: &Catalogue) -> bool {
        self.ledger.store().is_current(catalogue)
    }

    /// See [`StateStore::follow_settings`].
    pub fn follow_settings(&mut self, catalogue: &Catalogue) {
        self.ledger.follow_settings(catalogue);
    }

    pub fn has_open(&self) -> bool {
        self.ledger.table().open().next().is_some()
    }

    /// Forgets all transactions, and continues with the topic that a client has put in place.
    pub fn replace_store(&mut self, store: StateStore) {
        self.ledger.replace_store(store);
        self.markers.forget(|_| true);
    }

    /// Loads what is not in memory, and queues the markers of its prepared transactions again.
    /// Returns true if there are any.
    pub fn load(&mut self, catalogue: &Catalogue) -> bool {
        let prepared = self.ledger.load(catalogue);
        prepared.iter().for_each(|id| self.queue_markers(id));
        !prepared.is_empty()
    }

    fn queue_markers(&mut self, id: &Rc<str>) {
        let transaction = self.ledger.table().get(id).expect("it is prepared");
        self.markers.add(id, transaction);
        self.ledger.expect_markers(id, transaction.partition_count());
    }

    fn decisions_of(&self, id: &str) -> impl Iterator<Item = OffsetsDecision> {
        self.ledger.table().get(id).into_iter().flat_map(|one| {
            let (producer_id, decision) = (one.producer.id, one.decision());
            one.offsets_partitions().filter_map(move |partition| {
                Some(OffsetsDecision { producer_id, partition, commit: decision? })
            })
        })
    }

    /// The decisions whose markers a load of the groups may not have seen. Call it between rounds.
    pub fn open_decisions(&self) -> impl Iterator<Item = OffsetsDecision> {
        self.ledger.table().open().flat_map(|(id, _)| self.decisions_of(id))
    }

    /// Completes the transactions whose markers are durable. Returns the requests to serve again.
    pub fn begin_round(&mut self, clocks: Clocks) -> Vec<PendingCall> {
        self.ledger.set_clocks(clocks);
        let mut is_due = self.retry_at.is_some_and(|at| at <= clocks.now);
        for id in self.markers.take_done(clocks.now) {
            is_due |= self.ledger.on_marker_done(&id);
        }
        if !is_due {
            return Vec::new();
        }
        self.retry_at = None;
        std::mem::take(&mut self.postponed)
    }

    pub fn suspend_timeouts(&mut self) {
        self.ledger.suspend_timeouts();
    }

    /// Prepares a new request for [`TransactionCoordinator::serve`].
    pub fn admit(&self, queued: QueuedCall) -> PendingCall {
        PendingCall { queued, until: self.ledger.clocks().now + POSTPONE_MS }
    }

    /// Serves or postpones a request. A verified TxnOffsetCommit is returned for the group
    /// coordinator, whose `offsets_partition` gives a group's partition of `__consumer_offsets`.
    pub fn serve(
        &mut self,
        pending: PendingCall,
        catalogue: &Catalogue,
        offsets_partition: impl Fn(&str) -> Result<usize, Code>,
    ) -> Option<QueuedCall> {
        let QueuedCall { call, rights, .. } = &pending.queued;
        let (caller, now) = (call.caller, self.ledger.clocks().now);
        let mut request = ProducerRequest {
            ledger: &mut self.ledger,
            catalogue,
            rights,
            version: caller.head.version,
            may_wait: now < pending.until,
            grants: &mut self.grants,
            dependency: Dependency::None,
            awaits_copy: false,
        };
        let served = match &call.request {
            Request::InitProducerId(init) => request.init(init),
            Request::AddPartitionsToTxn(add) => request.add_partitions(add),
            Request::AddOffsetsToTxn(add) => {
                request.add_offsets(add, offsets_partition(&add.group_id))
            }
            // The abort would drop these offsets from memory, though they follow it in the log.
            Request::TxnOffsetCommit(commit) if self.aborts.is_aborting(commit.producer_id) => {
                self.postpone(now + OPERATOR_ABORT_POLL_MS, pending);
                return None;
            }
            Request::TxnOffsetCommit(commit) => {
                request.commit_offsets(commit, offsets_partition(&commit.group_id))
            }
            Request::EndTxn(end) => request.end(end),
            _ => {
                self.serve_operator(&pending.queued, catalogue);
                return None;
            }
        };
        let dependency = request.dependency;
        if request.awaits_copy {
            self.awaiting_copy.push(caller);
            if let Request::EndTxn(end) = &call.request {
                self.endings.note(caller, &end.transactional_id);
            }
        }
        match served {
            Served::Verified => return Some(pending.queued),
            Served::Response(response) => self.respond(caller, &response, dependency),
            Served::Ending => self.postpone(pending.until, pending),
            Served::NotDurable => self.postpone(now, pending),
        }
        None
    }

    fn serve_operator(&mut self, queued: &QueuedCall, catalogue: &Catalogue) {
        let (QueuedCall { call, rights, .. }, ledger) = (queued, &self.ledger);
        let response = match &call.request {
            Request::DescribeTransactions(request) => {
                queries::describe(ledger, request, rights).into()
            }
            Request::ListTransactions(request) => {
                // Kafka's tools merge the lists of all brokers, so each shard lists only its own.
                let cluster = call.cluster.as_ref();
                let is_own =
                    |id: &str| cluster.is_none_or(|all| all.coordinator(id) == call.caller.shard);
                queries::list(ledger, request, rights, is_own).into()
            }
            Request::WriteTxnMarkers(request) => {
                match self.aborts.start(call.caller, request, ledger, &self.link, catalogue) {
                    Some(response) => response.into(),
                    None => return,
                }
            }
            _ => unreachable!("{:?} is not about transactions", call.caller.head.api),
        };
        self.respond(call.caller, &response, Dependency::All);
    }

    fn postpone(&mut self, retry_at: MonotonicMs, pending: PendingCall) {
        self.retry_at = Some(self.retry_at.map_or(retry_at, |at| at.min(retry_at)));
        self.postponed.push(pending);
    }

    fn respond(&mut self, caller: Caller, response: &Response, dependency: Dependency) {
        let reply = CallReply::new(caller.head, response);
        self.response_bytes += reply.heap_bytes();
        self.responses.push((caller, reply, dependency));
    }

    /// The memory of the round's grants and responses.
    pub fn round_bytes(&self) -> usize {
        self.response_bytes + self.grants.len() * size_of::<DueGrant>()
    }

    fn needs_sync(&self) -> bool {
        !self.responses.is_empty() || !self.grants.is_empty() || self.ledger.needs_sync()
    }

    /// Handles the deadlines, and sends the round's records without waiting for them. Deadlines
    /// come last, so that a commit that was queued during a slow flush still counts.
    pub fn start_sync(&mut self) {
        self.ledger.expire();
        if self.needs_sync() {
            self.ledger.start_sync();
        }
    }

    /// Waits until the round's records are durable, then sends its grants and markers. The groups'
    /// round must have finished, so that a marker follows its transaction's offsets.
    pub fn finish_round(&mut self, catalogue: &Catalogue) -> TransactionRound {
        let awaiting_copy = std::mem::take(&mut self.awaiting_copy);
        let mut round = TransactionRound { awaiting_copy, ..TransactionRound::default() };
        if self.needs_sync() {
            let SyncResult { failures, decided } = self.ledger.sync();
            if !failures.is_empty() {
                self.markers.forget(|partition| failures.contains_key(&partition));
            }
            self.send_grants(&failures);
            for id in &decided {
                round.decisions.extend(self.decisions_of(id));
                self.queue_markers(id);
            }
            self.response_bytes = 0;
            round.replies.extend(self.responses.drain(..).map(|(caller, reply, dependency)| {
                (caller, failure_of(dependency, &failures).map_or(Ok(reply), Err))
            }));
        }
        let (now, table) = (self.ledger.clocks().now, self.ledger.table());
        self.markers.send(&self.link, catalogue, now);
        self.endings.hold(&mut round.replies, now);
        let lacks_markers = |id: &str| {
            table
                .get(id)
                .is_some_and(|it| it.is_prepared() && it.markers_left > self.markers.uncopied(id))
        };
        for (caller, result) in self.endings.release(lacks_markers, now) {
            round.awaiting_copy.push(caller);
            round.replies.push((caller, result));
        }
        for (caller, response) in self.aborts.take_finished(&mut round.decisions) {
            round.replies.push((caller, Ok(CallReply::new(caller.head, &response.into()))));
        }
        round
    }

    fn send_grants(&mut self, failures: &BTreeMap<usize, InternalError>) {
        let mut by_shard: BTreeMap<u16, Vec<PartitionGrant>> = BTreeMap::new();
        for DueGrant { state_partition, shard, grant } in std::mem::take(&mut self.grants) {
            if !failures.contains_key(&state_partition) {
                by_shard.entry(shard.0).or_default().push(grant);
            }
        }
        for (shard, grants) in by_shard {
            self.link.post(ShardId(shard), InternalRequest::Grant(grants));
        }
    }

    /// When the next round is due. The shards' replies wake the thread through its mailbox, so call
    /// this after the last look into that.
    pub fn next_deadline(&mut self, now: MonotonicMs) -> Option<MonotonicMs> {
        let aborts_at = self.aborts.has_results().then_some(now);
        let markers_at = self.markers.next_deadline(now, !self.postponed.is_empty());
        [
            self.ledger.next_deadline(),
            markers_at,
            aborts_at,
            self.retry_at,
            self.endings.next_deadline(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Call this between rounds.
    pub fn report(&self, clocks: Clocks) -> TransactionReport {
        queries::report(&self.ledger, clocks)
    }
}

/// The outcome of a failed append is unknown, so no response may claim one. A Kafka client loses
/// its connection instead, and asks again.
fn failure_of(
    dependency: Dependency,
    failures: &BTreeMap<usize, InternalError>,
) -> Option<InternalError> {
    let failure = match dependency {
        Dependency::None => None,
        Dependency::One(partition) => failures.get(&partition),
        Dependency::All => failures.values().next(),
    }?;
    let why = format!("the transaction's state may not be stored: {}", failure.why);
    Some(InternalError { code: failure.code, why })
}
