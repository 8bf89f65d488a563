//! Stops a server with `--standby` that has lost the bucket. Its clients stay with a server that
//! still answers, so only this sends them to its successor.

use std::rc::Rc;
use std::time::Duration;

use super::shared::UploadContext;
use crate::server::remote::host::{now, sleep, timeout};
use crate::server::remote::status::RemoteState;

/// Returns the reason, once the control thread has been told to stop.
pub(super) async fn run(cx: Rc<UploadContext>, silence_max: Option<Duration>) -> String {
    let (mut last, mut written_at) = (0, now());
    let reason = loop {
        if cx.monitor.is_fenced() {
            break format!("another server has taken {} over", cx.url);
        }
        let is_recovering = cx.topics.borrow().revision.topics == 0;
        // A start needs many requests before its first tick.
        let progress = match cx.is_owner() {
            true => cx.state.borrow().writes(),
            false if cx.health().state == RemoteState::Starting => {
                cx.monitor.counters().rows().map(|row| row.bytes).sum()
            }
            false => last,
        };
        if std::mem::replace(&mut last, progress) != progress || is_recovering {
            written_at = now();
        } else if silence_max.is_some_and(|most| now() > written_at + most) {
            break format!(
                "nothing was written to {} for --standby-after, so a standby may have taken over",
                cx.url
            );
        }
        timeout(cx.poll, cx.wake_step_down.notified()).await;
    };
    tracing::error!("stopping: {reason}");
    while !cx.link.stop_server() {
        sleep(cx.poll / 8).await;
    }
    format!("{reason}. Start this server again: it becomes the standby if it has been replaced")
}
