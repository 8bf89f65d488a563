//! Reads a segment or a journal file around its unreadable blocks, for `verify`.

use std::cell::{Cell, RefCell};
use std::fs::File;
use std::io;
use std::num::NonZeroU64;
use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use rustix::fs::{Advice, OFlags, fadvise, fcntl_setfl};

use super::source::{self, ReadAt, read_full};
use crate::io::unreadable::{BLOCK_BYTES, UnreadableBlocks};
use crate::io::{Errno, page_bytes};

pub(crate) struct DriveReader {
    file: File,
    is_direct: bool,
    /// Bytes per second.
    rate: Option<NonZeroU64>,
    /// The time at which the bytes so far were due.
    due: Cell<Instant>,
    unreadable: RefCell<UnreadableBlocks>,
}

impl DriveReader {
    /// With a `rate`, it uses `O_DIRECT` where it can: a regular check should test the drive, and
    /// must not evict the consumers' pages.
    pub fn open(path: &Path, rate: Option<NonZeroU64>) -> io::Result<DriveReader> {
        let file = source::open(path)?;
        let is_direct = rate.is_some() && fcntl_setfl(&file, OFlags::DIRECT).is_ok();
        Ok(DriveReader {
            file,
            is_direct,
            rate,
            due: Cell::new(Instant::now()),
            unreadable: RefCell::default(),
        })
    }

    /// The position of the first block in `bytes` that was read as zeros.
    pub fn first_unreadable(&self, bytes: Range<u64>) -> Option<u64> {
        self.unreadable.borrow().first_in(bytes)
    }

    pub fn unreadable_blocks(&self) -> Vec<u64> {
        self.unreadable.borrow().ranges().map(|block| block.start).collect()
    }

    fn read_once(&self, into: &mut [u8], pos: u64) -> io::Result<usize> {
        if !self.is_direct {
            return read_full(&self.file, into, pos);
        }
        let (block, skip) = (BLOCK_BYTES as usize, (pos % BLOCK_BYTES) as usize);
        let len = (skip + into.len()).next_multiple_of(block);
        let mut buffer = vec![0; len + block];
        let aligned = buffer.as_ptr().addr().next_multiple_of(block) - buffer.as_ptr().addr();
        let blocks = &mut buffer[aligned..aligned + len];
        let read =
            self.file.read_at(blocks, pos - skip as u64)?.saturating_sub(skip).min(into.len());
        into[..read].copy_from_slice(&blocks[skip..skip + read]);
        Ok(read)
    }

    fn pace(&self, bytes: usize) {
        let Some(rate) = self.rate else { return };
        let due = self.due.get() + Duration::from_secs_f64(bytes as f64 / rate.get() as f64);
        std::thread::sleep(due.saturating_duration_since(Instant::now()));
        // Time that the drive has lost is not made up for by a burst.
        self.due.set(due.max(Instant::now()));
    }
}

impl ReadAt for &DriveReader {
    fn read_at(&self, into: &mut [u8], pos: u64) -> io::Result<usize> {
        self.pace(into.len());
        if self.first_unreadable(pos..pos + into.len() as u64).is_none() {
            match self.read_once(into, pos) {
                Err(error) if is_read_error(&error) => {}
                read => return read,
            }
            // The failed folio stays in the page cache, and may cover readable blocks too.
            for advice in [Advice::Random, Advice::DontNeed] {
                fadvise(&self.file, 0, None, advice)?;
            }
        }
        let errno = |error: io::Error| error.raw_os_error().map_or(Errno::EINVAL, Errno);
        let unit_bytes = if self.is_direct { BLOCK_BYTES } else { page_bytes() };
        let read = self.unreadable.borrow_mut().read_blocks(pos, into, unit_bytes, |pos, block| {
            self.read_once(block, pos).map_err(errno)
        });
        read.map_err(|errno| io::Error::from_raw_os_error(errno.0))
    }

    fn size(&self) -> io::Result<u64> {
        self.file.size()
    }
}

pub(crate) fn is_read_error(error: &io::Error) -> bool {
    error.raw_os_error() == Some(libc::EIO)
}
