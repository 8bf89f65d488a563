//! Reads and searches an offset or time index file. An active segment's index is preallocated, so
//! its entries end at the first blank slot. `index_check` and `verify` compare them with the log.

use std::io;

use super::source::{FileWindow, ReadAt, read_full};
use crate::format::index::{IndexFault, OFFSET_ENTRY_LEN, OffsetEntry, TIME_ENTRY_LEN, TimeEntry};

/// Bytes of unused space that are examined at once.
const STEP_BYTES: usize = 64 << 10;

/// An entry of an offset index or a time index.
pub trait IndexEntry: Copy {
    const LEN: usize;
    fn decode(bytes: &[u8]) -> Option<Self>;
    fn relative_offset(&self) -> u32;
    /// Returns true if the slot was never written.
    fn is_blank(&self) -> bool;
    /// Validates this entry as the successor of `last`.
    fn fault(&self, last: Option<Self>, number: usize) -> Option<IndexFault>;
}

impl IndexEntry for OffsetEntry {
    const LEN: usize = OFFSET_ENTRY_LEN;

    fn decode(bytes: &[u8]) -> Option<Self> {
        bytes.first_chunk().map(|entry| OffsetEntry::decode(*entry))
    }

    fn relative_offset(&self) -> u32 {
        self.relative_offset
    }

    fn is_blank(&self) -> bool {
        (self.relative_offset, self.pos) == (0, 0)
    }

    fn fault(&self, last: Option<Self>, entry: usize) -> Option<IndexFault> {
        self.check(last, entry).err()
    }
}

impl IndexEntry for TimeEntry {
    const LEN: usize = TIME_ENTRY_LEN;

    fn decode(bytes: &[u8]) -> Option<Self> {
        bytes.first_chunk().map(|entry| TimeEntry::decode(*entry))
    }

    fn relative_offset(&self) -> u32 {
        self.relative_offset
    }

    fn is_blank(&self) -> bool {
        (self.relative_offset, self.timestamp) == (0, 0)
    }

    fn fault(&self, last: Option<Self>, entry: usize) -> Option<IndexFault> {
        self.check(last, entry).err()
    }
}

/// Reads an index from its first entry on.
#[derive(Debug)]
pub struct Entries<S, E> {
    window: FileWindow<S>,
    len: u64,
    number: usize,
    last: Option<E>,
    fault: Option<IndexFault>,
}

impl<S: ReadAt, E: IndexEntry> Entries<S, E> {
    pub fn new(source: S) -> io::Result<Entries<S, E>> {
        let len = source.size()?;
        Ok(Entries { window: FileWindow::new(source), len, number: 0, last: None, fault: None })
    }

    /// Length of the file in bytes.
    pub fn file_len(&self) -> u64 {
        self.len
    }

    /// Number of entries read so far.
    pub fn number(&self) -> usize {
        self.number
    }

    /// Returns the next entry, up to the first blank slot. As in Kafka's tool, slot 0 always
    /// counts.
    pub fn next_entry(&mut self) -> io::Result<Option<E>> {
        let pos = (self.number * E::LEN) as u64;
        if pos + E::LEN as u64 > self.len {
            return Ok(None);
        }
        let Some(entry) = E::decode(self.window.get(pos, E::LEN, self.len)?) else {
            return Ok(None);
        };
        if entry.is_blank() && self.number > 0 {
            return Ok(None);
        }
        if self.fault.is_none() {
            let last = self.last.filter(|last| !last.is_blank() || self.number > 1);
            self.fault = entry.fault(last, self.number);
        }
        self.number += 1;
        self.last = Some(entry);
        Ok(Some(entry))
    }

    /// Returns the first validation error in the entries read so far.
    pub fn fault(&self) -> Option<IndexFault> {
        self.fault
    }

    /// Returns the length of the space after the entries, and the position of its first nonzero
    /// byte.
    pub fn unused(&mut self) -> io::Result<(u64, Option<u64>)> {
        let from = (self.number * E::LEN) as u64;
        let mut pos = from;
        while pos < self.len {
            let bytes = self.window.get(pos, STEP_BYTES, self.len)?;
            if let Some(at) = bytes.iter().position(|byte| *byte != 0) {
                return Ok((self.len - from, Some(pos + at as u64)));
            }
            if bytes.is_empty() {
                break;
            }
            pos += bytes.len() as u64;
        }
        Ok((self.len.saturating_sub(from), None))
    }
}

/// The result of a search in an index, and its cost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Floor<E> {
    pub entry: Option<E>,
    /// The entry's 0-based slot.
    pub number: u64,
    /// Number of entries that the search has read.
    pub probes: u32,
}

/// Binary-searches the file for the last used entry that satisfies `is_floor`, reading one entry at
/// a time. The entries that satisfy it must precede the others.
pub fn floor<E: IndexEntry>(
    source: &impl ReadAt,
    is_floor: impl Fn(&E) -> bool,
) -> io::Result<Floor<E>> {
    let mut found = Floor { entry: None, number: 0, probes: 0 };
    let (mut low, mut high) = (0, source.size()? / E::LEN as u64);
    let mut bytes = [0; TIME_ENTRY_LEN];
    let bytes = &mut bytes[..E::LEN];
    while low < high {
        let middle = low + (high - low) / 2;
        let read = read_full(source, bytes, middle * E::LEN as u64)?;
        found.probes += 1;
        let entry = E::decode(&bytes[..read]);
        match entry.filter(|entry| !(entry.is_blank() && middle > 0) && is_floor(entry)) {
            Some(entry) => {
                (found.entry, found.number) = (Some(entry), middle);
                low = middle + 1;
            }
            None => high = middle,
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::index;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn finds_what_a_search_in_memory_finds(
            steps in prop::collection::vec((1u32..5, 1u32..5), 0..40), target in 0u32..200,
            spare in 0usize..5,
        ) {
            let (mut relative_offset, mut pos, mut bytes) = (0, 0, Vec::new());
            for (offset_step, pos_step) in steps {
                (relative_offset, pos) = (relative_offset + offset_step, pos + pos_step);
                bytes.extend(OffsetEntry { relative_offset, pos }.encode());
            }
            let wanted = index::floor_offset(&bytes, target);
            bytes.resize(bytes.len() + spare * OFFSET_ENTRY_LEN, 0);
            let found = floor(&bytes.as_slice(), |entry: &OffsetEntry| {
                entry.relative_offset <= target
            });
            let found = found.expect("a slice").entry.filter(|entry| !entry.is_blank());
            prop_assert_eq!(found, wanted);
        }
    }
}
