//! The body of a shard's thread: it sets a [`Shard`] up, and runs its event loop until shutdown.
//!
//! Generic code is compiled in the crate that names its types. The two entry points here name
//! them, so the whole hot path is compiled in one unit with this module, whoever calls it.

use std::path::PathBuf;
use std::sync::mpsc::Receiver;

use super::brokers::cluster::Cluster;
use super::downloads::DownloadLink;
use super::drives::{DriveSetup, Drives};
use super::mailbox::{ControlBox, ToShard};
use super::mailbox_wait::WaitFlag;
use super::security::ShardSecurity;
use super::{JournalConfig, Shard, ShardConfig, ShardLimits};
use crate::io::buffers::Pool;
use crate::io::syscall::SyscallIo;
use crate::io::uring::UringIo;
use crate::io::{Errno, FileId, Io};

/// At a shutdown, a `syncfs` replaces this many flushes or more.
pub const STOP_SYNCFS_FLUSHES_MIN: usize = 8;

/// All that a shard needs beside its engine, to which the listeners belong.
pub struct ShardSetup {
    pub config: ShardConfig,
    pub limits: ShardLimits,
    pub pool: Pool,
    pub listener: FileId,
    pub kafka: Vec<(FileId, Cluster)>,
    pub security: Option<ShardSecurity>,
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

impl ShardSetup {
    pub fn run_on_uring(self, io: UringIo) -> Result<(), Errno> {
        self.run(io)
    }

    pub fn run_on_syscalls(self, io: SyscallIo) -> Result<(), Errno> {
        self.run(io)
    }

    /// The server, the simulators and the fuzzers all get their shards from here.
    pub(super) fn build<I: Io>(self, io: I) -> Shard<I> {
        let Self { config, pool, listener, inbox, control, .. } = self;
        let mut shard = Shard::new(io, pool, config, listener, inbox, control);
        shard.set_limits(self.limits);
        shard.drives = Drives::new(self.drives);
        shard.partitions.set_drives(shard.drives.count());
        shard.await_mailboxes_with(self.wait_flag);
        shard.report_saturation(self.spare_cores);
        shard.share_stop_flushes(&self.stop_syncfs_dirs, self.stop_syncfs_flushes_min);
        for (listener, cluster) in self.kafka {
            shard.listen_for_kafka(listener, cluster);
        }
        if let Some(security) = &self.security {
            shard.secure(security);
        }
        if let Some(journal) = self.journal {
            shard.use_journal(journal);
            shard.partitions.flush_commits_in(self.flushed_commit_dirs);
        }
        if let Some(link) = self.downloads {
            shard.use_downloads(link);
        }
        shard
    }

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
        let mut shard = self.build(io);
        shard.offload.use_thread(format!("offload-{id}"), cpus, waker);
        shard.recover_in_parallel();
        let taken = shard.connections_max();
        // A ring's size is a power of two, so a few are often missing.
        if taken < wanted - wanted / 10 {
            tracing::warn!(
                "shard {id}: accepts only {taken} connections at once, not {wanted}, because its \
                 ring or its memory is too small; raise `ulimit -l` or --shard-memory, or lower \
                 --connections-max"
            );
        }
        while !shard.is_ended() {
            shard.tick()?;
        }
        Ok(())
    }
}
