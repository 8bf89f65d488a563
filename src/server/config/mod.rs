//! Server settings, as given ([`Flags`]) and as validated and completed ([`ServerConfig`]).
//! Precedence: flag, environment variable, settings file, default.

mod advertised;
mod cpu_layout;
mod file;
mod flags;
mod kafka;
mod kafka_listeners;
mod memory;
pub(crate) mod paths;
pub(crate) mod remote;
mod sample;
pub(crate) mod security;
mod storage;
mod units;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Serialize, Serializer};

use super::topic_config::{TopicDefaults, canonical};
pub use super::tuning::busy_poll::BusyPollFlag;
pub use super::tuning::direct_io::IoFlag;
pub use super::tuning::fetch_path::FetchPathFlag;
pub use super::tuning::flush_method::FlushMethodFlag;
pub use super::tuning::prealloc::PreallocFlag;
pub use super::tuning::write_path::WritePathFlag;
use crate::clock::ExpiryClock;
use crate::log::LogConfig;
use crate::policy::flush::FlushPolicy;
use crate::policy::tiering::TieringConfig;
use crate::text::{may_have_secret, quoted};
use cpu_layout::{CpuLayout, SHARDS_MAX};
use remote::RemoteConfig;
use security::SecurityConfig;
use units::{ByteSize, TimeSpan};

pub(crate) use advertised::{AdvertisedAddress, shard_ports};
pub use file::Sources;
pub use flags::{
    AutotuneFlag, CheckReadsFlag, ColdReadsFlag, EngineFlag, Flags, LoginFlag, TopicDefault,
    ValidateFlag,
};
pub use kafka::KafkaConfig;
pub(crate) use memory::MemoryBudget;
pub(crate) use sample::sample;
pub use storage::Storage;

pub const DEFAULT_LISTEN: &str = "127.0.0.1:7440";

/// The effective settings, validated and with defaults filled in. They serialize to the keys of the
/// settings file.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct ServerConfig {
    /// Not empty, and without duplicates.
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
    #[serde(skip)]
    pub(crate) layout: CpuLayout,
    pub engine: EngineFlag,
    #[serde(serialize_with = "as_text")]
    pub flush: FlushPolicy,
    pub io: IoFlag,
    pub prealloc: PreallocFlag,
    pub flush_method: FlushMethodFlag,
    /// The write method that results from `io`, `prealloc` and `flush_method`. It is set after the
    /// data directories have been probed.
    #[serde(skip)]
    pub storage: Storage,
    pub fetch_path: FetchPathFlag,
    pub cold_reads: ColdReadsFlag,
    pub check_reads: CheckReadsFlag,
    pub autotune: AutotuneFlag,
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
    /// Memory limits that have no flag.
    #[serde(skip)]
    pub(crate) memory: MemoryBudget,
    #[serde(serialize_with = "as_size")]
    pub cut_bytes_max: u64,
    /// Defaults for topic settings, by name, including `--flush` and `--segment-bytes`.
    pub topic_defaults: BTreeMap<String, String>,
    #[serde(serialize_with = "as_duration")]
    pub checkpoint_interval: Duration,
    /// Kafka's `log.retention.check.interval.ms`.
    #[serde(serialize_with = "as_duration")]
    pub retention_check_interval: Duration,
    /// Kafka's `log.cleaner.backoff.ms`, `log.cleaner.dedupe.buffer.size` and
    /// `log.cleaner.io.max.bytes.per.second`.
    #[serde(serialize_with = "as_duration")]
    pub compaction_interval: Duration,
    #[serde(rename = "compaction-memory", serialize_with = "as_size")]
    pub compaction_memory_bytes: usize,
    #[serde(rename = "compaction-rate", serialize_with = "as_size")]
    pub compaction_rate_bytes: u64,
    #[serde(serialize_with = "as_duration")]
    pub producer_expiration: Duration,
    #[serde(serialize_with = "as_duration")]
    pub producer_check_interval: Duration,
    #[serde(serialize_with = "as_duration")]
    pub stop_timeout: Duration,
    pub allow_unlocked: bool,
    /// The clock by which all threads let things expire. The control thread starts it.
    #[serde(skip)]
    pub(crate) clock: ExpiryClock,
    #[serde(flatten)]
    remote: RemoteConfig,
    #[serde(flatten)]
    pub(crate) security: SecurityConfig,
}

fn as_text<T: Display, S: Serializer>(v: &T, s: S) -> Result<S::Ok, S::Error> {
    s.collect_str(v)
}

fn as_size<T: Copy + TryInto<u64>, S: Serializer>(bytes: &T, s: S) -> Result<S::Ok, S::Error> {
    s.collect_str(&ByteSize((*bytes).try_into().unwrap_or(u64::MAX)))
}

fn as_list<S: Serializer>(cores: &[usize], s: S) -> Result<S::Ok, S::Error> {
    let cores: Vec<String> = cores.iter().map(usize::to_string).collect();
    s.collect_str(&cores.join(","))
}

fn as_duration<S: Serializer>(v: &Duration, s: S) -> Result<S::Ok, S::Error> {
    s.collect_str(&TimeSpan(*v))
}

/// An invalid setting. The message names the setting and the accepted values.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum ConfigError {
    #[error("--{name}: {given} is outside {bounds}")]
    OutOfBounds { name: &'static str, given: String, bounds: String },
    #[error("--data-dir is needed: name the directory that holds the partitions")]
    NoDataDir,
    #[error("--data-dir {} is named twice", dir.display())]
    DataDirTwice { dir: PathBuf },
    #[error("--cores {given:?}: {why}; choose from {allowed:?}, written like 0,2,4-7")]
    Cores { given: String, why: String, allowed: Vec<usize> },
    #[error("--metrics {}: write HOST:PORT, for example 127.0.0.1:9440", quoted(.0))]
    Metrics(String),
    #[error("--{name} {}: {why}", quoted(.given))]
    Address { name: &'static str, given: String, why: String },
    /// Any value of this setting may be a secret, so the message has none.
    #[error("--{name}: {why}")]
    Secret { name: &'static str, why: String },
    #[error("--topic-default: {0}")]
    TopicDefault(String),
    /// The reason why `--login auto` is no choice here, and the ways on.
    #[error("{0}")]
    Login(String),
    /// All errors in a settings file, one per line.
    #[error("{0}")]
    File(String),
    #[error(
        "--shard-memory {given} is below {least} (--fetch-max plus twice --frame-max): raise it, \
         or lower those"
    )]
    Memory { given: ByteSize, least: ByteSize },
}

type ConfigResult<T> = Result<T, ConfigError>;

const DAY: Duration = Duration::from_secs(24 * 3600);
const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;
/// The default of `--partitions-max`.
const PARTITIONS_MAX: u32 = 65536;
/// The largest frame that the native protocol allows.
const FRAME_MAX: u64 = 256 * MIB;

/// Checks the value of the flag `name`.
fn within<T>(name: &'static str, value: T, bounds: RangeInclusive<T>) -> ConfigResult<T>
where
    T: PartialOrd + Display,
{
    if bounds.contains(&value) {
        return Ok(value);
    }
    let bounds = format!("{} to {}", bounds.start(), bounds.end());
    Err(ConfigError::OutOfBounds { name, given: value.to_string(), bounds })
}

fn size_within(
    name: &'static str,
    given: Option<ByteSize>,
    default: u64,
    bounds: (u64, u64),
) -> ConfigResult<u64> {
    Ok(within(name, given.unwrap_or(ByteSize(default)), ByteSize(bounds.0)..=ByteSize(bounds.1))?.0)
}

/// Validates a duration that Kafka counts in milliseconds: 1 ms to 100 years.
fn millis(
    name: &'static str,
    given: Option<TimeSpan>,
    default: Duration,
) -> ConfigResult<Duration> {
    let bounds = TimeSpan(Duration::from_millis(1))..=TimeSpan(DAY * 36_500);
    Ok(within(name, given.unwrap_or(TimeSpan(default)), bounds)?.0)
}

fn or_secs(given: Option<TimeSpan>, secs: u64) -> Duration {
    given.map_or(Duration::from_secs(secs), |span| span.0)
}

/// The cleaner must keep up with the shards, so by default its rate grows with their number.
fn compaction_rate(given: Option<ByteSize>, shards: usize) -> ConfigResult<u64> {
    size_within("compaction-rate", given, 32 * MIB * shards.max(2) as u64, (MIB, 1024 * GIB))
}

fn resolve_data_dirs(given: Vec<PathBuf>) -> ConfigResult<Vec<PathBuf>> {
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

fn resolve_metrics(given: Option<String>) -> ConfigResult<Option<String>> {
    let is_address = |text: &str| {
        text.rsplit_once(':')
            .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
    };
    match given.filter(|text| !text.is_empty()) {
        Some(text) if !is_address(&text) || may_have_secret(&text) => {
            Err(ConfigError::Metrics(text))
        }
        given => Ok(given),
    }
}

/// The core of each shard, from the values of `--cores` and `--shards`.
pub fn resolve_cores(
    given: Option<&str>,
    shards: Option<u16>,
    allowed: &[usize],
) -> ConfigResult<Vec<usize>> {
    let fault = |why: String| ConfigError::Cores {
        given: given.unwrap_or_default().to_string(),
        why,
        allowed: allowed.to_vec(),
    };
    let cores = match given {
        None => allowed.to_vec(),
        Some(list) => {
            let ranges = list.split(',').map(|range| core_range(range, allowed).map_err(fault));
            ranges.collect::<Result<Vec<_>, _>>()?.concat()
        }
    };
    if cores.is_empty() {
        return Err(fault("no core is named".to_string()));
    }
    let shards = shards.map_or(cores.len().min(SHARDS_MAX.into()), usize::from);
    // Surplus shards share cores round-robin.
    Ok((0..shards).map(|shard| cores[shard % cores.len()]).collect())
}

/// Parses `4` or `4-7`.
fn core_range(text: &str, allowed: &[usize]) -> Result<Vec<usize>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let number = |core: &str| core.trim().parse().map_err(|_| format!("{text:?} is not a number"));
    let range = number(first)?..=number(last)?;
    match range.clone().find(|core| !allowed.contains(core)) {
        Some(core) => Err(format!("core {core} is not allowed for this process")),
        None if range.is_empty() => Err(format!("{text:?} must begin with the lower number")),
        None => Ok(range.collect()),
    }
}

/// Merges `--topic-default`, `--flush` and `--segment-bytes`.
fn topic_defaults(flags: &Flags) -> ConfigResult<BTreeMap<String, String>> {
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

impl ServerConfig {
    pub(crate) fn resolve_topic_defaults(&self) -> Result<TopicDefaults, String> {
        let log = LogConfig {
            cut_bytes_max: self.cut_bytes_max,
            clock: self.clock.clone(),
            producer_expiration_ms: self.producer_expiration.as_millis() as i64,
            producer_check_interval_ms: self.producer_check_interval.as_millis() as u64,
            tiering: TieringConfig {
                has_store: self.remote().is_some(),
                ..TieringConfig::default()
            },
            ..self.storage.apply(LogConfig::default())
        };
        TopicDefaults::new(log, &self.topic_defaults)
    }

    /// Validates the settings and fills in defaults. `allowed` is the process's CPU affinity.
    pub fn resolve(flags: Flags, allowed: &[usize]) -> Result<ServerConfig, ConfigError> {
        ServerConfig::resolve_within(flags, allowed, MemoryBudget::NO_LIMIT_BYTES)
    }

    /// Like [`ServerConfig::resolve`], with defaults scaled to a memory limit.
    pub(crate) fn resolve_within(
        flags: Flags,
        allowed: &[usize],
        limit_bytes: u64,
    ) -> Result<ServerConfig, ConfigError> {
        let remote = RemoteConfig::resolve(&flags)?;
        let shards = flags.shards.map(|shards| within("shards", shards, 1..=SHARDS_MAX));
        let cores = resolve_cores(flags.cores.as_deref(), shards.transpose()?, allowed)?;
        let memory = MemoryBudget::split(&flags, limit_bytes, cores.len() as u64)?;
        size_within("segment-bytes", flags.segment_bytes, GIB, (KIB, 2 * GIB - 1))?;
        let compaction_interval =
            millis("compaction-interval", flags.compaction_interval, Duration::from_secs(15))?;
        let compaction_rate_bytes = compaction_rate(flags.compaction_rate, cores.len())?;
        let producer_expiration = millis("producer-expiration", flags.producer_expiration, DAY)?;
        let topic_defaults = topic_defaults(&flags)?;
        let is_on = |name: &&str| topic_defaults.get(*name).is_some_and(|it| it == "true");
        if let Some(name) = ["remote.acks", "remote.storage.enable"].into_iter().find(is_on)
            && remote.location.url.is_empty()
        {
            return Err(ConfigError::TopicDefault(format!("{name}=true needs --remote")));
        }
        let defaults = TopicDefaults::new(LogConfig::default(), &topic_defaults);
        let in_flight_max = within("in-flight-max", flags.in_flight_max.unwrap_or(256), 1..=65536)?;
        let kafka = KafkaConfig::resolve(&flags, cores.len() as u16)?;
        let config = ServerConfig {
            security: SecurityConfig::resolve(&flags, kafka.listeners.addresses())?,
            kafka,
            remote,
            data_dirs: resolve_data_dirs(flags.data_dir.unwrap_or_default())?,
            listen: flags
                .listen
                .unwrap_or_else(|| DEFAULT_LISTEN.parse().expect("a literal address")),
            advertise: advertised::checked("advertise", flags.advertise, cores.len() as u16)?,
            metrics: resolve_metrics(flags.metrics)?,
            shards: cores.len() as u16,
            cores,
            layout: CpuLayout::default(),
            engine: flags.engine.unwrap_or(EngineFlag::Auto),
            flush: defaults.map_err(ConfigError::TopicDefault)?.settings().log.flush,
            io: flags.io.unwrap_or(IoFlag::Buffered),
            prealloc: flags.prealloc.unwrap_or(PreallocFlag::Auto),
            flush_method: flags.flush_method.unwrap_or(FlushMethodFlag::Auto),
            storage: Storage::default(),
            fetch_path: flags.fetch_path.unwrap_or(FetchPathFlag::Auto),
            cold_reads: flags.cold_reads.unwrap_or(ColdReadsFlag::Cached),
            check_reads: flags.check_reads.unwrap_or(CheckReadsFlag::On),
            autotune: flags.autotune.unwrap_or(AutotuneFlag::On),
            recalibrate: flags.recalibrate.unwrap_or(false),
            write_path: flags.write_path.unwrap_or(WritePathFlag::Auto),
            busy_poll: flags.busy_poll.unwrap_or(BusyPollFlag::Auto),
            validate: flags.validate.unwrap_or(ValidateFlag::Deep),
            frame_bytes_max: memory.frame_bytes_max,
            fetch_bytes_max: memory.fetch_bytes_max,
            in_flight_max: in_flight_max as usize,
            connections_max: memory.connections_max,
            shard_memory_bytes: memory.pool_bytes,
            partitions_max: memory.partitions_max,
            memory,
            cut_bytes_max: flags.cut_bytes_max.map_or(8 * GIB, |size| size.0),
            topic_defaults,
            checkpoint_interval: or_secs(flags.checkpoint_interval, 60),
            retention_check_interval: or_secs(flags.retention_check_interval, 300)
                .clamp(Duration::from_millis(1), 366 * DAY),
            compaction_interval,
            compaction_memory_bytes: memory.compaction_keys_bytes,
            compaction_rate_bytes,
            producer_expiration,
            producer_check_interval: millis(
                "producer-check-interval",
                flags.producer_check_interval,
                Duration::from_secs(600),
            )?,
            stop_timeout: or_secs(flags.stop_timeout, 10),
            allow_unlocked: flags.allow_unlocked.unwrap_or(false),
            clock: ExpiryClock::default(),
        };
        advertised::check_own_ports(&config).and_then(|()| config.check_paths()).map(|()| config)
    }

    /// The settings of tiered storage, if `--remote` is set.
    pub(crate) fn remote(&self) -> Option<RemoteConfig> {
        (!self.remote.location.url.is_empty()).then(|| self.remote.clone())
    }

    pub(crate) fn advertised(&self) -> Option<AdvertisedAddress<'_>> {
        AdvertisedAddress::parse(self.advertise.as_deref()?).ok()
    }

    /// The default segment size in bytes.
    pub fn segment_bytes(&self) -> u64 {
        let given = self.topic_defaults.get("segment.bytes").and_then(|bytes| bytes.parse().ok());
        given.unwrap_or(LogConfig::default().segment_bytes)
    }

    /// Returns the settings that have a value, as keys and values of a settings file.
    pub fn settings(&self) -> Vec<(String, String)> {
        let value = serde_json::to_value(self).unwrap_or_default();
        let is_said = |value: &serde_json::Value| !value.is_null() && !value.is_object();
        let settings = value.as_object().into_iter().flatten();
        let mut settings: Vec<(String, String)> = settings
            .filter(|(_, value)| is_said(value))
            .map(|(key, value)| (key.clone(), value.to_string()))
            .collect();
        let segment = ByteSize(self.segment_bytes());
        settings.push(("segment-bytes".to_string(), format!("\"{segment}\"")));
        // These are already listed as `segment-bytes` and `flush`.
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
        let config = ServerConfig::resolve(Flags { shards: Some(1), ..flags() }.or(file), &[0, 1])
            .expect("in bounds");
        assert_eq!((config.shards, config.frame_bytes_max), (1, 1 << 20));
        assert_eq!(config.flush.to_string(), "each");
        assert_eq!(config.cores, [0]);
    }

    #[test]
    fn data_directories_are_one_or_a_list_and_none_twice() {
        let dirs = |text: &str| {
            let (flags, _) = file::parse(text).expect("the file parses");
            ServerConfig::resolve(flags, &[0]).map(|config| config.data_dirs)
        };
        assert_eq!(dirs("data-dir = \"a\""), Ok(vec!["a".into()]));
        assert_eq!(dirs("data-dir = [\"a\", \"b\"]"), Ok(vec!["a".into(), "b".into()]));
        assert_eq!(dirs("data-dir = [\"\"]"), Err(ConfigError::NoDataDir));
        let twice = dirs("data-dir = [\"a\", \"b\", \"a/\"]").expect_err("twice").to_string();
        assert_eq!(twice, "--data-dir a/ is named twice");
    }

    #[test]
    fn what_is_out_of_bounds_is_named_with_its_bounds() {
        let big = Flags { frame_max: Some(ByteSize(2 << 30)), ..flags() };
        let error = ServerConfig::resolve(big, &[0]).expect_err("too big").to_string();
        assert_eq!(error, "--frame-max: 2GiB is outside 64KiB to 256MiB");
        let core = Flags { cores: Some("0,9".into()), ..flags() };
        let error = ServerConfig::resolve(core, &[0, 1]).expect_err("no such core").to_string();
        assert!(error.contains("core 9 is not allowed"), "{error}");
        for given in ["9440", ":9440", "host:", "host:99999"] {
            let error =
                ServerConfig::resolve(Flags { metrics: Some(given.into()), ..flags() }, &[0]);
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
        let config = ServerConfig::resolve(both, &[0]).expect("in bounds");
        let of = |name: &str| config.topic_defaults.get(name).map(String::as_str);
        assert_eq!((of("retention.ms"), of("segment.ms")), (Some("3600000"), Some("1000")));
        assert_eq!((of("compression.type"), of("flush.policy")), (Some("zstd"), Some("each")));
        assert_eq!(config.flush, FlushPolicy::Each);
        for (given, hint) in [
            ("flush.policy=os", "flush.policy is given twice"),
            ("remote.storage.enable=true", "needs --remote"),
            ("retention.hours=5", "\"retention.ms\""),
            ("log.roll.ms=5", "\"segment.ms\""),
            ("segment.bytes=5", "1024"),
        ] {
            let topic_default = Some(vec![given.parse().expect("a pair")]);
            let wrong = Flags { topic_default, flush: Some(FlushPolicy::Each), ..flags() };
            let why = ServerConfig::resolve(wrong, &[0]).expect_err(given).to_string();
            assert!(why.contains(hint) && why.starts_with("--topic-default"), "{why}");
        }
    }

    /// The sample file must yield the defaults, both as printed and with every setting uncommented.
    #[test]
    fn the_sample_file_has_every_setting_with_its_default() {
        let defaults = ServerConfig::resolve(flags(), &[0, 1]).expect("in bounds");
        let text = sample(&defaults, &defaults, &[]);
        let whole: Vec<&str> = text
            .lines()
            .map(|line| match line.strip_prefix("# ") {
                Some(setting) if is_setting(setting) => setting,
                _ => line,
            })
            .collect();
        for text in [text.clone(), whole.join("\n")] {
            let (flags, lines) = file::parse(&text).unwrap_or_else(|why| panic!("{why:?}\n{text}"));
            let read = ServerConfig::resolve(flags, &[0, 1]).unwrap_or_else(|why| panic!("{why}"));
            let without_topics = |config: &ServerConfig| -> Vec<_> {
                let settings = config.settings().into_iter();
                settings.filter(|(key, _)| !key.starts_with("topic-defaults")).collect()
            };
            assert_eq!(without_topics(&read), without_topics(&defaults), "{text}");
            assert!(lines.contains_key("data-dir"));
        }
        let changed = Flags { flush: Some(FlushPolicy::Each), ..flags() };
        let changed = ServerConfig::resolve(changed, &[0, 1]).expect("in bounds");
        let text = sample(&changed, &defaults, &[]);
        assert!(text.contains("\nflush = \"each\"\n") && text.contains("\n# io = "), "{text}");
    }

    fn is_setting(line: &str) -> bool {
        let key = line.split(" = ").next().unwrap_or_default();
        line.contains(" = ") && key.chars().all(|c| c.is_ascii_lowercase() || "-.4".contains(c))
    }
}
