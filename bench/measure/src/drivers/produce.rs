//! Runs produce trials against a server. A closed loop keeps its connections between them.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use super::appends;
use super::sustained::SustainedDriver;
use crate::ceiling::TrialContext;
use crate::load::Concurrency;
use crate::load::batches::DISTINCT_PARTITIONS_MAX;
use crate::load::closed_loop::{ByteBudget, ClosedLoopClient};
use crate::load::frames::ProduceEndpoint;
use crate::load::library::{LibraryClient, LibraryPlan};
use crate::load::logins::{self, LoginPlan};
use crate::load::mixed::plan::{Flow, Production};
use crate::load::result::LoadResult;
use crate::load::threads::{ThreadShare, in_parallel};
use crate::load::transactions::{TransactionPlan, TransactionProducers};
use crate::metrics::row::RawMetrics;
use crate::metrics::slices::{exposed_bytes, sample_during};
use crate::server::instance::{BenchTopic, ServerUnderTest};
use crate::server::target::{Loss, ServerSpec};
use crate::sys;

/// The warm-up of a trial at a fixed rate. That of a topic's first one is at least the longer time,
/// which excludes the server's lazy setup from the latencies.
const WARM_UP: Duration = Duration::from_millis(50);
const FIRST_WARM_UP_MIN: Duration = Duration::from_millis(200);
/// A closed loop would fill the page cache in a longer warm-up.
const CLOSED_WARM_UP: Duration = Duration::from_millis(5);

/// File systems that can compress their blocks.
const COMPRESSING: [&str; 4] = ["bcachefs", "btrfs", "f2fs", "zfs"];

pub enum ProduceMode {
    /// The producers of the mixed load, with the length of their first warm-up.
    Producers(Rc<Production>, Duration),
    /// A closed loop of prebuilt frames.
    ClosedLoop(Concurrency),
    Library(Box<LibraryPlan>),
    Transactions(Box<TransactionPlan>),
    /// Producers and consumers for a long time.
    Sustained(Rc<SustainedDriver>),
}

/// The clients of a load, one for each thread.
enum Clients {
    Producers(Rc<Production>),
    ClosedLoop(Vec<ClosedLoopClient>),
    Library(Box<LibraryClient>),
    Transactions(Box<TransactionProducers>),
    Sustained(Rc<SustainedDriver>),
}

impl Clients {
    /// Calls `on_start` between the warm-up and the measurement.
    fn run_trial(
        &mut self,
        ctx: &TrialContext<'_>,
        driver: &ProduceDriver,
        warm_up: Duration,
        mut on_start: impl FnMut() -> io::Result<()>,
    ) -> io::Result<RawMetrics> {
        let TrialContext { device, seconds, bytes_max, .. } = *ctx;
        if !matches!(self, Self::Producers(_)) {
            on_start()?;
        }
        match self {
            Self::Producers(production) => {
                let topic = driver.server.flow_topic(&driver.topic.locations, None)?;
                let flow = Flow {
                    production: Production::clone(production),
                    ..Flow::new(vec![topic], 0, 0)
                };
                appends::measure(ctx, flow, warm_up, on_start)
            }
            Self::ClosedLoop(threads) => {
                let budget = ByteBudget::of(bytes_max);
                let loads = in_parallel(threads, |one| one.run_within(device, seconds, &budget))?;
                Ok(LoadResult::sum(loads).into_metrics())
            }
            Self::Library(one) => {
                one.run_trial(device, seconds, bytes_max).map(LoadResult::into_metrics)
            }
            Self::Transactions(all) => {
                all.run_trial(device, seconds, bytes_max).map(LoadResult::into_metrics)
            }
            Self::Sustained(driver) => driver.run_trial(ctx),
        }
    }

    /// The acks from each endpoint so far; empty for clients that route by themselves.
    fn acks_by_endpoint(&self, endpoints: usize) -> Vec<u64> {
        let Self::ClosedLoop(threads) = self else { return Vec::new() };
        let mut sums = vec![0; endpoints];
        let acks = threads.iter().flat_map(|one| one.acks_by_endpoint());
        acks.for_each(|(endpoint, acks)| sums[endpoint] += acks);
        sums
    }
}

pub struct ProduceDriver {
    server: Rc<ServerUnderTest>,
    topic: BenchTopic,
    load: ProduceMode,
    /// True if acks do not wait for the device. The write-back after the trial is then timed too.
    drains: bool,
    /// Logins per second beside the load.
    logins: Option<f64>,
    client: Option<Clients>,
}

impl ProduceDriver {
    pub fn new(
        server: Rc<ServerUnderTest>,
        topic: BenchTopic,
        target: &ServerSpec,
        load: ProduceMode,
        logins: Option<f64>,
    ) -> Self {
        let drains = server.loss(target) > Some(Loss::None);
        Self { server, topic, load, drains, logins, client: None }
    }

    /// Closes the connections, and returns the topic for reuse.
    pub fn close(self) -> BenchTopic {
        self.topic
    }

    pub fn run_trial(&mut self, ctx: &TrialContext<'_>) -> io::Result<RawMetrics> {
        let (mut client, warm_up) = self.connect(ctx)?;
        let (server, device) = (&self.server, ctx.device);
        let sample = server.samples(device);
        // Unflushed bytes before the warm-up belong to other topics, and those after it to this
        // one.
        let before = sample();
        let acks = client.acks_by_endpoint(self.topic.endpoints.len());
        let (mut counts, mut cpu) = Default::default();
        let on_start = || {
            (counts, cpu) = (server.counts()?, server.cpu_time()?);
            Ok(())
        };
        let trial = || client.run_trial(ctx, self, warm_up, on_start);
        let (measured, mut samples) = sample_during(sample, || self.beside_logins(ctx, trial));
        let mut measured = measured?;
        let early =
            samples.iter().filter(|it| measured.began.is_some_and(|began| it.at < began.at));
        samples.drain(..early.count().saturating_sub(1));
        // The server may have died, and the timeline until then is the evidence.
        if measured.timeline.as_ref().is_some_and(|timeline| timeline.failure.is_some()) {
            return Ok(measured);
        }
        let acks = client.acks_by_endpoint(acks.len()).into_iter().zip(acks);
        measured.requests_by_shard.extend(acks.map(|(after, before)| after - before));
        if let Some((now, before)) = server.counts()?.zip(counts) {
            let (served, flushes) = now.since(&before);
            (measured.served, measured.flushes) = (Some(served), Some(flushes));
            measured.calls = Some(now.calls_since(&before));
            measured.sync_wait =
                measured.open.is_some().then(|| now.sync_wait_since(&before, !self.drains));
        }
        if self.drains {
            measured.exposed_bytes = exposed_bytes(before, &samples);
        }
        // The segments of journaled appends are written back later, which the rate and the write
        // amplification must include.
        let is_journaled = measured.served.is_some_and(|served| served.journal_commits > 0);
        if self.drains || is_journaled {
            // Dirty pages would slow down the next trial on this machine's disk.
            if server.is_local() {
                device.syncfs()?;
            }
            if server.is_child() {
                measured.drained = measured.began.map(|began| began.until_now(device));
            }
        }
        // Until here, all that the device wrote counts as write amplification.
        if let Clients::Sustained(driver) = &client {
            let alone = driver.drives_alone(ctx, &measured);
            measured.timeline.iter_mut().for_each(|timeline| timeline.drives_alone = alone);
        }
        measured.flags.extend(self.repetition(ctx));
        measured.samples = samples;
        measured.charge(cpu, server.cpu_time()?);
        measured.engine = server.identity.engine.clone();
        measured.server = server.identity.server.clone();
        measured.extents = self.topic.dir(0).as_deref().and_then(extents_of_first);
        self.client = Some(client);
        Ok(measured)
    }

    /// Warns if the file system may compress what the load repeats.
    fn repetition(&self, ctx: &TrialContext<'_>) -> Option<String> {
        let fs = &ctx.device.mount.as_ref()?.fs;
        let repeats = self.topic.locations.len() > DISTINCT_PARTITIONS_MAX
            && !matches!(self.load, ProduceMode::Sustained(_) | ProduceMode::Producers(..));
        (repeats && COMPRESSING.contains(&fs.as_str())).then(|| {
            format!(
                "above {DISTINCT_PARTITIONS_MAX} partitions each gets a few values again and \
                 again, so turn the compression of {fs} off"
            )
        })
    }

    fn beside_logins(
        &self,
        ctx: &TrialContext<'_>,
        trial: impl FnOnce() -> io::Result<RawMetrics>,
    ) -> io::Result<RawMetrics> {
        let Some(per_second) = self.logins else { return trial() };
        let ProduceEndpoint { addr, frames } = &self.topic.endpoints[0];
        let plan =
            LoginPlan { to: *addr, protocol: frames.protocol, per_second, cpu: ctx.client_cpu };
        let (measured, reached) = logins::during(plan, trial)?;
        Ok(RawMetrics { logins_per_s: Some(reached), ..measured })
    }

    /// The connections of the last trial, or new ones, and the warm-up that they need.
    fn connect(&mut self, ctx: &TrialContext<'_>) -> io::Result<(Clients, Duration)> {
        let is_new = self.client.is_none();
        let endpoints = &self.topic.endpoints;
        let shares = |connections: usize| {
            ThreadShare::each(&ctx.placement.clients, connections.max(endpoints.len()))
        };
        let client = match (self.client.take(), &self.load) {
            (Some(client), _) => client,
            (None, ProduceMode::Producers(production, _)) => Clients::Producers(production.clone()),
            (None, ProduceMode::ClosedLoop(shape)) => {
                let connect = |(share, cpu)| {
                    ClosedLoopClient::connect_share(*shape, share, Some(cpu), endpoints)
                };
                Clients::ClosedLoop(
                    shares(shape.connections).map(connect).collect::<io::Result<_>>()?,
                )
            }
            (None, ProduceMode::Sustained(driver)) => Clients::Sustained(driver.clone()),
            (None, ProduceMode::Library(plan)) => {
                let (addr, name) = self.topic.name();
                Clients::Library(Box::new(LibraryClient::connect(plan, addr, name)?))
            }
            (None, ProduceMode::Transactions(plan)) => {
                let (addr, name) = self.topic.name();
                Clients::Transactions(Box::new(TransactionProducers::connect(plan, addr, name)?))
            }
        };
        let warm_up = match &self.load {
            ProduceMode::Producers(production, _) if production.rate.is_none() => CLOSED_WARM_UP,
            ProduceMode::Producers(_, first) if is_new => FIRST_WARM_UP_MIN.max(*first),
            _ => WARM_UP,
        };
        Ok((client, warm_up))
    }
}

/// The segment files in a partition's directory, oldest first.
pub fn segments(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for file in std::fs::read_dir(dir)? {
        let path = file?.path();
        if path.extension().is_some_and(|extension| extension == "log") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// Extents of the oldest segment. The other full ones are similar.
pub fn extents_of_first(dir: &Path) -> Option<u32> {
    let first = segments(dir).ok()?.into_iter().next()?;
    sys::extents(&File::open(first).ok()?)
}
