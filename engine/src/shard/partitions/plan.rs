//! Drives the logs: submits the operations that each plans, delivers their completions, and
//! collects the acks.

use super::Closing;
use super::free_space::SpaceChange;
use super::prefetch::prefetch_next;
use super::{LogEvents, OpenPartition, Partitions};
use crate::io::drive_budget::QUANTUM_BYTES;
use crate::io::{Completion, Errno, Io, Op, Outcome, WriteHow};
use crate::log::{LocalTag, PartitionState};
use crate::messages::ToControl;
use crate::shard::context::Context;
use crate::shard::disk::{LogOp, is_flush};
use crate::shard::work::{WorkBudget, cost};
use crate::types::Micros;

/// The control thread is told of a full disk at most this often.
const DISK_FULL_REPORT_INTERVAL: Micros = Micros(1_000_000);
/// Most partitions that one iteration examines for files to close.
const FILE_VISITS_MAX: usize = 1024;

impl Partitions {
    /// Handles the completion of a log's operation.
    pub fn on_log_done<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slot: u32,
        local: LocalTag,
        done: Completion,
    ) {
        let now = cx.events.now();
        cx.disk.on_done(self.drive_in(slot), &done.op, now);
        self.deliver(LogOp { slot, local, op: done.op }, done.result, now);
    }

    /// Handles the completion of a syncfs(2), which completes the flushes of many logs.
    pub fn on_syncfs<I: Io>(&mut self, cx: &mut Context<'_, I>, drive: u16, error: Option<Errno>) {
        let now = cx.events.now();
        let deliver = |flush| self.deliver(flush, Ok(Outcome::Nothing), now);
        cx.disk.on_syncfs(cx.events, drive.into(), error, deliver);
    }

    /// Handles the completion of a journal commit.
    pub fn on_commit_done<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        journal: u16,
        done: Completion,
    ) {
        self.journals.committed(cx, &mut self.slots, journal, done);
        self.schedule_journaled();
    }

    /// Handles the completion of an operation on a journal's files.
    pub fn on_journal_file_done<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        journal: u16,
        done: Completion,
    ) {
        self.journals.file_done(cx, journal, done);
    }

    /// Schedules the partitions that the journals have given work.
    fn schedule_journaled(&mut self) {
        while let Some(slot) = self.journals.next_changed() {
            self.schedule_visit(slot);
        }
    }

    pub(super) fn deliver(
        &mut self,
        LogOp { slot, local, op }: LogOp,
        result: Result<Outcome, Errno>,
        now: Micros,
    ) {
        if result.as_ref().is_err_and(|errno| errno.is_resource_limit()) {
            self.stopping.note_shortage();
        }
        let Some(partition) = self.get(slot) else { return };
        partition.on_done(local, op, result, now);
        self.schedule(slot);
    }

    pub fn has_work(&self) -> bool {
        self.scheduler.scheduled() > 0 || self.memory.is_checking()
    }

    /// The earliest deadline of any log or journal, or of the bounds on their memory.
    pub fn next_deadline(&self) -> Micros {
        self.scheduler
            .next_deadline()
            .min(self.journals.next_deadline())
            .min(self.memory.next_deadline())
    }

    /// Schedules the partitions whose deadline has passed, up to one quota of work.
    #[inline]
    pub fn schedule_due(&mut self, now: Micros, work: &mut WorkBudget) {
        let before = work.spent();
        while let Some(slot) = self.scheduler.pop_due(now) {
            self.schedule(slot);
            work.charge(cost::TIMER);
            if work.spent() - before >= work.quota() {
                break;
            }
        }
    }

    /// Plans every scheduled partition, and submits the resulting operations.
    pub fn plan_scheduled<I: Io>(&mut self, cx: &mut Context<'_, I>, log_events: &mut LogEvents) {
        self.bound_open_files(cx.config.files_max);
        let (now, wall) = (cx.events.now(), cx.events.wall());
        self.memory.check(
            &mut self.slots,
            &mut self.totals,
            &mut self.scheduler,
            cx.metrics,
            now,
            wall,
        );
        let lacks_descriptors = self.has_too_many_files(cx.config.files_max);
        self.free_space.check_if_due(cx.events.io(), now, self.scheduler.scheduled() > 0);
        cx.disk.submit_held(cx.events, |slot| {
            self.slots[slot as usize].as_ref().expect("its operation keeps it open").as_op_owner()
        });
        // Those that are scheduled meanwhile wait for the next iteration, which does not sleep.
        for _ in 0..self.scheduler.scheduled() {
            let Some(slot) = self.scheduler.pop_scheduled() else { break };
            prefetch_next(&self.slots, self.scheduler.upcoming());
            self.plan_one(cx, slot, lacks_descriptors, log_events);
        }
        if let Some(change) = self.free_space.take_change() {
            self.on_space_change(cx, change);
        }
        self.journals.plan(cx, &mut self.slots, &self.free_space, lacks_descriptors);
        self.schedule_journaled();
        self.submit_stop_flushes(cx);
        cx.disk.submit_queued(cx.events, cx.metrics);
    }

    fn plan_one<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slot: u32,
        lacks_descriptors: bool,
        log_events: &mut LogEvents,
    ) {
        let (now, wall) = (cx.events.now(), cx.events.wall());
        let Some(partition) = self.slots.get_mut(slot as usize).and_then(Option::as_mut) else {
            return;
        };
        partition.retain_if_due(now, wall, cx.config.retention_interval);
        partition.check_link(cx, now);
        if self.free_space.has_change() {
            partition.log_mut().set_space_low(self.free_space.is_low(self.free_space.dir_of(slot)));
        }
        self.journals.before_plan(cx, partition, slot, &self.free_space, lacks_descriptors);
        let skips_plan = partition.log_mut().skip_plan(now);
        if !skips_plan {
            partition.plan(now, &mut self.ops);
        }
        self.journals.after_plan(partition, slot, now);
        partition.log_mut().drain_acks(&mut self.acks);
        if partition.diverts_acks() {
            self.uploads.divert_acks(partition, &mut self.acks, &mut log_events.uncopied);
        }
        let log_start = partition.log().log_start();
        log_events.acks.extend(self.acks.drain(..).map(|ack| (ack, log_start)));
        if skips_plan {
            if self.watchers[slot as usize].notify_if_changed(partition, &mut log_events.woken) {
                partition.publish_commit();
            }
            return;
        }
        self.submit_planned(cx, slot);
        self.report(cx, slot, log_events);
        // A plan may leave work that no completion will trigger.
        self.schedule_if_work(slot);
        self.begin_reopen(cx, slot);
        self.step_closing(cx, slot, log_events);
    }

    /// Submits the operations of the log that was just planned.
    #[inline]
    fn submit_planned<I: Io>(&mut self, cx: &mut Context<'_, I>, slot: u32) {
        let Some(partition) = self.slots[slot as usize].as_mut().filter(|_| !self.ops.is_empty())
        else {
            return;
        };
        if matches!(partition.closing(), Closing::Deleted | Closing::Stop) {
            cx.disk.keep_open(self.ops.take_still_read(), cx.events.now());
        }
        cx.disk.count(partition.drive(), &self.ops.take_transfers());
        let (now, mut needless) = (cx.events.now(), Vec::new());
        for (local, mut op) in self.ops.drain() {
            move_to_worker_if_slow(cx, partition, &mut op);
            if let Op::Allocate { len, .. } = op {
                self.free_space.take(slot, len, now);
            }
            let op = LogOp { slot, local, op };
            // The topic's deletion is durable, so no start will read these files.
            if partition.closing() == Closing::Deleted && is_flush(&op.op) {
                needless.push(op);
            } else if let Some(op) = cx.disk.submit(cx.events, partition.as_op_owner(), op) {
                needless.push(op);
            }
        }
        for op in needless {
            self.deliver(op, Ok(Outcome::Nothing), now);
        }
    }

    /// Closes the files of the least recently used partitions while too many are open.
    fn bound_open_files(&mut self, files_max: usize) {
        let mut visits = FILE_VISITS_MAX.min(2 * self.slots.len());
        while self.has_too_many_files(files_max) && visits > 0 {
            visits -= 1;
            let Some(slot) = self.open_files.visit_next() else { continue };
            let Some(partition) = &mut self.slots[slot as usize] else { continue };
            let log = partition.log_mut();
            if !log.close_idle() {
                log.close_sealed(0);
            }
            self.open_files.count(slot, log.files_in_use());
            self.schedule(slot);
        }
    }

    /// Reports the results of a plan, then queues the next deadline, which the report may move.
    fn report<I: Io>(&mut self, cx: &mut Context<'_, I>, slot: u32, log_events: &mut LogEvents) {
        let Some(partition) = &mut self.slots[slot as usize] else { return };
        partition.report(cx);
        self.watchers[slot as usize].notify_if_changed(partition, &mut log_events.woken);
        self.scheduler.set_deadlines(slot, partition.next_deadline(), partition.retain_at());
        if *partition.log().state() == PartitionState::NoSpace {
            self.free_space.note_refusal(slot, cx.events.now());
            self.report_disk_full(cx);
        }
    }

    /// Tells the logs whether they may preallocate. Idle shards hold space too, and learn of a
    /// filling disk from the control thread.
    #[cold]
    fn on_space_change<I: Io>(&mut self, cx: &mut Context<'_, I>, change: SpaceChange) {
        for slot in self.slots_in_use() {
            let is_low = self.free_space.is_low(self.free_space.dir_of(slot));
            self.get(slot).into_iter().for_each(|one| one.log_mut().set_space_low(is_low));
            self.schedule_if_work(slot);
        }
        if change == SpaceChange::Filled {
            self.report_disk_full(cx);
        }
    }

    /// Asks the control thread to free disk space.
    pub(super) fn report_disk_full<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        let now = cx.events.now();
        if now >= self.report_disk_full_at {
            self.report_disk_full_at = now.plus(DISK_FULL_REPORT_INTERVAL);
            cx.control.send(ToControl::LacksSpace);
        }
    }
}

/// Takes a write off the shard's thread if it would hold up other clients there.
#[inline]
fn move_to_worker_if_slow<I: Io>(
    cx: &mut Context<'_, I>,
    partition: &mut OpenPartition,
    op: &mut Op,
) {
    let Op::Write { file, pos, bufs, how: how @ WriteHow::Plain } = op else { return };
    let now = cx.events.now();
    if cx.config.writes_on_workers || cx.disk.has_slow_writes(partition.drive(), now) {
        return *how = WriteHow::Ahead;
    }
    // The kernel reads an uncached page before it writes a part of it.
    let is_cold =
        partition.writes_after_pause(now) && *pos > 0 && !cx.events.is_resident(*file, *pos - 1, 1);
    // Allocating the pages of a bulk write can take milliseconds.
    let is_bulk = bufs.len() as u64 >= QUANTUM_BYTES && !partition.log().config().direct;
    if is_cold || is_bulk && cx.disk.is_budgeted(partition.drive(), now) {
        *how = WriteHow::Ahead;
    }
}
