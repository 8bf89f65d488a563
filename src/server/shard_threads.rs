//! The shard threads. Each pins itself to a core, creates its I/O engine and listeners, and runs
//! its event loop until shutdown.

use std::fs::File;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;

use super::config::security::Service;
use super::config::{CheckReadsFlag, ServerConfig, ValidateFlag, WritePathFlag};
use super::error::RunError;
use super::log_queue::SHARD_THREAD_PREFIX;
use super::login::{Certificates, LoginThreads};
use super::ports::PortRange;
use super::tuning::descriptors::DescriptorBudget;
use crate::format::validate::Depth;
use crate::io::buffers::Pool;
use crate::io::engine::{EngineChoice, EngineKind};
use crate::io::host::kernel;
use crate::io::op::Waker;
use crate::io::probe::DirFacts;
use crate::io::process::affinity;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::io::uring::{UringIo, UringOptions, WritePath};
use crate::io::{Errno, FileId, Io};
use crate::messages::downloads::DownloadLink;
use crate::messages::login::ShardSecurity;
use crate::messages::{ControlBox, ShardBox, ToControl, ToDispatcher, ToShard, WaitFlag};
use crate::metadata::cluster::Cluster;
use crate::shard::{
    ColdReads, DriveSetup, FetchConfig, Hello, ShardConfig, ShardLimits, workers_for_drives,
};
use crate::shard::{STOP_SYNCFS_FLUSHES_MIN, ShardListeners, ShardSetup};
use crate::types::{AckLevel, Micros, ShardId};

/// Zero-copy sends may pin at most this fraction (1/n) of a shard's memory.
const PINNED_FRACTION: usize = 4;

/// The choices that startup made for all shards.
#[derive(Clone)]
pub(super) struct ShardTuning {
    pub write_path: WritePath,
    pub polls_busily: bool,
    pub descriptors: DescriptorBudget,
    pub cold_reads: ColdReads,
    /// The I/O locks of the data directories.
    pub io_locks: Vec<Arc<File>>,
    pub flushed_commit_dirs: Vec<PathBuf>,
    pub online_dirs: Vec<PathBuf>,
    pub drives: Vec<DriveSetup>,
}

/// A shard thread's report that its engine and listeners exist.
struct ShardReady {
    waker: Waker,
    address: SocketAddr,
    kafka: Vec<SocketAddr>,
}

/// The message that starts a shard, once the addresses of all shards are known.
struct StartSignal {
    hello: Hello,
    /// The brokers as each Kafka listener names them.
    clusters: Vec<Cluster>,
    downloads: Option<DownloadLink>,
    inbox: Receiver<ToShard>,
    wait_flag: WaitFlag,
}

#[derive(Default)]
pub(super) struct ShardThreads {
    handles: Vec<JoinHandle<()>>,
    pub mailboxes: Vec<ShardBox>,
    inboxes: Vec<Receiver<ToShard>>,
    start_senders: Vec<SyncSender<StartSignal>>,
    pub addresses: Vec<SocketAddr>,
    /// The shards' addresses of each Kafka listener.
    pub kafka: Vec<Vec<SocketAddr>>,
    logins: LoginThreads,
}

impl ShardThreads {
    pub fn start(
        config: &ServerConfig,
        chosen: &EngineChoice,
        tuning: &ShardTuning,
        certificates: Option<&Certificates>,
        control: &SyncSender<ToDispatcher>,
    ) -> Result<ShardThreads, RunError> {
        let mut threads = ShardThreads::default();
        threads.logins = LoginThreads::start(config, certificates)?;
        for (shard, &core) in config.cores.iter().enumerate() {
            let id = ShardId(shard as u16);
            let (ready, is_ready) = sync_channel(1);
            let (start, start_signal) = sync_channel(1);
            let thread = ShardThread {
                id,
                core,
                config: config.clone(),
                kind: chosen.kind,
                tuning: tuning.clone(),
                security: threads.logins.link(shard),
                control: control.clone(),
                ready,
                start_signal,
            };
            let handle = std::thread::Builder::new()
                .name(format!("{SHARD_THREAD_PREFIX}{shard}"))
                .spawn(move || thread.run())
                .map_err(|e| RunError::Failed(format!("starting shard {shard}: {e}")))?;
            let ShardReady { waker, address, kafka } = is_ready
                .recv()
                .unwrap_or_else(|_| Err(RunError::Failed(format!("shard {shard} died"))))?;
            let (mailbox, inbox) = ShardBox::new(waker);
            threads.handles.push(handle);
            threads.mailboxes.push(mailbox);
            threads.inboxes.push(inbox);
            threads.start_senders.push(start);
            threads.addresses.push(address);
            threads.kafka.resize(kafka.len(), Vec::new());
            threads.kafka.iter_mut().zip(kafka).for_each(|(all, address)| all.push(address));
        }
        Ok(threads)
    }

    /// Sends all shards the server's addresses, which starts their event loops.
    pub fn begin_serving(
        &mut self,
        config: &ServerConfig,
        hello: Hello,
        downloads: Option<DownloadLink>,
    ) {
        let cluster = |(listener, addresses): (usize, &Vec<SocketAddr>)| {
            let advertised = config.kafka.listeners.advertised(listener);
            let port = |(shard, at): (u16, &SocketAddr)| {
                advertised.map_or(at.port(), |address| address.port(shard, at.port()))
            };
            Cluster {
                id: hello.cluster_id.clone(),
                first_node: hello.node_id,
                host: config.advertised_host(Service::Kafka(listener)).unwrap_or_default().into(),
                ports: (0..).zip(addresses).map(port).collect(),
                creates_topics: config.kafka.creates_topics,
            }
        };
        let clusters = Vec::from_iter(self.kafka.iter().enumerate().map(cluster));
        let inboxes = self.inboxes.drain(..).zip(self.mailboxes.iter().map(ShardBox::wait_flag));
        for ((inbox, wait_flag), start) in inboxes.zip(self.start_senders.drain(..)) {
            let (hello, clusters, downloads) = (hello.clone(), clusters.clone(), downloads.clone());
            let _ = start.send(StartSignal { hello, clusters, downloads, inbox, wait_flag });
        }
    }
}

/// Waits for the threads to end. After a failed start it has to stop them first, or they would keep
/// their ports and the locks of the data directories for as long as the process lives.
impl Drop for ShardThreads {
    fn drop(&mut self) {
        self.start_senders.clear();
        self.mailboxes.iter().for_each(|mailbox| mailbox.send(ToShard::Stop));
        for handle in self.handles.drain(..) {
            // The shard has already reported any panic.
            let _ = handle.join();
        }
    }
}

/// The arguments of a shard thread.
struct ShardThread {
    id: ShardId,
    core: usize,
    config: ServerConfig,
    kind: EngineKind,
    tuning: ShardTuning,
    security: Option<ShardSecurity>,
    control: SyncSender<ToDispatcher>,
    ready: SyncSender<Result<ShardReady, RunError>>,
    start_signal: Receiver<StartSignal>,
}

impl ShardThread {
    fn run(self) {
        if self.config.layout.is_pinned()
            && let Err(errno) = affinity::pin(self.core)
        {
            tracing::warn!("shard {} is not pinned to core {}: {errno}", self.id, self.core);
        }
        let (id, control) = (self.id, self.control.clone());
        let result = std::panic::catch_unwind(AssertUnwindSafe(|| match self.kind {
            EngineKind::Syscall => self.run_on_syscalls(),
            EngineKind::Auto | EngineKind::Uring => self.run_on_uring(),
        }));
        let why = match result {
            Ok(Ok(())) => return,
            Ok(Err(why)) => why,
            Err(_) => "it panicked; see the log above".to_string(),
        };
        let _ = control.send(ToControl::Failed { shard: id, why }.into());
    }

    fn run_on_syscalls(self) -> Result<(), String> {
        let pipes_max = self.tuning.descriptors.pipes_per_shard();
        let options = SyscallOptions::for_sockets(self.tuning.descriptors.connections_per_shard);
        // Each direct write in flight takes a thread, and must leave some for reads and flushes.
        let workers_max =
            workers_for_drives(self.tuning.drives.len()) + self.config.storage.direct_writes_max();
        match SyscallIo::new(SyscallOptions { pipes_max, workers_max, ..options }) {
            Ok(mut io) => {
                io.confine_workers(&self.worker_cpus());
                self.serve(io, ShardSetup::run_on_syscalls)
            }
            Err(errno) => self.report_engine_error(&format!("system calls: {errno}")),
        }
    }

    fn run_on_uring(self) -> Result<(), String> {
        let defaults = UringOptions::default();
        let options = UringOptions {
            write_path: self.tuning.write_path,
            has_several_drives: self.tuning.drives.len() > 1,
            pinned_bytes_max: self.config.shard_memory_bytes / PINNED_FRACTION,
            pipes_max: self.tuning.descriptors.pipes_per_shard(),
            iowq_max: [workers_for_drives(self.tuning.drives.len()) as u32, defaults.iowq_max[1]],
            ..defaults
        };
        let connections = self.tuning.descriptors.connections_per_shard;
        let locked = kernel::memlock().soft.unwrap_or(u64::MAX) / u64::from(self.config.shards);
        let mut io = match UringIo::for_sockets(options, connections, locked) {
            Ok(io) => io,
            Err(error) => return self.report_engine_error(&error.to_string()),
        };
        if let Err(errno) = io.hold_locks(&self.tuning.io_locks) {
            return self.report_engine_error(&format!("io_uring_register: {errno}"));
        }
        io.confine_workers(&self.worker_cpus());
        if self.tuning.polls_busily {
            io.enable_busy_poll();
        }
        self.serve(io, ShardSetup::run_on_uring)
    }

    fn worker_cpus(&self) -> Vec<usize> {
        self.config.layout.for_workers(self.core, self.config.cores.len())
    }

    fn report_engine_error(self, why: &str) -> Result<(), String> {
        let _ = self.ready.send(Err(RunError::Engine(why.to_string())));
        Ok(())
    }

    /// Opens this shard's listener. `first` is the first shard's address, set by `flag`.
    fn listen<I: Io>(
        &self,
        io: &mut I,
        first: SocketAddr,
        flag: &str,
    ) -> Result<(FileId, SocketAddr), RunError> {
        let ports = PortRange { flag, first, shards: self.config.shards };
        let (listener, bound) = ports.bind(self.id.0, |addr| io.listen(addr))?;
        if self.config.memory.shard.socket_bytes.is_some() {
            io.restrict_socket_buffers(listener, ShardLimits::SOCKET_BUFFER_BYTES_MIN);
        }
        Ok((listener, bound))
    }

    fn shard_config(&self, mut hello: Hello) -> ShardConfig {
        let (config, descriptors) = (&self.config, self.tuning.descriptors);
        let mut volatile_dirs = config.data_dirs.clone();
        volatile_dirs.retain(|dir| DirFacts::is_volatile(dir));
        if !volatile_dirs.is_empty() {
            hello.policy_level = AckLevel::Written;
        }
        ShardConfig {
            id: self.id,
            fetch: FetchConfig {
                forced_path: config.fetch_path.forced_on(self.kind),
                cold_reads: self.tuning.cold_reads,
                is_unchecked: config.check_reads == CheckReadsFlag::Off,
            },
            depth: match config.validate {
                ValidateFlag::Deep => Depth::Deep,
                ValidateFlag::Records => Depth::Records,
            },
            decompressed_bytes_max: config.memory.decompressed_bytes_max,
            frame_bytes_max: config.frame_bytes_max as u32,
            fetch_bytes_max: config.fetch_bytes_max,
            in_flight_max: config.in_flight_max,
            connections_max: descriptors.connections_per_shard,
            stop_timeout: Micros(
                config.stop_timeout.min(Duration::from_secs(3600)).as_micros() as u64
            ),
            retention_interval: Micros(config.retention_check_interval.as_micros() as u64),
            writes_on_workers: self.tuning.drives.len() > 1
                && self.tuning.write_path == WritePath::Direct
                && config.write_path != WritePathFlag::Direct,
            volatile_dirs,
            files_max: descriptors.files_per_shard - 2 * descriptors.pipes_per_shard(),
            hello,
        }
    }

    fn serve<I: Io>(
        self,
        mut io: I,
        run: fn(ShardSetup, I) -> Result<(), Errno>,
    ) -> Result<(), String> {
        let all = self.config.shard_listeners();
        let listening = all.map(|(service, first)| self.listen(&mut io, first, service.flag()));
        let (mut listeners, mut kafka): (Vec<_>, Vec<_>) = match listening.collect() {
            Ok(listening) => listening,
            Err(error) => {
                let _ = self.ready.send(Err(error));
                return Ok(());
            }
        };
        let (listener, address) = (listeners.remove(0), kafka.remove(0));
        let _ = self.ready.send(Ok(ShardReady { waker: io.waker(), address, kafka }));
        // The channel closes if startup failed elsewhere.
        let Ok(signal) = self.start_signal.recv() else { return Ok(()) };
        let StartSignal { hello, clusters, downloads, inbox, wait_flag } = signal;

        let storage = &self.config.storage;
        let setup = ShardSetup {
            config: self.shard_config(hello),
            worker_cpus: self.worker_cpus(),
            limits: self.config.memory.shard,
            pool: Pool::new(self.config.shard_memory_bytes),
            listeners: ShardListeners {
                native: listener,
                kafka: listeners.into_iter().zip(clusters).collect(),
                security: self.security,
            },
            inbox,
            wait_flag,
            control: ControlBox::new(self.control),
            downloads,
            drives: self.tuning.drives,
            journal: storage.journal(),
            flushed_commit_dirs: self.tuning.flushed_commit_dirs,
            stop_syncfs_dirs: if storage.shares_syncs() { self.tuning.online_dirs } else { vec![] },
            stop_syncfs_flushes_min: STOP_SYNCFS_FLUSHES_MIN,
            spare_cores: self.config.layout.spare_cores(),
        };
        run(setup, io).map_err(|errno| format!("its engine: {errno}"))
    }
}
