//! The settings of the server: first as the user gave them ([`Flags`]), then checked and complete
//! ([`Config`]). A flag wins over its environment variable, the variable over the settings file,
//! and the file over the default.

mod file;
mod kafka;
mod sample;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::ValueEnum;
use serde::Serialize;

pub use super::choices::busy_poll::BusyPollFlag;
pub use super::choices::fetch_path::FetchPathFlag;
use super::choices::flush_method::FlushMethodFlag;
use super::choices::page_cache::IoFlag;
use super::choices::prealloc::PreallocFlag;
pub use super::choices::write_path::WritePathFlag;
use super::storage::Storage;
use super::topic_config::{Defaults, canonical};
use super::units::{Size, Span};
use crate::log::LogConfig;
use crate::policy::flush::FlushPolicy;

pub use file::Sources;
pub use kafka::KafkaConfig;
pub use sample::sample;

pub const DEFAULT_LISTEN: &str = "127.0.0.1:7440";

/// The engine that carries out I/O operations.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EngineFlag {
    /// io_uring if it works here, else plain system calls and a warning
    Auto,
    /// io_uring; the server does not start if it cannot use it
    Uring,
    /// Plain system calls
    Syscall,
}

/// The treatment of pages that fetches of old records bring into the page cache.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ColdReadsFlag {
    /// Keep them there, and read ahead
    Cached,
    /// Drop them again, so that they push out nothing that others read (needs Linux 6.14)
    Dontcache,
}

/// The depth to which clients' record batches are checked before they are stored.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ValidateFlag {
    /// Check header, checksum and every record, as Kafka does; compressed batches are decompressed
    Deep,
    /// Check the same, but of compressed batches only header and checksum
    Records,
}

macro_rules! flags {
    ($($(#[$meta:meta])+ $name:ident: $kind:ty, $env:literal [$($extra:tt)*];)+) => {
        /// The server's settings as the user gave them. Each may come from its flag, its
        /// `RINGLOG_*` variable, or the TOML file that `--config` names. The first of these that
        /// has a value wins.
        #[derive(clap::Args, Clone, Debug, Default)]
        pub struct Flags {
            $($(#[$meta])+
            #[arg(long, env = $env, hide_env = true, $($extra)*)]
            pub $name: Option<$kind>,)+
        }

        impl Flags {
            /// Takes each value from `self`, or from `below` if it is not set here.
            fn or_whole(self, below: Flags) -> Flags {
                Flags { $($name: self.$name.or(below.$name),)+ }
            }

            /// Returns true if the setting with this name in the settings file has a value here.
            fn has(&self, key: &str) -> bool {
                let mut topics = self.topic_default.iter().flatten();
                match key.replace('-', "_").as_str() {
                    $(stringify!($name) => self.$name.is_some(),)+
                    _ => topics.any(|one| one.0 == key),
                }
            }
        }
    };
}

flags! {
    /// Directory for the partitions, created if missing. May be repeated, or a list with commas:
    /// new partitions are then spread over all of them, and the first one also keeps the list of
    /// topics
    data_dir: Vec<PathBuf>, "RINGLOG_DATA_DIR" [value_name = "DIR", value_delimiter = ','];
    /// Address of the first shard; shard i listens on port + i. With port 0, each shard takes a
    /// free port [default: 127.0.0.1:7440]
    listen: SocketAddr, "RINGLOG_LISTEN" [value_name = "IP:PORT"];
    /// Host name that clients are told to connect to; without it they keep the one they used
    advertise: String, "RINGLOG_ADVERTISE" [value_name = "HOST"];
    /// Also serve Kafka's clients, the first shard at this address and shard i on port + i. With
    /// port 0, each shard takes a free port [default: off]
    kafka: String, "RINGLOG_KAFKA" [value_name = "HOST:PORT"];
    /// Address that Kafka's clients are told for the first shard, as it is seen from outside a
    /// container or NAT [default: the host of --advertise, or the address that a client dialled]
    kafka_advertise: String, "RINGLOG_KAFKA_ADVERTISE" [value_name = "HOST[:PORT]"];
    /// Partitions of a topic that a Kafka client creates without naming a number [default: 1]
    kafka_partitions: u32, "RINGLOG_KAFKA_PARTITIONS" [value_name = "N"];
    /// Create a topic when a Kafka client uses one that does not exist [default: true]
    kafka_auto_create: bool, "RINGLOG_KAFKA_AUTO_CREATE"
        [num_args = 0..=1, default_missing_value = "true"];
    /// Forget the offsets of a consumer group that had no members for this long [default: 7days]
    group_retention: Span, "RINGLOG_GROUP_RETENTION" [value_name = "TIME"];
    /// Time that a group without members waits for further ones when one joins, so that consumers
    /// who start together need only one rebalance [default: 0s]
    group_join_delay: Span, "RINGLOG_GROUP_JOIN_DELAY" [value_name = "TIME"];
    /// Serve metrics for Prometheus at http://HOST:PORT/metrics; port 0 takes a free port [default:
    /// off]
    metrics: String, "RINGLOG_METRICS" [value_name = "HOST:PORT"];
    /// Number of shards; each is a thread with its own core and port [default: one for each core,
    /// at most 64]
    shards: u16, "RINGLOG_SHARDS" [value_name = "N"];
    /// Cores for the shards, in order, such as 0,2 [default: all that are allowed]
    cores: String, "RINGLOG_CORES" [value_name = "LIST"];
    /// Engine for all I/O [default: auto]
    engine: EngineFlag, "RINGLOG_ENGINE" [];
    /// Flush policy of topics that do not set one: os, interval:10ms, bytes:1MiB, records:1000,
    /// each, group, group:50us or dsync [default: group]
    flush: FlushPolicy, "RINGLOG_FLUSH" [value_name = "POLICY"];
    /// Method for writing appends to the disk [default: buffered]
    io: IoFlag, "RINGLOG_IO" [];
    /// Space that is prepared ahead of the records, so that durable appends need not change the
    /// file's size or blocks [default: auto]
    prealloc: PreallocFlag, "RINGLOG_PREALLOC" [];
    /// Method for making writes durable [default: auto]
    flush_method: FlushMethodFlag, "RINGLOG_FLUSH_METHOD" [];
    /// Method for sending fetched records [default: auto]
    fetch_path: FetchPathFlag, "RINGLOG_FETCH_PATH" [];
    /// Treatment of old records that a fetch has brought into the page cache [default: cached]
    cold_reads: ColdReadsFlag, "RINGLOG_COLD_READS" [];
    /// Measure this machine again for the `auto` settings, instead of using remembered figures
    recalibrate: bool, "RINGLOG_RECALIBRATE"
        [num_args = 0..=1, default_missing_value = "true"];
    /// Method for buffered writes when the engine is io_uring [default: auto]
    write_path: WritePathFlag, "RINGLOG_WRITE_PATH" [];
    /// Look for a lone client's next request for a moment before sleeping; this makes its requests
    /// faster and takes more processor time [default: auto]
    busy_poll: BusyPollFlag, "RINGLOG_BUSY_POLL" [];
    /// Checks on clients' record batches before they are stored [default: deep]
    validate: ValidateFlag, "RINGLOG_VALIDATE" [];
    /// Largest request, without its length prefix [default: 8MiB]
    frame_max: Size, "RINGLOG_FRAME_MAX" [value_name = "SIZE"];
    /// Most bytes that one fetch returns [default: 8MiB]
    fetch_max: Size, "RINGLOG_FETCH_MAX" [value_name = "SIZE"];
    /// Requests of one connection that may wait for an answer at the same time [default: 256]
    in_flight_max: u32, "RINGLOG_IN_FLIGHT_MAX" [value_name = "N"];
    /// Connections that each shard accepts; any more are closed at once. The limit on open files
    /// (`ulimit -n`) may allow fewer [default: 8192]
    connections_max: u32, "RINGLOG_CONNECTIONS_MAX" [value_name = "N"];
    /// Memory of each shard for requests, writes and replies [default: 256MiB]
    shard_memory: Size, "RINGLOG_SHARD_MEMORY" [value_name = "SIZE"];
    /// Most partitions that the whole server can have [default: 65536]
    partitions_max: u32, "RINGLOG_PARTITIONS_MAX" [value_name = "N"];
    /// Segment size of topics that do not set one [default: 1GiB]
    segment_bytes: Size, "RINGLOG_SEGMENT_BYTES" [value_name = "SIZE"];
    /// Space in each partition's directory for damaged log ends, which recovery cuts off and keeps.
    /// When it is used up, nothing more is cut and the partition is read-only [default: 8GiB]
    cut_bytes_max: Size, "RINGLOG_CUT_BYTES_MAX" [value_name = "SIZE"];
    /// Default for a setting of topics, such as retention.ms=-1 to keep records for ever (without
    /// it they are deleted after 7 days, as in Kafka). May be repeated, and is the table
    /// [topic-defaults] in the settings file
    topic_default: Vec<TopicDefault>, "RINGLOG_TOPIC_DEFAULT"
        [value_name = "KEY=VALUE", value_delimiter = ';'];
    /// Time between checkpoints; after a crash, recovery begins at the last one [default: 60s]
    checkpoint_interval: Span, "RINGLOG_CHECKPOINT_INTERVAL" [value_name = "TIME"];
    /// Time between checks for segments that retention no longer keeps; after a start, the first
    /// check may come up to 30 s later than that [default: 5m]
    retention_check_interval: Span, "RINGLOG_RETENTION_CHECK_INTERVAL" [value_name = "TIME"];
    /// Time between looks for logs to compact (cleanup.policy=compact) [default: 15s]
    compaction_interval: Span, "RINGLOG_COMPACTION_INTERVAL" [value_name = "TIME"];
    /// Memory for the keys of a log that is compacted; if they need more, it takes more passes
    /// [default: 128MiB]
    compaction_memory: Size, "RINGLOG_COMPACTION_MEMORY" [value_name = "SIZE"];
    /// Bytes that compaction reads and writes in a second at most [default: 64MiB]
    compaction_rate: Size, "RINGLOG_COMPACTION_RATE" [value_name = "SIZE"];
    /// Forget a producer that was silent for this long; its next batch is then accepted with any
    /// sequence number [default: 1day]
    producer_expiration: Span, "RINGLOG_PRODUCER_EXPIRATION" [value_name = "TIME"];
    /// Time between checks for silent producers [default: 10min]
    producer_check_interval: Span, "RINGLOG_PRODUCER_CHECK_INTERVAL" [value_name = "TIME"];
    /// Longest time that a stop waits for connections before it cuts them [default: 10s]
    stop_timeout: Span, "RINGLOG_STOP_TIMEOUT" [value_name = "TIME"];
    /// Start even if the file system cannot lock files; a second server on the same directory would
    /// then destroy the data
    allow_unlocked: bool, "RINGLOG_ALLOW_UNLOCKED"
        [num_args = 0..=1, default_missing_value = "true"];
}

impl Flags {
    /// Fills in settings that are missing here from `below`. Topic defaults are filled in one by
    /// one.
    pub fn or(mut self, mut below: Flags) -> Flags {
        if let Some(own) = &mut self.topic_default {
            let more = below.topic_default.take().unwrap_or_default();
            let missing = |one: &TopicDefault| !own.iter().any(|known| known.0 == one.0);
            let missing: Vec<_> = more.into_iter().filter(missing).collect();
            own.extend(missing);
        }
        self.or_whole(below)
    }
}

/// The default for one setting of topics: its name and its value as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicDefault(pub String, pub String);

impl FromStr for TopicDefault {
    type Err = String;

    fn from_str(text: &str) -> Result<TopicDefault, String> {
        match text.split_once('=') {
            Some((key, value)) if !key.trim().is_empty() => {
                Ok(TopicDefault(key.trim().to_string(), value.trim().to_string()))
            }
            _ => Err("write KEY=VALUE, for example retention.ms=1day".to_string()),
        }
    }
}

/// The settings in force: each has a value, and each value is within its bounds. Serialized, the
/// settings have the names that they have in a settings file.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Config {
    /// At least one directory, and none of them twice.
    #[serde(rename = "data-dir")]
    pub data_dirs: Vec<PathBuf>,
    pub listen: SocketAddr,
    pub advertise: Option<String>,
    #[serde(flatten)]
    pub kafka: KafkaConfig,
    pub metrics: Option<String>,
    pub shards: u16,
    #[serde(serialize_with = "as_list")]
    pub cores: Vec<usize>,
    pub engine: EngineFlag,
    #[serde(serialize_with = "as_text")]
    pub flush: FlushPolicy,
    pub io: IoFlag,
    pub prealloc: PreallocFlag,
    pub flush_method: FlushMethodFlag,
    /// The way of writing that follows from the three settings above. It is known only after the
    /// data directories were examined.
    #[serde(skip)]
    pub storage: Storage,
    pub fetch_path: FetchPathFlag,
    pub cold_reads: ColdReadsFlag,
    pub recalibrate: bool,
    pub write_path: WritePathFlag,
    pub busy_poll: BusyPollFlag,
    pub validate: ValidateFlag,
    #[serde(rename = "frame-max", serialize_with = "as_size")]
    pub frame_bytes_max: usize,
    #[serde(rename = "fetch-max", serialize_with = "as_size")]
    pub fetch_bytes_max: usize,
    pub in_flight_max: usize,
    pub connections_max: usize,
    #[serde(rename = "shard-memory", serialize_with = "as_size")]
    pub shard_memory_bytes: usize,
    pub partitions_max: usize,
    #[serde(serialize_with = "as_size")]
    pub cut_bytes_max: u64,
    /// Values for topics that do not set these themselves, by the names of topic settings. The
    /// values of --flush and --segment-bytes are among them.
    pub topic_defaults: BTreeMap<String, String>,
    #[serde(serialize_with = "as_span")]
    pub checkpoint_interval: Duration,
    /// Kafka's `log.retention.check.interval.ms`.
    #[serde(serialize_with = "as_span")]
    pub retention_check_interval: Duration,
    /// Kafka's `log.cleaner.backoff.ms`, `log.cleaner.dedupe.buffer.size` and
    /// `log.cleaner.io.max.bytes.per.second`.
    #[serde(serialize_with = "as_span")]
    pub compaction_interval: Duration,
    #[serde(rename = "compaction-memory", serialize_with = "as_size")]
    pub compaction_memory_bytes: usize,
    #[serde(rename = "compaction-rate", serialize_with = "as_size")]
    pub compaction_rate_bytes: u64,
    #[serde(serialize_with = "as_span")]
    pub producer_expiration: Duration,
    #[serde(serialize_with = "as_span")]
    pub producer_check_interval: Duration,
    #[serde(serialize_with = "as_span")]
    pub stop_timeout: Duration,
    pub allow_unlocked: bool,
}

fn as_text<T: std::fmt::Display, S: serde::Serializer>(v: &T, s: S) -> Result<S::Ok, S::Error> {
    s.collect_str(v)
}

fn as_size<T, S>(bytes: &T, s: S) -> Result<S::Ok, S::Error>
where
    T: Copy + TryInto<u64>,
    S: serde::Serializer,
{
    s.collect_str(&Size((*bytes).try_into().unwrap_or(u64::MAX)))
}

fn as_list<S: serde::Serializer>(cores: &[usize], s: S) -> Result<S::Ok, S::Error> {
    let cores: Vec<String> = cores.iter().map(usize::to_string).collect();
    s.collect_str(&cores.join(","))
}

fn as_span<S: serde::Serializer>(v: &Duration, s: S) -> Result<S::Ok, S::Error> {
    s.collect_str(&Span(*v))
}

/// An error in a setting: which setting it is, why it cannot be used, and what would be accepted.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum ConfigError {
    #[error("--{name}: {given} is outside {bounds}")]
    OutOfBounds { name: &'static str, given: String, bounds: String },
    #[error("--data-dir is needed: name the directory that holds the partitions")]
    NoDataDir,
    #[error("--data-dir {} is named twice", dir.display())]
    DataDirTwice { dir: PathBuf },
    #[error("--cores {given:?}: {why}; choose from {allowed:?}, written like 0,1")]
    Cores { given: String, why: String, allowed: Vec<usize> },
    #[error("--metrics {0:?}: write HOST:PORT, for example 127.0.0.1:9440")]
    Metrics(String),
    #[error("--{name} {given:?}: {why}")]
    Address { name: &'static str, given: String, why: String },
    #[error("--topic-default: {0}")]
    TopicDefault(String),
    /// All mistakes in a settings file, one on each line.
    #[error("{0}")]
    File(String),
    #[error("--shard-memory {given} is below {least}, which is twice --frame-max plus --fetch-max")]
    Memory { given: Size, least: Size },
}

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;
/// The default of `--partitions-max`.
const PARTITIONS_MAX: u32 = 65536;
/// Largest frame that the protocol allows, in bytes.
const FRAME_MAX: u64 = 256 * MIB;

fn bounded(
    name: &'static str,
    given: Option<Size>,
    default: u64,
    bounds: (u64, u64),
) -> Result<u64, ConfigError> {
    let value = given.map_or(default, |size| size.0);
    if (bounds.0..=bounds.1).contains(&value) {
        return Ok(value);
    }
    let (low, high) = (Size(bounds.0), Size(bounds.1));
    let bounds = format!("{low} to {high}");
    Err(ConfigError::OutOfBounds { name, given: Size(value).to_string(), bounds })
}

fn counted(
    name: &'static str,
    given: Option<u32>,
    default: u32,
    bounds: (u32, u32),
) -> Result<usize, ConfigError> {
    let value = given.unwrap_or(default);
    if (bounds.0..=bounds.1).contains(&value) {
        return Ok(value as usize);
    }
    let bounds = format!("{} to {}", bounds.0, bounds.1);
    Err(ConfigError::OutOfBounds { name, given: value.to_string(), bounds })
}

fn resolve_data_dirs(given: Vec<PathBuf>) -> Result<Vec<PathBuf>, ConfigError> {
    let given: Vec<PathBuf> = given.into_iter().filter(|dir| !dir.as_os_str().is_empty()).collect();
    if given.is_empty() {
        return Err(ConfigError::NoDataDir);
    }
    for (at, dir) in given.iter().enumerate() {
        if given[..at].contains(dir) {
            return Err(ConfigError::DataDirTwice { dir: dir.clone() });
        }
    }
    Ok(given)
}

fn resolve_metrics(given: Option<String>) -> Result<Option<String>, ConfigError> {
    let is_address = |text: &str| match text.rsplit_once(':') {
        Some((host, port)) => !host.is_empty() && port.parse::<u16>().is_ok(),
        None => false,
    };
    match given.filter(|text| !text.is_empty()) {
        Some(text) if !is_address(&text) => Err(ConfigError::Metrics(text)),
        given => Ok(given),
    }
}

const DAY: Duration = Duration::from_secs(24 * 3600);

/// Checks a time that Kafka counts in whole milliseconds: at least 1 ms, at most 100 years.
fn at_least_ms(
    name: &'static str,
    given: Option<Span>,
    default: Duration,
) -> Result<Duration, ConfigError> {
    let value = given.map_or(default, |span| span.0);
    let most = DAY * 36_500;
    if (Duration::from_millis(1)..=most).contains(&value) {
        return Ok(value);
    }
    let bounds = format!("1ms to {}", Span(most));
    Err(ConfigError::OutOfBounds { name, given: Span(value).to_string(), bounds })
}

fn resolve_cores(
    given: Option<&str>,
    shards: Option<u16>,
    allowed: &[usize],
) -> Result<Vec<usize>, ConfigError> {
    let fault = |why: String| ConfigError::Cores {
        given: given.unwrap_or_default().to_string(),
        why,
        allowed: allowed.to_vec(),
    };
    let cores = match given {
        None => allowed.to_vec(),
        Some(list) => list
            .split(',')
            .map(|core| core.trim().parse().map_err(|_| fault(format!("{core:?} is not a number"))))
            .collect::<Result<Vec<usize>, _>>()?,
    };
    if let Some(core) = cores.iter().find(|core| !allowed.contains(core)) {
        return Err(fault(format!("core {core} is not allowed for this process")));
    }
    if cores.is_empty() {
        return Err(fault("no core is named".to_string()));
    }
    let shards = shards.map_or(cores.len().min(64), usize::from);
    // If there are more shards than cores, several shards share a core.
    Ok((0..shards).map(|shard| cores[shard % cores.len()]).collect())
}

/// The topic defaults that the server's settings give. `flush.policy` and `segment.bytes` may also
/// come from --flush and --segment-bytes.
fn topic_defaults(flags: &Flags) -> Result<BTreeMap<String, String>, ConfigError> {
    let twice = |name: &str, flag: &str| {
        ConfigError::TopicDefault(format!("{name} is given twice{flag}: set one of them"))
    };
    let mut defaults = BTreeMap::new();
    for TopicDefault(name, text) in flags.topic_default.iter().flatten() {
        let value = canonical(name, text).map_err(ConfigError::TopicDefault)?;
        if defaults.insert(name.clone(), value).is_some() {
            return Err(twice(name, ""));
        }
    }
    let named = [
        ("flush.policy", "flush", flags.flush.map(|policy| policy.to_string())),
        ("segment.bytes", "segment-bytes", flags.segment_bytes.map(|size| size.0.to_string())),
    ];
    for (name, flag, value) in named {
        let Some(value) = value else { continue };
        if defaults.insert(name.to_string(), value).is_some() {
            return Err(twice(name, &format!(", once as {flag}")));
        }
    }
    Ok(defaults)
}

/// The time between two compactions, their memory for keys, and their bytes a second.
fn compaction(flags: &Flags) -> Result<(Duration, usize, u64), ConfigError> {
    let (usual, range) = (Duration::from_secs(15), (MIB, 1024 * GIB));
    let memory = bounded("compaction-memory", flags.compaction_memory, 128 * MIB, range)?;
    Ok((
        at_least_ms("compaction-interval", flags.compaction_interval, usual)?,
        memory as usize,
        bounded("compaction-rate", flags.compaction_rate, 64 * MIB, range)?,
    ))
}

/// The bytes of the largest request, of the largest fetch, and of a shard's buffer memory.
fn buffers(flags: &Flags) -> Result<(u64, u64, u64), ConfigError> {
    let frame_max = bounded("frame-max", flags.frame_max, 8 * MIB, (64 * KIB, FRAME_MAX))?;
    let fetch_max = bounded("fetch-max", flags.fetch_max, 8 * MIB, (4 * KIB, FRAME_MAX / 2))?;
    let memory = bounded("shard-memory", flags.shard_memory, 256 * MIB, (4 * MIB, 1024 * GIB))?;
    let least = 2 * frame_max + fetch_max;
    if memory < least {
        return Err(ConfigError::Memory { given: Size(memory), least: Size(least) });
    }
    Ok((frame_max, fetch_max, memory))
}

impl Config {
    /// Checks every setting and fills in the defaults. `allowed` has the cores that this process
    /// may run on.
    pub fn resolve(flags: Flags, allowed: &[usize]) -> Result<Config, ConfigError> {
        let shards = counted("shards", flags.shards.map(u32::from), 1, (1, 64))?;
        let cores =
            resolve_cores(flags.cores.as_deref(), flags.shards.map(|_| shards as u16), allowed)?;
        let (frame_max, fetch_max, memory) = buffers(&flags)?;
        bounded("segment-bytes", flags.segment_bytes, GIB, (KIB, 2 * GIB - 1))?;
        let (compaction_interval, compaction_memory_bytes, compaction_rate_bytes) =
            compaction(&flags)?;
        let partitions_max =
            counted("partitions-max", flags.partitions_max, PARTITIONS_MAX, (1, 1 << 20))?;
        let topic_defaults = topic_defaults(&flags)?;
        let defaults = Defaults::new(LogConfig::default(), &topic_defaults);
        let defaults = defaults.map_err(ConfigError::TopicDefault)?.settings();
        Ok(Config {
            kafka: KafkaConfig::resolve(&flags, cores.len() as u16)?,
            data_dirs: resolve_data_dirs(flags.data_dir.unwrap_or_default())?,
            listen: flags
                .listen
                .unwrap_or_else(|| DEFAULT_LISTEN.parse().expect("a literal address")),
            advertise: flags.advertise.filter(|host| !host.is_empty()),
            metrics: resolve_metrics(flags.metrics)?,
            shards: cores.len() as u16,
            cores,
            engine: flags.engine.unwrap_or(EngineFlag::Auto),
            flush: defaults.log.flush,
            io: flags.io.unwrap_or(IoFlag::Buffered),
            prealloc: flags.prealloc.unwrap_or(PreallocFlag::Auto),
            flush_method: flags.flush_method.unwrap_or(FlushMethodFlag::Auto),
            storage: Storage::default(),
            fetch_path: flags.fetch_path.unwrap_or(FetchPathFlag::Auto),
            cold_reads: flags.cold_reads.unwrap_or(ColdReadsFlag::Cached),
            recalibrate: flags.recalibrate.unwrap_or(false),
            write_path: flags.write_path.unwrap_or(WritePathFlag::Auto),
            busy_poll: flags.busy_poll.unwrap_or(BusyPollFlag::Auto),
            validate: flags.validate.unwrap_or(ValidateFlag::Deep),
            frame_bytes_max: frame_max as usize,
            fetch_bytes_max: fetch_max as usize,
            in_flight_max: counted("in-flight-max", flags.in_flight_max, 256, (1, 65536))?,
            connections_max: counted("connections-max", flags.connections_max, 8192, (1, 65536))?,
            shard_memory_bytes: memory as usize,
            partitions_max,
            cut_bytes_max: flags.cut_bytes_max.map_or(8 * GIB, |size| size.0),
            topic_defaults,
            checkpoint_interval: flags
                .checkpoint_interval
                .map_or(Duration::from_secs(60), |span| span.0),
            retention_check_interval: flags
                .retention_check_interval
                .map_or(Duration::from_secs(300), |span| span.0)
                .clamp(Duration::from_millis(1), Duration::from_secs(366 * 24 * 3600)),
            compaction_interval,
            compaction_memory_bytes,
            compaction_rate_bytes,
            producer_expiration: at_least_ms(
                "producer-expiration",
                flags.producer_expiration,
                DAY,
            )?,
            producer_check_interval: at_least_ms(
                "producer-check-interval",
                flags.producer_check_interval,
                Duration::from_secs(600),
            )?,
            stop_timeout: flags.stop_timeout.map_or(Duration::from_secs(10), |span| span.0),
            allow_unlocked: flags.allow_unlocked.unwrap_or(false),
        })
    }

    /// Segment size in bytes for topics that do not set one.
    pub fn segment_bytes(&self) -> u64 {
        let given = self.topic_defaults.get("segment.bytes").and_then(|bytes| bytes.parse().ok());
        given.unwrap_or(LogConfig::default().segment_bytes)
    }

    /// The settings that have a value, as keys and values of a settings file.
    pub fn settings(&self) -> Vec<(String, String)> {
        let value = serde_json::to_value(self).unwrap_or_default();
        let is_said = |value: &serde_json::Value| !value.is_null() && !value.is_object();
        let settings = value.as_object().into_iter().flatten();
        let mut settings: Vec<(String, String)> = settings
            .filter(|(_, value)| is_said(value))
            .map(|(key, value)| (key.clone(), value.to_string()))
            .collect();
        let segment = Size(self.segment_bytes());
        settings.push(("segment-bytes".to_string(), format!("\"{segment}\"")));
        // The loop leaves these out: they are listed above under their names for the whole server.
        let told = |name: &str| name == "segment.bytes" || name.starts_with("flush.");
        for (name, value) in self.topic_defaults.iter().filter(|(name, _)| !told(name)) {
            settings.push((format!("topic-defaults.{name}"), format!("{value:?}")));
        }
        settings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flags() -> Flags {
        Flags { data_dir: Some(vec!["d".into()]), ..Flags::default() }
    }

    #[test]
    fn defaults_resolve_and_a_flag_wins_over_the_file() {
        let (file, _) = file::parse("shards = 2\nframe-max = \"1MiB\"\nflush = \"each\"")
            .expect("the file parses");
        let config = Config::resolve(Flags { shards: Some(1), ..flags() }.or(file), &[0, 1])
            .expect("in bounds");
        assert_eq!((config.shards, config.frame_bytes_max), (1, 1 << 20));
        assert_eq!(config.flush.to_string(), "each");
        assert_eq!(config.cores, [0]);
    }

    #[test]
    fn data_directories_are_one_or_a_list_and_none_twice() {
        let dirs = |text: &str| {
            let (flags, _) = file::parse(text).expect("the file parses");
            Config::resolve(flags, &[0]).map(|config| config.data_dirs)
        };
        assert_eq!(dirs("data-dir = \"a\""), Ok(vec!["a".into()]));
        assert_eq!(dirs("data-dir = [\"a\", \"b\"]"), Ok(vec!["a".into(), "b".into()]));
        assert_eq!(dirs("data-dir = [\"\"]"), Err(ConfigError::NoDataDir));
        let twice = dirs("data-dir = [\"a\", \"b\", \"a/\"]").expect_err("twice").to_string();
        assert_eq!(twice, "--data-dir a/ is named twice");
    }

    #[test]
    fn what_is_out_of_bounds_is_named_with_its_bounds() {
        let big = Flags { frame_max: Some(Size(2 << 30)), ..flags() };
        let error = Config::resolve(big, &[0]).expect_err("too big").to_string();
        assert_eq!(error, "--frame-max: 2GiB is outside 64KiB to 256MiB");
        let core = Flags { cores: Some("0,9".into()), ..flags() };
        let error = Config::resolve(core, &[0, 1]).expect_err("no such core").to_string();
        assert!(error.contains("core 9 is not allowed"), "{error}");
        for given in ["9440", ":9440", "host:", "host:99999"] {
            let error = Config::resolve(Flags { metrics: Some(given.into()), ..flags() }, &[0]);
            assert_eq!(error.expect_err(given), ConfigError::Metrics(given.into()));
        }
    }
    #[test]
    fn topic_defaults_come_from_flags_and_the_file_one_by_one() {
        let file = "flush = \"each\"\n[topic-defaults]\nretention.ms = \"7days\"\n\
                    segment.ms = 1000\n\"compression.type\" = \"zstd\"\npreallocate = false\n";
        let (file, _) = file::parse(file).expect("the file parses");
        let given = vec!["retention.ms=1h".parse().expect("a pair")];
        let both = Flags { topic_default: Some(given), ..flags() }.or(file);
        let config = Config::resolve(both, &[0]).expect("in bounds");
        let of = |name: &str| config.topic_defaults.get(name).map(String::as_str);
        assert_eq!((of("retention.ms"), of("segment.ms")), (Some("3600000"), Some("1000")));
        assert_eq!((of("compression.type"), of("flush.policy")), (Some("zstd"), Some("each")));
        assert_eq!(config.flush, FlushPolicy::Each);
        for (given, hint) in [
            ("flush.policy=os", "flush.policy is given twice"),
            ("flush.ms=5", "both say when to flush"),
            ("retention.hours=5", "\"retention.ms\""),
            ("log.roll.ms=5", "\"segment.ms\""),
            ("segment.bytes=5", "1024"),
        ] {
            let topic_default = Some(vec![given.parse().expect("a pair")]);
            let wrong = Flags { topic_default, flush: Some(FlushPolicy::Each), ..flags() };
            let why = Config::resolve(wrong, &[0]).expect_err(given).to_string();
            assert!(why.contains(hint) && why.starts_with("--topic-default"), "{why}");
        }
    }

    /// The sample file must give the settings of a server without any flags, both as it is printed
    /// and after every commented setting was switched on.
    #[test]
    fn the_sample_file_has_every_setting_with_its_default() {
        let defaults = Config::resolve(flags(), &[0, 1]).expect("in bounds");
        let text = sample(&defaults, &defaults);
        let whole: Vec<&str> = text
            .lines()
            .map(|line| match line.strip_prefix("# ") {
                Some(setting) if is_setting(setting) => setting,
                _ => line,
            })
            .collect();
        for text in [text.clone(), whole.join("\n")] {
            let (flags, lines) = file::parse(&text).unwrap_or_else(|why| panic!("{why:?}\n{text}"));
            let read = Config::resolve(flags, &[0, 1]).unwrap_or_else(|why| panic!("{why}"));
            let without_topics = |config: &Config| -> Vec<_> {
                let settings = config.settings().into_iter();
                settings.filter(|(key, _)| !key.starts_with("topic-defaults")).collect()
            };
            assert_eq!(without_topics(&read), without_topics(&defaults), "{text}");
            assert!(lines.contains_key("data-dir"));
        }
        let changed = Flags { flush: Some(FlushPolicy::Each), ..flags() };
        let changed = Config::resolve(changed, &[0, 1]).expect("in bounds");
        let text = sample(&changed, &defaults);
        assert!(text.contains("\nflush = \"each\"\n") && text.contains("\n# io = "), "{text}");
    }

    fn is_setting(line: &str) -> bool {
        let key = line.split(" = ").next().unwrap_or_default();
        line.contains(" = ") && key.chars().all(|c| c.is_ascii_lowercase() || "-.4".contains(c))
    }
}
