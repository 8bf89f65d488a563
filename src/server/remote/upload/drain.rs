//! Copies the rest of the closed logs at a clean shutdown.

use std::rc::Rc;
use std::time::Duration;

use super::progress::Membership;
use super::shared::UploadContext;
use super::survey::survey;
use super::tracked::Tracked;
use crate::policy::tiering::TieringMode;
use crate::server::remote::host::{now, sleep};
use crate::server::remote::status::RemoteState;

/// Logs that are catching up get this long for their sealed segments.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
/// The last tick is given up when no upload has succeeded for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(8);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Fails if records remain that only this server has, and that it should have copied.
pub(super) async fn run(
    cx: &Rc<UploadContext>,
    has_ended: impl Fn() -> bool,
) -> Result<(), String> {
    cx.partitions().iter().for_each(|partition| partition.progress.borrow_mut().end_pause());
    cx.wake_commits.notify_one();
    let (began, store) = (now(), cx.transfers.store());
    let (mut progress_at, mut uploaded) = (began, store.uploaded_bytes());
    let is_hopeless =
        || cx.monitor.is_fenced() || !cx.is_owner() && cx.health().state == RemoteState::Failed;
    while !has_ended() && !is_hopeless() && now() < progress_at + STALL_TIMEOUT {
        if !cx.state.borrow().has_drained() {
            survey(cx, true).await;
            let is_busy = !cx.is_owner() || cx.partitions().iter().any(|it| is_catching_up(it));
            if !is_busy || now() >= began + CATCH_UP_TIMEOUT {
                cx.state.borrow_mut().on_drained();
            }
        }
        sleep(POLL_INTERVAL).await;
        // Before the journal is ours, only attempts to get it are uploaded.
        if std::mem::replace(&mut uploaded, store.uploaded_bytes()) != uploaded && cx.may_upload() {
            progress_at = now();
        }
    }
    survey(cx, false).await;
    let head = cx.head.borrow();
    let pending = |it: &Rc<Tracked>| it.status(head.journal.tails.get(&it.id.prefix));
    let (mut bytes, mut is_halted) = (0, false);
    for partition in cx.partitions() {
        let row = pending(&partition).map(|it| it.row).filter(|it| it.copied_end < it.end);
        let pending_bytes = row.map_or(0, |row| row.pending_bytes);
        bytes += pending_bytes;
        is_halted |= pending_bytes > 0 && partition.is_halted();
    }
    let outlook = if bytes == 0 {
        return Ok(());
    } else if cx.monitor.is_fenced() {
        "Another server has taken over without them. After a start with --standby, `ringlog remote \
         salvage` prints them"
    } else if is_halted {
        "They are on the disk, but a copy is halted: the log says why, and what to do"
    } else {
        "They are safe on the disk, and the next start copies them"
    };
    Err(format!("stopped with {bytes} bytes that are not copied to {}. {outlook}", cx.url))
}

fn is_catching_up(partition: &Tracked) -> bool {
    let progress = partition.progress.borrow();
    let is_working = !progress.is_idle() && !progress.is_halted();
    let is_copied = partition.mode.get() == TieringMode::Copy && partition.view.borrow().is_some();
    is_copied && is_working && progress.membership() != Membership::Inside
}
