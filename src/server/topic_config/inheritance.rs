//! Decides which of a server's defaults a topic keeps when the flag is gone, and which settings it
//! takes along to another server.

use std::time::Duration;

use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, is_internal_topic};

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
    RETENTION,
];
const RETENTION: &str = "retention.ms";
const DELETES_COPY: &str = "remote.log.delete.on.disable";
/// No person spells out this many settings at their built-in values, together with `flush.policy`.
const RESTORED_BUILT_INS_MIN: usize = 12;
/// The entry in which an internal topic remembers its coordinator's retention.
const STATE_RETENTION: &str = "ringlog.state.retention.ms";

/// Returns true if records would be worse off with the built-in value than with this one.
fn protects(name: &str, value: &Value) -> bool {
    match (name, value, built_in(name)) {
        // A retention that is set differs from the built-in one even at the same length.
        (RETENTION, Value::Int(ms), Value::Int(usual)) => *ms < 0 || *ms >= usual,
        ("delete.retention.ms" | "min.compaction.lag.ms", Value::Int(ms), Value::Int(usual)) => {
            *ms > usual
        }
        ("cleanup.policy" | "flush.messages" | "flush.ms" | COPY | REMOTE_ACKS, _, usual) => {
            *value != usual
        }
        _ => false,
    }
}

/// Compares two limits of retention, of which a negative one is none.
fn keeps_longer(one: &Value, other: &Value) -> bool {
    let (Value::Int(one), Value::Int(other)) = (one, other) else { return false };
    *other >= 0 && (*one < 0 || one > other)
}

/// The rules by which a running server stores its defaults with its topics.
pub(crate) struct Inheritance {
    /// The server runs with `--standby-after`, or has done so.
    pub is_paired: bool,
    /// `--group-retention` and `--transactional-id-retention`, where they are given.
    pub state_retentions: [Option<Duration>; 2],
}

impl Inheritance {
    /// Like [`Inheritance::update`], for a new topic. It has a copy if the server has a bucket.
    pub fn begin(&self, defaults: &TopicDefaults, topic: &str, stored: &mut StoredSettings) {
        let is_copied = defaults.has_store() && !has_default_copy_off(defaults);
        remembered::set(stored, &default_key(COPY), is_copied);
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
            } else if *name != COPY {
                stored.remove(&default_key(name));
            }
        }
        let is_longer = |it: &Value| keeps_longer(it, &built_in(RETENTION));
        if stored.get(RETENTION).is_some_and(|it| it == BUILT_IN)
            && defaults.given().get(RETENTION).is_some_and(is_longer)
        {
            stored.remove(RETENTION);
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
        let values = defaults.values(stored);
        if values.is_on(COPY) {
            stored.remove(OPTED_OUT);
            // The copy outlasts the `remote.acks` that may have implied it.
            if !stored.contains_key(COPY) {
                remembered::set(stored, &default_key(COPY), true);
            }
            // A version that ignores what a topic remembers would delete the copy.
            if stored.contains_key(DELETES_COPY) && values.is_on(DELETES_COPY) {
                remembered::set(stored, COPY, true);
            }
        } else if has_default_copy_off(defaults) && !is_internal_topic(topic) {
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
    let built_ins =
        with_effect().filter(|(name, usual)| stored.get(*name).is_some_and(|it| it == usual));
    built_ins.count() >= RESTORED_BUILT_INS_MIN
        && stored.contains_key("flush.policy")
        && !KAFKAS_FLUSH.into_iter().all(|name| stored.contains_key(name))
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
    let has_built_in_retention = effective.get(RETENTION) == Some(&built_in(RETENTION).to_string())
        && !kept.contains_key(RETENTION)
        && !kept.contains_key(&default_key(RETENTION));
    if has_built_in_retention && defaults.is_none_or(|it| it.given().contains_key(RETENTION)) {
        kept.insert(RETENTION.to_owned(), BUILT_IN.to_owned());
    }
    for (name, value) in effective {
        let differs = here.0.get(name.as_str()).is_none_or(|(it, _)| it.to_string() != *value);
        let may_differ =
            defaults.is_none() && GUARDED.contains(&&**name) && !kept.contains_key(name);
        let is_weak = || value.parse().is_ok_and(|it: FlushPolicy| !it.promises_durable());
        let is_longer_here =
            || value.parse().is_ok_and(|old| keeps_longer(here.get(name), &Value::Int(old)));
        match name.as_str() {
            _ if !differs && !may_differ => {}
            RETENTION if has_built_in_retention => {}
            RETENTION | "retention.bytes" if defaults.is_some() && is_longer_here() => {}
            // As a default, it leaves `--topic-default` a way to turn it off for all topics.
            REMOTE_ACKS if value == "true" => remembered::set(&mut kept, &default_key(name), true),
            // A stored value must not pass for a person's choice of less protection.
            REMOTE_ACKS | DELETES_COPY => {}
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
        stored.remove("segment.bytes");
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
    fn a_longer_retention_applies_after_a_takeover_and_a_shorter_one_deletes_nothing() {
        const DAY_MS: i64 = 86_400_000;
        for (old, new, ms) in [
            (None, "-1", -1),
            (Some("30d"), "-1", -1),
            (None, "1d", 7 * DAY_MS),
            (Some("30d"), "1d", 30 * DAY_MS),
        ] {
            let owner = with_store(old.map(|it| (RETENTION, it)).as_slice());
            let (successor, mut stored) = (with_store(&[(RETENTION, new)]), StoredSettings::new());
            PAIR.begin(&owner, "t", &mut stored);
            let effective = owner.resolve_lenient(&stored).to_restore();
            let mut kept = carry_over(&effective, Some(&stored), Some(&successor));
            PAIR.update(&successor, "t", &mut kept);
            assert_eq!(successor.resolve(&kept).unwrap().settings.log.retention_ms, ms, "{kept:?}");
        }
    }

    #[test]
    fn no_default_ends_a_copy_and_no_older_version_deletes_it() {
        let (on, off) = (with_store(&[]), with_store(&[(COPY, "false")]));
        let (mut old, mut new) = (StoredSettings::new(), StoredSettings::new());
        PAIR.begin(&on, "t", &mut old);
        PAIR.update(&off, "t", &mut old);
        PAIR.begin(&off, "t", &mut new);
        assert!(off.resolve(&old).unwrap().settings.remote_acks);
        assert_eq!([&old, &new].map(|it| is_opted_out(Some(it), None, true)), [false, true]);
        old.insert(DELETES_COPY.into(), "true".into());
        PAIR.update(&on, "t", &mut old);
        old.retain(|name, _| !remembered::is_remembered(name));
        assert!(on.resolve(&old).unwrap().settings.log.tiering.copies());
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
