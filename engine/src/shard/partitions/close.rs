//! Closes partitions: for a deleted topic, a failed data directory, or a shutdown.
//!
//! A log closes over several iterations: it flushes, writes its indexes and closes its files.

use std::sync::Arc;

use super::watchers::Watchers;
use super::{Closing, LogEvents, OpenPartition, Partitions, handle_index};
use crate::io::{Errno, Io, Outcome};
use crate::messages::{Closed, ToControl};
use crate::shard::context::Context;
use crate::types::{Handle, Micros};

/// Most partitions that a shutdown closes concurrently, file descriptors permitting.
const CLOSED_AT_ONCE: usize = 64;
/// The same if they share their flushes.
const CLOSED_TOGETHER: usize = 1024;

/// A shutdown is stuck after this many checks in a row without progress or a wait for the disk.
const STALLS_MAX: u32 = 10;

/// The progress of a shutdown.
#[derive(Debug, Default)]
pub(super) struct Stopping {
    has_begun: bool,
    /// Slots of partitions that are still to be closed.
    left: Vec<u32>,
    /// Slots of the partitions that are being closed.
    closing: Vec<u32>,
    /// Since the last check, an operation has failed for lack of descriptors or memory.
    has_shortage: bool,
    stalls: u32,
}

impl Stopping {
    pub fn note_shortage(&mut self) {
        self.has_shortage = true;
    }
}

impl Partitions {
    /// Closes the partition of a deleted topic. Requests no longer find it.
    pub fn delete<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        handle: Handle,
        log_events: &mut LogEvents,
    ) {
        self.offline.remove(&handle);
        let Some(slot) = self.find(handle) else {
            cx.control.send(ToControl::Dropped(handle));
            return;
        };
        if let Some(partition) = self.get(slot) {
            partition.close(Closing::Deleted, cx.events.now());
        }
        self.watchers[slot as usize].notify(&mut log_events.woken);
        self.schedule(slot);
    }

    /// Closes a partition whose data directory failed, without further writes. Its pending and
    /// future requests fail with `why`.
    pub fn take_offline(&mut self, handle: Handle, why: Arc<str>, now: Micros) {
        self.offline.insert(handle, why);
        let Some(slot) = self.find(handle) else { return };
        if let Some(partition) = self.get(slot) {
            if partition.closing() == Closing::Stop {
                return;
            }
            partition.close(Closing::Offline, now);
        }
        self.schedule(slot);
    }

    /// Begins to close every partition: each flushes and trims its log.
    pub fn stop<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        self.journals.stop();
        cx.disk.begin_stop(self.count());
        (self.stopping.has_begun, self.stopping.left) = (true, self.slots_in_use());
        for slot in self.slots_in_use() {
            self.schedule(slot);
        }
        self.close_more(cx);
    }

    #[inline]
    pub(super) fn submit_stop_flushes<I: Io>(&self, cx: &mut Context<'_, I>) {
        let is_working =
            |slot: &u32| self.slots[*slot as usize].iter().any(OpenPartition::is_working);
        let working = self.stopping.closing.iter().copied().filter(is_working);
        cx.disk.submit_stop_flushes(cx.events, working, |slot| self.drive_in(slot));
    }

    /// Handles the completion of a shutdown's syncfs(2).
    pub fn on_stop_syncfs<I: Io>(&mut self, cx: &mut Context<'_, I>, error: Option<Errno>) {
        for flush in cx.disk.on_stop_syncfs(cx.events, error, |slot| self.drive_in(slot)) {
            cx.metrics.count(|sum| sum.flushes_together += 1);
            self.deliver(flush, Ok(Outcome::Nothing), cx.events.now());
        }
    }

    /// Closes a new partition if the shutdown has overtaken the creation of its topic.
    pub(super) fn close_if_stopping<I: Io>(&mut self, cx: &Context<'_, I>, slot: u32) {
        if self.stopping.has_begun {
            self.stopping.left.push(slot);
            self.close_more(cx);
        }
    }

    /// Closes a few logs at a time, because closing opens files.
    fn close_more<I: Io>(&mut self, cx: &Context<'_, I>) {
        let at_once = if cx.disk.shares_stop_flushes() { CLOSED_TOGETHER } else { CLOSED_AT_ONCE };
        let at_once = at_once.min(cx.config.files_max / 2).max(1);
        while self.stopping.closing.len() < at_once
            && let Some(slot) = self.stopping.left.pop()
        {
            if !self.stopping.closing.contains(&slot)
                && let Some(partition) = self.get(slot)
            {
                partition.close(Closing::Stop, cx.events.now());
                self.stopping.closing.push(slot);
                self.schedule(slot);
            }
        }
    }

    /// Finishes the closing of a partition, once its log is closed and has no I/O in flight.
    pub(super) fn step_closing<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slot: u32,
        log_events: &mut LogEvents,
    ) {
        let Some(partition) = self.get(slot) else { return };
        if !partition.is_closed() {
            return;
        }
        let (handle, clean) = (partition.handle(), partition.log().closed_clean());
        match partition.closing() {
            Closing::No => {}
            Closing::Reopen => self.reopen(cx, slot, log_events),
            Closing::Offline => self.finish_offline(slot, handle, log_events),
            Closing::Deleted => {
                self.slots[slot as usize].iter_mut().for_each(|one| self.journals.forget(one));
                self.remove(slot, handle);
                self.offline.remove(&handle);
                cx.control.send(ToControl::Dropped(handle));
            }
            Closing::Stop => {
                let (partition, now) = (&self.slots[slot as usize], cx.events.now());
                partition.iter().for_each(|one| self.uploads.report_closed(one, now));
                self.remove(slot, handle);
                self.closed.push(Closed { handle, clean });
            }
        }
        // A partition that the shutdown began to close may have been deleted since.
        if self.stopping.has_begun {
            self.stopping.closing.retain(|other| *other != slot);
            self.stopping.stalls = 0;
            self.close_more(cx);
        }
    }

    fn finish_offline(&mut self, slot: u32, handle: Handle, log_events: &mut LogEvents) {
        let Some(partition) = self.get(slot) else { return };
        partition.spec().gauges.set_offline();
        self.watchers[slot as usize].notify(&mut log_events.woken);
        self.remove(slot, handle);
        let why = self.offline.get(&handle).map_or("offline".into(), Arc::clone);
        log_events.replaced.push((handle, why));
    }

    pub(super) fn remove(&mut self, slot: u32, handle: Handle) {
        if let Some(partition) = self.slots[slot as usize].take() {
            self.totals.retire(slot, partition.log());
            self.open_files.count(slot, 0);
        }
        self.watchers[slot as usize] = Watchers::default();
        self.free.push(slot);
        if self.by_index[handle_index(handle)] == slot + 1 {
            self.by_index[handle_index(handle)] = 0;
        }
    }

    pub fn all_closed(&self) -> bool {
        self.slots.iter().all(Option::is_none) && self.journals.is_idle()
    }

    /// Returns true if a shutdown cannot end. A slow disk is no reason: it is stuck only if its
    /// logs lack descriptors or memory, or wait for nothing. Call this about once a second.
    pub fn check_stuck(&mut self) -> bool {
        let awaits_disk =
            self.slots.iter().flatten().any(OpenPartition::awaits_disk) || !self.journals.is_idle();
        let is_stalled = std::mem::take(&mut self.stopping.has_shortage) || !awaits_disk;
        self.stopping.stalls = if is_stalled { self.stopping.stalls + 1 } else { 0 };
        self.stopping.stalls >= STALLS_MAX
    }

    /// The partitions of the shutdown, and whether each closed cleanly. Those still open did not.
    pub fn take_closed(&mut self) -> Vec<Closed> {
        let open = self.slots.iter().flatten();
        self.closed.extend(open.map(|one| Closed { handle: one.handle(), clean: false }));
        std::mem::take(&mut self.closed)
    }
}
