//! The effective value of every setting of a topic, and its conversion to a shard's settings.

use std::collections::BTreeMap;

use super::value::Value;
use crate::format::batch::Codec;
use crate::format::reencode::Target;
use crate::log::LogConfig;
use crate::messages::TopicSettings;
use crate::policy::FlushPolicy;
use crate::policy::compaction::CompactionConfig;
use crate::policy::prealloc::Prealloc;
use crate::policy::tiering::{TieringConfig, TieringMode};
use crate::protocol::topics::ConfigSource;
use crate::types::Micros;

/// Kafka's upper bounds on the unflushed records.
pub(super) const KAFKAS_FLUSH: [&str; 2] = ["flush.messages", "flush.ms"];

/// The settings that one layer defines.
pub(super) type Layer = BTreeMap<&'static str, Value>;

/// The effective value and source of every setting.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Values(pub BTreeMap<&'static str, (Value, ConfigSource)>);

impl Values {
    pub fn get(&self, name: &str) -> &Value {
        &self.0[name].0
    }

    pub fn source(&self, name: &str) -> ConfigSource {
        self.0[name].1
    }

    pub fn int(&self, name: &str) -> i64 {
        match self.get(name) {
            Value::Int(number) => *number,
            other => unreachable!("{name} is no number but {other}"),
        }
    }

    fn ratio(&self, name: &str) -> f64 {
        match self.get(name) {
            Value::Ratio(ratio) => *ratio,
            other => unreachable!("{name} is no ratio but {other}"),
        }
    }

    /// Caps `max.message.bytes` at `segment.bytes`. A larger topic override yields a notice and not
    /// an error, because Kafka accepts it.
    pub fn cap_batch_size(&mut self) -> Option<String> {
        let (segment, wanted) = (self.int("segment.bytes"), self.int("max.message.bytes"));
        if wanted <= segment {
            return None;
        }
        let is_own = self.source("max.message.bytes") == ConfigSource::Topic;
        let source = self.source("segment.bytes");
        self.0.insert("max.message.bytes", (Value::Int(segment), source));
        is_own.then(|| {
            format!("max.message.bytes={wanted} counts as {segment}: a batch must fit in a segment")
        })
    }

    /// Tightens the flush policy until it meets Kafka's flush settings. `i64::MAX` is no bound.
    pub fn apply_flush_bounds(&mut self) {
        let [records, ms] =
            KAFKAS_FLUSH.map(|name| Some(self.int(name) as u64).filter(|it| *it < i64::MAX as u64));
        let policy = self.flush().within(records, ms.map(|ms| Micros(ms.saturating_mul(1000))));
        if policy != self.flush() {
            let is_own = KAFKAS_FLUSH.iter().any(|name| self.source(name) == ConfigSource::Topic);
            let source = if is_own { ConfigSource::Topic } else { self.source("flush.policy") };
            self.0.insert("flush.policy", (Value::Policy(policy), source));
        }
    }

    /// In a pair, a topic has `remote.acks` unless a setting stands in the way.
    pub fn apply_pair(&mut self) {
        if self.source("remote.acks") == ConfigSource::Default
            && self.tiering_mode() == TieringMode::Copy
            && self.flush().promises_durable()
        {
            self.0.insert("remote.acks", (Value::Flag(true), ConfigSource::Server));
        }
    }

    /// `remote.acks` implies the copy, and a flush policy that acks durably: only durable records
    /// are copied.
    pub fn apply_remote_acks(&mut self) {
        if !self.is_on("remote.acks") {
            return;
        }
        let (source, enable) = (self.source("remote.acks"), "remote.storage.enable");
        if self.source(enable) != ConfigSource::Topic {
            self.0.insert(enable, (Value::Flag(true), source));
        }
        if !self.flush().promises_durable() {
            self.0.insert("flush.policy", (Value::Policy(FlushPolicy::default()), source));
        }
    }

    pub fn is_on(&self, name: &str) -> bool {
        *self.get(name) == Value::Flag(true)
    }

    pub fn text(&self, name: &str) -> &str {
        match self.get(name) {
            Value::Text(text) => text,
            other => unreachable!("{name} is no text but {other}"),
        }
    }

    /// Returns true if `cleanup.policy` contains `name`.
    pub fn cleans_by(&self, name: &str) -> bool {
        self.text("cleanup.policy").split(',').any(|one| one == name)
    }

    pub fn flush(&self) -> FlushPolicy {
        match self.get("flush.policy") {
            Value::Policy(policy) => *policy,
            other => unreachable!("flush.policy is no policy but {other}"),
        }
    }

    fn compression(&self) -> Option<Target> {
        let name = self.text("compression.type");
        let level = |name| i32::try_from(self.int(name)).ok();
        let (codec, level) = match name {
            "producer" => return None,
            "uncompressed" => (Codec::None, None),
            "gzip" => (Codec::Gzip, level("compression.gzip.level").filter(|level| *level > 0)),
            "zstd" => (Codec::Zstd, level("compression.zstd.level")),
            // Snappy has no levels, and ringlog's lz4 has only one.
            other => (Codec::from_name(other).expect("a name of the table"), None),
        };
        Some(Target { codec, level })
    }

    /// Only the topic itself can ask for the deletion of its copies, as in Kafka.
    pub fn tiering_mode(&self) -> TieringMode {
        let deletes = "remote.log.delete.on.disable";
        if !self.is_on("remote.storage.enable") {
            let is_asked = self.is_on(deletes) && self.source(deletes) == ConfigSource::Topic;
            return if is_asked { TieringMode::Delete } else { TieringMode::Keep };
        }
        if self.is_on("remote.log.copy.disable") { TieringMode::Keep } else { TieringMode::Copy }
    }

    /// Converts to the shard's settings. Fields that topics cannot set come from `base`.
    pub fn settings(&self, base: &LogConfig) -> TopicSettings {
        // `preallocate` asks for `fallocate` only, so a stronger server-wide method stays.
        let reserves = matches!(base.prealloc, Prealloc::Auto { .. } | Prealloc::None);
        let prealloc =
            if self.is_on("preallocate") && reserves { Prealloc::Fallocate } else { base.prealloc };
        let log = LogConfig {
            prealloc,
            segment_bytes: self.int("segment.bytes") as u64,
            segment_index_bytes: self.int("segment.index.bytes") as usize,
            index_interval_bytes: self.int("index.interval.bytes") as u32,
            segment_ms: self.int("segment.ms"),
            segment_jitter_ms: self.int("segment.jitter.ms"),
            max_message_bytes: self.int("max.message.bytes") as usize,
            flush: self.flush(),
            compacted: self.cleans_by("compact"),
            deletes: self.cleans_by("delete"),
            retention_ms: self.int("retention.ms"),
            is_retention_built_in: self.source("retention.ms") == ConfigSource::Default,
            retention_bytes: self.int("retention.bytes"),
            tiering: TieringConfig {
                has_store: base.tiering.has_store,
                mode: self.tiering_mode(),
                local_retention_ms: self.int("local.retention.ms"),
                local_retention_bytes: self.int("local.retention.bytes"),
            },
            file_delete_delay_ms: self.int("file.delete.delay.ms"),
            max_compaction_lag_ms: self.int("max.compaction.lag.ms"),
            ..base.clone()
        };
        TopicSettings {
            remote_acks: self.is_on("remote.acks") && log.tiering.copies(),
            log,
            timestamp_before_max_ms: self.int("message.timestamp.before.max.ms"),
            timestamp_after_max_ms: self.int("message.timestamp.after.max.ms"),
            log_append_time: self.text("message.timestamp.type") == "LogAppendTime",
            compression: self.compression(),
            compaction: CompactionConfig {
                dirty_millionths: (self.ratio("min.cleanable.dirty.ratio") * 1e6) as u32,
                lag_min_ms: self.int("min.compaction.lag.ms"),
                lag_max_ms: self.int("max.compaction.lag.ms"),
                delete_retention_ms: self.int("delete.retention.ms"),
            },
        }
    }
}
