//! Connections to a server, written once for both APIs. What differs is behind the trait [`Net`]:
//! [`polled`] has sockets for the calling thread, [`tokio`] has those of tokio.
//!
//! [`link`] is one connection, [`session`] all that a client knows of its server.

pub mod admin;
pub mod backoff;
pub mod blocking;
pub mod descriptions;
pub mod link;
pub mod metadata;
pub mod options;
pub mod polled;
pub mod routes;
pub mod server_info;
pub mod session;
#[cfg(feature = "tokio")]
pub mod tokio;
pub mod transport;
pub mod trouble;

use std::future::Future;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

/// A wait that ends by itself.
pub type Pause = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A way to connect and to wait.
pub trait Net: Clone + Send + Sync + 'static {
    type Stream: Stream;

    /// Connects to the first address of a name that accepts. Each gets this much time.
    fn dial(
        &self,
        address: &str,
        within: Duration,
    ) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    fn pause(&self, time: Duration) -> Pause;
}

/// A connected socket. If it is not ready, it wakes the task later, and nothing is lost.
pub trait Stream: Send + Sync + 'static {
    /// Receives some bytes; 0 means that the server has closed the connection.
    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>>;

    /// Sends some of the bytes, in their order.
    fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>>;
}
