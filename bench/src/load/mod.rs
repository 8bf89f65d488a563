//! Load generators: prebuilt batches and frames, and the clients that produce and fetch them. Each
//! client is one pinned thread with plain sockets; `threads` runs several at once.
//!
//! Closed-loop clients take no samples while the server stalls (coordinated omission), and their
//! rows are flagged. The clients in `open_loop` and `tail` send on a schedule, and measure from the
//! time at which a record was due.

pub mod address;
pub mod batch_fetch;
pub mod batches;
pub mod closed_loop;
pub mod connection;
pub mod fetch;
pub mod frames;
pub mod kafka;
pub mod library;
pub mod open_loop;
pub mod records;
pub mod result;
pub mod tail;
pub mod threads;
pub mod wire;

use std::io;

use crate::sys;

/// Runs a client or a server loop in a thread of its own, pinned to `cpu` if given.
pub fn on_core<T: Send>(
    cpu: Option<usize>,
    body: impl FnOnce() -> io::Result<T> + Send,
) -> io::Result<T> {
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            cpu.map_or(Ok(()), sys::pin_to)?;
            body()
        });
        thread.join().unwrap_or_else(|_| Err(io::Error::other("a thread of the load panicked")))
    })
}

/// Number of connections, and of requests in flight on each.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Concurrency {
    pub connections: usize,
    pub window: usize,
}

impl std::fmt::Display for Concurrency {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} connections, {} in flight on each", self.connections, self.window)
    }
}

/// The flag of every row that was measured by a closed loop.
pub const CLOSED_LOOP: &str = "closed loop: latency omits waiting to send";

/// The protocol of a load.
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
            WireProtocol::Ringlog => wire::response_len(bytes),
            WireProtocol::Kafka => kafka::response_len(bytes),
        }
    }

    /// The correlation id of the request that a whole ack answers. Kafka has its error code in the
    /// body, so it is checked here; ringlog's is checked by `response_len`.
    pub fn acked(self, ack: &[u8]) -> io::Result<u32> {
        match self {
            WireProtocol::Ringlog => Ok(wire::correlation(ack)),
            WireProtocol::Kafka => kafka::acked(ack),
        }
    }
}
