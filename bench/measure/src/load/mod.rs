//! Load generators: prebuilt batches and frames, and the clients that produce and fetch them. Each
//! client is one pinned thread on epoll or blocking sockets; `threads` runs several at once.
//!
//! Closed-loop clients take no samples while the server stalls (coordinated omission), and their
//! rows are flagged. The producers of `mixed` can send on a schedule, and then measure from the
//! time at which a record was due.

pub mod address;
pub mod batch_fetch;
pub mod batches;
pub mod bucket;
pub mod channel;
pub mod closed_loop;
pub mod connection;
pub mod credentials;
pub mod fetch;
pub mod frames;
pub mod kafka;
pub mod library;
pub mod logins;
pub mod mixed;
pub mod records;
pub mod result;
pub mod stamps;
pub mod stream;
pub mod threads;
pub mod transactions;
pub mod wire;

use std::io;
use std::time::Duration;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Concurrency {
    pub connections: usize,
    pub window: usize,
}

/// The flag of every row that was measured by a closed loop.
pub const CLOSED_LOOP: &str = "closed loop: latency omits waiting to send";

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum WireProtocol {
    #[default]
    Ringlog,
    Kafka,
}

impl WireProtocol {
    /// Total length of the response whose first bytes are `bytes`; `None` while too few are there.
    pub fn response_len(self, bytes: &[u8]) -> io::Result<Option<usize>> {
        match self {
            Self::Ringlog => wire::response_len(bytes),
            Self::Kafka => kafka::response_len(bytes),
        }
    }

    /// The correlation id of the request that a whole ack answers, or the error that it reports.
    pub fn acked(self, ack: &[u8]) -> io::Result<u32> {
        match self {
            Self::Ringlog => wire::answered(ack),
            Self::Kafka => kafka::acked(ack),
        }
    }
}

/// The longest wait for a socket, after which a loop checks its deadline.
pub const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A server that is silent for this long counts as hung.
pub const SILENCE_MAX: Duration = Duration::from_secs(10);
