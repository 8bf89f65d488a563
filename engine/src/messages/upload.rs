//! Messages between the upload thread of tiered storage (in `server`), the control thread and the
//! shards.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::Sender;

use tokio::sync::{Notify, oneshot};

use super::lease::LeaseGate;
use crate::clock::ExpiryClock;
use crate::format::checkpoint::EpochStart;
use crate::format::remote::{DeletedBatches, Manifest, NodeState};
use crate::log::{CopiedEnd, CopyState, SegmentPrefix};
use crate::metadata::catalogue::TopicEntry;
use crate::policy::tiering::TieringMode;
use crate::types::{Handle, Micros};

/// Makes all shards note their logs' durable ends, as one consistent cut.
///
/// A shard looks at the number after it has reaped completions, and before it dispatches them. So
/// every append in a cut was on the disk before the number rose, and whatever had been acked or
/// read before that append is in the cut too, on any shard.
#[derive(Debug, Default)]
pub struct CutSignal {
    number: AtomicU64,
    wanted: Notify,
}

impl CutSignal {
    #[inline]
    pub fn number(&self) -> u64 {
        self.number.load(Ordering::SeqCst)
    }

    pub fn begin_cut(&self) {
        self.number.fetch_add(1, Ordering::SeqCst);
    }

    /// Asks for a tick before its interval has passed.
    pub fn request_tick(&self) {
        self.wanted.notify_one();
    }

    pub async fn tick_requested(&self) {
        self.wanted.notified().await;
    }
}

/// A request from the upload thread to a shard.
#[derive(Debug)]
pub enum UploadOrder {
    /// Asks for views of these logs. Like all answers here, one is `None` if its log is not open.
    Survey {
        handles: Vec<Handle>,
        to: oneshot::Sender<Vec<Option<LogView>>>,
    },
    /// At shutdown, the shard sends each log that it has closed to `closed`, for the last tick.
    Attach {
        closed: Sender<ClosedLog>,
        signal: Arc<CutSignal>,
        /// A log refuses appends while it has an uncopied record that is older than this.
        lag_max: Option<Micros>,
        lease: Option<Arc<LeaseGate>>,
    },
    /// Asks for each log's part of the last cut.
    Cut {
        logs: Vec<(Handle, CopiedOffsets)>,
        to: oneshot::Sender<Vec<Option<LogCut>>>,
    },
    /// Asks for the end of each range, as far as its file does not have it yet.
    Unwritten {
        ranges: Vec<UnwrittenRange>,
        to: oneshot::Sender<Vec<Option<Vec<u8>>>>,
    },
    /// Flushes the copied logs whose flush policy may not do that before the next tick.
    FlushCopied,
    /// Follows each tick, with a [`LogOrder::Copied`] for each log that it has changed.
    Copied {
        tick: WrittenTick,
        ends: Vec<(Handle, CopiedEnd)>,
    },
    /// Another server owns the bucket. All logs refuse appends, also those that are opened later.
    Fence,
    Log(Handle, LogOrder),
}

#[derive(Debug)]
pub enum LogOrder {
    Flush,
    /// Rolls the active segment if it begins before this offset.
    RollBefore(i64),
    /// The bucket has the records up to here, so the cleaner may compact them.
    Copied(CopiedEnd),
    /// Nothing is copied until a restart, so the cleaner need not wait for that.
    Halted,
    /// While this is set, the cleaner may not swap segments.
    Pin(bool),
    /// This manifest is committed and saved, so the log may evict its segments.
    Committed(Arc<Manifest>),
}

#[derive(Copy, Clone, Debug, Default)]
pub struct WrittenTick {
    /// The number of its cut.
    pub cut: u64,
    /// The cut has all partitions of the internal topics.
    pub has_internal_topics: bool,
}

#[derive(Debug)]
pub struct UnwrittenRange {
    pub handle: Handle,
    /// The base offset of the segment.
    pub segment: i64,
    pub bytes: Range<u64>,
}

/// These offsets tell a shard how much of a log the bucket has, so that it reports only the rest.
#[derive(Copy, Clone, Debug)]
pub struct CopiedOffsets {
    pub end: i64,
    /// The bucket has the [`DeletedBatches`] before this offset. `None` asks for none of them.
    pub deleted_before: Option<i64>,
}

impl CopiedOffsets {
    pub const NOTHING: CopiedOffsets = CopiedOffsets { end: 0, deleted_before: Some(0) };
}

/// A log's part of a cut. All but the segments are as of the request.
#[derive(Clone, Debug)]
pub struct LogCut {
    pub mode: TieringMode,
    pub log_start: i64,
    pub epochs: Vec<EpochStart>,
    /// The whole segments before `last`.
    pub earlier: Vec<SegmentPrefix>,
    pub last: SegmentPrefix,
    pub deleted: Option<DeletedBatches>,
    /// The cleaner has changed no record at or after this offset in this run.
    pub compacted_to: i64,
    /// No transactional batch and no marker is at or after this offset.
    pub transactional_end: i64,
    pub has_unwritten: bool,
    pub is_direct: bool,
}

#[derive(Debug)]
pub struct ClosedLog {
    pub view: LogView,
    pub cut: LogCut,
}

/// The state of a log at one moment.
#[derive(Debug)]
pub struct LogView {
    pub handle: Handle,
    pub state: CopyState,
    /// The manifest by which the log reads and evicts.
    pub manifest: Option<Arc<Manifest>>,
    /// This stays true when switching tiering off drops the manifest.
    pub has_had_manifest: bool,
    /// The time for which the oldest uncopied record has waited.
    pub lag: std::time::Duration,
    /// The log is written with `O_DIRECT`.
    pub is_direct: bool,
    /// The number of the cleaner's segment swaps so far.
    pub swaps: u64,
}

/// What the control thread knows and a tick needs.
#[derive(Debug, Default)]
pub struct Inventory {
    pub cluster_id: String,
    pub node: NodeState,
    pub shard_count: u16,
    pub next_producer_id: i64,
    pub clock: ExpiryClock,
    /// This grows with every change of a topic.
    pub revision: u64,
    /// This grows with every change of the users or ACLs.
    pub access_generation: u64,
    /// `None` if the requester has this revision already.
    pub topics: Option<Vec<InventoryTopic>>,
}

#[derive(Clone, Debug)]
pub struct InventoryTopic {
    pub entry: Arc<TopicEntry>,
    /// The effective settings.
    pub settings: BTreeMap<String, String>,
    pub mode: TieringMode,
    /// The directory of each partition, or `None` if it is offline.
    pub dirs: Vec<Option<PathBuf>>,
}
