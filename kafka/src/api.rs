//! The APIs that ringlog serves, with their versions.
//!
//! The ranges are those of Kafka 4.4, lower ends included. Clients are tested against exactly
//! these, and several of them guess a broker's features from single versions.
//!
//! A new API begins as a row of the table at the end of this file, with its fields in `messages/`.
//! The compiler then asks for the right that it needs, in the shard's `guard/kafka.rs`, and the
//! tests ask for its golden frames and send it once. The `is_about_` lists choose its thread:
//!
//! | It is about, or needs | Its handler goes to                                             |
//! |-----------------------|-----------------------------------------------------------------|
//! | groups, transactions  | `src/server/groups/` or `src/server/transactions/`              |
//! | access                | `src/server/access/`                                            |
//! | only the catalogue    | `engine/src/metadata/cluster.rs`                                |
//! | a partition's log     | `engine/src/shard/requests/kafka/`, where it checks its rights  |
//! | anything else         | `src/server/kafka/`                                             |

use std::ops::RangeInclusive;

use crate::field::{Field, Malformed, Reader};
use crate::messages::*;

/// The first flexible version of a message that has none.
pub const NEVER: i16 = i16::MAX;

impl ApiKey {
    /// True for the requests that the group coordinator handles.
    pub fn is_about_groups(self) -> bool {
        use ApiKey::*;
        matches!(self, JoinGroup | SyncGroup | Heartbeat | LeaveGroup)
            || matches!(self, OffsetCommit | OffsetFetch | OffsetDelete)
            || matches!(self, DescribeGroups | ListGroups | DeleteGroups)
            || self.is_consumer_protocol()
    }

    /// True for the requests of the newer protocol for groups (KIP-848).
    pub fn is_consumer_protocol(self) -> bool {
        matches!(self, ApiKey::ConsumerGroupHeartbeat | ApiKey::ConsumerGroupDescribe)
    }

    /// True for the requests that only transactions have. InitProducerId is not among them.
    pub fn is_about_transactions(self) -> bool {
        use ApiKey::*;
        matches!(self, AddPartitionsToTxn | AddOffsetsToTxn | TxnOffsetCommit | EndTxn)
            || matches!(self, WriteTxnMarkers | DescribeTransactions | ListTransactions)
    }

    /// True for the requests that manage users and ACLs.
    pub fn is_about_access(self) -> bool {
        use ApiKey::*;
        matches!(self, DescribeAcls | CreateAcls | DeleteAcls)
            || matches!(self, DescribeUserScramCredentials | AlterUserScramCredentials)
    }
}

impl Request {
    /// True if the coordinator of groups and transactions handles this request.
    pub fn is_for_coordinator(&self) -> bool {
        match self {
            Request::InitProducerId(request) => request.transactional_id.is_some(),
            _ => self.api().is_about_groups() || self.api().is_about_transactions(),
        }
    }
}

macro_rules! apis {
    (
        $($api:ident = $key:literal, $versions:expr, $flexible:expr, $ask:ident, $answer:ident;)+
    ) => {
        #[derive(Copy, Clone, Debug, PartialEq, Eq)]
        pub enum ApiKey { $($api = $key,)+ }

        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Request { $($api($ask),)+ }

        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Response { $($api($answer),)+ }

        impl ApiKey {
            pub const ALL: &[ApiKey] = &[$(ApiKey::$api,)+];

            pub fn from_wire(key: i16) -> Option<ApiKey> {
                match key { $($key => Some(ApiKey::$api),)+ _ => None }
            }

            pub fn versions(self) -> RangeInclusive<i16> {
                match self { $(ApiKey::$api => $versions,)+ }
            }

            pub(crate) fn flexible_from(self) -> i16 {
                match self { $(ApiKey::$api => $flexible,)+ }
            }
        }

        impl Request {
            pub(crate) fn api(&self) -> ApiKey {
                match self { $(Request::$api(_) => ApiKey::$api,)+ }
            }
        }

        bodies!(Request: $($api $ask)+);
        bodies!(Response: $($api $answer)+);

        /// A request, with its API and the type of its response.
        pub trait ApiRequest: Into<Request> {
            const API: ApiKey;
            type Response: TryFrom<Response>;
        }

        $(impl ApiRequest for $ask {
            const API: ApiKey = ApiKey::$api;
            type Response = $answer;
        })+
    };
}

/// Implements the conversions between [`Request`] or [`Response`] and their messages.
macro_rules! bodies {
    ($any:ident: $($api:ident $message:ident)+) => {
        impl $any {
            pub(crate) fn read(api: ApiKey, from: &mut Reader<'_>) -> Result<$any, Malformed> {
                // Inlined into one function, all parsers take much longer to compile.
                let read: fn(&mut Reader<'_>) -> Result<$any, Malformed> = match api {
                    $(ApiKey::$api => |from| $message::read(from).map($any::$api),)+
                };
                read(from)
            }

            pub(crate) fn body(&self) -> &dyn Field {
                match self { $($any::$api(message) => message,)+ }
            }
        }

        $(impl From<$message> for $any {
            fn from(message: $message) -> $any {
                $any::$api(message)
            }
        }

        impl TryFrom<$any> for $message {
            type Error = ();

            fn try_from(any: $any) -> Result<$message, ()> {
                if let $any::$api(message) = any { Ok(message) } else { Err(()) }
            }
        })+
    };
}

// Each line has the name, the key, the versions, the first flexible version, and the two messages.
apis! {
    Produce = 0, 3..=13, 9, ProduceRequest, ProduceResponse;
    Fetch = 1, 4..=18, 12, FetchRequest, FetchResponse;
    ListOffsets = 2, 1..=11, 6, ListOffsetsRequest, ListOffsetsResponse;
    Metadata = 3, 0..=13, 9, MetadataRequest, MetadataResponse;
    OffsetCommit = 8, 2..=10, 8, OffsetCommitRequest, OffsetCommitResponse;
    OffsetFetch = 9, 1..=10, 6, OffsetFetchRequest, OffsetFetchResponse;
    FindCoordinator = 10, 0..=6, 3, FindCoordinatorRequest, FindCoordinatorResponse;
    JoinGroup = 11, 0..=9, 6, JoinGroupRequest, JoinGroupResponse;
    Heartbeat = 12, 0..=4, 4, HeartbeatRequest, HeartbeatResponse;
    LeaveGroup = 13, 0..=5, 4, LeaveGroupRequest, LeaveGroupResponse;
    SyncGroup = 14, 0..=5, 4, SyncGroupRequest, SyncGroupResponse;
    DescribeGroups = 15, 0..=6, 5, DescribeGroupsRequest, DescribeGroupsResponse;
    ListGroups = 16, 0..=5, 3, ListGroupsRequest, ListGroupsResponse;
    SaslHandshake = 17, 0..=1, NEVER, SaslHandshakeRequest, SaslHandshakeResponse;
    ApiVersions = 18, 0..=5, 3, ApiVersionsRequest, ApiVersionsResponse;
    CreateTopics = 19, 2..=7, 5, CreateTopicsRequest, CreateTopicsResponse;
    DeleteTopics = 20, 1..=6, 4, DeleteTopicsRequest, DeleteTopicsResponse;
    DeleteRecords = 21, 0..=2, 2, DeleteRecordsRequest, DeleteRecordsResponse;
    InitProducerId = 22, 0..=5, 2, InitProducerIdRequest, InitProducerIdResponse;
    OffsetForLeaderEpoch = 23, 2..=4, 4, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse;
    AddPartitionsToTxn = 24, 0..=5, 3, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse;
    AddOffsetsToTxn = 25, 0..=4, 3, AddOffsetsToTxnRequest, AddOffsetsToTxnResponse;
    EndTxn = 26, 0..=5, 3, EndTxnRequest, EndTxnResponse;
    WriteTxnMarkers = 27, 1..=2, 1, WriteTxnMarkersRequest, WriteTxnMarkersResponse;
    TxnOffsetCommit = 28, 0..=6, 3, TxnOffsetCommitRequest, TxnOffsetCommitResponse;
    DescribeAcls = 29, 1..=3, 2, DescribeAclsRequest, DescribeAclsResponse;
    CreateAcls = 30, 1..=3, 2, CreateAclsRequest, CreateAclsResponse;
    DeleteAcls = 31, 1..=3, 2, DeleteAclsRequest, DeleteAclsResponse;
    DescribeConfigs = 32, 1..=4, 4, DescribeConfigsRequest, DescribeConfigsResponse;
    AlterConfigs = 33, 0..=2, 2, AlterConfigsRequest, AlterConfigsResponse;
    AlterReplicaLogDirs = 34, 1..=2, 2, AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse;
    DescribeLogDirs = 35, 1..=5, 2, DescribeLogDirsRequest, DescribeLogDirsResponse;
    SaslAuthenticate = 36, 0..=2, 2, SaslAuthenticateRequest, SaslAuthenticateResponse;
    CreatePartitions = 37, 0..=3, 2, CreatePartitionsRequest, CreatePartitionsResponse;
    DeleteGroups = 42, 0..=3, 2, DeleteGroupsRequest, DeleteGroupsResponse;
    ElectLeaders = 43, 0..=2, 2, ElectLeadersRequest, ElectLeadersResponse;
    IncrementalAlterConfigs = 44, 0..=1, 1,
        IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse;
    AlterPartitionReassignments = 45, 0..=1, 0,
        AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse;
    ListPartitionReassignments = 46, 0..=0, 0,
        ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse;
    OffsetDelete = 47, 0..=0, NEVER, OffsetDeleteRequest, OffsetDeleteResponse;
    DescribeClientQuotas = 48, 0..=1, 1, DescribeClientQuotasRequest, DescribeClientQuotasResponse;
    DescribeUserScramCredentials = 50, 0..=0, 0,
        DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse;
    AlterUserScramCredentials = 51, 0..=0, 0,
        AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse;
    DescribeQuorum = 55, 0..=2, 0, DescribeQuorumRequest, DescribeQuorumResponse;
    DescribeCluster = 60, 0..=2, 0, DescribeClusterRequest, DescribeClusterResponse;
    DescribeProducers = 61, 0..=0, 0, DescribeProducersRequest, DescribeProducersResponse;
    DescribeTransactions = 65, 0..=0, 0, DescribeTransactionsRequest, DescribeTransactionsResponse;
    ListTransactions = 66, 0..=2, 0, ListTransactionsRequest, ListTransactionsResponse;
    ConsumerGroupHeartbeat = 68, 0..=1, 0,
        ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse;
    ConsumerGroupDescribe = 69, 0..=1, 0,
        ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse;
    ListConfigResources = 74, 0..=1, 0, ListConfigResourcesRequest, ListConfigResourcesResponse;
    DescribeTopicPartitions = 75, 0..=0, 0,
        DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse;
    ShareGroupHeartbeat = 76, 1..=1, 0, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse;
}
