//! A non-blocking connection with buffers for requests and responses.

use std::io::{self, ErrorKind, Read, Write};

use super::WireProtocol;
use super::address::ServerAddr;
use super::stream::ServerStream;

/// No response to the load is larger. The buffer grows only with the bytes that arrive.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

pub struct Channel {
    pub stream: ServerStream,
    pub outbox: Vec<u8>,
    sent: usize,
    inbox: Vec<u8>,
    filled: usize,
    /// True from an event of the edge-triggered epoll until the socket is drained.
    pub is_readable: bool,
}

impl Channel {
    pub fn connect(to: ServerAddr, protocol: WireProtocol) -> io::Result<Self> {
        let mut stream = ServerStream::connect(to, protocol)?;
        stream.set_nonblocking()?;
        let (outbox, inbox) = (Vec::new(), vec![0; 4096]);
        Ok(Self { stream, outbox, sent: 0, inbox, filled: 0, is_readable: false })
    }

    /// Writes once. Returns true if the socket may take more of the outbox at once.
    pub fn send(&mut self, bytes_max: usize) -> io::Result<bool> {
        let rest = &self.outbox[self.sent..];
        if rest.is_empty() {
            return Ok(false);
        }
        match self.stream.write(&rest[..rest.len().min(bytes_max)]) {
            Ok(len) => self.sent += len,
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        if self.sent == self.outbox.len() {
            self.sent = 0;
            self.outbox.clear();
        }
        Ok(!self.outbox.is_empty())
    }

    /// Reads once, and calls `on_response` with each frame that this completes.
    pub fn receive(
        &mut self,
        bytes_max: usize,
        mut on_response: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        if !self.is_readable {
            return Ok(());
        }
        if self.filled == self.inbox.len() {
            self.inbox.resize(2 * self.filled, 0);
        }
        let space = bytes_max.min(self.inbox.len() - self.filled);
        let len = match self.stream.read(&mut self.inbox[self.filled..][..space]) {
            Ok(0) => return Err(io::Error::other("the server closed the connection")),
            Ok(len) => len,
            Err(error) if error.kind() == ErrorKind::WouldBlock => 0,
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(()),
            Err(error) => return Err(error),
        };
        // A short read from a stream socket means that it is drained.
        (self.is_readable, self.filled) = (len == space, self.filled + len);
        let mut rest = &self.inbox[..self.filled];
        while let Some(prefix) = rest.first_chunk() {
            let len = u32::from_be_bytes(*prefix) as usize + prefix.len();
            if len > RESPONSE_BYTES_MAX {
                return Err(io::Error::other(format!("a response of {len} bytes")));
            }
            let Some((frame, more)) = rest.split_at_checked(len) else { break };
            on_response(frame)?;
            rest = more;
        }
        let used = self.filled - rest.len();
        if used > 0 {
            self.inbox.copy_within(used..self.filled, 0);
            self.filled -= used;
        }
        Ok(())
    }
}
