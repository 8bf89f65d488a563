//! Keeps the logs within the shard's share of file descriptors, by closing the files of the least
//! recently used partitions (the clock, or second-chance, algorithm).

#[derive(Copy, Clone, Debug, Default)]
struct SlotFiles {
    open: usize,
    /// The reference bit.
    is_used: bool,
}

#[derive(Debug, Default)]
pub(super) struct OpenFiles {
    slots: Vec<SlotFiles>,
    total: usize,
    /// The clock hand.
    next: usize,
}

impl OpenFiles {
    /// Prepares a new or reused slot for its partition.
    pub fn add(&mut self, slot: u32) {
        self.slots.resize(self.slots.len().max(slot as usize + 1), SlotFiles::default());
        self.slots[slot as usize].is_used = false;
    }

    pub fn mark_used(&mut self, slot: u32) {
        self.slots[slot as usize].is_used = true;
    }

    /// Records the number of files that a partition has open.
    pub fn count(&mut self, slot: u32, open: usize) {
        let before = std::mem::replace(&mut self.slots[slot as usize].open, open);
        self.total = self.total - before + open;
    }

    pub fn total(&self) -> usize {
        self.total
    }

    /// Moves the hand past one slot. Returns it if it has files, and no use since the last visit.
    pub fn visit_next(&mut self) -> Option<u32> {
        let slot = self.next;
        self.next = (slot + 1) % self.slots.len();
        let files = &mut self.slots[slot];
        (!std::mem::take(&mut files.is_used) && files.open > 0).then_some(slot as u32)
    }
}
