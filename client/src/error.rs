//! [`Error`]: what went wrong, what became of the records, and whether another try may help.

use std::fmt;
use std::sync::Arc;

use crate::core::error::{Error as Cause, ServerError};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::error::Detail;

/// The kinds of errors that a program may want to handle in different ways.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// No server accepted the connection.
    Connect,
    /// The connection was lost, and connecting again did not help.
    Disconnected,
    /// The server did not answer in time.
    TimedOut,
    /// There is no such topic, or it has no such partition.
    NoSuchTopic,
    TopicExists,
    /// The topic was deleted and created again since the producer or consumer was opened.
    TopicReplaced,
    /// The record, or the batch with it, is larger than the topic or the server allows.
    TooLarge,
    /// The server refused the request for another reason. See [`Error::server_code`].
    Refused,
    /// The consumer's position is not in the log, for example because old records were deleted. The
    /// log holds the offsets from `start` up to `end`, not including it.
    OutOfRange {
        start: i64,
        end: i64,
    },
    /// A crash took records that this consumer had read. What it has read up to the offset `end` is
    /// still there; to go on, open a consumer at that offset and epoch.
    Cut {
        end: i64,
        epoch: i32,
    },
    /// Records are damaged on the server's disk. `next` is the first offset after them, if known.
    Damaged {
        next: Option<i64>,
    },
    /// A connection has reached another server than the client's first one, or the wrong shard.
    /// No records were sent over it. The usual cause is a forwarded port.
    WrongServer,
}

/// The fate of the records that an error is about.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// They are not in the log and never will be, so they can be sent again.
    NotAppended,
    /// They may be in the log. Records that are sent again may then be there twice.
    Unknown,
}

/// The result of most functions.
pub type Result<T> = std::result::Result<T, Error>;

/// An error. Its text says what happened, to what, and what to do about it.
#[derive(Clone)]
pub struct Error(Arc<Parts>);

struct Parts {
    kind: ErrorKind,
    fate: Fate,
    may_pass: bool,
    partition: Option<u32>,
    text: String,
    /// `None` if this library has found the error by itself.
    cause: Option<Arc<Cause>>,
}

/// The subject of an error. The text begins with it.
#[derive(Copy, Clone, Debug)]
pub(crate) enum About<'a> {
    Server,
    Topic(&'a str),
    Partition(&'a str, u32),
}

impl About<'_> {
    pub(crate) fn text(self) -> String {
        match self {
            About::Server => String::new(),
            About::Topic(topic) => format!("topic {topic}"),
            About::Partition(topic, partition) => format!("{topic}-{partition}"),
        }
    }
}

impl Error {
    /// An error that this library has found by itself, before anything was sent. `partition` is the
    /// one that it is about, if it is a single one.
    pub(crate) fn new(kind: ErrorKind, partition: Option<u32>, text: String) -> Error {
        let (fate, may_pass, cause) = (Fate::NotAppended, false, None);
        Error(Arc::new(Parts { kind, fate, may_pass, partition, text, cause }))
    }

    /// An error of a request or a connection.
    pub(crate) fn because(cause: impl Into<Arc<Cause>>, fate: Fate, about: About<'_>) -> Error {
        let cause = cause.into();
        let kind = kind_of(&cause);
        let (told, place) = (cause.to_string(), about.text());
        let mut text = match place.is_empty() || told.contains(&place) {
            true => told,
            false => format!("{place}: {told}"),
        };
        let advice = advice(kind);
        if !advice.is_empty() {
            text.push_str(". ");
            text.push_str(advice);
        }
        let may_pass = cause.asks_to_reconnect() || matches!(*cause, Cause::TimedOut { .. });
        let partition = match about {
            About::Partition(_, partition) => Some(partition),
            _ => None,
        };
        Error(Arc::new(Parts { kind, fate, may_pass, partition, text, cause: Some(cause) }))
    }

    /// An error of the first connection. Whatever has broken it, the server was not reached.
    pub(crate) fn not_connected(cause: Cause) -> Error {
        let (kind, fate, partition) = (ErrorKind::Connect, Fate::NotAppended, None);
        if !cause.is_disconnect() || kind_of(&cause) == kind {
            return Error::because(cause, fate, About::Server);
        }
        let text = format!("{cause}. {}", advice(kind));
        let cause = Some(Arc::new(cause));
        Error(Arc::new(Parts { kind, fate, may_pass: true, partition, text, cause }))
    }

    /// A batch that the server refused. `was_repeated` says that it was also sent over an earlier
    /// connection, so that it may have been stored then.
    pub(crate) fn refused(error: ServerError, was_repeated: bool, about: About<'_>) -> Error {
        let fate = match !was_repeated && is_refused_unread(&error) {
            true => Fate::NotAppended,
            false => Fate::Unknown,
        };
        Error::because(Cause::Server(error), fate, about)
    }

    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// The fate of the records. For errors that are not about sending records it has no meaning.
    pub fn fate(&self) -> Fate {
        self.0.fate
    }

    /// True if the same call may succeed later.
    pub fn may_pass(&self) -> bool {
        self.0.may_pass
    }

    /// The server's error, if it sent one.
    pub fn server_code(&self) -> Option<ErrorCode> {
        self.cause()?.server_code()
    }

    /// The partition that failed, if the error is about a single one. The others may still work.
    pub fn partition(&self) -> Option<u32> {
        self.0.partition
    }

    /// The same error with its details, for programs that write messages of their own. `None` if
    /// this library has found it before it sent anything.
    pub fn cause(&self) -> Option<&Cause> {
        self.0.cause.as_deref()
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.text)
    }
}

/// Shows the text as it is, because `main` prints the errors that it returns in this form.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({:?})", self.0.text, self.0.kind)
    }
}

impl std::error::Error for Error {}

fn kind_of(cause: &Cause) -> ErrorKind {
    match cause {
        _ if cause.is_wrong_server() => ErrorKind::WrongServer,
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

/// True if the server gives this answer only before it has appended anything. Errors of its storage
/// may come after the write.
fn is_refused_unread(error: &ServerError) -> bool {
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
