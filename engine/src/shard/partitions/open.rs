//! Opens a partition: recovers its log and gives it a slot.
//!
//! Recovery blocks the shard. At start-up no client is served yet, and later logs arrive recovered.
//! Only a read-only one is recovered beside clients: see `reopen`.

use super::open_partition::OpenPartition;
use super::parallel_recovery::ParallelRecovery;
use super::reopen::Reopen;
use super::{LogEvents, Partitions, handle_index};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::log::{OpenError, OpenReport, Partition, PartitionState};
use crate::messages::{PartitionSpec, Recovered, RecoveredLog, ToControl};
use crate::metadata::catalogue::Catalogue;
use crate::shard::context::Context;
use crate::types::{Handle, Micros};

/// Kafka's `log.initial.task.delay.ms`.
const FIRST_PASS_AFTER: Micros = Micros(30_000_000);

impl Partitions {
    /// Lets the start recover partitions on threads of their own, which use the real kernel.
    pub fn recover_in_parallel(&mut self, memory_bytes: usize, files_max: usize) {
        self.recovery = ParallelRecovery::within(memory_bytes, files_max);
    }

    /// Like [`Self::open`] during start-up, where the partition may wait for [`Self::open_queued`].
    pub fn open_at_start<I: Io>(&mut self, cx: &mut Context<'_, I>, spec: Box<PartitionSpec>) {
        if !self.recovery.is_on() {
            self.open(cx, spec, None);
        } else if self.recovery.push(*spec) {
            self.open_queued(cx);
        }
    }

    /// Returns true while the start must open no more, because the last batch is not sealed yet.
    pub fn waits_for_sealing(&mut self, has_io_in_flight: bool) -> bool {
        let is_idle = !has_io_in_flight && !self.has_work();
        self.recovery.waits_for_sealing(is_idle)
    }

    /// Opens the partitions that wait for their recovery.
    pub fn open_queued<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        for (spec, outcome) in self.recovery.run() {
            self.open(cx, Box::new(spec), outcome);
        }
    }

    /// Serves the log that another thread has recovered, or else recovers it here. The control
    /// thread gets the result.
    pub fn open<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        spec: Box<PartitionSpec>,
        outcome: Option<RecoveredLog>,
    ) {
        let log = match outcome {
            Some(RecoveredLog(outcome)) => self
                .record_recovery(&spec, outcome.map(|(log, report)| (log.attach(cx.pool), report))),
            None => self.open_log(cx, &spec),
        };
        let (shard, handle) = (cx.config.id, spec.handle);
        let now = cx.events.now();
        let result = match log {
            Ok(mut log) => {
                if cx.catalogue.topic_of(handle).is_some() {
                    self.early_batches.hand_over(&spec, &mut log, now);
                } else {
                    self.unlisted.push(handle);
                }
                if cx.events.io().is_mount_point(&spec.dir) {
                    tracing::info!(
                        "{} is a mount point, so shard {shard} flushes each log by itself",
                        spec.dir.display()
                    );
                    cx.disk.forbid_syncfs();
                }
                let producer_id = log.greatest_producer_id();
                let is_read_only = *log.state() == PartitionState::ReadOnly;
                let usable = is_read_only.then(|| cx.events.io().usable_bytes(&spec.dir)).flatten();
                let retain_at = first_retention_pass(handle, now, cx.config.retention_interval);
                let dir = self.free_space.watch(cx.events.io(), &spec.dir);
                log.set_space_low(self.free_space.is_low(dir));
                let drive = cx.disk.assign(&spec.dir);
                let link = self.journals.link(cx, &spec, dir, drive);
                let reopen = Reopen::new(now, usable);
                let is_volatile =
                    cx.config.volatile_dirs.iter().any(|it| spec.dir.parent() == Some(it));
                let mut partition =
                    OpenPartition::new(spec, log, link, reopen, retain_at, drive, is_volatile);
                self.uploads.apply_refusal(&mut partition);
                partition.publish();
                self.offline.remove(&handle);
                let slot = self.add(partition);
                self.free_space.place(slot, dir);
                self.close_if_stopping(cx, slot);
                self.schedule(slot);
                Ok(producer_id)
            }
            Err(why) => {
                self.offline.insert(handle, why.as_str().into());
                Err(why)
            }
        };
        cx.control.send(ToControl::Opened { handle, result });
    }

    /// A new partition is open before the catalogue has it. Only then it gets its early batches,
    /// and a plan in which the journal learns its topic's id.
    pub fn on_catalogue(&mut self, catalogue: &Catalogue, now: Micros) {
        for handle in std::mem::take(&mut self.unlisted) {
            let Some(slot) = self.find(handle) else { continue };
            if catalogue.topic_of(handle).is_none() {
                self.unlisted.push(handle);
            } else if let Some(partition) = &mut self.slots[slot as usize] {
                let (spec, log) = partition.spec_and_log();
                self.early_batches.hand_over(spec, log, now);
                self.schedule(slot);
            }
        }
    }

    fn add(&mut self, partition: OpenPartition) -> u32 {
        let index = handle_index(partition.handle());
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.watchers.push(Default::default());
            self.slots.len() as u32 - 1
        });
        self.scheduler.add(slot);
        self.totals.add(slot);
        self.open_files.add(slot);
        self.open_files.count(slot, partition.log().files_in_use());
        self.slots[slot as usize] = Some(partition);
        if self.by_index.len() <= index {
            self.by_index.resize(index + 1, 0);
        }
        self.by_index[index] = slot + 1;
        slot
    }

    /// Closes a read-only partition that is due to be reopened.
    pub(super) fn begin_reopen<I: Io>(&mut self, cx: &mut Context<'_, I>, slot: u32) {
        let now = cx.events.now();
        let Some(partition) = self.get(slot).filter(|one| now >= one.check_space_at()) else {
            return;
        };
        let usable = cx.events.io().usable_bytes(&partition.spec().dir);
        if partition.close_to_reopen(now, usable) {
            self.schedule(slot);
        } else {
            self.report_disk_full(cx);
        }
    }

    /// Recovers the closed partition under the same handle. Waiting fetches start over; running
    /// lookups hold positions in the old log, and fail.
    pub(super) fn reopen<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slot: u32,
        log_events: &mut LogEvents,
    ) {
        let now = cx.events.now();
        let Some(partition) = self.get(slot) else { return };
        let (spec, handle) = (partition.spec_to_reopen(), partition.handle());
        self.watchers[slot as usize].notify(&mut log_events.woken);
        log_events.replaced.push((handle, "the partition is being reopened: try again".into()));
        let Ok(mut log) = self.open_log(cx, &spec) else { return self.remove(slot, handle) };
        log.set_space_low(self.free_space.is_low(self.free_space.dir_of(slot)));
        let Some(partition) = &mut self.slots[slot as usize] else { return };
        self.totals.retire(slot, partition.log());
        partition.replace_log(log, now, cx.events.io().usable_bytes(&spec.dir));
        self.uploads.apply_refusal(partition);
        // The readers that were notified above must see the new leader epoch.
        partition.publish();
        self.schedule(slot);
    }

    /// Recovers the log of a partition. An error is logged and shown as the partition's state.
    fn open_log<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        spec: &PartitionSpec,
    ) -> Result<Partition, String> {
        let open = |fs: &mut BlockingFs<'_, I>| {
            crate::log::open(fs, &spec.dir, &spec.open_params(), cx.pool)
        };
        let opened = cx.events.run_blocking(cx.pool, open);
        self.record_recovery(spec, opened)
    }

    /// Counts a recovery, or logs its error.
    fn record_recovery(
        &mut self,
        spec: &PartitionSpec,
        opened: Result<(Partition, OpenReport), OpenError>,
    ) -> Result<Partition, String> {
        opened
            .map(|(log, report)| {
                self.recovered.add(&Recovered {
                    partitions: 1,
                    scanned_bytes: report.scanned_bytes,
                    log_bytes: report.log_bytes,
                    cuts: report.cuts.len() as u64,
                    cut_bytes: report.cuts.iter().map(|cut| cut.bytes).sum(),
                    damaged: report.damage.len() as u64,
                });
                log
            })
            .map_err(|error| {
                tracing::error!("{}-{} stays offline: {error}", spec.topic, spec.index);
                spec.gauges.set_offline();
                error.to_string()
            })
    }
}

/// The time of a partition's first retention pass: the initial delay plus a jitter within the
/// interval, so that the passes of thousands of partitions do not coincide.
fn first_retention_pass(handle: Handle, now: Micros, interval: Micros) -> Micros {
    let every = interval.0.max(1);
    // Fibonacci hashing spreads neighbouring handles.
    let spread = u64::from(handle.0).wrapping_mul(0x9e37_79b9_7f4a_7c15) % every;
    now.plus(Micros(FIRST_PASS_AFTER.0.min(every))).plus(Micros(spread))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_passes_are_spread_over_the_interval() {
        let interval = Micros(300_000_000);
        let at = |handle| first_retention_pass(Handle(handle), Micros(0), interval).0;
        let mut by_second = [0; 400];
        (0..10_000).for_each(|handle| by_second[(at(handle) / 1_000_000) as usize] += 1);
        assert!(by_second[..30].iter().all(|count| *count == 0), "the start has other work");
        assert!(by_second.iter().all(|count| *count < 100), "{by_second:?}");
        let soon = first_retention_pass(Handle(7), Micros(0), Micros(1000));
        assert!(soon >= Micros(1000) && soon < Micros(2000), "{soon:?}");
    }
}
