//! A broker's error code, with its name and what to do about it.

use std::{fmt, io};

use ringlog_kafka::Code;
use ringlog_wire::errors::ErrorCode;

const MESSAGE_TOO_LARGE: Code = Code(10);
const RECORD_LIST_TOO_LARGE: Code = Code(18);
const NOT_ENOUGH_REPLICAS: Code = Code(19);
const TOPIC_AUTHORIZATION_FAILED: Code = Code(29);
const CLUSTER_AUTHORIZATION_FAILED: Code = Code(31);
const NOT_CONTROLLER: Code = Code(41);
const POLICY_VIOLATION: Code = Code(44);
const TOPIC_DELETION_DISABLED: Code = Code(73);
const OFFSET_NOT_AVAILABLE: Code = Code(78);

#[derive(Debug)]
pub(super) struct BrokerError {
    pub code: Code,
    /// The request and its subject, such as "Produce to bench-3".
    pub action: String,
    /// The broker's own explanation.
    pub message: Option<String>,
}

impl BrokerError {
    /// Turns any code but `NONE` into an error.
    pub fn check(code: Code, action: impl FnOnce() -> String) -> io::Result<()> {
        match code {
            Code::NONE => Ok(()),
            _ => Err(Self { code, action: action(), message: None }.into()),
        }
    }

    /// True for errors that end once all brokers know the leaders, coordinators and controller.
    pub fn is_retriable(error: &io::Error) -> bool {
        let refusal = error.get_ref().and_then(|inner| inner.downcast_ref::<Self>());
        matches!(
            refusal.map(|refusal| refusal.code),
            Some(
                Code::UNKNOWN_TOPIC_OR_PARTITION
                    | Code::LEADER_NOT_AVAILABLE
                    | Code::NOT_LEADER_OR_FOLLOWER
                    | OFFSET_NOT_AVAILABLE
                    | NOT_CONTROLLER
                    | Code::COORDINATOR_LOAD_IN_PROGRESS
                    | Code::COORDINATOR_NOT_AVAILABLE
                    | Code::NOT_COORDINATOR
            )
        )
    }

    fn name(&self) -> String {
        match self.code {
            CLUSTER_AUTHORIZATION_FAILED => "CLUSTER_AUTHORIZATION_FAILED".into(),
            TOPIC_DELETION_DISABLED => "TOPIC_DELETION_DISABLED".into(),
            // ringlog's own protocol uses Kafka's numbers, and names some that `Code` does not.
            code => ErrorCode::from_code(code.0)
                .map_or_else(|| code.to_string(), |known| known.name().into()),
        }
    }

    fn advice(&self) -> &'static str {
        match self.code {
            Code::NOT_LEADER_OR_FOLLOWER | Code::FENCED_LEADER_EPOCH => {
                "The partition's leader has moved. Run again when no broker restarts and no \
                 partition is being reassigned"
            }
            Code::LEADER_NOT_AVAILABLE | OFFSET_NOT_AVAILABLE | NOT_CONTROLLER => {
                "Check that all brokers and the controller are up"
            }
            Code::UNKNOWN_TOPIC_OR_PARTITION => {
                "Check that all brokers are up and that nothing deletes or moves the topic"
            }
            MESSAGE_TOO_LARGE | RECORD_LIST_TOO_LARGE => {
                "Lower --batch or --record, or raise --topic-config max.message.bytes"
            }
            NOT_ENOUGH_REPLICAS => {
                "The topic has one replica: add --topic-config min.insync.replicas=1"
            }
            Code::INVALID_CONFIG => "Check --topic-config",
            Code::INVALID_PARTITIONS => "Lower --partitions",
            Code::INVALID_REPLICATION_FACTOR | POLICY_VIOLATION => {
                "The cluster must allow the benchmark to create topics with one replica"
            }
            TOPIC_AUTHORIZATION_FAILED | CLUSTER_AUTHORIZATION_FAILED => {
                "Allow User:ANONYMOUS to create, write, read and delete topics"
            }
            TOPIC_DELETION_DISABLED => "Set delete.topic.enable=true on the brokers",
            Code::OFFSET_OUT_OF_RANGE => {
                "The records were deleted meanwhile: raise --space or the brokers' retention"
            }
            Code::REQUEST_TIMED_OUT => "The cluster is overloaded: lower the load or --partitions",
            _ => "See the broker's log",
        }
    }
}

impl fmt::Display for BrokerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} failed with {}", self.action, self.name())?;
        if let Some(message) = &self.message {
            write!(f, " ({})", message.trim_end_matches('.').replace(char::is_control, " "))?;
        }
        write!(f, ". {}", self.advice())
    }
}

impl std::error::Error for BrokerError {}

impl From<BrokerError> for io::Error {
    fn from(refusal: BrokerError) -> io::Error {
        io::Error::other(refusal)
    }
}
