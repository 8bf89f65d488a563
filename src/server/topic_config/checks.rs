//! Rejects contradictory topic settings. The message gives both names, values and sources.

use super::effective::Values;
use crate::policy::tiering::TieringMode;

/// Formats a setting as `name value (source)`.
fn shown(values: &Values, name: &str) -> String {
    format!("{name} {} ({})", values.get(name), values.source(name).name())
}

/// Returns the first contradiction as an error.
pub(super) fn check_conflicts(values: &Values) -> Result<(), String> {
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
