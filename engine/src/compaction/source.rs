//! Reads the batches of a closed segment in order, and verifies their CRCs and that order.

use std::path::{Path, PathBuf};

use super::OldSegment;
use super::budget::CHUNK_BYTES;
use super::error::Error;
use super::filter::TOO_LARGE;
use crate::format::batch::{BatchError, BatchHeader, HEADER_LEN};
use crate::format::name::{FileKind, file_name};
use crate::format::stored;
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Io};

/// A larger batch length is treated as corruption, without allocating for it.
const BATCH_BYTES_MAX: usize = 1 << 29;

pub(super) struct SegmentReader {
    path: PathBuf,
    file: FileId,
    len: u64,
    /// Position of the window in the file.
    at: u64,
    window: Vec<u8>,
    /// Bytes of the window that were already consumed.
    consumed: usize,
    /// Batches are read whole, so a larger one is an error.
    batch_bytes_max: usize,
    /// The offset after the last batch.
    next_offset: i64,
}

impl SegmentReader {
    pub fn open<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        segment: &OldSegment,
        batch_bytes_max: usize,
    ) -> Result<SegmentReader, Error> {
        let OldSegment { base, len, .. } = *segment;
        let path = dir.join(file_name(base, FileKind::Log));
        let file = fs.open(&path, OpenHow::default()).map_err(Error::io("opening", &path))?;
        Ok(SegmentReader {
            path,
            file,
            len,
            at: 0,
            window: Vec::new(),
            consumed: 0,
            batch_bytes_max,
            next_offset: base,
        })
    }

    /// The next batch; `None` at the end.
    pub fn next<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
    ) -> Result<Option<(BatchHeader, &[u8])>, Error> {
        if self.pos() >= self.len {
            return Ok(None);
        }
        let header = loop {
            let ahead = self.window.get(self.consumed..).unwrap_or_default();
            match stored::verify(ahead) {
                Ok(header) => break header,
                Err(BatchError::NeedMore { have, need }) => {
                    // A legacy message may be shorter than a batch header.
                    let left = self.len - self.pos();
                    let short = usize::try_from(left).unwrap_or(usize::MAX).min(HEADER_LEN);
                    let need = if need <= HEADER_LEN { short } else { need };
                    if have >= need || need as u64 > left || need > BATCH_BYTES_MAX {
                        return Err(self.damaged(&format!("invalid batch length of {need} bytes")));
                    }
                    if need > self.batch_bytes_max {
                        return Err(self.unreadable(TOO_LARGE));
                    }
                    self.read(fs, need)?;
                }
                Err(fault) => return Err(self.damaged(&fault)),
            }
        };
        // No CRC covers the base offset, and a pass would keep the wrong record of a key.
        if header.base_offset < self.next_offset {
            return Err(self.damaged(&"its offsets overlap those before it"));
        }
        self.next_offset = header.next_offset();
        let from = self.consumed;
        self.consumed += header.total_len();
        Ok(Some((header, self.window.get(from..self.consumed).unwrap_or_default())))
    }

    /// Position of the next batch.
    pub fn pos(&self) -> u64 {
        self.at + self.consumed as u64
    }

    /// A corruption error at the current position.
    pub fn damaged(&self, why: &impl std::fmt::Display) -> Error {
        Error::Damaged { path: self.path.clone(), pos: self.pos(), why: why.to_string() }
    }

    /// Like [`SegmentReader::damaged`], for a reason that may also be [`TOO_LARGE`].
    pub fn unreadable(&self, why: &str) -> Error {
        if why == TOO_LARGE {
            Error::NoRoom { path: self.path.clone() }
        } else {
            self.damaged(&why)
        }
    }

    /// Moves the window to the next batch and fills it with at least `need` bytes.
    fn read<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, need: usize) -> Result<(), Error> {
        self.at = self.pos();
        self.window.drain(..std::mem::take(&mut self.consumed));
        let left = usize::try_from(self.len - self.at).unwrap_or(usize::MAX);
        let len = need.max(CHUNK_BYTES).min(left);
        self.window.reserve_exact(len.saturating_sub(self.window.len()));
        while self.window.len() < len {
            let have = self.window.len();
            self.window.resize(len.min(have + CHUNK_BYTES), 0);
            let into = self.window.get_mut(have..).unwrap_or_default();
            let read = fs.read_once_at(self.file, self.at + have as u64, into);
            if read == Err(Errno::EIO) {
                let (path, pos) = (self.path.clone(), self.at + have as u64);
                return Err(Error::Damaged { path, pos, why: Errno::EIO.to_string() });
            }
            let read = read.map_err(Error::io("reading", &self.path))?;
            self.window.truncate(have + read);
            if read == 0 {
                break;
            }
        }
        if self.window.len() < need { Err(self.damaged(&"unexpected end of file")) } else { Ok(()) }
    }

    pub fn close<I: Io>(self, fs: &mut BlockingFs<'_, I>) -> Result<(), Error> {
        fs.close(self.file).map_err(Error::io("closing", &self.path))
    }
}
