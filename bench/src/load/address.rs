//! Resolves `HOST:PORT` to the address at which the server listens.
//!
//! A name may have several addresses while the server listens at only one of them. `localhost`, for
//! example, is `::1` first on most machines.

use std::io;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::time::Duration;

/// The next address of a name is tried if one accepts no connection within this time.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the first address of `name` that accepts a connection.
pub fn resolve(name: &str) -> io::Result<SocketAddr> {
    let found = name.to_socket_addrs().and_then(|all| first_reachable(&all.collect::<Vec<_>>()));
    found.map_err(|error| io::Error::new(error.kind(), format!("{name}: {error}")))
}

/// A single address is returned without a connection, because there is nothing to choose.
fn first_reachable(addrs: &[SocketAddr]) -> io::Result<SocketAddr> {
    match addrs {
        [] => return Err(io::Error::other("the name has no address")),
        [only] => return Ok(*only),
        _ => {}
    }
    let mut failures = Vec::new();
    for addr in addrs {
        match TcpStream::connect_timeout(addr, CONNECT_TIMEOUT) {
            Ok(_) => return Ok(*addr),
            Err(error) => failures.push(format!("{addr}: {error}")),
        }
    }
    Err(io::Error::other(format!(
        "no address accepts a connection ({}). Check that the server runs and listens there",
        failures.join("; ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn every_address_of_a_name_is_tried() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let open = listener.local_addr().unwrap();
        // The client's end of a connection holds a port at which nothing listens.
        let client = TcpStream::connect(open).unwrap();
        let closed = client.local_addr().unwrap();
        assert_eq!(first_reachable(&[closed, open]).unwrap(), open);
        let error = first_reachable(&[closed, closed]).unwrap_err().to_string();
        assert_eq!(error.matches(&closed.to_string()).count(), 2, "{error}");
    }
}
