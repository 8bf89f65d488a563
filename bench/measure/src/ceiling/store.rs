//! The files of the minimal produce servers, and the methods that make them durable.

use std::fs::File;
use std::io::{self, IoSlice};
use std::path::Path;
use std::time::Instant;

use super::{TrialContext, create_new};
use crate::load::frames::ProduceFrames;
use crate::load::wire;
use crate::sys::{self, AlignedBuf, DIRECT_ALIGN, SyncRing};

/// `IOV_MAX`.
const SLICES_MAX: usize = 1024;
/// Larger frames gain nothing from zero-fill preallocation.
const SMALL_BYTES: usize = 16 << 10;
/// Bytes of zero-fill preallocation for small frames, over all files.
const ZEROS_BYTES: u64 = 64 << 20;

/// The step after which a batch is acked.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum AckAfter {
    /// A write to the page cache.
    Write,
    /// One fdatasync for each batch, before the next batch is written.
    Each,
    /// Group commit: one fdatasync for each dirty file, all in parallel.
    GroupCommit,
    /// Group commit with one syncfs.
    Syncfs,
    /// A write with `O_DIRECT` and `RWF_DSYNC` into a pre-written file.
    Dsync,
}

impl AckAfter {
    /// True if each batch must be durable before the next one is written.
    pub fn one_by_one(self) -> bool {
        matches!(self, Self::Each | Self::Dsync)
    }
}

pub(super) struct BatchStore<'a> {
    ctx: &'a TrialContext<'a>,
    ack_after: AckAfter,
    files: Vec<DataFile>,
    direct: Option<DirectFile>,
    ring: Option<SyncRing>,
    /// Percentage by which each ack is delayed, so that `selfcheck` has a slowdown to detect.
    slower: u32,
    /// The arrival time of the batches that are not acked yet.
    received_at: Instant,
}

struct DataFile {
    file: File,
    pos: u64,
    /// End of the zero-filled range, where writes wrap around. `None` for a growing file.
    zeros: Option<u64>,
    dirty: bool,
}

impl DataFile {
    /// Creates a file, zero-filled to the given length. An fdatasync of a growing file also commits
    /// the file system's journal, which dominates for small batches. The server avoids that by
    /// zero-fill preallocation, so its ceiling must too.
    fn create(path: &Path, zeros: Option<u64>) -> io::Result<Self> {
        let file = zeros.map_or_else(|| create_new(path), |len| super::prewritten(path, len))?;
        Ok(Self { file, pos: 0, zeros, dirty: false })
    }

    fn write(&mut self, slices: &[IoSlice<'_>]) -> io::Result<()> {
        let want: usize = slices.iter().map(|slice| slice.len()).sum();
        if self.zeros.is_some_and(|end| self.pos + want as u64 > end) {
            self.pos = 0;
        }
        let wrote = sys::pwritev(&self.file, slices, self.pos)?;
        if wrote != want {
            return Err(io::Error::other(format!("short write: {wrote} of {want}")));
        }
        self.pos += want as u64;
        self.dirty = true;
        Ok(())
    }
}

impl<'a> BatchStore<'a> {
    /// Creates one file for each partition. `Dsync` uses the pre-written file instead.
    pub fn create(
        ctx: &'a TrialContext<'a>,
        name: &str,
        &ProduceFrames { partitions, frame_len, .. }: &ProduceFrames,
        ack_after: AckAfter,
        slower: u32,
    ) -> io::Result<Self> {
        let received_at = Instant::now();
        if ack_after == AckAfter::Dsync {
            assert_eq!(partitions, 1, "a direct store is one file");
            let direct = Some(DirectFile::open(ctx)?);
            let files = Vec::new();
            return Ok(Self { ctx, ack_after, files, direct, ring: None, slower, received_at });
        }
        let is_small = ack_after != AckAfter::Write && frame_len <= SMALL_BYTES;
        let zeros = is_small.then_some((ZEROS_BYTES / partitions as u64).max(1 << 20));
        let new = |path: &Path| DataFile::create(path, zeros);
        let files = match partitions {
            1 => vec![new(&ctx.path(name))?],
            _ => {
                std::fs::create_dir(ctx.path(name))?;
                let path = |number| ctx.path(name).join(format!("{number}"));
                (0..partitions).map(|number| new(&path(number))).collect::<io::Result<_>>()?
            }
        };
        // Without io_uring, the files are synced sequentially.
        let ring = (partitions > 1).then(|| SyncRing::new().ok()).flatten();
        Ok(Self { ctx, ack_after, files, direct: None, ring, slower, received_at })
    }

    /// Writes the batches of complete produce frames, with one `pwritev` for consecutive frames of
    /// a partition.
    pub fn write(&mut self, frames: &[&[u8]]) -> io::Result<()> {
        self.received_at = Instant::now();
        if let Some(direct) = &mut self.direct {
            return frames.iter().try_for_each(|frame| direct.write(&frame[wire::BATCH_AT..]));
        }
        let of_one_file = frames.chunk_by(|a, b| wire::partition(a) == wire::partition(b));
        for some in of_one_file.flat_map(|run| run.chunks(SLICES_MAX)) {
            let data = &mut self.files[wire::partition(some[0])];
            let slices: Vec<IoSlice<'_>> =
                some.iter().map(|frame| IoSlice::new(&frame[wire::BATCH_AT..])).collect();
            data.write(&slices)?;
        }
        Ok(())
    }

    /// Makes the written batches as durable as their acks promise, and adds the delay of `slower`.
    pub fn commit(&mut self) -> io::Result<()> {
        self.flush()?;
        let until = Instant::now() + self.received_at.elapsed() * self.slower / 100;
        while self.slower > 0 && Instant::now() < until {
            std::hint::spin_loop();
        }
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        match self.ack_after {
            AckAfter::Write | AckAfter::Dsync => return Ok(()),
            AckAfter::Syncfs => return self.ctx.device.syncfs(),
            AckAfter::Each | AckAfter::GroupCommit => {}
        }
        let dirty: Vec<&File> =
            self.files.iter().filter(|data| data.dirty).map(|data| &data.file).collect();
        match &mut self.ring {
            Some(ring) if dirty.len() > 1 => ring.fdatasync(&dirty)?,
            _ => dirty.iter().try_for_each(|file| file.sync_data())?,
        }
        self.files.iter_mut().for_each(|data| data.dirty = false);
        Ok(())
    }

    /// Extents of the first file.
    pub fn extents(&self) -> Option<u32> {
        sys::extents(&self.files.first()?.file)
    }
}

/// The pre-written file, opened with `O_DIRECT`. A batch's partial last block is rewritten with the
/// next batch.
struct DirectFile {
    file: File,
    len: u64,
    pos: u64,
    /// The aligned staging buffer. It starts with the partial block before `pos`.
    stage: AlignedBuf,
}

impl DirectFile {
    /// Larger than any batch of the load plus the partial blocks at both ends.
    const STAGE_BYTES: usize = 1 << 20;

    fn open(ctx: &TrialContext<'_>) -> io::Result<Self> {
        sys::drop_cache(&ctx.prewritten()?)?;
        let file = sys::open_direct(&ctx.prewritten_path(), true)?;
        let stage = sys::zeroed_buf(Self::STAGE_BYTES);
        Ok(Self { file, len: ctx.prewritten_bytes, pos: 0, stage })
    }

    fn write(&mut self, batch: &[u8]) -> io::Result<()> {
        if self.pos + (batch.len() + DIRECT_ALIGN) as u64 > self.len {
            self.pos = 0; // start again
        }
        let before = self.pos as usize % DIRECT_ALIGN;
        let end = before + batch.len();
        let whole = end.next_multiple_of(DIRECT_ALIGN);
        self.stage[before..end].copy_from_slice(batch);
        self.stage[end..whole].fill(0);
        let wrote = sys::pwrite_dsync(&self.file, &self.stage[..whole], self.pos - before as u64)?;
        if wrote != whole {
            return Err(io::Error::other(format!("short write: {wrote} of {whole}")));
        }
        let full = end / DIRECT_ALIGN * DIRECT_ALIGN;
        self.stage.copy_within(full..end, 0);
        self.pos += batch.len() as u64;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::needs;

    #[test]
    fn direct_batches_lie_one_behind_the_other() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("x");
        std::fs::write(&path, vec![0; 1 << 20]).unwrap();
        if !needs::has_direct_io(dir.path()) {
            return;
        }
        let file = sys::open_direct(&path, true).unwrap();
        let stage = sys::zeroed_buf(DirectFile::STAGE_BYTES);
        let mut direct = DirectFile { file, len: 1 << 20, pos: 0, stage };
        let batches: Vec<Vec<u8>> = [100, 4096, 5000, 3092, 1]
            .iter()
            .zip(1..)
            .map(|(&len, byte)| vec![byte; len])
            .collect();
        batches.iter().for_each(|batch| direct.write(batch).unwrap());
        let want = batches.concat();
        assert_eq!(std::fs::read(&path).unwrap()[..want.len()], want);
    }
}
