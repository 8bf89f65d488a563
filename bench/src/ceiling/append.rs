//! Raw writes to one file without a socket: buffered, with `O_DIRECT`, or with fdatasync.

use std::io::{self, BufWriter, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Instant;

use super::{Bench, fresh, goes_on, pinned};
use crate::figures::histogram::Latencies;
use crate::figures::row::Measured;
use crate::load::batches::Batches;
use crate::machine::meter::{Snapshot, Window};
use crate::sys::{self, AlignedBuf};

/// Appends batches with one `pwrite` each, then times their write-back.
pub fn buffered(bench: &Bench<'_>, name: &str, batches: &Batches) -> io::Result<Measured> {
    let file = fresh(&bench.path(name))?;
    let begin = Snapshot::take(bench.device);
    let (writes, cpu) = pinned(bench.server_cpu, || {
        let mut writes = Writes::default();
        while goes_on(bench, begin.at, writes.bytes) {
            let batch = &batches.all[writes.count as usize % batches.all.len()];
            let start = Instant::now();
            file.write_all_at(batch, writes.bytes)?;
            writes.add(batch.len(), start);
        }
        Ok(writes)
    })?;
    let end = Snapshot::take(bench.device);
    bench.device.syncfs()?;
    let drained = Window::between(&begin, &Snapshot::take(bench.device));
    let measured = writes.measured(Window::between(&begin, &end), cpu);
    Ok(Measured { drained: Some(drained), extents: sys::extents(&file), ..measured })
}

/// Appends aligned blocks with `O_DIRECT`, without syncing.
pub fn direct(bench: &Bench<'_>, name: &str, block: usize) -> io::Result<Measured> {
    let file = sys::open_direct(&bench.path(name), true)?;
    let block = block.next_multiple_of(sys::DIRECT_ALIGN);
    let buf = AlignedBuf::zeroed(block);
    let begin = Snapshot::take(bench.device);
    let (writes, cpu) = pinned(bench.server_cpu, || {
        let mut writes = Writes::default();
        while goes_on(bench, begin.at, writes.bytes) {
            let start = Instant::now();
            file.write_all_at(&buf, writes.bytes)?;
            writes.add(block, start);
        }
        Ok(writes)
    })?;
    let window = Window::between(&begin, &Snapshot::take(bench.device));
    Ok(writes.measured(window, cpu))
}

/// Creates a file of whole batches, with at least `bytes` bytes.
pub fn fill(path: &Path, bytes: u64, batches: &Batches) -> io::Result<()> {
    let (mut file, mut written) = (BufWriter::new(fresh(path)?), 0);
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
pub struct Writes {
    pub count: u64,
    pub bytes: u64,
    pub latencies: Latencies,
}

impl Writes {
    pub fn add(&mut self, bytes: usize, start: Instant) {
        self.latencies.record(start.elapsed());
        self.count += 1;
        self.bytes += bytes as u64;
    }

    pub fn merge(&mut self, other: &Writes) {
        self.count += other.count;
        self.bytes += other.bytes;
        self.latencies.merge(&other.latencies);
    }

    /// A raw loop has no records, so each write counts as one.
    pub fn measured(self, accepted: Window, cpu: f64) -> Measured {
        Measured {
            bytes: self.bytes,
            records: self.count,
            requests: self.count,
            latencies: self.latencies,
            accepted,
            server_cpu: Some(cpu),
            engine: "syscall".into(),
            ..Measured::default()
        }
    }
}
