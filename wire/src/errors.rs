//! The error codes that clients may see: Kafka's where it has one, ringlog's own from 1000 up.

macro_rules! error_codes {
    ($($(#[$doc:meta])* $variant:ident = $code:literal, $name:literal, $message:literal;)+) => {
        /// An error, with its number on the wire.
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
        #[repr(i16)]
        pub enum ErrorCode {
            $($(#[$doc])* $variant = $code,)+
        }

        impl ErrorCode {
            /// Every code, in ascending order.
            pub const ALL: &'static [ErrorCode] = &[$(ErrorCode::$variant,)+];

            /// The name in Kafka's documentation, or ringlog's own from 1000 up.
            pub const fn name(self) -> &'static str {
                match self { $(ErrorCode::$variant => $name,)+ }
            }

            /// A short human-readable description.
            pub const fn message(self) -> &'static str {
                match self { $(ErrorCode::$variant => $message,)+ }
            }

            /// The error with this number, if there is one.
            #[inline]
            pub const fn from_code(code: i16) -> Option<ErrorCode> {
                match code { $($code => Some(ErrorCode::$variant),)+ _ => None }
            }
        }
    };
}

error_codes! {
    UnknownServerError = -1, "UNKNOWN_SERVER_ERROR",
        "the server failed in a way it has no name for";
    None = 0, "NONE", "no error";
    OffsetOutOfRange = 1, "OFFSET_OUT_OF_RANGE", "the offset is outside the log";
    CorruptMessage = 2, "CORRUPT_MESSAGE", "a batch fails its checksum or size check";
    UnknownTopicOrPartition = 3, "UNKNOWN_TOPIC_OR_PARTITION", "no such topic or partition here";
    NotLeaderOrFollower = 6, "NOT_LEADER_OR_FOLLOWER", "this server does not lead the partition";
    RequestTimedOut = 7, "REQUEST_TIMED_OUT", "the request took longer than it allowed";
    MessageTooLarge = 10, "MESSAGE_TOO_LARGE", "the batch is larger than max.message.bytes allows";
    InvalidTopicException = 17, "INVALID_TOPIC_EXCEPTION", "the topic name is not legal";
    RecordListTooLarge = 18, "RECORD_LIST_TOO_LARGE", "the records do not fit in one segment";
    NotEnoughReplicas = 19, "NOT_ENOUGH_REPLICAS", "too few replicas are in sync";
    TopicAuthorizationFailed = 29, "TOPIC_AUTHORIZATION_FAILED", "no permission for the topic";
    GroupAuthorizationFailed = 30, "GROUP_AUTHORIZATION_FAILED", "no permission for the group";
    ClusterAuthorizationFailed = 31, "CLUSTER_AUTHORIZATION_FAILED",
        "no permission for the cluster";
    InvalidTimestamp = 32, "INVALID_TIMESTAMP", "a record's timestamp is out of range";
    UnsupportedSaslMechanism = 33, "UNSUPPORTED_SASL_MECHANISM",
        "the server does not have this SASL mechanism";
    IllegalSaslState = 34, "ILLEGAL_SASL_STATE", "a step of the login is out of order";
    UnsupportedVersion = 35, "UNSUPPORTED_VERSION", "the version of this api is not supported";
    TopicAlreadyExists = 36, "TOPIC_ALREADY_EXISTS", "a topic with this name exists already";
    InvalidPartitions = 37, "INVALID_PARTITIONS", "the number of partitions is not legal";
    InvalidConfig = 40, "INVALID_CONFIG", "a configuration value is not legal";
    NotController = 41, "NOT_CONTROLLER", "this server is not the controller";
    InvalidRequest = 42, "INVALID_REQUEST", "the request cannot be read or contradicts itself";
    UnsupportedForMessageFormat = 43, "UNSUPPORTED_FOR_MESSAGE_FORMAT",
        "the stored message format cannot hold this batch";
    PolicyViolation = 44, "POLICY_VIOLATION", "the request breaks a policy";
    OutOfOrderSequenceNumber = 45, "OUT_OF_ORDER_SEQUENCE_NUMBER",
        "the producer's sequence does not continue";
    DuplicateSequenceNumber = 46, "DUPLICATE_SEQUENCE_NUMBER", "the batch was appended before";
    InvalidProducerEpoch = 47, "INVALID_PRODUCER_EPOCH", "a newer producer holds this producer id";
    InvalidTxnState = 48, "INVALID_TXN_STATE", "the transaction's state does not allow this";
    InvalidProducerIdMapping = 49, "INVALID_PRODUCER_ID_MAPPING",
        "the server has not given out this producer id";
    TransactionCoordinatorFenced = 52, "TRANSACTION_COORDINATOR_FENCED",
        "a newer transaction coordinator has written";
    TransactionalIdAuthorizationFailed = 53, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
        "no permission for the transactional id";
    SecurityDisabled = 54, "SECURITY_DISABLED", "the server has no logins and no ACLs";
    KafkaStorageError = 56, "KAFKA_STORAGE_ERROR", "the partition's storage failed";
    SaslAuthenticationFailed = 58, "SASL_AUTHENTICATION_FAILED", "the login is missing or refused";
    FencedLeaderEpoch = 74, "FENCED_LEADER_EPOCH", "the leader epoch is older than the partition's";
    UnknownLeaderEpoch = 75, "UNKNOWN_LEADER_EPOCH", "the partition does not know the leader epoch";
    UnsupportedCompressionType = 76, "UNSUPPORTED_COMPRESSION_TYPE",
        "the codec is unknown or not allowed here";
    OffsetNotAvailable = 78, "OFFSET_NOT_AVAILABLE", "the offset is not known yet";
    InvalidRecord = 87, "INVALID_RECORD", "a record or batch breaks the format's rules";
    ThrottlingQuotaExceeded = 89, "THROTTLING_QUOTA_EXCEEDED", "a quota is used up";
    UnknownTopicId = 100, "UNKNOWN_TOPIC_ID", "no topic has this id";
    InconsistentTopicId = 103, "INCONSISTENT_TOPIC_ID", "the topic id differs from the stored one";
    /// Another shard owns the partition; the metadata response has that shard's address.
    NotOwner = 1000, "NOT_OWNER", "another shard owns the partition";
    /// The handle belongs to a topic that was deleted, and perhaps created again, since then.
    StaleHandle = 1001, "STALE_HANDLE", "the partition handle is no longer valid";
    ShuttingDown = 1002, "SHUTTING_DOWN", "the server is stopping";
    Overloaded = 1003, "OVERLOADED", "a bound of the server is reached";
}

impl ErrorCode {
    /// The number on the wire.
    #[inline]
    pub const fn code(self) -> i16 {
        self as i16
    }
}

impl std::fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}({})", self.name(), self.code())
    }
}

#[cfg(test)]
mod tests {
    use super::ErrorCode;

    #[test]
    fn numbers_are_kafkas_and_lead_back() {
        assert_eq!(ErrorCode::InvalidRecord.code(), 87);
        assert_eq!(ErrorCode::UnknownServerError.code(), -1);
        assert_eq!(ErrorCode::CorruptMessage.to_string(), "CORRUPT_MESSAGE(2)");
        for pair in ErrorCode::ALL.windows(2) {
            assert!(pair[0].code() < pair[1].code(), "{} before {}", pair[0], pair[1]);
        }
        for &code in ErrorCode::ALL {
            assert_eq!(ErrorCode::from_code(code.code()), Some(code));
        }
        assert_eq!(ErrorCode::from_code(999), Option::None);
    }
}
