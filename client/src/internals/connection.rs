//! [`Connection`], a synchronous facade over `net::link`.

use std::time::Duration;

use crate::core::error::Cause;
use crate::core::machine::{Answer, Ticket};
use crate::net::blocking::{Blocking, BlockingNet, block_on};
use crate::net::link::{Endpoint, Link};
use crate::net::options::Options;
use crate::net::security::Security;
use crate::net::server_info::ServerInfo;
use ringlog_wire::protocol::{Message, Request};
use ringlog_wire::types::{AckLevel, Handle};

/// A pipelined connection to one shard, over a blocking socket. Unlike a client, it neither
/// routes nor reconnects.
pub struct Connection {
    link: Link<Blocking>,
    broken: bool,
}

impl Connection {
    pub(super) fn new(link: Link<Blocking>) -> Connection {
        Connection { link, broken: false }
    }

    /// Connects without a login or TLS, and applies the server's limits.
    pub fn open(address: &str) -> Result<Connection, Cause> {
        let (options, security) = (&Options::default(), &Security::default());
        let hello_timeout = options.request_timeout;
        let endpoint = Endpoint { address, bootstrap: address, options, security, hello_timeout };
        block_on(Link::open(&BlockingNet, endpoint, |_| {})).map(Connection::new)
    }

    pub fn info(&self) -> &ServerInfo {
        self.link.info()
    }

    pub fn address(&self) -> &str {
        self.link.address()
    }

    pub fn request_timeout(&self) -> Duration {
        self.link.request_timeout()
    }

    /// True after an I/O error, a protocol error or EOF. All further calls fail.
    pub fn is_broken(&self) -> bool {
        self.broken
    }

    pub fn in_flight(&self) -> usize {
        self.link.machine().in_flight()
    }

    pub fn in_flight_max(&self) -> usize {
        self.link.machine().in_flight_max()
    }

    /// The most bytes of batches that fit into one produce request.
    pub fn batches_bytes_max(&self) -> usize {
        self.link.machine().batches_bytes_max()
    }

    /// Sends a request without waiting for the response.
    pub fn send<'a, R: Request<'a>>(&mut self, request: &R) -> Result<Ticket, Cause> {
        self.guarded(|link| {
            let ticket = link.queue(request)?;
            link.send(&[]).map(|()| ticket)
        })
    }

    /// Sends a produce request without waiting for the ack. `batches` is written without a copy.
    pub fn send_batches(
        &mut self,
        handle: Handle,
        ack: AckLevel,
        batches: &[u8],
    ) -> Result<Ticket, Cause> {
        self.guarded(|link| {
            let ticket = link.queue_batch(handle, ack, batches.len())?;
            link.send(batches).map(|()| ticket)
        })
    }

    /// Waits up to `timeout` for the next response, in request order. With zero it does not block.
    pub fn poll(&mut self, timeout: Duration) -> Result<Option<Answer>, Cause> {
        self.guarded(|link| link.receive(timeout))
    }

    /// Sends a request and waits for the response, which [`Self::response`] then decodes.
    ///
    /// Fails with [`Cause::Full`] while pipelined requests are in flight, because their responses
    /// would arrive first.
    pub fn call<'a, R: Request<'a>>(&mut self, request: &R) -> Result<(), Cause> {
        self.call_within(request, self.request_timeout())
    }

    pub fn call_within<'a, R: Request<'a>>(
        &mut self,
        request: &R,
        timeout: Duration,
    ) -> Result<(), Cause> {
        let awaited = self.link.machine().awaited();
        if awaited > 0 {
            return Err(Cause::Full { in_flight: awaited, max: 0 });
        }
        self.guarded(|link| block_on(link.call(&BlockingNet, request, timeout)))
    }

    /// Turns an error response into [`Cause::Server`].
    pub fn check(&self, answer: &Answer) -> Result<(), Cause> {
        self.link.require_ok(answer)
    }

    /// The undecoded body of the last response.
    pub fn body(&self) -> &[u8] {
        self.link.machine().body()
    }

    /// Decodes the last response.
    pub fn response<'s, M: Message<'s>>(&'s self) -> Result<M, Cause> {
        self.link.response()
    }

    /// Runs I/O unless the connection is broken, and marks it broken if the I/O fails.
    fn guarded<T>(
        &mut self,
        io: impl FnOnce(&mut Link<Blocking>) -> Result<T, Cause>,
    ) -> Result<T, Cause> {
        if self.broken {
            return Err(self.link.closed());
        }
        io(&mut self.link).inspect_err(|error| self.broken = error.is_disconnect())
    }
}
