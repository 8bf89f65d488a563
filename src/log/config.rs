//! The settings of one log, with their defaults: those of Kafka, if Kafka has the setting.

use crate::format::index::IndexLimits;
use crate::policy::FlushPolicy;
use crate::policy::flush::FlushMethod;
use crate::policy::group::{GroupLimits, SLICES_MAX};
use crate::policy::prealloc::Prealloc;
use crate::policy::roll::RollLimits;

/// The settings are resolved once for each topic. Their bounds were checked where somebody typed
/// them in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    pub segment_bytes: u64,
    pub segment_index_bytes: usize,
    pub index_interval_bytes: u32,
    pub segment_ms: i64,
    pub segment_jitter_ms: i64,
    pub max_message_bytes: usize,
    pub flush: FlushPolicy,
    /// The way in which that policy makes writes durable.
    pub flush_method: FlushMethod,
    /// This has no effect. Version 0.2.0 had it.
    #[doc(hidden)]
    pub may_change_flush_method: bool,
    /// Appends go past the page cache (O_DIRECT).
    pub direct: bool,
    /// The method that prepares space behind the records of the active segment.
    pub prealloc: Prealloc,
    /// A durable direct write may make the file longer. It may not with ext4 before Linux 6.7,
    /// which could leave the new length behind.
    pub grows_durably: bool,
    /// Under direct I/O, this many of the newest bytes are kept in memory for readers.
    pub tail_bytes_max: usize,
    /// `cleanup.policy` has `compact`: segments may end before the next one's base offset.
    pub compacted: bool,
    /// `cleanup.policy` has `delete`: retention by time and size may remove segments.
    pub deletes: bool,
    /// Records are kept this long. Below 0, there is no limit.
    pub retention_ms: i64,
    /// The log may grow to this size. Below 0, there is no limit.
    pub retention_bytes: i64,
    /// The renamed files of a removed segment stay this long.
    pub file_delete_delay_ms: i64,
    /// Bounds `segment_ms` of compacted topics.
    pub max_compaction_lag_ms: i64,
    /// `producer.id.expiration.ms` of the server.
    pub producer_expiration_ms: i64,
    /// `producer.id.expiration.check.interval.ms` of the server.
    pub producer_check_interval_ms: u64,
    /// One write takes at most this many bytes, or one append.
    pub group_bytes_max: usize,
    /// This many writes of the partition may be in flight at once.
    pub writes_in_flight_max: usize,
    /// Bytes that may be staged and not yet settled as the policy demands. Beyond that appends are
    /// refused until more is settled.
    pub unsettled_bytes_max: u64,
    /// The positions of this many newest batches are kept in memory, so that a fetch at the end of
    /// the log reads nothing to find them.
    pub tail_batches_max: usize,
    /// This many files of sealed segments are kept open. Readers open others when they need them.
    pub sealed_files_max: usize,
    /// Recovery may keep this many cut bytes aside in the partition's directory. Beyond that it
    /// cuts nothing, and the partition is read-only until there is room.
    pub cut_bytes_max: u64,
    /// Bytes of sealed indexes kept in memory.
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
            may_change_flush_method: false,
            direct: false,
            prealloc: Prealloc::default(),
            grows_durably: true,
            tail_bytes_max: 4 << 20,
            compacted: false,
            deletes: true,
            retention_ms: 7 * 24 * 3600 * 1000,
            retention_bytes: -1,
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

    /// The segments of a compacted topic end in time to be compacted.
    pub(super) fn segment_ms_bound(&self) -> i64 {
        match self.compacted {
            true => self.segment_ms.min(self.max_compaction_lag_ms),
            false => self.segment_ms,
        }
    }
}
