//! The native "init producer" with a transactional id, and "end transaction". They become the
//! requests of Kafka's newer transaction protocol, so the coordinator knows only one protocol.

use ringlog_kafka::messages::{EndTxnRequest, InitProducerIdRequest};
use ringlog_kafka::{ApiKey, Code, ParsedRequest, Request, Response as KafkaResponse};

use crate::errors::ErrorCode;
use crate::messages::reply::own_head;
use crate::protocol::api::Api;
use crate::protocol::offsets::{InitProducerRequest, InitProducerResponse};
use crate::protocol::transactions::EndTransactionRequest;
use crate::request_error::{RequestError, parse};
use crate::shard::response::Response;

/// `__transaction_state` stores an id with a signed 16-bit length.
const ID_BYTES_MAX: usize = i16::MAX as usize;

/// Translates a request. Returns `None` for an "init producer" without a transactional id.
pub(in crate::shard) fn request(
    api: Api,
    body: &[u8],
) -> Result<Option<ParsedRequest>, RequestError> {
    let (api, request): (_, Request) = if api == Api::InitProducer {
        let InitProducerRequest { transactional_id, timeout_ms, producer_id, epoch } =
            parse(api, body)?;
        let Some(id) = transactional_id else { return Ok(None) };
        let request = InitProducerIdRequest {
            transactional_id: Some(checked_id(id)?),
            transaction_timeout_ms: timeout_ms.try_into().unwrap_or(-1),
            producer_id,
            producer_epoch: epoch,
        };
        (ApiKey::InitProducerId, request.into())
    } else {
        let EndTransactionRequest { transactional_id, producer_id, epoch, commit } =
            parse(api, body)?;
        let request = EndTxnRequest {
            transactional_id: checked_id(transactional_id)?,
            producer_id,
            producer_epoch: epoch,
            committed: commit,
        };
        (ApiKey::EndTxn, request.into())
    };
    Ok(Some(ParsedRequest { head: own_head(api), client_id: String::new(), request }))
}

fn checked_id(id: &str) -> Result<String, RequestError> {
    if (1..=ID_BYTES_MAX).contains(&id.len()) {
        return Ok(id.to_owned());
    }
    let why = format!("the transactional id has {} bytes: give 1 to {ID_BYTES_MAX}", id.len());
    Err(RequestError::new(ErrorCode::InvalidRequest, why))
}

/// Translates the coordinator's response.
pub(in crate::shard) fn response(response: KafkaResponse) -> Response {
    let (code, producer_id, epoch) = match response {
        KafkaResponse::InitProducerId(r) => (r.error_code, r.producer_id, r.producer_epoch),
        KafkaResponse::EndTxn(r) => (r.error_code, r.producer_id, r.producer_epoch),
        _ => unreachable!("the coordinator answers what it was asked"),
    };
    match code {
        Code::NONE => Response::native(&InitProducerResponse { producer_id, epoch }),
        _ => native_error(code).into(),
    }
}

/// The error for one of the coordinator's codes, which come without a message.
pub(super) fn native_error(code: Code) -> RequestError {
    let (error, why) = match code {
        Code::PRODUCER_FENCED | Code::INVALID_PRODUCER_EPOCH => (
            ErrorCode::InvalidProducerEpoch,
            "the producer's epoch has ended: its transaction has timed out or ended, or a newer \
             producer has its transactional id",
        ),
        Code::INVALID_TXN_STATE | Code::TRANSACTION_ABORTABLE => (
            ErrorCode::InvalidTxnState,
            "the producer has no ongoing transaction that allows this: abort, and begin again",
        ),
        Code::UNKNOWN_PRODUCER_ID => (
            ErrorCode::InvalidTxnState,
            "a failover may lose a part of the transaction, or has: the server has replaced a lost \
             one, or remote.acks was turned off; abort, and begin again",
        ),
        Code::INVALID_PRODUCER_ID_MAPPING => (
            ErrorCode::InvalidProducerIdMapping,
            "the transactional id has expired, or has another producer id: start a new producer",
        ),
        Code::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => (
            ErrorCode::TransactionalIdAuthorizationFailed,
            "not authorized for Write on the transactional id: an administrator can allow it with \
             `ringlog acl grant`",
        ),
        Code::INVALID_TRANSACTION_TIMEOUT => (
            ErrorCode::InvalidRequest,
            "the transaction timeout must be between 1 ms and the server's \
             --transaction-timeout-max",
        ),
        Code::CONCURRENT_TRANSACTIONS
        | Code::COORDINATOR_LOAD_IN_PROGRESS
        | Code::COORDINATOR_NOT_AVAILABLE => {
            (ErrorCode::Overloaded, "the transaction coordinator is not ready for this: try again")
        }
        _ => {
            let error = ErrorCode::from_code(code.0).unwrap_or(ErrorCode::UnknownServerError);
            return RequestError::new(error, format!("the transaction coordinator says {code}"));
        }
    };
    RequestError::new(error, why)
}
