//! Low-level client errors. Their messages are meant for end users.

use std::fmt;
use std::io;
use std::time::Duration;

use super::machine::MachineError;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::error::{Detail, ErrorBody};
use ringlog_wire::protocol::{Api, WireError};

#[derive(Debug, thiserror::Error)]
pub enum Cause {
    #[error("{address}: {action}: {source}")]
    Io { address: String, action: &'static str, source: io::Error },
    /// A connection reached the wrong server or shard.
    #[error("{address}: connecting: {what}")]
    WrongServer { address: String, what: String },
    /// The server closed the connection, or an earlier error broke it. Open a new one.
    #[error("{address}: the connection is closed ({unanswered} requests unanswered)")]
    Closed { address: String, unanswered: usize },
    /// The request timed out. The connection stays usable: a late response is discarded.
    #[error("{address}: no answer to {} within {after:?}", api.name())]
    TimedOut { address: String, api: Api, after: Duration },
    #[error("{address}: {source}")]
    Protocol { address: String, source: MachineError },
    #[error("this request cannot be sent: {0}")]
    Unsendable(#[from] WireError),
    #[error("{0}")]
    Server(ServerError),
    #[error("{in_flight} requests are unanswered on this connection; the limit is {max}")]
    Full { in_flight: usize, max: usize },
    #[error("topic {topic} has no partition {partition}")]
    NoPartition { topic: String, partition: u32 },
    /// The topic's id has changed since the client first saw it.
    #[error("topic {topic} was deleted and created again")]
    TopicReplaced { topic: String },
    #[error("{topic}-{partition} at offset {offset}: {what}")]
    Records { topic: String, partition: u32, offset: i64, what: String },
    /// A crash truncated records that this consumer had read before they were durable. To continue,
    /// read from `end` with `epoch`.
    #[error(
        "{topic}-{partition} was cut: what was read at offsets {end} to {} in leader epoch \
         {last_epoch} was lost in a crash, and other records get these offsets; go on at offset \
         {end}",
        offset - 1
    )]
    Cut { topic: String, partition: u32, offset: i64, last_epoch: i32, end: i64, epoch: i32 },
    #[error("offset {offset} is outside the log, which holds {start} up to {end}")]
    OutOfRange { offset: i64, start: i64, end: i64 },
    #[error("compressing a batch: {0}")]
    Codec(io::Error),
}

impl Cause {
    pub(crate) fn io(address: &str, action: &'static str, source: io::Error) -> Cause {
        Cause::Io { address: address.to_owned(), action, source }
    }

    /// True if the connection is lost and must be replaced.
    pub fn is_disconnect(&self) -> bool {
        matches!(self, Cause::Io { .. } | Cause::Closed { .. } | Cause::Protocol { .. })
            && !self.is_authentication_failure()
    }

    /// True if a login or a certificate was refused, by either side. A retry cannot help.
    pub fn is_authentication_failure(&self) -> bool {
        match self {
            Cause::Io { source, .. } => AuthenticationFailure::is_cause_of(source),
            _ => self.server_code() == Some(ErrorCode::SaslAuthenticationFailed),
        }
    }

    /// True if the metadata is stale: the partition has a new owner or handle. Refresh it, then
    /// retry.
    pub fn is_moved(&self) -> bool {
        matches!(self, Cause::Server(error) if error.is_moved())
    }

    /// True if the error is retriable, perhaps on a new connection.
    pub fn is_retriable(&self) -> bool {
        self.is_disconnect() || matches!(self, Cause::Server(error) if error.is_retriable())
    }

    /// True if a new connection and fresh metadata may help.
    pub(crate) fn asks_to_reconnect(&self) -> bool {
        self.is_retriable() || self.is_moved()
    }

    pub fn server_code(&self) -> Option<ErrorCode> {
        match self {
            Cause::Server(error) => error.code(),
            _ => None,
        }
    }
}

/// The TLS handshake failed, or the login cannot be sent. A stream can return only an
/// `io::Error`, so this is wrapped in [`Cause::Io`].
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct AuthenticationFailure(pub(crate) String);

impl AuthenticationFailure {
    pub(crate) fn is_cause_of(error: &io::Error) -> bool {
        error.get_ref().is_some_and(|inner| inner.is::<AuthenticationFailure>())
    }
}

impl From<AuthenticationFailure> for io::Error {
    fn from(failure: AuthenticationFailure) -> io::Error {
        io::Error::new(io::ErrorKind::PermissionDenied, failure)
    }
}

/// An error from the server, for a whole request or for one partition of a fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerError {
    pub api: Api,
    /// The raw error code. A newer server may send one that this version does not know.
    pub number: i16,
    pub message: String,
    pub detail: Detail,
}

impl ServerError {
    pub(crate) fn read(api: Api, number: i16, body: &[u8]) -> Result<ServerError, WireError> {
        let body = ErrorBody::parse(number, body)?;
        let message = body.message.to_owned();
        Ok(ServerError { api, number, message, detail: body.detail })
    }

    pub fn code(&self) -> Option<ErrorCode> {
        ErrorCode::from_code(self.number)
    }

    fn is_moved(&self) -> bool {
        matches!(self.code(), Some(ErrorCode::NotOwner | ErrorCode::StaleHandle))
    }

    fn is_retriable(&self) -> bool {
        matches!(self.code(), Some(ErrorCode::ShuttingDown | ErrorCode::Overloaded))
    }

    /// True if the request had no effect and may succeed on a new connection.
    pub(crate) fn asks_to_reconnect(&self) -> bool {
        self.is_retriable() || self.is_moved()
    }
}

impl fmt::Display for ServerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let api = self.api.name();
        match self.code() {
            Some(code) => write!(f, "{api}: {}", code.name())?,
            None => write!(f, "{api}: error {}", self.number)?,
        }
        if !self.message.is_empty() {
            write!(f, ": {}", self.message)?;
        }
        Ok(())
    }
}

impl std::error::Error for ServerError {}
