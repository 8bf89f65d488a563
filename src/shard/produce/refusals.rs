//! Maps the failures of an append to an error for the client and to a reason for the metrics.

use crate::errors::ErrorCode;
use crate::format::batch::parse_header;
use crate::format::unpack::Unpacker;
use crate::format::validate::Limits;
use crate::log::{AckError, Refusal};
use crate::protocol::error::Detail;
use crate::shard::histograms::RefusedFor;
use crate::shard::response::Refused;

/// Most records that one error lists.
const KEYLESS_MAX: usize = 1000;

/// The indexes of the records without a key in a batch, which Kafka's producers report.
#[cold]
pub fn keyless(batch: &[u8], limits: &Limits) -> Option<Vec<i32>> {
    // Records are buffered whole here, so the limit is far below that of validation.
    let mut unpacker = Unpacker::new(limits.decompressed_bytes_max / 16);
    let mut records = unpacker.open_bytes(batch, &parse_header(batch).ok()?).ok()?;
    let has_key = std::iter::from_fn(|| Some(records.next()?.ok()?.record.key.is_some()));
    let places = (0..).zip(has_key).filter_map(|(place, has_key)| (!has_key).then_some(place));
    Some(places.take(KEYLESS_MAX).collect())
}

/// The error for an append that the log refuses.
pub fn answer(refusal: &Refusal) -> Refused {
    let code = match refusal {
        Refusal::Poisoned
        | Refusal::NoSpace
        | Refusal::NoDescriptors
        | Refusal::NoMemory
        | Refusal::ReadOnly => ErrorCode::KafkaStorageError,
        Refusal::Closing => ErrorCode::ShuttingDown,
        Refusal::Backpressure => ErrorCode::Overloaded,
        Refusal::TooLarge { .. } => ErrorCode::MessageTooLarge,
        Refusal::PastSegment { .. } => ErrorCode::RecordListTooLarge,
        Refusal::TooManyOffsets { .. } => ErrorCode::InvalidRecord,
        Refusal::OffsetsExhausted => ErrorCode::UnknownServerError,
        Refusal::StaleEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        Refusal::OutOfOrder { .. } | Refusal::MixedRepeats => ErrorCode::OutOfOrderSequenceNumber,
        Refusal::Transaction { .. } => ErrorCode::InvalidTxnState,
    };
    let detail = match refusal {
        Refusal::OutOfOrder { producer_epoch, next, is_current: true, .. } => {
            Detail::Sequence { epoch: *producer_epoch, next: *next }
        }
        _ => Detail::None,
    };
    (code, refusal.to_string(), detail)
}

/// The counted reason for an append that the log refuses.
pub fn reason(refusal: &Refusal) -> RefusedFor {
    match refusal {
        Refusal::NoSpace => RefusedFor::NoSpace,
        Refusal::Poisoned => RefusedFor::Poisoned,
        Refusal::ReadOnly => RefusedFor::ReadOnly,
        Refusal::NoDescriptors | Refusal::NoMemory => RefusedFor::NoResources,
        Refusal::Closing | Refusal::Backpressure => RefusedFor::Unready,
        _ => RefusedFor::Invalid,
    }
}

/// The counted reason for a request that never reached a log.
pub fn reason_of_code(code: ErrorCode) -> RefusedFor {
    match code {
        ErrorCode::KafkaStorageError => RefusedFor::Offline,
        ErrorCode::NotOwner | ErrorCode::StaleHandle => RefusedFor::Elsewhere,
        ErrorCode::ShuttingDown | ErrorCode::Overloaded => RefusedFor::Unready,
        _ => RefusedFor::Invalid,
    }
}

/// The counted reason for an append that was staged and then failed.
pub fn reason_of_failure(error: AckError) -> RefusedFor {
    match error {
        AckError::NoSpace => RefusedFor::NoSpace,
        AckError::NoDescriptors | AckError::NoMemory => RefusedFor::NoResources,
        AckError::Closed => RefusedFor::Unready,
        _ => RefusedFor::Poisoned,
    }
}

/// The error code for a failed ack.
pub fn code_of_failure(error: AckError) -> ErrorCode {
    match error {
        AckError::Poisoned
        | AckError::NoSpace
        | AckError::NoDescriptors
        | AckError::NoMemory
        | AckError::StartNotSaved => ErrorCode::KafkaStorageError,
        AckError::Closed => ErrorCode::ShuttingDown,
    }
}
