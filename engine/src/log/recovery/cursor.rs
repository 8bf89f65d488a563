//! Reads a file's batches through one bounded buffer, whatever length their headers claim.

use std::ops::Range;

use super::Fault;
use super::MARKER_BYTES_MAX;
use crate::format::batch::RECORDS;
use crate::format::batch::{BatchError, BatchHeader, HEADER_LEN, counts_possible};
use crate::format::marker::Marker;
use crate::format::stored::{self, Checksum};
use crate::io::blocking::BlockingFs;
use crate::io::buffers::DIRECT_BLOCK;
use crate::io::unreadable::UnreadableBlocks;
use crate::io::{Errno, FileId, Io};
use crate::types::Micros;

/// The size of one read. A larger batch is checksummed in pieces.
pub(super) const WINDOW_BYTES: usize = 1 << 20;
/// The size of one read if only headers are needed, which covers an index interval.
const HEADERS_WINDOW_BYTES: usize = 8 << 10;
/// The interval between the progress messages of a long scan.
const PROGRESS_INTERVAL: Micros = Micros(2_000_000);

#[derive(Debug)]
pub(super) struct FileCursor {
    pub file: FileId,
    pub len: u64,
    window: Vec<u8>,
    window_max: usize,
    at: u64,
    /// The number of bytes read so far.
    read: u64,
    /// The time of the next progress message.
    log_at: Option<Micros>,
    /// The newest magic of a valid batch so far. The magic never decreases within a log.
    pub newest_magic: i8,
    /// Only zeros follow this position.
    used: u64,
    /// With this, unreadable blocks are noted and read as zeros. Otherwise they are an error.
    unreadable: Option<UnreadableBlocks>,
}

impl FileCursor {
    pub fn new(file: FileId, len: u64) -> FileCursor {
        FileCursor {
            file,
            len,
            window: Vec::new(),
            window_max: WINDOW_BYTES,
            at: 0,
            read: 0,
            log_at: None,
            newest_magic: 0,
            used: len,
            unreadable: None,
        }
    }

    /// Creates a cursor for which a batch with an unreadable block is invalid, and no error.
    pub fn tolerant(file: FileId, len: u64, unreadable: UnreadableBlocks) -> FileCursor {
        FileCursor { unreadable: Some(unreadable), ..FileCursor::new(file, len) }
    }

    /// The position of the first block in `bytes` that was found unreadable.
    pub fn first_unreadable(&self, bytes: Range<u64>) -> Option<u64> {
        self.unreadable.as_ref()?.first_in(bytes.start..bytes.end.min(self.len))
    }

    /// Creates a cursor with small reads, for a walk over the headers.
    pub fn for_headers(file: FileId, len: u64) -> FileCursor {
        FileCursor { window_max: HEADERS_WINDOW_BYTES, ..FileCursor::new(file, len) }
    }

    /// The number of bytes read, capped at the file's size because reads overlap.
    pub fn covered(&self) -> u64 {
        self.read.min(self.len)
    }

    /// Returns the start of the trailing zeros that preallocation leaves, but at least `from`.
    pub fn find_used<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        from: u64,
    ) -> Result<u64, Errno> {
        while self.used > from {
            let at = self.used.saturating_sub(WINDOW_BYTES as u64).max(from);
            let want = (self.used - at) as usize;
            let bytes = self.bytes(fs, at, want)?;
            let bytes = bytes.get(..want).unwrap_or(bytes);
            // The fold vectorises, unlike the search.
            let is_zero = bytes.iter().fold(0, |all, byte| all | byte) == 0;
            let last = if is_zero { None } else { bytes.iter().rposition(|byte| *byte != 0) };
            match last {
                Some(last) => {
                    self.used = at + last as u64 + 1;
                    break;
                }
                None => self.used = at,
            }
        }
        // An earlier call may have passed `from`, if the records before it end in zeros.
        Ok(self.used.max(from))
    }

    /// The result of [`FileCursor::find_used`], rounded up to a block: records may end in zeros.
    pub fn used_len(&self) -> u64 {
        self.used.next_multiple_of(DIRECT_BLOCK as u64).min(self.len)
    }

    /// Returns at least `want` bytes at `pos`, unless the file ends. `want` must fit the window.
    pub fn bytes<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        pos: u64,
        want: usize,
    ) -> Result<&[u8], Errno> {
        assert!(want <= self.window_max, "a window holds what is wanted");
        let end = self.len.min(pos.saturating_add(want as u64));
        if pos < self.at || end > self.at + self.window.len() as u64 {
            let len = (self.len.saturating_sub(pos)).min(self.window_max as u64) as usize;
            self.window.resize(len, 0);
            let read = match &mut self.unreadable {
                Some(unreadable) => unreadable.read_at(fs, self.file, pos, &mut self.window),
                None => fs.read_at(self.file, pos, &mut self.window),
            };
            self.window.truncate(read.unwrap_or(0));
            self.at = pos;
            self.read += read? as u64;
            self.log_progress(fs.io.now());
        }
        let skip = usize::try_from(pos - self.at).expect("inside the window");
        Ok(self.window.get(skip..).unwrap_or_default())
    }

    fn log_progress(&mut self, now: Micros) {
        let (pos, len) = (self.at, self.len);
        if now >= *self.log_at.get_or_insert(now.plus(PROGRESS_INTERVAL)) {
            self.log_at = Some(now.plus(PROGRESS_INTERVAL));
            tracing::info!(pos, len, read = self.read, "recovering: still reading this segment");
        }
    }

    /// Parses the header at `pos`, and checks that the batch fits the file.
    pub fn header<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        pos: u64,
    ) -> Result<Result<BatchHeader, Fault>, Errno> {
        let left = self.len.saturating_sub(pos);
        let parsed = stored::parse_header(self.bytes(fs, pos, HEADER_LEN)?);
        if self.first_unreadable(pos..pos + HEADER_LEN as u64).is_some() {
            return Ok(Err(Fault::Unreadable));
        }
        let header = match parsed {
            Ok(header) => header,
            Err(BatchError::NeedMore { need, .. }) => {
                return Ok(Err(Fault::CutShort { have: left, need: need as u64 }));
            }
            Err(error) => return Ok(Err(error.into())),
        };
        let need = header.total_len() as u64;
        if need > left {
            return Ok(Err(Fault::CutShort { have: left, need }));
        }
        Ok(Ok(header))
    }

    /// The header of a damaged batch, whatever length it claims.
    pub fn claimed<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        pos: u64,
    ) -> Result<Option<BatchHeader>, Errno> {
        Ok(stored::parse_header(self.bytes(fs, pos, HEADER_LEN)?).ok())
    }

    /// Like [`FileCursor::header`], and also verifies the checksum and the counts.
    pub fn verify<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        pos: u64,
    ) -> Result<Result<BatchHeader, Fault>, Errno> {
        let header = match self.header(fs, pos)? {
            Ok(header) => header,
            Err(fault) => return Ok(Err(fault)),
        };
        let end = pos + header.total_len() as u64;
        let mut at = pos + Checksum::from(&header) as u64;
        let mut crc = Checksum::new(&header);
        while at < end {
            let want = usize::try_from(end - at).unwrap_or(usize::MAX).min(WINDOW_BYTES);
            let bytes = self.bytes(fs, at, want)?;
            let Some(bytes) = bytes.get(..want) else { return Err(Errno::EIO) };
            crc.update(bytes);
            at += want as u64;
        }
        if self.first_unreadable(pos..end).is_some() {
            return Ok(Err(Fault::Unreadable));
        }
        let (stored, computed) = (header.crc, crc.value());
        if stored != computed {
            return Ok(Err(BatchError::Crc { stored, computed }.into()));
        }
        if !counts_possible(&header) {
            let BatchHeader { records_count, last_offset_delta, .. } = header;
            return Ok(Err(BatchError::Count { records_count, last_offset_delta }.into()));
        }
        self.newest_magic = self.newest_magic.max(header.magic);
        Ok(Ok(header))
    }

    /// Decodes the batch at `pos`, if it is a marker.
    pub fn marker<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        pos: u64,
        header: &BatchHeader,
    ) -> Result<Option<Marker>, Errno> {
        let len = header.total_len();
        if !header.is_control() || len > MARKER_BYTES_MAX {
            return Ok(None);
        }
        let payload = self.bytes(fs, pos, len)?.get(RECORDS..len).unwrap_or_default();
        Ok(Marker::decode(header, payload).map(|(marker, _)| marker))
    }
}
