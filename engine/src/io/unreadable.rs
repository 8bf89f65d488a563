//! Reads a file around its unreadable blocks, and copies such a file.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use super::blocking::BlockingFs;
use super::op::OpenHow;
use super::{Errno, FileId, Io};

/// The unit in which damage is noted: the smallest page, and the largest common sector.
pub const BLOCK_BYTES: u64 = 4096;
/// A block counts as unreadable after this many failed reads.
const TRIES: usize = 2;
const COPY_STEP_BYTES: u64 = 1 << 20;

/// The blocks of one file whose reads have failed with `EIO`. They are not read again, because a
/// drive may take seconds for each attempt.
#[derive(Clone, Debug, Default)]
pub struct UnreadableBlocks {
    numbers: BTreeSet<u64>,
    /// With more blocks than this, a read fails.
    limit: Option<usize>,
}

impl UnreadableBlocks {
    pub fn at_most(blocks: usize) -> UnreadableBlocks {
        UnreadableBlocks { numbers: BTreeSet::new(), limit: Some(blocks) }
    }

    /// The position of the first unreadable block that overlaps `bytes`.
    pub fn first_in(&self, bytes: Range<u64>) -> Option<u64> {
        let first = self.numbers.range(bytes.start / BLOCK_BYTES..).next()? * BLOCK_BYTES;
        (first < bytes.end && !bytes.is_empty()).then_some(first)
    }

    /// The byte range of each block, in order.
    pub fn ranges(&self) -> impl Iterator<Item = Range<u64>> {
        self.numbers.iter().map(|number| number * BLOCK_BYTES..(number + 1) * BLOCK_BYTES)
    }

    /// Like [`BlockingFs::read_at`], but an unreadable block is noted, and reads as zeros. `buf`
    /// must not extend beyond the end of the file.
    pub fn read_at<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        file: FileId,
        pos: u64,
        buf: &mut [u8],
    ) -> Result<usize, Errno> {
        if self.first_in(pos..pos + buf.len() as u64).is_none() {
            match fs.read_at(file, pos, buf) {
                Err(Errno::EIO) => {}
                read => return read,
            }
            // The failed folio stays in the page cache, and may cover readable blocks too.
            fs.io.advise_random(file);
            fs.drop_cache(file)?;
        }
        self.read_blocks(pos, buf, fs.io.page_bytes(), |pos, block| fs.read_at(file, pos, block))
    }

    /// Fills `buf` with one call of `read` for each block. Reads fail in units of `unit_bytes`, so
    /// the other blocks of a failed unit are not tried.
    pub fn read_blocks(
        &mut self,
        pos: u64,
        buf: &mut [u8],
        unit_bytes: u64,
        mut read: impl FnMut(u64, &mut [u8]) -> Result<usize, Errno>,
    ) -> Result<usize, Errno> {
        let mut done = 0;
        while done < buf.len() {
            let at = pos + done as u64;
            let len = (buf.len() - done).min((BLOCK_BYTES - at % BLOCK_BYTES) as usize);
            let block = &mut buf[done..done + len];
            let unit = at - at % unit_bytes;
            let tries = if self.first_in(unit..unit + unit_bytes).is_some() { 0 } else { TRIES };
            match (0..tries).map(|_| read(at, block)).find(|read| *read != Err(Errno::EIO)) {
                Some(Ok(read)) if read < len => return Ok(done + read),
                Some(read) => _ = read?,
                None if self.limit.is_some_and(|limit| self.numbers.len() >= limit) => {
                    return Err(Errno::EIO);
                }
                None => {
                    self.numbers.insert(at / BLOCK_BYTES);
                    block.fill(0);
                }
            }
            done += len;
        }
        Ok(done)
    }

    /// Appends `bytes` of the open file `from` to `into`. Unreadable blocks become zeros.
    pub fn copy<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        from: FileId,
        bytes: Range<u64>,
        into: &mut NewFile,
    ) -> Result<(), Errno> {
        let mut step = Vec::new();
        for pos in bytes.clone().step_by(COPY_STEP_BYTES as usize) {
            step.resize((bytes.end - pos).min(COPY_STEP_BYTES) as usize, 0);
            let read = self.read_at(fs, from, pos, &mut step)?;
            into.append(fs, &step[..read])?;
        }
        Ok(())
    }
}

/// A file that is being written from its start.
pub struct NewFile {
    file: FileId,
    len: u64,
}

impl NewFile {
    /// Creates or truncates the file, has `fill` write it, and calls `fdatasync`. After an error
    /// the file is removed.
    pub fn write<'a, I: Io>(
        fs: &mut BlockingFs<'a, I>,
        path: &Path,
        fill: impl FnOnce(&mut BlockingFs<'a, I>, &mut NewFile) -> Result<(), Errno>,
    ) -> Result<(), Errno> {
        let how = OpenHow { write: true, create: true, truncate: true, ..OpenHow::default() };
        let file = fs.open(path, how)?;
        let written = fill(fs, &mut NewFile { file, len: 0 }).and_then(|()| fs.fdatasync(file));
        written.and(fs.close(file)).inspect_err(|_| _ = fs.unlink(path))
    }

    pub fn append<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, bytes: &[u8]) -> Result<(), Errno> {
        fs.write_at(self.file, self.len, bytes)?;
        self.len += bytes.len() as u64;
        Ok(())
    }
}

/// Copies a whole file with its modification time, and returns the blocks that became zeros.
pub fn copy_file<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    from: &Path,
    to: &Path,
) -> Result<UnreadableBlocks, Errno> {
    let (stat, mut unreadable) = (fs.stat(from)?, UnreadableBlocks::default());
    let source = fs.open(from, OpenHow::default())?;
    let copied = NewFile::write(fs, to, |fs, into| {
        unreadable.copy(fs, source, 0..stat.len, into)?;
        fs.io.set_modified(to, stat.modified_ms)
    });
    copied.and(fs.close(source)).map(|()| unreadable)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_page_that_has_failed_is_not_read_again_for_each_of_its_blocks() {
        const PAGE: u64 = 64 << 10;
        let (mut unreadable, mut failures) = (UnreadableBlocks::default(), 0);
        let mut buf = vec![7; 3 * PAGE as usize];
        let read = unreadable.read_blocks(0, &mut buf, PAGE, |pos, block| {
            failures += usize::from(pos / PAGE == 1);
            if pos / PAGE == 1 { Err(Errno::EIO) } else { Ok(block.len()) }
        });
        assert_eq!((read, failures), (Ok(buf.len()), TRIES));
        assert!(buf == [[7; PAGE as usize], [0; PAGE as usize], [7; PAGE as usize]].concat());
        let starts = unreadable.ranges().map(|block| block.start);
        assert!(starts.eq((PAGE..2 * PAGE).step_by(BLOCK_BYTES as usize)));
    }
}
