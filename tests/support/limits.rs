//! Limits that a server sets for a client's batches, for tests that check batches without a server.

use ringlog_engine::format::validate::{BatchLimits, Depth};

/// The time that the server's clock shows, in milliseconds since 1970.
pub const NOW: i64 = 1_800_000_000_000;

pub const LIMITS: BatchLimits = BatchLimits {
    message_bytes_max: 1 << 20,
    depth: Depth::Deep,
    decompressed_bytes_max: 64 << 20,
    now_ms: NOW,
    timestamp_before_max_ms: i64::MAX,
    timestamp_after_max_ms: 3_600_000,
    log_append_time: false,
    key_required: false,
};
