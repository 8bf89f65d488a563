//! Written by scripts/record_api.py. If this no longer compiles, fix the library.

const fn any<T>() -> T { loop {} }
const fn is<T>(it: T) { std::mem::forget(it) }
#[derive(Copy, Clone, Debug, Default, thiserror::Error)]
#[error("")] struct UsersType;

use ringlog::{errors as _, format as _, protocol as _, server as _, types as _};
use ringlog::errors::{ErrorCode as _};
use ringlog::format::{batch as _, builder as _, checkpoint as _, checksum as _, codec as _, cut_name as _, damage as _, dump as _, identity as _, index as _, name as _, node_file as _, record as _, sequence as _, snapshot as _, stored as _, txn_index as _, unpack as _, varint as _};
use ringlog::format::batch::{ATTRIBUTES as _, Attributes, BASE_OFFSET as _, BASE_SEQUENCE as _, BASE_TIMESTAMP as _, BATCH_LENGTH as _, BATCH_LENGTH_MIN as _, BatchError, BatchHeader, BatchRef, BatchScan, CRC as _, Codec as _, HEADER_LEN as _, LAST_OFFSET_DELTA as _, LEADER_EPOCH as _, LEGACY_LENGTH_MIN as _, LENGTH_PREFIX as _, MAGIC as _, MAGIC_V0 as _, MAGIC_V1 as _, MAGIC_V2 as _, MAX_TIMESTAMP as _, NO_LEADER_EPOCH as _, NO_PRODUCER_EPOCH as _, NO_PRODUCER_ID as _, NO_SEQUENCE as _, NO_TIMESTAMP as _, PRODUCER_EPOCH as _, PRODUCER_ID as _, RECORDS as _, RECORDS_COUNT as _, RECORD_LEN_MIN as _, ScanEnd, TimestampType, assign as _, claimed_len as _, counts_possible as _, parse_header as _, reseal as _, scan as _, set_max_timestamp as _, set_producer as _, verify as _, verify_stored as _, write_header as _};
use ringlog::format::builder::{BatchBuilder, NewHeader as _};
use ringlog::format::checkpoint::{EpochCache, EpochStart, OffsetRow, TextError, TextFault, parse_offsets as _, render_offsets as _};
use ringlog::format::checksum::{Crc32c, crc32c as _};
use ringlog::format::codec::{CodecError, Decompressor, Workspace, ZSTD_WINDOW_LOG_MAX as _, compress as _, decompress as _};
use ringlog::format::cut_name::{CutFile, CutReason};
use ringlog::format::damage::{DamageRow, FILE_NAME as _, parse as _, render as _};
use ringlog::format::dump::{batch_line as _, control_text as _, data_line as _, empty_line as _, index_line as _, record_line as _, snapshot_line as _, snapshot_title as _, start_line as _, time_index_line as _, title_line as _, txn_line as _};
use ringlog::format::identity::{MetaProperties, parse_clean_shutdown as _, parse_partition_metadata as _, parse_uuid as _, render_clean_shutdown as _, render_partition_metadata as _, render_uuid as _};
use ringlog::format::index::{COLUMN_MAX as _, IndexBuilder, IndexFault, IndexLimits, OFFSET_ENTRY_LEN as _, OffsetEntry, TIME_ENTRY_LEN as _, TimeEntry, check_offset_index as _, check_time_index as _, floor_offset as _, floor_time as _, offset_entries as _, offset_len_below as _, relative_offset as _, time_entries as _, time_len_below as _};
use ringlog::format::name::{DirError, DirState, FileKind, FileState, PartitionDir, SegmentFile, TOPIC_NAME_LEN_MAX as _, TopicError, check_topic as _, deleted_name as _, dir_name as _, file_name as _, is_of_system as _, marked_dir_name as _};
use ringlog::format::node_file::{NodeFile};
use ringlog::format::record::{Header, Headers, Record as _, RecordError, RecordFault, RecordSummary, Records, records as _, walk as _};
use ringlog::format::sequence::{sequence_add as _, sequence_sub as _};
use ringlog::format::snapshot::{ProducerEntry, SnapshotError, parse as _, render as _};
use ringlog::format::stored::{Checksum, STORED_LEN_MIN as _, parse_header as _, plausible as _, scan as _, verify as _};
use ringlog::format::txn_index::{AbortedTxn, TXN_ENTRY_LEN as _, TxnVersion, entries as _};
use ringlog::format::unpack::{MessageFault, RecordStream, UnpackError as _, UnpackFault, Unpacked, Unpacker};
use ringlog::format::varint::{VARINT_LEN_MAX as _, VARLONG_LEN_MAX as _, VarintError, decode_i32 as _, decode_i64 as _, encode_i32 as _, encode_i64 as _, len_i32 as _, len_i64 as _};
use ringlog::protocol::{Api, Message as _, Request as _, WireError, aborted as _, api as _, cursor as _, epochs as _, error as _, fetch as _, frame as _, groups as _, hello as _, log_dirs as _, metadata as _, offsets as _, produce as _, stats as _, topics as _, transactions as _};
use ringlog::protocol::aborted::{AbortedRequest, AbortedResponse, AbortedTransaction as _};
use ringlog::protocol::api::{Api as _, BODY_AT as _, CONTROL_BYTES_MAX as _, Message as _, Refusal, Request as _, RequestHeader, ResponseHeader, VERSION as _, encode_request as _, encode_response as _};
use ringlog::protocol::cursor::{FixedWriter, Reader, WireError as _, Writer};
use ringlog::protocol::epochs::{EpochEndRequest, EpochEndResponse};
use ringlog::protocol::error::{Detail, ErrorBody, MESSAGE_BYTES_MAX as _, encode_error as _};
use ringlog::protocol::fetch::{DeferrableFetch, Event, FRAME_HEAD as _, FetchPart, FetchRequest as _, FetchResponse as _, Isolation as _, PART_HEAD as _, PartData, PartHead, Parts, Progress, frame_head as _, part_head as _};
use ringlog::protocol::frame::{FRAME_BYTES_CEILING as _, FRAME_BYTES_DEFAULT as _, Foreign, Frame, FrameError, HEADER as _, PREFIX as _, Scan, judge as _, scan_request as _, scan_response as _};
use ringlog::protocol::groups::{GroupsFrame};
use ringlog::protocol::hello::{HelloRequest, HelloResponse, Limits, ShardAddress, features as _};
use ringlog::protocol::hello::features::{ABORTED_TRANSACTIONS as _, DELETE_RECORDS as _, FAILOVER as _, GROUPS as _, IDEMPOTENCE as _, REMOTE_READS as _, RUN_ID as _, TRANSACTIONS as _};
use ringlog::protocol::log_dirs::{DirPartition, DirTopic, LogDir, LogDirsRequest, LogDirsResponse};
use ringlog::protocol::metadata::{MetadataRequest as _, MetadataResponse as _, PartitionMeta, TopicMeta};
use ringlog::protocol::offsets::{DeleteRecordsRequest as _, DeleteRecordsResponse as _, FlushRequest, FlushResponse, InitProducerRequest, InitProducerResponse, ListOffsetsRequest as _, ListOffsetsResponse as _, RollRequest, RollResponse, special as _};
use ringlog::protocol::offsets::special::{EARLIEST as _, EARLIEST_LOCAL as _, LATEST as _, LATEST_TIERED as _, MAX_TIMESTAMP as _};
use ringlog::protocol::produce::{BATCHES_AT as _, FIXED as _, ProduceRequest as _, ProduceResponse as _, RESPONSE as _, RESPONSE_FRAME as _, request_head as _, response_frame as _};
use ringlog::protocol::stats::{Busiest, Busy, CopiedPartition, Counter, GroupLag, Histogram, LagRequest, LagResponse, PARTITIONS_MAX as _, RemoteRequest, RemoteResponse, StatsRequest, StatsResponse, flags as _};
use ringlog::protocol::stats::flags::{COUNTERS as _, HISTOGRAMS as _, THIS_SHARD as _};
use ringlog::protocol::topics::{AddPartitionsRequest, AlterRequest, AlterResponse, ConfigEntry, ConfigSource, CreateRequest, CreateResponse, DeleteRequest, DeleteResponse, DescribeRequest, DescribeResponse, Notices as _, PartitionInfo, Placed, STATE_NAMES as _};
use ringlog::protocol::transactions::{EndTransactionRequest};
use ringlog::server::{RunError, RunningServer, config as _, run as _, start as _};
use ringlog::server::config::{AutotuneFlag, BusyPollFlag, ColdReadsFlag, ConfigError, DEFAULT_LISTEN as _, EngineFlag, FetchPathFlag, Flags, FlushMethodFlag, IoFlag, KafkaConfig, LoginFlag, PreallocFlag, ServerConfig, ServerFlags, Sources, Storage, TopicDefault, ValidateFlag, WritePathFlag, sample as _};
use ringlog::types::{AckLevel as _, Handle, Micros, Offset, ShardId, WallMs as _};
use ringlog_client::{AckLevel, Altered, Appended, AsRecord as _, Client as _, ClientBuilder, Codec, Config, Consumer as _, ConsumerBuilder, ConsumerRecord, Delivery as _, Error as _, ErrorCode, ErrorKind, Fate, Isolation, PartitionDescription, Partitioner as _, Position, Producer as _, ProducerBuilder, Record as _, Result as _, Security, ServerInfo, Start, Stats, Tls, TopicDescription, blocking as _, raw as _, wire as _};
use ringlog_client::blocking::{Client as _, Consumer as _, Delivery as _, Producer as _};
use ringlog_client::raw::{Ack, Backoff, Client as _, Connection as _, Consumer as _, ConsumerOptions as _, Error as _, IDEMPOTENT_IN_FLIGHT_MAX as _, METADATA_MAX_AGE as _, Met, Options, OutOfRange as _, Pipeline as _, Polled, Producer as _, ProducerOptions as _, Resume as _, Security as _, Sent, ServerError, ServerInfo as _, Start as _, Tls as _, admin as _, batches as _, error as _, log_dirs as _, machine as _, metadata as _, partition_for_key as _, partitioner as _, resume_point as _};
use ringlog_client::raw::admin::{Altered as _, BusiestPartitions, BusyPartition, Config as _, HistogramExport, PartitionDescription as _, Stats as _, TopicDescription as _};
use ringlog_client::raw::batches::{BadBatch, Decoder, HandedOut, Walked};
use ringlog_client::raw::error::{Error as _, ServerError as _};
use ringlog_client::raw::log_dirs::{HeldPartition, LogDirDescription};
use ringlog_client::raw::machine::{Answer, Machine, MachineError, SendError, Ticket};
use ringlog_client::raw::metadata::{Metadata, Topic};
use ringlog_client::raw::partitioner::{murmur2 as _, partition_for_key as _};
use ringlog_client::wire::{errors as _, format as _, protocol as _, types as _};
use ringlog_client::wire::errors::{ErrorCode as _};
use ringlog_client::wire::format::{batch as _, builder as _, checksum as _, codec as _, record as _, sequence as _, stored as _, unpack as _, varint as _};
use ringlog_client::wire::format::batch::{ATTRIBUTES as _, Attributes as _, BASE_OFFSET as _, BASE_SEQUENCE as _, BASE_TIMESTAMP as _, BATCH_LENGTH as _, BATCH_LENGTH_MIN as _, BatchError as _, BatchHeader as _, BatchRef as _, BatchScan as _, CRC as _, Codec as _, HEADER_LEN as _, LAST_OFFSET_DELTA as _, LEADER_EPOCH as _, LEGACY_LENGTH_MIN as _, LENGTH_PREFIX as _, MAGIC as _, MAGIC_V0 as _, MAGIC_V1 as _, MAGIC_V2 as _, MAX_TIMESTAMP as _, NO_LEADER_EPOCH as _, NO_PRODUCER_EPOCH as _, NO_PRODUCER_ID as _, NO_SEQUENCE as _, NO_TIMESTAMP as _, PRODUCER_EPOCH as _, PRODUCER_ID as _, RECORDS as _, RECORDS_COUNT as _, RECORD_LEN_MIN as _, ScanEnd as _, TimestampType as _, assign as _, claimed_len as _, counts_possible as _, parse_header as _, reseal as _, scan as _, set_max_timestamp as _, set_producer as _, verify as _, verify_stored as _, write_header as _};
use ringlog_client::wire::format::builder::{BatchBuilder as _, NewHeader as _};
use ringlog_client::wire::format::checksum::{Crc32c as _, crc32c as _};
use ringlog_client::wire::format::codec::{CodecError as _, Decompressor as _, Workspace as _, ZSTD_WINDOW_LOG_MAX as _, compress as _, decompress as _};
use ringlog_client::wire::format::record::{Header as _, Headers as _, Record as _, RecordError as _, RecordFault as _, RecordSummary as _, Records as _, records as _, walk as _};
use ringlog_client::wire::format::sequence::{sequence_add as _, sequence_sub as _};
use ringlog_client::wire::format::stored::{Checksum as _, STORED_LEN_MIN as _, parse_header as _, plausible as _, scan as _, verify as _};
use ringlog_client::wire::format::unpack::{MessageFault as _, RecordStream as _, UnpackError as _, UnpackFault as _, Unpacked as _, Unpacker as _};
use ringlog_client::wire::format::varint::{VARINT_LEN_MAX as _, VARLONG_LEN_MAX as _, VarintError as _, decode_i32 as _, decode_i64 as _, encode_i32 as _, encode_i64 as _, len_i32 as _, len_i64 as _};
use ringlog_client::wire::protocol::{Api as _, Message as _, Request as _, WireError as _, aborted as _, api as _, cursor as _, epochs as _, error as _, fetch as _, frame as _, groups as _, hello as _, log_dirs as _, metadata as _, offsets as _, produce as _, stats as _, topics as _, transactions as _};
use ringlog_client::wire::protocol::aborted::{AbortedRequest as _, AbortedResponse as _, AbortedTransaction as _};
use ringlog_client::wire::protocol::api::{Api as _, BODY_AT as _, CONTROL_BYTES_MAX as _, Message as _, Refusal as _, Request as _, RequestHeader as _, ResponseHeader as _, VERSION as _, encode_request as _, encode_response as _};
use ringlog_client::wire::protocol::cursor::{FixedWriter as _, Reader as _, WireError as _, Writer as _};
use ringlog_client::wire::protocol::epochs::{EpochEndRequest as _, EpochEndResponse as _};
use ringlog_client::wire::protocol::error::{Detail as _, ErrorBody as _, MESSAGE_BYTES_MAX as _, encode_error as _};
use ringlog_client::wire::protocol::fetch::{DeferrableFetch as _, Event as _, FRAME_HEAD as _, FetchPart as _, FetchRequest as _, FetchResponse as _, Isolation as _, PART_HEAD as _, PartData as _, PartHead as _, Parts as _, Progress as _, frame_head as _, part_head as _};
use ringlog_client::wire::protocol::frame::{FRAME_BYTES_CEILING as _, FRAME_BYTES_DEFAULT as _, Foreign as _, Frame as _, FrameError as _, HEADER as _, PREFIX as _, Scan as _, judge as _, scan_request as _, scan_response as _};
use ringlog_client::wire::protocol::groups::{GroupsFrame as _};
use ringlog_client::wire::protocol::hello::{HelloRequest as _, HelloResponse as _, Limits as _, ShardAddress as _, features as _};
use ringlog_client::wire::protocol::hello::features::{ABORTED_TRANSACTIONS as _, DELETE_RECORDS as _, FAILOVER as _, GROUPS as _, IDEMPOTENCE as _, REMOTE_READS as _, RUN_ID as _, TRANSACTIONS as _};
use ringlog_client::wire::protocol::log_dirs::{DirPartition as _, DirTopic as _, LogDir as _, LogDirsRequest as _, LogDirsResponse as _};
use ringlog_client::wire::protocol::metadata::{MetadataRequest as _, MetadataResponse as _, PartitionMeta as _, TopicMeta as _};
use ringlog_client::wire::protocol::offsets::{DeleteRecordsRequest as _, DeleteRecordsResponse as _, FlushRequest as _, FlushResponse as _, InitProducerRequest as _, InitProducerResponse as _, ListOffsetsRequest as _, ListOffsetsResponse as _, RollRequest as _, RollResponse as _, special as _};
use ringlog_client::wire::protocol::offsets::special::{EARLIEST as _, EARLIEST_LOCAL as _, LATEST as _, LATEST_TIERED as _, MAX_TIMESTAMP as _};
use ringlog_client::wire::protocol::produce::{BATCHES_AT as _, FIXED as _, ProduceRequest as _, ProduceResponse as _, RESPONSE as _, RESPONSE_FRAME as _, request_head as _, response_frame as _};
use ringlog_client::wire::protocol::stats::{Busiest as _, Busy as _, CopiedPartition as _, Counter as _, GroupLag as _, Histogram as _, LagRequest as _, LagResponse as _, PARTITIONS_MAX as _, RemoteRequest as _, RemoteResponse as _, StatsRequest as _, StatsResponse as _, flags as _};
use ringlog_client::wire::protocol::stats::flags::{COUNTERS as _, HISTOGRAMS as _, THIS_SHARD as _};
use ringlog_client::wire::protocol::topics::{AddPartitionsRequest as _, AlterRequest as _, AlterResponse as _, ConfigEntry as _, ConfigSource as _, CreateRequest as _, CreateResponse as _, DeleteRequest as _, DeleteResponse as _, DescribeRequest as _, DescribeResponse as _, Notices as _, PartitionInfo as _, Placed as _, STATE_NAMES as _};
use ringlog_client::wire::protocol::transactions::{EndTransactionRequest as _};
use ringlog_client::wire::types::{AckLevel as _, Handle as _, Micros as _, Offset as _, ShardId as _, WallMs as _};
use ringlog_kafka::{ApiKey, ApiRequest as _, Code, EncodedFrame, ExtraApi, ExtraApiRequest as _, ExtraHead, ExtraRequest, ExtraResponse, ITEMS_MAX as _, Malformed, ParsedExtraRequest, ParsedRequest, ProduceStep, ProduceStream, RecordsRange, Request, RequestError, RequestHead, Response, SecretBytes, TopicId as _, consumer as _, message as _, messages as _, stored as _, stored_consumers as _};
use ringlog_kafka::consumer::{Assignment, PROTOCOL_TYPE as _, Subscription};
use ringlog_kafka::messages::{AbortedTransaction as _, AclCreation, AclCreationResult, AclDescription, AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult, AddPartitionsToTxnTransaction, AlterConfigsRequest, AlterConfigsResource, AlterConfigsResponse, AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, AlterUserScramCredentialsResult, AlterableConfig, AlteredResource, ApiVersion, ApiVersionsRequest, ApiVersionsResponse, BatchIndexAndErrorMessage, ConfigChange, ConfigResource, ConsumerAssignment, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, Coordinator, CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreatableTopicConfigs, CreatableTopicResult, CreateAclsRequest, CreateAclsResponse, CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic, CreatePartitionsTopicResult, CreateTopicsRequest, CreateTopicsResponse, CredentialInfo, Cursor, DeletableGroupResult, DeletableTopicResult, DeleteAclsFilter as _, DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest, DeleteAclsResponse, DeleteGroupsRequest, DeleteGroupsResponse, DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest as _, DeleteRecordsResponse as _, DeleteRecordsTopic, DeleteRecordsTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse, DescribableLogDirTopic, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse, DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse, DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse, DescribeConfigsResult, DescribeConfigsSynonym, DescribeGroupsRequest, DescribeGroupsResponse, DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic, DescribeProducersRequest, DescribeProducersResponse, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, DescribeTransactionsRequest, DescribeTransactionsResponse, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, DescribeUserScramCredentialsResult, DescribedAssignedTopic, DescribedAssignment, DescribedConfig, DescribedConsumer, DescribedConsumerGroup, DescribedGroup, DescribedGroupMember, DescribedPartition, DescribedTopic, DescribedTransaction, DivergingEpoch, ElectLeadersRequest, ElectLeadersResponse, ElectedPartition, EndTxnRequest, EndTxnResponse, EpochEndOffset, FetchPartition, FetchRequest as _, FetchResponse as _, FetchTopic, FetchedPartition, FetchedTopic, FinalizedFeatureKey, FindCoordinatorRequest, FindCoordinatorResponse, ForgottenTopic, HeartbeatRequest, HeartbeatResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, InitProducerIdRequest, InitProducerIdResponse, JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse, JoinGroupResponseMember, LeaderIdAndEpoch, LeaveGroupRequest, LeaveGroupResponse, ListConfigResourcesRequest, ListConfigResourcesResponse, ListGroupsRequest, ListGroupsResponse, ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest as _, ListOffsetsResponse as _, ListOffsetsTopic, ListOffsetsTopicResponse, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, ListPartitionReassignmentsTopics, ListTransactionsRequest, ListTransactionsResponse, ListedGroup, ListedTransaction, MemberIdentity, MemberResponse, MetadataRequest as _, MetadataRequestTopic, MetadataResponse as _, MetadataResponsePartition, MetadataResponseTopic, NodeEndpoint, OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic, OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic, OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic, OffsetDeleteResponse, OffsetDeleteResponsePartition, OffsetDeleteResponseTopic, OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponseTopic, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition, OffsetForLeaderTopic, OffsetForLeaderTopicResult, OngoingPartitionReassignment, OngoingTopicReassignment, PartitionProduceData, PartitionProduceResponse, PartitionProducers, ProduceRequest as _, ProduceResponse as _, ProducerState, ProducersRequestTopic, QuotaEntity, QuotaEntry, QuotaFilter, QuotaValue, ReplicaElectionResult, ReplicaState, ResourceChanges, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse, ScramCredentialDeletion, ScramCredentialUpsertion, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, SnapshotId, SupportedFeatureKey, SyncGroupRequest, SyncGroupRequestAssignment, SyncGroupResponse, TopicIdPartitions, TopicName, TopicPartitions, TopicProduceData, TopicProduceResponse, TopicProducers, TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic, TxnOffsetCommitResponse, TxnOffsetCommitResponseTopic, TxnPartitionResult, UserName, WritableTxnMarker, WritableTxnMarkerResult, WritableTxnMarkerTopic, WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use ringlog_kafka::stored::{GroupRecord, OFFSETS_TOPIC as _, OffsetKey, StoredGroup, StoredMember, StoredOffset, StoredSubscription, StoredTransaction, TRANSACTIONS_TOPIC as _, TRANSACTION_VERSION as _, TransactionRecord, TransactionStatus, VALUE_VERSION as _, is_internal_topic as _, partition_of as _};
use ringlog_kafka::stored_consumers::{ConsumerGroupRecord, StoredAssignedTopic, StoredAssignment, StoredClassicConsumer, StoredConsumer, StoredGroupEpoch, StoredMatches, StoredRacks, StoredSubscribedTopic, StoredSubscribedTopics, StoredTargetEpoch};
use ringlog_wire::{errors as _, format as _, protocol as _, types as _};
use ringlog_wire::errors::{ErrorCode as _};
use ringlog_wire::format::{batch as _, builder as _, checksum as _, codec as _, record as _, sequence as _, stored as _, unpack as _, varint as _};
use ringlog_wire::format::batch::{ATTRIBUTES as _, Attributes as _, BASE_OFFSET as _, BASE_SEQUENCE as _, BASE_TIMESTAMP as _, BATCH_LENGTH as _, BATCH_LENGTH_MIN as _, BatchError as _, BatchHeader as _, BatchRef as _, BatchScan as _, CRC as _, Codec as _, HEADER_LEN as _, LAST_OFFSET_DELTA as _, LEADER_EPOCH as _, LEGACY_LENGTH_MIN as _, LENGTH_PREFIX as _, MAGIC as _, MAGIC_V0 as _, MAGIC_V1 as _, MAGIC_V2 as _, MAX_TIMESTAMP as _, NO_LEADER_EPOCH as _, NO_PRODUCER_EPOCH as _, NO_PRODUCER_ID as _, NO_SEQUENCE as _, NO_TIMESTAMP as _, PRODUCER_EPOCH as _, PRODUCER_ID as _, RECORDS as _, RECORDS_COUNT as _, RECORD_LEN_MIN as _, ScanEnd as _, TimestampType as _, assign as _, claimed_len as _, counts_possible as _, parse_header as _, reseal as _, scan as _, set_max_timestamp as _, set_producer as _, verify as _, verify_stored as _, write_header as _};
use ringlog_wire::format::builder::{BatchBuilder as _, NewHeader as _};
use ringlog_wire::format::checksum::{Crc32c as _, crc32c as _};
use ringlog_wire::format::codec::{CodecError as _, Decompressor as _, Workspace as _, ZSTD_WINDOW_LOG_MAX as _, compress as _, decompress as _};
use ringlog_wire::format::record::{Header as _, Headers as _, Record as _, RecordError as _, RecordFault as _, RecordSummary as _, Records as _, records as _, walk as _};
use ringlog_wire::format::sequence::{sequence_add as _, sequence_sub as _};
use ringlog_wire::format::stored::{Checksum as _, STORED_LEN_MIN as _, parse_header as _, plausible as _, scan as _, verify as _};
use ringlog_wire::format::unpack::{MessageFault as _, RecordStream as _, UnpackError as _, UnpackFault as _, Unpacked as _, Unpacker as _};
use ringlog_wire::format::varint::{VARINT_LEN_MAX as _, VARLONG_LEN_MAX as _, VarintError as _, decode_i32 as _, decode_i64 as _, encode_i32 as _, encode_i64 as _, len_i32 as _, len_i64 as _};
use ringlog_wire::protocol::{Api as _, Message as _, Request as _, WireError as _, aborted as _, api as _, cursor as _, epochs as _, error as _, fetch as _, frame as _, groups as _, hello as _, log_dirs as _, metadata as _, offsets as _, produce as _, stats as _, topics as _, transactions as _};
use ringlog_wire::protocol::aborted::{AbortedRequest as _, AbortedResponse as _, AbortedTransaction as _};
use ringlog_wire::protocol::api::{Api as _, BODY_AT as _, CONTROL_BYTES_MAX as _, Message as _, Refusal as _, Request as _, RequestHeader as _, ResponseHeader as _, VERSION as _, encode_request as _, encode_response as _};
use ringlog_wire::protocol::cursor::{FixedWriter as _, Reader as _, WireError as _, Writer as _};
use ringlog_wire::protocol::epochs::{EpochEndRequest as _, EpochEndResponse as _};
use ringlog_wire::protocol::error::{Detail as _, ErrorBody as _, MESSAGE_BYTES_MAX as _, encode_error as _};
use ringlog_wire::protocol::fetch::{DeferrableFetch as _, Event as _, FRAME_HEAD as _, FetchPart as _, FetchRequest as _, FetchResponse as _, Isolation as _, PART_HEAD as _, PartData as _, PartHead as _, Parts as _, Progress as _, frame_head as _, part_head as _};
use ringlog_wire::protocol::frame::{FRAME_BYTES_CEILING as _, FRAME_BYTES_DEFAULT as _, Foreign as _, Frame as _, FrameError as _, HEADER as _, PREFIX as _, Scan as _, judge as _, scan_request as _, scan_response as _};
use ringlog_wire::protocol::groups::{GroupsFrame as _};
use ringlog_wire::protocol::hello::{HelloRequest as _, HelloResponse as _, Limits as _, ShardAddress as _, features as _};
use ringlog_wire::protocol::hello::features::{ABORTED_TRANSACTIONS as _, DELETE_RECORDS as _, FAILOVER as _, GROUPS as _, IDEMPOTENCE as _, REMOTE_READS as _, RUN_ID as _, TRANSACTIONS as _};
use ringlog_wire::protocol::log_dirs::{DirPartition as _, DirTopic as _, LogDir as _, LogDirsRequest as _, LogDirsResponse as _};
use ringlog_wire::protocol::metadata::{MetadataRequest as _, MetadataResponse as _, PartitionMeta as _, TopicMeta as _};
use ringlog_wire::protocol::offsets::{DeleteRecordsRequest as _, DeleteRecordsResponse as _, FlushRequest as _, FlushResponse as _, InitProducerRequest as _, InitProducerResponse as _, ListOffsetsRequest as _, ListOffsetsResponse as _, RollRequest as _, RollResponse as _, special as _};
use ringlog_wire::protocol::offsets::special::{EARLIEST as _, EARLIEST_LOCAL as _, LATEST as _, LATEST_TIERED as _, MAX_TIMESTAMP as _};
use ringlog_wire::protocol::produce::{BATCHES_AT as _, FIXED as _, ProduceRequest as _, ProduceResponse as _, RESPONSE as _, RESPONSE_FRAME as _, request_head as _, response_frame as _};
use ringlog_wire::protocol::stats::{Busiest as _, Busy as _, CopiedPartition as _, Counter as _, GroupLag as _, Histogram as _, LagRequest as _, LagResponse as _, PARTITIONS_MAX as _, RemoteRequest as _, RemoteResponse as _, StatsRequest as _, StatsResponse as _, flags as _};
use ringlog_wire::protocol::stats::flags::{COUNTERS as _, HISTOGRAMS as _, THIS_SHARD as _};
use ringlog_wire::protocol::topics::{AddPartitionsRequest as _, AlterRequest as _, AlterResponse as _, ConfigEntry as _, ConfigSource as _, CreateRequest as _, CreateResponse as _, DeleteRequest as _, DeleteResponse as _, DescribeRequest as _, DescribeResponse as _, Notices as _, PartitionInfo as _, Placed as _, STATE_NAMES as _};
use ringlog_wire::protocol::transactions::{EndTransactionRequest as _};
use ringlog_wire::types::{AckLevel as _, Handle as _, Micros as _, Offset as _, ShardId as _, WallMs as _};

fn f1(it: &ConfigError) { match it { ConfigError::OutOfBounds { name, given, bounds } => { is::<&&'static str>(name); is::<&String>(given); is::<&String>(bounds); } ConfigError::NoDataDir => {} ConfigError::DataDirTwice { dir } => { is::<&std::path::PathBuf>(dir); } ConfigError::Cores { given, why, allowed } => { is::<&String>(given); is::<&String>(why); is::<&Vec<usize>>(allowed); } ConfigError::Metrics { 0: a0 } => { is::<&String>(a0); } ConfigError::Address { name, given, why } => { is::<&&'static str>(name); is::<&String>(given); is::<&String>(why); } ConfigError::TopicDefault { 0: a0 } => { is::<&String>(a0); } ConfigError::File { 0: a0 } => { is::<&String>(a0); } ConfigError::Memory { given, least } => { is::<&_>(given); is::<&_>(least); } } }
fn f2() where ConfigError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f3() where RunError: From<ConfigError> {}
fn f4() { is::<&&str>(&ringlog::server::config::DEFAULT_LISTEN) }
fn f5(it: &ServerConfig) { match it { ServerConfig { data_dirs, listen, advertise, kafka, metrics, shards, cores, engine, flush, io, prealloc, flush_method, storage, fetch_path, cold_reads, autotune, recalibrate, write_path, busy_poll, validate, frame_bytes_max, fetch_bytes_max, in_flight_max, connections_max, shard_memory_bytes, partitions_max, cut_bytes_max, topic_defaults, checkpoint_interval, retention_check_interval, compaction_interval, compaction_memory_bytes, compaction_rate_bytes, producer_expiration, producer_check_interval, stop_timeout, allow_unlocked, .. } => { is::<&Vec<std::path::PathBuf>>(data_dirs); is::<&std::net::SocketAddr>(listen); is::<&Option<String>>(advertise); is::<&KafkaConfig>(kafka); is::<&Option<String>>(metrics); is::<&u16>(shards); is::<&Vec<usize>>(cores); is::<&EngineFlag>(engine); is::<&_>(flush); is::<&IoFlag>(io); is::<&PreallocFlag>(prealloc); is::<&FlushMethodFlag>(flush_method); is::<&Storage>(storage); is::<&FetchPathFlag>(fetch_path); is::<&ColdReadsFlag>(cold_reads); is::<&AutotuneFlag>(autotune); is::<&bool>(recalibrate); is::<&WritePathFlag>(write_path); is::<&BusyPollFlag>(busy_poll); is::<&ValidateFlag>(validate); is::<&usize>(frame_bytes_max); is::<&usize>(fetch_bytes_max); is::<&usize>(in_flight_max); is::<&usize>(connections_max); is::<&usize>(shard_memory_bytes); is::<&usize>(partitions_max); is::<&u64>(cut_bytes_max); is::<&std::collections::BTreeMap<String, String>>(topic_defaults); is::<&std::time::Duration>(checkpoint_interval); is::<&std::time::Duration>(retention_check_interval); is::<&std::time::Duration>(compaction_interval); is::<&usize>(compaction_memory_bytes); is::<&u64>(compaction_rate_bytes); is::<&std::time::Duration>(producer_expiration); is::<&std::time::Duration>(producer_check_interval); is::<&std::time::Duration>(stop_timeout); is::<&bool>(allow_unlocked); } } }
fn f6(a0: Flags, a1: &[usize]) { is::<std::result::Result<ServerConfig, ConfigError>>(<ServerConfig>::resolve(a0, a1)) }
fn f7(a0: &ServerConfig) { is::<u64>(<ServerConfig>::segment_bytes(a0)) }
fn f8(a0: &ServerConfig) { is::<Vec<(String, String)>>(<ServerConfig>::settings(a0)) }
fn f9() where ServerConfig: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f10(it: &Sources) { match it { Sources { flags, .. } => { is::<&Flags>(flags); } } }
fn f11(a0: Flags, a1: Option<&std::path::Path>) { is::<std::result::Result<Sources, ConfigError>>(<Sources>::read(a0, a1)) }
fn f12(a0: &Sources, a1: &str) { is::<Option<String>>(<Sources>::place(a0, a1)) }
fn f13(a0: &Sources, a1: &ConfigError) { is::<String>(<Sources>::explain(a0, a1)) }
fn f14() where Sources: Send + Sync {}
fn f15(it: &AutotuneFlag) { match it { AutotuneFlag::On => {} AutotuneFlag::Off => {} } }
fn f16() where AutotuneFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f17(it: &ColdReadsFlag) { match it { ColdReadsFlag::Cached => {} ColdReadsFlag::Dontcache => {} } }
fn f18() where ColdReadsFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f19(it: &EngineFlag) { match it { EngineFlag::Auto => {} EngineFlag::Uring => {} EngineFlag::Syscall => {} } }
fn f20() where EngineFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f21(it: &Flags) { match it { Flags { data_dir, flush, checkpoint_interval, cut_bytes_max, stop_timeout, allow_unlocked, listen, advertise, kafka, kafka_advertise, metrics, tls_cert, tls_key, tls_client_ca, login, unsecured, topic_default, segment_bytes, kafka_auto_create, kafka_any_replication, kafka_partitions, validate, group_retention, group_join_delay, producer_expiration, transaction_timeout_max, transactional_id_retention, producer_check_interval, retention_check_interval, compaction_interval, compaction_memory, compaction_rate, remote, remote_endpoint, remote_region, remote_credentials, remote_interval, remote_lag_max, remote_rate, remote_cache, shards, cores, engine, busy_poll, io, write_path, prealloc, flush_method, fetch_path, cold_reads, autotune, recalibrate, frame_max, fetch_max, in_flight_max, connections_max, shard_memory, partitions_max } => { is::<&Option<Vec<std::path::PathBuf>>>(data_dir); is::<&_>(flush); is::<&_>(checkpoint_interval); is::<&_>(cut_bytes_max); is::<&_>(stop_timeout); is::<&Option<bool>>(allow_unlocked); is::<&Option<std::net::SocketAddr>>(listen); is::<&Option<String>>(advertise); is::<&Option<String>>(kafka); is::<&Option<String>>(kafka_advertise); is::<&Option<String>>(metrics); is::<&Option<String>>(tls_cert); is::<&Option<String>>(tls_key); is::<&Option<String>>(tls_client_ca); is::<&Option<LoginFlag>>(login); is::<&Option<String>>(unsecured); is::<&Option<Vec<TopicDefault>>>(topic_default); is::<&_>(segment_bytes); is::<&Option<bool>>(kafka_auto_create); is::<&Option<bool>>(kafka_any_replication); is::<&Option<u32>>(kafka_partitions); is::<&Option<ValidateFlag>>(validate); is::<&_>(group_retention); is::<&_>(group_join_delay); is::<&_>(producer_expiration); is::<&_>(transaction_timeout_max); is::<&_>(transactional_id_retention); is::<&_>(producer_check_interval); is::<&_>(retention_check_interval); is::<&_>(compaction_interval); is::<&_>(compaction_memory); is::<&_>(compaction_rate); is::<&Option<String>>(remote); is::<&Option<String>>(remote_endpoint); is::<&Option<String>>(remote_region); is::<&Option<String>>(remote_credentials); is::<&_>(remote_interval); is::<&_>(remote_lag_max); is::<&_>(remote_rate); is::<&_>(remote_cache); is::<&Option<u16>>(shards); is::<&Option<String>>(cores); is::<&Option<EngineFlag>>(engine); is::<&Option<BusyPollFlag>>(busy_poll); is::<&Option<IoFlag>>(io); is::<&Option<WritePathFlag>>(write_path); is::<&Option<PreallocFlag>>(prealloc); is::<&Option<FlushMethodFlag>>(flush_method); is::<&Option<FetchPathFlag>>(fetch_path); is::<&Option<ColdReadsFlag>>(cold_reads); is::<&Option<AutotuneFlag>>(autotune); is::<&Option<bool>>(recalibrate); is::<&_>(frame_max); is::<&_>(fetch_max); is::<&Option<u32>>(in_flight_max); is::<&Option<u32>>(connections_max); is::<&_>(shard_memory); is::<&Option<u32>>(partitions_max); } } }
fn f22(a0: Flags, a1: Flags) { is::<Flags>(<Flags>::or(a0, a1)) }
fn f23() where Flags: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + std::fmt::Debug {}
fn f24() where ServerFlags: From<Flags> {}
fn f25(it: &LoginFlag) { match it { LoginFlag::Off => {} LoginFlag::Optional => {} LoginFlag::Required => {} } }
fn f26() where LoginFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f27(it: &ServerFlags) { match it { ServerFlags { base, group_session_timeout, group_heartbeat_interval, standby, standby_after, .. } => { is::<&Flags>(base); is::<&_>(group_session_timeout); is::<&_>(group_heartbeat_interval); is::<&Option<bool>>(standby); is::<&_>(standby_after); } } }
fn f28(a0: ServerFlags, a1: &[usize]) { is::<std::result::Result<ServerConfig, ConfigError>>(<ServerFlags>::resolve(a0, a1)) }
fn f29(a0: ServerFlags) { is::<std::result::Result<(), RunError>>(<ServerFlags>::run(a0)) }
fn f30(a0: ServerFlags) { is::<std::result::Result<RunningServer, RunError>>(<ServerFlags>::start(a0)) }
fn f31() where ServerFlags: Clone + Default + From<Flags> + Send + Sync + clap::Args + clap::FromArgMatches + std::fmt::Debug {}
fn f32(it: &TopicDefault) { match it { TopicDefault { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&String>(a1); } } }
fn f33() where TopicDefault: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::str::FromStr {}
fn f34(it: &ValidateFlag) { match it { ValidateFlag::Deep => {} ValidateFlag::Records => {} } }
fn f35() where ValidateFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f36(it: &KafkaConfig) { match it { KafkaConfig { listen, partitions, creates_topics, group_retention, group_join_delay, .. } => { is::<&Option<std::net::SocketAddr>>(listen); is::<&u32>(partitions); is::<&bool>(creates_topics); is::<&std::time::Duration>(group_retention); is::<&std::time::Duration>(group_join_delay); } } }
fn f37(a0: &KafkaConfig) { is::<Option<(&str, Option<u16>)>>(<KafkaConfig>::advertised(a0)) }
fn f38() where KafkaConfig: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f39(a0: &ServerConfig, a1: &ServerConfig) { is::<String>(ringlog::server::config::sample(a0, a1)) }
fn f40(it: &Storage) { match it { Storage { .. } => {  } } }
fn f41(a0: &ServerConfig) { is::<Storage>(<Storage>::choose(a0, any(), any(), any())) }
fn f42(a0: &Storage) { is::<String>(<Storage>::greeting(a0)) }
fn f43(a0: &Storage) { is::<bool>(<Storage>::flushes_together(a0)) }
fn f44(a0: &Storage) { is::<_>(<Storage>::apply(a0, any())) }
fn f45() where Storage: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f46(it: &RunError) { match it { RunError::Config { 0: a0 } => { is::<&ConfigError>(a0); } RunError::Control { 0: a0 } => { is::<&_>(a0); } RunError::Engine { 0: a0 } => { is::<&String>(a0); } RunError::Listen { addr, why } => { is::<&std::net::SocketAddr>(addr); is::<&String>(why); } RunError::Metrics { address, why } => { is::<&String>(address); is::<&std::io::Error>(why); } RunError::Failed { 0: a0 } => { is::<&String>(a0); } } }
fn f47() where RunError: From<ConfigError> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f48(it: &RunningServer) { match it { RunningServer { addresses, kafka, .. } => { is::<&Vec<std::net::SocketAddr>>(addresses); is::<&Vec<std::net::SocketAddr>>(kafka); } } }
fn f49(a0: &RunningServer) { is::<Option<std::net::SocketAddr>>(<RunningServer>::metrics(a0)) }
fn f50(a0: RunningServer) { is::<std::result::Result<(), RunError>>(<RunningServer>::stop(a0)) }
fn f51(a0: RunningServer) { is::<std::result::Result<(), RunError>>(<RunningServer>::wait(a0)) }
fn f52() where RunningServer: Send + Sync {}
fn f53(a0: Flags) { is::<std::result::Result<(), RunError>>(ringlog::server::run(a0)) }
fn f54(a0: Flags) { is::<std::result::Result<RunningServer, RunError>>(ringlog::server::start(a0)) }
fn f55(it: &BusyPollFlag) { match it { BusyPollFlag::Auto => {} BusyPollFlag::On => {} BusyPollFlag::Off => {} } }
fn f56(a0: BusyPollFlag) { is::<BusyPollFlag>(<BusyPollFlag>::decided(a0)) }
fn f57() where BusyPollFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f58(it: &IoFlag) { match it { IoFlag::Buffered => {} IoFlag::Direct => {} } }
fn f59() where IoFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f60(it: &FetchPathFlag) { match it { FetchPathFlag::Auto => {} FetchPathFlag::Send => {} FetchPathFlag::SendZc => {} FetchPathFlag::Sendfile => {} FetchPathFlag::Splice => {} } }
fn f61(a0: FetchPathFlag) { is::<_>(<FetchPathFlag>::forced(a0)) }
fn f62() where FetchPathFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f63(it: &FlushMethodFlag) { match it { FlushMethodFlag::Auto => {} FlushMethodFlag::Fdatasync => {} FlushMethodFlag::Dsync => {} FlushMethodFlag::Journal => {} } }
fn f64() where FlushMethodFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f65(it: &PreallocFlag) { match it { PreallocFlag::Auto => {} PreallocFlag::None => {} PreallocFlag::Fallocate => {} PreallocFlag::Zero => {} PreallocFlag::Recycle => {} } }
fn f66() where PreallocFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f67(it: &WritePathFlag) { match it { WritePathFlag::Auto => {} WritePathFlag::Ring => {} WritePathFlag::Direct => {} } }
fn f68() where WritePathFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f69(it: &ringlog_client::blocking::Client) { match it { ringlog_client::blocking::Client { .. } => {  } } }
fn f70(a0: &str) { is::<ringlog_client::Result<ringlog_client::blocking::Client>>(<ringlog_client::blocking::Client>::connect(a0)) }
fn f71() { is::<ClientBuilder<ringlog_client::blocking::Client>>(<ringlog_client::blocking::Client>::builder()) }
fn f72(a0: &ringlog_client::blocking::Client, a1: &str) { is::<ProducerBuilder<ringlog_client::blocking::Client>>(<ringlog_client::blocking::Client>::producer(a0, a1)) }
fn f73(a0: &ringlog_client::blocking::Client, a1: &str) { is::<ConsumerBuilder<ringlog_client::blocking::Client>>(<ringlog_client::blocking::Client>::consumer(a0, a1)) }
fn f74(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Client>::ensure_topic(a0, a1, a2, a3)) }
fn f75(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<ringlog_client::Result<Vec<String>>>(<ringlog_client::blocking::Client>::create_topic(a0, a1, a2, a3)) }
fn f76(a0: &ringlog_client::blocking::Client, a1: &str) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Client>::delete_topic(a0, a1)) }
fn f77(a0: &ringlog_client::blocking::Client, a1: &str, a2: &[(&str, Option<&str>)]) { is::<ringlog_client::Result<Altered>>(<ringlog_client::blocking::Client>::alter_topic(a0, a1, a2)) }
fn f78(a0: &ringlog_client::blocking::Client, a1: &str) { is::<ringlog_client::Result<TopicDescription>>(<ringlog_client::blocking::Client>::describe_topic(a0, a1)) }
fn f79(a0: &ringlog_client::blocking::Client) { is::<ringlog_client::Result<Vec<(String, u32)>>>(<ringlog_client::blocking::Client>::topics(a0)) }
fn f80(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32, a3: &Start) { is::<ringlog_client::Result<i64>>(<ringlog_client::blocking::Client>::offset_at(a0, a1, a2, a3)) }
fn f81(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32, a3: i64) { is::<ringlog_client::Result<i64>>(<ringlog_client::blocking::Client>::delete_records(a0, a1, a2, a3)) }
fn f82(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32) { is::<ringlog_client::Result<i64>>(<ringlog_client::blocking::Client>::flush(a0, a1, a2)) }
fn f83(a0: &ringlog_client::blocking::Client) { is::<ServerInfo>(<ringlog_client::blocking::Client>::info(a0)) }
fn f84(a0: &ringlog_client::blocking::Client) { is::<ringlog_client::Result<Stats>>(<ringlog_client::blocking::Client>::stats(a0)) }
fn f85() where ringlog_client::blocking::Client: Clone + Send + Sync {}
fn f86(it: &ringlog_client::blocking::Consumer) { match it { ringlog_client::blocking::Consumer { .. } => {  } } }
fn f87(a0: &mut ringlog_client::blocking::Consumer) { is::<ringlog_client::Result<Option<ConsumerRecord>>>(<ringlog_client::blocking::Consumer>::recv(a0)) }
fn f88(a0: &mut ringlog_client::blocking::Consumer, a1: std::time::Duration) { is::<ringlog_client::Result<Option<ConsumerRecord>>>(<ringlog_client::blocking::Consumer>::recv_within(a0, a1)) }
fn f89(a0: &ringlog_client::blocking::Consumer) { is::<Vec<Position>>(<ringlog_client::blocking::Consumer>::positions(a0)) }
fn f90(a0: &mut ringlog_client::blocking::Consumer) { is::<Vec<(u32, std::ops::Range<i64>)>>(<ringlog_client::blocking::Consumer>::skipped(a0)) }
fn f91(a0: &mut ringlog_client::blocking::Consumer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Consumer>::commit(a0)) }
fn f92(a0: ringlog_client::blocking::Consumer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Consumer>::close(a0)) }
fn f93() where ringlog_client::blocking::Consumer: Iterator + Send {}
fn f94(it: &ringlog_client::blocking::Delivery) { match it { ringlog_client::blocking::Delivery { .. } => {  } } }
fn f95() where ringlog_client::blocking::Delivery: Send + Sync + std::fmt::Debug {}
fn f96(it: &ringlog_client::blocking::Producer) { match it { ringlog_client::blocking::Producer { .. } => {  } } }
fn f97(a0: &mut ringlog_client::blocking::Producer, a1: impl ringlog_client::AsRecord) { is::<ringlog_client::Result<Appended>>(<ringlog_client::blocking::Producer>::send(a0, a1)) }
fn f98(a0: &mut ringlog_client::blocking::Producer, a1: impl ringlog_client::AsRecord) { is::<ringlog_client::Result<ringlog_client::blocking::Delivery>>(<ringlog_client::blocking::Producer>::queue(a0, a1)) }
fn f99(a0: &mut ringlog_client::blocking::Producer, a1: ringlog_client::blocking::Delivery) { is::<ringlog_client::Result<Appended>>(<ringlog_client::blocking::Producer>::wait(a0, a1)) }
fn f100(a0: &mut ringlog_client::blocking::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Producer>::flush(a0)) }
fn f101(a0: &mut ringlog_client::blocking::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Producer>::commit(a0)) }
fn f102(a0: &mut ringlog_client::blocking::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Producer>::abort(a0)) }
fn f103() where ringlog_client::blocking::Producer: Send {}
fn f104<C>(it: &ClientBuilder<C>) { match it { ClientBuilder { .. } => {  } } }
fn f105(a0: &ClientBuilder<ringlog_client::blocking::Client>, a1: &str) { is::<ringlog_client::Result<ringlog_client::blocking::Client>>(<ClientBuilder<ringlog_client::blocking::Client>>::connect(a0, a1)) }
fn f106<C>(a0: ClientBuilder<C>, a1: &str) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::name(a0, a1)) }
fn f107<C>(a0: ClientBuilder<C>, a1: &str, a2: &str) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::login(a0, a1, a2)) }
fn f108<C>(a0: ClientBuilder<C>, a1: Tls) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::tls(a0, a1)) }
fn f109<C>(a0: ClientBuilder<C>, a1: Security) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::security(a0, a1)) }
fn f110<C>(a0: ClientBuilder<C>, a1: &str) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::token(a0, a1)) }
fn f111<C>(a0: ClientBuilder<C>, a1: std::time::Duration) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::request_timeout(a0, a1)) }
fn f112<C>(a0: ClientBuilder<C>, a1: std::time::Duration) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::reconnect(a0, a1)) }
fn f113<C>(a0: ClientBuilder<C>, a1: std::time::Duration) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::wait_for_server(a0, a1)) }
fn f114<C>(a0: ClientBuilder<C>) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::tell(a0, any())) }
async fn f115(a0: &ClientBuilder<ringlog_client::Client>, a1: &str) { is::<ringlog_client::Result<ringlog_client::Client>>(<ClientBuilder<ringlog_client::Client>>::connect(a0, a1).await) }
fn f116<C>(it: &ConsumerBuilder<C>) { match it { ConsumerBuilder { .. } => {  } } }
fn f117(a0: ConsumerBuilder<ringlog_client::blocking::Client>) { is::<ringlog_client::Result<ringlog_client::blocking::Consumer>>(<ConsumerBuilder<ringlog_client::blocking::Client>>::open(a0)) }
fn f118<C>(a0: ConsumerBuilder<C>, a1: Start) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::from(a0, a1)) }
fn f119<C>(a0: ConsumerBuilder<C>, a1: &[u32]) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::partitions(a0, a1)) }
fn f120<C>(a0: ConsumerBuilder<C>, a1: &str) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::group(a0, a1)) }
fn f121<C>(a0: ConsumerBuilder<C>, a1: bool) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::auto_commit(a0, a1)) }
fn f122<C>(a0: ConsumerBuilder<C>) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::stop_at_end(a0)) }
fn f123<C>(a0: ConsumerBuilder<C>, a1: Isolation) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::isolation(a0, a1)) }
fn f124<C>(a0: ConsumerBuilder<C>) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::skip_damage(a0)) }
async fn f125(a0: ConsumerBuilder<ringlog_client::Client>) { is::<ringlog_client::Result<ringlog_client::Consumer>>(<ConsumerBuilder<ringlog_client::Client>>::open(a0).await) }
fn f126<C>(it: &ProducerBuilder<C>) { match it { ProducerBuilder { .. } => {  } } }
fn f127(a0: ProducerBuilder<ringlog_client::blocking::Client>) { is::<ringlog_client::Result<ringlog_client::blocking::Producer>>(<ProducerBuilder<ringlog_client::blocking::Client>>::open(a0)) }
fn f128<C>(a0: ProducerBuilder<C>, a1: AckLevel) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::acks(a0, a1)) }
fn f129<C>(a0: ProducerBuilder<C>, a1: Codec) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::compression(a0, a1)) }
fn f130<C>(a0: ProducerBuilder<C>, a1: impl ringlog_client::Partitioner + 'static) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::partitioner(a0, a1)) }
fn f131<C>(a0: ProducerBuilder<C>, a1: usize) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::batch_bytes(a0, a1)) }
fn f132<C>(a0: ProducerBuilder<C>, a1: usize) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::buffer_bytes(a0, a1)) }
fn f133<C>(a0: ProducerBuilder<C>, a1: std::time::Duration) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::linger(a0, a1)) }
fn f134<C>(a0: ProducerBuilder<C>, a1: usize) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::in_flight(a0, a1)) }
fn f135<C>(a0: ProducerBuilder<C>, a1: bool) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::idempotence(a0, a1)) }
fn f136<C>(a0: ProducerBuilder<C>, a1: &str) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::transactional_id(a0, a1)) }
fn f137<C>(a0: ProducerBuilder<C>, a1: std::time::Duration) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::transaction_timeout(a0, a1)) }
async fn f138(a0: ProducerBuilder<ringlog_client::Client>) { is::<ringlog_client::Result<ringlog_client::Producer>>(<ProducerBuilder<ringlog_client::Client>>::open(a0).await) }
fn f139(it: &ringlog_client::Client) { match it { ringlog_client::Client { .. } => {  } } }
async fn f140(a0: &str) { is::<ringlog_client::Result<ringlog_client::Client>>(<ringlog_client::Client>::connect(a0).await) }
fn f141() { is::<ClientBuilder<ringlog_client::Client>>(<ringlog_client::Client>::builder()) }
fn f142(a0: &ringlog_client::Client, a1: &str) { is::<ProducerBuilder<ringlog_client::Client>>(<ringlog_client::Client>::producer(a0, a1)) }
fn f143(a0: &ringlog_client::Client, a1: &str) { is::<ConsumerBuilder<ringlog_client::Client>>(<ringlog_client::Client>::consumer(a0, a1)) }
async fn f144(a0: &ringlog_client::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<ringlog_client::Result<()>>(<ringlog_client::Client>::ensure_topic(a0, a1, a2, a3).await) }
async fn f145(a0: &ringlog_client::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<ringlog_client::Result<Vec<String>>>(<ringlog_client::Client>::create_topic(a0, a1, a2, a3).await) }
async fn f146(a0: &ringlog_client::Client, a1: &str) { is::<ringlog_client::Result<()>>(<ringlog_client::Client>::delete_topic(a0, a1).await) }
async fn f147(a0: &ringlog_client::Client, a1: &str, a2: &[(&str, Option<&str>)]) { is::<ringlog_client::Result<Altered>>(<ringlog_client::Client>::alter_topic(a0, a1, a2).await) }
async fn f148(a0: &ringlog_client::Client, a1: &str) { is::<ringlog_client::Result<TopicDescription>>(<ringlog_client::Client>::describe_topic(a0, a1).await) }
async fn f149(a0: &ringlog_client::Client) { is::<ringlog_client::Result<Vec<(String, u32)>>>(<ringlog_client::Client>::topics(a0).await) }
async fn f150(a0: &ringlog_client::Client, a1: &str, a2: u32, a3: &Start) { is::<ringlog_client::Result<i64>>(<ringlog_client::Client>::offset_at(a0, a1, a2, a3).await) }
async fn f151(a0: &ringlog_client::Client, a1: &str, a2: u32, a3: i64) { is::<ringlog_client::Result<i64>>(<ringlog_client::Client>::delete_records(a0, a1, a2, a3).await) }
async fn f152(a0: &ringlog_client::Client, a1: &str, a2: u32) { is::<ringlog_client::Result<i64>>(<ringlog_client::Client>::flush(a0, a1, a2).await) }
async fn f153(a0: &ringlog_client::Client) { is::<ServerInfo>(<ringlog_client::Client>::info(a0).await) }
async fn f154(a0: &ringlog_client::Client) { is::<ringlog_client::Result<Stats>>(<ringlog_client::Client>::stats(a0).await) }
fn f155() where ringlog_client::Client: Clone + Send + Sync {}
fn f156(it: &ringlog_client::Consumer) { match it { ringlog_client::Consumer { .. } => {  } } }
async fn f157(a0: &mut ringlog_client::Consumer) { is::<ringlog_client::Result<Option<ConsumerRecord>>>(<ringlog_client::Consumer>::recv(a0).await) }
fn f158(a0: &ringlog_client::Consumer) { is::<Vec<Position>>(<ringlog_client::Consumer>::positions(a0)) }
fn f159(a0: &mut ringlog_client::Consumer) { is::<Vec<(u32, std::ops::Range<i64>)>>(<ringlog_client::Consumer>::skipped(a0)) }
async fn f160(a0: &mut ringlog_client::Consumer) { is::<ringlog_client::Result<()>>(<ringlog_client::Consumer>::commit(a0).await) }
async fn f161(a0: ringlog_client::Consumer) { is::<ringlog_client::Result<()>>(<ringlog_client::Consumer>::close(a0).await) }
fn f162() where ringlog_client::Consumer: Send {}
fn f163(it: &ringlog_client::Producer) { match it { ringlog_client::Producer { .. } => {  } } }
async fn f164(a0: &ringlog_client::Producer, a1: impl ringlog_client::AsRecord) { is::<ringlog_client::Result<Appended>>(<ringlog_client::Producer>::send(a0, a1).await) }
async fn f165(a0: &ringlog_client::Producer, a1: impl ringlog_client::AsRecord) { is::<ringlog_client::Result<ringlog_client::Delivery>>(<ringlog_client::Producer>::queue(a0, a1).await) }
async fn f166(a0: &ringlog_client::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::Producer>::flush(a0).await) }
async fn f167(a0: &ringlog_client::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::Producer>::commit(a0).await) }
async fn f168(a0: &ringlog_client::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::Producer>::abort(a0).await) }
fn f169() where ringlog_client::Producer: Clone + Send + Sync {}
fn f170(it: &Ack) { match it { Ack { sent, result } => { is::<&Sent>(sent); is::<&std::result::Result<Met, ServerError>>(result); } } }
fn f171() where Ack: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f172(it: &Met) { match it { Met { base, append_time, level_met, log_start } => { is::<&Option<Offset>>(base); is::<&ringlog::types::WallMs>(append_time); is::<&AckLevel>(level_met); is::<&Offset>(log_start); } } }
fn f173() where Met: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f174(it: &Sent) { match it { Sent { partition, number, first_record, records, bytes } => { is::<&u32>(partition); is::<&u64>(number); is::<&u64>(first_record); is::<&u32>(records); is::<&usize>(bytes); } } }
fn f175() where Sent: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f176(it: &BadBatch) { match it { BadBatch { what, next } => { is::<&String>(what); is::<&Option<i64>>(next); } } }
fn f177() where BadBatch: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f178(it: &Decoder) { match it { Decoder { .. } => {  } } }
fn f179(a0: bool, a1: u64) { is::<Decoder>(<Decoder>::new(a0, a1)) }
fn f180(a0: &[u8], a1: i64) { is::<std::result::Result<Walked, String>>(<Decoder>::walk(a0, a1)) }
fn f181(a0: &mut Decoder, a1: &[u8], a2: (i64, i64), a3: &mut (impl std::ops::FnMut(&ringlog::format::record::Record<'_>))) { is::<HandedOut>(<Decoder>::hand_out(a0, a1, a2, a3)) }
fn f182() where Decoder: Send + Sync + std::fmt::Debug {}
fn f183(it: &HandedOut) { match it { HandedOut { records, bytes, position, epoch, fault } => { is::<&u64>(records); is::<&u64>(bytes); is::<&i64>(position); is::<&Option<i32>>(epoch); is::<&Option<BadBatch>>(fault); } } }
fn f184() where HandedOut: Clone + Send + Sync + std::fmt::Debug {}
fn f185(it: &Walked) { match it { Walked { batches, next, epoch, cut } => { is::<&u64>(batches); is::<&i64>(next); is::<&i32>(epoch); is::<&bool>(cut); } } }
fn f186() where Walked: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f187(it: &ringlog_client::raw::Error) { match it { ringlog_client::raw::Error::Io { address, action, source } => { is::<&String>(address); is::<&&'static str>(action); is::<&std::io::Error>(source); } ringlog_client::raw::Error::Closed { address, unanswered } => { is::<&String>(address); is::<&usize>(unanswered); } ringlog_client::raw::Error::TimedOut { address, api, after } => { is::<&String>(address); is::<&Api>(api); is::<&std::time::Duration>(after); } ringlog_client::raw::Error::Protocol { address, source } => { is::<&String>(address); is::<&MachineError>(source); } ringlog_client::raw::Error::Unsendable { 0: a0 } => { is::<&WireError>(a0); } ringlog_client::raw::Error::Server { 0: a0 } => { is::<&ServerError>(a0); } ringlog_client::raw::Error::Full { in_flight, max } => { is::<&usize>(in_flight); is::<&usize>(max); } ringlog_client::raw::Error::NoPartition { topic, partition } => { is::<&String>(topic); is::<&u32>(partition); } ringlog_client::raw::Error::TopicReplaced { topic } => { is::<&String>(topic); } ringlog_client::raw::Error::Records { topic, partition, offset, what } => { is::<&String>(topic); is::<&u32>(partition); is::<&i64>(offset); is::<&String>(what); } ringlog_client::raw::Error::Cut { topic, partition, offset, last_epoch, end, epoch } => { is::<&String>(topic); is::<&u32>(partition); is::<&i64>(offset); is::<&i32>(last_epoch); is::<&i64>(end); is::<&i32>(epoch); } ringlog_client::raw::Error::OutOfRange { offset, start, end } => { is::<&i64>(offset); is::<&i64>(start); is::<&i64>(end); } ringlog_client::raw::Error::NoUring { 0: a0 } => { is::<&std::io::Error>(a0); } ringlog_client::raw::Error::NoProducerIds { server } => { is::<&String>(server); } ringlog_client::raw::Error::Codec { 0: a0 } => { is::<&std::io::Error>(a0); } } }
fn f188(a0: &ringlog_client::raw::Error) { is::<bool>(<ringlog_client::raw::Error>::is_disconnect(a0)) }
fn f189(a0: &ringlog_client::raw::Error) { is::<bool>(<ringlog_client::raw::Error>::is_authentication_failure(a0)) }
fn f190(a0: &ringlog_client::raw::Error) { is::<bool>(<ringlog_client::raw::Error>::is_moved(a0)) }
fn f191(a0: &ringlog_client::raw::Error) { is::<bool>(<ringlog_client::raw::Error>::is_retriable(a0)) }
fn f192(a0: &ringlog_client::raw::Error) { is::<Option<ErrorCode>>(<ringlog_client::raw::Error>::server_code(a0)) }
fn f193() where ringlog_client::raw::Error: From<WireError> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f194(it: &ServerError) { match it { ServerError { api, number, message, detail } => { is::<&Api>(api); is::<&i16>(number); is::<&String>(message); is::<&Detail>(detail); } } }
fn f195(a0: &ServerError) { is::<Option<ErrorCode>>(<ServerError>::code(a0)) }
fn f196() where ServerError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f197() { is::<&std::time::Duration>(&ringlog_client::raw::METADATA_MAX_AGE) }
fn f198() { is::<&usize>(&ringlog_client::raw::IDEMPOTENT_IN_FLIGHT_MAX) }
fn f199(it: &Answer) { match it { Answer { ticket, api, error } => { is::<&Ticket>(ticket); is::<&Api>(api); is::<&i16>(error); } } }
fn f200() where Answer: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f201(it: &Machine) { match it { Machine { .. } => {  } } }
fn f202(a0: usize) { is::<Machine>(<Machine>::new(a0)) }
fn f203(a0: &mut Machine, a1: usize, a2: u32) { is::<()>(<Machine>::limit(a0, a1, a2)) }
fn f204(a0: &Machine) { is::<usize>(<Machine>::in_flight(a0)) }
fn f205(a0: &Machine) { is::<usize>(<Machine>::in_flight_max(a0)) }
fn f206(a0: &Machine) { is::<usize>(<Machine>::batches_bytes_max(a0)) }
fn f207<'a, R: ringlog::protocol::Request<'a>>(a0: &mut Machine, a1: &R) { is::<std::result::Result<Ticket, SendError>>(<Machine>::request::<R>(a0, a1)) }
fn f208(a0: &mut Machine, a1: Handle, a2: AckLevel, a3: usize) { is::<std::result::Result<Ticket, SendError>>(<Machine>::produce(a0, a1, a2, a3)) }
fn f209(a0: &mut Machine, a1: Ticket) { is::<()>(<Machine>::abandon(a0, a1)) }
fn f210(a0: &Machine, a1: Ticket) { is::<Option<Api>>(<Machine>::api_of(a0, a1)) }
fn f211(a0: &Machine) { is::<usize>(<Machine>::awaited(a0)) }
fn f212(a0: &Machine) { is::<&[u8]>(<Machine>::output(a0)) }
fn f213(a0: &mut Machine, a1: usize) { is::<()>(<Machine>::sent(a0, a1)) }
fn f214(a0: &mut Machine) { is::<&mut [u8]>(<Machine>::room_to_receive(a0)) }
fn f215(a0: &mut Machine, a1: usize) { is::<()>(<Machine>::received(a0, a1)) }
fn f216(a0: &mut Machine, a1: &[u8]) { is::<()>(<Machine>::feed(a0, a1)) }
fn f217(a0: &mut Machine) { is::<std::result::Result<Option<Answer>, MachineError>>(<Machine>::next_answer(a0)) }
fn f218(a0: &Machine) { is::<&[u8]>(<Machine>::body(a0)) }
fn f219() where Machine: Send + Sync + std::fmt::Debug {}
fn f220(it: &MachineError) { match it { MachineError::Frame { 0: a0 } => { is::<&FrameError>(a0); } MachineError::Wire { 0: a0 } => { is::<&WireError>(a0); } MachineError::Unasked { got } => { is::<&u32>(got); } MachineError::Order { got, want } => { is::<&u32>(got); is::<&u32>(want); } MachineError::Api { got, want } => { is::<&u8>(got); is::<&u8>(want); } } }
fn f221() where MachineError: Clone + Copy + Eq + From<FrameError> + From<WireError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f222(it: &SendError) { match it { SendError::Full { in_flight, max } => { is::<&usize>(in_flight); is::<&usize>(max); } SendError::Wire { 0: a0 } => { is::<&WireError>(a0); } } }
fn f223() where SendError: Clone + Copy + Eq + From<WireError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f224(it: &Ticket) { match it { Ticket { .. } => {  } } }
fn f225() where Ticket: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f226(a0: &[u8]) { is::<i32>(ringlog_client::raw::partitioner::murmur2(a0)) }
fn f227(a0: &[u8], a1: u32) { is::<u32>(ringlog_client::raw::partition_for_key(a0, a1)) }
fn f228(it: &Polled) { match it { Polled { records, bytes, position, high_watermark, log_start, skipped } => { is::<&u64>(records); is::<&u64>(bytes); is::<&i64>(position); is::<&i64>(high_watermark); is::<&i64>(log_start); is::<&Option<(i64, i64)>>(skipped); } } }
fn f229(a0: &Polled) { is::<bool>(<Polled>::at_end(a0)) }
fn f230() where Polled: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f231(it: &ringlog_client::Error) { match it { ringlog_client::Error { .. } => {  } } }
fn f232(a0: &ringlog_client::Error) { is::<ErrorKind>(<ringlog_client::Error>::kind(a0)) }
fn f233(a0: &ringlog_client::Error) { is::<Fate>(<ringlog_client::Error>::fate(a0)) }
fn f234(a0: &ringlog_client::Error) { is::<bool>(<ringlog_client::Error>::is_retriable(a0)) }
fn f235(a0: &ringlog_client::Error) { is::<Option<ErrorCode>>(<ringlog_client::Error>::server_code(a0)) }
fn f236(a0: &ringlog_client::Error) { is::<Option<u32>>(<ringlog_client::Error>::partition(a0)) }
fn f237(a0: &ringlog_client::Error) { is::<Option<&ringlog_client::raw::Error>>(<ringlog_client::Error>::cause(a0)) }
fn f238() where ringlog_client::Error: Clone + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f239(it: &ErrorKind) { match it { ErrorKind::Connect => {} ErrorKind::Disconnected => {} ErrorKind::TimedOut => {} ErrorKind::NoSuchTopic => {} ErrorKind::TopicExists => {} ErrorKind::TopicReplaced => {} ErrorKind::TooLarge => {} ErrorKind::Refused => {} ErrorKind::OutOfRange { start, end } => { is::<&i64>(start); is::<&i64>(end); } ErrorKind::Cut { end, epoch } => { is::<&i64>(end); is::<&i32>(epoch); } ErrorKind::Damaged { next } => { is::<&Option<i64>>(next); } ErrorKind::WrongServer => {} ErrorKind::Rebalanced => {} ErrorKind::Authentication => {} ErrorKind::Authorization => {} ErrorKind::Fenced => {} ErrorKind::TransactionFailed => {} ErrorKind::AlreadyCommitted => {} _ => {} } }
fn f240() where ErrorKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f241(it: &Fate) { match it { Fate::NotAppended => {} Fate::Unknown => {} } }
fn f242() where Fate: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f243<T>(it: ringlog_client::Result<T>) { is::<std::result::Result<T, ringlog_client::Error>>(it) }
fn f244(it: &Backoff) { match it { Backoff { first, cap, attempts_max } => { is::<&std::time::Duration>(first); is::<&std::time::Duration>(cap); is::<&u32>(attempts_max); } } }
fn f245(a0: &Backoff, a1: u32) { is::<Option<std::time::Duration>>(<Backoff>::delay(a0, a1)) }
fn f246(a0: &Backoff, a1: u32, a2: u32) { is::<Option<std::time::Duration>>(<Backoff>::delay_with(a0, a1, a2)) }
fn f247() where Backoff: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f248(it: &Altered) { match it { Altered { configs, notices } => { is::<&Vec<Config>>(configs); is::<&Vec<String>>(notices); } } }
fn f249() where Altered: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f250(it: &Config) { match it { Config { key, value, source, default } => { is::<&String>(key); is::<&String>(value); is::<&ConfigSource>(source); is::<&String>(default); } } }
fn f251() where Config: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f252(it: &HistogramExport) { match it { HistogramExport { name, unit, data } => { is::<&String>(name); is::<&String>(unit); is::<&Vec<u8>>(data); } } }
fn f253() where HistogramExport: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f254(it: &PartitionDescription) { match it { PartitionDescription { index, handle, shard, start, high_watermark, staged, written, durable, leader_epoch, bytes, segments, state } => { is::<&u32>(index); is::<&Handle>(handle); is::<&ShardId>(shard); is::<&i64>(start); is::<&i64>(high_watermark); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&i32>(leader_epoch); is::<&u64>(bytes); is::<&u32>(segments); is::<&String>(state); } } }
fn f255() where PartitionDescription: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f256(it: &Stats) { match it { Stats { uptime_ms, shards, counters, histograms } => { is::<&u64>(uptime_ms); is::<&u16>(shards); is::<&Vec<(String, u64)>>(counters); is::<&Vec<HistogramExport>>(histograms); } } }
fn f257() where Stats: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f258(it: &TopicDescription) { match it { TopicDescription { name, id, configs, partitions, notices } => { is::<&String>(name); is::<&[u8; 16]>(id); is::<&Vec<Config>>(configs); is::<&Vec<PartitionDescription>>(partitions); is::<&Vec<String>>(notices); } } }
fn f259() where TopicDescription: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f260(it: &Metadata) { match it { Metadata { cluster_id, server_id, .. } => { is::<&String>(cluster_id); is::<&i32>(server_id); } } }
fn f261(a0: &mut Metadata, a1: &ringlog::protocol::metadata::MetadataResponse<'_>) { is::<()>(<Metadata>::update(a0, a1)) }
fn f262(a0: &mut Metadata, a1: &ringlog::protocol::metadata::MetadataResponse<'_>) { is::<()>(<Metadata>::replace(a0, a1)) }
fn f263(a0: &mut Metadata, a1: &str) { is::<()>(<Metadata>::forget(a0, a1)) }
fn f264(a0: &Metadata, a1: &str) { is::<Option<&Topic>>(<Metadata>::topic(a0, a1)) }
fn f265(a0: &Metadata, a1: &str, a2: u32) { is::<Option<PartitionMeta>>(<Metadata>::partition(a0, a1, a2)) }
fn f266(a0: &Metadata) { is::<_>(<Metadata>::topics(a0)) }
fn f267() where Metadata: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f268(it: &Topic) { match it { Topic { id, error, partitions } => { is::<&[u8; 16]>(id); is::<&i16>(error); is::<&Vec<PartitionMeta>>(partitions); } } }
fn f269() where Topic: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f270(it: &Options) { match it { Options { client_name, token, connect_timeout, request_timeout, in_flight_max, .. } => { is::<&String>(client_name); is::<&Option<String>>(token); is::<&std::time::Duration>(connect_timeout); is::<&std::time::Duration>(request_timeout); is::<&usize>(in_flight_max); } } }
fn f271() where Options: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f272(it: &Security) { match it { Security { .. } => {  } } }
fn f273(a0: Security, a1: &str, a2: &str) { is::<Security>(<Security>::login(a0, a1, a2)) }
fn f274(a0: Security, a1: Tls) { is::<Security>(<Security>::tls(a0, a1)) }
fn f275() where Security: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f276(it: &ServerInfo) { match it { ServerInfo { server, features, limits, engine, flush_policy, policy_level, promise, shard, shards } => { is::<&String>(server); is::<&u64>(features); is::<&Limits>(limits); is::<&String>(engine); is::<&String>(flush_policy); is::<&AckLevel>(policy_level); is::<&String>(promise); is::<&ShardId>(shard); is::<&Vec<String>>(shards); } } }
fn f277() where ServerInfo: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f278(it: &Tls) { match it { Tls { .. } => {  } } }
fn f279(a0: &[u8]) { is::<std::io::Result<Tls>>(<Tls>::with_ca(a0)) }
fn f280() { is::<std::io::Result<Tls>>(<Tls>::with_system_roots()) }
fn f281(a0: Tls, a1: &[u8], a2: &[u8]) { is::<std::io::Result<Tls>>(<Tls>::client_certificate(a0, a1, a2)) }
fn f282() where Tls: Clone + Send + Sync + std::fmt::Debug {}
fn f283(it: &ringlog_client::Delivery) { match it { ringlog_client::Delivery { .. } => {  } } }
fn f284() where ringlog_client::Delivery: Send + Sync + std::fmt::Debug + std::future::Future {}
fn f285<Own: ringlog_client::Partitioner>(a0: &Own, a1: &[u8], a2: u32) { is::<u32>(<Own>::partition(a0, a1, a2)) }
impl ringlog_client::Partitioner for UsersType { fn partition(self: &Self, _: &[u8], _: u32) -> u32 { loop {} } }
fn f287(it: &BusiestPartitions) { match it { BusiestPartitions { of, partitions } => { is::<&u32>(of); is::<&Vec<BusyPartition>>(partitions); } } }
fn f288() where BusiestPartitions: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f289(it: &BusyPartition) { match it { BusyPartition { topic, partition, shard, staged, written, durable, bytes_in, bytes_out } => { is::<&String>(topic); is::<&u32>(partition); is::<&ShardId>(shard); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&u64>(bytes_in); is::<&u64>(bytes_out); } } }
fn f290() where BusyPartition: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f291(it: &HeldPartition) { match it { HeldPartition { topic, index, bytes, lag } => { is::<&String>(topic); is::<&u32>(index); is::<&u64>(bytes); is::<&Option<u64>>(lag); } } }
fn f292() where HeldPartition: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f293(it: &LogDirDescription) { match it { LogDirDescription { path, id, offline, total_bytes, usable_bytes, partitions } => { is::<&String>(path); is::<&[u8; 16]>(id); is::<&Option<String>>(offline); is::<&Option<u64>>(total_bytes); is::<&Option<u64>>(usable_bytes); is::<&Vec<HeldPartition>>(partitions); } } }
fn f294() where LogDirDescription: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f295(it: &Appended) { match it { Appended { partition, offset, level } => { is::<&u32>(partition); is::<&Option<i64>>(offset); is::<&AckLevel>(level); } } }
fn f296() where Appended: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f297<Own: ringlog_client::AsRecord>(a0: &Own) { is::<ringlog_client::Record<'_>>(<Own>::as_record(a0)) }
impl ringlog_client::AsRecord for UsersType { fn as_record(self: &Self) -> ringlog_client::Record<'_> { loop {} } }
fn f299(it: &ConsumerRecord) { match it { ConsumerRecord { partition, offset, time, key, value, headers } => { is::<&u32>(partition); is::<&i64>(offset); is::<&std::time::SystemTime>(time); is::<&Option<bytes::Bytes>>(key); is::<&Option<bytes::Bytes>>(value); is::<&Vec<(bytes::Bytes, Option<bytes::Bytes>)>>(headers); } } }
fn f300(a0: &ConsumerRecord) { is::<std::borrow::Cow<'_, str>>(<ConsumerRecord>::text(a0)) }
fn f301() where ConsumerRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f302(it: &Position) { match it { Position { partition, offset, epoch } => { is::<&u32>(partition); is::<&i64>(offset); is::<&i32>(epoch); } } }
fn f303() where Position: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f304<'a>(it: &ringlog_client::Record<'a>) { match it { ringlog_client::Record { .. } => {  } } }
fn f305<'a>(a0: &'a (impl std::convert::AsRef<[u8]> + ?std::marker::Sized)) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::new(a0)) }
fn f306<'a>(a0: &'a (impl std::convert::AsRef<[u8]> + ?std::marker::Sized)) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::tombstone(a0)) }
fn f307<'a>(a0: ringlog_client::Record<'a>, a1: &'a (impl std::convert::AsRef<[u8]> + ?std::marker::Sized)) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::key(a0, a1)) }
fn f308<'a>(a0: ringlog_client::Record<'a>, a1: &'a str, a2: &'a (impl std::convert::AsRef<[u8]> + ?std::marker::Sized)) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::header(a0, a1, a2)) }
fn f309<'a>(a0: ringlog_client::Record<'a>, a1: &'a [(&'a [u8], Option<&'a [u8]>)]) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::headers(a0, a1)) }
fn f310<'a>(a0: ringlog_client::Record<'a>, a1: std::time::SystemTime) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::time(a0, a1)) }
fn f311<'a>(a0: ringlog_client::Record<'a>, a1: i64) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::timestamp_ms(a0, a1)) }
fn f312<'a>(a0: ringlog_client::Record<'a>, a1: u32) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::partition(a0, a1)) }
fn f313() where ringlog_client::Record<'static>: Clone + Default + Send + Sync + ringlog_client::AsRecord + std::fmt::Debug {}
fn f314(it: &Start) { match it { Start::Earliest => {} Start::Latest => {} Start::Offset { 0: a0 } => { is::<&i64>(a0); } Start::Time { 0: a0 } => { is::<&std::time::SystemTime>(a0); } Start::Positions { 0: a0 } => { is::<&Vec<Position>>(a0); } } }
fn f315() where Start: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f316(it: &EpochCache) { match it { EpochCache { .. } => {  } } }
fn f317() { is::<EpochCache>(<EpochCache>::new()) }
fn f318(a0: &[u8]) { is::<std::result::Result<EpochCache, TextError>>(<EpochCache>::parse(a0)) }
fn f319(a0: &EpochCache) { is::<String>(<EpochCache>::render(a0)) }
fn f320(a0: &EpochCache) { is::<&[EpochStart]>(<EpochCache>::entries(a0)) }
fn f321(a0: &EpochCache) { is::<Option<EpochStart>>(<EpochCache>::latest(a0)) }
fn f322(a0: &mut EpochCache, a1: i32, a2: i64) { is::<bool>(<EpochCache>::assign(a0, a1, a2)) }
fn f323(a0: &mut EpochCache, a1: i64) { is::<bool>(<EpochCache>::truncate_end(a0, a1)) }
fn f324(a0: &mut EpochCache, a1: i64) { is::<bool>(<EpochCache>::truncate_start(a0, a1)) }
fn f325(a0: &EpochCache, a1: i32, a2: i64) { is::<Option<(i32, i64)>>(<EpochCache>::end_offset_for(a0, a1, a2)) }
fn f326() where EpochCache: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f327(it: &EpochStart) { match it { EpochStart { epoch, start_offset } => { is::<&i32>(epoch); is::<&i64>(start_offset); } } }
fn f328() where EpochStart: Clone + Copy + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f329(it: &OffsetRow) { match it { OffsetRow { topic, partition, offset } => { is::<&String>(topic); is::<&i32>(partition); is::<&i64>(offset); } } }
fn f330() where OffsetRow: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug {}
fn f331(it: &TextError) { match it { TextError { line, fault } => { is::<&usize>(line); is::<&TextFault>(fault); } } }
fn f332() where TextError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f333(it: &TextFault) { match it { TextFault::Encoding => {} TextFault::Version { found, want } => { is::<&String>(found); is::<&&'static str>(want); } TextFault::Count { found } => { is::<&String>(found); } TextFault::Rows { have, declared } => { is::<&usize>(have); is::<&usize>(declared); } TextFault::Columns { found, want } => { is::<&String>(found); is::<&&'static str>(want); } TextFault::Order => {} TextFault::Missing { name } => { is::<&&'static str>(name); } TextFault::Value { name, found } => { is::<&&'static str>(name); is::<&String>(found); } } }
fn f334() where TextFault: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f335(a0: &[u8]) { is::<std::result::Result<Vec<OffsetRow>, TextError>>(ringlog::format::checkpoint::parse_offsets(a0)) }
fn f336(a0: &[OffsetRow]) { is::<String>(ringlog::format::checkpoint::render_offsets(a0)) }
fn f337(it: &CutFile) { match it { CutFile { base_offset, pos, reason, number } => { is::<&i64>(base_offset); is::<&u64>(pos); is::<&CutReason>(reason); is::<&u32>(number); } } }
fn f338(a0: &str) { is::<Option<CutFile>>(<CutFile>::parse(a0)) }
fn f339() where CutFile: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn f340(it: &CutReason) { match it { CutReason::Header => {} CutReason::Checksum => {} CutReason::Short => {} CutReason::Order => {} CutReason::Range => {} CutReason::Gap => {} CutReason::Behind => {} CutReason::Start => {} CutReason::Stray => {} CutReason::Missing => {} } }
fn f341() { is::<[CutReason; 10]>(<CutReason>::ALL) }
const fn f342(a0: CutReason) { is::<&'static str>(<CutReason>::name(a0)) }
fn f343(a0: &str) { is::<Option<CutReason>>(<CutReason>::parse(a0)) }
const fn f344(a0: CutReason) { is::<&'static str>(<CutReason>::meaning(a0)) }
fn f345() where CutReason: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f346(it: &DamageRow) { match it { DamageRow { base, pos, end_pos, first, next, reason } => { is::<&i64>(base); is::<&u64>(pos); is::<&u64>(end_pos); is::<&i64>(first); is::<&i64>(next); is::<&CutReason>(reason); } } }
fn f347() where DamageRow: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f348() { is::<&&str>(&ringlog::format::damage::FILE_NAME) }
fn f349(a0: &[u8]) { is::<std::result::Result<Vec<DamageRow>, TextError>>(ringlog::format::damage::parse(a0)) }
fn f350(a0: &[DamageRow]) { is::<String>(ringlog::format::damage::render(a0)) }
fn f351(a0: &BatchHeader, a1: u64, a2: bool) { is::<String>(ringlog::format::dump::batch_line(a0, a1, a2)) }
fn f352(a0: &ringlog::format::record::Record<'_>) { is::<String>(ringlog::format::dump::control_text(a0)) }
fn f353(a0: &ringlog::format::record::Record<'_>, a1: &BatchHeader, a2: bool) { is::<String>(ringlog::format::dump::data_line(a0, a1, a2)) }
fn f354(a0: &str) { is::<String>(ringlog::format::dump::empty_line(a0)) }
fn f355(a0: i64, a1: u32) { is::<String>(ringlog::format::dump::index_line(a0, a1)) }
fn f356(a0: &Unpacked<'_>, a1: &BatchHeader, a2: bool) { is::<String>(ringlog::format::dump::record_line(a0, a1, a2)) }
fn f357(a0: &ProducerEntry) { is::<String>(ringlog::format::dump::snapshot_line(a0)) }
fn f358(a0: NodeFile) { is::<String>(ringlog::format::dump::snapshot_title(a0)) }
fn f359(a0: i64) { is::<String>(ringlog::format::dump::start_line(a0)) }
fn f360(a0: i64, a1: i64) { is::<String>(ringlog::format::dump::time_index_line(a0, a1)) }
fn f361(a0: &str) { is::<String>(ringlog::format::dump::title_line(a0)) }
fn f362(a0: &AbortedTxn) { is::<String>(ringlog::format::dump::txn_line(a0)) }
fn f363(it: &MetaProperties) { match it { MetaProperties { version, node_id, cluster_id, directory_id } => { is::<&i32>(version); is::<&Option<i32>>(node_id); is::<&Option<String>>(cluster_id); is::<&Option<uuid::Uuid>>(directory_id); } } }
fn f364(a0: &[u8]) { is::<std::result::Result<MetaProperties, TextError>>(<MetaProperties>::parse(a0)) }
fn f365(a0: &MetaProperties, a1: &str) { is::<String>(<MetaProperties>::render(a0, a1)) }
fn f366() where MetaProperties: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f367(a0: &[u8]) { is::<Option<i64>>(ringlog::format::identity::parse_clean_shutdown(a0)) }
fn f368(a0: &[u8]) { is::<std::result::Result<uuid::Uuid, TextError>>(ringlog::format::identity::parse_partition_metadata(a0)) }
fn f369(a0: &str) { is::<Option<uuid::Uuid>>(ringlog::format::identity::parse_uuid(a0)) }
fn f370(a0: i64) { is::<String>(ringlog::format::identity::render_clean_shutdown(a0)) }
fn f371(a0: uuid::Uuid) { is::<String>(ringlog::format::identity::render_partition_metadata(a0)) }
fn f372(a0: uuid::Uuid) { is::<String>(ringlog::format::identity::render_uuid(a0)) }
fn f373() { is::<&u32>(&ringlog::format::index::COLUMN_MAX) }
fn f374(it: &IndexBuilder) { match it { IndexBuilder { .. } => {  } } }
fn f375(a0: i64, a1: IndexLimits) { is::<IndexBuilder>(<IndexBuilder>::new(a0, a1)) }
fn f376(a0: i64, a1: IndexLimits, a2: &[u8], a3: &[u8]) { is::<IndexBuilder>(<IndexBuilder>::resume(a0, a1, a2, a3)) }
fn f377(a0: &mut IndexBuilder, a1: u64, a2: i64, a3: i64) { is::<Option<(OffsetEntry, Option<TimeEntry>)>>(<IndexBuilder>::on_batch(a0, a1, a2, a3)) }
fn f378(a0: &mut IndexBuilder, a1: i64, a2: i64) { is::<()>(<IndexBuilder>::on_stored(a0, a1, a2)) }
fn f379(a0: &mut IndexBuilder) { is::<Option<TimeEntry>>(<IndexBuilder>::close(a0)) }
fn f380(a0: &IndexBuilder) { is::<bool>(<IndexBuilder>::is_full(a0)) }
fn f381(a0: &IndexBuilder) { is::<(i64, i64)>(<IndexBuilder>::max_timestamp(a0)) }
fn f382() where IndexBuilder: Clone + Send + Sync + std::fmt::Debug {}
fn f383(it: &IndexFault) { match it { IndexFault::Length { len, entry_len } => { is::<&usize>(len); is::<&usize>(entry_len); } IndexFault::Order { entry } => { is::<&usize>(entry); } IndexFault::BeyondLog { entry, log_len } => { is::<&usize>(entry); is::<&u64>(log_len); } IndexFault::Column { entry } => { is::<&usize>(entry); } } }
fn f384() where IndexFault: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f385(it: &IndexLimits) { match it { IndexLimits { interval_bytes, index_bytes_max } => { is::<&u32>(interval_bytes); is::<&usize>(index_bytes_max); } } }
fn f386() where IndexLimits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f387() { is::<&usize>(&ringlog::format::index::OFFSET_ENTRY_LEN) }
fn f388(it: &OffsetEntry) { match it { OffsetEntry { relative_offset, pos } => { is::<&u32>(relative_offset); is::<&u32>(pos); } } }
fn f389(a0: OffsetEntry) { is::<[u8; 8]>(<OffsetEntry>::encode(a0)) }
fn f390(a0: [u8; 8]) { is::<OffsetEntry>(<OffsetEntry>::decode(a0)) }
fn f391() where OffsetEntry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f392() { is::<&usize>(&ringlog::format::index::TIME_ENTRY_LEN) }
fn f393(it: &TimeEntry) { match it { TimeEntry { timestamp, relative_offset } => { is::<&i64>(timestamp); is::<&u32>(relative_offset); } } }
fn f394(a0: TimeEntry) { is::<[u8; 12]>(<TimeEntry>::encode(a0)) }
fn f395(a0: [u8; 12]) { is::<TimeEntry>(<TimeEntry>::decode(a0)) }
fn f396() where TimeEntry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f397(a0: &[u8], a1: u64) { is::<std::result::Result<(), IndexFault>>(ringlog::format::index::check_offset_index(a0, a1)) }
fn f398(a0: &[u8]) { is::<std::result::Result<(), IndexFault>>(ringlog::format::index::check_time_index(a0)) }
fn f399(a0: &[u8], a1: u32) { is::<Option<OffsetEntry>>(ringlog::format::index::floor_offset(a0, a1)) }
fn f400(a0: &[u8], a1: i64) { is::<Option<TimeEntry>>(ringlog::format::index::floor_time(a0, a1)) }
fn f401(a0: &[u8]) { is::<_>(ringlog::format::index::offset_entries(a0)) }
fn f402(a0: &[u8], a1: u32) { is::<usize>(ringlog::format::index::offset_len_below(a0, a1)) }
fn f403(a0: i64, a1: i64) { is::<Option<u32>>(ringlog::format::index::relative_offset(a0, a1)) }
fn f404(a0: &[u8]) { is::<_>(ringlog::format::index::time_entries(a0)) }
fn f405(a0: &[u8], a1: u32) { is::<usize>(ringlog::format::index::time_len_below(a0, a1)) }
fn f406(it: &DirError) { match it { DirError { .. } => {  } } }
fn f407() where DirError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f408(it: &DirState) { match it { DirState::Current => {} DirState::Delete => {} DirState::Future => {} DirState::Stray => {} } }
const fn f409(a0: DirState) { is::<&'static str>(<DirState>::suffix(a0)) }
fn f410() where DirState: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f411(it: &FileKind) { match it { FileKind::Log => {} FileKind::OffsetIndex => {} FileKind::TimeIndex => {} FileKind::TxnIndex => {} FileKind::Snapshot => {} } }
fn f412() { is::<[FileKind; 5]>(<FileKind>::ALL) }
const fn f413(a0: FileKind) { is::<&'static str>(<FileKind>::extension(a0)) }
fn f414() where FileKind: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f415(it: &FileState) { match it { FileState::Live => {} FileState::Cleaned => {} FileState::Swap => {} FileState::Deleted => {} } }
fn f416() { is::<[FileState; 4]>(<FileState>::ALL) }
const fn f417(a0: FileState) { is::<&'static str>(<FileState>::suffix(a0)) }
fn f418() where FileState: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f419<'a>(it: &PartitionDir<'a>) { match it { PartitionDir { topic, partition, state } => { is::<&&'a str>(topic); is::<&i32>(partition); is::<&DirState>(state); } } }
fn f420<'a>(a0: &'a str) { is::<std::result::Result<PartitionDir<'a>, DirError>>(<PartitionDir<'a>>::parse(a0)) }
fn f421() where PartitionDir<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f422(it: &SegmentFile) { match it { SegmentFile { offset, kind, state } => { is::<&i64>(offset); is::<&FileKind>(kind); is::<&FileState>(state); } } }
const fn f423(a0: i64, a1: FileKind) { is::<SegmentFile>(<SegmentFile>::live(a0, a1)) }
fn f424(a0: &str) { is::<Option<SegmentFile>>(<SegmentFile>::parse(a0)) }
fn f425() where SegmentFile: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f426() { is::<&usize>(&ringlog::format::name::TOPIC_NAME_LEN_MAX) }
fn f427(it: &TopicError) { match it { TopicError::Empty => {} TopicError::TooLong { len } => { is::<&usize>(len); } TopicError::Dots => {} TopicError::Character { at } => { is::<&usize>(at); } } }
fn f428() where TopicError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f429(a0: &str) { is::<std::result::Result<(), TopicError>>(ringlog::format::name::check_topic(a0)) }
fn f430(a0: i64, a1: FileKind) { is::<String>(ringlog::format::name::deleted_name(a0, a1)) }
fn f431(a0: &str, a1: i32) { is::<String>(ringlog::format::name::dir_name(a0, a1)) }
fn f432(a0: i64, a1: FileKind) { is::<String>(ringlog::format::name::file_name(a0, a1)) }
fn f433(a0: &str) { is::<bool>(ringlog::format::name::is_of_system(a0)) }
fn f434(a0: &str, a1: i32, a2: u128, a3: DirState) { is::<String>(ringlog::format::name::marked_dir_name(a0, a1, a2, a3)) }
fn f435(it: &NodeFile) { match it { NodeFile::MetadataSnapshot { end_offset, epoch } => { is::<&i64>(end_offset); is::<&i32>(epoch); } NodeFile::Bootstrap => {} NodeFile::Text => {} NodeFile::Passing => {} } }
fn f436(a0: &str) { is::<Option<NodeFile>>(<NodeFile>::parse(a0)) }
fn f437() where NodeFile: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f438(it: &ProducerEntry) { match it { ProducerEntry { producer_id, producer_epoch, last_sequence, last_offset, offset_delta, timestamp, coordinator_epoch, current_txn_first_offset } => { is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(last_sequence); is::<&i64>(last_offset); is::<&i32>(offset_delta); is::<&i64>(timestamp); is::<&i32>(coordinator_epoch); is::<&i64>(current_txn_first_offset); } } }
fn f439(a0: &ProducerEntry) { is::<i32>(<ProducerEntry>::first_sequence(a0)) }
fn f440(a0: &ProducerEntry) { is::<i64>(<ProducerEntry>::first_offset(a0)) }
fn f441() where ProducerEntry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f442(it: &SnapshotError) { match it { SnapshotError::Version { 0: a0 } => { is::<&i16>(a0); } SnapshotError::Crc { stored, computed } => { is::<&u32>(stored); is::<&u32>(computed); } SnapshotError::Length { len, declared } => { is::<&usize>(len); is::<&i32>(declared); } SnapshotError::Short { len } => { is::<&usize>(len); } } }
fn f443() where SnapshotError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f444(a0: &[u8]) { is::<std::result::Result<Vec<ProducerEntry>, SnapshotError>>(ringlog::format::snapshot::parse(a0)) }
fn f445(a0: &[ProducerEntry]) { is::<Vec<u8>>(ringlog::format::snapshot::render(a0)) }
fn f446(it: &AbortedTxn) { match it { AbortedTxn { producer_id, first_offset, last_offset, last_stable_offset } => { is::<&i64>(producer_id); is::<&i64>(first_offset); is::<&i64>(last_offset); is::<&i64>(last_stable_offset); } } }
fn f447(a0: AbortedTxn) { is::<[u8; 34]>(<AbortedTxn>::encode(a0)) }
fn f448(a0: &[u8; 34]) { is::<std::result::Result<AbortedTxn, TxnVersion>>(<AbortedTxn>::decode(a0)) }
fn f449() where AbortedTxn: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f450() { is::<&usize>(&ringlog::format::txn_index::TXN_ENTRY_LEN) }
fn f451(it: &TxnVersion) { match it { TxnVersion { 0: a0 } => { is::<&i16>(a0); } } }
fn f452() where TxnVersion: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f453(a0: &[u8]) { is::<_>(ringlog::format::txn_index::entries(a0)) }
fn f454(it: &ApiKey) { match it { ApiKey::Produce => {} ApiKey::Fetch => {} ApiKey::ListOffsets => {} ApiKey::Metadata => {} ApiKey::OffsetCommit => {} ApiKey::OffsetFetch => {} ApiKey::FindCoordinator => {} ApiKey::JoinGroup => {} ApiKey::Heartbeat => {} ApiKey::LeaveGroup => {} ApiKey::SyncGroup => {} ApiKey::DescribeGroups => {} ApiKey::ListGroups => {} ApiKey::SaslHandshake => {} ApiKey::ApiVersions => {} ApiKey::CreateTopics => {} ApiKey::DeleteTopics => {} ApiKey::DeleteRecords => {} ApiKey::InitProducerId => {} ApiKey::OffsetForLeaderEpoch => {} ApiKey::AddPartitionsToTxn => {} ApiKey::AddOffsetsToTxn => {} ApiKey::EndTxn => {} ApiKey::WriteTxnMarkers => {} ApiKey::TxnOffsetCommit => {} ApiKey::DescribeAcls => {} ApiKey::CreateAcls => {} ApiKey::DeleteAcls => {} ApiKey::DescribeConfigs => {} ApiKey::AlterConfigs => {} ApiKey::DescribeLogDirs => {} ApiKey::SaslAuthenticate => {} ApiKey::CreatePartitions => {} ApiKey::DeleteGroups => {} ApiKey::ElectLeaders => {} ApiKey::IncrementalAlterConfigs => {} ApiKey::ListPartitionReassignments => {} ApiKey::OffsetDelete => {} ApiKey::DescribeClientQuotas => {} ApiKey::DescribeUserScramCredentials => {} ApiKey::AlterUserScramCredentials => {} ApiKey::DescribeCluster => {} ApiKey::DescribeProducers => {} ApiKey::DescribeTransactions => {} ApiKey::ListTransactions => {} ApiKey::ListConfigResources => {} ApiKey::DescribeTopicPartitions => {} } }
fn f455(a0: ApiKey) { is::<bool>(<ApiKey>::is_about_groups(a0)) }
fn f456(a0: ApiKey) { is::<bool>(<ApiKey>::is_about_transactions(a0)) }
fn f457(a0: ApiKey) { is::<bool>(<ApiKey>::is_about_access(a0)) }
fn f458() { is::<&[ApiKey]>(<ApiKey>::ALL) }
fn f459(a0: i16) { is::<Option<ApiKey>>(<ApiKey>::from_wire(a0)) }
fn f460(a0: ApiKey) { is::<std::ops::RangeInclusive<i16>>(<ApiKey>::versions(a0)) }
fn f461() where ApiKey: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f462<Own: ringlog_kafka::ApiRequest>() { is::<ApiKey>(<Own>::API) }
fn f463(it: &ExtraApi) { match it { ExtraApi::ConsumerGroupHeartbeat => {} ExtraApi::ConsumerGroupDescribe => {} ExtraApi::ShareGroupHeartbeat => {} _ => {} } }
fn f464() { is::<&[ExtraApi]>(<ExtraApi>::ALL) }
fn f465(a0: i16) { is::<Option<ExtraApi>>(<ExtraApi>::from_wire(a0)) }
fn f466(a0: ExtraApi) { is::<std::ops::RangeInclusive<i16>>(<ExtraApi>::versions(a0)) }
fn f467() where ExtraApi: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f468<Own: ringlog_kafka::ExtraApiRequest>() { is::<ExtraApi>(<Own>::API) }
fn f469(it: &ExtraRequest) { match it { ExtraRequest::ConsumerGroupHeartbeat { 0: a0 } => { is::<&ConsumerGroupHeartbeatRequest>(a0); } ExtraRequest::ConsumerGroupDescribe { 0: a0 } => { is::<&ConsumerGroupDescribeRequest>(a0); } ExtraRequest::ShareGroupHeartbeat { 0: a0 } => { is::<&ShareGroupHeartbeatRequest>(a0); } _ => {} } }
fn f470() where ExtraRequest: Clone + Eq + From<ConsumerGroupDescribeRequest> + From<ConsumerGroupHeartbeatRequest> + From<ShareGroupHeartbeatRequest> + PartialEq + Send + Sync + std::fmt::Debug {}
fn f471() where ConsumerGroupHeartbeatRequest: TryFrom<ExtraRequest> {}
fn f472() where ConsumerGroupDescribeRequest: TryFrom<ExtraRequest> {}
fn f473() where ShareGroupHeartbeatRequest: TryFrom<ExtraRequest> {}
fn f474(it: &ExtraResponse) { match it { ExtraResponse::ConsumerGroupHeartbeat { 0: a0 } => { is::<&ConsumerGroupHeartbeatResponse>(a0); } ExtraResponse::ConsumerGroupDescribe { 0: a0 } => { is::<&ConsumerGroupDescribeResponse>(a0); } ExtraResponse::ShareGroupHeartbeat { 0: a0 } => { is::<&ShareGroupHeartbeatResponse>(a0); } _ => {} } }
fn f475() where ExtraResponse: Clone + Eq + From<ConsumerGroupDescribeResponse> + From<ConsumerGroupHeartbeatResponse> + From<ShareGroupHeartbeatResponse> + PartialEq + Send + Sync + std::fmt::Debug {}
fn f476() where ConsumerGroupHeartbeatResponse: TryFrom<ExtraResponse> {}
fn f477() where ConsumerGroupDescribeResponse: TryFrom<ExtraResponse> {}
fn f478() where ShareGroupHeartbeatResponse: TryFrom<ExtraResponse> {}
fn f479(it: &Request) { match it { Request::Produce { 0: a0 } => { is::<&ringlog_kafka::messages::ProduceRequest>(a0); } Request::Fetch { 0: a0 } => { is::<&ringlog_kafka::messages::FetchRequest>(a0); } Request::ListOffsets { 0: a0 } => { is::<&ringlog_kafka::messages::ListOffsetsRequest>(a0); } Request::Metadata { 0: a0 } => { is::<&ringlog_kafka::messages::MetadataRequest>(a0); } Request::OffsetCommit { 0: a0 } => { is::<&OffsetCommitRequest>(a0); } Request::OffsetFetch { 0: a0 } => { is::<&OffsetFetchRequest>(a0); } Request::FindCoordinator { 0: a0 } => { is::<&FindCoordinatorRequest>(a0); } Request::JoinGroup { 0: a0 } => { is::<&JoinGroupRequest>(a0); } Request::Heartbeat { 0: a0 } => { is::<&HeartbeatRequest>(a0); } Request::LeaveGroup { 0: a0 } => { is::<&LeaveGroupRequest>(a0); } Request::SyncGroup { 0: a0 } => { is::<&SyncGroupRequest>(a0); } Request::DescribeGroups { 0: a0 } => { is::<&DescribeGroupsRequest>(a0); } Request::ListGroups { 0: a0 } => { is::<&ListGroupsRequest>(a0); } Request::SaslHandshake { 0: a0 } => { is::<&SaslHandshakeRequest>(a0); } Request::ApiVersions { 0: a0 } => { is::<&ApiVersionsRequest>(a0); } Request::CreateTopics { 0: a0 } => { is::<&CreateTopicsRequest>(a0); } Request::DeleteTopics { 0: a0 } => { is::<&DeleteTopicsRequest>(a0); } Request::DeleteRecords { 0: a0 } => { is::<&ringlog_kafka::messages::DeleteRecordsRequest>(a0); } Request::InitProducerId { 0: a0 } => { is::<&InitProducerIdRequest>(a0); } Request::OffsetForLeaderEpoch { 0: a0 } => { is::<&OffsetForLeaderEpochRequest>(a0); } Request::AddPartitionsToTxn { 0: a0 } => { is::<&AddPartitionsToTxnRequest>(a0); } Request::AddOffsetsToTxn { 0: a0 } => { is::<&AddOffsetsToTxnRequest>(a0); } Request::EndTxn { 0: a0 } => { is::<&EndTxnRequest>(a0); } Request::WriteTxnMarkers { 0: a0 } => { is::<&WriteTxnMarkersRequest>(a0); } Request::TxnOffsetCommit { 0: a0 } => { is::<&TxnOffsetCommitRequest>(a0); } Request::DescribeAcls { 0: a0 } => { is::<&DescribeAclsRequest>(a0); } Request::CreateAcls { 0: a0 } => { is::<&CreateAclsRequest>(a0); } Request::DeleteAcls { 0: a0 } => { is::<&DeleteAclsRequest>(a0); } Request::DescribeConfigs { 0: a0 } => { is::<&DescribeConfigsRequest>(a0); } Request::AlterConfigs { 0: a0 } => { is::<&AlterConfigsRequest>(a0); } Request::DescribeLogDirs { 0: a0 } => { is::<&DescribeLogDirsRequest>(a0); } Request::SaslAuthenticate { 0: a0 } => { is::<&SaslAuthenticateRequest>(a0); } Request::CreatePartitions { 0: a0 } => { is::<&CreatePartitionsRequest>(a0); } Request::DeleteGroups { 0: a0 } => { is::<&DeleteGroupsRequest>(a0); } Request::ElectLeaders { 0: a0 } => { is::<&ElectLeadersRequest>(a0); } Request::IncrementalAlterConfigs { 0: a0 } => { is::<&IncrementalAlterConfigsRequest>(a0); } Request::ListPartitionReassignments { 0: a0 } => { is::<&ListPartitionReassignmentsRequest>(a0); } Request::OffsetDelete { 0: a0 } => { is::<&OffsetDeleteRequest>(a0); } Request::DescribeClientQuotas { 0: a0 } => { is::<&DescribeClientQuotasRequest>(a0); } Request::DescribeUserScramCredentials { 0: a0 } => { is::<&DescribeUserScramCredentialsRequest>(a0); } Request::AlterUserScramCredentials { 0: a0 } => { is::<&AlterUserScramCredentialsRequest>(a0); } Request::DescribeCluster { 0: a0 } => { is::<&DescribeClusterRequest>(a0); } Request::DescribeProducers { 0: a0 } => { is::<&DescribeProducersRequest>(a0); } Request::DescribeTransactions { 0: a0 } => { is::<&DescribeTransactionsRequest>(a0); } Request::ListTransactions { 0: a0 } => { is::<&ListTransactionsRequest>(a0); } Request::ListConfigResources { 0: a0 } => { is::<&ListConfigResourcesRequest>(a0); } Request::DescribeTopicPartitions { 0: a0 } => { is::<&DescribeTopicPartitionsRequest>(a0); } } }
fn f480(a0: &Request) { is::<bool>(<Request>::is_for_coordinator(a0)) }
fn f481() where Request: Clone + Eq + From<AddOffsetsToTxnRequest> + From<AddPartitionsToTxnRequest> + From<AlterConfigsRequest> + From<AlterUserScramCredentialsRequest> + From<ApiVersionsRequest> + From<CreateAclsRequest> + From<CreatePartitionsRequest> + From<CreateTopicsRequest> + From<DeleteAclsRequest> + From<DeleteGroupsRequest> + From<DeleteTopicsRequest> + From<DescribeAclsRequest> + From<DescribeClientQuotasRequest> + From<DescribeClusterRequest> + From<DescribeConfigsRequest> + From<DescribeGroupsRequest> + From<DescribeLogDirsRequest> + From<DescribeProducersRequest> + From<DescribeTopicPartitionsRequest> + From<DescribeTransactionsRequest> + From<DescribeUserScramCredentialsRequest> + From<ElectLeadersRequest> + From<EndTxnRequest> + From<FindCoordinatorRequest> + From<HeartbeatRequest> + From<IncrementalAlterConfigsRequest> + From<InitProducerIdRequest> + From<JoinGroupRequest> + From<LeaveGroupRequest> + From<ListConfigResourcesRequest> + From<ListGroupsRequest> + From<ListPartitionReassignmentsRequest> + From<ListTransactionsRequest> + From<OffsetCommitRequest> + From<OffsetDeleteRequest> + From<OffsetFetchRequest> + From<OffsetForLeaderEpochRequest> + From<SaslAuthenticateRequest> + From<SaslHandshakeRequest> + From<SyncGroupRequest> + From<TxnOffsetCommitRequest> + From<WriteTxnMarkersRequest> + From<ringlog_kafka::messages::DeleteRecordsRequest> + From<ringlog_kafka::messages::FetchRequest> + From<ringlog_kafka::messages::ListOffsetsRequest> + From<ringlog_kafka::messages::MetadataRequest> + From<ringlog_kafka::messages::ProduceRequest> + PartialEq + Send + Sync + std::fmt::Debug {}
fn f482() where ringlog_kafka::messages::ProduceRequest: TryFrom<Request> {}
fn f483() where ringlog_kafka::messages::FetchRequest: TryFrom<Request> {}
fn f484() where ringlog_kafka::messages::ListOffsetsRequest: TryFrom<Request> {}
fn f485() where ringlog_kafka::messages::MetadataRequest: TryFrom<Request> {}
fn f486() where OffsetCommitRequest: TryFrom<Request> {}
fn f487() where OffsetFetchRequest: TryFrom<Request> {}
fn f488() where FindCoordinatorRequest: TryFrom<Request> {}
fn f489() where JoinGroupRequest: TryFrom<Request> {}
fn f490() where HeartbeatRequest: TryFrom<Request> {}
fn f491() where LeaveGroupRequest: TryFrom<Request> {}
fn f492() where SyncGroupRequest: TryFrom<Request> {}
fn f493() where DescribeGroupsRequest: TryFrom<Request> {}
fn f494() where ListGroupsRequest: TryFrom<Request> {}
fn f495() where SaslHandshakeRequest: TryFrom<Request> {}
fn f496() where ApiVersionsRequest: TryFrom<Request> {}
fn f497() where CreateTopicsRequest: TryFrom<Request> {}
fn f498() where DeleteTopicsRequest: TryFrom<Request> {}
fn f499() where ringlog_kafka::messages::DeleteRecordsRequest: TryFrom<Request> {}
fn f500() where InitProducerIdRequest: TryFrom<Request> {}
fn f501() where OffsetForLeaderEpochRequest: TryFrom<Request> {}
fn f502() where AddPartitionsToTxnRequest: TryFrom<Request> {}
fn f503() where AddOffsetsToTxnRequest: TryFrom<Request> {}
fn f504() where EndTxnRequest: TryFrom<Request> {}
fn f505() where WriteTxnMarkersRequest: TryFrom<Request> {}
fn f506() where TxnOffsetCommitRequest: TryFrom<Request> {}
fn f507() where DescribeAclsRequest: TryFrom<Request> {}
fn f508() where CreateAclsRequest: TryFrom<Request> {}
fn f509() where DeleteAclsRequest: TryFrom<Request> {}
fn f510() where DescribeConfigsRequest: TryFrom<Request> {}
fn f511() where AlterConfigsRequest: TryFrom<Request> {}
fn f512() where DescribeLogDirsRequest: TryFrom<Request> {}
fn f513() where SaslAuthenticateRequest: TryFrom<Request> {}
fn f514() where CreatePartitionsRequest: TryFrom<Request> {}
fn f515() where DeleteGroupsRequest: TryFrom<Request> {}
fn f516() where ElectLeadersRequest: TryFrom<Request> {}
fn f517() where IncrementalAlterConfigsRequest: TryFrom<Request> {}
fn f518() where ListPartitionReassignmentsRequest: TryFrom<Request> {}
fn f519() where OffsetDeleteRequest: TryFrom<Request> {}
fn f520() where DescribeClientQuotasRequest: TryFrom<Request> {}
fn f521() where DescribeUserScramCredentialsRequest: TryFrom<Request> {}
fn f522() where AlterUserScramCredentialsRequest: TryFrom<Request> {}
fn f523() where DescribeClusterRequest: TryFrom<Request> {}
fn f524() where DescribeProducersRequest: TryFrom<Request> {}
fn f525() where DescribeTransactionsRequest: TryFrom<Request> {}
fn f526() where ListTransactionsRequest: TryFrom<Request> {}
fn f527() where ListConfigResourcesRequest: TryFrom<Request> {}
fn f528() where DescribeTopicPartitionsRequest: TryFrom<Request> {}
fn f529(it: &Response) { match it { Response::Produce { 0: a0 } => { is::<&ringlog_kafka::messages::ProduceResponse>(a0); } Response::Fetch { 0: a0 } => { is::<&ringlog_kafka::messages::FetchResponse>(a0); } Response::ListOffsets { 0: a0 } => { is::<&ringlog_kafka::messages::ListOffsetsResponse>(a0); } Response::Metadata { 0: a0 } => { is::<&ringlog_kafka::messages::MetadataResponse>(a0); } Response::OffsetCommit { 0: a0 } => { is::<&OffsetCommitResponse>(a0); } Response::OffsetFetch { 0: a0 } => { is::<&OffsetFetchResponse>(a0); } Response::FindCoordinator { 0: a0 } => { is::<&FindCoordinatorResponse>(a0); } Response::JoinGroup { 0: a0 } => { is::<&JoinGroupResponse>(a0); } Response::Heartbeat { 0: a0 } => { is::<&HeartbeatResponse>(a0); } Response::LeaveGroup { 0: a0 } => { is::<&LeaveGroupResponse>(a0); } Response::SyncGroup { 0: a0 } => { is::<&SyncGroupResponse>(a0); } Response::DescribeGroups { 0: a0 } => { is::<&DescribeGroupsResponse>(a0); } Response::ListGroups { 0: a0 } => { is::<&ListGroupsResponse>(a0); } Response::SaslHandshake { 0: a0 } => { is::<&SaslHandshakeResponse>(a0); } Response::ApiVersions { 0: a0 } => { is::<&ApiVersionsResponse>(a0); } Response::CreateTopics { 0: a0 } => { is::<&CreateTopicsResponse>(a0); } Response::DeleteTopics { 0: a0 } => { is::<&DeleteTopicsResponse>(a0); } Response::DeleteRecords { 0: a0 } => { is::<&ringlog_kafka::messages::DeleteRecordsResponse>(a0); } Response::InitProducerId { 0: a0 } => { is::<&InitProducerIdResponse>(a0); } Response::OffsetForLeaderEpoch { 0: a0 } => { is::<&OffsetForLeaderEpochResponse>(a0); } Response::AddPartitionsToTxn { 0: a0 } => { is::<&AddPartitionsToTxnResponse>(a0); } Response::AddOffsetsToTxn { 0: a0 } => { is::<&AddOffsetsToTxnResponse>(a0); } Response::EndTxn { 0: a0 } => { is::<&EndTxnResponse>(a0); } Response::WriteTxnMarkers { 0: a0 } => { is::<&WriteTxnMarkersResponse>(a0); } Response::TxnOffsetCommit { 0: a0 } => { is::<&TxnOffsetCommitResponse>(a0); } Response::DescribeAcls { 0: a0 } => { is::<&DescribeAclsResponse>(a0); } Response::CreateAcls { 0: a0 } => { is::<&CreateAclsResponse>(a0); } Response::DeleteAcls { 0: a0 } => { is::<&DeleteAclsResponse>(a0); } Response::DescribeConfigs { 0: a0 } => { is::<&DescribeConfigsResponse>(a0); } Response::AlterConfigs { 0: a0 } => { is::<&AlterConfigsResponse>(a0); } Response::DescribeLogDirs { 0: a0 } => { is::<&DescribeLogDirsResponse>(a0); } Response::SaslAuthenticate { 0: a0 } => { is::<&SaslAuthenticateResponse>(a0); } Response::CreatePartitions { 0: a0 } => { is::<&CreatePartitionsResponse>(a0); } Response::DeleteGroups { 0: a0 } => { is::<&DeleteGroupsResponse>(a0); } Response::ElectLeaders { 0: a0 } => { is::<&ElectLeadersResponse>(a0); } Response::IncrementalAlterConfigs { 0: a0 } => { is::<&IncrementalAlterConfigsResponse>(a0); } Response::ListPartitionReassignments { 0: a0 } => { is::<&ListPartitionReassignmentsResponse>(a0); } Response::OffsetDelete { 0: a0 } => { is::<&OffsetDeleteResponse>(a0); } Response::DescribeClientQuotas { 0: a0 } => { is::<&DescribeClientQuotasResponse>(a0); } Response::DescribeUserScramCredentials { 0: a0 } => { is::<&DescribeUserScramCredentialsResponse>(a0); } Response::AlterUserScramCredentials { 0: a0 } => { is::<&AlterUserScramCredentialsResponse>(a0); } Response::DescribeCluster { 0: a0 } => { is::<&DescribeClusterResponse>(a0); } Response::DescribeProducers { 0: a0 } => { is::<&DescribeProducersResponse>(a0); } Response::DescribeTransactions { 0: a0 } => { is::<&DescribeTransactionsResponse>(a0); } Response::ListTransactions { 0: a0 } => { is::<&ListTransactionsResponse>(a0); } Response::ListConfigResources { 0: a0 } => { is::<&ListConfigResourcesResponse>(a0); } Response::DescribeTopicPartitions { 0: a0 } => { is::<&DescribeTopicPartitionsResponse>(a0); } } }
fn f530() where Response: Clone + Eq + From<AddOffsetsToTxnResponse> + From<AddPartitionsToTxnResponse> + From<AlterConfigsResponse> + From<AlterUserScramCredentialsResponse> + From<ApiVersionsResponse> + From<CreateAclsResponse> + From<CreatePartitionsResponse> + From<CreateTopicsResponse> + From<DeleteAclsResponse> + From<DeleteGroupsResponse> + From<DeleteTopicsResponse> + From<DescribeAclsResponse> + From<DescribeClientQuotasResponse> + From<DescribeClusterResponse> + From<DescribeConfigsResponse> + From<DescribeGroupsResponse> + From<DescribeLogDirsResponse> + From<DescribeProducersResponse> + From<DescribeTopicPartitionsResponse> + From<DescribeTransactionsResponse> + From<DescribeUserScramCredentialsResponse> + From<ElectLeadersResponse> + From<EndTxnResponse> + From<FindCoordinatorResponse> + From<HeartbeatResponse> + From<IncrementalAlterConfigsResponse> + From<InitProducerIdResponse> + From<JoinGroupResponse> + From<LeaveGroupResponse> + From<ListConfigResourcesResponse> + From<ListGroupsResponse> + From<ListPartitionReassignmentsResponse> + From<ListTransactionsResponse> + From<OffsetCommitResponse> + From<OffsetDeleteResponse> + From<OffsetFetchResponse> + From<OffsetForLeaderEpochResponse> + From<SaslAuthenticateResponse> + From<SaslHandshakeResponse> + From<SyncGroupResponse> + From<TxnOffsetCommitResponse> + From<WriteTxnMarkersResponse> + From<ringlog_kafka::messages::DeleteRecordsResponse> + From<ringlog_kafka::messages::FetchResponse> + From<ringlog_kafka::messages::ListOffsetsResponse> + From<ringlog_kafka::messages::MetadataResponse> + From<ringlog_kafka::messages::ProduceResponse> + PartialEq + Send + Sync + std::fmt::Debug {}
fn f531() where ringlog_kafka::messages::ProduceResponse: TryFrom<Response> {}
fn f532() where ringlog_kafka::messages::FetchResponse: TryFrom<Response> {}
fn f533() where ringlog_kafka::messages::ListOffsetsResponse: TryFrom<Response> {}
fn f534() where ringlog_kafka::messages::MetadataResponse: TryFrom<Response> {}
fn f535() where OffsetCommitResponse: TryFrom<Response> {}
fn f536() where OffsetFetchResponse: TryFrom<Response> {}
fn f537() where FindCoordinatorResponse: TryFrom<Response> {}
fn f538() where JoinGroupResponse: TryFrom<Response> {}
fn f539() where HeartbeatResponse: TryFrom<Response> {}
fn f540() where LeaveGroupResponse: TryFrom<Response> {}
fn f541() where SyncGroupResponse: TryFrom<Response> {}
fn f542() where DescribeGroupsResponse: TryFrom<Response> {}
fn f543() where ListGroupsResponse: TryFrom<Response> {}
fn f544() where SaslHandshakeResponse: TryFrom<Response> {}
fn f545() where ApiVersionsResponse: TryFrom<Response> {}
fn f546() where CreateTopicsResponse: TryFrom<Response> {}
fn f547() where DeleteTopicsResponse: TryFrom<Response> {}
fn f548() where ringlog_kafka::messages::DeleteRecordsResponse: TryFrom<Response> {}
fn f549() where InitProducerIdResponse: TryFrom<Response> {}
fn f550() where OffsetForLeaderEpochResponse: TryFrom<Response> {}
fn f551() where AddPartitionsToTxnResponse: TryFrom<Response> {}
fn f552() where AddOffsetsToTxnResponse: TryFrom<Response> {}
fn f553() where EndTxnResponse: TryFrom<Response> {}
fn f554() where WriteTxnMarkersResponse: TryFrom<Response> {}
fn f555() where TxnOffsetCommitResponse: TryFrom<Response> {}
fn f556() where DescribeAclsResponse: TryFrom<Response> {}
fn f557() where CreateAclsResponse: TryFrom<Response> {}
fn f558() where DeleteAclsResponse: TryFrom<Response> {}
fn f559() where DescribeConfigsResponse: TryFrom<Response> {}
fn f560() where AlterConfigsResponse: TryFrom<Response> {}
fn f561() where DescribeLogDirsResponse: TryFrom<Response> {}
fn f562() where SaslAuthenticateResponse: TryFrom<Response> {}
fn f563() where CreatePartitionsResponse: TryFrom<Response> {}
fn f564() where DeleteGroupsResponse: TryFrom<Response> {}
fn f565() where ElectLeadersResponse: TryFrom<Response> {}
fn f566() where IncrementalAlterConfigsResponse: TryFrom<Response> {}
fn f567() where ListPartitionReassignmentsResponse: TryFrom<Response> {}
fn f568() where OffsetDeleteResponse: TryFrom<Response> {}
fn f569() where DescribeClientQuotasResponse: TryFrom<Response> {}
fn f570() where DescribeUserScramCredentialsResponse: TryFrom<Response> {}
fn f571() where AlterUserScramCredentialsResponse: TryFrom<Response> {}
fn f572() where DescribeClusterResponse: TryFrom<Response> {}
fn f573() where DescribeProducersResponse: TryFrom<Response> {}
fn f574() where DescribeTransactionsResponse: TryFrom<Response> {}
fn f575() where ListTransactionsResponse: TryFrom<Response> {}
fn f576() where ListConfigResourcesResponse: TryFrom<Response> {}
fn f577() where DescribeTopicPartitionsResponse: TryFrom<Response> {}
fn f578(it: &Code) { match it { Code { 0: a0 } => { is::<&i16>(a0); } } }
fn f579() { is::<Code>(<Code>::UNKNOWN_SERVER_ERROR) }
fn f580() { is::<Code>(<Code>::NONE) }
fn f581() { is::<Code>(<Code>::OFFSET_OUT_OF_RANGE) }
fn f582() { is::<Code>(<Code>::UNKNOWN_TOPIC_OR_PARTITION) }
fn f583() { is::<Code>(<Code>::LEADER_NOT_AVAILABLE) }
fn f584() { is::<Code>(<Code>::NOT_LEADER_OR_FOLLOWER) }
fn f585() { is::<Code>(<Code>::REQUEST_TIMED_OUT) }
fn f586() { is::<Code>(<Code>::OFFSET_METADATA_TOO_LARGE) }
fn f587() { is::<Code>(<Code>::COORDINATOR_LOAD_IN_PROGRESS) }
fn f588() { is::<Code>(<Code>::COORDINATOR_NOT_AVAILABLE) }
fn f589() { is::<Code>(<Code>::NOT_COORDINATOR) }
fn f590() { is::<Code>(<Code>::INVALID_TOPIC_EXCEPTION) }
fn f591() { is::<Code>(<Code>::INVALID_REQUIRED_ACKS) }
fn f592() { is::<Code>(<Code>::ILLEGAL_GENERATION) }
fn f593() { is::<Code>(<Code>::INCONSISTENT_GROUP_PROTOCOL) }
fn f594() { is::<Code>(<Code>::INVALID_GROUP_ID) }
fn f595() { is::<Code>(<Code>::UNKNOWN_MEMBER_ID) }
fn f596() { is::<Code>(<Code>::INVALID_SESSION_TIMEOUT) }
fn f597() { is::<Code>(<Code>::REBALANCE_IN_PROGRESS) }
fn f598() { is::<Code>(<Code>::INVALID_COMMIT_OFFSET_SIZE) }
fn f599() { is::<Code>(<Code>::TOPIC_AUTHORIZATION_FAILED) }
fn f600() { is::<Code>(<Code>::GROUP_AUTHORIZATION_FAILED) }
fn f601() { is::<Code>(<Code>::CLUSTER_AUTHORIZATION_FAILED) }
fn f602() { is::<Code>(<Code>::UNSUPPORTED_SASL_MECHANISM) }
fn f603() { is::<Code>(<Code>::ILLEGAL_SASL_STATE) }
fn f604() { is::<Code>(<Code>::UNSUPPORTED_VERSION) }
fn f605() { is::<Code>(<Code>::INVALID_PARTITIONS) }
fn f606() { is::<Code>(<Code>::INVALID_REPLICATION_FACTOR) }
fn f607() { is::<Code>(<Code>::INVALID_REPLICA_ASSIGNMENT) }
fn f608() { is::<Code>(<Code>::INVALID_CONFIG) }
fn f609() { is::<Code>(<Code>::INVALID_REQUEST) }
fn f610() { is::<Code>(<Code>::POLICY_VIOLATION) }
fn f611() { is::<Code>(<Code>::OUT_OF_ORDER_SEQUENCE_NUMBER) }
fn f612() { is::<Code>(<Code>::INVALID_PRODUCER_EPOCH) }
fn f613() { is::<Code>(<Code>::INVALID_TXN_STATE) }
fn f614() { is::<Code>(<Code>::INVALID_PRODUCER_ID_MAPPING) }
fn f615() { is::<Code>(<Code>::INVALID_TRANSACTION_TIMEOUT) }
fn f616() { is::<Code>(<Code>::CONCURRENT_TRANSACTIONS) }
fn f617() { is::<Code>(<Code>::TRANSACTIONAL_ID_AUTHORIZATION_FAILED) }
fn f618() { is::<Code>(<Code>::SECURITY_DISABLED) }
fn f619() { is::<Code>(<Code>::OPERATION_NOT_ATTEMPTED) }
fn f620() { is::<Code>(<Code>::KAFKA_STORAGE_ERROR) }
fn f621() { is::<Code>(<Code>::SASL_AUTHENTICATION_FAILED) }
fn f622() { is::<Code>(<Code>::UNKNOWN_PRODUCER_ID) }
fn f623() { is::<Code>(<Code>::NON_EMPTY_GROUP) }
fn f624() { is::<Code>(<Code>::GROUP_ID_NOT_FOUND) }
fn f625() { is::<Code>(<Code>::FETCH_SESSION_ID_NOT_FOUND) }
fn f626() { is::<Code>(<Code>::INVALID_FETCH_SESSION_EPOCH) }
fn f627() { is::<Code>(<Code>::FENCED_LEADER_EPOCH) }
fn f628() { is::<Code>(<Code>::UNKNOWN_LEADER_EPOCH) }
fn f629() { is::<Code>(<Code>::UNSUPPORTED_COMPRESSION_TYPE) }
fn f630() { is::<Code>(<Code>::MEMBER_ID_REQUIRED) }
fn f631() { is::<Code>(<Code>::GROUP_MAX_SIZE_REACHED) }
fn f632() { is::<Code>(<Code>::FENCED_INSTANCE_ID) }
fn f633() { is::<Code>(<Code>::ELECTION_NOT_NEEDED) }
fn f634() { is::<Code>(<Code>::GROUP_SUBSCRIBED_TO_TOPIC) }
fn f635() { is::<Code>(<Code>::INVALID_RECORD) }
fn f636() { is::<Code>(<Code>::UNSTABLE_OFFSET_COMMIT) }
fn f637() { is::<Code>(<Code>::PRODUCER_FENCED) }
fn f638() { is::<Code>(<Code>::RESOURCE_NOT_FOUND) }
fn f639() { is::<Code>(<Code>::DUPLICATE_RESOURCE) }
fn f640() { is::<Code>(<Code>::UNACCEPTABLE_CREDENTIAL) }
fn f641() { is::<Code>(<Code>::UNKNOWN_TOPIC_ID) }
fn f642() { is::<Code>(<Code>::TRANSACTIONAL_ID_NOT_FOUND) }
fn f643() { is::<Code>(<Code>::FETCH_SESSION_TOPIC_ID_ERROR) }
fn f644() { is::<Code>(<Code>::FENCED_MEMBER_EPOCH) }
fn f645() { is::<Code>(<Code>::UNRELEASED_INSTANCE_ID) }
fn f646() { is::<Code>(<Code>::UNSUPPORTED_ASSIGNOR) }
fn f647() { is::<Code>(<Code>::STALE_MEMBER_EPOCH) }
fn f648() { is::<Code>(<Code>::MISMATCHED_ENDPOINT_TYPE) }
fn f649() { is::<Code>(<Code>::TRANSACTION_ABORTABLE) }
fn f650() { is::<Code>(<Code>::INVALID_REGULAR_EXPRESSION) }
fn f651() { is::<Code>(<Code>::REBOOTSTRAP_REQUIRED) }
fn f652<T>(a0: std::result::Result<T, Code>) { is::<Code>(<Code>::of::<T>(a0)) }
fn f653() where Code: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn f654(it: &Assignment) { match it { Assignment { assigned_partitions, user_data } => { is::<&Vec<TopicPartitions>>(assigned_partitions); is::<&Option<Vec<u8>>>(user_data); } } }
fn f655(a0: &[u8]) { is::<std::result::Result<Assignment, Malformed>>(<Assignment>::parse(a0)) }
fn f656(a0: &Assignment) { is::<Vec<u8>>(<Assignment>::to_bytes(a0)) }
fn f657() where Assignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f658() { is::<&&str>(&ringlog_kafka::consumer::PROTOCOL_TYPE) }
fn f659(it: &Subscription) { match it { Subscription { topics, user_data } => { is::<&Vec<String>>(topics); is::<&Option<Vec<u8>>>(user_data); } } }
fn f660(a0: &[u8]) { is::<std::result::Result<Subscription, Malformed>>(<Subscription>::parse(a0)) }
fn f661(a0: &[u8], a1: usize) { is::<std::result::Result<Subscription, Malformed>>(<Subscription>::parse_within(a0, a1)) }
fn f662(a0: &Subscription) { is::<Vec<u8>>(<Subscription>::to_bytes(a0)) }
fn f663() where Subscription: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f664(it: &ExtraHead) { match it { ExtraHead { api, version, correlation, .. } => { is::<&ExtraApi>(api); is::<&i16>(version); is::<&i32>(correlation); } } }
fn f665(a0: &ExtraRequest, a1: i16, a2: i32) { is::<ExtraHead>(<ExtraHead>::new(a0, a1, a2)) }
fn f666(a0: ExtraHead, a1: &ExtraResponse) { is::<Vec<u8>>(<ExtraHead>::respond(a0, a1)) }
fn f667(a0: ExtraHead, a1: &str, a2: &ExtraRequest) { is::<Vec<u8>>(<ExtraHead>::request(a0, a1, a2)) }
fn f668(a0: ExtraHead, a1: &[u8]) { is::<std::result::Result<ExtraResponse, Malformed>>(<ExtraHead>::read_response(a0, a1)) }
fn f669() where ExtraHead: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f670(it: &ParsedExtraRequest) { match it { ParsedExtraRequest { head, client_id, request, .. } => { is::<&ExtraHead>(head); is::<&String>(client_id); is::<&ExtraRequest>(request); } } }
fn f671(a0: &[u8], a1: usize) { is::<Option<std::result::Result<ParsedExtraRequest, String>>>(<ParsedExtraRequest>::read(a0, a1)) }
fn f672() where ParsedExtraRequest: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f673(it: &EncodedFrame) { match it { EncodedFrame { bytes, gaps } => { is::<&Vec<u8>>(bytes); is::<&Vec<(usize, RecordsRange)>>(gaps); } } }
fn f674(a0: EncodedFrame, a1: &[u8]) { is::<Vec<u8>>(<EncodedFrame>::filled_from(a0, a1)) }
fn f675() where EncodedFrame: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f676() { is::<&usize>(&ringlog_kafka::ITEMS_MAX) }
fn f677(it: &Malformed) { match it { Malformed { field, pos, why } => { is::<&&'static str>(field); is::<&usize>(pos); is::<&&'static str>(why); } } }
fn f678() where Malformed: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f679() where RequestError: From<Malformed> {}
fn f680(it: &RecordsRange) { match it { RecordsRange { at, len } => { is::<&usize>(at); is::<&usize>(len); } } }
fn f681(a0: RecordsRange) { is::<std::ops::Range<usize>>(<RecordsRange>::range(a0)) }
fn f682() where RecordsRange: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f683(it: &SecretBytes) { match it { SecretBytes { 0: a0 } => { is::<&Vec<u8>>(a0); } } }
fn f684() where SecretBytes: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f685(it: ringlog_kafka::TopicId) { is::<[u8; 16]>(it) }
fn f686(it: &ParsedRequest) { match it { ParsedRequest { head, client_id, request } => { is::<&RequestHead>(head); is::<&String>(client_id); is::<&Request>(request); } } }
fn f687(a0: &[u8]) { is::<std::result::Result<ParsedRequest, RequestError>>(<ParsedRequest>::read(a0)) }
fn f688(a0: &[u8], a1: usize) { is::<std::result::Result<ParsedRequest, RequestError>>(<ParsedRequest>::read_bounded(a0, a1)) }
fn f689() where ParsedRequest: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f690(it: &RequestError) { match it { RequestError::Header { 0: a0 } => { is::<&Malformed>(a0); } RequestError::Api { key, client_id } => { is::<&i16>(key); is::<&String>(client_id); } RequestError::Version { head, client_id } => { is::<&RequestHead>(head); is::<&String>(client_id); } RequestError::Body { head, fault } => { is::<&RequestHead>(head); is::<&Malformed>(fault); } } }
fn f691() where RequestError: Clone + Eq + From<Malformed> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f692(it: &RequestHead) { match it { RequestHead { api, version, correlation } => { is::<&ApiKey>(api); is::<&i16>(version); is::<&i32>(correlation); } } }
fn f693(a0: RequestHead, a1: &Response) { is::<EncodedFrame>(<RequestHead>::respond(a0, a1)) }
fn f694(a0: RequestHead, a1: &str, a2: &Request) { is::<EncodedFrame>(<RequestHead>::request(a0, a1, a2)) }
fn f695(a0: RequestHead, a1: &[u8]) { is::<std::result::Result<Response, Malformed>>(<RequestHead>::read_response(a0, a1)) }
fn f696() where RequestHead: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f697(it: &AlterConfigsRequest) { match it { AlterConfigsRequest { resources, validate_only } => { is::<&Vec<AlterConfigsResource>>(resources); is::<&bool>(validate_only); } } }
fn f698() where AlterConfigsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f699() where Request: From<AlterConfigsRequest> {}
fn f700(it: &AlterConfigsResource) { match it { AlterConfigsResource { resource_type, resource_name, configs } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&Vec<AlterableConfig>>(configs); } } }
fn f701() where AlterConfigsResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f702(it: &AlterConfigsResponse) { match it { AlterConfigsResponse { throttle_time_ms, responses } => { is::<&i32>(throttle_time_ms); is::<&Vec<AlteredResource>>(responses); } } }
fn f703() where AlterConfigsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f704() where Response: From<AlterConfigsResponse> {}
fn f705(it: &AlterableConfig) { match it { AlterableConfig { name, value } => { is::<&String>(name); is::<&Option<String>>(value); } } }
fn f706() where AlterableConfig: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f707(it: &AlteredResource) { match it { AlteredResource { error_code, error_message, resource_type, resource_name } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i8>(resource_type); is::<&String>(resource_name); } } }
fn f708() where AlteredResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f709(it: &ConfigChange) { match it { ConfigChange { name, config_operation, value } => { is::<&String>(name); is::<&i8>(config_operation); is::<&Option<String>>(value); } } }
fn f710() where ConfigChange: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f711(it: &ConfigResource) { match it { ConfigResource { resource_name, resource_type } => { is::<&String>(resource_name); is::<&i8>(resource_type); } } }
fn f712() where ConfigResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f713(it: &CreatableReplicaAssignment) { match it { CreatableReplicaAssignment { partition_index, broker_ids } => { is::<&i32>(partition_index); is::<&Vec<i32>>(broker_ids); } } }
fn f714() where CreatableReplicaAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f715(it: &CreatableTopic) { match it { CreatableTopic { name, num_partitions, replication_factor, assignments, configs } => { is::<&String>(name); is::<&i32>(num_partitions); is::<&i16>(replication_factor); is::<&Vec<CreatableReplicaAssignment>>(assignments); is::<&Vec<CreatableTopicConfig>>(configs); } } }
fn f716() where CreatableTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f717(it: &CreatableTopicConfig) { match it { CreatableTopicConfig { name, value } => { is::<&String>(name); is::<&Option<String>>(value); } } }
fn f718() where CreatableTopicConfig: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f719(it: &CreatableTopicConfigs) { match it { CreatableTopicConfigs { name, value, read_only, config_source, is_sensitive } => { is::<&String>(name); is::<&Option<String>>(value); is::<&bool>(read_only); is::<&i8>(config_source); is::<&bool>(is_sensitive); } } }
fn f720() where CreatableTopicConfigs: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f721(it: &CreatableTopicResult) { match it { CreatableTopicResult { name, topic_id, error_code, error_message, topic_config_error_code, num_partitions, replication_factor, configs } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Code>(topic_config_error_code); is::<&i32>(num_partitions); is::<&i16>(replication_factor); is::<&Option<Vec<CreatableTopicConfigs>>>(configs); } } }
fn f722() where CreatableTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f723(it: &CreatePartitionsAssignment) { match it { CreatePartitionsAssignment { broker_ids } => { is::<&Vec<i32>>(broker_ids); } } }
fn f724() where CreatePartitionsAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f725(it: &CreatePartitionsRequest) { match it { CreatePartitionsRequest { topics, timeout_ms, validate_only } => { is::<&Vec<CreatePartitionsTopic>>(topics); is::<&i32>(timeout_ms); is::<&bool>(validate_only); } } }
fn f726() where CreatePartitionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f727() where Request: From<CreatePartitionsRequest> {}
fn f728(it: &CreatePartitionsResponse) { match it { CreatePartitionsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<CreatePartitionsTopicResult>>(results); } } }
fn f729() where CreatePartitionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f730() where Response: From<CreatePartitionsResponse> {}
fn f731(it: &CreatePartitionsTopic) { match it { CreatePartitionsTopic { name, count, assignments } => { is::<&String>(name); is::<&i32>(count); is::<&Option<Vec<CreatePartitionsAssignment>>>(assignments); } } }
fn f732() where CreatePartitionsTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f733(it: &CreatePartitionsTopicResult) { match it { CreatePartitionsTopicResult { name, error_code, error_message } => { is::<&String>(name); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f734() where CreatePartitionsTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f735(it: &CreateTopicsRequest) { match it { CreateTopicsRequest { topics, timeout_ms, validate_only } => { is::<&Vec<CreatableTopic>>(topics); is::<&i32>(timeout_ms); is::<&bool>(validate_only); } } }
fn f736() where CreateTopicsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f737() where Request: From<CreateTopicsRequest> {}
fn f738(it: &CreateTopicsResponse) { match it { CreateTopicsResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<CreatableTopicResult>>(topics); } } }
fn f739() where CreateTopicsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f740() where Response: From<CreateTopicsResponse> {}
fn f741(it: &DeletableTopicResult) { match it { DeletableTopicResult { name, topic_id, error_code, error_message } => { is::<&Option<String>>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f742() where DeletableTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f743(it: &DeleteTopicState) { match it { DeleteTopicState { name, topic_id } => { is::<&Option<String>>(name); is::<&ringlog_kafka::TopicId>(topic_id); } } }
fn f744() where DeleteTopicState: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f745(it: &DeleteTopicsRequest) { match it { DeleteTopicsRequest { topics, topic_names, timeout_ms } => { is::<&Vec<DeleteTopicState>>(topics); is::<&Vec<String>>(topic_names); is::<&i32>(timeout_ms); } } }
fn f746() where DeleteTopicsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f747() where Request: From<DeleteTopicsRequest> {}
fn f748(it: &DeleteTopicsResponse) { match it { DeleteTopicsResponse { throttle_time_ms, responses } => { is::<&i32>(throttle_time_ms); is::<&Vec<DeletableTopicResult>>(responses); } } }
fn f749() where DeleteTopicsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f750() where Response: From<DeleteTopicsResponse> {}
fn f751(it: &DescribableLogDirTopic) { match it { DescribableLogDirTopic { topic, partitions } => { is::<&String>(topic); is::<&Vec<i32>>(partitions); } } }
fn f752() where DescribableLogDirTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f753(it: &DescribeConfigsRequest) { match it { DescribeConfigsRequest { resources, include_synonyms, include_documentation } => { is::<&Vec<DescribeConfigsResource>>(resources); is::<&bool>(include_synonyms); is::<&bool>(include_documentation); } } }
fn f754() where DescribeConfigsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f755() where Request: From<DescribeConfigsRequest> {}
fn f756(it: &DescribeConfigsResource) { match it { DescribeConfigsResource { resource_type, resource_name, configuration_keys } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&Option<Vec<String>>>(configuration_keys); } } }
fn f757() where DescribeConfigsResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f758(it: &DescribeConfigsResponse) { match it { DescribeConfigsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribeConfigsResult>>(results); } } }
fn f759() where DescribeConfigsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f760() where Response: From<DescribeConfigsResponse> {}
fn f761(it: &DescribeConfigsResult) { match it { DescribeConfigsResult { error_code, error_message, resource_type, resource_name, configs } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i8>(resource_type); is::<&String>(resource_name); is::<&Vec<DescribedConfig>>(configs); } } }
fn f762() where DescribeConfigsResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f763(it: &DescribeConfigsSynonym) { match it { DescribeConfigsSynonym { name, value, source } => { is::<&String>(name); is::<&Option<String>>(value); is::<&i8>(source); } } }
fn f764() where DescribeConfigsSynonym: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f765(it: &DescribeLogDirsPartition) { match it { DescribeLogDirsPartition { partition_index, partition_size, offset_lag, is_future_key } => { is::<&i32>(partition_index); is::<&i64>(partition_size); is::<&i64>(offset_lag); is::<&bool>(is_future_key); } } }
fn f766() where DescribeLogDirsPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f767(it: &DescribeLogDirsRequest) { match it { DescribeLogDirsRequest { topics } => { is::<&Option<Vec<DescribableLogDirTopic>>>(topics); } } }
fn f768() where DescribeLogDirsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f769() where Request: From<DescribeLogDirsRequest> {}
fn f770(it: &DescribeLogDirsResponse) { match it { DescribeLogDirsResponse { throttle_time_ms, error_code, results } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<DescribeLogDirsResult>>(results); } } }
fn f771() where DescribeLogDirsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f772() where Response: From<DescribeLogDirsResponse> {}
fn f773(it: &DescribeLogDirsResult) { match it { DescribeLogDirsResult { error_code, log_dir, topics, total_bytes, usable_bytes, is_cordoned } => { is::<&Code>(error_code); is::<&String>(log_dir); is::<&Vec<DescribeLogDirsTopic>>(topics); is::<&i64>(total_bytes); is::<&i64>(usable_bytes); is::<&bool>(is_cordoned); } } }
fn f774() where DescribeLogDirsResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f775(it: &DescribeLogDirsTopic) { match it { DescribeLogDirsTopic { name, partitions } => { is::<&String>(name); is::<&Vec<DescribeLogDirsPartition>>(partitions); } } }
fn f776() where DescribeLogDirsTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f777(it: &DescribedConfig) { match it { DescribedConfig { name, value, read_only, config_source, is_sensitive, synonyms, config_type, documentation } => { is::<&String>(name); is::<&Option<String>>(value); is::<&bool>(read_only); is::<&i8>(config_source); is::<&bool>(is_sensitive); is::<&Vec<DescribeConfigsSynonym>>(synonyms); is::<&i8>(config_type); is::<&Option<String>>(documentation); } } }
fn f778() where DescribedConfig: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f779(it: &IncrementalAlterConfigsRequest) { match it { IncrementalAlterConfigsRequest { resources, validate_only } => { is::<&Vec<ResourceChanges>>(resources); is::<&bool>(validate_only); } } }
fn f780() where IncrementalAlterConfigsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f781() where Request: From<IncrementalAlterConfigsRequest> {}
fn f782(it: &IncrementalAlterConfigsResponse) { match it { IncrementalAlterConfigsResponse { throttle_time_ms, responses } => { is::<&i32>(throttle_time_ms); is::<&Vec<AlteredResource>>(responses); } } }
fn f783() where IncrementalAlterConfigsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f784() where Response: From<IncrementalAlterConfigsResponse> {}
fn f785(it: &ListConfigResourcesRequest) { match it { ListConfigResourcesRequest { resource_types } => { is::<&Vec<i8>>(resource_types); } } }
fn f786() where ListConfigResourcesRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f787() where Request: From<ListConfigResourcesRequest> {}
fn f788(it: &ListConfigResourcesResponse) { match it { ListConfigResourcesResponse { throttle_time_ms, error_code, config_resources } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<ConfigResource>>(config_resources); } } }
fn f789() where ListConfigResourcesResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f790() where Response: From<ListConfigResourcesResponse> {}
fn f791(it: &ResourceChanges) { match it { ResourceChanges { resource_type, resource_name, configs } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&Vec<ConfigChange>>(configs); } } }
fn f792() where ResourceChanges: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f793(it: &ApiVersion) { match it { ApiVersion { api_key, min_version, max_version } => { is::<&i16>(api_key); is::<&i16>(min_version); is::<&i16>(max_version); } } }
fn f794() where ApiVersion: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f795(it: &ApiVersionsRequest) { match it { ApiVersionsRequest { client_software_name, client_software_version, cluster_id, node_id } => { is::<&String>(client_software_name); is::<&String>(client_software_version); is::<&Option<String>>(cluster_id); is::<&i32>(node_id); } } }
fn f796() where ApiVersionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f797() where Request: From<ApiVersionsRequest> {}
fn f798(it: &ApiVersionsResponse) { match it { ApiVersionsResponse { error_code, api_keys, throttle_time_ms, supported_features, finalized_features_epoch, finalized_features, zk_migration_ready } => { is::<&Code>(error_code); is::<&Vec<ApiVersion>>(api_keys); is::<&i32>(throttle_time_ms); is::<&Vec<SupportedFeatureKey>>(supported_features); is::<&i64>(finalized_features_epoch); is::<&Vec<FinalizedFeatureKey>>(finalized_features); is::<&bool>(zk_migration_ready); } } }
fn f799() where ApiVersionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f800() where Response: From<ApiVersionsResponse> {}
fn f801(it: &Coordinator) { match it { Coordinator { key, node_id, host, port, error_code, error_message } => { is::<&String>(key); is::<&i32>(node_id); is::<&String>(host); is::<&i32>(port); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f802() where Coordinator: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f803(it: &Cursor) { match it { Cursor { topic_name, partition_index } => { is::<&String>(topic_name); is::<&i32>(partition_index); } } }
fn f804() where Cursor: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f805(it: &DescribeClusterBroker) { match it { DescribeClusterBroker { broker_id, host, port, rack, is_fenced } => { is::<&i32>(broker_id); is::<&String>(host); is::<&i32>(port); is::<&Option<String>>(rack); is::<&bool>(is_fenced); } } }
fn f806() where DescribeClusterBroker: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f807(it: &DescribeClusterRequest) { match it { DescribeClusterRequest { include_cluster_authorized_operations, endpoint_type, include_fenced_brokers } => { is::<&bool>(include_cluster_authorized_operations); is::<&i8>(endpoint_type); is::<&bool>(include_fenced_brokers); } } }
fn f808() where DescribeClusterRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f809() where Request: From<DescribeClusterRequest> {}
fn f810(it: &DescribeClusterResponse) { match it { DescribeClusterResponse { throttle_time_ms, error_code, error_message, endpoint_type, cluster_id, controller_id, brokers, cluster_authorized_operations } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i8>(endpoint_type); is::<&String>(cluster_id); is::<&i32>(controller_id); is::<&Vec<DescribeClusterBroker>>(brokers); is::<&i32>(cluster_authorized_operations); } } }
fn f811() where DescribeClusterResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f812() where Response: From<DescribeClusterResponse> {}
fn f813(it: &DescribeTopicPartitionsRequest) { match it { DescribeTopicPartitionsRequest { topics, response_partition_limit, cursor } => { is::<&Vec<TopicName>>(topics); is::<&i32>(response_partition_limit); is::<&Option<Cursor>>(cursor); } } }
fn f814() where DescribeTopicPartitionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f815() where Request: From<DescribeTopicPartitionsRequest> {}
fn f816(it: &DescribeTopicPartitionsResponse) { match it { DescribeTopicPartitionsResponse { throttle_time_ms, topics, next_cursor } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribedTopic>>(topics); is::<&Option<Cursor>>(next_cursor); } } }
fn f817() where DescribeTopicPartitionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f818() where Response: From<DescribeTopicPartitionsResponse> {}
fn f819(it: &DescribedPartition) { match it { DescribedPartition { error_code, partition_index, leader_id, leader_epoch, replica_nodes, isr_nodes, eligible_leader_replicas, last_known_elr, offline_replicas } => { is::<&Code>(error_code); is::<&i32>(partition_index); is::<&i32>(leader_id); is::<&i32>(leader_epoch); is::<&Vec<i32>>(replica_nodes); is::<&Vec<i32>>(isr_nodes); is::<&Option<Vec<i32>>>(eligible_leader_replicas); is::<&Option<Vec<i32>>>(last_known_elr); is::<&Vec<i32>>(offline_replicas); } } }
fn f820() where DescribedPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f821(it: &DescribedTopic) { match it { DescribedTopic { error_code, name, topic_id, is_internal, partitions, topic_authorized_operations } => { is::<&Code>(error_code); is::<&Option<String>>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&bool>(is_internal); is::<&Vec<DescribedPartition>>(partitions); is::<&i32>(topic_authorized_operations); } } }
fn f822() where DescribedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f823(it: &ElectLeadersRequest) { match it { ElectLeadersRequest { election_type, topic_partitions, timeout_ms } => { is::<&i8>(election_type); is::<&Option<Vec<TopicPartitions>>>(topic_partitions); is::<&i32>(timeout_ms); } } }
fn f824() where ElectLeadersRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f825() where Request: From<ElectLeadersRequest> {}
fn f826(it: &ElectLeadersResponse) { match it { ElectLeadersResponse { throttle_time_ms, error_code, replica_election_results } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<ReplicaElectionResult>>(replica_election_results); } } }
fn f827() where ElectLeadersResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f828() where Response: From<ElectLeadersResponse> {}
fn f829(it: &ElectedPartition) { match it { ElectedPartition { partition_id, error_code, error_message } => { is::<&i32>(partition_id); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f830() where ElectedPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f831(it: &FinalizedFeatureKey) { match it { FinalizedFeatureKey { name, max_version_level, min_version_level } => { is::<&String>(name); is::<&i16>(max_version_level); is::<&i16>(min_version_level); } } }
fn f832() where FinalizedFeatureKey: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f833(it: &FindCoordinatorRequest) { match it { FindCoordinatorRequest { key, key_type, coordinator_keys } => { is::<&String>(key); is::<&i8>(key_type); is::<&Vec<String>>(coordinator_keys); } } }
fn f834() where FindCoordinatorRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f835() where Request: From<FindCoordinatorRequest> {}
fn f836(it: &FindCoordinatorResponse) { match it { FindCoordinatorResponse { throttle_time_ms, error_code, error_message, node_id, host, port, coordinators } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i32>(node_id); is::<&String>(host); is::<&i32>(port); is::<&Vec<Coordinator>>(coordinators); } } }
fn f837() where FindCoordinatorResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f838() where Response: From<FindCoordinatorResponse> {}
fn f839(it: &ListPartitionReassignmentsRequest) { match it { ListPartitionReassignmentsRequest { timeout_ms, topics } => { is::<&i32>(timeout_ms); is::<&Option<Vec<ListPartitionReassignmentsTopics>>>(topics); } } }
fn f840() where ListPartitionReassignmentsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f841() where Request: From<ListPartitionReassignmentsRequest> {}
fn f842(it: &ListPartitionReassignmentsResponse) { match it { ListPartitionReassignmentsResponse { throttle_time_ms, error_code, error_message, topics } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<OngoingTopicReassignment>>(topics); } } }
fn f843() where ListPartitionReassignmentsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f844() where Response: From<ListPartitionReassignmentsResponse> {}
fn f845(it: &ListPartitionReassignmentsTopics) { match it { ListPartitionReassignmentsTopics { name, partition_indexes } => { is::<&String>(name); is::<&Vec<i32>>(partition_indexes); } } }
fn f846() where ListPartitionReassignmentsTopics: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f847(it: &ringlog_kafka::messages::MetadataRequest) { match it { ringlog_kafka::messages::MetadataRequest { topics, allow_auto_topic_creation, include_cluster_authorized_operations, include_topic_authorized_operations } => { is::<&Option<Vec<MetadataRequestTopic>>>(topics); is::<&bool>(allow_auto_topic_creation); is::<&bool>(include_cluster_authorized_operations); is::<&bool>(include_topic_authorized_operations); } } }
fn f848() where ringlog_kafka::messages::MetadataRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f849() where Request: From<ringlog_kafka::messages::MetadataRequest> {}
fn f850(it: &MetadataRequestTopic) { match it { MetadataRequestTopic { topic_id, name } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&Option<String>>(name); } } }
fn f851() where MetadataRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f852(it: &ringlog_kafka::messages::MetadataResponse) { match it { ringlog_kafka::messages::MetadataResponse { throttle_time_ms, brokers, cluster_id, controller_id, topics, cluster_authorized_operations, error_code } => { is::<&i32>(throttle_time_ms); is::<&Vec<NodeEndpoint>>(brokers); is::<&Option<String>>(cluster_id); is::<&i32>(controller_id); is::<&Vec<MetadataResponseTopic>>(topics); is::<&i32>(cluster_authorized_operations); is::<&Code>(error_code); } } }
fn f853() where ringlog_kafka::messages::MetadataResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f854() where Response: From<ringlog_kafka::messages::MetadataResponse> {}
fn f855(it: &MetadataResponsePartition) { match it { MetadataResponsePartition { error_code, partition_index, leader_id, leader_epoch, replica_nodes, isr_nodes, offline_replicas } => { is::<&Code>(error_code); is::<&i32>(partition_index); is::<&i32>(leader_id); is::<&i32>(leader_epoch); is::<&Vec<i32>>(replica_nodes); is::<&Vec<i32>>(isr_nodes); is::<&Vec<i32>>(offline_replicas); } } }
fn f856() where MetadataResponsePartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f857(it: &MetadataResponseTopic) { match it { MetadataResponseTopic { error_code, name, topic_id, is_internal, partitions, topic_authorized_operations } => { is::<&Code>(error_code); is::<&Option<String>>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&bool>(is_internal); is::<&Vec<MetadataResponsePartition>>(partitions); is::<&i32>(topic_authorized_operations); } } }
fn f858() where MetadataResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f859(it: &OngoingPartitionReassignment) { match it { OngoingPartitionReassignment { partition_index, replicas, adding_replicas, removing_replicas } => { is::<&i32>(partition_index); is::<&Vec<i32>>(replicas); is::<&Vec<i32>>(adding_replicas); is::<&Vec<i32>>(removing_replicas); } } }
fn f860() where OngoingPartitionReassignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f861(it: &OngoingTopicReassignment) { match it { OngoingTopicReassignment { name, partitions } => { is::<&String>(name); is::<&Vec<OngoingPartitionReassignment>>(partitions); } } }
fn f862() where OngoingTopicReassignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f863(it: &ReplicaElectionResult) { match it { ReplicaElectionResult { topic, partition_result } => { is::<&String>(topic); is::<&Vec<ElectedPartition>>(partition_result); } } }
fn f864() where ReplicaElectionResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f865(it: &SupportedFeatureKey) { match it { SupportedFeatureKey { name, min_version, max_version } => { is::<&String>(name); is::<&i16>(min_version); is::<&i16>(max_version); } } }
fn f866() where SupportedFeatureKey: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f867(it: &TopicName) { match it { TopicName { name } => { is::<&String>(name); } } }
fn f868() where TopicName: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f869(it: &TopicPartitions) { match it { TopicPartitions { topic, partitions } => { is::<&String>(topic); is::<&Vec<i32>>(partitions); } } }
fn f870() where TopicPartitions: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f871(it: &ConsumerAssignment) { match it { ConsumerAssignment { topic_partitions, .. } => { is::<&Vec<TopicIdPartitions>>(topic_partitions); } } }
fn f872() where ConsumerAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f873(it: &ConsumerGroupDescribeRequest) { match it { ConsumerGroupDescribeRequest { group_ids, include_authorized_operations, .. } => { is::<&Vec<String>>(group_ids); is::<&bool>(include_authorized_operations); } } }
fn f874() where ConsumerGroupDescribeRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraRequest> + ringlog_kafka::ExtraApiRequest + std::fmt::Debug {}
fn f875() where ExtraRequest: From<ConsumerGroupDescribeRequest> {}
fn f876(it: &ConsumerGroupDescribeResponse) { match it { ConsumerGroupDescribeResponse { throttle_time_ms, groups, .. } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribedConsumerGroup>>(groups); } } }
fn f877() where ConsumerGroupDescribeResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraResponse> + std::fmt::Debug {}
fn f878() where ExtraResponse: From<ConsumerGroupDescribeResponse> {}
fn f879(it: &ConsumerGroupHeartbeatRequest) { match it { ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch, instance_id, rack_id, rebalance_timeout_ms, subscribed_topic_names, subscribed_topic_regex, server_assignor, topic_partitions, .. } => { is::<&String>(group_id); is::<&String>(member_id); is::<&i32>(member_epoch); is::<&Option<String>>(instance_id); is::<&Option<String>>(rack_id); is::<&i32>(rebalance_timeout_ms); is::<&Option<Vec<String>>>(subscribed_topic_names); is::<&Option<String>>(subscribed_topic_regex); is::<&Option<String>>(server_assignor); is::<&Option<Vec<TopicIdPartitions>>>(topic_partitions); } } }
fn f880() where ConsumerGroupHeartbeatRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraRequest> + ringlog_kafka::ExtraApiRequest + std::fmt::Debug {}
fn f881() where ExtraRequest: From<ConsumerGroupHeartbeatRequest> {}
fn f882(it: &ConsumerGroupHeartbeatResponse) { match it { ConsumerGroupHeartbeatResponse { throttle_time_ms, error_code, error_message, member_id, member_epoch, heartbeat_interval_ms, assignment, .. } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Option<String>>(member_id); is::<&i32>(member_epoch); is::<&i32>(heartbeat_interval_ms); is::<&Option<ConsumerAssignment>>(assignment); } } }
fn f883() where ConsumerGroupHeartbeatResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraResponse> + std::fmt::Debug {}
fn f884() where ExtraResponse: From<ConsumerGroupHeartbeatResponse> {}
fn f885(it: &DescribedAssignedTopic) { match it { DescribedAssignedTopic { topic_id, topic_name, partitions, .. } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&String>(topic_name); is::<&Vec<i32>>(partitions); } } }
fn f886() where DescribedAssignedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f887(it: &DescribedAssignment) { match it { DescribedAssignment { topic_partitions, .. } => { is::<&Vec<DescribedAssignedTopic>>(topic_partitions); } } }
fn f888() where DescribedAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f889(it: &DescribedConsumer) { match it { DescribedConsumer { member_id, instance_id, rack_id, member_epoch, client_id, client_host, subscribed_topic_names, subscribed_topic_regex, assignment, target_assignment, member_type, .. } => { is::<&String>(member_id); is::<&Option<String>>(instance_id); is::<&Option<String>>(rack_id); is::<&i32>(member_epoch); is::<&String>(client_id); is::<&String>(client_host); is::<&Vec<String>>(subscribed_topic_names); is::<&Option<String>>(subscribed_topic_regex); is::<&DescribedAssignment>(assignment); is::<&DescribedAssignment>(target_assignment); is::<&i8>(member_type); } } }
fn f890() where DescribedConsumer: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f891(it: &DescribedConsumerGroup) { match it { DescribedConsumerGroup { error_code, error_message, group_id, group_state, group_epoch, assignment_epoch, assignor_name, members, authorized_operations, .. } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&String>(group_id); is::<&String>(group_state); is::<&i32>(group_epoch); is::<&i32>(assignment_epoch); is::<&String>(assignor_name); is::<&Vec<DescribedConsumer>>(members); is::<&i32>(authorized_operations); } } }
fn f892() where DescribedConsumerGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f893(it: &TopicIdPartitions) { match it { TopicIdPartitions { topic_id, partitions, .. } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<i32>>(partitions); } } }
fn f894() where TopicIdPartitions: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f895(it: &DeletableGroupResult) { match it { DeletableGroupResult { group_id, error_code, error_message } => { is::<&String>(group_id); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f896() where DeletableGroupResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f897(it: &DeleteGroupsRequest) { match it { DeleteGroupsRequest { groups_names } => { is::<&Vec<String>>(groups_names); } } }
fn f898() where DeleteGroupsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f899() where Request: From<DeleteGroupsRequest> {}
fn f900(it: &DeleteGroupsResponse) { match it { DeleteGroupsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<DeletableGroupResult>>(results); } } }
fn f901() where DeleteGroupsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f902() where Response: From<DeleteGroupsResponse> {}
fn f903(it: &DescribeGroupsRequest) { match it { DescribeGroupsRequest { groups, include_authorized_operations } => { is::<&Vec<String>>(groups); is::<&bool>(include_authorized_operations); } } }
fn f904() where DescribeGroupsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f905() where Request: From<DescribeGroupsRequest> {}
fn f906(it: &DescribeGroupsResponse) { match it { DescribeGroupsResponse { throttle_time_ms, groups } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribedGroup>>(groups); } } }
fn f907() where DescribeGroupsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f908() where Response: From<DescribeGroupsResponse> {}
fn f909(it: &DescribedGroup) { match it { DescribedGroup { error_code, error_message, group_id, group_state, protocol_type, protocol_data, members, authorized_operations } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&String>(group_id); is::<&String>(group_state); is::<&String>(protocol_type); is::<&String>(protocol_data); is::<&Vec<DescribedGroupMember>>(members); is::<&i32>(authorized_operations); } } }
fn f910() where DescribedGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f911(it: &DescribedGroupMember) { match it { DescribedGroupMember { member_id, group_instance_id, client_id, client_host, member_metadata, member_assignment } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&String>(client_id); is::<&String>(client_host); is::<&Vec<u8>>(member_metadata); is::<&Vec<u8>>(member_assignment); } } }
fn f912() where DescribedGroupMember: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f913(it: &HeartbeatRequest) { match it { HeartbeatRequest { group_id, generation_id, member_id, group_instance_id } => { is::<&String>(group_id); is::<&i32>(generation_id); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); } } }
fn f914() where HeartbeatRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f915() where Request: From<HeartbeatRequest> {}
fn f916(it: &HeartbeatResponse) { match it { HeartbeatResponse { throttle_time_ms, error_code } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); } } }
fn f917() where HeartbeatResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f918() where Response: From<HeartbeatResponse> {}
fn f919(it: &JoinGroupRequest) { match it { JoinGroupRequest { group_id, session_timeout_ms, rebalance_timeout_ms, member_id, group_instance_id, protocol_type, protocols, reason } => { is::<&String>(group_id); is::<&i32>(session_timeout_ms); is::<&i32>(rebalance_timeout_ms); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&String>(protocol_type); is::<&Vec<JoinGroupRequestProtocol>>(protocols); is::<&Option<String>>(reason); } } }
fn f920() where JoinGroupRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f921() where Request: From<JoinGroupRequest> {}
fn f922(it: &JoinGroupRequestProtocol) { match it { JoinGroupRequestProtocol { name, metadata } => { is::<&String>(name); is::<&Vec<u8>>(metadata); } } }
fn f923() where JoinGroupRequestProtocol: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f924(it: &JoinGroupResponse) { match it { JoinGroupResponse { throttle_time_ms, error_code, generation_id, protocol_type, protocol_name, leader, skip_assignment, member_id, members } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&i32>(generation_id); is::<&Option<String>>(protocol_type); is::<&Option<String>>(protocol_name); is::<&String>(leader); is::<&bool>(skip_assignment); is::<&String>(member_id); is::<&Vec<JoinGroupResponseMember>>(members); } } }
fn f925() where JoinGroupResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f926() where Response: From<JoinGroupResponse> {}
fn f927(it: &JoinGroupResponseMember) { match it { JoinGroupResponseMember { member_id, group_instance_id, metadata } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Vec<u8>>(metadata); } } }
fn f928() where JoinGroupResponseMember: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f929(it: &LeaveGroupRequest) { match it { LeaveGroupRequest { group_id, member_id, members } => { is::<&String>(group_id); is::<&String>(member_id); is::<&Vec<MemberIdentity>>(members); } } }
fn f930() where LeaveGroupRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f931() where Request: From<LeaveGroupRequest> {}
fn f932(it: &LeaveGroupResponse) { match it { LeaveGroupResponse { throttle_time_ms, error_code, members } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<MemberResponse>>(members); } } }
fn f933() where LeaveGroupResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f934() where Response: From<LeaveGroupResponse> {}
fn f935(it: &ListGroupsRequest) { match it { ListGroupsRequest { states_filter, types_filter } => { is::<&Vec<String>>(states_filter); is::<&Vec<String>>(types_filter); } } }
fn f936() where ListGroupsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f937() where Request: From<ListGroupsRequest> {}
fn f938(it: &ListGroupsResponse) { match it { ListGroupsResponse { throttle_time_ms, error_code, groups } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<ListedGroup>>(groups); } } }
fn f939() where ListGroupsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f940() where Response: From<ListGroupsResponse> {}
fn f941(it: &ListedGroup) { match it { ListedGroup { group_id, protocol_type, group_state, group_type } => { is::<&String>(group_id); is::<&String>(protocol_type); is::<&String>(group_state); is::<&String>(group_type); } } }
fn f942() where ListedGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f943(it: &MemberIdentity) { match it { MemberIdentity { member_id, group_instance_id, reason } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Option<String>>(reason); } } }
fn f944() where MemberIdentity: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f945(it: &MemberResponse) { match it { MemberResponse { member_id, group_instance_id, error_code } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Code>(error_code); } } }
fn f946() where MemberResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f947(it: &OffsetCommitRequest) { match it { OffsetCommitRequest { group_id, generation_id_or_member_epoch, member_id, group_instance_id, retention_time_ms, topics } => { is::<&String>(group_id); is::<&i32>(generation_id_or_member_epoch); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&i64>(retention_time_ms); is::<&Vec<OffsetCommitRequestTopic>>(topics); } } }
fn f948() where OffsetCommitRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f949() where Request: From<OffsetCommitRequest> {}
fn f950(it: &OffsetCommitRequestPartition) { match it { OffsetCommitRequestPartition { partition_index, committed_offset, committed_leader_epoch, committed_metadata } => { is::<&i32>(partition_index); is::<&i64>(committed_offset); is::<&i32>(committed_leader_epoch); is::<&Option<String>>(committed_metadata); } } }
fn f951() where OffsetCommitRequestPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f952(it: &OffsetCommitRequestTopic) { match it { OffsetCommitRequestTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<OffsetCommitRequestPartition>>(partitions); } } }
fn f953() where OffsetCommitRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f954(it: &OffsetCommitResponse) { match it { OffsetCommitResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<OffsetCommitResponseTopic>>(topics); } } }
fn f955() where OffsetCommitResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f956() where Response: From<OffsetCommitResponse> {}
fn f957(it: &OffsetCommitResponsePartition) { match it { OffsetCommitResponsePartition { partition_index, error_code } => { is::<&i32>(partition_index); is::<&Code>(error_code); } } }
fn f958() where OffsetCommitResponsePartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f959(it: &OffsetCommitResponseTopic) { match it { OffsetCommitResponseTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<OffsetCommitResponsePartition>>(partitions); } } }
fn f960() where OffsetCommitResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f961(it: &OffsetDeleteRequest) { match it { OffsetDeleteRequest { group_id, topics } => { is::<&String>(group_id); is::<&Vec<OffsetDeleteRequestTopic>>(topics); } } }
fn f962() where OffsetDeleteRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f963() where Request: From<OffsetDeleteRequest> {}
fn f964(it: &OffsetDeleteRequestPartition) { match it { OffsetDeleteRequestPartition { partition_index } => { is::<&i32>(partition_index); } } }
fn f965() where OffsetDeleteRequestPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f966(it: &OffsetDeleteRequestTopic) { match it { OffsetDeleteRequestTopic { name, partitions } => { is::<&String>(name); is::<&Vec<OffsetDeleteRequestPartition>>(partitions); } } }
fn f967() where OffsetDeleteRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f968(it: &OffsetDeleteResponse) { match it { OffsetDeleteResponse { error_code, throttle_time_ms, topics } => { is::<&Code>(error_code); is::<&i32>(throttle_time_ms); is::<&Vec<OffsetDeleteResponseTopic>>(topics); } } }
fn f969() where OffsetDeleteResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f970() where Response: From<OffsetDeleteResponse> {}
fn f971(it: &OffsetDeleteResponsePartition) { match it { OffsetDeleteResponsePartition { partition_index, error_code } => { is::<&i32>(partition_index); is::<&Code>(error_code); } } }
fn f972() where OffsetDeleteResponsePartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f973(it: &OffsetDeleteResponseTopic) { match it { OffsetDeleteResponseTopic { name, partitions } => { is::<&String>(name); is::<&Vec<OffsetDeleteResponsePartition>>(partitions); } } }
fn f974() where OffsetDeleteResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f975(it: &OffsetFetchRequest) { match it { OffsetFetchRequest { group_id, topics, groups, require_stable } => { is::<&String>(group_id); is::<&Option<Vec<OffsetFetchRequestTopic>>>(topics); is::<&Vec<OffsetFetchRequestGroup>>(groups); is::<&bool>(require_stable); } } }
fn f976() where OffsetFetchRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f977() where Request: From<OffsetFetchRequest> {}
fn f978(it: &OffsetFetchRequestGroup) { match it { OffsetFetchRequestGroup { group_id, member_id, member_epoch, topics } => { is::<&String>(group_id); is::<&Option<String>>(member_id); is::<&i32>(member_epoch); is::<&Option<Vec<OffsetFetchRequestTopic>>>(topics); } } }
fn f979() where OffsetFetchRequestGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f980(it: &OffsetFetchRequestTopic) { match it { OffsetFetchRequestTopic { name, topic_id, partition_indexes } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<i32>>(partition_indexes); } } }
fn f981() where OffsetFetchRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f982(it: &OffsetFetchResponse) { match it { OffsetFetchResponse { throttle_time_ms, topics, error_code, groups } => { is::<&i32>(throttle_time_ms); is::<&Vec<OffsetFetchResponseTopic>>(topics); is::<&Code>(error_code); is::<&Vec<OffsetFetchResponseGroup>>(groups); } } }
fn f983() where OffsetFetchResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f984() where Response: From<OffsetFetchResponse> {}
fn f985(it: &OffsetFetchResponseGroup) { match it { OffsetFetchResponseGroup { group_id, topics, error_code } => { is::<&String>(group_id); is::<&Vec<OffsetFetchResponseTopic>>(topics); is::<&Code>(error_code); } } }
fn f986() where OffsetFetchResponseGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f987(it: &OffsetFetchResponsePartition) { match it { OffsetFetchResponsePartition { partition_index, committed_offset, committed_leader_epoch, metadata, error_code } => { is::<&i32>(partition_index); is::<&i64>(committed_offset); is::<&i32>(committed_leader_epoch); is::<&Option<String>>(metadata); is::<&Code>(error_code); } } }
fn f988() where OffsetFetchResponsePartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f989(it: &OffsetFetchResponseTopic) { match it { OffsetFetchResponseTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<OffsetFetchResponsePartition>>(partitions); } } }
fn f990() where OffsetFetchResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f991(it: &SyncGroupRequest) { match it { SyncGroupRequest { group_id, generation_id, member_id, group_instance_id, protocol_type, protocol_name, assignments } => { is::<&String>(group_id); is::<&i32>(generation_id); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Option<String>>(protocol_type); is::<&Option<String>>(protocol_name); is::<&Vec<SyncGroupRequestAssignment>>(assignments); } } }
fn f992() where SyncGroupRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f993() where Request: From<SyncGroupRequest> {}
fn f994(it: &SyncGroupRequestAssignment) { match it { SyncGroupRequestAssignment { member_id, assignment } => { is::<&String>(member_id); is::<&Vec<u8>>(assignment); } } }
fn f995() where SyncGroupRequestAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f996(it: &SyncGroupResponse) { match it { SyncGroupResponse { throttle_time_ms, error_code, protocol_type, protocol_name, assignment } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(protocol_type); is::<&Option<String>>(protocol_name); is::<&Vec<u8>>(assignment); } } }
fn f997() where SyncGroupResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f998() where Response: From<SyncGroupResponse> {}
fn f999(it: &DeleteRecordsPartition) { match it { DeleteRecordsPartition { partition_index, offset } => { is::<&i32>(partition_index); is::<&i64>(offset); } } }
fn f1000() where DeleteRecordsPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1001(it: &DeleteRecordsPartitionResult) { match it { DeleteRecordsPartitionResult { partition_index, low_watermark, error_code } => { is::<&i32>(partition_index); is::<&i64>(low_watermark); is::<&Code>(error_code); } } }
fn f1002() where DeleteRecordsPartitionResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1003(it: &ringlog_kafka::messages::DeleteRecordsRequest) { match it { ringlog_kafka::messages::DeleteRecordsRequest { topics, timeout_ms } => { is::<&Vec<DeleteRecordsTopic>>(topics); is::<&i32>(timeout_ms); } } }
fn f1004() where ringlog_kafka::messages::DeleteRecordsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1005() where Request: From<ringlog_kafka::messages::DeleteRecordsRequest> {}
fn f1006(it: &ringlog_kafka::messages::DeleteRecordsResponse) { match it { ringlog_kafka::messages::DeleteRecordsResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<DeleteRecordsTopicResult>>(topics); } } }
fn f1007() where ringlog_kafka::messages::DeleteRecordsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1008() where Response: From<ringlog_kafka::messages::DeleteRecordsResponse> {}
fn f1009(it: &DeleteRecordsTopic) { match it { DeleteRecordsTopic { name, partitions } => { is::<&String>(name); is::<&Vec<DeleteRecordsPartition>>(partitions); } } }
fn f1010() where DeleteRecordsTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1011(it: &DeleteRecordsTopicResult) { match it { DeleteRecordsTopicResult { name, partitions } => { is::<&String>(name); is::<&Vec<DeleteRecordsPartitionResult>>(partitions); } } }
fn f1012() where DeleteRecordsTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1013(it: &DescribeProducersRequest) { match it { DescribeProducersRequest { topics } => { is::<&Vec<ProducersRequestTopic>>(topics); } } }
fn f1014() where DescribeProducersRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1015() where Request: From<DescribeProducersRequest> {}
fn f1016(it: &DescribeProducersResponse) { match it { DescribeProducersResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<TopicProducers>>(topics); } } }
fn f1017() where DescribeProducersResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1018() where Response: From<DescribeProducersResponse> {}
fn f1019(it: &EpochEndOffset) { match it { EpochEndOffset { error_code, partition, leader_epoch, end_offset } => { is::<&Code>(error_code); is::<&i32>(partition); is::<&i32>(leader_epoch); is::<&i64>(end_offset); } } }
fn f1020() where EpochEndOffset: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1021(it: &ListOffsetsPartition) { match it { ListOffsetsPartition { partition_index, current_leader_epoch, timestamp } => { is::<&i32>(partition_index); is::<&i32>(current_leader_epoch); is::<&i64>(timestamp); } } }
fn f1022() where ListOffsetsPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1023(it: &ListOffsetsPartitionResponse) { match it { ListOffsetsPartitionResponse { partition_index, error_code, timestamp, offset, leader_epoch } => { is::<&i32>(partition_index); is::<&Code>(error_code); is::<&i64>(timestamp); is::<&i64>(offset); is::<&i32>(leader_epoch); } } }
fn f1024() where ListOffsetsPartitionResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1025(it: &ringlog_kafka::messages::ListOffsetsRequest) { match it { ringlog_kafka::messages::ListOffsetsRequest { replica_id, isolation_level, topics, timeout_ms } => { is::<&i32>(replica_id); is::<&i8>(isolation_level); is::<&Vec<ListOffsetsTopic>>(topics); is::<&i32>(timeout_ms); } } }
fn f1026() where ringlog_kafka::messages::ListOffsetsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1027() where Request: From<ringlog_kafka::messages::ListOffsetsRequest> {}
fn f1028(it: &ringlog_kafka::messages::ListOffsetsResponse) { match it { ringlog_kafka::messages::ListOffsetsResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<ListOffsetsTopicResponse>>(topics); } } }
fn f1029() where ringlog_kafka::messages::ListOffsetsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1030() where Response: From<ringlog_kafka::messages::ListOffsetsResponse> {}
fn f1031(it: &ListOffsetsTopic) { match it { ListOffsetsTopic { name, partitions } => { is::<&String>(name); is::<&Vec<ListOffsetsPartition>>(partitions); } } }
fn f1032() where ListOffsetsTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1033(it: &ListOffsetsTopicResponse) { match it { ListOffsetsTopicResponse { name, partitions } => { is::<&String>(name); is::<&Vec<ListOffsetsPartitionResponse>>(partitions); } } }
fn f1034() where ListOffsetsTopicResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1035(it: &OffsetForLeaderEpochRequest) { match it { OffsetForLeaderEpochRequest { replica_id, topics } => { is::<&i32>(replica_id); is::<&Vec<OffsetForLeaderTopic>>(topics); } } }
fn f1036() where OffsetForLeaderEpochRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1037() where Request: From<OffsetForLeaderEpochRequest> {}
fn f1038(it: &OffsetForLeaderEpochResponse) { match it { OffsetForLeaderEpochResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<OffsetForLeaderTopicResult>>(topics); } } }
fn f1039() where OffsetForLeaderEpochResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1040() where Response: From<OffsetForLeaderEpochResponse> {}
fn f1041(it: &OffsetForLeaderPartition) { match it { OffsetForLeaderPartition { partition, current_leader_epoch, leader_epoch } => { is::<&i32>(partition); is::<&i32>(current_leader_epoch); is::<&i32>(leader_epoch); } } }
fn f1042() where OffsetForLeaderPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1043(it: &OffsetForLeaderTopic) { match it { OffsetForLeaderTopic { topic, partitions } => { is::<&String>(topic); is::<&Vec<OffsetForLeaderPartition>>(partitions); } } }
fn f1044() where OffsetForLeaderTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1045(it: &OffsetForLeaderTopicResult) { match it { OffsetForLeaderTopicResult { topic, partitions } => { is::<&String>(topic); is::<&Vec<EpochEndOffset>>(partitions); } } }
fn f1046() where OffsetForLeaderTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1047(it: &PartitionProducers) { match it { PartitionProducers { partition_index, error_code, error_message, active_producers } => { is::<&i32>(partition_index); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<ProducerState>>(active_producers); } } }
fn f1048() where PartitionProducers: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1049(it: &ProducerState) { match it { ProducerState { producer_id, producer_epoch, last_sequence, last_timestamp, coordinator_epoch, current_txn_start_offset } => { is::<&i64>(producer_id); is::<&i32>(producer_epoch); is::<&i32>(last_sequence); is::<&i64>(last_timestamp); is::<&i32>(coordinator_epoch); is::<&i64>(current_txn_start_offset); } } }
fn f1050() where ProducerState: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1051(it: &ProducersRequestTopic) { match it { ProducersRequestTopic { name, partition_indexes } => { is::<&String>(name); is::<&Vec<i32>>(partition_indexes); } } }
fn f1052() where ProducersRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1053(it: &TopicProducers) { match it { TopicProducers { name, partitions } => { is::<&String>(name); is::<&Vec<PartitionProducers>>(partitions); } } }
fn f1054() where TopicProducers: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1055(it: &ringlog_kafka::messages::AbortedTransaction) { match it { ringlog_kafka::messages::AbortedTransaction { producer_id, first_offset } => { is::<&i64>(producer_id); is::<&i64>(first_offset); } } }
fn f1056() where ringlog_kafka::messages::AbortedTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1057(it: &BatchIndexAndErrorMessage) { match it { BatchIndexAndErrorMessage { batch_index, batch_index_error_message } => { is::<&i32>(batch_index); is::<&Option<String>>(batch_index_error_message); } } }
fn f1058() where BatchIndexAndErrorMessage: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1059(it: &DivergingEpoch) { match it { DivergingEpoch { epoch, end_offset } => { is::<&i32>(epoch); is::<&i64>(end_offset); } } }
fn f1060() where DivergingEpoch: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1061(it: &FetchPartition) { match it { FetchPartition { partition, current_leader_epoch, fetch_offset, last_fetched_epoch, log_start_offset, partition_max_bytes, replica_directory_id, high_watermark } => { is::<&i32>(partition); is::<&i32>(current_leader_epoch); is::<&i64>(fetch_offset); is::<&i32>(last_fetched_epoch); is::<&i64>(log_start_offset); is::<&i32>(partition_max_bytes); is::<&[u8; 16]>(replica_directory_id); is::<&i64>(high_watermark); } } }
fn f1062() where FetchPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1063(it: &ringlog_kafka::messages::FetchRequest) { match it { ringlog_kafka::messages::FetchRequest { cluster_id, replica_id, replica_state, max_wait_ms, min_bytes, max_bytes, isolation_level, session_id, session_epoch, topics, forgotten_topics_data, rack_id } => { is::<&Option<String>>(cluster_id); is::<&i32>(replica_id); is::<&ReplicaState>(replica_state); is::<&i32>(max_wait_ms); is::<&i32>(min_bytes); is::<&i32>(max_bytes); is::<&i8>(isolation_level); is::<&i32>(session_id); is::<&i32>(session_epoch); is::<&Vec<FetchTopic>>(topics); is::<&Vec<ForgottenTopic>>(forgotten_topics_data); is::<&String>(rack_id); } } }
fn f1064() where ringlog_kafka::messages::FetchRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1065() where Request: From<ringlog_kafka::messages::FetchRequest> {}
fn f1066(it: &ringlog_kafka::messages::FetchResponse) { match it { ringlog_kafka::messages::FetchResponse { throttle_time_ms, error_code, session_id, responses, node_endpoints } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&i32>(session_id); is::<&Vec<FetchedTopic>>(responses); is::<&Vec<NodeEndpoint>>(node_endpoints); } } }
fn f1067() where ringlog_kafka::messages::FetchResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1068() where Response: From<ringlog_kafka::messages::FetchResponse> {}
fn f1069(it: &FetchTopic) { match it { FetchTopic { topic, topic_id, partitions } => { is::<&String>(topic); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<FetchPartition>>(partitions); } } }
fn f1070() where FetchTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1071(it: &FetchedPartition) { match it { FetchedPartition { partition_index, error_code, high_watermark, last_stable_offset, log_start_offset, diverging_epoch, current_leader, snapshot_id, aborted_transactions, preferred_read_replica, records } => { is::<&i32>(partition_index); is::<&Code>(error_code); is::<&i64>(high_watermark); is::<&i64>(last_stable_offset); is::<&i64>(log_start_offset); is::<&DivergingEpoch>(diverging_epoch); is::<&LeaderIdAndEpoch>(current_leader); is::<&SnapshotId>(snapshot_id); is::<&Option<Vec<ringlog_kafka::messages::AbortedTransaction>>>(aborted_transactions); is::<&i32>(preferred_read_replica); is::<&RecordsRange>(records); } } }
fn f1072() where FetchedPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1073(it: &FetchedTopic) { match it { FetchedTopic { topic, topic_id, partitions } => { is::<&String>(topic); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<FetchedPartition>>(partitions); } } }
fn f1074() where FetchedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1075(it: &ForgottenTopic) { match it { ForgottenTopic { topic, topic_id, partitions } => { is::<&String>(topic); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<i32>>(partitions); } } }
fn f1076() where ForgottenTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1077(it: &InitProducerIdRequest) { match it { InitProducerIdRequest { transactional_id, transaction_timeout_ms, producer_id, producer_epoch } => { is::<&Option<String>>(transactional_id); is::<&i32>(transaction_timeout_ms); is::<&i64>(producer_id); is::<&i16>(producer_epoch); } } }
fn f1078() where InitProducerIdRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1079() where Request: From<InitProducerIdRequest> {}
fn f1080(it: &InitProducerIdResponse) { match it { InitProducerIdResponse { throttle_time_ms, error_code, producer_id, producer_epoch } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&i64>(producer_id); is::<&i16>(producer_epoch); } } }
fn f1081() where InitProducerIdResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1082() where Response: From<InitProducerIdResponse> {}
fn f1083(it: &LeaderIdAndEpoch) { match it { LeaderIdAndEpoch { leader_id, leader_epoch } => { is::<&i32>(leader_id); is::<&i32>(leader_epoch); } } }
fn f1084() where LeaderIdAndEpoch: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1085(it: &NodeEndpoint) { match it { NodeEndpoint { node_id, host, port, rack } => { is::<&i32>(node_id); is::<&String>(host); is::<&i32>(port); is::<&Option<String>>(rack); } } }
fn f1086() where NodeEndpoint: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1087(it: &PartitionProduceData) { match it { PartitionProduceData { index, records } => { is::<&i32>(index); is::<&RecordsRange>(records); } } }
fn f1088() where PartitionProduceData: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1089(it: &PartitionProduceResponse) { match it { PartitionProduceResponse { index, error_code, base_offset, log_append_time_ms, log_start_offset, record_errors, error_message, current_leader } => { is::<&i32>(index); is::<&Code>(error_code); is::<&i64>(base_offset); is::<&i64>(log_append_time_ms); is::<&i64>(log_start_offset); is::<&Vec<BatchIndexAndErrorMessage>>(record_errors); is::<&Option<String>>(error_message); is::<&LeaderIdAndEpoch>(current_leader); } } }
fn f1090() where PartitionProduceResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1091(it: &ringlog_kafka::messages::ProduceRequest) { match it { ringlog_kafka::messages::ProduceRequest { transactional_id, acks, timeout_ms, topic_data } => { is::<&Option<String>>(transactional_id); is::<&i16>(acks); is::<&i32>(timeout_ms); is::<&Vec<TopicProduceData>>(topic_data); } } }
fn f1092() where ringlog_kafka::messages::ProduceRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1093() where Request: From<ringlog_kafka::messages::ProduceRequest> {}
fn f1094(it: &ringlog_kafka::messages::ProduceResponse) { match it { ringlog_kafka::messages::ProduceResponse { responses, throttle_time_ms, node_endpoints } => { is::<&Vec<TopicProduceResponse>>(responses); is::<&i32>(throttle_time_ms); is::<&Vec<NodeEndpoint>>(node_endpoints); } } }
fn f1095() where ringlog_kafka::messages::ProduceResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1096() where Response: From<ringlog_kafka::messages::ProduceResponse> {}
fn f1097(it: &ReplicaState) { match it { ReplicaState { replica_id, replica_epoch } => { is::<&i32>(replica_id); is::<&i64>(replica_epoch); } } }
fn f1098() where ReplicaState: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1099(it: &SnapshotId) { match it { SnapshotId { end_offset, epoch } => { is::<&i64>(end_offset); is::<&i32>(epoch); } } }
fn f1100() where SnapshotId: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1101(it: &TopicProduceData) { match it { TopicProduceData { name, topic_id, partition_data } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<PartitionProduceData>>(partition_data); } } }
fn f1102() where TopicProduceData: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1103(it: &TopicProduceResponse) { match it { TopicProduceResponse { name, topic_id, partition_responses } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<PartitionProduceResponse>>(partition_responses); } } }
fn f1104() where TopicProduceResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1105(it: &AclCreation) { match it { AclCreation { resource_type, resource_name, resource_pattern_type, principal, host, operation, permission_type } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&i8>(resource_pattern_type); is::<&String>(principal); is::<&String>(host); is::<&i8>(operation); is::<&i8>(permission_type); } } }
fn f1106() where AclCreation: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1107(it: &AclCreationResult) { match it { AclCreationResult { error_code, error_message } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f1108() where AclCreationResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1109(it: &AclDescription) { match it { AclDescription { principal, host, operation, permission_type } => { is::<&String>(principal); is::<&String>(host); is::<&i8>(operation); is::<&i8>(permission_type); } } }
fn f1110() where AclDescription: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1111(it: &AlterUserScramCredentialsRequest) { match it { AlterUserScramCredentialsRequest { deletions, upsertions } => { is::<&Vec<ScramCredentialDeletion>>(deletions); is::<&Vec<ScramCredentialUpsertion>>(upsertions); } } }
fn f1112() where AlterUserScramCredentialsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1113() where Request: From<AlterUserScramCredentialsRequest> {}
fn f1114(it: &AlterUserScramCredentialsResponse) { match it { AlterUserScramCredentialsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<AlterUserScramCredentialsResult>>(results); } } }
fn f1115() where AlterUserScramCredentialsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1116() where Response: From<AlterUserScramCredentialsResponse> {}
fn f1117(it: &AlterUserScramCredentialsResult) { match it { AlterUserScramCredentialsResult { user, error_code, error_message } => { is::<&String>(user); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f1118() where AlterUserScramCredentialsResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1119(it: &CreateAclsRequest) { match it { CreateAclsRequest { creations } => { is::<&Vec<AclCreation>>(creations); } } }
fn f1120() where CreateAclsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1121() where Request: From<CreateAclsRequest> {}
fn f1122(it: &CreateAclsResponse) { match it { CreateAclsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<AclCreationResult>>(results); } } }
fn f1123() where CreateAclsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1124() where Response: From<CreateAclsResponse> {}
fn f1125(it: &CredentialInfo) { match it { CredentialInfo { mechanism, iterations } => { is::<&i8>(mechanism); is::<&i32>(iterations); } } }
fn f1126() where CredentialInfo: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1127(it: ringlog_kafka::messages::DeleteAclsFilter) { is::<DescribeAclsRequest>(it) }
fn f1128(it: &DeleteAclsFilterResult) { match it { DeleteAclsFilterResult { error_code, error_message, matching_acls } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<DeleteAclsMatchingAcl>>(matching_acls); } } }
fn f1129() where DeleteAclsFilterResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1130(it: &DeleteAclsMatchingAcl) { match it { DeleteAclsMatchingAcl { error_code, error_message, resource_type, resource_name, pattern_type, principal, host, operation, permission_type } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i8>(resource_type); is::<&String>(resource_name); is::<&i8>(pattern_type); is::<&String>(principal); is::<&String>(host); is::<&i8>(operation); is::<&i8>(permission_type); } } }
fn f1131() where DeleteAclsMatchingAcl: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1132(it: &DeleteAclsRequest) { match it { DeleteAclsRequest { filters } => { is::<&Vec<ringlog_kafka::messages::DeleteAclsFilter>>(filters); } } }
fn f1133() where DeleteAclsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1134() where Request: From<DeleteAclsRequest> {}
fn f1135(it: &DeleteAclsResponse) { match it { DeleteAclsResponse { throttle_time_ms, filter_results } => { is::<&i32>(throttle_time_ms); is::<&Vec<DeleteAclsFilterResult>>(filter_results); } } }
fn f1136() where DeleteAclsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1137() where Response: From<DeleteAclsResponse> {}
fn f1138(it: &DescribeAclsRequest) { match it { DescribeAclsRequest { resource_type_filter, resource_name_filter, pattern_type_filter, principal_filter, host_filter, operation, permission_type } => { is::<&i8>(resource_type_filter); is::<&Option<String>>(resource_name_filter); is::<&i8>(pattern_type_filter); is::<&Option<String>>(principal_filter); is::<&Option<String>>(host_filter); is::<&i8>(operation); is::<&i8>(permission_type); } } }
fn f1139() where DescribeAclsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1140() where Request: From<DescribeAclsRequest> {}
fn f1141(it: &DescribeAclsResource) { match it { DescribeAclsResource { resource_type, resource_name, pattern_type, acls } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&i8>(pattern_type); is::<&Vec<AclDescription>>(acls); } } }
fn f1142() where DescribeAclsResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1143(it: &DescribeAclsResponse) { match it { DescribeAclsResponse { throttle_time_ms, error_code, error_message, resources } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<DescribeAclsResource>>(resources); } } }
fn f1144() where DescribeAclsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1145() where Response: From<DescribeAclsResponse> {}
fn f1146(it: &DescribeClientQuotasRequest) { match it { DescribeClientQuotasRequest { components, strict } => { is::<&Vec<QuotaFilter>>(components); is::<&bool>(strict); } } }
fn f1147() where DescribeClientQuotasRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1148() where Request: From<DescribeClientQuotasRequest> {}
fn f1149(it: &DescribeClientQuotasResponse) { match it { DescribeClientQuotasResponse { throttle_time_ms, error_code, error_message, entries } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Option<Vec<QuotaEntry>>>(entries); } } }
fn f1150() where DescribeClientQuotasResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1151() where Response: From<DescribeClientQuotasResponse> {}
fn f1152(it: &DescribeUserScramCredentialsRequest) { match it { DescribeUserScramCredentialsRequest { users } => { is::<&Option<Vec<UserName>>>(users); } } }
fn f1153() where DescribeUserScramCredentialsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1154() where Request: From<DescribeUserScramCredentialsRequest> {}
fn f1155(it: &DescribeUserScramCredentialsResponse) { match it { DescribeUserScramCredentialsResponse { throttle_time_ms, error_code, error_message, results } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<DescribeUserScramCredentialsResult>>(results); } } }
fn f1156() where DescribeUserScramCredentialsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1157() where Response: From<DescribeUserScramCredentialsResponse> {}
fn f1158(it: &DescribeUserScramCredentialsResult) { match it { DescribeUserScramCredentialsResult { user, error_code, error_message, credential_infos } => { is::<&String>(user); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<CredentialInfo>>(credential_infos); } } }
fn f1159() where DescribeUserScramCredentialsResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1160(it: &QuotaEntity) { match it { QuotaEntity { entity_type, entity_name } => { is::<&String>(entity_type); is::<&Option<String>>(entity_name); } } }
fn f1161() where QuotaEntity: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1162(it: &QuotaEntry) { match it { QuotaEntry { entity, values } => { is::<&Vec<QuotaEntity>>(entity); is::<&Vec<QuotaValue>>(values); } } }
fn f1163() where QuotaEntry: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1164(it: &QuotaFilter) { match it { QuotaFilter { entity_type, match_type, r#match } => { is::<&String>(entity_type); is::<&i8>(match_type); is::<&Option<String>>(r#match); } } }
fn f1165() where QuotaFilter: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1166(it: &QuotaValue) { match it { QuotaValue { key, float64_bits } => { is::<&String>(key); is::<&i64>(float64_bits); } } }
fn f1167() where QuotaValue: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1168(it: &SaslAuthenticateRequest) { match it { SaslAuthenticateRequest { auth_bytes } => { is::<&SecretBytes>(auth_bytes); } } }
fn f1169() where SaslAuthenticateRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1170() where Request: From<SaslAuthenticateRequest> {}
fn f1171(it: &SaslAuthenticateResponse) { match it { SaslAuthenticateResponse { error_code, error_message, auth_bytes, session_lifetime_ms } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&SecretBytes>(auth_bytes); is::<&i64>(session_lifetime_ms); } } }
fn f1172() where SaslAuthenticateResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1173() where Response: From<SaslAuthenticateResponse> {}
fn f1174(it: &SaslHandshakeRequest) { match it { SaslHandshakeRequest { mechanism } => { is::<&String>(mechanism); } } }
fn f1175() where SaslHandshakeRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1176() where Request: From<SaslHandshakeRequest> {}
fn f1177(it: &SaslHandshakeResponse) { match it { SaslHandshakeResponse { error_code, mechanisms } => { is::<&Code>(error_code); is::<&Vec<String>>(mechanisms); } } }
fn f1178() where SaslHandshakeResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1179() where Response: From<SaslHandshakeResponse> {}
fn f1180(it: &ScramCredentialDeletion) { match it { ScramCredentialDeletion { name, mechanism } => { is::<&String>(name); is::<&i8>(mechanism); } } }
fn f1181() where ScramCredentialDeletion: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1182(it: &ScramCredentialUpsertion) { match it { ScramCredentialUpsertion { name, mechanism, iterations, salt, salted_password } => { is::<&String>(name); is::<&i8>(mechanism); is::<&i32>(iterations); is::<&Vec<u8>>(salt); is::<&SecretBytes>(salted_password); } } }
fn f1183() where ScramCredentialUpsertion: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1184(it: &UserName) { match it { UserName { name } => { is::<&String>(name); } } }
fn f1185() where UserName: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1186(it: &ShareGroupHeartbeatRequest) { match it { ShareGroupHeartbeatRequest { group_id, member_id, member_epoch, rack_id, subscribed_topic_names, .. } => { is::<&String>(group_id); is::<&String>(member_id); is::<&i32>(member_epoch); is::<&Option<String>>(rack_id); is::<&Option<Vec<String>>>(subscribed_topic_names); } } }
fn f1187() where ShareGroupHeartbeatRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraRequest> + ringlog_kafka::ExtraApiRequest + std::fmt::Debug {}
fn f1188() where ExtraRequest: From<ShareGroupHeartbeatRequest> {}
fn f1189(it: &ShareGroupHeartbeatResponse) { match it { ShareGroupHeartbeatResponse { throttle_time_ms, error_code, error_message, member_id, member_epoch, heartbeat_interval_ms, assignment, .. } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Option<String>>(member_id); is::<&i32>(member_epoch); is::<&i32>(heartbeat_interval_ms); is::<&Option<ConsumerAssignment>>(assignment); } } }
fn f1190() where ShareGroupHeartbeatResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraResponse> + std::fmt::Debug {}
fn f1191() where ExtraResponse: From<ShareGroupHeartbeatResponse> {}
fn f1192(it: &AddOffsetsToTxnRequest) { match it { AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id } => { is::<&String>(transactional_id); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&String>(group_id); } } }
fn f1193() where AddOffsetsToTxnRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1194() where Request: From<AddOffsetsToTxnRequest> {}
fn f1195(it: &AddOffsetsToTxnResponse) { match it { AddOffsetsToTxnResponse { throttle_time_ms, error_code } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); } } }
fn f1196() where AddOffsetsToTxnResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1197() where Response: From<AddOffsetsToTxnResponse> {}
fn f1198(it: &AddPartitionsToTxnPartitionResult) { match it { AddPartitionsToTxnPartitionResult { partition_index, partition_error_code } => { is::<&i32>(partition_index); is::<&Code>(partition_error_code); } } }
fn f1199() where AddPartitionsToTxnPartitionResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1200(it: &AddPartitionsToTxnRequest) { match it { AddPartitionsToTxnRequest { transactions, v3_and_below_transactional_id, v3_and_below_producer_id, v3_and_below_producer_epoch, v3_and_below_topics } => { is::<&Vec<AddPartitionsToTxnTransaction>>(transactions); is::<&String>(v3_and_below_transactional_id); is::<&i64>(v3_and_below_producer_id); is::<&i16>(v3_and_below_producer_epoch); is::<&Vec<AddPartitionsToTxnTopic>>(v3_and_below_topics); } } }
fn f1201() where AddPartitionsToTxnRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1202() where Request: From<AddPartitionsToTxnRequest> {}
fn f1203(it: &AddPartitionsToTxnResponse) { match it { AddPartitionsToTxnResponse { throttle_time_ms, error_code, results_by_transaction, results_by_topic_v3_and_below } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<AddPartitionsToTxnResult>>(results_by_transaction); is::<&Vec<AddPartitionsToTxnTopicResult>>(results_by_topic_v3_and_below); } } }
fn f1204() where AddPartitionsToTxnResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1205() where Response: From<AddPartitionsToTxnResponse> {}
fn f1206(it: &AddPartitionsToTxnResult) { match it { AddPartitionsToTxnResult { transactional_id, topic_results } => { is::<&String>(transactional_id); is::<&Vec<AddPartitionsToTxnTopicResult>>(topic_results); } } }
fn f1207() where AddPartitionsToTxnResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1208(it: &AddPartitionsToTxnTopic) { match it { AddPartitionsToTxnTopic { name, partitions } => { is::<&String>(name); is::<&Vec<i32>>(partitions); } } }
fn f1209(a0: &AddPartitionsToTxnTopic, a1: impl std::ops::FnMut(i32) -> Code) { is::<AddPartitionsToTxnTopicResult>(<AddPartitionsToTxnTopic>::results(a0, a1)) }
fn f1210() where AddPartitionsToTxnTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1211(it: &AddPartitionsToTxnTopicResult) { match it { AddPartitionsToTxnTopicResult { name, results_by_partition } => { is::<&String>(name); is::<&Vec<AddPartitionsToTxnPartitionResult>>(results_by_partition); } } }
fn f1212() where AddPartitionsToTxnTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1213(it: &AddPartitionsToTxnTransaction) { match it { AddPartitionsToTxnTransaction { transactional_id, producer_id, producer_epoch, verify_only, topics } => { is::<&String>(transactional_id); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&bool>(verify_only); is::<&Vec<AddPartitionsToTxnTopic>>(topics); } } }
fn f1214() where AddPartitionsToTxnTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1215(it: &DescribeTransactionsRequest) { match it { DescribeTransactionsRequest { transactional_ids } => { is::<&Vec<String>>(transactional_ids); } } }
fn f1216() where DescribeTransactionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1217() where Request: From<DescribeTransactionsRequest> {}
fn f1218(it: &DescribeTransactionsResponse) { match it { DescribeTransactionsResponse { throttle_time_ms, transaction_states } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribedTransaction>>(transaction_states); } } }
fn f1219() where DescribeTransactionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1220() where Response: From<DescribeTransactionsResponse> {}
fn f1221(it: &DescribedTransaction) { match it { DescribedTransaction { error_code, transactional_id, transaction_state, transaction_timeout_ms, transaction_start_time_ms, producer_id, producer_epoch, topics } => { is::<&Code>(error_code); is::<&String>(transactional_id); is::<&String>(transaction_state); is::<&i32>(transaction_timeout_ms); is::<&i64>(transaction_start_time_ms); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&Vec<TopicPartitions>>(topics); } } }
fn f1222() where DescribedTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1223(it: &EndTxnRequest) { match it { EndTxnRequest { transactional_id, producer_id, producer_epoch, committed } => { is::<&String>(transactional_id); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&bool>(committed); } } }
fn f1224() where EndTxnRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1225() where Request: From<EndTxnRequest> {}
fn f1226(it: &EndTxnResponse) { match it { EndTxnResponse { throttle_time_ms, error_code, producer_id, producer_epoch } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&i64>(producer_id); is::<&i16>(producer_epoch); } } }
fn f1227() where EndTxnResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1228() where Response: From<EndTxnResponse> {}
fn f1229(it: &ListTransactionsRequest) { match it { ListTransactionsRequest { state_filters, producer_id_filters, duration_filter, transactional_id_pattern } => { is::<&Vec<String>>(state_filters); is::<&Vec<i64>>(producer_id_filters); is::<&i64>(duration_filter); is::<&Option<String>>(transactional_id_pattern); } } }
fn f1230() where ListTransactionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1231() where Request: From<ListTransactionsRequest> {}
fn f1232(it: &ListTransactionsResponse) { match it { ListTransactionsResponse { throttle_time_ms, error_code, unknown_state_filters, transaction_states } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<String>>(unknown_state_filters); is::<&Vec<ListedTransaction>>(transaction_states); } } }
fn f1233() where ListTransactionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1234() where Response: From<ListTransactionsResponse> {}
fn f1235(it: &ListedTransaction) { match it { ListedTransaction { transactional_id, producer_id, transaction_state } => { is::<&String>(transactional_id); is::<&i64>(producer_id); is::<&String>(transaction_state); } } }
fn f1236() where ListedTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1237(it: &TxnOffsetCommitRequest) { match it { TxnOffsetCommitRequest { transactional_id, group_id, producer_id, producer_epoch, generation_id_or_member_epoch, member_id, group_instance_id, topics } => { is::<&String>(transactional_id); is::<&String>(group_id); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(generation_id_or_member_epoch); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Vec<TxnOffsetCommitRequestTopic>>(topics); } } }
fn f1238() where TxnOffsetCommitRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1239() where Request: From<TxnOffsetCommitRequest> {}
fn f1240(it: &TxnOffsetCommitRequestPartition) { match it { TxnOffsetCommitRequestPartition { partition_index, committed_offset, committed_leader_epoch, committed_metadata } => { is::<&i32>(partition_index); is::<&i64>(committed_offset); is::<&i32>(committed_leader_epoch); is::<&Option<String>>(committed_metadata); } } }
fn f1241() where TxnOffsetCommitRequestPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1242(it: &TxnOffsetCommitRequestTopic) { match it { TxnOffsetCommitRequestTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<TxnOffsetCommitRequestPartition>>(partitions); } } }
fn f1243() where TxnOffsetCommitRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1244(it: &TxnOffsetCommitResponse) { match it { TxnOffsetCommitResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<TxnOffsetCommitResponseTopic>>(topics); } } }
fn f1245() where TxnOffsetCommitResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1246() where Response: From<TxnOffsetCommitResponse> {}
fn f1247(it: &TxnOffsetCommitResponseTopic) { match it { TxnOffsetCommitResponseTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<TxnPartitionResult>>(partitions); } } }
fn f1248() where TxnOffsetCommitResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1249(it: &TxnPartitionResult) { match it { TxnPartitionResult { partition_index, error_code } => { is::<&i32>(partition_index); is::<&Code>(error_code); } } }
fn f1250() where TxnPartitionResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1251(it: &WritableTxnMarker) { match it { WritableTxnMarker { producer_id, producer_epoch, transaction_result, topics, coordinator_epoch, transaction_version } => { is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&bool>(transaction_result); is::<&Vec<WritableTxnMarkerTopic>>(topics); is::<&i32>(coordinator_epoch); is::<&i8>(transaction_version); } } }
fn f1252() where WritableTxnMarker: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1253(it: &WritableTxnMarkerResult) { match it { WritableTxnMarkerResult { producer_id, topics } => { is::<&i64>(producer_id); is::<&Vec<WritableTxnMarkerTopicResult>>(topics); } } }
fn f1254() where WritableTxnMarkerResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1255(it: &WritableTxnMarkerTopic) { match it { WritableTxnMarkerTopic { name, partition_indexes } => { is::<&String>(name); is::<&Vec<i32>>(partition_indexes); } } }
fn f1256() where WritableTxnMarkerTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1257(it: &WritableTxnMarkerTopicResult) { match it { WritableTxnMarkerTopicResult { name, partitions } => { is::<&String>(name); is::<&Vec<TxnPartitionResult>>(partitions); } } }
fn f1258() where WritableTxnMarkerTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1259(it: &WriteTxnMarkersRequest) { match it { WriteTxnMarkersRequest { markers } => { is::<&Vec<WritableTxnMarker>>(markers); } } }
fn f1260(a0: &WriteTxnMarkersRequest, a1: impl std::ops::FnMut(&WritableTxnMarker, &str, i32) -> Code) { is::<WriteTxnMarkersResponse>(<WriteTxnMarkersRequest>::response(a0, a1)) }
fn f1261() where WriteTxnMarkersRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f1262() where Request: From<WriteTxnMarkersRequest> {}
fn f1263(it: &WriteTxnMarkersResponse) { match it { WriteTxnMarkersResponse { markers } => { is::<&Vec<WritableTxnMarkerResult>>(markers); } } }
fn f1264() where WriteTxnMarkersResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f1265() where Response: From<WriteTxnMarkersResponse> {}
fn f1266(it: &ProduceStep) { match it { ProduceStep { head, request, fields_len, payload_len } => { is::<&RequestHead>(head); is::<&ringlog_kafka::messages::ProduceRequest>(request); is::<&usize>(fields_len); is::<&usize>(payload_len); } } }
fn f1267(a0: &ProduceStep) { is::<bool>(<ProduceStep>::is_last(a0)) }
fn f1268() where ProduceStep: Clone + Send + Sync + std::fmt::Debug {}
fn f1269(it: &ProduceStream) { match it { ProduceStream { .. } => {  } } }
fn f1270(a0: usize, a1: usize) { is::<ProduceStream>(<ProduceStream>::new(a0, a1)) }
fn f1271(a0: &mut ProduceStream, a1: &[u8]) { is::<std::result::Result<Option<ProduceStep>, RequestError>>(<ProduceStream>::next(a0, a1)) }
fn f1272() where ProduceStream: Clone + Send + Sync + std::fmt::Debug {}
fn f1273(it: &GroupRecord) { match it { GroupRecord::Offset { 0: a0, 1: a1 } => { is::<&OffsetKey>(a0); is::<&Option<StoredOffset>>(a1); } GroupRecord::Group { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<StoredGroup>>(a1); } } }
fn f1274(a0: &[u8], a1: Option<&[u8]>) { is::<std::result::Result<Option<GroupRecord>, Malformed>>(<GroupRecord>::parse(a0, a1)) }
fn f1275(a0: &[u8], a1: Option<&[u8]>, a2: usize) { is::<std::result::Result<Option<GroupRecord>, Malformed>>(<GroupRecord>::parse_within(a0, a1, a2)) }
fn f1276(a0: &GroupRecord) { is::<Vec<u8>>(<GroupRecord>::key(a0)) }
fn f1277(a0: &GroupRecord) { is::<Option<Vec<u8>>>(<GroupRecord>::value(a0)) }
fn f1278(a0: &GroupRecord, a1: usize) { is::<usize>(<GroupRecord>::partition(a0, a1)) }
fn f1279() where GroupRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1280() { is::<&&str>(&ringlog_kafka::stored::OFFSETS_TOPIC) }
fn f1281(it: &OffsetKey) { match it { OffsetKey { group, topic, partition } => { is::<&String>(group); is::<&String>(topic); is::<&i32>(partition); } } }
fn f1282() where OffsetKey: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1283(it: &StoredGroup) { match it { StoredGroup { protocol_type, generation, protocol, leader, current_state_timestamp, members } => { is::<&String>(protocol_type); is::<&i32>(generation); is::<&Option<String>>(protocol); is::<&Option<String>>(leader); is::<&i64>(current_state_timestamp); is::<&Vec<StoredMember>>(members); } } }
fn f1284() where StoredGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1285(it: &StoredMember) { match it { StoredMember { member_id, group_instance_id, client_id, client_host, rebalance_timeout, session_timeout, subscription, assignment } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&String>(client_id); is::<&String>(client_host); is::<&i32>(rebalance_timeout); is::<&i32>(session_timeout); is::<&Vec<u8>>(subscription); is::<&Vec<u8>>(assignment); } } }
fn f1286() where StoredMember: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1287(it: &StoredOffset) { match it { StoredOffset { offset, leader_epoch, metadata, commit_timestamp, expire_timestamp, topic_id } => { is::<&i64>(offset); is::<&i32>(leader_epoch); is::<&String>(metadata); is::<&i64>(commit_timestamp); is::<&i64>(expire_timestamp); is::<&ringlog_kafka::TopicId>(topic_id); } } }
fn f1288() where StoredOffset: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1289(it: &StoredSubscription) { match it { StoredSubscription { topics, user_data, owned_partitions, generation_id, rack_id } => { is::<&Vec<String>>(topics); is::<&Option<Vec<u8>>>(user_data); is::<&Vec<TopicPartitions>>(owned_partitions); is::<&i32>(generation_id); is::<&Option<String>>(rack_id); } } }
fn f1290(a0: &[u8]) { is::<std::result::Result<StoredSubscription, Malformed>>(<StoredSubscription>::parse(a0)) }
fn f1291() where StoredSubscription: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1292(it: &StoredTransaction) { match it { StoredTransaction { producer_id, producer_epoch, timeout_ms, status, partitions, last_update_timestamp, start_timestamp, previous_producer_id, next_producer_id, client_transaction_version, next_producer_epoch } => { is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(timeout_ms); is::<&i8>(status); is::<&Option<Vec<TopicPartitions>>>(partitions); is::<&i64>(last_update_timestamp); is::<&i64>(start_timestamp); is::<&i64>(previous_producer_id); is::<&i64>(next_producer_id); is::<&i16>(client_transaction_version); is::<&i16>(next_producer_epoch); } } }
fn f1293() where StoredTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1294() { is::<&&str>(&ringlog_kafka::stored::TRANSACTIONS_TOPIC) }
fn f1295() { is::<&i16>(&ringlog_kafka::stored::TRANSACTION_VERSION) }
fn f1296(it: &TransactionRecord) { match it { TransactionRecord { id, value } => { is::<&String>(id); is::<&Option<StoredTransaction>>(value); } } }
fn f1297(a0: &[u8], a1: Option<&[u8]>) { is::<std::result::Result<Option<TransactionRecord>, Malformed>>(<TransactionRecord>::parse(a0, a1)) }
fn f1298(a0: &TransactionRecord) { is::<Vec<u8>>(<TransactionRecord>::key(a0)) }
fn f1299(a0: &TransactionRecord) { is::<Option<Vec<u8>>>(<TransactionRecord>::value(a0)) }
fn f1300() where TransactionRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1301(it: &TransactionStatus) { match it { TransactionStatus::Empty => {} TransactionStatus::Ongoing => {} TransactionStatus::PrepareCommit => {} TransactionStatus::PrepareAbort => {} TransactionStatus::CompleteCommit => {} TransactionStatus::CompleteAbort => {} TransactionStatus::Dead => {} TransactionStatus::PrepareEpochFence => {} } }
fn f1302() { is::<[TransactionStatus; 8]>(<TransactionStatus>::ALL) }
fn f1303(a0: i8) { is::<Option<TransactionStatus>>(<TransactionStatus>::from_id(a0)) }
fn f1304(a0: TransactionStatus) { is::<&'static str>(<TransactionStatus>::name(a0)) }
fn f1305() where TransactionStatus: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1306() { is::<&i16>(&ringlog_kafka::stored::VALUE_VERSION) }
fn f1307(a0: &str) { is::<bool>(ringlog_kafka::stored::is_internal_topic(a0)) }
fn f1308(a0: &str, a1: usize) { is::<usize>(ringlog_kafka::stored::partition_of(a0, a1)) }
fn f1309(it: &ConsumerGroupRecord) { match it { ConsumerGroupRecord::Epoch { 0: a0 } => { is::<&Option<StoredGroupEpoch>>(a0); } ConsumerGroupRecord::Topics { 0: a0 } => { is::<&Option<StoredSubscribedTopics>>(a0); } ConsumerGroupRecord::Member { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<StoredConsumer>>(a1); } ConsumerGroupRecord::TargetEpoch { 0: a0 } => { is::<&Option<StoredTargetEpoch>>(a0); } ConsumerGroupRecord::Target { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<ConsumerAssignment>>(a1); } ConsumerGroupRecord::Assignment { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<StoredAssignment>>(a1); } ConsumerGroupRecord::Matches { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<StoredMatches>>(a1); } _ => {} } }
fn f1310(a0: &[u8], a1: Option<&[u8]>, a2: usize) { is::<std::result::Result<Option<(String, ConsumerGroupRecord)>, Malformed>>(<ConsumerGroupRecord>::parse(a0, a1, a2)) }
fn f1311(a0: &ConsumerGroupRecord, a1: &str) { is::<(Vec<u8>, Option<Vec<u8>>)>(<ConsumerGroupRecord>::encode(a0, a1)) }
fn f1312() where ConsumerGroupRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1313(it: &StoredAssignedTopic) { match it { StoredAssignedTopic { topic_id, partitions, assignment_epochs, .. } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<i32>>(partitions); is::<&Option<Vec<i32>>>(assignment_epochs); } } }
fn f1314() where StoredAssignedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1315(it: &StoredAssignment) { match it { StoredAssignment { member_epoch, previous_member_epoch, state, assigned_partitions, partitions_pending_revocation, .. } => { is::<&i32>(member_epoch); is::<&i32>(previous_member_epoch); is::<&i8>(state); is::<&Vec<StoredAssignedTopic>>(assigned_partitions); is::<&Vec<StoredAssignedTopic>>(partitions_pending_revocation); } } }
fn f1316() where StoredAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1317(it: &StoredClassicConsumer) { match it { StoredClassicConsumer { session_timeout_ms, supported_protocols, .. } => { is::<&i32>(session_timeout_ms); is::<&Vec<JoinGroupRequestProtocol>>(supported_protocols); } } }
fn f1318() where StoredClassicConsumer: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1319(it: &StoredConsumer) { match it { StoredConsumer { instance_id, rack_id, client_id, client_host, subscribed_topic_names, subscribed_topic_regex, rebalance_timeout_ms, server_assignor, classic, .. } => { is::<&Option<String>>(instance_id); is::<&Option<String>>(rack_id); is::<&String>(client_id); is::<&String>(client_host); is::<&Vec<String>>(subscribed_topic_names); is::<&Option<String>>(subscribed_topic_regex); is::<&i32>(rebalance_timeout_ms); is::<&Option<String>>(server_assignor); is::<&Option<StoredClassicConsumer>>(classic); } } }
fn f1320() where StoredConsumer: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1321(it: &StoredGroupEpoch) { match it { StoredGroupEpoch { epoch, metadata_hash, .. } => { is::<&i32>(epoch); is::<&i64>(metadata_hash); } } }
fn f1322() where StoredGroupEpoch: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1323(it: &StoredMatches) { match it { StoredMatches { topics, version, timestamp, .. } => { is::<&Vec<String>>(topics); is::<&i64>(version); is::<&i64>(timestamp); } } }
fn f1324() where StoredMatches: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1325(it: &StoredRacks) { match it { StoredRacks { partition, racks, .. } => { is::<&i32>(partition); is::<&Vec<String>>(racks); } } }
fn f1326() where StoredRacks: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1327(it: &StoredSubscribedTopic) { match it { StoredSubscribedTopic { topic_id, topic_name, num_partitions, partition_metadata, .. } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&String>(topic_name); is::<&i32>(num_partitions); is::<&Vec<StoredRacks>>(partition_metadata); } } }
fn f1328() where StoredSubscribedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1329(it: &StoredSubscribedTopics) { match it { StoredSubscribedTopics { topics, .. } => { is::<&Vec<StoredSubscribedTopic>>(topics); } } }
fn f1330() where StoredSubscribedTopics: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1331(it: &StoredTargetEpoch) { match it { StoredTargetEpoch { assignment_epoch, assignment_timestamp, .. } => { is::<&i32>(assignment_epoch); is::<&i64>(assignment_timestamp); } } }
fn f1332() where StoredTargetEpoch: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1333(it: &ErrorCode) { match it { ErrorCode::UnknownServerError => {} ErrorCode::None => {} ErrorCode::OffsetOutOfRange => {} ErrorCode::CorruptMessage => {} ErrorCode::UnknownTopicOrPartition => {} ErrorCode::NotLeaderOrFollower => {} ErrorCode::RequestTimedOut => {} ErrorCode::MessageTooLarge => {} ErrorCode::InvalidTopicException => {} ErrorCode::RecordListTooLarge => {} ErrorCode::NotEnoughReplicas => {} ErrorCode::TopicAuthorizationFailed => {} ErrorCode::GroupAuthorizationFailed => {} ErrorCode::ClusterAuthorizationFailed => {} ErrorCode::InvalidTimestamp => {} ErrorCode::UnsupportedSaslMechanism => {} ErrorCode::IllegalSaslState => {} ErrorCode::UnsupportedVersion => {} ErrorCode::TopicAlreadyExists => {} ErrorCode::InvalidPartitions => {} ErrorCode::InvalidConfig => {} ErrorCode::NotController => {} ErrorCode::InvalidRequest => {} ErrorCode::UnsupportedForMessageFormat => {} ErrorCode::PolicyViolation => {} ErrorCode::OutOfOrderSequenceNumber => {} ErrorCode::DuplicateSequenceNumber => {} ErrorCode::InvalidProducerEpoch => {} ErrorCode::InvalidTxnState => {} ErrorCode::InvalidProducerIdMapping => {} ErrorCode::TransactionCoordinatorFenced => {} ErrorCode::TransactionalIdAuthorizationFailed => {} ErrorCode::SecurityDisabled => {} ErrorCode::KafkaStorageError => {} ErrorCode::SaslAuthenticationFailed => {} ErrorCode::FencedLeaderEpoch => {} ErrorCode::UnknownLeaderEpoch => {} ErrorCode::UnsupportedCompressionType => {} ErrorCode::OffsetNotAvailable => {} ErrorCode::InvalidRecord => {} ErrorCode::ThrottlingQuotaExceeded => {} ErrorCode::UnknownTopicId => {} ErrorCode::InconsistentTopicId => {} ErrorCode::NotOwner => {} ErrorCode::StaleHandle => {} ErrorCode::ShuttingDown => {} ErrorCode::Overloaded => {} } }
fn f1334() { is::<&'static [ErrorCode]>(<ErrorCode>::ALL) }
const fn f1335(a0: ErrorCode) { is::<&'static str>(<ErrorCode>::name(a0)) }
const fn f1336(a0: ErrorCode) { is::<&'static str>(<ErrorCode>::message(a0)) }
const fn f1337(a0: i16) { is::<Option<ErrorCode>>(<ErrorCode>::from_code(a0)) }
const fn f1338(a0: ErrorCode) { is::<i16>(<ErrorCode>::code(a0)) }
fn f1339() where ErrorCode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f1340() { is::<&usize>(&ringlog::format::batch::ATTRIBUTES) }
fn f1341(it: &Attributes) { match it { Attributes { 0: a0 } => { is::<&i16>(a0); } } }
const fn f1342(a0: Attributes) { is::<u8>(<Attributes>::codec_id(a0)) }
const fn f1343(a0: Attributes) { is::<Option<Codec>>(<Attributes>::codec(a0)) }
const fn f1344(a0: Attributes) { is::<TimestampType>(<Attributes>::timestamp_type(a0)) }
const fn f1345(a0: Attributes) { is::<bool>(<Attributes>::is_transactional(a0)) }
const fn f1346(a0: Attributes) { is::<bool>(<Attributes>::is_control(a0)) }
const fn f1347(a0: Attributes) { is::<bool>(<Attributes>::has_horizon(a0)) }
const fn f1348(a0: Attributes, a1: Codec) { is::<Attributes>(<Attributes>::with_codec(a0, a1)) }
const fn f1349(a0: Attributes, a1: TimestampType) { is::<Attributes>(<Attributes>::with_timestamp_type(a0, a1)) }
const fn f1350(a0: Attributes, a1: bool) { is::<Attributes>(<Attributes>::with_transactional(a0, a1)) }
const fn f1351(a0: Attributes, a1: bool) { is::<Attributes>(<Attributes>::with_control(a0, a1)) }
fn f1352() where Attributes: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1353() { is::<&usize>(&ringlog::format::batch::BASE_OFFSET) }
fn f1354() { is::<&usize>(&ringlog::format::batch::BASE_SEQUENCE) }
fn f1355() { is::<&usize>(&ringlog::format::batch::BASE_TIMESTAMP) }
fn f1356() { is::<&usize>(&ringlog::format::batch::BATCH_LENGTH) }
fn f1357() { is::<&i32>(&ringlog::format::batch::BATCH_LENGTH_MIN) }
fn f1358(it: &BatchError) { match it { BatchError::NeedMore { have, need } => { is::<&usize>(have); is::<&usize>(need); } BatchError::Length { batch_length } => { is::<&i32>(batch_length); } BatchError::Legacy { magic } => { is::<&i8>(magic); } BatchError::Magic { magic } => { is::<&i8>(magic); } BatchError::Crc { stored, computed } => { is::<&u32>(stored); is::<&u32>(computed); } BatchError::Count { records_count, last_offset_delta } => { is::<&i32>(records_count); is::<&i32>(last_offset_delta); } } }
fn f1359() where BatchError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1360(it: &BatchHeader) { match it { BatchHeader { magic, base_offset, batch_length, leader_epoch, crc, attributes, last_offset_delta, base_timestamp, max_timestamp, producer_id, producer_epoch, base_sequence, records_count } => { is::<&i8>(magic); is::<&i64>(base_offset); is::<&i32>(batch_length); is::<&i32>(leader_epoch); is::<&u32>(crc); is::<&Attributes>(attributes); is::<&i32>(last_offset_delta); is::<&i64>(base_timestamp); is::<&i64>(max_timestamp); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(base_sequence); is::<&i32>(records_count); } } }
const fn f1361(a0: &BatchHeader) { is::<bool>(<BatchHeader>::is_legacy(a0)) }
const fn f1362(a0: &BatchHeader) { is::<usize>(<BatchHeader>::total_len(a0)) }
const fn f1363(a0: &BatchHeader) { is::<i64>(<BatchHeader>::last_offset(a0)) }
const fn f1364(a0: &BatchHeader) { is::<i64>(<BatchHeader>::next_offset(a0)) }
const fn f1365(a0: &BatchHeader) { is::<Option<Codec>>(<BatchHeader>::codec(a0)) }
const fn f1366(a0: &BatchHeader) { is::<TimestampType>(<BatchHeader>::timestamp_type(a0)) }
const fn f1367(a0: &BatchHeader) { is::<bool>(<BatchHeader>::is_transactional(a0)) }
const fn f1368(a0: &BatchHeader) { is::<bool>(<BatchHeader>::is_control(a0)) }
const fn f1369(a0: &BatchHeader) { is::<bool>(<BatchHeader>::has_horizon(a0)) }
fn f1370(a0: &BatchHeader) { is::<Option<i64>>(<BatchHeader>::delete_horizon_ms(a0)) }
const fn f1371(a0: &BatchHeader) { is::<bool>(<BatchHeader>::has_producer(a0)) }
const fn f1372(a0: &BatchHeader) { is::<i32>(<BatchHeader>::last_sequence(a0)) }
const fn f1373(a0: &BatchHeader, a1: i32) { is::<i32>(<BatchHeader>::sequence_at(a0, a1)) }
fn f1374() where BatchHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1375<'a>(it: &BatchRef<'a>) { match it { BatchRef { pos, header, bytes } => { is::<&usize>(pos); is::<&BatchHeader>(header); is::<&&'a [u8]>(bytes); } } }
fn f1376<'a>(a0: &BatchRef<'a>) { is::<&'a [u8]>(<BatchRef<'a>>::payload(a0)) }
fn f1377<'own>(a0: &BatchRef<'own>) { is::<bool>(<BatchRef<'own>>::crc_ok(a0)) }
fn f1378() where BatchRef<'static>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn f1379<'a>(it: &BatchScan<'a>) { match it { BatchScan { .. } => {  } } }
fn f1380<'own>(a0: &BatchScan<'own>) { is::<Option<ScanEnd>>(<BatchScan<'own>>::stop(a0)) }
fn f1381<'own>(a0: &BatchScan<'own>) { is::<usize>(<BatchScan<'own>>::pos(a0)) }
fn f1382() where BatchScan<'static>: Clone + Iterator + Send + Sync + std::fmt::Debug {}
fn f1383() { is::<&usize>(&ringlog::format::batch::CRC) }
fn f1384(it: &Codec) { match it { Codec::None => {} Codec::Gzip => {} Codec::Snappy => {} Codec::Lz4 => {} Codec::Zstd => {} } }
fn f1385() { is::<[Codec; 5]>(<Codec>::ALL) }
const fn f1386(a0: Codec) { is::<u8>(<Codec>::id(a0)) }
const fn f1387(a0: u8) { is::<Option<Codec>>(<Codec>::from_id(a0)) }
const fn f1388(a0: Codec) { is::<&'static str>(<Codec>::name(a0)) }
fn f1389(a0: &str) { is::<Option<Codec>>(<Codec>::from_name(a0)) }
fn f1390() where Codec: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f1391() { is::<&usize>(&ringlog::format::batch::HEADER_LEN) }
fn f1392() { is::<&usize>(&ringlog::format::batch::LAST_OFFSET_DELTA) }
fn f1393() { is::<&usize>(&ringlog::format::batch::LEADER_EPOCH) }
fn f1394() { is::<&i32>(&ringlog::format::batch::LEGACY_LENGTH_MIN) }
fn f1395() { is::<&usize>(&ringlog::format::batch::LENGTH_PREFIX) }
fn f1396() { is::<&usize>(&ringlog::format::batch::MAGIC) }
fn f1397() { is::<&i8>(&ringlog::format::batch::MAGIC_V0) }
fn f1398() { is::<&i8>(&ringlog::format::batch::MAGIC_V1) }
fn f1399() { is::<&i8>(&ringlog::format::batch::MAGIC_V2) }
fn f1400() { is::<&usize>(&ringlog::format::batch::MAX_TIMESTAMP) }
fn f1401() { is::<&i32>(&ringlog::format::batch::NO_LEADER_EPOCH) }
fn f1402() { is::<&i16>(&ringlog::format::batch::NO_PRODUCER_EPOCH) }
fn f1403() { is::<&i64>(&ringlog::format::batch::NO_PRODUCER_ID) }
fn f1404() { is::<&i32>(&ringlog::format::batch::NO_SEQUENCE) }
fn f1405() { is::<&i64>(&ringlog::format::batch::NO_TIMESTAMP) }
fn f1406() { is::<&usize>(&ringlog::format::batch::PRODUCER_EPOCH) }
fn f1407() { is::<&usize>(&ringlog::format::batch::PRODUCER_ID) }
fn f1408() { is::<&usize>(&ringlog::format::batch::RECORDS) }
fn f1409() { is::<&usize>(&ringlog::format::batch::RECORDS_COUNT) }
fn f1410() { is::<&usize>(&ringlog::format::batch::RECORD_LEN_MIN) }
fn f1411(it: &ScanEnd) { match it { ScanEnd::End { pos } => { is::<&usize>(pos); } ScanEnd::Incomplete { pos, have, need } => { is::<&usize>(pos); is::<&usize>(have); is::<&usize>(need); } ScanEnd::Bad { pos, error } => { is::<&usize>(pos); is::<&BatchError>(error); } } }
const fn f1412(a0: &ScanEnd) { is::<usize>(<ScanEnd>::pos(a0)) }
fn f1413() where ScanEnd: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1414(it: &TimestampType) { match it { TimestampType::NoTimestamp => {} TimestampType::CreateTime => {} TimestampType::LogAppendTime => {} } }
const fn f1415(a0: TimestampType) { is::<&'static str>(<TimestampType>::name(a0)) }
fn f1416() where TimestampType: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1417(a0: &mut [u8], a1: i64, a2: i32) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::assign(a0, a1, a2)) }
fn f1418(a0: &[u8]) { is::<std::result::Result<usize, BatchError>>(ringlog::format::batch::claimed_len(a0)) }
fn f1419(a0: &BatchHeader) { is::<bool>(ringlog::format::batch::counts_possible(a0)) }
fn f1420(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::batch::parse_header(a0)) }
fn f1421(a0: &mut [u8]) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::reseal(a0)) }
fn f1422(a0: &[u8]) { is::<BatchScan<'_>>(ringlog::format::batch::scan(a0)) }
fn f1423(a0: &mut [u8], a1: TimestampType, a2: i64) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::set_max_timestamp(a0, a1, a2)) }
fn f1424(a0: &mut [u8], a1: i64, a2: i16, a3: i32) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::set_producer(a0, a1, a2, a3)) }
fn f1425(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::batch::verify(a0)) }
fn f1426(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::batch::verify_stored(a0)) }
fn f1427(a0: &mut [u8], a1: &BatchHeader) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::write_header(a0, a1)) }
fn f1428(it: &BatchBuilder) { match it { BatchBuilder { .. } => {  } } }
fn f1429() { is::<BatchBuilder>(<BatchBuilder>::new()) }
fn f1430(a0: &mut BatchBuilder) { is::<()>(<BatchBuilder>::reset(a0)) }
fn f1431(a0: &mut BatchBuilder, a1: i64, a2: i16, a3: i32) { is::<()>(<BatchBuilder>::producer(a0, a1, a2, a3)) }
fn f1432(a0: &mut BatchBuilder, a1: Attributes) { is::<()>(<BatchBuilder>::attributes(a0, a1)) }
fn f1433(a0: &BatchBuilder) { is::<i32>(<BatchBuilder>::records_count(a0)) }
fn f1434(a0: &BatchBuilder) { is::<bool>(<BatchBuilder>::is_empty(a0)) }
fn f1435(a0: &BatchBuilder) { is::<usize>(<BatchBuilder>::capacity(a0)) }
fn f1436(a0: &BatchBuilder) { is::<usize>(<BatchBuilder>::plain_len(a0)) }
fn f1437(a0: Option<&[u8]>, a1: Option<&[u8]>, a2: &[ringlog::format::builder::NewHeader<'_>]) { is::<usize>(<BatchBuilder>::record_len_max(a0, a1, a2)) }
fn f1438(a0: &mut BatchBuilder, a1: Option<&[u8]>, a2: Option<&[u8]>, a3: &[ringlog::format::builder::NewHeader<'_>], a4: i64) { is::<()>(<BatchBuilder>::append(a0, a1, a2, a3, a4)) }
fn f1439(a0: &mut BatchBuilder, a1: Codec, a2: Option<i32>) { is::<std::io::Result<&[u8]>>(<BatchBuilder>::finish(a0, a1, a2)) }
fn f1440(a0: &mut BatchBuilder, a1: Codec, a2: Option<i32>, a3: Vec<u8>) { is::<std::io::Result<Vec<u8>>>(<BatchBuilder>::finish_into(a0, a1, a2, a3)) }
fn f1441() where BatchBuilder: Default + Send + Sync + std::fmt::Debug {}
fn f1442<'a>(it: ringlog::format::builder::NewHeader<'a>) { is::<(&'a [u8], Option<&'a [u8]>)>(it) }
fn f1443(it: &Crc32c) { match it { Crc32c { .. } => {  } } }
fn f1444() { is::<Crc32c>(<Crc32c>::new()) }
fn f1445(a0: &mut Crc32c, a1: &[u8]) { is::<()>(<Crc32c>::update(a0, a1)) }
fn f1446(a0: Crc32c) { is::<u32>(<Crc32c>::value(a0)) }
fn f1447() where Crc32c: Clone + Copy + Default + Send + Sync + std::fmt::Debug {}
fn f1448(a0: &[u8]) { is::<u32>(ringlog::format::checksum::crc32c(a0)) }
fn f1449(it: &CodecError) { match it { CodecError::Unknown { id } => { is::<&u8>(id); } CodecError::Broken { codec } => { is::<&Codec>(codec); } CodecError::TooLarge { bytes_max } => { is::<&u64>(bytes_max); } } }
fn f1450() where CodecError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1451() where std::io::Error: From<CodecError> {}
fn f1452() where UnpackFault: From<CodecError> {}
fn f1453<'a>(it: &Decompressor<'a>) { match it { Decompressor { .. } => {  } } }
fn f1454<'a>(a0: Codec, a1: &'a [u8], a2: u64, a3: &'a mut Workspace) { is::<std::result::Result<Decompressor<'a>, CodecError>>(<Decompressor<'a>>::new(a0, a1, a2, a3)) }
fn f1455<'a>(a0: i8, a1: Codec, a2: &'a [u8], a3: u64, a4: &'a mut Workspace) { is::<std::result::Result<Decompressor<'a>, CodecError>>(<Decompressor<'a>>::of_magic(a0, a1, a2, a3, a4)) }
fn f1456<'a>(a0: &mut Decompressor<'a>, a1: &mut [u8]) { is::<std::result::Result<usize, CodecError>>(<Decompressor<'a>>::read_some(a0, a1)) }
fn f1457() where Decompressor<'static>: Send + Sync + std::io::Read {}
fn f1458(it: &Workspace) { match it { Workspace { .. } => {  } } }
fn f1459() { is::<Workspace>(<Workspace>::new()) }
fn f1460() where Workspace: Default + Send + Sync + std::fmt::Debug {}
fn f1461(a0: Codec, a1: Option<i32>, a2: &[u8], a3: &mut Vec<u8>) { is::<std::io::Result<()>>(ringlog::format::codec::compress(a0, a1, a2, a3)) }
fn f1462(a0: Codec, a1: &[u8], a2: u64, a3: &mut Workspace, a4: &mut Vec<u8>) { is::<std::result::Result<(), CodecError>>(ringlog::format::codec::decompress(a0, a1, a2, a3, a4)) }
fn f1463() { is::<&u32>(&ringlog::format::codec::ZSTD_WINDOW_LOG_MAX) }
fn f1464<'a>(it: &Header<'a>) { match it { Header { key, value } => { is::<&&'a [u8]>(key); is::<&Option<&'a [u8]>>(value); } } }
fn f1465() where Header<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1466<'a>(it: &Headers<'a>) { match it { Headers { .. } => {  } } }
fn f1467() where Headers<'static>: Clone + Copy + Eq + Iterator + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1468<'a>(it: &ringlog::format::record::Record<'a>) { match it { ringlog::format::record::Record { offset, timestamp, sequence, key, value, headers } => { is::<&i64>(offset); is::<&i64>(timestamp); is::<&i32>(sequence); is::<&Option<&'a [u8]>>(key); is::<&Option<&'a [u8]>>(value); is::<&Headers<'a>>(headers); } } }
fn f1469() where ringlog::format::record::Record<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1470<F: std::error::Error>(it: &RecordError<F>) { match it { RecordError { index, fault } => { is::<&i32>(index); is::<&F>(fault); } } }
fn f1471(it: &RecordFault) { match it { RecordFault::Truncated => {} RecordFault::Varint => {} RecordFault::Length { length } => { is::<&i32>(length); } RecordFault::LengthMismatch { declared, actual } => { is::<&u64>(declared); is::<&u64>(actual); } RecordFault::OffsetDelta { want, got } => { is::<&i32>(want); is::<&i32>(got); } RecordFault::HeaderCount { count, room } => { is::<&i32>(count); is::<&u64>(room); } RecordFault::HeaderKey => {} RecordFault::LeftOver => {} RecordFault::Count { count } => { is::<&i32>(count); } } }
fn f1472() where RecordFault: Clone + Copy + Eq + From<VarintError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1473() where UnpackFault: From<RecordFault> {}
fn f1474(it: &RecordSummary) { match it { RecordSummary { max_timestamp, min_timestamp, offset_delta_of_max, first_null_key } => { is::<&i64>(max_timestamp); is::<&i64>(min_timestamp); is::<&i32>(offset_delta_of_max); is::<&Option<i32>>(first_null_key); } } }
fn f1475() where RecordSummary: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1476<'a>(it: &Records<'a>) { match it { Records { .. } => {  } } }
fn f1477() where Records<'static>: Clone + Iterator + Send + Sync + std::fmt::Debug {}
fn f1478<'a>(a0: &'a [u8], a1: &BatchHeader) { is::<Records<'a>>(ringlog::format::record::records(a0, a1)) }
fn f1479(a0: &[u8], a1: i32, a2: i64) { is::<std::result::Result<RecordSummary, RecordError>>(ringlog::format::record::walk(a0, a1, a2)) }
const fn f1480(a0: i32, a1: i32) { is::<i32>(ringlog::format::sequence::sequence_add(a0, a1)) }
const fn f1481(a0: i32, a1: i32) { is::<i32>(ringlog::format::sequence::sequence_sub(a0, a1)) }
fn f1482(it: &Checksum) { match it { Checksum::Batch { 0: a0 } => { is::<&Box<Crc32c>>(a0); } Checksum::Message { 0: a0 } => { is::<&_>(a0); } } }
fn f1483(a0: &BatchHeader) { is::<Checksum>(<Checksum>::new(a0)) }
fn f1484(a0: &BatchHeader) { is::<usize>(<Checksum>::from(a0)) }
fn f1485(a0: &mut Checksum, a1: &[u8]) { is::<()>(<Checksum>::update(a0, a1)) }
fn f1486(a0: &Checksum) { is::<u32>(<Checksum>::value(a0)) }
fn f1487() where Checksum: Send + Sync + std::fmt::Debug {}
fn f1488() { is::<&usize>(&ringlog::format::stored::STORED_LEN_MIN) }
fn f1489(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::stored::parse_header(a0)) }
fn f1490(a0: &[u8], a1: &BatchHeader) { is::<bool>(ringlog::format::stored::plausible(a0, a1)) }
fn f1491(a0: &[u8]) { is::<BatchScan<'_>>(ringlog::format::stored::scan(a0)) }
fn f1492(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::stored::verify(a0)) }
fn f1493(it: &MessageFault) { match it { MessageFault::Header { 0: a0 } => { is::<&BatchError>(a0); } MessageFault::Body => {} MessageFault::NoValue => {} MessageFault::Empty => {} MessageFault::Nested => {} MessageFault::Offsets { wrapper, inner } => { is::<&i64>(wrapper); is::<&i64>(inner); } } }
fn f1494() where MessageFault: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1495() where UnpackFault: From<MessageFault> {}
fn f1496<'a>(it: &RecordStream<'a>) { match it { RecordStream { .. } => {  } } }
fn f1497<'own>(a0: &mut RecordStream<'own>) { is::<Option<std::result::Result<Unpacked<'_>, ringlog::format::unpack::UnpackError>>>(<RecordStream<'own>>::next(a0)) }
fn f1498() where RecordStream<'static>: Send + Sync {}
fn f1499(it: ringlog::format::unpack::UnpackError) { is::<RecordError<UnpackFault>>(it) }
fn f1500(it: &UnpackFault) { match it { UnpackFault::Codec { 0: a0 } => { is::<&CodecError>(a0); } UnpackFault::Record { 0: a0 } => { is::<&RecordFault>(a0); } UnpackFault::Message { 0: a0 } => { is::<&MessageFault>(a0); } } }
fn f1501() where UnpackFault: Clone + Copy + Eq + From<CodecError> + From<MessageFault> + From<RecordFault> + From<VarintError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1502<'a>(it: &Unpacked<'a>) { match it { Unpacked { record, own_crc } => { is::<&ringlog::format::record::Record<'a>>(record); is::<&Option<(u32, bool)>>(own_crc); } } }
fn f1503() where Unpacked<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1504(it: &Unpacker) { match it { Unpacker { .. } => {  } } }
fn f1505(a0: u64) { is::<Unpacker>(<Unpacker>::new(a0)) }
fn f1506<'a>(a0: &'a mut Unpacker, a1: &BatchRef<'a>) { is::<std::result::Result<RecordStream<'a>, ringlog::format::unpack::UnpackError>>(<Unpacker>::open(a0, a1)) }
fn f1507<'a>(a0: &'a mut Unpacker, a1: &'a [u8], a2: &BatchHeader) { is::<std::result::Result<RecordStream<'a>, ringlog::format::unpack::UnpackError>>(<Unpacker>::open_bytes(a0, a1, a2)) }
fn f1508() where Unpacker: Send + Sync + std::fmt::Debug {}
fn f1509() { is::<&usize>(&ringlog::format::varint::VARINT_LEN_MAX) }
fn f1510() { is::<&usize>(&ringlog::format::varint::VARLONG_LEN_MAX) }
fn f1511(it: &VarintError) { match it { VarintError::Truncated => {} VarintError::TooLong => {} } }
fn f1512() where VarintError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1513() where RecordFault: From<VarintError> {}
fn f1514() where UnpackFault: From<VarintError> {}
fn f1515(a0: &[u8]) { is::<std::result::Result<(i32, usize), VarintError>>(ringlog::format::varint::decode_i32(a0)) }
fn f1516(a0: &[u8]) { is::<std::result::Result<(i64, usize), VarintError>>(ringlog::format::varint::decode_i64(a0)) }
fn f1517(a0: i32, a1: &mut Vec<u8>) { is::<()>(ringlog::format::varint::encode_i32(a0, a1)) }
fn f1518(a0: i64, a1: &mut Vec<u8>) { is::<()>(ringlog::format::varint::encode_i64(a0, a1)) }
fn f1519(a0: i32) { is::<usize>(ringlog::format::varint::len_i32(a0)) }
fn f1520(a0: i64) { is::<usize>(ringlog::format::varint::len_i64(a0)) }
fn f1521(it: &AbortedRequest) { match it { AbortedRequest { handle, from } => { is::<&Handle>(handle); is::<&Offset>(from); } } }
fn f1522() where AbortedRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1523(it: &AbortedResponse) { match it { AbortedResponse { next, known_to, transactions } => { is::<&Offset>(next); is::<&Offset>(known_to); is::<&Vec<ringlog::protocol::aborted::AbortedTransaction>>(transactions); } } }
fn f1524() where AbortedResponse: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1525(it: &ringlog::protocol::aborted::AbortedTransaction) { match it { ringlog::protocol::aborted::AbortedTransaction { producer_id, first, last } => { is::<&i64>(producer_id); is::<&Offset>(first); is::<&Offset>(last); } } }
fn f1526() where ringlog::protocol::aborted::AbortedTransaction: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1527(it: &Api) { match it { Api::Hello => {} Api::Metadata => {} Api::CreateTopic => {} Api::DeleteTopic => {} Api::DescribeTopic => {} Api::AlterTopic => {} Api::Produce => {} Api::Fetch => {} Api::ListOffsets => {} Api::InitProducer => {} Api::Flush => {} Api::DeleteRecords => {} Api::Stats => {} Api::EpochEnd => {} Api::LogDirs => {} Api::Roll => {} Api::Aborted => {} Api::Groups => {} Api::AddPartitions => {} Api::EndTransaction => {} } }
fn f1528() { is::<&'static [Api]>(<Api>::EVERY) }
const fn f1529(a0: Api) { is::<u8>(<Api>::to_wire(a0)) }
fn f1530(a0: u8) { is::<Option<Api>>(<Api>::from_wire(a0)) }
const fn f1531(a0: Api) { is::<&'static str>(<Api>::name(a0)) }
fn f1532(a0: Api, a1: u32) { is::<u32>(<Api>::request_bytes_max(a0, a1)) }
fn f1533() where Api: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f1534() { is::<&usize>(&ringlog::protocol::api::BODY_AT) }
fn f1535() { is::<&u32>(&ringlog::protocol::api::CONTROL_BYTES_MAX) }
fn f1536<'a, Own: ringlog::protocol::Message<'a>>(a0: &'a [u8]) { is::<std::result::Result<Own, WireError>>(<Own>::parse(a0)) }
fn f1537<'a, Own: ringlog::protocol::Message<'a>>(a0: &Own, a1: &mut Vec<u8>) { is::<std::result::Result<(), WireError>>(<Own>::encode(a0, a1)) }
impl<'a> ringlog::protocol::Message<'a> for UsersType { fn parse(_: &'a [u8]) -> std::result::Result<Self, WireError> { loop {} } fn encode(self: &Self, _: &mut Vec<u8>) -> std::result::Result<(), WireError> { loop {} } }
fn f1539(it: &Refusal) { match it { Refusal { header, code, detail, message, close } => { is::<&RequestHeader>(header); is::<&ErrorCode>(code); is::<&Detail>(detail); is::<&String>(message); is::<&bool>(close); } } }
fn f1540(a0: &Refusal, a1: &mut Vec<u8>) { is::<()>(<Refusal>::encode(a0, a1)) }
fn f1541() where Refusal: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1542<'a, Own: ringlog::protocol::Request<'a>>() { is::<Api>(<Own>::API) }
fn f1543(it: &RequestHeader) { match it { RequestHeader { api, version, flags, correlation } => { is::<&u8>(api); is::<&u8>(version); is::<&u16>(flags); is::<&u32>(correlation); } } }
fn f1544<'a>(a0: &Frame<'a>) { is::<std::result::Result<(RequestHeader, &'a [u8]), WireError>>(<RequestHeader>::split(a0)) }
fn f1545(a0: &RequestHeader, a1: usize) { is::<std::result::Result<Api, Refusal>>(<RequestHeader>::admit(a0, a1)) }
fn f1546(a0: &RequestHeader, a1: ErrorCode, a2: Detail, a3: String, a4: bool) { is::<Refusal>(<RequestHeader>::refuse(a0, a1, a2, a3, a4)) }
fn f1547() where RequestHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1548(it: &ResponseHeader) { match it { ResponseHeader { api, version, error, correlation } => { is::<&u8>(api); is::<&u8>(version); is::<&i16>(error); is::<&u32>(correlation); } } }
fn f1549<'a>(a0: &Frame<'a>) { is::<std::result::Result<(ResponseHeader, &'a [u8]), WireError>>(<ResponseHeader>::split(a0)) }
fn f1550(a0: &ResponseHeader) { is::<bool>(<ResponseHeader>::is_ok(a0)) }
fn f1551(a0: &ResponseHeader, a1: usize) { is::<[u8; 12]>(<ResponseHeader>::head(a0, a1)) }
fn f1552() where ResponseHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1553() { is::<&u8>(&ringlog::protocol::api::VERSION) }
fn f1554<'a, R: ringlog::protocol::Request<'a>>(a0: &R, a1: u32, a2: &mut Vec<u8>) { is::<std::result::Result<(), WireError>>(ringlog::protocol::api::encode_request::<R>(a0, a1, a2)) }
fn f1555<'a, M: ringlog::protocol::Message<'a>>(a0: Api, a1: u32, a2: &M, a3: &mut Vec<u8>) { is::<std::result::Result<(), WireError>>(ringlog::protocol::api::encode_response::<M>(a0, a1, a2, a3)) }
fn f1556<const N: usize>(it: &FixedWriter<N>) { match it { FixedWriter { .. } => {  } } }
fn f1557<const N: usize>() { is::<FixedWriter<N>>(<FixedWriter<N>>::new()) }
fn f1558<const N: usize, const M: usize>(a0: FixedWriter<N>, a1: [u8; M]) { is::<FixedWriter<N>>(<FixedWriter<N>>::put::<M>(a0, a1)) }
fn f1559<const N: usize>(a0: FixedWriter<N>) { is::<[u8; N]>(<FixedWriter<N>>::done(a0)) }
fn f1560<'a>(it: &Reader<'a>) { match it { Reader { .. } => {  } } }
fn f1561<'a>(a0: &'a [u8]) { is::<Reader<'a>>(<Reader<'a>>::new(a0)) }
fn f1562<'a>(a0: &Reader<'a>) { is::<usize>(<Reader<'a>>::left(a0)) }
fn f1563<'a>(a0: &mut Reader<'a>, a1: &'static str, a2: usize) { is::<std::result::Result<&'a [u8], WireError>>(<Reader<'a>>::take(a0, a1, a2)) }
fn f1564<'a>(a0: &mut Reader<'a>) { is::<&'a [u8]>(<Reader<'a>>::rest(a0)) }
fn f1565<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<u8, WireError>>(<Reader<'a>>::u8(a0, a1)) }
fn f1566<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<u16, WireError>>(<Reader<'a>>::u16(a0, a1)) }
fn f1567<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<i16, WireError>>(<Reader<'a>>::i16(a0, a1)) }
fn f1568<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<u32, WireError>>(<Reader<'a>>::u32(a0, a1)) }
fn f1569<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<i32, WireError>>(<Reader<'a>>::i32(a0, a1)) }
fn f1570<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<u64, WireError>>(<Reader<'a>>::u64(a0, a1)) }
fn f1571<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<i64, WireError>>(<Reader<'a>>::i64(a0, a1)) }
fn f1572<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<[u8; 16], WireError>>(<Reader<'a>>::id(a0, a1)) }
fn f1573<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<bool, WireError>>(<Reader<'a>>::bool(a0, a1)) }
fn f1574<'a, const N: usize>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<(), WireError>>(<Reader<'a>>::reserved::<N>(a0, a1)) }
fn f1575<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<AckLevel, WireError>>(<Reader<'a>>::ack_level(a0, a1)) }
fn f1576<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<Offset, WireError>>(<Reader<'a>>::offset(a0, a1)) }
fn f1577<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<&'a str, WireError>>(<Reader<'a>>::string(a0, a1)) }
fn f1578<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<Option<&'a str>, WireError>>(<Reader<'a>>::option_string(a0, a1)) }
fn f1579<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<&'a [u8], WireError>>(<Reader<'a>>::bytes(a0, a1)) }
fn f1580<'a, T>(a0: &mut Reader<'a>, a1: &'static str, a2: usize, a3: impl std::ops::FnMut(&mut Reader<'a>) -> std::result::Result<T, WireError>) { is::<std::result::Result<Vec<T>, WireError>>(<Reader<'a>>::list::<T>(a0, a1, a2, a3)) }
fn f1581<'a>(a0: &Reader<'a>, a1: &'static str, a2: u32, a3: usize) { is::<std::result::Result<usize, WireError>>(<Reader<'a>>::fits(a0, a1, a2, a3)) }
fn f1582<'a>(a0: Reader<'a>, a1: &'static str) { is::<std::result::Result<(), WireError>>(<Reader<'a>>::end(a0, a1)) }
fn f1583() where Reader<'static>: Clone + Send + Sync + std::fmt::Debug {}
fn f1584(it: &WireError) { match it { WireError::Truncated { field, want, got } => { is::<&&'static str>(field); is::<&usize>(want); is::<&usize>(got); } WireError::Count { field, count, left } => { is::<&&'static str>(field); is::<&u32>(count); is::<&usize>(left); } WireError::Utf8 { field } => { is::<&&'static str>(field); } WireError::Value { field, got } => { is::<&&'static str>(field); is::<&u64>(got); } WireError::Trailing { message, bytes } => { is::<&&'static str>(message); is::<&usize>(bytes); } WireError::TooLong { field, len, max } => { is::<&&'static str>(field); is::<&usize>(len); is::<&usize>(max); } } }
fn f1585() where WireError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1586<'a>(it: &Writer<'a>) { match it { Writer { .. } => {  } } }
fn f1587<'a>(a0: &'a mut Vec<u8>) { is::<Writer<'a>>(<Writer<'a>>::new(a0)) }
fn f1588<'a>(a0: &mut Writer<'a>, a1: &[u8]) { is::<()>(<Writer<'a>>::raw(a0, a1)) }
fn f1589<'a>(a0: &mut Writer<'a>, a1: u8) { is::<()>(<Writer<'a>>::u8(a0, a1)) }
fn f1590<'a>(a0: &mut Writer<'a>, a1: u16) { is::<()>(<Writer<'a>>::u16(a0, a1)) }
fn f1591<'a>(a0: &mut Writer<'a>, a1: i16) { is::<()>(<Writer<'a>>::i16(a0, a1)) }
fn f1592<'a>(a0: &mut Writer<'a>, a1: u32) { is::<()>(<Writer<'a>>::u32(a0, a1)) }
fn f1593<'a>(a0: &mut Writer<'a>, a1: i32) { is::<()>(<Writer<'a>>::i32(a0, a1)) }
fn f1594<'a>(a0: &mut Writer<'a>, a1: u64) { is::<()>(<Writer<'a>>::u64(a0, a1)) }
fn f1595<'a>(a0: &mut Writer<'a>, a1: i64) { is::<()>(<Writer<'a>>::i64(a0, a1)) }
fn f1596<'a>(a0: &mut Writer<'a>, a1: bool) { is::<()>(<Writer<'a>>::bool(a0, a1)) }
fn f1597<'a>(a0: &mut Writer<'a>, a1: &'static str, a2: &str) { is::<std::result::Result<(), WireError>>(<Writer<'a>>::string(a0, a1, a2)) }
fn f1598<'a>(a0: &mut Writer<'a>, a1: &'static str, a2: Option<&str>) { is::<std::result::Result<(), WireError>>(<Writer<'a>>::option_string(a0, a1, a2)) }
fn f1599<'a>(a0: &mut Writer<'a>, a1: &'static str, a2: &[u8]) { is::<std::result::Result<(), WireError>>(<Writer<'a>>::bytes(a0, a1, a2)) }
fn f1600<'a, T>(a0: &mut Writer<'a>, a1: &'static str, a2: &[T], a3: impl std::ops::FnMut(&mut Writer<'_>, &T) -> std::result::Result<(), WireError>) { is::<std::result::Result<(), WireError>>(<Writer<'a>>::list::<T>(a0, a1, a2, a3)) }
fn f1601() where Writer<'static>: Send + Sync {}
fn f1602(it: &EpochEndRequest) { match it { EpochEndRequest { handle, epoch } => { is::<&Handle>(handle); is::<&i32>(epoch); } } }
fn f1603() where EpochEndRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1604(it: &EpochEndResponse) { match it { EpochEndResponse { epoch, end } => { is::<&i32>(epoch); is::<&i64>(end); } } }
fn f1605() where EpochEndResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1606(it: &Detail) { match it { Detail::None => {} Detail::Owner { 0: a0 } => { is::<&ShardId>(a0); } Detail::Range { start, high_watermark } => { is::<&i64>(start); is::<&i64>(high_watermark); } Detail::Damage { first, next } => { is::<&i64>(first); is::<&i64>(next); } Detail::Diverged { epoch, end } => { is::<&i32>(epoch); is::<&i64>(end); } Detail::Versions { min, max } => { is::<&u8>(min); is::<&u8>(max); } Detail::Sequence { epoch, next } => { is::<&i16>(epoch); is::<&i32>(next); } } }
fn f1607() where Detail: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1608<'a>(it: &ErrorBody<'a>) { match it { ErrorBody { message, detail } => { is::<&&'a str>(message); is::<&Detail>(detail); } } }
fn f1609<'a>(a0: i16, a1: &'a [u8]) { is::<std::result::Result<ErrorBody<'a>, WireError>>(<ErrorBody<'a>>::parse(a0, a1)) }
fn f1610<'a>(a0: &ErrorBody<'a>, a1: &mut Vec<u8>) { is::<()>(<ErrorBody<'a>>::encode(a0, a1)) }
fn f1611() where ErrorBody<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1612() { is::<&usize>(&ringlog::protocol::error::MESSAGE_BYTES_MAX) }
fn f1613(a0: u8, a1: u8, a2: ErrorCode, a3: u32, a4: &str, a5: Detail, a6: &mut Vec<u8>) { is::<()>(ringlog::protocol::error::encode_error(a0, a1, a2, a3, a4, a5, a6)) }
fn f1614<'a>(it: &DeferrableFetch<'a>) { match it { DeferrableFetch { request, may_defer } => { is::<&ringlog::protocol::fetch::FetchRequest<'a>>(request); is::<&bool>(may_defer); } } }
fn f1615() where DeferrableFetch<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1616<'a>(it: &Event<'a>) { match it { Event::NeedMore { 0: a0 } => { is::<&usize>(a0); } Event::Part { 0: a0 } => { is::<&PartHead>(a0); } Event::Bytes { 0: a0 } => { is::<&&'a [u8]>(a0); } Event::End => {} } }
fn f1617() where Event<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1618() { is::<&usize>(&ringlog::protocol::fetch::FRAME_HEAD) }
fn f1619(it: &FetchPart) { match it { FetchPart { handle, offset, last_epoch, max_bytes } => { is::<&Handle>(handle); is::<&i64>(offset); is::<&i32>(last_epoch); is::<&u32>(max_bytes); } } }
fn f1620() where FetchPart: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1621<'a>(it: &ringlog::protocol::fetch::FetchRequest<'a>) { match it { ringlog::protocol::fetch::FetchRequest { max_bytes, min_bytes, max_wait_ms, isolation, parts } => { is::<&u32>(max_bytes); is::<&u32>(min_bytes); is::<&u32>(max_wait_ms); is::<&Isolation>(isolation); is::<&Parts<'a>>(parts); } } }
fn f1622() where ringlog::protocol::fetch::FetchRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1623<'a>(it: &ringlog::protocol::fetch::FetchResponse<'a>) { match it { ringlog::protocol::fetch::FetchResponse { parts } => { is::<&Vec<PartData<'a>>>(parts); } } }
fn f1624() where ringlog::protocol::fetch::FetchResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1625(it: &Isolation) { match it { Isolation::ReadUncommitted => {} Isolation::ReadCommitted => {} } }
fn f1626() where Isolation: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1627() { is::<&usize>(&ringlog::protocol::fetch::PART_HEAD) }
fn f1628<'a>(it: &PartData<'a>) { match it { PartData { head, bytes } => { is::<&PartHead>(head); is::<&&'a [u8]>(bytes); } } }
fn f1629() where PartData<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1630(it: &PartHead) { match it { PartHead { handle, error, start, high_watermark, len } => { is::<&Handle>(handle); is::<&i16>(error); is::<&i64>(start); is::<&i64>(high_watermark); is::<&u32>(len); } } }
fn f1631() where PartHead: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1632<'a>(it: &Parts<'a>) { match it { Parts::Wire { 0: a0 } => { is::<&&'a [[u8; 20]]>(a0); } Parts::List { 0: a0 } => { is::<&&'a [FetchPart]>(a0); } } }
fn f1633<'a>(a0: &Parts<'a>) { is::<usize>(<Parts<'a>>::len(a0)) }
fn f1634<'a>(a0: &Parts<'a>) { is::<bool>(<Parts<'a>>::is_empty(a0)) }
fn f1635<'a>(a0: &Parts<'a>) { is::<_>(<Parts<'a>>::iter(a0)) }
fn f1636() where Parts<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1637(it: &Progress) { match it { Progress { .. } => {  } } }
fn f1638(a0: usize) { is::<Progress>(<Progress>::new(a0)) }
fn f1639<'a>(a0: &mut Progress, a1: &'a [u8]) { is::<std::result::Result<(usize, Event<'a>), WireError>>(<Progress>::next(a0, a1)) }
fn f1640() where Progress: Clone + Send + Sync + std::fmt::Debug {}
fn f1641(a0: u32, a1: u16, a2: usize) { is::<[u8; 14]>(ringlog::protocol::fetch::frame_head(a0, a1, a2)) }
fn f1642(a0: &PartHead) { is::<[u8; 26]>(ringlog::protocol::fetch::part_head(a0)) }
fn f1643() { is::<&u32>(&ringlog::protocol::frame::FRAME_BYTES_CEILING) }
fn f1644() { is::<&u32>(&ringlog::protocol::frame::FRAME_BYTES_DEFAULT) }
fn f1645(it: &Foreign) { match it { Foreign::Tls => {} Foreign::Http => {} Foreign::Ssh => {} Foreign::Kafka => {} } }
fn f1646() where Foreign: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn f1647<'a>(it: &Frame<'a>) { match it { Frame { content } => { is::<&&'a [u8]>(content); } } }
fn f1648<'own>(a0: &Frame<'own>) { is::<usize>(<Frame<'own>>::wire_len(a0)) }
fn f1649() where Frame<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1650(it: &FrameError) { match it { FrameError::TooLong { length, max } => { is::<&u32>(length); is::<&u32>(max); } FrameError::TooShort { length } => { is::<&u32>(length); } FrameError::Foreign { 0: a0 } => { is::<&Foreign>(a0); } } }
fn f1651() where FrameError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1652() { is::<&usize>(&ringlog::protocol::frame::HEADER) }
fn f1653() { is::<&usize>(&ringlog::protocol::frame::PREFIX) }
fn f1654<'a>(it: &Scan<'a>) { match it { Scan::Frame { 0: a0 } => { is::<&Frame<'a>>(a0); } Scan::NeedMore { 0: a0 } => { is::<&usize>(a0); } } }
fn f1655() where Scan<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1656(a0: [u8; 4], a1: u32) { is::<std::result::Result<usize, FrameError>>(ringlog::protocol::frame::judge(a0, a1)) }
fn f1657(a0: &[u8], a1: u32) { is::<std::result::Result<Scan<'_>, FrameError>>(ringlog::protocol::frame::scan_request(a0, a1)) }
fn f1658(a0: &[u8], a1: u32) { is::<std::result::Result<Scan<'_>, FrameError>>(ringlog::protocol::frame::scan_response(a0, a1)) }
fn f1659<'a>(it: &GroupsFrame<'a>) { match it { GroupsFrame { 0: a0 } => { is::<&&'a [u8]>(a0); } } }
fn f1660() where GroupsFrame<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1661<'a>(it: &HelloRequest<'a>) { match it { HelloRequest { client, token } => { is::<&&'a str>(client); is::<&Option<&'a str>>(token); } } }
fn f1662() where HelloRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1663<'a>(it: &HelloResponse<'a>) { match it { HelloResponse { server, features, limits, engine, flush_policy, policy_level, promise, shard, shards } => { is::<&&'a str>(server); is::<&u64>(features); is::<&Limits>(limits); is::<&&'a str>(engine); is::<&&'a str>(flush_policy); is::<&AckLevel>(policy_level); is::<&&'a str>(promise); is::<&ShardId>(shard); is::<&Vec<ShardAddress<'a>>>(shards); } } }
fn f1664() where HelloResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1665(it: &Limits) { match it { Limits { frame_bytes_max, in_flight_max, fetch_bytes_max } => { is::<&u32>(frame_bytes_max); is::<&u32>(in_flight_max); is::<&u32>(fetch_bytes_max); } } }
fn f1666() where Limits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1667<'a>(it: &ShardAddress<'a>) { match it { ShardAddress { host, port } => { is::<&&'a str>(host); is::<&u16>(port); } } }
fn f1668() where ShardAddress<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1669() { is::<&u64>(&ringlog::protocol::hello::features::ABORTED_TRANSACTIONS) }
fn f1670() { is::<&u64>(&ringlog::protocol::hello::features::DELETE_RECORDS) }
fn f1671() { is::<&u64>(&ringlog::protocol::hello::features::FAILOVER) }
fn f1672() { is::<&u64>(&ringlog::protocol::hello::features::GROUPS) }
fn f1673() { is::<&u64>(&ringlog::protocol::hello::features::IDEMPOTENCE) }
fn f1674() { is::<&u64>(&ringlog::protocol::hello::features::REMOTE_READS) }
fn f1675() { is::<&u64>(&ringlog::protocol::hello::features::RUN_ID) }
fn f1676() { is::<&u64>(&ringlog::protocol::hello::features::TRANSACTIONS) }
fn f1677(it: &DirPartition) { match it { DirPartition { index, bytes, lag } => { is::<&u32>(index); is::<&u64>(bytes); is::<&i64>(lag); } } }
fn f1678() where DirPartition: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1679<'a>(it: &DirTopic<'a>) { match it { DirTopic { name, partitions } => { is::<&&'a str>(name); is::<&Vec<DirPartition>>(partitions); } } }
fn f1680() where DirTopic<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1681<'a>(it: &LogDir<'a>) { match it { LogDir { path, id, error, why, total_bytes, usable_bytes, topics } => { is::<&&'a str>(path); is::<&[u8; 16]>(id); is::<&i16>(error); is::<&&'a str>(why); is::<&i64>(total_bytes); is::<&i64>(usable_bytes); is::<&Vec<DirTopic<'a>>>(topics); } } }
fn f1682() where LogDir<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1683<'a>(it: &LogDirsRequest<'a>) { match it { LogDirsRequest { topics } => { is::<&Vec<&'a str>>(topics); } } }
fn f1684() where LogDirsRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1685<'a>(it: &LogDirsResponse<'a>) { match it { LogDirsResponse { dirs } => { is::<&Vec<LogDir<'a>>>(dirs); } } }
fn f1686() where LogDirsResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1687<'a>(it: &ringlog::protocol::metadata::MetadataRequest<'a>) { match it { ringlog::protocol::metadata::MetadataRequest::All => {} ringlog::protocol::metadata::MetadataRequest::Names { 0: a0 } => { is::<&Vec<&'a str>>(a0); } } }
fn f1688() where ringlog::protocol::metadata::MetadataRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1689<'a>(it: &ringlog::protocol::metadata::MetadataResponse<'a>) { match it { ringlog::protocol::metadata::MetadataResponse { cluster_id, server_id, topics } => { is::<&&'a str>(cluster_id); is::<&i32>(server_id); is::<&Vec<TopicMeta<'a>>>(topics); } } }
fn f1690() where ringlog::protocol::metadata::MetadataResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1691(it: &PartitionMeta) { match it { PartitionMeta { index, handle, shard, start, high_watermark, error } => { is::<&u32>(index); is::<&Handle>(handle); is::<&ShardId>(shard); is::<&i64>(start); is::<&i64>(high_watermark); is::<&i16>(error); } } }
fn f1692() where PartitionMeta: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1693<'a>(it: &TopicMeta<'a>) { match it { TopicMeta { name, id, error, partitions } => { is::<&&'a str>(name); is::<&[u8; 16]>(id); is::<&i16>(error); is::<&Vec<PartitionMeta>>(partitions); } } }
fn f1694() where TopicMeta<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1695(it: &ringlog::protocol::offsets::DeleteRecordsRequest) { match it { ringlog::protocol::offsets::DeleteRecordsRequest { handle, before } => { is::<&Handle>(handle); is::<&i64>(before); } } }
fn f1696() where ringlog::protocol::offsets::DeleteRecordsRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1697(it: &ringlog::protocol::offsets::DeleteRecordsResponse) { match it { ringlog::protocol::offsets::DeleteRecordsResponse { start } => { is::<&Offset>(start); } } }
fn f1698() where ringlog::protocol::offsets::DeleteRecordsResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1699(it: &FlushRequest) { match it { FlushRequest { handle } => { is::<&Handle>(handle); } } }
fn f1700() where FlushRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1701(it: &FlushResponse) { match it { FlushResponse { durable } => { is::<&Offset>(durable); } } }
fn f1702() where FlushResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1703<'a>(it: &InitProducerRequest<'a>) { match it { InitProducerRequest { transactional_id, timeout_ms, producer_id, epoch } => { is::<&Option<&'a str>>(transactional_id); is::<&u32>(timeout_ms); is::<&i64>(producer_id); is::<&i16>(epoch); } } }
fn f1704() where InitProducerRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1705(it: &InitProducerResponse) { match it { InitProducerResponse { producer_id, epoch } => { is::<&i64>(producer_id); is::<&i16>(epoch); } } }
fn f1706() where InitProducerResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1707(it: &ringlog::protocol::offsets::ListOffsetsRequest) { match it { ringlog::protocol::offsets::ListOffsetsRequest { handle, timestamp, isolation } => { is::<&Handle>(handle); is::<&i64>(timestamp); is::<&Isolation>(isolation); } } }
fn f1708() where ringlog::protocol::offsets::ListOffsetsRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1709(it: &ringlog::protocol::offsets::ListOffsetsResponse) { match it { ringlog::protocol::offsets::ListOffsetsResponse { offset, timestamp, leader_epoch } => { is::<&i64>(offset); is::<&ringlog::types::WallMs>(timestamp); is::<&i32>(leader_epoch); } } }
fn f1710() where ringlog::protocol::offsets::ListOffsetsResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1711(it: &RollRequest) { match it { RollRequest { handle } => { is::<&Handle>(handle); } } }
fn f1712() where RollRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1713(it: &RollResponse) { match it { RollResponse { base } => { is::<&Offset>(base); } } }
fn f1714() where RollResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1715() { is::<&i64>(&ringlog::protocol::offsets::special::EARLIEST) }
fn f1716() { is::<&i64>(&ringlog::protocol::offsets::special::EARLIEST_LOCAL) }
fn f1717() { is::<&i64>(&ringlog::protocol::offsets::special::LATEST) }
fn f1718() { is::<&i64>(&ringlog::protocol::offsets::special::LATEST_TIERED) }
fn f1719() { is::<&i64>(&ringlog::protocol::offsets::special::MAX_TIMESTAMP) }
fn f1720() { is::<&usize>(&ringlog::protocol::produce::BATCHES_AT) }
fn f1721() { is::<&usize>(&ringlog::protocol::produce::FIXED) }
fn f1722<'a>(it: &ringlog::protocol::produce::ProduceRequest<'a>) { match it { ringlog::protocol::produce::ProduceRequest { handle, ack, batches } => { is::<&Handle>(handle); is::<&AckLevel>(ack); is::<&&'a [u8]>(batches); } } }
fn f1723() where ringlog::protocol::produce::ProduceRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1724(it: &ringlog::protocol::produce::ProduceResponse) { match it { ringlog::protocol::produce::ProduceResponse { base, append_time, level_met, log_start } => { is::<&Offset>(base); is::<&ringlog::types::WallMs>(append_time); is::<&AckLevel>(level_met); is::<&Offset>(log_start); } } }
fn f1725() where ringlog::protocol::produce::ProduceResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1726() { is::<&usize>(&ringlog::protocol::produce::RESPONSE) }
fn f1727() { is::<&usize>(&ringlog::protocol::produce::RESPONSE_FRAME) }
fn f1728(a0: Handle, a1: AckLevel, a2: u32, a3: usize) { is::<[u8; 20]>(ringlog::protocol::produce::request_head(a0, a1, a2, a3)) }
fn f1729(a0: u32, a1: &ringlog::protocol::produce::ProduceResponse) { is::<[u8; 37]>(ringlog::protocol::produce::response_frame(a0, a1)) }
fn f1730<'a>(it: &Busiest<'a>) { match it { Busiest { of, partitions } => { is::<&u32>(of); is::<&Vec<Busy<'a>>>(partitions); } } }
fn f1731() where Busiest<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1732<'a>(it: &Busy<'a>) { match it { Busy { topic, partition, shard, staged, written, durable, bytes_in, bytes_out } => { is::<&&'a str>(topic); is::<&u32>(partition); is::<&ShardId>(shard); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&u64>(bytes_in); is::<&u64>(bytes_out); } } }
fn f1733() where Busy<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1734<'a>(it: &CopiedPartition<'a>) { match it { CopiedPartition { topic, partition, log_start, local_start, segments_end, copied_end, end, remote_bytes, pending_bytes, lag_ms, error } => { is::<&&'a str>(topic); is::<&u32>(partition); is::<&i64>(log_start); is::<&i64>(local_start); is::<&i64>(segments_end); is::<&i64>(copied_end); is::<&i64>(end); is::<&u64>(remote_bytes); is::<&u64>(pending_bytes); is::<&u64>(lag_ms); is::<&&'a str>(error); } } }
fn f1735() where CopiedPartition<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1736<'a>(it: &Counter<'a>) { match it { Counter { name, value } => { is::<&&'a str>(name); is::<&u64>(value); } } }
fn f1737() where Counter<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1738<'a>(it: &GroupLag<'a>) { match it { GroupLag { group, topic, members, records } => { is::<&&'a str>(group); is::<&&'a str>(topic); is::<&u32>(members); is::<&u64>(records); } } }
fn f1739() where GroupLag<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1740<'a>(it: &Histogram<'a>) { match it { Histogram { name, unit, data } => { is::<&&'a str>(name); is::<&&'a str>(unit); is::<&&'a [u8]>(data); } } }
fn f1741() where Histogram<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1742(it: &LagRequest) { match it { LagRequest { lags_max } => { is::<&u16>(lags_max); } } }
fn f1743() where LagRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1744<'a>(it: &LagResponse<'a>) { match it { LagResponse { is_complete, groups, records, lags } => { is::<&bool>(is_complete); is::<&u32>(groups); is::<&u64>(records); is::<&Vec<GroupLag<'a>>>(lags); } } }
fn f1745() where LagResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1746() { is::<&u16>(&ringlog::protocol::stats::PARTITIONS_MAX) }
fn f1747<'a>(it: &RemoteRequest<'a>) { match it { RemoteRequest { topic } => { is::<&&'a str>(topic); } } }
fn f1748() where RemoteRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1749<'a>(it: &RemoteResponse<'a>) { match it { RemoteResponse { url, state, error, lag_ms, pending_bytes, of, partitions } => { is::<&&'a str>(url); is::<&&'a str>(state); is::<&&'a str>(error); is::<&u64>(lag_ms); is::<&u64>(pending_bytes); is::<&u32>(of); is::<&Vec<CopiedPartition<'a>>>(partitions); } } }
fn f1750() where RemoteResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1751(it: &StatsRequest) { match it { StatsRequest { flags, partitions_max } => { is::<&u32>(flags); is::<&Option<u16>>(partitions_max); } } }
fn f1752() where StatsRequest: Clone + Copy + Default + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1753<'a>(it: &StatsResponse<'a>) { match it { StatsResponse { uptime_ms, shards, counters, histograms, busiest } => { is::<&u64>(uptime_ms); is::<&u16>(shards); is::<&Vec<Counter<'a>>>(counters); is::<&Vec<Histogram<'a>>>(histograms); is::<&Option<Busiest<'a>>>(busiest); } } }
fn f1754() where StatsResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1755() { is::<&u32>(&ringlog::protocol::stats::flags::COUNTERS) }
fn f1756() { is::<&u32>(&ringlog::protocol::stats::flags::HISTOGRAMS) }
fn f1757() { is::<&u32>(&ringlog::protocol::stats::flags::THIS_SHARD) }
fn f1758<'a>(it: &AddPartitionsRequest<'a>) { match it { AddPartitionsRequest { name, partitions } => { is::<&&'a str>(name); is::<&u32>(partitions); } } }
fn f1759() where AddPartitionsRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1760<'a>(it: &AlterRequest<'a>) { match it { AlterRequest { name, changes } => { is::<&&'a str>(name); is::<&Vec<(&'a str, Option<&'a str>)>>(changes); } } }
fn f1761() where AlterRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1762<'a>(it: &AlterResponse<'a>) { match it { AlterResponse { configs, notices } => { is::<&Vec<ConfigEntry<'a>>>(configs); is::<&ringlog::protocol::topics::Notices<'a>>(notices); } } }
fn f1763() where AlterResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1764<'a>(it: &ConfigEntry<'a>) { match it { ConfigEntry { key, value, source, default } => { is::<&&'a str>(key); is::<&&'a str>(value); is::<&ConfigSource>(source); is::<&&'a str>(default); } } }
fn f1765() where ConfigEntry<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1766(it: &ConfigSource) { match it { ConfigSource::Default => {} ConfigSource::Server => {} ConfigSource::Topic => {} } }
const fn f1767(a0: ConfigSource) { is::<u8>(<ConfigSource>::to_wire(a0)) }
fn f1768(a0: u8) { is::<Option<ConfigSource>>(<ConfigSource>::from_wire(a0)) }
const fn f1769(a0: ConfigSource) { is::<&'static str>(<ConfigSource>::name(a0)) }
fn f1770() where ConfigSource: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1771<'a>(it: &CreateRequest<'a>) { match it { CreateRequest { name, partitions, configs } => { is::<&&'a str>(name); is::<&u32>(partitions); is::<&Vec<(&'a str, &'a str)>>(configs); } } }
fn f1772() where CreateRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1773<'a>(it: &CreateResponse<'a>) { match it { CreateResponse { id, partitions, notices } => { is::<&[u8; 16]>(id); is::<&Vec<Placed>>(partitions); is::<&ringlog::protocol::topics::Notices<'a>>(notices); } } }
fn f1774() where CreateResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1775<'a>(it: &DeleteRequest<'a>) { match it { DeleteRequest { name } => { is::<&&'a str>(name); } } }
fn f1776() where DeleteRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1777(it: &DeleteResponse) { match it { DeleteResponse => {} } }
fn f1778() where DeleteResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1779<'a>(it: &DescribeRequest<'a>) { match it { DescribeRequest { name } => { is::<&&'a str>(name); } } }
fn f1780() where DescribeRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1781<'a>(it: &DescribeResponse<'a>) { match it { DescribeResponse { name, id, configs, partitions, notices } => { is::<&&'a str>(name); is::<&[u8; 16]>(id); is::<&Vec<ConfigEntry<'a>>>(configs); is::<&Vec<PartitionInfo<'a>>>(partitions); is::<&ringlog::protocol::topics::Notices<'a>>(notices); } } }
fn f1782() where DescribeResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f1783<'a>(it: ringlog::protocol::topics::Notices<'a>) { is::<Vec<&'a str>>(it) }
fn f1784<'a>(it: &PartitionInfo<'a>) { match it { PartitionInfo { index, handle, shard, start, high_watermark, staged, written, durable, leader_epoch, bytes, segments, state } => { is::<&u32>(index); is::<&Handle>(handle); is::<&ShardId>(shard); is::<&i64>(start); is::<&i64>(high_watermark); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&i32>(leader_epoch); is::<&u64>(bytes); is::<&u32>(segments); is::<&&'a str>(state); } } }
fn f1785() where PartitionInfo<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1786(it: &Placed) { match it { Placed { handle, shard } => { is::<&Handle>(handle); is::<&ShardId>(shard); } } }
fn f1787() where Placed: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1788() { is::<&[&str; 6]>(&ringlog::protocol::topics::STATE_NAMES) }
fn f1789<'a>(it: &EndTransactionRequest<'a>) { match it { EndTransactionRequest { transactional_id, producer_id, epoch, commit } => { is::<&&'a str>(transactional_id); is::<&i64>(producer_id); is::<&i16>(epoch); is::<&bool>(commit); } } }
fn f1790() where EndTransactionRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f1791(it: &AckLevel) { match it { AckLevel::None => {} AckLevel::Written => {} AckLevel::Durable => {} AckLevel::Policy => {} } }
fn f1792(a0: AckLevel) { is::<u8>(<AckLevel>::to_wire(a0)) }
fn f1793(a0: u8) { is::<Option<AckLevel>>(<AckLevel>::from_wire(a0)) }
fn f1794(a0: AckLevel) { is::<&'static str>(<AckLevel>::name(a0)) }
fn f1795() where AckLevel: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f1796(it: &Handle) { match it { Handle { 0: a0 } => { is::<&u32>(a0); } } }
fn f1797() where Handle: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f1798(it: &Micros) { match it { Micros { 0: a0 } => { is::<&u64>(a0); } } }
fn f1799() { is::<Micros>(<Micros>::NEVER) }
fn f1800(a0: Micros, a1: Micros) { is::<Micros>(<Micros>::since(a0, a1)) }
fn f1801(a0: Micros, a1: Micros) { is::<Micros>(<Micros>::plus(a0, a1)) }
fn f1802(a0: u64) { is::<Micros>(<Micros>::from_ms(a0)) }
fn f1803() where Micros: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f1804(it: &Offset) { match it { Offset { .. } => {  } } }
fn f1805() { is::<Offset>(<Offset>::ZERO) }
fn f1806(a0: i64) { is::<Option<Offset>>(<Offset>::new(a0)) }
fn f1807(a0: Offset) { is::<i64>(<Offset>::get(a0)) }
fn f1808(a0: Offset, a1: i64) { is::<Option<Offset>>(<Offset>::checked_add(a0, a1)) }
fn f1809(a0: Offset) { is::<Offset>(<Offset>::next(a0)) }
fn f1810(a0: Offset, a1: Offset) { is::<i64>(<Offset>::since(a0, a1)) }
fn f1811() where Offset: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f1812(it: &ShardId) { match it { ShardId { 0: a0 } => { is::<&u16>(a0); } } }
fn f1813() where ShardId: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f1814(it: ringlog::types::WallMs) { is::<i64>(it) }
