//! The options of a producer, and the acks that it returns.

use std::time::Duration;

use super::backoff::Backoff;
pub use crate::core::ack::{Ack, Met, Sent};
use ringlog_wire::format::batch::Codec;
use ringlog_wire::types::AckLevel;

/// Options of a [`Producer`](super::Producer) or a [`Pipeline`](super::Pipeline).
#[derive(Clone, Debug)]
pub struct ProducerOptions {
    /// The largest batch before compression, in bytes. A larger record gets a batch of its own. A
    /// pipeline ignores this and `linger`.
    pub batch_bytes: usize,
    /// A batch is sent at this age even if it is not full. The age is checked only during calls.
    pub linger: Duration,
    pub codec: Codec,
    /// Compression level, on the codec's own scale; `None` means its default.
    pub level: Option<i32>,
    /// The ack level to request.
    pub ack: AckLevel,
    /// The most unacked batches per partition, capped at
    /// [`IDEMPOTENT_IN_FLIGHT_MAX`](super::IDEMPOTENT_IN_FLIGHT_MAX) with idempotence. Each
    /// connection also has a limit across its partitions.
    pub in_flight_max: usize,
    /// The timeout for an ack.
    pub ack_timeout: Duration,
    /// If true, batches carry a producer id and sequence numbers, and unacked ones are resent after
    /// a reconnect. Each is stored exactly once, in order.
    pub idempotent: bool,
    /// The backoff for an idempotent producer's reconnects. An ack resets the attempt count.
    pub reconnect: Backoff,
}

impl Default for ProducerOptions {
    fn default() -> ProducerOptions {
        ProducerOptions {
            batch_bytes: 64 << 10,
            linger: Duration::from_millis(5),
            codec: Codec::None,
            level: None,
            ack: AckLevel::Policy,
            in_flight_max: 16,
            ack_timeout: Duration::from_secs(30),
            idempotent: true,
            reconnect: Backoff::default(),
        }
    }
}
