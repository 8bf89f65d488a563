//! [`TlsConnection`]: the TLS state of one socket.
//!
//! The first request starts the handshake, and the wait for its response completes it. rustls holds
//! that request back until it has verified the server.

use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::ops::Range;
use std::task::{Context, Poll, ready};

use rustls::{AlertDescription, ClientConnection};

use super::explain::explain;
use crate::core::error::AuthenticationFailure;
use crate::net::Stream;

/// The most ciphertext per `read`. rustls on its own would read 4 KiB per system call.
const READ_BYTES: usize = 64 << 10;
/// The most ciphertext per `writev`.
const WRITE_BYTES: usize = 256 << 10;

pub(crate) struct TlsConnection {
    tls: ClientConnection,
    ciphertext: Box<[u8]>,
    /// The part of `ciphertext` that rustls has not taken yet.
    unread: Range<usize>,
    /// Plaintext bytes that are encrypted, but not yet reported as written.
    accepted: usize,
    /// True once the server has sent plaintext. In TLS 1.3 only that shows that it has accepted
    /// the client's certificate.
    is_established: bool,
}

impl TlsConnection {
    pub(super) fn new(mut tls: ClientConnection) -> TlsConnection {
        tls.set_buffer_limit(Some(WRITE_BYTES));
        let ciphertext = vec![0; READ_BYTES].into_boxed_slice();
        TlsConnection { tls, ciphertext, unread: 0..0, accepted: 0, is_established: false }
    }

    /// Reports bytes as written only when the socket has all their ciphertext. So none can stay
    /// behind in rustls's buffer while the caller waits for a response.
    pub(crate) fn poll_write(
        &mut self,
        socket: &mut impl Stream,
        cx: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if self.accepted == 0 {
            self.accepted = self.tls.writer().write_vectored(bytes)?;
        }
        ready!(self.poll_flush(socket, cx))?;
        Poll::Ready(Ok(std::mem::take(&mut self.accepted)))
    }

    /// Returns all buffered plaintext before it reads from the socket. An EOF needs no
    /// `close_notify`, because a truncated frame is detected by its length.
    pub(crate) fn poll_read(
        &mut self,
        socket: &mut impl Stream,
        cx: &mut Context<'_>,
        into: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        loop {
            match self.decrypt(into) {
                Ok(Some(len)) => return Poll::Ready(Ok(len)),
                Ok(None) => {}
                Err(error) => {
                    let _ = self.poll_flush(socket, cx); // the alert tells the server why
                    return Poll::Ready(Err(error));
                }
            }
            // This sends the handshake's messages. A write in progress is left to its caller.
            if self.accepted == 0 {
                let _ = self.poll_flush(socket, cx)?;
            }
            match ready!(socket.poll_read(cx, &mut self.ciphertext)) {
                Ok(len @ 1..) => self.unread = 0..len,
                Ok(0) if self.tls.is_handshaking() => return Poll::Ready(Err(closed_early())),
                Err(error)
                    if self.tls.is_handshaking() && error.kind() == ErrorKind::ConnectionReset =>
                {
                    return Poll::Ready(Err(closed_early()));
                }
                ended => return Poll::Ready(ended),
            }
        }
    }

    /// Fills `into` from the received bytes. Returns `None` if they hold no plaintext, and 0 after
    /// the server's `close_notify`.
    fn decrypt(&mut self, into: &mut [u8]) -> io::Result<Option<usize>> {
        let mut filled = 0;
        loop {
            match self.tls.reader().read(&mut into[filled..]) {
                Ok(0) => return Ok(Some(filled)),
                Ok(len) => (filled, self.is_established) = (filled + len, true),
                Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                Err(_) if self.unread.is_empty() => return Ok((filled > 0).then_some(filled)),
                Err(_) => {
                    let mut unread = &self.ciphertext[self.unread.clone()];
                    self.unread.start += self.tls.read_tls(&mut unread)?;
                    self.tls.process_new_packets().map_err(|error| self.failure(&error))?;
                }
            }
        }
    }

    /// A failed handshake would fail again, so it is marked as not retriable.
    fn failure(&self, error: &rustls::Error) -> io::Error {
        let is_transient =
            matches!(error, rustls::Error::AlertReceived(AlertDescription::InternalError));
        if self.is_established || is_transient {
            return io::Error::new(ErrorKind::InvalidData, format!("TLS: {error}"));
        }
        AuthenticationFailure(explain(error)).into()
    }

    fn poll_flush(
        &mut self,
        socket: &mut impl Stream,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        while self.tls.wants_write() {
            match self.tls.write_tls(&mut SocketWriter { socket, cx }) {
                Ok(0) => return Poll::Ready(Err(ErrorKind::WriteZero.into())),
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Poll::Pending,
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
        Poll::Ready(Ok(()))
    }
}

/// This error is retriable: a server that is full or stopping closes connections, too.
fn closed_early() -> io::Error {
    let text = "the server closed the connection during the TLS handshake. It may have no TLS on \
                this port, or too many connections";
    io::Error::new(ErrorKind::UnexpectedEof, text)
}

/// A [`Stream`] as the `Write` that rustls needs. `Pending` becomes `WouldBlock`.
struct SocketWriter<'a, 'w, S> {
    socket: &'a mut S,
    cx: &'a mut Context<'w>,
}

impl<S: Stream> Write for SocketWriter<'_, '_, S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_vectored(&[IoSlice::new(bytes)])
    }

    fn write_vectored(&mut self, bytes: &[IoSlice<'_>]) -> io::Result<usize> {
        match self.socket.poll_write(self.cx, bytes) {
            Poll::Ready(written) => written,
            Poll::Pending => Err(ErrorKind::WouldBlock.into()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
