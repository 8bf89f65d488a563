//! The workloads without a server: minimal loops that show the ceilings of a machine.

use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};

use super::Load;
use crate::metrics::row::DataPath;
use crate::units::parse_log;

#[derive(Args, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct CeilingWorkload {
    #[arg(long, value_enum)]
    pub of: CeilingLoop,
    // Only `dsync` follows a rate: it then commits the records that are due.
    #[command(flatten)]
    #[serde(flatten)]
    pub load: Load,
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
    /// Jobs of a loop with `O_DIRECT`, or pairs of server and client threads that send a file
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
}

fn one() -> u32 {
    1
}

fn four() -> u32 {
    4
}

fn quarter_gib() -> u64 {
    256 << 20
}

impl CeilingWorkload {
    /// A loop for this load, with defaults for everything else.
    pub fn plain(of: CeilingLoop, load: Load) -> Self {
        let (depth, threads, only_dir) = (four(), one(), None);
        Self { of, load, log: quarter_gib(), cold: false, depth, threads, only_dir, slower: 0 }
    }

    /// True for a loop that writes to all drives, with enough in flight to show their bandwidth.
    pub fn shows_write_bandwidth(&self) -> bool {
        let Load { records, shape, rate, .. } = &self.load;
        let in_flight = f64::from(records.batch) * f64::from(shape.connections * shape.window);
        let is_deep = in_flight * records.mean_bytes() >= f64::from(8 << 20);
        let is_plain = self.only_dir.is_none() && rate.is_none();
        self.of == CeilingLoop::AppendDsync && is_deep && is_plain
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
    /// Overwrites with `O_DIRECT` and `RWF_DSYNC`, as many in flight as the connections' windows.
    Dsync,
    /// The same into new blocks, as a log needs them.
    AppendDsync,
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
            Self::Append | Self::AppendDirect | Self::AppendDsync | Self::Fdatasync => {
                DataPath::File
            }
            Self::Prewritten | Self::Dsync | Self::Read | Self::Compact => DataPath::File,
            _ => DataPath::Served,
        }
    }
}
