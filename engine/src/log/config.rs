//! The settings of one log. Settings that Kafka also has use Kafka's defaults.

use crate::clock::ExpiryClock;
use crate::format::index::IndexLimits;
use crate::policy::FlushPolicy;
use crate::policy::flush::FlushMethod;
use crate::policy::group::{GroupLimits, SLICES_MAX};
use crate::policy::prealloc::Prealloc;
use crate::policy::roll::RollLimits;
use crate::policy::tiering::TieringConfig;

/// The resolved settings of a topic. Their ranges were validated when they were parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    pub segment_bytes: u64,
    pub segment_index_bytes: usize,
    pub index_interval_bytes: u32,
    pub segment_ms: i64,
    pub segment_jitter_ms: i64,
    pub max_message_bytes: usize,
    pub flush: FlushPolicy,
    /// The system call that makes writes durable under that policy.
    pub flush_method: FlushMethod,
    /// Appends use `O_DIRECT`.
    pub direct: bool,
    /// The method that preallocates space after the records of the active segment.
    pub prealloc: Prealloc,
    /// A durable `O_DIRECT` write may extend the file. False for ext4 before Linux 6.7, which could
    /// fail to sync the new size.
    pub grows_durably: bool,
    /// With `O_DIRECT`, the block cache serves at most this many of a segment's newest bytes.
    pub tail_bytes_max: usize,
    /// `cleanup.policy` includes `compact`: a segment may end before the next one's base offset.
    pub compacted: bool,
    /// `cleanup.policy` includes `delete`: retention by time and size may remove segments.
    pub deletes: bool,
    /// The retention time. Negative means unlimited.
    pub retention_ms: i64,
    /// Nobody has set `retention.ms`, neither on the topic nor as the server's default.
    pub is_retention_built_in: bool,
    /// The size to which retention trims the log. Negative means unlimited.
    pub retention_bytes: i64,
    /// The server's clock for retention and the expiry of producers.
    pub clock: ExpiryClock,
    pub tiering: TieringConfig,
    /// The delay between renaming a deleted segment's files and unlinking them.
    pub file_delete_delay_ms: i64,
    /// Caps `segment_ms` for compacted topics.
    pub max_compaction_lag_ms: i64,
    /// `producer.id.expiration.ms` of the server.
    pub producer_expiration_ms: i64,
    /// `producer.id.expiration.check.interval.ms` of the server.
    pub producer_check_interval_ms: u64,
    /// The maximum size of one write, unless a single append is larger.
    pub group_bytes_max: usize,
    /// The maximum number of concurrent writes for the partition.
    pub writes_in_flight_max: usize,
    /// The backpressure limit on bytes that are staged but not yet written, or not yet durable if
    /// the flush policy promises durability.
    pub unsettled_bytes_max: u64,
    /// The number of recent batches whose positions are cached, so that a tail fetch needs no read.
    pub tail_batches_max: usize,
    /// The maximum number of open files of sealed segments. Others are opened on demand.
    pub sealed_files_max: usize,
    /// The limit on bytes that recovery saves in side files. If a truncation would exceed it,
    /// recovery truncates nothing and the partition is read-only until side files are removed.
    pub cut_bytes_max: u64,
    /// The memory limit for the cached indexes of sealed segments.
    pub index_cache_bytes_max: usize,
}

impl Default for LogConfig {
    fn default() -> Self {
        LogConfig {
            segment_bytes: 1 << 30,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: 4096,
            segment_ms: 7 * 24 * 3600 * 1000,
            segment_jitter_ms: 0,
            max_message_bytes: (1 << 20) + 12,
            flush: FlushPolicy::default(),
            flush_method: FlushMethod::default(),
            direct: false,
            prealloc: Prealloc::default(),
            grows_durably: true,
            tail_bytes_max: 4 << 20,
            compacted: false,
            deletes: true,
            retention_ms: 7 * 24 * 3600 * 1000,
            is_retention_built_in: true,
            retention_bytes: -1,
            clock: ExpiryClock::default(),
            tiering: TieringConfig::default(),
            file_delete_delay_ms: 60_000,
            max_compaction_lag_ms: i64::MAX,
            producer_expiration_ms: 24 * 3600 * 1000,
            producer_check_interval_ms: 600_000,
            group_bytes_max: 4 << 20,
            writes_in_flight_max: 1,
            unsettled_bytes_max: 32 << 20,
            tail_batches_max: 1024,
            sealed_files_max: 16,
            cut_bytes_max: 8 << 30,
            index_cache_bytes_max: 4 << 20,
        }
    }
}

impl LogConfig {
    pub(super) fn index_limits(&self) -> IndexLimits {
        IndexLimits {
            interval_bytes: self.index_interval_bytes,
            index_bytes_max: self.segment_index_bytes,
        }
    }

    pub(super) fn group_limits(&self) -> GroupLimits {
        GroupLimits { bytes_max: self.group_bytes_max, slices_max: SLICES_MAX }
    }

    pub(super) fn roll_limits(&self, jitter_ms: i64) -> RollLimits {
        let segment_bytes = self.segment_bytes;
        RollLimits { segment_bytes, segment_ms: self.segment_ms_bound(), jitter_ms }
    }

    /// A compacted topic rolls early enough to meet `max.compaction.lag.ms`.
    pub(super) fn segment_ms_bound(&self) -> i64 {
        if self.compacted {
            self.segment_ms.min(self.max_compaction_lag_ms)
        } else {
            self.segment_ms
        }
    }
}
