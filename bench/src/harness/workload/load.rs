//! The description of a load. Every command takes it with the same flags and the same defaults.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Args, CommandFactory, FromArgMatches, Parser};
use serde::{Deserialize, Serialize};

use crate::drivers::backlog::LOG_BATCH_BYTES;
use crate::load::batches::RECORD_OVERHEAD;
use crate::load::mixed::plan::Production;
use crate::load::records::RecordSpec;
use crate::text::{counted, precise, size, thousands};
use crate::units::{Rate, parse_batch_size, parse_linger};

/// The records per second of a command that needs a rate and was given none.
const RATE_DEFAULT: &str = "10000";
/// The default of `--batch-size` is Kafka's `max.request.size`, less some headroom.
const BATCH_BYTES: u64 = 1_000_000;
/// An upper bound of the bytes that a batch needs for a record, besides its key and its value.
const RECORD_OVERHEAD_MAX: f64 = 24.0;
const REQUEST_BYTES_MAX: u64 = 256 << 20;
/// Without a linger, each request leaves when it is due, so an open loop needs no other window.
const OPEN_WINDOW: usize = 1 << 16;

// The structs below have no doc comments, because clap would show those as the commands' help.
#[derive(Parser)]
#[command(no_binary_name = true, args_override_self = true, about = None, long_about = None)]
struct LoadFlags {
    /// A TOML file with the flags of a load, such as `rate = "20MB/s"`; flags override it
    #[arg(long, value_name = "FILE")]
    load: Option<PathBuf>,
    /// Records per second such as 50k, or bytes of keys and values such as 20MB/s, whether the
    /// server keeps up or not (open loop); 0 or none for as many as it takes (closed loop)
    #[arg(long)]
    rate: Option<Rate>,
    #[command(flatten)]
    records: RecordSpec,
    /// Records in each request; they form one batch for each of its partitions [default: 1, or
    /// with --linger what fits into --batch-size]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    batch: Option<u32>,
    /// Most bytes of uncompressed records in a request [default: 1MB with --linger]
    #[arg(long, value_parser = parse_batch_size, value_name = "BYTES")]
    batch_size: Option<u64>,
    /// Longest wait for more records, as Kafka's linger.ms [default: until the request is full]
    #[arg(long, value_parser = parse_linger, value_name = "TIME")]
    linger: Option<Duration>,
    /// Number of partitions of the topic
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    partitions: u32,
    #[command(flatten)]
    shape: ConnectionArgs,
    /// With a rate, send requests at random times, not evenly spaced
    #[arg(long)]
    poisson: bool,
}

#[derive(Args, Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ConnectionArgs {
    /// Number of producers
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub connections: u32,
    /// Requests in flight on each connection, in a closed loop or with --linger
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub window: u32,
}

impl Default for ConnectionArgs {
    fn default() -> Self {
        Self { connections: 16, window: 16 }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Load {
    #[serde(flatten)]
    pub records: RecordSpec,
    /// Records per second over all producers; `None` for a closed loop.
    pub rate: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub linger: Option<Duration>,
    pub poisson: bool,
    #[serde(flatten)]
    pub shape: ConnectionArgs,
    pub partitions: u32,
    /// False if no flag has said how records are batched.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_batched: bool,
}

impl Default for Load {
    fn default() -> Self {
        Self::closed(RecordSpec::default(), ConnectionArgs::default())
    }
}

/// Changes `--rate` for a command that has no closed loop.
pub fn with_default_rate(flag: Arg) -> Arg {
    let fixed = |text: &str| match text.parse()? {
        Rate::Highest => Err("this command needs a fixed rate".to_string()),
        rate => Ok(rate),
    };
    let help = "Records per second such as 50k, or bytes of keys and values such as 20MB/s";
    flag.default_value(RATE_DEFAULT).value_parser(fixed).help(help)
}

impl LoadFlags {
    fn resolve(self) -> Result<Load, String> {
        let Self { rate, mut records, batch, batch_size, linger, partitions, shape, .. } = self;
        let each = records.mean_bytes();
        let bytes = batch_size.or(linger.filter(|_| batch.is_none()).map(|_| BATCH_BYTES));
        let fitting = bytes.map(|bytes| (bytes as f64 / (each + RECORD_OVERHEAD_MAX)) as u32);
        let batch = batch.into_iter().chain(fitting).min();
        records.batch = batch.unwrap_or(1).max(1);
        if f64::from(records.batch) * each > REQUEST_BYTES_MAX as f64 {
            return Err(format!("a request has over {}: lower --batch", size(REQUEST_BYTES_MAX)));
        }
        let rate = rate.map_or(Ok(None), |rate| rate.records_per_s(each))?;
        let (poisson, is_batched) = (self.poisson, batch.is_some());
        Ok(Load { records, rate, linger, poisson, shape, partitions, is_batched })
    }
}

impl Args for Load {
    fn augment_args(command: clap::Command) -> clap::Command {
        command.args(LoadFlags::command().get_arguments().map(|it| it.clone().help_heading("Load")))
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for Load {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let resolved = LoadFlags::from_arg_matches(matches)?.resolve();
        resolved.map_err(|why| clap::Error::raw(ErrorKind::ValueValidation, why + "\n"))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|load| *self = load)
    }
}

impl Load {
    /// Reads flags such as `--rate=10k`. If one comes twice, the last one counts.
    pub fn parse(words: impl IntoIterator<Item = String>) -> Result<Self, String> {
        LoadFlags::try_parse_from(words).map_err(|error| super::mistake(&error))?.resolve()
    }

    /// Returns true if a load has a flag of this name.
    pub fn has_flag(name: &str) -> bool {
        LoadFlags::command().get_arguments().any(|flag| flag.get_long() == Some(name))
    }

    /// The keys of a load file, as a list.
    pub fn keys() -> String {
        let command = LoadFlags::command();
        let names = command.get_arguments().filter_map(Arg::get_long).filter(|it| *it != "load");
        names.collect::<Vec<_>>().join(", ")
    }

    /// A closed loop over one partition.
    pub fn closed(records: RecordSpec, shape: ConnectionArgs) -> Self {
        let (rate, linger, poisson, is_batched) = (None, None, false, records.batch > 1);
        Self { records, rate, linger, poisson, shape, partitions: 1, is_batched }
    }

    pub fn or_default_rate(&self) -> Self {
        self.at(self.rate.or(RATE_DEFAULT.parse().ok()))
    }

    pub fn at(&self, rate: Option<f64>) -> Self {
        Self { rate, ..self.clone() }
    }

    /// Returns true if a request has batches for several partitions.
    pub fn spreads_keys(&self) -> bool {
        self.records.key_sizes().high > 0 && self.partitions > 1
    }

    /// Builds the plan for this load's producers. They cycle through prepared record values, whose
    /// number a workload file may set by `values`.
    pub fn production(&self, values: Option<usize>) -> io::Result<Production> {
        let is_on_time = self.rate.is_some() && self.linger.is_none();
        Ok(Production {
            producers: self.shape.connections as usize,
            is_poisson: self.poisson,
            linger: self.linger,
            window: if is_on_time { OPEN_WINDOW } else { self.shape.window as usize },
            ..Production::of(&self.records, values, self.rate)?
        })
    }

    /// The mean number of records in a request, while the server keeps up.
    pub fn request_records(&self) -> f64 {
        let each = self.rate.map(|rate| rate / f64::from(self.shape.connections));
        let lingered = each.zip(self.linger).map(|(rate, time)| rate * time.as_secs_f64());
        lingered.map_or(f64::MAX, |more| 1.0 + more.floor()).min(self.records.batch.into())
    }

    /// The mean number of records in a batch. Keys divide a request among the partitions.
    pub fn batch_records(&self) -> f64 {
        let (records, partitions) = (self.request_records(), f64::from(self.partitions));
        let reached = partitions * (1.0 - (1.0 - 1.0 / partitions).powf(records));
        if self.spreads_keys() { records / reached } else { records }
    }

    /// The records of the load's mean batch, for a loop without producers.
    pub fn mean_batch(&self) -> RecordSpec {
        RecordSpec { batch: self.batch_records().round() as u32, ..self.records.clone() }
    }

    /// The batches of a log that is written to be read: this load's, or else those of 64 KiB.
    pub fn log_batch(&self) -> RecordSpec {
        let fitting = LOG_BATCH_BYTES / (self.records.mean_bytes() as usize + RECORD_OVERHEAD);
        let large = RecordSpec { batch: fitting.max(1) as u32, ..self.records.clone() };
        if self.is_batched { self.mean_batch() } else { large }
    }

    /// Such as "9,770 records/s (20.0 MB/s) of 2048 random bytes, zstd, a linger of 5ms, ...".
    pub fn describe(&self) -> String {
        let rate = self.rate.map_or("a closed loop".into(), |rate| {
            let bytes = precise(rate * self.records.mean_bytes() / 1e6);
            format!("{} records/s ({bytes} MB/s)", thousands(rate.round() as i64))
        });
        let arrivals = if self.poisson && self.rate.is_some() { " at random times" } else { "" };
        format!("{rate}{arrivals} of {}", self.describe_without_rate())
    }

    pub fn describe_without_rate(&self) -> String {
        let batch = self.records.batch;
        let batching = match self.linger {
            Some(time) => format!("a linger of {} ms", time.as_secs_f64() * 1e3),
            None => format!("requests of {}", counted(batch as usize, "record")),
        };
        format!(
            "{}, {batching}, {}, {}",
            self.records.describe(),
            counted(self.shape.connections as usize, "producer"),
            counted(self.partitions as usize, "partition")
        )
    }
}
