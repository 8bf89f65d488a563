//! Resolves `HOST:PORT` to the address at which the server listens.
//!
//! A name may have several addresses while the server listens at only one of them. `localhost`, for
//! example, is `::1` first on most machines.

use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::time::Duration;
use std::{fmt, io};

use super::credentials::Credentials;

/// The next address of a name is tried if one accepts no connection within this time.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The address of a shard or broker, with the credentials that connections to it need.
#[derive(Copy, Clone)]
pub struct ServerAddr {
    socket: SocketAddr,
    credentials: Option<&'static Credentials>,
}

impl ServerAddr {
    /// The credentials are never freed, so that addresses stay `Copy`. A run has few servers.
    pub fn new(socket: SocketAddr, credentials: Option<Credentials>) -> Self {
        Self { socket, credentials: credentials.map(|it| &*Box::leak(Box::new(it))) }
    }

    /// Resolves `name`, whose host the server's certificate must then have.
    pub fn named(name: &str, credentials: Option<Credentials>) -> io::Result<Self> {
        Ok(Self::new(resolve(name)?, credentials).with_host_of(name))
    }

    /// Resolves the `name` of another broker, which takes the same credentials.
    pub fn broker(self, name: &str) -> io::Result<Self> {
        Ok(Self { socket: resolve(name)?, ..self }.with_host_of(name))
    }

    /// Another shard of the same server, which has the same certificate.
    pub fn shard(self, socket: SocketAddr) -> Self {
        Self { socket, ..self }.with_host_of(&self.name())
    }

    fn with_host_of(self, name: &str) -> Self {
        if let Some((credentials, (host, _))) = self.credentials.zip(name.rsplit_once(':')) {
            credentials.set_host(self.socket, host.trim_matches(['[', ']']));
        }
        self
    }

    pub fn socket(self) -> SocketAddr {
        self.socket
    }

    pub fn credentials(self) -> Option<&'static Credentials> {
        self.credentials
    }

    /// `HOST:PORT` for the client library, which checks the certificate against the host.
    pub fn name(self) -> String {
        match self.credentials.map(|credentials| credentials.host(self.socket)) {
            Some(host) if !host.contains(':') => format!("{host}:{}", self.socket.port()),
            _ => self.socket.to_string(),
        }
    }

    pub fn library_security(self) -> ringlog_client::Security {
        self.credentials.map(Credentials::library).unwrap_or_default()
    }
}

impl From<SocketAddr> for ServerAddr {
    fn from(socket: SocketAddr) -> Self {
        Self::new(socket, None)
    }
}

impl PartialEq for ServerAddr {
    fn eq(&self, other: &Self) -> bool {
        self.socket == other.socket
    }
}

impl fmt::Display for ServerAddr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.socket.fmt(f)
    }
}

impl fmt::Debug for ServerAddr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.socket.fmt(f)
    }
}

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
