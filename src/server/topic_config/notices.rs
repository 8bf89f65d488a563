//! Notices for settings that have no effect in ringlog. They are still accepted and stored, so that
//! a topic can move from Kafka and back with all its settings.

use super::effective::Values;
use super::table::{Effect, SETTINGS};
use crate::protocol::topics::ConfigSource;

/// Returns the notices for values that come from `source`. `has_store` is true with `--remote`.
pub(super) fn of(values: &Values, source: ConfigSource, has_store: bool) -> Vec<String> {
    let mut notices = Vec::new();
    for setting in SETTINGS {
        let (name, value) = (setting.name, values.get(setting.name).to_string());
        let is_gone = matches!(setting.effect, Effect::Removed(_));
        if values.source(name) != source || (value == setting.default && !is_gone) {
            continue;
        }
        match setting.effect {
            Effect::None(why) | Effect::Removed(why) => {
                notices.push(format!("{name}={value} has no effect: {why}"))
            }
            Effect::Applied if name.starts_with("remote.") || name.starts_with("local.") => {
                let why = without_tiering(values, name, has_store);
                notices.extend(why.map(|why| format!("{name}={value} has no effect {why}")));
            }
            Effect::Applied => notices.extend(without_effect(values, name, &value)),
        }
    }
    notices
}

/// Returns the reason why a setting of tiered storage has no effect, if any.
fn without_tiering(values: &Values, name: &str, has_store: bool) -> Option<&'static str> {
    match name {
        _ if !has_store => Some("on a server without --remote"),
        "remote.log.delete.on.disable" => {
            (values.source(name) != ConfigSource::Topic).then_some("unless a topic sets it")
        }
        _ if !values.is_on("remote.storage.enable") => Some("without remote.storage.enable=true"),
        _ if !name.starts_with("local.") => None,
        _ if values.is_on("remote.log.copy.disable") => Some("with remote.log.copy.disable=true"),
        _ => values.cleans_by("compact").then_some("on a compacted topic, which stays on disk"),
    }
}

/// Returns a notice if other settings disable this one.
fn without_effect(values: &Values, name: &str, value: &str) -> Option<String> {
    let codec = values.text("compression.type");
    match name {
        "retention.ms" | "retention.bytes" if !values.cleans_by("delete") => {
            Some(format!("{name}={value} has no effect without delete in cleanup.policy"))
        }
        "compression.lz4.level" if codec == "lz4" => {
            Some(format!("{name}={value} has no effect: lz4 has one level here, the fast one"))
        }
        "compression.gzip.level" | "compression.lz4.level" | "compression.zstd.level"
            if name.split('.').nth(1) != Some(codec) =>
        {
            Some(format!("{name}={value} has no effect while compression.type is {codec}"))
        }
        "max.compaction.lag.ms"
        | "min.compaction.lag.ms"
        | "min.cleanable.dirty.ratio"
        | "delete.retention.ms"
            if !values.cleans_by("compact") =>
        {
            Some(format!("{name}={value} has no effect without compact in cleanup.policy"))
        }
        _ => None,
    }
}
