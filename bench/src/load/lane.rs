//! A producer's connection, which sends prebuilt frames in order and reads their acks. The open and
//! closed loops decide when a frame may be sent.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsRawFd;
use std::sync::Arc;

use super::threads::Share;
use super::wire::Frames;
use crate::sys::{self, Epoll};

/// The address of a shard or broker, with the produce frames for its partitions.
#[derive(Clone)]
pub struct Door {
    pub addr: SocketAddr,
    pub frames: Arc<Frames>,
}

/// Groups partitions by the address that serves them, in the order of each address's first one.
pub fn by_address<T>(
    partitions: impl Iterator<Item = (SocketAddr, T)>,
) -> Vec<(SocketAddr, Vec<T>)> {
    let mut groups: Vec<(SocketAddr, Vec<T>)> = Vec::new();
    for (addr, partition) in partitions {
        match groups.iter_mut().find(|(other, _)| *other == addr) {
            Some((_, group)) => group.push(partition),
            None => groups.push((addr, vec![partition])),
        }
    }
    groups
}

pub struct Lane {
    pub stream: TcpStream,
    pub frames: Arc<Frames>,
    /// The index of its endpoint.
    pub door: usize,
    /// Number of its first frame. It differs between connections, to spread the load over the
    /// partitions.
    pub first: u64,
    /// Number of frames released for sending.
    begun: u64,
    /// Bytes written to the socket.
    sent: u64,
}

impl Lane {
    /// Opens one thread's share of a load's connections. They are spread over the endpoints, at
    /// least one for each. `epoll` reports a connection by its index in the result.
    pub fn open_all(
        doors: &[Door],
        connections: usize,
        share: Share,
        epoll: &Epoll,
    ) -> io::Result<Vec<Lane>> {
        let connections = connections.max(doors.len());
        let open = |(token, number): (usize, usize)| {
            let door = number % doors.len();
            let Door { addr, frames } = &doors[door];
            let stream = sys::connect(*addr)?;
            stream.set_nonblocking(true)?;
            epoll.add(stream.as_raw_fd(), token)?;
            let first = number as u64 * frames.count() / connections as u64;
            Ok(Lane { stream, frames: frames.clone(), door, first, begun: 0, sent: 0 })
        };
        share.of(connections).enumerate().map(open).collect()
    }

    /// Releases `count` more frames for sending.
    pub fn begin(&mut self, count: u64) {
        self.begun += count;
    }

    /// Sends the released frames. Returns false if the socket is full.
    pub fn push(&mut self) -> io::Result<bool> {
        let frames = &self.frames;
        let (from, to) = (frames.start(self.first), frames.start(self.first + self.begun));
        while from + self.sent < to {
            let at = from + self.sent;
            match self.stream.write(frames.stretch(at, to - at)) {
                Ok(n) => self.sent += n as u64,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }
}
