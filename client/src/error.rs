//! [`Error`]: what failed, whether the records were stored, and whether a retry may help.

use std::fmt;
use std::sync::Arc;

use crate::core::error::{Cause, ServerError};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::error::Detail;

/// The kinds of errors that a program may want to handle differently.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// No server accepted the connection.
    Connect,
    /// The connection was lost, and reconnecting failed.
    Disconnected,
    /// The server did not answer in time.
    TimedOut,
    /// There is no such topic, or it has no such partition.
    NoSuchTopic,
    TopicExists,
    /// The topic was deleted and recreated since the producer or consumer was opened.
    TopicReplaced,
    /// The record or its batch exceeds the topic's or the server's size limit.
    TooLarge,
    /// The server rejected the request for another reason. See [`Error::server_code`].
    Refused,
    /// The consumer's position is outside the log's `start..end`, for example because of retention.
    OutOfRange {
        start: i64,
        end: i64,
    },
    /// A crash truncated the log below the consumer's position. The records below `end` are intact;
    /// to continue, open a consumer at that offset and epoch.
    Cut {
        end: i64,
        epoch: i32,
    },
    /// Records are corrupt on the server's disk. `next` is the first offset after them, if known.
    Damaged {
        next: Option<i64>,
    },
    /// A connection reached another server than the client's first one, or the wrong shard, usually
    /// because of a forwarded port. No records were sent over it.
    WrongServer,
    /// A commit was refused, because the group has rebalanced without this consumer. The records
    /// since its last commit will be read again. The next `recv` rejoins the group.
    Rebalanced,
    /// The login or a certificate was refused, by either side. The client does not retry.
    Authentication,
    /// The server's access rules do not allow this user the operation.
    Authorization,
    /// The server no longer accepts this transactional producer: a newer one has its id, or its
    /// transaction has timed out. If `abort` fails in the same way, it cannot continue.
    Fenced,
    /// The transaction cannot be committed, for example because a send has failed. Call `abort`.
    TransactionFailed,
    /// `abort` came too late: a cancelled `commit` had succeeded. The next transaction has begun.
    AlreadyCommitted,
}

/// Whether the records of a failed send may be in the log. After a failed `commit` or `abort`,
/// whether the transaction may be committed.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The records are not in the log and never will be, so resending them is safe.
    NotAppended,
    /// The records may be in the log, so resending them may create duplicates.
    Unknown,
}

/// The result of most functions.
pub type Result<T> = std::result::Result<T, Error>;

/// An error. Its text says what happened, to what, and what to do about it.
#[derive(Clone)]
pub struct Error(Arc<Parts>);

#[derive(Clone)]
struct Parts {
    kind: ErrorKind,
    fate: Fate,
    is_retriable: bool,
    partition: Option<u32>,
    text: String,
    /// `None` for an error that the library detected locally.
    cause: Option<Arc<Cause>>,
}

/// The subject of an error. The text begins with it.
#[derive(Copy, Clone, Debug)]
pub(crate) enum About<'a> {
    Server,
    Topic(&'a str),
    Partition(&'a str, u32),
    TransactionalId(&'a str),
}

impl About<'_> {
    pub(crate) fn text(self) -> String {
        match self {
            About::Server => String::new(),
            About::Topic(topic) => format!("topic {topic}"),
            About::Partition(topic, partition) => format!("{topic}-{partition}"),
            About::TransactionalId(id) => format!("transactional id {id:?}"),
        }
    }
}

impl Error {
    /// An error detected locally, before anything was sent.
    pub(crate) fn new(kind: ErrorKind, partition: Option<u32>, text: String) -> Error {
        let (fate, is_retriable, cause) = (Fate::NotAppended, false, None);
        Error(Arc::new(Parts { kind, fate, is_retriable, partition, text, cause }))
    }

    /// An error of a request or a connection.
    pub(crate) fn because(cause: impl Into<Arc<Cause>>, fate: Fate, about: About<'_>) -> Error {
        let cause = cause.into();
        let kind = kind_of(&cause);
        let (message, place) = (cause.to_string(), about.text());
        let mut text = if place.is_empty() || message.contains(&place) {
            message
        } else {
            format!("{place}: {message}")
        };
        let advice = advice(kind);
        if !advice.is_empty() {
            text.push_str(". ");
            text.push_str(advice);
        }
        let is_retriable = cause.asks_to_reconnect() || matches!(*cause, Cause::TimedOut { .. });
        let partition = match about {
            About::Partition(_, partition) => Some(partition),
            _ => None,
        };
        Error(Arc::new(Parts { kind, fate, is_retriable, partition, text, cause: Some(cause) }))
    }

    /// A failure of the first connection. Any disconnect counts as [`ErrorKind::Connect`].
    pub(crate) fn not_connected(cause: Cause, has_tls: bool) -> Error {
        let (kind, fate, partition) = (ErrorKind::Connect, Fate::NotAppended, None);
        if !cause.is_disconnect() || kind_of(&cause) == kind {
            return Error::because(cause, fate, About::Server);
        }
        // A TLS port closes a plain connection without an answer.
        let question = if has_tls { "" } else { " Does it expect TLS?" };
        let text = format!("{cause}. {}{question}", advice(kind));
        let cause = Some(Arc::new(cause));
        Error(Arc::new(Parts { kind, fate, is_retriable: true, partition, text, cause }))
    }

    /// A batch that the server rejected. If it `was_repeated`, an earlier attempt may have stored
    /// it.
    pub(crate) fn refused(error: ServerError, was_repeated: bool, about: About<'_>) -> Error {
        let fate = if !was_repeated && is_rejected_before_append(&error) {
            Fate::NotAppended
        } else {
            Fate::Unknown
        };
        Error::because(Cause::Server(error), fate, about)
    }

    /// This error as a transactional producer reports it: an outdated id or epoch means fencing.
    pub(crate) fn in_transaction(self) -> Error {
        let advice = match self.server_code() {
            Some(ErrorCode::InvalidProducerEpoch) => {
                "A newer producer has this transactional id, or the transaction has timed out"
            }
            Some(ErrorCode::InvalidProducerIdMapping) => {
                "A newer producer has this transactional id, or the id has expired"
            }
            _ => return self,
        };
        let text = format!("{self}. {advice}");
        Error(Arc::new(Parts { kind: ErrorKind::Fenced, text, ..Parts::clone(&self.0) }))
    }

    /// Adds that the outcome of a commit is unknown.
    pub(crate) fn in_doubt(self) -> Error {
        let advice = if self.kind() == ErrorKind::Fenced { "" } else { ": call `commit` again" };
        let text = format!("{self}. The transaction may be committed{advice}");
        Error(Arc::new(Parts { text, ..Parts::clone(&self.0) }))
    }

    /// The error for the commit and the later records of a transaction that this error has failed.
    pub(crate) fn failing_transaction(&self) -> Error {
        let kind = match self.kind() {
            ErrorKind::Fenced => ErrorKind::Fenced,
            _ => ErrorKind::TransactionFailed,
        };
        let text = format!("the transaction has failed, so call `abort`: {self}");
        let (fate, is_retriable) = (Fate::NotAppended, false);
        Error(Arc::new(Parts { kind, fate, is_retriable, text, ..Parts::clone(&self.0) }))
    }

    pub(crate) fn already_committed() -> Error {
        let text = "the transaction cannot be aborted: a cancelled `commit` has committed it";
        let error = Error::new(ErrorKind::AlreadyCommitted, None, text.to_owned());
        Error(Arc::new(Parts { fate: Fate::Unknown, ..Parts::clone(&error.0) }))
    }

    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// Whether the records may be in the log. Meaningful only for a producer's errors.
    pub fn fate(&self) -> Fate {
        self.0.fate
    }

    /// True if the error is retriable: the same call may succeed later.
    pub fn is_retriable(&self) -> bool {
        self.0.is_retriable
    }

    /// The server's error code, if it sent one.
    pub fn server_code(&self) -> Option<ErrorCode> {
        self.cause()?.server_code()
    }

    /// The partition that failed, if the error is about a single one. The others may still work.
    pub fn partition(&self) -> Option<u32> {
        self.0.partition
    }

    /// The underlying error, whose text has no advice, for programs that write their own messages.
    /// `None` if the error was detected before anything was sent.
    pub fn cause(&self) -> Option<&Cause> {
        self.0.cause.as_deref()
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.text)
    }
}

/// Shows the text unescaped, because `main` prints a returned error with `Debug`.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({:?})", self.0.text, self.0.kind)
    }
}

impl std::error::Error for Error {}

fn kind_of(cause: &Cause) -> ErrorKind {
    match cause {
        Cause::WrongServer { .. } => ErrorKind::WrongServer,
        _ if cause.is_authentication_failure() => ErrorKind::Authentication,
        Cause::Io { action: "connecting", .. } => ErrorKind::Connect,
        Cause::Io { .. } | Cause::Closed { .. } | Cause::Protocol { .. } => ErrorKind::Disconnected,
        Cause::TimedOut { .. } => ErrorKind::TimedOut,
        Cause::Unsendable(_) => ErrorKind::TooLarge,
        Cause::NoPartition { .. } => ErrorKind::NoSuchTopic,
        Cause::TopicReplaced { .. } => ErrorKind::TopicReplaced,
        Cause::Records { .. } => ErrorKind::Damaged { next: None },
        Cause::Cut { end, epoch, .. } => ErrorKind::Cut { end: *end, epoch: *epoch },
        Cause::OutOfRange { start, end, .. } => ErrorKind::OutOfRange { start: *start, end: *end },
        Cause::Server(error) => match (error.code(), error.detail) {
            (Some(ErrorCode::UnknownTopicOrPartition), _) => ErrorKind::NoSuchTopic,
            (
                Some(
                    ErrorCode::TopicAuthorizationFailed
                    | ErrorCode::GroupAuthorizationFailed
                    | ErrorCode::ClusterAuthorizationFailed
                    | ErrorCode::TransactionalIdAuthorizationFailed,
                ),
                _,
            ) => ErrorKind::Authorization,
            (Some(ErrorCode::TopicAlreadyExists), _) => ErrorKind::TopicExists,
            (Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge), _) => {
                ErrorKind::TooLarge
            }
            (Some(ErrorCode::CorruptMessage), Detail::Damage { next, .. }) => {
                ErrorKind::Damaged { next: Some(next) }
            }
            _ => ErrorKind::Refused,
        },
        _ => ErrorKind::Refused,
    }
}

fn advice(kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::Connect => "Is a ringlog server listening there?",
        ErrorKind::NoSuchTopic => "`ensure_topic` creates a topic that is missing",
        ErrorKind::TopicReplaced => "To use the new one, open the producer or consumer again",
        ErrorKind::OutOfRange { .. } => "To go on, open the consumer again at one of these offsets",
        ErrorKind::Damaged { .. } => "`skip_damage` reads on after damaged records",
        _ => "",
    }
}

/// True if the server returns this error only before appending. Storage errors may follow a write.
pub(crate) fn is_rejected_before_append(error: &ServerError) -> bool {
    matches!(
        error.code(),
        Some(
            ErrorCode::CorruptMessage
                | ErrorCode::MessageTooLarge
                | ErrorCode::RecordListTooLarge
                | ErrorCode::InvalidTimestamp
                | ErrorCode::InvalidRecord
                | ErrorCode::InvalidRequest
                | ErrorCode::UnsupportedCompressionType
                | ErrorCode::OutOfOrderSequenceNumber
                | ErrorCode::InvalidProducerEpoch
                | ErrorCode::InvalidTxnState
                | ErrorCode::InvalidProducerIdMapping
                | ErrorCode::TransactionalIdAuthorizationFailed
                | ErrorCode::TopicAuthorizationFailed
        )
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use ringlog_wire::protocol::Api;

    fn refused(code: ErrorCode, was_repeated: bool) -> Error {
        let (api, number) = (Api::Produce, code.code());
        let error = ServerError { api, number, message: "why".into(), detail: Detail::None };
        Error::refused(error, was_repeated, About::Partition("readings", 2))
    }

    #[test]
    fn only_what_never_reached_the_log_counts_as_not_appended() {
        assert_eq!(refused(ErrorCode::MessageTooLarge, false).fate(), Fate::NotAppended);
        assert_eq!(refused(ErrorCode::MessageTooLarge, true).fate(), Fate::Unknown);
        assert_eq!(refused(ErrorCode::KafkaStorageError, false).fate(), Fate::Unknown);
    }

    #[test]
    fn the_text_says_what_where_and_why() {
        let error = refused(ErrorCode::InvalidRecord, false);
        assert_eq!(error.to_string(), "readings-2: produce: INVALID_RECORD: why");
        assert_eq!(error.partition(), Some(2));
        assert_eq!(format!("{error:?}"), "readings-2: produce: INVALID_RECORD: why (Refused)");
    }
}
