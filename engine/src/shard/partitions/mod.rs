//! The partitions that a shard has open: finds them, plans their logs, opens and closes them.
//!
//! Other parts reach a partition through [`Partitions::with`], which schedules its log if that has
//! work afterwards. This part calls no other: it reports through [`LogEvents`].

pub(crate) mod watchers;

mod close;
mod compact;
mod early_batches;
mod free_space;
mod journal;
mod log_memory;
mod open;
mod open_files;
mod open_partition;
mod parallel_recovery;
mod plan;
mod prefetch;
mod reopen;
mod scheduler;
mod totals;
mod upload;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use super::config::ShardLimits;
use super::context::Context;
use crate::errors::ErrorCode;
use crate::io::{FileId, Io};
use crate::log::{LogAck, OpSink, Partition, PartitionState, Waiter};
use crate::messages::{Closed, Recovered, TopicSettings};
use crate::metadata::catalogue::{Owner, handle_index};
use crate::metrics::counters::Counters;
use crate::protocol::error::Detail;
use crate::request_error::RequestError;
use crate::types::{Handle, Micros, Offset};
use close::Stopping;
use early_batches::EarlyBatches;
use free_space::FreeSpace;
use journal::Journals;
use log_memory::LogMemory;
use open_files::OpenFiles;
use parallel_recovery::ParallelRecovery;
use scheduler::Scheduler;
use totals::Totals;
use upload::Uploads;
use watchers::{LogOffsets, Watch, Watcher, Watchers};

pub use journal::JournalConfig;
pub(super) use open_partition::OpenPartition;
pub(super) use totals::TotalsRefresh;
pub(super) use upload::UncopiedAck;

/// The waiter of a flush that no request asked for. Its ack is dropped.
const NOBODY: Waiter = Waiter(u64::MAX);

/// The open partitions. The parts keep their own state for each in tables with the same index.
type Slots = [Option<OpenPartition>];

/// The events that planning the logs produces for other parts. The allocations are reused.
#[derive(Default)]
pub(super) struct LogEvents {
    /// Each ack, with the log start offset of its partition.
    pub acks: Vec<(LogAck, Offset)>,
    /// The acks that must wait for the bucket.
    pub uncopied: Vec<UncopiedAck>,
    /// Partitions whose log was replaced or closed, and why. Running lookups in them must fail.
    pub replaced: Vec<(Handle, Arc<str>)>,
    /// The watchers of partitions that have changed.
    pub woken: Vec<Watcher>,
}

/// The reason for which a partition is being closed.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Closing {
    No,
    Deleted,
    Stop,
    /// The disk was full during recovery, and the partition will be reopened.
    Reopen,
    /// The data directory has failed.
    Offline,
}

#[derive(Default)]
pub(super) struct Partitions {
    slots: Vec<Option<OpenPartition>>,
    free: Vec<u32>,
    /// By handle index, the partition's slot + 1, or 0 if it is not open here.
    by_index: Vec<u32>,
    scheduler: Scheduler,
    watchers: Vec<Watchers>,
    /// Partitions that cannot be served here, and why.
    offline: HashMap<Handle, Arc<str>>,
    early_batches: EarlyBatches,
    /// New partitions that are open, and not in the shard's catalogue yet.
    unlisted: Vec<Handle>,
    free_space: FreeSpace,
    journals: Journals,
    uploads: Uploads,
    open_files: OpenFiles,
    totals: Totals,
    memory: LogMemory,
    /// Scratch space for the operations and acks of the log that is being planned.
    ops: OpSink,
    acks: Vec<LogAck>,
    recovered: Recovered,
    recovery: ParallelRecovery,
    stopping: Stopping,
    /// The partitions that the shutdown has closed.
    closed: Vec<Closed>,
    /// The earliest time for the next report of a full disk.
    report_disk_full_at: Micros,
}

impl Partitions {
    /// With `journal`, that is the flush method under the policy `group`. In `flushed_commit_dirs`,
    /// its commits are a write and an `fdatasync`.
    pub fn new(
        limits: &ShardLimits,
        journal: Option<JournalConfig>,
        flushed_commit_dirs: Vec<PathBuf>,
    ) -> Partitions {
        let journals = Journals::new(journal, flushed_commit_dirs);
        Partitions { memory: LogMemory::new(limits), journals, ..Partitions::default() }
    }

    /// The drive of a partition. One that is gone has no more operations, so any drive will do.
    pub fn drive(&self, handle: Handle) -> usize {
        self.find_any(handle).map_or(0, |slot| self.drive_in(slot))
    }

    fn drive_in(&self, slot: u32) -> usize {
        self.slots[slot as usize].as_ref().map_or(0, OpenPartition::drive)
    }

    fn find(&self, handle: Handle) -> Option<u32> {
        let slot = self.find_any(handle)?;
        let partition = self.slots[slot as usize].as_ref()?;
        (partition.closing() != Closing::Deleted).then_some(slot)
    }

    /// Like `find`, but includes the closing partition of a deleted topic.
    fn find_any(&self, handle: Handle) -> Option<u32> {
        let slot = self.slot_of(handle)?;
        let partition = self.slots[slot as usize].as_ref()?;
        (partition.handle() == handle).then_some(slot)
    }

    /// The slot for a handle's index. It may hold a partition of another generation.
    #[inline]
    fn slot_of(&self, handle: Handle) -> Option<u32> {
        self.by_index.get(handle_index(handle))?.checked_sub(1)
    }

    fn get(&mut self, slot: u32) -> Option<&mut OpenPartition> {
        self.slots.get_mut(slot as usize)?.as_mut()
    }

    pub fn count(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    fn slots_in_use(&self) -> Vec<u32> {
        (0..self.slots.len() as u32).filter(|&at| self.slots[at as usize].is_some()).collect()
    }

    /// Runs `work` on a partition, then schedules its log if that has work. Returns `None` if the
    /// partition is not open here; [`Partitions::not_open_error`] says why.
    pub fn with<R>(
        &mut self,
        handle: Handle,
        work: impl FnOnce(&mut OpenPartition) -> R,
    ) -> Option<R> {
        let slot = self.find(handle)?;
        let result = work(self.get(slot)?);
        self.open_files.mark_used(slot);
        self.schedule_if_work(slot);
        Some(result)
    }

    /// Call this before an append is validated, which gives the loads time.
    #[inline]
    pub fn prefetch_for_append(&self, handle: Handle) {
        if let Some(slot) = self.slot_of(handle) {
            prefetch::prefetch_for_append(&self.slots, slot);
        }
    }

    /// The offsets of an open partition.
    #[inline(always)]
    pub fn offsets(&self, handle: Handle) -> Option<LogOffsets> {
        self.offsets_in(self.slot_of(handle)?, handle)
    }

    /// A log that has changed since its last plan is scheduled for the next, so the others need not
    /// be asked.
    #[inline(always)]
    fn offsets_in(&self, slot: u32, handle: Handle) -> Option<LogOffsets> {
        let of_log = || self.log(handle).map(LogOffsets::of);
        let copy = self.watchers[slot as usize].offsets(handle);
        let Some(&copy) = copy.filter(|_| !self.scheduler.is_scheduled(slot)) else {
            return of_log();
        };
        debug_assert_eq!(Some(copy), of_log(), "a log has changed without a plan");
        Some(copy)
    }

    /// Returns true if an open partition has the history of a reader that has come to `offset`, at
    /// most the high watermark, in `epoch`. For the latest epoch, or none, the log is not touched.
    #[inline(always)]
    pub fn has_history(&self, handle: Handle, offset: i64, epoch: i32) -> bool {
        let by_log = || {
            let position = self.log(handle).zip(Offset::new(offset));
            position.is_some_and(|(log, offset)| log.diverged(offset, epoch).is_none())
        };
        let is_latest = |slot| self.watchers[slot as usize].is_latest_epoch(handle, epoch);
        let is_known = epoch < 0 || self.slot_of(handle).is_some_and(is_latest);
        debug_assert!(!is_known || by_log(), "a log has changed its epochs while it was open");
        is_known || by_log()
    }

    /// Registers a watcher. Returns false instead if the partition has changed already, or is gone.
    /// `is_running` says whether the fetch with an id still exists.
    #[inline(always)]
    pub fn watch(&mut self, watch: Watch, is_running: impl Fn(u32) -> bool) -> bool {
        let Some(slot) = self.slot_of(watch.handle) else { return false };
        if self.offsets_in(slot, watch.handle) != Some(watch.offsets) {
            return false;
        }
        let watchers = &mut self.watchers[slot as usize];
        watchers.add(watch.watcher, is_running);
        if watchers.note_reader() {
            self.get(slot).into_iter().for_each(|one| one.log_mut().note_reader());
        }
        true
    }

    pub fn unwatch(&mut self, handle: Handle, watcher: Watcher) {
        if let Some(slot) = self.find(handle) {
            self.watchers[slot as usize].remove(watcher);
        }
    }

    /// The log of an open partition. Unlike [`Partitions::with`], this does not count as a use that
    /// keeps its files open.
    #[inline]
    pub fn log(&self, handle: Handle) -> Option<&Partition> {
        self.slots[self.find(handle)? as usize].as_ref().map(OpenPartition::log)
    }

    pub fn log_even_if_deleted(&self, handle: Handle) -> Option<&Partition> {
        self.slots[self.find_any(handle)? as usize].as_ref().map(OpenPartition::log)
    }

    pub fn topic_and_index(&self, handle: Handle) -> Option<(&str, u32)> {
        let spec = self.slots[self.find(handle)? as usize].as_ref()?.spec();
        Some((&spec.topic, spec.index))
    }

    /// The error for a request whose partition is not open here.
    pub fn not_open_error<I: Io>(&self, cx: &Context<'_, I>, handle: Handle) -> RequestError {
        match cx.catalogue.owner(handle) {
            Owner::Shard(shard) if shard != cx.config.id => {
                let message = format!("handle {:#x} belongs to shard {shard}", handle.0);
                RequestError::new(ErrorCode::NotOwner, message).with_detail(Detail::Owner(shard))
            }
            Owner::Shard(_) => RequestError::storage(match self.offline.get(&handle) {
                Some(why) => format!("the partition is offline: {why}"),
                None => "the partition is offline; the server's log says why".to_string(),
            }),
            Owner::Stale => RequestError::stale(handle),
        }
    }

    pub fn early_batches(&mut self) -> &mut EarlyBatches {
        &mut self.early_batches
    }

    /// Schedules a partition for the next [`Partitions::plan_scheduled`].
    fn schedule(&mut self, slot: u32) {
        if let Some(partition) = self.get(slot) {
            partition.log_mut().request_plan();
        }
        self.schedule_visit(slot);
    }

    /// Like [`Partitions::schedule`], but the log decides whether it needs a plan.
    fn schedule_visit(&mut self, slot: u32) {
        self.totals.mark_changed(slot);
        self.scheduler.schedule(slot);
    }

    /// Updates a partition's accounting, and schedules it if its log has work.
    #[inline(always)]
    fn schedule_if_work(&mut self, slot: u32) {
        let Some(partition) = &self.slots[slot as usize] else { return };
        self.open_files.count(slot, partition.log().files_in_use());
        self.totals.mark_changed(slot);
        if partition.log().has_work() {
            self.scheduler.schedule(slot);
        }
    }

    pub fn has_too_many_files(&self, files_max: usize) -> bool {
        self.open_files.total() + self.journals.open_files() > files_max
    }

    /// Returns true once the producer table has been full. No marker may add to it from then on: a
    /// forgotten producer would come back without its sequence, and its next batch be refused.
    pub fn skips_needless_markers(&self) -> bool {
        self.memory.has_been_full()
    }

    /// Refuses the batches of unknown producers while the producer table is full.
    #[inline]
    pub fn admit_producers(&mut self, handle: Handle, batches: &[u8]) -> Result<(), RequestError> {
        if self.memory.is_full_of_producers()
            && let Some(slot) = self.find(handle)
            && let Some(partition) = &mut self.slots[slot as usize]
        {
            return self.memory.refuse_new_producers(partition.log_mut(), batches);
        }
        Ok(())
    }

    pub fn begin_refresh(&self) -> TotalsRefresh {
        self.totals.begin_refresh()
    }

    /// Updates a part of the totals. Returns true if the refresh is finished.
    pub fn step_refresh(&mut self, refresh: TotalsRefresh) -> bool {
        self.totals.step_refresh(refresh, &self.slots)
    }

    /// The totals as of the last refresh.
    pub fn totals(&self) -> Counters {
        let mut counters = *self.totals.counters();
        self.journals.add_gauges(&mut counters);
        counters.partitions_open = self.count() as u64;
        counters
    }

    /// Applies a topic's new settings.
    pub fn alter(&mut self, handle: Handle, settings: TopicSettings, now: Micros) {
        self.with(handle, |partition| partition.alter(settings, now));
    }

    /// Reports the checkpoint of a log start offset to its log; `None` if it failed.
    pub fn start_saved(&mut self, handle: Handle, saved: Option<Offset>, now: Micros) {
        self.with(handle, |partition| {
            if *partition.log().state() != PartitionState::ReadOnly {
                partition.log_mut().start_saved(saved, now);
            }
        });
    }

    /// Unlinks the files of deleted segments without the usual delay, because a disk is full.
    pub fn remove_now(&mut self) {
        self.free_space.check_soon();
        for slot in self.slots_in_use() {
            if self.get(slot).is_some_and(|partition| partition.log_mut().remove_now()) {
                self.schedule(slot);
            }
        }
    }

    /// Reports that a file being sent was truncated at `pos` from outside. Returns its log's
    /// description of the loss.
    pub fn file_ended(&mut self, file: FileId, pos: u64) -> Option<String> {
        let mut why = None;
        for slot in self.slots_in_use() {
            let partition = self.get(slot).expect("it was just listed");
            if let Some(told) = partition.log_mut().open_file_ended(file, pos) {
                why = Some(told);
                self.schedule(slot);
            }
        }
        why
    }

    /// Reports `EIO` in these bytes of a file that was being sent.
    pub fn read_failed(&mut self, file: FileId, bytes: std::ops::Range<u64>) {
        for slot in self.slots_in_use() {
            let log = self.get(slot).expect("it was just listed").log_mut();
            if let Some(base) = log.segment_of(file) {
                log.read_failed(base, bytes);
                return self.schedule(slot);
            }
        }
    }

    pub fn recovered(&self) -> Recovered {
        self.recovered
    }
}
