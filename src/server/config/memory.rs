//! The memory budget: one fixed rule that splits the memory limit among all parts of the server.
//! The limit is the lowest of the cgroup's, `ulimit -d`, and the machine's memory.
//!
//! | Part                                                 | Share of the limit | At 128 MiB |
//! |------------------------------------------------------|--------------------|------------|
//! | buffer pools of the shards (`--shard-memory`)        | 1/8                | 16 MiB     |
//! | work in the shards: decoding, codecs, fetch sessions | about 1/4          | 33 MiB     |
//! | connections (`--connections-max`), socket buffers    | one for 128 KiB    | 26 MiB     |
//! | partitions (`--partitions-max`)                      | one for 128 KiB    | 10 MiB     |
//! | indexes and producer state                           | 1/32 each          | 8 MiB      |
//! | consumer groups and transactions                     | 1/8                | 16 MiB     |
//! | compaction (`--compaction-memory` is half of it)     | 1/16               | 8 MiB      |
//! | with `--remote`: downloads, and indexes of chunks    | 1/32 and 1/128     | 5 MiB      |
//! | the program, its threads and rings                   | fixed              | 9 MiB      |
//!
//! With TLS a connection takes four times the memory, so there is one for 512 KiB.
//!
//! With `--remote`, upload buffers first take 60 to 148 MiB, and the table splits the rest.
//!
//! Each share is an upper bound, and most are capped on large machines. Unused memory serves as
//! page cache. A flag overrides its own share and changes no other.

use super::units::ByteSize;
use super::{
    ConfigError, ConfigResult, FRAME_MAX, Flags, GIB, KIB, MIB, PARTITIONS_MAX, ServerConfig,
};
use super::{size_within, within};
use crate::format::remote::CHUNK_BYTES;
use crate::shard::ShardLimits;

/// Kafka's default `socket.request.max.bytes`, on which stock clients rely.
const KAFKA_REQUEST_BYTES: u64 = 100 * MIB;

/// Bounds the memory that one hostile batch can take when decompressed.
const DECOMPRESSED_BYTES_MAX: u64 = 256 * MIB;
const POOL_BYTES_MIN: u64 = 6 * MIB;
const POOL_BYTES_MAX: u64 = 256 * MIB;
/// Half of this holds offsets and members. A lower limit could keep stored groups from loading.
const GROUPS_BYTES_MAX: u64 = GIB;
const TRANSACTIONS_BYTES_MAX: u64 = 256 * MIB;
/// For each cleaner thread.
const COMPACTION_KEYS_BYTES_MAX: u64 = 128 * MIB;
/// There is a cleaner thread for this many shards, if each gets this much memory for its keys.
const SHARDS_PER_CLEANER: u64 = 4;
const CLEANER_KEYS_BYTES_MIN: u64 = 32 * MIB;
const CONNECTIONS_MAX: u64 = 8192;
const DOWNLOADS_MAX: u64 = 32;
const LARGE_UPLOADS_MAX: u64 = 3;
/// A multipart upload holds four parts: one being read, one queued, and two being sent. Three
/// objects of the remote journal go with it.
const LARGE_UPLOAD_BYTES: u64 = 44 * MIB;
/// Each of the 16 upload jobs may hold an object of up to 1 MiB instead.
const SMALL_UPLOADS_BYTES: u64 = 16 * MIB;

/// By default there is at most one shard per this much memory.
const LIMIT_PER_SHARD_BYTES: u64 = 128 * MIB;
/// Below this limit, socket buffers and the allocator are restricted. Above it they autotune, which
/// is faster.
const SMALL_LIMIT_BYTES: u64 = 512 * MIB;

// Measured memory per item, including kernel memory.
const PROCESS_BYTES: u64 = 7 * MIB;
const SHARD_BYTES: u64 = 2 * MIB;
const CONNECTION_BYTES: u64 = 22 * KIB;
/// The bound on the buffers of a TLS session outside the pool: a handshake message, or two records.
const TLS_SESSION_BYTES: u64 = 64 * KIB;
const PARTITION_BYTES: u64 = 10 * KIB;
const PRODUCER_BYTES: u64 = 384;

/// The limits derived from the memory limit and the flags.
#[derive(Copy, Clone, Debug)]
pub(crate) struct MemoryBudget {
    limit_bytes: u64,
    /// All memory of the group coordinator.
    pub groups_bytes: usize,
    /// The state of all transactional ids. The groups leave a sixteenth of their share to it, which
    /// covers it until that share is capped.
    pub transactions_bytes: usize,
    /// All memory of the cleaner: its buffers, and `compaction_keys_bytes`.
    pub compaction_bytes: usize,
    /// The threads that share that memory.
    pub cleaner_threads: usize,
    /// Per-shard limits that have no flag.
    pub shard: ShardLimits,
    pub decompressed_bytes_max: u64,
    /// Most chunks that are being downloaded. Each is in memory until it is checked.
    pub downloads_max: usize,
    /// Most concurrent multipart uploads.
    pub large_uploads_max: usize,
    /// Each shard's memory for the tables and indexes of its chunk cache.
    pub chunk_index_bytes: u64,
    // `ServerConfig` copies these into the fields of their flags.
    pub(super) pool_bytes: usize,
    pub(super) frame_bytes_max: usize,
    pub(super) fetch_bytes_max: usize,
    pub(super) compaction_keys_bytes: usize,
    pub(super) connections_max: usize,
    pub(super) partitions_max: usize,
    /// The worst-case memory use under these limits.
    total_bytes: u64,
}

/// Sizes that must fit into a shard's buffer pool together.
struct Buffers {
    pool_bytes: u64,
    frame_bytes_max: u64,
    fetch_bytes_max: u64,
}

impl Buffers {
    fn new(flags: &Flags, pool_share_bytes: u64) -> ConfigResult<Buffers> {
        let share = (pool_share_bytes / MIB * MIB).clamp(POOL_BYTES_MIN, POOL_BYTES_MAX);
        // A response takes a whole pool chunk, so fetch sizes are chunk sizes. A frame must hold a
        // batch of the default `max.message.bytes`, just over 1 MiB.
        let (usual_frame, usual_fetch) = match share / MIB {
            _ if flags.shard_memory.is_some() => (8 * MIB, 8 * MIB),
            ..16 => (2 * MIB, MIB),
            16..32 => (4 * MIB, MIB),
            32..64 => (8 * MIB, 4 * MIB),
            _ => (8 * MIB, 8 * MIB),
        };
        let frame = size_within("frame-max", flags.frame_max, usual_frame, (64 * KIB, FRAME_MAX))?;
        let fetch =
            size_within("fetch-max", flags.fetch_max, usual_fetch, (4 * KIB, FRAME_MAX / 2))?;
        let least = 2 * frame + fetch;
        let usual_pool = share.max(least).min(POOL_BYTES_MAX);
        let pool =
            size_within("shard-memory", flags.shard_memory, usual_pool, (4 * MIB, 1024 * GIB))?;
        if pool < least {
            return Err(ConfigError::Memory { given: ByteSize(pool), least: ByteSize(least) });
        }
        Ok(Buffers { pool_bytes: pool, frame_bytes_max: frame, fetch_bytes_max: fetch })
    }
}

impl MemoryBudget {
    /// A limit at which every share has reached its maximum.
    pub const NO_LIMIT_BYTES: u64 = 1 << 50;

    /// The largest default number of shards under a memory limit.
    pub fn shards_max(limit_bytes: u64) -> u64 {
        (limit_bytes / LIMIT_PER_SHARD_BYTES).max(1)
    }

    pub(super) fn split(flags: &Flags, whole_bytes: u64, shards: u64) -> Result<Self, ConfigError> {
        let large_uploads = (whole_bytes / 8 / LARGE_UPLOAD_BYTES).clamp(1, LARGE_UPLOADS_MAX);
        let uploads = large_uploads * LARGE_UPLOAD_BYTES + SMALL_UPLOADS_BYTES;
        let uploads = if flags.remote.is_some() { uploads } else { 0 };
        let limit_bytes = whole_bytes - uploads.min(whole_bytes / 2);
        let per_shard = limit_bytes / shards;
        let buffers = Buffers::new(flags, per_shard / 8)?;
        let groups = (limit_bytes / 8).min(GROUPS_BYTES_MAX);
        let transactions = (limit_bytes / 128).min(TRANSACTIONS_BYTES_MAX);
        let coordinator = groups - groups / 16 + transactions;
        let cleaners = shards.div_ceil(SHARDS_PER_CLEANER);
        let usual_keys = limit_bytes / 32 / MIB * MIB;
        let usual_keys = usual_keys.clamp(MIB, cleaners * COMPACTION_KEYS_BYTES_MAX);
        let range = (MIB, 1024 * GIB);
        let keys = size_within("compaction-memory", flags.compaction_memory, usual_keys, range)?;
        let compaction = (limit_bytes / 16).max(2 * usual_keys) - usual_keys + keys;
        let (connection_bytes, limit_per_connection) = match flags.tls_cert.as_deref() {
            None | Some("") => (CONNECTION_BYTES, 128 * KIB),
            Some(_) => (CONNECTION_BYTES + TLS_SESSION_BYTES, 512 * KIB),
        };
        let usual = (per_shard / limit_per_connection).clamp(16, CONNECTIONS_MAX) as u32;
        let connections =
            within("connections-max", flags.connections_max.unwrap_or(usual), 1..=65536)?;
        let usual = (limit_bytes / (128 * KIB)).clamp(64, PARTITIONS_MAX.into()) as u32;
        let partitions =
            within("partitions-max", flags.partitions_max.unwrap_or(usual), 1..=1 << 20)?;
        let decompressed = (per_shard / 16).clamp(4 * MIB, DECOMPRESSED_BYTES_MAX);
        let shard = shard_limits(flags, &buffers, whole_bytes, per_shard);
        let shard_total = shard_peak_bytes(&shard, buffers.pool_bytes, decompressed)
            + u64::from(connections) * connection_bytes;
        let shared_total =
            PROCESS_BYTES + coordinator + compaction + u64::from(partitions) * PARTITION_BYTES;
        let downloads = (limit_bytes / 32 / CHUNK_BYTES).clamp(1, DOWNLOADS_MAX);
        let chunk_index_bytes = per_shard / 128;
        let remote_total = uploads + downloads * CHUNK_BYTES + shards * chunk_index_bytes;
        let remote_total = if flags.remote.is_some() { remote_total } else { 0 };
        Ok(MemoryBudget {
            limit_bytes: whole_bytes,
            groups_bytes: groups as usize,
            transactions_bytes: transactions as usize,
            compaction_bytes: compaction as usize,
            cleaner_threads: (keys / CLEANER_KEYS_BYTES_MIN).clamp(1, cleaners) as usize,
            shard,
            decompressed_bytes_max: decompressed,
            downloads_max: downloads as usize,
            large_uploads_max: large_uploads as usize,
            chunk_index_bytes,
            pool_bytes: buffers.pool_bytes as usize,
            frame_bytes_max: buffers.frame_bytes_max as usize,
            fetch_bytes_max: buffers.fetch_bytes_max as usize,
            compaction_keys_bytes: keys as usize,
            connections_max: connections as usize,
            partitions_max: partitions as usize,
            total_bytes: shared_total + remote_total + shards * shard_total,
        })
    }

    pub fn is_small(&self) -> bool {
        self.limit_bytes < SMALL_LIMIT_BYTES
    }
}

fn shard_limits(flags: &Flags, buffers: &Buffers, limit_bytes: u64, per_shard: u64) -> ShardLimits {
    let Buffers { pool_bytes, frame_bytes_max, fetch_bytes_max } = *buffers;
    let request = flags.frame_max.map_or(KAFKA_REQUEST_BYTES, |given| given.0);
    let contiguous = (per_shard / 32).min((pool_bytes - fetch_bytes_max) / 2);
    let items = (per_shard / 16) as usize / ShardLimits::ITEM_BYTES;
    ShardLimits {
        kafka_request_bytes_max: request as usize,
        kafka_buffered_bytes_max: contiguous.clamp(frame_bytes_max, request) as usize,
        kafka_items_max: items.clamp(4096, ringlog_kafka::ITEMS_MAX),
        decoded_bytes_max: (per_shard / 64) as usize,
        socket_bytes: (limit_bytes < SMALL_LIMIT_BYTES).then_some((per_shard / 32) as usize),
        index_bytes_max: (per_shard / 32) as usize,
        producers_max: (per_shard / 32 / PRODUCER_BYTES).min(PRODUCERS_MAX) as usize,
    }
}

/// The snapshot of this many producers is within `STATE_BYTES_MAX`, so a start can read it.
const PRODUCERS_MAX: u64 = 1 << 24;

/// A shard's peak memory, excluding connections and partitions.
fn shard_peak_bytes(shard: &ShardLimits, pool_bytes: u64, decompressed_bytes: u64) -> u64 {
    // One connection at a time may exceed the pool, by a frame and the buffer it outgrew.
    let overdraft = pool_bytes / 8 + shard.kafka_buffered_bytes_max as u64 * 3 / 2;
    let fetch_sessions = pool_bytes / 16;
    // The largest request and the largest recompression seldom coincide, so only one counts.
    let decoding = (shard.kafka_items_max * ShardLimits::ITEM_BYTES) as u64;
    let transient = decompressed_bytes + decoding.max(pool_bytes / 4 * 3);
    let waiting = 2 * shard.decoded_bytes_max + shard.socket_bytes.unwrap_or(0);
    let logs = shard.index_bytes_max as u64 + shard.producers_max as u64 * PRODUCER_BYTES;
    SHARD_BYTES + pool_bytes + overdraft + fetch_sessions + transient + waiting as u64 + logs
}

impl ServerConfig {
    /// Returns a warning for each conflict between limits. The server still starts, because the
    /// operator set them explicitly.
    pub(crate) fn contradictions(&self) -> Vec<String> {
        let MemoryBudget { limit_bytes, total_bytes, shard, .. } = self.memory;
        let (frame, mut found) = (ByteSize(self.frame_bytes_max as u64), Vec::new());
        if total_bytes > limit_bytes {
            found.push(format!(
                "memory: these settings may take {} MiB under load, but the limit is {} MiB, so \
                 the kernel may kill the server. Raise the limit, or lower --shards ({}), \
                 --shard-memory ({}), --compaction-memory ({}), --connections-max ({}) or \
                 --partitions-max ({})",
                total_bytes.div_ceil(MIB),
                limit_bytes / MIB,
                self.shards,
                ByteSize(self.shard_memory_bytes as u64),
                ByteSize(self.compaction_memory_bytes as u64),
                self.connections_max,
                self.partitions_max,
            ));
        }
        found.extend(self.layout.crowding(&self.cores));
        found.extend(self.kafka.listeners.crossings(self.shards));
        let request_bytes = shard.kafka_request_bytes_max as u64;
        if !self.kafka.listeners.addresses().is_empty() && request_bytes < KAFKA_REQUEST_BYTES {
            found.push(format!(
                "--frame-max {frame} also limits Kafka's requests, and some stock clients send up \
                 to {}: they would lose their connection and retry forever. Remove the setting, \
                 or limit the request size of the clients",
                ByteSize(KAFKA_REQUEST_BYTES)
            ));
        }
        let message = self.topic_defaults.get("max.message.bytes");
        let message = message.and_then(|bytes| bytes.parse().ok()).map(ByteSize);
        if let Some(message) = message.filter(|message| *message > frame) {
            found.push(format!(
                "max.message.bytes is {message} by default, but a batch of more than {frame} may \
                 be refused: raise --frame-max"
            ));
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(flags: Flags, limit_mib: u64) -> ServerConfig {
        let flags = Flags { data_dir: Some(vec!["d".into()]), ..flags };
        ServerConfig::resolve_within(flags, &[0], limit_mib * MIB).expect("in bounds")
    }

    #[test]
    fn the_defaults_fit_every_limit() {
        for limit_mib in (7..19).flat_map(|power| [1 << power, 3 << (power - 1)]) {
            // Twice as many shards as the server would choose still fit.
            for shards in 1..=(2 * MemoryBudget::shards_max(limit_mib * MIB)).min(64) {
                let config =
                    resolve(Flags { shards: Some(shards as u16), ..Flags::default() }, limit_mib);
                assert_eq!(config.contradictions(), [""; 0], "{shards} shards");
            }
        }
    }

    #[test]
    fn a_large_machine_has_the_usual_bounds() {
        let config = resolve(Flags { shards: Some(4), ..Flags::default() }, 16 << 10);
        let MemoryBudget { groups_bytes, decompressed_bytes_max, shard, .. } = config.memory;
        assert_eq!((config.shard_memory_bytes, groups_bytes), (256 << 20, 1 << 30));
        assert_eq!((config.frame_bytes_max, config.fetch_bytes_max), (8 << 20, 8 << 20));
        assert_eq!((config.connections_max, config.partitions_max), (8192, 65536));
        assert_eq!(
            (config.compaction_memory_bytes, decompressed_bytes_max),
            (128 << 20, 256 << 20)
        );
        assert_eq!((shard.kafka_buffered_bytes_max, shard.socket_bytes), (100 << 20, None));
    }

    #[test]
    fn a_flag_is_kept_and_a_sum_that_cannot_fit_is_said() {
        let size = Some(ByteSize(200 * MIB));
        for flags in [
            Flags { shard_memory: size, ..Flags::default() },
            Flags { compaction_memory: size, ..Flags::default() },
            Flags { frame_max: Some(ByteSize(64 * MIB)), ..Flags::default() },
            Flags { connections_max: Some(8192), ..Flags::default() },
            Flags { partitions_max: Some(65536), ..Flags::default() },
            Flags { shards: Some(16), ..Flags::default() },
        ] {
            let (small, large) = (resolve(flags.clone(), 256), resolve(flags.clone(), 64 << 10));
            assert!(small.contradictions()[0].contains("the limit is 256 MiB"), "{flags:?}");
            assert_eq!(large.contradictions(), [""; 0]);
            let pool = flags.shard_memory.map_or(small.shard_memory_bytes, |size| size.0 as usize);
            assert_eq!(small.shard_memory_bytes, pool);
        }
    }
}
