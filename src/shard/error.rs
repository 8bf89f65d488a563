//! The error with which a request fails, in any protocol.

use crate::errors::ErrorCode;
use crate::log::DeleteRefusal;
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

impl From<DeleteRefusal> for RequestError {
    fn from(refusal: DeleteRefusal) -> RequestError {
        let (code, detail) = match refusal {
            DeleteRefusal::Policy => (ErrorCode::PolicyViolation, Detail::None),
            DeleteRefusal::OutOfRange { start, high_watermark, .. } => {
                let (start, high_watermark) = (start.get(), high_watermark.get());
                (ErrorCode::OffsetOutOfRange, Detail::Range { start, high_watermark })
            }
            DeleteRefusal::ReadOnly => (ErrorCode::KafkaStorageError, Detail::None),
            DeleteRefusal::Closing => (ErrorCode::ShuttingDown, Detail::None),
        };
        RequestError::new(code, refusal.to_string()).with_detail(detail)
    }
}
