//! Minimal produce servers: receive, check the CRC, write, optionally sync, and ack. They speak
//! ringlog's protocol, but have no topics or indexes.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::fd::AsRawFd;
use std::sync::Arc;

use ringlog::format::batch;
use ringlog::format::checksum::crc32c;

pub use super::store::Settle;
use super::store::Store;
use super::{Bench, pinned};
use crate::figures::row::Measured;
use crate::load::lane::Door;
use crate::load::produce::{Client, LOOK_AGAIN};
use crate::load::wire::{self, BATCH_AT, Frames};
use crate::load::{CLOSED_LOOP, Shape};
use crate::machine::meter::{Snapshot, Window};
use crate::sys::{self, Epoll};

/// Runs the server on its core and a closed-loop client on the client's core.
pub fn run(
    bench: &Bench<'_>,
    name: &str,
    frames: Frames,
    shape: Shape,
    (settle, slower): (Settle, u32),
) -> io::Result<Measured> {
    let frames = &Arc::new(frames);
    let store = Store::create(bench, name, frames, (settle, slower))?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let doors = [Door { addr: listener.local_addr()?, frames: frames.clone() }];
    let (load, (store, cpu)) = std::thread::scope(|scope| {
        let server = scope.spawn(|| {
            pinned(bench.server_cpu, || {
                let mut all = Loop::accept(&listener, frames, shape, settle, store)?;
                all.serve()?;
                Ok(all.store)
            })
        });
        // The server ends when the client closes its connections.
        let load = Client::connect(shape, bench.client_cpu, &doors)
            .and_then(|mut client| client.turn(bench.device, bench.seconds, bench.bytes_max));
        if load.is_err() {
            // These connections unblock a server that still waits in accept.
            (0..shape.connections).for_each(|_| drop(TcpStream::connect(doors[0].addr)));
        }
        let served = server.join().unwrap_or_else(|_| Err(io::Error::other("the loop panicked")));
        let load = load?;
        Ok::<_, io::Error>((load, served?))
    })?;
    let drained = match settle {
        Settle::Write => {
            bench.device.syncfs()?;
            Some(Window::between(&load.begin, &Snapshot::take(bench.device)))
        }
        _ => None,
    };
    Ok(Measured {
        bytes: load.bytes,
        records: load.records,
        requests: load.requests,
        latencies: load.latencies.whole(),
        accepted: Window::between(&load.begin, &load.end),
        drained,
        server_cpu: Some(cpu),
        client_cpu: load.client_cpu,
        engine: "syscall".into(),
        extents: store.extents(),
        flags: vec![CLOSED_LOOP.into()],
        ..Measured::default()
    })
}

struct Conn {
    stream: TcpStream,
    /// With several connections, this holds the client's whole window. Receiving then always drains
    /// the socket, as edge-triggered epoll requires.
    inbox: Vec<u8>,
    filled: usize,
    /// All frames of a trial have this length.
    frame_len: usize,
    closed: bool,
}

struct Loop<'a> {
    conns: Vec<Conn>,
    epoll: Epoll,
    store: Store<'a>,
    settle: Settle,
}

impl<'a> Loop<'a> {
    fn accept(
        listener: &TcpListener,
        frames: &Frames,
        shape: Shape,
        settle: Settle,
        store: Store<'a>,
    ) -> io::Result<Loop<'a>> {
        let epoll = Epoll::new(shape.connections)?;
        let mut conns = Vec::with_capacity(shape.connections);
        for token in 0..shape.connections {
            let (stream, _) = listener.accept()?;
            sys::set_up_connection(&stream)?;
            let frame_len = frames.frame_len;
            let mut room = frame_len;
            if shape.connections > 1 {
                stream.set_nonblocking(true)?;
                epoll.add(stream.as_raw_fd(), token)?;
                room *= shape.window;
            }
            conns.push(Conn { stream, inbox: vec![0; room], filled: 0, frame_len, closed: false });
        }
        Ok(Loop { conns, epoll, store, settle })
    }

    fn serve(&mut self) -> io::Result<()> {
        if self.conns.len() == 1 {
            return self.serve_one();
        }
        let mut ready = Vec::with_capacity(self.conns.len());
        while self.conns.iter().any(|conn| !conn.closed) && !sys::stopped() {
            self.epoll.wait(LOOK_AGAIN, &mut ready)?;
            for &token in &ready {
                self.conns[token].receive()?;
            }
            self.settle_all(&ready)?;
        }
        Ok(())
    }

    /// Serves a single connection with blocking reads. That is cheapest: it needs no epoll, and the
    /// frame stays in the CPU cache.
    fn serve_one(&mut self) -> io::Result<()> {
        loop {
            let conn = &mut self.conns[0];
            match conn.stream.read_exact(&mut conn.inbox) {
                Ok(()) => conn.filled = conn.frame_len,
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
                Err(error) => return Err(error),
            }
            self.settle_all(&[0])?;
        }
    }

    /// Checks, writes, syncs if required, and acks the complete frames of these connections.
    fn settle_all(&mut self, tokens: &[usize]) -> io::Result<()> {
        let Loop { conns, store, settle, .. } = self;
        if settle.one_by_one() {
            for &token in tokens {
                for number in 0..conns[token].whole() {
                    let frame = conns[token].frame(number);
                    check(&frame[BATCH_AT..])?;
                    store.write(&[frame])?;
                    store.settle()?;
                    conns[token].ack(number..number + 1)?;
                }
                conns[token].forget_whole();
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
        store.settle()?;
        for &token in tokens {
            let all = whole(&conns[token]);
            conns[token].ack(all)?;
            conns[token].forget_whole();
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

    fn whole(&self) -> usize {
        self.filled / self.frame_len
    }

    fn frame(&self, number: usize) -> &[u8] {
        &self.inbox[number * self.frame_len..][..self.frame_len]
    }

    /// Sends the acks. They are far smaller than a socket buffer, so one that does not fit is an
    /// error.
    fn ack(&mut self, frames: std::ops::Range<usize>) -> io::Result<()> {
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
    fn forget_whole(&mut self) {
        let whole = self.whole() * self.frame_len;
        self.inbox.copy_within(whole..self.filled, 0);
        self.filled -= whole;
    }
}

/// Returns an error if a batch does not match its CRC.
pub fn check(bytes: &[u8]) -> io::Result<()> {
    let stored = u32::from_be_bytes([
        bytes[batch::CRC],
        bytes[batch::CRC + 1],
        bytes[batch::CRC + 2],
        bytes[batch::CRC + 3],
    ]);
    match crc32c(&bytes[batch::ATTRIBUTES..]) == stored {
        true => Ok(()),
        false => Err(io::Error::other("a batch of the load does not match its CRC")),
    }
}
