//! A shard on the simulated machine, for tests and fuzzers. It is built from a [`ShardSetup`] as
//! the server's shards are, except that it has no threads for recovery and offloaded jobs.
//!
//! Because this file names the simulator, its event loop is compiled and optimised here. Each test
//! binary would otherwise compile a slow copy.

use std::net::SocketAddr;
use std::sync::mpsc::SyncSender;

use super::work::WorkBudget;
use super::{
    FetchConfig, Hello, STOP_SYNCFS_FLUSHES_MIN, Shard, ShardConfig, ShardLimits, ShardListeners,
    ShardSetup,
};
use crate::format::validate::Depth;
use crate::io::buffers::Pool;
use crate::io::sim::{SimIo, World};
use crate::io::{Errno, FileId, Io, Wait};
use crate::log::Partition;
use crate::messages::{ControlBox, ShardBox, ToDispatcher};
use crate::metadata::cluster::Cluster;
use crate::metrics::counters::Counters;
use crate::types::{AckLevel, Handle, Micros, ShardId};

/// A shard's engine and listeners, with a setup that a test may change before it builds the shard.
pub struct ShardBuilder {
    pub setup: ShardSetup,
    pub mailbox: ShardBox,
    pub address: SocketAddr,
    io: SimIo,
}

fn listen(io: &mut SimIo) -> (FileId, SocketAddr) {
    io.listen(([127, 0, 0, 1], 0).into()).expect("the simulator listens")
}

impl ShardBuilder {
    /// Settings with ample limits.
    pub fn config() -> ShardConfig {
        ShardConfig {
            id: ShardId(0),
            fetch: FetchConfig::default(),
            depth: Depth::Deep,
            decompressed_bytes_max: 64 << 20,
            frame_bytes_max: 8 << 20,
            fetch_bytes_max: 8 << 20,
            in_flight_max: 256,
            connections_max: 64,
            stop_timeout: Micros::from_ms(10_000),
            retention_interval: Micros::from_ms(300_000),
            writes_on_workers: false,
            volatile_dirs: Vec::new(),
            files_max: 1000,
            hello: Hello {
                server: "test".into(),
                cluster_id: "test".into(),
                node_id: 1,
                engine: "sim".into(),
                flush_policy: "group".into(),
                policy_level: AckLevel::Durable,
                promise: "nothing".into(),
                shards: vec![(String::new(), 7440)],
            },
        }
    }

    pub fn new(
        world: &World,
        config: ShardConfig,
        control: SyncSender<ToDispatcher>,
    ) -> ShardBuilder {
        let mut io = world.engine();
        let ((listener, address), (mailbox, inbox)) = (listen(&mut io), ShardBox::new(io.waker()));
        let setup = ShardSetup {
            limits: ShardLimits::unbounded(config.frame_bytes_max),
            config,
            pool: Pool::new(64 << 20),
            listeners: ShardListeners { native: listener, kafka: Vec::new(), security: None },
            inbox,
            wait_flag: mailbox.wait_flag(),
            control: ControlBox::new(control),
            downloads: None,
            journal: None,
            flushed_commit_dirs: Vec::new(),
            stop_syncfs_dirs: Vec::new(),
            stop_syncfs_flushes_min: STOP_SYNCFS_FLUSHES_MIN,
            spare_cores: 0,
            drives: Vec::new(),
            worker_cpus: Vec::new(),
        };
        ShardBuilder { setup, mailbox, address, io }
    }

    pub fn io(&self) -> &SimIo {
        &self.io
    }

    /// Adds a Kafka listener, which advertises its own address for each of the `shards`.
    pub fn listen_for_kafka(&mut self, shards: usize) -> SocketAddr {
        let (listener, at) = listen(&mut self.io);
        let (id, host, ports) = ("test".into(), at.ip().to_string(), vec![at.port(); shards]);
        let cluster = Cluster { id, first_node: 1, host, ports, creates_topics: false };
        self.setup.listeners.kafka.push((listener, cluster));
        at
    }

    pub fn build(self) -> SimulatedShard {
        SimulatedShard { shard: Shard::new(self.io, self.setup), mailbox: self.mailbox }
    }
}

pub struct SimulatedShard {
    shard: Shard<SimIo>,
    mailbox: ShardBox,
}

impl SimulatedShard {
    /// Wakes the shard for one iteration, so the clock stands still.
    pub fn run_iteration(&mut self) -> Result<(), Errno> {
        self.mailbox.wake();
        self.shard.run_iteration()
    }

    /// Returns true if a real shard would still sleep in the kernel. A simulation that respects
    /// this finds lost wake-ups.
    pub fn is_asleep(&mut self) -> bool {
        let (wait, events) = (self.shard.next_wait(), &self.shard.events);
        let is_due = match wait {
            Wait::No => true,
            Wait::Until(time) => time <= events.io().now(),
            Wait::Forever => false,
        };
        !is_due && events.has_no_backlog() && !events.io().has_news()
    }

    pub fn is_ended(&self) -> bool {
        self.shard.is_ended()
    }

    /// Runs `work` on an open log.
    pub fn simulate_on_log<R>(
        &mut self,
        handle: Handle,
        work: impl FnOnce(&mut Partition) -> R,
    ) -> Option<R> {
        self.shard.partitions.with(handle, |partition| work(partition.log_mut()))
    }

    /// Lets this many concurrent flushes share a syncfs(2), so that a simulation needs few logs.
    pub fn lower_syncfs_min(&mut self, flushes: usize) {
        self.shard.disk.lower_syncfs_min(flushes);
    }

    /// Sets the quota of an iteration, before the shard serves. A tiny one suspends nearly all
    /// work.
    pub fn set_work_quota_ns(&mut self, quota: u64) {
        self.shard.work = WorkBudget::new(quota);
    }

    /// Spares a simulation large appends. They count as bulk from `burst` bytes on, and from
    /// `large` on they are prepared ahead of their turn, and written back.
    pub fn lower_bulk_bytes(&mut self, burst: u64, large: u64) {
        self.shard.disk.lower_bulk_bytes(burst, large);
    }

    /// The estimated CPU time of the last iteration.
    pub fn last_work_ns(&self) -> u64 {
        self.shard.work.spent()
    }

    pub fn work_quota_ns(&self) -> u64 {
        self.shard.work.quota()
    }

    /// Returns true if the shard has suspended work that it will resume.
    pub fn has_backlog(&self) -> bool {
        self.shard.work.has_backlog() && !matches!(self.shard.lifecycle, super::Lifecycle::Ended)
    }

    /// The shard's own counters, without those of its logs and its engine.
    pub fn counters(&self) -> Counters {
        Counters { offloaded_jobs: self.shard.offload.jobs(), ..self.shard.metrics.counters() }
    }

    pub fn pool(&self) -> &Pool {
        &self.shard.pool
    }

    pub fn awaits_control_mailbox(&self) -> bool {
        !self.shard.control.has_room()
    }

    /// Returns true if a client's request waits for room in another thread's mailbox.
    pub fn awaits_forwarding(&self) -> bool {
        self.shard.connections.awaits_mailbox()
    }

    pub fn lacks_descriptors(&self) -> bool {
        self.shard.partitions.has_too_many_files(self.shard.config.files_max)
    }
}
