//! Chooses the write method from the settings and the probed file systems: buffered I/O or
//! `O_DIRECT`, preallocation, and flush method.

use std::path::PathBuf;

use super::{ColdReadsFlag, FlushMethodFlag, IoFlag, ServerConfig, WritePathFlag};
use crate::io::engine::EngineKind;
use crate::io::host::kernel::{self, Version};
use crate::io::probe::DirFacts;
use crate::io::probe::flush::FlushCosts;
use crate::log::LogConfig;
use crate::policy::flush::{FlushMethod, FlushPolicy};
use crate::policy::prealloc::Prealloc;
use crate::policy::route::{JournalLoad, Route, route};
use crate::server::tuning::{direct_io, flush_method, prealloc};
use crate::shard::{ColdReads, JournalConfig};

/// Maximum `O_DIRECT` writes in flight per log.
const DIRECT_WRITES_MAX: usize = 16;

/// The smallest buffer pool with which write-behind is useful for many partitions.
const WRITE_BEHIND_POOL_BYTES: usize = 32 << 20;

/// The write method of all logs.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Storage {
    direct: bool,
    prealloc: Prealloc,
    /// The policy of the topics that have none of their own.
    policy: FlushPolicy,
    method: FlushMethod,
    journal: Option<JournalConfig>,
    /// The first directory's journal commits are a write and an `fdatasync`.
    flushes_commits: bool,
    /// Another data directory commits in the other way than the first.
    has_mixed_commits: bool,
    grows_durably: bool,
    tries_syncfs: bool,
    shares_syncs: bool,
    /// The flags that ask for a method which this machine or another setting rules out.
    ineffective: [Option<&'static str>; 6],
}

impl Storage {
    /// `measured` is the calibration of the first directory.
    pub fn choose(
        config: &ServerConfig,
        dirs: &[DirFacts],
        kernel: Version,
        measured: Option<FlushCosts>,
    ) -> Storage {
        let direct = direct_io::is_direct(config.io, dirs);
        let uses_journal = flush_method::uses_journal(config.flush_method, dirs);
        let commits = dirs.first().filter(|_| uses_journal);
        let shares_syncs = flush_method::may_syncfs(config.flush_method, dirs, kernel);
        Storage {
            direct,
            prealloc: prealloc::choose(config.prealloc, dirs, direct),
            policy: config.flush,
            method: flush_method::in_place(config.flush_method),
            journal: uses_journal.then(|| journal_config(config, dirs, direct)),
            flushes_commits: commits
                .is_some_and(|dir| flush_method::flushes_commits(dir, measured)),
            has_mixed_commits: false,
            grows_durably: dirs.iter().all(|dir| flush_method::grows_durably(dir, kernel)),
            tries_syncfs: shares_syncs && config.autotune.is_on(),
            shares_syncs,
            ineffective: Default::default(),
        }
    }

    /// Compares the flags with all choices. The greeting names those that are not in effect, so
    /// that no benchmark measures another method under their name.
    pub(crate) fn note_ineffective(
        self,
        config: &ServerConfig,
        engine: EngineKind,
        cold_reads: ColdReads,
    ) -> Storage {
        let lacks_ring = engine == EngineKind::Syscall;
        let is_path_replaced = config.fetch_path.warn_if_replaced(engine, self.direct);
        let is_ring = config.write_path == WritePathFlag::Ring;
        if lacks_ring && is_ring {
            tracing::warn!("--write-path ring needs the engine uring; using pwritev2");
        }
        let is_cached = cold_reads == ColdReads::Cached;
        let uses_method = config.flush_method.is_met_by(self.usual_route());
        if !uses_method {
            tracing::warn!(
                "--flush-method has no effect under --flush {}: those appends are made durable by \
                 {}. The flag applies only to topics with another flush.policy",
                self.policy,
                self.route_text()
            );
        }
        let flags = [
            ("--io", config.io == IoFlag::Direct && !self.direct),
            ("--prealloc", !config.prealloc.is_met_by(self.prealloc)),
            ("--write-path", lacks_ring && is_ring),
            ("--fetch-path", is_path_replaced),
            ("--cold-reads", config.cold_reads == ColdReadsFlag::Dontcache && is_cached),
            ("--flush-method", !uses_method),
        ];
        Storage { ineffective: flags.map(|(flag, is_ignored)| is_ignored.then_some(flag)), ..self }
    }

    pub(crate) fn is_direct(&self) -> bool {
        self.direct
    }

    /// The most `O_DIRECT` writes that a log has in flight.
    pub(crate) fn direct_writes_max(&self) -> usize {
        if self.direct { DIRECT_WRITES_MAX } else { 0 }
    }

    pub fn journal(&self) -> Option<JournalConfig> {
        self.journal
    }

    /// Returns the data directories whose journal commits are a write and an `fdatasync`. Drives
    /// differ in that, so `measure` calibrates each directory after the first.
    pub(crate) fn choose_commits(
        &mut self,
        dirs: &[DirFacts],
        mut measure: impl FnMut(&DirFacts) -> Option<FlushCosts>,
    ) -> Vec<PathBuf> {
        let Some((first, others)) = dirs.split_first().filter(|_| self.journal.is_some()) else {
            return Vec::new();
        };
        let others = others.iter().filter(|dir| flush_method::flushes_commits(dir, measure(dir)));
        let flushing = self.flushes_commits.then_some(first).into_iter().chain(others);
        let flushing: Vec<_> = flushing.map(|dir| dir.path.clone()).collect();
        self.has_mixed_commits = (1..dirs.len()).contains(&flushing.len());
        flushing
    }

    /// The server's description in the Hello response.
    pub fn greeting(&self) -> String {
        let flags: Vec<&str> = self.ineffective.into_iter().flatten().collect();
        let lead = if flags.is_empty() { "" } else { "; not in effect: " };
        format!("ringlog {}; {}{lead}{}", env!("CARGO_PKG_VERSION"), self.text(), flags.join(", "))
    }

    /// The route of small appends to several partitions, under the server's policy.
    fn usual_route(&self) -> Route {
        route(self.policy, self.method, self.journal.map(|_| JournalLoad::default()))
    }

    fn route_text(&self) -> &'static str {
        let route = self.usual_route();
        match self.journal.filter(|_| route.is_journaled()) {
            Some(JournalConfig { sole_writer_after: None, .. }) => {
                "the journal (large appends: fdatasync)"
            }
            Some(_) => "the journal (large appends or one partition: fdatasync)",
            None if route == Route::Dsync => "RWF_DSYNC",
            None if route.shares_flushes() && self.tries_syncfs => {
                "fdatasync (many partitions: syncfs)"
            }
            None => "fdatasync",
        }
    }

    fn text(&self) -> String {
        let (io, flush) = (if self.direct { "direct" } else { "buffered" }, self.route_text());
        let ahead = prealloc::text(self.prealloc, self.direct);
        let commit = match (self.journal, self.flushes_commits) {
            (None, _) => "",
            _ if self.has_mixed_commits => ", journal commit: RWF_DSYNC or fdatasync by drive",
            (Some(_), false) => ", journal commit: RWF_DSYNC",
            (Some(_), true) => ", journal commit: write and fdatasync",
        };
        format!("appends: {io} I/O, made durable by {flush}{commit}, preallocation: {ahead}")
    }

    /// Returns true if the shards measure `syncfs` against `fdatasync`, and use the faster.
    pub(crate) fn tries_syncfs(&self) -> bool {
        self.tries_syncfs
    }

    /// Returns true if a `syncfs` of each data directory may replace the many syncs of new
    /// partitions, and of a shutdown.
    pub fn shares_syncs(&self) -> bool {
        self.shares_syncs
    }

    pub fn apply(&self, log: LogConfig) -> LogConfig {
        LogConfig {
            direct: self.direct,
            // All logs of a shard share the block cache.
            tail_bytes_max: usize::MAX,
            prealloc: self.prealloc,
            flush_method: self.method,
            grows_durably: self.grows_durably,
            writes_in_flight_max: if self.direct {
                DIRECT_WRITES_MAX
            } else {
                log.writes_in_flight_max
            },
            ..log
        }
    }
}

fn journal_config(config: &ServerConfig, dirs: &[DirFacts], is_direct: bool) -> JournalConfig {
    let usual = JournalConfig::default();
    // Under `RLIMIT_FSIZE`, a deferred write could fail permanently after its ack.
    let may_defer = config.shard_memory_bytes >= WRITE_BEHIND_POOL_BYTES
        && kernel::limit(libc::RLIMIT_FSIZE).soft.is_none();
    // With `O_DIRECT`, write-through would put a second device write before each ack.
    let write_behind_logs = if is_direct { 0 } else { usual.write_behind_logs };
    let is_auto = config.flush_method == FlushMethodFlag::Auto;
    JournalConfig {
        direct: dirs.iter().all(|dir| dir.direct.works),
        write_behind_logs: if may_defer { write_behind_logs } else { usize::MAX },
        sole_writer_after: usual.sole_writer_after.filter(|_| is_auto),
        saves_bandwidth: is_auto,
        ..usual
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::probe::dir::BlockDevice;

    #[test]
    fn each_drive_commits_in_the_way_that_is_faster_on_it() {
        let mut facts = DirFacts::probe(&std::env::temp_dir()).unwrap();
        let (write_cache, fua) = (Some("write back".into()), Some(true));
        facts.device = Some(BlockDevice { write_cache, fua, ..BlockDevice::default() });
        facts.direct.works = true;
        let dirs = ["/first", "/slow-fua", "/last"]
            .map(|path| DirFacts { path: path.into(), ..facts.clone() });
        let mut storage = Storage { journal: Some(JournalConfig::default()), ..Storage::default() };
        let flushing = storage.choose_commits(&dirs, |dir| {
            let dsync_us = if dir.path.ends_with("slow-fua") { 900 } else { 100 };
            Some(FlushCosts { dsync_us, fdatasync_us: 100 })
        });
        assert_eq!(flushing, [PathBuf::from("/slow-fua")]);
        assert!(storage.greeting().contains("by drive"));
    }
}
