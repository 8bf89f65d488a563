//! The rows of `quick`'s report, the loads that a search may give them, and their ceilings.

use crate::commands::sizing::Hardware;
use crate::harness::workload::Case;
use crate::text::counted;

/// Small durable appends go to this many partitions, as in a typical topic.
pub const SMALL_PARTITIONS: u32 = 100;
const CONNECTIONS_MAX: u32 = 1000;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum PeakKind {
    Durable,
    /// The same with `--io direct`.
    Direct,
    Small,
    Single,
    Os,
    Cached,
    Cold,
}

impl PeakKind {
    pub const ALL: [Self; 7] = [
        Self::Durable,
        Self::Direct,
        Self::Small,
        Self::Single,
        Self::Os,
        Self::Cached,
        Self::Cold,
    ];

    /// The name of its trials, for `--rows`, `--verbose` and JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Durable => "peak durable",
            Self::Direct => "peak direct",
            Self::Small => "peak small",
            Self::Single => "one append",
            Self::Os => "peak os",
            Self::Cached => "peak cached",
            Self::Cold => "peak cold",
        }
    }

    pub fn title(self) -> &'static str {
        match self {
            Self::Durable => "durable throughput",
            Self::Direct => "with --io direct",
            Self::Small => "durable, small",
            Self::Single => "one durable append",
            Self::Os => "not durable (os)",
            Self::Cached => "cached reads",
            Self::Cold => "cold reads",
        }
    }

    pub fn ceiling_name(self) -> Option<&'static str> {
        match self {
            Self::Durable => Some("drive write"),
            Self::Single => Some("drive latency"),
            Self::Cached => Some("loopback read"),
            Self::Cold => Some("drive read"),
            Self::Direct | Self::Small | Self::Os => None,
        }
    }

    pub fn is_read(self) -> bool {
        matches!(self, Self::Cached | Self::Cold)
    }

    /// Appends begin below the drives' speed. Reads have their final shards, because each number
    /// needs its own log.
    pub fn first_load(self, hardware: Hardware) -> PeakLoad {
        let appending = hardware.shards_for(hardware.write_rate / 2);
        let (shards, kib, depth) = match self {
            Self::Durable | Self::Direct | Self::Os => (appending, 256, 16),
            Self::Small => (appending, 1, 256),
            Self::Single => (1, 1, 1),
            Self::Cached => (hardware.shards.max(1), 1024, 2),
            Self::Cold => (hardware.shards_for(hardware.read_rate), 1024, 2),
        };
        PeakLoad { kind: self, shards, kib, depth, partitions: 1, hardware }
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct PeakLoad {
    pub kind: PeakKind,
    pub shards: u32,
    /// The size of a request, in records of 1 KiB.
    pub kib: u32,
    /// Requests in flight for each shard.
    pub depth: u32,
    /// Partitions for each shard. Small appends have [`SMALL_PARTITIONS`] in all.
    pub partitions: u32,
    pub hardware: Hardware,
}

/// A program without ringlog that shows what the hardware gives a row.
#[derive(Clone, Debug)]
pub struct CeilingCase {
    pub case: Case,
    /// Such as "2 jobs of 1M x 8".
    pub method: String,
}

impl PeakLoad {
    pub fn total_partitions(self) -> u32 {
        match self.kind {
            PeakKind::Small => SMALL_PARTITIONS,
            PeakKind::Single => 1,
            _ => (self.partitions * self.shards).next_multiple_of(self.hardware.dirs.max(1)),
        }
    }

    fn log_bytes(self) -> u64 {
        match self.kind {
            PeakKind::Cold => self.hardware.cold_log(self.shards),
            _ => self.hardware.hot_log(self.shards),
        }
    }

    fn connections(self) -> u32 {
        let each = match self.kind {
            PeakKind::Durable | PeakKind::Direct | PeakKind::Os => 4,
            PeakKind::Small => 16,
            PeakKind::Single | PeakKind::Cached | PeakKind::Cold => self.depth,
        };
        (each * self.shards).min(CONNECTIONS_MAX / self.shards * self.shards)
    }

    fn window(self) -> u32 {
        (self.depth * self.shards / self.connections()).max(1)
    }

    /// The size of a request and the number in flight on all connections, such as "256K x 16".
    pub fn text(self) -> String {
        format!("{} x {}", size(self.kib), self.connections() * self.window())
    }

    /// The flags with which `soak` has the same durable appends.
    pub fn soak_flags(self) -> String {
        let Self { shards, kib, .. } = self;
        // A soak's producer has a connection to each shard, and a load thread has whole producers.
        let (partitions, producers) =
            (self.total_partitions(), (self.connections() / shards).max(shards));
        let window = self.depth.div_ceil(producers);
        let direct = if self.kind == PeakKind::Direct { " --flags=--io=direct" } else { "" };
        format!(
            "--shards {shards} --partitions {partitions} --batch {kib} --connections {producers} \
             --window {window}{direct}"
        )
    }

    pub fn case(self) -> Case {
        self.case_named(self.kind.name())
    }

    pub fn case_named(self, name: &str) -> Case {
        let (connections, partitions) = (self.connections(), self.total_partitions());
        let shape = format!("--connections {connections} --partitions {partitions}");
        let appends = format!("produce {shape} --batch {} --window {}", self.kib, self.window());
        let reads = format!("fetch {shape} --timed --log {}", self.log_bytes());
        let (words, policy) = match self.kind {
            PeakKind::Durable | PeakKind::Small | PeakKind::Single => (appends, " --flush group"),
            PeakKind::Direct => (appends, " --io direct --flush group"),
            PeakKind::Os => (appends, " --flush os"),
            PeakKind::Cached => (reads, ""),
            PeakKind::Cold => (reads + " --cold", ""),
        };
        Case::parse(name, &words, Some(format!("--flags=--shards {}{policy}", self.shards)))
    }

    /// The drives alone, with `jobs` that each have `depth` requests of `kib` in flight.
    fn drives(self, name: &str, jobs: u32, (kib, depth): (u32, u32), more: &str) -> CeilingCase {
        let words = if self.kind.is_read() {
            // The ceiling reads as much as the row, because less might fit into a cache below the
            // kernel. Fewer jobs read its files again, so that no new ones need writing.
            let all = self.hardware.jobs();
            let log = (self.log_bytes() / u64::from(all)).max(1 << 20) * u64::from(jobs.min(all));
            format!("read --log {log} --depth {depth}")
        } else {
            format!(
                "append-dsync --record 65536 --batch {} --connections 1 --window {depth}",
                kib / 64
            )
        };
        CeilingCase {
            case: Case::parse(name, &format!("ceiling --threads {jobs} --of {words} {more}"), None),
            method: format!("{} of {} x {depth}", counted(jobs as usize, "job"), size(kib)),
        }
    }

    /// The drives alone, with as many bytes in flight as this load has.
    pub fn at_own_depth(self) -> Case {
        let in_flight = (self.kib * self.depth).max(64);
        let shape = (in_flight.min(1024), (in_flight / 1024).clamp(1, 64));
        let own = self.drives("", self.shards.max(self.hardware.dirs), shape, "");
        let verb = if self.kind.is_read() { "reads" } else { "writes" };
        Case { name: format!("{verb} by {}", own.method), ..own.case }
    }

    /// The ceiling of this row for each directory alone, if there are several.
    pub fn by_dir(self) -> Vec<Case> {
        let (dirs, name) = (self.hardware.dirs, self.kind.ceiling_name().unwrap_or_default());
        let of = |dir: u32| {
            let (name, only) = (format!("{name}, --dir {}", dir + 1), format!("--only-dir {dir}"));
            self.drives(&name, self.hardware.jobs() / dirs, (1024, 16), &only).case
        };
        let is_wanted = dirs > 1 && matches!(self.kind, PeakKind::Durable | PeakKind::Cold);
        (0..dirs).filter(|_| is_wanted).map(of).collect()
    }

    /// The candidates for this row's ceiling, of which the best counts.
    pub fn ceilings(self) -> Vec<CeilingCase> {
        let Some(name) = self.kind.ceiling_name() else { return Vec::new() };
        let of = |words: String, method: &str| CeilingCase {
            case: Case::parse(name, &format!("ceiling --of {words}"), None),
            method: method.into(),
        };
        let drives = |shape| self.drives(name, self.hardware.jobs(), shape, "");
        let flush = |(how, method)| of(format!("{how} --connections 1 --window 1"), method);
        let send = |via: &str| {
            let threads = format!("--threads {} --connections {}", self.shards, self.depth);
            of(format!("{via} --log {} {threads}", self.log_bytes()), via)
        };
        match self.kind {
            PeakKind::Durable => [(1024, 16), (256, 32)].map(drives).to_vec(),
            PeakKind::Single => {
                [("dsync", "RWF_DSYNC"), ("prewritten", "fdatasync")].map(flush).to_vec()
            }
            PeakKind::Cached => ["sendfile", "splice", "send"].map(send).to_vec(),
            PeakKind::Cold => [(1024, 8), (1024, 32)].map(drives).to_vec(),
            PeakKind::Direct | PeakKind::Small | PeakKind::Os => Vec::new(),
        }
    }
}

fn size(kib: u32) -> String {
    if kib >= 1024 { format!("{}M", kib / 1024) } else { format!("{kib}K") }
}
