//! The settings of the server as the user gave them. Help, settings file and environment variables
//! follow from the one list here.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;

use clap::ValueEnum;
use serde::Serialize;

use super::units::{ByteSize, TimeSpan};
use super::{BusyPollFlag, FetchPathFlag, FlushMethodFlag, IoFlag, PreallocFlag, WritePathFlag};
use crate::policy::flush::FlushPolicy;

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

/// The switch for all choices that the server makes by timing itself.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AutotuneFlag {
    /// Time the send paths, and syncfs against fdatasync, and use the faster
    On,
    /// Use sendfile for replies from 64 KiB on and never syncfs for appends, so that every run
    /// behaves the same
    Off,
}

impl AutotuneFlag {
    pub(crate) fn is_on(self) -> bool {
        self == AutotuneFlag::On
    }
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
            pub(super) fn has(&self, key: &str) -> bool {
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
    /// Address that clients are told for the first shard, as it is seen from outside a container or
    /// NAT; shard i is at port + i [default: the host that a client dialled, and the real ports]
    advertise: String, "RINGLOG_ADVERTISE" [value_name = "HOST[:PORT]"];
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
    group_retention: TimeSpan, "RINGLOG_GROUP_RETENTION" [value_name = "TIME"];
    /// Time that a group without members waits for further ones when one joins, so that consumers
    /// who start together need only one rebalance [default: 0s]
    group_join_delay: TimeSpan, "RINGLOG_GROUP_JOIN_DELAY" [value_name = "TIME"];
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
    /// Choices by run-time measurements [default: on]
    autotune: AutotuneFlag, "RINGLOG_AUTOTUNE" [];
    /// Measure the send paths again for --fetch-path auto, instead of using remembered results
    recalibrate: bool, "RINGLOG_RECALIBRATE"
        [num_args = 0..=1, default_missing_value = "true"];
    /// Method for buffered writes when the engine is io_uring [default: auto]
    write_path: WritePathFlag, "RINGLOG_WRITE_PATH" [];
    /// Look for a lone client's next request for a moment before sleeping; this makes its requests
    /// faster and takes more CPU time [default: auto]
    busy_poll: BusyPollFlag, "RINGLOG_BUSY_POLL" [];
    /// Checks on clients' record batches before they are stored [default: deep]
    validate: ValidateFlag, "RINGLOG_VALIDATE" [];
    /// Largest request, without its length prefix [default: 8MiB, or less in little memory; 100MiB
    /// for Kafka's clients]
    frame_max: ByteSize, "RINGLOG_FRAME_MAX" [value_name = "SIZE"];
    /// Most bytes that one fetch returns [default: 8MiB, or less in little memory]
    fetch_max: ByteSize, "RINGLOG_FETCH_MAX" [value_name = "SIZE"];
    /// Requests of one connection that may wait for an answer at the same time [default: 256]
    in_flight_max: u32, "RINGLOG_IN_FLIGHT_MAX" [value_name = "N"];
    /// Connections that each shard accepts; any more are closed at once. The limit on open files
    /// (`ulimit -n`) may allow fewer [default: 8192, or less in little memory]
    connections_max: u32, "RINGLOG_CONNECTIONS_MAX" [value_name = "N"];
    /// Memory of each shard for requests, writes and replies [default: 256MiB, or less in little
    /// memory]
    shard_memory: ByteSize, "RINGLOG_SHARD_MEMORY" [value_name = "SIZE"];
    /// Most partitions that the whole server can have [default: 65536, or less in little memory]
    partitions_max: u32, "RINGLOG_PARTITIONS_MAX" [value_name = "N"];
    /// Segment size of topics that do not set one [default: 1GiB]
    segment_bytes: ByteSize, "RINGLOG_SEGMENT_BYTES" [value_name = "SIZE"];
    /// Space in each partition's directory for damaged log ends, which recovery cuts off and keeps.
    /// When it is used up, nothing more is cut and the partition is read-only [default: 8GiB]
    cut_bytes_max: ByteSize, "RINGLOG_CUT_BYTES_MAX" [value_name = "SIZE"];
    /// Default for a setting of topics, such as retention.ms=-1 to keep records for ever (without
    /// it they are deleted after 7 days, as in Kafka). May be repeated, and is the table
    /// [topic-defaults] in the settings file
    topic_default: Vec<TopicDefault>, "RINGLOG_TOPIC_DEFAULT"
        [value_name = "KEY=VALUE", value_delimiter = ';'];
    /// Time between checkpoints; after a crash, recovery begins at the last one [default: 60s]
    checkpoint_interval: TimeSpan, "RINGLOG_CHECKPOINT_INTERVAL" [value_name = "TIME"];
    /// Time between checks for segments that retention no longer keeps; after a start, the first
    /// check may come up to 30 s later than that [default: 5m]
    retention_check_interval: TimeSpan, "RINGLOG_RETENTION_CHECK_INTERVAL" [value_name = "TIME"];
    /// Time between looks for logs to compact (cleanup.policy=compact) [default: 15s]
    compaction_interval: TimeSpan, "RINGLOG_COMPACTION_INTERVAL" [value_name = "TIME"];
    /// Memory for the keys of a log that is compacted; if they need more, it takes more passes
    /// [default: 128MiB, or less in little memory]
    compaction_memory: ByteSize, "RINGLOG_COMPACTION_MEMORY" [value_name = "SIZE"];
    /// Bytes that compaction reads and writes in a second at most [default: 64MiB]
    compaction_rate: ByteSize, "RINGLOG_COMPACTION_RATE" [value_name = "SIZE"];
    /// Forget a producer that was silent for this long; its next batch is then accepted with any
    /// sequence number [default: 1day]
    producer_expiration: TimeSpan, "RINGLOG_PRODUCER_EXPIRATION" [value_name = "TIME"];
    /// Time between checks for silent producers [default: 10min]
    producer_check_interval: TimeSpan, "RINGLOG_PRODUCER_CHECK_INTERVAL" [value_name = "TIME"];
    /// Longest time that a stop waits for connections before it cuts them [default: 10s]
    stop_timeout: TimeSpan, "RINGLOG_STOP_TIMEOUT" [value_name = "TIME"];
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
