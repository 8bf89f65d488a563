//! The servers under test. A started server stays up for the whole run.

mod admin;
pub mod instance;
pub mod process;
pub mod program;
pub mod security;
pub mod target;

use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use crate::sys;
use instance::{ServerUnderTest, copy_calibration};
use target::{Loss, ServerSpec, SplitFlags, flag_value};

/// The servers of a run. Targets with the same server flags share one.
pub struct Servers {
    dirs: Vec<PathBuf>,
    /// All servers use this many of `dirs`. The rest are for those that name them by `--data-dir`.
    shared_dirs: usize,
    cpu: Option<usize>,
    /// Flags for each ringlog that is started, unless the target sets them itself.
    flags: Vec<(&'static str, &'static str)>,
    running: Vec<(ServerSpec, Rc<ServerUnderTest>)>,
    /// The targets whose server would use another method than its flags name, with the reason.
    unsupported: Vec<(ServerSpec, String)>,
    /// Number of servers started so far. Each has its own data directory.
    started: usize,
}

impl Servers {
    /// The servers keep their data below `dirs`, and run on core `cpu`.
    pub fn new(
        dirs: Vec<PathBuf>,
        shared_dirs: usize,
        cpu: Option<usize>,
        flags: Vec<(&'static str, &'static str)>,
    ) -> Self {
        let (running, unsupported) = Default::default();
        Self { dirs, shared_dirs, cpu, flags, running, unsupported, started: 0 }
    }

    /// The server for a target. It is started if it does not run yet.
    pub fn of(&mut self, target: &ServerSpec) -> io::Result<Rc<ServerUnderTest>> {
        let key = target.server();
        if let Some((_, server)) = self.running.iter().find(|(other, _)| *other == key) {
            return Ok(server.clone());
        }
        if let Some((_, why)) = self.unsupported.iter().find(|(other, _)| *other == key) {
            return Err(io::Error::new(io::ErrorKind::Unsupported, why.clone()));
        }
        let data_dirs = self.new_dirs(target);
        let target = self.complete(target);
        let server = Rc::new(ServerUnderTest::start(&target, &data_dirs, self.cpu)?);
        if let Some((_, flags)) = server.identity.server.split_once("; not in effect: ")
            && target.is_managed()
        {
            let why = format!("the server's {flags} has no effect here; `ringlog serve` says why");
            // One method is often given for several policies, and each row has its counted syncs.
            if flags != "--flush-method" {
                self.unsupported.push((key, why.clone()));
                return Err(io::Error::new(io::ErrorKind::Unsupported, why));
            }
            crate::note!("warning: with '{}', {why}", key.flags);
        }
        // A first start probes the store, and remote acks would wait for that.
        while target.loss() == Loss::Remote && !sys::stopped() && !server.has_begun_uploads()? {
            std::thread::sleep(Duration::from_millis(10));
        }
        self.running.push((key, server.clone()));
        Ok(server)
    }

    /// The loss that a target's topics allow; `None` while its running server has not told.
    pub fn loss(&self, target: &ServerSpec) -> Option<Loss> {
        let key = target.server();
        match self.running.iter().find(|(other, _)| *other == key) {
            Some((_, server)) => server.loss(target),
            None => target.is_managed().then(|| target.loss()),
        }
    }

    /// The data directories for another server, with the calibration of the first one.
    pub fn new_dirs(&mut self, target: &ServerSpec) -> Vec<PathBuf> {
        let name = format!("server-{}", self.started);
        self.started += 1;
        let parents = self.parents(target);
        if target.is_managed() && !target.tokio_uring {
            for dir in &parents {
                copy_calibration(&dir.join("server-0"), &dir.join(&name));
            }
        }
        parents.iter().map(|dir| dir.join(&name)).collect()
    }

    /// The run's directories that a target's server uses. Those of its own `--data-dir` come first,
    /// so that they get its first partitions.
    pub fn parents(&self, target: &ServerSpec) -> Vec<&PathBuf> {
        let named = SplitFlags::of(&target.flags).data_dirs.into_iter().filter_map(|named| {
            let named = named.canonicalize().ok()?;
            self.dirs.iter().find(|dir| dir.parent() == Some(&*named))
        });
        let mut parents = Vec::new();
        for dir in named.chain(&self.dirs[..self.shared_dirs]) {
            if !parents.contains(&dir) {
                parents.push(dir);
            }
        }
        parents
    }

    /// Forgets servers that have crashed, so that the next trial starts new ones. Returns true if
    /// there were any.
    pub fn forget_dead(&mut self) -> bool {
        let before = self.running.len();
        self.running.retain(|(target, server)| !target.is_managed() || server.is_alive());
        self.running.len() < before
    }

    /// Adds the flags that all servers of the run get.
    pub fn complete(&self, target: &ServerSpec) -> ServerSpec {
        let mut target = target.clone();
        let is_asked = target.is_managed() && !target.tokio_uring;
        for (name, value) in self.flags.iter().filter(|_| is_asked) {
            if flag_value(&target.flags, name).is_none() {
                target.flags = format!("{} {name} {value}", target.flags);
            }
        }
        target
    }

    /// The process ids of the servers on this machine; `None` if one of them cannot be seen.
    pub fn pids(&self) -> Option<Vec<u32>> {
        let all = self.running.iter().map(|(_, server)| server);
        let is_hidden = all.clone().any(|server| server.is_hidden());
        (!is_hidden).then(|| all.filter_map(|server| server.pid()).collect())
    }

    /// The bytes of their journals that the started servers have overwritten with zeros so far.
    pub fn erased_bytes(&self) -> u64 {
        let own = self.running.iter().filter(|(_, server)| server.is_child());
        own.filter_map(|(_, server)| server.counter("journal_erased_bytes").ok()).sum()
    }

    /// Stops the servers that are no longer referenced.
    pub fn end(&mut self) -> io::Result<()> {
        let mut outcome = Ok(());
        for (_, server) in self.running.drain(..) {
            let ended = Rc::try_unwrap(server).map_or(Ok(()), ServerUnderTest::end);
            outcome = outcome.and(ended);
        }
        outcome
    }
}
