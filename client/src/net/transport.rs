//! Sets up TCP connections.

use std::io;
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use socket2::{SockAddr, SockRef};

/// Tries each address that the name resolves to, and returns the first that accepts.
pub(crate) fn dial(address: &str, timeout: Duration) -> io::Result<TcpStream> {
    let mut last = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    for resolved in address.to_socket_addrs()? {
        match TcpStream::connect_timeout(&resolved, timeout) {
            Ok(stream) => {
                disable_local_pacing(&SockRef::from(&stream));
                return Ok(stream);
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Selects `reno` congestion control for a local connection, if the kernel allows it. BBR, the
/// default on many cloud images, paces even loopback traffic, which makes it much slower.
pub(crate) fn disable_local_pacing(socket: &SockRef<'_>) {
    let ip = |address: io::Result<SockAddr>| Some(address.ok()?.as_socket()?.ip());
    let (own, peer) = (ip(socket.local_addr()), ip(socket.peer_addr()));
    if peer.is_some_and(|peer| own == Some(peer) || peer.to_canonical().is_loopback()) {
        #[cfg(target_os = "linux")]
        let _ = socket.set_tcp_congestion(b"reno");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_within_this_machine_is_not_paced() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let _ = SockRef::from(&stream).set_tcp_congestion(b"cubic"); // not every kernel has it
        disable_local_pacing(&SockRef::from(&stream));
        let told = SockRef::from(&stream).tcp_congestion().unwrap();
        assert_eq!(told.split(|byte| *byte == 0).next(), Some(&b"reno"[..]));
    }
}
