//! Decides which of a server's defaults a topic keeps when the flag is gone, and which settings it
//! takes along to another server.

use std::time::Duration;

use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::effective::KAFKAS_FLUSH;
use super::layers::{BUILT_IN, TopicDefaults};
use super::remembered::{self, COPY, OPTED_OUT, PAIRED, REMOTE_ACKS, StoredSettings, default_key};
use super::table::{built_in, with_effect};
use super::value::Value;
use crate::log::LogConfig;
use crate::policy::FlushPolicy;

/// The settings by which another server's defaults could delete records or weaken their acks.
const GUARDED: [&str; 7] = [
    "cleanup.policy",
    "delete.retention.ms",
    "flush.policy",
    "min.compaction.lag.ms",
    COPY,
    "retention.bytes",
    "retention.ms",
];
/// The entry in which an internal topic remembers its coordinator's retention.
const STATE_RETENTION: &str = "ringlog.state.retention.ms";

/// Returns true if records would be worse off with the built-in value than with this one.
fn protects(name: &str, value: &Value) -> bool {
    match (name, value, built_in(name)) {
        // A retention that is set differs from the built-in one even at the same length.
        ("retention.ms", Value::Int(ms), Value::Int(usual)) => *ms < 0 || *ms >= usual,
        ("delete.retention.ms" | "min.compaction.lag.ms", Value::Int(ms), Value::Int(usual)) => {
            *ms > usual
        }
        ("cleanup.policy" | "flush.messages" | "flush.ms" | COPY | REMOTE_ACKS, _, usual) => {
            *value != usual
        }
        _ => false,
    }
}

/// The rules by which a running server stores its defaults with its topics.
pub(crate) struct Inheritance {
    /// The server runs with `--standby-after`.
    pub is_paired: bool,
    /// `--group-retention` and `--transactional-id-retention`, where they are given.
    pub state_retentions: [Option<Duration>; 2],
}

impl Inheritance {
    /// Like [`Inheritance::update`], for a new topic. It has a copy if the server has a bucket.
    pub fn begin(&self, defaults: &TopicDefaults, topic: &str, stored: &mut StoredSettings) {
        remembered::set(stored, &default_key(COPY), defaults.has_store());
        self.update(defaults, topic, stored);
    }

    /// Stores the defaults of this run with a topic. Those that are not given stay as they are.
    pub fn update(&self, defaults: &TopicDefaults, topic: &str, stored: &mut StoredSettings) {
        if is_restored_by_old_version(stored) {
            *stored = carry_over(stored, None, None);
        }
        for (name, value) in defaults.given() {
            if protects(name, value) {
                stored.insert(default_key(name), value.to_string());
            } else {
                stored.remove(&default_key(name));
            }
        }
        let mut retentions =
            [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].into_iter().zip(self.state_retentions);
        if let Some((_, Some(time))) = retentions.find(|(name, _)| *name == topic) {
            stored.insert(STATE_RETENTION.to_owned(), time.as_millis().to_string());
        }
        if !defaults.has_store() {
            return;
        }
        let is_decided = defaults.given().contains_key(REMOTE_ACKS);
        if is_decided || self.is_paired {
            remembered::set(stored, PAIRED, !is_decided);
        }
        if defaults.values(stored).is_on(COPY) {
            stored.remove(OPTED_OUT);
            // The copy outlasts the `remote.acks` that may have implied it.
            if !stored.contains_key(COPY) {
                remembered::set(stored, &default_key(COPY), true);
            }
        } else if has_default_copy_off(defaults) {
            remembered::note_opt_out(stored);
        }
    }
}

/// Notes that a person has set or removed one of a topic's settings.
pub(crate) fn on_set(defaults: &TopicDefaults, stored: &mut StoredSettings, name: &str) {
    if name == COPY && defaults.has_store() {
        stored.remove(OPTED_OUT);
        if has_own_copy_off(stored) {
            remembered::note_opt_out(stored);
        }
    }
}

fn has_own_copy_off(stored: &StoredSettings) -> bool {
    stored.get(COPY).is_some_and(|value| value == "false")
}

/// Returns true if a person has said that a topic without a copy needs none. Versions up to 0.6.0
/// do not mark that, and their takeovers store the same setting, so it counts only if there was
/// none.
pub(crate) fn is_opted_out(
    stored: Option<&StoredSettings>,
    defaults: Option<&TopicDefaults>,
    follows_takeover: bool,
) -> bool {
    stored.is_some_and(|it| it.contains_key(OPTED_OUT) || has_own_copy_off(it) && !follows_takeover)
        || defaults.is_some_and(has_default_copy_off)
}

fn has_default_copy_off(defaults: &TopicDefaults) -> bool {
    defaults.given().get(COPY) == Some(&Value::Flag(false))
}

/// The defaults that a topic has only because it remembers them. A copy needs no flag.
pub(crate) fn kept_defaults<'a>(
    defaults: &'a TopicDefaults,
    stored: &'a StoredSettings,
) -> impl Iterator<Item = (&'a str, &'a String)> {
    remembered::defaults(stored).filter(|(name, _)| {
        *name != COPY && !defaults.given().contains_key(name) && !stored.contains_key(*name)
    })
}

/// The retention of groups or transactional ids that an internal topic remembers.
pub(crate) fn state_retention(stored: &StoredSettings) -> Option<Duration> {
    stored.get(STATE_RETENTION)?.parse().ok().map(Duration::from_millis)
}

/// A restore by a version up to 0.6.0 has stored every setting but Kafka's flush settings as the
/// topic's own, so none of them is known to be a person's choice.
fn is_restored_by_old_version(stored: &StoredSettings) -> bool {
    let is_optional = |name| ["remote.log.delete.on.disable", REMOTE_ACKS].contains(&name);
    with_effect().all(|(name, _)| {
        is_optional(name) || stored.contains_key(name) != KAFKAS_FLUSH.contains(&name)
    })
}

/// Returns what to store for a topic that has had the `effective` settings on another server, so
/// that the `defaults` here change none that matters. `stored` is `None` if the bucket does not
/// tell which of them were the topic's own, and `defaults` if the server is not known yet.
pub(crate) fn carry_over(
    effective: &StoredSettings,
    stored: Option<&StoredSettings>,
    defaults: Option<&TopicDefaults>,
) -> StoredSettings {
    let mut kept = stored.cloned().unwrap_or_default();
    let plain =
        TopicDefaults::new(LogConfig::default(), &StoredSettings::new()).expect("it has none");
    let here = defaults.unwrap_or(&plain).values(&kept);
    let has_bound =
        |name: &str| effective.get(name).is_some_and(|it| *it != built_in(name).to_string());
    // The built-in retention differs from one that is set, even at the same length.
    let has_built_in_retention = effective.get("retention.ms")
        == Some(&built_in("retention.ms").to_string())
        && !kept.contains_key("retention.ms")
        && !kept.contains_key(&default_key("retention.ms"));
    if has_built_in_retention && defaults.is_none_or(|it| it.given().contains_key("retention.ms")) {
        kept.insert("retention.ms".to_owned(), BUILT_IN.to_owned());
    }
    for (name, value) in effective {
        let differs = here.0.get(name.as_str()).is_none_or(|(it, _)| it.to_string() != *value);
        let may_differ =
            defaults.is_none() && GUARDED.contains(&&**name) && !kept.contains_key(name);
        let is_weak = || value.parse().is_ok_and(|it: FlushPolicy| !it.promises_durable());
        match name.as_str() {
            _ if !differs && !may_differ => {}
            "retention.ms" if has_built_in_retention => {}
            // As a default, it leaves `--topic-default` a way to turn it off for all topics.
            REMOTE_ACKS if value == "true" => remembered::set(&mut kept, &default_key(name), true),
            // A stored value must not pass for a person's choice of less protection.
            REMOTE_ACKS | "remote.log.delete.on.disable" => {}
            COPY if value == "false" && stored.is_some() => {}
            "flush.policy"
                if is_weak() && (stored.is_some() || KAFKAS_FLUSH.into_iter().any(has_bound)) => {}
            _ => drop(kept.insert(name.clone(), value.clone())),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::tiering::TieringConfig;

    fn texts(list: &[(&str, &str)]) -> StoredSettings {
        list.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    fn with_store(list: &[(&str, &str)]) -> TopicDefaults {
        let tiering = TieringConfig { has_store: true, ..TieringConfig::default() };
        TopicDefaults::new(LogConfig { tiering, ..LogConfig::default() }, &texts(list)).unwrap()
    }

    const PAIR: Inheritance = Inheritance { is_paired: true, state_retentions: [None; 2] };

    #[test]
    fn what_an_old_restore_has_stored_is_no_choice_of_a_person() {
        let defaults = with_store(&[]);
        let mut stored = defaults.resolve_lenient(&texts(&[(COPY, "true")])).to_restore();
        stored.retain(|name, _| !KAFKAS_FLUSH.contains(&name.as_str()));
        stored.insert("segment.ms".into(), "5000".into());
        PAIR.update(&defaults, "t", &mut stored);
        let settings = with_store(&[("retention.ms", "1")]).resolve(&stored).unwrap().settings;
        assert!(settings.remote_acks && settings.log.is_retention_built_in);
        assert_eq!(settings.log.segment_ms, 5000);
        stored.insert(REMOTE_ACKS.into(), "false".into());
        PAIR.update(&defaults, "t", &mut stored);
        assert!(!defaults.resolve(&stored).unwrap().settings.remote_acks);
        let off = texts(&[(COPY, "false")]);
        assert_eq!([false, true].map(|it| is_opted_out(Some(&off), None, it)), [true, false]);
    }

    #[test]
    fn a_takeover_keeps_no_weak_policy_that_an_old_version_has_made_of_flush_ms() {
        let (own, defaults) = (texts(&[("flush.ms", "1000")]), with_store(&[]));
        let mut effective = defaults.resolve_lenient(&own).to_restore();
        effective.insert("flush.policy".into(), "interval:1s".into());
        for (own, here) in [(Some(&own), Some(&defaults)), (Some(&own), None), (None, None)] {
            let kept = defaults.resolve(&carry_over(&effective, own, here)).unwrap();
            assert_eq!(kept.settings.log.flush, FlushPolicy::default());
        }
    }
}
