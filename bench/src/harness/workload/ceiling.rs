//! The workloads without a server: minimal loops that show the ceilings of a machine.

use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};

use super::{ConnectionArgs, one};
use crate::load::records::RecordSpec;
use crate::metrics::row::DataPath;
use crate::units::parse_log;

#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct CeilingWorkload {
    #[arg(long, value_enum)]
    pub of: CeilingLoop,
    #[command(flatten)]
    #[serde(flatten)]
    pub records: RecordSpec,
    #[command(flatten)]
    #[serde(flatten)]
    pub shape: ConnectionArgs,
    /// Files that a serving loop appends to, round-robin
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    #[serde(default = "one")]
    pub partitions: u32,
    /// Size of the file that a reading loop reads, or of the log that is compacted
    #[arg(long, default_value = "256MiB", value_parser = parse_log, value_name = "BYTES")]
    #[serde(default = "quarter_gib")]
    pub log: u64,
    /// Read the file once, from the disk and not from the cache
    #[arg(long)]
    #[serde(default)]
    pub cold: bool,
    /// Reads of 1 MiB that `read` has in flight
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..=256))]
    #[serde(default = "four")]
    pub depth: u32,
    /// Jobs of `dsync` and `read`, or pairs of server and client threads that send a cached file
    #[arg(long, default_value_t = 1, conflicts_with = "cold")]
    #[serde(default = "one")]
    pub threads: u32,
    // The number of the directory that all jobs use. Only `quick` sets it.
    #[arg(long, hide = true)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only_dir: Option<usize>,
    /// Delay each ack of a serving loop by this many percent of the time it took
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=1000))]
    #[serde(default)]
    pub slower: u32,
    // No flag: `flush` sets it for `dsync`, which then commits the records that are due at this
    // rate.
    #[arg(skip)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<f64>,
}

fn four() -> u32 {
    4
}

fn quarter_gib() -> u64 {
    256 << 20
}

impl CeilingWorkload {
    /// A loop for these records and connections, with defaults for everything else.
    pub fn plain(of: CeilingLoop, records: RecordSpec, shape: ConnectionArgs) -> Self {
        let (partitions, log, cold, slower) = (one(), quarter_gib(), false, 0);
        let (depth, threads, only_dir) = (four(), one(), None);
        Self {
            of,
            records,
            shape,
            partitions,
            log,
            cold,
            depth,
            threads,
            only_dir,
            slower,
            rate: None,
        }
    }

    /// True for a loop that writes to all drives, with enough in flight to show their bandwidth.
    pub fn shows_write_bandwidth(&self) -> bool {
        let requests =
            f64::from(self.records.batch) * f64::from(self.shape.connections * self.shape.window);
        let is_deep = requests * self.records.sizes().mean() >= f64::from(8 << 20);
        let is_plain = self.only_dir.is_none() && self.rate.is_none();
        self.of == CeilingLoop::Dsync && is_deep && is_plain
    }
}

/// The minimal loops. Each does only the work that a server cannot avoid, so it shows a ceiling of
/// the machine.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CeilingLoop {
    /// Sequential buffered writes, then write-back.
    Append,
    /// Sequential writes with `O_DIRECT`, without a sync.
    AppendDirect,
    /// A write and its fdatasync, on a file that grows.
    Fdatasync,
    /// A write and its fdatasync, on a file that was written before.
    Prewritten,
    /// Writes with `O_DIRECT` and `RWF_DSYNC`, as many in flight as the connections' windows.
    Dsync,
    /// One-way TCP over loopback.
    Loopback,
    /// Receive, check, write, ack.
    Serve,
    /// Receive, check, write, one fdatasync for each request, ack.
    ServeEach,
    /// Receive, check, write, group commit with fdatasync, ack.
    ServeDurable,
    /// Receive, check, write, one syncfs for all files, ack.
    ServeSyncfs,
    /// Receive, check, a write with `O_DIRECT` and `RWF_DSYNC`, ack.
    ServeDsync,
    /// Read a file and send it.
    Send,
    /// Send a file by sendfile.
    Sendfile,
    /// Send a file by splice.
    Splice,
    /// Read a file with `O_DIRECT`.
    Read,
    /// Compact a log in which half of the records are obsolete, without a rate limit.
    Compact,
}

impl CeilingLoop {
    pub fn reads(self) -> bool {
        matches!(self, Self::Send | Self::Sendfile | Self::Splice | Self::Read)
    }

    /// The parts of the machine that the loop's bytes pass through.
    pub fn work(self) -> DataPath {
        match self {
            Self::Loopback => DataPath::Socket,
            Self::Append | Self::AppendDirect | Self::Fdatasync => DataPath::File,
            Self::Prewritten | Self::Dsync | Self::Read | Self::Compact => DataPath::File,
            _ => DataPath::Served,
        }
    }
}
