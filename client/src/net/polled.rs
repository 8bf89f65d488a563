//! A minimal executor on `mio` for the blocking API. It runs on the calling thread, only during
//! calls, and needs no runtime, so it also works inside async programs.

use std::cell::Cell;
use std::future::Future;
use std::io::{self, IoSlice, Read, Write};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};

use mio::net::TcpStream;
use mio::{Events, Interest, Registry, Token};

use super::transport::dial;
use super::{Net, Stream, Timer};

/// The most events per `epoll_wait`. The next call returns the rest.
const EVENTS_MAX: usize = 64;

thread_local! {
    /// The earliest deadline among the timers that the running future has polled.
    static NEXT_DEADLINE: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Creates sockets that are registered with an [`Executor`].
#[derive(Clone)]
pub struct EpollNet(Arc<Shared>);

/// The state that an [`Executor`] shares with its sockets.
struct Shared {
    registry: Registry,
    /// Number of `epoll_wait` calls so far.
    sleeps: AtomicU64,
    /// Number of those calls that have reported a close or an error of any socket.
    hangups: AtomicU64,
}

/// A non-blocking socket that skips reads which would return `EAGAIN`.
pub struct EpollSocket {
    stream: TcpStream,
    shared: Arc<Shared>,
    /// The value of [`Shared::sleeps`] at the last read, if that read drained the socket.
    drained_at: Option<u64>,
    /// The value of [`Shared::hangups`] when this socket was last known to be open.
    open_at: u64,
}

impl Net for EpollNet {
    type Stream = EpollSocket;

    async fn dial(&self, address: &str, within: Duration) -> io::Result<EpollSocket> {
        let stream = dial(address, within)?;
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        let mut stream = TcpStream::from_std(stream);
        // One token is enough, because the future polls all its sockets after each wake-up.
        let interests = Interest::READABLE | Interest::WRITABLE;
        self.0.registry.register(&mut stream, Token(0), interests)?;
        let open_at = self.0.hangups.load(Ordering::Relaxed);
        Ok(EpollSocket { stream, shared: Arc::clone(&self.0), drained_at: None, open_at })
    }

    fn timer(&self, time: Duration) -> Timer {
        Box::pin(Deadline(Instant::now().checked_add(time)))
    }
}

/// A timer. `None` never expires.
struct Deadline(Option<Instant>);

impl Future for Deadline {
    type Output = ();

    fn poll(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
        let Some(end) = self.0 else { return Poll::Pending };
        if Instant::now() >= end {
            return Poll::Ready(());
        }
        let next = NEXT_DEADLINE.get().map_or(end, |next| next.min(end));
        NEXT_DEADLINE.set(Some(next));
        Poll::Pending
    }
}

impl Stream for EpollSocket {
    /// Callers read until `Pending`, so the read after a short read is skipped. That is safe only
    /// before the next `epoll_wait`, which may consume the edge-triggered event for new bytes.
    ///
    /// A FIN shares its event with the bytes before it, and only another read reveals it. So after
    /// a hangup, each socket reads until `EAGAIN` once.
    fn poll_read(&mut self, _: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        let sleeps = self.shared.sleeps.load(Ordering::Relaxed);
        if self.drained_at.take() == Some(sleeps) {
            return Poll::Pending;
        }
        let read = polled(|| self.stream.read(into));
        let hangups = self.shared.hangups.load(Ordering::Relaxed);
        if read.is_pending() {
            self.open_at = hangups;
        }
        let is_short = matches!(read, Poll::Ready(Ok(len)) if 0 < len && len < into.len());
        self.drained_at = (is_short && self.open_at == hangups).then_some(sleeps);
        read
    }

    fn poll_write(
        &mut self,
        _: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        polled(|| self.stream.write_vectored(bytes))
    }
}

/// Maps `EAGAIN` to `Pending`, and retries on `EINTR`.
fn polled(mut call: impl FnMut() -> io::Result<usize>) -> Poll<io::Result<usize>> {
    loop {
        match call() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Poll::Pending,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            done => return Poll::Ready(done),
        }
    }
}

/// A waker that records that the future must be polled again.
struct WakeFlag {
    is_woken: AtomicBool,
    /// An `eventfd` that ends `epoll_wait`, if other threads wake the future.
    event: Option<mio::Waker>,
}

impl Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        if let Some(event) = &self.event {
            let _ = event.wake(); // a write to an `eventfd` fails only if it is already readable
        }
    }
}

/// The threads that may wake an executor's futures.
#[derive(Copy, Clone)]
pub enum Wakers {
    SameThread,
    /// This costs a file descriptor, and a system call for each wake-up.
    AnyThread,
}

/// The executor of one client, producer or consumer.
pub struct Executor {
    poll: mio::Poll,
    events: Events,
    shared: Arc<Shared>,
    flag: Arc<WakeFlag>,
    waker: Waker,
}

impl Executor {
    /// Fails if the process is out of file descriptors.
    pub fn new(wakers: Wakers) -> io::Result<Executor> {
        let poll = mio::Poll::new()?;
        let event = match wakers {
            Wakers::SameThread => None,
            Wakers::AnyThread => Some(mio::Waker::new(poll.registry(), Token(0))?),
        };
        let flag = Arc::new(WakeFlag { is_woken: AtomicBool::new(false), event });
        let waker = Waker::from(Arc::clone(&flag));
        let (sleeps, hangups) = Default::default();
        let shared = Shared { registry: poll.registry().try_clone()?, sleeps, hangups };
        Ok(Executor {
            poll,
            events: Events::with_capacity(EVENTS_MAX),
            shared: Arc::new(shared),
            flag,
            waker,
        })
    }

    pub fn net(&self) -> EpollNet {
        EpollNet(Arc::clone(&self.shared))
    }

    /// True if a future that was polled here has been woken.
    pub fn is_woken(&self) -> bool {
        self.flag.is_woken.load(Ordering::Acquire)
    }

    /// Polls a future until it completes or would block.
    pub fn poll_until_pending<T>(
        &mut self,
        mut future: Pin<&mut (impl Future<Output = T> + ?Sized)>,
    ) -> Poll<T> {
        loop {
            self.flag.is_woken.store(false, Ordering::Release);
            NEXT_DEADLINE.set(None);
            match future.as_mut().poll(&mut Context::from_waker(&self.waker)) {
                Poll::Pending if self.is_woken() => {}
                polled => return polled,
            }
        }
    }

    /// Runs a future to completion.
    pub fn wait<T>(&mut self, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        loop {
            if let Poll::Ready(done) = self.poll_until_pending(future.as_mut()) {
                return done;
            }
            self.shared.sleeps.fetch_add(1, Ordering::Relaxed);
            let left = NEXT_DEADLINE.get().map(|end| end.saturating_duration_since(Instant::now()));
            match self.poll.poll(&mut self.events, left) {
                Err(error) if error.kind() != io::ErrorKind::Interrupted => {
                    // `epoll_wait` failed, so fall back to polling the sockets periodically.
                    std::thread::sleep(Duration::from_millis(1));
                }
                _ => {}
            }
            if self.events.iter().any(|event| event.is_read_closed() || event.is_error()) {
                self.shared.hangups.fetch_add(1, Ordering::Relaxed);
            }
        }
    }
}
