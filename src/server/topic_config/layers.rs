//! Resolves each topic setting from four layers: the topic's override, the server's default, the
//! default that the topic remembers, and the built-in one.

use std::collections::BTreeMap;

use ringlog_kafka::stored::is_internal_topic;

use super::effective::{KAFKAS_FLUSH, Layer, Values};
use super::remembered::{self, COPY, PAIRED, REMOTE_ACKS, StoredSettings, is_remembered};
use super::table::{SETTINGS, Setting, built_in, find};
use super::value::Value;
use super::{checks, notices};
use crate::log::LogConfig;
use crate::messages::TopicSettings;
use crate::metadata::catalogue::TopicEntry;
use crate::protocol::topics::ConfigSource;

/// The stored override that gives a topic the built-in value, whatever the server's default is.
pub(super) const BUILT_IN: &str = "default";

/// A topic's stored settings, parsed.
#[derive(Default)]
struct TopicLayers {
    /// `None` stands for [`BUILT_IN`].
    own: BTreeMap<&'static str, Option<Value>>,
    remembered: Layer,
    is_paired: bool,
    /// Each override that is unknown or invalid, with the reason.
    invalid: Vec<(String, String)>,
}

impl TopicLayers {
    /// Without a bucket, what the topic remembers of its copy waits for one.
    fn parse(stored: &StoredSettings, has_store: bool) -> TopicLayers {
        let is_paired = has_store && stored.contains_key(PAIRED);
        let mut layers = TopicLayers { is_paired, ..TopicLayers::default() };
        for (name, text) in stored.iter().filter(|(name, _)| !is_remembered(name)) {
            let parsed = match text.as_str() {
                BUILT_IN => find(name).map(|setting| (setting.name, None)),
                _ => parse(name, text).map(|(name, value)| (name, Some(value))),
            };
            match parsed {
                Ok((name, value)) => _ = layers.own.insert(name, value),
                Err(why) => layers.invalid.push((format!("{name}={text}"), why)),
            }
        }
        let usable = remembered::defaults(stored)
            .filter(|(name, _)| has_store || ![COPY, REMOTE_ACKS].contains(name));
        layers.remembered.extend(usable.filter_map(|(name, text)| parse(name, text).ok()));
        layers
    }

    fn merge(&self, server: &Layer) -> Values {
        let value = |name: &'static str| match self.own.get(name) {
            Some(own) => own.clone().map(|value| (value, ConfigSource::Topic)),
            // A topic's own flush policy replaces the server's bounds too.
            None if KAFKAS_FLUSH.contains(&name) && self.own.contains_key("flush.policy") => None,
            None => {
                let (given, kept) = (server.get(name), self.remembered.get(name));
                // Only the topic itself can end a copy that it has.
                let servers = if name == COPY { kept.or(given) } else { given.or(kept) };
                servers.map(|value| (value.clone(), ConfigSource::Server))
            }
        };
        let all = SETTINGS.iter().map(|&Setting { name, .. }| {
            (name, value(name).unwrap_or_else(|| (built_in(name), ConfigSource::Default)))
        });
        let mut values = Values(all.collect());
        values.apply_flush_bounds();
        if self.is_paired {
            values.apply_pair();
        }
        values.apply_remote_acks();
        values
    }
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

/// Checks that a topic setting exists. The error suggests the closest name.
pub(crate) fn known_name(name: &str) -> Result<(), String> {
    find(name).map(|_| ())
}

fn parse(name: &str, text: &str) -> Result<(&'static str, Value), String> {
    let setting = find(name)?;
    let value = setting.kind.parse(text).map_err(|why| format!("{name}: {why}"))?;
    Ok((setting.name, value))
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
        let given = texts.iter().map(|(name, text)| parse(name, text));
        let mut given = given.collect::<Result<Layer, _>>()?;
        let values = TopicLayers::default().merge(&given);
        let segment = values.int("segment.bytes");
        if values.int("max.message.bytes") > segment {
            given.insert("max.message.bytes", Value::Int(segment));
        }
        checks::check_conflicts(&values)?;
        Ok(TopicDefaults { base, given })
    }

    /// The settings of a topic without overrides.
    pub fn settings(&self) -> TopicSettings {
        self.values(&StoredSettings::new()).settings(&self.base)
    }

    /// Notices about defaults that have no effect on a new topic.
    pub fn notices(&self) -> Vec<String> {
        let mut new = StoredSettings::new();
        remembered::set(&mut new, &remembered::default_key(COPY), true);
        notices::of(&self.values(&new), ConfigSource::Server, self.has_store())
    }

    /// Returns true if a topic is compacted. The cleaner asks this of all topics in each round, so
    /// it resolves no other setting.
    pub fn compacts(&self, stored: &StoredSettings) -> bool {
        const NAME: &str = "cleanup.policy";
        let servers = || self.given.get(NAME).map(Value::to_string);
        let remembered = || stored.get(&remembered::default_key(NAME)).cloned();
        let policy = stored.get(NAME).cloned().or_else(servers).or_else(remembered);
        policy.is_some_and(|policy| policy.contains("compact"))
    }

    pub(super) fn has_store(&self) -> bool {
        self.base.tiering.has_store
    }

    pub(super) fn given(&self) -> &Layer {
        &self.given
    }

    /// A topic's effective values. Its invalid overrides are left out.
    pub(super) fn values(&self, stored: &StoredSettings) -> Values {
        let mut values = TopicLayers::parse(stored, self.has_store()).merge(&self.given);
        values.cap_batch_size();
        values
    }

    /// Applies a topic's overrides. Fails if one is unknown, invalid or contradictory.
    pub fn resolve(&self, stored: &StoredSettings) -> Result<EffectiveSettings, String> {
        let mut topic = TopicLayers::parse(stored, self.has_store());
        if let Some((_, why)) = topic.invalid.drain(..).next() {
            return Err(why);
        }
        let mut values = topic.merge(&self.given);
        let notices: Vec<String> = values.cap_batch_size().into_iter().collect();
        checks::check_conflicts(&values)?;
        Ok(self.effective(&topic, &values, notices))
    }

    /// Checks that a new topic may have these settings. Stored ones must open without a bucket too.
    pub fn check_new(&self, stored: &StoredSettings) -> Result<(), String> {
        if self.has_store() {
            Ok(())
        } else {
            self.check_change(&StoredSettings::new(), stored, false)
        }
    }

    /// Checks that a topic's settings may change from `before` to `after`. `has_evicted` is true if
    /// some of its records are only in the object store.
    pub fn check_change(
        &self,
        before: &StoredSettings,
        after: &StoredSettings,
        has_evicted: bool,
    ) -> Result<(), String> {
        let (before, after) = (self.values(before), self.values(after));
        if self.has_store() {
            return checks::check_tiering_change(&before, &after, has_evicted);
        }
        match [REMOTE_ACKS, COPY].into_iter().find(|it| after.is_on(it) && !before.is_on(it)) {
            Some(name) => Err(format!("{name}=true needs a server with --remote")),
            None => Ok(()),
        }
    }

    fn effective(
        &self,
        topic: &TopicLayers,
        values: &Values,
        mut notices: Vec<String>,
    ) -> EffectiveSettings {
        notices.extend(notices::of(values, ConfigSource::Topic, self.has_store()));
        let given = |own: &Option<Value>, default: &str| {
            own.as_ref().map_or_else(|| default.to_owned(), Value::to_string)
        };
        let rows = SETTINGS.iter().map(|&Setting { name, default, .. }| SettingRow {
            name,
            value: values.get(name).to_string(),
            source: values.source(name),
            default,
            given: topic.own.get(name).map(|own| given(own, default)),
        });
        let settings = values.settings(&self.base);
        EffectiveSettings { settings, rows: rows.collect(), notices }
    }

    /// Like `resolve`, but skips invalid overrides with a notice. One bad setting, from an edited
    /// file or changed server defaults, must not cost an existing topic its flush policy.
    pub fn resolve_lenient(&self, stored: &StoredSettings) -> EffectiveSettings {
        let topic = TopicLayers::parse(stored, self.has_store());
        let ignored = topic.invalid.iter().map(|(given, why)| format!("{given} is ignored: {why}"));
        let (mut broken, mut values) = (Vec::from_iter(ignored), topic.merge(&self.given));
        broken.extend(values.cap_batch_size());
        if let Err(why) = checks::check_conflicts(&values) {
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
            } else if KAFKAS_FLUSH.contains(&setting.name) {
                topic.push(("flush.policy", "os"));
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
    fn kafkas_flush_settings_only_ever_add_flushes() {
        const NEVER: &str = "9223372036854775807";
        for (base, given, policy) in [
            ("group", &[("flush.ms", "1000")][..], "group"),
            ("group", &[("flush.messages", NEVER)], "group"),
            ("each", &[("flush.messages", "1000")], "each"),
            ("os", &[("flush.ms", NEVER)], "os"),
            ("os", &[("flush.messages", "1")], "group"),
            ("os", &[("flush.messages", "1000")], "records:1000"),
            ("os", &[("flush.ms", "1000")], "interval:1s"),
            ("os", &[("flush.messages", "5"), ("flush.ms", "20ms")], "records:5,interval:20ms"),
            ("os", &[("flush.messages", "5"), ("flush.ms", "0")], "group"),
            ("interval:10ms", &[("flush.ms", "1000")], "interval:10ms"),
            ("interval:10ms", &[("flush.messages", "5")], "records:5,interval:10ms"),
            ("bytes:1MiB", &[("flush.ms", "1000")], "group"),
        ] {
            let base = [("flush.policy", base)];
            let both = [&base[..], given].concat();
            for (server, topic) in [(&base[..], given), (&both, &[]), (&[], &both)] {
                let resolved = defaults(server).resolve(&texts(topic)).expect("valid");
                assert_eq!(resolved.settings.log.flush.to_string(), policy, "{server:?} {topic:?}");
                assert_eq!(row(&resolved, "flush.policy").0, policy);
            }
            let own = defaults(&both).resolve(&texts(&[("flush.policy", "os")])).expect("valid");
            assert_eq!(own.settings.log.flush, FlushPolicy::Os);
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
            ("min.compaction.lag.ms", "2"),
            ("max.compaction.lag.ms", "1"),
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
        assert_eq!(notices.len(), 2, "{notices:?}");
        assert!(notices[0].contains("while compression.type is producer"), "{notices:?}");
        assert!(notices[1].starts_with("min.insync.replicas=2 has no effect"), "{notices:?}");
        assert!(server.notices()[0].contains("unclean.leader.election.enable=true"));
    }
}
