//! Simulated TCP: listeners and connections with bounded buffers.
//!
//! Receives and sends that are given a generator in `partial` may be short.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::prng::Prng;
use crate::io::op::Errno;

/// Capacity of a connection in each direction.
pub const SOCKET_BYTES: usize = 64 << 10;

/// First port for listeners that bind port 0.
const FREE_PORTS_FROM: u16 = 40_000;
/// First port for the peers' ends of connections.
const PEER_PORTS_FROM: u16 = 50_000;

#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ListenerId(u64);

#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ConnId(u64);

#[derive(Debug)]
struct Listener {
    addr: SocketAddr,
    backlog: VecDeque<ConnId>,
}

/// One direction of a connection.
#[derive(Debug, Default)]
struct Pipe {
    bytes: VecDeque<u8>,
    /// The writer has closed its end, so the stream ends after these bytes.
    ended: bool,
}

impl Pipe {
    fn space(&self) -> usize {
        SOCKET_BYTES - self.bytes.len()
    }
}

#[derive(Debug)]
struct Conn {
    peer: SocketAddr,
    to_process: Pipe,
    to_peer: Pipe,
    /// Data from the peer that does not fit the socket buffer yet.
    outbox: VecDeque<u8>,
    peer_closed: bool,
    /// One side has reset the connection, and everything in transit is lost.
    reset: bool,
    /// The process has shut the connection down, or closed its end.
    shut: bool,
}

impl Conn {
    fn refill(&mut self) {
        let n = self.to_process.space().min(self.outbox.len());
        self.to_process.bytes.extend(self.outbox.drain(..n));
        self.to_process.ended = self.peer_closed && self.outbox.is_empty();
    }
}

#[derive(Debug, Default)]
pub(super) struct Net {
    listeners: BTreeMap<ListenerId, Listener>,
    conns: BTreeMap<ConnId, Conn>,
    next_id: u64,
}

impl Net {
    fn take_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id - 1
    }

    pub fn listen(&mut self, addr: SocketAddr) -> Result<(ListenerId, SocketAddr), Errno> {
        let taken = |addr: SocketAddr| self.listeners.values().any(|other| other.addr == addr);
        let mut bound = addr;
        if addr.port() == 0 {
            let free = (FREE_PORTS_FROM..PEER_PORTS_FROM)
                .find(|&port| !taken(SocketAddr::new(addr.ip(), port)));
            bound.set_port(free.ok_or(Errno(libc::EADDRINUSE))?);
        } else if taken(addr) {
            return Err(Errno(libc::EADDRINUSE));
        }
        let id = ListenerId(self.take_id());
        self.listeners.insert(id, Listener { addr: bound, backlog: VecDeque::new() });
        Ok((id, bound))
    }

    /// Connects a peer. `None` if nothing listens on the address.
    pub fn connect(&mut self, to: SocketAddr) -> Option<(ListenerId, ConnId)> {
        let id = ConnId(self.take_id());
        let (&listener, found) = self.listeners.iter_mut().find(|(_, one)| one.addr == to)?;
        found.backlog.push_back(id);
        let port = PEER_PORTS_FROM + (id.0 % u64::from(u16::MAX - PEER_PORTS_FROM)) as u16;
        let conn = Conn {
            peer: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port),
            to_process: Pipe::default(),
            to_peer: Pipe::default(),
            outbox: VecDeque::new(),
            peer_closed: false,
            reset: false,
            shut: false,
        };
        self.conns.insert(id, conn);
        Some((listener, id))
    }

    // The process's side. `None` means that the call would block.

    pub fn accept(&mut self, id: ListenerId) -> Option<(ConnId, SocketAddr)> {
        let conn = self.listeners.get_mut(&id)?.backlog.pop_front()?;
        Some((conn, self.conns[&conn].peer))
    }

    pub fn recv(
        &mut self,
        id: ConnId,
        space: usize,
        partial: Option<&mut Prng>,
    ) -> Option<Result<Vec<u8>, Errno>> {
        let conn = self.conn(id);
        if conn.reset {
            return Some(Err(Errno(libc::ECONNRESET)));
        }
        let n = some_of(conn.to_process.bytes.len().min(space), partial);
        let bytes: Vec<u8> = conn.to_process.bytes.drain(..n).collect();
        conn.refill();
        let over = conn.shut || conn.to_process.ended || space == 0;
        (!bytes.is_empty() || over).then_some(Ok(bytes))
    }

    pub fn send(
        &mut self,
        id: ConnId,
        bytes: &[u8],
        partial: Option<&mut Prng>,
    ) -> Option<Result<u32, Errno>> {
        let conn = self.conn(id);
        if conn.shut || conn.reset || conn.peer_closed {
            return Some(Err(Errno(libc::EPIPE)));
        }
        let n = some_of(conn.to_peer.space().min(bytes.len()), partial);
        conn.to_peer.bytes.extend(&bytes[..n]);
        (n > 0 || bytes.is_empty()).then_some(Ok(n as u32))
    }

    pub fn shutdown(&mut self, id: ConnId) {
        let conn = self.conn(id);
        conn.shut = true;
        conn.to_peer.ended = true;
    }

    pub fn close(&mut self, id: ConnId) {
        let conn = self.conn(id);
        // As in TCP, closing with unread data resets the connection.
        conn.reset |= !conn.to_process.bytes.is_empty();
        conn.shut = true;
        conn.to_peer.ended = true;
    }

    pub fn close_listener(&mut self, id: ListenerId) {
        let Some(listener) = self.listeners.remove(&id) else { return };
        for conn in listener.backlog {
            self.conn(conn).reset = true;
            self.close(conn);
        }
    }

    // The peer's side.

    pub fn peer_send(&mut self, id: ConnId, bytes: &[u8]) {
        let conn = self.conn(id);
        assert!(!conn.peer_closed, "the peer sends after its close");
        conn.outbox.extend(bytes);
        conn.refill();
    }

    pub fn peer_unsent(&self, id: ConnId) -> usize {
        self.conns[&id].outbox.len()
    }

    pub fn peer_has_data(&self, id: ConnId) -> bool {
        !self.conns[&id].to_peer.bytes.is_empty()
    }

    pub fn peer_recv(&mut self, id: ConnId) -> Vec<u8> {
        self.conn(id).to_peer.bytes.drain(..).collect()
    }

    /// True if the process has closed its end and the peer has read all data.
    pub fn peer_at_end(&self, id: ConnId) -> bool {
        let conn = &self.conns[&id];
        conn.reset || (conn.to_peer.ended && conn.to_peer.bytes.is_empty())
    }

    pub fn peer_close(&mut self, id: ConnId, reset: bool) {
        let conn = self.conn(id);
        conn.peer_closed = true;
        conn.reset |= reset;
        conn.refill();
    }

    fn conn(&mut self, id: ConnId) -> &mut Conn {
        self.conns.get_mut(&id).expect("connections live as long as their world")
    }
}

/// Returns `n` or, with a generator, sometimes a smaller positive number.
fn some_of(n: usize, partial: Option<&mut Prng>) -> usize {
    let Some(prng) = partial else { return n };
    let less = prng.per_mille(250) && n > 1;
    if less { 1 + prng.below(n as u64 - 1) as usize } else { n }
}
