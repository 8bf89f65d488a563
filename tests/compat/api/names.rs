//! The public names of `ringlog` and `ringlog-kafka` 0.2.0. If this no longer compiles, neither do
//! programs that use them: add a re-export or a hidden alias to the library.

use ringlog::cli::help::{Group as _, grouped as _};
use ringlog::cli::{Cli as _, Failure as _, main as _};
use ringlog::compaction::filter::{
    Answer as _, Filter as _, LastBatch as _, Left as _, Rules as _, UNPACKED_BYTES_MAX as _,
    marker_of as _,
};
use ringlog::compaction::reason::{Reason as _, Tally as _};
use ringlog::compaction::{
    Alone as _, Done as _, Error as _, Host as _, Job as _, NewSegment as _, OldSegment as _,
    Survey as _, commit as _, path_of as _, run as _, settle as _, survey as _, undo as _,
};
use ringlog::format::checkpoint::{
    EpochCache as _, EpochStart as _, OffsetRow as _, TextError as _, TextFault as _,
    parse_offsets as _, render_offsets as _,
};
use ringlog::format::cut_name::{CutFile as _, CutReason as _};
use ringlog::format::damage::{DamageRow as _, FILE_NAME as _, parse as _, render as _};
use ringlog::format::dump::{
    batch_line as _, control_text as _, data_line as _, empty_line as _, index_line as _,
    record_line as _, snapshot_line as _, snapshot_title as _, start_line as _,
    time_index_line as _, title_line as _, txn_line as _,
};
use ringlog::format::identity::{
    MetaProperties as _, parse_clean_shutdown as _, parse_partition_metadata as _, parse_uuid as _,
    render_clean_shutdown as _, render_partition_metadata as _, render_uuid as _,
};
use ringlog::format::index::{
    COLUMN_MAX as _, IndexBuilder as _, IndexFault as _, IndexLimits as _, OFFSET_ENTRY_LEN as _,
    OffsetEntry as _, TIME_ENTRY_LEN as _, TimeEntry as _, check_offset_index as _,
    check_time_index as _, floor_offset as _, floor_time as _, offset_entries as _,
    offset_len_below as _, relative_offset as _, time_entries as _, time_len_below as _,
};
use ringlog::format::name::{
    DirError as _, DirState as _, FileKind as _, FileState as _, PartitionDir as _,
    SegmentFile as _, TOPIC_NAME_LEN_MAX as _, TopicError as _, check_topic as _,
    deleted_name as _, dir_name as _, file_name as _, is_of_system as _, marked_dir_name as _,
};
use ringlog::format::node_file::NodeFile as _;
use ringlog::format::snapshot::{ProducerEntry as _, SnapshotError as _, parse as _, render as _};
use ringlog::format::txn_index::{
    AbortedTxn as _, TXN_ENTRY_LEN as _, TxnVersion as _, entries as _,
};
use ringlog::format::{
    batch as _, builder as _, checksum as _, codec as _, record as _, reencode as _, sequence as _,
    stored as _, unpack as _, validate as _, varint as _,
};
use ringlog::io::affinity::{allowed_cores as _, let_others_first as _, pin as _};
use ringlog::io::blocking::{Blocking as _, TAG as _, reserves as _};
use ringlog::io::buffers::{
    Arena as _, CHUNK_ALIGN as _, CLASS_BYTES as _, DIRECT_BLOCK as _, Group as _, Pool as _,
    Shared as _, Slice as _, Window as _, blocks_around as _,
};
use ringlog::io::cgroup::Quota as _;
use ringlog::io::cpu::{
    CpuTime as _, Residency as _, process_time as _, residency as _, thread_sleeps as _,
    thread_time as _,
};
use ringlog::io::engine::{
    Chosen as _, EngineError as _, EngineKind as _, UnknownEngine as _, choose as _,
};
use ringlog::io::hangup::wait as _;
use ringlog::io::heap::share as _;
use ringlog::io::kernel::{
    Gate as _, Limit as _, Version as _, limit as _, memlock as _, nofile as _, release as _,
    running as _,
};
use ringlog::io::lock::{DirLock as _, LOCK_FILE as _, LockError as _, WithoutLocks as _};
use ringlog::io::op::{
    DirEntry as _, Done as _, Errno as _, FileId as _, Io as _, IoCounters as _, Op as _,
    OpenHow as _, Outcome as _, Refused as _, Stat as _, Tag as _, Token as _, Wait as _,
    Waker as _, WriteHow as _, check as _,
};
use ringlog::io::probe::dir::{
    DIRECT_ALIGN as _, Device as _, DirFacts as _, Direct as _, InlineWrites as _, Verdict as _,
    remove_leftovers as _,
};
use ringlog::io::probe::figures::{Figures as _, Measured as _, combine as _};
use ringlog::io::probe::flush::{FlushCosts as _, measure as _};
use ringlog::io::probe::growing::{GrowthCosts as _, measure as _};
use ringlog::io::probe::journal::{is_ext4 as _, is_kept as _, syncs_lengths_without as _};
use ringlog::io::probe::paths::{OpPath as _, Path as _, table as _};
use ringlog::io::probe::render::render as _;
use ringlog::io::probe::sending::measure as _;
use ringlog::io::probe::{
    DirFacts as _, Features as _, Figures as _, OpPath as _, Report as _, UringFacts as _,
};
use ringlog::io::sending::{Rate as _, Rates as _, SIZES as _, SendPath as _, size_class as _};
use ringlog::io::setup::{
    ENTRIES_MIN as _, Flag as _, Flags as _, KERNEL_MIN as _, Made as _, SetupError as _,
    Size as _, buffers_text as _, make as _, make_sized as _, ring_bytes as _, settle as _,
};
use ringlog::io::signal::{
    STOPS as _, Stop as _, end_by as _, is_ignored as _, on_stop as _, raise_nofile as _,
    survive_file_size_limit as _,
};
use ringlog::io::sim::{
    Effect as _, Faults as _, On as _, Order as _, Prng as _, SECTOR_BYTES as _, SOCKET_BYTES as _,
    SimIo as _, SimSocket as _, World as _,
};
use ringlog::io::syscall::{SyscallIo as _, SyscallOptions as _};
use ringlog::io::uring::{UringIo as _, UringOptions as _, WritePath as _};
use ringlog::io::volume::{Space as _, space as _};
use ringlog::io::{
    Done as _, Errno as _, FileId as _, Io as _, Op as _, Outcome as _, Refused as _, Tag as _,
    Token as _, Wait as _, WriteHow as _,
};
use ringlog::log::datadir::{
    Checkpoint as _, DataDir as _, DataDirError as _, LogDir as _, META as _, Offsets as _,
    holds_log as _, io as _,
};
use ringlog::log::{
    AbortedList as _, AbortedLookup as _, Ack as _, AckError as _, BatchSummary as _, Batches as _,
    ClosedSegments as _, CommittedLookup as _, CreateError as _, Cut as _, Damage as _,
    Damaged as _, DeleteRefusal as _, Diverged as _, Fault as _, FileRange as _, HeldFile as _,
    LocalTag as _, Located as _, LogConfig as _, LogCounters as _, LostIndex as _,
    METADATA_NAME as _, OffsetLookup as _, OpSink as _, OpenError as _, OpenParams as _,
    OpenReport as _, Partition as _, PartitionState as _, REMEMBERED_MAX as _, Refusal as _,
    Shown as _, Staged as _, Stamps as _, Step as _, Summaries as _, TimeLookup as _, Timed as _,
    View as _, Waiter as _, When as _, create as _, create_many as _, is_only_begun as _,
    open as _, open_shown as _,
};
use ringlog::policy::ack::{Answer as _, Exposure as _, answer as _, within_bound as _};
use ringlog::policy::admit::fits as _;
use ringlog::policy::compaction::{
    Cleanable as _, CompactionConfig as _, Ends as _, Segment as _, cleanable as _,
};
use ringlog::policy::company::Company as _;
use ringlog::policy::flush::{
    FlushDecision as _, FlushMethod as _, FlushPolicy as _, FlushState as _, PolicyError as _,
    decide as _, writes_durably as _,
};
use ringlog::policy::group::{GroupLimits as _, SLICES_MAX as _, may_write as _, takes as _};
use ringlog::policy::place::shard_of as _;
use ringlog::policy::prealloc::{
    Prealloc as _, WINDOW_BYTES_MAX as _, WINDOW_BYTES_MIN as _, window_bytes as _,
};
use ringlog::policy::retention::{
    Candidate as _, Doomed as _, FUTURE_MS as _, LogState as _, RetentionLimits as _, Verdict as _,
    is_future as _, judge as _,
};
use ringlog::policy::roll::{
    COLUMN_MAX as _, Incoming as _, RollLimits as _, RollReason as _, RollState as _,
    draw_jitter as _, roll as _,
};
use ringlog::policy::trials::{Released as _, Trials as _, Verdict as _};
use ringlog::policy::units::{parse_size as _, parse_time as _, show_size as _, show_time as _};
use ringlog::policy::{FlushPolicy as _, ahead as _};
use ringlog::server::config::{
    BusyPollFlag as _, ColdReadsFlag as _, Config as _, ConfigError as _, DEFAULT_LISTEN as _,
    EngineFlag as _, FetchPathFlag as _, KafkaConfig as _, Sources as _, TopicDefault as _,
    ValidateFlag as _, WritePathFlag as _, sample as _,
};
use ringlog::server::control::{
    Asker as _, Control as _, ControlError as _, Phase as _, fault as _,
};
use ringlog::server::homes::{Dir as _, Homes as _};
use ringlog::server::measured::{
    FILE_NAME as _, Figures as _, Measuring as _, Trials as _, known as _,
};
use ringlog::server::producer_ids::{FILE_NAME as _, FIRST as _, parse as _};
use ringlog::server::storage::{
    FlushMethodFlag as _, IoFlag as _, PreallocFlag as _, Storage as _,
};
use ringlog::server::topics::{
    Deleted as _, Directory as _, FILE_BYTES_MAX as _, FILE_NAME as _, NOWHERE as _, Topic as _,
    TopicFile as _,
};
use ringlog::server::{RunError as _, Running as _, run as _, start as _};
use ringlog::shard::catalogue::{
    Catalogue as _, HANDLE_INDEX_BITS as _, Owner as _, PartitionEntry as _, STATE_NAMES as _,
    STATE_NOT_OPEN as _, STATE_POISONED as _, TopicEntry as _, handle as _, handle_index as _,
};
use ringlog::shard::histograms::{
    BUCKETS_US as _, Buckets as _, Kind as _, LATENCY_US_MAX as _, RefusedFor as _, STAGES as _,
    Stage as _, Stages as _,
};
use ringlog::shard::kafka::cluster::{Cluster as _, GROUP_OPERATIONS as _, operations as _};
use ringlog::shard::kafka::named::{
    ANY_EPOCH as _, NO_ID as _, Named as _, code as _, epoch as _, is_open as _, once_each as _,
};
use ringlog::shard::kafka::{Call as _, Caller as _};
use ringlog::shard::mailbox::{
    Closed as _, CompactionOrder as _, ControlBox as _, Figures as _, FromShard as _, Learnt as _,
    LogToCompact as _, MAILBOX_MESSAGES_MAX as _, PartitionSpec as _, Recovered as _,
    Settings as _, ShardBox as _, ToCompact as _, ToShard as _, Waiter as _,
};
use ringlog::shard::{
    ColdReads as _, FetchConfig as _, Hello as _, Shard as _, ShardConfig as _, traffic as _,
};
use ringlog::tools::cuts::{SideFile as _, list as _, remove as _};
use ringlog::tools::explore::{
    CutAside as _, Epoch as _, Picture as _, Segment as _, Snapshot as _, picture as _,
};
use ringlog::tools::findings::{Finding as _, Kind as _, Watch as _};
use ringlog::tools::index_check::{Beside as _, TimeMismatch as _, header_at as _};
use ringlog::tools::index_file::{Entries as _, Entry as _, Floor as _, floor as _};
use ringlog::tools::lookup::{Hit as _, Lookup as _, Step as _, by_offset as _, by_time as _};
use ringlog::tools::page::page as _;
use ringlog::tools::partition::{
    Around as _, CHECKPOINTS as _, CLEAN_MARKER as _, Checkpoints as _, Cut as _, EPOCHS as _,
    Listing as _, METADATA as _, SegmentFiles as _, is_data_dir as _, partition_dirs as _,
    read_small as _,
};
use ringlog::tools::rebuild::{Change as _, Options as _, run as _};
use ringlog::tools::records::RecordReader as _;
use ringlog::tools::source::{
    STEP_BYTES as _, Source as _, Window as _, open as _, read_full as _,
};
use ringlog::tools::verify::{Totals as _, log_bytes as _, partition as _, run as _, text as _};
use ringlog::tools::walk::{BATCH_BYTES_MAX as _, Bad as _, Batch as _, Item as _, Walk as _};
use ringlog::{client as _, errors as _, protocol as _, types as _};
use ringlog_kafka::consumer::{Assignment as _, PROTOCOL_TYPE as _, Subscription as _};
use ringlog_kafka::messages::{
    AbortedTransaction as _, AclDescription as _, AlterConfigsRequest as _,
    AlterConfigsResource as _, AlterConfigsResponse as _, AlterableConfig as _,
    AlteredResource as _, ApiVersion as _, ApiVersionsRequest as _, ApiVersionsResponse as _,
    BatchIndexAndErrorMessage as _, ConfigChange as _, ConfigResource as _, Coordinator as _,
    CreatableReplicaAssignment as _, CreatableTopic as _, CreatableTopicConfig as _,
    CreatableTopicConfigs as _, CreatableTopicResult as _, CreatePartitionsAssignment as _,
    CreatePartitionsRequest as _, CreatePartitionsResponse as _, CreatePartitionsTopic as _,
    CreatePartitionsTopicResult as _, CreateTopicsRequest as _, CreateTopicsResponse as _,
    Cursor as _, DeletableGroupResult as _, DeletableTopicResult as _, DeleteGroupsRequest as _,
    DeleteGroupsResponse as _, DeleteRecordsPartition as _, DeleteRecordsPartitionResult as _,
    DeleteRecordsRequest as _, DeleteRecordsResponse as _, DeleteRecordsTopic as _,
    DeleteRecordsTopicResult as _, DeleteTopicState as _, DeleteTopicsRequest as _,
    DeleteTopicsResponse as _, DescribableLogDirTopic as _, DescribeAclsRequest as _,
    DescribeAclsResource as _, DescribeAclsResponse as _, DescribeClusterBroker as _,
    DescribeClusterRequest as _, DescribeClusterResponse as _, DescribeConfigsRequest as _,
    DescribeConfigsResource as _, DescribeConfigsResponse as _, DescribeConfigsResult as _,
    DescribeConfigsSynonym as _, DescribeGroupsRequest as _, DescribeGroupsResponse as _,
    DescribeLogDirsPartition as _, DescribeLogDirsRequest as _, DescribeLogDirsResponse as _,
    DescribeLogDirsResult as _, DescribeLogDirsTopic as _, DescribeProducersRequest as _,
    DescribeProducersResponse as _, DescribeTopicPartitionsRequest as _,
    DescribeTopicPartitionsResponse as _, DescribedConfig as _, DescribedGroup as _,
    DescribedGroupMember as _, DescribedPartition as _, DescribedTopic as _, DivergingEpoch as _,
    ElectLeadersRequest as _, ElectLeadersResponse as _, ElectedPartition as _,
    EpochEndOffset as _, FetchPartition as _, FetchRequest as _, FetchResponse as _,
    FetchTopic as _, FetchedPartition as _, FetchedTopic as _, FinalizedFeatureKey as _,
    FindCoordinatorRequest as _, FindCoordinatorResponse as _, ForgottenTopic as _,
    HeartbeatRequest as _, HeartbeatResponse as _, IncrementalAlterConfigsRequest as _,
    IncrementalAlterConfigsResponse as _, InitProducerIdRequest as _, InitProducerIdResponse as _,
    JoinGroupRequest as _, JoinGroupRequestProtocol as _, JoinGroupResponse as _,
    JoinGroupResponseMember as _, LeaderIdAndEpoch as _, LeaveGroupRequest as _,
    LeaveGroupResponse as _, ListConfigResourcesRequest as _, ListConfigResourcesResponse as _,
    ListGroupsRequest as _, ListGroupsResponse as _, ListOffsetsPartition as _,
    ListOffsetsPartitionResponse as _, ListOffsetsRequest as _, ListOffsetsResponse as _,
    ListOffsetsTopic as _, ListOffsetsTopicResponse as _, ListPartitionReassignmentsRequest as _,
    ListPartitionReassignmentsResponse as _, ListPartitionReassignmentsTopics as _,
    ListedGroup as _, MemberIdentity as _, MemberResponse as _, MetadataRequest as _,
    MetadataRequestTopic as _, MetadataResponse as _, MetadataResponsePartition as _,
    MetadataResponseTopic as _, NodeEndpoint as _, OffsetCommitRequest as _,
    OffsetCommitRequestPartition as _, OffsetCommitRequestTopic as _, OffsetCommitResponse as _,
    OffsetCommitResponsePartition as _, OffsetCommitResponseTopic as _, OffsetDeleteRequest as _,
    OffsetDeleteRequestPartition as _, OffsetDeleteRequestTopic as _, OffsetDeleteResponse as _,
    OffsetDeleteResponsePartition as _, OffsetDeleteResponseTopic as _, OffsetFetchRequest as _,
    OffsetFetchRequestGroup as _, OffsetFetchRequestTopic as _, OffsetFetchResponse as _,
    OffsetFetchResponseGroup as _, OffsetFetchResponsePartition as _,
    OffsetFetchResponseTopic as _, OffsetForLeaderEpochRequest as _,
    OffsetForLeaderEpochResponse as _, OffsetForLeaderPartition as _, OffsetForLeaderTopic as _,
    OffsetForLeaderTopicResult as _, OngoingPartitionReassignment as _,
    OngoingTopicReassignment as _, PartitionProduceData as _, PartitionProduceResponse as _,
    PartitionProducers as _, ProduceRequest as _, ProduceResponse as _, ProducerState as _,
    ProducersRequestTopic as _, ReplicaElectionResult as _, ReplicaState as _,
    ResourceChanges as _, SaslHandshakeRequest as _, SaslHandshakeResponse as _, SnapshotId as _,
    SupportedFeatureKey as _, SyncGroupRequest as _, SyncGroupRequestAssignment as _,
    SyncGroupResponse as _, TopicName as _, TopicPartitions as _, TopicProduceData as _,
    TopicProduceResponse as _, TopicProducers as _,
};
use ringlog_kafka::stored::{
    OFFSETS_TOPIC as _, OffsetKey as _, Stored as _, StoredGroup as _, StoredMember as _,
    StoredOffset as _,
};
use ringlog_kafka::{
    ApiKey as _, Ask as _, Code as _, Encoded as _, Head as _, ITEMS_MAX as _, Malformed as _,
    Received as _, Records as _, Request as _, Response as _, TopicId as _, Unserved as _,
};
