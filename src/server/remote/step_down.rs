//! Stops a server with `--standby` that has lost the bucket. Its clients stay with a server that
//! still has their connections, so only this sends them to its successor.

use std::sync::mpsc::{SyncSender, TrySendError};
use std::time::Duration;

use super::host::sleep;
use super::role::Resignation;
use super::status::RemoteMonitor;
use crate::shard::mailbox::FromShard;

const MAILBOX_RETRY: Duration = Duration::from_millis(5);

/// Returns once the control thread has been told to stop.
pub(super) async fn step_down(
    monitor: &RemoteMonitor,
    control: &SyncSender<FromShard>,
    resignation: Resignation,
) {
    let reason = resignation.explain(monitor.url());
    if monitor.resign(resignation) {
        tracing::error!("stopping: {reason}");
    }
    while let Err(TrySendError::Full(_)) = control.try_send(FromShard::StopAsked) {
        sleep(MAILBOX_RETRY).await;
    }
}
