//! Resolves each topic setting from three layers: topic override, server default, built-in default.

use std::collections::BTreeMap;

use ringlog_kafka::stored::is_internal_topic;

use super::checks::KAFKAS_FLUSH;
use super::effective::{Layer, Values};
use super::table::{SETTINGS, Setting, find};
use super::value::Value;
use super::{checks, notices};
use crate::log::LogConfig;
use crate::messages::TopicSettings;
use crate::metadata::catalogue::TopicEntry;
use crate::protocol::topics::ConfigSource;

/// The settings that define the flush policy together.
const FLUSH: [&str; 3] = ["flush.messages", "flush.ms", "flush.policy"];

/// The stored form of [`Value::Never`]. Versions up to 0.3 stored the number, which keeps its
/// meaning: the policy `os`.
const NEVER_STORED: &str = "default";

fn merge(server: &Layer, topic: &Layer) -> Values {
    let topics_flush = checks::flush_of(topic);
    let own_flush = topics_flush.is_some();
    let mut values = BTreeMap::new();
    for setting in SETTINGS {
        let name = setting.name;
        let own = topic.get(name).map(|value| (value.clone(), ConfigSource::Topic));
        // A topic that overrides one flush setting replaces the server's whole policy.
        let covered = own_flush && FLUSH.contains(&name);
        let servers = server.get(name).filter(|_| !covered);
        let value = own
            .or_else(|| servers.map(|value| (value.clone(), ConfigSource::Server)))
            .unwrap_or_else(|| {
                let default = setting.kind.parse(setting.default);
                (default.expect("a default is a value"), ConfigSource::Default)
            });
        values.insert(name, value);
    }
    let flush = topics_flush.map(|policy| (policy, ConfigSource::Topic));
    let servers = || checks::flush_of(server).map(|policy| (policy, ConfigSource::Server));
    if let Some((policy, source)) = flush.or_else(servers) {
        values.insert("flush.policy", (Value::Policy(policy), source));
    }
    let mut values = Values(values);
    values.apply_remote_acks();
    values
}

/// A setting as `ringlog topic describe` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SettingRow {
    pub name: &'static str,
    pub value: String,
    pub source: ConfigSource,
    pub default: &'static str,
    /// The topic's override. Other settings of the topic may decide the value instead.
    pub given: Option<String>,
}

impl SettingRow {
    /// The value and the source for Kafka's clients. Their tools compare a topic's own settings
    /// with the wanted ones, so these are exactly its overrides.
    pub fn as_given(&self) -> (&str, ConfigSource) {
        match (&self.given, self.source) {
            (Some(given), _) => (given, ConfigSource::Topic),
            (None, ConfigSource::Topic) => (&self.value, ConfigSource::Default),
            (None, source) => (&self.value, source),
        }
    }
}

/// The effective settings of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EffectiveSettings {
    pub settings: TopicSettings,
    pub rows: Vec<SettingRow>,
    /// Notices about values that are invalid or have no effect.
    pub notices: Vec<String>,
}

impl EffectiveSettings {
    /// Publishes the settings that other threads read without the catalogue's change.
    pub fn publish(&self, topic: &TopicEntry) {
        let is_copied = self.settings.log.tiering.copies() || is_internal_topic(&topic.name);
        topic.set_tiering(is_copied, self.settings.has_remote_acks(&topic.name));
    }

    /// The overrides that give a topic these settings whatever a server's defaults are.
    pub fn to_restore(&self) -> BTreeMap<String, String> {
        let rows = self.rows.iter().zip(SETTINGS.iter());
        let wanted = rows.filter(|(row, setting)| {
            setting.effect == super::table::Effect::Applied || row.source == ConfigSource::Topic
        });
        wanted.map(|(row, _)| (row.name.to_owned(), row.value.clone())).collect()
    }
}

/// Validates a setting and returns its value in stored form.
pub(crate) fn canonical(name: &str, text: &str) -> Result<String, String> {
    parse(name, text).map(|(_, value)| value.to_string())
}

/// Like [`canonical`], for a topic's override that was stored as `before`.
pub(crate) fn stored_override(
    name: &str,
    text: &str,
    before: Option<&String>,
) -> Result<String, String> {
    let value = canonical(name, text)?;
    let is_never = KAFKAS_FLUSH.contains(&name) && value == Value::Never.to_string();
    Ok(if is_never && before != Some(&value) { NEVER_STORED.to_owned() } else { value })
}

/// Checks that a topic setting exists. The error suggests the closest name.
pub(crate) fn known_name(name: &str) -> Result<(), String> {
    find(name).map(|_| ())
}

fn parse(name: &str, text: &str) -> Result<(&'static str, Value), String> {
    let setting = find(name)?;
    let value = setting.kind.parse(text).map_err(|why| format!("{name}: {why}"))?;
    Ok((setting.name, value))
}

fn parse_stored(name: &str, text: &str) -> Result<(&'static str, Value), String> {
    match KAFKAS_FLUSH.into_iter().find(|flush| *flush == name && text == NEVER_STORED) {
        Some(name) => Ok((name, Value::Never)),
        None => parse(name, text),
    }
}

fn parse_all(texts: &BTreeMap<String, String>) -> Result<Layer, String> {
    texts.iter().map(|(name, text)| parse_stored(name, text)).collect()
}

/// The server's defaults for topic settings.
#[derive(Clone, Debug)]
pub(crate) struct TopicDefaults {
    /// Log settings that topics cannot override.
    base: LogConfig,
    given: Layer,
}

impl TopicDefaults {
    /// Fails for the same reasons as [`TopicDefaults::resolve`].
    pub fn new(base: LogConfig, texts: &BTreeMap<String, String>) -> Result<TopicDefaults, String> {
        let mut given = parse_all(texts)?;
        let values = merge(&given, &Layer::new());
        let segment = values.int("segment.bytes");
        if values.int("max.message.bytes") > segment {
            given.insert("max.message.bytes", Value::Int(segment));
        }
        checks::check_conflicts(&given, &Layer::new(), &merge(&given, &Layer::new()))?;
        Ok(TopicDefaults { base, given })
    }

    /// The settings of a topic without overrides.
    pub fn settings(&self) -> TopicSettings {
        merge(&self.given, &Layer::new()).settings(&self.base)
    }

    /// Notices about defaults that have no effect, or an unexpected one.
    pub fn notices(&self) -> Vec<String> {
        let values = merge(&self.given, &Layer::new());
        let mut notices = notices::of(&values, ConfigSource::Server, self.has_store());
        notices.extend(notices::of_flush(&self.given, &values));
        notices
    }

    fn has_store(&self) -> bool {
        self.base.tiering.has_store
    }

    /// Applies a topic's overrides. Fails if one is unknown, invalid or contradictory.
    pub fn resolve(
        &self,
        overrides: &BTreeMap<String, String>,
    ) -> Result<EffectiveSettings, String> {
        let topic = parse_all(overrides)?;
        let mut values = merge(&self.given, &topic);
        let notices: Vec<String> = values.cap_batch_size().into_iter().collect();
        checks::check_conflicts(&self.given, &topic, &values)?;
        if values.is_on("remote.acks") && !self.has_store() {
            return Err("remote.acks=true needs a server with --remote".into());
        }
        Ok(self.effective(&topic, &values, notices))
    }

    /// Checks that a topic's overrides may change from `before` to `after`. `has_evicted` is true
    /// if some of its records are only in the object store.
    pub fn check_change(
        &self,
        before: &BTreeMap<String, String>,
        after: &BTreeMap<String, String>,
        has_evicted: bool,
    ) -> Result<(), String> {
        if !self.has_store() {
            return Ok(());
        }
        let values = |overrides: &BTreeMap<String, String>| {
            let valid = overrides.iter().filter_map(|(name, text)| parse_stored(name, text).ok());
            merge(&self.given, &valid.collect())
        };
        checks::check_tiering_change(&values(before), &values(after), has_evicted)
    }

    fn effective(
        &self,
        topic: &Layer,
        values: &Values,
        mut notices: Vec<String>,
    ) -> EffectiveSettings {
        notices.extend(notices::of(values, ConfigSource::Topic, self.has_store()));
        notices.extend(notices::of_flush(topic, values));
        let rows = SETTINGS.iter().map(|&Setting { name, default, .. }| SettingRow {
            name,
            value: values.get(name).to_string(),
            source: values.source(name),
            default,
            given: topic.get(name).map(Value::to_string),
        });
        let settings = values.settings(&self.base);
        EffectiveSettings { settings, rows: rows.collect(), notices }
    }

    /// Like `resolve`, but skips invalid overrides with a notice. One bad setting, from an edited
    /// file or changed server defaults, must not cost an existing topic its flush policy.
    pub fn resolve_lenient(&self, overrides: &BTreeMap<String, String>) -> EffectiveSettings {
        let (mut topic, mut broken) = (Layer::new(), Vec::new());
        for (name, text) in overrides {
            match parse_stored(name, text) {
                Ok((name, value)) => _ = topic.insert(name, value),
                Err(why) => broken.push(format!("{name}={text} is ignored: {why}")),
            }
        }
        let mut values = merge(&self.given, &topic);
        broken.extend(values.cap_batch_size());
        if let Err(why) = checks::check_conflicts(&self.given, &topic, &values) {
            broken.push(format!("settings contradict each other: {why}"));
        }
        self.effective(&topic, &values, broken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::batch::Codec;
    use crate::format::reencode::Target;
    use crate::policy::FlushPolicy;
    use crate::policy::prealloc::Prealloc;

    fn texts(list: &[(&str, &str)]) -> BTreeMap<String, String> {
        list.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect()
    }

    fn defaults(list: &[(&str, &str)]) -> TopicDefaults {
        TopicDefaults::new(LogConfig::default(), &texts(list)).expect("valid")
    }

    fn row(resolved: &EffectiveSettings, name: &str) -> (String, ConfigSource) {
        let row = resolved.rows.iter().find(|row| row.name == name).expect("a setting");
        (row.value.clone(), row.source)
    }

    /// The table's defaults must match the `Default` implementations.
    #[test]
    fn without_settings_everything_is_as_built_in() {
        let resolved = defaults(&[]).resolve(&texts(&[])).expect("valid");
        assert_eq!(resolved.settings, TopicSettings::default());
        assert_eq!(resolved.rows.len(), SETTINGS.len());
        assert!(resolved.notices.is_empty());
        for row in &resolved.rows {
            assert_eq!((row.source, &*row.value), (ConfigSource::Default, row.default));
        }
    }

    #[test]
    fn the_topic_wins_over_the_server_and_the_server_over_the_default() {
        let server = defaults(&[("retention.ms", "1h"), ("segment.bytes", "2MiB")]);
        let topic = texts(&[("segment.bytes", "4MiB"), ("cleanup.policy", "delete,compact")]);
        let resolved = server.resolve(&topic).expect("valid");
        assert_eq!(row(&resolved, "segment.bytes"), ("4194304".into(), ConfigSource::Topic));
        assert_eq!(row(&resolved, "retention.ms"), ("3600000".into(), ConfigSource::Server));
        assert_eq!(row(&resolved, "segment.ms"), ("604800000".into(), ConfigSource::Default));
        let log = &resolved.settings.log;
        assert_eq!((log.segment_bytes, log.retention_ms), (4 << 20, 3_600_000));
        assert!(log.compacted && log.deletes);
        assert_eq!(server.settings().log.segment_bytes, 2 << 20);
    }

    /// Every setting with an effect must change the shard's settings.
    #[test]
    fn every_setting_with_an_effect_has_one() {
        use super::super::table::Effect;
        let others: &[(&str, &str)] = &[
            ("cleanup.policy", "compact"),
            ("compression.type", "zstd"),
            ("flush.policy", "each"),
            ("message.timestamp.type", "LogAppendTime"),
        ];
        // This one needs a store, so `tests/cli/remote/acks.rs` has its effect.
        for setting in SETTINGS.iter().filter(|setting| setting.name != "remote.acks") {
            let known = others.iter().find(|(name, _)| *name == setting.name);
            let value = known.map_or("1234567", |(_, value)| value);
            let mut topic = vec![(setting.name, value)];
            if setting.name.ends_with(".level") {
                let codec = setting.name.split('.').nth(1).expect("a codec");
                topic = vec![(setting.name, "7"), ("compression.type", codec)];
            } else if setting.effect == Effect::None("a partition has one replica here") {
                topic = vec![];
            } else if setting.kind == super::super::value::SettingKind::Flag {
                topic =
                    vec![(setting.name, if setting.default == "true" { "false" } else { "true" })];
            } else if setting.kind == super::super::value::SettingKind::Ratio {
                topic = vec![(setting.name, "0.25")];
            }
            let given = texts(&topic);
            let resolved = defaults(&[]).resolve(&given).unwrap_or_else(|why| panic!("{why}"));
            let without: BTreeMap<_, _> =
                given.clone().into_iter().filter(|(name, _)| name != setting.name).collect();
            let plain = defaults(&[]).resolve(&without).expect("valid");
            let acts = resolved.settings != plain.settings;
            // lz4 has only one level, and a notice says so.
            let told = resolved.notices.iter().any(|notice| notice.contains(setting.name));
            if given.is_empty() {
                continue;
            }
            assert_eq!(row(&resolved, setting.name).1, ConfigSource::Topic);
            match setting.effect {
                Effect::None(_) | Effect::Removed(_) => assert!(told && !acts, "{}", setting.name),
                Effect::Applied => assert!(acts || told, "{}", setting.name),
            }
        }
    }

    #[test]
    fn kafkas_flush_settings_are_the_policy_that_promises_the_same() {
        for (given, policy) in [
            (&[("flush.messages", "1")][..], "each"),
            (&[("flush.messages", "1000")], "records:1000"),
            (&[("flush.ms", "1000")], "interval:1s"),
            (&[("flush.ms", "0")], "group"),
            (&[("flush.ms", "9223372036854775807")], "os"),
            (&[("flush.messages", "9223372036854775807")], "os"),
            (&[("flush.messages", "5"), ("flush.ms", "20ms")], "records:5,interval:20ms"),
            (&[("flush.messages", "5"), ("flush.ms", "0")], "group"),
        ] {
            let resolved = defaults(&[("flush.policy", "bytes:1MiB")]).resolve(&texts(given));
            let resolved = resolved.expect("valid");
            assert_eq!(resolved.settings.log.flush.to_string(), policy, "{given:?}");
            assert_eq!(row(&resolved, "flush.policy"), (policy.into(), ConfigSource::Topic));
            let servers = defaults(given);
            assert_eq!(servers.settings().log.flush.to_string(), policy);
            let own = servers.resolve(&texts(&[("flush.policy", "os")])).expect("valid");
            assert_eq!(own.settings.log.flush, FlushPolicy::Os);
            assert_eq!(row(&own, given[0].0).1, ConfigSource::Default, "no longer the server's");
        }
    }

    #[test]
    fn compression_has_the_level_of_its_codec() {
        let target =
            |given| defaults(&[]).resolve(&texts(given)).expect("valid").settings.compression;
        let of = |codec, level| Some(Target { codec, level });
        assert_eq!(target(&[("compression.zstd.level", "7")]), None);
        assert_eq!(target(&[("compression.type", "zstd")]), of(Codec::Zstd, Some(3)));
        let seven = [("compression.type", "zstd"), ("compression.zstd.level", "-7")];
        assert_eq!(target(&seven), of(Codec::Zstd, Some(-7)));
        assert_eq!(target(&[("compression.type", "gzip")]), of(Codec::Gzip, None));
        assert_eq!(target(&[("compression.type", "uncompressed")]), of(Codec::None, None));
        assert_eq!(target(&[("compression.type", "snappy")]), of(Codec::Snappy, None));
    }

    #[test]
    fn what_contradicts_is_refused_with_both_names_and_values() {
        for (given, hints) in [
            (
                &[("min.compaction.lag.ms", "2"), ("max.compaction.lag.ms", "1")][..],
                ["min.compaction.lag.ms 2 (topic)", "max.compaction.lag.ms 1 (topic)"],
            ),
            (&[("flush.policy", "os"), ("flush.ms", "5")], ["flush.policy os", "flush.ms 5"]),
            (
                &[("remote.storage.enable", "true"), ("local.retention.ms", "8days")],
                ["local.retention.ms 691200000", "retention.ms 604800000"],
            ),
            (&[("segment.bytes", "12")], ["segment.bytes: 12", "1024 to 2147483647"]),
            (&[("segment.byte", "1")], ["segment.byte", "\"segment.bytes\""]),
        ] {
            let why = defaults(&[]).resolve(&texts(given)).expect_err("refused");
            assert!(hints.iter().all(|hint| why.contains(hint)), "{why}");
        }
        assert!(
            TopicDefaults::new(LogConfig::default(), &texts(&[("retention.ms", "-2")])).is_err()
        );
    }

    #[test]
    fn one_setting_that_cannot_be_does_not_cost_a_topic_its_others() {
        let given = texts(&[
            ("flush.policy", "each"),
            ("flush.ms", "7"),
            ("segment.bytes", "4096"),
            ("segment.ms", "soon"),
            ("gone.setting", "1"),
        ]);
        assert!(defaults(&[]).resolve(&given).is_err());
        let held = defaults(&[]).resolve_lenient(&given);
        let log = &held.settings.log;
        assert_eq!(log.flush, FlushPolicy::Each);
        assert_eq!((log.segment_bytes, log.max_message_bytes), (4096, 4096));
        assert_eq!(log.segment_ms, TopicSettings::default().log.segment_ms);
        for name in ["segment.ms=soon", "gone.setting=1", "contradict"] {
            assert!(held.notices.iter().any(|notice| notice.contains(name)), "{:?}", held.notices);
        }
    }

    #[test]
    fn small_segments_of_a_server_bound_its_batches() {
        let server = defaults(&[("segment.bytes", "4096")]);
        assert_eq!(server.settings().log.max_message_bytes, 4096);
        let both = [("segment.bytes", "4096"), ("max.message.bytes", "5000")];
        assert_eq!(defaults(&both).settings().log.max_message_bytes, 4096);
    }

    /// A topic that a broker accepts must be accepted here, with a notice where a setting has no
    /// effect.
    #[test]
    fn what_kafka_accepts_is_accepted() {
        let resolve = |given: &[(&str, &str)]| defaults(&[]).resolve(&texts(given)).expect("valid");
        let kept = resolve(&[("cleanup.policy", ""), ("retention.ms", "5")]);
        let log = &kept.settings.log;
        assert!(!log.compacted && !log.deletes, "everything is kept");
        assert!(kept.notices[0].starts_with("retention.ms=5 has no effect"), "{:?}", kept.notices);
        let spread = resolve(&[("segment.jitter.ms", "20"), ("segment.ms", "10")]);
        assert_eq!(spread.settings.log.segment_jitter_ms, 20);
        assert!(spread.notices.is_empty());
        let large = resolve(&[("segment.bytes", "4096"), ("max.message.bytes", "5000")]);
        assert_eq!(large.settings.log.max_message_bytes, 4096);
        assert!(large.notices[0].contains("5000 counts as 4096"), "{:?}", large.notices);
        let gone = "message.downconversion.enable";
        for value in ["true", "false"] {
            let old = resolve(&[(gone, value)]);
            assert!(old.notices[0].contains("Kafka 4.0 removed it"), "{:?}", old.notices);
            assert_eq!(row(&old, gone).0, value);
        }
    }

    #[test]
    fn what_does_nothing_is_told() {
        let given = texts(&[
            ("min.insync.replicas", "2"),
            ("cleanup.policy", "compact"),
            ("compression.zstd.level", "9"),
            ("retention.ms", "604800000"),
        ]);
        let server =
            defaults(&[("unclean.leader.election.enable", "true"), ("preallocate", "true")]);
        assert_eq!(server.settings().log.prealloc, Prealloc::Fallocate);
        let notices = server.resolve(&given).expect("valid").notices;
        assert_eq!(notices.len(), 3, "{notices:?}");
        assert!(notices[0].contains("only the newest record of each key stays"), "{notices:?}");
        assert!(notices[1].contains("while compression.type is producer"), "{notices:?}");
        assert!(notices[2].starts_with("min.insync.replicas=2 has no effect"), "{notices:?}");
        assert!(server.notices()[0].contains("unclean.leader.election.enable=true"));
    }
}
