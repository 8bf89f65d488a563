//! What the control thread tells a shard about a partition, and what the shard reports back.

use std::path::PathBuf;
use std::sync::Arc;

use ringlog_kafka::stored::is_internal_topic;

use crate::format::reencode::Target;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::log::{DetachedLog, LogConfig, OpenParams, Visibility};
use crate::log::{LastLeader, OpenError, OpenReport};
use crate::metadata::catalogue::Gauges;
use crate::policy::compaction::CompactionConfig;
use crate::types::{Handle, Offset};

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
    pub gauges: Arc<Gauges>,
}

/// The result of opening a log on another thread than its shard's.
pub struct RecoveredLog(pub Result<(DetachedLog, OpenReport), OpenError>);

impl std::fmt::Debug for RecoveredLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("RecoveredLog")
    }
}

impl PartitionSpec {
    pub(crate) fn open_params(&self) -> OpenParams {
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
    pub fn recover<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> RecoveredLog {
        RecoveredLog(DetachedLog::recover(fs, &self.dir, &self.open_params()))
    }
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
