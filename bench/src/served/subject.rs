//! The server under test: a ringlog that the run starts, one that is already running, a Kafka
//! cluster, or the baseline on tokio-uring. All have one interface for topics, offsets and
//! counters.

use std::cell::RefCell;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use clap::Args;
use ringlog::types::Handle;
use serde::{Deserialize, Serialize};

use super::server::{self, Counts, Greeting, Server, Setup};
use crate::figures::slices::Look;
use crate::load::address::resolve;
use crate::load::batches::Batches;
use crate::load::fetch::Log;
use crate::load::kafka::{self, Cluster};
use crate::load::lane::{Door, by_address};
use crate::load::wire::{ANY_HANDLE, Frames};
use crate::machine::device::Device;
use crate::machine::listener;
use crate::sys;

/// The file with a server's calibration of this machine. A copy saves the next server the
/// calibration.
const MEASURED: &str = "ringlog-measured.toml";
const MEASURED_WITHIN: Duration = Duration::from_secs(20);
/// A server that accepts no connection within this time has crashed.
const ALIVE_WITHIN: Duration = Duration::from_secs(2);

// No doc comment: clap would show it as the help text of every command that takes these flags.
#[derive(Args, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Target {
    /// Flags for the ringlog server that is started, as for `ringlog serve`
    #[arg(long, value_name = "FLAGS", default_value = "", allow_hyphen_values = true)]
    pub flags: String,
    /// Measure a ringlog server that is already running, here or on another machine
    #[arg(long, value_name = "HOST:PORT", conflicts_with_all = ["flags", "kafka"])]
    pub server: Option<String>,
    /// Measure a Kafka broker that is already running
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "flags")]
    pub kafka: Option<String>,
    /// Measure a simple server on tokio-uring: write, group commit, ack
    #[arg(long, conflicts_with_all = ["flags", "server", "kafka"])]
    #[serde(default)]
    pub tokio_uring: bool,
    /// Start this build of `ringlog` instead of the server that comes with the benchmark
    #[arg(long, value_name = "FILE", conflicts_with_all = ["server", "kafka", "tokio_uring"])]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binary: Option<PathBuf>,
    /// Settings for the topic that the benchmark creates, such as "flush.policy=group"
    #[arg(long, value_name = "NAME=VALUE", value_delimiter = ',', value_parser = parse_setting)]
    #[serde(default)]
    pub topic_config: Vec<String>,
    /// ID of the process whose CPU time counts as the server's [default: the one on this machine
    /// that listens at the server's address]
    #[arg(long, env = "RINGLOG_BENCH_PID", hide_env_values = true)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid: Option<u32>,
}

fn parse_setting(text: &str) -> Result<String, String> {
    match text.split_once('=') {
        Some((name, _)) if !name.is_empty() => Ok(text.to_string()),
        _ => Err(format!("'{text}' does not have the form NAME=VALUE")),
    }
}

/// The value of flag `name` in server flags, written as `--name value` or `--name=value`.
pub fn flag_value<'a>(flags: &'a str, name: &str) -> Option<&'a str> {
    let words: Vec<&str> = flags.split_whitespace().collect();
    words.iter().enumerate().find_map(|(at, word)| match word.strip_prefix(name)? {
        "" => words.get(at + 1).copied(),
        rest => rest.strip_prefix('='),
    })
}

impl Target {
    /// True if the run starts the server, false if it runs already.
    pub fn is_ours(&self) -> bool {
        self.server.is_none() && self.kafka.is_none()
    }

    /// True if the server appends with `O_DIRECT`.
    pub fn is_direct(&self) -> bool {
        flag_value(&self.flags, "--io") == Some("direct")
    }

    /// Describes the server in a few words.
    pub fn describe(&self) -> String {
        let settings = self.topic_config.join(" ");
        match (&self.server, &self.kafka, &self.binary) {
            _ if self.tokio_uring => "tokio-uring: write, fdatasync for all that wait".to_string(),
            (Some(at), ..) => format!("ringlog at {at} {settings}").trim_end().to_string(),
            (_, Some(at), _) => format!("Kafka at {at}, acks=all, linger 0 {settings}"),
            (.., Some(binary)) => format!("{} {}", binary.display(), self.flags),
            _ => self.flags.clone(),
        }
    }

    /// The server's flags without the flush policy. That is set for each topic instead, so that
    /// policies can be compared on one running server.
    fn server_flags(&self) -> String {
        let mut words = self.flags.split_whitespace();
        let mut kept = Vec::new();
        while let Some(word) = words.next() {
            match word.strip_prefix("--flush") {
                Some("") => drop(words.next()),
                Some(rest) if rest.starts_with('=') => {}
                _ => kept.push(word),
            }
        }
        kept.join(" ")
    }

    /// The settings that concern the whole server. Targets that agree in them share a server.
    pub fn server(&self) -> Target {
        Target { flags: self.server_flags(), topic_config: Vec::new(), ..self.clone() }
    }

    /// Settings of each topic that is created for this target.
    fn topic_settings(&self) -> Vec<(String, String)> {
        let policy = flag_value(&self.flags, "--flush");
        let policy = policy.map(|policy| ("flush.policy".to_string(), policy.to_string()));
        let given = self.topic_config.iter().filter_map(|one| one.split_once('='));
        policy.into_iter().chain(given.map(|(name, value)| (name.into(), value.into()))).collect()
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Speaks {
    Ringlog,
    Kafka,
    /// The baseline on tokio-uring, which understands only ringlog's produce frames.
    Loop,
}

/// A partition, and the address of its shard or leader.
#[derive(Clone, Debug)]
pub struct Place {
    pub addr: SocketAddr,
    pub log: Log,
    topic: String,
}

impl Place {
    /// Frames that append to this partition.
    pub fn frames(&self, batches: &Batches) -> Arc<Frames> {
        Arc::new(match &self.log {
            Log::Ringlog(handle) => Frames::new(&[*handle], batches),
            Log::Kafka { topic, partition } => kafka::frames(topic, &[*partition], batches),
        })
    }
}

/// A topic that was created for this run.
pub struct Topic {
    /// One endpoint for each shard or broker with partitions of the topic. The first serves
    /// partition 0.
    pub doors: Vec<Door>,
    pub places: Vec<Place>,
    /// The directory of its first partition, if this process can see it.
    pub folder: Option<PathBuf>,
}

impl Topic {
    fn new(places: Vec<Place>, folder: Option<PathBuf>, batches: &Batches) -> io::Result<Topic> {
        let handle = |place: &Place| match place.log {
            Log::Ringlog(handle) => Some((place.addr, handle)),
            Log::Kafka { .. } => None,
        };
        let door = |(addr, handles): (SocketAddr, Vec<Handle>)| Door {
            addr,
            frames: Arc::new(Frames::new(&handles, batches)),
        };
        let doors = match places.first().map(|place| &place.log) {
            Some(Log::Kafka { topic, .. }) => {
                let leaders: Vec<_> = places.iter().map(|place| place.addr).collect();
                kafka::doors(topic, &leaders, batches)?
            }
            Some(Log::Ringlog(_)) => {
                by_address(places.iter().filter_map(handle)).into_iter().map(door).collect()
            }
            None => return Err(io::Error::other("the server created a topic without partitions")),
        };
        Ok(Topic { doors, places, folder })
    }

    /// The name of the topic and an address of its server, where that is known.
    pub fn name(&self) -> Option<(SocketAddr, &str)> {
        self.places.first().map(|place| (place.addr, place.topic.as_str()))
    }

    /// The same topic, with frames of other batches.
    pub fn with(self, batches: &Batches) -> io::Result<Topic> {
        Topic::new(self.places, self.folder, batches)
    }
}

/// Topic names to try per shard, until one starts on the first shard. After that any shard is
/// accepted.
const PLACES_TRIED: usize = 8;

/// A running server under test.
pub struct Subject {
    pub greeting: Greeting,
    addr: SocketAddr,
    speaks: Speaks,
    pid: Option<u32>,
    child: Option<Server>,
    data_dir: Option<PathBuf>,
    /// Topics created on a server that outlives the run. They are deleted at its end.
    made: RefCell<Vec<String>>,
}

impl Subject {
    /// Starts the server, or finds the one that runs already. `data_dir` and `cpu` are only for a
    /// server that is started.
    pub fn start(target: &Target, data_dir: &Path, cpu: Option<usize>) -> io::Result<Subject> {
        let (speaks, child) = match target {
            Target { kafka: Some(_), .. } => (Speaks::Kafka, None),
            Target { server: Some(_), .. } => (Speaks::Ringlog, None),
            Target { tokio_uring: true, .. } => {
                sys::ring_available().map_err(|error| {
                    let why = format!("io_uring cannot be used here: {error}");
                    io::Error::new(io::ErrorKind::Unsupported, why)
                })?;
                std::fs::create_dir_all(data_dir)?;
                (Speaks::Loop, Some(Server::start_loop(&data_dir.join("log"), cpu)?))
            }
            _ => {
                let (flags, binary) = (target.server_flags(), target.binary.as_deref());
                let setup = Setup { data_dir, flags: &flags, binary, cpu };
                (Speaks::Ringlog, Some(Server::start(&setup)?))
            }
        };
        let addr = match (target.server.as_ref().or(target.kafka.as_ref()), &child) {
            (Some(at), _) => resolve(at)?,
            (None, Some(child)) => child.addr,
            (None, None) => return Err(io::Error::other("no server was named or started")),
        };
        let named = |engine: &str| Greeting {
            engine: engine.to_string(),
            server: String::new(),
            shards: vec![addr],
        };
        let greeting = match speaks {
            Speaks::Ringlog => server::greet(addr).map_err(|error| {
                io::Error::new(error.kind(), format!("ringlog at {addr}: {error}"))
            })?,
            Speaks::Kafka => named("kafka"),
            Speaks::Loop => named("tokio-uring"),
        };
        let pid = child.as_ref().map(Server::pid).or(target.pid);
        let pid = match (pid, speaks) {
            (Some(pid), _) => Some(pid),
            (None, Speaks::Kafka) => only_process(&Cluster { bootstrap: addr }.brokers()?),
            (None, _) => listener::process_at(addr),
        };
        let data_dir = child.as_ref().map(|_| data_dir.to_path_buf());
        let made = RefCell::default();
        Ok(Subject { greeting, addr, speaks, pid, child, data_dir, made })
    }

    pub fn topic(
        &self,
        target: &Target,
        name: &str,
        partitions: u32,
        batches: &Batches,
    ) -> io::Result<Topic> {
        self.topic_with(target, (name, partitions), batches, &[])
    }

    /// Like [`Self::topic`], with more settings.
    pub fn topic_with(
        &self,
        target: &Target,
        (name, partitions): (&str, u32),
        batches: &Batches,
        more: &[(&str, &str)],
    ) -> io::Result<Topic> {
        let settings = target.topic_settings();
        let own = settings.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let settings: Vec<(&str, &str)> = own.chain(more.iter().copied()).collect();
        match self.speaks {
            Speaks::Ringlog => self.ringlog_topic(name, partitions, &settings, batches),
            Speaks::Kafka => {
                let name = unique(name);
                // The name is recorded first, because creating the topic may fail halfway.
                self.made.borrow_mut().push(name.clone());
                let cluster = Cluster { bootstrap: self.addr };
                let leaders = cluster.create_topic(&name, partitions, &settings)?;
                let place = |(addr, partition)| {
                    let log = Log::Kafka { topic: name.clone(), partition };
                    Place { addr, log, topic: name.clone() }
                };
                Topic::new(leaders.into_iter().zip(0..).map(place).collect(), None, batches)
            }
            Speaks::Loop if partitions == 1 => {
                let log = Log::Ringlog(ANY_HANDLE);
                let place = Place { addr: self.addr, log, topic: name.to_string() };
                Topic::new(vec![place], None, batches)
            }
            Speaks::Loop => Err(io::Error::other("the tokio-uring server has only one partition")),
        }
    }

    fn ringlog_topic(
        &self,
        name: &str,
        partitions: u32,
        settings: &[(&str, &str)],
        batches: &Batches,
    ) -> io::Result<Topic> {
        let (name, placed) = self.begin_on_first_shard(name, partitions, settings)?;
        let shards = &self.greeting.shards;
        let shard = |at: usize| shards.get(at).copied().unwrap_or(self.addr);
        let place = |(handle, at): &(_, usize)| {
            let log = Log::Ringlog(*handle);
            Place { addr: shard(*at), log, topic: name.clone() }
        };
        let folder = self.data_dir.as_ref().map(|dir| dir.join(format!("{name}-0")));
        Topic::new(placed.iter().map(place).collect(), folder, batches)
    }

    /// A topic's name decides the shard of its first partition. Two servers get the same load only
    /// if that shard is the same, so names are tried until one starts on the first shard.
    fn begin_on_first_shard(
        &self,
        base: &str,
        partitions: u32,
        settings: &[(&str, &str)],
    ) -> io::Result<(String, Vec<(Handle, usize)>)> {
        let mut left = PLACES_TRIED * self.greeting.shards.len();
        loop {
            let name = unique(base);
            if self.child.is_none() {
                self.made.borrow_mut().push(name.clone());
            }
            let placed = server::create_topic(self.addr, &name, partitions, settings)?;
            left = left.saturating_sub(1);
            if left == 0 || placed.first().is_none_or(|(_, shard)| *shard == 0) {
                return Ok((name, placed));
            }
            server::delete_topic(self.addr, &name)?;
            self.made.borrow_mut().retain(|other| *other != name);
        }
    }

    /// The range of offsets that a partition holds now.
    pub fn ends(&self, place: &Place) -> io::Result<std::ops::Range<i64>> {
        match &place.log {
            Log::Kafka { topic, partition } => kafka::offsets(place.addr, topic, *partition),
            Log::Ringlog(_) => {
                server::ends(place.addr, &place.topic).map(|ends| ends.start..ends.end)
            }
        }
    }

    /// Finds a partition that an earlier server created in the same data directory.
    pub fn again(&self, place: &Place) -> io::Result<Place> {
        let log = Log::Ringlog(server::handle(self.addr, &place.topic)?);
        Ok(Place { addr: self.addr, log, topic: place.topic.clone() })
    }

    /// The server's process id, if it can be seen from here.
    pub fn pid(&self) -> Option<u32> {
        self.pid
    }

    /// True if the server runs on this machine, but its process cannot be seen because it belongs
    /// to another user or runs in a container.
    pub fn is_hidden(&self) -> bool {
        self.pid.is_none() && self.is_here()
    }

    pub fn is_kafka(&self) -> bool {
        self.speaks == Speaks::Kafka
    }

    /// True if the server runs on this machine.
    pub fn is_here(&self) -> bool {
        listener::is_here(self.addr.ip())
    }

    /// False if the server does not even accept a connection.
    pub fn is_alive(&self) -> bool {
        TcpStream::connect_timeout(&self.addr, ALIVE_WITHIN).is_ok()
    }

    /// CPU seconds of the whole process so far; `None` if the process cannot be seen.
    pub fn cpu_seconds(&self) -> io::Result<Option<f64>> {
        self.pid.map(|pid| sys::cpu_of(pid).map(|cpu| cpu.as_secs_f64())).transpose()
    }

    pub fn counts(&self) -> io::Result<Option<Counts>> {
        match self.speaks {
            Speaks::Ringlog => server::counts(self.addr).map(Some),
            Speaks::Kafka | Speaks::Loop => Ok(None),
        }
    }

    /// One of the server's counters; 0 if it has none of this name.
    pub fn counter(&self, name: &str) -> io::Result<u64> {
        match self.speaks {
            Speaks::Ringlog => server::counter(self.addr, name),
            Speaks::Kafka | Speaks::Loop => Ok(0),
        }
    }

    /// Returns a function that reads the server's counters, and may be called from any thread.
    pub fn looks<'d>(&self, device: &'d Device) -> impl Fn() -> Option<Look> + Sync + use<'d> {
        let (addr, speaks) = (self.addr, self.speaks);
        move || match speaks {
            Speaks::Ringlog => server::look(addr, device).ok(),
            Speaks::Kafka | Speaks::Loop => None,
        }
    }

    /// True for a ringlog that this run has started. Only its files can be dropped from the page
    /// cache.
    pub fn is_child(&self) -> bool {
        self.child.is_some() && self.speaks == Speaks::Ringlog
    }

    /// Stops a server that was started here, and deletes the topics created on any other.
    pub fn end(mut self) -> io::Result<()> {
        self.delete_topics()?;
        match self.speaks {
            // The baseline has no orderly shutdown. It is killed when `self` is dropped.
            Speaks::Loop => Ok(()),
            _ => self.child.take().map_or(Ok(()), Server::stop),
        }
    }

    /// Tries to delete every topic, even after a failure. The error names all that remain.
    fn delete_topics(&self) -> io::Result<()> {
        let mut left = Vec::new();
        for name in std::mem::take(&mut *self.made.borrow_mut()) {
            let deleted = match self.speaks {
                Speaks::Kafka => Cluster { bootstrap: self.addr }.delete_topic(&name),
                _ => server::delete_topic(self.addr, &name),
            };
            // A topic that was never created need not be deleted.
            let is_gone = |error: &io::Error| error.to_string().contains("no such topic");
            if let Some(error) = deleted.err().filter(|error| !is_gone(error)) {
                left.push(format!("{name} ({error})"));
            }
        }
        match left.is_empty() {
            true => Ok(()),
            false => Err(io::Error::other(format!(
                "topics left behind at {}: {}",
                self.addr,
                left.join(", ")
            ))),
        }
    }

    /// Kills a server that was started here with SIGKILL.
    pub fn kill(mut self) {
        self.child.take().into_iter().for_each(Server::kill);
    }
}

impl Drop for Subject {
    /// Deletes the topics even if the run failed.
    fn drop(&mut self) {
        if let Err(error) = self.delete_topics() {
            remark!("ringlog-bench: {error}");
        }
    }
}

/// Copies an earlier server's calibration to the next one's data directory, so that it does not
/// calibrate during a trial. The line `again`, which requests a repeat after a disturbed
/// calibration, is omitted.
pub fn hand_on(from: &Path, to: &Path) {
    let Ok(text) = std::fs::read_to_string(from.join(MEASURED)) else { return };
    let lines = text.lines().filter(|line| !line.starts_with("again = "));
    let text: String = lines.flat_map(|line| [line, "\n"]).collect();
    // If this fails, the next server calibrates by itself.
    let _ = std::fs::create_dir_all(to).and_then(|()| std::fs::write(to.join(MEASURED), text));
}

/// Waits for a new server's background calibration. If its file does not appear within
/// [`MEASURED_WITHIN`], there was nothing to calibrate.
pub fn await_measured(folder: &Path) {
    let deadline = Instant::now() + MEASURED_WITHIN;
    while !folder.join(MEASURED).exists() && Instant::now() < deadline && !sys::stopped() {
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Makes a topic name that is unique across runs.
fn unique(name: &str) -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let clock = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    format!("{name}-{}-{}", clock.as_millis(), COUNT.fetch_add(1, Ordering::Relaxed))
}

/// The one process behind all brokers of a cluster. With several there is none, because the CPU
/// time of one would pass for that of the cluster.
fn only_process(brokers: &[SocketAddr]) -> Option<u32> {
    let (first, others) = brokers.split_first()?;
    let pid = listener::process_at(*first)?;
    others.iter().all(|other| listener::process_at(*other) == Some(pid)).then_some(pid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flush_policy_is_the_topics_and_the_rest_the_servers() {
        let target = |flags: &str| Target { flags: flags.into(), ..Target::default() };
        let one = target("--io direct --flush group:50us --flush-method auto");
        assert_eq!(one.server_flags(), "--io direct --flush-method auto");
        assert_eq!(one.topic_settings(), [("flush.policy".to_string(), "group:50us".to_string())]);
        assert_eq!(target("--flush=os").server_flags(), "");
        assert_eq!(target("--io direct").topic_settings(), []);
        assert!(one.is_direct() && !target("--io=buffered").is_direct());
    }

    #[test]
    fn a_reused_topic_has_one_door_for_each_shard_or_leader() {
        let logs: [fn(u16) -> Log; 2] = [
            |index| Log::Ringlog(Handle(index.into())),
            |index| Log::Kafka { topic: "t".into(), partition: index.into() },
        ];
        for log in logs {
            let addr = |index: u16| SocketAddr::from(([127, 0, 0, 1], 1 + index % 2));
            let place = |index| Place { addr: addr(index), log: log(index), topic: "t".into() };
            let batches = crate::load::batches::of_one_record(10);
            let topic = Topic::new((0..5).map(place).collect(), None, &batches).unwrap();
            let doors = topic.with(&batches).unwrap().doors;
            let doors: Vec<_> =
                doors.iter().map(|door| (door.addr, door.frames.partitions)).collect();
            assert_eq!(doors, [(addr(0), 3), (addr(1), 2)]);
        }
    }

    #[test]
    fn no_two_topics_share_a_name() {
        assert_ne!(unique("a"), unique("a"));
    }
}
