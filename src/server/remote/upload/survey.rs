//! Surveys the logs once a tick: starts their jobs, enforces `--remote-lag-max`, and publishes the
//! status. It never waits for the store, so a hung request shows as a growing lag.

use std::rc::Rc;

use ringlog_kafka::stored::is_internal_topic;

use super::job;
use super::shared::UploadContext;
use super::tracked::Tracked;
use crate::policy::tiering::TieringMode;
use crate::server::remote::host::{now, sleep};
use crate::shard::upload::LogOrder;

pub(super) async fn run(cx: Rc<UploadContext>) {
    let mut due_at = now();
    while !cx.link.is_closed() {
        let are_tails_due = now() >= due_at;
        if are_tails_due {
            due_at = now() + cx.interval;
        }
        cx.refresh().await;
        survey(&cx, are_tails_due).await;
        sleep(cx.tick.min(due_at.saturating_duration_since(now()))).await;
    }
}

pub(super) async fn survey(cx: &Rc<UploadContext>, are_tails_due: bool) {
    let partitions = cx.partitions();
    let wanted = partitions.iter().filter(|partition| {
        let progress = partition.progress.borrow();
        progress.mode != TieringMode::Keep || progress.committed.is_some()
    });
    let logs = wanted.map(|one| (one.id.entry.shard, one.id.entry.handle)).collect();
    let views = cx.link.survey(logs).await;
    for partition in &partitions {
        let view = views.get(&partition.id.entry.handle).cloned();
        let mut progress = partition.progress.borrow_mut();
        if let Some(view) = view.as_ref().filter(|_| are_tails_due) {
            let is_copied = partition.id.mode(view.state.mode) == TieringMode::Copy;
            progress.due_end = is_copied.then_some(view.state.staged_end);
        }
        progress.view = view;
        drop(progress);
        throttle(cx, partition);
        if cx.may_upload() {
            job::start_if_due(cx, partition);
        }
    }
    cx.publish();
}

/// The internal topics are exempt, so that consumers continue and transactions end during an
/// outage.
fn throttle(cx: &UploadContext, partition: &Tracked) {
    let mut progress = partition.progress.borrow_mut();
    let view = progress.view.as_ref().filter(|view| view.state.mode == TieringMode::Copy);
    let is_late = view.zip(cx.lag_max).is_some_and(|(view, most)| view.lag > most)
        && !is_internal_topic(&partition.id.topic.name);
    if std::mem::replace(&mut progress.is_throttled, is_late) != is_late {
        cx.link.order(&partition.id.entry, LogOrder::Throttle(is_late));
    }
}
