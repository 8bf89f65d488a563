//! A connection to a server, plain or with TLS, that behaves like a socket for the load's loops.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::Duration;

use rustls::ClientConnection;

use super::address::ServerAddr;
use super::{SILENCE_MAX, WireProtocol, kafka, wire};
use crate::sys;

/// The most bytes that are encrypted for one write, or received by one read.
const CHUNK_BYTES: usize = 128 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

/// With TLS, a non-blocking write may leave ciphertext behind. The next read or write sends it, so
/// the owner must call one of them whenever epoll reports the socket.
pub struct ServerStream {
    /// Its buffer holds ciphertext, and has no capacity without TLS.
    socket: BufReader<TcpStream>,
    tls: Option<Box<ClientConnection>>,
    is_blocking: bool,
}

impl ServerStream {
    /// Connects, and completes the TLS handshake and the login if the address has credentials.
    pub fn connect(to: ServerAddr, protocol: WireProtocol) -> io::Result<Self> {
        let socket = TcpStream::connect_timeout(&to.socket(), CONNECT_TIMEOUT)?;
        sys::set_up_connection(&socket)?;
        let Some(credentials) = to.credentials() else { return Ok(Self::new(socket, None)) };
        socket.set_read_timeout(Some(SILENCE_MAX))?;
        let mut stream = Self::new(socket, credentials.session(to.socket())?);
        stream.handshake().map_err(|error| {
            let advice = "check that it has TLS, and that --tls-ca names the CA of its certificate";
            io::Error::other(format!("TLS handshake with {to}: {error}; {advice}"))
        })?;
        if let Some(login) = credentials.login() {
            if stream.tls.is_none() && !to.socket().ip().is_loopback() {
                let why = format!("the password would travel to {to} unencrypted; add --tls");
                return Err(io::Error::other(why));
            }
            let outcome = match protocol {
                WireProtocol::Ringlog => wire::log_in(&mut stream, login),
                WireProtocol::Kafka => kafka::log_in(&mut stream, login),
            };
            let failed = |error| format!("login as {:?} at {to}: {error}", login.user);
            outcome.map_err(|error| io::Error::other(failed(error)))?;
        }
        stream.set_read_timeout(None)?;
        Ok(stream)
    }

    fn new(socket: TcpStream, mut tls: Option<ClientConnection>) -> Self {
        tls.iter_mut().for_each(|tls| tls.set_buffer_limit(None));
        let capacity = if tls.is_some() { CHUNK_BYTES } else { 0 };
        let socket = BufReader::with_capacity(capacity, socket);
        Self { socket, tls: tls.map(Box::new), is_blocking: true }
    }

    fn handshake(&mut self) -> io::Result<()> {
        while let Some(tls) = self.tls.as_mut().filter(|tls| tls.is_handshaking()) {
            tls.complete_io(self.socket.get_mut())?;
        }
        self.flush()
    }

    pub fn set_nonblocking(&mut self) -> io::Result<()> {
        self.is_blocking = false;
        self.socket.get_ref().set_nonblocking(true)
    }

    pub fn set_read_timeout(&self, timeout: Option<Duration>) -> io::Result<()> {
        self.socket.get_ref().set_read_timeout(timeout)
    }

    /// Sends as much pending ciphertext as the socket takes.
    fn try_flush(&mut self) -> io::Result<()> {
        match self.flush() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(()),
            other => other,
        }
    }
}

impl Read for ServerStream {
    /// As on a plain non-blocking socket, a short read means that nothing is left to read.
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        self.try_flush()?;
        let Some(tls) = &mut self.tls else { return self.socket.get_mut().read(buf) };
        let (mut filled, mut is_drained) = (0, self.is_blocking);
        while filled < buf.len() {
            match tls.reader().read(&mut buf[filled..]) {
                Ok(0) => break,
                Ok(n) => filled += n,
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error),
                Err(_) if !self.socket.buffer().is_empty() => {
                    tls.read_tls(&mut self.socket)?;
                    tls.process_new_packets().map_err(io::Error::other)?;
                }
                Err(_) if filled > 0 && is_drained => break,
                Err(_) => match self.socket.fill_buf() {
                    Ok([]) => break,
                    Ok(bytes) => is_drained = self.is_blocking || bytes.len() < CHUNK_BYTES,
                    Err(error) if filled == 0 => return Err(error),
                    // Any other error repeats at the next read.
                    Err(_) => break,
                },
            }
        }
        Ok(filled)
    }
}

impl Write for ServerStream {
    fn write(&mut self, buf: &[u8]) -> io::Result<usize> {
        self.flush()?;
        let Some(tls) = &mut self.tls else { return self.socket.get_mut().write(buf) };
        let taken = tls.writer().write(&buf[..buf.len().min(CHUNK_BYTES)])?;
        self.try_flush().map(|()| taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        while let Some(tls) = self.tls.as_mut().filter(|tls| tls.wants_write()) {
            match tls.write_tls(self.socket.get_mut()) {
                Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }
}

impl AsFd for ServerStream {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.get_ref().as_fd()
    }
}
