//! Stops a server with `--standby` that has seen its successor, so that it can become the standby.

use std::sync::mpsc::{SyncSender, TrySendError};
use std::time::Duration;

use super::host::sleep;
use super::status::RemoteMonitor;
use crate::messages::{ToControl, ToDispatcher};

const MAILBOX_RETRY: Duration = Duration::from_millis(5);

/// Returns once the control thread has been told to stop.
pub(super) async fn step_down(monitor: &RemoteMonitor, control: &SyncSender<ToDispatcher>) {
    if monitor.resign() {
        tracing::error!("stopping: another server has taken {} over", monitor.url());
    }
    while let Err(TrySendError::Full(_)) = control.try_send(ToControl::StopAsked.into()) {
        sleep(MAILBOX_RETRY).await;
    }
}
