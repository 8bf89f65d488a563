//! The estimated CPU time of a shard's steps, in nanoseconds on a core of 2 GHz. Unlike a clock,
//! estimates give the same schedule twice, and are known before a step begins.
//!
//! A step pays for the work that it causes later. So an append pays for its write and its ack, and
//! those never wait for the budget.

use crate::format::batch::Codec;
use crate::format::reencode::Target;

/// Framing and dispatching a produce request.
pub const PRODUCE_REQUEST: u64 = 500;
/// The cache misses and the journal entry of each further partition in a request for hundreds.
pub const COLD_PARTITION: u64 = 8_000;
/// Finding the records of one partition for a fetch, and their source.
pub const LOOKUP: u64 = 2_000;
/// A fetch's partition without new records.
pub const IDLE_PART: u64 = 50;
/// Resuming a fetch, whose response then needs a send of its own.
pub const FETCH_WAKE_UP: u64 = 10_000;
/// Beginning or continuing a lookup by time, without its reads.
pub const TIME_LOOKUP: u64 = 20_000;
/// Planning a log whose timer has expired.
pub const TIMER: u64 = 2_000;
/// One partition in a response to Kafka's Metadata, and to the native request.
pub const KAFKA_METADATA_ROW: u64 = 350;
pub const NATIVE_METADATA_ROW: u64 = 50;

/// Higher levels take far more time and memory.
pub const ZSTD_DEFAULT_LEVEL: i32 = 3;

/// Decoding and answering any other request than a produce request.
pub fn request(frame_bytes: usize) -> u64 {
    1_000 + 4 * frame_bytes as u64
}

/// Validating, staging, writing and acking the batches of one partition, without a codec's work.
pub fn append(bytes: usize) -> u64 {
    1_500 + 3 * copy(bytes)
}

/// Moving bytes from or to a socket or the page cache.
pub fn copy(bytes: usize) -> u64 {
    bytes as u64 / 4
}

/// Checking the batches in bytes that are in memory.
pub fn check(bytes: usize) -> u64 {
    bytes as u64 / 8
}

/// Encrypting or decrypting bytes, with the two copies inside rustls.
pub fn cipher(bytes: usize) -> u64 {
    3 * copy(bytes)
}

pub fn encrypted_send(bytes: usize) -> u64 {
    cipher(bytes) + copy(bytes)
}

/// Decoding one byte of records, counted after decompression.
pub fn decoded_byte(codec: Codec) -> u64 {
    match codec {
        Codec::Gzip => 4,
        Codec::Zstd => 2,
        Codec::None | Codec::Snappy | Codec::Lz4 => 1,
    }
}

/// Setting up a recompression, and recompressing one byte of records.
pub fn recompression(Target { codec, level }: Target) -> (u64, u64) {
    match codec {
        Codec::Zstd if level > Some(ZSTD_DEFAULT_LEVEL) => (1_000_000, 1_000),
        Codec::Zstd => (20_000, 20),
        Codec::Gzip => (50_000, 60),
        Codec::None | Codec::Snappy | Codec::Lz4 => (2_000, 8),
    }
}
