//! One connection to one shard of a server. It does not reconnect and knows no topics: a
//! [`Client`](super::Client) does.

use std::time::{Duration, Instant};

use super::error::{Error, ServerError};
use super::machine::{Answer, Machine, Ticket};
use super::transport::{Received, Socket};
use crate::net::link::{SILENCE, refused, silence};
pub use crate::net::options::Options;
pub use crate::net::server_info::ServerInfo;
use ringlog_wire::protocol::hello::HelloRequest;
use ringlog_wire::protocol::{Api, Message, Request, WireError};
use ringlog_wire::types::{AckLevel, Handle};

pub struct Connection {
    address: String,
    machine: Machine,
    socket: Socket,
    info: ServerInfo,
    request_timeout: Duration,
    /// Set after an I/O or protocol error, and when the server closes: the connection is of no more
    /// use.
    broken: bool,
}

impl Connection {
    /// Connects, exchanges hello, and applies the server's limits.
    pub fn open(address: &str, options: &Options) -> Result<Connection, Error> {
        Connection::open_telling(address, options, &mut |_| {})
    }

    /// Like [`Self::open`], and calls `tell` with a message if the connection was accepted but
    /// hello is unanswered after three seconds. It then waits on: a busy server may still answer.
    pub fn open_telling(
        address: &str,
        options: &Options,
        tell: &mut dyn FnMut(&str),
    ) -> Result<Connection, Error> {
        let socket = Socket::dial(address, options.transport, options.connect_timeout)?;
        let mut connection = Connection {
            address: address.to_owned(),
            machine: Machine::new(options.in_flight_max),
            socket,
            info: ServerInfo::unasked(),
            request_timeout: options.request_timeout,
            broken: false,
        };
        let hello = HelloRequest { client: &options.client_name, token: options.token.as_deref() };
        connection.greet(&hello, tell)?;
        let info = ServerInfo::read(&connection.response()?, address);
        let in_flight_max = usize::try_from(info.limits.in_flight_max).unwrap_or(usize::MAX);
        connection.machine.limit(in_flight_max, info.limits.frame_bytes_max);
        connection.info = info;
        Ok(connection)
    }

    fn greet(&mut self, hello: &HelloRequest<'_>, tell: &mut dyn FnMut(&str)) -> Result<(), Error> {
        let (patience, ticket) = (self.request_timeout, self.send(hello)?);
        let mut answer = self.poll(patience.min(SILENCE))?;
        if answer.is_none() && patience > SILENCE {
            tell(&silence(&self.address));
            answer = self.poll(patience - SILENCE)?;
        }
        match answer {
            Some(answer) => self.check(&answer),
            None => {
                self.machine.abandon(ticket);
                let address = self.address.clone();
                Err(Error::TimedOut { address, api: Api::Hello, after: patience })
            }
        }
    }

    pub fn info(&self) -> &ServerInfo {
        &self.info
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    pub fn request_timeout(&self) -> Duration {
        self.request_timeout
    }

    pub fn is_broken(&self) -> bool {
        self.broken
    }

    pub fn in_flight(&self) -> usize {
        self.machine.in_flight()
    }

    pub fn in_flight_max(&self) -> usize {
        self.machine.in_flight_max()
    }

    /// The most bytes of batches that fit into one produce request.
    pub fn batches_bytes_max(&self) -> usize {
        self.machine.batches_bytes_max()
    }

    /// Sends a request and does not wait for the answer.
    pub fn send<'a, R: Request<'a>>(&mut self, request: &R) -> Result<Ticket, Error> {
        self.usable()?;
        let ticket = self.machine.request(request).map_err(refused)?;
        self.push(&[])?;
        Ok(ticket)
    }

    /// Sends batches and does not wait for the ack. Blocking sockets send them from `batches`
    /// without a copy.
    pub fn send_batches(
        &mut self,
        handle: Handle,
        ack: AckLevel,
        batches: &[u8],
    ) -> Result<Ticket, Error> {
        self.usable()?;
        let ticket = self.machine.produce(handle, ack, batches.len()).map_err(refused)?;
        self.push(batches)?;
        Ok(ticket)
    }

    fn push(&mut self, tail: &[u8]) -> Result<(), Error> {
        let sent = self.socket.send(&mut self.machine, tail, self.request_timeout);
        sent.map_err(|source| {
            self.broken = true; // a part of the frame may have been sent
            Error::io(&self.address, "sending", source)
        })
    }

    /// The next answer, in request order. Waits at most `timeout`; zero means not at all.
    pub fn poll(&mut self, timeout: Duration) -> Result<Option<Answer>, Error> {
        let deadline = Instant::now().checked_add(timeout);
        let mut left = timeout;
        loop {
            self.usable()?;
            let answer = self.buffered()?;
            if answer.is_some() {
                return Ok(answer);
            }
            let received = self.socket.receive(&mut self.machine, left).map_err(|source| {
                self.broken = true;
                Error::io(&self.address, "receiving", source)
            })?;
            match received {
                Received::Bytes(_) => {}
                Received::Closed => {
                    self.broken = true;
                    return Err(self.closed());
                }
                Received::Nothing if left.is_zero() => return Ok(None),
                Received::Nothing => {}
            }
            left = deadline.map_or(timeout, |at| at.saturating_duration_since(Instant::now()));
        }
    }

    /// The next answer among the bytes already received. It does not read from the socket.
    pub fn buffered(&mut self) -> Result<Option<Answer>, Error> {
        self.machine.next_answer().map_err(|source| {
            self.broken = true;
            Error::Protocol { address: self.address.clone(), source }
        })
    }

    /// Sends a request and waits for its answer. Read the answer with [`Self::response`].
    ///
    /// Answers come in request order, so this fails with [`Error::Full`] while earlier requests
    /// wait for theirs. Use a separate connection for pipelined requests.
    pub fn call<'a, R: Request<'a>>(&mut self, request: &R) -> Result<(), Error> {
        self.call_within(request, self.request_timeout)
    }

    pub fn call_within<'a, R: Request<'a>>(
        &mut self,
        request: &R,
        timeout: Duration,
    ) -> Result<(), Error> {
        let awaited = self.machine.awaited();
        if awaited > 0 {
            return Err(Error::Full { in_flight: awaited, max: 0 });
        }
        let ticket = self.send(request)?;
        match self.poll(timeout)? {
            Some(answer) => self.check(&answer),
            None => {
                self.machine.abandon(ticket);
                let address = self.address.clone();
                Err(Error::TimedOut { address, api: R::API, after: timeout })
            }
        }
    }

    /// Gives up on a request. Its answer will be skipped when it comes.
    pub fn abandon(&mut self, ticket: Ticket) {
        self.machine.abandon(ticket);
    }

    /// Returns an error if the answer is an error response.
    pub fn check(&self, answer: &Answer) -> Result<(), Error> {
        if answer.error == 0 {
            return Ok(());
        }
        let error = ServerError::read(answer.api, answer.error, self.machine.body());
        Err(Error::Server(error.map_err(|e| self.unreadable(e))?))
    }

    /// The body of the last answer, as received.
    pub fn body(&self) -> &[u8] {
        self.machine.body()
    }

    /// The last answer, decoded as a message of type `M`.
    pub fn response<'s, M: Message<'s>>(&'s self) -> Result<M, Error> {
        M::parse(self.machine.body()).map_err(|e| self.unreadable(e))
    }

    fn unreadable(&self, error: WireError) -> Error {
        Error::Protocol { address: self.address.clone(), source: error.into() }
    }

    fn usable(&self) -> Result<(), Error> {
        if self.broken { Err(self.closed()) } else { Ok(()) }
    }

    fn closed(&self) -> Error {
        Error::Closed { address: self.address.clone(), unanswered: self.machine.awaited() }
    }
}
