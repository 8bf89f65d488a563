//! The load: batches and frames built in advance, and the clients that send them and fetch them
//! back. Each client is one pinned thread with plain sockets; `threads` runs several at once.
//!
//! The clients of `produce` and `fetch` are closed loops: they wait while the server stands still,
//! and take no samples meanwhile. Their latencies omit that time, and every row made by one says
//! so. `paced` and `tail` are open loops: their records are due at a rate, and waiting counts.

pub mod address;
pub mod batches;
pub mod fetch;
pub mod kafka;
pub mod lane;
pub mod library;
pub mod paced;
pub mod produce;
pub mod records;
pub mod replies;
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
pub struct Shape {
    pub connections: usize,
    pub window: usize,
}

impl std::fmt::Display for Shape {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} connections, {} in flight on each", self.connections, self.window)
    }
}

/// The flag of every row that was measured by a closed loop.
pub const CLOSED_LOOP: &str = "closed loop: latency omits waiting to send";
