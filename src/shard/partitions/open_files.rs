//! Keeps the logs within the shard's share of file descriptors, by closing the files of the least
//! recently used partitions (the clock, or second-chance, algorithm).

use super::Partitions;

const VISITS_PER_ITERATION: usize = 1024;

/// The number of files that all logs have open, and the clock hand.
#[derive(Debug, Default)]
pub(super) struct OpenFiles {
    total: usize,
    next: u32,
}

impl OpenFiles {
    /// Records that a partition's open files went from `before` to `now`.
    pub fn change(&mut self, before: usize, now: usize) {
        assert!(self.total >= before, "more files closed than were open");
        self.total = self.total - before + now;
    }
}

impl Partitions {
    pub(super) fn count_files(&mut self, slot: u32) {
        let Some(partition) = self.get(slot) else { return };
        let (before, now) = (partition.files_counted, partition.log.files_in_use());
        partition.files_counted = now;
        self.open_files.change(before, now);
    }

    pub fn has_too_many_files(&self, files_max: usize) -> bool {
        self.open_files.total + self.journals.open_files() > files_max
    }

    pub(super) fn bound_open_files(&mut self, files_max: usize) {
        let slots = self.slots.len();
        let mut visits = VISITS_PER_ITERATION.min(2 * slots);
        while self.has_too_many_files(files_max) && visits > 0 {
            visits -= 1;
            let slot = self.open_files.next;
            self.open_files.next = (slot + 1) % slots as u32;
            let Some(partition) = self.get(slot) else { continue };
            if std::mem::take(&mut partition.used) || partition.files_counted == 0 {
                continue;
            }
            if !partition.log.close_idle() {
                partition.log.close_sealed(0);
            }
            self.count_files(slot);
            self.schedule(slot);
        }
    }
}
