//! A shard's settings and memory limits.

use std::path::PathBuf;

use crate::format::validate::Depth;
use crate::io::send_path::SendPath;
use crate::types::{AckLevel, Micros, ShardId};

/// `--cold-reads`: the treatment of pages that a fetch reads from the disk.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum ColdReads {
    /// The pages stay in the page cache, and the following ones are read ahead.
    #[default]
    Cached,
    /// The pages are dropped after the read, so that they evict no hot data.
    Dontcache,
}

/// Settings of fetches.
#[derive(Clone, Debug, Default)]
pub struct FetchConfig {
    /// The send path for all responses (`--fetch-path`). `None` chooses one for each response.
    pub forced_path: Option<SendPath>,
    pub cold_reads: ColdReads,
    /// Batches from the drive are served without a check (`--check-reads off`).
    pub is_unchecked: bool,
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
    /// Connections beyond this number are accepted and closed at once.
    pub connections_max: usize,
    pub stop_timeout: Micros,
    /// Kafka's `log.retention.check.interval.ms`.
    pub retention_interval: Micros,
    /// Workers make all buffered writes, because one that waits would hold up the other drives.
    pub writes_on_workers: bool,
    /// The data directories that no flush makes durable, such as those on a tmpfs.
    pub volatile_dirs: Vec<PathBuf>,
    /// File descriptors that this shard's logs may use.
    pub files_max: usize,
    pub hello: Hello,
}

/// The bounds on a shard's memory outside its buffer pool, and on Kafka's requests.
#[derive(Copy, Clone, Debug)]
pub struct ShardLimits {
    /// Largest Kafka request. A large Produce request is streamed, so this reserves no memory.
    pub kafka_request_bytes_max: usize,
    /// Largest batch of a streamed request, and largest request of any other kind.
    pub kafka_buffered_bytes_max: usize,
    /// Most items in all lists of one Kafka request together.
    pub kafka_items_max: usize,
    /// Memory for decoded requests that await their response, for reads and for writes each.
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

/// The contents of the hello response, the same for every shard.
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
