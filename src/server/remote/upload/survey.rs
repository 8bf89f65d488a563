//! Surveys the logs regularly: starts their jobs, and publishes the status. It never waits for the
//! store, so a hung request shows as a growing lag.

use std::rc::Rc;

use super::exclusion::blocks_ticks;
use super::shared::UploadContext;
use super::{catch_up, job};
use crate::policy::tiering::TieringMode;
use crate::server::remote::host::{now, sleep};

pub(super) async fn run(cx: Rc<UploadContext>) {
    let mut due_at = now();
    while !cx.link.is_closed() {
        let are_rewrites_due = now() >= due_at;
        if are_rewrites_due {
            due_at = now() + cx.interval;
        }
        if cx.refresh().await && cx.state.borrow().journaled() != Some(cx.topics.borrow().revision)
        {
            cx.link.signal().request_tick();
        }
        survey(&cx, are_rewrites_due).await;
        sleep(cx.survey_pause().min(due_at.saturating_duration_since(now()))).await;
    }
}

pub(super) async fn survey(cx: &Rc<UploadContext>, are_rewrites_due: bool) {
    let partitions = cx.partitions();
    let wanted = partitions.iter().filter(|partition| {
        partition.mode.get() != TieringMode::Keep
            || partition.progress.borrow().committed().is_some()
            || cx.head.borrow().journal.tails.contains_key(&partition.id.prefix)
    });
    let logs = wanted.map(|one| (one.id.entry.shard, one.id.entry.handle)).collect();
    let views = cx.link.survey(logs).await;
    // The first tick waits for the logs' checks, whose reads would queue behind whole segments.
    let are_checked = cx.is_owner() && !partitions.iter().any(|it| blocks_ticks(cx, it));
    for partition in &partitions {
        let view = views.get(&partition.id.entry.handle).cloned();
        view.iter().for_each(|view| catch_up::step(cx, partition, view));
        partition.view.replace(view);
        if are_checked && cx.may_upload() {
            job::start_if_due(cx, partition, are_rewrites_due);
        } else if are_checked && cx.state.borrow().do_commits_succeed() {
            job::stage_expiry(cx, partition);
        }
    }
    cx.publish();
}
