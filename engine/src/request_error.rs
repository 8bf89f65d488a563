//! The error with which a request fails, in any protocol.
//!
//! A client may give up at a number that it does not know. So a new error has the nearest
//! [`ErrorCode`], a message of its own, and Kafka's code if there is one.

use ringlog_kafka::Code;

use crate::errors::ErrorCode;
use crate::log::DeleteRecordsError;
use crate::protocol::api::{Api, Message};
use crate::protocol::error::Detail;
use crate::types::Handle;

#[derive(Clone, Debug)]
pub(crate) struct RequestError {
    pub code: ErrorCode,
    pub message: String,
    /// Data that a native client can act on.
    pub detail: Detail,
    /// The indexes of the records that lack a key, if a compacted topic has refused them.
    pub keyless_records: Option<Box<[i32]>>,
    /// A more exact code for Kafka's clients, and the first version of the request that may get it.
    pub kafka_code: Option<(Code, i16)>,
}

impl RequestError {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> RequestError {
        let (message, detail) = (message.into(), Detail::None);
        RequestError { code, message, detail, keyless_records: None, kafka_code: None }
    }

    pub fn storage(message: impl Into<String>) -> RequestError {
        RequestError::new(ErrorCode::KafkaStorageError, message)
    }

    pub fn stale(handle: Handle) -> RequestError {
        let message = format!("handle {:#x} is stale: refresh the metadata", handle.0);
        RequestError::new(ErrorCode::StaleHandle, message)
    }

    pub fn with_kafka_code(self, code: Code, from_version: i16) -> RequestError {
        RequestError { kafka_code: Some((code, from_version)), ..self }
    }

    pub fn with_detail(self, detail: Detail) -> RequestError {
        RequestError { detail, ..self }
    }
}

/// Decodes the body of a native request.
pub(crate) fn parse<'a, M: Message<'a>>(api: Api, body: &'a [u8]) -> Result<M, RequestError> {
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
