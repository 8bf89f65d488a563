//! Measures the device alone with `O_DIRECT`: durable writes and reads at a given queue depth.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use super::append::IoTally;
use super::{TrialContext, may_continue};
use crate::load::threads::{in_parallel, on_core};
use crate::machine::meter::MachineSnapshot;
use crate::metrics::row::RawMetrics;
use crate::sys::{self, AlignedBuf, BlockRange, DIRECT_ALIGN, DirectOp, DirectRing};

const BLOCK: u64 = DIRECT_ALIGN as u64;
/// A new file is allocated in steps of this size.
const RESERVE_BYTES: u64 = 256 << 20;
const READ_BYTES: usize = 1 << 20;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum BlockState<'a> {
    /// Written before the trial began.
    Prewritten,
    /// Allocated with `fallocate` in a new file of this name. The file stays, as a log's segments
    /// do, because the next trial would otherwise overwrite its blocks, and many drives do that
    /// faster.
    New(&'a str),
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct WriteShape<'a> {
    /// Payload bytes of a write. If it ends inside a block, the next write shares that block.
    pub bytes: usize,
    pub depth: usize,
    pub blocks: BlockState<'a>,
}

/// Writes with `O_DIRECT` and `RWF_DSYNC` into allocated blocks. Each job has a file of its own.
pub fn dsync(jobs: &mut [TrialContext<'_>], shape: WriteShape<'_>) -> io::Result<RawMetrics> {
    let len_max = shape.bytes.next_multiple_of(DIRECT_ALIGN) + DIRECT_ALIGN;
    let prepare = |ctx: &TrialContext<'_>| {
        Ok((open(ctx, shape.blocks)?, InFlight::new(DirectOp::WriteDsync, len_max, shape.depth)?))
    };
    run_jobs(jobs, prepare, |ctx, file, in_flight| {
        let cursor = WriteCursor::new(ctx, shape, file);
        let writes = in_flight.run(ctx.server_cpu, file, &|| cursor.next())?;
        let bytes = cursor.taken.load(Ordering::Relaxed).saturating_sub(cursor.refused());
        Ok(IoTally { bytes, ..writes })
    })
}

/// Prepares all jobs, and then times them together.
fn run_jobs(
    jobs: &mut [TrialContext<'_>],
    prepare: impl Fn(&TrialContext<'_>) -> io::Result<(File, InFlight)> + Sync,
    body: impl Fn(&TrialContext<'_>, &File, &mut InFlight) -> io::Result<IoTally> + Sync,
) -> io::Result<RawMetrics> {
    let mut prepared = in_parallel(jobs, |ctx| Ok((*ctx, prepare(ctx)?)))?;
    let (before, begin) = (sys::process_cpu(), MachineSnapshot::take(jobs[0].device));
    let each = in_parallel(&mut prepared, |(ctx, (file, in_flight))| body(ctx, file, in_flight))?;
    let window = begin.until_now(jobs[0].device);
    // io_uring may hand writes to kernel workers, so the whole process's CPU time counts. The
    // process does nothing else meanwhile.
    let cpu = (sys::process_cpu() - before).as_secs_f64();
    let (_, (_, first)) = &prepared[0];
    Ok(RawMetrics { engine: first.engine().into(), ..IoTally::sum(&each).measured(window, cpu) })
}

fn open(ctx: &TrialContext<'_>, blocks: BlockState<'_>) -> io::Result<File> {
    if let BlockState::New(name) = blocks {
        return sys::open_direct(&ctx.path(name), true);
    }
    sys::drop_cache(&ctx.prewritten()?)?;
    sys::open_direct(&ctx.prewritten_path(), true)
}

/// Each job reads its pre-written file sequentially, and begins again until the time is up.
pub fn read(jobs: &mut [TrialContext<'_>], depth: usize) -> io::Result<RawMetrics> {
    let prepare = |ctx: &TrialContext<'_>| {
        let file = sys::open_direct(&ctx.prewritten_path(), false)?;
        Ok((file, InFlight::new(DirectOp::Read, READ_BYTES, depth)?))
    };
    run_jobs(jobs, prepare, |ctx, file, in_flight| {
        let steps = (ctx.prewritten_bytes / READ_BYTES as u64).max(1);
        let (start, next) = (Instant::now(), AtomicU64::new(0));
        in_flight.run(ctx.server_cpu, file, &|| {
            let pos = next.fetch_add(1, Ordering::Relaxed) % steps * READ_BYTES as u64;
            let has_time = start.elapsed() < ctx.seconds && !sys::stopped();
            has_time.then_some(BlockRange { pos, len: READ_BYTES })
        })
    })
}

/// Assigns the range of each write to the writers, and wraps around at the end of the file.
struct WriteCursor<'a> {
    ctx: &'a TrialContext<'a>,
    shape: WriteShape<'a>,
    file: &'a File,
    /// The bytes of a new file that are allocated.
    reserved: AtomicU64,
    start: Instant,
    /// Payload bytes assigned so far, including the ranges that were refused at the end.
    taken: AtomicU64,
    refusals: AtomicU64,
}

impl<'a> WriteCursor<'a> {
    fn new(ctx: &'a TrialContext<'a>, shape: WriteShape<'a>, file: &'a File) -> Self {
        let (taken, refusals, reserved) = Default::default();
        Self { ctx, shape, file, reserved, start: Instant::now(), taken, refusals }
    }

    /// Allocates a new file's blocks beyond `end`. If that fails, the writes allocate them.
    fn reserve(&self, end: u64) {
        let ahead = end.max(end.next_multiple_of(RESERVE_BYTES).min(self.ctx.bytes_max));
        if self.reserved.fetch_max(ahead, Ordering::Relaxed) < end {
            sys::reserve(self.file, ahead).ok();
        }
    }

    /// The next range, or `None` if the loop must end.
    fn next(&self) -> Option<BlockRange> {
        let bytes = self.shape.bytes as u64;
        loop {
            let from = self.taken.fetch_add(bytes, Ordering::Relaxed);
            if !may_continue(self.ctx, self.start, from) {
                self.refusals.fetch_add(1, Ordering::Relaxed);
                return None;
            }
            let (pos, end) = blocks(from, from + bytes, self.shape.depth);
            if end > pos {
                let period = match self.shape.blocks {
                    BlockState::New(_) => {
                        self.reserve(end);
                        u64::MAX
                    }
                    _ => (self.ctx.prewritten_bytes / BLOCK * BLOCK).max(BLOCK),
                };
                let len = end - pos;
                // A range that would cross the end of the pre-written blocks wraps around.
                let pos = if pos % period + len > period { 0 } else { pos % period };
                return Some(BlockRange { pos, len: len as usize });
            }
        }
    }

    fn refused(&self) -> u64 {
        self.refusals.load(Ordering::Relaxed) * self.shape.bytes as u64
    }
}

/// The blocks to write for the payload `from..to`. At depth 1 a write includes its partial last
/// block, and the next write rewrites it. Concurrent writes must not share a block, so at a greater
/// depth the partial block is left to the next write.
fn blocks(from: u64, to: u64, depth: usize) -> (u64, u64) {
    let end = if depth > 1 { to / BLOCK * BLOCK } else { to.next_multiple_of(BLOCK) };
    (from / BLOCK * BLOCK, end)
}

/// The buffers of the operations in flight, allocated and freed outside the timed section.
enum InFlight {
    Ring(Box<DirectRing>),
    Threads(DirectOp, Vec<AlignedBuf>),
}

type NextRange<'a> = &'a (dyn Fn() -> Option<BlockRange> + Sync);

impl InFlight {
    fn new(what: DirectOp, len_max: usize, depth: usize) -> io::Result<Self> {
        if sys::ring_available().is_ok() {
            return Ok(Self::Ring(Box::new(DirectRing::new(what, len_max, depth)?)));
        }
        let bufs = (0..depth.max(1)).map(|_| sys::random_buf(len_max));
        Ok(Self::Threads(what, bufs.collect()))
    }

    fn engine(&self) -> &'static str {
        if matches!(self, Self::Ring(_)) { "uring" } else { "syscall" }
    }

    fn run(&mut self, cpu: Option<usize>, file: &File, next: NextRange<'_>) -> io::Result<IoTally> {
        match self {
            Self::Ring(ring) => on_core(cpu, || on_ring(ring, file, next)),
            Self::Threads(what, bufs) => {
                let what = *what;
                let each =
                    in_parallel(bufs, |buf| on_core(cpu, || blocking(what, buf, file, next)))?;
                Ok(IoTally::sum(&each))
            }
        }
    }
}

fn on_ring(ring: &mut DirectRing, file: &File, next: NextRange<'_>) -> io::Result<IoTally> {
    let (mut writes, mut bytes) = (IoTally::default(), 0);
    let next = || next().inspect(|range| bytes += range.len as u64);
    ring.run(file, next, |took| {
        writes.latencies.record(took);
        writes.count += 1;
    })?;
    Ok(IoTally { bytes, ..writes })
}

fn blocking(
    what: DirectOp,
    buf: &mut [u8],
    file: &File,
    next: NextRange<'_>,
) -> io::Result<IoTally> {
    let mut writes = IoTally::default();
    while let Some(BlockRange { pos, len }) = next() {
        let began = Instant::now();
        let n = match what {
            DirectOp::Read => file.read_at(&mut buf[..len], pos)?,
            DirectOp::WriteDsync => sys::pwrite_dsync(file, &buf[..len], pos)?,
        };
        if n != len {
            return Err(io::Error::other(format!("{n} of {len} bytes")));
        }
        writes.add(len, began);
    }
    Ok(writes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alone_a_write_takes_its_tail_block_along_and_the_next_repeats_it() {
        assert_eq!(blocks(0, 5000, 1), (0, 8192));
        assert_eq!(blocks(5000, 10_000, 1), (4096, 12_288));
        assert_eq!(blocks(8192, 12_288, 1), (8192, 12_288));
    }

    #[test]
    fn of_several_in_flight_no_two_share_a_block_and_none_is_left_out() {
        let mut end = 0;
        for number in 0..100u64 {
            let (from, to) = blocks(number * 5000, (number + 1) * 5000, 4);
            assert_eq!(from, end, "piece {number}");
            end = to;
        }
        assert_eq!(end, 100 * 5000 / BLOCK * BLOCK);
        // Less than a block: nothing is written until the block is full.
        assert_eq!(blocks(100, 200, 4), (0, 0));
    }
}
