//! [`Channel`]: a socket that is plain or encrypted.

use std::io::{self, IoSlice};
use std::task::{Context, Poll};

use super::Stream;
#[cfg(feature = "tls")]
use super::tls::TlsConnection;

pub(super) struct Channel<S> {
    socket: S,
    #[cfg(feature = "tls")]
    tls: Option<Box<TlsConnection>>,
}

impl<S> Channel<S> {
    pub(super) fn plain(socket: S) -> Channel<S> {
        Channel {
            socket,
            #[cfg(feature = "tls")]
            tls: None,
        }
    }

    #[cfg(feature = "tls")]
    pub(super) fn encrypted(socket: S, tls: TlsConnection) -> Channel<S> {
        Channel { socket, tls: Some(Box::new(tls)) }
    }

    pub(super) fn socket(&mut self) -> &mut S {
        &mut self.socket
    }
}

impl<S: Stream> Stream for Channel<S> {
    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &mut self.tls {
            return tls.poll_read(&mut self.socket, cx, into);
        }
        self.socket.poll_read(cx, into)
    }

    fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &mut self.tls {
            return tls.poll_write(&mut self.socket, cx, bytes);
        }
        self.socket.poll_write(cx, bytes)
    }
}
