//! Measures the time to the first record: the first fetch after a seek.

use std::io;
use std::time::{Duration, Instant};

use crate::ceiling::TrialContext;
use crate::load::SILENCE_MAX;
use crate::load::fetch::{FetchConnection, FetchCursor};
use crate::load::result::{LoadTally, Stopwatch};
use crate::load::threads::on_core;
use crate::machine::device::TestDevice;
use crate::metrics::row::RawMetrics;
use crate::server::instance::PartitionAddr;
use crate::sys;

/// Number of offsets that a trial seeks to.
pub const SEEKS: u64 = 16;

/// Fetches once at each of the ascending `offsets`.
pub fn seek(
    ctx: &TrialContext<'_>,
    location: &PartitionAddr,
    offsets: &[i64],
) -> io::Result<RawMetrics> {
    let device = ctx.device;
    on_core(ctx.client_cpu, || {
        let mut reader = FetchConnection::connect(location.addr, FetchCursor::anything())?;
        reader.stream.set_read_timeout(Some(SILENCE_MAX))?;
        time_each(device, offsets, |offset| {
            reader.cursor = FetchCursor::over(location.log.clone(), *offset..i64::MAX);
            reader.send_request()?;
            reader.read_whole()
        })
    })
}

/// Times `read`, which returns a number of bytes, at each of the `places`. It goes backwards, so
/// that no read profits from the readahead of the one before.
pub fn time_each<T>(
    device: &TestDevice,
    places: &[T],
    mut read: impl FnMut(&T) -> io::Result<usize>,
) -> io::Result<RawMetrics> {
    let (mut tally, watch) = (LoadTally::over(Duration::ZERO), Stopwatch::start(device));
    for place in places.iter().rev().take_while(|_| !sys::stopped()) {
        let asked = Instant::now();
        let (bytes, now) = (read(place)?, Instant::now());
        if bytes == 0 {
            return Err(io::Error::other("a fetch inside the log came back empty"));
        }
        tally.latencies.record(now, now - asked);
        tally.add_request(0, bytes as u64);
    }
    let measured = watch.stop(tally).into_metrics();
    Ok(RawMetrics { first_record_ms: Some(measured.latencies.percentile_ms(0.5)), ..measured })
}
