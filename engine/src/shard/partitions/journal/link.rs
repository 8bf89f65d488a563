//! A partition's state in its journal: the queues that it is in, and the files with its entries.

use std::collections::VecDeque;

use super::files::JournalFiles;
use crate::format::journal::PartitionKey;
use crate::io::prefetch::prefetch_back;
use crate::log::JournalOffer;
use crate::shard::disk::InPlaceRole;
use crate::types::Offset;

/// The entries of one log in one file.
#[derive(Copy, Clone, Debug)]
struct Pin {
    generation: u64,
    first_segment: Offset,
    end: Offset,
}

#[derive(Debug, Default)]
pub(in crate::shard::partitions) struct JournalLink {
    /// The index of the journal in its shard.
    pub(super) journal: usize,
    /// `None` until the catalogue has the partition.
    pub(super) key: Option<PartitionKey>,
    pub(super) stagger: u8,
    pub(super) is_waiting: bool,
    pub(super) is_deferred: bool,
    /// The log waits for a commit in place, with this many bytes.
    pub(super) is_gathering: bool,
    pub(super) gathered_bytes: u64,
    pub(super) in_place_role: InPlaceRole,
    /// The log is in the checkpoint's queue, or is being flushed for it.
    pub(super) is_dirty: bool,
    /// The number of offered appends that the group commit delay knows of.
    pub(super) appends_counted: usize,
    /// The log's entries in the commit that is being written.
    pub(super) entries_in_flight: u32,
    /// The log's end when it was last planned.
    staged_end: Option<Offset>,
    /// One for each file with entries of the log, oldest first.
    pins: VecDeque<Pin>,
    /// This many pins, from the front, are released because their entries are flushed.
    released: usize,
}

impl JournalLink {
    pub(super) fn new(journal: usize, stagger: u8) -> JournalLink {
        JournalLink { journal, stagger, ..JournalLink::default() }
    }

    #[inline]
    pub fn prefetch(&self) {
        prefetch_back(&self.pins);
    }

    pub fn in_place_role(&self) -> InPlaceRole {
        self.in_place_role
    }

    pub fn is_committing(&self) -> bool {
        self.entries_in_flight > 0
    }

    /// Returns true if the log's end has advanced since the last call.
    #[inline]
    pub(super) fn has_new_appends(&mut self, staged_end: Offset) -> bool {
        self.staged_end.replace(staged_end).is_some_and(|before| before < staged_end)
    }

    /// Keeps the current file live until the log has flushed this offer.
    pub(super) fn pin(&mut self, files: &mut JournalFiles, offer: &JournalOffer) {
        let (generation, is_pinning) = (files.current_generation(), self.is_pinning());
        if let Some(last) = self.pins.back_mut().filter(|last| last.generation == generation) {
            last.end = offer.end;
            if !is_pinning {
                self.released -= 1;
                files.pin_current();
            }
            return;
        }
        let before = self.pins.len();
        self.pins.retain(|pin| files.is_live(pin.generation));
        self.released -= before - self.pins.len();
        self.pins.push_back(Pin { generation, first_segment: offer.segment, end: offer.end });
        files.pin_current();
    }

    #[inline]
    pub(super) fn is_pinning(&self) -> bool {
        self.released < self.pins.len()
    }

    /// Releases the files whose entries all lie before `flushed`.
    #[inline]
    pub(super) fn unpin(&mut self, files: &mut JournalFiles, flushed: Offset) {
        while let Some(pin) = self.pins.get(self.released).filter(|pin| pin.end <= flushed) {
            files.unpin(pin.generation);
            self.released += 1;
        }
    }

    /// The oldest segment that a replay would write to.
    pub(super) fn first_named_segment(&self, files: &JournalFiles) -> Option<Offset> {
        let pin = self.pins.iter().find(|pin| files.is_live(pin.generation))?;
        Some(pin.first_segment)
    }
}
