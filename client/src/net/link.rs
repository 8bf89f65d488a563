//! One connection to one shard of a server. It does not reconnect: a [`Session`](super::session)
//! does.

use std::future::{Future, poll_fn};
use std::io::{self, IoSlice};
use std::pin::pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use super::options::Options;
use super::server_info::ServerInfo;
use super::{Net, Pause, Stream};
use crate::core::error::{Error, ServerError};
use crate::core::machine::{Answer, Machine, SendError};
use ringlog_wire::protocol::hello::HelloRequest;
use ringlog_wire::protocol::{Message, Request};
use ringlog_wire::types::{AckLevel, Handle, ShardId};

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

pub struct Link<S> {
    address: String,
    info: ServerInfo,
    machine: Machine,
    stream: S,
    /// Length of the batch that follows the machine's output, and how much of it was sent.
    batch_len: usize,
    batch_sent: usize,
    /// True if an answer has come since the last call of [`Self::is_silent`].
    was_heard: bool,
}

impl<S: Stream> Link<S> {
    /// Connects, exchanges hello, and applies the server's limits. `tell` gets a message for the
    /// user if hello is not answered soon.
    pub async fn open<N: Net<Stream = S>>(
        net: &N,
        address: &str,
        options: &Options,
        tell: fn(&str),
    ) -> Result<Link<S>, Error> {
        let dialled = net.dial(address, options.connect_timeout).await;
        let mut link = Link {
            address: address.to_owned(),
            info: ServerInfo::unasked(),
            machine: Machine::new(options.in_flight_max),
            stream: dialled.map_err(|error| Error::io(address, "connecting", error))?,
            batch_len: 0,
            batch_sent: 0,
            was_heard: false,
        };
        let hello = HelloRequest { client: &options.client_name, token: options.token.as_deref() };
        let answered = link.call(net, &hello, options.request_timeout);
        telling(answered, net.pause(SILENCE), || tell(&silence(address))).await?;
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

    /// True if no request is unanswered.
    pub fn is_idle(&self) -> bool {
        self.machine.in_flight() == 0
    }

    /// True if everything that was begun is sent, and the server takes another request.
    pub fn can_begin(&self) -> bool {
        self.machine.output().is_empty() && self.batch_sent == self.batch_len && !self.is_full()
    }

    pub fn is_full(&self) -> bool {
        self.machine.in_flight() >= self.machine.in_flight_max()
    }

    /// Begins to send a request. [`Self::poll_send`] must have sent everything before it.
    pub fn begin<'a, R: Request<'a>>(&mut self, request: &R) -> Result<(), Error> {
        self.was_heard |= self.machine.in_flight() == 0;
        self.machine.request(request).map_err(refused)?;
        (self.batch_len, self.batch_sent) = (0, 0);
        Ok(())
    }

    /// Like [`Self::begin`], for a batch of this length. The caller keeps the batch, and passes it
    /// to [`Self::poll_send`].
    pub fn begin_batch(&mut self, handle: Handle, ack: AckLevel, len: usize) -> Result<(), Error> {
        self.was_heard |= self.machine.in_flight() == 0;
        self.machine.produce(handle, ack, len).map_err(refused)?;
        (self.batch_len, self.batch_sent) = (len, 0);
        Ok(())
    }

    /// Sends what was begun. The batch goes to the socket from where it is.
    pub fn poll_send(&mut self, cx: &mut Context<'_>, batch: &[u8]) -> Poll<Result<(), Error>> {
        loop {
            let head = self.machine.output();
            if head.is_empty() && self.batch_sent == self.batch_len {
                return Poll::Ready(Ok(()));
            }
            let rest = batch.get(self.batch_sent..self.batch_len).unwrap_or_default();
            let bytes = [IoSlice::new(head), IoSlice::new(rest)];
            let sent = match ready!(self.stream.poll_write(cx, &bytes)) {
                Ok(0) => Err(io::ErrorKind::WriteZero.into()),
                sent => sent,
            };
            let sent = sent.map_err(|error| Error::io(&self.address, "sending", error))?;
            let of_head = sent.min(head.len());
            self.machine.sent(of_head);
            self.batch_sent += sent - of_head;
        }
    }

    /// Receives the next answer, in the order of the requests.
    pub fn poll_answer(&mut self, cx: &mut Context<'_>) -> Poll<Result<Answer, Error>> {
        loop {
            let next = self
                .machine
                .next_answer()
                .map_err(|source| Error::Protocol { address: self.address.clone(), source })?;
            if let Some(answer) = next {
                self.was_heard = true;
                return Poll::Ready(Ok(answer));
            }
            let received = ready!(self.stream.poll_read(cx, self.machine.room_to_receive()));
            match received.map_err(|error| Error::io(&self.address, "receiving", error))? {
                0 => {
                    let (address, unanswered) = (self.address.clone(), self.machine.awaited());
                    return Poll::Ready(Err(Error::Closed { address, unanswered }));
                }
                len => self.machine.received(len),
            }
        }
    }

    /// True if a request is unanswered, and no answer has come since the last call. The server is
    /// then stuck, if enough time lies between the calls.
    pub fn is_silent(&mut self) -> bool {
        self.machine.in_flight() > 0 && !std::mem::take(&mut self.was_heard)
    }

    /// Sends a request and waits for its answer, which [`Self::response`] reads. If the wait is
    /// given up, the connection can't be used any more.
    pub async fn call<'a, N: Net, R: Request<'a>>(
        &mut self,
        net: &N,
        request: &R,
        within: Duration,
    ) -> Result<(), Error> {
        self.begin(request)?;
        let mut pause = net.pause(within);
        let answer = poll_fn(|cx| {
            if let Poll::Ready(Err(error)) = self.poll_send(cx, &[]) {
                return Poll::Ready(Err(error));
            }
            if let Poll::Ready(answer) = self.poll_answer(cx) {
                return Poll::Ready(answer);
            }
            ready!(pause.as_mut().poll(cx));
            let address = self.address.clone();
            Poll::Ready(Err(Error::TimedOut { address, api: R::API, after: within }))
        });
        let answer = answer.await?;
        self.check(&answer)?.map_or(Ok(()), |error| Err(Error::Server(error)))
    }

    /// The error that the last answer holds, if it is one.
    pub fn check(&self, answer: &Answer) -> Result<Option<ServerError>, Error> {
        if answer.error == 0 {
            return Ok(None);
        }
        let error = ServerError::read(answer.api, answer.error, self.machine.body());
        error.map(Some).map_err(|error| self.unreadable(error))
    }

    /// The last answer, decoded as a message of type `M`.
    pub fn response<'s, M: Message<'s>>(&'s self) -> Result<M, Error> {
        M::parse(self.machine.body()).map_err(|error| self.unreadable(error))
    }

    fn unreadable(&self, error: ringlog_wire::protocol::WireError) -> Error {
        Error::Protocol { address: self.address.clone(), source: error.into() }
    }
}

/// Runs a call to its end, and calls `tell` if the pause is over before that.
async fn telling<T>(call: impl Future<Output = T>, mut pause: Pause, tell: impl FnOnce()) -> T {
    let (mut call, mut tell) = (pin!(call), Some(tell));
    poll_fn(|cx| {
        let answer = call.as_mut().poll(cx);
        if answer.is_pending()
            && tell.is_some()
            && pause.as_mut().poll(cx).is_ready()
            && let Some(tell) = tell.take()
        {
            tell();
        }
        answer
    })
    .await
}

pub(crate) fn refused(error: SendError) -> Error {
    match error {
        SendError::Full { in_flight, max } => Error::Full { in_flight, max },
        SendError::Wire(error) => Error::Unsendable(error),
    }
}
