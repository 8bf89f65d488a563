//! Reads the aborted transactions of a log from its `.txnindex` files, a bounded number at a time.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use super::budget::CHUNK_BYTES;
use super::error::Error;
use crate::format::name::{FileKind, FileState, SegmentFile, file_name};
use crate::format::txn_index::{self, AbortedTxn, TXN_ENTRY_LEN};
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Io};

/// Size of one read, a multiple of the entry size.
const READ_BYTES: usize = CHUNK_BYTES / 4 / TXN_ENTRY_LEN * TXN_ENTRY_LEN;
/// Every budget accepts a file of this size, twice that at which a segment rolls.
const INDEX_BYTES_MAX: u64 = (2 << 16) * TXN_ENTRY_LEN as u64;

/// The aborted transactions that overlap a range of offsets.
pub(super) struct AbortedWindow {
    pub offsets: Range<i64>,
    pub transactions: Vec<AbortedTxn>,
}

impl AbortedWindow {
    /// Drops the later half of the transactions. Returns false if no offset would be left.
    fn halve(&mut self) -> bool {
        let middle = self.transactions.len() / 2;
        let (_, median, _) =
            self.transactions.select_nth_unstable_by_key(middle, |it| it.first_offset);
        let end = median.first_offset;
        self.transactions.retain(|one| one.first_offset < end);
        self.offsets.end = end;
        !self.offsets.is_empty()
    }
}

/// The `.txnindex` files of a log.
pub(super) struct TxnIndexes<'a> {
    dir: &'a Path,
    /// The number of entries of each file, by its segment's base offset.
    entries: BTreeMap<i64, u64>,
    /// Maximum number of transactions per search.
    found_max: usize,
}

impl<'a> TxnIndexes<'a> {
    pub fn list<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dir: &'a Path,
        found_max: usize,
    ) -> Result<TxnIndexes<'a>, Error> {
        let listed = fs.list(dir).map_err(Error::io("listing", dir))?;
        let files = listed.iter().filter_map(|entry| SegmentFile::parse(&entry.name));
        let is_index =
            |file: &SegmentFile| file.kind == FileKind::TxnIndex && file.state == FileState::Live;
        let mut entries = BTreeMap::new();
        for file in files.filter(is_index) {
            let path = dir.join(file.to_string());
            let len = match fs.stat(&path) {
                Err(Errno::ENOENT) => continue,
                stat => stat.map_err(Error::io("inspecting", &path))?.len,
            };
            if len > INDEX_BYTES_MAX.max(found_max.saturating_mul(TXN_ENTRY_LEN) as u64) {
                return Err(Error::NoRoom { path });
            }
            entries.insert(file.offset, len / TXN_ENTRY_LEN as u64);
        }
        Ok(TxnIndexes { dir, entries, found_max })
    }

    /// The number of abort entries of the segment at `base`.
    pub fn entries_of(&self, base: i64) -> u64 {
        self.entries.get(&base).copied().unwrap_or(0)
    }

    /// Finds the aborted transactions that overlap `offsets` of the segment at `base`. If there are
    /// too many, the window covers only the first of these offsets.
    pub fn overlapping<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        base: i64,
        offsets: Range<i64>,
    ) -> Result<AbortedWindow, Error> {
        let mut window = AbortedWindow { offsets, transactions: Vec::new() };
        // A transaction is listed in the segment that holds its abort marker.
        for (base, _) in self.entries.range(base..) {
            let path = self.dir.join(file_name(*base, FileKind::TxnIndex));
            let file = match fs.open(&path, OpenHow::default()) {
                Err(Errno::ENOENT) => continue,
                opened => opened.map_err(Error::io("opening", &path))?,
            };
            let is_complete = self.search(fs, file, &path, &mut window);
            fs.close(file).map_err(Error::io("closing", &path))?;
            if is_complete? {
                break;
            }
        }
        Ok(window)
    }

    /// Searches one file. Returns true if no later entry can overlap the window.
    fn search<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        file: FileId,
        path: &Path,
        window: &mut AbortedWindow,
    ) -> Result<bool, Error> {
        let (mut bytes, mut pos) = (vec![0; READ_BYTES], 0);
        loop {
            let read = fs.read_at(file, pos, &mut bytes).map_err(Error::io("reading", path))?;
            for entry in txn_index::entries(&bytes[..read]) {
                let entry = entry.map_err(|why| Error::Damaged {
                    path: path.to_path_buf(),
                    pos,
                    why: why.to_string(),
                })?;
                pos += TXN_ENTRY_LEN as u64;
                let Range { start, end } = window.offsets;
                if entry.last_offset >= start && entry.first_offset < end {
                    window.transactions.push(entry);
                }
                if window.transactions.len() > self.found_max && !window.halve() {
                    return Err(Error::NoRoom { path: path.to_path_buf() });
                }
                if entry.last_stable_offset >= window.offsets.end {
                    return Ok(true);
                }
            }
            if read < READ_BYTES {
                return Ok(false);
            }
        }
    }
}
