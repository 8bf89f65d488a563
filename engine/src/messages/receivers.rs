//! One enum for each receiver: [`ToShard`], [`ToDispatcher`] and [`ToControl`].

use std::sync::Arc;
use std::sync::mpsc::SyncSender;

use tokio::sync::oneshot;

use super::call::{Call, ReturnAddress};
use super::compaction::{CompactionOrder, ToCompact};
use super::groups_mailbox::GroupsMailbox;
use super::internal::{InternalCall, InternalError, InternalRequest};
use super::partition::{Closed, PartitionSpec, Recovered, RecoveredLog, TopicSettings};
use super::reply::CallReply;
use super::upload::{Inventory, UploadOrder};
use crate::access::AccessRules;
use crate::format::damage::Suspect;
use crate::io::Errno;
use crate::log::Waiter;
use crate::log::{Findings, Inspection};
use crate::metadata::catalogue::{Catalogue, TopicEntry};
use crate::metadata::rights::Rights;
use crate::metrics::counters::Counters;
use crate::metrics::histograms::Stages;
use crate::metrics::reports::{LagReport, Scrape};
use crate::types::{Handle, Offset, ShardId};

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
    /// Asks for a checkpoint of the log start offset in the partition's gauges. The reply is
    /// [`ToShard::StartSaved`].
    SaveStart { shard: ShardId, handle: Handle },
    /// A write or flush of this partition failed: its directory may have failed, too.
    Poisoned(Handle),
    /// A tick has the users and ACLs of this generation.
    AccessCopied(u64),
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
