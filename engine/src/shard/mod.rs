//! A shard: one thread with its own I/O engine and its own partitions (thread-per-core, shared
//! nothing). A client connects to the shard that owns its partition.
//!
//! `Shard` owns the parts, and `Shard::run_iteration` in `iteration.rs` runs them in order.
//!
//! # The way of an append
//!
//! Each unindented name is a step in `iteration.rs`. `log/` and `policy/` are beside this folder.
//! `Partition` is the log, and an `OpenPartition` holds it together with the shard's state for it.
//!
//! ```text
//! dispatch_completions     the socket has bytes
//!   received               connections/receive.rs     buffers them
//! handle_requests
//!   next_request           connections/receive.rs     cuts off one frame
//!   handle_native          requests/native.rs         authorizes it
//!     parse_native_append  produce/request.rs
//!   or handle_kafka        requests/kafka/mod.rs      parses it
//!     handle_produce       requests/kafka/produce.rs  authorizes, makes an append per partition
//!   verify_and_stage       produce/request.rs         checks its transaction, if it has one
//!   stage_in_partition     produce/mod.rs             finds the log, and schedules it
//!   validate_and_stage     produce/mod.rs             applies backpressure, checks the batches
//!   append_to_log          produce/mod.rs
//!   Partition::append      log/partition/append.rs    drops a duplicate, assigns the offsets
//!     take_route           log/partition/journaled.rs queues it for A or B, by policy/route.rs
//!     Acks::wait           log/acks.rs                parks the ack
//!   queue_outcome          produce/request.rs         reserves the response's place in the order
//! plan_logs
//!   plan_scheduled         partitions/plan.rs         calls Partition::plan for each such log
//!   A plan_writes          log/write/mod.rs           emits the write to the segment
//!     Disk::submit         disk/mod.rs                queues it, once it has its turn on the drive
//!   B plan_commit          partitions/journal/mod.rs  queues one durable write for many logs
//! reap                     event_loop/mod.rs          submits the queue, and waits for completions
//! dispatch_completions     the disk has answered
//!   A on_log_done          partitions/plan.rs         calls Partition::on_done: it is written
//!   B on_commit_done       partitions/plan.rs         calls Partition::on_committed: it is durable
//! plan_logs                (A only)
//!   A plan_flushes         log/durable/flush.rs       emits the fdatasync, which goes through
//!                                                     Disk::submit, reap and on_log_done as well
//! dispatch_completions     the completion that makes it durable, in A or B, ends in
//!   advance_watermarks     log/partition/mod.rs       has Acks::release free the ack
//! plan_logs
//!   drain_acks             log/partition/mod.rs       takes the freed acks
//!   ack_response           produce/acked.rs           builds the response
//!   Connections::respond   connections/mod.rs         puts it in the reserved place
//! send_responses
//!   Connections::send      connections/send.rs        encodes what is ready, for the next reap
//! ```
//!
//! A is *in place*. B, the *journal*, takes small appends under the policy `group` while several
//! logs are written. `Route` divides both further. B writes the segment too, before or after the
//! commit, but its ack waits only for the commit. Under `os`, and with `RWF_DSYNC`, the ack follows
//! A's write. With `remote.acks`, `produce/remote_acks.rs` holds it until the bucket has a copy.
//! While the drive's bandwidth is the limit, B's appends take A's steps instead, at the moments
//! that `partitions/journal/in_place.rs` chooses for all logs together.
//!
//! A fetch goes from `requests/` through `fetch/locate.rs`, `fetch/source.rs` and `fetch/reply.rs`.
//!
//! # The parts
//!
//! Each keeps its fields private, and imports only from those below it.
//!
//! | Part                       | Job                                                          |
//! |----------------------------|--------------------------------------------------------------|
//! | `iteration.rs`, `stop.rs`  | the order of an iteration's steps; the shutdown              |
//! | `inbox.rs`                 | the messages of other threads                                |
//! | `requests/`                | takes each request to its handler                            |
//! | `produce/`, `fetch/`       | appends; fetches, searches and the send path                 |
//! | `coordinator/`             | forwarded requests; verification, grants and markers         |
//! | `refs.rs`                  | the parts below, as a handler borrows them                   |
//! | `partitions/`              | opens, plans and closes the logs; the journal                |
//! | `connections/`             | sockets, TLS, logins, framing, the order of responses        |
//! | `cold_reads/`              | loads and read-ahead for records that are in no cache        |
//! | `guard/`, `response/`      | the right that a request needs; responses before encoding    |
//! | `context.rs`               | the parts below, as every other part borrows them            |
//! | `disk/`                    | the queue of each drive                                      |
//! | `work/`                    | the budget of an iteration, and the offload thread           |
//! | `event_loop/`, `config.rs` | the I/O engine, the clock, the labels of operations; settings |
//!
//! `simulated.rs` has a shard for simulators and fuzzers.

pub mod guard;
#[cfg(feature = "unstable-internals")]
pub mod simulated;

mod cold_reads;
mod config;
mod connections;
mod context;
mod coordinator;
mod disk;
mod event_loop;
mod fetch;
mod inbox;
mod iteration;
mod partitions;
mod produce;
mod refs;
mod requests;
mod response;
mod stop;
mod work;

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::Receiver;

use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::op::OpenHow;
use crate::io::syscall::SyscallIo;
use crate::io::uring::UringIo;
use crate::io::{Errno, FileId, Io};
use crate::log::datadir::META;
use crate::messages::backpressure::MailboxWait;
use crate::messages::downloads::DownloadLink;
use crate::messages::{ControlBox, ToShard, WaitFlag};
use crate::metadata::catalogue::Catalogue;
use crate::metrics::MetricsRecorder;
use crate::metrics::histograms::Stages;
use crate::metrics::saturation::SaturationWatch;
use crate::types::Micros;
use connections::Connections;
use connections::receive_buffer::CHUNK_BYTES_MIN;
use context::Context;
use disk::{Disk, StopFlushes};
use event_loop::EventLoop;
use fetch::Fetches;
use guard::Guard;
use partitions::{Partitions, TotalsRefresh};
use produce::Produce;
use refs::ShardRefs;
use requests::Handlers;
use work::{Offload, QUOTA_NS, WorkBudget};

pub use config::ShardLimits;
pub use config::{ColdReads, FetchConfig, Hello, ShardConfig};
pub use connections::ShardListeners;
pub use disk::{DriveMeter, DriveSetup, SharedSync, workers_for_drives};
pub use partitions::JournalConfig;

/// Receive buffers of idle connections may hold at most one part in this many of the buffer pool.
const IDLE_PART: usize = 4;
/// Most files of the chunk cache that stay open.
const CHUNK_FILES_MAX: usize = 64;
/// The shard spends at most one in this many of its files on the `syncfs` calls of a shutdown.
const FILES_PER_WITNESS: usize = 32;

/// At a shutdown, a `syncfs` replaces this many flushes or more.
pub const STOP_SYNCFS_FLUSHES_MIN: usize = 8;

/// All that a shard needs beside its engine, to which the listeners belong.
pub struct ShardSetup {
    pub config: ShardConfig,
    pub limits: ShardLimits,
    pub pool: Pool,
    pub listeners: ShardListeners,
    pub inbox: Receiver<ToShard>,
    pub wait_flag: WaitFlag,
    pub control: ControlBox,
    pub downloads: Option<DownloadLink>,
    pub journal: Option<JournalConfig>,
    /// The data directories whose journals commit by a write and an `fdatasync`, not `RWF_DSYNC`.
    pub flushed_commit_dirs: Vec<PathBuf>,
    /// The data directories in which a shutdown may replace flushes by a `syncfs`.
    pub stop_syncfs_dirs: Vec<PathBuf>,
    pub stop_syncfs_flushes_min: usize,
    /// The cores that the machine has left for more shards.
    pub spare_cores: usize,
    pub drives: Vec<DriveSetup>,
    /// The CPUs of the offload thread.
    pub worker_cpus: Vec<usize>,
}

/// Generic code is compiled in the crate that names its types. The two entry points here name them,
/// so the whole hot path is compiled in one unit with this module, whoever calls it.
impl ShardSetup {
    pub fn run_on_uring(self, io: UringIo) -> Result<(), Errno> {
        self.run(io)
    }

    pub fn run_on_syscalls(self, io: SyscallIo) -> Result<(), Errno> {
        self.run(io)
    }

    /// The body of a shard's thread: it runs the event loop until shutdown.
    fn run<I: Io>(self, io: I) -> Result<(), Errno> {
        let (id, wanted) = (self.config.id, self.config.connections_max);
        // All shards have the same setting, so only one logs it.
        if let (0, Some(path)) = (id.0, self.config.fetch.forced_path) {
            let name = path.name();
            tracing::debug!(
                "fetch path: {name} for every response from the page cache (--fetch-path)"
            );
        }
        let (cpus, waker) = (self.worker_cpus.clone(), io.waker());
        let mut shard = Shard::new(io, self);
        shard.offload.use_thread(format!("offload-{id}"), cpus, waker);
        shard.partitions.recover_in_parallel(shard.pool.bytes_max(), shard.config.files_max);
        let taken = shard.config.connections_max;
        // A ring's size is a power of two, so a few are often missing.
        if taken < wanted - wanted / 10 {
            tracing::warn!(
                "shard {id}: accepts only {taken} connections at once, not {wanted}, because its \
                 ring or its memory is too small; raise `ulimit -l` or --shard-memory, or lower \
                 --connections-max"
            );
        }
        while !shard.is_ended() {
            shard.run_iteration()?;
        }
        Ok(())
    }
}

#[derive(Debug)]
enum Lifecycle {
    /// Partitions are being recovered; no connections are accepted yet.
    Opening,
    Serving,
    /// No requests are read; partitions close and the last responses are sent.
    Stopping {
        deadline: Micros,
        /// The stop timeout has passed, and `deadline` is that of the closed connections' I/O.
        is_late: bool,
    },
    Ended,
}

/// A shard. Create it on the thread that runs it: its engine belongs to that thread.
struct Shard<I: Io> {
    events: EventLoop<I>,
    work: WorkBudget,
    offload: Offload,
    disk: Disk,
    metrics: MetricsRecorder,
    /// The requested snapshots, oldest first: the refresh that each waits for, and its histograms.
    snapshots: VecDeque<(TotalsRefresh, Stages)>,
    connections: Connections,
    guard: Guard,
    partitions: Partitions,
    handlers: Handlers,
    config: ShardConfig,
    pool: Pool,
    /// The time at which unused buffer memory is next returned to the system.
    trim_at: Micros,
    catalogue: Arc<Catalogue>,
    inbox: Receiver<ToShard>,
    control: ControlBox,
    mailbox_wait: MailboxWait,
    saturation: SaturationWatch,
    lifecycle: Lifecycle,
    serves_since: Micros,
}

impl<I: Io> Shard<I> {
    /// The server, the simulators and the fuzzers all get their shards from here.
    fn new(mut io: I, setup: ShardSetup) -> Shard<I> {
        let ShardSetup { mut config, pool, limits, .. } = setup;
        let fs = &mut BlockingFs::new(&mut io, pool.clone());
        let open = |drive: &DriveSetup| open_for_syncfs(fs, drive.syncfs_by.as_ref()?);
        let syncfs_files: Vec<_> = setup.drives.iter().map(open).collect();
        // Idle connections must exhaust neither the engine nor the memory, or the shard could not
        // respond or even shut down.
        let by_memory = (pool.bytes_max() / IDLE_PART / CHUNK_BYTES_MIN).max(1);
        config.connections_max = config.connections_max.min(io.sockets_max()).min(by_memory);
        let mut events = EventLoop::new(io);
        // The blocking open above may have consumed the wake-up of a message.
        events.stay_awake();
        // The witnesses, the journal and the chunk cache take descriptors from the logs' share.
        let mut witnesses = Vec::new();
        for dir in setup.stop_syncfs_dirs.into_iter().take(config.files_max / FILES_PER_WITNESS) {
            let witness = events.run_blocking(&pool, |fs| open_for_syncfs(fs, &dir.join(META)));
            witnesses.extend(witness.map(|file| (dir, file)));
            config.files_max -= 1;
        }
        let stop_flushes = StopFlushes::new(witnesses, setup.stop_syncfs_flushes_min);
        let journal = setup.journal.and_then(|journal| {
            let files_max = journal.files_max.min(config.files_max / 8);
            (files_max >= 2).then_some(JournalConfig { files_max, ..journal })
        });
        let chunk_files_max = (config.files_max / 8).clamp(1, CHUNK_FILES_MAX);
        config.files_max -= if setup.downloads.is_some() { chunk_files_max } else { 0 };
        let waker = events.io().waker();
        Shard {
            work: WorkBudget::new(QUOTA_NS),
            offload: Offload::default(),
            disk: Disk::new(&setup.drives, &syncfs_files, stop_flushes),
            metrics: MetricsRecorder::default(),
            snapshots: VecDeque::new(),
            connections: Connections::new(setup.listeners, config.connections_max, limits, &waker),
            partitions: Partitions::new(&limits, journal, setup.flushed_commit_dirs),
            guard: Guard::default(),
            handlers: Handlers::new(
                Produce::new(limits.kafka_buffered_bytes_max),
                Fetches::new(setup.downloads, chunk_files_max),
            ),
            config,
            pool,
            trim_at: Micros::NEVER,
            catalogue: Arc::default(),
            inbox: setup.inbox,
            control: setup.control,
            mailbox_wait: MailboxWait::new(setup.wait_flag),
            saturation: SaturationWatch::new(setup.spare_cores, events.now()),
            lifecycle: Lifecycle::Opening,
            serves_since: Micros::NEVER,
            events,
        }
    }

    /// Borrows all parts separately.
    fn split(&mut self) -> (ShardRefs<'_, I>, &mut Handlers) {
        let cx = Context {
            events: &mut self.events,
            work: &mut self.work,
            offload: &mut self.offload,
            disk: &mut self.disk,
            metrics: &mut self.metrics,
            control: &mut self.control,
            config: &self.config,
            pool: &self.pool,
            catalogue: &self.catalogue,
        };
        let refs = ShardRefs {
            cx,
            connections: &mut self.connections,
            partitions: &mut self.partitions,
            guard: &mut self.guard,
        };
        (refs, &mut self.handlers)
    }

    /// Returns true once the shard has stopped, and the control thread's mailbox has its report.
    fn is_ended(&self) -> bool {
        matches!(self.lifecycle, Lifecycle::Ended) && self.control.has_room()
    }
}

/// Opens a file that is used only for syncfs(2).
fn open_for_syncfs<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> Option<FileId> {
    let opened = fs.open(path, OpenHow::default());
    opened.inspect_err(|errno| tracing::warn!("{}: {errno}", path.display())).ok()
}
