//! The workloads. They have the same flags on the command line and in an experiment file.

mod ceiling;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use serde::{Deserialize, Serialize};

pub use crate::drivers::remote::{LiveCondition, RemoteLoad};
pub use crate::drivers::sustained::MixedLoad;
use crate::load::bucket::BucketSpec;
use crate::load::library::ProducerKind;
use crate::load::records::RecordSpec;
use crate::load::transactions::TransactionLoad;
use crate::server::target::ServerSpec;
use crate::text::counted;
use crate::units::{parse_bytes, parse_log, parse_rate};
pub use ceiling::{CeilingLoop, CeilingWorkload};

/// The most partitions and connections with `--smoke`.
const TINY_CROWD: u32 = 20;
const TINY_LOG: u64 = 8 << 20;
/// A reader with a lag reads one of this many equal parts of its log.
pub const LAGS: u64 = 10;

/// A named workload: one row of an experiment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Case {
    /// The name in tables and charts. Rows that differ only in their rate share it.
    pub name: String,
    /// The name of its baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub against: Option<String>,
    #[serde(flatten)]
    pub workload: Workload,
}

impl Case {
    pub fn new(name: impl Into<String>, workload: Workload) -> Self {
        Self { name: name.into(), against: None, workload }
    }

    /// Parses words of the program's own. `flags` is one more word, which may have spaces.
    pub fn parse(name: &str, words: &str, flags: Option<String>) -> Self {
        let workload = Workload::parse(words.split_whitespace().map(String::from).chain(flags));
        Self::new(name, workload.expect("these words are our own"))
    }

    /// The name, with the rate if there is one: "group at 5000/s".
    pub fn title(&self) -> String {
        let rate = self.workload.rate().map_or(String::new(), |rate| format!(" at {rate}/s"));
        format!("{}{rate}", self.name)
    }
}

#[derive(Subcommand, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "work", rename_all = "kebab-case")]
pub enum Workload {
    /// Appends records, at a given rate or as many as the server takes
    Produce(ProduceWorkload),
    /// Reads a log from its start, hot or cold
    Fetch(FetchWorkload),
    /// Produces records at a given rate and reads them, alone or beside another load
    Endtoend(EndToEndWorkload),
    /// Kills a server in the middle of a load, starts it again, and waits for it
    Restart(RestartWorkload),
    /// Runs a minimal loop without a server, which shows a ceiling of this machine
    Ceiling(CeilingWorkload),
    // No command: only `hotcold --remote` has such rows.
    #[command(skip)]
    Remote(RemoteWorkload),
}

/// A load on a log whose sealed segments are only in an object store.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RemoteWorkload {
    /// The live records.
    #[serde(flatten)]
    pub records: RecordSpec,
    #[serde(flatten)]
    pub target: ServerSpec,
    pub bucket: BucketSpec,
    pub log: u64,
    pub load: RemoteLoad,
}

#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ProduceWorkload {
    #[command(flatten)]
    #[serde(flatten)]
    pub records: RecordSpec,
    #[command(flatten)]
    #[serde(flatten)]
    pub target: ServerSpec,
    /// Records to send per second, whether the server keeps up or not (open loop); without this
    /// flag, as many as the server takes (closed loop, whose latencies have coordinated omission)
    #[arg(long, value_parser = parse_rate)]
    pub rate: Option<f64>,
    /// Send records at random times, not evenly spaced
    #[arg(long)]
    pub poisson: bool,
    #[command(flatten)]
    #[serde(flatten)]
    pub shape: ConnectionArgs,
    /// Number of partitions of the topic
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub partitions: u32,
    /// The client that sends the records
    #[arg(long, value_enum, default_value_t, conflicts_with_all = ["rate", "kafka", "tokio_uring"])]
    #[serde(default, skip_serializing_if = "ProducerKind::is_default")]
    pub by: ProducerKind,
    /// New connections per second beside the load; each logs in and closes
    #[arg(long, value_parser = parse_rate, value_name = "RATE", requires = "user")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logins: Option<f64>,
    // Only the question 'transactions' sets it.
    #[arg(long, hide = true, requires = "by")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactions: Option<TransactionLoad>,
    // No flag: `soak` and workload files set it.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mixed: Option<MixedLoad>,
}

impl ProduceWorkload {
    /// Evenly spaced, prebuilt frames to one partition.
    pub fn new(
        records: RecordSpec,
        target: ServerSpec,
        rate: Option<f64>,
        shape: ConnectionArgs,
    ) -> Self {
        let (by, logins, transactions) = (ProducerKind::Frames, None, None);
        Self {
            records,
            target,
            rate,
            poisson: false,
            shape,
            partitions: 1,
            by,
            logins,
            transactions,
            mixed: None,
        }
    }
}

#[derive(Args, Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectionArgs {
    /// Number of connections
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub connections: u32,
    /// Requests in flight on each connection of a closed loop
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub window: u32,
}

#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct FetchWorkload {
    #[command(flatten)]
    #[serde(flatten)]
    pub target: ServerSpec,
    /// Size of the log: records of 1 KiB in batches of 64 KiB
    #[arg(long, default_value = "1GiB", value_parser = parse_log, value_name = "BYTES")]
    pub log: u64,
    /// Read the log once, from the disk; the run checks that nothing of it is cached
    #[arg(long)]
    pub cold: bool,
    /// Readers, each with one request of 1 MiB in flight
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub connections: u32,
    /// Number of partitions that the log is spread over; each has at least one reader
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100))]
    #[serde(default = "one")]
    pub partitions: u32,
    // A trial lasts for its time: it leaves the rest of a cold log, and repeats a hot one.
    #[arg(long, hide = true)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed: bool,
    // The question 'shapes' sets it. The flag serves to find the size from which sendfile pays.
    #[arg(long, hide = true, value_parser = BatchFetches::parse)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replies: Option<BatchFetches>,
    // No flag: only `hotcold --remote` sets it, to measure the time to the first record.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub seeks: bool,
    // No flag: `hotcold` sets it. The readers then share the partitions, and read them once.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub as_group: bool,
}

/// Fetches of one batch each, in place of those of 1 MiB.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BatchFetches {
    /// The records of each batch in the log.
    pub batch: RecordSpec,
    pub window: u32,
}

impl BatchFetches {
    fn parse(text: &str) -> Result<Self, String> {
        let number = |text: &str| text.parse().ok().filter(|it| (1..=1000).contains(it));
        let (records, window) = (text.split_once('x'))
            .and_then(|(records, window)| number(records).zip(number(window)))
            .ok_or("give the KiB of a reply and the fetches in flight, up to 1000 each: 16x4")?;
        Ok(Self { batch: RecordSpec::plain(1024, records), window })
    }
}

#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct EndToEndWorkload {
    #[command(flatten)]
    #[serde(flatten)]
    pub records: RecordSpec,
    #[command(flatten)]
    #[serde(flatten)]
    pub target: ServerSpec,
    /// Records to send per second
    #[arg(long, default_value_t = 8000.0, value_parser = parse_rate)]
    pub rate: f64,
    /// Background load that runs next to the live consumer
    #[arg(long, value_enum, default_value_t = BackgroundLoad::Nothing)]
    pub beside: BackgroundLoad,
    // Number of partitions for `--beside partitions`; `None` for the default. Only `--smoke` sets
    // it.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crowd: Option<u32>,
    /// Rate limit of the background load, in bytes per second [default: none]
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES", requires = "beside")]
    pub pace: Option<u64>,
    /// Size of the old log, for another reader or a consumer that begins behind
    #[arg(long, default_value = "1GiB", value_parser = parse_log, value_name = "BYTES")]
    pub log: u64,
    /// Initial lag of the consumer in bytes, which it has to catch up on
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES", conflicts_with = "beside")]
    pub behind: Option<u64>,
    /// Read the missed records from the disk, not from the cache
    #[arg(long, requires = "behind")]
    pub cold: bool,
    // A trial lasts for its time, and leaves the rest of a cold reader's log.
    #[arg(long, hide = true)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed: bool,
    // No flag: `hotcold` sets it. The reader then begins this many bytes before the log's end, and
    // finds the page cache as the appends have left it.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<u64>,
    // The live records go to one partition, on the shard or broker of the background load.
    #[arg(long, hide = true, conflicts_with_all = ["partitions", "behind"])]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub same_shard: bool,
    /// Number of partitions of the live topic and of the old log [default: 1]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<u32>,
    /// Number of consumers that share the partitions of each [default: 1]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub readers: Option<u32>,
}

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BackgroundLoad {
    #[default]
    Nothing,
    /// Another consumer reads the whole old log, cold
    ColdReader,
    /// Another consumer reads the old log from the page cache, again and again
    HotReader,
    /// Another producer sends batches of 64 KiB as fast as the server takes them
    Flood,
    /// Another producer sends small batches to 10,000 partitions, round-robin
    Partitions,
    /// Another producer sends batches of 64 KiB to a topic that the server compacts
    Compaction,
    /// Four other producers send gzip batches, each with 900 KiB of compressible records
    Gzip,
    /// Four other producers send those batches uncompressed to a topic with compression.type=gzip
    Recompression,
}

impl BackgroundLoad {
    pub fn reads(self) -> bool {
        matches!(self, Self::ColdReader | Self::HotReader)
    }

    pub fn words(self) -> &'static str {
        match self {
            Self::Nothing => "nothing beside",
            Self::ColdReader => "a cold reader beside",
            Self::HotReader => "a hot reader beside",
            Self::Flood => "a flood beside",
            Self::Partitions => "appends to many partitions beside",
            Self::Compaction => "a compaction beside",
            Self::Gzip => "gzip batches beside",
            Self::Recompression => "recompression beside",
        }
    }
}

#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RestartWorkload {
    #[command(flatten)]
    #[serde(flatten)]
    pub target: ServerSpec,
    /// Size of the log when the server is killed: records of 1 KiB in batches of 64 KiB
    #[arg(long, default_value = "256MiB", value_parser = parse_bytes, value_name = "BYTES")]
    pub log: u64,
}

fn one() -> u32 {
    1
}

#[derive(Parser)]
#[command(no_binary_name = true, disable_help_subcommand = true, args_override_self = true)]
struct WorkloadParser {
    #[command(subcommand)]
    workload: Workload,
}

impl Workload {
    /// Reads a workload such as `produce --rate 1000`. If a flag comes twice, the last one counts.
    pub fn parse(words: impl IntoIterator<Item = String>) -> Result<Self, String> {
        WorkloadParser::try_parse_from(words).map(|words| words.workload).map_err(|error| {
            // Only the first line is kept, which names the mistake. The usage and the tips below it
            // would be those of another command.
            let text = error.to_string();
            text.lines().next().unwrap_or_default().trim_start_matches("error: ").to_string()
        })
    }

    /// This workload with the flags in `more` overriding its own. Only `produce` supports that.
    pub fn with(&self, more: &str) -> Result<Self, String> {
        let Self::Produce(produce) = self else {
            return Err("only appends have other loads".into());
        };
        let ProduceWorkload { records, target, rate, poisson, shape, partitions, by, .. } = produce;
        let file = records.payload_file.as_ref();
        let own = [
            Some("produce".to_string()),
            Some(format!("--record={}", String::from(records.record))),
            Some(format!("--key={}", String::from(records.key))),
            Some(format!("--batch={}", records.batch)),
            file.map(|file| format!("--payload-file={}", PathBuf::from(file.clone()).display())),
            records.events.then(|| "--events".to_string()),
            Some(format!("--compressible={}", records.compressible)),
            Some(format!("--codec={}", records.codec)),
            Some(format!("--flags={}", target.flags)),
            (!target.topic_config.is_empty())
                .then(|| format!("--topic-config={}", target.topic_config.join(","))),
            rate.map(|rate| format!("--rate={rate}")),
            poisson.then(|| "--poisson".to_string()),
            Some(format!("--connections={}", shape.connections)),
            Some(format!("--window={}", shape.window)),
            Some(format!("--partitions={partitions}")),
            by.to_possible_value()
                .filter(|_| !by.is_default())
                .map(|by| format!("--by={}", by.get_name())),
        ];
        Self::parse(own.into_iter().flatten().chain(more.split_whitespace().map(String::from)))
    }

    /// Shrinks the load for `--smoke`.
    pub fn shrink(&mut self) {
        self.log_bytes_mut().into_iter().for_each(|log| *log = TINY_LOG.min(*log));
        match self {
            Self::Endtoend(live) => live.crowd = Some(TINY_CROWD),
            Self::Produce(ProduceWorkload { partitions, shape, .. })
            | Self::Ceiling(CeilingWorkload { partitions, shape, .. }) => {
                *partitions = TINY_CROWD.min(*partitions);
                shape.connections = TINY_CROWD.min(shape.connections);
            }
            _ => {}
        }
    }

    /// Records that are due each second, if the workload has a fixed rate.
    pub fn rate(&self) -> Option<f64> {
        match self {
            Self::Produce(produce) => produce.rate,
            Self::Endtoend(endtoend) => Some(endtoend.rate),
            Self::Ceiling(ceiling) => ceiling.rate,
            Self::Remote(RemoteWorkload { load: RemoteLoad::Live(rate, _), .. }) => Some(*rate),
            _ => None,
        }
    }

    /// True for a fixed rate, unless a reader at a lag would find its records cached a second time.
    pub fn has_repeatable_latencies(&self) -> bool {
        self.rate().is_some() && !matches!(self, Self::Endtoend(it) if it.lag.is_some())
    }

    pub fn mixed(&self) -> Option<&MixedLoad> {
        if let Self::Produce(produce) = self { produce.mixed.as_ref() } else { None }
    }

    /// True for a short burst that writes as much as it can.
    pub fn is_closed_append(&self) -> bool {
        match self {
            Self::Produce(produce) => produce.rate.is_none() && produce.mixed.is_none(),
            Self::Ceiling(ceiling) => {
                !ceiling.of.reads()
                    && ceiling.rate.is_none()
                    && !matches!(ceiling.of, CeilingLoop::Loopback | CeilingLoop::Compact)
            }
            _ => false,
        }
    }

    /// The size of the log, if a trial evicts it and reads it from the disk at its peak.
    pub fn cold_log_bytes(&self) -> Option<u64> {
        if let Self::Fetch(FetchWorkload { cold: true, log, as_group: false, .. }) = self {
            Some(*log)
        } else {
            None
        }
    }

    pub fn target(&self) -> Option<&ServerSpec> {
        match self {
            Self::Produce(ProduceWorkload { target, .. })
            | Self::Fetch(FetchWorkload { target, .. })
            | Self::Endtoend(EndToEndWorkload { target, .. })
            | Self::Remote(RemoteWorkload { target, .. })
            | Self::Restart(RestartWorkload { target, .. }) => Some(target),
            Self::Ceiling(_) => None,
        }
    }

    pub fn target_mut(&mut self) -> Option<&mut ServerSpec> {
        match self {
            Self::Produce(ProduceWorkload { target, .. })
            | Self::Fetch(FetchWorkload { target, .. })
            | Self::Endtoend(EndToEndWorkload { target, .. })
            | Self::Remote(RemoteWorkload { target, .. })
            | Self::Restart(RestartWorkload { target, .. }) => Some(target),
            Self::Ceiling(_) => None,
        }
    }

    /// The records that the workload appends, if its flags describe them.
    pub fn records_mut(&mut self) -> Option<&mut RecordSpec> {
        match self {
            Self::Produce(ProduceWorkload { records, .. })
            | Self::Endtoend(EndToEndWorkload { records, .. })
            | Self::Ceiling(CeilingWorkload { records, .. }) => Some(records),
            Self::Fetch(_) | Self::Restart(_) | Self::Remote(_) => None,
        }
    }

    pub fn partitions(&self) -> usize {
        match self {
            Self::Produce(it) => it.partitions as usize * self.mixed().map_or(1, |it| it.topics),
            Self::Fetch(FetchWorkload { partitions, .. })
            | Self::Endtoend(EndToEndWorkload { partitions: Some(partitions), .. }) => {
                *partitions as usize
            }
            Self::Ceiling(it) => it.threads as usize,
            _ => 1,
        }
    }

    /// The size of the log that is written before the workload's first trial, if there is one.
    pub fn log_bytes_mut(&mut self) -> Option<&mut u64> {
        match self {
            Self::Fetch(FetchWorkload { log, .. })
            | Self::Remote(RemoteWorkload { log, .. })
            | Self::Restart(RestartWorkload { log, .. }) => Some(log),
            Self::Endtoend(it) if it.behind.is_some() || it.beside.reads() => Some(&mut it.log),
            Self::Ceiling(it) if it.of.reads() || it.of == CeilingLoop::Compact => {
                Some(&mut it.log)
            }
            _ => None,
        }
    }

    /// Describes the load without its rate. Cases with the same description are comparable.
    pub fn load(&self) -> String {
        let records = |records: &RecordSpec| {
            let size = String::from(records.sizes());
            format!("{} x {size} bytes, {}", records.batch, records.payload())
        };
        let in_flight = |shape: &ConnectionArgs| many(shape.connections, "connection");
        match self {
            Self::Produce(it) => {
                let (records, shape) = (records(&it.records), in_flight(&it.shape));
                let logins = it.logins.map_or(String::new(), |rate| format!(", {rate} logins/s"));
                format!("{records}, {shape}, {}{logins}", many(it.partitions, "partition"))
            }
            Self::Fetch(it) if it.seeks => {
                format!("{}, {} MiB, seeks", if it.cold { "cold" } else { "hot" }, it.log >> 20)
            }
            Self::Remote(it) => format!("{}, {} MiB", it.load.words(), it.log >> 20),
            Self::Fetch(it) => {
                let cache = if it.cold { "cold" } else { "hot" };
                let replies = it.replies.as_ref().map_or(String::new(), |replies| {
                    format!(", {}, {} in flight", records(&replies.batch), replies.window)
                });
                let least = if it.as_group { 1 } else { it.partitions };
                let connections = many(it.connections.max(least), "connection");
                format!("{cache}, {} MiB, {connections}{replies}", it.log >> 20)
            }
            Self::Endtoend(it) => match it.behind {
                Some(behind) => {
                    let cache = if it.cold { "cold" } else { "hot" };
                    format!("{} MiB behind, {cache}", behind >> 20)
                }
                None => {
                    let pace = it.pace.map(|pace| format!(", {} MiB a second", pace >> 20));
                    let beside = if it.lag.is_some() {
                        "a lagging reader beside"
                    } else {
                        it.beside.words()
                    };
                    format!("{}, {beside}{}", records(&it.records), pace.unwrap_or_default())
                }
            },
            Self::Restart(it) => format!("killed at {} MiB", it.log >> 20),
            Self::Ceiling(it) if it.of.reads() => {
                let cache = if it.cold || it.of == CeilingLoop::Read { "cold" } else { "hot" };
                format!(
                    "{cache}, {} MiB, {}",
                    it.log >> 20,
                    many(it.shape.connections, "connection")
                )
            }
            Self::Ceiling(it) if it.of == CeilingLoop::Compact => {
                format!("{}, {} MiB", records(&it.records), it.log >> 20)
            }
            Self::Ceiling(it) => format!("{}, {}", records(&it.records), in_flight(&it.shape)),
        }
    }
}

fn many(count: u32, noun: &str) -> String {
    counted(count as usize, noun)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::target::Loss;

    fn workload(words: &str) -> Result<Workload, String> {
        Workload::parse(words.split_whitespace().map(String::from))
    }

    #[test]
    fn a_workload_reads_as_on_the_command_line_and_survives_a_record() {
        for words in [
            "produce --rate 1000 --record 100-200 --codec lz4",
            "fetch --cold --log 64MiB",
            "endtoend --behind 1MiB --cold",
            "restart --flags=--flush=os",
            "ceiling --of dsync",
        ] {
            let case = Case::new("x", workload(words).unwrap());
            let text = serde_json::to_string(&case).unwrap();
            assert_eq!(serde_json::from_str::<Case>(&text).unwrap(), case, "{text}");
        }
        let again = workload("produce --rate 1 --rate 2").unwrap();
        assert_eq!(again.rate(), Some(2.0));
        assert!(workload("fetch --rate 5").unwrap_err().contains("--rate"));
        assert!(workload("produce --server a:1 --kafka b:2").is_err());
    }

    #[test]
    fn an_ack_is_worth_what_its_policy_promises() {
        let loss = |words: &str| workload(words).unwrap().target().unwrap().loss();
        assert_eq!(loss("restart"), Loss::None);
        let flags = |flags: &str| ServerSpec::with_flags(flags).loss();
        assert_eq!(flags("--io direct --flush os"), Loss::Unbounded);
        assert_eq!(flags("--flush=bytes:1MiB"), Loss::Bounded);
        assert_eq!(flags("--flush group:50us --flush-method auto"), Loss::None);
        assert_eq!(loss("produce --server h:1 --topic-config flush.policy=os"), Loss::Unbounded);
        assert_eq!(loss("produce --kafka h:1"), Loss::Unbounded);
        assert_eq!(loss("produce --kafka h:1 --topic-config flush.messages=1"), Loss::None);
        assert!(Loss::None < Loss::Bounded && Loss::Bounded < Loss::Unbounded);
    }
}
