//! The list of server settings, by subject. It generates the flags, their environment variables,
//! `serve --help`, and the keys and comments of the settings file.
//!
//! A new flag is a row of the list. `ServerConfig` gives it its default, and `shard_threads.rs`
//! hands it to the shards if they need it.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;

use clap::ValueEnum;
use serde::Serialize;

use super::advertised::listen_address;
use super::units::{ByteSize, TimeSpan};
use super::{BusyPollFlag, FetchPathFlag, FlushMethodFlag, IoFlag, PreallocFlag, WritePathFlag};
use crate::policy::flush::FlushPolicy;

/// The I/O engine.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EngineFlag {
    /// io_uring if available, otherwise plain system calls with a warning
    Auto,
    /// io_uring; fail to start if it is unavailable
    Uring,
    /// Plain system calls
    Syscall,
}

/// The page cache policy for fetches of old records.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ColdReadsFlag {
    /// Keep the pages
    Cached,
    /// Drop the pages after use (RWF_DONTCACHE), so that they evict no hot data; needs XFS on Linux
    /// 6.16 or ext4 on 6.17
    Dontcache,
}

/// How thoroughly record batches are validated before they are stored.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ValidateFlag {
    /// Check the header, the CRC and every record, as Kafka does; decompresses compressed batches
    Deep,
    /// Like deep, but check only the header and CRC of compressed batches
    Records,
}

/// The switch for the check of batches that come from the drive.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum CheckReadsFlag {
    /// Check the CRC, the offsets and the leader epoch
    On,
    /// Serve damaged batches as they are, as Kafka does; only for experiments
    Off,
}

/// The switch for the I/O methods that are chosen by measurements.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AutotuneFlag {
    /// Measure syncfs against fdatasync, and FUA against a cache flush, and use the faster
    On,
    /// No syncfs for appends, and RWF_DSYNC for journal commits. The group commit delay still
    /// follows the flush latency
    Off,
}

impl AutotuneFlag {
    pub(crate) fn is_on(self) -> bool {
        self == AutotuneFlag::On
    }
}

/// Whether clients log in.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum LoginFlag {
    /// Like required once there are users or ACLs, and with --tls-client-ca. Until then like off,
    /// but only on loopback
    Auto,
    /// No logins and no ACLs: every client has all rights
    Off,
    /// ACLs apply; a client that does not log in is User:ANONYMOUS
    Optional,
    /// ACLs apply; a client that does not log in is refused
    Required,
}

macro_rules! flags {
    ($($subject:literal:
        $($(#[$meta:meta])+ $name:ident: $kind:ty, $env:literal [$($extra:tt)*];)+
    )+) => {
        /// The server's settings as given. Each comes from its flag, else from its `RINGLOG_*`
        /// variable, else from the TOML file of `--config`.
        #[derive(clap::Args, Clone, Debug, Default)]
        pub struct Flags {
            $($($(#[$meta])+
            #[arg(long, env = $env, hide_env = true, help_heading = $subject, $($extra)*)]
            pub $name: Option<$kind>,)+)+
        }

        impl Flags {
            /// Takes each value from `self`, or else from `below`.
            fn or_whole(self, below: Flags) -> Flags {
                Flags { $($($name: self.$name.or(below.$name),)+)+ }
            }

            /// Returns true if the setting with this key has a value.
            pub(super) fn has(&self, key: &str) -> bool {
                match key.replace('-', "_").as_str() {
                    $($(stringify!($name) => self.$name.is_some(),)+)+
                    _ => self.topic_default.iter().flatten().any(|one| one.0 == key),
                }
            }
        }
    };
}

flags! {
    "Storage and recovery":
    /// Data directory, created if missing. Repeat the flag or separate with commas to spread
    /// partitions over several; the first also holds the list of topics
    data_dir: Vec<PathBuf>, "RINGLOG_DATA_DIR" [value_name = "DIR", value_delimiter = ','];
    /// Default flush policy, which decides when records are made durable and what an ack means:
    /// group (group commit), group:50us, each, dsync, interval:10ms, bytes:1MiB, records:1000 or os
    /// [default: group]
    flush: FlushPolicy, "RINGLOG_FLUSH" [value_name = "POLICY"];
    /// Interval between checkpoints; crash recovery scans each log from the last one [default: 60s]
    checkpoint_interval: TimeSpan, "RINGLOG_CHECKPOINT_INTERVAL" [value_name = "TIME"];
    /// Space per partition for damaged log tails, which recovery truncates and keeps. When it is
    /// used up, a damaged partition stays read-only instead [default: 8GiB]
    cut_bytes_max: ByteSize, "RINGLOG_CUT_BYTES_MAX" [value_name = "SIZE"];
    /// How long shutdown waits for connections before it closes them; the partitions are flushed
    /// however long that takes [default: 10s]
    stop_timeout: TimeSpan, "RINGLOG_STOP_TIMEOUT" [value_name = "TIME"];
    /// Start even if the file system cannot lock files. A second server on the same directory would
    /// then destroy the data
    allow_unlocked: bool, "RINGLOG_ALLOW_UNLOCKED"
        [num_args = 0..=1, default_missing_value = "true", value_name = "BOOL"];

    "Listeners":
    /// Address of the native protocol. Shard i listens on PORT + i; port 0 picks free ports
    /// [default: 127.0.0.1:7440]
    listen: SocketAddr, "RINGLOG_LISTEN" [value_name = "HOST:PORT", value_parser = listen_address];
    /// Address that clients are told to use, for NAT or containers. Shard i is at PORT + i
    /// [default: the host that the client connected to, and the listening ports]
    advertise: String, "RINGLOG_ADVERTISE" [value_name = "HOST[:PORT]"];
    /// Also serve the Kafka protocol on this address. Shard i listens on PORT + i; port 0 picks
    /// free ports. Repeat the flag or separate with commas for several listeners [default: off]
    kafka: Vec<String>, "RINGLOG_KAFKA" [value_name = "HOST:PORT", value_delimiter = ','];
    /// Like --advertise, for Kafka clients (advertised.listeners): one for each --kafka, in order
    /// [default: the host of --advertise, except on a loopback address that --listen lacks; or else
    /// the host that the client connected to]
    kafka_advertise: Vec<String>, "RINGLOG_KAFKA_ADVERTISE"
        [value_name = "HOST[:PORT]", value_delimiter = ','];
    /// Serve Prometheus metrics at http://HOST:PORT/metrics, and the health checks /healthz and
    /// /readyz; port 0 picks a free port [default: off]
    metrics: String, "RINGLOG_METRICS" [value_name = "HOST:PORT"];

    "Security":
    /// PEM file with the server's certificate, followed by any intermediate ones. Turns on TLS for
    /// all listeners. The TLS files are reloaded when they change [default: off]
    tls_cert: String, "RINGLOG_TLS_CERT" [value_name = "FILE"];
    /// PEM file with the unencrypted private key of --tls-cert
    tls_key: String, "RINGLOG_TLS_KEY" [value_name = "FILE"];
    /// Require client certificates (mTLS) from a CA in this PEM file. A certificate's common name
    /// counts as a login [default: off]
    tls_client_ca: String, "RINGLOG_TLS_CLIENT_CA" [value_name = "FILE"];
    /// Logins and ACLs, which `ringlog user` and `ringlog acl` manage [default: auto]
    login: LoginFlag, "RINGLOG_LOGIN" [];
    /// Listeners that have no TLS and give every client all rights, separated by commas: native,
    /// kafka, metrics, or the HOST:PORT of one --kafka [default: none]
    unsecured: Vec<String>, "RINGLOG_UNSECURED" [value_name = "LIST", value_delimiter = ','];

    "Topics":
    /// Default for a topic setting; repeatable. For example, retention.ms=-1 keeps records forever
    /// (as in Kafka, they are otherwise deleted after 7 days). In the settings file, use the table
    /// [topic-defaults]
    topic_default: Vec<TopicDefault>, "RINGLOG_TOPIC_DEFAULT"
        [value_name = "KEY=VALUE", value_delimiter = ';'];
    /// Default segment size (segment.bytes) [default: 1GiB]
    segment_bytes: ByteSize, "RINGLOG_SEGMENT_BYTES" [value_name = "SIZE"];
    /// Create a topic when a Kafka client first uses it (auto.create.topics.enable) [default: true]
    kafka_auto_create: bool, "RINGLOG_KAFKA_AUTO_CREATE"
        [num_args = 0..=1, default_missing_value = "true", value_name = "BOOL"];
    /// Accept any replication factor for a new topic, for programs that insist on several replicas.
    /// There is still only one copy [default: false]
    kafka_any_replication: bool, "RINGLOG_KAFKA_ANY_REPLICATION"
        [num_args = 0..=1, default_missing_value = "true", value_name = "BOOL"];
    /// Partitions of a topic that a Kafka client creates without a count (num.partitions) [default:
    /// 1]
    kafka_partitions: u32, "RINGLOG_KAFKA_PARTITIONS" [value_name = "N"];
    /// Validation of record batches before they are stored [default: deep]
    validate: ValidateFlag, "RINGLOG_VALIDATE" [];

    "Consumer groups and producers":
    /// Delete the offsets of a consumer group that has been empty for this long
    /// (offsets.retention.minutes) [default: 7days]
    group_retention: TimeSpan, "RINGLOG_GROUP_RETENTION" [value_name = "TIME"];
    /// Delay the first rebalance of an empty group, so that consumers that start together rebalance
    /// once (group.initial.rebalance.delay.ms) [default: 0s]
    group_join_delay: TimeSpan, "RINGLOG_GROUP_JOIN_DELAY" [value_name = "TIME"];
    /// Forget an idempotent producer that has been idle for this long; its next batch is then
    /// accepted with any sequence number (producer.id.expiration.ms) [default: 1day]
    producer_expiration: TimeSpan, "RINGLOG_PRODUCER_EXPIRATION" [value_name = "TIME"];
    /// The longest transaction timeout that a producer may ask for (transaction.max.timeout.ms)
    /// [default: 1h]
    transaction_timeout_max: TimeSpan, "RINGLOG_TRANSACTION_TIMEOUT_MAX" [value_name = "TIME"];
    /// Forget a transactional id that has had no transaction for this long
    /// (transactional.id.expiration.ms) [default: 7days]
    transactional_id_retention: TimeSpan, "RINGLOG_TRANSACTIONAL_ID_RETENTION"
        [value_name = "TIME"];
    /// Interval between checks for expired producers [default: 10min]
    producer_check_interval: TimeSpan, "RINGLOG_PRODUCER_CHECK_INTERVAL" [value_name = "TIME"];
    /// Remove a member with group.protocol=consumer that has sent no heartbeat for this long
    /// (group.consumer.session.timeout.ms) [default: 45s]
    group_session_timeout: TimeSpan, "RINGLOG_GROUP_SESSION_TIMEOUT" [value_name = "TIME"];
    /// Interval between the heartbeats of such a member, at most half of the session timeout
    /// (group.consumer.heartbeat.interval.ms) [default: 5s, or a third of the timeout if that is
    /// less]
    group_heartbeat_interval: TimeSpan, "RINGLOG_GROUP_HEARTBEAT_INTERVAL" [value_name = "TIME"];

    "Retention and compaction":
    /// Interval between retention checks; the first after startup may be up to 30 s later [default:
    /// 5m]
    retention_check_interval: TimeSpan, "RINGLOG_RETENTION_CHECK_INTERVAL" [value_name = "TIME"];
    /// Interval between checks for logs to compact (cleanup.policy=compact) [default: 15s]
    compaction_interval: TimeSpan, "RINGLOG_COMPACTION_INTERVAL" [value_name = "TIME"];
    /// Memory for compaction's key map; a log with more keys takes more passes [default: 128MiB
    /// for every four shards, less under a low memory limit]
    compaction_memory: ByteSize, "RINGLOG_COMPACTION_MEMORY" [value_name = "SIZE"];
    /// Limit on compaction I/O, in bytes read and written per second [default: 32MiB for each
    /// shard, at least 64MiB]
    compaction_rate: ByteSize, "RINGLOG_COMPACTION_RATE" [value_name = "SIZE"];

    "Tiered storage":
    /// Copy new topics, and those with remote.storage.enable=true, to this prefix of an S3 bucket
    /// [default: off]
    remote: String, "RINGLOG_REMOTE" [value_name = "s3://BUCKET/PREFIX"];
    /// Address of an S3-compatible store, such as https://HOST:PORT [default: Amazon S3]
    remote_endpoint: String, "RINGLOG_REMOTE_ENDPOINT" [value_name = "URL"];
    /// Region of the bucket [default: us-east-1]
    remote_region: String, "RINGLOG_REMOTE_REGION" [value_name = "NAME"];
    /// Source of the access keys: env (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and
    /// AWS_SESSION_TOKEN), file:PATH (the same as NAME=VALUE lines, read again after a denial) or
    /// role (of the instance, container or pod) [default: env]
    remote_credentials: String, "RINGLOG_REMOTE_CREDENTIALS" [value_name = "SOURCE"];
    /// Interval between uploads of the active segments' new records. Losing the disk loses up to
    /// two intervals [default: 60s]
    remote_interval: TimeSpan, "RINGLOG_REMOTE_INTERVAL" [value_name = "TIME"];
    /// Refuse a partition's appends while it has an uncopied record older than this; at least two
    /// intervals [default: 0s, no limit]
    remote_lag_max: TimeSpan, "RINGLOG_REMOTE_LAG_MAX" [value_name = "TIME"];
    /// Limit on uploads, in bytes per second [default: 0, no limit]
    remote_rate: ByteSize, "RINGLOG_REMOTE_RATE" [value_name = "SIZE"];
    /// Disk space for downloaded chunks of remote segments [default: 4GiB]
    remote_cache: ByteSize, "RINGLOG_REMOTE_CACHE" [value_name = "SIZE"];
    /// Follow the server that owns --remote, and serve only after a takeover. A directory that is
    /// the owner serves at once, so give this to both machines [default: false]
    standby: bool, "RINGLOG_STANDBY"
        [num_args = 0..=1, default_missing_value = "true", value_name = "BOOL"];
    /// Length of the owner's lease. The standby takes over when the owner has stopped, is unfit, or
    /// has not renewed it for this long; that owner then stops. At least three intervals [default:
    /// 0s, only by `ringlog remote promote`]
    standby_after: TimeSpan, "RINGLOG_STANDBY_AFTER" [value_name = "TIME"];

    "Threads and I/O":
    /// Number of shards, from 1 to 64. Each is a thread pinned to a core, with its own port and
    /// partitions [default: one per physical core, at most 8 per drive; fewer under a CPU quota or
    /// a low memory limit]
    shards: u16, "RINGLOG_SHARDS" [value_name = "N"];
    /// CPU cores to pin the shards to, in order, such as 0,2,4-7. All other threads run on the
    /// rest [default: one per physical core, on the drives' NUMA nodes]
    cores: String, "RINGLOG_CORES" [value_name = "LIST"];
    /// I/O engine [default: auto]
    engine: EngineFlag, "RINGLOG_ENGINE" [];
    /// Spin briefly for a lone client's next request before sleeping: lower latency, more CPU time
    /// [default: auto]
    busy_poll: BusyPollFlag, "RINGLOG_BUSY_POLL" [];
    /// Buffered or direct I/O for segment files [default: buffered]
    io: IoFlag, "RINGLOG_IO" [];
    /// How the io_uring engine submits buffered writes [default: auto]
    write_path: WritePathFlag, "RINGLOG_WRITE_PATH" [];
    /// Segment preallocation, which spares each flush a file system metadata update [default: auto]
    prealloc: PreallocFlag, "RINGLOG_PREALLOC" [];
    /// How a flush makes writes durable; --flush decides when [default: auto]
    flush_method: FlushMethodFlag, "RINGLOG_FLUSH_METHOD" [];
    /// How fetched records are sent to the socket; --io direct cannot use sendfile or splice
    /// [default: auto]
    fetch_path: FetchPathFlag, "RINGLOG_FETCH_PATH" [];
    /// Page cache policy for fetches of old, uncached records; no effect with --io direct
    /// [default: cached]
    cold_reads: ColdReadsFlag, "RINGLOG_COLD_READS" [];
    /// Check each batch that a fetch reads from the drive before it is sent [default: on]
    check_reads: CheckReadsFlag, "RINGLOG_CHECK_READS" [];
    /// Choose I/O methods by measuring them at run time [default: on]
    autotune: AutotuneFlag, "RINGLOG_AUTOTUNE" [];
    /// Measure the journal's commits again, ignoring cached results
    recalibrate: bool, "RINGLOG_RECALIBRATE"
        [num_args = 0..=1, default_missing_value = "true", value_name = "BOOL"];

    "Limits":
    /// Maximum request size, excluding the length prefix [default: 8MiB, less under a low memory
    /// limit; 100MiB for Kafka clients]
    frame_max: ByteSize, "RINGLOG_FRAME_MAX" [value_name = "SIZE"];
    /// Maximum bytes returned by one fetch [default: 8MiB, less under a low memory limit]
    fetch_max: ByteSize, "RINGLOG_FETCH_MAX" [value_name = "SIZE"];
    /// Maximum pipelined requests per connection [default: 256]
    in_flight_max: u32, "RINGLOG_IN_FLIGHT_MAX" [value_name = "N"];
    /// Maximum connections per shard; further ones are closed at once. `ulimit -n` may allow fewer
    /// [default: 8192, less under a low memory limit]
    connections_max: u32, "RINGLOG_CONNECTIONS_MAX" [value_name = "N"];
    /// Buffer pool of each shard, for requests, writes and responses [default: 256MiB, less under a
    /// low memory limit]
    shard_memory: ByteSize, "RINGLOG_SHARD_MEMORY" [value_name = "SIZE"];
    /// Maximum partitions in the whole server [default: 65536, less under a low memory limit]
    partitions_max: u32, "RINGLOG_PARTITIONS_MAX" [value_name = "N"];
}

impl Flags {
    /// Fills in missing settings from `below`. Topic defaults are merged key by key.
    pub(super) fn or(mut self, mut below: Flags) -> Flags {
        if let Some(own) = &mut self.topic_default {
            let more = below.topic_default.take().unwrap_or_default();
            let missing = |one: &TopicDefault| !own.iter().any(|known| known.0 == one.0);
            let missing: Vec<_> = more.into_iter().filter(missing).collect();
            own.extend(missing);
        }
        self.or_whole(below)
    }
}

/// The default for one topic setting: its name and its value as text.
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
