//! Times the receives of one method for requests of one size.

use std::io::{self, Read, Write};
use std::time::{Duration, Instant};

use crate::load::threads::join;
use crate::machine::env::Cores;
use crate::sys;
use crate::sys::receive::{ReceiveMode, serve};

pub const CONNECTIONS: usize = 64;

/// CPU time of the receiving thread for each request, in nanoseconds.
pub fn cpu_ns(bytes: usize, mode: ReceiveMode, cores: Cores, seconds: f64) -> io::Result<f64> {
    let listener = sys::listen()?;
    let to = listener.local_addr()?;
    std::thread::scope(|scope| {
        let clients = scope.spawn(move || {
            cores.client.map_or(Ok(()), sys::pin_to)?;
            ask(to, bytes, Duration::from_secs_f64(seconds))
        });
        let served = scope.spawn(move || {
            cores.server.map_or(Ok(()), sys::pin_to)?;
            let accept = |_| listener.accept().map(|(socket, _)| socket);
            let sockets = (0..CONNECTIONS).map(accept).collect::<io::Result<Vec<_>>>()?;
            sockets.iter().try_for_each(sys::set_up_connection)?;
            let before = sys::thread_cpu();
            let served = serve(&sockets, bytes, mode)?;
            Ok((sys::thread_cpu() - before).as_nanos() as f64 / served.max(1) as f64)
        });
        let ns = join(served);
        join(clients).and(ns)
    })
}

/// Sends a request on each connection, reads all answers, and starts again until `time` is up.
fn ask(to: std::net::SocketAddr, bytes: usize, time: Duration) -> io::Result<()> {
    let connect = |_| sys::connect(to);
    let mut sockets = (0..CONNECTIONS).map(connect).collect::<io::Result<Vec<_>>>()?;
    let (request, began) = (vec![7; bytes], Instant::now());
    while began.elapsed() < time && !sys::stopped() {
        sockets.iter_mut().try_for_each(|socket| socket.write_all(&request))?;
        sockets.iter_mut().try_for_each(|socket| socket.read_exact(&mut [0]))?;
    }
    Ok(())
}
