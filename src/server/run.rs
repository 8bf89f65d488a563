//! Startup and shutdown order, and the control thread's loop.
//!
//! Clients are served only after all partitions are recovered. At shutdown the shards exit first,
//! then the control thread writes the clean-shutdown markers, and last the locks are released.

use std::io::Write;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::access::choose_login;
use super::cleaner::Cleaner;
use super::config::{EngineFlag, Flags, ServerConfig, Storage};
use super::control::{Control, Phase};
use super::dirs::{DataDirs, privacy};
use super::dispatcher::{DispatcherThread, Work};
use super::error::RunError;
use super::login::Certificates;
use super::metrics::{MetricsEndpoint, PageGuard, Readiness};
use super::notify::Notifier;
use super::remote::RemoteMonitor;
use super::remote::download::Downloader;
use super::remote::standby::stand_by;
use super::remote::upload::{UploadParams, Uploader};
use super::shard_threads::{ShardThreads, ShardTuning};
use super::tuning::calibration;
use super::tuning::descriptors::DescriptorBudget;
use super::tuning::{busy_poll, cold_reads, write_path};
use super::{ports, preflight};
use crate::access::SharedRules;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::engine::{self, EngineChoice, EngineKind};
use crate::io::host::kernel;
use crate::io::probe::dir::remove_leftovers;
use crate::io::probe::{DirFacts, Features};
use crate::io::process::{affinity, heap, owner, signal};
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::messages::{MAILBOX_MESSAGES_MAX, ShardBox, ToControl, ToDispatcher};
use crate::shard::DriveSetup;
use crate::shard::Hello;
use crate::types::AckLevel;

/// Retry delay for a checkpoint that failed for lack of file descriptors or memory.
const CHECKPOINT_RETRY: Duration = Duration::from_secs(1);
/// The control thread looks for reports of damage and for jumps of the clock this often.
const REPORTS_INTERVAL: Duration = Duration::from_secs(1);

/// The native and the Kafka address of each shard.
type Listeners = (Vec<SocketAddr>, Vec<SocketAddr>);

/// The state that the control thread shares with other threads, and its channels for reports.
struct Reports {
    ready: SyncSender<Listeners>,
    readiness: Readiness,
    remote: Option<RemoteMonitor>,
    rules: SharedRules,
    certificates: Option<Certificates>,
}

/// A running server.
pub struct RunningServer {
    /// The listening address of each shard, in order.
    pub addresses: Vec<SocketAddr>,
    /// The Kafka address of each shard, for one listener after the other; empty without `--kafka`.
    pub kafka: Vec<SocketAddr>,
    metrics: Option<MetricsEndpoint>,
    control: SyncSender<ToDispatcher>,
    thread: JoinHandle<Result<(), RunError>>,
}

impl RunningServer {
    /// The address of the Prometheus endpoint, if enabled.
    pub fn metrics(&self) -> Option<SocketAddr> {
        self.metrics.as_ref().map(MetricsEndpoint::address)
    }

    /// Shuts the server down cleanly and waits for it to exit.
    pub fn stop(self) -> Result<(), RunError> {
        // This fails only if the control thread has already exited.
        let _ = self.control.send(ToControl::StopAsked.into());
        self.wait()
    }

    /// Waits for the server to exit.
    pub fn wait(self) -> Result<(), RunError> {
        self.thread
            .join()
            .map_err(|_| RunError::Failed("the control thread panicked".to_string()))?
    }
}

/// Runs the server until SIGTERM, SIGINT or SIGHUP. Prints its addresses on standard output,
/// and reports its state to the service manager if `NOTIFY_SOCKET` is set.
pub fn run(flags: Flags) -> Result<(), RunError> {
    let notifier = Arc::new(Notifier::starting());
    let on_signal = Arc::clone(&notifier);
    let on_standby = (flags.standby == Some(true)).then(|| Arc::clone(&notifier));
    let running = launch(flags, move |control| {
        signal::on_stop(move |stop| {
            tracing::info!("stopping: {stop}");
            on_signal.stopping();
            // This fails only if the control thread has already exited.
            let _ = control.send(ToControl::StopAsked.into());
        })
        .map(|()| on_standby.iter().for_each(|notifier| notifier.standing_by()))
        .map_err(|errno| RunError::Failed(format!("watching for SIGTERM: {errno}")))
    })?;
    let Some(running) = running else { return Ok(()) };
    let mut out = std::io::stdout().lock();
    for address in &running.addresses {
        let _unread = writeln!(out, "listening on {address}"); // the log has it too
    }
    for address in &running.kafka {
        let _unread = writeln!(out, "kafka on {address}");
    }
    if let Some(endpoint) = &running.metrics {
        let _unread = writeln!(out, "metrics on {}", endpoint.url());
    }
    drop(out);
    notifier.ready();
    running.wait()
}

/// Starts a server on background threads. Returns when it accepts connections, which a standby
/// does only after its takeover.
pub fn start(flags: Flags) -> Result<RunningServer, RunError> {
    launch(flags, |_| Ok(()))?.ok_or_else(exited_in_startup)
}

/// Calls `before_bind` before the first request is answered, because a supervisor may send a
/// signal as soon as it sees that. A standby calls it before it waits, and returns `None` if it is
/// stopped.
fn launch(
    flags: Flags,
    before_bind: impl FnOnce(SyncSender<ToDispatcher>) -> Result<(), RunError> + Send + 'static,
) -> Result<Option<RunningServer>, RunError> {
    let cores = affinity::allowed_cores().map_err(|e| RunError::Failed(e.to_string()))?;
    let config = ServerConfig::fitted(flags, &cores)?;
    // A refusal must come before the directories are touched. A damaged file may have a copy.
    let exposures = match choose_login(&config) {
        Err(refusal @ RunError::Config(_)) => return Err(refusal),
        chosen => chosen.map(|login| config.exposures(login)).unwrap_or_default(),
    };
    for warning in config.contradictions().into_iter().chain(exposures) {
        tracing::warn!("{warning}");
    }
    if config.memory.is_small() {
        heap::return_freed_memory();
    }
    for (key, value) in config.settings() {
        tracing::debug!("setting {key} = {value}");
    }
    raise_limits(&config);
    let (to_control, from_shards) = sync_channel(MAILBOX_MESSAGES_MAX);
    let (readiness, rules) = (Readiness::default(), SharedRules::default());
    let remote = config.remote().map(|remote| RemoteMonitor::new(&remote.location.url));
    let certificates = Certificates::start(&config)?;
    let endpoint = |at| {
        let guard = PageGuard::new(&config.security, certificates.clone(), rules.clone());
        let (control, cpus) = (to_control.clone(), config.layout.others().to_vec());
        MetricsEndpoint::start(at, guard, control, readiness.clone(), remote.clone(), cpus)
    };
    let metrics = config.metrics.as_deref().map(endpoint).transpose()?;
    let (ready, is_ready) = sync_channel(1);
    let (sender, reports) =
        (to_control.clone(), Reports { ready, readiness, remote, rules, certificates });
    let thread = std::thread::Builder::new()
        .name("control".to_string())
        .spawn(move || serve(config, sender, from_shards, &reports, before_bind))
        .map_err(|e| RunError::Failed(format!("starting the control thread: {e}")))?;
    match is_ready.recv() {
        Ok((addresses, kafka)) => {
            Ok(Some(RunningServer { addresses, kafka, metrics, control: to_control, thread }))
        }
        Err(_) => thread.join().map_err(|_| exited_in_startup())?.map(|()| None),
    }
}

fn exited_in_startup() -> RunError {
    RunError::Failed("the control thread exited during startup".to_string())
}

/// Raises the resource limits, and warns if one is too low for the settings.
fn raise_limits(config: &ServerConfig) {
    if let Err(errno) = signal::raise_nofile() {
        tracing::warn!("cannot raise the limit on open files: {errno}");
    }
    let segment_bytes = config.segment_bytes();
    if let Some(most) = signal::survive_file_size_limit().soft.filter(|most| *most < segment_bytes)
    {
        tracing::warn!(
            "the limit on file sizes (ulimit -f) is {most} bytes, but segments may have \
             {segment_bytes}: appends are refused when a segment reaches the limit. Raise it, or \
             set --segment-bytes below it"
        );
    }
}

/// Gives up root's rights, and closes the records to other users. This thread starts all others
/// that write to the data directories.
fn switch_user(config: &ServerConfig) -> Result<(), RunError> {
    let (first, others) = config.data_dirs.split_first().expect("the settings have a directory");
    let remote = config.remote();
    let keys = remote.as_ref().and_then(|remote| remote.location.credentials.file());
    let inputs: Vec<_> = others.iter().map(|dir| dir.as_path()).chain(keys).collect();
    owner::switch_to_owner(first, &inputs).map_err(RunError::Failed)?;
    config.data_dirs.iter().for_each(|dir| privacy::close_to_others(dir));
    Ok(())
}

/// Moves this thread to the cores without a shard, and starts the log's thread there.
fn leave_shard_cores(config: &ServerConfig) {
    affinity::confine(config.layout.others());
    super::log_queue::start();
}

/// The times at which the control thread's periodic work is due.
struct Timers {
    next_checkpoint: Instant,
    next_reports: Instant,
}

impl Timers {
    fn new(config: &ServerConfig) -> Timers {
        let now = Instant::now();
        Timers { next_checkpoint: now + config.checkpoint_interval, next_reports: now }
    }
}

/// The body of the control thread.
fn serve(
    mut config: ServerConfig,
    sender: SyncSender<ToDispatcher>,
    messages: Receiver<ToDispatcher>,
    Reports { ready, readiness, remote, rules, certificates }: &Reports,
    before_bind: impl FnOnce(SyncSender<ToDispatcher>) -> Result<(), RunError>,
) -> Result<(), RunError> {
    switch_user(&config)?;
    let mut chosen = choose_engine(&config)?;
    let descriptors = preflight::descriptors(&config).map_err(RunError::Failed)?;
    let mut before_bind = Some(before_bind);
    let mut watch_signals = || before_bind.take().map_or(Ok(()), |it| it(sender.clone()));
    let waited = await_takeover(&config, remote.as_ref(), rules, &messages, &mut watch_signals);
    let Some(reserved_ports) = waited? else { return Ok(()) };
    // This counts the thread's CPUs, so it comes before those are narrowed.
    let polls_busily = busy_poll::choose(config.busy_poll, chosen.kind);
    leave_shard_cores(&config);
    let mut io = control_engine()?;
    let mut blocking = BlockingFs::new(&mut io, Pool::new(64 << 20));
    let (data_dirs, topics) = DataDirs::open_locked(&mut blocking, &config)?;
    config.security.set_auto_login(choose_login(&config)?);
    let dirs = probe(&data_dirs);
    log_guarantee(&config, &dirs);
    let mut measure = |dir: &DirFacts| calibration::load(&mut blocking, &config, chosen.kind, dir);
    let first = dirs.first().and_then(&mut measure);
    let mut storage = Storage::choose(&config, &dirs, kernel::running(), first);
    let flushed_commit_dirs = storage.choose_commits(&dirs, measure);
    config.storage = storage;
    let drives = super::tuning::drives::group(&dirs, config.shards, storage.tries_syncfs());
    let counters = remote.as_ref().map(|it| Arc::clone(it.counters())).unwrap_or_default();
    let downloader = Downloader::start(&config, data_dirs.first(), &drives, &counters)?;
    let tuning = ShardTuning {
        write_path: write_path::choose(config.write_path, chosen.kind, &dirs),
        polls_busily,
        descriptors,
        cold_reads: cold_reads::choose(config.cold_reads, config.storage.is_direct(), &dirs),
        io_locks: data_dirs.io_locks(),
        flushed_commit_dirs,
        drives,
        online_dirs: dirs.iter().map(|dir| dir.path.clone()).collect(),
    };
    drop(reserved_ports);
    let mut threads = start_shards(&config, &mut chosen, &tuning, certificates.as_ref(), &sender)?;
    config.storage = config.storage.note_ineffective(&config, chosen.kind, tuning.cold_reads);
    let (addresses, mailboxes) = (threads.addresses.clone(), threads.mailboxes.clone());
    let downloads = downloader.as_ref().map(Downloader::link);
    // From here on a client may get an answer, and whoever sees that may ask for a stop.
    watch_signals()?;
    threads.begin_serving(&config, hello(&config, &chosen, &data_dirs, &addresses), downloads);
    log_partition_count(&config, descriptors, data_dirs.found().count());
    let mut control = Control::new(io, config, data_dirs, topics, mailboxes.clone())?;
    control.watch_descriptors(descriptors);
    control.load_access(rules.clone())?;
    let uploader = start_uploader(&mut control, remote, &tuning.drives, &sender, &mailboxes)?;
    let (_dispatcher, work) = start_dispatcher(&mut control, &sender, messages)?;
    let (mut cleaner, mut timers) = (None, Timers::new(control.config()));
    control.open_all();
    while control.phase() != Phase::Ended {
        step(&mut control, &work, &mut timers)?;
        readiness.set(control.phase() == Phase::Serving);
        if control.phase() == Phase::Serving && cleaner.is_none() {
            let _ = ready.send(announce(&threads));
            cleaner = Some(Cleaner::start(control.config(), &tuning.drives, &sender, &mailboxes));
        }
        let is_stopping = matches!(control.phase(), Phase::Stopping { .. });
        cleaner.iter().filter(|_| is_stopping).for_each(Cleaner::stop);
    }
    drop((cleaner, threads, downloader));
    finish(&control, uploader)
}

/// Lets a standby wait for its takeover, and returns the ports that it has held meanwhile. Returns
/// `None` if it is stopped first. Any other server does not wait.
fn await_takeover(
    config: &ServerConfig,
    monitor: Option<&RemoteMonitor>,
    rules: &SharedRules,
    messages: &Receiver<ToDispatcher>,
    watch_signals: impl FnOnce() -> Result<(), RunError>,
) -> Result<Option<Vec<OwnedFd>>, RunError> {
    let Some(monitor) = monitor.filter(|_| config.remote().is_some_and(|it| it.is_standby)) else {
        return Ok(Some(Vec::new()));
    };
    let reserved_ports = ports::reserve(config);
    watch_signals()?;
    let is_stopped =
        || messages.try_iter().any(|it| matches!(it, ToDispatcher::Control(ToControl::StopAsked)));
    let has_taken_over = stand_by(config, monitor, rules, is_stopped).map_err(RunError::Failed)?;
    Ok(has_taken_over.then_some(reserved_ports))
}

fn start_dispatcher(
    control: &mut Control<SyscallIo>,
    sender: &SyncSender<ToDispatcher>,
    messages: Receiver<ToDispatcher>,
) -> Result<(DispatcherThread, Receiver<Work>), RunError> {
    DispatcherThread::start(control.take_dispatcher(sender.clone()), sender.clone(), messages)
        .map_err(|error| RunError::Failed(format!("starting the dispatcher: {error}")))
}

/// Uploads the last records, and decides the exit code of a server whose shards have ended.
fn finish(control: &Control<SyscallIo>, uploader: Option<Uploader>) -> Result<(), RunError> {
    // After a failure the bucket stays at its last cut, because some logs can no longer be read.
    control.failure().map_or(Ok(()), |why| Err(RunError::Failed(why)))?;
    uploader.map_or(Ok(()), |it| it.finish(control.inventory(0)).map_err(RunError::Failed))?;
    match control.unflushed_partitions() {
        0 => Ok(()),
        count => Err(RunError::Failed(format!(
            "the stop was not clean: {count} partitions could not be flushed and closed, for the \
             reasons in the log. The next start recovers them"
        ))),
    }
}

/// Waits for work or a timer, and handles it.
fn step(
    control: &mut Control<SyscallIo>,
    work: &Receiver<Work>,
    Timers { next_checkpoint, next_reports }: &mut Timers,
) -> Result<(), RunError> {
    if Instant::now() >= *next_reports {
        control.take_damage_reports();
        control.watch_clock();
        control.fail_overdue_access_changes();
        *next_reports = Instant::now() + REPORTS_INTERVAL;
    }
    let left = next_checkpoint.saturating_duration_since(Instant::now()).min(REPORTS_INTERVAL);
    let wait = control.removal_due().map_or(left, |due| due.min(left));
    match work.recv_timeout(wait) {
        Ok(first) => control.do_all([first].into_iter().chain(work.try_iter())),
        Err(RecvTimeoutError::Timeout) if Instant::now() >= *next_checkpoint => {
            let interval = control.config().checkpoint_interval;
            let pause = if control.checkpoint() { interval } else { CHECKPOINT_RETRY };
            *next_checkpoint = Instant::now() + pause.min(interval);
        }
        Err(RecvTimeoutError::Timeout) => control.remove_some(),
        Err(RecvTimeoutError::Disconnected) => {
            return Err(RunError::Failed("the dispatcher panicked".to_owned()));
        }
    }
    Ok(())
}

fn control_engine() -> Result<SyscallIo, RunError> {
    SyscallIo::new(SyscallOptions::inline())
        .map_err(|e| RunError::Engine(format!("the control thread's engine: {e}")))
}

fn start_uploader(
    control: &mut Control<SyscallIo>,
    monitor: &Option<RemoteMonitor>,
    drives: &[DriveSetup],
    sender: &SyncSender<ToDispatcher>,
    shards: &[ShardBox],
) -> Result<Option<Uploader>, RunError> {
    control.set_remote_monitor(monitor.clone());
    let (config, first_dir) = (control.config(), control.first_dir());
    preflight::check_bucket(config).map_err(RunError::Failed)?;
    let (dirs, large_max) = (&config.data_dirs, config.memory.large_uploads_max);
    let start = |(config, monitor)| {
        let (control, shards) = (sender.clone(), shards.to_vec());
        let params =
            UploadParams { config, first_dir, dirs, drives, large_max, monitor, control, shards };
        Uploader::start(params).map_err(RunError::Failed)
    };
    let uploader = config.remote().zip(monitor.clone()).map(start).transpose()?;
    uploader.iter().for_each(|it| control.confirm_access_by(it.ticks()));
    Ok(uploader)
}

fn start_shards(
    config: &ServerConfig,
    chosen: &mut EngineChoice,
    tuning: &ShardTuning,
    certificates: Option<&Certificates>,
    sender: &SyncSender<ToDispatcher>,
) -> Result<ShardThreads, RunError> {
    tracing::info!("{}", config.layout.line(&config.cores));
    let may_fall_back = config.engine == EngineFlag::Auto && chosen.kind != EngineKind::Syscall;
    match ShardThreads::start(config, chosen, tuning, certificates, sender) {
        // The probe's ring worked, but `RLIMIT_MEMLOCK` may not allow one per shard.
        Err(RunError::Engine(why)) if may_fall_back => {
            tracing::warn!("engine syscall: running on plain system calls, which is slower: {why}");
            *chosen = EngineChoice { kind: EngineKind::Syscall, why, is_fallback: true };
            ShardThreads::start(config, chosen, tuning, certificates, sender)
        }
        started => started,
    }
}

/// All partitions on disk are opened, even beyond `--partitions-max`.
fn log_partition_count(config: &ServerConfig, descriptors: DescriptorBudget, found: usize) {
    tracing::debug!("{}", descriptors.line(found));
    // The partition of `__consumer_offsets` does not count.
    if found > config.partitions_max + 1 {
        tracing::warn!(
            "the data has {found} partitions, but --partitions-max, which follows the memory limit \
             unless it is set, is {}: no more can be created, and the memory may not suffice",
            config.partitions_max
        );
    }
}

fn announce(threads: &ShardThreads) -> Listeners {
    let ShardThreads { addresses, kafka, .. } = threads;
    tracing::info!("listening on {}", listed(addresses));
    for listener in kafka {
        tracing::info!("Kafka's clients are served on {}", listed(listener));
    }
    (addresses.clone(), kafka.concat())
}

fn choose_engine(config: &ServerConfig) -> Result<EngineChoice, RunError> {
    let kind = match config.engine {
        EngineFlag::Auto => EngineKind::Auto,
        EngineFlag::Uring => EngineKind::Uring,
        EngineFlag::Syscall => EngineKind::Syscall,
    };
    let chosen = engine::choose(kind, &Features::probe());
    let chosen = chosen.map_err(|e| RunError::Engine(e.to_string()))?;
    if chosen.is_fallback {
        tracing::warn!("engine {}: {}", chosen.kind, chosen.why)
    } else {
        tracing::debug!("engine {}: {}", chosen.kind, chosen.why)
    }
    Ok(chosen)
}

/// Probes the file system of each online directory.
fn probe(data_dirs: &DataDirs) -> Vec<DirFacts> {
    let (mut all, mut places) = (Vec::new(), Vec::new());
    for dir in data_dirs.dirs().iter().filter(|dir| dir.failure().is_none()) {
        remove_leftovers(&dir.path);
        match DirFacts::probe(&dir.path) {
            Ok(facts) => {
                let device = facts.device.as_ref().map_or("no known device", |one| &one.name);
                let (path, held) = (dir.path.display(), dir.partitions());
                places.push(format!("{path} ({} on {device}, partitions: {held})", facts.fs));
                tracing::debug!("data directory {path}: O_DIRECT: {}", facts.direct.why);
                // The shards know a directory by this spelling, and not by its canonical path.
                all.push(DirFacts { path: dir.path.clone(), ..facts });
            }
            // A full disk, for example. Existing records can still be served.
            Err(errno) => tracing::warn!("data directory {}: {errno}", dir.path.display()),
        }
    }
    if !places.is_empty() {
        tracing::info!("data in {}", listed(&places));
    }
    all
}

fn listed(all: &[impl ToString]) -> String {
    all.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Logs the flush policy's guarantee, or warns about directories that cannot give it.
fn log_guarantee(config: &ServerConfig, dirs: &[DirFacts]) {
    let (policy, guarantee) = (config.flush, config.flush.promise());
    if dirs.iter().all(|facts| facts.durable.holds) {
        tracing::info!("flush policy {policy}: {guarantee}");
    }
    for facts in dirs.iter().filter(|facts| !facts.durable.holds) {
        let (path, why) = (facts.path.display(), &facts.durable.why);
        tracing::warn!(
            "flush policy {policy}: {guarantee} - but this does not hold in {path}: {why}"
        );
    }
}

fn hello(
    config: &ServerConfig,
    chosen: &EngineChoice,
    data_dirs: &DataDirs,
    at: &[SocketAddr],
) -> Hello {
    let advertised = |(shard, at): (u16, &SocketAddr)| match config.advertised() {
        Some(address) => (address.host.to_owned(), address.port(shard, at.port())),
        None if at.ip().is_unspecified() => (String::new(), at.port()),
        None => (at.ip().to_string(), at.port()),
    };
    Hello {
        server: config.storage.greeting(),
        cluster_id: data_dirs.cluster_id().to_string(),
        node_id: data_dirs.node_id(),
        engine: chosen.kind.to_string(),
        flush_policy: config.flush.to_string(),
        policy_level: if config.flush.promises_durable() {
            AckLevel::Durable
        } else {
            AckLevel::Written
        },
        promise: config.flush.promise(),
        shards: (0..).zip(at).map(advertised).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn choices_for_a_data_directory_reach_it_through_a_symbolic_link() {
        let [home, drive] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let link = [home.path().join("data")];
        std::os::unix::fs::symlink(&drive, &link[0]).unwrap();
        let mut io = control_engine().unwrap();
        let mut blocking = BlockingFs::new(&mut io, Pool::new(16 << 20));
        let (dirs, _) = DataDirs::open(&mut blocking, &link, &mut |_| Ok(None)).unwrap();
        assert_eq!(probe(&dirs)[0].path, link[0]);
    }
}
