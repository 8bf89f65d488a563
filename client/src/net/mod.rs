//! The client stack under the async API, the blocking API and `internals`.
//!
//! [`link`] is one connection, [`session`] routes and retries requests, and [`admin`] has the admin
//! requests. All are generic over [`Net`], which provides sockets and timers:
//!
//! | Module | Waits in | Used by |
//! |---|---|---|
//! | [`tokio`] | the tokio runtime | the async API |
//! | [`polled`] | `epoll_wait`, for all sockets of a producer or consumer | the blocking API |
//! | [`blocking`] | `read` and `write`, on one socket at a time | group members, `internals` |

pub mod admin;
pub mod backoff;
pub mod blocking;
mod channel;
pub mod descriptions;
pub mod link;
pub mod metadata;
pub mod options;
pub mod polled;
pub mod reconnect;
pub mod routes;
pub mod security;
pub mod server_info;
pub mod session;
#[cfg(feature = "tls")]
pub mod tls;
#[cfg(feature = "tokio")]
pub mod tokio;
pub mod transport;

use std::future::{Future, poll_fn};
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::core::error::Cause;
use crate::core::machine::{Answer, Machine};
use link::Link;

/// A timer.
pub type Timer = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A source of sockets and timers.
pub trait Net: Clone + Send + Sync + 'static {
    type Stream: Stream;

    /// Tries each address that the name resolves to, with the timeout `within` for each.
    fn dial(
        &self,
        address: &str,
        within: Duration,
    ) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    fn timer(&self, time: Duration) -> Timer;

    /// Sends the link's queued request, if any, and waits for the next response. Returns `None`
    /// after `timeout`.
    fn round_trip(
        &self,
        link: &mut Link<Self::Stream>,
        timeout: Duration,
    ) -> impl Future<Output = Result<Option<Answer>, Cause>> + Send {
        let mut timer = self.timer(timeout);
        poll_fn(move |cx| {
            let _ = link.poll_send(cx, &[])?;
            match link.poll_answer(cx)? {
                Poll::Ready(answer) => Poll::Ready(Ok(Some(answer))),
                Poll::Pending => timer.as_mut().poll(cx).map(|()| Ok(None)),
            }
        })
    }
}

/// A connected socket. `Pending` loses no bytes.
pub trait Stream: Send + Sync + 'static {
    /// Returns the byte count; 0 means EOF.
    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>>;

    /// A vectored write, which may be partial. After `Pending`, the next call must offer the same
    /// bytes again: TLS may have encrypted them already.
    fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>>;

    /// Issues one vectored write of the machine's output followed by `tail`, which is not copied.
    /// Returns how many bytes of `tail` were written.
    fn poll_output(
        &mut self,
        cx: &mut Context<'_>,
        machine: &mut Machine,
        tail: &[u8],
    ) -> Poll<io::Result<usize>> {
        let head = machine.output();
        let written = ready!(self.poll_write(cx, &[IoSlice::new(head), IoSlice::new(tail)]))?;
        if written == 0 {
            return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
        }
        let of_head = written.min(head.len());
        machine.sent(of_head);
        Poll::Ready(Ok(written - of_head))
    }

    /// Issues one read into the machine's input buffer. Returns the byte count; 0 means EOF.
    fn poll_input(
        &mut self,
        cx: &mut Context<'_>,
        machine: &mut Machine,
    ) -> Poll<io::Result<usize>> {
        let len = ready!(self.poll_read(cx, machine.room_to_receive()))?;
        machine.received(len);
        Poll::Ready(Ok(len))
    }
}
