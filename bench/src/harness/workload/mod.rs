//! The workloads. They have the same flags on the command line and in an experiment file.

mod ceiling;
mod load;

use clap::{Args, Parser, Subcommand, ValueEnum};
use serde::{Deserialize, Serialize};

pub use crate::drivers::remote::{LiveCondition, RemoteLoad};
pub use crate::drivers::sustained::MixedLoad;
use crate::load::bucket::BucketSpec;
use crate::load::library::ProducerKind;
use crate::load::transactions::TransactionLoad;
use crate::metrics::row::DataPath;
use crate::server::target::ServerSpec;
use crate::text::counted;
use crate::units::{parse_bytes, parse_log, parse_pace, parse_rate};
pub use ceiling::{CeilingLoop, CeilingWorkload};
pub use load::{ConnectionArgs, Load, with_default_rate};

/// The most partitions and connections with `--smoke`.
const TINY_CROWD: u32 = 20;
const TINY_LOG: u64 = 8 << 20;
/// A reader with a lag reads one of this many equal parts of its log.
pub const LAGS: u64 = 10;

const READERS_HELP: &str =
    "Readers, each with one request of 1 MiB in flight; at least one for each partition";

/// A named workload: one row of an experiment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Case {
    /// The name in tables and charts. Rows that differ only in their rate share it.
    pub name: String,
    /// The name of its baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub against: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sweep: Option<SweepPoint>,
    #[serde(flatten)]
    pub workload: Workload,
}

/// The place of a case in a sweep.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SweepPoint {
    /// The name of the row that has the lists.
    pub row: String,
    pub parameters: Vec<Parameter>,
}

/// An item of a list, as the user wrote it, and the name of its flag.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Parameter {
    pub name: String,
    pub value: String,
}

impl Parameter {
    pub fn new(name: &str, value: &str) -> Self {
        Self { name: name.into(), value: value.into() }
    }
}

impl Case {
    pub fn new(name: impl Into<String>, workload: Workload) -> Self {
        Self { name: name.into(), against: None, sweep: None, workload }
    }

    pub fn parameters(&self) -> &[Parameter] {
        self.sweep.as_ref().map_or(&[], |it| &it.parameters)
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
    #[serde(flatten)]
    pub live: Load,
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
    pub load: Load,
    #[command(flatten)]
    #[serde(flatten)]
    pub target: ServerSpec,
    /// The client that sends the records
    #[arg(long, value_enum, default_value_t)]
    #[arg(conflicts_with_all = ["rate", "linger", "kafka", "tokio_uring"])]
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
    pub fn new(load: Load, target: ServerSpec) -> Self {
        let (by, logins, transactions) = (ProducerKind::Frames, None, None);
        Self { load, target, by, logins, transactions, mixed: None }
    }
}

#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[command(mut_arg("connections", |flag| flag.default_value("2").help(READERS_HELP)))]
pub struct FetchWorkload {
    // The log has the batches of this load, and `connections` counts the readers.
    #[command(flatten)]
    #[serde(flatten)]
    pub load: Load,
    #[command(flatten)]
    #[serde(flatten)]
    pub target: ServerSpec,
    /// Size of the log; it has the load's batches, or without --batch and --linger those of 64 KiB
    #[arg(long, default_value = "1GiB", value_parser = parse_log, value_name = "BYTES")]
    pub log: u64,
    /// Read the log once, from the disk; the run checks that nothing of it is cached
    #[arg(long)]
    pub cold: bool,
    // A trial lasts for its time: it leaves the rest of a cold log, and repeats a hot one.
    #[arg(long, hide = true)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed: bool,
    // Each fetch asks for one batch, and `--window` of them are in flight on each connection.
    #[arg(long, hide = true)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_batch: bool,
    // No flag: only `hotcold --remote` sets it, to measure the time to the first record.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub seeks: bool,
    // No flag: `hotcold` sets it. The readers then share the partitions, and read them once.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub as_group: bool,
}

#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[command(mut_arg("rate", with_default_rate))]
pub struct EndToEndWorkload {
    #[command(flatten)]
    #[serde(flatten)]
    pub load: Load,
    #[command(flatten)]
    #[serde(flatten)]
    pub target: ServerSpec,
    /// Background load that runs next to the live consumer
    #[arg(long, value_enum, default_value_t = BackgroundLoad::Nothing)]
    pub beside: BackgroundLoad,
    // Number of partitions for `--beside partitions`; `None` for the default. Only `--smoke` sets
    // it.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crowd: Option<u32>,
    /// Rate limit of the background load, such as 50MB/s [default: none]
    #[arg(long, value_parser = parse_pace, value_name = "RATE", requires = "beside")]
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
    #[arg(long, hide = true, conflicts_with = "behind")]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub same_shard: bool,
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
    pub load: Load,
    #[command(flatten)]
    #[serde(flatten)]
    pub target: ServerSpec,
    /// Size of the log when the server is killed; it has the batches that `fetch` reads
    #[arg(long, default_value = "256MiB", value_parser = parse_bytes, value_name = "BYTES")]
    pub log: u64,
}

#[derive(Parser)]
#[command(no_binary_name = true, disable_help_subcommand = true, args_override_self = true)]
struct WorkloadParser {
    #[command(subcommand)]
    workload: Workload,
}

/// The first line of an error, which names the mistake. The usage and the tips below it would be
/// those of another command.
fn mistake(error: &clap::Error) -> String {
    error.to_string().lines().next().unwrap_or_default().trim_start_matches("error: ").to_string()
}

impl Workload {
    /// Reads a workload such as `produce --rate 1000`. If a flag comes twice, the last one counts.
    pub fn parse(words: impl IntoIterator<Item = String>) -> Result<Self, String> {
        WorkloadParser::try_parse_from(words)
            .map(|words| words.workload)
            .map_err(|error| mistake(&error))
    }

    /// Shrinks the load for `--smoke`.
    pub fn shrink(&mut self) {
        self.log_bytes_mut().into_iter().for_each(|log| *log = TINY_LOG.min(*log));
        match self {
            Self::Endtoend(live) => live.crowd = Some(TINY_CROWD),
            Self::Produce(ProduceWorkload { load, .. })
            | Self::Ceiling(CeilingWorkload { load, .. }) => {
                load.partitions = TINY_CROWD.min(load.partitions);
                load.shape.connections = TINY_CROWD.min(load.shape.connections);
            }
            _ => {}
        }
    }

    /// Records that are due each second, if the workload has a fixed rate.
    pub fn rate(&self) -> Option<f64> {
        match self {
            Self::Produce(_) | Self::Endtoend(_) => self.load().rate,
            Self::Ceiling(it) if it.of == CeilingLoop::Dsync => it.load.rate,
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
            Self::Produce(produce) => produce.load.rate.is_none() && produce.mixed.is_none(),
            Self::Ceiling(ceiling) => {
                !ceiling.of.reads()
                    && self.rate().is_none()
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

    pub fn load(&self) -> &Load {
        match self {
            Self::Produce(ProduceWorkload { load, .. })
            | Self::Fetch(FetchWorkload { load, .. })
            | Self::Endtoend(EndToEndWorkload { load, .. })
            | Self::Restart(RestartWorkload { load, .. })
            | Self::Remote(RemoteWorkload { live: load, .. })
            | Self::Ceiling(CeilingWorkload { load, .. }) => load,
        }
    }

    /// True if a row counts the records of the load as producers have sent them.
    pub fn counts_own_records(&self) -> bool {
        match self {
            Self::Produce(_) => true,
            Self::Endtoend(it) => it.behind.is_none(),
            Self::Ceiling(it) => it.of.work() == DataPath::Served && !it.of.reads(),
            _ => false,
        }
    }

    pub fn partitions(&self) -> usize {
        match self {
            Self::Ceiling(it) => it.threads as usize,
            _ => self.load().partitions as usize * self.mixed().map_or(1, |it| it.topics),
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

    /// Describes the work without its rate.
    pub fn describe(&self) -> String {
        let (load, cache) = (self.load(), |is_cold| if is_cold { "cold" } else { "hot" });
        let (appends, readers) = (load.describe_without_rate(), load.shape.connections);
        let log = |bytes: u64| {
            let (batch, partitions) =
                (load.log_batch(), counted(load.partitions as usize, "partition"));
            format!(
                "{} MiB of {}, {} a batch, {partitions}",
                bytes >> 20,
                batch.describe(),
                batch.batch
            )
        };
        let reads = |is_cold, bytes, readers: u32| {
            format!("{}, {}, {}", cache(is_cold), log(bytes), counted(readers as usize, "reader"))
        };
        match self {
            Self::Produce(it) => {
                appends + &it.logins.map_or(String::new(), |rate| format!(", {rate} logins/s"))
            }
            Self::Fetch(it) if it.seeks => format!("{}, {}, seeks", cache(it.cold), log(it.log)),
            Self::Fetch(it) if it.as_group || it.by_batch => reads(it.cold, it.log, readers),
            Self::Fetch(it) => reads(it.cold, it.log, readers.max(load.partitions)),
            Self::Remote(it) => format!("{}, {} MiB", it.load.words(), it.log >> 20),
            Self::Endtoend(EndToEndWorkload { behind: Some(behind), cold, .. }) => {
                format!("{appends}, {} MiB behind, {}", behind >> 20, cache(*cold))
            }
            Self::Endtoend(it) => {
                let pace = it.pace.map(|pace| format!(", {} MiB a second", pace >> 20));
                let beside =
                    if it.lag.is_some() { "a lagging reader beside" } else { it.beside.words() };
                format!("{appends}, {beside}{}", pace.unwrap_or_default())
            }
            Self::Restart(it) => format!("killed at {}", log(it.log)),
            Self::Ceiling(it) if it.of.reads() => {
                reads(it.cold || it.of == CeilingLoop::Read, it.log, readers)
            }
            Self::Ceiling(it) if it.of == CeilingLoop::Compact => log(it.log),
            Self::Ceiling(_) => appends,
        }
    }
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
        assert!(workload("fetch --pace 5").unwrap_err().contains("--pace"));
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
