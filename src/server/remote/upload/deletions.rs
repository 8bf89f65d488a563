//! Deletes the objects that no committed root needs, after a grace period for those who still read
//! an earlier one. It has its own task, so a slow listing delays neither ticks nor commits.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::{Duration, Instant};

use super::garbage::{KEYS_MAX, NeededTicks};
use super::run_state::Health;
use super::shared::UploadContext;
use super::tracked::Tracked;
use crate::format::remote::{JOURNAL_DIR, Manifest};
use crate::server::remote::commit::is_probe_key;
use crate::server::remote::host::{now, sleep};
use crate::server::remote::store::{StoreError, StoreErrorKind};

/// The grace period in intervals, and its limit.
const GRACE_INTERVALS: u32 = 3;
const GRACE_MAX: Duration = Duration::from_secs(600);
/// The journal is listed once in a grace period for each of this many objects that it has.
const OBJECTS_PER_GRACE: usize = 100;
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
/// An error that may pass shows in the status after this many failures before it.
const QUIET_FAILURES_MAX: u32 = 2;

struct Deletions<'a> {
    cx: &'a UploadContext,
    grace: Duration,
    /// The keys that may be deleted after the next pause.
    keys: BTreeSet<String>,
    needed: Option<NeededTicks>,
    list_at: Instant,
    sweep_at: Instant,
    /// The keys of probes in the last sweep's listing.
    probes: Vec<String>,
    /// The partitions whose copies the last sweep did not know yet.
    unswept: Vec<Rc<Tracked>>,
}

pub(super) async fn run(cx: Rc<UploadContext>) {
    let grace = GRACE_MAX.min(cx.interval * GRACE_INTERVALS);
    let (keys, needed, probes, unswept) = Default::default();
    let (list_at, sweep_at, mut failures) = (now(), now(), 0u32);
    let mut it = Deletions { cx: &cx, grace, keys, needed, list_at, sweep_at, probes, unswept };
    loop {
        let dropped = std::mem::take(&mut cx.garbage.borrow_mut().dropped);
        it.keys.extend(dropped.into_iter().take(KEYS_MAX.saturating_sub(it.keys.len())));
        it.needed = cx.garbage.borrow_mut().needed.take().or(it.needed.take());
        sleep(GRACE_MAX.min(grace * (1 << failures.min(4)))).await;
        // A full bucket refuses ticks, and only deletions end that.
        if !cx.state.borrow().do_commits_succeed() {
            continue;
        }
        // No step depends on the success of another.
        let listed = it.list_journal().await;
        let deleted = cx.transfers.store().delete(&mut it.keys).await;
        let result = listed.and(deleted).and(it.sweep().await);
        report(&cx, result.as_ref().err(), failures);
        failures = if result.is_ok() { 0 } else { failures.saturating_add(1) };
    }
}

impl Deletions<'_> {
    async fn list_journal(&mut self) -> Result<(), StoreError> {
        let Some(ticks) = self.needed.as_ref().filter(|_| now() >= self.list_at) else {
            return Ok(());
        };
        let listed = self.cx.transfers.store().list(JOURNAL_DIR).await?;
        let pause = self.grace * (listed.len() / OBJECTS_PER_GRACE) as u32;
        let unused = listed.into_iter().filter(|object| ticks.is_garbage(object));
        self.keys.extend(unused.map(|object| object.key));
        (self.list_at, self.needed) = (now() + GRACE_MAX.min(pause), None);
        Ok(())
    }

    /// Lists the whole prefix, to find the objects that nothing names, and those that are missing.
    async fn sweep(&mut self) -> Result<(), StoreError> {
        if now() < self.sweep_at && self.unswept.iter().all(|it| it.committed().is_none()) {
            return Ok(());
        }
        // Only this task deletes, so all that is committed before the listing must be in it.
        let (mut copies, mut unswept) = (Vec::new(), Vec::new());
        for partition in self.cx.partitions() {
            if let Some(copy) = partition.committed() {
                copies.push((copy, partition));
            } else if !partition.progress.borrow().was_settled() {
                unswept.push(partition);
            }
        }
        let listed = self.cx.transfers.store().list("").await?;
        let present = BTreeSet::from_iter(listed.iter().map(|object| object.key.as_str()));
        copies.iter().for_each(|(copy, partition)| note_missing(partition, copy, &present));
        // A standby's probe may still be running, and a deletion would falsify it.
        let keys = listed.into_iter().map(|object| object.key);
        let (new, mut keys): (Vec<_>, Vec<_>) = keys.partition(|key| is_probe_key(key));
        keys.extend(std::mem::replace(&mut self.probes, new));
        self.cx.garbage.borrow_mut().listed = Some(keys);
        (self.sweep_at, self.unswept) = (now() + SWEEP_INTERVAL, unswept);
        Ok(())
    }
}

/// Marks the segments that the bucket has lost. The next job uploads those that the disk has.
fn note_missing(partition: &Tracked, copy: &Manifest, present: &BTreeSet<&str>) {
    let id = &partition.id;
    let missing =
        Vec::from_iter(copy.segments.iter().filter(|it| !it.is_listed(&id.prefix, present)));
    if let Some(first) = missing.first() {
        tracing::error!(
            "{}-{}: the bucket has lost objects of {} segments, from offset {} on. Those that are \
             still on the disk are uploaded again; check its lifecycle rules, and run `ringlog \
             remote verify`",
            id.topic.name,
            id.entry.index,
            missing.len(),
            first.base
        );
    }
    id.missing.replace(missing.iter().map(|segment| segment.upload).collect());
}

fn report(cx: &UploadContext, error: Option<&StoreError>, failures: u32) {
    let text =
        |error| format!("unused objects stay in {}, as deleting them fails: {error}", cx.url);
    if let Some(error) = error.filter(|_| failures == 0) {
        tracing::warn!("{}", text(error));
    }
    let lasting =
        error.filter(|it| it.kind == StoreErrorKind::Denied || failures >= QUIET_FAILURES_MAX);
    let health = lasting.map_or(Health::OK, |it| Health { error: text(it), ..Health::of(it) });
    cx.state.borrow_mut().on_deletion_attempt(health);
}
