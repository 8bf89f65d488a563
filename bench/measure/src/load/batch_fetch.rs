//! The closed-loop client for fetches of one batch each: many connections in one pinned thread,
//! each with a fixed number of requests in flight. `fetch` is the client for large replies.
//!
//! All batches of the log have the same size, so the client can pipeline requests without waiting
//! for earlier offsets. It discards the payload, since parsing small replies would cost more than
//! serving them.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::ops::Range;
use std::time::{Duration, Instant};

use ringlog_wire::types::Handle;

use super::address::ServerAddr;
use super::result::{LoadResult, LoadTally, Stopwatch};
use super::stream::ServerStream;
use super::threads::on_core;
use super::wire::{FETCHED_HEAD_LEN, HEAD_LEN, correlation, fetch_request, response_len};
use super::{Concurrency, POLL_INTERVAL, SILENCE_MAX, WireProtocol};
use crate::machine::device::TestDevice;
use crate::sys::{self, EdgePoller};

const INBOX_BYTES: usize = 256 << 10;

pub struct BatchFetchPlan {
    pub to: ServerAddr,
    pub handle: Handle,
    /// The offsets to read, repeatedly.
    pub range: Range<i64>,
    pub records_each: u64,
    pub bytes_each: usize,
    pub shape: Concurrency,
    pub cpu: Option<usize>,
}

pub struct BatchFetchClient {
    plan: BatchFetchPlan,
    conns: Vec<Conn>,
    epoll: EdgePoller,
    inbox: Vec<u8>,
}

struct Conn {
    stream: ServerStream,
    /// The offset that the next request asks for.
    next: i64,
    /// Number of requests sent so far. It is the correlation id of the next one.
    asked: u32,
    /// Send times of requests without a whole reply, oldest first. Replies come in the same order.
    sent_at: VecDeque<Instant>,
    reply: Reply,
}

impl BatchFetchClient {
    /// Opens the connections, and sends a request on each, so that the server's lazy setup is not
    /// measured.
    pub fn connect(plan: BatchFetchPlan) -> io::Result<Self> {
        let count = plan.shape.connections;
        let epoll = EdgePoller::new(count)?;
        let batches = (plan.range.end - plan.range.start) / plan.records_each as i64;
        if batches == 0 {
            return Err(io::Error::other("the log has no whole batch"));
        }
        let open = |token: usize| {
            let mut stream = ServerStream::connect(plan.to, WireProtocol::Ringlog)?;
            stream.set_nonblocking()?;
            epoll.add(&stream, token)?;
            // Each connection starts at a different batch.
            let first = batches * token as i64 / count as i64;
            let next = plan.range.start + first * plan.records_each as i64;
            let sent_at = VecDeque::with_capacity(plan.shape.window);
            Ok(Conn { stream, next, asked: 0, sent_at, reply: Reply::default() })
        };
        let conns = (0..count).map(open).collect::<io::Result<_>>()?;
        let mut client = Self { plan, conns, epoll, inbox: vec![0; INBOX_BYTES] };
        on_core(client.plan.cpu, || {
            client.pump(Duration::ZERO, 1, &mut LoadTally::over(Duration::ZERO))
        })?;
        Ok(client)
    }

    /// Fetches at peak throughput for `time`.
    pub fn run_trial(&mut self, device: &TestDevice, time: Duration) -> io::Result<LoadResult> {
        on_core(self.plan.cpu, || {
            let (mut tally, watch) = (LoadTally::over(time), Stopwatch::start(device));
            self.pump(time, self.plan.shape.window, &mut tally)?;
            Ok(watch.stop(tally))
        })
    }

    /// Keeps `window` requests in flight on each connection until the time is up, then waits for
    /// the missing replies.
    fn pump(&mut self, time: Duration, window: usize, tally: &mut LoadTally) -> io::Result<()> {
        let start = Instant::now();
        for conn in &mut self.conns {
            conn.send_request(&self.plan, window)?;
        }
        let (mut missing, mut last) = (window * self.conns.len(), start);
        let mut ready = Vec::with_capacity(self.conns.len());
        while missing > 0 {
            self.epoll.wait(POLL_INTERVAL, &mut ready)?;
            let now = Instant::now();
            let may_continue = now - start < time && !sys::stopped();
            for &token in &ready {
                let completed = self.receive(token, tally)?;
                if may_continue {
                    self.conns[token].send_request(&self.plan, completed)?
                } else {
                    missing -= completed
                }
            }
            if !ready.is_empty() {
                last = now;
            } else if now - last > SILENCE_MAX {
                return Err(io::Error::other(format!("no reply for {SILENCE_MAX:?}")));
            }
        }
        Ok(())
    }

    /// Drains the socket, as edge-triggered epoll requires. Returns the number of completed
    /// replies.
    fn receive(&mut self, token: usize, tally: &mut LoadTally) -> io::Result<usize> {
        let Conn { stream, asked, sent_at, reply, .. } = &mut self.conns[token];
        let want = FETCHED_HEAD_LEN + self.plan.bytes_each;
        let mut completed = 0;
        loop {
            let n = match stream.read(&mut self.inbox) {
                Ok(0) => return Err(io::Error::other("the server closed the connection")),
                Ok(n) => n,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            let now = Instant::now();
            reply.take(&self.inbox[..n], |len, answered| {
                let expected = asked.wrapping_sub(sent_at.len() as u32);
                let sent = sent_at.pop_front().filter(|_| answered == expected);
                let sent = sent.ok_or_else(|| io::Error::other("a reply to another request"))?;
                if len != want {
                    return Err(io::Error::other(format!("a reply of {len} bytes, not {want}")));
                }
                tally.latencies.record(now, now - sent);
                tally.add_request(self.plan.records_each, self.plan.bytes_each as u64);
                completed += 1;
                Ok(())
            })?;
            // A short read from a stream socket means that it is drained.
            if n < INBOX_BYTES {
                break;
            }
        }

        Ok(completed)
    }
}

impl Conn {
    /// Sends `count` requests in one write. It cannot block: the requests in flight are far smaller
    /// than the socket's buffer.
    fn send_request(&mut self, plan: &BatchFetchPlan, count: usize) -> io::Result<()> {
        if count == 0 {
            return Ok(());
        }
        let (records, bytes) = (plan.records_each, plan.bytes_each);
        let mut frames = Vec::new();
        for _ in 0..count {
            fetch_request([(plan.handle.0, self.next)], bytes, self.asked, &mut frames);
            self.asked = self.asked.wrapping_add(1);
            self.next += records as i64;
            if self.next + records as i64 > plan.range.end {
                self.next = plan.range.start;
            }
        }
        self.sent_at.extend(std::iter::repeat_n(Instant::now(), count));
        self.stream.write_all(&frames)
    }
}

/// The reply being received. Only its header is kept.
#[derive(Default)]
struct Reply {
    head: [u8; HEAD_LEN],
    /// Bytes of the header received so far.
    filled: usize,
    /// Bytes of the body still missing.
    left: usize,
}

impl Reply {
    /// Takes the next bytes of the stream. Calls `completed` with the length and the correlation
    /// id of each reply that they complete.
    fn take(
        &mut self,
        mut bytes: &[u8],
        mut completed: impl FnMut(usize, u32) -> io::Result<()>,
    ) -> io::Result<()> {
        while !bytes.is_empty() {
            if self.filled < HEAD_LEN {
                let n = bytes.len().min(HEAD_LEN - self.filled);
                self.head[self.filled..self.filled + n].copy_from_slice(&bytes[..n]);
                self.filled += n;
                bytes = &bytes[n..];
                let Some(len) = response_len(&self.head[..self.filled])? else { return Ok(()) };
                self.left = len - HEAD_LEN;
            }
            let n = bytes.len().min(self.left);
            self.left -= n;
            bytes = &bytes[n..];
            if self.left == 0 {
                self.filled = 0;
                let len = response_len(&self.head)?.unwrap_or_default();
                completed(len, correlation(&self.head))?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::wire::bare_fetched;

    #[test]
    fn replies_are_found_however_the_stream_is_cut() {
        let mut stream = Vec::new();
        for (number, len) in [(7, 0), (8, 100), (9, 5)] {
            let mut request = Vec::new();
            fetch_request([(1, 0)], 100, number, &mut request);
            stream.extend(bare_fetched(&request, len));
            stream.resize(stream.len() + len, 0xff);
        }
        for piece in 1..=stream.len() {
            let (mut reply, mut completed) = (Reply::default(), Vec::new());
            for bytes in stream.chunks(piece) {
                let push = |len: usize, number| {
                    completed.push((len - FETCHED_HEAD_LEN, number));
                    Ok(())
                };
                reply.take(bytes, push).unwrap();
            }
            assert_eq!(completed, [(0, 7), (100, 8), (5, 9)], "in pieces of {piece}");
        }
    }
}
