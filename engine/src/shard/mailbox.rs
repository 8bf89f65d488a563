//! Messages between the control thread and the shards, and the data that they carry.
//!
//! Mailboxes are bounded. When one is full, a shard keeps its message until the receiver wakes it
//! (see `mailbox_wait`), and any other thread blocks. Clients' appends and fetches never cross
//! shards: a client that asks the wrong shard is redirected. Only those for internal topics do: see
//! `internal`.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};

use ringlog_kafka::stored::is_internal_topic;
use tokio::sync::oneshot;

use crate::access::AccessRules;
use crate::compaction::filter::LastBatch;
use crate::compaction::{NewSegment, OldSegment, PassResult};
use crate::format::damage::Suspect;
use crate::format::reencode::Target;
use crate::io::blocking::BlockingFs;
use crate::io::op::Waker;
use crate::io::{Errno, Io};
use crate::log::{ClosedSegments, DetachedLog, LogConfig, OpenParams, Visibility};
use crate::log::{Findings, Inspection, LastLeader, OpenError, OpenReport};
use crate::policy::compaction::CompactionConfig;
use crate::shard::catalogue::{Catalogue, Marks, TopicEntry};
use crate::shard::coordinator::call::{Call, ReturnAddress};
use crate::shard::coordinator::groups_mailbox::GroupsMailbox;
use crate::shard::coordinator::reply::CallReply;
use crate::shard::counters::Counters;
use crate::shard::guard::Rights;
use crate::shard::histograms::{Buckets, Stages};
use crate::shard::internal::{InternalCall, InternalError, InternalRequest};
use crate::shard::mailbox_wait::WaitFlag;
use crate::shard::upload::{Inventory, UploadOrder};
use crate::types::{Handle, Offset, ShardId};

pub use super::config::MAILBOX_MESSAGES_MAX;
pub use crate::log::Waiter;

/// A topic's effective settings: those of its logs, and the limits for validating batches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicSettings {
    pub log: LogConfig,
    pub timestamp_before_max_ms: i64,
    pub timestamp_after_max_ms: i64,
    /// `message.timestamp.type` is LogAppendTime.
    pub log_append_time: bool,
    /// The codec for stored batches (`compression.type`). `None` keeps the producer's.
    pub compression: Option<Target>,
    pub compaction: CompactionConfig,
    /// The topic asks for `remote.acks`, and is copied.
    pub remote_acks: bool,
}

impl TopicSettings {
    /// The coordinator's responses wait by the topics that they concern, and not by its own.
    pub fn has_remote_acks(&self, topic: &str) -> bool {
        self.remote_acks && !is_internal_topic(topic)
    }
}

impl Default for TopicSettings {
    fn default() -> Self {
        TopicSettings {
            log: LogConfig::default(),
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: 3_600_000,
            log_append_time: false,
            compression: None,
            compaction: CompactionConfig::default(),
            remote_acks: false,
        }
    }
}

/// A partition for a shard to open and serve.
#[derive(Clone, Debug)]
pub struct PartitionSpec {
    pub handle: Handle,
    pub dir: PathBuf,
    pub topic: String,
    pub index: u32,
    pub settings: TopicSettings,
    /// The last shutdown of this data directory was clean.
    pub clean: bool,
    /// The bound on unflushed bytes since the last recovery. Recovery uses it to tell a torn tail
    /// from corruption.
    pub unflushed_max: Option<u64>,
    /// Tells recovery whether readers may have seen records that were not flushed.
    pub shown: Visibility,
    pub recovery_point: Option<Offset>,
    pub log_start: Option<Offset>,
    /// `None` if the log may keep its leader epoch, whichever that is.
    pub last_leader: Option<LastLeader>,
    /// Producers with this id or a greater one were created after the partition got its shard.
    pub first_new_producer: i64,
    pub marks: Arc<Marks>,
}

/// The result of opening a log on another thread than its shard's.
pub struct RecoveredLog(pub Result<(DetachedLog, OpenReport), OpenError>);

impl std::fmt::Debug for RecoveredLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("RecoveredLog")
    }
}

impl PartitionSpec {
    pub(super) fn open_params(&self) -> OpenParams {
        let PartitionSpec { clean, recovery_point, log_start, unflushed_max, .. } = *self;
        let config = self.settings.log.clone();
        let (visibility, last_leader) = (self.shown, self.last_leader);
        OpenParams {
            config,
            clean,
            recovery_point,
            log_start,
            unflushed_max,
            visibility,
            last_leader,
        }
    }

    /// Recovers the log on the caller's thread.
    pub fn recover<I: Io>(&self, b: &mut BlockingFs<'_, I>) -> RecoveredLog {
        RecoveredLog(DetachedLog::recover(b, &self.dir, &self.open_params()))
    }
}

/// A message to a shard.
#[derive(Debug)]
pub enum ToShard {
    /// A new partition comes with its log, because opening even an empty one takes a dozen file
    /// calls, any of which may wait for a busy drive.
    Open(Box<PartitionSpec>, Option<Box<RecoveredLog>>),
    /// All partitions of the start-up have been sent. The shard replies when they are open.
    OpenedAll,
    /// The shard may accept connections.
    Serve,
    Drop(Handle),
    /// The partition cannot be served, whether it is open or not. Its requests fail with `why`.
    Offline {
        handle: Handle,
        why: Arc<str>,
    },
    Alter(Handle, Box<TopicSettings>),
    /// The partition's log start offset was checkpointed; `None` if that failed.
    StartSaved(Handle, Option<Offset>),
    Compact(Handle, Box<CompactionOrder>),
    /// A disk is full: files of deleted segments are removed at once, not after their delay.
    RemoveNow,
    Catalogue(Arc<Catalogue>),
    /// The group coordinator's thread has started, with this mailbox.
    Groups(GroupsMailbox),
    /// The response to a forwarded request.
    Reply {
        to: Waiter,
        result: Result<CallReply, InternalError>,
    },
    /// Holds a response until all shards have handled their earlier messages. The last one returns
    /// it to the dispatcher.
    Barrier(Arc<(ReturnAddress, CallReply)>),
    /// The result of an inspection of the segment at `base`.
    Inspected {
        handle: Handle,
        base: Offset,
        result: Result<Findings, Errno>,
    },
    /// The cleaner skips this log until the next restart.
    Uncleanable(Handle),
    /// The shard sends its histograms and counters, and continues with these empty histograms.
    Snapshot(Stages),
    /// The shard closes every partition, sends the last responses, reports and exits.
    Stop,
    /// A request that has a reply, mostly from the thread that owns an internal topic.
    Internal(Box<InternalCall>),
    /// A request from the upload thread.
    Upload(Box<UploadOrder>),
    /// The users and ACLs. A server with logins sends them before `Serve`, and after each change.
    Access(Arc<AccessRules>),
}

impl ToShard {
    /// Reports suspect bytes of a log, without waiting for the shard.
    pub fn suspect(handle: Handle, suspect: Suspect) -> ToShard {
        ToShard::Internal(InternalCall::new(InternalRequest::Suspect { handle, suspect }).0)
    }
}

/// A compacted topic in which the server keeps state of its own.
#[derive(Copy, Clone, Debug)]
pub struct InternalTopic {
    pub name: &'static str,
    pub settings: &'static [(&'static str, &'static str)],
}

pub(crate) type PreparedTopic = Result<Arc<TopicEntry>, InternalError>;

/// The values that the control thread and the shards supply for one request of the metrics page.
#[derive(Debug, Default)]
pub struct Scrape {
    pub uptime: std::time::Duration,
    /// The data directories, and whether each is online.
    pub dirs: Vec<(PathBuf, bool)>,
    /// The source of the metrics of topics and partitions.
    pub catalogue: Arc<Catalogue>,
    pub shards: Vec<ShardScrape>,
    /// The number of further shards that the machine has cores for.
    pub spare_cores: usize,
}

/// The counters and latency summaries of one shard.
#[derive(Debug)]
pub struct ShardScrape {
    pub counters: Counters,
    /// These are in the order of `STAGES`.
    pub stages: Vec<Buckets>,
    /// The busy time of the event loop's iterations.
    pub iterations: Buckets,
}

/// The lag of all consumer groups, and the state of the transaction coordinator beside them.
#[derive(Clone, Debug)]
pub struct LagReport {
    /// False if some stored groups are not served, and so are missing here.
    pub is_complete: bool,
    pub groups: usize,
    /// The sum of all lags, listed or not.
    pub records: u64,
    /// The largest lags, in descending order.
    pub largest: Vec<TopicLag>,
    /// The number of lags that are not in `largest`.
    pub omitted: usize,
    pub transactions: TransactionReport,
}

impl LagReport {
    pub const NO_GROUPS: LagReport = LagReport {
        is_complete: true,
        groups: 0,
        records: 0,
        largest: Vec::new(),
        omitted: 0,
        transactions: TransactionReport::NONE,
    };
}

/// The metrics of the transaction coordinator.
#[derive(Copy, Clone, Debug)]
pub struct TransactionReport {
    /// False if some stored transactional ids are not served, and so are missing here.
    pub is_complete: bool,
    pub ids: usize,
    /// Transactions that are ongoing, or whose markers are not all durable yet.
    pub open: usize,
    /// The age of the oldest of those, or 0.
    pub oldest_open_ms: i64,
    pub commits: u64,
    /// This includes the timeouts.
    pub aborts: u64,
    pub timeouts: u64,
    /// Ids that expired before their retention, for lack of memory.
    pub early_expiries: u64,
}

impl TransactionReport {
    pub const NONE: TransactionReport = TransactionReport {
        is_complete: true,
        ids: 0,
        open: 0,
        oldest_open_ms: 0,
        commits: 0,
        aborts: 0,
        timeouts: 0,
        early_expiries: 0,
    };
}

/// The lag of one group in one topic, over the open partitions that have a committed offset.
#[derive(Clone, Debug)]
pub struct TopicLag {
    pub group: String,
    pub topic: String,
    pub members: usize,
    pub records: u64,
    /// The sum of the committed offsets. Without any, the lag is unknown and `records` is 0.
    pub committed: Option<u64>,
    /// The longest time for which a partition's offset has stood still before a committed record.
    pub stall_seconds: u32,
}

/// A request from the log cleaner. The shard replies on the channel in it.
#[derive(Debug)]
pub enum CompactionOrder {
    Look {
        wants_producers: bool,
        to: SyncSender<LogToCompact>,
    },
    /// Nothing else may change these closed segments until [`CompactionOrder::Release`].
    Hold {
        old: Vec<OldSegment>,
        to: SyncSender<bool>,
    },
    /// Replaces the old segments by the new ones.
    Exchange {
        old: Vec<OldSegment>,
        new: Vec<NewSegment>,
        to: SyncSender<bool>,
    },
    /// Ends the swap. `are_named` says that the new segments' file names are durable.
    Release {
        are_named: bool,
    },
    /// Adds a finished pass to the metrics.
    Count(Box<PassResult>),
}

/// The closed segments of a log, and the producers that it remembers.
#[derive(Debug)]
pub struct LogToCompact {
    pub closed: ClosedSegments,
    /// The last batch of each producer, if that was asked for.
    pub producers: Vec<(i64, LastBatch)>,
}

/// A partition with `cleanup.policy=compact`.
#[derive(Clone, Debug)]
pub struct ToCompact {
    pub handle: Handle,
    pub shard: ShardId,
    /// Topic and index.
    pub name: String,
    pub dir: PathBuf,
    pub settings: TopicSettings,
    /// The log is known to be compacted up to this offset.
    pub clean_to: Option<i64>,
}

/// A partition that was closed for a shutdown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Closed {
    pub handle: Handle,
    /// The log is flushed and trimmed, so the clean-shutdown marker may be written.
    pub clean: bool,
}

/// Totals over all recovered partitions.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    pub partitions: u64,
    /// Bytes of batches that recovery read, and bytes that the logs hold.
    pub scanned_bytes: u64,
    pub log_bytes: u64,
    pub cuts: u64,
    pub cut_bytes: u64,
    pub damaged: u64,
}

impl Recovered {
    pub fn add(&mut self, other: &Recovered) {
        self.partitions += other.partitions;
        self.scanned_bytes += other.scanned_bytes;
        self.log_bytes += other.log_bytes;
        self.cuts += other.cuts;
        self.cut_bytes += other.cut_bytes;
        self.damaged += other.damaged;
    }

    /// Logs one line for all partitions: thousands of lines would hide what matters.
    pub fn log(&self, took: std::time::Duration) {
        let Recovered { partitions, scanned_bytes, log_bytes, cuts, cut_bytes, damaged } = *self;
        let took = std::time::Duration::from_millis(took.as_millis() as u64);
        let line = format!(
            "opened {partitions} partitions in {took:?}: read {scanned_bytes} of {log_bytes} \
             bytes, cut {cut_bytes} in {cuts} places, damaged ranges: {damaged}"
        );
        // After a clean shutdown nothing is scanned, and there is nothing to report.
        if scanned_bytes + cut_bytes + damaged > 0 {
            tracing::info!("{line}");
        } else {
            tracing::debug!("{line}");
        }
    }
}

/// A message to the dispatcher. It answers what needs no disk work, and passes the rest on.
#[derive(Debug)]
pub enum ToDispatcher {
    /// A client's native request that a shard forwards.
    Native { from: ReturnAddress, api: u8, body: Vec<u8>, rights: Rights },
    /// A client's Kafka request that a shard forwards.
    Kafka { call: Box<Call>, rights: Rights },
    /// All shards have applied the change that this response acks.
    Respond(ReturnAddress, CallReply),
    /// A shard's counters, and its latencies since the last snapshot.
    Snapshot { shard: ShardId, stages: Stages, counters: Box<Counters> },
    /// The transaction coordinator asks for a producer id.
    NewProducerId(SyncSender<Result<i64, InternalError>>),
    /// The transaction coordinator has read its topic. This is the highest producer id in it.
    ProducerIdsLoaded(Option<i64>),
    /// The metrics thread asks for the metrics of all shards.
    Scrape(oneshot::Sender<Scrape>),
    /// The metrics thread asks for the consumer lag.
    Lag(oneshot::Sender<LagReport>),
    /// The upload thread asks for the topics, unless it has this revision of them.
    Inventory { known: u64, to: oneshot::Sender<Inventory> },
    /// The dispatcher passes this on, which keeps its order with the clients' requests.
    Control(ToControl),
    /// The control thread has ended, so the dispatcher's thread exits.
    Exit,
}

impl From<ToControl> for ToDispatcher {
    fn from(message: ToControl) -> ToDispatcher {
        ToDispatcher::Control(message)
    }
}

/// A report or a request of one of the server's threads to the control thread.
#[derive(Debug)]
pub enum ToControl {
    Opened {
        handle: Handle,
        /// The greatest producer id in the log (-1 for none), or why the partition is offline.
        result: Result<i64, String>,
    },
    /// A shard has opened all partitions of the start-up.
    OpenedAll(Recovered),
    /// The partition of a deleted topic is closed.
    Dropped(Handle),
    /// Asks for a checkpoint of the log start offset in the partition's marks. The reply is
    /// [`ToShard::StartSaved`].
    SaveStart { shard: ShardId, handle: Handle },
    /// A write or flush of this partition failed: its directory may have failed, too.
    Poisoned(Handle),
    /// Appends fail because their disk is full. This is repeated every second.
    LacksSpace,
    /// A log has suspect bytes. The reply is [`ToShard::Inspected`].
    Inspect { shard: ShardId, handle: Handle, inspection: Box<Inspection> },
    /// A shard has ended, after it has closed these partitions.
    Stopped(Vec<Closed>),
    /// The shard's thread exited unexpectedly.
    Failed { shard: ShardId, why: String },
    /// The log cleaner asks for the compacted partitions.
    CompactionAsked(SyncSender<Vec<ToCompact>>),
    /// A log was compacted up to this offset.
    Compacted { handle: Handle, clean_to: i64 },
    /// A cleaner has reported the last pass of its round, so their offsets may be checkpointed.
    CompactionRoundEnded,
    /// The coordinator needs the topic created, or the settings added that it lacks.
    PrepareTopic { topic: InternalTopic, reply: SyncSender<PreparedTopic> },
    /// The tombstones for all offsets in the deleted topics with these ids are durable.
    OffsetsDeleted(Vec<[u8; 16]>),
    /// A signal, or the loss of the bucket to a successor, asks for a shutdown.
    StopAsked,
}

/// The sending end of a shard's mailbox.
#[derive(Clone, Debug)]
pub struct ShardBox {
    sender: SyncSender<ToShard>,
    waker: Waker,
    waiting: WaitFlag,
}

impl ShardBox {
    pub fn new(waker: Waker) -> (ShardBox, Receiver<ToShard>) {
        let (sender, receiver) = sync_channel(MAILBOX_MESSAGES_MAX);
        (ShardBox { sender, waker, waiting: WaitFlag::default() }, receiver)
    }

    /// Blocks while the mailbox is full. Drops the message if the shard has exited.
    pub fn send(&self, message: ToShard) {
        if let Err(TrySendError::Full(message)) = self.sender.try_send(message) {
            // A shard that is awake reads until its mailbox is empty.
            self.waker.wake();
            let _ = self.sender.send(message);
        }
        self.waker.wake();
    }

    /// Makes the shard run an iteration.
    pub fn wake(&self) {
        self.waker.wake();
    }

    pub fn wait_flag(&self) -> WaitFlag {
        self.waiting.clone()
    }

    /// A thread that shards send to calls this after it has handled messages.
    pub fn wake_if_waiting(&self) {
        if self.waiting.take() {
            self.waker.wake();
        }
    }
}

/// A shard's sending end of the control thread's mailbox. It never blocks.
#[derive(Debug)]
pub struct ControlBox {
    sender: SyncSender<ToDispatcher>,
    /// Messages that did not fit the mailbox, in order.
    held: std::collections::VecDeque<ToDispatcher>,
}

impl ControlBox {
    pub fn new(sender: SyncSender<ToDispatcher>) -> ControlBox {
        ControlBox { sender, held: std::collections::VecDeque::new() }
    }

    /// Returns true if a client's request may be forwarded. Otherwise it is refused as overloaded,
    /// so that `held` grows only by replies and by one message per partition.
    pub fn has_room(&self) -> bool {
        self.held.is_empty()
    }

    pub fn send(&mut self, message: impl Into<ToDispatcher>) {
        self.held.push_back(message.into());
        self.push_held();
    }

    /// Retries the held messages. Returns true if none is left.
    pub fn push_held(&mut self) -> bool {
        while let Some(message) = self.held.pop_front() {
            if let Err(TrySendError::Full(back)) = self.sender.try_send(message) {
                self.held.push_front(back);
                return false;
            }
        }
        true
    }
}
