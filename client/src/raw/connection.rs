//! One connection to one shard of a server. It does not reconnect and knows no topics: a
//! [`Client`](super::Client) does.

use std::fmt;
use std::time::{Duration, Instant};

use super::error::{Error, ServerError};
use super::machine::{Answer, Machine, SendError, Ticket};
use super::transport::{Received, Socket, Transport};
use ringlog_wire::protocol::api::CONTROL_BYTES_MAX;
use ringlog_wire::protocol::hello::{HelloRequest, HelloResponse, Limits, ShardAddress};
use ringlog_wire::protocol::{Api, Message, Request, WireError};
use ringlog_wire::types::{AckLevel, Handle, ShardId};

/// Settings for all connections of a client.
#[derive(Clone)]
pub struct Options {
    /// Sent to the server, which shows it in its log.
    pub client_name: String,
    pub token: Option<String>,
    #[doc(hidden)]
    pub transport: Transport,
    pub connect_timeout: Duration,
    pub request_timeout: Duration,
    /// The most unanswered requests on one connection. The server may set a lower limit.
    pub in_flight_max: usize,
}

/// Hides the token, because settings end up in logs.
impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("client_name", &self.client_name)
            .field("token", &self.token.as_ref().map(|_| "<hidden>"))
            .field("transport", &self.transport)
            .field("connect_timeout", &self.connect_timeout)
            .field("request_timeout", &self.request_timeout)
            .field("in_flight_max", &self.in_flight_max)
            .finish()
    }
}

impl Default for Options {
    fn default() -> Options {
        Options {
            client_name: concat!("ringlog-client ", env!("CARGO_PKG_VERSION")).to_owned(),
            token: None,
            transport: Transport::Blocking,
            connect_timeout: Duration::from_secs(5),
            request_timeout: Duration::from_secs(30),
            in_flight_max: 64,
        }
    }
}

/// The server's description of itself, from its answer to hello.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerInfo {
    pub server: String,
    pub features: u64,
    pub limits: Limits,
    pub engine: String,
    pub flush_policy: String,
    pub policy_level: AckLevel,
    /// Says in words what a power cut can take under the server's default flush policy.
    pub promise: String,
    pub shard: ShardId,
    /// The address of each shard, in shard order. That of the shard which answered is the one that
    /// was dialled, whatever the server says: the connection may pass through a forwarded port.
    pub shards: Vec<String>,
}

/// If hello is unanswered for this long, the caller is told. A working server answers at once.
pub(crate) const SILENCE: Duration = Duration::from_secs(3);

/// The error for a server that stays silent.
pub(crate) fn silence(address: &str) -> String {
    format!(
        "{address} accepted the connection, but has said nothing for {} s. A ringlog server \
         answers at once: this one is stuck, or another program uses the port",
        SILENCE.as_secs()
    )
}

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

impl ServerInfo {
    /// A placeholder until hello is answered.
    pub(crate) fn unasked() -> ServerInfo {
        let limits = Limits {
            frame_bytes_max: CONTROL_BYTES_MAX,
            in_flight_max: 1,
            fetch_bytes_max: CONTROL_BYTES_MAX,
        };
        ServerInfo {
            server: String::new(),
            features: 0,
            limits,
            engine: String::new(),
            flush_policy: String::new(),
            policy_level: AckLevel::None,
            promise: String::new(),
            shard: ShardId(0),
            shards: Vec::new(),
        }
    }

    pub(crate) fn read(hello: &HelloResponse<'_>, dialled: &str) -> ServerInfo {
        let mut shards: Vec<_> = hello.shards.iter().map(|one| address_of(one, dialled)).collect();
        if let Some(own) = shards.get_mut(usize::from(hello.shard.0)) {
            dialled.clone_into(own);
        }
        ServerInfo {
            server: hello.server.to_owned(),
            features: hello.features,
            limits: hello.limits,
            engine: hello.engine.to_owned(),
            flush_policy: hello.flush_policy.to_owned(),
            policy_level: hello.policy_level,
            promise: hello.promise.to_owned(),
            shard: hello.shard,
            shards,
        }
    }
}

/// The address at which to reach a shard. A server that listens on all interfaces names no usable
/// host, so the host that the client connected to is used.
fn address_of(shard: &ShardAddress<'_>, dialled: &str) -> String {
    let host = match shard.host {
        "" | "0.0.0.0" | "::" | "[::]" => {
            dialled.rsplit_once(':').map_or(dialled, |(host, _)| host)
        }
        host => host,
    };
    if host.contains(':') && !host.starts_with('[') {
        format!("[{host}]:{}", shard.port)
    } else {
        format!("{host}:{}", shard.port)
    }
}

pub(crate) fn refused(error: SendError) -> Error {
    match error {
        SendError::Full { in_flight, max } => Error::Full { in_flight, max },
        SendError::Wire(error) => Error::Unsendable(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_never_shows_the_token() {
        let options = Options { token: Some("sesame".into()), ..Options::default() };
        let hello = HelloRequest { client: "test", token: Some("sesame") };
        let mut machine = Machine::new(1);
        machine.request(&hello).unwrap();
        let shown = format!("{options:?} {hello:?} {machine:?}");
        let as_numbers = format!("{:?}", b"sesame");
        assert!(!shown.contains("sesame"), "{shown}");
        assert!(!shown.contains(as_numbers.trim_matches(['[', ']'])), "{shown}");
    }

    #[test]
    fn an_unspecified_host_keeps_the_one_dialled() {
        let at = |host, dialled| address_of(&ShardAddress { host, port: 7441 }, dialled);
        assert_eq!(at("0.0.0.0", "log.example:7440"), "log.example:7441");
        assert_eq!(at("::", "[::1]:7440"), "[::1]:7441");
        assert_eq!(at("", "127.0.0.1:7440"), "127.0.0.1:7441");
        assert_eq!(at("fe80::1", "x:1"), "[fe80::1]:7441");
        assert_eq!(at("other", "x:1"), "other:7441");
    }
}
