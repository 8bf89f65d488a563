//! Blocking sockets, for a single connection. A round trip costs one `writev` and one `read`, and
//! needs no epoll instance. Futures over `BlockingNet` wait inside these calls, so one poll
//! completes them.

use std::io::{self, IoSlice, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use super::link::Link;
use super::transport::dial;
use super::{Net, Stream, Timer};
use crate::core::error::Cause;
use crate::core::machine::Answer;

/// `SO_SNDTIMEO`. A write that blocks this long reads pending responses before it continues,
/// because the server may have stopped reading until they are taken.
const WRITE_TIMEOUT: Duration = Duration::from_millis(20);
/// The smallest `SO_RCVTIMEO`; zero would disable the timeout.
const READ_TIMEOUT_MIN: Duration = Duration::from_millis(1);

#[derive(Clone)]
pub(crate) struct BlockingNet;

impl Net for BlockingNet {
    type Stream = Blocking;

    async fn dial(&self, address: &str, within: Duration) -> io::Result<Blocking> {
        Blocking::new(dial(address, within)?)
    }

    fn timer(&self, time: Duration) -> Timer {
        Box::pin(async move { std::thread::sleep(time) })
    }

    async fn round_trip(
        &self,
        link: &mut Link<Blocking>,
        timeout: Duration,
    ) -> Result<Option<Answer>, Cause> {
        link.send(&[])?;
        link.receive(timeout)
    }
}

/// Runs a future over [`BlockingNet`].
pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut context()) {
        Poll::Ready(output) => output,
        Poll::Pending => unreachable!("futures over blocking sockets never yield"),
    }
}

fn context() -> Context<'static> {
    Context::from_waker(Waker::noop())
}

impl Link<Blocking> {
    /// Sends the queued request, followed by `batch`. Times out when no byte was sent or received
    /// for the request timeout.
    pub(crate) fn send(&mut self, batch: &[u8]) -> Result<(), Cause> {
        self.send_all(batch).map_err(|error| Cause::io(self.address(), "sending", error))
    }

    fn send_all(&mut self, mut tail: &[u8]) -> io::Result<()> {
        let (cx, timeout) = (&mut context(), self.request_timeout());
        let Link { stream, machine, .. } = self;
        let mut last_progress = Instant::now();
        while !machine.output().is_empty() || !tail.is_empty() {
            if let Poll::Ready(sent) = stream.poll_output(cx, machine, tail)? {
                tail = tail.get(sent..).unwrap_or_default();
                last_progress = Instant::now();
                continue;
            }
            stream.socket().set_deadline(Duration::ZERO);
            while let Poll::Ready(1..) = stream.poll_input(cx, machine)? {
                last_progress = Instant::now();
            }
            if last_progress.elapsed() >= timeout {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
        Ok(())
    }

    /// Waits up to `timeout` for the next response. A timeout loses no bytes.
    pub(crate) fn receive(&mut self, timeout: Duration) -> Result<Option<Answer>, Cause> {
        self.stream.socket().set_deadline(timeout);
        match self.poll_answer(&mut context()) {
            Poll::Ready(answer) => answer.map(Some),
            Poll::Pending => Ok(None),
        }
    }
}

/// A blocking socket. As a `Stream`, it returns `Pending` when a call times out.
#[derive(Debug)]
pub struct Blocking {
    stream: TcpStream,
    /// The current `SO_RCVTIMEO`, cached to skip redundant `setsockopt` calls.
    read_timeout: Option<Duration>,
    deadline: Option<Instant>,
    /// Time until `deadline` as of the last read. The first read gets the caller's exact timeout,
    /// which usually equals `read_timeout`.
    remaining: Duration,
}

impl Blocking {
    fn new(stream: TcpStream) -> io::Result<Blocking> {
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(WRITE_TIMEOUT))?;
        stream.set_read_timeout(None)?;
        Ok(Blocking { stream, read_timeout: None, deadline: None, remaining: Duration::ZERO })
    }

    fn set_deadline(&mut self, timeout: Duration) {
        (self.deadline, self.remaining) = (Instant::now().checked_add(timeout), timeout);
    }

    fn read(&mut self, into: &mut [u8], timeout: Duration) -> io::Result<usize> {
        if timeout.is_zero() {
            self.stream.set_nonblocking(true)?;
            let read = self.stream.read(into);
            return self.stream.set_nonblocking(false).and(read);
        }
        let timeout = Some(timeout.max(READ_TIMEOUT_MIN));
        if self.read_timeout != timeout {
            self.stream.set_read_timeout(timeout)?;
            self.read_timeout = timeout;
        }
        self.stream.read(into)
    }
}

impl Stream for Blocking {
    fn poll_read(&mut self, _: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        loop {
            let timeout = self.remaining;
            let read = self.read(into, timeout);
            if let Some(deadline) = self.deadline {
                self.remaining = deadline.saturating_duration_since(Instant::now());
            }
            match read {
                Err(error) if is_timeout(&error) && timeout.is_zero() => return Poll::Pending,
                Err(error) if is_timeout(&error) || error.kind() == io::ErrorKind::Interrupted => {}
                read => return Poll::Ready(read),
            }
        }
    }

    fn poll_write(
        &mut self,
        _: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.stream.write_vectored(bytes) {
            Err(error) if is_timeout(&error) || error.kind() == io::ErrorKind::Interrupted => {
                Poll::Pending
            }
            written => Poll::Ready(written),
        }
    }
}

impl Drop for Blocking {
    fn drop(&mut self) {
        // Sends FIN even if a child process has inherited the descriptor.
        let _ = self.stream.shutdown(Shutdown::Both);
    }
}

fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}
