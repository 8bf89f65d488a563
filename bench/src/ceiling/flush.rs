//! Measures durable writes through the page cache, with an fdatasync after each write.

use std::io;
use std::os::unix::fs::FileExt;
use std::time::Instant;

use super::append::Writes;
use super::{Bench, fresh, goes_on, pinned};
use crate::figures::row::Measured;
use crate::machine::meter::{Snapshot, Window};

/// Repeats a buffered write and an fdatasync, on a growing or a pre-written file.
pub fn fdatasync(bench: &Bench<'_>, name: &str, batch: &[u8], grows: bool) -> io::Result<Measured> {
    let file = match grows {
        true => fresh(&bench.path(name))?,
        false => bench.prewritten()?,
    };
    let turn = if grows { u64::MAX } else { bench.prewritten_bytes / batch.len() as u64 };
    let begin = Snapshot::take(bench.device);
    let (writes, cpu) = pinned(bench.server_cpu, || {
        let mut writes = Writes::default();
        while goes_on(bench, begin.at, writes.bytes) {
            let pos = writes.count % turn * batch.len() as u64;
            let start = Instant::now();
            file.write_all_at(batch, pos)?;
            file.sync_data()?;
            writes.add(batch.len(), start);
        }
        Ok(writes)
    })?;
    let window = Window::between(&begin, &Snapshot::take(bench.device));
    Ok(writes.measured(window, cpu))
}
