//! Tokio's sockets and timers, for the async API.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{sleep, timeout};

use super::transport::disable_local_pacing;
use super::{Net, Stream, Timer};

#[derive(Clone)]
pub struct Tokio;

impl Net for Tokio {
    type Stream = TcpStream;

    async fn dial(&self, address: &str, within: Duration) -> io::Result<TcpStream> {
        let mut last = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
        for resolved in lookup_host(address).await? {
            match timeout(within, TcpStream::connect(resolved)).await {
                Ok(Ok(stream)) => {
                    stream.set_nodelay(true)?;
                    disable_local_pacing(&SockRef::from(&stream));
                    return Ok(stream);
                }
                Ok(Err(error)) => last = error,
                Err(_) => last = io::ErrorKind::TimedOut.into(),
            }
        }
        Err(last)
    }

    fn timer(&self, time: Duration) -> Timer {
        Box::pin(sleep(time))
    }
}

impl Stream for TcpStream {
    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        let mut buffer = ReadBuf::new(into);
        ready!(AsyncRead::poll_read(Pin::new(self), cx, &mut buffer))?;
        Poll::Ready(Ok(buffer.filled().len()))
    }

    fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        AsyncWrite::poll_write_vectored(Pin::new(self), cx, bytes)
    }
}
