//! Surveys the logs regularly: starts their jobs, enforces `--remote-lag-max`, and publishes the
//! status. It never waits for the store, so a hung request shows as a growing lag.

use std::rc::Rc;

use ringlog_kafka::stored::is_internal_topic;

use super::shared::UploadContext;
use super::tracked::Tracked;
use super::{catch_up, job};
use crate::policy::tiering::TieringMode;
use crate::server::remote::host::{now, sleep};
use crate::shard::upload::LogOrder;

pub(super) async fn run(cx: Rc<UploadContext>) {
    let mut due_at = now();
    while !cx.link.is_closed() {
        let are_rewrites_due = now() >= due_at;
        if are_rewrites_due {
            due_at = now() + cx.interval;
        }
        if cx.refresh().await && cx.journaled_revision.get() != Some(cx.topics.borrow().revision) {
            cx.link.signal().request_tick();
        }
        survey(&cx, are_rewrites_due).await;
        sleep(cx.poll.min(due_at.saturating_duration_since(now()))).await;
    }
}

pub(super) async fn survey(cx: &Rc<UploadContext>, are_rewrites_due: bool) {
    let partitions = cx.partitions();
    let wanted = partitions.iter().filter(|partition| {
        let progress = partition.progress.borrow();
        progress.mode != TieringMode::Keep
            || progress.committed.is_some()
            || cx.head.borrow().journal.tails.contains_key(&partition.id.prefix)
    });
    let logs = wanted.map(|one| (one.id.entry.shard, one.id.entry.handle)).collect();
    let views = cx.link.survey(logs).await;
    for partition in &partitions {
        let view = views.get(&partition.id.entry.handle).cloned();
        view.iter().for_each(|view| catch_up::step(cx, partition, view));
        partition.progress.borrow_mut().view = view;
        throttle(cx, partition);
        if cx.may_upload() {
            job::start_if_due(cx, partition, are_rewrites_due);
        }
    }
    cx.publish();
}

/// The internal topics are exempt, so that consumers continue and transactions end during an
/// outage.
fn throttle(cx: &UploadContext, partition: &Tracked) {
    let mut progress = partition.progress.borrow_mut();
    let view = progress.view.as_ref().filter(|view| view.state.mode == TieringMode::Copy);
    // The bound must still hold just before the next survey, which may be late.
    let is_late =
        view.zip(cx.lag_max).is_some_and(|(view, most)| view.lag + cx.poll * 3 / 2 > most)
            && !is_internal_topic(&partition.id.topic.name);
    if std::mem::replace(&mut progress.is_throttled, is_late) != is_late {
        cx.link.order(&partition.id.entry, LogOrder::Throttle(is_late));
    }
}
