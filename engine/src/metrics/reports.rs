//! The metrics as the dispatcher and the coordinator hand them to the metrics page.

use std::path::PathBuf;
use std::sync::Arc;

use crate::metadata::catalogue::Catalogue;
use crate::metrics::counters::Counters;
use crate::metrics::histograms::Buckets;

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
