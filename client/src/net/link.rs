//! One pipelined connection to one shard: a protocol state machine and its socket. A
//! [`Session`](super::session) routes and reconnects.

use std::io;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use super::channel::Channel;
use super::options::Options;
use super::security::Security;
use super::server_info::ServerInfo;
use super::{Net, Stream};
use crate::core::error::{AuthenticationFailure, Cause, ServerError};
use crate::core::machine::{Answer, Machine, MachineError, SendError, Ticket};
use crate::core::sending::{NextRequest, SendQueues};
use ringlog_wire::protocol::hello::HelloRequest;
use ringlog_wire::protocol::{Api, Message, Request};
use ringlog_wire::types::{AckLevel, Handle, ShardId};

/// The caller is warned if hello is unanswered for this long.
const HELLO_WARN_AFTER: Duration = Duration::from_secs(3);

/// Where and how to connect.
#[derive(Copy, Clone)]
pub struct Endpoint<'a> {
    pub address: &'a str,
    /// The address that the user has named. The server's certificate must name its host.
    pub bootstrap: &'a str,
    pub options: &'a Options,
    pub security: &'a Security,
    pub hello_timeout: Duration,
}

pub struct Link<S> {
    address: String,
    info: ServerInfo,
    request_timeout: Duration,
    pub(super) machine: Machine,
    pub(super) stream: Channel<S>,
    /// Length of the batch that follows the machine's output.
    batch_len: usize,
    batch_sent: usize,
    /// True if a response has arrived since the last call of [`Self::is_stalled`].
    has_progressed: bool,
}

impl<S: Stream> Link<S> {
    /// Connects, performs the TLS and hello handshakes, and applies the server's limits. `tell`
    /// gets a warning if the handshakes are slow.
    pub async fn open<N: Net<Stream = S>>(
        net: &N,
        endpoint: Endpoint<'_>,
        tell: fn(&str),
    ) -> Result<Link<S>, Cause> {
        let Endpoint { address, bootstrap, options, security, hello_timeout: timeout } = endpoint;
        let failed = |error: io::Error| Cause::io(address, "connecting", error);
        let login = security.token(address).map_err(|error| failed(error.into()))?;
        let socket = net.dial(address, options.connect_timeout).await.map_err(failed)?;
        let mut link = Link {
            address: address.to_owned(),
            info: ServerInfo::placeholder(),
            request_timeout: options.request_timeout,
            machine: Machine::new(options.in_flight_max),
            stream: security.channel(socket, bootstrap).map_err(|error| failed(error.into()))?,
            batch_len: 0,
            batch_sent: 0,
            has_progressed: false,
        };
        let token = login.as_deref().or(options.token.as_deref());
        link.queue(&HelloRequest { client: &options.client_name, token })?;
        let mut answer = net.round_trip(&mut link, timeout.min(HELLO_WARN_AFTER)).await?;
        if answer.is_none() && timeout > HELLO_WARN_AFTER {
            tell(&format!(
                "{address} accepted the connection, but has said nothing for {} s. A proxy may be \
                 waiting for a takeover; otherwise the server is stuck, or another program uses \
                 the port",
                HELLO_WARN_AFTER.as_secs()
            ));
            answer = net.round_trip(&mut link, timeout - HELLO_WARN_AFTER).await?;
        }
        link.require_ok(&answer.ok_or_else(|| link.timed_out(Api::Hello, timeout))?)?;
        let info = ServerInfo::read(&link.response()?, address);
        let in_flight_max = usize::try_from(info.limits.in_flight_max).unwrap_or(usize::MAX);
        link.machine.limit(in_flight_max, info.limits.frame_bytes_max);
        link.info = info;
        Ok(link)
    }

    pub fn info(&self) -> &ServerInfo {
        &self.info
    }

    pub fn shard(&self) -> ShardId {
        self.info.shard
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    pub fn request_timeout(&self) -> Duration {
        self.request_timeout
    }

    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    pub fn is_idle(&self) -> bool {
        self.machine.in_flight() == 0
    }

    /// True if the queued request is fully written, and the in-flight limit allows another.
    pub fn can_queue(&self) -> bool {
        self.is_sent() && !self.is_full()
    }

    fn is_sent(&self) -> bool {
        self.machine.output().is_empty() && self.batch_sent == self.batch_len
    }

    pub fn is_full(&self) -> bool {
        self.machine.in_flight() >= self.machine.in_flight_max()
    }

    /// Queues a request. [`Self::poll_send`] must have written the previous one.
    pub fn queue<'a, R: Request<'a>>(&mut self, request: &R) -> Result<Ticket, Cause> {
        self.has_progressed |= self.is_idle();
        let ticket = self.machine.request(request).map_err(send_error)?;
        (self.batch_len, self.batch_sent) = (0, 0);
        Ok(ticket)
    }

    /// Queues the head of a produce request. The caller keeps the batch of `len` bytes, and passes
    /// it to [`Self::poll_send`].
    pub fn queue_batch(
        &mut self,
        handle: Handle,
        ack: AckLevel,
        len: usize,
    ) -> Result<Ticket, Cause> {
        self.has_progressed |= self.is_idle();
        let ticket = self.machine.produce(handle, ack, len).map_err(send_error)?;
        (self.batch_len, self.batch_sent) = (len, 0);
        Ok(ticket)
    }

    /// Writes the queued request. `batch` is not copied.
    pub fn poll_send(&mut self, cx: &mut Context<'_>, batch: &[u8]) -> Poll<Result<(), Cause>> {
        while !self.is_sent() {
            let rest = batch.get(self.batch_sent..self.batch_len).unwrap_or_default();
            let sent = ready!(self.stream.poll_output(cx, &mut self.machine, rest));
            self.batch_sent += sent.map_err(|error| Cause::io(&self.address, "sending", error))?;
        }
        Poll::Ready(Ok(()))
    }

    /// Receives the next response, in request order.
    pub fn poll_answer(&mut self, cx: &mut Context<'_>) -> Poll<Result<Answer, Cause>> {
        loop {
            if let Some(answer) = self.buffered()? {
                return Poll::Ready(Ok(answer));
            }
            let received = ready!(self.stream.poll_input(cx, &mut self.machine));
            if received.map_err(|error| self.receive_error(error))? == 0 {
                return Poll::Ready(Err(self.closed()));
            }
        }
    }

    /// Takes the next response from the input buffer, without reading from the socket.
    fn buffered(&mut self) -> Result<Option<Answer>, Cause> {
        let answer = self.machine.next_answer().map_err(|error| self.protocol_error(error))?;
        self.has_progressed |= answer.is_some();
        Ok(answer)
    }

    /// True if a request is in flight and no response has arrived since the last call. Called once
    /// per request timeout, this detects a stalled server.
    pub fn is_stalled(&mut self) -> bool {
        self.machine.in_flight() > 0 && !std::mem::take(&mut self.has_progressed)
    }

    /// Sends a request and waits for the response, which [`Self::response`] then decodes.
    /// Cancelling the future leaves the link unusable.
    pub async fn call<'a, N: Net<Stream = S>, R: Request<'a>>(
        &mut self,
        net: &N,
        request: &R,
        within: Duration,
    ) -> Result<(), Cause> {
        let ticket = self.queue(request)?;
        let Some(answer) = net.round_trip(self, within).await? else {
            self.machine.abandon(ticket);
            return Err(self.timed_out(R::API, within));
        };
        self.require_ok(&answer)
    }

    /// Turns an error response into [`Cause::Server`].
    pub fn require_ok(&self, answer: &Answer) -> Result<(), Cause> {
        self.check(answer)?.map_or(Ok(()), |error| Err(Cause::Server(error)))
    }

    /// Decodes the error of the last response, if it has one.
    pub fn check(&self, answer: &Answer) -> Result<Option<ServerError>, Cause> {
        if answer.error == 0 {
            return Ok(None);
        }
        let error = ServerError::read(answer.api, answer.error, self.machine.body());
        error.map(Some).map_err(|error| self.protocol_error(error))
    }

    /// Decodes the last response.
    pub fn response<'s, M: Message<'s>>(&'s self) -> Result<M, Cause> {
        M::parse(self.machine.body()).map_err(|error| self.protocol_error(error))
    }

    /// Sends a producer's requests for this shard, as far as the connection accepts them.
    pub fn send_queued(
        &mut self,
        sending: &mut SendQueues,
        ack: AckLevel,
        now: Instant,
        cx: &mut Context<'_>,
    ) -> Result<(), Cause> {
        let shard = self.shard();
        while let Poll::Ready(sent) = self.poll_send(cx, sending.last_sent(shard)) {
            sent?;
            let next = if self.is_full() { None } else { sending.next(shard, now) };
            match next {
                Some(NextRequest::Batch { handle, bytes }) => {
                    self.queue_batch(handle, ack, bytes.len())?
                }
                Some(NextRequest::Flush(request)) => self.queue(&request)?,
                Some(NextRequest::Renew(request)) => self.queue(&request)?,
                None => break,
            };
            sending.sent(shard, now);
        }
        Ok(())
    }

    /// Passes the response to one of a producer's requests to its state machine.
    pub fn complete(&self, answer: &Answer, sending: &mut SendQueues) -> Result<(), Cause> {
        let shard = self.shard();
        let taken = match (answer.api, self.check(answer)?) {
            (Api::Produce, Some(error)) => sending.batch_answered(shard, Err(error)),
            (Api::Produce, None) => sending.batch_answered(shard, Ok(self.response()?)),
            (_, Some(error)) => sending.control_answered(shard, Err(error)),
            (Api::InitProducer, None) => {
                sending.control_answered(shard, Ok(Some(self.response()?)))
            }
            _ => sending.control_answered(shard, Ok(None)),
        };
        taken.map_err(Cause::Server)
    }

    pub fn closed(&self) -> Cause {
        Cause::Closed { address: self.address.clone(), unanswered: self.machine.awaited() }
    }

    pub fn timed_out(&self, api: Api, after: Duration) -> Cause {
        Cause::TimedOut { address: self.address.clone(), api, after }
    }

    /// The TLS handshake fails while the response to hello is awaited.
    fn receive_error(&self, error: io::Error) -> Cause {
        let is_handshake = AuthenticationFailure::is_cause_of(&error);
        Cause::io(&self.address, if is_handshake { "connecting" } else { "receiving" }, error)
    }

    fn protocol_error(&self, error: impl Into<MachineError>) -> Cause {
        Cause::Protocol { address: self.address.clone(), source: error.into() }
    }
}

fn send_error(error: SendError) -> Cause {
    match error {
        SendError::Full { in_flight, max } => Cause::Full { in_flight, max },
        SendError::Wire(error) => Cause::Unsendable(error),
    }
}
