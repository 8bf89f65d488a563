//! Measures durable writes through the page cache, with an fdatasync after each write.

use std::io;
use std::os::unix::fs::FileExt;
use std::time::Instant;

use super::append::IoTally;
use super::{TrialContext, create_new, may_continue, pinned};
use crate::machine::meter::{MachineSnapshot, MachineUsage};
use crate::metrics::row::RawMetrics;

/// Repeats a buffered write and an fdatasync, on a growing or a pre-written file.
pub fn fdatasync(
    ctx: &TrialContext<'_>,
    name: &str,
    batch: &[u8],
    grows: bool,
) -> io::Result<RawMetrics> {
    let file = match grows {
        true => create_new(&ctx.path(name))?,
        false => ctx.prewritten()?,
    };
    let period = if grows { u64::MAX } else { ctx.prewritten_bytes / batch.len() as u64 };
    let begin = MachineSnapshot::take(ctx.device);
    let (writes, cpu) = pinned(ctx.server_cpu, || {
        let mut writes = IoTally::default();
        while may_continue(ctx, begin.at, writes.bytes) {
            let pos = writes.count % period * batch.len() as u64;
            let start = Instant::now();
            file.write_all_at(batch, pos)?;
            file.sync_data()?;
            writes.add(batch.len(), start);
        }
        Ok(writes)
    })?;
    let window = MachineUsage::between(&begin, &MachineSnapshot::take(ctx.device));
    Ok(writes.measured(window, cpu))
}
