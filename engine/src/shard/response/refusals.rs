//! Maps the failures of an append to an error for the client and to a reason for the metrics.

use ringlog_kafka::stored::{GroupRecord, OFFSETS_TOPIC};

use crate::errors::ErrorCode;
use crate::format::batch::{parse_header, scan};
use crate::format::unpack::Unpacker;
use crate::format::validate::{BatchLimits, InvalidBatch};
use crate::log::{AckError, AppendError};
use crate::metrics::counters::RefusedFor;
use crate::protocol::error::Detail;
use crate::request_error::RequestError;

/// Most records that one error lists.
const KEYLESS_MAX: usize = 1000;
/// Most members in a client's record of a group, which bounds the memory of its check.
const MEMBERS_MAX: usize = 10_000;

/// The error for a batch that fails validation.
#[cold]
pub(in crate::shard) fn invalid_batch(
    why: InvalidBatch,
    batch: &[u8],
    limits: &BatchLimits,
) -> RequestError {
    let lacks_key = matches!(why, InvalidBatch::NoKey { .. });
    let keyless_records = lacks_key.then(|| keyless(batch, limits).unwrap_or_default());
    RequestError { keyless_records, ..RequestError::new(why.code(), why.to_string()) }
}

/// The indexes of the records without a key in a batch, which Kafka's producers report.
fn keyless(batch: &[u8], limits: &BatchLimits) -> Option<Box<[i32]>> {
    // Records are buffered whole here, so the limit is far below that of validation.
    let mut unpacker = Unpacker::new(limits.decompressed_bytes_max / 16);
    let mut records = unpacker.open_bytes(batch, &parse_header(batch).ok()?).ok()?;
    let has_key = std::iter::from_fn(|| Some(records.next()?.ok()?.record.key.is_some()));
    let places = (0..).zip(has_key).filter_map(|(place, has_key)| (!has_key).then_some(place));
    Some(places.take(KEYLESS_MAX).collect())
}

#[cold]
pub(in crate::shard) fn closed_topic() -> RequestError {
    RequestError::new(ErrorCode::InvalidTopicException, "only the server writes to this topic")
}

/// Refuses valid batches for `__consumer_offsets` whose records no group coordinator could load.
/// Others pass, so that the topic can be copied from another server.
#[cold]
pub(in crate::shard) fn check_group_records(
    batches: &[u8],
    limits: &BatchLimits,
) -> Result<(), RequestError> {
    let mut unpacker = Unpacker::new(limits.decompressed_bytes_max / 16);
    let are_valid = scan(batches).all(|batch| {
        let Ok(mut records) = unpacker.open(&batch) else { return false };
        let mut validity = std::iter::from_fn(|| {
            Some(records.next()?.is_ok_and(|it| is_group_record(it.record.key, it.record.value)))
        });
        validity.all(|is_valid| is_valid)
    });
    if are_valid {
        return Ok(());
    }
    let why = format!(
        "{OFFSETS_TOPIC} takes only offsets and groups in Kafka's format: use another \
             topic"
    );
    Err(RequestError::new(ErrorCode::InvalidRecord, why))
}

/// A key begins with its type, a small 16-bit number. A broker has types that ringlog ignores.
fn is_group_record(key: Option<&[u8]>, value: Option<&[u8]>) -> bool {
    let Some(key @ [0, _, ..]) = key else { return false };
    GroupRecord::parse_within(key, value, MEMBERS_MAX).is_ok()
}

#[cold]
pub(in crate::shard) fn mixed_transactions() -> RequestError {
    let why = "the batches of one request must all belong to one transaction, or all to none";
    RequestError::new(ErrorCode::InvalidRecord, why)
}

/// The error for an append that the log refuses.
pub(in crate::shard) fn error(refusal: &AppendError) -> RequestError {
    let code = match refusal {
        AppendError::Poisoned
        | AppendError::NoSpace
        | AppendError::NoDescriptors
        | AppendError::NoMemory
        | AppendError::Fenced
        | AppendError::RemoteLag
        | AppendError::ReadOnly => ErrorCode::KafkaStorageError,
        AppendError::Closing => ErrorCode::ShuttingDown,
        AppendError::Backpressure => ErrorCode::Overloaded,
        AppendError::TooLarge { .. } => ErrorCode::MessageTooLarge,
        AppendError::PastSegment { .. } => ErrorCode::RecordListTooLarge,
        AppendError::TooManyOffsets { .. } => ErrorCode::InvalidRecord,
        AppendError::OffsetsExhausted => ErrorCode::UnknownServerError,
        AppendError::StaleEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        AppendError::OutOfOrder { .. } | AppendError::MixedRepeats => {
            ErrorCode::OutOfOrderSequenceNumber
        }
        AppendError::Transaction { .. } => ErrorCode::InvalidTxnState,
    };
    let detail = match refusal {
        AppendError::OutOfOrder { producer_epoch, next, is_current: true, .. } => {
            Detail::Sequence { epoch: *producer_epoch, next: *next }
        }
        _ => Detail::None,
    };
    RequestError::new(code, refusal.to_string()).with_detail(detail)
}

/// The counted reason for an append that the log refuses.
pub(in crate::shard) fn reason(refusal: &AppendError) -> RefusedFor {
    match refusal {
        AppendError::NoSpace => RefusedFor::NoSpace,
        AppendError::Poisoned => RefusedFor::Poisoned,
        AppendError::ReadOnly | AppendError::Fenced | AppendError::RemoteLag => {
            RefusedFor::ReadOnly
        }
        AppendError::NoDescriptors | AppendError::NoMemory => RefusedFor::NoResources,
        AppendError::Closing | AppendError::Backpressure => RefusedFor::Unready,
        _ => RefusedFor::Invalid,
    }
}

/// The counted reason for a request that never reached a log.
pub(in crate::shard) fn reason_of_code(code: ErrorCode) -> RefusedFor {
    match code {
        ErrorCode::KafkaStorageError => RefusedFor::Offline,
        ErrorCode::NotOwner | ErrorCode::StaleHandle => RefusedFor::Elsewhere,
        ErrorCode::ShuttingDown | ErrorCode::Overloaded => RefusedFor::Unready,
        _ => RefusedFor::Invalid,
    }
}

/// The counted reason for an append that was staged and then failed.
pub(in crate::shard) fn reason_of_failure(error: AckError) -> RefusedFor {
    match error {
        AckError::NoSpace => RefusedFor::NoSpace,
        AckError::NoDescriptors | AckError::NoMemory => RefusedFor::NoResources,
        AckError::Closed => RefusedFor::Unready,
        _ => RefusedFor::Poisoned,
    }
}

/// The error code for a failed ack.
pub(in crate::shard) fn code_of_failure(error: AckError) -> ErrorCode {
    match error {
        AckError::Poisoned
        | AckError::NoSpace
        | AckError::NoDescriptors
        | AckError::NoMemory
        | AckError::StartNotSaved => ErrorCode::KafkaStorageError,
        AckError::Closed => ErrorCode::ShuttingDown,
    }
}
