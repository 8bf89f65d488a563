//! The acks that a producer receives for its batches.

use ringlog_wire::types::{AckLevel, Offset};

/// Identifies a batch that was sent.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Sent {
    pub partition: u32,
    /// Number of the batch, counted from 0 in its partition.
    pub number: u64,
    pub records: u32,
}

/// The offset and ack level of a stored batch.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Met {
    /// The base offset. `None` if the batch was stored before a lost connection and the server no
    /// longer remembers its offset.
    pub base: Option<Offset>,
    /// The ack level that was reached.
    pub level_met: AckLevel,
}
