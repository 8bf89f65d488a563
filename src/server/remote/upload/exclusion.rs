//! Decides what becomes of a log that a tick cannot continue, because it is offline, unreadable or
//! halted. The ticks go on without it.
//!
//! Such a log normally leaves the cut, and a successor then keeps it offline. But a log whose acks
//! wait for the bucket *stalls*: it stays in the cut where it is, because its copy has all that was
//! acked or read. While a coordinator's log stalls, so do the transactions in all other logs.

use std::time::{Duration, Instant};

use ringlog_kafka::stored::is_internal_topic;

use super::shared::UploadContext;
use super::tracked::{Identity, Tracked};
use crate::server::remote::host::now;
use crate::server::remote::restore::has_remote_acks;
use crate::server::remote::store::StoreErrorKind;

/// A log that may not stall is halted once its files could not be read this often for their
/// comparison with its copy.
pub(super) const FAILED_CHECKS_MAX: u32 = 4;
/// A read error that outlasts this is no passing one.
pub(super) const READ_ERRORS_LASTING: Duration = Duration::from_secs(2);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(30);

/// Call this after a tick that `began` then. Returns true if a standby could serve a log that
/// stalls because this machine cannot read it.
pub(super) fn on_tick(cx: &UploadContext, log: &Tracked, began: Instant) -> bool {
    let mut failure = log.read_failure.borrow_mut();
    failure.take_if(|failure| failure.is_retry_due(began));
    let lasts = failure.as_mut().is_some_and(|failure| {
        // A failing read may take seconds, in which no tick is written.
        let age = now() - failure.since;
        failure.retry_at.get_or_insert(now() + age.clamp(cx.poll, RETRY_PAUSE_MAX));
        age >= READ_ERRORS_LASTING
    });
    let (head, progress) = (cx.head.borrow(), log.progress.borrow());
    lasts
        || progress.failures() >= FAILED_CHECKS_MAX
            && progress.blocks_ticks(head.journal.tails.get(&log.id.prefix))
}

/// Returns true if the bucket has all that was acked in this log, or for an internal topic all that
/// was acked about topics with `remote.acks`.
pub(super) fn may_stall(cx: &UploadContext, id: &Identity) -> bool {
    if is_internal_topic(&id.topic.name) {
        return cx.topics.borrow().partitions.values().any(|it| it.id.topic.has_remote_acks());
    }
    // Until a tick has had the setting, the bucket may lack acks from before it.
    let head = cx.head.borrow();
    let copied = head.root.topics.iter().find(|topic| topic.name == id.topic.name);
    id.topic.has_remote_acks() && copied.is_some_and(|topic| has_remote_acks(&topic.settings))
}

/// Returns true if no cut can be taken until the log has been compared with its copy.
pub(super) fn blocks_ticks(cx: &UploadContext, partition: &Tracked) -> bool {
    let (head, progress) = (cx.head.borrow(), partition.progress.borrow());
    let is_unreadable = progress.error().is_some_and(|error| error.kind == StoreErrorKind::Local);
    progress.blocks_ticks(head.journal.tails.get(&partition.id.prefix))
        && !(is_unreadable && may_stall(cx, &partition.id))
}
