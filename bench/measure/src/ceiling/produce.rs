//! Minimal produce servers: receive, check the CRC, write, optionally sync, and ack. They speak
//! ringlog's protocol, but have no topics or indexes.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::ops::Range;
use std::sync::Arc;

use ringlog_engine::format::batch;
use ringlog_engine::format::checksum::crc32c;

use super::store::{AckAfter, BatchStore};
use super::{TrialContext, pinned};
use crate::load::closed_loop::ClosedLoopClient;
use crate::load::frames::{ProduceEndpoint, ProduceFrames};
use crate::load::threads::join;
use crate::load::wire::{self, BATCH_AT};
use crate::load::{Concurrency, POLL_INTERVAL};
use crate::metrics::row::RawMetrics;
use crate::sys::{self, EdgePoller};

/// Runs the server on its core and a closed-loop client on the client's core.
pub fn run(
    ctx: &TrialContext<'_>,
    name: &str,
    frames: ProduceFrames,
    shape: Concurrency,
    ack_after: AckAfter,
    slower: u32,
) -> io::Result<RawMetrics> {
    let frames = &Arc::new(frames);
    let store = BatchStore::create(ctx, name, frames, ack_after, slower)?;
    let listener = sys::listen()?;
    let endpoints =
        [ProduceEndpoint { addr: listener.local_addr()?.into(), frames: frames.clone() }];
    let (load, (store, cpu)) = std::thread::scope(|scope| {
        let server = scope.spawn(|| {
            pinned(ctx.server_cpu, || {
                let mut all = EventLoop::accept(&listener, frames, shape, ack_after, store)?;
                all.serve()?;
                Ok(all.store)
            })
        });
        // The server ends when the client closes its connections.
        let load = ClosedLoopClient::connect(shape, ctx.client_cpu, &endpoints)
            .and_then(|mut client| client.run_trial(ctx.device, ctx.seconds, ctx.bytes_max));
        if load.is_err() {
            // These connections unblock a server that still waits in accept.
            (0..shape.connections)
                .for_each(|_| drop(TcpStream::connect(endpoints[0].addr.socket())));
        }
        let served = join(server);
        Ok::<_, io::Error>((load?, served?))
    })?;
    let measured = load.into_metrics();
    let drained = if ack_after == AckAfter::Write { ctx.write_back(&measured)? } else { None };
    let (server_cpu, engine, extents) = (Some(cpu), "syscall".into(), store.extents());
    Ok(RawMetrics { series: None, drained, server_cpu, engine, extents, ..measured })
}

struct Conn {
    stream: TcpStream,
    /// With several connections, this holds the client's whole window. Receiving then always drains
    /// the socket, as edge-triggered epoll requires.
    inbox: Vec<u8>,
    filled: usize,
    /// The complete frames in the inbox.
    frames: Vec<Range<usize>>,
    closed: bool,
}

struct EventLoop<'a> {
    conns: Vec<Conn>,
    epoll: EdgePoller,
    store: BatchStore<'a>,
    ack_after: AckAfter,
}

impl<'a> EventLoop<'a> {
    fn accept(
        listener: &TcpListener,
        frames: &ProduceFrames,
        shape: Concurrency,
        ack_after: AckAfter,
        store: BatchStore<'a>,
    ) -> io::Result<Self> {
        let epoll = EdgePoller::new(shape.connections)?;
        let mut conns = Vec::with_capacity(shape.connections);
        for token in 0..shape.connections {
            let (stream, _) = listener.accept()?;
            sys::set_up_connection(&stream)?;
            let mut capacity = frames.frame_len;
            if shape.connections > 1 {
                stream.set_nonblocking(true)?;
                epoll.add(&stream, token)?;
                capacity *= shape.window;
            }
            conns.push(Conn {
                stream,
                inbox: vec![0; capacity],
                filled: 0,
                frames: Vec::new(),
                closed: false,
            });
        }
        Ok(Self { conns, epoll, store, ack_after })
    }

    fn serve(&mut self) -> io::Result<()> {
        if self.conns.len() == 1 {
            return self.serve_one();
        }
        let mut ready = Vec::with_capacity(self.conns.len());
        while self.conns.iter().any(|conn| !conn.closed) && !sys::stopped() {
            self.epoll.wait(POLL_INTERVAL, &mut ready)?;
            for &token in &ready {
                self.conns[token].receive()?;
            }
            self.serve_frames(&ready)?;
        }
        Ok(())
    }

    /// Serves a single connection with blocking reads. That is cheapest: it needs no epoll, and the
    /// frame stays in the CPU cache.
    fn serve_one(&mut self) -> io::Result<()> {
        loop {
            let conn = &mut self.conns[0];
            match conn.stream.read(&mut conn.inbox[conn.filled..]) {
                Ok(0) => return Ok(()),
                Ok(n) => conn.filled += n,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
            self.serve_frames(&[0])?;
        }
    }

    /// Checks, writes, syncs if required, and acks the complete frames of these connections.
    fn serve_frames(&mut self, tokens: &[usize]) -> io::Result<()> {
        let Self { conns, store, ack_after, .. } = self;
        tokens.iter().try_for_each(|&token| conns[token].find_frames())?;
        if ack_after.one_by_one() {
            for &token in tokens {
                for number in 0..conns[token].whole() {
                    let frame = conns[token].frame(number);
                    check(&frame[BATCH_AT..])?;
                    store.write(&[frame])?;
                    store.commit()?;
                    conns[token].ack(number..number + 1)?;
                }
                conns[token].discard_complete();
            }
            return Ok(());
        }
        let whole = |conn: &'_ Conn| 0..conn.whole();
        let frames: Vec<&[u8]> = tokens
            .iter()
            .map(|&token| &conns[token])
            .flat_map(|conn| whole(conn).map(|number| conn.frame(number)))
            .collect();
        if frames.is_empty() {
            return Ok(());
        }
        frames.iter().try_for_each(|frame| check(&frame[BATCH_AT..]))?;
        store.write(&frames)?;
        store.commit()?;
        for &token in tokens {
            let all = whole(&conns[token]);
            conns[token].ack(all)?;
            conns[token].discard_complete();
        }
        Ok(())
    }
}

impl Conn {
    /// Receives until the buffer is full or the socket is empty or closed.
    fn receive(&mut self) -> io::Result<()> {
        while self.filled < self.inbox.len() {
            match self.stream.read(&mut self.inbox[self.filled..]) {
                Ok(0) => {
                    self.closed = true;
                    return Ok(());
                }
                Ok(n) => self.filled += n,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn find_frames(&mut self) -> io::Result<()> {
        let mut start = 0;
        while let Some(len) = frame_len(&self.inbox[start..self.filled])? {
            self.frames.push(start..start + len);
            start += len;
        }
        Ok(())
    }

    fn whole(&self) -> usize {
        self.frames.len()
    }

    fn frame(&self, number: usize) -> &[u8] {
        &self.inbox[self.frames[number].clone()]
    }

    /// Sends the acks. They are far smaller than a socket buffer, so one that does not fit is an
    /// error.
    fn ack(&mut self, frames: Range<usize>) -> io::Result<()> {
        match frames.len() {
            0 => Ok(()),
            1 => self.stream.write_all(&wire::bare_ack(self.frame(frames.start))),
            _ => {
                let acks: Vec<_> =
                    frames.map(|number| wire::bare_ack(self.frame(number))).collect();
                self.stream.write_all(acks.as_flattened())
            }
        }
    }

    /// Removes the complete frames from the buffer, and keeps a partial one.
    fn discard_complete(&mut self) {
        let whole = self.frames.drain(..).next_back().map_or(0, |last| last.end);
        self.inbox.copy_within(whole..self.filled, 0);
        self.filled -= whole;
    }
}

/// The length of the frame at the start of `bytes`; `None` until it has arrived completely.
pub fn frame_len(bytes: &[u8]) -> io::Result<Option<usize>> {
    let Some(raw) = bytes.first_chunk::<4>() else { return Ok(None) };
    let len = (u32::from_be_bytes(*raw) as usize).saturating_add(4);
    if !(BATCH_AT..=wire::RESPONSE_LEN_MAX).contains(&len) {
        return Err(io::Error::other(format!("a frame of {len} bytes")));
    }
    Ok((bytes.len() >= len).then_some(len))
}

pub fn check(bytes: &[u8]) -> io::Result<()> {
    if crc32c(&bytes[batch::ATTRIBUTES..]).to_be_bytes() != bytes[batch::CRC..][..4] {
        return Err(io::Error::other("a batch of the load does not match its CRC"));
    }
    Ok(())
}
