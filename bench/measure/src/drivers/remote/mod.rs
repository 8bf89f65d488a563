//! Runs trials on a log in an object store: through a server with `--remote`, or by direct GETs as
//! its baseline. A read was remote if a restart had emptied the chunk cache, and the server's
//! downloads cover the bytes that it served.

pub mod tiered_log;

use std::io;
use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::endtoend::{self, FlowPlan};
use super::fetch::COLD_SECONDS_MAX;
use super::first_record;
use super::page_cache::READ_SHARE_MIN;
use crate::ceiling::TrialContext;
use crate::load::fetch::{self, FetchCursor, FetchPlan};
use crate::load::mixed::plan::{Flow, Production};
use crate::metrics::row::RawMetrics;
use crate::server::instance::{PartitionAddr, ServerUnderTest};
use tiered_log::{TieredLog, await_eviction, await_uploads, write_and_tier};

/// Uploads count as running once this many bytes have left, which is more than any commit has.
const UPLOAD_BEGUN_BYTES: u64 = 256 << 10;
/// A server that has just started also downloads its root and manifests, which are smaller.
const METADATA_BYTES_MAX: u64 = 64 << 10;
/// The server reuses its metrics page for 100 ms, and a trial may be shorter than that.
const METRICS_PAGE_EXPIRY: Duration = Duration::from_millis(150);

#[derive(Copy, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RemoteLoad {
    /// One reader fetches the evicted segments once.
    Fetch,
    /// One reader fetches them repeatedly, from the chunk cache.
    CachedFetch,
    /// One fetch at the start of each evicted segment.
    FirstRecord,
    /// The baseline of `Fetch`: eight range GETs in flight.
    RangeGets,
    /// The baseline of `FirstRecord`: a chunk table, and then a chunk.
    TwoGets,
    /// A live consumer of this many records per second.
    Live(f64, LiveCondition),
}

#[derive(Copy, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LiveCondition {
    Alone,
    /// Another consumer reads the evicted segments, at most this many bytes per second.
    BesideReader(u64),
    /// The server uploads another topic.
    BesideUploads,
    /// The consumer starts as far behind as the log was long at setup.
    Behind,
}

impl RemoteLoad {
    /// True if live records go to the tiered log. Other readers cannot share it then, because they
    /// would prefetch the new segments.
    pub fn appends_to_log(self) -> bool {
        matches!(self, Self::Live(_, LiveCondition::Behind))
    }

    pub fn words(self) -> &'static str {
        match self {
            Self::Fetch => "remote",
            Self::CachedFetch => "from the chunk cache",
            Self::FirstRecord => "remote, one fetch for each segment",
            Self::RangeGets => "eight range GETs in flight",
            Self::TwoGets => "two GETs for each segment",
            Self::Live(_, LiveCondition::Alone) => "nothing beside",
            Self::Live(_, LiveCondition::BesideReader(_)) => "a remote reader beside",
            Self::Live(_, LiveCondition::BesideUploads) => "uploads beside",
            Self::Live(_, LiveCondition::Behind) => "behind, remote",
        }
    }
}

pub struct RemoteDriver {
    pub log: Rc<TieredLog>,
    pub load: RemoteLoad,
    pub live: Production,
}

impl RemoteDriver {
    pub fn run_trial(&self, ctx: &TrialContext<'_>) -> io::Result<RawMetrics> {
        let TieredLog { server: tiered, segments, .. } = &*self.log;
        match self.load {
            RemoteLoad::RangeGets => {
                Ok(tiered.prefix.download(segments, ctx.device)?.into_metrics())
            }
            RemoteLoad::TwoGets => first_record::time_each(ctx.device, segments, |segment| {
                tiered.prefix.download_first_chunk(segment)
            }),
            RemoteLoad::Fetch => self.served(ctx, |trial| trial.fetch()),
            RemoteLoad::CachedFetch => self.served(ctx, |trial| trial.cached_fetch()),
            RemoteLoad::FirstRecord => self.served(ctx, |trial| trial.first_record()),
            RemoteLoad::Live(rate, condition) => self.served(ctx, |trial| match condition {
                LiveCondition::Alone => trial.live_alone(rate),
                LiveCondition::BesideReader(pace) => trial.live_beside_reader(rate, pace),
                LiveCondition::BesideUploads => trial.live_beside_uploads(rate),
                LiveCondition::Behind => trial.catch_up(rate),
            }),
        }
    }

    fn served(
        &self,
        ctx: &TrialContext<'_>,
        body: impl FnOnce(&ServedTrial<'_>) -> io::Result<RawMetrics>,
    ) -> io::Result<RawMetrics> {
        let Self { log, live, .. } = self;
        log.server.run(ctx, |server| {
            let old = server.again(log.backlog.location())?;
            let measured = body(&ServedTrial { ctx, log, live, server, old })?;
            Ok(RawMetrics { engine: server.identity.engine.clone(), ..measured })
        })
    }
}

/// One trial on a server that has just started.
struct ServedTrial<'a> {
    ctx: &'a TrialContext<'a>,
    log: &'a TieredLog,
    live: &'a Production,
    server: &'a ServerUnderTest,
    /// The tiered partition.
    old: PartitionAddr,
}

impl ServedTrial<'_> {
    /// Runs `load`, and adds the server's CPU time and downloads to its result.
    fn metered(&self, load: impl FnOnce() -> io::Result<RawMetrics>) -> io::Result<RawMetrics> {
        let (before, cpu) = (self.server.transfers()?, self.server.cpu_time()?);
        let mut measured = load()?;
        measured.charge(cpu, self.server.cpu_time()?);
        std::thread::sleep(METRICS_PAGE_EXPIRY);
        measured.downloaded = Some(self.server.transfers()?.downloaded - before.downloaded);
        Ok(measured)
    }

    fn evicted(&self) -> FetchCursor {
        FetchCursor::over(self.old.log.clone(), 0..self.log.remote_end)
    }

    fn read(&self, seconds: Duration, bytes_max: u64) -> io::Result<RawMetrics> {
        let (records_per_byte, cpu) = (self.log.backlog.records_per_byte, self.ctx.client_cpu);
        let plan = FetchPlan { to: vec![self.old.addr], seconds, bytes_max, records_per_byte, cpu };
        self.metered(|| Ok(fetch::run(&plan, &[self.evicted()], self.ctx.device)?.into_metrics()))
    }

    fn fetch(&self) -> io::Result<RawMetrics> {
        let measured = self.read(COLD_SECONDS_MAX, self.log.remote_bytes())?;
        Ok(require_downloads(measured.bytes, measured))
    }

    fn cached_fetch(&self) -> io::Result<RawMetrics> {
        self.fetch()?;
        let mut measured = self.read(self.ctx.seconds, u64::MAX)?;
        if let Some(bytes @ METADATA_BYTES_MAX..) = measured.downloaded {
            measured.invalid_reason = Some(format!("not cached: {bytes} bytes were downloaded"));
        }
        Ok(measured)
    }

    fn first_record(&self) -> io::Result<RawMetrics> {
        let bases: Vec<i64> = self.log.segments.iter().map(|segment| segment.base_offset).collect();
        let measured = self.metered(|| first_record::seek(self.ctx, &self.old, &bases))?;
        Ok(require_downloads(measured.bytes, measured))
    }

    /// Produces to `location`, and consumes it from `behind` records before its end.
    fn follow(
        &self,
        location: PartitionAddr,
        (rate, behind): (f64, i64),
        beside: Option<Flow>,
    ) -> io::Result<RawMetrics> {
        let production = Production { rate: Some(rate), ..self.live.clone() };
        let partitions = vec![location];
        let live = FlowPlan { partitions, production, consumers: 1, behind, ..FlowPlan::default() };
        let live = live.flow(self.server)?;
        self.metered(|| endtoend::follow(self.ctx, live, beside))
    }

    fn live_alone(&self, rate: f64) -> io::Result<RawMetrics> {
        self.follow(self.server.again(&self.log.live)?, (rate, 0), None)
    }

    fn live_beside_reader(&self, rate: f64, pace: u64) -> io::Result<RawMetrics> {
        let mut topic = self.server.flow_topic(std::slice::from_ref(&self.old), None)?;
        topic.partitions[0].old = 0..self.log.remote_end;
        let reader = Flow { read_pace: Some(pace), ..Flow::new(vec![topic], 1, 1) };
        let measured = self.follow(self.server.again(&self.log.live)?, (rate, 0), Some(reader))?;
        Ok(require_downloads(self.log.remote_bytes(), measured))
    }

    /// The other topic is written before the trial, so that its appends are not measured.
    fn live_beside_uploads(&self, rate: f64) -> io::Result<RawMetrics> {
        let uploaded = || self.server.transfers().map(|bytes| bytes.uploaded);
        let begun = uploaded()? + UPLOAD_BEGUN_BYTES;
        let other = write_and_tier(self.ctx, self.server, self.log.backlog.bytes / 2)?;
        if other.files()?.len() < 2 {
            return Err(io::Error::other("no segment to upload: raise --max-write"));
        }
        let before = await_uploads(self.server, || Ok(Some(uploaded()?).filter(|it| *it > begun)))?;
        let mut measured = self.live_alone(rate)?;
        match uploaded()? - before {
            ..UPLOAD_BEGUN_BYTES => {
                measured.invalid_reason = Some("no upload ran beside it".into())
            }
            bytes => measured.flags.push(format!("{} MiB uploaded beside it", bytes >> 20)),
        }
        await_eviction(self.server, &other)?;
        self.server.delete(other.topic.name().1)?;
        Ok(measured)
    }

    fn catch_up(&self, rate: f64) -> io::Result<RawMetrics> {
        let backlog = &self.log.backlog;
        let behind = backlog.ranges[0].end;
        let local = self.server.ends(&self.old)?.end - await_eviction(self.server, backlog)?;
        let measured = self.follow(self.old.clone(), (rate, behind), None)?;
        // The live records may have sealed a segment, which must not be uploaded in the next trial.
        await_eviction(self.server, backlog)?;
        Ok(require_downloads(((behind - local) as f64 / backlog.records_per_byte) as u64, measured))
    }
}

/// Invalidates a trial unless its downloads cover the `served` bytes of evicted segments.
fn require_downloads(served: u64, mut measured: RawMetrics) -> RawMetrics {
    let downloaded = measured.downloaded.unwrap_or(0);
    if (downloaded as f64) < served as f64 * READ_SHARE_MIN {
        let why = format!("not remote: {downloaded} bytes were downloaded, and {served} served");
        measured.invalid_reason = Some(why);
    }
    measured
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_is_remote_only_if_downloads_cover_nine_tenths_of_it() {
        let reason = |downloaded| {
            require_downloads(1000, RawMetrics { downloaded, ..RawMetrics::default() })
                .invalid_reason
        };
        assert_eq!(reason(Some(900)), None);
        assert!(reason(Some(899)).unwrap().starts_with("not remote"));
        assert!(reason(None).is_some());
    }
}
