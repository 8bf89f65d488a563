//! Closes partitions: for a deleted topic, a failed data directory, or a shutdown.
//!
//! A log closes over several iterations: it flushes, writes its indexes and closes its files.

use std::sync::Arc;

use super::{Closing, LogEvents, Partitions, handle_index};
use crate::io::Io;
use crate::shard::context::Context;
use crate::shard::mailbox::{Closed, FromShard};
use crate::types::{Handle, Micros};

/// Most partitions that a shutdown closes concurrently, file descriptors permitting.
const CLOSED_AT_ONCE: usize = 64;

/// The progress of a shutdown.
#[derive(Debug, Default)]
pub(super) struct Stopping {
    /// Slots of partitions that are still to be closed.
    left: Vec<u32>,
    /// Number of partitions that are being closed.
    closing: usize,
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
            cx.control.send(FromShard::Dropped { shard: cx.config.id, handle });
            return;
        };
        if let Some(partition) = self.get(slot) {
            partition.close(Closing::Deleted, cx.events.now());
            partition.notify_watchers(&mut log_events.woken);
        }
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
    pub fn stop(&mut self, files_max: usize, now: Micros) {
        self.journals.stop();
        self.stopping.left = self.slots_in_use();
        for slot in self.slots_in_use() {
            self.schedule(slot);
        }
        self.close_more(files_max, now);
    }

    /// Closes a few logs at a time, because closing opens files.
    fn close_more(&mut self, files_max: usize, now: Micros) {
        let at_once = CLOSED_AT_ONCE.min(files_max / 2).max(1);
        while self.stopping.closing < at_once
            && let Some(slot) = self.stopping.left.pop()
        {
            if let Some(partition) = self.get(slot) {
                partition.close(Closing::Stop, now);
                self.stopping.closing += 1;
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
                cx.control.send(FromShard::Dropped { shard: cx.config.id, handle });
            }
            Closing::Stop => {
                let (partition, now) = (&self.slots[slot as usize], cx.events.now());
                partition.iter().for_each(|one| self.uploads.report_closed(one, now));
                self.remove(slot, handle);
                self.closed.push(Closed { handle, clean });
                self.stopping.closing -= 1;
                self.close_more(cx.config.files_max, cx.events.now());
            }
        }
    }

    fn finish_offline(&mut self, slot: u32, handle: Handle, log_events: &mut LogEvents) {
        let Some(partition) = self.get(slot) else { return };
        partition.spec().marks.set_offline();
        partition.notify_watchers(&mut log_events.woken);
        self.remove(slot, handle);
        let why = self.offline.get(&handle).map_or("offline".into(), Arc::clone);
        log_events.replaced.push((handle, why));
    }

    pub(super) fn remove(&mut self, slot: u32, handle: Handle) {
        if let Some(partition) = self.slots[slot as usize].take() {
            self.totals.retire(slot, partition.log());
            self.open_files.count(slot, 0);
        }
        self.free.push(slot);
        if self.by_index[handle_index(handle)] == slot + 1 {
            self.by_index[handle_index(handle)] = 0;
        }
    }

    pub fn all_closed(&self) -> bool {
        self.slots.iter().all(Option::is_none) && self.journals.is_idle()
    }

    /// The partitions that the shutdown has closed, and whether each closed cleanly.
    pub fn take_closed(&mut self) -> Vec<Closed> {
        std::mem::take(&mut self.closed)
    }
}
