//! Measures recovery after SIGKILL: the time until a produce and a fetch succeed again. The log's
//! own tests check that no acked record is lost.

use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use super::backlog::FILLING;
use super::fetch::COLD_SECONDS_MAX;
use crate::ceiling::TrialContext;
use crate::load::WireProtocol;
use crate::load::address::ServerAddr;
use crate::load::batches::BatchSet;
use crate::load::closed_loop::ClosedLoopClient;
use crate::load::fetch::{FetchConnection, FetchCursor};
use crate::load::frames::ProduceFrames;
use crate::load::stream::ServerStream;
use crate::load::threads::join;
use crate::load::wire;
use crate::machine::meter::{MachineSnapshot, process_io};
use crate::metrics::row::{RawMetrics, RestartTimes};
use crate::server::instance::{PartitionAddr, ServerUnderTest};
use crate::server::target::ServerSpec;
use crate::sys;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub struct RestartPlan<'a> {
    /// Directories that only this trial uses.
    pub data_dirs: &'a [PathBuf],
    pub target: &'a ServerSpec,
    pub batches: &'a BatchSet,
    pub partitions: u32,
    /// The server is killed once it has written this many bytes.
    pub log_bytes: u64,
}

pub fn restart(ctx: &TrialContext<'_>, crash: &RestartPlan<'_>) -> io::Result<RawMetrics> {
    let RestartPlan { data_dirs, target, batches, .. } = crash;
    if !target.is_managed() || target.tokio_uring {
        let why = "only a ringlog that the run starts can be killed";
        return Err(io::Error::new(io::ErrorKind::Unsupported, why));
    }
    let (location, bytes) = fill_and_kill(ctx, crash)?;
    let begin = MachineSnapshot::take(ctx.device);
    let server = ServerUnderTest::start(target, data_dirs, ctx.server_cpu)?;
    let location = server.again(&location)?;
    let range = server.ends(&location)?;
    let frames = location.frames(batches);
    let (produced, fetched) = std::thread::scope(|scope| {
        let producer = scope.spawn(|| first_produce(location.addr, &frames, begin.at));
        let fetched =
            first_fetch(location.addr, FetchCursor::over(location.log.clone(), range), begin.at);
        Ok::<_, io::Error>((join(producer)?, fetched?))
    })?;
    let measured = RawMetrics {
        bytes,
        records: (bytes as f64 * batches.records_per_byte()) as u64,
        requests: 2,
        accepted: begin.until_now(ctx.device),
        restart: Some(RestartTimes {
            first_produce_ms: produced.as_secs_f64() * 1e3,
            first_fetch_ms: fetched.as_secs_f64() * 1e3,
            read_bytes: server
                .pid()
                .and_then(|pid| process_io(&pid.to_string(), "rchar"))
                .unwrap_or(0),
        }),
        engine: server.identity.engine.clone(),
        flags: vec!["killed during a load; times count from the new start".into()],
        ..RawMetrics::default()
    };
    server.end()?;
    Ok(measured)
}

/// Puts load on a server until its log is large enough, and kills it. Returns the partition, and
/// the bytes of records in it.
fn fill_and_kill(
    ctx: &TrialContext<'_>,
    crash: &RestartPlan<'_>,
) -> io::Result<(PartitionAddr, u64)> {
    let server = ServerUnderTest::start(crash.target, crash.data_dirs, ctx.server_cpu)?;
    let topic = server.topic(crash.target, "killed", crash.partitions, crash.batches, &[])?;
    let mut client = ClosedLoopClient::connect(FILLING, ctx.client_cpu, &topic.endpoints)?;
    let start = server.counts()?.unwrap_or_default();
    std::thread::scope(|scope| {
        // The load ends with an error when the server is killed. That is expected, so its result is
        // not used.
        let load = scope.spawn(|| client.run_trial(ctx.device, COLD_SECONDS_MAX, u64::MAX));
        let written = loop {
            std::thread::sleep(POLL_INTERVAL);
            let records = server.counts()?.map_or(0, |now| now.since(&start).0.records);
            let bytes = (records as f64 / crash.batches.records_per_byte()) as u64;
            if bytes >= crash.log_bytes || load.is_finished() || sys::stopped() {
                break bytes;
            }
        };
        server.kill();
        Ok((topic.locations[0].clone(), written))
    })
}

fn first_produce(to: ServerAddr, frames: &ProduceFrames, since: Instant) -> io::Result<Duration> {
    let mut stream = ServerStream::connect(to, WireProtocol::Ringlog)?;
    stream.write_all(frames.slice(0, frames.start(1)))?;
    let mut head = [0; wire::HEAD_LEN];
    stream.read_exact(&mut head)?;
    wire::answered(&head)?;
    Ok(since.elapsed())
}

fn first_fetch(to: ServerAddr, cursor: FetchCursor, since: Instant) -> io::Result<Duration> {
    let mut reader = FetchConnection::connect(to, cursor)?;
    reader.send_request()?;
    reader.read_whole()?;
    Ok(since.elapsed())
}
