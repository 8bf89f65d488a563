//! A transactional producer's requests to the transaction coordinator, with their retries.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::config::ProducerConfig;
use super::transaction::{EndCall, SharedTransaction};
use crate::core::error::Cause;
use crate::core::identity::{ProducerIdentity, new_id};
use crate::error::{About, Error, ErrorKind, Fate, Result, is_rejected_before_append};
use crate::net::Net;
use crate::net::reconnect::{ReconnectState, is_retriable};
use crate::net::session::Session;
use ringlog_kafka::messages::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use ringlog_kafka::{ApiKey, RequestHead};
use ringlog_wire::protocol::Request;
use ringlog_wire::protocol::groups::GroupsFrame;
use ringlog_wire::protocol::offsets::{InitProducerRequest, InitProducerResponse};
use ringlog_wire::protocol::transactions::EndTransactionRequest;

/// The task's part of a transactional producer.
pub(super) struct TransactionClient {
    shared: Arc<SharedTransaction>,
    id: String,
    /// The producer id and epoch of the current transaction.
    current: InitProducerResponse,
    /// A request to commit the current transaction may have been carried out. A refusal of a later
    /// request does not show otherwise: a newer producer may have taken the id in between.
    may_be_committed: bool,
    /// The partitions to which the current transaction may send.
    added: BTreeSet<u32>,
    /// The partitions whose batches wait for [`Self::add_waiting`].
    waiting: BTreeSet<u32>,
}

impl TransactionClient {
    /// Takes the transactional id over, which fences its earlier producers.
    pub(super) async fn init<N: Net>(
        session: &mut Session<N>,
        id: &str,
        config: &ProducerConfig,
        shared: Arc<SharedTransaction>,
    ) -> Result<TransactionClient> {
        if !config.is_idempotent || config.bulk.is_some() {
            let text = "a producer with a transactional id needs idempotence";
            return Err(Error::new(ErrorKind::Refused, None, text.to_owned()));
        }
        let timeout_ms = config.transaction_timeout.as_millis().try_into().unwrap_or(u32::MAX);
        let request = InitProducerRequest { transactional_id: Some(id), timeout_ms, ..new_id() };
        let current = call_with_retries(session, &request, |_| {}).await;
        let current = current.map_err(|cause| failure(id, cause, Fate::NotAppended))?;
        let (id, (added, waiting)) = (id.to_owned(), Default::default());
        Ok(TransactionClient { shared, id, current, may_be_committed: false, added, waiting })
    }

    pub(super) fn shared(&self) -> &Arc<SharedTransaction> {
        &self.shared
    }

    /// The identity of the current transaction's batches.
    pub(super) fn identity(&self) -> ProducerIdentity {
        ProducerIdentity::transactional(self.current)
    }

    /// True if a partition's batch may be sent. Otherwise the partition waits to be added.
    ///
    /// A batch adds its partition itself, but holds up its connection for a flush meanwhile. So
    /// only the first does that, and the other partitions share a request.
    pub(super) fn admit(&mut self, partition: u32) -> bool {
        if self.added.is_empty() {
            self.added.insert(partition);
        }
        let is_added = self.added.contains(&partition);
        if !is_added {
            self.waiting.insert(partition);
        }
        is_added
    }

    pub(super) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Adds the waiting partitions to the transaction. If that fails, their batches add them, or
    /// get the error.
    pub(super) async fn add_waiting<N: Net>(&mut self, session: &mut Session<N>, topic: &str) {
        let partitions = self.waiting.iter().map(|index| index.cast_signed()).collect();
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.id.clone(),
            v3_and_below_producer_id: self.current.producer_id,
            v3_and_below_producer_epoch: self.current.epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic { name: topic.into(), partitions }],
            ..Default::default()
        };
        // Later versions are for brokers.
        let head = RequestHead { api: ApiKey::AddPartitionsToTxn, version: 3, correlation: 0 };
        let frame = head.request("", &request.into()).bytes;
        let _ = session.query(&GroupsFrame(&frame)).await;
        self.added.append(&mut self.waiting);
    }

    /// Commits or aborts. No batch may be in flight.
    pub(super) async fn end<N: Net>(&mut self, session: &mut Session<N>, call: EndCall) {
        self.added.clear();
        let mut may_be_committed = self.may_be_committed;
        let answer = call_with_retries(session, &self.request(call), |cause| {
            let had_no_effect = matches!(cause, Cause::Server(it) if is_rejected_before_append(it));
            may_be_committed |= call == EndCall::Commit && !had_no_effect;
        })
        .await;
        self.may_be_committed = may_be_committed && answer.is_err();
        let fate = if may_be_committed { Fate::Unknown } else { Fate::NotAppended };
        let result = answer.map(|next| self.current = next);
        self.shared.answered(call, result.map_err(|cause| failure(&self.id, cause, fate)));
    }

    /// Aborts the transaction of a dropped producer, so that readers need not wait for its timeout.
    /// That remains the fallback if the server cannot be reached.
    pub(super) async fn close<N: Net>(&self, session: &mut Session<N>) {
        if self.shared.has_records() {
            let _ = session.query(&self.request(EndCall::Abort)).await;
        }
    }

    fn request(&self, call: EndCall) -> EndTransactionRequest<'_> {
        let InitProducerResponse { producer_id, epoch } = self.current;
        let commit = call == EndCall::Commit;
        EndTransactionRequest { transactional_id: &self.id, producer_id, epoch, commit }
    }
}

/// Repeats a request until the reconnect deadline. `on_failure` sees every attempt's error, which
/// [`Session::query`] would hide.
async fn call_with_retries<'a, N: Net>(
    session: &mut Session<N>,
    request: &impl Request<'a>,
    mut on_failure: impl FnMut(&Cause),
) -> std::result::Result<InitProducerResponse, Cause> {
    let mut retries = ReconnectState::default();
    loop {
        retries.back_off(session).await?;
        let answer = session.call(session.info().shard, request).await;
        match answer.and_then(|link| link.response()).inspect_err(&mut on_failure) {
            Err(cause) if is_retriable(&cause) => retries.record_failure(cause),
            result => return result,
        }
    }
}

fn failure(id: &str, cause: Cause, fate: Fate) -> Error {
    let error = Error::because(cause, fate, About::TransactionalId(id)).in_transaction();
    if fate == Fate::Unknown { error.in_doubt() } else { error }
}
