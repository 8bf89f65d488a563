//! The error with which a request fails, in any protocol.

use crate::errors::ErrorCode;
use crate::log::DeleteRecordsError;
use crate::protocol::error::Detail;

#[derive(Clone, Debug)]
pub(super) struct RequestError {
    pub code: ErrorCode,
    pub message: String,
    /// Data that a native client can act on.
    pub detail: Detail,
    /// The indexes of the records that lack a key, if a compacted topic has refused them.
    pub keyless_records: Option<Box<[i32]>>,
}

impl RequestError {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> RequestError {
        RequestError { code, message: message.into(), detail: Detail::None, keyless_records: None }
    }

    pub fn storage(message: impl Into<String>) -> RequestError {
        RequestError::new(ErrorCode::KafkaStorageError, message)
    }

    pub fn with_detail(self, detail: Detail) -> RequestError {
        RequestError { detail, ..self }
    }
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
