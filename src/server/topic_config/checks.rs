//! Rejects contradictory topic settings. The message gives both names, values and sources.

use super::effective::{Layer, Values};
use super::value::Value;
use crate::policy::FlushPolicy;
use crate::policy::tiering::TieringMode;
use crate::types::Micros;

/// Kafka's settings that define a flush policy together.
pub(super) const KAFKAS_FLUSH: [&str; 2] = ["flush.messages", "flush.ms"];

/// Maps Kafka's `flush.messages` and `flush.ms` to a flush policy. `i64::MAX` means "never".
fn policy_of(messages: i64, ms: i64) -> FlushPolicy {
    let time = Micros((ms as u64).saturating_mul(1000));
    match (messages, ms) {
        (1, _) => FlushPolicy::Each,
        // With 0 ms every acked record must be durable, which the default policy guarantees.
        (_, 0) => FlushPolicy::default(),
        (i64::MAX, i64::MAX) => FlushPolicy::Os,
        (i64::MAX, _) => FlushPolicy::Interval(time),
        (_, i64::MAX) => FlushPolicy::Records(messages as u64),
        _ => FlushPolicy::RecordsOrInterval { records: messages as u64, time },
    }
}

/// The flush policy that a layer sets. `flush.policy` takes precedence over Kafka's settings.
pub(super) fn flush_of(given: &Layer) -> Option<FlushPolicy> {
    if let Some(Value::Policy(policy)) = given.get("flush.policy") {
        return Some(*policy);
    }
    kafkas_flush_of(given)
}

/// The flush policy that Kafka's settings in a layer stand for.
fn kafkas_flush_of(given: &Layer) -> Option<FlushPolicy> {
    let int = |name| match given.get(name) {
        Some(Value::Int(number)) => Some(*number),
        _ => None,
    };
    let (messages, ms) = (int("flush.messages"), int("flush.ms"));
    if messages.is_none() && ms.is_none() {
        return None;
    }
    Some(policy_of(messages.unwrap_or(i64::MAX), ms.unwrap_or(i64::MAX)))
}

/// Rejects a layer whose `flush.policy` differs from what Kafka's flush settings stand for. Equal
/// ones pass, and so do Kafka's defaults, because tools send back all that was described.
fn one_flush(given: &Layer) -> Result<(), String> {
    let Some(policy) = given.get("flush.policy") else { return Ok(()) };
    if kafkas_flush_of(given).is_none_or(|kafkas| Value::Policy(kafkas) == *policy) {
        return Ok(());
    }
    for name in KAFKAS_FLUSH {
        if let Some(Value::Int(value)) = given.get(name)
            && *value != i64::MAX
        {
            return Err(format!(
                "flush.policy {policy} and {name} {value} both set the flush policy: use one"
            ));
        }
    }
    Ok(())
}

/// Formats a setting as `name value (source)`.
fn shown(values: &Values, name: &str) -> String {
    format!("{name} {} ({})", values.get(name), values.source(name).name())
}

/// Returns the first contradiction as an error.
pub(super) fn check_conflicts(
    server: &Layer,
    topic: &Layer,
    values: &Values,
) -> Result<(), String> {
    one_flush(server)?;
    one_flush(topic)?;
    let (low, high) = ("min.compaction.lag.ms", "max.compaction.lag.ms");
    if values.int(low) > values.int(high) {
        let (low, high) = (shown(values, low), shown(values, high));
        return Err(format!("{low} is above {high}: no record could meet both"));
    }
    if values.is_on("remote.acks") && values.tiering_mode() != TieringMode::Copy {
        let disable = "remote.log.copy.disable";
        let other =
            shown(values, if values.is_on(disable) { disable } else { "remote.storage.enable" });
        return Err(format!("{} needs the copy that {other} stops", shown(values, "remote.acks")));
    }
    if !values.is_on("remote.storage.enable") {
        return Ok(());
    }
    for (local, whole) in
        [("local.retention.ms", "retention.ms"), ("local.retention.bytes", "retention.bytes")]
    {
        let (kept_here, kept) = (values.int(local), values.int(whole));
        // A local limit of -2 means "same as the total"; a negative total means "unlimited".
        if kept_here != -2 && kept >= 0 && (kept_here < 0 || kept_here > kept) {
            let (local, whole) = (shown(values, local), shown(values, whole));
            return Err(format!("{local} is above {whole}, of which it is a part"));
        }
    }
    Ok(())
}

/// Rejects a change that tiered storage cannot follow. `has_evicted` is true if some of the topic's
/// records are only in the object store.
pub(super) fn check_tiering_change(
    before: &Values,
    after: &Values,
    has_evicted: bool,
) -> Result<(), String> {
    let (enable, deletes) = ("remote.storage.enable", after.tiering_mode() == TieringMode::Delete);
    if before.is_on(enable) && !after.is_on(enable) && !deletes {
        if before.is_on("remote.acks") {
            return Err(format!(
                "remote.acks has implied the copy: to keep it, also set {enable}=true"
            ));
        }
        return Err(format!(
            "{}: to delete the topic's copies, and the records that are only there, also set \
             remote.log.delete.on.disable=true; to stop copying and keep them, set \
             remote.log.copy.disable=true instead",
            shown(after, enable)
        ));
    }
    if has_evicted && !deletes && after.cleans_by("compact") && !before.cleans_by("compact") {
        return Err(format!(
            "{}: compaction needs all segments on disk, but some are only in the object store; \
             delete their records first, or copy the topic to a new one",
            shown(after, "cleanup.policy")
        ));
    }
    Ok(())
}
