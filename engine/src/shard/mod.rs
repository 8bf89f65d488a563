//! A shard: one thread with its own I/O engine and its own partitions (thread-per-core, shared
//! nothing). A client connects to the shard that owns its partition.
//!
//! [`Shard::tick`] in `iteration.rs` is one iteration of the event loop. Requests pass through
//! these files:
//!
//! ```text
//! APPEND  connections/receive -> requests -> produce/request -> produce/mod -> the log
//!         -> produce/acked -> connections/send
//! FETCH   connections/receive -> requests -> fetch/locate -> fetch/reply -> connections/send
//! ```
//!
//! | To change                                          | go to                     |
//! |----------------------------------------------------|---------------------------|
//! | sockets, framing, encoding, backpressure           | `connections/`            |
//! | the validation of an append, and its response      | `produce/`                |
//! | the budget of an iteration, and the offload thread | `work/`                   |
//! | which appends give way to others on a drive        | `drives/`                 |
//! | the typed responses that connections encode        | `response/`               |
//! | send, sendfile or splice for fetches               | `fetch/send_path.rs`      |
//! | when logs are planned, flushed, opened, closed     | `partitions/`             |
//! | group commit across partitions                     | `partitions/journal/`     |
//! | a small native request, or a new one               | `requests.rs`             |
//! | the right that a request needs                     | `guard/`                  |
//! | Kafka's metadata: brokers, leaders, topic ids      | `brokers/`                |
//! | Kafka's requests                                   | `kafka/`                  |
//! | requests that the coordinator answers              | `coordinator/`            |
//! | verification, grants and markers                   | `transactions/`           |
//! | messages of other threads                          | `inbox.rs`, `mailbox.rs`  |
//! | appends and reads for internal topics              | `internal_requests.rs`    |
//! | responses that wait for the bucket                 | `remote_acks.rs`          |
//! | requests and responses that wait for the lease     | `lease.rs`                |
//! | the detection of a hung drive                      | `disk_requests.rs`        |
//! | what a shard is given at its start                 | `thread.rs`               |
//! | a shard for simulators and fuzzers                 | `simulated.rs`            |
//! | counters and latencies                             | `histograms.rs`           |
//!
//! Each folder is a part with private fields. [`Shard`] owns the parts and runs them in order.

pub mod catalogue;
pub mod downloads;
pub mod histograms;
pub mod kafka;
pub mod mailbox;

pub mod counters;
pub mod guard;
pub mod internal;
pub mod lease;
pub mod mailbox_wait;
pub mod security;
#[cfg(feature = "unstable-internals")]
pub mod simulated;
pub mod thread;
pub mod upload;

mod brokers;
mod config;
mod connections;
mod context;
mod coordinator;
mod disk_requests;
mod drives;
mod drop_behind;
mod error;
mod event_loop;
mod fetch;
mod ids;
mod inbox;
mod internal_requests;
mod iteration;
mod label;
mod metrics;
mod partitions;
mod produce;
mod queued_fetch;
mod read_ahead;
mod refusals;
mod remote_acks;
mod requests;
mod response;
mod saturation;
mod stalls;
mod stop;
mod transactions;
mod work;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Receiver;

use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::op::OpenHow;
use crate::io::{FileId, Io};
use crate::log::Partition;
use crate::log::datadir::META;
use crate::types::{Handle, Micros};
use brokers::cluster::Cluster;
use catalogue::Catalogue;
use connections::Connections;
use connections::receive_buffer::CHUNK_BYTES_MIN;
use context::Context;
use coordinator::forward::Forwarder;
use drives::Drives;
use event_loop::EventLoop;
use fetch::Fetches;
use guard::{Guard, Rights};
use ids::ConnId;
use internal_requests::InternalRequests;
use mailbox::{ControlBox, ToShard};
use mailbox_wait::{MailboxWait, WaitFlag};
use metrics::ShardMetrics;
use partitions::{LogEvents, Partitions};
use produce::Produce;
use remote_acks::RemoteAcks;
use saturation::SaturationWatch;
use transactions::markers::PendingMarkers;
use work::{Offload, QUOTA_NS, WorkBudget};

pub use config::ShardLimits;
pub use config::{ColdReads, FetchConfig, Hello, ShardConfig};
pub use coordinator::call::ReturnAddress;
pub use coordinator::groups_mailbox;
pub use coordinator::reply::CallReply;
pub use drives::DriveSetup;
pub use partitions::workers_for_drives;
pub use partitions::{JournalConfig, traffic};

/// Receive buffers of idle connections may hold at most one part in this many of the buffer pool.
const IDLE_PART: usize = 4;
/// Most files of the chunk cache that stay open.
const CHUNK_FILES_MAX: usize = 64;
/// The shard spends at most one in this many of its files on the `syncfs` calls of a shutdown.
const FILES_PER_WITNESS: usize = 32;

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
pub struct Shard<I: Io> {
    events: EventLoop<I>,
    work: WorkBudget,
    offload: Offload,
    drives: Drives,
    metrics: ShardMetrics,
    connections: Connections,
    guard: Guard,
    partitions: Partitions,
    produce: Produce,
    splitter: kafka::ProduceSplitter,
    fetches: Fetches,
    forwarder: Forwarder,
    internal: InternalRequests,
    markers: PendingMarkers,
    remote_acks: RemoteAcks,
    log_events: LogEvents,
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

/// The [`Context`] together with the parts that request handlers work with.
struct ShardRefs<'a, I: Io> {
    cx: Context<'a, I>,
    connections: &'a mut Connections,
    partitions: &'a mut Partitions,
    guard: &'a mut Guard,
}

impl<I: Io> ShardRefs<'_, I> {
    /// The rights of a connection under the current rules.
    #[inline]
    fn rights(&mut self, conn: ConnId) -> Rights {
        self.guard.rights(conn, self.connections.identity(conn))
    }
}

/// The parts that only [`Shard`] itself uses. Other parts may be given those in [`ShardRefs`].
struct Parts<'a> {
    produce: &'a mut Produce,
    splitter: &'a mut kafka::ProduceSplitter,
    fetches: &'a mut Fetches,
    forwarder: &'a mut Forwarder,
    internal: &'a mut InternalRequests,
    markers: &'a mut PendingMarkers,
    remote_acks: &'a mut RemoteAcks,
    log_events: &'a mut LogEvents,
}

impl<I: Io> Shard<I> {
    /// `listener` belongs to `io`; `pool` is the shard's whole buffer memory.
    pub fn new(
        mut io: I,
        pool: Pool,
        mut config: ShardConfig,
        listener: FileId,
        inbox: Receiver<ToShard>,
        control: ControlBox,
    ) -> Shard<I> {
        let syncfs_file = config.syncfs_by.as_ref().and_then(|path| {
            let opened = BlockingFs::new(&mut io, pool.clone()).open(path, OpenHow::default());
            opened.inspect_err(|errno| tracing::warn!("{}: {errno}", path.display())).ok()
        });
        // Idle connections must exhaust neither the engine nor the memory, or the shard could not
        // respond or even shut down.
        let by_memory = (pool.bytes_max() / IDLE_PART / CHUNK_BYTES_MIN).max(1);
        config.connections_max = config.connections_max.min(io.sockets_max()).min(by_memory);
        let mut events = EventLoop::new(io);
        // The blocking open above may have consumed the wake-up of a message.
        events.stay_awake();
        Shard {
            events,
            work: WorkBudget::new(QUOTA_NS),
            offload: Offload::default(),
            drives: Drives::new(Vec::new()),
            metrics: ShardMetrics::default(),
            connections: Connections::new(listener, config.connections_max, config.frame_bytes_max),
            partitions: Partitions::new(syncfs_file),
            guard: Guard::default(),
            produce: Produce::new(config.frame_bytes_max as usize),
            splitter: kafka::ProduceSplitter::default(),
            fetches: Fetches::default(),
            forwarder: Forwarder::default(),
            internal: InternalRequests::default(),
            markers: PendingMarkers::default(),
            remote_acks: RemoteAcks::default(),
            log_events: LogEvents::default(),
            config,
            pool,
            trim_at: Micros::NEVER,
            catalogue: Arc::default(),
            inbox,
            control,
            mailbox_wait: MailboxWait::default(),
            saturation: SaturationWatch::OFF,
            lifecycle: Lifecycle::Opening,
            serves_since: Micros::NEVER,
        }
    }

    /// Bounds the memory outside the buffer pool, before the shard serves.
    fn set_limits(&mut self, limits: ShardLimits) {
        self.connections.set_limits(limits);
        self.partitions.set_limits(&limits);
        self.produce = Produce::new(limits.kafka_buffered_bytes_max);
    }

    /// Lets the shard sleep while a mailbox is full. `flag` is that of its own
    /// [`mailbox::ShardBox`].
    fn await_mailboxes_with(&mut self, flag: WaitFlag) {
        self.mailbox_wait = MailboxWait::new(flag);
    }

    /// Has the shard log when it is saturated, if the machine has cores for more shards.
    fn report_saturation(&mut self, spare_cores: usize) {
        self.saturation = SaturationWatch::new(spare_cores, self.events.now());
    }

    /// Lets a shutdown replace `flushes_min` or more flushes in these data directories by a
    /// syncfs(2). Call this before any partition is opened.
    fn share_stop_flushes(&mut self, dirs: &[PathBuf], flushes_min: usize) {
        // Each directory takes a descriptor from the share of the logs.
        for dir in dirs.iter().take(self.config.files_max / FILES_PER_WITNESS) {
            let path = dir.join(META);
            match self.events.run_blocking(&self.pool, |b| b.open(&path, OpenHow::default())) {
                Ok(witness) => self.partitions.share_stop_flushes(dir, witness, flushes_min),
                Err(errno) => tracing::warn!("{}: {errno}", path.display()),
            }
            self.config.files_max -= 1;
        }
    }

    /// Adds a listener for Kafka's clients, before the shard serves. It belongs to its engine.
    pub fn listen_for_kafka(&mut self, listener: FileId, cluster: Cluster) {
        self.connections.listen_for_kafka(listener, cluster);
    }

    /// Turns on TLS or logins, before the shard serves.
    pub fn secure(&mut self, security: &security::ShardSecurity) {
        let waker = self.events.io().waker();
        self.connections.secure(security, &waker);
    }

    /// Makes the journal the flush method under the policy `group`, before any partition is opened.
    pub fn use_journal(&mut self, config: JournalConfig) {
        // The journal's files take their descriptors from the share of the logs.
        let files_max = config.files_max.min(self.config.files_max / 8);
        if files_max >= 2 {
            self.partitions.use_journal(JournalConfig { files_max, ..config });
        }
    }

    /// Lets the shard read remote segments, before it serves.
    pub fn use_downloads(&mut self, link: downloads::DownloadLink) {
        // The cached chunks take their descriptors from the share of the logs.
        let files_max = (self.config.files_max / 8).clamp(1, CHUNK_FILES_MAX);
        self.config.files_max -= files_max;
        self.fetches.use_downloads(link, files_max);
    }

    /// Runs `work` on an open log. A simulation takes the uploader's place with it.
    pub fn simulate_on_log<R>(
        &mut self,
        handle: Handle,
        work: impl FnOnce(&mut Partition) -> R,
    ) -> Option<R> {
        self.partitions.with(handle, |partition| work(partition.log_mut()))
    }

    /// Lets the start recover several partitions at once. Only for an engine on the real kernel.
    fn recover_in_parallel(&mut self) {
        self.partitions.recover_in_parallel(self.pool.bytes_max(), self.config.files_max);
    }

    /// Borrows all parts separately. The result is built in memory if any function that is not
    /// inlined gets it, so the hot path calls this again in each branch that needs it.
    fn split(&mut self) -> (ShardRefs<'_, I>, Parts<'_>) {
        let cx = Context {
            events: &mut self.events,
            work: &mut self.work,
            offload: &mut self.offload,
            drives: &mut self.drives,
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
        let parts = Parts {
            produce: &mut self.produce,
            splitter: &mut self.splitter,
            fetches: &mut self.fetches,
            forwarder: &mut self.forwarder,
            internal: &mut self.internal,
            markers: &mut self.markers,
            remote_acks: &mut self.remote_acks,
            log_events: &mut self.log_events,
        };
        (refs, parts)
    }

    /// The effective connection limit: the configured one, lowered to fit the engine and the
    /// memory.
    pub fn connections_max(&self) -> usize {
        self.config.connections_max
    }

    /// Returns true once the shard has stopped, and the control thread's mailbox has its report.
    pub fn is_ended(&self) -> bool {
        matches!(self.lifecycle, Lifecycle::Ended) && self.control.has_room()
    }
}
