//! Verification: a transactional batch needs a grant, or an open transaction, in its partition.
//! Without one the shard holds the frame, and asks the coordinator once for all partitions of the
//! request. The question is AddPartitionsToTxn, as between Kafka's brokers.

use std::collections::BTreeMap;

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::is_internal_topic;
use ringlog_kafka::{ApiKey, Code};

use super::forward::Forwarder;
use super::native::native_error;
use crate::errors::ErrorCode;
use crate::format::batch::{BatchHeader, parse_header};
use crate::io::Io;
use crate::messages::reply::own_head;
use crate::metadata::named::{NO_ID, Named};
use crate::metadata::rights::Rights;
use crate::request_error::RequestError;
use crate::shard::connections::verification::{Question, TransactionClaim, VerificationState};
use crate::shard::event_loop::ids::ConnId;
use crate::shard::refs::ShardRefs;
use crate::types::Handle;

/// A grant or a right may end between the answer and the retry, but not this often in a row.
const ATTEMPTS_MAX: u8 = 8;

/// The batches of a request for one partition.
#[derive(Copy, Clone)]
pub(in crate::shard) struct PartitionBatches<'a> {
    pub handle: Handle,
    pub bytes: &'a [u8],
}

pub(in crate::shard) enum Verification {
    /// The batch may be appended now, and in this step only.
    Passed,
    Refused(RequestError),
    /// The caller gives the frame back to its connection.
    Pending,
}

/// Verifies the transactional batch `next`. The `later` ones of its request share the question.
#[inline(never)]
pub(in crate::shard) fn verify<'a, I: Io>(
    refs: &mut ShardRefs<'_, I>,
    forwarder: &mut Forwarder,
    conn: ConnId,
    claim: &TransactionClaim,
    next: PartitionBatches<'a>,
    later: impl Iterator<Item = PartitionBatches<'a>>,
) -> Verification {
    let (rights, mut state) = (refs.rights(conn), refs.connections.take_verification(conn));
    let refusal = state.as_mut().and_then(|state| state.refusals.remove(&next.handle));
    let verification = match (unverified(refs, &rights, next), refusal) {
        (None, _) => Verification::Passed,
        (Some(_), Some(code)) => Verification::Refused(refused(code)),
        (Some(_), None) if is_for_internal_topic(refs, next.handle) => {
            let why = "an internal topic takes no client's transaction";
            Verification::Refused(RequestError::new(ErrorCode::InvalidTopicException, why))
        }
        (Some(header), None) => {
            let mut state = state.unwrap_or_default();
            let later = later.filter(|one| !state.refusals.contains_key(&one.handle));
            let request = question(refs, &rights, claim, &header, [next].into_iter().chain(later));
            if state.attempts == ATTEMPTS_MAX {
                refs.connections.close_because(&mut refs.cx, conn, "its batch has got no grant");
            } else if forwarder.ask(
                refs,
                conn,
                own_head(ApiKey::AddPartitionsToTxn),
                request.into(),
            ) {
                state.attempts += 1;
                state.question = Some(Question { producer_id: header.producer_id, rights });
            }
            refs.connections.set_verification(conn, state);
            return Verification::Pending;
        }
    };
    if let Some(state) = state.filter(|state| !state.refusals.is_empty()) {
        refs.connections
            .set_verification(conn, Box::new(VerificationState { attempts: 0, ..*state }));
    }
    verification
}

/// The header of a batch that the coordinator must be asked about. A client under ACLs is asked
/// about once even inside an open transaction, because only the coordinator knows whose that is.
fn unverified<I: Io>(
    refs: &ShardRefs<'_, I>,
    rights: &Rights,
    batches: PartitionBatches<'_>,
) -> Option<BatchHeader> {
    let header = parse_header(batches.bytes).ok().filter(BatchHeader::is_transactional)?;
    let log = refs.partitions.log(batches.handle)?;
    let is_verified =
        rights.owns_producer(header.producer_id) && log.needs_grant(batches.bytes).is_none();
    (!is_verified).then_some(header)
}

fn is_for_internal_topic<I: Io>(refs: &ShardRefs<'_, I>, handle: Handle) -> bool {
    refs.partitions.topic_and_index(handle).is_some_and(|(topic, _)| is_internal_topic(topic))
}

/// Asks about the unverified partitions whose batches have the producer and the epoch of `first`.
fn question<'a, I: Io>(
    refs: &ShardRefs<'_, I>,
    rights: &Rights,
    claim: &TransactionClaim,
    first: &BatchHeader,
    all: impl Iterator<Item = PartitionBatches<'a>>,
) -> AddPartitionsToTxnRequest {
    let producer = |header: &BatchHeader| (header.producer_id, header.producer_epoch);
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for batches in all {
        if unverified(refs, rights, batches).is_some_and(|one| producer(&one) == producer(first))
            && let Some((topic, index)) = refs.partitions.topic_and_index(batches.handle)
        {
            topics.entry(topic).or_default().push(index as i32);
        }
    }
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| AddPartitionsToTxnTopic { name: name.to_owned(), partitions });
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id: claim.transactional_id.clone(),
        producer_id: first.producer_id,
        producer_epoch: first.producer_epoch,
        verify_only: claim.verify_only,
        topics: topics.collect(),
    };
    AddPartitionsToTxnRequest { transactions: vec![transaction], ..Default::default() }
}

/// Takes the coordinator's answer, or the reason why it has none, and has the frame retried.
///
/// A temporary failure closes the connection. Its producer then sends all batches again in order,
/// whereas after an error for one batch, the next one might pass and leave a gap.
pub(in crate::shard) fn answered<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    conn: ConnId,
    answer: Result<AddPartitionsToTxnResponse, String>,
) {
    let Some(mut state) = refs.connections.take_verification(conn) else { return };
    if let Err(why) = answer.and_then(|response| note_answer(refs, &mut state, &response)) {
        let why = format!("its transactional batch could not be verified: {why}");
        return refs.connections.close_because(&mut refs.cx, conn, &why);
    }
    refs.connections.set_verification(conn, state);
    refs.connections.retry_now(conn);
}

fn note_answer<I: Io>(
    refs: &ShardRefs<'_, I>,
    state: &mut VerificationState,
    response: &AddPartitionsToTxnResponse,
) -> Result<(), String> {
    let Question { producer_id, rights } = state.question.take().expect("an answer is awaited");
    if response.error_code != Code::NONE {
        return Err(response.error_code.to_string());
    }
    for topic in response.results_by_transaction.iter().flat_map(|one| &one.topic_results) {
        let found = Named::find(refs.cx.catalogue, &topic.name, NO_ID);
        for result in &topic.results_by_partition {
            match result.partition_error_code {
                Code::NONE => rights.note_producer(producer_id),
                Code::OPERATION_NOT_ATTEMPTED => {}
                code if is_final(code) => {
                    let handle = found.partition(result.partition_index).map(|one| one.handle);
                    state.refusals.extend(handle.map(|handle| (handle, code)));
                }
                code => return Err(code.to_string()),
            }
        }
    }
    Ok(())
}

/// True for the errors after which a producer does not send its batch again.
fn is_final(code: Code) -> bool {
    matches!(
        code,
        Code::PRODUCER_FENCED
            | Code::INVALID_PRODUCER_EPOCH
            | Code::INVALID_PRODUCER_ID_MAPPING
            | Code::INVALID_TXN_STATE
            | Code::UNKNOWN_PRODUCER_ID
            | Code::TRANSACTION_ABORTABLE
            | Code::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
            | Code::TOPIC_AUTHORIZATION_FAILED
            | Code::INVALID_REQUEST
            | Code::POLICY_VIOLATION
    )
}

fn refused(code: Code) -> RequestError {
    match code {
        Code::TRANSACTION_ABORTABLE => native_error(code).with_kafka_code(code, 11),
        Code::UNKNOWN_PRODUCER_ID => native_error(code).with_kafka_code(code, 0),
        _ => native_error(code),
    }
}
