//! Sets up the driver or the ceiling loop of a workload, and runs its trials. A [`Fixture`] keeps
//! its server, topic and connections between trials.

use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use ringlog_wire::types::Handle;

use super::flows;
use super::workload::{
    BackgroundLoad, Case, CeilingLoop, CeilingWorkload, ConnectionArgs, EndToEndWorkload,
    FetchWorkload, Load, ProduceWorkload, RemoteWorkload, RestartWorkload, Workload,
};
use crate::ceiling::direct::{BlockState, WriteShape};
use crate::ceiling::fetch::{FetchMethod, ServedFile};
use crate::ceiling::store::AckAfter;
use crate::ceiling::{self, TrialContext};
use crate::drivers::backlog::{Backlog, LOG_BATCH_BYTES};
use crate::drivers::endtoend::{EndToEndDriver, FlowPlan};
use crate::drivers::fetch::FetchDriver;
use crate::drivers::page_cache::CacheSetup;
use crate::drivers::produce::{ProduceDriver, ProduceMode};
use crate::drivers::remote::RemoteDriver;
use crate::drivers::remote::tiered_log::TieredLog;
use crate::drivers::restart::{RestartPlan, restart};
use crate::load::Concurrency;
use crate::load::batches::{self, BatchSet};
use crate::load::frames::ProduceFrames;
use crate::load::library::{LibraryPlan, ProducerKind};
use crate::load::mixed::plan::Reading;
use crate::load::records::RecordSpec;
use crate::load::threads::in_parallel;
use crate::load::transactions::TransactionPlan;
use crate::machine::schedstat::shard_cpus;
use crate::metrics::row::{DataPath, RawMetrics, RowKind, RowLabel};
use crate::server::Servers;
use crate::server::instance::BenchTopic;
use crate::server::target::{Loss, ServerSpec};

/// The start of the names of files that only one trial needs.
pub const DISPOSABLE: &str = "trial-";
/// Number of partitions for `--beside partitions`.
const CROWD: u32 = 10_000;

impl From<ConnectionArgs> for Concurrency {
    fn from(shape: ConnectionArgs) -> Concurrency {
        Concurrency { connections: shape.connections as usize, window: shape.window as usize }
    }
}

pub fn label(case: &Case, block: u32, loss: Option<Loss>) -> RowLabel {
    let (arm, work) = match &case.workload {
        Workload::Ceiling(ceiling) => (RowKind::Ceiling, ceiling.of.work()),
        _ => (RowKind::Server, DataPath::Served),
    };
    let target = case.workload.target().map(|target| target.describe()).unwrap_or_default();
    let setup = format!("{}; {target}", case.workload.describe());
    let name = match case.workload.rate() {
        Some(rate) => format!("{} {rate}", case.name),
        None => case.name.clone(),
    };
    RowLabel { name, arm, work, block, setup, exposure: loss.map(|it| it.words().to_string()) }
}

/// The state that a case keeps between its trials.
pub enum Fixture {
    Produce(Box<ProduceDriver>),
    Fetch(FetchDriver),
    EndToEnd(Box<EndToEndDriver>),
    Remote(Box<RemoteDriver>),
    /// These two keep nothing: each of their trials sets up everything.
    Restart(Box<RestartWorkload>),
    Ceiling(Box<CeilingWorkload>),
}

/// The properties of a backlog. Workloads with equal ones share it.
#[derive(Clone, Debug, PartialEq)]
struct BacklogSpec {
    bytes: u64,
    partitions: u32,
    is_appended: bool,
    /// The records of each batch.
    batch: RecordSpec,
}

impl BacklogSpec {
    fn of(load: &Load, bytes: u64, is_appended: bool) -> Self {
        Self { bytes, partitions: load.partitions, is_appended, batch: load.log_batch() }
    }
}

/// The resources that cases share: servers, backlogs and topics.
pub(super) struct FixturePool {
    servers: Servers,
    logs: Vec<(ServerSpec, BacklogSpec, Rc<Backlog>)>,
    /// Topics of closed fixtures, with their targets and partition counts, for reuse.
    free: Vec<(ServerSpec, u32, BenchTopic)>,
    /// Topics with many partitions, with their targets and partition counts. Creating one takes
    /// seconds.
    crowds: Vec<(ServerSpec, u32, Rc<BenchTopic>)>,
    /// The tiered log that is only read, and the one that live records are appended to.
    tiered: [Option<Rc<TieredLog>>; 2],
    trials: u32,
}

impl FixturePool {
    pub fn new(servers: Servers) -> Self {
        let (logs, free, crowds, tiered) = Default::default();
        Self { servers, logs, free, crowds, tiered, trials: 0 }
    }

    /// IDs of the processes that are measured, so that their work doesn't count as that of other
    /// programs. `None` if one of them cannot be seen.
    pub fn pids(&self) -> Option<Vec<u32>> {
        self.servers.pids()
    }

    pub fn erased_bytes(&self) -> u64 {
        self.servers.erased_bytes()
    }

    /// The CPUs of the shards of a workload's server, if that was running already on this machine.
    pub fn running_shard_cpus(&mut self, workload: &Workload) -> Vec<Option<usize>> {
        let target = workload.target().filter(|target| !target.is_managed());
        let pid = target.and_then(|target| self.servers.of(target).ok()?.pid());
        pid.map(shard_cpus).unwrap_or_default()
    }

    /// The loss that a workload's topics allow, as far as it is known.
    pub fn loss(&self, workload: &Workload) -> Option<Loss> {
        self.servers.loss(workload.target()?)
    }

    /// Forgets crashed servers, and the logs that were on them. Returns true if there were any.
    pub fn forget_dead(&mut self) -> bool {
        let has_died = self.servers.forget_dead();
        if has_died {
            self.logs.clear();
            self.free.clear();
            self.crowds.clear();
        }
        has_died
    }

    /// Closes a fixture, and keeps its topic for reuse.
    pub fn take_back(&mut self, workload: &Workload, fixture: Fixture) {
        if let (
            Workload::Produce(ProduceWorkload { target, load, .. }),
            Fixture::Produce(appends),
        ) = (workload, fixture)
        {
            self.free.push((target.clone(), load.partitions, appends.close()));
        }
    }

    /// A topic for these appends: a free one, or else a new one.
    fn topic(
        &mut self,
        target: &ServerSpec,
        count: u32,
        batches: &BatchSet,
    ) -> io::Result<BenchTopic> {
        let is_alike = |(other, partitions, _): &(ServerSpec, u32, BenchTopic)| {
            other == target && *partitions == count
        };
        match self.free.iter().position(is_alike) {
            Some(at) => self.free.swap_remove(at).2.with(batches),
            None => self.servers.of(target)?.topic(target, "bench", count, batches, &[]),
        }
    }

    pub fn log_bytes(&self) -> u64 {
        self.logs.iter().map(|(.., log)| log.bytes).sum()
    }

    /// Deletes the topics of closed fixtures from the servers that the run has started.
    pub fn delete_free_topics(&mut self) -> io::Result<()> {
        for (target, _, topic) in self.free.extract_if(.., |(target, ..)| target.is_managed()) {
            let (server, (_, name)) = (self.servers.of(&target)?, topic.name());
            if server.is_child() {
                server.alter(name, &[("file.delete.delay.ms", "0")])?;
                server.delete(name)?;
            }
        }
        Ok(())
    }

    pub fn end(&mut self) -> io::Result<()> {
        self.logs.clear();
        self.tiered = Default::default();
        self.servers.end()
    }

    /// Sets up what a workload needs, such as its server, its topic and its connections.
    pub fn open(
        &mut self,
        ctx: &TrialContext<'_>,
        workload: &Workload,
        warm_up: Duration,
    ) -> io::Result<Fixture> {
        Ok(match workload {
            Workload::Produce(row) => Fixture::Produce(Box::new(self.produce(ctx, row, warm_up)?)),
            Workload::Fetch(row) if row.as_group => {
                let backlog =
                    self.log(ctx, &row.target, BacklogSpec::of(&row.load, row.log, false))?;
                let reader = flows::reader(&backlog, row.load.shape.connections as usize, u64::MAX);
                let driver = EndToEndDriver {
                    server: self.servers.of(&row.target)?,
                    live: FlowPlan { reading: Reading::of(row.timed, row.cold), ..reader },
                    beside: None,
                    backlog: Some(backlog),
                    is_cold: Some(row.cold),
                    is_compacted: false,
                    awaits_checkpoints: false,
                };
                Fixture::EndToEnd(Box::new(driver))
            }
            Workload::Fetch(row) => Fixture::Fetch(self.fetch(ctx, row)?),
            Workload::Remote(row) => Fixture::Remote(Box::new(self.remote(ctx, row)?)),
            Workload::Endtoend(row) => Fixture::EndToEnd(Box::new(self.endtoend(ctx, row)?)),
            Workload::Restart(restart) => Fixture::Restart(Box::new(restart.clone())),
            Workload::Ceiling(ceiling) => Fixture::Ceiling(Box::new(ceiling.clone())),
        })
    }

    /// A closed loop replays prebuilt requests, which costs the client least, unless keys divide
    /// each of them among partitions.
    fn produce(
        &mut self,
        ctx: &TrialContext<'_>,
        row: &ProduceWorkload,
        warm_up: Duration,
    ) -> io::Result<ProduceDriver> {
        let ProduceWorkload { load, target, by, .. } = row;
        let (records, partitions, cpu) = (load.records.clone(), load.partitions, ctx.client_cpu);
        let is_prebuilt = load.rate.is_none() && !load.spreads_keys() && row.mixed.is_none();
        let batches =
            if is_prebuilt { batches::from_spec(&records)? } else { flows::unused_batches() };
        let (topic, server) = (self.topic(target, partitions, &batches)?, self.servers.of(target)?);
        let mode = match (&row.mixed, row.transactions) {
            (Some(mixed), _) => flows::sustained(server.clone(), &topic, row, mixed)?,
            (_, Some(own)) => {
                let producers = load.shape.connections;
                ProduceMode::Transactions(Box::new(TransactionPlan {
                    load: own,
                    records,
                    producers,
                    partitions,
                    cpu,
                }))
            }
            _ if *by != ProducerKind::Frames => ProduceMode::Library(Box::new(LibraryPlan {
                sender: *by,
                partitions,
                records,
                cpu,
            })),
            _ if is_prebuilt => ProduceMode::ClosedLoop(load.shape.into()),
            _ => ProduceMode::Producers(Rc::new(load.production(None)?), warm_up),
        };
        Ok(ProduceDriver::new(server, topic, target, mode, row.logins))
    }

    fn fetch(&mut self, ctx: &TrialContext<'_>, row: &FetchWorkload) -> io::Result<FetchDriver> {
        let FetchWorkload { load, target, cold, seeks, .. } = row;
        let backlog = self.log(ctx, target, BacklogSpec::of(load, row.log, false))?;
        Ok(FetchDriver {
            server: self.servers.of(target)?,
            backlog,
            is_cold: *cold,
            readers: load.shape.connections as usize,
            window: row.by_batch.then_some(load.shape.window as usize),
            seeks: *seeks,
            is_timed: row.timed,
        })
    }

    /// Remote workloads share their logs, and the first that needs one writes it.
    fn remote(&mut self, ctx: &TrialContext<'_>, row: &RemoteWorkload) -> io::Result<RemoteDriver> {
        let RemoteWorkload { live, target, bucket, log, load } = row;
        let at = usize::from(load.appends_to_log());
        let log = match self.tiered[at].clone() {
            Some(log) => log,
            None => {
                // The tiered server takes its calibration from the first server of the run.
                self.servers.of(target)?;
                let (data_dir, target) =
                    (self.servers.new_dirs(target).remove(0), self.servers.complete(target));
                self.tiered[at]
                    .insert(TieredLog::write(ctx, bucket, &target, data_dir, *log)?)
                    .clone()
            }
        };
        Ok(RemoteDriver { log, load: *load, live: live.production(None)? })
    }

    fn endtoend(
        &mut self,
        ctx: &TrialContext<'_>,
        row: &EndToEndWorkload,
    ) -> io::Result<EndToEndDriver> {
        let EndToEndWorkload { target, beside, crowd, log, behind, .. } = row;
        if *beside == BackgroundLoad::ColdReader {
            CacheSetup::check_evictable(&*self.servers.of(target)?)?;
        }
        // Live records are appended to a lagging consumer's log, so readers that expect a fixed log
        // cannot share it.
        let old = BacklogSpec::of(&row.load, *log, behind.is_some());
        let reads_old = old.is_appended || beside.reads();
        let backlog = reads_old.then(|| self.log(ctx, target, old)).transpose()?;
        let is_crowded = *beside == BackgroundLoad::Partitions;
        let crowd = is_crowded.then(|| self.crowd(ctx, target, crowd.unwrap_or(CROWD)));
        flows::endtoend(self.servers.of(target)?, row, backlog, crowd.transpose()?)
    }

    /// Returns a topic with `count` partitions on the target's server, and creates it on first use.
    fn crowd(
        &mut self,
        ctx: &TrialContext<'_>,
        target: &ServerSpec,
        count: u32,
    ) -> io::Result<Rc<BenchTopic>> {
        let is_alike = |(other, partitions, _): &&(ServerSpec, u32, Rc<BenchTopic>)| {
            other == target && *partitions == count
        };
        if let Some((.., topic)) = self.crowds.iter().find(is_alike) {
            return Ok(topic.clone());
        }
        let server = self.servers.of(target)?;
        let topic = Rc::new(flows::crowd(&server, target, count, ctx.client_cpu)?);
        self.crowds.push((target.clone(), count, topic.clone()));
        Ok(topic)
    }

    /// Returns such a backlog on the target's server, and writes it on first use.
    fn log(
        &mut self,
        ctx: &TrialContext<'_>,
        target: &ServerSpec,
        old: BacklogSpec,
    ) -> io::Result<Rc<Backlog>> {
        let key = if old.is_appended { target.clone() } else { target.server() };
        let known = self.logs.iter().find(|(other, same, _)| *other == key && *same == old);
        if let Some((.., log)) = known {
            return Ok(log.clone());
        }
        let batches = batches::from_spec(&old.batch)?;

        let server = (&*self.servers.of(target)?, old.is_appended.then_some(target));
        let log = Rc::new(Backlog::write(server, ctx, old.bytes, old.partitions, &batches, &[])?);
        self.logs.push((key, old, log.clone()));
        Ok(log)
    }

    pub fn run_trial(
        &mut self,
        ctx: &TrialContext<'_>,
        fixture: &mut Fixture,
    ) -> io::Result<RawMetrics> {
        self.trials += 1;
        match fixture {
            Fixture::Produce(appends) => appends.run_trial(ctx),
            Fixture::Fetch(reads) => reads.run_trial(ctx),
            Fixture::EndToEnd(endtoend) => endtoend.run_trial(ctx),
            Fixture::Remote(remote) => remote.run_trial(ctx),
            Fixture::Restart(row) => {
                let RestartWorkload { load, target, log } = &**row;
                let (batches, partitions) =
                    (&batches::from_spec(&load.log_batch())?, load.partitions);
                let name = format!("{DISPOSABLE}killed-{}", self.trials);
                let data_dirs = &[self.servers.parents(target)[0].join(name)];
                let target = &self.servers.complete(target);
                restart(
                    ctx,
                    &RestartPlan { data_dirs, target, batches, partitions, log_bytes: *log },
                )
            }
            Fixture::Ceiling(ceiling) => self.run_ceiling(ctx, ceiling),
        }
    }

    fn run_ceiling(
        &self,
        ctx: &TrialContext<'_>,
        ceiling: &CeilingWorkload,
    ) -> io::Result<RawMetrics> {
        let CeilingWorkload { of, load, log, cold, depth, slower, .. } = ceiling;
        let records = &load.mean_batch();
        let (batches, shape) = (batches::from_spec(records)?, Concurrency::from(load.shape));
        let name = format!("{DISPOSABLE}loop-{}", self.trials);

        let serve = |ack_after| {
            let handles: Vec<Handle> = (1..=load.partitions).map(Handle).collect();
            let frames = ProduceFrames::new(&handles, &batches);
            ceiling::produce::run(ctx, &name, frames, shape, ack_after, *slower)
        };
        let send = |via| read_file(ctx, *log, *cold, shape.connections, via);
        let (bytes, writers) = (batches.bytes_each, shape.connections * shape.window);
        let writes = |blocks| WriteShape { bytes, depth: writers, blocks };
        let mut jobs = ctx.jobs(ceiling.only_dir);
        match of {
            CeilingLoop::Append => ceiling::append::buffered(ctx, &name, &batches),
            CeilingLoop::AppendDirect => ceiling::append::direct(ctx, &name, batches.bytes_each),
            CeilingLoop::Fdatasync => ceiling::append::fdatasync(ctx, &name, &batches.all[0], true),
            CeilingLoop::Prewritten => {
                ceiling::append::fdatasync(ctx, &name, &batches.all[0], false)
            }
            CeilingLoop::Dsync => match load.rate {
                Some(rate) => {
                    ceiling::paced::group_commit(ctx, &batches, rate / batches.records_each as f64)
                }
                None => ceiling::direct::dsync(&mut jobs, writes(BlockState::Prewritten)),
            },
            CeilingLoop::AppendDsync => {
                ceiling::direct::dsync(&mut jobs, writes(BlockState::New(&name)))
            }
            CeilingLoop::Loopback => ceiling::loopback::one_way(ctx, batches.bytes_each),
            CeilingLoop::Serve => serve(AckAfter::Write),
            CeilingLoop::ServeEach => serve(AckAfter::Each),
            CeilingLoop::ServeDurable => serve(AckAfter::GroupCommit),
            CeilingLoop::ServeSyncfs => serve(AckAfter::Syncfs),
            CeilingLoop::ServeDsync => serve(AckAfter::Dsync),
            CeilingLoop::Send => send(FetchMethod::Send),
            CeilingLoop::Sendfile => send(FetchMethod::Sendfile),
            CeilingLoop::Splice => send(FetchMethod::Splice),
            CeilingLoop::Read => {
                let bytes = (log / jobs.len() as u64).max(1 << 20);
                let paths = in_parallel(&mut jobs, |job| {
                    job.prewritten_bytes = bytes;
                    job.prewritten().map(|_| job.prewritten_path())
                })?;
                let cache = CacheSetup::apply(true, &paths)?;
                let measured = ceiling::direct::read(&mut jobs, *depth as usize)?;
                let read = measured.bytes;
                Ok(cache.annotate(measured, read))
            }
            CeilingLoop::Compact => {
                let value_len = records.sizes().mean() as usize;
                ceiling::compact::run(ctx, &name, *log, i64::from(records.batch), value_len)
            }
        }
    }
}

/// Reads a file of batches, hot or cold, and sends it to clients.
fn read_file(
    ctx: &TrialContext<'_>,
    bytes: u64,
    cold: bool,
    readers: usize,
    via: FetchMethod,
) -> io::Result<RawMetrics> {
    let batches = batches::build(LOG_BATCH_BYTES);
    let path: PathBuf = ctx.path(&format!("batches-{bytes}"));
    if !path.exists() {
        ceiling::append::fill(&path, bytes, &batches)?;
        ctx.device.syncfs()?;
    }
    let cache = CacheSetup::apply(cold, std::slice::from_ref(&path))?;
    let file = std::fs::File::open(&path)?;
    let (len, records_per_byte) = (file.metadata()?.len(), batches.records_per_byte());
    let range = ServedFile { file: &file, len, records_per_byte, once: cold, readers };
    let seconds = if cold { crate::drivers::fetch::COLD_SECONDS_MAX } else { ctx.seconds };
    let measured = ceiling::fetch::run(&TrialContext { seconds, ..*ctx }, range, via)?;
    let served = measured.bytes;
    Ok(cache.annotate(measured, served))
}
