//! Compares a segment's index entries with its batches, streaming both in one pass.

use std::collections::HashSet;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use crate::format::batch::BatchHeader;
use crate::format::index::{IndexFault, OffsetEntry, TimeEntry};
use crate::format::txn_index::{self, AbortedTxn, TXN_ENTRY_LEN};
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::index_file::{Entries, IndexEntry};
use crate::tools::partition::read_small;
use crate::tools::producers::is_abort;
use crate::tools::source;
use crate::tools::walk::ScannedBatch;

/// A position in one index, at the next entry that the scan has not reached, and its faults.
struct IndexCursor<E> {
    path: PathBuf,
    entries: Entries<File, E>,
    next: Option<E>,
    /// The first fault, and the offset that it is about.
    fault: Option<(String, Option<i64>)>,
    /// Number of wrong entries.
    wrong: u64,
}

impl<E: IndexEntry> IndexCursor<E> {
    /// Opens an index file. Returns `None` if there is none.
    fn open(path: &Path) -> io::Result<Option<IndexCursor<E>>> {
        let Some(file) = source::open_optional(path)? else { return Ok(None) };
        let mut entries = Entries::new(file)?;
        let next = entries.next_entry()?.filter(|entry: &E| !entry.is_blank());
        let path = path.to_path_buf();
        Ok(Some(IndexCursor { path, entries, next, fault: None, wrong: 0 }))
    }

    fn advance(&mut self) -> io::Result<()> {
        self.next = self.entries.next_entry()?;
        Ok(())
    }

    fn wrong(&mut self, fault: impl FnOnce(usize) -> String, offset: i64) {
        self.wrong += 1;
        let number = self.entries.number().saturating_sub(1);
        self.fault.get_or_insert_with(|| (fault(number), Some(offset)));
    }

    /// Reports the index's faults; remaining entries match no batch. `trimmed` forbids unused
    /// space.
    fn close(
        mut self,
        kind: FindingKind,
        trimmed: bool,
        left: impl Fn(&E) -> (String, i64),
        reporter: &mut dyn Reporter,
    ) -> io::Result<()> {
        while let Some(entry) = self.next {
            let (fault, offset) = left(&entry);
            self.wrong(|number| format!("entry {number} {fault}"), offset);
            self.advance()?;
        }
        let (unused, written) = self.entries.unused()?;
        if let Some(fault) = self.entries.fault() {
            self.wrong += 1;
            self.fault = Some((fault.to_string(), None));
        } else if let Some(pos) = written.filter(|_| unused >= E::LEN as u64) {
            self.fault.get_or_insert((format!("bytes at position {pos}, after its end"), None));
        } else if !self.entries.file_len().is_multiple_of(E::LEN as u64) {
            let len = usize::try_from(self.entries.file_len()).unwrap_or(usize::MAX);
            let fault = IndexFault::Length { len, entry_len: E::LEN }.to_string();
            self.fault.get_or_insert((fault, None));
        } else if trimmed && unused > 0 {
            let fault = format!("{unused} unused bytes, which a Kafka broker reads as entries");
            self.fault.get_or_insert((fault, None));
        }
        if let Some((fault, offset)) = self.fault {
            let fault = match self.wrong {
                0 | 1 => fault,
                wrong => format!("{fault}; {wrong} entries are wrong"),
            };
            let finding = Finding::new(kind, self.path, fault);
            reporter.finding(match offset {
                Some(offset) => finding.offsets(offset, None),
                None => finding,
            });
        }
        Ok(())
    }
}

/// The index files of one segment.
pub(super) struct Indexes {
    base_offset: i64,
    offsets: Option<IndexCursor<OffsetEntry>>,
    times: Option<IndexCursor<TimeEntry>>,
    aborted: TxnIndexCheck,
    /// Greatest timestamp of the batches so far.
    max_timestamp: i64,
    last_time: Option<i64>,
    /// True after unreadable batches, to which an entry may refer.
    gap: bool,
}

impl Indexes {
    pub fn open(base_offset: i64, path: impl Fn(&str) -> PathBuf) -> io::Result<Indexes> {
        Ok(Indexes {
            base_offset,
            offsets: IndexCursor::open(&path("index"))?,
            times: IndexCursor::open(&path("timeindex"))?,
            aborted: TxnIndexCheck::open(&path("txnindex"))?,
            max_timestamp: -1,
            last_time: None,
            gap: false,
        })
    }

    /// Returns the indexes that a closed segment needs and this one lacks.
    pub fn missing(&self) -> impl Iterator<Item = (FindingKind, &'static str)> + use<> {
        let offsets = self.offsets.is_none().then_some((FindingKind::Index, "index"));
        let times = self.times.is_none().then_some((FindingKind::TimeIndex, "timeindex"));
        offsets.into_iter().chain(times)
    }

    pub fn check_batch(
        &mut self,
        batch: &ScannedBatch<'_>,
        open: &mut HashSet<i64>,
    ) -> io::Result<()> {
        let header = &batch.header;
        self.check_offsets(batch.pos, header)?;
        self.check_times(header)?;
        let ends_records = header.is_control() && open.remove(&header.producer_id);
        if header.is_transactional() && !header.is_control() {
            open.insert(header.producer_id);
        }
        self.aborted.check_batch(batch, ends_records, self.gap);
        Ok(())
    }

    fn check_offsets(&mut self, pos: u64, header: &BatchHeader) -> io::Result<()> {
        let base_offset = self.base_offset;
        let Some(cursor) = &mut self.offsets else { return Ok(()) };
        while let Some(entry) = cursor.next.filter(|entry| u64::from(entry.pos) <= pos) {
            let offset = base_offset.saturating_add(i64::from(entry.relative_offset.cast_signed()));
            let at = entry.pos;
            if u64::from(at) < pos {
                let fault = |n| format!("entry {n} points at position {at}, where no batch begins");
                cursor.wrong(fault, offset);
            } else if offset < header.base_offset {
                // An offset above the batch's last one is valid: a multi-batch append gets one
                // entry.
                let first = header.base_offset;
                let fault = |n| {
                    format!(
                        "entry {n} sends offset {offset} to position {at}, which is too far: \
                         offset {first} begins there"
                    )
                };
                cursor.wrong(fault, offset);
            }
            cursor.advance()?;
        }
        Ok(())
    }

    fn check_times(&mut self, header: &BatchHeader) -> io::Result<()> {
        let before = self.max_timestamp;
        self.max_timestamp = before.max(header.max_timestamp);
        let (after, base_offset, gap) = (self.max_timestamp, self.base_offset, self.gap);
        let Some(cursor) = &mut self.times else { return Ok(()) };
        let offset_of = |entry: &TimeEntry| {
            base_offset.saturating_add(i64::from(entry.relative_offset.cast_signed()))
        };
        while let Some(entry) = cursor.next.filter(|e| offset_of(e) <= header.last_offset()) {
            let (time, offset) = (entry.timestamp, offset_of(&entry));
            let max = if offset < header.base_offset { before } else { after };
            if time < max || (time > max && !gap) {
                let fault = |n| {
                    format!(
                        "entry {n} says that up to offset {offset} no time is above {time}; \
                             the greatest is {max}"
                    )
                };
                cursor.wrong(fault, offset);
            }
            self.last_time = Some(time);
            cursor.advance()?;
        }
        Ok(())
    }

    /// Returns true if the next entry of an index is for one of these offsets, and its other field
    /// lies behind all batches too.
    pub fn name_any_of(&self, offsets: Range<i64>, log_bytes: u64) -> bool {
        let is_named =
            |relative: u32| offsets.contains(&self.base_offset.saturating_add(relative.into()));
        let (offset, time) = (
            self.offsets.as_ref().and_then(|it| it.next),
            self.times.as_ref().and_then(|it| it.next),
        );
        offset.is_some_and(|it| is_named(it.relative_offset) && u64::from(it.pos) >= log_bytes)
            || time
                .is_some_and(|it| is_named(it.relative_offset) && it.timestamp > self.max_timestamp)
    }

    /// Skips an invalid range, and the entries that point into it.
    pub fn skip(&mut self, end_pos: u64) -> io::Result<()> {
        self.gap = true;
        if let Some(cursor) = &mut self.offsets {
            while cursor.next.is_some_and(|entry| u64::from(entry.pos) < end_pos) {
                cursor.advance()?;
            }
        }
        Ok(())
    }

    /// Reports all faults. `closed` is true for a sealed segment, or after a clean stop.
    pub fn close(
        mut self,
        log_bytes: u64,
        closed: bool,
        reporter: &mut dyn Reporter,
    ) -> io::Result<()> {
        let (max, last_time) = (self.max_timestamp, self.last_time);
        let base_offset = self.base_offset;
        let offset_of =
            |relative: u32| base_offset.saturating_add(i64::from(relative.cast_signed()));
        if let Some(cursor) = self.offsets.take() {
            let left = |entry: &OffsetEntry| {
                let (pos, offset) = (entry.pos, offset_of(entry.relative_offset));
                (format!("points at position {pos} of a log of {log_bytes} bytes"), offset)
            };
            cursor.close(FindingKind::Index, closed, left, reporter)?;
        }
        if let Some(mut cursor) = self.times.take() {
            while self.gap && cursor.next.is_some() {
                cursor.advance()?;
            }
            if closed && cursor.next.is_none() && max > last_time.unwrap_or(-1) {
                let ends = last_time.map_or("no entry".to_owned(), |time| format!("time {time}"));
                let fault = format!("ends with {ends}; the log's greatest time is {max}");
                cursor.fault.get_or_insert((fault, None));
            }
            let left = |entry: &TimeEntry| {
                let offset = offset_of(entry.relative_offset);
                (format!("names offset {offset}, after the end of the log"), offset)
            };
            cursor.close(FindingKind::TimeIndex, closed, left, reporter)?;
        }
        self.aborted.close(self.gap, closed, reporter);
        Ok(())
    }
}

/// The `.txnindex` file. Each entry names the marker that aborted a transaction. Once the segment
/// is closed, each aborted transaction with records has an entry.
struct TxnIndexCheck {
    path: PathBuf,
    entries: std::vec::IntoIter<AbortedTxn>,
    next: Option<AbortedTxn>,
    faults: Vec<String>,
    /// The offset of the first abort marker that lacks its entry.
    unlisted: Option<i64>,
}

impl TxnIndexCheck {
    fn open(path: &Path) -> io::Result<TxnIndexCheck> {
        let bytes = read_small(path)?.unwrap_or_default();
        let mut faults = Vec::new();
        let mut entries: Vec<AbortedTxn> = Vec::new();
        for (number, entry) in txn_index::entries(&bytes).enumerate() {
            match entry {
                Ok(entry) if entries.last().is_some_and(|l| l.last_offset >= entry.last_offset) => {
                    faults.push(format!("entry {number} is out of order"));
                }
                Ok(entry) => entries.push(entry),
                Err(error) => faults.push(format!("entry {number}: {error}")),
            }
        }
        if !bytes.len().is_multiple_of(TXN_ENTRY_LEN) {
            let (len, entry_len) = (bytes.len(), TXN_ENTRY_LEN);
            faults.push(IndexFault::Length { len, entry_len }.to_string());
        }
        let mut entries = entries.into_iter();
        let next = entries.next();
        Ok(TxnIndexCheck { path: path.to_path_buf(), entries, next, faults, unlisted: None })
    }

    /// `ends_records` is true for a control batch of a producer with an open transaction.
    fn check_batch(&mut self, batch: &ScannedBatch<'_>, ends_records: bool, gap: bool) {
        let header = &batch.header;
        let mut lacks_entry = ends_records && is_abort(batch);
        while let Some(txn) = self.next.filter(|txn| txn.last_offset <= header.last_offset()) {
            let is_marker = txn.last_offset >= header.base_offset
                && txn.producer_id == header.producer_id
                && is_abort(batch);
            if !is_marker && !gap {
                self.no_marker(&txn);
            }
            lacks_entry &= !is_marker;
            self.next = self.entries.next();
        }
        if lacks_entry {
            self.unlisted.get_or_insert(header.base_offset);
        }
    }

    fn no_marker(&mut self, txn: &AbortedTxn) {
        let AbortedTxn { producer_id, last_offset, .. } = txn;
        self.faults.push(format!("no marker of producer {producer_id} at offset {last_offset}"));
    }

    fn close(mut self, gap: bool, closed: bool, reporter: &mut dyn Reporter) {
        while let Some(txn) = self.next.filter(|_| !gap) {
            self.no_marker(&txn);
            self.next = self.entries.next();
        }
        if let Some(offset) = self.unlisted.filter(|_| closed && self.faults.is_empty()) {
            self.faults.push(format!("no entry for the abort marker at offset {offset}"));
        }
        if let Some(first) = self.faults.first() {
            let fault = match self.faults.len() {
                1 => first.clone(),
                faults => format!("{first}; {faults} entries are wrong"),
            };
            reporter.finding(Finding::new(FindingKind::TxnIndex, self.path, fault));
        }
    }
}
