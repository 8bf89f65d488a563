//! Deletes the objects that no committed root needs, after a grace period for those who still read
//! an earlier one. It has its own task, so a slow listing delays neither ticks nor commits.

use std::rc::Rc;
use std::time::Duration;

use super::garbage::KEYS_MAX;
use super::run_state::Health;
use super::shared::UploadContext;
use crate::format::remote::JOURNAL_DIR;
use crate::server::remote::commit::is_probe_key;
use crate::server::remote::host::{now, sleep};
use crate::server::remote::store::{StoreError, StoreErrorKind};

/// The grace period in intervals, and its limit.
const GRACE_INTERVALS: u32 = 3;
const GRACE_MAX: Duration = Duration::from_secs(600);
/// The journal is listed once in a grace period for each of this many objects that it has.
const OBJECTS_PER_GRACE: usize = 100;
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);

pub(super) async fn run(cx: Rc<UploadContext>) {
    let (store, grace) = (cx.transfers.store(), GRACE_MAX.min(cx.interval * GRACE_INTERVALS));
    let (mut keys, mut needed, mut failures) = (Vec::new(), None, 0u32);
    let (mut list_at, mut sweep_at, mut probes) = (now(), now(), Vec::new());
    loop {
        keys.append(&mut cx.garbage.borrow_mut().dropped);
        keys.truncate(KEYS_MAX);
        needed = cx.garbage.borrow_mut().needed.take().or(needed);
        sleep(GRACE_MAX.min(grace * (1 << failures.min(4)))).await;
        // A full bucket refuses ticks, and only deletions end that.
        if !cx.state.borrow().do_commits_succeed() {
            continue;
        }
        let pass = async {
            if let Some(ticks) = needed.as_ref().filter(|_| now() >= list_at) {
                let listed = store.list(JOURNAL_DIR).await?;
                list_at = now() + GRACE_MAX.min(grace * (listed.len() / OBJECTS_PER_GRACE) as u32);
                let unused = listed.into_iter().filter(|object| ticks.is_garbage(object));
                store.delete(unused.map(|object| object.key).collect()).await?;
                needed = None;
            }
            store.delete(keys.clone()).await?;
            keys.clear();
            if now() >= sweep_at {
                let listed = store.list("").await?.into_iter().map(|object| object.key);
                // A standby's probe may still be running, and a deletion would falsify it.
                let (new, mut listed): (Vec<_>, Vec<_>) = listed.partition(|key| is_probe_key(key));
                listed.extend(std::mem::replace(&mut probes, new));
                cx.garbage.borrow_mut().listed = Some(listed);
                sweep_at = now() + SWEEP_INTERVAL;
            }
            Ok(())
        };
        let result = pass.await;
        report(&cx, result.as_ref().err(), failures);
        failures = if result.is_ok() { 0 } else { failures.saturating_add(1) };
    }
}

/// Only a denial shows in the status. Any other error passes, or stops the ticks too.
fn report(cx: &UploadContext, error: Option<&StoreError>, failures: u32) {
    let text =
        |error| format!("unused objects stay in {}, as deleting them fails: {error}", cx.url);
    if let Some(error) = error.filter(|_| failures == 0) {
        tracing::warn!("{}", text(error));
    }
    let denial = error.filter(|error| error.kind == StoreErrorKind::Denied);
    let health = denial.map_or(Health::OK, |it| Health { error: text(it), ..Health::of(it) });
    cx.state.borrow_mut().on_deletion_attempt(health);
}
