//! An open loop on the drive alone. Its latency is the least that durable acks can have at a rate.

use std::io;
use std::time::{Duration, Instant};

use super::append::IoTally;
use super::{TrialContext, pinned};
use crate::load::batches::BatchSet;
use crate::machine::meter::MachineSnapshot;
use crate::metrics::row::RawMetrics;
use crate::metrics::series::LatencySeries;
use crate::sys::{self, DIRECT_ALIGN};

const COMMIT_BYTES_MAX: u64 = 16 << 20;

/// Writes all requests that are due with one `RWF_DSYNC` into written blocks, again and again. A
/// latency counts from the moment at which its request was due.
pub fn group_commit(
    ctx: &TrialContext<'_>,
    batches: &BatchSet,
    requests_per_s: f64,
) -> io::Result<RawMetrics> {
    sys::drop_cache(&ctx.prewritten()?)?;
    let file = sys::open_direct(&ctx.prewritten_path(), true)?;
    let file_bytes = ctx.prewritten_bytes as usize / DIRECT_ALIGN * DIRECT_ALIGN;
    let requests_max = (file_bytes.min(COMMIT_BYTES_MAX as usize) / batches.bytes_each).max(1);
    let buf = sys::random_buf((requests_max * batches.bytes_each).next_multiple_of(DIRECT_ALIGN));
    let (begin, mut series) = (MachineSnapshot::take(ctx.device), LatencySeries::over(ctx.seconds));
    let due_at = |request: u64| begin.at + Duration::from_secs_f64(request as f64 / requests_per_s);
    let (count, cpu) = pinned(ctx.server_cpu, || {
        sys::precise_timers()?;
        let (mut done, mut pos) = (0, 0);
        while begin.at.elapsed().max(due_at(done) - begin.at) < ctx.seconds && !sys::stopped() {
            std::thread::sleep(due_at(done).saturating_duration_since(Instant::now()));
            let due = (begin.at.elapsed().as_secs_f64() * requests_per_s) as u64 + 1;
            let due = due.clamp(done + 1, done + requests_max as u64);
            let len = ((due - done) as usize * batches.bytes_each).next_multiple_of(DIRECT_ALIGN);
            pos = if pos + len > file_bytes { 0 } else { pos };
            sys::pwrite_dsync(&file, &buf[..len], pos as u64)?;
            let now = Instant::now();
            (done..due).for_each(|request| series.record(now, now - due_at(request)));
            (done, pos) = (due, pos + len);
        }
        Ok(done)
    })?;
    let bytes = count * batches.bytes_each as u64;
    let tally = IoTally { count, bytes, latencies: series.whole() };
    let measured = tally.measured(begin.until_now(ctx.device), cpu);
    Ok(RawMetrics { records: count * batches.records_each, series: Some(series), ..measured })
}
