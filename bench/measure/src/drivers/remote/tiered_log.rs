//! A log whose sealed segments are only in the object store, and the server that owns it.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, Instant};

use crate::ceiling::TrialContext;
use crate::drivers::backlog::{Backlog, LOG_BATCH_BYTES};
use crate::drivers::first_record::SEEKS;
use crate::load::batches;
use crate::load::bucket::{BenchPrefix, BucketSpec, SegmentObject};
use crate::server::instance::{PartitionAddr, ServerUnderTest};
use crate::server::target::ServerSpec;
use crate::sys;

/// The metrics page has the bytes that were transferred, and eviction is a part of retention.
const FLAGS: &str = "--metrics=127.0.0.1:0 --retention-check-interval=200ms";
/// Catching up may leave an empty active segment, so any greater size would keep a sealed one.
const TIERED: [(&str, &str); 2] =
    [("remote.storage.enable", "true"), ("local.retention.bytes", "0")];
const SEGMENT_BYTES_MIN: u64 = 1 << 20;
const CACHE_DIR: &str = "remote-log-index-cache";
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A server with a data directory and a prefix of its own. It runs only during its trials, so that
/// each starts with an empty chunk cache, and its uploads disturb no other trial.
pub struct TieredServer {
    pub prefix: BenchPrefix,
    target: ServerSpec,
    data_dir: PathBuf,
}

impl TieredServer {
    fn new(bucket: &BucketSpec, target: &ServerSpec, data_dir: PathBuf) -> io::Result<Self> {
        let prefix = BenchPrefix::open(bucket)?;
        note!("prefix     {}, removed at the end", prefix.url());
        let flags = format!("{} {FLAGS} {}", target.flags, prefix.spec.server_flags());
        Ok(Self { prefix, target: ServerSpec { flags, ..target.clone() }, data_dir })
    }

    /// Starts the server, runs `body`, and stops the server.
    pub fn run<T>(
        &self,
        ctx: &TrialContext<'_>,
        body: impl FnOnce(&ServerUnderTest) -> io::Result<T>,
    ) -> io::Result<T> {
        let data_dirs = std::slice::from_ref(&self.data_dir);
        let server = ServerUnderTest::start(&self.target, data_dirs, ctx.server_cpu)?;
        let outcome = match bytes_below(&self.data_dir.join(CACHE_DIR)) {
            0 => body(&server),
            bytes => Err(io::Error::other(format!("a restart left {bytes} bytes of chunks"))),
        };
        let ended = server.end();
        outcome.and_then(|value| ended.map(|()| value))
    }
}

impl Drop for TieredServer {
    fn drop(&mut self) {
        self.prefix.remove();
    }
}

pub struct TieredLog {
    pub server: TieredServer,
    pub backlog: Backlog,
    /// The segments that were evicted at setup. They hold the offsets below `remote_end`.
    pub segments: Vec<SegmentObject>,
    pub remote_end: i64,
    /// A partition for live records, which is not tiered.
    pub live: PartitionAddr,
}

impl TieredLog {
    /// Writes a log of about `bytes` bytes, and waits until all but its active segment is evicted.
    pub fn write(
        ctx: &TrialContext<'_>,
        bucket: &BucketSpec,
        target: &ServerSpec,
        data_dir: PathBuf,
        bytes: u64,
    ) -> io::Result<Rc<Self>> {
        let tiered = TieredServer::new(bucket, target, data_dir)?;
        let (backlog, remote_end, live) = tiered.run(ctx, |server| {
            let backlog = write_and_tier(ctx, server, bytes)?;
            let remote_end = await_eviction(server, &backlog)?;
            let live = server.topic(target, "live", 1, &batches::build(LOG_BATCH_BYTES), &[])?;
            Ok((backlog, remote_end, live.locations[0].clone()))
        })?;
        let segments = tiered.prefix.segments(backlog.topic.name().1)?;
        if segments.is_empty() {
            return Err(io::Error::other("no segment was uploaded: raise --max-write"));
        }
        Ok(Rc::new(Self { server: tiered, backlog, segments, remote_end, live }))
    }

    pub fn remote_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.bytes).sum()
    }
}

/// Writes a new topic, and only then has the server upload and evict it.
pub fn write_and_tier(
    ctx: &TrialContext<'_>,
    server: &ServerUnderTest,
    bytes: u64,
) -> io::Result<Backlog> {
    let segment_bytes = (bytes / SEEKS).max(SEGMENT_BYTES_MIN).to_string();
    let settings = [("segment.bytes", segment_bytes.as_str()), ("retention.ms", "-1")];
    let backlog =
        Backlog::write((server, None), ctx, bytes, 1, &batches::build(LOG_BATCH_BYTES), &settings)?;
    server.alter(backlog.topic.name().1, &TIERED)?;
    Ok(backlog)
}

/// Waits until only the active segment is on the disk. Returns its base offset.
pub fn await_eviction(server: &ServerUnderTest, backlog: &Backlog) -> io::Result<i64> {
    await_uploads(server, || {
        let base = |file: &PathBuf| file.file_stem()?.to_str()?.parse().ok();
        Ok(if let [active] = &backlog.files()?[..] { base(active) } else { None })
    })
}

/// Polls until `is_done` returns a value. Fails as soon as the server reports a failed upload.
pub fn await_uploads<T>(
    server: &ServerUnderTest,
    is_done: impl Fn() -> io::Result<Option<T>>,
) -> io::Result<T> {
    let deadline = Instant::now() + UPLOAD_TIMEOUT;
    while Instant::now() < deadline && !sys::stopped() {
        if let Some(value) = is_done()? {
            return Ok(value);
        }
        server.has_begun_uploads()?;
        std::thread::sleep(POLL_INTERVAL);
    }
    Err(io::Error::other("the upload did not finish"))
}

/// The size of all files below a directory; 0 if it does not exist.
fn bytes_below(dir: &Path) -> u64 {
    let size = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => bytes_below(&entry.path()),
        found => found.map_or(0, |file| file.len()),
    };
    std::fs::read_dir(dir).into_iter().flatten().flatten().map(size).sum()
}
