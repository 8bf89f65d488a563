//! The server under test: a ringlog that the run starts, one that is already running, a Kafka
//! cluster, or the baseline on tokio-uring. All have one interface for topics, offsets and
//! counters.

use std::cell::{Cell, RefCell};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ringlog_wire::types::Handle;

use super::admin::{self, CounterSnapshot, ServerIdentity, StoreTransfers};
use super::process::{LaunchConfig, ServerProcess};
use super::security::OwnSecurity;
use super::target::{Loss, ServerSpec};
use crate::load::address::ServerAddr;
use crate::load::batches::BatchSet;
use crate::load::fetch::PartitionRef;
use crate::load::frames::{ProduceEndpoint, ProduceFrames, by_address};
use crate::load::kafka::{self, KafkaCluster};
use crate::load::mixed::plan::{FlowPartition, FlowTopic};
use crate::load::wire::ANY_HANDLE;
use crate::machine::device::TestDevice;
use crate::machine::schedstat::{ServerTime, ThreadTime};
use crate::machine::{listener, stalls};
use crate::metrics::slices::CounterSample;
use crate::sys;

/// The file with a server's calibration of this machine. A copy saves the next server the
/// calibration.
const CALIBRATION_FILE: &str = "ringlog-measured.toml";
/// A server that accepts no connection within this time has crashed.
const ALIVE_WITHIN: Duration = Duration::from_secs(2);

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum ServerKind {
    Ringlog,
    Kafka,
    /// The baseline on tokio-uring, which understands only ringlog's produce frames.
    Loop,
}

/// A partition, and the address of its shard or leader.
#[derive(Clone, Debug)]
pub struct PartitionAddr {
    pub addr: ServerAddr,
    pub log: PartitionRef,
    topic: String,
}

impl PartitionAddr {
    /// Frames that append to this partition.
    pub fn frames(&self, batches: &BatchSet) -> Arc<ProduceFrames> {
        Arc::new(match &self.log {
            PartitionRef::Ringlog(handle) => ProduceFrames::new(&[*handle], batches),
            PartitionRef::Kafka { topic, partition } => {
                kafka::frames(topic, &[*partition], 1, batches)
            }
        })
    }
}

/// A topic that was created for this run.
pub struct BenchTopic {
    /// One endpoint for each shard or broker with partitions of the topic. The first serves
    /// partition 0.
    pub endpoints: Vec<ProduceEndpoint>,
    pub locations: Vec<PartitionAddr>,
    /// The server's data directories, if this process can see them.
    data_dirs: Vec<PathBuf>,
}

impl BenchTopic {
    fn new(
        locations: Vec<PartitionAddr>,
        data_dirs: Vec<PathBuf>,
        batches: &BatchSet,
    ) -> io::Result<Self> {
        let handle = |location: &PartitionAddr| match location.log {
            PartitionRef::Ringlog(handle) => Some((location.addr, handle)),
            PartitionRef::Kafka { .. } => None,
        };
        let endpoint = |(addr, handles): (ServerAddr, Vec<Handle>)| ProduceEndpoint {
            addr,
            frames: Arc::new(ProduceFrames::for_shard(&handles, locations.len(), batches)),
        };
        let endpoints = match locations.first().map(|location| &location.log) {
            Some(PartitionRef::Kafka { topic, .. }) => {
                let leaders: Vec<_> = locations.iter().map(|location| location.addr).collect();
                kafka::endpoints(topic, &leaders, batches)
            }
            Some(PartitionRef::Ringlog(_)) => {
                by_address(locations.iter().filter_map(handle)).into_iter().map(endpoint).collect()
            }
            None => return Err(io::Error::other("the server created a topic without partitions")),
        };
        Ok(Self { endpoints, locations, data_dirs })
    }

    /// The address of the first partition, and the topic's name.
    pub fn name(&self) -> (ServerAddr, &str) {
        (self.locations[0].addr, &self.locations[0].topic)
    }

    /// The directory of a partition, if this process can see it.
    pub fn dir(&self, partition: usize) -> Option<PathBuf> {
        let name = format!("{}-{partition}", self.name().1);
        self.data_dirs.iter().map(|dir| dir.join(&name)).find(|dir| dir.exists())
    }

    /// The same topic, with frames of other batches.
    pub fn with(self, batches: &BatchSet) -> io::Result<Self> {
        Self::new(self.locations, self.data_dirs, batches)
    }
}

pub struct ServerUnderTest {
    pub identity: ServerIdentity,
    /// True if it was started with `--io direct`.
    pub is_direct: bool,
    addr: ServerAddr,
    kind: ServerKind,
    pid: Option<u32>,
    child: Option<ServerProcess>,
    data_dirs: Vec<PathBuf>,
    /// Topics created on a server that outlives the run. They are deleted at its end.
    made: RefCell<Vec<String>>,
    /// The loss under the default policy of a ringlog that was running already.
    default_loss: Cell<Option<Loss>>,
}

impl ServerUnderTest {
    /// Starts the server, or finds the one that runs already. `data_dirs` and `cpu` are only for a
    /// server that is started.
    pub fn start(
        target: &ServerSpec,
        data_dirs: &[PathBuf],
        cpu: Option<usize>,
    ) -> io::Result<Self> {
        let (kind, addr, child) = launch(target, data_dirs, cpu)?;
        let named = |engine: &str| ServerIdentity {
            engine: engine.to_string(),
            server: String::new(),
            shards: vec![addr],
        };
        let identity = match kind {
            ServerKind::Ringlog => admin::identify(addr).map_err(|error| {
                let advice = if child.is_some() { "" } else { "; a Kafka port needs --kafka" };
                io::Error::new(error.kind(), format!("ringlog at {addr}: {error}{advice}"))
            })?,
            ServerKind::Kafka => named("kafka"),
            ServerKind::Loop => named("tokio-uring"),
        };
        let pid = child.as_ref().map(ServerProcess::pid).or(target.pid);
        let pid = match (pid, kind) {
            (Some(pid), _) => Some(pid),
            (None, ServerKind::Kafka) => only_process(&KafkaCluster { bootstrap: addr }.brokers()?),
            (None, _) => listener::process_at(addr.socket()),
        };
        let data_dirs = if child.is_some() { data_dirs.to_vec() } else { Vec::new() };
        let (is_direct, (made, default_loss)) = (target.is_direct(), Default::default());
        Ok(Self { identity, is_direct, addr, kind, pid, child, data_dirs, made, default_loss })
    }

    fn has_own_policy(&self, target: &ServerSpec) -> bool {
        let is_policy =
            |(name, _): &(String, _)| name.starts_with("flush.") || name == "remote.acks";
        let is_running = self.kind == ServerKind::Ringlog && self.child.is_none();
        is_running && !target.topic_settings().iter().any(is_policy)
    }

    /// The loss that a target's topics allow. A running ringlog tells its own with the first topic.
    pub fn loss(&self, target: &ServerSpec) -> Option<Loss> {
        if self.has_own_policy(target) { self.default_loss.get() } else { Some(target.loss()) }
    }

    /// Creates a topic with the settings of `target`, and `more`.
    pub fn topic(
        &self,
        target: &ServerSpec,
        name: &str,
        partitions: u32,
        batches: &BatchSet,
        more: &[(&str, &str)],
    ) -> io::Result<BenchTopic> {
        let locations = self.create(target, name, partitions, more)?;
        BenchTopic::new(locations, self.data_dirs.clone(), batches)
    }

    /// Creates a topic, and returns its partitions.
    pub fn create(
        &self,
        target: &ServerSpec,
        name: &str,
        partitions: u32,
        more: &[(&str, &str)],
    ) -> io::Result<Vec<PartitionAddr>> {
        let settings = target.topic_settings();
        let own = settings.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let settings: Vec<(&str, &str)> = own.chain(more.iter().copied()).collect();
        match self.kind {
            ServerKind::Ringlog => {
                let name = unique(name);
                if self.child.is_none() {
                    self.made.borrow_mut().push(name.clone());
                }
                let placed = admin::create_topic(self.addr, &name, partitions, &settings)?;
                if self.has_own_policy(target) {
                    self.default_loss.set(admin::loss_of(self.addr, &name).ok());
                }
                let location = |(handle, shard): (Handle, usize)| PartitionAddr {
                    addr: self.identity.shards.get(shard).copied().unwrap_or(self.addr),
                    log: PartitionRef::Ringlog(handle),
                    topic: name.clone(),
                };
                Ok(placed.into_iter().map(location).collect())
            }
            ServerKind::Kafka => {
                let name = unique(name);
                // The name is recorded first, because creating the topic may fail halfway.
                self.made.borrow_mut().push(name.clone());
                let cluster = KafkaCluster { bootstrap: self.addr };
                let leaders = cluster.create_topic(&name, partitions, &settings)?;
                let location = |(addr, partition)| {
                    let log = PartitionRef::Kafka { topic: name.clone(), partition };
                    PartitionAddr { addr, log, topic: name.clone() }
                };
                Ok(leaders.into_iter().zip(0..).map(location).collect())
            }
            ServerKind::Loop if partitions == 1 => {
                let log = PartitionRef::Ringlog(ANY_HANDLE);
                Ok(vec![PartitionAddr { addr: self.addr, log, topic: name.to_string() }])
            }
            ServerKind::Loop => {
                Err(io::Error::other("the tokio-uring server has only one partition"))
            }
        }
    }

    /// The topic setting for durable acks. ringlog also knows Kafka's, but does no group commit
    /// with it.
    pub fn durable_setting(&self) -> io::Result<&'static str> {
        let cluster = KafkaCluster { bootstrap: self.addr };
        let accepts = |policy| cluster.accepts_setting(&unique("live"), "flush.policy", policy);
        // A broker that ignores unknown settings accepts any value.
        let is_ringlog = !self.is_kafka() || (accepts("group")? && !accepts("invalid")?);
        Ok(if is_ringlog { "flush.policy=group" } else { "flush.messages=1" })
    }

    /// The number of shards or brokers.
    pub fn shard_count(&self) -> io::Result<usize> {
        match self.kind {
            ServerKind::Kafka => Ok(KafkaCluster { bootstrap: self.addr }.brokers()?.len()),
            _ => Ok(self.identity.shards.len()),
        }
    }

    /// Changes settings of a ringlog's topic.
    pub fn alter(&self, topic: &str, settings: &[(&str, &str)]) -> io::Result<()> {
        admin::alter_topic(self.addr, topic, settings)
    }

    /// Deletes a ringlog's topic.
    pub fn delete(&self, topic: &str) -> io::Result<()> {
        admin::delete_topic(self.addr, topic)
    }

    pub fn has_begun_uploads(&self) -> io::Result<bool> {
        admin::has_begun_uploads(self.addr)
    }

    /// The traffic with the object store of a server that was started here with `--metrics`.
    pub fn transfers(&self) -> io::Result<StoreTransfers> {
        let page = self.child.as_ref().and_then(|child| child.metrics);
        admin::transfers(page.ok_or_else(|| io::Error::other("the server has no metrics page"))?)
    }

    /// The range of offsets that a partition holds now.
    pub fn ends(&self, location: &PartitionAddr) -> io::Result<std::ops::Range<i64>> {
        match &location.log {
            PartitionRef::Kafka { topic, partition } => {
                kafka::offsets(location.addr, topic, *partition)
            }
            PartitionRef::Ringlog(handle) => admin::ends(location.addr, *handle),
        }
    }

    /// Describes a topic for the mixed load, whose consumers begin `behind` records before the end
    /// of each partition. With `None` the partitions count as empty.
    pub fn flow_topic(&self, all: &[PartitionAddr], behind: Option<i64>) -> io::Result<FlowTopic> {
        let partition = |location: &PartitionAddr| {
            let held = behind.map_or(Ok(0..0), |_| self.ends(location))?;
            let old = held.start.max(held.end - behind.unwrap_or(0))..held.end;
            let (addr, log) = (location.addr, location.log.clone());
            let (number, positions, requests) = Default::default();
            Ok(FlowPartition { addr, log, old, number, positions, requests })
        };
        let partitions = all.iter().map(partition).collect::<io::Result<_>>()?;
        Ok(FlowTopic { name: all[0].topic.clone(), partitions })
    }

    /// Finds a partition that an earlier server created in the same data directory.
    pub fn again(&self, location: &PartitionAddr) -> io::Result<PartitionAddr> {
        let log = PartitionRef::Ringlog(admin::handle(self.addr, &location.topic)?);
        Ok(PartitionAddr { addr: self.addr, log, topic: location.topic.clone() })
    }

    /// The server's process id, if it can be seen from here.
    pub fn pid(&self) -> Option<u32> {
        self.pid
    }

    /// True if the server runs on this machine, but its process cannot be seen because it belongs
    /// to another user or runs in a container.
    pub fn is_hidden(&self) -> bool {
        self.pid.is_none() && self.is_local()
    }

    pub fn is_kafka(&self) -> bool {
        self.kind == ServerKind::Kafka
    }

    pub fn is_local(&self) -> bool {
        listener::is_local(self.addr.socket().ip())
    }

    /// False if the server does not even accept a connection.
    pub fn is_alive(&self) -> bool {
        TcpStream::connect_timeout(&self.addr.socket(), ALIVE_WITHIN).is_ok()
    }

    pub fn cpu_time(&self) -> io::Result<ServerTime> {
        let Some(pid) = self.pid else { return Ok(ServerTime::default()) };
        let process = Some((sys::cpu_of(pid)? + stalls::mischarged_server_cpu()).as_secs_f64());
        Ok(ServerTime { process, shards: ThreadTime::of_shards(pid) })
    }

    pub fn counts(&self) -> io::Result<Option<CounterSnapshot>> {
        (self.kind == ServerKind::Ringlog).then(|| admin::counts(self.addr)).transpose()
    }

    /// One of the server's counters; 0 if it has none of this name.
    pub fn counter(&self, name: &str) -> io::Result<u64> {
        if self.kind == ServerKind::Ringlog { admin::counter(self.addr, name) } else { Ok(0) }
    }

    /// Returns a function that reads the server's counters, and may be called from any thread. It
    /// keeps its connection, so that no handshakes disturb the trial.
    pub fn samples<'d>(
        &self,
        device: &'d TestDevice,
    ) -> impl Fn() -> Option<CounterSample> + Sync + use<'d> {
        let stream = (self.kind == ServerKind::Ringlog).then(|| admin::connect(self.addr).ok());
        let stream = stream.flatten().map(Mutex::new);
        move || admin::sample(&mut *stream.as_ref()?.lock().ok()?, device).ok()
    }

    /// True for a ringlog that this run has started. Only its files can be dropped from the page
    /// cache.
    pub fn is_child(&self) -> bool {
        self.child.is_some() && self.kind == ServerKind::Ringlog
    }

    /// Stops a server that was started here, and deletes the topics created on any other.
    pub fn end(mut self) -> io::Result<()> {
        self.delete_topics()?;
        match self.kind {
            // The baseline has no orderly shutdown. It is killed when `self` is dropped.
            ServerKind::Loop => Ok(()),
            _ => self.child.take().map_or(Ok(()), ServerProcess::stop),
        }
    }

    /// Tries to delete every topic, even after a failure. The error names all that remain.
    fn delete_topics(&self) -> io::Result<()> {
        let mut left = Vec::new();
        for name in std::mem::take(&mut *self.made.borrow_mut()) {
            let deleted = match self.kind {
                ServerKind::Kafka => KafkaCluster { bootstrap: self.addr }.delete_topic(&name),
                _ => admin::delete_topic(self.addr, &name),
            };
            // A topic that was never created need not be deleted.
            let is_gone = |error: &io::Error| error.to_string().contains("no such topic");
            if let Some(error) = deleted.err().filter(|error| !is_gone(error)) {
                left.push(format!("{name} ({error})"));
            }
        }
        if !left.is_empty() {
            return Err(io::Error::other(format!(
                "topics left behind at {}: {}",
                self.addr,
                left.join(", ")
            )));
        }
        Ok(())
    }

    /// Kills a server that was started here with SIGKILL.
    pub fn kill(mut self) {
        self.child = None;
    }
}

impl Drop for ServerUnderTest {
    /// Deletes the topics even if the run failed.
    fn drop(&mut self) {
        if let Err(error) = self.delete_topics() {
            note!("ringlog-bench: {error}");
        }
    }
}

/// Starts the target's process, unless it runs already.
fn launch(
    target: &ServerSpec,
    data_dirs: &[PathBuf],
    cpu: Option<usize>,
) -> io::Result<(ServerKind, ServerAddr, Option<ServerProcess>)> {
    let running = |kind, name| {
        Ok((kind, ServerAddr::named(name, target.effective_security().load()?)?, None))
    };
    match target {
        ServerSpec { kafka: Some(name), .. } => running(ServerKind::Kafka, name),
        ServerSpec { server: Some(name), .. } => running(ServerKind::Ringlog, name),
        ServerSpec { tokio_uring: true, .. } => {
            if !target.security.is_off() {
                return Err(io::Error::other("the tokio-uring server has no TLS and no logins"));
            }
            sys::ring_available().map_err(|error| {
                let why = format!("io_uring cannot be used here: {error}");
                io::Error::new(io::ErrorKind::Unsupported, why)
            })?;
            std::fs::create_dir_all(&data_dirs[0])?;
            let child = ServerProcess::start_loop(&data_dirs[0].join("log"), cpu)?;
            Ok((ServerKind::Loop, child.addr.into(), Some(child)))
        }
        _ => {
            let OwnSecurity { server_args, credentials } = target.security.create(&data_dirs[0])?;
            let (flags, binary) = (&target.server_flags(), target.binary.as_deref());
            let setup = LaunchConfig { data_dirs, flags, args: &server_args, binary, cpu };
            let child = ServerProcess::start(&setup)?;
            Ok((ServerKind::Ringlog, ServerAddr::new(child.addr, credentials), Some(child)))
        }
    }
}

/// Copies an earlier server's calibration to the next one's data directory, so that both commit
/// their journals in the same way.
pub fn copy_calibration(from: &Path, to: &Path) {
    let Ok(bytes) = std::fs::read(from.join(CALIBRATION_FILE)) else { return };
    // If this fails, the next server calibrates by itself.
    let _ =
        std::fs::create_dir_all(to).and_then(|()| std::fs::write(to.join(CALIBRATION_FILE), bytes));
}

/// Makes a topic name that no other run has, not even a simultaneous one. Each deletes its topics.
fn unique(name: &str) -> String {
    let clock = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    format!("{name}-{}-{:08x}", clock.as_millis(), RandomState::new().hash_one(()) as u32)
}

/// The one process behind all brokers of a cluster. With several there is none, because the CPU
/// time of one would pass for that of the cluster.
fn only_process(brokers: &[ServerAddr]) -> Option<u32> {
    let (first, others) = brokers.split_first()?;
    let pid = listener::process_at(first.socket())?;
    others.iter().all(|other| listener::process_at(other.socket()) == Some(pid)).then_some(pid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reused_topic_has_one_endpoint_for_each_shard_or_leader() {
        let logs: [fn(u16) -> PartitionRef; 2] = [
            |index| PartitionRef::Ringlog(Handle(index.into())),
            |index| PartitionRef::Kafka { topic: "t".into(), partition: index.into() },
        ];
        for log in logs {
            let addr = |index: u16| ServerAddr::new(([127, 0, 0, 1], 1 + index % 2).into(), None);
            let location =
                |index| PartitionAddr { addr: addr(index), log: log(index), topic: "t".into() };
            let batches = crate::load::batches::of_one_record(10);
            let topic = BenchTopic::new((0..5).map(location).collect(), vec![], &batches).unwrap();
            let endpoints = topic.with(&batches).unwrap().endpoints;
            let endpoints: Vec<_> = endpoints
                .iter()
                .map(|endpoint| (endpoint.addr, endpoint.frames.partitions))
                .collect();
            assert_eq!(endpoints, [(addr(0), 3), (addr(1), 2)]);
        }
    }

    #[test]
    fn no_two_topics_share_a_name() {
        assert_ne!(unique("a"), unique("a"));
    }
}
