//! Runs produce trials against a server. Connections stay open between trials.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use super::subject::{Subject, Topic};
use crate::ceiling::Bench;
use crate::figures::histogram::Summary;
use crate::figures::row::{Measured, OpenLoop};
use crate::figures::slices::{exposed_bytes, watched};
use crate::load::paced::{self, Paced};
use crate::load::produce::Allowance;
use crate::load::threads::{Share, in_parallel};
use crate::load::{Shape, library, produce};
use crate::machine::meter::{Snapshot, Window};
use crate::sys;

/// A trial is invalid if the client's median lag exceeds this fraction of the median latency,
/// because it then measured the client. The median ignores a few records that a host stall delayed.
const LATE_SHARE_MAX: f64 = 0.5;
/// Warm-up of a trial whose connections were already used.
const WARM_UP: Duration = Duration::from_millis(50);

/// The kind of producer in a trial.
#[derive(Clone, Debug)]
pub enum Load {
    /// An open loop, with the length of its first warm-up.
    Paced(paced::Plan, Duration),
    /// A closed loop of prebuilt frames.
    Most(Shape),
    /// A closed loop through the client library.
    Library(Box<library::Plan>),
}

/// The clients of a load, one for each thread.
enum Client {
    Paced(Vec<paced::Client>),
    Most(Vec<produce::Client>),
    Library(Box<library::Client>),
}

impl Client {
    fn trial(&mut self, bench: &Bench<'_>, load: &Load) -> io::Result<Measured> {
        let Bench { device, seconds, bytes_max, .. } = *bench;
        match self {
            Client::Paced(threads) => {
                let results = in_parallel(threads, |one| one.turn(device, seconds))?;
                Ok(open(results.into_iter().reduce(Paced::merged).expect("it has a thread"), load))
            }
            Client::Most(threads) => {
                let allowance = Allowance::of(bytes_max);
                let loads = in_parallel(threads, |one| one.trial(device, seconds, &allowance))?;
                Ok(super::from_load(produce::Load::sum(loads)))
            }
            Client::Library(one) => one.turn(device, seconds, bytes_max).map(super::from_load),
        }
    }

    /// The acks from each endpoint so far; empty for the client library, which routes by itself.
    fn acks_by_door(&self, doors: usize) -> Vec<u64> {
        let acks: Vec<(usize, u64)> = match self {
            Client::Paced(threads) => threads.iter().flat_map(|one| one.acks_by_door()).collect(),
            Client::Most(threads) => threads.iter().flat_map(|one| one.acks_by_door()).collect(),
            Client::Library(_) => return Vec::new(),
        };
        let mut sums = vec![0; doors];
        acks.into_iter().for_each(|(door, acks)| sums[door] += acks);
        sums
    }
}

pub struct Appends {
    subject: Rc<Subject>,
    topic: Topic,
    load: Load,
    /// True if acks do not wait for the device. The write-back after the trial is then timed too.
    drains: bool,
    /// The batches' compressed size relative to their plain size; `None` without compression.
    wire_share: Option<f64>,
    client: Option<Client>,
}

impl Appends {
    pub fn new((subject, topic): (Rc<Subject>, Topic), drains: bool, load: Load) -> Appends {
        let frames = &topic.doors[0].frames;
        let wire_share = (frames.plain_each != frames.bytes_each)
            .then(|| frames.bytes_each as f64 / frames.plain_each as f64);
        Appends { subject, topic, load, drains, wire_share, client: None }
    }

    /// Closes the connections, and returns the topic for reuse.
    pub fn close(self) -> Topic {
        self.topic
    }

    pub fn turn(&mut self, bench: &Bench<'_>) -> io::Result<Measured> {
        let (mut client, warm_up) = self.connect(bench)?;
        let (subject, device) = (&self.subject, bench.device);
        let look = subject.looks(device);
        // Unflushed bytes before the warm-up belong to other topics, and those after it to this
        // one.
        let before = look();
        if let Client::Paced(threads) = &mut client {
            in_parallel(threads, |one| one.warm_up(warm_up))?;
        }
        let acks = client.acks_by_door(self.topic.doors.len());
        let counts = subject.counts()?;
        let cpu = subject.cpu_seconds()?;
        let (measured, looks) = watched(look, || client.trial(bench, &self.load));
        let mut measured = measured?;
        let acks = client.acks_by_door(acks.len()).into_iter().zip(acks);
        measured.requests_by_shard = acks.map(|(after, before)| after - before).collect();
        let seconds = measured.accepted.wall.as_secs_f64();
        if let Some((now, before)) = subject.counts()?.zip(counts) {
            let (served, flushes) = now.since(&before, seconds);
            (measured.served, measured.flushes) = (Some(served), Some(flushes));
            measured.calls = Some(now.calls_since(&before));
            measured.sync_wait =
                measured.open.is_some().then(|| now.sync_wait_since(&before, !self.drains));
        }
        if self.drains {
            measured.exposed_bytes = exposed_bytes(before, &looks);
        }
        // The segments of journaled appends are written back later, which the write amplification
        // must include. A closed loop writes enough to start that write-back by itself.
        let is_journaled = measured.served.is_some_and(|served| served.journal_commits > 0);
        if self.drains || (is_journaled && measured.open.is_some()) {
            // Dirty pages would slow down the next trial on this machine's disk.
            if subject.is_here() {
                device.syncfs()?;
            }
            if subject.is_child() {
                measured.drained =
                    measured.began.map(|began| Window::between(&began, &Snapshot::take(device)));
            }
        }
        if let Some(share) = self.wire_share {
            let share = share * 100.0;
            measured
                .flags
                .push(format!("bytes on the wire are {share:.0} % of the uncompressed ones"));
        }
        measured.looks = looks;
        measured.charge(cpu, subject.cpu_seconds()?);
        measured.engine = subject.greeting.engine.clone();
        measured.server = subject.greeting.server.clone();
        measured.extents = self.topic.folder.as_deref().and_then(extents_of_first);
        // Late acks would count in the next trial, so that one reconnects.
        let is_stuck =
            matches!(&client, Client::Paced(all) if all.iter().any(|one| one.is_stuck()));
        self.client = (!is_stuck).then_some(client);
        Ok(measured)
    }

    /// The connections of the last trial, or new ones, and the warm-up that they need.
    fn connect(&mut self, bench: &Bench<'_>) -> io::Result<(Client, Duration)> {
        let is_new = self.client.is_none();
        let doors = &self.topic.doors;
        let shares = |connections: usize| {
            Share::each(&bench.placement.clients, connections.max(doors.len()))
        };
        let client = match (self.client.take(), &self.load) {
            (Some(client), _) => client,
            (None, Load::Paced(plan, _)) => {
                let connect = |(share, cpu)| {
                    paced::Client::connect(paced::Plan { share, cpu: Some(cpu), ..*plan }, doors)
                };
                Client::Paced(shares(plan.connections).map(connect).collect::<io::Result<_>>()?)
            }
            (None, Load::Most(shape)) => {
                let connect =
                    |(share, cpu)| produce::Client::connect_share(*shape, share, Some(cpu), doors);
                Client::Most(shares(shape.connections).map(connect).collect::<io::Result<_>>()?)
            }
            (None, Load::Library(plan)) => {
                let (addr, name) = self
                    .topic
                    .name()
                    .ok_or_else(|| io::Error::other("the client library speaks to ringlog only"))?;
                Client::Library(Box::new(library::Client::connect(plan, addr, name)?))
            }
        };
        let first = match &self.load {
            Load::Paced(_, warm_up) => (*warm_up).max(paced::FIRST_USES),
            Load::Most(_) | Load::Library(_) => Duration::ZERO,
        };
        Ok((client, if is_new { first } else { WARM_UP }))
    }
}

fn open(Paced { load, lag, behind, warm_up }: Paced, how: &Load) -> Measured {
    let lag = lag.summary();
    let offered = match how {
        Load::Paced(plan, _) => plan.records_per_second,
        Load::Most(_) | Load::Library(_) => 0.0,
    };
    let mut measured = super::from_load(load);
    measured.flags = vec!["open loop".into()];
    measured.doubt = late(&lag, &measured.latencies.summary());
    measured.open = Some(OpenLoop { offered, behind, lag, warm_up: warm_up.summary() });
    measured
}

/// The reason why an open-loop trial is invalid, if its client lagged too much.
pub fn late(lag: &Summary, latency: &Summary) -> Option<String> {
    let (late, p50) = lag.p50_us.zip(latency.p50_us)?;
    (late > p50 * LATE_SHARE_MAX)
        .then(|| format!("the client sent late: p50 {late:.0} us of a latency of {p50:.0} us"))
}

/// The segment files in a partition's directory, oldest first.
pub fn segments(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for file in std::fs::read_dir(folder)? {
        let path = file?.path();
        if path.extension().is_some_and(|extension| extension == "log") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// Extents of the oldest segment. The other full ones are similar.
pub fn extents_of_first(folder: &Path) -> Option<u32> {
    let first = segments(folder).ok()?.into_iter().next()?;
    sys::extents(&File::open(first).ok()?)
}
