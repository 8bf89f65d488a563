//! The acks that a producer receives for its batches.

use super::error::ServerError;
use ringlog_wire::types::{AckLevel, Offset, WallMs};

/// Identifies a batch that was sent.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Sent {
    pub partition: u32,
    /// Number of the batch, counted from 0 in its partition.
    pub number: u64,
    /// Number of its first record, counted from 0 in its partition.
    pub first_record: u64,
    pub records: u32,
    pub bytes: usize,
}

/// The offset and ack level of a stored batch.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Met {
    /// The base offset. `None` if the batch was stored before a lost connection and the server no
    /// longer remembers its offset.
    pub base: Option<Offset>,
    /// The log append time in milliseconds since 1970; -1 if the records keep their own timestamps.
    pub append_time: WallMs,
    /// The ack level that was reached.
    pub level_met: AckLevel,
    pub log_start: Offset,
}

/// The result of a batch: stored or rejected. A partition's acks arrive in send order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ack {
    pub sent: Sent,
    pub result: Result<Met, ServerError>,
}
