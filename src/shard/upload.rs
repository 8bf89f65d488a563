//! Messages between the upload thread of tiered storage (in `server`), the control thread and the
//! shards.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Sender;

use tokio::sync::oneshot;

use crate::format::remote::Manifest;
use crate::log::CopyState;
use crate::policy::tiering::TieringMode;
use crate::shard::catalogue::TopicEntry;
use crate::types::Handle;

/// A request from the upload thread to a shard.
#[derive(Debug)]
pub struct UploadCall(pub(crate) UploadOrder);

#[derive(Debug)]
pub(crate) enum UploadOrder {
    /// Asks for views of these logs. Those that are not open are left out.
    Survey {
        handles: Vec<Handle>,
        to: oneshot::Sender<Vec<LogView>>,
    },
    /// At shutdown, the shard sends a view of each log that it has closed, for the last commit.
    ReportClosed(Sender<LogView>),
    /// Another server owns the bucket. All logs refuse appends, also those that are opened later.
    Fence,
    Log(Handle, LogOrder),
}

#[derive(Debug)]
pub(crate) enum LogOrder {
    Flush,
    Roll,
    /// While this is set, the cleaner may not swap segments.
    Pin(bool),
    /// While this is set, the log refuses appends because of `--remote-lag-max`.
    Throttle(bool),
    /// This manifest is committed and saved, so the log may evict its segments.
    Committed(Arc<Manifest>),
}

/// The state of a log at one moment.
#[derive(Debug)]
pub(crate) struct LogView {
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

/// What the control thread knows and a root needs.
#[derive(Debug, Default)]
pub(crate) struct Inventory {
    pub cluster_id: String,
    pub next_producer_id: i64,
    /// This grows with every change of a topic.
    pub revision: u64,
    /// `None` if the requester has this revision already.
    pub topics: Option<Vec<InventoryTopic>>,
}

#[derive(Debug)]
pub(crate) struct InventoryTopic {
    pub entry: Arc<TopicEntry>,
    /// The effective settings.
    pub settings: BTreeMap<String, String>,
    pub mode: TieringMode,
    /// The directory of each partition, or `None` if it is offline.
    pub dirs: Vec<Option<PathBuf>>,
}
