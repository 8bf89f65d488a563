//! A TCP proxy in front of a real server, which can break connections at any byte.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use ringlog_engine::io::sim::Prng;

/// Passes bytes between clients and a server, as a forwarded port does.
pub struct Proxy {
    pub server: Mutex<SocketAddr>,
    /// If set, all answers after the one to hello are dropped.
    pub mute: AtomicBool,
    /// Unless it is 0, this replaces the port of the last shard in the answer to hello.
    pub last_shard_port: AtomicU16,
    /// Bytes that were passed on, in both directions.
    pub bytes: AtomicUsize,
    /// Connections that were accepted.
    pub connections: AtomicUsize,
    port: u16,
}

impl Proxy {
    /// Starts the proxy. With a seed in `cuts`, it cuts each connection after some bytes.
    pub fn start(server: SocketAddr, cuts: Option<u64>) -> Arc<Proxy> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let (server, mute) = (Mutex::new(server), AtomicBool::new(false));
        let (last_shard_port, bytes, connections) = Default::default();
        let proxy = Arc::new(Proxy { server, mute, last_shard_port, bytes, connections, port });
        let carrier = Arc::clone(&proxy);
        std::thread::spawn(move || {
            let mut prng = Prng::new(cuts.unwrap_or(0));
            for client in listener.incoming().map_while(Result::ok) {
                carrier.connections.fetch_add(1, Ordering::SeqCst);
                let server = *carrier.server.lock().unwrap();
                let Ok(server) = TcpStream::connect(server) else { continue };
                let [out, back] = match cuts {
                    Some(_) => [prng.below(60_000), 200 + prng.below(6_000)],
                    None => [u64::MAX; 2],
                };
                let ends = (server.try_clone().unwrap(), client.try_clone().unwrap());
                let counter = Arc::clone(&carrier);
                std::thread::spawn(move || {
                    carry(client, ends.0, out, |bytes| counter.count(bytes))
                });
                let carrier = Arc::clone(&carrier);
                std::thread::spawn(move || carrier.answers(server, ends.1, back));
            }
        });
        proxy
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// A server that stops may close a connection before it has answered the hello. The client must
    /// see that close too, although the other direction's thread still holds its socket.
    fn answers(&self, mut from: TcpStream, mut to: TcpStream, budget: u64) {
        let budget = self.hello(&mut from, &mut to).map_or(0, |()| budget);
        carry(from, to, budget, |bytes| !self.mute.load(Ordering::SeqCst) && self.count(bytes));
    }

    fn hello(&self, from: &mut TcpStream, to: &mut TcpStream) -> io::Result<()> {
        let mut prefix = [0; 4];
        from.read_exact(&mut prefix)?;
        let mut frame = vec![0; u32::from_be_bytes(prefix) as usize];
        from.read_exact(&mut frame)?;
        // The answer ends with the port of the last shard.
        if let port @ 1.. = self.last_shard_port.load(Ordering::SeqCst) {
            let end = frame.len();
            frame[end - 2..].copy_from_slice(&port.to_be_bytes());
        }
        to.write_all(&[&prefix[..], &frame].concat())
    }

    fn count(&self, bytes: &[u8]) -> bool {
        self.bytes.fetch_add(bytes.len(), Ordering::SeqCst);
        true
    }
}

/// Passes on up to `budget` bytes, and then shuts both sockets down.
fn carry(mut from: TcpStream, mut to: TcpStream, budget: u64, passes: impl Fn(&[u8]) -> bool) {
    let mut left = budget;
    let mut bytes = [0; 4096];
    while left > 0 {
        let most = bytes.len().min(usize::try_from(left).unwrap());
        let Ok(read @ 1..) = from.read(&mut bytes[..most]) else { break };
        if passes(&bytes[..read]) && to.write_all(&bytes[..read]).is_err() {
            break;
        }
        left -= read as u64;
    }
    let _ = from.shutdown(Shutdown::Both);
    let _ = to.shutdown(Shutdown::Both);
}
