//! Reads the aborted transactions of a log from its `.txnindex` files.

use std::collections::BTreeSet;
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

/// The `.txnindex` files of a log.
pub(super) struct TxnIndexes<'a> {
    dir: &'a Path,
    /// Base offsets of the segments that have a `.txnindex`.
    bases: BTreeSet<i64>,
    /// Maximum number of transactions per search.
    found_max: usize,
}

impl<'a> TxnIndexes<'a> {
    pub fn list<I: Io>(
        b: &mut BlockingFs<'_, I>,
        dir: &'a Path,
        found_max: usize,
    ) -> Result<TxnIndexes<'a>, Error> {
        let entries = b.list(dir).map_err(Error::io("listing", dir))?;
        let files = entries.iter().filter_map(|entry| SegmentFile::parse(&entry.name));
        let is_index =
            |file: &SegmentFile| file.kind == FileKind::TxnIndex && file.state == FileState::Live;
        let bases = files.filter(is_index).map(|file| file.offset).collect();
        Ok(TxnIndexes { dir, bases, found_max })
    }

    /// Finds the aborted transactions that overlap the offsets of a segment.
    pub fn overlapping<I: Io>(
        &self,
        b: &mut BlockingFs<'_, I>,
        offsets: Range<i64>,
    ) -> Result<Vec<AbortedTxn>, Error> {
        let mut found = Vec::new();
        // A transaction is listed in the segment that holds its abort marker.
        for base in self.bases.range(offsets.start..) {
            let path = self.dir.join(file_name(*base, FileKind::TxnIndex));
            let file = match b.open(&path, OpenHow::default()) {
                Err(Errno::ENOENT) => continue,
                opened => opened.map_err(Error::io("opening", &path))?,
            };
            let is_complete = self.search(b, file, &path, &offsets, &mut found);
            b.close(file).map_err(Error::io("closing", &path))?;
            if is_complete? {
                break;
            }
        }
        Ok(found)
    }

    /// Searches one file. Returns true if no later entry can overlap `offsets`.
    fn search<I: Io>(
        &self,
        b: &mut BlockingFs<'_, I>,
        file: FileId,
        path: &Path,
        offsets: &Range<i64>,
        found: &mut Vec<AbortedTxn>,
    ) -> Result<bool, Error> {
        let (mut bytes, mut pos) = (vec![0; READ_BYTES], 0);
        loop {
            let read = b.read_at(file, pos, &mut bytes).map_err(Error::io("reading", path))?;
            for entry in txn_index::entries(&bytes[..read]) {
                let entry = entry.map_err(|why| Error::Damaged {
                    path: path.to_path_buf(),
                    pos,
                    why: why.to_string(),
                })?;
                pos += TXN_ENTRY_LEN as u64;
                if entry.last_offset >= offsets.start && entry.first_offset < offsets.end {
                    found.push(entry);
                }
                if found.len() > self.found_max {
                    return Err(Error::NoRoom { path: path.to_path_buf() });
                }
                if entry.last_stable_offset >= offsets.end {
                    return Ok(true);
                }
            }
            if read < READ_BYTES {
                return Ok(false);
            }
        }
    }
}
