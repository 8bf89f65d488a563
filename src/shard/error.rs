//! The error with which a request fails, in any protocol.

use crate::errors::ErrorCode;
use crate::log::DeleteRecordsError;
use crate::protocol::api::{Api, Message};
use crate::protocol::error::Detail;
use crate::types::Handle;

#[derive(Clone, Debug)]
pub(super) struct RequestError {
    pub code: ErrorCode,
    pub message: String,
    /// Data that a native client can act on.
    pub detail: Detail,
    /// The indexes of the records that lack a key, if a compacted topic has refused them.
    pub keyless_records: Option<Box<[i32]>>,
    /// The producer can continue after an abort, which newer Kafka clients are told.
    pub is_abortable: bool,
}

impl RequestError {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> RequestError {
        let (message, detail) = (message.into(), Detail::None);
        RequestError { code, message, detail, keyless_records: None, is_abortable: false }
    }

    pub fn storage(message: impl Into<String>) -> RequestError {
        RequestError::new(ErrorCode::KafkaStorageError, message)
    }

    pub fn stale(handle: Handle) -> RequestError {
        let message = format!("handle {:#x} is stale: refresh the metadata", handle.0);
        RequestError::new(ErrorCode::StaleHandle, message)
    }

    pub fn with_detail(self, detail: Detail) -> RequestError {
        RequestError { detail, ..self }
    }
}

/// Decodes the body of a native request.
pub(super) fn parse<'a, M: Message<'a>>(api: Api, body: &'a [u8]) -> Result<M, RequestError> {
    let invalid = |error| format!("{}: {error}", api.name());
    M::parse(body).map_err(|error| RequestError::new(ErrorCode::InvalidRequest, invalid(error)))
}

impl From<DeleteRecordsError> for RequestError {
    fn from(refusal: DeleteRecordsError) -> RequestError {
        let (code, detail) = match refusal {
            DeleteRecordsError::Policy => (ErrorCode::PolicyViolation, Detail::None),
            DeleteRecordsError::OutOfRange { start, high_watermark, .. } => {
                let (start, high_watermark) = (start.get(), high_watermark.get());
                (ErrorCode::OffsetOutOfRange, Detail::Range { start, high_watermark })
            }
            DeleteRecordsError::ReadOnly => (ErrorCode::KafkaStorageError, Detail::None),
            DeleteRecordsError::Closing => (ErrorCode::ShuttingDown, Detail::None),
        };
        RequestError::new(code, refusal.to_string()).with_detail(detail)
    }
}
