//! The settings that a shard is given at its start.

use std::path::PathBuf;

use crate::format::validate::Depth;
use crate::io::sending::{Rates, SendPath};
use crate::types::{AckLevel, Micros, ShardId};

/// The setting `--cold-reads`: the fate of pages that a fetch brought into the page cache.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum ColdReads {
    /// They stay, and what follows them is read ahead.
    #[default]
    Cached,
    /// They leave it again, so that they push out nothing that others read.
    Dontcache,
}

/// Settings of fetches.
#[derive(Clone, Debug, Default)]
pub struct FetchConfig {
    /// One way for all replies, if the user wants that. Else each gets the best one.
    pub forced_path: Option<SendPath>,
    pub cold_reads: ColdReads,
    /// Cost of each way to send on this machine, if it was measured.
    pub rates: Option<Rates>,
    /// The engine can send by reference.
    pub has_send_zc: bool,
}

/// All settings of a shard.
#[derive(Clone, Debug)]
pub struct ShardConfig {
    pub id: ShardId,
    pub fetch: FetchConfig,
    pub depth: Depth,
    /// Bytes that one compressed batch may expand to while it is checked.
    pub decompressed_bytes_max: u64,
    pub frame_bytes_max: u32,
    pub fetch_bytes_max: usize,
    pub in_flight_max: usize,
    /// Most connections at the same time. Any more are accepted and closed at once.
    pub connections_max: usize,
    pub stop_timeout: Micros,
    /// Kafka's `log.retention.check.interval.ms`.
    pub retention_interval: Micros,
    /// A file on the one file system that holds all logs, where its syncfs(2) may flush many at
    /// once; `None` where each log is to be flushed by itself.
    pub syncfs_by: Option<PathBuf>,
    /// Descriptors that the files of this shard's logs may take.
    pub files_max: usize,
    pub hello: Hello,
}

/// The bounds on a shard's memory outside its buffer pool, and on Kafka's requests.
#[derive(Copy, Clone, Debug)]
pub(crate) struct ShardLimits {
    /// Largest Kafka request. A large Produce request is taken batch by batch, so this needs no
    /// memory.
    pub kafka_request_bytes_max: usize,
    /// Largest batch of such a request, and largest Kafka request of any other kind. These are
    /// buffered whole.
    pub kafka_buffered_bytes_max: usize,
    /// Most items in all lists of one Kafka request together.
    pub kafka_items_max: usize,
    /// Memory for decoded requests that wait for their response. Reads and writes each have this
    /// much.
    pub decoded_bytes_max: usize,
    /// Kernel memory for socket buffers above the smallest size. `None` leaves their size to TCP's
    /// autotuning.
    pub socket_bytes: Option<usize>,
    /// Memory for the offset and time indexes of all logs.
    pub index_bytes_max: usize,
    /// Most idempotent producers that are remembered, counted once for each partition.
    pub producers_max: usize,
}

impl ShardLimits {
    /// Memory that an item of a Kafka request takes when it is decoded, with its response.
    pub const ITEM_BYTES: usize = 512;

    /// Smallest size of a socket's send buffer and receive buffer, where memory limits them.
    pub const SOCKET_BUFFER_BYTES_MIN: usize = 16 << 10;

    /// The size of each buffer of the socket that makes `open` connections, if that is more than
    /// the smallest. It halves after every 8 connections, so all together fit `socket_bytes`.
    pub fn larger_socket_buffer_bytes(&self, open: usize) -> Option<usize> {
        let halvings = (open.saturating_sub(1) / 8) as u32;
        let bytes = (self.socket_bytes? / 32).checked_shr(halvings)?;
        (bytes > Self::SOCKET_BUFFER_BYTES_MIN).then_some(bytes)
    }

    /// The limits of a shard that has no memory budget.
    pub fn unbounded(frame_bytes_max: u32) -> ShardLimits {
        ShardLimits {
            kafka_request_bytes_max: frame_bytes_max as usize,
            kafka_buffered_bytes_max: frame_bytes_max as usize,
            kafka_items_max: ringlog_kafka::ITEMS_MAX,
            decoded_bytes_max: usize::MAX,
            socket_bytes: None,
            index_bytes_max: usize::MAX,
            producers_max: usize::MAX,
        }
    }
}

/// The answer to hello, which is the same for every shard.
#[derive(Clone, Debug)]
pub struct Hello {
    pub server: String,
    pub cluster_id: String,
    pub node_id: i32,
    pub engine: String,
    pub flush_policy: String,
    pub policy_level: AckLevel,
    pub promise: String,
    /// Host (empty: the one the client dialled) and port, by shard.
    pub shards: Vec<(String, u16)>,
}
