//! Decides whether the ticks may continue without a log that is offline or unreadable.

use ringlog_kafka::stored::is_internal_topic;

use super::progress::CopyProgress;
use super::shared::UploadContext;
use super::tracked::Identity;
use crate::server::remote::store::{StoreError, StoreErrorKind};

/// Ticks wait until a log has been compared with its copy. One whose files cannot be read this
/// often is halted, if they may continue without it.
pub(super) const FAILED_CHECKS_MAX: u32 = 4;
const STAYS_AT_CUT: &str = "so the bucket stays at its last consistent cut. Fail over, or repair \
    it and restart; to continue without it, set remote.acks=false on all topics";

/// Fails if a tick without this log could tear a transaction that has remote acks.
pub(super) fn allow_exclusion(cx: &UploadContext, id: &Identity) -> Result<(), StoreError> {
    let is_needed = id.topic.has_remote_acks()
        || is_internal_topic(&id.topic.name)
            && cx.partitions().iter().any(|it| it.id.topic.has_remote_acks());
    if !is_needed {
        return Ok(());
    }
    let why = format!("{}-{} is offline, {STAYS_AT_CUT}", id.topic.name, id.entry.index);
    Err(StoreError::new(StoreErrorKind::Local, why))
}

/// Returns the error of a log that is still not compared, because the ticks need it.
pub(super) fn unreadable_at_start(progress: &CopyProgress) -> Option<StoreError> {
    let error = progress.error().filter(|error| error.kind == StoreErrorKind::Local)?;
    (progress.failures() > FAILED_CHECKS_MAX)
        .then(|| StoreError::new(StoreErrorKind::Local, format!("{error}, {STAYS_AT_CUT}")))
}
