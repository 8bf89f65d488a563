//! Writes a new segment and its indexes as `.cleaned` files, which recovery deletes. `swap` renames
//! them once they are durable.

use std::path::{Path, PathBuf};

use super::budget::CHUNK_BYTES;
use super::error::Error;
use crate::format::batch::BatchHeader;
use crate::format::index::{IndexBuilder, IndexLimits, relative_offset};
use crate::format::name::{FileKind, FileState, SegmentFile};
use crate::format::txn_index::AbortedTxn;
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Io};

/// A segment written by compaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewSegment {
    pub base: i64,
    /// Length of the `.log` file.
    pub len: u64,
    /// The content of the `.index` file and, below, of the `.timeindex` file.
    pub index: Vec<u8>,
    pub time_index: Vec<u8>,
    /// The content of the `.txnindex` file: aborted transactions that consumers still need.
    pub txn_index: Vec<u8>,
}

pub fn path_of(dir: &Path, offset: i64, kind: FileKind, state: FileState) -> PathBuf {
    dir.join(SegmentFile { offset, kind, state }.to_string())
}

pub(super) struct SegmentWriter {
    /// `None` in a dry run.
    log: Option<(FileId, PathBuf)>,
    base: i64,
    /// The latest modification time of the segments that this one replaces.
    arrival_ms: i64,
    /// Length of the log, including buffered bytes.
    len: u64,
    unwritten: Vec<u8>,
    builder: IndexBuilder,
    index: Vec<u8>,
    time_index: Vec<u8>,
    txn_index: Vec<u8>,
}

impl SegmentWriter {
    /// Starts a segment. Without a directory, nothing is written.
    pub fn begin<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dir: Option<&Path>,
        base: i64,
        arrival_ms: i64,
        limits: IndexLimits,
    ) -> Result<SegmentWriter, Error> {
        let log = dir.map(|dir| create(fs, path_of(dir, base, FileKind::Log, FileState::Cleaned)));
        Ok(SegmentWriter {
            log: log.transpose()?,
            base,
            arrival_ms,
            len: 0,
            unwritten: Vec::with_capacity(CHUNK_BYTES),
            builder: IndexBuilder::new(base, limits),
            index: Vec::new(),
            time_index: Vec::new(),
            txn_index: Vec::new(),
        })
    }

    /// True if another batch fits a segment of at most `bytes_max`.
    pub fn has_capacity(&self, header: &BatchHeader, bytes_max: u64) -> bool {
        let offsets_fit = relative_offset(self.base, header.last_offset()).is_some();
        self.len == 0 || (offsets_fit && self.len + header.total_len() as u64 <= bytes_max)
    }

    pub fn push<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        header: &BatchHeader,
        bytes: &[u8],
    ) -> Result<(), Error> {
        let entries = self.builder.on_batch(self.len, header.last_offset(), header.max_timestamp);
        if let Some((entry, timed)) = entries {
            self.index.extend_from_slice(&entry.encode());
            self.time_index.extend(timed.into_iter().flat_map(|timed| timed.encode()));
        }
        if self.log.is_none() {
            self.len += bytes.len() as u64;
            return Ok(());
        }
        let mut rest = bytes;
        while !rest.is_empty() {
            let (part, behind) = rest.split_at(rest.len().min(CHUNK_BYTES - self.unwritten.len()));
            self.unwritten.extend_from_slice(part);
            self.len += part.len() as u64;
            if self.unwritten.len() == CHUNK_BYTES {
                self.write(fs)?;
            }
            rest = behind;
        }
        Ok(())
    }

    pub fn arrival_ms(&self) -> i64 {
        self.arrival_ms
    }

    /// Adds a `.txnindex` entry for a transaction whose abort marker is in this segment.
    pub fn add_aborted(&mut self, aborted: &AbortedTxn) {
        self.txn_index.extend_from_slice(&aborted.encode());
    }

    fn write<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Result<(), Error> {
        let Some((file, path)) = &self.log else { return Ok(()) };
        let pos = self.len - self.unwritten.len() as u64;
        fs.write_at(*file, pos, &self.unwritten).map_err(Error::io("writing", path))?;
        self.unwritten.clear();
        Ok(())
    }

    /// Completes the segment and syncs its files. Their directory entries are not durable yet.
    pub fn finish<I: Io>(
        mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: Option<&Path>,
    ) -> Result<NewSegment, Error> {
        self.time_index.extend(self.builder.close().into_iter().flat_map(|last| last.encode()));
        if let Err(error) = self.write(fs) {
            self.abandon(fs);
            return Err(error);
        }
        if let Some((file, path)) = self.log.take() {
            keep_arrival(fs, &path, self.arrival_ms);
            // Drop the new file's pages, so that they do not evict hot data from the page cache.
            let flushed = fs.fdatasync(file).and_then(|()| fs.drop_cache(file));
            fs.close(file).map_err(Error::io("closing", &path))?;
            flushed.map_err(Error::io("flushing", &path))?;
        }
        if let Some(dir) = dir {
            let txn_index = Some(&self.txn_index).filter(|index| !index.is_empty());
            let files = [
                (FileKind::OffsetIndex, Some(&self.index)),
                (FileKind::TimeIndex, Some(&self.time_index)),
                (FileKind::TxnIndex, txn_index),
            ];
            for (kind, bytes) in files {
                let Some(bytes) = bytes else { continue };
                let (file, path) = create(fs, path_of(dir, self.base, kind, FileState::Cleaned))?;
                let written = write_in_chunks(fs, file, bytes).and_then(|()| fs.fdatasync(file));
                fs.close(file).map_err(Error::io("closing", &path))?;
                written.map_err(Error::io("writing", &path))?;
            }
        }
        let SegmentWriter { base, len, index, time_index, txn_index, .. } = self;
        Ok(NewSegment { base, len, index, time_index, txn_index })
    }

    /// Closes the file of a discarded segment.
    pub fn abandon<I: Io>(self, fs: &mut BlockingFs<'_, I>) {
        if let Some((file, _)) = self.log {
            let _ = fs.close(file); // the content is discarded
        }
    }
}

/// Retention counts from a file's modification time, so a pass must not renew that. But the
/// uploader tells a rewritten file by a changed time, so it advances by a step that the file system
/// keeps. After an error the records only count as younger.
fn keep_arrival<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path, arrival_ms: i64) {
    for step_ms in [1, 2000] {
        let _ = fs.io.set_modified(path, arrival_ms.saturating_add(step_ms));
        if fs.stat(path).is_ok_and(|stat| stat.modified_ms > arrival_ms) {
            return;
        }
    }
}

/// Writes a whole file in chunks, to avoid a large pool buffer.
fn write_in_chunks<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    file: FileId,
    bytes: &[u8],
) -> Result<(), Errno> {
    let mut chunks = (0..).step_by(CHUNK_BYTES).zip(bytes.chunks(CHUNK_BYTES));
    chunks.try_for_each(|(pos, chunk)| fs.write_at(file, pos, chunk))
}

fn create<I: Io>(fs: &mut BlockingFs<'_, I>, path: PathBuf) -> Result<(FileId, PathBuf), Error> {
    let how = OpenHow { write: true, create: true, truncate: true, ..OpenHow::default() };
    let file = fs.open(&path, how).map_err(Error::io("creating", &path))?;
    Ok((file, path))
}
