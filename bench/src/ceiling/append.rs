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
use crate::sys::{self, AlignedBuf};

/// Appends batches with one `pwrite` each, then times their write-back.
pub fn buffered(ctx: &TrialContext<'_>, name: &str, batches: &BatchSet) -> io::Result<RawMetrics> {
    let file = create_new(&ctx.path(name))?;
    let begin = MachineSnapshot::take(ctx.device);
    let (writes, cpu) = pinned(ctx.server_cpu, || {
        let mut writes = IoTally::default();
        while may_continue(ctx, begin.at, writes.bytes) {
            let batch = &batches.all[writes.count as usize % batches.all.len()];
            let start = Instant::now();
            file.write_all_at(batch, writes.bytes)?;
            writes.add(batch.len(), start);
        }
        Ok(writes)
    })?;
    let end = MachineSnapshot::take(ctx.device);
    ctx.device.syncfs()?;
    let drained = MachineUsage::between(&begin, &MachineSnapshot::take(ctx.device));
    let measured = writes.measured(MachineUsage::between(&begin, &end), cpu);
    Ok(RawMetrics { drained: Some(drained), extents: sys::extents(&file), ..measured })
}

/// Appends aligned blocks with `O_DIRECT`, without syncing.
pub fn direct(ctx: &TrialContext<'_>, name: &str, block: usize) -> io::Result<RawMetrics> {
    let file = sys::open_direct(&ctx.path(name), true)?;
    let block = block.next_multiple_of(sys::DIRECT_ALIGN);
    let buf = AlignedBuf::zeroed(block);
    let begin = MachineSnapshot::take(ctx.device);
    let (writes, cpu) = pinned(ctx.server_cpu, || {
        let mut writes = IoTally::default();
        while may_continue(ctx, begin.at, writes.bytes) {
            let start = Instant::now();
            file.write_all_at(&buf, writes.bytes)?;
            writes.add(block, start);
        }
        Ok(writes)
    })?;
    let window = MachineUsage::between(&begin, &MachineSnapshot::take(ctx.device));
    Ok(writes.measured(window, cpu))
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

/// The count, bytes and latencies of a loop's I/O operations.
#[derive(Default)]
pub struct IoTally {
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

    pub fn merge(&mut self, other: &IoTally) {
        self.count += other.count;
        self.bytes += other.bytes;
        self.latencies.merge(&other.latencies);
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
