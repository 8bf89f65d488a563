//! Raw writes to one file without a socket: buffered, with `O_DIRECT`, or with fdatasync.

use std::io::{self, BufWriter, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Instant;

use super::{TrialContext, create_new, may_continue, pinned};
use crate::load::batches::BatchSet;
use crate::machine::meter::{MachineSnapshot, MachineUsage};
use crate::metrics::histogram::Latencies;
use crate::metrics::row::RawMetrics;
use crate::sys;

/// Appends batches with one `pwrite` each, then times their write-back.
pub fn buffered(ctx: &TrialContext<'_>, name: &str, batches: &BatchSet) -> io::Result<RawMetrics> {
    let file = create_new(&ctx.path(name))?;
    let measured = write_loop(ctx, |done| {
        let batch = &batches.all[done.count as usize % batches.all.len()];
        file.write_all_at(batch, done.bytes).map(|()| batch.len())
    })?;
    Ok(RawMetrics { drained: ctx.write_back(&measured)?, extents: sys::extents(&file), ..measured })
}

/// Appends aligned blocks with `O_DIRECT`, without syncing.
pub fn direct(ctx: &TrialContext<'_>, name: &str, block: usize) -> io::Result<RawMetrics> {
    let file = sys::open_direct(&ctx.path(name), true)?;
    let buf = sys::zeroed_buf(block.next_multiple_of(sys::DIRECT_ALIGN));
    write_loop(ctx, |done| file.write_all_at(&buf, done.bytes).map(|()| buf.len()))
}

/// Repeats a buffered write and an fdatasync, on a growing or a pre-written file.
pub fn fdatasync(
    ctx: &TrialContext<'_>,
    name: &str,
    batch: &[u8],
    grows: bool,
) -> io::Result<RawMetrics> {
    let file = if grows { create_new(&ctx.path(name))? } else { ctx.prewritten()? };
    let period = if grows { u64::MAX } else { ctx.prewritten_bytes / batch.len() as u64 };
    write_loop(ctx, |done| {
        file.write_all_at(batch, done.count % period * batch.len() as u64)?;
        file.sync_data().map(|()| batch.len())
    })
}

/// Times `write` on the server's core until the trial's limits. It returns the bytes that it wrote.
fn write_loop(
    ctx: &TrialContext<'_>,
    write: impl Fn(&IoTally) -> io::Result<usize> + Sync,
) -> io::Result<RawMetrics> {
    let begin = MachineSnapshot::take(ctx.device);
    let (writes, cpu) = pinned(ctx.server_cpu, || {
        let mut writes = IoTally::default();
        while may_continue(ctx, begin.at, writes.bytes) {
            let start = Instant::now();
            let bytes = write(&writes)?;
            writes.add(bytes, start);
        }
        Ok(writes)
    })?;
    Ok(RawMetrics { began: Some(begin), ..writes.measured(begin.until_now(ctx.device), cpu) })
}

/// Creates a file of whole batches, with at least `bytes` bytes.
pub fn fill(path: &Path, bytes: u64, batches: &BatchSet) -> io::Result<()> {
    let (mut file, mut written) = (BufWriter::new(create_new(path)?), 0);
    for batch in batches.all.iter().cycle() {
        if written >= bytes || sys::stopped() {
            break;
        }
        file.write_all(batch)?;
        written += batch.len() as u64;
    }
    file.flush()
}

#[derive(Default)]
pub(super) struct IoTally {
    pub count: u64,
    pub bytes: u64,
    pub latencies: Latencies,
}

impl IoTally {
    pub fn add(&mut self, bytes: usize, start: Instant) {
        self.latencies.record(start.elapsed());
        self.count += 1;
        self.bytes += bytes as u64;
    }

    pub fn sum(each: &[Self]) -> Self {
        let mut all = Self::default();
        for one in each {
            (all.count, all.bytes) = (all.count + one.count, all.bytes + one.bytes);
            all.latencies.merge(&one.latencies);
        }
        all
    }

    /// A raw loop has no records, so each write counts as one.
    pub fn measured(self, accepted: MachineUsage, cpu: f64) -> RawMetrics {
        RawMetrics {
            bytes: self.bytes,
            records: self.count,
            requests: self.count,
            latencies: self.latencies,
            accepted,
            server_cpu: Some(cpu),
            engine: "syscall".into(),
            ..RawMetrics::default()
        }
    }
}
