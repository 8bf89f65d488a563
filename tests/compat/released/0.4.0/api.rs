//! Written by scripts/record_api.py. If this no longer compiles, fix the library.

const fn any<T>() -> T { loop {} }
const fn is<T>(it: T) { std::mem::forget(it) }
#[derive(Copy, Clone, Debug, Default, thiserror::Error)]
#[error("")] struct UsersType;

use ringlog::{ExampleSaslServer, cli as _, client as _, compaction as _, errors as _, format as _, io as _, log as _, policy as _, protocol as _, server as _, shard as _, tools as _, types as _};
use ringlog::cli::{Cli, Failure, SecurityArgs, help as _, main as _};
use ringlog::cli::help::{Group as _, grouped as _};
use ringlog::client::{Ack as _, Backoff, Client as _, Connection, Consumer as _, ConsumerOptions, Error as _, IDEMPOTENT_IN_FLIGHT_MAX as _, METADATA_MAX_AGE as _, Met, Options as _, OutOfRange, Pipeline, Polled, Producer as _, ProducerOptions, Resume, Security as _, Sent, ServerError, ServerInfo as _, Start as _, Tls as _, Transport, admin as _, backoff as _, batches as _, blocking as _, cluster as _, connection as _, consumer as _, delivery as _, error as _, log_dirs as _, machine as _, metadata as _, partition_for_key as _, partitioner as _, pipeline as _, producer as _, resume as _, resume_point as _, transport as _, uring as _};
use ringlog::client::admin::{Altered as _, BusiestPartitions, BusyPartition, Config as _, HistogramExport, PartitionDescription as _, Stats as _, TopicDescription as _};
use ringlog::client::backoff::{Backoff as _};
use ringlog::client::batches::{BadBatch, Decoder as _, HandedOut, Walked};
use ringlog::client::blocking::{Blocking as _};
use ringlog::client::cluster::{Client as _};
use ringlog::client::connection::{Connection as _, Options as _, ServerInfo as _};
use ringlog::client::consumer::{Consumer as _, ConsumerOptions as _, OutOfRange as _, Polled as _, Start as _};
use ringlog::client::delivery::{Ack as _, Met as _, ProducerOptions as _, Sent as _};
use ringlog::client::error::{Error as _, ServerError as _};
use ringlog::client::log_dirs::{HeldPartition, LogDirDescription};
use ringlog::client::machine::{Answer as _, Machine, MachineError, SendError, Ticket};
use ringlog::client::metadata::{Metadata, Topic};
use ringlog::client::partitioner::{murmur2 as _, partition_for_key as _};
use ringlog::client::pipeline::{Pipeline as _};
use ringlog::client::producer::{Producer as _};
use ringlog::client::resume::{Resume as _, resume_point as _};
use ringlog::client::transport::{Received, Socket, Transport as _};
use ringlog::client::uring::{Uring as _, probe as _};
use ringlog::compaction::{Alone, CompactionJob, Done, Error as _, Host as _, Job as _, LogSurvey, NewSegment, OfflineHost as _, OldSegment, PassHost as _, PassResult as _, Survey as _, commit as _, filter as _, finish_swap as _, path_of as _, reason as _, roll_back as _, run as _, settle as _, survey as _, undo as _};
use ringlog::compaction::filter::{Answer as _, Filter, FilterRules, LastBatch, Left, RecordDecision as _, RetainedBatch as _, Rules as _, UNPACKED_BYTES_MAX as _, marker_of as _};
use ringlog::compaction::reason::{Reason, Tally};
use ringlog::errors::{ErrorCode as _};
use ringlog::format::{batch as _, builder as _, checkpoint as _, checksum as _, codec as _, cut_name as _, damage as _, dump as _, identity as _, index as _, marker as _, name as _, node_file as _, record as _, reencode as _, remote as _, sequence as _, snapshot as _, stored as _, txn_index as _, unpack as _, validate as _, varint as _};
use ringlog::format::batch::{ATTRIBUTES as _, Attributes, BASE_OFFSET as _, BASE_SEQUENCE as _, BASE_TIMESTAMP as _, BATCH_LENGTH as _, BATCH_LENGTH_MIN as _, BatchError, BatchHeader, BatchRef, BatchScan, CRC as _, Codec as _, Found as _, HEADER_LEN as _, LAST_OFFSET_DELTA as _, LEADER_EPOCH as _, LEGACY_LENGTH_MIN as _, LENGTH_PREFIX as _, MAGIC as _, MAGIC_V0 as _, MAGIC_V1 as _, MAGIC_V2 as _, MAX_TIMESTAMP as _, NO_LEADER_EPOCH as _, NO_PRODUCER_EPOCH as _, NO_PRODUCER_ID as _, NO_SEQUENCE as _, NO_TIMESTAMP as _, PRODUCER_EPOCH as _, PRODUCER_ID as _, RECORDS as _, RECORDS_COUNT as _, RECORD_LEN_MIN as _, Scan as _, ScanEnd, Stop as _, TimestampType, assign as _, claimed_len as _, counts_possible as _, parse_header as _, reseal as _, scan as _, set_max_timestamp as _, set_producer as _, verify as _, verify_stored as _, write_header as _};
use ringlog::format::builder::{BatchBuilder, NewHeader as _};
use ringlog::format::checkpoint::{EpochCache, EpochStart, OffsetRow, TextError, TextFault, parse_offsets as _, render_offsets as _};
use ringlog::format::checksum::{Crc32c, crc32c as _};
use ringlog::format::codec::{CodecError, Decoder as _, Decompressor as _, Workspace, ZSTD_WINDOW_LOG_MAX as _, compress as _, decompress as _};
use ringlog::format::cut_name::{CutFile, CutReason};
use ringlog::format::damage::{DamageRow, FILE_NAME as _, parse as _, render as _};
use ringlog::format::dump::{batch_line as _, control_text as _, data_line as _, empty_line as _, index_line as _, record_line as _, snapshot_line as _, snapshot_title as _, start_line as _, time_index_line as _, title_line as _, txn_line as _};
use ringlog::format::identity::{MetaProperties, parse_clean_shutdown as _, parse_partition_metadata as _, parse_uuid as _, render_clean_shutdown as _, render_partition_metadata as _, render_uuid as _};
use ringlog::format::index::{COLUMN_MAX as _, IndexBuilder, IndexFault, IndexLimits, OFFSET_ENTRY_LEN as _, OffsetEntry, TIME_ENTRY_LEN as _, TimeEntry, check_offset_index as _, check_time_index as _, floor_offset as _, floor_time as _, offset_entries as _, offset_len_below as _, relative_offset as _, time_entries as _, time_len_below as _};
use ringlog::format::marker::{MARKER_LEN as _, Marker as _};
use ringlog::format::name::{DirError, DirState, FileKind, FileState, PartitionDir, SegmentFile, TOPIC_NAME_LEN_MAX as _, TopicError, check_topic as _, deleted_name as _, dir_name as _, file_name as _, is_of_system as _, marked_dir_name as _};
use ringlog::format::node_file::{NodeFile};
use ringlog::format::record::{Header, Headers, Record as _, RecordError, RecordFault, RecordSummary, Records as _, Walked as _, records as _, walk as _};
use ringlog::format::reencode::{Reencoder, Target, differs as _};
use ringlog::format::remote::{CHUNK_BYTES as _, ChunkRow, ChunkTable, DOCUMENT_BYTES_MAX as _, Document as _, DocumentError, Manifest, PartitionPrefix, ROOT_KEY as _, RemoteSegment, Root, RootTopic, SAVED_MANIFEST_FILE as _, SavedManifest, TailPiece, UploadId, upload_of_key as _};
use ringlog::format::sequence::{sequence_add as _, sequence_sub as _};
use ringlog::format::snapshot::{ProducerEntry, SnapshotError, parse as _, render as _};
use ringlog::format::stored::{Checksum, STORED_LEN_MIN as _, parse_header as _, plausible as _, scan as _, verify as _};
use ringlog::format::txn_index::{AbortedTxn, TXN_ENTRY_LEN as _, TxnVersion, entries as _};
use ringlog::format::unpack::{MessageFault, RecordStream, Records as _, UnpackError as _, UnpackFault, Unpacked, Unpacker};
use ringlog::format::validate::{BatchLimits, Checked, Depth, InvalidBatch, Limits as _, Refused as _, Scratch, check_produce as _};
use ringlog::format::varint::{VARINT_LEN_MAX as _, VARLONG_LEN_MAX as _, VarintError, decode_i32 as _, decode_i64 as _, encode_i32 as _, encode_i64 as _, len_i32 as _, len_i64 as _};
use ringlog::io::{Completion, Done as _, Errno, FileId, Io as _, Op, Outcome, QueueFull, Refused as _, Tag, Token, Wait, WriteHow, affinity as _, blocking as _, buffers as _, cgroup as _, cpu as _, engine as _, hangup as _, heap as _, host as _, kernel as _, lock as _, op as _, probe as _, process as _, send_path as _, sending as _, setup as _, signal as _, sim as _, syscall as _, uring as _, volume as _};
use ringlog::io::affinity::{allowed_cores as _, let_others_first as _, lower_priority as _, pin as _};
use ringlog::io::blocking::{Blocking as _, BlockingFs as _, TAG as _, reserves as _};
use ringlog::io::buffers::{Arena, BufList, CHUNK_ALIGN as _, CLASS_BYTES as _, DIRECT_BLOCK as _, Group as _, Pool, Shared, SharedSlice as _, Slice, Window, blocks_around as _};
use ringlog::io::cgroup::{Quota};
use ringlog::io::cpu::{CpuTime, PageResidency, Residency as _, process_time as _, residency as _, thread_sleeps as _, thread_time as _};
use ringlog::io::engine::{Chosen, EngineChoice as _, EngineError, EngineKind, UnknownEngine, choose as _};
use ringlog::io::hangup::{wait as _};
use ringlog::io::heap::{share as _};
use ringlog::io::host::{cgroup as _, cpu as _, kernel as _, mounts as _, volume as _};
use ringlog::io::host::cgroup::{Quota as _};
use ringlog::io::host::cpu::{CpuTime as _, PageResidency as _, Residency as _, process_time as _, residency as _, thread_sleeps as _, thread_time as _};
use ringlog::io::host::kernel::{Gate as _, Limit as _, Rlimit as _, UringRestrictions as _, Version as _, limit as _, memlock as _, nofile as _, release as _, running as _};
use ringlog::io::host::mounts::{Mount, containing as _, parse as _, read as _};
use ringlog::io::host::volume::{Space as _, space as _};
use ringlog::io::kernel::{Gate, Limit, Rlimit as _, UringRestrictions as _, Version, limit as _, memlock as _, nofile as _, release as _, running as _};
use ringlog::io::lock::{DirLock, LOCK_FILE as _, LockError, WithoutLocks};
use ringlog::io::op::{Completion as _, DirEntry, Done as _, Errno as _, FileId as _, Io as _, IoCounters, Op as _, OpenHow, Outcome as _, QueueFull as _, Refused as _, Stat, Tag as _, Token as _, Wait as _, Waker, WriteHow as _, check as _};
use ringlog::io::probe::{DirFacts, Features, Figures as _, OpPath, ProbeReport, ProbeResults as _, Report as _, UringFacts, commit as _, dir as _, ext4 as _, figures as _, flush as _, growing as _, journal as _, paths as _, render as _, sample as _, sending as _};
use ringlog::io::probe::commit::{CommitMethod};
use ringlog::io::probe::dir::{BlockDevice, DIRECT_ALIGN as _, Device as _, DirCheck, DirFacts as _, Direct, DirectIo as _, InlineWrites, Verdict as _, remove_leftovers as _};
use ringlog::io::probe::ext4::{has_journal as _, is_ext4 as _, is_kept as _, syncs_lengths_without as _};
use ringlog::io::probe::figures::{Figures as _, Measured as _, combine as _};
use ringlog::io::probe::flush::{FlushCosts, measure as _};
use ringlog::io::probe::growing::{GrowthCosts, measure as _};
use ringlog::io::probe::journal::{has_journal as _, is_ext4 as _, is_kept as _, syncs_lengths_without as _};
use ringlog::io::probe::paths::{OpPath as _, Path, table as _};
use ringlog::io::probe::render::{render as _};
use ringlog::io::probe::sample::{ProbeSample as _, combine as _};
use ringlog::io::probe::sending::{measure as _};
use ringlog::io::process::{affinity as _, hangup as _, heap as _, lock as _, signal as _};
use ringlog::io::process::affinity::{allowed_cores as _, let_others_first as _, lower_priority as _, pin as _};
use ringlog::io::process::hangup::{wait as _};
use ringlog::io::process::heap::{share as _};
use ringlog::io::process::lock::{DirLock as _, LOCK_FILE as _, LockError as _, WithoutLocks as _};
use ringlog::io::process::signal::{STOPS as _, Stop as _, StopSignal as _, end_by as _, is_ignored as _, on_stop as _, raise_nofile as _, survive_file_size_limit as _};
use ringlog::io::send_path::{Rate, Rates, SIZES as _, SendPath, SendRate as _, SendRates as _, size_class as _};
use ringlog::io::sending::{Rate as _, Rates as _, SIZES as _, SendPath as _, SendRate as _, SendRates as _, size_class as _};
use ringlog::io::setup::{ENTRIES_MIN as _, Flag, Flags as _, KERNEL_MIN as _, Made, NewRing as _, RingSize, SetupError, SetupFlag as _, SetupFlags as _, Size as _, buffers_text as _, make as _, make_sized as _, negotiate_flags as _, ring_bytes as _, settle as _};
use ringlog::io::signal::{STOPS as _, Stop, StopSignal as _, end_by as _, is_ignored as _, on_stop as _, raise_nofile as _, survive_file_size_limit as _};
use ringlog::io::sim::{Effect, FaultEffect as _, Faults, On, Order, Prng, SECTOR_BYTES as _, SOCKET_BYTES as _, SimIo, SimSocket, World};
use ringlog::io::syscall::{SyscallIo, SyscallOptions};
use ringlog::io::uring::{UringIo, UringOptions, WritePath, setup as _};
use ringlog::io::uring::setup::{ENTRIES_MIN as _, Flag as _, Flags as _, KERNEL_MIN as _, Made as _, NewRing as _, RingSize as _, SetupError as _, SetupFlag as _, SetupFlags as _, Size as _, buffers_text as _, make as _, make_sized as _, negotiate_flags as _, ring_bytes as _, settle as _};
use ringlog::io::volume::{Space, space as _};
use ringlog::log::{AbortedList, AbortedLookup, Ack as _, AckError, AckTimes, AppendBatches, AppendError, AppendRefusal, BatchSummary, Batches as _, ClosedSegments, CommittedLookup, CopyState, CreateError, Cut as _, Damage, Damaged, DamagedFile as _, DeleteRecordsError, DeleteRefusal as _, Diverged, DivergingEpoch as _, Fault, FileRange, HeldFile, LocalSegment, LocalTag, Located, LogAck as _, LogConfig, LogCounters, LookupStep, LostIndex, METADATA_NAME as _, Marker, OffsetLookup, OpSink, OpenError, OpenParams, OpenReport, PRODUCER_WINDOW_MAX as _, Partition, PartitionState, REMEMBERED_MAX as _, RecoveryCut as _, Refusal as _, SharedFile as _, Shown, Staged, Stamps as _, Step as _, Summaries, TimeLookup, TimeMatch, TimeQuery, Timed as _, View, Visibility as _, Waiter, When as _, create as _, create_many as _, datadir as _, is_incomplete_dir as _, is_only_begun as _, open as _, open_shown as _, open_with_visibility as _};
use ringlog::log::datadir::{Checkpoint, CheckpointOffsets as _, DataDir, DataDirError, LogDir as _, META as _, Offsets as _, PartitionPath as _, holds_log as _, io as _};
use ringlog::policy::{FlushPolicy, ack as _, admit as _, ahead as _, compaction as _, company as _, flush as _, group as _, group_commit as _, place as _, prealloc as _, retention as _, roll as _, tiering as _, trials as _, units as _};
use ringlog::policy::ack::{AckCondition, Answer as _, Exposure, UnflushedAcks as _, answer as _, within_bound as _};
use ringlog::policy::admit::{fits as _};
use ringlog::policy::ahead::{Prealloc, WINDOW_BYTES_MAX as _, WINDOW_BYTES_MIN as _, window_bytes as _};
use ringlog::policy::compaction::{Cleanable, CleanerOffsets, CleanerSegment, CompactionConfig, Ends as _, Segment as _, cleanable as _};
use ringlog::policy::company::{Company, GroupCommitDelay as _};
use ringlog::policy::flush::{FlushDecision, FlushMethod, FlushPolicy as _, FlushState, PolicyError, decide as _, writes_durably as _};
use ringlog::policy::group::{GroupLimits, SLICES_MAX as _, may_write as _, takes as _};
use ringlog::policy::group_commit::{Company as _, GroupCommitDelay as _};
use ringlog::policy::place::{shard_of as _};
use ringlog::policy::prealloc::{Prealloc as _, WINDOW_BYTES_MAX as _, WINDOW_BYTES_MIN as _, window_bytes as _};
use ringlog::policy::retention::{Candidate, Doomed, ExpiredSegments as _, FUTURE_MS as _, LogState, RetentionCandidate as _, RetentionDecision, RetentionLimits, Verdict as _, is_future as _, judge as _};
use ringlog::policy::roll::{COLUMN_MAX as _, Incoming, RollLimits, RollReason, RollState, draw_jitter as _, roll as _};
use ringlog::policy::tiering::{TieringConfig, TieringMode};
use ringlog::policy::trials::{Released, Trials as _, Verdict};
use ringlog::policy::units::{parse_size as _, parse_time as _, show_size as _, show_time as _};
use ringlog::protocol::{Api, Message as _, Request as _, WireError, aborted as _, api as _, cursor as _, epochs as _, error as _, fetch as _, frame as _, groups as _, hello as _, log_dirs as _, metadata as _, offsets as _, produce as _, stats as _, topics as _, transactions as _};
use ringlog::protocol::aborted::{AbortedRequest, AbortedResponse, AbortedTransaction as _};
use ringlog::protocol::api::{Api as _, BODY_AT as _, CONTROL_BYTES_MAX as _, Message as _, Refusal, Request as _, RequestHeader, ResponseHeader, VERSION as _, encode_request as _, encode_response as _};
use ringlog::protocol::cursor::{FixedWriter, Head as _, Reader, WireError as _, Writer};
use ringlog::protocol::epochs::{EpochEndRequest, EpochEndResponse};
use ringlog::protocol::error::{Detail, ErrorBody, MESSAGE_BYTES_MAX as _, encode_error as _};
use ringlog::protocol::fetch::{DeferrableFetch, Event, FRAME_HEAD as _, FetchPart, FetchRequest as _, FetchResponse as _, Isolation as _, PART_HEAD as _, PartData, PartHead, Parts, Progress, frame_head as _, part_head as _};
use ringlog::protocol::frame::{FRAME_BYTES_CEILING as _, FRAME_BYTES_DEFAULT as _, Foreign, Frame, FrameError, HEADER as _, PREFIX as _, Scan, judge as _, scan_request as _, scan_response as _};
use ringlog::protocol::groups::{GroupsFrame};
use ringlog::protocol::hello::{HelloRequest, HelloResponse, Limits, ShardAddress, features as _};
use ringlog::protocol::hello::features::{ABORTED_TRANSACTIONS as _, DELETE_RECORDS as _, GROUPS as _, IDEMPOTENCE as _, REMOTE_READS as _, RUN_ID as _, TRANSACTIONS as _};
use ringlog::protocol::log_dirs::{DirPartition, DirTopic, LogDir as _, LogDirsRequest, LogDirsResponse};
use ringlog::protocol::metadata::{MetadataRequest as _, MetadataResponse as _, PartitionMeta, TopicMeta};
use ringlog::protocol::offsets::{DeleteRecordsRequest as _, DeleteRecordsResponse as _, FlushRequest, FlushResponse, InitProducerRequest, InitProducerResponse, ListOffsetsRequest as _, ListOffsetsResponse as _, RollRequest, RollResponse, special as _};
use ringlog::protocol::offsets::special::{EARLIEST as _, EARLIEST_LOCAL as _, LATEST as _, LATEST_TIERED as _, MAX_TIMESTAMP as _};
use ringlog::protocol::produce::{BATCHES_AT as _, FIXED as _, ProduceRequest as _, ProduceResponse as _, RESPONSE as _, RESPONSE_FRAME as _, request_head as _, response_frame as _};
use ringlog::protocol::stats::{Busiest, Busy, CopiedPartition, Counter, GroupLag, Histogram, LagRequest, LagResponse, PARTITIONS_MAX as _, RemoteRequest, RemoteResponse, StatsRequest, StatsResponse, flags as _};
use ringlog::protocol::stats::flags::{COUNTERS as _, HISTOGRAMS as _, THIS_SHARD as _};
use ringlog::protocol::topics::{AddPartitionsRequest, AlterRequest, AlterResponse, ConfigEntry, ConfigSource, CreateRequest, CreateResponse, DeleteRequest, DeleteResponse, DescribeRequest, DescribeResponse, Notices as _, PartitionInfo, Placed, STATE_NAMES as _};
use ringlog::protocol::transactions::{EndTransactionRequest};
use ringlog::server::{RunError, Running, RunningServer as _, config as _, control as _, dirs as _, homes as _, measured as _, producer_ids as _, run as _, start as _, storage as _, topics as _};
use ringlog::server::config::{AutotuneFlag, BusyPollFlag, ColdReadsFlag, Config as _, ConfigError, DEFAULT_LISTEN as _, EngineFlag, FetchPathFlag, Flags as _, FlushMethodFlag, IoFlag, KafkaConfig, LoginFlag, PreallocFlag, ServerConfig as _, ServerFlags, Sources, Storage, TopicDefault, ValidateFlag, WritePathFlag, sample as _};
use ringlog::server::control::{Asker, Control, ControlError, Phase, SimulatedCoordinator, fault as _};
use ringlog::server::dirs::{DataDirs, Dir, DirFailure as _, DirResult as _, PartitionName as _};
use ringlog::server::homes::{Dir as _, Homes as _};
use ringlog::server::measured::{FILE_NAME as _, Figures as _, Measuring, Trials as _, known as _};
use ringlog::server::producer_ids::{FILE_NAME as _, FIRST as _, parse as _};
use ringlog::server::storage::{FlushMethodFlag as _, IoFlag as _, PreallocFlag as _, Storage as _};
use ringlog::server::topics::{Deleted, Directory, FILE_BYTES_MAX as _, FILE_NAME as _, NOWHERE as _, StoredTopic, Topic as _, TopicFile};
use ringlog::shard::{ColdReads, FetchConfig, Hello, JournalConfig, Shard, ShardConfig, catalogue as _, downloads as _, histograms as _, kafka as _, mailbox as _, traffic as _};
use ringlog::shard::catalogue::{Catalogue, HANDLE_INDEX_BITS as _, Marks, MarksNow, Owner, PartitionEntry, STATE_NAMES as _, STATE_NOT_OPEN as _, STATE_POISONED as _, TopicEntry, handle as _, handle_index as _};
use ringlog::shard::downloads::{ChunkIndex, Download, DownloadLink, DownloadOrder, DownloadReply, Downloaded};
use ringlog::shard::histograms::{BUCKETS_US as _, Buckets, COUNTERS as _, CounterKind, Counters, Kind as _, LATENCY_US_MAX as _, RefusedFor, STAGES as _, Stage, Stages};
use ringlog::shard::kafka::{Call, Caller, cluster as _, named as _};
use ringlog::shard::kafka::cluster::{Cluster, GROUP_OPERATIONS as _, operations as _};
use ringlog::shard::kafka::named::{ANY_EPOCH as _, NO_ID as _, Named, code as _, epoch as _, is_open as _, once_each as _};
use ringlog::shard::mailbox::{CalibrationUpdate, Closed, CompactionOrder, ControlBox, ControlCall, Figures as _, FromShard, Learnt as _, LogToCompact, MAILBOX_MESSAGES_MAX as _, MetricsSnapshot as _, PartitionSpec, Recovered, Settings, ShardBox, ToCompact, ToShard, TopicSettings as _, Waiter as _};
use ringlog::shard::traffic::{Traffic, cooled as _};
use ringlog::tools::{cuts as _, explore as _, findings as _, index_check as _, index_file as _, lookup as _, page as _, partition as _, rebuild as _, records as _, source as _, verify as _, walk as _};
use ringlog::tools::cuts::{SideFile, list as _, remove as _};
use ringlog::tools::explore::{CutAside, CutSummary as _, Epoch, EvictedSummary, PartitionSummary, Picture as _, Segment, SegmentSummary as _, Snapshot, SnapshotSummary as _, picture as _};
use ringlog::tools::findings::{Finding, FindingKind, Kind as _, Reporter as _, Watch as _};
use ringlog::tools::index_check::{Beside, IndexChecker as _, TimeMismatch, header_at as _};
use ringlog::tools::index_file::{Entries, Entry as _, Floor, IndexEntry as _, floor as _};
use ringlog::tools::lookup::{Hit, Lookup, LookupTrace as _, Step, TracedStep as _, by_offset as _, by_time as _};
use ringlog::tools::page::{page as _};
use ringlog::tools::partition::{Around, CHECKPOINTS as _, CLEAN_MARKER as _, CheckpointedState as _, Checkpoints, Cut as _, EPOCHS as _, ListedCut as _, Listing, METADATA as _, SegmentFiles, is_data_dir as _, partition_dirs as _, read_small as _};
use ringlog::tools::rebuild::{Change, Options as _, RebuildOptions as _, run as _};
use ringlog::tools::records::{RecordReader};
use ringlog::tools::source::{FileWindow, ReadAt as _, STEP_BYTES as _, Source as _, Window as _, open as _, read_full as _};
use ringlog::tools::verify::{Totals, log_bytes as _, partition as _, run as _, text as _};
use ringlog::tools::walk::{BATCH_BYTES_MAX as _, Bad, Batch, InvalidRange as _, Item, ScannedBatch as _, Walk};
use ringlog::types::{AckLevel as _, Handle, Micros, Offset, ShardId, WallMs as _};
use ringlog_client::{AckLevel, Altered, Appended, AsRecord as _, Client as _, ClientBuilder, Codec, Config as _, Consumer as _, ConsumerBuilder, ConsumerRecord, Delivery as _, Error as _, ErrorCode, ErrorKind, Fate, Isolation, PartitionDescription, Partitioner as _, Position, Producer as _, ProducerBuilder, Record as _, Result as _, Security, ServerInfo, Start as _, Stats, Tls, TopicDescription, blocking as _, files as _, raw as _, wire as _};
use ringlog_client::blocking::{BulkLoad, Client as _, Consumer as _, Delivery as _, GroupAssignment, GroupMember, LoadEvent, LoadedBatch, Producer as _};
use ringlog_client::files::{EncodingError, password as _, pem as _, read as _, text as _};
use ringlog_client::files::pem::{certificates as _, private_key as _};
use ringlog_client::raw::{Ack as _, Backoff as _, Client as _, Connection as _, Consumer as _, ConsumerOptions as _, Error as _, IDEMPOTENT_IN_FLIGHT_MAX as _, METADATA_MAX_AGE as _, Met as _, Options as _, OutOfRange as _, Pipeline as _, Polled as _, Producer as _, ProducerOptions as _, Resume as _, Security as _, Sent as _, ServerError as _, ServerInfo as _, Start as _, Tls as _, Transport as _, admin as _, backoff as _, batches as _, blocking as _, cluster as _, connection as _, consumer as _, delivery as _, error as _, log_dirs as _, machine as _, metadata as _, partition_for_key as _, partitioner as _, pipeline as _, producer as _, resume as _, resume_point as _, transport as _, uring as _};
use ringlog_client::raw::admin::{Altered as _, BusiestPartitions as _, BusyPartition as _, Config as _, HistogramExport as _, PartitionDescription as _, Stats as _, TopicDescription as _};
use ringlog_client::raw::backoff::{Backoff as _};
use ringlog_client::raw::batches::{BadBatch as _, Decoder as _, HandedOut as _, Walked as _};
use ringlog_client::raw::blocking::{Blocking as _};
use ringlog_client::raw::cluster::{Client as _};
use ringlog_client::raw::connection::{Connection as _, Options as _, ServerInfo as _};
use ringlog_client::raw::consumer::{Consumer as _, ConsumerOptions as _, OutOfRange as _, Polled as _, Start as _};
use ringlog_client::raw::delivery::{Ack as _, Met as _, ProducerOptions as _, Sent as _};
use ringlog_client::raw::error::{Error as _, ServerError as _};
use ringlog_client::raw::log_dirs::{HeldPartition as _, LogDirDescription as _};
use ringlog_client::raw::machine::{Answer as _, Machine as _, MachineError as _, SendError as _, Ticket as _};
use ringlog_client::raw::metadata::{Metadata as _, Topic as _};
use ringlog_client::raw::partitioner::{murmur2 as _, partition_for_key as _};
use ringlog_client::raw::pipeline::{Pipeline as _};
use ringlog_client::raw::producer::{Producer as _};
use ringlog_client::raw::resume::{Resume as _, resume_point as _};
use ringlog_client::raw::transport::{Received as _, Socket as _, Transport as _};
use ringlog_client::raw::uring::{Uring as _, probe as _};
use ringlog_client::wire::{errors as _, format as _, protocol as _, types as _};
use ringlog_client::wire::errors::{ErrorCode as _};
use ringlog_client::wire::format::{batch as _, builder as _, checksum as _, codec as _, record as _, reencode as _, sequence as _, stored as _, unpack as _, validate as _, varint as _};
use ringlog_client::wire::format::batch::{ATTRIBUTES as _, Attributes as _, BASE_OFFSET as _, BASE_SEQUENCE as _, BASE_TIMESTAMP as _, BATCH_LENGTH as _, BATCH_LENGTH_MIN as _, BatchError as _, BatchHeader as _, BatchRef as _, BatchScan as _, CRC as _, Codec as _, Found as _, HEADER_LEN as _, LAST_OFFSET_DELTA as _, LEADER_EPOCH as _, LEGACY_LENGTH_MIN as _, LENGTH_PREFIX as _, MAGIC as _, MAGIC_V0 as _, MAGIC_V1 as _, MAGIC_V2 as _, MAX_TIMESTAMP as _, NO_LEADER_EPOCH as _, NO_PRODUCER_EPOCH as _, NO_PRODUCER_ID as _, NO_SEQUENCE as _, NO_TIMESTAMP as _, PRODUCER_EPOCH as _, PRODUCER_ID as _, RECORDS as _, RECORDS_COUNT as _, RECORD_LEN_MIN as _, Scan as _, ScanEnd as _, Stop as _, TimestampType as _, assign as _, claimed_len as _, counts_possible as _, parse_header as _, reseal as _, scan as _, set_max_timestamp as _, set_producer as _, verify as _, verify_stored as _, write_header as _};
use ringlog_client::wire::format::builder::{BatchBuilder as _, NewHeader as _};
use ringlog_client::wire::format::checksum::{Crc32c as _, crc32c as _};
use ringlog_client::wire::format::codec::{CodecError as _, Decoder as _, Decompressor as _, Workspace as _, ZSTD_WINDOW_LOG_MAX as _, compress as _, decompress as _};
use ringlog_client::wire::format::record::{Header as _, Headers as _, Record as _, RecordError as _, RecordFault as _, RecordSummary as _, Records as _, Walked as _, records as _, walk as _};
use ringlog_client::wire::format::reencode::{Reencoder as _, Target as _, differs as _};
use ringlog_client::wire::format::sequence::{sequence_add as _, sequence_sub as _};
use ringlog_client::wire::format::stored::{Checksum as _, STORED_LEN_MIN as _, parse_header as _, plausible as _, scan as _, verify as _};
use ringlog_client::wire::format::unpack::{MessageFault as _, RecordStream as _, Records as _, UnpackError as _, UnpackFault as _, Unpacked as _, Unpacker as _};
use ringlog_client::wire::format::validate::{BatchLimits as _, Checked as _, Depth as _, InvalidBatch as _, Limits as _, Refused as _, Scratch as _, check_produce as _};
use ringlog_client::wire::format::varint::{VARINT_LEN_MAX as _, VARLONG_LEN_MAX as _, VarintError as _, decode_i32 as _, decode_i64 as _, encode_i32 as _, encode_i64 as _, len_i32 as _, len_i64 as _};
use ringlog_client::wire::protocol::{Api as _, Message as _, Request as _, WireError as _, aborted as _, api as _, cursor as _, epochs as _, error as _, fetch as _, frame as _, groups as _, hello as _, log_dirs as _, metadata as _, offsets as _, produce as _, stats as _, topics as _, transactions as _};
use ringlog_client::wire::protocol::aborted::{AbortedRequest as _, AbortedResponse as _, AbortedTransaction as _};
use ringlog_client::wire::protocol::api::{Api as _, BODY_AT as _, CONTROL_BYTES_MAX as _, Message as _, Refusal as _, Request as _, RequestHeader as _, ResponseHeader as _, VERSION as _, encode_request as _, encode_response as _};
use ringlog_client::wire::protocol::cursor::{FixedWriter as _, Head as _, Reader as _, WireError as _, Writer as _};
use ringlog_client::wire::protocol::epochs::{EpochEndRequest as _, EpochEndResponse as _};
use ringlog_client::wire::protocol::error::{Detail as _, ErrorBody as _, MESSAGE_BYTES_MAX as _, encode_error as _};
use ringlog_client::wire::protocol::fetch::{DeferrableFetch as _, Event as _, FRAME_HEAD as _, FetchPart as _, FetchRequest as _, FetchResponse as _, Isolation as _, PART_HEAD as _, PartData as _, PartHead as _, Parts as _, Progress as _, frame_head as _, part_head as _};
use ringlog_client::wire::protocol::frame::{FRAME_BYTES_CEILING as _, FRAME_BYTES_DEFAULT as _, Foreign as _, Frame as _, FrameError as _, HEADER as _, PREFIX as _, Scan as _, judge as _, scan_request as _, scan_response as _};
use ringlog_client::wire::protocol::groups::{GroupsFrame as _};
use ringlog_client::wire::protocol::hello::{HelloRequest as _, HelloResponse as _, Limits as _, ShardAddress as _, features as _};
use ringlog_client::wire::protocol::hello::features::{ABORTED_TRANSACTIONS as _, DELETE_RECORDS as _, GROUPS as _, IDEMPOTENCE as _, REMOTE_READS as _, RUN_ID as _, TRANSACTIONS as _};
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
use ringlog_kafka::{ApiKey, ApiRequest as _, Ask as _, Code, Encoded, EncodedFrame as _, ExtraApi, ExtraApiRequest as _, ExtraHead, ExtraRequest, ExtraResponse, Head, ITEMS_MAX as _, Malformed, ParsedExtraRequest, ParsedRequest, ProduceStep, ProduceStream, Received as _, Records as _, RecordsRange as _, Request, RequestError, RequestHead as _, Response, SecretBytes, TopicId as _, Unserved as _, consumer as _, message as _, messages as _, stored as _, stored_consumers as _};
use ringlog_kafka::consumer::{Assignment, PROTOCOL_TYPE as _, Subscription};
use ringlog_kafka::messages::{AbortedTransaction as _, AclCreation, AclCreationResult, AclDescription, AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult, AddPartitionsToTxnTransaction, AlterConfigsRequest, AlterConfigsResource, AlterConfigsResponse, AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, AlterUserScramCredentialsResult, AlterableConfig, AlteredResource, ApiVersion, ApiVersionsRequest, ApiVersionsResponse, BatchIndexAndErrorMessage, ConfigChange, ConfigResource, ConsumerAssignment, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, Coordinator, CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreatableTopicConfigs, CreatableTopicResult, CreateAclsRequest, CreateAclsResponse, CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic, CreatePartitionsTopicResult, CreateTopicsRequest, CreateTopicsResponse, CredentialInfo, Cursor, DeletableGroupResult, DeletableTopicResult, DeleteAclsFilter as _, DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest, DeleteAclsResponse, DeleteGroupsRequest, DeleteGroupsResponse, DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest as _, DeleteRecordsResponse as _, DeleteRecordsTopic, DeleteRecordsTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse, DescribableLogDirTopic, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse, DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse, DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse, DescribeConfigsResult, DescribeConfigsSynonym, DescribeGroupsRequest, DescribeGroupsResponse, DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic, DescribeProducersRequest, DescribeProducersResponse, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, DescribeTransactionsRequest, DescribeTransactionsResponse, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, DescribeUserScramCredentialsResult, DescribedAssignedTopic, DescribedAssignment, DescribedConfig, DescribedConsumer, DescribedConsumerGroup, DescribedGroup, DescribedGroupMember, DescribedPartition, DescribedTopic, DescribedTransaction, DivergingEpoch, ElectLeadersRequest, ElectLeadersResponse, ElectedPartition, EndTxnRequest, EndTxnResponse, EpochEndOffset, FetchPartition, FetchRequest as _, FetchResponse as _, FetchTopic, FetchedPartition, FetchedTopic, FinalizedFeatureKey, FindCoordinatorRequest, FindCoordinatorResponse, ForgottenTopic, HeartbeatRequest, HeartbeatResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, InitProducerIdRequest, InitProducerIdResponse, JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse, JoinGroupResponseMember, LeaderIdAndEpoch, LeaveGroupRequest, LeaveGroupResponse, ListConfigResourcesRequest, ListConfigResourcesResponse, ListGroupsRequest, ListGroupsResponse, ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest as _, ListOffsetsResponse as _, ListOffsetsTopic, ListOffsetsTopicResponse, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, ListPartitionReassignmentsTopics, ListTransactionsRequest, ListTransactionsResponse, ListedGroup, ListedTransaction, MemberIdentity, MemberResponse, MetadataRequest as _, MetadataRequestTopic, MetadataResponse as _, MetadataResponsePartition, MetadataResponseTopic, NodeEndpoint, OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic, OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic, OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic, OffsetDeleteResponse, OffsetDeleteResponsePartition, OffsetDeleteResponseTopic, OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponseTopic, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition, OffsetForLeaderTopic, OffsetForLeaderTopicResult, OngoingPartitionReassignment, OngoingTopicReassignment, PartitionProduceData, PartitionProduceResponse, PartitionProducers, ProduceRequest as _, ProduceResponse as _, ProducerState, ProducersRequestTopic, QuotaEntity, QuotaEntry, QuotaFilter, QuotaValue, ReplicaElectionResult, ReplicaState, ResourceChanges, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse, ScramCredentialDeletion, ScramCredentialUpsertion, SnapshotId, SupportedFeatureKey, SyncGroupRequest, SyncGroupRequestAssignment, SyncGroupResponse, TopicIdPartitions, TopicName, TopicPartitions, TopicProduceData, TopicProduceResponse, TopicProducers, TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic, TxnOffsetCommitResponse, TxnOffsetCommitResponseTopic, TxnPartitionResult, UserName, WritableTxnMarker, WritableTxnMarkerResult, WritableTxnMarkerTopic, WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use ringlog_kafka::stored::{GroupRecord, OFFSETS_TOPIC as _, OffsetKey, Stored as _, StoredGroup, StoredMember, StoredOffset, StoredSubscription, StoredTransaction, TRANSACTIONS_TOPIC as _, TRANSACTION_VERSION as _, TransactionRecord, TransactionStatus, VALUE_VERSION as _, is_internal_topic as _, partition_of as _};
use ringlog_kafka::stored_consumers::{ConsumerGroupRecord, StoredAssignedTopic, StoredAssignment, StoredClassicConsumer, StoredConsumer, StoredGroupEpoch, StoredMatches, StoredRacks, StoredSubscribedTopic, StoredSubscribedTopics, StoredTargetEpoch};
use ringlog_wire::{errors as _, format as _, protocol as _, types as _};
use ringlog_wire::errors::{ErrorCode as _};
use ringlog_wire::format::{batch as _, builder as _, checksum as _, codec as _, record as _, reencode as _, sequence as _, stored as _, unpack as _, validate as _, varint as _};
use ringlog_wire::format::batch::{ATTRIBUTES as _, Attributes as _, BASE_OFFSET as _, BASE_SEQUENCE as _, BASE_TIMESTAMP as _, BATCH_LENGTH as _, BATCH_LENGTH_MIN as _, BatchError as _, BatchHeader as _, BatchRef as _, BatchScan as _, CRC as _, Codec as _, Found as _, HEADER_LEN as _, LAST_OFFSET_DELTA as _, LEADER_EPOCH as _, LEGACY_LENGTH_MIN as _, LENGTH_PREFIX as _, MAGIC as _, MAGIC_V0 as _, MAGIC_V1 as _, MAGIC_V2 as _, MAX_TIMESTAMP as _, NO_LEADER_EPOCH as _, NO_PRODUCER_EPOCH as _, NO_PRODUCER_ID as _, NO_SEQUENCE as _, NO_TIMESTAMP as _, PRODUCER_EPOCH as _, PRODUCER_ID as _, RECORDS as _, RECORDS_COUNT as _, RECORD_LEN_MIN as _, Scan as _, ScanEnd as _, Stop as _, TimestampType as _, assign as _, claimed_len as _, counts_possible as _, parse_header as _, reseal as _, scan as _, set_max_timestamp as _, set_producer as _, verify as _, verify_stored as _, write_header as _};
use ringlog_wire::format::builder::{BatchBuilder as _, NewHeader as _};
use ringlog_wire::format::checksum::{Crc32c as _, crc32c as _};
use ringlog_wire::format::codec::{CodecError as _, Decoder as _, Decompressor as _, Workspace as _, ZSTD_WINDOW_LOG_MAX as _, compress as _, decompress as _};
use ringlog_wire::format::record::{Header as _, Headers as _, Record as _, RecordError as _, RecordFault as _, RecordSummary as _, Records as _, Walked as _, records as _, walk as _};
use ringlog_wire::format::reencode::{Reencoder as _, Target as _, differs as _};
use ringlog_wire::format::sequence::{sequence_add as _, sequence_sub as _};
use ringlog_wire::format::stored::{Checksum as _, STORED_LEN_MIN as _, parse_header as _, plausible as _, scan as _, verify as _};
use ringlog_wire::format::unpack::{MessageFault as _, RecordStream as _, Records as _, UnpackError as _, UnpackFault as _, Unpacked as _, Unpacker as _};
use ringlog_wire::format::validate::{BatchLimits as _, Checked as _, Depth as _, InvalidBatch as _, Limits as _, Refused as _, Scratch as _, check_produce as _};
use ringlog_wire::format::varint::{VARINT_LEN_MAX as _, VARLONG_LEN_MAX as _, VarintError as _, decode_i32 as _, decode_i64 as _, encode_i32 as _, encode_i64 as _, len_i32 as _, len_i64 as _};
use ringlog_wire::protocol::{Api as _, Message as _, Request as _, WireError as _, aborted as _, api as _, cursor as _, epochs as _, error as _, fetch as _, frame as _, groups as _, hello as _, log_dirs as _, metadata as _, offsets as _, produce as _, stats as _, topics as _, transactions as _};
use ringlog_wire::protocol::aborted::{AbortedRequest as _, AbortedResponse as _, AbortedTransaction as _};
use ringlog_wire::protocol::api::{Api as _, BODY_AT as _, CONTROL_BYTES_MAX as _, Message as _, Refusal as _, Request as _, RequestHeader as _, ResponseHeader as _, VERSION as _, encode_request as _, encode_response as _};
use ringlog_wire::protocol::cursor::{FixedWriter as _, Head as _, Reader as _, WireError as _, Writer as _};
use ringlog_wire::protocol::epochs::{EpochEndRequest as _, EpochEndResponse as _};
use ringlog_wire::protocol::error::{Detail as _, ErrorBody as _, MESSAGE_BYTES_MAX as _, encode_error as _};
use ringlog_wire::protocol::fetch::{DeferrableFetch as _, Event as _, FRAME_HEAD as _, FetchPart as _, FetchRequest as _, FetchResponse as _, Isolation as _, PART_HEAD as _, PartData as _, PartHead as _, Parts as _, Progress as _, frame_head as _, part_head as _};
use ringlog_wire::protocol::frame::{FRAME_BYTES_CEILING as _, FRAME_BYTES_DEFAULT as _, Foreign as _, Frame as _, FrameError as _, HEADER as _, PREFIX as _, Scan as _, judge as _, scan_request as _, scan_response as _};
use ringlog_wire::protocol::groups::{GroupsFrame as _};
use ringlog_wire::protocol::hello::{HelloRequest as _, HelloResponse as _, Limits as _, ShardAddress as _, features as _};
use ringlog_wire::protocol::hello::features::{ABORTED_TRANSACTIONS as _, DELETE_RECORDS as _, GROUPS as _, IDEMPOTENCE as _, REMOTE_READS as _, RUN_ID as _, TRANSACTIONS as _};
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

fn f1(it: &ExampleSaslServer) { match it { ExampleSaslServer { .. } => {  } } }
fn f2(a0: &ExampleSaslServer, a1: &str, a2: &[&[u8]]) { is::<Option<Vec<Vec<u8>>>>(<ExampleSaslServer>::log_in(a0, a1, a2)) }
fn f3() where ExampleSaslServer: Default + Send + Sync + std::fmt::Debug {}
fn f4(it: &Cli) { match it { Cli { .. } => {  } } }
fn f5() where Cli: Send + Sync + clap::Args + clap::CommandFactory + clap::FromArgMatches + clap::Parser + std::fmt::Debug {}
fn f6(it: &Failure) { match it { Failure { 0: a0 } => { is::<&String>(a0); } } }
fn f7() { is::<Failure>(<Failure>::told()) }
fn f8() where Failure: Send + Sync + std::fmt::Debug {}
fn f9(it: &SecurityArgs) { match it { SecurityArgs { tls, tls_ca, client_cert, client_key, user, password_file } => { is::<&bool>(tls); is::<&Option<std::path::PathBuf>>(tls_ca); is::<&Option<std::path::PathBuf>>(client_cert); is::<&Option<std::path::PathBuf>>(client_key); is::<&Option<String>>(user); is::<&Option<std::path::PathBuf>>(password_file); } } }
fn f10(a0: &SecurityArgs) { is::<bool>(<SecurityArgs>::has_tls(a0)) }
fn f11(a0: &SecurityArgs) { is::<std::result::Result<Security, Failure>>(<SecurityArgs>::load(a0)) }
fn f12() where SecurityArgs: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + std::fmt::Debug {}
fn f13(it: ringlog::cli::help::Group) { is::<(&'static str, &'static [&'static str])>(it) }
fn f14(a0: clap::Command, a1: &[ringlog::cli::help::Group]) { is::<clap::Command>(ringlog::cli::help::grouped(a0, a1)) }
fn f15() { is::<std::process::ExitCode>(ringlog::cli::main()) }
fn f16<'a>(it: &CompactionJob<'a>) { match it { CompactionJob { dir, segments, first_dirty, rules, producers, segment_bytes, index_limits, memory, is_dry, asked } => { is::<&&'a std::path::Path>(dir); is::<&&'a [OldSegment]>(segments); is::<&i64>(first_dirty); is::<&FilterRules>(rules); is::<&&'a std::collections::HashMap<i64, LastBatch>>(producers); is::<&u64>(segment_bytes); is::<&IndexLimits>(index_limits); is::<&usize>(memory); is::<&bool>(is_dry); is::<&Option<i64>>(asked); } } }
fn f17() where CompactionJob<'static>: Send + Sync {}
fn f18<'a>(it: &Alone<'a>) { match it { Alone { 0: a0 } => { is::<&&'a std::path::Path>(a0); } } }
fn f19() where Alone<'static>: Send + Sync {}
fn f20(it: &OldSegment) { match it { OldSegment { base, len, index_len, time_index_len } => { is::<&i64>(base); is::<&u64>(len); is::<&u64>(index_len); is::<&u64>(time_index_len); } } }
fn f21() where OldSegment: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f22<I: ringlog::io::Io, Own: ringlog::compaction::Host<I>>(a0: &mut Own, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: u64) { is::<std::result::Result<(), ringlog::compaction::Error>>(<Own>::moved(a0, a1, a2)) }
fn f23<I: ringlog::io::Io, Own: ringlog::compaction::Host<I>>(a0: &mut Own, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: &[OldSegment], a3: &[NewSegment]) { is::<std::result::Result<(), ringlog::compaction::Error>>(<Own>::exchange(a0, a1, a2, a3)) }
impl<I: ringlog::io::Io> ringlog::compaction::Host<I> for UsersType { fn moved(self: &mut Self, _: &mut ringlog::io::blocking::Blocking<'_, I>, _: u64) -> std::result::Result<(), ringlog::compaction::Error> { loop {} } fn exchange(self: &mut Self, _: &mut ringlog::io::blocking::Blocking<'_, I>, _: &[OldSegment], _: &[NewSegment]) -> std::result::Result<(), ringlog::compaction::Error> { loop {} } }
fn f25(it: &Done) { match it { Done { clean_to, bytes_before, bytes_after, segments_before, segments_after, keys, keys_bytes, records, answer } => { is::<&i64>(clean_to); is::<&u64>(bytes_before); is::<&u64>(bytes_after); is::<&usize>(segments_before); is::<&usize>(segments_after); is::<&usize>(keys); is::<&usize>(keys_bytes); is::<&Tally>(records); is::<&Option<ringlog::compaction::filter::Answer>>(answer); } } }
fn f26() where Done: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f27(it: &ringlog::compaction::Error) { match it { ringlog::compaction::Error::Io { what, path, errno } => { is::<&&'static str>(what); is::<&std::path::PathBuf>(path); is::<&Errno>(errno); } ringlog::compaction::Error::Damaged { path, pos, why } => { is::<&std::path::PathBuf>(path); is::<&u64>(pos); is::<&String>(why); } ringlog::compaction::Error::NoRoom { path } => { is::<&std::path::PathBuf>(path); } ringlog::compaction::Error::Unnamed { 0: a0 } => { is::<&Box<ringlog::compaction::Error>>(a0); } ringlog::compaction::Error::Changed => {} ringlog::compaction::Error::Stopped => {} } }
fn f28(a0: &'static str, a1: &std::path::Path) { is::<_>(<ringlog::compaction::Error>::io(a0, a1)) }
fn f29(a0: &ringlog::compaction::Error) { is::<bool>(<ringlog::compaction::Error>::may_pass(a0)) }
fn f30() where ringlog::compaction::Error: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f31<'a>(it: &Filter<'a>) { match it { Filter { .. } => {  } } }
fn f32<'a>(a1: i64, a2: FilterRules, a3: &'a std::collections::HashMap<i64, LastBatch>, a4: Option<i64>, a5: usize) { is::<Filter<'a>>(<Filter<'a>>::new(any(), a1, a2, a3, a4, a5)) }
fn f33<'a>(a0: &Filter<'a>) { is::<Option<ringlog::compaction::filter::Answer>>(<Filter<'a>>::answer(a0)) }
fn f34<'a>(a0: &mut Filter<'a>) { is::<_>(<Filter<'a>>::transactions(a0)) }
fn f35<'a>(a0: &Filter<'a>) { is::<Tally>(<Filter<'a>>::tally(a0)) }
fn f36<'a, 'b>(a0: &'b mut Filter<'a>, a1: &BatchHeader, a2: &'b [u8]) { is::<std::result::Result<(Option<Left<'b>>, Option<AbortedTxn>), String>>(<Filter<'a>>::pass(a0, a1, a2)) }
fn f37() where Filter<'static>: Send + Sync {}
fn f38(it: &FilterRules) { match it { FilterRules { now_ms, delete_retention_ms, end } => { is::<&i64>(now_ms); is::<&i64>(delete_retention_ms); is::<&i64>(end); } } }
fn f39() where FilterRules: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn f40(it: &LastBatch) { match it { LastBatch { offset, epoch } => { is::<&Option<i64>>(offset); is::<&i16>(epoch); } } }
fn f41() where LastBatch: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f42(it: &ringlog::compaction::filter::Answer) { match it { ringlog::compaction::filter::Answer { reason, newest, until_ms } => { is::<&Reason>(reason); is::<&Option<i64>>(newest); is::<&Option<i64>>(until_ms); } } }
fn f43() where ringlog::compaction::filter::Answer: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f44<'b>(it: &Left<'b>) { match it { Left { header, bytes } => { is::<&BatchHeader>(header); is::<&&'b [u8]>(bytes); } } }
fn f45() where Left<'static>: Send + Sync {}
fn f46() { is::<&u64>(&ringlog::compaction::filter::UNPACKED_BYTES_MAX) }
fn f47(a0: &mut Unpacker, a1: &BatchHeader, a2: &[u8]) { is::<_>(ringlog::compaction::filter::marker_of(a0, a1, a2)) }
fn f48(it: &NewSegment) { match it { NewSegment { base, len, index, time_index, txn_index } => { is::<&i64>(base); is::<&u64>(len); is::<&Vec<u8>>(index); is::<&Vec<u8>>(time_index); is::<&Vec<u8>>(txn_index); } } }
fn f49() where NewSegment: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f50(a0: &std::path::Path, a1: i64, a2: FileKind, a3: FileState) { is::<std::path::PathBuf>(ringlog::compaction::path_of(a0, a1, a2, a3)) }
fn f51(it: &Reason) { match it { Reason::Newest => {} Reason::Later => {} Reason::Tombstone => {} Reason::Marker => {} Reason::Replaced => {} Reason::Deleted => {} Reason::Aborted => {} Reason::NoKey => {} Reason::MarkerOver => {} } }
fn f52() { is::<[Reason; 9]>(<Reason>::ALL) }
fn f53(a0: Reason) { is::<bool>(<Reason>::stays(a0)) }
fn f54(a0: Reason) { is::<&'static str>(<Reason>::text(a0)) }
fn f55() where Reason: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f56(it: &Tally) { match it { Tally { .. } => {  } } }
fn f57(a0: &mut Tally, a1: Reason) { is::<()>(<Tally>::count(a0, a1)) }
fn f58(a0: &Tally, a1: Reason) { is::<u64>(<Tally>::of(a0, a1)) }
fn f59(a0: &Tally) { is::<u64>(<Tally>::kept(a0)) }
fn f60(a0: &Tally) { is::<u64>(<Tally>::removed(a0)) }
fn f61() where Tally: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f62<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &CompactionJob<'_>, a2: &mut (impl ringlog::compaction::Host<I>)) { is::<std::result::Result<Done, ringlog::compaction::Error>>(ringlog::compaction::run::<I>(a0, a1, a2)) }
fn f63(it: &LogSurvey) { match it { LogSurvey { segments, newest_ms, end, .. } => { is::<&Vec<OldSegment>>(segments); is::<&Vec<i64>>(newest_ms); is::<&i64>(end); } } }
fn f64(a0: &LogSurvey, a1: i64) { is::<std::collections::HashMap<i64, LastBatch>>(<LogSurvey>::producers_since(a0, a1)) }
fn f65(a0: &LogSurvey) { is::<i64>(<LogSurvey>::last_stable(a0)) }
fn f66() where LogSurvey: Default + Send + Sync + std::fmt::Debug {}
fn f67<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path) { is::<std::result::Result<LogSurvey, ringlog::compaction::Error>>(ringlog::compaction::survey::<I>(a0, a1)) }
fn f68<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path, a2: &[NewSegment]) { is::<std::result::Result<(), ringlog::compaction::Error>>(ringlog::compaction::commit::<I>(a0, a1, a2)) }
fn f69<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path, a2: &[OldSegment], a3: &[NewSegment]) { is::<std::result::Result<(), ringlog::compaction::Error>>(ringlog::compaction::finish_swap::<I>(a0, a1, a2, a3)) }
fn f70<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path) { is::<std::result::Result<(), ringlog::compaction::Error>>(ringlog::compaction::roll_back::<I>(a0, a1)) }
fn f71(it: &Arena) { match it { Arena { .. } => {  } } }
fn f72() where Arena: Clone {}
fn f73(a0: usize, a1: Errno) { is::<String>(ringlog::io::setup::buffers_text(a0, a1)) }
fn f74<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &ringlog::server::config::Config, a2: EngineKind, a3: (&std::path::Path, Option<&DirFacts>)) { is::<(ringlog::io::probe::Figures, Option<ringlog::server::measured::Trials>)>(ringlog::server::measured::known::<I>(a0, a1, a2, a3)) }
fn f75(it: &EpochCache) { match it { EpochCache { .. } => {  } } }
fn f76() { is::<EpochCache>(<EpochCache>::new()) }
fn f77(a0: &[u8]) { is::<std::result::Result<EpochCache, TextError>>(<EpochCache>::parse(a0)) }
fn f78(a0: &EpochCache) { is::<String>(<EpochCache>::render(a0)) }
fn f79(a0: &EpochCache) { is::<&[EpochStart]>(<EpochCache>::entries(a0)) }
fn f80(a0: &EpochCache) { is::<Option<EpochStart>>(<EpochCache>::latest(a0)) }
fn f81(a0: &mut EpochCache, a1: i32, a2: i64) { is::<bool>(<EpochCache>::assign(a0, a1, a2)) }
fn f82(a0: &mut EpochCache, a1: i64) { is::<bool>(<EpochCache>::truncate_end(a0, a1)) }
fn f83(a0: &mut EpochCache, a1: i64) { is::<bool>(<EpochCache>::truncate_start(a0, a1)) }
fn f84(a0: &EpochCache, a1: i32, a2: i64) { is::<Option<(i32, i64)>>(<EpochCache>::end_offset_for(a0, a1, a2)) }
fn f85() where EpochCache: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f86(it: &EpochStart) { match it { EpochStart { epoch, start_offset } => { is::<&i32>(epoch); is::<&i64>(start_offset); } } }
fn f87() where EpochStart: Clone + Copy + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f88(it: &OffsetRow) { match it { OffsetRow { topic, partition, offset } => { is::<&String>(topic); is::<&i32>(partition); is::<&i64>(offset); } } }
fn f89() where OffsetRow: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug {}
fn f90(it: &TextError) { match it { TextError { line, fault } => { is::<&usize>(line); is::<&TextFault>(fault); } } }
fn f91() where TextError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f92(it: &TextFault) { match it { TextFault::Encoding => {} TextFault::Version { found, want } => { is::<&String>(found); is::<&&'static str>(want); } TextFault::Count { found } => { is::<&String>(found); } TextFault::Rows { have, declared } => { is::<&usize>(have); is::<&usize>(declared); } TextFault::Columns { found, want } => { is::<&String>(found); is::<&&'static str>(want); } TextFault::Order => {} TextFault::Missing { name } => { is::<&&'static str>(name); } TextFault::Value { name, found } => { is::<&&'static str>(name); is::<&String>(found); } } }
fn f93() where TextFault: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f94(a0: &[u8]) { is::<std::result::Result<Vec<OffsetRow>, TextError>>(ringlog::format::checkpoint::parse_offsets(a0)) }
fn f95(a0: &[OffsetRow]) { is::<String>(ringlog::format::checkpoint::render_offsets(a0)) }
fn f96(it: &CutFile) { match it { CutFile { base_offset, pos, reason, number } => { is::<&i64>(base_offset); is::<&u64>(pos); is::<&CutReason>(reason); is::<&u32>(number); } } }
fn f97(a0: &str) { is::<Option<CutFile>>(<CutFile>::parse(a0)) }
fn f98() where CutFile: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn f99(it: &CutReason) { match it { CutReason::Header => {} CutReason::Checksum => {} CutReason::Short => {} CutReason::Order => {} CutReason::Range => {} CutReason::Gap => {} CutReason::Behind => {} CutReason::Start => {} CutReason::Stray => {} CutReason::Missing => {} } }
fn f100() { is::<[CutReason; 10]>(<CutReason>::ALL) }
const fn f101(a0: CutReason) { is::<&'static str>(<CutReason>::name(a0)) }
fn f102(a0: &str) { is::<Option<CutReason>>(<CutReason>::parse(a0)) }
const fn f103(a0: CutReason) { is::<&'static str>(<CutReason>::meaning(a0)) }
fn f104() where CutReason: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f105(it: &DamageRow) { match it { DamageRow { base, pos, end_pos, first, next, reason } => { is::<&i64>(base); is::<&u64>(pos); is::<&u64>(end_pos); is::<&i64>(first); is::<&i64>(next); is::<&CutReason>(reason); } } }
fn f106() where DamageRow: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f107() { is::<&&str>(&ringlog::format::damage::FILE_NAME) }
fn f108(a0: &[u8]) { is::<std::result::Result<Vec<DamageRow>, TextError>>(ringlog::format::damage::parse(a0)) }
fn f109(a0: &[DamageRow]) { is::<String>(ringlog::format::damage::render(a0)) }
fn f110(a0: &BatchHeader, a1: u64, a2: bool) { is::<String>(ringlog::format::dump::batch_line(a0, a1, a2)) }
fn f111(a0: &ringlog::format::record::Record<'_>) { is::<String>(ringlog::format::dump::control_text(a0)) }
fn f112(a0: &ringlog::format::record::Record<'_>, a1: &BatchHeader, a2: bool) { is::<String>(ringlog::format::dump::data_line(a0, a1, a2)) }
fn f113(a0: &str) { is::<String>(ringlog::format::dump::empty_line(a0)) }
fn f114(a0: i64, a1: u32) { is::<String>(ringlog::format::dump::index_line(a0, a1)) }
fn f115(a0: &Unpacked<'_>, a1: &BatchHeader, a2: bool) { is::<String>(ringlog::format::dump::record_line(a0, a1, a2)) }
fn f116(a0: &ProducerEntry) { is::<String>(ringlog::format::dump::snapshot_line(a0)) }
fn f117(a0: NodeFile) { is::<String>(ringlog::format::dump::snapshot_title(a0)) }
fn f118(a0: i64) { is::<String>(ringlog::format::dump::start_line(a0)) }
fn f119(a0: i64, a1: i64) { is::<String>(ringlog::format::dump::time_index_line(a0, a1)) }
fn f120(a0: &str) { is::<String>(ringlog::format::dump::title_line(a0)) }
fn f121(a0: &AbortedTxn) { is::<String>(ringlog::format::dump::txn_line(a0)) }
fn f122(it: &MetaProperties) { match it { MetaProperties { version, node_id, cluster_id, directory_id } => { is::<&i32>(version); is::<&Option<i32>>(node_id); is::<&Option<String>>(cluster_id); is::<&Option<uuid::Uuid>>(directory_id); } } }
fn f123(a0: &[u8]) { is::<std::result::Result<MetaProperties, TextError>>(<MetaProperties>::parse(a0)) }
fn f124(a0: &MetaProperties, a1: &str) { is::<String>(<MetaProperties>::render(a0, a1)) }
fn f125() where MetaProperties: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f126(a0: &[u8]) { is::<Option<i64>>(ringlog::format::identity::parse_clean_shutdown(a0)) }
fn f127(a0: &[u8]) { is::<std::result::Result<uuid::Uuid, TextError>>(ringlog::format::identity::parse_partition_metadata(a0)) }
fn f128(a0: &str) { is::<Option<uuid::Uuid>>(ringlog::format::identity::parse_uuid(a0)) }
fn f129(a0: i64) { is::<String>(ringlog::format::identity::render_clean_shutdown(a0)) }
fn f130(a0: uuid::Uuid) { is::<String>(ringlog::format::identity::render_partition_metadata(a0)) }
fn f131(a0: uuid::Uuid) { is::<String>(ringlog::format::identity::render_uuid(a0)) }
fn f132() { is::<&u32>(&ringlog::format::index::COLUMN_MAX) }
fn f133(it: &IndexBuilder) { match it { IndexBuilder { .. } => {  } } }
fn f134(a0: i64, a1: IndexLimits) { is::<IndexBuilder>(<IndexBuilder>::new(a0, a1)) }
fn f135(a0: i64, a1: IndexLimits, a2: &[u8], a3: &[u8]) { is::<IndexBuilder>(<IndexBuilder>::resume(a0, a1, a2, a3)) }
fn f136(a0: &mut IndexBuilder, a1: u64, a2: i64, a3: i64) { is::<Option<(OffsetEntry, Option<TimeEntry>)>>(<IndexBuilder>::on_batch(a0, a1, a2, a3)) }
fn f137(a0: &mut IndexBuilder, a1: i64, a2: i64) { is::<()>(<IndexBuilder>::on_stored(a0, a1, a2)) }
fn f138(a0: &mut IndexBuilder) { is::<Option<TimeEntry>>(<IndexBuilder>::close(a0)) }
fn f139(a0: &IndexBuilder) { is::<bool>(<IndexBuilder>::is_full(a0)) }
fn f140(a0: &IndexBuilder) { is::<(i64, i64)>(<IndexBuilder>::max_timestamp(a0)) }
fn f141() where IndexBuilder: Clone + Send + Sync + std::fmt::Debug {}
fn f142(it: &IndexFault) { match it { IndexFault::Length { len, entry_len } => { is::<&usize>(len); is::<&usize>(entry_len); } IndexFault::Order { entry } => { is::<&usize>(entry); } IndexFault::BeyondLog { entry, log_len } => { is::<&usize>(entry); is::<&u64>(log_len); } IndexFault::Column { entry } => { is::<&usize>(entry); } } }
fn f143() where IndexFault: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f144(it: &IndexLimits) { match it { IndexLimits { interval_bytes, index_bytes_max } => { is::<&u32>(interval_bytes); is::<&usize>(index_bytes_max); } } }
fn f145() where IndexLimits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f146() { is::<&usize>(&ringlog::format::index::OFFSET_ENTRY_LEN) }
fn f147(it: &OffsetEntry) { match it { OffsetEntry { relative_offset, pos } => { is::<&u32>(relative_offset); is::<&u32>(pos); } } }
fn f148(a0: OffsetEntry) { is::<[u8; 8]>(<OffsetEntry>::encode(a0)) }
fn f149(a0: [u8; 8]) { is::<OffsetEntry>(<OffsetEntry>::decode(a0)) }
fn f150() where OffsetEntry: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::tools::index_file::Entry + std::fmt::Debug {}
fn f151() { is::<&usize>(&ringlog::format::index::TIME_ENTRY_LEN) }
fn f152(it: &TimeEntry) { match it { TimeEntry { timestamp, relative_offset } => { is::<&i64>(timestamp); is::<&u32>(relative_offset); } } }
fn f153(a0: TimeEntry) { is::<[u8; 12]>(<TimeEntry>::encode(a0)) }
fn f154(a0: [u8; 12]) { is::<TimeEntry>(<TimeEntry>::decode(a0)) }
fn f155() where TimeEntry: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::tools::index_file::Entry + std::fmt::Debug {}
fn f156(a0: &[u8], a1: u64) { is::<std::result::Result<(), IndexFault>>(ringlog::format::index::check_offset_index(a0, a1)) }
fn f157(a0: &[u8]) { is::<std::result::Result<(), IndexFault>>(ringlog::format::index::check_time_index(a0)) }
fn f158(a0: &[u8], a1: u32) { is::<Option<OffsetEntry>>(ringlog::format::index::floor_offset(a0, a1)) }
fn f159(a0: &[u8], a1: i64) { is::<Option<TimeEntry>>(ringlog::format::index::floor_time(a0, a1)) }
fn f160(a0: &[u8]) { is::<_>(ringlog::format::index::offset_entries(a0)) }
fn f161(a0: &[u8], a1: u32) { is::<usize>(ringlog::format::index::offset_len_below(a0, a1)) }
fn f162(a0: i64, a1: i64) { is::<Option<u32>>(ringlog::format::index::relative_offset(a0, a1)) }
fn f163(a0: &[u8]) { is::<_>(ringlog::format::index::time_entries(a0)) }
fn f164(a0: &[u8], a1: u32) { is::<usize>(ringlog::format::index::time_len_below(a0, a1)) }
fn f165() { is::<&usize>(&ringlog::format::marker::MARKER_LEN) }
fn f166(it: &Marker) { match it { Marker { producer_id, epoch, commit } => { is::<&i64>(producer_id); is::<&i16>(epoch); is::<&bool>(commit); } } }
fn f167(a0: Marker, a1: i32, a2: i64) { is::<[u8; 78]>(<Marker>::encode(a0, a1, a2)) }
fn f168(a0: &BatchHeader, a1: &[u8]) { is::<Option<(Marker, i32)>>(<Marker>::decode(a0, a1)) }
fn f169() where Marker: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f170(it: &DirError) { match it { DirError { .. } => {  } } }
fn f171() where DirError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f172(it: &DirState) { match it { DirState::Current => {} DirState::Delete => {} DirState::Future => {} DirState::Stray => {} } }
const fn f173(a0: DirState) { is::<&'static str>(<DirState>::suffix(a0)) }
fn f174() where DirState: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f175(it: &FileKind) { match it { FileKind::Log => {} FileKind::OffsetIndex => {} FileKind::TimeIndex => {} FileKind::TxnIndex => {} FileKind::Snapshot => {} } }
fn f176() { is::<[FileKind; 5]>(<FileKind>::ALL) }
const fn f177(a0: FileKind) { is::<&'static str>(<FileKind>::extension(a0)) }
fn f178() where FileKind: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f179(it: &FileState) { match it { FileState::Live => {} FileState::Cleaned => {} FileState::Swap => {} FileState::Deleted => {} } }
fn f180() { is::<[FileState; 4]>(<FileState>::ALL) }
const fn f181(a0: FileState) { is::<&'static str>(<FileState>::suffix(a0)) }
fn f182() where FileState: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f183<'a>(it: &PartitionDir<'a>) { match it { PartitionDir { topic, partition, state } => { is::<&&'a str>(topic); is::<&i32>(partition); is::<&DirState>(state); } } }
fn f184<'a>(a0: &'a str) { is::<std::result::Result<PartitionDir<'a>, DirError>>(<PartitionDir<'a>>::parse(a0)) }
fn f185() where PartitionDir<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f186(it: &SegmentFile) { match it { SegmentFile { offset, kind, state } => { is::<&i64>(offset); is::<&FileKind>(kind); is::<&FileState>(state); } } }
const fn f187(a0: i64, a1: FileKind) { is::<SegmentFile>(<SegmentFile>::live(a0, a1)) }
fn f188(a0: &str) { is::<Option<SegmentFile>>(<SegmentFile>::parse(a0)) }
fn f189() where SegmentFile: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f190() { is::<&usize>(&ringlog::format::name::TOPIC_NAME_LEN_MAX) }
fn f191(it: &TopicError) { match it { TopicError::Empty => {} TopicError::TooLong { len } => { is::<&usize>(len); } TopicError::Dots => {} TopicError::Character { at } => { is::<&usize>(at); } } }
fn f192() where TopicError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f193(a0: &str) { is::<std::result::Result<(), TopicError>>(ringlog::format::name::check_topic(a0)) }
fn f194(a0: i64, a1: FileKind) { is::<String>(ringlog::format::name::deleted_name(a0, a1)) }
fn f195(a0: &str, a1: i32) { is::<String>(ringlog::format::name::dir_name(a0, a1)) }
fn f196(a0: i64, a1: FileKind) { is::<String>(ringlog::format::name::file_name(a0, a1)) }
fn f197(a0: &str) { is::<bool>(ringlog::format::name::is_of_system(a0)) }
fn f198(a0: &str, a1: i32, a2: u128, a3: DirState) { is::<String>(ringlog::format::name::marked_dir_name(a0, a1, a2, a3)) }
fn f199(it: &NodeFile) { match it { NodeFile::MetadataSnapshot { end_offset, epoch } => { is::<&i64>(end_offset); is::<&i32>(epoch); } NodeFile::Bootstrap => {} NodeFile::Text => {} NodeFile::Passing => {} } }
fn f200(a0: &str) { is::<Option<NodeFile>>(<NodeFile>::parse(a0)) }
fn f201() where NodeFile: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f202() { is::<&u64>(&ringlog::format::remote::CHUNK_BYTES) }
fn f203(it: &ChunkRow) { match it { ChunkRow { first_offset, position, max_timestamp, crc, is_damaged } => { is::<&i64>(first_offset); is::<&u64>(position); is::<&i64>(max_timestamp); is::<&u32>(crc); is::<&bool>(is_damaged); } } }
fn f204() where ChunkRow: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f205(it: &ChunkTable) { match it { ChunkTable { bytes, rows } => { is::<&u64>(bytes); is::<&Vec<ChunkRow>>(rows); } } }
fn f206(a0: &ChunkTable, a1: usize) { is::<Option<std::ops::Range<u64>>>(<ChunkTable>::range(a0, a1)) }
fn f207() where ChunkTable: Clone + Default + Eq + PartialEq + Send + Sync + ringlog::format::remote::Document + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f208() { is::<&usize>(&ringlog::format::remote::DOCUMENT_BYTES_MAX) }
fn f209<Own: ringlog::format::remote::Document>() { is::<&'static str>(<Own>::KIND) }
fn f210<Own: ringlog::format::remote::Document>() { is::<u32>(<Own>::VERSION) }
fn f211<Own: ringlog::format::remote::Document>(a0: &Own) { is::<std::result::Result<(), String>>(<Own>::validate(a0)) }
fn f212<Own: ringlog::format::remote::Document>(a0: &Own) { is::<Vec<u8>>(<Own>::render(a0)) }
fn f213<Own: ringlog::format::remote::Document>(a0: &[u8]) { is::<std::result::Result<Own, DocumentError>>(<Own>::parse(a0)) }
fn f214(it: &DocumentError) { match it { DocumentError::Envelope { 0: a0 } => { is::<&&'static str>(a0); } DocumentError::Version { 0: a0 } => { is::<&u32>(a0); } DocumentError::Checksum { stored, computed } => { is::<&u32>(stored); is::<&u32>(computed); } DocumentError::Invalid { 0: a0 } => { is::<&String>(a0); } } }
fn f215() where DocumentError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f216(it: &PartitionPrefix) { match it { PartitionPrefix { .. } => {  } } }
fn f217(a0: &str, a1: uuid::Uuid, a2: u32) { is::<PartitionPrefix>(<PartitionPrefix>::new(a0, a1, a2)) }
fn f218(a0: &PartitionPrefix, a1: UploadId) { is::<String>(<PartitionPrefix>::manifest(a0, a1)) }
fn f219(a0: &PartitionPrefix, a1: UploadId) { is::<String>(<PartitionPrefix>::chunks(a0, a1)) }
fn f220(a0: &PartitionPrefix, a1: UploadId, a2: i64, a3: FileKind) { is::<String>(<PartitionPrefix>::file(a0, a1, a2, a3)) }
fn f221() where PartitionPrefix: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f222() { is::<&&str>(&ringlog::format::remote::ROOT_KEY) }
fn f223(it: &UploadId) { match it { UploadId { 0: a0 } => { is::<&u128>(a0); } } }
fn f224() { is::<UploadId>(<UploadId>::random()) }
fn f225(a0: &str) { is::<Option<UploadId>>(<UploadId>::parse(a0)) }
fn f226() where UploadId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + TryFrom<String> + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f227() where String: From<UploadId> {}
fn f228(a0: &str) { is::<Option<UploadId>>(ringlog::format::remote::upload_of_key(a0)) }
fn f229(it: &Manifest) { match it { Manifest { log_start, epochs, segments, tail } => { is::<&i64>(log_start); is::<&Vec<EpochStart>>(epochs); is::<&Vec<RemoteSegment>>(segments); is::<&Vec<TailPiece>>(tail); } } }
fn f230(a0: &Manifest) { is::<Option<i64>>(<Manifest>::segments_end(a0)) }
fn f231(a0: &Manifest, a1: i64, a2: i64) { is::<&[RemoteSegment]>(<Manifest>::segments_between(a0, a1, a2)) }
fn f232(a0: &Manifest) { is::<i64>(<Manifest>::end(a0)) }
fn f233(a0: &Manifest) { is::<_>(<Manifest>::uploads(a0)) }
fn f234(a0: &Manifest, a1: &PartitionPrefix) { is::<Vec<String>>(<Manifest>::keys(a0, a1)) }
fn f235() where Manifest: Clone + Default + Eq + PartialEq + Send + Sync + ringlog::format::remote::Document + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f236(it: &RemoteSegment) { match it { RemoteSegment { upload, base, end, bytes, max_timestamp, modified_ms, aborted, has_snapshot } => { is::<&UploadId>(upload); is::<&i64>(base); is::<&i64>(end); is::<&u64>(bytes); is::<&i64>(max_timestamp); is::<&i64>(modified_ms); is::<&u32>(aborted); is::<&bool>(has_snapshot); } } }
fn f237(a0: &RemoteSegment, a1: &PartitionPrefix, a2: FileKind) { is::<String>(<RemoteSegment>::key(a0, a1, a2)) }
fn f238(a0: &RemoteSegment, a1: &PartitionPrefix) { is::<Vec<String>>(<RemoteSegment>::keys(a0, a1)) }
fn f239() where RemoteSegment: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f240() { is::<&&str>(&ringlog::format::remote::SAVED_MANIFEST_FILE) }
fn f241(it: &SavedManifest) { match it { SavedManifest { url, manifest, false_start } => { is::<&String>(url); is::<&Manifest>(manifest); is::<&Option<i64>>(false_start); } } }
fn f242(a0: &str, a1: &Manifest) { is::<SavedManifest>(<SavedManifest>::new(a0, a1)) }
fn f243(a0: &SavedManifest, a1: Option<i64>) { is::<i64>(<SavedManifest>::log_start(a0, a1)) }
fn f244() where SavedManifest: Clone + Default + Eq + PartialEq + Send + Sync + ringlog::format::remote::Document + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f245(it: &TailPiece) { match it { TailPiece { upload, segment_base, position, base, end, bytes, crc } => { is::<&UploadId>(upload); is::<&i64>(segment_base); is::<&u64>(position); is::<&i64>(base); is::<&i64>(end); is::<&u64>(bytes); is::<&u32>(crc); } } }
fn f246(a0: &TailPiece, a1: &PartitionPrefix) { is::<String>(<TailPiece>::key(a0, a1)) }
fn f247() where TailPiece: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f248(it: &Root) { match it { Root { commit, committed_ms, interval_ms, cluster_id, next_producer_id, topics } => { is::<&UploadId>(commit); is::<&i64>(committed_ms); is::<&u64>(interval_ms); is::<&String>(cluster_id); is::<&i64>(next_producer_id); is::<&Vec<RootTopic>>(topics); } } }
fn f249(a0: &Root) { is::<_>(<Root>::manifests(a0)) }
fn f250() where Root: Clone + Default + Eq + PartialEq + Send + Sync + ringlog::format::remote::Document + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f251(it: &RootTopic) { match it { RootTopic { name, id, settings, partitions } => { is::<&String>(name); is::<&String>(id); is::<&std::collections::BTreeMap<String, String>>(settings); is::<&Vec<Option<UploadId>>>(partitions); } } }
fn f252(a0: &RootTopic) { is::<uuid::Uuid>(<RootTopic>::uuid(a0)) }
fn f253(a0: &RootTopic, a1: u32) { is::<PartitionPrefix>(<RootTopic>::prefix(a0, a1)) }
fn f254() where RootTopic: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f255(it: &ProducerEntry) { match it { ProducerEntry { producer_id, producer_epoch, last_sequence, last_offset, offset_delta, timestamp, coordinator_epoch, current_txn_first_offset } => { is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(last_sequence); is::<&i64>(last_offset); is::<&i32>(offset_delta); is::<&i64>(timestamp); is::<&i32>(coordinator_epoch); is::<&i64>(current_txn_first_offset); } } }
fn f256(a0: &ProducerEntry) { is::<i32>(<ProducerEntry>::first_sequence(a0)) }
fn f257(a0: &ProducerEntry) { is::<i64>(<ProducerEntry>::first_offset(a0)) }
fn f258() where ProducerEntry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f259(it: &SnapshotError) { match it { SnapshotError::Version { 0: a0 } => { is::<&i16>(a0); } SnapshotError::Crc { stored, computed } => { is::<&u32>(stored); is::<&u32>(computed); } SnapshotError::Length { len, declared } => { is::<&usize>(len); is::<&i32>(declared); } SnapshotError::Short { len } => { is::<&usize>(len); } } }
fn f260() where SnapshotError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f261(a0: &[u8]) { is::<std::result::Result<Vec<ProducerEntry>, SnapshotError>>(ringlog::format::snapshot::parse(a0)) }
fn f262(a0: &[ProducerEntry]) { is::<Vec<u8>>(ringlog::format::snapshot::render(a0)) }
fn f263(it: &AbortedTxn) { match it { AbortedTxn { producer_id, first_offset, last_offset, last_stable_offset } => { is::<&i64>(producer_id); is::<&i64>(first_offset); is::<&i64>(last_offset); is::<&i64>(last_stable_offset); } } }
fn f264(a0: AbortedTxn) { is::<[u8; 34]>(<AbortedTxn>::encode(a0)) }
fn f265(a0: &[u8; 34]) { is::<std::result::Result<AbortedTxn, TxnVersion>>(<AbortedTxn>::decode(a0)) }
fn f266() where AbortedTxn: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f267() { is::<&usize>(&ringlog::format::txn_index::TXN_ENTRY_LEN) }
fn f268(it: &TxnVersion) { match it { TxnVersion { 0: a0 } => { is::<&i16>(a0); } } }
fn f269() where TxnVersion: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f270(a0: &[u8]) { is::<_>(ringlog::format::txn_index::entries(a0)) }
fn f271<Own: ringlog::io::Io>(a0: &mut Own, a1: Op, a2: Tag) { is::<std::result::Result<Token, QueueFull>>(<Own>::submit(a0, a1, a2)) }
fn f272<Own: ringlog::io::Io>(a0: &mut Own) { is::<std::result::Result<(), Errno>>(<Own>::do_postponed(a0)) }
fn f273<Own: ringlog::io::Io>(a0: &mut Own, a1: Wait, a2: &mut Vec<Completion>) { is::<std::result::Result<(), Errno>>(<Own>::reap(a0, a1, a2)) }
fn f274<Own: ringlog::io::Io>(a0: &Own) { is::<usize>(<Own>::in_flight(a0)) }
fn f275<Own: ringlog::io::Io>(a0: &Own) { is::<Micros>(<Own>::now(a0)) }
fn f276<Own: ringlog::io::Io>(a0: &Own) { is::<ringlog::types::WallMs>(<Own>::wall_ms(a0)) }
fn f277<Own: ringlog::io::Io>(a0: &mut Own, a1: FileId, a2: u64, a3: u32) { is::<bool>(<Own>::is_resident(a0, a1, a2, a3)) }
fn f278<Own: ringlog::io::Io>(a0: &mut Own, a1: FileId, a2: u64, a3: u32, a4: &mut Window) { is::<bool>(<Own>::read_cached(a0, a1, a2, a3, a4)) }
fn f279<Own: ringlog::io::Io>(a0: &Own) { is::<Micros>(<Own>::thread_time(a0)) }
fn f280<Own: ringlog::io::Io>(a0: &Own) { is::<u64>(<Own>::sleeps(a0)) }
fn f281<Own: ringlog::io::Io>(a0: &mut Own, a1: std::net::SocketAddr) { is::<std::result::Result<(FileId, std::net::SocketAddr), Errno>>(<Own>::listen(a0, a1)) }
fn f282<Own: ringlog::io::Io>(a0: &Own, a1: FileId) { is::<Option<std::os::fd::RawFd>>(<Own>::socket_fd(a0, a1)) }
fn f283<Own: ringlog::io::Io>(a0: &Own, a1: FileId) { is::<Option<std::net::SocketAddr>>(<Own>::own_address(a0, a1)) }
fn f284<Own: ringlog::io::Io>(a0: &Own, a1: FileId, a2: usize) { is::<()>(<Own>::restrict_socket_buffers(a0, a1, a2)) }
fn f285<Own: ringlog::io::Io>(a0: &Own, a1: FileId, a2: usize) { is::<()>(<Own>::enlarge_socket_buffers(a0, a1, a2)) }
fn f286<Own: ringlog::io::Io>(a0: &Own) { is::<Waker>(<Own>::waker(a0)) }
fn f287<Own: ringlog::io::Io>(a0: &Own) { is::<IoCounters>(<Own>::counters(a0)) }
fn f288<Own: ringlog::io::Io>(a0: &Own) { is::<usize>(<Own>::sockets_max(a0)) }
fn f289<Own: ringlog::io::Io>(a0: &Own, a1: &std::path::Path) { is::<Option<u64>>(<Own>::usable_bytes(a0, a1)) }
fn f290<Own: ringlog::io::Io>(a0: &Own, a1: FileId, a2: u64) { is::<Option<std::ops::Range<u64>>>(<Own>::delayed_extent(a0, a1, a2)) }
fn f291<Own: ringlog::io::Io>(a0: &Own) { is::<&'static str>(<Own>::name(a0)) }
impl ringlog::io::Io for UsersType { fn submit(self: &mut Self, _: Op, _: Tag) -> std::result::Result<Token, QueueFull> { loop {} } fn reap(self: &mut Self, _: Wait, _: &mut Vec<Completion>) -> std::result::Result<(), Errno> { loop {} } fn in_flight(self: &Self) -> usize { loop {} } fn now(self: &Self) -> Micros { loop {} } fn wall_ms(self: &Self) -> ringlog::types::WallMs { loop {} } fn is_resident(self: &mut Self, _: FileId, _: u64, _: u32) -> bool { loop {} } fn read_cached(self: &mut Self, _: FileId, _: u64, _: u32, _: &mut Window) -> bool { loop {} } fn thread_time(self: &Self) -> Micros { loop {} } fn listen(self: &mut Self, _: std::net::SocketAddr) -> std::result::Result<(FileId, std::net::SocketAddr), Errno> { loop {} } fn waker(self: &Self) -> Waker { loop {} } fn counters(self: &Self) -> IoCounters { loop {} } fn name(self: &Self) -> &'static str { loop {} } }
fn f293<'a, I: ringlog::io::Io>(it: &ringlog::io::blocking::Blocking<'a, I>) { match it { ringlog::io::blocking::Blocking { io, foreign, .. } => { is::<&&'a mut I>(io); is::<&Vec<Completion>>(foreign); } } }
fn f294<'a, I: ringlog::io::Io>(a0: &'a mut I, a1: Pool) { is::<ringlog::io::blocking::Blocking<'a, I>>(<ringlog::io::blocking::Blocking<'a, I>>::new(a0, a1)) }
fn f295<'a, I: ringlog::io::Io>(a0: &'a mut I, a1: Pool) { is::<ringlog::io::blocking::Blocking<'a, I>>(<ringlog::io::blocking::Blocking<'a, I>>::with_retries(a0, a1)) }
fn f296<'a, I: ringlog::io::Io>(a0: ringlog::io::blocking::Blocking<'a, I>) { is::<ringlog::io::blocking::Blocking<'a, I>>(<ringlog::io::blocking::Blocking<'a, I>>::with_reserve(a0)) }
fn f297<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: Op) { is::<std::result::Result<(Outcome, Op), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::run(a0, a1)) }
fn f298<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path, a2: OpenHow) { is::<std::result::Result<FileId, Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::open(a0, a1, a2)) }
fn f299<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::close(a0, a1)) }
fn f300<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId, a2: u64, a3: &mut [u8]) { is::<std::result::Result<usize, Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::read_at(a0, a1, a2, a3)) }
fn f301<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId, a2: u64, a3: &mut [u8]) { is::<std::result::Result<usize, Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::read_once_at(a0, a1, a2, a3)) }
fn f302<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId, a2: u64, a3: &[u8]) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::write_at(a0, a1, a2, a3)) }
fn f303<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path, a2: usize) { is::<std::result::Result<Option<Vec<u8>>, Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::read_file(a0, a1, a2)) }
fn f304<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path, a2: &[u8]) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::replace_file(a0, a1, a2)) }
fn f305<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId) { is::<std::result::Result<u64, Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::len(a0, a1)) }
fn f306<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path) { is::<std::result::Result<Stat, Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::stat(a0, a1)) }
fn f307<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path) { is::<std::result::Result<Vec<DirEntry>, Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::list(a0, a1)) }
fn f308<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::fdatasync(a0, a1)) }
fn f309<'a, I: ringlog::io::Io, T>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: impl std::ops::FnOnce(&mut ringlog::io::blocking::Blocking<'a, I>) -> T) { is::<T>(<ringlog::io::blocking::Blocking<'a, I>>::with_deferred_syncs::<T>(a0, a1)) }
fn f310<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::sync_fs(a0, a1)) }
fn f311<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::sync_fs_at(a0, a1)) }
fn f312<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::drop_cache(a0, a1)) }
fn f313<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: FileId, a2: u64) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::truncate(a0, a1, a2)) }
fn f314<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::sync_dir(a0, a1)) }
fn f315<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path, a2: &std::path::Path) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::rename(a0, a1, a2)) }
fn f316<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::unlink(a0, a1)) }
fn f317<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::create_dir(a0, a1)) }
fn f318<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::remove_dir(a0, a1)) }
fn f319<'a, I: ringlog::io::Io>(a0: &'a mut I, a1: Pool) { is::<ringlog::io::blocking::Blocking<'a, I>>(<ringlog::io::blocking::Blocking<'a, I>>::patient(a0, a1)) }
fn f320<'a, I: ringlog::io::Io, T>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: impl std::ops::FnOnce(&mut ringlog::io::blocking::Blocking<'a, I>) -> T) { is::<T>(<ringlog::io::blocking::Blocking<'a, I>>::putting_off_flushes::<T>(a0, a1)) }
fn f321<'a, I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'a, I>, a1: &std::path::Path) { is::<std::result::Result<(), Errno>>(<ringlog::io::blocking::Blocking<'a, I>>::settle(a0, a1)) }
fn f322() { is::<&Tag>(&ringlog::io::blocking::TAG) }
fn f323(a0: &std::path::Path) { is::<_>(ringlog::io::blocking::reserves(a0)) }
fn f324() { is::<&usize>(&ringlog::io::buffers::CHUNK_ALIGN) }
fn f325() { is::<&[usize; 7]>(&ringlog::io::buffers::CLASS_BYTES) }
fn f326() { is::<&usize>(&ringlog::io::buffers::DIRECT_BLOCK) }
fn f327(it: &Pool) { match it { Pool { .. } => {  } } }
fn f328(a0: usize) { is::<Pool>(<Pool>::new(a0)) }
fn f329(a0: &Pool, a1: u64) { is::<BufList>(<Pool>::zeros_of(a0, a1)) }
fn f330(a0: &Pool, a1: usize) { is::<Option<Window>>(<Pool>::window(a0, a1)) }
fn f331(a0: &Pool, a1: usize) { is::<Window>(<Pool>::window_past_bound(a0, a1)) }
fn f332(a0: &Pool, a1: &[u8]) { is::<Slice>(<Pool>::copied_past_bound(a0, a1)) }
fn f333(a0: &Pool) { is::<bool>(<Pool>::trim(a0)) }
fn f334(a0: &Pool) { is::<usize>(<Pool>::idle(a0)) }
fn f335(a0: &Pool, a1: &[u8]) { is::<Option<Slice>>(<Pool>::copied(a0, a1)) }
fn f336(a0: &Pool) { is::<usize>(<Pool>::in_use(a0)) }
fn f337(a0: &Pool) { is::<usize>(<Pool>::bytes_max(a0)) }
fn f338(a0: usize, a1: usize) { is::<Pool>(<Pool>::with_arena(a0, a1)) }
fn f339(a0: &Pool) { is::<Option<Arena>>(<Pool>::arena(a0)) }
fn f340() where Pool: Clone {}
fn f341(it: &Shared) { match it { Shared { .. } => {  } } }
fn f342(a0: &Shared, a1: usize, a2: usize) { is::<Shared>(<Shared>::part(a0, a1, a2)) }
fn f343() where Shared: Clone + From<Slice> + std::fmt::Debug + std::ops::Deref {}
fn f344(it: &Slice) { match it { Slice { .. } => {  } } }
fn f345(a0: &mut Slice, a1: usize) { is::<Slice>(<Slice>::split_to(a0, a1)) }
fn f346(a0: &mut Slice, a1: usize) { is::<()>(<Slice>::truncate(a0, a1)) }
fn f347() where Shared: From<Slice> {}
fn f348() where Slice: std::fmt::Debug + std::ops::Deref + std::ops::DerefMut {}
fn f349(it: &Window) { match it { Window { .. } => {  } } }
fn f350(a0: &Window) { is::<&[u8]>(<Window>::bytes(a0)) }
fn f351(a0: &mut Window) { is::<&mut [u8]>(<Window>::bytes_mut(a0)) }
fn f352(a0: &mut Window) { is::<&mut [u8]>(<Window>::spare_mut(a0)) }
fn f353(a0: &Window) { is::<usize>(<Window>::spare_len(a0)) }
fn f354(a0: &Window) { is::<usize>(<Window>::len(a0)) }
fn f355(a0: &Window) { is::<bool>(<Window>::is_empty(a0)) }
fn f356(a0: &mut Window, a1: usize) { is::<()>(<Window>::grow(a0, a1)) }
fn f357(a0: &mut Window, a1: &[u8]) { is::<()>(<Window>::extend_from_slice(a0, a1)) }
fn f358(a0: &mut Window, a1: usize) { is::<Slice>(<Window>::take(a0, a1)) }
fn f359(a0: &mut Window, a1: usize) { is::<()>(<Window>::skip(a0, a1)) }
fn f360(a0: &mut Window) { is::<bool>(<Window>::rewind(a0)) }
fn f361(a0: &Window) { is::<usize>(<Window>::room(a0)) }
fn f362() where Window: std::fmt::Debug {}
fn f363(a0: u64, a1: u64) { is::<(u64, u64)>(ringlog::io::buffers::blocks_around(a0, a1)) }
fn f364(it: &BufList) { match it { BufList { .. } => {  } } }
fn f365() { is::<BufList>(<BufList>::new()) }
fn f366(a0: impl Into<Shared>) { is::<BufList>(<BufList>::of(a0)) }
fn f367(a0: &mut BufList, a1: impl Into<Shared>) { is::<()>(<BufList>::push(a0, a1)) }
fn f368(a0: &mut BufList, a1: &BufList) { is::<()>(<BufList>::hold_all(a0, a1)) }
fn f369(a0: &BufList) { is::<usize>(<BufList>::len(a0)) }
fn f370(a0: &BufList) { is::<bool>(<BufList>::is_empty(a0)) }
fn f371(a0: &BufList) { is::<usize>(<BufList>::slices(a0)) }
fn f372(a0: &BufList) { is::<_>(<BufList>::remaining(a0)) }
fn f373(a0: &mut BufList, a1: usize) { is::<()>(<BufList>::advance(a0, a1)) }
fn f374(a0: &mut BufList) { is::<()>(<BufList>::clear(a0)) }
fn f375() where BufList: Default + std::fmt::Debug {}
fn f376(it: &Chosen) { match it { Chosen { kind, why, is_fallback } => { is::<&EngineKind>(kind); is::<&String>(why); is::<&bool>(is_fallback); } } }
fn f377() where Chosen: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f378(it: &EngineError) { match it { EngineError::NoUring { why } => { is::<&String>(why); } } }
fn f379() where EngineError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f380(it: &EngineKind) { match it { EngineKind::Auto => {} EngineKind::Uring => {} EngineKind::Syscall => {} } }
fn f381(a0: EngineKind) { is::<&'static str>(<EngineKind>::name(a0)) }
fn f382() where EngineKind: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr {}
fn f383(it: &UnknownEngine) { match it { UnknownEngine { 0: a0 } => { is::<&String>(a0); } } }
fn f384() where UnknownEngine: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f385(a0: EngineKind, a1: &Features) { is::<std::result::Result<Chosen, EngineError>>(ringlog::io::engine::choose(a0, a1)) }
fn f386(it: &Features) { match it { Features { kernel, version, io_uring, memlock_bytes, open_files, cores } => { is::<&String>(kernel); is::<&Version>(version); is::<&UringFacts>(io_uring); is::<&Limit>(memlock_bytes); is::<&Limit>(open_files); is::<&Vec<usize>>(cores); } } }
fn f387() { is::<Features>(<Features>::probe()) }
fn f388(a0: &Features) { is::<bool>(<Features>::has_uring(a0)) }
fn f389(a0: &Features, a1: &str) { is::<bool>(<Features>::has_opcode(a0, a1)) }
fn f390(a0: &Features) { is::<bool>(<Features>::is_too_old(a0)) }
fn f391() where Features: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f392(it: &UringFacts) { match it { UringFacts { refused, sysctl, seccomp, flags, fixed_files, registered_ring, opcodes, opcodes_missing } => { is::<&Option<String>>(refused); is::<&Option<u32>>(sysctl); is::<&bool>(seccomp); is::<&Vec<&'static str>>(flags); is::<&bool>(fixed_files); is::<&bool>(registered_ring); is::<&Vec<&'static str>>(opcodes); is::<&Vec<&'static str>>(opcodes_missing); } } }
fn f393() where UringFacts: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f394(it: &Quota) { match it { Quota { memory_bytes, cores } => { is::<&Option<u64>>(memory_bytes); is::<&Option<f64>>(cores); } } }
fn f395() { is::<Quota>(<Quota>::read()) }
fn f396() where Quota: Clone + Copy + Default + PartialEq + Send + Sync + std::fmt::Debug {}
fn f397(it: &CpuTime) { match it { CpuTime { user, system } => { is::<&Micros>(user); is::<&Micros>(system); } } }
fn f398(a0: CpuTime) { is::<Micros>(<CpuTime>::total(a0)) }
fn f399(a0: CpuTime, a1: CpuTime) { is::<CpuTime>(<CpuTime>::since(a0, a1)) }
fn f400() where CpuTime: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f401(it: &PageResidency) { match it { PageResidency { pages, resident, dirty } => { is::<&u64>(pages); is::<&u64>(resident); is::<&Option<u64>>(dirty); } } }
fn f402() where PageResidency: Clone + Copy + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f403() { is::<CpuTime>(ringlog::io::cpu::process_time()) }
fn f404(a0: &std::fs::File, a1: u64, a2: u64) { is::<std::result::Result<PageResidency, Errno>>(ringlog::io::cpu::residency(a0, a1, a2)) }
fn f405() { is::<u64>(ringlog::io::cpu::thread_sleeps()) }
fn f406() { is::<CpuTime>(ringlog::io::cpu::thread_time()) }
fn f407(it: &Limit) { match it { Limit { soft, hard } => { is::<&Option<u64>>(soft); is::<&Option<u64>>(hard); } } }
fn f408() where Limit: Clone + Copy + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f409(it: &Gate) { match it { Gate { sysctl, seccomp } => { is::<&Option<u32>>(sysctl); is::<&bool>(seccomp); } } }
fn f410() { is::<Gate>(<Gate>::read()) }
fn f411(a0: &Gate, a1: Errno) { is::<String>(<Gate>::explain(a0, a1)) }
fn f412() where Gate: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f413(it: &Version) { match it { Version { major, minor } => { is::<&u32>(major); is::<&u32>(minor); } } }
const fn f414(a0: u32, a1: u32) { is::<Version>(<Version>::new(a0, a1)) }
fn f415(a0: &str) { is::<Option<Version>>(<Version>::parse(a0)) }
fn f416() where Version: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::Serialize + std::fmt::Debug + std::fmt::Display {}
fn f417(a0: libc::__rlimit_resource_t) { is::<Limit>(ringlog::io::kernel::limit(a0)) }
fn f418() { is::<Limit>(ringlog::io::kernel::memlock()) }
fn f419() { is::<Limit>(ringlog::io::kernel::nofile()) }
fn f420() { is::<String>(ringlog::io::kernel::release()) }
fn f421() { is::<Version>(ringlog::io::kernel::running()) }
fn f422(it: &Mount) { match it { Mount { point, fs, source, options, super_options } => { is::<&std::path::PathBuf>(point); is::<&String>(fs); is::<&String>(source); is::<&String>(options); is::<&String>(super_options); } } }
fn f423() where Mount: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f424<'a>(a0: &'a [Mount], a1: &std::path::Path) { is::<Option<&'a Mount>>(ringlog::io::host::mounts::containing(a0, a1)) }
fn f425(a0: &str) { is::<Vec<Mount>>(ringlog::io::host::mounts::parse(a0)) }
fn f426() { is::<Vec<Mount>>(ringlog::io::host::mounts::read()) }
fn f427(it: &Space) { match it { Space { total_bytes, usable_bytes } => { is::<&u64>(total_bytes); is::<&u64>(usable_bytes); } } }
fn f428() where Space: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f429(a0: &std::path::Path) { is::<std::result::Result<Space, Errno>>(ringlog::io::volume::space(a0)) }
fn f430(it: &Completion) { match it { Completion { tag, op, result } => { is::<&Tag>(tag); is::<&Op>(op); is::<&std::result::Result<Outcome, Errno>>(result); } } }
fn f431() where Completion: std::fmt::Debug {}
fn f432(it: &DirEntry) { match it { DirEntry { name, is_dir } => { is::<&String>(name); is::<&bool>(is_dir); } } }
fn f433() where DirEntry: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f434(it: &Errno) { match it { Errno { 0: a0 } => { is::<&i32>(a0); } } }
fn f435() { is::<Errno>(<Errno>::EINTR) }
fn f436() { is::<Errno>(<Errno>::EAGAIN) }
fn f437() { is::<Errno>(<Errno>::EIO) }
fn f438() { is::<Errno>(<Errno>::EBADF) }
fn f439() { is::<Errno>(<Errno>::ENOENT) }
fn f440() { is::<Errno>(<Errno>::EEXIST) }
fn f441() { is::<Errno>(<Errno>::ENOSPC) }
fn f442() { is::<Errno>(<Errno>::EDQUOT) }
fn f443() { is::<Errno>(<Errno>::ECANCELED) }
fn f444() { is::<Errno>(<Errno>::EINVAL) }
fn f445() { is::<Errno>(<Errno>::EFBIG) }
fn f446() { is::<Errno>(<Errno>::EACCES) }
fn f447() { is::<Errno>(<Errno>::ENXIO) }
fn f448() { is::<Errno>(<Errno>::ENOTDIR) }
fn f449() { is::<Errno>(<Errno>::last()) }
fn f450(a0: Errno) { is::<bool>(<Errno>::is_no_space(a0)) }
fn f451(a0: Errno) { is::<bool>(<Errno>::is_no_descriptors(a0)) }
fn f452(a0: Errno) { is::<bool>(<Errno>::is_resource_limit(a0)) }
fn f453(a0: Errno) { is::<bool>(<Errno>::is_transient(a0)) }
fn f454(a0: Errno) { is::<bool>(<Errno>::is_of_process(a0)) }
fn f455() where Errno: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f456() where std::io::Error: From<Errno> {}
fn f457(it: &FileId) { match it { FileId { slot, generation } => { is::<&u32>(slot); is::<&u32>(generation); } } }
fn f458() where FileId: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f459(it: &IoCounters) { match it { IoCounters { submitted, enters, calls, punted, by_reference, cq_overflows, refused } => { is::<&u64>(submitted); is::<&u64>(enters); is::<&u64>(calls); is::<&u64>(punted); is::<&u64>(by_reference); is::<&u64>(cq_overflows); is::<&u64>(refused); } } }
fn f460() where IoCounters: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f461(it: &Op) { match it { Op::Accept { listener } => { is::<&FileId>(listener); } Op::Recv { socket, into } => { is::<&FileId>(socket); is::<&Window>(into); } Op::Send { socket, bufs, more } => { is::<&FileId>(socket); is::<&BufList>(bufs); is::<&bool>(more); } Op::SendZc { socket, bufs, more } => { is::<&FileId>(socket); is::<&BufList>(bufs); is::<&bool>(more); } Op::Sendfile { socket, file, pos, len } => { is::<&FileId>(socket); is::<&FileId>(file); is::<&u64>(pos); is::<&u32>(len); } Op::Splice { socket, file, pos, len } => { is::<&FileId>(socket); is::<&FileId>(file); is::<&u64>(pos); is::<&u32>(len); } Op::Shutdown { socket } => { is::<&FileId>(socket); } Op::Open { path, how } => { is::<&std::path::PathBuf>(path); is::<&OpenHow>(how); } Op::Close { file } => { is::<&FileId>(file); } Op::Read { file, pos, max, into } => { is::<&FileId>(file); is::<&u64>(pos); is::<&u32>(max); is::<&Window>(into); } Op::ReadOnce { file, pos, max, into } => { is::<&FileId>(file); is::<&u64>(pos); is::<&u32>(max); is::<&Window>(into); } Op::ReadAhead { file, pos, len } => { is::<&FileId>(file); is::<&u64>(pos); is::<&u32>(len); } Op::Write { file, pos, bufs, how } => { is::<&FileId>(file); is::<&u64>(pos); is::<&BufList>(bufs); is::<&WriteHow>(how); } Op::Allocate { file, pos, len } => { is::<&FileId>(file); is::<&u64>(pos); is::<&u64>(len); } Op::Fdatasync { file } => { is::<&FileId>(file); } Op::SyncFs { file } => { is::<&FileId>(file); } Op::SyncRange { file, pos, len } => { is::<&FileId>(file); is::<&u64>(pos); is::<&u64>(len); } Op::DropCache { file } => { is::<&FileId>(file); } Op::Truncate { file, len } => { is::<&FileId>(file); is::<&u64>(len); } Op::Len { file } => { is::<&FileId>(file); } Op::SyncDir { path } => { is::<&std::path::PathBuf>(path); } Op::Rename { from, to } => { is::<&std::path::PathBuf>(from); is::<&std::path::PathBuf>(to); } Op::Unlink { path } => { is::<&std::path::PathBuf>(path); } Op::CreateDir { path } => { is::<&std::path::PathBuf>(path); } Op::RemoveDir { path } => { is::<&std::path::PathBuf>(path); } Op::List { path } => { is::<&std::path::PathBuf>(path); } Op::Stat { path } => { is::<&std::path::PathBuf>(path); } Op::Timeout { at } => { is::<&Micros>(at); } Op::Cancel { token } => { is::<&Token>(token); } } }
fn f462() where Op: std::fmt::Debug {}
fn f463(it: &OpenHow) { match it { OpenHow { write, create, exclusive, truncate, direct } => { is::<&bool>(write); is::<&bool>(create); is::<&bool>(exclusive); is::<&bool>(truncate); is::<&bool>(direct); } } }
fn f464() where OpenHow: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f465(it: &Outcome) { match it { Outcome::Nothing => {} Outcome::Bytes { 0: a0 } => { is::<&u32>(a0); } Outcome::Len { 0: a0 } => { is::<&u64>(a0); } Outcome::File { 0: a0 } => { is::<&FileId>(a0); } Outcome::Accepted { socket, peer, is_near } => { is::<&FileId>(socket); is::<&Option<std::net::SocketAddr>>(peer); is::<&bool>(is_near); } Outcome::Entries { 0: a0 } => { is::<&Vec<DirEntry>>(a0); } Outcome::Stat { 0: a0 } => { is::<&Stat>(a0); } } }
fn f466() where Outcome: Send + Sync + std::fmt::Debug {}
fn f467(it: &QueueFull) { match it { QueueFull { op } => { is::<&Op>(op); } } }
fn f468() where QueueFull: std::fmt::Debug {}
fn f469(it: &Stat) { match it { Stat { len, is_dir, modified_ms } => { is::<&u64>(len); is::<&bool>(is_dir); is::<&ringlog::types::WallMs>(modified_ms); } } }
fn f470() where Stat: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f471(it: &Tag) { match it { Tag { 0: a0 } => { is::<&u64>(a0); } } }
fn f472() where Tag: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f473(it: &Token) { match it { Token { 0: a0 } => { is::<&u64>(a0); } } }
fn f474() where Token: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f475(it: &Wait) { match it { Wait::No => {} Wait::Until { 0: a0 } => { is::<&Micros>(a0); } Wait::Forever => {} } }
fn f476() where Wait: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f477(it: &Waker) { match it { Waker { 0: a0 } => { is::<&std::sync::Arc<dyn std::ops::Fn() + Send + Sync>>(a0); } } }
fn f478(a0: &Waker) { is::<()>(<Waker>::wake(a0)) }
fn f479() where Waker: Clone + Send + Sync + std::fmt::Debug {}
fn f480(it: &WriteHow) { match it { WriteHow::Plain => {} WriteHow::Durable => {} WriteHow::Ahead => {} } }
fn f481() where WriteHow: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f482(a0: i32) { is::<std::result::Result<u32, Errno>>(ringlog::io::op::check(a0)) }
fn f483(it: &ProbeReport) { match it { ProbeReport { features, engine, dir, paths, sending } => { is::<&Features>(features); is::<&Chosen>(engine); is::<&Option<DirFacts>>(dir); is::<&Vec<OpPath>>(paths); is::<&Option<Rates>>(sending); } } }
fn f484(a0: Option<&std::path::Path>) { is::<std::result::Result<ProbeReport, Errno>>(<ProbeReport>::probe(a0)) }
fn f485() where ProbeReport: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f486(it: &ringlog::io::probe::Figures) { match it { ringlog::io::probe::Figures { fetch, flush, growth } => { is::<&Option<Rates>>(fetch); is::<&Option<FlushCosts>>(flush); is::<&Option<GrowthCosts>>(growth); } } }
fn f487() where ringlog::io::probe::Figures: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f488(it: &CommitMethod) { match it { CommitMethod { .. } => {  } } }
fn f489(a0: EngineKind, a1: &DirFacts) { is::<CommitMethod>(<CommitMethod>::probe(a0, a1)) }
fn f490(a0: CommitMethod) { is::<bool>(<CommitMethod>::uses_fdatasync(a0)) }
fn f491() where CommitMethod: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn f492(it: &BlockDevice) { match it { BlockDevice { name, model, scheduler, write_cache, fua, rotational, max_sectors_kb, max_segments, nr_requests, logical_block_bytes, physical_block_bytes } => { is::<&String>(name); is::<&Option<String>>(model); is::<&Option<String>>(scheduler); is::<&Option<String>>(write_cache); is::<&Option<bool>>(fua); is::<&Option<bool>>(rotational); is::<&Option<u64>>(max_sectors_kb); is::<&Option<u64>>(max_segments); is::<&Option<u64>>(nr_requests); is::<&Option<u64>>(logical_block_bytes); is::<&Option<u64>>(physical_block_bytes); } } }
fn f493() where BlockDevice: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f494() { is::<&u32>(&ringlog::io::probe::dir::DIRECT_ALIGN) }
fn f495(it: &DirCheck) { match it { DirCheck { holds, why } => { is::<&bool>(holds); is::<&String>(why); } } }
fn f496() where DirCheck: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f497(it: &DirFacts) { match it { DirFacts { path, fs, source, mount_point, options, has_journal, durable, direct, inline_writes, copies_on_write, device } => { is::<&std::path::PathBuf>(path); is::<&String>(fs); is::<&String>(source); is::<&std::path::PathBuf>(mount_point); is::<&Vec<String>>(options); is::<&Option<bool>>(has_journal); is::<&DirCheck>(durable); is::<&Direct>(direct); is::<&InlineWrites>(inline_writes); is::<&bool>(copies_on_write); is::<&Option<BlockDevice>>(device); } } }
fn f498(a0: &std::path::Path) { is::<std::result::Result<DirFacts, Errno>>(<DirFacts>::probe(a0)) }
fn f499(a0: &DirFacts) { is::<WritePath>(<DirFacts>::write_path(a0)) }
fn f500() where DirFacts: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f501(it: &Direct) { match it { Direct { works, why, memory_align, offset_align } => { is::<&bool>(works); is::<&String>(why); is::<&Option<u32>>(memory_align); is::<&Option<u32>>(offset_align); } } }
fn f502() where Direct: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f503(it: &InlineWrites) { match it { InlineWrites { inline, why } => { is::<&bool>(inline); is::<&String>(why); } } }
fn f504() where InlineWrites: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f505(a0: &std::path::Path) { is::<()>(ringlog::io::probe::dir::remove_leftovers(a0)) }
fn f506(a0: &str, a1: u64) { is::<Option<bool>>(ringlog::io::probe::ext4::has_journal(a0, a1)) }
fn f507(a0: &str) { is::<bool>(ringlog::io::probe::ext4::is_ext4(a0)) }
fn f508(a0: &str) { is::<bool>(ringlog::io::probe::ext4::syncs_lengths_without(a0)) }
fn f509(it: &FlushCosts) { match it { FlushCosts { dsync_us, fdatasync_us } => { is::<&u64>(dsync_us); is::<&u64>(fdatasync_us); } } }
fn f510() where FlushCosts: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::io::probe::figures::Measured + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display {}
fn f511(a0: EngineKind, a1: &std::path::Path) { is::<std::result::Result<FlushCosts, Errno>>(ringlog::io::probe::flush::measure(a0, a1)) }
fn f512(it: &GrowthCosts) { match it { GrowthCosts { direct, grows_us, ready_us, zeros_us } => { is::<&bool>(direct); is::<&u64>(grows_us); is::<&u64>(ready_us); is::<&u64>(zeros_us); } } }
fn f513(a0: &GrowthCosts) { is::<u64>(<GrowthCosts>::worth_below(a0)) }
fn f514() where GrowthCosts: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::io::probe::figures::Measured + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display {}
fn f515(a0: &std::path::Path, a1: bool) { is::<std::result::Result<GrowthCosts, Errno>>(ringlog::io::probe::growing::measure(a0, a1)) }
fn f516(it: &OpPath) { match it { OpPath { operation, path, why } => { is::<&&'static str>(operation); is::<&Path>(path); is::<&String>(why); } } }
fn f517() where OpPath: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f518(it: &Path) { match it { Path::RingInline => {} Path::RingWorker => {} Path::Direct => {} Path::Pool => {} Path::Epoll => {} Path::Timer => {} } }
fn f519(a0: Path) { is::<&'static str>(<Path>::name(a0)) }
fn f520() where Path: Clone + Copy + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f521(a0: EngineKind, a1: &Features, a2: &DirFacts) { is::<Vec<OpPath>>(ringlog::io::probe::paths::table(a0, a1, a2)) }
fn f522(a0: &ProbeReport) { is::<String>(ringlog::io::probe::render::render(a0)) }
fn f523<Own: ringlog::io::probe::figures::Measured>(a0: &Own) { is::<Vec<u64>>(<Own>::figures(a0)) }
fn f524<Own: ringlog::io::probe::figures::Measured>(a0: &Own, a1: &[u64]) { is::<Own>(<Own>::with(a0, a1)) }
fn f525<Own: ringlog::io::probe::figures::Measured>(a0: &Own) { is::<bool>(<Own>::is_possible(a0)) }
impl ringlog::io::probe::figures::Measured for UsersType { fn figures(self: &Self) -> Vec<u64> { loop {} } fn with(self: &Self, _: &[u64]) -> Self { loop {} } fn is_possible(self: &Self) -> bool { loop {} } }
fn f527<T: ringlog::io::probe::figures::Measured>(a0: &[T]) { is::<Option<(T, bool)>>(ringlog::io::probe::figures::combine::<T>(a0)) }
fn f528(a0: EngineKind, a1: &std::path::Path) { is::<std::result::Result<Rates, Errno>>(ringlog::io::probe::sending::measure(a0, a1)) }
fn f529() { is::<std::result::Result<Vec<usize>, Errno>>(ringlog::io::affinity::allowed_cores()) }
fn f530() { is::<()>(ringlog::io::affinity::let_others_first()) }
fn f531(a0: usize) { is::<std::result::Result<(), Errno>>(ringlog::io::affinity::pin(a0)) }
fn f532(a0: std::os::fd::BorrowedFd<'_>) { is::<std::result::Result<(), Errno>>(ringlog::io::hangup::wait(a0)) }
fn f533() { is::<()>(ringlog::io::heap::share()) }
fn f534(it: &DirLock) { match it { DirLock { .. } => {  } } }
fn f535(a0: &std::path::Path, a1: WithoutLocks) { is::<std::result::Result<DirLock, LockError>>(<DirLock>::acquire(a0, a1)) }
fn f536(a0: &DirLock) { is::<bool>(<DirLock>::is_locked(a0)) }
fn f537(a0: &DirLock) { is::<&std::fs::File>(<DirLock>::file(a0)) }
fn f538() where DirLock: Send + Sync + std::fmt::Debug {}
fn f539() { is::<&&str>(&ringlog::io::lock::LOCK_FILE) }
fn f540(it: &LockError) { match it { LockError::Held { dir, holder } => { is::<&std::path::PathBuf>(dir); is::<&Option<u32>>(holder); } LockError::Unsupported { dir, errno } => { is::<&std::path::PathBuf>(dir); is::<&Errno>(errno); } LockError::Failed { path, errno } => { is::<&std::path::PathBuf>(path); is::<&Errno>(errno); } } }
fn f541() where LockError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f542(it: &WithoutLocks) { match it { WithoutLocks::Refuse => {} WithoutLocks::Proceed => {} } }
fn f543() where WithoutLocks: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f544() { is::<&[std::ffi::c_int; 3]>(&ringlog::io::signal::STOPS) }
fn f545(it: &Stop) { match it { Stop { signal, nth } => { is::<&i32>(signal); is::<&u32>(nth); } } }
fn f546() where Stop: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn f547(a0: i32) { is::<_>(ringlog::io::signal::end_by(a0)) }
fn f548(a0: std::ffi::c_int) { is::<bool>(ringlog::io::signal::is_ignored(a0)) }
fn f549(a0: impl std::ops::Fn(Stop) + Send + 'static) { is::<std::result::Result<(), Errno>>(ringlog::io::signal::on_stop(a0)) }
fn f550() { is::<std::result::Result<Limit, Errno>>(ringlog::io::signal::raise_nofile()) }
fn f551() { is::<Limit>(ringlog::io::signal::survive_file_size_limit()) }
fn f552() { is::<&[u32; 3]>(&ringlog::io::send_path::SIZES) }
fn f553(it: &SendPath) { match it { SendPath::Send => {} SendPath::SendZc => {} SendPath::Sendfile => {} SendPath::Splice => {} } }
fn f554() { is::<[SendPath; 4]>(<SendPath>::ALL) }
fn f555(a0: SendPath) { is::<&'static str>(<SendPath>::name(a0)) }
fn f556(a0: SendPath) { is::<bool>(<SendPath>::uses_page_cache(a0)) }
fn f557(a0: SendPath) { is::<bool>(<SendPath>::is_by_page(a0)) }
fn f558() where SendPath: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f559(it: &Rate) { match it { Rate { bytes, send, sendfile, splice } => { is::<&u32>(bytes); is::<&u32>(send); is::<&u32>(sendfile); is::<&u32>(splice); } } }
fn f560(a0: &Rate) { is::<SendPath>(<Rate>::best(a0)) }
fn f561() where Rate: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f562(it: &Rates) { match it { Rates { 0: a0 } => { is::<&[Rate; 3]>(a0); } } }
fn f563() where Rates: Clone + Copy + Default + Eq + PartialEq + Send + Sync + ringlog::io::probe::figures::Measured + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display {}
fn f564(a0: u64) { is::<usize>(ringlog::io::send_path::size_class(a0)) }
fn f565(it: &SimIo) { match it { SimIo { .. } => {  } } }
fn f566() where SimIo: ringlog::io::Io {}
fn f567(it: &SimSocket) { match it { SimSocket { .. } => {  } } }
fn f568(a0: &SimSocket, a1: &[u8]) { is::<()>(<SimSocket>::send(a0, a1)) }
fn f569(a0: &SimSocket) { is::<usize>(<SimSocket>::unsent(a0)) }
fn f570(a0: &SimSocket) { is::<bool>(<SimSocket>::is_readable(a0)) }
fn f571(a0: &SimSocket) { is::<Vec<u8>>(<SimSocket>::recv(a0)) }
fn f572(a0: &SimSocket) { is::<bool>(<SimSocket>::at_end(a0)) }
fn f573(a0: &SimSocket) { is::<()>(<SimSocket>::close(a0)) }
fn f574(a0: &SimSocket) { is::<()>(<SimSocket>::reset(a0)) }
fn f575(it: &World) { match it { World { .. } => {  } } }
fn f576(a0: u64) { is::<World>(<World>::new(a0)) }
fn f577(a0: &World) { is::<SimIo>(<World>::engine(a0)) }
fn f578(a0: &World) { is::<Micros>(<World>::now(a0)) }
fn f579(a0: &World, a1: Micros) { is::<()>(<World>::advance(a0, a1)) }
fn f580(a0: &World) { is::<ringlog::types::WallMs>(<World>::wall_ms(a0)) }
fn f581(a0: &World, a1: ringlog::types::WallMs) { is::<()>(<World>::set_wall_ms(a0, a1)) }
fn f582(a0: &World) { is::<()>(<World>::kill(a0)) }
fn f583(a0: &World) { is::<()>(<World>::power_cut(a0)) }
fn f584(a0: &World, a1: &World) { is::<()>(<World>::swap_disks(a0, a1)) }
fn f585(a0: &World) { is::<u64>(<World>::ops(a0)) }
fn f586(a0: &World, a1: u64) { is::<()>(<World>::cut_after(a0, a1)) }
fn f587(a0: &World) { is::<bool>(<World>::stopped(a0)) }
fn f588(a0: &World, a1: impl std::ops::FnOnce(&mut Faults)) { is::<()>(<World>::faults(a0, a1)) }
fn f589(a0: &World, a1: impl std::convert::AsRef<std::path::Path>) { is::<()>(<World>::fail_writeback(a0, a1)) }
fn f590(a0: &World, a1: impl std::convert::AsRef<std::path::Path>) { is::<Option<Vec<u8>>>(<World>::read_file(a0, a1)) }
fn f591(a0: &World, a1: impl std::convert::AsRef<std::path::Path>) { is::<Option<Vec<u8>>>(<World>::durable_file(a0, a1)) }
fn f592(a0: &World, a1: impl std::convert::AsRef<std::path::Path>, a2: impl Into<Vec<u8>>) { is::<()>(<World>::write_file_durably(a0, a1, a2)) }
fn f593(a0: &World, a1: impl std::convert::AsRef<std::path::Path>) { is::<()>(<World>::make_dir_durably(a0, a1)) }
fn f594(a0: &World, a1: std::net::SocketAddr) { is::<SimSocket>(<World>::connect(a0, a1)) }
fn f595(a0: &World, a1: impl std::convert::AsRef<std::path::Path>) { is::<Vec<String>>(<World>::list(a0, a1)) }
fn f596() where World: Clone {}
fn f597(it: &Effect) { match it { Effect::Fail { 0: a0 } => { is::<&Errno>(a0); } Effect::Short { 0: a0 } => { is::<&u32>(a0); } Effect::DelayUs { 0: a0 } => { is::<&u64>(a0); } } }
fn f598() where Effect: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f599(it: &Faults) { match it { Faults { order, short_write_per_mille, short_read_per_mille, eintr_per_mille, eagain_per_mille, space_bytes, write_us, fdatasync_us, other_us, queue_max, is_resident, files_max, .. } => { is::<&Order>(order); is::<&u32>(short_write_per_mille); is::<&u32>(short_read_per_mille); is::<&u32>(eintr_per_mille); is::<&u32>(eagain_per_mille); is::<&Option<u64>>(space_bytes); is::<&u64>(write_us); is::<&u64>(fdatasync_us); is::<&u64>(other_us); is::<&usize>(queue_max); is::<&bool>(is_resident); is::<&usize>(files_max); } } }
fn f600(a0: &mut Faults, a1: On, a2: &str, a3: u32, a4: Effect) { is::<()>(<Faults>::plan(a0, a1, a2, a3, a4)) }
fn f601(a0: &mut Faults, a1: &str, a2: u32, a3: Errno) { is::<()>(<Faults>::fail_write(a0, a1, a2, a3)) }
fn f602(a0: &mut Faults, a1: &str, a2: u32, a3: Errno) { is::<()>(<Faults>::fail_fdatasync(a0, a1, a2, a3)) }
fn f603(a0: &mut Faults, a1: &str, a2: &[u32]) { is::<()>(<Faults>::script_writes(a0, a1, a2)) }
fn f604(a0: &mut Faults, a1: &str, a2: u32, a3: u64) { is::<()>(<Faults>::stall_fdatasync(a0, a1, a2, a3)) }
fn f605(a0: &mut Faults, a1: &str) { is::<()>(<Faults>::deny(a0, a1)) }
fn f606(a0: &mut Faults) { is::<()>(<Faults>::forget_plans(a0)) }
fn f607() where Faults: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f608(it: &On) { match it { On::Open => {} On::Read => {} On::Write => {} On::Fdatasync => {} On::SyncFs => {} On::SyncDir => {} On::Truncate => {} On::Allocate => {} On::Rename => {} On::Unlink => {} On::CreateDir => {} } }
fn f609() where On: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f610(it: &Order) { match it { Order::Fifo => {} Order::Shuffled => {} } }
fn f611() where Order: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f612() { is::<&u64>(&ringlog::io::sim::SECTOR_BYTES) }
fn f613() { is::<&usize>(&ringlog::io::sim::SOCKET_BYTES) }
fn f614(it: &Prng) { match it { Prng { .. } => {  } } }
fn f615(a0: u64) { is::<Prng>(<Prng>::new(a0)) }
fn f616(a0: &mut Prng) { is::<u64>(<Prng>::draw(a0)) }
fn f617(a0: &mut Prng, a1: u64) { is::<u64>(<Prng>::below(a0, a1)) }
fn f618(a0: &mut Prng, a1: u32) { is::<bool>(<Prng>::per_mille(a0, a1)) }
fn f619(a0: &mut Prng) { is::<bool>(<Prng>::coin(a0)) }
fn f620(a0: &mut Prng, a1: usize) { is::<usize>(<Prng>::share(a0, a1)) }
fn f621(a0: &mut Prng) { is::<u32>(<Prng>::chance(a0)) }
fn f622<T>(a0: &mut Prng, a1: &mut [T]) { is::<()>(<Prng>::shuffle::<T>(a0, a1)) }
fn f623() where Prng: Clone + Send + Sync + std::fmt::Debug {}
fn f624(it: &SyscallIo) { match it { SyscallIo { .. } => {  } } }
fn f625(a0: SyscallOptions) { is::<std::result::Result<SyscallIo, Errno>>(<SyscallIo>::new(a0)) }
fn f626() where SyscallIo: ringlog::io::Io {}
fn f627(it: &SyscallOptions) { match it { SyscallOptions { ops_max, workers_max, pipes_max } => { is::<&usize>(ops_max); is::<&usize>(workers_max); is::<&usize>(pipes_max); } } }
fn f628(a0: usize) { is::<SyscallOptions>(<SyscallOptions>::for_sockets(a0)) }
fn f629() { is::<SyscallOptions>(<SyscallOptions>::inline()) }
fn f630() where SyscallOptions: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f631(it: &UringIo) { match it { UringIo { .. } => {  } } }
fn f632(a0: UringOptions, a1: usize, a2: u64) { is::<std::result::Result<UringIo, SetupError>>(<UringIo>::for_sockets(a0, a1, a2)) }
fn f633(a0: UringOptions) { is::<std::result::Result<UringIo, SetupError>>(<UringIo>::new(a0)) }
fn f634(a0: &mut UringIo) { is::<()>(<UringIo>::enable_busy_poll(a0)) }
fn f635(a0: &UringIo) { is::<ringlog::io::setup::Flags>(<UringIo>::flags(a0)) }
fn f636(a0: &UringIo) { is::<u32>(<UringIo>::entries(a0)) }
fn f637(a0: &mut UringIo, a1: &Arena) { is::<std::result::Result<(), String>>(<UringIo>::register_arena(a0, a1)) }
fn f638(a0: &UringIo) { is::<u64>(<UringIo>::fixed_transfers(a0)) }
fn f639(a0: &mut UringIo) { is::<()>(<UringIo>::poll_busily(a0)) }
fn f640() where UringIo: ringlog::io::Io {}
fn f641(it: &UringOptions) { match it { UringOptions { entries, fixed_files_max, iowq_max, write_path, pinned_bytes_max, pipes_max } => { is::<&u32>(entries); is::<&u32>(fixed_files_max); is::<&[u32; 2]>(iowq_max); is::<&WritePath>(write_path); is::<&usize>(pinned_bytes_max); is::<&usize>(pipes_max); } } }
fn f642() where UringOptions: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f643(it: &WritePath) { match it { WritePath::Ring => {} WritePath::Direct => {} } }
fn f644() where WritePath: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f645() { is::<&u32>(&ringlog::io::setup::ENTRIES_MIN) }
fn f646() { is::<&Version>(&ringlog::io::setup::KERNEL_MIN) }
fn f647(it: &Made) { match it { Made { uring, flags } => { is::<&_>(uring); is::<&ringlog::io::setup::Flags>(flags); } } }
fn f648() where Made: Send + Sync {}
fn f649(it: &RingSize) { match it { RingSize { entries, completions } => { is::<&u32>(entries); is::<&u32>(completions); } } }
fn f650(a0: u32) { is::<RingSize>(<RingSize>::of(a0)) }
fn f651(a0: u32, a1: u32) { is::<RingSize>(<RingSize>::with_completions(a0, a1)) }
fn f652(a0: RingSize) { is::<u64>(<RingSize>::bytes(a0)) }
fn f653(a0: RingSize, a1: u64) { is::<RingSize>(<RingSize>::within(a0, a1)) }
fn f654() where RingSize: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f655(it: &SetupError) { match it { SetupError::TooOld { running } => { is::<&Version>(running); } SetupError::Forbidden { why } => { is::<&String>(why); } SetupError::Memlock { limit, need } => { is::<&Option<u64>>(limit); is::<&u64>(need); } SetupError::Failed { 0: a0 } => { is::<&Errno>(a0); } } }
fn f656() where SetupError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f657(it: &Flag) { match it { Flag::NoSqarray => {} Flag::DeferTaskrun => {} Flag::SingleIssuer => {} Flag::CoopTaskrun => {} Flag::SubmitAll => {} Flag::CqSize => {} } }
fn f658() { is::<[Flag; 6]>(<Flag>::ALL) }
fn f659(a0: Flag) { is::<&'static str>(<Flag>::name(a0)) }
fn f660(a0: Flag) { is::<Version>(<Flag>::since(a0)) }
fn f661() where Flag: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f662(it: &ringlog::io::setup::Flags) { match it { ringlog::io::setup::Flags { .. } => {  } } }
fn f663(a0: ringlog::io::setup::Flags, a1: Flag) { is::<bool>(<ringlog::io::setup::Flags>::has(a0, a1)) }
fn f664(a0: ringlog::io::setup::Flags) { is::<Vec<&'static str>>(<ringlog::io::setup::Flags>::names(a0)) }
fn f665() where ringlog::io::setup::Flags: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f666(a0: u32) { is::<std::result::Result<Made, SetupError>>(ringlog::io::setup::make(a0)) }
fn f667(a0: RingSize) { is::<std::result::Result<Made, SetupError>>(ringlog::io::setup::make_sized(a0)) }
fn f668<R>(a0: impl std::ops::FnMut(ringlog::io::setup::Flags) -> std::result::Result<R, Errno>) { is::<std::result::Result<(R, ringlog::io::setup::Flags), Errno>>(ringlog::io::setup::negotiate_flags::<R>(a0)) }
fn f669(a0: u32) { is::<u64>(ringlog::io::setup::ring_bytes(a0)) }
fn f670(it: &AckTimes) { match it { AckTimes { staged, submitted, written, settled } => { is::<&Micros>(staged); is::<&Micros>(submitted); is::<&Micros>(written); is::<&Micros>(settled); } } }
fn f671() where AckTimes: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f672(it: &ringlog::log::Ack) { match it { ringlog::log::Ack { waiter, base_offset, level, result, stamps } => { is::<&Waiter>(waiter); is::<&Offset>(base_offset); is::<&AckLevel>(level); is::<&std::result::Result<(), AckError>>(result); is::<&AckTimes>(stamps); } } }
fn f673() where ringlog::log::Ack: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f674(it: &Waiter) { match it { Waiter { 0: a0 } => { is::<&u64>(a0); } } }
fn f675() where Waiter: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f676(it: &AppendBatches) { match it { AppendBatches { .. } => {  } } }
fn f677(a0: Slice, a1: Summaries) { is::<AppendBatches>(<AppendBatches>::new(a0, a1)) }
fn f678(a0: Slice) { is::<std::result::Result<AppendBatches, BatchError>>(<AppendBatches>::from_headers(a0)) }
fn f679(a0: &AppendBatches) { is::<usize>(<AppendBatches>::len(a0)) }
fn f680(a0: &AppendBatches) { is::<bool>(<AppendBatches>::is_empty(a0)) }
fn f681(a0: &AppendBatches) { is::<&Summaries>(<AppendBatches>::summaries(a0)) }
fn f682() where AppendBatches: std::fmt::Debug {}
fn f683(it: &BatchSummary) { match it { BatchSummary { len, records, last_offset_delta, max_timestamp, producer_id, producer_epoch, base_sequence, transactional } => { is::<&u32>(len); is::<&u32>(records); is::<&u32>(last_offset_delta); is::<&ringlog::types::WallMs>(max_timestamp); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(base_sequence); is::<&bool>(transactional); } } }
fn f684(a0: &BatchHeader) { is::<Option<BatchSummary>>(<BatchSummary>::of(a0)) }
fn f685() where BatchSummary: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f686(it: &Summaries) { match it { Summaries { .. } => {  } } }
fn f687(a0: &mut Summaries, a1: BatchSummary) { is::<()>(<Summaries>::push(a0, a1)) }
fn f688(a0: &Summaries) { is::<usize>(<Summaries>::len(a0)) }
fn f689(a0: &Summaries) { is::<bool>(<Summaries>::is_empty(a0)) }
fn f690(a0: &Summaries) { is::<std::slice::Iter<'_, BatchSummary>>(<Summaries>::iter(a0)) }
fn f691() where Summaries: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f692(it: &LogConfig) { match it { LogConfig { segment_bytes, segment_index_bytes, index_interval_bytes, segment_ms, segment_jitter_ms, max_message_bytes, flush, flush_method, may_change_flush_method, direct, prealloc, grows_durably, tail_bytes_max, compacted, deletes, retention_ms, retention_bytes, tiering, file_delete_delay_ms, max_compaction_lag_ms, producer_expiration_ms, producer_check_interval_ms, group_bytes_max, writes_in_flight_max, unsettled_bytes_max, tail_batches_max, sealed_files_max, cut_bytes_max, index_cache_bytes_max } => { is::<&u64>(segment_bytes); is::<&usize>(segment_index_bytes); is::<&u32>(index_interval_bytes); is::<&i64>(segment_ms); is::<&i64>(segment_jitter_ms); is::<&usize>(max_message_bytes); is::<&FlushPolicy>(flush); is::<&FlushMethod>(flush_method); is::<&bool>(may_change_flush_method); is::<&bool>(direct); is::<&Prealloc>(prealloc); is::<&bool>(grows_durably); is::<&usize>(tail_bytes_max); is::<&bool>(compacted); is::<&bool>(deletes); is::<&i64>(retention_ms); is::<&i64>(retention_bytes); is::<&TieringConfig>(tiering); is::<&i64>(file_delete_delay_ms); is::<&i64>(max_compaction_lag_ms); is::<&i64>(producer_expiration_ms); is::<&u64>(producer_check_interval_ms); is::<&usize>(group_bytes_max); is::<&usize>(writes_in_flight_max); is::<&u64>(unsettled_bytes_max); is::<&usize>(tail_batches_max); is::<&usize>(sealed_files_max); is::<&u64>(cut_bytes_max); is::<&usize>(index_cache_bytes_max); } } }
fn f693() where LogConfig: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f694(it: &CreateError) { match it { CreateError::Exists { path } => { is::<&std::path::PathBuf>(path); } CreateError::Io { what, path, errno } => { is::<&&'static str>(what); is::<&std::path::PathBuf>(path); is::<&Errno>(errno); } } }
fn f695() where CreateError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f696() where DataDirError: From<CreateError> {}
fn f697() { is::<&&str>(&ringlog::log::METADATA_NAME) }
fn f698<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path, a2: uuid::Uuid, a3: i32) { is::<std::result::Result<(), CreateError>>(ringlog::log::create::<I>(a0, a1, a2, a3)) }
fn f699<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &[std::path::PathBuf], a2: uuid::Uuid, a3: i32) { is::<std::result::Result<(), CreateError>>(ringlog::log::create_many::<I>(a0, a1, a2, a3)) }
fn f700<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path) { is::<std::result::Result<bool, Errno>>(ringlog::log::is_incomplete_dir::<I>(a0, a1)) }
fn f701(it: &Damage) { match it { Damage { pos, end_pos, first, next, reason } => { is::<&u64>(pos); is::<&u64>(end_pos); is::<&Offset>(first); is::<&Offset>(next); is::<&CutReason>(reason); } } }
fn f702() where Damage: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f703(it: &Checkpoint) { match it { Checkpoint::RecoveryPoint => {} Checkpoint::LogStart => {} Checkpoint::Replication => {} Checkpoint::Cleaner => {} } }
fn f704() { is::<[Checkpoint; 4]>(<Checkpoint>::ALL) }
fn f705(a0: Checkpoint) { is::<&'static str>(<Checkpoint>::file_name(a0)) }
fn f706(a0: Checkpoint, a1: bool) { is::<bool>(<Checkpoint>::is_derived(a0, a1)) }
fn f707() where Checkpoint: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f708(it: ringlog::log::datadir::CheckpointOffsets) { is::<std::collections::BTreeMap<(String, i32), Offset>>(it) }
fn f709(it: &DataDir) { match it { DataDir { .. } => {  } } }
fn f710(a0: impl Into<std::path::PathBuf>) { is::<DataDir>(<DataDir>::new(a0)) }
fn f711(a0: &DataDir) { is::<&std::path::Path>(<DataDir>::path(a0)) }
fn f712(a0: &DataDir, a1: &str, a2: i32) { is::<std::path::PathBuf>(<DataDir>::log_dir(a0, a1, a2)) }
fn f713<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<std::result::Result<Vec<ringlog::log::datadir::LogDir>, DataDirError>>(<DataDir>::scan::<I>(a0, a1)) }
fn f714<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<std::result::Result<(Vec<ringlog::log::datadir::LogDir>, Vec<std::path::PathBuf>), DataDirError>>(<DataDir>::scan_all::<I>(a0, a1)) }
fn f715<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: &str, a3: i32, a4: &std::path::Path) { is::<std::result::Result<std::path::PathBuf, DataDirError>>(<DataDir>::set_aside::<I>(a0, a1, a2, a3, a4)) }
fn f716<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<std::result::Result<(), DataDirError>>(<DataDir>::sync::<I>(a0, a1)) }
fn f717<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<bool>(<DataDir>::has_clean_marker::<I>(a0, a1)) }
fn f718<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<std::result::Result<bool, DataDirError>>(<DataDir>::take_clean_marker::<I>(a0, a1)) }
fn f719<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<std::result::Result<(), DataDirError>>(<DataDir>::write_clean_marker::<I>(a0, a1)) }
fn f720<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: Checkpoint) { is::<std::result::Result<ringlog::log::datadir::CheckpointOffsets, DataDirError>>(<DataDir>::read_checkpoint::<I>(a0, a1, a2)) }
fn f721<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<std::result::Result<(), DataDirError>>(<DataDir>::make_checkpoints::<I>(a0, a1)) }
fn f722<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: Checkpoint, a3: &ringlog::log::datadir::CheckpointOffsets) { is::<std::result::Result<(), DataDirError>>(<DataDir>::replace_checkpoint::<I>(a0, a1, a2, a3)) }
fn f723<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<std::result::Result<Option<MetaProperties>, DataDirError>>(<DataDir>::read_meta::<I>(a0, a1)) }
fn f724<I: ringlog::io::Io>(a0: &DataDir, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: &MetaProperties, a3: &str) { is::<std::result::Result<(), DataDirError>>(<DataDir>::write_meta::<I>(a0, a1, a2, a3)) }
fn f725() where DataDir: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f726(it: &DataDirError) { match it { DataDirError::Io { what, path, errno } => { is::<&&'static str>(what); is::<&std::path::PathBuf>(path); is::<&Errno>(errno); } DataDirError::Foreign { path, error } => { is::<&std::path::PathBuf>(path); is::<&DirError>(error); } DataDirError::Twice { path, other } => { is::<&std::path::PathBuf>(path); is::<&std::path::PathBuf>(other); } DataDirError::Exists { path } => { is::<&std::path::PathBuf>(path); } DataDirError::Text { path, error, remedy } => { is::<&std::path::PathBuf>(path); is::<&TextError>(error); is::<&&'static str>(remedy); } } }
fn f727(a0: &DataDirError) { is::<bool>(<DataDirError>::is_storage_failure(a0)) }
fn f728(a0: &DataDirError) { is::<bool>(<DataDirError>::is_of_process(a0)) }
fn f729(a0: &DataDirError) { is::<Option<Errno>>(<DataDirError>::errno(a0)) }
fn f730(a0: &DataDirError) { is::<bool>(<DataDirError>::is_no_space(a0)) }
fn f731(a0: &DataDirError) { is::<bool>(<DataDirError>::is_of_storage(a0)) }
fn f732() where DataDirError: Clone + Eq + From<CreateError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f733() { is::<&&str>(&ringlog::log::datadir::META) }
fn f734(it: &ringlog::log::datadir::LogDir) { match it { ringlog::log::datadir::LogDir { topic, partition, path, state } => { is::<&String>(topic); is::<&i32>(partition); is::<&std::path::PathBuf>(path); is::<&DirState>(state); } } }
fn f735() where ringlog::log::datadir::LogDir: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f736<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path) { is::<bool>(ringlog::log::datadir::holds_log::<I>(a0, a1)) }
fn f737(a0: &'static str, a1: &std::path::Path) { is::<_>(ringlog::log::datadir::io(a0, a1)) }
fn f738(it: &AckError) { match it { AckError::Poisoned => {} AckError::NoSpace => {} AckError::NoDescriptors => {} AckError::NoMemory => {} AckError::Closed => {} AckError::StartNotSaved => {} } }
fn f739() where AckError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f740(it: &AppendError) { match it { AppendError::Poisoned => {} AppendError::NoSpace => {} AppendError::NoDescriptors => {} AppendError::NoMemory => {} AppendError::ReadOnly => {} AppendError::Fenced => {} AppendError::RemoteLag => {} AppendError::Closing => {} AppendError::Backpressure => {} AppendError::TooLarge { len, len_max } => { is::<&usize>(len); is::<&usize>(len_max); } AppendError::PastSegment { len, len_max } => { is::<&u64>(len); is::<&u64>(len_max); } AppendError::TooManyOffsets { offsets } => { is::<&i64>(offsets); } AppendError::OffsetsExhausted => {} AppendError::StaleEpoch { producer_id, producer_epoch, current } => { is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i16>(current); } AppendError::OutOfOrder { producer_id, producer_epoch, first, next, is_current } => { is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(first); is::<&i32>(next); is::<&bool>(is_current); } AppendError::MixedRepeats => {} AppendError::Transaction { producer_id, open } => { is::<&i64>(producer_id); is::<&bool>(open); } } }
fn f741() where AppendError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f742(it: &HeldFile) { match it { HeldFile { .. } => {  } } }
fn f743(a0: FileId) { is::<HeldFile>(<HeldFile>::new(a0)) }
fn f744(a0: FileId, a1: bool) { is::<HeldFile>(<HeldFile>::opened(a0, a1)) }
fn f745(a0: &HeldFile) { is::<bool>(<HeldFile>::is_direct(a0)) }
fn f746(a0: &HeldFile) { is::<FileId>(<HeldFile>::id(a0)) }
fn f747() where HeldFile: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f748(it: &PartitionState) { match it { PartitionState::Open => {} PartitionState::ReadOnly => {} PartitionState::NoSpace => {} PartitionState::Poisoned { path, pos, errno } => { is::<&std::path::PathBuf>(path); is::<&u64>(pos); is::<&Errno>(errno); } } }
fn f749() where PartitionState: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f750(it: &AbortedList) { match it { AbortedList { transactions, next, known_to } => { is::<&Vec<AbortedTxn>>(transactions); is::<&Offset>(next); is::<&Offset>(known_to); } } }
fn f751() where AbortedList: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f752(it: &AbortedLookup) { match it { AbortedLookup { .. } => {  } } }
fn f753(a0: Offset) { is::<AbortedLookup>(<AbortedLookup>::new(a0)) }
fn f754(a0: &mut AbortedLookup, a1: &mut Partition, a2: std::result::Result<FileId, Errno>) { is::<()>(<AbortedLookup>::opened(a0, a1, a2)) }
fn f755(a0: &mut AbortedLookup, a1: &mut Partition, a2: Option<&[u8]>) { is::<LookupStep<std::result::Result<AbortedList, LostIndex>>>(<AbortedLookup>::step(a0, a1, a2)) }
fn f756() where AbortedLookup: Send + Sync + std::fmt::Debug {}
fn f757(it: &LostIndex) { match it { LostIndex { path } => { is::<&std::path::PathBuf>(path); } } }
fn f758() where LostIndex: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f759(it: &FileRange) { match it { FileRange { file, pos, len, first_batch_len, at_end, segment } => { is::<&HeldFile>(file); is::<&u64>(pos); is::<&u64>(len); is::<&u32>(first_batch_len); is::<&bool>(at_end); is::<&Offset>(segment); } } }
fn f760() where FileRange: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f761(it: &Located) { match it { Located::Range { 0: a0 } => { is::<&FileRange>(a0); } Located::AtEnd => {} Located::NoRoom => {} Located::OutOfRange { start, end } => { is::<&Offset>(start); is::<&Offset>(end); } Located::Corrupt { path, pos, first, next } => { is::<&std::path::PathBuf>(path); is::<&u64>(pos); is::<&Offset>(first); is::<&Offset>(next); } } }
fn f762() where Located: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f763(it: &OffsetLookup) { match it { OffsetLookup { .. } => {  } } }
fn f764(a0: Offset, a1: u32, a2: bool) { is::<OffsetLookup>(<OffsetLookup>::new(a0, a1, a2)) }
fn f765(a0: OffsetLookup, a1: View) { is::<OffsetLookup>(<OffsetLookup>::with_view(a0, a1)) }
fn f766(a0: &mut OffsetLookup, a1: &mut Partition, a2: std::result::Result<FileId, Errno>) { is::<()>(<OffsetLookup>::opened(a0, a1, a2)) }
fn f767(a0: &mut OffsetLookup, a1: &mut Partition, a2: Option<&[u8]>) { is::<LookupStep<Located>>(<OffsetLookup>::step(a0, a1, a2)) }
fn f768() where OffsetLookup: Send + Sync + std::fmt::Debug {}
fn f769(it: &TimeLookup) { match it { TimeLookup { .. } => {  } } }
fn f770(a0: TimeQuery, a1: View) { is::<TimeLookup>(<TimeLookup>::new(a0, a1)) }
fn f771(a0: &mut TimeLookup, a1: &mut Partition, a2: std::result::Result<FileId, Errno>) { is::<()>(<TimeLookup>::opened(a0, a1, a2)) }
fn f772(a0: &mut TimeLookup, a1: &mut Partition, a2: Option<&[u8]>) { is::<LookupStep<Option<TimeMatch>>>(<TimeLookup>::step(a0, a1, a2)) }
fn f773() where TimeLookup: Send + Sync + std::fmt::Debug {}
fn f774(it: &TimeMatch) { match it { TimeMatch { offset, timestamp, leader_epoch } => { is::<&Offset>(offset); is::<&ringlog::types::WallMs>(timestamp); is::<&i32>(leader_epoch); } } }
fn f775() where TimeMatch: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f776(it: &TimeQuery) { match it { TimeQuery::AtOrAfter { 0: a0 } => { is::<&ringlog::types::WallMs>(a0); } TimeQuery::Max => {} } }
fn f777() where TimeQuery: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f778(it: &CommittedLookup) { match it { CommittedLookup { .. } => {  } } }
fn f779(a0: Offset, a1: u32, a2: bool) { is::<CommittedLookup>(<CommittedLookup>::new(a0, a1, a2)) }
fn f780(a0: &CommittedLookup) { is::<&[AbortedTxn]>(<CommittedLookup>::aborted(a0)) }
fn f781(a0: &mut CommittedLookup, a1: &mut Partition, a2: std::result::Result<FileId, Errno>) { is::<()>(<CommittedLookup>::opened(a0, a1, a2)) }
fn f782(a0: &mut CommittedLookup, a1: &mut Partition, a2: Option<&[u8]>) { is::<LookupStep<std::result::Result<Located, LostIndex>>>(<CommittedLookup>::step(a0, a1, a2)) }
fn f783() where CommittedLookup: Send + Sync + std::fmt::Debug {}
fn f784(it: &View) { match it { View::Uncommitted => {} View::Committed => {} } }
fn f785() where View: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f786<T>(it: &LookupStep<T>) { match it { LookupStep::Read { file, pos, max } => { is::<&FileId>(file); is::<&u64>(pos); is::<&u32>(max); } LookupStep::Open { path, how } => { is::<&std::path::PathBuf>(path); is::<&OpenHow>(how); } LookupStep::Ready { 0: a0 } => { is::<&T>(a0); } LookupStep::Failed { path, errno } => { is::<&std::path::PathBuf>(path); is::<&Errno>(errno); } } }
fn f787<T, U>(a0: LookupStep<T>) { is::<std::result::Result<T, LookupStep<U>>>(<LookupStep<T>>::ready::<U>(a0)) }
fn f788(it: &LocalTag) { match it { LocalTag { 0: a0 } => { is::<&u32>(a0); } } }
fn f789() where LocalTag: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f790(it: &OpSink) { match it { OpSink { .. } => {  } } }
fn f791() { is::<OpSink>(<OpSink>::new()) }
fn f792(a0: &mut OpSink) { is::<_>(<OpSink>::drain(a0)) }
fn f793(a0: &OpSink) { is::<usize>(<OpSink>::len(a0)) }
fn f794(a0: &OpSink) { is::<bool>(<OpSink>::is_empty(a0)) }
fn f795() where OpSink: Default + std::fmt::Debug {}
fn f796(it: &Partition) { match it { Partition { .. } => {  } } }
fn f797(a0: &Partition) { is::<Offset>(<Partition>::log_start(a0)) }
fn f798(a0: &Partition) { is::<Offset>(<Partition>::high_watermark(a0)) }
fn f799(a0: &Partition) { is::<Offset>(<Partition>::staged_end(a0)) }
fn f800(a0: &Partition) { is::<Offset>(<Partition>::written_end(a0)) }
fn f801(a0: &Partition) { is::<Offset>(<Partition>::durable_end(a0)) }
fn f802(a0: &Partition) { is::<i32>(<Partition>::leader_epoch(a0)) }
fn f803(a0: &Partition) { is::<Offset>(<Partition>::recovery_point(a0)) }
fn f804(a0: &Partition) { is::<u64>(<Partition>::unflushed_bytes(a0)) }
fn f805(a0: &Partition) { is::<(u64, Offset)>(<Partition>::damage(a0)) }
fn f806(a0: &Partition) { is::<&PartitionState>(<Partition>::state(a0)) }
fn f807(a0: &Partition) { is::<LogCounters>(<Partition>::counters(a0)) }
fn f808(a0: &Partition) { is::<usize>(<Partition>::producers_known(a0)) }
fn f809(a0: &Partition) { is::<Vec<ProducerEntry>>(<Partition>::producers(a0)) }
fn f810(a0: &Partition) { is::<i64>(<Partition>::greatest_producer_id(a0)) }
fn f811(a0: &Partition) { is::<&LogConfig>(<Partition>::config(a0)) }
fn f812(a0: &Partition) { is::<&std::path::Path>(<Partition>::dir(a0)) }
fn f813(a0: &Partition) { is::<u64>(<Partition>::size_bytes(a0)) }
fn f814(a0: &Partition) { is::<usize>(<Partition>::index_bytes(a0)) }
fn f815(a0: &Partition) { is::<Offset>(<Partition>::first_base(a0)) }
fn f816(a0: &Partition) { is::<usize>(<Partition>::segment_count(a0)) }
fn f817(a0: &Partition) { is::<usize>(<Partition>::open_files(a0)) }
fn f818(a0: &Partition) { is::<usize>(<Partition>::files_in_use(a0)) }
fn f819(a0: &Partition) { is::<Option<Waiter>>(<Partition>::first_flush_waiter(a0)) }
fn f820(a0: &Partition) { is::<Offset>(<Partition>::last_stable(a0)) }
fn f821(a0: &Partition, a1: View) { is::<Offset>(<Partition>::end_for(a0, a1)) }
fn f822(a0: &Partition, a1: i32) { is::<Option<(i32, Offset)>>(<Partition>::end_offset_for_epoch(a0, a1)) }
fn f823(a0: &Partition) { is::<i32>(<Partition>::epoch_at_start(a0)) }
fn f824(a0: &Partition, a1: Offset, a2: i32) { is::<Option<Diverged>>(<Partition>::diverged(a0, a1, a2)) }
fn f825(a0: &mut Partition, a1: AppendBatches, a2: AckLevel, a3: Waiter, a4: Micros, a5: ringlog::types::WallMs) { is::<std::result::Result<Staged, AppendError>>(<Partition>::append(a0, a1, a2, a3, a4, a5)) }
fn f826(a0: &Partition, a1: usize) { is::<bool>(<Partition>::can_accept(a0, a1)) }
fn f827(a0: &mut Partition, a1: Micros) { is::<()>(<Partition>::close(a0, a1)) }
fn f828(a0: &mut Partition, a1: Micros) { is::<()>(<Partition>::close_without_flushing(a0, a1)) }
fn f829(a0: &Partition) { is::<bool>(<Partition>::is_closed(a0)) }
fn f830(a0: &Partition) { is::<bool>(<Partition>::closed_clean(a0)) }
fn f831(a0: &Partition) { is::<ClosedSegments>(<Partition>::closed_segments(a0)) }
fn f832(a0: &Partition) { is::<Vec<(i64, LastBatch)>>(<Partition>::last_batches(a0)) }
fn f833(a0: &mut Partition, a1: &[OldSegment]) { is::<bool>(<Partition>::hold(a0, a1)) }
fn f834(a0: &mut Partition, a1: &[OldSegment], a2: Vec<(NewSegment, FileId)>) { is::<bool>(<Partition>::exchange(a0, a1, a2)) }
fn f835(a0: &mut Partition, a1: bool) { is::<()>(<Partition>::release(a0, a1)) }
fn f836(a0: &mut Partition, a1: Waiter, a2: Micros) { is::<()>(<Partition>::flush(a0, a1, a2)) }
fn f837(a0: &mut Partition, a1: FlushPolicy, a2: Waiter, a3: Micros) { is::<()>(<Partition>::set_policy(a0, a1, a2, a3)) }
fn f838(a0: &mut Partition, a1: LogConfig) { is::<()>(<Partition>::set_config(a0, a1)) }
fn f839(a0: &mut Partition, a1: ringlog::types::WallMs) { is::<std::result::Result<Offset, AppendError>>(<Partition>::roll(a0, a1)) }
fn f840(a0: &mut Partition, a1: ringlog::types::WallMs) { is::<()>(<Partition>::retain(a0, a1)) }
fn f841(a0: &mut Partition, a1: i64, a2: Waiter, a3: Micros) { is::<std::result::Result<(), DeleteRecordsError>>(<Partition>::delete_records(a0, a1, a2, a3)) }
fn f842(a0: &mut Partition, a1: Micros) { is::<Option<Offset>>(<Partition>::start_to_save(a0, a1)) }
fn f843(a0: &mut Partition, a1: Option<Offset>, a2: Micros) { is::<()>(<Partition>::start_saved(a0, a1, a2)) }
fn f844(a0: &mut Partition) { is::<bool>(<Partition>::remove_now(a0)) }
fn f845(a0: &mut Partition, a1: usize) { is::<()>(<Partition>::close_sealed(a0, a1)) }
fn f846(a0: &mut Partition) { is::<bool>(<Partition>::close_idle(a0)) }
fn f847(a0: &mut Partition) { is::<()>(<Partition>::drop_kept_bytes(a0)) }
fn f848(a0: &Partition, a1: &FileRange) { is::<Option<Vec<Shared>>>(<Partition>::in_memory(a0, a1)) }
fn f849(a0: &mut Partition, a1: Offset, a2: u64) { is::<String>(<Partition>::file_ended(a0, a1, a2)) }
fn f850(a0: &mut Partition, a1: FileId, a2: u64) { is::<Option<String>>(<Partition>::open_file_ended(a0, a1, a2)) }
fn f851(a0: &mut Partition, a1: std::sync::Arc<Manifest>, a2: ringlog::types::WallMs) { is::<()>(<Partition>::set_remote(a0, a1, a2)) }
fn f852(a0: &Partition) { is::<&[RemoteSegment]>(<Partition>::remote_segments(a0)) }
fn f853(a0: &Partition) { is::<Offset>(<Partition>::local_start(a0)) }
fn f854(a0: &mut Partition, a1: Option<AppendRefusal>) { is::<()>(<Partition>::refuse_appends(a0, a1)) }
fn f855(a0: &Partition) { is::<CopyState>(<Partition>::to_copy(a0)) }
fn f856(a0: &Partition) { is::<_>(<Partition>::durable_prefix(a0)) }
fn f857(a0: &mut Partition, a1: i64, a2: i16) { is::<()>(<Partition>::grant(a0, a1, a2)) }
fn f858(a0: &Partition, a1: &[u8]) { is::<Option<(i64, i16)>>(<Partition>::needs_grant(a0, a1)) }
fn f859(a0: &mut Partition, a1: Marker, a2: TimestampType, a3: Waiter, a4: Micros, a5: ringlog::types::WallMs) { is::<std::result::Result<Staged, AppendError>>(<Partition>::append_marker(a0, a1, a2, a3, a4, a5)) }
fn f860(a0: &mut Partition, a1: Marker) { is::<bool>(<Partition>::skip_marker(a0, a1)) }
fn f861(a0: &mut Partition, a1: AppendBatches, a2: Waiter, a3: Micros, a4: ringlog::types::WallMs) { is::<std::result::Result<Staged, AppendError>>(<Partition>::append_unverified(a0, a1, a2, a3, a4)) }
fn f862(a0: &Partition) { is::<_>(<Partition>::open_transactions(a0)) }
fn f863(a0: &Partition) { is::<Vec<AbortedTxn>>(<Partition>::unsealed_aborted(a0)) }
fn f864(a0: &mut Partition, a1: Micros, a2: &mut OpSink) { is::<()>(<Partition>::plan(a0, a1, a2)) }
fn f865(a0: &Partition) { is::<bool>(<Partition>::has_work(a0)) }
fn f866(a0: &Partition) { is::<Micros>(<Partition>::next_deadline(a0)) }
fn f867(a0: &mut Partition, a1: LocalTag, a2: Op, a3: std::result::Result<Outcome, Errno>, a4: Micros) { is::<()>(<Partition>::on_done(a0, a1, a2, a3, a4)) }
fn f868(a0: &Partition) { is::<FlushPolicy>(<Partition>::policy(a0)) }
fn f869(a0: &mut Partition, a1: &mut Vec<ringlog::log::Ack>) { is::<()>(<Partition>::drain_acks(a0, a1)) }
fn f870(a0: &Partition) { is::<bool>(<Partition>::has_acks(a0)) }
fn f871(a0: &mut Partition, a1: Micros) { is::<()>(<Partition>::forsake(a0, a1)) }
fn f872(a0: &mut Partition) { is::<()>(<Partition>::forget_tail(a0)) }
fn f873(a0: &Partition) { is::<Option<Waiter>>(<Partition>::waits_for_flush(a0)) }
fn f874() where Partition: std::fmt::Debug {}
fn f875(it: &LogCounters) { match it { LogCounters { appends, batches, records, bytes, writes, flushes, acks, rolls, segments_ready, segments_recycled, segments_deleted, bytes_deleted, segments_from_the_future, refused, duplicates, out_of_order, producers_expired } => { is::<&u64>(appends); is::<&u64>(batches); is::<&u64>(records); is::<&u64>(bytes); is::<&u64>(writes); is::<&u64>(flushes); is::<&u64>(acks); is::<&u64>(rolls); is::<&u64>(segments_ready); is::<&u64>(segments_recycled); is::<&u64>(segments_deleted); is::<&u64>(bytes_deleted); is::<&u64>(segments_from_the_future); is::<&u64>(refused); is::<&u64>(duplicates); is::<&u64>(out_of_order); is::<&u64>(producers_expired); } } }
fn f876() where LogCounters: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f877(it: &Staged) { match it { Staged { base_offset, last_offset, repeats } => { is::<&Offset>(base_offset); is::<&Offset>(last_offset); is::<&Option<ringlog::types::WallMs>>(repeats); } } }
fn f878() where Staged: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f879(it: &ClosedSegments) { match it { ClosedSegments { segments, ends, is_unsound } => { is::<&Vec<CleanerSegment>>(segments); is::<&CleanerOffsets>(ends); is::<&bool>(is_unsound); } } }
fn f880() where ClosedSegments: Clone + Send + Sync + std::fmt::Debug {}
fn f881(it: &CopyState) { match it { CopyState { mode, is_compacted, has_damage, is_swapping, log_start, local_start, epochs, sealed, tail, staged_end, unsealed_bytes, uncopied_since } => { is::<&TieringMode>(mode); is::<&bool>(is_compacted); is::<&bool>(has_damage); is::<&bool>(is_swapping); is::<&i64>(log_start); is::<&i64>(local_start); is::<&Vec<EpochStart>>(epochs); is::<&Vec<LocalSegment>>(sealed); is::<&LocalSegment>(tail); is::<&i64>(staged_end); is::<&u64>(unsealed_bytes); is::<&Option<Micros>>(uncopied_since); } } }
fn f882() where CopyState: Clone + Send + Sync + std::fmt::Debug {}
fn f883(it: &LocalSegment) { match it { LocalSegment { base, end, bytes, max_timestamp, aborted, damage } => { is::<&i64>(base); is::<&i64>(end); is::<&u64>(bytes); is::<&ringlog::types::WallMs>(max_timestamp); is::<&u64>(aborted); is::<&Vec<Damage>>(damage); } } }
fn f884() where LocalSegment: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f885() { is::<&usize>(&ringlog::log::PRODUCER_WINDOW_MAX) }
fn f886(it: &Damaged) { match it { Damaged { path, damage, fault } => { is::<&std::path::PathBuf>(path); is::<&Damage>(damage); is::<&Fault>(fault); } } }
fn f887() where Damaged: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f888(it: &Fault) { match it { Fault::Batch { 0: a0 } => { is::<&BatchError>(a0); } Fault::CutShort { have, need } => { is::<&u64>(have); is::<&u64>(need); } Fault::OffsetBack { expected, found } => { is::<&Offset>(expected); is::<&i64>(found); } Fault::OffsetAhead { last, next } => { is::<&i64>(last); is::<&i64>(next); } Fault::OffsetRange { base, found } => { is::<&Offset>(base); is::<&i64>(found); } Fault::Gap { end } => { is::<&Offset>(end); } Fault::Behind => {} Fault::BeforeStart { log_start } => { is::<&Offset>(log_start); } Fault::Stray => {} Fault::Missing => {} Fault::Recorded { 0: a0 } => { is::<&CutReason>(a0); } } }
fn f889() where Fault: Clone + Copy + Eq + From<BatchError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f890(it: &OpenError) { match it { OpenError::Io { what, path, errno } => { is::<&&'static str>(what); is::<&std::path::PathBuf>(path); is::<&Errno>(errno); } OpenError::Swap { path, pos, fault } => { is::<&std::path::PathBuf>(path); is::<&u64>(pos); is::<&Fault>(fault); } OpenError::Manifest { path, why } => { is::<&std::path::PathBuf>(path); is::<&String>(why); } OpenError::BehindRemote { dir, end, copied_end } => { is::<&std::path::PathBuf>(dir); is::<&Offset>(end); is::<&Offset>(copied_end); } } }
fn f891() where OpenError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f892(it: &OpenParams) { match it { OpenParams { config, clean, recovery_point, log_start, unflushed_max } => { is::<&LogConfig>(config); is::<&bool>(clean); is::<&Option<Offset>>(recovery_point); is::<&Option<Offset>>(log_start); is::<&Option<u64>>(unflushed_max); } } }
fn f893(a0: LogConfig) { is::<OpenParams>(<OpenParams>::unknown(a0)) }
fn f894() where OpenParams: Clone + Send + Sync + std::fmt::Debug {}
fn f895(it: &OpenReport) { match it { OpenReport { segments, scanned_bytes, log_bytes, ready_bytes, cuts, damage, shrunk, epoch_rose, rebuilt, aside_full, read_only, took } => { is::<&usize>(segments); is::<&u64>(scanned_bytes); is::<&u64>(log_bytes); is::<&u64>(ready_bytes); is::<&Vec<ringlog::log::Cut>>(cuts); is::<&Vec<Damaged>>(damage); is::<&Option<(Offset, Offset)>>(shrunk); is::<&Option<i32>>(epoch_rose); is::<&usize>(rebuilt); is::<&bool>(aside_full); is::<&bool>(read_only); is::<&Micros>(took); } } }
fn f896() where OpenReport: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f897(it: &ringlog::log::Cut) { match it { ringlog::log::Cut { path, pos, bytes, fault, side_file } => { is::<&std::path::PathBuf>(path); is::<&u64>(pos); is::<&u64>(bytes); is::<&Fault>(fault); is::<&Option<std::path::PathBuf>>(side_file); } } }
fn f898() where ringlog::log::Cut: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f899(it: &Shown) { match it { Shown::Durable => {} Shown::Written => {} } }
fn f900() where Shown: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f901<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path, a2: &OpenParams, a3: &Pool) { is::<std::result::Result<(Partition, OpenReport), OpenError>>(ringlog::log::open::<I>(a0, a1, a2, a3)) }
fn f902<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &std::path::Path, a2: &OpenParams, a3: Shown, a4: &Pool) { is::<std::result::Result<(Partition, OpenReport), OpenError>>(ringlog::log::open_shown::<I>(a0, a1, a2, a3, a4)) }
fn f903(it: &AppendRefusal) { match it { AppendRefusal::Fenced => {} AppendRefusal::Lag => {} } }
fn f904() where AppendRefusal: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f905(it: &DeleteRecordsError) { match it { DeleteRecordsError::Policy => {} DeleteRecordsError::OutOfRange { before, start, high_watermark } => { is::<&i64>(before); is::<&Offset>(start); is::<&Offset>(high_watermark); } DeleteRecordsError::ReadOnly => {} DeleteRecordsError::Closing => {} } }
fn f906() where DeleteRecordsError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f907(it: &Diverged) { match it { Diverged { epoch, end, unknown } => { is::<&i32>(epoch); is::<&Offset>(end); is::<&bool>(unknown); } } }
fn f908() where Diverged: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f909(it: &AckCondition) { match it { AckCondition::Staged => {} AckCondition::Written => {} AckCondition::Bounded => {} AckCondition::Durable => {} } }
fn f910() where AckCondition: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f911(it: &Exposure) { match it { Exposure { bytes, records, oldest_ack } => { is::<&u64>(bytes); is::<&u64>(records); is::<&Micros>(oldest_ack); } } }
fn f912() where Exposure: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f913(a0: AckLevel, a1: FlushPolicy) { is::<AckCondition>(ringlog::policy::ack::answer(a0, a1)) }
fn f914(a0: FlushPolicy, a1: &Exposure, a2: Micros) { is::<bool>(ringlog::policy::ack::within_bound(a0, a1, a2)) }
fn f915(a0: u64, a1: u64, a2: u64) { is::<bool>(ringlog::policy::admit::fits(a0, a1, a2)) }
fn f916(it: &Cleanable) { match it { Cleanable { first_dirty, end, clean_bytes, dirty_bytes } => { is::<&i64>(first_dirty); is::<&i64>(end); is::<&u64>(clean_bytes); is::<&u64>(dirty_bytes); } } }
fn f917(a0: &Cleanable) { is::<u32>(<Cleanable>::dirty_millionths(a0)) }
fn f918(a0: &Cleanable, a1: &CompactionConfig, a2: Option<i64>, a3: i64) { is::<bool>(<Cleanable>::is_due(a0, a1, a2, a3)) }
fn f919() where Cleanable: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f920(it: &CleanerOffsets) { match it { CleanerOffsets { start, end, last_stable, growing, clean_to } => { is::<&i64>(start); is::<&i64>(end); is::<&i64>(last_stable); is::<&i64>(growing); is::<&Option<i64>>(clean_to); } } }
fn f921() where CleanerOffsets: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f922(it: &CleanerSegment) { match it { CleanerSegment { base, bytes, newest_ms } => { is::<&i64>(base); is::<&u64>(bytes); is::<&i64>(newest_ms); } } }
fn f923() where CleanerSegment: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f924(it: &CompactionConfig) { match it { CompactionConfig { dirty_millionths, lag_min_ms, lag_max_ms, delete_retention_ms } => { is::<&u32>(dirty_millionths); is::<&i64>(lag_min_ms); is::<&i64>(lag_max_ms); is::<&i64>(delete_retention_ms); } } }
fn f925() where CompactionConfig: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f926(a0: &[CleanerSegment], a1: &CleanerOffsets, a2: &CompactionConfig, a3: i64) { is::<Cleanable>(ringlog::policy::compaction::cleanable(a0, a1, a2, a3)) }
fn f927(it: &FlushDecision) { match it { FlushDecision::No => {} FlushDecision::Now => {} FlushDecision::At { 0: a0 } => { is::<&Micros>(a0); } } }
fn f928() where FlushDecision: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f929(it: &FlushMethod) { match it { FlushMethod::Fdatasync => {} FlushMethod::Dsync => {} } }
fn f930(a0: FlushMethod) { is::<&'static str>(<FlushMethod>::text(a0)) }
fn f931() where FlushMethod: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f932(it: &FlushPolicy) { match it { FlushPolicy::Os => {} FlushPolicy::Interval { 0: a0 } => { is::<&Micros>(a0); } FlushPolicy::Bytes { 0: a0 } => { is::<&u64>(a0); } FlushPolicy::Records { 0: a0 } => { is::<&u64>(a0); } FlushPolicy::RecordsOrInterval { records, time } => { is::<&u64>(records); is::<&Micros>(time); } FlushPolicy::Each => {} FlushPolicy::Group { linger } => { is::<&Micros>(linger); } FlushPolicy::Dsync => {} } }
fn f933(a0: FlushPolicy) { is::<bool>(<FlushPolicy>::promises_durable(a0)) }
fn f934(a0: FlushPolicy) { is::<bool>(<FlushPolicy>::is_bounded(a0)) }
fn f935(a0: FlushPolicy) { is::<bool>(<FlushPolicy>::bounds_time(a0)) }
fn f936(a0: FlushPolicy) { is::<String>(<FlushPolicy>::promise(a0)) }
fn f937(a0: FlushPolicy, a1: u64) { is::<Option<u64>>(<FlushPolicy>::unflushed_max(a0, a1)) }
fn f938() where FlushPolicy: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::str::FromStr {}
fn f939(it: &FlushState) { match it { FlushState { unflushed_bytes, unflushed_records, oldest_written, asked, in_flight } => { is::<&u64>(unflushed_bytes); is::<&u64>(unflushed_records); is::<&Micros>(oldest_written); is::<&bool>(asked); is::<&bool>(in_flight); } } }
fn f940() where FlushState: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f941(it: &PolicyError) { match it { PolicyError { .. } => {  } } }
fn f942() where PolicyError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f943(a0: FlushPolicy, a1: &FlushState, a2: Micros) { is::<FlushDecision>(ringlog::policy::flush::decide(a0, a1, a2)) }
fn f944(a0: FlushPolicy, a1: FlushMethod) { is::<bool>(ringlog::policy::flush::writes_durably(a0, a1)) }
fn f945(it: &GroupLimits) { match it { GroupLimits { bytes_max, slices_max } => { is::<&usize>(bytes_max); is::<&usize>(slices_max); } } }
fn f946() where GroupLimits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f947() { is::<&usize>(&ringlog::policy::group::SLICES_MAX) }
fn f948(a0: FlushPolicy, a1: usize, a2: usize, a3: bool) { is::<bool>(ringlog::policy::group::may_write(a0, a1, a2, a3)) }
fn f949(a0: FlushPolicy, a1: &GroupLimits, a2: usize, a3: usize, a4: usize) { is::<bool>(ringlog::policy::group::takes(a0, a1, a2, a3, a4)) }
fn f950(it: &Company) { match it { Company { .. } => {  } } }
fn f951(a0: &mut Company) { is::<()>(<Company>::appended(a0)) }
fn f952(a0: &mut Company, a1: Micros) { is::<()>(<Company>::flush_begins(a0, a1)) }
fn f953(a0: &mut Company, a1: u64, a2: Micros) { is::<()>(<Company>::answered(a0, a1, a2)) }
fn f954(a0: &mut Company, a1: bool, a2: Micros) { is::<Option<Micros>>(<Company>::wait_until(a0, a1, a2)) }
fn f955() where Company: Default + Send + Sync + std::fmt::Debug {}
fn f956(a0: &str, a1: u32, a2: u16) { is::<ShardId>(ringlog::policy::place::shard_of(a0, a1, a2)) }
fn f957(it: &Prealloc) { match it { Prealloc::Auto { worth_below } => { is::<&u64>(worth_below); } Prealloc::None => {} Prealloc::Fallocate => {} Prealloc::Zero => {} Prealloc::Recycle => {} } }
fn f958(a0: Prealloc, a1: FlushPolicy, a2: bool, a3: u64) { is::<Prealloc>(<Prealloc>::under(a0, a1, a2, a3)) }
fn f959(a0: bool) { is::<Prealloc>(<Prealloc>::without_zeros(a0)) }
fn f960(a0: Prealloc) { is::<&'static str>(<Prealloc>::text(a0)) }
fn f961() where Prealloc: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f962() { is::<&u64>(&ringlog::policy::ahead::WINDOW_BYTES_MAX) }
fn f963() { is::<&u64>(&ringlog::policy::ahead::WINDOW_BYTES_MIN) }
fn f964(a0: u64) { is::<u64>(ringlog::policy::ahead::window_bytes(a0)) }
fn f965(it: &Doomed) { match it { Doomed { by_start, by_size, by_age } => { is::<&usize>(by_start); is::<&usize>(by_size); is::<&usize>(by_age); } } }
fn f966(a0: &Doomed) { is::<usize>(<Doomed>::count(a0)) }
fn f967() where Doomed: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f968() { is::<&i64>(&ringlog::policy::retention::FUTURE_MS) }
fn f969(it: &LogState) { match it { LogState { start, high_watermark, now } => { is::<&i64>(start); is::<&i64>(high_watermark); is::<&ringlog::types::WallMs>(now); } } }
fn f970() where LogState: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f971(it: &Candidate) { match it { Candidate { end, size, newest, modified } => { is::<&i64>(end); is::<&u64>(size); is::<&ringlog::types::WallMs>(newest); is::<&Option<ringlog::types::WallMs>>(modified); } } }
fn f972() where Candidate: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f973(it: &RetentionDecision) { match it { RetentionDecision::Doomed { 0: a0 } => { is::<&Doomed>(a0); } RetentionDecision::AskAge { 0: a0 } => { is::<&usize>(a0); } } }
fn f974() where RetentionDecision: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f975(it: &RetentionLimits) { match it { RetentionLimits { deletes, retention_ms, retention_bytes } => { is::<&bool>(deletes); is::<&i64>(retention_ms); is::<&i64>(retention_bytes); } } }
fn f976() where RetentionLimits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f977(a0: ringlog::types::WallMs, a1: ringlog::types::WallMs) { is::<bool>(ringlog::policy::retention::is_future(a0, a1)) }
fn f978(a0: usize, a1: impl std::ops::Fn(usize) -> Candidate, a2: &RetentionLimits, a3: &LogState) { is::<RetentionDecision>(ringlog::policy::retention::judge(a0, a1, a2, a3)) }
fn f979() { is::<&u64>(&ringlog::policy::roll::COLUMN_MAX) }
fn f980(it: &Incoming) { match it { Incoming { bytes, max_timestamp, last_offset, now } => { is::<&u64>(bytes); is::<&ringlog::types::WallMs>(max_timestamp); is::<&i64>(last_offset); is::<&ringlog::types::WallMs>(now); } } }
fn f981() where Incoming: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f982(it: &RollLimits) { match it { RollLimits { segment_bytes, segment_ms, jitter_ms } => { is::<&u64>(segment_bytes); is::<&i64>(segment_ms); is::<&i64>(jitter_ms); } } }
fn f983() where RollLimits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f984(it: &RollReason) { match it { RollReason::Size => {} RollReason::Time => {} RollReason::IndexFull => {} RollReason::OffsetRange => {} } }
fn f985() where RollReason: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f986(it: &RollState) { match it { RollState { base, size, first_timestamp, created, index_full } => { is::<&i64>(base); is::<&u64>(size); is::<&Option<ringlog::types::WallMs>>(first_timestamp); is::<&ringlog::types::WallMs>(created); is::<&bool>(index_full); } } }
fn f987() where RollState: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f988(a0: u64, a1: i64, a2: i64) { is::<i64>(ringlog::policy::roll::draw_jitter(a0, a1, a2)) }
fn f989(a0: &RollState, a1: &RollLimits, a2: &Incoming) { is::<Option<RollReason>>(ringlog::policy::roll::roll(a0, a1, a2)) }
fn f990(it: &TieringConfig) { match it { TieringConfig { has_store, mode, local_retention_ms, local_retention_bytes } => { is::<&bool>(has_store); is::<&TieringMode>(mode); is::<&i64>(local_retention_ms); is::<&i64>(local_retention_bytes); } } }
fn f991() where TieringConfig: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f992(it: &TieringMode) { match it { TieringMode::Copy => {} TieringMode::Keep => {} TieringMode::Delete => {} } }
fn f993() where TieringMode: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f994(it: &Released) { match it { Released { acks, waited, bytes } => { is::<&u64>(acks); is::<&Micros>(waited); is::<&u64>(bytes); } } }
fn f995() where Released: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f996(it: &ringlog::policy::trials::Trials) { match it { ringlog::policy::trials::Trials { .. } => {  } } }
fn f997(a0: &ringlog::policy::trials::Trials) { is::<bool>(<ringlog::policy::trials::Trials>::tries_rival(a0)) }
fn f998(a0: &mut ringlog::policy::trials::Trials, a1: &Released, a2: bool, a3: Micros) { is::<Option<Verdict>>(<ringlog::policy::trials::Trials>::released(a0, a1, a2, a3)) }
fn f999() where ringlog::policy::trials::Trials: Default + Send + Sync + std::fmt::Debug {}
fn f1000(it: &Verdict) { match it { Verdict { is_rival_better, best_wait, rival_wait } => { is::<&bool>(is_rival_better); is::<&Micros>(best_wait); is::<&Micros>(rival_wait); } } }
fn f1001() where Verdict: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1002(a0: &str) { is::<Option<u64>>(ringlog::policy::units::parse_size(a0)) }
fn f1003(a0: &str) { is::<Option<Micros>>(ringlog::policy::units::parse_time(a0)) }
fn f1004(a0: u64) { is::<String>(ringlog::policy::units::show_size(a0)) }
fn f1005(a0: Micros) { is::<String>(ringlog::policy::units::show_time(a0)) }
fn f1006(it: &ConfigError) { match it { ConfigError::OutOfBounds { name, given, bounds } => { is::<&&'static str>(name); is::<&String>(given); is::<&String>(bounds); } ConfigError::NoDataDir => {} ConfigError::DataDirTwice { dir } => { is::<&std::path::PathBuf>(dir); } ConfigError::Cores { given, why, allowed } => { is::<&String>(given); is::<&String>(why); is::<&Vec<usize>>(allowed); } ConfigError::Metrics { 0: a0 } => { is::<&String>(a0); } ConfigError::Address { name, given, why } => { is::<&&'static str>(name); is::<&String>(given); is::<&String>(why); } ConfigError::TopicDefault { 0: a0 } => { is::<&String>(a0); } ConfigError::File { 0: a0 } => { is::<&String>(a0); } ConfigError::Memory { given, least } => { is::<&_>(given); is::<&_>(least); } } }
fn f1007() where ConfigError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1008() where RunError: From<ConfigError> {}
fn f1009() { is::<&&str>(&ringlog::server::config::DEFAULT_LISTEN) }
fn f1010(it: &ringlog::server::config::Config) { match it { ringlog::server::config::Config { data_dirs, listen, advertise, kafka, metrics, shards, cores, engine, flush, io, prealloc, flush_method, storage, fetch_path, cold_reads, autotune, recalibrate, write_path, busy_poll, validate, frame_bytes_max, fetch_bytes_max, in_flight_max, connections_max, shard_memory_bytes, partitions_max, cut_bytes_max, topic_defaults, checkpoint_interval, retention_check_interval, compaction_interval, compaction_memory_bytes, compaction_rate_bytes, producer_expiration, producer_check_interval, stop_timeout, allow_unlocked, .. } => { is::<&Vec<std::path::PathBuf>>(data_dirs); is::<&std::net::SocketAddr>(listen); is::<&Option<String>>(advertise); is::<&KafkaConfig>(kafka); is::<&Option<String>>(metrics); is::<&u16>(shards); is::<&Vec<usize>>(cores); is::<&EngineFlag>(engine); is::<&FlushPolicy>(flush); is::<&IoFlag>(io); is::<&PreallocFlag>(prealloc); is::<&FlushMethodFlag>(flush_method); is::<&Storage>(storage); is::<&FetchPathFlag>(fetch_path); is::<&ColdReadsFlag>(cold_reads); is::<&AutotuneFlag>(autotune); is::<&bool>(recalibrate); is::<&WritePathFlag>(write_path); is::<&BusyPollFlag>(busy_poll); is::<&ValidateFlag>(validate); is::<&usize>(frame_bytes_max); is::<&usize>(fetch_bytes_max); is::<&usize>(in_flight_max); is::<&usize>(connections_max); is::<&usize>(shard_memory_bytes); is::<&usize>(partitions_max); is::<&u64>(cut_bytes_max); is::<&std::collections::BTreeMap<String, String>>(topic_defaults); is::<&std::time::Duration>(checkpoint_interval); is::<&std::time::Duration>(retention_check_interval); is::<&std::time::Duration>(compaction_interval); is::<&usize>(compaction_memory_bytes); is::<&u64>(compaction_rate_bytes); is::<&std::time::Duration>(producer_expiration); is::<&std::time::Duration>(producer_check_interval); is::<&std::time::Duration>(stop_timeout); is::<&bool>(allow_unlocked); } } }
fn f1011(a0: ringlog::server::config::Flags, a1: &[usize]) { is::<std::result::Result<ringlog::server::config::Config, ConfigError>>(<ringlog::server::config::Config>::resolve(a0, a1)) }
fn f1012(a0: &ringlog::server::config::Config) { is::<u64>(<ringlog::server::config::Config>::segment_bytes(a0)) }
fn f1013(a0: &ringlog::server::config::Config) { is::<Vec<(String, String)>>(<ringlog::server::config::Config>::settings(a0)) }
fn f1014() where ringlog::server::config::Config: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1015(it: &Sources) { match it { Sources { flags, .. } => { is::<&ringlog::server::config::Flags>(flags); } } }
fn f1016(a0: ringlog::server::config::Flags, a1: Option<&std::path::Path>) { is::<std::result::Result<Sources, ConfigError>>(<Sources>::read(a0, a1)) }
fn f1017(a0: &Sources, a1: &str) { is::<Option<String>>(<Sources>::place(a0, a1)) }
fn f1018(a0: &Sources, a1: &ConfigError) { is::<String>(<Sources>::explain(a0, a1)) }
fn f1019() where Sources: Send + Sync {}
fn f1020(it: &AutotuneFlag) { match it { AutotuneFlag::On => {} AutotuneFlag::Off => {} } }
fn f1021() where AutotuneFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1022(it: &ColdReadsFlag) { match it { ColdReadsFlag::Cached => {} ColdReadsFlag::Dontcache => {} } }
fn f1023() where ColdReadsFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1024(it: &EngineFlag) { match it { EngineFlag::Auto => {} EngineFlag::Uring => {} EngineFlag::Syscall => {} } }
fn f1025() where EngineFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1026(it: &ringlog::server::config::Flags) { match it { ringlog::server::config::Flags { data_dir, flush, checkpoint_interval, cut_bytes_max, stop_timeout, allow_unlocked, listen, advertise, kafka, kafka_advertise, metrics, tls_cert, tls_key, tls_client_ca, login, unsecured, topic_default, segment_bytes, kafka_auto_create, kafka_any_replication, kafka_partitions, validate, group_retention, group_join_delay, producer_expiration, transaction_timeout_max, transactional_id_retention, producer_check_interval, retention_check_interval, compaction_interval, compaction_memory, compaction_rate, remote, remote_endpoint, remote_region, remote_credentials, remote_interval, remote_lag_max, remote_rate, remote_cache, shards, cores, engine, busy_poll, io, write_path, prealloc, flush_method, fetch_path, cold_reads, autotune, recalibrate, frame_max, fetch_max, in_flight_max, connections_max, shard_memory, partitions_max } => { is::<&Option<Vec<std::path::PathBuf>>>(data_dir); is::<&Option<FlushPolicy>>(flush); is::<&_>(checkpoint_interval); is::<&_>(cut_bytes_max); is::<&_>(stop_timeout); is::<&Option<bool>>(allow_unlocked); is::<&Option<std::net::SocketAddr>>(listen); is::<&Option<String>>(advertise); is::<&Option<String>>(kafka); is::<&Option<String>>(kafka_advertise); is::<&Option<String>>(metrics); is::<&Option<String>>(tls_cert); is::<&Option<String>>(tls_key); is::<&Option<String>>(tls_client_ca); is::<&Option<LoginFlag>>(login); is::<&Option<String>>(unsecured); is::<&Option<Vec<TopicDefault>>>(topic_default); is::<&_>(segment_bytes); is::<&Option<bool>>(kafka_auto_create); is::<&Option<bool>>(kafka_any_replication); is::<&Option<u32>>(kafka_partitions); is::<&Option<ValidateFlag>>(validate); is::<&_>(group_retention); is::<&_>(group_join_delay); is::<&_>(producer_expiration); is::<&_>(transaction_timeout_max); is::<&_>(transactional_id_retention); is::<&_>(producer_check_interval); is::<&_>(retention_check_interval); is::<&_>(compaction_interval); is::<&_>(compaction_memory); is::<&_>(compaction_rate); is::<&Option<String>>(remote); is::<&Option<String>>(remote_endpoint); is::<&Option<String>>(remote_region); is::<&Option<String>>(remote_credentials); is::<&_>(remote_interval); is::<&_>(remote_lag_max); is::<&_>(remote_rate); is::<&_>(remote_cache); is::<&Option<u16>>(shards); is::<&Option<String>>(cores); is::<&Option<EngineFlag>>(engine); is::<&Option<BusyPollFlag>>(busy_poll); is::<&Option<IoFlag>>(io); is::<&Option<WritePathFlag>>(write_path); is::<&Option<PreallocFlag>>(prealloc); is::<&Option<FlushMethodFlag>>(flush_method); is::<&Option<FetchPathFlag>>(fetch_path); is::<&Option<ColdReadsFlag>>(cold_reads); is::<&Option<AutotuneFlag>>(autotune); is::<&Option<bool>>(recalibrate); is::<&_>(frame_max); is::<&_>(fetch_max); is::<&Option<u32>>(in_flight_max); is::<&Option<u32>>(connections_max); is::<&_>(shard_memory); is::<&Option<u32>>(partitions_max); } } }
fn f1027(a0: ringlog::server::config::Flags, a1: ringlog::server::config::Flags) { is::<ringlog::server::config::Flags>(<ringlog::server::config::Flags>::or(a0, a1)) }
fn f1028() where ringlog::server::config::Flags: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + std::fmt::Debug {}
fn f1029() where ServerFlags: From<ringlog::server::config::Flags> {}
fn f1030(it: &LoginFlag) { match it { LoginFlag::Off => {} LoginFlag::Optional => {} LoginFlag::Required => {} } }
fn f1031() where LoginFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1032(it: &ServerFlags) { match it { ServerFlags { base, group_session_timeout, group_heartbeat_interval, standby, standby_after, .. } => { is::<&ringlog::server::config::Flags>(base); is::<&_>(group_session_timeout); is::<&_>(group_heartbeat_interval); is::<&Option<bool>>(standby); is::<&_>(standby_after); } } }
fn f1033(a0: ServerFlags, a1: &[usize]) { is::<std::result::Result<ringlog::server::config::Config, ConfigError>>(<ServerFlags>::resolve(a0, a1)) }
fn f1034(a0: ServerFlags) { is::<std::result::Result<(), RunError>>(<ServerFlags>::run(a0)) }
fn f1035(a0: ServerFlags) { is::<std::result::Result<Running, RunError>>(<ServerFlags>::start(a0)) }
fn f1036() where ServerFlags: Clone + Default + From<ringlog::server::config::Flags> + Send + Sync + clap::Args + clap::FromArgMatches + std::fmt::Debug {}
fn f1037(it: &TopicDefault) { match it { TopicDefault { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&String>(a1); } } }
fn f1038() where TopicDefault: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::str::FromStr {}
fn f1039(it: &ValidateFlag) { match it { ValidateFlag::Deep => {} ValidateFlag::Records => {} } }
fn f1040() where ValidateFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1041(it: &KafkaConfig) { match it { KafkaConfig { listen, partitions, creates_topics, group_retention, group_join_delay, .. } => { is::<&Option<std::net::SocketAddr>>(listen); is::<&u32>(partitions); is::<&bool>(creates_topics); is::<&std::time::Duration>(group_retention); is::<&std::time::Duration>(group_join_delay); } } }
fn f1042(a0: &KafkaConfig) { is::<Option<(&str, Option<u16>)>>(<KafkaConfig>::advertised(a0)) }
fn f1043() where KafkaConfig: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1044(a0: &ringlog::server::config::Config, a1: &ringlog::server::config::Config) { is::<String>(ringlog::server::config::sample(a0, a1)) }
fn f1045(it: &Storage) { match it { Storage { .. } => {  } } }
fn f1046(a0: &ringlog::server::config::Config, a1: &[DirFacts], a2: Version, a3: &ringlog::io::probe::Figures) { is::<Storage>(<Storage>::choose(a0, a1, a2, a3)) }
fn f1047(a0: Storage, a1: FlushMethodFlag, a2: &ringlog::io::probe::Figures) { is::<Storage>(<Storage>::with(a0, a1, a2)) }
fn f1048(a0: &Storage) { is::<String>(<Storage>::greeting(a0)) }
fn f1049(a0: &Storage) { is::<bool>(<Storage>::flushes_together(a0)) }
fn f1050(a0: &Storage) { is::<(Prealloc, FlushMethod)>(<Storage>::for_logs(a0)) }
fn f1051(a0: &Storage, a1: LogConfig) { is::<LogConfig>(<Storage>::apply(a0, a1)) }
fn f1052() where Storage: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1053(it: &Asker) { match it { Asker { shard, waiter } => { is::<&ShardId>(shard); is::<&Waiter>(waiter); } } }
fn f1054() where Asker: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1055<I: ringlog::io::Io>(it: &Control<I>) { match it { Control { .. } => {  } } }
fn f1056<I: ringlog::io::Io>(a0: &mut Control<I>) { is::<bool>(<Control<I>>::checkpoint(a0)) }
fn f1057<I: ringlog::io::Io>(a0: &Control<I>) { is::<Option<std::time::Duration>>(<Control<I>>::removal_due(a0)) }
fn f1058<I: ringlog::io::Io>(a0: &mut Control<I>) { is::<()>(<Control<I>>::remove_some(a0)) }
fn f1059<I: ringlog::io::Io>(a0: I, a1: ringlog::server::config::Config, a2: DataDirs, a3: TopicFile, a4: Vec<ShardBox>) { is::<std::result::Result<Control<I>, ControlError>>(<Control<I>>::new(a0, a1, a2, a3, a4)) }
fn f1060<I: ringlog::io::Io>(a0: &mut Control<I>) { is::<()>(<Control<I>>::open_all(a0)) }
fn f1061<I: ringlog::io::Io>(a0: &Control<I>) { is::<Phase>(<Control<I>>::phase(a0)) }
fn f1062<I: ringlog::io::Io>(a0: &Control<I>) { is::<Option<String>>(<Control<I>>::failure(a0)) }
fn f1063<I: ringlog::io::Io>(a0: &Control<I>, a1: std::sync::mpsc::SyncSender<FromShard>, a2: usize) { is::<_>(<Control<I>>::simulated_cleaner(a0, a1, a2)) }
fn f1064<I: ringlog::io::Io>(a0: &mut Control<I>, a1: std::sync::mpsc::SyncSender<FromShard>, a2: &World, a3: Box<dyn std::ops::Fn() -> bool>) { is::<SimulatedCoordinator>(<Control<I>>::simulated_coordinator(a0, a1, a2, a3)) }
fn f1065<I: ringlog::io::Io>(a0: &mut Control<I>, a1: FromShard, a2: impl Iterator<Item = FromShard>) { is::<()>(<Control<I>>::handle_all(a0, a1, a2)) }
fn f1066<I: ringlog::io::Io>(a0: &mut Control<I>, a1: FromShard) { is::<()>(<Control<I>>::handle(a0, a1)) }
fn f1067(it: &Phase) { match it { Phase::Opening { shards_left } => { is::<&usize>(shards_left); } Phase::Serving => {} Phase::Stopping { shards_left } => { is::<&usize>(shards_left); } Phase::Ended => {} } }
fn f1068() where Phase: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1069(it: &SimulatedCoordinator) { match it { SimulatedCoordinator { .. } => {  } } }
fn f1070(a0: &mut SimulatedCoordinator) { is::<()>(<SimulatedCoordinator>::step(a0)) }
fn f1071(it: &DataDirs) { match it { DataDirs { .. } => {  } } }
fn f1072<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &ringlog::server::config::Config) { is::<std::result::Result<(DataDirs, TopicFile), ControlError>>(<DataDirs>::open_locked::<I>(a0, a1)) }
fn f1073<I: ringlog::io::Io>(a0: &mut ringlog::io::blocking::Blocking<'_, I>, a1: &[std::path::PathBuf], a2: &'_ mut (dyn std::ops::FnMut(&std::path::Path) -> std::result::Result<Option<DirLock>, LockError>)) { is::<std::result::Result<(DataDirs, TopicFile), ControlError>>(<DataDirs>::open::<I>(a0, a1, a2)) }
fn f1074(a0: &DataDirs) { is::<&[Dir]>(<DataDirs>::dirs(a0)) }
fn f1075(a0: &DataDirs) { is::<&std::path::Path>(<DataDirs>::first(a0)) }
fn f1076(a0: &DataDirs) { is::<&str>(<DataDirs>::cluster_id(a0)) }
fn f1077(a0: &DataDirs) { is::<i32>(<DataDirs>::node_id(a0)) }
fn f1078(a0: &DataDirs) { is::<_>(<DataDirs>::found(a0)) }
fn f1079(a0: &DataDirs, a1: usize) { is::<bool>(<DataDirs>::is_online(a0, a1)) }
fn f1080(a0: &DataDirs, a1: &str, a2: u32) { is::<Option<usize>>(<DataDirs>::place(a0, a1, a2)) }
fn f1081(a0: &DataDirs, a1: usize) { is::<_>(<DataDirs>::loaded(a0, a1)) }
fn f1082(a0: &DataDirs, a1: usize) { is::<Option<u16>>(<DataDirs>::number(a0, a1)) }
fn f1083(a0: &DataDirs, a1: u16) { is::<Option<usize>>(<DataDirs>::online_by_number(a0, a1)) }
fn f1084(a0: &DataDirs, a1: &TopicFile, a2: &StoredTopic, a3: u32) { is::<String>(<DataDirs>::why_missing(a0, a1, a2, a3)) }
fn f1085(a0: &DataDirs, a1: u32) { is::<Option<Vec<usize>>>(<DataDirs>::choose(a0, a1)) }
fn f1086<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: usize, a3: ringlog::server::dirs::PartitionName<'_>, a4: uuid::Uuid) { is::<ringlog::server::dirs::DirResult>(<DataDirs>::create::<I>(a0, a1, a2, a3, a4)) }
fn f1087<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: (&str, &[usize]), a3: uuid::Uuid, a4: bool) { is::<std::result::Result<(), ringlog::server::dirs::DirFailure>>(<DataDirs>::create_topic::<I>(a0, a1, a2, a3, a4)) }
fn f1088<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: &str) { is::<(Vec<std::path::PathBuf>, Vec<ringlog::server::dirs::DirFailure>)>(<DataDirs>::delete::<I>(a0, a1, a2)) }
fn f1089<I: ringlog::io::Io>(a0: &DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: usize, a3: ringlog::server::dirs::PartitionName<'_>, a4: uuid::Uuid) { is::<ringlog::server::dirs::DirResult>(<DataDirs>::write_topic_id::<I>(a0, a1, a2, a3, a4)) }
fn f1090<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<Vec<ringlog::server::dirs::DirFailure>>(<DataDirs>::write_checkpoints::<I>(a0, a1, any())) }
fn f1091<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>) { is::<Vec<ringlog::server::dirs::DirFailure>>(<DataDirs>::write_log_starts::<I>(a0, a1, any())) }
fn f1092<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: ringlog::server::dirs::PartitionName<'_>, a3: Offset) { is::<std::result::Result<(), ringlog::server::dirs::DirFailure>>(<DataDirs>::write_clean_to::<I>(a0, a1, a2, a3)) }
fn f1093<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: impl std::ops::Fn(usize) -> bool) { is::<Vec<ringlog::server::dirs::DirFailure>>(<DataDirs>::write_clean_markers::<I>(a0, a1, a2)) }
fn f1094<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: usize) { is::<ringlog::server::dirs::DirResult>(<DataDirs>::test_write::<I>(a0, a1, a2)) }
fn f1095(a0: &mut DataDirs, a1: usize, a2: String) { is::<()>(<DataDirs>::fail(a0, a1, a2)) }
fn f1096(a0: &DataDirs) { is::<bool>(<DataDirs>::all_failed(a0)) }
fn f1097(a0: &mut DataDirs) { is::<Vec<std::path::PathBuf>>(<DataDirs>::take_leftovers(a0)) }
fn f1098(a0: &DataDirs, a1: usize) { is::<_>(<DataDirs>::home(a0, a1)) }
fn f1099<I: ringlog::io::Io>(a0: &mut DataDirs, a1: &mut ringlog::io::blocking::Blocking<'_, I>, a2: usize) { is::<std::result::Result<(), DataDirError>>(<DataDirs>::try_out::<I>(a0, a1, a2)) }
fn f1100() where DataDirs: Send + Sync + std::fmt::Debug {}
fn f1101(it: &Dir) { match it { Dir { path, .. } => { is::<&std::path::PathBuf>(path); } } }
fn f1102(a0: &Dir) { is::<Option<&str>>(<Dir>::failure(a0)) }
fn f1103(a0: &Dir) { is::<usize>(<Dir>::partitions(a0)) }
fn f1104(a0: &Dir) { is::<Option<uuid::Uuid>>(<Dir>::id(a0)) }
fn f1105() where Dir: Send + Sync + std::fmt::Debug {}
fn f1106(it: ringlog::server::dirs::DirFailure) { is::<(usize, DataDirError)>(it) }
fn f1107<T>(it: ringlog::server::dirs::DirResult<T>) { is::<std::result::Result<T, DataDirError>>(it) }
fn f1108<'a>(it: ringlog::server::dirs::PartitionName<'a>) { is::<(&'a str, u32)>(it) }
fn f1109(it: &ControlError) { match it { ControlError { path, why } => { is::<&String>(path); is::<&String>(why); } } }
fn f1110() where ControlError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1111() where RunError: From<ControlError> {}
fn f1112(it: &RunError) { match it { RunError::Config { 0: a0 } => { is::<&ConfigError>(a0); } RunError::Control { 0: a0 } => { is::<&ControlError>(a0); } RunError::Engine { 0: a0 } => { is::<&String>(a0); } RunError::Listen { addr, why } => { is::<&std::net::SocketAddr>(addr); is::<&String>(why); } RunError::Metrics { address, why } => { is::<&String>(address); is::<&std::io::Error>(why); } RunError::Failed { 0: a0 } => { is::<&String>(a0); } } }
fn f1113() where RunError: From<ConfigError> + From<ControlError> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1114(a0: &std::path::Path, a1: impl std::fmt::Display) { is::<ControlError>(ringlog::server::control::fault(a0, a1)) }
fn f1115() { is::<&&str>(&ringlog::server::producer_ids::FILE_NAME) }
fn f1116() { is::<&i64>(&ringlog::server::producer_ids::FIRST) }
fn f1117(a0: &[u8]) { is::<std::result::Result<i64, String>>(ringlog::server::producer_ids::parse(a0)) }
fn f1118(it: &Running) { match it { Running { addresses, kafka, .. } => { is::<&Vec<std::net::SocketAddr>>(addresses); is::<&Vec<std::net::SocketAddr>>(kafka); } } }
fn f1119(a0: &Running) { is::<Option<std::net::SocketAddr>>(<Running>::metrics(a0)) }
fn f1120(a0: Running) { is::<std::result::Result<(), RunError>>(<Running>::stop(a0)) }
fn f1121(a0: Running) { is::<std::result::Result<(), RunError>>(<Running>::wait(a0)) }
fn f1122() where Running: Send + Sync {}
fn f1123(a0: ringlog::server::config::Flags) { is::<std::result::Result<(), RunError>>(ringlog::server::run(a0)) }
fn f1124(a0: ringlog::server::config::Flags) { is::<std::result::Result<Running, RunError>>(ringlog::server::start(a0)) }
fn f1125(it: &Deleted) { match it { Deleted { name, id } => { is::<&String>(name); is::<&String>(id); } } }
fn f1126() where Deleted: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f1127(it: &Directory) { match it { Directory { number, id, path } => { is::<&u16>(number); is::<&String>(id); is::<&std::path::PathBuf>(path); } } }
fn f1128() where Directory: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f1129() { is::<&usize>(&ringlog::server::topics::FILE_BYTES_MAX) }
fn f1130() { is::<&&str>(&ringlog::server::topics::FILE_NAME) }
fn f1131() { is::<&u16>(&ringlog::server::topics::NOWHERE) }
fn f1132(it: &StoredTopic) { match it { StoredTopic { name, id, partitions, making, dirs, configs, unflushed_bytes, shows_durable } => { is::<&String>(name); is::<&String>(id); is::<&u32>(partitions); is::<&bool>(making); is::<&Vec<u16>>(dirs); is::<&std::collections::BTreeMap<String, String>>(configs); is::<&Option<u64>>(unflushed_bytes); is::<&bool>(shows_durable); } } }
fn f1133() where StoredTopic: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f1134(it: &TopicFile) { match it { TopicFile { generation, directories, deleted, topics, .. } => { is::<&u32>(generation); is::<&Vec<Directory>>(directories); is::<&Vec<Deleted>>(deleted); is::<&Vec<StoredTopic>>(topics); } } }
fn f1135(a0: &[u8]) { is::<std::result::Result<TopicFile, String>>(<TopicFile>::parse(a0)) }
fn f1136(a0: &TopicFile) { is::<String>(<TopicFile>::render(a0)) }
fn f1137(a0: &TopicFile, a1: &str) { is::<Option<&StoredTopic>>(<TopicFile>::find(a0, a1)) }
fn f1138(a0: &TopicFile, a1: &std::path::Path) { is::<Option<&Directory>>(<TopicFile>::directory_at(a0, a1)) }
fn f1139(a0: &TopicFile, a1: u16) { is::<Option<&Directory>>(<TopicFile>::directory(a0, a1)) }
fn f1140(a0: &mut TopicFile, a1: &str, a2: &std::path::Path) { is::<u16>(<TopicFile>::number_of(a0, a1, a2)) }
fn f1141(a0: &TopicFile, a1: impl Iterator<Item = u16>) { is::<Vec<u16>>(<TopicFile>::numbers_of(a0, a1)) }
fn f1142(a0: &TopicFile, a1: &StoredTopic, a2: u32) { is::<Option<&Directory>>(<TopicFile>::place_of(a0, a1, a2)) }
fn f1143() where TopicFile: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug {}
fn f1144(it: &BusyPollFlag) { match it { BusyPollFlag::Auto => {} BusyPollFlag::On => {} BusyPollFlag::Off => {} } }
fn f1145(a0: BusyPollFlag) { is::<BusyPollFlag>(<BusyPollFlag>::decided(a0)) }
fn f1146() where BusyPollFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1147(it: &ringlog::server::measured::Trials) { match it { ringlog::server::measured::Trials { .. } => {  } } }
fn f1148(a0: ringlog::server::measured::Trials, a1: std::sync::mpsc::SyncSender<FromShard>) { is::<Measuring>(<ringlog::server::measured::Trials>::start(a0, a1)) }
fn f1149() where ringlog::server::measured::Trials: Send + Sync {}
fn f1150(it: &Measuring) { match it { Measuring { .. } => {  } } }
fn f1151() where Measuring: Send + Sync {}
fn f1152() { is::<&&str>(&ringlog::server::measured::FILE_NAME) }
fn f1153(it: &IoFlag) { match it { IoFlag::Buffered => {} IoFlag::Direct => {} } }
fn f1154() where IoFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1155(it: &FetchPathFlag) { match it { FetchPathFlag::Auto => {} FetchPathFlag::Send => {} FetchPathFlag::SendZc => {} FetchPathFlag::Sendfile => {} FetchPathFlag::Splice => {} } }
fn f1156(a0: FetchPathFlag) { is::<Option<SendPath>>(<FetchPathFlag>::forced(a0)) }
fn f1157() where FetchPathFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1158(it: &FlushMethodFlag) { match it { FlushMethodFlag::Auto => {} FlushMethodFlag::Fdatasync => {} FlushMethodFlag::Dsync => {} FlushMethodFlag::Journal => {} } }
fn f1159() where FlushMethodFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1160(it: &PreallocFlag) { match it { PreallocFlag::Auto => {} PreallocFlag::None => {} PreallocFlag::Fallocate => {} PreallocFlag::Zero => {} PreallocFlag::Recycle => {} } }
fn f1161() where PreallocFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1162(it: &WritePathFlag) { match it { WritePathFlag::Auto => {} WritePathFlag::Ring => {} WritePathFlag::Direct => {} } }
fn f1163() where WritePathFlag: Clone + Copy + Eq + PartialEq + Send + Sync + clap::ValueEnum + serde::Serialize + std::fmt::Debug {}
fn f1164<I: ringlog::io::Io>(it: &Shard<I>) { match it { Shard { .. } => {  } } }
fn f1165<I: ringlog::io::Io>(a0: &mut Shard<I>) { is::<std::result::Result<(), Errno>>(<Shard<I>>::tick(a0)) }
fn f1166<I: ringlog::io::Io>(a0: I, a1: Pool, a2: ShardConfig, a3: FileId, a4: std::sync::mpsc::Receiver<ToShard>, a5: ControlBox) { is::<Shard<I>>(<Shard<I>>::new(a0, a1, a2, a3, a4, a5)) }
fn f1167<I: ringlog::io::Io>(a0: &mut Shard<I>, a1: FileId, a2: Cluster) { is::<()>(<Shard<I>>::listen_for_kafka(a0, a1, a2)) }
fn f1168<I: ringlog::io::Io>(a0: &mut Shard<I>, a1: JournalConfig) { is::<()>(<Shard<I>>::use_journal(a0, a1)) }
fn f1169<I: ringlog::io::Io>(a0: &mut Shard<I>, a1: bool) { is::<()>(<Shard<I>>::flush_commits(a0, a1)) }
fn f1170<I: ringlog::io::Io>(a0: &mut Shard<I>, a1: DownloadLink) { is::<()>(<Shard<I>>::use_downloads(a0, a1)) }
fn f1171<I: ringlog::io::Io, R>(a0: &mut Shard<I>, a1: Handle, a2: impl std::ops::FnOnce(&mut Partition) -> R) { is::<Option<R>>(<Shard<I>>::simulate_on_log::<R>(a0, a1, a2)) }
fn f1172<I: ringlog::io::Io>(a0: &Shard<I>) { is::<usize>(<Shard<I>>::connections_max(a0)) }
fn f1173<I: ringlog::io::Io>(a0: &Shard<I>) { is::<bool>(<Shard<I>>::is_ended(a0)) }
fn f1174(it: &Cluster) { match it { Cluster { id, first_node, host, ports, creates_topics } => { is::<&String>(id); is::<&i32>(first_node); is::<&String>(host); is::<&Vec<u16>>(ports); is::<&bool>(creates_topics); } } }
fn f1175(a0: &Cluster, a1: ShardId) { is::<i32>(<Cluster>::node_id(a0, a1)) }
fn f1176(a0: &Cluster) { is::<_>(<Cluster>::nodes(a0)) }
fn f1177(a0: &Cluster, a1: &str) { is::<ShardId>(<Cluster>::coordinator(a0, a1)) }
fn f1178<'r>(a0: &Cluster, a1: &Catalogue, a2: &'r ringlog_kafka::messages::MetadataRequest) { is::<_>(<Cluster>::to_create(a0, a1, a2)) }
fn f1179(a0: &Cluster, a1: &Catalogue, a2: &ringlog_kafka::messages::MetadataRequest, a3: i16) { is::<ringlog_kafka::messages::MetadataResponse>(<Cluster>::metadata(a0, a1, a2, a3)) }
fn f1180() where Cluster: Clone + Send + Sync + std::fmt::Debug {}
fn f1181() { is::<&i32>(&ringlog::shard::kafka::cluster::GROUP_OPERATIONS) }
fn f1182(a0: bool, a1: i32) { is::<i32>(ringlog::shard::kafka::cluster::operations(a0, a1)) }
fn f1183() { is::<&i32>(&ringlog::shard::kafka::named::ANY_EPOCH) }
fn f1184() { is::<&ringlog_kafka::TopicId>(&ringlog::shard::kafka::named::NO_ID) }
fn f1185<'c>(it: &Named<'c>) { match it { Named { 0: a0 } => { is::<&std::result::Result<&'c TopicEntry, Code>>(a0); } } }
fn f1186<'c>(a0: &'c Catalogue, a1: &str, a2: ringlog_kafka::TopicId) { is::<Named<'c>>(<Named<'c>>::find(a0, a1, a2)) }
fn f1187<'c>(a0: Named<'c>, a1: i32) { is::<std::result::Result<&'c PartitionEntry, Code>>(<Named<'c>>::partition(a0, a1)) }
fn f1188<'c>(a0: Named<'c>, a1: ShardId, a2: i32, a3: i32) { is::<std::result::Result<Handle, Code>>(<Named<'c>>::led_by(a0, a1, a2, a3)) }
fn f1189() where Named<'static>: Clone + Copy + Send + Sync {}
fn f1190(a0: ErrorCode) { is::<Code>(ringlog::shard::kafka::named::code(a0)) }
fn f1191(a0: &PartitionEntry) { is::<i32>(ringlog::shard::kafka::named::epoch(a0)) }
fn f1192(a0: &PartitionEntry) { is::<bool>(ringlog::shard::kafka::named::is_open(a0)) }
fn f1193<T, K: std::hash::Hash + Eq>(a0: impl std::iter::IntoIterator<Item = T>, a1: impl std::ops::Fn(&T) -> K) { is::<_>(ringlog::shard::kafka::named::once_each::<T, K>(a0, a1)) }
fn f1194(it: &Catalogue) { match it { Catalogue { .. } => {  } } }
fn f1195(a0: Vec<std::sync::Arc<TopicEntry>>) { is::<Catalogue>(<Catalogue>::new(a0)) }
fn f1196(a0: &Catalogue) { is::<&[std::sync::Arc<TopicEntry>]>(<Catalogue>::topics(a0)) }
fn f1197(a0: &Catalogue, a1: &str) { is::<Option<&std::sync::Arc<TopicEntry>>>(<Catalogue>::topic(a0, a1)) }
fn f1198(a0: &Catalogue, a1: [u8; 16]) { is::<Option<&std::sync::Arc<TopicEntry>>>(<Catalogue>::topic_by_id(a0, a1)) }
fn f1199(a0: &Catalogue, a1: Handle) { is::<Owner>(<Catalogue>::owner(a0, a1)) }
fn f1200() where Catalogue: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1201() { is::<&u32>(&ringlog::shard::catalogue::HANDLE_INDEX_BITS) }
fn f1202(it: &Marks) { match it { Marks { start, local_start, first_base, high_watermark, staged, written, durable, epoch, bytes, segments, recovery_point, damaged, damaged_from, records_in, bytes_in, bytes_out, heat, heated_at, state, .. } => { is::<&std::sync::atomic::AtomicI64>(start); is::<&std::sync::atomic::AtomicI64>(local_start); is::<&std::sync::atomic::AtomicI64>(first_base); is::<&std::sync::atomic::AtomicI64>(high_watermark); is::<&std::sync::atomic::AtomicI64>(staged); is::<&std::sync::atomic::AtomicI64>(written); is::<&std::sync::atomic::AtomicI64>(durable); is::<&std::sync::atomic::AtomicI64>(epoch); is::<&std::sync::atomic::AtomicI64>(bytes); is::<&std::sync::atomic::AtomicI64>(segments); is::<&std::sync::atomic::AtomicI64>(recovery_point); is::<&std::sync::atomic::AtomicI64>(damaged); is::<&std::sync::atomic::AtomicI64>(damaged_from); is::<&std::sync::atomic::AtomicI64>(records_in); is::<&std::sync::atomic::AtomicI64>(bytes_in); is::<&std::sync::atomic::AtomicI64>(bytes_out); is::<&std::sync::atomic::AtomicI64>(heat); is::<&std::sync::atomic::AtomicI64>(heated_at); is::<&std::sync::atomic::AtomicI64>(state); } } }
fn f1203(a0: &Marks) { is::<MarksNow>(<Marks>::now(a0)) }
fn f1204(a0: &Marks, a1: MarksNow) { is::<()>(<Marks>::publish(a0, a1)) }
fn f1205() where Marks: Default + Send + Sync + std::fmt::Debug {}
fn f1206(it: &MarksNow) { match it { MarksNow { start, local_start, first_base, high_watermark, staged, written, durable, epoch, bytes, segments, recovery_point, damaged, damaged_from, records_in, bytes_in, bytes_out, heat, heated_at, state } => { is::<&i64>(start); is::<&i64>(local_start); is::<&i64>(first_base); is::<&i64>(high_watermark); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&i64>(epoch); is::<&i64>(bytes); is::<&i64>(segments); is::<&i64>(recovery_point); is::<&i64>(damaged); is::<&i64>(damaged_from); is::<&i64>(records_in); is::<&i64>(bytes_in); is::<&i64>(bytes_out); is::<&i64>(heat); is::<&i64>(heated_at); is::<&i64>(state); } } }
fn f1207() where MarksNow: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1208(it: &Owner) { match it { Owner::Stale => {} Owner::Shard { 0: a0 } => { is::<&ShardId>(a0); } } }
fn f1209() where Owner: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1210(it: &PartitionEntry) { match it { PartitionEntry { index, handle, shard, marks } => { is::<&u32>(index); is::<&Handle>(handle); is::<&ShardId>(shard); is::<&std::sync::Arc<Marks>>(marks); } } }
fn f1211() where PartitionEntry: Clone + Send + Sync + std::fmt::Debug {}
fn f1212() { is::<&i64>(&ringlog::shard::catalogue::STATE_NOT_OPEN) }
fn f1213() { is::<&i64>(&ringlog::shard::catalogue::STATE_POISONED) }
fn f1214(it: &TopicEntry) { match it { TopicEntry { name, id, configs, partitions } => { is::<&String>(name); is::<&[u8; 16]>(id); is::<&Vec<(String, String)>>(configs); is::<&Vec<PartitionEntry>>(partitions); } } }
fn f1215() where TopicEntry: Clone + Send + Sync + std::fmt::Debug {}
fn f1216(a0: u32, a1: u32) { is::<Handle>(ringlog::shard::catalogue::handle(a0, a1)) }
fn f1217(a0: Handle) { is::<usize>(ringlog::shard::catalogue::handle_index(a0)) }
fn f1218(it: &ColdReads) { match it { ColdReads::Cached => {} ColdReads::Dontcache => {} } }
fn f1219() where ColdReads: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1220(it: &FetchConfig) { match it { FetchConfig { forced_path, cold_reads, rates, has_send_zc } => { is::<&Option<SendPath>>(forced_path); is::<&ColdReads>(cold_reads); is::<&Option<Rates>>(rates); is::<&bool>(has_send_zc); } } }
fn f1221() where FetchConfig: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1222(it: &Hello) { match it { Hello { server, cluster_id, node_id, engine, flush_policy, policy_level, promise, shards } => { is::<&String>(server); is::<&String>(cluster_id); is::<&i32>(node_id); is::<&String>(engine); is::<&String>(flush_policy); is::<&AckLevel>(policy_level); is::<&String>(promise); is::<&Vec<(String, u16)>>(shards); } } }
fn f1223() where Hello: Clone + Send + Sync + std::fmt::Debug {}
fn f1224() { is::<&usize>(&ringlog::shard::mailbox::MAILBOX_MESSAGES_MAX) }
fn f1225(it: &ShardConfig) { match it { ShardConfig { id, fetch, depth, decompressed_bytes_max, frame_bytes_max, fetch_bytes_max, in_flight_max, connections_max, stop_timeout, retention_interval, syncfs_by, files_max, hello } => { is::<&ShardId>(id); is::<&FetchConfig>(fetch); is::<&Depth>(depth); is::<&u64>(decompressed_bytes_max); is::<&u32>(frame_bytes_max); is::<&usize>(fetch_bytes_max); is::<&usize>(in_flight_max); is::<&usize>(connections_max); is::<&Micros>(stop_timeout); is::<&Micros>(retention_interval); is::<&Option<std::path::PathBuf>>(syncfs_by); is::<&usize>(files_max); is::<&Hello>(hello); } } }
fn f1226() where ShardConfig: Clone + Send + Sync + std::fmt::Debug {}
fn f1227(it: &Call) { match it { Call { caller, request, client_id, peer, cluster, counted } => { is::<&Caller>(caller); is::<&Request>(request); is::<&String>(client_id); is::<&String>(peer); is::<&Option<std::sync::Arc<Cluster>>>(cluster); is::<&Option<std::sync::Arc<()>>>(counted); } } }
fn f1228() where Call: Send + Sync + std::fmt::Debug {}
fn f1229(it: &Caller) { match it { Caller { shard, waiter, head } => { is::<&ShardId>(shard); is::<&Waiter>(waiter); is::<&Head>(head); } } }
fn f1230(a0: Caller, a1: &[ShardBox], a2: &Response) { is::<()>(<Caller>::respond(a0, a1, a2)) }
fn f1231(a0: Caller, a1: &[ShardBox], a2: ErrorCode, a3: &str) { is::<()>(<Caller>::fail(a0, a1, a2, a3)) }
fn f1232() where Caller: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1233() { is::<&&[(&str, CounterKind, &str)]>(&ringlog::shard::histograms::COUNTERS) }
fn f1234(it: &CounterKind) { match it { CounterKind::Total => {} CounterKind::Now => {} } }
fn f1235() where CounterKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1236(it: &Counters) { match it { Counters { ticks, idle_us, connections_accepted, connections_refused, tls_handshakes, tls_handshakes_failed, stalled_closed, logins, logins_failed, logins_dropped, connections_open, frames_refused, requests, produce_requests, produce_refused, produce_refused_no_space, produce_refused_poisoned, produce_refused_read_only, produce_refused_offline, produce_refused_no_resources, produce_refused_unready, produce_refused_elsewhere, produce_refused_invalid, batches, records, bytes_in, reencoded, records_past_retention, fetch_requests, fetches_parked, fetch_lookups, fetch_sessions, fetch_session_bytes, fetch_sessions_evicted, fetch_sessions_refused, fetch_bytes, fetch_bytes_cold, remote_fetch_bytes, remote_downloaded_bytes, remote_cache_hits, remote_cache_misses, remote_cache_bytes, remote_waits, remote_read_errors, fetch_bytes_send, fetch_bytes_send_zc, fetch_bytes_sendfile, fetch_bytes_splice, trial_bytes_send, trial_us_send, trial_bytes_send_zc, trial_us_send_zc, trial_bytes_sendfile, trial_us_sendfile, trial_bytes_splice, trial_us_splice, backpressure, writes, flushes, flushes_together, journal_commits, journal_entries, journal_bytes, journal_checkpoint_flushes, journal_fallbacks, journal_failures, journal_live_bytes, journal_file_bytes, unflushed_bytes, records_unwritten, records_unflushed, flush_waiters, segments_rolled, segments_ready, segments_recycled, segments_deleted, bytes_deleted, segments_from_the_future, compactions, compaction_bytes_read, compaction_bytes_freed, compaction_records_removed, files_open, recovery_read_bytes, recovery_cuts, recovery_cut_bytes, damaged_ranges, duplicates, out_of_order, producers_known, producers_expired, sleeps, io_submitted, io_enters, io_calls, io_punted, io_by_reference, io_cq_overflows, io_refused } => { is::<&u64>(ticks); is::<&u64>(idle_us); is::<&u64>(connections_accepted); is::<&u64>(connections_refused); is::<&u64>(tls_handshakes); is::<&u64>(tls_handshakes_failed); is::<&u64>(stalled_closed); is::<&u64>(logins); is::<&u64>(logins_failed); is::<&u64>(logins_dropped); is::<&u64>(connections_open); is::<&u64>(frames_refused); is::<&u64>(requests); is::<&u64>(produce_requests); is::<&u64>(produce_refused); is::<&u64>(produce_refused_no_space); is::<&u64>(produce_refused_poisoned); is::<&u64>(produce_refused_read_only); is::<&u64>(produce_refused_offline); is::<&u64>(produce_refused_no_resources); is::<&u64>(produce_refused_unready); is::<&u64>(produce_refused_elsewhere); is::<&u64>(produce_refused_invalid); is::<&u64>(batches); is::<&u64>(records); is::<&u64>(bytes_in); is::<&u64>(reencoded); is::<&u64>(records_past_retention); is::<&u64>(fetch_requests); is::<&u64>(fetches_parked); is::<&u64>(fetch_lookups); is::<&u64>(fetch_sessions); is::<&u64>(fetch_session_bytes); is::<&u64>(fetch_sessions_evicted); is::<&u64>(fetch_sessions_refused); is::<&u64>(fetch_bytes); is::<&u64>(fetch_bytes_cold); is::<&u64>(remote_fetch_bytes); is::<&u64>(remote_downloaded_bytes); is::<&u64>(remote_cache_hits); is::<&u64>(remote_cache_misses); is::<&u64>(remote_cache_bytes); is::<&u64>(remote_waits); is::<&u64>(remote_read_errors); is::<&u64>(fetch_bytes_send); is::<&u64>(fetch_bytes_send_zc); is::<&u64>(fetch_bytes_sendfile); is::<&u64>(fetch_bytes_splice); is::<&u64>(trial_bytes_send); is::<&u64>(trial_us_send); is::<&u64>(trial_bytes_send_zc); is::<&u64>(trial_us_send_zc); is::<&u64>(trial_bytes_sendfile); is::<&u64>(trial_us_sendfile); is::<&u64>(trial_bytes_splice); is::<&u64>(trial_us_splice); is::<&u64>(backpressure); is::<&u64>(writes); is::<&u64>(flushes); is::<&u64>(flushes_together); is::<&u64>(journal_commits); is::<&u64>(journal_entries); is::<&u64>(journal_bytes); is::<&u64>(journal_checkpoint_flushes); is::<&u64>(journal_fallbacks); is::<&u64>(journal_failures); is::<&u64>(journal_live_bytes); is::<&u64>(journal_file_bytes); is::<&u64>(unflushed_bytes); is::<&u64>(records_unwritten); is::<&u64>(records_unflushed); is::<&u64>(flush_waiters); is::<&u64>(segments_rolled); is::<&u64>(segments_ready); is::<&u64>(segments_recycled); is::<&u64>(segments_deleted); is::<&u64>(bytes_deleted); is::<&u64>(segments_from_the_future); is::<&u64>(compactions); is::<&u64>(compaction_bytes_read); is::<&u64>(compaction_bytes_freed); is::<&u64>(compaction_records_removed); is::<&u64>(files_open); is::<&u64>(recovery_read_bytes); is::<&u64>(recovery_cuts); is::<&u64>(recovery_cut_bytes); is::<&u64>(damaged_ranges); is::<&u64>(duplicates); is::<&u64>(out_of_order); is::<&u64>(producers_known); is::<&u64>(producers_expired); is::<&u64>(sleeps); is::<&u64>(io_submitted); is::<&u64>(io_enters); is::<&u64>(io_calls); is::<&u64>(io_punted); is::<&u64>(io_by_reference); is::<&u64>(io_cq_overflows); is::<&u64>(io_refused); } } }
fn f1237(a0: &mut Counters, a1: &Counters) { is::<()>(<Counters>::add(a0, a1)) }
fn f1238(a0: &mut Counters, a1: &Counters, a2: &Counters) { is::<()>(<Counters>::replace(a0, a1, a2)) }
fn f1239(a0: &Counters) { is::<Vec<(&'static str, u64)>>(<Counters>::named(a0)) }
fn f1240(a0: &mut Counters, a1: RefusedFor) { is::<()>(<Counters>::produce_refused_for(a0, a1)) }
fn f1241(a0: &mut Counters, a1: SendPath, a2: u64) { is::<()>(<Counters>::count_sent(a0, a1, a2)) }
fn f1242(a0: &mut Counters, a1: SendPath, a2: u64, a3: Micros) { is::<()>(<Counters>::charge(a0, a1, a2, a3)) }
fn f1243() where Counters: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1244(it: &RefusedFor) { match it { RefusedFor::NoSpace => {} RefusedFor::Poisoned => {} RefusedFor::ReadOnly => {} RefusedFor::Offline => {} RefusedFor::NoResources => {} RefusedFor::Unready => {} RefusedFor::Elsewhere => {} RefusedFor::Invalid => {} } }
fn f1245() where RefusedFor: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1246(it: &Download) { match it { Download::Table { object, segment_bytes } => { is::<&String>(object); is::<&u64>(segment_bytes); } Download::Chunk { object, range, crc, path } => { is::<&String>(object); is::<&std::ops::Range<u64>>(range); is::<&u32>(crc); is::<&std::path::PathBuf>(path); } } }
fn f1247(a0: &Download) { is::<&str>(<Download>::object(a0)) }
fn f1248() where Download: Clone + Send + Sync + std::fmt::Debug {}
fn f1249(it: &DownloadLink) { match it { DownloadLink { orders, dir, disk_bytes_max, memory_bytes_max, prefetches_max } => { is::<&tokio::sync::mpsc::UnboundedSender<DownloadOrder>>(orders); is::<&std::path::PathBuf>(dir); is::<&u64>(disk_bytes_max); is::<&u64>(memory_bytes_max); is::<&usize>(prefetches_max); } } }
fn f1250() where DownloadLink: Clone + Send + Sync + std::fmt::Debug {}
fn f1251(it: &DownloadOrder) { match it { DownloadOrder::Get { 0: a0, 1: a1 } => { is::<&Download>(a0); is::<&DownloadReply>(a1); } DownloadOrder::Remove { 0: a0 } => { is::<&std::path::PathBuf>(a0); } } }
fn f1252() where DownloadOrder: Send + Sync + std::fmt::Debug {}
fn f1253(it: &DownloadReply) { match it { DownloadReply { .. } => {  } } }
fn f1254(a0: DownloadReply, a1: Downloaded) { is::<()>(<DownloadReply>::send(a0, a1)) }
fn f1255() where DownloadReply: Send + Sync + std::fmt::Debug {}
fn f1256(it: &Downloaded) { match it { Downloaded::Table { 0: a0 } => { is::<&ChunkTable>(a0); } Downloaded::Chunk { 0: a0 } => { is::<&ChunkIndex>(a0); } Downloaded::Failed { why, is_transient } => { is::<&String>(why); is::<&bool>(is_transient); } } }
fn f1257() where Downloaded: Send + Sync + std::fmt::Debug {}
fn f1258(it: &ChunkIndex) { match it { ChunkIndex { .. } => {  } } }
fn f1259(a0: &[u8]) { is::<Option<ChunkIndex>>(<ChunkIndex>::build(a0)) }
fn f1260() where ChunkIndex: Send + Sync + std::fmt::Debug {}
fn f1261() { is::<&[u64; 19]>(&ringlog::shard::histograms::BUCKETS_US) }
fn f1262(it: &Buckets) { match it { Buckets { count, sum_us, counts } => { is::<&u64>(count); is::<&u64>(sum_us); is::<&[u64; 19]>(counts); } } }
fn f1263() where Buckets: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1264() { is::<&u64>(&ringlog::shard::histograms::LATENCY_US_MAX) }
fn f1265() { is::<&[(Stage, &str); 10]>(&ringlog::shard::histograms::STAGES) }
fn f1266(it: &Stage) { match it { Stage::Parse => {} Stage::Queue => {} Stage::Write => {} Stage::Flush => {} Stage::Ack => {} Stage::Produce => {} Stage::Lookup => {} Stage::Read => {} Stage::Send => {} Stage::Fetch => {} } }
fn f1267() where Stage: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1268(it: &Stages) { match it { Stages { .. } => {  } } }
fn f1269(a0: &mut Stages, a1: Stage, a2: Micros) { is::<()>(<Stages>::record(a0, a1, a2)) }
fn f1270(a0: &mut Stages, a1: Stage, a2: Micros, a3: u64) { is::<()>(<Stages>::record_n(a0, a1, a2, a3)) }
fn f1271(a0: &mut Stages, a1: &Stages) { is::<()>(<Stages>::merge(a0, a1)) }
fn f1272(a0: &mut Stages) { is::<()>(<Stages>::clear(a0)) }
fn f1273(a0: &Stages) { is::<Vec<Buckets>>(<Stages>::buckets(a0)) }
fn f1274(a0: &Stages) { is::<Vec<(&'static str, Vec<u8>)>>(<Stages>::export(a0)) }
fn f1275() where Stages: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1276(it: &CalibrationUpdate) { match it { CalibrationUpdate { rates, server, storage } => { is::<&Option<Rates>>(rates); is::<&String>(server); is::<&(Prealloc, FlushMethod)>(storage); } } }
fn f1277() where CalibrationUpdate: Clone + Send + Sync + std::fmt::Debug {}
fn f1278(it: &Closed) { match it { Closed { handle, clean } => { is::<&Handle>(handle); is::<&bool>(clean); } } }
fn f1279() where Closed: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1280(it: &CompactionOrder) { match it { CompactionOrder::Look { wants_producers, to } => { is::<&bool>(wants_producers); is::<&std::sync::mpsc::SyncSender<LogToCompact>>(to); } CompactionOrder::Hold { old, to } => { is::<&Vec<OldSegment>>(old); is::<&std::sync::mpsc::SyncSender<bool>>(to); } CompactionOrder::Exchange { old, new, to } => { is::<&Vec<OldSegment>>(old); is::<&Vec<NewSegment>>(new); is::<&std::sync::mpsc::SyncSender<bool>>(to); } CompactionOrder::Release { are_named } => { is::<&bool>(are_named); } CompactionOrder::Count { 0: a0 } => { is::<&Box<Done>>(a0); } } }
fn f1281() where CompactionOrder: Send + Sync + std::fmt::Debug {}
fn f1282(it: &ControlBox) { match it { ControlBox { .. } => {  } } }
fn f1283(a0: std::sync::mpsc::SyncSender<FromShard>) { is::<ControlBox>(<ControlBox>::new(a0)) }
fn f1284(a0: &ControlBox) { is::<bool>(<ControlBox>::has_room(a0)) }
fn f1285(a0: &mut ControlBox, a1: FromShard) { is::<()>(<ControlBox>::send(a0, a1)) }
fn f1286(a0: &mut ControlBox) { is::<bool>(<ControlBox>::push_held(a0)) }
fn f1287() where ControlBox: Send + Sync + std::fmt::Debug {}
fn f1288(it: &ControlCall) { match it { ControlCall { .. } => {  } } }
fn f1289() where ControlCall: Send + Sync + std::fmt::Debug {}
fn f1290(it: &FromShard) { match it { FromShard::Opened { shard, handle, result } => { is::<&ShardId>(shard); is::<&Handle>(handle); is::<&std::result::Result<i64, String>>(result); } FromShard::OpenedAll { shard, recovered } => { is::<&ShardId>(shard); is::<&Recovered>(recovered); } FromShard::Dropped { shard, handle } => { is::<&ShardId>(shard); is::<&Handle>(handle); } FromShard::SaveStart { shard, handle } => { is::<&ShardId>(shard); is::<&Handle>(handle); } FromShard::Request { shard, waiter, api, body } => { is::<&ShardId>(shard); is::<&Waiter>(waiter); is::<&u8>(api); is::<&Vec<u8>>(body); } FromShard::Kafka { 0: a0 } => { is::<&Box<Call>>(a0); } FromShard::Poisoned { handle } => { is::<&Handle>(handle); } FromShard::LacksSpace => {} FromShard::Snapshot { shard, stages, counters } => { is::<&ShardId>(shard); is::<&Stages>(stages); is::<&Box<Counters>>(counters); } FromShard::Stopped { shard, closed } => { is::<&ShardId>(shard); is::<&Vec<Closed>>(closed); } FromShard::Failed { shard, why } => { is::<&ShardId>(shard); is::<&String>(why); } FromShard::CompactionAsked { 0: a0 } => { is::<&std::sync::mpsc::SyncSender<Vec<ToCompact>>>(a0); } FromShard::Compacted { handle, clean_to } => { is::<&Handle>(handle); is::<&i64>(clean_to); } FromShard::Measured { 0: a0 } => { is::<&Box<ringlog::io::probe::Figures>>(a0); } FromShard::StopAsked => {} FromShard::FiguresAsked { 0: a0 } => { is::<&tokio::sync::oneshot::Sender<ringlog::shard::mailbox::Figures>>(a0); } FromShard::Internal { 0: a0 } => { is::<&ControlCall>(a0); } } }
fn f1291() where FromShard: Send + Sync + std::fmt::Debug {}
fn f1292(it: &LogToCompact) { match it { LogToCompact { closed, producers } => { is::<&ClosedSegments>(closed); is::<&Vec<(i64, LastBatch)>>(producers); } } }
fn f1293() where LogToCompact: Send + Sync + std::fmt::Debug {}
fn f1294(it: &ringlog::shard::mailbox::Figures) { match it { ringlog::shard::mailbox::Figures { uptime, partitions, states, dirs, shards, catalogue } => { is::<&std::time::Duration>(uptime); is::<&usize>(partitions); is::<&[usize; 6]>(states); is::<&Vec<(std::path::PathBuf, bool)>>(dirs); is::<&Vec<(Counters, Vec<Buckets>)>>(shards); is::<&std::sync::Arc<Catalogue>>(catalogue); } } }
fn f1295() where ringlog::shard::mailbox::Figures: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1296(it: &PartitionSpec) { match it { PartitionSpec { handle, dir, topic, index, settings, clean, unflushed_max, shown, recovery_point, log_start, marks } => { is::<&Handle>(handle); is::<&std::path::PathBuf>(dir); is::<&String>(topic); is::<&u32>(index); is::<&Settings>(settings); is::<&bool>(clean); is::<&Option<u64>>(unflushed_max); is::<&Shown>(shown); is::<&Option<Offset>>(recovery_point); is::<&Option<Offset>>(log_start); is::<&std::sync::Arc<Marks>>(marks); } } }
fn f1297() where PartitionSpec: Clone + Send + Sync + std::fmt::Debug {}
fn f1298(it: &Recovered) { match it { Recovered { partitions, scanned_bytes, log_bytes, cuts, cut_bytes, damaged } => { is::<&u64>(partitions); is::<&u64>(scanned_bytes); is::<&u64>(log_bytes); is::<&u64>(cuts); is::<&u64>(cut_bytes); is::<&u64>(damaged); } } }
fn f1299(a0: &mut Recovered, a1: &Recovered) { is::<()>(<Recovered>::add(a0, a1)) }
fn f1300(a0: &Recovered, a1: std::time::Duration) { is::<()>(<Recovered>::log(a0, a1)) }
fn f1301() where Recovered: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1302(it: &ShardBox) { match it { ShardBox { .. } => {  } } }
fn f1303(a0: Waker) { is::<(ShardBox, std::sync::mpsc::Receiver<ToShard>)>(<ShardBox>::new(a0)) }
fn f1304(a0: &ShardBox, a1: ToShard) { is::<()>(<ShardBox>::send(a0, a1)) }
fn f1305() where ShardBox: Clone + Send + Sync + std::fmt::Debug {}
fn f1306(it: &ToCompact) { match it { ToCompact { handle, shard, name, dir, settings, clean_to } => { is::<&Handle>(handle); is::<&ShardId>(shard); is::<&String>(name); is::<&std::path::PathBuf>(dir); is::<&Settings>(settings); is::<&Option<i64>>(clean_to); } } }
fn f1307() where ToCompact: Clone + Send + Sync + std::fmt::Debug {}
fn f1308(it: &ToShard) { match it { ToShard::Open { 0: a0 } => { is::<&Box<PartitionSpec>>(a0); } ToShard::OpenedAll => {} ToShard::Serve => {} ToShard::Drop { 0: a0 } => { is::<&Handle>(a0); } ToShard::Offline { handle, why } => { is::<&Handle>(handle); is::<&std::sync::Arc<str>>(why); } ToShard::Alter { 0: a0, 1: a1 } => { is::<&Handle>(a0); is::<&Box<Settings>>(a1); } ToShard::Learnt { 0: a0 } => { is::<&Box<CalibrationUpdate>>(a0); } ToShard::StartSaved { 0: a0, 1: a1 } => { is::<&Handle>(a0); is::<&Option<Offset>>(a1); } ToShard::Compact { 0: a0, 1: a1 } => { is::<&Handle>(a0); is::<&Box<CompactionOrder>>(a1); } ToShard::RemoveNow => {} ToShard::Catalogue { 0: a0 } => { is::<&std::sync::Arc<Catalogue>>(a0); } ToShard::Groups { 0: a0 } => { is::<&_>(a0); } ToShard::Reply { to, error, body } => { is::<&Waiter>(to); is::<&ErrorCode>(error); is::<&Vec<u8>>(body); } ToShard::Snapshot { 0: a0 } => { is::<&Stages>(a0); } ToShard::Stop => {} ToShard::Internal { 0: a0 } => { is::<&_>(a0); } ToShard::Upload { 0: a0 } => { is::<&_>(a0); } ToShard::Access { 0: a0 } => { is::<&_>(a0); } } }
fn f1309() where ToShard: Send + Sync + std::fmt::Debug {}
fn f1310(it: &Settings) { match it { Settings { log, timestamp_before_max_ms, timestamp_after_max_ms, log_append_time, compression, compaction } => { is::<&LogConfig>(log); is::<&i64>(timestamp_before_max_ms); is::<&i64>(timestamp_after_max_ms); is::<&bool>(log_append_time); is::<&Option<Target>>(compression); is::<&CompactionConfig>(compaction); } } }
fn f1311() where Settings: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1312(it: &JournalConfig) { match it { JournalConfig { file_bytes, files_max, direct, in_place_bytes, write_behind_logs, checkpoint_interval, sole_writer_after } => { is::<&u64>(file_bytes); is::<&usize>(files_max); is::<&bool>(direct); is::<&u64>(in_place_bytes); is::<&usize>(write_behind_logs); is::<&Micros>(checkpoint_interval); is::<&Option<Micros>>(sole_writer_after); } } }
fn f1313() where JournalConfig: Clone + Copy + Default + Eq + PartialEq + std::fmt::Debug {}
fn f1314(it: &Traffic) { match it { Traffic { bytes_in, bytes_out, heat, heated_at } => { is::<&u64>(bytes_in); is::<&u64>(bytes_out); is::<&u64>(heat); is::<&Micros>(heated_at); } } }
fn f1315(a0: &mut Traffic, a1: u64, a2: Micros) { is::<()>(<Traffic>::came(a0, a1, a2)) }
fn f1316(a0: &mut Traffic, a1: u64, a2: Micros) { is::<()>(<Traffic>::left(a0, a1, a2)) }
fn f1317(a0: &Traffic, a1: &Marks) { is::<()>(<Traffic>::publish(a0, a1)) }
fn f1318() where Traffic: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1319(a0: u64, a1: Micros, a2: Micros) { is::<u64>(ringlog::shard::traffic::cooled(a0, a1, a2)) }
fn f1320(it: &SideFile) { match it { SideFile { path, segment, pos, bytes, modified, reason, batches, offsets } => { is::<&std::path::PathBuf>(path); is::<&i64>(segment); is::<&u64>(pos); is::<&u64>(bytes); is::<&Option<std::time::SystemTime>>(modified); is::<&CutReason>(reason); is::<&u64>(batches); is::<&Option<(i64, i64)>>(offsets); } } }
fn f1321() where SideFile: Clone + Send + Sync + std::fmt::Debug {}
fn f1322(a0: &std::path::Path) { is::<std::io::Result<Vec<SideFile>>>(ringlog::tools::cuts::list(a0)) }
fn f1323(a0: &[SideFile]) { is::<std::io::Result<()>>(ringlog::tools::cuts::remove(a0)) }
fn f1324(it: &CutAside) { match it { CutAside { file, segment, position, bytes, reason } => { is::<&String>(file); is::<&i64>(segment); is::<&u64>(position); is::<&u64>(bytes); is::<&String>(reason); } } }
fn f1325() where CutAside: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1326(it: &Epoch) { match it { Epoch { epoch, start_offset } => { is::<&i32>(epoch); is::<&i64>(start_offset); } } }
fn f1327() where Epoch: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1328(it: &EvictedSummary) { match it { EvictedSummary { url, start, end, segments, bytes } => { is::<&String>(url); is::<&i64>(start); is::<&i64>(end); is::<&usize>(segments); is::<&u64>(bytes); } } }
fn f1329() where EvictedSummary: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1330(it: &PartitionSummary) { match it { PartitionSummary { directory, clean, log_start, log_end, high_watermark, recovery_point, compacted_to, bytes, index_bytes, segments, snapshots, epochs, epochs_error, cuts, deleted, foreign, evicted } => { is::<&String>(directory); is::<&Option<bool>>(clean); is::<&i64>(log_start); is::<&i64>(log_end); is::<&Option<i64>>(high_watermark); is::<&Option<i64>>(recovery_point); is::<&Option<i64>>(compacted_to); is::<&u64>(bytes); is::<&u64>(index_bytes); is::<&Vec<Segment>>(segments); is::<&Vec<Snapshot>>(snapshots); is::<&Vec<Epoch>>(epochs); is::<&Option<String>>(epochs_error); is::<&Vec<CutAside>>(cuts); is::<&Vec<String>>(deleted); is::<&Vec<String>>(foreign); is::<&Option<EvictedSummary>>(evicted); } } }
fn f1331() where PartitionSummary: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1332(it: &Segment) { match it { Segment { base_offset, bytes, index_entries, time_index_entries, aborted_transactions, max_timestamp } => { is::<&i64>(base_offset); is::<&Option<u64>>(bytes); is::<&Option<u64>>(index_entries); is::<&Option<u64>>(time_index_entries); is::<&u64>(aborted_transactions); is::<&Option<i64>>(max_timestamp); } } }
fn f1333() where Segment: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1334(it: &Snapshot) { match it { Snapshot { offset, bytes } => { is::<&i64>(offset); is::<&u64>(bytes); } } }
fn f1335() where Snapshot: Clone + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1336(a0: &std::path::Path, a1: &Listing) { is::<std::io::Result<PartitionSummary>>(ringlog::tools::explore::picture(a0, a1)) }
fn f1337(it: &Finding) { match it { Finding { kind, path, pos, offsets, fault } => { is::<&FindingKind>(kind); is::<&std::path::PathBuf>(path); is::<&Option<u64>>(pos); is::<&Option<(i64, Option<i64>)>>(offsets); is::<&String>(fault); } } }
fn f1338(a0: FindingKind, a1: impl Into<std::path::PathBuf>, a2: impl std::string::ToString) { is::<Finding>(<Finding>::new(a0, a1, a2)) }
fn f1339(a0: Finding, a1: u64) { is::<Finding>(<Finding>::at(a0, a1)) }
fn f1340(a0: Finding, a1: i64, a2: Option<i64>) { is::<Finding>(<Finding>::offsets(a0, a1, a2)) }
fn f1341() where Finding: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1342(it: &FindingKind) { match it { FindingKind::TornTail => {} FindingKind::Damage => {} FindingKind::Order => {} FindingKind::Records => {} FindingKind::Index => {} FindingKind::TimeIndex => {} FindingKind::TxnIndex => {} FindingKind::Snapshot => {} FindingKind::Epochs => {} FindingKind::Metadata => {} FindingKind::Checkpoint => {} FindingKind::DamageList => {} FindingKind::NodeFile => {} FindingKind::OwnFile => {} FindingKind::LogEnd => {} FindingKind::Orphan => {} FindingKind::Unfinished => {} FindingKind::Foreign => {} FindingKind::Unreadable => {} FindingKind::Unreplayed => {} FindingKind::JournalDamage => {} FindingKind::Manifest => {} } }
const fn f1343(a0: FindingKind) { is::<&'static str>(<FindingKind>::name(a0)) }
const fn f1344(a0: FindingKind) { is::<&'static str>(<FindingKind>::effect(a0)) }
fn f1345(a0: FindingKind, a1: &str) { is::<String>(<FindingKind>::next_step(a0, a1)) }
fn f1346() where FindingKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1347<Own: ringlog::tools::findings::Reporter>(a0: &mut Own, a1: Finding) { is::<()>(<Own>::finding(a0, a1)) }
fn f1348<Own: ringlog::tools::findings::Reporter>(a0: &mut Own, a1: &std::path::Path, a2: String) { is::<()>(<Own>::note(a0, a1, a2)) }
fn f1349<Own: ringlog::tools::findings::Reporter>(a0: &mut Own, a1: u64) { is::<()>(<Own>::progress(a0, a1)) }
impl ringlog::tools::findings::Reporter for UsersType { fn finding(self: &mut Self, _: Finding) -> () { loop {} } fn note(self: &mut Self, _: &std::path::Path, _: String) -> () { loop {} } fn progress(self: &mut Self, _: u64) -> () { loop {} } }
fn f1351(it: &Beside) { match it { Beside { .. } => {  } } }
fn f1352(a0: &std::path::Path, a1: SegmentFile) { is::<Option<Beside>>(<Beside>::open(a0, a1)) }
fn f1353(a0: &Beside, a1: OffsetEntry) { is::<std::io::Result<Option<i64>>>(<Beside>::offset_mismatch(a0, a1)) }
fn f1354(a0: &mut Beside, a1: TimeEntry) { is::<std::io::Result<Option<TimeMismatch>>>(<Beside>::time_mismatch(a0, a1)) }
fn f1355() where Beside: Send + Sync + std::fmt::Debug {}
fn f1356(it: &TimeMismatch) { match it { TimeMismatch::Timestamp { log } => { is::<&i64>(log); } TimeMismatch::Offset { log } => { is::<&i64>(log); } } }
fn f1357() where TimeMismatch: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1358(a0: &(impl ringlog::tools::source::ReadAt), a1: u64) { is::<std::io::Result<Option<BatchHeader>>>(ringlog::tools::index_check::header_at(a0, a1)) }
fn f1359<S, E>(it: &Entries<S, E>) { match it { Entries { .. } => {  } } }
fn f1360<S: ringlog::tools::source::ReadAt, E: ringlog::tools::index_file::Entry>(a0: S) { is::<std::io::Result<Entries<S, E>>>(<Entries<S, E>>::new(a0)) }
fn f1361<S: ringlog::tools::source::ReadAt, E: ringlog::tools::index_file::Entry>(a0: &Entries<S, E>) { is::<u64>(<Entries<S, E>>::file_len(a0)) }
fn f1362<S: ringlog::tools::source::ReadAt, E: ringlog::tools::index_file::Entry>(a0: &Entries<S, E>) { is::<usize>(<Entries<S, E>>::number(a0)) }
fn f1363<S: ringlog::tools::source::ReadAt, E: ringlog::tools::index_file::Entry>(a0: &mut Entries<S, E>) { is::<std::io::Result<Option<E>>>(<Entries<S, E>>::next_entry(a0)) }
fn f1364<S: ringlog::tools::source::ReadAt, E: ringlog::tools::index_file::Entry>(a0: &Entries<S, E>) { is::<Option<IndexFault>>(<Entries<S, E>>::fault(a0)) }
fn f1365<S: ringlog::tools::source::ReadAt, E: ringlog::tools::index_file::Entry>(a0: &mut Entries<S, E>) { is::<std::io::Result<(u64, Option<u64>)>>(<Entries<S, E>>::unused(a0)) }
fn f1366<E>(it: &Floor<E>) { match it { Floor { entry, number, probes } => { is::<&Option<E>>(entry); is::<&u64>(number); is::<&u32>(probes); } } }
fn f1367<Own: ringlog::tools::index_file::Entry>() { is::<usize>(<Own>::LEN) }
fn f1368<Own: ringlog::tools::index_file::Entry>(a0: &[u8]) { is::<Option<Own>>(<Own>::decode(a0)) }
fn f1369<Own: ringlog::tools::index_file::Entry>(a0: &Own) { is::<u32>(<Own>::relative_offset(a0)) }
fn f1370<Own: ringlog::tools::index_file::Entry>(a0: &Own) { is::<bool>(<Own>::is_blank(a0)) }
fn f1371<Own: ringlog::tools::index_file::Entry>(a0: &Own, a1: Option<Own>, a2: usize) { is::<Option<IndexFault>>(<Own>::fault(a0, a1, a2)) }
fn f1372<E: ringlog::tools::index_file::Entry>(a0: &(impl ringlog::tools::source::ReadAt), a1: impl std::ops::Fn(&E) -> bool) { is::<std::io::Result<Floor<E>>>(ringlog::tools::index_file::floor::<E>(a0, a1)) }
fn f1373(it: &Hit) { match it { Hit { segment, position, base_offset, last_offset, timestamp, offset } => { is::<&i64>(segment); is::<&u64>(position); is::<&i64>(base_offset); is::<&i64>(last_offset); is::<&i64>(timestamp); is::<&Option<i64>>(offset); } } }
fn f1374() where Hit: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1375(it: &Lookup) { match it { Lookup { steps, found } => { is::<&Vec<Step>>(steps); is::<&Option<Hit>>(found); } } }
fn f1376() where Lookup: Clone + Default + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1377(it: &Step) { match it { Step { what, file, read_bytes } => { is::<&String>(what); is::<&Option<String>>(file); is::<&u64>(read_bytes); } } }
fn f1378() where Step: Clone + Eq + PartialEq + Send + Sync + serde::Serialize + std::fmt::Debug {}
fn f1379(a0: &Listing, a1: i64) { is::<std::io::Result<Lookup>>(ringlog::tools::lookup::by_offset(a0, a1)) }
fn f1380(a0: &Listing, a1: i64) { is::<std::io::Result<Lookup>>(ringlog::tools::lookup::by_time(a0, a1)) }
fn f1381(a0: &std::path::Path, a1: &Listing, a2: &PartitionSummary, a3: Option<i64>) { is::<std::io::Result<String>>(ringlog::tools::page::page(a0, a1, a2, a3)) }
fn f1382() { is::<&[&str; 4]>(&ringlog::tools::partition::CHECKPOINTS) }
fn f1383() { is::<&&str>(&ringlog::tools::partition::CLEAN_MARKER) }
fn f1384(it: &Around) { match it { Around { clean, recovery_point, high_watermark, log_start, compacted_to } => { is::<&Option<bool>>(clean); is::<&Option<i64>>(recovery_point); is::<&Option<i64>>(high_watermark); is::<&Option<i64>>(log_start); is::<&Option<i64>>(compacted_to); } } }
fn f1385(a0: &std::path::Path, a1: &mut Checkpoints) { is::<Around>(<Around>::read(a0, a1)) }
fn f1386() where Around: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1387(it: &Checkpoints) { match it { Checkpoints { .. } => {  } } }
fn f1388() where Checkpoints: Default + Send + Sync {}
fn f1389() { is::<&&str>(&ringlog::tools::partition::EPOCHS) }
fn f1390(it: &ringlog::tools::partition::Cut) { match it { ringlog::tools::partition::Cut { path, origin, bytes, modified } => { is::<&std::path::PathBuf>(path); is::<&CutFile>(origin); is::<&u64>(bytes); is::<&Option<std::time::SystemTime>>(modified); } } }
fn f1391() where ringlog::tools::partition::Cut: Clone + Send + Sync + std::fmt::Debug {}
fn f1392(it: &Listing) { match it { Listing { dir, segments, snapshots, cuts, deleted, cleaned, swaps, metadata_snapshots, foreign, remote } => { is::<&std::path::PathBuf>(dir); is::<&std::collections::BTreeMap<i64, SegmentFiles>>(segments); is::<&std::collections::BTreeMap<i64, u64>>(snapshots); is::<&Vec<ringlog::tools::partition::Cut>>(cuts); is::<&Vec<(std::path::PathBuf, u64)>>(deleted); is::<&Vec<std::path::PathBuf>>(cleaned); is::<&Vec<std::path::PathBuf>>(swaps); is::<&Vec<std::path::PathBuf>>(metadata_snapshots); is::<&Vec<std::path::PathBuf>>(foreign); is::<&Option<std::result::Result<SavedManifest, String>>>(remote); } } }
fn f1393(a0: &std::path::Path) { is::<std::io::Result<Listing>>(<Listing>::read(a0)) }
fn f1394(a0: &Listing, a1: i64, a2: FileKind) { is::<std::path::PathBuf>(<Listing>::path(a0, a1, a2)) }
fn f1395(a0: &Listing) { is::<Option<i64>>(<Listing>::last_base(a0)) }
fn f1396() where Listing: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1397() { is::<&&str>(&ringlog::tools::partition::METADATA) }
fn f1398(it: &SegmentFiles) { match it { SegmentFiles { base_offset, log_bytes, others } => { is::<&i64>(base_offset); is::<&Option<u64>>(log_bytes); is::<&std::collections::BTreeMap<FileKind, u64>>(others); } } }
fn f1399() where SegmentFiles: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1400(a0: &std::path::Path) { is::<bool>(ringlog::tools::partition::is_data_dir(a0)) }
fn f1401(a0: &std::path::Path) { is::<std::io::Result<Vec<std::path::PathBuf>>>(ringlog::tools::partition::partition_dirs(a0)) }
fn f1402(a0: &std::path::Path) { is::<std::io::Result<Option<Vec<u8>>>>(ringlog::tools::partition::read_small(a0)) }
fn f1403(it: &Change) { match it { Change { path, bytes_before, bytes } => { is::<&std::path::PathBuf>(path); is::<&Option<u64>>(bytes_before); is::<&Option<u64>>(bytes); } } }
fn f1404() where Change: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1405(it: &ringlog::tools::rebuild::Options) { match it { ringlog::tools::rebuild::Options { limits, all, dry_run } => { is::<&IndexLimits>(limits); is::<&bool>(all); is::<&bool>(dry_run); } } }
fn f1406() where ringlog::tools::rebuild::Options: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn f1407(a0: &std::path::Path, a1: &ringlog::tools::rebuild::Options, a2: &mut (dyn ringlog::tools::findings::Reporter)) { is::<std::io::Result<Vec<Change>>>(ringlog::tools::rebuild::run(a0, a1, a2)) }
fn f1408(it: &RecordReader) { match it { RecordReader { .. } => {  } } }
fn f1409(a0: &mut RecordReader, a1: &Batch<'_>, a2: &mut (dyn std::ops::FnMut(&Unpacked<'_>))) { is::<std::result::Result<(), ringlog::format::unpack::UnpackError>>(<RecordReader>::each(a0, a1, a2)) }
fn f1410(a0: &mut RecordReader, a1: &BatchHeader, a2: &[u8], a3: &mut (dyn std::ops::FnMut(&Unpacked<'_>))) { is::<std::result::Result<(), ringlog::format::unpack::UnpackError>>(<RecordReader>::each_as(a0, a1, a2, a3)) }
fn f1411() where RecordReader: Default + Send + Sync + std::fmt::Debug {}
fn f1412<S>(it: &FileWindow<S>) { match it { FileWindow { source, .. } => { is::<&S>(source); } } }
fn f1413<S: ringlog::tools::source::ReadAt>(a0: S) { is::<FileWindow<S>>(<FileWindow<S>>::new(a0)) }
fn f1414<S: ringlog::tools::source::ReadAt>(a0: &mut FileWindow<S>, a1: u64, a2: usize, a3: u64) { is::<std::io::Result<&[u8]>>(<FileWindow<S>>::get(a0, a1, a2, a3)) }
fn f1415<S: ringlog::tools::source::ReadAt>(a0: &mut FileWindow<S>) { is::<()>(<FileWindow<S>>::forget(a0)) }
fn f1416<S: ringlog::tools::source::ReadAt>(a0: &FileWindow<S>) { is::<u64>(<FileWindow<S>>::read_bytes(a0)) }
fn f1417<Own: ringlog::tools::source::ReadAt>(a0: &Own, a1: &mut [u8], a2: u64) { is::<std::io::Result<usize>>(<Own>::read_at(a0, a1, a2)) }
fn f1418<Own: ringlog::tools::source::ReadAt>(a0: &Own) { is::<std::io::Result<u64>>(<Own>::size(a0)) }
impl ringlog::tools::source::ReadAt for UsersType { fn read_at(self: &Self, _: &mut [u8], _: u64) -> std::io::Result<usize> { loop {} } fn size(self: &Self) -> std::io::Result<u64> { loop {} } }
fn f1420() { is::<&usize>(&ringlog::tools::source::STEP_BYTES) }
fn f1421(a0: impl std::convert::AsRef<std::path::Path>) { is::<std::io::Result<std::fs::File>>(ringlog::tools::source::open(a0)) }
fn f1422(a0: &(impl ringlog::tools::source::ReadAt), a1: &mut [u8], a2: u64) { is::<std::io::Result<usize>>(ringlog::tools::source::read_full(a0, a1, a2)) }
fn f1423(it: &Totals) { match it { Totals { partitions, segments, batches, records, bytes } => { is::<&u64>(partitions); is::<&u64>(segments); is::<&u64>(batches); is::<&u64>(records); is::<&u64>(bytes); } } }
fn f1424() where Totals: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1425(a0: &std::path::Path) { is::<std::io::Result<u64>>(ringlog::tools::verify::log_bytes(a0)) }
fn f1426(a0: &std::path::Path, a1: &mut (dyn ringlog::tools::findings::Reporter)) { is::<std::io::Result<Totals>>(ringlog::tools::verify::partition(a0, a1)) }
fn f1427(a0: &std::path::Path, a1: &mut (dyn ringlog::tools::findings::Reporter)) { is::<std::io::Result<Totals>>(ringlog::tools::verify::run(a0, a1)) }
fn f1428(a0: &std::path::Path, a1: FindingKind, a2: &mut (dyn ringlog::tools::findings::Reporter), a3: impl std::ops::FnOnce(&[u8]) -> std::result::Result<(), String>) { is::<()>(ringlog::tools::verify::text(a0, a1, a2, a3)) }
fn f1429() { is::<&usize>(&ringlog::tools::walk::BATCH_BYTES_MAX) }
fn f1430(it: &Bad) { match it { Bad { pos, len, why, at_end, zeros, offset_min } => { is::<&u64>(pos); is::<&u64>(len); is::<&BatchError>(why); is::<&bool>(at_end); is::<&bool>(zeros); is::<&i64>(offset_min); } } }
fn f1431() where Bad: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1432<'a>(it: &Item<'a>) { match it { Item::Batch { 0: a0 } => { is::<&Batch<'a>>(a0); } Item::Bad { 0: a0 } => { is::<&Bad>(a0); } } }
fn f1433() where Item<'static>: Send + Sync + std::fmt::Debug {}
fn f1434<'a>(it: &Batch<'a>) { match it { Batch { pos, header, bytes, fault } => { is::<&u64>(pos); is::<&BatchHeader>(header); is::<&&'a [u8]>(bytes); is::<&Option<BatchError>>(fault); } } }
fn f1435<'a>(a0: &Batch<'a>) { is::<bool>(<Batch<'a>>::crc_ok(a0)) }
fn f1436<'a>(a0: &Batch<'a>) { is::<&'a [u8]>(<Batch<'a>>::payload(a0)) }
fn f1437() where Batch<'static>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn f1438<S>(it: &Walk<S>) { match it { Walk { .. } => {  } } }
fn f1439<S: ringlog::tools::source::ReadAt>(a0: S) { is::<std::io::Result<Walk<S>>>(<Walk<S>>::new(a0)) }
fn f1440<S: ringlog::tools::source::ReadAt>(a0: S, a1: u64, a2: u64) { is::<std::io::Result<Walk<S>>>(<Walk<S>>::part(a0, a1, a2)) }
fn f1441<S: ringlog::tools::source::ReadAt>(a0: &Walk<S>) { is::<u64>(<Walk<S>>::pos(a0)) }
fn f1442<S: ringlog::tools::source::ReadAt>(a0: &Walk<S>) { is::<u64>(<Walk<S>>::read_bytes(a0)) }
fn f1443<S: ringlog::tools::source::ReadAt>(a0: &Walk<S>) { is::<bool>(<Walk<S>>::is_at_limit(a0)) }
fn f1444<S: ringlog::tools::source::ReadAt>(a0: &mut Walk<S>) { is::<std::io::Result<Option<Item<'_>>>>(<Walk<S>>::next_item(a0)) }
fn f1445(it: &ringlog_client::blocking::Client) { match it { ringlog_client::blocking::Client { .. } => {  } } }
fn f1446(a0: &str) { is::<ringlog_client::Result<ringlog_client::blocking::Client>>(<ringlog_client::blocking::Client>::connect(a0)) }
fn f1447() { is::<ClientBuilder<ringlog_client::blocking::Client>>(<ringlog_client::blocking::Client>::builder()) }
fn f1448(a0: &ringlog_client::blocking::Client, a1: &str) { is::<ProducerBuilder<ringlog_client::blocking::Client>>(<ringlog_client::blocking::Client>::producer(a0, a1)) }
fn f1449(a0: &ringlog_client::blocking::Client, a1: &str) { is::<ConsumerBuilder<ringlog_client::blocking::Client>>(<ringlog_client::blocking::Client>::consumer(a0, a1)) }
fn f1450(a0: &ringlog_client::blocking::Client, a1: &str, a2: &str) { is::<ringlog_client::Result<GroupMember>>(<ringlog_client::blocking::Client>::group_member(a0, a1, a2)) }
fn f1451(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Client>::ensure_topic(a0, a1, a2, a3)) }
fn f1452(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<ringlog_client::Result<Vec<String>>>(<ringlog_client::blocking::Client>::create_topic(a0, a1, a2, a3)) }
fn f1453(a0: &ringlog_client::blocking::Client, a1: &str) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Client>::delete_topic(a0, a1)) }
fn f1454(a0: &ringlog_client::blocking::Client, a1: &str, a2: &[(&str, Option<&str>)]) { is::<ringlog_client::Result<Altered>>(<ringlog_client::blocking::Client>::alter_topic(a0, a1, a2)) }
fn f1455(a0: &ringlog_client::blocking::Client, a1: &str) { is::<ringlog_client::Result<TopicDescription>>(<ringlog_client::blocking::Client>::describe_topic(a0, a1)) }
fn f1456(a0: &ringlog_client::blocking::Client) { is::<ringlog_client::Result<Vec<(String, u32)>>>(<ringlog_client::blocking::Client>::topics(a0)) }
fn f1457(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32, a3: &ringlog_client::Start) { is::<ringlog_client::Result<i64>>(<ringlog_client::blocking::Client>::offset_at(a0, a1, a2, a3)) }
fn f1458(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32, a3: i64) { is::<ringlog_client::Result<i64>>(<ringlog_client::blocking::Client>::delete_records(a0, a1, a2, a3)) }
fn f1459(a0: &ringlog_client::blocking::Client, a1: &str, a2: u32) { is::<ringlog_client::Result<i64>>(<ringlog_client::blocking::Client>::flush(a0, a1, a2)) }
fn f1460(a0: &ringlog_client::blocking::Client) { is::<ServerInfo>(<ringlog_client::blocking::Client>::info(a0)) }
fn f1461(a0: &ringlog_client::blocking::Client) { is::<ringlog_client::Result<Stats>>(<ringlog_client::blocking::Client>::stats(a0)) }
fn f1462() where ringlog_client::blocking::Client: Clone + Send + Sync {}
fn f1463(it: &ringlog_client::blocking::Consumer) { match it { ringlog_client::blocking::Consumer { .. } => {  } } }
fn f1464(a0: &mut ringlog_client::blocking::Consumer) { is::<ringlog_client::Result<Option<ConsumerRecord>>>(<ringlog_client::blocking::Consumer>::recv(a0)) }
fn f1465(a0: &mut ringlog_client::blocking::Consumer, a1: std::time::Duration) { is::<ringlog_client::Result<Option<ConsumerRecord>>>(<ringlog_client::blocking::Consumer>::recv_within(a0, a1)) }
fn f1466(a0: &ringlog_client::blocking::Consumer) { is::<Vec<Position>>(<ringlog_client::blocking::Consumer>::positions(a0)) }
fn f1467(a0: &mut ringlog_client::blocking::Consumer) { is::<Vec<(u32, std::ops::Range<i64>)>>(<ringlog_client::blocking::Consumer>::skipped(a0)) }
fn f1468(a0: &mut ringlog_client::blocking::Consumer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Consumer>::commit(a0)) }
fn f1469(a0: ringlog_client::blocking::Consumer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Consumer>::close(a0)) }
fn f1470(a0: &mut ringlog_client::blocking::Consumer, a1: std::time::Duration, a2: impl std::ops::FnMut(u32, &ringlog::format::record::Record<'_>) -> bool) { is::<ringlog_client::Result<Option<Vec<Position>>>>(<ringlog_client::blocking::Consumer>::visit_within(a0, a1, a2)) }
fn f1471() where ringlog_client::blocking::Consumer: Iterator + Send {}
fn f1472(it: &ringlog_client::blocking::Delivery) { match it { ringlog_client::blocking::Delivery { .. } => {  } } }
fn f1473() where ringlog_client::blocking::Delivery: Send + Sync + std::fmt::Debug {}
fn f1474(it: &ringlog_client::blocking::Producer) { match it { ringlog_client::blocking::Producer { .. } => {  } } }
fn f1475(a0: &mut ringlog_client::blocking::Producer, a1: impl ringlog_client::AsRecord) { is::<ringlog_client::Result<Appended>>(<ringlog_client::blocking::Producer>::send(a0, a1)) }
fn f1476(a0: &mut ringlog_client::blocking::Producer, a1: impl ringlog_client::AsRecord) { is::<ringlog_client::Result<ringlog_client::blocking::Delivery>>(<ringlog_client::blocking::Producer>::queue(a0, a1)) }
fn f1477(a0: &mut ringlog_client::blocking::Producer, a1: ringlog_client::blocking::Delivery) { is::<ringlog_client::Result<Appended>>(<ringlog_client::blocking::Producer>::wait(a0, a1)) }
fn f1478(a0: &mut ringlog_client::blocking::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Producer>::flush(a0)) }
fn f1479(a0: &mut ringlog_client::blocking::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Producer>::commit(a0)) }
fn f1480(a0: &mut ringlog_client::blocking::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Producer>::abort(a0)) }
fn f1481(a0: &mut ringlog_client::blocking::Producer, a1: impl std::iter::IntoIterator<Item = impl ringlog_client::AsRecord>) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Producer>::queue_all(a0, a1)) }
fn f1482(a0: &mut ringlog_client::blocking::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::blocking::Producer>::send_ready(a0)) }
fn f1483(a0: &ringlog_client::blocking::Producer) { is::<Option<std::time::Instant>>(<ringlog_client::blocking::Producer>::linger_deadline(a0)) }
fn f1484(a0: &ringlog_client::blocking::Producer) { is::<usize>(<ringlog_client::blocking::Producer>::batch_bytes_max(a0)) }
fn f1485() where ringlog_client::blocking::Producer: Send {}
fn f1486<C>(it: &ClientBuilder<C>) { match it { ClientBuilder { .. } => {  } } }
fn f1487(a0: &ClientBuilder<ringlog_client::blocking::Client>, a1: &str) { is::<ringlog_client::Result<ringlog_client::blocking::Client>>(<ClientBuilder<ringlog_client::blocking::Client>>::connect(a0, a1)) }
fn f1488<C>(a0: ClientBuilder<C>, a1: &str) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::name(a0, a1)) }
fn f1489<C>(a0: ClientBuilder<C>, a1: &str, a2: &str) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::login(a0, a1, a2)) }
fn f1490<C>(a0: ClientBuilder<C>, a1: Tls) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::tls(a0, a1)) }
fn f1491<C>(a0: ClientBuilder<C>, a1: Security) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::security(a0, a1)) }
fn f1492<C>(a0: ClientBuilder<C>, a1: &str) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::token(a0, a1)) }
fn f1493<C>(a0: ClientBuilder<C>, a1: std::time::Duration) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::request_timeout(a0, a1)) }
fn f1494<C>(a0: ClientBuilder<C>, a1: std::time::Duration) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::reconnect(a0, a1)) }
fn f1495<C>(a0: ClientBuilder<C>, a1: std::time::Duration) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::wait_for_server(a0, a1)) }
fn f1496<C>(a0: ClientBuilder<C>) { is::<ClientBuilder<C>>(<ClientBuilder<C>>::tell(a0, any())) }
async fn f1497(a0: &ClientBuilder<ringlog_client::Client>, a1: &str) { is::<ringlog_client::Result<ringlog_client::Client>>(<ClientBuilder<ringlog_client::Client>>::connect(a0, a1).await) }
fn f1498<C>(it: &ConsumerBuilder<C>) { match it { ConsumerBuilder { .. } => {  } } }
fn f1499(a0: ConsumerBuilder<ringlog_client::blocking::Client>, a1: u32, a2: ringlog_client::Start) { is::<ConsumerBuilder<ringlog_client::blocking::Client>>(<ConsumerBuilder<ringlog_client::blocking::Client>>::partition_from(a0, a1, a2)) }
fn f1500(a0: ConsumerBuilder<ringlog_client::blocking::Client>, a1: u32, a2: i64) { is::<ConsumerBuilder<ringlog_client::blocking::Client>>(<ConsumerBuilder<ringlog_client::blocking::Client>>::partition_until(a0, a1, a2)) }
fn f1501(a0: ConsumerBuilder<ringlog_client::blocking::Client>) { is::<ConsumerBuilder<ringlog_client::blocking::Client>>(<ConsumerBuilder<ringlog_client::blocking::Client>>::scan(a0)) }
fn f1502(a0: ConsumerBuilder<ringlog_client::blocking::Client>) { is::<ringlog_client::Result<ringlog_client::blocking::Consumer>>(<ConsumerBuilder<ringlog_client::blocking::Client>>::open(a0)) }
fn f1503<C>(a0: ConsumerBuilder<C>, a1: ringlog_client::Start) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::from(a0, a1)) }
fn f1504<C>(a0: ConsumerBuilder<C>, a1: &[u32]) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::partitions(a0, a1)) }
fn f1505<C>(a0: ConsumerBuilder<C>, a1: &str) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::group(a0, a1)) }
fn f1506<C>(a0: ConsumerBuilder<C>, a1: bool) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::auto_commit(a0, a1)) }
fn f1507<C>(a0: ConsumerBuilder<C>) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::stop_at_end(a0)) }
fn f1508<C>(a0: ConsumerBuilder<C>, a1: Isolation) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::isolation(a0, a1)) }
fn f1509<C>(a0: ConsumerBuilder<C>) { is::<ConsumerBuilder<C>>(<ConsumerBuilder<C>>::skip_damage(a0)) }
async fn f1510(a0: ConsumerBuilder<ringlog_client::Client>) { is::<ringlog_client::Result<ringlog_client::Consumer>>(<ConsumerBuilder<ringlog_client::Client>>::open(a0).await) }
fn f1511<C>(it: &ProducerBuilder<C>) { match it { ProducerBuilder { .. } => {  } } }
fn f1512(a0: ProducerBuilder<ringlog_client::blocking::Client>, a1: BulkLoad) { is::<ProducerBuilder<ringlog_client::blocking::Client>>(<ProducerBuilder<ringlog_client::blocking::Client>>::bulk_load(a0, a1)) }
fn f1513(a0: ProducerBuilder<ringlog_client::blocking::Client>) { is::<ringlog_client::Result<ringlog_client::blocking::Producer>>(<ProducerBuilder<ringlog_client::blocking::Client>>::open(a0)) }
fn f1514<C>(a0: ProducerBuilder<C>, a1: AckLevel) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::acks(a0, a1)) }
fn f1515<C>(a0: ProducerBuilder<C>, a1: Codec) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::compression(a0, a1)) }
fn f1516<C>(a0: ProducerBuilder<C>, a1: impl ringlog_client::Partitioner + 'static) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::partitioner(a0, a1)) }
fn f1517<C>(a0: ProducerBuilder<C>, a1: usize) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::batch_bytes(a0, a1)) }
fn f1518<C>(a0: ProducerBuilder<C>, a1: usize) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::buffer_bytes(a0, a1)) }
fn f1519<C>(a0: ProducerBuilder<C>, a1: std::time::Duration) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::linger(a0, a1)) }
fn f1520<C>(a0: ProducerBuilder<C>, a1: usize) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::in_flight(a0, a1)) }
fn f1521<C>(a0: ProducerBuilder<C>, a1: bool) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::idempotence(a0, a1)) }
fn f1522<C>(a0: ProducerBuilder<C>, a1: &str) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::transactional_id(a0, a1)) }
fn f1523<C>(a0: ProducerBuilder<C>, a1: std::time::Duration) { is::<ProducerBuilder<C>>(<ProducerBuilder<C>>::transaction_timeout(a0, a1)) }
async fn f1524(a0: ProducerBuilder<ringlog_client::Client>) { is::<ringlog_client::Result<ringlog_client::Producer>>(<ProducerBuilder<ringlog_client::Client>>::open(a0).await) }
fn f1525(it: &ringlog_client::Client) { match it { ringlog_client::Client { .. } => {  } } }
async fn f1526(a0: &str) { is::<ringlog_client::Result<ringlog_client::Client>>(<ringlog_client::Client>::connect(a0).await) }
fn f1527() { is::<ClientBuilder<ringlog_client::Client>>(<ringlog_client::Client>::builder()) }
fn f1528(a0: &ringlog_client::Client, a1: &str) { is::<ProducerBuilder<ringlog_client::Client>>(<ringlog_client::Client>::producer(a0, a1)) }
fn f1529(a0: &ringlog_client::Client, a1: &str) { is::<ConsumerBuilder<ringlog_client::Client>>(<ringlog_client::Client>::consumer(a0, a1)) }
async fn f1530(a0: &ringlog_client::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<ringlog_client::Result<()>>(<ringlog_client::Client>::ensure_topic(a0, a1, a2, a3).await) }
async fn f1531(a0: &ringlog_client::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<ringlog_client::Result<Vec<String>>>(<ringlog_client::Client>::create_topic(a0, a1, a2, a3).await) }
async fn f1532(a0: &ringlog_client::Client, a1: &str) { is::<ringlog_client::Result<()>>(<ringlog_client::Client>::delete_topic(a0, a1).await) }
async fn f1533(a0: &ringlog_client::Client, a1: &str, a2: &[(&str, Option<&str>)]) { is::<ringlog_client::Result<Altered>>(<ringlog_client::Client>::alter_topic(a0, a1, a2).await) }
async fn f1534(a0: &ringlog_client::Client, a1: &str) { is::<ringlog_client::Result<TopicDescription>>(<ringlog_client::Client>::describe_topic(a0, a1).await) }
async fn f1535(a0: &ringlog_client::Client) { is::<ringlog_client::Result<Vec<(String, u32)>>>(<ringlog_client::Client>::topics(a0).await) }
async fn f1536(a0: &ringlog_client::Client, a1: &str, a2: u32, a3: &ringlog_client::Start) { is::<ringlog_client::Result<i64>>(<ringlog_client::Client>::offset_at(a0, a1, a2, a3).await) }
async fn f1537(a0: &ringlog_client::Client, a1: &str, a2: u32, a3: i64) { is::<ringlog_client::Result<i64>>(<ringlog_client::Client>::delete_records(a0, a1, a2, a3).await) }
async fn f1538(a0: &ringlog_client::Client, a1: &str, a2: u32) { is::<ringlog_client::Result<i64>>(<ringlog_client::Client>::flush(a0, a1, a2).await) }
async fn f1539(a0: &ringlog_client::Client) { is::<ServerInfo>(<ringlog_client::Client>::info(a0).await) }
async fn f1540(a0: &ringlog_client::Client) { is::<ringlog_client::Result<Stats>>(<ringlog_client::Client>::stats(a0).await) }
fn f1541() where ringlog_client::Client: Clone + Send + Sync {}
fn f1542(it: &ringlog_client::Consumer) { match it { ringlog_client::Consumer { .. } => {  } } }
async fn f1543(a0: &mut ringlog_client::Consumer) { is::<ringlog_client::Result<Option<ConsumerRecord>>>(<ringlog_client::Consumer>::recv(a0).await) }
fn f1544(a0: &ringlog_client::Consumer) { is::<Vec<Position>>(<ringlog_client::Consumer>::positions(a0)) }
fn f1545(a0: &mut ringlog_client::Consumer) { is::<Vec<(u32, std::ops::Range<i64>)>>(<ringlog_client::Consumer>::skipped(a0)) }
async fn f1546(a0: &mut ringlog_client::Consumer) { is::<ringlog_client::Result<()>>(<ringlog_client::Consumer>::commit(a0).await) }
async fn f1547(a0: ringlog_client::Consumer) { is::<ringlog_client::Result<()>>(<ringlog_client::Consumer>::close(a0).await) }
fn f1548() where ringlog_client::Consumer: Send {}
fn f1549(it: &ringlog_client::Producer) { match it { ringlog_client::Producer { .. } => {  } } }
async fn f1550(a0: &ringlog_client::Producer, a1: impl ringlog_client::AsRecord) { is::<ringlog_client::Result<Appended>>(<ringlog_client::Producer>::send(a0, a1).await) }
async fn f1551(a0: &ringlog_client::Producer, a1: impl ringlog_client::AsRecord) { is::<ringlog_client::Result<ringlog_client::Delivery>>(<ringlog_client::Producer>::queue(a0, a1).await) }
async fn f1552(a0: &ringlog_client::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::Producer>::flush(a0).await) }
async fn f1553(a0: &ringlog_client::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::Producer>::commit(a0).await) }
async fn f1554(a0: &ringlog_client::Producer) { is::<ringlog_client::Result<()>>(<ringlog_client::Producer>::abort(a0).await) }
fn f1555() where ringlog_client::Producer: Clone + Send + Sync {}
fn f1556(it: &Socket) { match it { Socket::Blocking { 0: a0 } => { is::<&ringlog::client::blocking::Blocking>(a0); } Socket::Uring { 0: a0 } => { is::<&Box<ringlog::client::blocking::Blocking>>(a0); } } }
fn f1557(a0: &str, a1: Transport, a2: std::time::Duration) { is::<std::result::Result<Socket, ringlog::client::Error>>(<Socket>::dial(a0, a1, a2)) }
fn f1558(a0: &mut Socket, a1: &mut Machine, a2: &[u8], a3: std::time::Duration) { is::<std::io::Result<()>>(<Socket>::send(a0, a1, a2, a3)) }
fn f1559(a0: &mut Socket, a1: &mut Machine, a2: std::time::Duration) { is::<std::io::Result<Received>>(<Socket>::receive(a0, a1, a2)) }
fn f1560() where Socket: Send + Sync {}
fn f1561() { is::<std::io::Result<()>>(ringlog::client::uring::probe()) }
fn f1562(it: &ringlog::client::Ack) { match it { ringlog::client::Ack { sent, result } => { is::<&Sent>(sent); is::<&std::result::Result<Met, ServerError>>(result); } } }
fn f1563() where ringlog::client::Ack: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1564(it: &Met) { match it { Met { base, append_time, level_met, log_start } => { is::<&Option<Offset>>(base); is::<&ringlog::types::WallMs>(append_time); is::<&AckLevel>(level_met); is::<&Offset>(log_start); } } }
fn f1565() where Met: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1566(it: &Sent) { match it { Sent { partition, number, first_record, records, bytes } => { is::<&u32>(partition); is::<&u64>(number); is::<&u64>(first_record); is::<&u32>(records); is::<&usize>(bytes); } } }
fn f1567() where Sent: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1568(it: &BadBatch) { match it { BadBatch { what, next } => { is::<&String>(what); is::<&Option<i64>>(next); } } }
fn f1569() where BadBatch: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1570(it: &ringlog::client::batches::Decoder) { match it { ringlog::client::batches::Decoder { .. } => {  } } }
fn f1571(a0: bool, a1: u64) { is::<ringlog::client::batches::Decoder>(<ringlog::client::batches::Decoder>::new(a0, a1)) }
fn f1572(a0: &[u8], a1: i64) { is::<std::result::Result<Walked, String>>(<ringlog::client::batches::Decoder>::walk(a0, a1)) }
fn f1573(a0: &mut ringlog::client::batches::Decoder, a1: &[u8], a2: (i64, i64), a3: &mut (impl std::ops::FnMut(&ringlog::format::record::Record<'_>))) { is::<HandedOut>(<ringlog::client::batches::Decoder>::hand_out(a0, a1, a2, a3)) }
fn f1574() where ringlog::client::batches::Decoder: Send + Sync + std::fmt::Debug {}
fn f1575(it: &HandedOut) { match it { HandedOut { records, bytes, position, epoch, fault } => { is::<&u64>(records); is::<&u64>(bytes); is::<&i64>(position); is::<&Option<i32>>(epoch); is::<&Option<BadBatch>>(fault); } } }
fn f1576() where HandedOut: Clone + Send + Sync + std::fmt::Debug {}
fn f1577(it: &Walked) { match it { Walked { batches, next, epoch, cut } => { is::<&u64>(batches); is::<&i64>(next); is::<&i32>(epoch); is::<&bool>(cut); } } }
fn f1578() where Walked: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1579(it: &ringlog::client::Error) { match it { ringlog::client::Error::Io { address, action, source } => { is::<&String>(address); is::<&&'static str>(action); is::<&std::io::Error>(source); } ringlog::client::Error::Closed { address, unanswered } => { is::<&String>(address); is::<&usize>(unanswered); } ringlog::client::Error::TimedOut { address, api, after } => { is::<&String>(address); is::<&Api>(api); is::<&std::time::Duration>(after); } ringlog::client::Error::Protocol { address, source } => { is::<&String>(address); is::<&MachineError>(source); } ringlog::client::Error::Unsendable { 0: a0 } => { is::<&WireError>(a0); } ringlog::client::Error::Server { 0: a0 } => { is::<&ServerError>(a0); } ringlog::client::Error::Full { in_flight, max } => { is::<&usize>(in_flight); is::<&usize>(max); } ringlog::client::Error::NoPartition { topic, partition } => { is::<&String>(topic); is::<&u32>(partition); } ringlog::client::Error::TopicReplaced { topic } => { is::<&String>(topic); } ringlog::client::Error::Records { topic, partition, offset, what } => { is::<&String>(topic); is::<&u32>(partition); is::<&i64>(offset); is::<&String>(what); } ringlog::client::Error::Cut { topic, partition, offset, last_epoch, end, epoch } => { is::<&String>(topic); is::<&u32>(partition); is::<&i64>(offset); is::<&i32>(last_epoch); is::<&i64>(end); is::<&i32>(epoch); } ringlog::client::Error::OutOfRange { offset, start, end } => { is::<&i64>(offset); is::<&i64>(start); is::<&i64>(end); } ringlog::client::Error::NoUring { 0: a0 } => { is::<&std::io::Error>(a0); } ringlog::client::Error::NoProducerIds { server } => { is::<&String>(server); } ringlog::client::Error::Codec { 0: a0 } => { is::<&std::io::Error>(a0); } } }
fn f1580(a0: &ringlog::client::Error) { is::<bool>(<ringlog::client::Error>::may_pass(a0)) }
fn f1581(a0: &ringlog::client::Error) { is::<bool>(<ringlog::client::Error>::is_disconnect(a0)) }
fn f1582(a0: &ringlog::client::Error) { is::<bool>(<ringlog::client::Error>::is_authentication_failure(a0)) }
fn f1583(a0: &ringlog::client::Error) { is::<bool>(<ringlog::client::Error>::is_moved(a0)) }
fn f1584(a0: &ringlog::client::Error) { is::<bool>(<ringlog::client::Error>::is_retriable(a0)) }
fn f1585(a0: &ringlog::client::Error) { is::<Option<ErrorCode>>(<ringlog::client::Error>::server_code(a0)) }
fn f1586() where ringlog::client::Error: From<WireError> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1587(it: &ServerError) { match it { ServerError { api, number, message, detail } => { is::<&Api>(api); is::<&i16>(number); is::<&String>(message); is::<&Detail>(detail); } } }
fn f1588(a0: &ServerError) { is::<Option<ErrorCode>>(<ServerError>::code(a0)) }
fn f1589() where ServerError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1590() { is::<&std::time::Duration>(&ringlog::client::METADATA_MAX_AGE) }
fn f1591() { is::<&usize>(&ringlog::client::IDEMPOTENT_IN_FLIGHT_MAX) }
fn f1592(it: &ringlog::client::machine::Answer) { match it { ringlog::client::machine::Answer { ticket, api, error } => { is::<&Ticket>(ticket); is::<&Api>(api); is::<&i16>(error); } } }
fn f1593() where ringlog::client::machine::Answer: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1594(it: &Machine) { match it { Machine { .. } => {  } } }
fn f1595(a0: usize) { is::<Machine>(<Machine>::new(a0)) }
fn f1596(a0: &mut Machine, a1: usize, a2: u32) { is::<()>(<Machine>::limit(a0, a1, a2)) }
fn f1597(a0: &Machine) { is::<usize>(<Machine>::in_flight(a0)) }
fn f1598(a0: &Machine) { is::<usize>(<Machine>::in_flight_max(a0)) }
fn f1599(a0: &Machine) { is::<usize>(<Machine>::batches_bytes_max(a0)) }
fn f1600<'a, R: ringlog::protocol::Request<'a>>(a0: &mut Machine, a1: &R) { is::<std::result::Result<Ticket, SendError>>(<Machine>::request::<R>(a0, a1)) }
fn f1601(a0: &mut Machine, a1: Handle, a2: AckLevel, a3: usize) { is::<std::result::Result<Ticket, SendError>>(<Machine>::produce(a0, a1, a2, a3)) }
fn f1602(a0: &mut Machine, a1: Ticket) { is::<()>(<Machine>::abandon(a0, a1)) }
fn f1603(a0: &Machine, a1: Ticket) { is::<Option<Api>>(<Machine>::api_of(a0, a1)) }
fn f1604(a0: &Machine) { is::<usize>(<Machine>::awaited(a0)) }
fn f1605(a0: &Machine) { is::<&[u8]>(<Machine>::output(a0)) }
fn f1606(a0: &mut Machine, a1: usize) { is::<()>(<Machine>::sent(a0, a1)) }
fn f1607(a0: &mut Machine) { is::<&mut [u8]>(<Machine>::room_to_receive(a0)) }
fn f1608(a0: &mut Machine, a1: usize) { is::<()>(<Machine>::received(a0, a1)) }
fn f1609(a0: &mut Machine, a1: &[u8]) { is::<()>(<Machine>::feed(a0, a1)) }
fn f1610(a0: &mut Machine) { is::<std::result::Result<Option<ringlog::client::machine::Answer>, MachineError>>(<Machine>::next_answer(a0)) }
fn f1611(a0: &Machine) { is::<&[u8]>(<Machine>::body(a0)) }
fn f1612() where Machine: Send + Sync + std::fmt::Debug {}
fn f1613(it: &MachineError) { match it { MachineError::Frame { 0: a0 } => { is::<&FrameError>(a0); } MachineError::Wire { 0: a0 } => { is::<&WireError>(a0); } MachineError::Unasked { got } => { is::<&u32>(got); } MachineError::Order { got, want } => { is::<&u32>(got); is::<&u32>(want); } MachineError::Api { got, want } => { is::<&u8>(got); is::<&u8>(want); } } }
fn f1614() where MachineError: Clone + Copy + Eq + From<FrameError> + From<WireError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1615(it: &SendError) { match it { SendError::Full { in_flight, max } => { is::<&usize>(in_flight); is::<&usize>(max); } SendError::Wire { 0: a0 } => { is::<&WireError>(a0); } } }
fn f1616() where SendError: Clone + Copy + Eq + From<WireError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1617(it: &Ticket) { match it { Ticket { .. } => {  } } }
fn f1618() where Ticket: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f1619(a0: &[u8]) { is::<i32>(ringlog::client::partitioner::murmur2(a0)) }
fn f1620(a0: &[u8], a1: u32) { is::<u32>(ringlog::client::partition_for_key(a0, a1)) }
fn f1621(it: &Polled) { match it { Polled { records, bytes, position, high_watermark, log_start, skipped } => { is::<&u64>(records); is::<&u64>(bytes); is::<&i64>(position); is::<&i64>(high_watermark); is::<&i64>(log_start); is::<&Option<(i64, i64)>>(skipped); } } }
fn f1622(a0: &Polled) { is::<bool>(<Polled>::at_end(a0)) }
fn f1623() where Polled: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1624(it: &ringlog_client::Error) { match it { ringlog_client::Error { .. } => {  } } }
fn f1625(a0: &ringlog_client::Error) { is::<bool>(<ringlog_client::Error>::may_pass(a0)) }
fn f1626(a0: &ringlog_client::Error) { is::<ErrorKind>(<ringlog_client::Error>::kind(a0)) }
fn f1627(a0: &ringlog_client::Error) { is::<Fate>(<ringlog_client::Error>::fate(a0)) }
fn f1628(a0: &ringlog_client::Error) { is::<bool>(<ringlog_client::Error>::is_retriable(a0)) }
fn f1629(a0: &ringlog_client::Error) { is::<Option<ErrorCode>>(<ringlog_client::Error>::server_code(a0)) }
fn f1630(a0: &ringlog_client::Error) { is::<Option<u32>>(<ringlog_client::Error>::partition(a0)) }
fn f1631(a0: &ringlog_client::Error) { is::<Option<&ringlog::client::Error>>(<ringlog_client::Error>::cause(a0)) }
fn f1632() where ringlog_client::Error: Clone + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1633(it: &ErrorKind) { match it { ErrorKind::Connect => {} ErrorKind::Disconnected => {} ErrorKind::TimedOut => {} ErrorKind::NoSuchTopic => {} ErrorKind::TopicExists => {} ErrorKind::TopicReplaced => {} ErrorKind::TooLarge => {} ErrorKind::Refused => {} ErrorKind::OutOfRange { start, end } => { is::<&i64>(start); is::<&i64>(end); } ErrorKind::Cut { end, epoch } => { is::<&i64>(end); is::<&i32>(epoch); } ErrorKind::Damaged { next } => { is::<&Option<i64>>(next); } ErrorKind::WrongServer => {} ErrorKind::Rebalanced => {} ErrorKind::Authentication => {} ErrorKind::Authorization => {} ErrorKind::Fenced => {} ErrorKind::TransactionFailed => {} ErrorKind::AlreadyCommitted => {} _ => {} } }
fn f1634() where ErrorKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1635(it: &Fate) { match it { Fate::NotAppended => {} Fate::Unknown => {} } }
fn f1636() where Fate: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1637<T>(it: ringlog_client::Result<T>) { is::<std::result::Result<T, ringlog_client::Error>>(it) }
fn f1638(it: &EncodingError) { match it { EncodingError { line, why, .. } => { is::<&usize>(line); is::<&&'static str>(why); } } }
fn f1639() where EncodingError: Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f1640(a0: &[u8]) { is::<std::result::Result<String, String>>(ringlog_client::files::password(a0)) }
fn f1641(a0: &[u8]) { is::<_>(ringlog_client::files::pem::certificates(a0)) }
fn f1642(a0: &[u8]) { is::<_>(ringlog_client::files::pem::private_key(a0)) }
fn f1643(a0: &std::path::Path) { is::<std::io::Result<Vec<u8>>>(ringlog_client::files::read(a0)) }
fn f1644(a0: &[u8]) { is::<std::result::Result<String, EncodingError>>(ringlog_client::files::text(a0)) }
fn f1645(it: &GroupMember) { match it { GroupMember { .. } => {  } } }
fn f1646(a0: &GroupMember) { is::<bool>(<GroupMember>::must_rejoin(a0)) }
fn f1647(a0: &GroupMember, a1: impl std::iter::IntoIterator<Item = Position>) { is::<()>(<GroupMember>::mark(a0, a1)) }
fn f1648(a0: &GroupMember) { is::<ringlog_client::Result<Option<GroupAssignment>>>(<GroupMember>::join(a0)) }
fn f1649(a0: &GroupMember) { is::<ringlog_client::Result<()>>(<GroupMember>::leave(a0)) }
fn f1650() where GroupMember: Send + Sync {}
fn f1651(it: &GroupAssignment) { match it { GroupAssignment { partitions, positions, deleted } => { is::<&Vec<u32>>(partitions); is::<&Vec<Position>>(positions); is::<&Vec<(u32, std::ops::Range<i64>)>>(deleted); } } }
fn f1652() where GroupAssignment: Default + Send + Sync {}
fn f1653(it: &Backoff) { match it { Backoff { first, cap, attempts_max } => { is::<&std::time::Duration>(first); is::<&std::time::Duration>(cap); is::<&u32>(attempts_max); } } }
fn f1654(a0: &Backoff, a1: u32) { is::<Option<std::time::Duration>>(<Backoff>::delay(a0, a1)) }
fn f1655(a0: &Backoff, a1: u32, a2: u32) { is::<Option<std::time::Duration>>(<Backoff>::delay_with(a0, a1, a2)) }
fn f1656() where Backoff: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1657(it: &ringlog::client::blocking::Blocking) { match it { ringlog::client::blocking::Blocking { .. } => {  } } }
fn f1658(a0: std::net::TcpStream) { is::<std::io::Result<ringlog::client::blocking::Blocking>>(<ringlog::client::blocking::Blocking>::new(a0)) }
fn f1659(a0: &mut ringlog::client::blocking::Blocking, a1: &mut Machine, a2: &[u8], a3: std::time::Duration) { is::<std::io::Result<()>>(<ringlog::client::blocking::Blocking>::send(a0, a1, a2, a3)) }
fn f1660(a0: &mut ringlog::client::blocking::Blocking, a1: &mut Machine, a2: std::time::Duration) { is::<std::io::Result<Received>>(<ringlog::client::blocking::Blocking>::receive(a0, a1, a2)) }
fn f1661() where ringlog::client::blocking::Blocking: Send + Sync + std::fmt::Debug {}
fn f1662(it: &Altered) { match it { Altered { configs, notices } => { is::<&Vec<ringlog_client::Config>>(configs); is::<&Vec<String>>(notices); } } }
fn f1663() where Altered: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1664(it: &ringlog_client::Config) { match it { ringlog_client::Config { key, value, source, default } => { is::<&String>(key); is::<&String>(value); is::<&ConfigSource>(source); is::<&String>(default); } } }
fn f1665() where ringlog_client::Config: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1666(it: &HistogramExport) { match it { HistogramExport { name, unit, data } => { is::<&String>(name); is::<&String>(unit); is::<&Vec<u8>>(data); } } }
fn f1667() where HistogramExport: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1668(it: &PartitionDescription) { match it { PartitionDescription { index, handle, shard, start, high_watermark, staged, written, durable, leader_epoch, bytes, segments, state } => { is::<&u32>(index); is::<&Handle>(handle); is::<&ShardId>(shard); is::<&i64>(start); is::<&i64>(high_watermark); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&i32>(leader_epoch); is::<&u64>(bytes); is::<&u32>(segments); is::<&String>(state); } } }
fn f1669() where PartitionDescription: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1670(it: &Stats) { match it { Stats { uptime_ms, shards, counters, histograms } => { is::<&u64>(uptime_ms); is::<&u16>(shards); is::<&Vec<(String, u64)>>(counters); is::<&Vec<HistogramExport>>(histograms); } } }
fn f1671() where Stats: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1672(it: &TopicDescription) { match it { TopicDescription { name, id, configs, partitions, notices } => { is::<&String>(name); is::<&[u8; 16]>(id); is::<&Vec<ringlog_client::Config>>(configs); is::<&Vec<PartitionDescription>>(partitions); is::<&Vec<String>>(notices); } } }
fn f1673() where TopicDescription: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1674(it: &Metadata) { match it { Metadata { cluster_id, server_id, .. } => { is::<&String>(cluster_id); is::<&i32>(server_id); } } }
fn f1675(a0: &mut Metadata, a1: &ringlog::protocol::metadata::MetadataResponse<'_>) { is::<()>(<Metadata>::update(a0, a1)) }
fn f1676(a0: &mut Metadata, a1: &ringlog::protocol::metadata::MetadataResponse<'_>) { is::<()>(<Metadata>::replace(a0, a1)) }
fn f1677(a0: &mut Metadata, a1: &str) { is::<()>(<Metadata>::forget(a0, a1)) }
fn f1678(a0: &Metadata, a1: &str) { is::<Option<&Topic>>(<Metadata>::topic(a0, a1)) }
fn f1679(a0: &Metadata, a1: &str, a2: u32) { is::<Option<PartitionMeta>>(<Metadata>::partition(a0, a1, a2)) }
fn f1680(a0: &Metadata) { is::<_>(<Metadata>::topics(a0)) }
fn f1681() where Metadata: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1682(it: &Topic) { match it { Topic { id, error, partitions } => { is::<&[u8; 16]>(id); is::<&i16>(error); is::<&Vec<PartitionMeta>>(partitions); } } }
fn f1683() where Topic: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1684(it: &ringlog::client::Options) { match it { ringlog::client::Options { client_name, token, transport, connect_timeout, request_timeout, in_flight_max } => { is::<&String>(client_name); is::<&Option<String>>(token); is::<&Transport>(transport); is::<&std::time::Duration>(connect_timeout); is::<&std::time::Duration>(request_timeout); is::<&usize>(in_flight_max); } } }
fn f1685() where ringlog::client::Options: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1686(it: &Security) { match it { Security { .. } => {  } } }
fn f1687(a0: Security, a1: &str, a2: &str) { is::<Security>(<Security>::login(a0, a1, a2)) }
fn f1688(a0: Security, a1: Tls) { is::<Security>(<Security>::tls(a0, a1)) }
fn f1689() where Security: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1690(it: &ServerInfo) { match it { ServerInfo { server, features, limits, engine, flush_policy, policy_level, promise, shard, shards } => { is::<&String>(server); is::<&u64>(features); is::<&Limits>(limits); is::<&String>(engine); is::<&String>(flush_policy); is::<&AckLevel>(policy_level); is::<&String>(promise); is::<&ShardId>(shard); is::<&Vec<String>>(shards); } } }
fn f1691() where ServerInfo: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1692(it: &Tls) { match it { Tls { .. } => {  } } }
fn f1693(a0: &[u8]) { is::<std::io::Result<Tls>>(<Tls>::with_ca(a0)) }
fn f1694() { is::<std::io::Result<Tls>>(<Tls>::with_system_roots()) }
fn f1695(a0: Tls, a1: &[u8], a2: &[u8]) { is::<std::io::Result<Tls>>(<Tls>::client_certificate(a0, a1, a2)) }
fn f1696() where Tls: Clone + Send + Sync + std::fmt::Debug {}
fn f1697(it: &Received) { match it { Received::Bytes { 0: a0 } => { is::<&usize>(a0); } Received::Nothing => {} Received::Closed => {} } }
fn f1698() where Received: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1699(it: &Transport) { match it { Transport::Blocking => {} Transport::Uring => {} } }
fn f1700() { is::<Transport>(<Transport>::auto()) }
fn f1701(a0: bool) { is::<Transport>(<Transport>::from_probe(a0)) }
fn f1702(a0: Transport) { is::<&'static str>(<Transport>::name(a0)) }
fn f1703() where Transport: Clone + Copy + Eq + PartialEq + std::fmt::Debug {}
fn f1704(it: &BulkLoad) { match it { BulkLoad { partitions, failover, retries, log_end, listener } => { is::<&Vec<u32>>(partitions); is::<&bool>(failover); is::<&u32>(retries); is::<&Option<i64>>(log_end); is::<&std::sync::Arc<dyn std::ops::Fn(LoadEvent<'_>) + Send + Sync>>(listener); } } }
fn f1705() where BulkLoad: Clone + Send + Sync {}
fn f1706<'a>(it: &LoadEvent<'a>) { match it { LoadEvent::Acked { batch, at, first_pending } => { is::<&LoadedBatch>(batch); is::<&Appended>(at); is::<&u64>(first_pending); } LoadEvent::Rejected { batch, error } => { is::<&LoadedBatch>(batch); is::<&&'a ringlog_client::Error>(error); } LoadEvent::FailedOver { batch, error } => { is::<&LoadedBatch>(batch); is::<&&'a ringlog_client::Error>(error); } LoadEvent::Reconnected { log_end } => { is::<&Option<i64>>(log_end); } LoadEvent::LogEndMismatch { expected, end } => { is::<&i64>(expected); is::<&i64>(end); } LoadEvent::GaveUp { 0: a0 } => { is::<&&'a ringlog_client::Error>(a0); } } }
fn f1707() where LoadEvent<'static>: Send + Sync {}
fn f1708(it: &LoadedBatch) { match it { LoadedBatch { first, last, records, payload_bytes } => { is::<&u64>(first); is::<&u64>(last); is::<&u32>(records); is::<&u64>(payload_bytes); } } }
fn f1709() where LoadedBatch: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn f1710(it: &ringlog_client::Delivery) { match it { ringlog_client::Delivery { .. } => {  } } }
fn f1711() where ringlog_client::Delivery: Send + Sync + std::fmt::Debug + std::future::Future {}
fn f1712<Own: ringlog_client::Partitioner>(a0: &Own, a1: &[u8], a2: u32) { is::<u32>(<Own>::partition(a0, a1, a2)) }
impl ringlog_client::Partitioner for UsersType { fn partition(self: &Self, _: &[u8], _: u32) -> u32 { loop {} } }
fn f1714(it: &BusiestPartitions) { match it { BusiestPartitions { of, partitions } => { is::<&u32>(of); is::<&Vec<BusyPartition>>(partitions); } } }
fn f1715() where BusiestPartitions: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1716(it: &BusyPartition) { match it { BusyPartition { topic, partition, shard, staged, written, durable, bytes_in, bytes_out } => { is::<&String>(topic); is::<&u32>(partition); is::<&ShardId>(shard); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&u64>(bytes_in); is::<&u64>(bytes_out); } } }
fn f1717() where BusyPartition: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1718(it: &ringlog::client::Client) { match it { ringlog::client::Client { .. } => {  } } }
fn f1719(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: &[(&str, &str)]) { is::<std::result::Result<([u8; 16], Vec<String>), ringlog::client::Error>>(<ringlog::client::Client>::create_topic(a0, a1, a2, a3)) }
fn f1720(a0: &mut ringlog::client::Client, a1: &str) { is::<std::result::Result<(), ringlog::client::Error>>(<ringlog::client::Client>::delete_topic(a0, a1)) }
fn f1721(a0: &mut ringlog::client::Client) { is::<std::result::Result<Vec<(String, Topic)>, ringlog::client::Error>>(<ringlog::client::Client>::list_topics(a0)) }
fn f1722(a0: &mut ringlog::client::Client, a1: &str) { is::<std::result::Result<TopicDescription, ringlog::client::Error>>(<ringlog::client::Client>::describe_topic(a0, a1)) }
fn f1723(a0: &mut ringlog::client::Client, a1: &str, a2: &[(&str, Option<&str>)]) { is::<std::result::Result<Altered, ringlog::client::Error>>(<ringlog::client::Client>::alter_topic(a0, a1, a2)) }
fn f1724(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: i64) { is::<std::result::Result<(i64, ringlog::types::WallMs), ringlog::client::Error>>(<ringlog::client::Client>::list_offsets(a0, a1, a2, a3)) }
fn f1725(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: i64, a4: Isolation) { is::<std::result::Result<ringlog::protocol::offsets::ListOffsetsResponse, ringlog::client::Error>>(<ringlog::client::Client>::find_offset(a0, a1, a2, a3, a4)) }
fn f1726(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: i32) { is::<std::result::Result<Option<(i32, i64)>, ringlog::client::Error>>(<ringlog::client::Client>::end_offset_for_epoch(a0, a1, a2, a3)) }
fn f1727(a0: &mut ringlog::client::Client, a1: &str, a2: u32) { is::<std::result::Result<Offset, ringlog::client::Error>>(<ringlog::client::Client>::flush(a0, a1, a2)) }
fn f1728(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: i64) { is::<std::result::Result<Offset, ringlog::client::Error>>(<ringlog::client::Client>::delete_records(a0, a1, a2, a3)) }
fn f1729(a0: &mut ringlog::client::Client, a1: &str, a2: u32) { is::<std::result::Result<Offset, ringlog::client::Error>>(<ringlog::client::Client>::roll(a0, a1, a2)) }
fn f1730(a0: &mut ringlog::client::Client, a1: u32) { is::<std::result::Result<Stats, ringlog::client::Error>>(<ringlog::client::Client>::stats(a0, a1)) }
fn f1731(a0: &mut ringlog::client::Client, a1: ShardId, a2: u32) { is::<std::result::Result<Stats, ringlog::client::Error>>(<ringlog::client::Client>::stats_of(a0, a1, a2)) }
fn f1732(a0: &mut ringlog::client::Client, a1: u16) { is::<std::result::Result<BusiestPartitions, ringlog::client::Error>>(<ringlog::client::Client>::busiest(a0, a1)) }
fn f1733(a0: &mut ringlog::client::Client, a1: &[&str]) { is::<std::result::Result<Vec<LogDirDescription>, ringlog::client::Error>>(<ringlog::client::Client>::describe_log_dirs(a0, a1)) }
fn f1734(a0: &str, a1: ringlog::client::Options, a2: Backoff) { is::<std::result::Result<ringlog::client::Client, ringlog::client::Error>>(<ringlog::client::Client>::connect(a0, a1, a2)) }
fn f1735(a0: &str, a1: ringlog::client::Options, a2: Backoff, a3: &mut (dyn std::ops::FnMut(&str))) { is::<std::result::Result<ringlog::client::Client, ringlog::client::Error>>(<ringlog::client::Client>::connect_telling(a0, a1, a2, a3)) }
fn f1736(a0: &str, a1: ringlog::client::Options, a2: Security, a3: Backoff, a4: &mut (dyn std::ops::FnMut(&str))) { is::<std::result::Result<ringlog::client::Client, ringlog::client::Error>>(<ringlog::client::Client>::connect_secured(a0, a1, a2, a3, a4)) }
fn f1737(a0: &ringlog::client::Client) { is::<&ServerInfo>(<ringlog::client::Client>::info(a0)) }
fn f1738(a0: &ringlog::client::Client) { is::<&str>(<ringlog::client::Client>::dialled(a0)) }
fn f1739(a0: &ringlog::client::Client) { is::<&ringlog::client::Options>(<ringlog::client::Client>::options(a0)) }
fn f1740(a0: &ringlog::client::Client) { is::<&Security>(<ringlog::client::Client>::security(a0)) }
fn f1741(a0: &ringlog::client::Client) { is::<&Metadata>(<ringlog::client::Client>::metadata(a0)) }
fn f1742(a0: &mut ringlog::client::Client, a1: ShardId) { is::<std::result::Result<Connection, ringlog::client::Error>>(<ringlog::client::Client>::open(a0, a1)) }
fn f1743<'a, R: ringlog::protocol::Request<'a>>(a0: &mut ringlog::client::Client, a1: ShardId, a2: &R) { is::<std::result::Result<&Connection, ringlog::client::Error>>(<ringlog::client::Client>::call::<R>(a0, a1, a2)) }
fn f1744<'a, R: ringlog::protocol::Request<'a>>(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: bool, a4: impl std::ops::Fn(PartitionMeta) -> R) { is::<std::result::Result<&Connection, ringlog::client::Error>>(<ringlog::client::Client>::call_owner::<R>(a0, a1, a2, a3, a4)) }
fn f1745(a0: &mut ringlog::client::Client, a1: &str, a2: u32) { is::<std::result::Result<PartitionMeta, ringlog::client::Error>>(<ringlog::client::Client>::partition(a0, a1, a2)) }
fn f1746(a0: &mut ringlog::client::Client, a1: Option<&[&str]>) { is::<std::result::Result<&Metadata, ringlog::client::Error>>(<ringlog::client::Client>::refresh(a0, a1)) }
fn f1747() where ringlog::client::Client: Send + Sync {}
fn f1748(it: &Connection) { match it { Connection { .. } => {  } } }
fn f1749(a0: &str, a1: &ringlog::client::Options) { is::<std::result::Result<Connection, ringlog::client::Error>>(<Connection>::open(a0, a1)) }
fn f1750(a0: &str, a1: &ringlog::client::Options, a2: &mut (dyn std::ops::FnMut(&str))) { is::<std::result::Result<Connection, ringlog::client::Error>>(<Connection>::open_telling(a0, a1, a2)) }
fn f1751(a0: &str, a1: &ringlog::client::Options, a2: &Security) { is::<std::result::Result<Connection, ringlog::client::Error>>(<Connection>::open_secured(a0, a1, a2)) }
fn f1752(a0: &Connection) { is::<&ServerInfo>(<Connection>::info(a0)) }
fn f1753(a0: &Connection) { is::<&str>(<Connection>::address(a0)) }
fn f1754(a0: &Connection) { is::<std::time::Duration>(<Connection>::request_timeout(a0)) }
fn f1755(a0: &Connection) { is::<bool>(<Connection>::is_broken(a0)) }
fn f1756(a0: &Connection) { is::<usize>(<Connection>::in_flight(a0)) }
fn f1757(a0: &Connection) { is::<usize>(<Connection>::in_flight_max(a0)) }
fn f1758(a0: &Connection) { is::<usize>(<Connection>::batches_bytes_max(a0)) }
fn f1759<'a, R: ringlog::protocol::Request<'a>>(a0: &mut Connection, a1: &R) { is::<std::result::Result<Ticket, ringlog::client::Error>>(<Connection>::send::<R>(a0, a1)) }
fn f1760(a0: &mut Connection, a1: Handle, a2: AckLevel, a3: &[u8]) { is::<std::result::Result<Ticket, ringlog::client::Error>>(<Connection>::send_batches(a0, a1, a2, a3)) }
fn f1761(a0: &mut Connection, a1: std::time::Duration) { is::<std::result::Result<Option<ringlog::client::machine::Answer>, ringlog::client::Error>>(<Connection>::poll(a0, a1)) }
fn f1762(a0: &mut Connection) { is::<std::result::Result<Option<ringlog::client::machine::Answer>, ringlog::client::Error>>(<Connection>::buffered(a0)) }
fn f1763<'a, R: ringlog::protocol::Request<'a>>(a0: &mut Connection, a1: &R) { is::<std::result::Result<(), ringlog::client::Error>>(<Connection>::call::<R>(a0, a1)) }
fn f1764<'a, R: ringlog::protocol::Request<'a>>(a0: &mut Connection, a1: &R, a2: std::time::Duration) { is::<std::result::Result<(), ringlog::client::Error>>(<Connection>::call_within::<R>(a0, a1, a2)) }
fn f1765(a0: &mut Connection, a1: Ticket) { is::<()>(<Connection>::abandon(a0, a1)) }
fn f1766(a0: &Connection, a1: &ringlog::client::machine::Answer) { is::<std::result::Result<(), ringlog::client::Error>>(<Connection>::check(a0, a1)) }
fn f1767(a0: &Connection) { is::<&[u8]>(<Connection>::body(a0)) }
fn f1768<'s, M: ringlog::protocol::Message<'s>>(a0: &'s Connection) { is::<std::result::Result<M, ringlog::client::Error>>(<Connection>::response::<M>(a0)) }
fn f1769() where Connection: Send + Sync {}
fn f1770(it: &ringlog::client::Consumer) { match it { ringlog::client::Consumer { .. } => {  } } }
fn f1771(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: ringlog::client::Start, a4: ConsumerOptions) { is::<std::result::Result<ringlog::client::Consumer, ringlog::client::Error>>(<ringlog::client::Consumer>::new(a0, a1, a2, a3, a4)) }
fn f1772(a0: ringlog::client::Consumer, a1: &mut ringlog::client::Client) { is::<()>(<ringlog::client::Consumer>::end(a0, a1)) }
fn f1773(a0: &ringlog::client::Consumer) { is::<i64>(<ringlog::client::Consumer>::position(a0)) }
fn f1774(a0: &ringlog::client::Consumer) { is::<i32>(<ringlog::client::Consumer>::epoch(a0)) }
fn f1775(a0: &mut ringlog::client::Consumer, a1: i64) { is::<()>(<ringlog::client::Consumer>::seek(a0, a1)) }
fn f1776(a0: &mut ringlog::client::Consumer, a1: i64, a2: i32) { is::<()>(<ringlog::client::Consumer>::seek_in_epoch(a0, a1, a2)) }
fn f1777(a0: &mut ringlog::client::Consumer, a1: impl std::ops::FnMut(&ringlog::format::record::Record<'_>)) { is::<std::result::Result<Polled, ringlog::client::Error>>(<ringlog::client::Consumer>::poll(a0, a1)) }
fn f1778(a0: &mut ringlog::client::Consumer, a1: &mut ringlog::client::Client, a2: impl std::ops::FnMut(&ringlog::format::record::Record<'_>)) { is::<std::result::Result<Polled, ringlog::client::Error>>(<ringlog::client::Consumer>::poll_through(a0, a1, a2)) }
fn f1779(a0: &mut ringlog::client::Consumer, a1: &mut ringlog::client::Client, a2: impl std::ops::FnMut(&ringlog::format::record::Record<'_>, i32)) { is::<std::result::Result<Polled, ringlog::client::Error>>(<ringlog::client::Consumer>::poll_with_epochs(a0, a1, a2)) }
fn f1780(a0: &mut ringlog::client::Consumer, a1: &mut ringlog::client::Client) { is::<std::result::Result<(), ringlog::client::Error>>(<ringlog::client::Consumer>::reopen(a0, a1)) }
fn f1781() where ringlog::client::Consumer: Send + Sync {}
fn f1782(it: &ConsumerOptions) { match it { ConsumerOptions { max_bytes, min_bytes, max_wait, isolation, out_of_range, prefetch, check_crc, skip_damage, batch_bytes_max } => { is::<&u32>(max_bytes); is::<&u32>(min_bytes); is::<&std::time::Duration>(max_wait); is::<&Isolation>(isolation); is::<&OutOfRange>(out_of_range); is::<&bool>(prefetch); is::<&bool>(check_crc); is::<&bool>(skip_damage); is::<&u64>(batch_bytes_max); } } }
fn f1783() where ConsumerOptions: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1784(it: &OutOfRange) { match it { OutOfRange::Fail => {} OutOfRange::Earliest => {} OutOfRange::Latest => {} } }
fn f1785() where OutOfRange: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1786(it: &ringlog::client::Start) { match it { ringlog::client::Start::Offset { 0: a0 } => { is::<&i64>(a0); } ringlog::client::Start::Earliest => {} ringlog::client::Start::Latest => {} ringlog::client::Start::Time { 0: a0 } => { is::<&i64>(a0); } } }
fn f1787() where ringlog::client::Start: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1788(it: &ProducerOptions) { match it { ProducerOptions { batch_bytes, linger, codec, level, ack, in_flight_max, ack_timeout, idempotent, reconnect } => { is::<&usize>(batch_bytes); is::<&std::time::Duration>(linger); is::<&Codec>(codec); is::<&Option<i32>>(level); is::<&AckLevel>(ack); is::<&usize>(in_flight_max); is::<&std::time::Duration>(ack_timeout); is::<&bool>(idempotent); is::<&Backoff>(reconnect); } } }
fn f1789() where ProducerOptions: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f1790(it: &HeldPartition) { match it { HeldPartition { topic, index, bytes, lag } => { is::<&String>(topic); is::<&u32>(index); is::<&u64>(bytes); is::<&Option<u64>>(lag); } } }
fn f1791() where HeldPartition: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1792(it: &LogDirDescription) { match it { LogDirDescription { path, id, offline, total_bytes, usable_bytes, partitions } => { is::<&String>(path); is::<&[u8; 16]>(id); is::<&Option<String>>(offline); is::<&Option<u64>>(total_bytes); is::<&Option<u64>>(usable_bytes); is::<&Vec<HeldPartition>>(partitions); } } }
fn f1793() where LogDirDescription: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1794(it: &Pipeline) { match it { Pipeline { .. } => {  } } }
fn f1795(a0: &mut ringlog::client::Client, a1: &str, a2: &[u32], a3: ProducerOptions) { is::<std::result::Result<Pipeline, ringlog::client::Error>>(<Pipeline>::new(a0, a1, a2, a3)) }
fn f1796(a0: &Pipeline) { is::<&ProducerOptions>(<Pipeline>::options(a0)) }
fn f1797(a0: &mut Pipeline, a1: u32, a2: &mut BatchBuilder) { is::<std::result::Result<(), ringlog::client::Error>>(<Pipeline>::send(a0, a1, a2)) }
fn f1798(a0: &mut Pipeline, a1: std::time::Duration) { is::<std::result::Result<usize, ringlog::client::Error>>(<Pipeline>::poll(a0, a1)) }
fn f1799(a0: &mut Pipeline) { is::<std::result::Result<(), ringlog::client::Error>>(<Pipeline>::finish(a0)) }
fn f1800(a0: &mut Pipeline) { is::<_>(<Pipeline>::drain_acks(a0)) }
fn f1801(a0: &Pipeline) { is::<_>(<Pipeline>::unacked(a0)) }
fn f1802(a0: &Pipeline) { is::<u64>(<Pipeline>::records_sent(a0)) }
fn f1803(a0: &Pipeline) { is::<usize>(<Pipeline>::batch_bytes_max(a0)) }
fn f1804(a0: &Pipeline) { is::<u64>(<Pipeline>::reconnects(a0)) }
fn f1805() where Pipeline: Send + Sync {}
fn f1806(it: &ringlog::client::Producer) { match it { ringlog::client::Producer { .. } => {  } } }
fn f1807(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: ProducerOptions) { is::<std::result::Result<ringlog::client::Producer, ringlog::client::Error>>(<ringlog::client::Producer>::new(a0, a1, a2, a3)) }
fn f1808(a0: &mut ringlog::client::Producer, a1: Option<&[u8]>, a2: Option<&[u8]>, a3: &[ringlog::format::builder::NewHeader<'_>], a4: i64) { is::<std::result::Result<(), ringlog::client::Error>>(<ringlog::client::Producer>::send(a0, a1, a2, a3, a4)) }
fn f1809(a0: &mut ringlog::client::Producer) { is::<std::result::Result<(), ringlog::client::Error>>(<ringlog::client::Producer>::send_open(a0)) }
fn f1810(a0: &mut ringlog::client::Producer, a1: std::time::Duration) { is::<std::result::Result<usize, ringlog::client::Error>>(<ringlog::client::Producer>::poll(a0, a1)) }
fn f1811(a0: &mut ringlog::client::Producer) { is::<std::result::Result<(), ringlog::client::Error>>(<ringlog::client::Producer>::finish(a0)) }
fn f1812(a0: &mut ringlog::client::Producer) { is::<_>(<ringlog::client::Producer>::drain_acks(a0)) }
fn f1813(a0: &ringlog::client::Producer) { is::<_>(<ringlog::client::Producer>::unacked(a0)) }
fn f1814(a0: &ringlog::client::Producer) { is::<u32>(<ringlog::client::Producer>::open_records(a0)) }
fn f1815(a0: &ringlog::client::Producer) { is::<u64>(<ringlog::client::Producer>::records_sent(a0)) }
fn f1816(a0: &ringlog::client::Producer) { is::<u64>(<ringlog::client::Producer>::reconnects(a0)) }
fn f1817() where ringlog::client::Producer: Send + Sync {}
fn f1818(it: &Resume) { match it { Resume::From { record, end } => { is::<&u64>(record); is::<&i64>(end); } Resume::AckedLost { expected, end } => { is::<&i64>(expected); is::<&i64>(end); } Resume::NotAlone { expected, end } => { is::<&i64>(expected); is::<&i64>(end); } } }
fn f1819() where Resume: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1820(a0: &mut ringlog::client::Client, a1: &str, a2: u32, a3: (Offset, u64), a4: &[Sent], a5: std::time::Duration) { is::<std::result::Result<Resume, ringlog::client::Error>>(ringlog::client::resume_point(a0, a1, a2, a3, a4, a5)) }
fn f1821(it: &Appended) { match it { Appended { partition, offset, level } => { is::<&u32>(partition); is::<&Option<i64>>(offset); is::<&AckLevel>(level); } } }
fn f1822() where Appended: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1823<Own: ringlog_client::AsRecord>(a0: &Own) { is::<ringlog_client::Record<'_>>(<Own>::as_record(a0)) }
impl ringlog_client::AsRecord for UsersType { fn as_record(self: &Self) -> ringlog_client::Record<'_> { loop {} } }
fn f1825(it: &ConsumerRecord) { match it { ConsumerRecord { partition, offset, time, key, value, headers } => { is::<&u32>(partition); is::<&i64>(offset); is::<&std::time::SystemTime>(time); is::<&Option<bytes::Bytes>>(key); is::<&Option<bytes::Bytes>>(value); is::<&Vec<(bytes::Bytes, Option<bytes::Bytes>)>>(headers); } } }
fn f1826(a0: &ConsumerRecord) { is::<std::borrow::Cow<'_, str>>(<ConsumerRecord>::text(a0)) }
fn f1827() where ConsumerRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1828(it: &Position) { match it { Position { partition, offset, epoch } => { is::<&u32>(partition); is::<&i64>(offset); is::<&i32>(epoch); } } }
fn f1829() where Position: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1830<'a>(it: &ringlog_client::Record<'a>) { match it { ringlog_client::Record { .. } => {  } } }
fn f1831<'a>(a0: &'a (impl std::convert::AsRef<[u8]> + ?std::marker::Sized)) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::new(a0)) }
fn f1832<'a>(a0: &'a (impl std::convert::AsRef<[u8]> + ?std::marker::Sized)) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::tombstone(a0)) }
fn f1833<'a>(a0: ringlog_client::Record<'a>, a1: &'a (impl std::convert::AsRef<[u8]> + ?std::marker::Sized)) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::key(a0, a1)) }
fn f1834<'a>(a0: ringlog_client::Record<'a>, a1: &'a str, a2: &'a (impl std::convert::AsRef<[u8]> + ?std::marker::Sized)) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::header(a0, a1, a2)) }
fn f1835<'a>(a0: ringlog_client::Record<'a>, a1: &'a [(&'a [u8], Option<&'a [u8]>)]) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::headers(a0, a1)) }
fn f1836<'a>(a0: ringlog_client::Record<'a>, a1: std::time::SystemTime) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::time(a0, a1)) }
fn f1837<'a>(a0: ringlog_client::Record<'a>, a1: i64) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::timestamp_ms(a0, a1)) }
fn f1838<'a>(a0: ringlog_client::Record<'a>, a1: u32) { is::<ringlog_client::Record<'a>>(<ringlog_client::Record<'a>>::partition(a0, a1)) }
fn f1839() where ringlog_client::Record<'static>: Clone + Default + Send + Sync + ringlog_client::AsRecord + std::fmt::Debug {}
fn f1840(it: &ringlog_client::Start) { match it { ringlog_client::Start::Earliest => {} ringlog_client::Start::Latest => {} ringlog_client::Start::Offset { 0: a0 } => { is::<&i64>(a0); } ringlog_client::Start::Time { 0: a0 } => { is::<&std::time::SystemTime>(a0); } ringlog_client::Start::Positions { 0: a0 } => { is::<&Vec<Position>>(a0); } } }
fn f1841() where ringlog_client::Start: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1842(it: &ApiKey) { match it { ApiKey::Produce => {} ApiKey::Fetch => {} ApiKey::ListOffsets => {} ApiKey::Metadata => {} ApiKey::OffsetCommit => {} ApiKey::OffsetFetch => {} ApiKey::FindCoordinator => {} ApiKey::JoinGroup => {} ApiKey::Heartbeat => {} ApiKey::LeaveGroup => {} ApiKey::SyncGroup => {} ApiKey::DescribeGroups => {} ApiKey::ListGroups => {} ApiKey::SaslHandshake => {} ApiKey::ApiVersions => {} ApiKey::CreateTopics => {} ApiKey::DeleteTopics => {} ApiKey::DeleteRecords => {} ApiKey::InitProducerId => {} ApiKey::OffsetForLeaderEpoch => {} ApiKey::AddPartitionsToTxn => {} ApiKey::AddOffsetsToTxn => {} ApiKey::EndTxn => {} ApiKey::WriteTxnMarkers => {} ApiKey::TxnOffsetCommit => {} ApiKey::DescribeAcls => {} ApiKey::CreateAcls => {} ApiKey::DeleteAcls => {} ApiKey::DescribeConfigs => {} ApiKey::AlterConfigs => {} ApiKey::DescribeLogDirs => {} ApiKey::SaslAuthenticate => {} ApiKey::CreatePartitions => {} ApiKey::DeleteGroups => {} ApiKey::ElectLeaders => {} ApiKey::IncrementalAlterConfigs => {} ApiKey::ListPartitionReassignments => {} ApiKey::OffsetDelete => {} ApiKey::DescribeClientQuotas => {} ApiKey::DescribeUserScramCredentials => {} ApiKey::AlterUserScramCredentials => {} ApiKey::DescribeCluster => {} ApiKey::DescribeProducers => {} ApiKey::DescribeTransactions => {} ApiKey::ListTransactions => {} ApiKey::ListConfigResources => {} ApiKey::DescribeTopicPartitions => {} } }
fn f1843(a0: ApiKey) { is::<bool>(<ApiKey>::is_about_groups(a0)) }
fn f1844(a0: ApiKey) { is::<bool>(<ApiKey>::is_about_transactions(a0)) }
fn f1845(a0: ApiKey) { is::<bool>(<ApiKey>::is_about_access(a0)) }
fn f1846() { is::<&[ApiKey]>(<ApiKey>::ALL) }
fn f1847(a0: i16) { is::<Option<ApiKey>>(<ApiKey>::from_wire(a0)) }
fn f1848(a0: ApiKey) { is::<std::ops::RangeInclusive<i16>>(<ApiKey>::versions(a0)) }
fn f1849() where ApiKey: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1850<Own: ringlog_kafka::ApiRequest>() { is::<ApiKey>(<Own>::API) }
fn f1851(it: &ExtraApi) { match it { ExtraApi::ConsumerGroupHeartbeat => {} ExtraApi::ConsumerGroupDescribe => {} _ => {} } }
fn f1852() { is::<&[ExtraApi]>(<ExtraApi>::ALL) }
fn f1853(a0: i16) { is::<Option<ExtraApi>>(<ExtraApi>::from_wire(a0)) }
fn f1854(a0: ExtraApi) { is::<std::ops::RangeInclusive<i16>>(<ExtraApi>::versions(a0)) }
fn f1855() where ExtraApi: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1856<Own: ringlog_kafka::ExtraApiRequest>() { is::<ExtraApi>(<Own>::API) }
fn f1857(it: &ExtraRequest) { match it { ExtraRequest::ConsumerGroupHeartbeat { 0: a0 } => { is::<&ConsumerGroupHeartbeatRequest>(a0); } ExtraRequest::ConsumerGroupDescribe { 0: a0 } => { is::<&ConsumerGroupDescribeRequest>(a0); } _ => {} } }
fn f1858() where ExtraRequest: Clone + Eq + From<ConsumerGroupDescribeRequest> + From<ConsumerGroupHeartbeatRequest> + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1859() where ConsumerGroupHeartbeatRequest: TryFrom<ExtraRequest> {}
fn f1860() where ConsumerGroupDescribeRequest: TryFrom<ExtraRequest> {}
fn f1861(it: &ExtraResponse) { match it { ExtraResponse::ConsumerGroupHeartbeat { 0: a0 } => { is::<&ConsumerGroupHeartbeatResponse>(a0); } ExtraResponse::ConsumerGroupDescribe { 0: a0 } => { is::<&ConsumerGroupDescribeResponse>(a0); } _ => {} } }
fn f1862() where ExtraResponse: Clone + Eq + From<ConsumerGroupDescribeResponse> + From<ConsumerGroupHeartbeatResponse> + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1863() where ConsumerGroupHeartbeatResponse: TryFrom<ExtraResponse> {}
fn f1864() where ConsumerGroupDescribeResponse: TryFrom<ExtraResponse> {}
fn f1865(it: &Request) { match it { Request::Produce { 0: a0 } => { is::<&ringlog_kafka::messages::ProduceRequest>(a0); } Request::Fetch { 0: a0 } => { is::<&ringlog_kafka::messages::FetchRequest>(a0); } Request::ListOffsets { 0: a0 } => { is::<&ringlog_kafka::messages::ListOffsetsRequest>(a0); } Request::Metadata { 0: a0 } => { is::<&ringlog_kafka::messages::MetadataRequest>(a0); } Request::OffsetCommit { 0: a0 } => { is::<&OffsetCommitRequest>(a0); } Request::OffsetFetch { 0: a0 } => { is::<&OffsetFetchRequest>(a0); } Request::FindCoordinator { 0: a0 } => { is::<&FindCoordinatorRequest>(a0); } Request::JoinGroup { 0: a0 } => { is::<&JoinGroupRequest>(a0); } Request::Heartbeat { 0: a0 } => { is::<&HeartbeatRequest>(a0); } Request::LeaveGroup { 0: a0 } => { is::<&LeaveGroupRequest>(a0); } Request::SyncGroup { 0: a0 } => { is::<&SyncGroupRequest>(a0); } Request::DescribeGroups { 0: a0 } => { is::<&DescribeGroupsRequest>(a0); } Request::ListGroups { 0: a0 } => { is::<&ListGroupsRequest>(a0); } Request::SaslHandshake { 0: a0 } => { is::<&SaslHandshakeRequest>(a0); } Request::ApiVersions { 0: a0 } => { is::<&ApiVersionsRequest>(a0); } Request::CreateTopics { 0: a0 } => { is::<&CreateTopicsRequest>(a0); } Request::DeleteTopics { 0: a0 } => { is::<&DeleteTopicsRequest>(a0); } Request::DeleteRecords { 0: a0 } => { is::<&ringlog_kafka::messages::DeleteRecordsRequest>(a0); } Request::InitProducerId { 0: a0 } => { is::<&InitProducerIdRequest>(a0); } Request::OffsetForLeaderEpoch { 0: a0 } => { is::<&OffsetForLeaderEpochRequest>(a0); } Request::AddPartitionsToTxn { 0: a0 } => { is::<&AddPartitionsToTxnRequest>(a0); } Request::AddOffsetsToTxn { 0: a0 } => { is::<&AddOffsetsToTxnRequest>(a0); } Request::EndTxn { 0: a0 } => { is::<&EndTxnRequest>(a0); } Request::WriteTxnMarkers { 0: a0 } => { is::<&WriteTxnMarkersRequest>(a0); } Request::TxnOffsetCommit { 0: a0 } => { is::<&TxnOffsetCommitRequest>(a0); } Request::DescribeAcls { 0: a0 } => { is::<&DescribeAclsRequest>(a0); } Request::CreateAcls { 0: a0 } => { is::<&CreateAclsRequest>(a0); } Request::DeleteAcls { 0: a0 } => { is::<&DeleteAclsRequest>(a0); } Request::DescribeConfigs { 0: a0 } => { is::<&DescribeConfigsRequest>(a0); } Request::AlterConfigs { 0: a0 } => { is::<&AlterConfigsRequest>(a0); } Request::DescribeLogDirs { 0: a0 } => { is::<&DescribeLogDirsRequest>(a0); } Request::SaslAuthenticate { 0: a0 } => { is::<&SaslAuthenticateRequest>(a0); } Request::CreatePartitions { 0: a0 } => { is::<&CreatePartitionsRequest>(a0); } Request::DeleteGroups { 0: a0 } => { is::<&DeleteGroupsRequest>(a0); } Request::ElectLeaders { 0: a0 } => { is::<&ElectLeadersRequest>(a0); } Request::IncrementalAlterConfigs { 0: a0 } => { is::<&IncrementalAlterConfigsRequest>(a0); } Request::ListPartitionReassignments { 0: a0 } => { is::<&ListPartitionReassignmentsRequest>(a0); } Request::OffsetDelete { 0: a0 } => { is::<&OffsetDeleteRequest>(a0); } Request::DescribeClientQuotas { 0: a0 } => { is::<&DescribeClientQuotasRequest>(a0); } Request::DescribeUserScramCredentials { 0: a0 } => { is::<&DescribeUserScramCredentialsRequest>(a0); } Request::AlterUserScramCredentials { 0: a0 } => { is::<&AlterUserScramCredentialsRequest>(a0); } Request::DescribeCluster { 0: a0 } => { is::<&DescribeClusterRequest>(a0); } Request::DescribeProducers { 0: a0 } => { is::<&DescribeProducersRequest>(a0); } Request::DescribeTransactions { 0: a0 } => { is::<&DescribeTransactionsRequest>(a0); } Request::ListTransactions { 0: a0 } => { is::<&ListTransactionsRequest>(a0); } Request::ListConfigResources { 0: a0 } => { is::<&ListConfigResourcesRequest>(a0); } Request::DescribeTopicPartitions { 0: a0 } => { is::<&DescribeTopicPartitionsRequest>(a0); } } }
fn f1866(a0: &Request) { is::<bool>(<Request>::is_for_coordinator(a0)) }
fn f1867() where Request: Clone + Eq + From<AddOffsetsToTxnRequest> + From<AddPartitionsToTxnRequest> + From<AlterConfigsRequest> + From<AlterUserScramCredentialsRequest> + From<ApiVersionsRequest> + From<CreateAclsRequest> + From<CreatePartitionsRequest> + From<CreateTopicsRequest> + From<DeleteAclsRequest> + From<DeleteGroupsRequest> + From<DeleteTopicsRequest> + From<DescribeAclsRequest> + From<DescribeClientQuotasRequest> + From<DescribeClusterRequest> + From<DescribeConfigsRequest> + From<DescribeGroupsRequest> + From<DescribeLogDirsRequest> + From<DescribeProducersRequest> + From<DescribeTopicPartitionsRequest> + From<DescribeTransactionsRequest> + From<DescribeUserScramCredentialsRequest> + From<ElectLeadersRequest> + From<EndTxnRequest> + From<FindCoordinatorRequest> + From<HeartbeatRequest> + From<IncrementalAlterConfigsRequest> + From<InitProducerIdRequest> + From<JoinGroupRequest> + From<LeaveGroupRequest> + From<ListConfigResourcesRequest> + From<ListGroupsRequest> + From<ListPartitionReassignmentsRequest> + From<ListTransactionsRequest> + From<OffsetCommitRequest> + From<OffsetDeleteRequest> + From<OffsetFetchRequest> + From<OffsetForLeaderEpochRequest> + From<SaslAuthenticateRequest> + From<SaslHandshakeRequest> + From<SyncGroupRequest> + From<TxnOffsetCommitRequest> + From<WriteTxnMarkersRequest> + From<ringlog_kafka::messages::DeleteRecordsRequest> + From<ringlog_kafka::messages::FetchRequest> + From<ringlog_kafka::messages::ListOffsetsRequest> + From<ringlog_kafka::messages::MetadataRequest> + From<ringlog_kafka::messages::ProduceRequest> + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1868() where ringlog_kafka::messages::ProduceRequest: TryFrom<Request> {}
fn f1869() where ringlog_kafka::messages::FetchRequest: TryFrom<Request> {}
fn f1870() where ringlog_kafka::messages::ListOffsetsRequest: TryFrom<Request> {}
fn f1871() where ringlog_kafka::messages::MetadataRequest: TryFrom<Request> {}
fn f1872() where OffsetCommitRequest: TryFrom<Request> {}
fn f1873() where OffsetFetchRequest: TryFrom<Request> {}
fn f1874() where FindCoordinatorRequest: TryFrom<Request> {}
fn f1875() where JoinGroupRequest: TryFrom<Request> {}
fn f1876() where HeartbeatRequest: TryFrom<Request> {}
fn f1877() where LeaveGroupRequest: TryFrom<Request> {}
fn f1878() where SyncGroupRequest: TryFrom<Request> {}
fn f1879() where DescribeGroupsRequest: TryFrom<Request> {}
fn f1880() where ListGroupsRequest: TryFrom<Request> {}
fn f1881() where SaslHandshakeRequest: TryFrom<Request> {}
fn f1882() where ApiVersionsRequest: TryFrom<Request> {}
fn f1883() where CreateTopicsRequest: TryFrom<Request> {}
fn f1884() where DeleteTopicsRequest: TryFrom<Request> {}
fn f1885() where ringlog_kafka::messages::DeleteRecordsRequest: TryFrom<Request> {}
fn f1886() where InitProducerIdRequest: TryFrom<Request> {}
fn f1887() where OffsetForLeaderEpochRequest: TryFrom<Request> {}
fn f1888() where AddPartitionsToTxnRequest: TryFrom<Request> {}
fn f1889() where AddOffsetsToTxnRequest: TryFrom<Request> {}
fn f1890() where EndTxnRequest: TryFrom<Request> {}
fn f1891() where WriteTxnMarkersRequest: TryFrom<Request> {}
fn f1892() where TxnOffsetCommitRequest: TryFrom<Request> {}
fn f1893() where DescribeAclsRequest: TryFrom<Request> {}
fn f1894() where CreateAclsRequest: TryFrom<Request> {}
fn f1895() where DeleteAclsRequest: TryFrom<Request> {}
fn f1896() where DescribeConfigsRequest: TryFrom<Request> {}
fn f1897() where AlterConfigsRequest: TryFrom<Request> {}
fn f1898() where DescribeLogDirsRequest: TryFrom<Request> {}
fn f1899() where SaslAuthenticateRequest: TryFrom<Request> {}
fn f1900() where CreatePartitionsRequest: TryFrom<Request> {}
fn f1901() where DeleteGroupsRequest: TryFrom<Request> {}
fn f1902() where ElectLeadersRequest: TryFrom<Request> {}
fn f1903() where IncrementalAlterConfigsRequest: TryFrom<Request> {}
fn f1904() where ListPartitionReassignmentsRequest: TryFrom<Request> {}
fn f1905() where OffsetDeleteRequest: TryFrom<Request> {}
fn f1906() where DescribeClientQuotasRequest: TryFrom<Request> {}
fn f1907() where DescribeUserScramCredentialsRequest: TryFrom<Request> {}
fn f1908() where AlterUserScramCredentialsRequest: TryFrom<Request> {}
fn f1909() where DescribeClusterRequest: TryFrom<Request> {}
fn f1910() where DescribeProducersRequest: TryFrom<Request> {}
fn f1911() where DescribeTransactionsRequest: TryFrom<Request> {}
fn f1912() where ListTransactionsRequest: TryFrom<Request> {}
fn f1913() where ListConfigResourcesRequest: TryFrom<Request> {}
fn f1914() where DescribeTopicPartitionsRequest: TryFrom<Request> {}
fn f1915(it: &Response) { match it { Response::Produce { 0: a0 } => { is::<&ringlog_kafka::messages::ProduceResponse>(a0); } Response::Fetch { 0: a0 } => { is::<&ringlog_kafka::messages::FetchResponse>(a0); } Response::ListOffsets { 0: a0 } => { is::<&ringlog_kafka::messages::ListOffsetsResponse>(a0); } Response::Metadata { 0: a0 } => { is::<&ringlog_kafka::messages::MetadataResponse>(a0); } Response::OffsetCommit { 0: a0 } => { is::<&OffsetCommitResponse>(a0); } Response::OffsetFetch { 0: a0 } => { is::<&OffsetFetchResponse>(a0); } Response::FindCoordinator { 0: a0 } => { is::<&FindCoordinatorResponse>(a0); } Response::JoinGroup { 0: a0 } => { is::<&JoinGroupResponse>(a0); } Response::Heartbeat { 0: a0 } => { is::<&HeartbeatResponse>(a0); } Response::LeaveGroup { 0: a0 } => { is::<&LeaveGroupResponse>(a0); } Response::SyncGroup { 0: a0 } => { is::<&SyncGroupResponse>(a0); } Response::DescribeGroups { 0: a0 } => { is::<&DescribeGroupsResponse>(a0); } Response::ListGroups { 0: a0 } => { is::<&ListGroupsResponse>(a0); } Response::SaslHandshake { 0: a0 } => { is::<&SaslHandshakeResponse>(a0); } Response::ApiVersions { 0: a0 } => { is::<&ApiVersionsResponse>(a0); } Response::CreateTopics { 0: a0 } => { is::<&CreateTopicsResponse>(a0); } Response::DeleteTopics { 0: a0 } => { is::<&DeleteTopicsResponse>(a0); } Response::DeleteRecords { 0: a0 } => { is::<&ringlog_kafka::messages::DeleteRecordsResponse>(a0); } Response::InitProducerId { 0: a0 } => { is::<&InitProducerIdResponse>(a0); } Response::OffsetForLeaderEpoch { 0: a0 } => { is::<&OffsetForLeaderEpochResponse>(a0); } Response::AddPartitionsToTxn { 0: a0 } => { is::<&AddPartitionsToTxnResponse>(a0); } Response::AddOffsetsToTxn { 0: a0 } => { is::<&AddOffsetsToTxnResponse>(a0); } Response::EndTxn { 0: a0 } => { is::<&EndTxnResponse>(a0); } Response::WriteTxnMarkers { 0: a0 } => { is::<&WriteTxnMarkersResponse>(a0); } Response::TxnOffsetCommit { 0: a0 } => { is::<&TxnOffsetCommitResponse>(a0); } Response::DescribeAcls { 0: a0 } => { is::<&DescribeAclsResponse>(a0); } Response::CreateAcls { 0: a0 } => { is::<&CreateAclsResponse>(a0); } Response::DeleteAcls { 0: a0 } => { is::<&DeleteAclsResponse>(a0); } Response::DescribeConfigs { 0: a0 } => { is::<&DescribeConfigsResponse>(a0); } Response::AlterConfigs { 0: a0 } => { is::<&AlterConfigsResponse>(a0); } Response::DescribeLogDirs { 0: a0 } => { is::<&DescribeLogDirsResponse>(a0); } Response::SaslAuthenticate { 0: a0 } => { is::<&SaslAuthenticateResponse>(a0); } Response::CreatePartitions { 0: a0 } => { is::<&CreatePartitionsResponse>(a0); } Response::DeleteGroups { 0: a0 } => { is::<&DeleteGroupsResponse>(a0); } Response::ElectLeaders { 0: a0 } => { is::<&ElectLeadersResponse>(a0); } Response::IncrementalAlterConfigs { 0: a0 } => { is::<&IncrementalAlterConfigsResponse>(a0); } Response::ListPartitionReassignments { 0: a0 } => { is::<&ListPartitionReassignmentsResponse>(a0); } Response::OffsetDelete { 0: a0 } => { is::<&OffsetDeleteResponse>(a0); } Response::DescribeClientQuotas { 0: a0 } => { is::<&DescribeClientQuotasResponse>(a0); } Response::DescribeUserScramCredentials { 0: a0 } => { is::<&DescribeUserScramCredentialsResponse>(a0); } Response::AlterUserScramCredentials { 0: a0 } => { is::<&AlterUserScramCredentialsResponse>(a0); } Response::DescribeCluster { 0: a0 } => { is::<&DescribeClusterResponse>(a0); } Response::DescribeProducers { 0: a0 } => { is::<&DescribeProducersResponse>(a0); } Response::DescribeTransactions { 0: a0 } => { is::<&DescribeTransactionsResponse>(a0); } Response::ListTransactions { 0: a0 } => { is::<&ListTransactionsResponse>(a0); } Response::ListConfigResources { 0: a0 } => { is::<&ListConfigResourcesResponse>(a0); } Response::DescribeTopicPartitions { 0: a0 } => { is::<&DescribeTopicPartitionsResponse>(a0); } } }
fn f1916() where Response: Clone + Eq + From<AddOffsetsToTxnResponse> + From<AddPartitionsToTxnResponse> + From<AlterConfigsResponse> + From<AlterUserScramCredentialsResponse> + From<ApiVersionsResponse> + From<CreateAclsResponse> + From<CreatePartitionsResponse> + From<CreateTopicsResponse> + From<DeleteAclsResponse> + From<DeleteGroupsResponse> + From<DeleteTopicsResponse> + From<DescribeAclsResponse> + From<DescribeClientQuotasResponse> + From<DescribeClusterResponse> + From<DescribeConfigsResponse> + From<DescribeGroupsResponse> + From<DescribeLogDirsResponse> + From<DescribeProducersResponse> + From<DescribeTopicPartitionsResponse> + From<DescribeTransactionsResponse> + From<DescribeUserScramCredentialsResponse> + From<ElectLeadersResponse> + From<EndTxnResponse> + From<FindCoordinatorResponse> + From<HeartbeatResponse> + From<IncrementalAlterConfigsResponse> + From<InitProducerIdResponse> + From<JoinGroupResponse> + From<LeaveGroupResponse> + From<ListConfigResourcesResponse> + From<ListGroupsResponse> + From<ListPartitionReassignmentsResponse> + From<ListTransactionsResponse> + From<OffsetCommitResponse> + From<OffsetDeleteResponse> + From<OffsetFetchResponse> + From<OffsetForLeaderEpochResponse> + From<SaslAuthenticateResponse> + From<SaslHandshakeResponse> + From<SyncGroupResponse> + From<TxnOffsetCommitResponse> + From<WriteTxnMarkersResponse> + From<ringlog_kafka::messages::DeleteRecordsResponse> + From<ringlog_kafka::messages::FetchResponse> + From<ringlog_kafka::messages::ListOffsetsResponse> + From<ringlog_kafka::messages::MetadataResponse> + From<ringlog_kafka::messages::ProduceResponse> + PartialEq + Send + Sync + std::fmt::Debug {}
fn f1917() where ringlog_kafka::messages::ProduceResponse: TryFrom<Response> {}
fn f1918() where ringlog_kafka::messages::FetchResponse: TryFrom<Response> {}
fn f1919() where ringlog_kafka::messages::ListOffsetsResponse: TryFrom<Response> {}
fn f1920() where ringlog_kafka::messages::MetadataResponse: TryFrom<Response> {}
fn f1921() where OffsetCommitResponse: TryFrom<Response> {}
fn f1922() where OffsetFetchResponse: TryFrom<Response> {}
fn f1923() where FindCoordinatorResponse: TryFrom<Response> {}
fn f1924() where JoinGroupResponse: TryFrom<Response> {}
fn f1925() where HeartbeatResponse: TryFrom<Response> {}
fn f1926() where LeaveGroupResponse: TryFrom<Response> {}
fn f1927() where SyncGroupResponse: TryFrom<Response> {}
fn f1928() where DescribeGroupsResponse: TryFrom<Response> {}
fn f1929() where ListGroupsResponse: TryFrom<Response> {}
fn f1930() where SaslHandshakeResponse: TryFrom<Response> {}
fn f1931() where ApiVersionsResponse: TryFrom<Response> {}
fn f1932() where CreateTopicsResponse: TryFrom<Response> {}
fn f1933() where DeleteTopicsResponse: TryFrom<Response> {}
fn f1934() where ringlog_kafka::messages::DeleteRecordsResponse: TryFrom<Response> {}
fn f1935() where InitProducerIdResponse: TryFrom<Response> {}
fn f1936() where OffsetForLeaderEpochResponse: TryFrom<Response> {}
fn f1937() where AddPartitionsToTxnResponse: TryFrom<Response> {}
fn f1938() where AddOffsetsToTxnResponse: TryFrom<Response> {}
fn f1939() where EndTxnResponse: TryFrom<Response> {}
fn f1940() where WriteTxnMarkersResponse: TryFrom<Response> {}
fn f1941() where TxnOffsetCommitResponse: TryFrom<Response> {}
fn f1942() where DescribeAclsResponse: TryFrom<Response> {}
fn f1943() where CreateAclsResponse: TryFrom<Response> {}
fn f1944() where DeleteAclsResponse: TryFrom<Response> {}
fn f1945() where DescribeConfigsResponse: TryFrom<Response> {}
fn f1946() where AlterConfigsResponse: TryFrom<Response> {}
fn f1947() where DescribeLogDirsResponse: TryFrom<Response> {}
fn f1948() where SaslAuthenticateResponse: TryFrom<Response> {}
fn f1949() where CreatePartitionsResponse: TryFrom<Response> {}
fn f1950() where DeleteGroupsResponse: TryFrom<Response> {}
fn f1951() where ElectLeadersResponse: TryFrom<Response> {}
fn f1952() where IncrementalAlterConfigsResponse: TryFrom<Response> {}
fn f1953() where ListPartitionReassignmentsResponse: TryFrom<Response> {}
fn f1954() where OffsetDeleteResponse: TryFrom<Response> {}
fn f1955() where DescribeClientQuotasResponse: TryFrom<Response> {}
fn f1956() where DescribeUserScramCredentialsResponse: TryFrom<Response> {}
fn f1957() where AlterUserScramCredentialsResponse: TryFrom<Response> {}
fn f1958() where DescribeClusterResponse: TryFrom<Response> {}
fn f1959() where DescribeProducersResponse: TryFrom<Response> {}
fn f1960() where DescribeTransactionsResponse: TryFrom<Response> {}
fn f1961() where ListTransactionsResponse: TryFrom<Response> {}
fn f1962() where ListConfigResourcesResponse: TryFrom<Response> {}
fn f1963() where DescribeTopicPartitionsResponse: TryFrom<Response> {}
fn f1964(it: &Code) { match it { Code { 0: a0 } => { is::<&i16>(a0); } } }
fn f1965() { is::<Code>(<Code>::UNKNOWN_SERVER_ERROR) }
fn f1966() { is::<Code>(<Code>::NONE) }
fn f1967() { is::<Code>(<Code>::OFFSET_OUT_OF_RANGE) }
fn f1968() { is::<Code>(<Code>::UNKNOWN_TOPIC_OR_PARTITION) }
fn f1969() { is::<Code>(<Code>::LEADER_NOT_AVAILABLE) }
fn f1970() { is::<Code>(<Code>::NOT_LEADER_OR_FOLLOWER) }
fn f1971() { is::<Code>(<Code>::REQUEST_TIMED_OUT) }
fn f1972() { is::<Code>(<Code>::OFFSET_METADATA_TOO_LARGE) }
fn f1973() { is::<Code>(<Code>::COORDINATOR_LOAD_IN_PROGRESS) }
fn f1974() { is::<Code>(<Code>::COORDINATOR_NOT_AVAILABLE) }
fn f1975() { is::<Code>(<Code>::NOT_COORDINATOR) }
fn f1976() { is::<Code>(<Code>::INVALID_TOPIC_EXCEPTION) }
fn f1977() { is::<Code>(<Code>::INVALID_REQUIRED_ACKS) }
fn f1978() { is::<Code>(<Code>::ILLEGAL_GENERATION) }
fn f1979() { is::<Code>(<Code>::INCONSISTENT_GROUP_PROTOCOL) }
fn f1980() { is::<Code>(<Code>::INVALID_GROUP_ID) }
fn f1981() { is::<Code>(<Code>::UNKNOWN_MEMBER_ID) }
fn f1982() { is::<Code>(<Code>::INVALID_SESSION_TIMEOUT) }
fn f1983() { is::<Code>(<Code>::REBALANCE_IN_PROGRESS) }
fn f1984() { is::<Code>(<Code>::INVALID_COMMIT_OFFSET_SIZE) }
fn f1985() { is::<Code>(<Code>::TOPIC_AUTHORIZATION_FAILED) }
fn f1986() { is::<Code>(<Code>::GROUP_AUTHORIZATION_FAILED) }
fn f1987() { is::<Code>(<Code>::CLUSTER_AUTHORIZATION_FAILED) }
fn f1988() { is::<Code>(<Code>::UNSUPPORTED_SASL_MECHANISM) }
fn f1989() { is::<Code>(<Code>::ILLEGAL_SASL_STATE) }
fn f1990() { is::<Code>(<Code>::UNSUPPORTED_VERSION) }
fn f1991() { is::<Code>(<Code>::INVALID_PARTITIONS) }
fn f1992() { is::<Code>(<Code>::INVALID_REPLICATION_FACTOR) }
fn f1993() { is::<Code>(<Code>::INVALID_REPLICA_ASSIGNMENT) }
fn f1994() { is::<Code>(<Code>::INVALID_CONFIG) }
fn f1995() { is::<Code>(<Code>::INVALID_REQUEST) }
fn f1996() { is::<Code>(<Code>::POLICY_VIOLATION) }
fn f1997() { is::<Code>(<Code>::OUT_OF_ORDER_SEQUENCE_NUMBER) }
fn f1998() { is::<Code>(<Code>::INVALID_PRODUCER_EPOCH) }
fn f1999() { is::<Code>(<Code>::INVALID_TXN_STATE) }
fn f2000() { is::<Code>(<Code>::INVALID_PRODUCER_ID_MAPPING) }
fn f2001() { is::<Code>(<Code>::INVALID_TRANSACTION_TIMEOUT) }
fn f2002() { is::<Code>(<Code>::CONCURRENT_TRANSACTIONS) }
fn f2003() { is::<Code>(<Code>::TRANSACTIONAL_ID_AUTHORIZATION_FAILED) }
fn f2004() { is::<Code>(<Code>::SECURITY_DISABLED) }
fn f2005() { is::<Code>(<Code>::OPERATION_NOT_ATTEMPTED) }
fn f2006() { is::<Code>(<Code>::KAFKA_STORAGE_ERROR) }
fn f2007() { is::<Code>(<Code>::SASL_AUTHENTICATION_FAILED) }
fn f2008() { is::<Code>(<Code>::UNKNOWN_PRODUCER_ID) }
fn f2009() { is::<Code>(<Code>::NON_EMPTY_GROUP) }
fn f2010() { is::<Code>(<Code>::GROUP_ID_NOT_FOUND) }
fn f2011() { is::<Code>(<Code>::FETCH_SESSION_ID_NOT_FOUND) }
fn f2012() { is::<Code>(<Code>::INVALID_FETCH_SESSION_EPOCH) }
fn f2013() { is::<Code>(<Code>::FENCED_LEADER_EPOCH) }
fn f2014() { is::<Code>(<Code>::UNKNOWN_LEADER_EPOCH) }
fn f2015() { is::<Code>(<Code>::UNSUPPORTED_COMPRESSION_TYPE) }
fn f2016() { is::<Code>(<Code>::MEMBER_ID_REQUIRED) }
fn f2017() { is::<Code>(<Code>::GROUP_MAX_SIZE_REACHED) }
fn f2018() { is::<Code>(<Code>::FENCED_INSTANCE_ID) }
fn f2019() { is::<Code>(<Code>::ELECTION_NOT_NEEDED) }
fn f2020() { is::<Code>(<Code>::GROUP_SUBSCRIBED_TO_TOPIC) }
fn f2021() { is::<Code>(<Code>::INVALID_RECORD) }
fn f2022() { is::<Code>(<Code>::UNSTABLE_OFFSET_COMMIT) }
fn f2023() { is::<Code>(<Code>::PRODUCER_FENCED) }
fn f2024() { is::<Code>(<Code>::RESOURCE_NOT_FOUND) }
fn f2025() { is::<Code>(<Code>::DUPLICATE_RESOURCE) }
fn f2026() { is::<Code>(<Code>::UNACCEPTABLE_CREDENTIAL) }
fn f2027() { is::<Code>(<Code>::UNKNOWN_TOPIC_ID) }
fn f2028() { is::<Code>(<Code>::TRANSACTIONAL_ID_NOT_FOUND) }
fn f2029() { is::<Code>(<Code>::FETCH_SESSION_TOPIC_ID_ERROR) }
fn f2030() { is::<Code>(<Code>::FENCED_MEMBER_EPOCH) }
fn f2031() { is::<Code>(<Code>::UNRELEASED_INSTANCE_ID) }
fn f2032() { is::<Code>(<Code>::UNSUPPORTED_ASSIGNOR) }
fn f2033() { is::<Code>(<Code>::STALE_MEMBER_EPOCH) }
fn f2034() { is::<Code>(<Code>::MISMATCHED_ENDPOINT_TYPE) }
fn f2035() { is::<Code>(<Code>::TRANSACTION_ABORTABLE) }
fn f2036() { is::<Code>(<Code>::INVALID_REGULAR_EXPRESSION) }
fn f2037() { is::<Code>(<Code>::REBOOTSTRAP_REQUIRED) }
fn f2038<T>(a0: std::result::Result<T, Code>) { is::<Code>(<Code>::of::<T>(a0)) }
fn f2039() where Code: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn f2040(it: &Assignment) { match it { Assignment { assigned_partitions, user_data } => { is::<&Vec<TopicPartitions>>(assigned_partitions); is::<&Option<Vec<u8>>>(user_data); } } }
fn f2041(a0: &[u8]) { is::<std::result::Result<Assignment, Malformed>>(<Assignment>::parse(a0)) }
fn f2042(a0: &Assignment) { is::<Vec<u8>>(<Assignment>::to_bytes(a0)) }
fn f2043() where Assignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2044() { is::<&&str>(&ringlog_kafka::consumer::PROTOCOL_TYPE) }
fn f2045(it: &Subscription) { match it { Subscription { topics, user_data } => { is::<&Vec<String>>(topics); is::<&Option<Vec<u8>>>(user_data); } } }
fn f2046(a0: &[u8]) { is::<std::result::Result<Subscription, Malformed>>(<Subscription>::parse(a0)) }
fn f2047(a0: &[u8], a1: usize) { is::<std::result::Result<Subscription, Malformed>>(<Subscription>::parse_within(a0, a1)) }
fn f2048(a0: &Subscription) { is::<Vec<u8>>(<Subscription>::to_bytes(a0)) }
fn f2049() where Subscription: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2050(it: &ExtraHead) { match it { ExtraHead { api, version, correlation, .. } => { is::<&ExtraApi>(api); is::<&i16>(version); is::<&i32>(correlation); } } }
fn f2051(a0: &ExtraRequest, a1: i16, a2: i32) { is::<ExtraHead>(<ExtraHead>::new(a0, a1, a2)) }
fn f2052(a0: ExtraHead, a1: &ExtraResponse) { is::<Vec<u8>>(<ExtraHead>::respond(a0, a1)) }
fn f2053(a0: ExtraHead, a1: &str, a2: &ExtraRequest) { is::<Vec<u8>>(<ExtraHead>::request(a0, a1, a2)) }
fn f2054(a0: ExtraHead, a1: &[u8]) { is::<std::result::Result<ExtraResponse, Malformed>>(<ExtraHead>::read_response(a0, a1)) }
fn f2055() where ExtraHead: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2056(it: &ParsedExtraRequest) { match it { ParsedExtraRequest { head, client_id, request, .. } => { is::<&ExtraHead>(head); is::<&String>(client_id); is::<&ExtraRequest>(request); } } }
fn f2057(a0: &[u8], a1: usize) { is::<Option<std::result::Result<ParsedExtraRequest, String>>>(<ParsedExtraRequest>::read(a0, a1)) }
fn f2058() where ParsedExtraRequest: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2059(it: &Encoded) { match it { Encoded { bytes, gaps } => { is::<&Vec<u8>>(bytes); is::<&Vec<(usize, ringlog_kafka::Records)>>(gaps); } } }
fn f2060(a0: Encoded, a1: &[u8]) { is::<Vec<u8>>(<Encoded>::filled_from(a0, a1)) }
fn f2061() where Encoded: Clone + Default + Send + Sync + std::fmt::Debug {}
fn f2062() { is::<&usize>(&ringlog_kafka::ITEMS_MAX) }
fn f2063(it: &Malformed) { match it { Malformed { field, pos, why } => { is::<&&'static str>(field); is::<&usize>(pos); is::<&&'static str>(why); } } }
fn f2064() where Malformed: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2065() where RequestError: From<Malformed> {}
fn f2066(it: &ringlog_kafka::Records) { match it { ringlog_kafka::Records { at, len } => { is::<&usize>(at); is::<&usize>(len); } } }
fn f2067(a0: ringlog_kafka::Records) { is::<std::ops::Range<usize>>(<ringlog_kafka::Records>::range(a0)) }
fn f2068() where ringlog_kafka::Records: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2069(it: &SecretBytes) { match it { SecretBytes { 0: a0 } => { is::<&Vec<u8>>(a0); } } }
fn f2070() where SecretBytes: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2071(it: ringlog_kafka::TopicId) { is::<[u8; 16]>(it) }
fn f2072(it: &ParsedRequest) { match it { ParsedRequest { head, client_id, request } => { is::<&Head>(head); is::<&String>(client_id); is::<&Request>(request); } } }
fn f2073(a0: &[u8]) { is::<std::result::Result<ParsedRequest, RequestError>>(<ParsedRequest>::read(a0)) }
fn f2074(a0: &[u8], a1: usize) { is::<std::result::Result<ParsedRequest, RequestError>>(<ParsedRequest>::read_bounded(a0, a1)) }
fn f2075() where ParsedRequest: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2076(it: &RequestError) { match it { RequestError::Header { 0: a0 } => { is::<&Malformed>(a0); } RequestError::Api { key, client_id } => { is::<&i16>(key); is::<&String>(client_id); } RequestError::Version { head, client_id } => { is::<&Head>(head); is::<&String>(client_id); } RequestError::Body { head, fault } => { is::<&Head>(head); is::<&Malformed>(fault); } } }
fn f2077() where RequestError: Clone + Eq + From<Malformed> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2078(it: &Head) { match it { Head { api, version, correlation } => { is::<&ApiKey>(api); is::<&i16>(version); is::<&i32>(correlation); } } }
fn f2079(a0: Head, a1: &Response) { is::<Encoded>(<Head>::respond(a0, a1)) }
fn f2080(a0: Head, a1: &str, a2: &Request) { is::<Encoded>(<Head>::request(a0, a1, a2)) }
fn f2081(a0: Head, a1: &[u8]) { is::<std::result::Result<Response, Malformed>>(<Head>::read_response(a0, a1)) }
fn f2082() where Head: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2083(it: &AlterConfigsRequest) { match it { AlterConfigsRequest { resources, validate_only } => { is::<&Vec<AlterConfigsResource>>(resources); is::<&bool>(validate_only); } } }
fn f2084() where AlterConfigsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2085() where Request: From<AlterConfigsRequest> {}
fn f2086(it: &AlterConfigsResource) { match it { AlterConfigsResource { resource_type, resource_name, configs } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&Vec<AlterableConfig>>(configs); } } }
fn f2087() where AlterConfigsResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2088(it: &AlterConfigsResponse) { match it { AlterConfigsResponse { throttle_time_ms, responses } => { is::<&i32>(throttle_time_ms); is::<&Vec<AlteredResource>>(responses); } } }
fn f2089() where AlterConfigsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2090() where Response: From<AlterConfigsResponse> {}
fn f2091(it: &AlterableConfig) { match it { AlterableConfig { name, value } => { is::<&String>(name); is::<&Option<String>>(value); } } }
fn f2092() where AlterableConfig: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2093(it: &AlteredResource) { match it { AlteredResource { error_code, error_message, resource_type, resource_name } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i8>(resource_type); is::<&String>(resource_name); } } }
fn f2094() where AlteredResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2095(it: &ConfigChange) { match it { ConfigChange { name, config_operation, value } => { is::<&String>(name); is::<&i8>(config_operation); is::<&Option<String>>(value); } } }
fn f2096() where ConfigChange: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2097(it: &ConfigResource) { match it { ConfigResource { resource_name, resource_type } => { is::<&String>(resource_name); is::<&i8>(resource_type); } } }
fn f2098() where ConfigResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2099(it: &CreatableReplicaAssignment) { match it { CreatableReplicaAssignment { partition_index, broker_ids } => { is::<&i32>(partition_index); is::<&Vec<i32>>(broker_ids); } } }
fn f2100() where CreatableReplicaAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2101(it: &CreatableTopic) { match it { CreatableTopic { name, num_partitions, replication_factor, assignments, configs } => { is::<&String>(name); is::<&i32>(num_partitions); is::<&i16>(replication_factor); is::<&Vec<CreatableReplicaAssignment>>(assignments); is::<&Vec<CreatableTopicConfig>>(configs); } } }
fn f2102() where CreatableTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2103(it: &CreatableTopicConfig) { match it { CreatableTopicConfig { name, value } => { is::<&String>(name); is::<&Option<String>>(value); } } }
fn f2104() where CreatableTopicConfig: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2105(it: &CreatableTopicConfigs) { match it { CreatableTopicConfigs { name, value, read_only, config_source, is_sensitive } => { is::<&String>(name); is::<&Option<String>>(value); is::<&bool>(read_only); is::<&i8>(config_source); is::<&bool>(is_sensitive); } } }
fn f2106() where CreatableTopicConfigs: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2107(it: &CreatableTopicResult) { match it { CreatableTopicResult { name, topic_id, error_code, error_message, topic_config_error_code, num_partitions, replication_factor, configs } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Code>(topic_config_error_code); is::<&i32>(num_partitions); is::<&i16>(replication_factor); is::<&Option<Vec<CreatableTopicConfigs>>>(configs); } } }
fn f2108() where CreatableTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2109(it: &CreatePartitionsAssignment) { match it { CreatePartitionsAssignment { broker_ids } => { is::<&Vec<i32>>(broker_ids); } } }
fn f2110() where CreatePartitionsAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2111(it: &CreatePartitionsRequest) { match it { CreatePartitionsRequest { topics, timeout_ms, validate_only } => { is::<&Vec<CreatePartitionsTopic>>(topics); is::<&i32>(timeout_ms); is::<&bool>(validate_only); } } }
fn f2112() where CreatePartitionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2113() where Request: From<CreatePartitionsRequest> {}
fn f2114(it: &CreatePartitionsResponse) { match it { CreatePartitionsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<CreatePartitionsTopicResult>>(results); } } }
fn f2115() where CreatePartitionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2116() where Response: From<CreatePartitionsResponse> {}
fn f2117(it: &CreatePartitionsTopic) { match it { CreatePartitionsTopic { name, count, assignments } => { is::<&String>(name); is::<&i32>(count); is::<&Option<Vec<CreatePartitionsAssignment>>>(assignments); } } }
fn f2118() where CreatePartitionsTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2119(it: &CreatePartitionsTopicResult) { match it { CreatePartitionsTopicResult { name, error_code, error_message } => { is::<&String>(name); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f2120() where CreatePartitionsTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2121(it: &CreateTopicsRequest) { match it { CreateTopicsRequest { topics, timeout_ms, validate_only } => { is::<&Vec<CreatableTopic>>(topics); is::<&i32>(timeout_ms); is::<&bool>(validate_only); } } }
fn f2122() where CreateTopicsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2123() where Request: From<CreateTopicsRequest> {}
fn f2124(it: &CreateTopicsResponse) { match it { CreateTopicsResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<CreatableTopicResult>>(topics); } } }
fn f2125() where CreateTopicsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2126() where Response: From<CreateTopicsResponse> {}
fn f2127(it: &DeletableTopicResult) { match it { DeletableTopicResult { name, topic_id, error_code, error_message } => { is::<&Option<String>>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f2128() where DeletableTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2129(it: &DeleteTopicState) { match it { DeleteTopicState { name, topic_id } => { is::<&Option<String>>(name); is::<&ringlog_kafka::TopicId>(topic_id); } } }
fn f2130() where DeleteTopicState: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2131(it: &DeleteTopicsRequest) { match it { DeleteTopicsRequest { topics, topic_names, timeout_ms } => { is::<&Vec<DeleteTopicState>>(topics); is::<&Vec<String>>(topic_names); is::<&i32>(timeout_ms); } } }
fn f2132() where DeleteTopicsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2133() where Request: From<DeleteTopicsRequest> {}
fn f2134(it: &DeleteTopicsResponse) { match it { DeleteTopicsResponse { throttle_time_ms, responses } => { is::<&i32>(throttle_time_ms); is::<&Vec<DeletableTopicResult>>(responses); } } }
fn f2135() where DeleteTopicsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2136() where Response: From<DeleteTopicsResponse> {}
fn f2137(it: &DescribableLogDirTopic) { match it { DescribableLogDirTopic { topic, partitions } => { is::<&String>(topic); is::<&Vec<i32>>(partitions); } } }
fn f2138() where DescribableLogDirTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2139(it: &DescribeConfigsRequest) { match it { DescribeConfigsRequest { resources, include_synonyms, include_documentation } => { is::<&Vec<DescribeConfigsResource>>(resources); is::<&bool>(include_synonyms); is::<&bool>(include_documentation); } } }
fn f2140() where DescribeConfigsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2141() where Request: From<DescribeConfigsRequest> {}
fn f2142(it: &DescribeConfigsResource) { match it { DescribeConfigsResource { resource_type, resource_name, configuration_keys } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&Option<Vec<String>>>(configuration_keys); } } }
fn f2143() where DescribeConfigsResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2144(it: &DescribeConfigsResponse) { match it { DescribeConfigsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribeConfigsResult>>(results); } } }
fn f2145() where DescribeConfigsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2146() where Response: From<DescribeConfigsResponse> {}
fn f2147(it: &DescribeConfigsResult) { match it { DescribeConfigsResult { error_code, error_message, resource_type, resource_name, configs } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i8>(resource_type); is::<&String>(resource_name); is::<&Vec<DescribedConfig>>(configs); } } }
fn f2148() where DescribeConfigsResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2149(it: &DescribeConfigsSynonym) { match it { DescribeConfigsSynonym { name, value, source } => { is::<&String>(name); is::<&Option<String>>(value); is::<&i8>(source); } } }
fn f2150() where DescribeConfigsSynonym: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2151(it: &DescribeLogDirsPartition) { match it { DescribeLogDirsPartition { partition_index, partition_size, offset_lag, is_future_key } => { is::<&i32>(partition_index); is::<&i64>(partition_size); is::<&i64>(offset_lag); is::<&bool>(is_future_key); } } }
fn f2152() where DescribeLogDirsPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2153(it: &DescribeLogDirsRequest) { match it { DescribeLogDirsRequest { topics } => { is::<&Option<Vec<DescribableLogDirTopic>>>(topics); } } }
fn f2154() where DescribeLogDirsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2155() where Request: From<DescribeLogDirsRequest> {}
fn f2156(it: &DescribeLogDirsResponse) { match it { DescribeLogDirsResponse { throttle_time_ms, error_code, results } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<DescribeLogDirsResult>>(results); } } }
fn f2157() where DescribeLogDirsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2158() where Response: From<DescribeLogDirsResponse> {}
fn f2159(it: &DescribeLogDirsResult) { match it { DescribeLogDirsResult { error_code, log_dir, topics, total_bytes, usable_bytes, is_cordoned } => { is::<&Code>(error_code); is::<&String>(log_dir); is::<&Vec<DescribeLogDirsTopic>>(topics); is::<&i64>(total_bytes); is::<&i64>(usable_bytes); is::<&bool>(is_cordoned); } } }
fn f2160() where DescribeLogDirsResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2161(it: &DescribeLogDirsTopic) { match it { DescribeLogDirsTopic { name, partitions } => { is::<&String>(name); is::<&Vec<DescribeLogDirsPartition>>(partitions); } } }
fn f2162() where DescribeLogDirsTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2163(it: &DescribedConfig) { match it { DescribedConfig { name, value, read_only, config_source, is_sensitive, synonyms, config_type, documentation } => { is::<&String>(name); is::<&Option<String>>(value); is::<&bool>(read_only); is::<&i8>(config_source); is::<&bool>(is_sensitive); is::<&Vec<DescribeConfigsSynonym>>(synonyms); is::<&i8>(config_type); is::<&Option<String>>(documentation); } } }
fn f2164() where DescribedConfig: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2165(it: &IncrementalAlterConfigsRequest) { match it { IncrementalAlterConfigsRequest { resources, validate_only } => { is::<&Vec<ResourceChanges>>(resources); is::<&bool>(validate_only); } } }
fn f2166() where IncrementalAlterConfigsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2167() where Request: From<IncrementalAlterConfigsRequest> {}
fn f2168(it: &IncrementalAlterConfigsResponse) { match it { IncrementalAlterConfigsResponse { throttle_time_ms, responses } => { is::<&i32>(throttle_time_ms); is::<&Vec<AlteredResource>>(responses); } } }
fn f2169() where IncrementalAlterConfigsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2170() where Response: From<IncrementalAlterConfigsResponse> {}
fn f2171(it: &ListConfigResourcesRequest) { match it { ListConfigResourcesRequest { resource_types } => { is::<&Vec<i8>>(resource_types); } } }
fn f2172() where ListConfigResourcesRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2173() where Request: From<ListConfigResourcesRequest> {}
fn f2174(it: &ListConfigResourcesResponse) { match it { ListConfigResourcesResponse { throttle_time_ms, error_code, config_resources } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<ConfigResource>>(config_resources); } } }
fn f2175() where ListConfigResourcesResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2176() where Response: From<ListConfigResourcesResponse> {}
fn f2177(it: &ResourceChanges) { match it { ResourceChanges { resource_type, resource_name, configs } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&Vec<ConfigChange>>(configs); } } }
fn f2178() where ResourceChanges: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2179(it: &ApiVersion) { match it { ApiVersion { api_key, min_version, max_version } => { is::<&i16>(api_key); is::<&i16>(min_version); is::<&i16>(max_version); } } }
fn f2180() where ApiVersion: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2181(it: &ApiVersionsRequest) { match it { ApiVersionsRequest { client_software_name, client_software_version, cluster_id, node_id } => { is::<&String>(client_software_name); is::<&String>(client_software_version); is::<&Option<String>>(cluster_id); is::<&i32>(node_id); } } }
fn f2182() where ApiVersionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2183() where Request: From<ApiVersionsRequest> {}
fn f2184(it: &ApiVersionsResponse) { match it { ApiVersionsResponse { error_code, api_keys, throttle_time_ms, supported_features, finalized_features_epoch, finalized_features, zk_migration_ready } => { is::<&Code>(error_code); is::<&Vec<ApiVersion>>(api_keys); is::<&i32>(throttle_time_ms); is::<&Vec<SupportedFeatureKey>>(supported_features); is::<&i64>(finalized_features_epoch); is::<&Vec<FinalizedFeatureKey>>(finalized_features); is::<&bool>(zk_migration_ready); } } }
fn f2185() where ApiVersionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2186() where Response: From<ApiVersionsResponse> {}
fn f2187(it: &Coordinator) { match it { Coordinator { key, node_id, host, port, error_code, error_message } => { is::<&String>(key); is::<&i32>(node_id); is::<&String>(host); is::<&i32>(port); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f2188() where Coordinator: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2189(it: &Cursor) { match it { Cursor { topic_name, partition_index } => { is::<&String>(topic_name); is::<&i32>(partition_index); } } }
fn f2190() where Cursor: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2191(it: &DescribeClusterBroker) { match it { DescribeClusterBroker { broker_id, host, port, rack, is_fenced } => { is::<&i32>(broker_id); is::<&String>(host); is::<&i32>(port); is::<&Option<String>>(rack); is::<&bool>(is_fenced); } } }
fn f2192() where DescribeClusterBroker: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2193(it: &DescribeClusterRequest) { match it { DescribeClusterRequest { include_cluster_authorized_operations, endpoint_type, include_fenced_brokers } => { is::<&bool>(include_cluster_authorized_operations); is::<&i8>(endpoint_type); is::<&bool>(include_fenced_brokers); } } }
fn f2194() where DescribeClusterRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2195() where Request: From<DescribeClusterRequest> {}
fn f2196(it: &DescribeClusterResponse) { match it { DescribeClusterResponse { throttle_time_ms, error_code, error_message, endpoint_type, cluster_id, controller_id, brokers, cluster_authorized_operations } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i8>(endpoint_type); is::<&String>(cluster_id); is::<&i32>(controller_id); is::<&Vec<DescribeClusterBroker>>(brokers); is::<&i32>(cluster_authorized_operations); } } }
fn f2197() where DescribeClusterResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2198() where Response: From<DescribeClusterResponse> {}
fn f2199(it: &DescribeTopicPartitionsRequest) { match it { DescribeTopicPartitionsRequest { topics, response_partition_limit, cursor } => { is::<&Vec<TopicName>>(topics); is::<&i32>(response_partition_limit); is::<&Option<Cursor>>(cursor); } } }
fn f2200() where DescribeTopicPartitionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2201() where Request: From<DescribeTopicPartitionsRequest> {}
fn f2202(it: &DescribeTopicPartitionsResponse) { match it { DescribeTopicPartitionsResponse { throttle_time_ms, topics, next_cursor } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribedTopic>>(topics); is::<&Option<Cursor>>(next_cursor); } } }
fn f2203() where DescribeTopicPartitionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2204() where Response: From<DescribeTopicPartitionsResponse> {}
fn f2205(it: &DescribedPartition) { match it { DescribedPartition { error_code, partition_index, leader_id, leader_epoch, replica_nodes, isr_nodes, eligible_leader_replicas, last_known_elr, offline_replicas } => { is::<&Code>(error_code); is::<&i32>(partition_index); is::<&i32>(leader_id); is::<&i32>(leader_epoch); is::<&Vec<i32>>(replica_nodes); is::<&Vec<i32>>(isr_nodes); is::<&Option<Vec<i32>>>(eligible_leader_replicas); is::<&Option<Vec<i32>>>(last_known_elr); is::<&Vec<i32>>(offline_replicas); } } }
fn f2206() where DescribedPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2207(it: &DescribedTopic) { match it { DescribedTopic { error_code, name, topic_id, is_internal, partitions, topic_authorized_operations } => { is::<&Code>(error_code); is::<&Option<String>>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&bool>(is_internal); is::<&Vec<DescribedPartition>>(partitions); is::<&i32>(topic_authorized_operations); } } }
fn f2208() where DescribedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2209(it: &ElectLeadersRequest) { match it { ElectLeadersRequest { election_type, topic_partitions, timeout_ms } => { is::<&i8>(election_type); is::<&Option<Vec<TopicPartitions>>>(topic_partitions); is::<&i32>(timeout_ms); } } }
fn f2210() where ElectLeadersRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2211() where Request: From<ElectLeadersRequest> {}
fn f2212(it: &ElectLeadersResponse) { match it { ElectLeadersResponse { throttle_time_ms, error_code, replica_election_results } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<ReplicaElectionResult>>(replica_election_results); } } }
fn f2213() where ElectLeadersResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2214() where Response: From<ElectLeadersResponse> {}
fn f2215(it: &ElectedPartition) { match it { ElectedPartition { partition_id, error_code, error_message } => { is::<&i32>(partition_id); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f2216() where ElectedPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2217(it: &FinalizedFeatureKey) { match it { FinalizedFeatureKey { name, max_version_level, min_version_level } => { is::<&String>(name); is::<&i16>(max_version_level); is::<&i16>(min_version_level); } } }
fn f2218() where FinalizedFeatureKey: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2219(it: &FindCoordinatorRequest) { match it { FindCoordinatorRequest { key, key_type, coordinator_keys } => { is::<&String>(key); is::<&i8>(key_type); is::<&Vec<String>>(coordinator_keys); } } }
fn f2220() where FindCoordinatorRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2221() where Request: From<FindCoordinatorRequest> {}
fn f2222(it: &FindCoordinatorResponse) { match it { FindCoordinatorResponse { throttle_time_ms, error_code, error_message, node_id, host, port, coordinators } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i32>(node_id); is::<&String>(host); is::<&i32>(port); is::<&Vec<Coordinator>>(coordinators); } } }
fn f2223() where FindCoordinatorResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2224() where Response: From<FindCoordinatorResponse> {}
fn f2225(it: &ListPartitionReassignmentsRequest) { match it { ListPartitionReassignmentsRequest { timeout_ms, topics } => { is::<&i32>(timeout_ms); is::<&Option<Vec<ListPartitionReassignmentsTopics>>>(topics); } } }
fn f2226() where ListPartitionReassignmentsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2227() where Request: From<ListPartitionReassignmentsRequest> {}
fn f2228(it: &ListPartitionReassignmentsResponse) { match it { ListPartitionReassignmentsResponse { throttle_time_ms, error_code, error_message, topics } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<OngoingTopicReassignment>>(topics); } } }
fn f2229() where ListPartitionReassignmentsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2230() where Response: From<ListPartitionReassignmentsResponse> {}
fn f2231(it: &ListPartitionReassignmentsTopics) { match it { ListPartitionReassignmentsTopics { name, partition_indexes } => { is::<&String>(name); is::<&Vec<i32>>(partition_indexes); } } }
fn f2232() where ListPartitionReassignmentsTopics: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2233(it: &ringlog_kafka::messages::MetadataRequest) { match it { ringlog_kafka::messages::MetadataRequest { topics, allow_auto_topic_creation, include_cluster_authorized_operations, include_topic_authorized_operations } => { is::<&Option<Vec<MetadataRequestTopic>>>(topics); is::<&bool>(allow_auto_topic_creation); is::<&bool>(include_cluster_authorized_operations); is::<&bool>(include_topic_authorized_operations); } } }
fn f2234() where ringlog_kafka::messages::MetadataRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2235() where Request: From<ringlog_kafka::messages::MetadataRequest> {}
fn f2236(it: &MetadataRequestTopic) { match it { MetadataRequestTopic { topic_id, name } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&Option<String>>(name); } } }
fn f2237() where MetadataRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2238(it: &ringlog_kafka::messages::MetadataResponse) { match it { ringlog_kafka::messages::MetadataResponse { throttle_time_ms, brokers, cluster_id, controller_id, topics, cluster_authorized_operations, error_code } => { is::<&i32>(throttle_time_ms); is::<&Vec<NodeEndpoint>>(brokers); is::<&Option<String>>(cluster_id); is::<&i32>(controller_id); is::<&Vec<MetadataResponseTopic>>(topics); is::<&i32>(cluster_authorized_operations); is::<&Code>(error_code); } } }
fn f2239() where ringlog_kafka::messages::MetadataResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2240() where Response: From<ringlog_kafka::messages::MetadataResponse> {}
fn f2241(it: &MetadataResponsePartition) { match it { MetadataResponsePartition { error_code, partition_index, leader_id, leader_epoch, replica_nodes, isr_nodes, offline_replicas } => { is::<&Code>(error_code); is::<&i32>(partition_index); is::<&i32>(leader_id); is::<&i32>(leader_epoch); is::<&Vec<i32>>(replica_nodes); is::<&Vec<i32>>(isr_nodes); is::<&Vec<i32>>(offline_replicas); } } }
fn f2242() where MetadataResponsePartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2243(it: &MetadataResponseTopic) { match it { MetadataResponseTopic { error_code, name, topic_id, is_internal, partitions, topic_authorized_operations } => { is::<&Code>(error_code); is::<&Option<String>>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&bool>(is_internal); is::<&Vec<MetadataResponsePartition>>(partitions); is::<&i32>(topic_authorized_operations); } } }
fn f2244() where MetadataResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2245(it: &OngoingPartitionReassignment) { match it { OngoingPartitionReassignment { partition_index, replicas, adding_replicas, removing_replicas } => { is::<&i32>(partition_index); is::<&Vec<i32>>(replicas); is::<&Vec<i32>>(adding_replicas); is::<&Vec<i32>>(removing_replicas); } } }
fn f2246() where OngoingPartitionReassignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2247(it: &OngoingTopicReassignment) { match it { OngoingTopicReassignment { name, partitions } => { is::<&String>(name); is::<&Vec<OngoingPartitionReassignment>>(partitions); } } }
fn f2248() where OngoingTopicReassignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2249(it: &ReplicaElectionResult) { match it { ReplicaElectionResult { topic, partition_result } => { is::<&String>(topic); is::<&Vec<ElectedPartition>>(partition_result); } } }
fn f2250() where ReplicaElectionResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2251(it: &SupportedFeatureKey) { match it { SupportedFeatureKey { name, min_version, max_version } => { is::<&String>(name); is::<&i16>(min_version); is::<&i16>(max_version); } } }
fn f2252() where SupportedFeatureKey: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2253(it: &TopicName) { match it { TopicName { name } => { is::<&String>(name); } } }
fn f2254() where TopicName: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2255(it: &TopicPartitions) { match it { TopicPartitions { topic, partitions } => { is::<&String>(topic); is::<&Vec<i32>>(partitions); } } }
fn f2256() where TopicPartitions: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2257(it: &ConsumerAssignment) { match it { ConsumerAssignment { topic_partitions, .. } => { is::<&Vec<TopicIdPartitions>>(topic_partitions); } } }
fn f2258() where ConsumerAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2259(it: &ConsumerGroupDescribeRequest) { match it { ConsumerGroupDescribeRequest { group_ids, include_authorized_operations, .. } => { is::<&Vec<String>>(group_ids); is::<&bool>(include_authorized_operations); } } }
fn f2260() where ConsumerGroupDescribeRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraRequest> + ringlog_kafka::ExtraApiRequest + std::fmt::Debug {}
fn f2261() where ExtraRequest: From<ConsumerGroupDescribeRequest> {}
fn f2262(it: &ConsumerGroupDescribeResponse) { match it { ConsumerGroupDescribeResponse { throttle_time_ms, groups, .. } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribedConsumerGroup>>(groups); } } }
fn f2263() where ConsumerGroupDescribeResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraResponse> + std::fmt::Debug {}
fn f2264() where ExtraResponse: From<ConsumerGroupDescribeResponse> {}
fn f2265(it: &ConsumerGroupHeartbeatRequest) { match it { ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch, instance_id, rack_id, rebalance_timeout_ms, subscribed_topic_names, subscribed_topic_regex, server_assignor, topic_partitions, .. } => { is::<&String>(group_id); is::<&String>(member_id); is::<&i32>(member_epoch); is::<&Option<String>>(instance_id); is::<&Option<String>>(rack_id); is::<&i32>(rebalance_timeout_ms); is::<&Option<Vec<String>>>(subscribed_topic_names); is::<&Option<String>>(subscribed_topic_regex); is::<&Option<String>>(server_assignor); is::<&Option<Vec<TopicIdPartitions>>>(topic_partitions); } } }
fn f2266() where ConsumerGroupHeartbeatRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraRequest> + ringlog_kafka::ExtraApiRequest + std::fmt::Debug {}
fn f2267() where ExtraRequest: From<ConsumerGroupHeartbeatRequest> {}
fn f2268(it: &ConsumerGroupHeartbeatResponse) { match it { ConsumerGroupHeartbeatResponse { throttle_time_ms, error_code, error_message, member_id, member_epoch, heartbeat_interval_ms, assignment, .. } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Option<String>>(member_id); is::<&i32>(member_epoch); is::<&i32>(heartbeat_interval_ms); is::<&Option<ConsumerAssignment>>(assignment); } } }
fn f2269() where ConsumerGroupHeartbeatResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<ExtraResponse> + std::fmt::Debug {}
fn f2270() where ExtraResponse: From<ConsumerGroupHeartbeatResponse> {}
fn f2271(it: &DescribedAssignedTopic) { match it { DescribedAssignedTopic { topic_id, topic_name, partitions, .. } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&String>(topic_name); is::<&Vec<i32>>(partitions); } } }
fn f2272() where DescribedAssignedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2273(it: &DescribedAssignment) { match it { DescribedAssignment { topic_partitions, .. } => { is::<&Vec<DescribedAssignedTopic>>(topic_partitions); } } }
fn f2274() where DescribedAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2275(it: &DescribedConsumer) { match it { DescribedConsumer { member_id, instance_id, rack_id, member_epoch, client_id, client_host, subscribed_topic_names, subscribed_topic_regex, assignment, target_assignment, member_type, .. } => { is::<&String>(member_id); is::<&Option<String>>(instance_id); is::<&Option<String>>(rack_id); is::<&i32>(member_epoch); is::<&String>(client_id); is::<&String>(client_host); is::<&Vec<String>>(subscribed_topic_names); is::<&Option<String>>(subscribed_topic_regex); is::<&DescribedAssignment>(assignment); is::<&DescribedAssignment>(target_assignment); is::<&i8>(member_type); } } }
fn f2276() where DescribedConsumer: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2277(it: &DescribedConsumerGroup) { match it { DescribedConsumerGroup { error_code, error_message, group_id, group_state, group_epoch, assignment_epoch, assignor_name, members, authorized_operations, .. } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&String>(group_id); is::<&String>(group_state); is::<&i32>(group_epoch); is::<&i32>(assignment_epoch); is::<&String>(assignor_name); is::<&Vec<DescribedConsumer>>(members); is::<&i32>(authorized_operations); } } }
fn f2278() where DescribedConsumerGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2279(it: &TopicIdPartitions) { match it { TopicIdPartitions { topic_id, partitions, .. } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<i32>>(partitions); } } }
fn f2280() where TopicIdPartitions: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2281(it: &DeletableGroupResult) { match it { DeletableGroupResult { group_id, error_code, error_message } => { is::<&String>(group_id); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f2282() where DeletableGroupResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2283(it: &DeleteGroupsRequest) { match it { DeleteGroupsRequest { groups_names } => { is::<&Vec<String>>(groups_names); } } }
fn f2284() where DeleteGroupsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2285() where Request: From<DeleteGroupsRequest> {}
fn f2286(it: &DeleteGroupsResponse) { match it { DeleteGroupsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<DeletableGroupResult>>(results); } } }
fn f2287() where DeleteGroupsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2288() where Response: From<DeleteGroupsResponse> {}
fn f2289(it: &DescribeGroupsRequest) { match it { DescribeGroupsRequest { groups, include_authorized_operations } => { is::<&Vec<String>>(groups); is::<&bool>(include_authorized_operations); } } }
fn f2290() where DescribeGroupsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2291() where Request: From<DescribeGroupsRequest> {}
fn f2292(it: &DescribeGroupsResponse) { match it { DescribeGroupsResponse { throttle_time_ms, groups } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribedGroup>>(groups); } } }
fn f2293() where DescribeGroupsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2294() where Response: From<DescribeGroupsResponse> {}
fn f2295(it: &DescribedGroup) { match it { DescribedGroup { error_code, error_message, group_id, group_state, protocol_type, protocol_data, members, authorized_operations } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&String>(group_id); is::<&String>(group_state); is::<&String>(protocol_type); is::<&String>(protocol_data); is::<&Vec<DescribedGroupMember>>(members); is::<&i32>(authorized_operations); } } }
fn f2296() where DescribedGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2297(it: &DescribedGroupMember) { match it { DescribedGroupMember { member_id, group_instance_id, client_id, client_host, member_metadata, member_assignment } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&String>(client_id); is::<&String>(client_host); is::<&Vec<u8>>(member_metadata); is::<&Vec<u8>>(member_assignment); } } }
fn f2298() where DescribedGroupMember: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2299(it: &HeartbeatRequest) { match it { HeartbeatRequest { group_id, generation_id, member_id, group_instance_id } => { is::<&String>(group_id); is::<&i32>(generation_id); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); } } }
fn f2300() where HeartbeatRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2301() where Request: From<HeartbeatRequest> {}
fn f2302(it: &HeartbeatResponse) { match it { HeartbeatResponse { throttle_time_ms, error_code } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); } } }
fn f2303() where HeartbeatResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2304() where Response: From<HeartbeatResponse> {}
fn f2305(it: &JoinGroupRequest) { match it { JoinGroupRequest { group_id, session_timeout_ms, rebalance_timeout_ms, member_id, group_instance_id, protocol_type, protocols, reason } => { is::<&String>(group_id); is::<&i32>(session_timeout_ms); is::<&i32>(rebalance_timeout_ms); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&String>(protocol_type); is::<&Vec<JoinGroupRequestProtocol>>(protocols); is::<&Option<String>>(reason); } } }
fn f2306() where JoinGroupRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2307() where Request: From<JoinGroupRequest> {}
fn f2308(it: &JoinGroupRequestProtocol) { match it { JoinGroupRequestProtocol { name, metadata } => { is::<&String>(name); is::<&Vec<u8>>(metadata); } } }
fn f2309() where JoinGroupRequestProtocol: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2310(it: &JoinGroupResponse) { match it { JoinGroupResponse { throttle_time_ms, error_code, generation_id, protocol_type, protocol_name, leader, skip_assignment, member_id, members } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&i32>(generation_id); is::<&Option<String>>(protocol_type); is::<&Option<String>>(protocol_name); is::<&String>(leader); is::<&bool>(skip_assignment); is::<&String>(member_id); is::<&Vec<JoinGroupResponseMember>>(members); } } }
fn f2311() where JoinGroupResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2312() where Response: From<JoinGroupResponse> {}
fn f2313(it: &JoinGroupResponseMember) { match it { JoinGroupResponseMember { member_id, group_instance_id, metadata } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Vec<u8>>(metadata); } } }
fn f2314() where JoinGroupResponseMember: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2315(it: &LeaveGroupRequest) { match it { LeaveGroupRequest { group_id, member_id, members } => { is::<&String>(group_id); is::<&String>(member_id); is::<&Vec<MemberIdentity>>(members); } } }
fn f2316() where LeaveGroupRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2317() where Request: From<LeaveGroupRequest> {}
fn f2318(it: &LeaveGroupResponse) { match it { LeaveGroupResponse { throttle_time_ms, error_code, members } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<MemberResponse>>(members); } } }
fn f2319() where LeaveGroupResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2320() where Response: From<LeaveGroupResponse> {}
fn f2321(it: &ListGroupsRequest) { match it { ListGroupsRequest { states_filter, types_filter } => { is::<&Vec<String>>(states_filter); is::<&Vec<String>>(types_filter); } } }
fn f2322() where ListGroupsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2323() where Request: From<ListGroupsRequest> {}
fn f2324(it: &ListGroupsResponse) { match it { ListGroupsResponse { throttle_time_ms, error_code, groups } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<ListedGroup>>(groups); } } }
fn f2325() where ListGroupsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2326() where Response: From<ListGroupsResponse> {}
fn f2327(it: &ListedGroup) { match it { ListedGroup { group_id, protocol_type, group_state, group_type } => { is::<&String>(group_id); is::<&String>(protocol_type); is::<&String>(group_state); is::<&String>(group_type); } } }
fn f2328() where ListedGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2329(it: &MemberIdentity) { match it { MemberIdentity { member_id, group_instance_id, reason } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Option<String>>(reason); } } }
fn f2330() where MemberIdentity: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2331(it: &MemberResponse) { match it { MemberResponse { member_id, group_instance_id, error_code } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Code>(error_code); } } }
fn f2332() where MemberResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2333(it: &OffsetCommitRequest) { match it { OffsetCommitRequest { group_id, generation_id_or_member_epoch, member_id, group_instance_id, retention_time_ms, topics } => { is::<&String>(group_id); is::<&i32>(generation_id_or_member_epoch); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&i64>(retention_time_ms); is::<&Vec<OffsetCommitRequestTopic>>(topics); } } }
fn f2334() where OffsetCommitRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2335() where Request: From<OffsetCommitRequest> {}
fn f2336(it: &OffsetCommitRequestPartition) { match it { OffsetCommitRequestPartition { partition_index, committed_offset, committed_leader_epoch, committed_metadata } => { is::<&i32>(partition_index); is::<&i64>(committed_offset); is::<&i32>(committed_leader_epoch); is::<&Option<String>>(committed_metadata); } } }
fn f2337() where OffsetCommitRequestPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2338(it: &OffsetCommitRequestTopic) { match it { OffsetCommitRequestTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<OffsetCommitRequestPartition>>(partitions); } } }
fn f2339() where OffsetCommitRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2340(it: &OffsetCommitResponse) { match it { OffsetCommitResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<OffsetCommitResponseTopic>>(topics); } } }
fn f2341() where OffsetCommitResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2342() where Response: From<OffsetCommitResponse> {}
fn f2343(it: &OffsetCommitResponsePartition) { match it { OffsetCommitResponsePartition { partition_index, error_code } => { is::<&i32>(partition_index); is::<&Code>(error_code); } } }
fn f2344() where OffsetCommitResponsePartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2345(it: &OffsetCommitResponseTopic) { match it { OffsetCommitResponseTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<OffsetCommitResponsePartition>>(partitions); } } }
fn f2346() where OffsetCommitResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2347(it: &OffsetDeleteRequest) { match it { OffsetDeleteRequest { group_id, topics } => { is::<&String>(group_id); is::<&Vec<OffsetDeleteRequestTopic>>(topics); } } }
fn f2348() where OffsetDeleteRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2349() where Request: From<OffsetDeleteRequest> {}
fn f2350(it: &OffsetDeleteRequestPartition) { match it { OffsetDeleteRequestPartition { partition_index } => { is::<&i32>(partition_index); } } }
fn f2351() where OffsetDeleteRequestPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2352(it: &OffsetDeleteRequestTopic) { match it { OffsetDeleteRequestTopic { name, partitions } => { is::<&String>(name); is::<&Vec<OffsetDeleteRequestPartition>>(partitions); } } }
fn f2353() where OffsetDeleteRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2354(it: &OffsetDeleteResponse) { match it { OffsetDeleteResponse { error_code, throttle_time_ms, topics } => { is::<&Code>(error_code); is::<&i32>(throttle_time_ms); is::<&Vec<OffsetDeleteResponseTopic>>(topics); } } }
fn f2355() where OffsetDeleteResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2356() where Response: From<OffsetDeleteResponse> {}
fn f2357(it: &OffsetDeleteResponsePartition) { match it { OffsetDeleteResponsePartition { partition_index, error_code } => { is::<&i32>(partition_index); is::<&Code>(error_code); } } }
fn f2358() where OffsetDeleteResponsePartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2359(it: &OffsetDeleteResponseTopic) { match it { OffsetDeleteResponseTopic { name, partitions } => { is::<&String>(name); is::<&Vec<OffsetDeleteResponsePartition>>(partitions); } } }
fn f2360() where OffsetDeleteResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2361(it: &OffsetFetchRequest) { match it { OffsetFetchRequest { group_id, topics, groups, require_stable } => { is::<&String>(group_id); is::<&Option<Vec<OffsetFetchRequestTopic>>>(topics); is::<&Vec<OffsetFetchRequestGroup>>(groups); is::<&bool>(require_stable); } } }
fn f2362() where OffsetFetchRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2363() where Request: From<OffsetFetchRequest> {}
fn f2364(it: &OffsetFetchRequestGroup) { match it { OffsetFetchRequestGroup { group_id, member_id, member_epoch, topics } => { is::<&String>(group_id); is::<&Option<String>>(member_id); is::<&i32>(member_epoch); is::<&Option<Vec<OffsetFetchRequestTopic>>>(topics); } } }
fn f2365() where OffsetFetchRequestGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2366(it: &OffsetFetchRequestTopic) { match it { OffsetFetchRequestTopic { name, topic_id, partition_indexes } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<i32>>(partition_indexes); } } }
fn f2367() where OffsetFetchRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2368(it: &OffsetFetchResponse) { match it { OffsetFetchResponse { throttle_time_ms, topics, error_code, groups } => { is::<&i32>(throttle_time_ms); is::<&Vec<OffsetFetchResponseTopic>>(topics); is::<&Code>(error_code); is::<&Vec<OffsetFetchResponseGroup>>(groups); } } }
fn f2369() where OffsetFetchResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2370() where Response: From<OffsetFetchResponse> {}
fn f2371(it: &OffsetFetchResponseGroup) { match it { OffsetFetchResponseGroup { group_id, topics, error_code } => { is::<&String>(group_id); is::<&Vec<OffsetFetchResponseTopic>>(topics); is::<&Code>(error_code); } } }
fn f2372() where OffsetFetchResponseGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2373(it: &OffsetFetchResponsePartition) { match it { OffsetFetchResponsePartition { partition_index, committed_offset, committed_leader_epoch, metadata, error_code } => { is::<&i32>(partition_index); is::<&i64>(committed_offset); is::<&i32>(committed_leader_epoch); is::<&Option<String>>(metadata); is::<&Code>(error_code); } } }
fn f2374() where OffsetFetchResponsePartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2375(it: &OffsetFetchResponseTopic) { match it { OffsetFetchResponseTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<OffsetFetchResponsePartition>>(partitions); } } }
fn f2376() where OffsetFetchResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2377(it: &SyncGroupRequest) { match it { SyncGroupRequest { group_id, generation_id, member_id, group_instance_id, protocol_type, protocol_name, assignments } => { is::<&String>(group_id); is::<&i32>(generation_id); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Option<String>>(protocol_type); is::<&Option<String>>(protocol_name); is::<&Vec<SyncGroupRequestAssignment>>(assignments); } } }
fn f2378() where SyncGroupRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2379() where Request: From<SyncGroupRequest> {}
fn f2380(it: &SyncGroupRequestAssignment) { match it { SyncGroupRequestAssignment { member_id, assignment } => { is::<&String>(member_id); is::<&Vec<u8>>(assignment); } } }
fn f2381() where SyncGroupRequestAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2382(it: &SyncGroupResponse) { match it { SyncGroupResponse { throttle_time_ms, error_code, protocol_type, protocol_name, assignment } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(protocol_type); is::<&Option<String>>(protocol_name); is::<&Vec<u8>>(assignment); } } }
fn f2383() where SyncGroupResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2384() where Response: From<SyncGroupResponse> {}
fn f2385(it: &DeleteRecordsPartition) { match it { DeleteRecordsPartition { partition_index, offset } => { is::<&i32>(partition_index); is::<&i64>(offset); } } }
fn f2386() where DeleteRecordsPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2387(it: &DeleteRecordsPartitionResult) { match it { DeleteRecordsPartitionResult { partition_index, low_watermark, error_code } => { is::<&i32>(partition_index); is::<&i64>(low_watermark); is::<&Code>(error_code); } } }
fn f2388() where DeleteRecordsPartitionResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2389(it: &ringlog_kafka::messages::DeleteRecordsRequest) { match it { ringlog_kafka::messages::DeleteRecordsRequest { topics, timeout_ms } => { is::<&Vec<DeleteRecordsTopic>>(topics); is::<&i32>(timeout_ms); } } }
fn f2390() where ringlog_kafka::messages::DeleteRecordsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2391() where Request: From<ringlog_kafka::messages::DeleteRecordsRequest> {}
fn f2392(it: &ringlog_kafka::messages::DeleteRecordsResponse) { match it { ringlog_kafka::messages::DeleteRecordsResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<DeleteRecordsTopicResult>>(topics); } } }
fn f2393() where ringlog_kafka::messages::DeleteRecordsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2394() where Response: From<ringlog_kafka::messages::DeleteRecordsResponse> {}
fn f2395(it: &DeleteRecordsTopic) { match it { DeleteRecordsTopic { name, partitions } => { is::<&String>(name); is::<&Vec<DeleteRecordsPartition>>(partitions); } } }
fn f2396() where DeleteRecordsTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2397(it: &DeleteRecordsTopicResult) { match it { DeleteRecordsTopicResult { name, partitions } => { is::<&String>(name); is::<&Vec<DeleteRecordsPartitionResult>>(partitions); } } }
fn f2398() where DeleteRecordsTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2399(it: &DescribeProducersRequest) { match it { DescribeProducersRequest { topics } => { is::<&Vec<ProducersRequestTopic>>(topics); } } }
fn f2400() where DescribeProducersRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2401() where Request: From<DescribeProducersRequest> {}
fn f2402(it: &DescribeProducersResponse) { match it { DescribeProducersResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<TopicProducers>>(topics); } } }
fn f2403() where DescribeProducersResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2404() where Response: From<DescribeProducersResponse> {}
fn f2405(it: &EpochEndOffset) { match it { EpochEndOffset { error_code, partition, leader_epoch, end_offset } => { is::<&Code>(error_code); is::<&i32>(partition); is::<&i32>(leader_epoch); is::<&i64>(end_offset); } } }
fn f2406() where EpochEndOffset: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2407(it: &ListOffsetsPartition) { match it { ListOffsetsPartition { partition_index, current_leader_epoch, timestamp } => { is::<&i32>(partition_index); is::<&i32>(current_leader_epoch); is::<&i64>(timestamp); } } }
fn f2408() where ListOffsetsPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2409(it: &ListOffsetsPartitionResponse) { match it { ListOffsetsPartitionResponse { partition_index, error_code, timestamp, offset, leader_epoch } => { is::<&i32>(partition_index); is::<&Code>(error_code); is::<&i64>(timestamp); is::<&i64>(offset); is::<&i32>(leader_epoch); } } }
fn f2410() where ListOffsetsPartitionResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2411(it: &ringlog_kafka::messages::ListOffsetsRequest) { match it { ringlog_kafka::messages::ListOffsetsRequest { replica_id, isolation_level, topics, timeout_ms } => { is::<&i32>(replica_id); is::<&i8>(isolation_level); is::<&Vec<ListOffsetsTopic>>(topics); is::<&i32>(timeout_ms); } } }
fn f2412() where ringlog_kafka::messages::ListOffsetsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2413() where Request: From<ringlog_kafka::messages::ListOffsetsRequest> {}
fn f2414(it: &ringlog_kafka::messages::ListOffsetsResponse) { match it { ringlog_kafka::messages::ListOffsetsResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<ListOffsetsTopicResponse>>(topics); } } }
fn f2415() where ringlog_kafka::messages::ListOffsetsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2416() where Response: From<ringlog_kafka::messages::ListOffsetsResponse> {}
fn f2417(it: &ListOffsetsTopic) { match it { ListOffsetsTopic { name, partitions } => { is::<&String>(name); is::<&Vec<ListOffsetsPartition>>(partitions); } } }
fn f2418() where ListOffsetsTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2419(it: &ListOffsetsTopicResponse) { match it { ListOffsetsTopicResponse { name, partitions } => { is::<&String>(name); is::<&Vec<ListOffsetsPartitionResponse>>(partitions); } } }
fn f2420() where ListOffsetsTopicResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2421(it: &OffsetForLeaderEpochRequest) { match it { OffsetForLeaderEpochRequest { replica_id, topics } => { is::<&i32>(replica_id); is::<&Vec<OffsetForLeaderTopic>>(topics); } } }
fn f2422() where OffsetForLeaderEpochRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2423() where Request: From<OffsetForLeaderEpochRequest> {}
fn f2424(it: &OffsetForLeaderEpochResponse) { match it { OffsetForLeaderEpochResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<OffsetForLeaderTopicResult>>(topics); } } }
fn f2425() where OffsetForLeaderEpochResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2426() where Response: From<OffsetForLeaderEpochResponse> {}
fn f2427(it: &OffsetForLeaderPartition) { match it { OffsetForLeaderPartition { partition, current_leader_epoch, leader_epoch } => { is::<&i32>(partition); is::<&i32>(current_leader_epoch); is::<&i32>(leader_epoch); } } }
fn f2428() where OffsetForLeaderPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2429(it: &OffsetForLeaderTopic) { match it { OffsetForLeaderTopic { topic, partitions } => { is::<&String>(topic); is::<&Vec<OffsetForLeaderPartition>>(partitions); } } }
fn f2430() where OffsetForLeaderTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2431(it: &OffsetForLeaderTopicResult) { match it { OffsetForLeaderTopicResult { topic, partitions } => { is::<&String>(topic); is::<&Vec<EpochEndOffset>>(partitions); } } }
fn f2432() where OffsetForLeaderTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2433(it: &PartitionProducers) { match it { PartitionProducers { partition_index, error_code, error_message, active_producers } => { is::<&i32>(partition_index); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<ProducerState>>(active_producers); } } }
fn f2434() where PartitionProducers: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2435(it: &ProducerState) { match it { ProducerState { producer_id, producer_epoch, last_sequence, last_timestamp, coordinator_epoch, current_txn_start_offset } => { is::<&i64>(producer_id); is::<&i32>(producer_epoch); is::<&i32>(last_sequence); is::<&i64>(last_timestamp); is::<&i32>(coordinator_epoch); is::<&i64>(current_txn_start_offset); } } }
fn f2436() where ProducerState: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2437(it: &ProducersRequestTopic) { match it { ProducersRequestTopic { name, partition_indexes } => { is::<&String>(name); is::<&Vec<i32>>(partition_indexes); } } }
fn f2438() where ProducersRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2439(it: &TopicProducers) { match it { TopicProducers { name, partitions } => { is::<&String>(name); is::<&Vec<PartitionProducers>>(partitions); } } }
fn f2440() where TopicProducers: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2441(it: &ringlog_kafka::messages::AbortedTransaction) { match it { ringlog_kafka::messages::AbortedTransaction { producer_id, first_offset } => { is::<&i64>(producer_id); is::<&i64>(first_offset); } } }
fn f2442() where ringlog_kafka::messages::AbortedTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2443(it: &BatchIndexAndErrorMessage) { match it { BatchIndexAndErrorMessage { batch_index, batch_index_error_message } => { is::<&i32>(batch_index); is::<&Option<String>>(batch_index_error_message); } } }
fn f2444() where BatchIndexAndErrorMessage: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2445(it: &DivergingEpoch) { match it { DivergingEpoch { epoch, end_offset } => { is::<&i32>(epoch); is::<&i64>(end_offset); } } }
fn f2446() where DivergingEpoch: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2447(it: &FetchPartition) { match it { FetchPartition { partition, current_leader_epoch, fetch_offset, last_fetched_epoch, log_start_offset, partition_max_bytes, replica_directory_id, high_watermark } => { is::<&i32>(partition); is::<&i32>(current_leader_epoch); is::<&i64>(fetch_offset); is::<&i32>(last_fetched_epoch); is::<&i64>(log_start_offset); is::<&i32>(partition_max_bytes); is::<&[u8; 16]>(replica_directory_id); is::<&i64>(high_watermark); } } }
fn f2448() where FetchPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2449(it: &ringlog_kafka::messages::FetchRequest) { match it { ringlog_kafka::messages::FetchRequest { cluster_id, replica_id, replica_state, max_wait_ms, min_bytes, max_bytes, isolation_level, session_id, session_epoch, topics, forgotten_topics_data, rack_id } => { is::<&Option<String>>(cluster_id); is::<&i32>(replica_id); is::<&ReplicaState>(replica_state); is::<&i32>(max_wait_ms); is::<&i32>(min_bytes); is::<&i32>(max_bytes); is::<&i8>(isolation_level); is::<&i32>(session_id); is::<&i32>(session_epoch); is::<&Vec<FetchTopic>>(topics); is::<&Vec<ForgottenTopic>>(forgotten_topics_data); is::<&String>(rack_id); } } }
fn f2450() where ringlog_kafka::messages::FetchRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2451() where Request: From<ringlog_kafka::messages::FetchRequest> {}
fn f2452(it: &ringlog_kafka::messages::FetchResponse) { match it { ringlog_kafka::messages::FetchResponse { throttle_time_ms, error_code, session_id, responses, node_endpoints } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&i32>(session_id); is::<&Vec<FetchedTopic>>(responses); is::<&Vec<NodeEndpoint>>(node_endpoints); } } }
fn f2453() where ringlog_kafka::messages::FetchResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2454() where Response: From<ringlog_kafka::messages::FetchResponse> {}
fn f2455(it: &FetchTopic) { match it { FetchTopic { topic, topic_id, partitions } => { is::<&String>(topic); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<FetchPartition>>(partitions); } } }
fn f2456() where FetchTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2457(it: &FetchedPartition) { match it { FetchedPartition { partition_index, error_code, high_watermark, last_stable_offset, log_start_offset, diverging_epoch, current_leader, snapshot_id, aborted_transactions, preferred_read_replica, records } => { is::<&i32>(partition_index); is::<&Code>(error_code); is::<&i64>(high_watermark); is::<&i64>(last_stable_offset); is::<&i64>(log_start_offset); is::<&DivergingEpoch>(diverging_epoch); is::<&LeaderIdAndEpoch>(current_leader); is::<&SnapshotId>(snapshot_id); is::<&Option<Vec<ringlog_kafka::messages::AbortedTransaction>>>(aborted_transactions); is::<&i32>(preferred_read_replica); is::<&ringlog_kafka::Records>(records); } } }
fn f2458() where FetchedPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2459(it: &FetchedTopic) { match it { FetchedTopic { topic, topic_id, partitions } => { is::<&String>(topic); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<FetchedPartition>>(partitions); } } }
fn f2460() where FetchedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2461(it: &ForgottenTopic) { match it { ForgottenTopic { topic, topic_id, partitions } => { is::<&String>(topic); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<i32>>(partitions); } } }
fn f2462() where ForgottenTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2463(it: &InitProducerIdRequest) { match it { InitProducerIdRequest { transactional_id, transaction_timeout_ms, producer_id, producer_epoch } => { is::<&Option<String>>(transactional_id); is::<&i32>(transaction_timeout_ms); is::<&i64>(producer_id); is::<&i16>(producer_epoch); } } }
fn f2464() where InitProducerIdRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2465() where Request: From<InitProducerIdRequest> {}
fn f2466(it: &InitProducerIdResponse) { match it { InitProducerIdResponse { throttle_time_ms, error_code, producer_id, producer_epoch } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&i64>(producer_id); is::<&i16>(producer_epoch); } } }
fn f2467() where InitProducerIdResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2468() where Response: From<InitProducerIdResponse> {}
fn f2469(it: &LeaderIdAndEpoch) { match it { LeaderIdAndEpoch { leader_id, leader_epoch } => { is::<&i32>(leader_id); is::<&i32>(leader_epoch); } } }
fn f2470() where LeaderIdAndEpoch: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2471(it: &NodeEndpoint) { match it { NodeEndpoint { node_id, host, port, rack } => { is::<&i32>(node_id); is::<&String>(host); is::<&i32>(port); is::<&Option<String>>(rack); } } }
fn f2472() where NodeEndpoint: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2473(it: &PartitionProduceData) { match it { PartitionProduceData { index, records } => { is::<&i32>(index); is::<&ringlog_kafka::Records>(records); } } }
fn f2474() where PartitionProduceData: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2475(it: &PartitionProduceResponse) { match it { PartitionProduceResponse { index, error_code, base_offset, log_append_time_ms, log_start_offset, record_errors, error_message, current_leader } => { is::<&i32>(index); is::<&Code>(error_code); is::<&i64>(base_offset); is::<&i64>(log_append_time_ms); is::<&i64>(log_start_offset); is::<&Vec<BatchIndexAndErrorMessage>>(record_errors); is::<&Option<String>>(error_message); is::<&LeaderIdAndEpoch>(current_leader); } } }
fn f2476() where PartitionProduceResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2477(it: &ringlog_kafka::messages::ProduceRequest) { match it { ringlog_kafka::messages::ProduceRequest { transactional_id, acks, timeout_ms, topic_data } => { is::<&Option<String>>(transactional_id); is::<&i16>(acks); is::<&i32>(timeout_ms); is::<&Vec<TopicProduceData>>(topic_data); } } }
fn f2478() where ringlog_kafka::messages::ProduceRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2479() where Request: From<ringlog_kafka::messages::ProduceRequest> {}
fn f2480(it: &ringlog_kafka::messages::ProduceResponse) { match it { ringlog_kafka::messages::ProduceResponse { responses, throttle_time_ms, node_endpoints } => { is::<&Vec<TopicProduceResponse>>(responses); is::<&i32>(throttle_time_ms); is::<&Vec<NodeEndpoint>>(node_endpoints); } } }
fn f2481() where ringlog_kafka::messages::ProduceResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2482() where Response: From<ringlog_kafka::messages::ProduceResponse> {}
fn f2483(it: &ReplicaState) { match it { ReplicaState { replica_id, replica_epoch } => { is::<&i32>(replica_id); is::<&i64>(replica_epoch); } } }
fn f2484() where ReplicaState: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2485(it: &SnapshotId) { match it { SnapshotId { end_offset, epoch } => { is::<&i64>(end_offset); is::<&i32>(epoch); } } }
fn f2486() where SnapshotId: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2487(it: &TopicProduceData) { match it { TopicProduceData { name, topic_id, partition_data } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<PartitionProduceData>>(partition_data); } } }
fn f2488() where TopicProduceData: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2489(it: &TopicProduceResponse) { match it { TopicProduceResponse { name, topic_id, partition_responses } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<PartitionProduceResponse>>(partition_responses); } } }
fn f2490() where TopicProduceResponse: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2491(it: &AclCreation) { match it { AclCreation { resource_type, resource_name, resource_pattern_type, principal, host, operation, permission_type } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&i8>(resource_pattern_type); is::<&String>(principal); is::<&String>(host); is::<&i8>(operation); is::<&i8>(permission_type); } } }
fn f2492() where AclCreation: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2493(it: &AclCreationResult) { match it { AclCreationResult { error_code, error_message } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f2494() where AclCreationResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2495(it: &AclDescription) { match it { AclDescription { principal, host, operation, permission_type } => { is::<&String>(principal); is::<&String>(host); is::<&i8>(operation); is::<&i8>(permission_type); } } }
fn f2496() where AclDescription: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2497(it: &AlterUserScramCredentialsRequest) { match it { AlterUserScramCredentialsRequest { deletions, upsertions } => { is::<&Vec<ScramCredentialDeletion>>(deletions); is::<&Vec<ScramCredentialUpsertion>>(upsertions); } } }
fn f2498() where AlterUserScramCredentialsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2499() where Request: From<AlterUserScramCredentialsRequest> {}
fn f2500(it: &AlterUserScramCredentialsResponse) { match it { AlterUserScramCredentialsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<AlterUserScramCredentialsResult>>(results); } } }
fn f2501() where AlterUserScramCredentialsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2502() where Response: From<AlterUserScramCredentialsResponse> {}
fn f2503(it: &AlterUserScramCredentialsResult) { match it { AlterUserScramCredentialsResult { user, error_code, error_message } => { is::<&String>(user); is::<&Code>(error_code); is::<&Option<String>>(error_message); } } }
fn f2504() where AlterUserScramCredentialsResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2505(it: &CreateAclsRequest) { match it { CreateAclsRequest { creations } => { is::<&Vec<AclCreation>>(creations); } } }
fn f2506() where CreateAclsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2507() where Request: From<CreateAclsRequest> {}
fn f2508(it: &CreateAclsResponse) { match it { CreateAclsResponse { throttle_time_ms, results } => { is::<&i32>(throttle_time_ms); is::<&Vec<AclCreationResult>>(results); } } }
fn f2509() where CreateAclsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2510() where Response: From<CreateAclsResponse> {}
fn f2511(it: &CredentialInfo) { match it { CredentialInfo { mechanism, iterations } => { is::<&i8>(mechanism); is::<&i32>(iterations); } } }
fn f2512() where CredentialInfo: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2513(it: ringlog_kafka::messages::DeleteAclsFilter) { is::<DescribeAclsRequest>(it) }
fn f2514(it: &DeleteAclsFilterResult) { match it { DeleteAclsFilterResult { error_code, error_message, matching_acls } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<DeleteAclsMatchingAcl>>(matching_acls); } } }
fn f2515() where DeleteAclsFilterResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2516(it: &DeleteAclsMatchingAcl) { match it { DeleteAclsMatchingAcl { error_code, error_message, resource_type, resource_name, pattern_type, principal, host, operation, permission_type } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&i8>(resource_type); is::<&String>(resource_name); is::<&i8>(pattern_type); is::<&String>(principal); is::<&String>(host); is::<&i8>(operation); is::<&i8>(permission_type); } } }
fn f2517() where DeleteAclsMatchingAcl: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2518(it: &DeleteAclsRequest) { match it { DeleteAclsRequest { filters } => { is::<&Vec<ringlog_kafka::messages::DeleteAclsFilter>>(filters); } } }
fn f2519() where DeleteAclsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2520() where Request: From<DeleteAclsRequest> {}
fn f2521(it: &DeleteAclsResponse) { match it { DeleteAclsResponse { throttle_time_ms, filter_results } => { is::<&i32>(throttle_time_ms); is::<&Vec<DeleteAclsFilterResult>>(filter_results); } } }
fn f2522() where DeleteAclsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2523() where Response: From<DeleteAclsResponse> {}
fn f2524(it: &DescribeAclsRequest) { match it { DescribeAclsRequest { resource_type_filter, resource_name_filter, pattern_type_filter, principal_filter, host_filter, operation, permission_type } => { is::<&i8>(resource_type_filter); is::<&Option<String>>(resource_name_filter); is::<&i8>(pattern_type_filter); is::<&Option<String>>(principal_filter); is::<&Option<String>>(host_filter); is::<&i8>(operation); is::<&i8>(permission_type); } } }
fn f2525() where DescribeAclsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2526() where Request: From<DescribeAclsRequest> {}
fn f2527(it: &DescribeAclsResource) { match it { DescribeAclsResource { resource_type, resource_name, pattern_type, acls } => { is::<&i8>(resource_type); is::<&String>(resource_name); is::<&i8>(pattern_type); is::<&Vec<AclDescription>>(acls); } } }
fn f2528() where DescribeAclsResource: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2529(it: &DescribeAclsResponse) { match it { DescribeAclsResponse { throttle_time_ms, error_code, error_message, resources } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<DescribeAclsResource>>(resources); } } }
fn f2530() where DescribeAclsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2531() where Response: From<DescribeAclsResponse> {}
fn f2532(it: &DescribeClientQuotasRequest) { match it { DescribeClientQuotasRequest { components, strict } => { is::<&Vec<QuotaFilter>>(components); is::<&bool>(strict); } } }
fn f2533() where DescribeClientQuotasRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2534() where Request: From<DescribeClientQuotasRequest> {}
fn f2535(it: &DescribeClientQuotasResponse) { match it { DescribeClientQuotasResponse { throttle_time_ms, error_code, error_message, entries } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Option<Vec<QuotaEntry>>>(entries); } } }
fn f2536() where DescribeClientQuotasResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2537() where Response: From<DescribeClientQuotasResponse> {}
fn f2538(it: &DescribeUserScramCredentialsRequest) { match it { DescribeUserScramCredentialsRequest { users } => { is::<&Option<Vec<UserName>>>(users); } } }
fn f2539() where DescribeUserScramCredentialsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2540() where Request: From<DescribeUserScramCredentialsRequest> {}
fn f2541(it: &DescribeUserScramCredentialsResponse) { match it { DescribeUserScramCredentialsResponse { throttle_time_ms, error_code, error_message, results } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<DescribeUserScramCredentialsResult>>(results); } } }
fn f2542() where DescribeUserScramCredentialsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2543() where Response: From<DescribeUserScramCredentialsResponse> {}
fn f2544(it: &DescribeUserScramCredentialsResult) { match it { DescribeUserScramCredentialsResult { user, error_code, error_message, credential_infos } => { is::<&String>(user); is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&Vec<CredentialInfo>>(credential_infos); } } }
fn f2545() where DescribeUserScramCredentialsResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2546(it: &QuotaEntity) { match it { QuotaEntity { entity_type, entity_name } => { is::<&String>(entity_type); is::<&Option<String>>(entity_name); } } }
fn f2547() where QuotaEntity: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2548(it: &QuotaEntry) { match it { QuotaEntry { entity, values } => { is::<&Vec<QuotaEntity>>(entity); is::<&Vec<QuotaValue>>(values); } } }
fn f2549() where QuotaEntry: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2550(it: &QuotaFilter) { match it { QuotaFilter { entity_type, match_type, r#match } => { is::<&String>(entity_type); is::<&i8>(match_type); is::<&Option<String>>(r#match); } } }
fn f2551() where QuotaFilter: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2552(it: &QuotaValue) { match it { QuotaValue { key, float64_bits } => { is::<&String>(key); is::<&i64>(float64_bits); } } }
fn f2553() where QuotaValue: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2554(it: &SaslAuthenticateRequest) { match it { SaslAuthenticateRequest { auth_bytes } => { is::<&SecretBytes>(auth_bytes); } } }
fn f2555() where SaslAuthenticateRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2556() where Request: From<SaslAuthenticateRequest> {}
fn f2557(it: &SaslAuthenticateResponse) { match it { SaslAuthenticateResponse { error_code, error_message, auth_bytes, session_lifetime_ms } => { is::<&Code>(error_code); is::<&Option<String>>(error_message); is::<&SecretBytes>(auth_bytes); is::<&i64>(session_lifetime_ms); } } }
fn f2558() where SaslAuthenticateResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2559() where Response: From<SaslAuthenticateResponse> {}
fn f2560(it: &SaslHandshakeRequest) { match it { SaslHandshakeRequest { mechanism } => { is::<&String>(mechanism); } } }
fn f2561() where SaslHandshakeRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2562() where Request: From<SaslHandshakeRequest> {}
fn f2563(it: &SaslHandshakeResponse) { match it { SaslHandshakeResponse { error_code, mechanisms } => { is::<&Code>(error_code); is::<&Vec<String>>(mechanisms); } } }
fn f2564() where SaslHandshakeResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2565() where Response: From<SaslHandshakeResponse> {}
fn f2566(it: &ScramCredentialDeletion) { match it { ScramCredentialDeletion { name, mechanism } => { is::<&String>(name); is::<&i8>(mechanism); } } }
fn f2567() where ScramCredentialDeletion: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2568(it: &ScramCredentialUpsertion) { match it { ScramCredentialUpsertion { name, mechanism, iterations, salt, salted_password } => { is::<&String>(name); is::<&i8>(mechanism); is::<&i32>(iterations); is::<&Vec<u8>>(salt); is::<&SecretBytes>(salted_password); } } }
fn f2569() where ScramCredentialUpsertion: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2570(it: &UserName) { match it { UserName { name } => { is::<&String>(name); } } }
fn f2571() where UserName: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2572(it: &AddOffsetsToTxnRequest) { match it { AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id } => { is::<&String>(transactional_id); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&String>(group_id); } } }
fn f2573() where AddOffsetsToTxnRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2574() where Request: From<AddOffsetsToTxnRequest> {}
fn f2575(it: &AddOffsetsToTxnResponse) { match it { AddOffsetsToTxnResponse { throttle_time_ms, error_code } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); } } }
fn f2576() where AddOffsetsToTxnResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2577() where Response: From<AddOffsetsToTxnResponse> {}
fn f2578(it: &AddPartitionsToTxnPartitionResult) { match it { AddPartitionsToTxnPartitionResult { partition_index, partition_error_code } => { is::<&i32>(partition_index); is::<&Code>(partition_error_code); } } }
fn f2579() where AddPartitionsToTxnPartitionResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2580(it: &AddPartitionsToTxnRequest) { match it { AddPartitionsToTxnRequest { transactions, v3_and_below_transactional_id, v3_and_below_producer_id, v3_and_below_producer_epoch, v3_and_below_topics } => { is::<&Vec<AddPartitionsToTxnTransaction>>(transactions); is::<&String>(v3_and_below_transactional_id); is::<&i64>(v3_and_below_producer_id); is::<&i16>(v3_and_below_producer_epoch); is::<&Vec<AddPartitionsToTxnTopic>>(v3_and_below_topics); } } }
fn f2581() where AddPartitionsToTxnRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2582() where Request: From<AddPartitionsToTxnRequest> {}
fn f2583(it: &AddPartitionsToTxnResponse) { match it { AddPartitionsToTxnResponse { throttle_time_ms, error_code, results_by_transaction, results_by_topic_v3_and_below } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<AddPartitionsToTxnResult>>(results_by_transaction); is::<&Vec<AddPartitionsToTxnTopicResult>>(results_by_topic_v3_and_below); } } }
fn f2584() where AddPartitionsToTxnResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2585() where Response: From<AddPartitionsToTxnResponse> {}
fn f2586(it: &AddPartitionsToTxnResult) { match it { AddPartitionsToTxnResult { transactional_id, topic_results } => { is::<&String>(transactional_id); is::<&Vec<AddPartitionsToTxnTopicResult>>(topic_results); } } }
fn f2587() where AddPartitionsToTxnResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2588(it: &AddPartitionsToTxnTopic) { match it { AddPartitionsToTxnTopic { name, partitions } => { is::<&String>(name); is::<&Vec<i32>>(partitions); } } }
fn f2589(a0: &AddPartitionsToTxnTopic, a1: impl std::ops::FnMut(i32) -> Code) { is::<AddPartitionsToTxnTopicResult>(<AddPartitionsToTxnTopic>::results(a0, a1)) }
fn f2590() where AddPartitionsToTxnTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2591(it: &AddPartitionsToTxnTopicResult) { match it { AddPartitionsToTxnTopicResult { name, results_by_partition } => { is::<&String>(name); is::<&Vec<AddPartitionsToTxnPartitionResult>>(results_by_partition); } } }
fn f2592() where AddPartitionsToTxnTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2593(it: &AddPartitionsToTxnTransaction) { match it { AddPartitionsToTxnTransaction { transactional_id, producer_id, producer_epoch, verify_only, topics } => { is::<&String>(transactional_id); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&bool>(verify_only); is::<&Vec<AddPartitionsToTxnTopic>>(topics); } } }
fn f2594() where AddPartitionsToTxnTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2595(it: &DescribeTransactionsRequest) { match it { DescribeTransactionsRequest { transactional_ids } => { is::<&Vec<String>>(transactional_ids); } } }
fn f2596() where DescribeTransactionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2597() where Request: From<DescribeTransactionsRequest> {}
fn f2598(it: &DescribeTransactionsResponse) { match it { DescribeTransactionsResponse { throttle_time_ms, transaction_states } => { is::<&i32>(throttle_time_ms); is::<&Vec<DescribedTransaction>>(transaction_states); } } }
fn f2599() where DescribeTransactionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2600() where Response: From<DescribeTransactionsResponse> {}
fn f2601(it: &DescribedTransaction) { match it { DescribedTransaction { error_code, transactional_id, transaction_state, transaction_timeout_ms, transaction_start_time_ms, producer_id, producer_epoch, topics } => { is::<&Code>(error_code); is::<&String>(transactional_id); is::<&String>(transaction_state); is::<&i32>(transaction_timeout_ms); is::<&i64>(transaction_start_time_ms); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&Vec<TopicPartitions>>(topics); } } }
fn f2602() where DescribedTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2603(it: &EndTxnRequest) { match it { EndTxnRequest { transactional_id, producer_id, producer_epoch, committed } => { is::<&String>(transactional_id); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&bool>(committed); } } }
fn f2604() where EndTxnRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2605() where Request: From<EndTxnRequest> {}
fn f2606(it: &EndTxnResponse) { match it { EndTxnResponse { throttle_time_ms, error_code, producer_id, producer_epoch } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&i64>(producer_id); is::<&i16>(producer_epoch); } } }
fn f2607() where EndTxnResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2608() where Response: From<EndTxnResponse> {}
fn f2609(it: &ListTransactionsRequest) { match it { ListTransactionsRequest { state_filters, producer_id_filters, duration_filter, transactional_id_pattern } => { is::<&Vec<String>>(state_filters); is::<&Vec<i64>>(producer_id_filters); is::<&i64>(duration_filter); is::<&Option<String>>(transactional_id_pattern); } } }
fn f2610() where ListTransactionsRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2611() where Request: From<ListTransactionsRequest> {}
fn f2612(it: &ListTransactionsResponse) { match it { ListTransactionsResponse { throttle_time_ms, error_code, unknown_state_filters, transaction_states } => { is::<&i32>(throttle_time_ms); is::<&Code>(error_code); is::<&Vec<String>>(unknown_state_filters); is::<&Vec<ListedTransaction>>(transaction_states); } } }
fn f2613() where ListTransactionsResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2614() where Response: From<ListTransactionsResponse> {}
fn f2615(it: &ListedTransaction) { match it { ListedTransaction { transactional_id, producer_id, transaction_state } => { is::<&String>(transactional_id); is::<&i64>(producer_id); is::<&String>(transaction_state); } } }
fn f2616() where ListedTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2617(it: &TxnOffsetCommitRequest) { match it { TxnOffsetCommitRequest { transactional_id, group_id, producer_id, producer_epoch, generation_id_or_member_epoch, member_id, group_instance_id, topics } => { is::<&String>(transactional_id); is::<&String>(group_id); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(generation_id_or_member_epoch); is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&Vec<TxnOffsetCommitRequestTopic>>(topics); } } }
fn f2618() where TxnOffsetCommitRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2619() where Request: From<TxnOffsetCommitRequest> {}
fn f2620(it: &TxnOffsetCommitRequestPartition) { match it { TxnOffsetCommitRequestPartition { partition_index, committed_offset, committed_leader_epoch, committed_metadata } => { is::<&i32>(partition_index); is::<&i64>(committed_offset); is::<&i32>(committed_leader_epoch); is::<&Option<String>>(committed_metadata); } } }
fn f2621() where TxnOffsetCommitRequestPartition: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2622(it: &TxnOffsetCommitRequestTopic) { match it { TxnOffsetCommitRequestTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<TxnOffsetCommitRequestPartition>>(partitions); } } }
fn f2623() where TxnOffsetCommitRequestTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2624(it: &TxnOffsetCommitResponse) { match it { TxnOffsetCommitResponse { throttle_time_ms, topics } => { is::<&i32>(throttle_time_ms); is::<&Vec<TxnOffsetCommitResponseTopic>>(topics); } } }
fn f2625() where TxnOffsetCommitResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2626() where Response: From<TxnOffsetCommitResponse> {}
fn f2627(it: &TxnOffsetCommitResponseTopic) { match it { TxnOffsetCommitResponseTopic { name, topic_id, partitions } => { is::<&String>(name); is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<TxnPartitionResult>>(partitions); } } }
fn f2628() where TxnOffsetCommitResponseTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2629(it: &TxnPartitionResult) { match it { TxnPartitionResult { partition_index, error_code } => { is::<&i32>(partition_index); is::<&Code>(error_code); } } }
fn f2630() where TxnPartitionResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2631(it: &WritableTxnMarker) { match it { WritableTxnMarker { producer_id, producer_epoch, transaction_result, topics, coordinator_epoch, transaction_version } => { is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&bool>(transaction_result); is::<&Vec<WritableTxnMarkerTopic>>(topics); is::<&i32>(coordinator_epoch); is::<&i8>(transaction_version); } } }
fn f2632() where WritableTxnMarker: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2633(it: &WritableTxnMarkerResult) { match it { WritableTxnMarkerResult { producer_id, topics } => { is::<&i64>(producer_id); is::<&Vec<WritableTxnMarkerTopicResult>>(topics); } } }
fn f2634() where WritableTxnMarkerResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2635(it: &WritableTxnMarkerTopic) { match it { WritableTxnMarkerTopic { name, partition_indexes } => { is::<&String>(name); is::<&Vec<i32>>(partition_indexes); } } }
fn f2636() where WritableTxnMarkerTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2637(it: &WritableTxnMarkerTopicResult) { match it { WritableTxnMarkerTopicResult { name, partitions } => { is::<&String>(name); is::<&Vec<TxnPartitionResult>>(partitions); } } }
fn f2638() where WritableTxnMarkerTopicResult: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2639(it: &WriteTxnMarkersRequest) { match it { WriteTxnMarkersRequest { markers } => { is::<&Vec<WritableTxnMarker>>(markers); } } }
fn f2640(a0: &WriteTxnMarkersRequest, a1: impl std::ops::FnMut(&WritableTxnMarker, &str, i32) -> Code) { is::<WriteTxnMarkersResponse>(<WriteTxnMarkersRequest>::response(a0, a1)) }
fn f2641() where WriteTxnMarkersRequest: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Request> + ringlog_kafka::ApiRequest + std::fmt::Debug {}
fn f2642() where Request: From<WriteTxnMarkersRequest> {}
fn f2643(it: &WriteTxnMarkersResponse) { match it { WriteTxnMarkersResponse { markers } => { is::<&Vec<WritableTxnMarkerResult>>(markers); } } }
fn f2644() where WriteTxnMarkersResponse: Clone + Default + Eq + PartialEq + Send + Sync + TryFrom<Response> + std::fmt::Debug {}
fn f2645() where Response: From<WriteTxnMarkersResponse> {}
fn f2646(it: &ProduceStep) { match it { ProduceStep { head, request, fields_len, payload_len } => { is::<&Head>(head); is::<&ringlog_kafka::messages::ProduceRequest>(request); is::<&usize>(fields_len); is::<&usize>(payload_len); } } }
fn f2647(a0: &ProduceStep) { is::<bool>(<ProduceStep>::is_last(a0)) }
fn f2648() where ProduceStep: Clone + Send + Sync + std::fmt::Debug {}
fn f2649(it: &ProduceStream) { match it { ProduceStream { .. } => {  } } }
fn f2650(a0: usize, a1: usize) { is::<ProduceStream>(<ProduceStream>::new(a0, a1)) }
fn f2651(a0: &mut ProduceStream, a1: &[u8]) { is::<std::result::Result<Option<ProduceStep>, RequestError>>(<ProduceStream>::next(a0, a1)) }
fn f2652() where ProduceStream: Clone + Send + Sync + std::fmt::Debug {}
fn f2653(it: &GroupRecord) { match it { GroupRecord::Offset { 0: a0, 1: a1 } => { is::<&OffsetKey>(a0); is::<&Option<StoredOffset>>(a1); } GroupRecord::Group { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<StoredGroup>>(a1); } } }
fn f2654(a0: &[u8], a1: Option<&[u8]>) { is::<std::result::Result<Option<GroupRecord>, Malformed>>(<GroupRecord>::parse(a0, a1)) }
fn f2655(a0: &[u8], a1: Option<&[u8]>, a2: usize) { is::<std::result::Result<Option<GroupRecord>, Malformed>>(<GroupRecord>::parse_within(a0, a1, a2)) }
fn f2656(a0: &GroupRecord) { is::<Vec<u8>>(<GroupRecord>::key(a0)) }
fn f2657(a0: &GroupRecord) { is::<Option<Vec<u8>>>(<GroupRecord>::value(a0)) }
fn f2658(a0: &GroupRecord, a1: usize) { is::<usize>(<GroupRecord>::partition(a0, a1)) }
fn f2659() where GroupRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2660() { is::<&&str>(&ringlog_kafka::stored::OFFSETS_TOPIC) }
fn f2661(it: &OffsetKey) { match it { OffsetKey { group, topic, partition } => { is::<&String>(group); is::<&String>(topic); is::<&i32>(partition); } } }
fn f2662() where OffsetKey: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2663(it: &StoredGroup) { match it { StoredGroup { protocol_type, generation, protocol, leader, current_state_timestamp, members } => { is::<&String>(protocol_type); is::<&i32>(generation); is::<&Option<String>>(protocol); is::<&Option<String>>(leader); is::<&i64>(current_state_timestamp); is::<&Vec<StoredMember>>(members); } } }
fn f2664() where StoredGroup: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2665(it: &StoredMember) { match it { StoredMember { member_id, group_instance_id, client_id, client_host, rebalance_timeout, session_timeout, subscription, assignment } => { is::<&String>(member_id); is::<&Option<String>>(group_instance_id); is::<&String>(client_id); is::<&String>(client_host); is::<&i32>(rebalance_timeout); is::<&i32>(session_timeout); is::<&Vec<u8>>(subscription); is::<&Vec<u8>>(assignment); } } }
fn f2666() where StoredMember: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2667(it: &StoredOffset) { match it { StoredOffset { offset, leader_epoch, metadata, commit_timestamp, expire_timestamp, topic_id } => { is::<&i64>(offset); is::<&i32>(leader_epoch); is::<&String>(metadata); is::<&i64>(commit_timestamp); is::<&i64>(expire_timestamp); is::<&ringlog_kafka::TopicId>(topic_id); } } }
fn f2668() where StoredOffset: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2669(it: &StoredSubscription) { match it { StoredSubscription { topics, user_data, owned_partitions, generation_id, rack_id } => { is::<&Vec<String>>(topics); is::<&Option<Vec<u8>>>(user_data); is::<&Vec<TopicPartitions>>(owned_partitions); is::<&i32>(generation_id); is::<&Option<String>>(rack_id); } } }
fn f2670(a0: &[u8]) { is::<std::result::Result<StoredSubscription, Malformed>>(<StoredSubscription>::parse(a0)) }
fn f2671() where StoredSubscription: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2672(it: &StoredTransaction) { match it { StoredTransaction { producer_id, producer_epoch, timeout_ms, status, partitions, last_update_timestamp, start_timestamp, previous_producer_id, next_producer_id, client_transaction_version, next_producer_epoch } => { is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(timeout_ms); is::<&i8>(status); is::<&Option<Vec<TopicPartitions>>>(partitions); is::<&i64>(last_update_timestamp); is::<&i64>(start_timestamp); is::<&i64>(previous_producer_id); is::<&i64>(next_producer_id); is::<&i16>(client_transaction_version); is::<&i16>(next_producer_epoch); } } }
fn f2673() where StoredTransaction: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2674() { is::<&&str>(&ringlog_kafka::stored::TRANSACTIONS_TOPIC) }
fn f2675() { is::<&i16>(&ringlog_kafka::stored::TRANSACTION_VERSION) }
fn f2676(it: &TransactionRecord) { match it { TransactionRecord { id, value } => { is::<&String>(id); is::<&Option<StoredTransaction>>(value); } } }
fn f2677(a0: &[u8], a1: Option<&[u8]>) { is::<std::result::Result<Option<TransactionRecord>, Malformed>>(<TransactionRecord>::parse(a0, a1)) }
fn f2678(a0: &TransactionRecord) { is::<Vec<u8>>(<TransactionRecord>::key(a0)) }
fn f2679(a0: &TransactionRecord) { is::<Option<Vec<u8>>>(<TransactionRecord>::value(a0)) }
fn f2680() where TransactionRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2681(it: &TransactionStatus) { match it { TransactionStatus::Empty => {} TransactionStatus::Ongoing => {} TransactionStatus::PrepareCommit => {} TransactionStatus::PrepareAbort => {} TransactionStatus::CompleteCommit => {} TransactionStatus::CompleteAbort => {} TransactionStatus::Dead => {} TransactionStatus::PrepareEpochFence => {} } }
fn f2682() { is::<[TransactionStatus; 8]>(<TransactionStatus>::ALL) }
fn f2683(a0: i8) { is::<Option<TransactionStatus>>(<TransactionStatus>::from_id(a0)) }
fn f2684(a0: TransactionStatus) { is::<&'static str>(<TransactionStatus>::name(a0)) }
fn f2685() where TransactionStatus: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2686() { is::<&i16>(&ringlog_kafka::stored::VALUE_VERSION) }
fn f2687(a0: &str) { is::<bool>(ringlog_kafka::stored::is_internal_topic(a0)) }
fn f2688(a0: &str, a1: usize) { is::<usize>(ringlog_kafka::stored::partition_of(a0, a1)) }
fn f2689(it: &ConsumerGroupRecord) { match it { ConsumerGroupRecord::Epoch { 0: a0 } => { is::<&Option<StoredGroupEpoch>>(a0); } ConsumerGroupRecord::Topics { 0: a0 } => { is::<&Option<StoredSubscribedTopics>>(a0); } ConsumerGroupRecord::Member { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<StoredConsumer>>(a1); } ConsumerGroupRecord::TargetEpoch { 0: a0 } => { is::<&Option<StoredTargetEpoch>>(a0); } ConsumerGroupRecord::Target { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<ConsumerAssignment>>(a1); } ConsumerGroupRecord::Assignment { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<StoredAssignment>>(a1); } ConsumerGroupRecord::Matches { 0: a0, 1: a1 } => { is::<&String>(a0); is::<&Option<StoredMatches>>(a1); } _ => {} } }
fn f2690(a0: &[u8], a1: Option<&[u8]>, a2: usize) { is::<std::result::Result<Option<(String, ConsumerGroupRecord)>, Malformed>>(<ConsumerGroupRecord>::parse(a0, a1, a2)) }
fn f2691(a0: &ConsumerGroupRecord, a1: &str) { is::<(Vec<u8>, Option<Vec<u8>>)>(<ConsumerGroupRecord>::encode(a0, a1)) }
fn f2692() where ConsumerGroupRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2693(it: &StoredAssignedTopic) { match it { StoredAssignedTopic { topic_id, partitions, assignment_epochs, .. } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&Vec<i32>>(partitions); is::<&Option<Vec<i32>>>(assignment_epochs); } } }
fn f2694() where StoredAssignedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2695(it: &StoredAssignment) { match it { StoredAssignment { member_epoch, previous_member_epoch, state, assigned_partitions, partitions_pending_revocation, .. } => { is::<&i32>(member_epoch); is::<&i32>(previous_member_epoch); is::<&i8>(state); is::<&Vec<StoredAssignedTopic>>(assigned_partitions); is::<&Vec<StoredAssignedTopic>>(partitions_pending_revocation); } } }
fn f2696() where StoredAssignment: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2697(it: &StoredClassicConsumer) { match it { StoredClassicConsumer { session_timeout_ms, supported_protocols, .. } => { is::<&i32>(session_timeout_ms); is::<&Vec<JoinGroupRequestProtocol>>(supported_protocols); } } }
fn f2698() where StoredClassicConsumer: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2699(it: &StoredConsumer) { match it { StoredConsumer { instance_id, rack_id, client_id, client_host, subscribed_topic_names, subscribed_topic_regex, rebalance_timeout_ms, server_assignor, classic, .. } => { is::<&Option<String>>(instance_id); is::<&Option<String>>(rack_id); is::<&String>(client_id); is::<&String>(client_host); is::<&Vec<String>>(subscribed_topic_names); is::<&Option<String>>(subscribed_topic_regex); is::<&i32>(rebalance_timeout_ms); is::<&Option<String>>(server_assignor); is::<&Option<StoredClassicConsumer>>(classic); } } }
fn f2700() where StoredConsumer: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2701(it: &StoredGroupEpoch) { match it { StoredGroupEpoch { epoch, metadata_hash, .. } => { is::<&i32>(epoch); is::<&i64>(metadata_hash); } } }
fn f2702() where StoredGroupEpoch: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2703(it: &StoredMatches) { match it { StoredMatches { topics, version, timestamp, .. } => { is::<&Vec<String>>(topics); is::<&i64>(version); is::<&i64>(timestamp); } } }
fn f2704() where StoredMatches: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2705(it: &StoredRacks) { match it { StoredRacks { partition, racks, .. } => { is::<&i32>(partition); is::<&Vec<String>>(racks); } } }
fn f2706() where StoredRacks: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2707(it: &StoredSubscribedTopic) { match it { StoredSubscribedTopic { topic_id, topic_name, num_partitions, partition_metadata, .. } => { is::<&ringlog_kafka::TopicId>(topic_id); is::<&String>(topic_name); is::<&i32>(num_partitions); is::<&Vec<StoredRacks>>(partition_metadata); } } }
fn f2708() where StoredSubscribedTopic: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2709(it: &StoredSubscribedTopics) { match it { StoredSubscribedTopics { topics, .. } => { is::<&Vec<StoredSubscribedTopic>>(topics); } } }
fn f2710() where StoredSubscribedTopics: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2711(it: &StoredTargetEpoch) { match it { StoredTargetEpoch { assignment_epoch, assignment_timestamp, .. } => { is::<&i32>(assignment_epoch); is::<&i64>(assignment_timestamp); } } }
fn f2712() where StoredTargetEpoch: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2713(it: &ErrorCode) { match it { ErrorCode::UnknownServerError => {} ErrorCode::None => {} ErrorCode::OffsetOutOfRange => {} ErrorCode::CorruptMessage => {} ErrorCode::UnknownTopicOrPartition => {} ErrorCode::NotLeaderOrFollower => {} ErrorCode::RequestTimedOut => {} ErrorCode::MessageTooLarge => {} ErrorCode::InvalidTopicException => {} ErrorCode::RecordListTooLarge => {} ErrorCode::NotEnoughReplicas => {} ErrorCode::TopicAuthorizationFailed => {} ErrorCode::GroupAuthorizationFailed => {} ErrorCode::ClusterAuthorizationFailed => {} ErrorCode::InvalidTimestamp => {} ErrorCode::UnsupportedSaslMechanism => {} ErrorCode::IllegalSaslState => {} ErrorCode::UnsupportedVersion => {} ErrorCode::TopicAlreadyExists => {} ErrorCode::InvalidPartitions => {} ErrorCode::InvalidConfig => {} ErrorCode::NotController => {} ErrorCode::InvalidRequest => {} ErrorCode::UnsupportedForMessageFormat => {} ErrorCode::PolicyViolation => {} ErrorCode::OutOfOrderSequenceNumber => {} ErrorCode::DuplicateSequenceNumber => {} ErrorCode::InvalidProducerEpoch => {} ErrorCode::InvalidTxnState => {} ErrorCode::InvalidProducerIdMapping => {} ErrorCode::TransactionCoordinatorFenced => {} ErrorCode::TransactionalIdAuthorizationFailed => {} ErrorCode::SecurityDisabled => {} ErrorCode::KafkaStorageError => {} ErrorCode::SaslAuthenticationFailed => {} ErrorCode::FencedLeaderEpoch => {} ErrorCode::UnknownLeaderEpoch => {} ErrorCode::UnsupportedCompressionType => {} ErrorCode::OffsetNotAvailable => {} ErrorCode::InvalidRecord => {} ErrorCode::ThrottlingQuotaExceeded => {} ErrorCode::UnknownTopicId => {} ErrorCode::InconsistentTopicId => {} ErrorCode::NotOwner => {} ErrorCode::StaleHandle => {} ErrorCode::ShuttingDown => {} ErrorCode::Overloaded => {} } }
fn f2714() { is::<&'static [ErrorCode]>(<ErrorCode>::ALL) }
const fn f2715(a0: ErrorCode) { is::<&'static str>(<ErrorCode>::name(a0)) }
const fn f2716(a0: ErrorCode) { is::<&'static str>(<ErrorCode>::message(a0)) }
const fn f2717(a0: i16) { is::<Option<ErrorCode>>(<ErrorCode>::from_code(a0)) }
const fn f2718(a0: ErrorCode) { is::<i16>(<ErrorCode>::code(a0)) }
fn f2719() where ErrorCode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f2720() { is::<&usize>(&ringlog::format::batch::ATTRIBUTES) }
fn f2721(it: &Attributes) { match it { Attributes { 0: a0 } => { is::<&i16>(a0); } } }
const fn f2722(a0: Attributes) { is::<u8>(<Attributes>::codec_id(a0)) }
const fn f2723(a0: Attributes) { is::<Option<Codec>>(<Attributes>::codec(a0)) }
const fn f2724(a0: Attributes) { is::<TimestampType>(<Attributes>::timestamp_type(a0)) }
const fn f2725(a0: Attributes) { is::<bool>(<Attributes>::is_transactional(a0)) }
const fn f2726(a0: Attributes) { is::<bool>(<Attributes>::is_control(a0)) }
const fn f2727(a0: Attributes) { is::<bool>(<Attributes>::has_horizon(a0)) }
const fn f2728(a0: Attributes, a1: Codec) { is::<Attributes>(<Attributes>::with_codec(a0, a1)) }
const fn f2729(a0: Attributes, a1: TimestampType) { is::<Attributes>(<Attributes>::with_timestamp_type(a0, a1)) }
const fn f2730(a0: Attributes, a1: bool) { is::<Attributes>(<Attributes>::with_transactional(a0, a1)) }
const fn f2731(a0: Attributes, a1: bool) { is::<Attributes>(<Attributes>::with_control(a0, a1)) }
fn f2732() where Attributes: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2733() { is::<&usize>(&ringlog::format::batch::BASE_OFFSET) }
fn f2734() { is::<&usize>(&ringlog::format::batch::BASE_SEQUENCE) }
fn f2735() { is::<&usize>(&ringlog::format::batch::BASE_TIMESTAMP) }
fn f2736() { is::<&usize>(&ringlog::format::batch::BATCH_LENGTH) }
fn f2737() { is::<&i32>(&ringlog::format::batch::BATCH_LENGTH_MIN) }
fn f2738(it: &BatchError) { match it { BatchError::NeedMore { have, need } => { is::<&usize>(have); is::<&usize>(need); } BatchError::Length { batch_length } => { is::<&i32>(batch_length); } BatchError::Legacy { magic } => { is::<&i8>(magic); } BatchError::Magic { magic } => { is::<&i8>(magic); } BatchError::Crc { stored, computed } => { is::<&u32>(stored); is::<&u32>(computed); } BatchError::Count { records_count, last_offset_delta } => { is::<&i32>(records_count); is::<&i32>(last_offset_delta); } } }
fn f2739() where BatchError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2740(it: &BatchHeader) { match it { BatchHeader { magic, base_offset, batch_length, leader_epoch, crc, attributes, last_offset_delta, base_timestamp, max_timestamp, producer_id, producer_epoch, base_sequence, records_count } => { is::<&i8>(magic); is::<&i64>(base_offset); is::<&i32>(batch_length); is::<&i32>(leader_epoch); is::<&u32>(crc); is::<&Attributes>(attributes); is::<&i32>(last_offset_delta); is::<&i64>(base_timestamp); is::<&i64>(max_timestamp); is::<&i64>(producer_id); is::<&i16>(producer_epoch); is::<&i32>(base_sequence); is::<&i32>(records_count); } } }
const fn f2741(a0: &BatchHeader) { is::<bool>(<BatchHeader>::is_legacy(a0)) }
const fn f2742(a0: &BatchHeader) { is::<usize>(<BatchHeader>::total_len(a0)) }
const fn f2743(a0: &BatchHeader) { is::<i64>(<BatchHeader>::last_offset(a0)) }
const fn f2744(a0: &BatchHeader) { is::<i64>(<BatchHeader>::next_offset(a0)) }
const fn f2745(a0: &BatchHeader) { is::<Option<Codec>>(<BatchHeader>::codec(a0)) }
const fn f2746(a0: &BatchHeader) { is::<TimestampType>(<BatchHeader>::timestamp_type(a0)) }
const fn f2747(a0: &BatchHeader) { is::<bool>(<BatchHeader>::is_transactional(a0)) }
const fn f2748(a0: &BatchHeader) { is::<bool>(<BatchHeader>::is_control(a0)) }
const fn f2749(a0: &BatchHeader) { is::<bool>(<BatchHeader>::has_horizon(a0)) }
fn f2750(a0: &BatchHeader) { is::<Option<i64>>(<BatchHeader>::delete_horizon_ms(a0)) }
const fn f2751(a0: &BatchHeader) { is::<bool>(<BatchHeader>::has_producer(a0)) }
const fn f2752(a0: &BatchHeader) { is::<i32>(<BatchHeader>::last_sequence(a0)) }
const fn f2753(a0: &BatchHeader, a1: i32) { is::<i32>(<BatchHeader>::sequence_at(a0, a1)) }
fn f2754() where BatchHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2755<'a>(it: &BatchRef<'a>) { match it { BatchRef { pos, header, bytes } => { is::<&usize>(pos); is::<&BatchHeader>(header); is::<&&'a [u8]>(bytes); } } }
fn f2756<'a>(a0: &BatchRef<'a>) { is::<&'a [u8]>(<BatchRef<'a>>::payload(a0)) }
fn f2757<'own>(a0: &BatchRef<'own>) { is::<bool>(<BatchRef<'own>>::crc_ok(a0)) }
fn f2758() where BatchRef<'static>: Clone + Copy + Send + Sync + std::fmt::Debug {}
fn f2759<'a>(it: &BatchScan<'a>) { match it { BatchScan { .. } => {  } } }
fn f2760<'own>(a0: &BatchScan<'own>) { is::<Option<ScanEnd>>(<BatchScan<'own>>::stop(a0)) }
fn f2761<'own>(a0: &BatchScan<'own>) { is::<usize>(<BatchScan<'own>>::pos(a0)) }
fn f2762() where BatchScan<'static>: Clone + Iterator + Send + Sync + std::fmt::Debug {}
fn f2763() { is::<&usize>(&ringlog::format::batch::CRC) }
fn f2764(it: &Codec) { match it { Codec::None => {} Codec::Gzip => {} Codec::Snappy => {} Codec::Lz4 => {} Codec::Zstd => {} } }
fn f2765() { is::<[Codec; 5]>(<Codec>::ALL) }
const fn f2766(a0: Codec) { is::<u8>(<Codec>::id(a0)) }
const fn f2767(a0: u8) { is::<Option<Codec>>(<Codec>::from_id(a0)) }
const fn f2768(a0: Codec) { is::<&'static str>(<Codec>::name(a0)) }
fn f2769(a0: &str) { is::<Option<Codec>>(<Codec>::from_name(a0)) }
fn f2770() where Codec: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f2771() { is::<&usize>(&ringlog::format::batch::HEADER_LEN) }
fn f2772() { is::<&usize>(&ringlog::format::batch::LAST_OFFSET_DELTA) }
fn f2773() { is::<&usize>(&ringlog::format::batch::LEADER_EPOCH) }
fn f2774() { is::<&i32>(&ringlog::format::batch::LEGACY_LENGTH_MIN) }
fn f2775() { is::<&usize>(&ringlog::format::batch::LENGTH_PREFIX) }
fn f2776() { is::<&usize>(&ringlog::format::batch::MAGIC) }
fn f2777() { is::<&i8>(&ringlog::format::batch::MAGIC_V0) }
fn f2778() { is::<&i8>(&ringlog::format::batch::MAGIC_V1) }
fn f2779() { is::<&i8>(&ringlog::format::batch::MAGIC_V2) }
fn f2780() { is::<&usize>(&ringlog::format::batch::MAX_TIMESTAMP) }
fn f2781() { is::<&i32>(&ringlog::format::batch::NO_LEADER_EPOCH) }
fn f2782() { is::<&i16>(&ringlog::format::batch::NO_PRODUCER_EPOCH) }
fn f2783() { is::<&i64>(&ringlog::format::batch::NO_PRODUCER_ID) }
fn f2784() { is::<&i32>(&ringlog::format::batch::NO_SEQUENCE) }
fn f2785() { is::<&i64>(&ringlog::format::batch::NO_TIMESTAMP) }
fn f2786() { is::<&usize>(&ringlog::format::batch::PRODUCER_EPOCH) }
fn f2787() { is::<&usize>(&ringlog::format::batch::PRODUCER_ID) }
fn f2788() { is::<&usize>(&ringlog::format::batch::RECORDS) }
fn f2789() { is::<&usize>(&ringlog::format::batch::RECORDS_COUNT) }
fn f2790() { is::<&usize>(&ringlog::format::batch::RECORD_LEN_MIN) }
fn f2791(it: &ScanEnd) { match it { ScanEnd::End { pos } => { is::<&usize>(pos); } ScanEnd::Incomplete { pos, have, need } => { is::<&usize>(pos); is::<&usize>(have); is::<&usize>(need); } ScanEnd::Bad { pos, error } => { is::<&usize>(pos); is::<&BatchError>(error); } } }
const fn f2792(a0: &ScanEnd) { is::<usize>(<ScanEnd>::pos(a0)) }
fn f2793() where ScanEnd: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2794(it: &TimestampType) { match it { TimestampType::NoTimestamp => {} TimestampType::CreateTime => {} TimestampType::LogAppendTime => {} } }
const fn f2795(a0: TimestampType) { is::<&'static str>(<TimestampType>::name(a0)) }
fn f2796() where TimestampType: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2797(a0: &mut [u8], a1: i64, a2: i32) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::assign(a0, a1, a2)) }
fn f2798(a0: &[u8]) { is::<std::result::Result<usize, BatchError>>(ringlog::format::batch::claimed_len(a0)) }
fn f2799(a0: &BatchHeader) { is::<bool>(ringlog::format::batch::counts_possible(a0)) }
fn f2800(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::batch::parse_header(a0)) }
fn f2801(a0: &mut [u8]) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::reseal(a0)) }
fn f2802(a0: &[u8]) { is::<BatchScan<'_>>(ringlog::format::batch::scan(a0)) }
fn f2803(a0: &mut [u8], a1: TimestampType, a2: i64) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::set_max_timestamp(a0, a1, a2)) }
fn f2804(a0: &mut [u8], a1: i64, a2: i16, a3: i32) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::set_producer(a0, a1, a2, a3)) }
fn f2805(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::batch::verify(a0)) }
fn f2806(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::batch::verify_stored(a0)) }
fn f2807(a0: &mut [u8], a1: &BatchHeader) { is::<std::result::Result<(), BatchError>>(ringlog::format::batch::write_header(a0, a1)) }
fn f2808(it: &BatchBuilder) { match it { BatchBuilder { .. } => {  } } }
fn f2809() { is::<BatchBuilder>(<BatchBuilder>::new()) }
fn f2810(a0: &mut BatchBuilder) { is::<()>(<BatchBuilder>::reset(a0)) }
fn f2811(a0: &mut BatchBuilder, a1: i64, a2: i16, a3: i32) { is::<()>(<BatchBuilder>::producer(a0, a1, a2, a3)) }
fn f2812(a0: &mut BatchBuilder, a1: Attributes) { is::<()>(<BatchBuilder>::attributes(a0, a1)) }
fn f2813(a0: &BatchBuilder) { is::<i32>(<BatchBuilder>::records_count(a0)) }
fn f2814(a0: &BatchBuilder) { is::<bool>(<BatchBuilder>::is_empty(a0)) }
fn f2815(a0: &BatchBuilder) { is::<usize>(<BatchBuilder>::capacity(a0)) }
fn f2816(a0: &BatchBuilder) { is::<usize>(<BatchBuilder>::plain_len(a0)) }
fn f2817(a0: Option<&[u8]>, a1: Option<&[u8]>, a2: &[ringlog::format::builder::NewHeader<'_>]) { is::<usize>(<BatchBuilder>::record_len_max(a0, a1, a2)) }
fn f2818(a0: &mut BatchBuilder, a1: Option<&[u8]>, a2: Option<&[u8]>, a3: &[ringlog::format::builder::NewHeader<'_>], a4: i64) { is::<()>(<BatchBuilder>::append(a0, a1, a2, a3, a4)) }
fn f2819(a0: &mut BatchBuilder, a1: Codec, a2: Option<i32>) { is::<std::io::Result<&[u8]>>(<BatchBuilder>::finish(a0, a1, a2)) }
fn f2820(a0: &mut BatchBuilder, a1: Codec, a2: Option<i32>, a3: Vec<u8>) { is::<std::io::Result<Vec<u8>>>(<BatchBuilder>::finish_into(a0, a1, a2, a3)) }
fn f2821() where BatchBuilder: Default + Send + Sync + std::fmt::Debug {}
fn f2822<'a>(it: ringlog::format::builder::NewHeader<'a>) { is::<(&'a [u8], Option<&'a [u8]>)>(it) }
fn f2823(it: &Crc32c) { match it { Crc32c { .. } => {  } } }
fn f2824() { is::<Crc32c>(<Crc32c>::new()) }
fn f2825(a0: &mut Crc32c, a1: &[u8]) { is::<()>(<Crc32c>::update(a0, a1)) }
fn f2826(a0: Crc32c) { is::<u32>(<Crc32c>::value(a0)) }
fn f2827() where Crc32c: Clone + Copy + Default + Send + Sync + std::fmt::Debug {}
fn f2828(a0: &[u8]) { is::<u32>(ringlog::format::checksum::crc32c(a0)) }
fn f2829(it: &CodecError) { match it { CodecError::Unknown { id } => { is::<&u8>(id); } CodecError::Broken { codec } => { is::<&Codec>(codec); } CodecError::TooLarge { bytes_max } => { is::<&u64>(bytes_max); } } }
fn f2830() where CodecError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2831() where std::io::Error: From<CodecError> {}
fn f2832() where UnpackFault: From<CodecError> {}
fn f2833<'a>(it: &ringlog::format::codec::Decoder<'a>) { match it { ringlog::format::codec::Decoder { .. } => {  } } }
fn f2834<'a>(a0: Codec, a1: &'a [u8], a2: u64, a3: &'a mut Workspace) { is::<std::result::Result<ringlog::format::codec::Decoder<'a>, CodecError>>(<ringlog::format::codec::Decoder<'a>>::new(a0, a1, a2, a3)) }
fn f2835<'a>(a0: i8, a1: Codec, a2: &'a [u8], a3: u64, a4: &'a mut Workspace) { is::<std::result::Result<ringlog::format::codec::Decoder<'a>, CodecError>>(<ringlog::format::codec::Decoder<'a>>::of_magic(a0, a1, a2, a3, a4)) }
fn f2836<'a>(a0: &mut ringlog::format::codec::Decoder<'a>, a1: &mut [u8]) { is::<std::result::Result<usize, CodecError>>(<ringlog::format::codec::Decoder<'a>>::read_some(a0, a1)) }
fn f2837() where ringlog::format::codec::Decoder<'static>: Send + Sync + std::io::Read {}
fn f2838(it: &Workspace) { match it { Workspace { .. } => {  } } }
fn f2839() { is::<Workspace>(<Workspace>::new()) }
fn f2840() where Workspace: Default + Send + Sync + std::fmt::Debug {}
fn f2841(a0: Codec, a1: Option<i32>, a2: &[u8], a3: &mut Vec<u8>) { is::<std::io::Result<()>>(ringlog::format::codec::compress(a0, a1, a2, a3)) }
fn f2842(a0: Codec, a1: &[u8], a2: u64, a3: &mut Workspace, a4: &mut Vec<u8>) { is::<std::result::Result<(), CodecError>>(ringlog::format::codec::decompress(a0, a1, a2, a3, a4)) }
fn f2843() { is::<&u32>(&ringlog::format::codec::ZSTD_WINDOW_LOG_MAX) }
fn f2844<'a>(it: &Header<'a>) { match it { Header { key, value } => { is::<&&'a [u8]>(key); is::<&Option<&'a [u8]>>(value); } } }
fn f2845() where Header<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2846<'a>(it: &Headers<'a>) { match it { Headers { .. } => {  } } }
fn f2847() where Headers<'static>: Clone + Copy + Eq + Iterator + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2848<'a>(it: &ringlog::format::record::Record<'a>) { match it { ringlog::format::record::Record { offset, timestamp, sequence, key, value, headers } => { is::<&i64>(offset); is::<&i64>(timestamp); is::<&i32>(sequence); is::<&Option<&'a [u8]>>(key); is::<&Option<&'a [u8]>>(value); is::<&Headers<'a>>(headers); } } }
fn f2849() where ringlog::format::record::Record<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2850<F: std::error::Error>(it: &RecordError<F>) { match it { RecordError { index, fault } => { is::<&i32>(index); is::<&F>(fault); } } }
fn f2851(it: &RecordFault) { match it { RecordFault::Truncated => {} RecordFault::Varint => {} RecordFault::Length { length } => { is::<&i32>(length); } RecordFault::LengthMismatch { declared, actual } => { is::<&u64>(declared); is::<&u64>(actual); } RecordFault::OffsetDelta { want, got } => { is::<&i32>(want); is::<&i32>(got); } RecordFault::HeaderCount { count, room } => { is::<&i32>(count); is::<&u64>(room); } RecordFault::HeaderKey => {} RecordFault::LeftOver => {} RecordFault::Count { count } => { is::<&i32>(count); } } }
fn f2852() where RecordFault: Clone + Copy + Eq + From<VarintError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2853() where UnpackFault: From<RecordFault> {}
fn f2854(it: &RecordSummary) { match it { RecordSummary { max_timestamp, min_timestamp, offset_delta_of_max, first_null_key } => { is::<&i64>(max_timestamp); is::<&i64>(min_timestamp); is::<&i32>(offset_delta_of_max); is::<&Option<i32>>(first_null_key); } } }
fn f2855() where RecordSummary: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2856<'a>(it: &ringlog::format::record::Records<'a>) { match it { ringlog::format::record::Records { .. } => {  } } }
fn f2857() where ringlog::format::record::Records<'static>: Clone + Iterator + Send + Sync + std::fmt::Debug {}
fn f2858<'a>(a0: &'a [u8], a1: &BatchHeader) { is::<ringlog::format::record::Records<'a>>(ringlog::format::record::records(a0, a1)) }
fn f2859(a0: &[u8], a1: i32, a2: i64) { is::<std::result::Result<RecordSummary, RecordError>>(ringlog::format::record::walk(a0, a1, a2)) }
fn f2860(it: &Reencoder) { match it { Reencoder { .. } => {  } } }
fn f2861(a0: &mut Reencoder, a1: &[u8], a2: Target, a3: &BatchLimits, a4: &mut Scratch, a5: &mut Vec<u8>) { is::<std::result::Result<Checked, InvalidBatch>>(<Reencoder>::reencode(a0, a1, a2, a3, a4, a5)) }
fn f2862() where Reencoder: Default + Send + Sync + std::fmt::Debug {}
fn f2863(it: &Target) { match it { Target { codec, level } => { is::<&Codec>(codec); is::<&Option<i32>>(level); } } }
fn f2864() where Target: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2865(a0: &[u8], a1: Target) { is::<bool>(ringlog::format::reencode::differs(a0, a1)) }
const fn f2866(a0: i32, a1: i32) { is::<i32>(ringlog::format::sequence::sequence_add(a0, a1)) }
const fn f2867(a0: i32, a1: i32) { is::<i32>(ringlog::format::sequence::sequence_sub(a0, a1)) }
fn f2868(it: &Checksum) { match it { Checksum::Batch { 0: a0 } => { is::<&Box<Crc32c>>(a0); } Checksum::Message { 0: a0 } => { is::<&_>(a0); } } }
fn f2869(a0: &BatchHeader) { is::<Checksum>(<Checksum>::new(a0)) }
fn f2870(a0: &BatchHeader) { is::<usize>(<Checksum>::from(a0)) }
fn f2871(a0: &mut Checksum, a1: &[u8]) { is::<()>(<Checksum>::update(a0, a1)) }
fn f2872(a0: &Checksum) { is::<u32>(<Checksum>::value(a0)) }
fn f2873() where Checksum: Send + Sync + std::fmt::Debug {}
fn f2874() { is::<&usize>(&ringlog::format::stored::STORED_LEN_MIN) }
fn f2875(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::stored::parse_header(a0)) }
fn f2876(a0: &[u8], a1: &BatchHeader) { is::<bool>(ringlog::format::stored::plausible(a0, a1)) }
fn f2877(a0: &[u8]) { is::<BatchScan<'_>>(ringlog::format::stored::scan(a0)) }
fn f2878(a0: &[u8]) { is::<std::result::Result<BatchHeader, BatchError>>(ringlog::format::stored::verify(a0)) }
fn f2879(it: &MessageFault) { match it { MessageFault::Header { 0: a0 } => { is::<&BatchError>(a0); } MessageFault::Body => {} MessageFault::NoValue => {} MessageFault::Empty => {} MessageFault::Nested => {} MessageFault::Offsets { wrapper, inner } => { is::<&i64>(wrapper); is::<&i64>(inner); } } }
fn f2880() where MessageFault: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2881() where UnpackFault: From<MessageFault> {}
fn f2882<'a>(it: &RecordStream<'a>) { match it { RecordStream { .. } => {  } } }
fn f2883<'own>(a0: &mut RecordStream<'own>) { is::<Option<std::result::Result<Unpacked<'_>, ringlog::format::unpack::UnpackError>>>(<RecordStream<'own>>::next(a0)) }
fn f2884() where RecordStream<'static>: Send + Sync {}
fn f2885(it: ringlog::format::unpack::UnpackError) { is::<RecordError<UnpackFault>>(it) }
fn f2886(it: &UnpackFault) { match it { UnpackFault::Codec { 0: a0 } => { is::<&CodecError>(a0); } UnpackFault::Record { 0: a0 } => { is::<&RecordFault>(a0); } UnpackFault::Message { 0: a0 } => { is::<&MessageFault>(a0); } } }
fn f2887() where UnpackFault: Clone + Copy + Eq + From<CodecError> + From<MessageFault> + From<RecordFault> + From<VarintError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2888<'a>(it: &Unpacked<'a>) { match it { Unpacked { record, own_crc } => { is::<&ringlog::format::record::Record<'a>>(record); is::<&Option<(u32, bool)>>(own_crc); } } }
fn f2889() where Unpacked<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2890(it: &Unpacker) { match it { Unpacker { .. } => {  } } }
fn f2891(a0: u64) { is::<Unpacker>(<Unpacker>::new(a0)) }
fn f2892<'a>(a0: &'a mut Unpacker, a1: &BatchRef<'a>) { is::<std::result::Result<RecordStream<'a>, ringlog::format::unpack::UnpackError>>(<Unpacker>::open(a0, a1)) }
fn f2893<'a>(a0: &'a mut Unpacker, a1: &'a [u8], a2: &BatchHeader) { is::<std::result::Result<RecordStream<'a>, ringlog::format::unpack::UnpackError>>(<Unpacker>::open_bytes(a0, a1, a2)) }
fn f2894() where Unpacker: Send + Sync + std::fmt::Debug {}
fn f2895(it: &BatchLimits) { match it { BatchLimits { message_bytes_max, depth, decompressed_bytes_max, now_ms, timestamp_before_max_ms, timestamp_after_max_ms, log_append_time, key_required } => { is::<&usize>(message_bytes_max); is::<&Depth>(depth); is::<&u64>(decompressed_bytes_max); is::<&i64>(now_ms); is::<&i64>(timestamp_before_max_ms); is::<&i64>(timestamp_after_max_ms); is::<&bool>(log_append_time); is::<&bool>(key_required); } } }
fn f2896() where BatchLimits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2897(it: &Checked) { match it { Checked { header, offset_delta_of_max, rewritten } => { is::<&BatchHeader>(header); is::<&i32>(offset_delta_of_max); is::<&bool>(rewritten); } } }
fn f2898() where Checked: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2899(it: &Depth) { match it { Depth::Deep => {} Depth::Records => {} } }
fn f2900() where Depth: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2901(it: &InvalidBatch) { match it { InvalidBatch::NoBatch { 0: a0 } => { is::<&BatchError>(a0); } InvalidBatch::SeveralBatches => {} InvalidBatch::BaseOffset { 0: a0 } => { is::<&i64>(a0); } InvalidBatch::TooLarge { len, max } => { is::<&usize>(len); is::<&usize>(max); } InvalidBatch::StoredTooLarge { codec, len, max } => { is::<&Codec>(codec); is::<&usize>(len); is::<&usize>(max); } InvalidBatch::Compress { codec } => { is::<&Codec>(codec); } InvalidBatch::Corrupt { 0: a0 } => { is::<&BatchError>(a0); } InvalidBatch::Count { records_count, last_offset_delta } => { is::<&i32>(records_count); is::<&i32>(last_offset_delta); } InvalidBatch::Control => {} InvalidBatch::NoSequence { producer_id } => { is::<&i64>(producer_id); } InvalidBatch::AppendTimeBit => {} InvalidBatch::Codec { 0: a0 } => { is::<&CodecError>(a0); } InvalidBatch::Record { 0: a0 } => { is::<&RecordError>(a0); } InvalidBatch::NoKey { index } => { is::<&i32>(index); } InvalidBatch::Timestamp { timestamp, now_ms } => { is::<&i64>(timestamp); is::<&i64>(now_ms); } } }
fn f2902(a0: &InvalidBatch) { is::<ErrorCode>(<InvalidBatch>::code(a0)) }
fn f2903() where InvalidBatch: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2904(it: &Scratch) { match it { Scratch { .. } => {  } } }
fn f2905() { is::<Scratch>(<Scratch>::new()) }
fn f2906() where Scratch: Default + Send + Sync + std::fmt::Debug {}
fn f2907(a0: &mut [u8], a1: &BatchLimits, a2: &mut Scratch) { is::<std::result::Result<Checked, InvalidBatch>>(ringlog::format::validate::check_produce(a0, a1, a2)) }
fn f2908() { is::<&usize>(&ringlog::format::varint::VARINT_LEN_MAX) }
fn f2909() { is::<&usize>(&ringlog::format::varint::VARLONG_LEN_MAX) }
fn f2910(it: &VarintError) { match it { VarintError::Truncated => {} VarintError::TooLong => {} } }
fn f2911() where VarintError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2912() where RecordFault: From<VarintError> {}
fn f2913() where UnpackFault: From<VarintError> {}
fn f2914(a0: &[u8]) { is::<std::result::Result<(i32, usize), VarintError>>(ringlog::format::varint::decode_i32(a0)) }
fn f2915(a0: &[u8]) { is::<std::result::Result<(i64, usize), VarintError>>(ringlog::format::varint::decode_i64(a0)) }
fn f2916(a0: i32, a1: &mut Vec<u8>) { is::<()>(ringlog::format::varint::encode_i32(a0, a1)) }
fn f2917(a0: i64, a1: &mut Vec<u8>) { is::<()>(ringlog::format::varint::encode_i64(a0, a1)) }
fn f2918(a0: i32) { is::<usize>(ringlog::format::varint::len_i32(a0)) }
fn f2919(a0: i64) { is::<usize>(ringlog::format::varint::len_i64(a0)) }
fn f2920(it: &AbortedRequest) { match it { AbortedRequest { handle, from } => { is::<&Handle>(handle); is::<&Offset>(from); } } }
fn f2921() where AbortedRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f2922(it: &AbortedResponse) { match it { AbortedResponse { next, known_to, transactions } => { is::<&Offset>(next); is::<&Offset>(known_to); is::<&Vec<ringlog::protocol::aborted::AbortedTransaction>>(transactions); } } }
fn f2923() where AbortedResponse: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f2924(it: &ringlog::protocol::aborted::AbortedTransaction) { match it { ringlog::protocol::aborted::AbortedTransaction { producer_id, first, last } => { is::<&i64>(producer_id); is::<&Offset>(first); is::<&Offset>(last); } } }
fn f2925() where ringlog::protocol::aborted::AbortedTransaction: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2926(it: &Api) { match it { Api::Hello => {} Api::Metadata => {} Api::CreateTopic => {} Api::DeleteTopic => {} Api::DescribeTopic => {} Api::AlterTopic => {} Api::Produce => {} Api::Fetch => {} Api::ListOffsets => {} Api::InitProducer => {} Api::Flush => {} Api::DeleteRecords => {} Api::Stats => {} Api::EpochEnd => {} Api::LogDirs => {} Api::Roll => {} Api::Aborted => {} Api::Groups => {} Api::AddPartitions => {} Api::EndTransaction => {} } }
fn f2927() { is::<&'static [Api]>(<Api>::EVERY) }
fn f2928() { is::<[Api; 16]>(<Api>::ALL) }
const fn f2929(a0: Api) { is::<u8>(<Api>::to_wire(a0)) }
fn f2930(a0: u8) { is::<Option<Api>>(<Api>::from_wire(a0)) }
const fn f2931(a0: Api) { is::<&'static str>(<Api>::name(a0)) }
fn f2932(a0: Api, a1: u32) { is::<u32>(<Api>::request_bytes_max(a0, a1)) }
fn f2933() where Api: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f2934() { is::<&usize>(&ringlog::protocol::api::BODY_AT) }
fn f2935() { is::<&u32>(&ringlog::protocol::api::CONTROL_BYTES_MAX) }
fn f2936<'a, Own: ringlog::protocol::Message<'a>>(a0: &'a [u8]) { is::<std::result::Result<Own, WireError>>(<Own>::parse(a0)) }
fn f2937<'a, Own: ringlog::protocol::Message<'a>>(a0: &Own, a1: &mut Vec<u8>) { is::<std::result::Result<(), WireError>>(<Own>::encode(a0, a1)) }
impl<'a> ringlog::protocol::Message<'a> for UsersType { fn parse(_: &'a [u8]) -> std::result::Result<Self, WireError> { loop {} } fn encode(self: &Self, _: &mut Vec<u8>) -> std::result::Result<(), WireError> { loop {} } }
fn f2939(it: &Refusal) { match it { Refusal { header, code, detail, message, close } => { is::<&RequestHeader>(header); is::<&ErrorCode>(code); is::<&Detail>(detail); is::<&String>(message); is::<&bool>(close); } } }
fn f2940(a0: &Refusal, a1: &mut Vec<u8>) { is::<()>(<Refusal>::encode(a0, a1)) }
fn f2941() where Refusal: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2942<'a, Own: ringlog::protocol::Request<'a>>() { is::<Api>(<Own>::API) }
fn f2943(it: &RequestHeader) { match it { RequestHeader { api, version, flags, correlation } => { is::<&u8>(api); is::<&u8>(version); is::<&u16>(flags); is::<&u32>(correlation); } } }
fn f2944<'a>(a0: &Frame<'a>) { is::<std::result::Result<(RequestHeader, &'a [u8]), WireError>>(<RequestHeader>::split(a0)) }
fn f2945(a0: &RequestHeader, a1: usize) { is::<std::result::Result<Api, Refusal>>(<RequestHeader>::admit(a0, a1)) }
fn f2946(a0: &RequestHeader, a1: ErrorCode, a2: Detail, a3: String, a4: bool) { is::<Refusal>(<RequestHeader>::refuse(a0, a1, a2, a3, a4)) }
fn f2947() where RequestHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2948(it: &ResponseHeader) { match it { ResponseHeader { api, version, error, correlation } => { is::<&u8>(api); is::<&u8>(version); is::<&i16>(error); is::<&u32>(correlation); } } }
fn f2949<'a>(a0: &Frame<'a>) { is::<std::result::Result<(ResponseHeader, &'a [u8]), WireError>>(<ResponseHeader>::split(a0)) }
fn f2950(a0: &ResponseHeader) { is::<bool>(<ResponseHeader>::is_ok(a0)) }
fn f2951(a0: &ResponseHeader, a1: usize) { is::<[u8; 12]>(<ResponseHeader>::head(a0, a1)) }
fn f2952() where ResponseHeader: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f2953() { is::<&u8>(&ringlog::protocol::api::VERSION) }
fn f2954<'a, R: ringlog::protocol::Request<'a>>(a0: &R, a1: u32, a2: &mut Vec<u8>) { is::<std::result::Result<(), WireError>>(ringlog::protocol::api::encode_request::<R>(a0, a1, a2)) }
fn f2955<'a, M: ringlog::protocol::Message<'a>>(a0: Api, a1: u32, a2: &M, a3: &mut Vec<u8>) { is::<std::result::Result<(), WireError>>(ringlog::protocol::api::encode_response::<M>(a0, a1, a2, a3)) }
fn f2956<const N: usize>(it: &FixedWriter<N>) { match it { FixedWriter { .. } => {  } } }
fn f2957<const N: usize>() { is::<FixedWriter<N>>(<FixedWriter<N>>::new()) }
fn f2958<const N: usize, const M: usize>(a0: FixedWriter<N>, a1: [u8; M]) { is::<FixedWriter<N>>(<FixedWriter<N>>::put::<M>(a0, a1)) }
fn f2959<const N: usize>(a0: FixedWriter<N>) { is::<[u8; N]>(<FixedWriter<N>>::done(a0)) }
fn f2960<'a>(it: &Reader<'a>) { match it { Reader { .. } => {  } } }
fn f2961<'a>(a0: &'a [u8]) { is::<Reader<'a>>(<Reader<'a>>::new(a0)) }
fn f2962<'a>(a0: &Reader<'a>) { is::<usize>(<Reader<'a>>::left(a0)) }
fn f2963<'a>(a0: &mut Reader<'a>, a1: &'static str, a2: usize) { is::<std::result::Result<&'a [u8], WireError>>(<Reader<'a>>::take(a0, a1, a2)) }
fn f2964<'a>(a0: &mut Reader<'a>) { is::<&'a [u8]>(<Reader<'a>>::rest(a0)) }
fn f2965<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<u8, WireError>>(<Reader<'a>>::u8(a0, a1)) }
fn f2966<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<u16, WireError>>(<Reader<'a>>::u16(a0, a1)) }
fn f2967<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<i16, WireError>>(<Reader<'a>>::i16(a0, a1)) }
fn f2968<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<u32, WireError>>(<Reader<'a>>::u32(a0, a1)) }
fn f2969<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<i32, WireError>>(<Reader<'a>>::i32(a0, a1)) }
fn f2970<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<u64, WireError>>(<Reader<'a>>::u64(a0, a1)) }
fn f2971<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<i64, WireError>>(<Reader<'a>>::i64(a0, a1)) }
fn f2972<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<[u8; 16], WireError>>(<Reader<'a>>::id(a0, a1)) }
fn f2973<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<bool, WireError>>(<Reader<'a>>::bool(a0, a1)) }
fn f2974<'a, const N: usize>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<(), WireError>>(<Reader<'a>>::reserved::<N>(a0, a1)) }
fn f2975<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<AckLevel, WireError>>(<Reader<'a>>::ack_level(a0, a1)) }
fn f2976<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<Offset, WireError>>(<Reader<'a>>::offset(a0, a1)) }
fn f2977<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<&'a str, WireError>>(<Reader<'a>>::string(a0, a1)) }
fn f2978<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<Option<&'a str>, WireError>>(<Reader<'a>>::option_string(a0, a1)) }
fn f2979<'a>(a0: &mut Reader<'a>, a1: &'static str) { is::<std::result::Result<&'a [u8], WireError>>(<Reader<'a>>::bytes(a0, a1)) }
fn f2980<'a, T>(a0: &mut Reader<'a>, a1: &'static str, a2: usize, a3: impl std::ops::FnMut(&mut Reader<'a>) -> std::result::Result<T, WireError>) { is::<std::result::Result<Vec<T>, WireError>>(<Reader<'a>>::list::<T>(a0, a1, a2, a3)) }
fn f2981<'a>(a0: &Reader<'a>, a1: &'static str, a2: u32, a3: usize) { is::<std::result::Result<usize, WireError>>(<Reader<'a>>::fits(a0, a1, a2, a3)) }
fn f2982<'a>(a0: Reader<'a>, a1: &'static str) { is::<std::result::Result<(), WireError>>(<Reader<'a>>::end(a0, a1)) }
fn f2983() where Reader<'static>: Clone + Send + Sync + std::fmt::Debug {}
fn f2984(it: &WireError) { match it { WireError::Truncated { field, want, got } => { is::<&&'static str>(field); is::<&usize>(want); is::<&usize>(got); } WireError::Count { field, count, left } => { is::<&&'static str>(field); is::<&u32>(count); is::<&usize>(left); } WireError::Utf8 { field } => { is::<&&'static str>(field); } WireError::Value { field, got } => { is::<&&'static str>(field); is::<&u64>(got); } WireError::Trailing { message, bytes } => { is::<&&'static str>(message); is::<&usize>(bytes); } WireError::TooLong { field, len, max } => { is::<&&'static str>(field); is::<&usize>(len); is::<&usize>(max); } } }
fn f2985() where WireError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f2986<'a>(it: &Writer<'a>) { match it { Writer { .. } => {  } } }
fn f2987<'a>(a0: &'a mut Vec<u8>) { is::<Writer<'a>>(<Writer<'a>>::new(a0)) }
fn f2988<'a>(a0: &mut Writer<'a>, a1: &[u8]) { is::<()>(<Writer<'a>>::raw(a0, a1)) }
fn f2989<'a>(a0: &mut Writer<'a>, a1: u8) { is::<()>(<Writer<'a>>::u8(a0, a1)) }
fn f2990<'a>(a0: &mut Writer<'a>, a1: u16) { is::<()>(<Writer<'a>>::u16(a0, a1)) }
fn f2991<'a>(a0: &mut Writer<'a>, a1: i16) { is::<()>(<Writer<'a>>::i16(a0, a1)) }
fn f2992<'a>(a0: &mut Writer<'a>, a1: u32) { is::<()>(<Writer<'a>>::u32(a0, a1)) }
fn f2993<'a>(a0: &mut Writer<'a>, a1: i32) { is::<()>(<Writer<'a>>::i32(a0, a1)) }
fn f2994<'a>(a0: &mut Writer<'a>, a1: u64) { is::<()>(<Writer<'a>>::u64(a0, a1)) }
fn f2995<'a>(a0: &mut Writer<'a>, a1: i64) { is::<()>(<Writer<'a>>::i64(a0, a1)) }
fn f2996<'a>(a0: &mut Writer<'a>, a1: bool) { is::<()>(<Writer<'a>>::bool(a0, a1)) }
fn f2997<'a>(a0: &mut Writer<'a>, a1: &'static str, a2: &str) { is::<std::result::Result<(), WireError>>(<Writer<'a>>::string(a0, a1, a2)) }
fn f2998<'a>(a0: &mut Writer<'a>, a1: &'static str, a2: Option<&str>) { is::<std::result::Result<(), WireError>>(<Writer<'a>>::option_string(a0, a1, a2)) }
fn f2999<'a>(a0: &mut Writer<'a>, a1: &'static str, a2: &[u8]) { is::<std::result::Result<(), WireError>>(<Writer<'a>>::bytes(a0, a1, a2)) }
fn f3000<'a, T>(a0: &mut Writer<'a>, a1: &'static str, a2: &[T], a3: impl std::ops::FnMut(&mut Writer<'_>, &T) -> std::result::Result<(), WireError>) { is::<std::result::Result<(), WireError>>(<Writer<'a>>::list::<T>(a0, a1, a2, a3)) }
fn f3001() where Writer<'static>: Send + Sync {}
fn f3002(it: &EpochEndRequest) { match it { EpochEndRequest { handle, epoch } => { is::<&Handle>(handle); is::<&i32>(epoch); } } }
fn f3003() where EpochEndRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3004(it: &EpochEndResponse) { match it { EpochEndResponse { epoch, end } => { is::<&i32>(epoch); is::<&i64>(end); } } }
fn f3005() where EpochEndResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3006(it: &Detail) { match it { Detail::None => {} Detail::Owner { 0: a0 } => { is::<&ShardId>(a0); } Detail::Range { start, high_watermark } => { is::<&i64>(start); is::<&i64>(high_watermark); } Detail::Damage { first, next } => { is::<&i64>(first); is::<&i64>(next); } Detail::Diverged { epoch, end } => { is::<&i32>(epoch); is::<&i64>(end); } Detail::Versions { min, max } => { is::<&u8>(min); is::<&u8>(max); } Detail::Sequence { epoch, next } => { is::<&i16>(epoch); is::<&i32>(next); } } }
fn f3007() where Detail: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3008<'a>(it: &ErrorBody<'a>) { match it { ErrorBody { message, detail } => { is::<&&'a str>(message); is::<&Detail>(detail); } } }
fn f3009<'a>(a0: i16, a1: &'a [u8]) { is::<std::result::Result<ErrorBody<'a>, WireError>>(<ErrorBody<'a>>::parse(a0, a1)) }
fn f3010<'a>(a0: &ErrorBody<'a>, a1: &mut Vec<u8>) { is::<()>(<ErrorBody<'a>>::encode(a0, a1)) }
fn f3011() where ErrorBody<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3012() { is::<&usize>(&ringlog::protocol::error::MESSAGE_BYTES_MAX) }
fn f3013(a0: u8, a1: u8, a2: ErrorCode, a3: u32, a4: &str, a5: Detail, a6: &mut Vec<u8>) { is::<()>(ringlog::protocol::error::encode_error(a0, a1, a2, a3, a4, a5, a6)) }
fn f3014<'a>(it: &DeferrableFetch<'a>) { match it { DeferrableFetch { request, may_defer } => { is::<&ringlog::protocol::fetch::FetchRequest<'a>>(request); is::<&bool>(may_defer); } } }
fn f3015() where DeferrableFetch<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3016<'a>(it: &Event<'a>) { match it { Event::NeedMore { 0: a0 } => { is::<&usize>(a0); } Event::Part { 0: a0 } => { is::<&PartHead>(a0); } Event::Bytes { 0: a0 } => { is::<&&'a [u8]>(a0); } Event::End => {} } }
fn f3017() where Event<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3018() { is::<&usize>(&ringlog::protocol::fetch::FRAME_HEAD) }
fn f3019(it: &FetchPart) { match it { FetchPart { handle, offset, last_epoch, max_bytes } => { is::<&Handle>(handle); is::<&i64>(offset); is::<&i32>(last_epoch); is::<&u32>(max_bytes); } } }
fn f3020() where FetchPart: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3021<'a>(it: &ringlog::protocol::fetch::FetchRequest<'a>) { match it { ringlog::protocol::fetch::FetchRequest { max_bytes, min_bytes, max_wait_ms, isolation, parts } => { is::<&u32>(max_bytes); is::<&u32>(min_bytes); is::<&u32>(max_wait_ms); is::<&Isolation>(isolation); is::<&Parts<'a>>(parts); } } }
fn f3022() where ringlog::protocol::fetch::FetchRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3023<'a>(it: &ringlog::protocol::fetch::FetchResponse<'a>) { match it { ringlog::protocol::fetch::FetchResponse { parts } => { is::<&Vec<PartData<'a>>>(parts); } } }
fn f3024() where ringlog::protocol::fetch::FetchResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3025(it: &Isolation) { match it { Isolation::ReadUncommitted => {} Isolation::ReadCommitted => {} } }
fn f3026() where Isolation: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3027() { is::<&usize>(&ringlog::protocol::fetch::PART_HEAD) }
fn f3028<'a>(it: &PartData<'a>) { match it { PartData { head, bytes } => { is::<&PartHead>(head); is::<&&'a [u8]>(bytes); } } }
fn f3029() where PartData<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3030(it: &PartHead) { match it { PartHead { handle, error, start, high_watermark, len } => { is::<&Handle>(handle); is::<&i16>(error); is::<&i64>(start); is::<&i64>(high_watermark); is::<&u32>(len); } } }
fn f3031() where PartHead: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3032<'a>(it: &Parts<'a>) { match it { Parts::Wire { 0: a0 } => { is::<&&'a [[u8; 20]]>(a0); } Parts::List { 0: a0 } => { is::<&&'a [FetchPart]>(a0); } } }
fn f3033<'a>(a0: &Parts<'a>) { is::<usize>(<Parts<'a>>::len(a0)) }
fn f3034<'a>(a0: &Parts<'a>) { is::<bool>(<Parts<'a>>::is_empty(a0)) }
fn f3035<'a>(a0: &Parts<'a>) { is::<_>(<Parts<'a>>::iter(a0)) }
fn f3036() where Parts<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3037(it: &Progress) { match it { Progress { .. } => {  } } }
fn f3038(a0: usize) { is::<Progress>(<Progress>::new(a0)) }
fn f3039<'a>(a0: &mut Progress, a1: &'a [u8]) { is::<std::result::Result<(usize, Event<'a>), WireError>>(<Progress>::next(a0, a1)) }
fn f3040() where Progress: Clone + Send + Sync + std::fmt::Debug {}
fn f3041(a0: u32, a1: u16, a2: usize) { is::<[u8; 14]>(ringlog::protocol::fetch::frame_head(a0, a1, a2)) }
fn f3042(a0: &PartHead) { is::<[u8; 26]>(ringlog::protocol::fetch::part_head(a0)) }
fn f3043() { is::<&u32>(&ringlog::protocol::frame::FRAME_BYTES_CEILING) }
fn f3044() { is::<&u32>(&ringlog::protocol::frame::FRAME_BYTES_DEFAULT) }
fn f3045(it: &Foreign) { match it { Foreign::Tls => {} Foreign::Http => {} Foreign::Ssh => {} Foreign::Kafka => {} } }
fn f3046() where Foreign: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display {}
fn f3047<'a>(it: &Frame<'a>) { match it { Frame { content } => { is::<&&'a [u8]>(content); } } }
fn f3048<'own>(a0: &Frame<'own>) { is::<usize>(<Frame<'own>>::wire_len(a0)) }
fn f3049() where Frame<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3050(it: &FrameError) { match it { FrameError::TooLong { length, max } => { is::<&u32>(length); is::<&u32>(max); } FrameError::TooShort { length } => { is::<&u32>(length); } FrameError::Foreign { 0: a0 } => { is::<&Foreign>(a0); } } }
fn f3051() where FrameError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display {}
fn f3052() { is::<&usize>(&ringlog::protocol::frame::HEADER) }
fn f3053() { is::<&usize>(&ringlog::protocol::frame::PREFIX) }
fn f3054<'a>(it: &Scan<'a>) { match it { Scan::Frame { 0: a0 } => { is::<&Frame<'a>>(a0); } Scan::NeedMore { 0: a0 } => { is::<&usize>(a0); } } }
fn f3055() where Scan<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3056(a0: [u8; 4], a1: u32) { is::<std::result::Result<usize, FrameError>>(ringlog::protocol::frame::judge(a0, a1)) }
fn f3057(a0: &[u8], a1: u32) { is::<std::result::Result<Scan<'_>, FrameError>>(ringlog::protocol::frame::scan_request(a0, a1)) }
fn f3058(a0: &[u8], a1: u32) { is::<std::result::Result<Scan<'_>, FrameError>>(ringlog::protocol::frame::scan_response(a0, a1)) }
fn f3059<'a>(it: &GroupsFrame<'a>) { match it { GroupsFrame { 0: a0 } => { is::<&&'a [u8]>(a0); } } }
fn f3060() where GroupsFrame<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3061<'a>(it: &HelloRequest<'a>) { match it { HelloRequest { client, token } => { is::<&&'a str>(client); is::<&Option<&'a str>>(token); } } }
fn f3062() where HelloRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3063<'a>(it: &HelloResponse<'a>) { match it { HelloResponse { server, features, limits, engine, flush_policy, policy_level, promise, shard, shards } => { is::<&&'a str>(server); is::<&u64>(features); is::<&Limits>(limits); is::<&&'a str>(engine); is::<&&'a str>(flush_policy); is::<&AckLevel>(policy_level); is::<&&'a str>(promise); is::<&ShardId>(shard); is::<&Vec<ShardAddress<'a>>>(shards); } } }
fn f3064() where HelloResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3065(it: &Limits) { match it { Limits { frame_bytes_max, in_flight_max, fetch_bytes_max } => { is::<&u32>(frame_bytes_max); is::<&u32>(in_flight_max); is::<&u32>(fetch_bytes_max); } } }
fn f3066() where Limits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3067<'a>(it: &ShardAddress<'a>) { match it { ShardAddress { host, port } => { is::<&&'a str>(host); is::<&u16>(port); } } }
fn f3068() where ShardAddress<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3069() { is::<&u64>(&ringlog::protocol::hello::features::ABORTED_TRANSACTIONS) }
fn f3070() { is::<&u64>(&ringlog::protocol::hello::features::DELETE_RECORDS) }
fn f3071() { is::<&u64>(&ringlog::protocol::hello::features::GROUPS) }
fn f3072() { is::<&u64>(&ringlog::protocol::hello::features::IDEMPOTENCE) }
fn f3073() { is::<&u64>(&ringlog::protocol::hello::features::REMOTE_READS) }
fn f3074() { is::<&u64>(&ringlog::protocol::hello::features::RUN_ID) }
fn f3075() { is::<&u64>(&ringlog::protocol::hello::features::TRANSACTIONS) }
fn f3076(it: &DirPartition) { match it { DirPartition { index, bytes, lag } => { is::<&u32>(index); is::<&u64>(bytes); is::<&i64>(lag); } } }
fn f3077() where DirPartition: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3078<'a>(it: &DirTopic<'a>) { match it { DirTopic { name, partitions } => { is::<&&'a str>(name); is::<&Vec<DirPartition>>(partitions); } } }
fn f3079() where DirTopic<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3080<'a>(it: &ringlog::protocol::log_dirs::LogDir<'a>) { match it { ringlog::protocol::log_dirs::LogDir { path, id, error, why, total_bytes, usable_bytes, topics } => { is::<&&'a str>(path); is::<&[u8; 16]>(id); is::<&i16>(error); is::<&&'a str>(why); is::<&i64>(total_bytes); is::<&i64>(usable_bytes); is::<&Vec<DirTopic<'a>>>(topics); } } }
fn f3081() where ringlog::protocol::log_dirs::LogDir<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3082<'a>(it: &LogDirsRequest<'a>) { match it { LogDirsRequest { topics } => { is::<&Vec<&'a str>>(topics); } } }
fn f3083() where LogDirsRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3084<'a>(it: &LogDirsResponse<'a>) { match it { LogDirsResponse { dirs } => { is::<&Vec<ringlog::protocol::log_dirs::LogDir<'a>>>(dirs); } } }
fn f3085() where LogDirsResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3086<'a>(it: &ringlog::protocol::metadata::MetadataRequest<'a>) { match it { ringlog::protocol::metadata::MetadataRequest::All => {} ringlog::protocol::metadata::MetadataRequest::Names { 0: a0 } => { is::<&Vec<&'a str>>(a0); } } }
fn f3087() where ringlog::protocol::metadata::MetadataRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3088<'a>(it: &ringlog::protocol::metadata::MetadataResponse<'a>) { match it { ringlog::protocol::metadata::MetadataResponse { cluster_id, server_id, topics } => { is::<&&'a str>(cluster_id); is::<&i32>(server_id); is::<&Vec<TopicMeta<'a>>>(topics); } } }
fn f3089() where ringlog::protocol::metadata::MetadataResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3090(it: &PartitionMeta) { match it { PartitionMeta { index, handle, shard, start, high_watermark, error } => { is::<&u32>(index); is::<&Handle>(handle); is::<&ShardId>(shard); is::<&i64>(start); is::<&i64>(high_watermark); is::<&i16>(error); } } }
fn f3091() where PartitionMeta: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3092<'a>(it: &TopicMeta<'a>) { match it { TopicMeta { name, id, error, partitions } => { is::<&&'a str>(name); is::<&[u8; 16]>(id); is::<&i16>(error); is::<&Vec<PartitionMeta>>(partitions); } } }
fn f3093() where TopicMeta<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3094(it: &ringlog::protocol::offsets::DeleteRecordsRequest) { match it { ringlog::protocol::offsets::DeleteRecordsRequest { handle, before } => { is::<&Handle>(handle); is::<&i64>(before); } } }
fn f3095() where ringlog::protocol::offsets::DeleteRecordsRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3096(it: &ringlog::protocol::offsets::DeleteRecordsResponse) { match it { ringlog::protocol::offsets::DeleteRecordsResponse { start } => { is::<&Offset>(start); } } }
fn f3097() where ringlog::protocol::offsets::DeleteRecordsResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3098(it: &FlushRequest) { match it { FlushRequest { handle } => { is::<&Handle>(handle); } } }
fn f3099() where FlushRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3100(it: &FlushResponse) { match it { FlushResponse { durable } => { is::<&Offset>(durable); } } }
fn f3101() where FlushResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3102<'a>(it: &InitProducerRequest<'a>) { match it { InitProducerRequest { transactional_id, timeout_ms, producer_id, epoch } => { is::<&Option<&'a str>>(transactional_id); is::<&u32>(timeout_ms); is::<&i64>(producer_id); is::<&i16>(epoch); } } }
fn f3103() where InitProducerRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3104(it: &InitProducerResponse) { match it { InitProducerResponse { producer_id, epoch } => { is::<&i64>(producer_id); is::<&i16>(epoch); } } }
fn f3105() where InitProducerResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3106(it: &ringlog::protocol::offsets::ListOffsetsRequest) { match it { ringlog::protocol::offsets::ListOffsetsRequest { handle, timestamp, isolation } => { is::<&Handle>(handle); is::<&i64>(timestamp); is::<&Isolation>(isolation); } } }
fn f3107() where ringlog::protocol::offsets::ListOffsetsRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3108(it: &ringlog::protocol::offsets::ListOffsetsResponse) { match it { ringlog::protocol::offsets::ListOffsetsResponse { offset, timestamp, leader_epoch } => { is::<&i64>(offset); is::<&ringlog::types::WallMs>(timestamp); is::<&i32>(leader_epoch); } } }
fn f3109() where ringlog::protocol::offsets::ListOffsetsResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3110(it: &RollRequest) { match it { RollRequest { handle } => { is::<&Handle>(handle); } } }
fn f3111() where RollRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3112(it: &RollResponse) { match it { RollResponse { base } => { is::<&Offset>(base); } } }
fn f3113() where RollResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3114() { is::<&i64>(&ringlog::protocol::offsets::special::EARLIEST) }
fn f3115() { is::<&i64>(&ringlog::protocol::offsets::special::EARLIEST_LOCAL) }
fn f3116() { is::<&i64>(&ringlog::protocol::offsets::special::LATEST) }
fn f3117() { is::<&i64>(&ringlog::protocol::offsets::special::LATEST_TIERED) }
fn f3118() { is::<&i64>(&ringlog::protocol::offsets::special::MAX_TIMESTAMP) }
fn f3119() { is::<&usize>(&ringlog::protocol::produce::BATCHES_AT) }
fn f3120() { is::<&usize>(&ringlog::protocol::produce::FIXED) }
fn f3121<'a>(it: &ringlog::protocol::produce::ProduceRequest<'a>) { match it { ringlog::protocol::produce::ProduceRequest { handle, ack, batches } => { is::<&Handle>(handle); is::<&AckLevel>(ack); is::<&&'a [u8]>(batches); } } }
fn f3122() where ringlog::protocol::produce::ProduceRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3123(it: &ringlog::protocol::produce::ProduceResponse) { match it { ringlog::protocol::produce::ProduceResponse { base, append_time, level_met, log_start } => { is::<&Offset>(base); is::<&ringlog::types::WallMs>(append_time); is::<&AckLevel>(level_met); is::<&Offset>(log_start); } } }
fn f3124() where ringlog::protocol::produce::ProduceResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3125() { is::<&usize>(&ringlog::protocol::produce::RESPONSE) }
fn f3126() { is::<&usize>(&ringlog::protocol::produce::RESPONSE_FRAME) }
fn f3127(a0: Handle, a1: AckLevel, a2: u32, a3: usize) { is::<[u8; 20]>(ringlog::protocol::produce::request_head(a0, a1, a2, a3)) }
fn f3128(a0: u32, a1: &ringlog::protocol::produce::ProduceResponse) { is::<[u8; 37]>(ringlog::protocol::produce::response_frame(a0, a1)) }
fn f3129<'a>(it: &Busiest<'a>) { match it { Busiest { of, partitions } => { is::<&u32>(of); is::<&Vec<Busy<'a>>>(partitions); } } }
fn f3130() where Busiest<'static>: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3131<'a>(it: &Busy<'a>) { match it { Busy { topic, partition, shard, staged, written, durable, bytes_in, bytes_out } => { is::<&&'a str>(topic); is::<&u32>(partition); is::<&ShardId>(shard); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&u64>(bytes_in); is::<&u64>(bytes_out); } } }
fn f3132() where Busy<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3133<'a>(it: &CopiedPartition<'a>) { match it { CopiedPartition { topic, partition, log_start, local_start, segments_end, copied_end, end, remote_bytes, pending_bytes, lag_ms, error } => { is::<&&'a str>(topic); is::<&u32>(partition); is::<&i64>(log_start); is::<&i64>(local_start); is::<&i64>(segments_end); is::<&i64>(copied_end); is::<&i64>(end); is::<&u64>(remote_bytes); is::<&u64>(pending_bytes); is::<&u64>(lag_ms); is::<&&'a str>(error); } } }
fn f3134() where CopiedPartition<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3135<'a>(it: &Counter<'a>) { match it { Counter { name, value } => { is::<&&'a str>(name); is::<&u64>(value); } } }
fn f3136() where Counter<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3137<'a>(it: &GroupLag<'a>) { match it { GroupLag { group, topic, members, records } => { is::<&&'a str>(group); is::<&&'a str>(topic); is::<&u32>(members); is::<&u64>(records); } } }
fn f3138() where GroupLag<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3139<'a>(it: &Histogram<'a>) { match it { Histogram { name, unit, data } => { is::<&&'a str>(name); is::<&&'a str>(unit); is::<&&'a [u8]>(data); } } }
fn f3140() where Histogram<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3141(it: &LagRequest) { match it { LagRequest { lags_max } => { is::<&u16>(lags_max); } } }
fn f3142() where LagRequest: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3143<'a>(it: &LagResponse<'a>) { match it { LagResponse { is_complete, groups, records, lags } => { is::<&bool>(is_complete); is::<&u32>(groups); is::<&u64>(records); is::<&Vec<GroupLag<'a>>>(lags); } } }
fn f3144() where LagResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3145() { is::<&u16>(&ringlog::protocol::stats::PARTITIONS_MAX) }
fn f3146<'a>(it: &RemoteRequest<'a>) { match it { RemoteRequest { topic } => { is::<&&'a str>(topic); } } }
fn f3147() where RemoteRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3148<'a>(it: &RemoteResponse<'a>) { match it { RemoteResponse { url, state, error, lag_ms, pending_bytes, of, partitions } => { is::<&&'a str>(url); is::<&&'a str>(state); is::<&&'a str>(error); is::<&u64>(lag_ms); is::<&u64>(pending_bytes); is::<&u32>(of); is::<&Vec<CopiedPartition<'a>>>(partitions); } } }
fn f3149() where RemoteResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3150(it: &StatsRequest) { match it { StatsRequest { flags, partitions_max } => { is::<&u32>(flags); is::<&Option<u16>>(partitions_max); } } }
fn f3151() where StatsRequest: Clone + Copy + Default + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3152<'a>(it: &StatsResponse<'a>) { match it { StatsResponse { uptime_ms, shards, counters, histograms, busiest } => { is::<&u64>(uptime_ms); is::<&u16>(shards); is::<&Vec<Counter<'a>>>(counters); is::<&Vec<Histogram<'a>>>(histograms); is::<&Option<Busiest<'a>>>(busiest); } } }
fn f3153() where StatsResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3154() { is::<&u32>(&ringlog::protocol::stats::flags::COUNTERS) }
fn f3155() { is::<&u32>(&ringlog::protocol::stats::flags::HISTOGRAMS) }
fn f3156() { is::<&u32>(&ringlog::protocol::stats::flags::THIS_SHARD) }
fn f3157<'a>(it: &AddPartitionsRequest<'a>) { match it { AddPartitionsRequest { name, partitions } => { is::<&&'a str>(name); is::<&u32>(partitions); } } }
fn f3158() where AddPartitionsRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3159<'a>(it: &AlterRequest<'a>) { match it { AlterRequest { name, changes } => { is::<&&'a str>(name); is::<&Vec<(&'a str, Option<&'a str>)>>(changes); } } }
fn f3160() where AlterRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3161<'a>(it: &AlterResponse<'a>) { match it { AlterResponse { configs, notices } => { is::<&Vec<ConfigEntry<'a>>>(configs); is::<&ringlog::protocol::topics::Notices<'a>>(notices); } } }
fn f3162() where AlterResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3163<'a>(it: &ConfigEntry<'a>) { match it { ConfigEntry { key, value, source, default } => { is::<&&'a str>(key); is::<&&'a str>(value); is::<&ConfigSource>(source); is::<&&'a str>(default); } } }
fn f3164() where ConfigEntry<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3165(it: &ConfigSource) { match it { ConfigSource::Default => {} ConfigSource::Server => {} ConfigSource::Topic => {} } }
const fn f3166(a0: ConfigSource) { is::<u8>(<ConfigSource>::to_wire(a0)) }
fn f3167(a0: u8) { is::<Option<ConfigSource>>(<ConfigSource>::from_wire(a0)) }
const fn f3168(a0: ConfigSource) { is::<&'static str>(<ConfigSource>::name(a0)) }
fn f3169() where ConfigSource: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3170<'a>(it: &CreateRequest<'a>) { match it { CreateRequest { name, partitions, configs } => { is::<&&'a str>(name); is::<&u32>(partitions); is::<&Vec<(&'a str, &'a str)>>(configs); } } }
fn f3171() where CreateRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3172<'a>(it: &CreateResponse<'a>) { match it { CreateResponse { id, partitions, notices } => { is::<&[u8; 16]>(id); is::<&Vec<Placed>>(partitions); is::<&ringlog::protocol::topics::Notices<'a>>(notices); } } }
fn f3173() where CreateResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3174<'a>(it: &DeleteRequest<'a>) { match it { DeleteRequest { name } => { is::<&&'a str>(name); } } }
fn f3175() where DeleteRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3176(it: &DeleteResponse) { match it { DeleteResponse => {} } }
fn f3177() where DeleteResponse: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3178<'a>(it: &DescribeRequest<'a>) { match it { DescribeRequest { name } => { is::<&&'a str>(name); } } }
fn f3179() where DescribeRequest<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3180<'a>(it: &DescribeResponse<'a>) { match it { DescribeResponse { name, id, configs, partitions, notices } => { is::<&&'a str>(name); is::<&[u8; 16]>(id); is::<&Vec<ConfigEntry<'a>>>(configs); is::<&Vec<PartitionInfo<'a>>>(partitions); is::<&ringlog::protocol::topics::Notices<'a>>(notices); } } }
fn f3181() where DescribeResponse<'static>: Clone + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + std::fmt::Debug {}
fn f3182<'a>(it: ringlog::protocol::topics::Notices<'a>) { is::<Vec<&'a str>>(it) }
fn f3183<'a>(it: &PartitionInfo<'a>) { match it { PartitionInfo { index, handle, shard, start, high_watermark, staged, written, durable, leader_epoch, bytes, segments, state } => { is::<&u32>(index); is::<&Handle>(handle); is::<&ShardId>(shard); is::<&i64>(start); is::<&i64>(high_watermark); is::<&i64>(staged); is::<&i64>(written); is::<&i64>(durable); is::<&i32>(leader_epoch); is::<&u64>(bytes); is::<&u32>(segments); is::<&&'a str>(state); } } }
fn f3184() where PartitionInfo<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3185(it: &Placed) { match it { Placed { handle, shard } => { is::<&Handle>(handle); is::<&ShardId>(shard); } } }
fn f3186() where Placed: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug {}
fn f3187() { is::<&[&str; 6]>(&ringlog::protocol::topics::STATE_NAMES) }
fn f3188<'a>(it: &EndTransactionRequest<'a>) { match it { EndTransactionRequest { transactional_id, producer_id, epoch, commit } => { is::<&&'a str>(transactional_id); is::<&i64>(producer_id); is::<&i16>(epoch); is::<&bool>(commit); } } }
fn f3189() where EndTransactionRequest<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + ringlog::protocol::Message<'static> + ringlog::protocol::Request<'static> + std::fmt::Debug {}
fn f3190(it: &AckLevel) { match it { AckLevel::None => {} AckLevel::Written => {} AckLevel::Durable => {} AckLevel::Policy => {} } }
fn f3191(a0: AckLevel) { is::<u8>(<AckLevel>::to_wire(a0)) }
fn f3192(a0: u8) { is::<Option<AckLevel>>(<AckLevel>::from_wire(a0)) }
fn f3193(a0: AckLevel) { is::<&'static str>(<AckLevel>::name(a0)) }
fn f3194() where AckLevel: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f3195(it: &Handle) { match it { Handle { 0: a0 } => { is::<&u32>(a0); } } }
fn f3196() where Handle: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f3197(it: &Micros) { match it { Micros { 0: a0 } => { is::<&u64>(a0); } } }
fn f3198() { is::<Micros>(<Micros>::NEVER) }
fn f3199(a0: Micros, a1: Micros) { is::<Micros>(<Micros>::since(a0, a1)) }
fn f3200(a0: Micros, a1: Micros) { is::<Micros>(<Micros>::plus(a0, a1)) }
fn f3201(a0: u64) { is::<Micros>(<Micros>::from_ms(a0)) }
fn f3202() where Micros: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash {}
fn f3203(it: &Offset) { match it { Offset { .. } => {  } } }
fn f3204() { is::<Offset>(<Offset>::ZERO) }
fn f3205(a0: i64) { is::<Option<Offset>>(<Offset>::new(a0)) }
fn f3206(a0: Offset) { is::<i64>(<Offset>::get(a0)) }
fn f3207(a0: Offset, a1: i64) { is::<Option<Offset>>(<Offset>::checked_add(a0, a1)) }
fn f3208(a0: Offset) { is::<Offset>(<Offset>::next(a0)) }
fn f3209(a0: Offset, a1: Offset) { is::<i64>(<Offset>::since(a0, a1)) }
fn f3210() where Offset: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f3211(it: &ShardId) { match it { ShardId { 0: a0 } => { is::<&u16>(a0); } } }
fn f3212() where ShardId: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash {}
fn f3213(it: ringlog::types::WallMs) { is::<i64>(it) }
