//! The table of topic settings, with bounds and defaults: those of Kafka 4.x and ringlog's own.

use super::value::{SettingKind, SettingUnit, Value};
use crate::text::did_you_mean;

/// The effect of a setting in ringlog.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Applied,
    /// Stored but ignored, for this reason. A non-default value yields a notice.
    None(&'static str),
    /// Removed in Kafka 4.0, but accepted because migrated topics may have it. Any value yields a
    /// notice.
    Removed(&'static str),
}

#[derive(Debug)]
pub(super) struct Setting {
    pub name: &'static str,
    pub kind: SettingKind,
    pub default: &'static str,
    pub effect: Effect,
}

const REPLICAS: Effect = Effect::None("a partition has one replica here");
const COPY_LAG: Effect = Effect::None("a segment is copied as soon as it is sealed");
const CONVERSION: Effect =
    Effect::Removed("Kafka 4.0 removed it, and batches are never converted to old formats");

const NEVER: &str = "9223372036854775807";
const I32_MAX: i64 = i32::MAX as i64;

const fn number(name: &'static str, low: i64, high: i64, default: &'static str) -> Setting {
    of(name, SettingKind::Int { low, high, unit: SettingUnit::None }, default)
}

const fn size(name: &'static str, low: i64, high: i64, default: &'static str) -> Setting {
    of(name, SettingKind::Int { low, high, unit: SettingUnit::Bytes }, default)
}

const fn time(name: &'static str, low: i64, default: &'static str) -> Setting {
    of(name, SettingKind::Int { low, high: i64::MAX, unit: SettingUnit::Millis }, default)
}

const fn of(name: &'static str, kind: SettingKind, default: &'static str) -> Setting {
    Setting { name, kind, default, effect: Effect::Applied }
}

const fn flag(name: &'static str, default: &'static str) -> Setting {
    of(name, SettingKind::Flag, default)
}

impl Setting {
    const fn but(self, effect: Effect) -> Setting {
        Setting { effect, ..self }
    }
}

const CODECS: SettingKind =
    SettingKind::OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]);
const CLOCKS: SettingKind = SettingKind::OneOf(&["CreateTime", "LogAppendTime"]);

/// All settings, sorted by name.
pub(super) const SETTINGS: &[Setting] = &[
    of("cleanup.policy", SettingKind::List(&["compact", "delete"]), "delete"),
    of("compression.gzip.level", SettingKind::GzipLevel, "-1"),
    number("compression.lz4.level", 1, 17, "9"),
    of("compression.type", CODECS, "producer"),
    number("compression.zstd.level", -131_072, 22, "3"),
    time("delete.retention.ms", 0, "86400000"),
    time("file.delete.delay.ms", 0, "60000"),
    number("flush.messages", 1, i64::MAX, NEVER),
    time("flush.ms", 0, NEVER),
    of("flush.policy", SettingKind::Policy, "group"),
    of("follower.replication.throttled.replicas", SettingKind::Replicas, "").but(REPLICAS),
    size("index.interval.bytes", 0, I32_MAX, "4096"),
    of("leader.replication.throttled.replicas", SettingKind::Replicas, "").but(REPLICAS),
    size("local.retention.bytes", -2, i64::MAX, "-2"),
    time("local.retention.ms", -2, "-2"),
    time("max.compaction.lag.ms", 1, NEVER),
    size("max.message.bytes", 0, I32_MAX, "1048588"),
    flag("message.downconversion.enable", "true").but(CONVERSION),
    time("message.timestamp.after.max.ms", 0, "3600000"),
    time("message.timestamp.before.max.ms", 0, NEVER),
    of("message.timestamp.type", CLOCKS, "CreateTime"),
    of("min.cleanable.dirty.ratio", SettingKind::Ratio, "0.5"),
    time("min.compaction.lag.ms", 0, "0"),
    number("min.insync.replicas", 1, I32_MAX, "1").but(REPLICAS),
    flag("preallocate", "false"),
    flag("remote.acks", "false"),
    size("remote.copy.lag.bytes", -1, i64::MAX, "0").but(COPY_LAG),
    time("remote.copy.lag.ms", -1, "0").but(COPY_LAG),
    flag("remote.log.copy.disable", "false"),
    flag("remote.log.delete.on.disable", "false"),
    flag("remote.storage.enable", "false"),
    size("retention.bytes", i64::MIN, i64::MAX, "-1"),
    time("retention.ms", -1, "604800000"),
    // Kafka requires at least 1 MiB, but can read the smaller segments that tests use.
    size("segment.bytes", 1024, I32_MAX, "1073741824"),
    size("segment.index.bytes", 4, I32_MAX, "10485760"),
    time("segment.jitter.ms", 0, "0"),
    time("segment.ms", 1, "604800000"),
    flag("unclean.leader.election.enable", "false").but(REPLICAS),
];

/// The overrides of the internal topics. Segments are small because the active one is never
/// compacted, and every startup reads it.
pub(crate) const INTERNAL_TOPIC_SETTINGS: &[(&str, &str)] = &[
    ("cleanup.policy", "compact"),
    ("flush.policy", "group"),
    ("max.message.bytes", "1048588"),
    ("message.timestamp.type", "LogAppendTime"),
    ("segment.bytes", "16777216"),
];

/// The names and defaults of the settings that have an effect.
pub(crate) fn with_effect() -> impl Iterator<Item = (&'static str, &'static str)> {
    let here = SETTINGS.iter().filter(|setting| setting.effect == Effect::Applied);
    here.map(|setting| (setting.name, setting.default))
}

/// Settings removed in Kafka 4.0, each with its replacement.
const REMOVED: &[(&str, &str)] = &[
    ("log.message.format.version", FORMAT),
    ("log.message.timestamp.difference.max.ms", DIFFERENCE),
    ("message.format.version", FORMAT),
    ("message.timestamp.difference.max.ms", DIFFERENCE),
];

const FORMAT: &str = "batches are always stored in the current format";
const DIFFERENCE: &str = "set message.timestamp.before.max.ms and message.timestamp.after.max.ms";

/// Pairs of a broker setting and the topic setting for which it is the default.
const SYNONYMS: &[(&str, &str)] = &[
    ("log.cleaner.delete.retention.ms", "delete.retention.ms"),
    ("log.cleaner.max.compaction.lag.ms", "max.compaction.lag.ms"),
    ("log.cleaner.min.cleanable.ratio", "min.cleanable.dirty.ratio"),
    ("log.cleaner.min.compaction.lag.ms", "min.compaction.lag.ms"),
    ("log.cleanup.policy", "cleanup.policy"),
    ("log.flush.interval.messages", "flush.messages"),
    ("log.flush.interval.ms", "flush.ms"),
    ("log.flush.scheduler.interval.ms", "flush.ms"),
    ("log.index.interval.bytes", "index.interval.bytes"),
    ("log.index.size.max.bytes", "segment.index.bytes"),
    ("log.local.retention.bytes", "local.retention.bytes"),
    ("log.local.retention.ms", "local.retention.ms"),
    ("log.message.timestamp.after.max.ms", "message.timestamp.after.max.ms"),
    ("log.message.timestamp.before.max.ms", "message.timestamp.before.max.ms"),
    ("log.message.timestamp.type", "message.timestamp.type"),
    ("log.preallocate", "preallocate"),
    ("log.retention.bytes", "retention.bytes"),
    ("log.retention.hours", "retention.ms"),
    ("log.retention.minutes", "retention.ms"),
    ("log.retention.ms", "retention.ms"),
    ("log.roll.hours", "segment.ms"),
    ("log.roll.jitter.hours", "segment.jitter.ms"),
    ("log.roll.jitter.ms", "segment.jitter.ms"),
    ("log.roll.ms", "segment.ms"),
    ("log.segment.bytes", "segment.bytes"),
    ("log.segment.delete.delay.ms", "file.delete.delay.ms"),
    ("message.max.bytes", "max.message.bytes"),
];

/// The broker setting that holds the default for a topic setting, in the same unit.
pub(crate) fn broker_name(name: &'static str) -> &'static str {
    let has_same_unit = |brokers: &str| brokers.ends_with(".ms") == name.ends_with(".ms");
    let found = SYNONYMS.iter().find(|(brokers, topics)| *topics == name && has_same_unit(brokers));
    found.map_or(name, |(brokers, _)| brokers)
}

/// The value of a setting that nobody has set.
pub(super) fn built_in(name: &str) -> Value {
    let setting = find(name).expect("a name of the table");
    setting.kind.parse(setting.default).expect("a default is a value")
}

pub(crate) fn kind_of(name: &str) -> Option<SettingKind> {
    SETTINGS.iter().find(|setting| setting.name == name).map(|setting| setting.kind)
}

/// Finds a setting. The error suggests the closest name or the replacement.
pub(super) fn find(name: &str) -> Result<&'static Setting, String> {
    if let Some(setting) = SETTINGS.iter().find(|setting| setting.name == name) {
        return Ok(setting);
    }
    let known = |list: &[(&str, &'static str)]| {
        list.iter().find(|(known, _)| *known == name).map(|(_, other)| *other)
    };
    if let Some(instead) = known(REMOVED) {
        return Err(format!("{name:?} was removed in Kafka 4.0: {instead}"));
    }
    if let Some(topics) = known(SYNONYMS) {
        return Err(format!("{name:?} is a broker setting; topics call it {topics:?}"));
    }
    let names = SETTINGS.iter().map(|setting| setting.name);
    Err(format!("{name:?} is not a topic setting{}", did_you_mean(name, names)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_in_order_and_defaults_are_values() {
        for pair in SETTINGS.windows(2) {
            assert!(pair[0].name < pair[1].name, "{}", pair[1].name);
        }
        for setting in SETTINGS {
            let default = setting.kind.parse(setting.default);
            let shown = default.map(|value| value.to_string());
            assert_eq!(shown.as_deref(), Ok(setting.default), "{}", setting.name);
        }
        for (_, topics) in SYNONYMS {
            assert!(find(topics).is_ok(), "{topics}");
        }
    }

    #[test]
    fn a_name_that_is_none_is_told_what_it_should_be() {
        for (name, hint) in [
            ("segment.byte", "\"segment.bytes\""),
            ("retention", "\"retention.ms\""),
            ("log.roll.hours", "\"segment.ms\""),
            ("message.max.bytes", "\"max.message.bytes\""),
            ("message.format.version", "removed in Kafka 4.0"),
            ("message.timestamp.difference.max.ms", "message.timestamp.before.max.ms"),
        ] {
            let why = find(name).expect_err(name);
            assert!(why.contains(hint), "{why}");
        }
    }
}
