//! The servers under test. A started server stays up for the whole run.

pub mod appends;
pub mod cold;
pub mod follow;
pub mod logs;
pub mod neighbour;
pub mod reads;
pub mod restart;
pub mod server;
pub mod subject;

use std::io;
use std::path::PathBuf;
use std::rc::Rc;

use crate::figures::row::Measured;
use crate::load::{CLOSED_LOOP, produce};
use crate::machine::meter::Window;
use subject::{Subject, Target, await_measured, flag_value, hand_on};

/// The servers of a run. Targets with the same server flags share one.
pub struct Servers {
    dir: PathBuf,
    cpu: Option<usize>,
    /// Flags for each ringlog that is started, unless the target sets them itself.
    flags: Vec<(&'static str, &'static str)>,
    running: Vec<(Target, Rc<Subject>)>,
    /// Number of servers started so far. Each has its own data directory.
    started: usize,
}

impl Servers {
    /// The servers keep their data below `dir`, and run on core `cpu`.
    pub fn new(
        dir: PathBuf,
        cpu: Option<usize>,
        flags: Vec<(&'static str, &'static str)>,
    ) -> Servers {
        Servers { dir, cpu, flags, running: Vec::new(), started: 0 }
    }

    /// The server for a target. It is started if it does not run yet.
    pub fn of(&mut self, target: &Target) -> io::Result<Rc<Subject>> {
        let key = target.server();
        if let Some((_, subject)) = self.running.iter().find(|(other, _)| *other == key) {
            return Ok(subject.clone());
        }
        let folder = |number: usize| self.dir.join(format!("server-{number}"));
        let data_dir = folder(self.started);
        self.started += 1;
        if target.is_ours() && !target.tokio_uring {
            hand_on(&folder(0), &data_dir);
        }
        let target = self.complete(target);
        let subject = Rc::new(Subject::start(&target, &data_dir, self.cpu)?);
        let measures = flag_value(&target.flags, "--fetch-path").is_none_or(|way| way == "auto");
        if target.is_ours() && !target.tokio_uring && measures {
            await_measured(&data_dir);
        }
        self.running.push((key, subject.clone()));
        Ok(subject)
    }

    /// Forgets servers that have crashed, so that the next trial starts new ones. Returns true if
    /// there were any.
    pub fn forget_dead(&mut self) -> bool {
        let before = self.running.len();
        self.running.retain(|(target, subject)| !target.is_ours() || subject.is_alive());
        self.running.len() < before
    }

    /// Adds the flags that all servers of the run get.
    pub fn complete(&self, target: &Target) -> Target {
        let mut target = target.clone();
        let is_asked = target.is_ours() && !target.tokio_uring;
        for (name, value) in self.flags.iter().filter(|_| is_asked) {
            if flag_value(&target.flags, name).is_none() {
                target.flags = format!("{} {name} {value}", target.flags);
            }
        }
        target
    }

    /// The process ids of the servers on this machine; `None` if one of them cannot be seen.
    pub fn pids(&self) -> Option<Vec<u32>> {
        let all = self.running.iter().map(|(_, subject)| subject);
        let is_hidden = all.clone().any(|subject| subject.is_hidden());
        (!is_hidden).then(|| all.filter_map(|subject| subject.pid()).collect())
    }

    /// Stops the servers that are no longer referenced.
    pub fn end(&mut self) -> io::Result<()> {
        let mut outcome = Ok(());
        for (_, subject) in self.running.drain(..) {
            let ended = Rc::try_unwrap(subject).map_or(Ok(()), Subject::end);
            outcome = outcome.and(ended);
        }
        outcome
    }
}

/// Converts a client's result into a trial's raw metrics.
pub fn from_load(load: produce::Load) -> Measured {
    Measured {
        bytes: load.bytes,
        records: load.records,
        requests: load.requests,
        latencies: load.latencies.whole(),
        series: Some(load.latencies),
        began: Some(load.begin),
        accepted: Window::between(&load.begin, &load.end),
        client_cpu: load.client_cpu,
        flags: vec![CLOSED_LOOP.into()],
        ..Measured::default()
    }
}
