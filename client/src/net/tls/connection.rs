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

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::task::Waker;

    use rustls::pki_types::PrivatePkcs8KeyDer;
    use rustls::version::{TLS12, TLS13};
    use rustls::{ServerConfig, ServerConnection, SupportedProtocolVersion};

    use super::super::Tls;
    use super::*;

    /// An echo server behind a socket that moves 100 bytes per call, and blocks every other call.
    struct NarrowSocket {
        server: ServerConnection,
        received: Vec<u8>,
        is_blocked: bool,
    }

    impl Stream for NarrowSocket {
        fn poll_read(&mut self, _: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
            match self.server.write_tls(&mut &mut into[..100])? {
                0 => Poll::Pending,
                len => Poll::Ready(Ok(len)),
            }
        }

        fn poll_write(
            &mut self,
            _: &mut Context<'_>,
            bytes: &[IoSlice<'_>],
        ) -> Poll<io::Result<usize>> {
            self.is_blocked = !self.is_blocked;
            if self.is_blocked {
                return Poll::Pending;
            }
            let len = self.server.read_tls(&mut bytes[0].take(100))?;
            self.server.process_new_packets().map_err(io::Error::other)?;
            let before = self.received.len();
            let _ = self.server.reader().read_to_end(&mut self.received);
            self.server.writer().write_all(&self.received[before..])?;
            Poll::Ready(Ok(len))
        }
    }

    /// The server has a certificate for `localhost`, and the client expects one for `host`.
    fn connect(
        host: &str,
        version: &'static SupportedProtocolVersion,
    ) -> (TlsConnection, NarrowSocket) {
        let issued = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let key = PrivatePkcs8KeyDer::from(issued.signing_key.serialize_der());
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[version])
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![issued.cert.der().clone()], key.into());
        let mut server = ServerConnection::new(Arc::new(config.unwrap())).unwrap();
        server.set_buffer_limit(None);
        let client = Tls::with_ca(issued.cert.pem().as_bytes()).unwrap().connection(host).unwrap();
        (client, NarrowSocket { server, received: Vec::new(), is_blocked: false })
    }

    /// Polls as a caller does after each wake-up, but a bounded number of times.
    fn finish<T>(mut poll: impl FnMut(&mut Context<'_>) -> Poll<T>) -> T {
        let mut cx = Context::from_waker(Waker::noop());
        let mut polls = (0..10_000).map(|_| poll(&mut cx));
        let Some(Poll::Ready(done)) = polls.find(Poll::is_ready) else { panic!("it hangs") };
        done
    }

    fn write_all(client: &mut TlsConnection, socket: &mut NarrowSocket, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let len = finish(|cx| client.poll_write(socket, cx, &[IoSlice::new(bytes)])).unwrap();
            bytes = &bytes[len..];
        }
    }

    #[test]
    fn no_byte_stays_in_a_buffer_when_the_socket_is_narrow() {
        for version in [&TLS12, &TLS13] {
            let (mut client, mut socket) = connect("localhost", version);
            write_all(&mut client, &mut socket, b"!");
            assert_eq!(finish(|cx| client.poll_read(&mut socket, cx, &mut [0; 9])).unwrap(), 1);

            let sent: Vec<u8> = (0..WRITE_BYTES + 40_000).map(|at| (at % 251) as u8).collect();
            write_all(&mut client, &mut socket, &sent);
            assert!(socket.received[1..] == sent, "the server has all that counts as written");

            let (mut echoed, mut into) = (Vec::new(), [0; 1000]);
            while echoed.len() < sent.len() {
                let len = finish(|cx| client.poll_read(&mut socket, cx, &mut into)).unwrap();
                echoed.extend_from_slice(&into[..len]);
            }
            assert!(echoed == sent);
        }
    }

    #[test]
    fn an_unverified_server_never_gets_the_password() {
        let (mut client, mut socket) = connect("log.example", &TLS13);
        write_all(&mut client, &mut socket, b"alice:sesame");
        let error = finish(|cx| client.poll_read(&mut socket, cx, &mut [0; 9])).unwrap_err();
        assert!(AuthenticationFailure::is_cause_of(&error), "{error}");
        let _ = finish(|cx| client.poll_flush(&mut socket, cx));
        assert_eq!(socket.received, b"");
    }
}
