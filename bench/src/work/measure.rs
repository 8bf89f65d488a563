//! Sets up the driver or the ceiling loop of a workload, and runs its trials. A [`Stand`] keeps its
//! server, topic and connections between trials.

use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use ringlog::types::Handle;

use super::task::{
    Case, Ceiling, Connections, Endtoend, Fetch, Least, Loss, Produce, Restart, Task,
};
use crate::ceiling::direct::{Blocks, Depth, Geometry};
use crate::ceiling::fetch::{Range, Via};
use crate::ceiling::produce::Settle;
use crate::ceiling::{self, Bench};
use crate::figures::row::{Arm, Label, Measured, Row, Work};
use crate::load::Shape;
use crate::load::batches::{self, Batches};
use crate::load::library::{self, Sender};
use crate::load::paced::{self, Arrivals};
use crate::load::records::Records;
use crate::load::threads::Share;
use crate::load::wire::Frames;
use crate::served::Servers;
use crate::served::appends::{Appends, Load};
use crate::served::cold::Heat;
use crate::served::follow::{self, Beside, Follow};
use crate::served::logs::OldLog;
use crate::served::neighbour;
use crate::served::reads::Reads;
use crate::served::restart::{Crash, restart};
use crate::served::subject::{Target, Topic};

/// Size of the batches in logs that are read, and in the log of a server that is killed, in bytes.
const LOG_BATCH_BYTES: usize = 64 << 10;
/// A write amplification above this shows that the server uses zero-fill preallocation.
const ZEROS_BESIDE_FROM: f64 = 1.5;
/// Number of partitions for `--beside partitions`.
const CROWD: u32 = 10_000;

impl From<Connections> for Shape {
    fn from(shape: Connections) -> Shape {
        Shape { connections: shape.connections as usize, window: shape.window as usize }
    }
}

pub fn label(case: &Case, block: u32) -> Label {
    let (arm, work) = match &case.task {
        Task::Ceiling(ceiling) => (Arm::Ceiling, ceiling.of.work()),
        _ => (Arm::Server, Work::Served),
    };
    let target = case.task.target().map(|target| target.describe()).unwrap_or_default();
    let setup = format!("{}; {target}", case.task.load());
    let name = match case.task.rate() {
        Some(rate) => format!("{} {rate}", case.name),
        None => case.name.clone(),
    };
    let loss = case.task.target().map(|target| target.loss().words().to_string());
    Label { name, arm, work, pass: block, setup, exposure: loss }
}

/// The state that a case keeps between its trials.
pub enum Stand {
    Appends(Box<Appends>),
    Reads(Reads),
    Follows(Box<Follow>),
    /// A workload without state, whose every trial sets up everything.
    Once(Box<Task>),
}

/// The properties of a backlog. Workloads with equal ones share it.
#[derive(Clone, Debug, PartialEq)]
struct Old {
    bytes: u64,
    partitions: u32,
    /// True if live records are appended to it.
    is_appended: bool,
    /// The records of each batch; `None` for batches of 64 KiB.
    batch: Option<Records>,
}

/// The resources that cases share: servers, backlogs, topics, and the write shapes that ceiling
/// loops replay.
pub struct Shared {
    servers: Servers,
    logs: Vec<(Target, Old, Rc<OldLog>)>,
    /// Topics of closed fixtures, with their targets and partition counts, for reuse.
    free: Vec<(Target, u32, Topic)>,
    /// Topics with many partitions, with their targets and partition counts. Creating one takes
    /// seconds.
    crowds: Vec<(Target, u32, Rc<Topic>)>,
    /// The shape of each case's writes, by its name, for `--like`.
    writes: Vec<(String, Geometry)>,
    turns: u32,
}

impl Shared {
    pub fn new(servers: Servers) -> Shared {
        let (logs, free, crowds, writes) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        Shared { servers, logs, free, crowds, writes, turns: 0 }
    }

    /// IDs of the processes that are measured, so that their work doesn't count as that of other
    /// programs. `None` if one of them cannot be seen.
    pub fn pids(&self) -> Option<Vec<u32>> {
        self.servers.pids()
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
    pub fn take_back(&mut self, task: &Task, stand: Stand) {
        if let (Task::Produce(Produce { target, partitions, .. }), Stand::Appends(appends)) =
            (task, stand)
        {
            self.free.push((target.clone(), *partitions, appends.close()));
        }
    }

    /// A topic for these appends: a free one, or else a new one.
    fn topic(&mut self, target: &Target, count: u32, batches: &Batches) -> io::Result<Topic> {
        let is_alike =
            |(other, partitions, _): &(Target, u32, Topic)| other == target && *partitions == count;
        match self.free.iter().position(is_alike) {
            Some(at) => self.free.swap_remove(at).2.with(batches),
            None => self.servers.of(target)?.topic(target, "bench", count, batches),
        }
    }

    pub fn end(&mut self) -> io::Result<()> {
        self.logs.clear();
        self.servers.end()
    }

    /// Sets up what a workload needs, such as its server, its topic and its connections.
    pub fn open(
        &mut self,
        bench: &Bench<'_>,
        task: &Task,
        (warm_up, seed): (Duration, u64),
    ) -> io::Result<Stand> {
        Ok(match task {
            Task::Produce(Produce { records, target, rate, poisson, shape, partitions, by }) => {
                let load = match rate {
                    None if *by == Sender::Frames => Load::Most((*shape).into()),
                    None => Load::Library(Box::new(library::Plan {
                        sender: *by,
                        records: records.clone(),
                        cpu: bench.client_cpu,
                    })),
                    Some(rate) => {
                        let plan = paced::Plan {
                            connections: shape.connections as usize,
                            records_per_second: *rate,
                            arrivals: match poisson {
                                true => Arrivals::Poisson(seed),
                                false => Arrivals::Constant,
                            },
                            cpu: bench.client_cpu,
                            share: Share::ALL,
                        };
                        Load::Paced(plan, warm_up)
                    }
                };
                let (subject, drains) = (self.servers.of(target)?, target.loss() != Loss::None);
                let batches = batches::made_of(records)?;
                let topic = self.topic(target, *partitions, &batches)?;
                let appends = Appends::new((subject, topic), drains, load);
                Stand::Appends(Box::new(appends))
            }
            Task::Fetch(Fetch { target, log, cold, connections, partitions, replies }) => {
                let batch = replies.as_ref().map(|replies| replies.batch.clone());
                let old = Old { bytes: *log, partitions: *partitions, is_appended: false, batch };
                let old = self.log(bench, target, old)?;
                Stand::Reads(Reads {
                    subject: self.servers.of(target)?,
                    old,
                    is_cold: *cold,
                    readers: *connections as usize,
                    window: replies.as_ref().map(|replies| replies.window as usize),
                })
            }
            Task::Endtoend(row) => Stand::Follows(Box::new(self.follow(bench, row)?)),
            Task::Restart(_) | Task::Ceiling(_) => Stand::Once(Box::new(task.clone())),
        })
    }

    fn follow(&mut self, bench: &Bench<'_>, row: &Endtoend) -> io::Result<Follow> {
        let Endtoend { records, target, rate, beside, crowd, pace, log, behind, cold } = row;
        let old = |is_appended| Old { bytes: *log, partitions: 1, is_appended, batch: None };
        let old = match (beside, behind) {
            // Live records are appended to a lagging consumer's log, so readers that expect a fixed
            // log cannot share it.
            (_, Some(_)) => Some(self.log(bench, target, old(true))?),
            (Beside::ColdReader, None) => Some(self.log(bench, target, old(false))?),
            _ => None,
        };
        let crowd = match beside {
            Beside::Partitions => Some(self.crowd(bench, target, crowd.unwrap_or(CROWD))?),
            _ => None,
        };
        let plan = follow::Plan {
            per_second: *rate,
            beside: *beside,
            pace: *pace,
            behind: *behind,
            cold: *cold,
        };
        let live = batches::made_of(records)?;
        Follow::open(self.servers.of(target)?, target, &live, (old, crowd), plan)
    }

    /// Returns a topic with `count` partitions on the target's server, and creates it on first use.
    fn crowd(&mut self, bench: &Bench<'_>, target: &Target, count: u32) -> io::Result<Rc<Topic>> {
        let is_alike = |(other, partitions, _): &&(Target, u32, Rc<Topic>)| {
            other == target && *partitions == count
        };
        if let Some((.., topic)) = self.crowds.iter().find(is_alike) {
            return Ok(topic.clone());
        }
        let subject = self.servers.of(target)?;
        let topic = Rc::new(neighbour::crowd(&subject, target, count, bench.client_cpu)?);
        self.crowds.push((target.clone(), count, topic.clone()));
        Ok(topic)
    }

    /// Returns such a backlog on the target's server, and writes it on first use.
    fn log(&mut self, bench: &Bench<'_>, target: &Target, old: Old) -> io::Result<Rc<OldLog>> {
        let server = target.server();
        let known = self.logs.iter().find(|(other, same, _)| *other == server && *same == old);
        if let Some((.., log)) = known {
            return Ok(log.clone());
        }
        let batches = match &old.batch {
            Some(records) => batches::made_of(records)?,
            None => batches::build(LOG_BATCH_BYTES),
        };
        let place = (bench.device, bench.client_cpu);
        let subject = self.servers.of(target)?;
        let log = Rc::new(OldLog::write(&subject, place, old.bytes, old.partitions, &batches)?);
        self.logs.push((server, old, log.clone()));
        Ok(log)
    }

    pub fn turn(&mut self, bench: &Bench<'_>, stand: &mut Stand) -> io::Result<Measured> {
        self.turns += 1;
        match stand {
            Stand::Appends(appends) => appends.turn(bench),
            Stand::Reads(reads) => reads.turn(bench),
            Stand::Follows(follow) => follow.turn(bench),
            Stand::Once(task) => match &**task {
                Task::Restart(Restart { target, log }) => {
                    let batches = batches::build(LOG_BATCH_BYTES);
                    let data_dir = bench.path(&format!("killed-{}", self.turns));
                    let target = &self.servers.complete(target);
                    let (batches, log_bytes) = (&batches, *log);
                    restart(bench, &Crash { data_dir: &data_dir, target, batches, log_bytes })
                }
                Task::Ceiling(ceiling) => self.least(bench, ceiling),
                _ => Err(io::Error::other("a task that should have stayed open")),
            },
        }
    }

    /// Records the size and queue depth of a case's writes, for `--like`.
    pub fn learn(&mut self, name: &str, row: &Row) {
        let Some(served) = row.served.filter(|served| served.writes > 0 && row.records > 0) else {
            return;
        };
        let bytes_a_record = row.bytes as f64 / row.records as f64;
        let records = served.records_a_write().unwrap_or(1.0);
        let geometry = Geometry {
            bytes: ((bytes_a_record * records) as usize).max(1),
            depth: (served.writes_in_flight.round() as usize).clamp(1, 64),
            // The loop finds its blocks in the same state as the server did.
            blocks: match row.write_amplification {
                Some(times) if times > ZEROS_BESIDE_FROM => Blocks::ZerosBeside,
                _ => Blocks::Reserved,
            },
        };
        self.writes.retain(|(other, _)| other != name);
        self.writes.push((name.to_string(), geometry));
    }

    fn least(&self, bench: &Bench<'_>, ceiling: &Ceiling) -> io::Result<Measured> {
        let Ceiling { of, records, shape, partitions, log, cold, like, depth, slower, .. } =
            ceiling;
        let (batches, shape): (Batches, Shape) = (batches::made_of(records)?, (*shape).into());
        let name = format!("loop-{}", self.turns);
        let ring = crate::sys::ring_available().is_ok();
        let how = if ring { Depth::Ring } else { Depth::Threads };
        let serve = |settle| {
            let handles: Vec<Handle> = (1..=*partitions).map(Handle).collect();
            let frames = Frames::new(&handles, &batches);
            ceiling::produce::run(bench, &name, frames, shape, (settle, *slower))
        };
        let send = |via| read_file(bench, (*log, *cold), shape.connections, Some(via), how);
        match of {
            Least::Append => ceiling::append::buffered(bench, &name, &batches),
            Least::AppendDirect => ceiling::append::direct(bench, &name, batches.bytes_each),
            Least::Fdatasync => ceiling::flush::fdatasync(bench, &name, &batches.all[0], true),
            Least::Prewritten => ceiling::flush::fdatasync(bench, &name, &batches.all[0], false),
            Least::Dsync => {
                let depth = shape.connections * shape.window;
                let own = Geometry { bytes: batches.bytes_each, depth, blocks: Blocks::Ready };
                let geometry = match like {
                    None => own,
                    Some(like) => {
                        let found = self.writes.iter().find(|(name, _)| name == like);
                        let missing =
                            || io::Error::other(format!("'{like}' has not run: size unknown"));
                        found.ok_or_else(missing)?.1
                    }
                };
                ceiling::direct::dsync(bench, geometry, how)
            }
            Least::Loopback => ceiling::loopback::one_way(bench, batches.bytes_each),
            Least::Serve => serve(Settle::Write),
            Least::ServeEach => serve(Settle::Each),
            Least::ServeDurable => serve(Settle::Round),
            Least::ServeSyncfs => serve(Settle::RoundSyncfs),
            Least::ServeDsync => serve(Settle::Dsync),
            Least::Send => send(Via::Send),
            Least::Sendfile => send(Via::Sendfile),
            Least::Splice => send(Via::Splice),
            Least::Read => read_file(bench, (*log, true), *depth as usize, None, how),
            Least::Compact => {
                let value_len = records.sizes().mean() as usize;
                ceiling::compact::run(bench, &name, (*log, i64::from(records.batch), value_len))
            }
        }
    }
}

/// Reads a file of batches, hot or cold, and sends it to clients.
fn read_file(
    bench: &Bench<'_>,
    (bytes, cold): (u64, bool),
    readers: usize,
    via: Option<Via>,
    how: Depth,
) -> io::Result<Measured> {
    let batches = batches::build(LOG_BATCH_BYTES);
    let path: PathBuf = bench.path(&format!("batches-{bytes}"));
    if !path.exists() {
        ceiling::append::fill(&path, bytes, &batches)?;
        bench.device.syncfs()?;
    }
    let heat = Heat::apply(cold, std::slice::from_ref(&path))?;
    let Some(via) = via else {
        let measured = ceiling::direct::read(bench, &path, readers, how)?;
        let read = measured.bytes;
        return Ok(heat.vouch(measured, read));
    };
    let file = std::fs::File::open(&path)?;
    let (len, records_per_byte) = (file.metadata()?.len(), batches.records_per_byte());
    let range = Range { file: &file, len, records_per_byte, once: cold, readers };
    let seconds = if cold { crate::served::reads::COLD_SECONDS_MAX } else { bench.seconds };
    let measured = ceiling::fetch::run(&Bench { seconds, ..*bench }, range, via)?;
    let served = measured.bytes;
    Ok(heat.vouch(measured, served))
}
