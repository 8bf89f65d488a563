//! The control thread's background work: checkpoints, file removal, clean-shutdown markers, and the
//! inspection of damage.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use super::{Control, Phase};
use crate::format::damage::{SUSPECTS_FLAG, Suspect};
use crate::io::Io;
use crate::log::{Damage, Inspection};
use crate::messages::ToShard;
use crate::metadata::catalogue::PartitionEntry;
use crate::server::dirs::{CheckpointRow, DirFailure, LogStart};
use crate::types::{Handle, Micros, Offset, ShardId};

impl<I: Io> Control<I> {
    /// Checkpoints the recovery points, from which crash recovery scans each log. Returns false if
    /// the process lacked file descriptors or memory, and the caller should retry soon.
    pub fn checkpoint(&mut self) -> bool {
        let rows = self.topics.partitions().filter_map(|(topic, partition)| {
            // A partition that is offline or still recovering keeps its old rows.
            let gauges = partition.gauges.if_open()?;
            Some(CheckpointRow {
                topic: topic.to_owned(),
                index: partition.index,
                recovery_point: Offset::new(gauges.recovery_point)?,
                log_start: Offset::new(gauges.start)?,
                first_base: Offset::new(gauges.first_base)?,
                high_watermark: Offset::new(gauges.high_watermark)?,
            })
        });
        let errors = self.cx.dirs.write_checkpoints(&mut self.cx.disk.blocking(), rows.collect());
        let is_written = !errors.iter().any(|(_, error)| error.is_of_process());
        self.on_dir_errors(errors);
        self.topics.checkpoint(&mut self.cx);
        self.refill_reserves();
        is_written
    }

    /// Looks for a jump of the wall clock. Call it about once a second. Returns false while a
    /// restart would not know of one.
    pub fn watch_clock(&mut self) -> bool {
        self.clock.step(&mut self.cx.disk.blocking(), &self.cx.dirs.online_paths())
    }

    /// Checkpoints the requested log start offsets and tells the shards. They ack a DeleteRecords
    /// only then, so that the deletion survives a restart.
    pub(super) fn checkpoint_log_starts(&mut self) {
        let requests = std::mem::take(&mut self.log_start_requests);
        if requests.is_empty() {
            return;
        }
        let wanted: HashSet<Handle> = requests.iter().map(|(_, handle)| *handle).collect();
        let mut starts = HashMap::new();
        for (topic, one) in self.topics.partitions().filter(|(_, p)| wanted.contains(&p.handle)) {
            let start = one.gauges.if_open().and_then(|gauges| Offset::new(gauges.start));
            let Some(offset) = start else { continue };
            starts.insert(one.handle, LogStart { topic: topic.into(), index: one.index, offset });
        }
        let rows: Vec<LogStart> = starts.values().cloned().collect();
        let cx = &mut self.cx;
        let errors = cx.dirs.write_log_starts(&mut cx.disk.blocking().with_reserve(), &rows);
        let is_saved = |at| cx.dirs.is_online(at) && errors.iter().all(|(dir, _)| *dir != at);
        for (shard, handle) in requests {
            let start = starts.get(&handle);
            let saved =
                start.filter(|one| cx.dirs.place(&one.topic, one.index).is_some_and(is_saved));
            cx.send(shard, ToShard::StartSaved(handle, saved.map(|start| start.offset)));
        }
        self.on_dir_errors(errors);
    }

    /// Notes how far a log is compacted. Losing that only makes the next pass read more, so the
    /// passes of a round share one checkpoint.
    pub(super) fn on_compacted(&mut self, handle: Handle, clean_to: i64) {
        if let Some((partition, clean_to)) = self.topics.name_of(handle).zip(Offset::new(clean_to))
        {
            self.cx.dirs.note_clean_to(partition, clean_to);
        }
    }

    pub(super) fn checkpoint_compacted(&mut self) {
        let errors = self.cx.dirs.write_changed(&mut self.cx.disk.blocking());
        self.on_dir_errors(errors);
    }

    /// Reserves ids before a producer needs them. After an error the first one to need an id tries
    /// again, and is told.
    pub(super) fn reserve_producer_ids(&mut self) {
        if let Err(errno) =
            self.cx.producer_ids.reserve(&mut self.cx.disk.blocking().with_spare_reserve())
        {
            tracing::debug!("cannot reserve producer ids: {errno}");
        }
    }

    /// Tests the data directory of a poisoned partition. If the directory has failed, all its
    /// partitions go offline at once instead of one by one.
    pub(super) fn test_dir_of(&mut self, handle: Handle) {
        let Some((topic, index)) = self.topics.name_of(handle) else { return };
        let Some(at) = self.cx.dirs.place(topic, index) else { return };
        let tested = self.cx.dirs.test_write(&mut self.cx.disk.blocking(), at);
        self.on_dir_errors(tested.err().map(|error| (at, error)));
    }

    fn on_dir_errors(&mut self, errors: impl IntoIterator<Item = DirFailure>) {
        self.topics.on_dir_errors(&mut self.cx, errors);
        self.stop_if_all_dirs_failed();
    }

    /// Removes deleted files at once, without their delay, because appends wait for space.
    pub(super) fn on_disk_full(&mut self) {
        self.cx.removals.on_disk_full(self.cx.disk.now());
        self.cx.broadcast(|| ToShard::RemoveNow);
    }

    /// Does nothing while the disk is full: any freed space goes to the waiting appends.
    pub(super) fn refill_reserves(&mut self) {
        if !self.cx.removals.is_disk_full(self.cx.disk.now()) {
            self.cx.dirs.refill_reserves(&mut self.cx.disk.blocking());
        }
    }

    /// The time until the next file removal is due, if one is scheduled.
    pub fn removal_due(&self) -> Option<Duration> {
        let due = self.cx.removals.due();
        (self.phase() == Phase::Serving && due != Micros::NEVER)
            .then(|| Duration::from_micros(due.since(self.cx.disk.now()).0))
    }

    /// Removes one deleted file, if one is due.
    pub fn remove_some(&mut self) {
        self.cx.removals.step(&mut self.cx.disk.blocking());
    }

    /// The last write of a shutdown. A directory gets no marker if one of its partitions did not
    /// close cleanly and needs recovery.
    pub(super) fn write_clean_markers(&mut self) {
        let dirs = &mut self.cx.dirs;
        let mut unclean = vec![0; dirs.dirs().len()];
        let file = self.topics.file();
        for topic in &file.topics {
            let Some(entry) = self.topics.catalogue().topic(&topic.name) else { continue };
            for &PartitionEntry { index, handle, .. } in &entry.partitions {
                // A missing partition was not recovered, and may be put back.
                let listed = || dirs.online_by_number(file.place_of(topic, index)?.number);
                if let Some(at) = dirs.place(&topic.name, index).or_else(listed) {
                    unclean[at] += usize::from(!self.lifecycle.has_closed_cleanly(handle));
                }
            }
        }
        for (dir, unclean) in dirs.dirs().iter().zip(&unclean).filter(|(_, count)| **count > 0) {
            tracing::warn!(
                "{}: {unclean} partitions did not close cleanly, so the next start will recover \
                 the partitions in this directory",
                dir.path.display()
            );
        }
        let errors = dirs.write_clean_markers(&mut self.cx.disk.blocking(), |at| unclean[at] == 0);
        errors.iter().for_each(|(_, error)| tracing::error!("clean marker: {error}"));
    }
    /// Delimits the damage in the suspect bytes of a log, whose shard must not wait for the drive.
    pub(super) fn inspect(&mut self, shard: ShardId, handle: Handle, inspection: Inspection) {
        let base = inspection.base;
        let result = inspection.run(&mut self.cx.disk.blocking());
        // If the whole drive has failed, its partitions go offline, and no range is listed.
        let is_readable = |damage: &[Damage]| !damage.iter().any(Damage::is_unreadable);
        if !result.as_ref().is_ok_and(|found| is_readable(&found.damage)) {
            self.test_dir_of(handle);
        }
        self.cx.send(shard, ToShard::Inspected { handle, base, result });
    }

    /// Passes the ranges that `ringlog verify` and the uploader have reported to their logs.
    /// Without a report, it costs one `stat` for each data directory.
    pub fn take_damage_reports(&mut self) {
        if self.phase() != Phase::Serving {
            return;
        }
        let (dirs, fs) = (&self.cx.dirs, &mut self.cx.disk.without_retries());
        for (at, dir) in (0..dirs.dirs().len()).filter_map(|at| Some((at, dirs.online(at)?))) {
            let flag = dir.path().join(SUSPECTS_FLAG);
            if fs.stat(&flag).is_err() || fs.unlink(&flag).is_err() {
                continue;
            }
            let open = self.topics.partitions().filter(|(_, one)| one.gauges.if_open().is_some());
            for (topic, one) in open.filter(|(topic, one)| dirs.place(topic, one.index) == Some(at))
            {
                let dir = dir.log_dir(topic, one.index);
                for entry in fs.list(&dir).unwrap_or_default() {
                    let Some(suspect) = Suspect::parse(&entry.name) else { continue };
                    self.cx.shards[usize::from(one.shard.0)]
                        .send(ToShard::suspect(one.handle, suspect));
                    // A report that stays is only inspected once more.
                    let _ = fs.unlink(&dir.join(entry.name));
                }
            }
        }
    }
}
