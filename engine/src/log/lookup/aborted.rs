//! Finds aborted transactions in the `.txnindex` files, segment by segment. Those of evicted
//! segments stay in the log's directory, and unsealed segments have their entries in memory.
//!
//! Only compaction changes the file of a sealed segment, together with the segment. A file that is
//! shorter than it was, or inconsistent, is therefore damaged. The lookup then fails, because
//! readers would take aborted records for committed ones.

use std::ops::Range;
use std::path::PathBuf;

use crate::format::name::{FileKind, file_name};
use crate::format::txn_index::{self, AbortedTxn, TXN_ENTRY_LEN};
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId};
use crate::log::lookup::reader::LookupStep;
use crate::log::partition::Partition;
use crate::log::shared_file::SharedFile;
use crate::types::Offset;

/// The maximum number of transactions that one lookup returns.
const FOUND_MAX: usize = 1024;
/// The number of entries in one read of 8 KiB.
const READ_ENTRIES: u64 = (8 << 10) / TXN_ENTRY_LEN as u64;

/// Aborted transactions, ordered by their last offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AbortedList {
    pub transactions: Vec<AbortedTxn>,
    /// The offset at which a lookup for further transactions starts.
    pub next: Offset,
    /// The list is complete for records before this offset.
    pub known_to: Offset,
}

/// A `.txnindex` file is missing or damaged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostIndex {
    pub path: PathBuf,
}

/// The `.txnindex` of a local or an evicted segment.
#[derive(Copy, Clone, Debug)]
struct TxnIndexFile {
    base: Offset,
    entries: u64,
}

/// Finds the transactions that were aborted at or after an offset. The caller performs the I/O.
#[derive(Debug)]
pub struct AbortedLookup {
    from: Offset,
    found: Vec<AbortedTxn>,
    /// The base offset of the segment whose index is being read, in `generation`.
    segment: Option<Offset>,
    generation: u32,
    opened: Option<Result<SharedFile, Errno>>,
    /// The next entry to read.
    at: u64,
    /// The upper bound of the binary search for the first entry that ends at or after `from`.
    latest: u64,
}

impl AbortedLookup {
    pub fn new(from: Offset) -> AbortedLookup {
        let (found, segment, opened) = (Vec::new(), None, None);
        AbortedLookup { from, found, segment, generation: 0, opened, at: 0, latest: 0 }
    }

    /// Passes in the result of the open that the last step requested.
    pub fn opened(&mut self, partition: &mut Partition, result: Result<FileId, Errno>) {
        let log = partition.log_ref();
        self.opened = Some(result.map(|file| log.files.adopt_temporary(file, log.wake)));
    }

    /// Handles `EIO` from the last read. The next step reports the file as lost.
    pub(crate) fn read_failed(&mut self, partition: &mut Partition, _: Range<u64>) -> bool {
        self.opened(partition, Err(Errno::ENOENT));
        partition.log_ref().wake.soon();
        true
    }

    /// Advances the lookup. `bytes` is the result of the read that the last step requested.
    pub fn step(
        &mut self,
        partition: &mut Partition,
        bytes: Option<&[u8]>,
    ) -> LookupStep<Result<AbortedList, LostIndex>> {
        let (generation, mut bytes) = (partition.log_ref().segments.generation(), bytes);
        if self.generation != generation {
            // Compaction has replaced segments, and may have dropped entries.
            (*self, bytes) = (AbortedLookup::new(self.from), None);
            self.generation = generation;
        }
        let stable = partition.last_stable();
        loop {
            let Some(segment) = self.next_index(partition) else {
                return LookupStep::Ready(Ok(self.all(stable)));
            };
            if Some(segment.base) != self.segment {
                // Retention may have deleted the segment that was read, so discard its bytes.
                self.begin(segment);
                bytes = None;
            }
            let log = partition.log_ref();
            let path = log.dir.join(file_name(segment.base.get(), FileKind::TxnIndex));
            let local = log.segments.get(log.segments.floor(segment.base));
            let local = local.filter(|local| local.base() == segment.base);
            if let Some(rows) = local.and_then(|local| local.aborted_rows()) {
                let (entry, many) = self.next_read(segment);
                let at = |entry: u64| entry as usize * TXN_ENTRY_LEN;
                let rows = rows.get(at(entry)..at(entry + many)).unwrap_or_default();
                if self.take(rows, segment).is_none() {
                    return LookupStep::Ready(Err(LostIndex { path }));
                }
                if self.found.len() >= FOUND_MAX {
                    return LookupStep::Ready(Ok(self.first_part(stable)));
                }
                continue;
            }
            let file = match &self.opened {
                None => return LookupStep::Open { path, how: OpenHow::default() },
                Some(Err(Errno::ENOENT)) => return LookupStep::Ready(Err(LostIndex { path })),
                Some(Err(errno)) => return LookupStep::Failed { path, errno: *errno },
                Some(Ok(file)) => file.id(),
            };
            if bytes.take().is_some_and(|bytes| self.take(bytes, segment).is_none()) {
                return LookupStep::Ready(Err(LostIndex { path }));
            }
            if self.found.len() >= FOUND_MAX {
                return LookupStep::Ready(Ok(self.first_part(stable)));
            }
            if self.at < segment.entries {
                let (entry, many) = self.next_read(segment);
                let entry_len = TXN_ENTRY_LEN as u64;
                let max = u32::try_from(many * entry_len).expect("READ_ENTRIES at most");
                return LookupStep::Read { file, pos: entry * entry_len, max };
            }
        }
    }

    /// The current segment if it has unread entries, or else the next one that has any.
    fn next_index(&self, partition: &mut Partition) -> Option<TxnIndexFile> {
        let has_more = |index: &TxnIndexFile| {
            index.entries > if Some(index.base) == self.segment { self.at } else { 0 }
        };
        let from = self.segment.unwrap_or(self.from);
        let evicted = partition.remote_segments();
        let first = evicted.partition_point(|segment| segment.end <= from.get());
        let mut evicted = evicted[first..].iter().filter_map(|segment| {
            Some(TxnIndexFile { base: Offset::new(segment.base)?, entries: segment.aborted.into() })
        });
        if let Some(index) = evicted.find(has_more) {
            return Some(index);
        }
        // A marker at or above the high watermark may be rolled back, and its transaction is not
        // stable, so no reader needs it.
        let high = partition.high_watermark();
        let segments = &*partition.log_ref().segments;
        (segments.floor(from)..=segments.active_number())
            .filter_map(|number| segments.get(number))
            .map(|one| TxnIndexFile { base: one.base(), entries: one.aborted_before(high) })
            .find(has_more)
    }

    fn begin(&mut self, segment: TxnIndexFile) {
        (self.segment, self.opened) = (Some(segment.base), None);
        // Only the segment that holds `from` has entries before it.
        (self.at, self.latest) = (0, if segment.base <= self.from { segment.entries } else { 0 });
    }

    /// The first entry and the number of entries to read next: one during the binary search.
    fn next_read(&self, segment: TxnIndexFile) -> (u64, u64) {
        let capacity = (FOUND_MAX - self.found.len()) as u64;
        match self.middle() {
            Some(middle) => (middle, 1),
            None => (self.at, (segment.entries - self.at).min(READ_ENTRIES).min(capacity)),
        }
    }

    fn middle(&self) -> Option<u64> {
        let unsure = self.latest.saturating_sub(self.at);
        (unsure > READ_ENTRIES).then(|| self.at + unsure / 2)
    }

    /// Consumes the entries that were read. Returns `None` if they are inconsistent.
    fn take(&mut self, bytes: &[u8], segment: TxnIndexFile) -> Option<()> {
        let mut entries = txn_index::entries(bytes).peekable();
        entries.peek()?;
        let middle = self.middle();
        for entry in entries {
            let entry = entry.ok()?;
            let is_before =
                self.found.last().is_some_and(|last| entry.last_offset <= last.last_offset);
            let is_whole = (0..=entry.last_offset).contains(&entry.first_offset);
            if is_before || !is_whole || entry.last_offset < segment.base.get() {
                return None;
            }
            let counts = entry.last_offset >= self.from.get();
            match middle {
                Some(middle) if counts => self.latest = middle,
                Some(middle) => self.at = middle + 1,
                None => {
                    self.at += 1;
                    self.found.extend(counts.then_some(entry));
                }
            }
        }
        Some(())
    }

    /// Returns a full, partial list. The omitted transactions start at or after the last stable
    /// offset of its last entry.
    fn first_part(&mut self, stable: Offset) -> AbortedList {
        let last = self.found.last().expect("the list is full");
        let next = Offset::new(last.last_offset).map_or(self.from, Offset::next);
        let known_to = Offset::new(last.last_stable_offset).unwrap_or_default().min(stable);
        AbortedList { transactions: std::mem::take(&mut self.found), next, known_to }
    }

    /// Returns the complete list.
    fn all(&mut self, stable: Offset) -> AbortedList {
        let next = stable.max(self.from);
        AbortedList { transactions: std::mem::take(&mut self.found), next, known_to: stable }
    }
}
