//! The rows of `quick`'s report, the loads that a search may give them, and their ceilings.

use crate::work::task::{Case, Task};

/// Small durable appends go to this many partitions, as in a typical topic.
pub const SMALL_PARTITIONS: u32 = 100;
const CONNECTIONS_MAX: u32 = 1000;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    Durable,
    Small,
    Single,
    Os,
    Cached,
    Cold,
}

impl Kind {
    pub const ALL: [Kind; 6] =
        [Kind::Durable, Kind::Small, Kind::Single, Kind::Os, Kind::Cached, Kind::Cold];

    /// The name of its trials, for `--rows`, `--verbose` and JSON.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Durable => "peak durable",
            Kind::Small => "peak small",
            Kind::Single => "one append",
            Kind::Os => "peak os",
            Kind::Cached => "peak cached",
            Kind::Cold => "peak cold",
        }
    }

    pub fn title(self) -> &'static str {
        match self {
            Kind::Durable => "durable throughput",
            Kind::Small => "durable, small",
            Kind::Single => "one durable append",
            Kind::Os => "not durable (os)",
            Kind::Cached => "cached reads",
            Kind::Cold => "cold reads",
        }
    }

    pub fn ceiling_name(self) -> Option<&'static str> {
        match self {
            Kind::Durable => Some("drive write"),
            Kind::Single => Some("drive latency"),
            Kind::Cached => Some("loopback read"),
            Kind::Cold => Some("drive read"),
            Kind::Small | Kind::Os => None,
        }
    }

    /// The load with which a search begins.
    pub fn first_load(self, shards: u32, log_bytes: u64) -> Load {
        let (kib, depth) = match self {
            Kind::Durable | Kind::Os => (256, 16),
            Kind::Small => (1, 256),
            Kind::Single => (1, 1),
            Kind::Cached | Kind::Cold => (1024, 2),
        };
        Load { kind: self, shards, kib, depth, partitions: 1, direct: false, log_bytes }
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Load {
    pub kind: Kind,
    pub shards: u32,
    /// The size of a request, in records of 1 KiB.
    pub kib: u32,
    /// Requests in flight for each shard.
    pub depth: u32,
    /// Partitions for each shard. Small appends have [`SMALL_PARTITIONS`] in all.
    pub partitions: u32,
    /// The server runs with `--io direct`.
    pub direct: bool,
    pub log_bytes: u64,
}

/// A program without ringlog that shows what the hardware gives a row.
#[derive(Clone, Debug)]
pub struct Ceiling {
    pub case: Case,
    /// Such as "1M x 8".
    pub method: String,
}

impl Load {
    pub fn total_partitions(self) -> u32 {
        if self.kind == Kind::Small { SMALL_PARTITIONS } else { self.partitions * self.shards }
    }

    fn connections(self) -> u32 {
        let each = match self.kind {
            Kind::Durable | Kind::Os => 4,
            Kind::Small => 16,
            Kind::Single | Kind::Cached | Kind::Cold => self.depth,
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

    pub fn case(self) -> Case {
        self.case_named(self.kind.name())
    }

    pub fn case_named(self, name: &str) -> Case {
        let (connections, partitions) = (self.connections(), self.total_partitions());
        let shape = format!("--connections {connections} --partitions {partitions}");
        let appends = format!("produce {shape} --batch {} --window {}", self.kib, self.window());
        let reads = format!("fetch {shape} --log {}", self.log_bytes);
        let (words, policy) = match self.kind {
            Kind::Durable | Kind::Small | Kind::Single => (appends, " --flush group"),
            Kind::Os => (appends, " --flush os"),
            Kind::Cached => (reads, ""),
            Kind::Cold => (reads + " --cold", ""),
        };
        let io = if self.direct { " --io direct" } else { "" };
        case(name, &words, Some(format!("--flags=--shards {}{io}{policy}", self.shards)))
    }

    /// The candidates for this row's ceiling, of which the best counts.
    pub fn ceilings(self) -> Vec<Ceiling> {
        let Some(name) = self.kind.ceiling_name() else { return Vec::new() };
        let of = |words: String, method: String| Ceiling {
            case: case(name, &format!("ceiling --of {words}"), None),
            method,
        };
        let write = |(kib, depth): (u32, u32)| {
            let words = format!("dsync --record 65536 --batch {} --connections 1", kib / 64);
            of(format!("{words} --window {depth}"), format!("{} x {depth}", size(kib)))
        };
        let flush = |(how, method): (&str, &str)| {
            of(format!("{how} --batch 1 --connections 1 --window 1"), method.to_string())
        };
        let log = format!("--log {}", self.log_bytes);
        let send = |via: &str| {
            let threads = format!("--threads {} --connections {}", self.shards, self.depth);
            of(format!("{via} {log} {threads}"), via.to_string())
        };
        let read = |depth: u32| of(format!("read {log} --depth {depth}"), format!("1M x {depth}"));
        match self.kind {
            Kind::Durable => [(4096, 8), (1024, 16), (256, 32)].map(write).to_vec(),
            Kind::Single => {
                [("dsync", "RWF_DSYNC"), ("prewritten", "fdatasync")].map(flush).to_vec()
            }
            Kind::Cached => ["sendfile", "splice", "send"].map(send).to_vec(),
            Kind::Cold => [8, 32].map(read).to_vec(),
            Kind::Small | Kind::Os => Vec::new(),
        }
    }
}

fn size(kib: u32) -> String {
    if kib >= 1024 { format!("{}M", kib / 1024) } else { format!("{kib}K") }
}

/// `flags` is one word that may have spaces.
pub fn case(name: &str, words: &str, flags: Option<String>) -> Case {
    let task = Task::parse(words.split_whitespace().map(String::from).chain(flags));
    Case { name: name.into(), against: None, task: task.expect("these words are our own") }
}
